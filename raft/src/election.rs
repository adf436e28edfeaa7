//! Elections: timeouts, granting votes and counting them.
//!
//! Invariants: one vote a term, durable before it is sent or counted; a node whose log is behind a
//! majority's is never elected; a voter that hears a leader does not help to depose it.
//! Not here: what a leader does first (lead.rs); the lease (lease.rs).
//! Source: Raft 5.2, 5.4.1; Thesis 4.2.3, 9.6.

use crate::config::Config;
use crate::limits::PRIORITY_MAX;
use crate::message::Body;
use crate::port::{Dropped, Output, Refusal, Role};
use crate::raft::Raft;
use crate::set::NodeSet;
use gavel_types::{LogId, NodeId, Term, planted};

/// A node that lost its leader repeats its vote request after this many `suspect_step_ns`, doubling
/// up to a timeout: the others may not have noticed the loss the first time.
const ASK_AGAIN_STEPS: u64 = 8;

/// With [`crate::Options::ticks_often`], followers' timeouts differ by at most a timeout divided by
/// this. The pre-vote breaks ties between them, so the random spread can be small.
const SPREAD_PART: u64 = 16;

impl Raft {
    pub(crate) fn on_tick(&mut self, out: &mut Output) {
        if self.options.ticks_often {
            self.election_timeout.tick(self.now, &self.options.timing);
        }
        match self.role {
            Role::Leader => self.tick_leader(out),
            _ => self.tick_election(out),
        }
    }

    /// True if a silence of this length does not count yet, because this host has just been paused.
    pub(crate) fn excuses(&self, silent_ns: u64) -> bool {
        self.election_timeout.excuses(silent_ns, self.now, &self.options.timing)
    }

    /// Restarts the election timer. Raft 5.2: drawn anew each time, from one to two timeouts.
    pub(crate) fn draw_timeout(&mut self) {
        let timing = self.options.timing;
        let below_highest = u64::from(PRIORITY_MAX - self.options.priority);
        self.waits_since = self.now;
        self.drawn_for_ns = self.election_timeout_ns();
        let part = if self.options.ticks_often && self.leader.is_some() { SPREAD_PART } else { 1 };
        self.waits_ns = self.drawn_for_ns
            + self.random.below(self.drawn_for_ns / part)
            + below_highest * timing.priority_step_ns;
    }

    /// True if this voter must refuse votes: it has recently heard from a leader (Thesis 4.2.3), or
    /// may have done so before it restarted.
    pub(crate) fn is_promised(&self) -> bool {
        // SAFETY 26: votes are refused for one election timeout, which has not changed since the
        // leader's last message.
        let lasts_ns = self.election_timeout_ns();
        let hears = self.heard.is_some_and(|heard| self.now.least_since(heard) < lasts_ns);
        self.options.check_quorum && (self.role == Role::Leader || hears)
    }

    /// True if this node is a voter in the newest committed configuration or a later one.
    ///
    /// Thesis 4.2.2: a node that the newest configuration leaves out still campaigns until that is
    /// committed: it may be the only node with the newest entries.
    fn has_voice(&self) -> bool {
        let id = self.options.id;
        let votes =
            |config: &Config| config.all_voters().has(id) && config.disk_of(id) == self.disk;
        let newest_first = || self.configs.iter().rev();
        let undecided = newest_first().take_while(|at| at.index > self.commit).count();
        newest_first().take(undecided + 1).any(|at| votes(&at.config))
    }

    /// The set of this node if it is a voter in the configuration in force; else empty.
    fn own_voice(&self) -> NodeSet {
        if self.is_voter() { NodeSet::one(self.options.id) } else { NodeSet::EMPTY }
    }

    /// SAFETY 15: true if this node knows that its votes are ignored because it lost durable state.
    fn is_barred(&self) -> bool {
        self.hard.barred.has(self.options.id)
    }

    /// Why this node may not campaign, if it may not.
    pub(crate) fn cannot_campaign(&self) -> Option<Refusal> {
        let is_witness = self.config().witnesses.has(self.options.id);
        let may_lead = self.is_fit && !self.is_unsure() && !self.is_barred();
        let may = self.has_voice() && !is_witness && may_lead;
        (!may).then_some(Refusal::CannotLead)
    }

