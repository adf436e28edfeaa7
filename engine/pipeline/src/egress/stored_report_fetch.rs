//! Fetches reports that have left the in-memory windows from the shadow's report store.
//!
//! Inputs -> outputs: connections that want stored reports -> pages to the shadow and back.
//! Invariants: a page has one owner, and none is allocated or freed here. Connections get pages
//! round-robin; a stalled connection returns its page when others are waiting.
//! Limits: the Plan's number of pages; one per connection at a time.
//! Not here: disks, files, decompression.

use super::connection::{LinkState, PageWait, Pumped};
use super::past_fills::FillsAnswer;
use super::resend::Announce;
use super::{Egress, HOLD_NS};
use crate::resend_fetch_messages::{Answer, Fetch, Fetched, Flow, PAGE_BYTES, Page};
use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use gavel_contract::Egress as Port;
use gavel_link::{Reader, Writer};
use gavel_types::{Index, Nanos, RetransmitRejectCode};
use gavel_wire::server::{self, Stamps};

/// Egress's links to the shadow.
#[derive(Debug)]
pub struct FetchLinks {
    /// Pages to be filled.
    pub fetches: Writer<Fetch>,
    /// Pages filled.
    pub fetched: Reader<Fetched>,
}

/// The free pages, and the connections waiting for one.
#[derive(Debug)]
pub(super) struct Pages {
    links: Option<FetchLinks>,
    #[expect(clippy::vec_box, reason = "a page moves between here, its link and the shadow")]
    pub(super) free: Vec<Box<Page>>,
    /// The slots of the waiting connections, first come first served.
    waiting: VecDeque<u32>,
}

impl Pages {
    /// Allocates the pages.
    pub(super) fn new(links: Option<FetchLinks>, pages: usize, connections: usize) -> Self {
        let pages = if links.is_some() { pages } else { 0 };
        if let Some(links) = &links {
            assert!(links.fetches.depth() >= pages, "there is room for every page");
            assert!(pages > 0, "reports that are stored can be fetched");
        }
        Self {
            links,
            free: (0..pages).map(|_| Page::new()).collect(),
            waiting: VecDeque::with_capacity(connections),
        }
    }

    /// True if the shadow has returned a page.
    #[inline]
    pub(super) fn are_back(&self) -> bool {
        self.links.as_ref().is_some_and(|links| links.fetched.has_news())
    }

    /// True if the report store is disabled.
    #[inline]
    pub(super) fn is_off(&self) -> bool {
        self.links.is_none()
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.free.capacity() * (PAGE_BYTES + size_of::<Page>() + size_of::<usize>())
            + self.waiting.capacity() * size_of::<u32>()
    }

    /// A free page that no retransmission waits for.
    pub(super) fn take_spare(&mut self) -> Option<Box<Page>> {
        if self.waiting.is_empty() { self.free.pop() } else { None }
    }

    /// Sends a page to the shadow.
    pub(super) fn send(&mut self, fetch: Fetch) {
        if let Some(links) = &mut self.links {
            links.fetches.push_and_wake(fetch);
        }
    }

    /// True if a connection is waiting and no page is free.
    fn is_scarce(&self) -> bool {
        self.free.is_empty() && !self.waiting.is_empty()
    }
}

impl<P: Port> Egress<P> {
    /// Sets how a page that is to be filled wakes the shadow's thread.
    pub fn wake_shadow_by(&mut self, waker: core::task::Waker) {
        if let Some(links) = &mut self.pages.links {
            links.fetches.set_waker(waker);
        }
    }

    /// After a connection's turn, returns a page that it no longer needs, and queues it for a page
    /// if it needs one.
    pub(super) fn provide(&mut self, at: u32, pumped: Pumped) {
        let link = &mut self.conns[at as usize];
        if pumped != Pumped::Waiting && link.page.is_none() && link.resend.is_none() {
            // The usual case: live reports from the window.
            return;
        }
        let want = link.wanted(&self.windows);
        let fits = match (&want, &link.page) {
            (Some(want), Some((flow, page))) => {
                want.flow == *flow && want.from == page.first && !page.frames().is_empty()
            }
            _ => false,
        };
        if !fits && let Some((_, page)) = link.page.take() {
            self.pages.free.push(page);
        }
        if want.is_some() && !fits && link.page_wait == PageWait::Nothing {
            link.page_wait = PageWait::FreePage;
            self.pages.waiting.push_back(at);
        }
    }

