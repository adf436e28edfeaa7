//! The order archive of a real node, and the verbs that read it.

use crate::gavel;
use crate::rule::leader;
use crate::venue::{CONFIG, GAVEL, Venue, fill_a_segment, trade, trade_with, wait};

use gavel_lab::Signal;
use gavel_lab::cluster::{ClusterSetup, PrivateCluster};
use gavel_lab::node::{PrivateNode, Setup};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fs;
use std::net::SocketAddr;
use std::path::PathBuf;

/// `gavel trade` logs three records for each line.
const LINES_FOR_1000_RECORDS: usize = 350;

pub(crate) fn venue(archive: &str) -> Venue {
    let venue = Venue::new();
    let folder = venue.path("archive");
    let config = CONFIG.replace("'ACME'", "'ACME'\nqty_scale = 2");
    let config = format!("{config}[archive]\ndir = {folder:?}\n{archive}");
    fs::write(venue.path("venue.toml"), config).unwrap();
    venue
}

pub(crate) fn file(venue: &Venue, number: u64) -> PathBuf {
    venue.path(&format!("archive/000000000/{number:012}.gva"))
}

pub(crate) fn text(venue: &Venue, line: &str) -> String {
    String::from_utf8(gavel(&venue.path(""), &line.split(' ').collect::<Vec<_>>()).stdout).unwrap()
}

/// For each row of `csv`, which must have no quoting, the columns in the comma-separated `names`.
pub(crate) fn columns(csv: &str, names: &str) -> Vec<String> {
    let mut rows = csv.lines().map(|line| line.split(',').collect::<Vec<_>>());
    let header = rows.next().unwrap();
    let at = |name| header.iter().position(|it| *it == name).unwrap();
    let picked = rows.map(|row| {
        assert_eq!(row.len(), header.len(), "{row:?}");
        names.split(',').map(|name| row[at(name)]).collect::<Vec<_>>().join(",")
    });
    picked.collect()
}

pub(crate) fn archive_of(venue: &Venue, data: &str) -> Value {
    venue.attempt(&format!("status --admin {data}")).1["archive"].clone()
}

pub(crate) fn wait_for_error(venue: &Venue, data: &str, part: &str) {
    wait(part, || archive_of(venue, data)["error"].as_str().is_some_and(|it| it.contains(part)));
}

fn has_issue(venue: &Venue, data: &str, code: &str) -> bool {
    venue.attempt(&format!("status --admin {data}")).1["findings"].to_string().contains(code)
}

fn takes_orders(addr: SocketAddr) -> bool {
    trade_with(addr, &[], b"buy 1 @ 1 ioc\n").0 == 0
}

/// Checks the export of order events, whole and from the time of the first trade.
fn check_events(venue: &Venue, traded: &str) {
    let events = text(venue, "data orders archive");
    let expected = [
        "NEWO,,ACME,BUYI,GTCV,99,0.1,0.1,,,",
        "REME,,ACME,BUYI,GTCV,99.25,0.12,0.12,,,",
        "NEWO,,ACME,SELL,DAVY,99,0.05,0.05,,,",
        "FILL,,ACME,SELL,DAVY,99,0.05,0,99.25,0.05,AGRE",
        "PARF,,ACME,BUYI,GTCV,99.25,0.12,0.07,99.25,0.05,PASV",
        "CAME,Requested,ACME,BUYI,GTCV,99.25,0.12,0,,,",
        "REMO,InvalidPriceIncrement,ACME,BUYI,DAVY,9.1,0.01,0,,,",
    ];
    let names =
        "event,reason,symbol,side,validity,price,qty,leaves_qty,trade_price,trade_qty,liquidity";
    assert_eq!(columns(&events, names)[..7], expected);
    let later = text(venue, &format!("data orders archive --from {traded}"));
    assert!(later.lines().skip(1).eq(events.lines().skip(3)), "{later}");
}

