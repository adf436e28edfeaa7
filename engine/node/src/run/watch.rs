//! Watches the node from a thread that may block, and passes what changed to its diagnosis.

use super::clock_regression::{ClockRegression, ClockWarning};
use super::clock_step::ClockStep;
use super::messages;
use crate::admin::Service;
use crate::disk::disk_full::NoRoom;
use crate::observe::diagnosis::Diagnosis;
use gavel_contract::Now;
use gavel_link::{Flag, Reader};
use gavel_pipeline::{Handles, ShadowNews};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The state at the last poll.
pub(crate) struct Watch {
    intake: Flag,
    /// The log store's disk-full messages.
    full_disk: Reader<NoRoom>,
    why: String,
    is_stopped: bool,
    pub(crate) diagnosis: Arc<Diagnosis>,
    clock: ClockRegression,
    step: ClockStep,
}

impl Watch {
    /// The polling interval.
    pub(crate) const EVERY: Duration = Duration::from_millis(100);

    pub(crate) fn new(handles: &Handles, full_disk: Reader<NoRoom>, step: ClockStep) -> Self {
        let intake = handles.intake.clone();
        let clock = ClockRegression::new(handles.recovered.last.time);
        Self {
            intake,
            full_disk,
            why: String::new(),
            is_stopped: false,
            diagnosis: Arc::default(),
            clock,
            step,
        }
    }

    /// Polls the clock, the shadow and the disk, and passes changes on to the diagnosis.
    pub(crate) fn poll(&mut self, handles: &mut Handles, now: Now, admin: Option<&Service>) {
        let now = self.step.poll(now);
        if self.step.ahead.is_some() != self.diagnosis.facts().clock_ahead.is_some() {
            self.diagnosis.note(|facts| facts.clock_ahead = self.step.ahead);
        }
        admin.inspect(|admin| admin.tick(handles, now.utc));
        if let Some(warning) = self.clock.poll(now) {
            let behind = if let ClockWarning::Behind(by) = warning { Some(by) } else { None };
            self.diagnosis.note(|facts| facts.clock_behind = behind);
        }
        while let Some(news) = handles.news.pop() {
            messages::shadow(&news);
            if matches!(news, ShadowNews::Repaired { .. }) {
                // Lock the executor's new memory. If locking is not allowed, that was reported at
                // startup.
                let _ = gavel_io::memory::lock_no_more();
            }
            let failure = match news {
                ShadowNews::Snapshot { .. } => None,
                ShadowNews::GaveUp { why, .. } | ShadowNews::Stopped { why } => {
                    Some((Instant::now(), why))
                }
                ShadowNews::Damaged { what } => {
                    self.diagnosis.note(|facts| {
                        (facts.damage, facts.damage_found) = (Some(what), facts.damage_found + 1);
                    });
                    continue;
                }
                ShadowNews::DamageRepaired { .. } => {
                    self.diagnosis.note(|facts| facts.damage = None);
                    continue;
                }
                _ => continue,
            };
            self.diagnosis.note(|facts| facts.snapshot_failure = failure);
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
        let is_stopped = self.intake.is_set();
        if std::mem::replace(&mut self.is_stopped, is_stopped) != is_stopped {
            self.diagnosis.note(|facts| facts.intake_error = is_stopped.then(|| self.why.clone()));
        }
    }
}
