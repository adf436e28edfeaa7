//! Restores a machine from a snapshot file, validating every part.

use super::format::{
    CHUNK_BYTES, CHUNK_HEADER_BYTES, CHUNK_TAG, ChunkHeader, END_TAG, FORMAT_VERSION, HEADER_BYTES,
    Header, HeaderBytes, MACHINE_VERSION, MACHINE_VERSION_1, PACKED_BYTES_MAX,
};
use crate::config_compatibility::{Difference, Given};
use alloc::vec;
use alloc::vec::Vec;
use gavel_contract::{
    BadState, Clock, Codec, FileName, FileStore, Machine, OrderMachine, StateSource, StoreFault,
};
use gavel_session::Sessioned;
use gavel_types::{Index, Nanos};

/// Why a snapshot file cannot be restored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BadSnapshot {
    /// Reading the file failed.
    Fault(StoreFault),
    /// The file is corrupt or truncated.
    Damaged {
        /// What is wrong.
        what: &'static str,
        offset_bytes: u64,
    },
    /// The checksums are right, but the content is not a valid state.
    State(BadState),
    /// The restored state's digest differs from the header's.
    Digest {
        /// The digest in the header.
        named: u64,
        /// The digest of the restored state.
        found: u64,
    },
    /// Unsupported file format version.
    Format { version: u32 },
    /// Unsupported machine state version.
    Machine { version: u32 },
    /// Unsupported compression codec.
    Codec {
        /// The codec's number.
        codec: u8,
    },
    /// The snapshot was written under an incompatible configuration.
    Configuration { difference: Difference },
}

impl BadSnapshot {
    /// True if the file is damaged, so that an older snapshot may be used instead. False if it is
    /// intact but for another build or configuration.
    #[must_use]
    pub const fn is_damage(&self) -> bool {
        matches!(self, Self::Fault(_) | Self::Damaged { .. } | Self::State(_) | Self::Digest { .. })
    }
}

impl core::fmt::Display for BadSnapshot {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self {
            Self::Fault(fault) => fault.fmt(f),
            Self::Damaged { what, offset_bytes } => write!(f, "at byte {offset_bytes}: {what}"),
            Self::State(bad) => write!(f, "its checksums are good, but {bad}"),
            Self::Digest { named, found } => write!(
                f,
                "the header gives the state digest {named:016x}, but the restored state has \
                 {found:016x}"
            ),
            Self::Format { version } => write!(
                f,
                "it has format version {version}, and this build reads {FORMAT_VERSION}. Start the \
                 build that wrote it"
            ),
            Self::Machine { version } => write!(
                f,
                "it is of machine version {version}, and this build has {MACHINE_VERSION}. Start \
                 the build that wrote it"
            ),
            Self::Codec { codec } => write!(
                f,
                "it is packed with codec {codec}, which this build does not have. Start the build \
                 that wrote it"
            ),
            Self::Configuration { difference } => write!(f, "it {difference}"),
        }
    }
}

impl core::error::Error for BadSnapshot {}

/// The header and totals of a snapshot that was read completely.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Contents {
    pub header: Header,
    /// Bytes of the file.
    pub file_bytes: u64,
    /// Bytes of the state.
    pub raw_bytes: u64,
    pub chunks: u32,
}

/// The result of restoring a snapshot, with timings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Read {
    pub contents: Contents,
    /// Time for reading, checking and decompressing.
    pub reading: Nanos,
    /// Time for rebuilding the machine's state.
    pub restoring: Nanos,
}

/// Reads a snapshot's header.
///
/// # Errors
/// [`BadSnapshot`].
pub fn header(files: &mut impl FileStore, index: Index) -> Result<Header, BadSnapshot> {
    header_of(files, FileName::Snapshot(index), index)
}

pub(super) fn header_of(
    files: &mut impl FileStore,
    name: FileName,
    index: Index,
) -> Result<Header, BadSnapshot> {
    let mut bytes = [0; HEADER_BYTES];
    let there = files.read(name, 0, &mut bytes).map_err(BadSnapshot::Fault)?;
    let header = HeaderBytes::read(&bytes[..there])?;
    if header.index() != index {
        let what = "the header's index does not match the file name";
        return Err(BadSnapshot::Damaged { what, offset_bytes: 0 });
    }
    Ok(header)
}

/// Reads a whole snapshot and verifies every checksum, without restoring it.
///
/// # Errors
/// [`BadSnapshot`].
pub fn check<F: FileStore, C: Codec>(
    files: &mut F,
    codec: &mut C,
    index: Index,
) -> Result<Contents, BadSnapshot> {
    check_file(files, codec, FileName::Snapshot(index), index)
}

