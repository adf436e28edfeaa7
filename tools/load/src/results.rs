//! The contents of results.json. Its schema is generated from these types.

use crate::args::Scenario;
use crate::drive::{Recording, Sample};
use crate::feed::FeedTimes;
use crate::floor::Floor;
use crate::stalls::{Recurrence, Stall};
use crate::validity::Check;
use anyhow::{Context, Result};
use hdrhistogram::Histogram;
use schemars::JsonSchema;
use serde::Serialize;
use std::fs;
use std::path::Path;

const FILES: [&str; 3] = ["results.json", "results.schema.json", "report.html"];
pub(crate) const HLOG: &str = "latency.hlog";

/// One run of gavel-load.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct Results {
    #[serde(flatten)]
    pub(crate) summary: Summary,
    /// Nodes, rule, schedule and flow, in words.
    pub(crate) scenario: String,
    /// The command line, word by word.
    pub(crate) command: Vec<String>,
    /// The host of the client, and of private nodes.
    pub(crate) host: String,
    pub(crate) seconds: f64,
    /// The ids of the symbols that were traded.
    pub(crate) symbols: Vec<u32>,
    /// How often a session lost its connection and was established again.
    pub(crate) reconnections: u64,
    /// Descriptions of the first wrong reports and books.
    pub(crate) differences: Vec<String>,
    /// From the actual send to the answer.
    pub(crate) service: Percentiles,
    /// From the intended to the actual send: the client's own share.
    pub(crate) slip: Percentiles,
    /// How late a sleeping thread woke in the same run.
    pub(crate) jitter: Percentiles,
    /// Parts of the mean response time; empty if the primary's metrics could not be read.
    pub(crate) stages: Vec<Stage>,
    pub(crate) log_bytes_per_message: Option<f64>,
    pub(crate) report_bytes_per_message: Option<f64>,
    pub(crate) stalls: Vec<Stall>,
    /// Stalls of the node that come at a fixed interval.
    pub(crate) recurrence: Option<Recurrence>,
    /// From the kill of the primary to the first answer to a message that was sent after it.
    pub(crate) failover_ms: Option<f64>,
    /// Most stalls end at the same point of a period of 100 ms, as under a CPU quota.
    pub(crate) throttled: bool,
    pub(crate) checks: Vec<Check>,
}

/// The line that `--json` prints.
#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
pub(crate) struct Summary {
    pub(crate) valid: bool,
    /// The checks that failed; empty for a valid run.
    pub(crate) why: String,
    /// Every message was answered, and every report is right.
    pub(crate) correct: bool,
    pub(crate) closed_loop: bool,
    /// The share of the run in which the client was sending or reading.
    pub(crate) client_busy_percent: f64,
    /// The client of a closed loop hardly ever waited, so the venue may be faster than measured.
    pub(crate) client_limited: bool,
    /// The log was on tmpfs, so no order was durable. For a running venue, only `--admin` shows it.
    pub(crate) log_in_memory: bool,
    /// Messages a second that were due.
    pub(crate) rate: u64,
    /// Messages a second that were answered.
    pub(crate) achieved: f64,
    pub(crate) sent: usize,
    /// Messages that were sent and never answered.
    pub(crate) lost: usize,
    /// CPU time of all threads of the primary, polling included.
    pub(crate) cpu_us_per_message: Option<f64>,
    /// Share of this machine's CPU time that its hypervisor took.
    pub(crate) steal_percent: Option<f64>,
    /// From the intended send to the answer.
    #[serde(flatten)]
    pub(crate) response: Percentiles,
    /// The least latency that the host allowed just before the run; null if it was not measured.
    pub(crate) floor: Option<Floor>,
    /// The public messages; null without --feed.
    pub(crate) feed: Option<FeedTimes>,
}

/// A percentile is null where the run has too few samples for it.
#[derive(Clone, Copy, Debug, Default, Serialize, JsonSchema)]
pub(crate) struct Percentiles {
    pub(crate) p50_us: Option<f64>,
    pub(crate) p99_us: Option<f64>,
    pub(crate) p999_us: Option<f64>,
    pub(crate) p9999_us: Option<f64>,
    pub(crate) max_us: f64,
}

#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct Stage {
    pub(crate) name: String,
    pub(crate) mean_us: f64,
}

