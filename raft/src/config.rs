//! Cluster membership and majorities.
//!
//! Inputs -> outputs: a configuration, a change -> the next configuration, or why not; values per
//! node -> the greatest that a majority has reached.
//! Invariants: a quorum is a majority of the voters, witnesses included and learners excluded, in
//! both halves of a joint configuration; changing more than one voter takes a joint configuration.
//! Limits: [`MEMBERS_MAX`] members.
//! Not here: when a configuration is in force (membership.rs).
//! Source: Raft 6; thesis chapter 4.

use crate::limits::{MEMBERS_MAX, NODES_MAX};
use crate::message::Progress;
use crate::set::NodeSet;
use gavel_types::{Index, NodeId};

/// A random id, generated when a node's storage is created. A node that returns with another one is
/// a different member (SAFETY 15).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DiskId(pub u32);

impl DiskId {
    /// No disk.
    pub const NONE: Self = Self(0);
}

/// The cluster's members and their roles.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Config {
    /// The voters; in a joint configuration, the new half.
    pub voters: NodeSet,
    /// The old half of a joint configuration; otherwise empty.
    pub outgoing: NodeSet,
    /// Members that receive the log and do not vote.
    pub learners: NodeSet,
    /// Voters of the old half that will be learners.
    pub learners_next: NodeSet,
    /// Voters that hold no copy: they vote and answer heartbeats.
    pub witnesses: NodeSet,
    /// True if the leader ends the joint configuration by itself.
    pub auto_leave: bool,
    /// The disk of each member.
    pub disks: [DiskId; NODES_MAX],
}

/// A configuration and the index of its entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ConfigAt {
    /// The index of the configuration's log entry; 0 for the initial configuration.
    pub index: Index,
    pub config: Config,
}

/// How a change is made.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ChangeMode {
    /// At once if at most one voter changes, else through a joint configuration that ends itself.
    #[default]
    Auto,
    /// Through a joint configuration that ends itself.
    Joint,
    /// Through a joint configuration that stays until it is told to end.
    JointExplicit,
}

/// A requested membership change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Change {
    /// Nodes that become voters.
    pub voters: NodeSet,
    /// Nodes that become witnesses: voters without a copy of the log.
    pub witnesses: NodeSet,
    /// Nodes that become learners.
    pub learners: NodeSet,
    /// Nodes to remove.
    pub remove: NodeSet,
    pub mode: ChangeMode,
    /// By node id: the disks of nodes that are added, or that return with another disk.
    pub disks: [DiskId; NODES_MAX],
}

/// Why a change is not made.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ChangeRefusal {
    /// One node is named twice.
    Ambiguous,
    /// No voter with a copy of the log would be left.
    NoVoter,
    /// More than [`MEMBERS_MAX`] members, or an id that is not below [`crate::Options::nodes`].
    TooMany,
    /// A member would have no disk.
    NoDisk,
    /// A node would vote with another disk than it had; it has to be a learner first.
    DiskOfVoter,
    /// The configuration is joint, and must be left first.
    Joint,
    /// The configuration is not joint: there is nothing to leave.
    NotJoint,
    /// Another change is not committed yet.
    Pending,
    /// The leader has not committed an entry of its own term yet.
    TooEarly,
}

impl Config {
    /// A configuration of these voters, all with this disk id.
    #[must_use]
    pub fn of_voters(voters: NodeSet, disk: DiskId) -> Self {
        let mut config = Self { voters, ..Self::default() };
        for node in voters.iter() {
            config.disks[node.0 as usize] = disk;
        }
        config
    }

    /// All voters and learners.
    #[must_use]
    #[inline]
    pub fn members(&self) -> NodeSet {
        self.all_voters().or(self.learners).or(self.learners_next)
    }

    /// Voters of both halves.
    #[must_use]
    #[inline]
    pub fn all_voters(&self) -> NodeSet {
        self.voters.or(self.outgoing)
    }

    /// Members that are sent the log.
    #[must_use]
    #[inline]
    pub fn replicas(&self) -> NodeSet {
        self.members().without(self.witnesses)
    }

    /// True for a joint configuration.
    #[must_use]
    #[inline]
    pub fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// The disk that a member must have; [`DiskId::NONE`] for non-members.
    #[must_use]
    #[inline]
    pub fn disk_of(&self, node: NodeId) -> DiskId {
        if self.members().has(node) { self.disks[node.0 as usize] } else { DiskId::NONE }
    }

