//! The flight recorder: the newest events of a node, across restarts, in a file of fixed size.
//!
//! A slot is one line, padded with spaces: `CRC-32C SEQUENCE JSON`. Event n goes to slot
//! n mod [`SLOTS`].
//!
//! Invariants: the file is written whole at first, so a disk that fills up later is recorded too. A
//! torn slot loses that event only. Errors are synced; other events survive the process, but may
//! not survive a power cut.
//! Limits: [`SLOTS`] events; a message is cut to fit its slot.

use super::entry::Event;
use super::kinds::Level;
use gavel_history::data_directory::{FLIGHT_RECORDER, has_running_node};
use serde::Serialize;
use std::fs::File;
use std::io::{self, Read};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// The number of events that are kept.
pub const SLOTS: u64 = 256;
const SLOT_BYTES: usize = 1_024;
const FILE_BYTES: u64 = SLOTS * SLOT_BYTES as u64;

/// What a flight recorder holds.
#[derive(Debug, Serialize)]
pub struct Recording {
    /// True if a running node has the file open.
    pub running: bool,
    /// Oldest first.
    pub events: Vec<Event>,
}

/// Reads the recorder of a data directory.
///
/// # Errors
/// If there is none, or it cannot be read.
pub fn read(directory: &Path) -> io::Result<Recording> {
    let file = File::open(directory.join(FLIGHT_RECORDER))?;
    let events = slots(&file)?.into_iter().map(|(_, event)| event).collect();
    Ok(Recording { running: has_running_node(directory), events })
}

pub(super) struct Recorder {
    path: PathBuf,
    /// Opened on the first event; if that fails, as on a full disk, on the next one.
    file: Option<File>,
    sequence: u64,
}

impl Recorder {
    pub(super) fn new(directory: &Path) -> Self {
        Self { path: directory.join(FLIGHT_RECORDER), file: None, sequence: 0 }
    }

    pub(super) fn append(&mut self, event: Event) -> io::Result<()> {
        let file = self.file.take().map_or_else(|| self.open(), Ok)?;
        let file = self.file.insert(file);
        // The lock only tells readers that the node runs; a reader may hold it for a moment.
        let _ = file.try_lock();
        let level = event.level;
        let offset_bytes = self.sequence % SLOTS * SLOT_BYTES as u64;
        file.write_all_at(&encode(self.sequence, event)?, offset_bytes)?;
        self.sequence += 1;
        if level == Level::Error { file.sync_data() } else { Ok(()) }
    }

    fn open(&mut self) -> io::Result<File> {
        let mut options = File::options();
        options.read(true).write(true).create(true).truncate(false).mode(0o600);
        let file = options.open(&self.path)?;
        self.sequence = slots(&file)?.last().map_or(0, |(sequence, _)| sequence + 1);
        let length = file.metadata()?.len();
        file.write_all_at(&vec![b' '; FILE_BYTES.saturating_sub(length) as usize], length)?;
        Ok(file)
    }
}

fn slots(file: &File) -> io::Result<Vec<(u64, Event)>> {
    let mut bytes = Vec::new();
    file.take(FILE_BYTES).read_to_end(&mut bytes)?;
    let mut slots: Vec<_> = bytes.chunks(SLOT_BYTES).filter_map(decode).collect();
    slots.sort_by_key(|(sequence, _)| *sequence);
    Ok(slots)
}

fn encode(sequence: u64, mut event: Event) -> io::Result<Vec<u8>> {
    loop {
        let body = format!("{sequence} {}", serde_json::to_string(&event)?);
        let mut slot = format!("{:08x} {body}", crc32c::crc32c(body.as_bytes())).into_bytes();
        if slot.len() < SLOT_BYTES {
            slot.resize(SLOT_BYTES - 1, b' ');
            slot.push(b'\n');
            return Ok(slot);
        }
        let kept = event.message.floor_char_boundary(event.message.len().min(SLOT_BYTES) * 7 / 8);
        event.message.replace_range(kept.., "...");
    }
}

fn decode(slot: &[u8]) -> Option<(u64, Event)> {
    let (checksum, body) = str::from_utf8(slot.trim_ascii_end()).ok()?.split_once(' ')?;
    if u32::from_str_radix(checksum, 16).ok()? != crc32c::crc32c(body.as_bytes()) {
        return None;
    }
    let (sequence, json) = body.split_once(' ')?;
    Some((sequence.parse().ok()?, serde_json::from_str(json).ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::events::Kind;

    #[test]
    fn it_keeps_the_newest_events_across_restarts_and_skips_a_torn_slot() {
        let directory = tempfile::tempdir().unwrap();
        for run in [0..200, 200..300] {
            let mut recorder = Recorder::new(directory.path());
            run.for_each(|n| recorder.append(Event::now(Kind::Snapshot, &n.to_string())).unwrap());
        }
        let file =
            File::options().write(true).open(directory.path().join(FLIGHT_RECORDER)).unwrap();
        file.write_all_at(b"X", 100 * SLOT_BYTES as u64 + 30).unwrap();
        assert_eq!(file.metadata().unwrap().len(), FILE_BYTES);
        let events = read(directory.path()).unwrap().events;
        let found = events.iter().map(|event| event.message.parse::<u64>().unwrap());
        assert!(found.eq((300 - SLOTS..300).filter(|n| *n != 100)));
    }

    #[test]
    fn a_long_message_is_cut_to_its_slot() {
        for part in ["a", "é", "\u{1}", "\"\n"] {
            let slot = encode(u64::MAX, Event::now(Kind::Panic, &part.repeat(5_000))).unwrap();
            let message = decode(&slot).unwrap().1.message;
            assert_eq!(slot.len(), SLOT_BYTES);
            assert!(message.starts_with(&part.repeat(100)) && message.ends_with("..."));
        }
    }
}
