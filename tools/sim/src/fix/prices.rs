//! A market whose book is a function of its *step*, and a firm that builds it from market data. The
//! size of the best bid is the step's number, and each step has a trade with that id.
//!
//! | checker | rule |
//! |---|---|
//! | prices | after each message the firm's book is that of one step, and at the end of the last |
//! | prices | no trade comes twice, and none is left out unless the next one says so |

use super::MS;
use super::message::Message;
use crate::shared::check::{Verdict, Violation};
use gavel_fix::market_data::{Change, Level, Market, Proof, Trade, Update};
use gavel_types::FeedChannel::Wide;
use gavel_types::{Name, Nanos, Price, Qty, Random, Side, TrdMatchId};
use std::collections::BTreeMap;

/// Bids have the prices from 1 to this, and offers as many above.
const BEST_BID: u64 = 6;
/// No engine holds this many increments behind a gap.
const IGNORED_MAX: u32 = 250;

/// The size at a price; 0 for no level. Most levels outlast several steps.
fn size(step: u64, price: u64) -> u64 {
    if price == BEST_BID { step } else { Random::new(step / price * 100 + price).below(3) }
}

/// What the feed has given the gateways.
#[derive(Default)]
pub(super) struct Ticker {
    pub(super) market: Market,
    step: u64,
    proof: Option<Proof>,
}

impl Ticker {
    /// Takes the next step. Now and then a new session of the feed shows half of the book instead.
    pub(super) fn advance(&mut self, time: Nanos, may_move: bool, random: &mut Random) {
        let price_of = |units: u64| Price(units.cast_signed() * 1_000_000_000);
        let session = [b'0'; 10];
        let mut changes = Vec::new();
        let begins = self.proof.is_none() && (self.step == 0 || may_move && random.one_in(1_000));
        if begins {
            self.market.join(Wide, session, false);
            self.market.set_current(Wide, true);
            changes.extend([Change::Defined(Name::cut("AMZN"), 0), Change::Listed]);
        } else if self.proof.is_some() || may_move && random.one_in(2) {
            self.step += 1;
            let id = TrdMatchId(self.step);
            let price = price_of(BEST_BID);
            changes.push(Change::Trade(Trade { id, price, qty: Qty(1) }));
        } else {
            return;
        }
        for price in 1..=if begins { BEST_BID } else { 2 * BEST_BID } {
            let side = if price <= BEST_BID { Side::Buy } else { Side::Sell };
            let level = Some(Level { qty: Qty(size(self.step, price)), orders: 1 });
            changes.push(Change::Level(side, price_of(price), level.filter(|it| it.qty.0 > 0)));
        }
        let updates = changes.into_iter().map(|change| Update { time, instrument: 1, change });
        self.market.apply(Wide, &updates.collect::<Vec<_>>(), self.step);
        let asked_at = self.market.version();
        let next = self.step + 1;
        self.proof = begins.then_some(Proof { asked_at, time, session, next });
        self.proof.into_iter().for_each(|proof| self.market.prove(Wide, proof));
    }
}

/// A firm's subscription.
#[derive(Default)]
pub(super) struct Screen {
    depth: usize,
    /// The sizes by price; `None` before the connection's first snapshot.
    book: Option<BTreeMap<u64, u64>>,
    last_trade: Option<u64>,
    asked_at: Nanos,
    /// While the firm awaits the snapshot after a resend: how many increments it has ignored.
    ignored: Option<u32>,
}

impl Screen {
    pub(super) fn new(depth: usize) -> Self {
        Self { depth, ..Self::default() }
    }

    pub(super) fn on_logon(&mut self) {
        *self = Self::new(self.depth);
    }

    /// Called when a resend skips messages. The engine may still deliver later ones that it held.
    pub(super) fn on_skip(&mut self) {
        self.ignored = Some(0);
    }

    /// The MarketDataRequest, if it is due. It is repeated, since the firm's gap fill may skip it.
    pub(super) fn request(&mut self, time: Nanos) -> Option<String> {
        (self.book.is_none() && time.since(self.asked_at) > 2_000 * MS).then(|| {
            self.asked_at = time;
            format!("V|262=m|263=1|264={}|265=1|267=3|269=0|269=1|269=2|146=1|55=AMZN|", self.depth)
        })
    }

    pub(super) fn on_message(&mut self, message: &Message) -> Verdict {
        let wrong = |what| Err(Violation::new("prices", format!("{what}: {message}")));
        if message.get(35) == "W" {
            self.book = Some(BTreeMap::new());
            self.ignored = None;
        } else if let Some(count) = &mut self.ignored {
            *count += 1;
            return if *count < IGNORED_MAX {
                Ok(())
            } else {
                wrong("no snapshot follows a resend")
            };
        }
        let Some(book) = &mut self.book else { return wrong("an increment before any snapshot") };
        for entry in message.to_string().split("|269=").skip(1) {
            let get =
                |tag| entry.split('|').find_map(|it| it.strip_prefix(tag)?.parse::<u64>().ok());
            if let Some(id) = get("278=") {
                let follows = |last| id == last + 1 || id > last && entry.contains("|58=");
                if !self.last_trade.replace(id).is_none_or(follows) {
                    return wrong("a trade is missing or repeated");
                }
            } else if let Some(price) = get("270=").filter(|_| !entry.starts_with('2')) {
                book.remove(&price);
                book.extend(get("271=").map(|size| (price, size)));
            }
        }
        let step = book.get(&BEST_BID).copied().unwrap_or(0);
        if self.shows(step) { Ok(()) } else { wrong("the market never had the firm's book") }
    }

    fn shows(&self, step: u64) -> bool {
        let depth = if self.depth == 0 { usize::MAX } else { self.depth };
        let level = |price| Some((price, size(step, price))).filter(|it| it.1 > 0);
        let bids = (1..=BEST_BID).rev().filter_map(level).take(depth);
        let offers = (BEST_BID + 1..=2 * BEST_BID).filter_map(level).take(depth);
        self.book == Some(bids.chain(offers).collect())
    }

    pub(super) fn judge(&self, ticker: &Ticker) -> Verdict {
        let what = "a firm's book is not the market's last";
        self.shows(ticker.step).ok_or_else(|| Violation::new("prices", what.to_owned()))
    }
}
