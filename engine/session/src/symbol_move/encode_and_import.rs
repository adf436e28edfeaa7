//! Encodes a moving symbol's state as commands, and imports the sessions that own its orders.
//!
//! Invariants: an order keeps its session's id and key. A row (one piece of the copied state) that
//! is lost, repeated or refused changes the checksum, so such a copy cannot be sealed (accepted as
//! complete).

use super::state::Entry;
use crate::{AWAITED_NS, NEVER, Sessioned};
use alloc::vec::Vec;
use gavel_contract::{MoveRefusal, MoveRow, OrderMachine, Outbox};
use gavel_types::{
    ConnId, KeyRole, MoveCommand, MoveStep, Nanos, NegotiateSession, SessionSlot, SessionUuid,
    Stamp,
};
use xxhash_rust::xxh3::xxh3_64_with_seed;
use zerocopy::{Immutable, IntoBytes, TryFromBytes};

const HALF: usize = MoveCommand::PAYLOAD_BYTES;
/// Where a [`SessionRow`] lies in its row; the bytes before it are the machine's.
const SESSION_BYTES: core::ops::Range<usize> = 8..32;

#[derive(TryFromBytes, IntoBytes, Immutable)]
#[repr(C)]
struct SessionRow {
    key_id: u64,
    cod_window_ns: u64,
    /// Cancel-on-disconnect is in force.
    is_protected: bool,
    is_finished: bool,
    reserved: [u8; 6],
}

const _: () = assert!(size_of::<SessionRow>() == SESSION_BYTES.end - SESSION_BYTES.start);

/// An exported row, with its owner identified by session id instead of by slot.
#[derive(Clone, Copy, Debug)]
pub struct ExportedRow {
    row: MoveRow,
    session: SessionUuid,
    /// The owner's key, if the row has an owner.
    pub key_id: Option<u64>,
}

/// The commands that stage these rows at a target. The last one seals the copy.
#[must_use]
pub fn commands_of(mut rows: Vec<ExportedRow>, number: u32) -> Vec<MoveCommand> {
    rows.sort_by_key(|it| (it.row.step.code(), it.row.rank));
    let mut commands = Vec::with_capacity(rows.len() + 2);
    for &ExportedRow { row, session, .. } in &rows {
        let command = MoveCommand { session, ..MoveCommand::new(row.symbol, number, row.step, 0) };
        let halves = row.bytes.as_chunks::<HALF>().0;
        if halves[1] != [0; HALF] {
            commands.push(MoveCommand { step: MoveStep::Extension, payload: halves[1], ..command });
        }
        commands.push(MoveCommand { payload: halves[0], ..command });
    }
    let sum = commands.iter().fold(0, checksum);
    commands.extend(
        rows.first().map(|it| MoveCommand::new(it.row.symbol, number, MoveStep::Seal, sum)),
    );
    commands
}

fn checksum(before: u64, command: &MoveCommand) -> u64 {
    xxh3_64_with_seed(MoveCommand { request_id: 0, ..*command }.as_bytes(), before)
}

impl<M: OrderMachine> Sessioned<M> {
    /// Adds the session's data to a row that the machine exported. Returns `None` for a finished
    /// session's row that no live order depends on.
    #[must_use]
    pub fn export_row(&self, row: &MoveRow) -> Option<ExportedRow> {
        let mut row = *row;
        if row.owner == SessionSlot::NONE {
            return Some(ExportedRow { row, session: SessionUuid::default(), key_id: None });
        }
        let session = self.sessions.get(row.owner.0 as usize)?;
        if session.is_finished && is_optional(&row) {
            return None;
        }
        if row.step == MoveStep::Session {
            let own = SessionRow {
                key_id: session.key_id,
                cod_window_ns: session.cod_window_ns,
                is_protected: session.cod_at != NEVER
                    || session.conn.is_some() && session.cod_type != 0,
                is_finished: session.is_finished,
                reserved: [0; 6],
            };
            row.bytes[SESSION_BYTES].copy_from_slice(own.as_bytes());
        }
        Some(ExportedRow { row, session: session.uuid, key_id: Some(session.key_id) })
    }