pub(super) fn check_file<F: FileStore, C: Codec>(
    files: &mut F,
    codec: &mut C,
    name: FileName,
    index: Index,
) -> Result<Contents, BadSnapshot> {
    let mut source = Source::open(files, codec, (name, index), None)?;
    while source.next_chunk()? {}
    source.finish()
}

/// Restores a snapshot into `machine`, which must be newly built for `given`. The snapshot must
/// have the same instruments and conventions, and limits that are no larger. `clock` is used for
/// timings.
///
/// # Errors
/// [`BadSnapshot`]; the machine is to be thrown away then.
pub fn restore<M: OrderMachine, F: FileStore, C: Codec>(
    files: &mut F,
    codec: &mut C,
    index: Index,
    given: &Given,
    machine: &mut Sessioned<M>,
    clock: &dyn Clock,
) -> Result<Read, BadSnapshot> {
    let began = clock.now().mono;
    let mut source = Source::open(files, codec, (FileName::Snapshot(index), index), Some(clock))?;
    let header = source.header;
    let differs = |difference| BadSnapshot::Configuration { difference };
    prepare(&header, given, machine).map_err(differs)?;
    if let Err(bad) = machine.restore(&mut source) {
        if source.bad.is_none() {
            given.compare(&machine.regime().limits).map_err(differs)?;
        }
        // Prefer the file's error: it is closer to the cause than the machine's.
        return Err(source.bad.unwrap_or(BadSnapshot::State(bad)));
    }
    if source.raw_used < source.raw.len() {
        return Err(BadSnapshot::State(BadState::new("the snapshot is longer than the state")));
    }
    let reading = source.reading;
    let contents = source.finish()?;
    if machine.applied() != index {
        let what = "the state's last record does not match the header";
        return Err(BadSnapshot::State(BadState::new(what)));
    }
    let found = machine.node_digest();
    if found != header.node_digest {
        return Err(BadSnapshot::Digest { named: header.node_digest, found });
    }
    let restoring = Nanos(clock.now().mono.since(began) - reading.0);
    Ok(Read { contents, reading, restoring })
}

/// Checks the header's configuration against `given`. A version 1 state does not record its limits,
/// so they are recovered from the header's digest and set on the machine.
fn prepare<M: OrderMachine>(
    header: &Header,
    given: &Given,
    machine: &mut Sessioned<M>,
) -> Result<(), Difference> {
    let logged = header.configuration;
    if header.machine != MACHINE_VERSION_1 {
        let given = given.instruments();
        let is_same = logged == given;
        return is_same.ok_or(Difference::Configuration { logged, given });
    }
    let limits = given.limits_of(logged, &given.limits())?;
    machine.assume(limits).expect("limits that are not above those given have room");
    Ok(())
}

/// How far a file has been read, and the totals that its end mark must have.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Progress {
    pub(crate) at_bytes: u64,
    chunks: u32,
    crcs: u32,
    raw_bytes: u64,
    packed_bytes: u64,
}

impl Default for Progress {
    fn default() -> Self {
        Self { at_bytes: HEADER_BYTES as u64, chunks: 0, crcs: 0, raw_bytes: 0, packed_bytes: 0 }
    }
}

/// One step of [`check`]: reads the chunk at `progress`. Returns None at a valid end of file.
///
/// # Errors
/// [`BadSnapshot`].
pub(crate) fn check_chunk<F: FileStore, C: Codec>(
    files: &mut F,
    codec: &mut C,
    index: Index,
    progress: Progress,
) -> Result<Option<Progress>, BadSnapshot> {
    let opened = Source::open(files, codec, (FileName::Snapshot(index), index), None)?;
    let mut source = Source { progress, ..opened };
    match source.next_chunk()? {
        true => Ok(Some(source.progress)),
        false => source.finish().map(|_| None),
    }
}

/// A file, read chunk by chunk.
struct Source<'a, F, C> {
    files: &'a mut F,
    codec: &'a mut C,
    clock: Option<&'a dyn Clock>,
    header: Header,
    name: FileName,
    progress: Progress,
    raw: Vec<u8>,
    raw_used: usize,
    packed: Vec<u8>,
    reading: Nanos,
    bad: Option<BadSnapshot>,
}

impl<'a, F: FileStore, C: Codec> Source<'a, F, C> {
    fn open(
        files: &'a mut F,
        codec: &'a mut C,
        (name, index): (FileName, Index),
        clock: Option<&'a dyn Clock>,
    ) -> Result<Self, BadSnapshot> {
        let header = header_of(files, name, index)?;
        if header.codec != codec.id() {
            return Err(BadSnapshot::Codec { codec: header.codec });
        }
        Ok(Self {
            files,
            codec,
            clock,
            header,
            name,
            progress: Progress::default(),
            raw: Vec::with_capacity(CHUNK_BYTES),
            raw_used: 0,
            packed: vec![0; PACKED_BYTES_MAX],
            reading: Nanos(0),
            bad: None,
        })
    }

