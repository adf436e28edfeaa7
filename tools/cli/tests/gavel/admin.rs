//! The verbs that mirror the admin API, against a real cluster and a real node.

use crate::members::{operate, refused};
use crate::{gavel, gavel_json, place};
use gavel_api::client::{Client, Credentials};
use gavel_lab::cluster::{ClusterSetup, PrivateCluster};
use gavel_lab::node::{PrivateNode, Setup};
use serde_json::Value;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::time::{Duration, Instant};

const GAVEL: &str = env!("CARGO_BIN_EXE_gavel");

struct Cluster {
    nodes: PrivateCluster,
    dir: tempfile::TempDir,
}

impl Cluster {
    fn start() -> Self {
        let dir = place();
        let nodes = Some(dir.path().into());
        let config = Some(dir.path().join("small.toml"));
        let setup = ClusterSetup { nodes: 3, ack: "quorum".into(), dir: nodes, config };
        Self { nodes: PrivateCluster::start_as(Path::new(GAVEL), &setup).unwrap(), dir }
    }

    fn run(&self, node: u8, line: &str) -> (i32, Value) {
        let line = format!("{line} --admin node-{node}");
        gavel_json(self.dir.path(), &line.split(' ').collect::<Vec<_>>())
    }

    /// On a loaded machine the primary can change at any time, so every step is repeated until a
    /// node gives the expected answer.
    #[track_caller]
    fn until(&self, nodes: &[u8], line: &str, holds: impl Fn(u8, &Value) -> bool) -> (u8, Value) {
        let began = Instant::now();
        for &node in nodes.iter().cycle() {
            let (_, answer) = self.run(node, line);
            if holds(node, &answer) {
                return (node, answer);
            }
            assert!(began.elapsed() < Duration::from_secs(90), "{line} at {node}: {answer}");
            gavel_command::pause::pause(Duration::from_millis(20));
        }
        unreachable!("no nodes")
    }

    #[track_caller]
    fn change(&self, nodes: &[u8], line: &str) -> (u8, Value) {
        self.until(nodes, line, |_, answer| answer["changed"].is_boolean())
    }

    /// The admin URLs of these nodes, with commas.
    fn urls(&self, nodes: &[u8]) -> String {
        let file = |node| self.dir.path().join(format!("node-{node}/admin.url"));
        let url = |node| std::fs::read_to_string(file(node)).unwrap().trim().to_owned();
        nodes.iter().map(url).collect::<Vec<_>>().join(",")
    }

    fn probe(&self, node: u8, path: &str) -> Option<u16> {
        let client = Client::new(&self.urls(&[node]), &Credentials::default()).unwrap();
        client.send(&format!("GET {path}"), &[], "").ok().map(|response| response.status)
    }
}

fn finds(status: &Value, code: &str) -> bool {
    status["findings"].as_array().is_some_and(|all| all.iter().any(|each| each["code"] == code))
}

/// A stand-in for a node that says once that it is the primary, and has handed over after that.
fn deposed_primary() -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let at = listener.local_addr().unwrap();
    let body =
        serde_json::json!(gavel_api::Problem::conflict("not_primary", "A standby.")).to_string();
    std::thread::spawn(move || {
        for (nth, mut stream) in listener.incoming().flatten().enumerate() {
            let status = if nth == 0 { 200 } else { 409 };
            let length = body.len();
            let head =
                format!("HTTP/1.1 {status} -\r\nconnection: close\r\ncontent-length: {length}");
            let _ =
                stream.read(&mut [0; 4096]).and_then(|_| write!(stream, "{head}\r\n\r\n{body}"));
        }
    });
    at
}

#[test]
fn a_change_follows_a_handover_and_a_verb_for_a_standby_refuses_a_list() {
    let venue = crate::venue::Venue::new();
    let _node = venue.node("data");
    // The stand-in does not always answer first.
    for account in 1..=8 {
        venue.json(
            0,
            &format!("venue kill-switch on --account {account} --admin {},data", deposed_primary()),
        );
    }
    venue.refuses(2, "cluster drain --undo --admin data,data", "one node");
}

