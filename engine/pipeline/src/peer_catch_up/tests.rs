//! Tests of a snapshot's transfer between members, and of its installation at the next start, with
//! faults along the way.

use crate::testing::{MemberRig, negotiate, order};
use crate::{RestartCause, StartRefusal};
use alloc::boxed::Box;
use gavel_contract::{FileName, FileStore, StoreFaultKind};
use gavel_raft::LogId;
use gavel_replication::{FromReplicator, Part, SnapshotAsk, SnapshotNews, Supply};
use gavel_types::{Index, LogRecord, Nanos, NodeId, Stamp, Term};
use std::assert_matches;

const LAST: u64 = 230;

fn records(from: u64, until: u64) -> Vec<LogRecord> {
    let command = |index| if index == 1 { negotiate(0) } else { order(0, index - 1, 1) };
    let stamp = |index| Stamp { index: Index(index), term: Term(2), time: Nanos(index) };
    (from..until).map(|i| LogRecord { stamp: stamp(i), command: command(i) }).collect()
}

/// A member with snapshots, and the newest of them.
fn giver() -> (MemberRig, LogId) {
    let mut rig = MemberRig::new();
    for from in (1..=LAST).step_by(10) {
        rig.append(&records(from, from + 10));
        rig.commit(from + 9);
        rig.settle();
    }
    let mut newest = LogId::default();
    while let Some(news) = rig.member.links.snapshots.news.pop() {
        let SnapshotNews::Kept { snapshot, .. } = news else { panic!("nobody asked") };
        newest = snapshot;
    }
    assert!(newest.index >= Index(200), "a snapshot every 100 records: {newest:?}");
    (rig, newest)
}

fn ask(rig: &mut MemberRig, ask: SnapshotAsk) -> SnapshotNews {
    rig.member.links.snapshots.asks.push(ask);
    rig.settle();
    rig.member.links.snapshots.news.pop().expect("each ask has its answer")
}

/// Transfers the snapshot, and returns the receiver's verdict.
fn carry(from: &mut MemberRig, to: &mut MemberRig, mark: LogId, damages: bool) -> SnapshotNews {
    let SnapshotNews::Resumed(_, mut offset_bytes) = ask(to, SnapshotAsk::Resume(mark)) else {
        panic!("it says how much there is")
    };
    loop {
        let part = Box::new(Part { mark, offset_bytes, ..Part::default() });
        let SnapshotNews::Read(_, mut part) = ask(from, SnapshotAsk::Read(NodeId(2), part)) else {
            panic!("it is read")
        };
        let file_bytes = part.file_bytes;
        if damages && let Some(byte) = part.bytes.last_mut() {
            *byte ^= 1;
        }
        let SnapshotNews::Written(_, bytes) = ask(to, SnapshotAsk::Write(part)) else {
            panic!("it is written")
        };
        offset_bytes = bytes;
        if bytes == file_bytes {
            return to.member.links.snapshots.news.pop().expect("a verdict follows the last part");
        }
    }
}

/// Truncates the log to the received snapshot, and requests the restart.
fn truncate(rig: &mut MemberRig, last: Stamp) {
    let generation = rig.member.found.generation + 1;
    rig.input(FromReplicator::Restore { last, generation });
    rig.settle();
    assert_eq!((rig.durable().generation, rig.durable().index), (generation, last.index));
    assert_eq!(rig.member.must_restart.cause(), None, "not before it is told");
    rig.input(FromReplicator::StartAnew);
    rig.settle();
    assert_eq!(rig.member.must_restart.cause(), Some(RestartCause::Snapshot));
}

