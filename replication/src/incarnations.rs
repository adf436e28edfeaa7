//! Recognises a member whose data directory was put back to an older copy, or lost a confirmed
//! write.
//!
//! Each start of a node draws a random *token*, and its vote file keeps the last
//! [`INCARNATIONS_KEPT`]. Each peer's vote file keeps the newest start and token seen of that node,
//! and how far that node's log was committed and durable. An old copy shows in one of three ways:
//!
//! | the node reports | the copy is from |
//! |---|---|
//! | a lower count of starts | before several starts that the peer saw |
//! | another token for the start that the peer saw | before that start, even after restarts |
//! | a shorter log | the same start, or the disk lost a write |
//!
//! The peer *bars* the node, which means that it ignores the node's votes and acknowledgements, and
//! tells it so. The node then renames its disk (takes a new disk id), and the leader adds it as it
//! adds an empty one: as a learner first. A *summary* is a peer's periodic message about its data
//! directory and settings.
//!
//! Inputs -> outputs: peers' summaries -> barred nodes, a new name for this node's disk.
//! Invariants: once a peer's token is known, its election messages count only after its current
//! process has sent a summary.
//! Limits: [`INCARNATIONS_KEPT`], [`WRITE_EVERY_NS`]. A copy that is newer than all that a peer has
//! seen cannot be recognised by that peer.
//! Source: SAFETY 15.

use crate::replicator::Replicator;
use crate::summary::{Fact, Summary};
use gavel_contract::{Peers, TailArchive, VoteStore};
use gavel_raft::limits::{MEMBERS_MAX, NODES_MAX};
use gavel_raft::{Config, DiskId, Incarnation, Input, Message};
use gavel_types::{Index, NodeId, planted};
use zerocopy::little_endian::{U16, U32};
use zerocopy::{FromBytes, FromZeros, Immutable, IntoBytes, KnownLayout};

/// How many of its latest starts a node keeps the random tokens of.
const INCARNATIONS_KEPT: usize = 16;

/// Minimum time between two vote file writes that only record peers' progress.
const WRITE_EVERY_NS: u64 = 1_000_000_000;

/// Stands in for the token of a start by an older build, which drew none.
const UNKNOWN: u16 = 0;
/// Stands in for the token of a start that never wrote the vote file, so that no peer has seen it.
const SILENT: u16 = 1;

/// The lowest random disk id. Lower ids are assigned explicitly.
const FIRST_DRAWN: u32 = 1_024;

/// The tokens of a node's recent starts, indexed by incarnation modulo the length.
pub(crate) type Tokens = [u16; INCARNATIONS_KEPT];

/// Derives a disk id from a random number.
#[must_use]
pub fn drawn_disk(random: u64) -> DiskId {
    DiskId(FIRST_DRAWN + random as u32 % (u32::MAX - FIRST_DRAWN))
}

/// What is known of one peer's disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Known {
    disk: DiskId,
    /// The low bits of the peer's newest start count, and the token of that start.
    life: u16,
    token: u16,
    kept: Index,
}

/// The part of the vote file after the membership. Older builds neither read nor keep it.
#[derive(Clone, Copy, FromBytes, IntoBytes, Immutable, KnownLayout)]
#[repr(C)]
pub(crate) struct StoredIncarnations {
    incarnation: U32,
    tokens: [U16; INCARNATIONS_KEPT],
    /// A bit for each node in `peers`, which is sorted by node id. Disk ids are in the membership.
    nodes: U32,
    peers: [StoredPeer; MEMBERS_MAX - 1],
}

#[derive(Clone, Copy, FromBytes, IntoBytes, Immutable, KnownLayout)]
#[repr(C)]
pub(crate) struct StoredPeer {
    life: U16,
    token: U16,
    /// The peer's committed and durable index; an index has only 48 bits.
    kept: [u8; 6],
}

/// This node's tokens, and what it knows of its peers' disks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Incarnations {
    incarnation: u32,
    tokens: Tokens,
    known: [Known; NODES_MAX],
    /// The random state from which this node's next disk id is drawn.
    random: u64,
}

impl Incarnations {
    /// Loads the known tokens, and draws one for the new start `life`. `stored` holds the vote
    /// file's [`StoredIncarnations`], if any, and `config` is that file's membership.
    pub(crate) fn begin(stored: &[u8], config: &Config, life: Incarnation, seed: u64) -> Self {
        let random = mix(seed);
        let known = [Known::default(); NODES_MAX];
        let mut incarnations =
            Self { incarnation: life.0, tokens: [UNKNOWN; INCARNATIONS_KEPT], known, random };
        if let Ok((stored, _)) = StoredIncarnations::ref_from_prefix(stored) {
            incarnations.tokens = stored.tokens.map(U16::get);
            let silent =
                (stored.incarnation.get().saturating_add(1)..life.0).take(INCARNATIONS_KEPT);
            silent.for_each(|life| incarnations.tokens[life as usize % INCARNATIONS_KEPT] = SILENT);
            let nodes = gavel_raft::NodeSet::from_word(stored.nodes.get());
            for (node, peer) in nodes.iter().zip(&stored.peers) {
                let kept = peer.kept.iter().rev().fold(0, |all, byte| all << 8 | u64::from(*byte));
                let life = peer.life.get();
                let token = peer.token.get();
                incarnations.known[usize::from(node.0)] =
                    Known { disk: config.disk_of(node), life, token, kept: Index(kept) };
            }
        }
        incarnations.tokens[life.0 as usize % INCARNATIONS_KEPT] = (random as u16).max(SILENT + 1);
        incarnations
    }

