//! Writes the manual's table of a node's metrics, from the page that a node serves.

use gavel_api::model::{Bypass, Feed, FeedChannel, Status};
use serde_json::{from_value, json};
use std::collections::BTreeMap;

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/metrics.md");
const HEAD: &str = "| metric and labels | type | is |\n|---|---|---|\n";

/// A status with one entry in each list, so that every family with labels has a sample.
fn full_status() -> Status {
    let one = || BTreeMap::from([(String::new(), 0)]);
    let issue = json!([{"code": "", "severity": "warning", "summary": "", "action": ""}]);
    let ring = json!([{"name": "", "used_slots": 0, "depth_slots": 1, "full_samples": 0}]);
    let agent = json!([{"agent": "", "thread": "", "busy_ratio": 0, "stalled": false}]);
    let channel = FeedChannel { requests: one(), snapshots: one(), ..FeedChannel::default() };
    let mut status = Status {
        issues: from_value(issue).unwrap(),
        rings: from_value(ring).unwrap(),
        agents: from_value(agent).unwrap(),
        latency: vec![Default::default()],
        bypass: vec![Bypass { orders: Some(Default::default()), ..Bypass::default() }],
        feed: Some(Feed { channels: vec![channel], ..Feed::default() }),
        ..Status::default()
    };
    status.venue.tables = from_value(json!([{"table": "rows", "used": 0, "capacity": 1}])).unwrap();
    status.venue.ledger.assets.push(Default::default());
    status.replication.peers.push(Default::default());
    status.totals.accepted = one();
    status.totals.reject_reasons = one();
    status.host.clock_offset_seconds = Some(0.0);
    status
}

/// The manual's row for one metric family, made from the family's Prometheus text after `# HELP `.
fn row(family: &str) -> String {
    let mut lines = family.lines();
    let (name, help) = lines.next().unwrap().split_once(' ').unwrap();
    let kind = lines.next().unwrap().rsplit(' ').next().unwrap();
    // Take the labels from the last sample: in a histogram that is the count, which has no `le`.
    let labels = lines.next_back().and_then(|it| it.split_once('{')).map(|(_, pairs)| {
        let names: Vec<_> = pairs.split(',').map(|it| it.split_once('=').unwrap().0).collect();
        format!("{{{}}}", names.join(","))
    });
    format!("| `{name}{}` | {kind} | {help} |\n", labels.unwrap_or_default())
}

#[test]
fn the_manual_lists_every_metric_of_a_node() {
    let served = super::page(&full_status(), [0; 2]).into_string();
    let rows: String = served.split("# HELP ").skip(1).map(row).collect();
    let page = std::fs::read_to_string(PAGE).unwrap();
    let (before, rest) = page.split_once(HEAD).unwrap();
    let after: String = rest.split_inclusive('\n').skip_while(|it| it.starts_with('|')).collect();
    let current = [before, HEAD, &rows, &after].concat();
    if std::env::var("GAVEL_GOLDEN").is_ok_and(|value| value == "write") {
        return std::fs::write(PAGE, current).unwrap();
    }
    let rewrite = "GAVEL_GOLDEN=write cargo test -p gavel-admin every_metric";
    assert!(page == current, "docs/reference/metrics.md is stale. Write it again: {rewrite}");
}
