//! Reads of a book, an order or the sessions, on a primary or a standby.
//!
//! ```text
//! read index -> applied here -> the executor answers, after record i -> i is committed -> reply
//! ```
//!
//! A primary's executor runs ahead of the commit index, hence the last step. A node that executed
//! a record which is then replaced restarts before its commit index passes it.
//!
//! Invariants: the executor answers one query a duty cycle, between two records, without
//! allocating. No read is a record of the log.
//! Limits: [`READ_TIMEOUT`].
//! Source: SAFETY 9.

use super::export::{self, Exported, Exporter};
use super::service::Service;
use super::tables::{decimal, snake_case};
use gavel_admin::model::{self, Consistency, DEPTH_MAX, Level, Sessions};
use gavel_admin::{Node, Problem, lock};
use gavel_book::Book;
use gavel_link::{Reader, Writer, ring};
use gavel_pipeline::session::Sessioned;
use gavel_pipeline::session::moves::{MoveReceipt, MoveState};
use gavel_types::{
    ClOrdId, Index, MdLevel, OrderState, Price, Qty, SessionSlot, SessionUuid, Side, SymbolId,
};
use std::time::{Duration, Instant};

/// Longest wait for each step of a read: longer than a failover.
const READ_TIMEOUT: Duration = Duration::from_secs(2);
/// Initial polling interval.
const POLL: Duration = Duration::from_micros(50);

#[derive(Clone, Copy)]
pub(super) enum Query {
    Book(SymbolId, u8),
    Order(Owner, ClOrdId),
    Move(SymbolId),
    /// Starts the export of a move with this number.
    Export(SymbolId, u32),
    /// Asks only for the applied index.
    Position,
}

#[derive(Clone, Copy)]
pub(super) enum Owner {
    Slot(SessionSlot),
    Uuid(SessionUuid),
}

#[derive(Clone, Copy)]
pub(super) struct Answer {
    pub(super) number: u64,
    index: Index,
    /// Bids and asks, each with its number of levels.
    sides: Option<[([MdLevel; DEPTH_MAX as usize], usize); 2]>,
    order: Option<OrderState>,
    /// `None` if the matching rules in force do not support symbol moves.
    pub(super) symbol_move: Option<((MoveState, u32), MoveReceipt)>,
}

/// Answers queries on the executor's thread.
pub(super) struct Responder {
    queries: Reader<(u64, Query)>,
    answers: Writer<Answer>,
    pub(super) exporter: Exporter,
}

/// The admin API's ends of the query and answer rings.
pub(super) struct Queries {
    queries: Writer<(u64, Query)>,
    answers: Reader<Answer>,
    pub(super) exported: Reader<Exported>,
    asked: u64,
}

pub(super) fn links() -> (Responder, Queries) {
    let (queries, answers) = (ring(1), ring(1));
    let (exporter, exported) = export::links();
    let responder = Responder { queries: queries.1, answers: answers.0, exporter };
    (responder, Queries { queries: queries.0, answers: answers.1, exported, asked: 0 })
}

impl Responder {
    #[inline]
    pub(super) fn is_asked(&self) -> bool {
        self.queries.waiting() > 0 && self.answers.has_room(1)
    }

