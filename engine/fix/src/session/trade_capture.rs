//! Answers a TradeCaptureReportRequest with the fills that the firm has had today, in any session.
//!
//! Invariants: a fill takes no MsgSeqNum until the connection logs its message. The node decides
//! which fills a session may see. A list that may lack fills never ends as a success.
//! Limits: one request at a time, at the pace of lists (order_status.rs).

use super::Session;
use super::connection::Connected;
use super::instrument_requests::REQUEST_ID_BYTES_MAX;
use super::unsupported_fields::unhonoured;
use crate::codec::parties::CUSTOMER_ACCOUNT;
use crate::codec::{Message, Put, Reason, Version, msg_type, tag, time_text};
use crate::session_state::log_records::Entry;
use crate::session_state::name_in;
use crate::{FillsItem, Instruments, Now};
use gavel_types::{Account, PastFill, SymbolId};

/// The values of TradeRequestResult (749) in a refusal.
const UNKNOWN_INSTRUMENT: u64 = 1;
const INVALID_PARTIES: u64 = 3;
const INVALID_TRANSPORT_TYPE: u64 = 4;
const INVALID_DESTINATION: u64 = 5;
const TYPE_NOT_SUPPORTED: u64 = 8;
const OTHER: u64 = 99;

const INCOMPLETE_TEXT: &str = "Fills may be missing: ask again, or ask the venue for its export";

/// A TradeRequestResult and a text.
type Refusal = (u64, String);

#[derive(Debug, Default)]
pub(super) struct TradeRequest {
    id: Vec<u8>,
    /// TradeRequestType (569).
    kind: u8,
    route: Vec<u8>,
    criteria: Criteria,
    is_asked: bool,
    count: u64,
}

/// The values that a fill must have. The ids are `Some(0)` if the firm's are no numbers.
#[derive(Debug, Default)]
struct Criteria {
    symbol: Option<SymbolId>,
    account: Option<Account>,
    side: Option<u8>,
    /// OrderID, ExecID and TrdMatchID.
    ids: [Option<u64>; 3],
}

impl Criteria {
    fn are_met_by(&self, fill: &PastFill) -> bool {
        let ids = [fill.order_id.0, fill.exec_id.0, fill.trd_match_id.0];
        self.symbol.is_none_or(|it| it == fill.symbol)
            && self.account.is_none_or(|it| it == fill.account)
            && self.side.is_none_or(|it| it == fill.side.code())
            && self.ids.iter().zip(ids).all(|(wanted, id)| wanted.is_none_or(|it| it == id))
    }
}

impl Session {
    /// True, once for each request of the firm, if the caller must ask the node for the fills.
    pub fn take_fills_query(&mut self, now: Now) -> bool {
        let request = self.turn(now).and_then(|turn| turn.peer.trade_request.as_mut());
        request.is_some_and(|it| !std::mem::replace(&mut it.is_asked, true))
    }

    pub(crate) fn awaits_fills(&self) -> bool {
        self.peer().is_some_and(|peer| peer.trade_request.is_some())
    }

    /// Takes the node's list from `next`, as far as the log and the firm keep up.
    pub fn on_fills(
        &mut self,
        now: Now,
        known: &Instruments,
        mut next: impl FnMut() -> Option<FillsItem>,
    ) {
        let Some(mut turn) = self.turn(now) else { return };
        let Some(mut request) = turn.peer.trade_request.take_if(|it| it.is_asked) else { return };
        while turn.has_room_for_lists() && !turn.has_listed_enough() {
            match next() {
                Some(FillsItem::Fill(fill)) if request.criteria.are_met_by(&fill) => {
                    request.count += 1;
                    turn.send_fill(&request, &fill, known);
                }
                Some(FillsItem::Fill(_)) => {}
                Some(FillsItem::End(end)) => {
                    let refusal = end.has_gap.then(|| (OTHER, INCOMPLETE_TEXT.into()));
                    return turn.end_trade_request(&request, refusal);
                }
                None => break,
            }
        }
        turn.peer.trade_request = Some(request);
    }
}

