//! `gavel data backup` and `gavel data restore`.
//!
//! Inputs -> outputs: a data directory -> a backup; sources -> a data directory; what each holds.
//! Not here: the copying and its checks (gavel-history).

use super::period::When;
use crate::opening::Opening;
use crate::outcome::Outcome;
use crate::progress;
use anyhow::{Context, Result};
use gavel_history::Moment;
use gavel_history::backup::{self, Manifest};
use gavel_history::data_directory::{IDENTITY, node_kind};
use gavel_history::recovery::{self, Counts, LostControls, Made, Rebuilt, Request};
use gavel_node::why_stale;
use gavel_text::printable;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;

const COPYING: &str = "copying and replaying";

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
    after_help = "For a whole cluster: stop every node, run `gavel data set-aside` on each, \
    restore on ONE node, start all. Exit status 1 if the backup is damaged."
)]
pub(crate) struct RestoreArgs {
    /// A backup, an archive, or the data directory of a stopped node. With --as-venue, an archive
    /// gains the kept records that it lacks; nothing else is changed.
    source: PathBuf,
    /// The data directory to fill: new, empty or set aside. Run as root, the files get its owner.
    #[arg(required_unless_present_any = ["check", "dry_run"])]
    data_dir: Option<PathBuf>,
    /// Also take records from this archive; may be repeated.
    #[arg(long, value_name = "DIR")]
    archive: Vec<PathBuf>,
    /// Also take records from this data directory of a stopped node; may be repeated.
    #[arg(long, value_name = "DIR")]
    log: Vec<PathBuf>,
    /// The last record to keep: its index, a day in UTC, or a time (RFC 3339).
    #[arg(long, value_name = "WHEN")]
    until: Option<When>,
    /// The node's configuration. An archive does not tell how large the stores of reports and
    /// trades may be.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Only say what would be kept and what would be lost.
    #[arg(long)]
    dry_run: bool,
    /// Only prove that the backup restores, in a directory under TMPDIR.
    #[arg(long, conflicts_with_all = ["data_dir", "archive", "log", "until", "config", "dry_run"])]
    #[arg(conflicts_with_all = ["closed", "open"])]
    check: bool,
    #[command(flatten)]
    opening: Opening,
    /// This copy is the venue now. Otherwise its node uses no archive, feed or directory.
    #[arg(long, conflicts_with = "check")]
    as_venue: bool,
    /// Print one line of JSON.
    #[arg(long)]
    pub(crate) json: bool,
}

/// Runs `gavel data backup`.
pub(crate) fn backup(args: &BackupArgs) -> Result<Outcome> {
    let began = Instant::now();
    let create = || {
        let stale = why_stale(&args.data_dir);
        backup::create(&args.data_dir, args.config.as_deref(), &args.backup_dir, stale)
    };
    let manifest = progress::during(COPYING, create)?;
    let done = format!("backed up to {}", args.backup_dir.display());
    report_backup(&done, began, args.json, &manifest)?;
    let identity = args.data_dir.join(IDENTITY);
    if !args.json && identity.exists() {
        println!(
            "No backup holds the venue's TLS identity: keep a copy of {}.",
            identity.display()
        );
    }
    let is_accepted = manifest.stale.is_none() || args.allow_stale;
    if !is_accepted {
        eprintln!("gavel: back up another member, or accept this backup with --allow-stale");
    }
    Ok(Outcome::success_if(is_accepted))
}

/// Runs `gavel data restore`.
pub(crate) fn restore(args: &RestoreArgs) -> Result<Outcome> {
    let began = Instant::now();
    if args.check {
        let scratch = tempfile::tempdir().context("no temporary directory: set TMPDIR")?;
        let manifest = progress::during(COPYING, || backup::check(&args.source, scratch.path()))?;
        report_backup("checked", began, args.json, &manifest)?;
        return Ok(Outcome::Success);
    }
    let Some(data) = args.data_dir.as_ref().filter(|_| !args.dry_run) else {
        let rebuilt = with_progress(args, recovery::dry_run)?;
        report_rebuilt("dry run, nothing written,", began, args.json, &rebuilt)?;
        return Ok(Outcome::Success);
    };
    let done = format!("restored to {}", data.display());
    let restored = with_progress(args, |request| recovery::restore(request, data))?;
    match &restored.made {
        Made::Unpacked(manifest) => report_backup(&done, began, args.json, manifest)?,
        Made::Rebuilt(rebuilt) => report_rebuilt(&done, began, args.json, rebuilt)?,
    }
    if restored.lacks_identity && !args.json {
        println!(
            "Copy the venue's {IDENTITY} into {}, and over any other member's, or firms will meet \
             a new TLS fingerprint.",
            data.display()
        );
    }
    if !args.as_venue {
        eprintln!(
            "gavel: without --as-venue this copy is a rehearsal: its node writes no archive, sends \
             no feed and registers in no directory. Empty nodes that join it do the same. \
             If the copy is the venue now, remove the file `rehearsal` before you start it."
        );
    }
    if !args.json {
        println!("Start the node. In a cluster, first run `gavel data set-aside` on all others.");
        if !node_kind::is_hosted(data) {
            args.opening.print_next_step();
        }
    }
    Ok(Outcome::Success)
}

