//! The steps of a change of the venue, and a client's request for its instruments.
//!
//! A change is a Begin, any number of other steps, and a Commit. Only the Commit has an effect: it
//! applies all the steps in their order, or none.

use crate::limits::COMMAND_BODY_BYTES;
use crate::order_codes::code;
use crate::reference_data::ROW_BYTES;
use crate::{MarketDataQuery, MdReqId, SymbolId};
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

code! {
    /// A step of a change of the venue. Values are part of the log format.
    VenueStep {
        /// Begins the change whose request id is `id`, and drops an unfinished one.
        Begin = 1,
        /// Appends the payload's first `part` bytes to the change's note for the audit trail.
        Note = 2,
        /// Applies the change `id`. The payload is the reference data's revision from which it was
        /// drafted, the number of steps since Begin, and a number that identifies its author.
        Commit = 3,
        /// Stores row `part` of the entry `id` in `table`. Row 0 removes the former entry first.
        Put = 16,
        /// Removes the entry `id` from `table`.
        Remove = 17,
        /// A [`crate::DefineSymbol`]. It is refused if the symbol's live orders do not fit it.
        Define = 18,
        /// A [`crate::DefineSymbol`]. If the symbol's live orders do not fit it, all are cancelled.
        Redefine = 19,
        /// A [`crate::SetBands`], and behind it the [`crate::Ranges`].
        Bands = 20,
        /// A [`crate::SetPhase`].
        Phase = 21,
        /// Moves symbol `id` to its calendar's current phase; without a calendar, to Continuous.
        /// It ends a halt only if `part` is 1.
        Align = 22,
        /// An [`crate::OperatorCommand`].
        Control = 23,
        /// An [`crate::OperatorCommand`] whose target is a firm, whatever its scope.
        FirmControl = 24,
        /// Busts the trade `id`, whose entry in [`crate::Table::Bust`] this change has stored.
        /// If the payload begins with 1, the decimals of the entry's base and quote asset follow.
        Bust = 25,
        /// Replaces the first row of the entry `id` in [`crate::Table::Fix`], and keeps its text.
        Revise = 26,
        /// A [`crate::SessionControl`]. It must be its change's only step.
        SessionControl = 27,
        /// Begins to count the orders and positions of account `id`, ahead of its first limit.
        CountAccount = 28,
        /// Begins to count the orders and positions of firm `id`, ahead of its first limit.
        CountFirm = 29,
        /// Bytes that a later step reads. It does nothing itself.
        Data = 30,
        /// A [`crate::DefineSymbol`], and two u32: how many steps earlier the Data of its contract
        /// and of its tick table begin, or 0. If `part` is 1, orders that do not fit are cancelled.
        Specify = 31,
        /// As Specify, but it only cancels some of the orders that do not fit.
        /// A change that ends with one whose `part` is 0 goes on with another, and is not audited.
        Sift = 32,
        /// A [`crate::ScopedLimits`].
        Limit = 33,
        /// A [`crate::SetPosition`].
        Position = 34,
        /// A [`crate::Split`], and behind it the `key` of its [`crate::SplitEntry`].
        Split = 35,
        /// A [`crate::Reprice`].
        Reprice = 36,
        /// Lets withdrawals pass again after a rollback.
        Reconcile = 37,
        /// Opens a venue that has started closed; by auctions if `part` is 1.
        Open = 38,
        /// Ends the quarantine of symbol `id`; by an auction if `part` is 1.
        OpenSymbol = 39,
        /// Lets all sessions repeat the kinds of request that were voided for them.
        Unblock = 40,
        /// The [`crate::AuctionRules`] of symbol `id`.
        AuctionRules = 41,
        /// As Align, and it ends a halt. A crossed book gets a timed call before Continuous.
        Resume = 42,
        /// The venue's [`crate::ProtectionLimits`] of account `id`.
        Protect = 43,
    }
}

body! {
    /// One step of a change of the venue.
    VenueCommand {
        id: u64,
        part: u16,
        step: VenueStep,
        /// A [`crate::Table`] code for Put, Remove and Revise; otherwise zero.
        table: u8,
        /// Must be zero.
        reserved: [u8; 4],
        /// The step's data, padded with zeros.
        payload: [u8; ROW_BYTES],
    }
}

impl VenueCommand {
    /// A step with this data.
    ///
    /// # Panics
    /// If the data is longer than [`ROW_BYTES`].
    #[must_use]
    pub fn new(step: VenueStep, id: u64, bytes: &[u8]) -> Self {
        let mut payload = [0; ROW_BYTES];
        payload[..bytes.len()].copy_from_slice(bytes);
        Self { id, part: 0, step, table: 0, reserved: [0; 4], payload }
    }

    /// The payload as a `T`; `None` if a field is outside its enumeration.
    #[must_use]
    pub fn read<T: TryFromBytes>(&self) -> Option<T> {
        T::try_read_from_prefix(&self.payload).ok().map(|(value, _)| value)
    }
}

/// SecurityListRequest: asks for instruments, and for notices of their changes.
///
/// It is logged as a [`MarketDataQuery`] of depth 0. Older builds and older rules reject that in
/// the same way, so a client may send it while a cluster is being upgraded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InstrumentQuery {
    /// SecurityReqID (FIX tag 320).
    pub request_id: u64,
    /// One instrument, or `None` for all.
    pub symbol: Option<SymbolId>,
    /// Whether the session gets a notice of every later change; `None` leaves that as it is.
    pub subscribes: Option<bool>,
}

impl InstrumentQuery {
    /// The query in its logged form.
    #[must_use]
    pub fn logged(&self) -> MarketDataQuery {
        let subscribes = self.subscribes.map_or(0, |is_on| if is_on { 1 } else { 2 });
        MarketDataQuery {
            md_req_id: MdReqId(self.request_id),
            symbol: self.symbol.unwrap_or_default(),
            depth: 0,
            reserved: [1, self.symbol.is_some().into(), subscribes],
        }
    }

    /// As [`Self::logged`], for a query that wants each instrument's status too.
    #[must_use]
    pub fn logged_with_status(&self) -> MarketDataQuery {
        let mut logged = self.logged();
        logged.reserved[0] = 2;
        logged
    }

    /// True for what [`Self::logged_with_status`] has made.
    #[must_use]
    pub fn wants_status(logged: &MarketDataQuery) -> bool {
        logged.reserved[0] == 2
    }

    /// Reads an instrument query from its logged form; `None` for an ordinary market data query.
    #[must_use]
    pub fn of(logged: &MarketDataQuery) -> Option<Self> {
        let [1 | 2, is_one, subscribes] = logged.reserved else { return None };
        Some(Self {
            request_id: logged.md_req_id.0,
            symbol: (is_one == 1).then_some(logged.symbol),
            subscribes: (subscribes != 0).then_some(subscribes == 1),
        })
    }
}
