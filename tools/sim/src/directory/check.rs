//! Checks a directory's history against the reference store.
//!
//! An audit watch on all keys runs at every node, and the nodes must agree on each revision's
//! events. Revisions then give the order that is tested for linearizability: each must come from
//! exactly one call or expired lease, the reference store must give the same replies and events,
//! and no call may take effect before a revision that was visible when it began.

use super::MS;
use super::clients::LEASE_MS;
use super::host::Process;
use super::registers::Registers;
use crate::shared::check::{Sights, Verdict, Violation};
use gavel_contract::ReplicatedLog;
use gavel_directory::etcd::*;
use gavel_directory::protocol::{Call, Reply};
use gavel_directory::reference_model::Reference;
use gavel_directory::service::Channel;
use gavel_directory::{Bytes, Error};
use gavel_types::Term;
use std::collections::BTreeMap;

/// The audit watch's channel. Clients' channels are odd, so none collides with it.
pub(super) const AUDIT: Channel = Channel(0);

#[derive(Debug)]
pub(super) struct Operation {
    pub(super) call: Call,
    /// The newest revision at any node when the call began (floor) and ended (ceiling).
    pub(super) floor: i64,
    pub(super) ceiling: i64,
    pub(super) result: Option<Result<Reply, Error>>,
}

/// A key that a client caches, and expects to be unchanged after `revision` until the time `until`.
#[derive(Debug)]
pub(super) struct Held {
    pub(super) key: Bytes,
    pub(super) revision: i64,
    pub(super) until: u64,
}

#[derive(Default)]
pub(super) struct History {
    pub(super) operations: Vec<Operation>,
    pub(super) registers: Registers,
    pub(super) sights: Sights,
    /// The highest compaction that was asked for.
    pub(super) compacted: i64,
    /// By lease: when its last acknowledged renewal was sent.
    pub(super) renewed_at: BTreeMap<i64, u64>,
    pub(super) held: Option<Held>,
    /// Each revision from 2 on: when it was first seen, and its events.
    revisions: Vec<(u64, Vec<Event>)>,
    /// When a term's leader began to serve, and the revision then.
    terms: BTreeMap<Term, (u64, i64)>,
}

fn require(holds: bool, checker: &'static str, what: impl FnOnce() -> String) -> Verdict {
    if holds { Ok(()) } else { Err(Violation::new(checker, what())) }
}

fn has_written(txn: &TxnResponse) -> bool {
    txn.responses.iter().any(|response| match response {
        OpResponse::Put(_) => true,
        OpResponse::Delete(delete) => delete.deleted > 0,
        OpResponse::Txn(txn) => has_written(txn),
        _ => false,
    })
}

impl Operation {
    /// For an answered call on keys: the revision that it read, and whether it wrote the next one.
    fn place(&self) -> Option<(i64, bool)> {
        let (header, writes) = match self.result.as_ref()?.as_ref().ok()? {
            Reply::Range(it) => (&it.header, false),
            Reply::Put(it) => (&it.header, true),
            Reply::Delete(it) => (&it.header, it.deleted > 0),
            Reply::Txn(it) => (&it.header, has_written(it)),
            _ => return None,
        };
        Some((header.revision - i64::from(writes), writes))
    }
}

impl History {
    pub(super) fn revision(&self) -> i64 {
        self.revisions.len() as i64 + 1
    }

    pub(super) fn events(&self, revision: i64) -> &[Event] {
        self.revisions.get((revision - 2) as usize).map_or(&[], |it| &it.1)
    }

    /// Starts the audit of a process.
    pub(super) fn attach(&self, process: &mut Process) {
        let start_revision = self.revision().min(process.service.header().revision) + 1;
        let all = WatchCreate { start_revision, prev_kv: true, ..WatchCreate::prefix("") };
        process.submit(AUDIT, Call::Watch(WatchRequest::Create(all)));
    }

