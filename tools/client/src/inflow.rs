//! The session's reports, put in order: every number once, ascending, without a gap.
//!
//! Inputs -> outputs: sequenced messages as they arrive -> a verdict on each, and retransmit
//! requests.
//! Invariants: `next` only rises; at most one request is open; reports of a sender whose term is
//! not the highest seen are dropped (SAFETY 8).
//! Limits: `early_bytes` of live reports that arrive out of order; what does not fit is dropped and
//! requested again.
//! Not here: connections, the contents of reports.
//! Source: FIXP 1.1, recoverable flow.

use gavel_types::{Nanos, ReportNo, RetransmitRejectCode, Term};
use gavel_wire::client::LastReport;
use gavel_wire::server::Sequenced;

/// The delay before the next retransmit request after RequestLimitExceeded (ns).
const RETRY_NS: u64 = 10_000_000;

/// What is to be done with a report.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Turn {
    /// The report is the next in sequence, and goes to the application.
    Deliver,
    /// The report was received before.
    Duplicate,
    /// The report comes from a deposed leader.
    Stale,
    /// The report follows a gap, and is buffered.
    Early,
    /// The report follows a gap and cannot be buffered; it will be requested again.
    Dropped,
}

/// The meaning of a RetransmitReject.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Refusal {
    /// The engine no longer has the reports in `from..until`.
    Lost { from: ReportNo, until: ReportNo },
    /// Ask again later.
    Later,
    /// The reject is a protocol error.
    Senseless,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Open {
    from: ReportNo,
    until: ReportNo,
    granted: bool,
    /// When the request last made progress (monotonic).
    since: Nanos,
}

/// Buffered live reports that follow a gap: frames with consecutive numbers.
struct Early {
    bytes: Vec<u8>,
    first: ReportNo,
    next: ReportNo,
}

/// One session's reports.
pub(crate) struct Inflow {
    /// Number of the next report to deliver.
    next: ReportNo,
    last: LastReport,
    /// One more than the highest number known to exist.
    end: ReportNo,
    term: Term,
    /// Reports from this number on answer messages of this process.
    answers_from: ReportNo,
    open: Option<Open>,
    retry_at: Nanos,
    request_max: u64,
    request_now_max: u64,
    early: Early,
}

impl Inflow {
    pub(crate) fn new(last: LastReport, request_max: u64, early_bytes: usize) -> Self {
        assert!(request_max >= 1, "a request asks for at least one report");
        let next = ReportNo(last.number.0 + 1);
        Self {
            next,
            last,
            end: next,
            term: last.term,
            answers_from: next,
            open: None,
            retry_at: Nanos(0),
            request_max,
            request_now_max: request_max,
            early: Early { bytes: Vec::with_capacity(early_bytes), first: next, next },
        }
    }

    /// The last report that was delivered.
    pub(crate) fn last(&self) -> LastReport {
        self.last
    }

    /// True if report `number` may answer a pending message, because it was made after the last
    /// Establish.
    pub(crate) fn is_answer(&self, number: ReportNo) -> bool {
        number >= self.answers_from
    }

    /// The number of reports that are known to exist and were not delivered yet.
    pub(crate) fn missing(&self) -> u64 {
        self.end.0 - self.next.0
    }

    /// True if every report below `until` was delivered, or named as lost.
    pub(crate) fn is_past(&self, until: ReportNo) -> bool {
        self.next >= until
    }

    /// Rewinds to report `last` after a rollback: later reports that were delivered no longer
    /// exist.
    pub(crate) fn go_back(&mut self, last: LastReport) {
        self.next = ReportNo(last.number.0 + 1);
        self.last = last;
    }

    /// The number of the next report to deliver.
    pub(crate) fn next(&self) -> ReportNo {
        self.next
    }

    /// Delivers no report below `next`.
    pub(crate) fn skip_to(&mut self, next: ReportNo) {
        self.next = next;
    }

    /// Delivers the reports from `from` on again. False while reports are missing.
    pub(crate) fn replay_from(&mut self, from: ReportNo) -> bool {
        let may = self.missing() == 0 && self.open.is_none();
        if may {
            self.answers_from = self.answers_from.max(self.next);
            self.next = from.clamp(ReportNo(1), self.next);
        }
        may
    }

    /// The newest term seen.
    pub(crate) fn term(&self) -> Term {
        self.term
    }

    /// Records a leader's term; senders of older terms are deposed.
    pub(crate) fn hear_term(&mut self, term: Term) {
        self.term = self.term.max(term);
    }

    /// Forgets the term, so that a leader of an older one is accepted.
    pub(crate) fn forget_term(&mut self) {
        self.term = Term(0);
    }

    /// Resets for a new connection, on which the next live report is `next_number`. False if the
    /// engine has fewer reports than were delivered.
    #[must_use]
    pub(crate) fn on_established(&mut self, next_number: ReportNo) -> bool {
        self.end = next_number;
        self.answers_from = next_number;
        self.open = None;
        self.retry_at = Nanos(0);
        self.request_now_max = self.request_max;
        self.early.bytes.clear();
        self.next <= next_number
    }

