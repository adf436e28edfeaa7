//! Orders, cancels and replaces are in the log in the order in which they reached the node's host.
//!
//! A request may be overtaken only if its own connection can have held it back: since the node last
//! found that connection empty, it has sent a quota of messages, or one that weighs more than an
//! order. Even such a request overtakes none that was not held back.
//!
//! Inputs -> outputs: the bytes that the network delivered, and when; the log -> a verdict.
//! Source: docs/concepts/guarantees.md, *Order of arrival*.

use super::{Sights, Verdict, Violation};
use gavel_pipeline::BACKLOG_QUOTA;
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
}

/// Reads the incoming bytes of one connection, as a tap on the wire would.
#[derive(Debug, Default)]
pub struct Tap {
    partial: Vec<u8>,
    session: Option<SessionUuid>,
    /// An upper bound on the weight of the messages that the node has not handled.
    backlog: usize,
}

impl Tap {
    /// Adds the requests that these bytes complete to `captured`.
    pub fn on_bytes(&mut self, bytes: &[u8], arrived: Nanos, captured: &mut Vec<Captured>) {
        self.partial.extend_from_slice(bytes);
        let mut used = 0;
        while let Ok(Some(frame)) = frame::split(&self.partial[used..]) {
            used += frame.whole_bytes;
            let cl_ord_id = match client::decode(&frame) {
                Ok(ClientMessage::Application(Application::NewOrder(it))) => Some(it.cl_ord_id),
                Ok(ClientMessage::Application(Application::Cancel(it))) => Some(it.cl_ord_id),
                Ok(ClientMessage::Application(Application::Replace(it))) => Some(it.cl_ord_id),
                Ok(ClientMessage::Establish(establish)) => {
                    self.session = Some(establish.uuid);
                    None
                }
                _ => None,
            };
            let may_wait = self.backlog >= BACKLOG_QUOTA;
            captured.extend(self.session.zip(cl_ord_id).map(|id| Captured {
                id,
                arrived,
                may_wait,
            }));
            self.backlog += if cl_ord_id.is_some() { 1 } else { BACKLOG_QUOTA };
        }
        self.partial.drain(..used);
    }

    /// The node has asked for more bytes, and there were none.
    pub fn on_empty(&mut self) {
        self.backlog = 0;
    }
}

/// The orders, cancels and replaces of a log.
#[derive(Debug, Default)]
pub struct Priority(Vec<(RequestId, Index)>);

impl Priority {
    /// Takes the next record of the log, which belongs to `session`.
    pub fn on_record(&mut self, record: &LogRecord, session: SessionUuid) {
        let cl_ord_id = match record.command.parse() {
            Ok(Body::NewOrder(it)) => it.cl_ord_id,
            Ok(Body::Cancel(it)) => it.cl_ord_id,
            Ok(Body::Replace(it)) => it.cl_ord_id,
            _ => return,
        };
        self.0.push(((session, cl_ord_id), record.stamp.index));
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
        for (id, index) in &self.0 {
            let Some(copies) = copies.get(id) else { continue };
            let fitting = copies.iter().filter(|it| it.may_wait || it.arrived >= latest.0);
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
