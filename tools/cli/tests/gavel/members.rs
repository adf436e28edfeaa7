//! Members of a cluster of real processes join and leave while a client trades.

use crate::fix::{PASSWORD, one_node, run};
use crate::fix_firm::Firm;
use crate::rule::{WITHIN, binary, cluster, connect, leader, status, submit, trade, wait};
use crate::trades::Follower;
use crate::venue::Venue;
use crate::{gavel, gavel_json, place};
use gavel_client::{Client, Event};
use gavel_lab::cluster::begin_change;
use gavel_lab::gateways::PrivateGateways;
use gavel_lab::node::{PrivateNode, Setup};
use serde_json::Value;
use std::net::SocketAddr;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Command;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

const DRAIN: &str = r#"{"enabled":true}"#;

/// Starts a node that no other node's configuration lists. Returns it and its command-line options.
fn newcomer(dir: &Path, id: u8) -> (PrivateNode, String) {
    let [address, orders] = [(); 2].map(|()| gavel_io::free_ports::free_address().unwrap());
    let entry = format!("peers = [{{ id = {id}, address = '{address}', orders = '{orders}' }},");
    let text = std::fs::read_to_string(dir.join("nodes/node-1.toml")).unwrap();
    let text = text.replace("node = 1", &format!("node = {id}")).replace("peers = [", &entry);
    let data = dir.join(format!("nodes/node-{id}"));
    let config = data.with_extension("toml");
    std::fs::write(&config, text).unwrap();
    let setup =
        Setup { data: Some(data), config: Some(config), reuses_log: true, ..Setup::default() };
    let mut node = PrivateNode::spawn_as(binary(), &setup, Some(orders)).unwrap();
    node.wait_ready().unwrap();
    (node, format!("--address {address} --orders {orders}"))
}

/// Runs `gavel cluster WORDS` until it succeeds: on a busy host a member may seem silent.
pub(crate) fn operate(dir: &Path, words: &str) -> Value {
    let args: Vec<_> = ["cluster"].into_iter().chain(words.split(' ')).collect();
    wait(words, &mut || Some(gavel_json(dir, &args)).filter(|(code, _)| *code == 0)).1
}

/// Runs `gavel cluster WORDS` until it is refused for this reason.
pub(crate) fn refused(dir: &Path, words: &str, reason: &str) {
    let args: Vec<_> = ["cluster"].into_iter().chain(words.split(' ')).collect();
    wait(reason, &mut || {
        let output = gavel(dir, &args);
        assert_eq!(output.status.code(), Some(2), "{words}: {output:?}");
        String::from_utf8_lossy(&output.stderr).contains(reason).then_some(())
    });
}

fn states(report: &Value) -> String {
    let members = report["members"].as_array().unwrap().iter();
    let states = members.map(|it| format!("{} {} {}", it["node"], it["role"], it["state"]));
    states.collect::<Vec<_>>().join(", ").replace('"', "")
}

/// Runs `work` while a client trades, and checks that each order got exactly one report.
pub(crate) fn while_trading<T>(addrs: Vec<SocketAddr>, work: impl FnOnce() -> T) -> T {
    let (working, ended) = channel::<()>();
    let trader = std::thread::spawn(move || {
        let mut client = connect(addrs, 77);
        let mut orders = 0;
        let mut reports = 0;
        let mut is_working = true;
        while is_working {
            is_working =
                ended.recv_timeout(Duration::from_millis(2)) == Err(RecvTimeoutError::Timeout);
            orders += 1;
            submit(&mut client, orders);
            let mut count =
                |event: Event<'_>| reports += u64::from(matches!(event, Event::Report(_)));
            let is_answered = |client: &Client| client.in_flight() == 0;
            assert!(client.poll_until(WITHIN, &mut count, is_answered).unwrap(), "order {orders}");
        }
        assert_eq!(reports, orders);
    });
    let result = work();
    drop(working);
    trader.join().unwrap();
    result
}