#[test]
fn an_idempotency_key_outlives_the_primary_that_took_it() {
    let mut cluster = Cluster::start();
    let all = &[1, 2, 3];
    let add = "venue instrument add SAP --tick 1 --idempotency-key a";
    let release = "venue kill-switch off --account 7 --idempotency-key r";
    cluster.change(all, add);
    let (dead, _) = cluster.change(all, release);
    cluster.change(all, "venue kill-switch on --account 7");
    cluster.nodes.kill(cluster.nodes.addrs()[usize::from(dead) - 1]).unwrap();
    cluster.change(all, release);
    let (_, active) = cluster.until(all, "venue kill-switch list", |_, it| it["error"].is_null());
    assert_eq!(active["kill_switches"][0]["target"], 7, "the repeat has lifted a later stop");
    cluster.change(all, add);
    cluster.until(all, &add.replace("SAP", "BMW"), |_, no| no["code"] == "idempotency_key_reused");
}

#[test]
fn a_removed_node_does_not_pass_its_state_off_as_the_venues() {
    let mut cluster = Cluster::start();
    let rest = &[2, 3];
    cluster.change(&[1, 2, 3], "cluster transfer --to 2");
    operate(cluster.dir.path(), &format!("remove {} 1", cluster.urls(rest)));
    cluster.until(&[1], "status", |_, status| finds(status, "removed"));
    for line in
        ["venue kill-switch list", "venue limits", "venue limits 7", "venue instrument show"]
    {
        assert_eq!(cluster.run(1, line).1["code"], "not_current", "{line}");
        assert_eq!(cluster.run(1, &format!("{line} --stale")).0, 0, "{line}");
    }
    cluster.nodes.kill(cluster.nodes.addrs()[1]).unwrap();
    let (_, status) = gavel_json(cluster.dir.path(), &["status", "--admin", "node-1,node-3"]);
    assert_eq!(status["replication"]["node"], 3);
}

#[test]
fn a_planned_switchover_follows_the_runbook() {
    let cluster = Cluster::start();
    let all = &[1, 2, 3];
    let (old, _) = cluster.change(all, "venue stop-orders");
    cluster.until(all, "venue stop-orders", |_, no| {
        no["code"] == "not_primary" && no["leader"].is_u64()
    });
    let new = old % 3 + 1;
    cluster.until(&[new], "cluster takeover", |_, answer| {
        let probes = [new, old].map(|node| cluster.probe(node, "/primary"));
        answer["summary"].to_string().contains("still stopped") && probes == [Some(200), Some(503)]
    });
    cluster.change(all, "venue start-orders");
    cluster.until(&[old], "status", |_, status| status["venue"]["stopped"] == false);

    cluster
        .until(&[new], "cluster drain", |_, done| done["leader"].is_u64() && done["leader"] != new);
    cluster.until(&[new], "cluster takeover", |_, refusal| refusal["code"] == "maintenance");
    assert_ne!(cluster.probe(new, "/readyz"), Some(200));
    cluster.change(&[new], "cluster drain --undo");
    assert_eq!(cluster.change(all, &format!("cluster transfer --to {new}")).1["leader"], new);
}

#[test]
fn the_port_and_the_socket_share_their_checks_and_their_audit_trail() {
    let cluster = Cluster::start();
    let all = &[1, 2, 3];
    let (primary, _) =
        cluster.change(all, "venue instrument add NEW --id 77 --tick 0.5 --price-max 100");
    cluster.change(all, "venue bands 77 --low 10 --high 20");
    cluster.change(all, "venue phase 77 opening-auction");
    cluster.change(all, "venue bands 77 --high 30");
    cluster.until(&[primary % 3 + 1], "venue instrument show 77", |_, symbol| {
        let bands = &symbol["bands"];
        symbol["phase"] == "opening_auction" && bands["low"] == "10" && bands["high"] == "30"
    });
    for line in ["venue phase 77 opening-auction", "cluster rule quorum", "cluster upgrade"] {
        cluster.until(all, line, |_, no| no["code"] == "not_primary" && no["leader"].is_u64());
    }
    cluster.until(all, "cluster rule durable=2,held=4 --dry-run", |_, no| no["code"] == "refused");
    assert!(cluster.change(all, "cluster rule held").1["index"].as_u64() > Some(0));
    assert_eq!(cluster.change(all, "cluster upgrade").1["changed"], false);
    cluster.until(&[primary % 3 + 1], "cluster verify --wait 5", |_, found| {
        found["verification"]["agree"] == true
    });

    let dir = cluster.dir.path();
    let tried = operate(dir, "rule . local --dry-run");
    assert!(tried["summary"].as_str().unwrap().contains("WEAKER"), "{tried}");
    let changed = operate(dir, "rule . quorum --reason drill");
    assert!(changed["summary"].as_str().unwrap().contains("rule is quorum"), "{changed}");
    let (_, trail) = cluster.until(all, "node audit", |_, audit| {
        audit["records"].as_array().into_iter().flatten().any(|record| {
            let who = [&record["source"], &record["request"], &record["reason"]];
            who == ["admin.sock", "POST /admin/ack_rule", "drill"] && record["status"] == 200
        })
    });
    assert!(trail["broken_at"].is_null() && !trail.to_string().contains(":\\\"local"), "{trail}");

    // The first transfer matters only if an election has come between.
    let transfer = format!("transfer . --to {primary}");
    operate(dir, &transfer);
    assert_eq!(operate(dir, &transfer)["leader"], primary);
    refused(dir, "transfer . --to 9", "not a member");
    cluster.until(all, "node audit", |_, audit| {
        audit["records"].as_array().into_iter().flatten().any(|record| {
            record["status"] == 409 && record["result"].to_string().contains("not a member")
        })
    });
}

