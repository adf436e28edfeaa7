//! A cluster of real processes whose members have host names or are far apart, or change their key.

use crate::members::while_trading;
use crate::rule::{binary, cluster, trade, wait};
use crate::{gavel, place};
use gavel_command::pause::pause;
use gavel_io::free_ports::free_address;
use gavel_lab::Signal;
use gavel_lab::cluster::PrivateCluster;
use gavel_lab::cluster::node_status;
use gavel_lab::node::{PrivateNode, Setup};
use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::process::Output;
use std::sync::mpsc;
use std::time::{Duration, Instant};
use std::{fs, thread};

fn issues(data: &Path) -> Option<Vec<String>> {
    let found = node_status(data)?.issues;
    Some(found.into_iter().map(|issue| issue.code).filter(|code| code != "disk_low").collect())
}

fn await_health(dir: &Path) {
    for id in 1..=3 {
        let data = dir.join(format!("nodes/node-{id}"));
        wait("no findings", &mut || issues(&data).filter(Vec::is_empty));
    }
}

/// Starts three members whose addresses are host names. `route` gives the address by which the
/// others reach one that listens at its argument. Returns the nodes and their order addresses.
fn start_by_name(
    dir: &Path,
    timing: &str,
    route: impl Fn(SocketAddr) -> SocketAddr,
) -> ([PrivateNode; 3], [SocketAddr; 3]) {
    fs::create_dir(dir.join("nodes")).unwrap();
    assert!(gavel(dir, &["cluster", "key", "cluster.key"]).status.success());
    let [orders, listen] = [(); 2].map(|()| [(); 3].map(|()| free_address().unwrap()));
    let reached = listen.map(route);
    let entry = |id: usize| {
        let address = reached[id - 1].port();
        let orders = orders[id - 1].port();
        format!("{{ id = {id}, address = 'localhost:{address}', orders = 'localhost:{orders}' }}")
    };
    let small = fs::read_to_string(dir.join("small.toml")).unwrap();
    let key = dir.join("cluster.key");
    let peers = [1, 2, 3].map(entry).join(", ");
    let nodes = [1, 2, 3].map(|id| {
        let data = dir.join(format!("nodes/node-{id}"));
        let config = data.with_extension("toml");
        let own = listen[id - 1];
        let own = if id == 2 || own != reached[id - 1] { own.to_string() } else { String::new() };
        let section = format!("name = 'v'\nnode = {id}\nkey = {key:?}\nlisten = '{own}'\n{timing}");
        fs::write(&config, format!("{small}[cluster]\n{section}\npeers = [{peers}]\n")).unwrap();
        let setup =
            Setup { data: Some(data), config: Some(config), reuses_log: true, ..Setup::default() };
        PrivateNode::spawn_as(binary(), &setup, Some(orders[id - 1])).unwrap()
    });
    (nodes, orders)
}

#[test]
fn members_with_host_names_form_a_cluster_and_redirect_clients() {
    let place = place();
    let (_nodes, orders) = start_by_name(place.path(), "", |own| own);
    await_health(place.path());
    for (session, only) in (1..).zip(orders) {
        assert_eq!(trade(vec![only], session, 1).len(), 1);
    }
}

/// A relay to `node` that adds 44 ms to each round trip.
fn far_away(node: SocketAddr) -> SocketAddr {
    fn carry(mut from: TcpStream, mut to: TcpStream) {
        to.set_nodelay(true).unwrap();
        let (line, arrivals) = mpsc::channel();
        thread::spawn(move || {
            let mut bytes = [0; 4_096];
            while let Ok(count @ 1..) = from.read(&mut bytes) {
                let due = Instant::now() + Duration::from_millis(22);
                let _ = line.send((due, bytes[..count].to_vec()));
            }
        });
        thread::spawn(move || {
            let _ = arrivals.iter().try_for_each(|(due, bytes)| {
                pause(due.saturating_duration_since(Instant::now()));
                to.write_all(&bytes)
            });
            let _ = to.shutdown(Shutdown::Both);
        });
    }
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    thread::spawn(move || {
        for near in listener.incoming().flatten() {
            let Ok(far) = TcpStream::connect(node) else { continue };
            carry(near.try_clone().unwrap(), far.try_clone().unwrap());
            carry(far, near);
        }
    });
    address
}

#[test]
fn distant_voters_say_that_the_lease_is_too_short_and_trade_with_the_manuals() {
    let [short, long] = [place(), place()];
    let nodes = start_by_name(short.path(), "election_ms = 600", far_away);
    wait("the primary names its lease", &mut || {
        let status = |id| gavel(short.path(), &["status", "--admin", &format!("nodes/node-{id}")]);
        let names_it = |it: Output| String::from_utf8_lossy(&it.stdout).contains("lease_ms");
        [1, 2, 3].into_iter().map(status).any(names_it).then_some(())
    });
    drop(nodes);
    let (_nodes, orders) =
        start_by_name(long.path(), "lease_ms = 120\nelection_ms = 240", far_away);
    assert_eq!(trade(orders.into(), 1, 3).len(), 3);
}

/// Reloads one node, and waits until it has read the key file for the `nth` time.
fn reload(nodes: &mut PrivateCluster, id: usize, nth: usize) {
    let address = nodes.addrs()[id];
    nodes.signal(address, Signal::HUP).unwrap();
    let data = nodes.data(address).unwrap();
    wait("the key is read", &mut || {
        let events = gavel(data, &["node", "postmortem", "."]).stdout;
        (String::from_utf8_lossy(&events).matches("accepted from peers").count() == nth)
            .then_some(())
    });
}

#[test]
fn the_cluster_key_is_changed_node_by_node_while_a_client_trades() {
    let place = place();
    let dir = place.path();
    let mut nodes = cluster(place.path(), "quorum");
    assert!(gavel(dir, &["cluster", "key", "new.key"]).status.success());
    let file = dir.join("nodes/cluster.key");
    let [old, new] = [&file, &dir.join("new.key")].map(|key| fs::read_to_string(key).unwrap());
    await_health(dir);
    while_trading(nodes.addrs(), || {
        for (nth, keys) in [(1, format!("{old}{new}")), (2, new)] {
            fs::write(&file, keys).unwrap();
            for id in 0..3 {
                reload(&mut nodes, id, nth);
                await_health(dir);
            }
        }
    });
    fs::write(&file, old).unwrap();
    reload(&mut nodes, 2, 3);
    for id in 1..=3 {
        let data = dir.join(format!("nodes/node-{id}"));
        wait("refused", &mut || issues(&data).filter(|it| it.contains(&"peer_refused".into())));
    }
}