    #[cold]
    pub(super) fn answer(&mut self, machine: &Sessioned<Book>) {
        let Some((number, query)) = self.queries.pop() else { return };
        let mut answer = Answer {
            number,
            index: machine.applied(),
            sides: None,
            order: None,
            symbol_move: None,
        };
        match query {
            Query::Book(symbol, depth) => {
                let side = |side| {
                    let mut levels = [MdLevel { price: Price(0), qty: Qty(0) }; DEPTH_MAX as usize];
                    let count =
                        machine.machine().depth(symbol, side, &mut levels[..depth.into()])?;
                    Some((levels, count))
                };
                answer.sides = side(Side::Buy).zip(side(Side::Sell)).map(Into::into);
            }
            Query::Order(session, cl_ord_id) => {
                let slot = match session {
                    Owner::Slot(slot) => Some(slot),
                    Owner::Uuid(uuid) => machine.slot(&uuid),
                };
                let slot = slot.filter(|slot| {
                    machine.sessions().get(slot.0 as usize).is_some_and(|it| it.is_negotiated())
                });
                answer.order = slot.and_then(|slot| machine.machine().order_state(slot, cl_ord_id));
            }
            Query::Move(symbol) => {
                // Until its first AdminStart record, a machine has the build's matching rules, not
                // the log's.
                let has_moves = machine.has_moves() && machine.regime().has_limits();
                answer.symbol_move =
                    has_moves.then(|| (machine.move_state(symbol), machine.move_receipt()));
            }
            Query::Export(symbol, of_move) => self.exporter.begin(number, symbol, of_move),
            Query::Position => {}
        }
        self.answers.push(answer);
    }
}

impl Service {
    pub(super) fn read_book(
        &self,
        name: &str,
        depth: u8,
        how: Consistency,
    ) -> Result<model::Book, Problem> {
        let unknown = || {
            Problem::not_found(format!("There is no symbol {name:?}. `gavel symbols` lists them."))
        };
        let named = self.start.settings.plan.book.symbols.iter().find(|spec| spec.name == name);
        let symbol = named.map(|spec| spec.symbol.0).or_else(|| name.parse().ok());
        let symbol = symbol.ok_or_else(unknown)?;
        self.catch_up(how)?;
        let answer = self.query(Query::Book(SymbolId(symbol), depth), how)?;
        let level = |level: &MdLevel| Level { price: price(level.price), qty: level.qty.0 };
        let sides = answer.sides.ok_or_else(unknown)?;
        let [bids, asks] = sides.map(|(levels, count)| levels[..count].iter().map(level).collect());
        Ok(model::Book { index: answer.index.0, symbol, bids, asks })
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
                 that ended. `gavel journal trace` finds older ones.",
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
        let Some(replicator) = self.replicator.as_ref().filter(|_| how != Consistency::Stale)
        else {
            return Ok(());
        };
        let (ticket, mut index) = (replicator.reads.ask(), None);
        let is_applied = || {
            index = index.or_else(|| replicator.reads.poll(ticket));
            index.filter(|index| *index <= self.applied.read().index).map(drop)
        };
        wait(is_applied).ok_or_else(not_current)
    }

    pub(super) fn query(&self, query: Query, how: Consistency) -> Result<Answer, Problem> {
        let answer = {
            let Queries { queries, answers, asked, .. } = &mut *lock(&self.queries);
            *asked += 1;
            let mut unsent = Some((*asked, query));
            wait(|| {
                if let Some(query) = unsent.take_if(|_| queries.has_room(1)) {
                    queries.push(query);
                }
                // An earlier query may be answered late.
                answers.pop().filter(|answer| answer.number == *asked)
            })
        };
        let stalled = || Problem::new(503, "agent_stalled", "The executor does not answer.");
        let answer = answer.ok_or_else(stalled)?;
        let may_leave = || how == Consistency::Stale || answer.index <= self.commit.read().index;
        wait(|| may_leave().then_some(answer)).ok_or_else(not_current)
    }
}

fn not_current() -> Problem {
    let detail = "This node cannot confirm that its state is current: it is cut off, behind or \
                  under repair. Ask another node, or accept its state with stale=true (--stale).";
    Problem::new(503, "not_current", detail)
}

fn price(price: Price) -> String {
    format!("{}{}", if price.0 < 0 { "-" } else { "" }, decimal(price.0.unsigned_abs()))
}

/// Polls, ever more slowly, until there is a value or [`READ_TIMEOUT`] has passed.
pub(super) fn wait<T>(mut poll: impl FnMut() -> Option<T>) -> Option<T> {
    let began = Instant::now();
    loop {
        let waited = began.elapsed();
        match poll() {
            None if waited < READ_TIMEOUT => std::thread::park_timeout(POLL + waited / 16),
            value => return value,
        }
    }
}
