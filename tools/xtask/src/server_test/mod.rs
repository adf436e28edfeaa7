//! `server-test`: the appliance on emulated servers, set up and tried as an operator would.
//!
//! Inputs -> outputs: a package and Debian's kernels -> a table of scenarios.
//! Invariants: emulation is slow and uneven, so the scenarios judge counts and placement, and never
//! a time. The first failure ends the run.
//! Not here: making the servers (hosts), running playbooks (ops_test).

mod appliance;
mod card;
mod cluster;
mod server;

use crate::hosts::{self, Hosts};
use crate::ops_test::lab::{Lab, PackageArgs};
use crate::steps::{Outcome, Steps};
use crate::workspace::Workspace;
use anyhow::{Result, bail};
use clap::builder::PossibleValuesParser;
use server::Server;

/// The name of the group of hosts.
const NAME: &str = "server-test";

/// Options of `server-test`.
#[derive(Debug, clap::Args)]
pub(crate) struct ServerTestArgs {
    #[command(flatten)]
    package: PackageArgs,
    /// The Debian suites whose kernels are tried. The cluster gets that of the last.
    #[arg(
        long,
        value_name = "SUITE",
        value_delimiter = ',',
        default_value = "bullseye,trixie-backports"
    )]
    kernels: Vec<String>,
    /// Leave the last servers up: `cargo xtask hosts run --name server-test -- ssh host1`.
    #[arg(long)]
    keep: bool,
    /// Run only these scenarios. All but `boot` and `cluster` need the server of a run with --keep.
    #[arg(long, value_name = "NAME", value_delimiter = ',',
          value_parser = PossibleValuesParser::new(SCENARIOS.iter().map(|each| each.0)))]
    only: Vec<String>,
}

type Scenario = (&'static str, fn(&Server<'_>) -> Result<()>);

const SCENARIOS: &[Scenario] = &[
    ("boot", appliance::boot),
    ("site", appliance::site),
    ("placement", appliance::placement),
    ("loader", card::loader_restart),
    ("alone", appliance::alone),
    ("orders", appliance::orders),
    ("memory", appliance::memory),
    ("rings", card::rings),
    ("qualify", appliance::qualify),
    ("cluster", cluster::power_loss),
];

/// Runs the scenarios for each kernel; false if one fails.
///
/// # Errors
/// If this machine cannot make hosts, the package or Ansible cannot be prepared, or the servers
/// cannot be taken down.
pub(crate) fn run(workspace: &Workspace, args: &ServerTestArgs) -> Result<bool> {
    if let Some(obstacle) = hosts::obstacle() {
        bail!("this machine cannot make hosts: {obstacle}");
    }
    let folder = workspace.target()?.join(NAME);
    let lab = Lab::new(workspace, Hosts::named(NAME)?, &folder, &args.package)?;
    let mut steps = Steps::default();
    'kernels: for suite in &args.kernels {
        let server = Server { lab: &lab, suite };
        for (name, scenario) in SCENARIOS {
            let is_chosen = args.only.is_empty() || args.only.iter().any(|only| only == name);
            if !is_chosen || *name == "cluster" && Some(suite) != args.kernels.last() {
                continue;
            }
            let passes = || scenario(&server).inspect_err(|error| eprintln!("{error:#}")).is_ok();
            if !steps.run(&format!("{suite}: {name}"), || Ok(Outcome::of(passes())))? {
                break 'kernels;
            }
        }
    }
    eprintln!("\n{}Ansible's output is in {}", steps.table(), lab.log.display());
    if !args.keep {
        lab.hosts.down()?;
    }
    Ok(steps.all_passed())
}
