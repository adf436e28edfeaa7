//! Every node pings every other, to learn whose clock is wrong and who is hard to reach.
//!
//! Heartbeats cannot tell: they pass only between the leader and a standby, and either end may be
//! at fault. A node takes the blame only if a majority of the voters agrees against it.
//!
//! Inputs -> outputs: answers, and their absence -> verdicts on this node; each peer's durable
//! index and health.
//! Invariants: network delay never counts as a clock error; a silent peer does not count.
//! Limits: the constants below.
//! Not here: what follows from a verdict (fitness.rs).
//! Source: SAFETY 14, 21.

use crate::duty_faults::DutyFaults;
use crate::health::HealthReport;
use crate::notes::{Note, Pong};
use crate::replicator::Replicator;
use core::cmp::Ordering;
use gavel_contract::{Lane, Peers, TailArchive, VoteStore};
use gavel_raft::limits::NODES_MAX;
use gavel_raft::{Config, NodeSet};
use gavel_types::{Index, Nanos, NodeId};

/// Heartbeats between two pings. An answer that takes longer is missed.
pub(crate) const PING_HEARTBEATS: u64 = 4;
/// Pings of one period. The last sixteen periods count.
const PERIOD_PINGS: u64 = 16;
/// A link is poor if the peer missed some pings in at least `POOR_PERIODS` periods, and good if it
/// did so in at most `CLEAN_PERIODS`. One long pause affects two periods.
const POOR_PERIODS: u32 = 10;
const CLEAN_PERIODS: u32 = 2;
/// Answers in a row that must agree about the clocks.
const CLOCK_SAMPLES: u32 = 3;
/// A peer that has ever answered within this time is on the local network (ns).
const NEAR_NS: u64 = 1_000_000;

/// What is known of one peer since it connected.
#[derive(Clone, Copy, Debug, Default)]
struct Link {
    /// The newest ping that the peer answered in time.
    timely: u64,
    /// The peer's newest answer, however late: a learner may be far away.
    latest: Option<Pong>,
    /// Answers in this period.
    answered: u64,
    /// A bit for each period in which it answered some pings and missed others.
    spoiled: u16,
    /// Whether the peer's clock is ahead, behind or within the bound, and for how many answers in a
    /// row.
    clock: Option<(Ordering, u32)>,
    /// What the peer's last ping said.
    health: HealthReport,
    is_near: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Pings {
    links: [Link; NODES_MAX],
    /// How far each peer's log was durable when it last said so.
    durable: [Index; NODES_MAX],
    heartbeats: u64,
    /// The newest ping, and UTC before it left.
    number: u64,
    sent_utc: Nanos,
    /// The faults that the newest ping has told.
    sent_faults: DutyFaults,
    offset_max_ns: u64,
}

impl Pings {
    pub(crate) fn new(offset_max_ns: u64) -> Self {
        Self { offset_max_ns, ..Self::default() }
    }

    pub(crate) fn forget(&mut self, node: NodeId) {
        self.links[usize::from(node.0)] = Link::default();
    }

    /// A peer's newest answer, unless it has been silent for a period.
    pub(crate) fn pong(&self, node: NodeId) -> Option<Pong> {
        let pong = self.links[usize::from(node.0)].latest;
        pong.filter(|pong| self.number - pong.number <= PERIOD_PINGS)
    }

    /// True if the peer is on the local network.
    pub(crate) fn is_near(&self, node: NodeId) -> bool {
        self.links[usize::from(node.0)].is_near
    }

    pub(crate) fn durable(&self, node: NodeId) -> Index {
        self.durable[usize::from(node.0)]
    }

    /// What a peer says of its health, unless it is silent.
    pub(crate) fn health(&self, node: NodeId) -> Option<HealthReport> {
        self.pong(node).map(|_| self.links[usize::from(node.0)].health)
    }

    /// The peers in `among` that answer pings, and whose reports satisfy `matches`.
    pub(crate) fn reporting(
        &self,
        among: NodeSet,
        matches: impl Fn(HealthReport) -> bool,
    ) -> NodeSet {
        self.matching(among, |link, _| matches(link.health))
    }

    /// The peers in `among` whose clocks are beyond the bound from this node's.
    pub(crate) fn with_other_clock(&self, among: NodeSet) -> NodeSet {
        let differs = |(side, samples)| side != Ordering::Equal && samples >= CLOCK_SAMPLES;
        self.matching(among, |link, _| link.clock.is_some_and(differs))
    }

