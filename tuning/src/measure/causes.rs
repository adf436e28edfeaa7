//! The kernel's counts of what interrupted a CPU during a measurement.
//!
//! Inputs -> outputs: /proc/interrupts, softirqs, stat, and the thread's own counters, before and
//! after -> what went up.
//! Limits: counts, not times: which of them made which gap is not said. Steal is counted in
//! hundredths of a second.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fs;

/// Nanoseconds per tick of /proc/stat.
const STEP_NS: u64 = 10_000_000;

/// One kind of interrupt, and its count.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Cause {
    /// The kernel's name for the interrupt.
    pub(super) what: String,
    pub(super) count: u64,
}

/// The counters of one CPU.
#[derive(Clone, Debug, Default)]
pub(super) struct Counters {
    counts: BTreeMap<String, u64>,
    /// Time that the hypervisor gave to others.
    pub(super) steal_ns: u64,
    /// Time in which this thread could have run, and another did.
    pub(super) waited_ns: u64,
}

impl Counters {
    /// Reads the counters of a CPU and of the calling thread. Those that the host lacks are left
    /// out.
    #[must_use]
    pub(super) fn read(cpu: usize) -> Self {
        let text = |path: &str| fs::read_to_string(path).unwrap_or_default();
        let mut counts = interrupts(&text("/proc/interrupts"), cpu);
        counts.extend(softirqs(&text("/proc/softirqs"), cpu));
        let steal_ns = steal_steps(&text("/proc/stat"), cpu) * STEP_NS;
        let schedule = text("/proc/thread-self/schedstat");
        let waited_ns = schedule.split_whitespace().nth(1).and_then(|ns| ns.parse().ok());
        Self { counts, steal_ns, waited_ns: waited_ns.unwrap_or(0) }
    }

    /// The counters that rose since `before`, the most frequent first.
    #[must_use]
    pub(super) fn since(&self, before: &Self) -> Vec<Cause> {
        let rise = |(what, now): (&String, &u64)| {
            let count = now.saturating_sub(*before.counts.get(what)?);
            (count > 0).then(|| Cause { what: what.clone(), count })
        };
        let mut causes: Vec<_> = self.counts.iter().filter_map(rise).collect();
        causes.sort_by_key(|cause| std::cmp::Reverse(cause.count));
        causes
    }
}

/// Parses a table with one column per CPU. Returns each row's name, count for `cpu`, and
/// description.
fn rows(text: &str, cpu: usize) -> Vec<(&str, u64, String)> {
    let mut lines = text.lines();
    let heads: Vec<_> = lines.next().unwrap_or_default().split_whitespace().collect();
    let name = format!("CPU{cpu}");
    let Some(column) = heads.iter().position(|head| *head == name) else { return Vec::new() };
    let mut rows = Vec::new();
    for (name, rest) in lines.filter_map(|line| line.split_once(':')) {
        let words: Vec<_> = rest.split_whitespace().collect();
        // Skip rows that have a single total for the whole machine.
        let Some(counts) = words.get(..heads.len()) else { continue };
        if let Ok(count) = counts[column].parse() {
            rows.push((name.trim(), count, words[heads.len()..].join(" ")));
        }
    }
    rows
}

fn interrupts(text: &str, cpu: usize) -> BTreeMap<String, u64> {
    let named = rows(text, cpu).into_iter().map(|(name, count, end)| {
        let is_device = name.bytes().all(|byte| byte.is_ascii_digit());
        let device = end.rsplit(' ').next().unwrap_or_default();
        (if is_device { format!("irq {name} {device}") } else { end.to_lowercase() }, count)
    });
    named.collect()
}

fn softirqs(text: &str, cpu: usize) -> BTreeMap<String, u64> {
    let rows = rows(text, cpu).into_iter();
    rows.map(|(name, count, _)| (format!("softirq {}", name.to_lowercase()), count)).collect()
}

fn steal_steps(text: &str, cpu: usize) -> u64 {
    const STEAL: usize = 8;
    let name = format!("cpu{cpu}");
    let mut lines = text.lines().map(|line| line.split_whitespace());
    let line = lines.find(|words| words.clone().next() == Some(&name));
    line.and_then(|mut words| words.nth(STEAL)?.parse().ok()).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    const INTERRUPTS: &str = "\
           CPU0       CPU2
 36:          5    4269344  PCI-MSIX-0000:00:02.0   1-edge      virtio1-req.0
LOC:    7204892    7023904   Local timer interrupts
ERR:          0
";

    #[test]
    fn counts_are_those_of_the_cpu_by_its_name_and_not_by_its_place() {
        let counts = interrupts(INTERRUPTS, 2);
        assert_eq!(counts["irq 36 virtio1-req.0"], 4_269_344);
        assert_eq!(counts["local timer interrupts"], 7_023_904);
        assert_eq!(counts.len(), 2);
        assert!(interrupts(INTERRUPTS, 1).is_empty(), "it is offline");
        assert_eq!(softirqs("  CPU0 CPU1\n  TIMER:  3  4\n", 1)["softirq timer"], 4);
        assert_eq!(steal_steps("cpu  1 1 1 1 1 1 1 9 0 0\ncpu1 1 2 3 4 5 6 7 8 0 0\n", 1), 8);
    }

    #[test]
    fn only_what_went_up_is_a_cause() {
        let counters = |pairs: &[(&str, u64)]| Counters {
            counts: pairs.iter().map(|(what, count)| ((*what).to_owned(), *count)).collect(),
            ..Counters::default()
        };
        let before = counters(&[("a", 1), ("b", 5), ("c", 7)]);
        let causes = counters(&[("a", 2), ("b", 5), ("c", 10)]).since(&before);
        let causes: Vec<_> = causes.iter().map(|c| (c.what.as_str(), c.count)).collect();
        assert_eq!(causes, [("c", 3), ("a", 1)]);
    }
}
