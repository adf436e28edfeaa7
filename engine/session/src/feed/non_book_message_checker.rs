//! Judges what the feed says beside its books, as a handler of both channels would read it. The
//! simulator, the drill of the whole venue and tests use it; a node does not.
//!
//! Inputs -> outputs: each record's reports and messages -> the first untruth.
//! Invariants checked, under version 5 of the rules:
//! - A message has its record's time, once the log has the feed's zone.
//! - When no work is left, as many instruments are shown as open as take orders, every auction has
//!   had a cross, and the prints less the broken ones add up to the fills less the busted ones.

use crate::Sessioned;
use crate::symbol_move::MoveState;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use gavel_contract::{Machine, OrderMachine};
use gavel_types::{
    DefineSymbol, FeedChannel, FeedMessage, Nanos, Qty, Report, ReportBody, Side, SymbolId,
    SystemEventCode, TradingPhase, TradingState, TrdMatchId,
};
use gavel_wire::feed::{Body, CROSS_NUMBERS, decode};

/// Follows a log from its first record.
#[derive(Debug, Default)]
pub struct FeedCheck {
    /// The published states, by channel and instrument.
    states: [BTreeMap<u32, TradingState>; 2],
    /// The symbols that were in an auction at the last comparison, and the crosses since then.
    called: BTreeSet<SymbolId>,
    crosses: usize,
    /// The day (YYMMDD) that `prints` and `trades` belong to.
    day: u32,
    prints: BTreeMap<TrdMatchId, Qty>,
    /// Each trade's quantity, and the definition that its symbol had.
    trades: BTreeMap<TrdMatchId, (Qty, DefineSymbol)>,
    /// The traded less the published volume since the last comparison.
    untold: i128,
    /// False if, since the last comparison, the day has changed, or a trade of another day or
    /// another definition was busted.
    is_comparable: bool,
}

impl FeedCheck {
    /// Takes what the record that `machine` has just applied has made.
    ///
    /// # Errors
    /// What is untrue, in words.
    pub fn follow<'a, M: OrderMachine>(
        &mut self,
        machine: &Sessioned<M>,
        reports: impl IntoIterator<Item = &'a Report>,
        messages: &[FeedMessage],
    ) -> Result<(), String> {
        for report in reports {
            if let Ok(ReportBody::Trade(fill)) = report.parse()
                && fill.order.side == Side::Buy
            {
                let state = machine.machine.symbol_state(fill.order.symbol);
                self.trades
                    .extend(state.map(|it| (fill.trd_match_id, (fill.last_qty, it.definition))));
                self.untold += i128::from(fill.last_qty.0);
            }
        }
        messages.iter().try_for_each(|message| self.read(machine, message))?;
        let day = if machine.feed_works_in_steps() { machine.feed().session.day() } else { 0 };
        if core::mem::replace(&mut self.day, day) != day || day == 0 {
            *self = Self { states: core::mem::take(&mut self.states), day, ..Self::default() };
        }
        if day == 0 || machine.due() == Nanos(0) { Ok(()) } else { self.compare(machine) }
    }

    fn read<M: OrderMachine>(
        &mut self,
        machine: &Sessioned<M>,
        sent: &FeedMessage,
    ) -> Result<(), String> {
        let Some(message) = decode(sent.channel, sent.bytes()) else { return Ok(()) };
        let status = machine.feed();
        let states = &mut self.states[sent.channel as usize];
        let is_timed = sent.channel == FeedChannel::Itch
            && status.zone.is_known()
            && sent.session == status.session;
        if is_timed && status.midnight.0 + message.time_ns != machine.feed.stamp.time.0 {
            return Err(format!("{message:?} lacks the time of its record"));
        }
        match message.body {
            Body::System(SystemEventCode::StartOfMessages) => states.clear(),
            Body::State(state) => _ = states.insert(message.instrument, state),
            Body::Executed { qty, trade, .. }
            | Body::Hidden { qty, trade, .. }
            | Body::Cross { qty, trade, .. } => {
                self.crosses += usize::from(matches!(message.body, Body::Cross { .. }));
                self.prints.insert(trade, qty);
                self.untold -= i128::from(qty.0);
            }
            Body::Broken { trade } => {
                let is_in_force = |it: &DefineSymbol| {
                    machine.machine.symbol_state(it.symbol).is_some_and(|now| now.definition == *it)
                };
                self.untold += self.prints.remove(&trade).map_or(0, |qty| i128::from(qty.0));
                match self.trades.remove(&trade).filter(|(_, it)| is_in_force(it)) {
                    Some((qty, _)) => self.untold -= i128::from(qty.0),
                    None if trade.0 >= CROSS_NUMBERS => {}
                    // The auction's other trades may have been printed again in another scale.
                    None => (self.is_comparable, self.trades) = (false, BTreeMap::new()),
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn compare<M: OrderMachine>(&mut self, machine: &Sessioned<M>) -> Result<(), String> {
        let before = core::mem::take(&mut self.called);
        let mut open = [0; 2];
        let mut auctions = 0;
        let symbols = (0..).map_while(|nth| machine.machine.nth_symbol(nth));
        let here = symbols.filter(|it| machine.move_state(*it).0 == MoveState::Open);
        for state in here.filter_map(|it| machine.machine.symbol_state(it)) {
            let symbol = state.definition.symbol;
            let is_called = state.phase.is_collecting();
            let takes_orders =
                (is_called || state.phase == TradingPhase::Continuous) && !state.is_blocked;
            open[usize::from(is_called)] += usize::from(takes_orders);
            // A recovery halt begins a new session of the feed, which shows no call of the symbol.
            if !state.has_recovery_halt {
                auctions += usize::from(!is_called && before.contains(&symbol));
                self.called.extend(is_called.then_some(symbol));
            }
        }
        let count = |state| self.states.iter().flatten().filter(|(_, it)| **it == state).count();
        let shown = [TradingState::Trading, TradingState::Call].map(count);
        if shown != open {
            return Err(format!(
                "{shown:?} instruments are shown trading and in a call, not {open:?}"
            ));
        }
        if self.crosses < auctions {
            return Err(format!("{auctions} auctions have ended with {} crosses", self.crosses));
        }
        if self.is_comparable && self.untold != 0 {
            return Err(format!("the traded less the published volume is {}", self.untold));
        }
        self.crosses = 0;
        self.untold = 0;
        self.is_comparable = true;
        Ok(())
    }
}
