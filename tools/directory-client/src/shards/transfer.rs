//! Moves a shard of keys from one directory cluster, or *group*, to another: freezes it at the old
//! group, installs it at the new, and deletes it at the old. A *controller* drives these steps.
//!
//! A group keeps each shard's state in a key whose value only grows: the move's number, then the
//! step. Every write of a move is a transaction on that value. So any controller can finish what
//! another began, and a controller that is late changes nothing.
//!
//! Invariants: the new group records a move's final outcome: installed, or refused for lack of
//! room. The old group deletes the shard only after it is installed, and serves it again only after
//! a refusal.

use crate::{Bytes, ClientError, Directory, Error, Result};
use gavel_directory::etcd::*;
use gavel_directory::keys::{SERVING, shard_prefix, shard_state_key};
use gavel_directory::limits::{MOVABLE_BYTES_MAX, TXN_OPS_MAX};
use gavel_directory::protocol::SessionCursor;

/// A filler key that reserves part of a group's storage quota. It is deleted to make room when a
/// full group must record a step of a move.
const RESERVE_KEY: &str = "/gavel/shard/reserve";
const RESERVE_BYTES: usize = 32 << 10;

#[derive(Clone, Copy)]
pub(super) struct Move {
    pub(super) shard: u64,
    pub(super) number: u64,
}

type Step = (u8, &'static str);
/// The steps of the old group.
const FROZEN: Step = (1, "frozen");
const GONE: Step = (2, "gone");
const KEPT: Step = (3, SERVING);
/// The steps of the new group.
const INSTALLING: Step = (1, "installing");
const REFUSED: Step = (1, "refused");
const INSTALLED: Step = (2, SERVING);

pub(super) fn lacks_room<T>(result: &Result<T>) -> bool {
    matches!(result, Err(ClientError::Refused(Error::NoSpace)))
}

/// Writes [`RESERVE_KEY`] into a group, if the group's quota has room for it.
pub(super) fn reserve(group: &mut Directory) -> Result<()> {
    let put = Op::Put(PutRequest::new(RESERVE_KEY, vec![b'.'; RESERVE_BYTES]));
    let reserved = group.txn(TxnRequest::when(Compare::modified_at(RESERVE_KEY, 0), [put]));
    if lacks_room(&reserved) { Ok(()) } else { reserved.map(drop) }
}

/// Runs the transaction, deleting [`RESERVE_KEY`] if the group is full. True if its condition held.
fn record(group: &mut Directory, step: TxnRequest) -> Result<bool> {
    let mut recorded = group.txn(step.clone());
    if lacks_room(&recorded) {
        group.delete(DeleteRequest::key(RESERVE_KEY))?;
        recorded = group.txn(step);
    }
    Ok(recorded?.succeeded)
}

impl Move {
    fn state(self, (order, name): Step) -> Bytes {
        Bytes::new(format!("{:020} {order} {name}", self.number))
    }

    fn is(self, step: Step) -> Compare {
        let key = Compare::key(shard_state_key(self.shard));
        Compare { target: CompareTarget::VALUE, value: self.state(step), ..key }
    }

    fn set(self, step: Step) -> Op {
        Op::Put(PutRequest::new(shard_state_key(self.shard), self.state(step)))
    }

    /// The transaction that sets a group's state to `step`, unless the group has passed that step.
    fn reach(self, step: Step) -> TxnRequest {
        let is_beyond = Compare { result: CompareResult::GREATER, ..self.is(step) };
        let unless_there =
            TxnRequest { failure: vec![self.set(step)], ..TxnRequest::when(self.is(step), []) };
        TxnRequest { failure: vec![Op::Txn(unless_there)], ..TxnRequest::when(is_beyond, []) }
    }

    fn delete_keys(self, step: Step) -> TxnRequest {
        TxnRequest::when(
            self.is(step),
            [Op::Delete(DeleteRequest::prefix(shard_prefix(self.shard)))],
        )
    }

    /// Performs the move. Returns false if the new group has no room, so that the shard stays.
    pub(super) fn run(self, from: Option<&mut Directory>, to: &mut Directory) -> Result<bool> {
        let Some(from) = from else {
            return record(to, self.reach(INSTALLED)).map(|_| true);
        };
        // The new group is asked first, so that a shard is not frozen for a group that is down.
        let is_decided = record(to, self.reach(INSTALLING))?;
        if !is_decided {
            record(from, self.reach(FROZEN))?;
            let copied = self.copy(from, to);
            let step = if lacks_room(&copied) { REFUSED } else { copied.map(|()| INSTALLED)? };
            record(to, TxnRequest::when(self.is(INSTALLING), [self.set(step)]))?;
        }
        let is_refused = to.txn(self.delete_keys(REFUSED))?.succeeded;
        if is_refused {
            record(from, self.reach(KEPT))?;
        } else if from.txn(self.delete_keys(FROZEN))?.succeeded {
            record(from, TxnRequest::when(self.is(FROZEN), [self.set(GONE)]))?;
        }
        Ok(!is_refused)
    }

    fn copy(self, from: &mut Directory, to: &mut Directory) -> Result<()> {
        let mut page = first_page(self.shard);
        loop {
            let read = TxnRequest::when(self.is(FROZEN), [Op::Range(page.clone())]);
            let kvs = from.txn(read)?.into_kvs();
            let Some(last) = kvs.last() else { break };
            page.key = after(last);
            let largest = kvs.iter().map(KeyValue::size_bytes).max().unwrap_or(1);
            for part in kvs.chunks((MOVABLE_BYTES_MAX / largest).max(1)) {
                let puts = part.iter().map(|kv| {
                    Op::Put(PutRequest {
                        moved_version: kv.version,
                        ..PutRequest::new(&kv.key, &kv.value)
                    })
                });
                to.txn(TxnRequest::when(self.is(INSTALLING), puts.collect::<Vec<_>>()))?;
            }
        }
        let mut next = Some(SessionCursor { shard: self.shard, ..SessionCursor::default() });
        while let Some(cursor) = next {
            let mut page = call!(from, ExportSessions(cursor))?;
            next = page.next.take();
            call!(to, ImportSessions(page))?;
        }
        Ok(())
    }
}

fn first_page(shard: u64) -> RangeRequest {
    let all = RangeRequest::prefix(shard_prefix(shard));
    RangeRequest { limit: TXN_OPS_MAX as i64, skip_count: true, ..all }
}

fn after(kv: &KeyValue) -> Bytes {
    Bytes::new([&*kv.key, &[0]].concat())
}

/// The bytes that a shard's keys count against a quota.
pub(super) fn size_bytes(group: &mut Directory, shard: u64) -> Result<usize> {
    let mut page = first_page(shard);
    let mut bytes = 0;
    loop {
        let kvs = group.range(page.clone())?.kvs;
        let Some(last) = kvs.last() else { return Ok(bytes) };
        page.key = after(last);
        bytes += kvs.iter().map(|kv| kv.key.len() + kv.value.len()).sum::<usize>();
        bytes += kvs.len() * gavel_directory::limits::VERSION_OVERHEAD_BYTES;
    }
}
