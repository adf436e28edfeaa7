//! Remembers the OrderIDs of recent ClOrdIDs. So two requests that name one order in different ways
//! can be matched, and a cancel finds its order by a former ClOrdID that the node has forgotten.
//!
//! Limits: [`SLOTS`]. A newer ClOrdID may displace an older one.

use gavel_types::{CancelOrder, ClOrdId, OrderId};
use gavel_wire::client::Application;
use gavel_wire::server::SequencedBody;

/// A prime, so that ClOrdIDs that rise in any small step use all slots.
const SLOTS: usize = 4_093;

#[derive(Clone, Copy, Default)]
struct Entry {
    name: ClOrdId,
    id: OrderId,
    /// True if a replace has asked for another ClOrdID in place of this one, and no later request
    /// has asked for this one.
    is_former: bool,
}

pub(crate) struct OrderIds(Box<[Entry]>);

impl OrderIds {
    pub(crate) fn new() -> Self {
        Self(vec![Entry::default(); SLOTS].into())
    }

    /// Forgets all ids, because a rollback lets other orders have them.
    pub(crate) fn clear(&mut self) {
        self.0.fill(Entry::default());
    }

    #[inline]
    pub(crate) fn on_report(&mut self, body: &SequencedBody<'_>) {
        let order = match body {
            SequencedBody::New(it) => &it.order,
            SequencedBody::Replaced(it) => &it.order,
            // An order that comes back from another cluster has a new OrderID.
            SequencedBody::Restated(it) => &it.order,
            _ => return,
        };
        let name = order.cl_ord_id;
        self.0[slot(name)] = Entry { name, id: order.order_id, is_former: false };
    }

    /// Notes a request that is being queued. If it is a cancel by a former ClOrdID, returns that
    /// cancel with the OrderID.
    #[inline]
    pub(crate) fn on_request(&mut self, request: &Application) -> Option<Application> {
        match request {
            Application::NewOrder(it) => self.set_former(it.cl_ord_id, false),
            Application::Replace(it) => {
                self.set_former(it.orig_cl_ord_id, true);
                self.set_former(it.cl_ord_id, false);
            }
            Application::Cancel(it) if it.order_id == OrderId(0) => {
                let Entry { name, id, is_former } = self.0[slot(it.orig_cl_ord_id)];
                let cancel = Application::Cancel(CancelOrder { order_id: id, ..*it });
                return (is_former && name == it.orig_cl_ord_id).then_some(cancel);
            }
            _ => {}
        }
        None
    }

    #[inline]
    fn set_former(&mut self, name: ClOrdId, is_former: bool) {
        let entry = &mut self.0[slot(name)];
        if entry.name == name {
            entry.is_former = is_former;
        }
    }

    /// The order that has or has had this ClOrdID, if it is remembered.
    pub(crate) fn find(&self, name: ClOrdId) -> Option<OrderId> {
        let entry = self.0[slot(name)];
        (entry.name == name && entry.id != OrderId(0)).then_some(entry.id)
    }
}

#[inline]
fn slot(name: ClOrdId) -> usize {
    (name.0 % SLOTS as u64) as usize
}
