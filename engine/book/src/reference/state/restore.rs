//! Restores a naive book from untrusted 64-bit words.
//!
//! Invariants: each part is validated, also against the plan, as it is read; the parts are checked
//! against each other at the end.

use super::super::ended_orders::{Memory, Remembered};
use super::super::order::{Order, some_price};
use super::super::risk::{Likeness, Limits, Party};
use super::super::symbols::{Bands, Symbol, Terms};
use super::super::{ReferenceBook, field_combinations};
use crate::Holder;
use crate::instrument::move_state::MoveState;
use crate::risk::duplicate_orders::Sender;
use crate::tables::auction_kind::Call;
use crate::tables::ended_orders::ENDED_MAX;
use crate::tables::id_skip::SKIPPED_MAX;
use alloc::vec::Vec;
use gavel_contract::{BadState, StateSource};
use gavel_types::limits::{ACCOUNT_SWITCHES_MAX, FIRMS_MAX};
use gavel_types::{
    Account, BandAction, ClOrdId, Feature, FirmId, Nanos, OrdStatus, OrdType, OrderId, Price,
    SessionSlot, Side, StpInstruction, SymbolId, TimeInForce, TradingPhase,
};
use zerocopy::TryFromBytes;

impl ReferenceBook {
    pub(in super::super) fn restore_state(
        &mut self,
        from: &mut impl StateSource,
    ) -> Result<(), BadState> {
        assert!(self.entries == 0 && self.execs == 0, "a state is restored into a new book");
        let counters = [word(from)?, word(from)?, word(from)?, word(from)?];
        check(counters.iter().all(|&count| count < u64::MAX / 4), "a counter is out of range")?;
        [self.entries, self.execs, self.matches, self.mass_reports] = counters;
        self.now = Nanos(word(from)?);
        (self.killed, self.stopped) = (flag(from)?, flag(from)?);
        self.take_slots(from)?;
        self.take_symbols(from)?;
        self.take_parties(from)?;
        self.take_firms(from)?;
        self.take_positions(from)?;
        for _ in 0..word(from)? {
            self.scoped.push(row(from)?);
        }
        for _ in 0..word(from)? {
            let sender = Sender::of_word(word(from)?);
            let (order, at) =
                take_likeness(from)?.ok_or(BadState::new("a recent order is empty"))?;
            self.recent.push_back((sender, order, at));
        }
        self.take_past(from)?;
        self.take_work(from)?;
        let live = word(from)?;
        check(live <= self.generations.len() as u64, "more orders are live than there are slots")?;
        for _ in 0..live {
            let order = self.take_order(from)?;
            self.live.push(order);
        }
        self.set_firm_quotas(from)?;
        self.take_ledger(from)?;
        self.restore_skipped(from)?;
        self.check_slots()?;
        self.check_prices()
    }

    fn set_firm_quotas(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        for _ in 0..word(from)? {
            let id = SymbolId(small(from)?);
            let is_next = self.symbols.contains_key(&id) && self.quotas.delisted.last() < Some(&id);
            check(is_next, "a delisted symbol is unknown or out of sequence")?;
            self.quotas.delisted.insert(id);
        }
        for order in &self.live {
            let firm = FirmId(small(from)?);
            check(firm.0 <= FIRMS_MAX, "an order is charged to an unknown firm")?;
            self.quotas.charges.extend((firm != FirmId::NONE).then_some((order.id, firm)));
        }
        for key in self.positions.keys() {
            self.quotas.since.insert(*key, word(from)?);
        }
        for _ in 0..word(from)? {
            let lost = (Account(small(from)?), FirmId(small(from)?));
            check(self.work.disowned.last() < Some(&lost), "a lost account is out of sequence")?;
            self.work.disowned.insert(lost);
        }
        Ok(())
    }

    fn restore_skipped(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        self.skipped = small(from)?;
        for order in &self.live {
            self.owed.insert(order.id.0 as u32, small(from)?);
        }
        let fits =
            self.skipped <= SKIPPED_MAX && self.owed.values().all(|owed| *owed <= self.skipped);
        check(fits, "a counter is out of range")
    }

