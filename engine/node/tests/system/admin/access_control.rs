//! Credentials, roles, TLS, and requests that other web sites make a browser send.

use super::{Api, configure, eventually, start, url};
use crate::support::{Config, NodeDir, node};
use gavel_admin::client::{Client, Credentials};
use gavel_admin::tls::Identity;
use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Stdio};

pub(super) const TLS: &str = "[admin]\ntls_cert = 'DIR/node.pem'\ntls_key = 'DIR/node.key'\n";
pub(super) const USER: &str =
    "users = [{ name = 'ops', role = 'operator', token_file = 'DIR/token' }]\n";
pub(super) const TOKEN: &str = "0123456789abcdef";
const KILL: (&str, &str) = ("POST /admin/kill_switch", r#"{"scope":"venue"}"#);

pub(super) fn write_token(place: &NodeDir, text: &str, mode: u32) {
    let path = place.path().join("token");
    fs::write(&path, text).unwrap();
    fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
}

/// Creates FILE.pem and FILE.key: a certificate signed by `issuer`, or a self-signed CA without
/// one.
pub(super) fn certify(place: &NodeDir, file: &str, name: &str, issuer: Option<&str>) -> Identity {
    let mut line = format!(
        "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 \
         -subj /O=Venue/CN={name} -keyout {file}.key -out {file}.pem"
    );
    line.extend(issuer.map(|ca| {
        format!(
            " -CA {ca}.pem -CAkey {ca}.key -addext basicConstraints=CA:FALSE \
         -addext subjectAltName=IP:127.0.0.2"
        )
    }));
    let made = Command::new("openssl").current_dir(place.path()).args(line.split(' ')).output();
    assert!(made.as_ref().is_ok_and(|made| made.status.success()), "openssl: {made:?}");
    let read = |ending| fs::read_to_string(place.path().join(format!("{file}.{ending}"))).unwrap();
    Identity { chain_pem: read("pem"), key_pem: read("key") }
}

#[test]
fn a_wrong_admin_section_stops_the_start_with_its_cause() {
    let place = NodeDir::new(&Config::default());
    certify(&place, "node", "node", None);
    certify(&place, "other", "other", None);
    let run = |more: &str, flag: &str| {
        configure(&place, more);
        let mut command = Command::new(env!("CARGO_BIN_EXE_gaveld"));
        command.current_dir(place.path()).args([
            "--config=gavel.toml",
            "--listen=127.0.0.1:0",
            flag,
        ]);
        node::run(command)
    };
    let refused = |more: &str, cause| run(more, "--check").assert(2, &[cause]);
    let open = "listen = '0.0.0.0:8080'";
    let user = format!("[admin]\n{USER}");
    refused(&user, "no such file");
    write_token(&place, TOKEN, 0o644);
    refused(&user, "chmod 600");
    write_token(&place, "short", 0o600);
    refused(&user, "16 to 4096");
    write_token(&place, TOKEN, 0o600);
    for section in ["[admin]\n", TLS, &user] {
        refused(&format!("{section}{open}"), "needs TLS and credentials");
    }
    run(&format!("{TLS}{USER}{open}"), "--check").assert(0, &[]);
    refused(&user.replace("operator", "root"), "Choose viewer");
    refused(&TLS.replace("node.key", "other.key"), "the key is that of another certificate");
    refused("[admin]\nusers = [{ name = 'a', role = 'admin' }]", "no way to authenticate");
    let taken = std::net::TcpListener::bind("127.0.0.2:0").unwrap();
    run("", &format!("--admin={}", taken.local_addr().unwrap()))
        .assert(5, &["admin API cannot listen"]);
}

#[test]
fn under_tls_every_route_needs_a_token_or_a_listed_certificate() {
    let place = NodeDir::new(&Config::default());
    let ca = certify(&place, "ca", "ca", None).chain_pem;
    certify(&place, "rogue", "ca", None);
    certify(&place, "node", "node", Some("ca"));
    write_token(&place, &format!("\u{feff}{TOKEN}\r\n"), 0o600);
    let users = USER.replace("}]", "}, { name = 'alice', role = 'risk' }]");
    configure(&place, &format!("{TLS}client_ca = 'DIR/ca.pem'\n{users}"));
    let _node = place.start();
    let client = |token: Option<&str>, identity| {
        Api::with(
            &place,
            &Credentials {
                token: token.map(Into::into),
                ca_pem: Some(ca.clone()),
                identity,
                ..Credentials::default()
            },
        )
    };
    let holder = |name, issuer| client(None, Some(certify(&place, name, name, Some(issuer))));
    let ops = client(Some(TOKEN), None);
    let alice = holder("alice", "ca");
    let forged = client(None, Some(certify(&place, "forged", "alice", Some("rogue"))));
    let strangers =
        [client(None, None), client(Some("wrong"), None), holder("mallory", "ca"), forged];
    for (path, methods) in ops.ok("GET /openapi.json", "")["paths"].as_object().unwrap() {
        for method in methods.as_object().unwrap().keys() {
            let request = format!("{} {}", method.to_uppercase(), path.replace(['{', '}'], ""));
            assert_eq!(
                strangers.each_ref().map(|api| api.status(&request, "")),
                [401; 4],
                "{request}"
            );
        }
    }
    client(Some(TOKEN), Some(certify(&place, "own", "own", Some("rogue")))).ok("GET /version", "");
    let plain = Client::new(&url(&place).replace("https", "http"), &Credentials::default());
    assert!(plain.unwrap().send("GET /version", &[], "").is_err());

    assert_eq!([&ops, &alice].map(|api| api.status(KILL.0, KILL.1)), [403, 200]);
    assert_eq!([&ops, &alice].map(|api| api.status("GET /admin/config", "")), [200, 403]);
    let records = ops.ok("GET /admin/audit", "")["records"].take();
    assert_eq!([&records[0]["actor"], &records[1]["actor"]], ["ops", "alice"]);
    for (request, body, expected) in [
        ("PATCH /admin/symbols/1", r#"{"stp":"decrement"}"#, [200, 403]),
        ("POST /admin/symbols/1/phase", r#"{"phase":"halt"}"#, [200, 403]),
        ("PATCH /admin/symbols/1/bands", r#"{"low":"1"}"#, [403, 200]),
        ("GET /admin/trades", "", [403, 200]),
        ("GET /admin/positions", "", [403, 200]),
        ("GET /admin/exposure", "", [403, 200]),
        ("GET /admin/summary", "", [200, 200]),
        ("POST /admin/trades/1/bust?reason=x", "", [403, 404]),
        ("POST /admin/ack_rule", r#"{"rule":"local"}"#, [409, 403]),
        ("POST /admin/upgrade", "", [409, 403]),
        ("POST /admin/verify", "", [409, 403]),
    ] {
        assert_eq!([&ops, &alice].map(|api| api.status(request, body)), expected, "{request}");
    }
    let bundle = ops.ok("POST /admin/support_bundle", "").to_string();
    assert!(bundle.contains("certificate_expiring") && !bundle.contains(TOKEN));
}

/// Revokes FILE.pem, and returns the authority's revocation list.
pub(super) fn revoke(place: &NodeDir, file: &str) -> String {
    let settings = "[ca]\ndefault_ca = own\n[own]\ndatabase = index\ncrlnumber = number\n\
                    default_md = sha256\ncertificate = ca.pem\nprivate_key = ca.key\n";
    for (name, text) in [("ca.cnf", settings), ("index", ""), ("number", "01\n")] {
        fs::write(place.path().join(name), text).unwrap();
    }
    let [_, list] = [format!("-revoke {file}.pem"), "-gencrl -crldays 1".into()].map(|words| {
        let mut openssl = Command::new("openssl");
        openssl.current_dir(place.path()).args(["ca", "-config", "ca.cnf"]);
        String::from_utf8(openssl.args(words.split(' ')).output().unwrap().stdout).unwrap()
    });
    list
}

#[test]
fn a_withdrawn_certificate_or_authority_is_refused_on_an_open_connection() {
    let place = NodeDir::new(&Config::default());
    let [ca, other] = ["ca", "other"].map(|name| certify(&place, name, name, None).chain_pem);
    certify(&place, "node", "node", Some("ca"));
    certify(&place, "alice", "alice", Some("ca"));
    write_token(&place, TOKEN, 0o600);
    let trust = |pem: &str| fs::write(place.path().join("clients.pem"), pem).unwrap();
    trust(&ca);
    let users = USER.replace("}]", "}, { name = 'alice', role = 'risk' }]");
    configure(&place, &format!("{TLS}client_ca = 'DIR/clients.pem'\n{users}"));
    let _node = place.start();
    let token = Some(TOKEN.into());
    let ca_pem = Some(ca.clone());
    let ops = Api::with(&place, &Credentials { token, ca_pem, ..Credentials::default() });
    let line =
        format!("s_client -quiet -cert alice.pem -key alice.key -connect {}", &url(&place)[8..]);
    let mut openssl = Command::new("openssl");
    openssl.current_dir(place.path()).args(line.split(' ')).stderr(Stdio::null());
    let mut alice = openssl.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let mut answers = BufReader::new(alice.stdout.take().unwrap()).lines().map(Result::unwrap);
    let revoked = ca.clone() + &revoke(&place, "alice");
    for (trusted, status) in
        [(&ca, " 200 "), (&other, " 401 "), (&ca, " 200 "), (&revoked, " 401 ")]
    {
        trust(trusted);
        ops.ok("POST /admin/config/reload", "");
        alice
            .stdin
            .as_ref()
            .unwrap()
            .write_all(b"GET /version HTTP/1.1\r\nHost: a\r\n\r\n")
            .unwrap();
        let answer = answers.find(|line| line.starts_with("HTTP/1.1")).unwrap();
        assert!(answer.contains(status), "{answer}");
    }
    alice.kill().unwrap();
    alice.wait().unwrap();
}

#[test]
fn a_token_that_is_withdrawn_while_its_request_arrives_changes_nothing() {
    let place = NodeDir::new(&Config::default());
    write_token(&place, TOKEN, 0o600);
    configure(&place, &format!("[admin]\n{USER}"));
    let _node = place.start();
    let mut slow = std::net::TcpStream::connect(&url(&place)[7..]).unwrap();
    let head = "POST /admin/snapshot HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 2";
    write!(slow, "{head}\r\nAuthorization: Bearer {TOKEN}\r\n\r\n").unwrap();
    let lines = BufReader::new(slow.try_clone().unwrap()).lines().map(Result::unwrap);
    let mut statuses = lines.filter(|line| line.starts_with("HTTP/1.1"));
    assert!(statuses.next().unwrap().contains(" 100 "));
    write_token(&place, "fedcba9876543210", 0o600);
    let old = Credentials { token: Some(TOKEN.into()), ..Credentials::default() };
    Api::with(&place, &old).ok("POST /admin/config/reload", "");
    slow.write_all(b"{}").unwrap();
    assert!(statuses.next().unwrap().contains(" 401 "));
}

#[test]
fn a_token_is_replaced_without_a_restart_and_open_probes_tell_nothing_more() {
    let place = NodeDir::new(&Config::default());
    write_token(&place, TOKEN, 0o600);
    configure(&place, &format!("[admin]\nopen_probes = true\n{USER}"));
    let node = place.start();
    let holder = |token: &str| {
        Api::with(&place, &Credentials { token: Some(token.into()), ..Credentials::default() })
    };
    let anonymous = Api::of(&place);
    let old = holder(TOKEN);
    let new = holder("fedcba9876543210");
    old.ok("POST /admin/maintenance", r#"{"enabled":true}"#);
    let bare = serde_json::json!({ "ok": false, "reasons": [] });
    assert_eq!(anonymous.send("GET /readyz", &[], ""), (503, bare));
    assert_eq!(anonymous.status("GET /metrics", ""), 401);
    let browser = [("authorization", "Basic OjAxMjM0NTY3ODlhYmNkZWY=")];
    assert_eq!(anonymous.send("GET /", &browser, "").0, 200);
    write_token(&place, "fedcba9876543210", 0o600);
    node.signal("HUP");
    eventually("the new token works", || new.status("GET /version", "") == 200);
    assert_eq!(old.status("GET /version", ""), 401);
    configure(&place, "");
    assert_eq!(new.status("POST /admin/config/reload", ""), 409, "a reload never opens the API");
}

#[test]
fn a_foreign_host_or_origin_is_refused_on_loopback() {
    let (place, _node, api) = start("");
    for headers in [
        &[("origin", "http://other.example")][..],
        &[("origin", "null")],
        &[("origin", "http://127.0.0.2:1")],
        &[("sec-fetch-site", "cross-site")],
        &[("host", "127.0.0.1.other.example")],
        &[("host", "other.example"), ("origin", "http://other.example")],
    ] {
        for request in ["POST /admin/stop_accepting_orders", "GET /admin/sessions"] {
            assert_eq!(api.send(request, headers, "").0, 403, "{request} {headers:?}");
        }
    }
    assert_eq!(api.send(KILL.0, &[("origin", &url(&place))], KILL.1).0, 200);
    assert_eq!(api.send("GET /", &[("host", "localhost:9999")], "").0, 200, "through a tunnel");
}
