//! A directory node: etcd's API over gRPC and JSON, and the binary protocol, on one port.
//!
//! Inputs -> outputs: a command line -> a serving process and its exit status.
//! Invariants: one thread runs the service and all connections; consensus runs on another.
//! Limits: those of gavel-directory, and the buffers in hub.rs.
//! Not here: what requests mean (gavel-directory), the node's life cycle (gavel-node).
#![forbid(unsafe_code)]

mod authority;
mod binary;
mod concurrency;
mod exchange;
mod forward;
mod grpc;
mod http1;
mod hub;
mod json;
mod listen;
mod maintenance;
mod metrics;

use gavel_directory::Quota;
use gavel_directory::service::Identity;
use gavel_node::boot::Failure;
use gavel_node::cli::Start;
use gavel_node::{exit, hosted};
use std::ffi::OsString;
use std::hash::{BuildHasher, RandomState};
use std::process::ExitCode;

/// Runs a node with gaveld's command line; returns when it has stopped.
pub fn run(args: impl IntoIterator<Item = OsString>, quota: Quota) -> ExitCode {
    gavel_node::cli::run_with(args, |start| serve(&start, quota))
}

fn serve(start: &Start, quota: Quota) -> Result<(), Failure> {
    let usage = |what: &str| Failure { code: exit::USAGE, what: what.into() };
    let Some(cluster) = &start.settings.cluster else {
        return Err(usage(
            "a directory node needs a [cluster] section, also if it is the only node. \
             `gavel directory up --dir DIR` writes such files",
        ));
    };
    if start.topology.tiles.len() != 1 {
        return Err(usage("a directory node has one tile: set node.topology to \"shared\""));
    }
    if start.settings.keys.is_some() {
        return Err(usage("the directory does not authenticate clients: remove sessions.keys"));
    }
    let identity = Identity {
        cluster_id: xxhash_rust::xxh3::xxh3_64(cluster.name.as_bytes()),
        member_id: cluster.plan.node.0.into(),
        origin: RandomState::new().hash_one(0) >> 1,
        quota,
    };
    let address = start.settings.listen;
    hosted::serve(start, |hosted| {
        listen::start(address, hosted, identity).map_err(|error| Failure {
            code: exit::ADDRESS,
            what: format!("cannot serve clients on {address}: {error}. Name another with --listen"),
        })
    })
}
