//! One FIX session at one gateway: its *fold* (the state computed from its reports in the log), its
//! requests to the node, and the firm's connection. The fold is *current* once it has caught up.
//!
//! ```text
//! connect --> waiting --fold is current--> logged on --Logout--> leaving --> closed --> disconnect
//! ```
//!
//! Inputs -> outputs: see the methods of [`Session`].
//! Invariants: a session writes only after it has folded all that the log has, and stops for good
//! when it finds another gateway's memo.
//! Limits: [`PRIMARY_WAIT_NS`], [`DRAIN_NS`].

mod balances;
mod cancel_and_replace;
mod connection;
mod delivery_tracking;
mod drop_copy_requests;
mod duplicate_requests;
mod firm_orders;
mod inbound_sequencing;
mod instrument_fields;
mod instrument_requests;
mod logon;
mod market_data;
mod order_entry;
mod order_status;
mod pending_requests;
mod price_lookups;
mod quotes;
mod rejected_request_logging;
mod risk_limits;
mod rollback_detection;
mod rollback_lockout;
mod stale_orders;
mod status_for_monitoring;
mod trade_capture;
mod transmit;
mod unsupported_fields;

pub(crate) use rollback_lockout::CLOSED_TEXT;
pub use status_for_monitoring::{Close, Status};

use crate::codec::Field;
use crate::session_state::History;
use crate::session_state::log_records::{Entry, Record, is_checkpoint, is_last};
use crate::{Config, Instruments, Logon, Now, Numbers, Report, Request, SECOND_NS};
use connection::{Buffers, Connected, Peer};
use gavel_types::{InstrumentNotice, InstrumentStatus, Nanos, ReportNo, Stamp, planted};
use pending_requests::{Author, Link};
use rollback_detection::Evidence;

/// The firm's connection is closed after this long without an awaited report from the node, so that
/// the firm tries another gateway.
const PRIMARY_WAIT_NS: u64 = 5 * SECOND_NS;

/// How long a session tries to get its last requests into the log after a disconnect. It is short,
/// because a late attempt would act on what the firm has done at another gateway meanwhile.
const DRAIN_NS: u64 = 2 * SECOND_NS;

#[derive(Debug)]
enum Connection {
    None,
    /// A Logon that is answered once the fold is current, and the nonce of [`Session::connect`].
    Waiting(Box<Logon>, u64),
    Open(Box<Peer>),
    Closed(Close),
}

/// One FIX session.
#[derive(Debug)]
pub struct Session {
    pub(crate) config: Config,
    pub(crate) history: History,
    /// When the messages of earlier connections stop counting against the rate limit (monotone).
    pub(crate) paid_at: Nanos,
    link: Link,
    connection: Connection,
    reset_time: Nanos,
    next_reset_time: Nanos,
    numbers: Option<Numbers>,
    evidence: Evidence,
    is_visiting: bool,
    /// The unconfirmed requests were given up, so the connection to the node must end before the
    /// session writes again.
    is_abandoned: bool,
    /// A checkpoint is among the unconfirmed requests.
    is_checkpointing: bool,
    /// When the session began to wait for a report of the node (monotone).
    waiting_since: Option<Nanos>,
    counts: Status,
    buffers: Buffers,
    fields: Vec<Field>,
}

impl Session {
    #[must_use]
    pub fn new(config: Config) -> Self {
        Self {
            config,
            history: History::new(),
            paid_at: Nanos(0),
            link: Link::default(),
            connection: Connection::None,
            reset_time: Nanos(0),
            next_reset_time: Nanos(0),
            numbers: None,
            evidence: Evidence::default(),
            is_visiting: false,
            is_abandoned: false,
            is_checkpointing: false,
            waiting_since: None,
            counts: Status::default(),
            buffers: Buffers::default(),
            fields: Vec::new(),
        }
    }

    /// Changes the settings. The version and the CompIDs must stay the same.
    pub fn configure(&mut self, config: Config) {
        self.config = config;
    }

    /// Sets the time of the latest scheduled reset that is not in the future (UTC). If the session
    /// has not been reset since, the firm is logged out, and its next Logon begins at number 1.
    pub fn set_reset_time(&mut self, time: Nanos) {
        self.reset_time = time;
    }

