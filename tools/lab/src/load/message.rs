//! The messages that a generated flow has.

use super::market::Market;
use super::refresh::Refresh;
use gavel_client::{Application, Client, SubmitError};
use gavel_types::{Command, QuoteEntries, SeqNo, SessionSlot};

#[derive(Clone, Copy, Debug)]
pub(crate) enum Message {
    Application(Application),
    MassQuote(Refresh),
}

impl From<Application> for Message {
    fn from(message: Application) -> Self {
        Self::Application(message)
    }
}

impl Message {
    /// The id that the answer has.
    pub(crate) fn name(&self) -> u64 {
        match self {
            Self::Application(Application::NewOrder(order)) => order.cl_ord_id.0,
            Self::Application(Application::Cancel(request)) => request.cl_ord_id.0,
            Self::Application(Application::Replace(request)) => request.cl_ord_id.0,
            Self::Application(Application::MarketData(query)) => query.md_req_id.0,
            Self::Application(Application::MassAction(request)) => request.cl_ord_id.0,
            Self::Application(other) => unreachable!("the generated flow has no {other:?}"),
            Self::MassQuote(refresh) => refresh.quote_id,
        }
    }

    pub(crate) fn submit(
        &self,
        client: &mut Client,
        market: &Market,
    ) -> Result<SeqNo, SubmitError> {
        match self {
            Self::Application(message) => client.submit(message),
            Self::MassQuote(it) => {
                client.mass_quote(it.request(market), &Vec::from_iter(it.entries(market)))
            }
        }
    }

    /// Gives `log` the commands that a node logs for the message.
    pub(crate) fn log(
        &self,
        (session, seq): (SessionSlot, SeqNo),
        market: &Market,
        mut log: impl FnMut(Command),
    ) {
        match self {
            Self::Application(message) => log(message.command(session, seq)),
            Self::MassQuote(it) => {
                for part in QuoteEntries::all(it.entries(market)) {
                    log(Command::quote_entries(session, SeqNo(0), &part));
                }
                log(Command::mass_quote(session, seq, &it.request(market)));
            }
        }
    }
}
