//! Market-maker protection and a firm's own kill switch, in the naive book.
//!
//! Invariants: an account is listed only while it has a window or is tripped. A tripped account
//! has no counted fills. Every sum is computed anew from the groups of fills.
//! Source: RULES.md, "Protection".

use super::mass_cancel::{MASS_CANCELS_MAX, MassCancel, OrderKinds};
use super::order::Order;
use super::{ReferenceBook, ensure};
use alloc::vec::Vec;
use gavel_contract::{Additions, StateSink};
use gavel_types::limits::PROTECTIONS_MAX;
use gavel_types::{
    Account, AccountRange, CancelReason, Feature, FirmId, KillSwitch, MassActionResponse, Nanos,
    ProtectionAction, ProtectionLimits, ProtectionReport, ProtectionRequest, Report, SessionSlot,
    Side, SteeringResult as No, TripCause,
};
use zerocopy::IntoBytes;

/// The decimals with which quantities are counted.
const SCALE: u8 = 18;

/// From this many groups on, fills of different instants may share one.
const EXACT_GROUPS_MAX: u64 = 64;

/// An account's protection.
#[derive(Clone, Debug)]
pub(super) struct Protection {
    of_firm: ProtectionLimits,
    of_venue: ProtectionLimits,
    /// The number of the latest trip; 0 if there was none.
    trip: u32,
    cause: TripCause,
    /// The fills that count for the limits in force.
    fills: CountedFills,
    /// The fills that count for the venue's limits alone.
    venue_fills: CountedFills,
}

/// The fills of one window, oldest first.
#[derive(Clone, Debug, Default)]
struct CountedFills {
    groups: Vec<FillGroup>,
}

/// Fills that age together.
#[derive(Clone, Copy, Debug)]
struct FillGroup {
    bought: u128,
    sold: u128,
    count: u64,
    newest: Nanos,
}

impl Protection {
    fn none() -> Self {
        Self {
            of_firm: ProtectionLimits::default(),
            of_venue: ProtectionLimits::default(),
            trip: 0,
            cause: TripCause::None,
            fills: CountedFills::default(),
            venue_fills: CountedFills::default(),
        }
    }

    /// "Of each limit the lower holds, and of the windows the longer; 0 is none."
    fn limits(&self) -> ProtectionLimits {
        let Self { of_firm, of_venue, .. } = self;
        ProtectionLimits {
            volume_max: lower([of_firm.volume_max, of_venue.volume_max]),
            net_max: lower([of_firm.net_max, of_venue.net_max]),
            fills_max: lower([of_firm.fills_max, of_venue.fills_max]),
            window_ms: of_firm.window_ms.max(of_venue.window_ms),
        }
    }
}

impl CountedFills {
    /// Forgets the fills that are too old, and adds one.
    fn count(&mut self, mut fill: FillGroup, window_ms: u32) {
        if window_ms == 0 {
            return;
        }
        let now = fill.newest;
        let window_ns = u64::from(window_ms) * 1_000_000;
        self.groups.retain(|it| now.since(it.newest) < window_ns);
        let is_crowded = self.groups.len() as u64 >= EXACT_GROUPS_MAX;
        let part_ns = if is_crowded { window_ns.div_ceil(EXACT_GROUPS_MAX) } else { 1 };
        if let Some(last) = self.groups.pop_if(|it| it.newest.0 / part_ns == now.0 / part_ns) {
            fill.bought += last.bought;
            fill.sold += last.sold;
            fill.count += last.count;
        }
        self.groups.push(fill);
    }

    /// The first limit that the counted fills have reached.
    fn reached(&self, limits: ProtectionLimits) -> Option<TripCause> {
        let bought: u128 = self.groups.iter().map(|it| it.bought).sum();
        let sold: u128 = self.groups.iter().map(|it| it.sold).sum();
        let fills: u64 = self.groups.iter().map(|it| it.count).sum();
        let millionth = 10_u128.pow((SCALE - ProtectionLimits::SCALE).into());
        let table = [
            (TripCause::Volume, bought + sold, u128::from(limits.volume_max) * millionth),
            (TripCause::Net, bought.abs_diff(sold), u128::from(limits.net_max) * millionth),
            (TripCause::Fills, fills.into(), limits.fills_max.into()),
        ];
        let row = table.into_iter().find(|(_, counted, most)| *most != 0 && counted >= most);
        row.map(|(cause, ..)| cause)
    }
}

