//! A member's search for the history that it lacks: whom it asks, and when it stops lacking.
//!
//! Invariants: a member lacks until it has everything, or every other member has *denied* having
//! more. Silence is no denial. One member is asked for as long as it gives.
//! Limits: [`PATIENCE_NS`], [`CLIENT_WAIT_NS`], [`ASK_AGAIN_NS`], [`BRIEF_NS`].
//! Not here: what is asked (history_copy_protocol.rs).

use gavel_raft::NodeSet;
use gavel_types::{Index, Nanos, NodeId};

/// A search that gets nothing for this long counts as waiting.
const PATIENCE_NS: u64 = 5_000_000_000;
/// After this long, clients are told that the reports are lost: one that waits cannot cancel.
const CLIENT_WAIT_NS: u64 = 30_000_000_000;
/// Denials are forgotten after this long, because a member may have regained something.
const ASK_AGAIN_NS: u64 = 20_000_000_000;
/// A fetch that ends within this time is not worth a change of the primary.
const BRIEF_NS: u64 = 1_000_000_000;

/// Whether a member has the stored reports and trades that it should have.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum HistoryStage {
    /// It has all that its bounds allow and that any member has.
    #[default]
    Whole,
    Fetching,
    /// It lacks some, and these members have not said whether they have them.
    Waiting(NodeSet),
}

#[derive(Debug)]
pub(super) struct Search {
    /// All that is lacking was made by this record.
    pub(super) as_of: Index,
    /// The first session slot that the current member is asked about.
    pub(super) slot: u32,
    /// The first slot that did not fit into the last request.
    pub(super) next_slot: Option<u32>,
    pub(super) has_fetched: bool,
    /// The member whose answer is awaited.
    pub(super) asked: Option<NodeId>,
    /// The lowest id that may be asked next, until all have had their turn.
    turn: u8,
    peers: NodeSet,
    denied: NodeSet,
    /// The members that ran a release without the transfer when they were last asked.
    outdated: NodeSet,
    /// Only such members were left to ask, and none has given anything since.
    awaits_upgrade: bool,
    /// All members have denied once, and none has given anything since.
    is_settled: bool,
    began: Nanos,
    /// When a request first failed after the last progress.
    stuck_at: Option<Nanos>,
    denied_at: Nanos,
}

impl Search {
    pub(super) fn new(as_of: Index, now: Nanos) -> Self {
        Self {
            as_of,
            slot: 0,
            next_slot: None,
            has_fetched: false,
            asked: None,
            turn: 0,
            peers: NodeSet::EMPTY,
            denied: NodeSet::EMPTY,
            outdated: NodeSet::EMPTY,
            awaits_upgrade: false,
            is_settled: false,
            began: now,
            stuck_at: None,
            denied_at: now,
        }
    }

    pub(super) fn stage(&self, now: Nanos) -> HistoryStage {
        if self.is_settled {
            HistoryStage::Whole
        } else if !self.awaits_upgrade && self.stuck_at.is_none_or(|at| now.since(at) < PATIENCE_NS)
        {
            HistoryStage::Fetching
        } else {
            HistoryStage::Waiting(self.peers.without(self.denied))
        }
    }

    /// True if clients must no longer wait for this search.
    pub(super) fn is_overdue(&self, now: Nanos) -> bool {
        self.awaits_upgrade || self.stuck_at.is_some_and(|at| now.since(at) >= CLIENT_WAIT_NS)
    }

    /// True if another member has shown that it has more, and so is the better primary.
    pub(super) fn should_not_lead(&self, now: Nanos) -> bool {
        self.has_fetched
            && self.stage(now) == HistoryStage::Fetching
            && now.since(self.began) >= BRIEF_NS
    }

    /// False if [`Search::choose`] has nobody to ask.
    pub(super) fn is_due(&self, now: Nanos) -> bool {
        !self.is_settled
            || !self.peers.without(self.denied).is_empty()
            || now.since(self.denied_at) >= ASK_AGAIN_NS
    }

