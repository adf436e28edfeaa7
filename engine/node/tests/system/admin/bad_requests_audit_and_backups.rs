//! Mistaken requests, the audit trail, configuration, backups and the limits of the server.

use super::{Api, HOSTILE, configure, start, url};
use gavel_admin::client::encode;
use serde_json::json;
use std::io::{Read, Write};
use std::net::TcpStream;

#[test]
fn a_mistaken_request_gets_problem_details_and_changes_nothing() {
    let (_place, _node, api) = start("");
    for (request, body, status, code) in [
        ("POST /admin/stop_accepting_orders?dryrun=true", "", 400, "malformed_request"),
        ("POST /admin/stop_accepting_orders?dry_run=yes", "", 400, "malformed_request"),
        ("POST /admin/stop_accepting_orders", r#"{"dry_run":true}"#, 400, "malformed_request"),
        ("POST /admin/kill_switch", r#"{"scope":"venue","target":3}"#, 400, "malformed_request"),
        ("GET /admin/stop_accepting_orders", "", 405, "method_not_allowed"),
        ("POST /admin/stop", "", 404, "not_found"),
        ("POST /admin/transfer_leadership", "\u{feff}{}\r\n", 409, "single_node"),
        ("POST /admin/backup", "", 409, "not_configured"),
        ("POST /admin/kill_switch", &" ".repeat((64 << 10) + 1), 413, "too_large"),
    ] {
        let (got, problem) = api.send(request, &[], body);
        assert_eq!(json!([got, problem["status"], problem["code"]]), json!([status, status, code]));
    }
    assert_eq!(api.send("POST /admin/stop_accepting_orders", &[("if-match", "9")], "").0, 412);
    assert_eq!(api.ok("POST /admin/start_accepting_orders", "")["changed"], false);
    assert_eq!(api.metric("/metrics", "gavel_accepting_orders"), 1.0);
}

#[test]
fn maintenance_and_the_audit_trail_outlast_a_crash() {
    let (place, node, api) = start("");
    let reason = format!("{HOSTILE}\n{{\"seq\":9}}");
    api.ok(&format!("POST /admin/maintenance?reason={}", encode(&reason)), r#"{"enabled":true}"#);
    node.kill();
    let _node = place.start();
    let api = Api::of(&place);
    assert_eq!(api.status("GET /readyz", ""), 503);
    assert_eq!(api.ok("POST /admin/maintenance", r#"{"enabled":false}"#)["changed"], true);
    super::eventually("ready", || api.status("GET /readyz", "") == 200);
    let audit = api.ok("GET /admin/audit", "");
    assert_eq!(json!([audit["last_seq"], audit["broken_at"]]), json!([2, null]));
    assert_eq!(audit["records"][0]["reason"], reason);
}

#[test]
fn a_kill_switch_works_when_its_audit_record_cannot_be_stored() {
    let (place, node, api) = start("");
    std::fs::create_dir(place.data().join("audit.jsonl")).unwrap();
    api.ok("POST /admin/kill_switch", r#"{"scope":"venue"}"#);
    node.wait_until_said("POST /admin/kill_switch: 200");
    assert!(api.ok("GET /admin/status", "")["findings"].to_string().contains("audit_failed"));
}

#[test]
fn a_reload_applies_admin_keys_and_names_those_that_need_a_restart() {
    let (place, _node, api) = start("");
    configure(&place, "[admin]\nlag_ms_max = 1");
    let check = api.ok("POST /admin/config/validate", "");
    assert!(check["error"].as_str().unwrap().contains("admin.lag_ms_max is 1"), "{check}");
    assert_eq!(api.status("POST /admin/config/reload", ""), 409);
    configure(&place, "accounts_max = 2000\n[admin]\nbackup_dir = 'DIR/backups'");
    let differences = api.ok("POST /admin/config/reload", "")["differences"].take();
    let expected =
        json!({ "key": "book.accounts_max", "old": "1024", "new": "2000", "needs_restart": true });
    assert_eq!(differences[1], expected);
    let keys = api.ok("GET /admin/config", "")["keys"].take();
    let origins =
        ["book.accounts_max", "admin.backup_dir", "orders.listen"].map(|key| &keys[key]["origin"]);
    assert_eq!(origins, ["default", "file", "flag"]);
    let backup = api.operation("POST /admin/backup");
    assert!(std::path::Path::new(backup["path"].as_str().unwrap()).join("manifest.json").exists());
    assert!(api.metric("/metrics", "gavel_backup_age_seconds") < 600.0);
}

#[test]
fn idle_connections_are_bounded_and_do_not_lock_out_an_operator() {
    let (place, _node, api) = start("");
    let connect = || TcpStream::connect(url(&place).trim_start_matches("http://")).unwrap();
    let idle: Vec<_> = (0..200).map(|_| connect()).collect();
    api.ok("POST /admin/stop_accepting_orders", "");
    idle[0].set_read_timeout(Some(crate::support::WITHIN)).unwrap();
    assert_eq!((&idle[0]).read(&mut [0]).unwrap(), 0, "the oldest was closed");
    // HAProxy's health check uses HTTP/1.0 without a Host header.
    let mut check = connect();
    check.write_all(b"GET /version HTTP/1.0\r\n\r\n").unwrap();
    assert!(std::io::read_to_string(check).unwrap().starts_with("HTTP/1.0 200"));
}

#[test]
fn a_text_that_would_take_much_memory_is_refused_before_it_is_parsed() {
    let (place, _node, api) = start("");
    let list = format!("[{}1]", "1,".repeat(400_000));
    let text = serde_json::json!({ "text": format!("a = {list}") }).to_string();
    let check = api.ok("POST /admin/config/validate", &text);
    assert!(check["error"].as_str().unwrap().contains("a running node allows"), "{check}");
    assert_eq!(api.status("POST /admin/config/validate", &format!("{{\"text\":{list}}}")), 413);
    place.configure(&format!("a = {list}"));
    let (status, problem) = api.send("POST /admin/config/reload", &[], "");
    assert!(status == 409 && problem.to_string().contains("too large"), "{problem}");
}
