//! A poison record: one order kills every process whose build has a bug. If a majority has it, an
//! operator voids the record, and then opens the venue again.
//!
//! The Void record, the new end of the log, the cautious start and the opening are the production
//! code. The files and peer calls that carry the decision are not (gavel-node).
//!
//! Invariants: the usual checkers hold, and the venue is open in the end. If all members have the
//! bug, no client is told of a rollback. Otherwise the venue has recorded each one that it tells.

use super::bugs::Planted;
use super::fault_schedule::{Class, Hit};
use super::operator::place;
use super::world::{MS, World};
use crate::shared::check::{Verdict, Violation};
use crate::shared::flow::SYMBOLS;
use crate::shared::machine::SimBook;
use crate::shared::poison;
use gavel_contract::{LogReader, SegmentNo};
use gavel_journal::LogPoint;
use gavel_journal::recovery::{Step, scan_member};
use gavel_journal::replace_tail::{NewTail, replace_tail};
use gavel_pipeline::snapshot;
use gavel_raft::NodeSet;
use gavel_session::reference_data::Draft;
use gavel_session::{Poison, Sessioned};
use gavel_types::{Index, LogRecord, Quarantine, SymbolId};

/// The longest time from the first death at a committed record to the operator's decision.
const DECISION_NS: u64 = 3_000 * MS;
/// How long a member without the bug is out of reach. The others have a new primary by then.
const OUTAGE_NS: u64 = 4_000 * MS;
/// The time between two commands that open the venue.
const OPENING_NS: u64 = 500 * MS;
/// How long a node that has died at a record commits records before it applies them.
pub(super) const CAUTION_NS: u64 = 10_000 * MS;

/// The operator's side of poison records.
#[derive(Default)]
pub(super) struct Voiding {
    /// The members whose build lacks the bug.
    pub(super) spared: NodeSet,
    /// A committed poison record, and when it will be voided (ns).
    due: Option<(LogRecord, u64)>,
    decided: Vec<Decision>,
    /// When the operator next looks for something to open (ns).
    opens_at: u64,
}

#[derive(Clone, Copy)]
struct Decision {
    voided: LogRecord,
    /// The record that takes its place.
    void: LogRecord,
    /// The number of members that have put that record into their logs.
    carried_out: usize,
    /// The members that have noted on their disks that they have gone beyond the record.
    beyond: NodeSet,
}

impl Drop for Voiding {
    fn drop(&mut self) {
        // The next world on this thread must not inherit the bug.
        poison::cure();
    }
}

impl World {
    /// Makes the next new order a poison record for all members but these.
    pub(super) fn plant_poison(&mut self, spared: NodeSet) -> Option<()> {
        self.primary()?;
        let logs = self.members.iter().filter_map(|member| member.raft());
        let last = logs.map(|raft| raft.log().last().index).max()?;
        poison::plant_after(last).then(|| self.voiding.spared = spared)
    }

    /// Plants a bug in a rolling upgrade: mostly one member lacks it, and otherwise one has it.
    pub(super) fn poison_some(&mut self, hit: Hit) -> Option<()> {
        let one = NodeSet::one(self.members[hit.at].id);
        let is_minority = hit.draw.is_multiple_of(4);
        self.plant_poison(if is_minority { self.operator.members.without(one) } else { one })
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
        let spared = self.voiding.spared;
        let index = record.stamp.index;
        let members = self.operator.members;
        let has_skipped_it = |node| self.snapshot_point(place(node)).last.index >= index;
        poison::cure();
        if members.has_majority(spared.or(members.filter(has_skipped_it))) {
            // `gavel data void` refuses, because the venue trades on.
            return self.see("a fixed build gets past the record");
        }
        // A node notes its furthest record only once a second.
        let has_gone_on = !spared.is_empty() && self.history.committed.len() as u64 > index.0;
        let beyond = if has_gone_on && self.random.one_in(2) { spared } else { NodeSet::EMPTY };
        let void = self.void_of(&record);
        self.voiding.decided.push(Decision { voided: record, void, carried_out: 0, beyond });
        for at in 0..self.members.len() {
            let is_spared = spared.has(self.members[at].id);
            self.members[at].is_rolled_back |= is_spared;
            if !is_spared {
                self.end(at, at as u64 * 70 * MS);
            } else if self.random.one_in(2) {
                let down_ns = self.random.below(OUTAGE_NS);
                self.end(at, down_ns);
                self.see("a member without the bug is down at a void");
            } else {
                self.partition(1 << at, time + OUTAGE_NS);
                self.see("a member without the bug is out of reach at a void");
            }
        }
        let kept = Index(index.0 - 1);
        self.history.go_back(kept);
        self.members.iter_mut().for_each(|member| member.must_keep = member.must_keep.min(kept));
        self.see("a record is voided");
    }

