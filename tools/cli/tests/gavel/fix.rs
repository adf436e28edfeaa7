//! FIX gateways as real processes beside real nodes.

use crate::fix_firm::Firm;
use crate::gavel;
use crate::venue::{GAVEL, Venue, trade, wait};
use gavel_api::client::{Client, Credentials};
use gavel_api::tls::Identity;
use gavel_lab::cluster::{ClusterSetup, PrivateCluster};
use gavel_lab::gateways::PrivateGateways;
use serde_json::Value;
use std::fs;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::process::Command;

const ADMIN: &str = "--admin nodes/node-1,nodes/node-2,nodes/node-3";
pub(crate) const PASSWORD: &str = "554=open sesame|";

pub(crate) fn metrics(gateway: SocketAddr) -> String {
    let client = Client::new(&gateway.to_string(), &Credentials::default()).unwrap();
    client.send("GET /metrics", &[], "").unwrap().body
}

/// Runs a verb until it succeeds, as it does once there is a primary.
pub(crate) fn run(venue: &Venue, line: &str) -> Value {
    let mut answer = (0, Value::Null);
    wait(line, || {
        answer = venue.attempt(&format!("{line} {ADMIN}"));
        assert!(answer.0 == 0 || answer.1["status"] != 422, "{line}: {answer:?}");
        answer.0 == 0
    });
    answer.1
}

#[test]
fn a_firm_and_its_drop_copies_go_on_at_other_gateways_when_the_primarys_host_dies() {
    let venue = Venue::new();
    let mut cluster = venue.cluster(Path::new(GAVEL));
    let mut gateways = PrivateGateways::start(Path::new(GAVEL), &cluster, None).unwrap();
    fs::write(venue.path("password"), "open sesame\r\n").unwrap();
    run(&venue, "fix add FILLS --drop-copy fills --password-file password");
    run(&venue, "fix add ALL --drop-copy all --password-file password");
    let status = |at: usize| venue.attempt(&format!("status --admin nodes/node-{}", at + 1)).1;
    let leads = |at: &usize| status(*at)["replication"]["role"] == "leader";
    let primary = (0..3).find(leads).unwrap();
    let [dying, second, third] = [0, 1, 2].map(|step| gateways.0[(primary + step) % 3].fix);
    let [mut seller, mut buyer, mut fills, mut all] = ["S", "B", "FILLS", "ALL"].map(Firm::new);
    seller.log_on(dying, "");
    buyer.log_on(second, "");
    fills.log_on(dying, PASSWORD);
    seller.order("11=ask-1|1=house|54=2|38=10|44=10");
    seller.next().has("35=8|150=0|11=ask-1");
    buyer.order("11=bid-1|54=1|38=3|44=10");
    buyer.next().has("150=0|11=bid-1");
    let mut sent = vec![buyer.next().has("150=F|32=3"), seller.next().has("150=F|11=ask-1|14=3")];
    let mut copies = vec![fills.next(), fills.next()];

    gateways.0[primary].kill();
    cluster.kill(cluster.addrs()[primary]).unwrap();
    buyer.order("11=bid-2|54=1|38=2|44=10");
    buyer.next().has("150=0|11=bid-2");
    sent.push(buyer.next().has("150=F|32=2"));
    let twin = std::thread::spawn(move || Firm::new("B").try_log_on(third, "141=Y|").is_none());
    trade(cluster.addrs()[(primary + 1) % 3], "buy 1 @ 10\n");
    seller.log_on(third, "");
    sent.push(seller.next().has("43=Y|150=F|11=ask-1|1=house|14=5|151=5|6=10"));
    sent.push(seller.next().has("43=Y|150=F|11=ask-1|14=6"));
    run(&venue, "venue bust 1 --reason wrong");
    sent.extend([&mut seller, &mut buyer].map(|firm| firm.next().has("150=H|32=3")));
    seller.is_quiet();
    let shown = run(&venue, "fix show S");
    assert_eq!([&shown["next_in"], &shown["next_out"]], [seller.next_out, seller.next_in]);

    fills.log_on(second, PASSWORD);
    copies.extend((0..6).map(|_| fills.next()));
    fills.is_quiet();
    for original in &sent {
        let copy = copies.iter().find(|it| it.get(17) == original.get(17)).expect("it is copied");
        let tags = [11, 37, 54, 55, 150, 19, 31, 32, 14, 151, 6];
        assert_eq!(tags.map(|tag| copy.get(tag)), tags.map(|tag| original.get(tag)));
    }
    assert_eq!(copies.iter().filter(|it| it.get(32) == "1").count(), 2, "the binary buyer's too");
    fills.order("11=no|54=1|38=1|44=10");
    fills.next().has("35=j");
    fills.disconnect();
    fills.log_on(third, &format!("141=Y|{PASSWORD}"));
    let mut again: Vec<_> = Vec::new();
    while again.len() < copies.len() {
        again.extend(
            Some(fills.next())
                .filter(|it| it.get(97) == "Y" && it.get(35) == "8")
                .map(|it| it.get(17).to_owned()),
        );
        again.sort();
        again.dedup();
    }
    all.log_on(third, PASSWORD);
    let kinds: String = (0..12).map(|_| all.next().get(150).to_owned()).collect();
    assert_eq!(kinds, "00FF0FF0FFHH");
    all.is_quiet();
    assert!(twin.join().unwrap(), "a second connection of a session gets no answer");
    buyer.is_quiet();
    let events = fs::read_to_string(gateways.0[(primary + 2) % 3].events()).unwrap();
    assert!(events.contains("B: it is logged on at another gateway"), "{events}");
}

