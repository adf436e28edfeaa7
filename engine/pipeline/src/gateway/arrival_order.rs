//! Merges the connections' messages in the order of their arrival.
//!
//! A duty cycle has three steps:
//!
//! 1. Each connection with an event is read, and is queued by the arrival of its next message.
//! 2. The queue is served up to the transport's cut-off. A later message waits for the next cycle,
//!    because the transport may not have announced an earlier one yet.
//! 3. Logons, and connections that have exceeded their quota, share what the cycle has left.
//!
//! Invariants: an order or a cancel is overtaken only while its own connection is backlogged, or
//! has no session yet. Step 2 ends at a connection that is held (pause_during_mass_cancel.rs).
//! Limits: [`CLOSES_PER_CYCLE`].
//! Not here: the budget of a cycle (input_quota.rs); the quota (ready_connections.rs); reading
//! (frame_reader.rs).
//! Source: docs/concepts/guarantees.md, *Order of arrival*.

use super::connection::Wait;
use super::frame_dispatch::Times;
use super::frame_reader::LastRead;
use super::input_quota::{MASS_WEIGHT, QUANTUM_MAX};
use super::{Conn, Gateway, Handler, Life};
use gavel_contract::{Ingress, Now};
use gavel_types::limits::GATEWAY_ROOM_MIN;
use gavel_types::{DisconnectCause, Nanos, TerminationCode, planted};
use gavel_wire::acceptor::Close;

/// Most connections that one step of a duty cycle closes.
const CLOSES_PER_CYCLE: usize = 16;
/// Most slots that one frame takes in a ring.
const SLOTS_PER_FRAME: usize = 2;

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
    #[inline]
    pub(super) fn take_turns(&mut self, now: Now) -> usize {
        let Self { conns, handler, .. } = self;
        handler.waits.clear();
        let mut closes_left = CLOSES_PER_CYCLE;
        for _ in 0..handler.woken.len() {
            let Some(slot) = handler.woken.pop_front() else { break };
            handler.on_event(conns.at(slot), now.mono, &mut closes_left);
        }
        if !handler.has_turns() {
            return 0;
        }
        let port = &handler.port;
        let cutoff = if planted!(handler, CutoffIgnored) { port.time() } else { port.cutoff() };
        handler.handled = 0;
        handler.budget.begin_cycle(handler.leader_state.is_leading(), now.mono);
        while handler.queue.earliest().is_some_and(|earliest| earliest <= cutoff)
            && let Some(room) = handler.room_for_turn()
            && let Some(slot) = handler.queue.pop()
        {
            let conn = conns.at(slot);
            let was_held = conn.is_held;
            let wait = handler.turn(conn, room, now, cutoff);
            handler.park(conn, wait);
            if was_held && wait == Wait::Turn {
                break;
            }
        }
        let backlogs_yield = handler.backlogs_yield();
        if !backlogs_yield && !handler.queue.backlogged.is_empty() {
            self.serve_backlogs(now, cutoff);
        }
        let handler = &mut self.handler;
        handler.served_quiet_client &= !handler.queue.backlogged.is_empty();
        handler.budget.end_cycle(handler.counts.commands);
        handler.handled + usize::from(backlogs_yield || handler.queue.earliest() > Some(cutoff))
    }

    #[inline(never)]
    fn serve_backlogs(&mut self, now: Now, cutoff: Nanos) {
        let Self { conns, handler, .. } = self;
        handler.budget.reserve_for_backlogs();
        for _ in 0..handler.queue.backlogged.len() {
            let Some(room) = handler.room_for_turn() else { break };
            let Some(slot) = handler.queue.backlogged.pop_front() else { break };
            let conn = conns.at(slot);
            let wait = handler.backlog_turn(conn, room, now, cutoff);
            handler.park(conn, wait);
        }
    }
}

impl<P: Ingress> Handler<P> {
    /// True if a connection waits for a turn that it can have.
    #[inline]
    pub(super) fn has_turns(&self) -> bool {
        !self.queue.is_empty() && !self.intake_stopped
    }

