//! Answers a PartyRiskLimitsRequest with the limits and fee rates of an account in an instrument.
//!
//! Invariants: the node's answer takes no MsgSeqNum until the connection logs its message. The node
//! decides which accounts a session may see.

use super::connection::Connected;
use super::instrument_requests::REQUEST_ID_BYTES_MAX;
use crate::codec::parties::{CUSTOMER_ACCOUNT, EXECUTING_FIRM, SESSION_ID};
use crate::codec::{Message, PRICE_SCALE, Put, Reason, msg_type, tag};
use crate::instruments::Instrument;
use crate::session_state::log_records::Entry;
use crate::session_state::reason_codes::business_rejected;
use crate::{Config, Instruments, Report, Request};
use gavel_types::{
    Account, BusinessRejectReason, Decimal, Fees, LimitsInForce, LimitsQuery, PartyLimits,
};

/// The values of RequestResult (1511) in a refusal.
const INVALID: u64 = 1;
const NO_DATA: u64 = 2;
const NOT_AUTHORIZED: u64 = 3;
const UNAVAILABLE: u64 = 4;
const NOT_SUPPORTED: u64 = 5;

/// Values of RiskLimitType (1530).
const NET_LIMIT: u64 = 2;
const CLIP_SIZE: u64 = 10;
const MAX_NOTIONAL_ORDER_SIZE: u64 = 11;

/// What the answer to a request repeats, and the decimals of its instrument's quantities.
#[derive(Debug, Default)]
pub(super) struct LimitsAsker {
    id: Vec<u8>,
    route: Vec<u8>,
    symbol: String,
    scale: u8,
}

impl Connected<'_> {
    pub(super) fn on_limits_request(&mut self, message: &Message<'_>, known: &Instruments) {
        let id = message.get(tag::RISK_LIMIT_REQUEST_ID).unwrap_or_default().to_vec();
        if id.len() > REQUEST_ID_BYTES_MAX {
            return self.reject(message, Reason::Value.at(tag::RISK_LIMIT_REQUEST_ID));
        }
        let mut asker = LimitsAsker { id, ..LimitsAsker::default() };
        message.put_return_route(&mut asker.route);
        let (Instrument { notice, name, .. }, account) = match read(self.config, known, message) {
            Ok(scope) => scope,
            Err(refusal) => return self.answer_limits(&asker, Err(refusal)),
        };
        self.note(Entry::Heard);
        let query = LimitsQuery { request_id: 1, symbol: notice.symbol, account };
        self.link.push_for_firm(Request::Limits(query));
        let asker = LimitsAsker { symbol: name.clone(), scale: notice.qty_scale, ..asker };
        self.peer.limits_askers.push_back(asker);
    }

    /// Takes each report while a request for limits is the oldest unconfirmed one.
    pub(super) fn on_limits(&mut self, report: &Report) {
        let Some(asker) = self.peer.limits_askers.pop_front_if(|_| report.is_answer()) else {
            return;
        };
        match report {
            Report::Limits(limits) => self.answer_limits(&asker, Ok(limits)),
            Report::BusinessReject(reject) => {
                let other = business_rejected(reject).1;
                let refusal = match reject.reason {
                    BusinessRejectReason::NotAuthorized => {
                        (NOT_AUTHORIZED, "The account is not the firm's")
                    }
                    BusinessRejectReason::UnknownSymbol => (NO_DATA, other.as_str()),
                    _ => (UNAVAILABLE, other.as_str()),
                };
                self.answer_limits(&asker, Err(refusal));
            }
            _ => {}
        }
    }

    fn answer_limits(&mut self, asker: &LimitsAsker, outcome: Result<&LimitsInForce, (u64, &str)>) {
        let report_id = self.response_id();
        let config = self.config;
        let time = self.now.utc;
        self.send_routed(msg_type::PARTY_RISK_LIMITS_REPORT, &asker.route, |body| {
            body.words(tag::RISK_LIMIT_REPORT_ID, &report_id)
                .text(tag::RISK_LIMIT_REQUEST_ID, &asker.id)
                .number(tag::REQUEST_RESULT, outcome.err().map_or(0, |it| it.0));
            let text = match outcome {
                Ok(limits) => put_limits(config, asker, limits, body),
                Err((_, text)) => text.into(),
            };
            body.time(tag::TRANSACT_TIME, time).words(tag::TEXT, &text);
        });
    }
}

