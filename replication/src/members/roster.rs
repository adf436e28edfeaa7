//! The roster: the members that the operator wants, with their roles and addresses.
//!
//! The consensus core's configuration says who votes now. The roster says who should, and the
//! leader moves the configuration towards it (reconcile.rs). No commit or election depends on it.
//!
//! Inputs -> outputs: a [`Roster`] <-> bytes.
//! Invariants: two rosters with the same non-zero version are equal. A node is removed only by an
//! entry that says so, never by the absence of an entry.
//! Limits: one entry per node id; [`ROSTER_BYTES_MAX`].
//! Not here: how it reaches the other nodes and the disk (sync.rs).

use core::net::{IpAddr, Ipv6Addr, SocketAddr};
use gavel_contract::{Address, HOST_BYTES_MAX, HostName, MemberRole};
use gavel_raft::NodeSet;
use gavel_raft::limits::{NODES_MAX, NUMBER_MAX};
use gavel_types::{NodeId, Term};

pub(super) const VERSION_BYTES: usize = 16;
/// An address is a name with its length, or 16 bytes of IP address; then a port.
const ENTRY_BYTES_MAX: usize = 4 + 2 * (1 + HOST_BYTES_MAX + 2);
/// Flags in an entry's role byte: the first, or the second, address is a host name. Builds that
/// predate host names can read every roster without these flags.
const NAMED: [u8; 2] = [0x40, 0x80];

/// Longest encoded roster.
pub const ROSTER_BYTES_MAX: usize = VERSION_BYTES + NODES_MAX * ENTRY_BYTES_MAX;

/// Roles and stages, in the order of their codes.
const ROLES: [MemberRole; 3] = [MemberRole::Voter, MemberRole::Witness, MemberRole::Learner];
const STAGES: [Stage; 4] = [Stage::Joining, Stage::Active, Stage::Leaving, Stage::Removed];

/// Orders rosters. The default is the version of a roster taken from the configuration file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct RosterVersion {
    /// The term of the leader that wrote the roster.
    pub term: Term,
    /// Counts the edits.
    pub edit: u64,
}

/// How far a member's change has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// The member does not have its role yet.
    Joining,
    /// The member has its role.
    Active,
    /// The member is to be removed.
    Leaving,
    /// A configuration without the member is committed.
    Removed,
}

/// One node of a roster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RosterEntry {
    pub node: NodeId,
    /// The role that the node has, or is to get.
    pub role: MemberRole,
    pub stage: Stage,
    /// The member that leaves once this one is active.
    pub replaces: Option<NodeId>,
    /// The address for other nodes.
    pub address: Address,
    /// The address for clients.
    pub orders: Address,
}

impl RosterEntry {
    /// An active voter, as the configuration file lists it.
    #[must_use]
    pub fn voter(node: NodeId, address: Address, orders: Address) -> Self {
        let role = MemberRole::Voter;
        let stage = Stage::Active;
        Self { node, role, stage, replaces: None, address, orders }
    }

    /// True unless the node is leaving or removed.
    #[must_use]
    pub fn stays(&self) -> bool {
        matches!(self.stage, Stage::Joining | Stage::Active)
    }
}

/// The members that the operator wants.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Roster {
    /// The higher version wins.
    pub version: RosterVersion,
    entries: [Option<RosterEntry>; NODES_MAX],
    /// The nodes that have an entry. The places of the others are large, and need not be read.
    listed: NodeSet,
}

impl FromIterator<RosterEntry> for Roster {
    fn from_iter<I: IntoIterator<Item = RosterEntry>>(entries: I) -> Self {
        let mut roster = Self::default();
        entries.into_iter().for_each(|entry| roster.put(entry));
        roster
    }
}

impl Roster {
    /// True once a leader has edited it: the configuration file's list no longer applies.
    #[must_use]
    pub fn is_edited(&self) -> bool {
        self.version > RosterVersion::default()
    }

    /// A node's entry.
    #[must_use]
    pub fn entry(&self, node: NodeId) -> Option<&RosterEntry> {
        self.entries.get(usize::from(node.0))?.as_ref()
    }

    /// All entries, by rising id.
    pub fn entries(&self) -> impl Iterator<Item = &RosterEntry> {
        self.listed.iter().filter_map(|node| self.entry(node))
    }

    /// The nodes whose entries match.
    pub fn nodes(&self, matches: impl Fn(&RosterEntry) -> bool) -> NodeSet {
        let matching = self.entries().filter(|entry| matches(entry));
        matching.fold(NodeSet::EMPTY, |nodes, entry| nodes.or(NodeSet::one(entry.node)))
    }

    /// The nodes that stay and have, or are to get, this role.
    #[must_use]
    pub fn with_role(&self, role: MemberRole) -> NodeSet {
        self.nodes(|entry| entry.stays() && entry.role == role)
    }

    pub(crate) fn put(&mut self, entry: RosterEntry) {
        assert!(is_id(entry.node), "an entry has a valid id");
        self.entries[usize::from(entry.node.0)] = Some(entry);
        self.listed.insert(entry.node);
    }

