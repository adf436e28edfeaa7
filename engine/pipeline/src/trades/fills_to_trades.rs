//! Turns the two fills of a trade into one [`Trade`], and notices busts.
//!
//! Inputs -> outputs: a machine and its next record -> the record's trades, then its busts.
//! Invariants: no result depends on an earlier record, so a collector may begin at any snapshot.
//! Limits: [`FILLS_MAX`] fills in memory. A record with more is applied in parts. Trades get the
//! names that their instrument and firms have at the end of their part.

use super::Trade;
use alloc::collections::BTreeMap;
use alloc::string::ToString;
use alloc::vec::Vec;
use gavel_contract::{Machine, OrderMachine, Outbox, StepResult, SymbolSpec};
use gavel_session::Sessioned;
use gavel_types::limits::BURST;
use gavel_types::{
    Account, Asset, Body, BustEntry, BustSide, CalendarId, CommandKind, Contract, DefineSymbol,
    ExecTrade, Feature, LogRecord, Name, Nanos, Qty, Report, ReportBody, ReportKind, SessionSlot,
    Settlement, Side, Stamp, SymbolId, Table, TradeFunds, TradingDay, Transfer, TrdMatchId,
    VenueStep,
};

/// Most fills that are held in memory before they are paired into trades.
const FILLS_MAX: usize = 1 << 16;
/// The capacity to which the buffer of fills shrinks between records.
const FILLS_KEPT: usize = 4_096;

/// Finds instruments' names: in the reference data, or in the configuration if the reference data
/// has no entry.
#[derive(Clone, Debug, Default)]
pub struct SymbolNames(BTreeMap<SymbolId, Name<64>>);

impl SymbolNames {
    #[must_use]
    pub fn new(configured: &[SymbolSpec]) -> Self {
        Self(configured.iter().map(|spec| (spec.symbol, Name::cut(&spec.name))).collect())
    }

    /// An instrument's name; its id in digits if it has none.
    #[must_use]
    pub fn of<M: OrderMachine>(&self, machine: &Sessioned<M>, symbol: SymbolId) -> Name<64> {
        let registered = machine.reference_data().instrument(symbol).map(|entry| entry.name);
        let name = registered.or_else(|| self.0.get(&symbol).copied());
        name.filter(|name| name.0[0] != 0).unwrap_or_else(|| Name::cut(&symbol.to_string()))
    }
}

#[derive(Clone, Copy, Debug)]
struct Fill {
    body: ExecTrade,
    session: SessionSlot,
    account: Account,
    settled: Option<Settlement>,
}

/// A calendar's trading day, valid until the instant `until` under one revision of the reference
/// data.
#[derive(Clone, Copy, Debug)]
struct KnownDay {
    day: TradingDay,
    until: Nanos,
    revision: u64,
}

/// Applies records to a machine, and collects their trades and busts.
#[derive(Debug, Default)]
pub struct Collector {
    names: SymbolNames,
    stamp: Option<Stamp>,
    /// True if the current record is only partly applied.
    is_paused: bool,
    /// The number of trades in the earlier parts of the current record.
    earlier: u32,
    fills: Vec<Fill>,
    awaits_settlement: bool,
    /// The record's session and transfer, and how many transfers were stored before it.
    transfer: Option<(SessionSlot, Transfer, u64)>,
    /// The trades that the record may bust, ascending. None of them was busted before.
    busts: Vec<TrdMatchId>,
    /// The units, before the current record, of each symbol that the record may redefine.
    /// Other units cancel all orders, so the record's trades have the old ones.
    units_before: BTreeMap<SymbolId, (u8, Contract)>,
    days: BTreeMap<CalendarId, KnownDay>,
    /// If the record fires transitions: each calendar's trading day before it. The auction that a
    /// transition ends belongs to that day, even if the next one has begun.
    days_before: BTreeMap<CalendarId, TradingDay>,
}

/// An outbox that notes the fills that pass through it.
struct Tap<'a, O> {
    fills: &'a mut Vec<Fill>,
    awaits_settlement: &'a mut bool,
    out: &'a mut O,
}

