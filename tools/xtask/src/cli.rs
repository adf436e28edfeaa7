//! The command line.

use crate::workspace::Workspace;
use crate::{check, ci, doctor, fuzz, hosts, ops_test, package, python, spec, test, tidy};
use clap::{Args, CommandFactory, Parser, Subcommand};
use std::os::unix::process::CommandExt;
use std::process::ExitCode;

/// Commands for developers of Gavel.
///
/// A newcomer starts with `cargo xtask doctor` and then `cargo xtask test --quick`. Before a
/// commit: `cargo xtask check`. What CI runs: `cargo xtask ci`.
///
/// Exit status: 0 all is well, 1 something falls short, 2 it could not be tried.
#[derive(Debug, Parser)]
#[command(name = "cargo xtask", bin_name = "cargo xtask", disable_help_subcommand = true)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Say what this machine lacks, why it matters, and how to get it.
    ///
    /// Fails only if something is missing that building or testing requires.
    Doctor {
        /// One line of JSON on standard output instead of the table.
        #[arg(long)]
        json: bool,
    },
    /// What reads the code without running it: format, tidy, spec, ruff, mypy, the lints of C and
    /// C++, clippy.
    Check,
    /// The house rules that clippy does not know.
    ///
    /// Layers against `cargo metadata`, no_std and forbid(unsafe_code), width, words, module heads,
    /// documents against the tree, banned crates and licences. Every finding names the file, the
    /// line, the rule, and how to fix it.
    Tidy,
    /// The clauses that the consensus core cites, and the tests that check them.
    ///
    /// Fails if a clause has no test.
    Spec,
    /// All tests, with whatever set-up they need.
    ///
    /// Makes `.venv` for the tests that speak to Gavel from Python, then runs nextest (cargo test
    /// where nextest is missing) and the doc tests. Recorded data is found through GAVEL_DATA;
    /// without it the tests that want data say SKIPPED.
    Test(TestArgs),
    /// The Python client: its wheel, and its tests against real nodes.
    Python(python::PythonArgs),
    /// Build the library for C and C++, and install it with its headers.
    CSdk(crate::c_sdk::CSdkArgs),
    /// The library for C and C++: its package, and its tests against real nodes.
    CTest(crate::c_sdk::checks::CTestArgs),
    /// Two foreign readers, itch-book and meatpy, rebuild the books of an ITCH file.
    Itch(crate::itch::ItchArgs),
    /// The long form of the fuzz tests, on stable Rust.
    ///
    /// Every test whose name begins with fuzz_ is one target; plain `cargo xtask test` runs each of
    /// them briefly.
    Fuzz(FuzzArgs),
    /// Make Debian packages and tar archives of the node and the C library, with checksums.
    Package(package::PackageArgs),
    /// Run whole nodes in virtual time under faults: hands over to `gavel-sim`.
    ///
    /// `cargo xtask sim --list` names the simulation profiles and the bugs that can be planted.
    Sim(Rest),
    /// Debian hosts on this machine, with systemd and ssh, in a network of their own. Needs root.
    Hosts(hosts::HostsArgs),
    /// Run the playbooks on fresh hosts under load: set-up, upgrades, failures, restore.
    ///
    /// Exits with status 2, and says why, where this machine cannot make hosts.
    OpsTest(ops_test::OpsTestArgs),
    /// Install, tune and try the appliance on emulated servers with NUMA, NVMe and an igb card.
    ///
    /// It needs root, and no KVM. Exits with status 2, and says why, where it cannot make hosts.
    ServerTest(crate::server_test::ServerTestArgs),
    /// Check the playbooks without hosts: ansible-lint, and the tests of their filters.
    AnsibleLint,
    /// Build the manual with mdBook, and the API documentation with rustdoc.
    ///
    /// Fails at any warning, and at a link whose file or anchor does not exist.
    Docs {
        /// Build only the manual, which compiles nothing.
        #[arg(long)]
        book_only: bool,
    },
    /// Render the manual's PlantUML diagrams.
    Diagrams {
        /// Change nothing, and fail if a picture is out of date.
        #[arg(long)]
        check: bool,
    },
    /// Show what Gavel does: hands over to `gavel lab demo`.
    Demo(Rest),
    /// What .ci/run runs: doctor, check, test, and short runs of the whole system.
    ///
    /// Stops at the first failure, and says how to repeat that step. A skip is a failure too,
    /// unless a probe finds that this host lacks what the step or the test needs.
    Ci(ci::CiArgs),
}

