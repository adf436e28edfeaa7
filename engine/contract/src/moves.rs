//! What the session layer and a machine exchange when a symbol moves between clusters.

use gavel_types::{MoveCommand, MoveStep, SessionSlot, SymbolId};

/// A step of a move, or a row of a symbol's copy, with its owner as this cluster knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MoveRow {
    /// Tag 48.
    pub symbol: SymbolId,
    /// What it is.
    pub step: MoveStep,
    /// Its session, or [`SessionSlot::NONE`].
    pub owner: SessionSlot,
    /// In an export, sorts the rows of one step.
    pub rank: u64,
    /// The machine's own layout. Of a session's row the machine has the first eight bytes, and the
    /// first of those is 1 if the session has live orders in the symbol.
    pub bytes: [u8; 2 * MoveCommand::PAYLOAD_BYTES],
}

/// Why a step of a move was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MoveRefusal {
    /// The machine, or its version of the rules, has no moves.
    Unsupported,
    /// The step does not follow from the symbol's state, or belongs to another move.
    OutOfTurn,
    /// The source does not trade the symbol.
    UnknownSymbol,
    /// The target has orders of its own in the symbol.
    OrdersLive,
    /// Orders were cancelled, or a trading day ended or began, since the freeze.
    Changed,
    /// A kill switch covers the symbol or one of its orders.
    Killed,
    /// This limit is reached.
    NoRoom(&'static str),
    /// The session's id belongs to another key at the target, or is finished there.
    SessionTaken,
    /// The session uses the ClOrdID for another order at the target.
    DuplicateOrder,
    /// The account has risk limits at the source, and none at the target.
    AccountLimits(u32),
    /// The session has risk limits at the source, and none at the target.
    SessionLimits,
    /// A row is invalid, or the checksum differs.
    Damaged,
}
