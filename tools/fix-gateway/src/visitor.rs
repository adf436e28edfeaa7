//! *Visits* the sessions of absent firms: opens each at the primary, and renews its checkpoint.
//!
//! A checkpoint holds a session's numbers and orders, and is one of the stored reports, of which a
//! node deletes the oldest. Renewing it keeps it from deletion, however long the firm stays away.
//!
//! Invariants: a session is visited only after [`AWAY_S`] seconds without a connection, longer than
//! any cancel-on-disconnect delay. A visit resets that time, so other gateways do not repeat it.

use crate::gateway::Gateway;
use crate::link;
use crate::reference_data::CONFIRM_WAIT;
use gavel_api::model::FixSessions;
use gavel_venue::fix_sessions::comp_ids;
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::time::{Duration, Instant};

const AWAY_S: u64 = 300;
/// The longest pause between searches for sessions to visit. It is random, to stagger the gateways.
const PAUSE_MS_MAX: u64 = 120_000;
/// How long a list of absent firms is used before it is fetched again.
const ROUND: Duration = Duration::from_secs(1);

/// Visits sessions for as long as the process runs.
pub(crate) fn run(gateway: &Arc<Gateway>) {
    loop {
        std::thread::sleep(Duration::from_millis(RandomState::new().hash_one(0) % PAUSE_MS_MAX));
        while gateway.is_ready() && round(gateway) {}
    }
}

/// Visits the sessions that are due, those away longest first. Returns true if some are left.
fn round(gateway: &Gateway) -> bool {
    let Ok(FixSessions { mut sessions }) = gateway.nodes.read("fix/sessions") else { return false };
    sessions.retain(|it| it.away_s.is_some_and(|away_s| away_s >= AWAY_S));
    // Only a confirmed copy of the reference data tells of a rollback.
    if sessions.is_empty() || !gateway.reference_data.confirm(CONFIRM_WAIT) {
        return false;
    }
    sessions.sort_by_key(|it| std::cmp::Reverse(it.away_s));
    let began = Instant::now();
    let mut has_visited = false;
    for definition in sessions.iter().filter_map(|it| it.definition.as_ref()) {
        if began.elapsed() > ROUND {
            return has_visited;
        }
        let entry = gateway.reference_data.find(comp_ids(definition));
        let Some(entry) = entry.filter(|it| it.terms.definition.disabled.is_none()) else {
            continue;
        };
        let Some(mut held) = gateway.sessions.take(entry.id) else { continue };
        let Ok(mut link) = link::open(gateway, &entry, held.kept.take(), true) else { continue };
        link.session.visit(gateway.now());
        held.kept = link::finish(link, false);
        has_visited |= held.kept.is_some();
    }
    false
}
