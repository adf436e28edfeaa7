//! Recognises a request that the firm has sent before under another MsgSeqNum.
//!
//! Invariants: a request has one outcome. A repeat has the ClOrdID and the terms of the original,
//! because a firm may use a ClOrdID again once its order has ended.

use super::connection::Connected;
use super::order_entry::{Draft, Outcome, Refusal};
use crate::codec::{Message, Tag, msg_type, tag, timestamp};
use crate::logon::CLOCK_ERROR_MAX_NS;
use crate::session_state::log_records::Particulars;
use crate::session_state::reason_codes::STALE;
use crate::session_state::{Fate, number_of};
use gavel_types::{Nanos, OrderId, OrderRejectReason, planted};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// How far an engine's OrigSendingTime may be after the SendingTime that it stands for.
const SENT_ERROR_MS: u64 = 2_000;

const MILLISECOND_NS: u64 = 1_000_000;

const STALE_TEXT: &str = "First sent before the numbers were reset";
const TOO_OLD_TEXT: &str = "TransactTime (60) is too old to tell whether this is a repeat";

/// What tells two requests with one ClOrdID apart.
const TERMS: &[Tag] = &[
    tag::MSG_TYPE,
    tag::ORIG_CL_ORD_ID,
    tag::ACCOUNT,
    tag::SYMBOL,
    tag::SIDE,
    tag::ORDER_QTY,
    tag::PRICE,
    tag::STOP_PX,
];

/// A hash of these fields, which is never 0. How a decimal is padded makes no difference.
pub(super) fn digest(message: &Message<'_>, tags: &[Tag]) -> u32 {
    // In an order by amount, the amount stands for the quantity.
    let amount = |tag| {
        (tag == tag::ORDER_QTY && message.kind() == msg_type::NEW_ORDER_SINGLE)
            .then(|| message.get(tag::CASH_ORDER_QTY))?
    };
    let value = |tag| match message.get(tag).or_else(|| amount(tag)) {
        None | Some(b"[N/A]") if tag == tag::SYMBOL => message.get(tag::SECURITY_ID),
        Some(text) if matches!(tag, tag::ORDER_QTY | tag::PRICE | tag::STOP_PX) => {
            let mut text = &text[text.iter().position(|it| *it != b'0')?..];
            if text.contains(&b'.') {
                text = &text[..=text.iter().rposition(|it| *it != b'0')?];
            }
            Some(text.strip_suffix(b".").unwrap_or(text))
        }
        text => text,
    };
    let hash = |seed, tag: &Tag| xxh3_64_with_seed(value(*tag).unwrap_or_default(), seed);
    (tags.iter().fold(0, hash) as u32).max(1)
}

/// When the message was first sent under its MsgSeqNum, by the firm's clock.
fn first_sent(message: &Message<'_>) -> Nanos {
    let stated = message.get(tag::ORIG_SENDING_TIME).filter(|_| message.is_yes(tag::POSS_DUP_FLAG));
    stated.or_else(|| message.get(tag::SENDING_TIME)).and_then(timestamp).unwrap_or_default()
}

/// What a request's record keeps, so that a repeat can be recognised.
pub(super) fn particulars(message: &Message<'_>) -> Particulars {
    let digest = digest(message, TERMS);
    let sent_ms = first_sent(message).0 / MILLISECOND_NS;
    Particulars { digest, sent_ms, ..Particulars::default() }
}

/// True for a new order whose original may be among the forgotten requests. One that was made just
/// now is taken to be among those that a reset has discarded.
fn is_too_old(Draft { message, fold, .. }: &Draft<'_>) -> bool {
    let made = message.get(tag::TRANSACT_TIME).and_then(timestamp).unwrap_or_default();
    message.kind() == msg_type::NEW_ORDER_SINGLE
        && (1..=fold.past.forgotten_ms).contains(&(made.0 / MILLISECOND_NS))
        && first_sent(message).since(made) > CLOCK_ERROR_MAX_NS
}

/// True for the cancel of a live order that was sent no later than the cancel.
fn cancels_older_order(Draft { message, fold, particulars, .. }: &Draft<'_>) -> bool {
    let named = |name| fold.order_named((number_of(name), OrderId(0)));
    let by_id = || fold.order(OrderId(message.integer(tag::ORDER_ID)?));
    let order = message.get(tag::ORIG_CL_ORD_ID).and_then(named).or_else(by_id);
    message.kind() == msg_type::ORDER_CANCEL_REQUEST
        && order.is_some_and(|it| it.is_live() && it.origin.sent_ms <= particulars.sent_ms)
}

