//! What the session layer and a machine exchange when an operator or a calendar changes the venue.

use gavel_types::{
    Account, AccountRange, Asset, AuctionRules, DefineSymbol, Fees, FirmId, HolderId, Nanos,
    OperatorCommand, Product, ProtectionLimits, Qty, Quarantine, Ranges, Reprice, ScopedLimits,
    SetBands, SetPhase, SetPosition, Side, Split, StpInstruction, SymbolId, TradeFunds,
    TradingPhase, TrdMatchId,
};

/// One part of a change of the venue. It has no report of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Amendment {
    /// Adds or changes a symbol. If its live orders do not fit the new definition, it is refused;
    /// with `cancels` they are cancelled first.
    Define {
        definition: DefineSymbol,
        cancels: bool,
    },
    /// As `Define`, with a product. The orders that still fit keep their places.
    Specify {
        definition: DefineSymbol,
        product: Product,
        cancels: bool,
    },
    /// Cancels some of the orders that such a `Specify` would.
    PreCancel(DefineSymbol, Product),
    /// Closes a contract that has expired, and ends all its orders.
    Expire(SymbolId),
    Limit(ScopedLimits),
    /// Replaces the venue's limits of an account's market-maker protection.
    Protect(Account, ProtectionLimits),
    Position(SetPosition),
    Split(Split),
    Reprice(Reprice),
    Bands(SetBands, Ranges),
    AuctionRules(SymbolId, AuctionRules),
    Phase(SetPhase),
    /// A calendar's change of phase. A symbol that is halted when the change is applied stays
    /// halted, unless `ends_halt` is set.
    Transition {
        symbol: SymbolId,
        phase: TradingPhase,
        ends_halt: bool,
    },
    /// Begins continuous trading, also after a halt. If orders would trade at once, a timed call in
    /// OpeningAuction comes first.
    Resume(SymbolId),
    /// The venue was down at a transition of this symbol's calendar, so firms may not have seen
    /// its call.
    MissedTransition(SymbolId),
    /// No auction ends by itself until a timer record has come at or after this time.
    DelayAuctions(Nanos),
    /// Ends a running [`Self::DelayAuctions`] at this time, if that is earlier.
    ShortenAuctionDelay(Nanos),
    Control(OperatorCommand),
    /// As `Control`, for the firm that is the command's target.
    FirmControl(OperatorCommand),
    /// Begins to count the account's orders and positions, if the table of accounts has room. Its
    /// limits and kill switch stay as they are.
    CountAccount(Account),
    /// As `CountAccount`, for a firm.
    CountFirm(FirmId),
    /// Sets a firm's self-trade prevention.
    Firm(FirmId, StpInstruction),
    /// The account belongs to this firm from now on.
    Own(Account, FirmId),
    /// Takes the account from this firm. Does nothing if the account now belongs to another firm.
    Disown(Account, FirmId),
    /// The firm has left the venue: the positions kept for its risk limits are removed.
    Leave(FirmId),
    /// These accounts' firm has left the venue: their positions are removed too.
    Close(AccountRange),
    /// The symbol is delisted: all positions in it are removed, and a new symbol may take its slot
    /// in the table of symbols.
    Delist(SymbolId),
    /// No new symbol may take this symbol's slot in the table, even if it was delisted.
    Keep(SymbolId),
    /// Takes one side of a busted trade out of the positions that counted it.
    Unwind(BustedFill),
    /// Posts the opposite of what a busted trade has moved between its buyer and its seller.
    Reverse(TradeFunds, [Account; 2]),
    /// Begins a mass cancel of an account's orders. They trade no more, but are reported in later
    /// records, because drop copies take a bust for the last execution report of its record.
    CancelAfterBust(Account),
    /// Adds the asset with the next id, or changes the one that has this id.
    Asset(Asset),
    /// Sets or removes a firm's own fee rates.
    Fees(FirmId, Option<Fees>),
    /// Sets or removes a firm's range of accounts.
    Range(FirmId, Option<AccountRange>),
    /// Lets withdrawals pass and funded symbols trade again after a rollback.
    Reconcile,
    /// Keeps symbols from trading, and their timers from firing, until the cause has ended.
    RecoveryHalt(HaltCause),
    /// Opens a closed venue, or ends one symbol's quarantine.
    Open {
        symbol: Option<SymbolId>,
        by_auction: bool,
    },
    /// The last amendment of a change. It must follow whenever any other amendment was applied.
    End,
}

/// Why symbols are halted after a disaster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HaltCause {
    /// The venue has started closed. This halts all symbols.
    Closed,
    /// Transfers may be lost. This halts the funded symbols.
    Unreconciled,
    /// A poison record has failed in this symbol.
    Poison(SymbolId, Quarantine),
}

/// One side of a busted trade.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BustedFill {
    pub trade: TrdMatchId,
    pub symbol: SymbolId,
    pub side: Side,
    pub qty: Qty,
    pub account: Account,
    pub firm: FirmId,
}

/// The room that a change needs in a machine's tables, summed over the amendments checked so far.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Additions {
    /// Symbols that need a slot in the table: new ones, and delisted ones that keep their slot.
    pub symbols: u32,
    /// How far the list of delisted symbols has been searched for slots to reuse.
    pub delisted_passed: u32,
    /// Accounts that get their first limits or kill switch.
    pub accounts: u32,
    /// Accounts that firms gain, less those that they lose.
    pub firm_accounts: i64,
    /// The symbol that the change defined last. Later amendments may refer to this symbol, but to
    /// no other that does not exist yet.
    pub defined: Option<SymbolId>,
    /// True if that symbol's prices may be 0 or less.
    pub is_signed: bool,
    /// Pages that price levels need under new ticks.
    pub pages: u32,
    /// New entries of scoped limits.
    pub scoped: u32,
    /// Accounts that get market-maker protection.
    pub protections: u32,
    /// Positions that begin to be counted.
    pub positions: u32,
    /// The account of the last scoped limits or position, which `accounts` counts once.
    pub holder: Option<HolderId>,
    pub assets: u32,
    /// True if the change gives an existing asset another name or other decimals.
    pub changes_asset: bool,
    /// Balances that new assets and busts may need.
    pub balances: u32,
    /// What busts may take from accounts.
    pub lent: i128,
}

/// A symbol's definition and phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SymbolState {
    pub definition: DefineSymbol,
    pub phase: TradingPhase,
    /// True if a stop of order entry, a kill switch or a recovery halt refuses everybody's orders.
    pub is_blocked: bool,
    /// True under a recovery halt, during which `phase` is the one that the symbol would have.
    pub has_recovery_halt: bool,
    /// True while the whole venue is closed after a recovery.
    pub is_venue_closed: bool,
    pub quarantine: Quarantine,
    /// True in a call that ends by itself.
    pub has_timed_call: bool,
    /// When its contract expires; 0 for never.
    pub expires: Nanos,
}

impl SymbolState {
    /// True if the symbol has this phase, and will not leave it by itself.
    #[must_use]
    pub fn stays_in(&self, phase: TradingPhase) -> bool {
        self.phase == phase && !self.has_timed_call
    }
}
