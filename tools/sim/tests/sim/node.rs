//! A few seeds of each profile of a single node, and failures of its storage calls.

use crate::{passed, run_until_seen, trial};
use gavel_contract::StoreFaultKind;
use gavel_sim::Trial;
use gavel_sim::node::{PROFILES, Profile};
use gavel_sim::shared::countdown::FailCall;

/// Runs a profile until all `wanted` events were seen. Each run must have enough load and faults.
fn holds(name: &str, wanted: &[&str]) {
    let is_calm = Profile::named(name).unwrap().faults.is_empty();
    run_until_seen(name, 3, wanted, |outcome| {
        assert!(outcome.elapsed_ns >= 60_000_000_000 && outcome.commands >= 5_000, "{name}");
        assert!(is_calm || outcome.injected.len() >= 5, "{name}: {:?}", outcome.faults);
    });
}

macro_rules! profiles {
    ($($name:ident: $wanted:expr),+) => {
        $(#[test]
        fn $name() {
            holds(stringify!($name), &$wanted);
        })+

        #[test]
        fn every_profile_has_its_test() {
            let tested = [$(stringify!($name)),+, "day", "countdown"];
            assert!(PROFILES.iter().map(|profile| profile.name).eq(tested));
        }
    };
}

profiles! {
    storm: [
        "Retransmission", "IntakeStatus", "sent again", "a torn block is cut", "intake stops",
        "a start from a snapshot", "a start from an older snapshot", "disconnected: ShuttingDown",
        "AnswerTimeout"
    ],
    calm: ["BusinessReject", "Trade", "MarketData", "MassAction", "Status", "a snapshot"],
    crash: ["a start from a snapshot"],
    clients: [
        "NotApplied", "a session finishes", "another session", "disconnected: PeerClosed",
        "disconnected: KeepaliveTimeout", "AlreadyEstablished", "KeepaliveTimeout"
    ],
    single: ["Trade"],
    tight: ["RetransmitReject", "HistoryLost", "a snapshot given up", "disconnected: SlowReader"],
    tls: ["a record of TLS", "Retransmission", "sent again", "a start from a snapshot"]
}

#[test]
fn a_day_of_sessions() {
    let outcome = passed(&trial("day", 1));
    assert!(outcome.elapsed_ns >= 24 * 3_600_000_000_000, "{}", outcome.elapsed_ns);
    for what in ["another session", "a session finishes", "a start from a snapshot", "sent again"] {
        assert!(outcome.sights.0.contains_key(what), "{what}: {:?}", outcome.sights);
    }
}

/// Every kind of storage call.
const STORAGE_CALLS: &[&str] = &[
    "listing the segments",
    "reading the log",
    "following the log",
    "preparing a segment",
    "writing a block",
    "listing files",
    "reading a file",
    "making a file",
    "appending to a file",
    "syncing a file",
    "renaming a file",
    "removing a file",
    "syncing the directory",
];

/// Fails the first, a middle and the last call of each kind. `--countdown` fails every call.
#[test]
fn every_kind_of_storage_call_may_fail() {
    // These short runs make every kind of call.
    for whole in [4, 6].map(|seed| trial("countdown", seed)) {
        let calls = passed(&whole).storage_calls;
        for what in STORAGE_CALLS {
            let numbered = (1..).zip(&calls).filter(|(_, it)| *it == what);
            let numbers: Vec<u64> = numbered.map(|(call, _)| call).collect();
            assert!(!numbers.is_empty(), "seed {} never calls: {what}", whole.seed);
            for call in [0, numbers.len() / 2, numbers.len() - 1].map(|nth| numbers[nth]) {
                for kind in [StoreFaultKind::Io, StoreFaultKind::Full] {
                    let failing = Trial { fails: Some(FailCall { call, kind }), ..whole.clone() };
                    assert_eq!(passed(&failing).storage_calls[call as usize - 1], *what);
                }
            }
        }
    }
}