    fn take_slots(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        let slots = self.generations.len();
        check(
            word(from)? == slots as u64,
            "orders_max or levels_max differs from that of the saved book",
        )?;
        for slot in 0..slots {
            let generation = small(from)?;
            check(generation > 0, "an order slot's generation is 0")?;
            self.generations[slot] = generation;
        }
        let free = word(from)?;
        check(free <= slots as u64, "more slots are free than there are")?;
        self.free_slots = (0..free).map(|_| small(from)).collect::<Result<Vec<u32>, _>>()?;
        Ok(())
    }

    fn take_symbols(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        let planned = core::mem::take(&mut self.symbols);
        self.defined.clear();
        let most = (self.plan.symbols_max as usize).max(planned.len());
        let count = word(from)?;
        check(count <= most as u64, "there are more symbols than allowed")?;
        for _ in 0..count {
            let id = SymbolId(small(from)?);
            let symbol = self.take_symbol(from)?;
            check(self.symbols.insert(id, symbol).is_none(), "a symbol is there twice")?;
            self.defined.push(id);
        }
        let stay = planned.keys().all(|id| self.symbols.contains_key(id));
        check(stay, "a symbol of the plan is missing")
    }

    fn take_symbol(&self, from: &mut impl StateSource) -> Result<Symbol, BadState> {
        let terms = Terms {
            product: row(from)?,
            tick: word(from)? as i64,
            price_min: price(from)?,
            price_max: price(from)?,
            lot: word(from)?,
            qty_max: word(from)?,
            qty_scale: code(word(from)?, Some)?,
            stp: code(word(from)?, StpInstruction::from_code)?,
            protection: word(from)? as i64,
        };
        check(terms.are_correct(self.plan.orders_max), "a symbol's terms are wrong")?;
        let symbol = Symbol {
            terms,
            phase: code(word(from)?, TradingPhase::from_code)?,
            reference: some_price(price(from)?),
            last: some_price(price(from)?),
            bands: Bands {
                low: price(from)?,
                high: price(from)?,
                dynamic: word(from)? as i64,
                action: code(word(from)?, BandAction::from_code)?,
            },
            killed: flag(from)?,
            move_state: MoveState::from_code(word(from)?)
                .ok_or(BadState::new("an unknown custody"))?,
            guards: row(from)?,
        };
        check(symbol.bands.are_correct(terms.is_signed()), "a symbol's bands are wrong")?;
        let is_known_price =
            |price: Option<Price>| price.is_none_or(|it| symbol.takes_reference(it));
        let are_prices = is_known_price(symbol.reference) && is_known_price(symbol.last);
        check(are_prices, "a symbol's prices are wrong")?;
        Ok(symbol)
    }

    fn take_parties(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        let sessions = word(from)?;
        check(sessions <= self.made_for.sessions_max.into(), "there are too many sessions")?;
        for _ in 0..sessions {
            let session = SessionSlot(small(from)?);
            check(session.0 < self.made_for.sessions_max, "a session is unknown")?;
            let party = take_party(from)?;
            check(party.limits.position_max == 0, "a session has a position")?;
            check(self.sessions.insert(session, party).is_none(), "a session is there twice")?;
        }
        let accounts = word(from)?;
        let most = u64::from(self.plan.accounts_max) + ACCOUNT_SWITCHES_MAX as u64;
        check(accounts <= most, "there are too many accounts")?;
        for _ in 0..accounts {
            let account = Account(small(from)?);
            check(account != Account(0), "account 0 has limits")?;
            let party = take_party(from)?;
            check(self.accounts.insert(account, party).is_none(), "an account is there twice")?;
        }
        Ok(())
    }

