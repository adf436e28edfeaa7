//! Disk faults of several steps: a revert to an old image, a lost write, corruption under a running
//! node, and a snapshot transfer that is too slow. An *image* is a copy of a member's disk.
//!
//! Inputs -> outputs: a fault -> its timed steps; verdicts on scrubbing and catching up.
//! Invariants: each of these faults begins in a healthy cluster, and overlaps with no other fault.
//! Not here: the check that nothing is lost (check.rs); backups (restore.rs).
//! Source: SAFETY 3, 15.

use super::fault_schedule::{Hit, Timed};
use super::member::Image;
use super::world::{MS, World};
use crate::shared::check::{Verdict, Violation};
use gavel_contract::{FileName, LogReader};
use gavel_journal::LogPoint;
use gavel_journal::recovery::scan_member;
use gavel_pipeline::snapshot::{self, Plain};
use gavel_replication::ControlRequest;
use gavel_types::Term;

/// Long enough for all peers to store a member's progress, by which they later detect its revert.
const LEARNT_NS: u64 = 2_000 * MS;
/// The time in which scrubbing must have found and repaired damage.
const SCRUBBED_NS: u64 = 12_000 * MS;
/// How long [`World::slow_transfer`] slows a host down.
const SLOW_NS: u64 = 40_000 * MS;
/// The most snapshots that a member may need in one term. It needs a second if the leader deleted
/// the first before the member asked for it.
const SNAPSHOTS_IN_A_ROW_MAX: u32 = 2;

/// A scheduled later step of a disk fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// Schedules `StopWitness` if the member's log has grown since its image was taken.
    ImageIsOld(Hit),
    /// Stops another member, which has seen the longer log, and schedules `PutBack`.
    StopWitness(Hit),
    /// The two running members crash, and one of them is reverted to the image.
    PutBack(Hit),
    /// The member crashes, and its log is reverted to the image's.
    LoseWrites(Hit),
    /// Checks that a member (index, incarnation) has repaired its files, unless it has restarted.
    Scrubbed(usize, u64),
}

impl World {
    /// Allows no other fault for this long.
    pub(super) fn hold_faults(&mut self, ns: u64) {
        self.faults_end = self.faults_end.max(self.time() + ns);
    }

    fn then(&mut self, after_ns: u64, step: Step) {
        self.agenda.push((self.time() + after_ns, Timed::Disk(step)));
        self.hold_faults(after_ns + 3_000 * MS);
    }

    pub(super) fn old_image(&mut self, hit: Hit) -> Option<()> {
        self.operator.image = Some(self.members[hit.at].image()?);
        if hit.draw & 1 == 0 {
            self.end(hit.at, 0);
        }
        self.then(LEARNT_NS, Step::ImageIsOld(hit));
        Some(())
    }

    /// Makes a standby lose its latest writes. The primary is spared, since it may have one of only
    /// two copies of a committed record.
    pub(super) fn lose_write(&mut self, hit: Hit) -> Option<()> {
        let at = if self.primary()?.0 == hit.at { hit.other } else { hit.at };
        self.operator.image = Some(self.members[at].image()?);
        self.then((hit.draw >> 8) % (300 * MS), Step::LoseWrites(Hit { at, ..hit }));
        Some(())
    }

    /// Corrupts a snapshot or the log under a running node. If it is the primary's snapshot,
    /// another member may be made to need it at once.
    pub(super) fn rot_live(&mut self, hit: Hit) -> Option<()> {
        let is_primary = self.primary()?.0 == hit.at;
        let member = &mut self.members[hit.at];
        member.process.as_ref()?.node.shadow.machine()?;
        let at = hit.draw >> 16;
        let back = (hit.draw >> 8) as usize % 4;
        if hit.draw & 1 == 0 {
            let mut names = member.disk.file_names().into_iter();
            let name = names.rfind(|name| matches!(name, FileName::Snapshot(_)))?;
            let bytes = member.disk.file_bytes(name)?.len() as u64;
            member.disk.flip_file_bit(name, at.checked_rem(bytes)?, 0);
        } else {
            let segments = member.disk.reader().segments().ok()?;
            let info = segments.iter().rev().nth(back)?;
            member.disk.flip_bit(info.segment, at.checked_rem(info.bytes)?, 0);
        }
        member.is_damaged = true;
        let incarnation = member.incarnation;
        match hit.draw & 7 {
            0 | 2 if is_primary => self.reseed(hit.other),
            4 | 5 => _ = self.ask(hit.other, ControlRequest::Verify),
            _ => {}
        }
        self.then(SCRUBBED_NS, Step::Scrubbed(hit.at, incarnation));
        Some(())
    }

