//! Finds a *point* (a place in the log where reading can begin) from which the archive's next
//! record can be reached. If there is none, records a gap.
//!
//! Invariants: a gap is recorded only after every point that could avoid it has failed, and only
//! in an archive that is known to be of this history.

use super::super::record_source::Dry;
use super::super::{ArchiveFolder, Author, FileKind, Head, Header, Trouble};
use super::Archiver;
use crate::snapshot;
use alloc::format;
use alloc::vec::Vec;
use gavel_contract::{Codec, FileName, FileStore, LogReader, Now};
use gavel_journal::LogPoint;
use gavel_types::{Index, Nanos, Stamp};

/// How often the archiver tries to read the log from one point.
const TRIES: usize = 2;
/// Two terms of one history differ by less than this. After a restore, the term jumps to a time in
/// µs.
const TERMS_APART: u64 = 1 << 20;

/// The progress of the search in the log for the first record that the archive lacks.
#[derive(Debug, Default)]
pub(super) struct Search {
    /// The number of the archive's newest file when the search began.
    head: u64,
    /// The point at which reading last began.
    began: Option<LogPoint>,
    /// The points from which reading has failed, once for each failure.
    failed: Vec<LogPoint>,
    /// When the log was first found to lack the archive's next record.
    lost_since: Option<Nanos>,
}

impl<R: LogReader, F: FileStore, C: Codec, A: ArchiveFolder> Archiver<R, F, C, A> {
    /// Reads the archive's head, and moves the log's reader to where the archive continues.
    pub(super) fn resume(&mut self, now: Now) -> Result<(), Trouble> {
        let first = self.source.first_segment()?;
        let segment_bytes = self.segment_bytes;
        let is_there = |point: &LogPoint| point.next_segment(segment_bytes) >= first;
        let mut snapshots = self.snapshots()?;
        snapshots.retain(|header| is_there(&header.point));
        // Before the folder is read, which may fail or hang.
        if let Some(mut held_after) = self.links.held_after.take() {
            let noted = self.writer.archived_point().into_iter().chain([LogPoint::ORIGIN]);
            let oldest = noted.filter(is_there).chain(snapshots.last().map(|it| it.point)).next();
            held_after.raise(oldest.map_or(0, |point| point.last.index.0));
        }
        let (head, noted) = self.writer.open()?;
        if self.search.head != head.header.number {
            self.search = Search { head: head.header.number, ..Search::default() };
        }
        let last = head.header.last;
        let known = self.cursor.into_iter().chain(snapshots.iter().map(|header| header.point));
        let points = known.chain(noted).chain([LogPoint::ORIGIN]).filter(is_there);
        let leads_on = |index| index <= last.index && Some(index) > self.reseeded_at;
        let failures = |point: &_| self.search.failed.iter().filter(|it| *it == point).count();
        let mut points = points.filter(|point| leads_on(point.last.index));
        let Some(point) = points.find(|point| failures(point) < TRIES) else {
            return self.bridge(&head, &snapshots, now);
        };
        self.compare(point.last, last)?;
        let added = match head.header.number {
            0 => self.writer.add_snapshot(
                &head,
                (FileKind::Snapshot, last),
                &mut self.files,
                now.utc,
            )?,
            _ => Some(head),
        };
        self.source.seek(point);
        self.search.began = Some(point);
        self.head = added;
        self.cursor = Some(point);
        self.is_placed = added.is_some();
        Ok(())
    }

    /// Notes that reading the log has failed from the present point, so that another is tried.
    pub(super) fn run_dry(&mut self, dry: Dry) -> Trouble {
        self.forget_head();
        Trouble::Lost(match dry {
            Dry::Reseeded => {
                self.reseeded_at = Some(self.source.point().last.index);
                self.search.failed.clear();
                "a snapshot from another node has replaced this node's log".into()
            }
            Dry::Unreadable(refusal) => {
                self.search.failed.extend(self.search.began.or(self.cursor));
                format!("the log cannot be read: {refusal}")
            }
        })
    }

