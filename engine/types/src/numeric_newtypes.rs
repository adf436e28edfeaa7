//! Newtypes for ids, prices, quantities and times.

use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout};

macro_rules! number {
    ($(#[$doc:meta])* $name:ident($repr:ty) without Display) => {
        $(#[$doc])*
        #[derive(
            Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash,
            FromBytes, IntoBytes, Immutable, KnownLayout,
        )]
        #[repr(transparent)]
        pub struct $name(pub $repr);
    };
    ($(#[$doc:meta])* $name:ident($repr:ty)) => {
        number! { $(#[$doc])* $name($repr) without Display }

        impl core::fmt::Display for $name {
            fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
                core::fmt::Display::fmt(&self.0, f)
            }
        }
    };
}

number! {
    /// Price in units of 10^-9 of the quote currency, as on the wire (SBE mantissa, exponent -9).
    Price(i64)
}
number! {
    /// Quantity in the symbol's smallest unit.
    Qty(u64)
}
number! {
    /// SecurityID (FIX tag 48): the instrument.
    SymbolId(u32)
}
number! {
    /// Account (FIX tag 1): the venue's number of the account that an order is for; 0 is none.
    Account(u32)
}
number! {
    /// A firm, from 1 to [`crate::limits::FIRMS_MAX`]; 0 is none. An id is never reused.
    FirmId(u32)
}
number! {
    /// An asset, from 1 to [`crate::limits::ASSETS_MAX`]; 0 is none.
    AssetId(u16)
}
number! {
    /// A calendar, from 1 to [`crate::limits::CALENDARS_MAX`]; 0 is none.
    CalendarId(u32)
}
number! {
    /// The date of a trading day, in days since 1970-01-01.
    TradingDay(u16)
}
number! {
    /// OrderID (FIX tag 37): the engine's id for an order, made of (generation << 32 | slot).
    OrderId(u64)
}
number! {
    /// ClOrdID (FIX tag 11): the client's id for an order; unique per session among live orders.
    ClOrdId(u64)
}
number! {
    /// ExecID (FIX tag 17): counts every execution report of the venue; a function of the log.
    ExecId(u64)
}
number! {
    /// TrdMatchID (FIX tag 880): the id of a match, the same in both sides' reports.
    TrdMatchId(u64)
}
number! {
    /// MDReqID (FIX tag 262): the client's id for a market data request.
    MdReqId(u64)
}
number! {
    /// The sequence number of a client's message in its session; the first is 1.
    SeqNo(u64)
}
number! {
    /// The sequence number of a report in its session; the first is 1, 0 means unsequenced.
    ReportNo(u64)
}
number! {
    /// Position in the log; the first record is 1, 0 is "before the log".
    Index(u64)
}
number! {
    /// Raft term; the first is 1. The upper 32 bits are displayed as a generation. The term jumps
    /// ahead when a cluster is founded, restored or reduced to one node.
    Term(u64) without Display
}

impl Term {
    /// A term that jumps by this much begins a new history: after a restore or `cluster alone`, the
    /// first term is a time in microseconds.
    const HISTORY_TERMS: u64 = 1 << 16;
    /// A history that has lost nothing logs its first record within this many terms after a
    /// multiple of `HISTORY_TERMS`. No other history does.
    const LOSSLESS_TERMS: u64 = 1 << 8;

    /// The lowest term from this one on in which a history of the given kind may begin.
    #[must_use]
    pub const fn for_history(self, is_lossless: bool) -> Self {
        // Elections may raise the term before the first record, so the two kinds keep a distance.
        let avoided = 2 * Self::LOSSLESS_TERMS;
        let phase = (self.0 + Self::LOSSLESS_TERMS) % Self::HISTORY_TERMS;
        match is_lossless {
            true => Self(self.0.next_multiple_of(Self::HISTORY_TERMS)),
            false => Self(self.0 + avoided.saturating_sub(phase)),
        }
    }

    /// The term of the record that voids one of this term. It is above every term that elections
    /// have reached since. Decisions that differ get different terms by their `variant`.
    #[must_use]
    pub const fn after_void(self, is_lossless: bool, variant: u8) -> Self {
        let base = (self.0 + 2 * Self::HISTORY_TERMS).next_multiple_of(Self::HISTORY_TERMS);
        Self(base + variant as u64 + if is_lossless { 0 } else { Self::LOSSLESS_TERMS })
    }

    /// True if records may be lost between one of the term `last` and the next, of this term.
    #[must_use]
    pub const fn follows_rollback(self, last: Self) -> bool {
        self.is_of_other_history(last) && self.0 % Self::HISTORY_TERMS >= Self::LOSSLESS_TERMS
    }

    /// True if a new history began between the terms of two records.
    #[must_use]
    #[inline]
    pub const fn is_of_other_history(self, other: Self) -> bool {
        self.0.abs_diff(other.0) >= Self::HISTORY_TERMS
    }
}

/// GENERATION:NUMBER, or the number alone in generation 0. A width aligns it to the right.
impl core::fmt::Display for Term {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        let generation = self.0 >> 32;
        let number = self.0 & u64::from(u32::MAX);
        if generation == 0 {
            return core::fmt::Display::fmt(&number, f);
        }
        let digits = |value: u64| value.checked_ilog10().unwrap_or(0) as usize + 1;
        let padding =
            f.width().unwrap_or(0).saturating_sub(digits(generation) + 1 + digits(number));
        write!(f, "{:padding$}{generation}:{number}", "")
    }
}

number! {
    /// A node of a cluster, from 1; 0 means none. A node that returns without its disk is a
    /// different member, because the configuration also names disks.
    NodeId(u8)
}
number! {
    /// Nanoseconds: since the Unix epoch (UTC) when stamped in the log, since an arbitrary origin
    /// when it is a monotone clock; the name of the field says which.
    Nanos(u64)
}
number! {
    /// Dense number of a session in this node's log, handed out by Negotiate.
    SessionSlot(u32)
}
number! {
    /// A connection's id, made of (generation << 32 | slot). Never reused within a process.
    ConnId(u64)
}

/// The client's id for a session (FIXP SessionID): a UUID that the client generates.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    FromBytes,
    IntoBytes,
    Immutable,
    KnownLayout,
)]
#[repr(transparent)]
pub struct SessionUuid(pub [u8; 16]);

