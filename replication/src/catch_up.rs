//! Snapshots for members that need records which a log no longer has.
//!
//! ```text
//! core: fetch -> resume offset -> Ask -> Part -> written -> Ask -> ... -> complete, verified
//!   -> acknowledged, uncommitted records are archived; the members are in the vote file
//!   -> the log is truncated to the snapshot -> that is durable -> the process restarts
//! ```
//!
//! A member builds its state by recovery only, so installing a snapshot takes a restart. The member
//! does not acknowledge the snapshot before its log is truncated to it.
//!
//! The supplier is the agent that does the disk I/O for lagging members: log reads and snapshot
//! files.
//!
//! Inputs -> outputs: the core's fetch requests, peers' notes, results of file operations -> notes,
//! snapshot parts, and the log's truncation.
//! Invariants: the log is truncated only to a fully checked snapshot that is beyond the local
//! commit index and that the log contradicts or does not reach. After that the process sends
//! nothing, because its consensus core does not know of the truncation.
//! Limits: one outgoing and one incoming part at a time, at least [`PART_EVERY_NS`] apart, so at
//! most 64 MB/s; a part that does not arrive is requested again.
//! Not here: file access (the pipeline's supplier); deciding that a peer needs a snapshot (the
//! core).

use crate::links::FromReplicator;
use crate::notes::Note;
use crate::replicator::Replicator;
use crate::retention::Holds;
use crate::snapshots::{Part, SnapshotAsk, SnapshotNews};
use crate::stamped::ROLE_SLOTS;
use crate::votes::replaced_disks;
use alloc::boxed::Box;
use gavel_contract::{Lane, Peers, TailArchive, VoteStore};
use gavel_raft::{ConfigAt, Input, LogId, Role};
use gavel_types::{Index, Nanos, NodeId, Stamp, planted};

/// Heartbeats for which a member with a log waits before it fetches a snapshot. The leader may have
/// offered the snapshot before it learned where that log ends, and then sends records instead.
const LOG_HEARTBEATS: u64 = 10;

/// Minimum time between two requests for parts.
const PART_EVERY_NS: u64 = 1_000_000;

/// How long a part may take before it is asked for again.
const ASK_AGAIN_NS: u64 = 200_000_000;

/// Pause before the next fetch after a failed transfer.
const REST_NS: u64 = 1_000_000_000;

/// A snapshot that is being fetched.
#[derive(Clone, Copy, Debug)]
struct Fetch {
    from: NodeId,
    mark: LogId,
    /// The next file offset to request. None while it is unknown, or a part is being written.
    next_bytes: Option<u64>,
    /// The size of the snapshot file, once known.
    file_bytes: u64,
    asked_at: Nanos,
    is_asked: bool,
    config: Option<ConfigAt>,
}

/// A snapshot that this node is fetching, for the operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fetching {
    pub from: NodeId,
    /// The last record in the snapshot.
    pub index: Index,
    /// How many transfers in a row ended with a file that was damaged or could not be written.
    pub failures: u32,
}

#[derive(Debug)]
pub(crate) struct CatchUp {
    pub(crate) holds: Holds,
    /// The newest transfer, until records flow again.
    fetching: Option<Fetching>,
    /// The buffer for parts sent to peers.
    serves: Option<Box<Part>>,
    /// The buffer for parts received from a peer.
    takes: Option<Box<Part>>,
    fetch: Option<Fetch>,
    /// A completely received snapshot that waits to be installed.
    whole: Option<(Stamp, ConfigAt)>,
    /// This node's newest snapshot and log base, until the core is told of them.
    kept: Option<(LogId, LogId)>,
    rests_until: Nanos,
    /// The log's new generation, once the log is truncated to the snapshot.
    truncates_to: Option<u32>,
}

impl CatchUp {
    /// True while a snapshot is being fetched or installed, or the core has yet to hear of one.
    pub(crate) fn is_under_way(&self) -> bool {
        self.kept.is_some() || self.fetch.is_some() || self.whole.is_some()
    }

    pub(crate) fn new() -> Self {
        Self {
            holds: Holds::default(),
            fetching: None,
            serves: Some(Part::new()),
            takes: Some(Part::new()),
            fetch: None,
            whole: None,
            kept: None,
            rests_until: Nanos(0),
            truncates_to: None,
        }
    }

    pub(crate) fn fetching(&self) -> Option<Fetching> {
        self.fetching
    }

