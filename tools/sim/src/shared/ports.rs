//! A node's ports on the simulated disk and network. They feed the checkers, carry planted bugs,
//! and have no effect once the process is dead.
//!
//! Inputs -> outputs: as the port traits say; every call counts towards a crash.
//! Invariants: the checkers see a byte before any client can.
//! Not here: the simulated disk (gavel-journal's `memory`) and network (net.rs).

use crate::shared::check::Shared;
use crate::shared::countdown::Countdown;
use crate::shared::crash::CrashPoint;
use crate::shared::mutation::Mutation;
use crate::shared::net::Net;
use crate::shared::timeline::Happened;
use gavel_contract::{
    AT_ONCE, BufferId, Deadline, Egress, FileInfo, FileName, FileStore, Ingress, IngressEvent,
    JournalPlan, LogDone, LogReader, LogStore, LogWrite, NEVER, Now, Received, SegmentInfo,
    SegmentNo, Sent, StoreFault, StoreFaultKind,
};
use gavel_journal::format::{Probe, UNIT_BYTES, probe};
use gavel_journal::simulated_disk::{MemoryDisk, MemoryFiles, MemoryReader, MemoryStore, heal};
use gavel_tls::TlsEgress;
use gavel_types::{ConnId, Nanos};

/// A clock that stands still, for recovery.
pub(crate) struct StartClock(pub(crate) Now);

impl gavel_contract::Clock for StartClock {
    fn now(&self) -> Now {
        self.0
    }
}

/// What all ports of one process share.
#[derive(Clone)]
pub struct PortContext {
    pub crash: CrashPoint,
    pub countdown: Countdown,
    pub checkers: Shared,
    pub mutation: Option<Mutation>,
}

/// The log's storage.
pub struct SimStore {
    inner: MemoryStore,
    disk: MemoryDisk,
    context: PortContext,
    completed: u64,
    /// The completion of a call that failed before it reached the disk.
    refused: Option<LogDone>,
}

impl SimStore {
    #[must_use]
    pub fn new(disk: &MemoryDisk, plan: &JournalPlan, context: PortContext) -> Self {
        let buffers = plan.blocks_in_flight_max + 1;
        let buffer_bytes = plan.block_bytes_max;
        disk.set_lying(context.mutation == Some(Mutation::LyingDisk));
        disk.set_names_lying(context.mutation == Some(Mutation::DirectoryNotSynced));
        // The seed chooses the number of buffers, so half of the worlds have a serial disk.
        let inner = disk.store(buffers, buffer_bytes).serial(buffers.is_multiple_of(2));
        Self { inner, disk: disk.clone(), context, completed: 0, refused: None }
    }
}

impl LogStore for SimStore {
    fn buffer_bytes(&self) -> usize {
        self.inner.buffer_bytes()
    }

    fn buffers(&self) -> usize {
        self.inner.buffers()
    }

    fn segment_bytes(&self) -> u64 {
        self.inner.segment_bytes()
    }

    fn is_serial(&self) -> bool {
        self.inner.is_serial()
    }

    fn buffer(&mut self, id: BufferId) -> &mut [u8] {
        self.inner.buffer(id)
    }

    fn submit(&mut self, write: LogWrite) {
        if !self.context.crash.call() {
            return;
        }
        if self.context.countdown.call("writing a block").is_err() {
            self.disk.fail_write(write);
        }
        let checkers = &mut *self.context.checkers.borrow_mut();
        let bytes = &self.inner.buffer(write.buffer)[..write.len_bytes];
        if let Some((block_seq, last)) = checkers.durable.on_submit(write, bytes) {
            checkers.timeline.note(Happened::BlockIssued { block_seq, last: last.0 });
        }
        self.inner.submit(write);
    }

    fn prepare(&mut self, segment: SegmentNo, free_below: SegmentNo) {
        if !self.context.crash.call() {
            return;
        }
        let early = u64::from(self.context.mutation == Some(Mutation::RecycledTooEarly));
        let free_below = SegmentNo(free_below.0 + early);
        match self.context.countdown.call("preparing a segment") {
            Ok(()) => self.inner.prepare(segment, free_below),
            Err(why) => self.refused = Some(LogDone::PrepareFailed(segment, why)),
        }
    }

    fn poll(&mut self) -> Option<LogDone> {
        if self.context.crash.is_dead() {
            return None;
        }
        let mut done = self.refused.take().or_else(|| self.inner.poll())?;
        let alive = self.context.crash.call();
        assert!(alive, "checked above");
        if let LogDone::WriteFailed(write, _) = &done
            && self.context.mutation == Some(Mutation::SyncRetried)
        {
            done = LogDone::Written(*write);
        }
        if let LogDone::Written(write) = &done {
            self.completed += 1;
            let spoils = self.completed.is_multiple_of(SPOILED_ONE_IN);
            if spoils && self.context.mutation == Some(Mutation::CompletionLost) {
                return None;
            }
            self.context.checkers.borrow_mut().on_written(write, &self.disk);
        }
        Some(done)
    }
}

