//! The snapshot format of the fast book.
//!
//! Inputs -> outputs: a book between two records <-> bytes.
//! Invariants: the bytes depend only on the logical state, not on its history; a restored book
//! answers every record as the saved one would.
//! Limits: those of the plan, which the header records. Time is linear in the live orders and the
//! slots ever used. Extra memory is four bytes per live order, plus one chunk of rows.
//! Not here: checksums, compression, files (the pipeline's snapshots).
//!
//! ```text
//! Head, Head2 from version 2 on, WorkHead in version 4
//! SectionHead symbols      a SymbolRow each, those of the plan first (version 1: SymbolRow1, as in
//!                          the plan)
//! SectionHead guards       only if there are any: the ranges and timed calls of those symbols
//! SectionHead products     only if there are any: the contracts and tick tables of those symbols
//! SectionHead generations  of each slot that was ever used, ascending
//! SectionHead freed        slots that are free again, in the order in which they will be taken
//! SectionHead orders       an OrderRow each: symbols as above; of each, bids, asks, stops of buys,
//!                          stops of sells (version 1: bids and asks); of each, level by level; of
//!                          each, the order in which they trade; then the deferred ones
//! SectionHead extras       an ExtraRow for each live order that has one, in the same order
//! SectionHead entered      slots of live orders: sessions ascending; of each, order of entry
//! the sections of ledger/snapshot.rs, only if WorkHead says so
//! SectionHead sessions     a PartyRow for each session that has limits or a switch
//! SectionHead accounts     a PartyRow for each account that was named, in that order
//! FirmsHead, and the next three sections, only if Head2 says so
//! SectionHead since        for each of those accounts, the last TrdMatchID before it was named
//! SectionHead firms        a FirmRow for each firm with risk state or self-trade prevention
//! SectionHead owners       each account of a firm, and that firm; ascending
//! SectionHead positions    a PositionRow each
//! SectionHead ended        an EndedRow for each order that ended and is remembered: sessions
//!                          ascending; of each, the oldest first
//! SectionHead forgetful    slots of sessions that had others before those, ascending
//! SectionHead recent       only if there are any: the orders that the duplicate check remembers
//! the sections of scheduler/snapshot.rs, in version 4
//! the recovery halts, and the sections of market_state.rs and of quotes/snapshot.rs, each only if
//! WorkHead says so
//! ```
//!
//! Version 2 ends with positions, so its order history counts as forgotten. Version 1 has neither
//! extras nor the sections after entered. Everything is a multiple of four bytes, little endian
//! (checked by gavel-types). OrderIDs, queues, the ClOrdID table, levels, session lists, digests
//! and open quantities are rebuilt from these sections.

mod market_state;
mod restore;
mod save;
#[cfg(test)]
mod tests;

pub(crate) use restore::restore;
pub(crate) use save::save;

use crate::book::Book;
use crate::instrument::symbol_book::{Bands, SymbolBook};
use crate::risk::duplicate_orders::Fields;
use crate::risk::firms::Firm;
use crate::risk::{Limits, NO_ORDER, Party, UNLIMITED};
use crate::tables::orders::{Extra, Slot};
use gavel_types::{Account, ClOrdId, Nanos, Price, Qty, SessionSlot, Side, SymbolId};

use zerocopy::{FromBytes, FromZeros, Immutable, IntoBytes, KnownLayout};

const MAGIC: u32 = u32::from_le_bytes(*b"GVBK");

/// The format version of a book that has never left work to later records. Versions 1 and 2 can be
/// read as well.
const VERSION: u32 = 3;

/// The version of any other book: it has the sections of scheduler/snapshot.rs too.
const VERSION_WITH_WORK: u32 = 4;