    /// True once the log is truncated to a snapshot. The process sends nothing after that.
    #[inline]
    pub(crate) fn is_over(&self) -> bool {
        self.truncates_to.is_some()
    }
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// Handles the core's request for a snapshot, which is repeated until one is installed.
    pub(crate) fn fetch(&mut self, from: NodeId, mark: LogId) {
        let is_sound = !self.has_diverged() && !self.raft.is_unsure();
        if self.catch_up.fetching.is_none() && self.raft.commit() > Index(0) && is_sound {
            self.catch_up.rests_until = Nanos(self.mono.0 + LOG_HEARTBEATS * self.heartbeat_ns);
        }
        let is_resting = self.mono < self.catch_up.rests_until;
        let failures = self.catch_up.fetching.map_or(0, |it| it.failures);
        self.catch_up.fetching = Some(Fetching { from, index: mark.index, failures });
        if self.is_short(mark) {
            let head = Note::SnapshotWanted(mark.index).head(self.raft.id(), from);
            self.peers.send(from, Lane::Stream, head.bytes(), &[]);
        } else if let Some(fetch) = &mut self.catch_up.fetch {
            // Keep fetching the older snapshot as long as the leader has it.
            fetch.from = from;
        } else if !is_resting
            && self.catch_up.whole.is_none()
            && self.links.snapshots.asks.has_room(1)
        {
            self.links.snapshots.asks.push_and_wake(SnapshotAsk::Resume(mark));
            self.catch_up.fetch = Some(Fetch {
                from,
                mark,
                next_bytes: None,
                file_bytes: u64::MAX,
                asked_at: Nanos(0),
                is_asked: false,
                config: None,
            });
        }
    }

    /// True if this snapshot would leave the log shorter than it was before it was damaged
    /// (SAFETY 3).
    fn is_short(&self, mark: LogId) -> bool {
        self.raft.is_unsure() && mark < self.unsure
    }

    /// The leader has sent records, so no snapshot is needed, unless this node's state is wrong.
    #[inline]
    pub(crate) fn drop_fetch(&mut self) {
        if self.catch_up.fetching.is_some() && !self.has_diverged() {
            self.catch_up.fetching = None;
            self.catch_up.fetch = None;
        }
    }

    /// Advances snapshot transfers in both directions.
    #[inline]
    pub(crate) fn take_snapshots(&mut self) -> usize {
        let mut taken = 0;
        while let Some(news) = self.links.snapshots.news.pop() {
            self.take_news(news);
            taken += 1;
        }
        if self.catch_up.kept.is_some() {
            self.tell_kept();
        }
        if self.catch_up.fetch.is_some() {
            self.ask_on();
        }
        if self.catch_up.whole.is_some() {
            self.install();
        }
        taken
    }

    #[cold]
    fn take_news(&mut self, news: SnapshotNews) {
        let fetch = &mut self.catch_up.fetch;
        match news {
            SnapshotNews::Read(to, part) => self.hand_out(to, part),
            SnapshotNews::Resumed(mark, bytes) => {
                if let Some(fetch) = fetch.as_mut().filter(|fetch| fetch.mark == mark) {
                    fetch.next_bytes = Some(bytes);
                }
            }
            SnapshotNews::Written(part, bytes) => {
                if let Some(fetch) = fetch.as_mut().filter(|fetch| fetch.mark == part.mark) {
                    // After the last part, the supplier reports whether the file is valid.
                    fetch.next_bytes = Some(bytes).filter(|bytes| *bytes < fetch.file_bytes);
                }
                self.catch_up.takes = Some(part);
            }
            SnapshotNews::Whole(last) => {
                let config = fetch.take().and_then(|fetch| fetch.config);
                self.catch_up.whole = config.map(|config| (last, config));
            }
            SnapshotNews::Failed(_) => {
                *fetch = None;
                self.counts.snapshots_failed += 1;
                self.catch_up.fetching.iter_mut().for_each(|it| it.failures += 1);
                self.catch_up.rests_until = Nanos(self.mono.0 + REST_NS);
            }
            SnapshotNews::Suspect => self.scrub_now(),
            SnapshotNews::Kept { snapshot, base } => self.catch_up.kept = Some((snapshot, base)),
        }
    }

    /// Tells the core of this node's newest snapshot and of where its log begins.
    fn tell_kept(&mut self) {
        let Some((snapshot, base)) = self.catch_up.kept else { return };
        if snapshot.index > self.raft.commit().min(self.raft.durable().index) {
            return;
        }
        self.catch_up.kept = None;
        self.step(Input::Snapshotted(snapshot.index));
        if base.index > self.raft.log().base().index {
            self.step(Input::Compacted(base.index));
        }
    }

    /// Asks for the next part, or for one that did not come.
    fn ask_on(&mut self) {
        let mono = self.mono;
        let own = self.raft.id();
        let Some(fetch) = &mut self.catch_up.fetch else { return };
        let wait_ns = if fetch.is_asked { ASK_AGAIN_NS } else { PART_EVERY_NS };
        let Some(next_bytes) = fetch.next_bytes else { return };
        if mono.since(fetch.asked_at) < wait_ns {
            return;
        }
        fetch.asked_at = mono;
        fetch.is_asked = true;
        let to = fetch.from;
        let note = Note::Ask(fetch.mark, next_bytes);
        self.peers.send(to, Lane::Stream, note.head(own, to).bytes(), &[]);
    }

