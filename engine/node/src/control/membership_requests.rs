//! Changes of a cluster's members, as the control socket carries them.
//!
//! Inputs -> outputs: a [`Change`] -> the replicator's request; its roster -> JSON values.
//! Not here: checking and carrying out a change (gavel-replication).

use gavel_contract::{Address, MemberRole};
use gavel_replication::{MemberChange, RosterEntry, Stage};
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
    /// True if the member is connected, and its `reports.store_mib` is 0.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stores_no_reports: bool,
    /// True if the member is connected, and its `trades.store_mib` is 0.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stores_no_trades: bool,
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
        Self {
            node: node.0,
            role,
            state: state.into(),
            address,
            orders,
            stores_no_reports: false,
            stores_no_trades: false,
        }
    }
}

impl std::fmt::Display for Member {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { node, role, state, address, orders, .. } = self;
        let role = format!("{role:?}").to_lowercase();
        write!(f, "node {node}: {role}, {state}, address {address}, orders {orders}")
    }
}
