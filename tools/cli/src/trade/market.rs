//! Follows the public feed for `gavel trade`, to show the book and all participants' trades.
//! The *blotter* holds what that verb displays, including the selected instrument.

use super::TradeArgs;
use super::blotter::{Blotter, Tone};
use crate::admin_api::UserArgs;
use crate::feed::servers::Servers;
use crate::feed::status;
use anyhow::{Result, ensure};
use gavel_client::feed::{Body, Books, CROSS_NUMBERS, FeedEvent, Instrument, Subscriber};
use gavel_types::{FeedChannel, MdLevel, Qty, Side, SymbolId, TrdMatchId};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

/// The longest wait for the feed's first snapshots, and for the feed to publish a trade that this
/// session has made.
const WAIT: Duration = Duration::from_secs(2);
const POLL: Duration = Duration::from_millis(2);

/// A subscriber for each channel whose addresses are known; none without a feed.
#[derive(Default)]
pub(super) struct Market {
    channels: Vec<(FeedChannel, Subscriber, Servers)>,
    /// The highest trade id that the feed has published.
    last_trade: u64,
    /// Rises with every message, so that the screen knows when to draw.
    pub(super) changes: u64,
}

impl Market {
    /// Subscribes to the feed that the flags name. Without such flags, uses the feed of the default
    /// admin API's node, if that node takes orders at one of the addresses in `venue`.
    pub(super) fn join(args: &TradeArgs, venue: &[SocketAddr]) -> Result<Self> {
        let nodes = || status::at(args.admin.clone(), &UserArgs::default());
        let configs = if args.addresses.is_given() {
            vec![args.addresses.config(args.channel, nodes)?]
        } else if args.admin.is_some() {
            let nodes = nodes()?;
            let of = |channel| args.addresses.config(channel, || Ok(nodes.clone()));
            // One channel may be unreachable from this host, so fail only if both are.
            match FeedChannel::BOTH.map(of) {
                [Err(error), Err(_)] => return Err(error),
                configs => configs.into_iter().flatten().collect(),
            }
        } else {
            let is_ours = |orders: &String| orders.parse().is_ok_and(|it| is_among(it, venue));
            let is_local = venue.iter().any(|it| it.ip().is_loopback());
            let is_asked = is_local || std::env::var_os("GAVEL_ADMIN").is_some();
            let mut nodes = is_asked.then(nodes).and_then(Result::ok).unwrap_or_default();
            nodes.retain(|node| node.orders.iter().any(is_ours));
            let of = |channel| args.addresses.config(channel, || Ok(nodes.clone())).ok();
            FeedChannel::BOTH.into_iter().filter_map(of).collect()
        };
        let join = |config: gavel_client::feed::FeedConfig| {
            let channel = config.channel;
            let user = UserArgs::default();
            let servers = Servers::follow(&args.addresses, channel, args.admin.clone(), &user)?;
            Ok((channel, Subscriber::join(config)?, servers))
        };
        Ok(Self {
            channels: configs.into_iter().map(join).collect::<Result<_>>()?,
            ..Self::default()
        })
    }

    /// Waits for each channel's first snapshot. A timeout is an error only if `is_required`.
    pub(super) fn await_books(&mut self, blotter: &mut Blotter, is_required: bool) -> Result<()> {
        let is_current = |it: &Self| it.channels.iter().all(|(_, it, _)| it.position().is_some());
        let within = if is_required { super::CONNECT_WITHIN } else { WAIT };
        self.poll_until(blotter, within, is_current)?;
        let obstacle = self.channels.iter().find_map(|(_, it, _)| it.obstacle());
        let why = obstacle.unwrap_or("GLIMPSE does not answer");
        ensure!(is_current(self) || !is_required, "no session of the feed: {why}");
        Ok(())
    }

    /// Waits until the feed has published the given trade, for [`WAIT`] at most.
    pub(super) fn await_trade(&mut self, blotter: &mut Blotter, trade: TrdMatchId) -> Result<()> {
        self.poll_until(blotter, WAIT, |it| it.channels.is_empty() || it.last_trade >= trade.0)
    }

