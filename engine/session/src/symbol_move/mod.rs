//! Moves of symbols between clusters: the order of their steps, and the gate for clients' requests.
//!
//! ```text
//! source: Open --Freeze--> Frozen --Release--> Released      Thaw: Frozen -> Open
//! target: rows --> Importing --Seal--> Sealed --Open--> Open     Discard: -> Discarded
//! ```
//!
//! Invariants: of Release and Thaw, the first in the source's log decides the move; a repeated or
//! late step changes nothing; only an Open symbol takes requests.
//! Limits: [`SYMBOLS_MAX`].
//! Not here: the other cluster. The mover sends Release only after a committed Seal, and Open only
//! after a committed Release.

mod encode_and_import;
mod state;

pub use encode_and_import::{ExportedRow, commands_of};
pub(super) use state::Moves;
pub use state::{MoveReceipt, MoveState, SYMBOLS_MAX};

use super::Sessioned;
use super::sessions::report_numbering::Numbering;
use super::sessions::timers::Pause;
use gavel_contract::{MoveRefusal, MoveRow, OrderMachine, Outbox, StepResult};
use gavel_types::{
    Body, BusinessRejectReason, Command, Feature, Index, LogRecord, MassActionScope, MoveCommand,
    MoveStep, Nanos, Price, RejectedMessage, SeqNo, SessionSlot, SetPhase, Stamp, SymbolId,
    TradingPhase, routing,
};
use gavel_wire::client::refusal;
use state::Entry;

impl<M: OrderMachine> Sessioned<M> {
    /// True if the matching rules in force support moves.
    #[must_use]
    pub fn has_moves(&self) -> bool {
        self.has(Feature::SymbolMoves)
    }

    /// A symbol's state, and the number of its last move here; Open and 0 if there was none.
    #[must_use]
    pub fn move_state(&self, symbol: SymbolId) -> (MoveState, u32) {
        self.moves.find(symbol).map_or((MoveState::Open, 0), |entry| (entry.state, entry.number))
    }

    /// The outcome so far of the steps of the latest admin request.
    #[must_use]
    pub fn move_receipt(&self) -> MoveReceipt {
        self.moves.receipt
    }

    /// The freeze that times out first: when (log time), and the step that ends it.
    #[must_use]
    pub fn next_thaw(&self) -> Option<(Nanos, MoveCommand)> {
        let first = self.moves.frozen().min_by_key(|entry| entry.thaw_at)?;
        Some((first.thaw_at, MoveCommand::new(first.symbol, first.number, MoveStep::Thaw, 0)))
    }

    /// Returns the rejection for a request whose symbol has moved, is moving, or is *fenced* for
    /// its session: reopened since the session's last sync request (`routing::SYNC`), if it ever
    /// sent one.
    #[inline(never)]
    pub(super) fn check_route(&mut self, record: &LogRecord) -> Option<RejectedMessage> {
        let body = record.command.parse().ok()?;
        let slot = record.command.session.0 as usize;
        if matches!(body, Body::MarketData(it) if it.md_req_id == routing::SYNC) && self.has_moves()
        {
            self.moves.sessions[slot].synced = record.stamp.index;
        }
        let entry = self.moves.find(symbol_of(&body)?)?;
        let synced = self.moves.sessions[slot].synced;
        let ref_tag = match entry.state {
            MoveState::Open if synced == Index(0) || synced > entry.opened => return None,
            // Fenced: this request could overtake an earlier one that was rejected during the move.
            MoveState::Open => routing::TAG_FENCED,
            _ => routing::TAG_MOVED,
        };
        Some(RejectedMessage {
            ref_tag,
            ..refusal(&record.command, BusinessRejectReason::UnknownSymbol)
        })
    }

    /// Applies a step of a move, then the phase changes deferred during the move. Called again
    /// after each pause.
    #[cold]
    pub(super) fn move_step(
        &mut self,
        record: &LogRecord,
        command: &MoveCommand,
        out: &mut impl Outbox,
    ) -> StepResult {
        let stamp = record.stamp;
        let progress = if self.moves.receipt.index != stamp.index {
            let outcome = self.try_step(stamp, command, out);
            self.moves.receipt.note(stamp.index, command.request_id, outcome.err());
            outcome.unwrap_or(StepResult::Done)
        } else if let Some(phase) = self.moves.take_deferred(command.symbol) {
            self.take_up(stamp, command.symbol, phase, out)
        } else {
            let has_left = command.step == MoveStep::Release
                && self.move_state(command.symbol).0 == MoveState::Released
                && self.has(Feature::CompleteMarketData);
            if has_left && self.tell_departure(stamp, command.symbol, out) == StepResult::Paused {
                self.pause = Some(Pause::Waiting(*record));
                return StepResult::Paused;
            }
            let ends = [MoveStep::Open, MoveStep::Thaw, MoveStep::Release].contains(&command.step);
            let blocks = command.step == MoveStep::Freeze && self.has(Feature::CompleteMarketData);
            self.notices.changed = (ends || blocks).then_some(command.symbol);
            crate::feed::tell(out, command.symbol);
            self.await_expiry(command.symbol);
            return StepResult::Done;
        };
        self.pause = Some(match progress {
            StepResult::Paused => Pause::Ending(*record),
            StepResult::Done => Pause::Waiting(*record),
        });
        StepResult::Paused
    }

