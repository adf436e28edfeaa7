//! Serialises a book.
//!
//! Inputs -> outputs: a book between two records -> the sections of mod.rs.
//! Limits: following a linked list is a chain of dependent cache misses. A million such reads were
//! measured at 190 ms, against 23 ms for independent reads, so [`LANES`] lists are followed in
//! parallel. A book is still slow to save if all its orders are in one queue and one session, or if
//! it has very many freed slots.

use super::{
    ExtraRow, FirmRow, FirmsHead, Head, Head2, OrderRow, PartyRow, PositionRow, SymbolRow,
    VERSION_WITH_WORK, planned,
};
use crate::book::Book;
use crate::risk::duplicate_orders::{Entry, Sender};
use crate::risk::positions::Position;
use crate::scheduler::snapshot::WorkHead;
use crate::snapshot_section_codec::{Section, put_rows};
use crate::tables::ended_orders::EndedRow;
use crate::tables::orders::{Slot, flag};
use alloc::vec;
use alloc::vec::Vec;
use gavel_contract::StateSink;
use gavel_types::{SessionSlot, StpInstruction};
use zerocopy::IntoBytes;

/// The number of lists followed in parallel: about as many reads as a CPU keeps in flight.
const LANES: usize = 16;

pub(crate) fn save(book: &Book, out: &mut impl StateSink) {
    assert!(book.is_between_records(), "the state is saved between records");
    let orders = &book.orders;
    let mut head = planned(book);
    head.used = orders.used();
    head.live = orders.live();
    head.freed = head.used - head.live - orders.retired();
    let counters = &book.counters;
    head.exec = counters.exec;
    head.trd_match = counters.trd_match;
    head.mass = counters.mass;
    let work = WorkHead::of(book);
    head.version = if work.is_some() { VERSION_WITH_WORK } else { head.version };
    out.put(head.as_bytes());
    let mut slots = vec![Slot(0); head.live as usize];
    follow(queues(book), |slot| orders.node(slot).next, &mut slots);
    let has_extra = |slot: &Slot| orders.order(*slot).is(flag::EXTRA);
    let parties = book.risk.sessions.iter().zip(0..);
    let sessions: Vec<PartyRow> = parties
        .filter(|(party, _)| party.is_somebody())
        .map(|(party, slot)| PartyRow::of(slot, party, book))
        .collect();
    let sessions_all = || (0..book.session_orders.sessions_max()).map(SessionSlot);
    let ended: usize = sessions_all().map(|session| book.ended.known(session).count()).sum();
    let forgetful = || sessions_all().filter(|&session| book.ended.has_forgotten(session));
    let head2 = Head2 {
        entries: book.entries,
        now: book.now.0,
        extras: slots.iter().filter(|slot| has_extra(slot)).count() as u32,
        sessions: sessions.len() as u32,
        accounts: book.risk.accounts.len() as u32,
        positions: book.risk.positions.list().len() as u32,
        is_armed: book.risk.is_armed.into(),
        is_venue_killed: book.risk.is_venue_killed.into(),
        is_venue_stopped: book.risk.is_venue_stopped.into(),
        has_firms: has_firms(book).into(),
        ended: ended as u32,
        forgetful: forgetful().count() as u32,
        recent: recent_rows(book).count() as u32,
    };
    out.put(head2.as_bytes());
    work.iter().for_each(|work| out.put(work.as_bytes()));

    save_symbols(book, out);
    save_slots(book, &head, out);
    let rows = slots.iter().map(|&slot| row_of(book, slot));
    put_rows(out, Section::Orders, head.live, rows);
    let extras = slots.iter().copied().filter(has_extra);
    let rows = extras.map(|slot| ExtraRow::of(slot, orders.extra(slot)));
    put_rows(out, Section::Extras, head2.extras, rows);
    let lists = sessions_all().map(|session| Chain {
        first: book.session_orders.first(session),
        count: book.session_orders.count(session),
    });
    follow(lists, |slot| book.session_orders.after(slot), &mut slots);
    put_rows(out, Section::Entered, head.live, slots.iter().map(|slot| slot.0));
    if book.has_ledger() {
        book.save_ledger(out);
    }
    put_rows(out, Section::Sessions, head2.sessions, sessions.into_iter());
    let accounts = book.risk.accounts.iter();
    let accounts = accounts.map(|(account, party)| PartyRow::of(account.0, party, book));
    put_rows(out, Section::Accounts, head2.accounts, accounts);
    if has_firms(book) {
        save_firms(book, out);
    }
    let positions = book.risk.positions.list().iter().map(position_row);
    put_rows(out, Section::Positions, head2.positions, positions);
    put_rows(out, Section::Ended, head2.ended, book.ended_rows());
    put_rows(out, Section::Forgetful, head2.forgetful, forgetful().map(|session| session.0));
    if head2.recent > 0 {
        put_rows(out, Section::Recent, head2.recent, recent_rows(book));
    }
    work.iter().for_each(|work| work.save_sections(book, out));
    if book.recovery.is_any() {
        book.save_recovery_halts(out);
    }
    if book.has_market_state() {
        book.save_market_state(out);
    }
    if book.protections.has_state() {
        book.protections.save(out);
    }
}

fn save_slots(book: &Book, head: &Head, out: &mut impl StateSink) {
    let generations = book.orders.nodes(head.used).iter().map(|node| node.generation);
    put_rows(out, Section::Generations, head.used, generations);
    // The free list continues with the never-used slots, which are not saved.
    let freed = book.orders.free_slots().take(head.freed as usize).map(|slot| slot.0);
    put_rows(out, Section::Freed, head.freed, freed);
}

