//! Restores a book from untrusted bytes.
//!
//! Inputs -> outputs: the sections of mod.rs and a new book -> that book as it was saved, or what
//! is wrong with the bytes.
//! Invariants: a part that contradicts the plan, itself or another part is refused before it is
//! used. An accepted state satisfies every structural rule of invariants.rs.
//! Limits: never allocates more than a chunk, whatever the bytes say. After an error the book must
//! be discarded.
//! Not here: orders (orders.rs), risk limits (parties.rs), the order history (ended_orders.rs).

mod ended_orders;
mod orders;
mod parties;

use super::{Head, Head2, OrderRow, SymbolRow, SymbolRow1};
use super::{VERSION, VERSION_WITH_WORK, planned};
use crate::book::Book;
use crate::instrument::definition::Rules;
use crate::instrument::move_state::MoveState;
use crate::instrument::symbol_book::{Bands, SymbolBook, SymbolIndex};
use crate::instrument::volatility_ranges_and_state::Guards;
use crate::reports::Counters;
use crate::scheduler::snapshot::WorkHead;
use crate::snapshot_section_codec::{CHUNK_ROWS, Section};
use crate::snapshot_section_codec::{check, take_rows};
use crate::tables::book_and_ladder_ids::BookIndex;
use crate::tables::orders::Slot;
use alloc::vec::Vec;
use gavel_contract::{BadState, StateSource};
use gavel_types::{
    BandAction, DefineSymbol, Nanos, Price, Product, Qty, SessionSlot, StpInstruction, SymbolId,
    TradingPhase,
};
use zerocopy::{FromZeros, IntoBytes, TryFromBytes};

/// No real log can reach a larger counter, so a larger one means corruption.
const COUNTER_MAX: u64 = 1 << 62;

/// Older format versions that can still be read.
const VERSION_1: u32 = 1;
const VERSION_2: u32 = 2;

// A chunk of order rows stays small, so that it and the orders it touches stay cached.
const _: () = assert!(CHUNK_ROWS * size_of::<OrderRow>() <= 1 << 16);

pub(crate) fn restore(book: &mut Book, from: &mut impl StateSource) -> Result<(), BadState> {
    assert!(book.is_new(), "a state is restored into a new book");
    let mut head = Head::new_zeroed();
    from.take(head.as_mut_bytes())?;
    check_head(book, &head)?;
    let mut head2 = Head2::new_zeroed();
    let mut work = None;
    if head.version != VERSION_1 {
        from.take(head2.as_mut_bytes())?;
        check_head2(&head, &head2)?;
        if head.version == VERSION_WITH_WORK {
            work = Some(WorkHead::take(head.live, from)?);
        }
        take_symbols(book, &head, from)?;
    } else {
        take_symbols_1(book, &head, from)?;
    }
    book.orders.skip_ids(work.map_or(0, |work| work.skipped));
    take_generations(book, &head, from)?;
    take_freed(book, &head, from)?;
    orders::take(book, (&head, &head2), work.map_or(0, |work| work.deferred), from)?;
    orders::take_entered(book, &head, from)?;
    if work.is_some_and(|it| it.has_ledger == 1) {
        book.take_ledger(from)?;
    }
    book.books.iter_mut().for_each(|it| it.may_have_had_orders = true);
    let has_assets = book.books.iter().all(|it| book.funds.knows(&it.rules.contract.funding, 0));
    check(has_assets, "a symbol's definition, phase, prices or bands are invalid")?;
    if head.version != VERSION_1 {
        parties::take(book, &head2, from)?;
    }
    if head.version >= VERSION {
        ended_orders::take(book, &head2, from)?;
    } else {
        (0..book.session_orders.sessions_max())
            .for_each(|slot| book.ended.begin_late(SessionSlot(slot)));
    }
    if head2.recent > 0 {
        parties::take_recent(book, &head2, from)?;
    }
    check(!is_crossed(book), "a symbol's book is crossed outside an auction phase")?;
    book.counters = Counters { exec: head.exec, trd_match: head.trd_match, mass: head.mass };
    book.entries = head2.entries;
    book.now = Nanos(head2.now);
    work.map_or(Ok(()), |work| work.take_sections(book, from))?;
    if work.is_some_and(|it| it.has_recovery_halts == 1) {
        book.take_recovery_halts(from)?;
    }
    if work.is_some_and(|it| it.has_market_state == 1) {
        book.take_market_state(from)?;
        check(book.has_market_state(), "a reserved byte is not zero")?;
    }
    if work.is_some_and(|it| it.has_protections == 1) {
        book.protections.restore(book.now, from)?;
    }
    let is_served = book.book_indices().all(|place| !book.has_forgotten_work(place));
    check(is_served, "a symbol has work that no timer record would do")?;
    book.end_call();
    Ok(())
}

