//! Point-in-time recovery, and the repair of logs and stores from other copies.

use crate::archive::{self, text};
use crate::postings::{cross, fund};
use crate::recovery_site::ADMINS;
use crate::rule::leader;
use crate::venue::{GAVEL, Venue, trade, trade_with, wait};
use gavel_journal::format::{Probe, UNIT_BYTES, probe};
use gavel_lab::Signal;
use gavel_lab::cluster::{ClusterSetup, PrivateCluster};
use gavel_lab::node::PrivateNode;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Command;

const FIRST_SEGMENT: &str = "wal-0000000000000001.seg";
const A_TRADE: &str = "sell 1 @ 5\nbuy 1 @ 5\n";
/// Places within a block.
const IN_HEADER: usize = 40;
const IN_RECORDS: usize = 140;

fn restart(node: &mut PrivateNode) {
    node.restart().and_then(|()| node.wait_ready()).unwrap();
}

fn flip(file: &Path, at: usize) {
    let mut bytes = fs::read(file).unwrap();
    bytes[at] ^= 1;
    fs::write(file, bytes).unwrap();
}

/// Flips a bit in the block that holds a record.
fn damage(data: &Path, record: u64, within: usize) {
    let file = data.join(FIRST_SEGMENT);
    let holds =
        |unit: &[u8]| matches!(probe(unit), Probe::Header(it) if it.last_index().0 >= record);
    let nth = fs::read(&file).unwrap().chunks(UNIT_BYTES).position(holds).unwrap();
    flip(&file, nth * UNIT_BYTES + within);
}

fn files(folder: &Path) -> Vec<(PathBuf, Vec<u8>)> {
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let mut paths: Vec<_> = paths.filter(|path| path.is_file()).collect();
    paths.sort();
    paths.into_iter().map(|path| (path.clone(), fs::read(path).unwrap())).collect()
}

fn state(venue: &Venue, words: &str) -> Value {
    venue.json(0, &format!("data state {words}"))
}

fn warns(restored: &Value, part: &str) {
    assert!(restored["warnings"].to_string().contains(part), "{restored}");
}

#[test]
fn an_archive_restores_alone_or_brings_a_backup_forward_up_to_a_chosen_record() {
    let venue = archive::venue("");
    let mut node = venue.node("data");
    fund(&venue);
    cross(&node);
    venue.snapshot("data", || node.signal(Signal::USR1).unwrap());
    let backup = venue.json(0, "data backup data backup");
    cross(&node);
    venue.json(0, "ledger deposit 2 5 USD --id late --admin data");
    let exports = || {
        ["venue trades --after 0", "ledger postings --day all", "ledger balances"]
            .map(|words| text(&venue, &format!("{words} --admin data")))
    };
    let before = exports();
    assert_eq!(before[0].lines().count(), 3);
    let trades = venue.json(0, "venue trades --after 0 --admin data")["trades"].clone();
    node.stop().unwrap();
    fs::rename(venue.path("data"), venue.path("dead")).unwrap();
    let dead = files(&venue.path("dead"));

    let counts = |of: &Value| json!([of["trades"], of["transfers"]]);
    for until in [&backup["index"].to_string(), trades[0]["time"].as_str().unwrap()] {
        let dry = venue.json(0, &format!("data restore archive data --dry-run --until {until}"));
        assert_eq!([counts(&dry["kept"]), counts(&dry["lost"])], [json!([1, 2]), json!([1, 1])]);
        assert_eq!(dry["lost_controls"]["count"], 0, "{dry}");
        assert_eq!(
            dry["digest"],
            state(&venue, &format!("archive --until {until}"))["node_digest"]
        );
    }
    venue.refuses(2, "data restore archive data --until 99999", "the sources end with record");
    assert!(!venue.path("data").exists());

    let digest = &state(&venue, "dead")["node_digest"];
    for sources in ["backup data --archive archive", "dead data", "archive data --as-venue"] {
        let _ = fs::remove_dir_all(venue.path("data"));
        let restored = venue.json(0, &format!("data restore {sources} --open"));
        assert_eq!((&restored["digest"], &restored["warnings"]), (digest, &json!([])));
        restart(&mut node);
        assert_eq!(exports(), before, "{sources}");
        trade(node.addr(), A_TRADE);
        node.stop().unwrap();
    }
    assert!(files(&venue.path("dead")) == dead, "a source is not changed");
    // The restored venue has continued its archive, in a new history.
    let again = venue.json(0, "data restore archive --log data --dry-run");
    assert_eq!(counts(&again["kept"]), json!([3, 3]));
    assert!(again["term"].as_u64() > backup["term"].as_u64());
    venue.json(0, "data archive verify archive --replay");
    venue.json(0, "data backup data second");

    flip(&venue.path("archive/000000000/000000000002.gva"), 250);
    venue.refuses(2, "data restore archive new", "does not match its hash");
    let mended = venue.json(0, "data restore archive new --log dead --open");
    warns(&mended, "file 2 of the archive");
    assert_eq!(mended["digest"], again["digest"]);
}

