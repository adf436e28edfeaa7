//! A directory node: etcd's API over gRPC and JSON, and the binary protocol, on one port.
//!
//! Inputs -> outputs: a command line -> a serving process and its exit status.
//! Invariants: one thread runs the service and all connections; consensus runs on another.
//! Limits: those of gavel-directory, and the buffers in service_channel.rs.
//! Not here: what requests mean (gavel-directory), the node's life cycle (gavel-node).
#![forbid(unsafe_code)]

mod binary_protocol_connection;
mod caller_authentication;
mod etcd_call;
mod grpc;
mod health_issues;
mod http;
mod http2;
mod http2_authority_header;
mod json_gateway;
mod json_transcoding;
mod listen;
mod locks_and_elections;
mod metrics;
mod node_status_and_members;
mod probes;
mod roles;
mod service_channel;
mod shared_state;
mod write_forwarding;

use caller_authentication::Access;
use gavel_config::DirectoryServerSettings;
use gavel_contract::ReplicatedLog;
use gavel_directory::service::{Identity, Service};
use gavel_directory::{Directory, Quota};
use gavel_node::cli::Start;
use gavel_node::directory_server_credentials::{self, Loaded};
use gavel_node::matching_node::Failure;
use gavel_node::{directory_node, exit};
use gavel_pipeline::Replica;
use listen::{Order, Running};
use std::ffi::OsString;
use std::hash::{BuildHasher, RandomState};
use std::net::SocketAddr;
use std::process::ExitCode;
use std::task::Waker;

/// Flags that override the keys of the same name in `[directory_server]`.
#[derive(Clone, Copy, Debug, Default)]
pub struct QuotaFlags {
    pub quota_mib: Option<u32>,
    pub history_mib: Option<u32>,
}

impl QuotaFlags {
    fn access(self, mut files: Loaded) -> Access {
        let settings = &mut files.settings;
        settings.quota_mib = self.quota_mib.unwrap_or(settings.quota_mib);
        settings.history_mib = self.history_mib.unwrap_or(settings.history_mib);
        Access::new(files)
    }
}

fn configure(service: &mut Service<Replica<Directory>>, settings: &DirectoryServerSettings) {
    let [live_bytes, history_bytes] =
        [settings.quota_mib, settings.history_mib].map(|mib| u64::from(mib) << 20);
    service.configure(Quota { live_bytes, history_bytes }, settings.progress_ms.into());
}

struct Server<'a> {
    start: &'a Start,
    flags: QuotaFlags,
    running: Running,
}

impl directory_node::Service for Server<'_> {
    fn address(&self) -> SocketAddr {
        self.running.address
    }

    fn waker(&self) -> Waker {
        self.running.waker.clone()
    }

    fn reload(&self) -> Result<(), String> {
        let files = directory_server_credentials::read_again(self.start);
        let files = files.map_err(|error| format!("{error} Nothing was reloaded."))?;
        let is_done = self.running.order(Order::Reload(self.flags.access(files).into()));
        let late = "The service is busy, and has not taken the new files yet. Reload again.";
        is_done.ok_or(late.into())
    }

    fn drain(&self) {
        self.running.order(Order::Drain);
    }
}

/// Runs a node with gaveld's command line; returns when it has stopped.
pub fn run(args: impl IntoIterator<Item = OsString>, flags: QuotaFlags) -> ExitCode {
    let check = directory_server_credentials::check_exposure;
    gavel_node::cli::run_with(args.into_iter().collect(), check, &|start| serve(start, flags))
}

fn serve(start: &Start, flags: QuotaFlags) -> Result<(), Failure> {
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
        return Err(usage(
            "a directory has no order sessions: replace sessions.keys by directory_server.users",
        ));
    }
    let identity = Identity {
        cluster_id: xxhash_rust::xxh3::xxh3_64(cluster.name.as_bytes()),
        member_id: cluster.plan.node.0.into(),
        origin: RandomState::new().hash_one(0) >> 1,
        quota: Quota::DEFAULT,
    };
    let files = directory_server_credentials::check_exposure(start)
        .and_then(|()| directory_server_credentials::read(start))
        .map_err(|error| usage(&error.to_string()))?;
    let address = start.settings.listen;
    let data = &start.settings.data_dir;
    let service: directory_node::StartService<'_> = Box::new(|mut hosted| {
        let is_empty = hosted.replica.machine().usage().revision == 1;
        let joining_file =
            health_issues::mark_joining(data, is_empty).map_err(|error| Failure {
                code: exit::DIRECTORY,
                what: format!("cannot write in {}: {error}", data.display()),
            })?;
        let running = listen::start((address, flags.access(files)), hosted, identity, joining_file);
        let running = running.map_err(|error| Failure {
            code: exit::ADDRESS,
            what: format!("cannot serve clients on {address}: {error}. Name another with --listen"),
        })?;
        Ok(Box::new(Server { start, flags, running }))
    });
    directory_node::serve(start, service)
}
