//! `--countdown`: fails every storage call of every seed once, with each kind of error.
//!
//! Inputs -> outputs: a profile -> a table, or one line of JSON; true without a violation.

use super::Cli;
use super::failure::Failure;
use super::sweep::progress;
use crate::shared::check::Sights;
use crate::shared::countdown::FailCall;
use crate::{Kind, Trial};
use gavel_contract::StoreFaultKind;
use serde_json::json;
use std::time::Instant;

pub(super) fn run(cli: &Cli, kind: Kind) -> bool {
    let bar = progress(Some(0));
    let began = Instant::now();
    let mut seeds = 0;
    let mut calls = 0;
    let mut runs = 0;
    let mut violations = 0;
    let mut failed = Sights::default();
    let mut sights = Sights::default();
    for seed in cli.from..cli.from.saturating_add(cli.most()) {
        if cli.minutes.is_some_and(|limit| began.elapsed() >= limit) {
            break;
        }
        bar.set_message(format!("seed {seed}"));
        let mut run = |fails| {
            let trial = Trial { fails, ..Trial::new(kind, seed) };
            let outcome = trial.run();
            if outcome.violation.is_some() && violations == 0 {
                bar.suspend(|| eprintln!("{}", Failure::new(trial, &outcome, 0).report()));
            }
            runs += 1;
            violations += u64::from(outcome.violation.is_some());
            sights.add(&outcome.sights);
            outcome
        };
        let whole = run(None);
        seeds += 1;
        calls += whole.storage_calls.len();
        bar.set_length(whole.storage_calls.len() as u64);
        for (call, what) in (1..).zip(&whole.storage_calls).filter(|_| whole.violation.is_none()) {
            for kind in [StoreFaultKind::Io, StoreFaultKind::Full] {
                run(Some(FailCall { call, kind }));
                failed.see(what);
            }
            bar.set_position(call);
        }
    }
    bar.finish_and_clear();
    if cli.json {
        let line = json!({
            "seeds": seeds,
            "from": cli.from,
            "profile": kind.name(),
            "calls": calls,
            "runs": runs,
            "violations": violations,
            "elapsed_s": began.elapsed().as_secs_f64(),
            "failed": failed.0,
            "seen": sights.0,
        });
        println!("{line}");
    } else {
        println!("{runs} worlds, each of {calls} calls failed twice, {violations} violations");
        failed.0.iter().for_each(|(what, times)| println!("  {times:>6}  {what}"));
    }
    violations == 0
}
