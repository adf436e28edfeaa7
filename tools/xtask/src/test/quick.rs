//! What `test --quick` adds to the tests of the core: drills on real nodes, with the programs of
//! `cargo demo`.

use crate::workspace::Workspace;
use anyhow::Result;

/// Arguments of `gavel`. Each drill checks every report, and fails if an order is lost or doubled.
const DRILLS: &[&str] = &[
    "lab drill crash --kills 3 --sessions 2",
    "lab drill failover --kill crash --trials 2 --rate 200",
    "lab drill failover --kill transfer --trials 2 --rate 200",
];

/// Returns whether all drills passed. `is_built` says that the tests' build has made `gavel`.
pub(super) fn run_drills(workspace: &Workspace, is_built: bool) -> Result<bool> {
    for drill in DRILLS {
        let mut gavel = match is_built {
            true => workspace.tool(workspace.target()?.join("debug/gavel")),
            false => workspace.cargo(["run", "--bin", "gavel", "--"]),
        };
        if !workspace.succeeds(gavel.args(drill.split(' ')))? {
            return Ok(false);
        }
    }
    Ok(true)
}

pub(super) fn print_left_out(workspace: &Workspace) -> Result<()> {
    let core = crate::tidy::core_packages();
    let all = workspace.packages()?.into_iter().map(|package| package.name);
    let others: Vec<_> = all.filter(|name| !core.contains(name)).collect();
    eprintln!("test: --quick left out the tests of {}.", others.join(", "));
    eprintln!("test: `cargo xtask test --rest` runs those, and `cargo xtask test` runs all.");
    Ok(())
}
