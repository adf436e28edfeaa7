//! `ops-test`: the playbooks on fresh Debian hosts, with a client that checks every order.
//!
//! Inputs -> outputs: an older and a newer package -> a table of scenarios with their times.
//! Invariants: the cluster runs under `quorum`; the first failure ends the run; the hosts are taken
//! down unless `--keep` is given.
//! Not here: making hosts (hosts), judging orders (`gavel lab drill watch`).

pub(crate) mod lab;
mod lifecycle;
mod recovery;
mod refusals;
mod services;

use crate::hosts::{self, Hosts};
use crate::steps::{Outcome, Steps};
use crate::workspace::Workspace;
use anyhow::{Result, bail};
use clap::builder::PossibleValuesParser;
use lab::{Lab, PackageArgs};
use std::path::PathBuf;

/// Options of `ops-test`.
#[derive(Debug, clap::Args)]
pub(crate) struct OpsTestArgs {
    /// Three hosts, the main scenarios, one upgrade, no limit on outages.
    #[arg(long)]
    short: bool,
    #[command(flatten)]
    package: PackageArgs,
    /// The package to upgrade from. By default, today's programs under a lower version.
    #[arg(long, value_name = "DEB")]
    old_package: Option<PathBuf>,
    /// Name of the group of hosts. Hosts that are up under this name are replaced.
    #[arg(long, default_value = "ops-test")]
    name: String,
    /// Leave the hosts up: `cargo xtask hosts run --name ops-test -- ssh host1`.
    #[arg(long)]
    keep: bool,
    /// Run only these scenarios. All but `hosts` need the hosts of an earlier run with --keep.
    #[arg(long, value_name = "NAME", value_delimiter = ',',
          value_parser = PossibleValuesParser::new(SCENARIOS.iter().map(|each| each.0)))]
    only: Vec<String>,
}

/// A scenario's name, whether `--short` includes it, and its function.
type Scenario = (&'static str, bool, fn(&Lab) -> Result<()>);

const SCENARIOS: &[Scenario] = &[
    ("hosts", true, Lab::set_up),
    ("check-mode", false, lifecycle::check_mode),
    ("site", true, lifecycle::site),
    ("second-run", true, lifecycle::second_run),
    ("wrong-input", false, refusals::wrong_input),
    ("unfit-hosts", false, refusals::unfit_hosts),
    ("no-majority", true, refusals::no_majority),
    ("upgrade", true, lifecycle::upgrade),
    ("new-rules", true, lifecycle::new_rules),
    ("failover-drill", true, recovery::failover_drill),
    ("export", true, lifecycle::export),
    ("backup-restore", true, recovery::backup_and_restore),
    ("replace-node", true, recovery::replace_node),
    ("failed-upgrade", false, recovery::failed_upgrade),
    ("configure", false, lifecycle::configure),
    ("cluster-key", false, lifecycle::cluster_key),
    ("restart", false, lifecycle::restart_and_switchover),
    ("monitoring", false, services::monitoring),
    ("tuning", false, services::tuning),
    ("appliance", false, services::appliance),
    ("feed-and-fix", false, services::feed_and_fix),
    ("venue", false, services::venue),
    ("support-bundle", false, services::support_bundle),
    ("load", false, services::load),
    ("members", false, lifecycle::members),
    ("five-nodes", false, |lab| lifecycle::example(lab, "five-nodes", 5)),
    ("two-sites", false, |lab| lifecycle::example(lab, "two-sites", 3)),
    ("switch-site", false, recovery::switch_site),
];

/// Runs the scenarios; false if one fails.
///
/// # Errors
/// If this machine cannot make hosts, the packages or Ansible cannot be prepared, or the hosts
/// cannot be taken down.
pub(crate) fn run(workspace: &Workspace, args: &OpsTestArgs) -> Result<bool> {
    let hosts = Hosts::named(&args.name)?;
    let is_fresh = args.only.is_empty();
    if let Some(obstacle) = hosts::obstacle() {
        bail!("this machine cannot make hosts: {obstacle}");
    }
    let folder = workspace.target()?.join("ops-test").join(&args.name);
    let mut lab = Lab::new(workspace, hosts, &folder, &args.package)?;
    lab.upgrade_from(args.old_package.as_deref(), &folder)?;
    lab.is_short = args.short;
    let needs_client = args.only.iter().any(|only| only == "load");
    lab.host_count = if args.short { 3 + u8::from(needs_client) } else { 5 };
    let mut steps = Steps::default();
    for (name, is_short, scenario) in SCENARIOS {
        let is_chosen = match is_fresh {
            true => *is_short || !args.short,
            false => args.only.iter().any(|only| only == name),
        };
        let passes = || scenario(&lab).inspect_err(|error| eprintln!("{error:#}")).is_ok();
        if is_chosen && !steps.run(name, || Ok(Outcome::of(passes())))? {
            break;
        }
    }
    eprintln!("\n{}Ansible's output is in {}", steps.table(), lab.log.display());
    if !args.keep {
        lab.hosts.down()?;
    }
    Ok(steps.all_passed())
}
