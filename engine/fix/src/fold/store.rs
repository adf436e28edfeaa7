//! The outbound messages by MsgSeqNum, kept as they were written, for sending and resending.
//!
//! Invariants: numbers and counts depend on the log alone, and not on which messages are still
//! kept. So gateways with different histories agree on them.

use super::record::{Outgoing, POSS_RESEND};
use gavel_types::Nanos;
use std::collections::VecDeque;

/// The store may grow to this many times its size rather than drop a report that the firm may lack.
const UNDELIVERED_FACTOR: usize = 8;

/// How a message is treated by a resend and by a reset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Class {
    /// A session message. A gap fill takes its place in a resend.
    Session,
    /// An answer to a query. It is sent again on request, and discarded by a reset.
    Answer,
    /// A report, such as a fill. If the firm may lack it, a reset resends it under a new number.
    Report,
    /// A report whose content this gateway does not have.
    Lost,
}

#[derive(Clone, Debug)]
pub(crate) struct Stored {
    /// The time of the log record that caused the message.
    pub(crate) time: Nanos,
    /// The number of reports before this message, since the session's first day.
    reports_before: u64,
    pub(crate) class: Class,
    /// The firm may have had this report under another number: PossResend (97).
    pub(crate) is_repeat: bool,
    route_at: u8,
    body_at: u32,
    /// MsgType, the extra header fields from offset `route_at`, and the body from `body_at`.
    bytes: Box<[u8]>,
}

impl Stored {
    pub(crate) fn message(&self) -> Outgoing<'_> {
        let (head, body) = self.bytes.split_at(self.body_at as usize);
        let (kind, route) = head.split_at(self.route_at.into());
        Outgoing { kind, route, body }
    }

    fn is_report(&self) -> bool {
        matches!(self.class, Class::Report | Class::Lost)
    }

    fn cost(&self) -> usize {
        size_of::<Self>() + self.bytes.len()
    }
}

#[derive(Debug, Default)]
pub(crate) struct Store {
    /// The number of the oldest message that is kept.
    first: u64,
    messages: VecDeque<Stored>,
    bytes: usize,
    /// The number of reports so far, and how many of them the firm is known to have.
    pub(crate) reports: u64,
    pub(crate) delivered: u64,
    /// The number of kept messages of [`Class::Lost`].
    lost: usize,
    /// True if the store has every message since the last reset.
    is_whole: bool,
    is_full: bool,
}

impl Store {
    /// The store of a session that has sent nothing.
    pub(crate) fn new() -> Self {
        Self { first: 1, is_whole: true, ..Self::default() }
    }

    /// A store that begins in the middle of a session.
    pub(crate) fn at(next: u64, reports: u64, delivered: u64) -> Self {
        Self { first: next, reports, delivered, ..Self::default() }
    }

    pub(crate) fn first(&self) -> u64 {
        self.first
    }

    /// The number of the next message.
    pub(crate) fn next(&self) -> u64 {
        self.first + self.messages.len() as u64
    }

    pub(crate) fn get(&self, number: u64) -> Option<&Stored> {
        self.messages.get(usize::try_from(number.checked_sub(self.first)?).ok()?)
    }

    /// The kept reports from the newest to the oldest, and whether the firm is known to have each.
    pub(crate) fn newest_reports(&self) -> impl DoubleEndedIterator<Item = (&Stored, bool)> {
        let reports = self.messages.iter().rev().filter(|it| it.is_report());
        reports.map(|it| (it, it.reports_before < self.delivered))
    }

    /// True if messages with numbers below [`Self::first`] were sent since the last reset.
    pub(crate) fn lacks_older(&self) -> bool {
        !self.is_whole && self.first > 1
    }

    /// True if a report that the firm may lack is not kept.
    pub(crate) fn lacks_undelivered(&self) -> bool {
        let is_lacking =
            |it: &Stored| it.class == Class::Lost && it.reports_before >= self.delivered;
        self.reports_before(self.first) > Some(self.delivered)
            || self.lost > 0 && self.messages.iter().any(is_lacking)
    }

    /// True if reading more of the session's history would add nothing.
    pub(crate) fn is_complete(&self) -> bool {
        self.lost == 0 && (self.is_whole || self.is_full)
    }

    /// How many reports precede the message with MsgSeqNum `number`, if that is known.
    pub(crate) fn reports_before(&self, number: u64) -> Option<u64> {
        let at_end = (number == self.next()).then_some(self.reports);
        self.get(number).map(|stored| stored.reports_before).or(at_end)
    }

    pub(crate) fn push(&mut self, time: Nanos, class: Class, message: Outgoing<'_>) {
        let rest = message.route.strip_prefix(POSS_RESEND);
        let message = Outgoing { route: rest.unwrap_or(message.route), ..message };
        self.append(Stored {
            time,
            reports_before: 0,
            class,
            is_repeat: rest.is_some(),
            route_at: message.kind.len() as u8,
            body_at: (message.kind.len() + message.route.len()) as u32,
            bytes: [message.kind, message.route, message.body].concat().into(),
        });
    }

    fn append(&mut self, stored: Stored) {
        let stored = Stored { reports_before: self.reports, ..stored };
        self.reports += u64::from(stored.is_report());
        self.lost += usize::from(stored.class == Class::Lost);
        self.bytes += stored.cost();
        self.messages.push_back(stored);
    }

    /// Resets the store to MsgSeqNum `next`. Returns the stored reports that the firm may not have
    /// received, and the count of such reports that are no longer stored.
    pub(crate) fn restart(&mut self, next: u64) -> (Vec<Stored>, u64) {
        let (reports, delivered) = (self.reports, self.delivered);
        let fresh = Self { is_whole: true, ..Self::at(next, reports, reports) };
        let kept = std::mem::replace(self, fresh).messages.into_iter();
        let owed: Vec<_> =
            kept.filter(|it| it.is_report() && it.reports_before >= delivered).collect();
        let missing = reports - delivered - owed.len() as u64;
        (owed, missing)
    }

    /// Gives new numbers to the reports that [`Self::restart`] returned.
    pub(crate) fn carry(&mut self, time: Nanos, (owed, missing): (Vec<Stored>, u64)) {
        for _ in 0..missing {
            self.push(time, Class::Lost, Outgoing { kind: b"", route: b"", body: b"" });
        }
        owed.into_iter().for_each(|it| self.append(Stored { time, is_repeat: true, ..it }));
    }

    /// Drops the oldest messages until the store fits `bytes_max`. Rather than drop an unsent
    /// message (from MsgSeqNum `unsent` on) or a report that the firm may lack, it lets the store
    /// grow to [`UNDELIVERED_FACTOR`] times that size.
    pub(crate) fn trim(&mut self, bytes_max: usize, unsent: u64) {
        while self.bytes > bytes_max
            && let Some(oldest) = self.messages.front()
        {
            let is_owed = oldest.reports_before + u64::from(oldest.is_report()) > self.delivered;
            let has_room = self.bytes <= bytes_max.saturating_mul(UNDELIVERED_FACTOR);
            if has_room && (is_owed || self.first >= unsent) {
                return;
            }
            self.bytes -= oldest.cost();
            self.lost -= usize::from(oldest.class == Class::Lost);
            self.messages.pop_front();
            (self.first, self.is_whole, self.is_full) = (self.first + 1, false, true);
        }
    }
}
