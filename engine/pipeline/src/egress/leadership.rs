//! Egress in a cluster: whether this node may send reports, and until when.
//!
//! A report is *live* if this node stamped its record in its current term as leader; only then does
//! it name connections of this node. Other reports are stored in the retransmission windows and not
//! sent (SAFETY 20). A follower can therefore retransmit everything that the previous leader sent.
//!
//! Every send carries the lease as its deadline (SAFETY 10). Without a lease, output waits and no
//! client is disconnected for lagging. If the node is deposed, waiting output is discarded: the
//! gateway dismisses its connections with a final message that does not depend on the log:
//!
//! | client                                | leader known   | leader unknown |
//! |---------------------------------------|----------------|----------------|
//! | schema version 2, session established | NewLeaderEvent | Terminate      |
//! | schema version 2, no session yet      | Redirect       | Terminate      |
//! | older or unknown schema version       | Terminate      | Terminate      |
//!
//! Inputs -> outputs: [`Standing`], first records of terms, the lease -> what is live, the log's
//! term runs, deadlines.
//! Invariants: a leadership change is processed before the reports released after it.
//! Limits: [`RUNS_KEPT`].
//! Not here: elections; dismissing connections (the gateway).

use super::connection::{CloseStep, LinkState};
use super::{DRAIN_NS, Egress, Left};
use alloc::vec::Vec;
use gavel_contract::{Deadline, Egress as Port, MemberAddress};
use gavel_link::{Counter, FlagWriter, Lease, Reader, Watermark};
use gavel_replication::Standing;
use gavel_types::{ConnId, Index, Nanos, NodeId, SessionUuid, Term, TerminationCode};
use gavel_wire::server::{self, Primary, TERM_RUNS_MAX, TermRun, generation_of};

/// Term runs kept: twice as many as are sent to a client, so that trimming the list is rare.
pub(super) const RUNS_KEPT: usize = 2 * TERM_RUNS_MAX;

// Clients and the cluster must derive the same generation from a term.
const _: () = assert!(server::TERMS_PER_GENERATION == gavel_raft::limits::TERMS_PER_GENERATION);

/// The value of `live_from` when no record is live.
pub(super) const NOTHING: Index = Index(u64::MAX);

/// The links from which egress learns leadership and the lease.
#[derive(Debug)]
pub struct SpeakerLinks {
    /// From the replicator.
    pub standing: Reader<Standing>,
    /// From the sequencer: the first record of each term.
    pub runs: Reader<TermRun>,
    /// Until when this node may send to clients.
    pub lease: Lease,
    /// How far the log is committed.
    pub commit: Watermark,
    /// How far the log is on one disk and in the memory of a majority.
    pub held: Watermark,
    /// The highest index that the rule `memory` has released.
    pub by_memory: Counter,
    /// Set while the feed or a connected client waits for disks under any rule.
    pub needs_disk: FlagWriter,
}

impl SpeakerLinks {
    /// True if a change of leadership or a new term waits to be taken.
    #[inline]
    pub(super) fn have_news(&self) -> bool {
        self.standing.has_news() || self.runs.has_news()
    }
}

/// The configured members' addresses, with room for any that join later.
pub(super) fn addresses(configured: &[MemberAddress]) -> Vec<MemberAddress> {
    let mut members = Vec::with_capacity(gavel_raft::limits::NODES_MAX);
    members.extend_from_slice(configured);
    members
}

impl super::EgressLinks {
    /// Until when bytes may leave now.
    #[inline]
    pub(super) fn deadline(&self) -> Deadline {
        match &self.speaker {
            None => Deadline::Never,
            Some(speaker) => Deadline::At(speaker.lease.until()),
        }
    }
}

impl<P: Port> Egress<P> {
    /// A member's links, for a service that replaces egress.
    pub(crate) fn into_speaker(self) -> SpeakerLinks {
        self.links.speaker.expect("a member's egress")
    }

