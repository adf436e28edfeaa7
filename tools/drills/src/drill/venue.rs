//! `gavel lab drill venue`: a whole venue in use, and one judge of what every party was told.
//!
//! ```text
//! firms' orders (parties/) ------+                       +--> reports, drop copies, feed
//! changes (situations.rs) -------+--> nodes, gateways ---+--> exports (clearing.rs)
//! faults (situations.rs) --------+    (site.rs)          +--> archive --> truth.rs --> judge.rs
//! ```
//!
//! A run is a series of rounds. In a round, orders, changes and faults happen at the same time.
//! After it comes a *quiet point*, at which nothing new is sent and the judge compares. A
//! rollback may follow (rollback.rs).
//!
//! Invariants: the venue is driven only through its ports, the verbs of `gavel`, and signals.
//! Limits: all that the parties were told stays in memory.
//! Not here: faults of networks and file systems, which need root (storm.rs).

mod clearing;
mod custody;
mod disks;
mod ids;
mod intents;
mod itch;
mod judge;
mod made;
mod money;
mod moved;
mod neighbour;
mod operator;
mod parties;
mod restarted;
mod rollback;
mod site;
mod situations;
mod statement;
mod truth;

use crate::outcome::Outcome;
use crate::output;
use anyhow::{Context, Result};
use clap::builder::PossibleValuesParser;
use gavel_types::Random;
use operator::Operator;
use parties::Parties;
use rollback::Rollback;
use site::{Needs, Site};
use situations::{CHANGES, FAULTS, MOVE, ROLLBACKS, Situation, UPGRADE};
use std::path::PathBuf;
use std::time::{Duration, Instant};
use truth::Truth;

/// The time of trading between two quiet points.
const ROUND: Duration = Duration::from_secs(15);

/// Arguments of `gavel lab drill venue`.
#[derive(Clone, Debug, clap::Args)]
pub struct VenueArgs {
    /// How long the firms trade. The judge's time and the rollbacks come on top.
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u64).range(1..=3_600))]
    seconds: u64,
    /// Chooses faults and orders. Their timing differs from run to run.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Requests per second of each trading session.
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..=500))]
    rate: u32,
    /// Only these changes and faults.
    #[arg(long, value_name = "NAME", value_delimiter = ',',
          value_parser = PossibleValuesParser::new(situations::all().map(|it| it.0)))]
    situations: Vec<String>,
    /// Keep the venue's files in this new directory.
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Print one line of JSON.
    #[arg(long)]
    json: bool,
}

impl VenueArgs {
    fn chosen(&self, all: &[Situation]) -> Vec<Situation> {
        let is_chosen = |(name, _): &Situation| match &self.situations[..] {
            [] if *name == UPGRADE => self.seed.is_multiple_of(2),
            [] => true,
            named => named.iter().any(|it| it == name),
        };
        all.iter().copied().filter(is_chosen).collect()
    }
}

pub(super) fn run(args: &VenueArgs) -> Result<Outcome> {
    let mut random = Random::new(args.seed);
    let needs = Needs {
        old_rules: args.chosen(FAULTS).iter().any(|it| it.0 == UPGRADE),
        neighbour: args.chosen(CHANGES).iter().any(|it| it.0 == MOVE),
    };
    let site = Site::open(args.dir.as_deref(), needs, &mut random)?;
    let mut parties = Parties::connect(&site, &mut random)?;
    let mut truth = Truth::new(&site.plan, site.intents.clone());
    let mut operators =
        [CHANGES, FAULTS].map(|all| Operator::new(&site, args.chosen(all), random.split()));
    operators[0].list_products()?;
    parties.admit_custodian(&site, random.split())?;
    let mut rollbacks = args.chosen(ROLLBACKS);
    let mut left = Duration::from_secs(args.seconds);
    let mut disagreements = Vec::new();
    while !left.is_zero() && disagreements.is_empty() {
        let began = Instant::now();
        let played = play_round(&mut parties, &mut operators, args.rate, began + left.min(ROUND));
        left = left.saturating_sub(began.elapsed());
        disagreements = played
            .and_then(|()| judge::quiet_point(&site, &mut parties, &mut truth))
            .and_then(|found| {
                if !found.is_empty() || rollbacks.is_empty() {
                    return Ok(found);
                }
                let (name, steps) = rollbacks.swap_remove(random.index(rollbacks.len()));
                let parties = &mut parties;
                let truth = &mut truth;
                let mut rollback = Rollback { site: &site, parties, truth, rate: args.rate };
                rollback.play(&mut operators[1], steps).with_context(|| format!("situation {name}"))
            })
            .unwrap_or_else(|error| vec![format!("{error:#}")]);
    }
    if !disagreements.is_empty() {
        eprintln!("Seed {} fails. The last steps were:\n{}", args.seed, site.story());
        disagreements.iter().for_each(|what| eprintln!("DISAGREES: {what}"));
    }
    let report = serde_json::json!({
        "seed": args.seed,
        "orders": truth.orders(),
        "trades": truth.trades(),
        "mass_quotes": truth.mass_quotes,
        "trips": truth.trips,
        "orders_moved": truth.moved.returned,
        "funded_trades": truth.money.trades,
        "orders_by_amount": truth.money.by_amount,
        "orders_without_funds": truth.money.refused,
        "transfers": truth.money.transfers(),
        "transfers_reentered": gavel_api::lock(&site.custody).reentered,
        "changes": operators[0].accepted,
        "faults": operators[1].begun,
        "fix_resets": parties.sessions.iter().map(|it| it.resets()).sum::<usize>(),
        "disagreements": disagreements.len(),
        "python": parties.has_python,
        "cpp": parties.has_cpp,
    });
    output::print(&report, args.json, output::print_fields)?;
    Ok(Outcome::success_if(disagreements.is_empty()))
}

/// Trades while each operator works on a thread of its own. No situation begins after `until`.
fn play_round(
    parties: &mut Parties,
    operators: &mut [Operator<'_>; 2],
    rate: u32,
    until: Instant,
) -> Result<()> {
    std::thread::scope(|scope| {
        let working = operators.each_mut().map(|it| scope.spawn(move || it.work(until)));
        parties.trade_while(rate, || {
            Instant::now() < until || working.iter().any(|it| !it.is_finished())
        })?;
        working.into_iter().try_for_each(|it| it.join().ok().context("an operator panicked")?)
    })
}