    fn take_firms(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        let firm = |id: u32| {
            (1..=FIRMS_MAX)
                .contains(&id)
                .then_some(FirmId(id))
                .ok_or(BadState::new("a firm is unknown"))
        };
        for _ in 0..word(from)? {
            self.firms.insert(firm(small(from)?)?, take_party(from)?);
        }
        for _ in 0..word(from)? {
            self.owners.insert(Account(small(from)?), firm(small(from)?)?);
        }
        for _ in 0..word(from)? {
            self.preventions
                .insert(firm(small(from)?)?, code(word(from)?, StpInstruction::from_code)?);
        }
        check(
            self.preventions.values().all(|it| *it != StpInstruction::Default),
            "a firm's prevention is none",
        )
    }

    fn take_positions(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        let positions = word(from)?;
        check(positions <= self.plan.positions_max.into(), "there are too many positions")?;
        for _ in 0..positions {
            let (is_firm, id, symbol) = (flag(from)?, small(from)?, SymbolId(small(from)?));
            let holder =
                if is_firm { Holder::Firm(FirmId(id)) } else { Holder::Account(Account(id)) };
            let is_known = self.party(holder).is_some() && self.symbols.contains_key(&symbol);
            check(is_known, "a position's account or symbol is unknown")?;
            let (low, high) = (word(from)?, word(from)? as i64);
            let net = i128::from(high) << 64 | i128::from(low);
            check(net.unsigned_abs() < 1 << 120, "a position's net quantity is out of range")?;
            let was_there = self.positions.insert((holder, symbol), net).is_some();
            check(!was_there, "a position is there twice")?;
        }
        Ok(())
    }

    fn take_past(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        let sessions = word(from)?;
        check(sessions <= self.made_for.sessions_max.into(), "there are too many sessions")?;
        for _ in 0..sessions {
            let session = SessionSlot(small(from)?);
            check(session.0 < self.made_for.sessions_max, "a session is unknown")?;
            let mut memory = Memory { has_forgotten: flag(from)?, ..Memory::default() };
            let rows = word(from)?;
            check(rows <= ENDED_MAX as u64, "a session has more ended orders than are kept")?;
            for _ in 0..rows {
                memory.rows.push_back(take_remembered(from)?);
            }
            let was_there = self.past.insert(session, memory).is_some();
            check(!was_there, "a session is there twice")?;
        }
        Ok(())
    }

    fn take_order(&self, from: &mut impl StateSource) -> Result<Order, BadState> {
        let mut order = Order {
            id: OrderId(word(from)?),
            session: SessionSlot(small(from)?),
            account: Account(small(from)?),
            entered: word(from)?,
            entered_at: Nanos(word(from)?),
            cl_ord_id: ClOrdId(word(from)?),
            symbol: SymbolId(small(from)?),
            side: code(word(from)?, Side::from_code)?,
            ord_type: code(word(from)?, OrdType::from_code)?,
            price: some_price(price(from)?),
            stop_px: some_price(price(from)?),
            qty: word(from)?,
            cum: word(from)?,
            displayed: word(from)?,
            hidden: word(from)?,
            min_qty: word(from)?,
            display_qty: word(from)?,
            time_in_force: code(word(from)?, TimeInForce::from_code)?,
            expire_time: Some(Nanos(word(from)?)).filter(|&time| time != Nanos(0)),
            exec_inst: code(word(from)?, Some)?,
            stp: code(word(from)?, StpInstruction::from_code)?,
            stp_id: word(from)?,
            budget: word(from)?,
            call: code(word(from)?, |code| Call::try_read_from_bytes(&[code]).ok())?,
            deferral: None,
            stake: None,
        };
        order.deferral = super::work::take_deferral(from, order.side)?;
        let is_deferred = order.deferral.is_some_and(|it| it.after <= self.work.serial)
            && self.work.listed.contains(&order.symbol);
        check(is_deferred || order.deferral.is_none(), "a deferred order has no backlog")?;
        let unknown = BadState::new("an order's symbol is unknown");
        let symbol = self.symbols.get(&order.symbol).ok_or(unknown)?;
        check(
            is_deferred || order.waits() || order.may_rest(),
            "an order may neither wait nor rest",
        )?;
        check(
            is_deferred || field_combinations::fields_go_together(&order),
            "an order's terms contradict each other",
        )?;
        check(symbol.is_legal_if_any(order.price), "an order's price is wrong")?;
        check(symbol.is_legal_if_any(order.stop_px), "an order's stop price is wrong")?;
        check(are_quantities_sound(&order, symbol), "an order's OrderQty or LeavesQty is invalid")?;
        check(order.session.0 < self.made_for.sessions_max, "an order's session is unknown")?;
        check(
            (1..=self.entries).contains(&order.entered),
            "an order's time of entry is later than the state",
        )?;
        let is_due = self.expiry(&order).is_some_and(|time| time <= self.now);
        check(self.has(Feature::BoundedWork) || !is_due, "an order is overdue")?;
        let is_same = |other: &Order| {
            other.entered == order.entered
                || (other.session == order.session && other.cl_ord_id == order.cl_ord_id)
        };
        check(
            !self.live.iter().any(is_same),
            "two live orders of a session have the same ClOrdID",
        )?;
        Ok(order)
    }

