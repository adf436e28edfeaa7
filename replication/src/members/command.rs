//! An operator's changes of the members: checked, then written into the roster (the list of the
//! members that the operator wants).
//!
//! Inputs -> outputs: a [`MemberChange`] -> an edited roster, or a [`MemberRefusal`].
//! Invariants: repeating a change has no further effect. No accepted change leaves the cluster
//! unable to commit with the nodes that answer and store records now.
//! Limits: [`MEMBERS_MAX`] members.
//! Not here: carrying the change out (reconcile.rs).

use super::roster::{Roster, RosterEntry, Stage, is_id};
use crate::replicator::Replicator;
use core::net::SocketAddr;
use gavel_contract::{Address, CopyRule, MemberRole, Peers, TailArchive, VoteStore};
use gavel_raft::limits::MEMBERS_MAX;
use gavel_raft::{NodeSet, Role};
use gavel_types::{NodeId, planted};

/// What an operator asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::large_enum_variant, reason = "a box would be freed on the hot thread")]
pub enum MemberChange {
    /// Add this node. The entry's stage is ignored.
    Add(RosterEntry),
    /// Remove this node, or cancel its joining.
    Remove(NodeId),
    /// Make a learner a voter, or a voter a learner.
    SetRole(NodeId, MemberRole),
}

/// Why the members are not changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberRefusal {
    /// This node does not lead; that one does, if it is known.
    NotLeader(Option<NodeId>),
    /// The leader is new, or is handing over.
    Busy,
    /// That node answers heartbeats and has not reported a roster yet.
    JustConnected(NodeId),
    /// The id is out of range.
    BadId(NodeId),
    /// No node can be reached at this address.
    BadAddress(Address),
    /// That node uses the address.
    AddressTaken(Address, NodeId),
    /// The id belongs to a member with another role or other addresses, or to one that is leaving.
    IdTaken(NodeId),
    /// That node is not a member.
    Unknown(NodeId),
    /// There would be more than [`MEMBERS_MAX`] members.
    TooMany,
    /// A member cannot become a witness or stop being one.
    WitnessRole,
    /// No voter with a copy of the log would be left.
    LastVoter,
    /// Too few of the resulting voters answer and can store records.
    NoMajority {
        /// The voters after the change.
        voters: NodeSet,
        /// The voters that answer heartbeats and can store records.
        live: NodeSet,
    },
    /// The acknowledgement rule asks for more copies than would be left.
    Rule(CopyRule),
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// Checks a change and writes it into the roster.
    pub(crate) fn propose_members(&mut self, change: MemberChange) -> Result<(), MemberRefusal> {
        let roster = self.check_members(change)?;
        if roster != self.members.roster {
            self.edit_roster(roster);
        }
        Ok(())
    }

    /// The roster after a change, if the change is allowed now.
    pub(crate) fn check_members(&mut self, change: MemberChange) -> Result<Roster, MemberRefusal> {
        if self.raft.role() != Role::Leader {
            return Err(MemberRefusal::NotLeader(self.raft.leader()));
        }
        let others = self.answering().without(NodeSet::one(self.raft.id()));
        if let Some(node) = others.iter().find(|node| !self.members.sync.has_report(*node)) {
            return Err(MemberRefusal::JustConnected(node));
        }
        if !self.may_edit_roster() || self.successor.is_some() || !self.is_complete() {
            return Err(MemberRefusal::Busy);
        }
        let config = self.raft.config();
        let roster = changed(&self.members.roster, change, config.members())?;
        // The voters once all pending removals are done, without those that must still catch up.
        let voters_under = |roster: &Roster| {
            let going = roster.nodes(|entry| !entry.stays() || entry.role == MemberRole::Learner);
            config.voters.without(going).or(roster.with_role(MemberRole::Witness))
        };
        if voters_under(&roster) != voters_under(&self.members.roster) {
            self.check_voters(voters_under(&roster), roster.with_role(MemberRole::Witness))?;
        }
        if check_outcome(&self.members.roster).is_ok() && !planted!(self, MajorityUnchecked) {
            check_outcome(&roster)?;
        }
        Ok(roster)
    }

    /// Checks that these voters could commit and acknowledge now.
    pub(super) fn check_voters(
        &self,
        voters: NodeSet,
        witnesses: NodeSet,
    ) -> Result<(), MemberRefusal> {
        let copies = voters.without(witnesses);
        let rule = self.rules.now().rule;
        let live = copies.and(self.answering()).without(self.not_storing());
        if copies.is_empty() {
            return Err(MemberRefusal::LastVoter);
        }
        if !voters.has_majority(live) && !planted!(self, MajorityUnchecked) {
            return Err(MemberRefusal::NoMajority { voters, live });
        }
        rule.check(copies.len()).map_err(|_| MemberRefusal::Rule(rule))
    }
}

/// Checks that a roster's voters could commit once all its changes are done. Otherwise a node that
/// is leaving would have to stay for ever.
fn check_outcome(roster: &Roster) -> Result<(), MemberRefusal> {
    let replaced = roster.nodes(|old| roster.entries().any(|new| new.replaces == Some(old.node)));
    let staying = |role| roster.nodes(|it| it.stays() && it.role == role).without(replaced);
    let live = staying(MemberRole::Voter);
    let voters = live.or(staying(MemberRole::Witness));
    if voters.has_majority(live) { Ok(()) } else { Err(MemberRefusal::NoMajority { voters, live }) }
}

