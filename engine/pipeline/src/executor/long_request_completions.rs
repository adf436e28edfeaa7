//! Tells the gateway when a request that may take many records has been answered.
//!
//! The gateway needs this to hold back a client's next request until its mass cancel has finished.
//!
//! Inputs -> outputs: such requests, as they are applied -> their session and number, once the
//! machine owes the session no answer. That includes refused requests and duplicates.
//! Limits: only the newest such request of each session is tracked.

use alloc::vec::Vec;
use gavel_link::Writer;
use gavel_types::{CommandKind, Index, LogRecord, SeqNo, SessionSlot};

/// A session, and the number of its request.
pub(crate) type Answered = (SessionSlot, SeqNo);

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
            self.open.retain(|((session, _), _)| *session != command.session);
            self.open.push(((command.session, command.client_seq), stamp.index));
        }
    }

    /// True if [`Self::report`] may have left an answer out for lack of room.
    #[inline]
    pub(super) fn is_blocked(&self) -> bool {
        !self.open.is_empty() && !self.ring.has_room(1)
    }

    /// Tells the gateway which requests have been answered, as far as the ring has room.
    #[inline]
    pub(super) fn report(&mut self, applied: Index, owes_answer: impl Fn(SessionSlot) -> bool) {
        self.open.retain(|(request, index)| {
            let is_told = *index <= applied && !owes_answer(request.0) && self.ring.has_room(1);
            if is_told {
                self.ring.push(*request);
            }
            !is_told
        });
    }
}
