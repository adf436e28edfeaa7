//! Gives agents their turns as a tile does, and checks the turns that a tile would skip.
//!
//! An agent that is not due is skipped, so a timer or an input that `due_at` forgets shows as a
//! lack of progress. Every other such turn is run all the same, and must do nothing: no work, no
//! change of a link, and no call of a port that has an effect.
//!
//! Not here: which agent is next (each world's scheduler).

use super::check::Violation;
use super::crash::CrashPoint;
use gavel_contract::{AT_ONCE, Agent, Now};
use std::collections::BTreeMap;

/// Most pieces of periodic work that follow each other before other agents run and time passes.
const PIECES_MAX: usize = 8;

/// The turns of one process's agents.
#[derive(Debug, Default)]
pub(crate) struct Turns {
    /// By agent: its skipped turns, and UTC minus the monotone time at its last duty cycle.
    agents: BTreeMap<&'static str, (u64, u64)>,
    /// The first skipped turn that has done something.
    pub(crate) violation: Option<Violation>,
}

impl Turns {
    /// Runs an agent if it is due, and returns its work.
    pub(crate) fn give(&mut self, agent: &mut dyn Agent, now: Now, ports: &CrashPoint) -> usize {
        let (skipped, utc_offset) = self.agents.entry(agent.name()).or_default();
        let offset = now.utc.0.wrapping_sub(now.mono.0);
        if agent.due_at(now.mono) <= now.mono {
            *utc_offset = offset;
            let mut work = agent.duty_cycle(now);
            for _ in 1..PIECES_MAX {
                let due_at = agent.due_at(now.mono);
                if due_at == AT_ONCE || due_at > now.mono || ports.is_dead() {
                    break;
                }
                work += agent.duty_cycle(now);
            }
            return work;
        }
        *skipped += 1;
        // A clock that was set forward brings timers in UTC nearer, which a tile notices later.
        let was_clock_set = offset.wrapping_sub(*utc_offset).cast_signed() > 1;
        if skipped.is_multiple_of(2) || was_clock_set {
            return 0;
        }
        let effects = || (gavel_link::changes(), ports.calls());
        let before = effects();
        let work = agent.duty_cycle(now);
        let after = effects();
        if work > 0 || after != before {
            let what = format!(
                "{} was not due, but did {work} work, changed {} links and called {} ports",
                agent.name(),
                after.0 - before.0,
                after.1 - before.1
            );
            self.violation.get_or_insert(Violation::new("skipped-turn", what));
        }
        work
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_contract::NEVER;
    use gavel_link::{Reader, ring};
    use gavel_types::Nanos;

    /// Takes from a ring without counting that as work.
    struct Taker {
        ring: Reader<u8>,
        looks_at_ring: bool,
    }

    impl Agent for Taker {
        fn name(&self) -> &'static str {
            "taker"
        }

        fn due_at(&mut self, _: Nanos) -> Nanos {
            if self.looks_at_ring && !self.ring.is_empty() { AT_ONCE } else { NEVER }
        }

        fn duty_cycle(&mut self, _: Now) -> usize {
            self.ring.pop();
            0
        }
    }

    #[test]
    fn an_agent_that_forgets_an_input_is_found() {
        for looks_at_ring in [true, false] {
            let (mut writer, ring) = ring(2);
            writer.push(1);
            let mut agent = Taker { ring, looks_at_ring };
            let mut turns = Turns::default();
            for _ in 0..4 {
                turns.give(
                    &mut agent,
                    Now { mono: Nanos(1), utc: Nanos(1) },
                    &CrashPoint::default(),
                );
            }
            assert_eq!(turns.violation.is_none(), looks_at_ring);
        }
    }
}
