//! Writes the node's output from a separate thread.
//!
//! Inputs -> outputs: lines -> standard output and standard error, in their order.
//! Invariants: printing never blocks, so a stopped terminal (Ctrl-S) or a full pipe delays no
//! signal, shutdown or order. A closed output is not an error.
//! Limits: [`LINES_MAX`] lines that wait; more are dropped. [`FINISH_WITHIN`] at the end.
//! Not here: what is said (say.rs).

use std::io::Write;
use std::sync::OnceLock;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::Duration;

/// Most lines that wait to be written.
const LINES_MAX: usize = 1_024;
/// How long an ending process waits until its last lines are written.
const FINISH_WITHIN: Duration = Duration::from_secs(1);

/// Where a line goes.
#[derive(Clone, Copy, Debug)]
pub(crate) enum To {
    Out,
    Err,
}

enum Said {
    Line(To, String),
    /// Answered once all that was said before is written.
    Finish(SyncSender<()>),
}

static VOICE: OnceLock<SyncSender<Said>> = OnceLock::new();

/// From now on lines go through the thread. Without a thread to have they are written at once.
pub(crate) fn begin() {
    let (voice, said) = sync_channel(LINES_MAX);
    let thread = std::thread::Builder::new().name("gavel-voice".into());
    if thread.spawn(move || speak(&said)).is_ok() {
        // If there is one already, this one ends.
        let _ = VOICE.set(voice);
    }
}

fn speak(said: &Receiver<Said>) {
    for said in said {
        match said {
            Said::Line(to, line) => write(to, &line),
            // The caller may have stopped waiting.
            Said::Finish(done) => drop(done.send(())),
        }
    }
}

/// A closed terminal or pipe takes nothing, and the node goes on.
fn write(to: To, line: &str) {
    let _ = match to {
        To::Out => writeln!(std::io::stdout(), "{line}"),
        To::Err => writeln!(std::io::stderr(), "{line}"),
    };
}

/// Says a line.
pub(crate) fn say(to: To, line: String) {
    match VOICE.get() {
        None => write(to, &line),
        // If the queue is full, the output is not being read and the line is dropped.
        Some(voice) => drop(voice.try_send(Said::Line(to, line))),
    }
}

/// Waits until all is written, but not for long.
pub(crate) fn finish() {
    let Some(voice) = VOICE.get() else { return };
    let (done, written) = sync_channel(1);
    if voice.try_send(Said::Finish(done)).is_ok() {
        let _ = written.recv_timeout(FINISH_WITHIN);
    }
}
