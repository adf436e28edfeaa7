//! A venue's instruments as a client of the order port learns them, and symbols by name.
//!
//! Not here: the admin API's list, which has calendars and bands too.

use crate::outcome;
use anyhow::{Result, bail, ensure};
use gavel_client::{Client, Event, Instruments, NoticeBody, Sequenced, SequencedBody};
use gavel_types::{InstrumentNotice, Listing, SymbolId};
use std::time::Duration;

/// The SecurityReqID of the request, which distinguishes its reject from those of orders.
const REQUEST: u64 = u64::MAX - 2;

/// The instruments of a venue; `None` if its node or its matching rules are too old to list them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Listed(pub(crate) Option<Vec<InstrumentNotice>>);

impl Listed {
    /// Asks an established client that reads notices. Other notices are dropped.
    pub(crate) fn ask(
        client: &mut Client,
        within: Duration,
        on_event: &mut impl FnMut(Event<'_>),
    ) -> Result<Self> {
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
        // A resumed session also gets its earlier lists.
        let (mut gathered, mut newest) = (Vec::new(), None);
        while let Some(notice) = client.take_notice() {
            match notice.body {
                NoticeBody::Instrument(instrument) => gathered.push(instrument),
                NoticeBody::InstrumentsEnd(end) => {
                    newest =
                        Some(gathered.split_off(gathered.len().saturating_sub(end.count as usize)));
                }
                _ => {}
            }
        }
        Ok(Self(newest.filter(|_| !is_refused)))
    }

    pub(crate) fn find(&self, symbol: SymbolId) -> Option<&InstrumentNotice> {
        self.0.iter().flatten().find(|it| it.symbol == symbol)
    }

    /// A symbol's id, with its name if it has one.
    pub(crate) fn label(&self, symbol: SymbolId) -> String {
        match self.find(symbol).map(|it| it.name.as_str()).filter(|name| !name.is_empty()) {
            Some(name) => format!("{symbol} ({})", gavel_node::events::printable(name)),
            None => symbol.to_string(),
        }
    }

    /// The symbol that a name, an id or `id:ID` means. An id need not be listed.
    pub(crate) fn resolve(&self, word: &str) -> Result<SymbolId> {
        let id = |text: &str| text.parse().ok().filter(|id| *id != u32::MAX).map(SymbolId);
        if let Some(id) = word.strip_prefix("id:").and_then(id) {
            return Ok(id);
        }
        let named: Vec<_> = self
            .0
            .iter()
            .flatten()
            .filter(|it| !word.is_empty() && it.name.as_str() == word)
            .collect();
        // A delisted instrument's name may have passed to another.
        let is_any_listed = named.iter().any(|it| it.listing != Listing::Delisted);
        let named =
            named.into_iter().filter(|it| it.listing != Listing::Delisted || !is_any_listed);
        let mut meant: Vec<_> = named.map(|it| it.symbol).collect();
        meant
            .extend(id(word).filter(|id| {
                !meant.contains(id) && (meant.is_empty() || self.find(*id).is_some())
            }));
        match (&meant[..], &self.0) {
            ([one], _) => Ok(*one),
            ([one, other, ..], _) => bail!("{word:?} is ambiguous: write id:{one} or id:{other}"),
            ([], Some(_)) => bail!("no instrument is named {word:?}"),
            ([], None) => bail!(
                "{word:?} is no symbol id, and this node names no instruments to clients: run `gavel cluster upgrade`"
            ),
        }
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use gavel_types::{Name, Price, Qty, StpInstruction, TradingPhase};

    /// A coin with eight decimals.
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
        let gone = InstrumentNotice { listing: Listing::Delisted, ..coin(2, "BTC") };
        let listed =
            Listed(Some(vec![coin(1, "700"), coin(5, "1"), gone, coin(3, "BTC"), coin(4, "4")]));
        for (word, id) in [("700", 1), ("5", 5), ("id:1", 1), ("BTC", 3), ("4", 4), ("99", 99)] {
            assert_eq!(listed.resolve(word).unwrap(), SymbolId(id), "{word}");
        }
        assert!(listed.resolve("1").unwrap_err().to_string().contains("id:5 or id:1"));
        assert!(listed.resolve("ETH").is_err() && Listed(None).resolve("BTC").is_err());
    }
}