    /// True if the backlogs leave this duty cycle empty, which they do once after a quiet client's
    /// message. Journal and replicator gather a surge until such a cycle, so that message would
    /// otherwise wait for the flood behind it. Cycles in which others send are shared as usual.
    #[inline]
    fn backlogs_yield(&mut self) -> bool {
        self.budget.spent() == 0 && core::mem::take(&mut self.served_quiet_client)
    }

    /// Puts a connection that is in no queue where it is to wait.
    #[inline(always)]
    fn park(&mut self, conn: &mut Conn, wait: Wait) {
        conn.wait = wait;
        match wait {
            Wait::Event | Wait::Completion => {}
            Wait::Turn | Wait::SecondTurn => self.queue.push(conn.arrival, conn.slot()),
            Wait::BacklogTurn => self.queue.backlogged.push_back(conn.slot()),
        }
    }

    /// The free slots that the rings to the sequencer and to egress both have, up to `most`.
    #[inline]
    pub(super) fn room(&self, most: usize) -> usize {
        self.links.commands.room_for(most).min(self.links.requests.room_for(most))
    }

    /// How many frames fit downstream. None if no further turn may begin in this duty cycle.
    #[inline]
    fn room_for_turn(&self) -> Option<usize> {
        let room = self.room(SLOTS_PER_FRAME * QUANTUM_MAX);
        (self.budget.has_budget() && room >= GATEWAY_ROOM_MIN).then_some(room / SLOTS_PER_FRAME)
    }

    #[inline]
    fn on_event(&mut self, conn: &mut Conn, now: Nanos, closes_left: &mut usize) {
        conn.is_woken = false;
        if !conn.is_open() {
            return self.close(conn, now, closes_left);
        }
        if conn.wait == Wait::Completion {
            let wait = self.read_while_held(conn);
            self.park(conn, wait);
        } else if conn.wait == Wait::Event
            && if conn.has_session() { self.read_frame(conn) } else { self.read_logon(conn, now) }
        {
            self.park(conn, Wait::Turn);
        }
    }

    /// As [`Handler::read_frame`] for a connection without a session, unless it waits for the
    /// authenticator or the machine.
    #[cold]
    fn read_logon(&mut self, conn: &mut Conn, now: Nanos) -> bool {
        if !self.ask_authenticator(conn) {
            conn.acceptor.on_not_read(now);
            self.wake(conn);
            return false;
        }
        conn.queued_at = now;
        let has_frame = !conn.acceptor.is_waiting() && self.read_frame(conn);
        self.ask_for_challenge(conn, now);
        has_frame
    }

    /// Takes the next step in closing a connection. Its unhandled input is dropped.
    #[cold]
    fn close(&mut self, conn: &mut Conn, now: Nanos, closes_left: &mut usize) {
        self.drop_input(conn);
        if conn.is_queued() {
            self.queue.remove(conn.slot());
        }
        conn.wait = Wait::Event;
        match conn.life {
            Life::Open | Life::Draining | Life::Free => unreachable!("it has ended"),
            Life::Closed(close) => return self.discard(conn, close),
            _ if *closes_left == 0 || self.room(GATEWAY_ROOM_MIN) < GATEWAY_ROOM_MIN => {
                return self.wake(conn);
            }
            Life::Closing(close) if self.leader_state.is_leading() => self.report_end(conn, close),
            Life::Closing(close) | Life::Dismissed { close, .. } => self.dismiss(conn, close, now),
        }
        *closes_left -= usize::from(matches!(conn.life, Life::Closed(_)));
    }

