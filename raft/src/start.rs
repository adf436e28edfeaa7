//! The options and stored state with which the *host*, the calling program, starts the Raft core.

use crate::clock::Timing;
use crate::config::{ConfigAt, DiskId};
use crate::limits::{NODES_MAX, PRIORITY_MAX, WINDOW_MAX};
use crate::message::Incarnation;
use crate::port::HardState;
use gavel_types::{Index, LogId, NodeId, TermRun};

/// Limits on the data in flight to one peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Window {
    /// Most appends in flight, at most [`WINDOW_MAX`].
    pub appends: usize,
    /// Most bytes in flight.
    pub bytes: u64,
    /// The maximum size of one entry.
    pub entry_bytes: u64,
    /// Most entries in one append.
    pub append_entries: u64,
}

impl Default for Window {
    fn default() -> Self {
        Self { appends: WINDOW_MAX, bytes: 1 << 20, entry_bytes: 128, append_entries: 512 }
    }
}

/// Settings that are fixed while the process runs.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Options {
    pub id: NodeId,
    /// All node ids are below this number. It is at most [`NODES_MAX`], and the same at all nodes.
    pub nodes: usize,
    pub timing: Timing,
    pub window: Window,
    /// The election priority. [`PRIORITY_MAX`] campaigns first; a lower one waits longer.
    pub priority: u8,
    /// Ask before an election whether it would be won (Ongaro's Raft thesis, 9.6).
    pub pre_vote: bool,
    /// Whether a leader steps down when no majority answers it, and a voter refuses to vote while
    /// it hears from a leader (Thesis 6.2, 4.2.3).
    pub check_quorum: bool,
    /// True if the host ticks many times between two heartbeats. A silent leader is then detected
    /// soon after one timeout, not after up to two, and a long gap between ticks is taken to mean
    /// that the host was paused.
    pub ticks_often: bool,
    /// The seed for election timeouts.
    pub seed: u64,
}

impl Options {
    /// The default options for a node.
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
    /// The hard state as last written; the default on a new disk.
    pub hard: HardState,
    pub disk: DiskId,
    /// This process's incarnation.
    pub incarnation: Incarnation,
    /// How often the log was truncated.
    pub log_generation: u32,
    /// The last entry that the newest snapshot holds.
    pub snapshot: LogId,
    /// The term runs of the log after `base`.
    pub runs: &'a [TermRun],
    /// The last compacted entry.
    pub base: LogId,
    /// The index of the log's last entry. The whole log must be durable.
    pub last: Index,
    /// The known commit index.
    pub commit: Index,
    /// The memberships recorded in the snapshot and the log, oldest first. Old ones may be omitted.
    pub configs: &'a [ConfigAt],
    /// The last entry that the log may have had before it was damaged (SAFETY 3). For an undamaged
    /// log, `LogId::default()`.
    pub unsure: LogId,
}
