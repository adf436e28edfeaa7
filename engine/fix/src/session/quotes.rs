//! Reads a MassQuote or a QuoteCancel, and turns it into requests for the node.
//!
//! Invariants: a quote that the firm has meant to replace never stays. A refused side cancels its
//! quote, and a MassQuote that is refused whole cancels all of the session's.
//! Not here: the answers (session_state/quotes.rs).

use super::connection::Connected;
use super::order_entry::{Refusal, TEXT_BYTES_MAX, put_extra};
use super::unsupported_fields::first_objection;
use crate::codec::{
    Field, Message, PRICE_SCALE, Put, Split, Tag, decimal, group, integer, parties, split, tag,
    timestamp,
};
use crate::instruments::Instrument;
use crate::session_state::log_records::{Asked, Entry, Item};
use crate::session_state::{QuoteEntryFields, QuoteFields, QuoteRefusal};
use crate::{Instruments, QuoteRequest, Request};
use gavel_types::limits::QUOTE_ENTRIES_MAX;
use gavel_types::{
    Account, ClOrdId, MassQuote, OrderRejectReason, Price, ProtectionRequest, Qty, QuoteEntry,
    QuoteRejectReason, QuoteSide, SecurityMark, Side, SymbolId, quote_option,
};
use std::collections::HashSet;

/// How a QuoteReqID (131) begins that resets a trip of the account's protection.
const RESET_PREFIX: &[u8] = b"RESET-";

/// QuoteResponseLevel (301) of a message without one: every message is acknowledged.
const DEFAULT_RESPONSE_LEVEL: u8 = 2;

/// The values of QuoteCancelType (298) that the venue takes.
const CANCEL_INSTRUMENTS: u8 = 1;
const CANCEL_ALL: u8 = 4;

/// The tags of a side's price, its size and its default size.
const BID: [Tag; 3] = [tag::BID_PX, tag::BID_SIZE, tag::DEF_BID_SIZE];
const OFFER: [Tag; 3] = [tag::OFFER_PX, tag::OFFER_SIZE, tag::DEF_OFFER_SIZE];

/// Why the gateway refuses a whole message.
type Refused = (QuoteRefusal, String);

/// The encoded fields of a message that its record keeps, as in [`Asked`].
#[derive(Default)]
struct Kept {
    route: Vec<u8>,
    echo: Vec<u8>,
    extra: Vec<u8>,
    quotes: Vec<u8>,
}

impl Kept {
    fn asked<'a>(&'a self, message: &Message<'a>) -> Asked<'a> {
        let Self { route, echo, extra, quotes } = self;
        let cl_ord_id = message.get(tag::QUOTE_ID).unwrap_or_default();
        Asked { kind: message.kind(), cl_ord_id, route, echo, extra, quotes, ..Asked::default() }
    }
}

/// Each entry of a message's groups 295, with the QuoteSetID that comes before it, if one does.
fn entries_of<'a>(message: &Message<'a>) -> Vec<(&'a [u8], Message<'a>)> {
    let members = group(message.kind(), tag::NO_QUOTE_ENTRIES).unwrap_or_default();
    let is_member = |field: &Field| members.contains(&field.tag);
    // The groups within an entry have fields of their own.
    let continues =
        |next: &Field| next.tag != members[0] && is_member(next) || matches!(next.tag, 455 | 456);
    let mut set_id: &[u8] = b"";
    let mut entries = Vec::new();
    for fields in message.fields.chunk_by(|_, next| continues(next)) {
        if fields[0].tag == tag::QUOTE_SET_ID {
            set_id = message.value(&fields[0]);
        } else if fields[0].tag == members[0] {
            entries.push((std::mem::take(&mut set_id), Message::of(message.bytes, fields)));
        }
    }
    entries
}

/// Reads the bid or the offer of an entry.
fn side_of(
    message: &Message<'_>,
    entry: &Message<'_>,
    [price_tag, size_tag, default_tag]: [Tag; 3],
    scale: u8,
) -> Result<QuoteSide, QuoteRejectReason> {
    let price = entry.get(price_tag);
    let size = match (entry.get(size_tag), price) {
        (None, None) => return Ok(QuoteSide::LEFT_OUT),
        (size, _) => size.or_else(|| message.get(default_tag)),
    };
    let size = size.and_then(|it| u64::try_from(decimal(it, scale).ok()?).ok());
    let size = size.filter(|it| *it < u64::MAX).ok_or(QuoteRejectReason::IncorrectQuantity)?;
    if size == 0 {
        return Ok(QuoteSide::CANCEL);
    }
    let price = price.and_then(|it| i64::try_from(decimal(it, PRICE_SCALE).ok()?).ok());
    let price = price.filter(|it| (i64::MIN + 1..Price::NULL.0).contains(it));
    Ok(QuoteSide::new(Qty(size), Price(price.ok_or(QuoteRejectReason::InvalidPriceIncrement)?)))
}

