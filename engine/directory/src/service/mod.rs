//! One node's side of the directory, without I/O: the server and the simulator both run it.
//!
//! Inputs -> outputs: requests and a [`ReplicatedLog`] -> responses, and writes for the leader.
//! Invariants: a request gets one response, unless it opens a watch or is forwarded; a read waits
//! for a read index that was asked for after it came; a poll does a bounded amount of work.
//! Not here: status, members, locks and elections (gavel-directory-server).

mod hot_keys;
mod lease_clock;
mod proposer;
mod reads;
mod wait_until_caught_up;
mod watcher;
mod watcher_registry;
mod writes;

use crate::etcd::{Header, LeaseId, LockResponse, Op, TxnRequest};
use crate::limits::{REQUEST_BYTES_MAX, REQUEST_TIMEOUT_MS, TXN_DEPTH_MAX};
use crate::machine::Notice;
use crate::protocol::{Call, Forward, Reply, Request, Response};
use crate::validate::{may_write, require, validate};
use crate::{Bytes, Directory, Error, Quota};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::net::SocketAddr;
use gavel_contract::{Now, ReplicatedLog};
use proposer::Proposer;
use reads::Reads;
use wait_until_caught_up::Joining;
use watcher_registry::Watches;
use writes::Writes;

/// A connection of the binary protocol, or one call of etcd's API. Never used twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Channel(pub u64);

/// Where a service's output goes.
pub trait Outlet {
    /// Takes a response, even if [`Outlet::has_room`] is false.
    fn send(&mut self, to: Channel, response: Response);

    /// False while the client is behind with reading: its reads and events wait.
    fn has_room(&self, to: Channel) -> bool;

    /// Bytes that a large reply may take now from the buffer budget that all clients share.
    fn spare_bytes(&self) -> usize;

    /// Sends a write to the leader, in order. After a loss, call [`Service::resend`].
    fn forward(&mut self, leader: SocketAddr, forward: Forward);
}

/// What a service starts with.
#[derive(Clone, Debug)]
pub struct Identity {
    pub cluster_id: u64,
    pub member_id: u64,
    /// Differs for every process that ever runs in the cluster.
    pub origin: u64,
    pub quota: Quota,
}

/// A node's counters.
#[derive(Clone, Copy, Debug, Default)]
pub struct Counts {
    pub reads: u64,
    pub writes: u64,
    pub events: u64,
    pub watchers: usize,
}

/// Where a response goes, and until when it is waited for.
#[derive(Clone, Copy, Debug)]
struct Caller {
    channel: Channel,
    id: u64,
    deadline_ms: u64,
}

/// Completes the headers of responses.
struct Responder<'a> {
    outlet: &'a mut dyn Outlet,
    header: Header,
}

impl Responder<'_> {
    fn send(&mut self, to: Channel, mut response: Response) {
        if let Some(header) = response.reply.header_mut() {
            *header = Header { revision: header.revision, ..self.header };
        }
        self.outlet.send(to, response);
    }

    fn answer(&mut self, caller: Caller, result: Result<Reply, Error>) {
        self.send(caller.channel, Response::new(caller.id, result));
    }
}

type Log = dyn ReplicatedLog<Machine = Directory>;

/// Serves clients from one member's copy of the log.
pub struct Service<L> {
    log: L,
    identity: Identity,
    now_ms: u64,
    joining: Joining,
    /// See [`Service::trust_own_copy`].
    is_copy_trusted: bool,
    reads: Reads,
    writes: Writes,
    proposer: Proposer,
    watches: Watches,
    /// The channel of each holder id for cached keys. A channel has at most one holder id.
    holders: BTreeMap<u64, Channel>,
    holder_of: BTreeMap<Channel, u64>,
}

