//! Backups: the newest snapshot, the log after it, the stored reports and trades, compressed.
//!
//! Inputs -> outputs: a data directory, in use or not -> a backup directory.
//! Invariants: the node is never paused. A backup gets its manifest only after it was unpacked and
//! replayed. Nothing is overwritten, and a failure removes what it wrote.
//! Limits: [`ATTEMPTS_MAX`]; the memory of one machine, and room for one unpacked copy.
//! Not here: keys and certificates; a member's vote, which must never be restored (SAFETY 15).

pub(crate) mod files;
pub(crate) mod manifest;
pub(crate) mod proof;

pub use manifest::{Damaged, FileEntry, Manifest};
pub use proof::check;

use crate::data_directory::executor_progress::Suspect;
use crate::data_directory::file_owner::give_to_owner;
use crate::data_directory::{REHEARSAL, has_running_node, node_kind, stored_config};
use crate::guarded_replay::Poisoned;
use crate::log::StoredLog;
use anyhow::{Context, Result, anyhow, ensure};
use files::Target;
use gavel_contract::{FileName, LogReader, SegmentNo};
use gavel_io::file_store::{DataFiles, parse};
use gavel_io::storage::{TailingReader, segment_file_name};
use gavel_journal::LogPoint;
use gavel_pipeline::{StoresFound, snapshot};
use gavel_types::Index;
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::Path;
use std::time::SystemTime;

/// Most attempts at a backup. It is retried if the node takes a snapshot and removes files
/// meanwhile.
pub const ATTEMPTS_MAX: u32 = 5;
/// The file in the data directory that records when the last backup was made.
const LAST_BACKUP: &str = "last-backup";

/// Backs a data directory up into a new or empty directory. `config` takes the place of the
/// configuration that it keeps. `stale` says why its node may lack acknowledged records: such a
/// backup does not count for [`last_made`].
///
/// # Errors
/// If the log is damaged, or the backup cannot be written. Print the error with `{:#}`.
pub fn create(
    data: &Path,
    config: Option<&Path>,
    to: &Path,
    stale: Option<String>,
) -> Result<Manifest> {
    let snapshots = || snapshot::list(&mut DataFiles::new(data, 0)).ok();
    let mut attempts = 0;
    loop {
        let before = snapshots();
        attempts += 1;
        match attempt(data, config, to, stale.clone()) {
            Ok(manifest) if manifest.stale.is_some() => return Ok(manifest),
            Ok(manifest) => {
                // The directory may be read-only or full; the backup is good all the same.
                let _ = note_time(data, &manifest);
                return Ok(manifest);
            }
            Err(error) if error.is::<io::Error>() || snapshots() == before => return Err(error),
            Err(error) => ensure!(
                attempts < ATTEMPTS_MAX,
                "the node gave up its log faster than it was copied, {attempts} times: raise \
                 snapshots.keep or snapshots.every_records. The last attempt: {error:#}"
            ),
        }
    }
}

/// When the last backup of this data directory was made.
#[must_use]
pub fn last_made(data: &Path) -> Option<SystemTime> {
    let text = fs::read_to_string(data.join(LAST_BACKUP)).ok()?;
    Some(SystemTime::UNIX_EPOCH + gavel_text::parse_utc(text.trim())?)
}

/// True if the folder is a backup, even an incomplete one. A node started on one would begin an
/// empty log.
#[must_use]
pub fn is_backup(folder: &Path) -> bool {
    folder.join("meta.zst").exists()
}

fn note_time(data: &Path, manifest: &Manifest) -> io::Result<()> {
    let half = data.join(LAST_BACKUP).with_extension("tmp");
    // Ignore the error: the temporary file exists only after a crash.
    let _ = fs::remove_file(&half);
    writeln!(File::create_new(&half)?, "{}", manifest.created)?;
    give_to_owner(data, &half)?;
    fs::rename(half, data.join(LAST_BACKUP))
}

