//! The *former* reports: those that a member had stored before it installed another's snapshot. It
//! *salvages* from them what the other members cannot give.
//!
//! Invariants: a session's former reports are used only if they hold its oldest present report,
//! byte for byte. A report names its record, so both are then of one session and one history.
//! Limits: `bytes_max` once more on the disk, until the search ends or the disk is full.

use super::admin_api_reads::ReportsFrom;
use super::chunk_format::frame_bytes;
use super::{History, ReportStore};
use alloc::vec;
use alloc::vec::Vec;
use gavel_contract::{Codec, FileName, FileStore};
use gavel_types::{Index, ReportNo, SessionSlot};

impl History {
    /// Forgets the newest runs of consecutive reports, until one begins before `number`. True if
    /// that run holds `number`.
    fn go_back_to(&mut self, number: ReportNo) -> bool {
        while self.oldest() >= number {
            let Some(newest) = self.stranded.last() else { return false };
            self.next = newest.end();
            self.chunks.clear();
            self.rejoin();
        }
        number < self.next
    }
}

impl ReportStore {
    /// Copies about `bytes_max` of lacking reports, up to the record `as_of`, from the former ones.
    /// Returns the bytes; `None` after a fault.
    pub(crate) fn salvage(
        &mut self,
        as_of: Index,
        bytes_max: usize,
        files: &mut impl FileStore,
        codec: &mut impl Codec,
    ) -> Option<u64> {
        let mut given = Vec::<u8>::new();
        let span = [self.horizon(), as_of];
        for slot in 0..self.former.as_ref().map_or(0, |it| it.histories.len()) {
            if given.len() >= bytes_max {
                break;
            }
            let Some(want) = self.want(slot as u32, false) else { continue };
            let oldest = self.histories[slot].oldest();
            if !self.former.as_mut()?.histories[slot].go_back_to(oldest) {
                continue;
            }
            let Some(present) = self.frame_of(slot, oldest, files, codec) else { continue };
            let former = self.former.as_mut()?;
            if former.frame_of(slot, oldest, files, codec) == Some(present) {
                former.packs_deltas = self.packs_deltas;
                let room_bytes = bytes_max - given.len();
                given.extend(former.give(vec![want], span, room_bytes, files, codec)?);
            }
        }
        self.take_given(&given, files)
    }

    fn frame_of(
        &mut self,
        slot: usize,
        number: ReportNo,
        files: &mut impl FileStore,
        codec: &mut impl Codec,
    ) -> Option<Vec<u8>> {
        let run =
            self.read((SessionSlot(slot as u32), ReportsFrom::Number(number)), files, codec)?;
        let mut rest = run.frames.as_slice();
        for _ in 0..number.0.checked_sub(run.first.0)? {
            rest = &rest[frame_bytes(rest)?..];
        }
        Some(rest[..frame_bytes(rest)?].to_vec())
    }

    /// Removes the former reports. False if there are none.
    pub(crate) fn drop_former(&mut self, files: &mut impl FileStore) -> bool {
        let Some(former) = self.former.take() else { return false };
        for file in &former.files {
            // Ignore the error: the next start finds the file.
            let _ = files.remove(FileName::Reports(file.number));
        }
        true
    }
}
