//! Records the start and end of each agent's busy duty cycles.
//!
//! Off without `--trace FILE`: tracing costs two clock reads a cycle.

use gavel_api::lock;
use gavel_contract::{Agent, Clock, Now};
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

/// An agent whose cycles are timed.
pub(crate) struct Traced<A: Agent> {
    agent: A,
    cycles: Vec<(u64, u64)>,
    trace: Trace,
}

impl Trace {
    pub(crate) fn new(clock: &SystemClock) -> Self {
        Self { cycles: Arc::default(), clock: clock.clone() }
    }

    pub(crate) fn of<A: Agent>(&self, agent: A) -> Traced<A> {
        Traced { agent, cycles: Vec::with_capacity(CYCLES_MAX), trace: self.clone() }
    }

    /// Writes a line `agent,start_ns,end_ns` for every cycle, in the order of their starts.
    pub(crate) fn write(&self, path: &Path) -> std::io::Result<()> {
        let mut cycles = lock(&self.cycles);
        cycles.sort_unstable();
        let lines = cycles.iter().map(|(start, end, name)| format!("{name},{start},{end}\n"));
        std::fs::write(path, lines.collect::<String>())
    }
}

impl<A: Agent> Agent for Traced<A> {
    fn name(&self) -> &'static str {
        self.agent.name()
    }

    fn due_at(&mut self, now: Nanos) -> Nanos {
        self.agent.due_at(now)
    }

    fn duty_cycle(&mut self, now: Now) -> usize {
        let start = self.trace.clock.now().mono.0;
        let work = self.agent.duty_cycle(now);
        if work > 0 && self.cycles.len() < CYCLES_MAX {
            self.cycles.push((start, self.trace.clock.now().mono.0));
        }
        work
    }
}

impl<A: Agent> Drop for Traced<A> {
    fn drop(&mut self) {
        let named = self.cycles.iter().map(|(start, end)| (*start, *end, self.agent.name()));
        lock(&self.trace.cycles).extend(named);
    }
}