    /// Sets the time of the next scheduled reset (UTC), or 0. An engine may make it a little early.
    pub fn set_next_reset_time(&mut self, time: Nanos) {
        self.next_reset_time = time;
    }

    /// Passes on the sequence numbers that an operator has set. They apply once, at the next Logon.
    pub fn set_numbers(&mut self, numbers: Numbers) {
        self.numbers = Some(numbers);
    }

    /// Tells the session that the primary's log lacks the last report that it has read. It visits
    /// the primary even without a firm, so that every gateway finds the session closed.
    pub(crate) fn on_rolled_back(&mut self, now: Now) {
        self.on_link_lost(now);
        self.forget_lost_history();
        self.is_visiting = true;
    }

    /// Discards a fold that was computed from a history that is lost.
    pub(crate) fn forget_lost_history(&mut self) {
        self.on_discontinuity(Close::RolledBack);
        let last = std::mem::replace(&mut self.history, History::new()).last;
        self.evidence.lost = self.evidence.lost.max(last.unwrap_or_default().time);
    }

    /// True from [`Self::connect`] to [`Self::disconnect`].
    #[must_use]
    pub fn is_connected(&self) -> bool {
        !matches!(self.connection, Connection::None)
    }

    /// Takes the Logon of a firm that is admitted. `nonce` must be random.
    ///
    /// # Panics
    /// If the session is connected.
    pub fn connect(&mut self, now: Now, mut logon: Logon, nonce: u64) {
        assert!(!self.is_connected(), "a session has one connection");
        // SendingTime tells which of two Logons is the later one. A firm's clock may be ahead.
        logon.sent = logon.sent.min(now.utc);
        self.counts.received += 1;
        self.connection = Connection::Waiting(Box::new(logon), nonce);
        self.waiting_since = None;
        self.begin(now);
    }

    /// Catches up with the log while no firm is connected, and writes a new checkpoint if one is
    /// due.
    pub fn visit(&mut self, now: Now) {
        self.is_visiting = !self.is_connected();
        self.begin(now);
    }

    /// Once the fold is current, logs that this gateway has the session, and answers a waiting
    /// Logon. During a [`Self::visit`] there is no Logon to answer.
    fn begin(&mut self, now: Now) {
        if !self.is_current() || !self.link.is_idle() {
            return;
        }
        let is_visiting = std::mem::take(&mut self.is_visiting);
        let claim = |nonce| Record { next_in: 0, entry: Entry::Claim(nonce) };
        if let Connection::Waiting(logon, nonce) = &self.connection {
            if logon.sent < self.history.fold.logon_time {
                // The firm gave this Logon up and has logged on elsewhere since. Answering it
                // could reset the numbers that the firm is using.
                return self.close(Close::TakenOver);
            }
            let logon = logon.clone();
            self.link.push_record(&claim(*nonce));
            let peer = Peer::new(now, &self.history.fold, &logon);
            self.connection = Connection::Open(Box::new(peer));
            self.history.fold.greeting = None;
            self.history.fold.stranded = Vec::new();
            self.turn(now).into_iter().for_each(|mut turn| turn.greet(&logon));
        } else if is_visiting {
            self.link.push_record(&claim(now.utc.0 ^ now.mono.0.rotate_left(32)));
            let fold = &self.history.fold;
            let closure = self.evidence.closure(fold, now.utc);
            if closure != fold.closure {
                let entry = Entry::Closure(closure);
                self.link.push_record(&Record { next_in: fold.next_in, entry });
            }
        }
    }

    fn is_current(&self) -> bool {
        self.link.is_up && self.history.is_current() && !self.is_abandoned
    }

    fn peer(&self) -> Option<&Peer> {
        if let Connection::Open(peer) = &self.connection { Some(peer) } else { None }
    }