    /// Gives a member an empty disk, and makes its catch-up outlast several snapshots.
    pub(super) fn slow_transfer(&mut self, hit: Hit) -> Option<()> {
        let (primary, process) = self.primary()?;
        let needs_snapshot = process.replicator.raft().log().base().index.0 > 0;
        let at = needs_snapshot.then_some(if primary == hit.at { hit.other } else { hit.at })?;
        self.reseed(at);
        self.members[at].slow_until = self.time() + SLOW_NS;
        self.hold_faults(3_000 * MS);
        Some(())
    }

    fn reseed(&mut self, at: usize) {
        self.end(at, 0);
        self.members[at].install(&self.setting, self.operator.members);
    }

    pub(super) fn take_step(&mut self, step: Step) -> Verdict {
        match step {
            Step::ImageIsOld(hit) => {
                let image = self.operator.image.as_ref();
                let raft = self.members[hit.at].raft();
                let is_old = |(image, raft): (&Image, &gavel_raft::Raft)| {
                    raft.commit().min(raft.durable().index) > image.last
                };
                if image.zip(raft).is_some_and(is_old) && self.is_whole() {
                    self.then(LEARNT_NS, Step::StopWitness(hit));
                }
            }
            Step::StopWitness(hit) if self.is_whole() => {
                self.end(hit.other, 2_000 * MS + (hit.draw >> 8) % (1_000 * MS));
                self.then(1_500 * MS, Step::PutBack(hit));
            }
            Step::StopWitness(_) => {}
            Step::PutBack(hit) => self.put_back(hit),
            Step::LoseWrites(hit) => {
                let is_standby = self.primary().is_some_and(|(primary, _)| primary != hit.at);
                if let Some(image) = self.operator.image.take().filter(|_| is_standby) {
                    self.end(hit.at, 0);
                    (self.members[hit.at].disk, self.members[hit.at].is_damaged) =
                        (image.disk, true);
                    self.see("a confirmed write is lost");
                }
            }
            Step::Scrubbed(at, incarnation) if self.members[at].incarnation == incarnation => {
                return self.check_files(at);
            }
            Step::Scrubbed(..) => {}
        }
        Ok(())
    }

    fn put_back(&mut self, hit: Hit) {
        let Some(image) = self.operator.image.take() else { return };
        for at in (0..self.members.len()).filter(|at| *at != hit.other) {
            self.end(at, if at == hit.at { 0 } else { 5_000 * MS });
        }
        self.members[hit.at].put_back(&image);
        // Peers can detect a revert by an incarnation that has fallen. Restart the node up to three
        // times, so that its incarnation may catch up and hide that.
        for restart in 1..=hit.draw >> 4 & 3 {
            self.agenda.push((self.time() + restart * 150 * MS, Timed::End(hit.at)));
        }
        self.hold_faults(7_000 * MS);
        self.see("an old image is put back");
    }

    /// Checks that a running member's snapshots, and the log after the oldest, are readable.
    fn check_files(&self, at: usize) -> Verdict {
        let Some(disk) = self.members[at].image().map(|image| image.disk) else { return Ok(()) };
        let fail = |what| Err(Violation::new("scrub", format!("node {} keeps {what}", at + 1)));
        let mut files = disk.files();
        let mut oldest = LogPoint::ORIGIN;
        let names = self.members[at].disk.file_names();
        // Skip removed snapshots, which the durable image may still list, and check only as many as
        // the node is configured to keep.
        let listed = snapshot::list(&mut files).unwrap_or_default().into_iter();
        let kept = listed.filter(|index| names.contains(&FileName::Snapshot(*index)));
        for index in kept.take(self.setting.plan.snapshot.keep as usize) {
            match snapshot::check(&mut files, &mut Plain, index) {
                Ok(contents) => oldest = contents.header.point,
                Err(why) => return fail(format!("a damaged snapshot: {why}")),
            }
        }
        let bytes = self.setting.plan.journal.segment_bytes;
        let mark = Default::default();
        match scan_member(&mut disk.reader(), bytes, &oldest, &mark, &mut |_| ()) {
            Ok(found) if found.damaged.is_none() => Ok(()),
            found => fail(format!("a damaged log: {:?}", found.map(|it| it.damaged))),
        }
    }

    /// Counts an installed snapshot, and reports a slow member that needs too many within one term.
    pub(super) fn count_snapshot(&mut self, at: usize, term: Term) {
        let member = &mut self.members[at];
        let before = member.snapshots_in_a_row.filter(|it| it.0 == term).map_or(0, |it| it.1);
        member.snapshots_in_a_row = Some((term, before + 1));
        if before == SNAPSHOTS_IN_A_ROW_MAX && member.slow_until > self.setting.wires.now.get() {
            let what = format!("node {} is sent one snapshot after another", at + 1);
            self.setting.checkers.borrow_mut().judge(Err(Violation::new("catch-up", what)));
        }
    }
}
