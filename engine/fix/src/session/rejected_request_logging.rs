//! Logs what a refused order, cancel or replace has asked for, for the export of order events.

use super::connection::Connected;
use crate::codec::{Message, Tag, msg_type, tag};
use crate::session_state::log_records::Entry;

const KEPT: &[Tag] = &[
    tag::MSG_TYPE,
    tag::CL_ORD_ID,
    tag::ORIG_CL_ORD_ID,
    tag::ACCOUNT,
    tag::SYMBOL,
    tag::SIDE,
    tag::ORD_TYPE,
    tag::TIME_IN_FORCE,
    tag::PRICE,
    tag::STOP_PX,
    tag::ORDER_QTY,
    tag::PARTY_ID,
    tag::PARTY_ID_SOURCE,
    tag::PARTY_ROLE,
    tag::EXEC_BROKER,
    tag::CLIENT_ID,
    tag::ORDER_CAPACITY,
    tag::RULE80_A,
];

impl Connected<'_> {
    /// The record that refuses `message` must be the next one.
    pub(super) fn note_received(&mut self, message: &Message<'_>) {
        if matches!(
            message.kind(),
            msg_type::NEW_ORDER_SINGLE
                | msg_type::ORDER_CANCEL_REQUEST
                | msg_type::ORDER_CANCEL_REPLACE_REQUEST
        ) {
            let kept = message.fields.iter().filter(|field| KEPT.contains(&field.tag));
            let fields: Vec<u8> = kept.flat_map(|field| message.raw(field)).copied().collect();
            self.note(Entry::Received(&fields));
        }
    }
}
