//! The executor's requests for Ticks.
//!
//! A machine that works in steps does one step in each Tick, and wants the next at once. The
//! executor asks for it when the last is applied, so clients' records get in between.
//!
//! Inputs -> outputs: the time at which the machine wants a Tick -> the same, to the sequencer.
//! Invariants: every applied Tick is followed by a request, because the sequencer logs one Tick for
//! each request.
//! Limits: the outputs of [`STEPS_IN_RINGS`] steps wait ahead of a client's report.

use gavel_link::Writer;
use gavel_session::NEVER;
use gavel_types::{Index, Nanos};

/// Most steps whose reports or messages may wait in the rings. More than one, so that matching goes
/// on while the disk writes.
pub(super) const STEPS_IN_RINGS: usize = 16;

/// Counts of reports and of the feed's messages since the start.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Outputs {
    pub(super) reports: u64,
    pub(super) messages: u64,
}

#[derive(Debug)]
pub(super) struct TickRequests {
    ring: Writer<Nanos>,
    /// The time of the Tick that the sequencer was last asked for; `None` once that Tick is logged.
    told: Option<Nanos>,
    /// The newest Tick that was begun, until it is applied.
    tick: Option<Index>,
    /// The outputs that were made up to each of the last Ticks, oldest first.
    made: [Outputs; STEPS_IN_RINGS],
}

impl TickRequests {
    pub(super) fn new(ring: Writer<Nanos>) -> Self {
        Self { ring, told: Some(NEVER), tick: None, made: Default::default() }
    }

    /// Notes that the executor begins a Tick.
    pub(super) fn begin(&mut self, tick: Index) {
        self.tick = Some(tick);
    }

    /// Notes that the machine has applied the log up to `applied`, and has made these outputs.
    pub(super) fn follow(&mut self, applied: Index, made: Outputs) {
        if self.tick.take_if(|tick| *tick <= applied).is_some() {
            self.made.rotate_left(1);
            (self.made[STEPS_IN_RINGS - 1], self.told) = (made, None);
        }
    }

    /// Tells the sequencer when a Tick is wanted. `taken` counts the outputs that have left the
    /// rings. If the ring of requests is full, a later call sends the then current time: blocking
    /// could deadlock, because the sequencer waits for the executor.
    pub(super) fn ask(&mut self, tick_at: Nanos, taken: impl FnOnce() -> Outputs) {
        if self.told == Some(tick_at) || !self.ring.has_room(1) {
            return;
        }
        if tick_at == Nanos(0) {
            let (taken, oldest) = (taken(), self.made[0]);
            if taken.reports < oldest.reports || taken.messages < oldest.messages {
                return;
            }
        }
        self.told = Some(tick_at);
        self.ring.push(tick_at);
    }
}
