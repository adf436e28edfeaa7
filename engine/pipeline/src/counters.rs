//! Plain counters of the gateway, the sequencer and egress. Each agent owns its own.
//!
//! Not here: publishing the counters to other threads (the node's probes).

use gavel_contract::{BatchedSend, Deadline, Egress, Sent};
use gavel_link::Writer;
use gavel_types::{CancelReason, ConnId, Report, ReportBody, ReportKind};

/// An upper bound on `OrderRejectReason` codes, exclusive.
const REJECT_CODES: usize = 128;

/// What the gateway has done.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct GatewayCounts {
    /// Entries pushed into the ring to the sequencer.
    pub commands: u64,
    /// Bytes read from clients.
    pub received_bytes: u64,
    /// Connections that were ended because their client read too slowly.
    pub slow_readers: u64,
    /// How often a connection lost its place because its backlog exceeded the quota.
    pub backlogs: u64,
    /// Reads that the transport announced only after a later arrival had been sequenced.
    pub late_arrivals: u64,
}

/// How full a ring is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Occupancy {
    /// Slots in use.
    pub used_slots: usize,
    /// All slots.
    pub depth_slots: usize,
}

impl Occupancy {
    pub(crate) fn of<T>(ring: &Writer<T>) -> Self {
        Self { used_slots: ring.depth() - ring.free(), depth_slots: ring.depth() }
    }
}

/// The reports that egress has released while its node was the primary.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReportCounts {
    /// Accepted new orders.
    pub new: u64,
    /// Rejected new orders, by `OrderRejectReason` code.
    pub rejected: [u64; REJECT_CODES],
    /// Accepted cancel requests.
    pub cancels: u64,
    /// Rejected cancel requests.
    pub cancel_rejects: u64,
    /// Accepted replaces and reductions.
    pub replaces: u64,
    /// Rejected replaces and reductions.
    pub replace_rejects: u64,
    /// BusinessMessageRejects.
    pub business_rejects: u64,
    /// Fills: two for each trade.
    pub fills: u64,
    /// Mass quotes that were applied.
    pub mass_quotes: u64,
    /// The sides that those had refused.
    pub quote_rejects: u64,
}

impl Default for ReportCounts {
    fn default() -> Self {
        Self {
            new: 0,
            rejected: [0; REJECT_CODES],
            cancels: 0,
            cancel_rejects: 0,
            replaces: 0,
            replace_rejects: 0,
            business_rejects: 0,
            fills: 0,
            mass_quotes: 0,
            quote_rejects: 0,
        }
    }
}

impl ReportCounts {
    #[inline(always)]
    pub(crate) fn count(&mut self, report: &Report) {
        match ReportKind::from_code(report.kind) {
            Some(ReportKind::New) => self.new += 1,
            Some(ReportKind::Trade) => self.fills += 1,
            Some(ReportKind::Replaced) => self.replaces += 1,
            _ => self.count_by_body(report),
        }
    }

    #[inline]
    fn count_by_body(&mut self, report: &Report) {
        let counter = match report.parse() {
            Ok(ReportBody::Canceled(exec)) => match CancelReason::from_code(exec.order.detail) {
                Some(CancelReason::Requested) => &mut self.cancels,
                Some(CancelReason::ReplacedToFilled) => &mut self.replaces,
                _ => return,
            },
            Ok(ReportBody::Rejected(exec)) => {
                &mut self.rejected[usize::from(exec.order.detail) % REJECT_CODES]
            }
            Ok(ReportBody::CancelReject(reject)) => match reject.response_to {
                b'1' => &mut self.cancel_rejects,
                _ => &mut self.replace_rejects,
            },
            Ok(ReportBody::BusinessReject(_)) => &mut self.business_rejects,
            Ok(ReportBody::MassQuoteAck(part)) => {
                self.quote_rejects += part.refused_sides(report.part.into()) as u64;
                self.mass_quotes += u64::from(report.part == 0);
                return;
            }
            _ => return,
        };
        *counter += 1;
    }
}

/// An egress port that counts its calls and the bytes sent.
#[derive(Debug)]
pub(crate) struct CountingPort<P> {
    pub(crate) port: P,
    pub(crate) sent_bytes: u64,
    pub(crate) sends: u64,
}

impl<P: Egress> Egress for CountingPort<P> {
    #[inline]
    fn send(&mut self, conn: ConnId, bytes: &[u8], not_after: Deadline) -> Sent {
        let sent = self.port.send(conn, bytes, not_after);
        self.sends += 1;
        if let Sent::Bytes(bytes) = sent {
            self.sent_bytes += bytes as u64;
        }
        sent
    }

    fn send_batch(&mut self, batch: &mut [BatchedSend<'_>], not_after: Deadline) {
        self.port.send_batch(batch, not_after);
        self.sends += batch.len() as u64;
        self.sent_bytes += batch.iter().map(|send| send.sent_bytes as u64).sum::<u64>();
    }

    fn finish(&mut self, conn: ConnId) {
        self.port.finish(conn);
    }

    fn has_news(&self) -> bool {
        self.port.has_news()
    }

    fn take_news(&mut self) -> usize {
        self.port.take_news()
    }
}