#[test]
fn a_restore_that_undoes_emergency_controls_names_them_and_must_start_closed() {
    let venue = archive::venue("");
    let mut node = venue.node("data");
    fund(&venue);
    let until = venue.json(0, "data backup data backup")["index"].clone();
    for control in ["ledger freeze 2", "venue kill-switch on --account 1", "ledger unfreeze 2"] {
        venue.json(0, &format!("{control} --admin data"));
    }
    node.stop().unwrap();

    let restore = format!("data restore data new --as-venue --until {until}");
    venue.refuses(2, &format!("{restore} --open"), "Leave out --open");
    assert!(!venue.path("new").exists());
    let within_freeze = until.as_u64().unwrap() + 2;
    let dry = venue.json(0, &format!("data restore data --dry-run --until {within_freeze}"));
    assert_eq!(dry["lost_controls"]["count"], 2, "{dry}");
    let lost = venue.json(0, &restore)["lost_controls"].clone();
    assert_eq!(lost["count"], 2, "{lost}");
    assert!(lost["first"][0].as_str().unwrap().contains("Account 2 is frozen"), "{lost}");

    damage(&venue.path("data"), within_freeze, IN_RECORDS);
    let dry = venue.json(0, &format!("data restore data --dry-run --until {until}"));
    let named = dry["lost_controls"].to_string();
    assert!(named.contains("No source has") && named.contains("kill switch"), "{dry}");

    fs::remove_dir_all(venue.path("data")).unwrap();
    venue.json(0, "data restore new data --as-venue");
    restart(&mut node);
    wait("it is closed", || venue.attempt("status --admin data").1["venue"]["closed"] == true);
    for flag in ["", " --dry-run"] {
        let steps = text(&venue, &format!("venue open --admin data{flag}"));
        assert!(steps.contains("Account 2 is frozen"), "{steps}");
    }
    let opened = text(&venue, "venue open --reconcile --admin data");
    assert!(opened.contains("The ledger is reconciled"), "{opened}");
    wait("the reminder ends", || {
        venue.attempt("status --admin data");
        !venue.path("data/lost-controls").exists()
    });
}

#[test]
fn a_restore_warns_of_what_its_sources_lack_and_goes_on_without_a_damaged_store() {
    let venue = archive::venue("");
    let mut node = venue.node("data");
    trade(node.addr(), A_TRADE);
    venue.snapshot("data", || node.signal(Signal::USR1).unwrap());
    node.stop().unwrap();
    restart(&mut node);
    trade(node.addr(), A_TRADE);
    warns(&venue.json(0, "data restore data --dry-run"), "A node runs on data");
    node.kill().unwrap();
    warns(&venue.json(0, "data restore data --until 2200-01-01 --dry-run"), "end before --until");

    let backup = venue.json(0, "data backup data backup");
    flip(&venue.path("backup/trd-0000000000000001.gvt.zst"), 20);
    let restored =
        venue.json(0, &format!("data restore backup new --until {} --open", backup["index"]));
    warns(&restored, "trd-0000000000000001.gvt");
    assert_eq!(restored["digest"], backup["digest"]);
}