    /// The Void record that `gavel data void` makes.
    fn void_of(&self, record: &LogRecord) -> LogRecord {
        let symbol = record.command.symbol().filter(|it| it.0 <= SYMBOLS);
        let failure = Poison {
            symbol: symbol.unwrap_or_default(),
            quarantine: if symbol.is_some() { Quarantine::Frozen } else { Quarantine::None },
            is_rollback: self.setting.planted != Some(Planted::VoidIsNoRollback),
        };
        let mut void = failure.void(record, true);
        if self.setting.planted == Some(Planted::VoidInOldTerm) {
            void.stamp.term = record.stamp.term;
        }
        void
    }

    /// True if a member is still of the history before the last void.
    pub(super) fn has_missed_void(&self, at: usize) -> bool {
        self.members[at].voids_known < self.voiding.decided.len()
    }

    /// Notes if a running member has come to the new history. It can without a start, unless it
    /// knows that the voided record was committed.
    pub(super) fn note_new_history(&mut self, at: usize) {
        if self.has_missed_void(at)
            && let Some(raft) = self.members[at].raft()
            && self.voiding.decided.iter().all(|it| it.void.stamp.term <= raft.log().last().term)
        {
            self.members[at].voids_known = self.voiding.decided.len();
            // Its committed records are compared with the others' again.
            self.history.restart(at);
            self.see("a member follows a void without a start");
        }
    }

    /// Carries the decisions out on the disk of a member that is about to start.
    pub(super) fn follow_voiding(&mut self, at: usize) -> Verdict {
        for nth in self.members[at].voids_known..self.voiding.decided.len() {
            self.members[at].voids_known += 1;
            if at == 0 && self.setting.planted == Some(Planted::VoidNotLearnt) {
                continue;
            }
            let decision = self.voiding.decided[nth];
            let is_in_snapshot = self.snapshot_point(at).last.index >= decision.voided.stamp.index;
            if is_in_snapshot || decision.beyond.has(self.members[at].id) {
                // The node refuses to start, and asks for an empty directory.
                self.members[at].install(&self.setting, self.operator.members);
                self.see("a member that has gone beyond a voided record is emptied");
                continue;
            }
            let cut = self.replace_on_disk(at, decision);
            let is_cut =
                cut.map_err(|why| Violation::new("recovery", format!("node {}: {why}", at + 1)))?;
            self.voiding.decided[nth].carried_out += usize::from(is_cut);
        }
        Ok(())
    }

    /// The position of a member's newest snapshot.
    fn snapshot_point(&self, at: usize) -> LogPoint {
        let files = &mut self.members[at].disk.files();
        let newest = snapshot::list(files).unwrap_or_default().first().copied();
        let header = newest.and_then(|index| snapshot::header(files, index).ok());
        header.map_or(LogPoint::ORIGIN, |header| header.point)
    }

    /// False if the member keeps its log.
    fn replace_on_disk(&self, at: usize, decision: Decision) -> Result<bool, String> {
        let Decision { voided, void, carried_out, .. } = &decision;
        let disk = &self.members[at].disk;
        let segment_bytes = self.setting.plan.journal.segment_bytes;
        let from = self.snapshot_point(at);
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

    /// Sends the primary the next change that opens the venue, again and again until it applies.
    pub(super) fn open_after_void(&mut self) -> Option<()> {
        let time = self.time();
        if time < self.voiding.opens_at {
            return None;
        }
        self.voiding.opens_at = time + OPENING_NS;
        let commands = self.due_opening()?.commands(time, None, &[]);
        let (at, _) = self.primary()?;
        let ring = &mut self.members[at].process.as_mut()?.node.handles.control;
        ring.has_room(commands.len()).then(|| commands.into_iter().for_each(|it| ring.push(it)))?;
        self.see("an operator opens what a void has closed");
        Some(())
    }

    /// The next change that the runbook asks for after a void. None once all is open.
    pub(super) fn due_opening(&self) -> Option<Draft> {
        self.voiding.decided.first()?;
        let machine = self.primary_machine()?;
        let mut draft = Draft::default();
        if machine.machine().book().is_closed() {
            draft.open(None, false);
        } else if machine.blocked_sessions().next().is_some() {
            draft.unblock_sessions();
        } else {
            let is_frozen = |symbol: &SymbolId| machine.quarantine(*symbol) != Quarantine::None;
            draft.open(Some((1..=SYMBOLS).map(SymbolId).find(is_frozen)?), false);
        }
        Some(draft)
    }

    fn primary_machine(&self) -> Option<&Sessioned<SimBook>> {
        self.primary().map(|(_, primary)| primary.node.executor.machine())
    }

    /// Checks that the venue has recorded each rollback that a client was told of. FIX firms and
    /// the feed learn of it from that record alone.
    pub(super) fn judge_rollbacks(&self) -> Verdict {
        let machine = self.primary_machine().filter(|_| self.profile.has(Class::Builds));
        let Some(machine) = machine else { return Ok(()) };
        for lost in &self.setting.checkers.borrow().ledger.rolled_back {
            if !machine.rollbacks().iter().any(|it| lost.contains(&it.first_index)) {
                let last = lost.end();
                let what = format!("a report of record {last} is undone, and no rollback recorded");
                return Err(Violation::new("rollback", what));
            }
        }
        Ok(())
    }
}
