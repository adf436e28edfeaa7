//! Merges the connections' messages in the order of their arrival.
//!
//! A duty cycle has three steps:
//!
//! 1. Each connection with an event is read, and is queued by the arrival of its next message.
//! 2. The queue is served up to the transport's cut-off. A later message waits for the next cycle,
//!    because the transport may not have announced an earlier one yet.
//! 3. Logons, and connections that have exceeded their quota, share what the cycle has left.
//!
//! Invariants: a request is overtaken only while its own connection is backlogged, or waits for an
//! answer (pause_during_mass_cancel.rs, authentication.rs).
//! Limits: [`CLOSES_PER_CYCLE`].
//! Not here: the budget of a cycle (input_quota.rs); the quota (ready_connections.rs); reading
//! (frame_reader.rs).
//! Source: docs/concepts/guarantees.md, *Order of arrival*.

use super::frame_reader::{Input, LastRead};
use super::input_quota::QUANTUM_MAX;
use super::{Conn, Gateway};
use gavel_contract::{Ingress, Now};
use gavel_types::limits::GATEWAY_ROOM_MIN;
use gavel_types::{DisconnectCause, Nanos, TerminationCode, planted};
use gavel_wire::acceptor::Close;

/// Most connections that one step of a duty cycle closes.
const CLOSES_PER_CYCLE: usize = 16;
/// Most slots that one frame takes in a ring.
const SLOTS_PER_FRAME: usize = 2;

/// What a connection waits for after the gateway has dealt with it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Next {
    /// A new event, such as more input.
    Event,
    /// The first step of the next duty cycle.
    Cycle,
    /// Its turn in the order of arrival.
    Turn,
    /// Its turn among the backlogged connections.
    BacklogTurn,
}

/// Consecutive commands that arrived together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Waited {
    /// The gateway's count of commands after the last of them.
    pub commands: u64,
    /// The time from their arrival to the start of the duty cycle that took them.
    pub waited_ns: u64,
}

impl<P: Ingress> Gateway<P> {
    /// Runs the three steps. Returns the frames handled, plus one if the next cycle has more.
    pub(super) fn take_turns(&mut self, now: Now) -> usize {
        self.waits.clear();
        let mut closes_left = CLOSES_PER_CYCLE;
        for _ in 0..self.woken.len() {
            let Some(slot) = self.woken.pop_front() else { break };
            self.with_conn(slot, |this, conn| this.on_event(conn, now.mono, &mut closes_left));
        }
        if self.queue.is_empty() || self.intake_stopped {
            return 0;
        }
        let cutoff =
            if planted!(self, CutoffIgnored) { self.port.time() } else { self.port.cutoff() };
        let mut moved = 0;
        self.budget.begin_cycle(self.leader_state.is_leading(), now.mono);
        while self.may_take()
            && let Some(slot) = self.queue.pop_until(cutoff)
        {
            self.with_conn(slot, |this, conn| this.turn(conn, now, cutoff, &mut moved));
        }
        if self.backlogs_yield() {
            self.budget.end_cycle(self.counts.commands);
            return moved + 1;
        }
        self.budget.reserve_for_backlogs();
        for _ in 0..self.queue.backlogged.len() {
            if !self.may_take() {
                break;
            }
            let Some(slot) = self.queue.backlogged.pop_front() else { break };
            self.with_conn(slot, |this, conn| this.backlog_turn(conn, now, cutoff, &mut moved));
        }
        self.served_quiet_client &= !self.queue.backlogged.is_empty();
        self.budget.end_cycle(self.counts.commands);
        moved + usize::from(self.queue.earliest() > Some(cutoff))
    }

    /// True if the backlogs leave this duty cycle empty, which they do once after a quiet client's
    /// message. Journal and replicator gather a surge until such a cycle, so that message would
    /// otherwise wait for the flood behind it. Cycles in which others send are shared as usual.
    fn backlogs_yield(&mut self) -> bool {
        self.budget.spent() == 0 && core::mem::take(&mut self.served_quiet_client)
    }

    /// Calls `act` for a connection, and then puts the connection where it is to wait.
    fn with_conn(&mut self, slot: u32, act: impl FnOnce(&mut Self, &mut Conn) -> Next) {
        let mut conn = self.conns[slot as usize].take().expect("a waiting connection is open");
        let id = conn.acceptor.conn();
        let next = act(self, &mut conn);
        conn.is_queued |= matches!(next, Next::Turn | Next::BacklogTurn);
        let arrival = conn.arrival;
        self.conns[slot as usize] = Some(conn);
        match next {
            Next::Event => {}
            Next::Cycle => self.wake(id),
            Next::Turn => self.queue.push(arrival, slot),
            Next::BacklogTurn => self.queue.backlogged.push_back(slot),
        }
    }

    pub(super) fn room(&self) -> usize {
        self.links.commands.free().min(self.links.requests.free())
    }

    fn may_take(&self) -> bool {
        self.budget.has_budget() && self.room() >= GATEWAY_ROOM_MIN
    }

    fn on_event(&mut self, conn: &mut Conn, now: Nanos, closes_left: &mut usize) -> Next {
        conn.is_woken = false;
        if conn.gone.is_some() || conn.is_told || conn.is_dismissed {
            return self.close(conn, now, closes_left);
        }
        if conn.is_queued {
            return Next::Event;
        }
        if !self.ask_authenticator(conn) {
            conn.acceptor.on_not_read(now);
            return Next::Cycle;
        }
        if conn.is_waiting() {
            return Next::Event;
        }
        let mut input = self.take_input(conn);
        let has_frame = self.read_frame(conn, &mut input);
        self.keep_input(conn, input);
        if has_frame { Next::Turn } else { Next::Event }
    }

