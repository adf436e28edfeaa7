//! Damage to a standby's log that recovery must notice, and the check of what a restart keeps.
//!
//! Invariants: a block is damaged only if a later block or the *vote file* (the stored hard state)
//! records it as durable. Other damage cannot be told from a torn write.
//! Source: SAFETY 1, 3.

use super::fault_schedule::{Class, Hit};
use super::world::World;
use crate::shared::check::{Verdict, Violation};
use gavel_contract::{LogReader, SegmentNo};
use gavel_journal::format::{BlockFields, Probe, UNIT_BYTES, probe};
use gavel_journal::simulated_disk::MemoryDisk;
use gavel_raft::HardState;

/// A misdirected write hits one of this many newest blocks, so that recovery is likely to read it.
const NEWEST_BLOCKS: usize = 8;

struct Block {
    segment: SegmentNo,
    offset_bytes: u64,
    fields: BlockFields,
    bytes: Vec<u8>,
}

impl Block {
    fn seq(&self) -> u64 {
        self.fields.name.block_seq
    }

    fn erase(&self, disk: &MemoryDisk) {
        disk.overwrite(self.segment, self.offset_bytes, &vec![0; self.bytes.len()]);
    }
}

/// All blocks on a disk that have a valid header, newest first.
fn blocks(disk: &MemoryDisk) -> Vec<Block> {
    let mut blocks = Vec::new();
    for segment in disk.reader().segments().into_iter().flatten().map(|info| info.segment) {
        let bytes = disk.bytes(segment);
        for at in (0..bytes.len()).step_by(UNIT_BYTES) {
            if let Probe::Header(fields) = probe(&bytes[at..]) {
                let bytes = bytes[at..bytes.len().min(at + fields.block_bytes())].to_vec();
                blocks.push(Block { segment, offset_bytes: at as u64, fields, bytes });
            }
        }
    }
    blocks.sort_by_key(|block| std::cmp::Reverse(block.seq()));
    blocks
}

impl World {
    /// Crashes a standby whose disk the cluster can spare, and returns its index.
    fn crash_standby(&mut self, hit: Hit) -> Option<usize> {
        let at = if self.primary()?.0 == hit.at { hit.other } else { hit.at };
        self.lose_disk(Hit { at, ..hit })?;
        self.members[at].is_damaged = true;
        Some(at)
    }

    /// Moves a block onto another one, as if the disk had written it to the wrong place.
    pub(super) fn misdirect_write(&mut self, hit: Hit) -> Option<()> {
        let at = self.crash_standby(hit)?;
        let disk = &self.members[at].disk;
        let mut blocks = blocks(disk);
        // The first pass drops blocks that may be torn, the second those that no remaining block
        // records as durable.
        for _ in 0..2 {
            let durable = blocks.iter().map(|block| block.fields.durable.block_seq).max()?;
            blocks.retain(|block| block.seq() <= durable);
        }
        let pick = |shift: u32| blocks.get((hit.draw >> shift) as usize % NEWEST_BLOCKS);
        let block = pick(8)?;
        let target = pick(16)?;
        let len = block.bytes.len().min(target.bytes.len());
        disk.overwrite(target.segment, target.offset_bytes, &block.bytes[..len]);
        block.erase(disk);
        Some(())
    }

    /// Erases the log from the last block that the vote file records as durable.
    pub(super) fn lose_tail(&mut self, hit: Hit) -> Option<()> {
        let at = self.crash_standby(hit)?;
        let member = &mut self.members[at];
        let mark = member.votes.borrow().stored.mark;
        let is_lost = |block: &&Block| mark.block_seq > 0 && block.seq() >= mark.block_seq;
        blocks(&member.disk).iter().filter(is_lost).for_each(|block| block.erase(&member.disk));
        // The node itself cannot notice the loss of records beyond the durable position in its vote
        // file, so do not require it to keep them.
        member.must_keep = member.must_keep.min(mark.position.index);
        Some(())
    }

    /// Checks that a new process has the term, vote and generation that were reported durable, and
    /// either has its durable committed records or knows that its log is damaged.
    pub(super) fn check_kept(&self, at: usize) -> Verdict {
        let fail = |what| Err(Violation::new("kept", format!("node {} lost {what}", at + 1)));
        // Check only profiles with these two classes of faults. Others also destroy data in ways
        // that a starting node cannot notice.
        let is_checked = self.profile.has(Class::Damage) || self.profile.has(Class::Anew);
        let member = &self.members[at];
        let Some(raft) = member.raft().filter(|_| is_checked) else { return Ok(()) };
        let last = raft.log().last().index;
        let now = raft.hard_state();
        if last < member.must_keep && !raft.is_unsure() {
            return fail(format!("the records after {last} up to {}", member.must_keep));
        }
        let rank = |hard: &HardState| (hard.generation, hard.term, hard.vote.is_some());
        match member.votes.borrow().reported {
            Some(before) if rank(now) < rank(&before) => fail(format!("its vote {before:?}")),
            _ => Ok(()),
        }
    }
}
