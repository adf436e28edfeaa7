//! Sends a session's stored messages, and serves resends.
//!
//! Invariants: a resend covers only messages that were sent before, so no gap fill skips an unsent
//! one. It is produced only as fast as the firm reads, so a large request takes no extra memory.
//! Limits: [`RESENDS_MAX`].

use super::connection::Connected;
use super::{Close, Session};
use crate::codec::{Put, msg_type, put_frame, tag};
use crate::session_state::log_records::Outgoing;
use crate::session_state::{Class, Store, Stored};
use crate::{Recall, SECOND_NS};
use gavel_types::{ExecId, Nanos, planted};
use std::collections::VecDeque;
use std::ops::Range;

/// The most ResendRequests that may wait to be served.
const RESENDS_MAX: usize = 16;

/// The largest difference between a log record's time and the gateway's clock at which the record's
/// time is used as SendingTime. Using it lets every gateway name the same OrigSendingTime.
const STAMP_ERROR_MAX_NS: u64 = 10 * SECOND_NS;

#[derive(Debug, Default)]
pub(super) struct Outflow {
    /// The MsgSeqNum of the answer to the Logon, and that of the next message to send for the first
    /// time. Both are 0 until that answer is in the log.
    greeting: u64,
    next: u64,
    resends: VecDeque<Range<u64>>,
    has_resent: bool,
    /// The number of the last report that was repeated because the engine may have skipped it.
    repeated: u64,
    pub(super) has_said_logout: bool,
    /// The bust that is next to be sent, while it waits for a search for its order.
    awaited: Option<ExecId>,
}

impl Outflow {
    /// Sends nothing until the next Logon is answered, and then resends from `resend_from` on.
    pub(super) fn await_greeting(&mut self, resend_from: Option<u64>) {
        *self = Self::default();
        self.resends.extend(resend_from.map(|from| from..u64::MAX));
    }

    pub(super) fn begin(&mut self, greeting: u64) {
        self.greeting = greeting;
        self.next = greeting;
        // A fill may have been numbered between the Logon and its answer, so only now is it known
        // whether the firm lacks anything.
        self.resends.retain(|range| range.start < greeting);
    }

    pub(super) fn has_begun(&self) -> bool {
        self.next != 0
    }

    /// True once the answer to the Logon is sent.
    pub(super) fn is_greeted(&self) -> bool {
        self.next > self.greeting
    }

    /// True if the firm may lack a report from before its Logon, and no resend has begun.
    pub(super) fn may_have_gap(&self, store: &Store) -> bool {
        let is_older = |number| !self.has_begun() || number < self.greeting;
        !self.has_resent && store.owed().next().is_some_and(|it| is_older(it.number))
    }

    /// The lowest number that is still to be sent, for the first time or again.
    pub(super) fn oldest_unsent(&self) -> u64 {
        self.resends.iter().map(|range| range.start).fold(self.next, u64::min)
    }

    /// The count of numbers from the first stored message that is still to be sent.
    pub(super) fn unsent(&self, store: &Store) -> u64 {
        store.at_or_after(self.oldest_unsent()).map_or(0, |it| store.next() - it.number)
    }

    /// True if the store has dropped a message that was never sent.
    pub(super) fn is_overtaken(&self, store: &Store) -> bool {
        self.has_begun() && self.next < store.first() && !self.has_said_logout
    }
}

impl Session {
    /// The search for which the next message to the firm waits. The caller runs it, and gives it to
    /// [`Self::on_recalled`]. The firm's requests are carried out meanwhile.
    #[must_use]
    pub fn wanted_recall(&self) -> Option<Recall> {
        self.history.fold.busts.recall(self.peer()?.outflow.awaited?, self.history.next())
    }

    /// Takes a search that has ended, or has been given up.
    pub fn on_recalled(&mut self, recall: &Recall) {
        self.history.fold.busts.complete(self.config.version, recall);
    }
}

impl<'a> Connected<'a> {
    pub(super) fn resend(&mut self, range: Range<u64>) {
        self.peer.receipts.on_resend_request();
        if self.peer.leaving.is_some() {
            // An engine counts a Logout that overtakes a gap as the first message of that gap.
            self.set_doubt(true);
        }
        let outflow = &mut self.peer.outflow;
        if outflow.resends.len() < RESENDS_MAX {
            outflow.resends.push_back(range);
        } else {
            outflow.resends.clear();
            self.set_doubt(true);
            self.leave(Close::Protocol, "Too many ResendRequests at one time");
        }
    }

