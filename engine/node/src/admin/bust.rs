//! Busts a trade: finds it in the store, checks it, and logs its entry for the register.
//!
//! Invariants: the register keeps a bust's entry while its day lasts, and the machine refuses a
//! second bust of a trade that has one. A bust removes the entries of earlier days.

use super::service::Service;
use super::trades::lacks;
use crate::trades::selection::Missing;
use crate::trades::{Amount, date};
use gavel_admin::model::{Applied, Consistency};
use gavel_admin::{Caller, Problem};
use gavel_book::Book;
use gavel_contract::Clock;
use gavel_pipeline::trades::{Collector, Cursor, Trade};
use gavel_session::Sessioned;
use gavel_session::register::{ChangeRefusal, Draft};
use gavel_types::{Nanos, Table, TrdMatchId};

impl Service {
    pub(super) fn bust(&self, id: u64, caller: &Caller, dry_run: bool) -> Result<Applied, Problem> {
        self.require_register()?;
        self.catch_up(Consistency::Linearizable)?;
        let trade = self.find_unbusted(TrdMatchId(id))?;
        let now = self.clock.now().utc;
        let (draft, revision) = self.ask(move |machine| draft(machine, &trade, now))??;
        let summary = format!(
            "Trade {id} is busted: {} {} at {}.",
            Amount::new(trade.qty.0, trade.qty_scale),
            trade.symbol_name.as_str(),
            trade.price.decimal()
        );
        if dry_run {
            return Ok(Applied::new(true, summary));
        }
        let receipt = self.commit(&draft, Some(revision), &caller.note(&summary))?;
        receipt.outcome.map_err(refused)?;
        Ok(Applied { index: Some(receipt.stamp.index.0), ..Applied::new(true, summary) })
    }

    fn find_unbusted(&self, id: TrdMatchId) -> Result<Trade, Problem> {
        let mut store = self.trade_store(self.ask_with_trades(|_, stored| stored.cloned())?)?;
        if store.stored.busted_by(id).is_some() {
            return Err(busted_already(id));
        }
        let cure = "Hand over to a node that has it: `gavel cluster transfer`.";
        let found = store.stored.find(id, &mut store.files, &mut store.codec).map_err(|why| {
            Problem::conflict("trades_missing", format!("Trade {id} cannot be read: {why}. {cure}"))
        })?;
        found.ok_or_else(|| {
            match store.stored.gaps(Cursor::START).into_iter().find(|gap| gap.ids.contains(&id.0)) {
                Some(gap) => lacks(&[Missing { gap, damage: None }], cure),
                None => Problem::not_found(format!(
                    "There is no trade {id}. `gavel venue trades` lists them."
                )),
            }
        })
    }
}

/// The change that busts a trade, and the revision that it is made for.
fn draft(machine: &Sessioned<Book>, trade: &Trade, now: Nanos) -> Result<(Draft, u64), Problem> {
    let (register, mut days, mut draft) =
        (machine.register(), Collector::default(), Draft::default());
    if register.bust(trade.id).is_some() {
        return Err(busted_already(trade.id));
    }
    let today = days.day(machine, trade.symbol, now);
    if trade.day < today {
        let (id, then, today) = (trade.id, date(trade.day), date(today));
        let detail = format!(
            "Trade {id} is of {then}, and only trades of the current trading day, {today}, can be \
             busted. Correct it in clearing."
        );
        return Err(Problem::conflict("day_ended", detail));
    }
    for id in register.ids(Table::Bust) {
        let entry = register.bust(TrdMatchId(id)).map(|(entry, _)| entry);
        if entry.is_some_and(|entry| entry.day < days.day(machine, entry.symbol, now)) {
            draft.remove(Table::Bust, id);
        }
    }
    draft.bust(trade.id, &trade.bust_entry(), &trade.sides);
    machine.check_change(draft.steps()).map_err(refused)?;
    Ok((draft, register.revision()))
}

fn busted_already(id: TrdMatchId) -> Problem {
    let detail = format!("Trade {id} is busted already. `gavel venue audit` says by whom.");
    Problem::conflict("busted_already", detail)
}

fn refused(why: ChangeRefusal) -> Problem {
    let detail = match why {
        ChangeRefusal::Busted(id) => return busted_already(id),
        ChangeRefusal::Outdated | ChangeRefusal::Incomplete => {
            "Another change, or a change of the primary, came between. Try again.".into()
        }
        ChangeRefusal::Moving(_) => "Its symbol is moving to another cluster, or has left.".into(),
        ChangeRefusal::RegisterFull => "The register is full: see the limits in the manual.".into(),
        other => format!("The machine refuses it: {other:?}."),
    };
    Problem::conflict("refused", format!("The trade is not busted. {detail}"))
}
