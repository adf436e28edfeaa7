//! `gavel-load sweep`: latency against rate, and the knee.

use crate::args::{RATE_MAX, Scenario, between, up_to};
use crate::measure::measure_in;
use crate::report::{Page, Table, time};
use crate::results::{self, Percentiles, Summary};
use crate::schedule::check_count;
use crate::{Verdict, chart};
use anyhow::Result;
use schemars::JsonSchema;
use serde::Serialize;

#[derive(Debug, clap::Args)]
pub(crate) struct SweepArgs {
    /// The rates to try, each on fresh nodes.
    #[arg(long, value_delimiter = ',', value_parser = up_to(RATE_MAX),
          default_value = "1000,3000,10000,30000,100000,300000")]
    rates: Vec<u64>,
    /// The knee is the highest rate whose run is valid and keeps p99 under this.
    #[arg(long, default_value_t = 1_000.0, value_parser = between(1.0, 1e9))]
    p99_us: f64,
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
    let rates: std::collections::BTreeSet<u64> = args.rates.iter().copied().collect();
    let seconds = scenario.seconds + scenario.warmup;
    rates.iter().try_for_each(|rate| check_count((*rate as f64 * seconds) as usize))?;
    let measure = |rate| Ok(measure_in(&format!("rate-{rate}"), scenario, rate)?.summary);
    let runs = rates.into_iter().map(measure).collect::<Result<Vec<_>>>()?;
    let keeps = |run: &&Summary| run.valid && run.response.p99_us < Some(args.p99_us);
    let knee = runs.iter().rfind(keeps).map(|run| run.rate);
    let bound = time(Some(args.p99_us));
    let headline = match knee {
        Some(rate) => format!("The knee is at {rate} messages/s: p99 under {bound}"),
        None => format!("No rate has a valid run with p99 under {bound}"),
    };
    let mut table = Table::new(&[&["messages/s"], &Percentiles::NAMES[..], &["run"]].concat());
    for run in &runs {
        let verdict = if run.valid { "valid".into() } else { format!("INVALID: {}", run.why) };
        table.row(run.rate, run.response.all().map(time).into_iter().chain([verdict]));
    }
    let mut page = Page::new(knee.is_some(), &headline, &[&results::host()]);
    let note = "Valid runs only. Each run has its own report in the folder rate-N.";
    page.section("Latency against rate", note, &chart::against_rate(&runs, knee)?);
    page.section("Runs", "", &table.html());
    let sweep = Sweep { knee, p99_us_max: args.p99_us, runs };
    results::save(&scenario.out, &sweep, page.finish())?;
    let text = format!("{}\n{headline}\n", table.text());
    Ok(Verdict { is_good: knee.is_some(), text, json: serde_json::to_value(sweep)? })
}
