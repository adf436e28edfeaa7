//! Answers about instruments: definitions, lists and trading status, and news of their changes.

use super::connection::Connected;
use super::instrument_fields::{put_definition, put_list_entry, put_name};
use crate::Instruments;
use crate::codec::{Message, Put, Version, msg_type, tag};
use crate::instruments::Instrument;
use crate::session_state::log_records::Entry;
use gavel_types::{InstrumentNotice, Listing, Product, SymbolId, TradingPhase};
use std::collections::HashMap;

/// The most instruments in one SecurityList.
const LIST_LENGTH_MAX: usize = 50;

/// As [`LIST_LENGTH_MAX`], if any has a tick table, which can take 1,500 bytes.
const TABLES_LENGTH_MAX: usize = 5;

/// The longest request id that a subscription keeps.
pub(super) const REQUEST_ID_BYTES_MAX: usize = 64;

/// What the firm has subscribed to on this connection.
#[derive(Debug, Default)]
pub(super) struct Subscriptions {
    /// Subscriptions to status: the SecurityStatusReqID, and the phase and listing last sent.
    status: HashMap<SymbolId, (Box<[u8]>, TradingPhase, Listing)>,
    /// The subscription to the SecurityList: its SecurityReqID, and its instrument (`None`: all).
    list: Option<(Box<[u8]>, Option<SymbolId>)>,
    /// The number of definitions, lists and balances sent.
    answers: u64,
}

