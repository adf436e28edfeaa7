//! *Follows* the largest sessions that are not logged on here: reads their stored reports from the
//! nodes as they come, so that the time of a takeover does not depend on the size of the session.
//!
//! Invariants: a session is held only while a page is applied, so no Logon waits for a node's
//! answer to this thread.
//! Limits: the setting `followed_max`, [`REPORTS_MIN`].
//! Not here: what a page does to a session's state ([`Kept`]).

use crate::gateway::Gateway;
use crate::link;
use crate::reports::read_page;
use gavel_api::model::{FixSessionState, FixSessions};
use gavel_fix::driver::Kept;
use gavel_fix::{Config, Version};
use gavel_types::{ReportNo, SessionUuid};
use std::cmp::Reverse;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// A session with fewer reports is read quickly enough at its Logon.
const REPORTS_MIN: u64 = 8_192;
/// The pause between two pages of a session that has few new reports.
const PAUSE: Duration = Duration::from_millis(50);
/// After a page with this many reports, the next one is read at once.
const BACKLOG_REPORTS: usize = 1_024;
/// The sessions are listed again after this many times the duration of the last request, within the
/// two bounds, because a large reference data makes that request costly for the node.
const LIST_FACTOR: u32 = 50;
const LIST_EVERY_MIN: Duration = Duration::from_millis(500);
const LIST_EVERY_MAX: Duration = Duration::from_secs(5);

/// Follows sessions for as long as the process runs.
pub(crate) fn run(gateway: &Arc<Gateway>) {
    loop {
        let began = Instant::now();
        let mut busy = largest(gateway).unwrap_or_default();
        let every = (began.elapsed() * LIST_FACTOR).clamp(LIST_EVERY_MIN, LIST_EVERY_MAX);
        let until = Instant::now() + every;
        let mut is_listed_now = true;
        while Instant::now() < until {
            let mut has_backlog = false;
            busy.retain(|session| {
                let count = follow(gateway, session, is_listed_now);
                has_backlog |= count >= Some(BACKLOG_REPORTS);
                count.is_some()
            });
            is_listed_now = false;
            if !has_backlog {
                std::thread::sleep(PAUSE);
            }
        }
    }
}

/// The sessions to follow: those with the most live orders, and then with the most reports.
fn largest(gateway: &Gateway) -> Option<Vec<FixSessionState>> {
    let keys = &gateway.settings.keys;
    (keys.followed_max > 0 && gateway.is_ready()).then_some(())?;
    let FixSessions { mut sessions } = gateway.nodes.read("fix/sessions?stale=true").ok()?;
    sessions.retain(|it| {
        let may_log_on = it.definition.as_ref().map_or(keys.open, |it| it.disabled.is_none());
        may_log_on && it.next_report > REPORTS_MIN
    });
    sessions.sort_by_key(|it| Reverse((it.live_orders, it.connected, it.next_report)));
    sessions.truncate(keys.followed_max);
    Some(sessions)
}

/// Applies one page of a session, and returns its length; `None` if there was nothing new.
/// `is_listed_now` says that `state` is fresh enough to tell that without a request.
fn follow(gateway: &Gateway, state: &FixSessionState, is_listed_now: bool) -> Option<usize> {
    let id = state.session.parse::<SessionUuid>().ok()?.fix_id()?;
    let hold = || gateway.sessions.take_within(id, Duration::ZERO);
    // The version of a session outside the reference data is not known. If its Logon has another
    // one, the state is discarded.
    let guess = || Config::new(Version::Fix44, "", "");
    let config = || state.definition.as_ref().map_or_else(guess, link::config);
    let new = || Box::new(Kept::new(gateway.session_config(config())));
    let from = hold()?.kept.get_or_insert_with(new).wanted(ReportNo(state.next_report));
    if is_listed_now && from + 1 >= state.next_report {
        return None;
    }
    let page = read_page(gateway, SessionUuid::of_fix(id), from)?;
    let has_changed = hold()?.kept.as_mut()?.follow(from, &page, &gateway.listing.instruments());
    has_changed.then_some(page.len())
}
