//! Checks the order archive. Violations of these invariants are reported as `order-archive`:
//!
//! - Its files form a chain, and its records are those of the committed log, each once.
//! - Every record that it lacks lies in a declared gap. A gap is allowed only if a node keeps a
//!   limited amount of log for the archive, or has lost its log.
//! - Its snapshots restore from the archive alone, and the records after them lead to the nodes'
//!   state.
//! - It catches up with the log. An archiver refuses its folder only if it holds another history.

use super::folder::Folder;
use super::{HostArchive, UNBOUNDED_BYTES};
use crate::shared::check::{Verdict, Violation};
use crate::venue::world::World;
use gavel_book::Book;
use gavel_contract::{Discard, Machine};
use gavel_pipeline::Given;
use gavel_pipeline::archive::{ArchiveFiles, BadFile, FileKind, Head, Reader, Trouble};
use gavel_pipeline::snapshot::Plain;
use gavel_session::Sessioned;
use gavel_types::{Index, LogRecord, NodeId};
use std::ops::ControlFlow;

fn violation(what: impl ToString) -> Violation {
    Violation::new("order-archive", what.to_string())
}

/// What an archive holds.
#[derive(Default)]
struct Contents {
    heads: Vec<Head>,
    records: Vec<LogRecord>,
}

fn read(folder: &Folder) -> Result<Contents, BadFile> {
    let mut reader = Reader { files: folder.clone(), codec: Plain };
    let mut all = Contents::default();
    for number in 1..=reader.files.newest().unwrap_or(0) {
        let head = reader.head(number)?;
        all.heads.last().map_or(Ok(()), |before| head.check_follows(before))?;
        if head.header.kind == FileKind::Records {
            let _ = reader.records(&head, |record| {
                all.records.push(*record);
                ControlFlow::Continue(())
            })?;
        }
        all.heads.push(head);
    }
    Ok(all)
}

impl World {
    /// The archives of the members that run and hold the log.
    fn live_archives(&self) -> impl Iterator<Item = &HostArchive> {
        let replicas = self.primary().map(|(_, it)| it.replicator.raft().config().replicas());
        let is_live = move |id: NodeId| replicas.is_some_and(|nodes| nodes.has(id));
        let live = self.members.iter().filter(move |it| it.process.is_some() && is_live(it.id));
        live.map(|member| &member.archive)
    }

    /// True if each running archiver has written record `last`, or has refused its folder for good.
    pub(in crate::venue) fn are_archives_at(&self, last: Index) -> bool {
        self.live_archives().all(|HostArchive { status, .. }| {
            matches!(status.trouble, Some(Trouble::Foreign(_) | Trouble::Cut(_)))
                || status.head.is_some_and(|head| head.header.last.index >= last)
        })
    }

    /// Checks every folder against the committed log, for a cluster at rest.
    pub(in crate::venue) fn judge_archives(&self, log: &[LogRecord]) -> Verdict {
        for archive in self.live_archives() {
            match &archive.status.trouble {
                Some(Trouble::Foreign(_)) if self.profile.may_undo_commits() => {
                    self.see("the archive of another history is refused");
                }
                Some(trouble @ (Trouble::Foreign(_) | Trouble::Cut(_))) => {
                    return Err(violation(format!("a good folder is refused: {trouble:?}")));
                }
                _ => {
                    self.judge_folder(archive.folder(&self.setting), log)?;
                    if self.setting.archives.shared.is_some() {
                        self.see("an archive is shared");
                    }
                }
            }
        }
        Ok(())
    }

    fn judge_folder(&self, folder: &Folder, log: &[LogRecord]) -> Verdict {
        let Contents { heads, records } = read(folder).map_err(violation)?;
        let mut copies = vec![0_u32; log.len()];
        for record in &records {
            let index = record.stamp.index;
            let committed = log.get(index.0 as usize - 1);
            if committed != Some(record) {
                return Err(violation(format!("it has {record:?}, and the log {committed:?}")));
            }
            copies[index.0 as usize - 1] += 1;
        }
        for head in heads.iter().filter(|head| head.header.kind.is_gap()) {
            self.judge_gap(head)?;
            let gap = head.header.gap;
            let all = copies.iter_mut().zip(1..);
            all.filter(|(_, at)| (gap.first.0..=gap.last.0).contains(at)).for_each(|it| *it.0 += 1);
        }
        if let Some(at) = copies.iter().position(|count| *count != 1) {
            let index = at + 1;
            let count = copies[at];
            return Err(violation(format!("record {index} is archived or declared {count} times")));
        }
        self.judge_replay(folder, &heads, &records)
    }

    fn judge_gap(&self, Head { header, .. }: &Head) -> Verdict {
        let writer = &self.members[usize::from(header.node) - 1];
        let is_bounded = self.setting.archives.plan.hold_bytes < UNBOUNDED_BYTES;
        let is_excused = writer.archive.is_excused || writer.is_damaged;
        self.see(&format!("the archive has a {:?}", header.kind));
        if is_bounded || is_excused || header.kind == FileKind::GapReseeded {
            return Ok(());
        }
        Err(violation(format!("node {} had the records of {:?}", header.node, header.gap)))
    }

    /// Checks that the archive's newest snapshot and later records lead to the primary's state.
    fn judge_replay(&self, folder: &Folder, heads: &[Head], records: &[LogRecord]) -> Verdict {
        let (Some(newest), Some((_, primary))) = (heads.last(), self.primary()) else {
            return Ok(());
        };
        let start = &heads[newest.header.snapshot_file as usize - 1];
        let mut reader = Reader { files: folder.clone(), codec: Plain };
        let mut base = self.setting.plan.clone();
        base.book.symbols.clear();
        let founding = reader.founding(start).map_err(violation)?;
        let plan = founding.plan(newest.header.venue_limits(), base);
        let given = Given::of(&plan);
        let mut machine = Sessioned::new(&plan.session, Book::new(&plan.book));
        reader.restore(start, &given, &mut machine).map_err(violation)?;
        for record in records.iter().filter(|it| it.stamp.index > start.header.snapshot.index) {
            given.admit(record, &mut machine).map_err(violation)?;
            machine.apply_whole(record, &mut Discard);
        }
        if machine.node_digest() != primary.node.executor.machine().node_digest() {
            return Err(violation(format!("file {} leads to another state", start.header.number)));
        }
        Ok(())
    }
}