#[test]
fn a_member_continues_from_a_received_snapshot() {
    let (mut from, mark) = giver();
    // The receiver's log is empty, or has a prefix whose end is uncommitted.
    for own in [0, 25] {
        let mut to = MemberRig::new();
        to.append(&records(1, own + 1));
        to.commit(own / 2);
        to.settle();
        let SnapshotNews::Whole(last) = carry(&mut from, &mut to, mark, false) else {
            panic!("it is whole")
        };
        assert_eq!((last.index, last.term), (mark.index, mark.term));
        truncate(&mut to, last);
        let mut to = to.restart(2);
        assert_eq!(to.applied(), mark.index.0);
        assert_eq!((to.member.found.base, to.member.found.snapshot.into()), (mark, mark));
        assert!(to.member.found.runs.is_empty() && to.member.found.last == mark.index);
        to.append(&records(mark.index.0 + 1, LAST + 1));
        to.commit(LAST);
        to.settle();
        let digest = |rig: &MemberRig| rig.node.executor.machine().node_digest();
        assert_eq!(digest(&to), digest(&from));
        let shadow = to.node.shadow.machine().expect("it follows").node_digest();
        assert_eq!(shadow, digest(&from));
        let to = to.restart(3);
        assert_eq!((to.applied(), digest(&to)), (LAST, digest(&from)));
        assert!(!to.disk.file_names().contains(&FileName::SnapshotPart(mark.index)));
    }
}

#[test]
fn a_log_that_skips_records_offers_a_snapshot_even_if_the_received_one_is_gone() {
    let (mut from, mark) = giver();
    let mut to = MemberRig::new();
    let SnapshotNews::Whole(last) = carry(&mut from, &mut to, mark, false) else { panic!("whole") };
    truncate(&mut to, last);
    let mut to = to.restart(2);
    for from in (mark.index.0 + 1..).step_by(10).take(12) {
        to.append(&records(from, from + 10));
        to.commit(from + 9);
        to.settle();
    }
    // A backup has only the newest snapshot.
    let mut files = to.disk.files();
    files.remove(FileName::Snapshot(mark.index)).unwrap();
    files.sync_directory().unwrap();
    let mut to = to.restart(3);
    to.member.links.supply.asks.push(Supply { from: Index(1), count: 10 });
    to.settle();
    let news = core::iter::from_fn(|| to.member.links.snapshots.news.pop()).last();
    let Some(SnapshotNews::Kept { snapshot, base }) = news else { panic!("{news:?}") };
    assert!(base == snapshot && base > mark, "{news:?}");
}

#[test]
fn a_snapshot_damaged_in_transfer_is_refused() {
    let (mut from, mark) = giver();
    let mut to = MemberRig::new();
    assert_eq!(carry(&mut from, &mut to, mark, true), SnapshotNews::Failed(mark));
    assert!(!to.disk.file_names().contains(&FileName::SnapshotPart(mark.index)));
    assert_matches!(carry(&mut from, &mut to, mark, false), SnapshotNews::Whole(_));
    // The log was not truncated, so a restart keeps the old state and the received file.
    let mut to = to.restart(2);
    assert_eq!(to.applied(), 0);
    let resumed = ask(&mut to, SnapshotAsk::Resume(mark));
    assert_matches!(resumed, SnapshotNews::Resumed(_, bytes) if bytes > 0);
}

#[test]
fn an_interrupted_snapshot_installation_is_completed_by_the_next_start() {
    let (mut from, mark) = giver();
    let mut to = MemberRig::new();
    let SnapshotNews::Whole(last) = carry(&mut from, &mut to, mark, false) else { panic!("whole") };
    truncate(&mut to, last);
    let mut disk = to.disk.crash(1);
    let vote = Some(to.vote());
    for calls in 0..100 {
        disk.fail_file_call_after(calls, StoreFaultKind::Io);
        match MemberRig::on(disk.clone(), calls + 2, vote) {
            Ok(rig) => assert_eq!(rig.applied(), mark.index.0, "after {calls} calls"),
            Err(StartRefusal::Snapshot(_) | StartRefusal::Files(_)) => {}
            Err(other) => panic!("after {calls} calls: {other}"),
        }
        if disk.file_calls_failed() == 0 {
            return;
        }
        disk = disk.crash(calls + 2);
    }
    panic!("a start makes fewer calls");
}

#[test]
fn a_transfer_that_cannot_begin_fails_and_can_be_repeated() {
    let (mut from, mark) = giver();
    let mut to = MemberRig::new();
    to.settle();
    to.disk.fail_file_call_after(0, StoreFaultKind::Io);
    assert_eq!(ask(&mut to, SnapshotAsk::Resume(mark)), SnapshotNews::Failed(mark));
    assert_matches!(carry(&mut from, &mut to, mark, false), SnapshotNews::Whole(_));
}
