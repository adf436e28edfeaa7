//! `gavel venue trades` and `bust` against a real cluster whose primary dies.

use crate::gavel;
use crate::venue::{GAVEL, Venue, trade, trade_with, wait};
use gavel_lab::Signal;
use gavel_lab::node::{PrivateNode, Setup};
use std::fs::{self, File};
use std::path::Path;
use std::process::{Child, Command};

pub(crate) struct Follower(pub(crate) Child);

impl Drop for Follower {
    fn drop(&mut self) {
        let _ = (self.0.kill(), self.0.wait());
    }
}

/// Starts `gavel venue trades --follow`, which writes the files `out` and `said`, and waits for its
/// first row.
fn start_following(venue: &Venue, flags: &str) -> Follower {
    let [out, said] = ["out", "said"].map(|name| File::create(venue.path(name)).unwrap());
    let mut command = Command::new(GAVEL);
    command.current_dir(venue.path("")).args(["venue", "trades", "--follow"]);
    command.args(flags.split(' ')).stdout(out).stderr(said);
    let follower = Follower(command.spawn().unwrap());
    wait("a row is followed", || written(venue, "out").contains("traded"));
    follower
}

fn written(venue: &Venue, name: &str) -> String {
    fs::read_to_string(venue.path(name)).unwrap()
}

/// Each row's trade id and state.
fn states(csv: &str) -> Vec<String> {
    let rows = csv.lines().skip(1).map(|row| row.split(',').collect::<Vec<_>>());
    rows.map(|row| format!("{} {}", row[0], row.get(12).unwrap_or(&""))).collect()
}

#[test]
fn following_goes_on_through_a_failover_and_every_node_and_a_backup_give_the_same_bytes() {
    let venue = Venue::new();
    let mut cluster = venue.cluster(Path::new(GAVEL));
    let dir = venue.path("");
    let addrs = cluster.addrs();
    let run = |line: &str| {
        let mut output = None;
        wait(line, || {
            let ended = gavel(&dir, &line.split(' ').collect::<Vec<_>>());
            output.insert(ended).status.success()
        });
        String::from_utf8(output.unwrap().stdout).unwrap()
    };
    // Busts a trade at whichever node is the primary, and returns that node's id.
    let bust = |id: u64| {
        let mut nodes = (1..=3).cycle();
        let mut node = 0;
        wait("a primary busts", || {
            node = nodes.next().unwrap();
            let line = format!("venue bust {id} --reason wrong --admin nodes/node-{node}");
            let answer = venue.attempt(&line).1;
            answer["changed"] == true || answer["code"] == "busted_already"
        });
        node
    };
    trade(addrs[0], "sell 5 @ 10\nbuy 2 @ 10\nbuy 1 @ 10\n");
    let primary = bust(1);
    let nodes = [0, 1, 2].map(|step| format!("nodes/node-{}", (primary - 1 + step) % 3 + 1));
    let mut follow = Command::new(GAVEL);
    follow.current_dir(&dir).args(["venue", "trades", "--follow", "--admin", &nodes.join(",")]);
    let _follower =
        Follower(follow.stdout(File::create(venue.path("out")).unwrap()).spawn().unwrap());
    let followed = || fs::read_to_string(venue.path("out")).unwrap();
    wait("the first rows are followed", || followed().lines().count() >= 4);

    cluster.kill(addrs[primary - 1]).unwrap();
    trade(addrs[primary % 3], "buy 1 @ 10\n");
    bust(2);
    wait("the rest is followed", || followed().lines().count() >= 6 && followed().ends_with('\n'));
    assert_eq!(states(&followed()), ["1 traded", "2 traded", "1 busted", "3 traded", "2 busted"]);
    assert_eq!(run(&format!("venue trades --after 0 --admin {}", nodes[2])), followed());

    cluster.restart(addrs[primary - 1]).unwrap();
    let day = run(&format!("venue trades --admin {}", nodes[1]));
    assert_eq!(states(&day), ["1 busted", "2 busted", "3 traded"]);
    for node in &nodes {
        assert_eq!(run(&format!("venue trades --admin {node}")), day, "{node}");
    }
    let json = venue.json(0, &format!("venue positions --admin {}", nodes.join(",")));
    assert_eq!(json["positions"][0]["bought_value"], "10", "{json}");

    run(&format!("node take-snapshot --admin {}", nodes[1]));
    run(&format!("data backup {} backup --allow-stale", nodes[1]));
    let names = fs::read_dir(venue.path("backup")).unwrap().map(|file| file.unwrap().file_name());
    assert_eq!(names.filter(|name| name.to_string_lossy().starts_with("trd-")).count(), 1);
    run("data restore backup restored --open");
    let data = Some(venue.path("restored"));
    let config = Some(venue.path("venue.toml"));
    let setup = Setup { data, config, reuses_log: true, ..Setup::default() };
    let _restored = PrivateNode::start_as(GAVEL.into(), &setup).unwrap();
    assert_eq!(run("venue trades --admin restored"), day);
}

