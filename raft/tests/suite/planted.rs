//! Checks that random traces find every planted bug, and prints which checker found it.
//!
//! A trace that ends in a failed assertion of the core does not count.

use gavel_raft::Mutation;
use gavel_raft::memory::{Trace, Violation};
use std::panic::{AssertUnwindSafe, catch_unwind};

/// Most seeds that are tried for one bug.
const SEEDS_MAX: u64 = 2_000;

/// Events of a trace.
const EVENTS: u64 = 1_500;

/// Returns the first seed at which a checker detects the bug, and the violation.
fn hunt(mutation: Mutation) -> Option<(u64, Violation)> {
    (0..SEEDS_MAX).find_map(|seed| {
        let mut trace = Trace::new(seed, Some(mutation));
        match catch_unwind(AssertUnwindSafe(|| trace.run(EVENTS))) {
            Ok(Err(violation)) => Some((seed, violation)),
            Ok(Ok(())) | Err(_) => None,
        }
    })
}

#[test]
fn every_planted_bug_is_found_by_a_checker() {
    let mut missed = Vec::new();
    println!("{:<20} {:>5}  {:<24} said", "planted", "seeds", "checker");
    for mutation in Mutation::ALL {
        let name = format!("{mutation:?}");
        match hunt(mutation) {
            Some((seed, Violation { rule, what })) => {
                println!("{name:<20} {:>5}  {rule:<24} {what}", seed + 1);
            }
            None => {
                println!("{name:<20} {:>5}", "-");
                missed.push(mutation);
            }
        }
    }
    assert!(missed.is_empty(), "not found: {missed:?}");
}
