//! The sections of a snapshot that hold market-maker protection.
//!
//! ```text
//! the number of accounts, and the last dropped trip, in four bytes each
//! SectionHead protections  a ProtectionRow for each account, ascending
//! SectionHead fills        the counted fills of those accounts; of each window, the oldest first
//! ```

use super::fill_window::{FillWindow, Fills, ROWS_MAX};
use super::protection::{Protection, Protections};
use crate::snapshot_section_codec::{Section, put_rows, take_rows};
use alloc::vec::Vec;
use gavel_contract::{BadState, StateSink, StateSource};
use gavel_types::{Account, Nanos, ProtectionLimits, TripCause};
use zerocopy::{Immutable, IntoBytes, TryFromBytes};

#[derive(Clone, Copy, Debug, TryFromBytes, IntoBytes, Immutable)]
#[repr(C)]
struct ProtectionRow {
    of_venue: ProtectionLimits,
    of_firm: ProtectionLimits,
    account: Account,
    trip: u32,
    /// The number of rows of fills in each of its windows.
    fills: [u32; 2],
    cause: TripCause,
    reserved: [u8; 7],
}

impl Protections {
    pub(crate) fn save(&self, out: &mut impl StateSink) {
        let count = self.list.len() as u32;
        out.put([count, self.last_dropped_trip].as_bytes());
        let rows = self.list.iter().map(|it| {
            let Protection { account, of_venue, of_firm, trip, cause, .. } = *it;
            let fills = it.windows.each_ref().map(|window| window.rows().len() as u32);
            ProtectionRow { of_venue, of_firm, account, trip, fills, cause, reserved: [0; 7] }
        });
        put_rows(out, Section::Protections, count, rows);
        let fills = self.list.iter().flat_map(|it| &it.windows).flat_map(FillWindow::rows).copied();
        put_rows(out, Section::Fills, fills.clone().count() as u32, fills);
    }

    /// Writes each account's state and then its fills, for the node digest.
    pub(crate) fn show(&self, out: &mut impl StateSink) {
        for (report, protection) in self.reports().zip(&self.list) {
            out.put(report.as_bytes());
            let rows = protection.windows.iter().flat_map(FillWindow::rows);
            rows.for_each(|row| out.put(row.as_bytes()));
        }
        if self.last_dropped_trip != 0 {
            out.put(self.last_dropped_trip.as_bytes());
        }
    }

    /// Reads the sections of a state that was saved at `now`.
    pub(crate) fn restore(
        &mut self,
        now: Nanos,
        from: &mut impl StateSource,
    ) -> Result<(), BadState> {
        let bad = BadState::new("an account's market-maker protection is invalid");
        let mut count = 0_u32;
        from.take(count.as_mut_bytes())?;
        from.take(self.last_dropped_trip.as_mut_bytes())?;
        // The index in the list, and the window, of each row of fills.
        let mut owners = Vec::new();
        let take = |rows: &[[u8; size_of::<ProtectionRow>()]]| {
            rows.iter().try_for_each(|row| {
                let row = ProtectionRow::try_read_from_bytes(row).map_err(|_| bad)?;
                self.append(&row).ok_or(bad)?;
                for (nth, fills) in row.fills.into_iter().enumerate() {
                    owners.extend((0..fills).map(|_| (self.list.len() - 1, nth)));
                }
                Ok(())
            })
        };
        take_rows(from, Section::Protections, count, take)?;
        let mut owners = owners.into_iter();
        take_rows(from, Section::Fills, owners.len() as u32, |rows: &[Fills]| {
            rows.iter().zip(owners.by_ref()).try_for_each(|(row, (at, nth))| {
                let window = &mut self.list[at].windows[nth];
                let is_next = window.rows().back().is_none_or(|last| last.time < row.time);
                (is_next && row.time <= now).then(|| window.push(*row)).ok_or(bad)
            })
        })?;
        if self.has_state() { Ok(()) } else { Err(bad) }
    }

    fn append(&mut self, row: &ProtectionRow) -> Option<()> {
        let ProtectionRow { of_venue, of_firm, account, trip, fills, cause, reserved } = *row;
        let windows = self.spare.pop()?;
        let protection = Protection { account, of_venue, of_firm, trip, cause, windows };
        let is_sound = self.list.last().map_or(Account(0), |it| it.account) < account
            && of_venue.are_valid()
            && of_firm.are_valid()
            && protection.is_needed()
            && (cause == TripCause::None || trip > 0 && fills == [0; 2])
            && fills.iter().all(|it| *it as usize <= ROWS_MAX)
            && reserved == [0; 7];
        is_sound.then(|| self.list.push(protection))
    }
}
