//! After its start a core does not allocate, in replication, heartbeats or elections.

use gavel_io::allocation_guard::{self, HotGuard};
use gavel_raft::memory::Trio;

#[global_allocator]
static GUARD: HotGuard = HotGuard;

#[test]
fn a_step_allocates_nothing() {
    let mut trio = Trio::new();
    allocation_guard::mark_hot();
    let seen = Box::new(1);
    drop(seen);
    let planted = allocation_guard::counted();
    for entries in 1..2_000 {
        trio.round(entries % 300 + 1);
        if entries % 50 == 0 {
            trio.beat(15_000_000);
        }
        if entries % 200 == 0 {
            trio.change_leaders();
        }
    }
    allocation_guard::mark_cold();
    assert!(planted > 0, "the allocator counts");
    assert_eq!(allocation_guard::counted(), planted);
}
