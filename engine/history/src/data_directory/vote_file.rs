//! The vote file: a member's durable consensus state, written by its own thread.
//!
//! Inputs -> outputs: numbered *bodies* (encoded consensus states) -> the file `vote` in the data
//! directory, in the journal's vote format; at the next start, the newest body.
//! Invariants: a body's number is reported as durable only after the body is synced to the disk.
//! Limits: one write in flight; a newer body replaces a waiting one.
//! Not here: what a body means (replication).

use gavel_contract::{StoreFault, StoreFaultKind, VoteStore};
use gavel_io::atomic_file::{Care, replace};
use gavel_journal::format::DurableMark;
use gavel_journal::vote_file_format::{
    self, VOTE_BODY_BYTES, VOTE_FILE_BYTES, VOTE_SLOT_BYTES, VoteRecord, slot_offset_bytes,
};
use gavel_link::Watermark;
use gavel_pipeline::Vouched;
use gavel_raft::{ClusterGeneration, DiskId, HardState};
use gavel_replication::state::{hard_state, member_bytes, membership};
use gavel_types::Term;
use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

/// The file's name in the data directory.
pub const NAME: &str = "vote";
/// The file that keeps a former member's last vote.
pub const FORMER: &str = "vote.alone";

const _: () = assert!(gavel_replication::state::VOTE_BYTES <= VOTE_BODY_BYTES);

/// Most queued vote writes. Few ever queue up, because the replicator waits for votes to become
/// durable.
const QUEUED_MAX: usize = 64;

/// A write request. Its body has a fixed size, so that sending it does not allocate.
#[derive(Clone, Copy)]
struct Write {
    seq: u64,
    mark: DurableMark,
    bytes: usize,
    body: [u8; VOTE_BODY_BYTES],
}

/// The newest record of a vote file.
#[derive(Clone, Debug, Default)]
pub struct Vote {
    /// The record's sequence number; 0 if the file holds no record.
    pub seq: u64,
    /// How far the log was durable when the vote was written.
    pub mark: DurableMark,
    /// The encoded consensus state.
    pub body: Vec<u8>,
}

/// The hot thread's handle to the thread that writes votes.
#[derive(Debug)]
pub struct VoteFile {
    requests: SyncSender<Write>,
    done: Receiver<Result<u64, StoreFault>>,
    /// How far the log is durable, by records and by blocks.
    marks: Option<(Watermark, Watermark)>,
}

impl VoteFile {
    /// Adds the log's durable watermarks, whose values are then stored with each vote (SAFETY 3).
    pub fn with_marks(self, durable: Watermark, blocks: Watermark) -> Self {
        Self { marks: Some((durable, blocks)), ..self }
    }

    fn mark(&self) -> DurableMark {
        let Some((durable, blocks)) = &self.marks else { return DurableMark::default() };
        // Read the block number first, so that the position read after it covers all records of
        // those blocks.
        let block_seq = blocks.read().index.0;
        DurableMark { position: durable.read(), block_seq }
    }
}

fn fault(path: &Path, doing: &str, error: &io::Error) -> StoreFault {
    let facts = format!("{doing} {}: {error}", path.display());
    StoreFault { kind: StoreFaultKind::Io, facts }
}

/// The disk id for a data directory whose vote does not name one. It is random, so that an emptied
/// directory is not mistaken for its former self (SAFETY 15). Votes of older builds all imply the
/// same fixed id.
pub fn new_disk_id(vote: &Vote) -> DiskId {
    if vote.seq > 0 {
        return DiskId(gavel_config::FOUNDING_DISK);
    }
    gavel_replication::drawn_disk(std::hash::BuildHasher::hash_one(
        &std::hash::RandomState::new(),
        0_u8,
    ))
}

/// True if this data directory belongs to a member of a cluster.
#[must_use]
pub fn is_member(directory: &Path) -> bool {
    let path = directory.join(NAME);
    let is_outside = |vote: Vote| is_still_outside(directory, &vote.body);
    path.exists() && !read(&path).is_ok_and(is_outside)
}

/// True if the member on this data directory has learnt that a newer history has replaced its own.
#[must_use]
pub fn is_superseded(directory: &Path) -> bool {
    let hard = read(&directory.join(NAME)).ok().and_then(|vote| hard_state(&vote.body));
    hard.is_some_and(|hard| hard.is_superseded) && is_member(directory)
}

