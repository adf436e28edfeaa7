//! Remembers the OrderIDs of recent ClOrdIDs, so that two requests that name one order in different
//! ways can be matched.
//!
//! Limits: [`SLOTS`]. A newer ClOrdID may displace an older one.

use gavel_types::{ClOrdId, OrderId};
use gavel_wire::server::SequencedBody;

/// A prime, so that ClOrdIDs that rise in any small step use all slots.
const SLOTS: usize = 4_093;

const EMPTY: (ClOrdId, OrderId) = (ClOrdId(0), OrderId(0));

pub(crate) struct OrderIds(Box<[(ClOrdId, OrderId)]>);

impl OrderIds {
    pub(crate) fn new() -> Self {
        Self(vec![EMPTY; SLOTS].into())
    }

    pub(crate) fn clear(&mut self) {
        self.0.fill(EMPTY);
    }

    #[inline]
    pub(crate) fn on_report(&mut self, body: &SequencedBody<'_>) {
        let order = match body {
            SequencedBody::New(it) => &it.order,
            SequencedBody::Replaced(it) => &it.order,
            _ => return,
        };
        self.0[slot(order.cl_ord_id)] = (order.cl_ord_id, order.order_id);
    }

    /// The order that has or has had this ClOrdID, if it is remembered.
    pub(crate) fn find(&self, name: ClOrdId) -> Option<OrderId> {
        let (known, id) = self.0[slot(name)];
        (known == name && id != OrderId(0)).then_some(id)
    }
}

#[inline]
fn slot(name: ClOrdId) -> usize {
    (name.0 % SLOTS as u64) as usize
}
