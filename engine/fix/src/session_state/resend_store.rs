//! The outbound messages by MsgSeqNum, kept as they were written, for sending and resending. A
//! report is *owed* until the firm has proved that it has it.
//!
//! Invariants: numbers and counts depend on the log alone, and not on which messages are still
//! kept. So gateways with different histories agree on them.

use super::log_records::Outgoing;
use super::message_queue::{Class, End, Messages, Stored};
use crate::Config;
use crate::codec::msg_type;
use gavel_types::Nanos;
use std::borrow::Cow;
use std::collections::VecDeque;

/// The store may grow to this many times its size rather than drop a report that is owed.
const UNDELIVERED_FACTOR: usize = 8;

#[derive(Debug, Default)]
pub(crate) struct Store {
    /// Where the messages that are kept begin.
    start: End,
    next: u64,
    messages: Messages,
    /// The numbers of the kept Logouts.
    logouts: VecDeque<u64>,
    /// The number of reports so far, and how many of them are not owed.
    pub(crate) reports: u64,
    pub(crate) delivered: u64,
    /// The number of reports up to and including the newest one of [`Class::Lost`].
    lost_until: u64,
    /// True if the store has every message since the last reset.
    is_whole: bool,
    is_full: bool,
}

impl Store {
    /// The store after a reset to MsgSeqNum `next`, when none of the `reports` so far is owed.
    pub(super) fn new(next: u64, reports: u64) -> Self {
        Self { is_whole: true, ..Self::at(next, reports, reports) }
    }

    /// A store that begins in the middle of a session.
    pub(super) fn at(next: u64, reports: u64, delivered: u64) -> Self {
        Self { start: End { number: next, reports }, next, reports, delivered, ..Self::default() }
    }

    /// The lowest number whose message is not dropped.
    pub(crate) fn first(&self) -> u64 {
        self.start.number
    }

    /// The number of the next message.
    pub(crate) fn next(&self) -> u64 {
        self.next
    }

    /// The kept message with this number, or else the next one. A number without a message is
    /// covered by a gap fill.
    pub(crate) fn at_or_after(&self, number: u64) -> Option<Cow<'_, Stored>> {
        (number < self.next).then(|| self.messages.find(|end| end.number <= number))?
    }

    /// The kept reports after the first `count` of the session, oldest first.
    pub(crate) fn reports_after(&self, count: u64) -> impl Iterator<Item = Cow<'_, Stored>> {
        let first = self.messages.find(|end| end.reports <= count);
        std::iter::successors(first, |it| self.at_or_after(it.number + 1))
            .filter(|it| it.is_report())
    }

    /// The kept reports that the firm has, oldest first.
    pub(crate) fn received(&self) -> impl Iterator<Item = Cow<'_, Stored>> {
        self.reports_after(0).take_while(|it| it.reports_before < self.delivered)
    }

    /// The kept reports that are owed, oldest first.
    pub(crate) fn owed(&self) -> impl Iterator<Item = Cow<'_, Stored>> {
        self.reports_after(self.delivered)
    }

    /// The owed reports that an engine which expects this number may have skipped. QuickFIX counts
    /// a Logout from behind a gap as the first message of that gap.
    pub(crate) fn skipped_before(&self, expected: u64) -> impl Iterator<Item = Cow<'_, Stored>> {
        let logouts = self.logouts.iter().filter(|it| **it >= expected).count();
        (expected.saturating_sub(logouts as u64)..expected)
            .filter_map(|number| self.at_or_after(number).filter(|it| it.number == number))
            .filter(|it| it.class == Class::Report && it.reports_before >= self.delivered)
    }

    /// True if the engine may have skipped an owed report for a Logout, and a bust is owed too. The
    /// repeat of a skipped fill comes after the resend, and so could come after its own bust.
    pub(crate) fn may_bust_skipped_fill(&self) -> bool {
        let mut owed = self.owed();
        owed.next().is_some_and(|first| self.logouts.back() > Some(&first.number))
            && owed.any(|it| it.field(b"19=").is_some())
    }

    /// True if messages with numbers below [`Self::first`] were sent since the last reset.
    pub(crate) fn lacks_older(&self) -> bool {
        !self.is_whole && self.first() > 1
    }

    /// True if a report that is owed is not kept.
    pub(crate) fn lacks_undelivered(&self) -> bool {
        self.start.reports.max(self.lost_until) > self.delivered
    }

    /// True if reading more of the session's history would add nothing.
    pub(crate) fn is_complete(&self) -> bool {
        self.lost_until <= self.start.reports && (self.is_whole || self.is_full)
    }

    pub(super) fn push(&mut self, time: Nanos, class: Class, message: Outgoing<'_>) {
        self.append(Stored::new(time, class, message));
    }

    /// Leaves this many numbers without a message.
    pub(super) fn skip(&mut self, count: u64) {
        self.next += count;
    }

    pub(super) fn append(&mut self, mut stored: Stored) {
        stored.number = self.next;
        stored.reports_before = self.reports;
        End { number: self.next, reports: self.reports } = stored.end();
        self.keep(stored);
    }

    fn keep(&mut self, stored: Stored) {
        if stored.class == Class::Lost {
            self.lost_until = stored.end().reports;
        }
        if stored.class == Class::Session && stored.message().kind == msg_type::LOGOUT {
            self.logouts.push_back(stored.number);
        }
        self.messages.push(stored);
    }

    /// Takes over the messages of the store that this empty one replaces, except for the owed
    /// reports, so that the firm can still ask for them.
    pub(super) fn inherit(&mut self, config: &Config, old: &Self) {
        self.start = old.start;
        self.is_whole = old.is_whole;
        self.is_full = old.is_full;
        for stored in std::iter::successors(old.at_or_after(0), |it| old.at_or_after(it.number + 1))
        {
            let is_owed = stored.is_report() && stored.reports_before >= old.delivered;
            if !is_owed && stored.number < self.next {
                self.keep(stored.into_owned());
                self.messages.seal(config, u64::MAX);
            }
        }
    }

    /// Gives new numbers to the owed reports of the store that this one replaces.
    pub(super) fn carry(&mut self, config: &Config, time: Nanos, old: &Self) {
        let lost = Stored::new(time, Class::Lost, Outgoing { kind: b"", route: b"", body: b"" });
        let dropped = (old.delivered..old.start.reports).map(|_| lost.clone());
        for mut stored in dropped.chain(old.owed().map(Cow::into_owned)) {
            stored.time = time;
            stored.is_repeat = true;
            self.append(stored);
            self.messages.seal(config, u64::MAX);
        }
    }

    /// Drops the oldest messages until the store fits `resend_bytes`. Rather than drop an unsent
    /// message (from MsgSeqNum `unsent` on) or an owed report, it lets the store grow to
    /// [`UNDELIVERED_FACTOR`] times that size.
    pub(super) fn trim(&mut self, config: &Config, unsent: u64) {
        self.messages.seal(config, unsent);
        while self.messages.bytes() > config.resend_bytes
            && let Some(end) = self.messages.oldest_end()
        {
            let most = config.resend_bytes.saturating_mul(UNDELIVERED_FACTOR);
            if self.messages.bytes() <= most
                && (end.reports > self.delivered || end.number > unsent)
            {
                return;
            }
            self.messages.drop_oldest();
            self.logouts.drain(..self.logouts.partition_point(|it| *it < end.number));
            self.start = end;
            self.is_whole = false;
            self.is_full = true;
        }
    }
}
