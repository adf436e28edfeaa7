//! The entries of the venue's reference data: instruments, calendars, firms, keys, FIX sessions,
//! busts.
//!
//! An entry has a table and an id, and is one or more rows of [`ROW_BYTES`]. The layouts here are
//! the rows that the rules read; they are part of the log's and the snapshots' formats.
//! Not here: the reference data itself (gavel-session), the text of calendars and keys
//! (gavel-venue).

use crate::order_codes::code;
use crate::{
    Account, CalendarId, ClOrdId, ExecId, Feature, FirmId, Index, KeyRole, KillScope, Nanos,
    OperatorAction, OperatorCommand, OrderId, Price, Qty, RiskLimits, RulesVersion, SessionSlot,
    SessionUuid, StpInstruction, SymbolId, TradingDay, TradingPhase, TrdMatchId,
};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout, TryFromBytes};

/// Bytes of one row.
pub const ROW_BYTES: usize = 72;

code! {
    /// A table of the reference data.
    #[derive(PartialOrd, Ord)]
    Table {
        /// Id 0: a [`SettingsEntry`]. The venue is founded once it has one.
        Settings = 1,
        /// By symbol: an [`InstrumentEntry`].
        Instrument = 2,
        /// By calendar: its definition as text, which the machine does not read.
        Calendar = 3,
        /// By calendar: its [`Transition`]s, ascending.
        Schedule = 4,
        /// By firm: a [`FirmEntry`].
        Firm = 5,
        /// By firm: its accounts.
        Accounts = 6,
        /// By key id: a [`KeyEntry`], then text that the machine does not read.
        Key = 7,
        /// By TrdMatchID: a [`BustEntry`], then a [`BustSide`] for the buyer and the seller.
        /// A trade of a funded instrument has its [`crate::TradeFunds`] as a fourth row.
        Bust = 8,
        /// By [`SessionUuid::fix_id`]: a [`FixEntry`], then text that the machine does not read.
        Fix = 9,
        /// By firm: a [`QuotaEntry`].
        Shares = 10,
        /// By any id: a [`crate::TickTable`] that instruments may name. Each has its own copy.
        Ticks = 11,
        /// By asset: a [`crate::Asset`]. It is never removed.
        Asset = 12,
        /// By firm: the [`crate::Fees`] that it pays in place of the instruments' own.
        Fees = 13,
        /// By firm: an [`crate::AccountRange`] that it owns beside its listed accounts.
        Range = 14,
        /// By symbol: a [`SplitEntry`] for each split, oldest first. Only the machine adds rows.
        Splits = 15,
        /// By account: a row without content, while no money may leave that account.
        Freeze = 16,
        /// By calendar: a row without content, while an operator has halted all its instruments.
        CalendarHalt = 17,
        /// By symbol: a row without content, if its halt outlasts that of its calendar. With a
        /// calendar's halt, the machine adds those of the symbols that are halted already.
        SymbolHalt = 18,
        /// By symbol: the reference price that its entry was last given.
        GivenReference = 19,
    }
}

code! {
    /// Whether firms have [`crate::Quota::Default`] where no quota is set for them.
    #[derive(Default)]
    Sharing {
        /// Firms have no default quota: the venue is older than quotas, and no operator has chosen.
        #[default]
        Undecided = 0,
        /// Firms have the default quota, while the venue has several firms.
        On = 1,
        Off = 2,
    }
}

code! {
    /// What the feed's imbalance messages tell of a running auction.
    #[derive(Default)]
    Imbalances {
        /// `Displayed`, or `Full` before version 7 of the rules.
        #[default]
        Usual = 0,
        /// The price, and quantities that count displayed orders only.
        Displayed = 1,
        /// No such message is sent.
        Off = 2,
        /// The price, and the paired quantity with the hidden part of icebergs.
        Full = 3,
    }
}

impl Imbalances {
    /// What this setting means under these rules; never `Usual`.
    #[must_use]
    pub fn under(self, rules: RulesVersion) -> Self {
        match self {
            Self::Usual if rules.has(Feature::DisplayedImbalances) => Self::Displayed,
            Self::Usual => Self::Full,
            chosen => chosen,
        }
    }
}

