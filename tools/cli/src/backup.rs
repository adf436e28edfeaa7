//! `gavel data backup` and `gavel data restore`.
//!
//! Inputs -> outputs: two directories -> a backup or a data directory, and what it holds.
//! Not here: the copying and its checks (gavel-node).

use crate::outcome::Outcome;
use crate::progress;
use anyhow::{Context, Result};
use gavel_node::backup::{self, Manifest};
use gavel_text::printable;
use std::path::PathBuf;
use std::time::Instant;

/// Options of `gavel data backup`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct BackupArgs {
    /// The node's data directory.
    data_dir: PathBuf,
    /// Where the backup goes: a new or empty directory.
    backup_dir: PathBuf,
    /// The node's configuration, if the data directory keeps none.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Exit with 0, not 1, if the node is cut off, behind or removed, or lacks history.
    #[arg(long)]
    allow_stale: bool,
    /// Print one line of JSON.
    #[arg(long)]
    pub(crate) json: bool,
}

/// Options of `gavel data restore`.
#[derive(Clone, Debug, clap::Args)]
#[command(
    after_help = "For a whole cluster: stop every node, empty every data directory, restore \
    on ONE node, start all. Exit status 1 if the backup is damaged."
)]
pub(crate) struct RestoreArgs {
    /// The backup.
    backup_dir: PathBuf,
    /// The data directory to fill: new or empty. Run as root, the files get its owner.
    #[arg(required_unless_present = "check")]
    data_dir: Option<PathBuf>,
    /// Only prove that the backup restores, in a directory under TMPDIR.
    #[arg(long, conflicts_with = "data_dir")]
    check: bool,
    /// This copy is the venue now. Otherwise its node uses no archive, feed or directory.
    #[arg(long, conflicts_with = "check")]
    as_venue: bool,
    /// Print one line of JSON.
    #[arg(long)]
    pub(crate) json: bool,
}

/// Runs `gavel data backup`.
pub(crate) fn backup(args: &BackupArgs) -> Result<Outcome> {
    let manifest =
        report(&format!("backed up to {}", args.backup_dir.display()), args.json, || {
            backup::create_under(&args.data_dir, args.config.as_deref(), &args.backup_dir)
        })?;
    let is_accepted = manifest.stale.is_none() || args.allow_stale;
    if !is_accepted {
        eprintln!("gavel: back up another member, or accept this backup with --allow-stale");
    }
    Ok(Outcome::success_if(is_accepted))
}

/// Runs `gavel data restore`.
pub(crate) fn restore(args: &RestoreArgs) -> Result<Outcome> {
    let Some(data) = &args.data_dir else {
        let scratch = tempfile::tempdir().context("no temporary directory: set TMPDIR")?;
        report("checked", args.json, || backup::check(&args.backup_dir, scratch.path()))?;
        return Ok(Outcome::Success);
    };
    let done = format!("restored to {}", data.display());
    report(&done, args.json, || backup::restore(&args.backup_dir, data, args.as_venue))?;
    if !args.as_venue {
        eprintln!(
            "gavel: without --as-venue this copy is a rehearsal: its node writes no archive, sends \
             no feed and registers in no directory. Empty nodes that join it do the same. \
             If the copy is the venue now, remove the file `rehearsal` before you start it."
        );
    }
    if !args.json {
        println!("Start the node. In a cluster, start all others with empty data directories.");
        println!("A venue with assets refuses withdrawals until `gavel ledger reconcile`.");
    }
    Ok(Outcome::Success)
}

fn report(done: &str, json: bool, work: impl FnOnce() -> Result<Manifest>) -> Result<Manifest> {
    let began = Instant::now();
    let manifest = progress::during("copying and replaying", work)?;
    let elapsed_s = began.elapsed().as_secs_f64();
    if json {
        let mut fields = serde_json::to_value(&manifest)?;
        fields["elapsed_s"] = elapsed_s.into();
        println!("{fields}");
    } else {
        let Manifest { index, time, created, digest, files, bytes, .. } = &manifest;
        println!("{} in {elapsed_s:.1} s", printable(done));
        println!("  state   record {index}, as of {time}");
        println!("  copied  {}", printable(created));
        println!("  digest  {digest}, verified by replay");
        println!("  size    {} in {} files", indicatif::HumanBytes(*bytes), files.len());
    }
    if let Some(why) = &manifest.stale {
        let why = printable(why);
        eprintln!("gavel: WARNING: this backup may lack acknowledged records or history. {why}");
    }
    if manifest.rehearsal {
        eprintln!(
            "gavel: WARNING: this is a backup of a rehearsal. It holds the rehearsal's orders and \
             trades, which the venue never had."
        );
    }
    Ok(manifest)
}
