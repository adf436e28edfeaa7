//! A client's random mass quotes, and the requests that set and reset its protection.

use super::flow::{price, symbol};
use gavel_client::initiator::Initiator;
use gavel_client::{Notice, NoticeBody, SubmitError};
use gavel_types::limits::QUOTE_ENTRIES_MAX;
use gavel_types::{
    Account, MassQuote, Price, ProtectionLimits, ProtectionRequest, Qty, QuoteEntry, QuoteSide,
    Random, SeqNo, quote_option,
};

/// The accounts that are quoted for. Several clients share each.
const ACCOUNTS: u64 = 2;

#[derive(Debug, Default)]
pub struct MarketMaker {
    /// The last trip that the client has heard of, and has not reset.
    trip: Option<(Account, u32)>,
}

impl MarketMaker {
    /// Submits one request with this id.
    pub fn submit(
        &mut self,
        session: &mut Initiator,
        id: u64,
        random: &mut Random,
    ) -> Result<SeqNo, SubmitError> {
        let account = Account(random.between(1, ACCOUNTS) as u32);
        if let Some((account, trip)) = self.trip.take() {
            return session.ask_protection(ProtectionRequest::reset(id, account, trip));
        }
        if random.one_in(20) {
            let fills_max = random.between(3, 30) as u32;
            let limits = ProtectionLimits { fills_max, window_ms: 5_000, ..Default::default() };
            return session.ask_protection(ProtectionRequest::set(id, account, limits));
        }
        // A long mass quote has many records, between which a fault can fall.
        let most = if random.one_in(8) { QUOTE_ENTRIES_MAX as u64 } else { 4 };
        let entries = Vec::from_iter((0..random.between(1, most)).map(|_| entry(random)));
        let options =
            if random.one_in(3) { random.below(u64::from(quote_option::ALL) + 1) } else { 0 };
        let asked =
            MassQuote { quote_id: id, account, options: options as u8, ..Default::default() };
        session.mass_quote(asked, &entries)
    }

    pub fn on_notice(&mut self, notice: &Notice) {
        if let NoticeBody::MassQuoteAck(ack) = notice.body
            && ack.trip != 0
        {
            self.trip = Some((ack.account, ack.trip));
        }
    }
}

fn entry(random: &mut Random) -> QuoteEntry {
    let middle = price(random);
    let [bid, ask] = [-20, 20].map(|away| match random.below(10) {
        0 => QuoteSide::LEFT_OUT,
        1 => QuoteSide::CANCEL,
        _ => QuoteSide::new(Qty(random.between(1, 60)), Price(middle.0 + away)),
    });
    QuoteEntry::new(symbol(random), bid, ask)
}
