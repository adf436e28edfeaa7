//! Reads a session's stored reports for the admin API, from which a drop copy takes them.

use super::ReportStore;
use alloc::vec::Vec;
use gavel_contract::{Codec, FileStore};
use gavel_types::{Index, ReportNo, SessionSlot};

/// Where a reader of a session's reports wants to begin.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReportsFrom {
    Number(ReportNo),
    /// At the first report that was made by a log record after this index.
    After(Index),
}

/// Consecutive reports of one session, as whole frames.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredReports {
    /// The number of the first frame.
    pub first: ReportNo,
    /// The number after that of the last frame.
    pub end: ReportNo,
    pub frames: Vec<u8>,
}

impl ReportStore {
    /// Reads a stored run of reports that includes the one at `from`, and may begin earlier. If
    /// that report is lost, reads the oldest run. `None` if the session has none from there on.
    pub(crate) fn read(
        &mut self,
        (slot, from): (SessionSlot, ReportsFrom),
        files: &mut impl FileStore,
        codec: &mut impl Codec,
    ) -> Option<StoredReports> {
        let is_before = |end: ReportNo, last_index: Index| match from {
            ReportsFrom::Number(number) => end <= number,
            ReportsFrom::After(index) => last_index <= index,
        };
        loop {
            let history = self.histories.get(slot.0 as usize)?;
            let at = history.chunks.partition_point(|it| is_before(it.end(), it.last_index));
            let Some(chunk) = history.chunks.get(at).copied() else {
                let first = history.gathered_first();
                let end = history.next;
                let is_wanted = first < end && !is_before(end, history.gathered_to);
                return is_wanted.then(|| StoredReports {
                    first,
                    end,
                    frames: history.gathered.clone(),
                });
            };
            let mut frames = Vec::new();
            match self.unpack(&chunk, &mut frames, files, codec) {
                Ok(()) => {
                    return Some(StoredReports { first: chunk.first, end: chunk.end(), frames });
                }
                Err(why) => _ = self.lose_up_to(slot.0 as usize, at, why),
            }
        }
    }
}
