//! Generates workloads from a seed, with integers only, so that the bytes are the same everywhere.
//!
//! Inputs -> outputs: a shape and a seed -> operations.
//! Invariants: what is cancelled, moved or reduced is live at that point of the workload.
//! Limits: `w1` and `sparse` have about [`LIVE`] orders, which fit in the CPU's cache.
//! Not here: W2 and W3 (large.rs).

use super::{Op, OpKind, OpSide, TextBook, Workload, large};
use anyhow::{Result, bail};
use std::str::FromStr;

/// The number of live orders that `w1` and `sparse` maintain.
const LIVE: usize = 970;
/// The initial mid price.
const MIDDLE: i64 = 100_000;

/// The kinds of workload.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    /// Mostly changes of price: about 970 orders on about 800 levels; of a hundred operations 72
    /// moves, 12 orders, 7 cancels, 7 reduces, 2 IOCs. The mix of exchange-core's own benchmark.
    Moves,
    /// Levels tens to hundreds of ticks apart, and a mid price that swings by a quarter up and down
    /// within every 20,000 operations. This punishes a book that scans tick by tick.
    Sparse,
    /// 10,000 live orders close to a middle that wanders; half of the operations are new orders.
    W2,
    /// A million live orders within 10,000 ticks of the middle; orders and cancels in turn.
    W3,
}

impl Shape {
    /// The workloads' names on the command line.
    pub const NAMES: &[&str] = &["w1", "sparse", "w2", "w3"];

    /// The default number of operations.
    #[must_use]
    pub const fn operations(self) -> usize {
        match self {
            Self::Moves | Self::Sparse => 3_000_000,
            Self::W2 => 10_000_000,
            Self::W3 => 4_000_000,
        }
    }

    /// The seed of the file that figures are quoted for.
    #[must_use]
    pub const fn seed(self) -> u64 {
        match self {
            Self::Moves | Self::Sparse => 1,
            Self::W2 => 0x5EED_0002,
            Self::W3 => 0x5EED_0003,
        }
    }
}

impl FromStr for Shape {
    type Err = anyhow::Error;

    fn from_str(name: &str) -> Result<Self> {
        match name {
            "w1" => Ok(Self::Moves),
            "sparse" => Ok(Self::Sparse),
            "w2" => Ok(Self::W2),
            "w3" => Ok(Self::W3),
            other => bail!("{other} is no workload: {}", Self::NAMES.join(", ")),
        }
    }
}

/// Makes a workload: the book is filled first, then come `operations`.
#[must_use]
pub fn generate(shape: Shape, seed: u64, operations: usize) -> Workload {
    let mut making = Making {
        random: Random::new(seed),
        book: TextBook::default(),
        live: Live::default(),
        ops: Vec::with_capacity(operations + LIVE),
        next_id: 1,
        middle: MIDDLE,
    };
    type Step = fn(&mut Making, usize);
    let (live, add, step): (usize, fn(&mut Making, OpSide), Step) = match shape {
        Shape::Moves => (LIVE, |making, side| making.add(side, 1_210), moves),
        Shape::Sparse => (LIVE, |making, side| making.add(side, 30_000), sparse),
        Shape::W2 => (large::W2_LIVE, large::add_w2, large::w2),
        Shape::W3 => (large::W3_LIVE, large::add_w3, large::w3),
    };
    (0..live).for_each(|number| add(&mut making, [OpSide::Buy, OpSide::Sell][number % 2]));
    let prefill = making.ops.len();
    (0..operations).for_each(|number| step(&mut making, number));
    Workload { prefill, ops: making.ops }
}

fn moves(making: &mut Making, _number: usize) {
    const WIDTH: i64 = 1_210;
    if making.random.below(512) == 0 {
        making.middle += making.random.sign();
    }
    let kind = match making.random.below(100) {
        0..72 => OpKind::Move,
        72..84 => OpKind::Gtc,
        84..91 => OpKind::Cancel,
        91..98 => OpKind::Reduce,
        _ => OpKind::Ioc,
    };
    match making.kept_to(kind, LIVE, 20) {
        OpKind::Move => {
            let id = making.any_live();
            let Some(order) = making.book.find(id).copied() else { return };
            // Most moves are small, like quotes that follow a market.
            let price = if making.random.below(4) == 0 {
                making.passive(order.side, WIDTH)
            } else {
                let way = (1 + making.random.below(16) as i64) * making.random.sign();
                making.on_its_side(order.side, order.price + way, WIDTH)
            };
            making.put(OpKind::Move, order.side, 0, id, price);
        }
        OpKind::Cancel => making.cancel(),
        OpKind::Reduce => {
            let id = making.any_live();
            let by = 1 + making.random.below(20);
            making.put(OpKind::Reduce, OpSide::Buy, by, id, 0);
        }
        OpKind::Ioc => making.take(200, 8),
        _ => {
            let side = making.random.side();
            making.add(side, WIDTH);
        }
    }
}