    fn turn(&mut self, now: Now) -> Option<Connected<'_>> {
        let Self { config, history, link, counts, buffers, reset_time, numbers, .. } = self;
        let Connection::Open(peer) = &mut self.connection else { return None };
        let numbers = *numbers;
        let evidence = &self.evidence;
        let fold = &history.fold;
        let reset_time =
            if *reset_time == fold.made_early { fold.began.min(*reset_time) } else { *reset_time };
        Some(Connected {
            now,
            config,
            history,
            link,
            peer,
            counts,
            buffers,
            reset_time,
            next_reset_time: self.next_reset_time,
            numbers,
            evidence,
        })
    }

    /// Reads the firm's messages; returns how many bytes were consumed. Offer the rest again, with
    /// more bytes or after reports have come.
    pub fn on_bytes(&mut self, now: Now, bytes: &[u8], instruments: &Instruments) -> usize {
        self.on_bytes_before(now, bytes, bytes.len(), instruments)
    }

    /// As [`Self::on_bytes`], but consumes nothing from offset `end` on. The later bytes only show
    /// which resent orders the firm has taken back.
    pub(crate) fn on_bytes_before(
        &mut self,
        now: Now,
        bytes: &[u8],
        end: usize,
        instruments: &Instruments,
    ) -> usize {
        let mut fields = std::mem::take(&mut self.fields);
        let read = self.turn(now).map_or(0, |mut it| it.read(bytes, end, &mut fields, instruments));
        self.fields = fields;
        read
    }

    /// Appends whole messages for the firm while `out` is shorter than `limit`.
    pub fn transmit(&mut self, now: Now, out: &mut Vec<u8>, limit: usize) {
        self.turn(now).into_iter().for_each(|mut turn| turn.transmit(out, limit));
    }

    /// Checks every timeout. Call it about ten times a second.
    pub fn on_timer(&mut self, now: Now) {
        let is_waiting = self.wants_link() && !(self.is_current() && self.link.is_idle());
        self.waiting_since = is_waiting.then(|| self.waiting_since.unwrap_or(now.mono));
        let patience_ns = if self.is_connected() { PRIMARY_WAIT_NS } else { DRAIN_NS };
        if self.waiting_since.is_some_and(|since| now.mono.since(since) > patience_ns) {
            self.close(Close::NoPrimary);
            self.abandon();
        }
        self.turn(now).into_iter().for_each(|mut turn| turn.on_timer());
    }

    /// Logs the firm out.
    pub fn logout(&mut self, now: Now, text: &str) {
        match self.turn(now) {
            Some(mut turn) => turn.leave(Close::LoggedOut, text),
            None => self.close(Close::LoggedOut),
        }
    }

    /// Ends the connection of a firm whose credentials are withdrawn. The caller gives the session
    /// none of its bytes any more. Requests that the log has not confirmed are given up, and then
    /// no Logout is sent, because it would have to follow them into the log.
    pub fn expel(&mut self, now: Now, text: &str) {
        if !self.link.is_idle() {
            self.close(Close::LoggedOut);
            return self.abandon();
        }
        self.logout(now, text);
        let leaving = self.turn(now).and_then(|turn| turn.peer.leaving.as_mut());
        leaving.into_iter().for_each(|it| it.awaits_reply = false);
    }

    /// The reason to close the connection, if there is one. The caller first writes the bytes that
    /// it got from [`Self::transmit`].
    #[must_use]
    pub fn closed(&self) -> Option<Close> {
        match &self.connection {
            Connection::Closed(close) => Some(*close),
            Connection::Open(peer) => peer.closed(),
            Connection::None | Connection::Waiting(..) => None,
        }
    }

    /// True once the firm's own Logout or that of a scheduled reset is made, even if unanswered.
    #[must_use]
    pub fn has_logged_out(&self) -> bool {
        self.peer().and_then(|peer| peer.leaving).is_some_and(|it| it.close.is_logout())
    }

    /// True while the firm's next message may be waiting for the log to confirm earlier ones.
    pub(crate) fn is_busy(&self) -> bool {
        self.peer().is_some_and(|peer| peer.outflow.has_begun()) && !self.link.is_idle()
    }

    /// True once either side has sent a Logout.
    pub(crate) fn is_leaving(&self) -> bool {
        self.peer().is_some_and(|peer| peer.leaving.is_some())
    }

    /// Tells the session that the rate limit holds messages back, so the firm is not silent.
    pub(crate) fn on_held_back(&mut self, now: Now) {
        self.turn(now).into_iter().for_each(|turn| turn.peer.heard = now.mono);
    }

    /// Marks the firm's unread messages as delayed, so that a MassQuote among them is refused.
    pub(crate) fn mark_delayed(&mut self, now: Now, unread: &[u8]) {
        self.turn(now).into_iter().for_each(|mut turn| turn.mark_delayed(unread));
    }

    pub(crate) fn cancel_all_quotes(&mut self, now: Now) {
        self.turn(now).into_iter().for_each(|mut turn| turn.cancel_all_quotes());
    }

    /// Tells the session that the firm's connection has ended.
    pub fn disconnect(&mut self, now: Now) {
        if let Connection::Open(_) = std::mem::replace(&mut self.connection, Connection::None) {
            self.review_subscription();
        }
        self.waiting_since = Some(now.mono);
    }

    fn close(&mut self, close: Close) {
        if self.is_connected() {
            self.connection = Connection::Closed(self.closed().unwrap_or(close));
        }
    }

    /// Gives up the unconfirmed requests. Those that were submitted may still be answered, so the
    /// connection to the node must end first.
    fn abandon(&mut self) {
        self.is_abandoned = self.link.is_up;
        self.is_visiting = false;
        self.is_checkpointing = false;
        self.waiting_since = None;
        self.link.clear();
    }

    /// True while the session needs its binary session at the node. When this turns false, the
    /// caller ends the binary session.
    #[must_use]
    pub fn wants_link(&self) -> bool {
        let is_open = matches!(self.connection, Connection::Waiting(..) | Connection::Open(_));
        !self.is_abandoned && (is_open || self.is_visiting || !self.link.is_idle())
    }

    /// Tells the session that its binary session is established. `next_number` is the number of the
    /// next report that the node will make.
    pub fn on_established(&mut self, now: Now, next_number: ReportNo) {
        self.link.set_up(true);
        self.link.is_review_due = self.peer().is_some() || !self.link.is_idle();
        if self.peer().is_some() {
            self.link.renewed_at = now.utc;
        }
        if !self.history.on_established(&self.config, next_number) {
            self.on_discontinuity(Close::HistoryLost);
        }
        self.begin(now);
    }

    /// Tells the session that its connection to the node has ended.
    pub fn on_link_lost(&mut self, _now: Now) {
        self.link.set_up(false);
        self.is_abandoned = false;
    }

    /// The first report that the node should send again, if the fold lacks some.
    pub fn take_replay(&mut self) -> Option<ReportNo> {
        self.history.replay.take()
    }

    /// Tells the session that the node no longer has the reports below `until`.
    pub fn on_history_lost(&mut self, now: Now, until: ReportNo) {
        if self.history.on_lost(until) {
            self.on_discontinuity(Close::HistoryLost);
            self.begin(now);
        }
    }

    /// Closes an open connection and drops the unconfirmed requests, after a takeover by another
    /// gateway or a loss of reports. A Logon that is not answered yet keeps waiting.
    fn on_discontinuity(&mut self, close: Close) {
        if self.peer().is_some() {
            self.close(close);
        }
        if self.is_current() && !self.link.is_idle() {
            self.abandon();
        }
        self.link.clear();
        self.is_checkpointing = false;
    }

    /// Takes a report of the binary session. One that is not the next in order is ignored.
    pub fn on_report(
        &mut self,
        now: Now,
        number: ReportNo,
        stamp: Stamp,
        report: &Report,
        instruments: &Instruments,
    ) {
        if !self.history.expects(number) {
            return;
        }
        self.waiting_since = None;
        let query = self.link.due_query();
        let author = self.link.confirm(report);
        match author {
            Author::Another if !planted!(self.config, TakeoverIgnored) => {
                self.on_discontinuity(Close::TakenOver);
            }
            Author::Refused => {
                self.close(Close::NotUpgraded);
                self.abandon();
            }
            _ => {}
        }
        let unsent = self.peer().map_or(u64::MAX, |peer| peer.outflow.oldest_unsent());
        self.history.on_report(&self.config, stamp, report, instruments, unsent);
        let answered = query.clone().filter(|_| author == Author::This);
        self.relay_balances(now, report, answered);
        if let Some(mut turn) = self.turn(now) {
            match query.filter(|_| author != Author::Another) {
                // A cancel that crosses the venue's Logout is still carried out and answered.
                Some(Request::FirmCancel(_)) => turn.on_firm_cancel(report),
                _ if turn.peer.leaving.is_some() => {}
                Some(Request::OpenOrders(..)) => turn.on_order_page(report, instruments),
                Some(Request::Limits(_)) => turn.on_limits(report),
                _ => {}
            }
            turn.serve_order_lists();
        }
        if author == Author::This {
            self.review_subscription();
            self.on_confirmed(now, stamp, report);
            if self.peer().is_some_and(|peer| !peer.gap.early.is_empty()) {
                // Messages that arrived out of sequence may have been waiting for this
                // confirmation.
                self.on_bytes(now, &[], instruments);
            }
        }
        if self.peer().is_some_and(|peer| peer.outflow.is_overtaken(&self.history.fold.store)) {
            self.close(Close::SlowReader);
        }
        if self.link.is_idle()
            && self.is_current()
            && self.peer().is_some_and(|peer| peer.is_logged_on())
            && let Some(text) = self.history.fold.owed_news(instruments)
        {
            self.tell(now, &text);
        }
        self.begin(now);
    }

    fn on_confirmed(&mut self, now: Now, stamp: Stamp, report: &Report) {
        if let Some(number) = self.history.fold.greeting.take() {
            let stranded = std::mem::take(&mut self.history.fold.stranded);
            self.turn(now).into_iter().for_each(|mut turn| turn.on_greeted(number, &stranded));
        }
        if matches!(report, Report::Memo(memo) if is_checkpoint(memo) && is_last(memo)) {
            self.is_checkpointing = false;
        } else if !self.is_checkpointing
            && !self.peer().is_some_and(|peer| peer.defers_checkpoint(now, &self.history.fold))
            && let Some(bytes) = self.history.due_checkpoint(&self.config, stamp)
        {
            self.link.push_checkpoint(&bytes);
            self.is_checkpointing = true;
        }
    }

    /// Once an outage is over, withdraws the waiting orders that the firm has taken back. Call it
    /// after new reports and before [`Self::next_request`], with the firm's unread bytes.
    pub fn withdraw_stale_orders(&mut self, now: Now, unread: &[u8], instruments: &Instruments) {
        if !self.is_current() || !std::mem::take(&mut self.link.is_review_due) {
            return;
        }
        self.mark_delayed(now, unread);
        let coming = self.turn(now).map(|it| it.preview(it.numbered(unread).0, instruments));
        let coming = coming.unwrap_or_default();
        let mut waiting = self.link.waiting();
        let queued = waiting.len();
        waiting.extend(coming.iter().map(|(_, request)| request));
        let is_cancelled_on_disconnect = match self.peer() {
            None => self.config.cancels_after_loss || self.config.cancels_after_logout,
            Some(_) => self.config.cancels_after_logout && self.has_logged_out(),
        };
        let chosen = match is_cancelled_on_disconnect {
            true => vec![true; waiting.len()],
            false => stale_orders::choose(&self.config, &self.history.fold, &waiting),
        };
        self.link.withdraw(&chosen[..queued]);
        if let Connection::Open(peer) = &mut self.connection {
            let withdrawn =
                coming.iter().zip(&chosen[queued..]).filter(|(_, is_chosen)| **is_chosen);
            peer.withdrawn.extend(withdrawn.map(|((number, _), _)| number));
        }
    }

    /// The next message for the node.
    pub fn next_request(&mut self) -> Option<Request> {
        self.is_current().then(|| self.link.next_request())?
    }

    /// Tells the firm about a changed instrument, if it has subscribed to it. `status` is the one
    /// that the node has sent with the notice.
    pub fn on_instrument(
        &mut self,
        now: Now,
        notice: &InstrumentNotice,
        status: Option<&InstrumentStatus>,
        known: &Instruments,
    ) {
        self.turn(now).into_iter().for_each(|mut turn| turn.on_instrument(notice, status, known));
    }

    /// Sends a News message.
    pub fn tell(&mut self, now: Now, text: &str) {
        self.turn(now).into_iter().for_each(|mut turn| turn.tell(text));
    }

    #[must_use]
    pub fn status(&self) -> Status {
        let fold = &self.history.fold;
        let peer = self.peer();
        let next_out = fold.store.next();
        Status {
            is_logged_on: peer.is_some_and(|peer| peer.is_logged_on()),
            was_reset_by_logon: peer.is_some_and(|peer| peer.was_reset_by_logon),
            next_in: fold.next_in,
            next_out,
            live_orders: fold.orders.live_count() as u64,
            unsent: peer
                .filter(|peer| peer.outflow.has_begun())
                .map_or(0, |peer| peer.outflow.unsent(&fold.store)),
            ..self.counts
        }
    }
}
