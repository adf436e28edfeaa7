//! The row layouts in which a moving symbol is copied. They are part of the log format.

use crate::instrument::definition::Rules;
use crate::instrument::volatility_ranges_and_state::Guards;
use crate::tables::auction_order_placement::Call;
use crate::tables::ended_orders::EndedOrder;
use crate::tables::orders::flag;
use gavel_contract::{MoveRefusal, MoveRow};
use gavel_types::{
    Account, BandAction, ClOrdId, DefineSymbol, MoveCommand, MoveStep, Nanos, Price, Qty, Side,
    StpInstruction, SymbolId, TimeInForce, TradingPhase,
};
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

macro_rules! rows {
    ($($name:ident = $bytes:literal { $($(#[$doc:meta])* $field:ident: $ty:ty,)+ })+) => {$(
        #[derive(Clone, Copy, Debug, TryFromBytes, IntoBytes, Immutable, KnownLayout)]
        #[repr(C)]
        pub(crate) struct $name { $($(#[$doc])* pub(crate) $field: $ty),+ }
        const _: () = assert!(size_of::<$name>() == $bytes);
    )+};
}

rows! {
    DefinitionRow = 56 {
        tick: Price,
        price_min: Price,
        price_max: Price,
        lot: Qty,
        qty_max: Qty,
        protection: Price,
        qty_scale: u8,
        stp: StpInstruction,
        reserved: [u8; 6],
    }
    MarketRow = 112 {
        reference: Price,
        last: Price,
        low: Price,
        high: Price,
        dynamic: Price,
        /// The source's last ExecID and TrdMatchID.
        exec: u64,
        trd_match: u64,
        phase: TradingPhase,
        action: BandAction,
        /// The first bytes of the [`Guards`], whose others do not move. Older rules ignore them.
        guards: [u8; 54],
    }
    SessionRow = 2 {
        has_orders: bool,
        has_forgotten: bool,
    }
    PositionRow = 20 {
        account: Account,
        /// The net position, as a little-endian i128.
        net: [u8; 16],
    }
    OrderRow = 88 {
        cl_ord_id: ClOrdId,
        price: Price,
        qty: Qty,
        /// The displayed quantity.
        leaves: Qty,
        account: Account,
        /// The entry time, as returned by `session_orders::about`.
        entered: u32,
        side: Side,
        time_in_force: TimeInForce,
        stp: StpInstruction,
        /// At most one bit of [`INSTRUCTIONS`].
        instruction: u8,
        /// Whether the order's session and account, in that order, have risk limits at the source.
        has_limits: [bool; 2],
        call: Call,
        protection: OrderProtection,
        /// Null except in an untriggered stop. The fields after it are zero in a plain order.
        stop_px: Price,
        display: Qty,
        hidden: Qty,
        expire_time: Nanos,
        smp_id: u64,
    }
    HistoryRow = 56 {
        order: EndedOrder,
        /// The order's present ClOrdID, if it is live.
        live_as: ClOrdId,
    }
}

/// Whether a moving order has opted in to its account's market-maker protection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, TryFromBytes, IntoBytes, Immutable)]
#[repr(u8)]
pub(crate) enum OrderProtection {
    No = 0,
    /// The order has opted in, but its account has no limits on quotes at the source.
    WithoutLimits = 1,
    WithLimits = 2,
}

pub(crate) const INSTRUCTIONS: u8 = flag::POST_ONLY | flag::SLIDES | flag::ALL_OR_NONE;

pub(crate) fn read<T: TryFromBytes>(row: &MoveRow) -> Result<T, MoveRefusal> {
    T::try_read_from_prefix(&row.bytes).map(|(row, _)| row).map_err(|_| MoveRefusal::Damaged)
}

/// The account of the live order that this step of a move carries; `None` for any other step.
#[must_use]
pub fn moving_account(command: &MoveCommand) -> Option<Account> {
    const AT: usize = core::mem::offset_of!(OrderRow, account);
    const { assert!(AT + size_of::<Account>() <= MoveCommand::PAYLOAD_BYTES) };
    let (account, _) = Account::try_read_from_prefix(&command.payload[AT..]).ok()?;
    (command.step == MoveStep::Order).then_some(account)
}

/// True if these steps of a move bring ranges, a timed call or an auction order.
/// Older rules would drop those.
#[must_use]
pub fn moves_guards(commands: &[MoveCommand]) -> bool {
    const AT: usize = core::mem::offset_of!(MarketRow, guards) - MoveCommand::PAYLOAD_BYTES;
    const SEED: usize = core::mem::offset_of!(Guards, ranges.seed);
    let is_set = |(at, byte): (usize, &u8)| *byte != 0 && !(SEED..SEED + 8).contains(&at);
    let is_for_auction = |it: &MoveCommand| {
        it.step == MoveStep::Order && it.payload[core::mem::offset_of!(OrderRow, call)] != 0
    };
    commands.iter().any(is_for_auction)
        || commands.windows(2).any(|pair| {
            (pair[0].step, pair[1].step) == (MoveStep::Extension, MoveStep::Market)
                && pair[0].payload[AT..].iter().enumerate().any(is_set)
        })
}

/// True if these steps of a move bring a protected order. Older rules would drop its protection.
#[must_use]
pub fn moves_protected_orders(commands: &[MoveCommand]) -> bool {
    const AT: usize = core::mem::offset_of!(OrderRow, protection);
    commands.iter().any(|it| it.step == MoveStep::Order && it.payload[AT] != 0)
}

impl MarketRow {
    /// The row's guards; none unless the rules `know` them.
    pub(crate) fn guards(&self, know: bool) -> Result<Guards, MoveRefusal> {
        let mut bytes = [0; size_of::<Guards>()];
        if know {
            bytes[..self.guards.len()].copy_from_slice(&self.guards);
        }
        Guards::try_read_from_bytes(&bytes).map_err(|_| MoveRefusal::Damaged)
    }
}

impl DefinitionRow {
    pub(crate) fn command(self, symbol: SymbolId) -> DefineSymbol {
        let Self { tick, price_min, price_max, lot, qty_max, protection, qty_scale, stp, .. } =
            self;
        DefineSymbol {
            request_id: 0,
            tick,
            price_min,
            price_max,
            lot,
            qty_max,
            protection,
            symbol,
            qty_scale,
            stp,
            reserved: [0; 2],
        }
    }
}

impl OrderRow {
    pub(crate) fn is_protected(&self) -> bool {
        self.protection != OrderProtection::No
    }

    pub(super) fn flags(&self) -> u8 {
        let bit = |holds: bool, flag: u8| if holds { flag } else { 0 };
        let rare = bit(self.stop_px != Price::NULL, flag::WAITS)
            | bit(self.display != Qty(0), flag::ICEBERG)
            | bit(self.smp_id != 0, flag::SMP_ID);
        let has_extra = rare != 0 || self.expire_time != Nanos(0) || self.is_protected();
        rare | self.instruction | self.call.flags(self.price) | bit(has_extra, flag::EXTRA)
    }

    /// True if the order's prices and quantities are legal in the symbol.
    pub(super) fn is_legal(&self, rules: &Rules) -> bool {
        [self.price, self.stop_px].iter().all(|&it| it == Price::NULL || rules.is_legal_price(it))
            && [self.qty, self.leaves, self.hidden].into_iter().all(|qty| rules.is_legal_qty(qty))
            && rules.is_lots(self.display)
    }

    /// True if the fields form a valid live order.
    pub(crate) fn is_consistent(&self) -> bool {
        let is_unfilled = self.leaves == self.qty;
        let has_place = if self.stop_px == Price::NULL {
            (self.price != Price::NULL || self.call != Call::None)
                && (is_unfilled || self.call != Call::Dormant)
                && !matches!(self.time_in_force, TimeInForce::Ioc | TimeInForce::Fok)
        } else {
            is_unfilled && self.instruction == 0
        };
        has_place
            && self.leaves > Qty(0)
            && self.leaves.0.checked_add(self.hidden.0).is_some_and(|open| open <= self.qty.0)
            && (self.hidden == Qty(0) || self.leaves <= self.display)
            && (self.display == Qty(0) || self.price != Price::NULL)
            && self.instruction & !INSTRUCTIONS == 0
            && self.instruction.count_ones() <= 1
            && (self.instruction != flag::ALL_OR_NONE || is_unfilled && self.display == Qty(0))
            && (self.time_in_force == TimeInForce::Gtd) == (self.expire_time != Nanos(0))
    }
}
