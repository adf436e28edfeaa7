//! Finds the orders that a change would trade or cancel on the side, and asks for consent to that.
//!
//! Inputs -> outputs: a plan and the book -> a sentence with each number of orders, or a refusal.
//! Limits: an order that arrives between the count and the commit is not counted.

use super::affected_balances::{HandOver, check_unused};
use super::instruments::RESTING;
use super::{EntryLocation, Plan, Planner, would_cancel};
use crate::firm_accounts::overlapping;
use crate::phase_effects::{
    PhaseEffects, REST_IS_CANCELLED, cancels_beyond_ranges, ending_auction_orders,
    orders_beyond_ranges, orders_in_uncross,
};
use gavel_api::Problem;
use gavel_book::{Book, SymbolSettings};
use gavel_config::InvalidField;
use gavel_session::reference_data::Draft;
use gavel_types::limits::PRE_CANCELS_MAX;
use gavel_types::{
    Account, AccountRange, AssetId, KillScope, OperatorAction, Ranges, RiskLimits, SetBands,
    SymbolId, TradingPhase,
};
use std::collections::BTreeSet;

#[derive(Clone, Debug)]
pub(super) enum Effect {
    /// Orders beyond these bands and ranges are cancelled, as in this phase.
    Bands(SetBands, Ranges, TradingPhase),
    /// Orders beyond the ranges are cancelled as continuous trading begins, or as it gets this
    /// reference price.
    BeyondRanges(SymbolId, Option<gavel_types::Price>),
    /// Orders that this definition and product do not allow are cancelled.
    InvalidOrders(Box<SymbolSettings>),
    /// The orders of these sorted accounts are cancelled by a step that is drafted already.
    Cancel(Vec<AccountRange>),
    /// With `cancels_rest`, the orders that it leaves beyond a range are cancelled.
    Uncross { symbol: SymbolId, cancels_rest: bool },
    /// Stop orders that the last trade has reached are triggered, and all-or-none orders retried.
    Waiting(SymbolId),
    /// Auction orders end that this phase does not take under these bands.
    CallEnd(SetBands, TradingPhase),
    /// The instrument's Day orders expire.
    DayEnd(SymbolId),
    /// The orders of these sorted accounts, which their firm loses, are cancelled.
    Disown(Vec<AccountRange>),
    /// The balances of some accounts get another owner.
    Balances(HandOver),
    /// This key of a request changes an asset in a way that only an unused one allows.
    Correction(AssetId, &'static str),
}

/// What an entry of a request allows.
#[derive(Clone, Debug)]
pub(super) struct Consent {
    pub(super) place: EntryLocation,
    pub(super) cancel_orders: Option<bool>,
    pub(super) uncross: Option<bool>,
}

#[derive(Clone, Debug)]
pub(super) struct SideEffect {
    effect: Effect,
    /// The name of the instrument or the firm.
    whose: String,
    consent: Consent,
}

impl Planner<'_> {
    pub(super) fn note(&mut self, effect: Effect, whose: String, consent: &Consent) {
        self.plan.side_effects.push(SideEffect { effect, whose, consent: consent.clone() });
    }

    /// Notes what happens to an instrument's orders when it takes its calendar's phase.
    pub(super) fn note_transition(
        &mut self,
        symbol: SymbolId,
        to: TradingPhase,
        consent: &Consent,
    ) {
        let Some(before) = self.before.symbol_settings(symbol) else { return };
        // An extended closing auction ends its day before any other phase. A halt is never refused.
        let closes_first = before.after_call == Some(TradingPhase::Closed);
        let to = if closes_first && to != TradingPhase::Halt { TradingPhase::Closed } else { to };
        if before.phase.phase == to {
            return;
        }
        if to == TradingPhase::Continuous {
            let after = self.after.symbol_settings(symbol).unwrap_or(before);
            let cancels_rest = before.has_auction && cancels_beyond_ranges(after);
            self.note(Effect::Uncross { symbol, cancels_rest }, self.after.label(symbol), consent);
            self.note(Effect::Waiting(symbol), self.after.label(symbol), consent);
            self.note(Effect::BeyondRanges(symbol, None), self.after.label(symbol), consent);
        }
        if to != TradingPhase::Halt {
            let bands = self.after.symbol_settings(symbol).unwrap_or(before).bands;
            self.note(Effect::CallEnd(bands, to), self.after.label(symbol), consent);
        }
        if to == TradingPhase::Closed {
            self.note(Effect::DayEnd(symbol), self.after.label(symbol), consent);
        }
    }
}

impl Plan {
    /// True until [`Plan::weigh`] has looked at the orders that the change may touch.
    #[must_use]
    pub fn has_side_effects(&self) -> bool {
        !self.side_effects.is_empty() || !self.asked_phases.is_empty()
    }

