//! The requests that a session has made and the log has not confirmed.
//!
//! The node logs a session's requests in order, and *confirms* each with one report. After a
//! failover, the missed reports show which requests were logged; the rest are submitted again. A
//! reported memo that differs from the oldest unconfirmed request was written by another gateway.

use super::stale_orders::{effect_of, substitute};
use crate::session_state::log_records::{self, Item, Record};
use crate::{QuoteRequest, Report, Request};
use gavel_types::{BalanceQuery, CancelOrder, ClOrdId, Nanos, OrderId, OrderState, SymbolId};
use gavel_wire::client::Application;
use std::collections::{HashMap, HashSet, VecDeque};

/// With this many unconfirmed requests, a session takes no further message of the firm.
const UNCONFIRMED_MAX: usize = 2_048;

/// The most memos of mass quotes that do not count towards [`UNCONFIRMED_MAX`].
const QUOTE_MEMOS_MAX: usize = 16_384;

/// The gateway whose request a report answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Author {
    /// The report answers no request.
    Nobody,
    This,
    Another,
    /// The node has refused a memo of this gateway.
    Refused,
}

#[derive(Debug, Default)]
pub(super) struct Link {
    queue: VecDeque<Request>,
    /// How many requests of the queue were submitted on the current connection to the node.
    submitted: usize,
    /// The further room in the queue for the memos of mass quotes. It shrinks as the queue empties.
    quote_memos: usize,
    /// How many requests must be confirmed until no withdrawn one is left in the queue.
    until_withdrawn: usize,
    pub(super) is_up: bool,
    /// When the lists of orders or instruments sent so far stop counting against their rate limit.
    pub(super) listed_until: Nanos,
    /// The ClOrdIDs of the orders and replaces in the queue, in its order.
    names: VecDeque<u64>,
    /// A query for balances is in the queue. There is at most one.
    pub(super) has_query: bool,
    /// The reports show that the node tells this session of changed balances.
    pub(super) hears_balances: bool,
    /// The session may have quotes.
    pub(super) has_quoted: bool,
    /// The instrument that each Symbol (55) stood for in the firm's last message on quotes.
    pub(super) quoted_as: HashMap<Box<[u8]>, SymbolId>,
    /// When the connection to the node was last replaced while the firm was connected (UTC).
    pub(super) renewed_at: Nanos,
    /// Requests may have waited through an outage, and were not checked for stale orders yet.
    pub(super) is_review_due: bool,
    bytes: Vec<u8>,
}

impl Link {
    /// A link for reading a message ahead of its turn. It has no request to wait for, but says that
    /// one [may use](Self::may_use) this ClOrdID.
    pub(super) fn idle_with_name(name: Option<ClOrdId>) -> Self {
        Self { names: name.iter().map(|it| it.0).collect(), ..Self::default() }
    }

    /// True if the log has confirmed every request.
    pub(super) fn is_idle(&self) -> bool {
        self.queue.is_empty()
    }

    pub(super) fn has_room(&self) -> bool {
        self.queue.len() < UNCONFIRMED_MAX + self.quote_memos
    }

    pub(super) fn unconfirmed(&self) -> u64 {
        self.queue.len() as u64
    }

    pub(super) fn push_query(&mut self, query: BalanceQuery) {
        self.has_query = true;
        self.queue.push_back(Request::Balances(query));
    }

    /// Queues a request about the firm's orders, quotes or limits.
    pub(super) fn push_for_firm(&mut self, request: Request) {
        self.queue.push_back(request);
    }

    /// The oldest unconfirmed request, unless that is a memo or concerns the session's own orders.
    pub(super) fn due_query(&self) -> Option<Request> {
        let is_query = |it: &&Request| {
            !matches!(it, Request::Memo(_) | Request::Application(_) | Request::Quotes(_))
        };
        self.queue.front().filter(is_query).cloned()
    }

    pub(super) fn push_record(&mut self, record: &Record<'_>) {
        self.bytes.clear();
        record.write(&mut self.bytes);
        self.queue.extend(log_records::memos(&self.bytes, false).map(Request::Memo));
        if let Some(Request::Memo(last)) = self.queue.back_mut() {
            last[0] |= record.entry.flag();
        }
    }

    /// Queues the record of a mass quote, which takes dozens of memos. It counts as one, or a few
    /// mass quotes would hide the cancels that follow them in an outage.
    pub(super) fn push_quote_record(&mut self, record: &Record<'_>) {
        let with_one_memo = self.queue.len() + 1;
        self.push_record(record);
        let further = self.queue.len() - with_one_memo;
        self.quote_memos = (self.quote_memos + further).min(QUOTE_MEMOS_MAX);
    }

    pub(super) fn push_checkpoint(&mut self, bytes: &[u8]) {
        self.queue.extend(log_records::memos(bytes, true).map(Request::Memo));
    }

    pub(super) fn push_application(&mut self, message: Application) {
        self.names.extend(name_of(&message));
        self.queue.push_back(Request::Application(message));
    }

