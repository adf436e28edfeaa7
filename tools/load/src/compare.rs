//! `gavel-load compare`: A and B in turns (AB, BA, ...), and an interval for B / A.
//!
//! A pair of runs is the unit that is resampled: samples within one run are not independent.
//! Source: Efron's percentile bootstrap.

use crate::args::{RATE_MAX, Scenario, rule, up_to};
use crate::measure::measure_in;
use crate::report::{Page, Table};
use crate::results::{self, Percentiles, Summary};
use crate::{Verdict, chart};
use anyhow::{Result, ensure};
use gavel_lab::hosts::Network;
use gavel_types::Random;
use schemars::JsonSchema;
use serde::Serialize;
use std::path::PathBuf;

/// With fewer pairs, chance alone puts all on one side in more than 5 of 100 comparisons.
const PAIRS_MIN: u64 = 6;
const SIDES: [&str; 2] = ["a", "b"];
const RESAMPLES: usize = 10_000;

#[derive(Debug, clap::Args)]
pub(crate) struct CompareArgs {
    /// Messages due in a second.
    #[arg(long, value_parser = up_to(RATE_MAX))]
    rate: u64,
    /// Pairs of runs. A pair with an invalid run does not count.
    #[arg(long, default_value_t = 10,
          value_parser = clap::value_parser!(u64).range(PAIRS_MIN..=1_000))]
    pairs: u64,
    /// B's binary, if it is not A's.
    #[arg(long, value_name = "FILE")]
    b_binary: Option<PathBuf>,
    /// B's configuration, if it is not A's.
    #[arg(long, value_name = "FILE")]
    b_config: Option<PathBuf>,
    /// B's acknowledgement rule, if it is not A's.
    #[arg(long, value_name = "RULE", value_parser = rule)]
    b_ack: Option<String>,
    /// B's network, if it is not A's.
    #[arg(long, value_enum)]
    b_network: Option<Network>,
    #[command(flatten)]
    scenario: Scenario,
}

/// B / A for one percentile: the median over the pairs, and its 95 % interval.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct Ratio {
    pub(crate) percentile: &'static str,
    pub(crate) ratio: f64,
    pub(crate) low: f64,
    pub(crate) high: f64,
    verdict: &'static str,
}

/// A comparison of two builds or configurations.
#[derive(Serialize, JsonSchema)]
struct Comparison {
    valid_pairs: usize,
    /// Empty if too few pairs were valid, or a run lost a message or gave a wrong report.
    ratios: Vec<Ratio>,
    /// The summaries of A and B in each pair.
    pairs: Vec<[Summary; 2]>,
}

pub(crate) fn run(args: &CompareArgs) -> Result<Verdict> {
    let a = &args.scenario;
    a.require_private("compare")?;
    results::prepare(a)?;
    ensure!(args.b_ack.is_none() || a.nodes > 1, "--b-ack needs a cluster: add --nodes 3");
    let b = Scenario {
        binary: args.b_binary.clone().or_else(|| a.binary.clone()),
        config: args.b_config.clone().or_else(|| a.config.clone()),
        ack: args.b_ack.clone().unwrap_or_else(|| a.ack.clone()),
        network: args.b_network.unwrap_or(a.network),
        ..a.clone()
    };
    b.network.enter()?;
    let mut pairs = Vec::new();
    let mut sides = [String::new(), String::new()];
    for pair in 1..=args.pairs {
        let measure = |name, side| measure_in(&format!("{name}-{pair}"), side, args.rate);
        let (of_a, of_b) = if pair % 2 == 1 {
            (measure("a", a)?, measure("b", &b)?)
        } else {
            let first = measure("b", &b)?;
            (measure("a", a)?, first)
        };
        sides = [format!("A: {}", of_a.scenario), format!("B: {}", of_b.scenario)];
        pairs.push([of_a.summary, of_b.summary]);
    }
    let comparison = Comparison::of(pairs);
    let headline = comparison.headline();
    let table = comparison.table();
    let is_good = !comparison.ratios.is_empty();
    let runs = comparison.runs();
    let mut page = Page::new(is_good, &headline, &[&sides[0], &sides[1], &results::host()]);
    let note = "Left of the line B is faster. An interval that crosses it shows no difference.";
    page.section("B / A", note, &(chart::forest(&comparison.ratios)? + &table.html()));
    page.section("Runs", "A pair with an invalid run does not count.", &runs.html());
    page.links((1..=args.pairs).flat_map(|pair| SIDES.map(|side| format!("{side}-{pair}"))));
    results::save(&a.out, &comparison, page.finish())?;
    let text = format!("{}\n{}\n{headline}\n", runs.text(), table.text());
    Ok(Verdict { is_good, text, json: serde_json::to_value(comparison)? })
}

