//! Gives a program all that its session hears, one update at a time and in the venue's order.
//!
//! Inputs -> outputs: the events and notices of one poll -> a queue -> [`Update`]s.
//! Invariants: the socket is read only when the queue is empty. A checkpoint covers only the
//! updates that were taken. Only a rollback, a depth snapshot and the day's fills allocate.
//! Limits: [`QUEUED_MAX`].

use super::{Client, IN_BYTES, READS_MAX};
use crate::initiator::UNTAKEN_NOTICES_MAX;
use crate::{
    Acknowledged, ClientError, Event, LastReport, Notice, ReceiveTimes, Sequenced, SequencedBody,
    Settlements,
};
use gavel_types::{
    FillsEnd, MdLevel, MdReqId, Nanos, PastFill, ReportNo, Settlement, Stamp, SymbolId,
};

/// The length of the shortest report, NotApplied.
const REPORT_BYTES_MIN: usize = 80;

/// The updates for which a queue has room, besides those of reports that arrive during a
/// retransmission: as many as one read can bring, and some events.
const QUEUED_MAX: usize = IN_BYTES / REPORT_BYTES_MIN + 64;

// The notices of one poll fit the queue of a program that has not taken one yet.
const _: () = assert!(READS_MAX * QUEUED_MAX <= UNTAKEN_NOTICES_MAX);