code! {
    /// Whether an instrument may trade.
    Listing {
        Listed = 0,
        /// Halted until an operator resumes the instrument. Its orders stay, and its trading days
        /// still end.
        Suspended = 1,
        /// Closed for good, unless an operator lists it again.
        Delisted = 2,
    }
}

/// UTF-8 text of at most `N` bytes, padded with zeros.
#[derive(Clone, Copy, PartialEq, Eq, FromBytes, IntoBytes, Immutable, KnownLayout)]
#[repr(transparent)]
pub struct Name<const N: usize>(pub [u8; N]);

impl<const N: usize> Name<N> {
    /// As many whole characters of `text` as fit.
    #[must_use]
    pub fn cut(text: &str) -> Self {
        let mut bytes = [0; N];
        let end = text.floor_char_boundary(N);
        bytes[..end].copy_from_slice(&text.as_bytes()[..end]);
        Self(bytes)
    }

    /// The text before the padding, and before any invalid byte.
    #[must_use]
    pub fn as_str(&self) -> &str {
        let end = self.0.iter().position(|byte| *byte == 0).unwrap_or(N);
        self.0[..end].utf8_chunks().next().map_or("", |chunk| chunk.valid())
    }
}

impl<const N: usize> Default for Name<N> {
    fn default() -> Self {
        Self([0; N])
    }
}

impl<const N: usize> core::fmt::Debug for Name<N> {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        core::fmt::Debug::fmt(self.as_str(), f)
    }
}

