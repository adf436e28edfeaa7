//! A cluster of real processes whose members have host names, and whose key is changed.

use crate::members::while_trading;
use crate::rule::{binary, cluster, trade, wait};
use crate::{gavel, place};
use gavel_lab::Signal;
use gavel_lab::cluster::PrivateCluster;
use gavel_lab::node::{PrivateNode, Setup};
use gavel_node::control::{Answer, Request, ask};
use std::fs;
use std::path::Path;

fn issues(data: &Path) -> Option<Vec<String>> {
    let Ok(Answer::HealthIssues(found)) = ask(data, Request::HealthIssues) else { return None };
    Some(found.into_iter().map(|issue| issue.code).filter(|code| code != "disk_low").collect())
}

fn await_health(dir: &Path) {
    for id in 1..=3 {
        let data = dir.join(format!("nodes/node-{id}"));
        wait("no findings", &mut || issues(&data).filter(Vec::is_empty));
    }
}

#[test]
fn members_with_host_names_form_a_cluster_and_redirect_clients() {
    let place = place();
    let dir = place.path();
    fs::create_dir(dir.join("nodes")).unwrap();
    assert!(gavel(dir, &["cluster", "key", "cluster.key"]).status.success());
    let at = [(); 6].map(|()| gavel_io::free_ports::free_address().unwrap());
    let entry = |id: usize| {
        let address = at[id + 2].port();
        let orders = at[id - 1].port();
        format!("{{ id = {id}, address = 'localhost:{address}', orders = 'localhost:{orders}' }}")
    };
    let small = fs::read_to_string(dir.join("small.toml")).unwrap();
    let key = dir.join("cluster.key");
    let peers = [1, 2, 3].map(entry).join(", ");
    let _nodes = [1, 2, 3].map(|id| {
        let data = dir.join(format!("nodes/node-{id}"));
        let config = data.with_extension("toml");
        let listen = if id == 2 { at[id + 2].to_string() } else { String::new() };
        let section = format!("name = 'v'\nnode = {id}\nkey = {key:?}\nlisten = '{listen}'");
        fs::write(&config, format!("{small}[cluster]\n{section}\npeers = [{peers}]\n")).unwrap();
        let setup =
            Setup { data: Some(data), config: Some(config), reuses_log: true, ..Setup::default() };
        PrivateNode::spawn_as(binary(), &setup, Some(at[id - 1])).unwrap()
    });
    await_health(dir);
    for (session, only) in (1..).zip(&at[..3]) {
        assert_eq!(trade(vec![*only], session, 1).len(), 1);
    }
}

/// Reloads one node, and waits until it has read the key file for the `nth` time.
fn reload(nodes: &mut PrivateCluster, id: usize, nth: usize) {
    let address = nodes.addrs()[id];
    nodes.signal(address, Signal::HUP).unwrap();
    let data = nodes.data(address).unwrap();
    wait("the key is read", &mut || {
        let events = gavel(data, &["postmortem", "."]).stdout;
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
