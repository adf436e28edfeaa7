//! One symbol's requests, and its change from one cluster to the next.
//!
//! Invariants: requests are in flight at one cluster only; rejected ones go before all others.
//! Limits: [`HELD_MAX`].

use super::Sink;
use super::link::{Link, Sent};
use gavel_client::{Application, Event, Sequenced};
use gavel_types::SymbolId;
use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// A move that is taken back does not change the map, so one request is retried at this interval.
const RETRY: Duration = Duration::from_millis(20);
/// Beyond this many held reports they are delivered, even if the previous cluster has not answered.
const HELD_MAX: usize = 1 << 20;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Barrier {
    None,
    /// The barrier request, whose answer follows all earlier reports of the old cluster, was sent.
    /// Holds the link that the symbol map named at that time.
    Sent(usize),
    Passed(usize),
}

pub(super) struct Route {
    symbol: SymbolId,
    /// The link that requests are sent on.
    pub(super) link: usize,
    /// The link that the map names.
    mapped: usize,
    pub(super) queue: VecDeque<Application>,
    pub(super) in_flight: usize,
    /// The router's count of sends when this route last sent.
    pub(super) last_send: u64,
    rejected: Vec<Application>,
    /// Set while the symbol is known to be moving.
    retry_at: Option<Instant>,
    barrier: Barrier,
    /// Reports from other links, held back until this link's earlier ones have arrived.
    pub(super) held: Vec<(usize, Sequenced<'static>)>,
}

impl Route {
    pub(super) fn new(symbol: SymbolId, link: usize) -> Self {
        Self {
            symbol,
            link,
            mapped: link,
            queue: VecDeque::new(),
            in_flight: 0,
            last_send: 0,
            rejected: Vec::new(),
            retry_at: None,
            barrier: Barrier::None,
            held: Vec::new(),
        }
    }

    pub(super) fn aim(&mut self, link: usize) {
        self.mapped = link;
    }

    pub(super) fn unanswered(&self) -> usize {
        self.queue.len() + self.in_flight + self.rejected.len()
    }

    pub(super) fn on_answered(&mut self) {
        self.in_flight -= 1;
        self.retry_at = None;
    }

    pub(super) fn on_rejected(&mut self, request: Application, is_moving: bool) {
        self.in_flight -= 1;
        self.rejected.push(request);
        self.retry_at = is_moving.then(|| Instant::now() + RETRY);
    }

    pub(super) fn on_barrier(&mut self) {
        if let Barrier::Sent(next) = self.barrier {
            self.barrier = Barrier::Passed(next);
        }
    }

    /// Sends what can be sent. True while there is more to do.
    pub(super) fn advance(&mut self, links: &mut [Link], sink: Sink<'_>) -> bool {
        if matches!(self.barrier, Barrier::Passed(_)) || self.held.len() > HELD_MAX {
            for (at, report) in self.held.drain(..) {
                sink(&links[at].cluster, Event::Report(report));
            }
        }
        match self.barrier {
            Barrier::Sent(_) => return true,
            Barrier::Passed(next) => {
                (self.link, self.barrier, self.retry_at) = (next, Barrier::None, None)
            }
            Barrier::None => {}
        }
        let link = &mut links[self.link];
        if self.link != self.mapped || !self.held.is_empty() {
            if link.send(self.symbol, Sent::Barrier) {
                self.barrier = Barrier::Sent(self.mapped);
            }
            return true;
        }
        if self.in_flight == 0 {
            self.rejected.drain(..).rev().for_each(|request| self.queue.push_front(request));
        }
        while self.rejected.is_empty()
            && self.retry_at.is_none_or(|at| self.in_flight == 0 && at <= Instant::now())
            && self.queue.front().is_some_and(|it| link.send(self.symbol, Sent::Request(*it)))
        {
            self.queue.pop_front();
            self.in_flight += 1;
        }
        self.unanswered() > self.in_flight
    }
}