    /// Encodes the tokens and peer data for a vote file with this configuration.
    pub(crate) fn stored(&self, config: &Config) -> StoredIncarnations {
        let mut stored = StoredIncarnations::new_zeroed();
        stored.incarnation = self.incarnation.into();
        stored.tokens = self.tokens.map(U16::new);
        let known = config.members().iter().map(|it| (it, self.of(it, config.disk_of(it))));
        let known = known.filter_map(|(node, known)| Some((node, known?)));
        for ((node, known), place) in known.zip(&mut stored.peers) {
            stored.nodes |= 1 << node.0;
            place.life = known.life.into();
            place.token = known.token.into();
            place.kept.copy_from_slice(&known.kept.0.to_le_bytes()[..6]);
        }
        stored
    }

    /// A planted bug: nothing is known of the peers.
    #[cfg(feature = "mutate")]
    pub(crate) fn forget_peers(&mut self) {
        self.known = [Known::default(); NODES_MAX];
    }

    pub(crate) fn tokens(&self) -> Tokens {
        self.tokens
    }

    fn of(&self, node: NodeId, disk: DiskId) -> Option<&Known> {
        self.known.get(usize::from(node.0)).filter(|it| it.disk == disk && disk != DiskId::NONE)
    }

    /// True if `node`'s summary shows an old copy, in one of the three ways in the module's table.
    fn is_old_copy(&self, node: NodeId, summary: &Summary) -> bool {
        let Some(known) = self.of(node, DiskId(summary.disk)) else { return false };
        let starts_since = (summary.incarnation as u16).wrapping_sub(known.life) as i16;
        let token = summary.tokens[usize::from(known.life) % INCARNATIONS_KEPT];
        let is_other_life =
            starts_since < INCARNATIONS_KEPT as i16 && token != known.token && token != UNKNOWN;
        starts_since < 0 || is_other_life || summary.held < known.kept.0
    }

    /// Records a summary that passed the check for old copies. True if its incarnation is new.
    fn note(&mut self, node: NodeId, summary: &Summary) -> bool {
        let disk = DiskId(summary.disk);
        let life = summary.incarnation as u16;
        let before = self.of(node, disk).copied();
        let kept = before.map_or(Index(0), |it| it.kept).max(Index(summary.kept));
        let token = summary.tokens[usize::from(life) % INCARNATIONS_KEPT];
        self.known[usize::from(node.0)] = Known { disk, life, token, kept };
        before.is_none_or(|it| it.life != life)
    }

    fn next_disk(&mut self) -> DiskId {
        self.random = mix(self.random);
        drawn_disk(self.random)
    }
}

