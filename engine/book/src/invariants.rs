//! Consistency checks of the fast book's whole state, for tests and simulation. The time taken
//! grows with the size of the state.
//!
//! Inputs -> outputs: a book between two records -> a panic that names any violated invariant.
//! Not here: whether the state follows the matching rules (reference_book/mod.rs).

use crate::book::Book;
use crate::risk::AccountIndex;
use crate::tables::auction_order_placement::Call;
use crate::tables::book_and_ladder_ids::{BookIndex, LadderId, LadderIndex, resting, waiting};
use crate::tables::levels::{LevelId, Parts};
use crate::tables::orders::{Extra, Node, Slot, flag};
use alloc::collections::BTreeMap;
use gavel_types::{FirmId, Price, Qty, SessionSlot, Side, TimeInForce};

impl Book {
    /// Checks every invariant of the state between two records.
    ///
    /// # Panics
    /// If an invariant is violated, which is a bug.
    pub fn verify(&self) {
        assert_eq!(gavel_contract::Ledger::check(self), Ok(()));
        let mut orders = 0;
        let mut levels = 0;
        let mut pages = 0;
        for place in self.book_indices() {
            let book = &self.books[place.index()];
            assert_eq!(self.book_of(book.rules.symbol), Some(place), "a symbol is found");
            let resting = orders;
            for which in LadderIndex::ALL {
                let ladder = &book.ladders[which.index()];
                levels += ladder.len() as usize;
                pages += ladder.verify(&self.pages);
                orders += self.verify_ladder(place, which);
            }
            orders += self.verify_backlog(place);
            assert_eq!(orders - resting, book.live as usize, "a symbol's orders are counted");
            assert!(self.may_be_crossed(place) || !self.is_crossed(place), "a book is not crossed");
            self.verify_sums(place);
        }
        assert_eq!(orders, self.orders.live() as usize, "every live order rests once");
        assert_eq!(orders, self.cl_ord_ids.len(), "there are as many names as live orders");
        for slot in self.orders.live_slots() {
            let order = self.orders.order(slot);
            let named = self.cl_ord_ids.find(&self.orders, order.session, order.cl_ord_id);
            assert_eq!(named, Some(slot), "a live order is found by its name");
            assert_eq!(self.orders.find(self.orders.id(slot)), Some(slot), "and by its handle");
        }
        let all = pages + self.pages.free_count();
        assert_eq!(all, self.pages.capacity(), "no page is lost");
        let expiring = self.orders.live_slots().filter(|slot| self.timers.has(*slot));
        assert_eq!(self.timers.verify(), expiring.count(), "only live orders expire");
        self.verify_owners();
        self.verify_accounts();
        self.verify_quotas();
        self.verify_protected();
        self.verify_free(levels);
    }

    /// Checks a symbol's counts of all-or-none orders and icebergs against its orders.
    fn verify_sums(&self, place: BookIndex) {
        let book = &self.books[place.index()];
        let mut all_or_none = 0;
        let mut icebergs = 0;
        let mut called = 0;
        for ladder in LadderIndex::ALL {
            self.for_each_in(place, ladder, |slot| {
                let order = self.orders.order(slot);
                all_or_none += u32::from(order.is(flag::ALL_OR_NONE));
                icebergs += u32::from(order.is(flag::ICEBERG));
                called += u32::from(self.call_of(slot).is_active());
            });
        }
        assert!(called == 0 || !self.is_continuous(place), "auction orders end with their call");
        let counted = (book.all_or_none, book.icebergs, book.auction_orders);
        assert_eq!((all_or_none, icebergs, called), counted, "orders of a kind are counted");
    }

    /// Checks a symbol's backlog, and returns the number of its deferred orders.
    fn verify_backlog(&self, place: BookIndex) -> usize {
        let backlog = self.backlog(place);
        let mut before = Slot::NIL;
        for slot in self.deferred(place) {
            let node = self.orders.node(slot);
            assert!(node.is_deferred() && node.prev == before, "a backlog's links are sound");
            assert_eq!(
                (node.order.book, self.orders.hidden(slot)),
                (place, Qty(0)),
                "it waits whole"
            );
            self.verify_order(slot);
            before = slot;
        }
        assert_eq!(backlog.tail, before, "the tail is the last deferred order");
        assert!(!self.has_forgotten_work(place), "no work is forgotten");
        assert_eq!(backlog.is_listed, self.scheduler.is_listed(place), "a listed symbol knows it");
        self.deferred(place).count()
    }

    /// Checks a ladder and returns the number of orders in it.
    fn verify_ladder(&self, place: BookIndex, which: LadderIndex) -> usize {
        let book = &self.books[place.index()];
        let ladder = &book.ladders[which.index()];
        let mut orders = 0;
        let mut levels = 0;
        let mut before: Option<u64> = None;
        let mut level = ladder.first();
        let is_high_first = which == resting(Side::Buy) || which == waiting(Side::Sell);
        while let Some(id) = level {
            let ticks = self.levels.level(id).ticks;
            let is_behind =
                |before: u64| if is_high_first { ticks < before } else { ticks > before };
            assert!(before.is_none_or(is_behind), "levels go from first to last");
            let found = ladder.find(&self.pages, ticks);
            assert_eq!(found, Some(id), "a level is at its price");
            assert_eq!(ladder.before(&self.pages, ticks).is_some(), before.is_some(), "both ways");
            before = Some(ticks);
            orders += self.verify_level(place, which, id);
            levels += 1;
            level = ladder.after(&self.pages, ticks);
        }
        assert_eq!(levels, ladder.len(), "levels are counted");
        orders
    }

