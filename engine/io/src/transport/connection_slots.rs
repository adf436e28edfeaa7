//! The table of connection slots that a transport's reading and writing halves share.
//!
//! Inputs -> outputs: the reading half opens and closes slots; the writing half turns a [`ConnId`]
//! into a descriptor for the length of one call.
//! Invariants: a descriptor is not closed while the writing half uses it, and a closed id never
//! maps to a descriptor again. That holds even if the writing half breaks the protocol and sends on
//! a connection that it has finished.
//! Limits: slots are fixed; a slot that was used 2^32 - 1 times is retired.
//! Not here: system calls.

use crate::clock::monotonic;
use gavel_types::{ConnId, Nanos};
use std::os::fd::RawFd;
use std::sync::Arc;
use std::sync::atomic::{AtomicI32, AtomicU64, Ordering};

const NO_CONN: u64 = 0;
/// Stands for all connections. No id equals it: an id's low half is a slot index.
const ANY_CONN: u64 = u64::MAX;

struct Slot {
    /// The connection that is open here, or [`NO_CONN`].
    open: AtomicU64,
    fd: AtomicI32,
}

struct Table {
    slots: Box<[Slot]>,
    /// The connection that the writing half uses at this moment, [`ANY_CONN`] or [`NO_CONN`].
    in_use: AtomicU64,
    /// When the writing half last began to use a connection (CLOCK_MONOTONIC).
    in_use_since: AtomicU64,
}

/// Makes a table; one owner, one user.
pub(super) fn slots(count: u32) -> (SlotOwner, SlotUser) {
    let slot = || Slot { open: AtomicU64::new(NO_CONN), fd: AtomicI32::new(-1) };
    let slots = (0..count).map(|_| slot()).collect();
    let in_use = AtomicU64::new(NO_CONN);
    let table = Arc::new(Table { slots, in_use, in_use_since: AtomicU64::new(0) });
    // The lowest slots are used first.
    let free = (0..count).rev().collect();
    let owner = SlotOwner { table: Arc::clone(&table), free, used: vec![0; count as usize].into() };
    (owner, SlotUser { table })
}

/// The slot index in a connection id.
pub(super) fn slot_of(conn: ConnId) -> usize {
    (conn.0 & u64::from(u32::MAX)) as usize
}

/// The reading half's side.
pub(super) struct SlotOwner {
    table: Arc<Table>,
    free: Vec<u32>,
    /// How often each slot was used: the generation of its newest connection.
    used: Box<[u32]>,
}

impl SlotOwner {
    pub(super) fn any_free(&self) -> bool {
        !self.free.is_empty()
    }

    /// If the writing half is in a call on a connection at this moment, when that call began.
    pub(super) fn in_use_since(&self) -> Option<Nanos> {
        let is_in_use = self.table.in_use.load(Ordering::SeqCst) != NO_CONN;
        is_in_use.then(|| Nanos(self.table.in_use_since.load(Ordering::Relaxed)))
    }

    /// Takes a slot and returns the new connection's id. Generations start at 1, so no id is
    /// [`NO_CONN`].
    pub(super) fn open(&mut self, fd: RawFd) -> ConnId {
        let slot = self.free.pop().expect("a free slot is checked before accept");
        let used = &mut self.used[slot as usize];
        *used += 1;
        let conn = ConnId(u64::from(*used) << 32 | u64::from(slot));
        let entry = &self.table.slots[slot as usize];
        entry.fd.store(fd, Ordering::Relaxed);
        entry.open.store(conn.0, Ordering::Release);
        conn
    }

    /// Invalidates the connection's id. The slot and the descriptor stay taken until
    /// [`SlotOwner::reclaim`].
    pub(super) fn close(&mut self, conn: ConnId) {
        // SeqCst pairs with the store and load in `with`: either the writing half sees the slot
        // closed, or this half sees it in use.
        let was = self.table.slots[slot_of(conn)].open.swap(NO_CONN, Ordering::SeqCst);
        assert_eq!(was, conn.0, "a connection is closed once");
    }

    /// Closes a connection that has no descriptor, and frees its slot. Spins while the writing half
    /// uses the connection, which takes only a few instructions.
    pub(super) fn free(&mut self, conn: ConnId) {
        self.close(conn);
        while !self.reclaim(conn) {
            std::hint::spin_loop();
        }
    }

    /// Takes the slot back from a closed connection, unless the writing half is in a call on it at
    /// this moment. Once this says true the descriptor may be closed.
    #[must_use]
    pub(super) fn reclaim(&mut self, conn: ConnId) -> bool {
        let slot = slot_of(conn);
        debug_assert_ne!(self.table.slots[slot].open.load(Ordering::Relaxed), conn.0);
        if [conn.0, ANY_CONN].contains(&self.table.in_use.load(Ordering::SeqCst)) {
            return false;
        }
        if self.used[slot] < u32::MAX {
            self.free.push(slot as u32);
        }
        true
    }
}

/// The writing half's side. Not `Clone`, because `in_use` tracks only one user.
pub(super) struct SlotUser {
    table: Arc<Table>,
}

impl SlotUser {
    /// Calls `act` with the connection's descriptor, which stays open meanwhile; `None` if the
    /// connection is closed. Costs one locked instruction and a reading of the clock (30 ns); a
    /// system call takes 200 ns or more.
    #[inline(always)]
    pub(super) fn with<T>(&mut self, conn: ConnId, act: impl FnOnce(RawFd) -> T) -> Option<T> {
        self.using(conn.0, |table| table.descriptor_of(conn).map(act))
    }

