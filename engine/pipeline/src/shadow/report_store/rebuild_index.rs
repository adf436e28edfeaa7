//! Rebuilds the report store's index at startup from the chunk headers.

use super::chunk_format::Chunk;
use super::{ChunkAt, History, ReportStore, StoredFile};
use crate::store_chunk_files;
use alloc::boxed::Box;
use alloc::vec::Vec;
use core::cmp::Reverse;
use gavel_contract::{FileInfo, FileName, FileStore, ReportStorePlan, StoreFault};
use gavel_session::Session;
use gavel_types::{Index, ReportNo};

impl ReportStore {
    /// Opens the store as of the snapshot that `sessions` come from, which is of the record
    /// `applied` and names the file `last`. Later files are removed; replay regenerates their
    /// reports.
    ///
    /// # Errors
    /// [`StoreFault`] if the files cannot be listed, or one cannot be removed.
    pub(crate) fn open(
        plan: ReportStorePlan,
        files: &mut impl FileStore,
        sessions: &[Session],
        (last, applied): (u64, Index),
    ) -> Result<Self, StoreFault> {
        let mut store = Self::empty(plan);
        store.number = if store.is_off() { 1 } else { last + 1 };
        for (slot, session) in sessions.iter().enumerate() {
            store.go_on(slot, session.uuid, session.next_number);
        }
        let listed = files.list()?;
        for file in &listed {
            let FileName::Reports(number @ 0..FileName::FORMER) = file.name else { continue };
            let is_fetched = number >= FileName::FETCHED;
            store.inbox.pass(number);
            if store.is_off() || (number > last && !is_fetched) {
                files.remove(file.name)?;
                continue;
            }
            let (heads, invalid) = store_chunk_files::heads::<Chunk>(files, file.name, file.bytes);
            if is_fetched && heads.iter().any(|(_, chunk)| chunk.last_index > applied) {
                files.remove(file.name)?;
                continue;
            }
            store.index_file(number, file.bytes, &heads);
            store.was_torn |= invalid.is_some();
            store.fault = invalid.or(store.fault.take());
        }
        store.arrange();
        store.evict(files);
        store.former = store.open_former(&listed, files);
        Ok(store)
    }

    /// Opens the former files, if there are any, as a store whose chunks are all stranded.
    fn open_former(&self, listed: &[FileInfo], files: &mut impl FileStore) -> Option<Box<Self>> {
        let mut former: Option<Self> = None;
        for file in listed {
            let FileName::Reports(number @ FileName::FORMER..) = file.name else { continue };
            let store = former.get_or_insert_with(|| {
                let unended = |it: &History| History::new(it.uuid, ReportNo(u64::MAX));
                let histories = self.histories.iter().map(unended).collect();
                Self { histories, ..Self::empty(self.plan) }
            });
            let (heads, _) = store_chunk_files::heads::<Chunk>(files, file.name, file.bytes);
            store.index_file(number, file.bytes, &heads);
        }
        let mut former = former?;
        former.arrange();
        former.evict(files);
        Some(Box::new(former))
    }

    fn index_file(&mut self, number: u64, bytes: u64, heads: &[(u64, Chunk)]) {
        let mut file = self.new_file(number);
        for (offset_bytes, chunk) in heads {
            file.count(chunk);
            let history = self.histories.get_mut(chunk.slot.0 as usize);
            if let Some(history) = history.filter(|history| history.uuid == chunk.uuid) {
                history.stranded.push(ChunkAt::of(chunk, number, *offset_bytes));
            }
        }
        self.files.push_back(StoredFile { bytes, ..file });
    }

    fn arrange(&mut self) {
        let mut replaced = Vec::new();
        for history in &mut self.histories {
            history.arrange(&mut replaced);
        }
        for chunk in &replaced {
            self.discount(chunk);
        }
    }
}

impl History {
    /// Chooses among the chunks that were found, from the newest back to report 1. Those before
    /// that belong to an earlier session with the same id. Of two copies the later file's wins,
    /// because it was fetched to replace the other, which is added to `replaced`.
    fn arrange(&mut self, replaced: &mut Vec<ChunkAt>) {
        let mut found: Vec<ChunkAt> = core::mem::take(&mut self.stranded);
        found.sort_unstable_by_key(|it| Reverse((it.last_index, it.end(), it.file)));
        if found.first().is_some_and(|newest| newest.end() > self.next) {
            return;
        }
        for chunk in found {
            let Some(later) = self.stranded.last().filter(|later| chunk.end() > later.first) else {
                self.stranded.push(chunk);
                continue;
            };
            if later.file >= FileName::FETCHED && chunk.first < later.end() {
                replaced.push(chunk);
            }
        }
        self.stranded.reverse();
        self.rejoin();
    }
}