    /// The member to ask next, of the other members that hold data.
    pub(super) fn choose(&mut self, peers: NodeSet, now: Nanos) -> Option<NodeId> {
        if now.since(self.denied_at) >= ASK_AGAIN_NS {
            self.denied = NodeSet::EMPTY;
            self.denied_at = now;
        }
        let open = peers.without(self.denied);
        self.peers = peers;
        self.is_settled |= open.is_empty();
        self.awaits_upgrade |= !self.is_settled && open.without(self.outdated).is_empty();
        self.asked = open.iter().find(|node| node.0 >= self.turn).or(open.iter().next());
        let node = self.asked?;
        if node.0 != self.turn {
            self.turn = node.0;
            self.slot = 0;
        }
        Some(node)
    }

    /// Notes that the asked member cannot answer until it is upgraded.
    pub(super) fn hear_outdated(&mut self, now: Nanos) {
        let Some(node) = self.asked else { return };
        self.hear(None, now);
        self.outdated.insert(node);
    }

    /// Notes how many needed bytes the asked member gave; `None` if it gave no usable answer.
    pub(super) fn hear(&mut self, taken: Option<u64>, now: Nanos) {
        let Some(node) = self.asked.take() else { return };
        self.outdated = self.outdated.without(NodeSet::one(node));
        match (taken, self.next_slot) {
            (Some(1..), _) => {
                if self.stage(now) != HistoryStage::Fetching {
                    self.began = now;
                }
                self.has_fetched = true;
                self.is_settled = false;
                self.stuck_at = None;
                self.awaits_upgrade = false;
            }
            (Some(0), Some(slot)) => self.slot = slot,
            // A settled search tries a silent member once in each round.
            (None, _) if !self.is_settled => {
                self.turn = node.0 + 1;
                self.slot = 0;
                self.stuck_at.get_or_insert(now);
            }
            _ => {
                self.denied.insert(node);
                self.denied_at = now;
                self.slot = 0;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_lacks_until_all_others_have_denied_or_are_removed() {
        let both = NodeSet::of(&[2, 3]);
        let late = Nanos(PATIENCE_NS);
        let mut search = Search::new(Index(9), Nanos(0));
        assert_eq!(search.stage(late), HistoryStage::Fetching, "nobody was asked yet");
        for (node, taken) in [(2, None), (3, Some(7)), (3, Some(0)), (2, None), (2, None)] {
            assert_eq!(search.choose(both, Nanos(0)), Some(NodeId(node)));
            search.hear(taken, Nanos(0));
        }
        let shuns = [0, BRIEF_NS, PATIENCE_NS].map(|ns| search.should_not_lead(Nanos(ns)));
        assert_eq!(shuns, [false, true, false]);
        assert_eq!(search.stage(late), HistoryStage::Waiting(NodeSet::of(&[2])));
        assert_eq!(search.choose(NodeSet::of(&[3]), late), None);
        assert_eq!((search.stage(late), search.is_due(late)), (HistoryStage::Whole, false));
        let again = Nanos(ASK_AGAIN_NS);
        assert!(search.is_due(again) && search.choose(both, again).is_some());
        assert_eq!(search.stage(again), HistoryStage::Whole);
        search.hear(Some(1), again);
        assert_eq!(search.stage(again), HistoryStage::Fetching);
    }

    #[test]
    fn no_client_waits_for_a_member_of_an_older_release_but_the_lack_stays() {
        let both = NodeSet::of(&[2, 3]);
        let now = Nanos(0);
        let mut search = Search::new(Index(9), now);
        let state = |search: &Search| (search.stage(now), search.is_overdue(now));
        assert_eq!(search.choose(both, now), Some(NodeId(2)));
        search.hear_outdated(now);
        assert_eq!(search.choose(both, now), Some(NodeId(3)));
        assert_eq!(state(&search), (HistoryStage::Fetching, false));
        search.hear(Some(0), now);
        assert_eq!(search.choose(both, now), Some(NodeId(2)));
        assert_eq!(state(&search), (HistoryStage::Waiting(NodeSet::of(&[2])), true));
        search.hear(Some(7), now);
        assert_eq!(search.choose(both, now), Some(NodeId(2)));
        assert_eq!(state(&search), (HistoryStage::Fetching, false));
    }
}
