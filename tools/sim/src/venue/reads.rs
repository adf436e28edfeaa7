//! Checks read indexes, requested at a random member just after a record is released.
//!
//! A record is released once its reports may be sent to clients.
//!
//! Invariants: a read index is committed, and covers every record that was released before the
//! read and not lost since; every read of a replica is answered in the end.
//! Source: SAFETY 9.

use super::world::World;
use crate::shared::check::{Verdict, Violation};
use gavel_raft::LogId;

/// One release in this many is followed by a read.
const READS_ONE_IN: u64 = 6;

impl World {
    pub(super) fn begin_read(&mut self, released: LogId) {
        let at = self.random.index(self.members.len());
        if self.random.one_in(READS_ONE_IN)
            && let Some(process) = &mut self.members[at].process
        {
            process.reads.push_back((process.replicator.read_index().ask(), released));
        }
    }

    pub(super) fn check_reads(&mut self, at: usize) -> Verdict {
        let Some(process) = &mut self.members[at].process else { return Ok(()) };
        while let Some((ticket, released)) = process.reads.front().copied()
            && let Some(index) = process.replicator.read_index().poll(ticket)
        {
            process.reads.pop_front();
            let raft = process.replicator.raft();
            let survives = released.term >= raft.term() || self.history.has(released);
            if index > raft.commit() || (survives && index < released.index) {
                let what = format!("node {} reads at {index} after {released:?}", at + 1);
                return Err(Violation::new("reads", what));
            }
        }
        Ok(())
    }
}
