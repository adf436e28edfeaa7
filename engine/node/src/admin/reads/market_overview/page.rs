//! One page of the market, in two reads of the shadow: a few facts of every instrument to sort by,
//! and then the prices of those that are shown.

use super::interruptions::{self, Authors, Found, Kind};
use super::{NO_LEVEL, depth, quote};
use crate::admin::service::Service;
use gavel_api::model::{
    AuctionQuote, Calendar, ListQuery, Market, MarketDay, MarketLine, MarketTrade, PriceRange,
};
use gavel_api::{Problem, lock};
use gavel_book::{Book, PreviousCloses, SymbolSettings, SymbolSummary};
use gavel_contract::{Clock, FeedSource, VenueMachine};
use gavel_history::export::daily_trade_statistics::{Print, Volume};
use gavel_history::export::date;
use gavel_history::export::resolve_trade_request::{current_days, find_symbol};
use gavel_history::export::splits::Splits;
use gavel_history::export::trade_store_scan::Days;
use gavel_pipeline::trades::SymbolNames;
use gavel_session::Sessioned;
use gavel_session::reference_data::ReferenceData;
use gavel_types::{
    CalendarId, Decimal, Imbalances, Listing, Name, Nanos, Price, Side, SymbolId, TradingPhase,
};
use gavel_venue::{Amount, instant, past_split, snake_case};
use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

/// What is read of every instrument.
struct Entry {
    /// Its position among the book's symbols.
    nth: usize,
    summary: SymbolSummary,
    name: Name<64>,
    listing: Listing,
    calendar: CalendarId,
    interruptions: Vec<Found>,
    closes: PreviousCloses,
    /// The venue's last trade when the instrument's day last ended.
    closed_after: u64,
}

/// What the second read is to show.
struct Wanted {
    now: Nanos,
    /// Positions among the book's symbols.
    page: Vec<usize>,
    depth_of: Option<String>,
    calendars: Vec<CalendarId>,
}

impl Service {
    pub(in crate::admin) fn read_market(&self, query: &ListQuery) -> Result<Market, Problem> {
        let now = self.clock.now().utc;
        let names = Arc::clone(&self.symbol_names);
        let (index, all, days, splits, stored) =
            self.reader.committed_with_trades(move |machine, stored| {
                let all: Vec<_> =
                    (0..).map_while(|nth| Entry::read(machine, &names, nth)).collect();
                let splits = Splits::of(machine.reference_data(), machine.applied());
                (machine.applied(), all, current_days(machine, None, now), splits, stored.cloned())
            })?;
        let is_current = |symbol: SymbolId, volume: &Volume| {
            let Days::Current(days) = &days else { return false };
            days.get(&symbol).is_some_and(|day| volume.day >= *day)
        };
        let (mut volumes, store) = (lock(&self.volumes), self.trade_store(stored));
        let volumes_complete =
            store.is_ok_and(|mut it| volumes.count(&mut it, days.clone(), &splits, index));
        let mut found: Vec<_> = all.iter().filter(|it| query.matches(it.name.as_str())).collect();
        found.sort_by_cached_key(|entry| {
            let symbol = entry.summary.symbol;
            let kind = entry.kind();
            let volume = volumes.by_symbol.get(&symbol).filter(|it| is_current(symbol, it));
            let trades = Reverse(volume.map_or(0, |it| it.trades));
            (entry.listing == Listing::Delisted, kind.is_none(), kind, trades, entry.name.0)
        });
        let latest = volumes.latest.clone();
        drop(volumes);
        let page = found.iter().skip(query.offset).take(query.limit).map(|it| it.nth).collect();
        let names = Arc::clone(&self.symbol_names);
        let depth_of = query.depth_of.clone();
        let wanted = Wanted { now, page, depth_of, calendars: calendars(&all) };
        let traded: Vec<_> = latest.iter().map(|it| it.symbol).collect();
        let (market, decimals) = self.reader.committed(move |machine| {
            let of = |symbol| {
                Some((symbol, price_decimals(&machine.machine().symbol_settings(symbol)?)))
            };
            let decimals: BTreeMap<_, _> = traded.into_iter().filter_map(of).collect();
            (wanted.read(machine, &names), decimals)
        })?;
        let mut market = market?;

        let volumes = lock(&self.volumes);
        let volume = |id| volumes.by_symbol.get(&id).filter(|it| is_current(id, it));
        for line in market.instruments.iter_mut().chain(&mut market.chosen) {
            let Some(Volume { qty, trades, chart, .. }) = volume(SymbolId(line.id)) else {
                continue;
            };
            line.volume = qty.to_string();
            line.trades = *trades;
            line.chart = chart.iter().map(|it| (it.time.0 / 1_000_000, text(it.price))).collect();
            // After a close or a bust the book has no last trade, but the day still has one.
            let entry = all.iter().find(|it| it.summary.symbol.0 == line.id);
            if let Some((latest, entry)) = chart.last().zip(entry).filter(|_| line.last.is_none()) {
                let previous = match latest.id.0 <= entry.closed_after {
                    true => entry.closes.of_closed_day,
                    false => entry.closes.of_running_day,
                };
                line.last = Some(text(latest.price));
                line.change = change(latest.price, previous);
            }
        }
        let chosen_trades = market.chosen.as_ref().and_then(|line| {
            Some(trades(&volume(SymbolId(line.id))?.latest, &all, |_| line.price_decimals))
        });
        Ok(Market {
            total: found.len(),
            volumes_complete,
            states: states(&all),
            chosen_trades: chosen_trades.unwrap_or_default(),
            latest_trades: trades(&latest, &all, |it| decimals.get(&it).copied().unwrap_or(0)),
            ..market
        })
    }
}

