//! Remembers the OrderIDs of recent ClOrdIDs, so that two requests that name one order in different
//! ways can be matched.
//!
//! Limits: [`SLOTS`]. A newer ClOrdID may displace an older one.

use gavel_types::{ClOrdId, OrderId};
use gavel_wire::server::SequencedBody;

/// A prime, so that ClOrdIDs that rise in any small step use all slots.
const SLOTS: usize = 4_093;

/// The last field is true if a replace has given the order this ClOrdID.
type Entry = (ClOrdId, OrderId, bool);

const EMPTY: Entry = (ClOrdId(0), OrderId(0), false);

pub(crate) struct OrderIds(Box<[Entry]>);

impl OrderIds {
    pub(crate) fn new() -> Self {
        Self(vec![EMPTY; SLOTS].into())
    }

    pub(crate) fn clear(&mut self) {
        self.0.fill(EMPTY);
    }

    #[inline]
    pub(crate) fn on_report(&mut self, body: &SequencedBody<'_>) {
        let (order, is_replaced) = match body {
            SequencedBody::New(it) => (&it.order, false),
            SequencedBody::Replaced(it) => (&it.order, true),
            _ => return,
        };
        self.0[slot(order.cl_ord_id)] = (order.cl_ord_id, order.order_id, is_replaced);
    }

    /// The order that has or has had this ClOrdID, if it is remembered.
    pub(crate) fn find(&self, name: ClOrdId) -> Option<OrderId> {
        let (known, id, _) = self.0[slot(name)];
        (known == name && id != OrderId(0)).then_some(id)
    }

    /// As [`Self::find`], if the order has got this ClOrdID by a replace.
    pub(crate) fn find_replaced(&self, name: ClOrdId) -> Option<OrderId> {
        self.find(name).filter(|_| self.0[slot(name)].2)
    }
}

#[inline]
fn slot(name: ClOrdId) -> usize {
    (name.0 % SLOTS as u64) as usize
}
