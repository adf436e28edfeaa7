//! A backup that is restored again and again, and old members that return afterwards.
//!
//! Invariants: a restore abandons the old history. Its terms are never reused (check.rs), and its
//! members commit nothing while a newer history runs. Clients are told what a restore has undone.
//! Not here: backup files (gavel-node). A simulated backup is a copy of a disk, without the vote.
//! Source: SAFETY 16, 18.

use super::fault_schedule::{Hit, Timed};
use super::member::Image;
use super::world::{MS, World};

/// How long old members run beside the newer history before the operator wipes them.
const MEETING_NS: u64 = 3_000 * MS;
/// Long enough for a restored cluster to form and serve.
const RESTORED_NS: u64 = 4_000 * MS;

impl World {
    /// Takes a backup if there is none, or one time in eight. Otherwise restores it.
    pub(super) fn back_up_or_restore(&mut self, hit: Hit) -> Option<()> {
        if self.operator.backup.is_none() || hit.draw & 7 == 0 {
            // A cluster that is founded on an empty log is no restore, and stops no old member.
            self.operator.backup = Some(self.members[hit.at].image().filter(|it| it.kept.0 > 0)?);
            return Some(());
        }
        let images = self.members.iter().map(|member| member.image());
        self.operator.abandoned = images.collect::<Option<_>>()?;
        let backup = self.operator.backup.take()?;
        self.restore(hit.at, &backup);
        self.operator.backup = Some(backup);
        Some(())
    }

    /// Restarts all hosts but the primary with their disks from before the last restore.
    pub(super) fn bring_old_members_back(&mut self, hit: Hit) -> Option<()> {
        let (survivor, _) = self.primary()?;
        let abandoned = std::mem::take(&mut self.operator.abandoned);
        abandoned.first()?;
        for (at, image) in abandoned.iter().enumerate().filter(|(at, _)| *at != survivor) {
            self.end(at, (hit.draw >> (8 * at)) % (500 * MS));
            self.members[at].put_back(image);
        }
        self.agenda.push((self.time() + MEETING_NS, Timed::GoOnFrom(survivor)));
        self.hold_faults(MEETING_NS + RESTORED_NS);
        self.see("two histories meet");
        Some(())
    }

    /// Isolates a member so that it lags, and then founds a new cluster from its log.
    pub(super) fn begin_anew(&mut self, hit: Hit) -> Option<()> {
        let lag_ns = hit.ns / 4;
        let until = self.time() + lag_ns;
        self.agenda.push((until, Timed::GoOnFrom(hit.other)));
        self.hold_faults(lag_ns + RESTORED_NS);
        self.split(Hit { until, ..hit }, 1 << hit.other)
    }

    /// Wipes all other members, and founds a new cluster from this member's log.
    pub(super) fn go_on_from(&mut self, at: usize) {
        if self.members[at].process.is_none() {
            return self.agenda.push((self.time() + 10 * MS, Timed::GoOnFrom(at)));
        }
        let image = self.members[at].image().expect("it runs");
        self.restore(at, &image);
    }

    fn restore(&mut self, founder: usize, backup: &Image) {
        for at in 0..self.members.len() {
            self.end(at, at as u64 * 70 * MS);
            self.members[at].install(&self.setting, self.operator.members);
            (self.members[at].skew_ns, self.members[at].durable) = (0, Default::default());
        }
        self.members[founder].restore(backup);
        self.history.go_back(backup.kept);
        self.hold_faults(RESTORED_NS);
        self.see("a backup is restored");
    }
}
