//! Operations on a real cluster: changing the acknowledgement rule, making a member a single node,
//! and reading a truncated log.

use crate::{gavel, gavel_json, place};
use gavel_client::{Client, ClientConfig, Event, Follow, Limit};
use gavel_io::storage::SegmentReader;
use gavel_journal::recovery::{LogPoint, scan};
pub(crate) use gavel_lab::cluster::status_of as status;
use gavel_lab::cluster::{ClusterSetup, PrivateCluster};
use gavel_lab::node::{PrivateNode, Setup};
use gavel_types::{AckRule, ClOrdId, Price, Qty, SessionUuid, Side, SymbolId, TimeInForce};
use serde_json::Value;
use std::io::Write;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// The segment size of small.toml.
pub(crate) const SEGMENT_BYTES: u64 = 4 << 20;

/// Longest wait for a node.
pub(crate) const WITHIN: Duration = Duration::from_secs(60);

/// The pause between two polls. Busy polling would take the CPU from the nodes.
pub(crate) const REST: Duration = Duration::from_millis(5);

pub(crate) fn binary() -> PathBuf {
    PathBuf::from(env!("CARGO_BIN_EXE_gavel"))
}

pub(crate) fn cluster(dir: &Path, ack: &str) -> PrivateCluster {
    let setup = ClusterSetup {
        nodes: 3,
        ack: ack.to_owned(),
        dir: Some(dir.join("nodes")),
        config: Some(dir.join("small.toml")),
    };
    PrivateCluster::start_as(&binary(), &setup).unwrap()
}

pub(crate) fn connect(addrs: Vec<SocketAddr>, session: u8) -> Client {
    let config = ClientConfig::new(addrs[0], SessionUuid([session; 16]));
    let mut client =
        Client::connect_following(ClientConfig { addrs, ..config }, Follow::Any).unwrap();
    assert!(client.poll_until(WITHIN, &mut |_| {}, Client::is_established).unwrap());
    client
}

pub(crate) fn submit(client: &mut Client, id: u64) {
    let order = Limit {
        cl_ord_id: ClOrdId(id),
        symbol: SymbolId(1),
        side: Side::Buy,
        price: Price(1_000_000),
        qty: Qty(id),
        time_in_force: TimeInForce::Gtc,
    };
    client.submit(&order.into()).unwrap();
    client.flush();
}

/// Enters orders one at a time, and returns the acknowledgement rules that their reports name.
pub(crate) fn trade(addrs: Vec<SocketAddr>, session: u8, orders: u64) -> Vec<AckRule> {
    trade_as(connect(addrs, session), orders)
}

fn trade_as(mut client: Client, orders: u64) -> Vec<AckRule> {
    let mut met = Vec::new();
    for id in 1..=orders {
        submit(&mut client, id);
        let mut hear = |event: Event<'_>| {
            if let Event::Report(report) = event {
                met.push(report.envelope.rule);
            }
        };
        let is_answered = |client: &Client| client.in_flight() == 0;
        assert!(client.poll_until(WITHIN, &mut hear, is_answered).unwrap(), "it is answered");
    }
    client.close();
    met
}

pub(crate) fn wait<T>(what: &str, look: &mut dyn FnMut() -> Option<T>) -> T {
    let began = Instant::now();
    loop {
        if let Some(seen) = look() {
            return seen;
        }
        assert!(began.elapsed() < WITHIN, "{what}");
        gavel_command::pause::pause(REST);
    }
}

/// The address of the node that serves.
pub(crate) fn leader(cluster: &PrivateCluster) -> SocketAddr {
    wait("somebody leads", &mut || {
        let serves =
            |addr: &SocketAddr| status(cluster.data(*addr)?).filter(|status| status.primary);
        cluster.addrs().into_iter().find(|addr| serves(addr).is_some())
    })
}

/// Waits until all members agree, and returns the rule and the index from which it holds.
fn rule_of_all(cluster: &PrivateCluster) -> (String, u64) {
    wait("members agree on the rule", &mut || {
        let said = cluster.addrs().into_iter().filter_map(|addr| {
            let status = status(cluster.data(addr)?)?;
            Some((status.ack, status.ack_since))
        });
        let said: Vec<_> = said.collect();
        (said.len() == 3 && said.iter().all(|one| *one == said[0])).then(|| said[0].clone())
    })
}