/// Runs a restore or its dry run under a spinner, which counts the replayed records.
fn with_progress<T>(args: &RestoreArgs, work: impl FnOnce(&Request) -> T) -> T {
    let bar = indicatif::ProgressBar::new_spinner().with_message(COPYING);
    bar.enable_steady_tick(std::time::Duration::from_millis(100));
    let shown = bar.clone();
    let progress = Arc::new(move |done: u64, total: u64| {
        let [done, total] = [done, total].map(indicatif::HumanCount);
        shown.set_message(format!("replayed {done} of {total} records"));
    });
    let done = work(&Request {
        sources: [&args.source]
            .into_iter()
            .chain(&args.log)
            .chain(&args.archive)
            .cloned()
            .collect(),
        until: args.until.map_or(Moment::END, |when| when.0.until),
        config: args.config.clone(),
        is_venue: args.as_venue,
        is_closed: args.opening.is_closed(),
        progress,
    });
    bar.finish_and_clear();
    done
}

fn print_json(result: &impl serde::Serialize, elapsed_s: f64) -> Result<()> {
    let mut fields = serde_json::to_value(result)?;
    fields["elapsed_s"] = elapsed_s.into();
    println!("{fields}");
    Ok(())
}

fn counted(Counts { trades, busts, transfers, .. }: Counts) -> String {
    format!("trades {trades}, busts {busts}, transfers {transfers}")
}

fn report_rebuilt(done: &str, began: Instant, json: bool, rebuilt: &Rebuilt) -> Result<()> {
    let elapsed_s = began.elapsed().as_secs_f64();
    if json {
        print_json(rebuilt, elapsed_s)?;
    } else {
        let Rebuilt { index, time, digest, snapshot, sources_end, .. } = rebuilt;
        let before = match snapshot {
            0 => String::new(),
            _ => format!("all up to the snapshot of record {snapshot}, and after it: "),
        };
        let later = format!("records {} to {sources_end}", index + 1);
        let lost = match rebuilt.lost {
            _ if index == sources_end && rebuilt.undone.is_some() => {
                "nothing of the newest history".to_owned()
            }
            _ if index == sources_end => {
                format!("nothing that the sources hold, but all that happened after {time}")
            }
            Some(lost) if index + lost.records == *sources_end => {
                format!("{later}: {}", counted(lost))
            }
            Some(lost) => format!("{later}, at least: {}", counted(lost)),
            None => later,
        };
        println!("{} in {elapsed_s:.1} s", printable(done));
        println!("  state   record {index}, as of {time}");
        println!("  kept    {before}{}", counted(rebuilt.kept));
        println!("  lost    {lost}");
        if let Some(undone) = &rebuilt.undone {
            let source = printable(&undone.source.display().to_string()).to_string();
            let counts = undone.lost.map(|it| format!(": {}", counted(it))).unwrap_or_default();
            println!("  undone  records {} to {} of {source}{counts}", undone.first, undone.last);
            println!(
                "          To keep those instead, leave out the sources of the newer history."
            );
        }
        println!("  digest  {digest}");
    }
    let LostControls { count, first } = &rebuilt.lost_controls;
    if *count > 0 {
        eprintln!(
            "gavel: WARNING: later emergency controls may be undone ({count}). Set them again before \
             you reconcile or open the venue:"
        );
        first.iter().for_each(|control| eprintln!("  {}", printable(control)));
    }
    for warning in &rebuilt.warnings {
        eprintln!("gavel: WARNING: {}", printable(warning));
    }
    if rebuilt.rehearsal {
        eprintln!("gavel: WARNING: the sources hold a rehearsal's orders and trades.");
    }
    Ok(())
}

fn report_backup(done: &str, began: Instant, json: bool, manifest: &Manifest) -> Result<()> {
    let elapsed_s = began.elapsed().as_secs_f64();
    if json {
        print_json(manifest, elapsed_s)?;
    } else {
        let Manifest { index, time, created, digest, files, bytes, .. } = manifest;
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
    if let Some(poison) = manifest.poison {
        eprintln!(
            "gavel: WARNING: the engine has failed at record {poison}. The backup holds the whole \
             log, but its digest is of the state before that record, where a restore ends too."
        );
    }
    if manifest.rehearsal {
        eprintln!(
            "gavel: WARNING: this is a backup of a rehearsal. It holds the rehearsal's orders and \
             trades, which the venue never had."
        );
    }
    Ok(())
}
