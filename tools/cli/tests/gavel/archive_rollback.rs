//! One archive through every recovery.

use crate::archive::{self, archive_of, columns, file, text, wait_for_error};
use crate::examples::{forget_clock, set_clock, shifted};
use crate::venue::{Venue, fill_a_segment, trade, wait};
use gavel_lab::Signal;
use gavel_lab::node::{PrivateNode, Setup};
use serde_json::json;
use std::fs;

fn cross(node: &PrivateNode, price: u32) {
    trade(node.addr(), &format!("sell 1 @ {price}\nbuy 1 @ {price}\n"));
}

fn prices(venue: &Venue, archive: &str) -> Vec<String> {
    columns(&text(venue, &format!("venue trades --archive {archive}")), "price")
}

fn last_record(venue: &Venue) -> u64 {
    venue.json(0, "data state data")["index"].as_u64().unwrap()
}

/// Restores the stopped node, and has it trade at a price and archive that.
fn recover(venue: &Venue, node: &mut PrivateNode, sources: &str, price: u32) {
    venue.json(0, "data set-aside data");
    venue.json(0, &format!("data restore {sources} --as-venue"));
    node.restart().and_then(|()| node.wait_ready()).unwrap();
    venue.json(0, "venue open --admin data");
    cross(node, price);
    wait("the archive is continued", || archive_of(venue, "data")["head"].is_string());
    node.stop().unwrap();
}

#[test]
fn the_archive_exports_what_stands_and_keeps_what_each_rollback_has_undone() {
    let venue = archive::venue("");
    let mut node = venue.node("data");
    cross(&node, 1);
    let within_a_file = last_record(&venue);
    cross(&node, 2);
    node.stop().unwrap();
    let head = venue.json(0, "data archive verify archive")["head"].as_str().unwrap().to_owned();
    recover(&venue, &mut node, &format!("data/old data --until {within_a_file}"), 3);
    assert_eq!(prices(&venue, "archive"), ["1", "3"]);
    let verified = venue.json(0, "data archive verify archive --replay --data data");
    let undone = verified["undone"][0].as_str().unwrap();
    assert_eq!(prices(&venue, undone), ["1", "2"]);
    venue.json(0, &format!("data archive verify {undone} --replay --head {head}"));
    let found = venue.json(1, &format!("data archive verify archive --head {head}"));
    assert!(found["problems"][0].as_str().unwrap().contains(undone), "{found}");

    let between_files = last_record(&venue);
    node.restart().and_then(|()| node.wait_ready()).unwrap();
    cross(&node, 4);
    node.stop().unwrap();
    recover(&venue, &mut node, &format!("archive data --until {between_files}"), 5);
    assert_eq!(prices(&venue, "archive"), ["1", "3", "5"]);
    // The operator returns to the first history.
    recover(&venue, &mut node, &format!("{undone} data"), 6);
    assert_eq!(prices(&venue, "archive --partial"), ["1", "6"]);
    assert_eq!(prices(&venue, &format!("archive --archive {undone}")), ["1", "2", "6"]);
}

#[test]
fn an_archive_that_ends_before_the_restored_state_is_continued_after_a_gap() {
    let venue = archive::venue("");
    let mut node = venue.node("data");
    cross(&node, 1);
    node.stop().and_then(|()| node.restart()).and_then(|()| node.wait_ready()).unwrap();
    fill_a_segment(node.addr());
    venue.snapshot("data", || node.signal(Signal::USR1).unwrap());
    node.stop().unwrap();
    venue.json(0, "data backup data backup");
    assert!((3..).take_while(|it| fs::remove_file(file(&venue, *it)).is_ok()).count() > 0);
    recover(&venue, &mut node, "backup data", 2);
    let verified = venue.json(0, "data archive verify archive --accept-gaps");
    assert_eq!((&verified["gap_count"], &verified["undone"]), (&json!(1), &json!([])));
    assert_eq!(prices(&venue, "archive --partial"), ["1", "2"]);
}

#[test]
fn a_venue_that_is_restored_into_the_directory_of_another_leaves_that_ones_archive_alone() {
    let venue = archive::venue("");
    let mut other = venue.node("other");
    (1..=5).for_each(|price| cross(&other, price));
    other.stop().unwrap();
    fs::remove_dir_all(venue.path("archive")).unwrap();
    let mut node = venue.node("data");
    cross(&node, 9);
    node.stop().unwrap();
    let before = venue.json(0, "data archive verify archive");
    venue.json(0, "data set-aside data");
    venue.json(0, "data restore other data --as-venue --open");
    node.restart().and_then(|()| node.wait_ready()).unwrap();
    // The lock shows that the node has begun to compare the two.
    wait("the node has looked", || venue.path("archive/prune.lock").exists());
    wait_for_error(&venue, "data", "another venue or history");
    node.stop().unwrap();
    assert_eq!(venue.json(0, "data archive verify archive"), before);
}

