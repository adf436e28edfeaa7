//! The clients of `gavel lab drill move`, and what each sent and received.

use super::{SYMBOL, TIMEOUT};
use crate::pause::Wait;
use crate::session::new_uuid;
use anyhow::Result;
use gavel_client::{
    Application, ClientConfig, Event, MassCancel, Order, Reduce, SequencedBody, is_answer,
};
use gavel_directory_client::{Config, router::Router};
use gavel_types::Random;
use gavel_types::{
    ClOrdId, Nanos, OrderId, Price, Qty, Report, SessionSlot, Side, Stamp, TimeInForce,
};
use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

const SESSIONS: usize = 3;
/// A client with so many unanswered requests skips its turn.
const UNANSWERED_MAX: usize = 500;
/// A client cancels its oldest order when it has entered so many since.
const ORDERS_MAX: usize = 400;
const POLL: Duration = Duration::from_millis(1);

#[derive(Default)]
pub(super) struct History {
    pub(super) sent: Vec<Application>,
    /// In the order of delivery, each with whether it answers a request.
    pub(super) received: Vec<(Report, bool)>,
}

struct Trader {
    router: Router,
    history: History,
    orders: VecDeque<(ClOrdId, Side)>,
}

pub(super) struct Traders {
    all: Vec<Trader>,
    rate: u32,
}

impl Traders {
    pub(super) fn connect(directory: &Config, rate: u32) -> Result<Self> {
        let connect = |_| {
            let session = ClientConfig::new(directory.endpoints[0], new_uuid());
            let mut router = Router::connect(directory.clone(), session, &[SYMBOL])?;
            // The judge replays every request, also an order that waited behind its own reduction.
            router.send_cancelled_orders();
            Ok(Trader { router, history: History::default(), orders: VecDeque::new() })
        };
        Ok(Self { all: (0..SESSIONS).map(connect).collect::<Result<_>>()?, rate })
    }

    /// Trades until the channel is closed.
    pub(super) fn trade(&mut self, ended: Receiver<()>, answered: &AtomicU64) -> Result<()> {
        let began = Instant::now();
        let mut random = Random::new(1);
        let mut turn = 0;
        while ended.recv_timeout(POLL) == Err(RecvTimeoutError::Timeout) {
            while (turn as f64) < began.elapsed().as_secs_f64() * f64::from(self.rate) {
                turn += 1;
                let trader = &mut self.all[turn % SESSIONS];
                if trader.router.unanswered() < UNANSWERED_MAX {
                    let request = trader.next_request(&mut random);
                    trader.submit(request)?;
                }
            }
            self.all.iter_mut().try_for_each(Trader::poll)?;
            let counts = self.all.iter().map(|it| it.history.sent.len() - it.router.unanswered());
            answered.store(counts.sum::<usize>() as u64, Relaxed);
        }
        Ok(())
    }

    /// Empties the book, so that the reports show every order and its priority: a sweep of each
    /// side, then a mass cancel of the stops that are left.
    pub(super) fn finish(mut self, cluster: &str) -> Result<Vec<History>> {
        self.drain(cluster)?;
        for side in [Side::Buy, Side::Sell] {
            let sweep = Order::market(self.all[0].next_name(), SYMBOL, side, Qty(1_000_000_000));
            self.all[0].submit(sweep.into())?;
        }
        for at in 0..SESSIONS {
            let all = MassCancel::all(self.all[at].next_name());
            self.all[at].submit(MassCancel { symbol: Some(SYMBOL), ..all }.into())?;
            self.drain(cluster)?;
        }
        Ok(self.all.into_iter().map(|trader| trader.history).collect())
    }

    fn drain(&mut self, cluster: &str) -> Result<()> {
        let is_done = |it: &Trader| {
            it.router.unanswered() == 0 && it.router.route(SYMBOL).is_some_and(|it| it.0 == cluster)
        };
        Wait { within: TIMEOUT, every: POLL }.until("the last answers", || {
            self.all.iter_mut().try_for_each(Trader::poll)?;
            Ok(self.all.iter().all(is_done))
        })
    }
}

impl Trader {
    fn next_name(&self) -> ClOrdId {
        ClOrdId(self.history.sent.len() as u64 + 1)
    }

    fn next_request(&mut self, random: &mut Random) -> Application {
        let name = self.next_name();
        let symbol = SYMBOL;
        let qty = Qty(1 + random.modulo(50));
        // Reducing the newest order detects reordering, since a reduce that overtakes its order
        // fails. Reducing by more than the quantity cancels the oldest order.
        let reduced = match self.orders.len() {
            ORDERS_MAX.. => self.orders.pop_front().zip(Some(Qty(1_000))),
            _ => self.orders.back().copied().zip(random.one_in(5).then_some(qty)),
        };
        if let Some(((orig_cl_ord_id, side), by)) = reduced {
            return Reduce {
                cl_ord_id: name,
                orig_cl_ord_id,
                order_id: OrderId(0),
                by,
                symbol,
                side,
            }
            .into();
        }
        let (side, sign) = if random.modulo(100) < 50 { (Side::Buy, 1) } else { (Side::Sell, -1) };
        let cents = |better: i64| Price((10_000 + sign * better) * 10_000_000);
        let price = cents(3 - random.modulo(15) as i64);
        let limit = Order::limit(name, symbol, side, qty, price);
        self.orders.push_back((name, side));
        Application::from(match random.modulo(10) {
            0 => limit.display_qty(Qty(5)),
            1 => Order::stop_limit(name, symbol, side, qty, cents(random.modulo(15) as i64), price),
            2 => limit.expire_time(Nanos(1 << 62)),
            3 => limit.time_in_force(TimeInForce::Ioc),
            4 => limit.post_only(),
            _ => limit,
        })
    }

    fn submit(&mut self, request: Application) -> Result<()> {
        self.history.sent.push(request);
        Ok(self.router.submit(&request)?)
    }

    fn poll(&mut self) -> Result<()> {
        let stamp = Stamp::default();
        let slot = SessionSlot::NONE;
        Ok(self.router.poll(&mut |_, event| {
            let Event::Report(report) = event else { return };
            let kept = match &report.body {
                SequencedBody::New(it) => Report::exec_new(stamp, slot, it),
                SequencedBody::Trade(it) => Report::exec_trade(stamp, slot, it),
                SequencedBody::Canceled(it) => Report::exec_canceled(stamp, slot, it),
                SequencedBody::Replaced(it) => Report::exec_replaced(stamp, slot, it),
                SequencedBody::Rejected(it) => Report::exec_rejected(stamp, slot, it),
                SequencedBody::Triggered(it) => Report::exec_triggered(stamp, slot, it),
                SequencedBody::CancelReject(it) => Report::cancel_reject(stamp, slot, it),
                SequencedBody::MassAction(it) => Report::mass_action(stamp, slot, it),
                // Restated reports are skipped: they only announce new OrderIDs after a move.
                // Skipping any other answer makes its request count as lost.
                _ => return,
            };
            self.history.received.push((kept, is_answer(&report.body)));
        })?)
    }
}
