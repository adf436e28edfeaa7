//! The steps that move a symbol from a source cluster to a target cluster. They belong to no
//! session. The symbol's state is copied in fixed-size *rows*.

use crate::limits::COMMAND_BODY_BYTES;
use crate::order_codes::code;
use crate::{MdReqId, SessionUuid, SymbolId};
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

code! {
    /// A step of a move. Values are part of the log format; rows are imported in order of value.
    MoveStep {
        /// Source: takes no more requests for the symbol. The payload is a timeout (ms).
        Freeze = 1,
        /// Source: aborts the move, unless it has released the symbol.
        Thaw = 2,
        /// Source: gives the symbol up. This decides the move.
        Release = 3,
        /// Target: the copy is complete. The payload is its checksum.
        Seal = 4,
        /// Target: starts trading the symbol.
        Open = 5,
        /// Target: deletes the copy.
        Discard = 6,
        /// The second half of a row that is too long for one command. It precedes the command with
        /// the row's first half.
        Extension = 15,
        /// Row: the symbol's definition. It begins a copy.
        Definition = 16,
        /// Row: phase, prices, bands and counters.
        Market = 17,
        /// Row: a session that has orders or history in the symbol.
        Session = 18,
        /// Row: an account's net position.
        Position = 19,
        /// Row: a live order. These come in entry order.
        Order = 20,
        /// Row: the next order of a queue.
        Queue = 21,
        /// Row: an ended order, or a ClOrdID that a replace retired.
        History = 22,
    }
}

impl MoveStep {
    /// True if the step carries part of the symbol's copied state.
    #[must_use]
    pub const fn is_row(self) -> bool {
        self.code() >= Self::Extension.code()
    }
}

body! {
    /// One step of a move.
    MoveCommand {
        /// SecurityID (FIX tag 48).
        symbol: SymbolId,
        /// Rises with each move of the symbol, so that a late step of an earlier one is refused.
        number: u32,
        /// Identifies the admin request; no rule reads it.
        request_id: u32,
        step: MoveStep,
        /// Must be zero.
        reserved: [u8; 3],
        /// The session that owns the row, if any; otherwise zero.
        session: SessionUuid,
        /// The step's data; its layout depends on `step`.
        payload: [u8; MoveCommand::PAYLOAD_BYTES],
    }
}

impl MoveCommand {
    /// Length of the payload.
    pub const PAYLOAD_BYTES: usize = 56;

    /// A step whose payload is one number.
    #[must_use]
    pub fn new(symbol: SymbolId, number: u32, step: MoveStep, value: u64) -> Self {
        let session = SessionUuid::default();
        let mut payload = [0; Self::PAYLOAD_BYTES];
        payload[..8].copy_from_slice(&value.to_le_bytes());
        Self { symbol, number, request_id: 0, step, reserved: [0; 3], session, payload }
    }

    /// The first eight bytes of the payload.
    #[must_use]
    pub fn value(&self) -> u64 {
        u64::from_le_bytes(core::array::from_fn(|at| self.payload[at]))
    }
}

/// Constants of the client protocol for following moved symbols (docs/operating/moving-symbols.md).
pub mod routing {
    /// MDReqID of the sync request. It turns on fencing for the session: after a symbol reopens,
    /// the session's requests for it are rejected until its next sync.
    pub const SYNC: super::MdReqId = super::MdReqId(0xF3A9_6C1D_5359_4E43);
    /// RefTagID (ExDestination) of a reject: the symbol is moving, or is in another cluster.
    pub const TAG_MOVED: u32 = 100;
    /// RefTagID (TradingSessionID) of a reject: the symbol has opened since the last [`SYNC`].
    pub const TAG_FENCED: u32 = 336;
}
