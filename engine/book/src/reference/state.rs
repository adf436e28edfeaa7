//! Saves the naive book as a plain list of 64-bit words, a different format from the fast book's.
//!
//! Inputs -> outputs: a book between two records <-> counters, slots, symbols, parties, positions,
//! and orders in list order.
//! Invariants: as in the fast book, no input causes a panic or exceeds the plan's limits.
//! Limits: time is linear in the plan's slots, and quadratic in the live orders.
//! Not here: a format version. The format is for tests and simulation, and outlives no process.

mod ledger;
mod restore;
mod work;

use super::ReferenceBook;
use super::ended_orders::Remembered;
use super::order::Order;
use super::risk::{Likeness, Limits, Party};
use super::symbols::Symbol;
use crate::Holder;
use crate::risk::duplicate_orders::Sender;
use alloc::vec::Vec;
use gavel_contract::StateSink;
use gavel_types::{Nanos, OrdStatus, Price};
use zerocopy::IntoBytes;

impl ReferenceBook {
    pub(super) fn save_state(&self, out: &mut impl StateSink) {
        assert!(self.pending.is_empty(), "the state is saved between records");
        let mut put = |word: u64| out.put(&word.to_le_bytes());
        let counters = [self.entries, self.execs, self.matches, self.mass_reports];
        counters.into_iter().for_each(&mut put);
        put(self.now.0);
        put(self.killed.into());
        put(self.stopped.into());
        put(self.generations.len() as u64);
        self.generations.iter().for_each(|&generation| put(generation.into()));
        put(self.free_slots.len() as u64);
        self.free_slots.iter().for_each(|&slot| put(slot.into()));
        put(self.symbols.len() as u64);
        for id in &self.defined {
            put(id.0.into());
            words(self.symbol(*id).terms.product.as_bytes()).for_each(&mut put);
            symbol_words(self.symbol(*id)).into_iter().for_each(&mut put);
            let guards: [u64; 14] = zerocopy::transmute!(self.symbol(*id).guards);
            guards.into_iter().for_each(&mut put);
        }
        put(self.sessions.len() as u64);
        for (session, party) in &self.sessions {
            put(session.0.into());
            party_words(party).into_iter().for_each(&mut put);
        }
        put(self.accounts.len() as u64);
        for (account, party) in &self.accounts {
            put(account.0.into());
            party_words(party).into_iter().for_each(&mut put);
        }
        self.firm_words().into_iter().for_each(&mut put);
        put(self.positions.len() as u64);
        for ((holder, symbol), net) in &self.positions {
            let [is_firm, id] = match holder {
                Holder::Account(account) => [0, account.0],
                Holder::Firm(firm) => [1, firm.0],
            };
            [is_firm, id, symbol.0].map(u64::from).into_iter().for_each(&mut put);
            [*net as u64, (*net >> 64) as u64].into_iter().for_each(&mut put);
        }
        put(self.scoped.len() as u64);
        words(self.scoped.as_bytes()).for_each(&mut put);
        put(self.recent.len() as u64);
        for (sender, order, at) in &self.recent {
            put(sender.map_or(u64::MAX, Sender::word));
            likeness_words(order, *at).into_iter().for_each(&mut put);
        }
        put(self.past.len() as u64);
        for (session, memory) in &self.past {
            [session.0.into(), memory.has_forgotten.into(), memory.rows.len() as u64]
                .into_iter()
                .for_each(&mut put);
            memory.rows.iter().flat_map(past_words).for_each(&mut put);
        }
        self.work_words().into_iter().for_each(&mut put);
        put(self.live.len() as u64);
        for order in &self.live {
            order_words(order).into_iter().for_each(&mut put);
            work::deferral_words(order.deferral).into_iter().for_each(&mut put);
        }
        self.quota_words().into_iter().for_each(&mut put);
        self.save_ledger(out);
        let owed = self.live.iter().map(|it| self.owed.get(&(it.id.0 as u32)).unwrap_or(&0));
        [&self.skipped].into_iter().chain(owed).for_each(|it| out.put(u64::from(*it).as_bytes()));
    }

