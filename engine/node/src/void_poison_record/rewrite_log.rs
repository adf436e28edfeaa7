//! Ends a data directory's log with a Void record. The caller holds the directory's lock.
//!
//! ```text
//! void.tmp/ the new segments -> void.staged/ -> the old ones go to voided-INDEX-TERM/
//!                            -> void.ready/  -> the new ones go into the data directory
//! ```
//!
//! Invariants: no segment is edited or deleted. After a crash, [`finish`] completes the change.

use super::decision::{Decision, has_later_members};
use super::diagnosis::Located;
use anyhow::{Context, Result, anyhow, ensure};
use gavel_contract::{LogReader, SegmentNo};
use gavel_history::data_directory::vote_file;
use gavel_io::atomic_file::{Care, replace};
use gavel_io::storage::{TailingReader, segment_file_name};
use gavel_journal::replace_tail::{NewTail, replace_tail};
use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use zerocopy::IntoBytes;

const UNFINISHED: &str = "void.tmp";
const STAGED: &str = "void.staged";
const READY: &str = "void.ready";
/// The file with the Void record, within those folders.
const RECORD: &str = "record";

const RESEED: &str = "Void the record at another member, and start this one on an empty directory";

/// Writes the new segments beside the log. The change is decided once this returns.
pub(super) fn stage(data: &Path, at: &Located, decision: &Decision) -> Result<()> {
    let segment_bytes = at.log.segment_bytes;
    ensure!(
        !has_later_members(data, decision.0.stamp.index),
        "the members changed later. {RESEED}"
    );
    let reader = TailingReader::new(data)?;
    let tail = replace_tail(reader, segment_bytes, [&at.start, &at.end], &decision.0);
    let tail = tail.map_err(|why| anyhow!("{why}"))?;
    let NewTail { place, bytes } =
        tail.with_context(|| format!("this log cannot be cut there. {RESEED}"))?;

    let folder = data.join(UNFINISHED);
    if folder.exists() {
        fs::remove_dir_all(&folder)?;
    }
    fs::create_dir(&folder)?;
    let kept = File::open(data.join(segment_file_name(place.segment)))?.take(place.offset_bytes);
    let mut content = kept.chain(&bytes[..]).chain(io::repeat(0));
    let count = (place.offset_bytes + bytes.len() as u64).div_ceil(segment_bytes);
    for segment in (place.segment.0..place.segment.0 + count).map(SegmentNo) {
        let path = folder.join(segment_file_name(segment));
        let mut file = File::options().write(true).create_new(true).mode(0o600).open(path)?;
        io::copy(&mut content.by_ref().take(segment_bytes), &mut file)?;
        file.sync_all()?;
    }
    replace(&folder.join(RECORD), decision.0.as_bytes(), Care::Durable)?;
    fs::rename(folder, data.join(STAGED))?;
    Ok(sync(data)?)
}

/// Completes a staged change, if there is one, and returns its decision.
pub(super) fn finish(data: &Path) -> Result<Option<Decision>> {
    let staged = data.join(STAGED);
    let ready = data.join(READY);
    if let Some(decision) = decision_in(&staged) {
        let first = *segments(&staged)?.first().context("no segment is staged")?;
        let aside = folder_of_old_segments(data, &decision);
        fs::create_dir_all(&aside)?;
        move_segments(first, data, &aside)?;
        fs::rename(staged, &ready)?;
        sync(data)?;
    }
    let Some(decision) = decision_in(&ready) else { return Ok(None) };
    move_segments(SegmentNo(0), &ready, data)?;
    vote_file::follow_void(data, decision.voids().term, decision.0.stamp.term)
        .map_err(|why| anyhow!(why))?;
    decision.note_done(data)?;
    fs::remove_dir_all(ready)?;
    sync(data)?;
    Ok(Some(decision))
}

pub(super) fn folder_of_old_segments(data: &Path, decision: &Decision) -> PathBuf {
    let voided = decision.voids();
    data.join(format!("voided-{}-{}", voided.index, voided.term.0))
}

fn decision_in(folder: &Path) -> Option<Decision> {
    Decision::list(&fs::read(folder.join(RECORD)).ok()?).next()
}

fn segments(folder: &Path) -> Result<Vec<SegmentNo>> {
    Ok(TailingReader::new(folder)?.segments()?.iter().map(|it| it.segment).collect())
}

fn move_segments(first: SegmentNo, from: &Path, to: &Path) -> Result<()> {
    for name in segments(from)?.into_iter().filter(|it| *it >= first).map(segment_file_name) {
        fs::rename(from.join(&name), to.join(&name))?;
    }
    Ok(sync(to).and_then(|()| sync(from))?)
}

fn sync(folder: &Path) -> io::Result<()> {
    File::open(folder)?.sync_all()
}
