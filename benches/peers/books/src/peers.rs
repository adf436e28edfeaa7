//! Adapters for the other order books. Each runs with its default features.

use gavel_matching::workload::{Op, OpKind, OpSide, Tally};

/// A published order book. Calls return no errors: a failure shows as wrong trades in the tally.
pub(crate) trait Peer {
    /// An empty book, sized for these operations.
    fn new(ops: &[Op]) -> Self;

    /// Enters a GTC or IOC limit order, and counts its trades.
    fn enter(&mut self, op: &Op, tally: &mut Tally);

    fn cancel(&mut self, id: u64);
}

/// matchcore names an order by the sequence number of its command, so two tables translate ids.
pub(crate) struct Matchcore {
    book: matchcore::OrderBook,
    sequence_by_id: Vec<u64>,
    id_by_sequence: Vec<u64>,
}

impl Matchcore {
    fn execute(&mut self, id: u64, kind: matchcore::CommandKind) -> matchcore::CommandOutcome {
        use matchcore::{Command, CommandMeta, SequenceNumber, Timestamp};
        let sequence_number = SequenceNumber(self.id_by_sequence.len() as u64);
        self.id_by_sequence.push(id);
        let meta = CommandMeta { sequence_number, timestamp: Timestamp(0) };
        self.book.execute(&Command { meta, kind })
    }
}

impl Peer for Matchcore {
    fn new(ops: &[Op]) -> Self {
        let ids = ops.iter().map(|op| op.id as usize + 1).max().unwrap_or(0);
        // Both tables are written once, so that their page faults are not timed.
        let (sequence_by_id, mut id_by_sequence) = (vec![1; ids], vec![1; ops.len()]);
        std::hint::black_box(&mut id_by_sequence).clear();
        Self { book: matchcore::OrderBook::new("BENCH"), sequence_by_id, id_by_sequence }
    }

    fn enter(&mut self, op: &Op, tally: &mut Tally) {
        use matchcore::*;
        let side = if op.side == OpSide::Buy { Side::Buy } else { Side::Sell };
        let life = if op.kind == OpKind::Ioc { TimeInForce::Ioc } else { TimeInForce::Gtc };
        let quantity = QuantityPolicy::Standard { quantity: Quantity(op.qty.into()) };
        let flags = OrderFlags::new(side, false, life);
        let order = NewOrder::Limit(LimitOrder::new(Price(op.price as u64), quantity, flags));
        self.sequence_by_id[op.id as usize] = self.id_by_sequence.len() as u64;
        let outcome = self.execute(op.id, CommandKind::Submit(SubmitCmd { order }));
        let CommandOutcome::Applied(CommandReport::Submit(effects)) = outcome else { return };
        for trade in effects.target_order().match_result().iter().flat_map(|it| it.trades()) {
            let maker = self.id_by_sequence[trade.maker_order_id().0 as usize];
            tally.trade(maker, op.id, trade.price().0 as i64, trade.quantity().0);
        }
    }

    fn cancel(&mut self, id: u64) {
        use matchcore::{CancelCmd, CommandKind, OrderId, OrderKind};
        let order_id = OrderId(self.sequence_by_id[id as usize]);
        self.execute(id, CommandKind::Cancel(CancelCmd { order_id, order_kind: OrderKind::Limit }));
    }
}

/// lobster has no IOC order, so the remainder of one is cancelled.
pub(crate) struct Lobster(lobster::OrderBook);

impl Peer for Lobster {
    fn new(_: &[Op]) -> Self {
        Self(lobster::OrderBook::new(1 << 20, 10, false))
    }

    fn enter(&mut self, op: &Op, tally: &mut Tally) {
        use lobster::{OrderEvent, OrderType, Side};
        let side = if op.side == OpSide::Buy { Side::Bid } else { Side::Ask };
        let (id, qty, price) = (op.id.into(), op.qty.into(), op.price as u64);
        let event = self.0.execute(OrderType::Limit { id, side, qty, price });
        if let OrderEvent::Filled { fills, .. } | OrderEvent::PartiallyFilled { fills, .. } = &event
        {
            for fill in fills {
                tally.trade(fill.order_2 as u64, op.id, fill.price as i64, fill.qty);
            }
        }
        if op.kind == OpKind::Ioc && !matches!(event, OrderEvent::Filled { .. }) {
            self.cancel(op.id);
        }
    }

    fn cancel(&mut self, id: u64) {
        self.0.execute(lobster::OrderType::Cancel { id: id.into() });
    }
}

/// orderbook-rs is built for concurrent callers, and pays for that on one thread too.
pub(crate) struct OrderbookRs(orderbook_rs::OrderBook<()>);

impl Peer for OrderbookRs {
    fn new(_: &[Op]) -> Self {
        Self(orderbook_rs::OrderBook::new("BENCH"))
    }

    fn enter(&mut self, op: &Op, tally: &mut Tally) {
        use orderbook_rs::{Id, Side, TimeInForce};
        let side = if op.side == OpSide::Buy { Side::Buy } else { Side::Sell };
        let (id, qty, price) = (Id::Sequential(op.id), op.qty.into(), op.price as u128);
        let matched = if op.kind == OpKind::Ioc {
            self.0.match_limit_order(id, qty, side, price).ok()
        } else {
            let added =
                self.0.add_limit_order_with_result(id, price, qty, side, TimeInForce::Gtc, None);
            added.ok().and_then(|(_, trades)| trades).map(|trades| trades.match_result)
        };
        for trade in matched.iter().flat_map(|it| it.trades().as_vec()) {
            let maker = trade.maker_order_id().as_u64().unwrap_or(0);
            tally.trade(maker, op.id, trade.price().as_u128() as i64, trade.quantity().as_u64());
        }
    }

    fn cancel(&mut self, id: u64) {
        let _ = self.0.cancel_order(orderbook_rs::Id::Sequential(id));
    }
}