fn check_head(book: &Book, head: &Head) -> Result<(), BadState> {
    let planned = planned(book);
    check(head.magic == planned.magic, "the state does not begin with the book's magic number")?;
    let is_known = [VERSION_1, VERSION_2, VERSION, VERSION_WITH_WORK].contains(&head.version);
    check(is_known, "this build cannot read the format version of the book's state")?;
    let same = head.orders_max == planned.orders_max && head.levels_max == planned.levels_max;
    check(same, "orders_max or levels_max differs from that of the saved book")?;
    let symbols_max = book.regime.limits.symbols_max;
    let has_all = head.symbols >= planned.symbols && head.symbols <= symbols_max;
    check(has_all, "the saved symbols do not match the configured ones")?;
    check(head.used <= head.orders_max, "more order slots were used than orders_max")?;
    let is_counted = |count: u64| count <= COUNTER_MAX;
    let counted = is_counted(head.exec) && is_counted(head.trd_match) && is_counted(head.mass);
    check(counted, "a counter is out of range")?;
    // Every live order took one ExecID for its New report, and every trade took two.
    check(
        head.exec >= 2 * head.trd_match + u64::from(head.live),
        "the last ExecID is too low for the live orders and trades",
    )
}

fn check_head2(first: &Head, head: &Head2) -> Result<(), BadState> {
    check(head.entries <= COUNTER_MAX, "a counter is out of range")?;
    let blocks = head.is_venue_killed | head.is_venue_stopped;
    let are_bits = head.is_armed <= 1 && blocks <= 1;
    let is_armed = head.is_armed == 1;
    let is_needed = blocks != 0 || head.sessions != 0 || head.accounts != 0;
    check(
        are_bits && (is_armed || !is_needed),
        "a flag of risk limits or of the venue's kill switch is invalid",
    )?;
    let later = first.version >= VERSION || (head.ended, head.forgetful, head.recent) == (0, 0, 0);
    let is_zero = head.has_firms <= u8::from(first.version >= VERSION);
    check(later && is_zero, "a reserved byte is not zero")
}

fn take_symbols_1(
    book: &mut Book,
    head: &Head,
    from: &mut impl StateSource,
) -> Result<(), BadState> {
    let mut planned = book.books.iter().map(SymbolRow1::of);
    take_rows(from, Section::Symbols, head.symbols, |rows: &[SymbolRow1]| {
        let same = rows.iter().all(|row| planned.next() == Some(*row));
        check(same, "the saved symbols do not match the configured ones")
    })
}

/// Restores the symbols as they were saved. The plan's symbols must come first.
fn take_symbols(book: &mut Book, head: &Head, from: &mut impl StateSource) -> Result<(), BadState> {
    let mut taken = 0;
    let mut guarded = Vec::new();
    let mut products = Vec::new();
    book.symbol_index = SymbolIndex::new(book.books.capacity() as u32);
    take_rows(from, Section::Symbols, head.symbols, |rows: &[SymbolRow]| {
        for row in rows {
            let planned = book.books.get(taken).map(|book| book.rules.symbol);
            let is_planned = planned.is_none_or(|symbol| symbol == row.symbol);
            let is_new = book.book_of(row.symbol).is_none();
            check(is_planned && is_new, "the saved symbols do not match the configured ones")?;
            let symbol = symbol_of(book, row, BookIndex(taken as u32));
            let symbol = symbol.ok_or(
                BadState::new("a symbol's definition, phase, prices or bands are invalid")
                    .of("symbol", row.symbol.0.into()),
            )?;
            book.symbol_index.insert(row.symbol, BookIndex(taken as u32));
            book.timers.suspend(BookIndex(taken as u32), symbol.move_state != MoveState::Own);
            match book.books.get_mut(taken) {
                Some(planned) => *planned = symbol,
                None => book.books.push(symbol),
            }
            book.set_delisted(row.symbol, row.is_delisted == 1);
            let is_kept = book.reusable.is_delisted(row.symbol) == (row.is_delisted == 1);
            check(is_kept, "a configured symbol is marked to give up its place")?;
            guarded.extend((row.has_guards == 1).then_some(BookIndex(taken as u32)));
            products.extend((row.has_product == 1).then_some(taken));
            taken += 1;
        }
        Ok(())
    })?;
    if !guarded.is_empty() {
        take_guards(book, &guarded, from)?;
    }
    if products.is_empty() { Ok(()) } else { take_products(book, &products, from) }
}

