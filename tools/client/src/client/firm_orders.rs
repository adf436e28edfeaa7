//! The calls by which a program lists and cancels the orders of all of its firm's sessions.

use super::Client;
use crate::{Event, FirmOrders, ListError, NoticeBody, Sequenced, SequencedBody, SubmitError};
use gavel_types::BusinessRejectReason::ThrottleLimitExceeded;
use gavel_types::{OpenOrder, SeqNo};
use std::time::{Duration, Instant};

/// The wait before a page that the throttle has refused is asked for again.
const THROTTLED_WAIT: Duration = Duration::from_millis(20);

impl Client {
    /// Queues a cancel of these orders. Its answer is an OrderMassActionReport with their number.
    /// Each order's own session gets its Canceled. If one order is named and none is cancelled, the
    /// report's response is Rejected.
    ///
    /// # Errors
    /// [`SubmitError`]: the request was not queued.
    pub fn cancel_firm_orders(&mut self, orders: FirmOrders) -> Result<SeqNo, SubmitError> {
        self.session.cancel_firm_orders(orders)
    }

    /// Queues a request for one page of these orders, which come as notices. `cursor` is 0 for the
    /// first page, and then that of the last page's end.
    ///
    /// # Errors
    /// [`SubmitError`]: the request was not queued.
    pub fn ask_open_orders(
        &mut self,
        orders: FirmOrders,
        cursor: u64,
    ) -> Result<SeqNo, SubmitError> {
        self.session.ask_open_orders(orders, cursor)
    }

    /// Fetches all pages of these orders, and waits at most `timeout` for each. Events go to `sink`
    /// meanwhile, and other notices stay in their queue.
    ///
    /// # Errors
    /// [`ListError`]: the list is not complete.
    pub fn open_orders(
        &mut self,
        orders: FirmOrders,
        timeout: Duration,
        sink: &mut impl FnMut(Event<'_>),
    ) -> Result<Vec<OpenOrder>, ListError> {
        let pick = |body| if let NoticeBody::OpenOrder(it) = body { Some(it) } else { None };
        self.list(|it, cursor| it.ask_open_orders(orders, cursor), pick, timeout, sink)
    }

    /// True if every message is answered, and every report delivered.
    pub(super) fn is_idle(&self) -> bool {
        self.is_established() && self.in_flight() == 0 && self.missing() == 0
    }

    /// Fetches all pages of a list. `ask` queues the request for the page at a cursor.
    pub(super) fn list<T>(
        &mut self,
        ask: impl Fn(&mut Self, u64) -> Result<SeqNo, SubmitError>,
        pick: impl Fn(NoticeBody) -> Option<T>,
        timeout: Duration,
        sink: &mut impl FnMut(Event<'_>),
    ) -> Result<Vec<T>, ListError> {
        let mut list = Vec::new();
        let mut cursor = 0;
        let mut began = Instant::now();
        loop {
            let from = self.next_report();
            let seq = ask(self, cursor)?;
            let mut refused = None;
            let mut on_event =
                |event: Event<'_>| match event {
                    Event::Report(Sequenced {
                        body: SequencedBody::BusinessReject(it), ..
                    }) if it.ref_seq == seq => refused = Some(it),
                    event => sink(event),
                };
            let left = timeout.saturating_sub(began.elapsed());
            if !self.poll_until(left, &mut on_event, Self::is_idle)? {
                return Err(ListError::Unanswered);
            }
            match refused {
                Some(it) if it.reason == ThrottleLimitExceeded && began.elapsed() < timeout => {
                    self.poll_until(THROTTLED_WAIT, sink, |_| false)?;
                }
                Some(it) => return Err(ListError::Refused(it)),
                None => match self.session.take_page(from, |it| list.extend(pick(it))) {
                    Some(0) => return Ok(list),
                    Some(next) => (cursor, began) = (next, Instant::now()),
                    None => return Err(ListError::Unanswered),
                },
            }
        }
    }
}
