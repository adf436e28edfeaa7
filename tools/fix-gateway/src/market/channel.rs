//! The thread that reads one channel of the feed into the market.
//!
//! The feed does not mark the end of a record, but a record's messages have one time. So they are
//! held until a later time comes, or until the feed has been at rest for a moment.

use super::addresses::Found;
use crate::gateway::{Gateway, Trouble, utc};
use anyhow::{Result, ensure};
use gavel_client::feed::{self, Body, Books, FeedConfig, FeedEvent, Message, Subscriber};
use gavel_fix::market_data::{Change, Level, Market, Trade, Update};
use gavel_types::{FeedChannel, Nanos, TradingState};
use std::sync::atomic::Ordering::SeqCst;
use std::time::{Duration, Instant};

/// How long the feed must be at rest before its last record counts as complete.
const REST: Duration = Duration::from_millis(1);
/// A node may pause within a record of this many messages. The rest then outlasts the time to the
/// feed's first heartbeat, which reveals a lost packet.
const LONG_RECORD: u64 = 16;
const LONG_REST: Duration = Duration::from_millis(30);
const POLL: Duration = Duration::from_millis(100);
/// The pause after a failure, and between two looks at the feed's addresses.
const RETRY: Duration = Duration::from_millis(500);
/// Every time zone differs from UTC by a multiple of this.
const ZONE_STEP_NS: u64 = 900_000_000_000;

/// The updates that the market does not have yet.
#[derive(Default)]
struct Held {
    updates: Vec<Update>,
    /// The time of the last message, as the feed has it and in UTC, and the number after it.
    time: (u64, Nanos),
    next: u64,
    /// How many updates belong to complete records, and the number of the message after those.
    complete: (usize, u64),
}

impl Held {
    fn end_record(&mut self) {
        self.complete = (self.updates.len(), self.next);
    }

    fn on_message(
        &mut self,
        channel: FeedChannel,
        number: Option<u64>,
        (message, trade): (Message, Option<feed::Trade>),
        books: &Books,
    ) {
        let Message { time_ns, instrument, body } = message;
        if time_ns != self.time.0 {
            self.end_record();
            let is_local = channel == FeedChannel::Itch;
            self.time = (time_ns, if is_local { utc_of(time_ns, utc()) } else { Nanos(time_ns) });
        }
        self.next = number.map_or(self.next, |number| number + 1);
        if let Body::SnapshotEnd { next } = body {
            self.next = next;
            return self.end_record();
        }
        let Some(book) = books.instrument(instrument) else { return };
        let event = match body {
            Body::State(TradingState::Delisted) => Some(Change::Delisted),
            Body::State(_) => Some(Change::Listed),
            Body::Instrument { name, qty_scale, .. } => Some(Change::Defined(name, qty_scale)),
            Body::Broken { trade } => Some(Change::Bust(trade)),
            _ => trade.map(|it| Change::Trade(Trade { id: it.id, price: it.price, qty: it.qty })),
        };
        let totals = |it: &feed::Level| Level { qty: it.qty, orders: it.orders.len() as u64 };
        let level = |(side, price)| Change::Level(side, price, book.level(side, price).map(totals));
        let changes = event.into_iter().chain(books.touched().map(level));
        self.updates.extend(changes.map(|change| Update { time: self.time.1, instrument, change }));
    }

    /// Gives the complete records to the market.
    fn release(&mut self, channel: FeedChannel, market: &mut Market) {
        let count = std::mem::take(&mut self.complete.0);
        market.apply(channel, self.updates.drain(..count).as_slice(), self.complete.1);
        self.updates.shrink_to(1 << 14);
    }
}

/// The instant near `now` at which some time zone has this time of day.
fn utc_of(time_of_day_ns: u64, now: Nanos) -> Nanos {
    let midnight = (now.0 + ZONE_STEP_NS / 2).saturating_sub(time_of_day_ns);
    Nanos(midnight / ZONE_STEP_NS * ZONE_STEP_NS + time_of_day_ns)
}

/// Reads a channel until the gateway leaves the feed.
pub(super) fn follow(gateway: &Gateway, found: &Found, channel: FeedChannel) {
    let mut trouble = Trouble::default();
    while gateway.market.is_joined.load(SeqCst) {
        let Some(config) = found.config(&gateway.settings.keys, channel) else {
            std::thread::sleep(POLL / 10);
            continue;
        };
        let ended = read(gateway, found, config, &mut trouble);
        gateway.market.change(|market| market.set_current(channel, false));
        if let Err(why) = ended {
            trouble.begin(format!("The feed's channel {} fails: {why}.", channel.name()));
            std::thread::sleep(RETRY);
        }
    }
}

