//! A session that finds out what a symbol accepts, from the order port alone.
//!
//! A probe is an order whose ExpireTime has passed, so the venue always rejects it. It checks
//! quantity, price, phase and band before that time (RULES.md of the book, *A new order*), so the
//! reject's reason says which of them are legal.
//! Invariants: no probe trades or rests. Quantities and ticks are probed with stop orders without a
//! limit price, to which price bands do not apply. Only [`Scout::confirm`] sends limit prices.
//! Not here: dynamic bands and kill switches, which the venue checks after the ExpireTime.

use super::{Terms, Tradable};
use anyhow::{Result, bail, ensure};
use gavel_client::{
    Application, Client, ClientError, DisconnectReason, Event, Order, SequencedBody, is_answer,
};
use gavel_command::outcome::judge;
use gavel_command::pause::pause;
use gavel_command::session;
use gavel_lab::load::{Access, CENTRE, LOTS_MAX};
use gavel_types::OrderRejectReason::{
    self, ExchangeClosed, IncorrectQuantity, PriceExceedsBand, TooLateToEnter,
};
use gavel_types::{
    Account, BusinessRejectReason, ClOrdId, EstablishmentRejectCode, Nanos, Price, Qty,
    SessionUuid, Side, SymbolId,
};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

/// Longest wait for the session, and for each answer.
const TIMEOUT: Duration = Duration::from_secs(5);
/// The pause before a message that the venue throttled is sent again.
const THROTTLED_PAUSE: Duration = Duration::from_millis(10);
/// Cancel-on-disconnect windows (ms); the first that the venue allows is used. The longest outlasts
/// a failover.
const COD_WINDOWS_MS: [u64; 3] = [2_000, 500, 0];
/// How many ticks generated prices may lie to either side of the middle one. It is small, because
/// the symbol's bands are unknown.
const REACH_TICKS: i64 = 32;
/// If no round number is a legal quantity, every quantity up to this one is tried.
const ODD_LOT_MAX: u64 = 1_000;

pub(super) struct Scout {
    client: Client,
    uuid: SessionUuid,
    account: Account,
}

#[derive(Debug)]
enum Reply {
    /// The best bid, or else the best ask.
    Book(Option<Price>),
    Rejected(Option<OrderRejectReason>),
    Refused(BusinessRejectReason),
    Unexpected,
}

impl Scout {
    /// Establishes the session, and sets the cancel-on-disconnect window in `access`.
    pub(super) fn connect(access: &mut Access) -> Result<Self> {
        let too_long =
            DisconnectReason::EstablishmentRejected(EstablishmentRejectCode::CodTimeoutWindow);
        let account = access.accounts.first().copied().unwrap_or(Account(0));
        for window_ms in COD_WINDOWS_MS {
            access.cod_window_ms = window_ms;
            let uuid = session::new_uuid();
            let mut client = access.connect(uuid, |config| {
                config.give_up_after_ms = TIMEOUT.as_millis() as u32;
                config.answer_timeout_ms = config.give_up_after_ms / 2;
            })?;
            match client.poll_until(2 * TIMEOUT, &mut |_| {}, Client::is_established) {
                Ok(true) => return Ok(Self { client, uuid, account }),
                Ok(false) => bail!("no answer within {TIMEOUT:?}"),
                Err(ClientError::Fatal(reason)) if reason == too_long => {}
                Err(error) => return Err(judge(error)),
            }
        }
        bail!("the venue refuses cancel-on-disconnect")
    }

    pub(super) fn uuid(&self) -> SessionUuid {
        self.uuid
    }

    /// Ends the session, and returns the node that served it.
    pub(super) fn leave(mut self) -> Option<SocketAddr> {
        let primary = self.client.address();
        self.client.finish();
        // The session has no orders. If it cannot be finished, it expires.
        let _ = self.client.poll_until(TIMEOUT, &mut |_| {}, Client::is_finished);
        self.client.close();
        primary
    }

