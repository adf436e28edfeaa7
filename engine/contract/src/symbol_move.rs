//! What the session layer and a machine exchange when a symbol moves between clusters.

use gavel_types::{MoveCommand, MoveStep, SessionSlot, SymbolId};

/// A step of a symbol's move, or one row of its copied state, with the owning session resolved to a
/// slot of this cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MoveRow {
    /// SecurityID (FIX tag 48).
    pub symbol: SymbolId,
    /// The kind of step or row.
    pub step: MoveStep,
    /// The owning session, or [`SessionSlot::NONE`].
    pub owner: SessionSlot,
    /// The sort key among the exported rows of one step.
    pub rank: u64,
    /// The payload, in a layout that the machine defines. In a session's row only the first eight
    /// bytes belong to the machine; byte 0 is 1 if the session has live orders in the symbol.
    pub bytes: [u8; 2 * MoveCommand::PAYLOAD_BYTES],
}

/// Why a step of a move was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MoveRefusal {
    /// The machine, or its version of the rules, does not support moves.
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
    /// The named limit is reached.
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
    /// The symbol is funded at the source or the target. One balance cannot back two logs.
    Funded,
}
