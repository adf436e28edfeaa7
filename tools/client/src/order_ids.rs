//! Remembers the OrderIDs of recent ClOrdIDs, so that two requests that name one order in different
//! ways can be matched, and a request still finds an order whose replace a rollback has lost.
//!
//! Limits: [`SLOTS`]. A newer ClOrdID may displace an older one. As many replaces are kept as
//! acknowledgements are.

use gavel_types::{ClOrdId, OrderId, ReportNo};
use gavel_wire::server::SequencedBody;
use std::collections::VecDeque;

/// A prime, so that ClOrdIDs that rise in any small step use all slots.
const SLOTS: usize = 4_093;
const EMPTY: (ClOrdId, OrderId) = (ClOrdId(0), OrderId(0));

pub(crate) struct OrderIds {
    by_name: Box<[(ClOrdId, OrderId)]>,
    /// The newest reports of replaces, oldest first.
    replaces: VecDeque<(ReportNo, OrderId)>,
    replaces_max: usize,
}

impl OrderIds {
    pub(crate) fn new(replaces_max: usize) -> Self {
        let replaces = VecDeque::with_capacity(replaces_max);
        Self { by_name: vec![EMPTY; SLOTS].into(), replaces, replaces_max }
    }

    /// Forgets what a rollback to this report may have changed.
    pub(crate) fn roll_back_to(&mut self, surviving: ReportNo) {
        self.by_name.fill(EMPTY);
        self.replaces.retain(|(number, _)| *number <= surviving);
    }

    #[inline]
    pub(crate) fn on_report(&mut self, number: ReportNo, body: &SequencedBody<'_>) {
        let order = match body {
            SequencedBody::New(it) => &it.order,
            SequencedBody::Replaced(it) => {
                self.note_replace(number, it.order.order_id);
                &it.order
            }
            _ => return,
        };
        self.by_name[slot(order.cl_ord_id)] = (order.cl_ord_id, order.order_id);
    }

    fn note_replace(&mut self, number: ReportNo, id: OrderId) {
        if self.replaces.len() == self.replaces_max {
            self.replaces.pop_front();
        }
        self.replaces.push_back((number, id));
    }

    /// The order that has or has had this ClOrdID, if it is remembered.
    pub(crate) fn find(&self, name: ClOrdId) -> Option<OrderId> {
        let (known, id) = self.by_name[slot(name)];
        (known == name && id != OrderId(0)).then_some(id)
    }

    /// The order of this report, if that is the report of a replace.
    pub(crate) fn replaced_in(&self, number: ReportNo) -> Option<OrderId> {
        let at = self.replaces.binary_search_by_key(&number, |(number, _)| *number).ok()?;
        Some(self.replaces[at].1)
    }
}

#[inline]
fn slot(name: ClOrdId) -> usize {
    (name.0 % SLOTS as u64) as usize
}
