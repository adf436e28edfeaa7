//! The ports of one member's process. Every call counts towards a crash and has no effect after it.
//!
//! Inputs -> outputs: as the port traits say.
//! Not here: the file store and ingress, which a single node has too (shared/ports.rs).

use crate::shared::crash::CrashPoint;
use crate::shared::net::Net;
use gavel_contract::{
    BufferId, DatagramPath, Deadline, Egress, Lane, LeaseClocks, LogDone, LogStore, LogWrite,
    PeerEvent, Peers, SegmentNo, Sent, StoreFault, TailArchive, VoteStore,
};
use gavel_journal::format::DurableMark;
use gavel_journal::simulated_disk::MemoryStore;
use gavel_link::Watermark;
use gavel_raft::HardState;
use gavel_replication::memory::Wire;
use gavel_replication::state::member_state;
use gavel_types::Random;
use gavel_types::{ConnId, LogRecord, Nanos, NodeId};
use std::cell::{Cell, RefCell};
use std::rc::Rc;

/// Wraps a port, so that its calls have no effect once the process has crashed.
pub(crate) struct Crashable<T>(pub(crate) T, pub(crate) CrashPoint);

impl LogStore for Crashable<MemoryStore> {
    fn buffer_bytes(&self) -> usize {
        self.0.buffer_bytes()
    }

    fn buffers(&self) -> usize {
        self.0.buffers()
    }

    fn segment_bytes(&self) -> u64 {
        self.0.segment_bytes()
    }

    fn is_serial(&self) -> bool {
        self.0.is_serial()
    }

    fn buffer(&mut self, id: BufferId) -> &mut [u8] {
        self.0.buffer(id)
    }

    fn submit(&mut self, write: LogWrite) {
        if self.1.call() {
            self.0.submit(write);
        }
    }

    fn prepare(&mut self, segment: SegmentNo, free_below: SegmentNo) {
        if self.1.call() {
            self.0.prepare(segment, free_below);
        }
    }

    fn poll(&mut self) -> Option<LogDone> {
        self.0.poll().filter(|_| self.1.call())
    }
}

impl Peers for Crashable<Wire> {
    fn send(&mut self, to: NodeId, lane: Lane, head: &[u8], body: &[u8]) -> bool {
        self.1.call() && self.0.send(to, lane, head, body)
    }

    fn datagram_path(&self, to: NodeId) -> DatagramPath {
        self.0.datagram_path(to)
    }

    fn has_input(&mut self) -> bool {
        self.0.has_input()
    }

    fn room_bytes(&self, to: NodeId) -> usize {
        self.0.room_bytes(to)
    }

    fn poll(&mut self, into: &mut [u8]) -> Option<PeerEvent> {
        self.0.poll(into).filter(|_| self.1.call())
    }

    fn probe(&mut self, node: NodeId) {
        self.0.probe(node);
    }

    fn clocks(&self) -> LeaseClocks {
        self.0.clocks()
    }
}

/// Sends to clients while the lease holds.
pub(crate) struct LeasedEgress {
    pub(crate) net: Net,
    pub(crate) mono: Rc<Cell<Nanos>>,
    pub(crate) crash: CrashPoint,
}

impl Egress for LeasedEgress {
    fn send(&mut self, conn: ConnId, bytes: &[u8], not_after: Deadline) -> Sent {
        match not_after {
            Deadline::At(at) if at < self.mono.get() => Sent::TooLate,
            _ if !self.crash.call() => Sent::Full,
            _ => self.net.send(conn, bytes),
        }
    }

    fn finish(&mut self, conn: ConnId) {
        if self.crash.call() {
            self.net.finish(conn);
        }
    }
}

/// One write of the vote file.
#[derive(Clone, Debug, Default)]
pub(crate) struct Vote {
    pub(crate) seq: u64,
    pub(crate) mark: DurableMark,
    pub(crate) body: Vec<u8>,
}

/// Reads the term from the first bytes of a vote's body.
pub(crate) fn term(body: &[u8]) -> u64 {
    body.first_chunk().map_or(0, |term| u64::from_le_bytes(*term))
}

#[derive(Debug, Default)]
pub(crate) struct VoteFile {
    pub(crate) stored: Vote,
    pub(crate) writing: Option<Vote>,
    pub(crate) is_stalled: bool,
    /// The newest hard state that was reported durable.
    pub(crate) reported: Option<HardState>,
    /// For the planted bug `VoteNotSynced`: the write that was reported durable, and is not.
    pub(crate) unsynced: Option<Vote>,
}

pub(crate) struct Votes {
    pub(crate) file: Rc<RefCell<VoteFile>>,
    pub(crate) durable: Watermark,
    pub(crate) marks: Watermark,
    pub(crate) stored_term: Rc<Cell<u64>>,
    pub(crate) random: Random,
    pub(crate) crash: CrashPoint,
}

impl VoteStore for Votes {
    fn submit(&mut self, seq: u64, body: &[u8]) {
        let block_seq = self.marks.read().index.0;
        let mark = DurableMark { position: self.durable.read(), block_seq };
        if self.crash.call() {
            self.file.borrow_mut().writing = Some(Vote { seq, mark, body: body.to_vec() });
        }
    }

    fn poll(&mut self) -> Result<Option<u64>, StoreFault> {
        let file = &mut *self.file.borrow_mut();
        let is_done = |_: &mut Vote| !file.is_stalled && self.random.one_in(2) && self.crash.call();
        let Some(vote) = file.writing.take_if(is_done) else { return Ok(None) };
        self.stored_term.set(term(&vote.body));
        file.reported = member_state(&vote.body).map(|(hard, _)| hard);
        let seq = vote.seq;
        file.stored = match &mut file.unsynced {
            Some(previous) => std::mem::replace(previous, vote),
            None => vote,
        };
        Ok(Some(seq))
    }
}

pub(crate) struct Archive {
    pub(crate) stored: Rc<RefCell<Vec<LogRecord>>>,
    pub(crate) writing: Vec<LogRecord>,
    pub(crate) random: Random,
}

impl TailArchive for Archive {
    fn submit(&mut self, records: &[LogRecord]) {
        assert!(self.writing.is_empty() && !records.is_empty(), "one archive at a time");
        self.writing = records.to_vec();
    }

    fn poll(&mut self) -> Result<bool, StoreFault> {
        let is_done = self.random.one_in(3);
        if is_done {
            self.stored.borrow_mut().append(&mut self.writing);
        }
        Ok(is_done)
    }
}
