//! Ends the process when a write of the log fails (ARCHITECTURE.md, invariant 7).

use crate::events::{self, event};
use crate::exit;
use crate::start::ready_file::ReadyFile;
use gavel_contract::{Agent, LogStore, Now, StoreFault};
use gavel_io::allocation_guard;
use gavel_journal::Journal;
use gavel_types::Nanos;
use std::sync::Arc;

/// Wraps the journal so that a storage fault ends the process at once, from the journal's thread.
pub(crate) struct FailStop<S: LogStore>(pub(crate) Journal<S>, pub(crate) Arc<ReadyFile>);

impl<S: LogStore> Agent for FailStop<S> {
    fn name(&self) -> &'static str {
        self.0.name()
    }

    #[inline(always)]
    fn due_at(&mut self, now: Nanos) -> Nanos {
        self.0.due_at(now)
    }

    #[inline(always)]
    fn duty_cycle(&mut self, now: Now) -> usize {
        let work = self.0.duty_cycle(now);
        if let Some(fault) = self.0.fault() {
            fail_stop(fault, &self.1);
        }
        work
    }
}

#[cold]
fn fail_stop(fault: &StoreFault, ready: &ReadyFile) -> ! {
    allocation_guard::mark_cold();
    ready.remove();
    event!(
        WriteFailed,
        "{fault}. A failed write of the log is never retried, because its data may or may not be \
         on the disk. The node exits; what was acknowledged is durable. Check the disk, then \
         start again: recovery finds the end of the log."
    );
    events::finish();
    std::process::exit(i32::from(exit::STORAGE));
}