    fn poll_until(
        &mut self,
        blotter: &mut Blotter,
        within: Duration,
        is_done: impl Fn(&Self) -> bool,
    ) -> Result<()> {
        let began = Instant::now();
        while !is_done(self) && began.elapsed() < within {
            self.poll(blotter, POLL)?;
        }
        Ok(())
    }

    /// Reads the feed, and adds the selected instrument's trades and busts to the blotter.
    pub(super) fn poll(&mut self, blotter: &mut Blotter, timeout: Duration) -> Result<()> {
        let symbol = blotter.symbol;
        let name = name_in_itch(blotter);
        for (channel, subscriber, servers) in &mut self.channels {
            if let Some(error) = servers.update(subscriber) {
                blotter.note(Tone::Plain, format!("feed: {error}"));
            }
            subscriber.poll(timeout, &mut |event, books| {
                self.changes += 1;
                if let Some(news) = crate::feed::news_of_line(event) {
                    blotter.note(Tone::Plain, format!("feed: {news}"));
                }
                let FeedEvent::Message { message, trade, .. } = event else { return };
                if let Body::Executed { trade, .. }
                | Body::Crossed { trade, .. }
                | Body::Hidden { trade, .. } = message.body
                {
                    self.last_trade = self.last_trade.max(trade.0);
                }
                let is_shown = || {
                    books.instrument(message.instrument).is_some_and(|it| {
                        is_symbol(*channel, (message.instrument, it), (symbol, &name))
                    })
                };
                let scale = || books.instrument(message.instrument).map_or(0, |it| it.qty_scale);
                let amount = |qty: Qty| gavel_venue::quantity(qty.0, scale());
                let text = match (trade, message.body) {
                    (Some(it), Body::Cross { .. }) => {
                        format!("the auction trades {} @ {}", amount(it.qty), it.price.decimal())
                    }
                    (Some(it), _) => {
                        format!("trade {}: {} @ {}", it.id, amount(it.qty), it.price.decimal())
                    }
                    (_, Body::Broken { trade }) if trade.0 >= CROSS_NUMBERS => {
                        "an auction's volume is corrected".into()
                    }
                    (_, Body::Broken { trade }) => format!("trade {trade} is busted"),
                    _ => return,
                };
                if is_shown() {
                    blotter.note(Tone::Plain, format!("market: {text}"));
                }
            })?;
        }
        Ok(())
    }

    /// The best levels of the blotter's symbol; `None` if the feed lacks the symbol or is silent.
    pub(super) fn book(&self, blotter: &Blotter, depth: usize) -> Option<[Vec<MdLevel>; 2]> {
        let name = name_in_itch(blotter);
        let is_heard = |it: &Subscriber| it.position().is_some() && it.obstacle().is_none();
        let mut heard = self.channels.iter().filter(|(_, it, _)| is_heard(it));
        let instrument = heard
            .find_map(|(channel, it, _)| find(*channel, it.books(), (blotter.symbol, &name)))?;
        Some([Side::Buy, Side::Sell].map(|side| {
            let levels = instrument.levels(side).take(depth);
            levels.map(|(price, level)| MdLevel { price, qty: level.qty }).collect()
        }))
    }
}

/// True if the listening address `orders` is in `venue`. A wildcard address matches by port alone.
fn is_among(orders: SocketAddr, venue: &[SocketAddr]) -> bool {
    venue
        .iter()
        .any(|it| *it == orders || orders.ip().is_unspecified() && it.port() == orders.port())
}

fn name_in_itch(blotter: &Blotter) -> String {
    blotter.listed.name(blotter.symbol).unwrap_or_else(|| format!("#{}", blotter.symbol))
}

/// True if the feed's `instrument` is `symbol`: by name on ITCH, by id (`key`) on the wide channel.
fn is_symbol(
    channel: FeedChannel,
    (key, instrument): (u32, &Instrument),
    (symbol, name): (SymbolId, &str),
) -> bool {
    if channel == FeedChannel::Itch { instrument.name() == name } else { key == symbol.0 }
}

fn find<'a>(
    channel: FeedChannel,
    books: &'a Books,
    wanted: (SymbolId, &str),
) -> Option<&'a Instrument> {
    books.listed().find(|it| is_symbol(channel, *it, wanted)).map(|(_, instrument)| instrument)
}
