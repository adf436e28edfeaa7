//! Where a machine puts its reports, and outboxes for callers that have no ring.

use alloc::vec::Vec;
use gavel_types::{Account, Event, FeedMessage, Report};

/// Where a machine puts its reports.
pub trait Outbox {
    /// The number of reports that can be pushed now.
    fn free(&self) -> usize;

    /// Appends a report.
    ///
    /// # Panics
    /// If there is no free slot: machines check [`Outbox::free`] first.
    fn push(&mut self, report: Report);

    /// Appends the report of a fill. `account` is its order's account, which the report lacks. A
    /// trade is two adjacent fills: the aggressor's first, in an auction the buyer's.
    #[inline(always)]
    #[expect(clippy::inline_always, reason = "every trade passes through it")]
    fn fill(&mut self, report: Report, account: Account) {
        let _ = account;
        self.push(report);
    }

    /// Shows the report of a quote that its session does not get, because one answer stands for the
    /// whole mass quote. It has no number, and takes no slot.
    fn unsent(&mut self, report: &Report) {
        let _ = report;
    }

    /// Whether this outbox keeps market data events. If not, the machine does not produce them.
    const KEEPS_EVENTS: bool = false;

    /// Appends an event. A machine makes at most [`EVENTS_PER_REPORT`] for each slot that
    /// [`Outbox::free`] promised.
    fn event(&mut self, event: &Event) {
        let _ = event;
    }

    /// Whether this outbox keeps the feed's messages. If not, they are numbered but not encoded.
    const KEEPS_MESSAGES: bool = false;

    /// Appends a message of the feed. One call of a machine makes at most
    /// [`gavel_types::limits::FEED_BURST`].
    fn message(&mut self, message: &FeedMessage) {
        let _ = message;
    }

    /// As [`Outbox::message`], for a message that `write` makes out of an empty one. An outbox may
    /// let it write in place.
    fn write_message(&mut self, write: impl FnOnce(&mut FeedMessage)) {
        let mut message = FeedMessage::EMPTY;
        write(&mut message);
        self.message(&message);
    }

    /// Whether every order of a running node passes through this outbox. A wrapper passes it on.
    const IS_HOT: bool = false;

    /// Whether the machine is compiled anew for this outbox, which is faster to run and slow to
    /// build. All other outboxes share the copy for [`DynOutbox`], and in a debug build all do.
    const HAS_OWN_CODE: bool = Self::IS_HOT && !cfg!(debug_assertions);
}

/// Any outbox, behind dynamic dispatch. It passes on reports and events, but no feed messages.
pub struct DynOutbox<'a>(&'a mut dyn Receiver);

impl<'a> DynOutbox<'a> {
    pub fn new(out: &'a mut impl Outbox) -> Self {
        Self(out)
    }
}

impl Outbox for DynOutbox<'_> {
    const KEEPS_EVENTS: bool = true;

    #[inline]
    fn free(&self) -> usize {
        self.0.free_slots()
    }

    #[inline]
    fn push(&mut self, report: Report) {
        self.0.take_report(report);
    }

    #[inline]
    fn fill(&mut self, report: Report, account: Account) {
        self.0.take_fill(report, account);
    }

    fn unsent(&mut self, report: &Report) {
        self.0.take_unsent(report);
    }

    #[inline]
    fn event(&mut self, event: &Event) {
        self.0.take_event(event);
    }
}

/// The part of [`Outbox`] that can be a trait object.
trait Receiver {
    fn free_slots(&self) -> usize;
    fn take_report(&mut self, report: Report);
    fn take_fill(&mut self, report: Report, account: Account);
    fn take_unsent(&mut self, report: &Report);
    fn take_event(&mut self, event: &Event);
}

impl<O: Outbox> Receiver for O {
    fn free_slots(&self) -> usize {
        self.free()
    }

    fn take_report(&mut self, report: Report) {
        self.push(report);
    }

    fn take_fill(&mut self, report: Report, account: Account) {
        self.fill(report, account);
    }

    fn take_unsent(&mut self, report: &Report) {
        self.unsent(report);
    }

    fn take_event(&mut self, event: &Event) {
        if O::KEEPS_EVENTS {
            self.event(event);
        }
    }
}

/// The most events that a machine may produce per free slot of an [`Outbox`].
pub const EVENTS_PER_REPORT: usize = 4;

/// Collects every report; never full.
impl Outbox for Vec<Report> {
    fn free(&self) -> usize {
        usize::MAX
    }

    fn push(&mut self, report: Report) {
        Vec::push(self, report);
    }
}

/// Passes every report to a function; never full.
pub struct ForEach<F>(pub F);

impl<F: FnMut(Report)> Outbox for ForEach<F> {
    fn free(&self) -> usize {
        usize::MAX
    }

    fn push(&mut self, report: Report) {
        (self.0)(report);
    }
}

/// Passes every message of the feed to a function, and drops the reports; never full.
pub struct ForEachMessage<F>(pub F);

impl<F: FnMut(&FeedMessage)> Outbox for ForEachMessage<F> {
    const KEEPS_MESSAGES: bool = true;

    fn free(&self) -> usize {
        usize::MAX
    }

    fn push(&mut self, _: Report) {}

    fn message(&mut self, message: &FeedMessage) {
        (self.0)(message);
    }
}

/// Drops every report; never full.
#[derive(Clone, Copy, Debug)]
pub struct Discard;

impl Outbox for Discard {
    fn free(&self) -> usize {
        usize::MAX
    }

    fn push(&mut self, _: Report) {}
}

/// Collects reports until its free slots are used up, so that a machine has to pause.
#[derive(Clone, Debug, Default)]
pub struct Slots {
    pub reports: Vec<Report>,
    pub free: usize,
}

impl Outbox for Slots {
    fn free(&self) -> usize {
        self.free
    }

    fn push(&mut self, report: Report) {
        self.free = self.free.checked_sub(1).expect("a machine checks for a free slot first");
        self.reports.push(report);
    }
}
