//! A node's unanswered reads. One read index serves all that came since the last poll.
//!
//! Invariants: long ranges are read one at a time, one slice per poll, which bounds their memory.
//! Limits: [`PENDING_BYTES_MAX`], [`KEYS_PER_POLL`].

use super::hot_keys::HotKeys;
use super::{Caller, Channel, Log, Responder};
use crate::limits::{PENDING_BYTES_MAX, REPLY_BYTES_MAX};
use crate::protocol::{Call, Reply, Request, Response};
use crate::store::Scan;
use crate::validate::require;
use crate::{Directory, Error};
use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;
use core::ops::Bound::{Excluded, Unbounded};
use gavel_types::{Index, planted};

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
    /// Reads that wait only for their turn and for space in the send buffer. Channels take turns.
    ready: BTreeMap<Channel, VecDeque<Read>>,
    last_turn: Option<Channel>,
    /// Long ranges that wait, and the one that is being read.
    long: VecDeque<Read>,
    scan: Option<(Read, Scan)>,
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
        self.long.retain(|read| {
            let is_closed = read.caller.channel == channel;
            self.bytes -= if is_closed { read.bytes } else { 0 };
            !is_closed
        });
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
        let (answered, index) = log.read_index();
        let (_, applied) = log.applied();
        for batch in self.batches.iter_mut().take_while(|batch| batch.ticket <= answered) {
            batch.index.get_or_insert(index);
        }
        let is_hasty = planted!(log.machine().store, ReadsBeforeApplied);
        let is_current = |it: &mut Batch| it.index.is_some_and(|at| at <= applied || is_hasty);
        while let Some(batch) = self.batches.pop_front_if(is_current) {
            for read in batch.reads {
                if work < KEYS_PER_POLL && out.outlet.has_room(read.caller.channel) {
                    work += self.begin(read, log.machine(), out);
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
        work + self.take_turns(log.machine(), out) + self.scan_on(log.machine(), out)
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
                work += self.begin(read, machine, out);
            }
            if !queue.is_empty() {
                self.ready.insert(channel, queue);
            }
        }
        work
    }

    fn begin(&mut self, read: Read, machine: &Directory, out: &mut Responder<'_>) -> usize {
        match &read.request.call {
            Call::Range(range)
                if read.request.shard == 0 && machine.store.needs_scan(range, KEYS_PER_POLL) =>
            {
                self.long.push_back(read);
                KEYS_PER_POLL
            }
            _ => self.serve(&read, machine, out),
        }
    }

    fn scan_on(&mut self, machine: &Directory, out: &mut Responder<'_>) -> usize {
        let Some((read, mut scan)) = self.scan.take() else {
            let Some(read) = self.long.pop_front() else { return 0 };
            match &read.request.call {
                Call::Range(range) if out.outlet.has_room(read.caller.channel) => {
                    let scan = machine.store.scan(range, room_bytes(out));
                    self.scan = Some((read, scan));
                }
                _ => self.defer(read),
            }
            return 1;
        };
        match scan.step(&machine.store, KEYS_PER_POLL) {
            Ok(None) => self.scan = Some((read, scan)),
            // The scan's revision was compacted meanwhile: read the range again, in one piece.
            Err(Error::Compacted) => _ = self.serve(&read, machine, out),
            Ok(Some(found)) => self.finish(&read, Ok(Reply::Range(found)), out),
            Err(error) => self.finish(&read, Err(error), out),
        }
        KEYS_PER_POLL
    }

    /// Returns about how many keys it visited.
    fn serve(&mut self, read: &Read, machine: &Directory, out: &mut Responder<'_>) -> usize {
        let Request { call, shard, .. } = &read.request;
        let store = &machine.store;
        let result = store.check_shard(*shard).and_then(|()| match call {
            Call::ExportSessions(from) => Ok(Reply::ExportSessions(machine.sessions.export(from))),
            _ => store.read(call, room_bytes(out)),
        });
        let visited = match &result {
            Ok(Reply::Range(found) | Reply::Get(found)) => 1 + found.count as usize,
            _ => KEYS_PER_POLL / 16,
        };
        self.finish(read, result, out);
        visited
    }

    fn finish(&mut self, read: &Read, result: Result<Reply, Error>, out: &mut Responder<'_>) {
        self.bytes -= read.bytes;
        self.served += 1;
        let result = result.map_err(|error| match error {
            Error::ReplyTooLarge if room_bytes(out) < REPLY_BYTES_MAX => Error::TooManyRequests,
            error => error,
        });
        let keys = match &read.request.call {
            Call::Range(range) if range.range_end.is_empty() => core::slice::from_ref(&range.key),
            Call::Get(batch) => &batch.keys,
            _ => &[],
        };
        let is_hot = keys.iter().filter(|key| self.hot_keys.record(key)).count() > 0;
        out.send(read.caller.channel, Response { is_hot, ..Response::new(read.caller.id, result) });
    }
}

fn room_bytes(out: &Responder<'_>) -> usize {
    out.outlet.spare_bytes().min(REPLY_BYTES_MAX)
}