impl Percentiles {
    pub(crate) const NAMES: [&str; 5] = ["p50", "p99", "p99.9", "p99.99", "max"];

    /// A percentile needs `beyond_min` samples above it.
    pub(crate) fn of(times: &Histogram<u64>, beyond_min: u64) -> Self {
        let [p50_us, p99_us, p999_us, p9999_us] = [2, 100, 1_000, 10_000].map(|one_in: u64| {
            (times.len() >= one_in * beyond_min).then(|| micros(times, 1.0 - 1.0 / one_in as f64))
        });
        Self { p50_us, p99_us, p999_us, p9999_us, max_us: micros(times, 1.0) }
    }

    pub(crate) fn all(&self) -> [Option<f64>; 5] {
        [self.p50_us, self.p99_us, self.p999_us, self.p9999_us, Some(self.max_us)]
    }
}

/// The distributions of a run (ns).
pub(crate) struct Histograms {
    pub(crate) response: Histogram<u64>,
    pub(crate) service: Histogram<u64>,
    pub(crate) slip: Histogram<u64>,
    pub(crate) jitter: Histogram<u64>,
}

impl Histograms {
    pub(crate) fn of(recording: &Recording) -> Self {
        let samples = || recording.samples.iter();
        Self {
            response: histogram(samples().map(Sample::response_ns)),
            service: histogram(samples().map(Sample::service_ns)),
            slip: histogram(samples().map(Sample::slip_ns)),
            jitter: histogram(recording.control.iter().map(|wake| wake.end - wake.start)),
        }
    }
}

pub(crate) fn histogram(times_ns: impl Iterator<Item = u64>) -> Histogram<u64> {
    let mut histogram = Histogram::new(3).expect("three digits are a valid precision");
    times_ns.for_each(|time| histogram += time);
    histogram
}

pub(crate) fn micros(times: &Histogram<u64>, quantile: f64) -> f64 {
    times.value_at_quantile(quantile) as f64 / 1e3
}

/// CPU, kernel and build, in one line.
pub(crate) fn host() -> String {
    let read = |path| fs::read_to_string(path).unwrap_or_default();
    let cpus = read("/proc/cpuinfo");
    let model = cpus.lines().find_map(|line| line.strip_prefix("model name")?.split_once(": "));
    format!(
        "{} CPUs ({}), Linux {}, gavel-load {}{}",
        gavel_io::cpu::allowed_cpus().len(),
        model.map_or(std::env::consts::ARCH, |(_, name)| name),
        read("/proc/sys/kernel/osrelease").trim(),
        gavel_text::version(),
        if cfg!(debug_assertions) { ", UNOPTIMISED BUILD" } else { "" },
    )
}

/// Makes the folders of a run, and removes the files of an earlier one: a run that fails must not
/// leave a valid report behind.
pub(crate) fn prepare(scenario: &Scenario) -> Result<()> {
    let logs = scenario.logs();
    fs::create_dir_all(logs).with_context(|| format!("making the folder {}", logs.display()))?;
    clear(&scenario.out)
}

/// Makes the folder of a report, and removes the files of an earlier one.
pub(crate) fn clear(out: &Path) -> Result<()> {
    fs::create_dir_all(out).with_context(|| format!("making the folder {}", out.display()))?;
    let paths = FILES.into_iter().chain([HLOG]).map(|name| out.join(name));
    paths.filter(|path| path.exists()).try_for_each(|path| {
        fs::remove_file(&path).with_context(|| format!("removing {}", path.display()))
    })
}

/// Writes results.json, its schema and report.html.
pub(crate) fn save<T: Serialize + JsonSchema>(out: &Path, results: &T, page: String) -> Result<()> {
    let schema = serde_json::to_string_pretty(&schemars::schema_for!(T))?;
    let texts = [serde_json::to_string_pretty(results)?, schema, page];
    FILES.into_iter().zip(texts).try_for_each(|(name, text)| {
        let path = out.join(name);
        fs::write(&path, text).with_context(|| format!("writing {}", path.display()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_percentile_without_enough_samples_is_left_out() {
        let of = |count| Percentiles::of(&histogram(1..=count), 10).all();
        assert_eq!(of(1_000), [Some(0.5), Some(0.99), None, None, Some(1.0)]);
        assert_eq!(of(999)[1], None);
    }
}