    fn store(&self) -> &'a Store {
        &self.history.fold.store
    }

    pub(super) fn transmit(&mut self, out: &mut Vec<u8>, limit: usize) {
        self.peer.outflow.awaited = None;
        while out.len() < limit
            && self.peer.outflow.awaited.is_none()
            && self.peer.outflow.has_begun()
            && self.peer.closed().is_none()
        {
            let outflow = &mut self.peer.outflow;
            let is_greeted = outflow.is_greeted();
            if let Some(range) = is_greeted.then(|| outflow.resends.pop_front()).flatten() {
                if !outflow.has_resent && !self.repeat_skipped(range.start) {
                    return self.peer.outflow.resends.push_front(range);
                }
                self.peer.outflow.has_resent = true;
                self.resend_first(range, out);
                continue;
            }
            let number = outflow.next;
            if outflow.has_said_logout {
                return;
            }
            let stored = self.store().at_or_after(number);
            let reserved =
                self.store().first()..stored.as_ref().map_or(self.store().next(), |it| it.number);
            if reserved.contains(&number) && self.put_market_data(number, stored.is_some(), out) {
                self.peer.outflow.next += 1;
                continue;
            }
            let Some(stored) = stored else { return self.reserve() };
            if stored.class == Class::Lost || stored.number > number {
                self.peer.outflow.next = self.fill_gap(number..self.store().next(), false, out);
                continue;
            }
            self.peer.prices.on_logged_message();
            self.peer.outflow.next = self.put(&stored, false, out);
            self.peer.outflow.has_said_logout = stored.message().kind == msg_type::LOGOUT;
        }
    }

    /// Repeats the reports that an engine which expects this number may have skipped. Returns false
    /// if one of them is a bust that has to wait.
    fn repeat_skipped(&mut self, expected: u64) -> bool {
        let history = self.history;
        let repeated = self.peer.outflow.repeated;
        for stored in self.store().skipped_before(expected).filter(|it| it.number > repeated) {
            if history.fold.busts.message(&stored).is_none() {
                self.peer.outflow.awaited = stored.bust;
                return false;
            }
            self.repeat(&stored);
            self.peer.outflow.repeated = stored.number;
        }
        true
    }

    /// Resends the first message of a range, or a gap fill in its place, and queues the rest of the
    /// range again.
    fn resend_first(&mut self, range: Range<u64>, out: &mut Vec<u8>) {
        let is_planted = planted!(*self.config, GapFillOvertakes);
        let end =
            range.end.min(if is_planted { self.store().next() } else { self.peer.outflow.next });
        if range.start >= end {
            return;
        }
        let next = match self.store().at_or_after(range.start).filter(|it| it.number == range.start)
        {
            Some(stored) if matches!(stored.class, Class::Answer | Class::Report) => {
                self.put(&stored, true, out)
            }
            _ => {
                self.on_skipped(range.start);
                self.fill_gap(range.start..end, true, out)
            }
        };
        self.counts.resent += u64::from(next > range.start);
        if next < end {
            self.peer.outflow.resends.push_front(next..end);
        }
    }

    /// Sends a gap fill for the start of a range, and returns the number after it. If it covers
    /// lost application messages, a News message says so.
    fn fill_gap(&mut self, range: Range<u64>, is_resend: bool, out: &mut Vec<u8>) -> u64 {
        let store = self.store();
        let mut next = range.start.max(store.first()).min(range.end);
        let mut lost_until = Some(next).filter(|next| *next > range.start && store.lacks_older());
        while next < range.end {
            let stored = store.at_or_after(next);
            next = stored.as_ref().map_or(range.end, |it| it.number.min(range.end));
            match stored.filter(|_| next < range.end).map(|it| it.class) {
                Some(Class::Lost) => (next, lost_until) = (next + 1, Some(next + 1)),
                Some(Class::Session) if is_resend => next += 1,
                _ => break,
            }
        }
        assert!(next > range.start, "a gap fill raises the venue's number");
        let mut body = Vec::new();
        let message = Outgoing {
            kind: msg_type::SEQUENCE_RESET,
            route: b"",
            body: body.flag(tag::GAP_FILL_FLAG, true).number(tag::NEW_SEQ_NO, next),
        };
        self.put_message((range.start, self.now.utc), (is_resend, false), message, out);
        if let Some(until) = lost_until.filter(|_| self.peer.leaving.is_none()) {
            let first = range.start;
            let last = until - 1;
            self.counts.history_lost += 1;
            self.tell(&format!("Messages {first} to {last} are no longer available"));
        }
        next
    }

    /// Sends a stored message unless it has to wait. Returns the number to go on with.
    fn put(&mut self, stored: &Stored, is_resend: bool, out: &mut Vec<u8>) -> u64 {
        let Some(message) = self.history.fold.busts.message(stored) else {
            self.peer.outflow.awaited = stored.bust;
            return stored.number;
        };
        self.put_message((stored.number, stored.time), (is_resend, stored.is_repeat), message, out);
        stored.number + 1
    }

    pub(super) fn put_message(
        &mut self,
        (number, time): (u64, Nanos),
        (poss_dup, poss_resend): (bool, bool),
        message: Outgoing<'_>,
        out: &mut Vec<u8>,
    ) {
        let now = self.now.utc;
        let head = &mut self.buffers.route;
        let error_ns = if poss_dup { time.since(now) } else { time.0.abs_diff(now.0) };
        let time = if error_ns > STAMP_ERROR_MAX_NS { now } else { time };
        head.clear();
        head.text(tag::MSG_TYPE, message.kind)
            .number(tag::MSG_SEQ_NUM, number)
            .text(tag::SENDER_COMP_ID, self.config.target.as_bytes());
        head.time(tag::SENDING_TIME, if poss_dup { time.max(now) } else { time });
        head.text(tag::TARGET_COMP_ID, self.config.sender.as_bytes());
        if poss_dup {
            head.flag(tag::POSS_DUP_FLAG, true).time(tag::ORIG_SENDING_TIME, time);
        }
        if poss_resend {
            head.flag(tag::POSS_RESEND, true);
        }
        let route = if message.route.is_empty() { &self.peer.route } else { message.route };
        put_frame(self.config.version, &[head, route, message.body], out);
        self.peer.spoke = self.now.mono;
        self.counts.sent += 1;
    }
}
