//! The traits between the engine's crates (agents, machines, I/O ports), and the Plan, which holds
//! every limit of a node.
//!
//! Inputs -> outputs: none; this crate only declares interfaces.
//! Invariants: no call in a hot port blocks; I/O failures are returned as values.
//! Limits: all in [`Plan`].
//! Not here: any implementation.
#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

mod ack_rule;
mod address;
mod agent;
mod capacity_plan;
mod cluster;
#[cfg(feature = "suite")]
pub mod conformance_suite;
mod credentials;
mod files;
mod ledger;
mod machine;
mod order_machine;
mod outbox;
mod peers;
mod replicated;
mod storage;
mod symbol_move;
mod transport;
mod venue_amendment;
mod without_venue;

pub use ack_rule::{BadCopyRule, Copies, CopyRule, CopyRuleAt};
pub use address::{Address, BadAddress, HOST_BYTES_MAX, HostName};
pub use agent::{Agent, Clock, Now};
pub use capacity_plan::{
    BookPlan, Conventions, FeedPlan, JournalPlan, MemoryLine, Plan, ReportStorePlan,
    RetransmitPlan, RingPlan, SessionPlan, SnapshotPlan, SymbolSpec, TradingHours,
};
pub use cluster::{
    AckBounds, ClusterPlan, ClusterTiming, MemberAddress, MemberPlan, MemberRole, VerifyPlan,
};
pub use credentials::{SessionKey, Verifier};
pub use files::{Codec, FileInfo, FileName, FileStore};
pub use gavel_types::AckRule;
pub use ledger::{AssetTotals, Ledger, LedgerStatus, TransferOutcome};
pub use machine::{AuditedOrder, BadState, Machine, StateSink, StateSource, StepResult};
pub use order_machine::{FeedSource, Indicative, OrderMachine, SessionOrders, VenueMachine};
pub use outbox::{Discard, DynOutbox, EVENTS_PER_REPORT, ForEach, ForEachMessage, Outbox, Slots};
pub use peers::{
    DATAGRAM_BYTES_MAX, Lane, LeaseClocks, PEER_FRAME_BYTES_MAX, PeerEvent, Peers, TailArchive,
    VoteStore,
};
pub use replicated::{Leadership, ReplicatedLog};
pub use storage::{
    BufferId, LogDone, LogReader, LogStore, LogWrite, SegmentInfo, SegmentNo, StoreFault,
    StoreFaultKind,
};
pub use symbol_move::{MoveRefusal, MoveRow};
pub use transport::{
    BATCH_PACKETS_MAX, Deadline, Egress, Ingress, IngressEvent, Lines, Received, Sent,
};
pub use venue_amendment::{Additions, Amendment, BustedFill, SymbolState};
pub use without_venue::{WithoutOrders, WithoutVenue};
