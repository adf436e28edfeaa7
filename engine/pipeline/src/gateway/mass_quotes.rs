//! Logs a mass quote as the records of its entries, and then its own.
//!
//! Invariants: no other client's command comes between those records. A throttled mass quote takes
//! one record.

use super::frame_dispatch::Times;
use super::{Conn, Handler};
use gavel_contract::Ingress;
use gavel_types::limits::{GATEWAY_ROOM_MIN, QUOTE_ENTRIES_MAX};
use gavel_types::{Command, QuoteEntries, SeqNo};
use gavel_wire::client::{MASS_QUOTE_TEMPLATE, quote_entries};
use gavel_wire::frame::Frame;

/// Each side of an entry weighs as much as an order.
pub(super) const WEIGHT_PER_ENTRY: usize = 2;

// The records of a mass quote fit the room with which every turn begins.
const _: () = assert!(QUOTE_ENTRIES_MAX.div_ceil(2) + 1 < GATEWAY_ROOM_MIN);

impl<P: Ingress> Handler<P> {
    /// True for a mass quote that must wait for another turn, because its records may not fit.
    #[inline]
    pub(super) fn lacks_room_for(&self, frame: &Frame<'_>) -> bool {
        frame.template == MASS_QUOTE_TEMPLATE && self.room(GATEWAY_ROOM_MIN) < GATEWAY_ROOM_MIN
    }

    /// Submits a mass quote to the log, or a rejection if the throttle refuses it.
    pub(super) fn admit_mass_quote(
        &mut self,
        conn: &mut Conn,
        command: Command,
        frame: &Frame<'_>,
        Times { now, received }: Times,
    ) {
        let command = Command { received, ..command };
        if self.throttle.refuses(now, &command) {
            return self.submit_throttled(&command);
        }
        for part in QuoteEntries::all(quote_entries(frame)) {
            self.budget.spend(WEIGHT_PER_ENTRY * part.entries.len());
            self.submit(Command::quote_entries(command.session, SeqNo(0), &part));
        }
        self.submit(command);
        conn.backlog.skips_turn = self.budget.is_shared(now);
    }
}
