//! Market-maker protection: limits on how much of an account's quotes may trade in a short time.
//!
//! Inputs -> outputs: the fills of protected orders -> a *trip*, which begins a mass cancel of
//! them; [`ProtectionRequest`] -> [`ProtectionReport`].
//! Invariants: a trip condemns the orders at once, so no later order trades with them.
//! Limits: [`PROTECTIONS_MAX`] accounts, or `accounts_max` if that is less.
//! Source: RULES.md, *Protection*.

use super::fill_window::{self, FillWindow, Fills};
use crate::book::{Book, Step};
use crate::quotes::protected_orders::Protected;
use crate::reports::Emit;
use crate::scheduler::mass_cancel::MassCancel;
use crate::scheduler::work_budget::MASS_CANCELS_MAX;
use crate::tables::orders::Slot;
use alloc::vec::Vec;
use gavel_contract::{Additions, Outbox};
use gavel_types::limits::PROTECTIONS_MAX;
use gavel_types::{
    Account, AccountRange, Feature, ProtectionAction, ProtectionLimits, ProtectionReport,
    ProtectionRequest, Qty, Report, SessionSlot, SteeringResult as No, TripCause, VenueLimits,
};

/// A firm may set limits for at most one in this many of the accounts that there is room for.
const FIRM_SHARE: usize = 4;

#[derive(Debug)]
pub(super) struct Protection {
    pub(super) account: Account,
    pub(super) of_venue: ProtectionLimits,
    pub(super) of_firm: ProtectionLimits,
    /// The number of the latest trip.
    pub(super) trip: u32,
    pub(super) cause: TripCause,
    /// The fills that count for each of [`Self::both_limits`].
    pub(super) windows: [FillWindow; 2],
}

/// The lower of two limits, where 0 is none.
fn tighter<T: Ord + Default + Copy>(a: T, b: T) -> T {
    [a, b].into_iter().filter(|it| *it != T::default()).min().unwrap_or_default()
}

/// True if a firm's limits are nowhere looser than the venue's.
fn is_within(own: &ProtectionLimits, venue: &ProtectionLimits) -> bool {
    let fits = |own: u64, most: u64| most == 0 || own <= most;
    fits(own.volume_max, venue.volume_max)
        && fits(own.net_max, venue.net_max)
        && fits(own.fills_max.into(), venue.fills_max.into())
        && (own.window_ms == 0 || own.window_ms >= venue.window_ms)
}

/// The first limit that the fills of a window have reached.
fn reached(limits: &ProtectionLimits, sum: &Fills) -> TripCause {
    const UNIT: u128 = 10_u128.pow((fill_window::SCALE - ProtectionLimits::SCALE) as u32);
    let reaches = |value: u128, limit: u128| limit != 0 && value >= limit;
    if reaches(sum.volume(), UNIT * u128::from(limits.volume_max)) {
        TripCause::Volume
    } else if reaches(sum.net(), UNIT * u128::from(limits.net_max)) {
        TripCause::Net
    } else if reaches(sum.count.into(), limits.fills_max.into()) {
        TripCause::Fills
    } else {
        TripCause::None
    }
}

impl Protection {
    fn limits(&self) -> ProtectionLimits {
        let Self { of_venue, of_firm, .. } = self;
        ProtectionLimits {
            volume_max: tighter(of_venue.volume_max, of_firm.volume_max),
            net_max: tighter(of_venue.net_max, of_firm.net_max),
            fills_max: tighter(of_venue.fills_max, of_firm.fills_max),
            window_ms: of_venue.window_ms.max(of_firm.window_ms),
        }
    }

    /// The limits in force, and the venue's alone. The firm can neither lengthen nor restart the
    /// window of the second, so it cannot loosen what the venue has set.
    fn both_limits(&self) -> [ProtectionLimits; 2] {
        [self.limits(), self.of_venue]
    }

    pub(super) fn is_needed(&self) -> bool {
        self.limits().window_ms != 0 || self.cause != TripCause::None
    }

