//! When an answer may leave: the operator's rule, what a session may ask for beyond it, and what is
//! stamped on what leaves.
//!
//! ```text
//! Local < Held < Quorum: a session is answered under the world's rule, or under a stronger one
//! ```
//!
//! Inputs -> outputs: a world's random numbers -> its operator's choice; a client -> its session's.
//! Not here: how far each rule lets answers go, which the simulator takes from the product
//! (gavel-replication, `release`); the lease (node.rs), what must hold of it (promise.rs).
//! Source: SAFETY 6, 7.

pub use gavel_contract::{AckBounds, AckRule};
use gavel_raft::{ClusterGeneration, LogId};
pub use gavel_replication::release::{Exposure, Released};
use gavel_types::Random;
use gavel_types::Term;

/// The operator's choice.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Policy {
    /// The weakest rule of any session.
    pub rule: AckRule,
    /// The bounds of `local`.
    pub bounds: AckBounds,
}

/// Orders leaders for a client, which ignores answers from older ones (SAFETY 8, 16).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Reign {
    /// The cluster's generation.
    pub generation: ClusterGeneration,
    /// The sender's term.
    pub term: Term,
}

/// What is stamped on an answer when it leaves.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Stamp {
    /// The sender's generation and term.
    pub reign: Reign,
    /// The rule that was met.
    pub rule: AckRule,
    /// The record that led to it; part of the answer itself.
    pub record: LogId,
}

impl Policy {
    /// One for a world.
    pub fn new(rule: AckRule, random: &mut Random) -> Self {
        if rule == AckRule::Quorum {
            return Self::default();
        }
        // Small, so that worlds reach them.
        let records = [4, 8, 16][random.index(3)];
        let age_ns = [5_000_000, 20_000_000, 60_000_000][random.index(3)];
        Self { rule, bounds: AckBounds { records, age_ns } }
    }

    /// What the session of a client at this place asks for.
    #[must_use]
    pub fn of_session(&self, place: usize) -> AckRule {
        let asks = match place % 6 {
            2 | 5 => AckRule::Quorum,
            4 => AckRule::Held,
            _ => AckRule::Local,
        };
        asks.max(self.rule)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_session_is_never_answered_below_the_operators_rule() {
        for rule in [AckRule::Local, AckRule::Held, AckRule::Quorum] {
            let policy = Policy { rule, ..Policy::default() };
            assert!((0..6).all(|place| policy.of_session(place) >= rule));
        }
    }
}
