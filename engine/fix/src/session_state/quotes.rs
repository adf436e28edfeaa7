//! What the log keeps of a MassQuote or a QuoteCancel, and the messages that answer them.

use super::log_records::{Asked, Item, Outgoing, Terms, item_of};
use super::{Class, Fold, put_news, reason_codes};
use crate::codec::{Put, Version, msg_type, tag};
use crate::{Config, Report};
use gavel_types::{
    MassActionResponse, MassQuoteAck, OrdType, OrderRejectReason, ProtectionReport,
    QuoteRejectReason, Side, Stamp, SymbolId, TimeInForce,
};

/// The values of QuoteStatus (297), apart from those that repeat a QuoteCancelType.
const ACCEPTED: u64 = 0;
const REJECTED: u64 = 5;

const TOO_LATE_TEXT: &str = "The prices are stale after a change of the venue's primary. All quotes \
    are cancelled";

/// The values of QuoteRejectReason (300) and QuoteEntryRejectReason (368).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum QuoteRefusal {
    UnknownSymbol = 1,
    Closed = 2,
    ExceedsLimit = 3,
    TooLate = 4,
    Spread = 7,
    Price = 8,
    NotAuthorized = 9,
    Other = 99,
}

impl QuoteRefusal {
    fn of(reason: QuoteRejectReason) -> Self {
        use QuoteRejectReason as Why;
        match reason {
            Why::UnknownSymbol => Self::UnknownSymbol,
            Why::ExchangeClosed => Self::Closed,
            Why::Crossed => Self::Spread,
            Why::PriceExceedsBand
            | Why::InvalidPriceIncrement
            | Why::PostOnly
            | Why::RiskCollar => Self::Price,
            Why::Killed => Self::NotAuthorized,
            Why::IncorrectQuantity | Why::DuplicateOrder | Why::RiskDuplicate => Self::Other,
            _ => Self::ExceedsLimit,
        }
    }
}

/// The code of a [`QuoteRefusal`] in a version. FIX 4.2 has none for Other.
fn code_in(version: Version, code: u8) -> u64 {
    let is_lacking = version == Version::Fix42 && code == QuoteRefusal::Other as u8;
    if is_lacking { QuoteRefusal::ExceedsLimit as u64 } else { code.into() }
}

/// The fields of a whole MassQuote or QuoteCancel that decide its answer.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct QuoteFields {
    /// QuoteResponseLevel (301), as a number.
    pub(crate) response_level: u8,
    /// QuoteCancelType (298), as a number; 0 in a MassQuote.
    pub(crate) cancel_type: u8,
}
item_of!(QuoteFields: response_level cancel_type);

/// One entry of a MassQuote.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct QuoteEntryFields<'a> {
    /// QuoteSetID (302); empty if it is that of the entry before.
    pub(crate) set_id: &'a [u8],
    /// QuoteEntryID (299).
    pub(crate) id: &'a [u8],
    /// Symbol (55).
    pub(crate) name: &'a [u8],
    /// `None` for an unknown instrument, whose entry the node does not get.
    pub(crate) symbol: Option<SymbolId>,
    pub(crate) scale: u8,
    /// Whether the entry has a bid, and an offer.
    pub(crate) has_sides: (bool, bool),
    /// The [`QuoteRejectReason`] for which the gateway itself refuses the bid, and the offer.
    pub(crate) refusals: (u8, u8),
}
item_of!(QuoteEntryFields<'a>: set_id id name symbol scale has_sides refusals);

/// Decodes [`Asked::quotes`].
fn fields_of<'a>(asked: &Asked<'a>) -> (QuoteFields, impl Iterator<Item = QuoteEntryFields<'a>>) {
    let mut rest = asked.quotes;
    let fields = QuoteFields::read(&mut rest).unwrap_or_default();
    (fields, std::iter::from_fn(move || QuoteEntryFields::read(&mut rest)))
}

