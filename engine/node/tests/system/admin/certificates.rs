//! Revocation lists as operators append them, and certificates as openssl makes them by default.

use super::access_control::{TLS, TOKEN, USER, certify, revoke, write_token};
use super::{Api, configure, url};
use crate::support::{Config, Node, NodeDir, node};
use gavel_admin::client::Credentials;
use std::fs;
use std::io::Write;
use std::process::{Command, Stdio};

fn openssl(place: &NodeDir, line: &str) {
    let ended = Command::new("openssl").current_dir(place.path()).args(line.split(' ')).output();
    assert!(ended.as_ref().is_ok_and(|it| it.status.success()), "openssl {line}: {ended:?}");
}

fn read(place: &NodeDir, file: &str) -> String {
    fs::read_to_string(place.path().join(file)).unwrap()
}

/// Starts a node that trusts clients.pem, with users ann, bob and cy. The `Api` is an operator's.
fn start() -> (NodeDir, Node, Api) {
    let place = NodeDir::new(&Config::default());
    let ca = certify(&place, "ca", "ca", None).chain_pem;
    certify(&place, "node", "node", Some("ca"));
    write_token(&place, TOKEN, 0o600);
    fs::write(place.path().join("clients.pem"), &ca).unwrap();
    let users = ["ann", "bob", "cy"].map(|it| format!(", {{ name = '{it}', role = 'viewer' }}"));
    let users = USER.replace("}]", &format!("}}{}]", users.concat()));
    configure(&place, &format!("{TLS}client_ca = 'DIR/clients.pem'\n{users}"));
    let node = place.start();
    let credentials =
        Credentials { token: Some(TOKEN.into()), ca_pem: Some(ca), ..Credentials::default() };
    let ops = Api::with(&place, &credentials);
    (place, node, ops)
}

/// The HTTP response to `GET /version` with `headers`, sent by openssl with certificate `file`.pem.
fn ask(place: &NodeDir, file: &str, headers: &str) -> String {
    let line =
        format!("s_client -quiet -cert {file}.pem -key {file}.key -connect {}", &url(place)[8..]);
    let mut openssl = Command::new("openssl");
    openssl.current_dir(place.path()).args(line.split(' ')).stderr(Stdio::null());
    let client = openssl.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    write!(client.stdin.as_ref().unwrap(), "GET /version HTTP/1.0\r\n{headers}\r\n").unwrap();
    String::from_utf8(client.wait_with_output().unwrap().stdout).unwrap()
}

fn reload(place: &NodeDir, ops: &Api, clients: &str) -> (u16, String) {
    fs::write(place.path().join("clients.pem"), clients).unwrap();
    let (status, answer) = ops.send("POST /admin/config/reload", &[], "");
    (status, answer.to_string())
}

#[test]
fn every_revocation_list_counts_however_it_is_appended_or_the_reload_fails() {
    let (place, _node, ops) = start();
    let names = ["ann", "bob", "cy"];
    names.iter().for_each(|name| drop(certify(&place, name, name, Some("ca"))));
    let ca = read(&place, "ca.pem");
    let [ann, bob] = ["ann", "bob"].map(|it| revoke(&place, it));
    let admitted = || names.map(|name| ask(&place, name, "").contains(" 200 "));
    for clients in [
        format!("{ca}{ann}{bob}"),
        format!("{bob}{ca}{ann}"),
        format!("{}{}{bob}", ca.trim(), ann.trim()),
        format!("{ca}{ann}\u{feff}{}", bob.replace('\n', "\r\n  ")),
    ] {
        assert_eq!((reload(&place, &ops, &ca).0, admitted()), (200, [true; 3]));
        assert_eq!(reload(&place, &ops, &clients).0, 200, "{clients}");
        assert_eq!(admitted(), [false, false, true], "{clients}");
    }
    fs::write(place.path().join("ca.cnf"), read(&place, "ca.cnf").replace("crlnumber", "x"))
        .unwrap();
    openssl(&place, "ca -config ca.cnf -gencrl -crldays 1 -out old.crl");
    for (list, said) in [
        (&ann[..200], "cut off"),
        (&ann[30..], "cut off"),
        (&read(&place, "old.crl"), "version 1"),
        (&ann.replace("X509 CRL", "CRL"), "must begin with"),
    ] {
        let (status, answer) = reload(&place, &ops, &format!("{ca}{list}"));
        assert!(status == 409 && answer.contains("client_ca") && answer.contains(said), "{answer}");
    }
}

#[test]
fn a_revoked_intermediate_authority_admits_nobody_although_it_is_in_the_file() {
    let (place, _node, ops) = start();
    let key = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes";
    openssl(
        &place,
        &format!(
            "req -x509 {key} -subj /CN=mid -CA ca.pem -CAkey ca.key -keyout mid.key -out mid.pem"
        ),
    );
    certify(&place, "ann", "ann", Some("mid"));
    let both = read(&place, "ca.pem") + &read(&place, "mid.pem");
    for (clients, status) in [(both.clone(), " 200 "), (both + &revoke(&place, "mid"), " 401 ")] {
        assert_eq!(reload(&place, &ops, &clients).0, 200);
        assert!(ask(&place, "ann", "").contains(status));
    }
}

#[test]
fn a_usual_but_unusable_certificate_is_refused_in_plain_words_and_does_not_hinder_a_token() {
    let (place, _node, _) = start();
    let request = |file: &str, curve: &str| {
        format!(
            "req -newkey ec -pkeyopt ec_paramgen_curve:{curve} -nodes -subj /CN=ann -keyout {file}.key -out {file}.pem"
        )
    };
    let issuer = "-CA ca.pem -CAkey ca.key";
    openssl(&place, &format!("{} -x509 {issuer}", request("authority", "P-256")));
    openssl(&place, &format!("{} -x509 {issuer}", request("large", "P-521")));
    openssl(&place, &request("old", "P-256"));
    fs::write(place.path().join("v3"), "basicConstraints=CA:FALSE").unwrap();
    openssl(
        &place,
        &format!("x509 -req -in old.pem {issuer} -extfile v3 -days -1 -out expired.pem"),
    );
    fs::copy(place.path().join("old.key"), place.path().join("expired.key")).unwrap();
    openssl(&place, &format!("x509 -req -in old.pem {issuer} -out old.pem"));
    // OpenSSL 3.2 and later make version 3 by default.
    let old = if ask(&place, "old", "").contains(" 200 ") { " 200 " } else { "version 1" };
    for (file, said) in
        [("authority", "CA:FALSE"), ("large", " 401 "), ("expired", "expired at"), ("old", old)]
    {
        let answer = ask(&place, file, "");
        assert!(answer.contains(said), "{file}: {answer}");
        assert!(ask(&place, file, &format!("Authorization: Bearer {TOKEN}\r\n")).contains(" 200 "));
    }
    for (file, said) in [("expired", "expired at"), ("large", "P-521")] {
        configure(&place, &TLS.replace("node.", &format!("{file}.")));
        let mut check = Command::new(env!("CARGO_BIN_EXE_gaveld"));
        check.current_dir(place.path()).args(["--config=gavel.toml", "--check"]);
        node::run(check).assert(2, &["admin.tls_cert", said]);
    }
}

#[test]
fn a_failed_handshake_is_an_event_that_says_what_to_do() {
    let (place, node, _) = start();
    for (flag, said) in [("-tls1_2", "set it to TLS 1.3"), ("-verify_return_error", "not trust")] {
        let words = ["s_client", flag, "-connect", &url(&place)[8..]];
        assert!(!Command::new("openssl").args(words).output().unwrap().status.success());
        node.wait_until_said(said);
    }
}
