//! `gavel data archive`: lists, verifies and prunes an order archive, without a node.
//!
//! Not here: the verbs that replay an archive as they replay a data directory.

mod ls;
mod verify;

use super::period::{Period, When, eve_in_every_zone};
use super::words::time;
use crate::outcome::Outcome;
use anyhow::Result;
use clap::builder::{PathBufValueParser, TypedValueParser};
use gavel_history::Moment;
use gavel_history::archive::StoredArchive;
use gavel_types::TradingDay;
use indicatif::HumanBytes;
use serde_json::json;
use std::path::PathBuf;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum ArchiveVerb {
    /// List what an archive holds: records by day, snapshots and gaps.
    Ls {
        #[command(flatten)]
        which: Which,
        #[command(flatten)]
        period: Period,
        /// One line for each file, with its hash.
        #[arg(long)]
        files: bool,
    },
    /// Check every file and the chain. Exit status 1 if the archive is damaged, cut or has a gap.
    Verify(verify::VerifyArgs),
    /// Remove the files that are not needed to read the archive from a moment on.
    Prune {
        #[command(flatten)]
        which: Which,
        /// The first record to keep: its index, a day in UTC, or a time (RFC 3339).
        #[arg(long, value_name = "WHEN")]
        before: When,
        /// Only say what would be removed.
        #[arg(long)]
        dry_run: bool,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct Which {
    /// The archive's folder, or a data directory that has its archive inside.
    #[arg(value_parser = PathBufValueParser::new().map(archive_of))]
    dir: PathBuf,
    /// Print one line of JSON.
    #[arg(long)]
    json: bool,
}

fn archive_of(folder: PathBuf) -> PathBuf {
    StoredArchive::inside(&folder).unwrap_or(folder)
}

pub(crate) fn run(verb: &ArchiveVerb) -> Result<Outcome> {
    match verb {
        ArchiveVerb::Ls { which, period, files } => ls::run(which, period.span()?, *files),
        ArchiveVerb::Verify(args) => verify::run(args),
        ArchiveVerb::Prune { which, before, dry_run } => prune(which, *before, *dry_run),
    }
}

fn prune(which: &Which, before: When, is_dry: bool) -> Result<Outcome> {
    let _lock = if is_dry { None } else { Some(StoredArchive::lock_for_pruning(&which.dir)?) };
    let archive = StoredArchive::open(&which.dir)?;
    let moment = match (before.0.after, before.0.until) {
        // Only a day lasts longer than a nanosecond.
        (Moment::Time(after), Moment::Time(until)) if until.since(after) > 1 => {
            // The feed's session of that date may begin in any time zone.
            archive.snapshot_by(eve_in_every_zone(until), TradingDay::utc(until))?
        }
        (after, _) => after,
    };
    let pruned = archive.prune(moment, is_dry)?;
    let files = pruned.files;
    let bytes = pruned.bytes;
    let after = pruned.start.index.0;
    if which.json {
        println!(
            "{}",
            json!({ "files": files, "bytes": bytes, "after": after, "dry_run": is_dry })
        );
    } else {
        let did = if is_dry { "would remove" } else { "removed" };
        let bytes = HumanBytes(bytes);
        let time = time(pruned.start.time);
        println!("{did} {files} files, {bytes}; every record after {after} ({time}) stays");
    }
    Ok(Outcome::Success)
}

/// Why a gap's records are missing.
fn cause(kind: gavel_pipeline::archive::FileKind) -> &'static str {
    use gavel_pipeline::archive::FileKind::{GapLate, GapReseeded};
    match kind {
        GapLate => "the archive was switched on after the log was reused",
        GapReseeded => "the node went on from a snapshot that replaced its log",
        _ => "the log was reused or damaged before it was archived",
    }
}
