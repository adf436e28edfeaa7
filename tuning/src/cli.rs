//! The command line of gavel-tune.

use crate::files::Rooted;
use crate::knob::{Knob, Risk, checklist, known};
use crate::placement::{self, Placement};
use crate::record::{RECORD, Record};
use crate::survey::{Finding, State, rivals, survey};
use crate::{apply, locality, measure, report, revert, table};
use anyhow::{Context, Result, bail, ensure};
use clap::{Args, Parser, Subcommand};
use std::ffi::OsString;
use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

/// Sets a host up for low latency, and takes it back.
#[derive(Debug, Parser)]
#[command(name = "gavel-tune", version = gavel_text::version(), after_help = AFTER_HELP)]
struct Cli {
    #[command(flatten)]
    asked: Asked,
    #[command(subcommand)]
    verb: Verb,
}

const AFTER_HELP: &str = "\
Exit status: 0 in order, 1 something is not as it should be, 2 error, 3 the host has to be \
restarted, 4 this host has none of the knobs that were asked for.";

/// Options that select the host and the knobs.
#[derive(Debug, Args)]
struct Asked {
    /// A folder that stands for / (its /sys, /proc, /etc and /var).
    #[arg(long, global = true, value_name = "DIR", default_value = "/")]
    root: PathBuf,
    /// The node's configuration: its topology says which CPUs are Gavel's.
    #[arg(long, global = true, value_name = "FILE")]
    config: Option<PathBuf>,
    /// A built-in topology, such as "appliance", or a file, in place of the configuration's.
    #[arg(long, global = true, value_name = "NAME|FILE")]
    topology: Option<String>,
    /// Only these knobs.
    #[arg(long, global = true, value_name = "KNOB", value_delimiter = ',')]
    only: Vec<String>,
    /// All but these knobs.
    #[arg(long, global = true, value_name = "KNOB", value_delimiter = ',')]
    skip: Vec<String>,
    /// These knobs too, whatever their risk.
    #[arg(long, global = true, value_name = "KNOB", value_delimiter = ',')]
    with: Vec<String>,
    /// The network cards that carry orders and replication. ethtool is used only on these.
    #[arg(long, global = true, value_name = "NAME", value_delimiter = ',')]
    card: Vec<String>,
    /// Leave out knobs with a higher risk than this.
    #[arg(long, global = true, value_enum, default_value = "medium")]
    max_risk: Risk,
    /// Print JSON.
    #[arg(long, global = true)]
    json: bool,
}

#[derive(Debug, Subcommand)]
enum Verb {
    /// Say what `apply` would change.
    Plan,
    /// Say what is not as it should be.
    Check,
    /// Apply all changes or none. The previous values are saved on disk.
    Apply,
    /// Restore the values from before `apply`, also after a restart of the host.
    Revert {
        /// Keep values that were changed since by another program, and revert the rest.
        #[arg(long)]
        leave_changed: bool,
    },
    /// Show the CPUs, every knob, and what was changed.
    Report,
    /// Explain a knob: why it matters, the source, its cost, and when it takes effect.
    Explain {
        /// The knob's name; without one, all knobs are listed.
        knob: Option<String>,
    },
    /// Measure each CPU's jitter with its causes, and the latency from core to core. It occupies
    /// one CPU after another, so do not run it while orders flow.
    Measure(measure::Asked),
    /// Measure the effect of each knob that is not yet set, by applying and reverting it in turn.
    /// Not while orders flow.
    Effect(measure::EffectArgs),
}

/// Exit statuses.
mod exit {
    pub(super) const IN_ORDER: u8 = 0;
    pub(super) const DRIFT: u8 = 1;
    pub(super) const ERROR: u8 = 2;
    pub(super) const REBOOT: u8 = 3;
    pub(super) const UNSUPPORTED: u8 = 4;
}

/// The command line, for manual pages and completions.
#[must_use]
pub fn command() -> clap::Command {
    <Cli as clap::CommandFactory>::command()
}

/// Runs one command.
pub fn run(args: impl IntoIterator<Item = OsString>) -> ExitCode {
    let cli = match Cli::try_parse_from(args) {
        Ok(cli) => cli,
        Err(error) => {
            let code = if error.use_stderr() { exit::ERROR } else { exit::IN_ORDER };
            // A closed pipe is not an error.
            let _ = error.print();
            return ExitCode::from(code);
        }
    };
    let (text, code) = match answer(&cli) {
        Ok(answer) => answer,
        Err(error) => {
            eprintln!("gavel-tune: {error:#}");
            return ExitCode::from(exit::ERROR);
        }
    };
    let _ = std::io::stdout().lock().write_all(text.as_bytes());
    ExitCode::from(code)
}

