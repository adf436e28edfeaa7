//! Answers a CollateralInquiry with the ledger's balances, and tells of their changes.
//!
//! Inputs -> outputs: inquiries -> queries to the node, a page at a time; the node's balances ->
//! logged messages.
//! Invariants: a balance from the node takes no MsgSeqNum until the connection logs its message, so
//! the fold knows nothing of inquiries. The node decides which accounts a session may see.
//! Limits: [`INQUIRIES_MAX`], and the pace of lists (order_status.rs).

use super::connection::Connected;
use super::instrument_requests::REQUEST_ID_BYTES_MAX;
use super::{Connection, Session};
use crate::codec::{Message, Put, Reason, is_unsupported_criterion, msg_type, tag};
use crate::session_state::log_records::Entry;
use crate::session_state::reason_codes;
use crate::{Now, Report, Request};
use gavel_types::{
    Account, AssetId, Balance, BalanceQuery, BalancesEnd, BusinessReject, BusinessRejectReason,
    Money,
};
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

/// The most unanswered inquiries and subscriptions of a connection, together.
const INQUIRIES_MAX: usize = 1_024;

/// The request ids of queries, by what each does besides listing a page.
const LISTS: u64 = 1;
const SUBSCRIBES: u64 = 2;
const UNSUBSCRIBES: u64 = 3;

const ALL: Account = Account(0);

/// The longest name of an asset.
const CURRENCY_BYTES_MAX: usize = 12;

/// The values of CollInquiryResult (946) in a refusal.
const INVALID_TRANSPORT_TYPE: u64 = 4;
const INVALID_DESTINATION: u64 = 5;
const TYPE_NOT_SUPPORTED: u64 = 8;
const UNAUTHORIZED: u64 = 9;
const OTHER: u64 = 99;

/// What the answers to an inquiry repeat.
#[derive(Debug)]
struct Asker {
    id: Vec<u8>,
    route: Vec<u8>,
    account: Vec<u8>,
    /// The name of the asset that is asked for, in upper case; empty for all assets.
    currency: Vec<u8>,
}

impl Asker {
    fn wants(&self, balance: &Balance) -> bool {
        let name = balance.asset.name.as_str();
        self.currency.is_empty() || self.currency.eq_ignore_ascii_case(name.as_bytes())
    }
}

#[derive(Debug)]
struct Inquiry {
    asker: Arc<Asker>,
    account: Account,
    subscribes: bool,
    cursor: u64,
    count: u64,
}

/// A connection's inquiries and subscriptions.
#[derive(Debug, Default)]
pub(super) struct Balances {
    /// The first one is being answered.
    inquiries: VecDeque<Inquiry>,
    /// The node's throttle has refused a page, which the next timer asks for again.
    pub(super) is_throttled: bool,
    /// By account and [`Asker::currency`].
    subscriptions: HashMap<(Account, Vec<u8>), Arc<Asker>>,
    /// The balances whose changes are untold, oldest first, and the newest value of each.
    changed: VecDeque<(Account, AssetId)>,
    newest: HashMap<(Account, AssetId), Balance>,
}

impl Balances {
    /// The narrowest subscription that covers a balance.
    fn subscriber(&self, balance: &Balance) -> Option<&Arc<Asker>> {
        let currency = balance.asset.name.as_str().as_bytes().to_ascii_uppercase();
        let keys = [
            (balance.account, currency.clone()),
            (balance.account, Vec::new()),
            (ALL, currency),
            (ALL, Vec::new()),
        ];
        keys.iter().find_map(|key| self.subscriptions.get(key))
    }

    fn note_change(&mut self, balance: &Balance) {
        let key = (balance.account, balance.asset.id);
        if self.subscriber(balance).is_some() && self.newest.insert(key, *balance).is_none() {
            self.changed.push_back(key);
        }
    }
}

impl Session {
    /// Takes each report of the node. `answered` is this gateway's query that the report ends.
    pub(super) fn relay_balances(&mut self, now: Now, report: &Report, answered: Option<Request>) {
        self.link.hears_balances = match report {
            Report::Balance(it) if it.request_id == 0 => true,
            Report::BalancesEnd(it) if it.request_id != LISTS => it.request_id == SUBSCRIBES,
            _ => self.link.hears_balances,
        };
        let ends_page =
            matches!(answered, Some(Request::Balances(it)) if it.request_id != UNSUBSCRIBES);
        let Some(mut turn) = self.turn(now).filter(|it| it.peer.leaving.is_none()) else { return };
        match report {
            Report::Balance(it) if it.request_id == 0 => turn.peer.balances.note_change(it),
            Report::Balance(it) => turn.on_listed_balance(it),
            Report::BalancesEnd(end) if ends_page => turn.on_page_end(end),
            Report::BusinessReject(reject) if ends_page => turn.on_page_refused(reject),
            _ => {}
        }
        turn.serve_balances();
    }

