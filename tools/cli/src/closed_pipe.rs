//! A reader such as `head` may close standard output early. That is not an error. Any other
//! failure to print, as on a full disk, is a fault and not a bug.
//!
//! Inputs -> outputs: a failed print -> the end of the process, quietly or with one line.
//! Invariants: every other panic is reported as usual.
//! Limits: child processes are not ended, as SIGPIPE would not end them either.
//! Not here: verbs that write without `println!` (journal/cat.rs handles its own errors).

use std::io::Write;
use std::panic::{set_hook, take_hook};

/// The shell's exit status for a process that SIGPIPE ended.
const STATUS: i32 = 128 + 13;
/// The exit status of `Outcome::CouldNotRun`.
const COULD_NOT_RUN: i32 = 2;

/// Makes a failed `print!` end this process without the report of a panic.
pub(crate) fn ends_quietly() {
    let usual = take_hook();
    set_hook(Box::new(move |panic| {
        let said = panic.payload_as_str().unwrap_or_default();
        if let Some(why) = said.strip_prefix("failed printing to stdout: ") {
            if why.contains("Broken pipe") {
                std::process::exit(STATUS);
            }
            // Standard error may be on the same full disk.
            let _ = writeln!(std::io::stderr(), "gavel: cannot write to standard output: {why}");
            std::process::exit(COULD_NOT_RUN);
        }
        usual(panic);
    }));
}
