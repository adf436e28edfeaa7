//! A directory node's metrics, in Prometheus' text format.

use crate::shared_state::Hub;
use gavel_api::Text;
use gavel_api::histogram::{BOUNDS, Histogram};
use gavel_contract::ReplicatedLog;
use gavel_directory::Error;
use gavel_directory::protocol::Reply;
use std::collections::{BTreeMap, BTreeSet};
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
    /// Refusal counts, keyed by error number.
    errors: BTreeMap<u64, u64>,
    /// The latency histograms of reads and of writes.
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

    /// Records the latency of a read or a write. Other replies, such as a wait for a lock, are not
    /// timed.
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

/// Renders the metrics. The most frequently read keys are included only with `shows_keys`.
pub(crate) fn render(hub: &Hub, shows_keys: bool) -> String {
    let mut page = Text::with_prefix("gavel_directory_");
    store(hub, &mut page);
    node(hub, &mut page);
    requests(&hub.mailboxes.borrow().tally, &mut page);
    page.gauge("hot_key_reads", "Estimated recent reads of the hottest keys.");
    for (key, reads) in hub.service.borrow().hot_keys().into_iter().filter(|_| shows_keys) {
        page.labelled(&[("key", &key.escape_ascii().to_string())], reads);
    }
    page.into_string()
}

fn store(hub: &Hub, page: &mut Text) {
    let mut service = hub.service.borrow_mut();
    let counts = service.counts();
    let log = service.log();
    let quota = log.machine().quota();
    let is_full = log.machine().is_full();
    let usage = log.machine().usage();
    let now = log.leadership();
    let buffered = hub.mailboxes.borrow().buffered;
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
        match name.ends_with("_total") {
            true => page.counter(name, help).value(value),
            false => page.gauge(name, help).value(value),
        }
    }
}

fn node(hub: &Hub, page: &mut Text) {
    let issues = crate::health_issues::all(hub).into_iter();
    let issues = issues.map(|it| (it.code, format!("{:?}", it.severity).to_lowercase()));
    page.gauge("problem", "1 for each health issue of this node.");
    for (code, severity) in BTreeSet::from_iter(issues) {
        page.labelled(&[("code", &code), ("severity", &severity)], 1);
    }
    let expiry = hub.access.borrow().files.tls.as_ref().and_then(|tls| tls.expiry_time);
    let help = "When the port's certificate expires (Unix time).";
    page.gauge("certificate_expiry_seconds", help).optional(expiry);
    let Some(member) = &*hub.member.borrow() else { return };
    let applied = hub.service.borrow_mut().log().applied().1.0;
    let help = "Committed records that this node knows of and has not applied.";
    page.gauge("apply_lag_records", help).value(member.commit_index.saturating_sub(applied));
    page.gauge("peer_lag_records", "On the leader: records that a member has not received.");
    for peer in &member.peers {
        page.labelled(&[("peer", &peer.node.to_string())], member.behind(peer));
    }
    page.gauge("peer_up", "On the leader: 1 if a member answers heartbeats.");
    for peer in &member.peers {
        page.labelled(&[("peer", &peer.node.to_string())], u8::from(!peer.silent));
    }
}

fn requests(tally: &Tally, page: &mut Text) {
    page.counter("errors_total", "Requests and streams that ended with an error.");
    // Every series exists from the start, so that a rate sees the first refusal.
    for error in Error::ALL {
        let code = tonic::Code::from_i32(error.grpc_code().into());
        let count = tally.errors.get(&(*error as u64)).copied().unwrap_or(0);
        page.labelled(&[("error", &format!("{error:?}")), ("code", &format!("{code:?}"))], count);
    }
    let help = "From a request to its response. A binary connection times one request at a time.";
    page.histogram("request_duration_seconds", help);
    for (kind, histogram) in ["read", "write"].iter().zip(&tally.latency_us) {
        page.buckets(&[("kind", kind)], histogram, 1e6);
    }
}