#[test]
fn an_archive_survives_a_crash_answers_alone_and_shows_every_kind_of_damage() {
    let venue = venue("");
    let mut node = venue.node("data");
    let script = b"buy 10 @ 99 gtc\nreplace 1 12 @ 99.25\nsell 5 @ 99\ncancel 1\nbuy 1 @ 9.1\n";
    assert_eq!(trade_with(node.addr(), &[], script).0, 1);
    venue.snapshot("data", || node.signal(Signal::USR1).unwrap());
    wait("a snapshot ends the delay", || archive_of(&venue, "data")["index"].as_u64() > Some(0));
    // Bust one trade, so that the exports have both a busted and a valid trade.
    let first = venue.json(0, "venue trades --admin data")["trades"][0].clone();
    let id = first["trade_id"].as_str().unwrap();
    venue.json(0, &format!("venue bust {id} --reason mistake --admin data"));
    trade(node.addr(), "buy 2 @ 50\nsell 2 @ 50");
    let day = format!("trades --format jsonl --day {}", first["day"].as_str().unwrap());
    let exports = ["trades", "trades --after 0 --json", &day, "positions", "summary --symbol ACME"];
    let rows = |from: &str| {
        let export = |words| text(&venue, &format!("venue {words} {from}"));
        exports.map(|words| export(words).split("],\"cursor").next().unwrap().to_owned())
    };
    let trades = rows("--admin data");
    assert_eq!(columns(&trades[0], "price,state"), ["99.25,busted", "50,traded"]);
    trade(node.addr(), "sell 3 @ 100 gtc");
    node.kill().and_then(|()| node.restart()).and_then(|()| node.wait_ready()).unwrap();
    node.stop().unwrap();

    let log = venue.json(0, "data state data");
    let checked = "data archive verify archive --data data";
    let verified = venue.json(0, &format!("{checked} --replay"));
    assert_eq!((&verified["records"], &verified["files"]), (&log["index"], &json!(3)));
    assert_eq!(venue.json(0, "data state archive"), log);
    assert_eq!(text(&venue, "data journal cat archive"), text(&venue, "data journal cat data"));
    assert_eq!(rows("--archive archive"), trades);
    let trail = venue.json(0, "data audit archive")["entries"].clone();
    assert!(trail.as_array().unwrap().iter().any(|entry| entry["reason"] == "mistake"), "{trail}");
    let life = venue.json(0, "data trace --cl-ord-id 1 archive");
    let traded = life["steps"][2]["time"].as_str().unwrap();
    let book = &venue.json(0, &format!("data state archive --book ACME --until {traded}"))["book"];
    assert_eq!(book["bids"], json!([{ "price": "99.25", "qty": 7, "qty_decimal": "0.07" }]));

    check_events(&venue, traded);

    let saved = [2, 3].map(|number| fs::read(file(&venue, number)).unwrap());
    let mut edited = saved[0].clone();
    edited[250] ^= 1;
    for (files, said) in [
        ([Some(&edited[..]), Some(&saved[1][..])], "does not match its hash"),
        ([Some(&saved[1][..]), Some(&saved[0][..])], "was written as file 3"),
        ([Some(&saved[0][..]), Some(&saved[1][..300])], "shorter"),
        ([None, Some(&saved[1][..])], "file 2 of the archive is missing"),
        ([Some(&saved[0][..]), None], "the end is cut"),
    ] {
        for (number, bytes) in (2..).zip(files) {
            let _ = fs::remove_file(file(&venue, number));
            bytes.inspect(|bytes| fs::write(file(&venue, number), bytes).unwrap());
        }
        let found = venue.json(1, checked);
        assert!(found["problems"][0].as_str().unwrap().contains(said), "{found}");
        assert_eq!(venue.attempt("data state archive").0, if said.contains("cut") { 0 } else { 2 });
    }
    node.restart().and_then(|()| node.wait_ready()).unwrap();
    wait_for_error(&venue, "data", "not as this node left it");
    let config = fs::read_to_string(venue.path("venue.toml")).unwrap();
    fs::write(venue.path("venue.toml"), config.replace("'0.25'", "'0.5'")).unwrap();
    let _other = venue.node("other");
    wait_for_error(&venue, "other", "another venue or history");
    assert!(!file(&venue, 3).exists());
}