/// Creates NAME.pem and NAME.key, signed by ca.key. The name "ca" creates that authority itself.
pub(crate) fn certify(venue: &Venue, name: &str) -> Identity {
    let mut line = format!(
        "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN={name} \
         -keyout {name}.key -out {name}.pem"
    );
    if name != "ca" {
        line += " -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE \
                 -addext subjectAltName=IP:127.0.0.1";
    }
    let made = Command::new("openssl").current_dir(venue.path("")).args(line.split(' ')).output();
    assert!(made.as_ref().is_ok_and(|made| made.status.success()), "openssl: {made:?}");
    let read = |ending| fs::read_to_string(venue.path(&format!("{name}.{ending}"))).unwrap();
    Identity { chain_pem: read("pem"), key_pem: read("key") }
}

pub(crate) fn one_node(venue: &Venue) -> PrivateCluster {
    let dir = Some(venue.path("nodes"));
    let config = Some(venue.path("venue.toml"));
    let setup = ClusterSetup { nodes: 1, ack: "quorum".into(), dir, config };
    PrivateCluster::start_as(Path::new(GAVEL), &setup).unwrap()
}

/// Starts one node with keys and two firms, and a gateway with TLS, a message log and a limit of 8
/// connections.
pub(crate) fn guarded(venue: &Venue) -> (PrivateCluster, PrivateGateways) {
    let cluster = one_node(venue);
    let output = |args: &[&str]| String::from_utf8(gavel(&venue.path(""), args).stdout).unwrap();
    fs::write(venue.path("password"), "open sesame").unwrap();
    let key = output(&["node", "--make-key", "order.key"]).replace("\"trade\"", "'gateway'");
    let hash = output(&["fix", "hash-password", "password"]);
    let file = format!(
        "{key}[[firm]]\nname = 'a'\naccounts = [1, 2]\n[[firm]]\nname = 'b'\naccounts = [3]\n\
         [[fix_session]]\nname = 'A'\nfirm = 'a'\npassword_hash = '{}'\naccounts = {{ HOUSE = 2 }}\n\
         cancel_on_disconnect = 'disconnect'\ncancel_after_ms = 0\n\
         [[fix_session]]\nname = 'B'\nfirm = 'b'\ncertificate = 'b'\n\
         cancel_on_disconnect = 'disconnect'\ncancel_after_ms = 60000\n\
         [[fix_session]]\nname = 'RISK'\nfirm = 'b'\ncertificate = 'b'\ndrop_copy = 'fills'\n",
        hash.trim()
    );
    fs::write(venue.path("file.toml"), file).unwrap();
    run(venue, "venue apply file.toml");
    let config = "key = 'DIR/order.key'\ntls_cert = 'DIR/gateway.pem'\ntls_key = 'DIR/gateway.key'\n\
                  client_ca = 'DIR/ca.pem'\nlog_dir = 'DIR/log'\nconnections_max = 8";
    let path = venue.path("fix.toml");
    fs::write(&path, config.replace("DIR", venue.path("").to_str().unwrap())).unwrap();
    let gateways = PrivateGateways::start(Path::new(GAVEL), &cluster, Some(&path)).unwrap();
    (cluster, gateways)
}

/// Checks that a Logon refused for its low MsgSeqNum cancels the session's orders at once. Both
/// engines use session B: `b` is logged on, and `without_store` starts again at number 1.
fn a_refused_logon_cancels_at_once(
    venue: &Venue,
    at: SocketAddr,
    [b, without_store]: [&mut Firm; 2],
) {
    b.order("11=rests|54=2|38=1|44=20");
    b.next().has("150=0");
    b.disconnect();
    without_store.try_log_on(at, "").unwrap().has("35=5");
    let refused = std::time::Instant::now();
    wait("a refused Logon cancels", || run(venue, "fix show B")["live_orders"] == 0);
    assert!(refused.elapsed().as_secs() < 30, "it does not wait for cancel_after_ms");
    b.log_on(at, "");
    while b.next().get(150) != "4" {}
}

