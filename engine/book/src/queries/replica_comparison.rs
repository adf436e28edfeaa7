//! A range of order slots, read from memory for comparison with another book of the same log.
//!
//! Inputs -> outputs: slots -> a hash of each live order, and its queue links.
//! Invariants: nothing goes in that a snapshot does not restore exactly.
//! Limits: one cache line per slot, two for an order with extras.
//! Not here: levels and indexes, which follow from the orders; digests of whole books (digest.rs).

use crate::tables::orders::{Order, Slot, flag};
use core::ops::Range;
use gavel_contract::AuditedOrder;
use gavel_types::{Qty, SymbolId};

/// Hashes an order. Nodes of different builds compare the result, so the function must not change.
///
/// A folded multiplication, as in wyhash: every bit of either factor affects the result.
#[inline(always)]
fn order_hash(symbol: SymbolId, order: &Order, hidden: Qty) -> u64 {
    const A: u64 = 0x9E37_79B9_7F4A_7C15;
    const B: u64 = 0xD1B5_4A32_D192_ED03;
    const C: u64 = 0xA076_1D64_78BD_642F;
    let kind = u64::from(order.side.code()) << 8 | u64::from(order.flags & flag::WAITS);
    let place = u64::from(symbol.0) << 32 | u64::from(order.session.0);
    let name = order.cl_ord_id.0.wrapping_mul(A) ^ place ^ kind << 48;
    let quantities = order.qty.0.wrapping_mul(B) ^ order.leaves.0 ^ hidden.0.rotate_left(32);
    let state = (order.price.0 as u64).wrapping_mul(C).wrapping_add(quantities);
    let product = u128::from(name ^ A) * u128::from(state ^ B);
    (product as u64) ^ (product >> 64) as u64
}

impl crate::Book {
    /// Implements [`gavel_contract::Machine::audit`].
    pub(crate) fn audit_slots(
        &self,
        slots: Range<u32>,
        mut show: impl FnMut(&AuditedOrder),
    ) -> u32 {
        let used = self.orders.used();
        for slot in (slots.start..slots.end.min(used)).map(Slot) {
            let node = self.orders.node(slot);
            if !node.is_live() {
                continue;
            }
            let order = &node.order;
            let symbol = self.books[node.order.book.index()].rules.symbol;
            let codes = [
                order.time_in_force.code(),
                order.stp.code(),
                order.flags & !flag::RISK_TRACKED,
                self.call_of(slot) as u8,
            ];
            let mut rest = u64::from(order.account.0) << 32 | u64::from(u32::from_le_bytes(codes));
            if order.is(flag::EXTRA) {
                let extra = self.orders.extra(slot);
                let words =
                    [extra.display.0, extra.stop_px.0 as u64, extra.expire_time.0, extra.smp_id];
                rest = words.iter().fold(rest, |rest, word| rest.rotate_left(13) ^ word);
                rest ^= extra.protected as u64;
            }
            show(&AuditedOrder {
                slot: slot.0,
                id: self.orders.id(slot),
                symbol,
                price: order.price,
                content: order_hash(symbol, order, self.orders.hidden(slot)) ^ rest,
                queue: u64::from(node.prev.0) << 32 | u64::from(node.next.0),
            });
        }
        used
    }
}