#[test]
fn members_are_added_replaced_and_removed_while_a_client_trades() {
    let place = place();
    let dir = place.path();
    let mut old = cluster(place.path(), "quorum");
    let addrs = old.addrs();
    let [(mut fourth, four), (mut fifth, five)] = [4, 5].map(|id| newcomer(dir, id));
    while_trading(addrs.clone(), || {
        let add = format!("add nodes 4 {four} --role learner --wait 10");
        assert!(states(&operate(dir, &add)).ends_with("3 voter active, 4 learner active"));
        assert_eq!(operate(dir, &add)["changed"], false);
        operate(dir, "promote nodes 4 --wait 10");
        old.kill(addrs[2]).unwrap();
        operate(dir, &format!("replace nodes 3 5 {five} --wait 10"));
        // The founder, which normally still leads.
        assert_eq!(
            states(&operate(dir, "remove nodes 1 --wait 10")),
            "1 voter removed, 2 voter active, 3 voter removed, 4 voter active, 5 voter active"
        );
    });
    // Node 2's configuration names neither new node. After a restart it still forms a majority with
    // one of them, and redirects clients there.
    fifth.stop().unwrap();
    old.stop().unwrap();
    old.restart(addrs[1]).unwrap();
    wait("node 4 leads", &mut || {
        begin_change(&dir.join("nodes/node-2"), "maintenance", DRAIN).ok()?;
        status(fourth.data()).filter(|status| status.primary)
    });
    assert_eq!(trade(vec![addrs[1]], 1, 5).len(), 5);
    // A node that was down when it was removed learns of it, and can be added again.
    old.restart(addrs[2]).unwrap();
    let third = dir.join("nodes/node-3");
    let own = wait("node 3 knows", &mut || {
        status(&third)?.members.into_iter().find(|it| it.node == 3 && it.state == "removed")
    });
    let address = own.address.unwrap();
    let orders = own.orders.unwrap();
    operate(dir, &format!("add nodes 3 --address {address} --orders {orders} --wait 10"));
    fourth.stop().unwrap();
}

#[test]
fn a_change_is_followed_to_a_primary_that_appears_in_the_folder_meanwhile() {
    let place = place();
    let dir = place.path();
    let nodes = cluster(place.path(), "quorum");
    let (mut fourth, four) = newcomer(dir, 4);
    let seen = dir.join("seen");
    let data = |node: u8| dir.join(format!("nodes/node-{node}"));
    let show = |node: u8| symlink(data(node), seen.join(node.to_string())).unwrap();
    fourth.stop().unwrap();
    trade(nodes.addrs(), 1, 1);
    let old = status(nodes.data(leader(&nodes)).unwrap()).unwrap().node;
    let idle = old % 3 + 1;
    let heir = (old + 1) % 3 + 1;
    begin_change(&data(idle), "maintenance", DRAIN).unwrap();
    std::fs::create_dir(&seen).unwrap();
    show(old);
    show(idle);
    let words = format!("cluster replace seen {old} 4 {four} --wait 30");
    std::thread::scope(|scope| {
        let command = scope.spawn(|| gavel(dir, &words.split(' ').collect::<Vec<_>>()));
        wait("the change has begun", &mut || {
            (command.is_finished() || status(&data(old))?.members.len() == 4).then_some(())
        });
        show(heir);
        show(4);
        fourth.restart().unwrap();
        let output = command.join().unwrap();
        assert!(output.status.success(), "{output:?}");
    });
}

#[test]
fn a_change_that_would_stop_the_cluster_is_refused_with_the_reason() {
    let place = place();
    let dir = place.path();
    let mut nodes = cluster(place.path(), "durable=2,held=3");
    trade(nodes.addrs(), 1, 1);
    refused(dir, "remove nodes 3", "more copies than would be left");
    refused(dir, "remove nodes 9", "node 9 is not a member");
    operate(dir, "rule nodes quorum");
    let (_witness, options) = newcomer(dir, 6);
    refused(dir, &format!("add nodes 2 {options}"), "already a member");
    let added = operate(dir, &format!("add nodes 6 {options} --role witness --wait 10"));
    assert!(states(&added).ends_with("6 witness active"), "{added}");
    wait("a witness is not behind", &mut || {
        let folders = std::fs::read_dir(dir.join("nodes")).unwrap().flatten();
        let mut views = folders.filter_map(|it| status(&it.path()));
        views.find(|view| view.peers.iter().any(|peer| peer.node == 6 && view.behind(peer) == 0))
    });
    wait("a witness refuses an export", &mut || {
        let output = gavel(dir, &["venue", "trades", "--stale", "--admin", "nodes/node-6"]);
        String::from_utf8_lossy(&output.stderr).contains("is a witness").then_some(())
    });
    refused(dir, "promote nodes 6", "stop being one");
    trade(nodes.addrs(), 2, 1);
    operate(dir, "remove nodes 6 --wait 10");
    nodes.kill(nodes.addrs()[2]).unwrap();
    // The next primary has never heard from node 3.
    operate(dir, "transfer nodes");
    refused(dir, "remove nodes 2", "the majority would be lost");
    refused(dir, "demote nodes 1", "the majority would be lost");
    operate(dir, "remove nodes 3 --wait 10");
    assert_eq!(trade(nodes.addrs(), 3, 5).len(), 5);
}

