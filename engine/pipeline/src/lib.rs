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

pub mod archive;
mod assemble;
mod audit;
mod authenticator;
mod batch;
mod calendar;
mod chunks;
mod configuration;
mod connection;
mod counts;
mod decided;
mod egress;
mod executor;
mod feed;
mod gateway;
#[cfg(feature = "mutate")]
mod mutation;
mod openings;
mod repair;
mod replica;
mod restart;
mod sequencer;
mod shadow;
pub mod snapshot;
mod stored_pages;
mod supplier;
#[cfg(test)]
mod testing;
mod throttle;
pub mod trades;
mod wires;

pub use assemble::{
    Assembly, Handles, Member, MemberFound, MemberPorts, PortTypes, Ports, ReplicatorInputs,
    SINGLE_NODE_TERM, StartMode, assemble,
};
pub use authenticator::{
    Authenticator, AuthenticatorLinks, CLAIMS_PER_CYCLE, LogonFault, RefusedLogon,
};
pub use configuration::{Difference, Given, configuration};
pub use connection::{FromAuthenticator, FromEgress, ToAuthenticator, ToEgress};
pub use counts::{GatewayCounts, Occupancy, ReportCounts};
pub use egress::{
    Egress, EgressLinks, EgressStart, FetchLinks, REPORTS_PER_CYCLE, REQUESTS_PER_CYCLE,
    SpeakerLinks,
};
pub use executor::{Executor, WORK_PER_CYCLE};
pub use feed::{Feed, FeedHead, FeedHistory, FeedLinks, Rerequest};
pub use gateway::{
    AuthenticatorRings, BACKLOG_QUOTA, Gateway, GatewayLinks, HELD_BYTES, READ_BYTES_MAX, Waited,
};
pub use gavel_wire::server::decode_receive_time;
#[cfg(feature = "mutate")]
pub use mutation::Mutation;
pub use replica::{NoOrders, Replica, ReplicaParts};
pub use restart::{Loaded, PassedOver, Restart, StartRefusal, StartTimes, Vouched, load};
pub use sequencer::{
    COMMANDS_PER_CYCLE, MemberLinks, MemberTail, NextRecord, RestartCause, RestartRequest,
    Sequencer, SequencerLinks, StepGuard, TailLimits,
};
pub use shadow::history::HistoryState;
pub use shadow::search::HistoryStage;
pub use shadow::store::read::{ReportsFrom, StoredReports};
pub use shadow::store::scan::scan_reports;
pub use shadow::stores::{StoresFound, check_stores};
pub use shadow::{
    BLOCKS_PER_CYCLE, FETCHES_PER_CYCLE, NEWS_MAX, NewMachine, Shadow, ShadowCounts, ShadowLinks,
    ShadowNews, ShadowPorts, TruncationLinks,
};
pub use supplier::Supplier;
