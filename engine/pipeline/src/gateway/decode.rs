//! Decodes a frame according to its sender's schema version.
//!
//! Not here: session rules (the acceptor).

use super::{Conn, Gateway};
use crate::connection_events::ToEgress;
use gavel_contract::Ingress;
use gavel_types::BusinessRejectReason;
use gavel_wire::client::{self, ClientMessage};
use gavel_wire::frame::{Frame, MEMORY_VERSION};
use gavel_wire::numbers::Numbers;

fn is_history_probe(message: &ClientMessage) -> bool {
    let ClientMessage::Establish(asked) = message else { return false };
    asked.uuid.0.starts_with(&client::HISTORY_PROBE_PREFIX)
}

impl<P: Ingress> Gateway<P> {
    /// Says whether the node is a restored copy that is not the venue. Such a node refuses
    /// transfers, because a custodian would pay out real money for them.
    pub fn set_rehearsal(&mut self, is_rehearsal: bool) {
        self.is_rehearsal = is_rehearsal;
    }

    /// Decodes a frame; None if it is invalid.
    pub(super) fn hear(&mut self, conn: &mut Conn, frame: &Frame<'_>) -> Option<ClientMessage> {
        let message = client::decode(frame).ok()?;
        let numbers = Numbers::read_by(frame.version);
        let opens = matches!(message, ClientMessage::Negotiate(_) | ClientMessage::Establish(_));
        let opens = opens && conn.acceptor.slot().is_none();
        if opens {
            if self.is_rehearsal && is_history_probe(&message) {
                return None;
            }
            conn.version = frame.version;
            conn.acceptor.set_version(frame.version);
        }
        let accepts_memory = frame.version == MEMORY_VERSION
            || frame.version > MEMORY_VERSION && conn.has_asked_for_memory;
        let takes_memory = accepts_memory && !conn.has_asked_for_disk;
        if opens && (numbers, takes_memory) != conn.reads {
            // This message takes a second ring slot.
            conn.reads = (numbers, takes_memory);
            let conn = conn.acceptor.conn();
            self.links.requests.push(ToEgress::Reads { conn, numbers, takes_memory });
        }
        if matches!(message, ClientMessage::Memo(_)) && !conn.takes_memos {
            return Some(client::refuse_memo(BusinessRejectReason::UnsupportedMessageType));
        }
        let is_barred = match message {
            ClientMessage::Transfer(_) => self.is_rehearsal,
            ClientMessage::Limits(_)
            | ClientMessage::MassQuote(_)
            | ClientMessage::QuoteCancel(_)
            | ClientMessage::Protection(_)
            | ClientMessage::KillSwitch(_) => !conn.takes_firm_queries,
            _ => false,
        };
        if (is_barred || !conn.takes_firm_orders)
            && let Some(refusal) = client::refuse_newer(frame.template, &message)
        {
            return Some(refusal);
        }
        Some(match numbers {
            _ if conn.takes_firm_queries && numbers != Numbers::Early => {
                client::check_form_with_protection(message)
            }
            Numbers::Standard | Numbers::WithNotices | Numbers::WithOrders => {
                client::check_form(message)
            }
            // Older clients expect the machine, not the gateway, to reject a malformed message.
            Numbers::Early => message,
        })
    }

    /// Takes an AckRuleRequest. False for any other frame, and once the session is established.
    #[cold]
    pub(super) fn hear_ack_rule(&mut self, conn: &mut Conn, frame: &Frame<'_>) -> bool {
        if conn.acceptor.slot().is_some() {
            return false;
        }
        let Some(rule) = client::decode_ack_rule_request(frame) else {
            let is_memory = client::is_memory_request(frame);
            conn.has_asked_for_memory |= is_memory;
            return is_memory;
        };
        conn.has_asked_for_disk = true;
        self.links.requests.push(ToEgress::Requires { conn: conn.acceptor.conn(), rule });
        true
    }
}