impl Wanted {
    /// The parts of the answer that come from the books.
    fn read(&self, machine: &Sessioned<Book>, names: &SymbolNames) -> Result<Market, Problem> {
        let book = machine.machine();
        let reference_data = machine.reference_data();
        let symbol =
            self.depth_of.as_ref().map(|it| find_symbol(machine, names, it)).transpose()?;
        let place = |id| (0..).map_while(|nth| book.nth_symbol(nth)).position(|it| it == id);
        let entry = |nth| Entry::read(machine, names, nth);
        let chosen = symbol.and_then(place).and_then(entry);
        let page: Vec<_> = self.page.iter().copied().filter_map(entry).collect();
        let of_venue = interruptions::of_venue(book);
        let of_symbols = page.iter().chain(&chosen).flat_map(|it| &it.interruptions);
        let authors = Authors::find(reference_data, of_symbols.chain(&of_venue));
        let calendars: Vec<_> =
            self.calendars.iter().map(|id| day(reference_data, *id, self.now)).collect();
        let line = |entry: &Entry| {
            let at = self.calendars.iter().position(|id| *id == entry.calendar);
            entry.line(machine, &authors, at.and_then(|at| calendars[at].calendar.clone()))
        };
        Ok(Market {
            index: machine.applied().0,
            time: instant(self.now),
            instruments: page.iter().filter_map(line).collect(),
            chosen: chosen.as_ref().and_then(line),
            depth: symbol.map(|it| depth(machine, names, it)),
            interruptions: authors.explain(&of_venue),
            calendars,
            ..Market::default()
        })
    }
}

impl Entry {
    fn read(machine: &Sessioned<Book>, names: &SymbolNames, nth: usize) -> Option<Self> {
        let summary = machine.machine().symbol_summary(nth)?;
        let reference_data = machine.reference_data();
        let name = names.of(machine, summary.symbol);
        let listing = reference_data.listing(summary.symbol);
        let interruptions = interruptions::of_symbol(machine, &summary, listing);
        let calendar = reference_data.calendar_of(summary.symbol);
        let closes = machine.machine().previous_closes(summary.symbol)?;
        let closed_after = machine.machine().guard_notes(summary.symbol).closed_after;
        Some(Self { nth, summary, name, listing, calendar, interruptions, closes, closed_after })
    }

    fn kind(&self) -> Option<Kind> {
        self.interruptions.first().map(|(kind, _)| *kind)
    }

    /// The instrument as it is shown if it has no trades.
    fn line(
        &self,
        machine: &Sessioned<Book>,
        authors: &Authors,
        calendar: Option<String>,
    ) -> Option<MarketLine> {
        let book = machine.machine();
        let venue = machine.reference_data().settings().unwrap_or_default();
        let SymbolSummary { symbol, phase, is_killed, .. } = self.summary;
        let settings = book.symbol_settings(symbol)?;
        let scale = settings.definition.qty_scale;
        let currency = settings.product.contract.currency;
        let [bid, ask] = [Side::Buy, Side::Sell].map(|side| {
            let mut top = [NO_LEVEL];
            (book.depth(symbol, side, &mut top) == Some(1)).then(|| quote(&top[0], scale))
        });
        let last = book.last_price(symbol);
        let reference = known(settings.phase.reference);
        let may_cross = phase.is_collecting() || phase == TradingPhase::Halt;
        let auction = may_cross
            .then(|| {
                book.indicative(
                    symbol,
                    venue.imbalances.under(machine.regime().rules) == Imbalances::Full,
                )
            })
            .flatten();
        Some(MarketLine {
            id: symbol.0,
            name: self.name.as_str().into(),
            phase: snake_case(&phase),
            listing: snake_case(&self.listing),
            killed: is_killed,
            bid,
            ask,
            last: last.map(text),
            volume: "0".into(),
            trades: 0,
            currency: Some(currency.as_str().to_owned()).filter(|it| !it.is_empty()),
            price_decimals: price_decimals(&settings),
            expires: Some(settings.product.contract.expires).filter(|it| it.0 != 0).map(instant),
            last_split: machine.reference_data().splits(symbol).last().as_ref().map(past_split),
            calendar,
            reference: reference.map(text),
            change: last.and_then(|it| change(it, self.closes.of_running_day)),
            ranges: ranges(book, &settings, auction.map(|it| it.price))?,
            auction: auction.map(|it| AuctionQuote {
                price: text(it.price),
                paired: Amount::new(it.paired.0, scale).to_string(),
                imbalance: Amount::new(it.surplus.0, scale).to_string(),
                side: (it.surplus.0 > 0).then(|| snake_case(&it.side)),
            }),
            interruptions: authors.explain(&self.interruptions),
            chart: Vec::new(),
        })
    }
}