macro_rules! row {
    ($(#[$doc:meta])* $name:ident { $($(#[$fdoc:meta])* $field:ident: $ty:ty),+ $(,)? }) => {
        $(#[$doc])*
        #[derive(
            Clone, Copy, Debug, PartialEq, Eq, TryFromBytes, IntoBytes, Immutable, KnownLayout,
        )]
        #[repr(C)]
        pub struct $name { $($(#[$fdoc])* pub $field: $ty),+ }

        const _: () = assert!(size_of::<$name>() <= ROW_BYTES);
    };
}

row! {
    /// The settings of the whole venue.
    #[derive(Default)]
    SettingsEntry {
        /// The calendar of every symbol that has no entry.
        calendar: CalendarId,
        /// If true, a session can be opened only with a key of the reference data that is not
        /// revoked.
        requires_keys: bool,
        sharing: Sharing,
        imbalances: Imbalances,
        /// For how many hours after its day's close a trade can be busted. No rule reads it.
        bust_hours: u8,
        /// How many connections the firms share; 0 if the primary has one for every session.
        connections_max: u32,
        /// `bust_hours` holds for the days that close after this time (seconds since 1970, UTC).
        bust_from_s: u32,
    }
}
row! {
    /// What the reference data adds to a symbol's definition.
    InstrumentEntry {
        calendar: CalendarId,
        listing: Listing,
        /// Must be zero.
        reserved: [u8; 3],
        /// Empty if the symbol has no name.
        name: Name<64>,
    }
}
row! {
    /// A firm.
    FirmEntry {
        /// The account for the firm's orders that name none; 0 if such orders are refused.
        default_account: Account,
        /// The self-trade prevention for the firm's orders that ask for the default. With any value
        /// but `Default`, all the firm's accounts count as one owner.
        stp: StpInstruction,
        /// True if the firm has left the venue. Its entry stays, to keep its name on record.
        has_left: bool,
        /// Must be zero.
        reserved: [u8; 2],
        name: Name<64>,
    }
}
row! {
    /// The quotas that an operator has set for a firm; 0 where none is set.
    #[derive(Default)]
    QuotaEntry {
        /// Most sessions, connected or not.
        sessions: u32,
        /// Most sessions with a connection.
        connections: u32,
        /// Most live orders.
        orders: u32,
        /// Most resting orders that the firm has entered while the books' room for price levels was
        /// nearly used up.
        levels: u32,
        /// Most positions that are tracked for risk limits, of the firm and of its accounts.
        positions: u32,
        /// Most accounts that the firm may own.
        accounts: u32,
        /// Most rows of the reference data that the firm's accounts, keys and FIX sessions may
        /// take.
        rows: u32,
    }
}
row! {
    /// An operator's command for a session that is named by its id, and need not exist yet.
    SessionControl {
        /// For [`OperatorAction::SetLimits`]; otherwise zero.
        limits: RiskLimits,
        session: SessionUuid,
        action: OperatorAction,
        /// Must be zero.
        reserved: [u8; 7],
    }
}
row! {
    /// A key. A revoked one keeps its entry, so that its id is never reused.
    KeyEntry {
        public_key: [u8; 32],
        firm: FirmId,
        role: KeyRole,
        is_revoked: bool,
        /// The key is a FIX gateway's: it opens the sessions of [`Table::Fix`]. In any other
        /// session it may only read.
        is_gateway: bool,
        /// An operator has revoked the key by name, so no key file brings it back.
        /// False before version 5 of the rules.
        is_final: bool,
        /// The key may move money and see every balance. Its `role` is Read.
        is_custodian: bool,
        /// From another host, the key logs on only inside TLS. False before version 7 of the rules.
        needs_tls: bool,
        /// Must be zero.
        reserved: [u8; 2],
    }
}
row! {
    /// The rights of a FIX session. They take the place of those of the gateway's key.
    FixEntry {
        firm: FirmId,
        /// The session's role, which is never Admin.
        role: KeyRole,
        /// The session cannot be established, and may not trade.
        is_disabled: bool,
        /// Must be zero.
        reserved: [u8; 2],
    }
}
row! {
    /// A trade that was busted.
    BustEntry {
        /// When the trade happened (UTC).
        time: Nanos,
        price: Price,
        qty: Qty,
        symbol: SymbolId,
        day: TradingDay,
        /// The decimal places of `qty`. Builds without version 5 of the rules wrote 0.
        qty_scale: u8,
        /// Must be zero.
        reserved: u8,
        /// The contract's multiplier and currency at the time of the trade.
        multiplier: u64,
        currency: Name<8>,
    }
}
row! {
    /// One side of a trade that was busted.
    BustSide {
        session: SessionUuid,
        /// The key with which the order's session had signed on at the time of the trade.
        key_id: u64,
        order_id: OrderId,
        cl_ord_id: ClOrdId,
        /// ExecID (FIX tag 17) of the fill.
        exec_id: ExecId,
        account: Account,
        /// The account's firm when it traded.
        firm: FirmId,
    }
}
row! {
    /// A split that was made: `old` units of an instrument became `new` ones.
    SplitEntry {
        /// The record that made the split, and its time (UTC).
        index: Index,
        time: Nanos,
        /// The venue's last trade before the split.
        after_trade: TrdMatchId,
        new: u32,
        old: u32,
        /// A digest of the request's idempotency key; empty if it had none.
        key: Name<32>,
    }
}
row! {
    /// An instant at which a calendar changes the phase of its instruments. A calendar's last
    /// transition begins the phase Closed.
    Transition {
        /// Seconds since 1970 (UTC); 0 in the padding of the last row.
        at_s: u32,
        /// The trading day that the transition belongs to.
        day: TradingDay,
        /// The phase that begins, which is never Halt.
        phase: TradingPhase,
        /// This is the day's first transition: only that one opens a Closed symbol.
        begins_day: bool,
    }
}

const _: () = assert!(ROW_BYTES.is_multiple_of(size_of::<Transition>()));

impl SessionControl {
    /// This control as an operator's command for the session in `slot`.
    #[must_use]
    pub const fn command(&self, slot: SessionSlot) -> OperatorCommand {
        let Self { limits, action, .. } = *self;
        let scope = KillScope::Session;
        OperatorCommand { request_id: 0, limits, target: slot.0, scope, action, reserved: [0; 2] }
    }
}

impl Transition {
    /// The instant, in log time.
    #[must_use]
    pub const fn at(&self) -> Nanos {
        Nanos(self.at_s as u64 * 1_000_000_000)
    }
}

impl TradingDay {
    /// The date of an instant in UTC.
    #[must_use]
    pub const fn utc(at: Nanos) -> Self {
        const DAY_NS: u64 = 86_400_000_000_000;
        Self((at.0 / DAY_NS) as u16)
    }
}