impl<O> Tap<'_, O> {
    /// Gives the last fill its second part. The second part of a bust belongs to no fill.
    #[inline]
    fn note_settlement(&mut self, report: &Report) {
        if core::mem::take(self.awaits_settlement)
            && let (Some(fill), Ok(ReportBody::Settlement(it))) =
                (self.fills.last_mut(), report.parse())
        {
            fill.settled = Some(*it);
        }
    }
}

impl<O: Outbox> Outbox for Tap<'_, O> {
    const IS_HOT: bool = O::IS_HOT;

    fn free(&self) -> usize {
        self.out.free().min(FILLS_MAX - self.fills.len())
    }

    #[inline(always)]
    fn push(&mut self, report: Report) {
        if report.kind == ReportKind::Settlement.code() {
            self.note_settlement(&report);
        }
        self.out.push(report);
    }

    fn unsent(&mut self, report: &Report) {
        self.out.unsent(report);
    }

    fn fill(&mut self, report: Report, account: Account) {
        let Ok(ReportBody::Trade(body)) = report.parse() else {
            unreachable!("a fill is the report of a trade")
        };
        self.fills.push(Fill { body: *body, session: report.session, account, settled: None });
        *self.awaits_settlement = report.parts > 1;
        self.out.fill(report, account);
    }
}

impl Collector {
    #[must_use]
    pub fn new(names: SymbolNames) -> Self {
        Self { names, ..Self::default() }
    }

    /// Applies a record, or its next part, and passes the reports on to `out`, which must always
    /// have room. Call [`Collector::trades`] next. If the record has paused, then call `apply`
    /// again with the same record.
    pub fn apply<M: OrderMachine>(
        &mut self,
        machine: &mut Sessioned<M>,
        record: &LogRecord,
        out: &mut impl Outbox,
    ) -> StepResult {
        let is_resumed = self.is_paused;
        if is_resumed {
            let trades = self.fills.len() / 2;
            self.fills.drain(..2 * trades);
            self.earlier += trades as u32;
            machine.probe().inspect(|probe| probe.resume());
        } else {
            machine.probe().inspect(|probe| probe.begin(record));
            self.begin(machine, record);
        }
        let tap = &mut Tap {
            fills: &mut self.fills,
            awaits_settlement: &mut self.awaits_settlement,
            out,
        };
        let mut progress =
            if is_resumed { machine.resume(tap) } else { machine.apply(record, tap) };
        while progress == StepResult::Paused && tap.fills.len() + 2 * BURST <= FILLS_MAX {
            machine.probe().inspect(|probe| probe.resume());
            progress = machine.resume(tap);
        }
        machine.probe().inspect(|probe| probe.leave());
        self.is_paused = progress == StepResult::Paused;
        progress
    }

    #[inline]
    fn begin<M: OrderMachine>(&mut self, machine: &Sessioned<M>, record: &LogRecord) {
        self.fills.clear();
        self.fills.shrink_to(FILLS_KEPT);
        self.busts.clear();
        self.stamp = Some(record.stamp);
        self.earlier = 0;
        let kinds = [CommandKind::Transfer, CommandKind::Venue, CommandKind::DefineSymbol]
            .map(CommandKind::code);
        let has_notes = !self.units_before.is_empty()
            || self.transfer.is_some()
            || !self.days_before.is_empty();
        if has_notes
            || kinds.contains(&record.command.kind)
            || machine.turned_before(record.stamp.time).is_some()
        {
            self.note_state_before(machine, record);
        }
    }