fn save_symbols(book: &Book, out: &mut impl StateSink) {
    let rows =
        book.books.iter().map(|it| SymbolRow::of(it, book.reusable.is_delisted(it.rules.symbol)));
    put_rows(out, Section::Symbols, book.books.len() as u32, rows);
    let guards = book.books.iter().map(|it| it.guards).filter(|it| *it != <_>::default());
    if let count @ 1.. = guards.clone().count() {
        put_rows(out, Section::Guards, count as u32, guards);
    }
    let products =
        book.books.iter().map(|it| it.rules.product()).filter(|it| *it != <_>::default());
    if let count @ 1.. = products.clone().count() {
        put_rows(out, Section::Products, count as u32, products);
    }
}

/// The remembered orders that can still make a later one a duplicate.
fn recent_rows(book: &Book) -> impl Iterator<Item = Entry> + '_ {
    let rows = book.risk.recent.rows().filter(|(number, row)| {
        let party = Sender::of_word(row.sender).and_then(|sender| book.risk.party_of(sender));
        party.is_some_and(|it| {
            *number > it.limited_after && book.now.since(row.at) < it.duplicate_ns()
        })
    });
    rows.map(|(_, row)| row)
}

fn firm_rows(book: &Book) -> impl Iterator<Item = FirmRow> + '_ {
    let firms = (0..).zip(&book.risk.firms.list);
    let firms = firms.filter(|(_, firm)| firm.is_tracked || firm.stp != StpInstruction::Default);
    firms.map(|(id, firm)| FirmRow::of(id, firm, book))
}

/// False if the sections of firms would say nothing. The state is then one that builds without
/// firms can read.
fn has_firms(book: &Book) -> bool {
    let has_since = book.risk.accounts.iter().any(|(_, party)| party.since != 0);
    has_since || book.risk.firms.owned > 0 || firm_rows(book).next().is_some()
}

fn save_firms(book: &Book, out: &mut impl StateSink) {
    let accounts = &book.risk.accounts;
    let firms = &book.risk.firms;
    let head = FirmsHead { firms: firm_rows(book).count() as u32, owners: firms.owned };
    out.put(head.as_bytes());
    put_rows(out, Section::Since, accounts.len() as u32, accounts.iter().map(|(_, it)| it.since));
    put_rows(out, Section::Firms, head.firms, firm_rows(book));
    put_rows(out, Section::Owners, head.owners, firms.owners().into_iter());
}

impl Book {
    /// The order history of all sessions: by session, then oldest first.
    pub(crate) fn ended_rows(&self) -> impl Iterator<Item = EndedRow> + '_ {
        (0..self.session_orders.sessions_max()).map(SessionSlot).flat_map(|session| {
            let row = move |&order| EndedRow { session, reserved: 0, order };
            self.ended.known(session).map(row)
        })
    }
}

fn position_row(position: &Position) -> PositionRow {
    PositionRow {
        account: position.account.0,
        place: position.book.0,
        net_low: position.net as u64,
        net_high: (position.net >> 64) as i64,
    }
}

/// The queues of all levels, and then those of deferred orders.
fn queues(book: &Book) -> impl Iterator<Item = Chain> + '_ {
    let ladders = book.books.iter().flat_map(|book| book.ladders.iter());
    ladders
        .flat_map(|ladder| ladder.levels(&book.pages))
        .map(|id| book.levels.level(id))
        .map(|level| Chain { first: level.head, count: level.count })
        .chain(book.book_indices().map(|place| Chain {
            first: book.backlog(place).head,
            count: book.deferred(place).count() as u32,
        }))
}

fn row_of(book: &Book, slot: Slot) -> OrderRow {
    let order = book.orders.order(slot);
    OrderRow {
        cl_ord_id: order.cl_ord_id,
        price: order.price,
        qty: order.qty,
        leaves: order.leaves,
        session: order.session,
        account: order.account,
        symbol: book.books[order.book.index()].rules.symbol,
        slot: slot.0,
        side: order.side.code(),
        time_in_force: order.time_in_force.code(),
        flags: order.flags & !flag::RISK_TRACKED,
        stp: order.stp.code(),
        entered: book.session_orders.entered(slot),
    }
}

/// A linked list of orders: a level's queue or a session's list.
struct Chain {
    first: Slot,
    count: u32,
}

/// A cursor in a chain: the current slot, its index in the output, and the remaining length.
#[derive(Clone, Copy)]
struct Lane {
    slot: Slot,
    at: usize,
    left: u32,
}

/// Puts the slots of all chains into `slots`, which they fill, one chain after the other.
fn follow(
    mut chains: impl Iterator<Item = Chain>,
    next: impl Fn(Slot) -> Slot,
    slots: &mut [Slot],
) {
    let mut lanes = [Lane { slot: Slot(0), at: 0, left: 0 }; LANES];
    let mut begun = 0;
    let mut done = 0;
    while done < slots.len() {
        for lane in &mut lanes {
            while lane.left == 0 && begun < slots.len() {
                let chain = chains.next().expect("every live order is in a chain");
                *lane = Lane { slot: chain.first, at: begun, left: chain.count };
                begun += chain.count as usize;
            }
            if lane.left > 0 {
                slots[lane.at] = lane.slot;
                lane.slot = next(lane.slot);
                lane.at += 1;
                lane.left -= 1;
                done += 1;
            }
        }
    }
    assert!(begun == done, "every live order is in one chain");
}
