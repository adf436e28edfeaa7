//! `gavel-load qualify`: one report on whether this host is fit for a node.
//!
//! Inputs -> outputs: the node's configuration and a client host -> a verdict and a remedy for each
//! check.
//! Invariants: orders go to a private node on another port, so the venue's log stays untouched. A
//! check that cannot be made fails, and the others go on.
//! Not here: the measurements themselves (gavel-tune, the other verbs, `gavel lab drill race`).

mod host;
mod kernel_counters;
mod orders;
mod trial_node;

use crate::Verdict;
use crate::args::{RATE_MAX, between, up_to};
use crate::report::{Page, Table};
use crate::results;
use anyhow::{Context, Result, anyhow, bail};
use gavel_config::Settings;
use gavel_tuning::files::Rooted;
use gavel_tuning::placement::Placement;
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value;
use std::fmt::Write;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use trial_node::TrialNode;

#[derive(Debug, clap::Args)]
pub(crate) struct QualifyArgs {
    /// The configuration of this host's node, which must be stopped, and its AF_XDP loader too.
    #[arg(long, value_name = "FILE", default_value = "/etc/gavel/gavel.toml")]
    config: PathBuf,
    /// What runs a command on a host that reaches this one as clients do, such as "ssh client1".
    /// That host needs gavel and gavel-load. Without it, orders do not pass the network card.
    #[arg(long, value_name = "COMMAND")]
    client: Option<String>,
    /// Where the private node takes orders. Default: a free port at the address of orders.listen.
    #[arg(long, value_name = "IP:PORT")]
    listen: Option<SocketAddr>,
    /// The highest rate that the venue must take, in messages a second.
    #[arg(long, default_value_t = 50_000, value_parser = up_to(RATE_MAX))]
    rate: u64,
    /// The bound on p99 at every rate. The disk alone may take half of it, and a pause a tenth.
    #[arg(long, default_value_t = 500.0, value_parser = between(1.0, 1e9))]
    p99_us: f64,
    /// How long each measurement lasts.
    #[arg(long, default_value_t = 5.0, value_parser = between(0.1, 600.0))]
    seconds: f64,
    /// The number of races between two orders.
    #[arg(long, default_value_t = 10_000, value_parser = up_to(10_000_000))]
    races: u64,
    /// Where the report and the results go. Files of an earlier run are replaced.
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
}

/// The checks of one host.
#[derive(Serialize, JsonSchema)]
struct Qualification {
    /// True if every check has passed.
    qualified: bool,
    host: String,
    checks: Vec<Line>,
}

#[derive(Serialize, JsonSchema)]
struct Line {
    name: &'static str,
    #[serde(flatten)]
    finding: Finding,
}

#[derive(Serialize, JsonSchema)]
struct Finding {
    verdict: Outcome,
    /// What was found, in words.
    found: String,
    /// What to do about it; empty if the check has passed.
    remedy: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
enum Outcome {
    Passed,
    Failed,
    NotMeasured,
}

impl Finding {
    fn of(has_passed: bool, found: String, remedy: impl Into<String>) -> Self {
        match has_passed {
            true => Self { verdict: Outcome::Passed, found, remedy: String::new() },
            false => Self { verdict: Outcome::Failed, found, remedy: remedy.into() },
        }
    }

    fn not_measured(why: impl Into<String>, remedy: &str) -> Self {
        Self { verdict: Outcome::NotMeasured, found: why.into(), remedy: remedy.into() }
    }
}

/// The host that is checked, as its configuration divides it.
struct Subject<'a> {
    args: &'a QualifyArgs,
    settings: Settings,
    cpus: Placement,
}

pub(crate) fn run(args: &QualifyArgs) -> Result<Verdict> {
    let text = gavel_text::read(&args.config)?;
    let settings = Settings::parse(&args.config.display().to_string(), &text)?;
    let cpus = Placement::of(&Rooted::new(Path::new("/")), Some(&args.config), None)?;
    let subject = Subject { args, settings, cpus };
    let listen = trial_node::address(&subject)?;
    orders::check_client(&subject)?;
    results::clear(&args.out)?;
    let folder = trial_node::folder(&subject)?;
    let cleanup = crate::interrupt::Cleanup::of(folder.path());
    let mut checks = Vec::new();
    let mut add = |name, finding: Result<Finding>| {
        let finding = finding.unwrap_or_else(|error| {
            Finding::not_measured(format!("{error:#}"), "Mend that, and qualify the host again")
        });
        eprintln!("gavel-load: {name}: {}", finding.found);
        checks.push(Line { name, finding });
    };
    add("tuning", host::tuning(&subject));
    add("jitter", host::jitter(&subject));
    add("disk", host::disk(&subject, folder.path()));
    match TrialNode::start(&subject, listen, folder.path()) {
        Ok(node) => {
            let [interrupts, switches] = orders::counts(&subject, &node);
            // Before Linux 6.13, polling begins with the first frame.
            add("bypass", orders::bypass(&node));
            add("interrupts", interrupts);
            add("context-switches", switches);
            add("races", orders::races(&subject, &node));
            add("latency", orders::latency(&subject, &node));
        }
        Err(error) => {
            for name in ["bypass", "interrupts", "context-switches", "races", "latency"] {
                add(name, Err(anyhow!("{error:#}")));
            }
        }
    }
    drop(cleanup);
    report(checks, &args.out)
}

fn report(checks: Vec<Line>, out: &Path) -> Result<Verdict> {
    let lacking = checks.iter().filter(|line| line.finding.verdict != Outcome::Passed).count();
    let headline = match lacking {
        0 => "This host is qualified".to_owned(),
        _ => format!("NOT QUALIFIED: {lacking} of {} checks have not passed", checks.len()),
    };
    let mut table = Table::new(&["check", "verdict", "found", "remedy"]);
    let mut text = String::new();
    for Line { name, finding: Finding { verdict, found, remedy } } in &checks {
        let verdict = match verdict {
            Outcome::Passed => "passed",
            Outcome::Failed => "FAILED",
            Outcome::NotMeasured => "NOT MEASURED",
        };
        table.row(name, [verdict.to_owned(), found.clone(), remedy.clone()]);
        writeln!(text, "{name:18}{verdict:14}{found}")?;
        if !remedy.is_empty() {
            writeln!(text, "{:32}{remedy}.", "")?;
        }
    }
    let qualification = Qualification { qualified: lacking == 0, host: results::host(), checks };
    let mut page = Page::new(lacking == 0, &headline, &[&qualification.host]);
    page.section("Checks", "", &table.html());
    results::save(out, &qualification, page.finish())?;
    let text = format!("{text}\n{headline}\n");
    Ok(Verdict { is_good: lacking == 0, text, json: serde_json::to_value(qualification)? })
}

/// A command for a program that lies beside this one.
fn sibling(program: &str) -> Result<Command> {
    Ok(Command::new(gavel_lab::node::own_binary()?.with_file_name(program)))
}

/// Runs a command with `--json`, and returns what it prints, whatever its verdict.
fn ask(command: &mut Command) -> Result<Value> {
    let program = command.get_program().display().to_string();
    let output = command.arg("--json").stdin(Stdio::null()).output();
    let output = output.with_context(|| format!("{program} cannot be run"))?;
    let said = String::from_utf8_lossy(&output.stderr);
    match serde_json::from_slice::<Value>(&output.stdout) {
        Ok(answer) if answer["error"].is_null() => Ok(answer),
        _ => bail!("{program} failed: {}", said.lines().last().unwrap_or("it said nothing")),
    }
}
