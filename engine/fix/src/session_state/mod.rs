//! The *fold*: a FIX session's state, computed from the reports of its binary session at the node.
//! A *record* is here one decision of the gateway, which it logs as one or more memos.
//!
//! Inputs -> outputs: reports and memos in their order -> the firm's next number, the orders, and
//! the numbered messages for the firm.
//! Invariants: outbound MsgSeqNums depend only on the log. A request counts as received only once
//! the node has answered it, so the firm is asked to resend an order that did not reach the log.
//! Not here: connections and timers. What a session decides reaches the fold through the log.
//! Source: engine/fix/README.md.

mod apply_reports;
mod busted_order_lookup;
mod catch_up;
mod checkpoint;
mod execution_report;
mod live_orders;
pub(crate) mod log_records;
mod message_queue;
mod quotes;
pub(crate) mod reason_codes;
mod rejects_and_status;
mod resend_store;
mod unknown_order_busts;
mod used_cl_ord_ids;

pub use busted_order_lookup::Recall;
pub(crate) use catch_up::{BLOCK_MAX, History};
pub(crate) use checkpoint::orders_in;
pub use execution_report::Execution;
pub use live_orders::number_of;
pub(crate) use live_orders::{ORDER_ID_MIN, Order, Orders, name_in};
pub(crate) use message_queue::{Class, Stored};
pub(crate) use quotes::{QuoteEntryFields, QuoteFields, QuoteRefusal};
pub(crate) use resend_store::Store;
pub(crate) use used_cl_ord_ids::Fate;

use crate::codec::{Put, is_session_message, msg_type, tag};
use crate::drop_copy::Scope;
use crate::{Config, Instruments, Report, Service};
use gavel_types::{Nanos, Stamp, SymbolId, planted};
use log_records::{Asked, Closure, Entry, Greeting, Item, Outgoing, Parts, Record, Restart, Stage};
use std::borrow::Cow;

const LOST_TEXT: &str = "The venue has lost part of the history of this session. Check your orders \
    by status requests, and your fills against the drop copy. Your messages from before this \
    Logon may not be asked for.";

const COPIES_LOST_TEXT: &str = "The venue has lost part of the history of this session. The \
    current trading day is copied again. Reports of earlier days that you have not received are \
    not: ask the venue for an export of your trades since your last copy.";

/// How the News message about moved orders begins. Logs keep this text, and the fold looks for it.
const MOVED_TEXT: &str = "Orders have moved:";

/// Joins memos into records, and holds a request's record until its answer comes.
#[derive(Debug, Default)]
pub(crate) struct Reader {
    parts: Parts,
    /// The record of the unanswered request; empty if there is none.
    request: Vec<u8>,
    /// The fields that the reports of one of a mass quote's sides repeat.
    echo: Vec<u8>,
}

