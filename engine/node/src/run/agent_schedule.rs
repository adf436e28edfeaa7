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

pub(super) type AnyAgent = Box<dyn Agent + Send>;

/// What a turn has done, and when the next has something to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Turn {
    pub(super) work: usize,
    /// An agent has run. If it had no work, it may be polling for something that wakes no tile.
    pub(super) has_run: bool,
    /// The earliest timer of the agents without input (monotone).
    pub(super) timer_at: Nanos,
}

/// A tile's agents. Their types are known, so that asking one costs no call.
pub(super) struct Schedule<G, S, R, J, X, E> {
    pub(super) gateway: Option<G>,
    pub(super) sequencer: Option<S>,
    pub(super) replicator: Option<R>,
    pub(super) journal: Option<J>,
    pub(super) executor: Option<X>,
    pub(super) egress: Option<E>,
    pub(super) feed: Option<AnyAgent>,
}

/// A [`Schedule`] for agents of any type.
pub(super) type AnySchedule = Schedule<AnyAgent, AnyAgent, AnyAgent, AnyAgent, AnyAgent, AnyAgent>;

impl<G, S, R, J, X, E> Default for Schedule<G, S, R, J, X, E> {
    fn default() -> Self {
        Self {
            gateway: None,
            sequencer: None,
            replicator: None,
            journal: None,
            executor: None,
            egress: None,
            feed: None,
        }
    }
}

/// A [`Schedule`], whatever the types of its agents.
pub(super) trait Turns: Sized {
    /// Takes out the agents of these names. `None` if it has none of them.
    fn split_off(&mut self, names: &[&str]) -> Option<Self>;

    fn set_feed(&mut self, feed: AnyAgent);

    fn has_executor(&self) -> bool;

    /// Runs the agents that are due at `mono`. It calls `read_utc` once, and only if one is.
    fn turn(&mut self, mono: Nanos, read_utc: impl Fn() -> Nanos) -> Turn;
}

impl<G: Agent, S: Agent, R: Agent, J: Agent, X: Agent, E: Agent> Turns
    for Schedule<G, S, R, J, X, E>
{
    fn split_off(&mut self, names: &[&str]) -> Option<Self> {
        let mut has_any = false;
        let mut is_named = |name| {
            has_any |= names.contains(&name);
            names.contains(&name)
        };
        let taken = Self {
            gateway: self.gateway.take_if(|it| is_named(it.name())),
            sequencer: self.sequencer.take_if(|it| is_named(it.name())),
            replicator: self.replicator.take_if(|it| is_named(it.name())),
            journal: self.journal.take_if(|it| is_named(it.name())),
            executor: self.executor.take_if(|it| is_named(it.name())),
            egress: self.egress.take_if(|it| is_named(it.name())),
            feed: self.feed.take_if(|it| is_named(it.name())),
        };
        has_any.then_some(taken)
    }

    fn set_feed(&mut self, feed: AnyAgent) {
        self.feed = Some(feed);
    }

    fn has_executor(&self) -> bool {
        self.executor.is_some()
    }

    #[inline(always)]
    fn turn(&mut self, mono: Nanos, read_utc: impl Fn() -> Nanos) -> Turn {
        let mut turn = Runner { mono, read_utc, utc: None, work: 0 };
        let mut timer = Timer { at: NEVER, agent: 0 };
        turn.offer(&mut self.gateway, mono, |at| timer.note(at, 0));
        turn.offer(&mut self.sequencer, mono, |at| timer.note(at, 1));
        // At a standby data flows backwards twice, so that it writes an append and acknowledges it
        // in the turn in which it has read it.
        if turn.offer(&mut self.replicator, mono, |at| timer.note(at, 2)) {
            turn.offer(&mut self.sequencer, mono, drop);
        }
        if turn.offer(&mut self.journal, mono, |at| timer.note(at, 3)) {
            turn.offer(&mut self.replicator, mono, drop);
        }
        turn.offer(&mut self.executor, mono, |at| timer.note(at, 4));
        turn.offer(&mut self.egress, mono, |at| timer.note(at, 5));
        turn.offer(&mut self.feed, mono, |at| timer.note(at, 6));
        if timer.at <= mono {
            core::hint::cold_path();
            match timer.agent {
                0 => turn.run_timer(&mut self.gateway),
                1 => turn.run_timer(&mut self.sequencer),
                2 => turn.run_timer(&mut self.replicator),
                3 => turn.run_timer(&mut self.journal),
                4 => turn.run_timer(&mut self.executor),
                5 => turn.run_timer(&mut self.egress),
                _ => turn.run_timer(&mut self.feed),
            }
        }
        Turn { work: turn.work, has_run: turn.utc.is_some(), timer_at: timer.at }
    }
}

/// The earliest timer so far, and its agent's place in the turn.
struct Timer {
    at: Nanos,
    agent: usize,
}

impl Timer {
    #[inline(always)]
    fn note(&mut self, at: Nanos, agent: usize) {
        if at < self.at {
            *self = Self { at, agent };
        }
    }
}

/// Runs the duty cycles of one turn.
struct Runner<F> {
    mono: Nanos,
    read_utc: F,
    utc: Option<Nanos>,
    work: usize,
}

impl<F: Fn() -> Nanos> Runner<F> {
    /// Runs an agent if it has input, and otherwise notes its timer. True if it had work.
    #[inline(always)]
    fn offer(
        &mut self,
        agent: &mut Option<impl Agent>,
        mono: Nanos,
        note: impl FnOnce(Nanos),
    ) -> bool {
        let Some(agent) = agent else { return false };
        match agent.due_at(mono) {
            AT_ONCE => self.run(agent),
            due_at => {
                note(due_at);
                false
            }
        }
    }

    #[inline(always)]
    fn run_timer(&mut self, agent: &mut Option<impl Agent>) {
        agent.iter_mut().for_each(|agent| _ = self.run(agent));
    }

    #[inline(never)]
    fn run(&mut self, agent: &mut impl Agent) -> bool {
        let utc = match self.utc {
            Some(utc) => utc,
            None => self.read_utc(),
        };
        let work = agent.duty_cycle(Now { mono: self.mono, utc });
        self.work += work;
        work > 0
    }

    #[inline(never)]
    fn read_utc(&mut self) -> Nanos {
        *self.utc.insert((self.read_utc)())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;
    use std::sync::{Arc, Mutex};

    const FLOW: [&str; 6] = ["gateway", "sequencer", "replicator", "journal", "executor", "egress"];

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

    fn schedule(
        way: &'static [&'static str],
        due: &[(&'static str, u64)],
    ) -> (AnySchedule, Shared) {
        let due = due.iter().map(|(name, at)| (*name, Nanos(*at))).collect();
        let shared = Shared::new(Mutex::new((due, Vec::new())));
        let [gateway, sequencer, replicator, journal, executor, egress] =
            FLOW.map(|name| Some(Box::new(Stage { name, way, shared: shared.clone() }) as _));
        let feed = None;
        (Schedule { gateway, sequencer, replicator, journal, executor, egress, feed }, shared)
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