fn attempt(
    data: &Path,
    config: Option<&Path>,
    to: &Path,
    stale: Option<String>,
) -> Result<Manifest> {
    let created = format!("{:.3}", gavel_text::utc_now());
    let log = StoredLog::open(data)?;
    let (text, settings) = stored_config::configuration(data, config)?;
    let mut target = Target::new(to)?;
    let start = log.newest_start()?;
    // Open the snapshot first: an open file stays readable after its removal, unlike a recycled
    // segment.
    let (snapshot, reports_file) = open_snapshot(data, start.last.index)?.unzip();
    let end = log.read(&start, &mut |_| ())?.point();
    ensure!(end.last.index > Index(0), "the log in {} has no records yet", data.display());
    ensure!(!end.is_unsure(), "this member is repairing its log: back up another one");
    let mut files = pack_segments(data, log.segment_bytes, [&start, &end], &mut target)?;
    let others = other_files(data, reports_file.unwrap_or(0))?;
    for (name, file) in snapshot.into_iter().map(|(name, file)| (name, Ok(file))).chain(others) {
        let unreadable = |why| anyhow!("cannot read {}: {why}", data.join(&name).display());
        let mut file = match file {
            // Skip a file of reports or trades that the node has just deleted as its oldest.
            Err(why) if why.kind() == io::ErrorKind::NotFound => continue,
            file => file.map_err(unreadable)?,
        };
        files.push(target.pack(&name, |into| file.read(into).map_err(unreadable))?);
    }
    let mut text = text.as_bytes();
    files.push(target.pack(stored_config::NAME, |into| Ok(text.read(into)?))?);
    // This build may be newer than the node's, and apply a record at which the node fails.
    let failed_at = Suspect::read(data).map(|it| it.index);
    let mut manifest = Manifest {
        poison: failed_at.filter(|it| (start.last.index.0 + 1..=end.last.index.0).contains(it)),
        format: manifest::FORMAT,
        version: gavel_text::version().into(),
        created,
        stale,
        rehearsal: data.join(REHEARSAL).exists(),
        cluster: settings.cluster.map(|cluster| cluster.name),
        index: end.last.index.0,
        term: log.vote.map_or(0, |vote| vote.term.0).max(end.last.term.0),
        history: log.vote.map_or(0, |vote| vote.generation.0),
        bytes: target.bytes()?,
        files,
        ..Manifest::default()
    };
    let mut copy = Target::new(&to.join("check.tmp"))?;
    let unpacked = proof::unpack(to, &manifest, &mut copy);
    let mut proved = unpacked.and_then(|()| proof::replay(&copy.path, &mut manifest));
    if let Some(poisoned) = proved.as_ref().err().and_then(|it| it.downcast_ref::<Poisoned>()) {
        manifest.poison = Some(poisoned.at.record.index.0);
        proved = proof::replay(&copy.path, &mut manifest);
    }
    [manifest.digest, manifest.book_digest] = proved.context("the copy cannot be replayed")?;
    let found = proof::check_stores(&copy.path, Some(data))?;
    drop(copy);
    let incomplete = match found {
        StoresFound::Damaged(what) => Some(format!("Its {what}.")),
        StoresFound::Lacking => Some(proof::LACKING.into()),
        // A running member says by its health issues whether others have older ones.
        StoresFound::Shortened if manifest.cluster.is_some() && !has_running_node(data) => {
            Some("It lacks stored reports or trades that other members may have.".into())
        }
        StoresFound::Shortened | StoresFound::Whole => None,
    };
    manifest.stale =
        manifest.stale.take().into_iter().chain(incomplete).reduce(|a, b| format!("{a} {b}"));
    target.sync()?;
    target.write(manifest::NAME, (serde_json::to_string_pretty(&manifest)? + "\n").as_bytes())?;
    target.keep()?;
    Ok(manifest)
}

/// Opens a snapshot. Returns its name, its file and the number of the last report file that it
/// covers.
fn open_snapshot(data: &Path, index: Index) -> Result<Option<((String, File), u64)>> {
    if index == Index(0) {
        return Ok(None);
    }
    let name = gavel_io::file_store::text(FileName::Snapshot(index));
    let header = snapshot::header(&mut DataFiles::new(data, 0), index);
    let header = header.map_err(|why| anyhow!("{name}: {why}"))?;
    let file = File::open(data.join(&name)).map_err(|why| anyhow!("{name}: {why}"))?;
    Ok(Some(((name, file), header.reports_file)))
}

/// Opens, one at a time, the `meta` files, a directory node's marker, the trade files, and the
/// report files that were fetched or have a number up to `reports_file`. Later reports are
/// regenerated from the log.
fn other_files(
    data: &Path,
    reports_file: u64,
) -> Result<impl Iterator<Item = (String, io::Result<File>)>> {
    let is_needed = |name: &String| match parse(name) {
        Some(FileName::Reports(number)) => {
            number <= reports_file || (FileName::FETCHED..FileName::FORMER).contains(&number)
        }
        Some(FileName::Trades(_)) => true,
        _ => name == "meta" || name == node_kind::MARKER || name.starts_with("meta.started-"),
    };
    let entries = fs::read_dir(data)?.collect::<io::Result<Vec<_>>>()?;
    let names = entries.iter().filter_map(|entry| entry.file_name().into_string().ok());
    let mut names: Vec<String> = names.filter(is_needed).collect();
    names.sort();
    Ok(names.into_iter().map(|name| (name.clone(), File::open(data.join(name)))))
}

/// Compresses the segments from `start` to `end`, with zeros in place of the bytes after `end`.
fn pack_segments(
    data: &Path,
    segment_bytes: u64,
    [start, end]: [&LogPoint; 2],
    target: &mut Target,
) -> Result<Vec<FileEntry>> {
    let mut reader = TailingReader::new(data)?;
    let end = end.end;
    let segments = (start.end.segment.0..=end.segment.0).map(SegmentNo);
    let packed = segments.map(|segment| {
        let used_bytes = if segment == end.segment { end.offset_bytes } else { segment_bytes };
        let mut at = 0;
        target.pack(&segment_file_name(segment), |into| {
            let bytes = into.len().min((segment_bytes - at) as usize);
            let used = bytes.min(used_bytes.saturating_sub(at) as usize);
            let read = reader.read(segment, at, &mut into[..used])?;
            into[read..bytes].fill(0);
            at += bytes as u64;
            Ok(bytes)
        })
    });
    packed.collect()
}
