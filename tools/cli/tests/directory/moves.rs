//! Symbols that move between real clusters.

use crate::commands::{gavel, succeed};
use crate::{
    GAVEL, Running, SMALL, TIMEOUT, beside_etcd, config, folder, is_installed, start, until,
};
use gavel_client::{ClientConfig, Event, Key, Order, SequencedBody};
use gavel_directory_client::etcd::DeleteRequest;
use gavel_directory_client::router::Router;
use gavel_directory_client::{Api, Directory};
use gavel_lab::cluster::{ClusterSetup, PrivateCluster};
use gavel_lab::node::{PrivateNode, Setup};
use gavel_types::{ClOrdId, Price, Qty, SessionUuid, Side, SymbolId};
use std::io::Read;
use std::net::SocketAddr;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

const SYMBOL: SymbolId = SymbolId(1);

struct Venue<'a> {
    dir: &'a Path,
    at: SocketAddr,
    api: Api,
}

impl Venue<'_> {
    fn directory(&self) -> Directory {
        Directory::new(config(&[self.at], self.api))
    }

    fn configure(&self, name: &str, orders_max: u32, key: u8) -> Option<PathBuf> {
        let [keys, file] = ["keys", "toml"].map(|it| self.dir.join(name).with_extension(it));
        std::fs::write(
            &keys,
            gavel_config::key_entry("desk", &Key::from_seed(&[key; 32]).public()),
        )
        .unwrap();
        let text = format!(
            "{SMALL}[book]\norders_max = {orders_max}\npages_max = 1024\n\
             [sessions]\nsessions_max = 8\nkeys = {keys:?}\n\
             [directory]\nendpoints = ['http://{}/']\ncluster = '{name}'\nttl_s = 60\n",
            self.at
        );
        std::fs::write(&file, text).unwrap();
        Some(file)
    }

    fn await_registration(&self, name: &str) {
        until("a registration", || self.directory().admin_urls_of(name).unwrap().pop());
    }

    fn node(&self, name: &str, config: Option<PathBuf>) -> PrivateNode {
        let setup = Setup { config, data: Some(self.dir.join(name)), ..Setup::default() };
        let node = PrivateNode::start_as(GAVEL.into(), &setup).unwrap();
        self.await_registration(name);
        node
    }

    fn symbols(&self, line: &str) -> Command {
        let mut command =
            gavel(&format!("directory symbols {line} --timeout-ms 60000 --endpoints {}", self.at));
        command.args((self.api == Api::Etcd).then_some("--etcd"));
        command
    }

    fn pair(&self) -> [PrivateNode; 2] {
        ["east", "west"].map(|name| self.node(name, self.configure(name, 64, 1)))
    }

    fn router(&self) -> Router {
        self.router_of(&[SYMBOL], 10_000)
    }

    fn router_of(&self, symbols: &[SymbolId], in_flight_max: usize) -> Router {
        symbols.iter().for_each(|it| self.directory().assign(*it, None, "east").unwrap());
        let mut session = ClientConfig::new(self.at, SessionUuid([1; 16]));
        session.key = Some(Key::from_seed(&[1; 32]));
        session.in_flight_max = in_flight_max;
        Router::connect(config(&[self.at], self.api), session, symbols).unwrap()
    }

    /// Returns a mover that `--stop-at` has stopped. Dropping it kills it.
    fn interrupt(&self, line: &str) -> Running {
        let mut mover = Running(
            self.symbols(line).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap(),
        );
        mover.0.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
        mover
    }
}

/// Enters orders, which this cluster must accept in turn. Returns the restatements seen.
fn enter(router: &mut Router, names: Range<u64>, cluster: &str) -> usize {
    for name in names.clone() {
        let order = Order::limit(ClOrdId(name), SYMBOL, Side::Buy, Qty(1), Price(1_000_000_000));
        router.submit(&order.into()).unwrap();
    }
    let mut accepted = Vec::new();
    let mut restated = 0;
    let mut sink = |from: &str, event: Event<'_>| {
        let Event::Report(report) = event else { return };
        match report.body {
            SequencedBody::New(it) if from == cluster => accepted.push(it.order.cl_ord_id.0),
            SequencedBody::Restated(_) => restated += 1,
            other => panic!("{from}: {other:?}"),
        }
    };
    assert!(router.poll_until(TIMEOUT, &mut sink, |it| it.unanswered() == 0).unwrap());
    assert_eq!(accepted, Vec::from_iter(names));
    restated
}