    /// True if `nodes` include a majority of the voters, in both halves of a joint configuration.
    #[must_use]
    #[inline]
    pub fn is_quorum(&self, nodes: NodeSet) -> bool {
        // Raft 6: agreement needs separate majorities of both configurations.
        self.voters.has_majority(nodes)
            && (self.outgoing.is_empty() || self.outgoing.has_majority(nodes))
    }

    /// The greatest value that a majority has reached, of each half if there are two.
    #[must_use]
    #[inline]
    pub fn quorum_value(&self, value: impl Fn(NodeId) -> u64) -> u64 {
        let new = majority_value(self.voters, &value);
        if self.outgoing.is_empty() { new } else { new.min(majority_value(self.outgoing, &value)) }
    }

    /// The indexes that a majority has received and made durable, in both halves if joint.
    #[must_use]
    #[inline]
    pub(crate) fn quorum_progress(&self, copy: impl Fn(NodeId) -> Progress) -> Progress {
        let new = majority_progress(self.voters, &copy);
        if self.outgoing.is_empty() {
            return new;
        }
        let old = majority_progress(self.outgoing, &copy);
        Progress { received: new.received.min(old.received), durable: new.durable.min(old.durable) }
    }

    /// Returns the configuration after a change.
    ///
    /// # Errors
    /// [`ChangeRefusal`] if it must not be made.
    pub fn changed(&self, change: &Change) -> Result<Self, ChangeRefusal> {
        if self.is_joint() {
            return Err(ChangeRefusal::Joint);
        }
        let Change { voters, witnesses, learners, remove, .. } = *change;
        let named = voters.or(witnesses).or(learners).or(remove);
        if voters.len() + witnesses.len() + learners.len() + remove.len() != named.len() {
            return Err(ChangeRefusal::Ambiguous);
        }
        let kept = self.voters.without(learners.or(remove));
        let mut next = Self {
            voters: kept.or(voters).or(witnesses),
            learners: self.learners.without(named).or(learners),
            witnesses: self.witnesses.without(named).or(witnesses),
            ..*self
        };
        self.change_disks(change, &mut next)?;
        let entering = next.voters.without(self.voters).len();
        let leaving = self.voters.without(next.voters).len();
        // Thesis 4.1: majorities of configurations that differ by one voter overlap.
        if change.mode != ChangeMode::Auto || entering + leaving > 1 {
            next.outgoing = self.voters;
            next.auto_leave = change.mode != ChangeMode::JointExplicit;
            next.learners_next = next.learners.and(self.voters);
            next.learners = next.learners.without(next.learners_next);
            next.witnesses = next.witnesses.or(self.witnesses.and(next.outgoing).without(voters));
        }
        if next.voters.without(next.witnesses).is_empty() {
            return Err(ChangeRefusal::NoVoter);
        }
        if next.members().len() > MEMBERS_MAX {
            return Err(ChangeRefusal::TooMany);
        }
        next.forget_strangers();
        Ok(next)
    }

    fn change_disks(&self, change: &Change, next: &mut Self) -> Result<(), ChangeRefusal> {
        for node in change.voters.or(change.witnesses).or(change.learners).iter() {
            let place = node.0 as usize;
            let old = self.disk_of(node);
            let new = change.disks[place];
            // SAFETY 15: a wiped voter has forgotten its votes, so it must not keep voting under a
            // new disk id.
            if self.voters.has(node) && next.voters.has(node) && new != DiskId::NONE && new != old {
                return Err(ChangeRefusal::DiskOfVoter);
            }
            next.disks[place] = if new == DiskId::NONE { old } else { new };
            if next.disks[place] == DiskId::NONE {
                return Err(ChangeRefusal::NoDisk);
            }
        }
        Ok(())
    }

    /// Returns the configuration that follows this joint one.
    ///
    /// # Errors
    /// If it is not joint.
    pub fn left(&self) -> Result<Self, ChangeRefusal> {
        if !self.is_joint() {
            return Err(ChangeRefusal::NotJoint);
        }
        let mut next = Self {
            outgoing: NodeSet::EMPTY,
            learners: self.learners.or(self.learners_next),
            learners_next: NodeSet::EMPTY,
            witnesses: self.witnesses.and(self.voters),
            auto_leave: false,
            ..*self
        };
        next.forget_strangers();
        Ok(next)
    }