    /// Records a gap up to the node's oldest usable snapshot.
    fn bridge(
        &mut self,
        head: &Head,
        snapshots: &[snapshot::Header],
        now: Now,
    ) -> Result<(), Trouble> {
        let Header { number, last, .. } = head.header;
        let lost = Trouble::Lost(format!("this node's log lacks record {}", last.index.next()));
        let mut later = snapshots.iter().rev().filter(|header| header.index() > last.index);
        let Some(newest) = later.clone().next_back() else {
            self.ask_for_snapshot(now.mono);
            return Err(lost);
        };
        let is_own = self.links.vouched.read() == number
            || is_of_history(&head.header, &self.writer.author, newest.stamp());
        if number > 0 && !is_own {
            let what = "another node has written it, and this node's log does not reach its end";
            return Err(Trouble::Foreign(what.into()));
        }
        // A member that shares the folder may still have the records.
        let since = *self.search.lost_since.get_or_insert(now.mono);
        let may_be_shared = number > 0 && self.writer.author.cluster != 0;
        if may_be_shared && now.mono.since(since) < 2 * self.plan.delay_ns {
            return Err(lost);
        }
        let files = &mut self.files;
        let codec = &mut self.writer.archive.codec;
        let is_intact = |header: &&snapshot::Header| {
            let checked = snapshot::check(files, codec, header.index());
            files.uncache(FileName::Snapshot(header.index()));
            checked.is_ok()
        };
        let Some(header) = later.find(is_intact) else {
            self.ask_for_snapshot(now.mono);
            return Err(lost);
        };
        let kind = match (number, header.begins_log || self.reseeded_at.is_some()) {
            (_, true) => FileKind::GapReseeded,
            (0, false) => FileKind::GapLate,
            (_, false) => FileKind::GapOverrun,
        };
        let added =
            self.writer.add_snapshot(head, (kind, header.stamp()), &mut self.files, now.utc)?;
        self.source.seek(header.point);
        self.is_placed = true;
        self.go_on(added, header.point)
    }

    /// The headers of the node's snapshots, newest first.
    pub(super) fn snapshots(&mut self) -> Result<Vec<snapshot::Header>, Trouble> {
        let indexes = snapshot::list(&mut self.files)?;
        let header = |index: Index| {
            let header = snapshot::header(&mut self.files, index);
            self.files.uncache(FileName::Snapshot(index));
            header.ok()
        };
        Ok(indexes.into_iter().filter_map(header).collect())
    }
}

/// True if the record `later` continues an archive, although the records between are gone: the
/// head was written from this data directory or by this cluster, since the last rollback.
fn is_of_history(head: &Header, author: &Author, later: Stamp) -> bool {
    // An archive without a record has no term, and fits every history.
    let is_empty = head.last.index == Index(0);
    // A void raises the term by less than a restore, and a member may have archived its record.
    let is_near = later.term.0.wrapping_sub(head.last.term.0) < TERMS_APART
        && !later.term.follows_rollback(head.last.term);
    let is_of_cluster = author.cluster != 0 && author.cluster == head.cluster;
    let is_of_author = author.disk == head.disk || is_of_cluster;
    (is_empty || is_near) && later.time >= head.last.time && is_of_author
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_types::{NodeId, Term};

    #[test]
    fn a_restored_data_directory_bridges_no_gap_in_the_archive_of_its_old_history() {
        let stamp = |index, term| Stamp { index: Index(index), term: Term(term), time: Nanos(5) };
        let author = Author { disk: 7, cluster: 0, node: NodeId(0), folder: 0 };
        let mut head = Header::empty();
        (head.disk, head.last) = (7, stamp(838, 3));
        assert!(is_of_history(&head, &author, stamp(1_117, 4)));
        assert!(!is_of_history(&head, &author, stamp(1_117, 1_800_000_000_000_000)));
        let after_void = |is_lossless| stamp(1_117, Term(3).after_void(is_lossless, 0).0);
        assert!(!is_of_history(&head, &author, after_void(false)), "a void may have undone it");
        assert!(is_of_history(&head, &author, after_void(true)));
    }
}
