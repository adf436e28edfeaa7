//! SecurityStatusRequest: a symbol moves to another phase.
//!
//! Source: RULES.md, "Phases".

use super::ReferenceBook;
use super::order::some_price;
use gavel_types::{
    CommandKind, Price, RulesVersion, SessionSlot, SetPhase, SteeringResult, TradingPhase,
};

impl ReferenceBook {
    pub(super) fn set_phase(&mut self, (session, by_hours): (SessionSlot, bool), asked: &SetPhase) {
        let (mut affected, mut begins) = (0, false);
        let result = if !self.symbols.contains_key(&asked.symbol) {
            SteeringResult::UnknownSymbol
        } else if asked.reference < Price(1) {
            SteeringResult::ValueIncorrect
        } else {
            let was_continuous = self.symbol(asked.symbol).is_continuous();
            affected = self.move_to_phase(by_hours, asked);
            begins = !was_continuous && self.symbol(asked.symbol).is_continuous();
            SteeringResult::Done
        };
        if session != SessionSlot::NONE {
            self.steered(session, asked.request_id, CommandKind::SetPhase, (result, affected));
        }
        if begins {
            self.give_all_a_chance(asked.symbol);
        }
    }

    /// Changes the symbol's phase; returns the number of day orders that expired.
    fn move_to_phase(&mut self, by_hours: bool, asked: &SetPhase) -> u64 {
        let (rules, before) = (self.rules, self.symbol(asked.symbol).phase);
        let is_closing = asked.phase == TradingPhase::Closed;
        // The trading schedule opens only closed symbols; it never lifts a halt.
        if by_hours && !is_closing && before != TradingPhase::Closed {
            return 0;
        }
        let symbol = self.symbol_mut(asked.symbol);
        if let Some(reference) = some_price(asked.reference) {
            symbol.reference = Some(reference);
            if rules >= RulesVersion::TRADING_DAYS {
                symbol.last = None;
            }
        }
        if before.is_collecting() && !asked.phase.is_collecting() {
            self.uncross(asked.symbol);
        }
        let symbol = self.symbol_mut(asked.symbol);
        if !by_hours || before != TradingPhase::Halt {
            symbol.phase = asked.phase;
        }
        if is_closing && before != TradingPhase::Closed {
            if rules >= RulesVersion::TRADING_DAYS {
                symbol.end_day();
            }
            self.expire_day(asked.symbol)
        } else {
            0
        }
    }
}
