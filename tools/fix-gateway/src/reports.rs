//! Reads the pages of stored reports that the admin API gives.

use crate::gateway::Gateway;
use anyhow::{Context, Result};
use base64::Engine;
use gavel_api::model::{FixSession, FixSessionState, ReportPage};
use gavel_fix::drop_copy::Stored;
use gavel_fix::{Instruments, Now, Recall, Session};
use gavel_types::{Nanos, ReportNo, SessionUuid};
use std::time::{Duration, Instant};

/// A search for an order is given up if no node gives a page for this long.
const RECALL_PATIENCE: Duration = Duration::from_secs(5);
const RECALL_PAUSE: Duration = Duration::from_millis(100);

/// A page's reports from number `from` on; `None` if the page is malformed.
pub(crate) fn decode(page: &ReportPage, from: u64) -> Option<Vec<Stored>> {
    let frames = base64::prelude::BASE64_STANDARD.decode(&page.frames).ok()?;
    let mut all = Stored::all_in(&frames)?;
    all.retain(|it| it.number >= from);
    Some(all)
}

/// A session's reports from number `from` on, or else from the oldest one that any node has. `None`
/// if no node answers, or the one that does has no such report.
pub(crate) fn read_page(gateway: &Gateway, session: SessionUuid, from: u64) -> Option<Vec<Stored>> {
    let nodes = &gateway.nodes;
    let path = format!("session/{session}/reports?from={from}");
    let page = decode(&nodes.read::<ReportPage>(&path).ok()?, from)?;
    if page.first()?.number == from {
        return Some(page);
    }
    let page_at = |node| decode(&nodes.read_at::<ReportPage>(node, &path).ok()?, from);
    let pages = (0..nodes.count()).filter_map(page_at);
    pages.min_by_key(|page| page.first().map_or(u64::MAX, |it| it.number))
}

/// Runs the search for the order of a bust.
pub(crate) fn run_recall(gateway: &Gateway, session: SessionUuid, mut recall: Recall) -> Recall {
    let mut answered = Instant::now();
    while let Some(from) = recall.wanted().filter(|_| answered.elapsed() < RECALL_PATIENCE) {
        match read_page(gateway, session, from) {
            Some(page) => {
                recall.read(&page);
                answered = Instant::now();
            }
            None => std::thread::sleep(RECALL_PAUSE),
        }
    }
    recall
}

/// The next MsgSeqNum of the firm and of the gateway, as a gateway would find them in the log.
/// `None` if the node no longer has the reports needed. `read(PATH)` must fetch `/admin/PATH`.
///
/// # Errors
/// Those of `read`.
pub fn read_numbers(
    definition: &FixSession,
    state: &FixSessionState,
    read: impl Fn(&str) -> Result<serde_json::Value>,
) -> Result<Option<[u64; 2]>> {
    let now = Now { mono: Nanos(0), utc: Nanos(0) };
    let instruments = Instruments::default();
    let mut session = Session::new(crate::link::config(definition));
    session.on_established(now, ReportNo(state.next_report));
    while let Some(ReportNo(mut next)) = session.take_replay() {
        while next < state.next_report {
            let page = read(&format!("session/{}/reports?from={next}", state.session))?;
            let mut page =
                decode(&serde_json::from_value(page)?, next).context("a page is malformed")?;
            page.retain(|it| it.number < state.next_report);
            let Some((first, last)) = page.first().zip(page.last()) else { return Ok(None) };
            session.on_history_lost(now, ReportNo(first.number));
            next = last.number + 1;
            for Stored { number, stamp, report } in &page {
                session.on_report(now, ReportNo(*number), *stamp, report, &instruments);
            }
        }
    }
    let status = session.status();
    Ok((status.next_in > 0).then_some([status.next_in, status.next_out]))
}
