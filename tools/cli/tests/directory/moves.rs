//! Symbols that move between real clusters.

use crate::commands::{gavel, succeed};
use crate::{GAVEL, Running, SMALL, beside_etcd, config, folder, is_installed, start, until};
use gavel_cli::cluster::{ClusterSetup, PrivateCluster};
use gavel_cli::private_node::{PrivateNode, Setup};
use gavel_client::{ClientConfig, Event, Key, Order, SequencedBody};
use gavel_directory_client::router::Router;
use gavel_directory_client::{Api, Directory};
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

    fn router(&self) -> Router {
        self.directory().assign(SYMBOL, None, "east").unwrap();
        let mut session = ClientConfig::new(self.at, SessionUuid([1; 16]));
        (session.key, session.in_flight_max) = (Some(Key::from_seed(&[1; 32])), 10_000);
        Router::connect(config(&[self.at], self.api), session, &[SYMBOL]).unwrap()
    }

    /// Kills a mover where `--stop-at` stops it.
    fn interrupt(&self, line: &str) {
        let mut mover = Running(
            self.symbols(line).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap(),
        );
        mover.0.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
    }
}

/// Enters orders, which this cluster must accept in turn. Returns the restatements seen.
fn enter(router: &mut Router, names: Range<u64>, cluster: &str) -> usize {
    for name in names.clone() {
        let order = Order::limit(ClOrdId(name), SYMBOL, Side::Buy, Qty(1), Price(1_000_000_000));
        router.submit(&order.into()).unwrap();
    }
    let (mut accepted, mut restated) = (Vec::new(), 0);
    let mut sink = |from: &str, event: Event<'_>| {
        let Event::Report(report) = event else { return };
        match report.body {
            SequencedBody::New(it) if from == cluster => accepted.push(it.order.cl_ord_id.0),
            SequencedBody::Restated(_) => restated += 1,
            other => panic!("{from}: {other:?}"),
        }
    };
    until("answers", || {
        router.poll(&mut sink).map(|()| (router.unanswered() == 0).then_some(())).unwrap()
    });
    assert_eq!(accepted, Vec::from_iter(names));
    restated
}

#[test]
fn a_symbol_moves_under_load_while_movers_and_primaries_die() {
    let dir = folder();
    let line = succeed(
        gavel("drill move --moves 4 --rate 50 --faults --json")
            .current_dir(&dir)
            .env("TMPDIR", dir.path()),
    );
    let report: serde_json::Value = serde_json::from_str(&line).unwrap();
    assert!(report["books_equal"] == true && report["orders_moved"].as_u64() > Some(0), "{line}");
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
        until("a restart", || {
            node.bury().and_then(|()| node.restart()).and_then(|()| node.wait_ready()).ok()
        });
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
    let (mut node, mut directory) = (venue.node("east", Some(file)), venue.directory());
    let key = format!("/gavel/clusters/east/{}", node.addr());
    until("a revocation", || {
        directory.get(&key).unwrap().and_then(|kv| directory.revoke(kv.lease).ok())
    });
    venue.await_registration("east");
    node.kill().unwrap();
    until("the lease's end", || directory.get(&key).unwrap().is_none().then_some(()));
}