    /// Handles a peer's request for a snapshot part.
    pub(crate) fn on_ask(&mut self, from: NodeId, mark: LogId, offset_bytes: u64) {
        self.hold_for(from, mark.index);
        // If the buffer is busy the request is dropped; the peer repeats it.
        if self.links.snapshots.asks.has_room(1)
            && let Some(mut part) = self.catch_up.serves.take()
        {
            part.mark = mark;
            part.offset_bytes = offset_bytes;
            self.links.snapshots.asks.push_and_wake(SnapshotAsk::Read(from, part));
        }
    }

    fn hand_out(&mut self, to: NodeId, part: Box<Part>) {
        // An uncommitted configuration cannot go with a snapshot, and its commit may be waiting for
        // this very peer. Use the previous one, which is at least as new as the snapshot.
        let newest = *self.raft.config_at();
        let config = match newest.index <= self.raft.commit() {
            true => newest,
            false => self.votes.config().copied().unwrap_or(self.members.founding),
        };
        if !config.config.members().is_empty() {
            let Part { mark, offset_bytes, file_bytes, ref bytes } = *part;
            let note = Note::Part { mark, offset_bytes, file_bytes, config, bytes };
            self.peers.send(to, Lane::Stream, note.head(self.raft.id(), to).bytes(), bytes);
        }
        self.catch_up.serves = Some(part);
    }

    /// Handles a received snapshot part.
    pub(crate) fn on_part(
        &mut self,
        mark: LogId,
        (offset_bytes, file_bytes): (u64, u64),
        config: ConfigAt,
        bytes: &[u8],
    ) {
        let Some(fetch) = &mut self.catch_up.fetch else { return };
        if fetch.mark != mark || !fetch.is_asked {
            return;
        }
        if file_bytes == 0 {
            // The leader no longer has this snapshot and will offer another.
            self.catch_up.fetch = None;
            return;
        }
        if fetch.next_bytes == Some(offset_bytes)
            && self.links.snapshots.asks.has_room(1)
            && let Some(mut part) = self.catch_up.takes.take()
        {
            part.mark = mark;
            part.offset_bytes = offset_bytes;
            part.file_bytes = file_bytes;
            part.bytes.clear();
            part.bytes.extend_from_slice(bytes);
            self.links.snapshots.asks.push_and_wake(SnapshotAsk::Write(part));
            fetch.next_bytes = None;
            fetch.is_asked = false;
            fetch.file_bytes = file_bytes;
            fetch.config = Some(config);
        }
    }

    /// Truncates the log to a received and verified snapshot, as soon as that is safe.
    #[cold]
    fn install(&mut self) {
        let Some((last, config)) = self.catch_up.whole else { return };
        let mark = LogId::from(last);
        let is_old = last.index <= self.raft.commit();
        if is_old || self.is_short(mark) || self.raft.role() == Role::Leader {
            self.catch_up.whole = None;
            return;
        }
        if self.raft.log().term_at(last.index) == Some(last.term) {
            // The log already has the snapshot's records; only the commit index must advance.
            self.catch_up.whole = None;
            self.catch_up.fetching = None;
            self.step(Input::Install(mark, &config));
            return;
        }
        let is_busy = self.leads.is_some() || self.ends_due > 0 || self.has_late;
        if is_busy || !self.links.inputs.has_room(ROLE_SLOTS) || !self.is_archived() {
            return;
        }
        if self.votes.config() != Some(&config) {
            if !planted!(self, StartsInherited) {
                self.votes.replaced = replaced_disks(self.raft.config(), &config.config);
            }
            self.votes.decide(config);
            self.votes.write_again(self.raft.hard_state(), self.exposed_terms);
        }
        if self.votes.are_settled() {
            let generation = self.generation() + 1;
            self.links.inputs.push(FromReplicator::Restore { last, generation });
            self.catch_up.truncates_to = Some(generation);
            self.counts.snapshots_taken += 1;
        }
    }

    /// True if all uncommitted records that may have been acknowledged to clients are archived.
    fn is_archived(&mut self) -> bool {
        let first = Index(self.raft.commit().0 + 1);
        if first > self.window.last() || planted!(self, TailNotArchived) {
            return true;
        }
        self.first_exposed(first).is_none_or(|first| self.tail.has(&self.window, first))
    }

    /// Requests a restart once the truncation of the log is durable.
    #[cold]
    pub(crate) fn wait_for_truncation(&mut self) -> usize {
        let Some(generation) = self.catch_up.truncates_to else { return 0 };
        let is_durable = self.links.durable.read().generation >= generation;
        if (is_durable || planted!(self, TruncationNotAwaited)) && self.links.inputs.has_room(1) {
            self.links.inputs.push(FromReplicator::StartAnew);
            // No generation reaches this value, so the restart is requested only once.
            self.catch_up.truncates_to = Some(u32::MAX);
        }
        0
    }
}
