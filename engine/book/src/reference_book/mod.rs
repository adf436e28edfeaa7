//! The naive book: the rules of RULES.md in the plainest form, for tests and simulation.
//!
//! Inputs -> outputs: the same as [`crate::Book`]'s, byte for byte, but no market data events.
//! Invariants: the whole book is one list of live orders, in time priority within each price; every
//! query scans the list. A record is applied at once; only its reports wait for outbox space.
//! Limits: those of the plan; time is linear in the live orders; allocates as it goes.
//! Not here: indexes, snapshots, or any logic of the fast book. The two share only plain data types
//! and formats: the rows of moves and of the order history, and the encoding of the digest.
//! Source: RULES.md, whose rules the comments in quotation marks restate.

mod adjustments;
mod admin_commands;
mod all_or_none;
mod asset_changes;
mod auction;
mod auction_orders;
mod cancel;
mod depth;
mod ended_orders;
mod expiry;
mod field_combinations;
mod fillable_quantity;
mod firm_queries;
mod holds;
mod id_gap;
mod invariants;
mod ledger;
mod level_quotas_and_slot_reuse;
mod market_order_funding;
mod market_order_funds;
mod mass_cancel;
mod matching;
mod new_order;
mod order;
mod order_machine;
mod phases;
mod price_guards;
mod price_level_capacity;
mod protection;
mod quote_amount_orders;
mod quotes;
mod recovery_halt;
mod replace;
mod reports;
mod risk;
mod scheduler;
mod self_trade;
mod stop_orders;
mod symbol_move;
mod symbols;
#[cfg(test)]
mod tests;
mod tick_tables_and_contracts;
mod transfers;
mod venue_changes;
mod volatility_auction;

use crate::Holder;
use crate::digest::{LiveOrder, StateDigest};
use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;
use ended_orders::Memory;
use gavel_contract::{BadState, BookPlan, Machine, Outbox, StateSink, StateSource, StepResult};
use gavel_types::{
    Account, AccountRange, Body, Command, CommandKind, Event, EventKind, ExecId, Feature, FirmId,
    Index, LogRecord, Nanos, Participant, Price, Qty, Report, ReportKind, RulesVersion,
    ScopedLimits, SessionSlot, Side, Stamp, StpInstruction, SymbolId, Term, VenueLimits, exec_inst,
};
use order::Order;
use risk::{Likeness, Party, Sender};
use scheduler::Work;
use symbols::{Symbol, symbol_of};

/// The naive implementation of the matching state machine.
#[derive(Clone, Debug)]
pub struct ReferenceBook {
    /// The plan, updated with the limits currently in force.
    plan: BookPlan,
    rules: RulesVersion,
    /// The limits at construction, which later limits may not exceed.
    made_for: VenueLimits,
    symbols: BTreeMap<SymbolId, Symbol>,
    /// Resting orders and untriggered stops. At one price of one ladder, earlier entries have
    /// priority.
    live: Vec<Order>,
    /// Whose each session is.
    participants: BTreeMap<SessionSlot, Participant>,
    /// By session: whether it may have orders for accounts of another firm than its own.
    may_have_foreign_orders: BTreeMap<SessionSlot, bool>,
    /// A stack of free order slots.
    free_slots: Vec<u32>,
    /// Next generation of each slot.
    generations: Vec<u32>,
    /// The generations that every slot has skipped after restores and failovers.
    skipped: u32,
    /// The generations that a slot skips when its order ends.
    owed: BTreeMap<u32, u32>,
    /// Risk state of the sessions that a SetRisk or Kill has targeted.
    sessions: BTreeMap<SessionSlot, Party>,
    /// Risk state of the accounts that a SetRisk or Kill has targeted.
    accounts: BTreeMap<Account, Party>,
    /// Risk state of the firms that ever had a limit, a stop or a kill switch.
    firms: BTreeMap<FirmId, Party>,
    /// The market-maker protection of the accounts that have a window or are tripped.
    protections: BTreeMap<Account, protection::Protection>,
    /// The highest trip number of the accounts that have lost their protection.
    last_dropped_trip: u32,
    /// The firm of each account that has one.
    owners: BTreeMap<Account, FirmId>,
    ranges: BTreeMap<FirmId, AccountRange>,
    funds: ledger::Funds,
    /// The self-trade prevention of each firm that has its own.
    preventions: BTreeMap<FirmId, StpInstruction>,
    /// The net quantity of each tracked position.
    positions: BTreeMap<(Holder, SymbolId), i128>,
    scoped: Vec<ScopedLimits>,
    /// The orders that the duplicate check remembers, oldest first. One without a sender is
    /// forgotten, but keeps its place.
    recent: VecDeque<(Option<Sender>, Likeness, Nanos)>,
    /// The symbols, in the order of their definition.
    defined: Vec<SymbolId>,
    /// The symbol that a band halted last, until it is taken.
    halted: Option<SymbolId>,
    /// The order history of each session that has one.
    past: BTreeMap<SessionSlot, Memory>,
    work: Work,
    recovery: recovery_halt::RecoveryHalts,
    /// No auction ends by itself before a timer record at or after this time.
    auctions_wait_until: Option<Nanos>,
    /// True in the copy on which an uncross is tried, whose tables have room for everything.
    is_trial: bool,
    quotas: level_quotas_and_slot_reuse::Quotas,
    /// The venue's kill switch.
    killed: bool,
    /// Order entry is stopped for the venue.
    stopped: bool,
    entries: u64,
    execs: u64,
    matches: u64,
    mass_reports: u64,
    /// The book's time: that of the last record.
    now: Nanos,
    /// The stamp of the current record, copied into its reports.
    stamp: Stamp,
    /// Reports of the last record that did not fit in the outbox yet.
    pending: VecDeque<Report>,
    /// The account of each fill among those.
    filled: VecDeque<Account>,
}