#[test]
fn a_member_without_an_admin_port_is_operated_through_its_socket() {
    let mut cluster = Cluster::start();
    let dir = cluster.dir.path();
    let orders = cluster.nodes.addrs()[2];
    cluster.nodes.kill(orders).unwrap();
    let setup = Setup {
        data: Some(dir.join("node-3")),
        config: Some(dir.join("node-3.toml")),
        reuses_log: true,
        flags: vec!["--admin=off".into()],
        ..Setup::default()
    };
    let mut third = PrivateNode::spawn_as(GAVEL.into(), &setup, Some(orders)).unwrap();
    third.wait_ready().unwrap();
    assert!(!dir.join("node-3/admin.url").exists());
    assert_eq!(operate(dir, "transfer . --to 3")["leader"], 3);
    assert_eq!(operate(dir, "verify node-3")["agree"], true);
    operate(dir, "drain --admin node-3");
    assert_eq!(operate(dir, "status node-3")["nodes"][0]["maintenance"], true);
}

#[test]
fn after_a_crash_the_survivors_say_who_leads_and_what_is_wrong() {
    let mut cluster = Cluster::start();
    let all = &[1, 2, 3];
    cluster.change(all, "venue kill-switch on --member 7");
    for node in all {
        cluster.until(&[*node], "status", |_, status| finds(status, "kill_switch"));
    }
    let (dead, _) =
        cluster.until(all, "status", |_, status| status["replication"]["primary"] == true);
    let orders = cluster.nodes.addrs()[usize::from(dead) - 1];
    let address = cluster.nodes.peer_addr(orders).unwrap();
    cluster.nodes.kill(orders).unwrap();
    assert_eq!(cluster.run(dead, "status").0, 2);
    let rest = &[dead % 3 + 1, (dead + 1) % 3 + 1];
    cluster.change(rest, "venue mass-cancel --venue");
    cluster.until(rest, "status", |_, status| {
        ["peer_down", "quorum_at_risk", "kill_switch"].iter().all(|code| finds(status, code))
            && status["replication"]["lag_seconds"].as_f64() > Some(0.0)
    });
    cluster.until(rest, "status", |_, status| status["totals"]["failovers"].as_u64() > Some(0));
    cluster.until(rest, &format!("cluster transfer --to {dead}"), |_, no| {
        no["code"] == "no_successor"
    });
    let dir = cluster.dir.path();
    let urls = cluster.urls(all);
    assert_eq!(operate(dir, &format!("status {urls}"))["nodes"].as_array().unwrap().len(), 2);
    refused(dir, &format!("remove {urls} {} --dry-run", rest[0]), "majority");
    refused(dir, &format!("verify {}", cluster.urls(&[dead, dead])), "cannot be asked");

    operate(dir, &format!("remove {urls} {dead}"));
    cluster.until(rest, "status", |_, status| status["replication"]["voters"] == 2);
    std::fs::remove_dir_all(cluster.nodes.data(orders).unwrap()).unwrap();
    cluster.nodes.restart(orders).unwrap();
    operate(dir, &format!("add {urls} {dead} --address {address} --orders {orders}"));
    cluster.until(&[dead], "status", |node, status| {
        finds(status, "kill_switch") && cluster.probe(node, "/readyz") == Some(200)
    });
}