impl Connected<'_> {
    /// The answer to a request that is a repeat, or that is too old to be carried out.
    pub(super) fn repeated(&self, draft: &Draft<'_>) -> Option<Result<Outcome, Refusal>> {
        let message = draft.message;
        let is_again = message.is_yes(tag::POSS_RESEND);
        // An engine that has missed a reset resends the requests of the day before.
        let may_be_older = message.is_yes(tag::POSS_DUP_FLAG)
            && first_sent(message).since(self.peer.began) <= CLOCK_ERROR_MAX_NS;
        if !is_again && !may_be_older || msg_type::is_status_request(message.kind()) {
            return None;
        }
        if is_again && !draft.link.is_idle() {
            return Some(Ok(Outcome::Wait));
        }
        // The ids of a cancel that a backup session repeats for another session may be its own too.
        // Trying such a cancel twice does no harm.
        let named = number_of(message.get(tag::ORIG_CL_ORD_ID).unwrap_or(b"NONE"));
        let is_cancel = message.kind() == msg_type::ORDER_CANCEL_REQUEST;
        if is_cancel && draft.foreign_order_id(named).is_some() {
            return None;
        }
        // An equal cancel that has been carried out was for an earlier order with that ClOrdID.
        if !is_again && cancels_older_order(draft) {
            return None;
        }
        let name = draft.cl_ord_id();
        let Particulars { digest, sent_ms, .. } = draft.particulars;
        let live = draft.fold.orders.live_under(name).map(|order| order.fate());
        let original = live.into_iter().chain(draft.fold.past.fates(name)).find(|it| {
            let is_as_old = is_again || sent_ms <= it.origin.sent_ms + SENT_ERROR_MS;
            it.origin.digest == 0 || it.origin.digest == digest && is_as_old
        });
        match original.filter(|_| !planted!(*self.config, PossResendEntered)) {
            Some(fate) => Some(Self::answer_again(message, fate)),
            None if is_again && is_too_old(draft) => Some(Ok(Outcome::Forgotten(TOO_OLD_TEXT))),
            None if !self.is_stale(draft) => None,
            None if draft.fold.past.is_whole() => Some(Err(Refusal(STALE, STALE_TEXT.into()))),
            None => Some(Ok(Outcome::Forgotten(STALE_TEXT))),
        }
    }

    fn answer_again(message: &Message<'_>, fate: Fate) -> Result<Outcome, Refusal> {
        let made = message.get(tag::TRANSACT_TIME).and_then(timestamp).unwrap_or_default();
        let long_before_ms = made.0.saturating_sub(CLOCK_ERROR_MAX_NS) / MILLISECOND_NS;
        let may_be_new =
            message.is_yes(tag::POSS_RESEND) && (1..long_before_ms).contains(&fate.origin.sent_ms);
        let duplicate = |text| Err(Refusal::of(OrderRejectReason::DuplicateOrder, text));
        match fate.reject {
            Some(code) if code == OrderRejectReason::DuplicateOrder.code() => {
                duplicate("An earlier request had this ClOrdID")
            }
            Some(code) => Err(Refusal(code, "This request was rejected before".into())),
            None if may_be_new => duplicate("An earlier request had this ClOrdID and these terms"),
            None if fate.order.0 == 0 => duplicate("This request was carried out before"),
            None => Ok(Outcome::Status(fate.order)),
        }
    }

    /// True for a resent request from before a reset, except a cancel of an even older order.
    fn is_stale(&self, draft: &Draft<'_>) -> bool {
        let Draft { message, fold, particulars, .. } = draft;
        let time = Nanos(first_sent(message).0.saturating_add_signed(-self.peer.ahead_ns));
        // After a reset of any kind, a forgotten request may come again under a free number.
        let is_yesterdays = time < self.peer.reset_time
            || !fold.past.is_whole() && particulars.sent_ms <= fold.sent_before_reset_ms;
        !cancels_older_order(draft)
            && message.is_yes(tag::POSS_DUP_FLAG)
            && (is_yesterdays || self.peer.began.since(time) > CLOCK_ERROR_MAX_NS)
    }
}