    /// Takes the next step in closing a connection. Its unhandled input is dropped.
    fn close(&mut self, conn: &mut Conn, now: Nanos, closes_left: &mut usize) -> Next {
        self.inputs.extend(conn.unhandled.take());
        if core::mem::take(&mut conn.is_queued) {
            self.queue.remove(conn.acceptor.conn().0 as u32);
        }
        if conn.is_told && !conn.is_dismissed {
            return self.discard(conn);
        }
        if *closes_left == 0 || self.room() < GATEWAY_ROOM_MIN {
            conn.acceptor.on_not_read(now);
            return Next::Cycle;
        }
        let next = match conn.gone {
            Some(close) if self.serves(conn) => self.tell(conn, close),
            _ => self.dismiss(conn, now),
        };
        *closes_left -= usize::from(conn.is_told);
        next
    }

    /// Serves the connection whose message arrived first, within its quota.
    fn turn(&mut self, conn: &mut Conn, now: Now, cutoff: Nanos, moved: &mut usize) -> Next {
        if conn.acceptor.slot().is_none() {
            return self.defer_logon(conn);
        }
        let input = conn.unhandled.as_ref().map_or(&conn.held[..conn.held_used], Input::rest);
        let quota = conn.backlog.quota_left(input, conn.arrival, cutoff);
        if quota == 0 {
            self.counts.backlogs += 1;
            return Next::BacklogTurn;
        }
        self.sequenced_until = self.sequenced_until.max(conn.arrival.time);
        self.budget.begin_turn(quota.min(self.room() / SLOTS_PER_FRAME));
        let spent_before = self.budget.spent();
        let moved_before = *moved;
        let next = self.handle_read(conn, now, moved);
        conn.backlog.weight += self.budget.spent() - spent_before;
        conn.backlog.messages += *moved - moved_before;
        self.served_quiet_client |= next != Next::Turn && self.budget.is_shared(now.mono);
        next
    }

    /// A logon has no time priority, and many of them must not hold up an order. So it is served
    /// with the backlogs. Before that it queues once more, behind the ends of connections that were
    /// found meanwhile: one may be its own session's, for which it would be refused.
    #[cold]
    fn defer_logon(&mut self, conn: &mut Conn) -> Next {
        if core::mem::take(&mut conn.has_queued_again) {
            return Next::BacklogTurn;
        }
        conn.has_queued_again = true;
        self.set_arrival(conn, self.port.time());
        Next::Turn
    }

    /// Serves a backlogged connection. It has caught up, and takes its place in the queue again,
    /// when its next message is younger than another that waits there, or than the cut-off.
    fn backlog_turn(
        &mut self,
        conn: &mut Conn,
        now: Now,
        cutoff: Nanos,
        moved: &mut usize,
    ) -> Next {
        if core::mem::take(&mut conn.backlog.skips_turn) {
            return Next::BacklogTurn;
        }
        let front = self.queue.earliest().map_or(cutoff, |earliest| earliest.min(cutoff));
        let most = self.budget.backlog_turn(now.mono);
        self.budget.begin_turn(most.min(self.room() / SLOTS_PER_FRAME));
        while conn.arrival.time <= front {
            if self.budget.is_turn_over() {
                return Next::BacklogTurn;
            }
            match self.handle_read(conn, now, moved) {
                Next::Turn => {}
                next => return next,
            }
        }
        Next::Turn
    }

    /// Handles the frames of the connection's last read while the turn lasts, and then reads on to
    /// learn when its next frame arrived.
    fn handle_read(&mut self, conn: &mut Conn, now: Now, moved: &mut usize) -> Next {
        conn.is_queued = false;
        if conn.last_read == LastRead::End {
            conn.gone = Some(Close::of(TerminationCode::Finished, DisconnectCause::PeerClosed));
            *moved += 1;
            return self.close_in_turn(conn, now.mono);
        }
        conn.received = self.port.utc_of(conn.arrival.time);
        let commands_before = self.counts.commands;
        let mut input = self.take_input(conn);
        input.from += self.frames(conn, now.mono, input.rest(), moved);
        // If the thread was paused in this cycle, the client was heard later than `now` says.
        if conn.received > now.utc && conn.acceptor.slot().is_some() {
            conn.acceptor.on_not_read(Nanos(now.mono.0 + conn.received.since(now.utc)));
        }
        if self.counts.commands > commands_before {
            self.budget.hear(conn.acceptor.conn(), now.mono);
            let waited_ns = now.utc.since(conn.received);
            self.waits.push(Waited { commands: self.counts.commands, waited_ns });
        }
        let next = if conn.gone.is_some() || conn.is_waiting() {
            Next::Cycle
        } else if self.read_frame(conn, &mut input) {
            Next::Turn
        } else {
            Next::Event
        };
        self.keep_input(conn, input);
        if conn.gone.is_some() { self.close_in_turn(conn, now.mono) } else { next }
    }

    /// Logs the end that a client has caused, before the messages that arrived after it.
    #[cold]
    fn close_in_turn(&mut self, conn: &mut Conn, now: Nanos) -> Next {
        self.budget.spend(QUANTUM_MAX / CLOSES_PER_CYCLE);
        self.close(conn, now, &mut 1)
    }
}
