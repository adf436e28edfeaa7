//! Records the start and end of each agent's busy duty cycles.
//!
//! Off without `--trace FILE`: tracing costs two clock reads a cycle.

use gavel_api::lock;
use gavel_contract::{Agent, Now};
use gavel_io::clock::SystemClock;
use gavel_types::Nanos;
use std::path::Path;
use std::sync::{Arc, Mutex};

/// Most cycles recorded for one agent; later ones are dropped.
const CYCLES_MAX: usize = 1 << 20;

/// The start and the end of a cycle with work (monotone, ns), and its agent's name.
type Cycle = (u64, u64, &'static str);

/// Collects the recorded duty cycles of each traced agent when that agent is dropped.
#[derive(Clone)]
pub(crate) struct Trace {
    cycles: Arc<Mutex<Vec<Cycle>>>,
    clock: SystemClock,
}

/// An agent whose cycles are timed, if there is a trace.
pub(crate) struct Traced<A: Agent> {
    agent: A,
    cycles: Vec<(u64, u64)>,
    trace: Option<Trace>,
}

impl Trace {
    pub(crate) fn new(clock: &SystemClock) -> Self {
        Self { cycles: Arc::default(), clock: clock.clone() }
    }

    /// Writes a line `agent,start_ns,end_ns` for every cycle, in the order of their starts.
    pub(crate) fn write(&self, path: &Path) -> std::io::Result<()> {
        let mut cycles = lock(&self.cycles);
        cycles.sort_unstable();
        let lines = cycles.iter().map(|(start, end, name)| format!("{name},{start},{end}\n"));
        std::fs::write(path, lines.collect::<String>())
    }
}

impl<A: Agent> Traced<A> {
    pub(crate) fn new(agent: A, trace: Option<&Trace>) -> Self {
        let cycles = Vec::with_capacity(trace.map_or(0, |_| CYCLES_MAX));
        Self { agent, cycles, trace: trace.cloned() }
    }

    /// The monotone time, if there is a trace.
    #[inline(always)]
    fn time(&self) -> Option<u64> {
        let trace = self.trace.as_ref()?;
        core::hint::cold_path();
        Some(trace.clock.mono().0)
    }
}

impl<A: Agent> Agent for Traced<A> {
    fn name(&self) -> &'static str {
        self.agent.name()
    }

    #[inline(always)]
    fn due_at(&mut self, now: Nanos) -> Nanos {
        self.agent.due_at(now)
    }

    #[inline(always)]
    fn has_feedback(&mut self, now: Nanos) -> bool {
        self.agent.has_feedback(now)
    }

    fn publish_metrics(&mut self, now: Nanos, busy_ns: u64) {
        self.agent.publish_metrics(now, busy_ns);
    }

    #[inline(always)]
    fn duty_cycle(&mut self, now: Now) -> usize {
        let start = self.time();
        let work = self.agent.duty_cycle(now);
        if let Some(start) = start.filter(|_| work > 0 && self.cycles.len() < CYCLES_MAX) {
            self.cycles.extend(self.time().map(|end| (start, end)));
        }
        work
    }
}

impl<A: Agent> Drop for Traced<A> {
    fn drop(&mut self) {
        if let Some(trace) = &self.trace {
            let named = self.cycles.iter().map(|(start, end)| (*start, *end, self.agent.name()));
            lock(&trace.cycles).extend(named);
        }
    }
}
