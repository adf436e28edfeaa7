//! Rebuilds the trade store's index at startup from the heads of its chunks.
//!
//! Invariants: chunks that end after the restored snapshot are ignored: they may be torn, and the
//! log regenerates them. Writing continues in a new file, whose chunks replace older ones with the
//! same trades. If trades up to the snapshot are missing from the store, it records a gap.

use super::Collector;
use super::chunk::{HEAD_BYTES, Head, Mark};
use super::read::{ChunkAt, Piece, StoredFile, StoredTrades};
use super::store::{TradeStore, differ, mark_of};
use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;
use gavel_contract::{Codec, FileName, FileStore, OrderMachine, StoreFault};
use gavel_session::Sessioned;
use gavel_types::Nanos;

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
        let (mut found, mut chunks, mut owes_chunk) = (Vec::new(), Vec::<ChunkAt>::new(), false);
        for file in files.list()? {
            let FileName::Trades(number) = file.name else { continue };
            let all = heads(files, number, file.bytes);
            let used = all.partition_point(|chunk| chunk.head.to.index <= machine.applied());
            owes_chunk |= used < all.len();
            if let Some(first) = all[..used].first().map(|chunk| chunk.head.from.cursor()) {
                chunks.truncate(chunks.partition_point(|chunk| chunk.head.to.cursor() <= first));
            }
            chunks.extend_from_slice(&all[..used]);
            let is_regenerated = used == 0 && (!all.is_empty() || file.bytes < HEAD_BYTES as u64);
            if !is_regenerated || files.remove(file.name).is_err() {
                found.push((number, file.bytes));
            }
        }
        let (mut busts, mut loss) = (BTreeMap::new(), None);
        // An unreadable chunk with busts becomes a gap, or busted trades would silently seem valid.
        chunks.retain(|chunk| {
            let rows = (chunk.head.busts > 0).then(|| Piece::written(*chunk).read(files, codec));
            let rows = rows.unwrap_or(Ok(Vec::new())).map_err(|why| loss = Some(why));
            busts.extend(rows.iter().flatten().filter(|it| it.is_bust).map(|it| (it.id, it.index)));
            rows.is_ok()
        });
        let end = chunks.last().map_or(Mark::START, |chunk| chunk.head.to);
        let mut gathered_from = end;
        if differ(&end, &mark_of(machine, end)) {
            let mut days = Collector::default();
            let symbols = (0..).map_while(|nth| machine.machine().nth_symbol(nth));
            let day = symbols.map(|symbol| days.day(machine, symbol, now)).fold(end.day, Ord::max);
            (gathered_from, owes_chunk) = (Mark { day, ..mark_of(machine, end) }, true);
        }
        let stored_file = |&(number, bytes): &(u64, u64)| {
            let [from, to] = [number, number + 1].map(|n| chunks.partition_point(|it| it.file < n));
            StoredFile { number, bytes, chunks: Arc::new(chunks[from..to].to_vec()) }
        };
        let stored = StoredTrades {
            files: found.iter().map(stored_file).collect(),
            gathered: Vec::new(),
            gathered_from,
            busts: Arc::new(busts),
        };
        let number = found.last().map_or(1, |(number, _)| number.saturating_add(1));
        let mut store = Self {
            bytes_max,
            packs_deltas: false,
            stored,
            number,
            owes_chunk,
            unsynced: Vec::new(),
            loss,
        };
        store.evict(files);
        Ok(store)
    }
}

/// The chunks of a file, up to its end or to the first head that is damaged or cannot be read.
fn heads(files: &mut impl FileStore, file: u64, file_bytes: u64) -> Vec<ChunkAt> {
    let (mut chunks, mut offset_bytes, mut bytes) = (Vec::new(), 0, [0; HEAD_BYTES]);
    while offset_bytes < file_bytes
        && let Ok(there) = files.read(FileName::Trades(file), offset_bytes, &mut bytes)
        && let Some(head) = Head::read(&bytes[..there])
    {
        chunks.push(ChunkAt { head, file, offset_bytes });
        offset_bytes += HEAD_BYTES as u64 + u64::from(head.packed_bytes);
    }
    if offset_bytes > file_bytes {
        chunks.pop();
    }
    chunks
}
