//! The directory's simulated clients, each with one call in flight. A client with a session retries
//! its call at random nodes until it is answered.

use super::MS;
use super::check::{Held, Operation};
use super::host::{Host, Link};
use super::world::Turn;
use gavel_directory::Error;
use gavel_directory::etcd::{AtRevision, GrantRequest, LeaseId, PutRequest};
use gavel_directory::protocol::{Call, HoldRequest, Reply, Request};
use gavel_directory::random_calls::RandomCalls;
use gavel_types::Random;

pub(super) const LEASE_MS: u64 = 700;
const HOLD_MS: u64 = 100;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    /// Ranges, puts, appends, deletes, transactions and compactions.
    Any,
    /// Puts unique values as an etcd client does, and never repeats one.
    Sessionless,
    /// Takes a lease, puts a key on it, renews it for a while.
    Lessee,
    /// Asks that keys stay unchanged for a while, as a caching client does.
    Cacher,
    /// Appends, loses many replies, and repeats so late that snapshots and restarts come between.
    Straggler,
    /// Gets, puts and compare-and-swaps on a few keys.
    Register,
}

pub(super) struct Client {
    role: Role,
    session: u64,
    link: Link,
    calls: RandomCalls,
    /// The index of the call in flight, and when it was first sent.
    open: Option<(usize, u64)>,
    next: Option<Call>,
    /// When the client stops waiting for a reply, or makes its next call.
    due: u64,
}

impl Client {
    pub(super) fn new(role: Role, hosts: &[Host], random: &mut Random) -> Self {
        let session = if role == Role::Sessionless { 0 } else { random.word() | 1 };
        let calls = RandomCalls { seed: random.word(), revision: 1, leases: 0 };
        Self {
            role,
            session,
            link: Link::open(hosts, random),
            calls,
            open: None,
            next: None,
            due: 0,
        }
    }

    pub(super) fn is_idle(&self) -> bool {
        self.open.is_none()
    }

    /// Sends, retries or completes a call. True if it sent a request.
    pub(super) fn turn(&mut self, turn: &mut Turn<'_>) -> bool {
        let Some((at, sent_at)) = self.open else {
            if !turn.is_storm || turn.time < self.due {
                return false;
            }
            let at = turn.history.operations.len();
            let call = self.choose(turn);
            let floor = turn.history.revision();
            turn.history.operations.push(Operation { call, floor, ceiling: floor, result: None });
            self.open = Some((at, turn.time));
            return self.send(at, turn);
        };
        let process = self.link.process(turn.hosts);
        let response = process.and_then(|it| it.receive(self.link.channel)).filter(|it| it.id != 0);
        let result = response.map(|it| it.into_result()).filter(|it| *it != Err(Error::Timeout));
        let loses_one_in = if self.role == Role::Straggler && turn.is_storm { 2 } else { 30 };
        match result.filter(|_| !turn.random.one_in(loses_one_in)) {
            Some(result) => {
                if let Ok(reply) = &result {
                    self.take(at, reply, sent_at, turn);
                }
                turn.history.operations[at].ceiling = turn.history.revision();
                turn.history.operations[at].result = Some(result);
                let rest_ms =
                    if matches!(self.role, Role::Lessee | Role::Cacher) { 300 } else { 50 };
                self.open = None;
                self.due = turn.time + turn.random.below(rest_ms * MS);
            }
            None if turn.time < self.due => {}
            None if self.session == 0 => self.open = None,
            None => {
                turn.history.sights.see("a call is repeated");
                return self.send(at, turn);
            }
        }
        false
    }

    fn send(&mut self, at: usize, turn: &mut Turn<'_>) -> bool {
        self.link = Link::open(turn.hosts, turn.random);
        let Some(process) = self.link.process(turn.hosts) else { return false };
        let id = at as u64 + 1;
        let call = turn.history.operations[at].call.clone();
        let request = Request { id, call, session: self.session, first_unanswered: id, shard: 0 };
        process.submit(self.link.channel, request);
        let timeout_ms = match self.role {
            Role::Straggler if turn.is_storm => 8_000,
            _ => [30, 100, 300, 1_500][turn.random.index(4)],
        };
        self.due = turn.time + turn.random.below(timeout_ms * MS);
        true
    }

    fn choose(&mut self, turn: &mut Turn<'_>) -> Call {
        let unique = turn.history.operations.len() as u64 + 1;
        self.calls.revision = turn.history.revision();
        match (self.next.take(), self.role) {
            (Some(call), _) => {
                turn.history.held.take_if(|_| matches!(call, Call::Release(_)));
                call
            }
            (_, Role::Any) => match self.calls.call() {
                // Compact no future revision, so that the audit watch can resume after a restart.
                Call::Compact(at) => {
                    let revision = at.revision.min(self.calls.revision);
                    turn.history.compacted = turn.history.compacted.max(revision);
                    Call::Compact(AtRevision { revision })
                }
                call => call,
            },
            (_, Role::Register) => turn.history.registers.begin(self.session, turn.random),
            (_, Role::Sessionless) => {
                Call::Put(PutRequest::new(self.calls.key(), unique.to_string()))
            }
            (_, Role::Straggler) => {
                Call::Put(PutRequest { append: true, ..PutRequest::new(self.calls.key(), "s") })
            }
            (_, Role::Lessee) => {
                Call::Grant(GrantRequest { id: unique as i64, ttl: 0, ttl_ms: LEASE_MS })
            }
            (_, Role::Cacher) => {
                Call::Hold(HoldRequest { key: self.calls.key(), holder: unique, ttl_ms: HOLD_MS })
            }
        }
    }

    fn take(&mut self, at: usize, reply: &Reply, sent_at: u64, turn: &mut Turn<'_>) {
        let history = &mut *turn.history;
        history.registers.end(self.session, reply);
        let renew = |id| Some(Call::KeepAlive(LeaseId { id, keys: false }));
        self.next = match (&history.operations[at].call, reply) {
            (_, Reply::Grant(it)) => {
                history.renewed_at.insert(it.id, sent_at);
                Some(Call::Put(PutRequest {
                    lease: it.id,
                    ..PutRequest::new(format!("l{}", it.id), "")
                }))
            }
            (Call::Put(put), _) if put.lease != 0 => renew(put.lease),
            (_, Reply::KeepAlive(it)) if it.ttl > 0 => {
                history.renewed_at.insert(it.id, sent_at);
                renew(it.id).filter(|_| !turn.random.one_in(3))
            }
            (Call::Hold(hold), Reply::Hold(it)) => {
                let until = sent_at + it.ttl_ms * MS * 99 / 100;
                history.held =
                    Some(Held { key: hold.key.clone(), revision: it.header.revision, until });
                turn.random.one_in(2).then(|| Call::Release(hold.clone()))
            }
            _ => None,
        };
    }
}
