//! Tests of the shadow following a real journal on a simulated disk.

use super::*;
use crate::resend_fetch_messages::{Answer, Flow, PAGE_BYTES, Page};
use crate::snapshot::{self, Plain};
use crate::testing::{LogRig, Tally, negotiate, order, plan, uuid};
use gavel_contract::{FileName, Machine as _, SegmentNo, StoreFaultKind};
use gavel_journal::simulated_disk::Random;
use gavel_types::{ConnId, ReportNo, SessionSlot, Term};
use gavel_wire::server::Reads;
use gavel_wire::server::Stamps;
use std::assert_matches;

fn rig_of(plan: Plan) -> LogRig {
    let mut rig = LogRig::new(plan);
    for session in 0..3 {
        rig.log(negotiate(session));
    }
    rig
}

/// Orders of three sessions, each answered by a few reports.
fn orders(rig: &mut LogRig, count: u64) {
    for n in 0..count {
        let slot = (n % 3) as u32;
        let seq = rig.truth.sessions()[slot as usize].expected_seq.0;
        rig.log(order(slot, seq, n % 4));
        if n % 50 == 0 {
            rig.journal();
            rig.turn();
        }
    }
    rig.settle();
}

fn snapshots(rig: &LogRig) -> Vec<u64> {
    let found = snapshot::list(&mut rig.disk.files()).unwrap();
    found.iter().map(|index| index.0).collect()
}

/// Each kept snapshot equals the log's state at its index and points to the next block. An older,
/// unneeded one may remain if its removal failed.
fn assert_snapshots_true(rig: &LogRig) {
    for index in snapshot::list(&mut rig.disk.files()).unwrap().into_iter().take(2) {
        let mut machine = gavel_session::Sessioned::new(&rig.plan.session, Tally::default());
        let given = crate::Given::of(&rig.plan);
        let mut files = rig.disk.files();
        let read = snapshot::restore(&mut files, &mut Plain, index, &given, &mut machine, &NoTime)
            .unwrap();
        let point = read.contents.header.point;
        let mut tail = gavel_journal::tail::Tail::new(
            rig.disk.reader(),
            rig.plan.journal.segment_bytes,
            point,
        );
        let durable = rig.durable.read().index;
        while tail
            .next(durable, &mut |record| {
                machine.apply_whole(record, &mut gavel_contract::Discard);
            })
            .unwrap()
            .is_some()
        {}
        assert_eq!(machine.node_digest(), rig.truth.node_digest(), "snapshot {index}");
    }
}

/// The error of `fetch_all` if a request waits.
const NO_ANSWER: ReportNo = ReportNo(0);

/// Fetches all reports of a session. Returns their count or, if some are gone, the oldest stored
/// number.
fn fetch_all(rig: &mut LogRig, slot: u32) -> Result<usize, ReportNo> {
    let end = rig.truth.sessions()[slot as usize].next_number;
    let released = rig.durable.read().index;
    let stamps = Stamps::alone(Term(1), Index(9));
    let mut from = ReportNo(1);
    let mut page = Some(Page::new());
    while from < end {
        rig.fetches.push(Fetch {
            conn: ConnId(1),
            flow: Flow::Live,
            slot: SessionSlot(slot),
            uuid: uuid(u64::from(slot)),
            from,
            until: end,
            begun: Index(0),
            released,
            reads: Reads::Reports,
            reads_receive_times: false,
            stamps,
            page: page.take().unwrap(),
        });
        rig.turn();
        let fetched = rig.fetched.pop().filter(|it| it.answer != Answer::Later).ok_or(NO_ANSWER)?;
        let Answer::Filled = fetched.answer else {
            let Answer::Gone { oldest } = fetched.answer else { unreachable!() };
            return Err(oldest);
        };
        assert_eq!(fetched.page.first, from);
        from = fetched.page.end;
        page = Some(fetched.page);
    }
    Ok(end.0 as usize - 1)
}

