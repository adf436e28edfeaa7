//! Installs a snapshot received from another node, if the log ends with a truncation to it.
//!
//! | the log ends with          | snapshot file | result                               |
//! |----------------------------|---------------|--------------------------------------|
//! | a truncation to a snapshot | received      | installed as the newest snapshot     |
//! | a truncation to a snapshot | missing       | the start is refused, as for a gap   |
//! | anything else              | any           | the file stays; its transfer resumes |
//!
//! Inputs -> outputs: files, a log -> the files, with the received snapshot replacing older ones.
//! Invariants: nothing is changed unless the log records that the snapshot replaces its prefix.
//! Limits: the log after the newest snapshot is read once more, and only if a snapshot was
//! received.
//! Not here: the transfer, and the decision to truncate (replication).

use super::{StartRefusal, Vouched};
use crate::snapshot;
use gavel_contract::{FileName, FileStore, LogReader, Plan};
use gavel_journal::LogPoint;
use gavel_journal::format::DurableMark;
use gavel_journal::recovery::{Step, scan_member};
use gavel_types::Index;

/// Installs the received snapshot from which the log continues, if there is one.
///
/// # Errors
/// [`StartRefusal`] if the snapshot cannot be read or written.
pub(crate) fn take_received(
    plan: &Plan,
    files: &mut impl FileStore,
    log: &mut impl LogReader,
    vote: Option<Vouched>,
) -> Result<(), StartRefusal> {
    let listed = files.list().map_err(StartRefusal::Files)?;
    let came = |index| listed.iter().any(|info| info.name == FileName::SnapshotPart(index));
    if !listed.iter().any(|info| matches!(info.name, FileName::SnapshotPart(_))) {
        return Ok(());
    }
    let own = snapshot::list(files).map_err(StartRefusal::Files)?;
    let newest = own.iter().find_map(|index| snapshot::header(files, *index).ok());
    let from = newest.map_or(LogPoint::ORIGIN, |header| header.point);
    let mark = vote.map_or(DurableMark::default(), |vote| vote.mark);
    let mut behind = None;
    let read = scan_member(log, plan.journal.segment_bytes, &from, &mark, &mut |step| match step {
        Step::Truncation { last, behind_snapshot } => {
            behind = behind_snapshot.then_some(last.index)
        }
        Step::Record(_) => behind = None,
        Step::Decided(_) => {}
    });
    // The recovery that follows reports a damaged log.
    let Ok(recovered) = read else { return Ok(()) };
    let point = recovered.point();
    let index = behind.unwrap_or(Index(0));
    if index == Index(0) || !came(index) || point.is_unsure() || recovered.damaged.is_some() {
        return Ok(());
    }
    let adopted = snapshot::adopt(files, index, &point);
    adopted.map_err(|why| StartRefusal::Snapshot(super::PassedOver { index, why }))
}
