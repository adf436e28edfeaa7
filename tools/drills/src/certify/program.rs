//! The firm's program: a child process that takes commands and prints what it has learned.
//!
//! Invariants: the process does not outlive its [`Program`].
//! Limits: [`LINE_BYTES_MAX`], [`UNREAD_LINES_MAX`].

use crate::session::joined;
use anyhow::{Context, Result};
use gavel_types::VenueFingerprint;
use std::ffi::OsString;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Child, ChildStdout, Command, ExitStatus, Stdio};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

/// The first words of the lines that are judged.
const WORDS: [&str; 7] = ["ready", "accepted", "rejected", "canceled", "fill", "bust", "rollback"];
/// A longer line is read as several.
const LINE_BYTES_MAX: u64 = 1 << 16;
/// A program that is this far ahead of the judge has to wait.
const UNREAD_LINES_MAX: usize = 1_024;

pub(super) struct Program {
    child: Child,
    lines: Receiver<String>,
}

impl Program {
    pub(super) fn start(
        line: &[OsString],
        addrs: &[SocketAddr],
        key: &Path,
        venue: Option<VenueFingerprint>,
    ) -> Result<Self> {
        let (name, args) = line.split_first().context("no program is named")?;
        let mut command = Command::new(name);
        command.args(args).env("GAVEL_CONNECT", joined(addrs)).env("GAVEL_KEY", key);
        match venue {
            Some(venue) => command.env("GAVEL_FINGERPRINT", venue.to_string()),
            None => command.env_remove("GAVEL_FINGERPRINT"),
        };
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child =
            command.spawn().with_context(|| format!("cannot run {}", name.display()))?;
        let output = child.stdout.take().expect("the output is a pipe");
        let (sender, lines) = sync_channel(UNREAD_LINES_MAX);
        std::thread::spawn(move || read_lines(output, &sender));
        Ok(Self { child, lines })
    }

    pub(super) fn command(&mut self, line: &str) {
        if let Some(input) = &mut self.child.stdin {
            // A program that has ended fails the check that waits for this command's report.
            let _ = input.write_all(format!("{line}\n").as_bytes());
        }
    }

    pub(super) fn close_input(&mut self) {
        self.child.stdin = None;
    }

    /// The next line that the program has printed, with single spaces between its words.
    pub(super) fn next_line(&self) -> Option<String> {
        self.lines.try_recv().ok()
    }

    pub(super) fn exit_status(&mut self) -> Result<Option<ExitStatus>> {
        self.child.try_wait().context("cannot read the program's process status")
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        // The process may have exited already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn read_lines(output: ChildStdout, lines: &SyncSender<String>) {
    let mut reader = BufReader::new(output);
    let mut bytes = Vec::new();
    while reader.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut bytes).is_ok_and(|n| n > 0) {
        let text = String::from_utf8_lossy(&bytes);
        let words: Vec<_> = text.split_whitespace().collect();
        let is_judged = words.first().is_some_and(|word| WORDS.contains(word));
        if is_judged && lines.send(gavel_text::printable(&words.join(" "))).is_err() {
            return;
        }
        bytes.clear();
    }
}
