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
use crate::instrument::symbol_book::HOT_BYTES;
use crate::tables::book_and_ladder_ids::BookIndex;
use crate::tables::cl_ord_ids::Key;
use crate::tables::levels::LevelId;
use crate::tables::orders::Slot;
use core::mem::offset_of;
use gavel_simd::prefetch_start;
use gavel_types::{Account, Body, Command, LogRecord, NewOrder, SymbolId};
use zerocopy::FromBytes;

/// Maximum number of records examined per call.
const AHEAD: usize = u32::BITS as usize;

/// Below this capacity in orders, the table of ClOrdIDs stays in the cache.
const CAPACITY_CACHED: u32 = 1 << 17;

/// Minimum sizes at which prefetching pays off. Below them, the data is cached anyway.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PrefetchThresholds {
    records_min: usize,
    /// The number of live orders from which prefetching starts.
    orders_min: u32,
    /// The number of live orders from which levels and neighbouring orders are prefetched too.
    orders_many: u32,
    /// The number of symbols from which their books are prefetched too.
    books_many: usize,
    /// The number of sessions from which their histories of ended orders are prefetched.
    sessions_many: u32,
}

impl PrefetchThresholds {
    /// Roughly measured with a 512 KiB L2 cache (bench `book`). Prefetching gains at a thousand
    /// live orders. Prefetching their neighbours too loses at ten thousand and gains at a million;
    /// the break-even point was not measured, nor was that of the sessions.
    pub(crate) const MEASURED: Self = Self {
        records_min: 4,
        orders_min: 256,
        orders_many: 16_384,
        books_many: 64,
        sessions_many: 64,
    };
    #[cfg(feature = "test-hooks")]
    const ALWAYS: Self =
        Self { records_min: 1, orders_min: 1, orders_many: 1, books_many: 1, sessions_many: 1 };
}

/// Iterates over the records that satisfy `wanted`, without a branch per record.
#[inline(always)]
fn select(
    records: &[LogRecord],
    wanted: impl Fn(&Command) -> bool,
) -> impl Iterator<Item = &LogRecord> {
    let bit = |record: &LogRecord| u32::from(wanted(&record.command));
    let mut bits = records.iter().rev().fold(0, |bits, record| bits * 2 + bit(record));
    core::iter::from_fn(move || {
        let record = records.get(bits.trailing_zeros() as usize)?;
        bits &= bits - 1;
        Some(record)
    })
}

impl Book {
    pub(crate) fn prefetch_records(&self, records: &[LogRecord]) {
        let live = self.orders.live();
        // The capacity matters too: the ClOrdID table is sized for it, and a new id may hash
        // anywhere in that table.
        let is_cached =
            live < self.prefetch_from.orders_min && self.orders.capacity() < CAPACITY_CACHED;
        if is_cached || records.len() < self.prefetch_from.records_min {
            return;
        }
        let records = &records[..records.len().min(AHEAD)];
        if self.session_orders.used >= self.prefetch_from.sessions_many {
            self.prefetch_histories(records);
        }
        let mut slots = [Slot(0); AHEAD];
        let slots = self.prefetch_orders(records, &mut slots);
        if self.risk.is_armed {
            self.prefetch_parties(records, slots);
        }
        if self.funds.is_on {
            self.prefetch_funds(records, slots);
        }
        if live >= self.prefetch_from.orders_many {
            self.prefetch_around(records, slots);
        }
    }

    /// For tests: prefetch everything, however small the book is.
    #[cfg(feature = "test-hooks")]
    pub fn look_ahead_always(&mut self) {
        self.prefetch_from = PrefetchThresholds::ALWAYS;
    }

    /// Prefetches the place for the next ended order of each record's session. With many sessions,
    /// what a session's last order has prefetched is evicted before its next one comes.
    #[inline(never)]
    fn prefetch_histories(&self, records: &[LogRecord]) {
        records.iter().for_each(|record| self.ended.prefetch(record.command.session));
    }

    /// Prefetches the account risk state for new orders and for the orders in `slots`.
    #[inline(never)]
    fn prefetch_parties(&self, records: &[LogRecord], slots: &[Slot]) {
        for record in select(records, Command::enters) {
            if let Some((asked, place)) = self.order_of(record) {
                self.risk.prefetch(asked.account, place);
            }
        }
        for &slot in slots {
            let order = self.orders.order(slot);
            self.risk.prefetch(order.account, order.book);
        }
    }

    /// Prefetches the balances of new orders and of the orders in `slots`.
    #[inline(never)]
    fn prefetch_funds(&self, records: &[LogRecord], slots: &[Slot]) {
        slots.iter().for_each(|slot| self.prefetch_stake(*slot));
        // A node's other work evicts even a thousand accounts from the cache.
        for LogRecord { command, .. } in select(records, Command::enters) {
            let field = |at: usize| u32::read_from_prefix(&command.body[at..]).map_or(0, |it| it.0);
            let place =
                self.symbol_index.find_or_none(SymbolId(field(offset_of!(NewOrder, symbol))));
            self.prefetch_balances(Account(field(offset_of!(NewOrder, account))), place);
        }
        slots.iter().for_each(|slot| self.prefetch_rows(*slot));
    }

