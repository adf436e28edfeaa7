//! Measures each CPU's jitter with its causes, and the latency between CPUs.
//!
//! Inputs -> outputs: which CPUs, how long -> a table, JSON, a picture.
//! Invariants: one CPU is watched after the other, so that measuring does not disturb itself.
//! Not here: what firmware does (SMIs show as gaps without a cause).

mod between;
mod causes;
mod effect;
mod jitter;
mod picture;
mod probe;

pub use effect::{EffectArgs, effects};
pub use probe::Probe;

use crate::cpu_set::CpuSet;
use crate::table;
use anyhow::{Context, Result};
use between::Between;
use clap::Args;
use clap::builder::TypedValueParser;
use jitter::Jitter;
use serde_json::{Value, json};
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Most causes shown for each CPU.
const CAUSES_TOLD: usize = 4;
const VERSION: u32 = 1;

/// Returns a joined thread's result, or resumes its panic.
fn joined<T>(ended: std::thread::Result<T>) -> T {
    ended.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// Options of `measure`.
#[derive(Debug, Args)]
pub struct Asked {
    /// Only these CPUs, such as 0-3,8.
    #[arg(long, value_name = "LIST", value_parser = cpus)]
    cpus: Option<CpuSet>,
    /// How long each CPU is watched.
    #[arg(long, value_name = "N", default_value = "1000", value_parser = milliseconds())]
    milliseconds: u64,
    /// The shortest gap that counts, in nanoseconds.
    #[arg(long, value_name = "N", default_value = "1000")]
    threshold: u64,
    /// Draw the map of core-to-core latency into this file.
    #[arg(long, value_name = "FILE")]
    svg: Option<PathBuf>,
    /// Also show the results of an earlier `measure --json`, read from this file.
    #[arg(long, value_name = "FILE")]
    before: Option<PathBuf>,
}

fn milliseconds() -> impl TypedValueParser<Value = u64> {
    clap::value_parser!(u64).range(1..=600_000)
}

fn cpus(text: &str) -> Result<CpuSet, String> {
    let set = CpuSet::from_list(text).filter(|set| !set.is_empty());
    set.ok_or_else(|| "write CPU numbers, such as 0-3,8".to_owned())
}

/// Measures, and says what came of it. `online` are all CPUs of the host.
///
/// # Errors
/// If this process may not run on one of the CPUs, or a file cannot be read or written.
pub fn measure(asked: &Asked, online: &CpuSet, as_json: bool) -> Result<String> {
    let before = asked.before.as_deref().map(earlier).transpose()?.unwrap_or_default();
    let cpus: Vec<_> = asked.cpus.as_ref().unwrap_or(online).iter().collect();
    let duration = Duration::from_millis(asked.milliseconds);
    let watch = |cpu: &usize| jitter::watch(*cpu, duration, asked.threshold);
    let jitter = cpus.iter().map(watch).collect::<Result<Vec<_>>>()?;
    let pairs = between::every_pair(&cpus)?;
    if let Some(path) = &asked.svg {
        let name = path.display();
        fs::write(path, picture::svg(&pairs)).with_context(|| format!("{name} is not written"))?;
    }
    match as_json {
        true => Ok(serde_json::to_string_pretty(&whole(asked, &jitter, &pairs))? + "\n"),
        false => Ok(told(asked, &jitter, &before, &pairs)),
    }
}

fn whole(asked: &Asked, jitter: &[Jitter], pairs: &[Between]) -> Value {
    json!({
        "version": VERSION, "threshold_ns": asked.threshold, "jitter": jitter,
        "core_to_core": pairs,
    })
}

/// The jitter of an earlier measurement.
fn earlier(path: &Path) -> Result<Vec<Jitter>> {
    let name = path.display();
    let text = gavel_text::read(path)?;
    let unlike = || format!("{name} is not what `gavel-tune measure --json` prints");
    let mut whole: Value = serde_json::from_str(&text).with_context(unlike)?;
    serde_json::from_value(whole["jitter"].take()).with_context(unlike)
}

fn told(asked: &Asked, jitter: &[Jitter], before: &[Jitter], pairs: &[Between]) -> String {
    let mut rows = Vec::new();
    for now in jitter {
        if let Some(then) = before.iter().find(|then| then.cpu == now.cpu) {
            rows.push(row(then, "before"));
        }
        rows.push(row(now, if before.is_empty() { "" } else { "now" }));
    }
    let heads = ["cpu", "", "lost", "gaps/s", "p50", "p99", "longest", "what happened meanwhile"];
    let table = table::columns(&heads, &rows);
    let limit = duration(asked.threshold);
    let lengths: String = jitter.iter().map(histogram).collect();
    let map = match pairs {
        [] => String::new(),
        pairs => format!("\n{}", picture::text(pairs)),
    };
    format!(
        "Gaps of {limit} and more in a thread that only reads the clock\n{table}\n{lengths}{map}"
    )
}

fn row(jitter: &Jitter, when: &str) -> Vec<String> {
    let part = jitter.lost_ns as f64 * 100.0 / jitter.watched_ns.max(1) as f64;
    let rate = jitter.gaps as f64 * 1e9 / jitter.watched_ns.max(1) as f64;
    let times = [("others ran for", jitter.waited_ns), ("the hypervisor took", jitter.steal_ns)];
    let times = times.iter().filter(|(_, ns)| *ns > 0);
    let times = times.map(|(what, ns)| format!("{what} {}", duration(*ns)));
    let counts = jitter.causes.iter().take(CAUSES_TOLD);
    let counts = counts.map(|cause| format!("{} {}", cause.count, cause.what));
    let causes: Vec<_> = times.chain(counts).collect();
    vec![
        jitter.cpu.to_string(),
        when.to_owned(),
        format!("{part:.3}%"),
        format!("{rate:.0}"),
        duration(jitter.p50_ns),
        duration(jitter.p99_ns),
        duration(jitter.max_ns),
        causes.join(", "),
    ]
}

/// How many gaps there were of each length, as bars.
fn histogram(jitter: &Jitter) -> String {
    const BAR_MAX: u64 = 40;
    let most = jitter.by_length.iter().map(|(_, count)| *count).max().unwrap_or(1);
    let bar = |(from, count): &(u64, u64)| {
        let length = (count * BAR_MAX).div_ceil(most) as usize;
        format!("  from {:>7}  {:<40}  {count}\n", duration(*from), "#".repeat(length))
    };
    let bars: String = jitter.by_length.iter().map(bar).collect();
    format!("CPU {}\n{bars}", jitter.cpu)
}

/// A time in the unit that suits it.
fn duration(ns: u64) -> String {
    match ns {
        0..10_000 => format!("{ns} ns"),
        10_000..10_000_000 => format!("{} us", ns / 1_000),
        _ => format!("{} ms", ns / 1_000_000),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_measurement_stands_beside_an_earlier_one() {
        let folder = tempfile::tempdir().unwrap();
        let old = folder.path().join("old.json");
        let svg = folder.path().join("map.svg");
        let first: CpuSet = gavel_io::cpu::allowed_cpus().into_iter().take(1).collect();
        let mut asked = Asked {
            cpus: Some(first.clone()),
            milliseconds: 5,
            threshold: 100,
            svg: None,
            before: None,
        };
        fs::write(&old, measure(&asked, &first, true).unwrap()).unwrap();
        asked.before = Some(old.clone());
        asked.svg = Some(svg.clone());
        let text = measure(&asked, &first, false).unwrap();
        assert!(text.contains("before") && text.contains("now"), "{text}");
        assert!(fs::read_to_string(&svg).unwrap().starts_with("<svg"));
        fs::write(&old, "{}").unwrap();
        let refusal = measure(&asked, &first, false).unwrap_err().to_string();
        assert!(refusal.contains("is not what"), "{refusal}");
    }
}