/// The lower of two limits, of which 0 is none.
fn lower<T: Copy + Default + Ord>(both: [T; 2]) -> T {
    both.into_iter().filter(|it| *it != T::default()).min().unwrap_or_default()
}

impl ReferenceBook {
    pub(super) fn protection_of(&self, account: Account) -> ProtectionReport {
        let unprotected = ProtectionReport::unprotected(account);
        self.protections.get(&account).map_or(unprotected, |it| ProtectionReport {
            limits: it.limits(),
            of_venue: it.of_venue,
            trip: it.trip,
            cause: it.cause,
            ..unprotected
        })
    }

    pub(super) fn is_tripped(&self, account: Account) -> bool {
        self.protection_of(account).is_tripped()
    }

    /// Counts a fill for the order's account, and trips its protection at a limit.
    pub(super) fn count_for_protection(&mut self, order: &Order, qty: u64) {
        let scale = self.symbol(order.symbol).terms.qty_scale;
        let units = u128::from(qty) * 10_u128.pow((SCALE - scale).into());
        let counts = order.is_protected && !self.is_tripped(order.account) && !self.is_trial;
        let Some(protection) = self.protections.get_mut(&order.account).filter(|_| counts) else {
            return;
        };
        let fill = FillGroup {
            bought: if order.side == Side::Buy { units } else { 0 },
            sold: if order.side == Side::Sell { units } else { 0 },
            count: 1,
            newest: self.now,
        };
        let limits = protection.limits();
        let Protection { of_venue, fills, venue_fills, .. } = protection;
        fills.count(fill, limits.window_ms);
        venue_fills.count(fill, of_venue.window_ms);
        let Some(cause) = fills.reached(limits).or(venue_fills.reached(*of_venue)) else {
            return;
        };
        fills.groups.clear();
        venue_fills.groups.clear();
        protection.cause = cause;
        if protection.trip == 0 {
            protection.trip = self.last_dropped_trip;
        }
        protection.trip += 1;
        let serial = self.next_serial();
        self.work.cancels.push(MassCancel {
            account: Some(order.account),
            kinds: OrderKinds::Protected,
            serial,
            answer_to: order.session,
            ..MassCancel::of_all(CancelReason::Killed)
        });
    }

    /// The serial number of the mass cancel of the trip that this aggressor's account is in.
    pub(super) fn trip_that_condemns(&self, order: &Order) -> Option<u64> {
        let is_meant = |it: &&MassCancel| {
            it.kinds == OrderKinds::Protected && it.account == Some(order.account)
        };
        let newest = self.work.cancels.iter().rfind(is_meant)?;
        (order.is_protected && self.is_tripped(order.account)).then_some(newest.serial)
    }

    /// Answers the mass cancel of a trip.
    pub(super) fn report_trip(&mut self, mass: &MassCancel) {
        let account = mass.account.expect("a trip is that of an account");
        let body = ProtectionReport { canceled: mass.affected, ..self.protection_of(account) };
        if mass.answer_to != SessionSlot::NONE {
            self.pending.push_back(Report::protection(self.stamp, mass.answer_to, &body));
        }
    }

    pub(super) fn protection_request(&mut self, session: SessionSlot, asked: &ProtectionRequest) {
        let result = match asked.action {
            _ if asked.account == Account(0) => Err(No::ValueIncorrect),
            ProtectionAction::Set => self.set_firm_limits(asked.account, asked.limits),
            ProtectionAction::Reset => self.reset(asked.account, asked.trip),
            _ => Ok(()),
        };
        let body = ProtectionReport {
            request_id: asked.request_id,
            result: result.err().unwrap_or(No::Done),
            ..self.protection_of(asked.account)
        };
        self.pending.push_back(Report::protection(self.stamp, session, &body));
    }

    fn set_firm_limits(&mut self, account: Account, limits: ProtectionLimits) -> Result<(), No> {
        let of_venue = self.protection_of(account).of_venue;
        let pairs = [
            (limits.volume_max, of_venue.volume_max),
            (limits.net_max, of_venue.net_max),
            (limits.fills_max.into(), of_venue.fills_max.into()),
        ];
        let is_looser = pairs.iter().any(|(own, most)| *most != 0 && own > most)
            || limits.window_ms != 0 && limits.window_ms < of_venue.window_ms;
        ensure(limits.are_valid() && !is_looser, No::ValueIncorrect)?;
        if self.adds_account(account, &limits) {
            let of_same_firm = self.protections.iter().filter(|(other, it)| {
                self.firm(**other) == self.firm(account) && it.of_firm.window_ms != 0
            });
            ensure(of_same_firm.count() < self.protections_max().div_ceil(4), No::NoRoom)?;
            ensure(self.protections.len() < self.protections_max(), No::NoRoom)?;
        }
        self.change_protection(account, |it| it.of_firm = limits);
        Ok(())
    }

