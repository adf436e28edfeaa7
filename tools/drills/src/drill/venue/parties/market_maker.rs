//! A firm's random mass quotes, and the requests that set and reset its protection.

use super::requests::{Requests, instrument};
use anyhow::Result;
use gavel_client::{Client, MassCancel, NoticeBody};
use gavel_types::{
    Account, ClOrdId, InstrumentNotice, MassQuote, ProtectionLimits, ProtectionRequest, Qty,
    QuoteEntry, QuoteSide, SecurityMark, Side, SymbolId, quote_option,
};
use std::collections::HashMap;

/// The firm's default account.
const ACCOUNT: Account = Account(0);

#[derive(Default)]
pub(super) struct MarketMaker {
    /// The last trip that the firm has heard of, and has not reset.
    trip: Option<u32>,
}

impl MarketMaker {
    /// Sends one request, which is mostly a mass quote in some of these instruments.
    pub(super) fn act(
        &mut self,
        client: &mut Client,
        requests: &mut Requests,
        known: &HashMap<SymbolId, InstrumentNotice>,
    ) -> Result<()> {
        requests.last += 1;
        let id = requests.last;
        let random = &mut requests.random;
        if let Some(trip) = self.trip.take() {
            client.ask_protection(ProtectionRequest::reset(id, ACCOUNT, trip))?;
        } else if random.one_in(20) {
            let fills_max = random.between(5, 40) as u32;
            let limits = ProtectionLimits { fills_max, window_ms: 2_000, ..Default::default() };
            client.ask_protection(ProtectionRequest::set(id, ACCOUNT, limits))?;
        } else if random.one_in(40) {
            client.cancel_quotes(MassCancel::all(ClOrdId(id)))?;
        } else {
            let options =
                random.pick(&[0, 0, quote_option::POST_ONLY, quote_option::UNTIL_AUCTION]);
            let mut entries = Vec::new();
            for _ in 0..random.between(1, 8) {
                let symbol = requests.symbol();
                entries.extend(known.get(&symbol).map(|it| entry(requests, it)));
            }
            client
                .mass_quote(MassQuote { quote_id: id, options, ..Default::default() }, &entries)?;
        }
        Ok(())
    }

    pub(super) fn hear(&mut self, notice: &NoticeBody) {
        if let NoticeBody::MassQuoteAck(ack) = notice
            && ack.trip != 0
        {
            self.trip = Some(ack.trip);
        }
    }
}

fn entry(requests: &mut Requests, definition: &InstrumentNotice) -> QuoteEntry {
    let symbol = definition.symbol;
    let unit = 10_u64.pow((definition.qty_scale - instrument(symbol).1).into());
    let [bid, ask] = [Side::Buy, Side::Sell].map(|side| match requests.random.below(10) {
        0 => QuoteSide::LEFT_OUT,
        1 => QuoteSide::CANCEL,
        _ => QuoteSide::new(
            Qty(unit * requests.random.between(10, 50)),
            requests.price(symbol, side),
        ),
    });
    QuoteEntry { bid, ask, symbol, mark: SecurityMark::of(definition) }
}