    fn begin(&mut self, utc: Nanos) {
        if self.number.is_multiple_of(PERIOD_PINGS) {
            for link in &mut self.links {
                let is_spoiled = (1..PERIOD_PINGS).contains(&core::mem::take(&mut link.answered));
                link.spoiled = link.spoiled << 1 | u16::from(is_spoiled);
            }
        }
        self.number += 1;
        self.sent_utc = utc;
    }

    pub(crate) fn hear(&mut self, from: NodeId, pong: Pong, utc: Nanos) {
        let link = &mut self.links[usize::from(from.0)];
        link.latest = Some(pong).filter(|it| it.number <= self.number).or(link.latest);
        if pong.number != self.number || link.timely == pong.number {
            return;
        }
        // A correct peer clock shows a time between the sending of the ping and now.
        let side = match self.offset_max_ns {
            0 => Ordering::Equal,
            most if pong.utc.0 > utc.0.saturating_add(most) => Ordering::Greater,
            most if pong.utc.0 < self.sent_utc.0.saturating_sub(most) => Ordering::Less,
            _ => Ordering::Equal,
        };
        let before = link.clock.filter(|(before, _)| *before == side).map_or(0, |it| it.1);
        link.timely = pong.number;
        link.clock = Some((side, before.saturating_add(1)));
        link.answered += 1;
        link.is_near |= utc.since(self.sent_utc) <= NEAR_NS;
    }

    /// The peers in `among` that answer pings and satisfy `matches`.
    fn matching(&self, among: NodeSet, matches: impl Fn(&Link, Pong) -> bool) -> NodeSet {
        let link = |node: NodeId| &self.links[usize::from(node.0)];
        among.filter(|node| self.pong(node).is_some_and(|it| matches(link(node), it)))
    }

    fn poor_and_clean(&self, among: NodeSet) -> (NodeSet, NodeSet) {
        let poor = self.matching(among, |link, _| link.spoiled.count_ones() >= POOR_PERIODS);
        (poor, self.matching(among, |link, _| link.spoiled.count_ones() <= CLEAN_PERIODS))
    }

    /// True if this node's clock is beyond the bound from the voters' median.
    pub(crate) fn is_clock_off(&self, config: &Config) -> bool {
        [Ordering::Less, Ordering::Greater].into_iter().any(|side| {
            let agrees = |clock: (Ordering, u32)| clock.0 == side && clock.1 >= CLOCK_SAMPLES;
            let against = self.matching(config.voters, |link, _| link.clock.is_some_and(agrees));
            !against.is_empty() && config.is_quorum(against)
        })
    }

    /// True if enough voters answer to show that this node's clock is within the bound.
    pub(crate) fn is_clock_right(&self, own: NodeId, config: &Config) -> bool {
        [Ordering::Less, Ordering::Greater].into_iter().all(|side| {
            let differs = |link: &Link, _| link.clock.is_some_and(|clock| clock.0 != side);
            config.is_quorum(self.matching(config.voters, differs).or(NodeSet::one(own)))
        })
    }

    /// True if a majority reaches this node poorly, and each other well.
    pub(crate) fn is_hard_to_reach(&self, own: NodeId, config: &Config) -> bool {
        let blames = |_: &Link, pong: Pong| {
            pong.poor.has(own)
                && 2 * (pong.clean.and(config.voters).len() + 1) > config.voters.len()
        };
        let against = self.matching(config.voters, blames);
        !against.is_empty() && config.is_quorum(against)
    }
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// Pings all peers every `PING_HEARTBEATS` calls, and then returns true. Called once per
    /// heartbeat interval.
    pub(crate) fn ping(&mut self) -> bool {
        self.pings.heartbeats += 1;
        if !self.pings.heartbeats.is_multiple_of(PING_HEARTBEATS) {
            return false;
        }
        self.pings.begin(self.utc);
        let durable = self.raft.durable().index.min(self.raft.commit());
        let note = Note::Ping { number: self.pings.number, durable, health: self.health.own };
        // A change of faults must not be lost, or the leader might hand over to this node.
        let faults = self.health.own.found.faults;
        let is_news = core::mem::replace(&mut self.pings.sent_faults, faults) != faults;
        let lane = if is_news { Lane::Stream } else { Lane::Datagram };
        for node in self.dialled().and(self.builds.advertised()).iter() {
            self.peers.send(node, lane, note.head(self.raft.id(), node).bytes(), &[]);
        }
        true
    }

