//! Former sites, rehearsals, old images and empty disks, none of which may pass for the venue.

use crate::disks::{advice, copy, list_only_node_1};
use crate::fix::run;
use crate::fix_firm::Firm;
use crate::rule::{leader, status};
use crate::venue::{GAVEL, Venue, trade, trade_with, wait};
use crate::{archive, gavel, ledger};
use gavel_command::session::joined;
use gavel_history::data_directory::vote_file::is_superseded;
use gavel_lab::cluster::PrivateCluster;
use gavel_lab::gateways::PrivateGateways;
use std::fs;
use std::process::Command;

fn serves(venue: &Venue, node: u8) -> bool {
    status(&venue.path(&format!("nodes/node-{node}"))).is_some_and(|it| it.primary)
}

fn kill_all(nodes: &mut PrivateCluster) {
    nodes.addrs().into_iter().for_each(|addr| nodes.kill(addr).unwrap());
}

fn restart_all(nodes: &mut PrivateCluster) {
    nodes.addrs().into_iter().for_each(|addr| nodes.restart(addr).unwrap());
}

fn put_back(venue: &Venue, image: &str, data: &str) {
    fs::remove_dir_all(venue.path(data)).unwrap();
    copy(&venue.path(image), &venue.path(data));
}

/// Sells by `gavel trade` and buys by FIX, each with the addresses of all nodes. Checks that an
/// export with all addresses has the trade, and that it was made at `node`.
fn trades_at(venue: &Venue, nodes: &PrivateCluster, node: u8) {
    fs::write(venue.path("script"), "sell 3 @ 10 gtc\n").unwrap();
    let mut seller = Command::new(GAVEL);
    seller.args(["trade", "--connect", &joined(&nodes.addrs())]);
    let sold = seller.stdin(fs::File::open(venue.path("script")).unwrap()).output().unwrap();
    assert!(sold.status.success(), "{sold:?}");
    let gateways = PrivateGateways::start(GAVEL.as_ref(), nodes, None).unwrap();
    let mut buyer = Firm::new("B");
    buyer.log_on(gateways.0[0].fix, "141=Y|");
    buyer.order("11=bid|54=1|38=3|44=10");
    while buyer.next().get(150) != "F" {}
    let there = venue.json(0, &format!("venue trades --admin nodes/node-{node}"));
    assert_eq!(there["trades"].as_array().unwrap().len(), 1);
    assert_eq!(run(venue, "venue trades")["trades"], there["trades"]);
}

// SAFETY 16.
#[test]
fn tools_use_the_newer_site_and_stop_the_older_only_under_its_key() {
    let venue = Venue::new();
    let mut nodes = venue.cluster(GAVEL.as_ref());
    let second_site = nodes.addrs()[2];
    run(&venue, "ledger asset add USD --decimals 2");
    venue.json(0, "cluster verify nodes --wait 30");
    nodes.kill(second_site).unwrap();
    let old_site_serves = || serves(&venue, 1) || serves(&venue, 2);
    wait("the first site serves", old_site_serves);
    for verb in ["alone", "switch-site"] {
        venue.refuses(
            2,
            &format!("cluster {verb} nodes/node-3 --name private"),
            "a primary serves",
        );
    }
    nodes.addrs()[..2].iter().for_each(|addr| nodes.kill(*addr).unwrap());
    venue.json(0, "cluster switch-site nodes/node-3 --name private");

    // Node 3 listens at another port, which cuts the link between the sites.
    let file = venue.path("nodes/node-3.toml");
    let listen = format!("[cluster]\nlisten = '{}'", gavel_io::free_ports::free_address().unwrap());
    let cut_off = fs::read_to_string(&file).unwrap().replace("[cluster]", &listen);
    assert!(gavel(&venue.path(""), &["cluster", "key", "other.key"]).status.success());
    let mut with_other_key: toml::Table = cut_off.parse().unwrap();
    with_other_key["cluster"]["key"] = venue.path("other.key").to_str().unwrap().into();
    fs::write(&file, with_other_key.to_string()).unwrap();
    restart_all(&mut nodes);
    wait("both sites serve", || old_site_serves() && serves(&venue, 3));
    for id in 0..8 {
        run(&venue, &format!("ledger deposit 1 1 USD --id {id}"));
    }
    let balances = archive::text(&venue, "ledger balances --admin nodes/node-3");
    assert!(balances.contains("1,USD,8,"), "{balances}");
    assert_eq!(trade_with(second_site, &[], b"buy 1 @ 5").0, 1, "the venue is closed");
    run(&venue, "venue open");
    trades_at(&venue, &nodes, 3);
    wait("the first site still serves", old_site_serves);

    nodes.kill(second_site).unwrap();
    fs::write(&file, cut_off).unwrap();
    nodes.restart(second_site).unwrap();
    wait("both sites serve again", || old_site_serves() && serves(&venue, 3));
    run(&venue, "venue show");
    for data in ["nodes/node-1", "nodes/node-2"].map(|it| venue.path(it)) {
        advice(&data, "two_histories");
        wait("it has stopped for good", || is_superseded(&data));
    }
    assert!(!old_site_serves() && serves(&venue, 3));
}

