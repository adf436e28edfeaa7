//! Tests FIX gateways: withdrawn credentials, shared password checks, and privacy between firms.

use crate::fix::{PASSWORD, certify, guarded, metrics, run};
use crate::fix_firm::Firm;
use crate::gavel;
use crate::venue::{GAVEL, Venue, wait};
use gavel_api::client::{Client, Credentials};
use gavel_lab::gateways::PrivateGateways;
use std::fs;
use std::path::Path;
use std::process::Command;

/// Checks that a firm whose credential was just withdrawn is disconnected, and enters no order.
#[track_caller]
fn is_shut_out(venue: &Venue, firm: &mut Firm, name: &str) {
    firm.order("11=late|54=1|38=1|44=9");
    while let Some(message) = firm.read() {
        message.has("35=5");
    }
    assert_eq!(run(venue, &format!("fix show {name}"))["live_orders"], 0);
}

#[test]
fn a_replaced_password_enters_no_order_even_beside_a_node_that_gets_no_records() {
    let venue = Venue::new();
    let cluster = venue.cluster(Path::new(GAVEL));
    fs::write(venue.path("password"), "0").unwrap();
    run(&venue, "fix add A --password-file password");
    let gateways = PrivateGateways::start(Path::new(GAVEL), &cluster, None).unwrap();
    let status = |at: usize| venue.attempt(&format!("status --admin nodes/node-{}", at + 1)).1;
    let primary = (0..3).find(|at| status(*at)["replication"]["role"] == "leader").unwrap();
    let standby = (primary + 1) % 3;
    let at = gateways.0[standby].fix;
    for round in 0..4 {
        if round == 2 {
            let words = ["cluster", "remove", "nodes"];
            let removed =
                gavel(&venue.path(""), &[&words[..], &[&(standby + 1).to_string()]].concat());
            assert!(removed.status.success(), "{removed:?}");
        }
        let mut firm = Firm::new("A");
        let logon = format!("141=Y|554={round}|");
        firm.log_on(at, &logon);
        fs::write(venue.path("password"), (round + 1).to_string()).unwrap();
        run(&venue, "fix change A --password-file password");
        is_shut_out(&venue, &mut firm, "A");
        firm.try_log_on(at, &logon).unwrap().has("58=Unknown session, or wrong credentials");
    }
}

#[test]
fn a_gateway_that_has_never_seen_a_password_gets_its_ticket_also_after_the_node_has_restarted() {
    let venue = Venue::new();
    let mut cluster = venue.cluster(Path::new(GAVEL));
    fs::write(venue.path("password"), "open sesame").unwrap();
    run(&venue, "fix add A --password-file password");
    let mut gateways = PrivateGateways::start(Path::new(GAVEL), &cluster, None).unwrap();
    let has_ticket = |at| wait("the ticket comes", || metrics(at).contains("password_tickets 1\n"));
    let mut firm = Firm::new("A");
    firm.log_on(gateways.0[0].fix, PASSWORD);
    gateways.0.iter().for_each(|it| has_ticket(it.metrics));
    gateways.0[0].kill();
    for node in cluster.addrs() {
        cluster.kill(node).unwrap();
        cluster.restart(node).unwrap();
    }
    // Remove the files that record the gateways' ports, so that new gateways take other ports than
    // the two that still run.
    (1..=3)
        .for_each(|id| fs::remove_file(venue.path(&format!("nodes/gateway-{id}.ports"))).unwrap());
    let gateways = PrivateGateways::start(Path::new(GAVEL), &cluster, None).unwrap();
    has_ticket(gateways.0[0].metrics);
    Firm::new("A").try_log_on(gateways.0[0].fix, "141=Y|554=wrong|").unwrap().has("35=5");
    firm.log_on(gateways.0[0].fix, PASSWORD);
}

