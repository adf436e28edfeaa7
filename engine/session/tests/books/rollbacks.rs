//! What a new history and an old image leave in the state.

use crate::differential_harness::{Cluster, SYMBOL, cancel_all, limit, plan, zeroed};
use crate::venue_fixture::{SECOND, admit_firms};
use gavel_contract::{CopyRule, Machine};
use gavel_session::Rollback;
use gavel_session::reference_data::AuditCause;
use gavel_types::*;

const BACKUP_US: u64 = 1_800_000_000_000_000;

/// A venue with a feed and one resting order.
fn backup(rules: RulesVersion) -> Cluster {
    let mut venue = Cluster::new(plan(&[SYMBOL]));
    venue.now = Nanos(BACKUP_US * 1_000);
    venue.start(rules);
    venue.change_session(270_115);
    venue.enter(1, limit(1, Side::Buy, 5));
    venue
}

fn restored(rules: RulesVersion, after_s: u64) -> Cluster {
    let mut venue = backup(rules);
    let now_us = BACKUP_US + after_s * 1_000_000;
    venue.term = Term(now_us);
    venue.now = Nanos(now_us * 1_000);
    venue.start(rules);
    venue.restart();
    venue
}

/// The backup, started as an image after a minute. A client reveals it a minute later.
fn noted_image() -> Cluster {
    let mut venue = backup(RulesVersion::CURRENT);
    venue.now.0 += 60 * SECOND;
    venue.start(RulesVersion::CURRENT);
    venue.now.0 += 60 * SECOND;
    let ask = EstablishSession {
        uuid: SessionUuid([1; 16]),
        last_term: Term(1),
        last_index: Index(99),
        last_number: ReportNo(2),
        ..zeroed()
    };
    venue.apply(Command::establish(SessionSlot::NONE, SeqNo(0), &ask));
    venue.restart();
    venue
}

/// The number of rollbacks in the state, and in the audit trail.
fn noted(venue: &Cluster) -> [usize; 2] {
    let causes = venue.fast.reference_data().audit(0).map(|entry| entry.cause);
    let notes = causes
        .filter(|it| matches!(it, AuditCause::Change(note) if Rollback::read_note(note).is_some()));
    [venue.fast.rollbacks().len(), notes.count()]
}

#[test]
fn a_restore_is_in_the_audit_trail_unless_the_rules_are_older() {
    assert_eq!(noted(&restored(RulesVersion::CURRENT, 1)), [1, 1]);
    assert_eq!(noted(&restored(RulesVersion(4), 1)), [0, 0]);
}

#[test]
fn a_reader_of_a_lost_audit_trail_gets_the_rollback_and_the_last_entry_that_stands() {
    let rules = RulesVersion::CURRENT;
    let shared = backup(rules).fast.reference_data().revision();
    let mut read = shared;
    for venue in [restored(rules, 1), restored(rules, 2), noted_image()] {
        let entry = venue.fast.reference_data().audit(read + 1_000).next().unwrap();
        let AuditCause::Change(note) = &entry.cause else { panic!("{entry:?}") };
        assert_eq!(Rollback::read_note(note).unwrap().1, shared);
        read = entry.number;
    }
}

#[test]
fn a_lost_report_reveals_an_old_image_once_unless_a_failover_explains_it() {
    for (term, rollbacks) in [(1, 1), (2, 0)] {
        let mut venue = backup(RulesVersion::CURRENT);
        venue.term = Term(term);
        venue.start(RulesVersion::CURRENT);
        venue.restart();
        let before = venue.fast.feed().session;
        let ask = EstablishSession {
            uuid: SessionUuid([1; 16]),
            last_term: Term(1),
            last_index: Index(99),
            last_number: ReportNo(2),
            ..zeroed()
        };
        for _ in 0..2 {
            venue.apply(Command::establish(SessionSlot::NONE, SeqNo(0), &ask));
        }
        assert_eq!(noted(&venue), [rollbacks; 2]);
        assert_eq!(venue.fast.feed().session != before, rollbacks == 1);
    }
}