/// The order that one side of a mass quote stands for. `echo` gets the fields that it repeats.
pub(super) fn order_of_side<'a>(
    asked: &Asked<'a>,
    (symbol, side): (SymbolId, Side),
    echo: &'a mut Vec<u8>,
) -> Option<Asked<'a>> {
    let has_side = |(bid, offer)| if side == Side::Buy { bid } else { offer };
    let entries = fields_of(asked).1;
    let entry = entries.filter(|it| it.symbol == Some(symbol) && has_side(it.has_sides)).last()?;
    echo.clear();
    echo.extend_from_slice(asked.echo);
    echo.text(tag::SYMBOL, entry.name);
    let ord_type = OrdType::Limit.code();
    let terms = Terms { ord_type, time_in_force: TimeInForce::Day.code(), ..Terms::default() };
    Some(Asked {
        cl_ord_id: entry.id,
        echo,
        side: side.code(),
        scale: entry.scale,
        terms,
        ..*asked
    })
}

/// An entry with a refused side.
struct RefusedEntry<'a> {
    fields: QuoteEntryFields<'a>,
    /// The reasons of the bid and the offer.
    reasons: [QuoteRejectReason; 2],
}

/// Joins the gateway's refusals and the node's. Each entry gets the id of its set.
fn refused_entries<'a>(asked: &Asked<'a>, ack: &MassQuoteAck) -> Vec<RefusedEntry<'a>> {
    const NONE: QuoteRejectReason = QuoteRejectReason::None;
    let mut of_node = ack.reasons.iter();
    let mut set_id: &[u8] = b"";
    let mut refused = Vec::new();
    for entry in fields_of(asked).1 {
        set_id = if entry.set_id.is_empty() { set_id } else { entry.set_id };
        let mut reasons = entry.symbol.and_then(|_| of_node.next().copied()).unwrap_or([NONE; 2]);
        for (reason, own) in reasons.iter_mut().zip(<[u8; 2]>::from(entry.refusals)) {
            *reason = QuoteRejectReason::from_code(own).filter(|it| *it != NONE).unwrap_or(*reason);
        }
        if reasons != [NONE; 2] {
            refused.push(RefusedEntry { fields: QuoteEntryFields { set_id, ..entry }, reasons });
        }
    }
    refused
}

/// Names each refused side, which the acknowledgement's groups cannot. A reason that is that of the
/// side before is not repeated.
fn describe(refused: &[RefusedEntry<'_>]) -> Vec<u8> {
    let mut text = Vec::new();
    let mut last = QuoteRejectReason::None;
    for RefusedEntry { fields, reasons } in refused {
        let sides = reasons.iter().zip([" bid", " offer"]);
        for (&reason, side) in sides.filter(|it| *it.0 != QuoteRejectReason::None) {
            text.extend_from_slice(if text.is_empty() { b"" } else { b", " });
            text.extend_from_slice(&[fields.id, side.as_bytes()].concat());
            if std::mem::replace(&mut last, reason) != reason {
                text.extend_from_slice(format!(" ({})", reason_text(reason)).as_bytes());
            }
        }
    }
    text
}

fn reason_text(reason: QuoteRejectReason) -> &'static str {
    match reason {
        QuoteRejectReason::Crossed => "The bid is not below the offer",
        QuoteRejectReason::ProtectionTripped => reason_codes::PROTECTION,
        _ => reason_codes::order_rejected(reason.code()),
    }
}