    fn forget_strangers(&mut self) {
        let members = self.members();
        for (id, disk) in self.disks.iter_mut().enumerate() {
            if !members.has(NodeId(id as u8)) {
                *disk = DiskId::NONE;
            }
        }
    }
}

/// Values, greatest first.
struct Sorted {
    values: [u64; MEMBERS_MAX],
    len: usize,
}

impl Sorted {
    #[inline]
    fn new() -> Self {
        Self { values: [0; MEMBERS_MAX], len: 0 }
    }

    /// Insertion sort: there are usually three or five values.
    #[inline]
    fn insert(&mut self, value: u64) {
        let mut place = self.len;
        while place > 0 && self.values[place - 1] < value {
            self.values[place] = self.values[place - 1];
            place -= 1;
        }
        self.values[place] = value;
        self.len += 1;
    }

    /// The greatest value that more than half of the values reach.
    #[inline]
    fn of_majority(&self) -> u64 {
        self.values[self.len / 2]
    }
}

/// The voters, if they are three. That is usual, and their median needs no sorting.
#[inline(always)]
fn three_of(voters: NodeSet) -> Option<[NodeId; 3]> {
    let mut nodes = voters.iter();
    let three = [nodes.next()?, nodes.next()?, nodes.next()?];
    nodes.next().is_none().then_some(three)
}

#[inline(always)]
fn median<T: Ord + Copy>([a, b, c]: [T; 3]) -> T {
    a.min(b).max(a.max(b).min(c))
}

/// The greatest value that more than half of the voters have reached.
#[inline]
fn majority_value(voters: NodeSet, value: &impl Fn(NodeId) -> u64) -> u64 {
    if let Some(three) = three_of(voters) {
        return median(three.map(value));
    }
    let mut sorted = Sorted::new();
    for node in voters.iter() {
        sorted.insert(value(node));
    }
    sorted.of_majority()
}

#[inline]
fn majority_progress(voters: NodeSet, copy: &impl Fn(NodeId) -> Progress) -> Progress {
    if let Some([a, b, c]) = three_of(voters) {
        let [a, b, c] = [copy(a), copy(b), copy(c)];
        return Progress {
            received: median([a.received, b.received, c.received]),
            durable: median([a.durable, b.durable, c.durable]),
        };
    }
    let mut received = Sorted::new();
    let mut durable = Sorted::new();
    for node in voters.iter() {
        let copy = copy(node);
        received.insert(copy.received.0);
        durable.insert(copy.durable.0);
    }
    Progress { received: Index(received.of_majority()), durable: Index(durable.of_majority()) }
}

