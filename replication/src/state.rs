//! The encoding of a member's durable state: term, vote, known incarnations and membership.
//!
//! Inputs -> outputs: a [`HardState`], a [`Config`] <-> bytes.
//! Invariants: what is written and read back is the same, in every bit.
//! Limits: a configuration's disks are those of [`MEMBERS_MAX`] nodes at most.
//! Not here: the file, its copies and checksums (gavel-journal, `vote`).

use crate::incarnations::StoredIncarnations;
use gavel_raft::limits::{MEMBERS_MAX, NODES_MAX};
use gavel_raft::{ClusterGeneration, Config, ConfigAt, DiskId, HardState, Incarnation, NodeSet};
use gavel_types::limits::COMMAND_BODY_BYTES;
use gavel_types::{Command, CommandKind, Index, LogRecord, NodeId, SeqNo, Term};

/// Bytes of a hard state: term, vote, generation, the nodes whose votes are ignored, incarnations,
/// superseded flag.
pub const HARD_BYTES: usize = 8 + 1 + 4 + 4 + 4 * NODES_MAX + 1;

/// Bytes of a hard state followed by its [`ExposedTerms`].
pub const MEMBER_BYTES: usize = HARD_BYTES + 16;

/// Bytes of a configuration before its disk ids: five node sets, and the set of nodes with a disk.
const CONFIG_HEAD_BYTES: usize = 24;

/// Bytes of a configuration with its place in the log: index, `auto_leave` flag, body.
pub const CONFIG_AT_BYTES: usize = 8 + 1 + COMMAND_BODY_BYTES;

/// Bytes of a [`Membership`].
pub const MEMBERSHIP_BYTES: usize = 4 + 1 + CONFIG_AT_BYTES;

/// The offset, in a vote, of the random tokens that identify the starts of this node and its peers:
/// after [`member_bytes`] and a [`Membership`].
pub(crate) const INCARNATIONS_AT: usize = MEMBER_BYTES + MEMBERSHIP_BYTES;

/// Bytes of a vote.
pub const VOTE_BYTES: usize = INCARNATIONS_AT + size_of::<StoredIncarnations>();

const _: () = assert!(CONFIG_HEAD_BYTES + 4 * MEMBERS_MAX <= COMMAND_BODY_BYTES);

/// This node's storage id and its cluster's configuration.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Membership {
    pub disk: DiskId,
    /// The newest committed configuration that was written. None if the node knows of no cluster.
    pub config: Option<ConfigAt>,
}

/// The terms in which this node may have told clients of records that were not committed: from the
/// first to the last, and perhaps not in all between them. None if the last is 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ExposedTerms {
    pub first: Term,
    pub last: Term,
}

impl ExposedTerms {
    /// True if records of this term may have been acknowledged before their commit.
    #[must_use]
    pub fn has(&self, term: Term) -> bool {
        self.last > Term(0) && (self.first..=self.last).contains(&term)
    }
}

fn word(bytes: &[u8], at: usize) -> u32 {
    u32::from_le_bytes([bytes[at], bytes[at + 1], bytes[at + 2], bytes[at + 3]])
}

fn long(bytes: &[u8], at: usize) -> u64 {
    u64::from(word(bytes, at)) | u64::from(word(bytes, at + 4)) << 32
}

/// Encodes the hard state.
#[must_use]
pub fn hard_bytes(hard: &HardState) -> [u8; HARD_BYTES] {
    let mut bytes = [0; HARD_BYTES];
    bytes[..8].copy_from_slice(&hard.term.0.to_le_bytes());
    bytes[8] = hard.vote.map_or(0, |vote| vote.0);
    bytes[9..13].copy_from_slice(&hard.generation.0.to_le_bytes());
    bytes[13..17].copy_from_slice(&hard.barred.word().to_le_bytes());
    for (id, life) in hard.seen.iter().enumerate() {
        bytes[17 + 4 * id..21 + 4 * id].copy_from_slice(&life.0.to_le_bytes());
    }
    bytes[HARD_BYTES - 1] = u8::from(hard.is_superseded);
    bytes
}

/// Decodes the hard state. None if there are too few bytes.
#[must_use]
pub fn hard_state(bytes: &[u8]) -> Option<HardState> {
    let bytes = bytes.get(..HARD_BYTES)?;
    let mut seen = [Incarnation(0); NODES_MAX];
    for (id, life) in seen.iter_mut().enumerate() {
        *life = Incarnation(word(bytes, 17 + 4 * id));
    }
    Some(HardState {
        term: Term(long(bytes, 0)),
        vote: (bytes[8] != 0).then_some(NodeId(bytes[8])),
        generation: ClusterGeneration(word(bytes, 9)),
        barred: NodeSet::from_word(word(bytes, 13)),
        seen,
        is_superseded: bytes[HARD_BYTES - 1] != 0,
    })
}