/// The store of snapshots and stored reports.
pub struct SimFiles {
    inner: MemoryFiles,
    disk: MemoryDisk,
    context: PortContext,
}

impl SimFiles {
    #[must_use]
    pub fn new(disk: &MemoryDisk, context: PortContext) -> Self {
        Self { inner: disk.files(), disk: disk.clone(), context }
    }

    /// Counts a call. Returns an error if the process is dead, and arms an injected failure.
    fn call(&self, what: &'static str) -> Result<(), StoreFault> {
        if !self.context.crash.call() {
            let facts = format!("{what}: the process is dead");
            return Err(StoreFault { kind: StoreFaultKind::Io, facts });
        }
        if let Err(fault) = self.context.countdown.call(what) {
            self.disk.fail_file_call_after(0, fault.kind);
        }
        Ok(())
    }
}

impl FileStore for SimFiles {
    fn list(&mut self) -> Result<Vec<FileInfo>, StoreFault> {
        self.call("listing files")?;
        self.inner.list()
    }

    fn create(&mut self, name: FileName) -> Result<(), StoreFault> {
        self.call("making a file")?;
        self.inner.create(name)
    }

    fn append(&mut self, name: FileName, bytes: &[u8]) -> Result<(), StoreFault> {
        self.call("appending to a file")?;
        self.inner.append(name, bytes)
    }

    fn sync(&mut self, name: FileName) -> Result<(), StoreFault> {
        self.call("syncing a file")?;
        if self.context.mutation == Some(Mutation::SnapshotNotSynced) {
            return Ok(());
        }
        let synced = self.inner.sync(name);
        if synced.is_err() && self.context.mutation == Some(Mutation::FileSyncRetried) {
            return self.inner.sync(name);
        }
        synced
    }

    fn rename(&mut self, from: FileName, to: FileName) -> Result<(), StoreFault> {
        self.call("renaming a file")?;
        self.inner.rename(from, to)
    }

    fn remove(&mut self, name: FileName) -> Result<(), StoreFault> {
        self.call("removing a file")?;
        self.inner.remove(name)
    }

    fn sync_directory(&mut self) -> Result<(), StoreFault> {
        self.call("syncing the directory")?;
        self.inner.sync_directory()
    }

    fn read(
        &mut self,
        name: FileName,
        offset_bytes: u64,
        into: &mut [u8],
    ) -> Result<usize, StoreFault> {
        self.call("reading a file")?;
        self.inner.read(name, offset_bytes, into)
    }
}

/// The port on which the node reads from clients.
pub struct SimIngress {
    /// The node's UTC minus the time of the world, as of the last poll.
    utc_offset_ns: u64,
    net: Net,
    context: PortContext,
}

impl SimIngress {
    #[must_use]
    pub fn new(net: &Net, context: PortContext) -> Self {
        Self { utc_offset_ns: 0, net: net.clone(), context }
    }
}

impl Ingress for SimIngress {
    fn due_at(&mut self) -> Nanos {
        if self.net.has_events() { AT_ONCE } else { NEVER }
    }

    fn poll(&mut self, now: Now) -> Option<IngressEvent> {
        self.utc_offset_ns = now.utc.since(self.context.checkers.borrow().timeline.now());
        if self.context.crash.is_dead() { None } else { self.net.poll() }
    }

    fn cutoff(&self) -> Nanos {
        self.net.cutoff()
    }

    fn time(&self) -> Nanos {
        self.net.time()
    }

    fn utc_of(&self, time: Nanos) -> Nanos {
        Nanos(time.0 + self.utc_offset_ns)
    }

    fn recv(&mut self, conn: ConnId, into: &mut [u8]) -> Received {
        if self.context.crash.call() { self.net.recv(conn, into) } else { Received::Empty }
    }

    fn release(&mut self, conn: ConnId) {
        if self.context.crash.call() {
            self.net.release(conn);
        }
    }
}

/// The network's writing half, below TLS.
pub struct NetEgress(pub Net);

impl Egress for NetEgress {
    fn send(&mut self, conn: ConnId, bytes: &[u8], _: Deadline) -> Sent {
        // The answer to a handshake may come after its connection has ended.
        if self.0.is_released(conn) { Sent::Closed } else { self.0.send(conn, bytes) }
    }

    fn finish(&mut self, conn: ConnId) {
        self.0.finish(conn);
    }
}

