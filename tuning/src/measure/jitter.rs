//! Measures how much time a thread loses to interruptions on one CPU, and their causes.
//!
//! Inputs -> outputs: a CPU, how long, what counts as a gap -> the gaps, and what happened
//! meanwhile.
//! Invariants: the thread only reads the clock, so any gap above the threshold is an interruption.
//! Limits: a gap is seen to the cost of one reading, some tens of nanoseconds.
//! Source: the idea is that of sysjitter and of the kernel's osnoise tracer.

use super::causes::{Cause, Counters};
use super::joined;
use anyhow::{Context, Result};
use gavel_io::clock::SystemClock;
use gavel_io::cpu;
use hdrhistogram::Histogram;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Longest gap that is told apart from longer ones.
const GAP_NS_MAX: u64 = 10_000_000_000;

/// The interruptions (gaps) that a spinning thread saw on one CPU.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Jitter {
    pub(super) cpu: usize,
    /// The duration of the measurement.
    pub(super) watched_ns: u64,
    /// Gaps at or above the threshold.
    pub(super) gaps: u64,
    /// The total length of the gaps.
    pub(super) lost_ns: u64,
    /// The median gap.
    pub(super) p50_ns: u64,
    /// The 99th percentile of the gaps.
    pub(super) p99_ns: u64,
    /// The longest gap.
    pub(super) max_ns: u64,
    /// How many gaps there were from each power of two nanoseconds to the next.
    pub(super) by_length: Vec<(u64, u64)>,
    /// Time in which the thread could have run, and another one did.
    pub(super) waited_ns: u64,
    /// Time that the hypervisor gave to others.
    pub(super) steal_ns: u64,
    /// What else happened on the CPU.
    pub(super) causes: Vec<Cause>,
}

/// Watches one CPU.
///
/// # Errors
/// If this process may not run there.
pub(super) fn watch(cpu: usize, duration: Duration, threshold_ns: u64) -> Result<Jitter> {
    let thread = std::thread::Builder::new().name(format!("jitter-{cpu}"));
    let spinning = thread.spawn(move || -> Result<Jitter> {
        cpu::pin_current(cpu)?;
        let mut gaps = Histogram::<u64>::new_with_max(GAP_NS_MAX, 3)?;
        let before = Counters::read(cpu);
        let (watched_ns, lost_ns) = spin(duration, threshold_ns, &mut gaps);
        let after = Counters::read(cpu);
        let each = gaps.iter_log(1, 2.0);
        let by_length = each
            .map(|step| (step.value_iterated_to().div_ceil(2), step.count_since_last_iteration()));
        Ok(Jitter {
            cpu,
            watched_ns,
            gaps: gaps.len(),
            lost_ns,
            p50_ns: gaps.value_at_quantile(0.5),
            p99_ns: gaps.value_at_quantile(0.99),
            max_ns: gaps.max(),
            by_length: by_length.filter(|(_, count)| *count > 0).collect(),
            waited_ns: after.waited_ns.saturating_sub(before.waited_ns),
            steal_ns: after.steal_ns.saturating_sub(before.steal_ns),
            causes: after.since(&before),
        })
    });
    joined(spinning.context("no thread can be started")?.join())
}

/// Reads the clock until the time is over. Returns how long it was, and how much of it was lost.
fn spin(duration: Duration, threshold_ns: u64, gaps: &mut Histogram<u64>) -> (u64, u64) {
    let clock = SystemClock::new();
    let begin = clock.mono().0;
    let end = begin + duration.as_nanos() as u64;
    let mut last = begin;
    let mut lost_ns = 0;
    while last < end {
        let now = clock.mono().0;
        let gap = now - last;
        if gap >= threshold_ns {
            gaps.saturating_record(gap);
            lost_ns += gap;
            // Do not count the time spent recording as a gap.
            last = clock.mono().0;
        } else {
            last = now;
        }
    }
    (last - begin, lost_ns)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_watched_cpu_loses_no_more_than_the_time_that_passed() {
        let cpu = cpu::allowed_cpus()[0];
        let jitter = watch(cpu, Duration::from_millis(20), 1).unwrap();
        assert!(jitter.watched_ns >= 20_000_000 && jitter.lost_ns <= jitter.watched_ns);
        assert!(jitter.gaps > 0, "each reading counts with a threshold of 1 ns");
        let counted: u64 = jitter.by_length.iter().map(|(_, count)| count).sum();
        assert_eq!(counted, jitter.gaps);
        assert!(jitter.p50_ns <= jitter.p99_ns && jitter.p99_ns <= jitter.max_ns);
        assert!(watch(cpu::CPUS_MAX, Duration::ZERO, 1).is_err(), "there is no such CPU");
    }
}