    /// Checks that every slot is exactly one of live, free and retired.
    fn check_slots(&self) -> Result<(), BadState> {
        let mut taken = alloc::vec![false; self.generations.len()];
        let mut take = |slot: u32, generation: u64| -> Result<(), BadState> {
            let known = self.generations.get(slot as usize).copied().map(u64::from);
            let is_usable = known == Some(generation) && generation < u64::from(u32::MAX);
            check(
                is_usable && !taken[slot as usize],
                "an order's slot is out of range or used twice",
            )?;
            taken[slot as usize] = true;
            Ok(())
        };
        for order in &self.live {
            take(order.id.0 as u32, order.id.0 >> 32)?;
        }
        for &slot in &self.free_slots {
            let generation = self.generations.get(slot as usize).copied().unwrap_or(0);
            take(slot, generation.into())?;
        }
        let mut slots = taken.iter().zip(&self.generations);
        check(
            slots.all(|(taken, &g)| *taken || g == u32::MAX),
            "live, free and retired order slots do not add up to the used ones",
        )
    }

    /// Checks the level and page limits, that no trading book is crossed, and that no stop is
    /// overdue.
    fn check_prices(&self) -> Result<(), BadState> {
        let levels_max = self.plan.levels_max as usize;
        let fits = self.levels().into_iter().all(|levels| levels <= levels_max);
        check(fits, "a side has more price levels than levels_max or pages_max allows")?;
        check(self.pages() <= self.plan.pages_max as usize, "there are too many pages")?;
        for (&id, symbol) in &self.symbols {
            let is_trading = symbol.is_continuous();
            let may_be_crossed = !is_trading;
            check(
                may_be_crossed || !self.is_crossed(id),
                "a symbol's book is crossed outside an auction phase",
            )?;
            let is_overdue = self.elected(id).is_some() && !self.work.listed.contains(&id);
            check(!is_overdue, "a stop order was elected")?;
        }
        Ok(())
    }
}

fn are_quantities_sound(order: &Order, symbol: &Symbol) -> bool {
    let Terms { lot, qty_max, .. } = symbol.terms;
    let parts = [order.cum, order.displayed, order.hidden];
    let is_whole = order.cum.checked_add(order.displayed).and_then(|q| q.checked_add(order.hidden))
        == Some(order.qty);
    let waits_or_hides = if order.is_stop() {
        order.cum == 0 && order.hidden == 0
    } else {
        order.hidden == 0 || order.displayed <= order.display_qty
    };
    is_whole
        && order.displayed > 0
        && order.qty <= qty_max
        && parts.iter().all(|part| part.is_multiple_of(lot))
        && order.display_qty.is_multiple_of(lot)
        && waits_or_hides
        && (!order.is_all_or_none() || (order.cum == 0 && order.hidden == 0))
}

