//! The calls by which a program sees and moves money.

use super::Client;
use crate::{
    Balances, BatchError, Event, ListError, NoticeBody, Sequenced, SequencedBody, Settlements,
    SubmitError, TransferError, TransferRequest,
};
use gavel_types::{Balance, BusinessReject, SeqNo, TransferReport, TransferResult};
use std::collections::BTreeMap;
use std::time::Duration;

/// The answers to a batch so far.
#[derive(Default)]
struct Answers {
    reports: Vec<TransferReport>,
    /// By the transfer's place in the batch.
    rejects: BTreeMap<u64, BusinessReject>,
}

impl Client {
    /// A handle by which a sink of events learns each fill's fee.
    pub fn settlements(&mut self) -> Settlements {
        self.session.settlements()
    }

    /// Queues a request for one page of balances, which come as notices. `cursor` is 0 for the
    /// first page, and then that of the last page's end.
    ///
    /// # Errors
    /// [`SubmitError`]: the request was not queued.
    pub fn ask_balances(&mut self, which: Balances, cursor: u64) -> Result<SeqNo, SubmitError> {
        self.session.ask_balances(which, cursor)
    }

    /// Fetches all pages of the balances that are not zero, like [`Client::open_orders`].
    ///
    /// # Errors
    /// [`ListError`]: the list is not complete.
    pub fn balances(
        &mut self,
        which: Balances,
        timeout: Duration,
        sink: &mut impl FnMut(Event<'_>),
    ) -> Result<Vec<Balance>, ListError> {
        let pick = |body| if let NoticeBody::Balance(it) = body { Some(it) } else { None };
        self.list(|it, cursor| it.ask_balances(which, cursor), pick, timeout, sink)
    }

    /// Queues a transfer. Its answer is a notice, whose `result` the caller must check, or a
    /// BusinessMessageReject.
    ///
    /// # Errors
    /// [`SubmitError`]: the request was not queued.
    pub fn submit_transfer(&mut self, asked: TransferRequest) -> Result<SeqNo, SubmitError> {
        self.session.submit_transfer(asked)
    }

    /// Makes a transfer. `Ok` means that it is done, now or earlier, and committed.
    ///
    /// # Errors
    /// [`TransferError`]: it was refused, or its outcome is unknown.
    pub fn transfer(
        &mut self,
        asked: TransferRequest,
        timeout: Duration,
        sink: &mut impl FnMut(Event<'_>),
    ) -> Result<TransferReport, TransferError> {
        self.transfer_all(&[asked], timeout, sink).map_or_else(|it| it.outcomes[0], |it| Ok(it[0]))
    }

    /// Makes transfers in their order, with `in_flight_max` of them under way. It gives up after
    /// `timeout` without an answer. Events go to `sink` meanwhile, and other notices stay queued.
    ///
    /// # Errors
    /// [`BatchError`], unless all are done.
    pub fn transfer_all(
        &mut self,
        batch: &[TransferRequest],
        timeout: Duration,
        sink: &mut impl FnMut(Event<'_>),
    ) -> Result<Vec<TransferReport>, BatchError> {
        let mut answers = Answers::default();
        let failure = self.send_batch(batch, &mut answers, timeout, sink).err();
        let mut reports = answers.reports.into_iter().peekable();
        let outcomes = Vec::from_iter((0..).zip(batch).map(|(at, asked)| {
            if let Some(reject) = answers.rejects.remove(&at) {
                return Err(TransferError::Rejected(reject));
            }
            // The node may have lost reports, so each must repeat its request.
            match reports.next_if(|it| *it == TransferReport::of(&asked.0, it.result, it.is_repeat))
            {
                Some(report) if report.result == TransferResult::Done => Ok(report),
                Some(report) => Err(TransferError::Refused(report.result)),
                None => Err(failure.unwrap_or(TransferError::Unanswered)),
            }
        }));
        outcomes.iter().copied().collect::<Result<_, _>>().map_err(|_| BatchError { outcomes })
    }

    fn send_batch(
        &mut self,
        batch: &[TransferRequest],
        answers: &mut Answers,
        timeout: Duration,
        sink: &mut impl FnMut(Event<'_>),
    ) -> Result<(), TransferError> {
        // Once the client is idle, all answers belong to the batch.
        self.poll_until(timeout, sink, Self::is_idle)?.ok_or(TransferError::Unanswered)?;
        let first = self.checkpoint().next_seq;
        let mut rest = batch.iter();
        let mut on_event = |event: Event<'_>| match event {
            Event::Report(Sequenced { body: SequencedBody::BusinessReject(it), .. }) => {
                answers.rejects.insert(it.ref_seq.0.wrapping_sub(first.0), it);
            }
            event => sink(event),
        };
        while rest.len() > 0 || !self.is_idle() {
            for asked in rest.by_ref().take(self.room().max(1)) {
                self.submit_transfer(*asked)?;
            }
            let from = self.next_report();
            let open = self.in_flight();
            let has_moved = |it: &Self| it.in_flight() < open || it.is_idle();
            let polled = self.poll_until(timeout, &mut on_event, has_moved);
            self.session.take_transfers(from, &mut answers.reports);
            polled?.ok_or(TransferError::Unanswered)?;
        }
        Ok(())
    }
}