/// Encodes the hard state and the exposed terms.
#[must_use]
pub fn member_bytes(hard: &HardState, exposed_terms: ExposedTerms) -> [u8; MEMBER_BYTES] {
    let mut bytes = [0; MEMBER_BYTES];
    bytes[..HARD_BYTES].copy_from_slice(&hard_bytes(hard));
    bytes[HARD_BYTES..HARD_BYTES + 8].copy_from_slice(&exposed_terms.first.0.to_le_bytes());
    bytes[HARD_BYTES + 8..].copy_from_slice(&exposed_terms.last.0.to_le_bytes());
    bytes
}

/// Decodes [`member_bytes`]. Empty input gives the defaults; None if there are too few bytes.
#[must_use]
pub fn member_state(bytes: &[u8]) -> Option<(HardState, ExposedTerms)> {
    if bytes.is_empty() {
        return Some((HardState::default(), ExposedTerms::default()));
    }
    let bytes = bytes.get(..MEMBER_BYTES)?;
    let exposed_terms = ExposedTerms {
        first: Term(long(bytes, HARD_BYTES)),
        last: Term(long(bytes, HARD_BYTES + 8)),
    };
    Some((hard_state(bytes)?, exposed_terms))
}

/// Encodes the membership.
#[must_use]
pub fn membership_bytes(membership: &Membership) -> [u8; MEMBERSHIP_BYTES] {
    let mut bytes = [0; MEMBERSHIP_BYTES];
    bytes[..4].copy_from_slice(&membership.disk.0.to_le_bytes());
    if let Some(at) = &membership.config {
        bytes[4] = 1;
        bytes[5..].copy_from_slice(&config_at_bytes(at));
    }
    bytes
}

/// Decodes the membership from a whole vote. None if the vote predates stored memberships.
#[must_use]
pub fn membership(vote: &[u8]) -> Option<Membership> {
    let bytes = vote.get(MEMBER_BYTES..INCARNATIONS_AT)?;
    let config = if bytes[4] == 1 { config_at(&bytes[5..]) } else { None };
    Some(Membership { disk: DiskId(word(bytes, 0)), config })
}

/// A configuration and its place in the log, as bytes.
#[must_use]
pub fn config_at_bytes(at: &ConfigAt) -> [u8; CONFIG_AT_BYTES] {
    let mut bytes = [0; CONFIG_AT_BYTES];
    let mut body = [0; COMMAND_BODY_BYTES];
    let _ = put_config(&at.config, &mut body);
    bytes[..8].copy_from_slice(&at.index.0.to_le_bytes());
    bytes[8] = u8::from(at.config.auto_leave);
    bytes[9..].copy_from_slice(&body);
    bytes
}

/// Decodes [`config_at_bytes`]. None if there are too few bytes.
#[must_use]
pub fn config_at(bytes: &[u8]) -> Option<ConfigAt> {
    let body = bytes.get(9..CONFIG_AT_BYTES)?.first_chunk()?;
    Some(ConfigAt { index: Index(long(bytes, 0)), config: config(body, bytes[8] == 1) })
}

/// Encodes a configuration as a Tick record, which the machine treats as time passing. The unused
/// sequence number says whether a joint configuration is left automatically.
#[must_use]
pub fn config_command(config: &Config) -> Command {
    let mut command = Command::tick();
    command.len = put_config(config, &mut command.body) as u16;
    command.client_seq = SeqNo(u64::from(config.auto_leave));
    command
}

/// True if a record is a configuration.
#[must_use]
#[inline]
pub fn is_config(record: &LogRecord) -> bool {
    record.command.kind == CommandKind::Tick.code() && record.command.len > 0
}

/// Decodes the configuration in a record, if it has one.
#[must_use]
pub fn config_of(record: &LogRecord) -> Option<ConfigAt> {
    let Command { client_seq, ref body, .. } = record.command;
    let of =
        || ConfigAt { index: record.stamp.index, config: config(body, client_seq == SeqNo(1)) };
    is_config(record).then(of)
}

/// True if a leader could have made this configuration. The core relies on that.
pub(crate) fn is_sound(config: &Config) -> bool {
    let members = config.members();
    let has_disk = |id: usize| config.disks[id] != DiskId::NONE;
    members.len() <= MEMBERS_MAX
        && !config.voters.without(config.witnesses).is_empty()
        && (0..NODES_MAX).all(|id| has_disk(id) == members.has(NodeId(id as u8)))
}