fn take_remembered(from: &mut impl StateSource) -> Result<Remembered, BadState> {
    let (id, name, price) = (OrderId(word(from)?), ClOrdId(word(from)?), price(from)?);
    let (qty, cum) = (word(from)?, word(from)?);
    let (symbol, side) = (SymbolId(small(from)?), code(word(from)?, Side::from_code)?);
    let status = word(from)?;
    let end = if status == 0 { None } else { Some(code(status, OrdStatus::from_code)?) };
    check(
        cum <= qty && id != OrderId(0),
        "an ended order's OrdStatus, side, OrderID or quantities are invalid",
    )?;
    Ok(Remembered { id, name, price, qty, cum, symbol, side, end })
}

fn take_party(from: &mut impl StateSource) -> Result<Party, BadState> {
    let limits = Limits {
        qty_max: word(from)?,
        notional_max: word(from)?,
        position_max: word(from)?,
        collar: word(from)? as i64,
        orders_max: small(from)?,
        rate_per_s: small(from)?,
        rate_burst: small(from)?,
        duplicate_ms: small(from)?,
    };
    let has_burst = limits.rate_per_s == 0 || limits.rate_burst > 0;
    check(has_burst && limits.collar >= 0, "risk limits are invalid")?;
    let (killed, stopped, since) = (flag(from)?, flag(from)?, word(from)?);
    let (units, filled_at) = (word(from)?, Nanos(word(from)?));
    check(u128::from(units) <= limits.bucket(), "a rate limiter holds more tokens than its burst")?;
    Ok(Party { limits, killed, stopped, since, units, filled_at, last_order: take_likeness(from)? })
}

/// Reads an order that is kept for the duplicate check, with its time. All zeros stand for none.
fn take_likeness(from: &mut impl StateSource) -> Result<Option<(Likeness, Nanos)>, BadState> {
    let [symbol, side, price, stop_px, qty, at] =
        [word(from)?, word(from)?, word(from)?, word(from)?, word(from)?, word(from)?];
    if qty == 0 {
        let is_nothing = [symbol, side, price, stop_px, at] == [0; 5];
        return check(is_nothing, "the order kept for the duplicate check is invalid")
            .map(|()| None);
    }
    let symbol = u32::try_from(symbol).map_err(|_| BadState::new("a number is too large"))?;
    let likeness = Likeness {
        symbol: SymbolId(symbol),
        side: code(side, Side::from_code)?,
        price: some_price(Price(price as i64)),
        stop_px: some_price(Price(stop_px as i64)),
        qty,
    };
    Ok(Some((likeness, Nanos(at))))
}

pub(super) fn row<T: TryFromBytes>(from: &mut impl StateSource) -> Result<T, BadState> {
    let mut bytes = alloc::vec![0; size_of::<T>()];
    from.take(&mut bytes)?;
    T::try_read_from_bytes(&bytes).map_err(|_| BadState::new("a code is unknown"))
}

pub(super) fn word(from: &mut impl StateSource) -> Result<u64, BadState> {
    let mut bytes = [0; 8];
    from.take(&mut bytes)?;
    Ok(u64::from_le_bytes(bytes))
}

pub(super) fn price(from: &mut impl StateSource) -> Result<Price, BadState> {
    Ok(Price(word(from)? as i64))
}

pub(super) fn small(from: &mut impl StateSource) -> Result<u32, BadState> {
    u32::try_from(word(from)?).map_err(|_| BadState::new("a number is too large"))
}

pub(super) fn flag(from: &mut impl StateSource) -> Result<bool, BadState> {
    code(word(from)?, |byte| (byte <= 1).then_some(byte == 1))
}

pub(super) fn code<T>(word: u64, of: impl Fn(u8) -> Option<T>) -> Result<T, BadState> {
    let unknown = BadState::new("a code is unknown");
    u8::try_from(word).ok().and_then(of).ok_or(unknown)
}

pub(super) fn check(holds: bool, what: &'static str) -> Result<(), BadState> {
    if holds { Ok(()) } else { Err(BadState::new(what)) }
}
