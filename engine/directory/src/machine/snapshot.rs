//! A snapshot of the directory: framed [`Item`]s up to an empty frame. Its size follows the live
//! keys and the history that is not compacted.

use super::cache_leases::SavedHold;
use super::write_deduplication::SavedSession;
use super::{Directory, Entry};
use crate::Bytes;
use crate::etcd::KeyValue;
use crate::limits::SESSIONS_BYTES_MAX;
use crate::protobuf::Message;
use crate::store::{SavedLease, SavedStore};
use alloc::vec::Vec;
use gavel_contract::{BadState, StateSource};
use gavel_types::planted;

/// The first bytes; the last one is the format's version.
const MAGIC: [u8; 8] = *b"gaveldi1";

oneofs! {
    pub(crate) enum Item {
        1 Term(u64),
        2 Partial(Bytes),
        3 Store(SavedStore),
        4 Lease(SavedLease),
        5 Version(KeyValue),
        6 Session(SavedSession),
        7 Hold(SavedHold),
        8 Parked(Entry),
    }
}

impl Directory {
    pub(super) fn write_state(&self, out: &mut dyn FnMut(&[u8])) {
        out(&MAGIC);
        let mut frame = Vec::new();
        let put = &mut |item: Item| {
            frame.clear();
            item.frame(&mut frame);
            out(&frame);
        };
        put(Item::Term(self.term));
        put(Item::Partial(Bytes::new(&self.partial)));
        self.store.save(put);
        if !planted!(self.store, SessionsNotSaved) {
            self.sessions.save(put);
        }
        self.holds.save(put);
        put(Item::Unset);
    }

    pub(super) fn read_state(&mut self, from: &mut dyn StateSource) -> Result<(), BadState> {
        let mut magic = [0; 8];
        let mut len = [0; 4];
        let mut frame = Vec::new();
        from.take(&mut magic)?;
        if magic != MAGIC {
            return Err(BadState::new("it is not a directory's state of this version"));
        }
        loop {
            from.take(&mut len)?;
            match u32::from_le_bytes(len) as usize {
                0 => return Ok(()),
                len if len <= 2 * SESSIONS_BYTES_MAX => frame.resize(len, 0),
                _ => return Err(BadState::new("an item of the directory is too long")),
            }
            from.take(&mut frame)?;
            match Item::decode(&frame).unwrap_or_default() {
                Item::Term(term) => self.term = term,
                Item::Partial(bytes) => self.partial = bytes.to_vec(),
                Item::Store(store) => self.store.restore(store),
                Item::Lease(lease) => self.store.restore_lease(lease),
                Item::Version(kv) => self.store.restore_version(kv),
                Item::Session(session) => self.sessions.restore(&session),
                Item::Hold(hold) => self.holds.insert(hold),
                Item::Parked(entry) => self.holds.enqueue(entry),
                Item::Unset => return Err(BadState::new("an item of the directory is unknown")),
            }
        }
    }
}
