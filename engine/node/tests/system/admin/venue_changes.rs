//! Changes of the venue, judged by what a trading client receives.

use super::{Api, eventually, start};
use crate::support::{Client, NO_HURRY_MS, client_frames, uuid};
use gavel_types::{OrderRejectReason, Side, TerminationCode};
use gavel_wire::server::SequencedBody;
use serde_json::json;
use std::assert_matches;

const VENUE: &str = r#"{"scope":"venue"}"#;
const KILLED: Option<OrderRejectReason> = Some(OrderRejectReason::Killed);

/// Sends a bid; returns why it was rejected, if it was.
pub(super) fn bid(client: &mut Client, id: u64, qty: u64) -> Option<OrderRejectReason> {
    client.send(&client_frames::order(id, Side::Buy, client_frames::ticks(1), qty));
    match client.hear_next().report().body {
        SequencedBody::New(_) => None,
        SequencedBody::Rejected(exec) => OrderRejectReason::from_code(exec.order.detail),
        other => panic!("{other:?}"),
    }
}

fn hear_canceled(client: &mut Client) {
    let heard = client.hear_next();
    assert_matches!(heard.report().body, SequencedBody::Canceled(_), "{heard:?}");
}

#[test]
fn a_stop_rejects_orders_and_allows_cancels() {
    let (_place, node, api) = start("");
    let mut client = Client::begin(node.address, 1);
    let mut other = Client::begin(node.address, 2);
    assert_eq!(api.ok("POST /admin/stop_accepting_orders?dry_run=true", "")["changed"], true);
    assert_eq!(bid(&mut client, 1, 1), None);
    assert_eq!(api.ok("POST /admin/stop_accepting_orders", "")["changed"], true);
    assert_eq!(api.ok("POST /admin/stop_accepting_orders", "")["changed"], false);
    assert_eq!(bid(&mut client, 2, 1), KILLED);
    client.send(&client_frames::cancel(3, 1));
    hear_canceled(&mut client);
    api.ok("POST /admin/stop_accepting_orders", r#"{"scope":"session","target":1}"#);
    api.ok("POST /admin/start_accepting_orders", "");
    assert_eq!((bid(&mut client, 4, 1), bid(&mut other, 1, 1)), (None, KILLED));
}

#[test]
fn starting_orders_does_not_release_a_kill_switch() {
    let (_place, node, api) = start("");
    let mut client = Client::begin(node.address, 1);
    // More orders than one step of a mass cancel takes.
    client.send(&(1..=300).flat_map(client_frames::bid).collect::<Vec<u8>>());
    (1..=300).for_each(|number| drop(client.hear_report(number)));
    assert_eq!(api.status("POST /admin/kill_switch", ""), 400, "the scope has no default");
    assert_eq!(api.ok("POST /admin/kill_switch", VENUE)["cancelled"], 300);
    (0..300).for_each(|_| hear_canceled(&mut client));
    api.ok("POST /admin/start_accepting_orders", "");
    api.ok("POST /admin/mass_cancel", VENUE);
    assert_eq!(bid(&mut client, 301, 1), KILLED);
    api.ok("DELETE /admin/kill_switch", VENUE);
    assert_eq!(bid(&mut client, 302, 1), None);
}

#[test]
fn stops_switches_and_limits_come_back_from_the_log_and_from_a_snapshot() {
    let (place, mut node, api) = start("");
    let _client = Client::begin(node.address, 1);
    let switch = json!({ "scope": "member", "target": 7 });
    api.ok("POST /admin/stop_accepting_orders", "");
    api.ok("POST /admin/stop_accepting_orders", r#"{"scope":"session","target":0}"#);
    api.ok("POST /admin/kill_switch", &switch.to_string());
    let last = api.ok("PUT /admin/limits/8", r#"{"collar":"0.250"}"#)["index"].as_u64();
    for _ in ["from the log", "from the snapshot"] {
        node.kill();
        node = place.start();
        let api = Api::of(&place);
        assert_eq!(api.ok("GET /admin/kill_switch", "")["kill_switches"], json!([switch]));
        assert_eq!(api.ok("GET /admin/limits/8", "")["limits"]["collar"], "0.25");
        assert_eq!(api.ok("GET /admin/sessions", "")["sessions"][0]["stopped"], true);
        assert_eq!(api.metric("/metrics", "gavel_accepting_orders"), 0.0);
        assert!(api.operation("POST /admin/snapshot")["index"].as_u64() >= last);
        assert!(api.ok("GET /admin/snapshots", "")["snapshots"][0]["index"].as_u64() >= last);
    }
    node.stop();
}

#[test]
fn a_repeated_mass_cancel_with_one_idempotency_key_spares_new_orders() {
    let (_place, node, api) = start("");
    let mut client = Client::begin(node.address, 1);
    let cancel = |body| api.send("POST /admin/mass_cancel", &[("idempotency-key", "k")], body);
    let symbol = r#"{"scope":"symbol","target":"GVL1"}"#;
    assert_eq!(cancel(r#"{"scope":"symbol","target":"NONE"}"#).0, 404);
    assert_eq!(bid(&mut client, 1, 1), None);
    let first = cancel(symbol);
    assert_eq!(first.1["cancelled"], 1);
    hear_canceled(&mut client);
    assert_eq!(bid(&mut client, 2, 1), None);
    assert_eq!(cancel(symbol), first);
    assert_eq!(cancel(VENUE).0, 422);
    assert_eq!(api.ok("GET /admin/symbols", "")["symbols"][0]["orders"], 1);
}

#[test]
fn a_session_is_limited_by_version_and_disconnected() {
    let (_place, node, api) = start("");
    let mut client = Client::begin(node.address, 1);
    let read = api.ok(&format!("GET /admin/limits/{}", uuid(1)), "");
    let version = [("if-match", read["version"].as_str().unwrap())];
    let put = |body| api.send(&format!("PUT /admin/limits/{}", uuid(1)), &version, body).0;
    assert_eq!([put(r#"{"rate_per_s":5}"#), put(r#"{"qty_max":5}"#), put("{}")], [422, 200, 412]);
    assert_eq!(bid(&mut client, 1, 5), None);
    assert_eq!(bid(&mut client, 2, 6), Some(OrderRejectReason::RiskQty));
    api.ok(&format!("POST /admin/session/{}/disconnect", uuid(1)), "");
    client.hear_the_end(TerminationCode::OperatorRequest);
    assert!(api.ok("GET /admin/sessions", "")["sessions"][0]["connection"].is_null());
}

#[test]
fn a_client_of_schema_version_2_gets_no_code_that_its_schema_lacks() {
    let (_place, node, api) = start("");
    let mut client = Client::connect(node.address, 1);
    client.negotiate();
    let mut establish = client_frames::establish(1, NO_HURRY_MS, 1, Default::default());
    establish[12..14].copy_from_slice(&2_u16.to_le_bytes());
    client.send(&establish);
    client.acked(NO_HURRY_MS);
    api.ok(&format!("POST /admin/session/{}/disconnect", uuid(1)), "");
    client.hear_the_end(TerminationCode::ShuttingDown);
}

#[test]
fn metrics_count_what_the_client_saw() {
    let (_place, node, api) = start("");
    let began = std::time::Instant::now();
    let mut client = Client::begin(node.address, 1);
    (1..=20).for_each(|id| assert_eq!(bid(&mut client, id, 1), None));
    assert!(bid(&mut client, 21, 0).is_some());
    client.send(&client_frames::cancel(22, 1));
    hear_canceled(&mut client);
    client.send(&client_frames::order(23, Side::Sell, client_frames::ticks(1), 2));
    (0..5).for_each(|_| drop(client.hear_next()));
    let metric = |series| api.metric("/metrics", series);
    eventually("two trades", || metric("gavel_trades_total") == 2.0);
    let elapsed = began.elapsed().as_secs_f64();
    assert_eq!(metric(r#"gavel_orders_total{type="new",result="accepted"}"#), 21.0);
    assert_eq!(metric(r#"gavel_orders_total{type="cancel",result="accepted"}"#), 1.0);
    assert_eq!(metric(r#"gavel_rejects_total{reason="incorrect_quantity"}"#), 1.0);
    assert!(metric("gavel_wal_write_duration_seconds_count") >= 23.0);
    eventually("the book is counted", || metric("gavel_book_orders") == 17.0);
    eventually("all are timed", || {
        metric(r#"gavel_order_latency_seconds_count{stage="total"}"#) >= 23.0
    });
    let inside = metric(r#"gavel_order_latency_seconds_sum{stage="total"}"#);
    assert!(inside > 0.0 && inside < elapsed, "{inside} s of the client's {elapsed} s");
    for name in ["orders_per_second", "avg_latency_us", "p99_latency_us", "wal_write_latency_us"] {
        eventually(name, || {
            bid(&mut client, 24, 0).is_some() && api.metric("/metrics/compat", name) > 0.0
        });
    }
}
