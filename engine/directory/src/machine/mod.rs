//! The directory as a [`Machine`].
//!
//! Log records have a fixed size, so each leader writes a byte stream of framed [`Entry`]s, cut
//! into Fragment commands. An entry is applied with its last byte. A new term discards an
//! unfinished one.
//!
//! Inputs -> outputs: log records -> state, and [`Notice`]s for this node's service.
//! Invariants: any bytes are safe to apply; an entry that does not decode is skipped on all nodes.
//! Not here: etcd's data model (store/).

mod cache_leases;
mod snapshot;
mod write_deduplication;

pub(crate) use snapshot::Item;

use crate::etcd::{Done, LockResponse};
use crate::protobuf::{Message, take_frame};
use crate::protocol::{Call, HoldResponse, Reply, Request};
use crate::store::{Store, Usage};
use crate::validate::validate;
use crate::{Bytes, Error};
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use cache_leases::Holds;
use core::ops::Range;
use gavel_contract::{
    AuditedOrder, BadState, Machine, Outbox, StateSink, StateSource, StepResult, WithoutOrders,
};
use gavel_types::{CommandKind, LogRecord, OrderId, Price, planted};
use gavel_types::{SessionSlot, Stamp, SymbolId};
use write_deduplication::Sessions;
use xxhash_rust::xxh3::Xxh3Default;

messages! {
    /// The memory that the store may use. Each new leader logs the values of its configuration.
    pub struct Quota {
        /// Limit on live keys and leases. Above it, puts and grants are refused.
        1 live_bytes: u64,
        /// Limit on older versions. Above it, the oldest revisions are compacted.
        2 history_bytes: u64,
    }
    /// One entry of the log: a client's request, or the leader's clock.
    pub(crate) struct Entry {
        /// The process that took the request, and that process's number for it.
        1 origin: u64,
        2 number: u64,
        3 request: Option<Request>,
        4 clock_ms: u64,
        5 quota: Option<Quota>,
    }
}

impl Quota {
    pub const DEFAULT: Self = Self { live_bytes: 2 << 30, history_bytes: 256 << 20 };
}

/// What applying the log means for the clients of one node.
#[derive(Debug)]
pub(crate) enum Notice {
    /// The entry with this number was applied.
    Applied(u64, Result<Reply, Error>),
    /// The write with this number is logged, but delayed until clients drop the key from their
    /// caches.
    Parked(u64),
    /// A write waits for this holder to release this key.
    Recalled(u64, Bytes),
}

/// The replicated state of the directory.
#[derive(Debug)]
pub struct Directory {
    pub(crate) store: Store,
    pub(crate) sessions: Sessions,
    holds: Holds,
    term: u64,
    /// The start of an entry whose end is in a later record.
    partial: Vec<u8>,
    /// Not replicated: the origin that gets notices, if a service runs on this copy.
    pub(crate) origin: Option<u64>,
    pub(crate) notices: VecDeque<Notice>,
}

impl Default for Directory {
    fn default() -> Self {
        Self {
            store: Store::new(),
            sessions: Sessions::default(),
            holds: Holds::default(),
            term: 0,
            partial: Vec::new(),
            origin: None,
            notices: VecDeque::new(),
        }
    }
}

impl Directory {
    #[must_use]
    pub fn usage(&self) -> Usage {
        self.store.usage()
    }

    /// The quota in force.
    #[must_use]
    pub fn quota(&self) -> Quota {
        self.store.quota.clone()
    }

    /// True while writes are refused for lack of room, or are about to be.
    #[must_use]
    pub fn is_full(&self) -> bool {
        self.store.is_full()
    }

    /// An empty directory with a planted bug.
    #[cfg(feature = "sim")]
    #[must_use]
    pub fn planted(mutation: Option<crate::Mutation>) -> Self {
        let mut directory = Self::default();
        directory.store.mutation = mutation;
        directory
    }

    /// When the leader should log its clock, even without requests.
    pub(crate) fn due_ms(&self) -> u64 {
        self.store.due_ms().min(self.sessions.due_ms()).min(self.holds.due_ms())
    }

    fn note_term(&mut self, stamp: Stamp) {
        if self.term != stamp.term.0 {
            self.term = stamp.term.0;
            self.partial.clear();
            self.store.begin_term();
        }
    }

    fn apply_entry(&mut self, entry: Entry) {
        match &entry.request {
            Some(request) if self.is_blocked(request) => self.park(entry),
            Some(_) => self.run(&entry),
            None => {
                if let Some(quota) = entry.quota {
                    self.store.quota = quota;
                    self.store.seed_lease_ids(entry.origin);
                }
                self.store.advance(entry.clock_ms);
                self.sessions.expire(self.store.clock_ms);
                self.holds.expire(self.store.clock_ms);
            }
        }
        for entry in self.holds.take_unblocked() {
            self.run(&entry);
        }
    }

