//! Remembers the OrderIDs of recent ClOrdIDs, so that two requests that name one order in different
//! ways can be matched, and those of the newest orders, to tell which ids a rollback has freed.
//!
//! Limits: [`SLOTS`]. A newer ClOrdID may displace an older one.

use gavel_types::{ClOrdId, OrderId, ReportNo};
use gavel_wire::server::SequencedBody;
use std::collections::{HashSet, VecDeque};

/// A prime, so that ClOrdIDs that rise in any small step use all slots.
const SLOTS: usize = 4_093;

pub(crate) struct OrderIds {
    by_name: Box<[(ClOrdId, OrderId)]>,
    /// The newest orders, oldest first, with the numbers of the reports that have accepted them.
    entered: VecDeque<(ReportNo, OrderId)>,
}

impl OrderIds {
    pub(crate) fn new() -> Self {
        let by_name = vec![(ClOrdId(0), OrderId(0)); SLOTS].into();
        Self { by_name, entered: VecDeque::with_capacity(SLOTS) }
    }

    /// Forgets what a rollback to the report `surviving` may have changed, and returns the OrderIDs
    /// of the orders that it has lost. `None` if those are not all known.
    pub(crate) fn roll_back(&mut self, surviving: ReportNo) -> Option<HashSet<OrderId>> {
        self.by_name.fill((ClOrdId(0), OrderId(0)));
        let kept = self.entered.partition_point(|(number, _)| *number <= surviving);
        let knows_all = surviving != ReportNo(0) && self.entered.len() - kept < SLOTS;
        let lost = self.entered.drain(kept..).map(|(_, id)| id).collect();
        knows_all.then_some(lost)
    }

    #[inline]
    pub(crate) fn on_report(&mut self, number: ReportNo, body: &SequencedBody<'_>) {
        let order = match body {
            SequencedBody::New(it) => {
                self.on_entered(number, it.order.order_id);
                &it.order
            }
            SequencedBody::Replaced(it) => &it.order,
            _ => return,
        };
        self.by_name[slot(order.cl_ord_id)] = (order.cl_ord_id, order.order_id);
    }

    /// Ignores a report that is delivered again.
    #[inline]
    fn on_entered(&mut self, number: ReportNo, id: OrderId) {
        if self.entered.back().is_some_and(|(newest, _)| *newest >= number) {
            return;
        }
        if self.entered.len() == SLOTS {
            self.entered.pop_front();
        }
        self.entered.push_back((number, id));
    }

    /// The order that has or has had this ClOrdID, if it is remembered.
    pub(crate) fn find(&self, name: ClOrdId) -> Option<OrderId> {
        let (known, id) = self.by_name[slot(name)];
        (known == name && id != OrderId(0)).then_some(id)
    }
}

#[inline]
fn slot(name: ClOrdId) -> usize {
    (name.0 % SLOTS as u64) as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rollback_names_the_ids_of_its_lost_orders_if_all_are_known() {
        let mut ids = OrderIds::new();
        for (number, id) in [(1, 20), (4, 15), (1, 20), (5, 9)] {
            ids.on_entered(ReportNo(number), OrderId(id));
        }
        assert_eq!(ids.roll_back(ReportNo(3)), Some([OrderId(15), OrderId(9)].into()));
        assert_eq!(ids.roll_back(ReportNo(3)), Some([].into()));
        (4..=4 + SLOTS as u64).for_each(|it| ids.on_entered(ReportNo(it), OrderId(it)));
        assert_eq!(ids.roll_back(ReportNo(3)), None);
        assert_eq!(ids.roll_back(ReportNo(0)), None);
    }
}
