//! Busts a trade: finds it in the store, checks it, and logs its entry for the reference data.
//!
//! Invariants: the reference data lists each bust while its day takes busts, and the machine
//! refuses to bust a listed trade again. A bust therefore needs no check of the reference data's
//! revision. The entries of earlier days are removed with the next bust, or when the reference data
//! is half full.

use super::bust_reference_prices::Centres;
use crate::admin::service::Service;
use crate::venue::bust_window::without_earlier_days;
use gavel_admin::Caller;
use gavel_api::model::{Applied, Consistency};
use gavel_api::{Problem, lock};
use gavel_book::Book;
use gavel_contract::Clock;
use gavel_history::export::date;
use gavel_history::export::resolve_trade_request::lacks;
use gavel_history::export::trade_store_scan::Missing;
use gavel_pipeline::trades::{Cursor, StoredTrades, Trade};
use gavel_session::Sessioned;
use gavel_session::reference_data::{ChangeRefusal, Draft};
use gavel_types::{Nanos, SteeringResult, TrdMatchId};
use gavel_venue::{Amount, BustDays};

impl Service {
    pub(in crate::admin) fn bust(
        &self,
        id: u64,
        caller: &Caller,
        dry_run: bool,
    ) -> Result<Applied, Problem> {
        self.writer.require_supported_rules()?;
        self.reader.catch_up(Consistency::Linearizable)?;
        let trade = self.find_unbusted(TrdMatchId(id))?;
        let mut recent = lock(&self.busting);
        let now = self.clock.now().utc;
        let (draft, centres, stored, applied) =
            self.reader.committed_or_older(move |machine, stored| {
                let centres = Centres::of(machine.machine(), trade.symbol);
                (draft(machine, &trade, now), centres, stored.cloned(), machine.applied())
            })?;
        recent.retain(|(_, index)| *index > applied);
        let mut draft = draft?;
        let mut summary = format!(
            "Trade {id} is busted: {} {} at {}.",
            Amount::new(trade.qty.0, trade.qty_scale),
            trade.symbol_name.as_str(),
            trade.price.decimal()
        );
        let unseen = Vec::from_iter(recent.iter().map(|(id, _)| *id));
        summary += &centres.correct(&trade, (&mut self.trade_store(stored)?, &unseen), &mut draft);
        if self.start.settings.feed.is_some() && self.reader.cached_venue().is_former(trade.symbol)
        {
            summary += " The feed no longer knows its instrument: tell the subscribers yourself.";
        }
        if trade.has_money() {
            summary += " Its money and fees go back; an account that has spent them will owe.";
            summary += " An account that has them on hold loses all its orders, and a reservation \
                        that is open can still be paid out.";
        }
        if dry_run {
            return Ok(Applied::new(true, summary));
        }
        let receipt = self.writer.commit(&draft, None, &caller.note(&summary))?;
        receipt.outcome.map_err(refused)?;
        recent.push((trade.id, receipt.stamp.index));
        Ok(Applied { index: Some(receipt.stamp.index.0), ..Applied::new(true, summary) })
    }

    fn find_unbusted(&self, id: TrdMatchId) -> Result<Trade, Problem> {
        let early =
            self.find_stored(id, self.reader.committed_or_older(|_, stored| stored.cloned())?);
        // Try again after waiting for the shadow, which may not have stored the trade yet.
        early.or_else(|_| {
            self.find_stored(id, self.reader.committed_with_trades(|_, stored| stored.cloned())?)
        })
    }

