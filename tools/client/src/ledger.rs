//! Balances, and the money of fills.

use gavel_types::{Account, BalanceQuery, ReportNo, Settlement};
use gavel_wire::frame::split_server;
use gavel_wire::server::{Sequenced, decode_settlement};
use std::sync::{Arc, Mutex, PoisonError};

/// What the reject reason OrderExceedsLimit means, in words for a trader.
pub const NO_FUNDS: &str = "insufficient funds: name an account that can pay for the order and its \
                            fee, and that owes nothing";

/// Chooses the [balances](crate::Client::balances) to list. `request_id` must not be 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub struct Balances(pub(crate) BalanceQuery);

impl Balances {
    /// The balances of all accounts of the session's firm.
    pub fn all(request_id: u64) -> Self {
        Self::of(request_id, Account(0))
    }

    /// The balances of one account.
    pub fn of(request_id: u64, account: Account) -> Self {
        Self(BalanceQuery { request_id, account, ..BalanceQuery::default() })
    }

    /// Also asks for a notice of every later change, in any account that the session may see.
    pub fn subscribe(self) -> Self {
        Self(BalanceQuery { subscribes: 1, ..self.0 })
    }

    /// Also ends the session's subscription.
    pub fn unsubscribe(self) -> Self {
        Self(BalanceQuery { subscribes: 2, ..self.0 })
    }
}

/// Tells a sink of events the fee of a fill, and what the fill has moved.
///
/// ```no_run
/// # use gavel_client::{Client, ClientError, Event};
/// # fn run(mut client: Client) -> Result<usize, ClientError> {
/// let settlements = client.settlements();
/// client.poll(&mut |event| {
///     if let Event::Report(report) = event
///         && let Some(it) = settlements.of(&report)
///     {
///         println!("fee {} {}", it.fee.decimal(it.quote.decimals), it.quote.name.as_str());
///     }
/// })
/// # }
/// ```
#[derive(Clone, Debug, Default)]
pub struct Settlements(Arc<Mutex<(ReportNo, Option<Settlement>)>>);

impl Settlements {
    /// The settlement of the report that the sink is being given, if that is a funded fill.
    #[must_use]
    pub fn of(&self, report: &Sequenced<'_>) -> Option<Settlement> {
        let crate::SequencedBody::Trade(_) = report.body else { return None };
        let (number, settlement) = *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        settlement.filter(|_| number == report.number)
    }

    pub(crate) fn keep(&self, number: ReportNo, frame: &[u8]) {
        let settlement = split_server(frame).ok().flatten().and_then(|it| decode_settlement(&it));
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = (number, settlement);
    }
}