impl ReferenceBook {
    /// Creates an empty book with the plan's symbols.
    #[must_use]
    pub fn new(plan: &BookPlan) -> Self {
        let symbols = plan.symbols.iter().map(|spec| (spec.symbol, Symbol::planned(spec)));
        Self {
            plan: plan.clone(),
            rules: RulesVersion::CURRENT,
            made_for: plan.limits(),
            symbols: symbols.collect(),
            live: Vec::new(),
            recovery: Default::default(),
            auctions_wait_until: None,
            is_trial: false,
            participants: BTreeMap::new(),
            may_have_foreign_orders: BTreeMap::new(),
            free_slots: (0..plan.orders_max).rev().collect(),
            generations: alloc::vec![1; plan.orders_max as usize],
            skipped: 0,
            owed: BTreeMap::new(),
            sessions: BTreeMap::new(),
            accounts: BTreeMap::new(),
            firms: BTreeMap::new(),
            protections: BTreeMap::new(),
            last_dropped_trip: 0,
            owners: BTreeMap::new(),
            ranges: BTreeMap::new(),
            funds: ledger::Funds::default(),
            preventions: BTreeMap::new(),
            positions: BTreeMap::new(),
            scoped: Vec::new(),
            recent: VecDeque::new(),
            defined: plan.symbols.iter().map(|spec| spec.symbol).collect(),
            halted: None,
            stopped: false,
            filled: VecDeque::new(),
            past: BTreeMap::new(),
            quotas: level_quotas_and_slot_reuse::Quotas::default(),
            work: Work::default(),
            killed: false,
            entries: 0,
            execs: 0,
            matches: 0,
            mass_reports: 0,
            now: Nanos(0),
            stamp: Stamp { index: Index(0), term: Term(0), time: Nanos(0) },
            pending: VecDeque::new(),
        }
    }

    /// Shows every live order in the order in which [`crate::Book::for_each_live`] does.
    pub fn for_each_live(&self, mut show: impl FnMut(&LiveOrder)) {
        for &symbol in self.symbols.keys() {
            let ladders = [
                self.resting(symbol, Side::Buy),
                self.resting(symbol, Side::Sell),
                self.waiting(symbol, Side::Buy),
                self.waiting(symbol, Side::Sell),
                self.deferred(symbol),
            ];
            for order in ladders.iter().flatten().map(|&at| &self.live[at]) {
                show(&LiveOrder {
                    is_unseen: order.is_unseen(),
                    session: order.session,
                    symbol: order.symbol,
                    cl_ord_id: order.cl_ord_id,
                    price: order.price.unwrap_or(Price::NULL),
                    leaves_qty: Qty(order.open()),
                    cum_qty: Qty(order.cum),
                    hidden_qty: Qty(order.hidden),
                    stop_px: order.stop_px.unwrap_or(Price::NULL),
                    side: order.side,
                    is_deferred: order.deferral.is_some(),
                });
            }
        }
    }

