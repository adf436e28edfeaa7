//! `gavel data snapshot`: what a node's snapshots hold, and whether recovery could use them.
//!
//! Inputs -> outputs: a data directory or one snapshot -> the headers and checksums. `verify` also
//! restores the state, compares its digest, and reads the log after it.
//! Invariants: nothing is locked or changed.
//! Limits: memory for one state machine, as configured.
//! Not here: repair.

use crate::outcome::Outcome;
use crate::progress;
use anyhow::{Context, Result, ensure};
use gavel_book::Book;
use gavel_config::Settings;
use gavel_contract::{Codec, FileStore};
use gavel_history::data_directory::stored_config;
use gavel_history::log::StoredLog;
use gavel_history::state_digest::show;
use gavel_io::clock::SystemClock;
use gavel_io::file_store::{self, DataFiles};
use gavel_io::zstd_codec::Zstd;
use gavel_pipeline::Given;
use gavel_pipeline::snapshot::{self, BadSnapshot};
use gavel_session::Sessioned;
use gavel_types::Index;
use serde::Serialize;
use std::path::{Path, PathBuf};

/// Arguments of `gavel data snapshot`.
#[derive(Clone, Debug, clap::Subcommand)]
pub(crate) enum SnapshotVerb {
    /// Describe each snapshot and check its checksums.
    Inspect {
        /// A node's data directory, or one snapshot.
        path: PathBuf,
        /// Print one line of JSON.
        #[arg(long)]
        json: bool,
    },
    /// Restore each snapshot, compare its digest, and check that the log after it is complete.
    Verify {
        /// A node's data directory, or one snapshot.
        path: PathBuf,
        /// The node's configuration, if the data directory keeps none.
        #[arg(long, value_name = "FILE")]
        config: Option<PathBuf>,
        /// Print one line of JSON.
        #[arg(long)]
        json: bool,
    },
}

/// One snapshot.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct Inspected {
    pub file: String,
    /// The index of the last record that the snapshot includes.
    pub index: u64,
    /// Term of that record.
    pub term: u64,
    /// Time of that record (UTC, ns).
    pub time_ns: u64,
    pub live_orders: u64,
    pub sessions: u32,
    pub file_bytes: u64,
    /// The uncompressed size.
    pub state_bytes: u64,
    /// Compression ratio, in hundredths.
    pub ratio_percent: u64,
    /// Digest of all live orders (16 hex digits).
    pub book_digest: String,
    /// Digest of all state (16 hex digits).
    pub node_digest: String,
    /// The first log segment that recovery from this snapshot needs.
    pub needs_segment: u64,
    /// Offset in that segment.
    pub needs_offset_bytes: u64,
    /// The last file of stored reports that belongs to the snapshot.
    pub reports_file: u64,
    /// Whether the restored state has the recorded digest; None if not checked.
    pub state_good: Option<bool>,
    /// Whether the log after the snapshot is complete; None if not checked.
    pub log_good: Option<bool>,
    /// Last record of that log.
    pub log_last_index: Option<u64>,
    /// A description of each failed check.
    pub wrong: Vec<String>,
}

/// The result of inspecting or verifying snapshots.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Snapshots {
    /// Newest first.
    pub snapshots: Vec<Inspected>,
    /// Every check passed.
    pub good: bool,
}

/// Runs the verb.
///
/// # Errors
/// If there is no snapshot.
pub(crate) fn run(verb: &SnapshotVerb) -> Result<Outcome> {
    let found = match verb {
        SnapshotVerb::Inspect { path, .. } => look(path, None)?,
        SnapshotVerb::Verify { path, config, .. } => {
            let directory = path.parent().filter(|_| path.is_file()).unwrap_or(path);
            look(path, Some(&stored_config::configuration(directory, config.as_deref())?.1))?
        }
    };
    let (SnapshotVerb::Inspect { json, .. } | SnapshotVerb::Verify { json, .. }) = verb;
    if *json {
        println!("{}", serde_json::to_string(&found)?);
    } else {
        found.snapshots.iter().for_each(print);
    }
    Ok(Outcome::success_if(found.good))
}

