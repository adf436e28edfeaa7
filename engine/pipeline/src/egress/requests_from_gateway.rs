//! What egress does with each request of the gateway.

use super::connection::LinkState;
use super::connection_ack_rule::Gate;
use super::{Egress, REQUESTS_PER_CYCLE};
use crate::connection_events::ToEgress;
use gavel_contract::Egress as Port;
use gavel_types::{
    EstablishmentRefused, Index, IntakeReason, IntakeState, Nanos, NegotiationRefused, ReportNo,
    SeqNo,
};
use gavel_wire::server;

impl<P: Port> Egress<P> {
    #[inline(never)]
    pub(super) fn take_requests(&mut self, now: Nanos) -> usize {
        let mut taken = 0;
        while taken < REQUESTS_PER_CYCLE {
            let Some(request) = self.links.requests.pop() else { break };
            self.answer(request, now);
            taken += 1;
        }
        taken
    }

    /// Handles all queued gateway requests. Called before an answer that came through the log,
    /// because that answer can overtake requests that the gateway sent before the command.
    pub(super) fn hear_gateway(&mut self, now: Nanos) {
        for _ in 0..self.links.requests.waiting() {
            let Some(request) = self.links.requests.pop() else { break };
            self.answer(request, now);
        }
    }

    fn answer(&mut self, request: ToEgress, now: Nanos) {
        match request {
            ToEgress::Reads { conn, reads, takes_memory } => {
                let Some(at) = self.open(conn) else { return };
                let link = &mut self.conns[at as usize];
                assert!(link.live.is_none(), "a flow is read in one way");
                link.reads = reads;
                link.takes_memory = takes_memory;
            }
            ToEgress::Requires { conn, rule } => {
                let Some(at) = self.open(conn) else { return };
                // A single node is its own majority, so it meets every rule without holding reports
                // back.
                let is_member = self.links.speaker.is_some();
                self.conns[at as usize].gate = Gate::new(rule).filter(|_| is_member);
            }
            ToEgress::RefuseNegotiate { conn, uuid, timestamp, code } => {
                let body = NegotiationRefused { uuid, conn, timestamp, code, reserved: [0; 7] };
                let Some(at) = self.open(conn) else { return };
                self.say(at, |out| server::negotiation_reject(&body, out));
            }
            ToEgress::RefuseEstablish { conn, uuid, timestamp, code } => {
                let body = EstablishmentRefused {
                    uuid,
                    conn,
                    timestamp,
                    code,
                    reserved: [0; 7],
                    // The gateway refused without logging, so the session's numbers are unknown.
                    next_number: ReportNo(0),
                    expected_seq: SeqNo(0),
                    log_index: Index(0),
                };
                let Some(at) = self.open(conn) else { return };
                self.say(at, |out| server::establishment_reject(&body, &[], out));
            }
            ToEgress::Challenge { conn, nonce } => {
                let Some(at) = self.open(conn) else { return };
                self.say(at, |out| server::challenge(&nonce, out));
                self.conns[at as usize].needs_lease = false;
            }
            ToEgress::Retransmit { conn, request } => self.retransmit(conn, &request, now),
            ToEgress::Fills { conn, query } => self.fetch_fills(conn, query),
            ToEgress::Close { conn, uuid, code } => {
                let Some(at) = self.open(conn) else { return };
                self.conns[at as usize].uuid = uuid;
                self.close(at, now, code);
            }
            ToEgress::Ending { conn, code } => {
                let Some(at) = self.open(conn) else { return };
                self.conns[at as usize].ending = Some(code);
            }
            ToEgress::Dismiss { conn, uuid, code, leader, past } => {
                self.dismiss((conn, uuid), (code, leader), past, now);
            }
            ToEgress::Intake { stopped } => self.tell_intake(stopped),
        }
    }

    fn tell_intake(&mut self, stopped: bool) {
        let (state, reason) = if stopped {
            (IntakeState::Stopped, IntakeReason::DiskFull)
        } else {
            (IntakeState::Open, IntakeReason::None)
        };
        for at in 0..self.conns.len() as u32 {
            let link = &self.conns[at as usize];
            if link.state == LinkState::Open && link.live.is_some() {
                self.say(at, |out| server::intake_status(state, reason, out));
            }
        }
    }
}
