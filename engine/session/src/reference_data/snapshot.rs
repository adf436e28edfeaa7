//! The reference data's part of a snapshot, which is there from version 4 of the rules on.
//!
//! ```text
//! | head | rows, sorted | staged steps | staged note | audit trail |
//! | from version 5: revisions | the time span of the calendar transitions that were applied last |
//! | from version 5: the number of transfers | rollbacks |
//! | from version 6: voided transfers | blocked requests | the texts of the next transfer |
//! ```

use super::change_conflict_detection::Revisions;
use super::change_validation::is_valid;
use crate::Sessioned;
use gavel_contract::{BadState, OrderMachine, StateSink, StateSource};
use gavel_types::{Feature, Nanos, Stamp, Table, VenueCommand, VenueStep};
use zerocopy::{FromBytes, FromZeros, Immutable, IntoBytes, TryFromBytes};

#[derive(FromBytes, IntoBytes, Immutable)]
#[repr(C)]
struct Head {
    /// The log time up to which the calendars' transitions have been applied.
    turned: Nanos,
    rows: u64,
    request_id: u64,
    logged: u64,
    steps: u64,
    note_bytes: u64,
}

const BAD: BadState = BadState::new("the venue's reference data is invalid");

impl<M: OrderMachine> Sessioned<M> {
    pub(crate) fn save_reference_data(&self, out: &mut impl StateSink) {
        let rows = &self.reference_data.rows;
        let staged = &self.reference_data.staged;
        let head = Head {
            turned: self.transitions.done,
            rows: rows.len() as u64,
            request_id: staged.request_id,
            logged: staged.logged,
            steps: staged.steps.len() as u64,
            note_bytes: staged.note.len() as u64,
        };
        out.put(head.as_bytes());
        rows.all().for_each(|row| out.put(row.as_bytes()));
        out.put(staged.steps.as_bytes());
        out.put(&staged.note);
        self.reference_data.trail.save(out);
        if self.has(Feature::Revisions) {
            self.reference_data.revisions.save(out);
            out.put(self.transitions.last_pass.as_bytes());
            out.put(self.balance_notifier.stored.as_bytes());
            self.rollbacks.save(out);
        }
        if self.has(Feature::RecoveryHalts) {
            self.rollbacks.voided_transfers.save(out);
            self.rollbacks.blocked_requests.save(out);
        }
        if self.has(Feature::TransferTexts) {
            self.transfer_texts.save(out);
        }
        if self.has(Feature::Quotes) {
            self.mass_quotes.save(out);
        }
    }

    /// Derives what version 5 of the rules adds to the state of an older venue.
    pub(crate) fn upgrade_reference_data(&mut self, stamp: Stamp) {
        self.give_back_all(stamp);
        *self.reference_data.revisions = Revisions::at(self.reference_data.revision());
        (0..self.sessions.len()).for_each(|slot| self.join_firm(slot));
    }

    pub(crate) fn restore_reference_data(
        &mut self,
        from: &mut impl StateSource,
    ) -> Result<(), BadState> {
        let rows_max = self.rows_max();
        let has_revisions = self.has(Feature::Revisions);
        let mut head = Head::new_zeroed();
        let reference_data = &mut self.reference_data;
        from.take(head.as_mut_bytes())?;
        let mut last = None;
        for _ in 0..head.rows {
            let row = take(from)?;
            let place = Some((row.table, row.id, row.part));
            let is_sound = row.step == VenueStep::Put && is_valid(&row) && last < place;
            let table = Table::from_code(row.table).filter(|_| is_sound).ok_or(BAD)?;
            reference_data.rows.append(table, &row, rows_max).ok_or(BAD)?;
            last = place;
        }
        let staged = &mut reference_data.staged;
        let fits =
            head.steps <= staged.room.0 as u64 + 1 && head.note_bytes <= staged.room.1 as u64;
        (fits && head.logged < u64::MAX / 2).ok_or(BAD)?;
        staged.request_id = head.request_id;
        staged.logged = head.logged;
        for _ in 0..head.steps {
            staged.steps.push(take(from)?);
        }
        staged.note.resize(head.note_bytes as usize, 0);
        from.take(&mut staged.note)?;
        reference_data.trail.restore(from)?;
        if has_revisions {
            reference_data.revisions.restore(from)?;
            from.take(self.transitions.last_pass.as_mut_bytes())?;
            from.take(self.balance_notifier.stored.as_mut_bytes())?;
            (self.balance_notifier.stored < u64::MAX / 2).ok_or(BAD)?;
            self.rollbacks.restore(from)?;
        }
        if self.regime.rules.has(Feature::RecoveryHalts) {
            self.rollbacks.voided_transfers.restore(from)?;
            self.rollbacks.blocked_requests.restore(from)?;
        }
        if self.regime.rules.has(Feature::TransferTexts) {
            self.transfer_texts.restore(from)?;
        }
        if self.regime.rules.has(Feature::Quotes) {
            self.mass_quotes.restore(from)?;
        }
        reference_data.count_firms();
        self.transitions.go_on(&self.reference_data, head.turned);
        (0..self.sessions.len()).for_each(|slot| self.join_firm(slot));
        self.notices.rebuild(&self.sessions);
        Ok(())
    }
}

fn take(from: &mut impl StateSource) -> Result<VenueCommand, BadState> {
    let mut bytes = [0; size_of::<VenueCommand>()];
    from.take(&mut bytes)?;
    VenueCommand::try_read_from_bytes(&bytes).map_err(|_| BAD)
}