impl Connected<'_> {
    /// Answers a SecurityDefinitionRequest, for one instrument or for all.
    pub(super) fn on_definition_request(&mut self, message: &Message<'_>, known: &Instruments) {
        let version = self.config.version;
        let is_list = matches!(message.code(tag::SECURITY_REQUEST_TYPE), Some(b'3' | b'8'))
            && message.get(tag::SYMBOL).is_none();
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
                    Some(instrument) => put_definition(version, instrument, body),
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
    pub(super) fn on_list_request(&mut self, message: &Message<'_>, known: &Instruments) {
        let id = message.get(tag::SECURITY_REQ_ID).unwrap_or_default();
        let (found, symbol): (Vec<_>, _) =
            match (message.code(tag::SECURITY_LIST_REQUEST_TYPE), known.named_by(message)) {
                _ if message.code(tag::SUBSCRIPTION_REQUEST_TYPE) == Some(b'2') => {
                    self.peer.subscriptions.list = None;
                    return self.note(Entry::Heard);
                }
                _ if id.len() > REQUEST_ID_BYTES_MAX => {
                    return self.list(Some(message), id, Err(1));
                }
                (Some(b'4'), _) => (known.all().collect(), None),
                (Some(b'0'), Some(one)) => (vec![one], Some(one.notice.symbol)),
                (Some(b'0'), None) => return self.list(Some(message), id, Err(2)),
                _ => return self.list(Some(message), id, Err(1)),
            };
        if message.code(tag::SUBSCRIPTION_REQUEST_TYPE) == Some(b'1') {
            self.peer.subscriptions.list = Some((id.into(), symbol));
        }
        self.count_listed(found.len());
        let has_tables = found.iter().any(|it| !it.product.ticks.rows().is_empty());
        let mut parts = found.chunks(if has_tables { TABLES_LENGTH_MAX } else { LIST_LENGTH_MAX });
        let Some(last) = parts.next_back() else { return self.list(Some(message), id, Err(2)) };
        self.in_parts(|turn| {
            parts.for_each(|part| turn.list(Some(message), id, Ok((part, found.len(), false))));
        });
        self.list(Some(message), id, Ok((last, found.len(), true)));
    }

    /// Sends a SecurityList. `content` has this message's instruments, the length of the whole list
    /// and whether this is its last part; or as an error, the SecurityRequestResult (560).
    fn list(
        &mut self,
        to: Option<&Message<'_>>,
        id: &[u8],
        content: Result<(&[&Instrument], usize, bool), u64>,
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
            part.iter().for_each(|instrument| put_list_entry(version, instrument, body));
        });
    }

    /// Answers a SecurityStatusRequest, and begins or ends a subscription if it asks for that.
    pub(super) fn on_status_request(&mut self, message: &Message<'_>, known: &Instruments) {
        let id = message.get(tag::SECURITY_STATUS_REQ_ID).unwrap_or_default();
        let Some(instrument) = known.named_by(message) else {
            return self.send(msg_type::SECURITY_STATUS, Some(message), |body| {
                body.text(tag::SECURITY_STATUS_REQ_ID, id)
                    .text(tag::SYMBOL, message.get(tag::SYMBOL).unwrap_or(b"[N/A]"))
                    .number(tag::SECURITY_TRADING_STATUS, 20);
            });
        };
        let InstrumentNotice { symbol, phase, listing, .. } = instrument.notice;
        let subscriptions = &mut self.peer.subscriptions.status;
        match message.code(tag::SUBSCRIPTION_REQUEST_TYPE) {
            Some(b'1') if id.len() > REQUEST_ID_BYTES_MAX => {
                return self
                    .reject(message, crate::codec::Reason::Value.at(tag::SECURITY_STATUS_REQ_ID));
            }
            Some(b'1') => _ = subscriptions.insert(symbol, (id.into(), phase, listing)),
            Some(b'2') => {
                subscriptions.remove(&symbol);
                return self.note(Entry::Heard);
            }
            _ => {}
        }
        self.security_status(Some(message), id, instrument);
    }

    fn security_status(&mut self, to: Option<&Message<'_>>, id: &[u8], instrument: &Instrument) {
        // FIX 4.2 lacks statuses for pre-open and auctions, so they get Price Indication (5).
        let (status, old_status, text) = match (instrument.notice.listing, instrument.notice.phase)
        {
            (Listing::Delisted, _) => (19, 19, "Delisted"),
            (Listing::Suspended, _) => (2, 2, "Suspended"),
            (_, TradingPhase::Halt) => (2, 2, "Halt"),
            (_, TradingPhase::Continuous) => (17, 17, "Continuous"),
            (_, TradingPhase::Closed) => (18, 18, "Closed"),
            (_, TradingPhase::PreOpen) => (21, 5, "PreOpen"),
            (_, TradingPhase::OpeningAuction) => (22, 5, "OpeningAuction"),
            (_, TradingPhase::ClosingAuction) => (5, 5, "ClosingAuction"),
        };
        let is_old = self.config.version == Version::Fix42;
        let time = self.now.utc;
        self.send(msg_type::SECURITY_STATUS, to, |body| {
            put_name(instrument, body.text(tag::SECURITY_STATUS_REQ_ID, id))
                .flag(tag::UNSOLICITED_INDICATOR, to.is_none());
            body.number(tag::SECURITY_TRADING_STATUS, if is_old { old_status } else { status })
                .time(tag::TRANSACT_TIME, time);
            body.words(tag::TEXT, if is_old { "" } else { text });
        });
    }

    pub(super) fn on_instrument(&mut self, notice: &InstrumentNotice, known: &Instruments) {
        let Subscriptions { status, list, .. } = &mut self.peer.subscriptions;
        let list = list.clone().filter(|(_, only)| only.is_none_or(|it| it == notice.symbol));
        let status = status.get_mut(&notice.symbol).and_then(|(id, phase, listing)| {
            let has_changed = (*phase, *listing) != (notice.phase, notice.listing);
            *phase = notice.phase;
            *listing = notice.listing;
            has_changed.then(|| id.clone())
        });
        if let Some((id, _)) = list {
            let product = known.by_id(notice.symbol).map(|it| it.product).unwrap_or_default();
            self.list(None, &id, Ok((&[&Instrument::new(*notice, &product)], 1, true)));
        }
        if let Some(id) = status {
            self.security_status(None, &id, &Instrument::new(*notice, &Product::default()));
        }
    }
}
