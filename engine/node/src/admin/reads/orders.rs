//! Reads of a book, an order or the sessions, on a primary or a standby.

use crate::admin::service::Service;
use crate::observe::api_conversions::price;
use crate::observe::executor_queries::{Owner, Query};
use crate::observe::table_rows::Selection;
use gavel_api::Problem;
use gavel_api::model::{self, Consistency, Level, Sessions};
use gavel_fix::number_of;
use gavel_types::{ClOrdId, MdLevel, Price, Qty, SessionSlot, SymbolId};
use gavel_venue::{VenueState, quantity, snake_case};

impl Service {
    pub(in crate::admin) fn read_book(
        &self,
        name: &str,
        depth: u8,
        how: Consistency,
    ) -> Result<model::Book, Problem> {
        self.reader.catch_up(how)?;
        let SymbolId(symbol) = self.reader.symbol_id(name)?;
        let answer = self.reader.executed(Query::Book(SymbolId(symbol), depth), how)?;
        let qty_scale = self.qty_scale(SymbolId(symbol))?;
        let level = |level: &MdLevel| Level {
            price: price(level.price),
            qty: level.qty.0,
            qty_decimal: decimal(level.qty, qty_scale),
        };
        let sides = answer.sides.ok_or_else(|| VenueState::unknown_symbol(name))?;
        let [bids, asks] = sides.map(|(levels, count)| levels[..count].iter().map(level).collect());
        let name = self.reader.cached_venue().name(SymbolId(symbol)).map(String::from);
        Ok(model::Book { index: answer.index.0, symbol, name, qty_scale, bids, asks })
    }

    pub(in crate::admin) fn read_order(
        &self,
        session: &str,
        cl_ord_id: &str,
        how: Consistency,
    ) -> Result<model::Order, Problem> {
        let unknown = || {
            Problem::not_found(format!(
                "No session {session:?} has an order {cl_ord_id} that is live or among its last {} \
                 that ended. `gavel data trace` finds older ones.",
                gavel_book::ENDED_MAX
            ))
        };
        let owner = match session.parse() {
            Ok(uuid) => Owner::Uuid(uuid),
            _ => Owner::Slot(SessionSlot(session.parse().map_err(|_| unknown())?)),
        };
        self.reader.catch_up(how)?;
        // Plain digits are the node's own number, also where that stands for a text.
        let digits = cl_ord_id.parse().ok().map(ClOrdId);
        let of_text = number_of(cl_ord_id.as_bytes());
        let is_plain = digits.is_some_and(|it| it.to_string() == cl_ord_id);
        let is_text = digits != Some(of_text) && self.is_fix(owner)?;
        let ask = |number| self.reader.executed(Query::Order(owner, number), how);
        let no_text = || Problem::not_found("Only a FIX session's ClOrdID can be a text.");
        let mut answer = ask(if is_text { of_text } else { digits.ok_or_else(no_text)? })?;
        if let Some(number) = digits.filter(|_| is_text && is_plain && answer.order.is_none()) {
            answer = ask(number)?;
        }
        let order = answer.order.ok_or_else(unknown)?;
        // Changing an instrument's `qty_scale` cancels all its orders, so only a live order is
        // certain to have the current scale.
        let qty_scale = self.qty_scale(order.symbol)?.filter(|_| order.leaves_qty > Qty(0));
        Ok(model::Order {
            index: answer.index.0,
            order_id: order.order_id.0,
            cl_ord_id: order.cl_ord_id.0,
            fix_cl_ord_id: (is_text && order.cl_ord_id == of_text).then(|| cl_ord_id.into()),
            symbol: order.symbol.0,
            name: self.reader.cached_venue().name(order.symbol).map(String::from),
            side: snake_case(&order.side),
            status: snake_case(&order.ord_status),
            price: (order.price != Price::NULL).then(|| price(order.price)),
            qty: order.qty.0,
            leaves_qty: order.leaves_qty.0,
            cum_qty: order.cum_qty.0,
            qty_scale,
            qty_decimal: decimal(order.qty, qty_scale),
            leaves_qty_decimal: decimal(order.leaves_qty, qty_scale),
            cum_qty_decimal: decimal(order.cum_qty, qty_scale),
        })
    }

    pub(in crate::admin) fn read_sessions(&self, how: Consistency) -> Result<Sessions, Problem> {
        self.reader.catch_up(how)?;
        let sessions = self.reader.read_tables(Selection::Sessions)?.sessions;
        self.reader.executed(Query::Position, how).map(|_| Sessions { sessions })
    }

    fn is_fix(&self, owner: Owner) -> Result<bool, Problem> {
        match owner {
            Owner::Uuid(uuid) => Ok(uuid.fix_id().is_some()),
            Owner::Slot(slot) => self.reader.committed(move |machine| {
                machine.sessions().get(slot.0 as usize).is_some_and(|it| it.uuid.fix_id().is_some())
            }),
        }
    }

    /// The decimals of an instrument's quantities; `None` if the book no longer defines it.
    fn qty_scale(&self, symbol: SymbolId) -> Result<Option<u8>, Problem> {
        let found = self.reader.executed(Query::Symbol(symbol), Consistency::Stale)?.symbol;
        Ok(found.map(|(settings, _)| settings.definition.qty_scale))
    }
}

fn decimal(qty: Qty, scale: Option<u8>) -> Option<String> {
    scale.map(|scale| quantity(qty.0, scale))
}
