//! A planned transfer of the lead: the sequencer stops, the rings drain, the core hands over.
//!
//! Not here: choosing a successor (control.rs), reasons to hand over (fitness.rs).
//! Source: SAFETY 4.

use crate::replicator::Replicator;
use gavel_contract::{Peers, TailArchive, VoteStore};
use gavel_raft::{Input, Role};
use gavel_types::NodeId;

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// Starts a leadership transfer, which completes once `to` has the whole log. Does nothing if
    /// this node does not lead.
    pub fn transfer(&mut self, to: NodeId) {
        if self.raft.role() == Role::Leader && self.successor.is_none() {
            self.successor = Some(to);
            self.is_drained = false;
            self.unsettle();
        }
    }

    /// SAFETY 4: a planned transfer drains first. If it fails, the leader's sequencer has already
    /// stopped, so the leader steps down in favour of the peer with the longest log.
    pub(crate) fn look_at_handover(&mut self) {
        let Some(successor) = self.successor else { return };
        if self.raft.role() != Role::Leader {
            self.successor = None;
        } else if !self.is_drained && self.leads.is_none() && self.ends_due == 0 {
            self.step(Input::Transfer(successor));
            self.is_drained = true;
        }
        if self.is_drained && self.raft.role() == Role::Leader && self.raft.transferee().is_none() {
            self.step_down();
        }
    }

    /// Gives up the lead at once. The node may be elected again.
    pub(crate) fn step_down(&mut self) {
        self.step(Input::Resign);
        self.step(Input::Fit(self.is_fit));
        self.successor = None;
    }
}