    fn verify_level(&self, book: BookIndex, which: LadderIndex, id: LevelId) -> usize {
        let level = self.levels.level(id);
        let rules = &self.books[book.index()].rules;
        assert_eq!(level.ladder, LadderId::of(book, which), "a level knows its ladder");
        let mut sum = 0;
        let mut count = 0;
        let mut before = Slot::NIL;
        let mut parts = Parts::default();
        for slot in self.levels.queue(&self.orders, id) {
            let node = self.orders.node(slot);
            let order = &node.order;
            assert_eq!((node.level, node.prev), (id, before), "links are sound");
            assert_eq!(order.book, book, "an order is in its book");
            assert_eq!(self.ladder_of(slot), which, "an order is on its side");
            let (_, _, price) = self.home_of(slot);
            assert_eq!(rules.ticks(price), level.ticks, "an order rests at its price");
            let is_unseen = order.is(flag::WAITS) && self.call_of(slot) != Call::None;
            assert!(is_unseen || rules.is_legal_price(price), "a resting price is legal");
            let may_wait = order.is(flag::WAITS) || order.may_rest();
            assert!(may_wait, "only what may rest rests");
            self.verify_order(slot);
            sum += order.leaves.0;
            parts.hidden += self.parts_of(slot).hidden;
            parts.all_or_none += self.parts_of(slot).all_or_none;
            count += 1;
            before = slot;
        }
        assert!(count > 0, "a level holds an order");
        assert_eq!(level.tail, before, "the tail is the last order");
        assert_eq!((level.qty.0, level.count), (sum, count), "a level is the sum of its orders");
        assert_eq!(self.levels.parts(id), parts, "a level knows what its orders hide");
        count as usize
    }

    fn verify_order(&self, slot: Slot) {
        let order = self.orders.order(slot);
        let rules = &self.books[order.book.index()].rules;
        let open = self.orders.open(slot);
        assert!(order.leaves > Qty(0), "a resting order has something left");
        assert!(open <= order.qty, "no more is left than was asked for");
        let is_legal = |qty| rules.is_legal_qty(qty);
        let legal = is_legal(order.qty) && is_legal(order.leaves) && is_legal(open);
        assert!(legal, "a resting quantity is legal");
        let extra = self.orders.extra(slot);
        if !order.is(flag::EXTRA) {
            assert_eq!(*extra, Extra::NONE, "what is said of few is said of them alone");
        }
        let is_iceberg = order.is(flag::ICEBERG);
        assert_eq!(extra.display > Qty(0), is_iceberg, "an iceberg displays something");
        assert!(is_iceberg || extra.hidden == Qty(0), "only an iceberg hides");
        assert_eq!(extra.smp_id != 0, order.is(flag::SMP_ID), "an SMPID is marked");
        let is_gtd = order.time_in_force == TimeInForce::Gtd;
        assert_eq!(self.timers.has(slot), is_gtd, "orders good till a date expire, and no others");
        let has_cause = extra.stop_px != Price::NULL || extra.call != Call::None;
        assert!(!order.is(flag::WAITS) || has_cause, "what waits has a price or an auction");
    }

    /// Checks the order counts and open quantities of tracked parties against their live orders.
    fn verify_accounts(&self) {
        let is_of = |slot: Slot, of| {
            self.risk.parties_of(self.orders.order(slot).account).contains(&Some(of))
                && self.risk.counts(of, slot)
        };
        let accounts = (0..self.risk.accounts.len() as u32).map(AccountIndex);
        let firms = (1..self.risk.firms.list.len() as u32).map(FirmId).map(AccountIndex::of_firm);
        for of in accounts.chain(firms) {
            let live = self.orders.live_slots().filter(|&slot| is_of(slot, of));
            assert_eq!(
                live.count(),
                self.risk.party(of).live as usize,
                "a party's orders are counted"
            );
        }
        for slot in self.orders.live_slots().filter(|slot| *slot < self.risk.recounted) {
            let order = self.orders.order(slot);
            let is_known = self.risk.parties_of(order.account) != [None; 2];
            assert_eq!(
                order.is(flag::RISK_TRACKED),
                is_known,
                "orders of tracked parties are marked"
            );
        }
        for position in self.risk.positions.list() {
            let mut open = [0; 2];
            for slot in self.orders.live_slots() {
                let order = self.orders.order(slot);
                if is_of(slot, position.account) && order.book == position.book {
                    open[usize::from(order.side == Side::Sell)] += self.orders.open(slot).0;
                }
            }
            assert_eq!(open, position.open, "what is open is summed");
        }
    }