/// One step of SplitMix64: seeds that differ in one bit give unrelated tokens.
fn mix(word: u64) -> u64 {
    gavel_types::Random::new(word).word()
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// True if an election message must be ignored, because its sender's process has not sent a
    /// summary yet.
    pub(crate) fn is_unchecked(&self, msg: &Message) -> bool {
        self.votes.incarnations.of(msg.from, msg.disk).is_some()
            && self.summaries.of(msg.from).is_none_or(|it| it.incarnation != msg.incarnation.0)
    }

    /// Bars a member whose data directory is an old copy, and notes the progress of any other.
    pub(crate) fn check_life(&mut self, from: NodeId, summary: &Summary) {
        let is_member = self.raft.config().disk_of(from) == DiskId(summary.disk);
        if !is_member || self.raft.hard_state().barred.has(from) {
            return;
        }
        let is_old = summary.incarnation < self.life_of(from).0
            || self.votes.incarnations.is_old_copy(from, summary);
        if is_old && !planted!(self, OldCopyTrusted) {
            self.step(Input::Bar(from));
            self.summaries.on_peer_up(from);
        } else if self.votes.incarnations.note(from, summary) {
            self.store_incarnations();
        }
    }

    /// Takes a new disk id if the summary's sender bars the current one, or is a leader whose newer
    /// membership lists another disk id for this node.
    pub(crate) fn check_own_disk(&mut self, summary: &Summary) {
        let own = self.raft.disk();
        let counted = DiskId(summary.your_disk);
        let is_replaced = summary.says(Fact::Leads)
            && ![own, DiskId::NONE].contains(&counted)
            && self.raft.config().disk_of(self.raft.id()) == own
            && summary.config > self.raft.config_at().index.0;
        if (summary.says(Fact::BarsYou) && counted == own) || is_replaced {
            self.rename_disk();
        }
    }

    /// Renames this node's disk if it is barred, and stores peers' progress. Called once per
    /// heartbeat interval.
    pub(crate) fn check_incarnations(&mut self) {
        let own = self.raft.id();
        // A leader of an older build reports barred nodes only in its heartbeats.
        let is_barred = self.raft.hard_state().barred.has(own);
        if is_barred && self.raft.config().disk_of(own) == self.raft.disk() {
            self.rename_disk();
        }
        if self.mono.since(self.incarnations_stored_at) >= WRITE_EVERY_NS
            && self.must_store_incarnations()
        {
            self.votes.write_in_background(self.raft.hard_state(), self.exposed_terms);
        }
    }

    pub(crate) fn store_incarnations(&mut self) {
        if self.must_store_incarnations() {
            self.votes.write_again(self.raft.hard_state(), self.exposed_terms);
        }
    }

    /// True if the vote file's data on peers is out of date. False on a full disk, because a failed
    /// write of the vote file ends the process.
    fn must_store_incarnations(&mut self) -> bool {
        self.incarnations_stored_at = self.mono;
        self.votes.have_incarnations_changed() && !self.fitness.is_disk_full
    }

    fn rename_disk(&mut self) {
        if planted!(self, OldCopyStaysBarred) || self.raft.is_superseded() {
            return;
        }
        let disk = self.votes.incarnations.next_disk();
        self.step(Input::RenameDisk(disk));
        self.votes.rename_disk(disk, self.raft.hard_state(), self.exposed_terms);
        self.counts.disks_renamed += 1;
        self.history.renamed_at = Some(self.mono);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_raft::NodeSet;

    const PEER: NodeId = NodeId(2);

    fn config() -> Config {
        Config::of_voters(NodeSet::of(&[1, 2, 31]), DiskId(7))
    }

    /// The state of the same data directory `starts` starts later.
    fn restarted(incarnations: &Incarnations, starts: u32, seed: u64) -> Incarnations {
        let life = Incarnation(incarnations.incarnation + starts);
        Incarnations::begin(incarnations.stored(&config()).as_bytes(), &config(), life, seed)
    }

    fn summary(incarnations: &Incarnations, held: u64) -> Summary {
        let mut summary = Summary::default();
        summary.disk = 7;
        summary.incarnation = incarnations.incarnation;
        summary.tokens = incarnations.tokens;
        summary.held = held;
        summary.kept = held;
        summary
    }

    /// Returns a data directory's backup image, its state one start later, and a peer that has seen
    /// that start and was restarted since.
    fn image_and_witness() -> (Incarnations, Incarnations, Incarnations) {
        let image = Incarnations::begin(&[], &config(), Incarnation(65_535), 1);
        let later = restarted(&image, 1, 2);
        let mut witness = Incarnations::begin(&[], &config(), Incarnation(1), 3);
        assert!(witness.note(PEER, &summary(&later, 1 << 40)));
        (image, later, restarted(&witness, 1, 4))
    }

    // SAFETY 15: an old copy is recognised by its tokens, however often it is started.
    #[test]
    fn an_old_image_is_recognised_after_both_nodes_restarted() {
        let (image, _, witness) = image_and_witness();
        let mut copy = image.clone();
        for start in 0..INCARNATIONS_KEPT as u64 {
            copy = restarted(&copy, 1, 10 + start);
            assert!(witness.is_old_copy(PEER, &summary(&copy, 1 << 40)), "start {start}");
        }
        let crashed_early = restarted(&image, 3, 9);
        assert!(witness.is_old_copy(PEER, &summary(&crashed_early, 1 << 40)));
    }

    #[test]
    fn a_current_directory_is_not_an_old_copy_unless_its_log_is_shorter() {
        let (_, mut later, witness) = image_and_witness();
        for start in 0..3 * INCARNATIONS_KEPT as u64 {
            assert!(!witness.is_old_copy(PEER, &summary(&later, 1 << 40)), "start {start}");
            assert!(witness.is_old_copy(PEER, &summary(&later, (1 << 40) - 1)));
            later = restarted(&later, 1 + start as u32 % 2, 10 + start);
        }
    }

    #[test]
    fn a_build_without_tokens_in_between_and_another_disk_are_not_suspected() {
        let (image, later, witness) = image_and_witness();
        let upgraded_again =
            Incarnations::begin(&[], &config(), Incarnation(later.incarnation + 2), 5);
        assert!(!witness.is_old_copy(PEER, &summary(&upgraded_again, 1 << 40)));
        let mut other = summary(&image, 0);
        other.disk = 8;
        assert!(!witness.is_old_copy(PEER, &other));
    }
}
