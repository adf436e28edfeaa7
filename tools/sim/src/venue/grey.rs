//! Grey failures: the primary still sends heartbeats, but its disk stalls or its clock jumps.
//!
//! Invariants: another member serves within [`REPLACED_NS`], after [`TERMS_MAX`] elections at most.
//! Not here: that the wrong time stays out of the log (check.rs).
//! Source: SAFETY 14, 21.

use super::fault_schedule::{Hit, Timed};
use super::world::{MS, World};
use crate::shared::check::{Verdict, Violation};
use gavel_types::Term;

const REPLACED_NS: u64 = 4_000 * MS;
const TERMS_MAX: u64 = 3;
/// Long enough for the impaired member to be willing to lead again.
const RECOVERY_NS: u64 = 10_000 * MS;
const JUMP_NS: i64 = 86_400_000 * MS as i64;

impl World {
    pub(super) fn impair(&mut self, hit: Hit) -> Option<()> {
        let (at, primary) = self.primary()?;
        let term = primary.replicator.raft().term();
        let until = self.time() + REPLACED_NS;
        let mut others = self.members.iter().filter_map(|member| member.process.as_ref());
        if others.any(|it| it.replicator.status().impairment.is_some()) {
            return None;
        }
        match hit.draw % 4 {
            0 => self.members[at].skew_ns = JUMP_NS,
            1 => self.members[at].skew_ns = -JUMP_NS,
            _ => self.set_stalled(at, true),
        }
        self.agenda.extend([(until, Timed::Replaced(at, term)), (until, Timed::RepairDisk(at))]);
        self.faults_end = until + RECOVERY_NS;
        Some(())
    }

    pub(super) fn check_replaced(&mut self, at: usize, term: Term) -> Verdict {
        self.members[at].skew_ns = 0;
        let now = self.primary().map(|(place, it)| (place, it.replicator.raft().term()));
        // Check only while faults are injected. Afterwards the primary may stay: the log may be
        // idle, and clocks are corrected.
        if self.is_storm && now.is_none_or(|(place, now)| place == at || now.0 > term.0 + TERMS_MAX)
        {
            let what = format!("node {} was impaired in term {term}; now serves {now:?}", at + 1);
            return Err(Violation::new("grey", what));
        }
        Ok(())
    }
}