fn restart(node: &mut PrivateNode) {
    until("a restart", || {
        node.wait().and_then(|()| node.restart()).and_then(|()| node.wait_ready()).ok()
    });
}

#[test]
fn a_symbol_moves_under_load_while_movers_and_primaries_die() {
    let dir = folder();
    let line = succeed(
        gavel("lab drill move --moves 4 --rate 50 --faults --json")
            .current_dir(&dir)
            .env("TMPDIR", dir.path()),
    );
    let report: serde_json::Value = serde_json::from_str(&line).unwrap();
    assert!(report["books_equal"] == true && report["orders_moved"].as_u64() > Some(0), "{line}");
}

#[test]
fn a_move_replaces_a_sample_but_no_other_instrument_with_its_id() {
    let (dir, nodes) = start(1);
    let venue = Venue { dir: dir.path(), at: nodes.nodes[0].addr(), api: Api::Binary };
    let _nodes = venue.pair();
    let change = |line| succeed(gavel(&format!("venue instrument {line}")).current_dir(&dir));
    change("add BTC --id 9 --tick 1 --admin east");
    change("add SAP --id 9 --tick 1 --admin west");
    succeed(&mut venue.symbols("assign 9 east"));
    let refused = venue.symbols("move 9 west").output().unwrap();
    assert_eq!(refused.status.code(), Some(1), "{refused:?}");
    assert!(String::from_utf8_lossy(&refused.stderr).contains("BTC in east and SAP in west"));

    succeed(&mut venue.symbols("assign 1 east"));
    change("change 1 --name ETH --admin east");
    succeed(&mut venue.symbols("move 1 west"));
    change("change ETH --name ETHER --admin west");
    succeed(&mut venue.symbols("move 1 east"));

    // A name that is taken at the target is a refusal, and does not block the next try.
    change("change ETHER --name SAP --admin east");
    assert_eq!(venue.symbols("move 1 west").status().unwrap().code(), Some(1));
    change("change SAP --name BMW --admin west");
    succeed(&mut venue.symbols("move 1 west"));
}

#[test]
fn a_refused_or_abandoned_move_leaves_the_symbol_trading() {
    let (dir, nodes) = start(1);
    let venue = Venue { dir: dir.path(), at: nodes.nodes[0].addr(), api: Api::Binary };
    let _nodes = [("east", 64, 1), ("small", 16, 1), ("foreign", 64, 2)]
        .map(|(name, orders_max, key)| venue.node(name, venue.configure(name, orders_max, key)));
    let setup = ClusterSetup {
        nodes: 1,
        ack: "quorum".into(),
        dir: Some(dir.path().join("old")),
        config: venue.configure("old", 64, 1),
    };
    let _old = PrivateCluster::start_with(GAVEL.as_ref(), &setup, None, "matching_rules_max = 2\n")
        .unwrap();
    venue.await_registration("old");
    let mut router = venue.router();
    enter(&mut router, 1..20, "east");
    for (cluster, status, words) in [
        ("small", 1, "no room within book.orders_max"),
        ("foreign", 1, "differ in key 1"),
        ("old", 1, "gavel cluster upgrade"),
        ("absent", 2, "no node of cluster absent"),
    ] {
        let output =
            venue.symbols(&format!("move 1 {cluster} --freeze-ms-max 60000")).output().unwrap();
        assert!(String::from_utf8_lossy(&output.stderr).contains(words), "{output:?}");
        assert_eq!(output.status.code(), Some(status));
    }
    venue.interrupt("move 1 small --stop-at 2 --freeze-ms-max 500");
    assert_eq!(enter(&mut router, 20..40, "east"), 0);
    assert!(venue.directory().assign(SYMBOL, Some("east"), "small").is_err());
    assert_eq!(succeed(&mut venue.symbols("recover")), "symbol 1 belongs to east\n");
}

#[test]
fn with_the_map_in_etcd_a_released_symbol_is_recovered_after_restarts() {
    if !is_installed("etcd") {
        return;
    }
    let dir = folder();
    let (_etcd, _, at) = beside_etcd::etcd(dir.path());
    let venue = Venue { dir: dir.path(), at, api: Api::Etcd };
    let east = venue.node("east", venue.configure("east", 8_192, 1));
    let mut router = venue.router();
    enter(&mut router, 1..5_001, "east");
    // The router is not polled, so the move creates its session here.
    let mut nodes = [east, venue.node("west", venue.configure("west", 8_192, 1))];
    // Two pages: the seventh step opens the symbol.
    venue.interrupt("move 1 west --stop-at 7 --freeze-ms-max 60000");
    for node in &mut nodes {
        node.kill().unwrap();
        restart(node);
    }
    assert_eq!(succeed(&mut venue.symbols("recover")), "symbol 1 belongs to west\n");
    assert_eq!(enter(&mut router, 5_001..5_010, "west"), 5_000);
}

