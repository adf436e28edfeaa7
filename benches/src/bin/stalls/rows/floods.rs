//! Benchmark rows for *floods*: a client repeats one kind of request as fast as the node takes it.

use crate::desk::{Desk, Heard, Line, PATIENCE, frame, frames};
use crate::venue::{EMPTY, LARGE, Market, Used, Venue, enter};
use anyhow::{Result, anyhow, ensure};
use gavel_client::{Application, Client, ClientConfig, Encryption};
use gavel_command::pause::pause;
use gavel_command::session::new_uuid;
use gavel_lab::requests::{cancel, query};
use gavel_types::limits::{MD_DEPTH_MAX, MEMO_BYTES};
use gavel_types::{
    ClOrdId, InstrumentQuery, Memo, Nanos, OrderId, OrderStatusQuery, ReportNo, Side,
};
use gavel_wire::client::{RetransmitRequest, encode_memo, encode_retransmit_request};
use std::iter::repeat_n;
use std::time::{Duration, Instant};

/// How long a flood lasts.
const FLOOD: Duration = Duration::from_millis(400);
/// The number of requests in one batch of a flood. Two batches are in flight at a time.
const PIECE: usize = 10_000;

/// Sends the batch `piece` repeatedly for [`FLOOD`]. Each batch raises `counter` by `answers`.
pub(super) fn flood(
    desk: &Desk,
    piece: &[u8],
    counter: fn(&Heard) -> u64,
    answers: usize,
) -> Result<()> {
    let began = Instant::now();
    let mut target = counter(&desk.heard());
    while began.elapsed() < FLOOD {
        desk.send(piece)?;
        desk.wait(counter, target)?;
        target += answers as u64;
    }
    desk.wait(counter, target)
}

/// Measures a flood from a new session. `make` returns one batch of requests, and the number of
/// answers to that batch.
fn of(venue: &mut Venue, make: impl FnOnce(&Market) -> (Vec<u8>, usize)) -> Result<f64> {
    let (market, quiet) = venue.with_book(Used::None)?;
    let desk = Desk::open(market.node, false)?;
    let (piece, answers) = make(market);
    quiet.during(|| flood(&desk, &piece, |heard| heard.all, answers))
}

pub(super) fn idle(venue: &mut Venue) -> Result<f64> {
    venue.with_book(Used::None)?.1.during(|| {
        pause(FLOOD);
        Ok(())
    })
}

/// A batch of orders and their cancels, and its number of answers. Order n has the id `id_of(n)`.
fn orders_and_cancels(market: &Market, id_of: fn(u64) -> u64) -> (Vec<u8>, usize) {
    let symbols = market.symbols().collect::<Vec<_>>();
    let each = (1..=PIECE / 2).map(|n| (id_of(n as u64), symbols[n % symbols.len()]));
    let new = |(id, symbol)| crate::venue::order(id, symbol, Side::Buy, 1, -20).into();
    let cancel = |(id, symbol): (u64, _)| cancel(!id, ClOrdId(id), symbol, Side::Buy);
    (frames(each.clone().map(new).chain(each.map(cancel))), PIECE)
}

pub(super) fn orders(venue: &mut Venue) -> Result<f64> {
    of(venue, |market| orders_and_cancels(market, |n| n))
}

pub(super) fn chosen_ids(venue: &mut Venue) -> Result<f64> {
    of(venue, |market| orders_and_cancels(market, |n| n << 50))
}

pub(super) fn depth(venue: &mut Venue) -> Result<f64> {
    of(venue, |_| (frames(repeat_n(query(1, LARGE, MD_DEPTH_MAX as u8), PIECE)), PIECE))
}

pub(super) fn status(venue: &mut Venue) -> Result<f64> {
    let cl_ord_id = ClOrdId(1);
    let order_id = OrderId(0);
    let side = Side::Buy;
    let query = OrderStatusQuery { cl_ord_id, order_id, symbol: LARGE, side, reserved: [0; 3] };
    of(venue, |_| (frames(repeat_n(Application::OrderStatus(query), PIECE)), PIECE))
}

