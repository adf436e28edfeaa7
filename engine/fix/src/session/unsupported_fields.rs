//! The standard fields that would choose another instrument, or another way to trade, than the
//! venue takes from the rest of a request. Only a name or an id chooses an instrument here.

use super::order_entry::{Draft, Refusal};
use crate::codec::{Message, PRICE_SCALE, Tag, decimal, integer, msg_type, tag};
use crate::instruments::Instrument;
use crate::{Config, Instruments};
use gavel_types::OrderRejectReason::{self, UnknownSymbol, UnsupportedOrderCharacteristic};
use gavel_types::SymbolId;

/// The values of SecurityType (167) with which Symbol is the instrument's own name. With any other,
/// it may be that of an underlying or an issuer.
const PLAIN_TYPES: &str = "CS DR ETF ETN ETC MF FOR FXSPOT CASH DIGITAL INDEX NONE";

/// The field's name and the reason for a reject, if this value cannot be honoured.
fn objection(tag: Tag, value: &[u8]) -> Option<(&'static str, OrderRejectReason)> {
    Some(match tag {
        65 => ("SymbolSfx", UnknownSymbol),
        167 if !has_word(PLAIN_TYPES, value) => ("SecurityType", UnknownSymbol),
        200 => ("MaturityMonthYear", UnknownSymbol),
        201 => ("PutOrCall", UnknownSymbol),
        202 => ("StrikePrice", UnknownSymbol),
        205 => ("MaturityDay", UnknownSymbol),
        206 => ("OptAttribute", UnknownSymbol),
        223 => ("CouponRate", UnknownSymbol),
        231 => ("ContractMultiplier", UnknownSymbol),
        // ISO 10962: debt, futures, options, forwards, strategies, rights, swaps; preferred shares.
        461 if b"DFHJKORS".contains(value.first()?) || value.starts_with(b"EP") => {
            ("CFICode", UnknownSymbol)
        }
        541 => ("MaturityDate", UnknownSymbol),
        762 => ("SecuritySubType", UnknownSymbol),
        114 if value == b"Y" => ("LocateReqd", UnsupportedOrderCharacteristic),
        336 if value != b"1" => ("TradingSessionID", UnsupportedOrderCharacteristic),
        625 => ("TradingSessionSubID", UnsupportedOrderCharacteristic),
        62 => ("ValidUntilTime", UnsupportedOrderCharacteristic),
        367 => ("QuoteSetValidUntilTime", UnsupportedOrderCharacteristic),
        64 => ("SettlDate", UnsupportedOrderCharacteristic),
        120 => ("SettlCurrency", UnsupportedOrderCharacteristic),
        168 => ("EffectiveTime", UnsupportedOrderCharacteristic),
        210 => ("MaxShow", UnsupportedOrderCharacteristic),
        1090 => ("MaxPriceLevels", UnsupportedOrderCharacteristic),
        _ => {
            let (name, _) = honoured_values(tag).filter(|it| !has_word(it.1, value))?;
            (name, UnsupportedOrderCharacteristic)
        }
    })
}

/// A field's name, and those of its values that ask for what the venue does anyway.
fn honoured_values(tag: Tag) -> Option<(&'static str, &'static str)> {
    Some(match tag {
        63 => ("SettlType", "0"),
        81 => ("ProcessCode", "0"),
        121 => ("ForexReq", "N"),
        423 => ("PriceType", "2"),
        537 => ("QuoteType", "1"),
        544 => ("CashMargin", "1"),
        546 => ("Scope", "1"),
        775 => ("BookingType", "0"),
        815 => ("ApplQueueAction", "0"),
        854 => ("QtyType", "0 1"),
        1070 => ("MDQuoteType", "1 4"),
        1091 => ("PreTradeAnonymity", "Y"),
        1390 => ("TradePublishIndicator", "1"),
        _ => return None,
    })
}

fn has_word(words: &str, value: &[u8]) -> bool {
    words.split(' ').any(|it| it.as_bytes() == value)
}