    pub(super) fn audit(&mut self, process: &mut Process, time: u64) -> Verdict {
        let log = process.service.log();
        let voters = process.replicator.raft().config().voters.len();
        let is_alone = voters == 1 && log.leadership().leads;
        require(!is_alone, "copies", || "the founder takes writes with one copy".into())?;
        // Record only the newest term: a paused leader may begin to serve after a later term has
        // begun.
        let term = log.leadership().term;
        let is_newest = self.terms.last_key_value().is_none_or(|(known, _)| *known < term);
        if log.leadership().leads && log.applied().0 == term && is_newest {
            self.terms.insert(term, (time, log.machine().usage().revision));
        }
        while let Some(Reply::Watch(response)) = process.receive(AUDIT).map(|it| it.reply) {
            if response.canceled {
                self.attach(process);
            }
            for events in response.events.chunk_by(|a, b| a.kv.mod_revision == b.kv.mod_revision) {
                let revision = events[0].kv.mod_revision;
                if revision == self.revision() + 1 {
                    self.revisions.push((time, events.to_vec()));
                }
                let known = self.events(revision);
                require(events == known, "agreement", || format!("{events:?} is not {known:?}"))?;
                let held =
                    self.held.as_ref().filter(|it| it.revision < revision && time < it.until);
                let is_stale =
                    held.is_some_and(|it| events.iter().any(|event| event.kv.key == it.key));
                require(!is_stale, "cache", || format!("revision {revision} changes {held:?}"))?;
            }
        }
        Ok(())
    }

    pub(super) fn judge(&self) -> Verdict {
        self.registers.judge()?;
        let mut twin = self.replay()?;
        // The reference store keeps no history of leases. Grant them all again, so that the puts
        // that used them can be replayed below.
        let grants = self.operations.iter().filter(|it| matches!(it.call, Call::Grant(_)));
        grants.for_each(|it| _ = twin.execute(&it.call));
        for operation in &self.operations {
            let Operation { call, floor, ceiling, result: Some(result) } = operation else {
                continue;
            };
            let mut result = result.clone();
            if let Ok(Some(header)) = result.as_mut().map(Reply::header_mut) {
                *header = Header { revision: header.revision, ..Header::default() };
            }
            let is_so_at = |revision| twin.answer_at(revision, call) == result;
            let is_right = match (operation.place(), &result) {
                (Some((seen, _)), _) => (*floor..=*ceiling).contains(&seen) && is_so_at(seen),
                (_, Err(Error::KeyNotFound | Error::FutureRevision)) => {
                    (*floor..=*ceiling).any(is_so_at)
                }
                (_, Err(error)) => !matches!(error, Error::LeaseExists | Error::ReplyNotKept),
                (_, Ok(_)) => true,
            };
            require(is_right, "linearizable", || format!("no order explains {operation:?}"))?;
        }
        Ok(())
    }

    /// Applies the call that caused each revision to the reference store, and compares the events.
    fn replay(&self) -> Result<Reference, Violation> {
        let mut twin = Reference::default();
        let mut causes = BTreeMap::new();
        let mut unanswered = BTreeMap::new();
        for it in &self.operations {
            match (it.place(), &it.call) {
                (Some((seen, true)), call) => {
                    let is_own = seen < self.revision() && causes.insert(seen + 1, call).is_none();
                    require(is_own, "linearizable", || {
                        format!("{it:?} has no revision of its own")
                    })?;
                }
                (_, Call::Put(put)) if it.result.is_none() => {
                    _ = unanswered.insert(&put.value, &it.call)
                }
                (_, Call::Grant(_)) => _ = twin.execute(&it.call),
                _ => {}
            }
        }
        for (revision, (time, events)) in (2..).zip(&self.revisions) {
            let id = events[0].prev_kv.as_ref().map_or(0, |kv| kv.lease);
            let expiry = Call::Revoke(LeaseId { id, keys: false });
            let cause = causes.remove(&revision).or_else(|| unanswered.remove(&events[0].kv.value));
            let is_explained = twin.execute(cause.unwrap_or(&expiry)).is_ok()
                && twin.revision() == revision
                && twin.events(revision) == events;
            require(is_explained, "once", || format!("{cause:?} does not explain {events:?}"))?;
            if let Some(renewed_at) = self.renewed_at.get(&id) {
                let leaders = self.terms.values().filter(|term| term.1 < revision);
                let since = leaders.map(|term| term.0).fold(*renewed_at, u64::max);
                // Allow a lease to expire a thousandth early, because clocks drift by that much.
                let is_due = *time >= since + LEASE_MS * MS * 999 / 1_000;
                require(is_due, "lease", || {
                    let times =
                        format!("renewed at {renewed_at}, counted from {since}, ended at {time}");
                    format!("lease {id} ends early, at revision {revision}: {times} ns")
                })?;
            }
        }
        Ok(twin)
    }
}
