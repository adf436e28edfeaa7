//! What a host gives the core at its start: the options, and what was found on the disk.

use crate::clock::Timing;
use crate::config::{ConfigAt, DiskId};
use crate::limits::{NODES_MAX, PRIORITY_MAX, WINDOW_MAX};
use crate::message::Incarnation;
use crate::port::HardState;
use gavel_types::{Index, LogId, NodeId, TermRun};

/// How much may be on its way to one peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Window {
    /// Appends, at most [`WINDOW_MAX`].
    pub appends: usize,
    /// Bytes.
    pub bytes: u64,
    /// Bytes of one entry, at most.
    pub entry_bytes: u64,
    /// Entries of one append.
    pub append_entries: u64,
}

impl Default for Window {
    fn default() -> Self {
        Self { appends: WINDOW_MAX, bytes: 1 << 20, entry_bytes: 128, append_entries: 512 }
    }
}

/// What does not change in a node's life.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Options {
    pub id: NodeId,
    /// Ids of nodes lie below this, at most [`NODES_MAX`]: the same at all nodes of a cluster.
    pub nodes: usize,
    /// What lasts how long.
    pub timing: Timing,
    /// What may be on its way to a peer.
    pub window: Window,
    /// At most [`PRIORITY_MAX`], which campaigns first; a lower one waits longer.
    pub priority: u8,
    /// Ask before an election whether it would be won (Thesis 9.6).
    pub pre_vote: bool,
    /// A leader that no majority answers steps down, and a voter that hears a leader keeps to it
    /// (Thesis 6.2, 4.2.3).
    pub check_quorum: bool,
    /// The host ticks many times between two heartbeats. A silent leader is then missed soon after
    /// one timeout, not after up to two, and a gap between ticks is known to be the host's own.
    pub ticks_often: bool,
    /// Draws the timeouts.
    pub seed: u64,
}

impl Options {
    /// The usual ones.
    #[must_use]
    pub fn new(id: NodeId, seed: u64) -> Self {
        Self {
            id,
            nodes: NODES_MAX,
            timing: Timing::default(),
            window: Window::default(),
            priority: PRIORITY_MAX,
            pre_vote: true,
            check_quorum: true,
            ticks_often: false,
            seed,
        }
    }
}

/// What a node finds at its start.
#[derive(Clone, Copy, Debug)]
pub struct Start<'a> {
    /// As it was last written; the default on a new disk.
    pub hard: HardState,
    /// The disk's name.
    pub disk: DiskId,
    /// This life's number.
    pub incarnation: Incarnation,
    /// How often the log was truncated.
    pub log_generation: u32,
    /// The last entry that the newest snapshot holds.
    pub snapshot: LogId,
    /// The runs of the log behind `base`.
    pub runs: &'a [TermRun],
    /// What lies before the log.
    pub base: LogId,
    /// Where the log ends. All of it is durable.
    pub last: Index,
    /// What is known to be committed.
    pub commit: Index,
    /// The configurations of snapshot and log, by rising index; the last ones suffice.
    pub configs: &'a [ConfigAt],
    /// The log may have reached up to here before some of it was damaged (SAFETY 3); the default if
    /// nothing was.
    pub unsure: LogId,
}