#[test]
fn an_old_image_is_noted_from_its_first_start_although_it_was_restarted_since() {
    for lost_records in [1, 99] {
        let mut venue = backup(RulesVersion::CURRENT);
        let first = venue.fast.applied().next();
        for _ in 0..3 {
            venue.now.0 += SECOND;
            venue.start(RulesVersion::CURRENT);
        }
        let ask = EstablishSession {
            uuid: SessionUuid([1; 16]),
            last_term: Term(1),
            last_index: Index(first.0 + lost_records),
            last_number: ReportNo(2),
            ..zeroed()
        };
        venue.apply(Command::establish(SessionSlot::NONE, SeqNo(0), &ask));
        assert_eq!(venue.fast.rollbacks().last().map(|it| it.first_index), Some(first));
    }
}

#[test]
fn a_fix_session_that_began_after_an_image_reveals_it_and_an_expired_one_does_not() {
    let fix = SessionUuid::of_fix(7);
    let other = SessionUuid([7; 16]);
    for (uuid, ahead, rollbacks) in [(fix, 99, 1), (fix, 0, 0), (other, 99, 0)] {
        let mut venue = backup(RulesVersion::CURRENT);
        venue.now.0 += SECOND;
        venue.start(RulesVersion::CURRENT);
        let ask = EstablishSession {
            uuid,
            last_term: Term(1),
            last_index: Index(venue.fast.applied().0 + ahead),
            last_number: ReportNo(2),
            ..zeroed()
        };
        for _ in 0..2 {
            venue.apply(Command::establish(SessionSlot::NONE, SeqNo(0), &ask));
        }
        assert_eq!(noted(&venue), [rollbacks; 2]);
        assert_eq!(venue.fast.void_periods().count(), rollbacks);
    }
}

#[test]
fn no_id_of_a_lost_history_is_given_out_again() {
    let rules = RulesVersion::CURRENT;
    let mut seen = std::collections::BTreeSet::new();
    for mut venue in [backup(rules), restored(rules, 60), restored(rules, 61), noted_image()] {
        venue.reports.clear();
        for name in 2..6 {
            venue.enter(2, limit(name, Side::Sell, 5));
            venue.enter(3, limit(name, Side::Buy, 5));
            venue.restart();
        }
        for (client, report) in &venue.reports {
            let ids = match report.parse().unwrap() {
                ReportBody::New(new) => vec![("order", new.order.order_id.0)],
                ReportBody::Trade(fill) if *client == 2 => {
                    vec![("trade", fill.trd_match_id.0), ("execution", fill.exec_id.0)]
                }
                _ => Vec::new(),
            };
            ids.into_iter().for_each(|id| assert!(seen.insert(id), "{id:?} is used again"));
        }
    }
    assert_eq!(seen.len(), 4 * 4 * 4);
}

#[test]
fn an_old_image_takes_the_word_of_two_firms_and_is_not_noted_again_after_a_restart() {
    let mut venue = Cluster::new(plan(&[SYMBOL]));
    venue.now = Nanos(BACKUP_US * 1_000);
    let mut venue = admit_firms(venue);
    for expected in [[0, 0, 1], [1, 1, 1]] {
        venue.now.0 += SECOND;
        venue.start(RulesVersion::CURRENT);
        let counts = [1_u8, 1, 2].map(|firm| {
            let ask = EstablishSession {
                uuid: SessionUuid([firm; 16]),
                key_id: firm.into(),
                last_term: Term(1),
                last_index: Index(999),
                last_number: ReportNo(2),
                ..zeroed()
            };
            venue.apply(Command::establish(SessionSlot::NONE, SeqNo(0), &ask));
            venue.restart();
            venue.fast.rollbacks().len()
        });
        assert_eq!(counts, expected);
    }
}

#[test]
fn a_single_node_that_becomes_a_cluster_notes_no_rollback() {
    let rules = RulesVersion::CURRENT;
    for (mut venue, rollbacks) in [(backup(rules), 0), (restored(rules, 1), 1)] {
        venue.term = Term(BACKUP_US + 9_000_000).for_history(true);
        venue.start(rules);
        assert_eq!(noted(&venue), [rollbacks; 2]);
    }
}

