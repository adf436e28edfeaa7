//! Runs replicators on three nodes, with stubs for the rest of each node, and checks that they keep
//! one log under faults.
#![allow(clippy::unwrap_used, reason = "a test says what it expects by failing")]

mod world;

use gavel_contract::AckRule;
use gavel_replication::Mutation;
use world::{Begins, Seen, World};

const SEEDS: u64 = 12;

/// The planted bugs that these tests find; the simulator finds the others.
const BUGS: [Mutation; 11] = [
    Mutation::SendsBeforeVote,
    Mutation::LeaseVoidedLate,
    Mutation::TailNotArchived,
    Mutation::TruncationNotAwaited,
    Mutation::FoundsAlone,
    Mutation::ServesAlone,
    Mutation::ServesTooFew,
    Mutation::MembersNotKept,
    Mutation::RuleBeforeCommit,
    Mutation::ExposureUnwritten,
    Mutation::OneCopyLess,
];

/// Runs one simulation. A panic is returned as an error.
fn run(
    seed: u64,
    rule: AckRule,
    begins: Begins,
    mutation: Option<Mutation>,
) -> Result<Seen, String> {
    let world = World::new(seed, rule, begins, mutation);
    std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| world.run()))
        .unwrap_or_else(|_| Err("an assertion".to_owned()))
}

fn weather(rule: AckRule, begins: Begins) -> Vec<Seen> {
    let (mut seen, mut failed) = (Vec::new(), Vec::new());
    for seed in 1..=SEEDS {
        match run(seed, rule, begins, None) {
            Ok(one) => seen.push(one),
            Err(why) => failed.push(format!("seed {seed}: {why}")),
        }
    }
    assert!(failed.is_empty(), "under {rule:?}, {begins:?}:\n{}", failed.join("\n"));
    seen
}

fn total(seen: &[Seen], of: impl Fn(&Seen) -> usize) -> usize {
    seen.iter().map(of).sum()
}

// Raft 5.4; SAFETY 11: one log, nothing committed is lost, one lease holder at a time.
#[test]
fn under_quorum_no_acknowledged_record_is_lost() {
    let seen = weather(AckRule::Quorum, Begins::Given);
    assert!(total(&seen, |seen| seen.acknowledged) > 10_000, "clients were answered: {seen:?}");
    assert!(total(&seen, |seen| seen.leaders) > 2 * SEEDS as usize, "leaders changed: {seen:?}");
    assert_eq!(total(&seen, |seen| seen.orphans), 0);
    // SAFETY 15: nothing is lost with wiped disks and snapshot installs either.
    assert!(total(&seen, |seen| seen.wiped) > 0, "disks were lost: {seen:?}");
    assert!(total(&seen, |seen| seen.restored as usize) > 0, "snapshots were sent: {seen:?}");
}

#[test]
fn nodes_without_a_log_found_one_cluster() {
    let seen = weather(AckRule::Quorum, Begins::Founding(None));
    assert!(total(&seen, |seen| seen.acknowledged) > 10_000, "clients were answered: {seen:?}");
}

// The first order of a new cluster is as safe as any other.
#[test]
fn a_new_cluster_outlives_its_founder() {
    for seed in 1..=SEEDS {
        for log_of in [None, Some(2)] {
            let world = World::new(seed, AckRule::Quorum, Begins::Founding(log_of), None);
            world.outlives_its_founder().unwrap_or_else(|why| panic!("seed {seed}: {why}"));
        }
    }
}

// SAFETY 16: what a single node acknowledged is the beginning of the cluster's log.
#[test]
fn a_single_nodes_log_becomes_the_start_of_the_clusters_log() {
    let seen = weather(AckRule::Quorum, Begins::Founding(Some(2)));
    assert!(total(&seen, |seen| seen.acknowledged) > 10_000, "clients were answered: {seen:?}");
}

#[test]
fn under_held_one_log_is_kept() {
    let seen = weather(AckRule::Held, Begins::Given);
    assert!(total(&seen, |seen| seen.acknowledged) > 10_000, "clients were answered: {seen:?}");
}

// SAFETY 7: the loss is bounded, and lost records are archived before truncation.
#[test]
fn under_local_what_is_lost_is_in_an_archive() {
    let seen = weather(AckRule::Local, Begins::Given);
    assert!(total(&seen, |seen| seen.orphans) > 0, "some tail was lost: {seen:?}");
    assert!(total(&seen, |seen| seen.cuts as usize) > 0, "some process began anew: {seen:?}");
}

// SAFETY 6, 7: each report is released under the rule in force at its index, across leader changes
// and crashes.
#[test]
fn a_changed_rule_applies_from_its_record_on() {
    for rule in [AckRule::Quorum, AckRule::Local] {
        let seen = weather(rule, Begins::Changing);
        assert!(total(&seen, |seen| seen.acknowledged) > 10_000, "clients were answered: {seen:?}");
        assert!(total(&seen, |seen| seen.rules) > 2 * SEEDS as usize, "rules changed: {seen:?}");
        assert!(total(&seen, |seen| seen.leaders) > 2 * SEEDS as usize, "leaders changed");
    }
}

/// True if a planted bug makes some simulation violate an invariant. A panic does not count.
fn is_found(mutation: Mutation) -> bool {
    let find = |seed: u64| {
        if mutation == Mutation::ServesTooFew {
            let begins = Begins::Founding(None);
            return World::new(seed, AckRule::Quorum, begins, Some(mutation))
                .outlives_its_founder()
                .is_err();
        }
        let worlds = match mutation {
            Mutation::FoundsAlone | Mutation::ServesAlone | Mutation::MembersNotKept => [
                (AckRule::Quorum, Begins::Founding(None)),
                (AckRule::Quorum, Begins::Founding(Some(3))),
            ],
            Mutation::RuleBeforeCommit | Mutation::ExposureUnwritten | Mutation::OneCopyLess => {
                [(AckRule::Quorum, Begins::Changing), (AckRule::Local, Begins::Changing)]
            }
            _ => [(AckRule::Local, Begins::Given), (AckRule::Quorum, Begins::Given)],
        };
        worlds.into_iter().any(|(rule, begins)| {
            let found = run(seed, rule, begins, Some(mutation));
            found.is_err_and(|why| why != "an assertion")
        })
    };
    (1..=SEEDS).any(find)
}

#[test]
fn planted_bugs_are_found() {
    let missed: Vec<Mutation> = BUGS.into_iter().filter(|bug| !is_found(*bug)).collect();
    assert!(missed.is_empty(), "{missed:?}");
}

// Raft thesis 6.4; SAFETY 9.
#[test]
fn a_leader_whose_clock_stood_still_answers_no_read_by_its_lease() {
    let world = World::new(1, AckRule::Quorum, Begins::Given, None);
    assert_eq!(world.confirms_a_read(), Ok(()));
}