    pub(crate) fn on_ping(
        &mut self,
        from: NodeId,
        number: u64,
        durable: Index,
        health: HealthReport,
    ) {
        self.pings.links[usize::from(from.0)].health = health;
        self.pings.durable[usize::from(from.0)] = durable;
        let (poor, clean) = self.pings.poor_and_clean(self.raft.config().voters);
        let rules_max = self.versions.newest();
        let rules_next = self.versions.next();
        let pong = Pong { number, utc: self.utc, poor, clean, rules_max, rules_next };
        let head = Note::Pong(pong).head(self.raft.id(), from);
        self.peers.send(from, Lane::Datagram, head.bytes(), &[]);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_raft::DiskId;

    const SECOND: u64 = 1_000_000_000;

    /// Three nodes ping each other. Returns which of them ever find their own clock wrong, and
    /// which ever find themselves hard to reach.
    fn verdicts(
        clocks_s: [u64; 3],
        delay_s: u64,
        is_lost: impl Fn(u64, usize, usize) -> bool,
    ) -> [[bool; 3]; 2] {
        let config = Config::of_voters(NodeSet::of(&[1, 2, 3]), DiskId(1));
        let mut nodes = [SECOND / 2; 3].map(Pings::new);
        let mut blamed = [[false; 3]; 2];
        let utc = |at: usize, later_s| Nanos((clocks_s[at] + later_s) * SECOND);
        for (number, at) in (1..600).flat_map(|number| [0, 1, 2].map(|at| (number, at))) {
            nodes[at].begin(utc(at, 0));
            for to in (0..3).filter(|to| *to != at && !is_lost(number, at, *to)) {
                let (poor, clean) = nodes[to].poor_and_clean(config.voters);
                let pong = Pong { number, utc: utc(to, 0), poor, clean, ..Pong::default() };
                nodes[at].hear(NodeId(to as u8 + 1), pong, utc(at, delay_s));
            }
            blamed[0][at] |= nodes[at].is_clock_off(&config);
            blamed[1][at] |= nodes[at].is_hard_to_reach(NodeId(at as u8 + 1), &config);
        }
        blamed
    }

    #[test]
    fn a_clock_is_judged_by_the_median_and_not_by_delay() {
        let off = |clocks_s, delay_s| verdicts(clocks_s, delay_s, |_, _, _| false)[0];
        assert_eq!(off([9, 5, 5], 0), [true, false, false]);
        assert_eq!(off([1, 5, 9], 0), [true, false, true]);
        assert_eq!(off([5, 5, 5], 3), [false; 3]);
    }

    #[test]
    fn a_late_pong_is_kept_and_a_disagreeing_peer_does_not_confirm_the_clock() {
        let mut pings = Pings::new(SECOND);
        let peer = NodeId(2);
        let config = Config::of_voters(NodeSet::of(&[1, 2, 3]), DiskId(1));
        for (number, utc_s, is_right) in [(0, 0, false), (2, 9, false), (3, 0, true)] {
            pings.begin(Nanos(0));
            let pong = Pong { number, utc: Nanos(utc_s * SECOND), ..Pong::default() };
            pings.hear(peer, pong, Nanos(0));
            assert_eq!(pings.pong(peer), Some(pong));
            assert_eq!(pings.is_clock_right(NodeId(1), &config), is_right);
        }
    }

    #[test]
    fn two_nodes_find_that_their_clocks_differ_although_neither_is_blamed() {
        let mut pings = Pings::new(SECOND);
        let config = Config::of_voters(NodeSet::of(&[1, 2]), DiskId(1));
        for number in 1..=CLOCK_SAMPLES.into() {
            assert!(pings.with_other_clock(config.voters).is_empty());
            pings.begin(Nanos(0));
            let pong = Pong { number, utc: Nanos(9 * SECOND), ..Pong::default() };
            pings.hear(NodeId(2), pong, Nanos(0));
        }
        assert_eq!(pings.with_other_clock(config.voters), NodeSet::of(&[2]));
        assert!(!pings.is_clock_off(&config));
    }

    #[test]
    fn only_lasting_loss_on_all_links_of_one_node_is_its_fault() {
        let blamed = |is_lost: fn(u64, usize, usize) -> bool| verdicts([5; 3], 0, is_lost)[1];
        assert_eq!(blamed(|n, from, to| n % 10 == 0 && from * to == 0), [true, false, false]);
        assert_eq!(blamed(|n, from, to| n % 10 == 0 && from + to == 1), [false; 3], "one link");
        assert_eq!(blamed(|n, _, _| n % 10 == 0), [false; 3], "no node would do better");
        assert_eq!(blamed(|n, _, to| (99..400).contains(&n) && to == 0), [false; 3], "one pause");
    }
}