fn change(last: Price, previous_close: Price) -> Option<String> {
    known(previous_close).map(|it| Decimal(i128::from(last.0) - i128::from(it.0)).to_string())
}

fn text(price: Price) -> String {
    price.decimal().to_string()
}

/// The decimals of an instrument's tick. Of a table it is the tick at the reference price, which
/// stays through a day.
fn price_decimals(of: &SymbolSettings) -> u8 {
    let of_table = known(of.phase.reference).and_then(|it| of.product.ticks.tick_at(it));
    let tick = text(of_table.unwrap_or(of.definition.tick));
    tick.split_once('.').map_or(0, |(_, decimals)| decimals.len() as u8)
}

fn known(price: Price) -> Option<Price> {
    (price != Price::NULL).then_some(price)
}

fn ranges(book: &Book, of: &SymbolSettings, auction: Option<Price>) -> Option<Vec<PriceRange>> {
    let ranges = book.price_ranges(of.definition.symbol)?;
    let edges = ranges.into_iter().map(|it| it.map_or([None; 2], |edges| edges.map(known)));
    let edges = edges.chain([[of.bands.low.optional(), known(of.bands.high)]]);
    let named = ["dynamic", "static", "extension", "band"].into_iter().zip(edges);
    let shown = named.filter(|(_, edges)| *edges != [None; 2]).map(|(kind, [low, high])| {
        let low = low.map(|it| on_tick(of, it, 1));
        let high = high.map(|it| on_tick(of, it, -1));
        let breached = auction.is_some_and(|at| at < low.unwrap_or(at) || at > high.unwrap_or(at));
        PriceRange { kind: kind.into(), low: low.map(text), high: high.map(text), breached }
    });
    Some(shown.collect())
}

/// The nearest multiple of the tick, upwards for the direction 1 and downwards for -1.
fn on_tick(of: &SymbolSettings, price: Price, direction: i64) -> Price {
    let Price(tick) = of.product.ticks.tick_at(price).unwrap_or(of.definition.tick);
    let distance = (-direction * (price.0 % tick)).rem_euclid(tick);
    Price(price.0.saturating_add(direction * distance))
}

/// The calendars of the instruments that are not delisted, the most used first.
fn calendars(all: &[Entry]) -> Vec<CalendarId> {
    let mut counts = BTreeMap::<_, usize>::new();
    for entry in all.iter().filter(|it| it.listing != Listing::Delisted) {
        *counts.entry(entry.calendar).or_default() += 1;
    }
    let mut ids: Vec<_> = counts.keys().copied().collect();
    ids.sort_by_key(|id| Reverse(counts[id]));
    ids
}

fn day(reference_data: &ReferenceData, id: CalendarId, now: Nanos) -> MarketDay {
    let calendar = serde_json::from_str::<Calendar>(&reference_data.calendar_text(id)).ok();
    let zone = calendar.as_ref().and_then(|it| it.zone.clone());
    let name = calendar.and_then(|it| it.name).unwrap_or_else(|| format!("id:{}", id.0));
    let phase = reference_data.transition_at(id, now).map_or(TradingPhase::Closed, |it| it.phase);
    let next = reference_data.schedule(id).find(|it| it.at() > now);
    MarketDay {
        calendar: (id != CalendarId::NONE).then_some(name),
        zone,
        day: date(reference_data.trading_day(id, now)),
        phase: (id != CalendarId::NONE).then(|| snake_case(&phase)),
        next_phase: next.map(|it| snake_case(&it.phase)),
        next_time: next.map(|it| instant(it.at())),
    }
}

fn states(all: &[Entry]) -> BTreeMap<String, usize> {
    let mut counts = BTreeMap::new();
    for entry in all.iter().filter(|it| it.listing != Listing::Delisted) {
        let state =
            entry.kind().map_or_else(|| snake_case(&entry.summary.phase), |it| snake_case(&it));
        *counts.entry(state).or_default() += 1;
    }
    counts
}

fn trades(
    latest: &VecDeque<Print>,
    all: &[Entry],
    decimals: impl Fn(SymbolId) -> u8,
) -> Vec<MarketTrade> {
    let trade = |print: &Print| {
        let entry = all.iter().find(|it| it.summary.symbol == print.symbol);
        MarketTrade {
            trade_id: print.point.id.to_string(),
            time: instant(print.point.time),
            symbol: entry
                .map_or_else(|| format!("id:{}", print.symbol), |it| it.name.as_str().into()),
            price: text(print.point.price),
            price_decimals: decimals(print.symbol),
            qty: Amount::new(print.qty.0, print.qty_scale).to_string(),
            aggressor: print.aggressor.map(|it| snake_case(&it)),
            busted: print.is_busted,
        }
    };
    latest.iter().map(trade).collect()
}
