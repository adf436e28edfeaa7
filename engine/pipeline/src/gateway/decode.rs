//! Decodes a frame according to its sender's schema version, and refuses what it may not send.
//!
//! Not here: session rules (the acceptor).

use super::{Conn, Gateway, Handler};
use crate::connection_events::{ToAuthenticator, ToEgress};
use gavel_contract::Ingress;
use gavel_wire::client::{self, ClientMessage};
use gavel_wire::frame::{FIRM_ORDERS_VERSION, FIRM_QUERIES_VERSION, Frame, MEMORY_VERSION};
use gavel_wire::server::Reads;

/// The messages that a session may send. Each set includes the ones before it.
///
/// A session has a set only if the rules in force have it too: a member of an earlier build could
/// not read its records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum MessageSet {
    Orders,
    Memos,
    FirmOrders,
    FirmQueries,
}

impl MessageSet {
    /// The largest set that a client of this schema version has, and that `is_in_force`.
    pub(super) fn of(version: u16, is_in_force: impl Fn(Self) -> bool) -> Self {
        // For memos the machine has checked the version, because it sends them back.
        [
            (Self::FirmQueries, FIRM_QUERIES_VERSION),
            (Self::FirmOrders, FIRM_ORDERS_VERSION),
            (Self::Memos, 0),
        ]
        .into_iter()
        .find(|(set, first_version)| version >= *first_version && is_in_force(*set))
        .map_or(Self::Orders, |(set, _)| set)
    }

    /// The smallest set that has this message.
    fn first_with(message: &ClientMessage) -> Self {
        match message {
            ClientMessage::Memo(_) => Self::Memos,
            ClientMessage::OpenOrders(_)
            | ClientMessage::FirmCancel(_)
            | ClientMessage::Transfer(_)
            | ClientMessage::Balances(_) => Self::FirmOrders,
            ClientMessage::Limits(_)
            | ClientMessage::MassQuote(_)
            | ClientMessage::QuoteCancel(_)
            | ClientMessage::Protection(_)
            | ClientMessage::KillSwitch(_) => Self::FirmQueries,
            _ => Self::Orders,
        }
    }
}

/// What a client's AckRuleRequests have asked for. The later variant prevails.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum AskedRule {
    Nothing,
    Memory,
    /// Any other rule than `memory`.
    Disk,
}

fn is_history_probe(message: &ClientMessage) -> bool {
    let ClientMessage::Establish(asked) = message else { return false };
    asked.uuid.0.starts_with(&client::HISTORY_PROBE_PREFIX)
}

impl<P: Ingress> Gateway<P> {
    /// Says whether the node is a restored copy that is not the venue. Such a node refuses
    /// transfers, because a custodian would pay out real money for them.
    pub fn set_rehearsal(&mut self, is_rehearsal: bool) {
        self.handler.is_rehearsal = is_rehearsal;
    }
}

impl<P: Ingress> Handler<P> {
    /// Decodes a frame; None if it is invalid.
    pub(super) fn decode(&mut self, conn: &mut Conn, frame: &Frame<'_>) -> Option<ClientMessage> {
        if frame.is_early() && !conn.has_session() {
            let address = self.port.origin(conn.id()).address;
            self.tell_operator(ToAuthenticator::OldSchema(address, frame.version));
            return None;
        }
        let message = client::decode(frame).ok()?;
        let is_logon = matches!(message, ClientMessage::Negotiate(_) | ClientMessage::Establish(_));
        if is_logon && !conn.has_session() {
            if self.is_rehearsal && is_history_probe(&message) {
                return None;
            }
            self.set_version(conn, frame.version);
        }
        if MessageSet::first_with(&message) > conn.messages
            || self.is_rehearsal && matches!(message, ClientMessage::Transfer(_))
        {
            return client::refuse_newer(frame.template, &message);
        }
        Some(if conn.messages >= MessageSet::FirmQueries {
            client::check_form_with_protection(message)
        } else {
            client::check_form(message)
        })
    }

    /// Notes the schema version of a Negotiate or Establish, and tells egress what follows from it.
    fn set_version(&mut self, conn: &mut Conn, version: u16) {
        conn.version = version;
        conn.acceptor.set_version(version);
        let reads = Reads::of(version);
        let takes_memory = match conn.asked_rule {
            AskedRule::Nothing => version == MEMORY_VERSION,
            AskedRule::Memory => version >= MEMORY_VERSION,
            AskedRule::Disk => false,
        };
        if (reads, takes_memory) != conn.reads {
            // This message takes a second ring slot.
            conn.reads = (reads, takes_memory);
            self.links.requests.push(ToEgress::Reads { conn: conn.id(), reads, takes_memory });
        }
    }

    /// Takes an AckRuleRequest. False for any other frame, and once the session is established.
    #[cold]
    pub(super) fn take_ack_rule_request(&mut self, conn: &mut Conn, frame: &Frame<'_>) -> bool {
        if conn.has_session() {
            return false;
        }
        let asked = match client::decode_ack_rule_request(frame) {
            Some(rule) => {
                self.links.requests.push(ToEgress::Requires { conn: conn.id(), rule });
                AskedRule::Disk
            }
            None if client::is_memory_request(frame) => AskedRule::Memory,
            None => return false,
        };
        conn.asked_rule = conn.asked_rule.max(asked);
        true
    }
}
