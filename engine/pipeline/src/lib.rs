//! The agents of one node, one file each, and `assemble()`.
//!
//! Inputs -> outputs: clients' bytes -> clients' bytes, by way of the log (ARCHITECTURE.md).
//! Invariants: those numbered in ARCHITECTURE.md, each asserted where it could break.
//! Limits: all in the Plan, and the batch constants at the head of each agent.
//! Not here: threads, clocks, sockets, files: agents use them through ports, so that the simulator
//! can drive the same code.
#![cfg_attr(not(test), no_std)]
#![forbid(unsafe_code)]

extern crate alloc;

mod apply_batch;
pub mod archive;
mod assemble;
mod authenticator;
mod committed_log_reader;
mod config_compatibility;
mod connection_events;
mod counters;
mod directory_replica;
mod egress;
mod executor;
mod feed;
mod first_record_of_term;
mod gateway;
mod peer_catch_up;
#[cfg(feature = "mutate")]
mod planted_bugs;
mod resend_fetch_messages;
mod restart;
mod ring_wiring;
mod sequencer;
mod session_rate_limit;
mod shadow;
pub mod snapshot;
mod standby_state_repair;
mod state_digests;
mod store_chunk_files;
#[cfg(test)]
mod testing;
mod timer_scan;
pub mod trades;
mod trading_hours;

pub use assemble::{
    Assembly, Handles, Member, MemberFound, MemberPorts, PortTypes, Ports, ReplicatorInputs,
    SINGLE_NODE_TERM, StartMode, assemble,
};
pub use authenticator::{
    Authenticator, AuthenticatorLinks, CLAIMS_PER_CYCLE, LogonFault, RefusedLogon,
};
pub use config_compatibility::{Difference, Given, configuration};
pub use connection_events::{FromAuthenticator, FromEgress, Plaintext, ToAuthenticator, ToEgress};
pub use counters::{GatewayCounts, Occupancy, ReportCounts};
pub use directory_replica::{NoOrders, Replica, ReplicaParts};
pub use egress::{
    Egress, EgressLinks, EgressStart, FetchLinks, REPORTS_PER_CYCLE, REQUESTS_PER_CYCLE,
    SpeakerLinks,
};
pub use executor::{Executor, WORK_PER_CYCLE};
pub use feed::{Feed, FeedHead, FeedHistory, FeedLinks, Rerequest};
pub use gateway::{
    AuthenticatorRings, BACKLOG_QUOTA, CANCEL_QUOTA, Gateway, GatewayLinks, HELD_BYTES,
    HOLD_UP_NS_MAX, READ_BYTES_MAX, Waited,
};
pub use gavel_wire::server::decode_receive_time;
pub use peer_catch_up::Supplier;
#[cfg(feature = "mutate")]
pub use planted_bugs::Mutation;
pub use restart::{Loaded, PassedOver, Restart, StartRefusal, StartTimes, Vouched, load};
pub use sequencer::{
    COMMANDS_PER_CYCLE, MemberLinks, MemberTail, NextRecord, RestartCause, RestartRequest,
    Sequencer, SequencerLinks, StepGuard, TailLimits,
};
pub use shadow::build_stores_offline::OfflineReplay;
pub use shadow::history_copy_protocol::{StoresFound, check_stores};
pub use shadow::missing_history_peer_search::HistoryStage;
pub use shadow::report_store::admin_api_reads::{ReportsFrom, StoredReports};
pub use shadow::report_store::sequential_file_reader::scan_reports;
pub use shadow::scrub_and_repair_stores::HistoryState;
pub use shadow::{
    BLOCKS_PER_CYCLE, FETCHES_PER_CYCLE, NEWS_MAX, NewMachine, Shadow, ShadowCounts, ShadowLinks,
    ShadowNews, ShadowPorts, TruncationLinks,
};
