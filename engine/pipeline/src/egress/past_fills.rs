//! Answers TradeCaptureReportRequest with a page that the shadow fills from its stored trades.
//!
//! Invariants: a connection has one such request at a time. Its answer goes out a few frames at a
//! time, and only while no report waits. Retransmissions get free pages first.
//! Not here: which fills a firm gets (shadow/past_fills.rs).

use super::connection::{LinkState, Pumped};
use super::{Egress, HOLD_NS, Left};
use crate::resend_fetch_messages::{Answer, Fetch, Flow, Page};
use alloc::boxed::Box;
use gavel_contract::Egress as Port;
use gavel_types::{ConnId, FillsEnd, FillsQuery, Nanos, ReportNo};
use gavel_wire::server;

#[derive(Debug)]
pub(super) enum FillsAnswer {
    Awaited,
    /// The frames that are not queued yet.
    Leaving(Box<Page>),
}

impl<P: Port> Egress<P> {
    pub(super) fn fetch_fills(&mut self, conn: ConnId, query: FillsQuery) {
        let Some(at) = self.open(conn) else { return };
        let released = self.links.release.read().index;
        let stamps = self.stamps(released);
        let link = &mut self.conns[at as usize];
        let Some((slot, _)) = link.live.filter(|_| link.state == LinkState::Open) else { return };
        let page = link.fills.is_none().then(|| self.pages.take_spare()).flatten();
        let Some(page) = page else {
            return self.end_without_fills(at, query, self.pages.is_off());
        };
        link.fills = Some(FillsAnswer::Awaited);
        self.pages.send(Fetch {
            conn,
            flow: Flow::Fills(query),
            slot,
            uuid: link.uuid,
            from: ReportNo(0),
            until: ReportNo(0),
            begun: self.begun[slot.0 as usize],
            released,
            reads: link.reads,
            reads_receive_times: link.reads_receive_times,
            stamps,
            page,
        });
    }

    /// Tells the client to ask again, or that this node cannot answer at all.
    fn end_without_fills(&mut self, at: u32, query: FillsQuery, is_for_good: bool) {
        let FillsQuery { request_id, after: next } = query;
        let end = FillsEnd { request_id, next, is_last: is_for_good, has_gap: is_for_good };
        self.say(at, |out| server::fills_end(&end, out));
    }

    pub(super) fn take_fills(
        &mut self,
        (conn, query): (ConnId, FillsQuery),
        page: Box<Page>,
        answer: Answer,
    ) {
        let at = conn.0 as u32;
        let link = &mut self.conns[at as usize];
        let is_awaited = link.conn == conn && link.fills.take().is_some();
        if is_awaited && answer == Answer::Filled {
            link.fills = Some(FillsAnswer::Leaving(page));
            return self.mark(at);
        }
        self.pages.free.push(page);
        if is_awaited {
            self.end_without_fills(at, query, true);
        }
    }

    /// Queues more of the answer after a connection's turn. `None` if that changes nothing.
    #[cold]
    pub(super) fn go_on_with_fills(&mut self, at: u32, now: Nanos, pumped: Pumped) -> Option<Left> {
        let link = &mut self.conns[at as usize];
        let is_leaving = |it: &mut FillsAnswer| matches!(it, FillsAnswer::Leaving(_));
        let FillsAnswer::Leaving(mut page) = link.fills.take_if(is_leaving)? else { return None };
        let is_open = link.state == LinkState::Open;
        let is_stalled = pumped == Pumped::Full && now.since(link.moved_at) > HOLD_NS;
        if is_open && is_stalled && self.pages.free.is_empty() {
            self.pages.free.push(page);
            self.cut_off(at, false);
            return Some(Left::More);
        }
        let has_turn = is_open && pumped == Pumped::Idle;
        if has_turn {
            page.from_bytes += link.say_frames(page.frames());
        }
        if is_open && !page.frames().is_empty() {
            link.fills = Some(FillsAnswer::Leaving(page));
        } else {
            self.pages.free.push(page);
        }
        has_turn.then_some(Left::More)
    }
}
