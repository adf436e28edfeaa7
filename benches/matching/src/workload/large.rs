//! Generates W2 and W3, the workloads on which order books are compared.
//!
//! Inputs -> outputs: a size and a seed -> operations.
//! Invariants: random numbers are drawn in one fixed order, so that a seed gives the same file
//! everywhere.
//! Limits: about [`W2_LIVE`] and [`W3_LIVE`] live orders.
//! Not here: how operations are applied (generate.rs).

use super::generate::Making;
use super::{Op, OpKind, OpSide};

/// Live orders of W2: a book that fits in a core's cache.
pub(super) const W2_LIVE: usize = 10_000;
/// Live orders of W3: a book that does not fit in the cache.
pub(super) const W3_LIVE: usize = 1_000_000;

/// How far from the middle W2's orders lie, as a standard deviation (ticks).
const W2_SPREAD: i64 = 50;
/// How far from the middle W3's orders lie, at most (ticks).
const W3_SPREAD: u32 = 10_000;

/// Approximately normal: the sum of twelve uniform numbers (Irwin and Hall).
fn normal(making: &mut Making, deviation: i64) -> i64 {
    let sum: i64 = (0..12).map(|_| i64::from(making.random.below(65_536))).sum();
    (sum - 6 * 65_535) * deviation / 65_536
}

fn near(making: &mut Making, side: OpSide) -> i64 {
    let ticks = 1 + normal(making, W2_SPREAD).abs();
    making.away(side, ticks)
}

/// Enters an order. Its owner, quantity and price are drawn in this order.
fn enter(
    making: &mut Making,
    kind: OpKind,
    side: OpSide,
    qty_max: u32,
    price: impl FnOnce(&mut Making) -> i64,
) {
    let uid = 1 + making.random.below(1_000) as u16;
    let qty = 1 + making.random.below(qty_max);
    let id = making.fresh_id();
    let price = price(making);
    making.apply(Op { kind, side, uid, qty, id, price });
}

pub(super) fn add_w2(making: &mut Making, side: OpSide) {
    enter(making, OpKind::Gtc, side, 100, |making| near(making, side));
}

/// Of a hundred operations about 50 orders, 35 cancels, 10 aggressive orders and 5 moves.
pub(super) fn w2(making: &mut Making, _number: usize) {
    const MARGIN: usize = 500;
    if making.random.below(64) == 0 {
        let step = making.random.sign();
        making.middle = (making.middle + step).clamp(90_000, 110_000);
    }
    let kind = match making.random.below(100) {
        0..50 => OpKind::Gtc,
        50..85 => OpKind::Cancel,
        85..95 => OpKind::Ioc,
        _ => OpKind::Move,
    };
    match making.kept_to(kind, W2_LIVE, MARGIN) {
        OpKind::Gtc => {
            let side = making.random.side();
            add_w2(making, side);
        }
        OpKind::Cancel => making.cancel(),
        OpKind::Ioc => {
            let side = making.random.side();
            let best = making.book.best(side.opposite());
            let best = if best == 0 { making.middle } else { best };
            let further = i64::from(making.random.below(4));
            let price = if side == OpSide::Buy { best + further } else { best - further };
            let qty = 1 + making.random.below(150);
            let kind = if making.random.below(2) == 0 { OpKind::Gtc } else { OpKind::Ioc };
            let uid = 1 + making.random.below(1_000) as u16;
            let id = making.fresh_id();
            making.apply(Op { kind, side, uid, qty, id, price });
        }
        _ => {
            let id = making.any_live();
            let side = making.book.find(id).map_or(OpSide::Buy, |order| order.side);
            let price = near(making, side);
            making.apply(Op { kind: OpKind::Move, side, uid: 0, qty: 0, id, price });
        }
    }
}

pub(super) fn add_w3(making: &mut Making, side: OpSide) {
    let ticks = 1 + i64::from(making.random.below(W3_SPREAD));
    enter(making, OpKind::Gtc, side, 100, |making| making.away(side, ticks));
}

/// Of a hundred operations about 49 orders, 49 cancels and 2 that trade at the best price.
pub(super) fn w3(making: &mut Making, _number: usize) {
    const MARGIN: usize = 5_000;
    let kind = match making.random.below(100) {
        0..49 => OpKind::Gtc,
        49..98 => OpKind::Cancel,
        _ => OpKind::Ioc,
    };
    match making.kept_to(kind, W3_LIVE, MARGIN) {
        OpKind::Gtc => {
            let side = making.random.side();
            add_w3(making, side);
        }
        OpKind::Cancel => making.cancel(),
        _ => {
            let side = making.random.side();
            let price = making.book.best(side.opposite());
            enter(making, OpKind::Ioc, side, 100, |_| price);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Shape, TextBook, generate};
    use super::*;

    // The expected hash comes from an independent generator of the same workload.
    #[test]
    fn w2_is_to_the_byte_what_other_cores_are_measured_with() {
        let made = generate(Shape::W2, Shape::W2.seed(), 20_000);
        let mut book = TextBook::default();
        made.ops.iter().for_each(|op| book.apply(op));
        assert_eq!((made.prefill, made.ops.len()), (W2_LIVE, W2_LIVE + 20_000));
        assert!((W2_LIVE - 501..=W2_LIVE + 501).contains(&book.len()), "{}", book.len());
        assert_eq!(format!("{:016x}", book.tally().hash), "4ed11731f9b3e2f7");
    }
}