    /// Replaces the notes on the days, units and busts that a record may change.
    #[cold]
    fn note_state_before<M: OrderMachine>(&mut self, machine: &Sessioned<M>, record: &LogRecord) {
        self.units_before.clear();
        self.days_before.clear();
        self.transfer = None;
        if machine.turned_before(record.stamp.time).is_some() {
            let calendars =
                machine.reference_data().ids(Table::Schedule).map(|id| CalendarId(id as u32));
            let day = |id| Some((id, machine.day_of_auctions(id, record.stamp.time)?));
            self.days_before.extend(calendars.filter_map(day));
        }
        let book = machine.machine();
        let before = |symbol| Some((symbol, units(book, symbol)?));
        match record.command.parse() {
            Ok(Body::Transfer(asked)) => {
                self.transfer = Some((record.command.session, *asked, machine.transfers_stored()));
            }
            Ok(Body::DefineSymbol(new)) => self.units_before.extend(before(new.symbol)),
            Ok(Body::Venue(step)) if step.step == VenueStep::Commit => {
                let reference_data = machine.reference_data();
                for step in reference_data.staged_steps() {
                    match step.step {
                        VenueStep::Define | VenueStep::Redefine | VenueStep::Specify => {
                            self.units_before
                                .extend(step.read().and_then(|it: DefineSymbol| before(it.symbol)));
                        }
                        VenueStep::Put if step.table == Table::Bust.code() => {
                            self.busts.push(TrdMatchId(step.id));
                        }
                        _ => {}
                    }
                }
                self.busts.retain(|id| reference_data.bust(*id).is_none());
                self.busts.sort_unstable();
                self.busts.dedup();
            }
            _ => {}
        }
    }

    /// Calls `visit` for each trade of the part that was applied last, and at the end of a record
    /// for each bust or transfer.
    pub fn trades<M: OrderMachine>(
        &mut self,
        machine: &Sessioned<M>,
        mut visit: impl FnMut(&Trade),
    ) {
        let Some(stamp) = self.stamp else { return };
        assert!(self.is_paused || self.fills.len().is_multiple_of(2), "a trade has two fills");
        let mut nth = self.earlier;
        if !self.fills.is_empty() {
            let fills = core::mem::take(&mut self.fills);
            for pair in fills.as_chunks().0 {
                visit(&Trade { nth, ..self.trade(machine, stamp, pair.each_ref()) });
                nth += 1;
            }
            self.fills = fills;
        }
        if self.is_paused {
            return;
        }
        if let Some((slot, asked, before)) = self.transfer
            && machine.transfers_stored() > before
        {
            // No instrument has this id, so the day is that of the venue's default calendar.
            let day = self.day(machine, SymbolId(u32::MAX), stamp.time);
            for row in Trade::of_transfer(machine, (stamp, day), (slot, &asked)) {
                visit(&Trade { nth, ..row });
                nth += 1;
            }
        }
        for &id in &self.busts {
            let Some((mut entry, sides)) = machine.reference_data().bust(id) else { continue };
            if !machine.has(Feature::Adjustments)
                && let Some((scale, _)) = units(machine.machine(), entry.symbol)
            {
                entry.qty_scale = scale;
            }
            let money = machine.reference_data().bust_funds(id);
            visit(&Trade {
                nth,
                is_bust: true,
                ..self.named(machine, (stamp, id), entry, sides, money)
            });
            nth += 1;
        }
    }

