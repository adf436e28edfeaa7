//! The links that carry snapshot parts between the replicator and the pipeline's supplier.
//!
//! ```text
//! leader:   files -> Part -> REPLICATOR -frame-> peer
//! receiver: frame -> REPLICATOR -> Part -> files, checked as a whole -> log truncated to it
//! ```
//!
//! The supplier is the agent that does the disk I/O for lagging members: log reads and snapshot
//! files.
//!
//! Inputs -> outputs: none; types.
//! Invariants: a [`Part`] is made once and handed back: a hot thread takes no memory for one.
//! Limits: [`PART_BYTES`]; one part on its way to others, and one from them.
//! Not here: when one is asked for (`catch_up`).

use alloc::boxed::Box;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::sync::atomic::{AtomicU64, Ordering};
use gavel_link::{Reader, Writer, announced, ring};
use gavel_raft::limits::NODES_MAX;
use gavel_raft::{LogId, LogPosition};
use gavel_types::{Index, NodeId, Stamp};

/// Most bytes of a part.
pub const PART_BYTES: usize = 64 << 10;

/// The capacity of each ring; no more items are ever in flight.
const SLOTS: usize = 8;

/// A piece of a snapshot's file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Part {
    /// The last record that the snapshot holds.
    pub mark: LogId,
    /// The part's offset in the file.
    pub offset_bytes: u64,
    /// How long the file is; 0 if there is no such snapshot.
    pub file_bytes: u64,
    /// The part's data, with a capacity of [`PART_BYTES`].
    pub bytes: Vec<u8>,
}

impl Part {
    pub(crate) fn new() -> Box<Self> {
        // Written once, so that no page is touched first on a hot thread.
        let mut bytes = alloc::vec![0xA5; PART_BYTES];
        bytes.clear();
        Box::new(Self { bytes, ..Self::default() })
    }
}

/// A request to the supplier.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SnapshotAsk {
    /// Fill this part from the snapshot that it names, for this node.
    Read(NodeId, Box<Part>),
    /// Report how many bytes of this snapshot were already received.
    Resume(LogId),
    /// Append this part to the file that is being received.
    Write(Box<Part>),
}

/// A message from the supplier: the answer to a [`SnapshotAsk`], or an unsolicited event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SnapshotNews {
    /// The part that was asked for.
    Read(NodeId, Box<Part>),
    /// The number of bytes of this snapshot that were already received.
    Resumed(LogId, u64),
    /// The part was written, or ignored as out of order. Holds the number of bytes received so far.
    Written(Box<Part>, u64),
    /// A received snapshot is complete, durable, verified, and matches this node's configuration.
    /// Holds its last record.
    Whole(Stamp),
    /// The received file is not that snapshot, or cannot be written. It was discarded.
    Failed(LogId),
    /// This node's log cannot be read for a peer, or a peer has begun one of its snapshots twice.
    /// The files may be damaged.
    Suspect,
    /// The newest snapshot of this node's own, and the last record before those that can still be
    /// read from its log.
    Kept {
        /// The last record that the snapshot holds.
        snapshot: LogId,
        /// The last record that was removed from the log.
        base: LogId,
    },
}

/// What other members still need from this node's disk. The indexes fall when a member joins.
#[derive(Clone, Debug, Default)]
pub struct Needed(Arc<Needs>);

#[derive(Debug)]
struct Needs {
    after: AtomicU64,
    held_after: AtomicU64,
    /// By node id: the snapshot that the node is fetching; 0 if none.
    fetched: [AtomicU64; NODES_MAX],
}

impl Default for Needs {
    fn default() -> Self {
        Self { after: 0.into(), held_after: u64::MAX.into(), fetched: Default::default() }
    }
}

impl Needed {
    /// The record after which the slowest member needs the log. That is kept within a bound.
    #[must_use]
    pub fn after(&self) -> Index {
        Index(self.0.after.load(Ordering::Relaxed))
    }

    /// The record after which the log is kept in any case, for a member that catches up.
    #[must_use]
    pub fn held_after(&self) -> Option<Index> {
        let index = Index(self.0.held_after.load(Ordering::Relaxed));
        (index < LogPosition::INDEX_MAX).then_some(index)
    }

    /// True if a member is fetching the snapshot of this record.
    #[must_use]
    pub fn is_fetched(&self, snapshot: Index) -> bool {
        self.0.fetched.iter().any(|it| it.load(Ordering::Relaxed) == snapshot.0)
    }

    pub(crate) fn set(&self, after: Index, held_after: Index) {
        self.0.after.store(after.0, Ordering::Relaxed);
        self.0.held_after.store(held_after.0, Ordering::Relaxed);
    }

    pub(crate) fn set_fetched(&self, node: NodeId, snapshot: Option<Index>) {
        self.0.fetched[usize::from(node.0)].store(snapshot.map_or(0, |it| it.0), Ordering::Relaxed);
    }
}

/// The replicator's ends of the snapshot links.
#[derive(Debug)]
pub struct SnapshotLinks {
    pub asks: Writer<SnapshotAsk>,
    pub news: Reader<SnapshotNews>,
    pub(crate) needed: Needed,
}

/// The supplier's ends of the snapshot links.
#[derive(Debug)]
pub struct SnapshotEnds {
    pub asks: Reader<SnapshotAsk>,
    pub news: Writer<SnapshotNews>,
    /// What compaction should wait for.
    pub needed: Needed,
}

/// Creates the rings between the replicator and the supplier.
#[must_use]
pub fn snapshot_links() -> (SnapshotEnds, SnapshotLinks) {
    let (asks_in, asks) = ring(SLOTS);
    let (news_in, news) = announced(ring(SLOTS));
    let needed = Needed::default();
    (
        SnapshotEnds { asks, news: news_in, needed: needed.clone() },
        SnapshotLinks { asks: asks_in, news, needed },
    )
}
