//! A directory node's metrics, in Prometheus' text format.

use crate::hub::Hub;
use gavel_contract::ReplicatedLog;
use std::fmt::Write;

pub(crate) fn render(hub: &Hub) -> String {
    let mut service = hub.service.borrow_mut();
    let (counts, hot_keys, log) = (service.counts(), service.hot_keys(), service.log());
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
        ("watchers", "Watchers on this node.", counts.watchers as u64),
        ("connections", "Open connections.", hub.connections.get() as u64),
        ("buffered_bytes", "Responses that clients have not read.", buffered as u64),
        ("receiving_bytes", "Requests that have arrived in part.", hub.receiving.get() as u64),
        ("reads_total", "Reads answered by this node.", counts.reads),
        ("writes_total", "Writes taken by this node.", counts.writes),
        ("events_total", "Watch events sent by this node.", counts.events),
    ] {
        describe(&mut text, name, help);
        let _ = writeln!(text, "gavel_directory_{name} {value}");
    }
    describe(&mut text, "hot_key_reads", "Estimated recent reads of the hottest keys.");
    for (key, reads) in hot_keys {
        let label = key.escape_ascii().to_string().replace('\\', "\\\\").replace('"', "\\\"");
        let _ = writeln!(text, "gavel_directory_hot_key_reads{{key=\"{label}\"}} {reads}");
    }
    text
}

fn describe(text: &mut String, name: &str, help: &str) {
    let kind = if name.ends_with("_total") { "counter" } else { "gauge" };
    let _ = writeln!(text, "# HELP gavel_directory_{name} {help}");
    let _ = writeln!(text, "# TYPE gavel_directory_{name} {kind}");
}