/// True if a data directory that was restored or left its cluster has been started since, but has
/// not founded or joined a cluster. It then has a vote file, but the membership records in its log
/// are still those of its former cluster.
pub fn is_still_outside(data: &Path, vote: &[u8]) -> bool {
    let has_not_joined = hard_state(vote).is_some_and(|hard| hard.generation.0 == 0)
        && membership(vote).is_some_and(|membership| membership.config.is_none());
    // A start that fails during recovery leaves a file without a vote.
    data.join(FORMER).exists() && (vote.is_empty() || has_not_joined)
}

/// The term and the log's durable position, as stored with the newest vote. `None` unless the data
/// directory belongs to a current or former member.
///
/// # Errors
/// If there is a vote, and it cannot be read.
pub fn vouched(directory: &Path) -> Result<Option<Vouched>, String> {
    let name = if is_member(directory) { NAME } else { FORMER };
    read_vouched(directory, name)
}

/// As [`vouched`], from the vote file `name`; `None` if that file is missing or holds no vote.
pub fn read_vouched(data: &Path, name: &str) -> Result<Option<Vouched>, String> {
    let path = data.join(name);
    if !path.exists() {
        return Ok(None);
    }
    vouched_by(data, &read(&path).map_err(|fault| fault.to_string())?)
}

/// As [`vouched`], from a vote that was already read from the data directory `data`.
pub fn vouched_by(data: &Path, vote: &Vote) -> Result<Option<Vouched>, String> {
    if vote.seq == 0 {
        return Ok(None);
    }
    Vouched::of(vote.mark, &vote.body).map(Some).ok_or_else(|| {
        format!(
            "the vote file in {} was written by another version of Gavel: start the build that \
             wrote it",
            data.display()
        )
    })
}

/// Contents of the [`FORMER`] file for a restored data directory: the backup's term and history
/// generation. The first start, alone or in a new cluster, begins a new history above them.
pub(crate) fn vote_of_restored(term: Term, generation: ClusterGeneration) -> Vec<u8> {
    let hard = HardState { term, generation, ..HardState::default() };
    unmarked_file(&member_bytes(&hard, Default::default()))
}

/// Brings the votes in line with a log whose record of the term `voided` was replaced by one of the
/// term `new`. Their durable marks would name blocks that are gone.
pub fn follow_void(data: &Path, voided: Term, new: Term) -> Result<(), String> {
    let write = |name: &str, file: &[u8]| {
        replace(&data.join(name), file, Care::DurablePrivate)
            .map_err(|why| format!("{name}: {why}"))
    };
    if data.join(NAME).exists() {
        let vote = read(&data.join(NAME)).map_err(|fault| fault.to_string())?;
        if vote.seq > 0 {
            write(NAME, &unmarked_file(&vote.body))?;
        }
    }
    if is_member(data) {
        return Ok(());
    }
    // Without this file, a single node refuses a log with any term but 1.
    let file = match read_vouched(data, FORMER)? {
        None => vote_of_restored(Term(0), ClusterGeneration(0)),
        // The rollback of a restore or a site switch is yet to be logged, after the Void record.
        Some(left) if voided <= left.term => vote_of_restored(left.term.max(new), left.generation),
        Some(left) => vote_of_restored(left.term, left.generation),
    };
    write(FORMER, &file)
}

/// The contents of a vote file with one record, which says nothing of the log.
fn unmarked_file(body: &[u8]) -> Vec<u8> {
    let record = VoteRecord { seq: 1, mark: Default::default(), body };
    let mut file = vec![0; VOTE_FILE_BYTES];
    let slot = vote_file_format::slot_offset_bytes(record.seq) as usize;
    vote_file_format::encode(&record, &mut file[slot..][..VOTE_SLOT_BYTES]);
    file
}