/// Encodes a configuration, except `auto_leave`, as a command body. Returns the length.
#[must_use]
pub fn put_config(config: &Config, body: &mut [u8; COMMAND_BODY_BYTES]) -> usize {
    let Config { voters, outgoing, learners, learners_next, witnesses, disks, .. } = config;
    let with_disk = (0..NODES_MAX).filter(|id| disks[*id] != DiskId::NONE);
    let disk_bits = with_disk.clone().fold(0, |bits, id| bits | 1 << id);
    let sets = [*voters, *outgoing, *learners, *learners_next, *witnesses].map(NodeSet::word);
    let words = sets.into_iter().chain([disk_bits]).chain(with_disk.map(|id| disks[id].0));
    let mut len = 0;
    for word in words {
        body[len..len + 4].copy_from_slice(&word.to_le_bytes());
        len += 4;
    }
    len
}

/// Decodes a configuration that [`put_config`] encoded.
#[must_use]
pub fn config(body: &[u8; COMMAND_BODY_BYTES], auto_leave: bool) -> Config {
    let set = |place: usize| NodeSet::from_word(word(body, 4 * place));
    let mut disks = [DiskId::NONE; NODES_MAX];
    let with_disk = word(body, CONFIG_HEAD_BYTES - 4);
    let mut at = CONFIG_HEAD_BYTES;
    for (id, disk) in disks.iter_mut().enumerate() {
        if with_disk & (1 << id) != 0 && at + 4 <= body.len() {
            *disk = DiskId(word(body, at));
            at += 4;
        }
    }
    Config {
        voters: set(0),
        outgoing: set(1),
        learners: set(2),
        learners_next: set(3),
        witnesses: set(4),
        auto_leave,
        disks,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_types::Stamp;

    #[test]
    fn hard_state_and_exposed_terms_round_trip() {
        let mut hard = HardState {
            term: Term(u64::MAX - 3),
            vote: Some(NodeId(31)),
            generation: ClusterGeneration(5),
            barred: NodeSet::of(&[2, 30]),
            seen: [Incarnation(0); NODES_MAX],
            is_superseded: true,
        };
        hard.seen[31] = Incarnation(u32::MAX);
        let exposed_terms = ExposedTerms { first: Term(7), last: Term(u64::MAX) };
        assert_eq!(member_state(&member_bytes(&hard, exposed_terms)), Some((hard, exposed_terms)));
        assert_eq!(hard_state(&hard_bytes(&hard)), Some(hard));
        assert_eq!(member_state(&[]), Some((HardState::default(), ExposedTerms::default())));
        assert_eq!(member_state(&[1; MEMBER_BYTES - 1]), None);
        assert!(
            exposed_terms.has(Term(8))
                && !exposed_terms.has(Term(6))
                && !ExposedTerms::default().has(Term(0))
        );
    }

    #[test]
    fn a_configuration_is_a_record_of_the_log_and_part_of_a_vote() {
        let mut config = Config::of_voters(NodeSet::of(&[1, 2, 9]), DiskId(u32::MAX));
        config.auto_leave = true;
        let at = ConfigAt { index: Index(12), config };
        let stamp = Stamp { index: at.index, ..Stamp::default() };
        let record = LogRecord { stamp, command: config_command(&config) };
        assert_eq!(config_of(&record), Some(at));
        assert_eq!(record.command.parse(), Ok(gavel_types::Body::Tick));
        assert_eq!(config_of(&LogRecord { stamp, command: Command::tick() }), None);
        for config in [None, Some(at)] {
            let membership = Membership { disk: DiskId(7), config };
            let mut vote = member_bytes(&HardState::default(), ExposedTerms::default()).to_vec();
            assert_eq!(super::membership(&vote), None, "it is an older one");
            vote.extend_from_slice(&membership_bytes(&membership));
            assert_eq!(super::membership(&vote), Some(membership));
        }
    }

    #[test]
    fn a_configuration_comes_back_as_it_was() {
        let mut one = Config::of_voters(NodeSet::of(&[1, 2, 31]), DiskId(7));
        one.outgoing = NodeSet::of(&[1, 3]);
        one.learners = NodeSet::of(&[4]);
        one.witnesses = NodeSet::of(&[31]);
        one.disks[3] = DiskId(u32::MAX);
        let mut body = [0; COMMAND_BODY_BYTES];
        assert_eq!(put_config(&one, &mut body), CONFIG_HEAD_BYTES + 4 * 4);
        assert_eq!(config(&body, false), one);
        // Invalid bytes decode to some configuration, without a panic.
        let _ = config(&[255; COMMAND_BODY_BYTES], true);
    }
}