#[test]
fn a_rule_that_is_changed_outlives_failover_and_restart() {
    let dir = place();
    let mut nodes = cluster(dir.path(), "quorum");
    leader(&nodes);
    assert_eq!(rule_of_all(&nodes), ("quorum".into(), 0));
    assert!(trade(nodes.addrs(), 1, 20).iter().all(|rule| *rule == AckRule::Quorum));
    let change = |rule: &str| gavel(dir.path(), &["cluster", "rule", "nodes", rule]);
    for (rule, part) in [
        ("durable=2,held=4", "4 members are asked for, and 3 vote"),
        ("durable=0,held=1", "durable=1 at least"),
        ("all", "Choose quorum, held or local"),
    ] {
        let refused = change(rule);
        let said = String::from_utf8(refused.stderr).unwrap();
        assert_eq!(refused.status.code(), Some(2), "{rule}: {said}");
        assert!(said.contains(part), "{rule}: {said}");
    }
    // Where the host is busy an election may be under way, and the command says so.
    let said = wait("the rule is changed", &mut || {
        let changed = change("local");
        changed.status.success().then(|| String::from_utf8(changed.stdout).unwrap())
    });
    assert!(said.contains("WEAKER") && said.contains("at most the newest 4096"), "{said}");
    let (rule, since) = rule_of_all(&nodes);
    assert!(rule == "local" && since > 20, "{rule} since {since}");

    // The next leader keeps the rule, although its configuration names another.
    let first = leader(&nodes);
    nodes.send_kill(first).unwrap();
    wait("another leads", &mut || (leader(&nodes) != first).then_some(()));
    nodes.restart(first).unwrap();
    assert_eq!(rule_of_all(&nodes), ("local".into(), since));
    nodes.stop().unwrap();
    drop(nodes);
    let mut nodes = cluster(dir.path(), "held");
    leader(&nodes);
    assert_eq!(rule_of_all(&nodes), ("local".into(), since));
    let report = wait("the rule is changed", &mut || {
        let change = ["cluster", "rule", "nodes", "durable=3,held=3"];
        let (code, report) = gavel_json(dir.path(), &change);
        (code == 0).then_some(report)
    });
    assert!(!report["summary"].as_str().unwrap().contains("WEAKER"), "{report}");
    assert!(trade(nodes.addrs(), 2, 20).iter().all(|rule| *rule == AckRule::Quorum));
    assert_eq!(rule_of_all(&nodes).0, "durable=3,held=3");
    nodes.stop().unwrap();
}

fn digest(dir: &Path, data: &Path) -> Value {
    let config = data.with_extension("toml");
    let data = data.to_str().unwrap();
    let config = config.to_str().unwrap();
    let (code, report) = gavel_json(dir, &["data", "journal", "digest", data, "--config", config]);
    assert_eq!(code, 0, "{report}");
    report
}

/// SAFETY 16: the operator must type the cluster's name.
#[test]
fn a_member_goes_on_alone_once_the_clusters_name_is_typed() {
    let dir = place();
    let mut nodes = cluster(dir.path(), "quorum");
    trade(nodes.addrs(), 1, 50);
    let data = dir.path().join("nodes/node-1");
    let name = data.to_str().unwrap();
    let alone = |typed: &str| {
        let mut command = Command::new(binary());
        command
            .args(["cluster", "alone", name, "--open"])
            .stdin(Stdio::piped())
            .stderr(Stdio::piped());
        let mut process = command.stdout(Stdio::piped()).spawn().unwrap();
        process.stdin.take().unwrap().write_all(typed.as_bytes()).unwrap();
        let output = process.wait_with_output().unwrap();
        (output.status.code(), String::from_utf8(output.stderr).unwrap())
    };
    let (code, said) = alone("private\n");
    assert_eq!(code, Some(2), "it runs: {said}");
    nodes.stop().unwrap();
    let before = digest(dir.path(), &data);
    for typed in ["", "y\n", "node-1\n"] {
        let (code, said) = alone(typed);
        assert_eq!(code, Some(2), "{typed:?}: {said}");
        assert!(said.contains("nodes 2, 3") && said.contains("nothing is changed"), "{said}");
    }
    let (code, said) = alone("private\n");
    assert_eq!(code, Some(0), "{said}");
    assert_eq!(digest(dir.path(), &data)["book_digest"], before["book_digest"]);
    let setup = Setup {
        data: Some(data.clone()),
        config: Some(dir.path().join("small.toml")),
        reuses_log: true,
        ..Setup::default()
    };
    for session in 2..4 {
        let mut node = PrivateNode::start_as(binary(), &setup).unwrap();
        let met = trade(vec![node.addr()], session, 10);
        assert!(met.len() == 10 && met.iter().all(|rule| *rule == AckRule::Local), "{met:?}");
        node.stop().unwrap();
    }
    let after = digest(dir.path(), &data);
    assert!(after["last_index"].as_u64() > before["last_index"].as_u64(), "{after}");
    assert_eq!(after["undecided"], 0, "{after}");
}

