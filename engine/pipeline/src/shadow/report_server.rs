//! Serves egress's requests for stored reports.
//!
//! Inputs -> outputs: empty pages -> filled pages, or the answer that the reports are gone.
//! Invariants: every page is returned exactly once. A request waits only until the shadow has
//! applied the record that released the wanted reports. It is never answered from an earlier
//! session with the same id. Requests for reports that another member may have wait for a while.
//! Limits: one request per page.

use super::report_store::{Found, ReportStore};
use super::{Context, FETCHES_PER_CYCLE};
use crate::resend_fetch_messages::{Answer, Fetch, Fetched, Flow};
use alloc::collections::{BTreeSet, VecDeque};
use alloc::vec::Vec;
use gavel_contract::{Codec, FileStore};
use gavel_link::{Reader, Writer};
use gavel_types::{Index, Nanos};

/// How long a request for reports that are being fetched keeps its page from other connections.
const PARKED_NS: u64 = 20_000_000;

/// The least time between two pages of fills, so that firms' queries cannot make the shadow lag.
const FILLS_INTERVAL_NS: u64 = 5_000_000;

#[derive(Debug)]
pub(super) struct ReportServer {
    fetches: Reader<Fetch>,
    pub(super) fetched: Writer<Fetched>,
    /// Requests for records that the shadow has not applied yet.
    waiting: Vec<Fetch>,
    /// Requests for a firm's fills, oldest first, and when the next may be served (monotone).
    for_fills: VecDeque<Fetch>,
    fills_at: Nanos,
    /// True if absent reports are fetched from other members.
    pub(super) has_peers: bool,
    /// True while they are sought there.
    pub(super) is_lacking: bool,
    /// True if that search has been stuck for longer than a client should wait.
    pub(super) is_overdue: bool,
    /// Requests for such reports, and when they go back to egress (monotone).
    parked: Vec<Fetch>,
    parked_until: Nanos,
    /// The slots of the sessions whose clients have asked for such reports.
    pub(super) urgent: BTreeSet<u32>,
    /// A planted bug: every page skips its first report.
    #[cfg(feature = "mutate")]
    pub(super) skips_one: bool,
}

impl ReportServer {
    pub(super) fn new(fetches: Reader<Fetch>, fetched: Writer<Fetched>, pages: usize) -> Self {
        assert!(fetched.depth() >= pages, "there is room for every page");
        Self {
            fetches,
            fetched,
            waiting: Vec::with_capacity(pages),
            for_fills: VecDeque::with_capacity(pages),
            fills_at: Nanos(0),
            has_peers: false,
            is_lacking: false,
            is_overdue: false,
            parked: Vec::new(),
            parked_until: Nanos(0),
            urgent: BTreeSet::new(),
            #[cfg(feature = "mutate")]
            skips_one: false,
        }
    }

    /// True if a request waits for the shadow to apply more records.
    pub(super) fn has_waiting(&self) -> bool {
        !self.waiting.is_empty() || !self.for_fills.is_empty()
    }

    /// True if what the stores lack may still come from another member.
    pub(super) fn may_get_more(&self, store: &ReportStore) -> bool {
        self.has_peers && (self.is_lacking || store.is_torn)
    }

    /// Tells egress to repeat the parked requests, if that is due. Returns how many.
    pub(super) fn return_parked(&mut self, now: Nanos) -> usize {
        if !self.is_lacking {
            self.urgent.clear();
        } else if now < self.parked_until {
            return 0;
        }
        self.parked_until = Nanos(now.0 + PARKED_NS);
        let count = self.parked.len();
        while let Some(fetch) = self.parked.pop() {
            self.give_back(fetch, Answer::Later);
        }
        count
    }

    /// Answers the requests that are ready, in order. Returns how many it served.
    pub(super) fn serve<F: FileStore, C: Codec>(
        &mut self,
        store: &mut ReportStore,
        context: &mut Context<F, C>,
        applied: Index,
    ) -> usize {
        let served = self.serve_from(store, &mut context.files, &mut context.codec, applied);
        context.counts.pages += served as u64;
        served
    }

    /// As [`ReportServer::serve`], for a caller that has already borrowed the ports.
    pub(super) fn serve_from(
        &mut self,
        store: &mut ReportStore,
        files: &mut impl FileStore,
        codec: &mut impl Codec,
        applied: Index,
    ) -> usize {
        let mut served = 0;
        let mut at = 0;
        while at < self.waiting.len() && served < FETCHES_PER_CYCLE {
            if self.waiting[at].released > applied {
                at += 1;
                continue;
            }
            let fetch = self.waiting.remove(at);
            self.answer(fetch, store, files, codec, applied);
            served += 1;
        }
        while served < FETCHES_PER_CYCLE {
            let Some(fetch) = self.fetches.pop() else { break };
            self.answer(fetch, store, files, codec, applied);
            served += 1;
        }
        served
    }

    fn answer(
        &mut self,
        mut fetch: Fetch,
        store: &mut ReportStore,
        files: &mut impl FileStore,
        codec: &mut impl Codec,
        applied: Index,
    ) {
        if matches!(fetch.flow, Flow::Fills(_)) {
            return self.for_fills.push_back(fetch);
        }
        if applied < fetch.begun {
            self.waiting.push(fetch);
            return;
        }
        let answer = match store.fill(&mut fetch, files, codec) {
            Found::Filled => {
                #[cfg(feature = "mutate")]
                if self.skips_one {
                    fetch.page.skip_one();
                }
                Answer::Filled
            }
            Found::Gone(_) if self.may_get_more(store) && (store.is_torn || !self.is_overdue) => {
                self.urgent.insert(fetch.slot.0);
                self.parked.push(fetch);
                return;
            }
            Found::Gone(oldest) => Answer::Gone { oldest },
            Found::Unknown if applied < fetch.released => {
                self.waiting.push(fetch);
                return;
            }
            Found::Unknown => Answer::Gone { oldest: fetch.until },
        };
        self.give_back(fetch, answer);
    }

    /// Has `fill` answer the oldest request for fills, once its turn has come and the shadow has
    /// every trade of which its client may know. Returns how many requests it has answered.
    pub(super) fn serve_fills(
        &mut self,
        now: Nanos,
        applied: Index,
        fill: impl FnOnce(&mut Fetch) -> Answer,
    ) -> usize {
        let is_due = |fetch: &mut Fetch| fetch.released <= applied && self.fills_at <= now;
        let Some(mut fetch) = self.for_fills.pop_front_if(is_due) else { return 0 };
        self.fills_at = Nanos(now.0 + FILLS_INTERVAL_NS);
        let answer = fill(&mut fetch);
        self.give_back(fetch, answer);
        1
    }

    fn give_back(&mut self, fetch: Fetch, answer: Answer) {
        let Fetch { conn, flow, page, .. } = fetch;
        self.fetched.push_and_wake(Fetched { conn, flow, page, answer });
    }

    /// Answers every request with Gone. Used once the shadow has stopped.
    pub(super) fn refuse_all(&mut self) -> usize {
        let mut refused = 0;
        self.waiting.append(&mut self.parked);
        self.waiting.extend(self.for_fills.drain(..));
        while let Some(fetch) = self.waiting.pop().or_else(|| self.fetches.pop()) {
            let answer = Answer::Gone { oldest: fetch.until };
            self.give_back(fetch, answer);
            refused += 1;
        }
        refused
    }
}
