//! A generated mass quote. Its entries follow from a seed, so that a long run need not keep them.

use super::market::Market;
use gavel_types::limits::QUOTE_ENTRIES_MAX;
use gavel_types::{Account, MassQuote, Qty, QuoteEntry, QuoteSide, Random, quote_option};

/// The largest distance of a quote from its instrument's centre, in price steps.
pub(super) const WIDTH: u64 = 6;

/// New prices and sizes for both sides of up to 100 instruments.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Refresh {
    pub(crate) quote_id: u64,
    pub(crate) account: Account,
    /// The index of the first instrument in the market.
    pub(crate) first: u32,
    pub(crate) seed: u64,
}

impl Refresh {
    /// The quotes are post-only, so that none has a fill before its answer.
    pub(crate) fn request(&self, market: &Market) -> MassQuote {
        let Self { quote_id, account, .. } = *self;
        let count = self.entries(market).len() as u8;
        MassQuote { quote_id, account, count, options: quote_option::POST_ONLY, reserved: [0; 2] }
    }

    pub(crate) fn entries(&self, market: &Market) -> impl ExactSizeIterator<Item = QuoteEntry> {
        let mut random = Random::new(self.seed);
        let instruments = market.instruments()[self.first as usize..].iter();
        instruments.take(QUOTE_ENTRIES_MAX).map(move |instrument| {
            let [bid, ask] = [-1, 1].map(|sign| {
                let size = Qty((1 + random.modulo(instrument.lots_max)) * instrument.lot);
                let away = 1 + random.modulo(WIDTH) as i64;
                QuoteSide::new(size, instrument.price(instrument.centre() + sign * away))
            });
            QuoteEntry::new(instrument.symbol, bid, ask)
        })
    }
}
