//! *Notices*: reports of instruments, busts, lists, money, mass quotes and memos.

use gavel_types::{InstrumentQuery, Product, ReportNo, Settlement, Stamp, SymbolId};
use gavel_wire::client::Application;
use gavel_wire::server::NoticeBody;

/// An instrument, an open order, a balance, the end of a list, a bust, a transfer or a memo; see
/// [`Update::Notice`](crate::Update::Notice).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Notice {
    /// The notice's number in the session's sequence of reports.
    pub number: ReportNo,
    /// Index, term and time of the log record that produced the notice.
    pub stamp: Stamp,
    pub body: NoticeBody,
    /// The contract and the tick table of an instrument; empty in other notices.
    pub product: Product,
    /// What a bust in a funded instrument has moved back, its fee included.
    pub settlement: Option<Settlement>,
}

/// Builds a SecurityListRequest. Its answer is a notice for each instrument, and one for the end.
///
/// ```
/// use gavel_client::Instruments;
///
/// let request = Instruments::all(1).subscribe().message();
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Instruments {
    query: InstrumentQuery,
    wants_status: bool,
}

impl Instruments {
    /// Asks for all instruments. `request_id` must not be 0.
    #[must_use]
    pub const fn all(request_id: u64) -> Self {
        Self {
            query: InstrumentQuery { request_id, symbol: None, subscribes: None },
            wants_status: false,
        }
    }

    /// Asks for one instrument.
    #[must_use]
    pub const fn one(request_id: u64, symbol: SymbolId) -> Self {
        let query = InstrumentQuery { request_id, symbol: Some(symbol), subscribes: None };
        Self { query, wants_status: false }
    }

    /// Also asks for a notice of every later change of any instrument's definition or phase.
    #[must_use]
    pub const fn subscribe(self) -> Self {
        Self { query: InstrumentQuery { subscribes: Some(true), ..self.query }, ..self }
    }

    /// Also ends the session's subscription.
    #[must_use]
    pub const fn unsubscribe(self) -> Self {
        Self { query: InstrumentQuery { subscribes: Some(false), ..self.query }, ..self }
    }

    /// Also asks for each instrument's bands, prices and cause of an auction. They come in a notice
    /// just before its definition.
    #[must_use]
    pub const fn with_status(self) -> Self {
        Self { wants_status: true, ..self }
    }

    /// The message to submit.
    #[must_use]
    pub fn message(self) -> Application {
        Application::MarketData(match self.wants_status {
            true => self.query.logged_with_status(),
            false => self.query.logged(),
        })
    }
}
