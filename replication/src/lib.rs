//! The replicator: one log on several nodes.
//!
//! ```text
//! leader:   SEQUENCER -records-> REPLICATOR -frames-> peers     raises `commit` and `release`
//! follower: peers -frames-> REPLICATOR -inputs-> SEQUENCER      raises `commit`
//! ```
//!
//! Inputs -> outputs: records, frames of peers, what is durable -> frames, the log's next records,
//! how far it is committed, how far reports may leave and until when.
//! Invariants: the consensus core decides; a record is opaque here.
//! Limits: listed in each module's header.
//! Not here: sockets, files, clocks (ports of gavel-contract); what a command means.
#![cfg_attr(not(test), no_std)]
#![forbid(unsafe_code)]

extern crate alloc;

mod append_delay;
mod archive_check;
mod builds;
mod catch_up;
mod control;
mod control_plane;
mod copies;
mod datagram_appends;
mod duty_faults;
mod encoded_append;
mod evidence;
mod fitness;
mod frame;
mod handover;
mod health;
mod heartbeat_lanes;
mod history;
mod inbox;
mod incarnations;
mod linger;
mod links;
mod members;
#[cfg(feature = "sim")]
pub mod memory;
#[cfg(feature = "mutate")]
mod mutation;
mod notes;
mod outbox;
mod pings;
mod publish;
mod reads;
pub mod release;
mod replicator;
mod retention;
mod rules;
mod send;
mod snapshots;
mod stamped;
mod start;
pub mod state;
mod summary;
mod tail;
pub mod traffic;
mod verify;
mod versions;
mod votes;
mod window;

pub use archive_check::ArchiveEnd;
pub use catch_up::Fetching;
pub use control::{
    ControlAnswer, ControlEnds, ControlLinks, ControlRequest, MemberStatus, PeerStatus,
    ROUNDS_OWED_MAX, RuleRefusal, TransferRefusal, control_links,
};
pub use duty_faults::{DutyFault, DutyFaults, StallCounter};
pub use fitness::Impairment;
pub use frame::{BadFrame, FRAME_VERSION, HEAD_BYTES_MAX};
pub use gavel_contract::{AckRule, CopyRule, CopyRuleAt};
pub use health::{LOG_STALL_NS, ProbeResults};
pub use history::{Directories, HistoryHandle, Origin, first_term};
pub use inbox::HOLD_NS;
pub use incarnations::drawn_disk;
pub use links::{
    END_OF_TERM, FromReplicator, INPUTS_SLOTS_MIN, ReplicatorLinks, SequencerEnds, Standing,
    Supply, SupplyLinks,
};
pub use members::{
    MemberChange, MemberRefusal, ROSTER_BYTES_MAX, Roster, RosterEnds, RosterEntry, RosterLinks,
    RosterUpdate, RosterVersion, Stage, roster_links,
};
#[cfg(feature = "mutate")]
pub use mutation::Mutation;
pub use reads::{ReadIndex, ReadTicket};
pub use replicator::{
    EVENTS_PER_CYCLE, Replicator, ReplicatorCounts, ReplicatorFault, STAMPED_PER_CYCLE,
};
pub use rules::rule_of;
pub use snapshots::{
    Needed, PART_BYTES, Part, SnapshotAsk, SnapshotEnds, SnapshotLinks, SnapshotNews,
    snapshot_links,
};
pub use start::ReplicatorStart;
pub use verify::{
    Round, ScrubEnds, ScrubStatus, SliceDone, SliceSums, Verdict, VerifyEnds, VerifyLinks,
    VerifyStatus, marker_slice, verify_links,
};
pub use versions::{LimitsStatus, Openings, each_limit, regime_of};

/// Most records of one append.
pub const RECORDS_PER_APPEND: usize = 512;