fn sparse(making: &mut Making, number: usize) {
    const WIDTH: i64 = 30_000;
    /// The number of operations in which the mid price swings up and down once.
    const PERIOD: i64 = 20_000;
    const QUARTER: i64 = PERIOD / 4;
    let at = number as i64 % PERIOD;
    // The mid price follows a triangle wave: from `MIDDLE` up to its peak, down to its trough, and
    // back to `MIDDLE`.
    let height = match at / QUARTER {
        0 => at,
        1 | 2 => 2 * QUARTER - at,
        _ => at - PERIOD,
    };
    making.middle = MIDDLE + height * (MIDDLE / 4) / QUARTER;
    let kind = match making.random.below(100) {
        0..45 => OpKind::Gtc,
        45..85 => OpKind::Cancel,
        _ => OpKind::Ioc,
    };
    match making.kept_to(kind, LIVE, 20) {
        OpKind::Cancel => making.cancel(),
        OpKind::Ioc => making.take(150, 1_000),
        _ => {
            let side = making.random.side();
            making.add(side, WIDTH);
        }
    }
}

pub(super) struct Making {
    pub(super) random: Random,
    pub(super) book: TextBook,
    live: Live,
    ops: Vec<Op>,
    next_id: u64,
    pub(super) middle: i64,
}

impl Making {
    fn put(&mut self, kind: OpKind, side: OpSide, qty: u32, id: u64, price: i64) {
        let is_order = matches!(kind, OpKind::Gtc | OpKind::Ioc);
        let uid = if is_order { 1 + self.random.below(1_000) as u16 } else { 0 };
        self.apply(Op { kind, side, uid, qty, id, price });
    }

    pub(super) fn apply(&mut self, op: Op) {
        let Op { kind, id, .. } = op;
        self.ops.push(op);
        self.book.apply(&op);
        self.book.ended().iter().for_each(|&id| self.live.remove(id));
        match kind {
            OpKind::Gtc if self.book.find(id).is_some() => self.live.insert(id),
            OpKind::Cancel => self.live.remove(id),
            _ => {}
        }
    }

    pub(super) fn fresh_id(&mut self) -> u64 {
        self.next_id += 1;
        self.next_id - 1
    }

    pub(super) fn any_live(&mut self) -> u64 {
        self.live.ids[self.random.below(self.live.ids.len() as u32) as usize]
    }

    /// Turns a new order into a cancel, or the reverse, to keep `live` orders in the book, give or
    /// take `margin`.
    pub(super) fn kept_to(&self, kind: OpKind, live: usize, margin: usize) -> OpKind {
        match kind {
            OpKind::Gtc if self.live.ids.len() > live + margin => OpKind::Cancel,
            OpKind::Cancel | OpKind::Reduce if self.live.ids.len() < live - margin => OpKind::Gtc,
            kind => kind,
        }
    }

    fn add(&mut self, side: OpSide, width: i64) {
        let price = self.passive(side, width);
        let qty = 1 + self.random.below(100);
        let id = self.fresh_id();
        self.put(OpKind::Gtc, side, qty, id, price);
    }

    pub(super) fn cancel(&mut self) {
        let id = self.any_live();
        self.put(OpKind::Cancel, OpSide::Buy, 0, id, 0);
    }

    /// An order that trades at once, a little beyond the best price.
    fn take(&mut self, qty_max: u32, beyond: u32) {
        let side = self.random.side();
        let best = self.book.best(side.opposite());
        let best = if best == 0 { self.middle } else { best };
        let further = i64::from(self.random.below(beyond));
        let price = if side == OpSide::Buy { best + further } else { (best - further).max(1) };
        let qty = 1 + self.random.below(qty_max);
        let id = self.fresh_id();
        self.put(OpKind::Ioc, side, qty, id, price);
    }

    /// A price on this side of the middle, all equally likely.
    fn passive(&mut self, side: OpSide, width: i64) -> i64 {
        let ticks = 1 + i64::from(self.random.below(width as u32));
        self.away(side, ticks)
    }