    fn find_stored(&self, id: TrdMatchId, stored: Option<StoredTrades>) -> Result<Trade, Problem> {
        let mut store = self.trade_store(stored)?;
        if store.stored.busted_by(id).is_some() {
            return Err(busted_already(id));
        }
        let remedy = "`gavel status` shows whether this node is fetching it. Otherwise hand over \
                    to a node that has it: `gavel cluster transfer`. If the time for busts has \
                    ended, no node can bust it. Correct it in clearing then.";
        let found = store.stored.find(id, &mut store.files, &mut store.codec).map_err(|why| {
            let mut extents = store.stored.pieces(Cursor::START).map(|piece| piece.extent());
            if let Some(gap) = extents.find(|gap| gap.ids.contains(&id.0)) {
                self.report_damage(&[Missing { gap, damage: Some(why.clone()) }]);
            }
            Problem::conflict(
                "trades_missing",
                format!("Trade {id} cannot be read: {why}. {remedy}"),
            )
        })?;
        if let Some(trade) = found {
            return Ok(trade);
        }
        let gap = store.stored.gaps(Cursor::START).into_iter().find(|gap| gap.ids.contains(&id.0));
        let gap = gap.ok_or_else(|| {
            Problem::not_found(format!("There is no trade {id}. `gavel venue trades` lists them."))
        })?;
        let now = self.clock.now().utc;
        let day = gap.days[1];
        if self.reader.committed_or_older(move |it, _| BustDays::at(it, now).are_after(day))? {
            let detail =
                format!("The trading day of trade {id} has ended. Correct it in clearing.");
            return Err(Problem::conflict("day_ended", detail));
        }
        Err(lacks(&[Missing { gap, damage: None }], remedy))
    }
}

/// The change that busts a trade.
fn draft(machine: &Sessioned<Book>, trade: &Trade, now: Nanos) -> Result<Draft, Problem> {
    if machine.reference_data().bust(trade.id).is_some() {
        return Err(busted_already(trade.id));
    }
    let mut days = BustDays::at(machine, now);
    let first = days.first(trade.symbol);
    let is_of_close = trade.aggressor().is_none() && days.is_of_recent_close(&trade.bust_entry());
    if trade.day < first && !is_of_close {
        let id = trade.id;
        let then = date(trade.day);
        let first = date(first);
        let detail = format!(
            "Trade {id} is of {then}, and only trades from the trading day {first} on can be \
             busted. Correct it in clearing. The venue's `bust_hours` gives later days more time."
        );
        return Err(Problem::conflict("day_ended", detail));
    }
    // The assets may have got other decimals since the trade, and may do so before the commit.
    let assets = trade.assets.map(|it| machine.reference_data().asset(it.id).unwrap_or(it));
    let funds = trade.funds.in_units_of(trade.assets, assets).ok_or_else(|| {
        let detail = "The trade's amounts do not fit the present decimals of its assets.";
        Problem::conflict("refused", detail)
    })?;
    let mut draft = without_earlier_days(machine, now);
    draft.bust(trade.id, &trade.bust_entry(), &trade.sides, trade.has_money().then_some(&funds));
    if trade.has_money() {
        draft.expect_decimals(assets);
    }
    machine.check_change(draft.steps()).map_err(refused)?;
    Ok(draft)
}

fn busted_already(id: TrdMatchId) -> Problem {
    let detail = format!("Trade {id} is busted already. `gavel venue audit` says by whom.");
    Problem::conflict("busted_already", detail)
}

fn refused(why: ChangeRefusal) -> Problem {
    let detail = match why {
        ChangeRefusal::Busted(id) => return busted_already(id),
        ChangeRefusal::Outdated | ChangeRefusal::Incomplete => {
            "A change of the primary or of an asset came between. Try again.".into()
        }
        ChangeRefusal::Moving(_) => {
            "Its instrument is moving to another cluster, or has left.".into()
        }
        ChangeRefusal::ReferenceDataFull => {
            "The reference data has no room for more busts today.".into()
        }
        ChangeRefusal::Refused { why: SteeringResult::NoRoom, .. } => {
            "The table of balances is full. Raise book.balances_max and restart.".into()
        }
        other => format!("The machine refuses it: {other:?}."),
    };
    Problem::conflict("refused", format!("The trade is not busted. {detail}"))
}