impl SessionUuid {
    /// Prefix of an operator's session id when no keys are configured. As a UUID:
    /// 6f706572-6174-8f72-...
    pub const OPERATOR: [u8; 8] = *b"operat\x8fr";

    /// The first half of the id of the session in which a FIX gateway reads the instruments.
    pub const GATEWAY: [u8; 8] = *b"GAVELGWY";

    /// The first half of the id of a *cancel-only* session, which can enter no order. A firm gets
    /// one beyond its quota of sessions and in a full venue, to list and cancel its orders.
    pub const CANCEL_ONLY: [u8; 8] = *b"GAVELCXL";

    /// This id with [`Self::CANCEL_ONLY`] as its first half.
    #[must_use]
    pub fn cancel_only(mut self) -> Self {
        self.0[..8].copy_from_slice(&Self::CANCEL_ONLY);
        self
    }

    /// True if the id has the operator prefix.
    #[must_use]
    pub fn says_operator(&self) -> bool {
        self.0[..8] == Self::OPERATOR
    }

    /// The id of the session that carries a FIX session: `GAVELFIX`, then `fix_id` big endian.
    #[must_use]
    pub const fn of_fix(fix_id: u64) -> Self {
        Self((u128::from_be_bytes(*b"GAVELFIX\0\0\0\0\0\0\0\0") | fix_id as u128).to_be_bytes())
    }

    /// The inverse of [`Self::of_fix`]; `None` for the id of any other session.
    #[must_use]
    pub fn fix_id(&self) -> Option<u64> {
        let fix_id = u128::from_be_bytes(self.0) as u64;
        (Self::of_fix(fix_id) == *self).then_some(fix_id)
    }
}

impl core::fmt::Display for SessionUuid {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        for (i, byte) in self.0.iter().enumerate() {
            if matches!(i, 4 | 6 | 8 | 10) {
                f.write_str("-")?;
            }
            write!(f, "{byte:02x}")?;
        }
        Ok(())
    }
}

impl core::str::FromStr for SessionUuid {
    type Err = &'static str;

    /// Reads 32 hex digits, with or without hyphens.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let mut digits = text.chars().filter(|it| *it != '-');
        let number =
            (0..32).try_fold(0, |sum, _| Some(sum << 4 | u128::from(digits.next()?.to_digit(16)?)));
        let number = number.filter(|_| digits.next().is_none());
        number.map(|it| Self(it.to_be_bytes())).ok_or("a UUID has 32 hex digits")
    }
}

impl Index {
    /// The record after this one.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0 + 1)
    }
}

impl SessionSlot {
    /// Stands for "no session": a command or report that belongs to a connection only.
    pub const NONE: Self = Self(u32::MAX);
}

impl FirmId {
    /// Stands for "no firm".
    pub const NONE: Self = Self(0);
}

impl CalendarId {
    /// Stands for "no calendar".
    pub const NONE: Self = Self(0);
}

impl ConnId {
    /// Stands for "no connection".
    pub const NONE: Self = Self(u64::MAX);
}

impl Price {
    /// The null price, which market orders carry. It is the maximum, as in FIX books, although
    /// SBE's default null for int64 is the minimum.
    pub const NULL: Self = Self(i64::MAX);

    /// Stands for the price 0 where 0 means none: in a band's `low`, and a replace's `stop_px`.
    pub const EXPLICIT_ZERO: Self = Self(i64::MIN);

    /// Reads a field in which 0 means none.
    #[must_use]
    #[inline]
    pub const fn optional(self) -> Option<Self> {
        match self {
            Self(0) => None,
            Self::EXPLICIT_ZERO => Some(Self(0)),
            price => Some(price),
        }
    }

    /// This price for a field in which 0 means none.
    #[must_use]
    pub const fn explicit(self) -> Self {
        if self.0 == 0 { Self::EXPLICIT_ZERO } else { self }
    }
}

impl Nanos {
    /// Time that passed since `earlier`; zero if `earlier` is later.
    #[must_use]
    pub const fn since(self, earlier: Self) -> u64 {
        self.0.saturating_sub(earlier.0)
    }
}
