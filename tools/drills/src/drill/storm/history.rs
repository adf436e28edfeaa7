//! What the clients of `gavel lab drill storm` sent and received, in plain numbers.
//!
//! Times are nanoseconds on one monotone clock. All sessions trade one symbol, whose book is empty
//! at first.

#[derive(Clone, Debug, Default)]
pub(super) struct History {
    pub(super) sessions: Vec<Session>,
    pub(super) reads: Vec<Read>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Session {
    /// In the order of sending.
    pub(super) requests: Vec<Request>,
    /// In the order of arrival.
    pub(super) reports: Vec<Report>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Request {
    /// The ClOrdID, unique in its session.
    pub(super) id: u64,
    /// A time before the request was first sent.
    pub(super) sent_ns: u64,
    pub(super) action: Action,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Action {
    /// A limit order that rests until it is filled or cancelled.
    Order { is_buy: bool, price: u64, qty: u64 },
    /// Cancels the session's order with this id.
    Cancel { order: u64 },
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Report {
    /// The report's number in its session, from 1.
    pub(super) number: u64,
    /// The log record that caused the report.
    pub(super) index: u64,
    /// The term of the primary that sent the report.
    pub(super) sender_term: u64,
    /// The report left the primary between `not_before_ns` and `received_ns`.
    pub(super) not_before_ns: u64,
    pub(super) received_ns: u64,
    pub(super) outcome: Outcome,
}

/// `id` is the id of the answered request, or for a fill the id of the order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Accepted {
        id: u64,
    },
    Filled {
        id: u64,
        price: u64,
        qty: u64,
    },
    Cancelled {
        id: u64,
    },
    /// The order to cancel is not live.
    TooLate {
        id: u64,
    },
    /// Any other report.
    Unexpected,
}

/// A linearizable read of the whole book, on any node.
#[derive(Clone, Debug)]
pub(super) struct Read {
    pub(super) node: u8,
    pub(super) sent_ns: u64,
    pub(super) received_ns: u64,
    /// The last log record that the answer claims to reflect.
    pub(super) index: u64,
    /// Price and quantity of each level, best first.
    pub(super) bids: Vec<(u64, u64)>,
    pub(super) asks: Vec<(u64, u64)>,
}
