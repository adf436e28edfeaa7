//! The fast path from a frame straight to its command, for orders, cancels and replaces.
//!
//! Invariants: the command and the state afterwards equal those of `decode`, `check_form` and
//! [`Acceptor::on_message`], which together copy a message four times.
//! Not here: every other frame, and every refusal.

use super::{Acceptor, SEQ_MAX, State};
use crate::client::order_command;
use crate::frame::Frame;
use gavel_types::{Command, Nanos, SeqNo};

impl Acceptor {
    /// Passes the frame's command to `log`. Returns false, with nothing changed, if the frame must
    /// go through [`Acceptor::on_message`].
    #[inline(always)]
    pub fn on_order(&mut self, now: Nanos, frame: &Frame<'_>, log: impl FnOnce(Command)) -> bool {
        let State::Established(session) = &mut self.state else { return false };
        let is_open = !session.is_finished && session.next <= SEQ_MAX;
        if !is_open || order_command(frame, (session.slot, session.next), log).is_none() {
            return false;
        }
        session.next = SeqNo(session.next.0 + 1);
        session.high = session.high.max(session.next);
        self.heard = now;
        true
    }
}
