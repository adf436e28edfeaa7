//! One turn of a tile: which of its agents run, and in what order.
//!
//! Agents with input run in the order in which an order flows, so one turn takes it from its packet
//! to the appends and the write, and one from the deciding acknowledgement to its report. After
//! them runs at most one agent whose timer has expired.
//!
//! Invariants: an idle turn reads one clock, and calls no duty cycle.
//! Not here: when an agent is due (`Agent::due_at`); waiting between turns (idle_strategy.rs).

use gavel_contract::{AT_ONCE, Agent, NEVER, Now};
use gavel_types::Nanos;

/// The order of a turn. An agent of another name comes last.
const FLOW: [&str; 6] = ["gateway", "sequencer", "replicator", "journal", "executor", "egress"];
/// Where data flows against that order: when the first has worked, the second runs next. A standby
/// so writes an append and acknowledges it in the turn in which it has read it.
const BACKFLOWS: [(&str, &str); 2] = [("replicator", "sequencer"), ("journal", "replicator")];

/// What a turn has done, and when the next has something to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Turn {
    pub(super) work: usize,
    /// An agent has run. If it had no work, it may be polling for something that wakes no tile.
    pub(super) has_run: bool,
    /// The earliest timer of the agents without input (monotone).
    pub(super) timer_at: Nanos,
}

/// A tile's agents.
pub(super) struct Schedule {
    agents: Box<[Box<dyn Agent + Send>]>,
    /// For each agent, the one that [`BACKFLOWS`] puts behind it.
    backflows: Box<[Option<usize>]>,
}

impl Schedule {
    pub(super) fn new(mut agents: Vec<Box<dyn Agent + Send>>) -> Self {
        let rank = |name| FLOW.iter().position(|it| *it == name).unwrap_or(FLOW.len());
        agents.sort_by_key(|agent| rank(agent.name()));
        let backflow = |name| {
            let (_, to) = BACKFLOWS.iter().find(|(from, _)| *from == name)?;
            agents.iter().position(|agent| agent.name() == *to)
        };
        let backflows = agents.iter().map(|agent| backflow(agent.name())).collect();
        Self { agents: agents.into(), backflows }
    }

    /// Runs the agents that are due at `mono`. It calls `read_utc` once, and only if one is.
    #[inline]
    pub(super) fn turn(&mut self, mono: Nanos, read_utc: impl Fn() -> Nanos) -> Turn {
        let mut utc = None;
        let mut now = || Now { mono, utc: *utc.get_or_insert_with(&read_utc) };
        let mut work = 0;
        let mut timer = (NEVER, 0);
        for at in 0..self.agents.len() {
            match self.agents[at].due_at(mono) {
                AT_ONCE => work += self.run(at, now()),
                due_at if due_at < timer.0 => timer = (due_at, at),
                _ => {}
            }
        }
        let (timer_at, at) = timer;
        if timer_at <= mono {
            work += self.run(at, now());
        }
        Turn { work, has_run: utc.is_some(), timer_at }
    }

    #[inline(never)]
    fn run(&mut self, at: usize, now: Now) -> usize {
        let work = self.agents[at].duty_cycle(now);
        if work > 0
            && let Some(next) = self.backflows[at].map(|next| &mut self.agents[next])
            && next.due_at(now.mono) == AT_ONCE
        {
            return work + next.duty_cycle(now);
        }
        work
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;
    use std::sync::{Arc, Mutex};

    /// When each agent is due, and the agents that have run.
    type Shared = Arc<Mutex<(BTreeMap<&'static str, Nanos>, Vec<&'static str>)>>;

    /// An agent that gives input to the next of `way` each time it runs.
    struct Stage {
        name: &'static str,
        way: &'static [&'static str],
        shared: Shared,
    }

    impl Agent for Stage {
        fn name(&self) -> &'static str {
            self.name
        }

        fn due_at(&mut self, _: Nanos) -> Nanos {
            self.shared.lock().unwrap().0.get(self.name).copied().unwrap_or(NEVER)
        }

        fn duty_cycle(&mut self, _: Now) -> usize {
            let (due, ran) = &mut *self.shared.lock().unwrap();
            due.remove(self.name);
            ran.push(self.name);
            due.extend(self.way.get(ran.len()).map(|next| (*next, AT_ONCE)));
            1
        }
    }

    fn schedule(way: &'static [&'static str], due: &[(&'static str, u64)]) -> (Schedule, Shared) {
        let due = due.iter().map(|(name, at)| (*name, Nanos(*at))).collect();
        let shared = Shared::new(Mutex::new((due, Vec::new())));
        let stage = |name| Box::new(Stage { name, way, shared: shared.clone() }) as _;
        (Schedule::new(FLOW.into_iter().rev().map(stage).collect()), shared)
    }

    #[test]
    fn an_order_and_an_append_each_take_one_turn() {
        let append = &["replicator", "sequencer", "journal", "replicator", "executor", "egress"];
        for way in [&FLOW, append] {
            let (mut schedule, shared) = schedule(way, &[(way[0], 0)]);
            schedule.turn(Nanos(10), || Nanos(0));
            assert_eq!(shared.lock().unwrap().1, way);
        }
    }

    #[test]
    fn a_turn_runs_the_earliest_timer_only_and_after_the_input() {
        let due = [("gateway", 9), ("journal", 5), ("executor", 50), ("egress", 0)];
        let (mut schedule, shared) = schedule(&[], &due);
        schedule.turn(Nanos(10), || Nanos(0));
        assert_eq!(shared.lock().unwrap().1, ["egress", "journal"]);
        schedule.turn(Nanos(10), || Nanos(0));
        assert_eq!(shared.lock().unwrap().1, ["egress", "journal", "gateway"]);
        let idle = schedule.turn(Nanos(10), || panic!("an idle turn reads no second clock"));
        assert_eq!(idle, Turn { work: 0, has_run: false, timer_at: Nanos(50) });
    }
}
