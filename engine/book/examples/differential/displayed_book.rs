//! The displayed book, rebuilt from market data events alone.

use gavel_book::LiveOrder;
use gavel_types::{
    Event, EventKind, OrdStatus, OrderRejectReason, Price, Report, ReportBody, SymbolId,
    TradingPhase,
};
use std::collections::BTreeMap;

/// Queues of (OrderID, displayed quantity) by symbol, side and price.
#[derive(Default)]
pub(crate) struct DisplayedBook {
    queues: BTreeMap<(SymbolId, u8, Price), Vec<(u64, u64)>>,
    phases: BTreeMap<SymbolId, TradingPhase>,
    last_match: u64,
}

pub(crate) fn displayed(order: &LiveOrder) -> u64 {
    order.leaves_qty.0 - order.hidden_qty.0
}

impl DisplayedBook {
    pub(crate) fn take(&mut self, event: &Event) {
        let kind = EventKind::from_code(event.kind).expect("an event has a kind");
        let key = (event.symbol, event.side, event.price);
        let id = event.order_id.0;
        match kind {
            EventKind::Add => {
                let queue = self.queues.entry(key).or_default();
                let front_of = queue.iter().position(|(order, _)| *order == event.other);
                let at = if event.other == 0 { Some(queue.len()) } else { front_of };
                let at = at.unwrap_or_else(|| panic!("{event:?} is in front of an order"));
                queue.insert(at, (id, event.qty.0));
            }
            EventKind::Execute | EventKind::Reduce | EventKind::Delete | EventKind::Replace => {
                self.less(id, event, kind);
            }
            EventKind::Trade => {
                assert!(event.other > self.last_match, "matches are told in order");
                self.last_match = event.other;
            }
            EventKind::Phase => {
                let phase = TradingPhase::from_code(event.flags).expect("a phase has a code");
                self.phases.insert(event.symbol, phase);
            }
            EventKind::Change => {}
            EventKind::Bust => panic!("a book makes no {kind:?}"),
        }
    }

    /// Forgets the phases of all other symbols.
    pub(crate) fn keep_symbols(&mut self, is_known: impl Fn(SymbolId) -> bool) {
        self.phases.retain(|symbol, _| is_known(*symbol));
    }

    fn less(&mut self, id: u64, event: &Event, kind: EventKind) {
        let side = (event.symbol, event.side);
        let mut queues = self.queues.iter_mut().filter(|((s, d, _), _)| (*s, *d) == side);
        let found = queues.find_map(|(key, queue)| {
            queue.iter().position(|(order, _)| *order == id).map(|at| (*key, at))
        });
        let (key, at) =
            found.unwrap_or_else(|| panic!("{event:?} is about an order that is there"));
        let queue = self.queues.get_mut(&key).expect("it was found");
        assert!(queue[at].1 >= event.qty.0, "{event:?} takes no more than there is");
        queue[at].1 -= event.qty.0;
        let is_gone = matches!(kind, EventKind::Delete | EventKind::Replace);
        assert!(!is_gone || queue[at].1 == 0, "{event:?} takes all that is displayed");
        if queue[at].1 == 0 {
            queue.remove(at);
        }
        if self.queues[&key].is_empty() {
            self.queues.remove(&key);
        }
    }

    /// Every displayed order, symbols and sides ascending, prices ascending, first in first out.
    pub(crate) fn orders(&self) -> Vec<(SymbolId, u8, Price, u64)> {
        let mut orders = Vec::new();
        for ((symbol, side, price), queue) in &self.queues {
            orders.extend(queue.iter().map(|(_, qty)| (*symbol, *side, *price, *qty)));
        }
        orders
    }

    /// Checks that an acceptance or rejection fits the last published phase.
    pub(crate) fn check_phase(&self, report: &Report, is_for_auction: bool) {
        let order = match report.parse() {
            Ok(ReportBody::New(new)) => &new.order,
            Ok(ReportBody::Rejected(rejected)) => &rejected.order,
            _ => return,
        };
        let Some(phase) = self.phases.get(&order.symbol) else { return };
        let is_open = *phase == TradingPhase::Continuous;
        if order.ord_status != OrdStatus::Rejected {
            assert!(is_open || phase.is_collecting(), "{report:?} in {phase:?}");
        } else if order.detail == OrderRejectReason::ExchangeClosed.code() {
            assert!(!is_open || is_for_auction, "{report:?} in {phase:?}");
        }
    }
}
