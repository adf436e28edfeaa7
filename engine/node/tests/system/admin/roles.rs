//! What each role may see and do, and what the audit trail and the event log record of its
//! requests.

use super::{Api, configure};
use crate::support::{Config, Node, NodeDir};
use gavel_admin::client::Credentials;
use serde_json::json;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;

const ROLES: [&str; 7] =
    ["viewer", "clearing", "gateway", "custodian", "risk", "operator", "admin"];

fn holder(place: &NodeDir, name: &str) -> Api {
    let token = Some(format!("the-token-of-{name}"));
    Api::with(place, &Credentials { token, ..Credentials::default() })
}

fn start() -> (NodeDir, Node, [Api; 7]) {
    let place = NodeDir::new(&Config::default());
    let users = ROLES.map(|role| {
        let mut options = std::fs::OpenOptions::new();
        let file = options.write(true).create(true).mode(0o600).open(place.path().join(role));
        write!(file.unwrap(), "the-token-of-{role}").unwrap();
        format!("{{ name = '{role}', role = '{role}', token_file = 'DIR/{role}' }}")
    });
    configure(&place, &format!("[admin]\nusers = [{}]", users.join(", ")));
    let node = place.start();
    let users = ROLES.map(|role| holder(&place, role));
    (place, node, users)
}

fn hash() -> String {
    format!("pbkdf2-sha256$10000${}${}", "a1".repeat(16), "b2".repeat(32))
}

#[test]
fn each_route_serves_the_roles_that_the_manual_names_and_no_other() {
    let (_place, _node, users) = start();
    let page = include_str!("../../../../../docs/reference/access.md");
    let rows: Vec<_> =
        page.lines().skip_while(|it| !it.contains("user of the admin API")).collect();
    let document = users[0].ok("GET /openapi.json", "");
    for (path, methods) in document["paths"].as_object().unwrap() {
        for (method, route) in
            methods.as_object().unwrap().iter().filter(|_| path.starts_with("/admin"))
        {
            let summary = route["summary"].as_str().unwrap().split(';').next().unwrap();
            let names = |row: &&str| {
                row.contains(&format!("* {summary}.")) || row.contains(&format!(". {summary}."))
            };
            let owner = ROLES[rows[..ROLES.len()].iter().position(names).expect(summary)];
            let request =
                format!("{} {}?dry_run=true", method.to_uppercase(), path.replace(['{', '}'], ""));
            for (user, row) in users.iter().zip(&rows) {
                let is_allowed = row.split("**").next().unwrap().contains(&format!("`{owner}`"));
                assert_eq!(user.status(&request, "") != 403, is_allowed, "{request}: {row}");
            }
        }
    }
}

