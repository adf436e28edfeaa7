//! Holds a connection's input back while the machine works on its mass cancel, kill switch or phase
//! change. Clients match answers to requests by their order, and the machine answers such a request
//! only when its work is done, which may take many records.
//!
//! A held connection that has an order or a cancel waiting keeps its place in the queue, so what
//! has arrived later waits too. One that has only queries, memos or heartbeats lets others pass.
//! Behind a request that takes several records, orders count like queries.
//!
//! Invariants: a hold ends when the executor has answered the request, even if the record is not
//! durable yet. A held connection is not timed out for silence.
//! Limits: the quotas and the time for which others wait (ready_connections.rs).
//! Not here: when a request counts as answered (executor/long_request_completions.rs).

use super::connection::Wait;
use super::ready_connections::{has_cancel, has_order_or_cancel};
use super::{Conn, Gateway, HELD_BYTES, Handler};
use crate::executor::{Answered, Stage, may_take_steps};
use alloc::vec;
use alloc::vec::Vec;
use gavel_contract::Ingress;
use gavel_link::Reader;
use gavel_types::{Command, ConnId, Nanos, SeqNo};

#[derive(Debug)]
pub(super) struct Holds {
    answers: Reader<Answered>,
    /// By session slot: the number of the unanswered request, and the connection that is held back.
    awaited: Vec<Option<(SeqNo, ConnId)>>,
}

impl Holds {
    #[inline]
    pub(super) fn has_answers(&self) -> bool {
        self.answers.has_news()
    }
}

impl<P: Ingress> Gateway<P> {
    /// Switches holds on: a mass cancel, kill switch or phase change then holds back its
    /// connection's input until the ring `answers` reports it as answered.
    pub(crate) fn hold_for(&mut self, answers: Reader<Answered>, sessions: usize) {
        self.handler.holds = Some(Holds { answers, awaited: vec![None; sessions] });
    }

    /// Goes on with each held connection whose request has been answered.
    pub(super) fn end_holds(&mut self, now: Nanos) {
        while let Some(holds) = &mut self.handler.holds
            && let Some((session, number, stage)) = holds.answers.pop()
        {
            if let Some(awaited) = holds.awaited.get_mut(session.0 as usize)
                && let Some((_, id)) = awaited.filter(|it| it.0 == number)
                && let Some(conn) = self.conns.find(id)
            {
                conn.is_held_long = stage == Stage::InSteps;
                if conn.is_held_long {
                    continue;
                }
                *awaited = None;
                conn.is_held = false;
                if conn.wait == Wait::Completion {
                    conn.wait = Wait::Event;
                }
                conn.acceptor.on_not_read(now);
                self.handler.wake(conn);
            }
        }
    }
}

impl Conn {
    /// True if a held connection has a message that keeps later ones of others waiting.
    #[cold]
    pub(super) fn holds_others_up(&self) -> bool {
        if self.is_held_long { has_cancel(&self.input) } else { has_order_or_cancel(&self.input) }
    }
}

impl<P: Ingress> Handler<P> {
    /// Holds back a connection's input if its command may take several records.
    pub(super) fn hold(&mut self, conn: &mut Conn, command: &Command) {
        if let Some(holds) = self.holds.as_mut().filter(|_| may_take_steps(command.kind)) {
            holds.awaited[command.session.0 as usize] = Some((command.client_seq, conn.id()));
            conn.is_held = true;
        }
    }

    /// Reads a held connection up to a message that holds others up.
    #[cold]
    pub(super) fn read_while_held(&mut self, conn: &mut Conn) -> Wait {
        while !conn.holds_others_up() {
            if conn.input.rest().len() >= HELD_BYTES || !self.read(conn) {
                return Wait::Completion;
            }
        }
        Wait::Turn
    }
}