    /// Sends a message and waits for its answer, again and again while the venue throttles it.
    fn ask(&mut self, message: Application) -> Result<Reply> {
        let start = Instant::now();
        loop {
            let mut reply = Reply::Unexpected;
            let mut sink = |event: Event<'_>| match event {
                Event::Report(report) if is_answer(&report.body) => reply = Reply::of(&report.body),
                _ => {}
            };
            self.client.submit(&message)?;
            let answered = self.client.poll_until(TIMEOUT, &mut sink, |it| it.in_flight() == 0);
            ensure!(answered.map_err(judge)?, "the venue did not answer within {TIMEOUT:?}");
            match reply {
                Reply::Refused(BusinessRejectReason::ThrottleLimitExceeded)
                    if start.elapsed() < TIMEOUT =>
                {
                    pause(THROTTLED_PAUSE);
                }
                Reply::Refused(BusinessRejectReason::NotAuthorized) => {
                    bail!(
                        "the key may not trade: give --key one with the role trade, and --accounts \
                         of its firm"
                    )
                }
                reply => return Ok(reply),
            }
        }
    }

    /// The best bid, or else the best ask. `Some(None)`: an empty book. `None`: an unknown symbol.
    pub(super) fn best_price(&mut self, symbol: SymbolId) -> Result<Option<Option<Price>>> {
        match self.ask(gavel_lab::requests::query(1, symbol, 1))? {
            Reply::Book(best) => Ok(Some(best)),
            Reply::Refused(BusinessRejectReason::ThrottleLimitExceeded) => {
                bail!("the venue throttles the session (sessions.throttle_per_s)")
            }
            _ => Ok(None),
        }
    }

    /// Sends an order that has expired already, and returns the reason of its reject.
    fn probe(&mut self, order: Order) -> Result<OrderRejectReason> {
        match self.ask(order.account(self.account).expire_time(Nanos(1)).into())? {
            Reply::Rejected(Some(reason)) => Ok(reason),
            other => bail!("the venue answered an expired order with {other:?}"),
        }
    }

    /// Probes with a stop order for each candidate, whose quantity and price `order` gives. Returns
    /// the first candidate for which `wanted` is true of the reject's reason.
    fn first<T: Copy>(
        &mut self,
        symbol: SymbolId,
        candidates: impl IntoIterator<Item = T>,
        order: impl Fn(T) -> (u64, i64),
        wanted: fn(OrderRejectReason) -> bool,
    ) -> Result<Option<T>> {
        for candidate in candidates {
            let (qty, price) = order(candidate);
            let stop = Order::stop(ClOrdId(1), symbol, Side::Buy, Qty(qty), Price(price));
            if price > 0 && price != Price::NULL.0 && wanted(self.probe(stop)?) {
                return Ok(Some(candidate));
            }
        }
        Ok(None)
    }

    /// Finds legal quantities, and legal prices around `price` or else around a round one.
    pub(super) fn terms(&mut self, symbol: SymbolId, price: Option<Price>) -> Result<Tradable> {
        let is_lots = |reason| reason != IncorrectQuantity;
        let is_legal = |reason| reason == TooLateToEnter;
        let lots = round_numbers().map(i64::cast_unsigned).chain(3..=ODD_LOT_MAX);
        let Some(lot) = self.first(symbol, lots, |qty| (qty, CENTRE.0), is_lots)? else {
            return Ok(Err("its lot was not found: give --admin".into()));
        };
        let sizes = (1..=LOTS_MAX).rev().filter_map(|lots| lot.checked_mul(lots));
        let qty_max = self.first(symbol, sizes, |qty| (qty, CENTRE.0), is_lots)?.unwrap_or(lot);
        let mut centres = price.map_or_else(|| round_numbers().collect(), |price| vec![price.0]);
        centres.sort_by_key(|centre| centre.max(&CENTRE.0) / centre.clamp(&1, &CENTRE.0));
        let Some(centre) = self.first(symbol, centres, |price| (lot, price), is_legal)? else {
            return Ok(Err(
                "it is closed or halted, or no legal price was found: see --price".into()
            ));
        };
        let steps = round_numbers().filter(|step| centre % step == 0).flat_map(|it| [it, -it]);
        let at = |offset: i64| (lot, centre.saturating_add(offset));
        let tick = self.first(symbol, steps, at, is_legal)?.map_or(centre, i64::abs);
        let mut edge = |sign: i64| {
            let reaches = std::iter::successors(Some(REACH_TICKS), |n| (*n > 1).then_some(n / 2));
            let offsets = reaches.filter_map(|ticks| tick.checked_mul(sign * ticks));
            anyhow::Ok(Price(centre + self.first(symbol, offsets, at, is_legal)?.unwrap_or(0)))
        };
        let low = edge(-1)?;
        let high = edge(1)?;
        Ok(Ok(Terms { tick: Price(tick), lot: Qty(lot), qty_max: Qty(qty_max), low, high }))
    }

    /// Checks that the symbol trades continuously, and that the lowest and highest price of `terms`
    /// are in its price band. Fails if a probe has halted the symbol.
    pub(super) fn confirm(&mut self, symbol: SymbolId, terms: Terms) -> Result<Tradable> {
        for price in [terms.low, terms.high] {
            // An auction refuses post-only orders, so the reject's reason reveals an auction.
            let order = Order::limit(ClOrdId(1), symbol, Side::Buy, terms.lot, price).post_only();
            let why = match self.probe(order)? {
                TooLateToEnter => continue,
                ExchangeClosed => "it is not in continuous trading".into(),
                PriceExceedsBand => {
                    let price = price.decimal();
                    ensure!(
                        self.probe(order)? != ExchangeClosed,
                        "an order at {price} breached the price band of symbol {symbol}, and halted \
                         it. Open it again with `gavel venue phase {symbol} continuous`, and give \
                         --admin, from which the bands are read"
                    );
                    format!("{price} is outside its price band: give --admin or --price")
                }
                other => format!("the venue rejects its orders: {other:?}"),
            };
            return Ok(Err(why));
        }
        Ok(Ok(terms))
    }
}

impl Reply {
    fn of(body: &SequencedBody<'_>) -> Self {
        match body {
            SequencedBody::MarketData(book) => {
                Self::Book(book.bids.iter().chain(book.asks.iter()).next().map(|level| level.price))
            }
            SequencedBody::Rejected(exec) => {
                Self::Rejected(OrderRejectReason::from_code(exec.order.detail))
            }
            SequencedBody::BusinessReject(reject) => Self::Refused(reject.reason),
            _ => Self::Unexpected,
        }
    }
}

/// 1, 2, 5, 10, 20, 25, 50, 100 and so on, ascending: the usual sizes of ticks and lots.
fn round_numbers() -> impl Iterator<Item = i64> {
    let decade = |power: u32| [10, 20, 25, 50].map(|digits| digits * 10_i64.pow(power));
    [1, 2, 5].into_iter().chain((0..17).flat_map(decade))
}
