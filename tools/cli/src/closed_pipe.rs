//! A reader such as `head` may close standard output early. That is not an error.
//!
//! Inputs -> outputs: a failed print -> the end of the process, quietly.
//! Invariants: every other panic is reported as usual.
//! Limits: child processes are not ended, as SIGPIPE would not end them either.
//! Not here: verbs that write without `println!` (journal/cat.rs handles its own errors).

use std::panic::{PanicHookInfo, set_hook, take_hook};

/// The shell's exit status for a process that SIGPIPE ended.
const STATUS: i32 = 128 + 13;

/// Makes a closed standard output end this process silently.
pub(crate) fn ends_quietly() {
    let usual = take_hook();
    set_hook(Box::new(move |panic| {
        if is_closed_pipe(panic) {
            std::process::exit(STATUS);
        }
        usual(panic);
    }));
}

/// Recognises the panic message of `println!` on a closed pipe.
fn is_closed_pipe(panic: &PanicHookInfo<'_>) -> bool {
    let said = panic.payload_as_str().unwrap_or_default();
    said.starts_with("failed printing to stdout") && said.contains("Broken pipe")
}