    /// Decides what to do with a report that arrived as `frame`.
    pub(crate) fn on_report(&mut self, now: Nanos, report: &Sequenced<'_>, frame: &[u8]) -> Turn {
        if report.envelope.sender_term < self.term {
            return Turn::Stale;
        }
        self.term = report.envelope.sender_term;
        self.end = self.end.max(ReportNo(report.number.0.saturating_add(1)));
        if report.number < self.next {
            return Turn::Duplicate;
        }
        if report.number == self.next {
            self.deliver(now, report);
            return Turn::Deliver;
        }
        let early = &mut self.early;
        if early.bytes.is_empty() {
            early.first = report.number;
            early.next = report.number;
        }
        let fits = early.bytes.len() + frame.len() <= early.bytes.capacity();
        if report.number != early.next || !fits {
            // The report is either buffered already, or will be requested again.
            let known = (early.first..early.next).contains(&report.number);
            return if known { Turn::Duplicate } else { Turn::Dropped };
        }
        early.bytes.extend_from_slice(frame);
        early.next.0 += 1;
        Turn::Early
    }

    fn deliver(&mut self, now: Nanos, report: &Sequenced<'_>) {
        self.next = ReportNo(report.number.0 + 1);
        let term = report.stamp.term;
        let index = report.stamp.index;
        self.last = LastReport { term, index, number: report.number };
        if let Some(open) = &mut self.open {
            open.since = now;
            if self.next >= open.until {
                self.open = None;
                // The engine's limit may have been temporary, so let the request size grow again.
                self.request_now_max = self.request_now_max.saturating_mul(2).min(self.request_max);
            }
        }
    }

    /// Takes the buffered frames once the gap before them is closed. Return the buffer with
    /// [`Inflow::give_back`].
    pub(crate) fn take_ripe(&mut self) -> Option<Vec<u8>> {
        let ripe = !self.early.bytes.is_empty() && self.early.first <= self.next;
        ripe.then(|| core::mem::take(&mut self.early.bytes))
    }

    /// Gives back the memory of [`Inflow::take_ripe`].
    pub(crate) fn give_back(&mut self, mut bytes: Vec<u8>) {
        bytes.clear();
        self.early.bytes = bytes;
    }

    /// Handles a Sequence message: the engine's next live report is `next`.
    pub(crate) fn on_sequence(&mut self, next: ReportNo) {
        self.end = self.end.max(next);
    }

    /// The end of the gap that is to be closed first.
    fn gap_end(&self) -> ReportNo {
        if self.early.bytes.is_empty() { self.end } else { self.early.first }
    }

    /// The retransmit request to send now, if any: its first report number and its count.
    pub(crate) fn request(&mut self, now: Nanos) -> Option<(ReportNo, u64)> {
        let gap = self.gap_end().0.saturating_sub(self.next.0);
        if gap == 0 || self.open.is_some() || now < self.retry_at {
            return None;
        }
        let count = gap.min(self.request_now_max);
        let until = ReportNo(self.next.0 + count);
        self.open = Some(Open { from: self.next, until, granted: false, since: now });
        Some((self.next, count))
    }

    /// When the open retransmit request was sent or last made progress (monotonic).
    pub(crate) fn waiting_since(&self) -> Option<Nanos> {
        self.open.map(|open| open.since)
    }

    /// Handles a Retransmission message. False if it was not requested.
    #[must_use]
    pub(crate) fn on_granted(&mut self, now: Nanos, from: ReportNo, count: u64) -> bool {
        let Some(open) = &mut self.open else { return false };
        let until = from.0.checked_add(count).map(ReportNo);
        let asked = !open.granted && from == open.from && count > 0;
        let Some(until) = until.filter(|until| asked && *until <= open.until) else { return false };
        open.granted = true;
        open.until = until;
        open.since = now;
        if self.next >= until {
            self.open = None;
        }
        true
    }

    /// Handles a RetransmitReject message.
    pub(crate) fn on_refused(
        &mut self,
        now: Nanos,
        oldest: ReportNo,
        code: RetransmitRejectCode,
    ) -> Refusal {
        if self.open.take().is_none() {
            return Refusal::Senseless;
        }
        match code {
            RetransmitRejectCode::OutOfRange if oldest > self.next => {
                let from = self.next;
                let until = oldest.min(self.gap_end());
                self.next = until;
                Refusal::Lost { from, until }
            }
            RetransmitRejectCode::RequestLimitExceeded => {
                self.request_now_max = (self.request_now_max / 2).max(1);
                self.retry_at = Nanos(now.0 + RETRY_NS);
                Refusal::Later
            }
            RetransmitRejectCode::OutOfRange | RetransmitRejectCode::InvalidSession => {
                Refusal::Senseless
            }
        }
    }
}
