//! Queries of the executor's state, and the rings that carry them.
//!
//! Invariants: the executor answers one query a duty cycle, between two records, without
//! allocating.

use super::symbol_move_export::{self, Exported, Exporter};
use gavel_api::model::{DEPTH_MAX, TRANSFERS_MAX};
use gavel_book::{Book, Controls, SymbolSettings};
use gavel_contract::TransferOutcome;
use gavel_link::{Reader, Writer, ring};
use gavel_session::Sessioned;
use gavel_session::reference_data::{ChangeReceipt, ReferenceData};
use gavel_session::symbol_move::{MoveReceipt, MoveState};
use gavel_types::{
    ClOrdId, FirmId, Index, MdLevel, OrderState, Price, Qty, SeqNo, SessionSlot, SessionUuid,
    SetBands, Side, Stamp, SymbolId,
};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

#[derive(Clone, Copy)]
pub(crate) enum Query {
    Book(SymbolId, u8),
    Order(Owner, ClOrdId),
    Symbol(SymbolId),
    Firm(FirmId),
    /// Has the executor copy its reference data into [`Queries::copy`], a part in each duty cycle.
    ReferenceData,
    /// Counts the orders that these bands and ranges would cancel in this phase.
    Bands(SetBands, gavel_types::Ranges, gavel_types::TradingPhase),
    Move(SymbolId),
    /// Starts exporting the book of a symbol that leaves this cluster. The `u32` numbers the move.
    Export(SymbolId, u32),
    /// Asks for the receipt of the last change of the venue.
    Change,
    /// Asks for the outcomes of so many transfers from this tag on, in [`Queries::outcomes`].
    Transfers(SeqNo, usize),
    /// Asks whether the log has this record.
    HoldsRecord(Stamp),
    /// Asks only for the applied index.
    Position,
}

#[derive(Clone, Copy)]
pub(crate) enum Owner {
    Slot(SessionSlot),
    Uuid(SessionUuid),
}

impl Owner {
    pub(super) fn slot(self, machine: &Sessioned<Book>) -> Option<SessionSlot> {
        match self {
            Self::Slot(slot) => Some(slot),
            Self::Uuid(uuid) => machine.slot(&uuid),
        }
    }
}

/// Tells the executor's thread to look at its rings of queries and rows. An idle turn so reads one
/// flag in place of all those rings.
#[derive(Clone, Default)]
pub(crate) struct Doorbell(Arc<AtomicBool>);

impl Doorbell {
    /// Call it after a request, and after making room for answers.
    pub(crate) fn ring(&self) {
        self.set(true);
        gavel_io::thread_wakeup::ring();
    }

    #[inline]
    pub(super) fn is_set(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    /// A swap, so that the thread that clears the flag sees what was done before it was set.
    pub(super) fn set(&self, is_set: bool) {
        self.0.swap(is_set, Ordering::AcqRel);
    }
}

#[derive(Clone, Copy)]
pub(crate) struct Answer {
    pub(crate) number: u64,
    pub(crate) index: Index,
    /// Bids and asks, each with its number of levels.
    pub(crate) sides: Option<[([MdLevel; DEPTH_MAX as usize], usize); 2]>,
    pub(crate) order: Option<OrderState>,
    pub(crate) symbol: Option<(SymbolSettings, MoveState)>,
    pub(crate) firm: Option<Controls>,
    pub(crate) beyond_bands: u32,
    pub(crate) change: Option<ChangeReceipt>,
    /// The newest transfer, if the outcomes that were asked for are all there.
    pub(crate) transferred: Option<Stamp>,
    pub(crate) holds_record: bool,
    /// `None` if the matching rules in force do not support symbol moves.
    pub(crate) symbol_move: Option<((MoveState, u32), MoveReceipt)>,
}

/// A buffer into which the executor copies the reference data. The querying thread allocates the
/// buffer, and the executor never waits for its lock.
type SharedCopy = Arc<Mutex<Option<ReferenceData>>>;
/// The same for the outcomes of transfers.
type SharedOutcomes = Arc<Mutex<Vec<TransferOutcome>>>;

/// Answers queries on the executor's thread.
pub(super) struct Responder {
    queries: Reader<(u64, Query)>,
    answers: Writer<Answer>,
    copy: SharedCopy,
    outcomes: SharedOutcomes,
    pub(super) exporter: Exporter,
}

/// The admin API's ends of the query and answer rings.
pub(crate) struct Queries {
    pub(crate) queries: Writer<(u64, Query)>,
    pub(crate) answers: Reader<Answer>,
    pub(crate) exported: Reader<Exported>,
    pub(crate) copy: SharedCopy,
    pub(crate) outcomes: SharedOutcomes,
    pub(crate) doorbell: Doorbell,
    pub(crate) asked: u64,
}

pub(super) fn links(doorbell: &Doorbell) -> (Responder, Queries) {
    let queries = ring(1);
    let answers = ring(1);
    let (exporter, exported) = symbol_move_export::links();
    let copy = SharedCopy::default();
    let outcomes = SharedOutcomes::new(Mutex::new(Vec::with_capacity(TRANSFERS_MAX)));
    let responder = Responder {
        queries: queries.1,
        answers: answers.0,
        copy: Arc::clone(&copy),
        outcomes: Arc::clone(&outcomes),
        exporter,
    };
    (
        responder,
        Queries {
            queries: queries.0,
            answers: answers.1,
            exported,
            copy,
            outcomes,
            doorbell: doorbell.clone(),
            asked: 0,
        },
    )
}

impl Responder {
    #[inline]
    pub(crate) fn is_asked(&self) -> bool {
        self.queries.waiting() > 0 && self.answers.has_room(1)
    }

