//! What the session layer needs of a machine beyond [`Machine`]: its sessions' orders and symbols.
//!
//! No method has a default, so a wrapper that forgets one does not compile.

use crate::{
    Additions, Amendment, BadState, Ledger, Machine, MoveRefusal, MoveRow, Outbox, StateSink,
    StepResult, SymbolState,
};
use alloc::vec::Vec;
use core::ops::Range;
use gavel_types::{
    Account, CancelReason, ClOrdId, Event, ExecId, FirmId, InstrumentStatus, LimitsInForce, Nanos,
    OpenOrder, OrderId, OrderSelection, Participant, Price, Product, ProtectionReport, Qty,
    QuotaEntry, QuoteEntry, Regime, ReplaceOrder, SessionSlot, Side, Stamp, SteeringResult,
    SymbolId, TrdMatchId, VenueLimits,
};

/// The price and quantities that an auction would have if it ended now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Indicative {
    pub price: Price,
    /// The quantity that would trade.
    pub paired: Qty,
    /// The side of the surplus, if there is one.
    pub side: Side,
    /// The quantity that would stay unfilled at the auction's price, capped at the displayed
    /// quantity so that it does not reveal an iceberg's reserve.
    pub surplus: Qty,
    /// The number of price levels that were read to compute these figures.
    pub levels: u32,
}

/// A machine that keeps the orders of client sessions.
pub trait OrderMachine: Machine + SessionOrders + QuoteMachine + VenueMachine + FeedSource {
    /// The machine's ledger, if it has one.
    fn ledger(&self) -> Option<&dyn Ledger>;

    fn ledger_mut(&mut self) -> Option<&mut dyn Ledger>;

    /// The highest TrdMatchID that was assigned or skipped; 0 if there is none.
    fn last_trade(&self) -> TrdMatchId;

    /// The number of live orders of a session.
    fn live_orders(&self, session: SessionSlot) -> u32;

    /// Cancels every live order of a session, in the order in which they were entered; each is
    /// reported Canceled for `why`. Pauses and resumes as [`Machine::apply`] does, but may be
    /// called however little room `out` has.
    fn cancel_session(
        &mut self,
        stamp: Stamp,
        session: SessionSlot,
        why: CancelReason,
        out: &mut impl Outbox,
    ) -> StepResult;

    /// Sets the limits and matching rules for the following records. A new machine has the limits
    /// of its Plan and the newest rules. If `regime` has no limits, the current ones stay.
    ///
    /// # Errors
    /// [`BadState`] if the limits exceed what the machine allocated, or conflict with its state.
    /// Nothing has changed then.
    fn govern(&mut self, regime: &Regime) -> Result<(), BadState>;

    /// Drops the settings (risk limits, kill switch) of a session that has ended, so that they do
    /// not apply to the next session in its slot. The session has no live orders.
    fn forget_session(&mut self, session: SessionSlot);
}

/// What sessions ask about their own and their firms' orders.
pub trait SessionOrders {
    /// A new session takes this slot: forget the previous session's state. The slot has no live
    /// order.
    fn begin_session(&mut self, session: SessionSlot);

    /// The session layer has refused an order or a replace with this ClOrdID. So a cancel of that
    /// id no longer means an order that once had it.
    fn note_refused_id(&mut self, session: SessionSlot, name: ClOrdId);

    /// Writes the history that the machine keeps to answer queries about finished orders. It is
    /// part of the digest of the whole state. Writes nothing if there is no such history.
    fn show_past(&self, out: &mut impl StateSink);

    /// Counts the live Day orders entered before `before` (to about a second), per symbol,
    /// ascending. Allocates, and takes time proportional to the live orders: for startup, not for a
    /// hot thread.
    fn day_orders(&self, before: Nanos) -> Vec<(SymbolId, u64)>;

    /// True while a session's mass cancel, kill switch or phase change is unanswered, because later
    /// records must finish its work.
    fn owes_answer(&self, session: SessionSlot) -> bool;

    /// The number of live orders of all sessions.
    fn all_live_orders(&self) -> u32;

    /// Says whose a session is. That follows from the sessions, so the machine does not save it.
    /// `may_have_foreign_orders` is false only if all its orders are for accounts of its own firm.
    fn set_participant(
        &mut self,
        session: SessionSlot,
        participant: Participant,
        may_have_foreign_orders: bool,
    );

    /// The number of order slots that were ever used. The low 32 bits of an OrderID are its slot.
    fn used_order_slots(&self) -> u32;

    /// The first live order in these used slots that is of the participant and fits `asked`, with
    /// its session's slot. The caller fills in the session's id.
    fn first_open_order(
        &self,
        of: Participant,
        asked: &OrderSelection,
        slots: Range<u32>,
    ) -> Option<(SessionSlot, OpenOrder)>;

    /// The account of the live order that a replace names.
    fn account_of(&self, session: SessionSlot, replace: &ReplaceOrder) -> Option<Account>;

    /// True if the session has risk limits or an active kill switch, or its order entry is stopped.
    fn has_controls(&self, session: SessionSlot) -> bool;
}

/// One entry of a mass quote that the session layer has admitted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Quote {
    pub entry: QuoteEntry,
    pub account: Account,
    /// A set of [`gavel_types::quote_option`] bits.
    pub options: u8,
    /// False if the firm has used up its quota of orders.
    pub may_add: bool,
}

