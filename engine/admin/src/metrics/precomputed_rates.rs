//! `/metrics/compat`: ready-made rates and averages without labels, for monitoring systems that
//! do not compute them.

use super::reply;
use crate::authenticated_request::{Call, Reply};
use crate::handler_state::Api;
use gavel_api::{Problem, Text};

pub(crate) fn compat(api: &Api, _: &Call) -> Result<Reply, Problem> {
    let status = api.node.status();
    let rates = &status.rates;
    let view = &status.replication;
    let totals = &status.totals;
    let latency = status.latency.first().cloned().unwrap_or_default();
    let ok: u64 = view.peers.iter().map(|peer| peer.appends_ok).sum();
    let failed: u64 = view.peers.iter().map(|peer| peer.appends_failed).sum();
    let success = if failed == 0 { 1.0 } else { ok as f64 / (ok + failed) as f64 };
    let state = match view.role.as_str() {
        "follower" => 0,
        "leader" | "single" => 2,
        _ => 1,
    };
    let mut page = Text::default();
    page.gauge("orders_per_second", "Orders, cancels and replaces.").value(rates.orders_per_s);
    page.gauge("avg_latency_us", "Mean, from read to sent.").value(latency.mean_us);
    page.gauge("p99_latency_us", "99th percentile, from read to sent.").value(latency.p99_us);
    page.gauge("wal_write_latency_us", "Mean time of a durable write.").value(rates.wal_write_us);
    page.gauge("replication_queue_size", "Records not replicated.").value(view.queue_entries);
    page.gauge("replication_lag_ms", "Age of the oldest of them.").value(view.lag_seconds * 1e3);
    page.gauge("replication_success_rate", "Share of appends acknowledged, 0 to 1.").value(success);
    page.counter("failed_replications", "Appends that peers rejected.").value(failed);
    page.counter("replication_received_count", "Records received.").value(totals.received_entries);
    page.counter("replication_applied_count", "Records applied.").value(totals.applied_entries);
    page.gauge("cpu_usage_percent", "Of the process; 100 is one core.").value(rates.cpu_percent);
    page.gauge("memory_usage_mb", "Resident memory (MiB).").value(status.host.resident_bytes >> 20);
    page.gauge("disk_io_wait_percent", "I/O wait of the host.").value(rates.io_wait_percent);
    page.gauge("network_bandwidth_mbps", "Client traffic in both directions (Mbit/s).")
        .value(rates.network_bytes_per_s * 8e-6);
    page.gauge("raft_term", "The term.").value(view.term);
    page.gauge("raft_state", "0 follower, 1 candidate, 2 leader.").value(state);
    for (names, help, value) in [
        (["commit_index", "raft_commit_index"], "Last committed record.", view.commit_index),
        (["last_applied", "raft_last_applied"], "Last applied record.", view.applied_index),
        (["log_size", "raft_log_size"], "Records after the snapshot.", status.storage.log_entries),
    ] {
        names.into_iter().for_each(|name| page.gauge(name, help).value(value));
    }
    page.gauge("node_health_status", "1 if nothing critical is wrong.").flag(status.healthy);
    page.gauge("last_heartbeat_time", "Newest message from a peer (Unix seconds); 0 if none.")
        .value(view.last_heartbeat_time.unwrap_or_default());
    Ok(reply(page))
}
