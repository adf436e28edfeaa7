//! Prepares a workload for the order book, once and untimed.
//!
//! Inputs -> outputs: operations -> steps, and their expected result.
//! Invariants: a step carries its order's side, and a replace carries the total quantity including
//! fills, as FIX requires. Both come from the textbook book, a simple reference implementation.
//! Limits: 40 bytes a step.
//! Not here: OrderIDs, which only the measured book knows.

use super::Ending;
use crate::workload::{Op, OpKind, OpSide, TextBook, Workload};
use anyhow::{Result, ensure};
use gavel_types::OrderId;

/// One operation, with all that a record needs.
#[derive(Clone, Copy, Debug)]
pub struct Step {
    pub kind: OpKind,
    pub side: OpSide,
    /// The order's owner.
    pub uid: u16,
    /// The order's ClOrdID.
    pub id: u64,
    pub price: i64,
    /// The order's total quantity, or for a reduce the amount to remove.
    pub qty: u64,
    /// The book's OrderID; 0 if it is not known, or the order was never entered.
    pub order_id: OrderId,
}

/// A workload, ready to be run.
#[derive(Debug)]
pub struct Prepared {
    /// The number of leading steps that only fill the book.
    pub prefill: usize,
    pub steps: Vec<Step>,
    /// The expected result, from the textbook book.
    pub ending: Ending,
    /// Most orders that are live at one time.
    pub live_max: usize,
}

impl Prepared {
    /// Converts the operations by running them on the textbook book.
    ///
    /// # Errors
    /// If there is nothing to time.
    pub fn new(workload: &Workload) -> Result<Self> {
        ensure!(workload.prefill < workload.ops.len(), "the workload times nothing");
        let mut book = TextBook::default();
        let mut steps = Vec::with_capacity(workload.ops.len());
        let mut live_max = 0;
        for op in &workload.ops {
            steps.push(step(op, &book));
            book.apply(op);
            live_max = live_max.max(book.len());
        }
        let ending = Ending {
            tally: book.tally(),
            bid: book.best(OpSide::Buy),
            ask: book.best(OpSide::Sell),
            live: book.len() as u64,
        };
        Ok(Self { prefill: workload.prefill, steps, ending, live_max })
    }

    /// How many operations are timed.
    #[must_use]
    pub fn timed(&self) -> usize {
        self.steps.len() - self.prefill
    }

    /// One more than the highest id.
    #[must_use]
    pub fn ids(&self) -> usize {
        self.steps.iter().map(|step| step.id as usize + 1).max().unwrap_or(0)
    }

    /// The highest uid.
    #[must_use]
    pub fn uid_max(&self) -> u16 {
        self.steps.iter().map(|step| step.uid).max().unwrap_or(0)
    }

    /// The number of order slots for this workload, rounded up to a power of two.
    #[must_use]
    pub fn orders_max(&self) -> u32 {
        // One more: an aggressor takes a slot even if it does not rest.
        (self.live_max as u32 + 1).next_power_of_two().max(1 << 14)
    }
}

fn step(op: &Op, book: &TextBook) -> Step {
    let &Op { kind, side, uid, qty, id, price } = op;
    let qty = u64::from(qty);
    let mut step = Step { kind, side, uid, id, price, qty, order_id: OrderId(0) };
    if let Some(order) = book.find(id) {
        step.side = order.side;
        step.qty = match kind {
            OpKind::Move => order.filled + order.open,
            OpKind::Modify => order.filled + qty,
            _ => qty,
        };
    }
    step
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_quantity_of_a_replace_includes_the_fills() {
        let op = |kind, side, id, qty, price| Op { kind, side, uid: 1, qty, id, price };
        let ops = vec![
            op(OpKind::Gtc, OpSide::Sell, 1, 10, 100),
            op(OpKind::Ioc, OpSide::Buy, 2, 4, 100),
            op(OpKind::Move, OpSide::Buy, 1, 0, 101),
            op(OpKind::Modify, OpSide::Buy, 1, 20, 102),
            op(OpKind::Cancel, OpSide::Buy, 1, 0, 0),
        ];
        let prepared = Prepared::new(&Workload { prefill: 1, ops }).unwrap();
        let asked: Vec<_> = prepared.steps[2..].iter().map(|step| (step.side, step.qty)).collect();
        assert_eq!(asked, [(OpSide::Sell, 10), (OpSide::Sell, 24), (OpSide::Sell, 0)]);
        assert_eq!((prepared.timed(), prepared.ids(), prepared.live_max), (4, 3, 1));
        assert!(Prepared::new(&Workload { prefill: 0, ops: Vec::new() }).is_err());
    }
}