impl<L: ReplicatedLog<Machine = Directory> + 'static> Service<L> {
    pub fn new(mut log: L, identity: Identity, now: Now) -> Self {
        log.machine().origin = Some(identity.origin);
        Self {
            now_ms: now.mono.0 / 1_000_000,
            joining: Joining::default(),
            is_copy_trusted: false,
            reads: Reads::default(),
            writes: Writes::new(identity.origin),
            proposer: Proposer::default(),
            watches: Watches::new(log.machine().store.revision),
            holders: BTreeMap::new(),
            holder_of: BTreeMap::new(),
            log,
            identity,
        }
    }

    pub fn log(&mut self) -> &mut L {
        &mut self.log
    }

    /// True once this process has applied everything that was committed when it started.
    pub fn has_caught_up(&self) -> bool {
        self.joining.has_caught_up
    }

    /// False while even serializable reads wait for the cluster.
    pub fn serves_own_copy(&self) -> bool {
        self.is_copy_trusted || self.joining.has_caught_up
    }

    /// An earlier process has caught up on this disk: serializable reads, and watches from a given
    /// revision, need not wait.
    pub fn trust_own_copy(&mut self) {
        self.is_copy_trusted = true;
    }

    /// The quota that this node logs when it leads, and the interval of watches' progress reports.
    pub fn configure(&mut self, quota: Quota, progress_ms: u64) {
        self.identity.quota = quota;
        self.watches.set_progress_ms(progress_ms);
    }

    /// The keys that are attached to a lease in this node's copy.
    pub fn keys_of_lease(&mut self, id: i64) -> Vec<Bytes> {
        self.log.machine().store.time_to_live(&LeaseId { id, keys: true }).keys
    }

    /// The header of a response that is made now.
    pub fn header(&mut self) -> Header {
        let Identity { cluster_id, member_id, .. } = self.identity;
        let raft_term = self.log.leadership().term.max(self.log.applied().0).0;
        Header { cluster_id, member_id, revision: self.log.machine().store.revision, raft_term }
    }

    pub fn counts(&self) -> Counts {
        let (events, watchers) = self.watches.counts();
        Counts { reads: self.reads.served, writes: self.writes.count(), events, watchers }
    }

    /// The hottest keys, each with an estimate of its recent reads on this node.
    pub fn hot_keys(&self) -> Vec<(Bytes, u64)> {
        self.reads.hot_keys.top()
    }

    /// Takes a request. Most responses come from a later [`Service::poll`].
    pub fn submit(&mut self, channel: Channel, request: Request, outlet: &mut dyn Outlet) {
        let deadline_ms = self.now_ms + REQUEST_TIMEOUT_MS;
        let caller = Caller { channel, id: request.id, deadline_ms };
        let out = &mut Responder { outlet, header: self.header() };
        if let Err(error) = self.route(caller, request, out) {
            out.answer(caller, Err(error));
        }
    }

    fn route(
        &mut self,
        caller: Caller,
        request: Request,
        out: &mut Responder<'_>,
    ) -> Result<(), Error> {
        let bytes = request.call.size_bytes();
        require(bytes <= REQUEST_BYTES_MAX, Error::RequestTooLarge)?;
        validate(&request.call)?;
        if let Call::Txn(txn) = &request.call {
            require(txn.depth() <= TXN_DEPTH_MAX, Error::TooManyOps)?;
        }
        if let Some(is_local) = locality(&request.call) {
            return self.reads.push(caller, request, bytes, is_local && self.serves_own_copy());
        }
        match request.call {
            Call::Watch(watch)
                if self.joining.must_wait(caller.channel, &watch, self.is_copy_trusted) =>
            {
                return self.joining.hold(caller, watch, bytes);
            }
            Call::Watch(watch) => {
                self.watches.request(caller, watch, &self.log.machine().store, out);
                return Ok(());
            }
            Call::Hold(ref hold) => {
                self.forget_holder(caller.channel);
                self.holder_of.insert(caller.channel, hold.holder);
                self.holders.insert(hold.holder, caller.channel);
            }
            Call::KeepAlive(_) | Call::TimeToLive(_) => {}
            Call::Release(_) | Call::ImportSessions(_) => {}
            ref call => require(call.needs_session(), Error::Unimplemented)?,
        }
        require(!self.log.is_disk_full(), Error::NoSpace)?;
        self.writes.push(caller, request)
    }

    /// Takes a standby's write. If that fails, close its connection: the standby then resends.
    #[must_use]
    pub fn take_forward(&mut self, forward: &Forward) -> bool {
        self.proposer.accept(forward, &mut self.log)
    }

    /// Sends the unanswered writes again, because forwarded ones may have been lost.
    pub fn resend(&mut self) {
        self.writes.rewind();
    }

    /// Drops the state of a channel whose client is gone.
    pub fn close(&mut self, channel: Channel) {
        self.joining.close(channel);
        self.watches.close(channel);
        self.reads.close(channel);
        self.forget_holder(channel);
    }

    fn forget_holder(&mut self, channel: Channel) {
        if let Some(holder) = self.holder_of.remove(&channel) {
            self.holders.remove(&holder);
        }
    }

    /// Does what can be done now, and returns how much that was. `now` must be read after the
    /// requests were submitted, or leases could end early.
    pub fn poll(&mut self, now: Now, outlet: &mut dyn Outlet) -> usize {
        self.now_ms = now.mono.0 / 1_000_000;
        let mut work = self.log.poll(now);
        if self.log.machine().origin.replace(self.identity.origin).is_none() {
            // A repair replaced the state machine with a copy, which may have applied pending
            // writes already. Do not send them again.
            self.writes.mark_all_logged();
        }
        let out = &mut Responder { outlet, header: self.header() };
        while let Some(notice) = self.log.machine().notices.pop_front() {
            match notice {
                Notice::Applied(number, result) => self.writes.finish(number, result, out),
                Notice::Parked(number) => self.writes.mark_logged(number),
                Notice::Recalled(holder, key) => {
                    let Some(channel) = self.holders.get(&holder) else { continue };
                    let recall = LockResponse { header: out.header.clone(), key };
                    out.send(*channel, Response::new(0, Ok(Reply::Release(recall))));
                }
            }
        }
        let log: &mut Log = &mut self.log;
        for (caller, watch) in self.joining.poll(log, self.now_ms, out) {
            self.watches.request(caller, watch, &log.machine().store, out);
        }
        self.writes.expire(self.now_ms, out);
        work += self.writes.send(log, &mut self.proposer, out);
        work += self.proposer.poll(log, &self.identity, self.now_ms);
        work += self.reads.poll(log, self.now_ms, out);
        work + self.watches.poll(&log.machine().store, self.now_ms, out)
    }

    /// How long until the leader's next timer (ms).
    pub fn next_timer_ms(&mut self) -> u64 {
        let clock_ms = self.proposer.clock_ms();
        clock_ms.map_or(u64::MAX, |clock_ms| self.log.machine().due_ms().saturating_sub(clock_ms))
    }
}

/// None unless the call is a read; true if it is answered without a read index.
fn locality(call: &Call) -> Option<bool> {
    match call {
        Call::Range(range) => Some(range.serializable),
        Call::Get(batch) => Some(batch.serializable),
        Call::Txn(txn) if !may_write(call, &mut |_| true) => Some(is_serializable(txn)),
        Call::Leases(_) | Call::ExportSessions(_) => Some(false),
        Call::Hash(_) | Call::HashKv(_) => Some(true),
        _ => None,
    }
}

fn is_serializable(txn: &TxnRequest) -> bool {
    let mut ops = txn.success.iter().chain(&txn.failure).peekable();
    ops.peek().is_some() && ops.all(|op| matches!(op, Op::Range(range) if range.serializable))
}
