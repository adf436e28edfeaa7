//! A gateway's binary session in memory. It delivers and replays reports as the SDK's client does.

use super::cluster::SharedCluster;
use super::wire::arriving;
use gavel_fix::driver::{BinarySession, Event};
use gavel_fix::{FillsItem, Instruments, Report, Request};
use gavel_types::{ConnId, FillsCursor, FillsEnd, Nanos, Random, ReportNo};
use gavel_wire::client::LastReport;
use std::cell::Ref;
use std::ops::Deref;

pub(super) struct Binary {
    cluster: SharedCluster,
    gateway: usize,
    session: usize,
    /// Whether the session's orders are cancelled when the connection is lost.
    cancels: bool,
    conn: Option<ConnId>,
    last: LastReport,
    /// The number of the report to deliver next; 0 if the next Establish decides it.
    next: u64,
    /// One more than the highest number that is known to exist.
    end: u64,
    /// The cluster's last restore before the connection began.
    restored_at: Nanos,
    random: Random,
}

impl Binary {
    pub(super) fn new(
        cluster: SharedCluster,
        (gateway, session): (usize, usize),
        cancels: bool,
        last: LastReport,
        random: Random,
    ) -> Self {
        let next = if last.number.0 == 0 { 0 } else { last.number.0 + 1 };
        Self {
            cluster,
            gateway,
            session,
            cancels,
            conn: None,
            last,
            next,
            end: next,
            restored_at: Nanos(0),
            random,
        }
    }

    fn establish(&mut self, sink: &mut impl FnMut(Event)) {
        let cluster = &mut *self.cluster.borrow_mut();
        if !cluster.has_primary() || !cluster.is_reachable_from(self.gateway) {
            return;
        }
        let reports = &cluster.node.reports[self.session];
        let LastReport { term, index, number } = self.last;
        let is_lost = (number.0 as usize).checked_sub(1).is_some_and(|at| {
            reports.get(at).is_none_or(|(stamp, _)| (stamp.term, stamp.index) != (term, index))
        });
        if is_lost || self.next > reports.len() as u64 + 1 {
            return sink(Event::RolledBack);
        }
        self.restored_at = cluster.restored_at;
        self.conn = cluster.establish((self.gateway, self.session), self.cancels);
        if self.conn.is_none() {
            return sink(Event::Occupied);
        }
        self.end = cluster.node.reports[self.session].len() as u64 + 1;
        self.next = if self.next == 0 { self.end } else { self.next };
        sink(Event::Established);
    }
}

impl BinarySession for Binary {
    fn poll(&mut self, sink: &mut impl FnMut(Event)) {
        if self.conn.is_none() {
            return self.establish(sink);
        }
        let cluster = &mut *self.cluster.borrow_mut();
        if self.restored_at != cluster.restored_at {
            self.conn = None;
            return sink(Event::Disconnected);
        }
        let time = cluster.node.time;
        let is_up = cluster.line(self.session, self.conn).map(|it| it.heard = time).is_some();
        let reports = &cluster.node.reports[self.session];
        let oldest = cluster.node.oldest[self.session];
        if is_up && self.next < oldest {
            sink(Event::HistoryLost { from: ReportNo(self.next), until: ReportNo(oldest) });
            self.next = oldest;
        }
        // Some of the reports that were under way arrive in the same poll as the connection's end.
        let made = if is_up { reports.len() } else { self.end as usize - 1 };
        let waiting = &reports[self.next as usize - 1..made];
        let mut notices = Vec::new();
        for &(stamp, report) in &waiting[..arriving(waiting.len(), &mut self.random)] {
            let number = ReportNo(self.next);
            match report {
                Report::Memo(_) | Report::Bust(..) => {
                    notices.push(Event::Report(number, stamp, report))
                }
                _ => sink(Event::Report(number, stamp, report)),
            }
            self.last = LastReport { term: stamp.term, index: stamp.index, number };
            self.next += 1;
        }
        self.end = made as u64 + 1;
        if !is_up {
            self.conn = None;
            sink(Event::Disconnected);
        }
        notices.into_iter().for_each(sink);
    }

    fn is_established(&self) -> bool {
        self.conn.is_some()
    }

    fn next_report(&self) -> ReportNo {
        ReportNo(self.next)
    }

    fn missing(&self) -> u64 {
        self.end - self.next
    }

    fn last_report(&self) -> LastReport {
        self.last
    }

    fn replay_from(&mut self, from: ReportNo) -> bool {
        let may = self.missing() == 0;
        if may {
            self.next = self.next.min(from.0);
        }
        may
    }

    fn submit(&mut self, requests: impl Iterator<Item = Request>) {
        let requests =
            requests.take(self.conn.map_or(0, |_| self.random.pick(&[0, 3, 1_024, 1_024])));
        match self.cluster.borrow_mut().line(self.session, self.conn) {
            Some(line) => line.requests.extend(requests),
            None => requests.for_each(drop),
        }
    }

    /// Does nothing, because the simulated node stores no trades.
    fn ask_fills(&mut self) {}

    /// Answers as a node without a store of trades does.
    fn read_fills(
        &mut self,
        take: impl FnOnce(&Instruments, &mut dyn FnMut() -> Option<FillsItem>),
    ) {
        let next = FillsCursor::default();
        let end = FillsEnd { request_id: 1, next, is_last: true, has_gap: true };
        take(&self.instruments(), &mut || Some(FillsItem::End(end)));
    }

    fn reconnect(&mut self, last: LastReport) -> std::io::Result<()> {
        let place = (self.gateway, self.session);
        let random = self.random.split();
        *self = Self::new(self.cluster.clone(), place, self.cancels, last, random);
        Ok(())
    }

    /// Does nothing: the drop ends the connection, and the simulated node needs no logout.
    fn close(self) {}

    fn instruments(&self) -> impl Deref<Target = Instruments> {
        Ref::map(self.cluster.borrow(), |cluster| &cluster.node.instruments)
    }
}

impl Drop for Binary {
    fn drop(&mut self) {
        if let Some(line) = self.cluster.borrow_mut().line(self.session, self.conn) {
            line.is_closed = true;
        }
    }
}