    /// Encodes the roster into `buffer` and returns the part that was used.
    pub fn encode<'a>(&self, buffer: &'a mut [u8; ROSTER_BYTES_MAX]) -> &'a [u8] {
        let mut len = 0;
        let mut put = |bytes: &[u8]| {
            buffer[len..len + bytes.len()].copy_from_slice(bytes);
            len += bytes.len();
        };
        put(&self.version.term.0.to_le_bytes());
        put(&self.version.edit.to_le_bytes());
        for entry in self.entries() {
            let replaces = entry.replaces.map_or(0, |node| node.0);
            let addresses = [&entry.address, &entry.orders];
            let named = addresses.iter().zip(NAMED).filter(|(address, _)| address.ip().is_none());
            let role = named.fold(entry.role as u8, |role, (_, flag)| role | flag);
            put(&[entry.node.0, role, entry.stage as u8, replaces]);
            for address in addresses {
                match address {
                    Address::Ip(address) => put(&match address.ip() {
                        IpAddr::V4(ip) => ip.to_ipv6_mapped().octets(),
                        IpAddr::V6(ip) => ip.octets(),
                    }),
                    Address::Named(host, _) => {
                        put(&[host.as_str().len() as u8]);
                        put(host.as_str().as_bytes());
                    }
                }
                put(&address.port().to_le_bytes());
            }
        }
        &buffer[..len]
    }

    /// Decodes a roster; None if the bytes are not one.
    #[must_use]
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let (term, rest) = bytes.split_first_chunk()?;
        let (edit, mut rest) = rest.split_first_chunk().map(|(edit, rest)| (*edit, rest))?;
        let term = u64::from_le_bytes(*term);
        let edit = u64::from_le_bytes(edit);
        let version = RosterVersion { term: Term(term), edit };
        let mut roster = Self { version, ..Self::default() };
        while !rest.is_empty() {
            roster.put(decode_entry(&mut rest)?);
        }
        (term.max(edit) <= NUMBER_MAX).then_some(roster)
    }
}

pub(super) fn is_id(node: NodeId) -> bool {
    (1..NODES_MAX).contains(&usize::from(node.0))
}

fn decode_entry(bytes: &mut &[u8]) -> Option<RosterEntry> {
    let [node, role, stage, replaces] = take(bytes)?;
    let id = |byte: u8| Some(NodeId(byte)).filter(|node| is_id(*node));
    Some(RosterEntry {
        node: id(node)?,
        role: *ROLES.get(usize::from(role & !(NAMED[0] | NAMED[1])))?,
        stage: *STAGES.get(usize::from(stage))?,
        replaces: id(replaces),
        address: decode_address(bytes, role & NAMED[0] != 0)?,
        orders: decode_address(bytes, role & NAMED[1] != 0)?,
    })
}

fn decode_address(bytes: &mut &[u8], is_named: bool) -> Option<Address> {
    if is_named {
        let [len] = take(bytes)?;
        let host = core::str::from_utf8(bytes.split_off(..usize::from(len))?).ok()?;
        return Some(Address::Named(HostName::new(host).ok()?, u16::from_le_bytes(take(bytes)?)));
    }
    let ip = Ipv6Addr::from(take::<16>(bytes)?).to_canonical();
    Some(SocketAddr::new(ip, u16::from_le_bytes(take(bytes)?)).into())
}

fn take<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
    bytes.split_off(..N)?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_roster_round_trips() {
        let entry = |id: u8| RosterEntry {
            node: NodeId(id),
            role: ROLES[usize::from(id) % ROLES.len()],
            stage: STAGES[usize::from(id) % STAGES.len()],
            replaces: (id > 4).then_some(NodeId(2)),
            address: match id % 2 {
                0 => Address::Ip(([10, 0, 0, id], 9020).into()),
                _ => Address::Named(HostName::new(&"a".repeat(HOST_BYTES_MAX)).unwrap(), 9020),
            },
            orders: "[fd00::7]:9010".parse().unwrap(),
        };
        let mut roster: Roster = (1..=31).map(entry).collect();
        roster.version = RosterVersion { term: Term(1 << 33), edit: 9 };
        let mut buffer = [0; ROSTER_BYTES_MAX];
        let bytes = roster.encode(&mut buffer);
        assert_eq!(Roster::decode(bytes), Some(roster));
        assert_eq!(Roster::decode(&bytes[..bytes.len() - 1]), None);
    }

    #[test]
    fn a_roster_without_names_has_the_bytes_that_earlier_builds_read() {
        let roster = Roster::from_iter([crate::memory::roster_entry(2)]);
        let ip = roster.entries().next().unwrap().address.ip().unwrap().ip();
        let IpAddr::V4(ip) = ip else { panic!("the tests' members have IPv4 addresses") };
        let at = |port: u16| [&ip.to_ipv6_mapped().octets()[..], &port.to_le_bytes()].concat();
        let bytes = [&[0; VERSION_BYTES][..], &[2, 0, 1, 0], &at(9020), &at(9010)].concat();
        assert_eq!(roster.encode(&mut [0; ROSTER_BYTES_MAX]), bytes);
    }

    #[test]
    fn arbitrary_bytes_decode_without_a_panic() {
        bolero::check!().with_type().for_each(|entry: &[u8; 40]| {
            let _ = Roster::decode(&[&[0; VERSION_BYTES], &entry[..]].concat());
        });
    }
}
