//! The state of one connection of a firm, its timers, and the sending of session-level messages.

use super::balances::Balances;
use super::delivery_tracking::Receipts;
use super::firm_orders::FirmOrders;
use super::instrument_requests::Subscriptions;
use super::market_data::Prices;
use super::pending_requests::Link;
use super::price_lookups::PriceLookups;
use super::risk_limits::LimitsAsker;
use super::rollback_detection::Evidence;
use super::trade_capture::TradeRequest;
use super::transmit::Outflow;
use super::{Close, Status};
use crate::codec::{Fault, Message, Put, Version, msg_type, tag};
use crate::session_state::log_records::{Closure, Entry, Outgoing, Record};
use crate::session_state::{Fold, History, put_news};
use crate::{Config, Logon, Now, Numbers, SECOND_NS, Service};
use gavel_types::Nanos;
use std::collections::{BTreeMap, BTreeSet, HashSet, VecDeque};

/// After a Logout, the connection is closed once nothing has been sent for this long.
const LOGOUT_IDLE_NS: u64 = 2 * SECOND_NS;
/// After a Logout, the connection is closed after this long in any case.
const LOGOUT_NS: u64 = 10 * SECOND_NS;

/// How many ResendRequests are sent for one gap, a heartbeat interval apart.
const RESEND_REQUESTS_MAX: u32 = 3;

/// For this long after a Logon, no checkpoint with more than this many orders is written.
const FRESH_NS: u64 = 2 * SECOND_NS;
const FRESH_ORDERS_MAX: usize = 1_024;

#[derive(Debug)]
pub(super) struct Peer {
    /// When the Logon was answered (monotone).
    since: Nanos,
    /// The next inbound MsgSeqNum. It also counts messages whose receipt is not in the log yet.
    pub(super) next_in: u64,
    /// After lost history: the inbound MsgSeqNum that was taken from the firm's Logon. The firm may
    /// have abandoned that Logon, so the number is logged as unknown until another message follows.
    pub(super) unproven: Option<u64>,
    /// The value of `next_in` when a record was last queued for the log. Only a Logon lowers it.
    recorded_in: u64,
    pub(super) heartbeat_ns: u64,
    /// See [`Logon::ahead_ns`].
    pub(super) ahead_ns: i64,
    /// When the last message came from the firm, and when the last one was made or sent for it
    /// (monotone).
    pub(super) heard: Nanos,
    pub(super) spoke: Nanos,
    /// A TestRequest is unanswered.
    pub(super) is_tested: bool,
    /// The garbled messages since the last valid one.
    pub(super) garbled: u32,
    /// The bytes that are still to come of a message that is too long.
    pub(super) skipping: usize,
    /// The routing fields of the Logon, for outbound messages that have none of their own.
    pub(super) route: Vec<u8>,
    pub(super) gap: Gap,
    pub(super) outflow: Outflow,
    pub(super) receipts: Receipts,
    /// See [`Entry::Doubt`]. It may be ahead of what the log has confirmed.
    pub(super) is_in_doubt: bool,
    pub(super) leaving: Option<Leaving>,
    /// The confirmed closure, until the firm shows that it has accepted the answer to its Logon.
    pub(super) closure: Option<Closure>,
    pub(super) was_reset_by_logon: bool,
    /// When the sequence numbers were last reset or set (UTC), and how far a drop copy has copied.
    /// Like `next_in`, both may be ahead of what the log has confirmed.
    pub(super) began: Nanos,
    pub(super) cursor: [u8; 16],
    /// The last scheduled reset before the Logon's answer (UTC). A later one ends the connection.
    pub(super) reset_time: Nanos,
    pub(super) subscriptions: Subscriptions,
    pub(super) balances: Balances,
    pub(super) prices: Prices,
    pub(super) lookups: PriceLookups,
    pub(super) firm_orders: FirmOrders,
    /// The requests for limits that the node has not answered, oldest first.
    pub(super) limits_askers: VecDeque<LimitsAsker>,
    pub(super) trade_request: Option<TradeRequest>,
    /// The MsgSeqNums of the unread orders and replaces that are withdrawn.
    pub(super) withdrawn: BTreeSet<u64>,
    /// A MassQuote with this MsgSeqNum or a lower one has waited for too long to be entered.
    pub(super) last_delayed: u64,
    /// The ClOrdIDs that [`Service::Echo`](crate::Service::Echo) has sent back.
    pub(super) echoed: HashSet<u64>,
    ended: Option<Close>,
}