#[test]
fn a_closed_copy_without_a_client_stops_no_live_cluster() {
    let venue = Venue::new();
    let mut nodes = venue.cluster(GAVEL.as_ref());
    venue.json(0, "cluster verify nodes --wait 30");
    kill_all(&mut nodes);
    venue.json(0, "cluster switch-site nodes/node-3 --name private");
    let file = venue.path("nodes/node-3.toml");
    let listen = format!("[cluster]\nlisten = '{}'", gavel_io::free_ports::free_address().unwrap());
    fs::write(&file, fs::read_to_string(&file).unwrap().replace("[cluster]", &listen)).unwrap();
    restart_all(&mut nodes);
    wait("both serve", || (serves(&venue, 1) || serves(&venue, 2)) && serves(&venue, 3));
    run(&venue, "venue show");
    // The digests are compared over several heartbeats, at any of which a member would stop.
    venue.attempt("cluster verify nodes/node-1 --wait 2");
    let is_stopped = || is_superseded(&venue.path("nodes/node-1"));
    assert!(!is_stopped());
    run(&venue, "venue open");
    wait("the opened venue stops the old one", || {
        run(&venue, "venue show");
        is_stopped()
    });
}

#[test]
fn tools_and_gateways_pass_a_rehearsal_at_a_members_addresses() {
    let venue = Venue::new();
    let mut nodes = venue.cluster(GAVEL.as_ref());
    let spare = nodes.addrs()[0];
    venue.json(0, "cluster verify nodes --wait 30");
    nodes.kill(spare).unwrap();
    venue.json(0, "data backup nodes/node-1 backup --allow-stale");
    fs::remove_dir_all(venue.path("nodes/node-1")).unwrap();
    venue.json(0, "data restore backup nodes/node-1 --open");
    list_only_node_1(&venue.path("nodes/node-1"));
    nodes.restart(spare).unwrap();
    wait("both serve", || serves(&venue, 1) && (serves(&venue, 2) || serves(&venue, 3)));
    trades_at(&venue, &nodes, 2);

    let config = venue.path("fix.toml");
    fs::write(&config, "open = true\nrehearsal = true\n").unwrap();
    trade(spare, "sell 1 @ 7 gtc");
    let gateways = PrivateGateways::start(GAVEL.as_ref(), &nodes, Some(&config)).unwrap();
    let mut tester = Firm::new("T");
    tester.log_on(gateways.0[1].fix, "141=Y|");
    tester.order("11=trial|54=1|38=1|44=7");
    while tester.next().get(150) != "F" {}
}

