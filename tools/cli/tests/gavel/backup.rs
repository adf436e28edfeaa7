//! `gavel data backup` and `gavel data restore`.

use crate::gavel;
use crate::venue::{GAVEL, Venue, WITHIN, fill_a_segment, trade, wait};
use gavel_client::{Client, ClientConfig, Event, Order};
use gavel_lab::Signal;
use gavel_types::{ClOrdId, Price, Qty, SessionUuid, Side, SymbolId};
use std::fs;
use std::net::SocketAddr;
use std::path::Path;

fn connect(addrs: Vec<SocketAddr>) -> Client {
    let config = ClientConfig::new(addrs[0], SessionUuid([7; 16]));
    let mut client =
        Client::connect(ClientConfig { addrs, give_up_after_ms: 600_000, ..config }).unwrap();
    assert!(client.poll_until(WITHIN, &mut |_| {}, Client::is_established).unwrap());
    client
}

fn buy(client: &mut Client, id: u64) {
    let order = Order::limit(ClOrdId(id), SymbolId(1), Side::Buy, Qty(1), Price(5_000_000_000));
    client.submit(&order.into()).unwrap();
    assert!(client.poll_until(WITHIN, &mut |_| {}, |client| client.in_flight() == 0).unwrap());
}

/// The number of a returning client's orders that it is told are lost.
fn rolled_back(client: &mut Client) -> usize {
    let mut count = None;
    wait("the client hears of the rollback", || {
        let mut on_event = |event: Event<'_>| {
            if let Event::RolledBack { lost, .. } = event {
                count = Some(lost.len());
            }
        };
        client.poll(&mut on_event).unwrap();
        count.is_some()
    });
    count.unwrap()
}

#[test]
fn a_backup_under_load_holds_what_was_acknowledged_and_clients_learn_what_is_lost() {
    let venue = Venue::new();
    let mut node = venue.node("data");
    let addr = node.addr();
    let mut client = connect(vec![node.addr()]);
    buy(&mut client, 1);
    fill_a_segment(addr);
    venue.snapshot("data", || node.signal(Signal::USR1).unwrap());
    buy(&mut client, 2);
    let made = std::thread::scope(|scope| {
        let backup = scope.spawn(|| venue.json(0, "data backup data backup"));
        while !backup.is_finished() {
            fill_a_segment(addr);
        }
        backup.join().unwrap()
    });
    buy(&mut client, 3);
    node.kill().unwrap();
    assert!(gavel_history::backup::last_made(node.data()).is_some());
    let source = venue.json(0, &format!("data state data --until {}", made["index"]));
    assert_eq!(made["digest"], source["node_digest"]);

    venue.refuses(2, "data restore backup data", "is not empty");
    fs::remove_dir_all(node.data()).unwrap();
    venue.json(0, "data restore backup data --open");
    assert_eq!(venue.json(0, "data journal digest data")["node_digest"], made["digest"]);
    node.restart().and_then(|()| node.wait_ready()).unwrap();
    // The new log grows past the lost record before the client returns.
    fill_a_segment(addr);
    assert!(trade(addr, "book").contains(" 2    5.00"));
    assert_eq!(rolled_back(&mut client), 1);
    venue.snapshot("data", || node.signal(Signal::USR1).unwrap());
    node.stop().and_then(|()| node.restart()).and_then(|()| node.wait_ready()).unwrap();
    assert!(trade(addr, "book").contains(" 2    5.00"));
}

#[test]
fn a_backup_on_which_no_node_would_start_is_not_made() {
    let venue = Venue::new();
    let node = venue.node("data");
    buy(&mut connect(vec![node.addr()]), 1);
    let meta = node.data().join("meta");
    let damaged = fs::read_to_string(&meta).unwrap().replace("incarnation ", "incarnation 9");
    fs::write(meta, damaged).unwrap();
    venue.refuses(1, "data backup data backup", "meta: its checksum does not agree");
}

