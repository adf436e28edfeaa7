//! Lets all slots skip generations after a restore or a failover. Live orders keep their handles.

use super::{Orders, Slot};

impl Orders {
    /// The sum of all skips.
    pub(crate) fn skipped(&self) -> u32 {
        self.skipped
    }

    /// Lets freed slots skip these generations now, and live ones when their orders end. It takes
    /// time for each used slot, and none for the others.
    pub(crate) fn skip_ids(&mut self, generations: u32) {
        if generations == 0 {
            return;
        }
        self.skipped += generations;
        self.plain_below = 0;
        let retired = self.retired;
        for (node, owed) in self.nodes[..self.used as usize].iter_mut().zip(&mut self.owed) {
            if node.is_live() {
                *owed += generations;
            } else if !node.is_retired() && !node.skip(generations) {
                self.retired += 1;
            }
        }
        if self.retired > retired {
            self.unlink_retired();
        }
    }

    /// Takes retired slots out of the free list, in which all used slots precede the unused ones.
    fn unlink_retired(&mut self) {
        let mut before = Slot::NIL;
        let mut slot = self.free;
        while slot.0 < self.used {
            let node = self.nodes[slot.index()];
            match self.nodes.get_mut(before.index()) {
                _ if !node.is_retired() => before = slot,
                Some(before) => before.next = node.next,
                None => self.free = node.next,
            }
            slot = node.next;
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