/// The firm's messages that arrived out of sequence, and the requests for those before them.
#[derive(Debug, Default)]
pub(super) struct Gap {
    /// The held messages by MsgSeqNum. An empty one was processed on arrival, and only its number
    /// is left to count.
    pub(super) early: BTreeMap<u64, Box<[u8]>>,
    pub(super) bytes: usize,
    /// The highest MsgSeqNum seen. The gap is open until the expected number has passed it.
    pub(super) until: u64,
    /// The resent messages before this MsgSeqNum were checked for stale orders.
    pub(super) reviewed_before: u64,
    /// When the gap was last asked for or last shrank (monotone), and the number expected then.
    pub(super) progress: (Nanos, u64),
    pub(super) requests: u32,
    pub(super) is_request_sent: bool,
}

impl Gap {
    /// The first MsgSeqNum from `number` on that no held message has.
    pub(super) fn first_missing_from(&self, number: u64) -> u64 {
        number + (number..=u64::MAX).take_while(|it| self.early.contains_key(it)).count() as u64
    }
}

/// A logout that is under way.
#[derive(Clone, Copy, Debug)]
pub(super) struct Leaving {
    pub(super) close: Close,
    since: Nanos,
    pub(super) awaits_reply: bool,
}

impl Leaving {
    /// True if a message of this type that has crossed the venue's Logout is still carried out. No
    /// Logon asks for it after a scheduled reset, and a cancel must not wait for a Logon.
    pub(super) fn takes(self, kind: &[u8]) -> bool {
        match self.close {
            _ if !self.awaits_reply || kind == msg_type::LOGON => false,
            Close::Schedule => true,
            Close::LoggedOut => msg_type::is_cancel(kind) || kind == msg_type::HEARTBEAT,
            _ => false,
        }
    }
}

impl Peer {
    pub(super) fn new(now: Now, fold: &Fold, logon: &Logon) -> Self {
        Self {
            since: now.mono,
            next_in: fold.next_in,
            unproven: None,
            recorded_in: 0,
            heartbeat_ns: logon.heartbeat_s.saturating_mul(SECOND_NS),
            ahead_ns: logon.ahead_ns,
            heard: now.mono,
            spoke: now.mono,
            is_tested: false,
            garbled: 0,
            skipping: 0,
            route: logon.route.clone(),
            gap: Gap::default(),
            outflow: Outflow::default(),
            receipts: Receipts::default(),
            is_in_doubt: fold.is_in_doubt,
            leaving: None,
            closure: None,
            was_reset_by_logon: false,
            began: fold.began,
            cursor: fold.cursor,
            reset_time: Nanos(0),
            subscriptions: Subscriptions::default(),
            balances: Balances::default(),
            prices: Prices::default(),
            lookups: PriceLookups::default(),
            firm_orders: FirmOrders::default(),
            limits_askers: VecDeque::new(),
            trade_request: None,
            withdrawn: BTreeSet::new(),
            last_delayed: 0,
            echoed: HashSet::new(),
            ended: None,
        }
    }

    pub(super) fn record<'a>(&mut self, entry: Entry<'a>) -> Record<'a> {
        let may_fall = matches!(entry, Entry::Greeting(_));
        assert!(
            may_fall || self.next_in >= self.recorded_in,
            "only a Logon lowers the firm's number"
        );
        self.recorded_in = self.next_in;
        let next_in = if self.unproven == Some(self.next_in) { 0 } else { self.next_in };
        Record { next_in, entry }
    }

    /// True while a checkpoint would hold up the cancels of a firm that has just come back.
    pub(super) fn defers_checkpoint(&self, now: Now, fold: &Fold) -> bool {
        now.mono.since(self.since) < FRESH_NS && fold.orders.live_count() > FRESH_ORDERS_MAX
    }

    pub(super) fn is_logged_on(&self) -> bool {
        self.outflow.has_begun() && self.leaving.is_none() && self.ended.is_none()
    }

    pub(super) fn closed(&self) -> Option<Close> {
        let has_left = |leaving: &Leaving| !leaving.awaits_reply && self.outflow.has_said_logout;
        self.ended.or(self.leaving.filter(has_left).map(|leaving| leaving.close))
    }
}

/// Buffers that are reused for each message.
#[derive(Debug, Default)]
pub(super) struct Buffers {
    pub(super) body: Vec<u8>,
    pub(super) route: Vec<u8>,
    pub(super) echo: Vec<u8>,
    pub(super) extra: Vec<u8>,
}