#[test]
fn the_shadow_follows_the_log_and_reaches_the_same_state() {
    let mut rig = rig_of(plan());
    orders(&mut rig, 50);
    let machine = rig.shadow.machine().unwrap();
    assert_eq!(machine.node_digest(), rig.truth.node_digest());
    assert_eq!(rig.shadowed.read().index, rig.truth.applied());
    assert_eq!((snapshots(&rig), rig.floor.read()), (vec![], SegmentNo(0)));
}

#[test]
fn a_request_for_damaged_reports_waits_until_a_peer_gives_or_denies_them() {
    for is_given in [true, false] {
        let [mut rig, mut peer] = [plan(), plan()].map(rig_of);
        rig.shadow.fetch_history();
        orders(&mut rig, 110);
        orders(&mut peer, 110);
        assert!(rig.disk.flip_file_bit(FileName::Reports(1), 80, 0));
        let peers = gavel_raft::NodeSet::of(&[2]);
        for _ in 0..2 {
            assert_eq!(fetch_all(&mut rig, 0), Err(NO_ANSWER));
            assert!(rig.shadow.lacks_history() && rig.shadow.history_request(peers).is_some());
            assert!(!rig.shadow.take_history(None), "the peer is silent");
        }
        rig.now.0 += 30_000_000_000;
        rig.turn();
        while rig.fetched.pop().is_some() {}
        assert!(fetch_all(&mut rig, 0).is_err_and(|oldest| oldest != NO_ANSWER), "the wait ends");
        while let Some((_, request)) = rig.shadow.history_request(peers) {
            let given = peer.shadow.give_history(&request).unwrap();
            let answer = if is_given { &given[..] } else { &history_copy_protocol::NOTHING[..] };
            assert!(rig.shadow.take_history(Some(answer)));
        }
        rig.turn();
        while let Some(fetched) = rig.fetched.pop() {
            assert_eq!(fetched.answer, Answer::Later);
        }
        let fetched = fetch_all(&mut rig, 0);
        assert!(fetched.is_ok() == is_given && fetched != Err(NO_ANSWER));
        assert!(!rig.shadow.lacks_history());
    }
}

#[test]
fn a_member_that_cannot_store_what_a_peer_gives_prefers_not_to_lead() {
    let [mut rig, mut peer] = [plan(), plan()].map(rig_of);
    rig.shadow.fetch_history();
    orders(&mut rig, 110);
    orders(&mut peer, 110);
    assert!(rig.disk.flip_file_bit(FileName::Reports(1), 80, 0));
    assert_eq!(fetch_all(&mut rig, 0), Err(NO_ANSWER));
    for is_full in [true, false] {
        rig.disk.set_files_full(is_full);
        let (_, request) = rig.shadow.history_request(gavel_raft::NodeSet::of(&[2])).unwrap();
        rig.shadow.take_history(peer.shadow.give_history(&request).as_deref());
        assert_eq!(rig.shadow.care.should_not_lead(), is_full);
    }
}

#[test]
fn fetched_reports_that_are_newer_than_the_last_snapshot_cause_another() {
    let mut plan = plan();
    plan.snapshot.every_records = 0;
    plan.reports.gather_bytes_max = PAGE_BYTES;
    let [mut rig, mut peer] = [plan.clone(), plan].map(rig_of);
    rig.shadow.fetch_history();
    orders(&mut rig, 1_000);
    orders(&mut peer, 1_000);
    assert!(rig.disk.flip_file_bit(FileName::Reports(1), 80, 0));
    assert_eq!((fetch_all(&mut rig, 0), snapshots(&rig)), (Err(NO_ANSWER), vec![]));
    while let Some((_, request)) = rig.shadow.history_request(gavel_raft::NodeSet::of(&[2])) {
        assert!(rig.shadow.take_history(peer.shadow.give_history(&request).as_deref()));
    }
    rig.turn();
    assert_eq!(snapshots(&rig), [rig.truth.applied().0]);
}

#[test]
fn lone_orders_free_segments_long_before_the_count_of_records() {
    let mut plan = plan();
    plan.snapshot.every_records = 1_000;
    let mut rig = rig_of(plan);
    for seq in 1..=400 {
        rig.log(order(0, seq, 1));
        rig.settle();
    }
    assert_eq!(snapshots(&rig).len(), 2);
    assert!(rig.floor.read() > LogPoint::ORIGIN.end.segment);
    assert_snapshots_true(&rig);
}

