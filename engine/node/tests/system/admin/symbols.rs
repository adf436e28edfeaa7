//! A symbol's definition, phase and bands, changed through the API.

use super::venue_changes::bid;
use super::{Api, start};
use crate::support::Client;
use serde_json::json;

#[test]
fn a_new_symbol_keeps_what_a_request_leaves_out_and_survives_a_crash() {
    let (place, node, api) = start("");
    let new = r#"{"tick":"0.01","price_max":"500","lot":5}"#;
    assert_eq!(api.ok("PATCH /admin/symbols/77?dry_run=true", new)["changed"], true);
    assert_eq!(api.status("GET /admin/symbols/77", ""), 404);
    let (_, by_name) = api.send("PATCH /admin/symbols/ACME?dry_run=true", &[], new);
    assert!(by_name["detail"].as_str().unwrap().contains("give it a number"), "{by_name}");
    assert_eq!(api.ok("PATCH /admin/symbols/77", new)["symbol"]["phase"], "closed");
    assert_eq!(api.ok("PATCH /admin/symbols/77", new)["changed"], false);
    api.ok("PATCH /admin/symbols/77", r#"{"stp":"cancel-both"}"#);
    api.ok("PATCH /admin/symbols/77/bands", r#"{"low":"90","high":"110","action":"halt"}"#);
    api.ok("PATCH /admin/symbols/77/bands", r#"{"high":"0","dynamic":"2.5"}"#);
    let last = api.ok("POST /admin/symbols/77/phase", r#"{"phase":"pre_open","reference":"100"}"#);
    let expected = json!({
        "id": 77, "phase": "pre_open", "reference": "100",
        "lot_size": "5", "qty_max_decimal": "1000000000",
        "definition": {
            "tick": "0.01", "price_min": "0.01", "price_max": "500", "lot": 5,
            "qty_max": 1_000_000_000, "qty_scale": 0, "stp": "cancel-both", "protection": "0",
        },
        "bands": { "low": "90", "high": null, "dynamic": "2.5", "action": "halt" },
    });
    assert_eq!(last["symbol"], expected);
    node.kill();
    let _node = place.start();
    let api = Api::of(&place);
    assert_eq!(api.ok("GET /admin/symbols/77", ""), expected);
    assert_eq!(api.ok("GET /admin/audit", "")["last_seq"], 6);
    assert_eq!(api.ok("GET /admin/venue/audit", "")["last"], 6, "the founding and five changes");
}

#[test]
fn the_next_order_meets_the_phase_and_the_bands_that_were_confirmed() {
    let (_place, node, api) = start("");
    let mut client = Client::begin(node.address, 1);
    api.ok("POST /admin/symbols/GVL1/phase", r#"{"phase":"halt"}"#);
    assert!(bid(&mut client, 1, 1).is_some());
    api.ok("POST /admin/symbols/GVL1/phase", r#"{"phase":"continuous"}"#);
    assert_eq!(bid(&mut client, 2, 1), None);
    api.ok("PATCH /admin/symbols/GVL1/bands", r#"{"low":"1000"}"#);
    assert!(bid(&mut client, 3, 1).is_some());
    api.ok("PATCH /admin/symbols/GVL1/bands", r#"{"low":"0"}"#);
    assert_eq!(bid(&mut client, 4, 1), None);
    for (request, body, code) in [
        ("PATCH /admin/symbols/GVL1?dry_run=true", r#"{"lot":7}"#, "orders_live"),
        ("PATCH /admin/symbols/GVL1", r#"{"tick":"0"}"#, "invalid_value"),
        ("PATCH /admin/symbols/78", r#"{"tick":"1"}"#, "invalid_value"),
        ("PATCH /admin/symbols/GVL1/bands", r#"{"low":"2","high":"1"}"#, "invalid_value"),
        ("POST /admin/symbols/78/phase", r#"{"phase":"halt"}"#, "not_found"),
        ("POST /admin/ack_rule", r#"{"rule":"local"}"#, "single_node"),
        ("POST /admin/upgrade", "", "single_node"),
        ("POST /admin/verify", "", "single_node"),
    ] {
        assert_eq!(api.send(request, &[], body).1["code"], code, "{request} {body}");
    }
}