#[test]
fn a_standby_that_asks_for_the_lead_gets_it() {
    let place = place();
    let nodes = cluster(place.path(), "quorum");
    let first = leader(&nodes);
    let standby = nodes.data(*nodes.addrs().iter().rfind(|addr| **addr != first).unwrap()).unwrap();
    wait("it leads", &mut || {
        begin_change(standby, "promote_to_primary", "{}").ok()?;
        status(standby).filter(|status| status.primary)
    });
}

#[test]
fn a_node_that_is_added_with_a_mistyped_order_address_says_so() {
    let venue = Venue::new();
    let dir = venue.path("");
    let _first = one_node(&venue);
    let (_second, options) = newcomer(&dir, 2);
    let (flags, _) = options.rsplit_once(' ').unwrap();
    operate(&dir, &format!("add nodes 2 {flags} 127.0.0.1:9 --role learner --wait 10"));
    let issue = |node: u8| {
        let status = venue.attempt(&format!("status --admin nodes/node-{node}")).1;
        let issues = status["findings"].as_array()?;
        issues.iter().find(|it| it["code"] == "order_address_differs").cloned()
    };
    let found = wait("node 2 warns", &mut || issue(2));
    assert!(found["summary"].as_str().unwrap().contains("127.0.0.1:9,"), "{found}");
    assert_eq!(issue(1), None);
}

#[test]
fn a_gateway_and_a_follower_of_trades_go_on_when_the_only_node_that_they_were_given_is_replaced() {
    let venue = Venue::new();
    let dir = venue.path("");
    let mut old = one_node(&venue);
    let gateways = PrivateGateways::start(&binary(), &old, None).unwrap();
    std::fs::write(venue.path("password"), "open sesame").unwrap();
    run(&venue, "fix add FILLS --drop-copy fills --password-file password");
    let mut follow = Command::new(binary());
    // With --stale, a removed node would go on answering that nothing is new.
    follow.current_dir(&dir).args("venue trades --follow --stale --admin nodes/node-1".split(' '));
    let out = std::fs::File::create(venue.path("out")).unwrap();
    let _follower = Follower(follow.stdout(out).spawn().unwrap());
    let followed = || std::fs::read_to_string(venue.path("out")).unwrap().lines().count();
    wait("the header is printed", &mut || (followed() == 1).then_some(()));
    let [mut seller, mut buyer, mut fills] = ["S", "B", "FILLS"].map(Firm::new);
    let at = gateways.0[0].fix;
    seller.log_on(at, "");
    seller.order("11=ask|54=2|38=10|44=10");
    seller.next().has("150=0");

    let (_second, options) = newcomer(&dir, 2);
    operate(&dir, &format!("add nodes 2 {options} --wait 10"));
    wait("node 1 names the admin API of a standby", &mut || {
        let status = venue.attempt("status --admin nodes/node-1").1;
        status["replication"]["members"][1]["admin_url"].is_string().then_some(())
    });
    wait("the gateway knows node 2", &mut || {
        let events = std::fs::read_to_string(gateways.0[0].events()).ok()?;
        events.contains("also uses the member").then_some(())
    });
    operate(&dir, "remove nodes 1 --wait 10");
    // A Logon needs the confirmation of a member's admin API.
    fills.log_on(at, PASSWORD);
    buyer.log_on(at, "");
    for qty in [1_usize, 2] {
        if qty == 2 {
            old.kill(old.addrs()[0]).unwrap();
        }
        buyer.order(&format!("11=bid-{qty}|54=1|38={qty}|44=10"));
        for report in [seller.next(), fills.next(), fills.next()] {
            report.has(&format!("150=F|32={qty}"));
        }
        wait("the trade is followed", &mut || (followed() == 1 + qty).then_some(()));
    }
}
