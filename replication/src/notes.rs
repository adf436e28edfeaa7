//! Messages between replicators that are not part of the consensus protocol.
//!
//! ```text
//! +---------+------+------+----+---------------+----------------+-------+
//! | version | kind | from | to | words, 8 each | configuration, | bytes |
//! |         |      |      |    | (five)        | of a part      |       |
//! +---------+------+------+----+---------------+----------------+-------+
//! 0         1      2      3    24 (bytes 4 to 23 are zero)
//! ```
//!
//! Inputs -> outputs: a [`Note`] <-> a frame.
//! Invariants: notes and consensus messages use different kind codes; every field is validated.
//! Limits: a part has at most [`PART_BYTES`].
//! Not here: consensus messages (frame.rs), handling of notes (catch_up.rs, members.rs).

use crate::frame::FRAME_VERSION;
use crate::health::HealthReport;
use crate::snapshots::PART_BYTES;
use crate::state::{CONFIG_AT_BYTES, config_at, config_at_bytes, is_sound};
use crate::summary::Summary;
use crate::verify::SliceSums;
use gavel_raft::limits::NUMBER_MAX;
use gavel_raft::{ConfigAt, DiskId, LogId, NodeSet};
use gavel_types::{Index, Nanos, NodeId, RulesVersion, Term};
use zerocopy::FromBytes;

/// The offset of the 64-bit fields. A consensus message has its term just before; a note has 0.
const WORDS_AT: usize = 24;
const WORDS: usize = 5;
const HEAD_BYTES: usize = WORDS_AT + 8 * WORDS;

const ASK: u8 = 64;
const PART: u8 = 65;
const HELLO: u8 = 66;
const ADVERT: u8 = 67;
const ROSTER: u8 = 68;
const LEAD_WANTED: u8 = 69;
const ROUND_WANTED: u8 = 70;
const SNAPSHOT_WANTED: u8 = 71;
const SNAPSHOT_OFFER: u8 = 72;
const PING: u8 = 73;
const PONG: u8 = 74;
const SLICE: u8 = 75;
const SUMMARY: u8 = 76;
const LINGER: u8 = 77;

/// What a node says about itself (builds.rs).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Advert {
    /// The kinds of records that the sender's build reads.
    pub(crate) reads: u64,
    /// The sender would rather not lead.
    pub(crate) declines_lead: bool,
    /// The sender knows that its state is wrong.
    pub(crate) has_diverged: bool,
    /// The sender's newest state digest, and the record that it was taken at.
    pub(crate) digest: (Index, u64),
}

/// The answer to a ping (pings.rs).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Pong {
    pub(crate) number: u64,
    pub(crate) utc: Nanos,
    /// The voters that the sender reaches poorly, and well.
    pub(crate) poor: NodeSet,
    pub(crate) clean: NodeSet,
    /// The newest matching rules that the sender supports, and those that it would lead under.
    pub(crate) rules_max: RulesVersion,
    pub(crate) rules_next: RulesVersion,
}

