//! Ends the client's flow (FIXP FinishedSending), and closes connections.
//!
//! Not here: Terminate of a client that is done (initiator.rs).

use super::{Close, Initiator, Now};
use gavel_types::{ReportNo, SeqNo};
use gavel_wire::client::{encode_finished_sending, encode_terminate};

/// Progress of ending the client's flow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Finish {
    /// Messages may follow.
    No,
    /// The application has called `finish`; FinishedSending follows the last message.
    Asked,
    /// FinishedSending was sent on this connection.
    Said,
    /// The engine has logged the end of the flow; every earlier report has a number below `until`.
    Done { until: ReportNo },
}

impl Initiator {
    /// Ends the client's flow. FinishedSending is sent after the last message, and repeated until
    /// the engine confirms it. Messages already submitted are still answered.
    pub fn finish(&mut self) {
        if self.finish == Finish::No {
            self.finish = Finish::Asked;
        }
    }

    /// True once the engine has logged the end of the flow, and every earlier report has been
    /// delivered.
    #[must_use]
    pub fn is_finished(&self) -> bool {
        matches!(self.finish, Finish::Done { until } if self.inflow.is_past(until))
    }

    pub(super) fn say_finished(&mut self, now: Now) {
        let session = self.config.session;
        let last = SeqNo(self.pending.next_seq().0 - 1);
        self.say(now, |out| encode_finished_sending(session, last, out));
    }

    /// Encodes the Terminate for a connection that is closed for `reason`, and returns its length.
    /// `None` if the reason needs no Terminate, or a message may be only partly sent.
    #[must_use]
    pub fn farewell(&self, reason: Close, out: &mut [u8]) -> Option<usize> {
        let code = reason.farewell().filter(|_| self.out_sent == 0)?;
        Some(encode_terminate(self.config.session, code, out))
    }
}