#[test]
fn the_shadow_applies_only_durable_records() {
    let mut rig = rig_of(plan());
    orders(&mut rig, 10);
    rig.disk.set_stalled(true);
    rig.log(order(0, rig.truth.sessions()[0].expected_seq.0, 1));
    rig.journal();
    for _ in 0..10 {
        assert_eq!(rig.turn(), 0);
    }
    assert_eq!(rig.shadowed.read().index.next(), rig.truth.applied());
    rig.disk.set_stalled(false);
    rig.settle();
    assert_eq!(rig.shadowed.read().index, rig.truth.applied());
}

#[test]
fn correct_snapshots_are_written_when_due_and_the_newest_are_kept() {
    let mut rig = rig_of(plan());
    for round in 1..=6 {
        orders(&mut rig, 110);
        assert_eq!(snapshots(&rig).len(), round.min(2), "two are kept");
        assert_snapshots_true(&rig);
        assert_eq!(rig.snapshot.read().index.0, snapshots(&rig)[0]);
    }
    let told = rig.news();
    assert!(told.iter().all(|news| matches!(news, ShadowNews::Snapshot { .. })), "{told:?}");
    assert_eq!(told.len(), 6);
}

#[test]
fn the_floor_follows_the_oldest_kept_snapshot_once_there_are_enough() {
    let mut rig = rig_of(plan());
    let mut last_floor = 0;
    for round in 1..=8 {
        orders(&mut rig, 150);
        let floor = rig.floor.read().0;
        let kept = snapshots(&rig);
        if round < 2 {
            assert_eq!(floor, 0);
            continue;
        }
        let oldest = Index(kept[kept.len() - 1]);
        let header = snapshot::header(&mut rig.disk.files(), oldest).unwrap();
        assert_eq!(floor, header.point.end.segment.0);
        assert!(floor >= last_floor);
        last_floor = floor;
    }
    assert!(last_floor > 3, "the log went over several segments: {last_floor}");
}

#[test]
fn a_requested_snapshot_is_written_unless_the_newest_is_current() {
    let mut plan = plan();
    plan.snapshot.every_records = 0;
    let mut rig = rig_of(plan);
    orders(&mut rig, 200);
    assert_eq!(snapshots(&rig), []);
    let ask = |rig: &mut LogRig| {
        rig.asked.add(1);
        rig.settle();
    };
    ask(&mut rig);
    let applied = rig.truth.applied();
    assert_eq!(snapshots(&rig), [applied.0]);
    ask(&mut rig);
    assert_eq!(rig.news()[1], ShadowNews::AlreadyThere { index: applied });
    assert_eq!(rig.shadow.counts().snapshots, 1);
    // A request while the shadow lags: the snapshot includes everything durable at that moment.
    for _ in 0..1_000 {
        let seq = rig.truth.sessions()[0].expected_seq.0;
        rig.log(order(0, seq, 1));
    }
    rig.journal();
    let durable = rig.durable.read().index;
    ask(&mut rig);
    assert_eq!((snapshots(&rig)[0], durable), (durable.0, rig.truth.applied()));
}

#[test]
fn a_ledger_that_does_not_balance_is_reported_within_a_minute_and_gets_no_snapshot() {
    let mut rig = rig_of(plan());
    orders(&mut rig, 10);
    let seq = rig.truth.sessions()[0].expected_seq.0;
    rig.log(order(0, seq, Tally::UNBALANCING_QTY));
    rig.settle();
    rig.now.0 += 60_000_000_000;
    rig.settle();
    let told = rig.news();
    let Some(ShadowNews::GaveUp { why, .. }) = told.last() else { panic!("{told:?}") };
    assert!(why.contains("does not balance") && why.contains("a unit is missing"), "{why}");
    assert_eq!((snapshots(&rig), rig.floor.read()), (vec![], SegmentNo(0)));
}