#[test]
fn sessions_log_on_with_their_credentials_have_their_firms_rights_and_obey_operators() {
    let venue = Venue::new();
    let [ca, _, own, other] = ["ca", "gateway", "b", "other"].map(|name| certify(&venue, name));
    let (_cluster, mut gateways) = guarded(&venue);
    let at = gateways.0[0].fix;
    let status = gateways.0[0].metrics;
    let firm = |name, identity| {
        let mut firm = Firm::new(name);
        firm.tls = Some(gavel_api::tls::client(&ca.chain_pem, identity).unwrap().into());
        firm
    };
    for (name, identity, more) in [
        ("A", None, "554=wrong|"),
        ("A", None, ""),
        ("B", None, ""),
        ("B", Some(&other), ""),
        ("C", None, ""),
    ] {
        let answer = firm(name, identity).try_log_on(at, &format!("141=Y|{more}")).unwrap();
        answer.has("35=5|58=Unknown session, or wrong credentials");
    }
    let mut silent: Vec<_> = (0..8).map(|_| TcpStream::connect(at).unwrap()).collect();
    let mut a = firm("A", None);
    let mut b = firm("B", Some(&own));
    let mut risk = firm("RISK", Some(&own));
    a.log_on(at, PASSWORD);
    assert_eq!(silent[0].read(&mut [0]).unwrap(), 0, "the oldest silent connection makes room");
    silent[7].write_all(b"8=FIX.4.4\x01 without TLS").unwrap();
    b.log_on(at, "");
    risk.log_on(at, "");

    a.order("11=1|1=3|54=1|38=1|44=10");
    a.next().has("150=8|11=1");
    a.order("11=2|1=HOUSE|54=1|38=5|44=10");
    a.next().has("150=0|1=HOUSE");
    b.order("11=1|54=2|38=1|44=10");
    b.next().has("150=0");
    risk.next().has(&format!("150=F|1=3|54=2|17={}", b.next().get(17)));
    risk.is_quiet();
    a.next().has("150=F");
    let admin = "--admin nodes/node-1";
    venue.refuses(1, &format!("fix set-numbers A --next-out 50 {admin}"), "is logged on");
    venue.refuses(1, &format!("fix remove A {admin}"), "resting orders (1)");
    a_refused_logon_cancels_at_once(&venue, at, [&mut b, &mut firm("B", Some(&own))]);
    run(&venue, "venue kill-switch on --firm b");
    b.order("11=2|54=2|38=1|44=10");
    b.next().has("150=8");
    run(&venue, "fix disconnect B");
    assert!(b.is_logged_out().contains("operator"));
    run(&venue, "fix change RISK --disable");
    assert!(risk.is_logged_out().contains("disabled"));

    a.disconnect();
    wait("its order is cancelled", || run(&venue, "fix show A")["live_orders"] == 0);
    a.log_on(at, PASSWORD);
    a.next().has("43=Y|150=4|11=2");
    run(&venue, "fix set-numbers B --next-in 70 --next-out 50");
    b.next_out = 70;
    b.next_in = 50;
    b.try_log_on(at, "").unwrap().has("35=A|34=50");
    b.disconnect();
    check_metrics(&metrics(status));
    let stopping = std::thread::spawn(move || gateways.stop().unwrap());
    assert!(a.is_logged_out().contains("The gateway stops"));
    stopping.join().unwrap();
    let log =
        fs::read_dir(venue.path("log")).unwrap().map(|it| fs::read_to_string(it.unwrap().path()));
    let log: String = log.map(Result::unwrap).collect();
    assert!(log.contains(" A in 8=FIX.4.4|") && log.contains("|11=2|"), "{log}");
    let audit = [run(&venue, "node audit"), run(&venue, "venue audit")].map(|it| it.to_string());
    assert!(
        !log.contains("sesame") && !log.contains("=wrong") && !audit.concat().contains("pbkdf2")
    );
}

/// Checks the refusals that were counted, and that alerts and panels name metrics that exist.
fn check_metrics(page: &str) {
    assert!(page.contains("gavel_fix_logons_refused_total{reason=\"credentials\"} 4\n"), "{page}");
    let users = [
        include_str!("../../../monitoring/alerts.yml"),
        include_str!("../../../monitoring/dashboard.json"),
    ];
    let words =
        users.iter().flat_map(|it| it.split(|c: char| !c.is_ascii_alphanumeric() && c != '_'));
    for name in words.filter(|word| word.starts_with("gavel_fix_")) {
        assert!(page.contains(&format!("# TYPE {name} ")), "{name} is not in {page}");
    }
}

