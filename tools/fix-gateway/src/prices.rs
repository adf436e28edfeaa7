//! Asks the admin API for the prices and last trades that a session needs.
//!
//! Invariants: the session's own thread never waits for the answer. Every question gets one, which
//! is empty if no node can tell, as in a cluster of an older release.

use crate::gateway::Gateway;
use gavel_api::model::{FixInstrumentPrices, FixPrices};
use gavel_fix::{LastTrade, NodePrices, Now, PriceQuery, Session};
use gavel_types::{AuctionCause, InstrumentStatus, Nanos, Price, Qty, SymbolId, TradingPhase};
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

/// How long a question is repeated while no node answers it, as during a failover.
const PATIENCE: Duration = Duration::from_secs(2);
const RETRY: Duration = Duration::from_millis(100);

/// The thread that has a connection's open question.
#[derive(Default)]
pub(crate) struct PriceLookup(Option<JoinHandle<NodePrices>>);

impl PriceLookup {
    pub(crate) fn is_running(&self) -> bool {
        self.0.is_some()
    }

    /// See [`gavel_fix::driver::Host::look_up_prices`].
    pub(crate) fn pump(&mut self, gateway: &Arc<Gateway>, session: &mut Session, now: Now) -> bool {
        let answer = if let Some(thread) = self.0.take_if(|it| it.is_finished()) {
            thread.join().unwrap_or_default()
        } else {
            let Some(query) = session.take_price_query(now) else { return false };
            let gateway = Arc::clone(gateway);
            let thread = thread::Builder::new().name("fix-prices".into());
            self.0 = thread.spawn(move || ask(&gateway, &query)).ok();
            if self.is_running() {
                return false;
            }
            NodePrices::default()
        };
        session.on_prices(now, &answer, &gateway.listing.instruments());
        true
    }
}

fn ask(gateway: &Gateway, query: &PriceQuery) -> NodePrices {
    if query.symbols.is_empty() {
        return NodePrices::default();
    }
    let symbols = Vec::from_iter(query.symbols.iter().map(|it| it.0.to_string())).join(",");
    let path = format!("fix/prices?symbols={symbols}&trades={}", query.with_trades);
    let nodes = &gateway.nodes;
    let asked_at = Instant::now();
    let mut prices = loop {
        match nodes.read_soon::<FixPrices>(&path) {
            Ok(prices) => break prices,
            Err(problem) if problem.status == 404 || asked_at.elapsed() >= PATIENCE => {
                return NodePrices::default();
            }
            Err(_) => thread::sleep(RETRY),
        }
    };
    // A node that has just joined, or whose store is being repaired, lacks trades that others have.
    let lacking = |it: &FixPrices| it.instruments.iter().filter(|it| it.lacks_trades).count();
    for place in 0..nodes.count() {
        if lacking(&prices) > 0
            && let Ok(other) = nodes.read_at(place, &path)
            && lacking(&other) < lacking(&prices)
        {
            prices = other;
        }
    }
    let positions = prices.positions.iter();
    NodePrices {
        instruments: prices.instruments.iter().filter_map(convert).collect(),
        positions: positions
            .filter_map(|it| Some((it.session.as_bytes().try_into().ok()?, it.next)))
            .collect(),
    }
}

/// `None` if the answer has a code that this build does not know.
fn convert(prices: &FixInstrumentPrices) -> Option<(InstrumentStatus, LastTrade)> {
    let price = |units: Option<i64>| units.map_or(Price::NULL, Price);
    let status = InstrumentStatus {
        band_low: price(prices.band[0]),
        band_high: price(prices.band[1]),
        range_low: price(prices.range[0]),
        range_high: price(prices.range[1]),
        reference: price(prices.reference),
        last: price(prices.last),
        symbol: SymbolId(prices.symbol),
        phase: TradingPhase::from_code(prices.phase)?,
        cause: AuctionCause::from_code(prices.cause)?,
        reserved: [0; 2],
    };
    let last_trade = match prices.last_trade {
        Some(it) => LastTrade::Stands {
            time: Nanos(it.time_ns),
            price: Price(it.price),
            qty: Qty(it.qty),
            scale: it.qty_scale,
        },
        None if prices.lacks_trades => LastTrade::Unknown,
        None => LastTrade::Absent,
    };
    Some((status, last_trade))
}