#[test]
fn a_snapshot_that_cannot_be_written_is_given_up_and_tried_again_later() {
    let mut rig = rig_of(plan());
    rig.disk.set_files_full(true);
    orders(&mut rig, 300);
    let told = rig.news();
    let gave_up = told.iter().filter(|news| matches!(news, ShadowNews::GaveUp { .. })).count();
    assert!(gave_up >= 1, "{told:?}");
    assert_eq!((snapshots(&rig), rig.floor.read()), (vec![], SegmentNo(0)));
    let half = |name: &FileName| matches!(name, FileName::SnapshotHalf(_));
    assert!(!rig.disk.file_names().iter().any(half), "nothing is left of it");
    assert!(!rig.shadow.is_stopped());
    let before = rig.shadow.counts().snapshots_given_up;
    rig.turn();
    assert_eq!(rig.shadow.counts().snapshots_given_up, before, "not at once again");
    rig.disk.set_files_full(false);
    rig.now.0 += 10_000_000_000;
    rig.settle();
    assert_eq!(snapshots(&rig), [rig.truth.applied().0]);
    assert_snapshots_true(&rig);
}

#[test]
fn a_restart_goes_on_from_the_snapshot_with_all_reports() {
    for fall_back in [false, true] {
        let mut rig = rig_of(plan());
        orders(&mut rig, 450);
        let kept = snapshots(&rig);
        assert_eq!(kept.len(), 2);
        let from = Index(if fall_back { kept[1] } else { kept[0] });
        let floor = rig.floor.read();
        let mut rig = rig.restart(Some(from));
        assert_eq!(rig.shadowed.read().index, from, "what the snapshot holds is no lag");
        rig.settle();
        assert_eq!(rig.shadow.machine().unwrap().node_digest(), rig.truth.node_digest());
        for slot in 0..3 {
            let said = rig.truth.sessions()[slot as usize].next_number.0 as usize - 1;
            assert_eq!(fetch_all(&mut rig, slot), Ok(said), "complete up to the snapshot and on");
        }
        assert_eq!(rig.floor.read(), floor, "two are kept again, or still");
        orders(&mut rig, 250);
        assert_snapshots_true(&rig);
        assert!(rig.floor.read() > floor);
    }
}

/// A snapshot that recovery has read may be unreadable by the time the shadow starts.
#[test]
fn the_shadow_falls_back_if_its_snapshot_is_damaged_after_recovery() {
    for rotten in 1..=2 {
        let mut rig = rig_of(plan());
        // With one snapshot the log is still complete; with two, it is complete from the older one
        // on.
        orders(&mut rig, if rotten == 1 { 450 } else { 150 });
        let kept = snapshots(&rig);
        assert_eq!(kept.len(), if rotten == 1 { 2 } else { 1 });
        let mut rig = rig.restart(Some(Index(kept[0])));
        rig.disk.flip_file_bit(FileName::Snapshot(Index(kept[0])), 300, 1);
        rig.settle();
        assert!(!rig.shadow.is_stopped());
        let told = rig.news();
        let says = |news: &ShadowNews| matches!(news, ShadowNews::Litter { what } if what.contains("an older one is read"));
        assert!(told.iter().any(says), "{told:?}");
        assert_eq!(rig.shadow.machine().unwrap().node_digest(), rig.truth.node_digest());
        for slot in 0..3 {
            let said = rig.truth.sessions()[slot as usize].next_number.0 as usize - 1;
            assert_eq!(fetch_all(&mut rig, slot), Ok(said), "complete");
        }
        orders(&mut rig, 350);
        assert_snapshots_true(&rig);
    }
}

// A crash can undo the removal of a damaged snapshot that an earlier start skipped.
#[test]
fn a_damaged_older_snapshot_does_not_count_as_kept() {
    let mut rig = rig_of(plan());
    orders(&mut rig, 550);
    let kept = snapshots(&rig);
    let newest = Index(kept[0]);
    let older = Index(kept[1]);
    rig.disk.flip_file_bit(FileName::Snapshot(older), 300, 1);
    let header = snapshot::header(&mut rig.disk.files(), older).expect("its header is good");
    let needs = SegmentNo(header.point.end.segment.0);
    let mut rig = rig.restart(Some(newest));
    rig.settle();
    assert_eq!(rig.shadow.machine().unwrap().node_digest(), rig.truth.node_digest());
    let told = rig.news();
    let name = format!("record {older}");
    let says =
        |news: &ShadowNews| matches!(news, ShadowNews::Litter { what } if what.contains(&name));
    assert!(told.iter().any(says), "{told:?}");
    assert!(rig.floor.read() < needs, "the log is given up behind good ones only");
    orders(&mut rig, 250);
    assert_snapshots_true(&rig);
    assert!(rig.floor.read() > needs);
}

