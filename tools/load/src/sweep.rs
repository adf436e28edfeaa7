//! `gavel-load sweep`: latency against rate, and the knee: the highest rate that keeps p99 within a
//! bound.

use crate::args::{RATE_MAX, Scenario, between, up_to};
use crate::measure::measure_in;
use crate::report::{Page, Table, time};
use crate::results::{self, Summary};
use crate::schedule::check_count;
use crate::{Verdict, chart};
use anyhow::Result;
use schemars::JsonSchema;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, clap::Args)]
pub(crate) struct SweepArgs {
    /// The rates to try; private nodes are started anew for each.
    #[arg(long, value_delimiter = ',', value_parser = up_to(RATE_MAX),
          default_value = "1000,3000,10000,30000,100000,300000")]
    rates: Vec<u64>,
    /// The knee is the highest rate whose run is valid and keeps p99 under this.
    #[arg(long, default_value_t = 1_000.0, value_parser = between(1.0, 1e9))]
    p99_us: f64,
    /// Further runs that bisect between the knee and the next higher rate.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(..=20))]
    refine: u8,
    #[command(flatten)]
    scenario: Scenario,
}

/// Runs of gavel-load at several rates.
#[derive(Serialize, JsonSchema)]
struct Sweep {
    /// Null if no rate keeps the bound.
    knee: Option<u64>,
    p99_us_max: f64,
    runs: Vec<Summary>,
}

pub(crate) fn run(args: &SweepArgs) -> Result<Verdict> {
    let scenario = &args.scenario;
    results::prepare(scenario)?;
    let seconds = scenario.seconds + scenario.warmup;
    args.rates.iter().try_for_each(|rate| check_count((*rate as f64 * seconds) as usize))?;
    let mut runs = Vec::new();
    let mut about = String::new();
    let kept = search(&args.rates, args.refine, |rate| {
        let results = measure_in(&format!("rate-{rate}"), scenario, rate)?;
        let run = results.summary;
        let keeps = run.valid && run.response.p99_us.is_some_and(|p99| p99 < args.p99_us);
        about = format!("Last run: {}", results.scenario);
        runs.push(run);
        Ok(keeps)
    })?;
    runs.sort_by_key(|run| run.rate);
    let knee = knee(&kept);
    let headline = headline(&kept, args.p99_us);
    let table = Table::of_runs("messages/s", runs.iter().map(|run| (run.rate.to_string(), run)));
    let mut page = Page::new(knee.is_some(), &headline, &[&about, &results::host()]);
    let note = "Valid runs only. The vertical line is the knee.";
    page.section("Latency against rate", note, &chart::against_rate(&runs, knee)?);
    page.section("Runs", "", &table.html());
    page.links(kept.keys().map(|rate| format!("rate-{rate}")));
    let sweep = Sweep { knee, p99_us_max: args.p99_us, runs };
    results::save(&scenario.out, &sweep, page.finish())?;
    let text = format!("{}\n{headline}\n", table.text());
    Ok(Verdict { is_good: knee.is_some(), text, json: serde_json::to_value(sweep)? })
}

/// For each rate that was tried, whether it kept the bound.
type Kept = BTreeMap<u64, bool>;

fn search(rates: &[u64], refine: u8, mut keeps: impl FnMut(u64) -> Result<bool>) -> Result<Kept> {
    let mut kept = Kept::new();
    for rate in BTreeSet::from_iter(rates) {
        kept.insert(*rate, keeps(*rate)?);
    }
    for _ in 0..refine {
        let middle = knee(&kept).and_then(|low| Some(low.midpoint(next_above(&kept, low)?)));
        let Some(rate) = middle.filter(|rate| !kept.contains_key(rate)) else { break };
        kept.insert(rate, keeps(rate)?);
    }
    Ok(kept)
}

fn knee(kept: &Kept) -> Option<u64> {
    kept.keys().copied().rfind(|rate| kept[rate])
}

fn next_above(kept: &Kept, rate: u64) -> Option<u64> {
    kept.keys().copied().find(|higher| *higher > rate)
}

fn headline(kept: &Kept, p99_us: f64) -> String {
    let bound = format!("p99 under {}", time(Some(p99_us)));
    let Some(knee) = knee(kept) else { return format!("No rate has a valid run with {bound}") };
    let found = match next_above(kept, knee) {
        Some(next) => format!("The knee is at {knee} messages/s: {bound}, missed at {next}"),
        None => {
            format!("The knee was not reached: {bound} at {knee} messages/s, the highest tried")
        }
    };
    match kept.range(..knee).filter(|(_, keeps)| !**keeps).count() {
        0 => found,
        missed => format!("{found}. UNSTABLE: {missed} of the lower rates missed it"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_knee_is_bisected_and_its_headline_claims_no_more_than_was_shown() {
        let found = |keeps: fn(u64) -> bool| {
            headline(&search(&[900, 10, 100], 3, |rate| Ok(keeps(rate))).unwrap(), 1e3)
        };
        let knee = "The knee is at 600 messages/s: p99 under 1 ms, missed at 700";
        assert_eq!(found(|rate| rate < 650), knee);
        assert!(found(|_| true).starts_with("The knee was not reached"));
        assert!(found(|rate| rate == 100).contains("UNSTABLE: 1 of"));
    }
}
