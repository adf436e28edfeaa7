//! One turn of a tile: which of its agents run, and in what order.
//!
//! Agents with input run in the order in which an order flows, so one turn takes it from its packet
//! to the appends and the write, and one from the deciding acknowledgement to its report. After
//! them runs at most one agent whose timer has expired, or whose metrics are due.
//!
//! Invariants: an idle turn reads one clock, and calls no duty cycle.
//! Not here: when an agent is due (`Agent::due_at`); waiting between turns (idle_strategy.rs).

use super::metrics_timer::{MetricsTimer, PLACES};
use gavel_contract::{AT_ONCE, Agent, Now};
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
    pub(super) metrics: MetricsTimer,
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
            metrics: MetricsTimer::default(),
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
            metrics: MetricsTimer::default(),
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
        let mut turn = Runner { mono, read_utc, utc: None, work: 0, worked: 0 };
        let mut timer = Timer { at: self.metrics.due_at, place: PLACES };
        turn.offer::<0>(&mut self.gateway, mono, &mut timer);
        turn.offer::<1>(&mut self.sequencer, mono, &mut timer);
        // At a standby data flows backwards twice, so that it writes an append and acknowledges it
        // in the turn in which it has read it.
        if turn.offer::<2>(&mut self.replicator, mono, &mut timer) {
            turn.offer_feedback::<1>(&mut self.sequencer, mono);
        }
        if turn.offer::<3>(&mut self.journal, mono, &mut timer) {
            turn.offer_feedback::<2>(&mut self.replicator, mono);
        }
        turn.offer::<4>(&mut self.executor, mono, &mut timer);
        turn.offer::<5>(&mut self.egress, mono, &mut timer);
        turn.offer::<6>(&mut self.feed, mono, &mut timer);
        if timer.at <= mono {
            core::hint::cold_path();
            let metrics = (timer.place == PLACES).then(|| self.metrics.take(mono));
            let busy_ns = metrics.map(|(_, busy_ns)| busy_ns);
            match metrics.map_or(timer.place, |(place, _)| place) {
                0 => turn.run_timer::<0>(&mut self.gateway, busy_ns),
                1 => turn.run_timer::<1>(&mut self.sequencer, busy_ns),
                2 => turn.run_timer::<2>(&mut self.replicator, busy_ns),
                3 => turn.run_timer::<3>(&mut self.journal, busy_ns),
                4 => turn.run_timer::<4>(&mut self.executor, busy_ns),
                5 => turn.run_timer::<5>(&mut self.egress, busy_ns),
                _ => turn.run_timer::<6>(&mut self.feed, busy_ns),
            }
        }
        self.metrics.on_turn(mono, turn.worked);
        Turn { work: turn.work, has_run: turn.utc.is_some(), timer_at: timer.at }
    }
}

/// The earliest timer so far, and its agent's place in the turn, or [`PLACES`] for the metrics.
struct Timer {
    /// Never [`AT_ONCE`], so one comparison passes over most agents.
    at: Nanos,
    place: usize,
}

/// Runs the duty cycles of one turn.
struct Runner<F> {
    mono: Nanos,
    read_utc: F,
    utc: Option<Nanos>,
    work: usize,
    /// Bit n is set if the agent in place n has had work.
    worked: u8,
}

impl<F: Fn() -> Nanos> Runner<F> {
    /// Runs an agent if it has input, and otherwise notes its timer. True if it had work.
    #[inline(always)]
    fn offer<const PLACE: usize>(
        &mut self,
        agent: &mut Option<impl Agent>,
        mono: Nanos,
        timer: &mut Timer,
    ) -> bool {
        let Some(agent) = agent else { return false };
        match agent.due_at(mono) {
            at if at >= timer.at => false,
            AT_ONCE => self.run::<PLACE>(agent),
            at => {
                *timer = Timer { at, place: PLACE };
                false
            }
        }
    }

    #[inline(always)]
    fn offer_feedback<const PLACE: usize>(&mut self, agent: &mut Option<impl Agent>, mono: Nanos) {
        if let Some(agent) = agent
            && agent.has_feedback(mono)
        {
            self.run::<PLACE>(agent);
        }
    }

    /// Runs an agent without input. With `busy_ns`, it then publishes its metrics.
    #[inline(always)]
    fn run_timer<const PLACE: usize>(
        &mut self,
        agent: &mut Option<impl Agent>,
        busy_ns: Option<u64>,
    ) {
        let Some(agent) = agent else { return };
        self.run::<PLACE>(agent);
        if let Some(busy_ns) = busy_ns {
            agent.publish_metrics(self.mono, busy_ns);
        }
    }

    #[inline(never)]
    fn run<const PLACE: usize>(&mut self, agent: &mut impl Agent) -> bool {
        let utc = match self.utc {
            Some(utc) => utc,
            None => self.read_utc(),
        };
        let work = agent.duty_cycle(Now { mono: self.mono, utc });
        if work > 0 {
            self.work += work;
            self.worked |= 1 << PLACE;
        }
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
    use gavel_contract::NEVER;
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
        let mut schedule = Schedule {
            gateway,
            sequencer,
            replicator,
            journal,
            executor,
            egress,
            ..Schedule::default()
        };
        schedule.metrics.due_at = NEVER;
        (schedule, shared)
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
