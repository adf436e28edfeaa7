//! The private cluster of a benchmark: its start, its CPU time, and how far its shadows lag.

use crate::node;
use anyhow::{Result, anyhow, ensure};
use gavel_api::model::Status;
use gavel_command::pause::pause;
use gavel_lab::cluster::{ClusterSetup, PrivateCluster};
use gavel_lab::node::own_binary;
use std::path::Path;
use std::time::{Duration, Instant};

const LOOK_EVERY: Duration = Duration::from_millis(10);
const CATCH_UP_MAX: Duration = Duration::from_secs(120);

/// Starts nodes with this configuration and an admin API, and with their files in `folder`.
pub fn start(folder: &Path, nodes: u8, ack: &str, config: &str) -> Result<PrivateCluster> {
    let place = folder.canonicalize()?;
    let file = place.join("gavel.toml");
    std::fs::write(&file, format!("{config}\n[admin]\nlisten = \"127.0.0.1:0\"\n"))?;
    let dir = Some(place.join("nodes"));
    let setup = ClusterSetup { nodes, ack: ack.into(), dir, config: Some(file) };
    PrivateCluster::start_venue(&own_binary()?, &setup, None, "")
}

/// The CPU time of all threads of all nodes (ns).
pub fn cpu_ns(cluster: &PrivateCluster) -> Result<u64> {
    cluster.nodes().map(|(_, _, process)| node::cpu_ns(process, |_, _| true)).sum()
}

/// Waits until every node's shadow has applied all that is committed.
pub fn await_shadows(cluster: &PrivateCluster) -> Result<()> {
    let began = Instant::now();
    while lag(&statuses(cluster)?) > 0 {
        ensure!(began.elapsed() < CATCH_UP_MAX, "a shadow does not catch up");
        pause(LOOK_EVERY);
    }
    Ok(())
}

pub fn statuses(cluster: &PrivateCluster) -> Result<Vec<Status>> {
    let status = |address| {
        cluster.with_admin(address, |admin| {
            let answer = admin.send("GET /admin/status", &[], "").map_err(|it| anyhow!(it))?;
            Ok(serde_json::from_value(answer.json().map_err(|it| anyhow!("{it:?}"))?)?)
        })
    };
    cluster.addrs().into_iter().map(status).collect()
}

/// How many records the slowest shadow is behind the highest commit index.
#[must_use]
pub fn lag(nodes: &[Status]) -> u64 {
    let commit = |node: &Status| node.replication.commit_index;
    let highest = nodes.iter().map(commit).max().unwrap_or(0);
    nodes.iter().map(|it| highest - commit(it) + it.storage.shadow_lag_entries).max().unwrap_or(0)
}