#[test]
fn a_time_without_the_archive_is_a_gap_that_every_reader_names() {
    let venue = venue("delay_s = 1\n");
    let mut node = venue.node("data");
    trade(node.addr(), "buy 10 @ 99 gtc");
    venue.snapshot("data", || node.signal(Signal::USR1).unwrap());
    wait("the order is archived", || archive_of(&venue, "data")["index"].as_u64() > Some(0));
    let config = fs::read_to_string(venue.path("venue.toml")).unwrap();
    let restart_with = |node: &mut PrivateNode, config: &str| {
        node.stop().unwrap();
        fs::write(venue.path("venue.toml"), config).unwrap();
        node.restart().and_then(|()| node.wait_ready()).unwrap();
    };
    restart_with(&mut node, &config.replace(&format!("{:?}", venue.path("archive")), "'off'"));
    wait("the log is reused", || {
        fill_a_segment(node.addr());
        venue.snapshot("data", || node.signal(Signal::USR1).unwrap());
        !venue.path("data/wal-0000000000000001.seg").exists()
    });
    restart_with(&mut node, &config);
    wait("the gap is a finding", || has_issue(&venue, "data", "archive_gap"));
    trade(node.addr(), "sell 4 @ 99");
    node.stop().unwrap();

    let gap = venue.json(1, "data archive verify archive --replay")["gaps"][0].clone();
    venue.json(0, "data archive verify archive --accept-gaps");
    assert!(text(&venue, "data archive ls archive").contains("A GAP"));
    assert_eq!(venue.json(0, "data state archive"), venue.json(0, "data state data"));
    venue.refuses(2, &format!("data state archive --until {}", gap["first"]), "lacks");
    venue.refuses(2, "venue trades --archive archive", "--partial");
    let rest = text(&venue, "venue trades --archive archive --partial");
    let next_day = day_after(&columns(&rest, "day").pop().unwrap());
    venue.json(0, &format!("venue trades --archive archive --day {next_day}"));
    venue.json(1, "data orders archive --out all.csv");
    let events = fs::read_to_string(venue.path("all.csv")).unwrap();
    assert_eq!(columns(&events, "event,validity,leaves_qty").last().unwrap(), "PARF,GTCV,0.06");

    let next = gap["last"].as_u64().unwrap() + 1;
    let prune = format!("data archive prune archive --before {next}");
    assert_eq!(
        venue.json(0, &format!("{prune} --dry-run"))["files"],
        venue.json(0, &prune)["files"]
    );
    assert!(!file(&venue, 2).exists());
    venue.json(0, "data archive verify archive --data data --replay --accept-gaps");
    venue.json(0, &format!("data orders archive --from {next} --out rest.csv"));
    venue.json(1, "data orders archive --from 1 --out early.csv");
    venue.json(0, "venue trades --archive archive");

    fs::remove_dir_all(venue.path("archive")).unwrap();
    fs::remove_file(venue.path("data/archive.head")).unwrap();
    node.restart().and_then(|()| node.wait_ready()).unwrap();
    wait("a new archive begins late", || file(&venue, 1).exists());
    venue.refuses(2, "venue positions --archive archive", "lacks records up to");
    venue.json(0, "venue positions --archive archive --partial");
}

#[test]
fn a_venue_that_cannot_archive_keeps_its_log_and_takes_only_cancels_until_it_can() {
    let venue = venue("delay_s = 1\nhold_mib = 1\n");
    let mut node = venue.node("data");
    let addr = node.addr();
    let said = trade(addr, "buy 10 @ 99 gtc");
    let session = ["--session", said.split_whitespace().last().unwrap()];
    wait("the order is archived", || archive_of(&venue, "data")["lag_entries"] == 0);
    wait("the disk is measured", || archive_of(&venue, "data")["disk_size_bytes"] != 0);
    let grow = || {
        fill_a_segment(addr);
        venue.snapshot("data", || node.signal(Signal::USR1).unwrap());
    };
    let fail = || {
        fs::rename(venue.path("archive"), venue.path("unmounted")).unwrap();
        wait("orders are refused", || {
            grow();
            !takes_orders(addr)
        });
        wait("the status says why", || has_issue(&venue, "data", "archive_stops_orders"));
    };
    let mend = || {
        fs::rename(venue.path("unmounted"), venue.path("archive")).unwrap();
        wait("the issue ends", || !has_issue(&venue, "data", "archive_stops_orders"));
    };
    fail();
    wait_for_error(&venue, "data", "Mount it");
    assert!(has_issue(&venue, "data", "archive_failing"));
    venue.refuses(1, "venue start-orders --admin data", "No member can archive");
    let (status, said) = trade_with(addr, &session, b"cancel 1\n");
    assert!(status == 0 && said.contains("#1 canceled"), "{said}");
    (0..2).for_each(|_| grow());
    mend();
    wait("orders are taken again", || takes_orders(addr));

    fail();
    venue.json(0, "venue stop-orders --admin data");
    mend();
    assert!(!takes_orders(addr), "an operator's stop stays");
    venue.json(0, "venue start-orders --admin data");
    assert!(takes_orders(addr));
    node.stop().unwrap();
    assert_eq!(venue.json(0, "data archive verify archive --data data")["gaps"], json!([]));
}