#[test]
fn an_old_venue_file_brings_back_no_password_session_or_limit_unasked() {
    let venue = Venue::new();
    let _cluster = one_node(&venue);
    fs::write(venue.path("password"), "open sesame").unwrap();
    for line in [
        "venue firm admit a --accounts 1",
        "venue limits --firm a --qty-max 900",
        "fix add A --firm a --password-file password",
        "fix add B --firm a --password-file password",
    ] {
        run(&venue, line);
    }
    let old = crate::gavel(&venue.path(""), &["venue", "show", "--admin", "nodes/node-1"]).stdout;
    let old = String::from_utf8(old).unwrap();
    let new = "\n[[fix_session]]\nname = 'NEW'\ncertificate = 'c'\n";
    fs::write(venue.path("old.toml"), old + new).unwrap();
    fs::write(venue.path("password"), "another secret").unwrap();
    for line in [
        "fix change A --password-file password",
        "fix remove B",
        "venue limits --firm a --qty-max 9",
    ] {
        run(&venue, line);
    }
    let named = "undo: the access of FIX session A; the limits of firm a; the removal of FIX \
                 session B. Update";
    venue.refuses(1, "venue apply old.toml --admin nodes/node-1", named);
    assert_eq!(run(&venue, "venue apply old.toml --loosen")["changed"], true);
    assert_eq!(run(&venue, "venue apply old.toml")["changed"], false);
}

#[test]
fn a_drop_copy_without_a_firm_has_the_reports_of_every_firm() {
    let venue = Venue::new();
    let cluster = one_node(&venue);
    let firms = "[[firm]]\nname = 'a'\naccounts = [1]\n[[firm]]\nname = 'b'\naccounts = [2]\n";
    fs::write(venue.path("file.toml"), firms).unwrap();
    fs::write(venue.path("password"), "open sesame").unwrap();
    run(&venue, "venue apply file.toml");
    for session in ["A --firm a", "B --firm b", "VENUE --drop-copy all"] {
        run(&venue, &format!("fix add {session} --password-file password"));
    }
    let gateways = PrivateGateways::start(Path::new(GAVEL), &cluster, None).unwrap();
    let [mut a, mut b, mut copy] = ["A", "B", "VENUE"].map(Firm::new);
    for (firm, fields) in [(&mut a, "1=1|54=2"), (&mut b, "1=2|54=1")] {
        firm.log_on(gateways.0[0].fix, PASSWORD);
        firm.order(&format!("11=1|{fields}|38=1|44=10"));
        firm.next().has("150=0");
    }
    copy.log_on(gateways.0[0].fix, PASSWORD);
    let kinds: String = (0..4).map(|_| copy.next().get(150).to_owned()).collect();
    assert_eq!(kinds, "00FF");
}

#[test]
fn a_gateway_with_a_key_says_that_the_venue_has_none() {
    let venue = Venue::new();
    let cluster = one_node(&venue);
    assert!(gavel(&venue.path(""), &["node", "--make-key", "order.key"]).status.success());
    let path = venue.path("fix.toml");
    fs::write(&path, format!("key = '{}'", venue.path("order.key").display())).unwrap();
    let error = PrivateGateways::start(Path::new(GAVEL), &cluster, Some(&path)).unwrap_err();
    assert!(error.to_string().contains("The venue has no keys"), "{error}");
}

#[test]
fn a_mass_quote_that_has_waited_for_the_rate_limit_is_refused_and_ends_the_quotes() {
    let venue = Venue::new();
    let cluster = one_node(&venue);
    fs::write(venue.path("password"), "open sesame").unwrap();
    run(&venue, "fix add M --password-file password");
    let path = venue.path("fix.toml");
    fs::write(&path, "messages_per_s = 2").unwrap();
    let gateways = PrivateGateways::start(Path::new(GAVEL), &cluster, Some(&path)).unwrap();
    let mut maker = Firm::new("M");
    maker.log_on(gateways.0[0].fix, PASSWORD);
    let quote = "117=q|296=1|302=s|304=1|295=1|299=a|55=ACME|132=10|134=1|";
    maker.send("i", quote);
    maker.next().has("35=b|297=0");
    (0..6).for_each(|_| maker.send("0", ""));
    maker.send("i", quote);
    let mut answers = [maker.next(), maker.next()];
    answers.sort_by_key(|it| it.get(35).to_owned());
    let [cancel, refusal] = answers;
    cancel.has("35=8|150=4|11=a");
    refusal.has("35=b|297=5|300=4");

    // The quotes end at once, although this MassQuote waits for five minutes.
    run(&venue, "fix add N --password-file password");
    let mut maker = Firm::new("N");
    maker.log_on(gateways.0[0].fix, PASSWORD);
    maker.send("i", quote);
    maker.next().has("35=b|297=0");
    (0..600).for_each(|_| maker.send("0", ""));
    maker.send("i", quote);
    maker.next().has("35=8|150=4|11=a");
}