    /// Adds a command to the checksum of its symbol's move, and decodes it into a row of the moving
    /// state. Returns false if there is no row to pass to the machine.
    pub(super) fn take_row(
        &mut self,
        stamp: Stamp,
        command: &MoveCommand,
        (entry, row): (&mut Entry, &mut MoveRow),
        out: &mut impl Outbox,
    ) -> Result<bool, MoveRefusal> {
        let before = if command.step == MoveStep::Definition { 0 } else { entry.checksum };
        entry.checksum = checksum(before, command);
        row.bytes[..HALF].copy_from_slice(&command.payload);
        row.bytes[HALF..].copy_from_slice(&core::mem::replace(&mut entry.extension, [0; HALF]));
        match command.step {
            MoveStep::Extension => {
                entry.extension = command.payload;
                return Ok(false);
            }
            MoveStep::Definition | MoveStep::Market | MoveStep::Position => return Ok(true),
            MoveStep::Session => self.admit(stamp, command.session, row, out)?,
            _ => {}
        }
        match self.slot(&command.session) {
            Some(slot) => row.owner = slot,
            None if is_optional(row) => return Ok(false),
            None => return Err(MoveRefusal::NoRoom("sessions.sessions_max")),
        }
        Ok(true)
    }

    /// Negotiates the session on its client's behalf, if it is new here and there is room.
    fn admit(
        &mut self,
        stamp: Stamp,
        uuid: SessionUuid,
        row: &MoveRow,
        out: &mut impl Outbox,
    ) -> Result<(), MoveRefusal> {
        let own = SessionRow::try_read_from_bytes(&row.bytes[SESSION_BYTES]).ok();
        let own = own.filter(|_| uuid != SessionUuid::default()).ok_or(MoveRefusal::Damaged)?;
        // Establish sets the role that the key has here.
        let conn = ConnId::NONE;
        let timestamp = stamp.time;
        let key_id = own.key_id;
        let role = KeyRole::Read;
        let ask = NegotiateSession { uuid, conn, timestamp, key_id, role, reserved: [0; 7] };
        if self.slot(&uuid).is_none() && self.finds_room(stamp.time, &ask) {
            self.create(stamp, &ask, out);
        }
        let Some(slot) = self.slot(&uuid) else { return Ok(()) };
        let session = &mut self.sessions[slot.0 as usize];
        if session.key_id != key_id || session.is_finished && !own.is_finished {
            return Err(MoveRefusal::SessionTaken);
        }
        let is_protected = own.is_protected && !is_optional(row);
        self.moves.sessions[slot.0 as usize].is_protected |= is_protected;
        if session.conn.is_none() {
            // Protect the session from eviction by the next imported session.
            session.away_since = stamp.time;
            session.is_awaited = true;
            if is_protected {
                session.cod_window_ns = own.cod_window_ns;
            }
        }
        Ok(())
    }

    /// Ends an import. On Open, starts cancel-on-disconnect for the imported sessions whose clients
    /// have not connected to this cluster yet.
    pub(super) fn end_arrival(&mut self, stamp: Stamp, step: MoveStep) {
        let has_staged = self.moves.has_staged();
        for at in 0..self.sessions.len() {
            let is_away = self.sessions[at].conn.is_none();
            if step == MoveStep::Open && is_away && self.moves.sessions[at].is_protected {
                self.change(SessionSlot(at as u32), |session| {
                    let due = stamp.time.0.saturating_add(session.cod_window_ns.max(AWAITED_NS));
                    session.cod_at = session.cod_at.min(Nanos(due));
                });
            }
            self.moves.sessions[at].is_protected &= has_staged;
        }
    }
}

/// True for a row that no live order depends on.
fn is_optional(row: &MoveRow) -> bool {
    row.step == MoveStep::History || row.step == MoveStep::Session && row.bytes[0] == 0
}