/// The parts of a session with an open connection, borrowed for one call.
pub(super) struct Connected<'a> {
    pub(super) now: Now,
    pub(super) config: &'a Config,
    pub(super) history: &'a History,
    pub(super) link: &'a mut Link,
    pub(super) peer: &'a mut Peer,
    pub(super) counts: &'a mut Status,
    pub(super) buffers: &'a mut Buffers,
    pub(super) reset_time: Nanos,
    pub(super) next_reset_time: Nanos,
    pub(super) numbers: Option<Numbers>,
    pub(super) evidence: &'a Evidence,
}

/// Whether an inbound message was processed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Done,
    /// Nothing was done: the message depends on requests that the log has not confirmed.
    Wait,
}

impl Connected<'_> {
    /// Queues `entry` for the log, together with the next inbound MsgSeqNum.
    pub(super) fn note(&mut self, entry: Entry<'_>) {
        self.link.push_record(&self.peer.record(entry));
    }

    /// Sends the message whose body `write` appends, as an answer to `to` if that is given.
    pub(super) fn send(
        &mut self,
        kind: &[u8],
        to: Option<&Message<'_>>,
        write: impl FnOnce(&mut Vec<u8>),
    ) {
        let Buffers { body, route, .. } = &mut *self.buffers;
        body.clear();
        route.clear();
        to.iter().for_each(|message| message.put_return_route(route));
        write(body);
        let entry = Entry::Send(Outgoing { kind, route, body });
        self.link.push_record(&self.peer.record(entry));
        self.peer.spoke = self.now.mono;
    }

    /// As [`Self::send`], for the answer to a request of which only the return route is kept.
    pub(super) fn send_routed(
        &mut self,
        kind: &[u8],
        route: &[u8],
        write: impl FnOnce(&mut Vec<u8>),
    ) {
        let body = &mut self.buffers.body;
        body.clear();
        write(body);
        self.link.push_record(&self.peer.record(Entry::Send(Outgoing { kind, route, body })));
        self.peer.spoke = self.now.mono;
    }

    /// Sends a session-level Reject.
    pub(super) fn reject(&mut self, message: &Message<'_>, fault: Fault) {
        // FIX 4.2 has the reasons up to 11.
        let has_code = self.config.version != Version::Fix42 || fault.reason.code() <= 11;
        self.counts.rejected += 1;
        self.note_received(message);
        self.send(msg_type::REJECT, Some(message), |body| {
            body.number(tag::REF_SEQ_NUM, message.integer(tag::MSG_SEQ_NUM).unwrap_or(0));
            if let Some(tag) = fault.tag {
                body.words(tag::REF_TAG_ID, &tag.to_string());
            }
            body.text(tag::REF_MSG_TYPE, message.kind());
            if has_code {
                body.number(tag::SESSION_REJECT_REASON, fault.reason.code());
            }
            body.words(tag::TEXT, fault.reason.text());
        });
    }

    /// Sends a BusinessMessageReject for a message that this session does not take.
    pub(super) fn reject_type(&mut self, message: &Message<'_>) {
        self.counts.rejected += 1;
        // QuickFIX's acceptance tests expect DefaultApplVerID here, although FIX does not allow it.
        let names_version =
            (self.config.service, self.config.version) == (Service::Echo, Version::Fixt11);
        self.send(msg_type::BUSINESS_MESSAGE_REJECT, Some(message), |body| {
            body.number(tag::REF_SEQ_NUM, message.integer(tag::MSG_SEQ_NUM).unwrap_or(0))
                .text(tag::REF_MSG_TYPE, message.kind());
            body.text(
                tag::BUSINESS_REJECT_REF_ID,
                message
                    .get(tag::CL_ORD_ID)
                    .filter(|_| message.kind() != msg_type::EXECUTION_REPORT)
                    .unwrap_or_default(),
            );
            body.number(tag::BUSINESS_REJECT_REASON, 3)
                .words(tag::TEXT, "Unsupported Message Type");
            body.text(tag::DEFAULT_APPL_VER_ID, if names_version { b"9" } else { b"" });
        });
    }

    /// Sends a BusinessMessageReject with the reason Other.
    pub(super) fn reject_business(&mut self, message: &Message<'_>, text: &str) {
        self.counts.rejected += 1;
        self.send(msg_type::BUSINESS_MESSAGE_REJECT, Some(message), |body| {
            body.number(tag::REF_SEQ_NUM, message.integer(tag::MSG_SEQ_NUM).unwrap_or(0))
                .text(tag::REF_MSG_TYPE, message.kind())
                .text(tag::BUSINESS_REJECT_REF_ID, message.get(tag::CL_ORD_ID).unwrap_or_default());
            body.number(tag::BUSINESS_REJECT_REASON, 0).words(tag::TEXT, text);
        });
    }

    /// Sends a News message.
    pub(super) fn tell(&mut self, text: &str) {
        self.send(msg_type::NEWS, None, |body| _ = put_news(text, body));
    }

    /// Sends a Logout, unless one was sent, and waits for the firm's.
    pub(super) fn leave(&mut self, close: Close, text: &str) {
        self.cancel_all_quotes();
        if self.peer.leaving.is_none() {
            if close != Close::Logout && self.peer.outflow.may_have_gap(&self.history.fold.store) {
                // The ResendRequest that would show the gap may never be read.
                self.set_doubt(true);
            }
            self.send(msg_type::LOGOUT, None, |body| _ = body.words(tag::TEXT, text));
            self.begin_leaving(close);
        }
    }

    pub(super) fn begin_leaving(&mut self, close: Close) {
        let awaits_reply =
            !matches!(close, Close::Logout | Close::LogonRefused | Close::RolledBack);
        self.peer.leaving = Some(Leaving { close, since: self.now.mono, awaits_reply });
    }

    /// Asks for all messages from the expected number on.
    pub(super) fn ask_for_resend(&mut self) {
        let from = self.peer.next_in;
        self.peer.gap.progress = (self.now.mono, from);
        self.peer.gap.requests += 1;
        self.peer.gap.is_request_sent = false;
        self.send(msg_type::RESEND_REQUEST, None, |body| {
            _ = body.number(tag::BEGIN_SEQ_NO, from).number(tag::END_SEQ_NO, 0)
        });
    }

    pub(super) fn on_timer(&mut self) {
        self.peer.balances.is_throttled = false;
        self.serve_balances();
        self.peer.firm_orders.is_throttled = false;
        self.serve_order_lists();
        let now = self.now.mono;
        let peer = &mut *self.peer;
        peer.prices.on_timer();
        if let Some(Leaving { close, since, .. }) = peer.leaving {
            let is_idle = peer.outflow.has_said_logout
                && self.link.is_idle()
                && now.since(peer.spoke) > LOGOUT_IDLE_NS;
            if is_idle || now.since(since) > LOGOUT_NS {
                peer.ended = Some(close);
            }
            return;
        }
        // The firm's heartbeat may be late by a fifth of the heartbeat interval.
        let silence = now.since(peer.heard);
        let patience = peer.heartbeat_ns / 5 * 6;
        if silence >= 2 * patience {
            peer.ended = Some(Close::Silent);
        } else if self.reset_time > peer.began {
            self.note(Entry::Left);
            self.leave(Close::Schedule, "End of the session: the next Logon begins at number 1");
        } else if silence >= patience && !peer.is_tested {
            peer.is_tested = true;
            self.send(msg_type::TEST_REQUEST, None, |body| {
                _ = body.text(tag::TEST_REQ_ID, b"TEST")
            });
        } else if now.since(peer.spoke) >= peer.heartbeat_ns && !peer.is_tested {
            self.send(msg_type::HEARTBEAT, None, |_| {});
        } else if peer.next_in <= peer.gap.until {
            self.watch_gap();
        } else {
            self.ask_for_proof();
        }
    }

    /// Repeats the ResendRequest while the missing messages do not come, since the firm may have
    /// skipped it. After [`RESEND_REQUESTS_MAX`] requests, logs the firm out.
    fn watch_gap(&mut self) {
        let Peer { gap, next_in, heartbeat_ns, outflow, .. } = &mut *self.peer;
        let is_all_sent = self.link.is_idle() && outflow.unsent(&self.history.fold.store) == 0;
        if gap.progress.1 != *next_in {
            gap.progress = (self.now.mono, *next_in);
            gap.requests = 0;
        } else if !gap.is_request_sent {
            // The wait for the firm's answer begins when the ResendRequest has been sent.
            gap.progress.0 = self.now.mono;
            gap.is_request_sent = is_all_sent;
        } else if self.now.mono.since(gap.progress.0) < *heartbeat_ns {
        } else if gap.requests < RESEND_REQUESTS_MAX {
            self.ask_for_resend();
        } else {
            let text = format!("Message {next_in} was asked for and did not come");
            self.leave(Close::Protocol, &text);
        }
    }
}
