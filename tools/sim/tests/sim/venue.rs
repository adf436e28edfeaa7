//! Runs each profile of a venue for at least one seed, and on until the events that the profile is
//! meant to cause were seen.

use crate::run_until_seen;
use gavel_sim::venue::PROFILES;

// Checks a profile's runs against the rules SAFETY 6 and 25.
fn holds(test: &str, wanted: &[&str]) {
    let name = format!("venue-{}", test.replace('_', "-"));
    run_until_seen(&name, 1, wanted, |outcome| {
        assert!(outcome.commands >= 5_000 && outcome.recovered_ns.is_some(), "{name}");
        assert_eq!(outcome.injected.len() >= 5, test != "calm", "{name}");
        // SAFETY 8: a report names the acknowledgement rule that its record met.
        let met = |rule: &str| outcome.sights.0.contains_key(rule);
        assert!(test.ends_with("local") || !met("met local"), "{name}");
        assert!(test != "quorum" || !met("met held"), "{name}");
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
            let tested = [$(stringify!($name)),+].map(|it| format!("venue-{}", it.replace('_', "-")));
            assert!(PROFILES.iter().map(|profile| profile.name).eq(tested));
        }
    };
}

profiles! {
    quorum: ["met quorum", "a snapshot is installed"],
    five: ["met quorum"],
    held: ["met held"],
    local: ["met local"],
    members: ["member_change"],
    diverge: ["repaired in place", "a peer's difference is located"],
    grey: ["impair"],
    partial: [
        "the primary fails a duty", "all fail a duty alike",
        "only clients reach the order address", "both standbys lose the order address"
    ],
    unreachable: [
        "the primary's order link fails beside an unreachable standby",
        "the primary's feed fails beside an unreachable standby",
        "the lead is transferred beside an unreachable standby"
    ],
    poison: [
        "a poison record kills a node", "a record is voided",
        "an operator opens what a void has closed"
    ],
    builds: [
        "a member without the bug is down at a void",
        "a member without the bug is out of reach at a void",
        "a fixed build gets past the record", "RolledBack"
    ],
    upgrade: ["upgrade_rules"],
    hardware: ["lost_write"],
    restore: ["a backup is restored"],
    calm: ["met quorum"],
    disks: ["misdirected", "lost_tail"],
    cascades: ["flaps", "transfer_cut", "lost_change", "usurp", "interregnum", "crash_unsynced"],
    anew: ["begin_anew", "RolledBack"],
    stopped: ["flagged one-lease"],
    stopped_local: ["flagged one-lease", "RolledBack"],
    clocks: ["flagged one-lease"],
    operators: ["change applied", "change Outdated", "a bust is told", "an instrument is told"],
    operators_local: ["change applied", "met local"],
    feed: ["itch Executed", "itch Cross", "wide Broken", "re-request Answered"],
    feed_local: ["itch Added", "met local"],
    feed_upgrade: ["itch Added", "upgrade_rules"],
    products: [
        "a trade below zero", "step Specify", "step Sift", "step Split", "step Limit",
        "step Position", "step Reprice", "a snapshot is installed"
    ],
    ledger: [
        "a fill is settled", "a fill is reversed", "a balance is told", "a transfer is repeated",
        "transfer Complete Done", "transfer Move Done", "a snapshot is installed"
    ],
    shipped: ["met quorum"],
    memory: ["met memory", "met held"],
    memory_crashes: ["met memory", "RolledBack"],
    memory_members: ["met memory", "met quorum"],
    bypass: ["met quorum", "appends take both lanes", "a loss is probed"],
    bypass_local: ["met local", "appends take both lanes", "a loss is probed"],
    quotes: ["a mass quote is answered", "a protection trips", "NotApplied"],
    quotes_local: ["a mass quote is answered", "met local"]
}
