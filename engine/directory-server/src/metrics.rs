//! A directory node's metrics, in Prometheus' text format.

use crate::hub::Hub;
use gavel_admin::histogram::{BOUNDS, Histogram};
use gavel_contract::ReplicatedLog;
use gavel_directory::Error;
use gavel_directory::protocol::Reply;
use std::collections::BTreeMap;
use std::fmt::{Display, Write};
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

/// Upper bounds of the latency histograms (microseconds).
#[rustfmt::skip]
const LATENCY_US: [u64; BOUNDS] = [
    25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000,
    1_000_000, 2_000_000, 3_000_000, 5_000_000, 7_000_000,
];

/// Refusals and latencies of clients' requests.
pub(crate) struct Tally {
    /// By the error's number.
    errors: BTreeMap<u64, u64>,
    /// Of reads, and of writes.
    latency_us: [Histogram; 2],
}

impl Default for Tally {
    fn default() -> Self {
        Self { errors: BTreeMap::new(), latency_us: [Histogram::new(LATENCY_US); 2] }
    }
}

impl Tally {
    pub(crate) fn count(&mut self, error: Error) {
        *self.errors.entry(error as u64).or_default() += 1;
    }

    /// Waits for locks are not latency, and refusals have their own count.
    pub(crate) fn time(&mut self, reply: &Reply, taken: Duration) {
        let kind = match reply {
            Reply::Range(_) | Reply::Get(_) => 0,
            Reply::Put(_) | Reply::Delete(_) | Reply::Txn(_) => 1,
            Reply::Grant(_) | Reply::Revoke(_) | Reply::KeepAlive(_) => 1,
            _ => return,
        };
        self.latency_us[kind].record(taken.as_micros() as u64, 1);
    }
}

/// The hot keys are shown only with `shows_keys`.
pub(crate) fn render(hub: &Hub, shows_keys: bool) -> String {
    let mut text = store(hub);
    node(hub, &mut text);
    requests(&hub.mailboxes.borrow().tally, &mut text);
    let hot_keys = hub.service.borrow().hot_keys().into_iter().filter(|_| shows_keys);
    let hot_keys = hot_keys.map(|(key, reads)| {
        let label = key.escape_ascii().to_string().replace('\\', "\\\\").replace('"', "\\\"");
        (format!("{{key=\"{label}\"}}"), reads)
    });
    family(&mut text, "hot_key_reads", "Estimated recent reads of the hottest keys.", hot_keys);
    text
}

fn store(hub: &Hub) -> String {
    let mut service = hub.service.borrow_mut();
    let (counts, log) = (service.counts(), service.log());
    let (quota, is_full) = (log.machine().quota(), log.machine().is_full());
    let (usage, now, buffered) =
        (log.machine().usage(), log.leadership(), hub.mailboxes.borrow().buffered);
    let mut text = String::new();
    for (name, help, value) in [
        ("has_leader", "1 if a leader is known.", u64::from(now.leader.is_some())),
        ("is_leader", "1 on the leader.", now.leads.into()),
        ("term", "The newest term.", now.term.0),
        ("revision", "The newest revision.", usage.revision as u64),
        ("compacted_revision", "The oldest readable revision.", usage.compacted.max(0) as u64),
        ("keys", "Live keys.", usage.keys as u64),
        ("leases", "Live leases.", usage.leases as u64),
        ("live_bytes", "Memory of live keys and leases.", usage.live_bytes as u64),
        ("history_bytes", "Memory of older versions.", usage.history_bytes as u64),
        ("quota_bytes", "The limit of live_bytes.", quota.live_bytes),
        ("history_quota_bytes", "The limit of history_bytes.", quota.history_bytes),
        ("store_full", "1 while writes are refused for the quota.", is_full.into()),
        ("disk_full", "1 while the log cannot be written.", log.is_disk_full().into()),
        ("applied_index", "The last record that this node has applied.", log.applied().1.0),
        ("watchers", "Watchers on this node.", counts.watchers as u64),
        ("connections", "Open connections.", hub.connections.get() as u64),
        ("buffered_bytes", "Responses that clients have not read.", buffered as u64),
        (
            "receiving_bytes",
            "Requests that have arrived in part.",
            hub.receiving.load(Relaxed) as u64,
        ),
        ("reads_total", "Reads answered by this node.", counts.reads),
        ("writes_total", "Writes taken by this node.", counts.writes),
        ("events_total", "Watch events sent by this node.", counts.events),
    ] {
        family(&mut text, name, help, [("", value)]);
    }
    text
}

