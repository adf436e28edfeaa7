//! Tests of a whole cluster member: what it executes, sends to clients and recovers at startup.

use crate::Vouched;
use crate::testing::{Heard, MemberRig, alone, negotiate, order, turns};
use gavel_contract::{CopyRule, CopyRuleAt};
use gavel_journal::recovery::Refusal;
use gavel_raft::{LogId, TermRun};
use gavel_replication::{FromReplicator, Supply};
use gavel_types::{AckRule, Command, Index, LogRecord, Nanos, Stamp, Term, TerminationCode};
use gavel_wire::client::{LastReport, encode_ack_rule_request, encode_new_order};
use std::assert_matches;

const SECOND: u64 = 1_000_000_000;

/// Records of a log: session 0 negotiates, then one order each.
fn records(from: u64, until: u64, term: u64) -> Vec<LogRecord> {
    let command = |index| if index == 1 { negotiate(0) } else { order(0, index - 1, 1) };
    let stamp = |index| Stamp { index: Index(index), term: Term(term), time: Nanos(index) };
    (from..until).map(|i| LogRecord { stamp: stamp(i), command: command(i) }).collect()
}

fn new_order(rig: &MemberRig, conn: gavel_types::ConnId, seq: u64) {
    let command = order(0, seq, 1);
    let Ok(gavel_types::Body::NewOrder(body)) = command.parse() else { panic!("it is an order") };
    rig.net.say(conn, |out| encode_new_order(body, Nanos(0), out));
}

#[test]
fn a_follower_executes_what_is_committed_and_makes_all_durable_at_once() {
    let mut rig = MemberRig::new();
    rig.append(&records(1, 11, 2));
    rig.settle();
    assert_eq!((rig.durable().index, rig.applied()), (Index(10), 0));
    rig.commit(6);
    rig.settle();
    assert_eq!(rig.applied(), 6);
    assert_eq!(rig.node.handles.shadowed.read().index, Index(0), "no whole block is decided");
    rig.commit(10);
    rig.settle();
    assert_eq!((rig.applied(), rig.node.handles.shadowed.read().index), (10, Index(10)));
}

// SAFETY 4.
#[test]
fn recovery_applies_committed_records_and_keeps_the_rest_unapplied() {
    let mut rig = MemberRig::new();
    rig.append(&records(1, 6, 2));
    rig.settle();
    rig.commit(4);
    rig.settle();
    rig.append(&records(6, 9, 2));
    rig.settle();
    let mut rig = rig.restart(2);
    assert_eq!((rig.applied(), rig.member.found.commit), (4, Index(4)));
    let newest: Vec<u64> = rig.member.found.newest.iter().map(|r| r.stamp.index.0).collect();
    assert_eq!(newest, (1..=8).collect::<Vec<_>>());
    assert_eq!(rig.member.found.runs, [TermRun { term: Term(2), first_index: Index(1) }]);
    // A new leader replaces the records from index 7 on.
    rig.input(FromReplicator::Cut { keep: Index(6), generation: rig.member.found.generation + 1 });
    rig.append(&records(7, 10, 3));
    rig.commit(9);
    rig.settle();
    assert_eq!((rig.applied(), rig.durable().index), (9, Index(9)));
    assert_eq!(rig.node.handles.shadowed.read().index, Index(9), "over the cut");
    assert_eq!(rig.member.must_restart.cause(), None);
    let digest = rig.node.executor.machine().node_digest();
    let shadow = rig.node.shadow.machine().expect("it follows").node_digest();
    assert_eq!(digest, shadow);

    let rig = rig.restart(3);
    assert_eq!((rig.applied(), rig.member.found.generation), (9, 1));
    assert_eq!(rig.node.executor.machine().node_digest(), digest);
    let run = |term, first| TermRun { term: Term(term), first_index: Index(first) };
    assert_eq!(rig.member.found.runs, [run(2, 1), run(3, 7)]);
}

