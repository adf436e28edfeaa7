//! Scrubbing: re-reads the kept snapshots and the log after them, so that damage is found before a
//! start or a joining member needs those files.
//!
//! The repair is a new snapshot, because the shadow applied the records while they were intact. It
//! replaces a damaged snapshot, or all of the log before it. Fetching the damaged block from
//! another member would not work: block boundaries differ between nodes, and a single node has no
//! peer.
//!
//! Inputs -> outputs: the kept files, requests of the replicator -> damage for the shadow to
//! repair, events for the operator.
//! Invariants: the log reader's position is restored after each step.
//! Limits: the Plan's read rate, [`LOG_STEP_BYTES`], [`REST_NS`]. A requested pass is not
//! rate-limited.
//! Not here: writing the snapshot (apply_loop.rs); stored reports and trades
//! (scrub_and_repair_stores.rs).

use super::snapshot_retention::Kept;
use super::{Context, ShadowNews};
use crate::snapshot::{self, Progress};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use gavel_contract::{Codec, FileName, FileStore, LogReader, SegmentNo};
use gavel_journal::{LogPoint, Tail};
use gavel_types::{Index, Nanos};

/// Log bytes read in one step; exceeded by at most one block.
const LOG_STEP_BYTES: u64 = 256 << 10;

/// The pause between two passes (ns).
const REST_NS: u64 = 10_000_000_000;

/// The damaged data that a new snapshot must replace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Damage {
    Snapshot(Index),
    Log,
}

/// The files to scrub.
pub(super) struct Files<'a, R> {
    pub(super) snapshots: &'a [Kept],
    /// The first and the last point of the log that a start could read.
    pub(super) log: (LogPoint, LogPoint),
    pub(super) tail: &'a mut Tail<R>,
}

/// One pass over all files that were kept when the pass began.
#[derive(Debug)]
struct Pass {
    /// The snapshots still to be read; the last entry is the current one.
    snapshots: Vec<Index>,
    progress: Option<Progress>,
    at: LogPoint,
    /// The number of the block after the last one to read.
    until_block: u64,
    /// The last step failed. It is tried once more, since a read may fail by chance.
    has_failed: bool,
}

#[derive(Debug)]
pub(super) struct Scrubber {
    bytes_per_s: u64,
    pass: Option<Pass>,
    /// When the next step is due (monotone).
    due_at: Option<Nanos>,
    /// The number of the replicator's request for a pass, while that pass is under way.
    request: Option<u64>,
    damage: Option<Damage>,
    /// A segment that was deleted while the journal wrote it, until no start needs it.
    deleted: Option<SegmentNo>,
}

impl Scrubber {
    pub(super) fn new(bytes_per_s: u64) -> Self {
        Self { bytes_per_s, pass: None, due_at: None, request: None, damage: None, deleted: None }
    }

    /// The damage that was found and is not repaired yet.
    pub(super) fn damage(&self) -> Option<Damage> {
        self.damage
    }

    /// Called when a new snapshot is durable. It repairs any damage found so far.
    pub(super) fn on_snapshot<F, C>(&mut self, index: Index, context: &mut Context<F, C>) {
        if self.damage.take().is_some() {
            context.auditor.iter_mut().for_each(|auditor| auditor.scrub.repaired.add(1));
            context.links.tell(ShadowNews::DamageRepaired { index });
        }
    }

    /// Reports a deleted segment that is still open. No snapshot repairs that until the journal has
    /// left the segment. `oldest` is the first point that a start could read.
    fn check_open_segment<R: LogReader, F, C>(
        &mut self,
        oldest: LogPoint,
        tail: &mut Tail<R>,
        context: &mut Context<F, C>,
    ) {
        if self.deleted.take_if(|segment| *segment < oldest.end.segment).is_some() {
            context.auditor.iter_mut().for_each(|auditor| auditor.scrub.repaired.add(1));
            context.links.tell(ShadowNews::DamageRepaired { index: oldest.last.index });
        }
        if self.deleted.is_none()
            && let Some(segment) = tail.deleted_segment()
        {
            self.deleted = Some(segment);
            context.auditor.iter_mut().for_each(|auditor| auditor.scrub.found.add(1));
            let what = format!(
                "segment {} of the log was deleted while in use. Until that segment is full and \
                 the damage is repaired, this node cannot start again from its disk",
                segment.0
            );
            context.links.tell(ShadowNews::Damaged { what });
        }
    }