    pub(crate) fn on_campaign(&mut self, out: &mut Output) {
        out.refused = self.cannot_campaign();
        if self.role != Role::Leader && out.refused.is_none() {
            self.campaign(out);
        }
    }

    pub(crate) fn tick_election(&mut self, out: &mut Output) {
        self.expire_reads(out);
        let waited_ns = self.now.least_since(self.waits_since);
        if waited_ns < self.waits_ns {
            return;
        }
        if self.options.ticks_often && self.heard.is_some() {
            if self.excuses(waited_ns) {
                return;
            }
            // Ask again soon: a voter that heard from the leader a little later may still refuse.
            self.asks_again_ns = ASK_AGAIN_STEPS * self.options.timing.suspect_step_ns;
        }
        self.draw_timeout();
        if self.cannot_campaign().is_none() {
            self.campaign(out);
        }
    }

    /// A node is suspected dead. If it was the leader, campaign without waiting for the timeout.
    pub(crate) fn on_suspect(&mut self, node: NodeId, out: &mut Output) {
        if self.role == Role::Follower && self.leader == Some(node) {
            self.lose(node, 0);
            self.tick_election(out);
        }
    }

    /// The leader may be lost: stickiness ends (Thesis 4.2.3), and followers campaign after
    /// `after_ns`. They are staggered, preferred nodes first, so that they do not split the vote.
    pub(crate) fn lose(&mut self, leader: NodeId, after_ns: u64) {
        self.heard = None;
        if self.role != Role::Follower || self.leader != Some(leader) {
            return;
        }
        let others = self.config().all_voters().without(NodeSet::one(leader));
        let rank = others.iter().take_while(|other| *other != self.options.id).count() as u64;
        let below_highest = u64::from(PRIORITY_MAX - self.options.priority);
        let turn = rank + below_highest * others.len() as u64;
        self.waits_since = self.now;
        let step_ns = self.options.timing.suspect_step_ns;
        self.waits_ns = after_ns + turn * step_ns;
        self.asks_again_ns = ASK_AGAIN_STEPS * step_ns;
    }

    fn campaign(&mut self, out: &mut Output) {
        if self.options.pre_vote {
            self.pre_campaign(out);
        } else {
            self.campaign_now(false, out);
        }
    }

    /// Thesis 9.6: runs a pre-vote, so that a node that cannot win does not raise terms.
    fn pre_campaign(&mut self, out: &mut Output) {
        let next_term = Term(self.hard.term.0 + 1);
        self.follow(self.hard.term, None, out);
        self.draw_timeout();
        let again_ns = self.asks_again_ns;
        if (1..self.options.timing.election_ns).contains(&again_ns) {
            self.waits_ns = again_ns + self.random.below(again_ns);
            self.asks_again_ns = 2 * again_ns;
        }
        self.role = Role::PreCandidate;
        self.heard = None;
        self.granted = self.own_voice();
        self.denied = NodeSet::EMPTY;
        let last = self.log.last();
        self.ask_voters(Body::PreVote { next_term, last }, out);
        if self.config().is_quorum(self.granted) {
            self.campaign_now(false, out);
        }
    }

    /// Raft 5.2: starts an election in a new term, voting for this node.
    pub(crate) fn campaign_now(&mut self, is_transfer: bool, out: &mut Output) {
        let term = Term(self.hard.term.0 + 1);
        self.lease_seen = self.lease_term_for_vote();
        self.follow(term, None, out);
        self.draw_timeout();
        self.role = Role::Candidate;
        self.is_successor = is_transfer;
        self.heard = None;
        self.hard.vote = Some(self.options.id);
        self.own_vote = self.hard_version;
        self.granted = NodeSet::EMPTY;
        self.denied = NodeSet::EMPTY;
        let last = self.log.last();
        self.ask_voters(Body::Vote { last, is_transfer }, out);
        self.count_own_vote(out);
    }

    fn ask_voters(&self, body: Body, out: &mut Output) {
        for node in self.others(self.config().all_voters()) {
            self.say(node, body, out);
        }
    }

    /// Iterates over `nodes`, except this node.
    #[inline]
    pub(crate) fn others(&self, nodes: NodeSet) -> impl Iterator<Item = NodeId> + use<> {
        nodes.without(NodeSet::one(self.options.id)).iter()
    }

