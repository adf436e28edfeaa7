//! The snapshot sections that version 5 of the rules adds. Most hold *work* that is left to later
//! records: unfinished mass cancels and phase changes, and the orders deferred behind them.
//!
//! ```text
//! SectionHead mass cancels  a MassCancel each, oldest first
//! SectionHead backlogs      a BacklogRow for each symbol that has one, in the order of the symbols
//! SectionHead deferrals     a Deferral for each deferred order, in the order of their rows
//! SectionHead listed        the symbols with work left, in the order in which it is resumed
//! SectionHead disowned      each account that a firm lost during its mass cancel, and that firm
//! SectionHead since         for each position, the last TrdMatchID before it was counted
//! SectionHead scoped        the scoped limits, ascending
//! SectionHead owed          after an id skip: the generations that each used slot must skip
//! ```
//!
//! Invariants: every order, symbol and session that a restored row names exists.

use crate::book::Book;
use crate::scheduler::backlog::{Backlog, CHANGES_MAX, Deferral};
use crate::scheduler::mass_cancel::{Cursor, MassCancel};
use crate::scheduler::work_budget::MASS_CANCELS_LISTED_MAX;
use crate::snapshot_section_codec::{Section, check, put_rows, take_rows};
use crate::tables::book_and_ladder_ids::BookIndex;
use crate::tables::id_gap::SKIPPED_MAX;
use crate::tables::orders::{Slot, flag};
use alloc::vec::Vec;
use gavel_contract::{BadState, StateSink, StateSource};
use gavel_types::{Account, FirmId, Price, ScopedLimits, SessionSlot};
use zerocopy::{FromBytes, FromZeros, Immutable, IntoBytes, TryFromBytes};

/// The largest serial number of a mass cancel or phase change to restore. No real log reaches it.
const SERIAL_MAX: u64 = 1 << 60;

/// The serial numbers of [`crate::scheduler::work_budget::Scheduler`], and the number of rows in
/// each section.
#[derive(Clone, Copy, Debug, FromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub(crate) struct WorkHead {
    serial: u64,
    served: u64,
    cancels: u32,
    backlogs: u32,
    pub(crate) deferred: u32,
    listed: u32,
    disowned: u32,
    /// The generations that every order slot has skipped.
    pub(crate) skipped: u32,
    scoped: u32,
    /// 1 if the snapshot has the sections of the ledger.
    pub(crate) has_ledger: u8,
    /// 1 if it has those of quotes/snapshot.rs.
    pub(crate) has_protections: u8,
    /// 1 if it has the section of recovery halts.
    pub(crate) has_recovery_halts: u8,
    /// 1 if it has the section of snapshot/market_state.rs.
    pub(crate) has_market_state: u8,
}

#[derive(Clone, Copy, Debug, TryFromBytes, IntoBytes, Immutable)]
#[repr(C)]
struct BacklogRow {
    backlog: Backlog,
    book: BookIndex,
    reserved: u32,
}

// These sizes are part of the format.
const _: () = assert!(size_of::<MassCancel>() == 88 && size_of::<BacklogRow>() == 600);

impl WorkHead {
    /// The head for `book`; `None` if its snapshot needs none of these sections.
    pub(crate) fn of(book: &Book) -> Option<Self> {
        let work = &book.scheduler;
        let has_since = book.risk.positions.list().iter().any(|it| it.since != 0);
        let skipped = book.orders.skipped();
        let scoped = book.risk.scoped.len() as u32;
        let has_ledger = u8::from(book.has_ledger());
        let has_protections = u8::from(book.protections.has_state());
        let has_recovery_halts = u8::from(book.recovery.is_any());
        let has_market_state = u8::from(book.has_market_state());
        let has_sections = skipped | scoped != 0
            || has_ledger | has_protections | has_recovery_halts | has_market_state != 0;
        (work.serial != 0 || work.is_pending() || has_since || has_sections).then(|| Self {
            serial: work.serial,
            served: work.served,
            cancels: work.cancels.len() as u32,
            backlogs: backlog_rows(book).count() as u32,
            deferred: deferred(book).count() as u32,
            listed: work.listed.len() as u32,
            disowned: work.disowned.len() as u32,
            skipped,
            scoped,
            has_ledger,
            has_protections,
            has_recovery_halts,
            has_market_state,
        })
    }

    pub(crate) fn save_sections(&self, book: &Book, out: &mut impl StateSink) {
        put_rows(out, Section::MassCancels, self.cancels, book.scheduler.cancels.iter().copied());
        put_rows(out, Section::Backlogs, self.backlogs, backlog_rows(book));
        let deferrals = deferred(book).map(|slot| book.deferral(slot).0);
        put_rows(out, Section::Deferrals, self.deferred, deferrals);
        put_rows(out, Section::Listed, self.listed, book.scheduler.listed.iter().copied());
        let disowned = book.scheduler.disowned.iter().map(|(account, firm)| [account.0, firm.0]);
        put_rows(out, Section::Disowned, self.disowned, disowned);
        let since = book.risk.positions.list().iter().map(|position| position.since);
        put_rows(out, Section::PositionsSince, since.len() as u32, since);
        put_rows(out, Section::Scoped, self.scoped, book.risk.scoped.iter().copied());
        if self.skipped > 0 {
            let owed = book.orders.owed();
            put_rows(out, Section::Owed, owed.len() as u32, owed.iter().copied());
        }
    }

