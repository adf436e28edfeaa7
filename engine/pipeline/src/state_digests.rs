//! Digests of a slice of a machine's state, used to compare the executor with the shadow.
//!
//! A digest of all state would stall the executor for a whole pass over the book. So a verification
//! round is a series of marker records, and each marker covers [`SLICE_SLOTS`] order slots and
//! session slots. The book's incremental digest is not used, because it sees neither memory
//! corruption nor the order within a queue.
//!
//! Inputs -> outputs: a machine at a marker -> a [`SliceDigest`]; two of them -> what differs.
//! Invariants: no allocation on the executor's side.
//! Not here: when markers are logged, and the comparison between nodes (gavel-replication).
//! Source: SAFETY 23.

use crate::shadow::Auditor;
use alloc::format;
use alloc::string::String;
use gavel_contract::{AuditedOrder, OrderMachine};
use gavel_link::{Writer, touched_ring};
use gavel_replication::{SliceDone, SliceSums, VerifyEnds};
use gavel_session::{FeedStatus, Sessioned};
use gavel_types::FeedSession;
use gavel_types::Index;

/// Order slots, and session slots, of one slice: 64 KiB of orders.
pub(crate) const SLICE_SLOTS: u32 = 1_024;

/// Slices by which the shadow may lag behind the executor.
const LAG_SLICES: usize = 4_096;

/// Links an executor that has applied the log up to `recovered` with its shadow and its replicator.
pub(crate) fn connect(ends: VerifyEnds, recovered: Index) -> (AuditLinks, Auditor) {
    let (to_shadow, from_executor) = touched_ring(LAG_SLICES, SliceDigest::default());
    let (auditor, to_replicator) = Auditor::new(from_executor, ends, recovered);
    (AuditLinks { to_shadow, to_replicator }, auditor)
}

/// The executor's rings for verification.
#[derive(Debug)]
pub(crate) struct AuditLinks {
    to_shadow: Writer<SliceDigest>,
    to_replicator: Writer<SliceDone>,
}

impl AuditLinks {
    /// Sends the slice's digest after the executor has applied its marker. If a ring is full the
    /// message is dropped, and the round is incomplete on this node.
    #[cold]
    pub(crate) fn report<M: OrderMachine>(&mut self, machine: &Sessioned<M>, slice: u32) {
        let digest = SliceDigest::of(machine, slice, |_| {});
        if self.to_shadow.has_room(1) {
            self.to_shadow.push(digest);
        }
        if self.to_replicator.has_room(1) {
            self.to_replicator.push(SliceDone { index: digest.index, is_last: digest.is_last });
        }
    }
}

/// The digest of one slice of the state, as of one record.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct SliceDigest {
    pub(crate) index: Index,
    pub(crate) slice: u32,
    /// No slot beyond this slice was ever used.
    pub(crate) is_last: bool,
    /// The sum of the orders' hashes, and that sum weighted by slot. If one order differs, the
    /// ratio of the two differences is its slot.
    orders: [u64; 2],
    queues: u64,
    /// A hash of the slice's sessions and balances.
    sessions: u64,
}

/// A folded product, as in wyhash.
fn mix(one: u64, other: u64) -> u64 {
    let product =
        u128::from(one ^ 0x9E37_79B9_7F4A_7C15) * u128::from(other ^ 0xD1B5_4A32_D192_ED03);
    product as u64 ^ (product >> 64) as u64
}