#[test]
fn a_restart_without_snapshots_makes_all_reports_again() {
    let mut rig = rig_of(plan());
    orders(&mut rig, 250);
    for index in snapshots(&rig) {
        rig.disk.flip_file_bit(FileName::Snapshot(Index(index)), 20, 1);
    }
    let mut rig = rig.restart(None);
    rig.settle();
    let said = rig.truth.sessions()[1].next_number.0 as usize - 1;
    assert_eq!(fetch_all(&mut rig, 1), Ok(said));
    // The damaged snapshots are removed once valid ones replace them.
    orders(&mut rig, 250);
    assert_snapshots_true(&rig);
}

#[test]
fn a_fetch_ahead_of_the_shadow_waits_until_it_has_caught_up() {
    let mut rig = rig_of(plan());
    orders(&mut rig, 10);
    rig.log(order(0, rig.truth.sessions()[0].expected_seq.0, 3));
    rig.journal();
    let end = rig.truth.sessions()[0].next_number;
    let fetch = |released: Index| Fetch {
        conn: ConnId(1),
        flow: Flow::Resend,
        slot: SessionSlot(0),
        uuid: uuid(0),
        from: ReportNo(end.0 - 1),
        until: end,
        begun: Index(0),
        released,
        reads: Reads::Reports,
        reads_receive_times: false,
        stamps: Stamps::alone(Term(1), Index(9)),
        page: Page::new(),
    };
    assert_eq!(rig.durable.read().index, rig.truth.applied());
    // Fetches are served before the log is read, so the first turn cannot answer this one.
    rig.fetches.push(fetch(rig.truth.applied()));
    rig.turn();
    assert!(rig.fetched.pop().is_none());
    rig.turn();
    let fetched = rig.fetched.pop().unwrap();
    assert_eq!((fetched.answer, fetched.page.end), (Answer::Filled, end));
    // A fetch waits for the session's first record, so that it never gets the reports of an earlier
    // session with the same id.
    orders(&mut rig, 10);
    rig.log(order(0, rig.truth.sessions()[0].expected_seq.0, 3));
    rig.journal();
    let mut anew = fetch(rig.truth.applied());
    anew.from = ReportNo(1);
    anew.until = ReportNo(2);
    anew.begun = rig.truth.applied();
    rig.fetches.push(anew);
    rig.turn();
    assert!(rig.fetched.pop().is_none(), "the shadow has not come to where it began");
    rig.turn();
    assert_eq!(rig.fetched.pop().unwrap().answer, Answer::Filled);
    // A request for a number that was never sent does not wait.
    let mut wrong = fetch(rig.truth.applied());
    let end = rig.truth.sessions()[0].next_number;
    wrong.from = end;
    wrong.until = ReportNo(end.0 + 1);
    rig.fetches.push(wrong);
    rig.turn();
    assert_matches!(rig.fetched.pop().unwrap().answer, Answer::Gone { .. });
}

#[test]
fn a_log_that_is_damaged_live_stops_the_shadow_and_nothing_else() {
    let mut rig = rig_of(plan());
    orders(&mut rig, 250);
    let seq = rig.truth.sessions()[0].expected_seq.0;
    let place = rig.end();
    rig.log(order(0, seq, 1));
    rig.journal();
    rig.disk.flip_bit(place.segment, place.offset_bytes + 100, 1);
    rig.turn();
    assert!(rig.shadow.is_stopped());
    let told = rig.news();
    assert_matches!(told.last(), Some(ShadowNews::Stopped { .. }), "{told:?}");
    rig.log(order(0, seq + 1, 1));
    rig.journal();
    assert_eq!(rig.durable.read().index, rig.truth.applied(), "orders go on");
    assert_eq!(fetch_all(&mut rig, 0), Err(rig.truth.sessions()[0].next_number));
}

