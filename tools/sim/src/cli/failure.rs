//! The report of a run that broke an invariant or failed an assertion.
//!
//! Inputs -> outputs: a trial and its outcome -> text and JSON with the seed, the commit, the last
//! events, the command that replays it, a smaller failing run, and a line for the regressions.
//! Invariants: a failed assertion is reported like a violation. Builds that do not unwind report it
//! from the panic hook.
//! Not here: the search for a smaller run (shrink.rs).

use super::shrink::{self, Shrunk};
use super::{Cli, messages, sweep};
use crate::shared::check::Violation;
use crate::shared::outcome::{ASSERTION, panic_message};
use crate::{Outcome, Trial};
use serde_json::{Value, json};
use std::panic::PanicHookInfo;
use std::process::Command;

/// The exit status that a shell reports for SIGPIPE: 128 plus the signal's number.
const CLOSED_PIPE: i32 = 128 + 13;

/// A failed trial, with the smaller one that was found for it.
#[derive(Clone, Debug)]
pub(super) struct Failure {
    trial: Trial,
    violation: Violation,
    outcome: Outcome,
    commit: String,
    shrunk: Option<Shrunk>,
}

impl Failure {
    /// Searches for a smaller failing trial for up to `shrink_seconds`.
    pub(super) fn new(trial: Trial, outcome: &Outcome, shrink_seconds: u64) -> Self {
        let nothing = || Violation::new(ASSERTION, "nothing was said");
        let violation = outcome.violation.clone().unwrap_or_else(nothing);
        let shrunk = (shrink_seconds > 0)
            .then(|| shrink::with_processes(&trial, &violation, shrink_seconds))
            .flatten();
        Self { trial, violation, outcome: outcome.clone(), commit: commit(), shrunk }
    }

    /// The report as text.
    pub(super) fn report(&self) -> String {
        let Self { trial, violation, commit, .. } = self;
        let Outcome { timeline, elapsed_ns, injected, .. } = &self.outcome;
        let seed = trial.seed;
        let kind = trial.kind.name();
        let ms = elapsed_ns / 1_000_000;
        let smallest = match &self.shrunk {
            None => String::new(),
            Some(Shrunk { trial, tries, seconds, faults, .. }) => format!(
                "smaller:  {}\n          fails in the same way, with {faults} numbered faults \
                 (found in {tries} tries, {seconds:.0} s)\n",
                trial.command()
            ),
        };
        format!(
            "{timeline}\n\
             violation: seed {seed} of {kind}, commit {commit}, after {ms} ms, {} numbered faults\n\
             \x20          {violation}\n\
             again:    {}\n\
             {smallest}\
             to keep it, add this line to {}:\n    {}\n",
            injected.len(),
            trial.command(),
            crate::regressions::FILE,
            crate::regressions::line(kind, seed, commit, &violation.to_string())
        )
    }

    pub(super) fn json(&self) -> Value {
        let shrunk = self.shrunk.as_ref();
        json!({
            "profile": self.trial.kind.name(),
            "seed": self.trial.seed,
            "commit": self.commit,
            "checker": self.violation.checker,
            "what": self.violation.what,
            "elapsed_ns": self.outcome.elapsed_ns,
            "faults": Vec::from_iter(self.outcome.injected.iter().map(|it| (it.number, it.kind))),
            "again": self.trial.command(),
            "smaller": shrunk.map(|shrunk| shrunk.trial.command()),
            "tries": shrunk.map(|shrunk| shrunk.tries),
        })
    }
}

/// The commit of the source tree, with `+changes` if tracked files differ from it.
pub(super) fn commit() -> String {
    let git = |words: &[&str]| {
        let mut git = Command::new("git");
        git.arg("-C").arg(env!("CARGO_MANIFEST_DIR")).args(words);
        let output = git.output().ok().filter(|output| output.status.success())?;
        Some(String::from_utf8_lossy(&output.stdout).trim().to_owned())
    };
    let Some(commit) = git(&["rev-parse", "--short=10", "HEAD"]) else {
        return "unknown".to_owned();
    };
    let changes = git(&["status", "--porcelain", "--untracked-files=no"]);
    let is_changed = changes.is_none_or(|changes| !changes.is_empty());
    if is_changed { format!("{commit}+changes") } else { commit }
}

/// True for the panic of `println!` when a reader such as `head` closes standard output, which is
/// not a failure.
fn is_closed_pipe(panic: &PanicHookInfo<'_>) -> bool {
    let said = panic.payload_as_str().unwrap_or_default();
    said.starts_with("failed printing to stdout") && said.contains("Broken pipe")
}

/// Installs the panic hook. If the build unwinds, a run catches its own panic and the hook is
/// silent. Otherwise the hook reports the failure and exits.
pub(super) fn hook(cli: &Cli) {
    let cli = cli.clone();
    std::panic::set_hook(Box::new(move |panic| {
        if !Trial::is_running() {
            if is_closed_pipe(panic) {
                std::process::exit(CLOSED_PIPE);
            }
            eprintln!("{panic}");
            return;
        }
        if cfg!(panic = "unwind") && !cli.no_unwind {
            return;
        }
        let Some((trial, mut outcome)) = Trial::abort() else { return };
        let place = panic.location().map(|place| format!(" ({}:{})", place.file(), place.line()));
        let what = panic_message(panic.payload()) + &place.unwrap_or_default();
        outcome.violation = Some(Violation::new(ASSERTION, what));
        // Hold the lock until exit, so that only one of two simultaneous failures is reported.
        let mut under_way = sweep::under_way();
        match under_way.as_mut() {
            Some(run) => {
                run.take(&trial, &outcome);
                messages::run(run);
            }
            None => eprintln!("{}", Failure::new(trial, &outcome, cli.shrink_seconds).report()),
        }
        std::process::exit(1);
    }));
}