    /// Takes the page from a client that is not reading, if other connections wait for one.
    pub(super) fn share(&mut self, at: u32, now: Nanos) {
        let link = &mut self.conns[at as usize];
        if self.pages.is_scarce()
            && now.since(link.moved_at) > HOLD_NS
            && let Some((_, page)) = link.page.take()
        {
            self.pages.free.push(page);
        }
    }

    /// Returns a closing connection's page to the free list.
    pub(super) fn take_page_back(&mut self, at: u32) {
        if let Some((_, page)) = self.conns[at as usize].page.take() {
            self.pages.free.push(page);
        }
        if let Some(FillsAnswer::Leaving(page)) = self.conns[at as usize].fills.take() {
            self.pages.free.push(page);
        }
    }

    /// Hands filled pages to their connections.
    #[inline(never)]
    pub(super) fn take_pages(&mut self, now: Nanos) -> usize {
        let mut taken = 0;
        while let Some(fetched) = self.pages.links.as_mut().and_then(|links| links.fetched.pop()) {
            self.take_fetched(fetched, now);
            taken += 1;
        }
        taken
    }

    /// Sends empty pages to the shadow, longest-waiting connection first.
    pub(super) fn send_pages(&mut self) -> usize {
        let mut sent = 0;
        while !self.pages.free.is_empty()
            && let Some(at) = self.pages.waiting.pop_front()
        {
            self.conns[at as usize].page_wait = PageWait::Nothing;
            self.fetch(at);
            sent += 1;
        }
        sent
    }

    #[inline(never)]
    fn fetch(&mut self, at: u32) {
        let released = self.links.release.read().index;
        // Stored reports are on a disk, however old the stamps are by the time that they are sent.
        let now_stamped = Stamps { by_memory: Index(0), ..self.stamps(released) };
        let link = &mut self.conns[at as usize];
        let is_over = matches!(link.state, LinkState::Free | LinkState::Stuck);
        let Some(want) = link.wanted(&self.windows).filter(|_| !is_over) else { return };
        let stamps = match want.flow {
            Flow::Live => *link.behind.get_or_insert(now_stamped),
            Flow::Resend | Flow::Fills(_) => {
                link.resend.map_or(now_stamped, |resend| resend.stamps)
            }
        };
        let Some(page) = self.pages.free.pop() else { return };
        link.page_wait = PageWait::Shadow;
        let fetch = Fetch {
            conn: link.conn,
            flow: want.flow,
            slot: want.slot,
            uuid: link.uuid,
            from: want.from,
            until: want.until,
            begun: self.begun[want.slot.0 as usize],
            released,
            reads: link.reads,
            reads_receive_times: link.reads_receive_times,
            stamps,
            page,
        };
        self.pages.send(fetch);
    }

    fn take_fetched(&mut self, fetched: Fetched, now: Nanos) {
        let Fetched { conn, flow, page, answer } = fetched;
        if let Flow::Fills(query) = flow {
            return self.take_fills((conn, query), page, answer);
        }
        let at = conn.0 as u32;
        let link = &mut self.conns[at as usize];
        let is_over = matches!(link.state, LinkState::Free | LinkState::Stuck);
        if link.conn != conn || is_over || link.page_wait != PageWait::Shadow {
            self.pages.free.push(page);
            return;
        }
        link.page_wait = PageWait::Nothing;
        match answer {
            Answer::Filled => {
                link.page = Some((flow, page));
                link.moved_at = now;
                self.mark(at);
            }
            Answer::Later => {
                self.pages.free.push(page);
                link.moved_at = now;
                self.mark(at);
            }
            Answer::Gone { oldest } => {
                self.pages.free.push(page);
                self.miss(at, flow, oldest);
            }
        }
    }

    /// Handles a fetch of reports that are no longer stored.
    fn miss(&mut self, at: u32, flow: Flow, stored: gavel_types::ReportNo) {
        let link = &mut self.conns[at as usize];
        let asked = link.resend.and_then(|resend| resend.announce);
        let (Flow::Resend, Some(Announce { timestamp, .. }), Some((slot, _))) =
            (flow, asked, link.live)
        else {
            // The reports were announced or are live, so disconnect: the client must reconnect and
            // request what is still available.
            self.cut_off(at, false);
            return;
        };
        link.resend = None;
        let uuid = link.uuid;
        let oldest = stored.min(self.windows.oldest(slot));
        let code = RetransmitRejectCode::OutOfRange;
        self.say(at, |out| server::retransmit_reject(uuid, timestamp, code, oldest, out));
    }
}
