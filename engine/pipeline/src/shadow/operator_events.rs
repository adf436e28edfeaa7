//! What the shadow tells the operator.

use alloc::string::String;
use gavel_types::{Index, NodeId};

/// Most queued events for the operator; further ones are dropped.
pub const NEWS_MAX: usize = 64;

/// Events that the shadow reports to the operator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ShadowNews {
    /// Verification found this node's state wrong.
    Diverged {
        /// The record at which the states differ.
        index: Index,
        /// A description of the difference.
        what: String,
    },
    /// The state of another node, which was outvoted, differs from this one's in `what`.
    PeerDiverged { node: NodeId, index: Index, what: String },
    /// The executor was given the shadow's state after this record.
    Repaired { index: Index },
    /// Scrubbing found a snapshot or the log damaged.
    Damaged {
        /// Which file, where and how.
        what: String,
    },
    /// A new snapshot at this record has replaced the damaged files.
    DamageRepaired { index: Index },
    /// A snapshot is durable.
    Snapshot {
        /// The snapshot's last record.
        index: Index,
        /// Bytes of the state.
        raw_bytes: u64,
        /// Bytes of the file.
        file_bytes: u64,
    },
    /// A snapshot was requested, but the newest one is already current.
    AlreadyThere { index: Index },
    /// A snapshot could not be written. The node keeps running and keeps its log.
    GaveUp {
        /// The record at which the snapshot was attempted.
        index: Index,
        why: String,
        /// The delay until the next attempt (ms).
        retry_ms: u64,
    },
    /// Stored reports are lost: some sessions cannot ask for their older reports any more.
    ReportsLost { sessions: u64, why: String },
    /// Trades could not be stored, or stored ones cannot be read.
    TradesLost { why: String },
    /// A check found stored reports or trades damaged.
    HistoryDamaged { what: String },
    /// A file beside the log could not be removed, or is damaged. Nothing depends on it.
    Litter {
        /// The file and the error.
        what: String,
    },
    /// The shadow has stopped: no more snapshots or stored reports. Trading continues.
    Stopped { why: String },
}