impl Reader {
    /// Returns the record that this memo completes. If a request is still waiting for its answer,
    /// it is dropped: its order would have come before this memo, so it never reached the log.
    pub(crate) fn on_memo(&mut self, memo: &crate::node_messages::Memo) -> Option<Record<'_>> {
        self.request.clear();
        let bytes = self.parts.push(memo)?;
        let record = Record::read(&mut &bytes[..])?;
        if matches!(record.entry, Entry::Request(_)) {
            self.request.extend_from_slice(bytes);
        }
        Some(record)
    }

    /// Calls `apply`. If `report` answers a request of the firm, `apply` gets the inbound MsgSeqNum
    /// that follows the request, and the request; otherwise `None`. For a side of a mass quote it
    /// gets the order that the side stands for.
    pub(crate) fn on_report<T>(
        &mut self,
        report: &Report,
        apply: impl FnOnce(Option<(u64, &Asked<'_>)>) -> T,
    ) -> T {
        if let Some(quoted) = report.quoted()
            && let Some(Record { next_in, entry: Entry::Request(asked) }) =
                Record::read(&mut &self.request[..])
        {
            let order = quotes::order_of_side(&asked, quoted, &mut self.echo);
            return apply(order.as_ref().map(|it| (next_in, it)));
        }
        if !report.is_answer() {
            return apply(None);
        }
        let result = match Record::read(&mut &self.request[..]) {
            Some(Record { next_in, entry: Entry::Request(asked) }) => {
                apply(Some((next_in, &asked)))
            }
            _ => apply(None),
        };
        self.request.clear();
        result
    }

    /// True if no record is partly read, and no request waits for its answer.
    fn is_idle(&self) -> bool {
        !self.parts.is_open && self.request.is_empty()
    }
}

#[derive(Debug)]
pub(crate) struct Fold {
    /// The next inbound MsgSeqNum; 0 if it was lost with the history.
    pub(crate) next_in: u64,
    /// When the sequence numbers were last reset or set (UTC); 0 before the first Logon.
    pub(crate) began: Nanos,
    /// When the firm sent the last Logon that was answered (UTC).
    pub(crate) logon_time: Nanos,
    /// The last connection ended with an orderly Logout; see [`Entry::Left`].
    pub(crate) has_left: bool,
    /// See [`Entry::Doubt`].
    pub(crate) is_in_doubt: bool,
    /// The last reset was made at a Logon whose number was not 1, so the firm's may still come.
    pub(crate) awaits_reset: bool,
    /// See [`Entry::MadeEarly`].
    pub(crate) made_early: Nanos,
    /// When the firm sent its last request, and its last before its numbers fell, by its clock.
    last_sent_ms: u64,
    pub(crate) sent_before_reset_ms: u64,
    /// For a drop copy: the position among the venue's reports up to which it has copied.
    pub(crate) cursor: [u8; 16],
    /// For a drop copy: the position up to which the firm may have got copies. It is beyond
    /// `cursor` while a day is repeated, and after the record of what was copied is lost.
    pub(crate) copied: [u8; 16],
    /// For a drop copy: copies that the firm may lack are lost, and no repeat of the day has begun.
    pub(crate) owes_day: bool,
    pub(crate) scope: Scope,
    pub(crate) closure: Closure,
    /// The instruments that have moved away with live orders, until the firm is told.
    moved: Vec<SymbolId>,
    pub(crate) orders: Orders,
    pub(crate) past: used_cl_ord_ids::Past,
    pub(crate) busts: unknown_order_busts::Busts,
    pub(crate) store: Store,
    /// The number of [`Entry::Reserve`] records since the session's first day.
    pub(crate) blocks: u64,
    /// False if reports are missing, so that the outbound MsgSeqNum is not known.
    pub(crate) is_exact: bool,
    /// The MsgSeqNum of the last answer to a Logon, until the connection begins to send from it.
    pub(crate) greeting: Option<u64>,
    /// After lost history: the reports that the firm may not have received, and that have no new
    /// number yet.
    pub(crate) stranded: Vec<Stored>,
    body: Vec<u8>,
}

impl Fold {
    /// The state of a session before its first report.
    fn new() -> Self {
        Self {
            next_in: 1,
            began: Nanos(0),
            logon_time: Nanos(0),
            has_left: false,
            is_in_doubt: false,
            awaits_reset: false,
            made_early: Nanos(0),
            last_sent_ms: 0,
            sent_before_reset_ms: 0,
            cursor: [0; 16],
            copied: [0; 16],
            owes_day: false,
            scope: Scope::default(),
            closure: Closure::default(),
            moved: Vec::new(),
            orders: Orders::default(),
            past: used_cl_ord_ids::Past::default(),
            busts: unknown_order_busts::Busts::default(),
            store: Store::new(1, 0),
            blocks: 0,
            is_exact: true,
            greeting: None,
            stranded: Vec::new(),
            body: Vec::new(),
        }
    }

    /// False while lost history leaves the numbers of either side unknown.
    pub(crate) fn has_numbers(&self) -> bool {
        self.is_exact && self.next_in > 0
    }

    /// The text of the next News message about moved orders that the firm is owed. The session
    /// logs it, so that gateways of older builds give it a number too.
    pub(crate) fn owed_news(&self, instruments: &Instruments) -> Option<String> {
        let symbol = *self.moved.first()?;
        let name = instruments.by_id(symbol).map_or(symbol.to_string(), |it| it.name.clone());
        Some(format!(
            "{MOVED_TEXT} {name} went to another cluster with your live orders. They are not \
             cancelled. The gateways of the cluster that trades it report and cancel them."
        ))
    }

    fn on_record(&mut self, config: &Config, stamp: Stamp, record: Record<'_>) {
        if let Entry::Request(asked) | Entry::Refused(asked, ..) = &record.entry {
            self.last_sent_ms = self.last_sent_ms.max(asked.particulars.sent_ms);
        }
        match record.entry {
            Entry::Claim(_) | Entry::Received(_) => return,
            Entry::MadeEarly(time) => self.made_early = time,
            Entry::Doubt(is_in_doubt) => self.is_in_doubt = is_in_doubt,
            Entry::Request(_) if !planted!(*config, MemoCountsAsOrder) => return,
            Entry::Heard | Entry::Request(_) => {}
            Entry::Reserve(count) => {
                self.store.skip(count.min(BLOCK_MAX));
                self.blocks += 1;
            }
            Entry::Left => self.has_left = true,
            Entry::Delivered(count) if self.is_exact => {
                self.store.delivered = count.clamp(self.store.delivered, self.store.reports);
            }
            Entry::Delivered(_) => {}
            Entry::Send(message) => {
                let headline = message.body.strip_prefix(b"148=").unwrap_or_default();
                if !self.moved.is_empty() && headline.starts_with(MOVED_TEXT.as_bytes()) {
                    self.moved.remove(0);
                }
                let mut stored = Stored::new(stamp.time, class_of(&message), message);
                stored.bust = self.busts.repeated_by(&stored);
                self.store.append(stored);
            }
            Entry::Greeting(greeting) => self.greet(config, stamp, greeting, record.next_in),
            Entry::Copy(cursor, message, scope) => {
                self.scope = scope.0.unwrap_or(self.scope);
                self.cursor = cursor;
                self.copied = self.copied.max(cursor);
                self.owes_day = false;
                if let Some(message) = message {
                    self.store.push(stamp.time, Class::Report, message);
                }
            }
            Entry::Refused(asked, code, text) if asked.is_for_quotes() => {
                self.refuse_quotes(config, stamp, &asked, code, text);
            }
            Entry::Refused(asked, code, text) => {
                self.note_fate(config, &asked, Some(code));
                self.answer(config, stamp, &asked, |answer, order| {
                    answer.refuse(code, text, order)
                });
            }
            Entry::Status(asked, order) => self.status(config, stamp, &asked, order),
            Entry::Closure(closure) => {
                if closure.stage != Stage::Open || self.closure.stage != Stage::Open {
                    self.doubt_copies(stamp);
                }
                self.closure = closure;
            }
        }
        self.next_in = record.next_in;
    }

    /// Notes that any report up to the log record with this stamp may have been copied.
    fn doubt_copies(&mut self, stamp: Stamp) {
        self.copied = (u128::from(stamp.index.0) << 64 | u128::from(u64::MAX)).to_be_bytes();
    }

    /// Applies a reset. Returns the store that it replaces, if that one's owed reports are carried.
    fn restart(&mut self, config: &Config, stamp: Stamp, restart: Restart) -> Option<Store> {
        let is_same_day = restart.at == self.began && !self.closure.is_closed();
        if self.closure.is_closed() {
            self.closure.stage = Stage::Confirmed;
        }
        if self.began.0 == 0 || !planted!(*config, ResetForgotten) {
            self.began = restart.at;
        }
        if restart.is_after_loss {
            self.doubt_copies(stamp);
            self.stranded = self.store.owed().map(Cow::into_owned).collect();
            self.store = Store::new(restart.next_out.unwrap_or(self.store.next()), 0);
            self.is_exact = true;
            return None;
        }
        let mut store = Store::new(restart.next_out?, self.store.reports);
        if is_same_day && store.next() > 1 && store.next() >= self.store.first() {
            store.inherit(config, &self.store);
        }
        Some(std::mem::replace(&mut self.store, store))
    }

    fn greet(&mut self, config: &Config, stamp: Stamp, greeting: Greeting<'_>, next_in: u64) {
        let time = stamp.time;
        self.logon_time = greeting.logon_time;
        self.has_left &= greeting.message.kind != msg_type::LOGON;
        if let Some(restart) = greeting.restart.filter(|it| it.at != self.began) {
            if !(1..=next_in).contains(&self.next_in) {
                self.sent_before_reset_ms = self.last_sent_ms;
            }
            self.awaits_reset = (restart.next_out, next_in) == (Some(1), 1);
        }
        let old = greeting.restart.and_then(|restart| self.restart(config, stamp, restart));
        self.greeting = Some(self.store.next());
        self.store.push(time, Class::Session, greeting.message);
        if let Some(old) = old.filter(|_| !planted!(*config, ResetDropsReports)) {
            self.store.carry(config, time, &old);
        }
        if greeting.tells_of_loss {
            self.owes_day = true;
            self.body.clear();
            let is_copy = config.service == Service::DropCopy;
            let body = put_news(if is_copy { COPIES_LOST_TEXT } else { LOST_TEXT }, &mut self.body);
            self.store.push(
                time,
                Class::Report,
                Outgoing { kind: msg_type::NEWS, route: b"", body },
            );
        }
    }
}

fn class_of(message: &Outgoing<'_>) -> Class {
    match message.kind {
        msg_type::EXECUTION_REPORT
        | msg_type::ORDER_CANCEL_REJECT
        | msg_type::ORDER_MASS_CANCEL_REPORT
        | msg_type::ORDER_MASS_ACTION_REPORT
        | msg_type::NEWS => Class::Report,
        // A Reject is the only answer to its message, so a resend must not skip it by a gap fill.
        kind if is_session_message(kind) && kind != msg_type::REJECT => Class::Session,
        _ => Class::Answer,
    }
}

/// Appends the body of a News message.
pub(crate) fn put_news<'a>(text: &str, body: &'a mut Vec<u8>) -> &'a [u8] {
    body.words(tag::HEADLINE, text).number(tag::NO_LINES_OF_TEXT, 1).words(tag::TEXT, text)
}
