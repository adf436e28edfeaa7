//! Restores the history of ended orders.

use super::super::Head2;
use crate::book::Book;
use crate::snapshot_section_codec::{Section, check, take_rows};
use crate::tables::ended_orders::{ENDED_MAX, EndedRow};
use gavel_contract::{BadState, StateSource};
use gavel_types::SessionSlot;

pub(super) fn take(
    book: &mut Book,
    head: &Head2,
    from: &mut impl StateSource,
) -> Result<(), BadState> {
    let sessions_max = book.session_orders.sessions_max();
    let mut last = SessionSlot(0);
    let mut count = 0;
    take_rows(from, Section::Ended, head.ended, |rows: &[EndedRow]| {
        for row in rows {
            let is_known = row.session >= last && row.session.0 < sessions_max;
            check(row.reserved == 0, "a reserved byte is not zero")?;
            check(is_known, "an ended order's session is unknown or out of sequence")?;
            check(
                row.order.is_sound(),
                "an ended order's OrdStatus, side, OrderID or quantities are invalid",
            )?;
            count = if row.session == last { count + 1 } else { 1 };
            check(count <= ENDED_MAX, "a session has more ended orders than are kept")?;
            last = row.session;
            book.ended.push(row.session, row.order);
        }
        Ok(())
    })?;
    let mut next = 0;
    take_rows(from, Section::Forgetful, head.forgetful, |rows: &[u32]| {
        for &slot in rows {
            check(
                slot >= next && slot < sessions_max,
                "the list of sessions with forgotten orders is invalid",
            )?;
            next = slot + 1;
            book.ended.begin_late(SessionSlot(slot));
        }
        Ok(())
    })
}