    /// Prefetches ClOrdID buckets and the orders that the records alter; returns the likely slots.
    #[inline(always)]
    fn prefetch_orders<'a>(
        &self,
        records: &[LogRecord],
        slots: &'a mut [Slot; AHEAD],
    ) -> &'a [Slot] {
        let mut count = 0;
        let mut keys = [Key::default(); AHEAD];
        for LogRecord { command, .. } in select(records, Command::alters).take(AHEAD) {
            let opening = command.opening();
            keys[count] = self.cl_ord_ids.prefetch(command.session, opening.orig_cl_ord_id);
            slots[count] = Slot(opening.order_id.0 as u32);
            count += 1;
        }
        if self.orders.capacity() >= CAPACITY_CACHED {
            for LogRecord { command, .. } in records {
                self.cl_ord_ids.prefetch(command.session, command.opening().cl_ord_id);
            }
        }
        let slots = &mut slots[..count];
        for (slot, key) in slots.iter_mut().zip(&keys) {
            let known = self.cl_ord_ids.at_home(*key).unwrap_or(*slot);
            *slot = known.min(Slot(self.orders.capacity() - 1));
            self.orders.prefetch(*slot);
            self.session_orders.prefetch(*slot);
        }
        slots
    }

    /// Prefetches the levels and neighbours that change when orders join or leave a queue.
    #[inline(never)]
    fn prefetch_around(&self, records: &[LogRecord], slots: &[Slot]) {
        // Slots are clamped to this one, because prefetching at NIL would cost a page table walk.
        let last = Slot(self.orders.capacity() - 1);
        if self.books.len() >= self.prefetch_from.books_many {
            self.prefetch_books(records, slots);
        }
        // The search for a level keeps the CPU busy, and the prefetches for a leaving order keep
        // the memory busy. In turns they overlap.
        let mut levels = [LevelId(0); AHEAD];
        let mut count = 0;
        let mut leaving = slots.iter();
        for (level, record) in levels.iter_mut().zip(select(records, Command::enters)) {
            count += 1;
            *level = self.level_of(record);
            self.levels.prefetch(*level);
            if let Some(&slot) = leaving.next() {
                self.prefetch_leaving(slot, last);
            }
        }
        for &slot in leaving {
            self.prefetch_leaving(slot, last);
        }
        for &level in &levels[..count] {
            self.orders.prefetch(self.levels.level(level).tail.min(last));
        }
    }

    /// Prefetches what changes when an order ends and another takes its slot.
    #[inline(always)]
    fn prefetch_leaving(&self, slot: Slot, last: Slot) {
        self.orders.account_tags.prefetch(slot);
        let node = self.orders.node(slot);
        self.orders.prefetch(node.prev.min(last));
        self.orders.prefetch(node.next.min(last));
        self.levels.prefetch(node.level);
        self.cl_ord_ids.prefetch(node.order.session, node.order.cl_ord_id);
        self.session_orders.prefetch_around(slot);
    }

    /// The record's new order and the index of its book, if it has both.
    #[inline(always)]
    fn order_of<'a>(&self, record: &'a LogRecord) -> Option<(&'a NewOrder, BookIndex)> {
        let Ok(Body::NewOrder(asked)) = record.command.parse() else { return None };
        self.book_of(asked.symbol).map(|place| (asked, place))
    }

    /// Prefetches the symbol books of new orders and of the orders in `slots`.
    #[inline(never)]
    fn prefetch_books(&self, records: &[LogRecord], slots: &[Slot]) {
        for record in select(records, Command::enters) {
            if let Some((_, place)) = self.order_of(record) {
                prefetch_start(&self.books, place.index(), HOT_BYTES);
            }
        }
        for &slot in slots {
            prefetch_start(&self.books, self.orders.order(slot).book.index(), HOT_BYTES);
        }
    }

    /// A cheap guess at the level where a new order would rest; level 0 if it is unknown.
    #[inline(always)]
    fn level_of(&self, record: &LogRecord) -> LevelId {
        let Some((asked, place)) = self.order_of(record) else { return LevelId(0) };
        let book = &self.books[place.index()];
        let ticks = book.window.guess(asked.price);
        if self.books.len() >= self.prefetch_from.books_many {
            book.side(asked.side).prefetch(&self.pages, ticks);
        }
        book.side(asked.side).find_recent(&self.pages, ticks).unwrap_or(LevelId(0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_fixtures::{limit, order, plan};
    use gavel_contract::Machine;
    use gavel_types::limits::COMMAND_BODY_BYTES;
    use gavel_types::{
        Account, Command, CommandKind, Index, Nanos, SeqNo, SessionSlot, Side, Stamp, SymbolId,
        Term,
    };

    #[test]
    fn arbitrary_records_cause_no_out_of_bounds_access() {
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

    /// A well-formed new order, often with an invalid price, symbol or ClOrdID.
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

    /// A command of any kind with random bytes, often with the ClOrdID of a live order.
    fn anything(roll: &mut impl FnMut(u64) -> u64) -> Command {
        let kind = CommandKind::ALL[roll(CommandKind::ALL.len() as u64) as usize].code();
        let mut body = [0; COMMAND_BODY_BYTES];
        body.iter_mut().for_each(|byte| *byte = roll(256) as u8);
        if roll(4) != 0 {
            body[8..16].copy_from_slice(&roll(80).to_le_bytes());
            body[16..24].copy_from_slice(&(roll(4) * roll(100)).to_le_bytes());
        }
        let session = SessionSlot(roll(3) as u32);
        let client_seq = SeqNo(1);
        Command { session, kind, reserved: 0, len: 0, client_seq, body, received: Nanos(0) }
    }
}