#[test]
fn an_operator_gets_neither_the_hashes_nor_a_drop_copy_of_the_whole_venue() {
    let (_place, _node, users) = start();
    let [.., operator, admin] = &users;
    let copy = json!({ "name": "ALL", "drop_copy": "fills", "password_hash": hash() }).to_string();
    assert_eq!(
        [operator, admin].map(|it| it.status("POST /admin/fix/sessions", &copy)),
        [403, 200]
    );
    assert_eq!(operator.status("PATCH /admin/fix/sessions/ALL", r#"{"certificate":"c"}"#), 403);
    operator.ok("PATCH /admin/fix/sessions/ALL", r#"{"disabled":true}"#);
    assert_eq!(operator.status("PATCH /admin/fix/sessions/ALL", r#"{"disabled":false}"#), 403);
    let shown =
        users.each_ref().map(|it| it.ok("GET /admin/venue", "").to_string().contains("b2b2"));
    assert_eq!(shown, [false, false, true, false, false, false, true]);
}

#[test]
fn a_viewer_and_the_support_bundle_get_no_fees_limits_or_reasons_of_freezes() {
    let (_place, _node, [viewer, clearing, .., admin]) = start();
    let limits = json!({ "qty_max": 737_373_737 });
    let firm =
        json!({ "name": "a", "maker_fee": "0.737%", "taker_fee": "0.737%", "limits": limits });
    admin.ok("POST /admin/firms", &firm.to_string());
    admin.ok("PUT /admin/limits/1", &limits.to_string());
    admin.ok("PUT /admin/ledger/freezes/1?reason=sanctions", "");
    let shown = |user: &Api, routes: &[&str]| {
        let said = String::from_iter(routes.iter().map(|it| user.send(it, &[], "").1.to_string()));
        ["0.737%", "737373737", "sanctions"].map(|it| said.contains(it))
    };
    let routes = [
        "GET /admin/venue",
        "GET /admin/firms",
        "GET /admin/limits",
        "GET /admin/limits/1",
        "GET /admin/audit",
        "GET /admin/venue/audit",
    ];
    assert_eq!(shown(&clearing, &routes), [true; 3]);
    assert_eq!(shown(&viewer, &routes), [false; 3]);
    assert_eq!(shown(&admin, &["POST /admin/support_bundle"]), [false; 3]);
    assert_eq!(viewer.ok("GET /admin/venue", "")["firm"][0]["name"], "a");
}

#[test]
fn no_password_reaches_an_answer_a_trail_or_an_event_whoever_sends_it_in_whatever_form() {
    let (_place, mut node, [viewer, .., admin]) = start();
    let mut said = String::new();
    for (secret, user) in
        ["417417417", &hash()].into_iter().flat_map(|it| [(it, &viewer), (it, &admin)])
    {
        let plain = json!({ "name": "A", "password_hash": secret }).to_string();
        for body in [
            plain.chars().flat_map(|it| [it, '\0']).collect(),
            plain.replace("password_hash", "password"),
            plain.replace("password_hash", "pw"),
            plain.replace("password_hash", "pa\\u0073sword_hash"),
            plain.replace("\"417417417\"", "417417417"),
            plain.replace('}', ""),
            format!("{{\"fix_session\":[{plain}]}}"),
            format!("password={secret}"),
            plain,
        ] {
            for route in ["POST /admin/fix/sessions", "PATCH /admin/venue", "POST /admin/keys"] {
                said += &user.send(route, &[], &body).1.to_string();
            }
        }
    }
    let key = "b2".repeat(32);
    assert_eq!(admin.status(&format!("DELETE /admin/keys/{key}"), ""), 404);
    let misplaced = json!({ "name": "B", "certificate": format!("{key}\n{key}") }).to_string();
    assert_eq!(admin.status("POST /admin/fix/sessions", &misplaced), 422);
    for route in ["GET /admin/audit", "GET /admin/venue/audit", "POST /admin/support_bundle"] {
        said += &admin.ok(route, "").to_string();
    }
    node.terminate();
    let said = (said + &node.wait().stderr).replace("\\u0000", "");
    assert!(said.contains("(hidden)") && said.contains("FIX session A is added"), "{said}");
    // Skip the audit trail's SHA-256 digests, which may contain the secret's digits by chance.
    let words = said.split(|it: char| !it.is_ascii_hexdigit());
    let mut words = words.filter(|it| it.len() != 64 || it.contains("b2b2b2b2"));
    assert!(!said.contains("417417417") && !words.any(|it| it.contains("b2b2")), "{said}");
}

#[test]
fn refused_attempts_are_all_counted_and_take_a_bounded_part_of_trail_and_events() {
    let (place, mut node, [viewer, clearing, .., admin]) = start();
    let kill = |user: &Api| user.status("POST /admin/kill_switch", r#"{"scope":"venue"}"#);
    assert_eq!(kill(&holder(&place, "nobody")), 401);
    assert!((0..300).all(|_| kill(&viewer) == 403) && kill(&clearing) == 403);
    let records = admin.ok("GET /admin/audit", "")["records"].take();
    let records = records.as_array().unwrap();
    assert_eq!((records.len(), &records[100]["actor"]), (101, &json!("clearing")));
    let count =
        |it| admin.metric("/metrics", &format!("gavel_admin_denied_total{{reason=\"{it}\"}}"));
    assert_eq!(["unauthenticated", "forbidden"].map(count), [1.0, 301.0]);
    node.terminate();
    let events = node.wait().stderr;
    assert!(
        events.contains("401 No user has this token") && !events.contains("of-nobody"),
        "{events}"
    );
    assert!(events.matches("kill_switch from").count() < 150, "{events}");
}

#[test]
fn a_custodian_moves_money_on_a_trail_of_its_own_and_no_operator_can_become_one() {
    let (_place, _node, [viewer, _, _, custodian, _, operator, admin]) = start();
    operator.ok("POST /admin/ledger/assets", r#"{"name":"USD","decimals":2}"#);
    let one = json!({ "kind": "deposit", "account": 1, "amount": 2.5, "asset": "USD", "id": "a" });
    let body = |reenter| json!({ "reenter": reenter, "transfers": [one] }).to_string();
    let send = |user: &Api, reenter| user.status("POST /admin/ledger/transfers", &body(reenter));
    assert_eq!(send(&custodian, false), 200);
    let trail = custodian.ok("GET /admin/ledger/audit", "");
    let [before, after] = [0, 1].map(|nth| &trail["records"][nth]);
    assert!(before["actor"] == "custodian" && before["status"] == 202, "{trail}");
    assert!(after["operation"] == before["seq"] && after["status"] == 200, "{trail}");
    assert_eq!(viewer.ok("GET /admin/audit", "")["last_seq"], 1);
    assert_eq!([&custodian, &operator, &admin].map(|it| send(it, true)), [403, 403, 200]);
    assert_eq!(viewer.metric("/metrics", "gavel_asset_supply{asset=\"USD\"}"), 2.5);
    let reversal = r#"{"transfers":[{"kind":"reverse","account":1,"amount":0.500000000000000001,
        "asset":"USD","id":"b","reason":"returned"}]}"#;
    assert_eq!(custodian.status("POST /admin/ledger/transfers", reversal), 403);
    let answer = admin.ok("POST /admin/ledger/transfers", reversal);
    assert_eq!(answer["transfers"][0]["result"], "bad_amount", "no float rounds it to 0.5");
    let public = ed25519_dalek::SigningKey::from_bytes(&[1; 32]).verifying_key();
    let public = gavel_text::hex(public.as_bytes());
    let key = json!({ "name": "k", "role": "custodian", "public_key": public }).to_string();
    assert_eq!([operator, admin].map(|it| it.status("POST /admin/keys", &key)), [403, 200]);
}