#[test]
fn a_node_registers_again_after_its_lease_has_ended_and_not_after_its_death() {
    let (dir, nodes) = start(1);
    let venue = Venue { dir: dir.path(), at: nodes.nodes[0].addr(), api: Api::Binary };
    let file = venue.configure("east", 64, 1).unwrap();
    std::fs::write(&file, std::fs::read_to_string(&file).unwrap().replace("= 60", "= 2")).unwrap();
    let mut node = venue.node("east", Some(file));
    let mut directory = venue.directory();
    let key = format!("/gavel/clusters/east/{}", node.addr());
    until("a revocation", || {
        directory.get(&key).unwrap().and_then(|kv| directory.revoke(kv.lease).ok())
    });
    venue.await_registration("east");
    node.kill().unwrap();
    until("the lease's end", || directory.get(&key).unwrap().is_none().then_some(()));
}

#[test]
fn a_follower_settles_dead_movers_despite_stray_keys_and_a_cluster_that_is_down() {
    let (dir, nodes) = start(1);
    let venue = Venue { dir: dir.path(), at: nodes.nodes[0].addr(), api: Api::Binary };
    let _nodes = venue.pair();
    let mut router = venue.router();
    let mut directory = venue.directory();
    enter(&mut router, 1..11, "east");
    let stuck = r#"{"symbol": 0, "from": "down", "to": "east", "number": 1}"#;
    for (key, value) in [("moves/0", stuck), ("moves/2", "{"), ("moves/", ""), ("symbols/x", "")] {
        directory.put(format!("/gavel/{key}"), value).unwrap();
    }
    let running = r#"{"symbol": 3, "from": "east", "to": "west", "number": 1}"#;
    directory.put("/gavel/movers/3", "").and(directory.put("/gavel/moves/3", running)).unwrap();
    // The movers die before the release and before the opening. The freeze does not time out.
    for (step, names, cluster, restated) in [(4, 11..21, "east", 0), (5, 21..31, "west", 20)] {
        let mover =
            venue.interrupt(&format!("move 1 west --stop-at {step} --freeze-ms-max 600000"));
        let mut follow = venue.symbols("recover --follow");
        let mut follower = Running(follow.stderr(Stdio::piped()).spawn().unwrap());
        follower.0.stderr.as_mut().unwrap().read_exact(&mut [0]).unwrap();
        drop(mover);
        assert_eq!(enter(&mut router, names, cluster), restated);
        until("the record's end", || directory.move_of(SYMBOL).unwrap().is_none().then_some(()));
    }
    assert!(directory.move_of(SymbolId(3)).unwrap().is_some(), "a locked move is left alone");
}

#[test]
fn recovery_does_not_open_an_empty_book_at_a_target_that_has_lost_its_copy() {
    let (dir, nodes) = start(1);
    let venue = Venue { dir: dir.path(), at: nodes.nodes[0].addr(), api: Api::Binary };
    let [mut east, _west] = venue.pair();
    let backup = dir.path().join("backup");
    enter(&mut venue.router(), 1..11, "east");
    succeed(&mut venue.symbols("move 1 west --freeze-ms-max 60000"));
    east.stop().unwrap();
    succeed(Command::new("cp").arg("-a").args([east.data(), &backup]));
    restart(&mut east);
    venue.await_registration("east");
    venue.interrupt("move 1 east --stop-at 5 --freeze-ms-max 60000");
    east.stop().unwrap();
    std::fs::remove_dir_all(east.data()).unwrap();
    std::fs::rename(backup, east.data()).unwrap();
    restart(&mut east);
    venue.await_registration("east");
    let output = venue.symbols("recover").output().unwrap();
    assert!(String::from_utf8_lossy(&output.stderr).contains("east has lost its"), "{output:?}");
    assert!(venue.directory().move_of(SYMBOL).unwrap().is_some());
}

