//! The drop copy's reader against a node that has one session's reports and no trades. The
//! simulator tests it against whole clusters.

use super::reader_io::Exchange;
use super::session_report_source::Source;
use super::*;
use gavel_types::{
    ClOrdId, ExecBust, ExecId, ExecNew, ExecReplaced, ExecRestated, ExecTrade, Index, OrderId,
    OrderState, Qty, Side, SymbolId,
};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

const SESSION: SessionUuid = SessionUuid([1; 16]);

#[derive(Default)]
struct Node {
    reports: Vec<Stored>,
    /// The cursors after which the reader has asked for fills.
    asked: Vec<String>,
    sent: Vec<Item>,
}

impl Port for &mut Node {
    fn node_count(&self) -> usize {
        1
    }

    fn session(&self) -> SessionUuid {
        SessionUuid::of_fix(1)
    }

    /// A record's index is its time, and the present is 900.
    fn days(&mut self, _: Option<usize>, of: DaysOf) -> Result<Days, Refusal> {
        let at = if let DaysOf::Instant(at) = of { at } else { Nanos(900) };
        Ok(Days { cursor: format!("{}_end", at.0), at: Some(at), begins: at, ..Days::default() })
    }

    fn fills(&mut self, _: Option<usize>, after: &str, _: bool) -> Result<Fills, Refusal> {
        self.asked.push(after.into());
        Err(Refusal { text: String::new(), lacks_trades: false })
    }

    fn reports(
        &mut self,
        _: Option<usize>,
        _: SessionUuid,
        from: ReportsFrom,
    ) -> Result<Vec<Stored>, Refusal> {
        let first = match from {
            ReportsFrom::Number(first) => first,
            ReportsFrom::After(index) => index + 1,
        };
        Ok(self.reports[first as usize - 1..].to_vec())
    }

    fn now(&self) -> Now {
        Now { utc: Nanos(900), mono: Nanos(900) }
    }

    async fn pause(&mut self, _: Duration) {}

    async fn send(&mut self, batch: Batch) -> Result<(), Over> {
        self.sent.extend(batch.0);
        Ok(())
    }

    fn is_over(&self) -> bool {
        !self.asked.is_empty()
    }
}

fn task(lost_since: Option<Nanos>) -> Task {
    Task {
        position: Position::default(),
        scope: Scope::default(),
        has_copies: false,
        lost_since,
        wants_day: false,
        wants_all: false,
        #[cfg(feature = "mutate")]
        mutation: None,
    }
}

/// A value whose bytes are all the character 1, which is a valid side and a valid status.
fn any<T: zerocopy::TryFromBytes>() -> T {
    T::try_read_from_bytes(&vec![b'1'; size_of::<T>()]).ok().unwrap()
}

fn finish<T>(work: impl Future<Output = T>) -> T {
    match std::pin::pin!(work).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(result) => result,
        Poll::Pending => panic!("the node makes nobody wait"),
    }
}

#[test]
fn a_reader_without_a_position_begins_with_the_day_of_a_lost_period() {
    for (lost_since, cursor) in [(None, "900_end"), (Some(Nanos(300)), "300_end")] {
        let mut node = Node::default();
        finish(task(lost_since).run(&mut node));
        assert_eq!(node.asked, [cursor]);
    }
}

#[test]
fn the_order_of_a_bust_is_recalled_if_it_has_come_back_under_another_id() {
    for (id, is_recalled) in [(1, false), (77, true)] {
        let order = OrderState { order_id: OrderId(1), leaves_qty: Qty(5), ..any() };
        let back = ExecRestated { order: OrderState { order_id: OrderId(id), ..order }, ..any() };
        let bust = ExecBust { order_id: order.order_id, ..any() };
        let reports = [
            Report::New(ExecNew { order, ..any() }),
            Report::Restated(back),
            Report::Bust(bust, None),
        ];
        let stored = |(number, report)| Stored {
            number,
            stamp: Stamp { index: Index(number), ..any() },
            report,
        };
        let mut node =
            Node { reports: (1..).zip(reports).map(stored).collect(), ..Node::default() };
        let mut exchange = Exchange::new(&mut node, task(None));
        let mut source = Source::after(SESSION, 0);
        source.wake(Some(4));
        finish(source.take_bust(Position::end_of(3), bust, &mut exchange)).unwrap();
        finish(exchange.flush()).unwrap();
        assert_eq!(node.sent.iter().any(|it| matches!(it, Item::Order(..))), is_recalled);
    }
}

#[test]
fn the_fill_of_a_quote_that_was_replaced_all_day_needs_only_its_last_reports() {
    const REPLACES: u64 = 100_000;
    let cl_ord_id = ClOrdId::of_quote(SymbolId(1), Side::Buy);
    let order = OrderState { cl_ord_id, leaves_qty: Qty(5), cum_qty: Qty(0), ..any() };
    let report = |number| match ExecId(number) {
        exec_id if number == 1 => Report::New(ExecNew { order, exec_id }),
        exec_id if number <= REPLACES => Report::Replaced(ExecReplaced { order, exec_id, ..any() }),
        exec_id => Report::Trade(ExecTrade { order, exec_id, ..any() }, None),
    };
    let stored = |number| Stored {
        number,
        stamp: Stamp { index: Index(number), ..any() },
        report: report(number),
    };
    let mut node = Node { reports: (1..=REPLACES + 1).map(stored).collect(), ..Node::default() };
    let mut exchange = Exchange::new(&mut node, task(None));
    let mut source = Source::after(SessionUuid::of_fix(2), REPLACES);
    source.wake(Some(REPLACES + 2));
    let fill = Position { index: REPLACES + 1, key: REPLACES + 1 };
    assert!(finish(source.take(fill, &mut exchange)).unwrap().is_some());
    finish(exchange.flush()).unwrap();
    assert!(node.sent.len() < 25_000, "{} reports were read", node.sent.len());
}