#[test]
fn a_closed_venue_without_a_client_leaves_the_archive_as_it_is() {
    let venue = archive::venue("");
    let mut node = venue.node("data");
    cross(&node, 1);
    let (index, time) = (last_record(&venue), gavel_text::utc_now());
    cross(&node, 2);
    node.stop().unwrap();
    venue.json(0, "data set-aside data");
    venue.json(0, &format!("data restore data/old data --until {index} --as-venue"));
    node.restart().and_then(|()| node.wait_ready()).unwrap();
    wait_for_error(&venue, "data", "may have undone trades");
    assert_eq!(prices(&venue, "archive"), ["1", "2"]);
    venue.json(0, "venue open --admin data");
    wait("the archive is continued", || archive_of(&venue, "data")["head"].is_string());
    assert_eq!(prices(&venue, "archive"), ["1"]);
    node.stop().unwrap();
    venue.refuses(2, &format!("data restore archive --until {time:.6} --dry-run"), "has undone");
}

#[test]
fn a_node_whose_archive_a_copy_has_continued_is_told_how_to_keep_its_own_trades() {
    let venue = archive::venue("");
    let mut node = venue.node("data");
    cross(&node, 1);
    node.stop().unwrap();
    venue.json(0, "data restore data copy --as-venue");
    let swap = |from, to| {
        fs::rename(venue.path("data"), venue.path(to)).unwrap();
        fs::rename(venue.path(from), venue.path("data")).unwrap();
    };
    swap("copy", "live");
    node.restart().and_then(|()| node.wait_ready()).and_then(|()| node.stop()).unwrap();
    swap("live", "copy");
    assert!(node.restart().and_then(|()| node.wait_ready()).is_err());
    assert!(text(&venue, "node postmortem data").contains("started by mistake"));
}

#[test]
fn a_damaged_and_a_missing_file_among_the_undone_ones_keep_no_archive_from_going_on() {
    let venue = archive::venue("");
    let mut node = venue.node("data");
    let mut ends = Vec::new();
    for price in 1..=4 {
        cross(&node, price);
        node.stop().unwrap();
        ends.push(last_record(&venue));
        node.restart().and_then(|()| node.wait_ready()).unwrap();
    }
    node.stop().unwrap();
    let mut damaged = fs::read(file(&venue, 3)).unwrap();
    damaged[250] ^= 1;
    [3, 4].into_iter().for_each(|number| fs::remove_file(file(&venue, number)).unwrap());
    fs::write(file(&venue, 3), damaged).unwrap();
    recover(&venue, &mut node, &format!("archive data --until {}", ends[0]), 5);
    venue.json(0, "data archive verify archive --replay");
    assert_eq!(prices(&venue, "archive"), ["1", "5"]);
}

#[test]
fn a_restore_continues_the_archive_of_its_source_although_that_is_not_named() {
    let venue = archive::venue("");
    let mut node = venue.node("data");
    cross(&node, 1);
    node.stop().and_then(|()| node.restart()).and_then(|()| node.wait_ready()).unwrap();
    cross(&node, 2);
    node.kill().unwrap();
    recover(&venue, &mut node, "data/old data", 3);
    assert_eq!(prices(&venue, "archive"), ["1", "2", "3"]);
}

#[test]
fn a_restore_trusts_no_identity_of_a_node_that_has_never_had_a_record() {
    let venue = archive::venue("");
    let mut node = venue.node("data");
    cross(&node, 1);
    node.stop().unwrap();
    let identity = fs::read(venue.path("data/identity.pem")).unwrap();
    fs::remove_dir_all(venue.path("data")).unwrap();
    assert!(node.restart().and_then(|()| node.wait_ready()).is_err());
    assert!(!venue.path("data/identity.pem").exists());
    // Empty members of a cluster do make one.
    fs::write(venue.path("data/identity.pem"), identity).unwrap();
    venue.json(0, "data set-aside data");
    assert!(text(&venue, "data restore archive data --as-venue").contains("identity.pem"));
}

#[test]
fn a_restore_replays_the_last_day_of_an_archive_and_the_fills_that_a_session_has_missed() {
    let venue = archive::venue("snapshot_hours = 1\n");
    let Some(program) = shifted(&venue) else { return };
    let config = Some(venue.path("venue.toml"));
    let setup = Setup { data: Some(venue.path("data")), config, ..Setup::default() };
    let snapshots = || text(&venue, "data archive ls archive").matches("snapshot of").count();
    let mut ends = Vec::new();
    set_clock(&venue, "UTC", 10, "12:00");
    let mut node = PrivateNode::start_as(program, &setup).unwrap();
    for day in [10, 12, 14, 16, 18] {
        if day > 10 {
            set_clock(&venue, "UTC", day, "12:00");
            node.restart().and_then(|()| node.wait_ready()).unwrap();
        }
        let before = snapshots();
        if day == 16 {
            trade(node.addr(), "buy 1 @ 16 gtc");
            trade(node.addr(), "sell 1 @ 16");
        } else {
            cross(&node, day);
        }
        venue.snapshot("data", || node.signal(Signal::USR1).unwrap());
        wait("the snapshot is archived", || day == 10 || snapshots() > before);
        let process = node.process();
        node.stop().unwrap();
        process.into_iter().for_each(forget_clock);
        ends.push(last_record(&venue));
        if day == 10 {
            venue.json(0, "data backup data backup");
        }
    }
    let trades = |until: &str| {
        venue.json(0, &format!("data restore archive --dry-run{until}"))["kept"]["trades"].clone()
    };
    assert_eq!([trades(""), trades(&format!(" --until {}", ends[2]))], [2, 1]);
    let forward = venue.json(0, "data restore backup --archive archive --dry-run");
    assert_eq!((&forward["kept"]["trades"], &forward["warnings"]), (&json!(4), &json!([])));
}