    /// Completes the plan with what it does to the orders and balances in `book`.
    ///
    /// # Errors
    /// If it would trade or cancel orders or hand over money without consent, give new terms to a
    /// busy instrument, or correct an asset that is in use.
    pub fn weigh(mut self, book: &Book) -> Result<Self, Problem> {
        let phases = std::mem::take(&mut self.asked_phases).into_iter();
        let effects = phases.map(|(symbol, to)| PhaseEffects::of(book, symbol, to, None));
        self.changes.extend(effects.reduce(PhaseEffects::plus).map(|it| it.to_string()));
        let repriced = self.repriced();
        let mut room = PRE_CANCELS_MAX;
        for SideEffect { effect, whose, consent } in std::mem::take(&mut self.side_effects) {
            let (count, what) = match &effect {
                Effect::Bands(bands, ranges, phase) => (
                    book.orders_beyond((bands, ranges), *phase, None),
                    "cancels the orders beyond the band",
                ),
                Effect::BeyondRanges(it, None) if repriced.contains(it) => continue,
                Effect::BeyondRanges(it, reference) => (
                    orders_beyond_ranges(book, *it, *reference),
                    "cancels the orders beyond the price ranges",
                ),
                Effect::InvalidOrders(it)
                    if book.redefinition_waits(&it.definition, &it.product) =>
                {
                    let detail = format!("The phase of {whose} is still changing. Try again.");
                    return Err(Problem::conflict("busy", detail));
                }
                Effect::InvalidOrders(it) => (
                    self.pre_cancel(it, book, &mut room),
                    "cancels the orders that do not fit the new terms",
                ),
                Effect::Cancel(it) => (orders_in(it, book).0, "cancels the orders"),
                Effect::Uncross { symbol: it, .. } => (
                    orders_in_uncross(book, *it, true, repriced.contains(it)),
                    "may uncross the orders",
                ),
                Effect::Waiting(it) => (
                    book.stops_reached(*it) + book.all_or_none_filled(*it),
                    "may trade the stop or all-or-none orders",
                ),
                Effect::CallEnd(it, to) => {
                    (ending_auction_orders(book, it, *to), "ends the auction orders")
                }
                Effect::DayEnd(it) => (book.orders_of_day(*it), "ends the Day orders"),
                Effect::Disown(it) => {
                    (self.disown(it, book), "cancels the orders in lost accounts")
                }
                Effect::Balances(it) => {
                    let said = it.weigh(&whose, book).map_err(|why| consent.place.refuse(why))?;
                    self.changes.extend(said);
                    continue;
                }
                Effect::Correction(asset, key) => {
                    check_unused(*asset, key, book).map_err(|why| consent.place.refuse(why))?;
                    continue;
                }
            };
            let what = format!("change {what} of {whose} ({count})");
            let cancels_rest = matches!(effect, Effect::Uncross { cancels_rest: true, .. });
            if cancels_rest && !self.changes.iter().any(|it| it == REST_IS_CANCELLED) {
                self.changes.push(REST_IS_CANCELLED.into());
            }
            match (effect, consent.uncross, consent.cancel_orders) {
                _ if count == 0 => continue,
                (Effect::Uncross { .. } | Effect::Waiting(_), Some(true), _) => {}
                (Effect::Uncross { .. } | Effect::Waiting(_), ..) => {
                    let fix =
                        "Add --uncross to let them trade; `instrument resume` also takes --auction";
                    let invalid =
                        InvalidField::new("uncross", format!("is not set, and the {what}"), fix);
                    return Err(consent.place.refuse(invalid));
                }
                (.., Some(true)) => {}
                _ => return Err(consent.place.refuse(would_cancel(&format!("the {what}")))),
            }
            let own = format!("Instrument {whose} changes:");
            for change in self.changes.iter_mut().filter(|it| it.starts_with(&own)) {
                // This sentence would say that all orders stay.
                change.truncate(change.find(RESTING).unwrap_or(change.len()));
            }
            self.changes.push(format!("The {what}."));
        }
        Ok(self)
    }

    /// The symbols whose auction may get another price, because their bands or terms change.
    fn repriced(&self) -> BTreeSet<SymbolId> {
        let symbols = self.side_effects.iter().filter_map(|it| match &it.effect {
            Effect::Bands(bands, ..) => Some(bands.symbol),
            Effect::InvalidOrders(settings) => Some(settings.definition.symbol),
            _ => None,
        });
        symbols.collect()
    }

    /// Counts the orders that new settings do not allow. They are cancelled ahead, unless the
    /// change's own record has `room` for them.
    fn pre_cancel(&mut self, new: &SymbolSettings, book: &Book, room: &mut u32) -> u32 {
        let count = book.invalid_orders(&new.definition, &new.product);
        if count <= *room {
            *room -= count;
        } else {
            let mut pre_cancel = Draft::default();
            pre_cancel.pre_cancel(&new.definition, &new.product);
            self.pre_cancels.push(pre_cancel.clone());
            self.pre_cancels.extend(std::iter::repeat_n(
                pre_cancel.sequel(),
                ((count - 1) / PRE_CANCELS_MAX) as usize,
            ));
        }
        count
    }

    /// Cancels the orders of these accounts, and returns their number. An account that has none
    /// now, but has had some, may get one before the commit.
    fn disown(&mut self, accounts: &[AccountRange], book: &Book) -> u32 {
        let (count, used) = orders_in(accounts, book);
        for scope in used.iter().map(|account| (KillScope::Account, account.0)) {
            self.draft.control(scope, OperatorAction::MassCancel, RiskLimits::default());
        }
        count
    }
}

/// As [`Book::orders_of_accounts`]. Of a range, it returns only the accounts with a live order.
fn orders_in(spans: &[AccountRange], book: &Book) -> (u32, Vec<Account>) {
    let (single, ranges): (Vec<AccountRange>, Vec<_>) =
        spans.iter().partition(|it| it.first == it.last);
    let is_ranged =
        |&it: &Account| overlapping(&ranges, AccountRange { first: it, last: it }).next().is_some();
    let ranged = book.accounts_of_orders().take_while(|_| !ranges.is_empty()).filter(is_ranged);
    let mut accounts = Vec::from_iter(ranged.chain(single.iter().map(|it| it.first)));
    accounts.sort_unstable();
    accounts.dedup();
    book.orders_of_accounts(&accounts)
}