/// Options of `test`.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct TestArgs {
    /// Only the tests of the core, and a crash and a failover of real nodes.
    #[arg(long, conflicts_with_all = ["package", "names", "release", "rest"])]
    pub(crate) quick: bool,
    /// Only what --quick leaves out.
    #[arg(long, conflicts_with = "package")]
    pub(crate) rest: bool,
    /// Build all tests, so that --quick and --rest share one build. It needs cargo-nextest.
    #[arg(long, conflicts_with_all = ["package", "release"])]
    pub(crate) build_all: bool,
    /// With optimisations.
    #[arg(long)]
    pub(crate) release: bool,
    /// Only this package; may be given more than once.
    #[arg(long, short = 'p', value_name = "PACKAGE")]
    pub(crate) package: Vec<String>,
    /// Only tests whose name contains one of these.
    #[arg(value_name = "NAME")]
    pub(crate) names: Vec<String>,
}

/// Options of `fuzz`.
#[derive(Clone, Debug, Args)]
pub(crate) struct FuzzArgs {
    /// How long each target runs.
    #[arg(long, value_name = "N", default_value_t = 10)]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=86_400))]
    pub(crate) seconds: u64,
    /// Only targets whose name contains this.
    #[arg(long, value_name = "NAME")]
    pub(crate) target: Option<String>,
    /// Print the targets and stop.
    #[arg(long)]
    pub(crate) list: bool,
}

#[derive(Debug, Args)]
struct Rest {
    /// Arguments that are passed on unchanged.
    #[arg(trailing_var_arg = true, allow_hyphen_values = true, value_name = "ARGS")]
    rest: Vec<String>,
}

/// Reads the command line, does what it says, and answers with the exit status.
pub fn main() -> ExitCode {
    match run(Cli::parse().command) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::from(1),
        Err(fault) => {
            eprintln!("xtask: {fault:#}");
            ExitCode::from(2)
        }
    }
}

fn run(command: Command) -> anyhow::Result<bool> {
    let workspace = Workspace::find()?;
    match command {
        Command::Doctor { json } => Ok(doctor::run(&workspace, json)),
        Command::Check => check::run(&workspace),
        Command::Tidy => tidy::run(&workspace),
        Command::Spec => spec::run(&workspace),
        Command::Test(args) => test::run(&workspace, &args).map(|(passed, _)| passed),
        Command::Itch(args) => crate::itch::run(&workspace, &args),
        Command::Python(args) => python::test(&workspace, &args),
        Command::CSdk(args) => crate::c_sdk::run(&workspace, &args),
        Command::CTest(args) => crate::c_sdk::checks::test(&workspace, &args),
        Command::Fuzz(args) => fuzz::run(&workspace, &args),
        Command::OpsTest(args) => ops_test::run(&workspace, &args),
        Command::ServerTest(args) => crate::server_test::run(&workspace, &args),
        Command::Diagrams { check } => crate::diagrams::run(&workspace, check).map(|()| true),
        Command::Docs { book_only } => crate::docs::run(&workspace, book_only),
        Command::AnsibleLint => crate::ansible::lint(&workspace),
        Command::Hosts(args) => hosts::run(&args),
        Command::Package(args) => package::run(&workspace, &args),
        Command::Sim(args) => hand_over(&workspace, "-p gavel-sim --bin gavel-sim --", &args),
        Command::Demo(args) => hand_over(&workspace, "-p gavel-cli --bin gavel -- demo", &args),
        Command::Ci(args) => ci::run(&workspace, &args),
    }
}

/// Replaces this process by a program of the workspace, so that its exit status is passed on.
fn hand_over(workspace: &Workspace, words: &str, args: &Rest) -> anyhow::Result<bool> {
    let mut cargo = workspace.cargo(["run", "--quiet", "--release"]);
    Err(cargo.args(words.split(' ')).args(&args.rest).exec().into())
}

/// The names of all subcommands, for the rule that documents name only what exists.
pub(crate) fn subcommands() -> Vec<String> {
    Cli::command().get_subcommands().map(|command| command.get_name().to_owned()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_line_is_sound() {
        Cli::command().debug_assert();
        assert!(subcommands().iter().any(|name| name == "test"));
    }

    #[test]
    fn demo_hands_over_what_it_does_not_know() {
        let cli = Cli::parse_from(["cargo xtask", "demo", "--fast", "x"]);
        let Command::Demo(args) = cli.command else { panic!("demo is demo") };
        assert_eq!(args.rest, ["--fast", "x"]);
        let cli = Cli::parse_from(["cargo xtask", "sim", "--seeds", "3", "--json"]);
        let Command::Sim(args) = cli.command else { panic!("sim is sim") };
        assert_eq!(args.rest, ["--seeds", "3", "--json"]);
    }

    #[test]
    fn a_fuzz_run_of_no_time_is_refused() {
        assert!(Cli::try_parse_from(["cargo xtask", "fuzz", "--seconds", "0"]).is_err());
    }
}