#[test]
fn an_archive_that_begins_late_and_fails_at_first_gets_all_log_that_was_held_for_it() {
    let venue = venue("delay_s = 1\n");
    let config = fs::read_to_string(venue.path("venue.toml")).unwrap();
    let without = config.replace(&format!("{:?}", venue.path("archive")), "'off'");
    fs::write(venue.path("venue.toml"), without).unwrap();
    let mut node = venue.node("data");
    let grow = |node: &PrivateNode| {
        fill_a_segment(node.addr());
        venue.snapshot("data", || node.signal(Signal::USR1).unwrap());
    };
    wait("the log is reused", || {
        grow(&node);
        !venue.path("data/wal-0000000000000001.seg").exists()
    });
    node.stop().unwrap();
    fs::write(venue.path("venue.toml"), config).unwrap();
    fs::write(venue.path("archive"), "a file in the folder's place").unwrap();
    node.restart().and_then(|()| node.wait_ready()).unwrap();
    trade(node.addr(), "buy 10 @ 77 gtc");
    (0..3).for_each(|_| grow(&node));
    fs::remove_file(venue.path("archive")).unwrap();
    wait("the archive catches up", || archive_of(&venue, "data")["lag_entries"] == 0);
    let events = text(&venue, "data orders archive");
    assert_eq!(columns(&events, "event,price"), ["NEWO,77"]);
    wait("the held snapshots are removed", || {
        venue.json(0, "data snapshot inspect data")["snapshots"].as_array().unwrap().len() == 1
    });
}

#[test]
fn a_member_that_restarts_without_its_archive_counts_on_others_that_began_late() {
    let venue = venue("delay_s = 1\nhold_mib = 1\n");
    let dir = Some(venue.path("nodes"));
    let config = Some(venue.path("venue.toml"));
    let setup = ClusterSetup { nodes: 3, ack: "quorum".into(), dir, config };
    let mut nodes =
        PrivateCluster::start_with(GAVEL.as_ref(), &setup, None, "retain_mib = 0\n").unwrap();
    let addrs = nodes.addrs();
    let data = ["nodes/node-1", "nodes/node-2", "nodes/node-3"];
    let segments = |data| {
        let names = fs::read_dir(venue.path(data)).unwrap().map(|it| it.unwrap().path());
        BTreeSet::from_iter(names.filter(|it| it.extension().is_some_and(|it| it == "seg")))
    };
    let reuse_log = |nodes: &mut PrivateCluster| {
        let before = data.map(segments);
        wait("each member reuses all its log", || {
            fill_a_segment(leader(nodes));
            for (addr, data) in addrs.iter().zip(data) {
                venue.snapshot(data, || nodes.signal(*addr, Signal::USR1).unwrap());
            }
            data.iter().zip(&before).all(|(data, before)| segments(data).is_disjoint(before))
        });
    };
    reuse_log(&mut nodes);
    addrs.iter().for_each(|addr| nodes.kill(*addr).unwrap());
    fs::remove_dir_all(venue.path("archive")).unwrap();
    data.iter().for_each(|data| fs::remove_file(venue.path(data).join("archive.head")).unwrap());
    addrs.iter().for_each(|addr| nodes.restart(*addr).unwrap());
    reuse_log(&mut nodes);
    assert_eq!(archive_of(&venue, data[0])["gaps"], 1);

    nodes.kill(addrs[0]).unwrap();
    fs::write(venue.path(data[0]).join("archive.head"), "damaged").unwrap();
    nodes.restart(addrs[0]).unwrap();
    reuse_log(&mut nodes);
    assert!(has_issue(&venue, data[0], "archive_failing"));
}

#[test]
fn a_cluster_refuses_orders_only_when_no_member_can_archive() {
    let venue = venue("delay_s = 1\nhold_mib = 1\n");
    let dir = Some(venue.path("nodes"));
    let config = Some(venue.path("venue.toml"));
    let setup = ClusterSetup { nodes: 3, ack: "quorum".into(), dir, config };
    let mut nodes =
        PrivateCluster::start_with(GAVEL.as_ref(), &setup, None, "retain_mib = 0\n").unwrap();
    let addrs = nodes.addrs();
    let primary = leader(&nodes);
    let data =
        |addr| format!("nodes/node-{}", addrs.iter().position(|it| *it == addr).unwrap() + 1);
    // A member cannot archive while a folder is in the place of its memo.
    let memo = |addr| venue.path(&data(addr)).join("archive.head");
    let fail = |addr| {
        wait("the memo is replaced", || {
            fs::remove_file(memo(addr)).and_then(|()| fs::create_dir(memo(addr))).is_ok()
        });
    };
    let mut grow = || {
        fill_a_segment(primary);
        for &addr in &addrs {
            venue.snapshot(&data(addr), || nodes.signal(addr, Signal::USR1).unwrap());
        }
    };
    fail(primary);
    wait("the primary reuses its log", || {
        grow();
        !venue.path(&data(primary)).join("wal-0000000000000001.seg").exists()
    });
    assert!(has_issue(&venue, &data(primary), "archive_failing"));
    wait("the others have archived the rest", || takes_orders(primary));

    let standbys = Vec::from_iter(addrs.iter().copied().filter(|addr| *addr != primary));
    standbys.iter().copied().for_each(fail);
    wait("orders are refused", || {
        grow();
        !takes_orders(primary)
    });
    fs::remove_dir(memo(standbys[0])).unwrap();
    nodes.kill(primary).unwrap();
    wait("the next primary ends the stop", || standbys.iter().copied().any(takes_orders));
}