    /// The price that is `ticks` from the middle, on this side.
    pub(super) fn away(&self, side: OpSide, ticks: i64) -> i64 {
        if side == OpSide::Buy { self.middle - ticks } else { self.middle + ticks }
    }

    /// Clamps a price to this side of the mid price, within `width` of it.
    fn on_its_side(&self, side: OpSide, price: i64, width: i64) -> i64 {
        match side {
            OpSide::Buy => price.clamp(self.middle - width, self.middle - 1),
            OpSide::Sell => price.clamp(self.middle + 1, self.middle + width),
        }
    }
}

/// Ids of live orders, any of which can be picked.
#[derive(Default)]
struct Live {
    ids: Vec<u64>,
    /// The position of each id in `ids`.
    places: Vec<u32>,
}

impl Live {
    const NOWHERE: u32 = u32::MAX;

    fn insert(&mut self, id: u64) {
        let id_at = id as usize;
        if self.places.len() <= id_at {
            self.places.resize(id_at + 1, Self::NOWHERE);
        }
        self.places[id_at] = self.ids.len() as u32;
        self.ids.push(id);
    }

    fn remove(&mut self, id: u64) {
        let Some(place) = self.places.get_mut(id as usize) else { return };
        let at = std::mem::replace(place, Self::NOWHERE);
        if at == Self::NOWHERE {
            return;
        }
        self.ids.swap_remove(at as usize);
        if let Some(&moved) = self.ids.get(at as usize) {
            self.places[moved as usize] = at;
        }
    }
}

/// The workloads' random numbers. Any change to this arithmetic changes the workload files.
pub(super) struct Random(gavel_types::Random);

impl Random {
    pub(super) const fn new(seed: u64) -> Self {
        Self(gavel_types::Random::new(seed))
    }

    pub(super) fn below(&mut self, bound: u32) -> u32 {
        (((self.0.word() >> 32) * u64::from(bound)) >> 32) as u32
    }

    pub(super) fn sign(&mut self) -> i64 {
        if self.below(2) == 0 { -1 } else { 1 }
    }

    pub(super) fn side(&mut self) -> OpSide {
        if self.below(2) == 0 { OpSide::Buy } else { OpSide::Sell }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Replays a workload. Returns the final book, and the share of each kind of operation.
    fn looked_at(made: &Workload) -> (TextBook, [f64; 6]) {
        let mut book = TextBook::default();
        let mut counts = [0_u32; 6];
        for (number, op) in made.ops.iter().enumerate() {
            let names = !matches!(op.kind, OpKind::Gtc | OpKind::Ioc);
            assert!(!names || book.find(op.id).is_some(), "{op:?} names a live order");
            book.apply(op);
            if number >= made.prefill {
                counts[op.kind as usize] += 1;
                assert!((900..1_100).contains(&book.len()), "{} orders at {number}", book.len());
            }
        }
        let timed = (made.ops.len() - made.prefill) as f64;
        (book, counts.map(|count| f64::from(count) * 100.0 / timed))
    }

    #[test]
    fn w1_is_mostly_moves_on_about_800_levels() {
        let made = generate(Shape::Moves, 1, 60_000);
        let (book, shares) = looked_at(&made);
        assert!((700..900).contains(&book.levels()), "{} levels", book.levels());
        for (share, near) in shares.into_iter().zip([12.0, 2.0, 7.0, 72.0, 7.0, 0.0]) {
            assert!((share - near).abs() < 1.5, "{shares:?}");
        }
        assert!(book.tally().trades > 1_000);
    }

    #[test]
    fn sparse_swings_by_a_quarter_and_its_levels_are_far_apart() {
        let made = generate(Shape::Sparse, 1, 60_000);
        let (book, _) = looked_at(&made);
        assert!(book.levels() > 800, "{} levels", book.levels());
        let mut again = TextBook::default();
        let mut low = i64::MAX;
        let mut high = 0;
        for op in &made.ops {
            again.apply(op);
            let bid = again.best(OpSide::Buy);
            low = low.min(bid);
            high = high.max(bid);
        }
        assert!(high - low > 40_000, "the best bid was between {low} and {high}");
        assert!(again.tally().trades > 1_000);
    }

    #[test]
    fn a_seed_makes_one_workload() {
        let made = generate(Shape::Sparse, 3, 5_000);
        assert_eq!(made, generate(Shape::Sparse, 3, 5_000));
        assert_ne!(made, generate(Shape::Sparse, 4, 5_000));
    }
}