/// Whichever file operation fails, the node keeps running, no snapshot is wrong, the floor never
/// passes a kept snapshot, and the next start recovers.
#[test]
fn any_failed_file_call_leaves_the_shadow_running_and_its_snapshots_correct() {
    for kind in [StoreFaultKind::Full, StoreFaultKind::Io] {
        let mut calls = 0;
        loop {
            let mut rig = rig_of(plan());
            rig.turn(); // the first turn runs the shadow's startup
            let before = rig.disk.file_calls();
            rig.disk.fail_file_call_after(calls, kind);
            orders(&mut rig, 360);
            rig.now.0 += 1_000_000_000;
            orders(&mut rig, 30);
            let made = rig.disk.file_calls() - before;
            rig.disk.fail_file_call_after(u64::MAX, kind);
            assert!(!rig.shadow.is_stopped());
            let half = |name: &FileName| matches!(name, FileName::SnapshotHalf(_));
            assert!(!rig.disk.file_names().iter().any(half), "call {calls}: a half is left");
            assert_snapshots_true(&rig);
            assert!(!snapshots(&rig).is_empty());
            let floor = rig.floor.read().0;
            let newest = snapshots(&rig)[0];
            for index in snapshots(&rig).into_iter().take(2) {
                let header = snapshot::header(&mut rig.disk.files(), Index(index)).unwrap();
                assert!(header.point.end.segment.0 >= floor, "call {calls}: floor {floor}");
            }
            let mut rig = rig.restart(Some(Index(newest)));
            rig.settle();
            assert_eq!(rig.shadow.machine().unwrap().node_digest(), rig.truth.node_digest());
            if calls > made {
                break;
            }
            calls += 1;
        }
        assert!(calls > 30, "{calls}");
    }
}

/// If the shadow cannot use its files at startup, the node runs without it.
#[test]
fn whichever_call_of_a_start_fails_orders_go_on() {
    for calls in 0..12 {
        let mut rig = rig_of(plan());
        orders(&mut rig, 250);
        let newest = Index(snapshots(&rig)[0]);
        let mut rig = rig.restart(Some(newest));
        rig.disk.fail_file_call_after(calls, StoreFaultKind::Io);
        rig.turn();
        if rig.shadow.is_stopped() {
            assert_matches!(rig.news().last(), Some(ShadowNews::Stopped { .. }));
        }
        let seq = rig.truth.sessions()[0].expected_seq.0;
        rig.log(order(0, seq, 1));
        rig.journal();
        assert_eq!(rig.durable.read().index, rig.truth.applied());
    }
}

/// After a host crash at any moment, the last durable snapshot is still valid, and the newest valid
/// snapshot plus the log give the right state.
#[test]
fn durable_snapshots_survive_any_crash() {
    for seed in 0..60 {
        let mut random = Random::new(seed);
        let mut rig = rig_of(plan());
        for _ in 0..4 {
            orders(&mut rig, 60 + random.below(120) as u64);
            let durable = rig.snapshot.read().index;
            let crashed = rig.disk.crash(random.word());
            let good: Vec<Index> = snapshot::list(&mut crashed.files())
                .unwrap()
                .into_iter()
                .filter(|index| snapshot::check(&mut crashed.files(), &mut Plain, *index).is_ok())
                .collect();
            if durable.0 > 0 {
                assert!(good.contains(&durable), "seed {seed}: {durable} of {good:?}");
            }
            rig = rig.restart_on(crashed, good.first().copied());
            rig.settle();
            assert_eq!(rig.shadow.machine().unwrap().node_digest(), rig.truth.node_digest());
            for slot in 0..3 {
                let said = rig.truth.sessions()[slot as usize].next_number.0 as usize - 1;
                assert_eq!(fetch_all(&mut rig, slot), Ok(said), "seed {seed}");
            }
        }
    }
}