#[test]
fn a_restore_that_loses_nothing_continues_the_archive() {
    let venue = archive::venue("");
    let mut node = venue.node("data");
    trade(node.addr(), A_TRADE);
    node.stop().unwrap();
    restart(&mut node);
    trade(node.addr(), A_TRADE);
    node.kill().unwrap();
    fs::rename(venue.path("data"), venue.path("dead")).unwrap();
    let archived = || text(&venue, "venue trades --archive archive").lines().count() - 1;
    venue.json(0, "data restore dead rehearsal --archive archive");
    venue.json(0, "data restore dead --archive archive --as-venue --dry-run");
    assert_eq!(archived(), 1);
    // Only root can give the files away, and its restore must then give the new one away too.
    let paths = || files(&venue.path("archive/000000000")).into_iter().map(|(path, _)| path);
    paths().for_each(|path| drop(std::os::unix::fs::chown(path, Some(4_711), None)));
    venue.json(0, "data restore dead data --archive archive --as-venue --open");
    let owners = BTreeSet::from_iter(paths().map(|path| path.metadata().unwrap().uid()));
    assert_eq!(owners.len(), 1);
    restart(&mut node);
    trade(node.addr(), A_TRADE);
    node.stop().unwrap();
    assert_eq!(archived(), 3);
    assert_eq!(venue.json(0, "data archive verify archive --replay")["gaps"], json!([]));
}

#[test]
fn the_archives_from_before_and_after_a_rollback_together_export_what_stands() {
    let venue = archive::venue("");
    let mut node = venue.node("data");
    let cross = |node: &mut PrivateNode, price: u32| {
        trade(node.addr(), &A_TRADE.replace('5', &price.to_string()));
        node.stop().unwrap();
    };
    cross(&mut node, 1);
    let index = state(&venue, "data")["index"].as_u64().unwrap();
    restart(&mut node);
    cross(&mut node, 2);
    fs::rename(venue.path("data"), venue.path("dead")).unwrap();
    fs::rename(venue.path("archive"), venue.path("old")).unwrap();
    venue.json(0, &format!("data restore dead data --until {index} --as-venue --open"));
    restart(&mut node);
    cross(&mut node, 3);
    for both in ["old --archive archive", "archive --archive old"] {
        let trades = text(&venue, &format!("venue trades --archive {both}"));
        assert_eq!(archive::columns(&trades, "price"), ["1", "3"]);
        let events = archive::columns(&text(&venue, &format!("data orders {both}")), "event,price");
        let entered = Vec::from_iter(events.iter().filter_map(|it| it.strip_prefix("NEWO,")));
        assert_eq!(entered, ["1", "1", "3", "3"]);
    }

    let newer = venue.path("archive/000000000");
    for (path, _) in files(&newer).iter().filter(|it| !it.0.ends_with("000000000001.gva")) {
        fs::remove_file(path).unwrap();
    }
    venue.refuses(2, "venue trades --archive old --archive archive", "has no records yet");
    fs::remove_dir_all(venue.path("archive")).unwrap();
    fs::remove_file(venue.path("data/archive.head")).unwrap();
    cross(&mut venue.node("other"), 4);
    venue.refuses(2, "data orders old --archive archive --to 1 --out a", "differ in record");
}

#[test]
fn an_export_takes_from_a_log_what_the_archive_lacks_and_the_reverse() {
    let venue = archive::venue("");
    let mut node = venue.node("data");
    trade(node.addr(), A_TRADE);
    node.stop().unwrap();
    let archived = state(&venue, "archive")["index"].as_u64().unwrap();
    fs::rename(venue.path("archive"), venue.path("old")).unwrap();
    restart(&mut node);
    trade(node.addr(), &A_TRADE.replace('5', "6"));
    node.stop().unwrap();
    damage(&venue.path("data"), archived - 1, IN_RECORDS);
    venue.refuses(2, "data state data", "gavel data journal verify");
    venue.json(0, "data restore old trial");
    venue.refuses(2, "venue trades --archive old --archive trial", "rehearsal");
    let trades = text(&venue, "venue trades --archive old --archive data");
    assert_eq!(archive::columns(&trades, "price"), ["5", "6"]);
}