    fn verify_owners(&self) {
        let mut listed = 0;
        for session in (0..self.session_orders.sessions_max()).map(SessionSlot) {
            let mut count = 0;
            let mut before = Slot::NIL;
            let mut slot = self.session_orders.first(session);
            while slot != Slot::NIL {
                assert_eq!(self.session_orders.before(slot), before, "a session's links are sound");
                assert!(self.orders.node(slot).is_live(), "a session's orders are live");
                let owner = self.orders.order(slot).session;
                assert_eq!(owner, session, "a session's orders are its own");
                before = slot;
                slot = self.session_orders.after(slot);
                count += 1;
            }
            assert_eq!(
                self.session_orders.last(session),
                before,
                "a session's last order is the last"
            );
            assert_eq!(self.session_orders.count(session), count, "a session's orders are counted");
            listed += count;
        }
        assert_eq!(listed, self.orders.live(), "every live order is in its session's list");
        let mut last = BTreeMap::new();
        let sessions = (0..self.session_orders.sessions_max()).map(SessionSlot);
        for session in sessions {
            let mut slot = self.session_orders.first(session);
            while slot != Slot::NIL {
                let book = self.orders.order(slot).book;
                let kept = last.insert((session, book.0), slot).unwrap_or(Slot::NIL);
                let next = self.next_in_symbol((session, book), kept);
                assert_eq!(next, slot, "a session's orders in a symbol are in entry order");
                slot = self.session_orders.after(slot);
            }
        }
    }

    fn verify_free(&self, levels_used: usize) {
        let capacity = self.levels.capacity();
        assert_eq!(self.levels.free_count() + levels_used, capacity, "no level is lost");
        let free = self.orders.free_slots().count();
        let is_retired = |node: &&Node| node.is_retired();
        let retired = self.orders.nodes(self.orders.capacity()).iter().filter(is_retired).count();
        assert_eq!(retired, self.orders.retired() as usize, "slots that are used up are counted");
        let accounted = free + self.orders.live() as usize + retired;
        assert_eq!(accounted, capacity, "no slot is lost");
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tables::book_and_ladder_ids::BIDS;
    use crate::tables::orders::Order;
    use crate::test_fixtures::{order, plan};
    use gavel_types::ClOrdId;

    /// Two bids in one queue (slots 0 and 1), one ask (slot 2).
    fn sound() -> Book {
        let mut book = Book::new(&plan(8));
        for (name, side, price) in [(1, Side::Buy, 100), (2, Side::Buy, 100), (3, Side::Sell, 101)]
        {
            let slot = book.begin_live(order(name, side, price));
            book.add_to_level(slot);
        }
        book.verify();
        book
    }

    macro_rules! finds {
        ($($name:ident($rule:literal): $damage:expr;)+) => {$(
            #[test]
            #[should_panic(expected = $rule)]
            fn $name() {
                let mut book = sound();
                let damage: fn(&mut Book) = $damage;
                damage(&mut book);
                book.verify();
            }
        )+};
    }

    finds! {
        a_crossed_book("not crossed"): |book| {
            let moved = Order { price: Price(100), ..*book.orders.order(Slot(2)) };
            book.remove_from_level(Slot(2));
            *book.orders.order_mut(Slot(2)) = moved;
            book.add_to_level(Slot(2));
        };
        a_wrong_sum("sum of its orders"): |book| book.orders.order_mut(Slot(0)).leaves = Qty(9);
        a_broken_link("links are sound"): |book| book.orders.node_mut(Slot(1)).prev = Slot::NIL;
        a_lost_name("as many names"): |book| {
            book.cl_ord_ids.remove(SessionSlot(0), ClOrdId(1), Slot(0));
        };
        a_wrong_name("found by its name"): |book| {
            book.cl_ord_ids.remove(SessionSlot(0), ClOrdId(1), Slot(0));
            let vacancy = book.cl_ord_ids.vacancy(&book.orders, SessionSlot(0), ClOrdId(9));
            book.cl_ord_ids.insert(vacancy.unwrap(), Slot(0));
        };
        an_order_that_rests_nowhere("are counted"): |book| {
            book.remove_from_level(Slot(0));
        };
        a_lost_level("no level is lost"): |book| {
            book.levels.take(LadderId::of(BookIndex(0), BIDS), 5);
        };
        an_order_in_no_list("in its session's list"): |book| {
            book.session_orders.remove(SessionSlot(0), Slot(1));
        };
        an_order_in_a_wrong_list("its own"): |book| {
            book.session_orders.remove(SessionSlot(0), Slot(2));
            book.session_orders.append((SessionSlot(1), BookIndex(0)), Slot(2), 0);
        };
        an_order_at_a_wrong_price("rests at its price"): |book| {
            book.orders.order_mut(Slot(0)).price = Price(99);
        };
        a_filled_order_that_rests("has something left"): |book| {
            book.orders.order_mut(Slot(0)).leaves = Qty(0);
        };
        a_lost_page("no page is lost"): |book| book.pages.lose_one();
        a_stray_extra("said of them alone"): |book| book.orders.extra_mut(Slot(1)).display = Qty(1);
        a_wrong_count_of_a_kind("of a kind are counted"): |book| book.books[0].icebergs = 1;
    }
}
