//! The `Agent` trait: one single-threaded stage of the pipeline.

use alloc::boxed::Box;
use gavel_types::Nanos;

/// The answer of [`Agent::due_at`] while input waits.
pub const AT_ONCE: Nanos = Nanos(0);
/// The time of a timer that is not set.
pub const NEVER: Nanos = Nanos(u64::MAX);

/// One sample of the clocks. The tile (the thread that runs agents in turn) takes one per turn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Now {
    /// Monotone time since an arbitrary origin: timeouts, keep-alive.
    pub mono: Nanos,
    /// UTC since the Unix epoch, for timestamps. It may step; the sequencer keeps stamps monotonic.
    pub utc: Nanos,
}

/// The clock port. Only tiles and I/O code hold one; agents are handed [`Now`].
pub trait Clock {
    /// Samples both clocks.
    fn now(&self) -> Now;
}

/// A single-threaded part of the pipeline, driven by a tile or by the simulator.
pub trait Agent {
    /// Name in topologies, logs and metrics.
    fn name(&self) -> &'static str;

    /// The monotone time from which a duty cycle may do something. A tile skips the agent until
    /// then, and the simulator checks that this loses nothing.
    ///
    /// It is [`AT_ONCE`] while input waits, or while the agent waits for something that it must
    /// poll, such as room in a socket. Otherwise it is the time of the earliest timer. A tile asks
    /// in every turn, so the answer takes a few loads and no system call.
    fn due_at(&mut self, _now: Nanos) -> Nanos {
        AT_ONCE
    }

    /// True if an agent that comes later in the turn has left input that must not wait for the next
    /// turn.
    fn has_feedback(&mut self, now: Nanos) -> bool {
        self.due_at(now) == AT_ONCE
    }

    /// Publishes the agent's metrics. `busy_ns` is the total length of the turns in which it had
    /// work.
    fn publish_metrics(&mut self, _now: Nanos, _busy_ns: u64) {}

    /// Does a bounded amount of work and returns how much it did (0 = idle). An agent on a hot tile
    /// never blocks, and never allocates after init. Housekeeping agents that do either document
    /// it.
    fn duty_cycle(&mut self, now: Now) -> usize;
}

impl<A: Agent + ?Sized> Agent for Box<A> {
    fn name(&self) -> &'static str {
        (**self).name()
    }

    fn due_at(&mut self, now: Nanos) -> Nanos {
        (**self).due_at(now)
    }

    fn has_feedback(&mut self, now: Nanos) -> bool {
        (**self).has_feedback(now)
    }

    fn publish_metrics(&mut self, now: Nanos, busy_ns: u64) {
        (**self).publish_metrics(now, busy_ns);
    }

    fn duty_cycle(&mut self, now: Now) -> usize {
        (**self).duty_cycle(now)
    }
}