    /// Calls `act` with a function that gives any open connection's descriptor. All descriptors
    /// stay open meanwhile.
    pub(super) fn with_any<T>(
        &mut self,
        act: impl FnOnce(&dyn Fn(ConnId) -> Option<RawFd>) -> T,
    ) -> T {
        self.using(ANY_CONN, |table| act(&|conn| table.descriptor_of(conn)))
    }

    #[inline(always)]
    fn using<T>(&mut self, conn: u64, act: impl FnOnce(&Table) -> T) -> T {
        self.table.in_use_since.store(monotonic().0, Ordering::Relaxed);
        self.table.in_use.store(conn, Ordering::SeqCst);
        let done = act(&self.table);
        self.table.in_use.store(NO_CONN, Ordering::Release);
        done
    }
}

impl Table {
    fn descriptor_of(&self, conn: ConnId) -> Option<RawFd> {
        let slot = self.slots.get(slot_of(conn)).filter(|_| conn.0 != NO_CONN)?;
        (slot.open.load(Ordering::SeqCst) == conn.0).then(|| slot.fd.load(Ordering::Relaxed))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::AtomicBool;

    #[test]
    fn a_connection_id_is_never_reused() {
        let (mut owner, mut user) = slots(1);
        let first = owner.open(10);
        assert_eq!(user.with(first, |fd| fd), Some(10));
        assert!(!owner.any_free());
        owner.close(first);
        assert!(!owner.any_free(), "the slot is not free before it is taken back");
        assert!(owner.reclaim(first));
        let second = owner.open(10);
        assert_ne!(first, second);
        assert_eq!(slot_of(first), slot_of(second));
        assert_eq!(user.with(first, |fd| fd), None, "a stale name leads nowhere");
        assert_eq!(user.with(second, |fd| fd), Some(10));
        for never in [ConnId(0), ConnId(1 << 32 | 1), ConnId(u64::MAX)] {
            assert_eq!(user.with(never, |fd| fd), None, "{never}");
        }
    }

    #[test]
    fn a_slot_whose_generations_are_used_up_is_retired() {
        let (mut owner, _user) = slots(1);
        owner.used[0] = u32::MAX - 1;
        let last = owner.open(3);
        assert_eq!(last.0 >> 32, u64::from(u32::MAX));
        owner.close(last);
        assert!(owner.reclaim(last));
        assert!(!owner.any_free());
    }

    #[test]
    fn a_connection_in_use_is_seen_in_use() {
        let (mut owner, mut user) = slots(1);
        let conn = owner.open(7);
        assert_eq!(owner.in_use_since(), None);
        let before = monotonic();
        user.with(conn, |_| {
            assert!((before..=monotonic()).contains(&owner.in_use_since().unwrap()));
            owner.close(conn);
            assert!(!owner.reclaim(conn), "taking back waits for the call");
            assert!(!owner.any_free());
        });
        assert!(owner.reclaim(conn));
        assert!(owner.any_free());
    }

    #[test]
    fn no_descriptor_of_a_batch_is_taken_back_during_it() {
        let (mut owner, mut user) = slots(2);
        let [first, second] = [7, 8].map(|fd| owner.open(fd));
        user.with_any(|descriptor_of| {
            assert_eq!([first, second].map(descriptor_of), [Some(7), Some(8)]);
            owner.close(second);
            assert_eq!(descriptor_of(second), None);
            assert!(!owner.reclaim(second) && owner.in_use_since().is_some());
        });
        assert!(owner.reclaim(second));
    }

    /// The writing half keeps sending to the last id it saw, ignoring the protocol. Fake
    /// descriptors record their owner and whether they are closed. Each of these bugs fails the
    /// test within a second: not checking `in_use`, not setting `in_use`, freeing the slot in
    /// `close`.
    #[test]
    fn no_descriptor_is_used_after_it_was_closed_or_for_another() {
        const ROUNDS: i32 = 30_000;
        let (mut owner, mut user) = slots(1);
        let newest = AtomicU64::new(NO_CONN);
        let closed: Vec<AtomicBool> = (0..=ROUNDS).map(|_| AtomicBool::new(false)).collect();
        let whose: Vec<AtomicU64> = (0..=ROUNDS).map(|_| AtomicU64::new(NO_CONN)).collect();
        let done = AtomicBool::new(false);
        std::thread::scope(|scope| {
            scope.spawn(|| {
                while !done.load(Ordering::Relaxed) {
                    let conn = ConnId(newest.load(Ordering::Relaxed));
                    user.with(conn, |fd| {
                        for _ in 0..20 {
                            assert!(
                                !closed[fd as usize].load(Ordering::SeqCst),
                                "used after close"
                            );
                            let owner = whose[fd as usize].load(Ordering::SeqCst);
                            assert!(owner == NO_CONN || owner == conn.0, "another's descriptor");
                            std::hint::spin_loop();
                        }
                    });
                }
            });
            for fd in 1..=ROUNDS {
                let conn = owner.open(fd);
                whose[fd as usize].store(conn.0, Ordering::SeqCst);
                newest.store(conn.0, Ordering::Relaxed);
                std::hint::spin_loop();
                owner.close(conn);
                while !owner.reclaim(conn) {
                    std::thread::yield_now();
                }
                closed[fd as usize].store(true, Ordering::SeqCst);
            }
            done.store(true, Ordering::Relaxed);
        });
    }
}
