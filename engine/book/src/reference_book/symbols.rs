//! A symbol's definition and trading state.

use super::volatility_auction::Guards;
use crate::instrument::move_state::MoveState;
use gavel_contract::SymbolSpec;
use gavel_types::{
    BandAction, Body, DefineSymbol, Price, Product, Qty, SetBands, StpInstruction, SymbolId,
    TradingPhase,
};

#[derive(Clone, Copy, Debug)]
pub(super) struct Symbol {
    pub(super) terms: Terms,
    pub(super) phase: TradingPhase,
    pub(super) reference: Option<Price>,
    /// Price of the last trade.
    pub(super) last: Option<Price>,
    pub(super) bands: Bands,
    pub(super) guards: Guards,
    pub(super) killed: bool,
    pub(super) move_state: MoveState,
}

/// The fields of a symbol's definition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Terms {
    pub(super) tick: i64,
    pub(super) price_min: Price,
    pub(super) price_max: Price,
    pub(super) lot: u64,
    pub(super) qty_max: u64,
    pub(super) qty_scale: u8,
    pub(super) stp: StpInstruction,
    /// Market order protection: the maximum distance from the best price; 0 for none.
    pub(super) protection: i64,
    pub(super) product: Product,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Bands {
    pub(super) low: Price,
    pub(super) high: Price,
    /// The dynamic band's distance from the last trade or reference price; 0 for none.
    pub(super) dynamic: i64,
    pub(super) action: BandAction,
}

impl Bands {
    pub(super) const NONE: Self =
        Self { low: Price(0), high: Price::NULL, dynamic: 0, action: BandAction::Reject };

    pub(super) fn asked(asked: &SetBands) -> Self {
        Self { low: asked.low, high: asked.high, dynamic: asked.dynamic.0, action: asked.action }
    }

    /// The lowest price of the static band.
    pub(super) fn lowest(&self) -> Price {
        self.low.optional().unwrap_or(Price(i64::MIN))
    }

    pub(super) fn are_correct(&self, is_signed: bool) -> bool {
        self.dynamic >= 0
            && self.lowest() <= self.high
            && (is_signed || self.low.min(self.high) >= Price(0))
    }
}

impl Symbol {
    /// A symbol from `BookPlan.symbols`, which starts in continuous trading.
    pub(super) fn planned(spec: &SymbolSpec) -> Self {
        let terms = Terms {
            tick: spec.tick.0,
            price_min: spec.price_min,
            price_max: spec.price_max,
            lot: spec.lot.0,
            qty_max: spec.qty_max.0,
            qty_scale: spec.qty_scale,
            stp: spec.stp,
            protection: spec.protection.0,
            product: Product::default(),
        };
        Self { phase: TradingPhase::Continuous, ..Self::defined(terms) }
    }

    /// A newly defined symbol: "It is Closed, with no reference, last trade or bands."
    pub(super) fn defined(terms: Terms) -> Self {
        Self {
            terms,
            phase: TradingPhase::Closed,
            reference: None,
            last: None,
            bands: Bands::NONE,
            guards: Guards::default(),
            killed: false,
            move_state: MoveState::Own,
        }
    }

    pub(super) fn is_legal(&self, price: Price) -> bool {
        self.terms.is_legal(price)
    }

    pub(super) fn takes_reference(&self, price: Price) -> bool {
        price >= Price(1) || self.terms.is_signed()
    }

    /// True if the price is legal or absent.
    pub(super) fn is_legal_if_any(&self, price: Option<Price>) -> bool {
        price.is_none_or(|price| self.is_legal(price))
    }

    /// True if the price is within the static band or absent.
    pub(super) fn is_within_static_band(&self, price: Option<Price>) -> bool {
        price.is_none_or(|price| self.bands.lowest() <= price && price <= self.bands.high)
    }

    pub(super) fn is_continuous(&self) -> bool {
        self.phase == TradingPhase::Continuous
    }

    pub(super) fn would_halt(&self) -> bool {
        self.bands.action == BandAction::Halt && self.is_continuous()
    }

    /// Halts continuous trading after a band breach, if the band's action is Halt. True if it did.
    pub(super) fn halts(&mut self) -> bool {
        let halts = self.would_halt();
        if halts {
            self.phase = TradingPhase::Halt;
        }
        halts
    }

    /// Makes the last trade price the reference price, and clears the last trade.
    pub(super) fn end_day(&mut self) {
        self.reference = self.last.or(self.reference);
        self.last = None;
        self.guards.anchor_at(None);
    }

    /// "The last trade's price (else the reference)."
    pub(super) fn last_or_reference(&self) -> Option<Price> {
        self.last.or(self.reference)
    }
}

impl Terms {
    pub(super) fn asked(asked: &DefineSymbol, product: &Product) -> Self {
        Self {
            tick: asked.tick.0,
            price_min: asked.price_min,
            price_max: asked.price_max,
            lot: asked.lot.0,
            qty_max: asked.qty_max.0,
            qty_scale: asked.qty_scale,
            stp: asked.stp,
            protection: asked.protection.0,
            product: *product,
        }
    }

    pub(super) fn definition(&self, symbol: SymbolId) -> DefineSymbol {
        let Self { price_min, price_max, qty_scale, stp, .. } = *self;
        let tick = Price(self.tick);
        let protection = Price(self.protection);
        let lot = Qty(self.lot);
        let qty_max = Qty(self.qty_max);
        let reserved = [0; 2];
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
            reserved,
        }
    }

    /// True if every value is within its range.
    pub(super) fn are_correct(&self, orders_max: u32) -> bool {
        self.tick >= 1
            && self.lot >= 1
            && self.price_max >= self.price_min
            && self.price_max < Price::NULL
            && self.qty_max >= 1
            && self.qty_max.checked_mul(orders_max.into()).is_some()
            && self.qty_scale <= 18
            && self.stp != StpInstruction::Default
            && self.protection >= 0
            && self.has_correct_product()
    }

    /// True if orders entered under `other` stay valid under these terms.
    pub(super) fn suit_the_orders_of(&self, other: &Self) -> bool {
        *self == Self { stp: self.stp, protection: self.protection, ..*other }
    }
}

/// The symbol of a request that enters, changes or cancels one order.
pub(super) fn symbol_of(body: &Body<'_>) -> Option<SymbolId> {
    match body {
        Body::NewOrder(asked) => Some(asked.symbol),
        Body::Cancel(asked) => Some(asked.symbol),
        Body::Replace(asked) => Some(asked.symbol),
        Body::Reduce(asked) => Some(asked.symbol),
        _ => None,
    }
}
