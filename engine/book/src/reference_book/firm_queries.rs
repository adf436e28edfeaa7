//! What a firm may ask about an instrument's prices, and about its own limits and fees.
//!
//! Source: RULES.md, "Queries and mass cancels".

use super::ReferenceBook;
use super::adjustments::holder_of;
use super::risk::Party;
use gavel_types::{
    Account, AuctionCause, FirmId, HolderId, InstrumentStatus, LimitsInForce, PartyLimits, Price,
    Qty, ScopedLimits, SessionSlot, SymbolId, TradingPhase, Width,
};

/// The least of some limits, of which 0 is none.
fn tightest(own: u64, scoped: impl Iterator<Item = u64>) -> u64 {
    scoped.chain([own]).filter(|it| *it != 0).min().unwrap_or(0)
}

impl ReferenceBook {
    pub(super) fn status_of(&self, id: SymbolId, phase: TradingPhase) -> InstrumentStatus {
        let symbol = self.symbol(id);
        let legal = i128::from(symbol.terms.price_min.0)..i128::from(symbol.terms.price_max.0);
        let price = |it: i128| Price(it.clamp(i64::MIN.into(), i64::MAX.into()) as i64);
        let low = |it: i128| if it > legal.start { price(it) } else { Price::NULL };
        let high = |it: i128| if it < legal.end { price(it) } else { Price::NULL };
        let ranges = symbol.within_ranges(self.rules);
        let is_extended = symbol.guards.call_ends.0 != 0 && !symbol.guards.is_scheduled;
        InstrumentStatus {
            band_low: symbol.bands.low.optional().map_or(Price::NULL, |it| low(it.0.into())),
            band_high: high(symbol.bands.high.0.into()),
            range_low: low(*ranges.start()),
            range_high: high(*ranges.end()),
            reference: symbol.reference.unwrap_or(Price::NULL),
            last: symbol.last.unwrap_or(Price::NULL),
            symbol: id,
            phase,
            cause: AuctionCause::of(phase, is_extended),
            reserved: [0; 2],
        }
    }

    pub(super) fn limits_of_sender(
        &self,
        session: SessionSlot,
        account: Account,
        symbol: SymbolId,
    ) -> LimitsInForce {
        let firm = self.firm(account);
        let funding = self.symbol(symbol).terms.product.contract.funding;
        let own_rates = self.funds.rates.get(&firm).filter(|_| funding.is_funded());
        let of_account = HolderId { firm: FirmId::NONE, account };
        let of_firm = HolderId { firm, account: Account(0) };
        let own = self.shown(self.sessions.get(&session), None, symbol);
        let is_closed_to_all = self.killed || self.stopped || self.symbol(symbol).killed;
        LimitsInForce {
            request_id: 0,
            symbol,
            account,
            fees: *own_rates.unwrap_or(&funding.fees),
            reserved: 0,
            of_session: PartyLimits { is_blocked: own.is_blocked || is_closed_to_all, ..own },
            of_account: self.shown(self.accounts.get(&account), Some(of_account), symbol),
            of_firm: self.shown(self.firms.get(&firm), Some(of_firm), symbol),
        }
    }

    fn shown(&self, party: Option<&Party>, holder: Option<HolderId>, id: SymbolId) -> PartyLimits {
        let Some(Party { limits, killed, is_killed_by_firm, stopped, .. }) = party else {
            return <_>::default();
        };
        let symbol = self.symbol(id);
        let currencies = [<_>::default(), symbol.terms.product.contract.currency];
        let scoped = || {
            self.scoped.iter().filter(|it| {
                holder.map(holder_of) == Some(holder_of(it.holder))
                    && [ScopedLimits::ALL, id].contains(&it.symbol)
                    && currencies.contains(&it.currency)
            })
        };
        let collars = scoped().filter_map(|it| {
            let width = Width::of_millionths(it.collar_millionths);
            Some(symbol.distance(width, symbol.last_or_reference()?, self.rules)? as u64)
        });
        PartyLimits {
            qty_max: Qty(tightest(limits.qty_max, scoped().map(|it| it.qty_max.0))),
            value_max: tightest(limits.notional_max, scoped().map(|it| it.value_max)),
            position_max: Qty(tightest(limits.position_max, scoped().map(|it| it.position_max.0))),
            collar: Price(tightest(limits.collar as u64, collars) as i64),
            orders_max: limits.orders_max,
            rate_per_s: limits.rate_per_s,
            rate_burst: limits.rate_burst,
            duplicate_ms: limits.duplicate_ms,
            is_blocked: *killed || *is_killed_by_firm || *stopped,
            reserved: [0; 7],
        }
    }
}