// SAFETY 16, 18.
#[test]
fn a_second_restore_of_one_backup_is_not_taken_for_the_first() {
    let venue = Venue::new();
    let mut node = venue.node("data");
    let addr = node.addr();
    let mut client = connect(vec![node.addr()]);
    buy(&mut client, 1);
    venue.json(0, "data backup data backup");
    for attempt in 1..=2 {
        node.kill().unwrap();
        fs::remove_dir_all(node.data()).unwrap();
        venue.json(0, "data restore backup data --open");
        node.restart().and_then(|()| node.wait_ready()).unwrap();
        if attempt == 1 {
            buy(&mut client, 2);
        }
    }
    // The log grows past the lost record, and the client gets a report with the lost one's number.
    fill_a_segment(addr);
    trade(addr, "sell 1 @ 5");
    assert_eq!(rolled_back(&mut client), 1);
}

#[test]
fn a_whole_cluster_comes_back_from_one_members_backup() {
    let venue = Venue::new();
    let mut cluster = venue.cluster(Path::new(GAVEL));
    let addrs = cluster.addrs();
    let mut client = connect(cluster.addrs());
    let holds = |node: usize, qty: u64| {
        let line = format!("data state nodes/node-{node} --book 1");
        wait(&line, || venue.attempt(&line).1["book"]["bids"][0]["qty"] == qty);
    };
    buy(&mut client, 1);
    holds(2, 1);
    venue.snapshot("nodes/node-2", || cluster.signal(addrs[1], Signal::USR1).unwrap());
    buy(&mut client, 2);
    holds(2, 2);
    venue.json(0, "data backup nodes/node-2 backup");
    // The client sees terms that the backup does not know.
    for _ in 0..2 {
        wait("another node leads", || venue.attempt("cluster transfer nodes").0 == 0);
    }
    buy(&mut client, 3);
    cluster.stop().unwrap();
    let generation = || venue.json(0, "data state nodes/node-3")["term"].as_u64().unwrap() >> 32;
    let old_generation = generation();
    addrs.iter().for_each(|addr| fs::remove_dir_all(cluster.data(*addr).unwrap()).unwrap());

    venue.json(0, "data restore backup nodes/node-3 --open");
    addrs.iter().for_each(|addr| cluster.restart(*addr).unwrap());
    assert_eq!(rolled_back(&mut client), 1);
    client.confirm_rollback();
    assert!(client.poll_until(WITHIN, &mut |_| {}, Client::is_established).unwrap());
    (4..=5).for_each(|id| buy(&mut client, id));
    for addr in &addrs {
        let marker = cluster.data(*addr).unwrap().join("rehearsal");
        assert!(marker.exists(), "empty nodes become part of the rehearsal");
    }
    (1..=3).for_each(|node| holds(node, 4));
    assert!(generation() > old_generation, "no term of the old cluster is used again");
    wait("the logs are equal", || {
        venue.attempt("data journal diff nodes/node-1 nodes/node-3").0 == 0
    });
}

