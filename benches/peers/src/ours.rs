//! Gavel's Raft core: the three in-memory nodes that its own benchmark uses.

use crate::Trio;

impl Trio for gavel_raft::memory::Trio {
    fn name(&self) -> &'static str {
        "gavel-raft"
    }

    fn rounds(&mut self, rounds: u64, entries: u64) {
        for _ in 0..rounds {
            self.round(entries);
        }
    }

    fn rest(&mut self) {
        // A heartbeat renews the leader's lease.
        self.beat(15_000_000);
    }

    fn rounds_a_run(&self) -> u64 {
        100_000
    }
}