    fn report(&self) -> ProtectionReport {
        let Self { account, of_venue, trip, cause, .. } = *self;
        let limits = self.limits();
        ProtectionReport { limits, of_venue, trip, cause, ..ProtectionReport::unprotected(account) }
    }

    /// Counts a fill. True if that trips the protection, with a number above `last_dropped_trip`.
    fn count(&mut self, fill: Fills, last_dropped_trip: u32) -> bool {
        if self.cause != TripCause::None {
            return false;
        }
        for (limits, window) in self.both_limits().iter().zip(&mut self.windows) {
            if limits.window_ms != 0 && self.cause == TripCause::None {
                let sum = window.count(fill, u64::from(limits.window_ms) * 1_000_000);
                self.cause = reached(limits, &sum);
            }
        }
        if self.cause == TripCause::None {
            return false;
        }
        let last = if self.trip == 0 { last_dropped_trip } else { self.trip };
        self.trip = last.checked_add(1).unwrap_or(1);
        self.windows.iter_mut().for_each(FillWindow::clear);
        true
    }
}

/// The protections of all accounts.
#[derive(Debug)]
pub(crate) struct Protections {
    /// Ascending by account.
    pub(super) list: Vec<Protection>,
    /// The empty windows that further accounts get.
    pub(super) spare: Vec<[FillWindow; 2]>,
    /// The highest trip number of the accounts that have lost their protection. A first trip gets
    /// a higher one, so that the reset of an earlier trip cannot end it.
    pub(super) last_dropped_trip: u32,
}

fn room(limits: &VenueLimits) -> usize {
    limits.accounts_max.min(PROTECTIONS_MAX) as usize
}

impl Protections {
    pub(crate) fn new(limits: &VenueLimits) -> Self {
        let spare = (0..room(limits)).map(|_| [FillWindow::new(), FillWindow::new()]).collect();
        Self { list: Vec::with_capacity(room(limits)), spare, last_dropped_trip: 0 }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// False if a snapshot needs no section for protection.
    pub(crate) fn has_state(&self) -> bool {
        !self.is_empty() || self.last_dropped_trip != 0
    }

    fn place(&self, account: Account) -> Result<usize, usize> {
        self.list.binary_search_by_key(&account, |it| it.account)
    }

    fn find(&self, account: Account) -> Option<&Protection> {
        self.place(account).ok().map(|at| &self.list[at])
    }

    pub(crate) fn has_limits(&self, account: Account) -> bool {
        self.find(account).is_some_and(|it| it.limits().window_ms != 0)
    }

    pub(crate) fn is_tripped(&self, account: Account) -> bool {
        self.find(account).is_some_and(|it| it.cause != TripCause::None)
    }

    pub(crate) fn report(&self, account: Account) -> ProtectionReport {
        self.find(account).map_or(ProtectionReport::unprotected(account), Protection::report)
    }

    /// The state of each account that has protection, ascending.
    pub(crate) fn reports(&self) -> impl Iterator<Item = ProtectionReport> {
        self.list.iter().map(Protection::report)
    }

    /// Changes an account's protection. The caller has checked that there is room for a new one.
    fn change(&mut self, account: Account, change: impl FnOnce(&mut Protection)) {
        let at = match self.place(account) {
            Ok(at) => at,
            Err(at) => {
                let Some(windows) = self.spare.pop() else { return };
                let none = ProtectionLimits::default();
                let cause = TripCause::None;
                let new =
                    Protection { account, of_venue: none, of_firm: none, trip: 0, cause, windows };
                self.list.insert(at, new);
                at
            }
        };
        let protection = &mut self.list[at];
        let former = protection.both_limits();
        change(protection);
        let pairs = former.into_iter().zip(protection.both_limits());
        for ((former, limits), window) in pairs.zip(&mut protection.windows) {
            if limits.window_ms != former.window_ms {
                window.clear();
            }
        }
        if !protection.is_needed() {
            self.last_dropped_trip = self.last_dropped_trip.max(protection.trip);
            self.spare.push(self.list.remove(at).windows);
        }
    }

    /// Removes the limits of accounts whose firm has left the venue.
    pub(crate) fn close(&mut self, range: AccountRange) {
        let first = self.list.partition_point(|it| it.account < range.first);
        for at in (first..self.list.partition_point(|it| it.account <= range.last)).rev() {
            self.change(self.list[at].account, |it| {
                it.of_venue = ProtectionLimits::default();
                it.of_firm = ProtectionLimits::default();
            });
        }
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        let window_bytes = size_of::<FillWindow>() + fill_window::ROWS_MAX * size_of::<Fills>();
        self.list.capacity() * (size_of::<Protection>() + 2 * window_bytes)
    }
}

impl Book {
    /// The state of one of the accounts that have market-maker protection, in ascending order.
    #[must_use]
    pub fn nth_protection(&self, nth: usize) -> Option<ProtectionReport> {
        self.protections.list.get(nth).map(Protection::report)
    }