    pub(crate) fn take(live_orders: u32, from: &mut impl StateSource) -> Result<Self, BadState> {
        let mut work = Self::new_zeroed();
        from.take(work.as_mut_bytes())?;
        let fits = work.served <= work.serial
            && work.serial <= SERIAL_MAX
            && work.cancels as usize <= MASS_CANCELS_LISTED_MAX
            && work.deferred <= live_orders
            && work.skipped <= SKIPPED_MAX
            && work.has_ledger | work.has_protections <= 1
            && work.has_recovery_halts | work.has_market_state <= 1;
        check(fits, "a counter is out of range").map(|()| work)
    }

    /// Reads the sections into `book`, whose orders must be restored already.
    pub(crate) fn take_sections(
        &self,
        book: &mut Book,
        from: &mut impl StateSource,
    ) -> Result<(), BadState> {
        let bad = BadState::new("the work that is left to later records is invalid");
        book.scheduler.serial = self.serial;
        book.scheduler.served = self.served;
        take_rows(
            from,
            Section::MassCancels,
            self.cancels,
            |rows: &[[u8; size_of::<MassCancel>()]]| {
                rows.iter().try_for_each(|row| {
                    let mass = MassCancel::try_read_from_bytes(row).ok();
                    mass.and_then(|mass| take_mass_cancel(book, mass)).ok_or(bad)
                })
            },
        )?;
        let mut next = 0;
        take_rows(
            from,
            Section::Backlogs,
            self.backlogs,
            |rows: &[[u8; size_of::<BacklogRow>()]]| {
                rows.iter().try_for_each(|row| {
                    let row =
                        BacklogRow::try_read_from_bytes(row).ok().filter(|it| it.book.0 >= next);
                    next = row.and_then(|row| take_backlog(book, row)).ok_or(bad)?.0 + 1;
                    Ok(())
                })
            },
        )?;
        let mut slots = deferred(book).collect::<Vec<Slot>>().into_iter();
        take_rows(from, Section::Deferrals, self.deferred, |rows: &[u64]| {
            rows.iter()
                .zip(slots.by_ref())
                .for_each(|(row, slot)| book.scheduler.deferrals[slot.index()] = *row);
            rows.iter().all(|row| Deferral(*row).after() <= self.serial).ok_or(bad)
        })?;
        take_rows(from, Section::Listed, self.listed, |rows: &[u32]| {
            rows.iter().try_for_each(|row| {
                let backlog = book.scheduler.backlogs[..book.books.len()].get_mut(*row as usize);
                backlog.filter(|it| !it.is_listed).ok_or(bad)?.is_listed = true;
                book.scheduler.listed.push_back(BookIndex(*row));
                Ok(())
            })
        })?;
        self.take_parties(book, from)?;
        take_scoped(book, self.scoped, from)?;
        if self.skipped > 0 { take_owed(book, from) } else { Ok(()) }
    }

    fn take_parties(&self, book: &mut Book, from: &mut impl StateSource) -> Result<(), BadState> {
        take_rows(from, Section::Disowned, self.disowned, |rows: &[[u32; 2]]| {
            rows.iter().try_for_each(|&[account, firm]| {
                let row = (Account(account), FirmId(firm));
                let before = book.scheduler.disowned.len();
                book.note_disowned(row.0, row.1);
                let is_next = book.scheduler.disowned.get(before) == Some(&row);
                check(is_next, "an account is not one that a firm has lost during its mass cancel")
            })
        })?;
        let positions = book.risk.positions.list_mut();
        let count = positions.len() as u32;
        let mut positions = positions.iter_mut();
        take_rows(from, Section::PositionsSince, count, |rows: &[u64]| {
            rows.iter().zip(positions.by_ref()).for_each(|(row, position)| position.since = *row);
            Ok(())
        })
    }
}

fn take_scoped(book: &mut Book, count: u32, from: &mut impl StateSource) -> Result<(), BadState> {
    let bad = BadState::new("the risk limits of a session or account are invalid");
    take_rows(from, Section::Scoped, count, |rows: &[[u8; size_of::<ScopedLimits>()]]| {
        rows.iter().try_for_each(|row| {
            let is_next = |it: &ScopedLimits| {
                book.risk.scoped.last().is_none_or(|last| last.key() < it.key())
                    && !it.is_unlimited()
                    && book.tracked(it.holder).is_some()
                    && count <= book.regime.limits.positions_max
            };
            let row = ScopedLimits::try_read_from_bytes(row).ok().filter(is_next).ok_or(bad)?;
            book.set_scoped(&row);
            Ok(())
        })
    })
}

