//! The command line of `gavel-sim`: runs seeds and prints the results.
//!
//! ```text
//! command line -> Cli -> Agenda (which worlds) -> sweep -> Sums -> tables, or one line of JSON
//!                                                  |
//!                                  the first failure -> report, and a smaller run that fails
//! ```
//!
//! Inputs -> outputs: the command line -> tables or one line of JSON on standard output, progress
//! and failures on standard error. Exit status: 0 no violation, 1 a violation or an undetected
//! planted bug, 2 could not run.
//! Not here: worlds.

mod agenda;
mod attempt;
mod countdown;
mod failure;
mod messages;
mod planted;
mod shrink;
mod sweep;

use crate::shared::countdown::FailCall;
use crate::shared::reduction::Reduction;
use crate::{Bug, Kind};
use agenda::Agenda;
use clap::Parser;
use std::ffi::OsString;
use std::process::ExitCode;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// The default number of seeds per profile.
const SEEDS: u64 = 100;

/// Runs whole nodes and clusters in virtual time, seed by seed, and checks their invariants.
#[derive(Clone, Debug, Parser)]
#[command(name = "gavel-sim")]
struct Cli {
    /// Seeds per profile. Default: 100, or unlimited with --minutes.
    #[arg(long, value_name = "N")]
    seeds: Option<u64>,
    /// The first seed; `fresh` takes one from the clock, `commit` from the checkout's commit.
    #[arg(long, value_name = "K", default_value = "1", value_parser = first_seed)]
    from: u64,
    /// A profile or a group of profiles, from `--list`. Default: storm, or the profile that finds
    /// the planted bug.
    #[arg(long, value_name = "NAME")]
    profile: Option<String>,
    /// Plant a bug, and stop at the first violation. `all` plants each in turn, prints how many
    /// seeds it took, and fails if one is not found.
    #[arg(long, value_name = "NAME")]
    mutate: Option<String>,
    /// With `--mutate all`: try each bug in every profile of its world, not only in its own.
    #[arg(long, requires = "mutate")]
    mixed: bool,
    /// Fail the storage call of that number, as N:io or N:full.
    #[arg(long, value_name = "CALL", value_parser = fail_call)]
    fail_call: Option<FailCall>,
    /// Rerun every seed once for each storage call and kind of error, and fail that call.
    #[arg(long, conflicts_with_all = ["mutate", "fail_call", "regressions"])]
    countdown: bool,
    /// Run the seeds that once found a bug (tools/sim/testdata/regressions.txt).
    #[arg(long, conflicts_with_all = ["seeds", "profile", "mutate", "fail_call"])]
    regressions: bool,
    /// Stop after this many minutes, even if seeds are left.
    #[arg(long, value_name = "M", value_parser = minutes)]
    minutes: Option<Duration>,
    /// Time limit of the search for a smaller failing run; 0 for no search.
    #[arg(long, value_name = "S", default_value_t = 60)]
    shrink_seconds: u64,
    /// Parallel runs. Default: the number of CPUs.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=256))]
    jobs: Option<u64>,
    /// Exit at a failed assertion, like a build that does not unwind.
    #[arg(long, hide = true)]
    no_unwind: bool,
    /// One line of JSON on standard output.
    #[arg(long)]
    json: bool,
    /// Print profiles, faults and mutations, and stop.
    #[arg(long)]
    list: bool,
    #[command(flatten)]
    reduction: Reduction,
}

fn fail_call(text: &str) -> Result<FailCall, String> {
    FailCall::parse(text).ok_or_else(|| "a call is N:io or N:full".to_owned())
}

fn first_seed(text: &str) -> Result<u64, String> {
    if text == "commit" {
        return seed_of(&failure::commit()).map_or_else(|| first_seed("fresh"), Ok);
    }
    if text == "fresh" {
        let since = SystemTime::now().duration_since(UNIX_EPOCH);
        return since
            .map(|since| since.as_secs())
            .map_err(|_| "the clock is before 1970".to_owned());
    }
    text.parse().map_err(|_| format!("{text} is no seed"))
}

/// The seed that a commit's first ten digits spell. `None` outside a repository.
fn seed_of(commit: &str) -> Option<u64> {
    u64::from_str_radix(commit.get(..10)?, 16).ok()
}

fn minutes(text: &str) -> Result<Duration, String> {
    let minutes: f64 = text.parse().map_err(|_| format!("{text} is no number"))?;
    Duration::try_from_secs_f64(60.0 * minutes).map_err(|_| format!("{text} is no time"))
}

impl Cli {
    fn threads(&self) -> usize {
        let cpus = || std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
        self.jobs.map_or_else(cpus, |jobs| jobs as usize)
    }

