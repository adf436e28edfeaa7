//! The `Agent` trait: one single-threaded stage of the pipeline.

use gavel_types::Nanos;

/// One sample of the clocks. The tile (the thread that runs agents in turn) takes one per agent
/// call.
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

    /// Does a bounded amount of work and returns how much it did (0 = idle). An agent on a hot tile
    /// never blocks, and never allocates after init. Housekeeping agents that do either document
    /// it.
    fn duty_cycle(&mut self, now: Now) -> usize;
}
