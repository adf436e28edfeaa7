//! One valid history, worked out by hand, and faults planted in it.

use super::Outcome::{Accepted, Cancelled, Filled, TooLate, Unexpected};
use super::{Action, History, Outcome, Read, Report, Request, Session, check};

fn fill(id: u64, price: u64, qty: u64) -> Outcome {
    Filled { id, price, qty }
}

/// A request's id is also its index and the time at which it is sent.
fn session(requests: &[(u64, Action)], reports: &[(u64, Outcome)]) -> Session {
    let request = |&(id, action)| Request { id, sent_ns: id, action };
    let report = |(number, &(index, outcome))| Report {
        number,
        index,
        sender_term: 1 + index / 30,
        not_before_ns: index + 1,
        received_ns: index + 2,
        outcome,
    };
    Session {
        requests: requests.iter().map(request).collect(),
        reports: (1..).zip(reports).map(report).collect(),
    }
}

fn read(index: u64, bids: &[(u64, u64)], asks: &[(u64, u64)]) -> Read {
    let bids = bids.to_vec();
    let asks = asks.to_vec();
    Read { node: 1, sent_ns: index + 3, received_ns: index + 4, index, bids, asks }
}

fn valid() -> History {
    let buy = |price, qty| Action::Order { is_buy: true, price, qty };
    let sell = |price, qty| Action::Order { is_buy: false, price, qty };
    let cancel = |order| Action::Cancel { order };
    let first = session(
        &[(10, sell(8, 5)), (20, sell(7, 2)), (50, cancel(10)), (60, cancel(20)), (90, sell(5, 3))],
        &[
            (10, Accepted { id: 10 }),
            (20, Accepted { id: 20 }),
            (40, fill(20, 7, 2)),
            (40, fill(10, 8, 1)),
            (50, Cancelled { id: 50 }),
            (60, TooLate { id: 60 }),
            (90, Accepted { id: 90 }),
            (90, fill(90, 5, 1)),
        ],
    );
    let second = session(
        &[(30, sell(7, 3)), (40, buy(8, 6)), (70, buy(4, 1)), (80, buy(5, 1))],
        &[
            (30, Accepted { id: 30 }),
            (40, Accepted { id: 40 }),
            (40, fill(40, 7, 2)),
            (40, fill(40, 7, 3)),
            (40, fill(30, 7, 3)),
            (40, fill(40, 8, 1)),
            (70, Accepted { id: 70 }),
            (80, Accepted { id: 80 }),
            (90, fill(80, 5, 1)),
        ],
    );
    let reads = vec![
        read(95, &[(4, 1)], &[(5, 2)]),
        read(30, &[], &[(7, 5), (8, 5)]),
        read(40, &[], &[(8, 4)]),
        read(82, &[(5, 1), (4, 1)], &[]),
        read(0, &[], &[]),
    ];
    History { sessions: vec![first, second], reads }
}

#[track_caller]
fn names(words: &str, plant: impl FnOnce(&mut History)) {
    let mut history = valid();
    plant(&mut history);
    let fault = check(&history).unwrap_err();
    assert!(fault.contains(words), "{fault}");
}

/// Plants a fault in the first session's reports, and hides it from the check of their numbers.
#[track_caller]
fn names_in_reports(words: &str, plant: impl FnOnce(&mut Vec<Report>)) {
    names(words, |history| {
        let reports = &mut history.sessions[0].reports;
        plant(reports);
        (1..).zip(reports).for_each(|(number, report)| report.number = number);
    });
}

#[test]
fn valid_histories_pass() {
    assert_eq!(check(&History::default()), Ok(()));
    assert_eq!(check(&valid()), Ok(()));
}

#[test]
fn a_self_trade_may_fill_either_side_first() {
    let mut history = valid();
    history.sessions[1].reports[3].outcome = fill(30, 7, 3);
    history.sessions[1].reports[4].outcome = fill(40, 7, 3);
    assert_eq!(check(&history), Ok(()));
}

#[test]
fn equal_times_are_concurrent() {
    let mut history = valid();
    history.sessions[0].requests[0].sent_ns = 12;
    (history.reads[1].sent_ns, history.reads[1].received_ns) = (42, 42);
    let report = &mut history.sessions[0].reports[1];
    report.not_before_ns = 32;
    report.received_ns = 35;
    assert_eq!(check(&history), Ok(()));
}

#[test]
fn faults_of_delivery_are_named() {
    names("gap or repeat", |h| h.sessions[0].reports[2].number = 2);
    names("gap or repeat", |h| h.sessions[0].reports[7].number = 9);
    names("two requests at one index", |h| h.sessions[1].reports[0].index = 20);
    names_in_reports("never answered", |r| r.truncate(6));
    names_in_reports("answered twice", |r| r.insert(1, r[0]));
    names_in_reports("ahead of an earlier request", |r| r[0].outcome = r[1].outcome);
    names_in_reports("never sent", |r| r[0].outcome = Accepted { id: 1 });
    names_in_reports("index goes back", |r| r[1].index = 9);
    names_in_reports("unexpected report", |r| r[2].outcome = Unexpected);
}

#[test]
fn faults_of_matching_are_named() {
    names_in_reports("missing report", |r| r.truncate(7));
    names_in_reports("missing report", |r| r[7].index = 91);
    names_in_reports("extra report", |r| r.insert(3, r[3]));
    names_in_reports("extra report", |r| r.push(r[7]));
    names_in_reports("wrong report", |r| r.swap(2, 3));
    names_in_reports("wrong report", |r| r.swap(6, 7));
    names_in_reports("wrong report", |r| r[2].outcome = fill(20, 8, 2));
    names_in_reports("wrong report", |r| r[2].outcome = fill(20, 7, u64::MAX));
    names_in_reports("wrong report", |r| r[4].outcome = TooLate { id: 50 });
    names_in_reports("wrong report", |r| r[5].outcome = Cancelled { id: 60 });
    names("wrong report", |h| h.sessions[1].reports[4].outcome = fill(40, 7, 3));
    names("reuses the id", |h| {
        h.sessions[0].requests[1].id = 10;
        h.sessions[0].reports[1].outcome = Accepted { id: 10 };
    });
}

#[test]
fn faults_of_real_time_are_named() {
    names("real time", |h| h.sessions[1].reports[0].index = 15);
    names("real time", |h| h.sessions[0].requests[0].sent_ns = 13);
    names("real time", |h| (h.reads[2].sent_ns, h.reads[2].received_ns) = (38, 39));
    names("before it was sent", |h| h.reads[0].sent_ns = 100);
    names_in_reports("before it was sent", |r| r[0].not_before_ns = 13);
}

#[test]
fn faults_of_reads_are_named() {
    names("stale read", |h| (h.reads[1].sent_ns, h.reads[1].received_ns) = (43, 44));
    names("stale read", |h| {
        h.reads.push(Read { index: 94, ..read(99, &[(4, 1)], &[(5, 2)]) });
    });
    names("wrong read", |h| h.reads[0].asks.clear());
    names("wrong read", |h| h.reads[2].asks[0].1 = 5);
    names("wrong read", |h| h.reads[3].bids.reverse());
}

#[test]
fn overlapping_primaries_are_named() {
    names_in_reports("two primaries", |r| r[4].sender_term = 1);
    names_in_reports("two primaries", |r| r[0].sender_term = 9);
}