#[test]
fn a_reload_ends_the_session_of_a_revoked_certificate_or_fails_and_a_password_needs_none() {
    let venue = Venue::new();
    let [ca, _, own] = ["ca", "gateway", "b"].map(|name| certify(&venue, name));
    let (_cluster, gateways) = guarded(&venue);
    let at = gateways.0[0].fix;
    let process = gateways.0[0].process().to_string();
    let [mut a, mut b] = ["A", "B"].map(Firm::new);
    a.tls = Some(gavel_api::tls::client(&ca.chain_pem, Some(&own)).unwrap().into());
    b.tls.clone_from(&a.tls);
    b.log_on(at, "");
    let settings = "[ca]\ndefault_ca = own\n[own]\ndatabase = index\ncrlnumber = number\n\
                    default_md = sha256\ncertificate = ca.pem\nprivate_key = ca.key\n";
    for (name, text) in [("ca.cnf", settings), ("index", ""), ("number", "01\n")] {
        fs::write(venue.path(name), text).unwrap();
    }
    let [_, list] = ["-revoke b.pem", "-gencrl -crldays 1"].map(|words| {
        let mut openssl = Command::new("openssl");
        openssl.current_dir(venue.path("")).args(["ca", "-config", "ca.cnf"]);
        String::from_utf8(openssl.args(words.split(' ')).output().unwrap().stdout).unwrap()
    });
    let reload = |list: &str| {
        fs::write(venue.path("ca.pem"), format!("{}{list}", ca.chain_pem)).unwrap();
        gavel(&venue.path(""), &["fix", "reload", &process])
    };
    let refused = reload(&list[..200]);
    let said = String::from_utf8_lossy(&refused.stderr);
    assert!(!refused.status.success() && said.contains("client_ca is unusable"), "{said}");
    assert!(metrics(gateways.0[0].metrics).contains("reload_failed 1\n"));
    assert!(reload("").status.success());
    b.is_quiet();
    assert!(reload(&list).status.success());
    is_shut_out(&venue, &mut b, "B");
    b.try_log_on(at, "141=Y|").unwrap().has("35=5");
    a.log_on(at, PASSWORD);
}

#[test]
fn a_disabled_drop_copy_reads_no_fills() {
    let venue = Venue::new();
    let _node = venue.node("data");
    fs::write(venue.path("password"), "open sesame").unwrap();
    let run = |line| venue.json(0, &format!("{line} --admin data"));
    run("venue firm admit b --accounts 2");
    run("fix add COPY --firm b --drop-copy all --password-file password");
    run("fix change COPY --disable");
    let node = fs::read_to_string(venue.path("data/admin.url")).unwrap();
    let node = Client::new(&node, &Credentials::default()).unwrap();
    let page = node.send("GET /admin/fix/sessions/COPY/fills?after=0_end", &[], "").unwrap();
    assert_eq!(page.json().unwrap_err().code, "disabled");
}

#[test]
fn operators_see_a_closed_session_until_they_confirm_for_it() {
    let venue = Venue::new();
    let cluster = venue.cluster(Path::new(GAVEL));
    fs::write(venue.path("password"), "open sesame").unwrap();
    run(&venue, "fix add A --password-file password");
    let gateways = PrivateGateways::start(Path::new(GAVEL), &cluster, None).unwrap();
    let is_shown = |is_closed: bool| {
        wait("the session's state is shown", || {
            let issues = run(&venue, "status")["findings"].to_string();
            issues.contains("fix_sessions_closed") == is_closed
                && run(&venue, "fix show A")["closed"] == is_closed
        });
    };
    let mut firm = Firm::new("A");
    firm.log_on(gateways.0[0].fix, PASSWORD);
    // An engine that is ahead in both directions has seen a history that the venue lacks.
    firm.next_out = 9;
    firm.send("5", "58=MsgSeqNum too low|");
    is_shown(true);
    venue.json(0, "fix set-numbers A --next-out 50 --admin nodes/node-1,nodes/node-2,nodes/node-3");
    is_shown(false);
}
