//! Pages of balances and reservations.
//!
//! Invariants: all pages of a listing come from one copy, so each asset sums to its supply.
//! Limits: [`SHEETS_MAX`] copies are kept, each for [`KEPT`] after its latest page.

use crate::admin::service::Service;
use crate::observe::executor_queries::Query;
use gavel_api::model::{BalancePage, BalancePageQuery};
use gavel_api::{Problem, lock};
use gavel_contract::Clock;
use gavel_history::export::balance_rows::Sheet;
use std::time::{Duration, Instant};

const SHEETS_MAX: usize = 4;
const KEPT: Duration = Duration::from_secs(120);

impl Service {
    pub(in crate::admin) fn read_balances(
        &self,
        query: BalancePageQuery,
    ) -> Result<BalancePage, Problem> {
        let BalancePageQuery { filter, consistency, format, limit, from } = query;
        let (sheet, first) = if let Some(from) = from {
            let kept = lock(&self.sheets).extract_if(.., |it| it.0 == from).next();
            let detail = "This node no longer has the rest of that listing. Begin it again.";
            kept.map(|(_, _, rest)| rest).ok_or_else(|| Problem::conflict("expired", detail))?
        } else {
            self.reader.catch_up(consistency)?;
            // A fill may be answered before its commit, which the shadow follows.
            self.reader.executed(Query::Position, consistency)?;
            (self.reader.committed(move |machine| Sheet::of(machine, &filter))??.sorted(), 0)
        };
        let end = sheet.rows().min(first + limit);
        let next = (end < sheet.rows()).then(|| format!("{}_{end}", self.clock.now().utc.0));
        let page = BalancePage { text: sheet.text(first..end, format), index: sheet.index.0, next };
        if let Some(next) = page.next.clone() {
            let mut sheets = lock(&self.sheets);
            sheets.insert(0, (next, Instant::now(), (sheet, end)));
            sheets.truncate(SHEETS_MAX);
        }
        Ok(page)
    }

    pub(in crate::admin) fn forget_sheets(&self) {
        lock(&self.sheets).retain(|(_, read_at, _)| read_at.elapsed() < KEPT);
    }
}