    /// The Add event of each resting order of a symbol: bids, then asks, each in priority.
    pub fn displayed(&self, symbol: SymbolId) -> impl Iterator<Item = Event> {
        let places = Side::ALL.iter().flat_map(move |side| self.resting(symbol, *side));
        places.map(|at| &self.live[at]).map(move |order| Event {
            order_id: order.id,
            price: order.resting_price(),
            qty: Qty(order.displayed),
            symbol,
            kind: EventKind::Add.code(),
            side: order.side.code(),
            flags: u8::from(order.exec_inst & exec_inst::ALL_OR_NONE != 0),
            ..Event::default()
        })
    }

    /// Indices in `live` of a side's resting orders, in price-time priority.
    fn resting(&self, symbol: SymbolId, side: Side) -> Vec<usize> {
        let is_meant = |o: &Order| o.symbol == symbol && o.side == side && o.rests();
        let mut places: Vec<usize> =
            (0..self.live.len()).filter(|&at| is_meant(&self.live[at])).collect();
        // A stable sort: among equals, the list's order is the queue's.
        places.sort_by_key(|&at| {
            let price = self.live[at].resting_price().0;
            if side == Side::Buy { -price } else { price }
        });
        places
    }

    /// Best price of a side, all-or-none orders included.
    fn best(&self, symbol: SymbolId, side: Side) -> Option<Price> {
        self.resting(symbol, side).first().map(|&at| self.live[at].resting_price())
    }

    fn symbol(&self, symbol: SymbolId) -> &Symbol {
        self.symbols.get(&symbol).expect("a symbol that has been found stays")
    }

    fn symbol_mut(&mut self, symbol: SymbolId) -> &mut Symbol {
        self.symbols.get_mut(&symbol).expect("a symbol that has been found stays")
    }

    /// Halts continuous trading after a band breach, if the band's action is Halt.
    fn band_was_left(&mut self, symbol: SymbolId) {
        if self.symbol_mut(symbol).halts() {
            self.halted = Some(symbol);
        }
    }

    /// True if the rules in force have this feature.
    fn has(&self, feature: Feature) -> bool {
        self.rules.has(feature)
    }

    /// A bound of RULES.md, *Bounds*: it holds from version 5 on.
    fn bound(&self, most: u32) -> usize {
        if self.has(Feature::BoundedWork) { most as usize } else { usize::MAX }
    }

    /// Runs a record's command. Due orders have already expired.
    fn act(&mut self, command: &Command, body: &Body<'_>) {
        let session = command.session;
        match body {
            Body::NewOrder(asked) => self.new_order(session, asked),
            Body::Cancel(asked) => self.cancel(session, asked),
            Body::Replace(asked) => _ = self.try_replace(session, asked, false),
            Body::Reduce(asked) => self.reduce(session, asked),
            Body::MarketData(asked) => self.market_data(session, command.client_seq, asked),
            Body::MassAction(asked) => self.mass_action(session, asked, None),
            Body::QuoteCancel(asked) => self.quote_cancel(session, asked),
            Body::Protection(asked) => self.protection_request(session, asked),
            Body::KillSwitch(asked) => self.switch_firm(session, asked),
            Body::FirmCancel(it) => self.mass_action(session, &it.mass_action(), Some(it)),
            Body::OrderStatus(asked) => self.order_status(session, command.client_seq, asked),
            Body::DefineSymbol(asked) => self.define_symbol(session, asked),
            Body::SetPhase(asked) => self.set_phase((session, session == SessionSlot::NONE), asked),
            Body::Operator(command) => self.operate(command),
            Body::SetBands(asked) => self.set_bands(session, asked, <_>::default()),
            Body::SetRisk(asked) => self.set_risk(session, asked),
            Body::Kill(asked) => self.kill(session, asked),
            Body::Tick => self.tick(),
            _ => {}
        }
    }

    fn session_slots(&self) -> u32 {
        let reserved = if self.has(Feature::EmergencyControls) {
            gavel_types::limits::OPERATORS_MAX
        } else {
            0
        };
        self.made_for.sessions_max.min(self.plan.sessions_max + reserved)
    }

    /// Applies new limits. Added slots are taken last, the lowest first.
    fn resize(&mut self, limits: &VenueLimits) {
        let before = self.plan.orders_max;
        let after = limits.orders_max;
        self.free_slots.retain(|&slot| slot < after);
        let fresh: Vec<u32> = (before..after).rev().collect();
        self.free_slots.splice(0..0, fresh);
        self.generations.resize(after as usize, self.skipped + 1);
        self.plan.orders_max = after;
        self.plan.levels_max = limits.levels_max;
        self.plan.sessions_max = limits.sessions_max;
        self.plan.symbols_max = limits.symbols_max;
        self.plan.pages_max = limits.pages_max;
        self.plan.accounts_max = limits.accounts_max;
        self.plan.positions_max = limits.positions_max;
        self.plan.balances_max = limits.balances_max;
        self.plan.transfer_ids_max = limits.transfer_ids_max;
    }