    fn trade<M: OrderMachine>(
        &mut self,
        machine: &Sessioned<M>,
        stamp: Stamp,
        mut fills: [&Fill; 2],
    ) -> Trade {
        let ExecTrade { order, last_px: price, last_qty: qty, trd_match_id, .. } = fills[0].body;
        assert!(fills[1].body.trd_match_id == trd_match_id, "the fills of a trade are adjacent");
        if order.side == Side::Sell {
            fills.reverse();
        }
        let sides = fills.map(|&Fill { ref body, session, account, .. }| {
            let session = &machine.sessions()[session.0 as usize];
            BustSide {
                session: session.uuid,
                key_id: session.key_id,
                order_id: body.order.order_id,
                cl_ord_id: body.order.cl_ord_id,
                exec_id: body.exec_id,
                account,
                firm: machine.machine().firm_of(account),
            }
        });
        let time = stamp.time;
        let symbol = order.symbol;
        let is_uncross = order.detail != b'Y' && !self.days_before.is_empty();
        let before = is_uncross
            .then(|| self.days_before.get(&machine.reference_data().calendar_of(symbol)).copied());
        let day = before.flatten().unwrap_or_else(|| self.day(machine, symbol, time));
        let known = self.units_before.get(&symbol).copied();
        let (qty_scale, Contract { multiplier, currency, .. }) =
            known.or_else(|| units(machine.machine(), symbol)).unwrap_or_default();
        let entry = BustEntry {
            time,
            price,
            qty,
            symbol,
            day,
            qty_scale,
            reserved: 0,
            multiplier,
            currency,
        };
        let aggressor = if order.detail == b'Y' { order.side.code() } else { 0 };
        let cum_qty = fills.map(|it| it.body.order.cum_qty);
        let leaves_qty = fills.map(|it| it.body.order.leaves_qty);
        let settled = fills[0].settled.as_ref().zip(fills[1].settled.as_ref());
        let money = settled.map(|(buy, sale)| (TradeFunds::of(buy, sale), [buy.base, buy.quote]));
        let named = self.named(machine, (stamp, trd_match_id), entry, sides, money);
        Trade { aggressor, cum_qty, leaves_qty, ..named }
    }

    /// Builds a [`Trade`], adding the instrument's and the firms' names.
    fn named<M: OrderMachine>(
        &self,
        machine: &Sessioned<M>,
        (stamp, id): (Stamp, TrdMatchId),
        BustEntry { time, price, qty, symbol, day, qty_scale, multiplier, currency, .. }: BustEntry,
        sides: [BustSide; 2],
        money: Option<(TradeFunds, [Asset; 2])>,
    ) -> Trade {
        let (funds, assets) = money.unwrap_or_default();
        let firm_name = |side: BustSide| {
            machine.reference_data().firm(side.firm).map_or(Name([0; 64]), |firm| firm.name)
        };
        Trade {
            id,
            index: stamp.index,
            time,
            price,
            qty,
            sides,
            cum_qty: [Qty(0); 2],
            leaves_qty: [Qty(0); 2],
            symbol,
            nth: 0,
            day,
            qty_scale,
            aggressor: 0,
            is_bust: false,
            transfer: 0,
            reserved: [0; 2],
            funds,
            assets,
            posted: money.map_or(Nanos(0), |_| stamp.time),
            symbol_name: self.names.of(machine, symbol),
            firm_names: sides.map(firm_name),
            multiplier,
            currency,
        }
    }

    /// An instrument's trading day at `now`. The answer is cached until the calendar's next
    /// transition, so `now` must not fall from one call to the next.
    pub fn day<M: OrderMachine>(
        &mut self,
        machine: &Sessioned<M>,
        symbol: SymbolId,
        now: Nanos,
    ) -> TradingDay {
        let reference_data = machine.reference_data();
        let calendar = reference_data.calendar_of(symbol);
        let revision = reference_data.revision();
        let is_valid = |known: &&KnownDay| known.revision == revision && now < known.until;
        if let Some(known) = self.days.get(&calendar).filter(is_valid) {
            return known.day;
        }
        let Some(day) =
            reference_data.transition_at(calendar, now).map(|transition| transition.day)
        else {
            return TradingDay::utc(now);
        };
        let next = reference_data
            .schedule(calendar)
            .map(|transition| transition.at())
            .find(|at| *at > now);
        self.days
            .insert(calendar, KnownDay { day, until: next.unwrap_or(Nanos(u64::MAX)), revision });
        day
    }

    /// The earliest of the instruments' trading days at `now`; without any, the day in UTC.
    pub(crate) fn earliest_day<M: OrderMachine>(machine: &Sessioned<M>, now: Nanos) -> TradingDay {
        let mut days = Self::default();
        let symbols = (0..).map_while(|nth| machine.machine().nth_symbol(nth));
        symbols.map(|symbol| days.day(machine, symbol, now)).min().unwrap_or(TradingDay::utc(now))
    }
}