#[test]
fn damage_is_refused_and_leaves_nothing_behind() {
    let venue = Venue::new();
    let mut node = venue.node("data");
    trade(node.addr(), "buy 1 @ 5\nbuy 2 @ 5");
    node.stop().unwrap();
    let made = venue.json(0, "data backup data backup");
    venue.refuses(2, "data backup data backup", "is not empty");
    venue.refuses(2, "data restore nowhere new", "no complete backup");
    let text = fs::read_to_string(venue.path("backup/manifest.json")).unwrap();
    let edited = |from: &str, to| ("manifest.json", text.replace(from, to).into_bytes());
    let segment = "wal-0000000000000001.seg.zst";
    for ((name, bytes), status, part) in [
        (edited(made["digest"].as_str().unwrap(), "0"), 1, "its replay gives"),
        (edited("\"meta\"", "\"../meta\""), 1, "no file of a backup"),
        (edited("\"format\": 1", "\"format\": 2"), 2, "use the build that made it"),
        ((segment, b"cut".to_vec()), 1, segment),
        ((segment, zstd::encode_all(&vec![0; 1 << 20][..], 1).unwrap()), 1, "checksum"),
    ] {
        let path = venue.path("backup").join(name);
        let good = fs::read(&path).unwrap();
        fs::write(&path, bytes).unwrap();
        venue.refuses(status, "data restore backup new", part);
        assert!(!venue.path("new").exists());
        fs::write(path, good).unwrap();
    }
    venue.json(0, "data restore backup --check");

    // A block is missing in the middle of the log, so the backup must not just stop there.
    let path = venue.path("data/wal-0000000000000001.seg");
    let mut log = fs::read(&path).unwrap();
    log[4_096..8_192].fill(0);
    fs::write(path, log).unwrap();
    venue.refuses(2, "data backup data new", "durable");
    assert!(!venue.path("new").exists());

    fs::write(venue.path("data/restore-unfinished"), "").unwrap();
    for (data, part) in [("backup", "is a backup"), ("data", "has not finished")] {
        let ended = gavel(&venue.path(""), &["node", "--listen", "127.0.0.1:0", "--data", data]);
        assert!(String::from_utf8_lossy(&ended.stderr).contains(part), "{ended:?}");
    }
    let half = |name| venue.path("half").join(name);
    fs::create_dir_all(half(".tmp1")).unwrap();
    for (name, text) in [("restore-unfinished", "meta\n"), ("meta", "cut"), ("notes", "mine")] {
        fs::write(half(name), text).unwrap();
    }
    let running = fs::File::open(half("restore-unfinished")).unwrap();
    running.lock().unwrap();
    venue.refuses(2, "data restore backup half", "is running");
    drop(running);
    venue.json(0, "data restore backup half");
    assert_eq!(fs::read_to_string(half("notes")).unwrap(), "mine");
}

#[test]
fn a_cursor_that_a_restore_has_undone_is_refused_however_far_the_log_has_grown() {
    let venue = Venue::new();
    let mut node = venue.node("data");
    let after =
        |cursor: &str| venue.attempt(&format!("venue trades --after {cursor} --admin data")).1;
    let newest = || after("0")["cursor"].as_str().unwrap().to_owned();
    trade(node.addr(), "sell 9 @ 5 gtc\nbuy 1 @ 5");
    let kept = newest();
    venue.json(0, "data backup data backup");
    trade(node.addr(), "buy 2 @ 5");
    let lost = newest();
    node.kill().unwrap();
    fs::remove_dir_all(node.data()).unwrap();
    venue.json(0, "data restore backup data --open");
    node.restart().and_then(|()| node.wait_ready()).unwrap();
    trade(node.addr(), &format!("{}buy 3 @ 5", "orders\n".repeat(30)));
    assert_eq!(after(&lost)["code"], "cursor_rolled_back");
    assert!(venue.json(0, "status --admin data")["findings"].to_string().contains("rehearsal"));
    let ahead = after("999999_0").to_string();
    assert!(ahead.contains("cursor_ahead") && ahead.contains("Discard the rows after"), "{ahead}");
    for unknown in ["1_0_77", "999999_0_77"].map(|cursor| after(cursor).to_string()) {
        assert!(unknown.contains("cursors end in _77,"), "{unknown}");
    }
    let new = after(&kept)["trades"][0].clone();
    assert!(new["qty"] == "3" && new["trade_id"] != "2", "{new}");
    assert_eq!(after(new["cursor"].as_str().unwrap())["trades"], serde_json::json!([]));
}

#[test]
fn a_backup_tells_the_time_of_its_state_and_whether_it_is_of_a_rehearsal() {
    let venue = Venue::new();
    let mut node = venue.node("data");
    trade(node.addr(), "buy 1 @ 5");
    node.stop().unwrap();
    let first = venue.json(0, "data backup data first");
    venue.json(0, "data restore first copy --open");
    venue.json(0, "data backup copy second");
    for (backup, is_warned) in [("first", false), ("second", true)] {
        let data = format!("of-{backup}");
        let ended = gavel(&venue.path(""), &["data", "restore", backup, &data, "--as-venue"]);
        let as_of = format!("as of {}", first["time"].as_str().unwrap());
        assert!(String::from_utf8_lossy(&ended.stdout).contains(&as_of), "{ended:?}");
        assert_eq!(String::from_utf8_lossy(&ended.stderr).contains("rehearsal"), is_warned);
    }
}