    /// Serves the connection whose message arrived first, within its quota.
    #[inline]
    fn turn(&mut self, conn: &mut Conn, room: usize, now: Now, cutoff: Nanos) -> Wait {
        if !conn.has_session() {
            return self.defer_logon(conn);
        }
        let quota = conn.backlog.quota_left(&conn.input, conn.arrival, cutoff);
        if quota == 0 || conn.is_held && !conn.backlog.may_hold_up(cutoff) {
            self.counts.backlogs += 1;
            return Wait::BacklogTurn;
        }
        if conn.is_held {
            return self.read_while_held(conn);
        }
        self.sequenced_until = self.sequenced_until.max(conn.arrival.time);
        self.budget.begin_turn(quota.min(room));
        let spent_before = self.budget.spent();
        let handled_before = self.handled;
        let wait = self.handle_read(conn, now);
        // A mass cancel counts as one message, or it would cost the next its place.
        let uncounted = if conn.is_held { MASS_WEIGHT } else { 0 };
        let weight = self.budget.spent() - spent_before - uncounted;
        conn.backlog.add(self.handled - handled_before, weight);
        self.served_quiet_client |= wait != Wait::Turn && self.budget.is_shared(now.mono);
        wait
    }

    /// A logon has no time priority, and many of them must not hold up an order. So it is served
    /// with the backlogs. Before that it queues once more, behind the ends of connections that were
    /// found meanwhile: one may be its own session's, for which it would be refused.
    #[cold]
    fn defer_logon(&mut self, conn: &mut Conn) -> Wait {
        if conn.wait == Wait::SecondTurn {
            return Wait::BacklogTurn;
        }
        self.set_arrival(conn, self.port.time());
        Wait::SecondTurn
    }

    /// Serves a backlogged connection. It has caught up, and takes its place in the queue again,
    /// when its next message is younger than another that waits there, or than the cut-off.
    fn backlog_turn(&mut self, conn: &mut Conn, room: usize, now: Now, cutoff: Nanos) -> Wait {
        if core::mem::take(&mut conn.backlog.skips_turn) {
            return Wait::BacklogTurn;
        }
        if !conn.has_session() {
            conn.acceptor.on_delayed(conn.queued_at, now.mono);
            conn.queued_at = now.mono;
        }
        let front = self.queue.earliest().map_or(cutoff, |earliest| earliest.min(cutoff));
        self.budget.begin_turn(self.budget.backlog_turn(now.mono).min(room));
        while conn.arrival.time <= front {
            if self.budget.is_turn_over() || conn.is_held {
                return Wait::BacklogTurn;
            }
            match self.handle_read(conn, now) {
                Wait::Turn => {}
                wait => return wait,
            }
        }
        Wait::Turn
    }

    /// Handles the frames of the connection's last read while the turn lasts, and then reads on to
    /// learn when its next frame arrived.
    fn handle_read(&mut self, conn: &mut Conn, now: Now) -> Wait {
        conn.wait = Wait::Event;
        if conn.last_read == LastRead::End {
            conn.end(Close::of(TerminationCode::Finished, DisconnectCause::PeerClosed));
            self.handled += 1;
            return self.interrupt_turn(conn, now.mono);
        }
        let received = self.port.utc_of(conn.arrival.time);
        let commands_before = self.counts.commands;
        self.frames(conn, Times { now: now.mono, received });
        // If the thread was paused in this cycle, the client was heard later than `now` says.
        if received > now.utc && conn.has_session() {
            conn.acceptor.on_heard(Nanos(now.mono.0 + received.since(now.utc)));
        }
        if self.counts.commands > commands_before {
            self.budget.note_sender(conn.id(), now.mono);
            let waited_ns = now.utc.since(received);
            self.waits.push(Waited { commands: self.counts.commands, waited_ns });
        }
        if !conn.is_ready() {
            return self.interrupt_turn(conn, now.mono);
        }
        if self.read_frame(conn) { Wait::Turn } else { Wait::Event }
    }

    /// Ends the turn of a connection that awaits an answer or has ended. An end that a client has
    /// caused is logged before the messages that arrived after it.
    #[cold]
    fn interrupt_turn(&mut self, conn: &mut Conn, now: Nanos) -> Wait {
        if !conn.is_open() {
            self.budget.spend(QUANTUM_MAX / CLOSES_PER_CYCLE);
            self.close(conn, now, &mut 1);
        } else if conn.is_held {
            return self.read_while_held(conn);
        } else if conn.question.is_some() {
            self.wake(conn);
        }
        Wait::Event
    }
}
