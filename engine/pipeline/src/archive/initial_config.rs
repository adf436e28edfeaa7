//! The instruments and conventions with which a venue's log began: no record holds them, and a
//! replay needs them.

use crate::config_compatibility::bits;
use alloc::string::String;
use alloc::vec::Vec;
use gavel_contract::{BookPlan, Conventions, Plan, SymbolSpec};
use gavel_types::limits::OPERATORS_MAX;
use gavel_types::{Price, Qty, StpInstruction, SymbolId, VenueLimits};
use zerocopy::{FromBytes, Immutable, IntoBytes, TryFromBytes};

/// The instruments and conventions from which a replay builds its machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Founding {
    symbols: Vec<SymbolSpec>,
    conventions: Conventions,
}

/// The stored form of an instrument. It is followed by `name_bytes` bytes of the instrument's name.
#[derive(TryFromBytes, IntoBytes, Immutable)]
#[repr(C)]
struct Row {
    tick: Price,
    price_min: Price,
    price_max: Price,
    protection: Price,
    lot: Qty,
    qty_max: Qty,
    symbol: SymbolId,
    name_bytes: u32,
    qty_scale: u8,
    stp: StpInstruction,
    reserved: [u8; 6],
}

impl Founding {
    pub(super) fn of(plan: &Plan) -> Self {
        Self { symbols: plan.book.symbols.clone(), conventions: plan.book.conventions }
    }

    /// A copy of the plan `base` with the founding's instruments and conventions, and with the
    /// given limits.
    #[must_use]
    pub fn plan(self, limits: VenueLimits, mut base: Plan) -> Plan {
        let VenueLimits { orders_max, levels_max, sessions_max, symbols_max, .. } = limits;
        let VenueLimits { pages_max, accounts_max, positions_max, .. } = limits;
        base.session.sessions_max = sessions_max;
        base.book = BookPlan {
            symbols: self.symbols,
            conventions: self.conventions,
            sessions_max: sessions_max.saturating_add(OPERATORS_MAX),
            orders_max,
            levels_max,
            symbols_max,
            pages_max,
            accounts_max,
            positions_max,
            balances_max: limits.balances_max,
            transfer_ids_max: limits.transfer_ids_max,
            step_reports: base.book.step_reports,
        };
        base
    }

    pub(super) fn bytes(&self) -> Vec<u8> {
        let mut bytes = bits(&self.conventions).as_bytes().to_vec();
        for spec in &self.symbols {
            let SymbolSpec { tick, price_min, price_max, protection, lot, qty_max, .. } = *spec;
            let SymbolSpec { symbol, qty_scale, stp, .. } = *spec;
            let name_bytes = spec.name.len() as u32;
            let reserved = [0; 6];
            let row = Row {
                tick,
                price_min,
                price_max,
                protection,
                lot,
                qty_max,
                symbol,
                name_bytes,
                qty_scale,
                stp,
                reserved,
            };
            bytes.extend_from_slice(row.as_bytes());
            bytes.extend_from_slice(spec.name.as_bytes());
        }
        bytes
    }

    pub(super) fn parse(bytes: &[u8]) -> Option<Self> {
        let (conventions, mut rest) = u64::read_from_prefix(bytes).ok()?;
        let mut symbols = Vec::new();
        while !rest.is_empty() {
            let (row, behind) = Row::try_read_from_prefix(rest).ok()?;
            let name;
            (name, rest) = behind.split_at_checked(row.name_bytes as usize)?;
            let Row { tick, price_min, price_max, protection, lot, qty_max, .. } = row;
            let Row { symbol, qty_scale, stp, .. } = row;
            symbols.push(SymbolSpec {
                symbol,
                name: String::from_utf8(name.to_vec()).ok()?,
                tick,
                lot,
                price_min,
                price_max,
                qty_max,
                qty_scale,
                stp,
                protection,
            });
        }
        Some(Self { symbols, conventions: conventions_of(conventions) })
    }
}

fn conventions_of(bits: u64) -> Conventions {
    let is_set = |place: u32| bits >> place & 1 == 1;
    Conventions {
        refuse_replace_to_filled: is_set(0),
        refuse_replace_that_trades: is_set(1),
        requeue_on_decrease: is_set(2),
        iceberg_keeps_place: is_set(3),
        refuse_stop_beyond_last: is_set(4),
        market_rest_rests: is_set(5),
        post_only_on_entry_only: is_set(6),
        surplus_before_reference: is_set(7),
        band_on_entry_only: is_set(8),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_convention_and_every_field_of_an_instrument_is_read_back() {
        let spec = SymbolSpec {
            symbol: SymbolId(7),
            name: "Ünïon".into(),
            tick: Price(1),
            lot: Qty(2),
            price_min: Price(3),
            price_max: Price(4),
            qty_max: Qty(5),
            qty_scale: 8,
            stp: StpInstruction::Decrement,
            protection: Price(6),
        };
        for place in 0..9 {
            let conventions = conventions_of(1 << place);
            assert_eq!(bits(&conventions), 1 << place);
            let founding = Founding { symbols: vec![spec.clone(); 2], conventions };
            let bytes = founding.bytes();
            assert_eq!(Founding::parse(&bytes), Some(founding));
            assert_eq!(Founding::parse(&bytes[..bytes.len() - 1]), None);
        }
    }
}