fn put_groups(version: Version, refused: &[RefusedEntry<'_>], out: &mut Vec<u8>) {
    let sets = || refused.chunk_by(|a, b| a.fields.set_id == b.fields.set_id);
    out.number(tag::NO_QUOTE_SETS, sets().count() as u64);
    for set in sets() {
        out.text(tag::QUOTE_SET_ID, set[0].fields.set_id)
            .number(tag::TOT_NO_QUOTE_ENTRIES, set.len() as u64)
            .number(tag::NO_QUOTE_ENTRIES, set.len() as u64);
        for RefusedEntry { fields, reasons: [bid, offer] } in set {
            let first = if *bid == QuoteRejectReason::None { offer } else { bid };
            let code = code_in(version, QuoteRefusal::of(*first) as u8);
            out.text(tag::QUOTE_ENTRY_ID, fields.id)
                .text(tag::SYMBOL, fields.name)
                .number(tag::QUOTE_ENTRY_REJECT_REASON, code);
        }
    }
}

fn trip_text(trip: u32) -> String {
    format!("{}. To reset it, quote with QuoteReqID (131) RESET-{trip}", reason_codes::PROTECTION)
}

impl Fold {
    /// Answers a MassQuote or a QuoteCancel with the node's answer to it.
    pub(super) fn answer_quotes(
        &mut self,
        config: &Config,
        stamp: Stamp,
        asked: &Asked<'_>,
        report: &Report,
    ) {
        let (code, text) = match report {
            Report::MassQuoteAck(ack) => {
                let refused = refused_entries(asked, ack);
                let mut reasons = refused.iter().flat_map(|it| it.reasons);
                if !reasons.any(|it| it == QuoteRejectReason::ProtectionTripped) {
                    return self.acknowledge(config, stamp, asked, ACCEPTED, &refused);
                }
                (QuoteRefusal::ExceedsLimit, trip_text(ack.trip))
            }
            Report::BusinessReject(reject) => match reason_codes::business_rejected(reject) {
                (reason_codes::UNKNOWN_ACCOUNT, text) => (QuoteRefusal::NotAuthorized, text),
                (code, text) if code == OrderRejectReason::UnknownSymbol.code() => {
                    (QuoteRefusal::UnknownSymbol, text)
                }
                (_, text) => (QuoteRefusal::Other, text),
            },
            _ if asked.kind == msg_type::MASS_QUOTE => {
                (QuoteRefusal::TooLate, TOO_LATE_TEXT.into())
            }
            Report::MassAction(it) if it.response == MassActionResponse::Completed => {
                let status = fields_of(asked).0.cancel_type.into();
                return self.acknowledge(config, stamp, asked, status, &[]);
            }
            _ => (QuoteRefusal::UnknownSymbol, "Unknown symbol".into()),
        };
        self.refuse_quotes(config, stamp, asked, code as u8, text.as_bytes());
    }

    /// Rejects a whole message, whatever its QuoteResponseLevel. `code` is a [`QuoteRefusal`].
    pub(super) fn refuse_quotes(
        &mut self,
        config: &Config,
        stamp: Stamp,
        asked: &Asked<'_>,
        code: u8,
        text: &[u8],
    ) {
        self.begin_ack(asked, REJECTED)
            .number(tag::QUOTE_REJECT_REASON, code_in(config.version, code))
            .text(tag::TEXT, text);
        self.store_ack(stamp, asked);
    }

    fn acknowledge(
        &mut self,
        config: &Config,
        stamp: Stamp,
        asked: &Asked<'_>,
        status: u64,
        refused: &[RefusedEntry<'_>],
    ) {
        let level = fields_of(asked).0.response_level;
        if level == 0 || level == 1 && refused.is_empty() {
            return;
        }
        let body = self.begin_ack(asked, status);
        if !refused.is_empty() {
            put_groups(config.version, refused, body.text(tag::TEXT, &describe(refused)));
        }
        self.store_ack(stamp, asked);
    }

    fn begin_ack(&mut self, asked: &Asked<'_>, status: u64) -> &mut Vec<u8> {
        self.body.clear();
        self.body.text(tag::QUOTE_ID, asked.cl_ord_id).number(tag::QUOTE_STATUS, status)
    }

    fn store_ack(&mut self, stamp: Stamp, asked: &Asked<'_>) {
        let ack = Outgoing { kind: msg_type::MASS_QUOTE_ACK, route: asked.route, body: &self.body };
        self.store.push(stamp.time, Class::Answer, ack);
    }

    /// Sends a News message for the report of a trip, which answers no request.
    pub(super) fn tell_of_trip(
        &mut self,
        config: &Config,
        stamp: Stamp,
        report: &ProtectionReport,
    ) {
        if report.request_id == 0 {
            self.body.clear();
            let account = config.name_of(report.account);
            let text = format!("Account {account}: {}", trip_text(report.trip));
            let body = put_news(&text, &mut self.body);
            let news = Outgoing { kind: msg_type::NEWS, route: b"", body };
            self.store.push(stamp.time, Class::Report, news);
        }
    }
}
