//! Rebuilds the trade store's index at startup from the heads of its chunks.
//!
//! Invariants: chunks that end after the restored snapshot are ignored: they may be torn, and the
//! log regenerates them. Writing continues in a new file, whose chunks replace older ones with the
//! same trades. If trades up to the snapshot are missing from the store, it records a gap. A
//! fetched chunk replaces those that it overlaps: it was fetched because they were damaged.

use super::chunk_format::{HEAD_BYTES, Head, StorePosition};
use super::read::{ChunkAt, Piece, StoredTrades};
use super::store::{StoredFile, TradeStore, differ, mark_of};
use super::{Collector, Cursor};
use crate::store_chunk_files::{self, Inbox};
use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use gavel_contract::{Codec, FileName, FileStore, OrderMachine, StoreFault};
use gavel_session::Sessioned;
use gavel_types::{Index, Nanos, Table, TrdMatchId};

impl TradeStore {
    /// Opens the store as of `machine`, whose last record has the time `now`.
    ///
    /// # Errors
    /// [`StoreFault`] if the files cannot be listed.
    pub(crate) fn open<M: OrderMachine>(
        bytes_max: u64,
        (machine, now): (&Sessioned<M>, Nanos),
        files: &mut impl FileStore,
        codec: &mut impl Codec,
    ) -> Result<Self, StoreFault> {
        let mut store = Self::empty(bytes_max);
        let mut invalid = None;
        let mut listed_bytes = 0;
        for file in files.list()? {
            if let FileName::Trades(number) = file.name {
                listed_bytes += file.bytes;
                invalid =
                    store.index_file((number, file.bytes), machine.applied(), files).or(invalid);
            }
        }
        // An unreadable chunk with busts becomes a gap, or busted trades would silently seem valid.
        let with_busts: Vec<_> =
            store.stored.chunks().filter(|it| it.head.busts > 0).copied().collect();
        for chunk in with_busts {
            match Piece::written(chunk).read(files, codec) {
                Ok(rows) => store.stored.note_busts(&rows),
                Err(why) => {
                    store.stored.remove(|it| it.place() == chunk.place());
                    invalid = Some(why);
                }
            }
        }
        // The reference data knows the recent busts even if their rows are lost, but not their
        // records.
        let busts = Arc::make_mut(&mut store.stored.busts);
        for id in machine.reference_data().ids(Table::Bust) {
            busts.entry(TrdMatchId(id)).or_insert(machine.applied());
        }
        let end = store.stored.chunks().last().map_or(StorePosition::START, |chunk| chunk.head.to);
        store.stored.gathered_from = end;
        if differ(&end, &mark_of(machine, end)) {
            let mut days = Collector::default();
            let symbols = (0..).map_while(|nth| machine.machine().nth_symbol(nth));
            let day = symbols.map(|symbol| days.day(machine, symbol, now)).fold(end.day, Ord::max);
            store.stored.gathered_from = StorePosition { day, ..mark_of(machine, end) };
            store.owes_chunk = true;
        }
        for chunk in store.stored.chunks() {
            store.files.entry(chunk.file).and_modify(|file| file.live_bytes += chunk.bytes());
        }
        store.stored.floor = store.start_of_files();
        store.evict(files);
        // A flaw that leaves no hole is the torn end of a write, or was repaired. The files that
        // the log regenerates count here, because they too have evicted older ones.
        let floor = store.stored.floor.filter(|_| store.is_full_at(listed_bytes));
        let after = floor.as_ref().map_or(Cursor::START, StorePosition::cursor);
        store.loss = invalid.filter(|_| !store.stored.holes(after).is_empty());
        Ok(store)
    }

    fn empty(bytes_max: u64) -> Self {
        Self {
            bytes_max,
            packs_deltas: false,
            stored: StoredTrades {
                runs: Vec::new(),
                is_full: false,
                floor: None,
                gathered: Vec::new(),
                gathered_from: StorePosition::START,
                busts: Arc::default(),
            },
            number: 1,
            owes_chunk: false,
            files: BTreeMap::new(),
            inbox: Inbox::new(FileName::Trades),
            unsynced: Vec::new(),
            is_in_doubt: false,
            is_torn: true,
            damage: None,
            #[cfg(feature = "mutate")]
            mutation: None,
            loss: None,
        }
    }

    /// Adds a file's chunks up to the record `applied`. Returns what is wrong with the file.
    fn index_file(
        &mut self,
        (number, bytes): (u64, u64),
        applied: Index,
        files: &mut impl FileStore,
    ) -> Option<String> {
        let name = FileName::Trades(number);
        let is_fetched = number >= FileName::FETCHED;
        let (all, invalid) = store_chunk_files::heads::<Head>(files, name, bytes);
        let mut used = all.iter().take_while(|(_, head)| head.to.index <= applied).count();
        self.owes_chunk |= used < all.len();
        self.inbox.pass(number);
        if is_fetched && used < all.len() {
            // At a later start its newer chunks would replace those that the log regenerates now.
            used = 0;
        }
        let is_regenerated = used == 0 && (!all.is_empty() || bytes < HEAD_BYTES as u64);
        if is_regenerated && files.remove(name).is_ok() {
            return None;
        }
        if !is_fetched {
            self.number = number + 1;
            if let Some((_, first)) = all[..used].first() {
                self.stored.remove(|chunk| chunk.head.to.cursor() > first.from.cursor());
            }
        }
        let mut file = StoredFile { bytes, ..StoredFile::EMPTY };
        for &(offset_bytes, head) in &all[..used] {
            file.cover(&head);
            while let Some(replaced) = self.stored.overlapping(&head) {
                self.stored.remove(|chunk| chunk.place() == replaced.place());
            }
            self.stored.insert(ChunkAt { head, file: number, offset_bytes });
        }
        self.files.insert(number, file);
        invalid
    }
}