#[test]
fn a_client_reveals_a_clusters_old_images_unless_its_report_may_have_been_uncommitted() {
    for (rule, is_revealed) in [(CopyRule::QUORUM, true), (CopyRule::LOCAL, false)] {
        let mut venue = backup(RulesVersion::CURRENT);
        let incarnation = AdminStart::UNDER_QUORUM;
        let regime = *venue.fast.regime();
        let elect = |venue: &mut Cluster| {
            venue.term.0 += 1;
            let start = AdminStart { incarnation, regime: regime.stored(), ..zeroed() };
            venue.apply(Command::admin_start(SessionSlot::NONE, SeqNo(0), &start));
            venue.restart();
        };
        elect(&mut venue);
        // The lost history may have had the same term, so this may be the images' start.
        let earliest = venue.fast.applied();
        venue.apply(Command::set_ack(&rule.into()));
        let ask = EstablishSession {
            uuid: SessionUuid([1; 16]),
            last_term: venue.term,
            last_index: venue.fast.applied().next(),
            last_number: ReportNo(2),
            ..zeroed()
        };
        (0..2).for_each(|_| elect(&mut venue));
        venue.apply(Command::establish(SessionSlot::NONE, SeqNo(0), &ask));
        let first = venue.fast.rollbacks().last().map(|it| it.first_index);
        assert_eq!(first, is_revealed.then_some(earliest));
    }
}

#[test]
fn the_void_period_runs_from_the_last_record_that_stands_to_the_start_after_it() {
    for venue in [restored(RulesVersion::CURRENT, 60), noted_image()] {
        let seconds = |time: Nanos| time.since(Nanos(BACKUP_US * 1_000)) / SECOND;
        let void = venue.fast.void_periods().next().unwrap();
        assert_eq!((seconds(void.from), seconds(void.until), void.last_exec_id.0), (0, 60, 1));
    }
}

/// The OrderID of the only live order.
fn live_id(venue: &Cluster) -> OrderId {
    let mut id = None;
    venue.fast.machine().audit(0..1, |order| id = Some(order.id));
    id.unwrap()
}

/// The OrderID and the ExecID of an order that replaces the backup's one after a new leader's
/// start, which has these flags and comes so many terms after one under this rule.
fn ids_after_start(rule: CopyRule, flags: u64, terms: u64) -> (OrderId, ExecId) {
    let mut venue = backup(RulesVersion::CURRENT);
    let regime = venue.fast.regime().stored();
    let elect = |venue: &mut Cluster, flags, terms| {
        venue.term.0 += terms;
        venue.now.0 += terms * SECOND;
        let incarnation = AdminStart::UNDER_QUORUM | flags;
        let start = AdminStart { incarnation, regime, ..zeroed() };
        venue.apply(Command::admin_start(SessionSlot::NONE, SeqNo(0), &start));
        venue.restart();
    };
    elect(&mut venue, AdminStart::HANDOVER, 1);
    venue.apply(Command::set_ack(&rule.into()));
    let kept = live_id(&venue);
    elect(&mut venue, flags, terms);
    assert_eq!(live_id(&venue), kept);
    venue.send(1, cancel_all(MassActionScope::AllOrders));
    venue.enter(1, limit(2, Side::Buy, 5));
    (live_id(&venue), venue.fast.machine().reached().1)
}

#[test]
fn ids_skip_only_after_a_failover_that_may_have_lost_reports() {
    let unskipped = (OrderId(2 << 32), ExecId(3));
    assert_eq!(ids_after_start(CopyRule::QUORUM, AdminStart::FAILOVER, 1), unskipped);
    assert_eq!(ids_after_start(CopyRule::LOCAL, AdminStart::HANDOVER, 1), unskipped);
    // The second leader may lack the first one's start, and must not repeat its ids either.
    let [first, second] =
        [1, 2].map(|terms| ids_after_start(CopyRule::LOCAL, AdminStart::FAILOVER, terms));
    assert_eq!([first.0, second.0], [1, 2].map(|terms| OrderId((2 + (terms << 18)) << 32)));
    assert!(first.1.0 > 1 << 40 && second.1.0 > first.1.0 + 1_000_000, "{first:?} {second:?}");
}
