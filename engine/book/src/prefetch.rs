//! Prefetches the memory that upcoming records need.
//!
//! Inputs -> outputs: records -> nothing; memory that they will touch is on its way to the cache.
//! Invariants: no state changes; a wrong prediction only costs time.
//! Limits: [`AHEAD`] records are looked at.
//! Not here: the rules.
//!
//! A record follows a chain of pointers: ClOrdID to order, order to its neighbours. Each pass below
//! advances all records by one step and prefetches the next, so their cache misses overlap.

use crate::book::Book;
use crate::cl_ord_ids::Key;
use crate::levels::LevelId;
use crate::orders::Slot;
use crate::symbol::{BookIndex, LadderId, resting};
use gavel_simd::prefetch_whole;
use gavel_types::{Body, LogRecord, NewOrder, OrderId};

/// Most records that are looked at.
const AHEAD: usize = 32;

/// Below this capacity in orders, the table of ClOrdIDs stays in the cache.
const CAPACITY_CACHED: u32 = 1 << 17;

/// From when on it pays to look ahead: below, what records need is near anyway.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PrefetchThresholds {
    records_min: usize,
    /// Live orders.
    orders_min: u32,
    /// Live orders from which on what surrounds an order is asked for as well.
    orders_many: u32,
    /// Books from which on those are asked for as well.
    books_many: usize,
}

impl PrefetchThresholds {
    /// As measured, roughly, with a second cache of half a MiB (bench `book`): a thousand live
    /// orders neither gain nor lose, ten thousand gain; asking for what surrounds them, too, loses
    /// at ten thousand and gains at a million. Where in between it turns was not measured.
    pub(crate) const MEASURED: Self =
        Self { records_min: 4, orders_min: 2_048, orders_many: 16_384, books_many: 64 };
    const ALWAYS: Self = Self { records_min: 1, orders_min: 1, orders_many: 1, books_many: 1 };
}

/// Places of the records that enter orders, found without a guess which do.
struct Entering {
    places: [u8; AHEAD],
    count: usize,
}

impl Entering {
    #[inline(always)]
    fn of(records: &[LogRecord]) -> Self {
        let (mut places, mut count) = ([0; AHEAD], 0);
        for (at, record) in (0..).zip(records) {
            places[count % AHEAD] = at;
            count += usize::from(record.command.enters());
        }
        Self { places, count }
    }

    #[inline(always)]
    fn places(&self) -> &[u8] {
        &self.places[..self.count.min(AHEAD)]
    }
}

impl Book {
    pub(crate) fn prefetch_records(&self, records: &[LogRecord]) {
        let live = self.orders.live();
        // A new ClOrdID lands anywhere in a table that is sized for the capacity.
        let is_cached =
            live < self.prefetch_from.orders_min && self.orders.capacity() < CAPACITY_CACHED;
        if is_cached || records.len() < self.prefetch_from.records_min {
            return;
        }
        let records = &records[..records.len().min(AHEAD)];
        let mut slots = [Slot(0); AHEAD];
        let slots = self.prefetch_orders(records, &mut slots);
        if self.risk.is_armed {
            self.prefetch_parties(records, slots);
        }
        if live >= self.prefetch_from.orders_many {
            self.prefetch_around(records, slots);
        }
    }

    /// For tests: from here on everything is asked for, however little there is.
    #[doc(hidden)]
    pub fn look_ahead_always(&mut self) {
        self.prefetch_from = PrefetchThresholds::ALWAYS;
    }

    /// Asks for what risk counts of the accounts of orders that enter, and of those that leave.
    #[inline(never)]
    fn prefetch_parties(&self, records: &[LogRecord], slots: &[Slot]) {
        for &at in Entering::of(records).places() {
            if let Some((asked, place)) = self.order_of(&records[usize::from(at)]) {
                self.risk.prefetch(asked.account, place);
            }
        }
        for &slot in slots {
            let order = self.orders.order(slot);
            self.risk.prefetch(order.account, order.book);
        }
    }