    /// The most seeds per profile.
    fn most(&self) -> u64 {
        let unless_told = if self.minutes.is_some() { u64::MAX } else { SEEDS };
        self.seeds.unwrap_or(unless_told)
    }
}

/// Runs a command line.
pub fn main(words: impl IntoIterator<Item = OsString>) -> ExitCode {
    let cli = Cli::parse_from(words);
    failure::hook(&cli);
    if cli.list {
        messages::list();
        return ExitCode::SUCCESS;
    }
    match run(&cli) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::from(1),
        Err(why) => {
            eprintln!("gavel-sim: {why}");
            ExitCode::from(2)
        }
    }
}

/// Returns false after a violation, or if a planted bug was not found.
fn run(cli: &Cli) -> Result<bool, String> {
    if cli.mutate.as_deref() == Some("all") {
        return planted::table(cli);
    }
    if cli.mixed {
        return Err("--mixed goes with --mutate all".to_owned());
    }
    let bug = match cli.mutate.as_deref() {
        None => None,
        Some(name) => Some(Bug::named(name).ok_or(format!("no mutation is named {name}: --list"))?),
    };
    let kinds = chosen(cli, bug)?;
    let is_fault = |name: &str| kinds.iter().any(|kind| kind.fault_names().contains(&name));
    if let Some(kind) = cli.reduction.without.iter().find(|kind| !is_fault(kind)) {
        return Err(format!("{kind} is no fault of such a world: try --list"));
    }
    if cli.countdown {
        if kinds[0].is_cluster() {
            return Err("storage calls of clusters cannot be counted down".to_owned());
        }
        return Ok(countdown::run(cli, kinds[0]));
    }
    let agenda = match cli.regressions {
        true => Agenda::List(crate::regressions::all()?),
        false => Agenda::Seeds { kinds, from: cli.from, most: cli.most() },
    };
    Ok(sweep::run(cli, &agenda, bug))
}

fn chosen(cli: &Cli, bug: Option<Bug>) -> Result<Vec<Kind>, String> {
    let usual = match bug {
        Some(bug) => bug.kind().name(),
        None if cli.countdown => "countdown",
        None => Kind::all()[0].name(),
    };
    let name = cli.profile.as_deref().unwrap_or(usual);
    let mut kinds = Kind::chosen(name).ok_or(format!("no profile is named {name}: try --list"))?;
    // That group has profiles of several worlds.
    if let Some(bug) = bug.filter(|_| name == "cluster-all") {
        kinds.retain(|kind| bug.fits(*kind));
        kinds.extend(kinds.is_empty().then(|| bug.kind()));
    }
    if let Some(bug) = bug
        && !kinds.iter().all(|kind| bug.fits(*kind))
    {
        let name = bug.name();
        let kind = bug.kind().name();
        return Err(format!("{name} is no bug of all such worlds: it shows in {kind}"));
    }
    if kinds.iter().any(|kind| kind.is_cluster()) && cli.fail_call.is_some() {
        return Err("storage calls of clusters have no numbers".to_owned());
    }
    Ok(kinds)
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory;

    fn parse(words: &str) -> Cli {
        Cli::parse_from(std::iter::once("gavel-sim").chain(words.split_whitespace()))
    }

    #[test]
    fn defaults_and_time_limits_are_parsed() {
        Cli::command().debug_assert();
        assert_eq!(parse("").most(), 100);
        assert_eq!(parse("--minutes 0.5").most(), u64::MAX);
        assert_eq!(parse("--minutes 0.5").minutes, Some(Duration::from_secs(30)));
        assert_eq!(parse("--minutes 3 --seeds 9").most(), 9);
        assert!(parse("--from fresh").from > 1_700_000_000);
    }

    #[test]
    fn a_commit_names_its_seed() {
        assert_eq!(seed_of("00000001ff+changes"), Some(511));
        assert_eq!(seed_of("unknown"), None);
    }

    #[test]
    fn a_planted_bug_selects_a_profile_that_it_fits() {
        let name = |words: &str| {
            let cli = parse(words);
            let bug = cli.mutate.as_deref().map(|name| Bug::named(name).expect("a bug"));
            chosen(&cli, bug).map(|kinds| kinds[0].name())
        };
        assert_eq!(name(""), Ok("storm"));
        assert_eq!(name("--countdown"), Ok("countdown"));
        assert_eq!(name("--mutate sdk-alters"), Ok("single"));
        assert_eq!(name("--mutate vote-forgotten"), Ok("venue-disks"));
        assert_eq!(name("--mutate core-vote-twice --profile cluster-all"), Ok("venue-quorum"));
        assert!(name("--mutate vote-forgotten --profile storm").is_err());
        assert!(name("--mutate vote-forgotten --profile all").is_err());
        assert!(name("--profile none").is_err());
    }
}
