//! The record that takes the place of a *poison record*: one that makes the machine panic or hang.

use crate::limits::COMMAND_BODY_BYTES;
use crate::order_codes::code;
use crate::{Body, Command, CommandKind, RejectedMessage, SessionUuid, SymbolId, Term};
use core::mem::offset_of;
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

code! {
    /// How far an instrument is kept from the code that a poison record has failed in. Values are
    /// part of the log format.
    Quarantine {
        /// Not at all.
        None = 0,
        /// The instrument and its timers are halted. Its orders can be cancelled.
        CancelOnly = 1,
        /// Cancels fail too, so its orders stay until it is opened, which cancels them all.
        Frozen = 2,
    }
}

body! {
    /// An operator has voided the record that had this index. This one begins a new history, and
    /// has the session and the sequence number of the voided request, if there was one.
    VoidRecord {
        /// The answer to that request.
        rejection: RejectedMessage,
        /// The term of the voided record.
        term: Term,
        /// A hash of the voided transfer, by which its repeats are refused; 0 for other kinds.
        transfer_hash: u64,
        /// The session of a voided Negotiate or Establish; all zero for other kinds.
        logon: SessionUuid,
        /// The instrument in which the record failed, unless `quarantine` is `None`.
        symbol: SymbolId,
        quarantine: Quarantine,
        /// The [`CommandKind`] code of the voided record.
        kind: u8,
        /// True if the whole venue is closed until an operator opens it.
        closes_venue: bool,
        /// Must be zero.
        reserved: u8,
    }
}

impl Command {
    /// The session that a Negotiate or an Establish names. Those have no session slot yet.
    #[must_use]
    pub fn logon(&self) -> Option<SessionUuid> {
        match self.parse() {
            Ok(Body::Negotiate(negotiate)) => Some(negotiate.uuid),
            Ok(Body::Establish(establish)) => Some(establish.uuid),
            _ => None,
        }
    }

    /// The instrument of a request that always names exactly one.
    #[inline]
    #[must_use]
    pub fn symbol(&self) -> Option<SymbolId> {
        // No body begins with its symbol, so an offset of 0 means that it has none.
        const OFFSETS: &[u8; 256] = &{
            let mut table = [0; 256];
            macro_rules! fill {
                ($($kind:ident: $body:ident),+) => {$(
                    table[CommandKind::$kind as usize] = offset_of!(crate::$body, symbol) as u8;
                )+};
            }
            fill!(NewOrder: NewOrder, Cancel: CancelOrder, Replace: ReplaceOrder);
            fill!(Reduce: ReduceOrder, MarketData: MarketDataQuery, OrderStatus: OrderStatusQuery);
            fill!(DefineSymbol: DefineSymbol, SetPhase: SetPhase, SetBands: SetBands);
            table
        };
        let offset = usize::from(OFFSETS[usize::from(self.kind)]);
        let bytes = self.body.get(offset..)?.first_chunk().filter(|_| offset != 0)?;
        Some(SymbolId(u32::from_le_bytes(*bytes)))
    }
}
