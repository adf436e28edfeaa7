//! Codes of the session layer, with FIXP's values where FIXP has them.

use crate::SessionUuid;
use crate::order_codes::code;
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

code! {
    /// FIXP FlowType: the delivery guarantee for a sender's messages.
    FlowType {
        /// Exactly once: the receiver can ask for retransmission.
        Recoverable = 0,
        /// Best effort.
        Unsequenced = 1,
        /// At most once: the receiver reports what it missed.
        Idempotent = 2,
        /// No application messages.
        None = 3,
    }
}

code! {
    /// ExecType (FIX tag 150).
    ExecType {
        /// The order is accepted.
        New = b'0',
        /// The order was cancelled.
        Canceled = b'4',
        /// The order has changed.
        Replaced = b'5',
        /// The order was never accepted.
        Rejected = b'8',
        /// The order traded.
        Trade = b'F',
        /// The answer to a status request; the order is unchanged.
        OrderStatus = b'I',
        /// A stop order's stop price was reached.
        Triggered = b'L',
        /// The engine reduced the order's quantity.
        Restated = b'D',
    }
}

code! {
    /// When an order counts as acknowledged; the weakest rule first. A report's envelope names the
    /// rule that its record had met when it was sent.
    #[derive(Default, PartialOrd, Ord)]
    AckRule {
        /// Durable on the primary.
        Local = 1,
        /// Durable on one node, received by a majority.
        Held = 2,
        /// Committed: durable on a majority.
        #[default]
        Quorum = 3,
    }
}

code! {
    /// FIXP RetransmitReject code.
    RetransmitRejectCode {
        /// Some requested reports are unavailable: not yet sent, or no longer kept.
        OutOfRange = 0,
        /// The request names another session.
        InvalidSession = 1,
        /// The request exceeds the limit on retransmissions.
        RequestLimitExceeded = 2,
    }
}

code! {
    /// The permissions of a key. Without configured keys, and in logs older than keys, every
    /// session has role zero and key 0, and may also administer the venue.
    KeyRole {
        /// Everything that a trading session does.
        Trade = 0,
        /// Queries only: books, instruments and orders.
        Read = 1,
        /// Trading, and administering the venue: symbols, phases, bands, risk limits, kill
        /// switches.
        Admin = 2,
    }
}

impl KeyRole {
    /// True if this role may enter, change and cancel orders.
    #[must_use]
    pub const fn may_trade(self) -> bool {
        match self {
            Self::Trade | Self::Admin => true,
            Self::Read => false,
        }
    }

    /// True if this role may administer the venue.
    #[must_use]
    pub const fn may_steer(self) -> bool {
        match self {
            Self::Admin => true,
            Self::Trade | Self::Read => false,
        }
    }
}

impl Identity {
    /// True if this session may use the slots reserved for operators. Without configured keys, the
    /// session id's prefix decides.
    #[must_use]
    pub fn is_operator(&self, session: &SessionUuid) -> bool {
        self.role.may_steer() || self.key_id == 0 && session.says_operator()
    }
}

/// A client's verified key and role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The key's id; never 0.
    pub key_id: u64,
    pub role: KeyRole,
}

code! {
    /// Whether the engine takes application messages now.
    IntakeState {
        Open = 0,
        /// Intake is stopped for the reason given; clients' messages wait unread.
        Stopped = 1,
    }
}

code! {
    /// Why intake stopped.
    IntakeReason {
        /// Intake is not stopped.
        None = 0,
        /// The log's disk has no room for another segment.
        DiskFull = 1,
    }
}