// SAFETY 4: executed records cannot be undone in place.
#[test]
fn a_node_that_must_truncate_executed_records_restarts_and_recovers() {
    let mut rig = MemberRig::new();
    rig.append(&records(1, 4, 1));
    rig.commit(3);
    rig.settle();
    rig.lead(2, 3);
    rig.settle();
    assert_eq!(rig.stamped().len(), 1);
    assert_eq!(rig.applied(), 4, "a leader executes at once");
    rig.follow(3);
    rig.input(FromReplicator::Cut { keep: Index(3), generation: 1 });
    rig.append(&records(4, 6, 3));
    rig.settle();
    assert_eq!(rig.member.must_restart.cause(), Some(crate::RestartCause::Executed));
    assert_eq!(rig.durable().index, Index(4), "it does nothing more");
    let mut rig = rig.restart(2);
    assert_eq!((rig.applied(), rig.member.found.last), (3, Index(4)));
    rig.input(FromReplicator::Cut { keep: Index(3), generation: 1 });
    rig.append(&records(4, 6, 3));
    rig.commit(5);
    rig.settle();
    assert_eq!(rig.applied(), 5);
}

#[test]
fn a_damaged_log_is_marked_unsure_with_a_vote_and_refused_without_one() {
    let mut rig = MemberRig::new();
    for until in [4, 7, 10] {
        rig.append(&records(until - 3, until, 2));
        rig.settle();
    }
    rig.commit(3);
    rig.settle();
    let vote = rig.vote();
    let disk = rig.disk.crash(1);
    drop(rig);
    // Corrupt the second block of records; blocks are 4 KiB here.
    disk.flip_bit(gavel_contract::SegmentNo(1), 2 * 4_096 + 200, 0);
    let refused = MemberRig::on(disk.crash(1), 2, None).map(|_| ()).expect_err("it may be lost");
    assert_matches!(refused, crate::StartRefusal::Log(Refusal::Corrupt { .. }));
    let mut rig = MemberRig::on(disk, 2, Some(vote)).expect("others have copies");
    let found = rig.member.found.clone();
    assert!(found.last < Index(9));
    assert_eq!(found.unsure, LogId { term: Term(2), index: Index(9) });
    rig.append(&records(found.last.0 + 1, 10, 2));
    rig.commit(9);
    rig.settle();
    assert_eq!((rig.applied(), rig.durable().generation), (9, found.generation));
}

/// A node that leads in term 2, and a client with an established session.
fn trading() -> (MemberRig, gavel_types::ConnId) {
    let mut rig = MemberRig::new();
    rig.lead(2, 0);
    rig.settle();
    rig.hold_lease(3_600 * SECOND);
    rig.commit(1);
    let conn = rig.net.connect(0);
    rig.net.negotiate(conn, 0);
    rig.settle();
    rig.commit(2);
    rig.settle();
    rig.net.establish(conn, 0, 1, LastReport::default());
    rig.settle();
    rig.commit(3);
    rig.settle();
    assert_eq!(rig.net.heard(conn), [Heard::Negotiated, Heard::Established { next: 1 }]);
    (rig, conn)
}

// SAFETY 20.
#[test]
fn a_new_leader_has_every_report_of_the_one_before_and_sends_each_once() {
    let (mut first, conn) = trading();
    let mut second = MemberRig::new();
    for seq in 1..=3 {
        new_order(&first, conn, seq);
    }
    first.settle();
    second.stand(2, None);
    second.append(&first.stamped());
    first.commit(6);
    first.settle();
    let report = |number, index, sender_term| Heard::Report { number, index, sender_term };
    assert_eq!(first.net.heard(conn), [report(1, 4, 2), report(2, 5, 2), report(3, 6, 2)]);
    second.commit(5);
    second.settle();
    assert_eq!(second.applied(), 5, "connections of another node are nothing to it");

    // The first leader fails after the client has received one report.
    second.lead(3, 6);
    second.settle();
    second.hold_lease(3_600 * SECOND);
    second.commit(7);
    second.settle();
    let last = LastReport { term: Term(2), index: Index(4), number: gavel_types::ReportNo(1) };
    let back = second.net.connect(0);
    second.net.establish(back, 0, 4, last);
    second.settle();
    second.commit(8);
    second.settle();
    assert_eq!(second.net.heard(back), [Heard::Established { next: 4 }]);
    second.net.ask_again(back, 0, 2, 2);
    new_order(&second, back, 4);
    second.settle();
    second.commit(9);
    second.settle();
    let heard = second.net.heard(back);
    let again = Heard::Retransmission { from: 2, count: 2 };
    let expected = [again, report(2, 5, 3), report(3, 6, 3), Heard::Other, report(4, 9, 3)];
    assert_eq!(heard, expected);
}

