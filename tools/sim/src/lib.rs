//! A deterministic simulator. It runs production's nodes on one thread in virtual time, with
//! simulated disks, networks, clocks and clients, and injects faults that one seed decides.
//!
//! | module | what runs in it |
//! |---|---|
//! | [`node`] | one matching node |
//! | [`venue`] | a cluster of matching nodes |
//! | [`directory`] | a cluster of directory nodes |
//! | [`fix`] | FIX gateways |
//! | [`script`] | the consensus core alone, in written scenarios and random traces |
//! | [`shared`] | the clients, ports and checkers that several of these worlds use |
//!
//! Inputs -> outputs: a [`Trial`] (profile, seed, optional planted bug) -> an [`Outcome`].
//! Invariants: the same trial gives the same events, bit for bit. Faults stay within the fault
//! model unless a profile says otherwise, so every violation is a bug.
//! Not here: threads, real time, real disks and sockets.
//! Source: TigerBeetle's VOPR and FoundationDB's simulation for the idea.
#![forbid(unsafe_code)]

mod catalog;
pub mod cli;
pub mod directory;
pub mod fix;
pub mod node;
pub mod regressions;
pub mod script;
pub mod shared;
mod trial;
pub mod venue;

pub use catalog::{Bug, Kind};
pub use shared::outcome::Outcome;
pub use trial::Trial;
