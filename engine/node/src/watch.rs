//! Watches the node from a thread that may block, and tells the operator what changed.

use crate::admin::Service;
use crate::say;
use crate::set_back::SetBack;
use crate::store::NoRoom;
use gavel_contract::Now;
use gavel_link::{Flag, Reader};
use gavel_pipeline::{Handles, ShadowNews};
use std::time::{Duration, Instant};

/// The state at the last poll.
pub(crate) struct Watch {
    intake: Flag,
    /// What the store says of a full disk.
    full_disk: Reader<NoRoom>,
    why: String,
    stopped: Option<Instant>,
    clock: SetBack,
}

impl Watch {
    /// How often it looks.
    pub(crate) const EVERY: Duration = Duration::from_millis(100);

    pub(crate) fn new(handles: &Handles, full_disk: Reader<NoRoom>) -> Self {
        let intake = handles.intake.clone();
        let clock = SetBack::new(handles.recovered.last.time);
        Self { intake, full_disk, why: String::new(), stopped: None, clock }
    }

    /// Says what changed since the last look. A full disk and a clock that was set back are said
    /// even by a quiet node.
    pub(crate) fn look(&mut self, handles: &mut Handles, now: Now, admin: Option<&Service>) {
        admin.inspect(|admin| admin.tick(handles));
        if let Some(told) = self.clock.look(now) {
            say::clock(told);
        }
        while let Some(news) = handles.news.pop() {
            say::shadow(&news);
            if matches!(news, ShadowNews::Repaired { .. }) {
                // The executor has new memory. If locking is refused, the start has said so.
                let _ = gavel_io::memory::lock_no_more();
            }
            admin.inspect(|admin| admin.note(&news));
        }
        while let Some(what) = self.full_disk.pop() {
            self.why = match what {
                NoRoom::Segment(text) => text,
                NoRoom::Write(write) => format!(
                    "no space left for {} bytes at {} of segment {}. The segment is \
                     preallocated, but overwriting it needs new blocks (copy-on-write, or blocks \
                     shared with a copy), or a quota is reached",
                    write.len_bytes, write.offset_bytes, write.segment.0
                ),
            };
        }
        let stopped = self.intake.is_set();
        match (self.stopped, stopped) {
            (None, true) => {
                self.stopped = Some(Instant::now());
                say::event!(
                    IntakeStopped,
                    "INTAKE STOPPED: no room on the disk for more of the log. Nothing acknowledged is at risk; clients wait. Make room: intake resumes by \
                     itself. Durable up to record {}. The system says: {}",
                    handles.durable.read().index,
                    self.why
                );
            }
            (Some(since), false) => {
                self.stopped = None;
                say::event!(IntakeResumed, "intake resumed after {:.1?}", since.elapsed());
            }
            _ => {}
        }
    }
}
