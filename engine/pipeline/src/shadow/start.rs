//! The shadow's startup: restores its initial state, and selects the snapshots to keep.

use super::snapshot_retention::{Kept, KeptList};
use super::{Context, NoTime, ShadowNews, Sizes};
use crate::snapshot::{self, Header};
use alloc::format;
use alloc::vec::Vec;
use gavel_contract::{Codec, FileName, FileStore, OrderMachine, StoreFault};
use gavel_journal::LogPoint;
use gavel_session::Sessioned;
use gavel_types::Index;

/// The state that a shadow begins with.
pub(super) struct Restored<M> {
    pub(super) machine: Sessioned<M>,
    pub(super) point: LogPoint,
    pub(super) reports_file: u64,
    /// The snapshot that was restored; None if the shadow starts at the log's beginning.
    pub(super) snapshot: Option<Index>,
}

/// Restores `taken`, the snapshot that recovery used, if any. If that has become unreadable since,
/// falls back to an older one or to the log's beginning; the log is complete from the oldest kept
/// snapshot on.
pub(super) fn restore<M: OrderMachine, F: FileStore, C: Codec>(
    taken: Option<Index>,
    new_machine: &mut impl FnMut() -> M,
    sizes: &Sizes,
    context: &mut Context<F, C>,
) -> Result<Restored<M>, StoreFault> {
    let mut made = || Sessioned::new(&sizes.session, new_machine());
    let newest = taken.unwrap_or(Index(0));
    for index in snapshot::list(&mut context.files)?.into_iter().filter(|index| *index <= newest) {
        let mut machine = made();
        let files = &mut context.files;
        let codec = &mut context.codec;
        let given = &sizes.given;
        match snapshot::restore(files, codec, index, given, &mut machine, &NoTime) {
            Ok(read) => {
                let Header { point, reports_file, .. } = read.contents.header;
                return Ok(Restored { machine, point, reports_file, snapshot: Some(index) });
            }
            Err(bad) => {
                let what = format!("the snapshot of record {index}: {bad}; an older one is read");
                context.links.tell(ShadowNews::Litter { what });
            }
        }
    }
    let machine = made();
    let point = LogPoint::ORIGIN;
    Ok(Restored { machine, point, reports_file: 0, snapshot: None })
}

/// Removes half-written snapshots, and selects those to keep: `taken`, which recovery restored, and
/// older valid ones. Newer ones are damaged, or recovery would have used them. Older ones are
/// verified in full, because a crash can undo the removal of a damaged one; counting it as valid
/// could discard log that the last valid snapshot needs. Also returns whether the log before the
/// oldest kept snapshot is unusable.
pub(super) fn clean_up<F: FileStore, C: Codec>(
    context: &mut Context<F, C>,
    sizes: &Sizes,
    taken: Option<Index>,
) -> Result<(KeptList, bool), StoreFault> {
    for file in context.files.list()? {
        if let FileName::SnapshotHalf(_) = file.name {
            context.files.remove(file.name)?;
        }
    }
    let mut kept = Vec::new();
    let mut begins_log = false;
    for index in snapshot::list(&mut context.files)? {
        let has_enough = begins_log || kept.len() == sizes.snapshot.keep as usize;
        if taken.is_none_or(|taken| index > taken) || has_enough {
            continue;
        }
        let header = if taken == Some(index) {
            snapshot::header(&mut context.files, index)
        } else {
            let checked = snapshot::check(&mut context.files, &mut context.codec, index);
            checked.map(|contents| contents.header)
        };
        match header {
            // No configuration check is needed: recovery has checked this log, and these snapshots
            // come from it.
            Ok(header) => {
                begins_log = header.begins_log;
                kept.push(Kept { index, point: header.point });
            }
            Err(bad) => {
                let what = format!("the snapshot of record {index}: {bad}");
                context.links.tell(ShadowNews::Litter { what });
            }
        }
    }
    Ok((KeptList::new(sizes.snapshot.keep, kept), begins_log))
}
