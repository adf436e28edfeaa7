//! An outbox that gives every sequenced report the next number of its session, and an answer the
//! receive time of its request. It leaves the mark of an auction's fill to FIX sessions alone,
//! because the binary protocol has no field for it.

use crate::Session;
use gavel_contract::Outbox;
use gavel_types::{Account, Event, ExecTrade, Nanos, Report, ReportNo};

/// The byte of a fill's body that [`ExecTrade::is_auction`] reads.
const AUCTION_MARK_AT: usize = core::mem::offset_of!(ExecTrade, order.reserved);

pub(crate) struct Numbering<'a, O> {
    pub(crate) out: &'a mut O,
    pub(crate) sessions: &'a mut [Session],
    /// The receive time of the request that is being answered, or 0.
    received: Nanos,
}

impl<O: Outbox> Outbox for Numbering<'_, O> {
    const IS_HOT: bool = O::IS_HOT;
    const KEEPS_EVENTS: bool = O::KEEPS_EVENTS;

    #[inline]
    fn event(&mut self, event: &Event) {
        self.out.event(event);
    }

    #[inline]
    fn free(&self) -> usize {
        self.out.free()
    }

    #[inline(always)]
    fn push(&mut self, report: Report) {
        let mut report = self.numbered(report);
        report.set_received(self.received);
        self.out.push(report);
    }

    fn unsent(&mut self, report: &Report) {
        let mut report = *report;
        report.set_received(self.received);
        self.out.unsent(&report);
    }

    #[inline(always)]
    fn fill(&mut self, mut report: Report, account: Account) {
        let session = &mut self.sessions[report.session.0 as usize];
        number(&mut report, session);
        session.unread_fill = report.number;
        if report.body[AUCTION_MARK_AT] != 0 {
            report.body[AUCTION_MARK_AT] = session.uuid.fix_id().is_some().into();
        }
        self.out.fill(report, account);
    }
}

impl<'a, O> Numbering<'a, O> {
    #[inline(always)]
    pub(crate) fn new(out: &'a mut O, sessions: &'a mut [Session]) -> Self {
        Self::answering(out, sessions, Nanos(0))
    }

    /// An outbox for the reports of a request with this receive time.
    #[inline(always)]
    pub(crate) fn answering(out: &'a mut O, sessions: &'a mut [Session], received: Nanos) -> Self {
        Self { out, sessions, received }
    }

    #[inline(always)]
    fn numbered(&mut self, mut report: Report) -> Report {
        if report.is_sequenced() {
            let slot = report.session;
            number(&mut report, &mut self.sessions[slot.0 as usize]);
        }
        report
    }
}

/// Gives a report its session's next number. All parts of a report have the same.
#[inline(always)]
fn number(report: &mut Report, session: &mut Session) {
    report.number = session.next_number;
    if report.is_last_part() {
        session.next_number = ReportNo(session.next_number.0 + 1);
    }
}
