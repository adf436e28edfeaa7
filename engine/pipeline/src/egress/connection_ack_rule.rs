//! Holds one connection's reports back for a stronger acknowledgement rule than the cluster's.
//!
//! Reports enter the session's window at `release` as usual, so other sessions never wait for this
//! one. The gate clears them for sending in batches. A batch is what the window held when the
//! previous batch was cleared. It is cleared once the log up to the `release` of that moment has
//! met the rule.
//!
//! Under the rule `memory`, a connection whose client counts on a disk has a gate for `held`, but
//! only while it has reports that may be on none. Under other rules it therefore pays nothing.
//!
//! Money may leave the venue on a TransferReport, so that waits for its commit under every rule.
//!
//! Invariants: EstablishmentAck is in the first batch, so every report that the client may request
//! again has met the rule too. Envelope stamps change only between two frames.
//! Not here: the cluster's own rule (`release`).

use super::connection::LinkState;
use super::{Egress, Left};
use gavel_contract::Egress as Port;
use gavel_types::{AckRule, Index, Nanos, ReportNo, SessionSlot, planted};
use gavel_wire::server::Stamps;

#[derive(Clone, Copy, Debug)]
pub(super) struct Gate {
    rule: AckRule,
    /// False for a gate that ends once its reports are sent.
    is_lasting: bool,
    /// The record of the newest TransferReport. Reports up to it also wait for their commit.
    transfer: Index,
    /// Reports below this number may leave: with these stamps, or with those that they have.
    pub(super) cleared: Option<(ReportNo, Option<Stamps>)>,
    /// Reports below this number wait until the record at this index meets the rule.
    batch: Option<(ReportNo, Index)>,
}

impl Gate {
    /// None for `local`, which needs a gate only at times ([`Egress::await_disk`]).
    pub(super) fn new(rule: AckRule) -> Option<Self> {
        (rule > AckRule::Local).then_some(Self {
            rule,
            is_lasting: true,
            transfer: Index(0),
            cleared: None,
            batch: None,
        })
    }

    /// A gate for the reports from `number` on, which ends once they are sent.
    fn passing(number: Option<ReportNo>) -> Self {
        let cleared = number.map(|number| (number, None));
        Self { rule: AckRule::Local, is_lasting: false, transfer: Index(0), cleared, batch: None }
    }

    /// Clears the reports that have met the rule. `next` is the session's next report number, and
    /// its window holds reports up to the log index `release`.
    fn advance(&mut self, next: ReportNo, release: Index, stamps: Stamps) {
        let has_met = |index| {
            stamps.envelope(index).rule >= self.rule && self.transfer.min(index) <= stamps.commit
        };
        if let Some((until, _)) = self.batch.take_if(|(_, index)| has_met(*index)) {
            self.cleared = Some((until, Some(stamps)));
        }
        if has_met(release) {
            self.cleared = Some((next, Some(stamps)));
            self.batch = None;
        } else if self.batch.is_none() && self.holds_back(next) {
            self.batch = Some((next, release));
        }
    }

    fn holds_back(&self, next: ReportNo) -> bool {
        self.cleared.is_none_or(|(until, _)| until < next)
    }
}

impl<P: Port> Egress<P> {
    /// Holds a session's reports back from `number` on until they are held, unless its client takes
    /// them from memory. Without a number, its EstablishmentAck waits too.
    pub(super) fn await_disk(&mut self, slot: SessionSlot, number: Option<ReportNo>) {
        let Some(link) = self.carrier(slot).map(|at| &mut self.conns[at as usize]) else { return };
        if !link.takes_memory {
            let gate = link.gate.get_or_insert(Gate::passing(number));
            gate.rule = gate.rule.max(AckRule::Held);
        }
    }

    /// Holds a session's reports back from `number` on until its transfers are committed. Without a
    /// number, its EstablishmentAck waits too. A single node releases only committed records.
    pub(super) fn await_commit(&mut self, slot: SessionSlot, number: Option<ReportNo>) {
        let (Some(at), Some(speaker)) = (self.carrier(slot), &self.links.speaker) else { return };
        let transfer = self.transfers[slot.0 as usize];
        if transfer > speaker.commit.read().index {
            self.conns[at as usize].gate.get_or_insert(Gate::passing(number)).transfer = transfer;
            self.awaited = self.awaited.max(Some(transfer));
        }
    }

    /// Tells the replicator whether anybody would wait for a journal that lingers.
    pub(super) fn tell_need_of_disk(&mut self) {
        let Some(speaker) = &mut self.links.speaker else { return };
        let is_gone = |at: &mut u32| {
            let link = &self.conns[*at as usize];
            link.state != LinkState::Open || link.takes_memory
        };
        while self.on_disk.pop_if(is_gone).is_some() {}
        self.awaited.take_if(|index| *index <= speaker.commit.read().index);
        speaker.needs_disk.set(self.has_feed || self.awaited.is_some() || !self.on_disk.is_empty());
    }

    /// Sends on a connection that has a gate. The connection stays scheduled while reports are held
    /// back.
    #[inline(never)]
    pub(super) fn pump_gated(&mut self, at: u32, now: Nanos) -> Left {
        let release = match planted!(self, GateFollowsRelease) {
            true => self.links.release.read().index,
            false => self.release_max,
        };
        let stamps = self.stamps(release);
        let link = &mut self.conns[at as usize];
        let (Some(gate), Some((slot, cursor))) = (&mut link.gate, link.live) else {
            return self.pump(at, now);
        };
        if link.state == LinkState::Stuck {
            return Left::Nothing;
        }
        let next = self.windows.next(slot);
        if cursor.into_bytes == 0 {
            gate.advance(next, release, stamps);
        }
        if gate.cleared.is_none() {
            return Left::Blocked;
        }
        let holds_back = gate.holds_back(next);
        let left = self.pump(at, now);
        let link = &mut self.conns[at as usize];
        link.gate
            .take_if(|gate| !gate.is_lasting && link.live.is_some_and(|it| it.1.number == next));
        match left {
            Left::Nothing if holds_back => Left::Blocked,
            left => left,
        }
    }
}
