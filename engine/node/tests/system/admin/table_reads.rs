//! What operators' requests take from the matching thread in a venue with large tables.

use super::{Api, eventually, start};
use crate::support::{Client, client_frames};
use serde_json::{Value, json};

/// The instruments and the accounts with limits.
const ROWS: u32 = 300;
/// A few rows of the target, which a request may read again while it waits for its effect.
const OWN_ROWS_MAX: f64 = 30.0;

fn fill(api: &Api) {
    let instrument = |n| json!({ "name": format!("S{n}"), "tick": "0.01", "price_max": "1000" });
    let account = |id| json!({ "id": id, "limits": { "qty_max": id } });
    let venue = json!({
        "instrument": Vec::from_iter((0..ROWS).map(instrument)),
        "account": Vec::from_iter((1..=ROWS).map(account)),
        "firm": [{ "name": "alpha", "accounts": [1] }],
    });
    api.ok("PATCH /admin/venue", &venue.to_string());
}

/// Sends the request until it costs the executor at most `rows_max` rows. One attempt may not do:
/// on a busy host the shadow can be late, and the executor then scans the tables in its place.
#[track_caller]
fn within(api: &Api, rows_max: f64, request: &str, body: &Value) -> Value {
    let rows = || api.metric("/metrics", "gavel_executor_rows_read_total");
    let body = if body.is_null() { String::new() } else { body.to_string() };
    let mut answer = Value::Null;
    let mut attempts = 0;
    eventually(request, || {
        let before = rows();
        answer = api.ok(request, &body);
        let read = rows() - before;
        attempts += 1;
        assert!(read <= rows_max || attempts < 10, "{request} {body} reads {read} rows");
        read <= rows_max
    });
    answer
}

#[test]
fn a_control_reads_only_its_targets_rows_and_a_scrape_reads_none() {
    let (_place, node, api) = start("");
    let mut client = Client::begin(node.address, 1);
    client.send(&client_frames::bid(1));
    client.hear_report(1);
    fill(&api);
    let session = api.ok("GET /admin/sessions", "")["sessions"][0]["id"].take();
    let own = |request: &str, body| within(&api, OWN_ROWS_MAX, request, &body);

    assert_eq!(
        own("POST /admin/mass_cancel?dry_run=true", json!({ "scope": "venue" }))["cancelled"],
        1
    );
    own("POST /admin/stop_accepting_orders", json!({ "scope": "venue" }));
    own("POST /admin/symbols/S7/phase", json!({ "phase": "halt" }));
    own("PUT /admin/limits/200", json!({ "qty_max": 5 }));
    assert_eq!(own("GET /admin/limits/200", Value::Null)["limits"]["qty_max"], 5);
    assert_eq!(own("GET /admin/limits/201", Value::Null)["limits"]["qty_max"], 201);
    own(&format!("POST /admin/session/{}/disconnect", session.as_str().unwrap()), Value::Null);
    let targets = [
        ("symbol", json!("S9")),
        ("firm", json!("alpha")),
        ("member", json!(250)),
        ("session", session),
    ];
    let switches = targets.map(|(scope, target)| json!({ "scope": scope, "target": target }));
    for switch in &switches {
        own("POST /admin/kill_switch", switch.clone());
        assert_eq!(own("POST /admin/kill_switch", switch.clone())["changed"], false, "{switch}");
        own("POST /admin/mass_cancel", switch.clone());
    }

    let read = |path| within(&api, 0.0, &format!("GET {path}"), &Value::Null);
    assert_eq!(read("/admin/kill_switch")["kill_switches"], json!(switches));
    assert_eq!(read("/admin/status")["venue"]["halted"], json!(["S7"]));
    for path in ["/metrics", "/healthz", "/admin/symbols", "/admin/sessions", "/admin/limits"] {
        read(path);
    }
}