    fn reset(&mut self, account: Account, trip: u32) -> Result<(), No> {
        let state = self.protection_of(account);
        ensure((1..=state.trip).contains(&trip), No::ValueIncorrect)?;
        if state.is_tripped() && trip == state.trip {
            ensure(self.work.cancels.len() < MASS_CANCELS_MAX, No::NoRoom)?;
            self.change_protection(account, |it| it.cause = TripCause::None);
        }
        Ok(())
    }

    pub(super) fn check_venue_limits(
        &self,
        account: Account,
        limits: &ProtectionLimits,
        more: &mut Additions,
    ) -> Result<(), No> {
        let is_correct = self.has(Feature::Quotes) && account != Account(0) && limits.are_valid();
        ensure(is_correct, No::ValueIncorrect)?;
        if !self.adds_account(account, limits) {
            return Ok(());
        }
        more.protections += 1;
        let needed = self.protections.len() + more.protections as usize;
        ensure(needed <= self.protections_max(), No::NoRoom)
    }

    pub(super) fn set_venue_limits(&mut self, account: Account, limits: ProtectionLimits) {
        self.change_protection(account, |it| it.of_venue = limits);
    }

    /// "The accounts of a firm that leaves lose their limits."
    pub(super) fn end_protections(&mut self, range: AccountRange) {
        for account in self.protections.clone().into_keys().filter(|it| range.contains(*it)) {
            self.change_protection(account, |it| {
                it.of_firm = ProtectionLimits::default();
                it.of_venue = ProtectionLimits::default();
            });
        }
    }

    fn adds_account(&self, account: Account, limits: &ProtectionLimits) -> bool {
        limits.window_ms != 0 && !self.protections.contains_key(&account)
    }

    fn protections_max(&self) -> usize {
        self.plan.accounts_max.min(PROTECTIONS_MAX) as usize
    }

    /// "A change of a window forgets the fills that it has counted. An account keeps its protection
    /// while it has a window or is tripped."
    fn change_protection(&mut self, account: Account, change: impl FnOnce(&mut Protection)) {
        let mut protection = self.protections.remove(&account).unwrap_or_else(Protection::none);
        let former_ms = protection.limits().window_ms;
        let venues_former_ms = protection.of_venue.window_ms;
        change(&mut protection);
        let window_ms = protection.limits().window_ms;
        if window_ms != former_ms {
            protection.fills.groups.clear();
        }
        if protection.of_venue.window_ms != venues_former_ms {
            protection.venue_fills.groups.clear();
        }
        if window_ms != 0 || protection.cause != TripCause::None {
            self.protections.insert(account, protection);
        } else {
            self.last_dropped_trip = self.last_dropped_trip.max(protection.trip);
        }
    }

    pub(super) fn show_protections(&self, out: &mut impl StateSink) {
        for (&account, protection) in &self.protections {
            out.put(self.protection_of(account).as_bytes());
            for group in protection.fills.groups.iter().chain(&protection.venue_fills.groups) {
                out.put(&group.bought.to_le_bytes());
                out.put(&group.sold.to_le_bytes());
                out.put(&group.count.to_le_bytes());
                out.put(&group.newest.0.to_le_bytes());
            }
        }
        if self.last_dropped_trip != 0 {
            out.put(&self.last_dropped_trip.to_le_bytes());
        }
    }

    /// Turns the kill switch of the session's firm on or off.
    pub(super) fn switch_firm(&mut self, session: SessionSlot, asked: &KillSwitch) {
        let participant = self.participant(session);
        let firm = FirmId(participant.firm as u32);
        let mass = MassCancel {
            participant: Some(participant),
            request_id: asked.request_id,
            answer_to: session,
            ..MassCancel::of_all(CancelReason::MassAction)
        };
        if firm == FirmId::NONE {
            return self.answer_without_reason(&mass, MassActionResponse::Rejected);
        }
        if asked.is_on {
            self.track_firm(firm);
        }
        if let Some(party) = self.firms.get_mut(&firm) {
            party.is_killed_by_firm = asked.is_on;
        }
        match asked.is_on {
            true => self.begin_mass_cancel(mass),
            false => self.answer_without_reason(&mass, MassActionResponse::Completed),
        }
    }
}