/// What market makers ask of a machine. Each call belongs to a record that has advanced the time.
/// It pauses and resumes as [`Machine::apply`] does, but may be made however little room `out` has.
pub trait QuoteMachine {
    /// Applies one entry. Each side gets the reports of an order, a replace or a cancel.
    fn quote(
        &mut self,
        stamp: Stamp,
        session: SessionSlot,
        quote: &Quote,
        out: &mut impl Outbox,
    ) -> StepResult;

    /// Cancels a session's quotes, or with [`SessionSlot::NONE`] those of all sessions.
    fn cancel_quotes(
        &mut self,
        stamp: Stamp,
        session: SessionSlot,
        why: CancelReason,
        out: &mut impl Outbox,
    ) -> StepResult;

    /// The state of an account's market-maker protection.
    fn protection(&self, account: Account) -> ProtectionReport;
}

/// What the reference data asks of a machine: to show and change its instruments and firms.
pub trait VenueMachine {
    /// False for a machine that has no use for a venue's reference data, which then takes no
    /// memory.
    const HAS_VENUE: bool;

    /// Checks an amendment against the present state. `additions` is the room in the tables that
    /// the change's earlier amendments need; this amendment's needs are added to it.
    ///
    /// # Errors
    /// Why the change must be refused.
    fn check_amendment(
        &self,
        amendment: &Amendment,
        additions: &mut Additions,
    ) -> Result<(), SteeringResult>;

    /// Applies an amendment; one that would be refused does nothing. Needs as much room in `out` as
    /// [`Machine::apply`], and pauses and resumes in the same way.
    fn amend(&mut self, stamp: Stamp, amendment: &Amendment, out: &mut impl Outbox) -> StepResult;

    /// Applies one step of a symbol's move between clusters. The session layer has checked the
    /// order of the steps. Pauses and resumes as [`Machine::apply`] does.
    ///
    /// # Errors
    /// [`MoveRefusal`]: nothing has changed.
    fn move_symbol(
        &mut self,
        stamp: Stamp,
        row: &MoveRow,
        out: &mut impl Outbox,
    ) -> Result<StepResult, MoveRefusal>;

    /// How many orders the operator's last change has cancelled in the records that followed it;
    /// `None` while it is still cancelling. The count is no part of the state.
    fn ended_later(&self) -> Option<u32>;

    /// When the oldest phase change that is not finished was asked for, if there is one.
    fn changing_since(&self) -> Option<Nanos>;

    /// Replaces all firms' quotas of levels and positions. They follow from the reference data, so
    /// the machine does not save them.
    fn set_quotas(&mut self, has_default: bool, set: impl Iterator<Item = (FirmId, QuotaEntry)>);

    /// The firm that owns an account, or [`FirmId::NONE`].
    fn firm_of(&self, account: Account) -> FirmId;

    /// The symbol at index `nth` of the table of symbols. They are in the order of definition,
    /// except that a new symbol may reuse the index of a delisted one.
    fn nth_symbol(&self, nth: usize) -> Option<SymbolId>;

    /// A symbol's contract and tick table, if it is defined.
    fn product(&self, symbol: SymbolId) -> Option<Product>;

    /// A symbol's definition and phase, if it is defined.
    fn symbol_state(&self, symbol: SymbolId) -> Option<SymbolState>;

    /// A symbol's bands and prices, if it is defined.
    fn instrument_status(&self, symbol: SymbolId) -> Option<InstrumentStatus>;

    /// What applies to a session's orders for an account in a symbol, if that is defined. The
    /// caller fills in the request's id.
    fn limits_in_force(
        &self,
        session: SessionSlot,
        account: Account,
        symbol: SymbolId,
    ) -> Option<LimitsInForce>;

    /// The limits for which memory was allocated. The low 32 bits of an OrderID are below
    /// `orders_max`, and differ between live orders.
    fn made_for(&self) -> VenueLimits;

    /// The symbol whose phase a price guard has changed since the last call.
    fn take_halted(&mut self) -> Option<SymbolId>;

    /// Takes the next ExecID, for an execution report that the session layer makes.
    fn take_exec_id(&mut self) -> ExecId;

    /// True if accepted orders, even IOC ones, wait for the symbol's unfinished work before
    /// matching.
    fn has_deferred(&self, symbol: SymbolId) -> bool;
}

/// What the feed reads of the books, apart from their events.
pub trait FeedSource {
    /// Iterates over a symbol's resting orders: returns the one after the order `after` (0 for the
    /// first), as an Add event. Bids come before asks, each in priority order. Returns `None` for a
    /// symbol that is still arriving from another cluster.
    fn next_resting(&self, symbol: SymbolId, after: OrderId) -> Option<Event>;

    /// What an uncross of the symbol would do now; `None` if nothing would trade.
    /// Unless `counts_hidden`, the quantities are only those that are displayed at that price.
    fn indicative(&self, symbol: SymbolId, counts_hidden: bool) -> Option<Indicative>;

    /// [`Self::indicative`], and the work that it took, counted in price levels. Finding that
    /// nothing would trade can take work too.
    fn indicative_and_work(
        &self,
        symbol: SymbolId,
        counts_hidden: bool,
    ) -> (Option<Indicative>, u32) {
        let indicative = self.indicative(symbol, counts_hidden);
        (indicative, indicative.map_or(0, |it| it.levels))
    }

    /// False if no change of a balance or a risk limit can change [`Self::indicative`].
    fn indicative_depends_on_accounts(&self, symbol: SymbolId) -> bool;
}