/// Inspects the snapshots in `path`, and with `settings` also restores them.
///
/// # Errors
/// If there is no snapshot.
pub(crate) fn look(path: &Path, settings: Option<&Settings>) -> Result<Snapshots> {
    let is_directory =
        std::fs::metadata(path).with_context(|| path.display().to_string())?.is_dir();
    let (directory, found) = if is_directory {
        (path.to_owned(), snapshot::list(&mut DataFiles::new(path, 0))?)
    } else {
        file_store::snapshot_at(path).map(|(directory, index)| (directory, vec![index]))?
    };
    let mut store = DataFiles::new(&directory, 0);
    ensure!(!found.is_empty(), "{} holds no snapshots", directory.display());
    let mut codec = Zstd::new()?;
    let mut looked = Vec::new();
    let bar = progress::bar(found.len() as u64, "snapshots");
    for index in found {
        let mut one = inspect(&mut store, &mut codec, index);
        if let Some(settings) = settings
            && one.wrong.is_empty()
        {
            verify(&mut one, &directory, &mut store, &mut codec, settings);
        }
        looked.push(one);
        bar.inc(1);
    }
    bar.finish_and_clear();
    let good = looked.iter().all(|one| one.wrong.is_empty());
    Ok(Snapshots { snapshots: looked, good })
}

fn inspect(files: &mut impl FileStore, codec: &mut impl Codec, index: Index) -> Inspected {
    let file = file_store::text(gavel_contract::FileName::Snapshot(index));
    let mut one = Inspected { file, index: index.0, ..Inspected::default() };
    if let Err(bad) = one.read(files, codec) {
        one.wrong.push(bad.to_string());
    }
    one
}

impl Inspected {
    /// Fills in the header's fields and then, if every checksum is right, the sizes.
    fn read(
        &mut self,
        files: &mut impl FileStore,
        codec: &mut impl Codec,
    ) -> Result<(), BadSnapshot> {
        let header = snapshot::header(files, Index(self.index))?;
        self.term = header.stamp().term.0;
        self.time_ns = header.stamp().time.0;
        self.live_orders = header.live_orders;
        self.sessions = header.sessions;
        self.book_digest = show(header.book_digest);
        self.node_digest = show(header.node_digest);
        self.needs_segment = header.point.end.segment.0;
        self.needs_offset_bytes = header.point.end.offset_bytes;
        self.reports_file = header.reports_file;
        let contents = snapshot::check(files, codec, Index(self.index))?;
        self.file_bytes = contents.file_bytes;
        self.state_bytes = contents.raw_bytes;
        self.ratio_percent = contents.raw_bytes * 100 / contents.file_bytes.max(1);
        Ok(())
    }
}

/// Restores the snapshot and reads the log after it, as recovery would.
fn verify(
    one: &mut Inspected,
    directory: &Path,
    files: &mut impl FileStore,
    codec: &mut impl Codec,
    settings: &Settings,
) {
    let plan = &settings.plan;
    let index = Index(one.index);
    let mut machine = Sessioned::new(&plan.session, Book::new(&plan.book));
    let clock = SystemClock::new();
    let given = Given::of(plan);
    let restored = snapshot::restore(files, codec, index, &given, &mut machine, &clock);
    one.state_good = Some(restored.is_ok());
    let point = match restored {
        Ok(read) => read.contents.header.point,
        Err(bad) => {
            let hint = match bad {
                BadSnapshot::Configuration { .. } => " (--config names its file)",
                _ => "",
            };
            one.wrong.push(format!("{bad}{hint}"));
            return;
        }
    };
    let scanned = StoredLog::open(directory).and_then(|log| log.read(&point, &mut |_| {}));
    one.log_good = Some(scanned.is_ok());
    match scanned {
        Ok(recovered) => one.log_last_index = Some(recovered.last.index.0),
        Err(refusal) => one.wrong.push(format!("the log behind it: {refusal}")),
    }
}

fn print(one: &Inspected) {
    println!("{}", one.file);
    if one.term > 0 {
        let mib = |bytes: u64| bytes as f64 / f64::from(1 << 20);
        println!("  state       after record {}, term {}", one.index, gavel_types::Term(one.term));
        println!("  holds       {} live orders, {} sessions", one.live_orders, one.sessions);
        println!(
            "  size        {:.2} MiB, packed to {:.2} MiB ({:.2} to 1)",
            mib(one.state_bytes),
            mib(one.file_bytes),
            one.ratio_percent as f64 / 100.0
        );
        println!("  digests     book {}, node {}", one.book_digest, one.node_digest);
        println!(
            "  needs       the log from segment {}, byte {} on; stored reports up to file {}",
            one.needs_segment, one.needs_offset_bytes, one.reports_file
        );
    }
    if let Some(last) = one.log_last_index {
        println!("  log         whole behind it, up to record {last}");
    }
    for wrong in &one.wrong {
        println!("  WRONG       {wrong}");
    }
    if one.wrong.is_empty() {
        let what = if one.state_good.is_some() {
            "a start can use it: checksums, state, digest and log agree"
        } else {
            "every checksum is right (verify also restores the state)"
        };
        println!("  good        {what}");
    }
}