    fn damaged<T>(&self, what: &'static str) -> Result<T, BadSnapshot> {
        Err(BadSnapshot::Damaged { what, offset_bytes: self.progress.at_bytes })
    }

    fn mark(&mut self) -> Result<ChunkHeader, BadSnapshot> {
        let mut bytes = [0; CHUNK_HEADER_BYTES];
        let read = self.files.read(self.name, self.progress.at_bytes, &mut bytes);
        let there = read.map_err(BadSnapshot::Fault)?;
        match ChunkHeader::read(&bytes[..there]) {
            Some(mark) => Ok(mark),
            None if there < CHUNK_HEADER_BYTES => self.damaged("the file ends before its end mark"),
            None => self.damaged("a chunk header is damaged"),
        }
    }

    /// Reads the next chunk. False at the end mark.
    fn next_chunk(&mut self) -> Result<bool, BadSnapshot> {
        let began = self.clock.map(|clock| clock.now().mono);
        let mark = self.mark()?;
        if mark.tag != CHUNK_TAG {
            return Ok(false);
        }
        let raw = mark.raw_bytes.get() as usize;
        let packed = mark.packed_bytes.get() as usize;
        let bounded = (1..=CHUNK_BYTES).contains(&raw) && packed <= PACKED_BYTES_MAX;
        // Every chunk but the last is full.
        let follows = self.progress.raw_bytes.is_multiple_of(CHUNK_BYTES as u64);
        if !bounded || !follows || mark.chunk.get() != self.progress.chunks {
            return self.damaged("a chunk is out of sequence");
        }
        let body = &mut self.packed[..packed];
        let read =
            self.files.read(self.name, self.progress.at_bytes + CHUNK_HEADER_BYTES as u64, body);
        if read.map_err(BadSnapshot::Fault)? < packed {
            return self.damaged("the file ends in the middle of a chunk");
        }
        let crc = crc32c::crc32c(&self.packed[..packed]);
        if crc != mark.body_crc.get() {
            return self.damaged("a chunk's checksum is wrong");
        }
        let unpacked = self.codec.unpack(&self.packed[..packed], raw, &mut self.raw);
        unpacked.map_err(BadSnapshot::State)?;
        assert!(self.raw.len() == raw, "a codec unpacks as much as it says");
        self.raw_used = 0;
        self.progress.chunks += 1;
        self.progress.crcs = crc32c::crc32c_append(self.progress.crcs, &crc.to_le_bytes());
        self.progress.raw_bytes += raw as u64;
        self.progress.packed_bytes += packed as u64;
        self.progress.at_bytes += (CHUNK_HEADER_BYTES + packed) as u64;
        if let (Some(clock), Some(began)) = (self.clock, began) {
            self.reading.0 += clock.now().mono.since(began);
        }
        Ok(true)
    }

    /// Checks the end mark's totals, and that no data follows it.
    fn finish(mut self) -> Result<Contents, BadSnapshot> {
        let end = self.mark()?;
        let right = end.tag == END_TAG
            && end.chunk.get() == self.progress.chunks
            && end.body_crc.get() == self.progress.crcs
            && end.raw_bytes.get() == self.progress.raw_bytes
            && end.packed_bytes.get() == self.progress.packed_bytes;
        if !right {
            return self.damaged("the end mark's totals do not match the chunks");
        }
        self.progress.at_bytes += CHUNK_HEADER_BYTES as u64;
        let behind = self.files.read(self.name, self.progress.at_bytes, &mut [0]);
        if behind.map_err(BadSnapshot::Fault)? > 0 {
            return self.damaged("there is data after the end mark");
        }
        Ok(Contents {
            header: self.header,
            file_bytes: self.progress.at_bytes,
            raw_bytes: self.progress.raw_bytes,
            chunks: self.progress.chunks,
        })
    }
}

impl<F: FileStore, C: Codec> StateSource for Source<'_, F, C> {
    fn take(&mut self, into: &mut [u8]) -> Result<(), BadState> {
        let mut filled = 0;
        while filled < into.len() {
            let there = &self.raw[self.raw_used..];
            if there.is_empty() {
                match self.next_chunk() {
                    Ok(true) => {}
                    Ok(false) => {
                        return Err(BadState::new("the state is longer than the snapshot"));
                    }
                    Err(bad) => {
                        self.bad = Some(bad);
                        return Err(BadState::new("the snapshot is damaged"));
                    }
                }
                continue;
            }
            let taken = there.len().min(into.len() - filled);
            into[filled..filled + taken].copy_from_slice(&there[..taken]);
            self.raw_used += taken;
            filled += taken;
        }
        Ok(())
    }
}