macro_rules! layout {
    ($(#[$doc:meta])* $name:ident = $bytes:literal {
        $($(#[$fdoc:meta])* $field:ident: $ty:ty),+ $(,)?
    }) => {
        $(#[$doc])*
        #[derive(
            Clone, Copy, Debug, PartialEq, Eq, FromBytes, IntoBytes, Immutable, KnownLayout,
        )]
        #[repr(C)]
        struct $name { $($(#[$fdoc])* $field: $ty),+ }

        const _: () = assert!(size_of::<$name>() == $bytes);
    };
}

layout! {
    /// The header at the start of the state.
    Head = 56 {
        magic: u32,
        version: u32,
        orders_max: u32,
        levels_max: u32,
        symbols: u32,
        /// The number of order slots ever used.
        used: u32,
        live: u32,
        /// The number of used slots that are free again.
        freed: u32,
        /// The last ExecID; the next two fields are the last TrdMatchID and mass report id.
        exec: u64,
        trd_match: u64,
        mass: u64,
    }
}

layout! {
    /// The second header, which follows `Head` from version 2 on.
    Head2 = 48 {
        /// The number of orders entered with an ExpireTime or with protection.
        entries: u64,
        /// Time of the last record (ns).
        now: u64,
        extras: u32,
        sessions: u32,
        accounts: u32,
        positions: u32,
        is_armed: u8,
        is_venue_killed: u8,
        is_venue_stopped: u8,
        /// 1 if a `FirmsHead` follows the accounts; 0 before version 4 of the rules.
        has_firms: u8,
        /// The number of `EndedRow`s. This field and the following ones are 0 in version 2.
        ended: u32,
        forgetful: u32,
        /// The number of rows of recent orders; 0 before version 5 of the rules.
        recent: u32,
    }
}

layout! {
    /// An instrument of the plan, in version 1.
    SymbolRow1 = 48 {
        symbol: SymbolId,
        reserved: u32,
        tick: i64,
        lot: u64,
        price_min: i64,
        price_max: i64,
        qty_max: u64,
    }
}

layout! {
    /// A symbol.
    SymbolRow = 104 {
        symbol: SymbolId,
        qty_scale: u8,
        /// A `StpInstruction` code.
        stp: u8,
        /// A `TradingPhase` code.
        phase: u8,
        /// A `BandAction` code.
        action: u8,
        tick: i64,
        lot: u64,
        price_min: i64,
        price_max: i64,
        qty_max: u64,
        protection: i64,
        reference: Price,
        last: Price,
        low: Price,
        high: Price,
        dynamic: Price,
        is_killed: u8,
        /// A `Custody` code; 0 before version 3 of the rules.
        move_state: u8,
        /// 1 if a new symbol may take its place; 0 before version 5 of the rules.
        is_delisted: u8,
        /// 1 if the section of guards has a row for it; 0 before version 5 of the rules.
        has_guards: u8,
        /// The same for the section of products.
        has_product: u8,
        reserved: [u8; 3],
    }
}

layout! {
    /// A live order.
    OrderRow = 56 {
        cl_ord_id: ClOrdId,
        price: Price,
        qty: Qty,
        leaves: Qty,
        session: SessionSlot,
        account: Account,
        symbol: SymbolId,
        slot: u32,
        /// A `Side` code.
        side: u8,
        /// A `TimeInForce` code.
        time_in_force: u8,
        /// Bits of `orders::flag`, except RISK_TRACKED.
        flags: u8,
        /// A `StpInstruction` code.
        stp: u8,
        /// The entry time, from [`crate::tables::session_orders::about`]; 0 before version 3.
        entered: u32,
    }
}

layout! {
    /// An order's rarely used fields.
    ExtraRow = 56 {
        display: Qty,
        hidden: Qty,
        stop_px: Price,
        expire_time: Nanos,
        smp_id: u64,
        entry: u64,
        slot: u32,
        /// The firm to which the order is charged; 0 before version 5 of the rules.
        charged: u16,
        /// A `Call` code; 0 before version 5 of the rules.
        call: u8,
        /// A `Protected` code; 0 before version 6 of the rules.
        protected: u8,
    }
}

layout! {
    /// A session or an account with its limits.
    PartyRow = 112 {
        qty_max: u64,
        notional_max: u64,
        position_max: u64,
        collar: i64,
        orders_max: u32,
        rate_per_s: u32,
        rate_burst: u32,
        duplicate_ms: u32,
        units: u64,
        filled_at: Nanos,
        last_price: Price,
        last_stop_px: Price,
        last_qty: Qty,
        last_at: Nanos,
        last_symbol: u32,
        /// The session's slot, or the account.
        party: u32,
        /// A `Side` code.
        last_side: u8,
        has_last: u8,
        is_killed: u8,
        is_stopped: u8,
        reserved: [u8; 4],
    }
}

layout! {
    /// The lengths of the sections of firms.
    FirmsHead = 8 {
        firms: u32,
        owners: u32,
    }
}

layout! {
    /// A firm.
    FirmRow = 128 {
        party: PartyRow,
        /// The last TrdMatchID before the firm was tracked.
        since: u64,
        is_tracked: u8,
        /// A `StpInstruction` code.
        stp: u8,
        /// 0 before version 6 of the rules.
        has_own_kill_switch: u8,
        reserved: [u8; 5],
    }
}

layout! {
    /// An account's or a firm's net position in a symbol.
    PositionRow = 24 {
        account: u32,
        place: u32,
        /// The two halves of an i128.
        net_low: u64,
        net_high: i64,
    }
}

impl SymbolRow {
    fn of(book: &SymbolBook, is_delisted: bool) -> Self {
        let SymbolBook { rules, bands: Bands { low, high, dynamic, action }, .. } = book;
        Self {
            symbol: rules.symbol,
            qty_scale: rules.qty_scale,
            stp: rules.stp.code(),
            phase: book.phase.code(),
            action: action.code(),
            tick: rules.tick,
            lot: rules.lot,
            price_min: rules.price_min,
            price_max: rules.price_max,
            qty_max: rules.qty_max,
            protection: rules.protection,
            reference: book.reference,
            last: book.last,
            low: *low,
            high: *high,
            dynamic: *dynamic,
            is_killed: book.is_killed.into(),
            move_state: book.move_state as u8,
            is_delisted: is_delisted.into(),
            has_guards: (book.guards != <_>::default()).into(),
            has_product: (rules.product() != <_>::default()).into(),
            reserved: [0; 3],
        }
    }
}

impl SymbolRow1 {
    fn of(book: &SymbolBook) -> Self {
        let rules = &book.rules;
        Self {
            symbol: rules.symbol,
            reserved: 0,
            tick: rules.tick,
            lot: rules.lot,
            price_min: rules.price_min,
            price_max: rules.price_max,
            qty_max: rules.qty_max,
        }
    }
}

impl PartyRow {
    fn of(name: u32, party: &Party, book: &Book) -> Self {
        let limits = party.limits;
        let mut row = Self {
            qty_max: limits.qty_max,
            notional_max: limits.notional_max,
            position_max: limits.position_max,
            collar: limits.collar,
            orders_max: limits.orders_max,
            rate_per_s: limits.rate_per_s,
            rate_burst: limits.rate_burst,
            duplicate_ms: limits.duplicate_ms,
            units: party.units,
            filled_at: party.filled_at,
            party: name,
            is_killed: party.is_killed.into(),
            is_stopped: party.is_stopped.into(),
            ..Self::new_zeroed()
        };
        if let Some((symbol, side, prices, qty)) = party.last.0.parts() {
            let place = book.book_of(symbol).expect("a last order is forgotten with its symbol");
            [row.last_price, row.last_stop_px] = prices;
            row.last_qty = qty;
            row.last_at = party.last.1;
            row.last_symbol = place.0;
            row.last_side = side.code();
            row.has_last = 1;
        }
        row
    }

    /// Decodes the row, with a live order count of 0; `None` if the row is invalid.
    fn party(&self, book: &Book) -> Option<Party> {
        let last = if self.has_last == 1 {
            let symbol = book.books.get(self.last_symbol as usize)?.rules.symbol;
            let side = Side::from_code(self.last_side)?;
            let prices = [self.last_price, self.last_stop_px];
            (Fields::new(symbol, side, prices, self.last_qty), self.last_at)
        } else {
            NO_ORDER
        };
        let limits = Limits {
            qty_max: self.qty_max,
            notional_max: self.notional_max,
            position_max: self.position_max,
            collar: self.collar,
            orders_max: self.orders_max,
            rate_per_s: self.rate_per_s,
            rate_burst: self.rate_burst,
            duplicate_ms: self.duplicate_ms,
        };
        let is_killed = self.is_killed == 1;
        let is_stopped = self.is_stopped == 1;
        let units = self.units;
        let filled_at = self.filled_at;
        let party = Party { limits, is_killed, is_stopped, units, filled_at, last, ..UNLIMITED };
        // The encoding is canonical, so a valid row must re-encode to the same bytes.
        let is_same = Self::of(self.party, &party, book) == *self;
        (is_same && limits.collar >= 0 && party.is_bucket_sound()).then_some(party)
    }
}

impl FirmRow {
    fn of(id: u32, firm: &Firm, book: &Book) -> Self {
        let party = PartyRow::of(id, &firm.party, book);
        let since = firm.party.since;
        Self {
            party,
            since,
            is_tracked: firm.is_tracked.into(),
            stp: firm.stp.code(),
            has_own_kill_switch: firm.has_own_kill_switch.into(),
            reserved: [0; 5],
        }
    }
}

impl ExtraRow {
    fn of(slot: Slot, extra: &Extra) -> Self {
        Self {
            display: extra.display,
            hidden: extra.hidden,
            stop_px: extra.stop_px,
            expire_time: extra.expire_time,
            smp_id: extra.smp_id,
            entry: extra.entry,
            slot: slot.0,
            charged: extra.charged.0 as u16,
            call: extra.call as u8,
            protected: extra.protected as u8,
        }
    }
}

/// A header with the book's limits and symbol count filled in, and all other counts 0.
fn planned(book: &Book) -> Head {
    Head {
        magic: MAGIC,
        version: VERSION,
        orders_max: book.regime.limits.orders_max,
        levels_max: book.regime.limits.levels_max,
        symbols: book.books.len() as u32,
        used: 0,
        live: 0,
        freed: 0,
        exec: 0,
        trd_match: 0,
        mass: 0,
    }
}