/// What is printed, and the exit status.
fn answer(cli: &Cli) -> Result<(String, u8)> {
    let asked = &cli.asked;
    let host = Rooted::new(&asked.root).with_cards(&asked.card)?;
    if matches!(cli.verb, Verb::Measure(_) | Verb::Effect(_)) {
        let is_here = asked.root == Path::new("/");
        ensure!(is_here, "only the machine itself can be measured: leave --root out");
    }
    match &cli.verb {
        Verb::Explain { knob } => Ok((explain(knob.as_deref(), asked)?, exit::IN_ORDER)),
        Verb::Revert { leave_changed } => {
            let _alone = alone(&host)?;
            let reverted = revert::revert(&host, *leave_changed)?;
            let code = if reverted.needs_restart() { exit::REBOOT } else { exit::IN_ORDER };
            Ok((report::reverted(&reverted, asked.json)?, code))
        }
        Verb::Effect(args) => {
            let _alone = alone(&host)?;
            let cpus = Placement::of(&host, asked.config.as_deref(), asked.topology.as_deref())?;
            Ok((measure::effects(&host, &asked.knobs()?, &cpus, args, asked.json)?, exit::IN_ORDER))
        }
        Verb::Measure(what) => {
            let online = placement::online(&host)?;
            Ok((measure::measure(what, &online, asked.json)?, exit::IN_ORDER))
        }
        Verb::Plan | Verb::Check | Verb::Report | Verb::Apply => looked(cli, &host),
    }
}

/// Runs the commands that compare the host with the checklist.
fn looked(cli: &Cli, host: &Rooted) -> Result<(String, u8)> {
    let asked = &cli.asked;
    let knobs = asked.knobs()?;
    let cpus = Placement::of(host, asked.config.as_deref(), asked.topology.as_deref())?;
    let look = || survey(host, &knobs, &cpus, &Record::read(host)?);
    let mut found = look()?;
    let changes = match cli.verb {
        Verb::Plan => apply::changes(host, &found)?,
        Verb::Apply => {
            let _alone = alone(host)?;
            let changes = apply::changes(host, &found)?;
            apply::apply(host, &changes)?;
            found = look()?;
            changes
        }
        _ => Vec::new(),
    };
    let needs_update_grub = matches!(cli.verb, Verb::Apply) && apply::changes_drop_in(&changes);
    let status = match status(&found) {
        exit::IN_ORDER if needs_update_grub => exit::REBOOT,
        status => status,
    };
    let rivals = rivals(host);
    let remarks = locality::remarks(host, &cpus);
    let beside = (rivals.as_slice(), remarks.as_slice());
    if asked.json {
        return Ok((report::json(&cpus, &found, beside, &changes)?, status));
    }
    let text = match cli.verb {
        Verb::Plan => report::planned(&changes, &found),
        Verb::Apply => report::applied(&changes, &found, &rivals),
        Verb::Report => report::whole(&cpus, &found, beside, &Record::read(host)?),
        _ => report::wrong(&found, &rivals),
    };
    Ok((text, status))
}

impl Asked {
    /// The knobs that were asked for.
    fn knobs(&self) -> Result<Vec<&'static Knob>> {
        for name in self.only.iter().chain(&self.skip).chain(&self.with) {
            known(name)?;
        }
        let is_asked = |knob: &&Knob| match self.only.is_empty() {
            _ if self.skip.contains(&knob.name) => false,
            _ if self.with.contains(&knob.name) => true,
            true => knob.risk <= self.max_risk,
            false => self.only.contains(&knob.name),
        };
        Ok(checklist().iter().filter(is_asked).collect())
    }
}

fn explain(name: Option<&str>, asked: &Asked) -> Result<String> {
    match name {
        Some(name) => report::explained(known(name)?, asked.json),
        None => {
            let row = |knob: &&Knob| vec![knob.name.clone(), knob.why.clone()];
            let rows: Vec<_> = asked.knobs()?.iter().map(row).collect();
            Ok(table::columns(&["knob", "why"], &rows))
        }
    }
}

fn status(found: &[Finding<'_>]) -> u8 {
    match found.iter().map(|finding| finding.state).max() {
        Some(State::Drift) => exit::DRIFT,
        Some(State::AfterReboot) => exit::REBOOT,
        Some(State::InOrder) => exit::IN_ORDER,
        Some(State::NotHere) | None => exit::UNSUPPORTED,
    }
}

/// Takes the lock that is held while the host is changed. Without it, two runs would each record
/// the other's values as the previous ones.
fn alone(host: &Rooted) -> Result<File> {
    let place = host.place(RECORD).with_extension("lock");
    let name = place.display();
    let open = || {
        fs::create_dir_all(place.parent().unwrap_or(&place))?;
        File::create(&place)
    };
    let file = open().with_context(|| format!("{name} cannot be written (try it as root)"))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(fs::TryLockError::WouldBlock) => {
            bail!("another gavel-tune changes this host at this moment: let it end ({name})")
        }
        Err(fs::TryLockError::Error(error)) => Err(error).with_context(|| format!("{name}")),
    }
}