/// True if the field repeats the instrument's own kind, currency, multiplier or maturity. An
/// instrument with an expiry counts as a future.
fn describes(instrument: Option<&Instrument>, tag: Tag, value: &[u8]) -> bool {
    let expiry = instrument.and_then(Instrument::expiry);
    let digits = match tag {
        tag::SECURITY_TYPE => return value == b"FUT" && expiry.is_some(),
        tag::CFI_CODE => return value.starts_with(b"F") && expiry.is_some(),
        tag::SETTL_CURRENCY => {
            let own = instrument.map_or("", |it| it.product.contract.currency.as_str());
            return own.as_bytes() == value;
        }
        tag::CONTRACT_MULTIPLIER => {
            return match instrument.map_or(0, |it| it.product.contract.multiplier) {
                0 => decimal(value, 0) == Ok(1),
                own => decimal(value, PRICE_SCALE) == Ok(own.into()),
            };
        }
        tag::MATURITY_MONTH_YEAR => 0..6,
        tag::MATURITY_DAY => 6..8,
        tag::MATURITY_DATE => 0..8,
        _ => return false,
    };
    expiry.is_some_and(|it| integer(&it.as_bytes()[digits]) == integer(value))
}

/// The reason and the text for a reject, if a message has such a field.
pub(super) fn unhonoured(
    config: &Config,
    known: &Instruments,
    message: &Message<'_>,
) -> Option<(OrderRejectReason, String)> {
    if message.kind() != msg_type::MARKET_DATA_REQUEST {
        return first_objection(config, known, message);
    }
    let mut entries = message.fields.chunk_by(|_, next| next.tag != tag::SYMBOL);
    entries.find_map(|fields| first_objection(config, known, &Message::of(message.bytes, fields)))
}

/// As [`unhonoured`], for fields that name one instrument at most.
pub(super) fn first_objection(
    config: &Config,
    known: &Instruments,
    message: &Message<'_>,
) -> Option<(OrderRejectReason, String)> {
    message.fields.iter().find_map(|field| {
        let value = message.value(field);
        let (name, reason) = objection(field.tag, value)
            .filter(|_| !config.ignored_tags.contains(&field.tag))
            .filter(|_| !describes(known.named_by(message), field.tag, value))?;
        let why = match (reason, honoured_values(field.tag)) {
            (UnknownSymbol, _) => "may choose another instrument: send the venue's Symbol alone",
            (_, Some((_, values))) => &format!("must be {}", values.replace(' ', " or ")),
            (_, None) if field.tag == tag::SETTL_CURRENCY => "must be the instrument's currency",
            (_, None) => "is not supported",
        };
        Some((reason, format!("{name} ({}) {why}", field.tag)))
    })
}

impl Draft<'_> {
    /// Refuses an order or a replace whose Currency (15) contradicts its instrument's.
    pub(super) fn check_currency(&self, symbol: SymbolId) -> Result<(), Refusal> {
        let Some(asked) = self.message.get(tag::CURRENCY) else { return Ok(()) };
        let known = self.instruments.by_id(symbol);
        let own = known.map_or("", |it| it.product.contract.currency.as_str());
        if own.is_empty()
            || own.as_bytes() == asked
            || self.config.ignored_tags.contains(&tag::CURRENCY)
        {
            return Ok(());
        }
        Err(Refusal::unsupported(format!("Currency (15) must be {own} for this instrument")))
    }

    /// Refuses a request with such a field. A cancel and a status request name their order by its
    /// id, so these fields cannot change their meaning.
    pub(super) fn check_honoured(&self) -> Result<(), Refusal> {
        let message = self.message;
        if matches!(message.kind(), msg_type::ORDER_CANCEL_REQUEST | msg_type::ORDER_STATUS_REQUEST)
        {
            return Ok(());
        }
        unhonoured(self.config, self.instruments, message)
            .map_or(Ok(()), |(reason, text)| Err(Refusal::of(reason, text)))
    }
}
