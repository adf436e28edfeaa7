//! Fetches a venue's instruments through the order port, and looks them up by name or id.
//!
//! Not here: the admin API's list, which has calendars and bands too.

use crate::outcome;
use anyhow::{Result, anyhow, ensure};
use gavel_client::{Client, Event, Instruments, Notice, NoticeBody, Sequenced, SequencedBody};
use gavel_types::{Contract, Decimal, InstrumentNotice, Name, SymbolId};
use gavel_venue::{Amount, VenueState};
use std::time::Duration;

/// The SecurityReqID of requests for instruments, so that their reject is not taken for an order's.
pub(crate) const REQUEST: u64 = u64::MAX - 2;

/// The instruments of a venue; `None` if its node or its matching rules are too old to list them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Listed(pub(crate) Option<Vec<InstrumentNotice>>);

impl Listed {
    /// Fetches the list through `client`, which must be established.
    /// Also returns all notices received, including the old ones that a resumed session is resent.
    pub(crate) fn ask(
        client: &mut Client,
        within: Duration,
        on_event: &mut impl FnMut(Event<'_>),
    ) -> Result<(Self, Vec<Notice>)> {
        // The client keeps a list of any length only for a program that has asked for a notice.
        let mut notices = Vec::from_iter(std::iter::from_fn(|| client.take_notice()));
        let seq = client.submit(&Instruments::all(REQUEST).message())?;
        let mut is_refused = false;
        let mut sink = |event: Event<'_>| match event {
            Event::Report(Sequenced { body: SequencedBody::BusinessReject(it), .. })
                if it.ref_seq == seq =>
            {
                is_refused = true
            }
            event => on_event(event),
        };
        let is_answered = client.poll_until(within, &mut sink, |client| client.in_flight() == 0);
        ensure!(
            is_answered.map_err(outcome::judge)?,
            "the node has not listed its instruments within {within:?}"
        );
        // A resumed session may also receive the answers to earlier requests. Keep the last list.
        let mut gathered = Vec::new();
        let mut newest = None;
        notices.extend(std::iter::from_fn(|| client.take_notice()));
        for notice in &notices {
            match notice.body {
                NoticeBody::Instrument(instrument) => gathered.push(instrument),
                NoticeBody::InstrumentsEnd(end) => {
                    newest =
                        Some(gathered.split_off(gathered.len().saturating_sub(end.count as usize)));
                }
                _ => {}
            }
        }
        Ok((Self(newest.filter(|_| !is_refused)), notices))
    }

    /// Adds an instrument to the list, or replaces its definition.
    pub(crate) fn update(&mut self, new: InstrumentNotice) {
        let all = self.0.get_or_insert_default();
        all.retain(|old| old.symbol != new.symbol);
        all.push(new);
    }

    pub(crate) fn find(&self, symbol: SymbolId) -> Option<&InstrumentNotice> {
        self.0.iter().flatten().find(|it| it.symbol == symbol)
    }

    /// The decimals of an instrument's quantities; 0 if the node has not listed it.
    pub(crate) fn scale(&self, symbol: SymbolId) -> u8 {
        self.find(symbol).map_or(0, |it| it.qty_scale)
    }

    /// Converts `qty`, a count of the instrument's smallest units, to a decimal amount.
    pub(crate) fn amount(&self, symbol: SymbolId, qty: impl Into<i128>) -> Amount {
        Amount::new(qty, self.scale(symbol))
    }

    /// A symbol's id, with its name if it has one.
    pub(crate) fn label(&self, symbol: SymbolId) -> String {
        self.name(symbol).map_or_else(|| symbol.to_string(), |name| format!("{symbol} ({name})"))
    }

    /// An instrument's name, made safe to print on a terminal; `None` if no name is known.
    pub(crate) fn name(&self, symbol: SymbolId) -> Option<String> {
        let name = self.find(symbol).map(|it| it.name.as_str()).filter(|name| !name.is_empty());
        name.map(|name| gavel_text::printable(name).to_string())
    }