// SAFETY 10.
#[test]
fn reports_wait_without_a_lease_and_are_sent_once_it_is_renewed() {
    let (mut rig, conn) = trading();
    rig.member.links.lease.void();
    new_order(&rig, conn, 1);
    rig.settle();
    rig.commit(4);
    rig.settle();
    // Longer than the timeout for a client that does not read.
    rig.now.0 += 30 * SECOND;
    rig.settle();
    assert_eq!(rig.net.heard(conn), []);
    rig.hold_lease(SECOND);
    rig.settle();
    assert_eq!(rig.net.heard(conn), [Heard::Report { number: 1, index: 4, sender_term: 2 }]);
}

#[test]
fn a_deposed_leader_disconnects_its_clients_without_sending_reports() {
    let (mut rig, conn) = trading();
    let late = rig.net.connect(1);
    rig.net.negotiate(late, 1);
    rig.settle();
    new_order(&rig, conn, 1);
    rig.settle();
    rig.follow(3);
    new_order(&rig, conn, 2);
    rig.commit(5);
    rig.settle();
    // Longer than an election takes.
    rig.now.0 += SECOND;
    rig.settle();
    let code = TerminationCode::ShuttingDown;
    for conn in [conn, late] {
        assert_eq!(rig.net.heard(conn), [Heard::Terminated(code)]);
        assert!(rig.net.is_finished(conn));
    }
    assert_eq!(rig.node.gateway.connections(), 0);
    assert_eq!(rig.applied(), 5, "what was stamped before is in the log, what was not is not");
    // A new client is redirected after its first message.
    let next = rig.net.connect(0);
    rig.settle();
    assert_eq!(rig.net.heard(next), []);
    rig.net.establish(next, 0, 1, LastReport::default());
    rig.settle();
    assert_eq!(rig.net.heard(next), [Heard::Terminated(code)]);
    // The same node serves clients once it leads again.
    rig.lead(4, 5);
    rig.settle();
    rig.hold_lease(3_600 * SECOND);
    let last = rig.net.connect(0);
    rig.net.establish(last, 0, 2, LastReport::default());
    rig.settle();
    rig.commit(7);
    rig.settle();
    assert_eq!(rig.net.heard(last), [Heard::Established { next: 2 }]);
}

#[test]
fn peers_get_committed_records_across_segments_and_truncations() {
    let mut rig = MemberRig::new();
    for from in (1..2_001).step_by(100) {
        rig.append(&records(from, from + 100, 2));
        rig.settle();
    }
    rig.input(FromReplicator::Cut { keep: Index(1_950), generation: 1 });
    rig.append(&records(1_951, 2_001, 3));
    rig.commit(1_990);
    rig.settle();
    let ask = |rig: &mut MemberRig, from: u64, count: u32| {
        rig.member.links.supply.asks.push(Supply { from: Index(from), count });
        rig.settle();
        let records = core::iter::from_fn(|| rig.member.links.supply.records.pop());
        records.map(|record| (record.stamp.index.0, record.stamp.term.0)).collect::<Vec<_>>()
    };
    let expected: Vec<_> = (1_940..1_951).map(|i| (i, 2)).chain([(1_951, 3)]).collect();
    // A block is supplied once all its records are committed.
    rig.commit(2_000);
    rig.settle();
    assert_eq!(ask(&mut rig, 1_940, 12), expected);
    assert_eq!(ask(&mut rig, 1_930, 2), [(1_930, 2), (1_931, 2)], "back again");
    assert_eq!(ask(&mut rig, 1_932, 1), [(1_932, 2)]);
    assert_eq!(ask(&mut rig, 7, 3), [(0, 0)], "two snapshots stand behind that");
    assert_eq!(ask(&mut rig, 1_999, 5), [(1_999, 3), (2_000, 3), (0, 0)], "there is no more");
    assert_eq!(ask(&mut rig, 2_001, 1), [(0, 0)]);
}

