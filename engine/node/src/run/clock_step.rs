//! Reports forward steps (jumps) of the wall clock, and remembers them across a restart. The
//! sequencer *holds back* such a step: until it has lasted a while, the log keeps to the *trusted*
//! time, which is the clock's time without the step.
//!
//! Inputs -> outputs: clock samples -> the UTC that the log follows; the file [`NAME`].
//! Invariants: the file exists only while a step is held back. It relates UTC to `CLOCK_BOOTTIME`,
//! so it counts only until the host boots again.
//! Limits: the log follows a step at once if it happens while no node runs, or between the last
//! check and a crash.
//! Source: SAFETY 21.

use crate::events::event;
use gavel_contract::Now;
use gavel_io::clock::lease_clocks;
use gavel_pipeline::StepGuard;
use gavel_types::Nanos;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The file in the data directory that holds the host's boot id, and the trusted UTC at which the
/// host booted (ns).
const NAME: &str = "clock-step";
const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";

pub(crate) struct ClockStep {
    /// A copy of the sequencer's filter of clock steps, which holds back the same steps.
    guard: StepGuard,
    file: PathBuf,
    /// How far the clock is ahead of the UTC that the log follows.
    pub(crate) ahead: Option<Duration>,
    /// The trusted time at the last call of `poll`.
    trusted: Now,
}

impl ClockStep {
    /// Makes the sequencer's guard go on holding back a step that the last process held back.
    pub(crate) fn resume(data: &Path, guard: &mut StepGuard, now: Now) -> Self {
        let file = data.join(NAME);
        let trusted = Now { utc: kept_utc(&file).unwrap_or(now.utc).min(now.utc), ..now };
        guard.trust(trusted);
        let mut own = Self { guard: guard.clone(), file, ahead: None, trusted };
        own.poll(now);
        own.keep();
        own
    }

    /// Returns `now` with the UTC that the log follows.
    pub(crate) fn poll(&mut self, now: Now) -> Now {
        let trusted = Now { utc: self.guard.utc(now), ..now };
        let ahead =
            (trusted.utc < now.utc).then(|| Duration::from_nanos(now.utc.since(trusted.utc)));
        let expected = Nanos(self.trusted.utc.0 + now.mono.since(self.trusted.mono));
        let jump = Duration::from_nanos(trusted.utc.since(expected));
        let before = std::mem::replace(&mut self.ahead, ahead);
        self.trusted = trusted;
        if before.is_some_and(|step| ahead.is_none() && jump > step / 2) {
            event!(
                ClockStepped,
                "the clock's step of {jump:.1?} has lasted, and the log's time follows it: \
                 whatever was due in between happens now"
            );
        }
        if before.is_some() != ahead.is_some() {
            self.keep();
        }
        trusted
    }

    /// Saves a held-back step, or removes the file if there is none. If the write fails, a restart
    /// follows the step at once.
    fn keep(&self) {
        let _ = match self.ahead {
            Some(_) => fs::read_to_string(BOOT_ID).and_then(|id| {
                let booted = self.trusted.utc.since(lease_clocks().boot);
                fs::write(&self.file, format!("{} {booted}\n", id.trim()))
            }),
            None => fs::remove_file(&self.file),
        };
    }
}

/// The current UTC according to the clock that the previous process trusted.
fn kept_utc(file: &Path) -> Option<Nanos> {
    let text = fs::read_to_string(file).ok()?;
    let (id, booted) = text.strip_suffix('\n')?.split_once(' ')?;
    let utc = booted.parse::<u64>().ok()?.checked_add(lease_clocks().boot.0)?;
    (id == fs::read_to_string(BOOT_ID).ok()?.trim()).then_some(Nanos(utc))
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY_S: u64 = 86_400;

    fn at(mono_s: u64, later_s: u64) -> Now {
        let ns = |seconds| Nanos(seconds * 1_000_000_000);
        Now { mono: ns(mono_s), utc: ns(20_000 * DAY_S + later_s) }
    }

    #[test]
    fn a_step_just_before_a_restart_is_still_held_back_and_followed_if_it_lasts() {
        let data = tempfile::tempdir().unwrap();
        let mut first = ClockStep::resume(data.path(), &mut StepGuard::default(), at(0, 0));
        assert_eq!(first.poll(at(1, DAY_S)), at(1, 1));
        let mut sequencers = StepGuard::default();
        let mut second = ClockStep::resume(data.path(), &mut sequencers, at(0, DAY_S));
        assert!(sequencers.utc(at(0, DAY_S)) < at(0, DAY_S / 2).utc && second.ahead.is_some());
        assert_eq!(second.poll(at(10, DAY_S + 10)), at(10, DAY_S + 10));
        let third = ClockStep::resume(data.path(), &mut StepGuard::default(), at(0, 2 * DAY_S));
        assert_eq!(third.ahead, None, "the time in which no node ran has passed");
    }
}