fn node(hub: &Hub, text: &mut String) {
    let findings = crate::findings::all(hub).into_iter().map(|it| {
        let severity = format!("{:?}", it.severity).to_lowercase();
        (format!("{{code=\"{}\",severity=\"{severity}\"}}", it.code), 1)
    });
    family(text, "problem", "1 for each finding of this node.", BTreeMap::from_iter(findings));
    let expiry = hub.access.borrow().files.tls.as_ref().and_then(|tls| tls.expiry_time);
    let help = "When the port's certificate expires (Unix time).";
    family(text, "certificate_expiry_seconds", help, expiry.map(|time| ("", time)));
    let Some(member) = &*hub.member.borrow() else { return };
    let applied = hub.service.borrow_mut().log().applied().1.0;
    let help = "Committed records that this node knows of and has not applied.";
    family(text, "apply_lag_records", help, [("", member.commit.saturating_sub(applied))]);
    let peers = || member.peers.iter().map(|peer| (format!("{{peer=\"{}\"}}", peer.node), peer));
    let help = "On the leader: records that a member has not received.";
    family(text, "peer_lag_records", help, peers().map(|(label, peer)| (label, peer.behind)));
    let help = "On the leader: 1 if a member answers heartbeats.";
    family(text, "peer_up", help, peers().map(|(label, peer)| (label, u8::from(peer.answers))));
}

fn requests(tally: &Tally, text: &mut String) {
    // Every series exists from the start, so that a rate sees the first refusal.
    let errors = Error::ALL.iter().map(|error| {
        let code = tonic::Code::from_i32(error.grpc_code().into());
        let count = tally.errors.get(&(*error as u64)).copied().unwrap_or(0);
        (format!("{{error=\"{error:?}\",code=\"{code:?}\"}}"), count)
    });
    family(text, "errors_total", "Requests and streams that ended with an error.", errors);
    let name = "request_duration_seconds";
    let help = "From a request to its response. A binary connection times one request at a time.";
    describe(text, name, help, "histogram");
    for (kind, histogram) in ["read", "write"].iter().zip(&tally.latency_us) {
        let mut line = |part: &str, more: &str, value: &dyn Display| {
            let _ =
                writeln!(text, "gavel_directory_{name}_{part}{{kind=\"{kind}\"{more}}} {value}");
        };
        let mut below = 0;
        for (bound, count) in histogram.bounds.iter().zip(histogram.counts) {
            below += count;
            line("bucket", &format!(",le=\"{}\"", *bound as f64 / 1e6), &below);
        }
        line("bucket", ",le=\"+Inf\"", &histogram.count);
        line("sum", "", &(histogram.sum as f64 / 1e6));
        line("count", "", &histogram.count);
    }
}

/// A counter or a gauge. Each series is its labels in braces, or nothing, and its value.
fn family(
    text: &mut String,
    name: &str,
    help: &str,
    series: impl IntoIterator<Item = (impl Display, impl Display)>,
) {
    describe(text, name, help, if name.ends_with("_total") { "counter" } else { "gauge" });
    for (labels, value) in series {
        let _ = writeln!(text, "gavel_directory_{name}{labels} {value}");
    }
}

fn describe(text: &mut String, name: &str, help: &str, kind: &str) {
    let _ = writeln!(text, "# HELP gavel_directory_{name} {help}");
    let _ = writeln!(text, "# TYPE gavel_directory_{name} {kind}");
}