#[test]
fn a_replay_is_refused_if_its_end_is_lost_and_gets_round_a_lost_snapshot() {
    let venue = archive::venue("delay_s = 1\nsnapshot_records = 1000\n");
    let mut node = venue.node("data");
    trade(node.addr(), &"orders\n".repeat(1_000));
    venue.snapshot("data", || node.signal(Signal::USR1).unwrap());
    let listed = || venue.json(0, "data archive ls archive")["rows"].as_array().unwrap().clone();
    let number = |row: Option<&Value>| row.unwrap()["last_file"].as_u64().unwrap();
    let snapshot = || number(listed().iter().rfind(|it| it["kind"] == "snapshot"));
    wait("a second snapshot is archived", || snapshot() > 1);
    Command::new("cp")
        .args(["-r", "archive", "stale"])
        .current_dir(venue.path(""))
        .status()
        .unwrap();
    trade(node.addr(), A_TRADE);
    node.stop().unwrap();
    let end = state(&venue, "data");

    let last = archive::file(&venue, number(listed().last()));
    fs::remove_file(archive::file(&venue, snapshot())).unwrap();
    assert_eq!(state(&venue, "archive"), end);
    flip(&last, IN_HEADER);
    venue.refuses(2, "data state archive --archive stale", "archive is damaged");
    venue.json(0, "data state archive --until 2");

    let has_blocks = |bytes: &[u8]| matches!(probe(&bytes[..UNIT_BYTES]), Probe::Header(_));
    let is_segment = |path: &Path| path.extension().is_some_and(|it| it == "seg");
    let mut segments = files(&venue.path("data"));
    segments.retain(|(path, bytes)| is_segment(path) && has_blocks(bytes));
    segments.iter().for_each(|(path, _)| fs::remove_file(path).unwrap());
    for sources in ["data", "stale --archive data"] {
        assert_eq!(venue.attempt(&format!("data state {sources}")).0, 2, "{sources}");
    }
}

#[test]
fn a_restore_passes_over_the_empty_log_of_a_node_that_has_refused_to_start() {
    let venue = archive::venue("");
    let mut node = venue.node("data");
    trade(node.addr(), A_TRADE);
    node.stop().unwrap();
    fs::remove_dir_all(venue.path("data")).unwrap();
    assert!(node.restart().and_then(|()| node.wait_ready()).is_err());
    warns(&venue.json(0, "data restore archive --log data --dry-run"), "it has no records");
}

#[test]
fn a_restore_warns_of_a_log_that_has_lost_its_end() {
    let venue = Venue::new();
    let mut node = venue.node("data");
    trade(node.addr(), A_TRADE);
    venue.snapshot("data", || node.signal(Signal::USR1).unwrap());
    let segment = venue.path("data/wal-0000000000000001.seg");
    let shorter = fs::read(&segment).unwrap();
    trade(node.addr(), A_TRADE);
    node.stop().unwrap();
    assert_eq!(venue.json(0, "data restore data --dry-run")["warnings"], json!([]));
    fs::write(&segment, shorter).unwrap();
    warns(&venue.json(0, "data restore data new --open"), "If its log was cut short");
}

#[test]
fn another_venue_is_refused_and_an_older_history_is_cut_where_it_parts() {
    let venue = Venue::new();
    let [mut node, mut other] = ["data", "other"].map(|data| venue.node(data));
    trade(other.addr(), A_TRADE);
    other.stop().unwrap();
    trade(node.addr(), A_TRADE);
    venue.snapshot("data", || node.signal(Signal::USR1).unwrap());
    let index = state(&venue, "data")["index"].as_u64().unwrap();
    trade(node.addr(), &A_TRADE.repeat(9));
    node.stop().unwrap();
    venue.refuses(2, "data restore data new --log other", "differ in record");
    venue.refuses(2, "data restore other new --log data", "differ in record");

    fs::rename(venue.path("data"), venue.path("old")).unwrap();
    venue.json(0, &format!("data restore old data --until {index} --as-venue --open"));
    restart(&mut node);
    trade(node.addr(), A_TRADE);
    assert_eq!(text(&venue, "venue trades --after 0 --admin data").lines().count(), 3);
    node.stop().unwrap();
    let dry = venue.json(0, "data restore old --log data --dry-run");
    assert_eq!(dry["undone"]["lost"]["trades"], 9, "{dry}");
    venue.refuses(2, "data restore old old/new", "lies within the source");
    let merged = venue.json(0, "data restore old new --log data");
    warns(&merged, &format!("The records {} to", index + 1));
    assert_eq!(merged["digest"], state(&venue, "data")["node_digest"]);
    venue.refuses(2, "data restore new --log data --dry-run", "is a rehearsal");
}

