//! The executor's requests for timer records.
//!
//! A machine that works in steps does one step in each timer record, and wants the next at once.
//! The executor asks for it when the last is applied, so clients' records get in between.
//!
//! Inputs -> outputs: the time at which the machine wants a timer record -> a request to the
//! sequencer.
//! Invariants: every applied timer record is followed by a request, because the sequencer logs one
//! timer record for each request.
//! Limits: a client's report queues behind the outputs of at most [`STEPS_IN_RINGS`] steps.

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
pub(super) struct TimerRequests {
    ring: Writer<Nanos>,
    /// The time of the timer record that the sequencer was last asked for; `None` once that timer
    /// record is logged.
    told: Option<Nanos>,
    /// The index of the timer record that the executor has begun and not finished.
    tick: Option<Index>,
    /// The counts of outputs at the end of each recent timer record, oldest first.
    made: [Outputs; STEPS_IN_RINGS],
}

impl TimerRequests {
    pub(super) fn new(ring: Writer<Nanos>) -> Self {
        Self { ring, told: Some(NEVER), tick: None, made: Default::default() }
    }

    /// Notes that the executor begins a timer record.
    pub(super) fn begin(&mut self, tick: Index) {
        self.tick = Some(tick);
    }

    /// Notes that the machine has applied the log up to `applied`, and has made these outputs.
    #[inline]
    pub(super) fn follow(&mut self, applied: Index, made: Outputs) {
        if self.tick.take_if(|tick| *tick <= applied).is_some() {
            self.made.rotate_left(1);
            (self.made[STEPS_IN_RINGS - 1], self.told) = (made, None);
        }
    }

    /// Asks the sequencer for a timer record at `tick_at`. `taken` counts the outputs that egress
    /// and the feed have consumed. If the ring of requests is full, the request is left to a later
    /// call: blocking could deadlock, because the sequencer waits for the executor. Returns false
    /// if it is left.
    pub(super) fn ask(&mut self, tick_at: Nanos, taken: impl FnOnce() -> Outputs) -> bool {
        if self.told == Some(tick_at) {
            return true;
        }
        if !self.ring.has_room(1) {
            return false;
        }
        if tick_at == Nanos(0) {
            let taken = taken();
            let oldest = self.made[0];
            if taken.reports < oldest.reports || taken.messages < oldest.messages {
                return false;
            }
        }
        self.told = Some(tick_at);
        self.ring.push(tick_at);
        true
    }
}
