//! Finds out which reports the firm has. FIX has no acknowledgements, so the gateway sends a
//! TestRequest behind its reports. An engine works in sequence: its Heartbeat with that TestReqID
//! proves that it has taken every message from the number that it expected at its Logon.
//!
//! That number is *in doubt* if the engine may not count as the venue does, and so may skip a
//! report unasked. Each Logon then puts the owed reports behind its answer.
//!
//! Invariants: nothing else is a proof: no Logout, no other message, and no lapse of time.

use super::connection::Connected;
use crate::SECOND_NS;
use crate::codec::{Message, Put, integer, msg_type, tag};
use crate::session_state::log_records::Entry;
use gavel_types::Nanos;

/// A TestRequest follows a report within half a heartbeat interval, and at most this long after it.
const ASK_AFTER_NS: u64 = 60 * SECOND_NS;

/// A connection's requests for proof.
#[derive(Debug, Default)]
pub(super) struct Receipts {
    /// How the TestReqIDs that count begin; empty before the first. The rest of each is the number
    /// of reports that were made before it.
    prefix: String,
    /// The highest number of reports that a TestReqID with that prefix names.
    asked: u64,
    /// When the next TestRequest is sent (monotone), if reports are waiting for one.
    due: Option<Nanos>,
}

impl Receipts {
    /// Asks for a proof without delay, so that even a short connection ends the repeats.
    pub(super) fn urgent() -> Self {
        Self { due: Some(Nanos(0)), ..Self::default() }
    }

    /// Makes the TestRequests so far void. Some engines answer one although a gap is open.
    pub(super) fn on_resend_request(&mut self) {
        *self = Self { due: self.due, ..Self::default() };
    }
}

impl Connected<'_> {
    /// Sends a TestRequest if reports have waited long enough for one.
    pub(super) fn ask_for_proof(&mut self) {
        let store = &self.history.fold.store;
        let receipts = &mut self.peer.receipts;
        if !self.peer.outflow.is_greeted() {
            return;
        }
        if store.reports <= store.delivered.max(receipts.asked) {
            receipts.due = None;
            return;
        }
        let due = Nanos(self.now.mono.0 + ASK_AFTER_NS.min(self.peer.heartbeat_ns / 2));
        if self.now.mono >= *receipts.due.get_or_insert(due) {
            if receipts.prefix.is_empty() {
                receipts.prefix = format!("{}-", self.now.utc.0 / 1_000_000);
            }
            receipts.asked = store.reports;
            receipts.due = None;
            let id = format!("{}{}", receipts.prefix, receipts.asked);
            self.send(msg_type::TEST_REQUEST, None, |body| _ = body.words(tag::TEST_REQ_ID, &id));
        }
    }

    pub(super) fn on_heartbeat(&mut self, heartbeat: &Message<'_>) {
        let Receipts { prefix, asked, .. } = &self.peer.receipts;
        let id = heartbeat.get(tag::TEST_REQ_ID).and_then(|id| id.strip_prefix(prefix.as_bytes()));
        let count = id.and_then(integer).filter(|count| count <= asked);
        self.note(count.map_or(Entry::Heard, Entry::Delivered));
    }

    /// Logs whether the number that the firm expects is in doubt.
    pub(super) fn set_doubt(&mut self, is_in_doubt: bool) {
        if std::mem::replace(&mut self.peer.is_in_doubt, is_in_doubt) != is_in_doubt {
            self.note(Entry::Doubt(is_in_doubt));
        }
    }
}
