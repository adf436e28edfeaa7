//! Answers about instruments: definitions, lists and trading status, and news of their changes.

use super::connection::Connected;
use super::instrument_fields::{put_definition, put_list_entry, put_name};
use crate::Instruments;
use crate::codec::{Message, Put, Version, msg_type, tag};
use crate::instruments::Instrument;
use crate::session_state::log_records::Entry;
use gavel_types::{
    AuctionCause, InstrumentNotice, InstrumentStatus, Listing, Price, Product, SymbolId,
    TradingPhase,
};
use std::collections::HashMap;

/// The most instruments in one SecurityList.
const LIST_LENGTH_MAX: usize = 50;

/// As [`LIST_LENGTH_MAX`], if any has a tick table, which can take 1,500 bytes.
const TABLES_LENGTH_MAX: usize = 5;

/// The longest request id that a subscription keeps.
pub(super) const REQUEST_ID_BYTES_MAX: usize = 64;

/// The value of SecurityTradingEvent (1174) for a volatility auction.
const VOLATILITY_INTERRUPTION: u64 = 3;

/// What SecurityTradingStatus (326) tells of an instrument.
type State = (Listing, TradingPhase, AuctionCause);

/// What the firm has subscribed to on this connection.
#[derive(Debug, Default)]
pub(super) struct Subscriptions {
    /// Subscriptions to status: the SecurityStatusReqID, and the state that was last sent.
    status: HashMap<SymbolId, (Box<[u8]>, State)>,
    /// The subscription to the SecurityList: its SecurityReqID, and its instrument (`None`: all).
    list: Option<(Box<[u8]>, Option<SymbolId>)>,
    /// The number of definitions, lists and balances sent.
    answers: u64,
}

pub(super) fn wants_all_definitions(request: &Message<'_>) -> bool {
    matches!(request.code(tag::SECURITY_REQUEST_TYPE), Some(b'3' | b'8'))
        && request.get(tag::SYMBOL).is_none()
}