    /// The candidate's own vote counts only when it is durable, like any other.
    pub(crate) fn count_own_vote(&mut self, out: &mut Output) {
        if self.is_hard_durable(self.own_vote) && self.is_voter() {
            self.count_vote(self.options.id, true, out);
        }
    }

    fn count_vote(&mut self, from: NodeId, granted: bool, out: &mut Output) {
        let tally = if granted { &mut self.granted } else { &mut self.denied };
        tally.insert(from);
        let config = self.config();
        // Votes are counted by the newest configuration that the candidate has.
        if config.is_quorum(self.granted) || self.wins_falsely() {
            match self.role {
                Role::PreCandidate => self.campaign_now(false, out),
                _ => self.lead_now(out),
            }
        } else if !config.is_quorum(config.all_voters().without(self.denied)) {
            self.follow(self.hard.term, None, out);
        }
    }

    /// Planted bugs: true if the granted votes are wrongly taken for a majority.
    fn wins_falsely(&self) -> bool {
        let config = self.config();
        (planted!(self, HalfOfJoint) && config.voters.has_majority(self.granted))
            || (planted!(self, LearnerCounts) && self.granted.len() * 2 > config.members().len())
    }

    /// Raft 5.4.1: true if a log that ends at `last` is at least as up to date as this node's. That
    /// includes entries that are not durable yet (SAFETY 6) or were lost to damage (SAFETY 3).
    fn is_up_to_date(&self, last: LogId) -> bool {
        last >= self.log.last().max(self.unsure) || planted!(self, VoteForStaleLog)
    }

    /// Clears `unsure` once the log has regained the length that it may have had before the damage.
    pub(crate) fn settle_unsure(&mut self) {
        if self.unsure != LogId::default() && self.log.last() >= self.unsure {
            self.unsure = LogId::default();
        }
    }

    pub(crate) fn on_pre_vote(
        &mut self,
        from: NodeId,
        next_term: Term,
        last: LogId,
        out: &mut Output,
    ) {
        // A non-voter answers too, because the candidate's configuration may be newer.
        let may = next_term > self.hard.term
            && !self.is_promised()
            && !self.is_barred()
            && self.is_up_to_date(last);
        // Two simultaneous pre-candidates with equal logs would both succeed and split the vote.
        // The one with the higher id yields, unless it has already refused the other.
        let asks_too = self.role == Role::PreCandidate;
        let goes_first = self.options.id < from && !self.denied.has(from);
        let granted = may && !(asks_too && goes_first && self.log.last() == last);
        if granted && asks_too {
            self.follow(self.hard.term, None, out);
        }
        self.say(from, Body::PreVoteAnswer { next_term, granted }, out);
    }

    pub(crate) fn on_pre_vote_answer(
        &mut self,
        from: NodeId,
        next_term: Term,
        granted: bool,
        out: &mut Output,
    ) -> Result<(), Dropped> {
        if self.role != Role::PreCandidate || next_term.0 != self.hard.term.0 + 1 {
            return Err(Dropped::Role);
        }
        self.count_vote(from, granted, out);
        Ok(())
    }

    /// Raft 5.2: first come, first served, one vote a term.
    pub(crate) fn on_vote(&mut self, from: NodeId, last: LogId, out: &mut Output) {
        let is_free = self.leader.is_none()
            && (self.hard.vote.is_none_or(|vote| vote == from) || planted!(self, VoteTwice));
        if !is_free || self.is_barred() || !self.is_up_to_date(last) {
            return self.deny(from, out);
        }
        if self.hard.vote != Some(from) {
            self.hard.vote = Some(from);
            self.hard_changed();
        }
        self.draw_timeout();
        let lease_term = self.lease_term_for_vote();
        self.say(from, Body::VoteAnswer { granted: true, lease_term }, out);
    }

    pub(crate) fn deny(&mut self, from: NodeId, out: &mut Output) {
        let lease_term = self.lease_term_for_vote();
        self.say(from, Body::VoteAnswer { granted: false, lease_term }, out);
    }

    pub(crate) fn on_vote_answer(
        &mut self,
        from: NodeId,
        granted: bool,
        lease_term: Term,
        out: &mut Output,
    ) -> Result<(), Dropped> {
        if self.role != Role::Candidate {
            return Err(Dropped::Role);
        }
        if granted {
            self.lease_seen = self.lease_seen.max(lease_term);
        }
        self.count_vote(from, granted, out);
        Ok(())
    }
}