/// A symbol's *units*: the scale of its quantities, and its contract.
fn units(book: &impl OrderMachine, symbol: SymbolId) -> Option<(u8, Contract)> {
    let contract = book.product(symbol).map(|it| it.contract).unwrap_or_default();
    Some((book.symbol_state(symbol)?.definition.qty_scale, contract))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{negotiate, order, plan};
    use gavel_book::Book;
    use gavel_contract::{BookPlan, Discard};
    use gavel_types::{
        AdminStart, Command, Index, NewOrder, Price, Regime, RulesVersion, SeqNo, StpInstruction,
        Term, VenueLimits,
    };

    const LOTS: u64 = 3 * FILLS_MAX as u64;

    /// An empty machine, and the command that starts it under these rules.
    fn venue(rules: RulesVersion) -> (Sessioned<Book>, Command) {
        let symbol = SymbolSpec {
            symbol: SymbolId(1),
            name: "A".into(),
            tick: Price(1),
            lot: Qty(1),
            price_min: Price(1),
            price_max: Price(9),
            qty_max: Qty(LOTS),
            qty_scale: 0,
            stp: StpInstruction::Allow,
            protection: Price(0),
        };
        let book = Book::new(&BookPlan { symbols: vec![symbol], ..plan().book });

        let regime = Regime { rules, limits: VenueLimits::default() };
        let start = AdminStart {
            incarnation: 1,
            configuration: 0,
            idle_expiry_ms: 0,
            regime: regime.stored(),
        };
        (
            Sessioned::new(&plan().session, book),
            Command::admin_start(SessionSlot::NONE, SeqNo(0), &start),
        )
    }

    #[test]
    fn a_bust_has_the_units_of_its_trade_and_not_the_present_ones() {
        let (mut machine, start) = venue(RulesVersion::CURRENT);
        let mut collector = Collector::default();
        let zero = Trade::zeroed();
        let symbol = SymbolId(1);
        let currency = Name::cut("EUR");
        let entry = Trade { symbol, qty_scale: 3, multiplier: 25, currency, ..zero }.bust_entry();
        let mut draft = gavel_session::reference_data::Draft::default();
        let commands = draft.bust(TrdMatchId(1), &entry, &zero.sides, None).commands(1, None, b"");
        let mut busts = Vec::new();
        for (index, command) in (1..).map(Index).zip([start].into_iter().chain(commands)) {
            let stamp = Stamp { index, term: Term(1), time: Nanos(1) };
            _ = collector.apply(&mut machine, &LogRecord { stamp, command }, &mut Discard);
            collector.trades(&machine, |it| busts.push(it.bust_entry()));
        }
        assert_eq!(busts, [entry]);
    }

    #[test]
    fn an_old_record_with_very_many_trades_is_collected_in_bounded_memory() {
        let (mut machine, start) = venue(RulesVersion(4));
        let mut collector = Collector::default();
        let first = order(0, 1, LOTS);
        let Ok(Body::NewOrder(buy)) = first.parse() else { panic!("{first:?}") };
        let iceberg = NewOrder { side: Side::Sell, display_qty: Qty(1), ..*buy };
        let commands = [
            start,
            negotiate(0),
            Command::new_order(SessionSlot(0), SeqNo(1), &iceberg),
            order(0, 2, LOTS),
        ];
        let mut trades = 0;
        for (index, command) in (1..).map(Index).zip(commands) {
            let record =
                LogRecord { stamp: Stamp { index, term: Term(1), time: Nanos(1) }, command };
            let mut progress = StepResult::Paused;
            while progress == StepResult::Paused {
                progress = collector.apply(&mut machine, &record, &mut Discard);
                assert!(collector.fills.capacity() <= FILLS_MAX);
                collector.trades(&machine, |trade| {
                    assert_eq!((u64::from(trade.nth), trade.id), (trades, TrdMatchId(trades + 1)));
                    trades += 1;
                });
            }
        }
        assert_eq!(trades, LOTS);
    }
}