#[test]
fn a_member_fetches_damaged_and_absent_history_and_is_not_backed_up_as_whole_before() {
    let venue = Venue::new();
    let mut cluster = venue.cluster(Path::new(GAVEL));
    let dir = venue.path("");
    let addrs = cluster.addrs();
    let run = |line: &str| gavel(&dir, &line.split(' ').collect::<Vec<_>>());
    let succeed = |line: &str| wait(line, || run(line).status.success());
    let has_trades = || {
        let csv = String::from_utf8(run("venue trades --admin nodes/node-3").stdout).unwrap();
        states(&csv) == ["1 traded", "2 traded"]
    };
    trade(addrs[0], "sell 5 @ 10\nbuy 2 @ 10\nbuy 1 @ 10\n");
    wait("the member has the trades", has_trades);
    succeed("node take-snapshot --admin nodes/node-3");
    cluster.kill(addrs[2]).unwrap();
    fs::remove_file(venue.path("nodes/node-3/rep-0000000000000001.gvr")).unwrap();
    let file = venue.path("nodes/node-3/trd-0000000000000001.gvt");
    let mut bytes = fs::read(&file).unwrap();
    bytes[290] ^= 1;
    fs::write(&file, bytes).unwrap();
    assert_eq!(run("data backup nodes/node-3 rotten").status.code(), Some(1));
    assert_eq!(run("data restore rotten --check").status.code(), Some(1));

    cluster.restart(addrs[2]).unwrap();
    succeed("cluster verify nodes/node-3 --wait 30");
    wait("the trades are fetched", has_trades);
    fs::write(venue.path("nodes/node-3/trd-f000000000000000.gvf"), "").unwrap();
    wait("an export that meets damage has it repaired", has_trades);
    cluster.kill(addrs[2]).unwrap();
    let whole = run("data backup nodes/node-3 whole");
    assert!(whole.status.success(), "{whole:?}");
}

#[test]
fn an_export_prefers_a_node_that_leaves_no_trade_out() {
    let venue = Venue::new();
    let [mut short, whole] = ["short", "whole"].map(|data| venue.node(data));
    for addr in [short.addr(), whole.addr()] {
        trade(addr, "sell 5 @ 10\nbuy 2 @ 10\n");
    }
    venue.snapshot("short", || short.signal(Signal::USR1).unwrap());
    short.kill().unwrap();
    fs::remove_file(venue.path("short/trd-0000000000000001.gvt")).unwrap();
    short.restart().and_then(|()| short.wait_ready()).unwrap();
    let sums = venue.json(0, "venue positions --partial --admin short,whole");
    assert_eq!(sums["positions"][0]["bought"], "2", "{sums}");
}

