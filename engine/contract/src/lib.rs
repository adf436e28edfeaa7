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
mod agent;
mod capacity_plan;
mod cluster_io;
mod cluster_member_config;
mod credentials;
mod current_record_probe;
mod failpoint;
mod file_store;
#[cfg(feature = "suite")]
pub mod file_store_conformance;
mod ledger;
mod log_storage;
mod member_address;
mod order_machine;
mod order_machine_stubs;
mod outbox;
mod replicated_log;
mod state_machine;
mod symbol_move;
mod transport;
mod venue_amendment;

pub use ack_rule::{BadCopyRule, Copies, CopyRule, CopyRuleAt};
pub use agent::{AT_ONCE, Agent, Clock, NEVER, Now};
pub use capacity_plan::{
    BookPlan, Conventions, FeedPlan, JournalPlan, MemoryLine, Plan, ReportStorePlan,
    RetransmitPlan, RingPlan, SessionPlan, SnapshotPlan, SymbolSpec, TradingHours,
};
pub use cluster_io::{
    DATAGRAM_BYTES_MAX, DatagramPath, Lane, LeaseClocks, PEER_FRAME_BYTES_MAX, PeerEvent, Peers,
    TailArchive, VoteStore,
};
pub use cluster_member_config::{
    AckBounds, ClusterPlan, ClusterTiming, MemberAddress, MemberPlan, MemberRole, VerifyPlan,
};
pub use credentials::{SessionKey, Verifier};
pub use current_record_probe::{ApplyProbe, Applying};
pub use failpoint::failpoint;
pub use file_store::{Codec, FileInfo, FileName, FileStore};
pub use gavel_types::AckRule;
pub use ledger::{AssetTotals, Ledger, LedgerStatus, TransferOutcome};
pub use log_storage::{
    BufferId, LogDone, LogReader, LogStore, LogWrite, SegmentInfo, SegmentNo, StoreFault,
    StoreFaultKind,
};
pub use member_address::{Address, BadAddress, HOST_BYTES_MAX, HostName};
pub use order_machine::{
    FeedSource, Indicative, OrderMachine, Quote, QuoteMachine, SessionOrders, VenueMachine,
};
pub use order_machine_stubs::{WithoutOrders, WithoutVenue};
pub use outbox::{Discard, DynOutbox, EVENTS_PER_REPORT, ForEach, ForEachMessage, Outbox, Slots};
pub use replicated_log::{Leadership, ReplicatedLog};
pub use state_machine::{AuditedOrder, BadState, Machine, StateSink, StateSource, StepResult};
pub use symbol_move::{MoveRefusal, MoveRow};
pub use transport::{
    BATCH_PACKETS_MAX, BATCH_SENDS_MAX, BatchedSend, Deadline, Egress, Ingress, IngressEvent,
    Lines, Origin, Protocol, Received, Sent,
};
pub use venue_amendment::{Additions, Amendment, BustedFill, HaltCause, SymbolState};