/// Measures a flood of one-order mass cancels from the session that owns all resting orders.
pub(super) fn mass_cancels(venue: &mut Venue) -> Result<f64> {
    const PAIRS: usize = 1_000;
    let (market, quiet) = venue.with_book(Used::None)?;
    let pair = |_| [market.order(EMPTY, Side::Buy, 1, 0).into(), market.mass_cancel(Some(EMPTY))];
    let piece = frames((0..PAIRS).flat_map(pair));
    quiet.during(|| flood(&market.holder, &piece, |heard| heard.receipts, PAIRS))
}

pub(super) fn lists(venue: &mut Venue) -> Result<f64> {
    const LISTS: usize = 50;
    let query = InstrumentQuery { request_id: 1, symbol: None, subscribes: None };
    let piece = frames(repeat_n(Application::MarketData(query.logged()), LISTS));
    // The number of answers is a lower bound: earlier rows may have added instruments.
    of(venue, |market| (piece, LISTS * market.symbols().count()))
}

pub(super) fn memos(venue: &mut Venue) -> Result<f64> {
    let memo = Memo { bytes: [7; MEMO_BYTES] };
    of(venue, |_| (frame(|out| encode_memo(&memo, out)).repeat(PIECE), PIECE))
}

/// Runs `round` repeatedly on each of `threads` threads, for as long as a flood lasts.
fn together(threads: usize, round: impl Fn(usize) -> Result<()> + Sync) -> Result<()> {
    let began = Instant::now();
    let round = &round;
    let repeat = |nth| {
        while began.elapsed() < FLOOD {
            round(nth)?;
        }
        Ok(())
    };
    std::thread::scope(|scope| {
        let all: Vec<_> = (0..threads).map(|nth| scope.spawn(move || repeat(nth))).collect();
        all.into_iter().try_for_each(|it| it.join().map_err(|_| anyhow!("a client failed"))?)
    })
}

pub(super) fn retransmissions(venue: &mut Venue) -> Result<f64> {
    const SESSIONS: usize = 8;
    let (market, quiet) = venue.with_book(Used::None)?;
    let open = |_| {
        let desk = Desk::open(market.node, false)?;
        enter(&desk, (0..PIECE / 2).map(|_| market.order(EMPTY, Side::Buy, 1, 0)))?;
        desk.ask(&frames([market.mass_cancel(None)]), |heard| heard.receipts, 1)?;
        Ok(desk)
    };
    let desks = (0..SESSIONS).map(open).collect::<Result<Vec<_>>>()?;
    quiet.during(|| {
        together(SESSIONS, |nth| {
            let uuid = desks[nth].uuid;
            let timestamp = Nanos(1);
            let request =
                RetransmitRequest { uuid, timestamp, from: ReportNo(1), count: PIECE as u64 };
            let bytes = frame(|out| encode_retransmit_request(&request, out));
            desks[nth].ask(&bytes, |heard| heard.sequences, 1)
        })
    })
}

pub(super) fn logons(venue: &mut Venue) -> Result<f64> {
    const CLIENTS: usize = 32;
    let (market, quiet) = venue.with_book(Used::None)?;
    let node = market.node;
    quiet.during(|| together(CLIENTS, |_| Line::open(node, false).map(drop)))
}

pub(super) fn handshakes(venue: &mut Venue) -> Result<f64> {
    const CLIENTS: usize = 32;
    let (market, quiet) = venue.with_book(Used::None)?;
    let node = market.node;
    let log_on = |_| {
        let mut client = Client::connect(ClientConfig::new(node, new_uuid()))?;
        client.set_encryption(Encryption::Always);
        ensure!(client.poll_until(PATIENCE, &mut |_| {}, Client::is_established)?, "no session");
        Ok(())
    };
    quiet.during(|| together(CLIENTS, log_on))
}