#[test]
fn a_mover_that_was_paused_past_its_freeze_reports_where_the_symbol_is() {
    let (dir, nodes) = start(1);
    let venue = Venue { dir: dir.path(), at: nodes.nodes[0].addr(), api: Api::Binary };
    let _nodes = venue.pair();
    let mut router = venue.router();
    let mut paused = venue.interrupt("move 1 west --stop-at 2 --freeze-ms-max 100");
    enter(&mut router, 1..11, "east");
    venue.directory().delete(DeleteRequest::prefix("/gavel/movers/")).unwrap();
    succeed(&mut venue.symbols("move 1 west --freeze-ms-max 60000"));
    // Waiting closes the mover's standard input, which lets it continue.
    assert!(paused.0.wait().unwrap().success());
    assert_eq!(enter(&mut router, 11..21, "west"), 10);
}

#[test]
fn busy_symbols_do_not_starve_another_of_the_same_cluster() {
    let (dir, nodes) = start(1);
    let venue = Venue { dir: dir.path(), at: nodes.nodes[0].addr(), api: Api::Binary };
    let _east = venue.node("east", venue.configure("east", 64, 1));
    let symbols = [1, 2, 3].map(SymbolId);
    let mut router = venue.router_of(&symbols, 1);
    let mut taken = [0; 3];
    for _ in 0..30 {
        for (symbol, count) in symbols.into_iter().zip(&mut taken) {
            let order = Order::market(ClOrdId(1), symbol, Side::Buy, Qty(1));
            *count += u32::from(router.submit(&order.into()).is_ok());
        }
        assert!(router.poll_until(TIMEOUT, &mut |_, _| {}, |it| it.unanswered() < 3).unwrap());
    }
    assert!(taken.iter().all(|count| *count >= 10), "{taken:?}");
    let brief = std::time::Duration::from_millis(20);
    assert!(!router.poll_until(brief, &mut |_, _| {}, |_| false).unwrap());
}

#[test]
fn a_move_loses_no_product_scoped_limit_or_signed_price() {
    let (dir, nodes) = start(1);
    let venue = Venue { dir: dir.path(), at: nodes.nodes[0].addr(), api: Api::Binary };
    let _nodes = venue.pair();
    let place = Some(dir.path().join("old"));
    let config = venue.configure("old", 64, 1);
    let setup = ClusterSetup { nodes: 1, ack: "quorum".into(), dir: place, config };
    let _old = PrivateCluster::start_with(GAVEL.as_ref(), &setup, None, "matching_rules_max = 4\n")
        .unwrap();
    venue.await_registration("old");
    let change = |line, at| succeed(gavel(&format!("venue {line} --admin {at}")).current_dir(&dir));
    let refuses = |to, words| {
        let output = venue.symbols(&format!("move 1 {to}")).output().unwrap();
        assert!(String::from_utf8_lossy(&output.stderr).contains(words), "{output:?}");
    };
    let mut router = venue.router();
    enter(&mut router, 1..4, "east");
    change("instrument change 1 --price-min -5", "east");
    refuses("old", "gavel cluster upgrade");
    let product = "instrument change 1 --ticks rts11-6 --currency EUR";
    let limit = "limits 7 --instrument 1 --qty-max 5";
    change(product, "west");
    refuses("west", "not set at the source, currency EUR, ticks rts11-6 at the target");
    change(product, "east");
    change(limit, "east");
    refuses("west", "the limits of account 7 in the instrument: qty_max 5 at the source");
    change(limit, "west");
    succeed(&mut venue.symbols("move 1 west"));
    assert_eq!(enter(&mut router, 4..5, "west"), 3);
    assert!(change("instrument show 1", "west").contains("rts11-6"));
}

#[test]
fn a_funded_instrument_is_refused_before_its_move_begins() {
    let (dir, nodes) = start(1);
    let venue = Venue { dir: dir.path(), at: nodes.nodes[0].addr(), api: Api::Binary };
    let _nodes = venue.pair();
    let change = |line| succeed(gavel(&format!("{line} --admin east")).current_dir(&dir));
    change("ledger asset add A --decimals 0");
    change("ledger asset add B --decimals 0");
    change("venue instrument add X --id 9 --tick 1 --base A --quote B");
    succeed(&mut venue.symbols("assign 9 east"));
    let refused = venue.symbols("move 9 west").output().unwrap();
    assert_eq!(refused.status.code(), Some(1), "{refused:?}");
    assert!(String::from_utf8_lossy(&refused.stderr).contains("funded instrument does not move"));
    let audit = std::fs::read_to_string(dir.path().join("east/audit.jsonl")).unwrap();
    assert!(!audit.contains("symbol_move"), "{audit}");
}