impl Comparison {
    fn of(pairs: Vec<[Summary; 2]>) -> Self {
        let valid = || pairs.iter().filter(|[a, b]| a.valid && b.valid);
        let ratio = |(at, name): (usize, &'static str)| {
            let figure =
                |run: &Summary| *run.response.all().get(at).unwrap_or(&run.cpu_us_per_message);
            let each = valid().filter_map(|[a, b]| Some(figure(b)? / figure(a)?));
            bootstrap(name, each.collect())
        };
        let mut ratios = Vec::new();
        // Noise can make a run slow but not wrong, so one wrong run voids the comparison.
        if pairs.iter().flatten().all(|run| run.correct) {
            let names = Percentiles::NAMES.into_iter().chain(["CPU"]);
            ratios.extend(names.enumerate().filter_map(ratio));
        }
        Self { valid_pairs: valid().count(), ratios, pairs }
    }

    fn headline(&self) -> String {
        let Self { valid_pairs, ratios, pairs } = self;
        if let Some(run) = pairs.iter().flatten().find(|run| !run.correct) {
            return format!("INVALID: {}", run.why);
        }
        let finding = ratios.first().map_or("too few valid runs", |ratio| ratio.verdict);
        format!("At the median: {finding} ({valid_pairs} valid pairs of {})", pairs.len())
    }

    fn table(&self) -> Table {
        let mut table = Table::new(&["", "B / A", "95 % interval", ""]);
        for Ratio { percentile, ratio, low, high, verdict } in &self.ratios {
            let interval = format!("{low:.2} to {high:.2}");
            table.row(percentile, [format!("{ratio:.2}"), interval, (*verdict).into()]);
        }
        table
    }

    fn runs(&self) -> Table {
        let pairs = self.pairs.iter().zip(1..);
        let named = pairs.flat_map(|(runs, pair)| {
            SIDES.map(|side| format!("{side}-{pair}")).into_iter().zip(runs)
        });
        Table::of_runs("run", named)
    }
}

fn bootstrap(percentile: &'static str, ratios: Vec<f64>) -> Option<Ratio> {
    let count = ratios.len() as u64;
    if count < PAIRS_MIN {
        return None;
    }
    let mut random = Random::new(1);
    let resample = |_| median((0..count).map(|_| ratios[random.modulo(count) as usize]).collect());
    let mut medians: Vec<f64> = (0..RESAMPLES).map(resample).collect();
    medians.sort_by(f64::total_cmp);
    let low = medians[RESAMPLES / 40];
    let high = medians[RESAMPLES - 1 - RESAMPLES / 40];
    let verdict = match (high < 1.0, low > 1.0) {
        (true, _) => "B is faster",
        (_, true) => "B is slower",
        _ => "inconclusive",
    };
    Some(Ratio { percentile, ratio: median(ratios), low, high, verdict })
}

/// The median. For an even count it is the geometric mean of the middle two, so that swapping A and
/// B gives the reciprocal.
fn median(mut ratios: Vec<f64>) -> f64 {
    ratios.sort_by(f64::total_cmp);
    (ratios[(ratios.len() - 1) / 2] * ratios[ratios.len() / 2]).sqrt()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_faster_build_that_is_wrong_once_does_not_win() {
        let run = |us| {
            let response = Percentiles { p50_us: Some(us), max_us: us, ..Percentiles::default() };
            Summary { valid: true, correct: true, response, ..Summary::default() }
        };
        let mut pairs = vec![[run(200.0), run(100.0)]; 8];
        pairs[3][1].valid = false;
        assert!(Comparison::of(pairs.clone()).headline().contains("B is faster (7 valid"));
        pairs[3][1].correct = false;
        let comparison = Comparison::of(pairs);
        assert!(comparison.ratios.is_empty() && comparison.headline().starts_with("INVALID"));
    }

    #[test]
    fn only_a_difference_beyond_the_noise_is_reported() {
        let noise = [0.8, 0.9, 0.95, 1.0, 1.02, 1.1, 1.15, 1.3];
        let verdict = |factor: f64| {
            bootstrap("p50", noise.map(|ratio| ratio * factor).into()).unwrap().verdict
        };
        assert_eq!([0.6, 1.03, 1.5].map(verdict), ["B is faster", "inconclusive", "B is slower"]);
        assert!(bootstrap("p50", vec![0.5; 5]).is_none());
    }
}
