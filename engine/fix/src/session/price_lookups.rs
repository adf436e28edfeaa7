//! Holds the requests for an instrument's present prices, until a node has told those.
//!
//! Invariants: the node is asked after the request has come, and one question is open at a time.
//! Requests are answered in their order, also if no node answers, and delay no order.
//! Limits: [`HELD_BYTES_MAX`], [`SYMBOLS_MAX`].

use super::Session;
use super::connection::{Connected, Step};
use crate::codec::{Message, Version, msg_type, tag};
use crate::session_state::log_records::Entry;
use crate::{Instruments, NodePrices, Now, PriceQuery};
use gavel_types::SymbolId;
use std::collections::VecDeque;

/// While the held requests have this many bytes, the firm's next such request waits unread.
const HELD_BYTES_MAX: usize = 1 << 20;

/// The most instruments in one question.
const SYMBOLS_MAX: usize = 256;

#[derive(Debug, Default)]
pub(super) struct PriceLookups {
    /// The requests as the firm sent them, each with its instrument if that is known.
    held: VecDeque<(Option<SymbolId>, Box<[u8]>)>,
    held_bytes: usize,
    /// While a question is open: how many of the oldest requests it is for.
    asked: Option<usize>,
}

impl Session {
    /// The next question for a node. The caller must answer it with [`Self::on_prices`].
    pub fn take_price_query(&mut self, now: Now) -> Option<PriceQuery> {
        let turn = self.turn(now).filter(|it| it.peer.lookups.asked.is_none())?;
        let lookups = &mut turn.peer.lookups;
        // Half of each question is kept for market data, so that neither kind starves the other.
        let count = if turn.link.has_room() { lookups.held.len().min(SYMBOLS_MAX / 2) } else { 0 };
        let mut symbols = Vec::from_iter(turn.peer.prices.take_lookups(SYMBOLS_MAX - count));
        let with_trades = !symbols.is_empty();
        if count == 0 && !with_trades {
            return None;
        }
        lookups.asked = Some(count);
        symbols.extend(lookups.held.iter().take(count).filter_map(|it| it.0));
        symbols.sort_unstable();
        symbols.dedup();
        Some(PriceQuery { symbols, with_trades })
    }

    /// Takes the answer to the last question of [`Self::take_price_query`].
    pub fn on_prices(&mut self, now: Now, answer: &NodePrices, known: &Instruments) {
        let Some(mut turn) = self.turn(now) else { return };
        let count = turn.peer.lookups.asked.take().unwrap_or(0);
        turn.peer.prices.on_looked_up(answer);
        let mut fields = Vec::new();
        for (_, bytes) in Vec::from_iter(turn.peer.lookups.held.drain(..count)) {
            turn.peer.lookups.held_bytes -= bytes.len();
            let message = Message::read(&bytes, &mut fields).expect("it was read before");
            if turn.peer.leaving.is_none() {
                turn.answer_instrument_request(&message, known, Some(answer));
            }
        }
    }
}

impl Connected<'_> {
    /// Takes a request for a definition, a list or a status.
    pub(super) fn on_instrument_request(
        &mut self,
        message: &Message<'_>,
        known: &Instruments,
    ) -> Step {
        let symbol = known.named_by(message).map(|it| it.notice.symbol);
        let lookups = &mut self.peer.lookups;
        let is_held = match message.kind() {
            // The end of a subscription must not overtake its beginning.
            msg_type::SECURITY_STATUS_REQUEST => symbol.is_some() || !lookups.held.is_empty(),
            msg_type::SECURITY_DEFINITION_REQUEST => {
                symbol.is_some() && !super::instrument_requests::wants_all_definitions(message)
            }
            _ => {
                symbol.is_some()
                    && self.config.version == Version::Fixt11
                    && message.code(tag::SECURITY_LIST_REQUEST_TYPE) == Some(b'0')
                    && matches!(message.code(tag::SUBSCRIPTION_REQUEST_TYPE), None | Some(b'0'))
            }
        };
        if !is_held {
            self.answer_instrument_request(message, known, None);
        } else if lookups.held_bytes >= HELD_BYTES_MAX {
            return Step::Wait;
        } else {
            lookups.held_bytes += message.bytes.len();
            lookups.held.push_back((symbol, message.bytes.into()));
            self.note(Entry::Heard);
        }
        Step::Done
    }

    fn answer_instrument_request(
        &mut self,
        message: &Message<'_>,
        known: &Instruments,
        answer: Option<&NodePrices>,
    ) {
        let symbol = known.named_by(message).map(|it| it.notice.symbol);
        let status = answer.zip(symbol).and_then(|(answer, it)| answer.of(it)).map(|it| &it.0);
        match message.kind() {
            msg_type::SECURITY_STATUS_REQUEST => self.on_status_request(message, known, status),
            msg_type::SECURITY_LIST_REQUEST => self.on_list_request(message, known, status),
            _ => self.on_definition_request(message, known, status),
        }
    }
}