/// Makes the primary write orders that reach no other node, and kills it. None if it stepped down
/// first.
fn write_alone(nodes: &mut PrivateCluster, session: u8) -> Option<SocketAddr> {
    let first = leader(nodes);
    let others: Vec<_> = nodes.addrs().into_iter().filter(|addr| *addr != first).collect();
    let mut client = connect(vec![first], session);
    others.iter().for_each(|addr| nodes.send_kill(*addr).unwrap());
    (1..=5).for_each(|id| submit(&mut client, id));
    let data = nodes.data(first).unwrap();
    let is_ahead = wait("its disk has all of its log, and it leads no more", &mut || {
        let status = status(data).filter(|status| status.durable_index == status.last_index)?;
        let is_ahead = status.last_index > status.commit_index;
        (is_ahead || status.role != "leader").then_some(is_ahead)
    });
    if is_ahead {
        nodes.send_kill(first).unwrap();
    }
    others.iter().for_each(|addr| nodes.restart(*addr).unwrap());
    is_ahead.then_some(first)
}

#[test]
fn the_log_of_a_member_that_cut_off_its_end_has_the_digest_of_the_others() {
    let dir = place();
    let mut nodes = cluster(dir.path(), "quorum");
    trade(nodes.addrs(), 1, 20);
    let first = (2..9).find_map(|session| write_alone(&mut nodes, session)).unwrap();
    let data = nodes.data(first).unwrap().to_owned();
    let others = nodes.addrs().into_iter().filter(|addr| *addr != first);
    trade(others.collect(), 9, 20);
    nodes.restart(first).unwrap();
    wait("it has what the others have", &mut || {
        let [own, other] = [first, leader(&nodes)].map(|addr| status(nodes.data(addr).unwrap()));
        own.zip(other).filter(|(own, other)| {
            own.commit_index == other.last_index && own.durable_index == own.last_index
        })
    });
    nodes.stop().unwrap();
    let from = LogPoint::ORIGIN;
    let read = scan(&mut SegmentReader::new(&data), SEGMENT_BYTES, &from, &mut |_| ());
    let said = read.expect_err("it is no single node's log").to_string();
    assert!(said.contains("truncates the log"), "it did not cut off anything: {said}");
    let books: Vec<_> = nodes
        .addrs()
        .into_iter()
        .map(|addr| digest(dir.path(), nodes.data(addr).unwrap())["book_digest"].clone())
        .collect();
    assert!(books[0].is_string() && books.iter().all(|book| *book == books[0]), "{books:?}");
    // The journal tools show only the surviving records.
    let name = data.to_str().unwrap();
    let (code, verdict) = gavel_json(dir.path(), &["data", "journal", "verify", name]);
    assert_eq!((code, &verdict["agrees"]), (0, &Value::Bool(true)), "{verdict}");
    let last = digest(dir.path(), &data)["last_index"].as_u64();
    let (_, counts) = gavel_json(dir.path(), &["data", "journal", "stats", name]);
    assert_eq!((counts["records"].as_u64(), counts["last_index"].as_u64()), (last, last));
    let shown = gavel(dir.path(), &["data", "journal", "cat", name, "--json"]).stdout;
    let record = |line: &str| serde_json::from_str::<Value>(line).unwrap();
    let shown: Vec<Value> = String::from_utf8(shown).unwrap().lines().map(record).collect();
    assert!((1..).zip(&shown).all(|(index, record)| record["index"] == index), "each once");
    let terms: Vec<_> = shown.iter().map(|record| record["term"].as_u64()).collect();
    assert!(terms.is_sorted() && shown.len() as u64 == last.unwrap(), "of one history: {terms:?}");
}