    /// Takes leadership changes. Call it after reading `release` and before sending the reports
    /// that it covers.
    #[cold]
    pub(super) fn hear_standing(&mut self) {
        let Some(speaker) = &mut self.links.speaker else { return };
        while let Some(standing) = speaker.standing.pop() {
            self.start.sender_term = standing.term;
            self.live_from = standing.leads_from.unwrap_or(NOTHING);
            if let Some((node, orders)) = standing.leader.zip(standing.leader_orders) {
                self.members.retain(|member| member.node != node);
                self.members.push(MemberAddress { node, orders });
            }
        }
    }

    /// Adds the term runs of a restored state.
    pub(crate) fn restore_runs(&mut self, runs: &[TermRun]) {
        let newest = &runs[runs.len().saturating_sub(TERM_RUNS_MAX)..];
        let known = newest.iter().copied();
        self.start.term_runs.extend(known);
    }

    /// Starts the term in which a former member runs as a single node.
    pub(crate) fn lead_alone(&mut self, run: TermRun) {
        self.start.sender_term = run.term;
        if self.start.term_runs.last().is_none_or(|last| last.term < run.term) {
            self.start.term_runs.push(run);
        }
    }

    /// Takes new term runs from the sequencer. They then cover at least every record given to the
    /// executor.
    pub(super) fn hear_runs(&mut self) {
        let Some(speaker) = &mut self.links.speaker else { return };
        while let Some(run) = speaker.runs.pop() {
            let runs = &mut self.start.term_runs;
            if runs.len() >= RUNS_KEPT {
                runs.drain(..runs.len() - TERM_RUNS_MAX);
            }
            runs.push(run);
        }
    }

    /// True if this node has no valid lease and so must not send.
    pub(super) fn is_mute(&self, now: Nanos) -> bool {
        matches!(self.links.deadline(), Deadline::At(until) if now >= until)
    }

    /// Handles a connection's turn while there is no lease. The delay does not count against the
    /// client's timeouts or lag limit.
    pub(super) fn await_lease(&mut self, at: u32, now: Nanos) -> Left {
        let link = &mut self.conns[at as usize];
        link.moved_at = now;
        link.is_catching_up |= link.live.is_some();
        if let LinkState::Closing { until, .. } = &mut link.state {
            *until = (*until).max(Nanos(now.0 + DRAIN_NS));
        }
        Left::Blocked
    }

    /// What clients are told of a leader; None if its address is not known.
    fn primary(&self, (node, term): (NodeId, Term)) -> Option<Primary> {
        let member = self.members.iter().find(|member| member.node == node)?;
        Some(Primary { address: member.orders, term, generation: generation_of(term) })
    }

    /// Closes a connection with a final message that does not depend on the log. `past` is the last
    /// term in which this node led; the gateway may learn of its end before egress does.
    pub(super) fn dismiss(
        &mut self,
        (conn, uuid): (ConnId, SessionUuid),
        (code, leader): (TerminationCode, Option<(NodeId, Term)>),
        past: Term,
        now: Nanos,
    ) {
        if past >= self.start.sender_term {
            self.live_from = NOTHING;
        }
        let Some(at) = self.open(conn) else { return };
        self.hear_runs();
        let primary = leader.and_then(|leader| self.primary(leader));
        self.unbind(at);
        self.take_page_back(at);
        let link = &mut self.conns[at as usize];
        let was_served = link.live.is_some();
        // SAFETY 10: without the lease, not even the rest of a report may leave.
        if link.is_in_frame() {
            self.release(at);
            return;
        }
        link.drop_output();
        let said = link.say(|out| match primary {
            None => server::terminate(uuid, code, out),
            Some(primary) if was_served => {
                // Send only the terms from the one in which the client was served: it knows the
                // earlier ones.
                let runs = &self.start.term_runs;
                let known = runs.partition_point(|run| run.term < past);
                server::new_leader(uuid, &primary, &runs[known..], out)
            }
            Some(primary) => server::redirect(uuid, &primary, out),
        });
        assert!(said, "there is room for a word where nothing waits");
        let step = CloseStep::AbandonedTerminating;
        link.state = LinkState::Closing { until: Nanos(now.0 + DRAIN_NS), step };
        link.needs_lease = false;
        self.mark(at);
    }
}