    fn is_blocked(&self, request: &Request) -> bool {
        self.holds.blocks(request) && !planted!(self.store, HoldsIgnored)
    }

    fn park(&mut self, entry: Entry) {
        let origin = entry.origin;
        let number = entry.number;
        match self.holds.park(entry) {
            Ok(recalled) => {
                self.notify(origin, Notice::Parked(number));
                if self.origin.is_some() {
                    self.notices.extend(recalled);
                }
            }
            Err(error) => self.notify(origin, Notice::Applied(number, Err(error))),
        }
    }

    fn notify(&mut self, origin: u64, notice: Notice) {
        if self.origin == Some(origin) {
            self.notices.push_back(notice);
        }
    }

    fn run(&mut self, entry: &Entry) {
        if let Some(request) = &entry.request {
            let result = self.execute_once(request);
            if matches!(result, Err(Error::NoSpace)) {
                self.store.note_refusal();
            }
            self.notify(entry.origin, Notice::Applied(entry.number, result));
        }
    }

    fn execute_once(&mut self, request: &Request) -> Result<Reply, Error> {
        validate(&request.call)?;
        self.store.check_shard(request.shard)?;
        if request.session == 0 || !request.call.needs_session() {
            return self.execute(&request.call);
        }
        self.sessions.once(request, self.store.clock_ms, || self.store.execute(&request.call))
    }

    fn execute(&mut self, call: &Call) -> Result<Reply, Error> {
        let header = self.store.header();
        let clock_ms = self.store.clock_ms;
        Ok(match call {
            Call::Hold(hold) => {
                let kv = self.store.live(&hold.key);
                // A key with a lease may not be cached: the lease's end deletes it without waiting
                // for the clients that cache it.
                let is_leased = kv.as_ref().is_some_and(|kv| kv.lease != 0);
                let ttl_ms = if is_leased { 0 } else { self.holds.grant(hold, clock_ms) };
                Reply::Hold(HoldResponse { header, kv, ttl_ms })
            }
            Call::Release(hold) => {
                self.holds.release(&hold.key, hold.holder);
                Reply::Release(LockResponse { header, key: hold.key.clone() })
            }
            Call::ImportSessions(page) => {
                self.sessions.import(page, clock_ms)?;
                Reply::ImportSessions(Done { header })
            }
            _ => return self.store.execute(call),
        })
    }
}

impl Machine for Directory {
    fn apply(&mut self, record: &LogRecord, _: &mut impl Outbox) -> StepResult {
        self.note_term(record.stamp);
        let command = &record.command;
        if command.kind == CommandKind::Fragment.code() {
            let mut stream = core::mem::take(&mut self.partial);
            stream.extend_from_slice(&command.body[..usize::from(command.len)]);
            let mut rest = &stream[..];
            while let Some(frame) = take_frame(&mut rest) {
                if let Ok(entry) = Entry::decode(frame) {
                    self.apply_entry(entry);
                }
            }
            let used = stream.len() - rest.len();
            stream.drain(..used);
            self.partial = stream;
        }
        StepResult::Done
    }

    fn advance(&mut self, stamp: Stamp, _: &mut impl Outbox) -> StepResult {
        self.note_term(stamp);
        StepResult::Done
    }

    fn resume(&mut self, _: &mut impl Outbox) -> StepResult {
        panic!("the directory never pauses")
    }

    fn save(&self, out: &mut impl StateSink) {
        self.write_state(&mut |bytes| out.put(bytes));
    }

    fn restore(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        self.read_state(from)
    }

    fn digest(&self, _: &dyn Fn(SessionSlot) -> u64) -> u64 {
        let mut hash = Xxh3Default::new();
        self.write_state(&mut |bytes| hash.update(bytes));
        hash.digest()
    }

    /// Shows the store's revision and sizes, by which a node compares its serving store with the
    /// copy that writes snapshots. Different nodes compare the whole digest.
    fn audit(&self, slots: Range<u32>, mut show: impl FnMut(&AuditedOrder)) -> u32 {
        if slots.contains(&0) {
            let Usage { revision, live_bytes, history_bytes, .. } = self.usage();
            let id = OrderId(revision as u64);
            let symbol = SymbolId(0);
            let price = Price(0);
            let content = live_bytes as u64;
            let queue = history_bytes as u64;
            show(&AuditedOrder { slot: 0, id, symbol, price, content, queue });
        }
        1
    }

    fn begin_history(&mut self, began_us: u64) {
        self.store.begin_history(began_us);
    }

    fn memory_bytes(&self) -> usize {
        size_of::<Self>() + self.usage().live_bytes + self.usage().history_bytes
    }
}

impl gavel_contract::WithoutVenue for Directory {}

impl WithoutOrders for Directory {}