/// Opens the vote file of a data directory, making it if there is none, and reads the newest
/// record.
///
/// # Errors
/// If it cannot be read or made, or a vote was lost.
pub fn open(directory: &Path) -> Result<(VoteFile, Vote), StoreFault> {
    let path = directory.join(NAME);
    if !path.exists() {
        // A partial file would look like a lost vote.
        replace(&path, &[0; VOTE_FILE_BYTES], Care::DurablePrivate)
            .map_err(|error| fault(&path, "making", &error))?;
    }
    let newest = read(&path)?;
    let file = OpenOptions::new().write(true).open(&path);
    let file = file.map_err(|error| fault(&path, "opening", &error))?;
    let (requests, queue) = sync_channel(QUEUED_MAX);
    let (results, done) = sync_channel(QUEUED_MAX);
    std::thread::Builder::new()
        .name("gavel-votes".into())
        .spawn(move || write_all(&path, &file, &queue, &results))
        .map_err(|error| fault(directory, "starting the thread that writes votes for", &error))?;
    Ok((VoteFile { requests, done, marks: None }, newest))
}

/// The newest record of a vote file.
///
/// # Errors
/// If it cannot be read, or a vote was lost.
pub fn read(path: &Path) -> Result<Vote, StoreFault> {
    let bytes = std::fs::read(path).map_err(|error| fault(path, "reading", &error))?;
    if bytes.len() != VOTE_FILE_BYTES {
        let facts = format!(
            "{} has {} bytes and should have {VOTE_FILE_BYTES}: restore it, or add this node to \
             the cluster as a new member",
            path.display(),
            bytes.len()
        );
        return Err(StoreFault { kind: StoreFaultKind::Io, facts });
    }
    let newest = vote_file_format::newest(&bytes).map_err(|lost| StoreFault {
        kind: StoreFaultKind::Io,
        facts: format!("{}: {lost}", path.display()),
    })?;
    Ok(newest.map_or_else(Vote::default, |record| Vote {
        seq: record.seq,
        mark: record.mark,
        body: record.body.to_vec(),
    }))
}

fn write_all(
    path: &Path,
    file: &File,
    queue: &Receiver<Write>,
    results: &SyncSender<Result<u64, StoreFault>>,
) {
    let mut slot = vec![0; VOTE_SLOT_BYTES];
    while let Ok(mut write) = queue.recv() {
        // Write only the newest queued vote.
        while let Ok(newer) = queue.try_recv() {
            write = newer;
        }
        let record =
            VoteRecord { seq: write.seq, mark: write.mark, body: &write.body[..write.bytes] };
        vote_file_format::encode(&record, &mut slot);
        let written = file
            .write_all_at(&slot, slot_offset_bytes(write.seq))
            .and_then(|()| file.sync_data())
            .map_err(|error| fault(path, "writing", &error));
        if results.send(written.map(|()| write.seq)).is_err() {
            return;
        }
        gavel_io::thread_wakeup::ring();
    }
}

impl VoteStore for VoteFile {
    fn submit(&mut self, seq: u64, body: &[u8]) {
        assert!(body.len() <= VOTE_BODY_BYTES, "a vote fits in a sector");
        let mark = self.mark();
        let bytes = body.len();
        let mut write = Write { seq, mark, bytes, body: [0; VOTE_BODY_BYTES] };
        write.body[..body.len()].copy_from_slice(body);
        let taken = self.requests.try_send(write);
        assert!(taken.is_ok(), "votes are written faster than they are cast");
    }

    fn poll(&mut self) -> Result<Option<u64>, StoreFault> {
        let mut newest = None;
        while let Ok(done) = self.done.try_recv() {
            newest = Some(done?);
        }
        Ok(newest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wait(file: &mut VoteFile, seq: u64) {
        while file.poll().unwrap() != Some(seq) {
            std::thread::yield_now();
        }
    }

    #[test]
    fn the_newest_vote_is_found_at_the_next_start() {
        let directory = tempfile::tempdir().unwrap();
        assert!(!is_member(directory.path()));
        let (mut file, found) = open(directory.path()).unwrap();
        assert_eq!((found.seq, found.body.len()), (0, 0));
        for seq in 1..=3 {
            file.submit(seq, &[seq as u8; 9]);
            wait(&mut file, seq);
        }
        drop(file);
        let (_, found) = open(directory.path()).unwrap();
        assert_eq!((found.seq, found.body), (3, vec![3; 9]));
        assert!(is_member(directory.path()));
        let path = directory.path().join(NAME);
        let bytes = std::fs::read(&path).unwrap();
        std::fs::write(&path, &bytes[1..]).unwrap();
        assert!(open(directory.path()).unwrap_err().facts.contains("add this node"));
    }
}
