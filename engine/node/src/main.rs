//! gaveld: one durable node. Everything is in the library.
#![forbid(unsafe_code)]

use gavel_io::allocation_guard::HotGuard;
use std::process::ExitCode;

#[global_allocator]
static ALLOCATOR: HotGuard = HotGuard;

const COMMIT: &str = git_version::git_version!(args = ["--always", "--exclude=*"], fallback = "");

fn main() -> ExitCode {
    gavel_text::set_commit(COMMIT);
    gavel_node::cli::run(std::env::args_os())
}