/// The port on which the node writes to clients. It is above TLS, so the checkers get plain bytes.
pub struct SimEgress {
    net: Net,
    port: TlsEgress<NetEgress>,
    context: PortContext,
    calls: u64,
}

impl SimEgress {
    #[must_use]
    pub fn new(net: &Net, port: TlsEgress<NetEgress>, context: PortContext) -> Self {
        Self { net: net.clone(), port, context, calls: 0 }
    }
}

/// A bug planted in a port affects one call in this many.
const SPOILED_ONE_IN: u64 = 97;

impl Egress for SimEgress {
    fn send(&mut self, conn: ConnId, bytes: &[u8], not_after: Deadline) -> Sent {
        assert!(not_after == Deadline::Never, "a single node needs no lease");
        if !self.context.crash.call() {
            return Sent::Full;
        }
        assert!(!self.net.is_released(conn), "nothing is sent on a released connection");
        let sent = self.port.send(conn, bytes, not_after);
        if let Sent::Bytes(taken) = sent {
            self.context.checkers.borrow_mut().on_send(conn, bytes, taken);
            self.calls += 1;
            let spoils = self.calls.is_multiple_of(SPOILED_ONE_IN);
            match self.context.mutation {
                Some(Mutation::ShortWriteForgotten) => return Sent::Bytes(bytes.len()),
                Some(Mutation::SentTwice) if spoils => return Sent::Full,
                _ => {}
            }
        }
        sent
    }

    fn finish(&mut self, conn: ConnId) {
        if self.context.crash.call() {
            self.port.finish(conn);
        }
    }

    fn has_news(&self) -> bool {
        self.port.has_news()
    }

    fn take_news(&mut self) -> usize {
        if self.context.crash.is_dead() { 0 } else { self.port.take_news() }
    }
}

/// The log's reader.
pub struct SimReader {
    inner: MemoryReader,
    countdown: Countdown,
    /// The description of its reads, for the countdown.
    reading: &'static str,
    /// Bytes that a planted bug shows instead of those on the disk.
    instead: Option<(SegmentNo, u64, Vec<u8>)>,
}

impl SimReader {
    /// A reader for a log that is being written.
    #[must_use]
    pub fn tailing(disk: &MemoryDisk, context: &PortContext) -> Self {
        let inner = disk.reader();
        let countdown = context.countdown.clone();
        Self { inner, countdown, reading: "following the log", instead: None }
    }

    /// A reader for recovery.
    #[must_use]
    pub fn new(disk: &MemoryDisk, context: &PortContext) -> Self {
        let mut inner = disk.reader();
        let instead = match context.mutation {
            Some(Mutation::RecoveryDropsLastBlock) => last_block(&mut inner).map(|mut last| {
                last.2.fill(0);
                last
            }),
            Some(Mutation::TornTailTrusted) => last_block(&mut inner).and_then(|mut last| {
                let torn = heal(&mut last.2);
                torn.then_some(last)
            }),
            _ => None,
        };
        Self { inner, countdown: context.countdown.clone(), reading: "reading the log", instead }
    }
}

impl LogReader for SimReader {
    fn segments(&mut self) -> Result<Vec<SegmentInfo>, StoreFault> {
        self.countdown.call("listing the segments")?;
        self.inner.segments()
    }

    fn read(
        &mut self,
        segment: SegmentNo,
        offset_bytes: u64,
        into: &mut [u8],
    ) -> Result<usize, StoreFault> {
        self.countdown.call(self.reading)?;
        let count = self.inner.read(segment, offset_bytes, into)?;
        if let Some((of, from, bytes)) = &self.instead
            && *of == segment
        {
            for (byte, at) in into[..count].iter_mut().zip(offset_bytes..) {
                let shown = at.checked_sub(*from).and_then(|at| bytes.get(at as usize));
                *byte = shown.copied().unwrap_or(*byte);
            }
        }
        Ok(count)
    }
}

/// Returns the segment, offset and bytes of the block with the highest number.
fn last_block(reader: &mut MemoryReader) -> Option<(SegmentNo, u64, Vec<u8>)> {
    let mut last = None;
    for info in reader.segments().ok()? {
        let mut bytes = vec![0; info.bytes as usize];
        let count = reader.read(info.segment, 0, &mut bytes).ok()?;
        for from in (0..count).step_by(UNIT_BYTES) {
            if let Probe::Header(fields) = probe(&bytes[from..])
                && last.as_ref().is_none_or(|(seq, _)| *seq < fields.name.block_seq)
            {
                let block = bytes[from..count.min(from + fields.block_bytes())].to_vec();
                last = Some((fields.name.block_seq, (info.segment, from as u64, block)));
            }
        }
    }
    last.map(|(_, block)| block)
}
