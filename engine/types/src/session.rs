//! Codes that only the session layer says, in the order of FIXP where FIXP has them.

use crate::SessionUuid;
use crate::order::code;
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

code! {
    /// FIXP FlowType: what a sender promises of its flow.
    FlowType {
        /// Exactly once: the receiver can ask for retransmission.
        Recoverable = 0,
        /// Best effort.
        Unsequenced = 1,
        /// At most once: the receiver says what it missed.
        Idempotent = 2,
        /// No application messages.
        None = 3,
    }
}

code! {
    /// Tag 150 (ExecType).
    ExecType {
        /// The order is accepted.
        New = b'0',
        /// The order is gone: cancelled.
        Canceled = b'4',
        /// The order has changed.
        Replaced = b'5',
        /// The order was never accepted.
        Rejected = b'8',
        /// The order traded.
        Trade = b'F',
        /// Nothing happened: how the order stands.
        OrderStatus = b'I',
        /// A stop order's stop price was reached.
        Triggered = b'L',
        /// There is less of the order than was asked for.
        Restated = b'D',
    }
}

code! {
    /// When an order counts as acknowledged; the weakest rule first. The envelope of a report says
    /// under which one it was sent.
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
        /// Some of the numbers are not there: not yet sent, or older than what is kept.
        OutOfRange = 0,
        /// The request names another session.
        InvalidSession = 1,
        /// More was asked for than one request may.
        RequestLimitExceeded = 2,
    }
}

code! {
    /// The permissions of a key. Without configured keys, and in logs older than keys, every
    /// session has role zero and key 0, and may also administer the venue.
    KeyRole {
        /// Everything that a trading session does.
        Trade = 0,
        /// Ask, not trade: MarketDataRequest and OrderStatusRequest.
        Read = 1,
        /// What trade may, and steer the venue: symbols, phases, bands, limits of risk, kill
        /// switches.
        Admin = 2,
    }
}

impl KeyRole {
    /// True if it may enter, change and end orders.
    #[must_use]
    pub const fn may_trade(self) -> bool {
        match self {
            Self::Trade | Self::Admin => true,
            Self::Read => false,
        }
    }

    /// True if a key with it may steer the venue.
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
    /// Names the key, not 0.
    pub key_id: u64,
    /// What it may do.
    pub role: KeyRole,
}

code! {
    /// Whether the engine takes application messages now.
    IntakeState {
        Open = 0,
        /// It does not, for the reason given: what is sent waits unread.
        Stopped = 1,
    }
}

code! {
    /// Why intake stopped.
    IntakeReason {
        /// It has not stopped.
        None = 0,
        /// The log's disk has no room for another segment.
        DiskFull = 1,
    }
}