#[test]
fn a_backup_that_lacks_a_file_of_the_stores_fails_and_so_does_its_check() {
    let venue = Venue::new();
    let node = venue.node("data");
    trade(node.addr(), "sell 5 @ 10\nbuy 2 @ 10\n");
    venue.snapshot("data", || node.signal(Signal::USR1).unwrap());
    for name in ["trd-0000000000000001.gvt", "rep-0000000000000001.gvr"] {
        let file = venue.path(&format!("data/{name}"));
        let aside = venue.path("aside");
        fs::rename(&file, &aside).unwrap();
        assert!(venue.json(1, &format!("data backup data no-{name}"))["stale"].is_string());
        venue.refuses(1, &format!("data restore no-{name} --check"), "lacks stored");
        fs::rename(&aside, &file).unwrap();
    }
    venue.json(0, "data backup data whole");
}

#[test]
fn an_export_keeps_the_venue_and_a_rehearsal_apart() {
    let venue = Venue::new();
    let mut node = venue.node("data");
    trade(node.addr(), "sell 9 @ 5 gtc\nbuy 1 @ 5\n");
    venue.json(0, "data backup data backup");
    venue.json(0, "data restore backup copy --open");
    let data = Some(venue.path("copy"));
    let config = Some(venue.path("venue.toml"));
    let setup = Setup { data, config, reuses_log: true, ..Setup::default() };
    let copy = PrivateNode::start_as(GAVEL.into(), &setup).unwrap();
    trade(copy.addr(), "buy 2 @ 5\n");
    for (admin, rows, is_warned) in [("copy,data", 1, false), ("copy", 2, true)] {
        let ended = gavel(&venue.path(""), &["venue", "trades", "--admin", admin]);
        assert_eq!(states(&String::from_utf8_lossy(&ended.stdout)).len(), rows, "{ended:?}");
        assert_eq!(String::from_utf8_lossy(&ended.stderr).contains("rehearsal"), is_warned);
    }
    let _follower = start_following(&venue, "--admin data,copy");
    node.kill().unwrap();
    wait("the follower waits", || written(&venue, "said").contains("waiting for a node"));
    assert_eq!(states(&written(&venue, "out")), ["1 traded"]);
}

#[test]
fn a_follower_whose_cursor_is_lost_does_not_wait_for_a_silent_node() {
    let venue = Venue::new();
    let mut node = venue.node("data");
    trade(node.addr(), "sell 9 @ 5 gtc\n");
    venue.json(0, "data backup data backup");
    trade(node.addr(), "buy 1 @ 5\n");
    let mut follower = start_following(&venue, "--admin ./data,./gone");
    node.kill().unwrap();
    fs::remove_dir_all(node.data()).unwrap();
    venue.json(0, "data restore backup data --as-venue --open");
    node.restart().and_then(|()| node.wait_ready()).unwrap();
    wait("the follower ends", || follower.0.try_wait().unwrap().is_some());
    assert_eq!(follower.0.wait().unwrap().code(), Some(1));
    assert!(written(&venue, "said").contains("rolled back"));
}

#[test]
fn a_follower_keeps_its_instrument_and_firm_through_a_change_of_names() {
    let venue = Venue::new();
    let node = venue.node("data");
    venue.json(0, "venue firm admit alpha --accounts 5 --admin data");
    trade(node.addr(), "sell 1 @ 5 gtc\n");
    assert_eq!(trade_with(node.addr(), &["--account", "5"], b"buy 1 @ 5\n").0, 0);
    let _follower = start_following(&venue, "--admin data --symbol ACME --firm alpha");
    venue.json(0, "venue firm change alpha --rename old --admin data");
    venue.json(0, "venue instrument change ACME --name OLD --admin data");
    venue.json(0, "venue bust 1 --reason wrong --admin data");
    wait("the bust is followed", || written(&venue, "out").contains("busted"));
}

#[test]
fn an_export_to_a_full_disk_fails_with_one_line() {
    let venue = Venue::new();
    let _node = venue.node("data");
    let mut command = Command::new(GAVEL);
    command.current_dir(venue.path("")).args(["venue", "trades", "--admin", "data"]);
    let full = File::options().write(true).open("/dev/full").unwrap();
    let ended = command.stdout(full).output().unwrap();
    let said = String::from_utf8_lossy(&ended.stderr);
    assert_eq!(ended.status.code(), Some(2), "{said}");
    assert!(said.contains("cannot write to standard output") && !said.contains("panic"), "{said}");
}