    /// Asks for the homes of names and for the orders that are meant; returns their slots.
    #[inline(always)]
    fn prefetch_orders<'a>(
        &self,
        records: &[LogRecord],
        slots: &'a mut [Slot; AHEAD],
    ) -> &'a [Slot] {
        // Without a guess what a record is, and in few steps: in a book that is not large, that is
        // what this may cost.
        let mut keys = [(Key::default(), OrderId(0)); AHEAD];
        let mut count = 0;
        for LogRecord { command, .. } in records {
            let opening = command.opening();
            let enters = command.enters();
            let name = if enters { opening.cl_ord_id } else { opening.orig_cl_ord_id };
            keys[count % AHEAD] =
                (self.cl_ord_ids.prefetch(command.session, name), opening.order_id);
            count += usize::from(command.alters());
        }
        let slots = &mut slots[..count.min(AHEAD)];
        for (slot, &(key, order_id)) in slots.iter_mut().zip(&keys) {
            let by_name = order_id == OrderId(0);
            let known =
                if by_name { self.cl_ord_ids.at_home(key) } else { Slot(order_id.0 as u32) };
            *slot = known.min(Slot(self.orders.capacity() - 1));
            self.orders.prefetch(*slot);
        }
        slots
    }

    /// Asks for what changes when an order comes to stand at the end of a queue, or leaves one.
    #[inline(never)]
    fn prefetch_around(&self, records: &[LogRecord], slots: &[Slot]) {
        for &slot in slots {
            self.session_orders.prefetch(slot);
        }
        let entering = Entering::of(records);
        if self.books.len() >= self.prefetch_from.books_many {
            self.prefetch_books(records, slots, &entering);
        }
        let mut levels = [LevelId(0); AHEAD];
        for (level, &at) in levels.iter_mut().zip(entering.places()) {
            *level = self.level_of(&records[usize::from(at)]);
            self.levels.prefetch(*level);
        }
        for &slot in slots {
            let node = self.orders.node(slot);
            self.orders.prefetch(node.prev);
            self.orders.prefetch(node.next);
            self.levels.prefetch(node.level);
            self.cl_ord_ids.prefetch(node.order.session, node.order.cl_ord_id);
        }
        for &level in &levels[..entering.places().len()] {
            self.orders.prefetch(self.levels.level(level).tail);
        }
        for &slot in slots {
            let (before, after) = self.session_orders.around(slot);
            self.session_orders.prefetch(before);
            self.session_orders.prefetch(after);
        }
    }

    /// A new order, and where its book is.
    #[inline(always)]
    fn order_of<'a>(&self, record: &'a LogRecord) -> Option<(&'a NewOrder, BookIndex)> {
        let Ok(Body::NewOrder(asked)) = record.command.parse() else { return None };
        self.book_of(asked.symbol).map(|place| (asked, place))
    }

    /// Asks for the books of orders.
    #[inline(never)]
    fn prefetch_books(&self, records: &[LogRecord], slots: &[Slot], entering: &Entering) {
        for &at in entering.places() {
            if let Some((_, place)) = self.order_of(&records[usize::from(at)]) {
                prefetch_whole(&self.books, place.index());
            }
        }
        for &slot in slots {
            prefetch_whole(&self.books, self.orders.order(slot).book.index());
        }
    }

    /// The level at which a new order would rest, as far as one can tell at a glance.
    #[inline(always)]
    fn level_of(&self, record: &LogRecord) -> LevelId {
        let Some((asked, place)) = self.order_of(record) else { return LevelId(0) };
        let book = &self.books[place.index()];
        let ticks = book.rules.ticks(asked.price);
        if self.books.len() >= self.prefetch_from.books_many {
            book.side(asked.side).prefetch(&self.pages, ticks);
        }
        self.levels
            .guess(LadderId::of(place, resting(asked.side)), ticks)
            .min(LevelId(self.orders.capacity() - 1))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{limit, order, plan};
    use gavel_contract::Machine;
    use gavel_types::limits::COMMAND_BODY_BYTES;
    use gavel_types::{
        Account, Command, CommandKind, Index, Nanos, SeqNo, SessionSlot, Side, Stamp, SymbolId,
        Term,
    };

    #[test]
    fn whatever_the_records_hold_nothing_is_out_of_bounds() {
        let mut book = Book::new(&plan(64));
        book.look_ahead_always();
        let mut dice = 7_u64;
        let mut roll = move |n: u64| {
            dice = dice.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            (dice >> 33) % n
        };
        let stamp = Stamp { index: Index(1), term: Term(1), time: Nanos(1) };
        let mut orders_met = 0;
        for name in 0..64 {
            if name == 20 {
                book.risk.is_armed = true;
            } else if name == 40 {
                assert!(book.risk.name(Account(0), 0));
            }
            for _ in 0..50 {
                let records: [LogRecord; AHEAD] = core::array::from_fn(|_| {
                    let command =
                        if roll(2) == 0 { any_order(&mut roll) } else { anything(&mut roll) };
                    LogRecord { stamp, command }
                });
                orders_met +=
                    records.iter().filter(|record| book.order_of(record).is_some()).count();
                book.prefetch(&records);
                book.prefetch(&records[..roll(AHEAD as u64) as usize]);
            }
            let side = if name % 2 == 0 { Side::Buy } else { Side::Sell };
            let slot = book.begin_live(order(name, side, 100 + name as i64 % 3));
            if name % 5 != 0 {
                book.add_to_level(slot);
            }
        }
        assert!(orders_met > 10_000, "{orders_met} orders were looked at, not just refused");
        book.prefetch(&[]);
    }

    /// A new order whose form is good, and whose numbers are often strange.
    fn any_order(roll: &mut impl FnMut(u64) -> u64) -> Command {
        let prices = [100 + roll(5) as i64, 0, -1, i64::MIN, i64::MAX, roll(1 << 31) as i64];
        let side = if roll(2) == 0 { Side::Buy } else { Side::Sell };
        let asked = NewOrder {
            symbol: SymbolId(1 + roll(8) as u32 / 7),
            account: Account(roll(3) as u32),
            ..limit(roll(80), side, prices[roll(6) as usize])
        };
        Command::new_order(SessionSlot(roll(3) as u32), SeqNo(1), &asked)
    }

    /// Any kind, and bytes of which some name what is there.
    fn anything(roll: &mut impl FnMut(u64) -> u64) -> Command {
        let kind = CommandKind::ALL[roll(CommandKind::ALL.len() as u64) as usize].code();
        let mut body = [0; COMMAND_BODY_BYTES];
        body.iter_mut().for_each(|byte| *byte = roll(256) as u8);
        if roll(4) != 0 {
            body[8..16].copy_from_slice(&roll(80).to_le_bytes());
            body[16..24].copy_from_slice(&(roll(4) * roll(100)).to_le_bytes());
        }
        let (session, client_seq) = (SessionSlot(roll(3) as u32), SeqNo(1));
        Command { session, kind, reserved: 0, len: 0, client_seq, body }
    }
}
