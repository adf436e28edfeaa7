//! The calls by which a program asks for its firm's limits, fee rates and fills of the day.

use super::Client;
use crate::{Event, ListError, SubmitError};
use gavel_types::{LimitsQuery, PastFill, SeqNo};
use std::time::Duration;

impl Client {
    /// Queues a request for the risk limits and fee rates of an account in an instrument. Its
    /// answer is a notice, or a BusinessMessageReject.
    ///
    /// # Errors
    /// [`SubmitError`]: the request was not queued.
    pub fn ask_limits(&mut self, asked: LimitsQuery) -> Result<SeqNo, SubmitError> {
        self.session.ask_limits(asked)
    }

    /// Begins to fetch the fills that all of the firm's sessions have had in the current trading
    /// day. [`Client::next_update`] gives them, oldest first.
    ///
    /// # Errors
    /// [`SubmitError::Full`] while an earlier list is not finished.
    pub fn ask_fills(&mut self, request_id: u64) -> Result<(), SubmitError> {
        self.session.ask_fills(request_id)
    }

    /// Fetches the whole list of [`Client::ask_fills`], and waits at most `timeout` for each page.
    /// Events go to `sink` meanwhile. After a timeout, the next call first finishes the old list.
    ///
    /// # Errors
    /// [`ListError`]: the list is not complete.
    pub fn fills_of_the_day(
        &mut self,
        timeout: Duration,
        sink: &mut impl FnMut(Event<'_>),
    ) -> Result<Vec<PastFill>, ListError> {
        if self.ask_fills(1) == Err(SubmitError::Full) {
            self.finish_fills(timeout, sink)?;
            self.ask_fills(1)?;
        }
        let (fills, has_gap) = self.finish_fills(timeout, sink)?;
        if has_gap { Err(ListError::Incomplete) } else { Ok(fills) }
    }

    /// The rest of the list that is being fetched, and whether it has a gap.
    fn finish_fills(
        &mut self,
        timeout: Duration,
        sink: &mut impl FnMut(Event<'_>),
    ) -> Result<(Vec<PastFill>, bool), ListError> {
        let mut fills = Vec::new();
        loop {
            if !self.poll_until(timeout, sink, |it| it.session.has_past_fills())? {
                return Err(ListError::Unanswered);
            }
            fills.extend(std::iter::from_fn(|| self.session.take_past_fill()));
            if let Some(end) = self.session.take_fills_end() {
                return Ok((fills, end.has_gap));
            }
        }
    }
}
