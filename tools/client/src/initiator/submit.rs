//! Queues the application's messages for sending. Each stays in the queue until it is answered.

use super::finish::Finish;
use super::{Initiator, Standing, State};
use crate::answer::{Request, RequestKind};
use crate::event::SubmitError;
use gavel_types::{LimitsQuery, Memo, Nanos, SeqNo};
use gavel_wire::client::{Application, encode_limits, encode_memo};
use std::time::Duration;

/// The mass cancels that are queued beyond `in_flight_max`, so that a firm can pull its orders
/// although they have filled the queue in an outage.
pub(super) const SPARE_MASS_CANCELS: usize = 16;

impl Initiator {
    /// Queues a message and returns its sequence number.
    ///
    /// # Errors
    /// [`SubmitError`]: the message was not queued.
    pub fn submit(&mut self, message: &Application, utc: Nanos) -> Result<SeqNo, SubmitError> {
        self.check_room(matches!(message, Application::MassAction(_)))?;
        let seq = self.pending.push(message, utc).ok_or(SubmitError::NotAMessage)?;
        self.counters.submitted += 1;
        Ok(seq)
    }

    /// As [`Client::submit_memo`](crate::Client::submit_memo).
    ///
    /// # Errors
    /// [`SubmitError`]: the memo was not queued.
    pub fn submit_memo(&mut self, memo: &Memo) -> Result<SeqNo, SubmitError> {
        self.submit_encoded(Request::MEMO, |out| encode_memo(memo, out))
    }

    /// As [`Client::ask_limits`](crate::Client::ask_limits).
    ///
    /// # Errors
    /// [`SubmitError`]: the request was not queued.
    pub fn ask_limits(&mut self, asked: LimitsQuery) -> Result<SeqNo, SubmitError> {
        let request = Request { kind: RequestKind::Limits, name: asked.request_id };
        self.submit_encoded(request, |out| encode_limits(&asked, out))
    }

    /// As [`Client::send_cancelled_orders`](crate::Client::send_cancelled_orders).
    pub fn send_cancelled_orders(&mut self) {
        self.withdrawal.if_cancelled = false;
    }

    /// As [`Client::limit_order_age`](crate::Client::limit_order_age).
    pub fn limit_order_age(&mut self, age_max: Duration) {
        self.withdrawal.age_max = Some(age_max);
    }

    pub(super) fn submit_encoded(
        &mut self,
        request: Request,
        encode: impl FnOnce(&mut [u8]) -> usize,
    ) -> Result<SeqNo, SubmitError> {
        self.check_room(request.kind == RequestKind::MassAction)?;
        self.counters.submitted += 1;
        Ok(self.pending.push_encoded(request, encode))
    }

    pub(super) fn check_room(&self, is_mass_cancel: bool) -> Result<(), SubmitError> {
        match self.standing {
            Standing::Known => {}
            Standing::Unknown { .. } => return Err(SubmitError::NotEstablished),
            _ => return Err(SubmitError::Halted),
        }
        if matches!(self.state, State::Closing { .. }) {
            return Err(SubmitError::Halted);
        }
        if self.finish != Finish::No {
            return Err(SubmitError::Finished);
        }
        let is_full = self.pending.len() >= self.config.in_flight_max;
        if is_full && (!is_mass_cancel || self.pending.is_full()) {
            return Err(SubmitError::Full);
        }
        Ok(())
    }
}
