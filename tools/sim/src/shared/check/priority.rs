//! Orders, replaces, cancels and mass cancels are in the log in the order in which they reached the
//! node's host.
//!
//! A request may be overtaken only if its own connection can have held it back: since the node last
//! found that connection empty, it has sent a quota of messages, or one of another kind. So may an
//! order behind a mass cancel, and a cancel that has waited too long there. Even such a request
//! overtakes none that was not held back.
//!
//! Inputs -> outputs: the bytes that the network delivered, and when; the log -> a verdict.
//! Source: docs/concepts/guarantees.md, *Order of arrival*.

use super::{Sights, Verdict, Violation};
use gavel_pipeline::{BACKLOG_QUOTA, HOLD_UP_NS_MAX};
use gavel_types::{Body, ClOrdId, Index, LogRecord, Nanos, SessionUuid};
use gavel_wire::client::{self, Application, ClientMessage};
use gavel_wire::frame;
use std::collections::BTreeMap;

/// A request's session and its own id.
type RequestId = (SessionUuid, ClOrdId);

/// A request whose last byte has reached the node's host.
#[derive(Clone, Copy, Debug)]
pub struct Captured {
    id: RequestId,
    arrived: Nanos,
    may_wait: bool,
    is_behind_mass_cancel: bool,
}

/// Reads the incoming bytes of one connection, as a tap on the wire would.
#[derive(Debug, Default)]
pub struct Tap {
    partial: Vec<u8>,
    session: Option<SessionUuid>,
    /// An upper bound on the weight of the messages that the node has not handled.
    backlog: usize,
    /// Those messages include a mass cancel.
    has_mass_cancel: bool,
    /// The node may be reading ahead for an order or a cancel, with earlier messages unhandled.
    may_be_held: bool,
}

impl Tap {
    /// Adds the requests that these bytes complete to `captured`.
    pub fn on_bytes(&mut self, bytes: &[u8], arrived: Nanos, captured: &mut Vec<Captured>) {
        self.partial.extend_from_slice(bytes);
        let mut used = 0;
        while let Ok(Some(frame)) = frame::split(&self.partial[used..]) {
            used += frame.whole_bytes;
            let message = client::decode(&frame);
            let cl_ord_id = match message {
                Ok(ClientMessage::Application(Application::NewOrder(it))) => Some(it.cl_ord_id),
                Ok(ClientMessage::Application(Application::Cancel(it))) => Some(it.cl_ord_id),
                Ok(ClientMessage::Application(Application::Replace(it))) => Some(it.cl_ord_id),
                Ok(
                    ClientMessage::Application(Application::MassAction(it))
                    | ClientMessage::QuoteCancel(it),
                ) => Some(it.cl_ord_id),
                Ok(ClientMessage::Establish(establish)) => {
                    self.session = Some(establish.uuid);
                    None
                }
                _ => None,
            };
            let is_order = matches!(
                message,
                Ok(ClientMessage::Application(Application::NewOrder(_) | Application::Replace(_)))
            );
            // It loses its place if the mass cancel takes several records.
            let is_held_order = is_order && self.has_mass_cancel;
            captured.extend(self.session.zip(cl_ord_id).map(|id| Captured {
                id,
                arrived,
                may_wait: self.backlog >= BACKLOG_QUOTA || is_held_order,
                is_behind_mass_cancel: self.has_mass_cancel,
            }));
            self.backlog += if cl_ord_id.is_some() { 1 } else { BACKLOG_QUOTA };
            // The 4 KiB that the node reads ahead for a cancel hold half a quota of orders.
            self.backlog += usize::from(is_held_order);
            let holds = message.is_ok_and(|message| holds_its_connection(&message));
            self.has_mass_cancel |= holds;
            self.may_be_held = holds || self.may_be_held && (cl_ord_id.is_none() || is_order);
        }
        self.partial.drain(..used);
    }

    /// The node has asked for more bytes, and there were none.
    pub fn on_empty(&mut self) {
        if !self.may_be_held {
            self.backlog = 0;
            self.has_mass_cancel = false;
        }
    }
}

fn holds_its_connection(message: &ClientMessage) -> bool {
    use Application::{Kill, MassAction, SetPhase};
    matches!(
        message,
        ClientMessage::Application(MassAction(_) | Kill(_) | SetPhase(_))
            | ClientMessage::FirmCancel(_)
            | ClientMessage::QuoteCancel(_)
            | ClientMessage::KillSwitch(_)
    )
}

/// The orders, replaces and cancels of a log, each with the time from arrival to record (ns).
#[derive(Debug, Default)]
pub struct Priority(Vec<(RequestId, Index, u64)>);

impl Priority {
    /// Takes the next record of the log, which belongs to `session`.
    pub fn on_record(&mut self, record: &LogRecord, session: SessionUuid) {
        let cl_ord_id = match record.command.parse() {
            Ok(Body::NewOrder(it)) => it.cl_ord_id,
            Ok(Body::Cancel(it)) => it.cl_ord_id,
            Ok(Body::Replace(it)) => it.cl_ord_id,
            Ok(Body::MassAction(it) | Body::QuoteCancel(it)) => it.cl_ord_id,
            _ => return,
        };
        let waited_ns = record.stamp.time.since(record.command.received);
        self.0.push(((session, cl_ord_id), record.stamp.index, waited_ns));
    }

    /// Compares the log with what all taps have captured. Of a request that was sent several times,
    /// the earliest copy counts that fits.
    ///
    /// # Errors
    /// If a request is logged behind one that arrived later.
    pub fn judge(&self, captured: &[Captured], sights: &mut Sights) -> Verdict {
        let mut copies = BTreeMap::<RequestId, Vec<&Captured>>::new();
        captured.iter().for_each(|it| copies.entry(it.id).or_default().push(it));
        let mut latest = (Nanos(0), Index(0));
        for (id, index, waited_ns) in &self.0 {
            let Some(copies) = copies.get(id) else { continue };
            // Log time may run at half speed.
            let is_overdue = *waited_ns >= HOLD_UP_NS_MAX / 2;
            let fitting = copies.iter().filter(|it| {
                it.may_wait || it.is_behind_mass_cancel && is_overdue || it.arrived >= latest.0
            });
            let Some(copy) = fitting.min_by_key(|it| it.arrived) else {
                let (time, ahead) = latest;
                let what =
                    format!("record {ahead} arrived at {time}, after record {index}: {copies:?}");
                return Err(Violation::new("priority", what));
            };
            if copy.arrived < latest.0 {
                sights.see("a request that was held back is overtaken");
            }
            latest = latest.max((copy.arrived, *index));
        }
        Ok(())
    }
}