#[test]
fn limits_are_merged_and_names_cannot_steer_the_terminal() {
    let dir = place();
    let config = dir.path().join("small.toml");
    let symbol = "[[symbol]]\nid = 1\nname = \"A\\u001b[2J\\nB\"\ntick = '1'\nlot = 1\n\
                  price_min = '1'\nprice_max = '9'\nqty_max = 9";
    std::fs::write(&config, std::fs::read_to_string(&config).unwrap() + symbol).unwrap();
    let setup =
        Setup { data: Some(dir.path().join("data")), config: Some(config), ..Setup::default() };
    let _node = PrivateNode::start_as(GAVEL.into(), &setup).unwrap();
    let run = |line: &str| {
        let args: Vec<_> = line.split(' ').chain(["--admin=data"]).collect();
        let output = gavel(dir.path(), &args);
        (output.status.code().unwrap(), String::from_utf8(output.stdout).unwrap())
    };
    assert_eq!(run("venue kill-switch on").0, 2, "the scope has no default");
    assert_eq!(run("venue kill-switch on --symbol 2").0, 1);
    assert_eq!(run("venue kill-switch on --symbol 1 --reason A\u{1b}[2J\nB").0, 0);
    for verb in ["status", "top", "venue instrument show", "venue kill-switch list", "node audit"] {
        let (_, text) = run(verb);
        assert!(text.contains(r"A\u001b[2J\nB") && !text.contains('\u{1b}'), "{verb}: {text}");
    }
    assert_eq!(
        (run("venue limits 7 --qty-max 500").0, run("venue limits 7 --collar 1.5").0),
        (0, 0)
    );
    let (_, table) = run("venue limits");
    let row: Vec<_> = table.lines().nth(1).unwrap().split_whitespace().take(5).collect();
    assert_eq!(row, ["7", "500", "-", "-", "1.5"]);
}

#[test]
fn a_stopped_member_is_not_blamed_on_the_network_by_either_status_command() {
    let mut cluster = Cluster::start();
    let all = &[1, 2, 3];
    let (primary, _) = cluster.until(all, "status", |_, it| it["replication"]["primary"] == true);
    let stopped = primary % 3 + 1;
    let orders = cluster.nodes.nodes().find(|node| node.0 == stopped).unwrap().1;
    cluster.nodes.kill(orders).unwrap();
    let rest: Vec<u8> = all.iter().copied().filter(|node| *node != stopped).collect();
    let advice = format!("Start node {stopped}");
    let (_, status) =
        cluster.until(&rest, "status", |_, it| it["findings"].to_string().contains(&advice));
    assert!(!status["findings"].to_string().contains("network"), "{status}");
    let term = status["replication"]["term"].as_u64().unwrap();
    assert_eq!(status["replication"]["term_text"], format!("{}:{}", term >> 32, term as u32));
    cluster.until(&rest, "status", |_, _| {
        let output = gavel(cluster.dir.path(), &["cluster", "status", "."]);
        let text = String::from_utf8_lossy(&output.stdout);
        assert!(!text.contains("42949"), "{text}");
        text.contains(&advice)
    });
}

#[test]
fn status_counts_the_order_just_acknowledged_and_probes_answer_options() {
    let venue = crate::venue::Venue::new();
    let node = venue.node("data");
    for orders in 1..=3 {
        crate::venue::trade(node.addr(), "buy 1 @ 5");
        let (_, status) = gavel_json(&venue.path("data"), &["status", "--admin", "."]);
        assert_eq!(status["venue"]["orders"], orders);
    }
    let url = std::fs::read_to_string(venue.path("data/admin.url")).unwrap();
    let client = Client::new(&url, &Credentials::default()).unwrap();
    assert_eq!(client.send("OPTIONS /primary", &[], "").unwrap().status, 200);
}