impl core::fmt::Display for Config {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "voters=({})", self.voters)?;
        if self.is_joint() {
            write!(f, "&&({})", self.outgoing)?;
        }
        for (name, set) in [
            ("learners", self.learners),
            ("learners_next", self.learners_next),
            ("witnesses", self.witnesses),
        ] {
            if !set.is_empty() {
                write!(f, " {name}=({set})")?;
            }
        }
        if self.auto_leave { f.write_str(" autoleave") } else { Ok(()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DISK: DiskId = DiskId(1);

    fn voters(nodes: &[u8]) -> Config {
        Config::of_voters(NodeSet::of(nodes), DISK)
    }

    #[test]
    fn the_median_of_three_voters_is_what_sorting_gives() {
        let nodes = NodeSet::of(&[1, 2, 3]);
        for digits in 0..3_u64.pow(6) {
            let digit = |place: u8| digits / 3_u64.pow(place.into()) % 3;
            let received = |node: NodeId| digit(node.0 - 1);
            let durable = |node: NodeId| digit(node.0 + 2);
            let copy =
                |node| Progress { received: Index(received(node)), durable: Index(durable(node)) };
            let found = majority_progress(nodes, &copy);
            assert_eq!(found.received.0, majority_value(nodes, &received));
            assert_eq!(found.durable.0, majority_value(nodes, &durable));
        }
    }

    fn change() -> Change {
        Change { disks: [DISK; NODES_MAX], ..Change::default() }
    }

    #[test]
    fn the_quorum_value_is_the_highest_that_a_majority_has_reached() {
        let reached = |node: NodeId| [0, 9, 5, 7, 3, 1][node.0 as usize];
        assert_eq!(voters(&[1, 2, 3]).quorum_value(reached), 7);
        assert_eq!(voters(&[1, 2, 3, 4]).quorum_value(reached), 5);
        assert_eq!(voters(&[1, 2, 3, 4, 5]).quorum_value(reached), 5);
        assert_eq!(voters(&[1]).quorum_value(reached), 9);
    }

    // Raft 6: in a joint configuration both halves must agree.
    #[test]
    fn both_halves_must_agree() {
        let to = Change { voters: NodeSet::of(&[4, 5]), remove: NodeSet::of(&[1, 2]), ..change() };
        let joint = voters(&[1, 2, 3]).changed(&to).unwrap();
        assert_eq!(joint.to_string(), "voters=(3 4 5)&&(1 2 3) autoleave");
        assert!(!joint.is_quorum(NodeSet::of(&[3, 4, 5])));
        assert!(joint.is_quorum(NodeSet::of(&[2, 3, 5])));
        let reached = |node: NodeId| u64::from(node.0);
        assert_eq!(joint.quorum_value(reached), 2);
        assert_eq!(joint.changed(&change()), Err(ChangeRefusal::Joint));
        assert_eq!(joint.left().unwrap(), voters(&[3, 4, 5]));
    }

    // Thesis 4.1: changing one voter needs no joint configuration; changing two does.
    #[test]
    fn changing_one_voter_needs_no_joint_configuration() {
        let one = Change { voters: NodeSet::of(&[4]), ..change() };
        assert_eq!(voters(&[1, 2, 3]).changed(&one).unwrap(), voters(&[1, 2, 3, 4]));
        let swap = Change { voters: NodeSet::of(&[4]), remove: NodeSet::of(&[1]), ..change() };
        assert!(voters(&[1, 2, 3]).changed(&swap).unwrap().is_joint());
        let forced = Change { mode: ChangeMode::JointExplicit, ..one };
        let joint = voters(&[1, 2, 3]).changed(&forced).unwrap();
        assert!(joint.is_joint() && !joint.auto_leave);
    }

    #[test]
    fn a_demoted_voter_votes_until_the_joint_configuration_ends() {
        let demote = Change { learners: NodeSet::of(&[3]), mode: ChangeMode::Joint, ..change() };
        let joint = voters(&[1, 2, 3]).changed(&demote).unwrap();
        assert_eq!(joint.to_string(), "voters=(1 2)&&(1 2 3) learners_next=(3) autoleave");
        assert_eq!(joint.left().unwrap().to_string(), "voters=(1 2) learners=(3)");
    }

    // SAFETY 15: another disk votes only after it was a learner.
    #[test]
    fn another_disk_does_not_vote_at_once() {
        let mut wiped = Change { voters: NodeSet::of(&[3]), ..change() };
        wiped.disks[3] = DiskId(2);
        assert_eq!(voters(&[1, 2, 3]).changed(&wiped), Err(ChangeRefusal::DiskOfVoter));
        let learner = Change { voters: NodeSet::EMPTY, learners: NodeSet::of(&[3]), ..wiped };
        let learning = voters(&[1, 2, 3]).changed(&learner).unwrap();
        assert_eq!(learning.disk_of(NodeId(3)), DiskId(2));
        let back = Change { voters: NodeSet::of(&[3]), ..Change::default() };
        assert_eq!(learning.changed(&back).unwrap().disk_of(NodeId(3)), DiskId(2));
    }

    #[test]
    fn an_invalid_membership_change_is_refused() {
        let all = Change { remove: NodeSet::of(&[1]), ..change() };
        assert_eq!(voters(&[1]).changed(&all), Err(ChangeRefusal::NoVoter));
        let witness = Change { witnesses: NodeSet::of(&[1]), ..change() };
        assert_eq!(voters(&[1]).changed(&witness), Err(ChangeRefusal::NoVoter));
        let twice = Change { voters: NodeSet::of(&[2]), learners: NodeSet::of(&[2]), ..change() };
        assert_eq!(voters(&[1]).changed(&twice), Err(ChangeRefusal::Ambiguous));
        let bare = Change { voters: NodeSet::of(&[2]), ..Change::default() };
        assert_eq!(voters(&[1]).changed(&bare), Err(ChangeRefusal::NoDisk));
        assert_eq!(voters(&[1]).left(), Err(ChangeRefusal::NotJoint));
    }
}