#[test]
fn a_session_keeps_its_stronger_rule_through_a_failover() {
    let dir = place();
    let mut nodes = cluster(dir.path(), "local");
    let addrs = nodes.addrs();
    let config = ClientConfig::new(addrs[0], SessionUuid([1; 16]));
    let mut client = Client::connect(ClientConfig { addrs, ..config }).unwrap();
    client.require_ack(AckRule::Quorum);
    assert!(client.poll_until(WITHIN, &mut |_| {}, Client::is_established).unwrap());
    let mut met = Vec::new();
    let mut hear = |event: Event<'_>| match event {
        Event::Report(report) => met.push(report.envelope.rule),
        Event::RolledBack { .. } => panic!("a committed order is never rolled back"),
        _ => {}
    };
    for id in 1..=200 {
        submit(&mut client, id);
        if id == 100 {
            nodes.send_kill(client.address().unwrap()).unwrap();
        }
        assert!(client.poll_until(WITHIN, &mut hear, |client| client.in_flight() == 0).unwrap());
    }
    assert_eq!(met, [AckRule::Quorum; 200]);
}

/// SAFETY 7: waiting for a crashed primary loses nothing.
#[test]
fn standbys_that_wait_for_a_restart_elect_the_old_primary_again() {
    let dir = place();
    let mut nodes = cluster(dir.path(), "local");
    trade(nodes.addrs(), 1, 1);
    nodes.stop().unwrap();
    for addr in nodes.addrs() {
        let config = nodes.data(addr).unwrap().with_extension("toml");
        let waits = "[cluster]\nlocal_failover = 'wait_for_restart(50000)'\nelection_ms = 600\n";
        let text = std::fs::read_to_string(&config).unwrap().replace("[cluster]\n", waits);
        std::fs::write(&config, text).unwrap();
        nodes.restart(addr).unwrap();
    }
    trade(nodes.addrs(), 2, 20);
    let follows = |addr: &SocketAddr| status(nodes.data(*addr)?)?.leader;
    wait("all follow", &mut || nodes.addrs().iter().map(follows).collect::<Option<Vec<_>>>());
    let first = leader(&nodes);
    nodes.send_kill(first).unwrap();
    nodes.restart(first).unwrap();
    assert_eq!(leader(&nodes), first);
    assert_eq!(trade(nodes.addrs(), 3, 20).len(), 20);
}

#[test]
fn memory_needs_matching_rules_5_and_serves_other_clients_under_held() {
    for (rules, part) in [(4, "gavel cluster upgrade"), (5, "lost without a trace")] {
        let dir = place();
        let data = dir.path().join("nodes");
        let config = dir.path().join("small.toml");
        let setup =
            ClusterSetup { nodes: 3, ack: "quorum".into(), dir: Some(data), config: Some(config) };
        let keys = format!("matching_rules_max = {rules}\n");
        let nodes = PrivateCluster::start_with(&binary(), &setup, None, &keys).unwrap();
        wait(part, &mut || {
            let said = gavel(dir.path(), &["cluster", "rule", "nodes", "memory"]);
            String::from_utf8([said.stdout, said.stderr].concat()).unwrap().find(part)
        });
        assert_eq!(rule_of_all(&nodes).0, if rules == 5 { "memory" } else { "quorum" });
        assert!(trade(nodes.addrs(), 1, 50).iter().all(|rule| *rule >= AckRule::Held));
    }
}

#[test]
fn a_configuration_with_memory_waits_for_disks_under_older_matching_rules() {
    let dir = place();
    let data = dir.path().join("nodes");
    let config = dir.path().join("small.toml");
    let setup =
        ClusterSetup { nodes: 3, ack: "memory".into(), dir: Some(data), config: Some(config) };
    let nodes =
        PrivateCluster::start_with(&binary(), &setup, None, "matching_rules_max = 4\n").unwrap();
    let config = ClientConfig::new(nodes.addrs()[0], SessionUuid([1; 16]));
    let config = ClientConfig { addrs: nodes.addrs(), ..config };
    let mut client = Client::connect_following(config, Follow::Any).unwrap();
    client.accept_memory();
    assert!(client.poll_until(WITHIN, &mut |_| {}, Client::is_established).unwrap());
    assert_eq!(trade_as(client, 200), [AckRule::Quorum; 200]);
}