    /// As [`Self::resolve`]. Also returns the instrument's name if `word` is that, and not its id.
    pub(crate) fn choose(&self, word: &str) -> Result<(SymbolId, Option<Name<32>>)> {
        let symbol = self.resolve(word)?;
        let typed = word.strip_prefix("name:").unwrap_or(word);
        Ok((symbol, self.find(symbol).map(|it| it.name).filter(|name| name.as_str() == typed)))
    }

    /// Resolves a name or id by the admin API's rules. An id is accepted even if it is not listed.
    pub(crate) fn resolve(&self, word: &str) -> Result<SymbolId> {
        let named = |name: &str| {
            self.0
                .iter()
                .flatten()
                .find(|it| !name.is_empty() && it.name.as_str() == name)
                .map(|it| it.symbol)
        };
        let hint = match self.0 {
            Some(_) => "",
            None => {
                " This node names no instruments to clients: write the id, or run `gavel cluster upgrade`."
            }
        };
        VenueState::resolve(word, named, |id| self.find(id).is_some())
            .map_err(|why| anyhow!("{}{hint}", why.detail))
    }
}

/// Each term that is set in a contract, in words. `scale` is that of its quantities.
pub(crate) fn contract_terms(contract: &Contract, scale: u8) -> Vec<String> {
    let Contract { expires, multiplier, qty_min, value_min, currency, funding } = *contract;
    let [base, quote] =
        [&funding.base, &funding.quote].map(|it| gavel_text::printable(it.name.as_str()));
    let [maker, taker, auction] = [funding.fees.maker, funding.fees.taker, funding.fees.auction]
        .map(|billionths| Decimal(i128::from(billionths) * 100));
    let currency = currency.as_str();
    let terms = [
        (!currency.is_empty()).then(|| format!("currency {}", gavel_text::printable(currency))),
        (multiplier != 0).then(|| format!("multiplier {}", Decimal(multiplier.into()))),
        (qty_min.0 != 0).then(|| format!("least quantity {}", Amount::new(qty_min.0, scale))),
        (value_min != 0).then(|| format!("least value {}", Decimal(value_min.into()))),
        (expires.0 != 0).then(|| format!("expires {}", gavel_venue::instant(expires))),
        funding.is_funded().then(|| format!("funded: {base} for {quote}")),
        funding
            .is_funded()
            .then(|| format!("fees: maker {maker}%, taker {taker}%, auction {auction}%")),
    ];
    terms.into_iter().flatten().collect()
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use gavel_types::{Listing, Price, Qty, StpInstruction, TradingPhase};

    /// A sample instrument whose quantities have eight decimals.
    pub(crate) fn coin(id: u32, name: &str) -> InstrumentNotice {
        InstrumentNotice {
            tick: Price(5),
            price_min: Price(5),
            price_max: Price(500),
            lot: Qty(100),
            qty_max: Qty(9_000),
            protection: Price(20),
            symbol: SymbolId(id),
            qty_scale: 8,
            stp: StpInstruction::CancelResting,
            phase: TradingPhase::Continuous,
            listing: Listing::Listed,
            name: Name::cut(name),
        }
    }

    #[test]
    fn a_word_means_one_symbol_or_is_refused() {
        let listed = Listed(Some(vec![coin(1, "700"), coin(5, "1"), coin(3, "BTC"), coin(4, "4")]));
        for (word, id) in [("700", 1), ("5", 5), ("id:1", 1), ("BTC", 3), ("4", 4), ("99", 99)] {
            assert_eq!(listed.resolve(word).unwrap(), SymbolId(id), "{word}");
        }
        assert!(listed.resolve("1").unwrap_err().to_string().contains("name:1 or id:1"));
        assert!(listed.resolve("005").is_err() && listed.resolve("+5").is_err());
        assert!(listed.resolve("ETH").is_err() && Listed(None).resolve("BTC").is_err());
    }
}