    /// Ends the subscription at the node if no connection needs it. It may be a dead gateway's.
    /// Only the gateway that has the session may call this.
    pub(super) fn review_subscription(&mut self) {
        let is_needed = matches!(&self.connection, Connection::Open(peer)
            if !peer.balances.subscriptions.is_empty() || !peer.balances.inquiries.is_empty());
        if self.link.hears_balances && !is_needed && !self.link.has_query {
            self.link.hears_balances = false;
            // A cursor beyond all accounts lists nothing.
            let request_id = UNSUBSCRIBES;
            let cursor = u64::MAX;
            let query = BalanceQuery { request_id, cursor, subscribes: 2, ..Default::default() };
            self.link.push_query(query);
        }
    }
}

impl Connected<'_> {
    pub(super) fn on_inquiry(&mut self, message: &Message<'_>) {
        let [id, account] = [tag::COLL_INQUIRY_ID, tag::ACCOUNT]
            .map(|tag| message.get(tag).unwrap_or_default().to_vec());
        if id.len() > REQUEST_ID_BYTES_MAX {
            return self.reject(message, Reason::Value.at(tag::COLL_INQUIRY_ID));
        }
        let currency = message.get(tag::CURRENCY).unwrap_or_default().to_ascii_uppercase();
        if currency.len() > CURRENCY_BYTES_MAX {
            return self.reject(message, Reason::Value.at(tag::CURRENCY));
        }
        let mut asker = Asker { id, account, currency, route: Vec::new() };
        message.put_return_route(&mut asker.route);
        let Balances { inquiries, subscriptions, .. } = &mut self.peer.balances;
        let kind = message.code(tag::SUBSCRIPTION_REQUEST_TYPE);
        if kind == Some(b'2') {
            subscriptions.retain(|_, it| it.id != asker.id);
            inquiries.iter_mut().for_each(|it| it.subscribes &= it.asker.id != asker.id);
            return self.acknowledge(&asker, Ok(0));
        }
        if let Some((result, text)) = unsupported(message) {
            return self.acknowledge(&asker, Err((result, text.as_str())));
        }
        if inquiries.len() + subscriptions.len() >= INQUIRIES_MAX {
            let text = "Too many inquiries and subscriptions: ask for all accounts in one";
            return self.acknowledge(&asker, Err((OTHER, text)));
        }
        let named = |text| self.config.account_of(text).filter(|it| *it != ALL);
        let Some(account) = message.get(tag::ACCOUNT).map_or(Some(ALL), named) else {
            return self.acknowledge(&asker, Err((UNAUTHORIZED, "Unknown account")));
        };
        let asker = Arc::new(asker);
        let subscribes = kind == Some(b'1');
        inquiries.push_back(Inquiry { asker, account, subscribes, cursor: 0, count: 0 });
        self.note(Entry::Heard);
    }

    /// Asks for the next page and tells of changes, as far as the log and the firm keep up.
    pub(super) fn serve_balances(&mut self) {
        if let Some(inquiry) = self.peer.balances.inquiries.front()
            && !(self.link.has_query || self.peer.balances.is_throttled || self.has_listed_enough())
            && self.has_room_for_lists()
        {
            let Inquiry { account, subscribes, cursor, .. } = *inquiry;
            let request_id = if subscribes { SUBSCRIBES } else { LISTS };
            let subscribes = subscribes.into();
            let reserved = [0; 3];
            self.link.push_query(BalanceQuery {
                request_id,
                cursor,
                account,
                subscribes,
                reserved,
            });
        }
        while !self.peer.balances.changed.is_empty() && self.has_room_for_lists() {
            let balances = &mut self.peer.balances;
            if let Some(key) = balances.changed.pop_front()
                && let Some(balance) = balances.newest.remove(&key)
                && let Some(asker) = balances.subscriber(&balance).cloned()
            {
                self.send_balance(&asker, &balance);
            }
        }
    }

    /// The node lists all assets of an account, so the inquiry's Currency is applied here.
    fn on_listed_balance(&mut self, balance: &Balance) {
        let first = self.peer.balances.inquiries.front_mut();
        let Some(inquiry) = first.filter(|it| it.asker.wants(balance)) else { return };
        inquiry.count += 1;
        let asker = Arc::clone(&inquiry.asker);
        self.send_balance(&asker, balance);
    }

    fn on_page_end(&mut self, end: &BalancesEnd) {
        self.count_listed(1 + end.count as usize);
        let Balances { inquiries, subscriptions, .. } = &mut self.peer.balances;
        let Some(inquiry) = inquiries.front_mut() else { return };
        inquiry.cursor = end.cursor;
        if std::mem::take(&mut inquiry.subscribes) {
            let key = (inquiry.account, inquiry.asker.currency.clone());
            subscriptions.insert(key, Arc::clone(&inquiry.asker));
        }
        if end.cursor == 0
            && let Some(done) = inquiries.pop_front()
        {
            self.acknowledge(&done.asker, Ok(done.count));
        }
    }

    fn on_page_refused(&mut self, reject: &BusinessReject) {
        let other = reason_codes::business_rejected(reject).1;
        let why = match reject.reason {
            BusinessRejectReason::ThrottleLimitExceeded => {
                self.peer.balances.is_throttled = true;
                return;
            }
            BusinessRejectReason::NotAuthorized => (UNAUTHORIZED, "The account is not the firm's"),
            BusinessRejectReason::ConditionallyRequiredFieldMissing => {
                (OTHER, "A session without a firm must name an Account (1)")
            }
            _ => (OTHER, other.as_str()),
        };
        if let Some(refused) = self.peer.balances.inquiries.pop_front() {
            self.acknowledge(&refused.asker, Err(why));
        }
    }

    /// Ends an answer with the count of its balances, or with a CollInquiryResult and a text.
    fn acknowledge(&mut self, asker: &Asker, outcome: Result<u64, (u64, &str)>) {
        self.answer_inquiry(msg_type::COLLATERAL_INQUIRY_ACK, asker, |body| {
            let (result, text) = outcome.err().unwrap_or_default();
            body.number(tag::COLL_INQUIRY_STATUS, if outcome.is_ok() { 2 } else { 4 })
                .number(tag::COLL_INQUIRY_RESULT, result)
                .number(tag::TOT_NUM_REPORTS, outcome.unwrap_or(0))
                .text(tag::ACCOUNT, &asker.account)
                .words(tag::TEXT, text);
        });
    }

    fn send_balance(&mut self, asker: &Asker, balance: &Balance) {
        let Balance { available, held, asset, account, request_id, .. } = *balance;
        let id = self.response_id();
        let config = self.config;
        self.answer_inquiry(msg_type::COLLATERAL_REPORT, asker, |body| {
            body.words(tag::COLL_RPT_ID, &id).number(tag::COLL_STATUS, 3);
            match &asker.account[..] {
                [] => body.words(tag::ACCOUNT, &config.name_of(account)),
                named => body.text(tag::ACCOUNT, named),
            };
            let total = Money::new(available.get().saturating_add(held.get()));
            body.words(tag::CURRENCY, asset.name.as_str())
                .money(tag::MARGIN_EXCESS, available, asset.decimals)
                .money(tag::TOTAL_NET_VALUE, total, asset.decimals)
                .money(tag::CASH_OUTSTANDING, held, asset.decimals)
                .words(tag::TEXT, if request_id == 0 { "Changed" } else { "" });
        });
    }

    fn answer_inquiry(&mut self, kind: &[u8], asker: &Asker, write: impl FnOnce(&mut Vec<u8>)) {
        self.send_routed(kind, &asker.route, |it| write(it.text(tag::COLL_INQUIRY_ID, &asker.id)));
    }
}

/// The CollInquiryResult and the text for an inquiry with a standard field that cannot be honoured.
fn unsupported(message: &Message<'_>) -> Option<(u64, String)> {
    if message.code(tag::RESPONSE_TRANSPORT_TYPE) == Some(b'1') {
        let text = "ResponseTransportType (725) must be 0: answers come only in this session";
        return Some((INVALID_TRANSPORT_TYPE, text.into()));
    }
    if message.get(tag::RESPONSE_DESTINATION).is_some() {
        let text = "ResponseDestination (726) is not supported: answers come only in this session";
        return Some((INVALID_DESTINATION, text.into()));
    }
    let mut tags = message.fields.iter().map(|field| field.tag);
    let found = tags.find(|it| *it == tag::COLL_INQUIRY_QUALIFIER || is_unsupported_criterion(*it));
    let text = format!("Tag {} is not supported: ask by Account (1) and Currency (15)", found?);
    Some((TYPE_NOT_SUPPORTED, text))
}
