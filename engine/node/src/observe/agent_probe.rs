//! A wrapper around a hot agent that publishes its counters.
//!
//! Inputs -> outputs: duty cycles -> a [`Sample`] in a ring, whenever the tile asks for one.
//! Invariants: no lock, allocation or system call; a sample that finds no room is skipped.
//! Not here: what each agent's sample holds (hot_thread_counters.rs).

use gavel_contract::{AT_ONCE, Agent, Now};
use gavel_link::{Reader, Writer, ring};
use gavel_types::Nanos;

/// The ring's capacity: more than the samples published between two polls by the main thread.
const RING_SLOTS: usize = 8;

/// Reads one kind of agent, on that agent's thread.
pub(crate) trait Observer<A> {
    type Counts;
    /// If true, `after_cycle` runs even while the admin API is off.
    const IS_NEEDED: bool = false;

    /// Runs after every duty cycle, so it must cost a few instructions when nothing is due.
    fn after_cycle(&mut self, agent: &A, now: Nanos);

    /// True while [`Observer::after_cycle`] has work of its own, such as a query to answer.
    #[inline]
    fn has_input(&self) -> bool {
        false
    }

    fn sample(&mut self, agent: &mut A, now: Nanos) -> Self::Counts;
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Sample<T> {
    pub(crate) at: Nanos,
    /// Total length of the turns in which the agent had work.
    pub(super) busy_ns: u64,
    pub(crate) counts: T,
}

/// An observer that is not attached to its agent yet.
pub(crate) struct Probe<O, T> {
    observer: O,
    samples: Writer<Sample<T>>,
    is_on: bool,
}

/// The reading end of a probe.
pub(crate) struct Feed<T> {
    samples: Reader<Sample<T>>,
    pub(crate) last: Sample<T>,
}

pub(super) fn probe<O, T: Default>(observer: O, is_on: bool) -> (Probe<O, T>, Feed<T>) {
    let (writer, samples) = ring(RING_SLOTS);
    (Probe { observer, samples: writer, is_on }, Feed { samples, last: Sample::default() })
}

impl<T> Feed<T> {
    pub(crate) fn drain(&mut self, mut each: impl FnMut(&Sample<T>)) {
        while let Some(sample) = self.samples.pop() {
            each(&sample);
            self.last = sample;
        }
    }
}

impl<O, T> Probe<O, T> {
    pub(crate) fn attach<A>(self, agent: A) -> Probed<A, O, T> {
        Probed { agent, probe: self }
    }
}

pub(crate) struct Probed<A, O, T> {
    agent: A,
    probe: Probe<O, T>,
}

impl<A: Agent, O: Observer<A, Counts = T>, T> Agent for Probed<A, O, T> {
    fn name(&self) -> &'static str {
        self.agent.name()
    }

    #[inline(always)]
    fn due_at(&mut self, now: Nanos) -> Nanos {
        if self.probe.observer.has_input() { AT_ONCE } else { self.agent.due_at(now) }
    }

    #[inline(always)]
    fn has_feedback(&mut self, now: Nanos) -> bool {
        self.agent.has_feedback(now)
    }

    #[cold]
    fn publish_metrics(&mut self, now: Nanos, busy_ns: u64) {
        if self.probe.samples.has_room(1) {
            let counts = self.probe.observer.sample(&mut self.agent, now);
            self.probe.samples.push(Sample { at: now, busy_ns, counts });
        }
    }

    #[inline(always)]
    fn duty_cycle(&mut self, now: Now) -> usize {
        let work = self.agent.duty_cycle(now);
        let own_work = usize::from(self.probe.observer.has_input());
        if self.probe.is_on || O::IS_NEEDED {
            self.probe.observer.after_cycle(&self.agent, now.mono);
        }
        work + own_work
    }
}