    fn deliver(&mut self, out: &mut impl Outbox) -> StepResult {
        // A fill and its settlement are never parted.
        let needs =
            |it: &Report| if it.kind == ReportKind::Trade.code() { it.parts.max(1) } else { 1 };
        while out.free() >= self.pending.front().map_or(1, needs).into() {
            let Some(report) = self.pending.pop_front() else { return StepResult::Done };
            match self.filled.pop_front_if(|_| report.kind == ReportKind::Trade.code()) {
                Some(account) => out.fill(report, account),
                None => out.push(report),
            }
        }
        if self.pending.is_empty() { StepResult::Done } else { StepResult::Paused }
    }
}

impl Machine for ReferenceBook {
    fn apply(&mut self, record: &LogRecord, out: &mut impl Outbox) -> StepResult {
        assert!(self.pending.is_empty(), "a paused record is finished before another one enters");
        self.stamp = record.stamp;
        self.pass_time();
        // A record of unknown kind only advances the time.
        if CommandKind::from_code(record.command.kind).is_some() {
            let body = record.command.parse();
            let body = body.expect("what enters the log was checked when it was made");
            let symbol = symbol_of(&body).filter(|symbol| self.symbols.contains_key(symbol));
            if record.command.session != SessionSlot::NONE {
                self.prepare_request(symbol);
            }
            self.act(&record.command, &body);
            symbol.into_iter().for_each(|symbol| self.work_on(symbol));
        }
        self.deliver(out)
    }

    fn advance(&mut self, stamp: Stamp, out: &mut impl Outbox) -> StepResult {
        assert!(self.pending.is_empty(), "a paused record is finished before another one enters");
        self.stamp = stamp;
        self.pass_time();
        self.deliver(out)
    }

    fn resume(&mut self, out: &mut impl Outbox) -> StepResult {
        assert!(!self.pending.is_empty(), "only a paused record is resumed");
        self.deliver(out)
    }

    fn due(&self) -> Nanos {
        let next = self.first_call().iter().fold(self.next_expiry(), |next, call| next.min(call.0));
        let next = self.auctions_wait_until.map_or(next, |until| next.min(until));
        if self.has_work() { Nanos(0) } else { next }
    }

    fn save(&self, _out: &mut impl StateSink) {
        panic!("the reference book has no snapshots");
    }

    fn restore(&mut self, _from: &mut impl StateSource) -> Result<(), BadState> {
        Err(BadState::new("the reference book has no snapshots"))
    }

    fn digest(&self, session_key: &dyn Fn(SessionSlot) -> u64) -> u64 {
        let mut digest = StateDigest::new();
        self.for_each_live(|order| digest.order(order, session_key(order.session)));
        digest.ledger(self);
        digest.finish()
    }

    fn reached(&self) -> (Nanos, ExecId) {
        (self.now, ExecId(self.execs))
    }

    fn begin_history(&mut self, began_us: u64) {
        self.funds.is_unreconciled = true;
        self.skip_counters(began_us);
        let lost_us = began_us.saturating_sub(self.now.0 / 1_000);
        self.skip_generations((1 << 24) + 128 * lost_us.isqrt());
    }

    fn skip_lost_ids(&mut self, now_us: u64, terms: u64) {
        self.skip_counters(now_us);
        self.skip_generations(terms.saturating_mul(262_144));
    }

    fn memory_bytes(&self) -> usize {
        size_of::<Self>()
            + self.live.capacity() * size_of::<Order>()
            + self.symbols.len() * size_of::<Symbol>()
            + (self.sessions.len() + self.accounts.len()) * size_of::<Party>()
            + self.positions.len() * size_of::<((Account, SymbolId), i128)>()
            + (self.free_slots.capacity() + self.generations.capacity()) * size_of::<u32>()
            + self.pending.capacity() * size_of::<Report>()
    }
}

/// Returns `Err(reason)` unless `holds`.
fn ensure<R>(holds: bool, reason: R) -> Result<(), R> {
    if holds { Ok(()) } else { Err(reason) }
}
