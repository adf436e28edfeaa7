//! Tells the gateway when a request that may take many records has been answered.
//!
//! The gateway needs this to hold back a client's next request until its mass cancel has finished.
//!
//! Inputs -> outputs: such requests, as they are applied -> their session and number, once the
//! machine owes the session no answer. That includes refused requests and duplicates. A request
//! that outlasts its own record is reported then too.
//! Limits: only the newest such request of each session is tracked.

use alloc::vec::Vec;
use gavel_link::Writer;
use gavel_types::{CommandKind, Index, LogRecord, SeqNo, SessionSlot};

/// A session, the number of its request, and how far that is.
pub(crate) type Answered = (SessionSlot, SeqNo, Stage);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    Logged,
    /// Its work goes on in timer records.
    InSteps,
    Answered,
}

/// True for a kind of request whose work may go on in later timer records.
#[inline]
pub(crate) fn may_take_steps(kind: u8) -> bool {
    const KINDS: [u8; 6] = [
        CommandKind::MassAction.code(),
        CommandKind::FirmCancel.code(),
        CommandKind::QuoteCancel.code(),
        CommandKind::KillSwitch.code(),
        CommandKind::Kill.code(),
        CommandKind::SetPhase.code(),
    ];
    KINDS.contains(&kind)
}

#[derive(Debug)]
pub(super) struct Answers {
    ring: Writer<Answered>,
    /// The requests whose end the gateway has not been told yet, each with its record's index.
    open: Vec<(Answered, Index)>,
}

impl Answers {
    pub(super) fn new(ring: Writer<Answered>, sessions: usize) -> Self {
        Self { ring, open: Vec::with_capacity(sessions) }
    }

    /// Notes that the executor begins a request that may take several records.
    #[cold]
    pub(super) fn begin(&mut self, LogRecord { stamp, command }: &LogRecord) {
        if (command.session.0 as usize) < self.open.capacity() {
            self.open.retain(|((session, ..), _)| *session != command.session);
            self.open.push(((command.session, command.client_seq, Stage::Logged), stamp.index));
        }
    }

    /// Tells the gateway how far the requests are, as far as the ring has room. False if that
    /// has left one out.
    #[inline]
    pub(super) fn report(
        &mut self,
        applied: Index,
        owes_answer: impl Fn(SessionSlot) -> bool,
    ) -> bool {
        if self.open.is_empty() {
            return true;
        }
        let mut has_room = true;
        self.open.retain_mut(|((session, number, told), index)| {
            has_room &= self.ring.has_room(1);
            if *index <= applied && has_room {
                let stage = if owes_answer(*session) { Stage::InSteps } else { Stage::Answered };
                if core::mem::replace(told, stage) != stage {
                    self.ring.push((*session, *number, stage));
                }
            }
            *told != Stage::Answered
        });
        has_room
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_types::{Command, Stamp};

    #[test]
    fn a_request_that_outlasts_its_record_is_reported_once_before_its_answer() {
        let (writer, mut reader) = gavel_link::ring(4);
        let mut answers = Answers::new(writer, 1);
        let command = Command { session: SessionSlot(0), client_seq: SeqNo(9), ..Command::tick() };
        answers.begin(&LogRecord { stamp: Stamp { index: Index(5), ..Stamp::default() }, command });
        let told =
            [(4, true), (5, true), (6, true), (7, false), (8, false)].map(|(index, owes)| {
                assert!(answers.report(Index(index), |_| owes));
                reader.pop().map(|(_, _, stage)| stage)
            });
        assert_eq!(told, [None, Some(Stage::InSteps), None, Some(Stage::Answered), None]);
        answers.begin(&LogRecord { stamp: Stamp::default(), command });
        (0..4).for_each(|_| answers.ring.push((SessionSlot(0), SeqNo(1), Stage::Answered)));
        assert!(!answers.report(Index(9), |_| false), "the executor must come back for it");
    }
}
