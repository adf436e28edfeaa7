//! Polls the clock, the shadow and the disk from the main thread, for the node's health issues.

use super::clock_regression::ClockRegression;
use super::clock_step::ClockStep;
use super::lifecycle_messages;
use crate::admin::Service;
use crate::disk::deferred_error_drop::NoRoom;
use crate::observe::health_issues::Diagnosis;
use gavel_contract::Now;
use gavel_link::Reader;
use gavel_pipeline::{Handles, ShadowNews};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The state at the last poll.
pub(crate) struct Watch {
    /// The log store's disk-full messages.
    full_disk: Reader<NoRoom>,
    why: String,
    pub(crate) diagnosis: Arc<Diagnosis>,
    clock: ClockRegression,
    step: ClockStep,
}

impl Watch {
    /// The polling interval.
    pub(crate) const EVERY: Duration = Duration::from_millis(100);

    pub(crate) fn new(handles: &Handles, full_disk: Reader<NoRoom>, step: ClockStep) -> Self {
        let clock = ClockRegression::new(handles.recovered.last.time);
        Self { full_disk, why: String::new(), diagnosis: Arc::default(), clock, step }
    }

    /// Polls the clock, the shadow and the disk, and passes changes on to the diagnosis.
    pub(crate) fn poll(&mut self, handles: &mut Handles, now: Now, admin: Option<&Service>) {
        let now = self.step.poll(now);
        let known = self.diagnosis.facts();
        if self.step.ahead.is_some() != known.clock_ahead.is_some() {
            self.diagnosis.note(|facts| facts.clock_ahead = self.step.ahead);
        }
        admin.inspect(|admin| admin.tick(handles, now.utc));
        let behind = self.clock.poll(now);
        if behind != known.clock_behind {
            self.diagnosis.note(|facts| facts.clock_behind = behind);
        }
        while let Some(news) = handles.news.pop() {
            lifecycle_messages::shadow(&news);
            if matches!(news, ShadowNews::Repaired { .. }) {
                // Lock the executor's new memory. If locking is not allowed, that was reported at
                // startup.
                let _ = gavel_io::memory_locking::lock_no_more();
            }
            if matches!(news, ShadowNews::Stopped { .. }) {
                self.diagnosis.note(|facts| facts.has_shadow_stopped = true);
            }
            match news {
                ShadowNews::Snapshot { .. } => self.diagnosis.note(|it| it.snapshot_failure = None),
                ShadowNews::GaveUp { why, .. } | ShadowNews::Stopped { why } => {
                    self.diagnosis.note(|it| it.snapshot_failure = Some((Instant::now(), why)));
                }
                ShadowNews::Damaged { what } => self.diagnosis.note(|it| {
                    it.damage = Some(what);
                    it.damage_found += 1;
                }),
                ShadowNews::HistoryDamaged { .. } => self.diagnosis.note(|it| it.damage_found += 1),
                ShadowNews::DamageRepaired { .. } => self.diagnosis.note(|it| it.damage = None),
                _ => {}
            }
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
        let is_stopped = handles.intake.is_set();
        if is_stopped != known.intake_error.is_some() {
            self.diagnosis.note(|facts| facts.intake_error = is_stopped.then(|| self.why.clone()));
        }
    }
}
