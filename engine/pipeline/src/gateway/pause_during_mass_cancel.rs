//! Holds a connection's input back while the machine works on its mass cancel, kill switch or phase
//! change. A client may rely on such a request being finished before its next one.
//!
//! Invariants: a hold ends when the executor has answered the request, even if the record is not
//! durable yet. A held connection is not timed out for silence.
//! Not here: when a request counts as answered (executor/long_request_completions.rs).

use super::connection::Wait;
use super::{Conn, Gateway, Handler};
use crate::executor::{Answered, may_take_steps};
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
        !self.answers.is_empty()
    }
}

impl<P: Ingress> Gateway<P> {
    /// Switches holds on: a mass cancel, kill switch or phase change then holds back its
    /// connection's input until the ring `answers` reports it as answered.
    pub(crate) fn hold_for(&mut self, answers: Reader<Answered>, sessions: usize) {
        self.handler.holds = Some(Holds { answers, awaited: vec![None; sessions] });
    }

    /// Resumes reading from each held connection whose request has been answered.
    pub(super) fn end_holds(&mut self, now: Nanos) {
        while let Some(holds) = &mut self.handler.holds
            && let Some((session, number)) = holds.answers.pop()
        {
            let awaited = holds.awaited.get_mut(session.0 as usize);
            if let Some((_, id)) = awaited.and_then(|it| it.take_if(|it| it.0 == number))
                && let Some(conn) = self.conns.get_mut(id)
            {
                conn.wait = Wait::Event;
                conn.acceptor.on_not_read(now);
                self.handler.wake(conn);
            }
        }
    }
}

impl<P: Ingress> Handler<P> {
    /// Holds back a connection's input if its command may take several records.
    pub(super) fn hold(&mut self, conn: &mut Conn, command: &Command) {
        if let Some(holds) = self.holds.as_mut().filter(|_| may_take_steps(command.kind)) {
            holds.awaited[command.session.0 as usize] = Some((command.client_seq, conn.id()));
            conn.wait = Wait::Completion;
        }
    }
}