fn take_products(
    book: &mut Book,
    places: &[usize],
    from: &mut impl StateSource,
) -> Result<(), BadState> {
    let mut places = places.iter();
    let orders_max = book.regime.limits.orders_max;
    let bad = BadState::new("a symbol's definition, phase, prices or bands are invalid");
    take_rows(from, Section::Products, places.len() as u32, |rows: &[Product]| {
        for (row, place) in rows.iter().zip(&mut places) {
            let rules = &mut book.books[*place].rules;
            let new = Rules::new(&rules.definition(), row, orders_max);
            *rules = new.filter(|_| *row != Product::default()).ok_or(bad)?;
        }
        Ok(())
    })
}

fn take_guards(
    book: &mut Book,
    places: &[BookIndex],
    from: &mut impl StateSource,
) -> Result<(), BadState> {
    let mut places = places.iter();
    take_rows(from, Section::Guards, places.len() as u32, |rows: &[[u8; size_of::<Guards>()]]| {
        for (row, place) in rows.iter().zip(&mut places) {
            let guards = Guards::try_read_from_bytes(row).unwrap_or_default();
            check(
                guards != Guards::default(),
                "a symbol's definition, phase, prices or bands are invalid",
            )?;
            book.set_guards(*place, guards);
        }
        Ok(())
    })
}

/// Decodes a symbol's row; `None` if the row is invalid.
fn symbol_of(book: &Book, row: &SymbolRow, place: BookIndex) -> Option<SymbolBook> {
    let definition = DefineSymbol {
        request_id: 0,
        tick: Price(row.tick),
        price_min: Price(row.price_min),
        price_max: Price(row.price_max),
        lot: Qty(row.lot),
        qty_max: Qty(row.qty_max),
        protection: Price(row.protection),
        symbol: SymbolId(row.symbol.0),
        qty_scale: row.qty_scale,
        stp: StpInstruction::from_code(row.stp)?,
        reserved: [0; 2],
    };
    let rules = Rules::new(&definition, &Product::default(), book.regime.limits.orders_max)?;
    let mut symbol =
        SymbolBook::new(rules, TradingPhase::from_code(row.phase)?, place, book.regime.rules);
    let low = row.low;
    let high = row.high;
    let dynamic = row.dynamic;
    let action = BandAction::from_code(row.action)?;
    symbol.set_bands(Bands { low, high, dynamic, action }, <_>::default());
    symbol.reference = row.reference;
    symbol.last = row.last;
    symbol.is_killed = row.is_killed == 1;
    symbol.move_state = MoveState::from_code(row.move_state.into())?;
    let are_prices = rules.takes_reference(row.reference.min(row.last));
    let are_bands = symbol.bands.are_valid(rules.is_signed());
    // The encoding is canonical, so a valid row must re-encode to the same bytes.
    let is_same = SymbolRow::of(&symbol, row.is_delisted == 1)
        == SymbolRow { has_guards: row.has_guards & !1, has_product: row.has_product & !1, ..*row };
    (are_prices && are_bands && is_same).then_some(symbol)
}

fn take_generations(
    book: &mut Book,
    head: &Head,
    from: &mut impl StateSource,
) -> Result<(), BadState> {
    let mut slots = (0..head.used).map(Slot);
    take_rows(from, Section::Generations, head.used, |rows: &[u32]| {
        // Zip the rows first: the other way round, `zip` would drop a slot at the end of a chunk.
        let mut pairs = rows.iter().zip(slots.by_ref());
        let fit = pairs.all(|(&row, slot)| book.orders.restore_generation(slot, row));
        check(fit, "an order slot's generation is 0")
    })?;
    let used = [head.live, head.freed, book.orders.retired()].map(u64::from).iter().sum::<u64>();
    check(
        used == u64::from(head.used),
        "live, free and retired order slots do not add up to the used ones",
    )
}

fn take_freed(book: &mut Book, head: &Head, from: &mut impl StateSource) -> Result<(), BadState> {
    let mut last = Slot::NIL;
    take_rows(from, Section::Freed, head.freed, |rows: &[u32]| {
        let fit = rows.iter().copied().map(Slot).all(|slot| {
            let before = core::mem::replace(&mut last, slot);
            slot.0 < head.used && book.orders.restore_free(before, slot)
        });
        check(fit, "the free list names an order slot that is not free")
    })?;
    book.orders.restore_unused(last, head.used);
    Ok(())
}

/// True if any symbol's book is crossed in a phase that does not allow it.
fn is_crossed(book: &Book) -> bool {
    book.book_indices().any(|place| !book.may_be_crossed(place) && book.is_crossed(place))
}