#[test]
fn a_member_that_alone_holds_old_log_keeps_it_and_stops_no_orders_while_others_archive() {
    let venue = venue("delay_s = 1\nhold_mib = 1\n");
    let dir = Some(venue.path("nodes"));
    let config = Some(venue.path("venue.toml"));
    let setup = ClusterSetup { nodes: 3, ack: "quorum".into(), dir, config };
    let mut nodes =
        PrivateCluster::start_with(GAVEL.as_ref(), &setup, None, "retain_mib = 0\n").unwrap();
    let addrs = nodes.addrs();
    let data = ["nodes/node-1", "nodes/node-2", "nodes/node-3"];
    let memo = |data| venue.path(data).join("archive.head");
    let has_all = |data| venue.path(data).join("wal-0000000000000001.seg").exists();
    let grow = |nodes: &mut PrivateCluster, from| {
        fill_a_segment(leader(nodes));
        for (addr, data) in addrs.iter().zip(data).skip(from) {
            venue.snapshot(data, || nodes.signal(*addr, Signal::USR1).unwrap());
        }
    };
    // The first member takes no snapshot, so only the others reuse their log.
    wait("the others reuse their log", || {
        grow(&mut nodes, 1);
        !data[1..].iter().copied().any(has_all)
    });
    addrs.iter().for_each(|addr| nodes.kill(*addr).unwrap());
    fs::remove_dir_all(venue.path("archive")).unwrap();
    data.iter().for_each(|data| fs::remove_file(memo(data)).unwrap());
    fs::write(memo(data[0]), "damaged").unwrap();
    addrs.iter().for_each(|addr| nodes.restart(*addr).unwrap());
    wait("the first member leads", || {
        venue.attempt("cluster transfer nodes --to 1");
        leader(&nodes) == addrs[0]
    });
    (0..5).for_each(|_| grow(&mut nodes, 0));
    assert!(has_all(data[0]) && has_issue(&venue, data[0], "archive_failing"));
    assert!(!has_issue(&venue, data[0], "archive_stops_orders") && takes_orders(addrs[0]));
}

#[test]
fn a_default_archive_is_found_by_its_data_directory_and_a_restore_names_the_identity() {
    let venue = Venue::new();
    let flags = vec!["--default-archive".into(), venue.path("data/archive").into()];
    let data = Some(venue.path("data"));
    let setup = Setup { data, config: Some(venue.path("venue.toml")), flags, ..Setup::default() };
    let mut node = PrivateNode::start_as(GAVEL.into(), &setup).unwrap();
    trade(node.addr(), "buy 10 @ 99 gtc");
    node.stop().unwrap();
    let verified = venue.json(0, "data archive verify data");
    assert_eq!(verified["records"], venue.json(0, "data state data")["index"]);
    let said = gavel(&venue.path(""), &["data", "orders", "data"]).stderr;
    assert!(String::from_utf8(said).unwrap().contains("name the archive: data/archive"));
    assert!(text(&venue, "data backup data backup").contains("data/identity.pem"));
    assert!(text(&venue, "data restore data/archive new --as-venue").contains("identity.pem"));
    assert!(!text(&venue, "data restore data next --as-venue").contains("identity.pem"));
    let identity = |data| fs::read(venue.path(data).join("identity.pem")).unwrap();
    assert_eq!(identity("next"), identity("data"));
    for (data, is_lost) in [("new", true), ("next", false)] {
        fs::remove_dir_all(venue.path("data")).unwrap();
        fs::rename(venue.path(data), venue.path("data")).unwrap();
        node.restart().and_then(|()| node.wait_ready()).unwrap();
        wait("it is closed", || has_issue(&venue, "data", "venue_closed"));
        let said = text(&venue, "venue open --admin data");
        node.stop().unwrap();
        assert_eq!(said.contains("found no identity.pem"), is_lost, "{said}");
    }
}

