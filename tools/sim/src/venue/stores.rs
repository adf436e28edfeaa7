//! Carries the members' requests for stored reports and trades, and compares their stores.
//!
//! Invariants: some time after the last fault, every member has the same reports and trades.
//! Limits: [`SAME_WITHIN_NS`].

use super::bugs::Planted;
use super::fault_schedule::Class;
use super::member::Member;
use super::operator::place;
use super::world::{MS, World};
use crate::shared::check::{Verdict, Violation};
use gavel_contract::MemberRole;
use gavel_pipeline::ReportsFrom;
use gavel_pipeline::snapshot::Plain;
use gavel_pipeline::trades::{Cursor, Trade};
use gavel_replication::Stage;
use gavel_types::{Index, ReportNo, SessionSlot, SessionUuid};

/// Time for a pass of scrubbing, and for asking again a member that has once denied.
const SAME_WITHIN_NS: u64 = 60_000 * MS;
const COMPARE_EVERY_NS: u64 = 1_000 * MS;
/// One request in this many gets no answer.
const LOST_ONE_IN: u64 = 5;

/// All that readers can get from a member's stores.
#[derive(PartialEq)]
struct Contents {
    /// The frames of each session.
    reports: Vec<Vec<u8>>,
    trades: Vec<Trade>,
}

impl Contents {
    /// Names the first part in which two stores differ, with its sizes.
    fn difference(&self, other: &Self) -> String {
        let mut pairs = self.reports.iter().zip(&other.reports).enumerate();
        match pairs.find(|(_, (one, two))| one != two) {
            Some((slot, (one, two))) => {
                format!("{} and {} bytes of reports in slot {slot}", one.len(), two.len())
            }
            None => format!("{} and {} trades", self.trades.len(), other.trades.len()),
        }
    }
}

impl Member {
    /// The last record in the stores, unless the member says that it lacks something.
    fn whole_up_to(&self) -> Option<Index> {
        let shadow = &self.process.as_ref()?.node.shadow;
        shadow.machine().filter(|_| !shadow.lacks_history()).map(|machine| machine.applied())
    }

    fn contents(&mut self) -> Option<Contents> {
        let mut files = self.disk.files();
        let shadow = &mut self.process.as_mut()?.node.shadow;
        let mut contents = Contents { reports: Vec::new(), trades: Vec::new() };
        for piece in shadow.trades()?.pieces(Cursor::START) {
            contents.trades.extend(piece.read(&mut files, &mut Plain).ok()?);
        }
        let sessions = shadow.machine()?.sessions().to_vec();
        for (slot, session) in (0..).map(SessionSlot).zip(sessions) {
            let mut frames = Vec::new();
            let mut from = ReportNo(1);
            while session.uuid != SessionUuid::default()
                && let Some(run) = shadow.reports(slot, ReportsFrom::Number(from))
            {
                frames.extend_from_slice(&run.frames);
                from = run.end;
            }
            contents.reports.push(frames);
        }
        Some(contents)
    }
}

impl World {
    /// Carries one request of a member's shadow, if it has one, and the answer.
    pub(super) fn carry_history(&mut self, at: usize) -> Option<()> {
        let time = self.time();
        let is_lost = self.rounds.is_multiple_of(LOST_ONE_IN);
        let Member { id, roster, process, .. } = &mut self.members[at];
        let process = process.as_mut()?;
        process.node.shadow.history_state().filter(|state| state.has_request)?;
        let peers = roster.nodes(|it| {
            it.node != *id && it.role != MemberRole::Witness && it.stage != Stage::Removed
        });
        let (node, request) = process.node.shadow.history_request(peers)?;
        let generation = process.replicator.raft().hard_state().generation;
        let giver =
            self.members.get_mut(place(node)).filter(|it| it.paused_until <= time && !is_lost);
        let answer = giver
            .and_then(|member| member.process.as_mut())
            .filter(|giver| giver.replicator.raft().hard_state().generation == generation)
            .and_then(|giver| giver.node.shadow.give_history(&request));
        if self.members[at].process.as_mut()?.node.shadow.take_history(answer.as_deref()) {
            self.see("history is fetched");
        }
        Some(())
    }

    /// Lets a venue without faults run until all members' stores are the same.
    pub(super) fn compare_stores(&mut self) -> Verdict {
        // A shadow whose state was wrong has stored wrong reports.
        let has_other_bug = !matches!(self.setting.planted, None | Some(Planted::Shadow(_)));
        if has_other_bug || !self.is_checked || self.profile.has(Class::Divergence) {
            return Ok(());
        }
        let until = self.time() + SAME_WITHIN_NS;
        let mut due = 0;
        let mut what = String::from("a member does not stop lacking history");
        while self.time() < until {
            let replicas = self.primary().map(|(_, it)| it.replicator.raft().config().replicas());
            let places: Vec<usize> = replicas.unwrap_or_default().iter().map(place).collect();
            let last = places.first().and_then(|at| self.members[*at].whole_up_to());
            let are_level = places.iter().all(|at| self.members[*at].whole_up_to() == last);
            if last.is_some() && are_level && self.time() >= due {
                let all: Vec<_> = places.iter().map(|at| self.members[*at].contents()).collect();
                let Some(odd) = all.iter().position(|it| it.is_none() || *it != all[0]) else {
                    return Ok(());
                };
                let one = places[0] + 1;
                let other = places[odd] + 1;
                what = match (&all[0], &all[odd]) {
                    (Some(first), Some(second)) => format!(
                        "the stores of nodes {one} and {other} differ: {}",
                        first.difference(second)
                    ),
                    _ => format!("node {other} cannot read its trades"),
                };
                due = self.time() + COMPARE_EVERY_NS;
            }
            self.repair();
            self.round()?;
        }
        Err(Violation::new("stores", what))
    }
}