/// The instrument and the account of a request, or else a RequestResult and a text.
fn read<'a>(
    config: &Config,
    known: &'a Instruments,
    message: &Message<'_>,
) -> Result<(&'a Instrument, Account), (u64, &'static str)> {
    if message.code(tag::RISK_LIMIT_REQUEST_TYPE) > Some(b'1') {
        return Err((NOT_SUPPORTED, "RiskLimitRequestType (1760) must be 1"));
    }
    if message.code(tag::SUBSCRIPTION_REQUEST_TYPE) > Some(b'0') {
        return Err((NOT_SUPPORTED, "SubscriptionRequestType (263) must be 0"));
    }
    let includes_one = message.integer(tag::NO_RISK_INSTRUMENT_SCOPES) == Some(1)
        && message.integer(tag::INSTRUMENT_SCOPE_OPERATOR) == Some(1);
    let name = message.get(tag::INSTRUMENT_SCOPE_SYMBOL).filter(|_| includes_one);
    let name =
        name.ok_or((INVALID, "Name one instrument: 1534=1, 1535=1, and its Symbol in 1536"))?;
    let instrument = known.by_name(name).ok_or((NO_DATA, "Unknown symbol"))?;
    let account =
        message.party(CUSTOMER_ACCOUNT).map_or(Some(Account(0)), |it| config.account_of(it));
    Ok((instrument, account.ok_or((NOT_AUTHORIZED, "Unknown account"))?))
}

/// Appends an entry for each holder of limits. Returns the terms for which FIX has no field.
fn put_limits(
    config: &Config,
    asker: &LimitsAsker,
    limits: &LimitsInForce,
    body: &mut Vec<u8>,
) -> String {
    let account = config.name_of(limits.account);
    let mut holders = vec![
        ("session", SESSION_ID, &config.sender, &limits.of_session),
        ("account", CUSTOMER_ACCOUNT, &account, &limits.of_account),
    ];
    holders.extend(config.firm.iter().map(|it| ("firm", EXECUTING_FIRM, it, &limits.of_firm)));
    let Fees { maker, taker, auction } = limits.fees;
    let [maker, taker, auction] = [maker, taker, auction].map(|it| Decimal(it.into()));
    let mut text = format!("maker_fee {maker} taker_fee {taker} auction_fee {auction}");
    body.number(tag::NO_PARTY_RISK_LIMITS, holders.len() as u64);
    for (holder, role, id, own) in holders {
        body.number(tag::NO_PARTY_DETAILS, 1)
            .words(tag::PARTY_DETAIL_ID, id)
            .code(tag::PARTY_DETAIL_ID_SOURCE, b'D')
            .number(tag::PARTY_DETAIL_ROLE, role)
            .number(tag::PARTY_DETAIL_STATUS, own.is_blocked.into());
        put_amounts(asker, own, body);
        let others = [
            ("collar", own.collar.decimal().to_string()),
            ("orders_max", own.orders_max.to_string()),
            ("rate_per_s", own.rate_per_s.to_string()),
            ("rate_burst", own.rate_burst.to_string()),
            ("duplicate_ms", own.duplicate_ms.to_string()),
        ];
        let set = others.iter().filter(|it| it.1 != "0");
        text.extend(set.map(|(name, value)| format!(" {holder}.{name} {value}")));
    }
    text
}

/// Appends those of a holder's limits that are set and have a RiskLimitType.
fn put_amounts(asker: &LimitsAsker, own: &PartyLimits, body: &mut Vec<u8>) {
    let mut amounts = vec![
        (CLIP_SIZE, own.qty_max.0, asker.scale),
        (MAX_NOTIONAL_ORDER_SIZE, own.value_max, PRICE_SCALE),
        (NET_LIMIT, own.position_max.0, asker.scale),
    ];
    amounts.retain(|it| it.1 != 0);
    if amounts.is_empty() {
        return;
    }
    body.number(tag::NO_RISK_LIMITS, 1).number(tag::NO_RISK_LIMIT_TYPES, amounts.len() as u64);
    for (kind, units, scale) in amounts {
        body.number(tag::RISK_LIMIT_TYPE, kind).decimal(
            tag::RISK_LIMIT_AMOUNT,
            false,
            units,
            scale,
        );
    }
    body.number(tag::NO_RISK_INSTRUMENT_SCOPES, 1)
        .number(tag::INSTRUMENT_SCOPE_OPERATOR, 1)
        .words(tag::INSTRUMENT_SCOPE_SYMBOL, &asker.symbol);
}