#[test]
fn a_cluster_archives_snapshots_with_verification_and_without() {
    for verify_s in [0, 1] {
        let venue = venue("delay_s = 1\nsnapshot_records = 1000\n");
        let dir = Some(venue.path("nodes"));
        let config = Some(venue.path("venue.toml"));
        let setup = ClusterSetup { nodes: 3, ack: "quorum".into(), dir, config };
        let keys = format!("verify_s = {verify_s}\n");
        let nodes = PrivateCluster::start_with(GAVEL.as_ref(), &setup, None, &keys).unwrap();
        trade(leader(&nodes), &"sell 1 @ 99 ioc\n".repeat(LINES_FOR_1000_RECORDS));
        wait("a snapshot is archived", || {
            let listed = venue.attempt("data archive ls archive").1;
            let mut rows = listed["rows"].as_array().into_iter().flatten();
            rows.any(|row| row["kind"] == "snapshot" && row["last"].as_u64() >= Some(1_000))
        });
    }
}

#[test]
fn a_restored_copy_continues_the_archive_only_as_the_venue() {
    let venue = venue("");
    let mut node = venue.node("data");
    trade(node.addr(), "sell 9 @ 99 gtc");
    node.stop().unwrap();
    venue.json(0, "data backup data backup");
    for (flag, archived) in [("", 0), (" --as-venue", 1)] {
        fs::remove_dir_all(node.data()).unwrap();
        venue.json(0, &format!("data restore backup data --open{flag}"));
        node.restart().and_then(|()| node.wait_ready()).unwrap();
        trade(node.addr(), "buy 1 @ 99");
        let issues = venue.attempt("status --admin data").1["findings"].to_string();
        assert_eq!(issues.contains("rehearsal"), flag.is_empty(), "{issues}");
        node.stop().unwrap();
        let read = venue.json(0, "venue trades --archive archive");
        assert_eq!(read["trades"].as_array().unwrap().len(), archived);
    }
}

#[test]
fn a_node_that_no_cluster_has_admitted_begins_no_archive() {
    let venue = venue("");
    let mut nodes = venue.cluster(GAVEL.as_ref());
    let addr = nodes.addrs()[0];
    wait("the cluster begins its archive", || file(&venue, 1).exists());
    nodes.addrs().into_iter().for_each(|addr| nodes.kill(addr).unwrap());
    for folder in ["archive", "nodes/node-1"] {
        fs::remove_dir_all(venue.path(folder)).unwrap();
    }
    nodes.restart(addr).unwrap();
    wait("the node runs", || archive_of(&venue, "nodes/node-1").is_object());
    nodes.node(addr).unwrap().stop().unwrap();
    assert!(!file(&venue, 1).exists());
}

#[test]
fn a_member_that_lacks_the_records_after_its_own_file_waits_before_it_records_a_gap() {
    let venue = venue("delay_s = 600\n");
    let data = "nodes/node-1";
    let dir = Some(venue.path("nodes"));
    let config = Some(venue.path("venue.toml"));
    let setup = ClusterSetup { nodes: 1, ack: "quorum".into(), dir, config };
    let mut nodes =
        PrivateCluster::start_with(GAVEL.as_ref(), &setup, None, "retain_mib = 0\n").unwrap();
    let addr = nodes.addrs()[0];
    wait("the log is reused", || {
        fill_a_segment(addr);
        venue.snapshot(data, || nodes.signal(addr, Signal::USR1).unwrap());
        !venue.path(data).join("wal-0000000000000001.seg").exists()
    });
    nodes.kill(addr).unwrap();
    // As after a new disk, the member has no note of the archive, and its log begins later.
    fs::remove_file(venue.path(data).join("archive.head")).unwrap();
    let later = (2..).map(|number| file(&venue, number)).take_while(|path| path.exists());
    later.for_each(|path| fs::remove_file(path).unwrap());
    nodes.restart(addr).unwrap();
    wait_for_error(&venue, data, "A gap is about to be recorded");
    assert!(!file(&venue, 2).exists());
}

#[test]
fn the_bust_of_a_trade_before_the_cursor_is_the_same_row_as_at_a_node() {
    let venue = venue("");
    let mut node = venue.node("data");
    trade(node.addr(), "sell 2 @ 5\nbuy 1 @ 5\nbuy 1 @ 5\n");
    let cursors = columns(&text(&venue, "venue trades --admin data"), "cursor");
    venue.json(0, "venue instrument change ACME --name NEW --admin data");
    venue.json(0, "venue bust 1 --reason wrong --admin data");
    let rows = |from: &str| text(&venue, &format!("venue trades --after {} {from}", cursors[1]));
    let at_node = rows("--admin data");
    assert_eq!(columns(&at_node, "symbol,aggressor,state"), ["ACME,buy,busted"]);
    node.stop().unwrap();
    assert_eq!(rows("--archive archive"), at_node);
}