impl Connected<'_> {
    pub(super) fn on_trade_request(&mut self, message: &Message<'_>, known: &Instruments) {
        let id = message.get(tag::TRADE_REQUEST_ID).unwrap_or_default().to_vec();
        if id.len() > REQUEST_ID_BYTES_MAX {
            return self.reject(message, Reason::Value.at(tag::TRADE_REQUEST_ID));
        }
        let kind = message.code(tag::TRADE_REQUEST_TYPE).unwrap_or(b'0');
        let mut request = TradeRequest { id, kind, ..TradeRequest::default() };
        message.put_return_route(&mut request.route);
        match self.check_trade_request(message).and_then(|()| self.criteria(message, known)) {
            Ok(criteria) => {
                self.peer.trade_request = Some(TradeRequest { criteria, ..request });
                self.note(Entry::Heard);
            }
            Err(refusal) => self.end_trade_request(&request, Some(refusal)),
        }
    }

    fn check_trade_request(&self, message: &Message<'_>) -> Result<(), Refusal> {
        let (result, text) = if message.code(tag::TRADE_REQUEST_TYPE) > Some(b'1') {
            (TYPE_NOT_SUPPORTED, "TradeRequestType (569) must be 0 or 1")
        } else if message.code(tag::SUBSCRIPTION_REQUEST_TYPE) > Some(b'0') {
            (TYPE_NOT_SUPPORTED, "SubscriptionRequestType (263) must be 0: use a drop copy")
        } else if message.code(tag::RESPONSE_TRANSPORT_TYPE) == Some(b'1') {
            (INVALID_TRANSPORT_TYPE, "ResponseTransportType (725) must be 0")
        } else if message.get(tag::RESPONSE_DESTINATION).is_some() {
            (INVALID_DESTINATION, "ResponseDestination (726) is not supported")
        } else if message.code(tag::SIDE) > Some(b'2') {
            (OTHER, "Side (54) must be 1 or 2 here; 2 covers short sales")
        } else if self.peer.trade_request.is_some() {
            (OTHER, "The answer to an earlier request is unfinished")
        } else {
            return Ok(());
        };
        Err((result, text.into()))
    }

    fn criteria(&self, message: &Message<'_>, known: &Instruments) -> Result<Criteria, Refusal> {
        if let Some((_, text)) = unhonoured(self.config, known, message) {
            return Err((UNKNOWN_INSTRUMENT, text));
        }
        let name = message.get(tag::SYMBOL).filter(|it| *it != b"[N/A]");
        let symbol = name.or(message.get(tag::SECURITY_ID)).map(|_| {
            let found = known.named_by(message).map(|it| it.notice.symbol);
            found.ok_or_else(|| (UNKNOWN_INSTRUMENT, "Unknown symbol".to_owned()))
        });
        let account = message.party(CUSTOMER_ACCOUNT).map(|text| {
            let found = self.config.account_of(text);
            found.ok_or_else(|| (INVALID_PARTIES, "Unknown account".to_owned()))
        });
        let id = |tag| message.get(tag).map(|_| message.integer(tag).unwrap_or(0));
        Ok(Criteria {
            symbol: symbol.transpose()?,
            account: account.transpose()?,
            side: message.code(tag::SIDE),
            ids: [tag::ORDER_ID, tag::EXEC_ID, tag::TRD_MATCH_ID].map(id),
        })
    }

    fn send_fill(&mut self, request: &TradeRequest, fill: &PastFill, known: &Instruments) {
        let own = self.history.fold.order(fill.order_id);
        let own = own.filter(|it| it.state.cl_ord_id == fill.cl_ord_id);
        let name = name_in(fill.session, fill.cl_ord_id);
        let name = own.as_ref().map_or(name.as_bytes(), |it| &it.name);
        let symbol = known.by_id(fill.symbol).map(|it| it.name.clone());
        let config = self.config;
        self.count_listed(1);
        self.send_routed(msg_type::TRADE_CAPTURE_REPORT, &request.route, |body| {
            body.number(tag::TRADE_REPORT_ID, fill.exec_id.0)
                .number(tag::TRADE_REPORT_TRANS_TYPE, fill.is_busted.into())
                .text(tag::TRADE_REQUEST_ID, &request.id)
                .code(tag::EXEC_TYPE, if fill.is_busted { b'H' } else { b'F' })
                .number(tag::TRD_MATCH_ID, fill.trd_match_id.0)
                .number(tag::EXEC_ID, fill.exec_id.0)
                .flag(tag::PREVIOUSLY_REPORTED, true)
                .words(tag::SYMBOL, &symbol.unwrap_or_else(|| fill.symbol.to_string()))
                .qty(tag::LAST_QTY, fill.qty, fill.qty_scale)
                .price(tag::LAST_PX, fill.price)
                .words(tag::TRADE_DATE, &time_text(fill.time)[.."YYYYMMDD".len()])
                .time(tag::TRANSACT_TIME, fill.time)
                .number(tag::NO_SIDES, 1)
                .code(tag::SIDE, fill.side.code());
            // The two versions have the fields of a side in different orders.
            if config.version == Version::Fix44 {
                body.number(tag::ORDER_ID, fill.order_id.0).text(tag::CL_ORD_ID, name);
            }
            body.words(tag::ACCOUNT, &config.name_of(fill.account));
            let asset = fill.fee_asset.name.as_str();
            if !asset.is_empty() {
                body.money(tag::COMMISSION, fill.fee, fill.fee_asset.decimals)
                    .code(tag::COMM_TYPE, b'3')
                    .words(tag::COMM_CURRENCY, asset);
            }
            if config.version == Version::Fixt11 {
                body.flag(tag::AGGRESSOR_INDICATOR, fill.is_aggressor)
                    .number(tag::ORDER_ID, fill.order_id.0)
                    .text(tag::CL_ORD_ID, name);
            }
        });
    }

    fn end_trade_request(&mut self, request: &TradeRequest, refusal: Option<Refusal>) {
        let status = if refusal.is_some() { 2 } else { 1 };
        let (result, text) = refusal.unwrap_or_default();
        self.count_listed(1);
        self.send_routed(msg_type::TRADE_CAPTURE_REPORT_REQUEST_ACK, &request.route, |body| {
            // FIX 4.4 requires an instrument here.
            body.text(tag::TRADE_REQUEST_ID, &request.id)
                .code(tag::TRADE_REQUEST_TYPE, request.kind)
                .number(tag::TOT_NUM_TRADE_REPORTS, request.count)
                .number(tag::TRADE_REQUEST_RESULT, result)
                .number(tag::TRADE_REQUEST_STATUS, status)
                .text(tag::SYMBOL, b"[N/A]")
                .words(tag::TEXT, &text);
        });
    }
}