fn take_owed(book: &mut Book, from: &mut impl StateSource) -> Result<(), BadState> {
    let used = book.orders.used();
    let mut slots = (0..used).map(Slot);
    take_rows(from, Section::Owed, used, |rows: &[u32]| {
        let mut pairs = rows.iter().zip(slots.by_ref());
        let fit = pairs.all(|(&row, slot)| book.orders.restore_owed(slot, row));
        check(fit, "a counter is out of range")
    })
}

fn deferred(book: &Book) -> impl Iterator<Item = Slot> + '_ {
    book.book_indices().flat_map(|place| book.deferred(place))
}

/// The backlogs that are not empty, as snapshot rows. Fields that are obsolete, or that follow from
/// other sections, are cleared.
fn backlog_rows(book: &Book) -> impl Iterator<Item = BacklogRow> + '_ {
    let cancels = &book.scheduler.cancels;
    let rows = book.book_indices().map(|place| {
        let mut backlog = *book.backlog(place);
        backlog.head = Slot::NIL;
        backlog.tail = Slot::NIL;
        backlog.is_listed = false;
        if cancels.front().is_none_or(|oldest| backlog.cleaned < oldest.serial) {
            backlog.cleaned = 0;
        }
        if cancels.binary_search_by_key(&backlog.cleaning, |mass| mass.serial).is_err() {
            backlog.cleaning = 0;
            backlog.cursor = Cursor::START;
        }
        BacklogRow { backlog, book: place, reserved: 0 }
    });
    rows.filter(|row| row.backlog != Backlog::EMPTY)
}

fn is_session_or_none(book: &Book, session: SessionSlot) -> bool {
    session == SessionSlot::NONE || session.0 < book.session_orders.sessions_max()
}

/// True if a mass cancel's saved progress is valid: `session` is in range, and `kept` is NIL or a
/// live order of that session in the symbol `within` (NONE for any).
fn is_walk(book: &Book, Cursor { session, kept }: Cursor, within: BookIndex) -> bool {
    let is_kept = || {
        let node = book.orders.node(kept);
        node.is_live()
            && node.order.session == session
            && [BookIndex::NONE, node.order.book].contains(&within)
    };
    session.0 < book.session_orders.sessions_max()
        && (kept == Slot::NIL || kept.0 < book.orders.capacity() && is_kept())
}

fn take_mass_cancel(book: &mut Book, mass: MassCancel) -> Option<()> {
    let before = book.scheduler.cancels.back().map_or(0, |it| it.serial);
    let is_sound = (before + 1..=book.scheduler.serial).contains(&mass.serial)
        && (mass.book == BookIndex::NONE || mass.book.index() < book.books.len())
        && is_session_or_none(book, mass.session)
        && is_session_or_none(book, mass.answer_to)
        && mass.affected <= book.orders.capacity()
        && is_walk(book, mass.cursor, mass.book);
    is_sound.then(|| {
        book.scheduler.has_cursors = true;
        book.scheduler.owe(mass.answer_to, 1);
        book.scheduler.cancels.push_back(mass);
    })
}

fn take_backlog(
    book: &mut Book,
    BacklogRow { mut backlog, book: place, .. }: BacklogRow,
) -> Option<BookIndex> {
    let symbol = book.books.get(place.index())?;
    let Backlog { head, tail, .. } = *book.backlog(place);
    let leaving = backlog.leaving;
    let parked = backlog.parked;
    let is_resting = |slot: Slot| {
        let node = (slot.0 < book.orders.capacity()).then(|| book.orders.node(slot));
        node.is_some_and(|node| node.is_at_level() && node.order.book == place)
    };
    // Check an uncross's price only while orders are left: an empty symbol may have been redefined.
    let is_priced = leaving.is_priced() && symbol.live > 0;
    let is_price = |price| price == Price::NULL || symbol.rules.is_legal_price(price);
    let is_aggressor = || !book.orders.order(head).is(flag::WAITS | flag::ALL_OR_NONE);
    let is_sound = usize::from(backlog.waiting_count) <= CHANGES_MAX
        && backlog.cleaned <= book.scheduler.serial
        && is_walk(book, backlog.cursor, place)
        && leaving.search.is_sound()
        && (leaving.at == Slot::NIL || is_resting(leaving.at))
        && (!is_priced || symbol.rules.is_legal_price(symbol.rules.price(leaving.ticks)))
        && (!parked.is_parked || head != Slot::NIL && is_aggressor() && is_price(parked.traded_at))
        && backlog.askers().all(|session| is_session_or_none(book, *session));
    is_sound.then(|| {
        backlog.askers().for_each(|session| book.scheduler.owe(*session, 1));
        backlog.head = head;
        backlog.tail = tail;
        backlog.is_listed = false;
        *book.scheduler.backlog_mut(place) = backlog;
        place
    })
}
