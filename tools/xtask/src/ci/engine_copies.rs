//! Counts how often the matching engine is compiled into `gavel`. Each outbox that sets `IS_HOT`
//! adds copies, and each copy slows every release build.

use crate::hosts::output;
use crate::workspace::Workspace;
use anyhow::Result;

const COPIES_MAX: usize = 6;

/// A function that each copy has once, and that is never inlined.
const FUNCTION: &str = "<gavel_book::book::Book>::apply_general";

/// False also if no copy is found, since the function then has another name.
pub(super) fn check(workspace: &Workspace) -> Result<bool> {
    let program = workspace.target()?.join("release/gavel");
    let symbols = output(workspace.tool("nm").arg("--demangle").arg(program))?;
    let copies = symbols.lines().filter(|line| line.contains(FUNCTION)).count();
    eprintln!("ci: gavel has {copies} copies of {FUNCTION}; 1 to {COPIES_MAX} are allowed");
    Ok((1..=COPIES_MAX).contains(&copies))
}
