//! Sessions that trade during `gavel lab drill storm` and record all that they send and receive.
//!
//! Invariants: nothing is judged here. No fault delays the clients' network, so a report left its
//! node after the last poll that found nothing.

use super::history::{Action, Outcome, Report, Request, Session};
use super::{StormArgs, Timeline};
use crate::pause::{Wait, pause};
use anyhow::Result;
use gavel_client::{Client, ClientConfig, Event, Order, SequencedBody};
use gavel_lab::requests;
use gavel_types::Random;
use gavel_types::{ClOrdId, Price, Qty, Side, SymbolId, TimeInForce};
use std::net::SocketAddr;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

const SESSIONS: usize = 3;
pub(super) const SYMBOL: SymbolId = SymbolId(1);
/// Prices are whole numbers.
const PRICE_UNIT: u64 = 1_000_000_000;
/// Every second request is a cancel of the order that was sent this many requests earlier.
const LIFETIME: usize = 41;
const POLL: Duration = Duration::from_millis(1);
const SETTLE_MAX: Duration = Duration::from_secs(60);

struct Trader {
    client: Client,
    session: Session,
    quiet_ns: u64,
}

pub(super) fn trade(
    addrs: &[SocketAddr],
    args: &StormArgs,
    time: &Timeline,
) -> Result<Vec<Session>> {
    let mut traders = Vec::new();
    let mut random = Random::new(args.seed);
    for _ in 0..SESSIONS {
        let config = ClientConfig::new(addrs[0], crate::session::new_uuid());
        let mut client = Client::connect(ClientConfig { addrs: addrs.to_vec(), ..config })?;
        client.send_cancelled_orders();
        traders.push(Trader { client, session: Session::default(), quiet_ns: 0 });
    }
    let mut due = Instant::now();
    while !time.is_over.load(Relaxed) {
        while due <= Instant::now() {
            due += Duration::from_secs(1) / args.rate;
            let trader = &mut traders[random.modulo(SESSIONS as u64) as usize];
            if trader.client.room() > 0 {
                trader.send(trader.next_action(&mut random), time)?;
            }
        }
        traders.iter_mut().try_for_each(|trader| trader.poll(time))?;
        pause(POLL);
    }
    // Collect the last fills: once all orders are answered, send one more cancel per session, whose
    // answer arrives after them.
    settle(&mut traders, time)?;
    traders.iter_mut().try_for_each(|trader| trader.send(Action::Cancel { order: 1 }, time))?;
    settle(&mut traders, time)?;
    Ok(traders.into_iter().map(|trader| trader.session).collect())
}

fn settle(traders: &mut [Trader], time: &Timeline) -> Result<()> {
    Wait { within: SETTLE_MAX, every: POLL }.until("the answers after the storm", || {
        traders.iter_mut().try_for_each(|trader| trader.poll(time))?;
        Ok(traders.iter().all(|it| it.client.in_flight() == 0 && it.client.room() > 0))
    })
}

impl Trader {
    fn next_action(&self, random: &mut Random) -> Action {
        let sent = self.session.requests.len();
        if sent >= LIFETIME && sent % 2 == 1 {
            return Action::Cancel { order: self.session.requests[sent - LIFETIME].id };
        }
        let price = 98 + random.modulo(5);
        let qty = 1 + random.modulo(99);
        Action::Order { is_buy: random.modulo(100) < 50, price, qty }
    }

    fn send(&mut self, action: Action, time: &Timeline) -> Result<()> {
        let requests = &mut self.session.requests;
        let id = requests.len() as u64 + 1;
        requests.push(Request { id, sent_ns: time.now_ns(), action });
        let side = |order: u64| match requests[order as usize - 1].action {
            Action::Order { is_buy: true, .. } => Side::Buy,
            _ => Side::Sell,
        };
        let message = match action {
            Action::Order { price, qty, .. } => {
                let price = Price((price * PRICE_UNIT) as i64);
                let order = Order::limit(ClOrdId(id), SYMBOL, side(id), Qty(qty), price);
                order.time_in_force(TimeInForce::Gtc).into()
            }
            Action::Cancel { order } => requests::cancel(id, ClOrdId(order), SYMBOL, side(order)),
        };
        self.client.submit(&message)?;
        self.client.flush();
        Ok(())
    }

    fn poll(&mut self, time: &Timeline) -> Result<()> {
        loop {
            let began_ns = time.now_ns();
            let events = self.client.poll(&mut |event| {
                if let Event::Report(report) = event {
                    self.session.reports.push(Report {
                        number: report.number.0,
                        index: report.stamp.index.0,
                        sender_term: report.envelope.sender_term.0,
                        not_before_ns: self.quiet_ns,
                        received_ns: time.now_ns(),
                        outcome: outcome(&report.body),
                    });
                }
            })?;
            if events == 0 {
                self.quiet_ns = began_ns;
                return Ok(());
            }
        }
    }
}

fn outcome(body: &SequencedBody<'_>) -> Outcome {
    match body {
        SequencedBody::New(exec) => Outcome::Accepted { id: exec.order.cl_ord_id.0 },
        SequencedBody::Trade(exec) => Outcome::Filled {
            id: exec.order.cl_ord_id.0,
            price: exec.last_px.0 as u64 / PRICE_UNIT,
            qty: exec.last_qty.0,
        },
        SequencedBody::Canceled(exec) => Outcome::Cancelled { id: exec.request_cl_ord_id.0 },
        SequencedBody::CancelReject(reject) => Outcome::TooLate { id: reject.cl_ord_id.0 },
        _ => Outcome::Unexpected,
    }
}
