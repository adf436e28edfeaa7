//! A node's unanswered reads. One read index serves all that came since the last poll.
//!
//! Limits: [`PENDING_BYTES_MAX`], [`KEYS_PER_POLL`].

use super::hot_keys::HotKeys;
use super::{Caller, Channel, Log, Responder};
use crate::limits::{PENDING_BYTES_MAX, REPLY_BYTES_MAX};
use crate::protocol::{Call, Reply, Request, Response};
use crate::validate::require;
use crate::{Directory, Error};
use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;
use core::ops::Bound::{Excluded, Unbounded};
use gavel_types::Index;

/// A poll starts no further read after it has visited so many keys.
const KEYS_PER_POLL: usize = 4_096;

struct Read {
    caller: Caller,
    request: Request,
    bytes: usize,
}

struct Batch {
    ticket: u64,
    index: Option<Index>,
    reads: Vec<Read>,
}

#[derive(Default)]
pub(super) struct Reads {
    arrived: Vec<Read>,
    batches: VecDeque<Batch>,
    /// Reads that wait only for their turn and for room. Channels take turns.
    ready: BTreeMap<Channel, VecDeque<Read>>,
    last_turn: Option<Channel>,
    bytes: usize,
    pub(super) served: u64,
    pub(super) hot_keys: HotKeys,
}

impl Reads {
    pub(super) fn push(
        &mut self,
        caller: Caller,
        request: Request,
        bytes: usize,
        is_local: bool,
    ) -> Result<(), Error> {
        require(self.bytes < PENDING_BYTES_MAX, Error::TooManyRequests)?;
        let read = Read { caller, request, bytes: bytes + size_of::<Read>() };
        self.bytes += read.bytes;
        if is_local {
            self.defer(read)
        } else {
            self.arrived.push(read)
        }
        Ok(())
    }

    fn defer(&mut self, read: Read) {
        self.ready.entry(read.caller.channel).or_default().push_back(read);
    }

    pub(super) fn close(&mut self, channel: Channel) {
        self.bytes -=
            self.ready.remove(&channel).iter().flatten().map(|it| it.bytes).sum::<usize>();
    }

    pub(super) fn poll(&mut self, log: &mut Log, now_ms: u64, out: &mut Responder<'_>) -> usize {
        self.hot_keys.age(now_ms);
        let mut work = 0;
        if !self.arrived.is_empty() {
            let reads = core::mem::take(&mut self.arrived);
            let reuses = planted!(log.machine().store, ReadIndexReused);
            let ticket = log.request_read() - u64::from(reuses);
            self.batches.push_back(Batch { ticket, index: None, reads });
            work += 1;
        }
        let ((answered, index), (_, applied)) = (log.read_index(), log.applied());
        for batch in self.batches.iter_mut().take_while(|batch| batch.ticket <= answered) {
            batch.index.get_or_insert(index);
        }
        let is_current = |batch: &mut Batch| batch.index.is_some_and(|index| index <= applied);
        while let Some(batch) = self.batches.pop_front_if(is_current) {
            for read in batch.reads {
                if work < KEYS_PER_POLL && out.outlet.has_room(read.caller.channel) {
                    work += self.serve(&read, log.machine(), out);
                } else {
                    self.defer(read);
                }
            }
        }
        let is_late = |batch: &mut Batch| batch.reads[0].caller.deadline_ms <= now_ms;
        while let Some(batch) = self.batches.pop_front_if(is_late) {
            for read in batch.reads {
                self.bytes -= read.bytes;
                out.answer(read.caller, Err(Error::Timeout));
            }
        }
        work + self.take_turns(log.machine(), out)
    }

    fn take_turns(&mut self, machine: &Directory, out: &mut Responder<'_>) -> usize {
        let mut work = 0;
        for _ in 0..self.ready.len() {
            let later = self.ready.range((self.last_turn.map_or(Unbounded, Excluded), Unbounded));
            let next = later.chain(&self.ready).next().filter(|_| work < KEYS_PER_POLL);
            let Some((&channel, _)) = next else { break };
            self.last_turn = Some(channel);
            let mut queue = self.ready.remove(&channel).unwrap_or_default();
            while let Some(read) =
                queue.pop_front_if(|_| work < KEYS_PER_POLL && out.outlet.has_room(channel))
            {
                work += self.serve(&read, machine, out);
            }
            if !queue.is_empty() {
                self.ready.insert(channel, queue);
            }
        }
        work
    }

    /// Returns about how many keys it visited.
    fn serve(&mut self, read: &Read, machine: &Directory, out: &mut Responder<'_>) -> usize {
        self.bytes -= read.bytes;
        self.served += 1;
        let (Request { call, shard, .. }, store) = (&read.request, &machine.store);
        let room = out.outlet.spare_bytes().min(REPLY_BYTES_MAX);
        let result = store.check_shard(*shard).and_then(|()| match call {
            Call::ExportSessions(from) => Ok(Reply::ExportSessions(machine.sessions.export(from))),
            _ => store.read(call, room).map_err(|error| match error {
                Error::ReplyTooLarge if room < REPLY_BYTES_MAX => Error::TooManyRequests,
                error => error,
            }),
        });
        let visited = match &result {
            Ok(Reply::Range(found) | Reply::Get(found)) => 1 + found.count as usize,
            _ => KEYS_PER_POLL / 16,
        };
        let keys = match call {
            Call::Range(range) if range.range_end.is_empty() => core::slice::from_ref(&range.key),
            Call::Get(batch) => &batch.keys,
            _ => &[],
        };
        let is_hot = keys.iter().filter(|key| self.hot_keys.record(key)).count() > 0;
        out.send(read.caller.channel, Response { is_hot, ..Response::new(read.caller.id, result) });
        visited
    }
}
