//! A poison record: one order kills every process that applies it, until an operator voids it.
//!
//! The Void record, the new end of the log and the cautious start are the production code. The
//! files and peer calls that carry the decision are not (gavel-node).
//!
//! Invariants: the usual checkers hold, and no client is told of a rollback.

use super::bugs::Planted;
use super::fault_schedule::Hit;
use super::world::{MS, World};
use crate::shared::check::{Verdict, Violation};
use crate::shared::poison;
use gavel_contract::{LogReader, SegmentNo};
use gavel_journal::LogPoint;
use gavel_journal::recovery::{Step, scan_member};
use gavel_journal::replace_tail::{NewTail, replace_tail};
use gavel_pipeline::snapshot;
use gavel_session::Poison;
use gavel_types::{Index, LogRecord, Quarantine, SymbolId};

/// The longest time from the first death at a committed record to the operator's decision.
const DECISION_NS: u64 = 3_000 * MS;
/// How long a node that has died at a record commits records before it applies them.
pub(super) const CAUTION_NS: u64 = 10_000 * MS;

/// The operator's side of poison records.
#[derive(Default)]
pub(super) struct Voiding {
    /// A committed poison record, and when it will be voided (ns).
    due: Option<(LogRecord, u64)>,
    decided: Vec<Decision>,
}

#[derive(Clone, Copy)]
struct Decision {
    voided: LogRecord,
    /// The record that takes its place.
    void: LogRecord,
    /// The number of members that have put that record into their logs.
    carried_out: usize,
}

impl Drop for Voiding {
    fn drop(&mut self) {
        // The next world on this thread must not inherit the bug.
        poison::cure();
    }
}

impl World {
    /// Makes the next new order a poison record.
    pub(super) fn plant_poison(&mut self, _: Hit) -> Option<()> {
        self.primary()?;
        let logs = self.members.iter().filter_map(|member| member.raft());
        let last = logs.map(|raft| raft.log().last().index).max()?;
        poison::plant_after(last).then_some(())
    }

    /// Ends a member's process if it has just met the poison record.
    pub(super) fn note_poisoning(&mut self, at: usize) {
        let Some(record) = poison::take_fatal_record() else { return };
        self.see("a poison record kills a node");
        self.members[at].is_cautious = true;
        let down_ns = 100 * MS + self.random.below(500 * MS);
        self.end(at, down_ns);
        if self.voiding.due.is_none() && self.history.has(record.stamp.into()) {
            self.voiding.due = Some((record, self.time() + self.random.below(DECISION_NS)));
        }
    }

    /// Decides to void the record once that is due. The members learn of it when they start.
    pub(super) fn decide_on_poison(&mut self) {
        let time = self.time();
        let Some((record, _)) = self.voiding.due.take_if(|(_, due)| *due <= time) else { return };
        // Clients trade on in the instrument, so it is not halted here.
        let failure =
            Poison { symbol: SymbolId(0), quarantine: Quarantine::None, is_rollback: false };
        let mut void = failure.void(&record, false);
        if self.setting.planted == Some(Planted::VoidInOldTerm) {
            void.stamp.term = record.stamp.term;
        }
        self.voiding.decided.push(Decision { voided: record, void, carried_out: 0 });
        (0..self.members.len()).for_each(|at| self.end(at, at as u64 * 70 * MS));
        let kept = Index(record.stamp.index.0 - 1);
        self.history.go_back(kept);
        self.members.iter_mut().for_each(|member| member.must_keep = member.must_keep.min(kept));
        poison::cure();
        self.see("a record is voided");
    }

    /// Carries the decisions out on the disk of a member that is about to start.
    pub(super) fn follow_voiding(&mut self, at: usize) -> Verdict {
        if at == 0 && self.setting.planted == Some(Planted::VoidNotLearnt) {
            return Ok(());
        }
        for nth in self.members[at].voids_known..self.voiding.decided.len() {
            let cut = self.replace_on_disk(at, self.voiding.decided[nth]);
            let is_cut =
                cut.map_err(|why| Violation::new("recovery", format!("node {}: {why}", at + 1)))?;
            self.voiding.decided[nth].carried_out += usize::from(is_cut);
            self.members[at].voids_known += 1;
        }
        Ok(())
    }

    /// False if the member keeps its log.
    fn replace_on_disk(&self, at: usize, decision: Decision) -> Result<bool, String> {
        let Decision { voided, void, carried_out } = &decision;
        let disk = &self.members[at].disk;
        let segment_bytes = self.setting.plan.journal.segment_bytes;
        let files = &mut disk.files();
        let newest = snapshot::list(files).unwrap_or_default().first().copied();
        let header = newest.and_then(|index| snapshot::header(files, index).ok());
        let from = header.map_or(LogPoint::ORIGIN, |header| header.point);
        let mut has_it = false;
        let end =
            scan_member(&mut disk.reader(), segment_bytes, &from, &<_>::default(), &mut |step| {
                match step {
                    Step::Record(record) => has_it |= record == voided,
                    Step::Truncation { last, .. } => has_it &= last.index >= voided.stamp.index,
                    Step::Decided(_) => {}
                }
            });
        let end = end.map_err(|why| why.to_string())?.point();
        if !has_it {
            return Ok(false);
        }
        // A node that reaches no peer at its start does not hear of the decision. If it does not
        // know that the record is committed, the next primary must truncate it.
        if *carried_out + 1 == self.members.len() && end.commit < voided.stamp.index {
            self.see("a member starts without hearing of a void");
            return Ok(false);
        }
        let tail = replace_tail(disk.reader(), segment_bytes, [&from, &end], void);
        let NewTail { place, bytes } = tail.map_err(|why| why.to_string())?.ok_or("no cut")?;
        let content = [&disk.bytes(place.segment)[..place.offset_bytes as usize], &bytes].concat();
        let old = disk.reader().segments().map_err(|why| why.to_string())?;
        old.iter()
            .filter(|it| it.segment >= place.segment)
            .for_each(|it| disk.drop_segment(it.segment));
        for (segment, part) in (place.segment.0..).zip(content.chunks(segment_bytes as usize)) {
            let mut whole = part.to_vec();
            whole.resize(segment_bytes as usize, 0);
            disk.put_segment(SegmentNo(segment), whole);
        }
        self.members[at].votes.borrow_mut().stored.mark = <_>::default();
        Ok(true)
    }
}
