//! Writes an instrument's terms: in the fields that a version of FIX has, and otherwise in Text.
//!
//! Invariants: fields are in the standard's order, which engines check within a group.

use crate::codec::{PRICE_SCALE, Put, Version, tag};
use crate::instruments::Instrument;
use gavel_types::{Decimal, InstrumentNotice, InstrumentStatus, Listing, Price, Product, Qty};

/// Appends the instrument of a SecurityDefinition.
pub(super) fn put_definition<'a>(
    version: Version,
    instrument: &Instrument,
    prices: Option<&InstrumentStatus>,
    body: &'a mut Vec<u8>,
) -> &'a mut Vec<u8> {
    put_maturity(version, instrument, put_name(instrument, body));
    put_multiplier(instrument, body);
    body.words(tag::CURRENCY, instrument.product.contract.currency.as_str());
    body.words(tag::TEXT, &joined([Some(rules(instrument)), prices.and_then(named_prices)]));
    if version == Version::Fix44 && instrument.product.contract.qty_min.0 != 0 {
        body.qty(tag::MIN_TRADE_VOL, least_qty(instrument), instrument.notice.qty_scale);
    }
    body
}

/// Appends an entry of a SecurityList.
pub(super) fn put_list_entry(
    version: Version,
    instrument: &Instrument,
    prices: Option<&InstrumentStatus>,
    body: &mut Vec<u8>,
) {
    let InstrumentNotice { tick, lot, qty_max, qty_scale, listing, .. } = instrument.notice;
    let Product { contract, ticks } = &instrument.product;
    put_maturity(version, instrument, put_name(instrument, body));
    if version != Version::Fixt11 {
        put_multiplier(instrument, body);
        body.words(tag::CURRENCY, contract.currency.as_str())
            .qty(tag::ROUND_LOT, lot, qty_scale)
            .qty(tag::MIN_TRADE_VOL, least_qty(instrument), qty_scale)
            .words(tag::TEXT, &rules(instrument));
        return;
    }
    let status = match listing {
        Listing::Listed => 1,
        Listing::Suspended => 9,
        Listing::Delisted => 5,
    };
    put_multiplier(instrument, body.number(tag::SECURITY_STATUS, status));
    body.price(tag::MIN_PRICE_INCREMENT, tick);
    let rows = ticks.rows();
    if !rows.is_empty() {
        body.number(tag::NO_TICK_RULES, rows.len() as u64);
    }
    for (nth, row) in rows.iter().enumerate() {
        body.price(tag::START_TICK_PRICE_RANGE, row.from);
        if let Some(next) = rows.get(nth + 1) {
            body.price(tag::END_TICK_PRICE_RANGE, next.from);
        }
        body.price(tag::TICK_INCREMENT, row.tick);
    }
    let limits = prices.into_iter().flat_map(|it| {
        [
            (tag::LOW_LIMIT_PRICE, it.band_low),
            (tag::HIGH_LIMIT_PRICE, it.band_high),
            (tag::TRADING_REFERENCE_PRICE, it.reference),
        ]
    });
    for (tag, price) in limits.filter(|it| it.1 != Price::NULL) {
        body.price(tag, price);
    }
    body.qty(tag::MIN_TRADE_VOL, least_qty(instrument), qty_scale)
        .qty(tag::MAX_TRADE_VOL, qty_max, qty_scale)
        .qty(tag::ROUND_LOT, lot, qty_scale)
        .words(tag::CURRENCY, contract.currency.as_str())
        .words(tag::TEXT, &joined([least_value(instrument), assets(instrument)]));
}

pub(super) fn put_name<'a>(instrument: &Instrument, body: &'a mut Vec<u8>) -> &'a mut Vec<u8> {
    body.words(tag::SYMBOL, &instrument.name)
        .number(tag::SECURITY_ID, instrument.notice.symbol.0.into())
        .code(tag::SECURITY_ID_SOURCE, b'8')
}

fn put_maturity(version: Version, instrument: &Instrument, body: &mut Vec<u8>) {
    let Some(expiry) = instrument.expiry() else { return };
    match version {
        Version::Fix42 => body
            .words(tag::MATURITY_MONTH_YEAR, &expiry[..6])
            .words(tag::MATURITY_DAY, &expiry[6..8]),
        _ => body.words(tag::MATURITY_DATE, &expiry[..8]),
    };
    if version == Version::Fixt11 {
        body.words(tag::MATURITY_TIME, &format!("{}Z", &expiry[9..17]));
    }
}

fn put_multiplier(instrument: &Instrument, body: &mut Vec<u8>) {
    let multiplier = instrument.product.contract.multiplier;
    if multiplier != 0 {
        body.decimal(tag::CONTRACT_MULTIPLIER, false, multiplier, PRICE_SCALE);
    }
}

/// The least quantity that an order may have, in whole lots.
fn least_qty(instrument: &Instrument) -> Qty {
    let lot = instrument.notice.lot;
    let least = instrument.product.contract.qty_min;
    least.0.checked_next_multiple_of(lot.0).map_or(least, Qty).max(lot)
}

fn least_value(instrument: &Instrument) -> Option<String> {
    let value = instrument.product.contract.value_min;
    (value != 0).then(|| format!("value_min {}", Decimal(value.into())))
}

/// The terms for which some messages have no field.
fn rules(instrument: &Instrument) -> String {
    let Instrument { notice, product: Product { contract, ticks }, .. } = instrument;
    let amount = |qty| {
        let mut field = Vec::new();
        field.qty(0, qty, notice.qty_scale);
        String::from_utf8_lossy(&field[2..field.len() - 1]).into_owned()
    };
    joined([
        Some(format!("tick {} lot {}", notice.tick.decimal(), amount(notice.lot))),
        (contract.qty_min.0 != 0).then(|| format!("qty_min {}", amount(least_qty(instrument)))),
        least_value(instrument),
        instrument.expiry().map(|time| format!("expires {time}")),
        (!ticks.rows().is_empty()).then(|| format!("ticks {ticks}")),
        assets(instrument),
    ])
}

/// The prices that an instrument has, each after its name; `None` if it has none.
fn named_prices(status: &InstrumentStatus) -> Option<String> {
    let named = [
        ("band_low", status.band_low),
        ("band_high", status.band_high),
        ("range_low", status.range_low),
        ("range_high", status.range_high),
        ("reference", status.reference),
        ("last", status.last),
    ];
    let text = |(name, price): (&str, Price)| {
        (price != Price::NULL).then(|| format!("{name} {}", price.decimal()))
    };
    Some(joined(named.map(text))).filter(|it| !it.is_empty())
}

fn assets(instrument: &Instrument) -> Option<String> {
    let funding = &instrument.product.contract.funding;
    let [base, quote] = [&funding.base, &funding.quote].map(|it| it.name.as_str());
    funding.is_funded().then(|| format!("base {base} quote {quote}"))
}

fn joined<const N: usize>(terms: [Option<String>; N]) -> String {
    Vec::from_iter(terms.into_iter().flatten()).join(" ")
}