#[test]
fn an_old_image_refuses_a_transfer_that_names_a_lost_position() {
    let venue = Venue::new();
    let mut node = ledger::funded(&venue);
    let send = |status, line: &str, after: &serde_json::Value| {
        let after = after["position"].as_str().unwrap_or("0");
        venue.json(status, &format!("ledger {line} --after {after} --admin data"))
    };
    let deposited = send(0, "deposit 1 100 USD --id in", &serde_json::Value::Null);
    node.stop().unwrap();
    copy(&venue.path("data"), &venue.path("image"));
    node.restart().and_then(|()| node.wait_ready()).unwrap();
    fs::write(venue.path("out.csv"), "kind,account,amount,asset,id\nwithdraw,1,90,USD,a\n")
        .unwrap();
    let paid = send(0, "batch out.csv", &deposited);
    node.stop().unwrap();
    put_back(&venue, "image", "data");
    node.restart().and_then(|()| node.wait_ready()).unwrap();
    for log in ["shorter than the position", "longer"] {
        assert_eq!(send(2, "withdraw 1 100 USD --id b", &paid)["code"], "position_lost", "{log}");
        assert_eq!(send(2, "batch out.csv", &paid)["lines"], 0, "{log}");
        trade(node.addr(), &"orders\n".repeat(10));
    }
    assert!(archive::text(&venue, "ledger balances --admin data").contains("1,USD,100,"));
}

#[test]
fn a_single_node_serves_neither_an_image_nor_an_empty_disk_beside_its_archive() {
    let venue = archive::venue("");
    let mut node = venue.node("data");
    trade(node.addr(), "sell 9 @ 99 gtc");
    node.stop().unwrap();
    copy(&venue.path("data"), &venue.path("image"));
    node.restart().and_then(|()| node.wait_ready()).unwrap();
    trade(node.addr(), "buy 1 @ 99");
    node.stop().unwrap();
    fs::create_dir(venue.path("empty")).unwrap();
    for disk in ["image", "empty"] {
        put_back(&venue, disk, "data");
        for _ in 0..2 {
            node.restart().unwrap();
            wait("it refuses", || node.ended().unwrap().is_some_and(|it| it.code() == Some(4)));
            node.wait().unwrap();
        }
    }
}

#[test]
fn a_cluster_beside_its_archive_takes_one_empty_disk_but_not_only_images_or_empty_disks() {
    let venue = archive::venue("delay_s = 1\n");
    let mut nodes = venue.cluster(GAVEL.as_ref());
    let all = ["nodes/node-1", "nodes/node-2", "nodes/node-3"];
    trade(leader(&nodes), "sell 9 @ 99 gtc");
    wait("all archive", || all.iter().all(|it| venue.path(it).join("archive.head").exists()));
    nodes.stop().unwrap();
    all.iter().for_each(|it| copy(&venue.path(it), &venue.path(&format!("{it}.image"))));
    fs::create_dir(venue.path("empty")).unwrap();
    put_back(&venue, "empty", all[0]);
    restart_all(&mut nodes);
    trade(leader(&nodes), "buy 1 @ 99");
    wait("the empty node joins", || venue.attempt("venue trades --admin nodes/node-1").0 == 0);
    venue.json(0, "data backup nodes/node-2 backup --allow-stale");
    nodes.stop().unwrap();
    for is_image in [true, false] {
        for data in all {
            put_back(
                &venue,
                &if is_image { format!("{data}.image") } else { "empty".into() },
                data,
            );
        }
        restart_all(&mut nodes);
        wait("a node refuses", || nodes.ended().unwrap().is_some_and(|it| it.ends_with(" 4")));
        assert!((1..=3).all(|node| !serves(&venue, node)));
        kill_all(&mut nodes);
    }
    fs::remove_dir_all(venue.path(all[1])).unwrap();
    venue.json(0, "data restore backup nodes/node-2 --as-venue --open");
    restart_all(&mut nodes);
    let said = trade(leader(&nodes), "buy 1 @ 99");
    assert!(said.contains("bought"), "{said}");
}