#[test]
fn a_day_has_the_trades_of_its_night_although_that_was_a_week_before() {
    let venue = venue("");
    let mut node = venue.node("data");
    let first = crate::closes::now_s() - 3 * 3_600;
    let [begins, ends, from, to] = [0, 1, 2, 4].map(|it| crate::closes::clock(first + it * 3_600));
    let weekday = gavel_config::WEEKDAYS[(first as usize / 86_400 + 3) % 7];
    let hours = format!("--begins {begins} --ends {ends} --night {from}-{to} --weekdays {weekday}");
    venue.json(0, &format!("venue calendar set c {hours} --admin data"));
    venue.json(0, "venue instrument change ACME --calendar c --admin data");
    trade(node.addr(), "sell 1 @ 5\nbuy 1 @ 5\n");
    let at_node = text(&venue, "venue trades --admin data");
    let day = &columns(&at_node, "day")[0];
    assert!(*day > columns(&at_node, "time")[0], "{at_node}");
    node.stop().unwrap();
    assert_eq!(text(&venue, &format!("venue trades --day {day} --archive archive")), at_node);
}

#[test]
fn an_archive_does_not_call_a_newer_history_undone() {
    let venue = venue("");
    let mut node = venue.node("data");
    trade(node.addr(), "sell 1 @ 5\n");
    node.stop().unwrap();
    for cursor in ["1_end_7", "9999_end_7"] {
        let line = format!("venue trades --archive archive --after {cursor}");
        venue.refuses(2, &line, "Keep your rows");
    }
}

#[test]
fn an_export_by_name_tells_of_another_instrument_or_firm_that_traded_under_it() {
    let venue = venue("");
    let mut node = venue.node("data");
    venue.json(0, "venue firm admit alpha --accounts 5 --admin data");
    trade(node.addr(), "sell 1 @ 5 gtc\n");
    assert_eq!(trade_with(node.addr(), &["--account", "5"], b"buy 1 @ 5\n").0, 0);
    venue.json(0, "venue firm change alpha --rename old --admin data");
    venue.json(0, "venue firm admit alpha --accounts 6 --admin data");
    venue.json(0, "venue instrument change ACME --name OLD --admin data");
    venue.json(0, "venue instrument add ACME --id 9 --tick 0.01 --admin data");
    let check = |flag: &str, folder: &str| {
        for (verb, by, word) in [
            ("trades", "--symbol", "ACME"),
            ("summary", "--symbol", "ACME"),
            ("trades", "--symbol", "id:9"),
            ("positions", "--firm", "alpha"),
            ("trades", "--firm", "id:2"),
        ] {
            let ended = gavel(&venue.path(""), &["venue", verb, by, word, flag, folder]);
            let said = String::from_utf8_lossy(&ended.stderr);
            let is_warned = said.contains("trades of id:1 ") && said.contains(by);
            assert!(ended.status.success() && is_warned != word.starts_with("id:"), "{ended:?}");
        }
    };
    check("--admin", "data");
    node.stop().unwrap();
    check("--archive", "archive");
}

#[test]
fn a_start_notices_a_damaged_body_of_the_last_file() {
    let venue = venue("delay_s = 1\n");
    let mut node = venue.node("data");
    trade(node.addr(), "sell 1 @ 5\n");
    node.stop().unwrap();
    let files = || venue.json(0, "data archive verify archive")["files"].as_u64().unwrap();
    let last = file(&venue, files());
    let mut bytes = fs::read(&last).unwrap();
    *bytes.iter_mut().nth_back(40).unwrap() ^= 1;
    fs::write(&last, bytes).unwrap();
    node.restart().and_then(|()| node.wait_ready()).unwrap();
    wait_for_error(&venue, "data", "does not match its hash");
    fs::remove_file(&last).unwrap();
    fs::remove_file(venue.path("data/archive.head")).unwrap();
    wait("the file is written again", || last.exists());
    node.stop().unwrap();
    assert!(files() > 1);
}

