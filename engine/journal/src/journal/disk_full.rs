//! Retries block writes that failed on a full disk.
//!
//! A write into a pre-written segment can still need space: on a copy-on-write file system (btrfs),
//! when blocks are shared with a copy (XFS after `cp`), or after a quota was lowered.
//!
//! Inputs -> outputs: refusals of the store -> the same writes again, every `full_retry_ms`.
//! Invariants: a block keeps its position, its buffer and its bytes until it is written. While it
//! waits, no other block is begun and intake is stopped.
//! Limits: at most all blocks in flight wait for a retry.
//! Not here: a write or a sync that failed for another reason, which is final.

use super::Journal;
use gavel_contract::{LogStore, LogWrite};
use gavel_types::Nanos;

/// Whether the write of a block in flight found the disk full.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Refused {
    Never,
    /// The write was refused at this time, and waits for a retry.
    At(Nanos),
    /// The write was refused earlier, and its retry is in flight.
    Before,
}

impl<S: LogStore> Journal<S> {
    pub(super) fn found_no_room(&mut self, write: LogWrite, now: Nanos) {
        let block = self.in_flight.iter_mut().find(|block| block.write == write);
        let block = block.expect("what is refused was in flight");
        assert!(!block.completed, "a write that is done is not refused");
        self.refused += usize::from(block.refused == Refused::Never);
        block.refused = Refused::At(now);
    }

    /// Retries the refused writes whose delay has passed.
    pub(super) fn write_again(&mut self, now: Nanos) -> usize {
        if self.refused == 0 {
            return 0;
        }
        let mut work = 0;
        for block in &mut self.in_flight {
            if let Refused::At(when) = block.refused
                && now.since(when) >= self.retry_after.0
            {
                block.refused = Refused::Before;
                self.store.submit(block.write);
                work += 1;
            }
        }
        work
    }
}
