//! Tells, for the check of a backup, why a store lacks its oldest reports.

use super::ReportStore;
use super::admin_api_reads::ReportsFrom;
use super::chunk_format::Chunk;
use crate::store_chunk_files;
use gavel_contract::{Codec, FileName, FileStore, StoreFault};
use gavel_types::{Index, Nanos, SessionSlot};
use gavel_wire::frame::split_server;
use gavel_wire::server::{self, ServerMessage};

impl ReportStore {
    /// What the reports in `files` count against the size bound. It changes no file.
    pub(crate) fn weigh(&self, files: &mut impl FileStore) -> Result<u64, StoreFault> {
        let mut weight_bytes = 0;
        for listed in files.list()? {
            let FileName::Reports(number @ 0..FileName::FORMER) = listed.name else { continue };
            let mut file = self.new_file(number);
            for (_, chunk) in store_chunk_files::heads::<Chunk>(files, listed.name, listed.bytes).0
            {
                file.count(&chunk);
            }
            weight_bytes += file.weight_bytes.max(listed.bytes);
        }
        Ok(weight_bytes)
    }

    /// The record up to which a damaged chunk counts as evicted. A backup lacks the files after its
    /// snapshot, so absent oldest reports are taken as the sign of a full store too.
    pub(crate) fn horizon_of_backup(&self) -> Index {
        let oldest = self.files.iter().map(|file| file.last_index).filter(|it| it.0 > 0).min();
        let has_evicted = self.files.iter().all(|file| file.number != 1) && self.has_holes();
        oldest.filter(|_| has_evicted).unwrap_or(Index(0)).max(self.horizon())
    }

    /// True if only the oldest reports can be absent: no session has a hole after the oldest file,
    /// and no file is absent or empty from the node's oldest own one up to `last`.
    pub(crate) fn lacks_only_oldest(&self, last: u64) -> bool {
        let filled = || self.files.iter().filter(|file| file.bytes > 0);
        let oldest = filled().map(|file| file.last_index).min().unwrap_or(Index(0));
        let own = || filled().map(|file| file.number).filter(|number| *number <= last);
        let mut stranded = self.histories.iter().filter_map(|it| it.stranded.last());
        stranded.all(|chunk| chunk.last_index <= oldest)
            && own().min().is_none_or(|first| own().count() as u64 == last - first + 1)
    }

    /// The time of the first report in the oldest chunk.
    pub(crate) fn oldest_time(
        &mut self,
        files: &mut impl FileStore,
        codec: &mut impl Codec,
    ) -> Option<Nanos> {
        let histories = self.histories.iter().enumerate();
        let fronts = histories.filter_map(|(slot, it)| Some((slot, *it.chunks.front()?)));
        let (slot, chunk) = fronts.min_by_key(|(_, chunk)| chunk.last_index)?;
        let wanted = (SessionSlot(slot as u32), ReportsFrom::Number(chunk.first));
        let frames = self.read(wanted, files, codec)?.frames;
        let frame = split_server(&frames).ok()??;
        let ServerMessage::Sequenced(report) = server::decode(&frame).ok()? else { return None };
        Some(report.stamp.time)
    }
}
