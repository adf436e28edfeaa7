//! Copies table rows out of the executor on request, a few at a time.
//!
//! Invariants: a duty cycle copies at most [`ROWS_PER_CYCLE`] rows, so the rows of one request may
//! be from slightly different moments. Rows are copied within a paused record too: an emergency
//! control must not wait for egress.
//! Limits: one request at a time for each [`Pager`].

use super::executor_queries::Doorbell;
use super::table_rows::{Cursor, Row, Selection};
use super::table_usage::Counts;
use crate::poll_with_deadline::wait_eagerly;
use gavel_book::{Book, Controls};
use gavel_link::{Reader, Writer, ring, touched_ring};
use gavel_session::Sessioned;
use std::time::Duration;

const ROWS_PER_CYCLE: usize = 4;
const RING_SLOTS: usize = 512;

/// The executor's end. Requests and rows carry the request's number.
pub(super) struct Pager {
    requests: Reader<(u64, Selection)>,
    rows: Writer<(u64, Row)>,
    job: Option<(u64, Cursor)>,
}

/// The asking thread's end.
pub(super) struct PageReader {
    requests: Writer<(u64, Selection)>,
    rows: Reader<(u64, Row)>,
    doorbell: Doorbell,
    asked: u64,
}

pub(super) fn links(doorbell: &Doorbell) -> (Pager, PageReader) {
    let requests = ring(1);
    let any = Row::End { venue: Controls::default(), counts: Counts::default() };
    let rows = touched_ring(RING_SLOTS, (0, any));
    (
        Pager { requests: requests.1, rows: rows.0, job: None },
        PageReader { requests: requests.0, rows: rows.1, doorbell: doorbell.clone(), asked: 0 },
    )
}

impl Pager {
    pub(super) fn has_work(&self) -> bool {
        (self.job.is_some() || self.requests.waiting() > 0) && self.rows.has_room(ROWS_PER_CYCLE)
    }

    /// Copies the next rows. A new request replaces an abandoned one.
    pub(super) fn advance(&mut self, machine: &Sessioned<Book>) {
        if let Some((number, selection)) = self.requests.pop() {
            self.job = Some((number, Cursor::new(selection)));
        }
        for _ in 0..ROWS_PER_CYCLE {
            let Some((number, cursor)) = &mut self.job else { return };
            let Some(row) = cursor.step(machine) else { continue };
            self.rows.push((*number, row));
            self.job.take_if(|_| matches!(row, Row::End { .. }));
        }
    }
}

impl PageReader {
    /// The selected rows; `None` if the executor has not copied them all in time.
    pub(super) fn read(&mut self, selection: Selection, timeout: Duration) -> Option<Vec<Row>> {
        self.asked += 1;
        let mut unsent = Some((self.asked, selection));
        let mut rows = Vec::new();
        wait_eagerly(timeout, || {
            if let Some(request) = unsent.take_if(|_| self.requests.has_room(1)) {
                self.requests.push(request);
            }
            let arrived = std::iter::from_fn(|| self.rows.pop());
            rows.extend(arrived.filter(|(number, _)| *number == self.asked).map(|(_, row)| row));
            if matches!(rows.last(), Some(Row::End { .. })) {
                return Some(std::mem::take(&mut rows));
            }
            self.doorbell.ring();
            None
        })
    }
}
