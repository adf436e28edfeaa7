//! Changes of a cluster's members, as the control socket carries them.
//!
//! Inputs -> outputs: a [`Change`] -> the replicator's request; its roster and refusals -> JSON
//! values and sentences.
//! Not here: checking and carrying out a change (gavel-replication).

use crate::control::{Status, TRY_AGAIN, not_leader};
use gavel_contract::{Address, MemberRole};
use gavel_raft::limits::{MEMBERS_MAX, NODES_MAX};
use gavel_replication::{MemberChange, MemberRefusal, RosterEntry, Stage};
use gavel_types::NodeId;
use serde::{Deserialize, Serialize};

/// Serializes an address as a string.
mod as_text {
    use gavel_contract::Address;
    use serde::{Deserialize, Deserializer, Serializer, de};

    pub(super) fn serialize<S: Serializer>(address: &Address, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(address)
    }

    pub(super) fn deserialize<'a, D: Deserializer<'a>>(from: D) -> Result<Address, D::Error> {
        String::deserialize(from)?.parse().map_err(de::Error::custom)
    }
}

/// What a member does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    /// Holds a copy of the log, votes, and may lead.
    Voter,
    /// Holds a copy of the log and never counts towards a majority.
    Learner,
    /// Votes and holds no copy.
    Witness,
}

/// A change of the members.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[expect(clippy::large_enum_variant, reason = "one change exists at a time")]
pub enum Change {
    /// Add a node.
    Add {
        /// The new node's id.
        node: u8,
        /// The address at which other nodes reach the new node.
        #[serde(with = "as_text")]
        address: Address,
        /// The address at which clients reach the new node.
        #[serde(with = "as_text")]
        orders: Address,
        /// The role that the new node is to get.
        role: Role,
        /// A member to remove once the new one is active.
        replaces: Option<u8>,
    },
    /// Remove a member, or cancel its joining.
    Remove {
        /// The member's node id.
        node: u8,
    },
    /// Make a learner a voter, or a voter a learner.
    SetRole {
        /// The member's node id.
        node: u8,
        /// The new role.
        role: Role,
    },
}

/// One member in a status.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// The member's node id.
    pub node: u8,
    /// The role that the member has, or is to get.
    pub role: Role,
    /// joining, active, leaving or removed.
    pub state: String,
    /// The address at which other nodes reach the member.
    #[serde(with = "as_text")]
    pub address: Address,
    /// The address at which clients reach the member.
    #[serde(with = "as_text")]
    pub orders: Address,
}

impl Change {
    /// True if these members show the change as complete.
    #[must_use]
    pub fn is_done(&self, members: &[Member]) -> bool {
        let find = |node, state| members.iter().find(|it| it.node == node && it.state == state);
        let is_removed = |node| find(node, "removed").is_some();
        match *self {
            Self::Add { node, address, orders, role, replaces } => {
                let found = find(node, "active").map(|it| (it.role, it.address, it.orders));
                found == Some((role, address, orders)) && replaces.is_none_or(is_removed)
            }
            Self::Remove { node } => is_removed(node),
            Self::SetRole { node, role } => find(node, "active").is_some_and(|it| it.role == role),
        }
    }

    /// True if a node's status shows the change as complete. A node without a leader may have
    /// missed later changes, so it can vouch only for its own removal.
    #[must_use]
    pub fn is_in_force(&self, status: &Status) -> bool {
        let is_current = status.leader.is_some() || *self == Self::Remove { node: status.node };
        is_current && self.is_done(&status.members)
    }

    /// True if these members show the change as begun or complete.
    #[must_use]
    pub fn has_begun(&self, members: &[Member]) -> bool {
        members.iter().any(|it| {
            let stays = matches!(it.state.as_str(), "joining" | "active");
            match *self {
                Self::Add { node, .. } => it.node == node && stays,
                Self::Remove { node } => it.node == node && !stays,
                Self::SetRole { node, role } => it.node == node && it.role == role && stays,
            }
        })
    }
}

impl From<Role> for MemberRole {
    fn from(role: Role) -> Self {
        match role {
            Role::Voter => Self::Voter,
            Role::Learner => Self::Learner,
            Role::Witness => Self::Witness,
        }
    }
}

impl From<Change> for MemberChange {
    fn from(change: Change) -> Self {
        match change {
            Change::Add { node, address, orders, role, replaces } => Self::Add(RosterEntry {
                role: role.into(),
                replaces: replaces.map(NodeId),
                ..RosterEntry::voter(NodeId(node), address, orders)
            }),
            Change::Remove { node } => Self::Remove(NodeId(node)),
            Change::SetRole { node, role } => Self::SetRole(NodeId(node), role.into()),
        }
    }
}

impl From<&RosterEntry> for Member {
    fn from(entry: &RosterEntry) -> Self {
        let role = match entry.role {
            MemberRole::Voter => Role::Voter,
            MemberRole::Learner => Role::Learner,
            MemberRole::Witness => Role::Witness,
        };
        let state = match entry.stage {
            Stage::Joining => "joining",
            Stage::Active => "active",
            Stage::Leaving => "leaving",
            Stage::Removed => "removed",
        };
        let RosterEntry { node, address, orders, .. } = *entry;
        Self { node: node.0, role, state: state.into(), address, orders }
    }
}

impl std::fmt::Display for Member {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { node, role, state, address, orders } = self;
        let role = format!("{role:?}").to_lowercase();
        write!(f, "node {node}: {role}, {state}, address {address}, orders {orders}")
    }
}

/// Why a change was refused, and what to do.
pub(crate) fn explain(refusal: MemberRefusal) -> String {
    match refusal {
        MemberRefusal::NotLeader(leader) => not_leader(leader),
        MemberRefusal::Busy => format!("the primary is new, or is handing over: {TRY_AGAIN}"),
        MemberRefusal::OldBuild(node) => format!(
            "node {node} runs a build that cannot change members or read host names, or has \
             only just connected: upgrade it first, or {TRY_AGAIN}"
        ),
        MemberRefusal::BadId(node) => {
            format!("{node} is not a node id: ids lie between 1 and {}", NODES_MAX - 1)
        }
        MemberRefusal::BadAddress(address) => {
            format!("{address} cannot be reached: give the host and port of the new node")
        }
        MemberRefusal::AddressTaken(address, node) => {
            format!("node {node} already uses {address}: every node needs two ports of its own")
        }
        MemberRefusal::IdTaken(node) => format!(
            "node {node} is already a member: take another id, or remove it first. A member whose \
             disk was lost needs no command: start it with an empty data directory"
        ),
        MemberRefusal::Unknown(node) => {
            format!("node {node} is not a member: `gavel cluster status` lists the members")
        }
        MemberRefusal::TooMany => {
            format!("a cluster has at most {MEMBERS_MAX} members: remove one first")
        }
        MemberRefusal::WitnessRole => {
            "a member cannot become a witness or stop being one: remove it and add it again".into()
        }
        MemberRefusal::LastVoter => {
            "no voter with a copy of the log would be left: add another voter first".into()
        }
        MemberRefusal::NoMajority { voters, live } => format!(
            "the majority would be lost: voters ({voters}) need {} copies, and only ({live}) \
             answer and hold one. Bring back or remove the silent members first",
            voters.len() / 2 + 1
        ),
        MemberRefusal::Rule(rule) => format!(
            "the rule {rule} asks for more copies than would be left: change it first with `gavel \
             cluster rule`"
        ),
    }
}
