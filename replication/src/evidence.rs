//! Proof that a peer's process has ended: a refused connection to its port.
//!
//! ```text
//! a stream broke            -> suspicion: that node's followers ask for votes at once
//! a probe was refused       -> proof that the incarnation known when it was sent has ended
//! a newer incarnation sends -> proof that the previous one has ended
//! ```
//!
//! A process binds its port before it sends anything and holds it until it ends, and two processes
//! of one node never run together. A refusal therefore proves that every earlier incarnation has
//! ended, including the one known when the probe was sent. It proves nothing about an incarnation
//! learned since.
//!
//! The proof fails if something else refuses for a live host (a rejecting firewall, a moved
//! address, a proxy), or if the port is shared or closed early. Set `trusts_refusal` to false
//! there; a new leader then waits a whole lease.
//!
//! Inputs -> outputs: connection events -> `Suspect` and `Death` inputs for the core.
//! Invariants: the port reports a refusal only of the newest probe.
//! Not here: using the proof. The core checks that the lease holder had finished its own hold-back
//! and that no voter knows a later one (SAFETY 12).
//! Source: SAFETY 11 to 13.

use crate::replicator::Replicator;
use gavel_contract::{CopyRule, Peers, TailArchive, VoteStore};
use gavel_raft::{Incarnation, Input, Message, NodeSet};
use gavel_types::{AckRule, Nanos, NodeId};

/// SAFETY 7: the time for which a standby does not campaign after its leader's stream broke.
#[derive(Debug)]
pub(crate) struct RestartWait {
    lasts_ns: u64,
    until: Nanos,
}

impl RestartWait {
    pub(crate) fn new(lasts_ns: u64) -> Self {
        Self { lasts_ns, until: Nanos(0) }
    }

    pub(crate) fn is_running(&self, now: Nanos) -> bool {
        now < self.until
    }
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// The newest known incarnation of a node.
    pub(crate) fn life_of(&self, node: NodeId) -> Incarnation {
        let seen = &self.raft.hard_state().seen;
        seen.get(usize::from(node.0)).copied().unwrap_or_default()
    }

    pub(crate) fn on_peer_up(&mut self, node: NodeId) {
        self.outbox.forget(node);
        self.builds.on_peer_up(node);
        self.summaries.on_peer_up(node);
        self.send_summaries();
        self.down = self.down.without(NodeSet::one(node));
    }

    pub(crate) fn on_peer_down(&mut self, node: NodeId) {
        self.outbox.forget(node);
        self.members.forget(node);
        self.builds.on_peer_down(node);
        self.summaries.forget(node);
        self.pings.forget(node);
        self.down.insert(node);
        // Under `memory` a restart brings nothing back, and its vote could elect a node that lags.
        let is_local =
            self.promise() == AckRule::Local && self.rules.now().rule != CopyRule::MEMORY;
        if self.raft.leader() == Some(node) && is_local {
            self.restart_wait.until = Nanos(self.mono.0 + self.restart_wait.lasts_ns);
            self.look_at_fitness();
        }
        self.step(Input::Suspect(node));
        self.probe(node);
    }

    fn probe(&mut self, node: NodeId) {
        if self.trusts_refusal {
            self.probed[usize::from(node.0)] = self.life_of(node);
            self.peers.probe(node);
        }
    }

    /// Probes disconnected nodes again. A dead process holds its port until the kernel has freed
    /// its memory, so the first probe may come too soon. Called once per heartbeat interval.
    pub(crate) fn probe_dead(&mut self) {
        self.down.iter().for_each(|node| self.probe(node));
    }

    pub(crate) fn on_probe_refused(&mut self, node: NodeId) {
        if !self.trusts_refusal || !self.down.has(node) {
            return;
        }
        self.down = self.down.without(NodeSet::one(node));
        // The refusal proves nothing about an incarnation that was seen after the probe.
        let life = self.life_of(node);
        if life == self.probed[usize::from(node.0)] {
            self.step(Input::Death(node, life));
        }
    }

    /// Handles a message's proof that its sender runs. A new incarnation proves that `before` has
    /// ended; the core is told so unless the sender is a leader.
    pub(crate) fn is_alive(&mut self, msg: &Message, before: Incarnation) {
        if msg.body.is_of_leader() && !self.down.has(msg.from) {
            self.restart_wait.until = Nanos(0);
        }
        let is_new = before > Incarnation(0) && self.life_of(msg.from) > before;
        if is_new && self.trusts_refusal && !msg.body.is_of_leader() {
            self.look_at_clocks();
            self.step(Input::Death(msg.from, before));
        }
    }
}