#[test]
fn three_logs_with_a_bad_block_each_restore_everything_and_repair_each_other() {
    let venue = Venue::new();
    let mut nodes = venue.cluster(GAVEL.as_ref());
    let addrs = nodes.addrs();
    // After each verification, all members begin a new block.
    let places = [IN_HEADER, IN_RECORDS, IN_HEADER, IN_RECORDS].map(|within| {
        trade(leader(&nodes), &A_TRADE.repeat(3));
        venue.json(0, "cluster verify nodes --wait 30");
        (state(&venue, "nodes/node-1")["index"].as_u64().unwrap(), within)
    });
    addrs.iter().for_each(|addr| nodes.kill(*addr).unwrap());
    let merge = "data restore nodes/node-1 --log nodes/node-2 --log nodes/node-3 --dry-run";
    let whole = venue.json(0, merge);
    assert_eq!(whole["kept"]["trades"], 12);
    for (addr, (record, within)) in addrs.iter().zip(places) {
        damage(nodes.data(*addr).unwrap(), record, within);
    }
    venue.refuses(2, "data restore nodes/node-1 new", "give up all later records with --until");
    assert_eq!(venue.json(0, merge)["digest"], whole["digest"]);

    // What an interrupted repair has left may be damaged too.
    fs::write(venue.path("nodes/node-1/log-repair"), "damaged").unwrap();
    addrs.iter().for_each(|addr| nodes.restart(*addr).unwrap());
    trade(leader(&nodes), A_TRADE);
    for id in 1..=3 {
        let export = format!("venue trades --after 0 --admin nodes/node-{id}");
        wait(&export, || text(&venue, &export).lines().count() == 1 + 13);
    }
}

#[test]
fn a_single_node_repairs_a_block_from_its_archive_and_keeps_what_is_not_archived() {
    let venue = archive::venue("");
    let mut node = venue.node("data");
    trade(node.addr(), &A_TRADE.repeat(3));
    node.stop().unwrap();
    let archived = state(&venue, "archive")["index"].as_u64().unwrap();
    restart(&mut node);
    trade(node.addr(), A_TRADE);
    node.kill().unwrap();
    let before = state(&venue, "data");
    damage(node.data(), archived - 2, IN_HEADER);
    restart(&mut node);
    node.stop().unwrap();
    let after = state(&venue, &format!("data --until {}", before["index"]));
    assert_eq!(after["node_digest"], before["node_digest"]);
    venue.json(0, "data journal verify data");
    assert_eq!(venue.json(0, "data restore data --archive archive --dry-run")["kept"]["trades"], 4);
}

#[test]
fn members_get_the_history_that_all_have_lost_from_the_archive() {
    let venue = archive::venue("delay_s = 1\n");
    let mut nodes = venue.cluster(GAVEL.as_ref());
    let addrs = nodes.addrs();
    trade(leader(&nodes), &A_TRADE.repeat(3));
    venue.json(0, "cluster verify nodes --wait 30");
    for (id, addr) in (1..).zip(&addrs) {
        venue.snapshot(&format!("nodes/node-{id}"), || nodes.signal(*addr, Signal::USR1).unwrap());
    }
    let export = || text(&venue, "venue trades --after 0 --admin nodes/node-1");
    let before = export();
    assert_eq!(before.lines().count(), 1 + 3);
    nodes.stop().unwrap();
    for addr in &addrs {
        for store in ["rep-0000000000000001.gvr", "trd-0000000000000001.gvt"] {
            fs::remove_file(nodes.data(*addr).unwrap().join(store)).unwrap();
        }
        nodes.restart(*addr).unwrap();
    }
    wait("the trades are back", || export() == before);
    assert!(venue.path("nodes/node-1/rep-f000000000000000.gvf").exists());
}

#[test]
fn the_trades_before_a_gap_in_the_archive_are_restored_too() {
    let venue = archive::venue("snapshot_records = 1000\n");
    let mut node = venue.node("data");
    for _ in 0..2 {
        trade(node.addr(), A_TRADE);
        node.stop().unwrap();
        restart(&mut node);
    }
    trade(node.addr(), &"orders\n".repeat(1_000));
    wait("a snapshot is archived", || {
        node.signal(Signal::USR1).unwrap();
        venue.json(0, "data archive verify archive --replay")["snapshots_compared"].as_u64()
            > Some(0)
    });
    trade(node.addr(), A_TRADE);
    node.stop().unwrap();
    let digest = &state(&venue, "data")["node_digest"];
    fs::remove_dir_all(node.data()).unwrap();
    fs::remove_file(venue.path("archive/000000000/000000000003.gva")).unwrap();
    let restored = venue.json(0, "data restore archive data --open");
    warns(&restored, "their reports and trades are absent");
    assert_eq!((&restored["digest"], &restored["kept"]["trades"]), (digest, &json!(2)));
    restart(&mut node);
    let export = text(&venue, "venue trades --after 0 --partial --admin data");
    assert_eq!(archive::columns(&export, "trade_id"), ["1", "3"]);
}