    /// Queues the substitute of an order or a replace that is withdrawn.
    pub(super) fn push_withdrawn(&mut self, message: Application) {
        self.push_application(substitute(message));
        self.until_withdrawn = self.queue.len();
    }

    /// True if a withdrawn request may be unconfirmed. [`Self::may_use`] does not know its ClOrdID.
    pub(super) fn has_withdrawn(&self) -> bool {
        self.until_withdrawn > 0
    }

    /// True if an unconfirmed request may give this ClOrdID to a live order.
    pub(super) fn may_use(&self, name: ClOrdId) -> bool {
        self.names.contains(&name.0)
    }

    pub(super) fn has_mass_quote(&self) -> bool {
        self.queue.iter().any(|it| matches!(it, Request::Quotes(QuoteRequest::MassQuote(..))))
    }

    /// The ClOrdIDs that unconfirmed replaces would give to this order.
    pub(super) fn new_names(&self, order: &OrderState) -> Vec<ClOrdId> {
        let mut names = Vec::new();
        for request in &self.queue {
            if let Request::Application(Application::Replace(it)) = request
                && (it.order_id == order.order_id
                    || it.orig_cl_ord_id == order.cl_ord_id
                    || names.contains(&it.orig_cl_ord_id))
            {
                names.push(it.cl_ord_id);
            }
        }
        names
    }

    /// The unconfirmed requests that enter, change or cancel orders.
    pub(super) fn waiting(&self) -> Vec<Application> {
        self.queue.iter().filter_map(effect_of).collect()
    }

    /// Withdraws requests, of which none is submitted. `chosen` has an entry for each of
    /// [`Self::waiting`].
    pub(super) fn withdraw(&mut self, chosen: &[bool]) {
        let waiting = self.queue.iter_mut().filter(|it| effect_of(it).is_some());
        // The ClOrdIDs of withdrawn orders and replaces. No cancel may find by one of them an
        // order that once had it.
        let mut never_given = HashSet::new();
        for (request, is_chosen) in waiting.zip(chosen) {
            let Request::Application(request) = request else { continue };
            if let Some(name) = name_of(request) {
                never_given.remove(&name);
            }
            if *is_chosen {
                never_given.extend(name_of(request));
                *request = substitute(*request);
            }
            if let Application::Cancel(it) = request
                && it.order_id == OrderId(0)
                && never_given.contains(&it.orig_cl_ord_id.0)
            {
                it.order_id = CancelOrder::PRESENT_ID_ONLY;
            }
        }
        self.names = self.waiting().iter().filter_map(name_of).collect();
        if chosen.contains(&true) {
            self.until_withdrawn = self.queue.len();
        }
    }

    pub(super) fn next_request(&mut self) -> Option<Request> {
        let request = self.queue.get(self.submitted)?.clone();
        self.submitted += 1;
        Some(request)
    }

    /// Takes the request that this report answers from the queue, if it is this gateway's.
    pub(super) fn confirm(&mut self, report: &Report) -> Author {
        match (report, self.queue.front()) {
            (Report::Memo(memo), Some(Request::Memo(own))) if memo == own => {}
            (Report::Memo(_), _) => return Author::Another,
            _ if !report.is_answer() => return Author::Nobody,
            (_, Some(Request::Balances(_))) => self.has_query = false,
            (_, Some(Request::OpenOrders(..) | Request::FirmCancel(_) | Request::Limits(_))) => {}
            (_, Some(Request::Quotes(_))) => {}
            (_, Some(Request::Application(own))) => {
                name_of(own).and_then(|_| self.names.pop_front());
            }
            (Report::BusinessReject(_), Some(Request::Memo(_))) if self.submitted > 0 => {
                return Author::Refused;
            }
            _ => return Author::Another,
        }
        self.queue.pop_front();
        self.submitted = self.submitted.saturating_sub(1);
        self.until_withdrawn = self.until_withdrawn.saturating_sub(1);
        self.quote_memos = self.quote_memos.min(self.queue.len());
        Author::This
    }

    /// A mass quote that has waited for a new connection has stale prices. A cancel of all quotes
    /// takes its place.
    pub(super) fn set_up(&mut self, is_up: bool) {
        self.is_up = is_up;
        self.submitted = 0;
        for request in &mut self.queue {
            if matches!(request, Request::Quotes(QuoteRequest::MassQuote(..))) {
                *request = Request::Quotes(QuoteRequest::CANCEL_ALL);
            }
        }
    }

    pub(super) fn clear(&mut self) {
        self.queue.clear();
        self.names.clear();
        self.quote_memos = 0;
        self.until_withdrawn = 0;
        self.submitted = 0;
        self.has_query = false;
    }
}

/// The ClOrdID that a request gives to a live order.
pub(super) fn name_of(request: &Application) -> Option<u64> {
    match request {
        Application::NewOrder(order) => Some(order.cl_ord_id.0),
        Application::Replace(replace) => Some(replace.cl_ord_id.0),
        _ => None,
    }
}