    /// Applies a phase change that was deferred during a move.
    fn take_up(
        &mut self,
        stamp: Stamp,
        symbol: SymbolId,
        phase: TradingPhase,
        out: &mut impl Outbox,
    ) -> StepResult {
        if self.reference_data.settings().is_some() && phase != TradingPhase::Closed {
            let phase = self.phase_by_calendar(symbol, stamp.time);
            return self.transition(stamp, symbol, (phase, true), out);
        }
        let reference = Price::NULL;
        let hours = SetPhase { request_id: 0, reference, symbol, phase, reserved: [0; 3] };
        let command = Command::set_phase(SessionSlot::NONE, SeqNo(0), &hours);
        let mut numbering = Numbering::new(out, &mut self.sessions);
        self.machine.apply(&LogRecord { stamp, command }, &mut numbering)
    }

    fn try_step(
        &mut self,
        stamp: Stamp,
        command: &MoveCommand,
        out: &mut impl Outbox,
    ) -> Result<StepResult, MoveRefusal> {
        let MoveCommand { symbol, number, step, .. } = *command;
        if !self.has_moves() {
            return Err(MoveRefusal::Unsupported);
        }
        let state = next_state(self.move_state(symbol), command)?;
        if step == MoveStep::Discard && number > self.move_state(symbol).1 {
            // No copy has arrived, so only record the number. If the table is full, a late copy is
            // refused anyway.
            if let Ok(entry) = self.moves.entry(symbol) {
                self.moves.store(Entry { state, number, ..entry });
            }
            return Ok(StepResult::Done);
        }
        let mut entry = Entry { state, number, ..self.moves.entry(symbol)? };
        let mut row = MoveRow { symbol, step, owner: SessionSlot::NONE, rank: 0, bytes: [0; _] };
        match step {
            MoveStep::Freeze => {
                entry.thaw_at =
                    Nanos(stamp.time.0.saturating_add(command.value().saturating_mul(1_000_000)));
            }
            MoveStep::Release if entry.deferred != [false; 2] => return Err(MoveRefusal::Changed),
            MoveStep::Seal if entry.checksum != command.value() => {
                return Err(MoveRefusal::Damaged);
            }
            MoveStep::Release | MoveStep::Seal => {}
            MoveStep::Discard => entry.deferred = [false; 2],
            MoveStep::Thaw | MoveStep::Open => entry.opened = stamp.index,
            _ => {
                if !self.take_row(stamp, command, (&mut entry, &mut row), out)? {
                    self.moves.store(entry);
                    return Ok(StepResult::Done);
                }
            }
        }
        let mut numbering = Numbering::new(out, &mut self.sessions);
        let progress = self.machine.move_symbol(stamp, &row, &mut numbering)?;
        self.moves.store(entry);
        if matches!(step, MoveStep::Open | MoveStep::Discard) {
            self.end_arrival(stamp, step);
        }
        Ok(progress)
    }
}

fn next_state(
    (state, number): (MoveState, u32),
    command: &MoveCommand,
) -> Result<MoveState, MoveRefusal> {
    use MoveState::{Discarded, Frozen, Importing, Open, Released, Sealed};
    use core::cmp::Ordering::{Equal, Greater};
    Ok(match (command.step, state, command.number.cmp(&number)) {
        (MoveStep::Freeze, Open, Greater) => Frozen,
        (MoveStep::Freeze, Released | Discarded, Greater) => {
            return Err(MoveRefusal::UnknownSymbol);
        }
        // A Thaw that arrives before its Freeze records the move's number, so the late Freeze has
        // no effect.
        (MoveStep::Thaw, Frozen, Equal) | (MoveStep::Thaw, Open, Greater) => Open,
        (MoveStep::Release, Frozen, Equal) => Released,
        (MoveStep::Definition, Open | Released | Discarded, Greater) => Importing,
        (MoveStep::Seal, Importing, Equal) => Sealed,
        // With a new number, an operator reopens a symbol with an empty book.
        (MoveStep::Open, Sealed, Equal) | (MoveStep::Open, Released | Discarded, Greater) => Open,
        (MoveStep::Discard, Importing | Sealed, Equal) => Discarded,
        // A Discard that arrives before its copy records the move's number. Otherwise the late copy
        // would be imported and stay for ever.
        (MoveStep::Discard, Open, Greater) => Open,
        (MoveStep::Discard, Released | Discarded, Greater) => Discarded,
        (step, Importing, Equal) if step.is_row() && step != MoveStep::Definition => Importing,
        _ => return Err(MoveRefusal::OutOfTurn),
    })
}

/// The symbol that a request is for. None for kill switches, which a move never blocks.
fn symbol_of(body: &Body<'_>) -> Option<SymbolId> {
    Some(match body {
        Body::NewOrder(it) => it.symbol,
        Body::Cancel(it) => it.symbol,
        Body::Replace(it) => it.symbol,
        Body::Reduce(it) => it.symbol,
        Body::MarketData(it) => it.symbol,
        Body::OrderStatus(it) => it.symbol,
        Body::MassAction(it) | Body::QuoteCancel(it) if it.scope == MassActionScope::Security => {
            it.symbol
        }
        Body::OpenOrders(it) | Body::FirmCancel(it) if it.has_symbol => it.symbol,
        Body::DefineSymbol(it) => it.symbol,
        Body::SetPhase(it) => it.symbol,
        Body::SetBands(it) => it.symbol,
        _ => return None,
    })
}
