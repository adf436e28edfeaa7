//! Fetches the firm's fills of the day, a page at a time.
//!
//! Invariants: a page is given out only when it is whole, so a reconnection repeats no fill. The
//! next page is asked for only when the application has taken the last.

use super::{Close, Initiator, Now};
use crate::SubmitError;
use gavel_types::{FillsCursor, FillsEnd, FillsQuery, Nanos, PastFill, Term};
use gavel_wire::client::encode_fills;
use std::collections::VecDeque;

/// The pause before a page that the node was too busy for is asked for again (ns).
const RETRY_NS: u64 = 5_000_000;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum State {
    #[default]
    Idle,
    /// The next page is to be asked for from this time on (monotone).
    Due(Nanos),
    Asked,
    /// The last page has come, and its end was not taken.
    Ended,
}

#[derive(Debug, Default)]
pub(super) struct PastFills {
    state: State,
    request_id: u64,
    after: FillsCursor,
    has_gap: bool,
    /// A term of the history to which `after` belongs.
    term: Term,
    page: VecDeque<PastFill>,
}

impl PastFills {
    #[inline]
    pub(super) fn is_due(&self, now: Nanos) -> bool {
        matches!(self.state, State::Due(at) if at <= now) && self.page.is_empty()
    }

    pub(super) fn on_established(&mut self, term: Term) {
        if self.state == State::Asked {
            self.page.clear();
            self.state = State::Due(Nanos(0));
        }
        let has_begun = self.after != FillsCursor::default();
        if matches!(self.state, State::Due(_)) && has_begun && term.is_of_other_history(self.term) {
            self.has_gap = true;
            self.state = State::Ended;
        }
        self.term = term;
    }

    pub(super) fn on_fill(&mut self, fill: &PastFill) -> Result<(), Close> {
        self.check(fill.request_id)?;
        self.page.push_back(*fill);
        Ok(())
    }

    pub(super) fn on_end(&mut self, now: Nanos, end: &FillsEnd) -> Result<(), Close> {
        self.check(end.request_id)?;
        let was_busy = std::mem::replace(&mut self.after, end.next) == end.next;
        self.has_gap |= end.has_gap;
        let next = State::Due(Nanos(now.0 + if was_busy { RETRY_NS } else { 0 }));
        self.state = if end.is_last { State::Ended } else { next };
        Ok(())
    }

    fn check(&self, request_id: u64) -> Result<(), Close> {
        let is_asked = self.state == State::Asked && request_id == self.request_id;
        is_asked.ok_or(Close::Protocol("fills that were not asked for"))
    }
}

impl Initiator {
    /// As [`Client::ask_fills`](crate::Client::ask_fills).
    ///
    /// # Errors
    /// [`SubmitError::Full`] while an earlier list is not finished.
    pub fn ask_fills(&mut self, request_id: u64) -> Result<(), SubmitError> {
        if self.over().is_some() {
            return Err(SubmitError::Halted);
        }
        let fills = &mut self.past_fills;
        if fills.state != State::Idle {
            return Err(SubmitError::Full);
        }
        fills.state = State::Due(Nanos(0));
        fills.request_id = request_id;
        fills.after = FillsCursor::default();
        fills.has_gap = false;
        Ok(())
    }

    /// Takes the next fill of a whole page.
    pub fn take_past_fill(&mut self) -> Option<PastFill> {
        let fills = &mut self.past_fills;
        if fills.state == State::Asked { None } else { fills.page.pop_front() }
    }

    /// Takes the end of the list, once all its fills are taken.
    pub fn take_fills_end(&mut self) -> Option<FillsEnd> {
        if !self.has_past_fills() || !self.past_fills.page.is_empty() {
            return None;
        }
        let PastFills { request_id, after: next, has_gap, .. } = self.past_fills;
        self.past_fills.state = State::Idle;
        Some(FillsEnd { request_id, next, is_last: true, has_gap })
    }

    /// True if a fill or the end of the list can be taken.
    #[inline]
    pub(crate) fn has_past_fills(&self) -> bool {
        let PastFills { state, page, .. } = &self.past_fills;
        *state == State::Ended || *state != State::Asked && !page.is_empty()
    }

    /// When the next page is to be asked for (monotone).
    pub(crate) fn next_page_at(&self) -> Option<Nanos> {
        let State::Due(at) = self.past_fills.state else { return None };
        (self.is_established() && self.past_fills.page.is_empty()).then_some(at)
    }

    pub(super) fn ask_for_page(&mut self, now: Now) {
        let PastFills { request_id, after, .. } = self.past_fills;
        self.past_fills.state = State::Asked;
        self.say(now, |out| encode_fills(&FillsQuery { request_id, after }, out));
    }
}