/// The roster after a change. `members` are those of the configuration in force.
fn changed(
    before: &Roster,
    change: MemberChange,
    members: NodeSet,
) -> Result<Roster, MemberRefusal> {
    let entry = match change {
        MemberChange::Add(entry) => added(before, entry)?,
        MemberChange::Remove(node) => match before.entry(node) {
            Some(entry) if !entry.stays() => *entry,
            Some(entry) => RosterEntry { stage: Stage::Leaving, replaces: None, ..*entry },
            // The node is still a member, but was already deleted from the configuration file, so
            // its addresses are unknown.
            None if members.has(node) => {
                let unknown = SocketAddr::from(([0; 4], 0)).into();
                RosterEntry { stage: Stage::Leaving, ..RosterEntry::voter(node, unknown, unknown) }
            }
            None => return Err(MemberRefusal::Unknown(node)),
        },
        MemberChange::SetRole(node, role) => {
            let entry = before.entry(node).filter(|entry| entry.stays());
            let entry = entry.ok_or(MemberRefusal::Unknown(node))?;
            if (entry.role == MemberRole::Witness) != (role == MemberRole::Witness) {
                return Err(MemberRefusal::WitnessRole);
            }
            RosterEntry { role, ..*entry }
        }
    };
    let mut roster = *before;
    roster.put(entry);
    match roster.nodes(|entry| entry.stage != Stage::Removed).len() <= MEMBERS_MAX {
        true => Ok(roster),
        false => Err(MemberRefusal::TooMany),
    }
}

/// The entry of a node that is added.
fn added(roster: &Roster, new: RosterEntry) -> Result<RosterEntry, MemberRefusal> {
    if !is_id(new.node) {
        return Err(MemberRefusal::BadId(new.node));
    }
    let replaces = match new.replaces {
        Some(old) if old == new.node => return Err(MemberRefusal::IdTaken(old)),
        Some(old) => roster.entry(old).ok_or(MemberRefusal::Unknown(old))?.stays().then_some(old),
        None => None,
    };
    let joining = RosterEntry { stage: Stage::Joining, replaces, ..new };
    let present = || roster.entries().filter(|entry| entry.stage != Stage::Removed);
    if let Some(old) = present().find(|entry| entry.node == new.node) {
        let is_same = (old.role, old.address, old.orders) == (new.role, new.address, new.orders);
        return match is_same && old.stays() {
            true => Ok(if replaces.is_some() { joining } else { *old }),
            false => Err(MemberRefusal::IdTaken(new.node)),
        };
    }
    for at in [new.address, new.orders] {
        if !at.can_be_dialled() {
            return Err(MemberRefusal::BadAddress(at));
        }
        if let Some(other) = present().find(|entry| entry.address == at || entry.orders == at) {
            return Err(MemberRefusal::AddressTaken(at, other.node));
        }
    }
    match new.address == new.orders {
        true => Err(MemberRefusal::AddressTaken(new.orders, new.node)),
        false => Ok(joining),
    }
}

#[cfg(test)]
mod tests {
    use super::MemberChange::{Add, Remove, SetRole};
    use super::MemberRefusal::*;
    use super::*;
    use crate::memory::roster_entry as entry;

    fn three() -> Roster {
        (1..=3).map(entry).collect()
    }

    #[test]
    fn a_repeated_change_has_no_further_effect() {
        let replace = Add(RosterEntry { replaces: Some(NodeId(2)), ..entry(4) });
        let demote = SetRole(NodeId(1), MemberRole::Learner);
        for change in [Add(entry(4)), replace, Remove(NodeId(3)), Remove(NodeId(9)), demote] {
            let members = NodeSet::of(&[1, 2, 3, 9]);
            let once = changed(&three(), change, members).unwrap();
            assert_ne!(once, three());
            assert_eq!(changed(&once, change, members), Ok(once));
        }
    }

    #[test]
    fn an_invalid_change_is_refused_with_its_reason() {
        let taken = entry(1).orders;
        let nowhere = "0.0.0.0:9020".parse().unwrap();
        for (change, refusal) in [
            (Add(entry(32)), BadId(NodeId(32))),
            (Add(entry(0)), BadId(NodeId(0))),
            (Add(RosterEntry { address: taken, ..entry(4) }), AddressTaken(taken, NodeId(1))),
            (Add(RosterEntry { address: nowhere, ..entry(4) }), BadAddress(nowhere)),
            (Add(RosterEntry { node: NodeId(2), ..entry(4) }), IdTaken(NodeId(2))),
            (Add(RosterEntry { replaces: Some(NodeId(7)), ..entry(4) }), Unknown(NodeId(7))),
            (Remove(NodeId(200)), Unknown(NodeId(200))),
            (SetRole(NodeId(2), MemberRole::Witness), WitnessRole),
        ] {
            assert_eq!(changed(&three(), change, NodeSet::EMPTY), Err(refusal));
        }
        let full = (1..=MEMBERS_MAX as u8).map(entry).collect();
        assert_eq!(changed(&full, Add(entry(30)), NodeSet::EMPTY), Err(TooMany));
    }
}