#[test]
fn commands_that_need_a_stopped_member_are_refused_and_its_survivor_backs_up_with_a_warning() {
    let venue = crate::venue::Venue::new();
    let mut cluster = venue.cluster(Path::new(GAVEL));
    let addrs = cluster.addrs();
    crate::venue::trade(addrs[0], "buy 1 @ 5");
    crate::venue::wait("node 1 is current", || {
        let _ = std::fs::remove_dir_all(venue.path("sound"));
        venue.attempt("data backup nodes/node-1 sound").0 == 0
    });
    let noted = gavel_history::backup::last_made(&venue.path("nodes/node-1"));
    cluster.kill(addrs[2]).unwrap();
    for (line, part) in [
        ("transfer nodes --to 3", "node 3 cannot lead: it does not answer"),
        ("transfer nodes --to 9", "not a member"),
        ("rule nodes durable=3,held=3", "only 2 answer"),
    ] {
        crate::venue::wait(part, || {
            let (status, answer) = venue.attempt(&format!("cluster {line}"));
            assert_ne!(status, 0, "{line}: {answer}");
            answer["error"].to_string().contains(part)
        });
    }
    cluster.kill(addrs[1]).unwrap();
    crate::venue::wait("node 1 is alone", || venue.attempt("cluster status nodes/node-1").0 == 1);
    assert!(venue.json(1, "data backup nodes/node-1 cut-off")["stale"].is_string());
    venue.json(0, "data backup nodes/node-1 accepted --allow-stale");
    assert_eq!(gavel_history::backup::last_made(&venue.path("nodes/node-1")), noted);
    venue.refuses(2, "cluster promote nodes/node-1 2", "Send this request to the primary");
}

#[test]
fn orders_that_a_replaced_primary_cut_off_are_listed_with_their_session() {
    use gavel_types::{CommandKind, Index, SeqNo};
    use zerocopy::IntoBytes;
    let venue = crate::venue::Venue::new();
    let node = venue.node("data");
    crate::venue::trade(node.addr(), "buy 7 @ 5");
    let log = gavel_history::log::StoredLog::open(&venue.path("data")).unwrap();
    let mut records = Vec::new();
    log.read(&log.oldest_start().unwrap(), &mut |record| records.push(*record)).unwrap();
    let mut kept =
        *records.iter().find(|it| it.command.kind == CommandKind::NewOrder.code()).unwrap();
    // The former primary had received its copy earlier.
    kept.command.received.0 -= 1_000_000;
    let mut lost = kept;
    lost.stamp.index = Index(kept.stamp.index.0 + 1);
    lost.command.client_seq = SeqNo(99);
    let mut bytes = [b"GAVELORP\x02\0\0\0\x02\0\0\0", [kept, lost].as_bytes()].concat();
    bytes.extend(crc32c::crc32c(&bytes).to_le_bytes());
    std::fs::create_dir(venue.path("data/orphans")).unwrap();
    std::fs::write(venue.path("data/orphans/a.gvo"), &bytes).unwrap();
    let listed = venue.json(0, "data journal orphans data");
    assert_eq!(listed["lost"], 1, "{listed}");
    assert_eq!(listed["requests"][0]["logged_at"], kept.stamp.index.0);
    assert_eq!(listed["requests"][1]["body"]["qty"], 7);
    let said = crate::gavel(&venue.path(""), &["data", "journal", "orphans", "data"]).stdout;
    assert!(String::from_utf8(said).unwrap().contains("acknowledged (7 ACME)"), "{listed}");
    assert!(listed["requests"][1]["uuid"].is_string(), "{listed}");
    std::fs::write(venue.path("data/orphans/b.gvo"), &bytes[1..]).unwrap();
    assert_eq!(venue.json(1, "data journal orphans data")["lost"], 1);
}

#[test]
fn a_learner_whose_primary_is_gone_does_not_call_itself_healthy() {
    let venue = crate::venue::Venue::new();
    let mut cluster = venue.cluster(Path::new(GAVEL));
    let addrs = cluster.addrs();
    crate::venue::trade(addrs[0], "buy 1 @ 5");
    crate::venue::wait("node 3 is a learner", || venue.attempt("cluster demote nodes 3").0 == 0);
    let status = || venue.attempt("status --admin nodes/node-3").1;
    crate::venue::wait("it is healthy", || status()["findings"] == serde_json::json!([]));
    addrs[..2].iter().for_each(|addr| cluster.kill(*addr).unwrap());
    crate::venue::wait("it misses the primary", || finds(&status(), "no_leader"));
}