    /// The `nth` for which [`Self::nth_protection`] gives this account's.
    #[must_use]
    pub fn protection_rank(&self, account: Account) -> Option<usize> {
        self.protections.place(account).ok()
    }

    /// The number of live quotes and protected orders.
    #[must_use]
    pub fn protected_orders(&self) -> u32 {
        self.protected.count(SessionSlot::NONE)
    }

    /// Counts the two fills of a trade, as far as their orders are protected.
    #[cold]
    pub(crate) fn count_protected_fills(&mut self, traders: [Slot; 2], qty: Qty) {
        for slot in traders {
            let order = *self.orders.order(slot);
            let is_protected = self.protected_as(slot) != Protected::No;
            let Some(at) = self.protections.place(order.account).ok().filter(|_| is_protected)
            else {
                continue;
            };
            let qty_scale = self.books[order.book.index()].rules.qty_scale;
            let fill = Fills::one(order.side, qty, qty_scale, self.now);
            let Protections { list, last_dropped_trip, .. } = &mut self.protections;
            if list[at].count(fill, *last_dropped_trip) {
                self.queue_mass_cancel(MassCancel::of_trip(order.account, order.session));
            }
        }
    }

    /// True if the order is protected, and its account's protection has tripped.
    pub(crate) fn is_tripped(&self, slot: Slot) -> bool {
        self.protected_as(slot) != Protected::No
            && self.protections.is_tripped(self.orders.order(slot).account)
    }

    /// Tells a session that a trip has cancelled this many of an account's orders.
    pub(crate) fn report_trip(
        &self,
        session: SessionSlot,
        account: Account,
        canceled: u32,
        emit: &mut Emit<'_, impl Outbox>,
    ) {
        if session != SessionSlot::NONE {
            let report = ProtectionReport { canceled, ..self.protections.report(account) };
            emit.push(Report::protection(emit.stamp(), session, &report));
        }
    }

    pub(crate) fn ask_protection(
        &mut self,
        session: SessionSlot,
        asked: &ProtectionRequest,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let ProtectionRequest { request_id, account, .. } = *asked;
        let outcome = match asked.action {
            _ if account == Account(0) => Err(No::ValueIncorrect),
            ProtectionAction::Set => self.set_firms_protection(account, asked.limits),
            ProtectionAction::Reset => self.reset_protection(account, asked.trip),
            _ => Ok(()),
        };
        let result = outcome.err().unwrap_or(No::Done);
        let report = ProtectionReport { request_id, result, ..self.protections.report(account) };
        emit.push(Report::protection(emit.stamp(), session, &report));
        Step::Done
    }

