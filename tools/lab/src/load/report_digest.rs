//! A digest of one session's reports, by which two runs of the same messages are compared.
//!
//! Invariants: the envelope and the log position are left out, because they differ between runs.

use gavel_client::{Depth, SequencedBody};
use gavel_types::{
    ExecId, MassQuoteAck, MdLevel, MdReqId, OrderId, OrderState, ReportNo, TrdMatchId,
};
use sha2::{Digest, Sha256};
use zerocopy::IntoBytes;

#[derive(Clone, Default)]
pub(crate) struct ReportDigest {
    hash: Sha256,
    /// False to leave out the ids that the venue assigns, which depend on its earlier orders.
    keeps_ids: bool,
}

impl ReportDigest {
    pub(crate) fn new(keeps_ids: bool) -> Self {
        Self { hash: Sha256::new(), keeps_ids }
    }

    pub(crate) fn add(&mut self, number: ReportNo, mut body: SequencedBody<'_>) {
        if !self.keeps_ids {
            clear_ids(&mut body);
        }
        let hash = &mut self.hash;
        hash.update(number.0.to_le_bytes());
        match body {
            SequencedBody::NotApplied(body) => hash.update(body.as_bytes()),
            SequencedBody::BusinessReject(body) => hash.update(body.as_bytes()),
            SequencedBody::New(body) => hash.update(body.as_bytes()),
            SequencedBody::Trade(body) => hash.update(body.as_bytes()),
            SequencedBody::Canceled(body) => hash.update(body.as_bytes()),
            SequencedBody::Replaced(body) => hash.update(body.as_bytes()),
            SequencedBody::Rejected(body) => hash.update(body.as_bytes()),
            SequencedBody::CancelReject(body) => hash.update(body.as_bytes()),
            SequencedBody::MassAction(body) => hash.update(body.as_bytes()),
            SequencedBody::Status(body) => hash.update(body.as_bytes()),
            SequencedBody::Triggered(body) => hash.update(body.as_bytes()),
            SequencedBody::Restated(body) => hash.update(body.as_bytes()),
            SequencedBody::Steering(body) => hash.update(body.as_bytes()),
            SequencedBody::MarketData(body) => {
                hash_book(hash, body.md_req_id, [body.bids.iter(), body.asks.iter()]);
            }
        }
    }

    /// Adds what [`Self::add`] adds for the same snapshot.
    pub(crate) fn add_depth(&mut self, depth: &Depth) {
        self.hash.update(depth.number.0.to_le_bytes());
        let sides = [&depth.bids, &depth.asks].map(|side| side.iter().copied());
        hash_book(&mut self.hash, depth.md_req_id, sides);
    }

    pub(crate) fn add_ack(&mut self, number: ReportNo, ack: &MassQuoteAck) {
        self.hash.update(number.0.to_le_bytes());
        self.hash.update(ack.quote_id.to_le_bytes());
        self.hash.update(ack.reasons.as_bytes());
    }

    pub(crate) fn value(&self) -> [u8; 32] {
        self.hash.clone().finalize().into()
    }
}

fn hash_book(hash: &mut Sha256, id: MdReqId, sides: [impl ExactSizeIterator<Item = MdLevel>; 2]) {
    hash.update(id.as_bytes());
    for side in sides {
        hash.update((side.len() as u64).to_le_bytes());
        side.for_each(|level| hash.update(level.as_bytes()));
    }
}

/// Zeroes the ids that the venue assigns, in the kinds of reports that a load run can get.
fn clear_ids(body: &mut SequencedBody<'_>) {
    let clear = |order: &mut OrderState, exec_id: &mut ExecId| {
        order.order_id = OrderId(0);
        *exec_id = ExecId(0);
    };
    match body {
        SequencedBody::New(exec) => clear(&mut exec.order, &mut exec.exec_id),
        SequencedBody::Canceled(exec) => clear(&mut exec.order, &mut exec.exec_id),
        SequencedBody::Replaced(exec) => clear(&mut exec.order, &mut exec.exec_id),
        SequencedBody::Trade(exec) => {
            clear(&mut exec.order, &mut exec.exec_id);
            exec.trd_match_id = TrdMatchId(0);
        }
        SequencedBody::CancelReject(reject) => reject.order_id = OrderId(0),
        SequencedBody::MassAction(report) => report.report_id = 0,
        _ => {}
    }
}