    fn firm_words(&self) -> Vec<u64> {
        let mut words = Vec::from([self.firms.len() as u64]);
        for (firm, party) in &self.firms {
            words.push(firm.0.into());
            words.extend(party_words(party));
        }
        words.push(self.owners.len() as u64);
        words.extend(self.owners.iter().flat_map(|(it, firm)| [it.0, firm.0].map(u64::from)));
        words.push(self.preventions.len() as u64);
        words.extend(
            self.preventions.iter().flat_map(|(it, stp)| [u64::from(it.0), stp.code().into()]),
        );
        words
    }
}

fn words(bytes: &[u8]) -> impl Iterator<Item = u64> {
    bytes.as_chunks().0.iter().copied().map(u64::from_le_bytes)
}

fn symbol_words(symbol: &Symbol) -> [u64; 17] {
    let (terms, bands) = (&symbol.terms, &symbol.bands);
    [
        terms.tick as u64,
        terms.price_min.0 as u64,
        terms.price_max.0 as u64,
        terms.lot,
        terms.qty_max,
        terms.qty_scale.into(),
        terms.stp.code().into(),
        terms.protection as u64,
        symbol.phase.code().into(),
        price_word(symbol.reference),
        price_word(symbol.last),
        bands.low.0 as u64,
        bands.high.0 as u64,
        bands.dynamic as u64,
        bands.action.code().into(),
        symbol.killed.into(),
        symbol.move_state as u64,
    ]
}

fn likeness_words(order: &Likeness, at: Nanos) -> [u64; 6] {
    let Likeness { symbol, side, price, stop_px, qty } = *order;
    [symbol.0.into(), side.code().into(), price_word(price), price_word(stop_px), qty, at.0]
}

/// Encodes a party. A quantity of 0 in the last order means that there is no last order.
fn party_words(party: &Party) -> [u64; 19] {
    let Limits { qty_max, notional_max, position_max, collar, .. } = party.limits;
    let Limits { orders_max, rate_per_s, rate_burst, duplicate_ms, .. } = party.limits;
    let last = party.last_order.map_or([0; 6], |(order, at)| likeness_words(&order, at));
    [
        qty_max,
        notional_max,
        position_max,
        collar as u64,
        orders_max.into(),
        rate_per_s.into(),
        rate_burst.into(),
        duplicate_ms.into(),
        party.killed.into(),
        party.stopped.into(),
        party.since,
        party.units,
        party.filled_at.0,
        last[0],
        last[1],
        last[2],
        last[3],
        last[4],
        last[5],
    ]
}

/// Encodes a history entry. Status 0 means that the order continued under a new ClOrdID.
fn past_words(row: &Remembered) -> [u64; 8] {
    [
        row.id.0,
        row.name.0,
        row.price.0 as u64,
        row.qty,
        row.cum,
        row.symbol.0.into(),
        row.side.code().into(),
        row.end.map_or(0, OrdStatus::code).into(),
    ]
}

fn order_words(order: &Order) -> [u64; 24] {
    [
        order.id.0,
        order.session.0.into(),
        order.account.0.into(),
        order.entered,
        order.entered_at.0,
        order.cl_ord_id.0,
        order.symbol.0.into(),
        order.side.code().into(),
        order.ord_type.code().into(),
        price_word(order.price),
        price_word(order.stop_px),
        order.qty,
        order.cum,
        order.displayed,
        order.hidden,
        order.min_qty,
        order.display_qty,
        order.time_in_force.code().into(),
        order.expire_time.unwrap_or(Nanos(0)).0,
        order.exec_inst.into(),
        order.stp.code().into(),
        order.stp_id,
        order.budget,
        order.call as u64,
    ]
}

fn price_word(price: Option<Price>) -> u64 {
    price.unwrap_or(Price::NULL).0 as u64
}
