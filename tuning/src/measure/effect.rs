//! The effect of single knobs: one workload with and without each, in pairs.
//!
//! Invariants: the order within a pair alternates, so that drift cancels. Changes go through the
//! record, so `gavel-tune revert` undoes an interrupted run.
//! Limits: knobs that take effect at once, have a probe, and are not yet set.

use super::probe::Site;
use crate::apply::{Change, apply, changes};
use crate::files::Files;
use crate::knob::{Knob, Place};
use crate::placement::Placement;
use crate::record::Record;
use crate::revert::revert;
use crate::survey::{State, survey};
use crate::table;
use anyhow::{Result, ensure};
use serde::Serialize;
use serde_json::json;
use std::path::PathBuf;

/// Of nine ratios, the second and the eighth enclose the true median with a confidence of 96%.
const PAIRS: usize = 9;

/// Options of `effect`.
#[derive(Debug, clap::Args)]
pub struct EffectArgs {
    /// A folder on the log's disk, for temporary files.
    #[arg(long, value_name = "DIR", default_value = "/var/tmp")]
    dir: PathBuf,
}

/// The time with the knob set, divided by the time without it.
#[derive(Debug, PartialEq, Serialize)]
struct Ratio {
    median: f64,
    low: f64,
    high: f64,
}

/// Measures each knob, and returns a table or JSON.
///
/// # Errors
/// If gavel-tune has changed this host already, or a knob or a probe fails.
pub fn effects(
    host: &impl Files,
    knobs: &[&Knob],
    cpus: &Placement,
    args: &EffectArgs,
    as_json: bool,
) -> Result<String> {
    let record = Record::read(host)?;
    ensure!(record.entries.is_empty(), "this host is tuned already: `gavel-tune revert` first");
    let site = Site::new(cpus, &args.dir)?;
    let mut rows = Vec::new();
    let mut objects = Vec::new();
    for finding in survey(host, knobs, cpus, &record)? {
        let knob = finding.knob;
        let measured = match (finding.state, &knob.place, knob.probe) {
            (State::NotHere, ..) => Err(finding.remark.as_str()),
            (State::InOrder, ..) => Err("set already"),
            (_, Place::Boot(_), _) => Err("needs a reboot"),
            (.., None) => Err("no built-in workload depends on it"),
            (.., Some(probe)) => {
                eprintln!("gavel-tune: measuring {}", knob.name);
                let changes = changes(host, std::slice::from_ref(&finding))?;
                Ok((probe.title(), compare(host, &changes, || probe.time_ns(&site))?))
            }
        };
        let (text, object) = match measured {
            Ok((probe, ratio)) => (
                format!("{probe}: {:.2} ({:.2} to {:.2})", ratio.median, ratio.low, ratio.high),
                json!({"name": knob.name, "probe": probe, "ratio": ratio}),
            ),
            Err(why) => {
                (format!("not measurable here: {why}"), json!({"name": knob.name, "remark": why}))
            }
        };
        rows.push(vec![knob.name.clone(), text]);
        objects.push(object);
    }
    Ok(match as_json {
        true => format!("{:#}\n", json!({"version": super::VERSION, "effects": objects})),
        false => table::columns(&["knob", "with it / without it (96% interval)"], &rows),
    })
}

fn compare(
    host: &impl Files,
    changes: &[Change],
    time_ns: impl Fn() -> Result<u64>,
) -> Result<Ratio> {
    let tuned_ns = || {
        apply(host, changes)?;
        let timed = time_ns();
        revert(host, false)?;
        timed
    };
    let mut ratios = Vec::new();
    for pair in 0..PAIRS {
        let (with, without) = if pair % 2 == 0 {
            (tuned_ns()?, time_ns()?)
        } else {
            let without = time_ns()?;
            (tuned_ns()?, without)
        };
        ratios.push(with.max(1) as f64 / without.max(1) as f64);
    }
    ratios.sort_by(f64::total_cmp);
    Ok(Ratio { median: ratios[PAIRS / 2], low: ratios[1], high: ratios[PAIRS - 2] })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::Rooted;
    use crate::knob::known;

    #[test]
    fn the_knob_is_set_for_half_of_each_pair_and_reverted_after_a_failure() {
        const PATH: &str = "/proc/sys/vm/swappiness";
        let folder = tempfile::tempdir().unwrap();
        let host = Rooted::new(folder.path());
        host.replace("/sys/devices/system/cpu/online", "0-1\n").unwrap();
        host.replace(PATH, "40\n").unwrap();
        let cpus = Placement::of(&host, None, None).unwrap();
        let found = survey(&host, &[known("vm.swappiness").unwrap()], &cpus, &Record::default());
        let changes = changes(&host, &found.unwrap()).unwrap();
        let value = || Ok(host.read(PATH)?.unwrap().trim().parse()?);
        let ratio = compare(&host, &changes, value).unwrap();
        assert_eq!(ratio, Ratio { median: 0.25, low: 0.25, high: 0.25 });
        assert!(compare(&host, &changes, || anyhow::bail!("no room")).is_err());
        assert_eq!(value().unwrap(), 40);
    }
}