/// A stopped venue whose trading day is ahead of UTC, with a trade and then an archived snapshot.
/// Also returns the trade's day and the next.
fn venue_with_a_snapshot() -> (Venue, [String; 2]) {
    let venue = venue("snapshot_records = 1000\n");
    let mut node = venue.node("data");
    let hours = "--ends 00:00:01 --dated-by-end true --weekdays mon,tue,wed,thu,fri,sat,sun";
    venue.json(0, &format!("venue calendar set c {hours} --admin data"));
    venue.json(0, "venue instrument change ACME --calendar c --admin data");
    trade(
        node.addr(),
        &format!("sell 1 @ 5\nbuy 1 @ 5\n{}", "sell 1 @ 9 ioc\n".repeat(LINES_FOR_1000_RECORDS)),
    );
    let day = columns(&text(&venue, "venue trades --day all --admin data"), "day").remove(0);
    venue.snapshot("data", || node.signal(Signal::USR1).unwrap());
    wait("it is archived", || text(&venue, "data archive ls archive").contains("snapshot of"));
    node.stop().unwrap();
    let next = day_after(&day);
    (venue, [day, next])
}

fn day_after(day: &str) -> String {
    let midnight = gavel_text::parse_utc(&format!("{day}T00:00:00Z")).unwrap().as_secs();
    let next = gavel_venue::instant(gavel_types::Nanos((midnight + 86_400) * 1_000_000_000));
    format!("{next:.10}")
}

/// The date differs from that in UTC only from 10:00 UTC on.
#[test]
fn pruning_keeps_a_date_from_its_start_in_the_earliest_time_zone() {
    let there_s = std::time::UNIX_EPOCH.elapsed().unwrap().as_secs() + 14 * 3_600;
    let date = gavel_venue::instant(gavel_types::Nanos(there_s * 1_000_000_000));
    let venue = venue("snapshot_records = 1000\n");
    let mut node = venue.node("data");
    trade(node.addr(), &"sell 1 @ 9 ioc\n".repeat(LINES_FOR_1000_RECORDS));
    venue.snapshot("data", || node.signal(Signal::USR1).unwrap());
    wait("it is archived", || text(&venue, "data archive ls archive").contains("snapshot of"));
    node.stop().unwrap();
    let pruned = venue.json(0, &format!("data archive prune archive --before {date:.10}"));
    assert_eq!(pruned["files"], 0);
}

#[test]
fn an_archive_without_records_exports_nothing_as_whole() {
    let (venue, _) = venue_with_a_snapshot();
    for later in (2..).map(|number| file(&venue, number)).take_while(|it| it.exists()) {
        fs::remove_file(later).unwrap();
    }
    venue.refuses(2, "venue trades --archive archive", "no records yet");
}

#[test]
fn a_lost_file_hinders_neither_later_periods_nor_pruning() {
    let (venue, [day, next]) = venue_with_a_snapshot();
    let state = venue.json(0, "data state archive");
    fs::remove_file(file(&venue, 2)).unwrap();
    assert_eq!(venue.json(0, "data state archive"), state);
    venue.refuses(2, &format!("venue trades --archive archive --day {day}"), "missing");
    venue.json(0, &format!("venue trades --archive archive --day {next}"));
    venue.json(0, &format!("data archive prune archive --before {next}"));
    venue.json(0, "data archive verify archive");
}

#[test]
fn pruning_keeps_a_trading_day_whole_and_only_earlier_days_are_refused() {
    let (venue, [day, next]) = venue_with_a_snapshot();
    let prune = |day: &str| venue.json(0, &format!("data archive prune archive --before {day}"));
    assert_eq!(prune(&day)["files"], 0);
    let lock = fs::File::open(venue.path("archive/prune.lock")).unwrap();
    lock.lock().unwrap();
    let second = format!("data archive prune archive --before {next}");
    venue.refuses(2, &second, "another process is pruning");
    assert_ne!(venue.json(0, &format!("{second} --dry-run"))["files"], 0);
    lock.unlock().unwrap();
    let last = prune(&next)["after"].as_u64().unwrap();
    venue.refuses(2, "feed read archive --out f.itch --day 2020-01-01", "begins after that day");
    venue.refuses(2, "feed read archive --out f.itch --from 1", "begins after record");
    venue.refuses(2, "feed read archive --out f.itch --day 2099-01-01", "ends with record");
    for days in ["all", day.as_str()] {
        let resume = format!("venue trades --archive archive --day {days} --after");
        venue.json(0, &format!("{resume} {last}_end"));
        venue.refuses(2, &format!("{resume} {last}_0"), "lacks");
        venue.refuses(2, &format!("{resume} {}_end", last - 1), "lacks");
    }
    venue.refuses(2, &format!("venue trades --archive archive --day {day}"), "lacks");
    venue.json(0, &format!("venue trades --archive archive --day {next}"));
}
