//! The alert rules and the dashboard against promtool, the runbook and a real node.

use crate::venue::{Venue, trade};
use serde_json::{Value, json};
use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;
use std::process::Command;

pub(crate) const RULES: &str = include_str!("../../../monitoring/alerts.yml");
const RULE_TESTS: &str = include_str!("../../../monitoring/alerts_test.yml");
pub(crate) const DASHBOARD: &str = include_str!("../../../monitoring/dashboard.json");
const RUNBOOK: &str = include_str!("../../../../docs/operating/monitoring.md");

#[test]
fn every_alert_has_a_test_and_a_section_of_the_runbook() {
    let alerts: Vec<&str> = RULES.split("- alert: ").skip(1).collect();
    assert_eq!(alerts.len(), RUNBOOK.matches("\n### Gavel").count());
    for rule in alerts {
        let name = rule.lines().next().unwrap();
        assert!(RULE_TESTS.contains(&format!("alertname=\"{name}\"")), "{name} has no test");
        assert!(RUNBOOK.contains(&format!("\n### {name}\n")), "{name} is not in the runbook");
        assert!(rule.contains(&format!("monitoring.md#{}\n", name.to_lowercase())), "{rule}");
    }
}

#[test]
fn promtool_passes_the_rules_and_parses_the_dashboards_queries() {
    let dashboard: Value = serde_json::from_str(DASHBOARD).unwrap();
    let panels = dashboard["panels"].as_array().unwrap();
    let targets = panels.iter().flat_map(|panel| panel["targets"].as_array().unwrap());
    let rules = targets.enumerate().map(|(at, target)| {
        let query = target["expr"].as_str().unwrap().replace("$__rate_interval", "1m");
        json!({ "record": format!("query_{at}"), "expr": query })
    });
    let mut queries = tempfile::NamedTempFile::new().unwrap();
    let group = json!({ "name": "dashboard", "rules": rules.collect::<Value>() });
    write!(queries, "{}", json!({ "groups": [group] })).unwrap();
    let tests = concat!(env!("CARGO_MANIFEST_DIR"), "/../monitoring/alerts_test.yml");
    for (verb, file) in [("test", tests.as_ref()), ("check", queries.path())] {
        let ended = match Command::new("promtool").args([verb, "rules"]).arg(file).output() {
            Err(error) if error.kind() == ErrorKind::NotFound => {
                return eprintln!("SKIPPED: promtool is not installed");
            }
            ended => ended.unwrap(),
        };
        assert!(ended.status.success(), "{}", String::from_utf8_lossy(&ended.stderr));
    }
}

#[test]
fn a_real_node_exports_every_metric_of_the_rules_and_the_dashboard() {
    let venue = Venue::new();
    let node = venue.node("data");
    trade(node.addr(), "buy 1 @ 5");
    let url = std::fs::read_to_string(venue.path("data/admin.url")).unwrap();
    let host = url.trim().trim_start_matches("http://");
    let mut stream = TcpStream::connect(host).unwrap();
    let mut page = String::new();
    write!(stream, "GET /metrics HTTP/1.0\r\nHost: {host}\r\n\r\n").unwrap();
    stream.read_to_string(&mut page).unwrap();
    let text = [RULES, DASHBOARD].concat();
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    // The tests of the directory, the feed and the FIX gateway look for their metrics.
    let others = ["gavel_directory_", "gavel_feed_", "gavel_fix_"];
    let words = words.filter(|word| !others.iter().any(|prefix| word.starts_with(prefix)));
    for name in words.filter(|word| word.starts_with("gavel_") || word.starts_with("process_")) {
        // A single node declares the metrics of peers, backups and certificates without samples.
        let forms = [format!("# TYPE {name} "), format!("\n{name}{{")];
        assert!(forms.iter().any(|form| page.contains(form)), "{name} is not in {page}");
    }
    assert!(page.contains(r#"gavel_order_latency_seconds_bucket{stage="total",le="0.001"}"#));
}