#[test]
fn a_poison_record_is_backed_up_and_a_restore_names_the_record_before_it() {
    let venue = Venue::new();
    let mut node = venue.node("data");
    trade(node.addr(), &format!("{A_TRADE}firm orders\n{A_TRADE}"));
    node.stop().unwrap();
    fs::write(venue.path("failpoint"), "list-orders panics 0 1").unwrap();
    let with_bug = |status: i32, line: &str| -> Value {
        let mut gavel = Command::new(GAVEL);
        gavel.current_dir(venue.path("")).env("GAVEL_FAILPOINT_FILE", venue.path("failpoint"));
        let ended = gavel.arg("data").args(line.split(' ')).arg("--json").output().unwrap();
        assert_eq!(ended.status.code(), Some(status), "{ended:?}");
        serde_json::from_slice(&ended.stdout).unwrap()
    };
    let made = with_bug(0, "backup data backup");
    let until = format!("--until {}", made["poison"].as_u64().unwrap() - 1);
    assert_eq!(made["digest"], state(&venue, &format!("data {until}"))["node_digest"]);
    with_bug(0, "restore backup --check");
    assert_eq!(with_bug(0, "restore backup before")["digest"], made["digest"]);

    let fixed_build = venue.json(0, "data restore backup fixed --open");
    assert_eq!(fixed_build["digest"], made["digest"]);
    warns(&fixed_build, "may have voided it");
    let whole =
        venue.json(0, &format!("data restore backup whole --until {} --open", made["index"]));
    assert_eq!(whole["digest"], state(&venue, "data")["node_digest"]);
    assert_eq!(venue.json(0, "data restore backup both --log data --open")["index"], made["index"]);

    assert!(with_bug(2, "restore data new")["error"].as_str().unwrap().ends_with(&until));
    assert!(!venue.path("new").exists());
    warns(&with_bug(0, &format!("restore data --dry-run {until}")), "cannot be applied");
    assert_eq!(with_bug(0, &format!("restore backup new {until}"))["digest"], made["digest"]);
}

#[test]
fn funded_instruments_wait_after_the_restore_of_a_cluster_under_older_rules() {
    let venue = Venue::new();
    let old = venue.path("old");
    fs::create_dir(&old).unwrap();
    crate::ledger_audit::unpack(&crate::versions::testdata().join("ledger-rules-5"), &old);
    let dir = Some(venue.path("nodes"));
    let config = Some(old.join("node.toml"));
    let setup = ClusterSetup { nodes: 3, ack: "quorum".into(), dir, config };
    let mut nodes = PrivateCluster::start_with(GAVEL.as_ref(), &setup, None, "").unwrap();
    nodes.stop().unwrap();
    for id in 1..=3 {
        fs::remove_dir_all(venue.path(&format!("nodes/node-{id}"))).unwrap();
    }
    venue.json(0, "data restore old/data nodes/node-1 --as-venue --open");
    nodes.addrs().into_iter().for_each(|addr| nodes.restart(addr).unwrap());
    trade(leader(&nodes), A_TRADE);
    let flags = ["--symbol", "BTC-USD", "--account", "2"];
    let bid = || trade_with(leader(&nodes), &flags, b"buy 1 units @ 10\n").1;
    assert!(bid().contains("rejected"));
    let said = text(&venue, &format!("venue open --auction --admin {ADMINS}"));
    assert!(said.contains("open by auction at `gavel ledger reconcile`"), "{said}");
    venue.json(0, &format!("ledger reconcile --admin {ADMINS}"));
    wait("the instrument opens", || bid().contains("#1 new"));
    let marker = venue.path("nodes/node-1/start-open");
    wait("no later start can raise the rules", || !marker.exists());
}
