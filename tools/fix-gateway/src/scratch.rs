//! The gateway's scratch space: a file without a name, which holds the sessions' older messages and
//! ended orders in compressed blocks. The system deletes it when the process ends.
//!
//! Invariants: a block that cannot be written stays in memory. A session writes a block itself only
//! if the writer's thread is [`WAITING_MAX`] blocks behind.

use crate::gateway::{Trouble, event};
use gavel_api::lock;
use gavel_fix::{Block, Scratch};
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::mpsc::{SyncSender, sync_channel};
use std::sync::{Arc, Mutex};

/// The unit in which the file is given to blocks.
const PAGE_BYTES: usize = 2_048;
const WAITING_MAX: usize = 512;

#[derive(Debug)]
pub(crate) struct ScratchFile {
    pages: Arc<Pages>,
    writer: SyncSender<Arc<Slot>>,
}

#[derive(Debug)]
struct Pages {
    file: File,
    /// The numbers of the free pages, and the length of the file in pages.
    free: Mutex<(Vec<u32>, u32)>,
    trouble: Mutex<Trouble>,
}

#[derive(Debug)]
struct Slot {
    pages: Arc<Pages>,
    place: Mutex<Place>,
}

#[derive(Debug)]
enum Place {
    Memory(Vec<u8>),
    /// The block's pages, and its compressed length.
    File(Box<[u32]>, usize),
}

#[derive(Debug)]
struct Handle(Arc<Slot>);

impl ScratchFile {
    pub(crate) fn create_in(dir: &Path) -> io::Result<Self> {
        Self::of(tempfile::tempfile_in(dir)?)
    }

    fn of(file: File) -> io::Result<Self> {
        let (writer, waiting) = sync_channel::<Arc<Slot>>(WAITING_MAX);
        let thread = std::thread::Builder::new().name("fix-scratch".into());
        thread.spawn(move || waiting.iter().for_each(|slot| slot.write()))?;
        let (free, trouble) = Default::default();
        Ok(Self { pages: Arc::new(Pages { file, free, trouble }), writer })
    }

    fn slot(&self, bytes: Vec<u8>) -> Arc<Slot> {
        Arc::new(Slot { pages: Arc::clone(&self.pages), place: Mutex::new(Place::Memory(bytes)) })
    }
}

impl Scratch for ScratchFile {
    fn put(&self, bytes: Vec<u8>) -> Box<dyn Block> {
        let slot = self.slot(bytes);
        if self.writer.try_send(Arc::clone(&slot)).is_err() {
            slot.write();
        }
        Box::new(Handle(slot))
    }
}

/// The parts of a block that lie on consecutive pages, each with its offset in the file.
fn extents(pages: &[u32], length: usize) -> impl Iterator<Item = (Range<usize>, u64)> {
    pages.chunk_by(|page, next| page + 1 == *next).scan(0, move |start, run| {
        let end = length.min(*start + run.len() * PAGE_BYTES);
        Some((std::mem::replace(start, end)..end, u64::from(run[0]) * PAGE_BYTES as u64))
    })
}

impl Pages {
    fn write(&self, bytes: &[u8]) -> io::Result<Place> {
        let packed = lz4::block::compress(bytes, None, true)?;
        let take = |_| {
            let (free, count) = &mut *lock(&self.free);
            free.pop().unwrap_or_else(|| std::mem::replace(count, *count + 1))
        };
        let pages: Box<[u32]> = packed.chunks(PAGE_BYTES).map(take).collect();
        extents(&pages, packed.len())
            .try_for_each(|(part, offset)| self.file.write_all_at(&packed[part], offset))
            .inspect_err(|_| lock(&self.free).0.extend(&pages))?;
        Ok(Place::File(pages, packed.len()))
    }

    fn read(&self, pages: &[u32], length: usize) -> io::Result<Vec<u8>> {
        let mut packed = vec![0; length];
        for (part, offset) in extents(pages, length) {
            self.file.read_exact_at(&mut packed[part], offset)?;
        }
        lz4::block::decompress(&packed, None)
    }
}

impl Slot {
    fn write(&self) {
        match self.pages.write(&self.read()) {
            Ok(place) => *lock(&self.place) = place,
            Err(why) => lock(&self.pages.trouble).begin(format!(
                "The file in scratch_dir cannot be written, so sessions take more memory: {why}."
            )),
        }
    }

    fn read(&self) -> Vec<u8> {
        match &*lock(&self.place) {
            Place::Memory(bytes) => bytes.clone(),
            Place::File(pages, length) => self.pages.read(pages, *length).unwrap_or_else(|why| {
                // The log has all that the file had, so any other gateway can serve the firms.
                event(format_args!("The gateway ends: its file in scratch_dir fails: {why}."));
                std::process::exit(1)
            }),
        }
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        if let Place::File(pages, _) = &*lock(&self.place) {
            lock(&self.pages.free).0.extend(pages.iter().rev());
        }
    }
}

impl Block for Handle {
    fn read(&self) -> Vec<u8> {
        self.0.read()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::assert_matches;

    fn noise(seed: u64) -> Vec<u8> {
        let mut random = gavel_types::Random::new(seed);
        (0..5_000 - seed % 3 * 2_000).map(|_| random.word() as u8).collect()
    }

    #[test]
    fn blocks_leave_memory_and_come_back_and_their_pages_are_used_again() {
        let scratch = ScratchFile::create_in(&std::env::temp_dir()).unwrap();
        let first = scratch.slot(noise(0));
        first.write();
        for seed in 1..50 {
            let slot = scratch.slot(noise(seed));
            slot.write();
            assert_matches!(*lock(&slot.place), Place::File(..));
            assert_eq!((slot.read(), first.read()), (noise(seed), noise(0)));
        }
        assert!(scratch.pages.file.metadata().unwrap().len() <= 6 * PAGE_BYTES as u64);
    }

    #[test]
    fn a_full_disk_loses_no_block() {
        let slot = ScratchFile::of(File::create("/dev/full").unwrap()).unwrap().slot(noise(1));
        slot.write();
        assert_eq!(slot.read(), noise(1));
    }
}
