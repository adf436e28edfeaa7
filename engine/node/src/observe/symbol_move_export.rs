//! Streams a frozen symbol's rows from the executor's thread, a few in each duty cycle.

use gavel_book::{Book, Export};
use gavel_contract::MoveRefusal;
use gavel_link::{Reader, Writer, ring};
use gavel_session::Sessioned;
use gavel_session::symbol_move::{ExportedRow, MoveState};
use gavel_types::{MoveCommand, SymbolId};
use std::collections::BTreeMap;
use std::ops::ControlFlow;

const RING_SLOTS: usize = 2_048;
const _: () = assert!(RING_SLOTS > Export::ROWS_MAX);

/// A query number, with either an exported row or the export's final result.
pub(super) type Exported = (u64, ControlFlow<Result<(), MoveRefusal>, ExportedRow>);

/// An export that is being read.
pub(crate) struct Pages {
    pub(crate) of: (SymbolId, u32),
    pub(crate) settings: BTreeMap<String, String>,
    pub(crate) commands: Vec<MoveCommand>,
    pub(crate) orders: u64,
}

struct Job {
    query: u64,
    symbol: SymbolId,
    number: u32,
    cursor: Export,
}

pub(super) struct Exporter {
    job: Option<Job>,
    rows: Writer<Exported>,
}

pub(super) fn links() -> (Exporter, Reader<Exported>) {
    let (rows, reader) = ring(RING_SLOTS);
    (Exporter { job: None, rows }, reader)
}

impl Exporter {
    /// Starts an export, replacing any abandoned one.
    pub(crate) fn begin(&mut self, query: u64, symbol: SymbolId, number: u32) {
        self.job = Some(Job { query, symbol, number, cursor: Export::new(symbol) });
    }

    #[inline]
    pub(super) fn has_work(&self) -> bool {
        self.job.is_some() && self.rows.has_room(Export::ROWS_MAX + 1)
    }

    #[cold]
    pub(super) fn advance(&mut self, machine: &Sessioned<Book>) {
        let Some(Job { query, symbol, number, cursor }) = &mut self.job else { return };
        let outcome = if machine.move_state(*symbol) == (MoveState::Frozen, *number) {
            cursor.advance(machine.machine(), &mut |row| {
                if let Some(row) = machine.export_row(row) {
                    self.rows.push((*query, ControlFlow::Continue(row)));
                }
            })
        } else {
            Err(MoveRefusal::OutOfTurn)
        };
        if outcome != Ok(false) {
            self.rows.push((*query, ControlFlow::Break(outcome.map(drop))));
            self.job = None;
        }
    }
}
