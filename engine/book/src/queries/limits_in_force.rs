//! The risk limits and the fee rates of a firm, as it may ask for them.

use crate::book::Book;
use crate::risk::{Limits, Party};
use crate::tables::book_and_ladder_ids::BookIndex;
use gavel_types::{Account, LimitsInForce, PartyLimits, Price, Qty, SessionSlot};

impl Book {
    pub(crate) fn limits_of_sender(
        &self,
        session: SessionSlot,
        account: Account,
        place: BookIndex,
    ) -> LimitsInForce {
        let rules = &self.books[place.index()].rules;
        let [of_account, mut of_firm] = self.risk.parties_of(account).map(|tracked| {
            tracked
                .map(|of| shown(self.risk.party(of), self.limits_in(of, place)))
                .unwrap_or_default()
        });
        of_firm.is_blocked |= self.has_own_kill_switch(self.risk.firms.of(account));
        let own = &self.risk.sessions[session.0 as usize];
        let mut of_session = shown(own, own.limits);
        of_session.is_blocked |= self.risk.is_venue_killed
            || self.risk.is_venue_stopped
            || self.books[place.index()].is_killed;
        let funding = rules.contract.funding;
        let of_its_firm = self.funds.fees_of_firm(self.risk.firms.of(account));
        LimitsInForce {
            request_id: 0,
            symbol: rules.symbol,
            account,
            fees: of_its_firm.filter(|_| funding.is_funded()).unwrap_or(funding.fees),
            reserved: 0,
            of_session,
            of_account,
            of_firm,
        }
    }
}

fn shown(party: &Party, limits: Limits) -> PartyLimits {
    PartyLimits {
        qty_max: Qty(limits.qty_max),
        value_max: limits.notional_max,
        position_max: Qty(limits.position_max),
        collar: Price(limits.collar),
        orders_max: limits.orders_max,
        rate_per_s: limits.rate_per_s,
        rate_burst: limits.rate_burst,
        duplicate_ms: limits.duplicate_ms,
        is_blocked: party.is_killed || party.is_stopped,
        reserved: [0; 7],
    }
}
