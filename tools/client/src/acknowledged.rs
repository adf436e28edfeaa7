//! Recent acknowledgements, kept to name the orders that a rollback loses.
//!
//! Inputs -> outputs: answers as they are delivered; on a rollback, those that the log lost.
//! Invariants: sorted by record, so the lost ones are a suffix (SAFETY 19).
//! Limits: only the newest `acknowledged_max` are kept; a rollback that reaches further back is
//! reported as incomplete.
//! Not here: handling a rollback (initiator/handshake.rs).

use crate::answer::{Answer, Request};
use gavel_types::SeqNo;
use gavel_wire::client::LastReport;
use gavel_wire::server::{EstablishmentAck, EstablishmentReject};
use std::collections::VecDeque;

/// A message that the engine has answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Acknowledged {
    /// The sequence number that [`Client::submit`](crate::Client::submit) gave the message.
    pub seq: SeqNo,
    /// The message's ClOrdID, OrderID or MDReqID.
    pub name: u64,
    /// The report that answered the message, with its record's term and index.
    pub report: LastReport,
}

/// The newest answers.
pub(crate) struct History {
    answers: VecDeque<Acknowledged>,
    answers_max: usize,
    /// True if older answers were evicted, or were delivered to an earlier process.
    has_forgotten: bool,
    /// Messages that the engine had applied at a reconnect. Their answers come by retransmission.
    owed: VecDeque<(SeqNo, Request)>,
    owed_max: usize,
}

/// The effect of a rollback on this client.
pub(crate) struct Rollback<'a> {
    /// The newest answer that the log still has; all 0 if none is known.
    pub(crate) surviving: LastReport,
    pub(crate) lost: &'a [Acknowledged],
    /// True if `lost` lists every acknowledgement that was lost.
    pub(crate) is_complete: bool,
}

/// True if the log that `reject` describes still contains the report.
pub(crate) fn survives(report: &LastReport, reject: &EstablishmentReject<'_>) -> bool {
    report.number < reject.next_number
        && reject.runs.hold(report.term, report.index, reject.log_index)
}

impl History {
    pub(crate) fn new(answers_max: usize, owed_max: usize) -> Self {
        assert!(answers_max >= 1, "the newest answer is remembered");
        let answers = VecDeque::with_capacity(answers_max);
        let owed = VecDeque::with_capacity(owed_max);
        Self { answers, answers_max, has_forgotten: false, owed, owed_max }
    }

    /// Notes that the session has earlier answers, which this process has not seen.
    pub(crate) fn forget_earlier(&mut self) {
        self.has_forgotten = true;
    }

    pub(crate) fn push(&mut self, answer: Acknowledged) {
        if self.answers.len() == self.answers_max {
            self.answers.pop_front();
            self.has_forgotten = true;
        }
        self.answers.push_back(answer);
    }

    /// Notes a message that is applied, and whose answer has not come.
    pub(crate) fn owe(&mut self, message: (SeqNo, Request)) {
        if self.owed.len() == self.owed_max {
            self.owed.pop_front();
        }
        self.owed.push_back(message);
    }

    /// Takes an answer that was made before the last reconnect.
    pub(crate) fn push_retransmitted(&mut self, answer: Answer, report: LastReport) {
        if self.answers.back().is_some_and(|newest| newest.report.number >= report.number) {
            return;
        }
        // The answers of earlier messages may be among reports that the node no longer has.
        let Some(at) = self.owed.iter().position(|(seq, request)| answer.fits(*request, *seq))
        else {
            // The answer has no name here, so a rollback that reaches it is incomplete.
            self.answers.clear();
            return self.forget_earlier();
        };
        let (seq, Request { name, .. }) = self.owed[at];
        self.owed.drain(..=at);
        self.push(Acknowledged { seq, name, report });
    }

    /// Finds the acknowledged messages that are missing from the log that `reject` describes.
    pub(crate) fn rollback(&mut self, reject: &EstablishmentReject<'_>) -> Rollback<'_> {
        let answers = &*self.answers.make_contiguous();
        let kept = answers.partition_point(|answer| survives(&answer.report, reject));
        let (kept, lost) = answers.split_at(kept);
        let surviving = kept.last().map(|answer| answer.report);
        Rollback {
            is_complete: surviving.is_some() || !self.has_forgotten,
            surviving: surviving.unwrap_or_default(),
            lost,
        }
    }

    /// Finds the messages that rollbacks to `surviving` have named, and that the log of `ack` lacks
    /// too.
    pub(crate) fn revise(
        &mut self,
        ack: &EstablishmentAck<'_>,
        surviving: LastReport,
    ) -> Rollback<'_> {
        let is_complete = surviving.number.0 > 0 || !self.has_forgotten;
        let answers = &*self.answers.make_contiguous();
        let kept = answers.partition_point(|answer| {
            let LastReport { term, index, number } = answer.report;
            number < ack.next_number && ack.runs.hold(term, index, index)
        });
        Rollback { surviving, lost: &answers[kept..], is_complete }
    }

    /// Drops the answers after report `last`.
    pub(crate) fn forget_after(&mut self, last: &LastReport) {
        self.owed.clear();
        while self.answers.back().is_some_and(|answer| answer.report.number > last.number) {
            self.answers.pop_back();
        }
    }
}