    #[cold]
    pub(crate) fn answer(&mut self, machine: &Sessioned<Book>) {
        if matches!(self.queries.peek(), Some((_, Query::ReferenceData))) && !self.copy(machine) {
            return;
        }
        let Some((number, query)) = self.queries.pop() else { return };
        let mut answer = Answer {
            number,
            index: machine.applied(),
            sides: None,
            order: None,
            symbol: None,
            firm: None,
            beyond_bands: 0,
            change: None,
            transferred: None,
            holds_record: false,
            symbol_move: None,
        };
        match query {
            Query::Book(symbol, depth) => {
                let side = |side| {
                    let mut levels = [MdLevel { price: Price(0), qty: Qty(0) }; DEPTH_MAX as usize];
                    let count =
                        machine.machine().depth(symbol, side, &mut levels[..depth.into()])?;
                    Some((levels, count))
                };
                answer.sides = side(Side::Buy).zip(side(Side::Sell)).map(Into::into);
            }
            Query::Order(session, cl_ord_id) => {
                let slot = session.slot(machine).filter(|slot| {
                    machine.sessions().get(slot.0 as usize).is_some_and(|it| it.is_negotiated())
                });
                answer.order = slot.and_then(|slot| machine.machine().order_state(slot, cl_ord_id));
            }
            Query::Symbol(symbol) => {
                let settings = machine.machine().symbol_settings(symbol);
                answer.symbol = settings.map(|settings| (settings, machine.move_state(symbol).0));
            }
            Query::Firm(firm) => answer.firm = Some(machine.machine().firm_controls(firm).0),
            Query::Bands(bands, ranges, phase) => {
                answer.beyond_bands =
                    machine.machine().orders_beyond((&bands, &ranges), phase, None);
            }
            Query::Move(symbol) => {
                // Until its first AdminStart record, a machine has the build's matching rules, not
                // the log's.
                let has_moves = machine.has_moves() && machine.regime().has_limits();
                answer.symbol_move =
                    has_moves.then(|| (machine.move_state(symbol), machine.move_receipt()));
            }
            Query::Export(symbol, of_move) => self.exporter.begin(number, symbol, of_move),
            Query::Change => answer.change = machine.change_receipt(),
            Query::Transfers(tag, count) => answer.transferred = self.outcomes(machine, tag, count),
            Query::HoldsRecord(record) => answer.holds_record = machine.holds_record(record),
            Query::ReferenceData | Query::Position => {}
        }
        self.answers.push(answer);
    }

    /// Copies a part of the reference data. True once the copy is whole, or no longer wanted.
    fn copy(&self, machine: &Sessioned<Book>) -> bool {
        self.copy.try_lock().is_ok_and(|mut copy| {
            copy.as_mut().is_none_or(|copy| copy.copy_entries(machine.reference_data()))
        })
    }

    fn outcomes(&self, machine: &Sessioned<Book>, first: SeqNo, count: usize) -> Option<Stamp> {
        let receipts = machine.transfer_receipts();
        let own = receipts.range(receipts.len().checked_sub(count)?..);
        let are_own = own.clone().zip(first.0..).all(|((tag, _), wanted)| tag.0 == wanted);
        let mut outcomes = self.outcomes.try_lock().ok().filter(|_| are_own)?;
        outcomes.clear();
        outcomes.extend(own.map(|(_, outcome)| *outcome));
        Some(machine.last_transfer()?.0)
    }
}
