//! Reads a MarketDataRequest.
//!
//! Limits: [`ID_BYTES_MAX`].

use super::book::Extent;
use crate::Instruments;
use crate::codec::{Message, tag};
use crate::instruments::Instrument;
use gavel_types::Listing;

/// The longest MDReqID.
const ID_BYTES_MAX: usize = 64;

/// The content of a MarketDataRequestReject: MDReqRejReason (281), if FIX has one, and the text.
#[derive(Clone, Debug)]
pub(crate) struct Rejection(pub(crate) Option<u8>, pub(crate) String);

impl Rejection {
    pub(crate) const UNKNOWN_SYMBOL: Option<u8> = Some(b'0');
    pub(crate) const DUPLICATE_ID: Option<u8> = Some(b'1');
    pub(crate) const BANDWIDTH: Option<u8> = Some(b'2');
    const DEPTH: Option<u8> = Some(b'5');
    const UPDATE_TYPE: Option<u8> = Some(b'6');
    const AGGREGATION: Option<u8> = Some(b'7');
    const ENTRY_TYPE: Option<u8> = Some(b'8');
}

/// What a request asks for, of each of its instruments.
#[derive(Debug)]
pub(crate) struct Terms {
    pub(crate) id: Box<[u8]>,
    /// The header fields that route the answers.
    pub(crate) route: Vec<u8>,
    pub(crate) is_subscription: bool,
    pub(super) is_incremental: bool,
    pub(super) extent: Extent,
    pub(super) has_trades: bool,
}

impl Terms {
    pub(crate) fn of(message: &Message<'_>) -> Result<Self, Rejection> {
        let reject = |reason, text: &str| Err(Rejection(reason, text.into()));
        let id = message.get(tag::MD_REQ_ID).unwrap_or_default();
        if id.len() > ID_BYTES_MAX {
            return reject(None, &format!("MDReqID (262) is longer than {ID_BYTES_MAX} bytes"));
        }
        let depth = match message.integer(tag::MARKET_DEPTH) {
            Some(0) => usize::MAX,
            Some(depth) => depth as usize,
            None => return reject(Rejection::DEPTH, "MarketDepth (264) must be 0 or more"),
        };
        let is_incremental = match message.get(tag::MD_UPDATE_TYPE) {
            None | Some(b"0") => false,
            Some(b"1") => true,
            Some(_) => return reject(Rejection::UPDATE_TYPE, "MDUpdateType (265) must be 0 or 1"),
        };
        if message.get(tag::AGGREGATED_BOOK) == Some(b"N") {
            return reject(Rejection::AGGREGATION, "Only price levels are sent: set 266=Y");
        }
        let types = message.fields.iter().filter(|it| it.tag == tag::MD_ENTRY_TYPE);
        let types: Vec<_> = types.map(|field| message.value(field)).collect();
        if types.is_empty() || types.iter().any(|it| !matches!(it, [b'0'..=b'2'])) {
            let text = "MDEntryType (269) must be 0 (bid), 1 (offer) or 2 (trade)";
            return reject(Rejection::ENTRY_TYPE, text);
        }
        let [has_bids, has_offers, has_trades] =
            [b"0", b"1", b"2"].map(|it| types.contains(&&it[..]));
        let mut route = Vec::new();
        message.put_return_route(&mut route);
        Ok(Self {
            id: id.into(),
            route,
            is_subscription: message.code(tag::SUBSCRIPTION_REQUEST_TYPE) == Some(b'1'),
            is_incremental,
            extent: Extent { sides: [has_bids, has_offers], depth },
            has_trades,
        })
    }
}

/// The instruments of a request, each once.
pub(crate) fn instruments_of<'a>(
    message: &Message<'_>,
    known: &'a Instruments,
) -> Result<Vec<&'a Instrument>, Rejection> {
    let mut all = Vec::<&Instrument>::new();
    for fields in message.fields.chunk_by(|_, next| next.tag != tag::SYMBOL).skip(1) {
        let found = known.named_by(&Message::of(message.bytes, fields));
        let Some(found) = found.filter(|it| it.notice.listing != Listing::Delisted) else {
            let name = String::from_utf8_lossy(message.value(&fields[0]));
            return Err(Rejection(Rejection::UNKNOWN_SYMBOL, format!("{name} is not listed")));
        };
        if all.iter().all(|it| it.notice.symbol != found.notice.symbol) {
            all.push(found);
        }
    }
    if all.is_empty() {
        let text = "NoRelatedSym (146) must name an instrument";
        return Err(Rejection(Rejection::UNKNOWN_SYMBOL, text.into()));
    }
    Ok(all)
}