/// What [`Client::next_update`] gives. Borrowed data is valid until the client's next call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Update<'a> {
    /// The session's next report, unless that is a notice or a depth snapshot.
    Report(&'a Report),
    /// The session's next report, if that is a bust, an instrument or another notice.
    Notice(&'a Notice),
    /// The session's next report, if that answers a MarketDataRequest.
    Depth(&'a Depth),
    /// Any [`Event`] but [`Event::Report`].
    Event(Event<'a>),
    /// The next fill of the list that [`Client::ask_fills`] has begun.
    PastFill(&'a PastFill),
    /// The end of that list.
    FillsEnd(FillsEnd),
}

/// A report with all that its message says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Report {
    pub sequenced: Sequenced<'static>,
    /// When the node received the request that the report answers.
    pub received: Option<Nanos>,
    /// What a fill in a funded instrument has moved, its fee included.
    pub settlement: Option<Settlement>,
}

/// MarketDataSnapshotFullRefresh: the top of one book, best prices first.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Depth {
    pub number: ReportNo,
    pub stamp: Stamp,
    pub md_req_id: MdReqId,
    pub symbol: SymbolId,
    pub bids: Vec<MdLevel>,
    pub asks: Vec<MdLevel>,
}

enum Queued {
    /// A report, or the stand-in of the oldest notice.
    Report(Report),
    Depth(Depth),
    Event(Event<'static>),
    /// The event, with an empty `lost`, and that list.
    RolledBack(Event<'static>, Vec<Acknowledged>),
}

pub(super) struct Updates {
    queue: Vec<Queued>,
    taken: usize,
    /// The last report that the program has taken.
    last: LastReport,
    notice: Option<Notice>,
    past_fill: Option<PastFill>,
    receive_times: ReceiveTimes,
    settlements: Settlements,
}

impl Updates {
    /// The last report that the program has taken, if later ones may be queued.
    pub(super) fn last_taken(&self) -> Option<LastReport> {
        (self.taken < self.queue.len()).then_some(self.last)
    }

    pub(super) fn roll_back_to(&mut self, surviving: LastReport) {
        self.last = surviving;
    }
}

/// A body without borrowed data. `Err` has the one kind that has such.
#[inline(always)]
fn owned<'a>(
    body: &SequencedBody<'a>,
) -> Result<SequencedBody<'static>, crate::MarketDataSnapshot<'a>> {
    macro_rules! copy {
        ($($kind:ident)+) => {
            match *body {
                $(SequencedBody::$kind(it) => Ok(SequencedBody::$kind(it)),)+
                SequencedBody::MarketData(snapshot) => Err(snapshot),
            }
        };
    }
    copy!(NotApplied BusinessReject New Trade Canceled Replaced Rejected CancelReject MassAction
        Status Triggered Restated Steering)
}

impl Updates {
    #[inline(always)]
    fn push(&mut self, event: Event<'_>) {
        let Event::Report(report) = &event else { return self.push_event(event) };
        let Sequenced { number, stamp, envelope, poss_resend, .. } = *report;
        self.queue.push(match owned(&report.body) {
            Ok(body) => Queued::Report(Report {
                sequenced: Sequenced { number, stamp, envelope, poss_resend, body },
                received: self.receive_times.of(report),
                settlement: self.settlements.of(report),
            }),
            Err(snapshot) => Queued::Depth(Depth {
                number,
                stamp,
                md_req_id: snapshot.md_req_id,
                symbol: snapshot.symbol,
                bids: snapshot.bids.iter().collect(),
                asks: snapshot.asks.iter().collect(),
            }),
        });
    }

    #[cold]
    fn push_event(&mut self, event: Event<'_>) {
        self.queue.push(Queued::Event(match event {
            Event::Report(_) => unreachable!("a report is queued as one"),
            Event::RolledBack { last, surviving, lost, is_complete } => {
                let event = Event::RolledBack { last, surviving, lost: &[], is_complete };
                return self.queue.push(Queued::RolledBack(event, lost.to_vec()));
            }
            Event::Established(it) => Event::Established(it),
            Event::HistoryLost { from, until } => Event::HistoryLost { from, until },
            Event::Finished { until } => Event::Finished { until },
            Event::Renumbered { from, to, count } => Event::Renumbered { from, to, count },
            Event::IntakeStopped(reason) => Event::IntakeStopped(reason),
            Event::IntakeResumed => Event::IntakeResumed,
            Event::Disconnected(reason) => Event::Disconnected(reason),
        }));
    }
}

impl Client {
    /// Allocates the queue of updates now, and not in the first [`Client::next_update`]. The C
    /// library promises that opening a client allocates its memory.
    #[doc(hidden)]
    pub fn prepare_updates(&mut self) {
        if self.updates.is_some() {
            return;
        }
        let room = QUEUED_MAX + self.config.early_bytes / REPORT_BYTES_MIN;
        self.updates = Some(Box::new(Updates {
            queue: Vec::with_capacity(room),
            taken: 0,
            last: self.session.checkpoint().last,
            notice: None,
            past_fill: None,
            receive_times: self.session.receive_times(),
            settlements: self.session.settlements(),
        }));
        self.session.reserve_notices(room);
    }

    /// Takes the next update, and polls if none is queued. It never blocks; `None` means that the
    /// program may [wait](Client::wait). Busts and changes of phase keep their place among fills,
    /// and the program can send an order between two updates. The first call allocates the queue.
    ///
    /// ```no_run
    /// # use gavel_client::{Client, Order, SequencedBody, Update};
    /// # use gavel_types::ClOrdId;
    /// # fn hedge(mut client: Client) -> Result<(), Box<dyn std::error::Error>> {
    /// while let Some(update) = client.next_update()? {
    ///     if let Update::Report(report) = update
    ///         && let SequencedBody::Trade(fill) = report.sequenced.body
    ///     {
    ///         let (id, side) = (ClOrdId(fill.exec_id.0), fill.order.side.opposite());
    ///         client.submit(&Order::market(id, fill.order.symbol, side, fill.last_qty).into())?;
    ///         client.flush();
    ///     }
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`Client::poll`], once every update is taken.
    #[inline]
    pub fn next_update(&mut self) -> Result<Option<Update<'_>>, ClientError> {
        if !self.has_update() {
            let polled = self.refill();
            if !self.has_update() {
                return polled.map(|()| None);
            }
        }
        Ok(self.take_update())
    }

    /// True if [`Client::next_update`] has something to give without polling.
    #[inline]
    pub(super) fn has_update(&self) -> bool {
        self.updates.as_ref().is_some_and(|updates| {
            updates.taken < updates.queue.len()
                || self.session.next_notice().is_some()
                || self.session.has_past_fills()
        })
    }

    fn refill(&mut self) -> Result<(), ClientError> {
        self.prepare_updates();
        // Notices that a poll has left before the first update are older than all that comes now.
        if self.has_update() {
            return Ok(());
        }
        let mut updates = self.updates.take().expect("they are prepared");
        updates.queue.clear();
        updates.taken = 0;
        updates.last = self.session.checkpoint().last;
        self.session.mark_notices(true);
        self.reads_max = 1;
        let polled = self.poll_into(&mut |event| updates.push(event));
        self.reads_max = READS_MAX;
        self.session.mark_notices(false);
        self.updates = Some(updates);
        polled.map(drop).inspect_err(|error| self.halt_if_given_up(*error))
    }

    /// Keeps queued orders from reaching a venue that comes back after the program was told that
    /// the client has given up.
    #[cold]
    fn halt_if_given_up(&mut self, error: ClientError) {
        if matches!(error, ClientError::GaveUp { .. }) {
            self.gave_up = Some(error);
            self.session.close(self.now());
            self.link = super::Link::Halted;
        }
    }

    #[inline]
    fn take_update(&mut self) -> Option<Update<'_>> {
        let Self { updates, session, .. } = self;
        let Updates { queue, taken, last, notice, past_fill, .. } = updates.as_deref_mut()?;
        let Some(queued) = queue.get(*taken) else {
            // A call that polls by itself, such as `open_orders`, may have left notices.
            if session.next_notice().is_some() {
                return Some(Update::Notice(notice.insert(session.take_notice()?)));
            }
            return match session.take_past_fill() {
                Some(fill) => Some(Update::PastFill(past_fill.insert(fill))),
                None => session.take_fills_end().map(Update::FillsEnd),
            };
        };
        *taken += 1;
        let mut pass =
            |number, Stamp { term, index, .. }| *last = LastReport { term, index, number };
        Some(match queued {
            Queued::Report(report) => {
                let Sequenced { number, stamp, .. } = report.sequenced;
                pass(number, stamp);
                match session.next_notice().is_some_and(|it| it.number == number) {
                    true => Update::Notice(notice.insert(session.take_notice()?)),
                    false => Update::Report(report),
                }
            }
            Queued::Depth(depth) => {
                pass(depth.number, depth.stamp);
                Update::Depth(depth)
            }
            Queued::RolledBack(Event::RolledBack { last, surviving, is_complete, .. }, lost) => {
                let (last, surviving, is_complete) = (*last, *surviving, *is_complete);
                Update::Event(Event::RolledBack { last, surviving, lost, is_complete })
            }
            Queued::Event(event) | Queued::RolledBack(event, _) => Update::Event(*event),
        })
    }
}
