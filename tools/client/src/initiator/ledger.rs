//! Queues the requests to the ledger, and finds the outcomes of transfers among the notices.

use super::Initiator;
use crate::answer::{Request, RequestKind};
use crate::{Balances, NoticeBody, Settlements, SubmitError, TransferRequest};
use gavel_types::{BalanceQuery, ReportNo, SeqNo, TransferReport};
use gavel_wire::client::{encode_balances, encode_transfer};

impl Initiator {
    /// As [`Client::settlements`](crate::Client::settlements).
    pub fn settlements(&mut self) -> Settlements {
        self.settlements.get_or_insert_default().clone()
    }

    /// As [`Client::ask_balances`](crate::Client::ask_balances).
    ///
    /// # Errors
    /// [`SubmitError`]: the request was not queued.
    pub fn ask_balances(&mut self, which: Balances, cursor: u64) -> Result<SeqNo, SubmitError> {
        let request = Request { kind: RequestKind::Balances, name: which.0.request_id };
        let asked = BalanceQuery { cursor, ..which.0 };
        self.submit_encoded(request, |out| encode_balances(&asked, out))
    }

    /// As [`Client::submit_transfer`](crate::Client::submit_transfer).
    ///
    /// # Errors
    /// [`SubmitError`]: the request was not queued.
    pub fn submit_transfer(&mut self, asked: TransferRequest) -> Result<SeqNo, SubmitError> {
        let request = Request { kind: RequestKind::Transfer, name: asked.0.number };
        self.submit_encoded(request, |out| encode_transfer(&asked.0, out))
    }

    /// Moves the TransferReports from the report `from` on out of the notices.
    pub(crate) fn take_transfers(&mut self, from: ReportNo, into: &mut Vec<TransferReport>) {
        let notices = &mut self.notices;
        let new = notices.iter().rev().take_while(|it| it.number >= from).count();
        let mut kept = notices.len() - new;
        for at in notices.len() - new..notices.len() {
            if let NoticeBody::Transfer(report) = notices[at].body {
                into.push(report);
            } else {
                notices.swap(kept, at);
                kept += 1;
            }
        }
        notices.truncate(kept);
    }
}