    /// Checks the next part of the files if that is due. True if it read anything.
    pub(super) fn step<R: LogReader, F: FileStore, C: Codec>(
        &mut self,
        now: Nanos,
        files: Files<'_, R>,
        context: &mut Context<F, C>,
    ) -> bool {
        let ends = context.auditor.as_ref().map(|it| (it.scrub.asked.read(), it.scrub.done.at()));
        if let Some((asked, _)) =
            ends.filter(|(asked, done)| asked > done && self.request.is_none())
        {
            self.request = Some(asked);
            self.pass = None;
        }
        let is_due =
            now >= *self.due_at.get_or_insert(Nanos(now.0 + REST_NS)) && self.bytes_per_s > 0;
        if self.damage.is_some() || !(is_due || self.request.is_some()) {
            return false;
        }
        if self.pass.is_none() {
            self.check_open_segment(files.log.0, files.tail, context);
        }
        let mut pass = self.pass.take().unwrap_or_else(|| Pass::new(&files));
        match pass.read(files, context) {
            Ok(Some(bytes)) => {
                let pause_ns = (bytes * 1_000_000_000).checked_div(self.bytes_per_s).unwrap_or(0);
                self.due_at = Some(Nanos(now.0 + pause_ns));
                self.pass = Some(Pass { has_failed: false, ..pass });
            }
            Ok(None) => {
                self.due_at = Some(Nanos(now.0 + REST_NS));
                if let Some((request, auditor)) = self.request.take().zip(context.auditor.as_mut())
                {
                    auditor.scrub.done.raise(request);
                }
            }
            Err(_) if !pass.has_failed => self.pass = Some(Pass { has_failed: true, ..pass }),
            // Another pass follows the repair, in case there is more damage.
            Err((damage, what)) => {
                self.damage = Some(damage);
                context.auditor.iter_mut().for_each(|auditor| auditor.scrub.found.add(1));
                context.links.tell(ShadowNews::Damaged { what });
            }
        }
        true
    }
}

impl Pass {
    fn new<R>(files: &Files<'_, R>) -> Self {
        Self {
            snapshots: files.snapshots.iter().rev().map(|kept| kept.index).collect(),
            progress: None,
            at: files.log.0,
            until_block: files.log.1.end.block_seq,
            has_failed: false,
        }
    }

    /// Checks the next part of a file, and returns the bytes read. `None` if the pass is over.
    fn read<R: LogReader, F: FileStore, C: Codec>(
        &mut self,
        files: Files<'_, R>,
        context: &mut Context<F, C>,
    ) -> Result<Option<u64>, (Damage, String)> {
        let is_kept = |index: Index| files.snapshots.iter().any(|kept| kept.index == index);
        while self.snapshots.pop_if(|index| !is_kept(*index)).is_some() {
            self.progress = None;
        }
        let Some(&index) = self.snapshots.last() else { return self.read_log(files) };
        if self.progress.is_none() {
            context.files.uncache(FileName::Snapshot(index));
        }
        let before = self.progress.unwrap_or_default();
        self.progress =
            snapshot::check_chunk(&mut context.files, &mut context.codec, index, before).map_err(
                |why| {
                    let name = format!("snap-{:016x}.gvs", index.0);
                    (Damage::Snapshot(index), format!("the snapshot {name} is damaged: {why}"))
                },
            )?;
        if self.progress.is_none() {
            self.snapshots.pop();
        }
        Ok(Some(self.progress.map_or(0, |after| after.at_bytes - before.at_bytes)))
    }

    fn read_log<R: LogReader>(
        &mut self,
        Files { log: (oldest, _), tail, .. }: Files<'_, R>,
    ) -> Result<Option<u64>, (Damage, String)> {
        // The part of the log that the pass had reached may have been discarded meanwhile.
        if self.at.end.block_seq < oldest.end.block_seq {
            self.at = oldest;
        }
        if self.at.end.block_seq >= self.until_block {
            return Ok(None);
        }
        let back = tail.point();
        let mut bytes = 0;
        tail.seek_for(self.at, LOG_STEP_BYTES as usize);
        let outcome = loop {
            match tail.step(self.until_block - 1, &mut |_| ()) {
                Ok(Some(block)) => bytes += block.block_bytes() as u64,
                Ok(None) => break Ok(Some(bytes)),
                Err(why) => {
                    break Err((Damage::Log, format!("the log is damaged: {}", why.cause())));
                }
            }
            if bytes >= LOG_STEP_BYTES {
                break Ok(Some(bytes));
            }
        };
        self.at = tail.point();
        tail.seek(back);
        outcome
    }
}
