//! Reads of a book, an order or the sessions, on a primary or a standby.
//!
//! ```text
//! read index -> applied here -> the executor answers, after record i -> i is committed -> reply
//! ```
//!
//! A primary's executor runs ahead of the commit index, hence the last step. A node that executed
//! a record which is then replaced restarts before its commit index passes it.
//!
//! Invariants: no read is a record of the log.
//! Limits: two seconds for each step.
//! Source: SAFETY 9.

use super::service::Service;
use crate::observe::queries::{Answer, Owner, Queries, Query};
use crate::observe::values::{price, snake_case};
use crate::wait::wait_briefly;
use gavel_api::model::{self, Consistency, Level, Sessions};
use gavel_api::{Problem, lock};
use gavel_types::{ClOrdId, MdLevel, Price, SessionSlot, SessionUuid, SymbolId};
use gavel_venue::InForce;

impl Service {
    pub(super) fn read_book(
        &self,
        name: &str,
        depth: u8,
        how: Consistency,
    ) -> Result<model::Book, Problem> {
        self.catch_up(how)?;
        let SymbolId(symbol) = self.symbol_id(name)?;
        let answer = self.query(Query::Book(SymbolId(symbol), depth), how)?;
        let level = |level: &MdLevel| Level { price: price(level.price), qty: level.qty.0 };
        let sides = answer.sides.ok_or_else(|| InForce::unknown_symbol(name))?;
        let [bids, asks] = sides.map(|(levels, count)| levels[..count].iter().map(level).collect());
        let name = self.in_force().name(SymbolId(symbol)).map(String::from);
        Ok(model::Book { index: answer.index.0, symbol, name, bids, asks })
    }

    pub(super) fn read_order(
        &self,
        session: &str,
        cl_ord_id: u64,
        how: Consistency,
    ) -> Result<model::Order, Problem> {
        let unknown = || {
            Problem::not_found(format!(
                "No session {session:?} has an order {cl_ord_id} that is live or among its last {} \
                 that ended. `gavel data trace` finds older ones.",
                gavel_book::ENDED_MAX
            ))
        };
        let digits = session.replace('-', "");
        let owner = match u128::from_str_radix(&digits, 16) {
            Ok(uuid) if digits.len() == 32 => Owner::Uuid(SessionUuid(uuid.to_be_bytes())),
            _ => Owner::Slot(SessionSlot(session.parse().map_err(|_| unknown())?)),
        };
        self.catch_up(how)?;
        let answer = self.query(Query::Order(owner, ClOrdId(cl_ord_id)), how)?;
        let order = answer.order.ok_or_else(unknown)?;
        Ok(model::Order {
            index: answer.index.0,
            order_id: order.order_id.0,
            cl_ord_id: order.cl_ord_id.0,
            symbol: order.symbol.0,
            name: self.in_force().name(order.symbol).map(String::from),
            side: snake_case(&order.side),
            status: snake_case(&order.ord_status),
            price: (order.price != Price::NULL).then(|| price(order.price)),
            qty: order.qty.0,
            leaves_qty: order.leaves_qty.0,
            cum_qty: order.cum_qty.0,
        })
    }

    pub(super) fn read_sessions(&self, how: Consistency) -> Result<Sessions, Problem> {
        self.catch_up(how)?;
        let sessions = self.venue()?.sessions.clone();
        self.query(Query::Position, how).map(|_| Sessions { sessions })
    }

    /// Waits until this node has executed every record that any node acknowledged before the call.
    pub(super) fn catch_up(&self, how: Consistency) -> Result<(), Problem> {
        let Some(replicator) =
            self.cluster.replicator.as_ref().filter(|_| how != Consistency::Stale)
        else {
            return Ok(());
        };
        let (ticket, mut index) = (replicator.reads.ask(), None);
        let is_applied = || {
            index = index.or_else(|| replicator.reads.poll(ticket));
            index.filter(|index| *index <= self.applied.read().index).map(drop)
        };
        wait_briefly(is_applied).ok_or_else(not_current)
    }

    pub(super) fn query(&self, query: Query, how: Consistency) -> Result<Answer, Problem> {
        let answer = {
            let Queries { queries, answers, asked, .. } = &mut *lock(&self.queries);
            *asked += 1;
            let mut unsent = Some((*asked, query));
            wait_briefly(|| {
                if let Some(query) = unsent.take_if(|_| queries.has_room(1)) {
                    queries.push(query);
                }
                // Discard late answers to earlier queries.
                answers.pop().filter(|answer| answer.number == *asked)
            })
        };
        let stalled = || Problem::new(503, "agent_stalled", "The executor does not answer.");
        let answer = answer.ok_or_else(stalled)?;
        let may_leave = || how == Consistency::Stale || answer.index <= self.commit.read().index;
        wait_briefly(|| may_leave().then_some(answer)).ok_or_else(not_current)
    }
}

fn not_current() -> Problem {
    let detail = "This node cannot confirm that its state is current: it is cut off, behind or \
                  under repair. Ask another node, or accept its state with stale=true (--stale).";
    Problem::new(503, "not_current", detail)
}
