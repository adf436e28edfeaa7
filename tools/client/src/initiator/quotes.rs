//! Queues the requests of market makers.

use super::Initiator;
use crate::MassCancel;
use crate::answer::{Request, RequestKind};
use crate::event::SubmitError;
use gavel_types::limits::QUOTE_ENTRIES_MAX;
use gavel_types::{KillSwitch, MassAction, MassQuote, ProtectionRequest, QuoteEntry, SeqNo};
use gavel_wire::client::{encode_kill_switch, encode_protection, encode_quote_cancel};

impl Initiator {
    /// As [`Client::mass_quote`](crate::Client::mass_quote).
    ///
    /// # Errors
    /// [`SubmitError`]: the mass quote was not queued.
    pub fn mass_quote(
        &mut self,
        asked: MassQuote,
        entries: &[QuoteEntry],
    ) -> Result<SeqNo, SubmitError> {
        self.check_room(false)?;
        if entries.len() > QUOTE_ENTRIES_MAX {
            return Err(SubmitError::NotAMessage);
        }
        if !self.is_established() {
            return Err(SubmitError::NotEstablished);
        }
        let seq = self.pending.push_mass_quote(&asked, entries).ok_or(SubmitError::Full)?;
        self.counters.submitted += 1;
        Ok(seq)
    }

    /// As [`Client::has_room_for_mass_quote`](crate::Client::has_room_for_mass_quote).
    #[must_use]
    pub fn has_room_for_mass_quote(&self) -> bool {
        self.is_established() && self.room() > 0 && self.pending.mass_quotes.has_room()
    }

    /// As [`Client::cancel_quotes`](crate::Client::cancel_quotes).
    ///
    /// # Errors
    /// [`SubmitError`]: the request was not queued.
    pub fn cancel_quotes(&mut self, which: MassCancel) -> Result<SeqNo, SubmitError> {
        let request = Request { kind: RequestKind::MassAction, name: which.cl_ord_id.0 };
        self.submit_encoded(request, |out| encode_quote_cancel(&MassAction::from(which), out))
    }

    /// As [`Client::ask_protection`](crate::Client::ask_protection).
    ///
    /// # Errors
    /// [`SubmitError`]: the request was not queued.
    pub fn ask_protection(&mut self, asked: ProtectionRequest) -> Result<SeqNo, SubmitError> {
        let request = Request { kind: RequestKind::Protection, name: asked.request_id };
        self.submit_encoded(request, |out| encode_protection(&asked, out))
    }

    /// As [`Client::turn_kill_switch`](crate::Client::turn_kill_switch).
    ///
    /// # Errors
    /// [`SubmitError`]: the request was not queued.
    pub fn turn_kill_switch(&mut self, asked: KillSwitch) -> Result<SeqNo, SubmitError> {
        let request = Request { kind: RequestKind::MassAction, name: asked.request_id };
        self.submit_encoded(request, |out| encode_kill_switch(&asked, out))
    }
}
