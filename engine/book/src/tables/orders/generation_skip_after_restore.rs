//! Lets all slots skip generations when a new history begins. Live orders keep their handles.

use super::{Orders, Slot};

impl Orders {
    /// The sum of all skips.
    pub(crate) fn skipped(&self) -> u32 {
        self.skipped
    }

    /// Lets free slots skip these generations now, and the others when their orders end.
    pub(crate) fn skip_ids(&mut self, generations: u32) {
        if generations == 0 {
            return;
        }
        self.skipped += generations;
        self.plain_below = 0;
        for (node, owed) in self.nodes.iter().zip(&mut self.owed) {
            *owed += if node.is_live() { generations } else { 0 };
        }
        let mut before = Slot::NIL;
        let mut slot = self.free;
        while let Some(node) = self.nodes.get_mut(slot.index()) {
            let next = node.next;
            if node.skip(generations) {
                before = slot;
            } else {
                self.retired += 1;
                match self.nodes.get_mut(before.index()) {
                    Some(before) => before.next = next,
                    None => self.free = next,
                }
            }
            slot = next;
        }
    }

    /// The generations that each used slot has yet to skip.
    pub(crate) fn owed(&self) -> &[u32] {
        &self.owed[..self.used() as usize]
    }

    /// Restores what a slot owes, after its order. False if that contradicts the slab.
    pub(crate) fn restore_owed(&mut self, slot: Slot, owed: u32) -> bool {
        let node = &self.nodes[slot.index()];
        self.owed[slot.index()] = owed;
        let most = if node.is_live() { self.skipped } else { 0 };
        owed <= most && node.generation > self.skipped - owed
    }
}
