//! The client SDK on a real cluster: it is redirected to the primary, and follows a failover.

use crate::cluster::hands_over;
use crate::firm_orders::settle;
use crate::place;
use gavel_client::{Client, ClientConfig, Event, FirmOrders, Follow, Limit, SequencedBody};
use gavel_lab::cluster::{ClusterSetup, PrivateCluster};
use gavel_types::{ClOrdId, Price, Qty, SessionUuid, Side, SymbolId, TimeInForce};
use std::net::SocketAddr;
use std::path::Path;
use std::time::{Duration, Instant};

const TIMEOUT: Duration = Duration::from_secs(60);

fn client(addr: SocketAddr, session: u8) -> Client {
    let config = ClientConfig::new(addr, SessionUuid([session; 16]));
    Client::connect_following(config, Follow::Any).unwrap()
}

fn submit(client: &mut Client, id: u64) {
    let order = Limit {
        cl_ord_id: ClOrdId(id),
        symbol: SymbolId(1),
        side: Side::Buy,
        price: Price(1_000_000),
        qty: Qty(1),
        time_in_force: TimeInForce::Gtc,
    };
    client.submit(&order.into()).unwrap();
}

/// SAFETY 8, 18: each order is accepted exactly once across leader changes. A member that allocates
/// on its hot thread aborts.
#[test]
fn a_client_that_knows_one_node_finds_every_primary() {
    let dir = place();
    let config = dir.path().join("small.toml");
    let small = std::fs::read_to_string(&config).unwrap();
    std::fs::write(&config, format!("[node]\nhot_alloc = 'abort'\n{small}")).unwrap();
    let setup = ClusterSetup {
        nodes: 3,
        ack: "quorum".to_owned(),
        dir: Some(dir.path().join("nodes")),
        config: Some(config),
    };
    let binary = Path::new(env!("CARGO_BIN_EXE_gavel"));
    let mut cluster = PrivateCluster::start_as(binary, &setup).unwrap();
    let mut scout = client(cluster.addrs()[0], 1);
    assert!(scout.poll_until(TIMEOUT, &mut |_| {}, Client::is_established).unwrap());
    let primary = scout.address().unwrap();
    let standbys: Vec<_> = cluster.addrs().into_iter().filter(|addr| *addr != primary).collect();

    let mut client = client(standbys[0], 2);
    assert!(client.poll_until(TIMEOUT, &mut |_| {}, Client::is_established).unwrap());
    assert_eq!((client.address(), client.cluster().redirects), (Some(primary), 1));
    let mut accepted = Vec::new();
    let mut sink = |event: Event<'_>| match event {
        Event::Report(report) => match report.body {
            SequencedBody::New(exec) => accepted.push(exec.order.cl_ord_id.0),
            other => panic!("{other:?}"),
        },
        Event::RolledBack { .. } | Event::HistoryLost { .. } => panic!("{event:?}"),
        _ => {}
    };
    let mut killed = None;
    for id in 1..=200 {
        submit(&mut client, id);
        client.poll(&mut sink).unwrap();
        if id == 100 {
            cluster.send_kill(primary).unwrap();
            killed = Some(Instant::now());
        }
    }
    let is_done = |client: &Client| client.is_established() && client.in_flight() == 0;
    assert!(client.poll_until(TIMEOUT, &mut sink, is_done).unwrap());
    println!("all was answered {:?} after the kill", killed.unwrap().elapsed());
    assert_eq!(accepted, (1..=200).collect::<Vec<_>>());
    assert!(standbys.contains(&client.address().unwrap()));
}

#[test]
fn a_planned_handover_sets_off_no_cancel_on_disconnect() {
    let dir = place();
    let setup = ClusterSetup {
        nodes: 3,
        ack: "quorum".to_owned(),
        dir: Some(dir.path().join("nodes")),
        config: Some(dir.path().join("small.toml")),
    };
    let cluster = PrivateCluster::start_as(Path::new(env!("CARGO_BIN_EXE_gavel")), &setup).unwrap();
    let config = ClientConfig::new(cluster.addrs()[0], SessionUuid([1; 16]));
    let config = ClientConfig { addrs: cluster.addrs(), cod_type: 1, ..config };
    let mut client = Client::connect_following(config, Follow::Any).unwrap();
    assert!(client.poll_until(TIMEOUT, &mut |_| {}, Client::is_established).unwrap());
    submit(&mut client, 1);
    settle(&mut client);
    let before = client.address();
    std::thread::scope(|scope| {
        scope.spawn(|| hands_over(dir.path()));
        let has_moved = |it: &Client| it.is_established() && it.address() != before;
        assert!(client.poll_until(TIMEOUT, &mut |_| {}, has_moved).unwrap());
    });
    assert_eq!(client.open_orders(FirmOrders::all(1), TIMEOUT, &mut |_| {}).unwrap().len(), 1);
}
