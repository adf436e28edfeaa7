//! An order's *identity*: how its firm has named and described it in FIX. The node's reports have
//! only numbers, so exports take the texts from the session's memos.
//!
//! Inputs -> outputs: one FIX session's reports in their order, from any one on -> the identity of
//! each report's order, and the requests that the gateway has refused.
//! Invariants: an order gets its own identity or none, even if reports are missing.
//! Limits: memory holds the live orders.

mod field_formatting;
mod order_identity_lookup;

pub use field_formatting::{Identity, Refused};
pub use order_identity_lookup::Lookup;

use crate::Report;
use crate::codec::{msg_type, tag};
use crate::node_messages::Memo;
use crate::session_state::log_records::{self, Asked, Entry, Parts};
use crate::session_state::{Reader, number_of, orders_in};
use gavel_types::{ClOrdId, OrderId};
use std::collections::HashMap;
use std::sync::Arc;

/// What the memos add to one report.
#[derive(Clone, Debug, Default)]
pub struct Identified {
    pub order: Option<Arc<Identity>>,
    /// The ClOrdID of the cancel or replace request that the report answers.
    pub request: Option<Box<str>>,
    /// Set if the report is the memo with which the gateway refuses a request.
    pub refused: Option<Box<Refused>>,
}

type Live = HashMap<ClOrdId, (OrderId, Arc<Identity>)>;

/// Follows the orders of one FIX session.
#[derive(Debug, Default)]
pub struct Identities {
    reader: Reader,
    checkpoint: Parts,
    has_checkpoint: bool,
    has_record: bool,
    /// The fields of the last record, if that was an [`Entry::Received`].
    received: Vec<u8>,
    live: Live,
}

impl Identities {
    /// The identity of the live order that the node knows by this number.
    #[must_use]
    pub fn of(&self, name: ClOrdId) -> Option<&Arc<Identity>> {
        self.live.get(&name).map(|(_, identity)| identity)
    }

    /// True once a whole record was read, so that no unread request can still await its answer.
    #[must_use]
    pub fn is_in_step(&self) -> bool {
        self.has_record
    }

    /// Notes that reports are missing before the next one.
    pub fn skip(&mut self) {
        *self = Self { live: std::mem::take(&mut self.live), ..Self::default() };
    }

    /// Takes the session's next report.
    pub fn read(&mut self, report: &Report) -> Identified {
        match report {
            Report::Memo(memo) if log_records::is_checkpoint(memo) => {
                self.read_checkpoint(memo);
                Identified::default()
            }
            Report::Memo(memo) => self.read_record(memo).unwrap_or_default(),
            _ => self.reader.on_report(report, |request| {
                let asked = request.map(|(_, asked)| asked);
                let order = follow(&mut self.live, report, asked);
                let change =
                    asked.filter(|it| it.kind != msg_type::NEW_ORDER_SINGLE && !it.is_for_quotes());
                let request = change.map(|it| field_formatting::text(it.cl_ord_id).into());
                Identified { order, request, refused: None }
            }),
        }
    }

    /// Only the first checkpoint is read, because each may list orders that have just ended.
    fn read_checkpoint(&mut self, memo: &Memo) {
        if self.has_checkpoint {
            return;
        }
        let Some(bytes) = self.checkpoint.push(memo) else { return };
        for order in orders_in(bytes) {
            if self.of(order.state.cl_ord_id).is_none_or(|it| !it.is_whole) {
                let identity = Identity::new(&order.name, order.side(), &order.echo, &order.extra);
                self.live.insert(order.state.cl_ord_id, (order.state.order_id, identity.into()));
            }
        }
        self.checkpoint = Parts::default();
        self.has_checkpoint = true;
    }

    fn read_record(&mut self, memo: &Memo) -> Option<Identified> {
        let entry = self.reader.on_memo(memo)?.entry;
        self.has_record = true;
        let received = std::mem::take(&mut self.received);
        let (fields, code, why) = match entry {
            Entry::Received(fields) => {
                self.received = fields.into();
                return None;
            }
            Entry::Refused(asked, code, why) => {
                let fields = if received.is_empty() {
                    field_formatting::fields_of(&asked)
                } else {
                    received
                };
                (fields, Some(code), field_formatting::text(why))
            }
            Entry::Send(message) if message.kind == msg_type::REJECT => {
                (received, None, field_formatting::reason_of(message.body))
            }
            _ => return None,
        };
        let (mut refused, name, identity) = Refused::read(&fields, code, why)?;
        let request = (!refused.is_order()).then(|| refused.field(tag::CL_ORD_ID).into());
        let mut order = Arc::new(identity);
        if let Some(live) = self.live.get(&name).filter(|_| !refused.is_order()) {
            (refused.order_id, order) = live.clone();
        }
        Some(Identified { order: Some(order), request, refused: Some(refused.into()) })
    }
}

/// Applies a report, which answers `asked`, to the live orders. Returns its order's identity.
fn follow(live: &mut Live, report: &Report, asked: Option<&Asked<'_>>) -> Option<Arc<Identity>> {
    let entered = |it: &Asked<'_>| Identity::new(it.cl_ord_id, it.side, it.echo, it.extra);
    let named = |name| {
        let asked = asked.filter(|it| number_of(it.orig_cl_ord_id) == name)?;
        let identity = Identity::new(asked.orig_cl_ord_id, asked.side, b"", asked.extra);
        Some(Arc::new(Identity { is_whole: false, ..identity }))
    };
    let state = match report {
        Report::BusinessReject(_) => return asked.map(|it| entered(it).into()),
        Report::CancelReject(it) => {
            let known = live.get(&it.orig_cl_ord_id).map(|(_, identity)| Arc::clone(identity));
            return known.or_else(|| named(it.orig_cl_ord_id));
        }
        _ => report.execution()?.0,
    };
    let naming =
        asked.filter(|it| it.is_for_quotes() || number_of(it.cl_ord_id) == state.cl_ord_id);
    // An order that returns from another cluster is restated under a new OrderID.
    let is_own = |id| id == state.order_id || matches!(report, Report::Restated(_));
    let mut take = |name| live.remove(&name).filter(|it| is_own(it.0)).map(|it| it.1);
    let identity = match report {
        Report::Rejected(_) => return naming.map(|it| entered(it).into()),
        Report::New(_) => entered(naming?).into(),
        Report::Replaced(_) if report.quoted().is_some() => entered(naming?).into(),
        Report::Replaced(it) => {
            let before = take(it.orig_cl_ord_id).unwrap_or_default();
            before.replaced(naming?).into()
        }
        _ => take(state.cl_ord_id).or_else(|| named(state.cl_ord_id))?,
    };
    if state.leaves_qty.0 != 0 {
        live.insert(state.cl_ord_id, (state.order_id, Arc::clone(&identity)));
    }
    Some(identity)
}
