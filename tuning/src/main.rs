//! gavel-tune. Everything is in the library.
#![forbid(unsafe_code)]

use std::process::ExitCode;

const COMMIT: &str = git_version::git_version!(args = ["--always", "--exclude=*"], fallback = "");

fn main() -> ExitCode {
    gavel_text::set_commit(COMMIT);
    gavel_tuning::cli::run(std::env::args_os())
}
