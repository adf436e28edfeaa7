//! Runs a trial in a child process, so that a failed assertion cannot abort the caller.
//!
//! Inputs -> outputs: a trial and a time limit -> its failure, if any.
//! Invariants: a child that exceeds the limit is killed.

use crate::Trial;
use serde_json::Value;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::channel;
use std::time::Duration;

/// The failure of a trial.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Attempt {
    pub(super) checker: String,
    pub(super) what: String,
    /// Virtual time.
    pub(super) elapsed_ns: u64,
    pub(super) commands: u64,
    /// The numbers of the injected faults.
    pub(super) faults: Vec<u64>,
    /// The kinds of the injected faults.
    pub(super) kinds: Vec<String>,
}

/// Runs the trial. None if it passed or timed out.
pub(super) fn run(trial: &Trial, limit: Duration) -> Option<Attempt> {
    let mut command = Command::new(std::env::current_exe().ok()?);
    command.args(trial.options().split_whitespace());
    command.args(["--json", "--shrink-seconds", "0", "--jobs", "1"]);
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut child = command.spawn().ok()?;
    let line = line(&mut child, limit);
    if line.is_none() {
        // The child may have exited meanwhile.
        let _ = child.kill();
    }
    child.wait().ok()?;
    read(&line?)
}

fn line(child: &mut Child, limit: Duration) -> Option<String> {
    let output = child.stdout.take()?;
    let (sender, receiver) = channel();
    std::thread::spawn(move || {
        // After a timeout the receiver is gone.
        let _ = sender.send(std::io::read_to_string(output).ok());
    });
    receiver.recv_timeout(limit).ok()?
}

fn read(line: &str) -> Option<Attempt> {
    let line: Value = serde_json::from_str(line.trim()).ok()?;
    let failure = line.get("failure").filter(|failure| !failure.is_null())?;
    let number = |fault: &Value| fault.get(0).and_then(Value::as_u64);
    let happened = |(kind, times): (&String, &Value)| (times != 0).then(|| kind.clone());
    Some(Attempt {
        checker: failure["checker"].as_str()?.to_owned(),
        what: failure["what"].as_str()?.to_owned(),
        elapsed_ns: failure["elapsed_ns"].as_u64()?,
        commands: line["commands"].as_u64()?,
        faults: failure["faults"].as_array()?.iter().filter_map(number).collect(),
        kinds: line["faults"].as_object()?.iter().filter_map(happened).collect(),
    })
}