/// In each method, `prices` are the present ones of the one instrument that a request names.
impl Connected<'_> {
    /// Answers a SecurityDefinitionRequest, for one instrument or for all.
    pub(super) fn on_definition_request(
        &mut self,
        message: &Message<'_>,
        known: &Instruments,
        prices: Option<&InstrumentStatus>,
    ) {
        let version = self.config.version;
        let is_list = wants_all_definitions(message);
        let found: Vec<_> = match is_list {
            true => known.all().collect(),
            false => known.named_by(message).into_iter().collect(),
        };
        let id = message.get(tag::SECURITY_REQ_ID).unwrap_or_default();
        self.count_listed(found.len());
        let response = if is_list && version != Version::Fix44 { 4 } else { 1 };
        let define = |turn: &mut Self, instrument: Option<&Instrument>| {
            let response_id = turn.response_id();
            turn.send(msg_type::SECURITY_DEFINITION, Some(message), |body| {
                body.text(tag::SECURITY_REQ_ID, id).words(tag::SECURITY_RESPONSE_ID, &response_id);
                body.number(tag::SECURITY_RESPONSE_TYPE, instrument.map_or(6, |_| response));
                if version == Version::Fix42 {
                    body.number(tag::TOT_NO_RELATED_SYM, found.len() as u64);
                }
                match instrument {
                    Some(instrument) => put_definition(version, instrument, prices, body),
                    None => body.text(tag::SYMBOL, message.get(tag::SYMBOL).unwrap_or_default()),
                };
            });
        };
        let (last, others) = found.split_last().map_or((None, &[][..]), |it| (Some(*it.0), it.1));
        self.in_parts(|turn| others.iter().for_each(|it| define(turn, Some(it))));
        define(self, last);
    }

    /// SecurityResponseID (322) or CollRptID (908), which differs for each answer.
    pub(super) fn response_id(&mut self) -> String {
        self.peer.subscriptions.answers += 1;
        format!("{}-{}", self.now.utc.0 / 1_000, self.peer.subscriptions.answers)
    }

    /// Answers a SecurityListRequest, for one instrument or all, or ends the subscription.
    pub(super) fn on_list_request(
        &mut self,
        message: &Message<'_>,
        known: &Instruments,
        prices: Option<&InstrumentStatus>,
    ) {
        let id = message.get(tag::SECURITY_REQ_ID).unwrap_or_default();
        let (found, symbol): (Vec<_>, _) =
            match (message.code(tag::SECURITY_LIST_REQUEST_TYPE), known.named_by(message)) {
                _ if message.code(tag::SUBSCRIPTION_REQUEST_TYPE) == Some(b'2') => {
                    self.peer.subscriptions.list = None;
                    return self.note(Entry::Heard);
                }
                _ if id.len() > REQUEST_ID_BYTES_MAX => {
                    return self.list(Some(message), id, Err(1), None);
                }
                (Some(b'4'), _) => (known.all().collect(), None),
                (Some(b'0'), Some(one)) => (vec![one], Some(one.notice.symbol)),
                (Some(b'0'), None) => return self.list(Some(message), id, Err(2), None),
                _ => return self.list(Some(message), id, Err(1), None),
            };
        if message.code(tag::SUBSCRIPTION_REQUEST_TYPE) == Some(b'1') {
            self.peer.subscriptions.list = Some((id.into(), symbol));
        }
        self.count_listed(found.len());
        let has_tables = found.iter().any(|it| !it.product.ticks.rows().is_empty());
        let mut parts = found.chunks(if has_tables { TABLES_LENGTH_MAX } else { LIST_LENGTH_MAX });
        let Some(last) = parts.next_back() else {
            return self.list(Some(message), id, Err(2), None);
        };
        self.in_parts(|turn| {
            parts.for_each(|part| {
                turn.list(Some(message), id, Ok((part, found.len(), false)), None)
            });
        });
        self.list(Some(message), id, Ok((last, found.len(), true)), prices);
    }

    /// Sends a SecurityList. `content` has this message's instruments, the length of the whole list
    /// and whether this is its last part; or as an error, the SecurityRequestResult (560).
    fn list(
        &mut self,
        to: Option<&Message<'_>>,
        id: &[u8],
        content: Result<(&[&Instrument], usize, bool), u64>,
        prices: Option<&InstrumentStatus>,
    ) {
        let version = self.config.version;
        let response_id = self.response_id();
        self.send(msg_type::SECURITY_LIST, to, |body| {
            body.text(tag::SECURITY_REQ_ID, id)
                .words(tag::SECURITY_RESPONSE_ID, &response_id)
                .number(tag::SECURITY_REQUEST_RESULT, content.err().unwrap_or(0));
            let Ok((part, total, is_last)) = content else { return };
            body.number(tag::TOT_NO_RELATED_SYM, total as u64)
                .flag(tag::LAST_FRAGMENT, is_last)
                .number(tag::NO_RELATED_SYM, part.len() as u64);
            part.iter().for_each(|instrument| put_list_entry(version, instrument, prices, body));
        });
    }

    /// Answers a SecurityStatusRequest, and begins or ends a subscription if it asks for that.
    pub(super) fn on_status_request(
        &mut self,
        message: &Message<'_>,
        known: &Instruments,
        prices: Option<&InstrumentStatus>,
    ) {
        let id = message.get(tag::SECURITY_STATUS_REQ_ID).unwrap_or_default();
        let Some(instrument) = known.named_by(message) else {
            return self.send(msg_type::SECURITY_STATUS, Some(message), |body| {
                body.text(tag::SECURITY_STATUS_REQ_ID, id)
                    .text(tag::SYMBOL, message.get(tag::SYMBOL).unwrap_or(b"[N/A]"))
                    .number(tag::SECURITY_TRADING_STATUS, 20);
            });
        };
        let InstrumentNotice { symbol, phase, listing, .. } = instrument.notice;
        let mut state = (listing, phase, instrument.cause);
        let subscriptions = &mut self.peer.subscriptions.status;
        match message.code(tag::SUBSCRIPTION_REQUEST_TYPE) {
            Some(b'1') if id.len() > REQUEST_ID_BYTES_MAX => {
                return self
                    .reject(message, crate::codec::Reason::Value.at(tag::SECURITY_STATUS_REQ_ID));
            }
            Some(b'1') => _ = subscriptions.insert(symbol, (id.into(), state)),
            Some(b'2') => {
                subscriptions.remove(&symbol);
                return self.note(Entry::Heard);
            }
            // A subscription keeps to the gateway's own list, because its changes come from there.
            _ => state = prices.map_or(state, |it| (listing, it.phase, it.cause)),
        }
        self.security_status(Some(message), id, instrument, state, prices);
    }

    fn security_status(
        &mut self,
        to: Option<&Message<'_>>,
        id: &[u8],
        instrument: &Instrument,
        state: State,
        prices: Option<&InstrumentStatus>,
    ) {
        // FIX 4.2 lacks statuses for pre-open and auctions, so they get Price Indication (5). No
        // version has one for a volatility auction, which gets Trading Range Indication (6).
        let (status, old_status, text) = match state {
            (Listing::Delisted, ..) => (19, 19, "Delisted"),
            (Listing::Suspended, ..) => (2, 2, "Suspended"),
            (_, TradingPhase::Halt, _) => (2, 2, "Halt"),
            (_, TradingPhase::Continuous, _) => (17, 17, "Continuous"),
            (_, TradingPhase::Closed, _) => (18, 18, "Closed"),
            (_, TradingPhase::ClosingAuction, AuctionCause::Volatility) => (6, 6, "ClosingAuction"),
            (.., AuctionCause::Volatility) => (6, 6, "VolatilityAuction"),
            (_, TradingPhase::PreOpen, _) => (21, 5, "PreOpen"),
            (_, TradingPhase::OpeningAuction, _) => (22, 5, "OpeningAuction"),
            (_, TradingPhase::ClosingAuction, _) => (5, 5, "ClosingAuction"),
        };
        let version = self.config.version;
        let is_old = version == Version::Fix42;
        let time = self.now.utc;
        let prices = prices.into_iter().flat_map(|it| {
            [(tag::HIGH_PX, it.band_high), (tag::LOW_PX, it.band_low), (tag::LAST_PX, it.last)]
        });
        self.send(msg_type::SECURITY_STATUS, to, |body| {
            put_name(instrument, body.text(tag::SECURITY_STATUS_REQ_ID, id))
                .flag(tag::UNSOLICITED_INDICATOR, to.is_none());
            body.number(tag::SECURITY_TRADING_STATUS, if is_old { old_status } else { status });
            if version == Version::Fixt11 && status == 6 {
                body.number(tag::SECURITY_TRADING_EVENT, VOLATILITY_INTERRUPTION);
            }
            for (tag, price) in prices.filter(|it| it.1 != Price::NULL) {
                body.price(tag, price);
            }
            body.time(tag::TRANSACT_TIME, time).words(tag::TEXT, if is_old { "" } else { text });
        });
    }

    pub(super) fn on_instrument(
        &mut self,
        notice: &InstrumentNotice,
        prices: Option<&InstrumentStatus>,
        known: &Instruments,
    ) {
        let Subscriptions { status, list, .. } = &mut self.peer.subscriptions;
        let list = list.clone().filter(|(_, only)| only.is_none_or(|it| it == notice.symbol));
        let cause = prices.map_or(AuctionCause::None, |it| it.cause);
        let state = (notice.listing, notice.phase, cause);
        let status = status.get_mut(&notice.symbol).and_then(|(id, sent)| {
            let is_volatile = |it: State| (it.0, it.1, it.2 == AuctionCause::Volatility);
            (is_volatile(std::mem::replace(sent, state)) != is_volatile(state)).then(|| id.clone())
        });
        if let Some((id, _)) = list {
            let product = known.by_id(notice.symbol).map(|it| it.product).unwrap_or_default();
            self.list(None, &id, Ok((&[&Instrument::new(*notice, &product)], 1, true)), None);
        }
        if let Some(id) = status {
            let instrument = Instrument::new(*notice, &Product::default());
            self.security_status(None, &id, &instrument, state, prices);
        }
    }
}
