//! The calls of a market maker.

use super::Client;
use crate::{MassCancel, SubmitError};
use gavel_types::{KillSwitch, MassQuote, ProtectionRequest, QuoteEntry, SeqNo};

impl Client {
    /// Queues a mass quote of up to 100 entries. The count in `asked` is not read. Its answer is a
    /// notice, or a BusinessMessageReject.
    ///
    /// Quotes end with the connection, and a mass quote is never sent again on a later one. Its
    /// answer is then NotApplied, unless the venue has it already.
    ///
    /// # Errors
    /// [`SubmitError::NotEstablished`] between connections, and [`SubmitError::NotAMessage`] for
    /// too many entries. After any error, the mass quote was not queued.
    pub fn mass_quote(
        &mut self,
        asked: MassQuote,
        entries: &[QuoteEntry],
    ) -> Result<SeqNo, SubmitError> {
        self.session.mass_quote(asked, entries)
    }

    /// True if [`Client::mass_quote`] would accept one now. At most 64 long ones wait to be sent.
    #[must_use]
    pub fn has_room_for_mass_quote(&self) -> bool {
        self.session.has_room_for_mass_quote()
    }

    /// Queues a cancel of the session's quotes that match. It is answered as a mass cancel is.
    ///
    /// # Errors
    /// [`SubmitError`]: the request was not queued.
    pub fn cancel_quotes(&mut self, which: MassCancel) -> Result<SeqNo, SubmitError> {
        self.session.cancel_quotes(which)
    }

    /// Queues a request that reads, sets or resets an account's market-maker protection. Its answer
    /// is a notice, or a BusinessMessageReject.
    ///
    /// # Errors
    /// [`SubmitError`]: the request was not queued.
    pub fn ask_protection(&mut self, asked: ProtectionRequest) -> Result<SeqNo, SubmitError> {
        self.session.ask_protection(asked)
    }

    /// Queues a request that turns the firm's own kill switch on or off. It is answered as a mass
    /// cancel is. A request to turn it off is withdrawn if it has waited through an outage.
    ///
    /// # Errors
    /// [`SubmitError`]: the request was not queued.
    pub fn turn_kill_switch(&mut self, asked: KillSwitch) -> Result<SeqNo, SubmitError> {
        self.session.turn_kill_switch(asked)
    }
}