impl SliceDigest {
    /// Computes a slice's digest, and calls `see` for each of its live orders.
    pub(crate) fn of<M: OrderMachine>(
        machine: &Sessioned<M>,
        slice: u32,
        mut see: impl FnMut(&AuditedOrder),
    ) -> Self {
        let mut digest = Self { index: machine.applied(), slice, ..Self::default() };
        let slots = digest.slots();
        let used = machine.machine().audit(slots.clone(), |order| {
            digest.add(order);
            see(order);
        });
        for session in machine.sessions().iter().skip(slots.start as usize).take(slots.len()) {
            let words =
                [session.key, session.expected_seq.0, session.next_number.0, session.cod_at.0];
            digest.sessions = words.into_iter().fold(digest.sessions, mix);
        }
        if slice == 0 && machine.feed().session != FeedSession::NONE {
            let FeedStatus { session, next: [itch, wide], .. } = machine.feed();
            digest.sessions = [session.0, itch, wide].into_iter().fold(digest.sessions, mix);
        }
        let (balances, slices) =
            machine.machine().ledger().map_or((0, 0), |it| it.audit_balances(slice));
        digest.sessions ^= balances;
        digest.is_last = slots.end >= used.max(machine.sessions().len() as u32)
            && slice >= slices.saturating_sub(1);
        digest
    }

    /// The digest in the form that is sent to other nodes.
    pub(crate) fn sums(&self) -> SliceSums {
        let sums = [self.orders[0], self.orders[1], self.queues, self.sessions];
        SliceSums { index: self.index, sums }
    }

    /// The digest of the same slice with another node's sums.
    pub(crate) fn with(self, [sum, weighted, queues, sessions]: [u64; 4]) -> Self {
        Self { orders: [sum, weighted], queues, sessions, ..self }
    }

    fn add(&mut self, order: &AuditedOrder) {
        let [sum, weighted] = &mut self.orders;
        let hash = mix(order.content, order.id.0);
        *sum = sum.wrapping_add(hash);
        *weighted = weighted.wrapping_add(hash.wrapping_mul(order.slot.into()));
        self.queues = self.queues.wrapping_add(mix(order.queue, order.id.0));
    }

    fn slots(&self) -> core::ops::Range<u32> {
        let first = self.slice.saturating_mul(SLICE_SLOTS);
        first..first.saturating_add(SLICE_SLOTS)
    }

    /// Describes how this digest differs from another of the same slice. `orders` are the orders
    /// behind `self`.
    pub(crate) fn difference(&self, other: &Self, orders: &[AuditedOrder]) -> String {
        let [sum, weighted] = [0, 1].map(|at| self.orders[at].wrapping_sub(other.orders[at]));
        let first = self.slots().start;
        let last = self.slots().end - 1;
        let slot = self.slots().find(|slot| sum.wrapping_mul(u64::from(*slot)) == weighted);
        match (slot, orders.iter().find(|order| Some(order.slot) == slot)) {
            _ if sum == 0 && self.queues != other.queues => {
                format!("the time priority of orders in slots {first} to {last}")
            }
            _ if sum == 0 => {
                format!("the sessions, the balances or the use of slots {first} to {last}")
            }
            (_, Some(AuditedOrder { id, symbol, price, .. })) => {
                format!("order {} of symbol {} at raw price {}", id.0, symbol.0, price.0)
            }
            (Some(slot), None) => format!("an order in slot {slot} that the shadow does not have"),
            (None, None) => format!("several orders in slots {first} to {last}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_types::{OrderId, Price, SymbolId};

    #[test]
    fn a_difference_is_narrowed_down_to_one_order() {
        let order = |slot: u32| AuditedOrder {
            slot,
            id: OrderId(slot.into()),
            symbol: SymbolId(2),
            price: Price(50),
            content: 7,
            queue: slot.into(),
        };
        let digest = |orders: &[AuditedOrder]| {
            let mut digest = SliceDigest { slice: 1, ..SliceDigest::default() };
            orders.iter().for_each(|order| digest.add(order));
            digest
        };
        let [one, two] = [1_030, 1_999].map(order);
        let found =
            |other: &[AuditedOrder]| digest(&[one, two]).difference(&digest(other), &[one, two]);
        let changed = AuditedOrder { content: 8, ..two };
        assert_eq!(found(&[one, changed]), "order 1999 of symbol 2 at raw price 50");
        assert!(found(&[two]).starts_with("order 1030 "));
        assert!(found(&[one, two, order(1_500)]).contains("slot 1500"));
        assert!(found(&[one, AuditedOrder { queue: 0, ..two }]).contains("time priority"));
        assert!(found(&[changed]).starts_with("several"));
    }
}