/// The announcement of a node that is not yet a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Hello {
    pub(crate) disk: DiskId,
    /// The last record of the sender's log.
    pub(crate) last: Index,
    /// The sender has never known of a cluster.
    pub(crate) is_unfounded: bool,
    /// A digest of the members in the sender's plan.
    pub(crate) plan: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Note<'a> {
    /// Requests the part of a snapshot that begins at this offset.
    Ask(LogId, u64),
    /// A part of a snapshot file. The configuration is committed, and no older than the snapshot.
    Part { mark: LogId, offset_bytes: u64, file_bytes: u64, config: ConfigAt, bytes: &'a [u8] },
    /// A non-member announces itself.
    Hello(Hello),
    /// The sender's build and condition.
    Advert(Advert),
    /// The sender's term, disk and encoded roster.
    Roster { term: Term, disk: DiskId, bytes: &'a [u8] },
    /// The leader of this term is asked to hand over to the sender.
    LeadWanted(Term),
    /// The leader is asked for a round of verification.
    RoundWanted,
    /// The sender's state is wrong, and it needs a snapshot beyond this record to rebuild it.
    SnapshotWanted(Index),
    /// The leader's newest snapshot; the cluster can commit without the receiver.
    SnapshotOffer(LogId),
    /// Requests an immediate `Pong`. The sender's log is committed and durable up to `durable`.
    Ping { number: u64, durable: Index, health: HealthReport },
    /// The answer to a `Ping`.
    Pong(Pong),
    /// The digests of one part of the state of a sender whose digest differs from the majority's.
    Slice(SliceSums),
    /// The sender's data directory and settings. Its bytes follow the head.
    Summary(Summary),
    /// Whether the leader allows the journals to linger (linger.rs).
    Linger(bool),
}

/// The head of a note's frame; the bytes of a part follow it.
#[derive(Debug)]
pub(crate) struct NoteHead {
    bytes: [u8; HEAD_BYTES + CONFIG_AT_BYTES],
    len: usize,
}

impl NoteHead {
    pub(crate) fn bytes(&self) -> &[u8] {
        &self.bytes[..self.len]
    }
}

impl<'a> Note<'a> {
    /// True if a frame is a note and not a consensus message.
    pub(crate) fn is_one(frame: &[u8]) -> bool {
        frame.get(1).is_some_and(|kind| *kind >= ASK)
    }

    pub(crate) fn head(&self, from: NodeId, to: NodeId) -> NoteHead {
        let (kind, words) = match self {
            Self::Ask(mark, offset) => (ASK, [mark.term.0, mark.index.0, *offset, 0, 0]),
            Self::Part { mark, offset_bytes, file_bytes, .. } => {
                (PART, [mark.term.0, mark.index.0, *offset_bytes, *file_bytes, 0])
            }
            Self::Advert(it) => {
                let (index, digest) = it.digest;
                (
                    ADVERT,
                    [it.reads, it.declines_lead.into(), index.0, digest, it.has_diverged.into()],
                )
            }
            Self::Ping { number, durable, health } => {
                let [own, peers] = health.words();
                (PING, [*number, durable.0, own, peers, 0])
            }
            Self::Pong(it) => {
                let reach = u64::from(it.poor.word()) << 32 | u64::from(it.clean.word());
                (PONG, [it.number, it.rules_max.0.into(), it.rules_next.0.into(), it.utc.0, reach])
            }
            Self::Slice(SliceSums { index, sums }) => {
                (SLICE, [index.0, sums[0], sums[1], sums[2], sums[3]])
            }
            Self::Linger(allows) => (LINGER, [(*allows).into(), 0, 0, 0, 0]),
            Self::RoundWanted => (ROUND_WANTED, [0; WORDS]),
            Self::Summary(_) => (SUMMARY, [0; WORDS]),
            Self::SnapshotWanted(beyond) => (SNAPSHOT_WANTED, [0, beyond.0, 0, 0, 0]),
            Self::SnapshotOffer(mark) => (SNAPSHOT_OFFER, [mark.term.0, mark.index.0, 0, 0, 0]),
            Self::Roster { term, disk, .. } => (ROSTER, [term.0, u64::from(disk.0), 0, 0, 0]),
            Self::LeadWanted(term) => (LEAD_WANTED, [term.0, 0, 0, 0, 0]),
            Self::Hello(hello) => {
                let Hello { disk, last, is_unfounded, plan } = *hello;
                (HELLO, [u64::from(disk.0), last.0, u64::from(is_unfounded), plan, 0])
            }
        };
        let mut head = NoteHead { bytes: [0; _], len: HEAD_BYTES };
        head.bytes[..4].copy_from_slice(&[FRAME_VERSION, kind, from.0, to.0]);
        for (place, word) in words.into_iter().enumerate() {
            let at = WORDS_AT + 8 * place;
            head.bytes[at..at + 8].copy_from_slice(&word.to_le_bytes());
        }
        if let Self::Part { config, .. } = self {
            head.bytes[HEAD_BYTES..].copy_from_slice(&config_at_bytes(config));
            head.len += CONFIG_AT_BYTES;
        }
        head
    }

    /// Decodes a note that `from` sent to `to`. None if it is malformed.
    pub(crate) fn read(frame: &'a [u8], from: NodeId, to: NodeId) -> Option<Self> {
        let (head, rest) = frame.split_at_checked(HEAD_BYTES)?;
        let &kind = head.get(1)?;
        let ids = [head[2], head[3]];
        if head[0] != FRAME_VERSION || ids != [from.0, to.0] || head[4..WORDS_AT] != [0; 20] {
            return None;
        }
        let word = |place: usize| {
            let bytes = &head[WORDS_AT + 8 * place..WORDS_AT + 8 * place + 8];
            bytes.iter().rev().fold(0, |word, byte| word << 8 | u64::from(*byte))
        };
        let is_low = (0..3).all(|place| word(place) <= NUMBER_MAX);
        let mark = LogId { term: Term(word(0)), index: Index(word(1)) };
        match kind {
            ASK if rest.is_empty() && is_low => Some(Self::Ask(mark, word(2))),
            PART if is_low && word(3) <= NUMBER_MAX => {
                let (config, bytes) = rest.split_at_checked(CONFIG_AT_BYTES)?;
                let offset_bytes = word(2);
                let file_bytes = word(3);
                let is_gone = file_bytes == 0 && bytes.is_empty();
                let fits = is_gone || offset_bytes + bytes.len() as u64 <= file_bytes;
                let config = config_at(config).filter(|at| is_sound(&at.config))?;
                let part = Self::Part { mark, offset_bytes, file_bytes, config, bytes };
                (fits && bytes.len() <= PART_BYTES).then_some(part)
            }
            ADVERT if rest.is_empty() && is_low => Some(Self::Advert(Advert {
                reads: word(0),
                declines_lead: word(1) == 1,
                digest: (Index(word(2)), word(3)),
                has_diverged: word(4) == 1,
            })),
            ROSTER if is_low => {
                let disk = DiskId(u32::try_from(word(1)).ok()?);
                Some(Self::Roster { term: mark.term, disk, bytes: rest })
            }
            PING if rest.is_empty() && is_low => {
                let health = HealthReport::from_words([word(2), word(3)]);
                Some(Self::Ping { number: word(0), durable: mark.index, health })
            }
            PONG if rest.is_empty() => Some(Self::Pong(Pong {
                number: word(0),
                rules_max: RulesVersion(word(1).try_into().ok()?),
                rules_next: RulesVersion(word(2).try_into().ok()?),
                utc: Nanos(word(3)),
                poor: NodeSet::from_word((word(4) >> 32) as u32),
                clean: NodeSet::from_word(word(4) as u32),
            })),
            SLICE if rest.is_empty() => {
                Some(Self::Slice(SliceSums { index: Index(word(0)), sums: [1, 2, 3, 4].map(word) }))
            }
            SUMMARY => Summary::read_from_prefix(rest).ok().map(|(it, _)| Self::Summary(it)),
            LINGER if rest.is_empty() => Some(Self::Linger(word(0) == 1)),
            ROUND_WANTED if rest.is_empty() => Some(Self::RoundWanted),
            SNAPSHOT_WANTED if rest.is_empty() && is_low => Some(Self::SnapshotWanted(mark.index)),
            SNAPSHOT_OFFER if rest.is_empty() && is_low => Some(Self::SnapshotOffer(mark)),
            LEAD_WANTED if rest.is_empty() => Some(Self::LeadWanted(mark.term)),
            HELLO if rest.is_empty() && is_low => Some(Self::Hello(Hello {
                disk: DiskId(u32::try_from(word(0)).ok()?),
                last: Index(word(1)),
                is_unfounded: word(2) == 1,
                plan: word(3),
            })),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_raft::Config;

    const FROM: NodeId = NodeId(1);
    const TO: NodeId = NodeId(3);

    #[test]
    fn every_note_round_trips_through_a_frame() {
        let mark = LogId { term: Term(7), index: Index(900) };
        let mut config = Config::of_voters(NodeSet::of(&[1, 2]), DiskId(5));
        config.auto_leave = true;
        let config = ConfigAt { index: Index(77), config };
        let hello =
            Hello { disk: DiskId(u32::MAX), last: Index(3), is_unfounded: true, plan: u64::MAX };
        let notes = [
            Note::Ask(mark, 65_536),
            Note::Part { mark, offset_bytes: 4, file_bytes: 7, config, bytes: b"abc" },
            Note::Part { mark, offset_bytes: 4, file_bytes: 0, config, bytes: b"" },
            Note::Hello(hello),
            Note::Advert(Advert {
                reads: 3,
                declines_lead: true,
                has_diverged: true,
                digest: (Index(5), u64::MAX),
            }),
            Note::RoundWanted,
            Note::Linger(true),
            Note::Ping {
                number: 9,
                durable: Index(8),
                health: HealthReport::from_words([0x2_0041, 0x4_0000_0008]),
            },
            Note::Pong(Pong {
                number: 9,
                utc: Nanos(u64::MAX),
                poor: NodeSet::of(&[31]),
                clean: NodeSet::of(&[2]),
                rules_max: RulesVersion(3),
                rules_next: RulesVersion(2),
            }),
            Note::Slice(SliceSums { index: Index(5), sums: [u64::MAX, 2, 3, 4] }),
            Note::SnapshotWanted(Index(4)),
            Note::SnapshotOffer(mark),
            Note::LeadWanted(Term(8)),
        ];
        for note in notes {
            let mut frame = note.head(FROM, TO).bytes().to_vec();
            if let Note::Part { bytes, .. } = note {
                frame.extend_from_slice(bytes);
            }
            assert!(Note::is_one(&frame));
            assert_eq!(Note::read(&frame, FROM, TO), Some(note));
            assert_eq!(Note::read(&frame, TO, FROM), None, "it is not from there");
            frame.push(0);
            assert_eq!(Note::read(&frame, FROM, TO), None, "it is longer than it says");
        }
    }

    #[test]
    fn any_bytes_are_read_without_a_panic() {
        bolero::check!().for_each(|bytes: &[u8]| {
            let mut frame = bytes.to_vec();
            if let Some(head) = frame.get_mut(..WORDS_AT) {
                head.fill(0);
                head[..4].copy_from_slice(&[FRAME_VERSION, ASK + bytes[1] % 15, FROM.0, TO.0]);
            }
            let _ = Note::read(&frame, FROM, TO);
        });
    }
}