/// Leaves out each side that a later entry gives again. Its fills would have that entry's id.
fn keep_last_sides(entries: &mut [QuoteEntry]) {
    let mut given = HashSet::new();
    for entry in entries.iter_mut().rev() {
        for (side, quote) in [(Side::Buy, &mut entry.bid), (Side::Sell, &mut entry.ask)] {
            if !quote.is_left_out() && !given.insert(ClOrdId::of_quote(entry.symbol, side)) {
                *quote = QuoteSide::LEFT_OUT;
            }
        }
    }
}

/// The instrument that an entry names now. Its Symbol outweighs a wrong SecurityID.
fn present_instrument<'a>(entry: &Message<'_>, known: &'a Instruments) -> Option<&'a Instrument> {
    known.named_by(entry).or_else(|| known.by_name(entry.get(tag::SYMBOL)?))
}

impl Connected<'_> {
    pub(super) fn on_mass_quote(&mut self, message: &Message<'_>, known: &Instruments) {
        let mut kept = self.keep(message);
        let sent = entries_of(message);
        match self.read_mass_quote(message, &sent, known, &mut kept) {
            Ok((account, entries)) => {
                self.follow_names(&sent, known);
                let reset =
                    message.get(tag::QUOTE_REQ_ID).and_then(|it| it.strip_prefix(RESET_PREFIX));
                if let Some(trip) = reset.and_then(|it| u32::try_from(integer(it)?).ok()) {
                    self.submit(QuoteRequest::Protection(ProtectionRequest::reset(
                        1, account, trip,
                    )));
                }
                let options = quote_option::REPORTS;
                let count = entries.len() as u8;
                let asked = MassQuote { quote_id: 1, account, count, options, reserved: [0; 2] };
                self.link.has_quoted = true;
                self.link.push_quote_record(&self.peer.record(Entry::Request(kept.asked(message))));
                self.submit(QuoteRequest::MassQuote(asked, entries.into()));
            }
            Err(refused) => {
                self.cancel_all_quotes();
                self.refuse_quotes(message, &kept, &refused);
            }
        }
    }

    /// Account (1) is ignored: a firm that is told of its cancel must have no quote left.
    pub(super) fn on_quote_cancel(&mut self, message: &Message<'_>, known: &Instruments) {
        let kept = self.keep(message);
        if let Err(refused) = Self::check_kept(message, &kept) {
            self.cancel_all_quotes();
            return self.refuse_quotes(message, &kept, &refused);
        }
        let mut refused = None;
        let mut symbols = Vec::new();
        match message.integer(tag::QUOTE_CANCEL_TYPE).unwrap_or(0) as u8 {
            CANCEL_ALL => symbols.push(None),
            CANCEL_INSTRUMENTS => {
                let entries = entries_of(message);
                self.follow_names(&entries, known);
                let named = entries.iter().filter_map(|(_, entry)| self.meant_by(entry, known));
                symbols.extend(named.map(Some));
                if symbols.len() < entries.len().max(1) {
                    let text = "A Symbol (55) is unknown or missing. The quotes in the known \
                                instruments are cancelled";
                    refused = Some((QuoteRefusal::UnknownSymbol, text.into()));
                }
                let is_ambiguous = |it: &Message<'_>| {
                    known.named_by(it).is_none() && present_instrument(it, known).is_some()
                };
                if entries.iter().any(|(_, entry)| is_ambiguous(entry)) {
                    let text = "A SecurityID (48) is not that of its Symbol (55). The quotes with \
                                these Symbols are cancelled";
                    refused = Some((QuoteRefusal::UnknownSymbol, text.into()));
                }
            }
            _ => {
                refused = Some((QuoteRefusal::Other, "QuoteCancelType (298) must be 1 or 4".into()))
            }
        }
        // The node cancels one instrument or all. Its answer to the last request is the firm's.
        for (nth, symbol) in symbols.iter().enumerate() {
            if nth + 1 == symbols.len() && refused.is_none() {
                self.note(Entry::Request(kept.asked(message)));
            }
            self.submit(QuoteRequest::Cancel(*symbol));
        }
        if let Some(refused) = refused {
            self.refuse_quotes(message, &kept, &refused);
        }
    }

    /// Cancels any quotes of the session. The firm gets only their ExecutionReports.
    pub(super) fn cancel_all_quotes(&mut self) {
        if std::mem::take(&mut self.link.has_quoted) {
            self.submit(QuoteRequest::CANCEL_ALL);
        }
    }

    /// The instrument whose quotes an entry means, even if it does not name a present one rightly.
    /// Its SecurityID may be wrong, or the instrument may have been renamed since it was quoted.
    fn meant_by(&self, entry: &Message<'_>, known: &Instruments) -> Option<SymbolId> {
        let quoted = || self.link.quoted_as.get(entry.get(tag::SYMBOL)?).copied();
        present_instrument(entry, known).map(|it| it.notice.symbol).or_else(quoted)
    }

    /// Notes the instruments that a message's names stand for. If a name has passed to another
    /// instrument, the quotes that were sent under it are cancelled: their reports still have it.
    fn follow_names(&mut self, entries: &[(&[u8], Message<'_>)], known: &Instruments) {
        for instrument in entries.iter().filter_map(|(_, entry)| present_instrument(entry, known)) {
            let name = instrument.name.as_bytes();
            let symbol = instrument.notice.symbol;
            if self.link.quoted_as.get(name) != Some(&symbol)
                && let Some(former) = self.link.quoted_as.insert(name.into(), symbol)
                && self.may_quote_as(former, name)
            {
                self.submit(QuoteRequest::Cancel(Some(former)));
            }
        }
    }

    /// False if the session surely has no quote in this instrument that was sent under this name.
    fn may_quote_as(&self, symbol: SymbolId, name: &[u8]) -> bool {
        let live = |side| self.history.fold.orders.live_under(ClOrdId::of_quote(symbol, side));
        let mut quotes = [Side::Buy, Side::Sell].into_iter().filter_map(live);
        self.link.has_mass_quote() || quotes.any(|it| parties::value(&it.echo, tag::SYMBOL) == name)
    }

    /// Marks unread messages as delayed, with one that has only begun to arrive.
    pub(super) fn mark_delayed(&mut self, mut unread: &[u8]) {
        let mut count = 0;
        while let Split::Whole(length) | Split::Garbled(length) = split(unread) {
            unread = &unread[length..];
            count += 1;
        }
        count += u64::from(!unread.is_empty());
        let last = (self.peer.next_in + count).saturating_sub(1);
        self.peer.last_delayed = self.peer.last_delayed.max(last);
    }

    /// True for a MassQuote that is sent again, is marked as delayed, or has crossed a Logout. Only
    /// its SendingTime tells of one that has waited for a new primary in the socket.
    fn is_stale_quote(&self, message: &Message<'_>) -> bool {
        let sent = message.get(tag::SENDING_TIME).and_then(timestamp).unwrap_or_default();
        message.is_yes(tag::POSS_DUP_FLAG)
            || message.is_yes(tag::POSS_RESEND)
            || self.peer.leaving.is_some()
            || message.integer(tag::MSG_SEQ_NUM).is_some_and(|it| it <= self.peer.last_delayed)
            || sent.0.saturating_add_signed(-self.peer.ahead_ns) < self.link.renewed_at.0
    }

    fn submit(&mut self, request: QuoteRequest) {
        self.link.push_for_firm(Request::Quotes(request));
    }

    fn refuse_quotes(&mut self, message: &Message<'_>, kept: &Kept, (code, text): &Refused) {
        let asked = Asked { echo: b"", extra: b"", quotes: b"", ..kept.asked(message) };
        self.note(Entry::Refused(asked, *code as u8, text.as_bytes()));
    }

    fn keep(&self, message: &Message<'_>) -> Kept {
        let mut kept = Kept::default();
        message.put_return_route(&mut kept.route);
        put_extra(self.config.version, message, &mut kept.extra);
        let number = |tag| message.integer(tag).map(|it| it as u8);
        let fields = QuoteFields {
            response_level: number(tag::QUOTE_RESPONSE_LEVEL).unwrap_or(DEFAULT_RESPONSE_LEVEL),
            cancel_type: number(tag::QUOTE_CANCEL_TYPE).unwrap_or(0),
        };
        fields.write(&mut kept.quotes);
        kept
    }

    fn check_kept(message: &Message<'_>, kept: &Kept) -> Result<(), Refused> {
        Self::check_size(message, kept.route.len() + kept.extra.len())
            .map_err(|Refusal(_, text)| (QuoteRefusal::Other, text))
    }

    /// Reads Account (1), and adds it to the fields that a quote's reports repeat.
    fn quoting_account(&self, message: &Message<'_>, kept: &mut Kept) -> Result<Account, Refused> {
        Self::check_kept(message, kept)?;
        let Some(text) = message.get(tag::ACCOUNT) else { return Ok(Account(0)) };
        kept.echo.text(tag::ACCOUNT, text);
        let unknown = || (QuoteRefusal::NotAuthorized, "Unknown account".into());
        self.config.account_of(text).ok_or_else(unknown)
    }

    /// The account and the entries for the node. `kept` gets the fields of all entries.
    fn read_mass_quote(
        &self,
        message: &Message<'_>,
        entries: &[(&[u8], Message<'_>)],
        known: &Instruments,
        kept: &mut Kept,
    ) -> Result<(Account, Vec<QuoteEntry>), Refused> {
        if self.is_stale_quote(message) {
            let text = "The prices are stale: they are sent again, have crossed a Logout, or have \
                        waited for a new primary, for the rate limit or behind a sequence gap";
            return Err((QuoteRefusal::TooLate, text.into()));
        }
        let account = self.quoting_account(message, kept)?;
        let is_long = |it: &Message<'_>| it.value(&it.fields[0]).len() > TEXT_BYTES_MAX;
        if entries.len() > QUOTE_ENTRIES_MAX || entries.iter().any(|(_, entry)| is_long(entry)) {
            let text = format!(
                "A MassQuote may have {QUOTE_ENTRIES_MAX} entries, and a QuoteEntryID (299) \
                 {TEXT_BYTES_MAX} bytes"
            );
            return Err((QuoteRefusal::ExceedsLimit, text));
        }
        for fields in message.fields.chunk_by(|_, next| next.tag != tag::QUOTE_ENTRY_ID) {
            match first_objection(self.config, known, &Message::of(message.bytes, fields)) {
                Some((OrderRejectReason::UnknownSymbol, text)) => {
                    return Err((QuoteRefusal::UnknownSymbol, text));
                }
                Some((_, text)) => return Err((QuoteRefusal::Other, text)),
                None => {}
            }
        }
        let read = |(set_id, entry): &(&[u8], Message<'_>)| {
            let (fields, for_node) = self.read_entry(message, entry, known);
            QuoteEntryFields { set_id, ..fields }.write(&mut kept.quotes);
            for_node
        };
        let mut for_node: Vec<_> = entries.iter().filter_map(read).collect();
        keep_last_sides(&mut for_node);
        Ok((account, for_node))
    }

    /// What the record keeps of an entry, and the entry for the node if its instrument is known.
    fn read_entry<'a>(
        &self,
        message: &Message<'_>,
        entry: &Message<'a>,
        known: &'a Instruments,
    ) -> (QuoteEntryFields<'a>, Option<QuoteEntry>) {
        let instrument = known.named_by(entry);
        let symbol = self.meant_by(entry, known);
        let scale = instrument.map_or(0, |it| it.notice.qty_scale);
        let [bid, offer] = [BID, OFFER].map(|tags| match side_of(message, entry, tags, scale) {
            Ok(QuoteSide::LEFT_OUT) => Ok(QuoteSide::LEFT_OUT),
            _ if instrument.is_none() => Err(QuoteRejectReason::UnknownSymbol),
            _ if self.has_other_currency(entry, instrument) => {
                Err(QuoteRejectReason::InvalidPriceIncrement)
            }
            side => side,
        });
        let refusal = |side: Result<_, QuoteRejectReason>| side.err().map_or(0, |it| it.code());
        let sent_name = entry.get(tag::SYMBOL).unwrap_or(b"[N/A]");
        let fields = QuoteEntryFields {
            set_id: b"",
            id: entry.get(tag::QUOTE_ENTRY_ID).unwrap_or_default(),
            name: instrument.map_or(sent_name, |it| it.name.as_bytes()),
            symbol,
            scale,
            has_sides: (bid != Ok(QuoteSide::LEFT_OUT), offer != Ok(QuoteSide::LEFT_OUT)),
            refusals: (refusal(bid), refusal(offer)),
        };
        let [bid, ask] = [bid, offer].map(|side| side.unwrap_or(QuoteSide::CANCEL));
        let mark = instrument.map_or(SecurityMark::NONE, |it| SecurityMark::of(&it.notice));
        (fields, symbol.map(|symbol| QuoteEntry { bid, ask, symbol, mark }))
    }

    /// True if an entry's Currency (15) contradicts its instrument's.
    fn has_other_currency(&self, entry: &Message<'_>, instrument: Option<&Instrument>) -> bool {
        let own = instrument.map_or("", |it| it.product.contract.currency.as_str());
        entry.get(tag::CURRENCY).is_some_and(|it| !own.is_empty() && own.as_bytes() != it)
            && !self.config.ignored_tags.contains(&tag::CURRENCY)
    }
}