    fn set_firms_protection(
        &mut self,
        account: Account,
        asked: ProtectionLimits,
    ) -> Result<(), No> {
        let known = self.protections.find(account);
        if !asked.are_valid() || known.is_some_and(|it| !is_within(&asked, &it.of_venue)) {
            return Err(No::ValueIncorrect);
        }
        if known.is_none() && asked.window_ms != 0 {
            let list = &self.protections.list;
            let firm = self.risk.firms.of(account);
            let is_own = |it: &&Protection| {
                it.of_firm.window_ms != 0 && self.risk.firms.of(it.account) == firm
            };
            let room = room(&self.regime.limits);
            self.note_effort(list.len() as u64);
            if list.len() >= room || list.iter().filter(is_own).count() >= room.div_ceil(FIRM_SHARE)
            {
                return Err(No::NoRoom);
            }
        }
        self.protections.change(account, |it| it.of_firm = asked);
        Ok(())
    }

    fn reset_protection(&mut self, account: Account, trip: u32) -> Result<(), No> {
        let state = self.protections.report(account);
        if !(1..=state.trip).contains(&trip) {
            return Err(No::ValueIncorrect);
        }
        if trip < state.trip || !state.is_tripped() {
            return Ok(());
        }
        // A trip cannot be refused, so the list of mass cancels has room for one of each account.
        if self.scheduler.mass_cancels().len() >= MASS_CANCELS_MAX {
            return Err(No::NoRoom);
        }
        self.protections.change(account, |it| it.cause = TripCause::None);
        Ok(())
    }

    /// Checks the venue's limits of an account, and reserves a place for it if it needs one.
    pub(crate) fn vet_protection(
        &self,
        account: Account,
        limits: &ProtectionLimits,
        additions: &mut Additions,
    ) -> Result<(), No> {
        if !self.has(Feature::Quotes) || account == Account(0) || !limits.are_valid() {
            return Err(No::ValueIncorrect);
        }
        if limits.window_ms == 0 || self.protections.find(account).is_some() {
            return Ok(());
        }
        additions.protections += 1;
        let needed = self.protections.list.len() + additions.protections as usize;
        if needed <= room(&self.regime.limits) { Ok(()) } else { Err(No::NoRoom) }
    }

    pub(crate) fn set_venues_protection(&mut self, account: Account, limits: ProtectionLimits) {
        self.protections.change(account, |it| it.of_venue = limits);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_fixtures::plan;
    use alloc::vec::Vec;
    use gavel_contract::{Machine, QuoteMachine};
    use gavel_types::*;

    #[test]
    fn a_trip_finds_room_in_a_full_list_of_mass_cancels_and_its_reset_waits() {
        let account = Account(7);
        let mut book = Book::new(&plan(8));
        let mut index = 0;
        let mut apply = |book: &mut Book, command| {
            index += 1;
            let stamp = Stamp { index: Index(index), term: Term(1), time: Nanos(1) };
            book.apply_whole(&LogRecord { stamp, command }, &mut Vec::<Report>::new());
        };
        let limits = ProtectionLimits { fills_max: 1, window_ms: 1, ..Default::default() };
        book.set_venues_protection(account, limits);
        let ask = NewOrder::limit(ClOrdId(1), SymbolId(1), Side::Sell, Qty(2), Price(100));
        let ask = NewOrder { account, exec_inst: exec_inst::PROTECTED, ..ask };
        apply(&mut book, Command::new_order(SessionSlot(0), SeqNo(1), &ask));
        let idle = MassCancel::of_session(SessionSlot(1), CancelReason::CancelOnDisconnect);
        (0..MASS_CANCELS_MAX).for_each(|_| book.queue_mass_cancel(idle));
        let room = book.scheduler.mass_cancels().capacity();

        let ask = book.cl_ord_ids.find(&book.orders, SessionSlot(0), ClOrdId(1)).unwrap();
        book.count_protected_fills([ask, ask], Qty(1));
        assert!(book.protection(account).is_tripped());
        assert_eq!(book.scheduler.mass_cancels().len(), MASS_CANCELS_MAX + 1);
        assert_eq!(book.scheduler.mass_cancels().capacity(), room);
        assert_eq!(book.reset_protection(account, 1), Err(No::NoRoom));
        while book.due() == Nanos(0) {
            apply(&mut book, Command::tick());
        }
        assert_eq!((book.protected_orders(), book.reset_protection(account, 1)), (0, Ok(())));
    }
}
