//! Rebuilds the slab of orders from a snapshot.

use super::{GENERATION_END, NOT_FREE, Orders, Slot};
use crate::tables::levels::LevelId;

/// Restoring a slab takes three steps, in this order: the generations of the used slots, the free
/// list, the live orders. A method returns false if its input is inconsistent.
impl Orders {
    /// Restores a used slot's generation, and marks the slot as neither live nor free yet.
    pub(crate) fn restore_generation(&mut self, slot: Slot, generation: u32) -> bool {
        let node = &mut self.nodes[slot.index()];
        node.generation = generation;
        node.next = NOT_FREE;
        self.retired += u32::from(generation == GENERATION_END);
        generation > 0
    }

    /// Appends a used slot to the free list, after `freed_after` (NIL for the first slot).
    pub(crate) fn restore_free(&mut self, freed_after: Slot, slot: Slot) -> bool {
        let node = &mut self.nodes[slot.index()];
        let was_freed = (self.skipped + 2..GENERATION_END).contains(&node.generation);
        if node.next != NOT_FREE || !was_freed {
            return false;
        }
        node.next = Slot::NIL;
        if freed_after == Slot::NIL {
            self.free = slot;
        } else {
            self.nodes[freed_after.index()].next = slot;
        }
        true
    }

    /// Appends the never-used slots to the free list, after `freed_last`.
    pub(crate) fn restore_unused(&mut self, freed_last: Slot, used: u32) {
        self.used = used;
        let unused = if used as usize == self.nodes.len() { Slot::NIL } else { Slot(used) };
        if freed_last == Slot::NIL {
            self.free = unused;
        } else {
            self.nodes[freed_last.index()].next = unused;
        }
    }

    /// Marks a slot as live. The caller then stores the order in it.
    #[inline]
    pub(crate) fn restore_live(&mut self, slot: Slot) -> bool {
        let node = &mut self.nodes[slot.index()];
        if node.generation == GENERATION_END || node.next != NOT_FREE {
            return false;
        }
        node.level = LevelId::NIL;
        node.next = Slot::NIL;
        self.live += 1;
        true
    }
}