#[test]
fn a_single_nodes_whole_log_counts_as_committed_in_a_member() {
    let mut rig = crate::testing::LogRig::new(crate::testing::plan());
    rig.log(negotiate(0));
    for seq in 1..=20 {
        rig.log(order(0, seq, 1));
    }
    rig.settle();
    let member = MemberRig::on(rig.disk.crash(1), 50, None).expect("it becomes a member");
    assert_eq!((member.applied(), member.member.found.commit), (21, Index(21)));
    assert_eq!(member.member.found.last, Index(21));
    assert_eq!(member.node.executor.machine().node_digest(), rig.truth.node_digest());
}

// SAFETY 16.
#[test]
fn a_members_log_starts_as_a_single_node_only_on_request() {
    let mut rig = MemberRig::new();
    assert_eq!(
        rig.member.found.term,
        Term(1),
        "the terms of a cluster begin above a single node's"
    );
    rig.append(&records(1, 9, 2));
    rig.commit(4);
    rig.settle();
    rig.input(FromReplicator::Cut { keep: Index(7), generation: 1 });
    rig.settle();
    let vote = rig.vote();
    let disk = rig.disk.crash(1);
    drop(rig);
    assert_eq!(alone(&disk, 5, None).map(|_| ()), Err(crate::StartRefusal::Member));
    let vote = Vouched { term: Term(4), ..vote };
    for incarnation in [6, 7] {
        let mut node = alone(&disk, incarnation, Some(vote)).expect("the operator says so");
        assert_eq!(node.executor.machine().applied(), Index(incarnation + 1), "all of it counts");
        turns(&mut node, 400);
        let runs = node.executor.machine().term_runs().to_vec();
        let term = gavel_replication::first_term(vote.term, gavel_types::Nanos(0));
        assert_eq!(runs[1], TermRun { term, first_index: Index(8) });
        assert_eq!((runs.len(), node.handles.shadowed.read().index), (2, Index(incarnation + 2)));
    }
}

// SAFETY 8: a report names the strongest rule that its record met when it was sent.
#[test]
fn a_report_says_which_rule_its_record_met() {
    let (mut rig, conn) = trading();
    for seq in 1..=3 {
        new_order(&rig, conn, seq);
    }
    rig.settle();
    rig.release(4, 3);
    rig.settle();
    rig.release(5, 5);
    rig.settle();
    rig.commit(6);
    rig.settle();
    let expected = [(4, 3, AckRule::Local), (5, 3, AckRule::Held), (6, 6, AckRule::Quorum)];
    assert_eq!(rig.net.met(conn), expected);
    // Retransmitted reports carry the rule and commit index that hold now.
    rig.net.ask_again(conn, 0, 1, 3);
    rig.settle();
    assert_eq!(rig.net.met(conn), [4, 5, 6].map(|index| (index, 6, AckRule::Quorum)));
}

#[test]
fn a_start_finds_the_rule_that_is_committed_in_the_log_or_in_a_snapshot() {
    let mut rig = MemberRig::new();
    assert_eq!(rig.member.found.rule, None);
    let at = |index, rule: CopyRule| {
        let stamp = Stamp { index: Index(index), term: Term(2), time: Nanos(index) };
        LogRecord { stamp, command: Command::set_ack(&rule.into()) }
    };
    rig.append(&records(1, 5, 2));
    rig.append(&[at(5, CopyRule::LOCAL)]);
    rig.settle();
    rig.commit(5);
    rig.settle();
    rig.append(&[at(6, CopyRule::HELD)]);
    rig.settle();
    let mut rig = rig.restart(2);
    let local = Some(CopyRuleAt { index: Index(5), rule: CopyRule::LOCAL });
    assert_eq!(rig.member.found.rule, local, "the other may still be cut off");
    for from in (7..2_007).step_by(100) {
        rig.append(&records(from, from + 100, 2));
        rig.commit(from + 99);
        rig.settle();
    }
    let rig = rig.restart(3);
    assert!(rig.node.handles.restart.snapshot > Some(Index(6)), "the log begins behind it");
    let held = Some(CopyRuleAt { index: Index(6), rule: CopyRule::HELD });
    assert_eq!(rig.member.found.rule, held);
}

