//! Begins a retransmission, or refuses it.
//!
//! Not here: sending its frames (connection.rs); fetching stored ones (stored_report_fetch.rs).

use super::Egress;
use super::connection::LinkState;
use super::resend_window::Cursor;
use gavel_contract::Egress as Port;
use gavel_types::{ConnId, Nanos, ReportNo, RetransmitRejectCode};
use gavel_wire::client::RetransmitRequest;
use gavel_wire::server::{self, Stamps};

/// A retransmission in progress. Its envelope stamps are fixed at the start, so that both pieces of
/// a partly sent frame have the same stamps.
#[derive(Clone, Copy, Debug)]
pub(super) struct Resend {
    pub(super) cursor: Cursor,
    pub(super) until: ReportNo,
    pub(super) stamps: Stamps,
    /// The Retransmission message, if it is still to be sent once the first frame has been fetched.
    pub(super) announce: Option<Announce>,
}

/// The fields of a FIXP Retransmission message.
#[derive(Clone, Copy, Debug)]
pub(super) struct Announce {
    pub(super) timestamp: Nanos,
    pub(super) from: ReportNo,
    pub(super) count: u64,
}

impl<P: Port> Egress<P> {
    /// Handles a FIXP RetransmitRequest: one at a time, for sent reports that are still in the
    /// window or the report store. Only the shadow knows what is stored, so a rejection may follow
    /// later.
    pub(super) fn retransmit(&mut self, conn: ConnId, request: &RetransmitRequest, now: Nanos) {
        let Some(at) = self.open(conn) else { return };
        let link = &self.conns[at as usize];
        if link.state != LinkState::Open {
            return;
        }
        let Some((slot, live)) = link.live else { return };
        let RetransmitRequest { uuid, timestamp, from, count } = *request;
        let oldest = self.windows.oldest(slot);
        let until = from.0.checked_add(count).map(ReportNo);
        let in_range = count > 0 && until.is_some_and(|until| until <= live.number);
        let refusal = if uuid != link.uuid {
            Some(RetransmitRejectCode::InvalidSession)
        } else if link.resend.is_some() {
            Some(RetransmitRejectCode::RequestLimitExceeded)
        } else if !in_range {
            Some(RetransmitRejectCode::OutOfRange)
        } else {
            None
        };
        let here = self.windows.seek(slot, from);
        let stored = (from.0 >= 1 && !self.pages.is_off()).then_some(Cursor::outside(from));
        match (refusal, until, here.or(stored)) {
            (None, Some(until), Some(cursor)) => {
                let mut stamps = self.stamps(self.links.release.read().index);
                if !self.conns[at as usize].takes_memory {
                    stamps.by_memory = gavel_types::Index(0);
                }
                let announce = match here {
                    Some(_) => None,
                    None => Some(Announce { timestamp, from, count }),
                };
                if announce.is_none() {
                    self.say(at, |out| server::retransmission(uuid, timestamp, from, count, out));
                }
                let link = &mut self.conns[at as usize];
                link.resend = Some(Resend { cursor, until, stamps, announce });
                link.is_catching_up = true;
                link.moved_at = now;
                self.mark(at);
            }
            (refusal, ..) => {
                let code = refusal.unwrap_or(RetransmitRejectCode::OutOfRange);
                self.say(at, |out| server::retransmit_reject(uuid, timestamp, code, oldest, out));
            }
        }
    }
}
