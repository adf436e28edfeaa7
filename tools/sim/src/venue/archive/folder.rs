//! An archive's folder in memory, and one process's access to it.

use crate::shared::crash::CrashPoint;
use gavel_contract::{StoreFault, StoreFaultKind};
use gavel_pipeline::archive::{ArchiveFiles, ArchiveFolder, ChainHash, Hash};
use gavel_types::Random;
use std::cell::RefCell;
use std::rc::Rc;
use xxhash_rust::xxh3::Xxh3Default;

/// A fast hash: nobody in the simulator forges a file.
#[derive(Default)]
pub(in crate::venue) struct Xxh3(Xxh3Default);

impl ChainHash for Xxh3 {
    fn put(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }

    fn finish(self) -> Hash {
        let digest = self.0.digest128().to_le_bytes();
        std::array::from_fn(|at| digest[at % digest.len()])
    }
}

#[derive(Debug, Default)]
pub(super) struct Stored {
    pub(super) files: Vec<Vec<u8>>,
    /// The number of files, from the first, whose names survive a crash.
    pub(super) settled: usize,
    /// Each call fails with probability 1 / `fails_one_in`; 0 for never.
    pub(super) fails_one_in: u64,
}

/// A folder, which several hosts may share.
#[derive(Clone, Debug, Default)]
pub(in crate::venue) struct Folder(pub(super) Rc<RefCell<Stored>>);

fn fault(kind: StoreFaultKind) -> StoreFault {
    StoreFault { kind, facts: format!("the archive's folder: {kind:?}") }
}

impl ArchiveFiles for Folder {
    type Hash = Xxh3;

    fn newest(&mut self) -> Result<u64, StoreFault> {
        Ok(self.0.borrow().files.len() as u64)
    }

    fn read(&mut self, number: u64, at: u64, into: &mut [u8]) -> Result<usize, StoreFault> {
        let stored = self.0.borrow();
        let file = stored.files.get(number as usize - 1);
        let rest = file.ok_or_else(|| fault(StoreFaultKind::Missing))?.get(at as usize..);
        let rest = rest.unwrap_or_default();
        let count = rest.len().min(into.len());
        into[..count].copy_from_slice(&rest[..count]);
        Ok(count)
    }
}

/// One process's access to a folder. Every call may fail, and the simulator may crash the process
/// at any of them.
pub(in crate::venue) struct Mounted {
    pub(super) folder: Folder,
    pub(super) memo: Rc<RefCell<Option<Vec<u8>>>>,
    pub(super) draft: Vec<u8>,
    pub(super) crash: CrashPoint,
    pub(super) random: Random,
}

impl Mounted {
    fn call(&mut self) -> Result<(), StoreFault> {
        let one_in = self.folder.0.borrow().fails_one_in;
        let fails = !self.crash.call() || (one_in > 0 && self.random.one_in(one_in));
        if fails { Err(fault(StoreFaultKind::Io)) } else { Ok(()) }
    }
}

impl ArchiveFiles for Mounted {
    type Hash = Xxh3;

    fn newest(&mut self) -> Result<u64, StoreFault> {
        self.call().and_then(|()| self.folder.newest())
    }

    fn read(&mut self, number: u64, at: u64, into: &mut [u8]) -> Result<usize, StoreFault> {
        self.call().and_then(|()| self.folder.read(number, at, into))
    }
}

impl ArchiveFolder for Mounted {
    fn begin(&mut self) -> Result<(), StoreFault> {
        self.call().map(|()| self.draft.clear())
    }

    fn append(&mut self, bytes: &[u8]) -> Result<(), StoreFault> {
        self.call().map(|()| self.draft.extend_from_slice(bytes))
    }

    /// The call may report a failure even after it has published the file.
    fn publish(&mut self, number: u64) -> Result<bool, StoreFault> {
        self.call()?;
        let count = self.folder.newest()?;
        assert!(number <= count + 1, "a file follows the one before it");
        if number > count {
            self.folder.0.borrow_mut().files.push(std::mem::take(&mut self.draft));
        }
        self.call().map(|()| number > count)
    }

    fn settle(&mut self, number: u64) -> Result<(), StoreFault> {
        self.call()?;
        let stored = &mut *self.folder.0.borrow_mut();
        stored.settled = stored.settled.max(number as usize);
        Ok(())
    }

    fn load_memo(&mut self) -> Result<Option<Vec<u8>>, StoreFault> {
        self.call().map(|()| self.memo.borrow().clone())
    }

    fn store_memo(&mut self, bytes: &[u8]) -> Result<(), StoreFault> {
        self.call().map(|()| *self.memo.borrow_mut() = Some(bytes.to_vec()))
    }
}