#[test]
fn a_session_that_asks_for_a_stronger_rule_waits_for_it_and_delays_no_other() {
    for rule in [AckRule::Held, AckRule::Quorum] {
        let (mut rig, plain) = trading();
        let strict = rig.net.connect(1);
        rig.net.negotiate(strict, 1);
        rig.settle();
        rig.commit(4);
        rig.settle();
        rig.net.heard(strict);
        rig.net.say(strict, |out| encode_ack_rule_request(rule, out));
        rig.net.establish(strict, 1, 1, LastReport::default());
        rig.settle();
        rig.release(5, 4);
        rig.settle();
        assert_eq!(rig.net.heard(strict), [], "the session's past has not met the rule");
        rig.commit(5);
        rig.settle();
        assert_eq!(rig.net.heard(strict).len(), 1);
        for (conn, seq, index) in [(strict, 1, 6), (plain, 1, 7), (strict, 2, 8)] {
            new_order(&rig, conn, seq);
            rig.settle();
            rig.release(index, 5);
            rig.settle();
        }
        assert_eq!(rig.net.met(plain), [(7, 5, AckRule::Local)]);
        assert_eq!(rig.net.met(strict), []);
        rig.release(8, 7);
        rig.settle();
        let when_held = rig.net.met(strict);
        rig.commit(8);
        rig.settle();
        let committed = |index| (index, 8, AckRule::Quorum);
        let expected = match rule {
            AckRule::Held => (vec![(6, 5, AckRule::Held)], vec![committed(8)]),
            _ => (vec![], vec![committed(6), committed(8)]),
        };
        assert_eq!((when_held, rig.net.met(strict)), expected);
    }
}

#[test]
fn a_rule_that_is_asked_for_after_establish_ends_the_connection() {
    let (mut rig, conn) = trading();
    rig.net.say(conn, |out| encode_ack_rule_request(AckRule::Quorum, out));
    rig.settle();
    rig.commit(4);
    rig.settle();
    assert!(rig.net.is_finished(conn));
}

#[test]
fn under_memory_only_a_client_that_knows_the_rule_and_asks_for_no_other_skips_the_disk() {
    for (version, asks, waits) in [(5, false, false), (5, true, true), (4, false, true)] {
        let (mut rig, _) = trading();
        let release = |rig: &mut MemberRig, index, held| {
            rig.settle();
            rig.member.links.by_memory.raise(index);
            rig.release(index, held);
            rig.settle();
        };
        let conn = rig.net.connect(1);
        rig.net.negotiate(conn, 1);
        release(&mut rig, 4, 4);
        rig.net.heard(conn);
        if asks {
            rig.net.say(conn, |out| encode_ack_rule_request(AckRule::Local, out));
        }
        rig.net.establish_as(conn, 1, version);
        release(&mut rig, 5, 4);
        assert_eq!(rig.net.heard(conn).is_empty(), waits, "EstablishmentAck");
        release(&mut rig, 5, 5);
        for index in [6, 7] {
            new_order(&rig, conn, index - 5);
            release(&mut rig, index, index - 1);
            let early = rig.net.met(conn);
            release(&mut rig, index, index);
            let expected = match waits {
                true => (vec![], vec![(index, 3, AckRule::Held)]),
                false => (vec![(index, 3, AckRule::Local)], vec![]),
            };
            assert_eq!((early, rig.net.met(conn)), expected, "version {version}");
        }
        // The cluster's rule has become `local`, and nobody waits for `held`.
        new_order(&rig, conn, 3);
        rig.settle();
        rig.release(8, 7);
        rig.settle();
        assert_eq!(rig.net.met(conn), [(8, 3, AckRule::Local)]);
        // The rule is `memory` again, and the client asks for that report once more.
        rig.member.links.by_memory.raise(8);
        rig.net.ask_again(conn, 1, 3, 1);
        rig.settle();
        assert_eq!(rig.net.names_memory(conn), !waits, "version {version}");
        assert_eq!(rig.net.met(conn).len(), 1);
    }
}

#[test]
fn the_replicator_hears_of_a_client_that_needs_the_disk_until_it_has_gone() {
    let (mut rig, _) = trading();
    assert!(rig.member.links.needs_disk.is_set());
    rig.follow(3);
    rig.settle();
    // The gateway keeps its clients for as long as an election takes.
    rig.now.0 += SECOND;
    rig.settle();
    assert!(!rig.member.links.needs_disk.is_set());
}