/// Runs one subscriber until it fails, the lines change, or the gateway leaves the feed.
fn read(gateway: &Gateway, found: &Found, config: FeedConfig, trouble: &mut Trouble) -> Result<()> {
    let shared = &gateway.market;
    let channel = config.channel;
    let name = config.channel.name();
    ensure!(!config.lines.is_empty(), "it has no multicast line. Set feed_{name}.lines");
    ensure!(
        config.source_specific_line().is_none() || !config.sources.is_empty(),
        "it has a source-specific group, and no node names a source. Set feed_sources"
    );
    let mut subscriber = Subscriber::join(config)?;
    let mut held = Held::default();
    let mut heard_at = Instant::now();
    let mut looked_at = Instant::now();
    let mut is_ended = false;
    while shared.is_joined.load(SeqCst) {
        let before = held.next;
        let open = held.next - held.complete.1;
        subscriber.poll(if open > 0 { REST } else { POLL }, &mut |event, books| match event {
            FeedEvent::Message { number, message, trade, .. } => {
                held.on_message(channel, number, (message, trade), books);
            }
            FeedEvent::Product { number: Some(number), .. } => held.next = number + 1,
            FeedEvent::Joined { session, by_snapshot } => shared.change(|market| {
                held.end_record();
                std::mem::take(&mut held).release(channel, market);
                market.join(channel, session, !std::mem::take(&mut is_ended) || by_snapshot);
            }),
            FeedEvent::Ended => is_ended = true,
            _ => {}
        })?;
        let rest = if open < LONG_RECORD { REST } else { LONG_REST };
        if held.next != before {
            heard_at = Instant::now();
        } else if subscriber.is_at_rest() && heard_at.elapsed() >= rest {
            held.end_record();
        }
        let is_current =
            !is_ended && subscriber.position().is_some() && subscriber.obstacle().is_none();
        shared.change(|market| {
            held.release(channel, market);
            market.set_current(channel, is_current);
        });
        if looked_at.elapsed() < RETRY {
            continue;
        }
        looked_at = Instant::now();
        match subscriber.obstacle() {
            Some(why) if !trouble.is_on() => {
                trouble.begin(format!("The feed's channel {name} is not current: {why}."))
            }
            None if is_current => trouble.end(&format!("The feed's channel {name} is current.")),
            _ => {}
        }
        let Some(new) = found.config(&gateway.settings.keys, channel) else { continue };
        let old = subscriber.config();
        if new.lines != old.lines || !new.interfaces.is_empty() && new.interfaces != old.interfaces
        {
            break;
        } else if (&new.rerequest, &new.glimpse) != (&old.rerequest, &old.glimpse) {
            subscriber.set_servers(&new.rerequest, &new.glimpse)?;
        }
        // A node that does not answer is no reason to join the groups again.
        if new.sources.iter().any(|it| !subscriber.config().sources.contains(it)) {
            subscriber.set_sources(&new.sources)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_client::feed::OrderRef;
    use gavel_types::{Name, Price, Qty, Side};

    #[test]
    fn a_time_of_day_in_any_zone_becomes_utc() {
        const MINUTE_NS: u64 = 60_000_000_000;
        let time = 20_000 * 1_440 * MINUTE_NS - 5;
        for zone_minutes in [0, 345, 1_140] {
            let local = (time + zone_minutes * MINUTE_NS) % (1_440 * MINUTE_NS);
            for now in [time - MINUTE_NS, time + MINUTE_NS] {
                assert_eq!(utc_of(local, Nanos(now)), Nanos(time));
            }
        }
    }

    #[test]
    fn a_record_is_held_until_a_later_one_begins() {
        let order = OrderRef(2);
        let qty = Qty(1);
        let price = Price(1);
        let name = Name::cut("A");
        let mut held = Held::default();
        let mut books = Books::default();
        for (number, time_ns, body, complete) in [
            (1, 1, Body::Instrument { name, lot: qty, tick: price, qty_scale: 0 }, (0, 0)),
            (2, 2, Body::Added { order, side: Side::Buy, qty, price }, (1, 2)),
            (3, 2, Body::Replaced { order, new: OrderRef(3), qty, price: Price(2) }, (1, 2)),
            (4, 3, Body::Deleted { order: OrderRef(3) }, (4, 4)),
        ] {
            let message = Message { time_ns, instrument: 1, body };
            let trade = books.apply(&message).unwrap();
            held.on_message(FeedChannel::Wide, Some(number), (message, trade), &books);
            assert_eq!(held.complete, complete);
        }
    }
}
