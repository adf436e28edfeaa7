//! The gateway's copy of the reference data's FIX sessions, and the thread that keeps it current.
//!
//! Invariants: one request to the nodes runs at a time, however many firms log on. While no node
//! answers, firms that are logged on keep trading under the last copy, and new Logons are refused.
//! Limits: requests are [`PAUSE`] to [`EVERY`] apart. A Logon waits at most [`CONFIRM_WAIT`].

use crate::gateway::{Gateway, Trouble};
use crate::passwords::hash_id;
use crate::venue_tls::VenueTls;
use gavel_api::lock;
use gavel_api::model::{FixRollback, FixTable, FixTerms, FixVenue};
use gavel_fix::{Rollback, Void};
use gavel_types::{ExecId, Nanos};
use gavel_venue::fix_sessions::{CompIds, comp_ids};
use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::{Duration, Instant};

/// The interval at which a node is asked for changes.
const EVERY: Duration = Duration::from_millis(250);
/// The least time between two requests.
const PAUSE: Duration = Duration::from_millis(5);
/// The longest time for which a Logon waits for a current copy.
pub(crate) const CONFIRM_WAIT: Duration = Duration::from_secs(5);

/// A FIX session that may log on.
#[derive(Debug, PartialEq)]
pub(crate) struct Entry {
    pub(crate) id: u64,
    pub(crate) terms: FixTerms,
    /// True for a session that is not in the reference data, and was admitted because of `--open`.
    pub(crate) is_open: bool,
}

impl Entry {
    pub(crate) fn name(&self) -> &str {
        self.terms.definition.name.as_deref().unwrap_or_default()
    }
}

/// Requests to refresh the copy are numbered. These are the last one made, tried and fulfilled.
#[derive(Clone, Copy, Default)]
struct Refreshes {
    asked: u64,
    tried: u64,
    confirmed: u64,
}

#[derive(Default)]
pub(crate) struct ReferenceData {
    entries: Mutex<HashMap<[String; 3], Arc<Entry>>>,
    /// The password hashes, each by its [`hash_id`].
    hashes: Mutex<Arc<HashMap<u64, String>>>,
    /// How often `entries` was replaced.
    version: AtomicU64,
    rollback: Mutex<Option<FixRollback>>,
    pub(crate) is_reachable: AtomicBool,
    pub(crate) requires_keys: AtomicBool,
    pub(crate) venue_tls: VenueTls,
    refreshes: Mutex<Refreshes>,
    asked: Condvar,
    tried: Condvar,
}

fn rollback_of(named: &FixRollback, id: u64) -> Rollback {
    let void = std::array::from_fn(|nth| {
        named.void.get(nth).map(|it| Void {
            from: Nanos(it.from_ns),
            until: Nanos(it.until_ns),
            last_exec_id: ExecId(it.last_exec_id),
        })
    });
    let is_confirmed = named.closed.as_ref().is_some_and(|it| it.binary_search(&id).is_err());
    Rollback {
        at: Nanos(named.time_ns),
        is_under_old_rules: named.under_old_rules,
        is_confirmed,
        void,
    }
}

impl ReferenceData {
    pub(crate) fn version(&self) -> u64 {
        self.version.load(SeqCst)
    }

    /// The last rollback that a node has named, as it concerns the session with this id.
    pub(crate) fn rollback(&self, id: u64) -> Rollback {
        lock(&self.rollback).as_ref().map(|it| rollback_of(it, id)).unwrap_or_default()
    }

    pub(crate) fn find(&self, names: CompIds<'_>) -> Option<Arc<Entry>> {
        lock(&self.entries).get(&names.map(String::from)).cloned()
    }

    pub(crate) fn hashes(&self) -> Arc<HashMap<u64, String>> {
        Arc::clone(&lock(&self.hashes))
    }

    /// Waits until the copy has every change of the reference data that was acknowledged before
    /// this call. Returns false if no node has confirmed that in time.
    pub(crate) fn confirm(&self, within: Duration) -> bool {
        let (deadline, mut refreshes) = (Instant::now() + within, lock(&self.refreshes));
        let first = refreshes.asked + 1;
        while refreshes.confirmed < first {
            let Some(left) = deadline.checked_duration_since(Instant::now()) else { return false };
            refreshes.asked += 1;
            self.asked.notify_one();
            let own = refreshes.asked;
            let is_open = |it: &mut Refreshes| it.tried < own && it.confirmed < first;
            let waited = self.tried.wait_timeout_while(refreshes, left, is_open);
            refreshes = waited.unwrap_or_else(PoisonError::into_inner).0;
        }
        true
    }

    fn replace(&self, sessions: Vec<(u64, FixTerms)>) {
        let hashes = sessions.iter().filter_map(|(_, it)| it.definition.password_hash.clone());
        *lock(&self.hashes) = Arc::new(hashes.map(|it| (hash_id(&it), it)).collect());
        let entries = sessions.into_iter().map(|(id, terms)| {
            let names = comp_ids(&terms.definition).map(String::from);
            (names, Arc::new(Entry { id, terms, is_open: false }))
        });
        let entries = entries.collect();
        *lock(&self.entries) = entries;
        self.version.fetch_add(1, SeqCst);
    }
}

/// Follows the reference data for as long as the process runs.
pub(crate) fn follow(gateway: &Arc<Gateway>) {
    let reference_data = &gateway.reference_data;
    let mut revision = None;
    let mut trouble = Trouble::default();
    loop {
        let Refreshes { asked, tried, .. } = *lock(&reference_data.refreshes);
        // While firms are connected, allow no stale read: a cut-off node would serve it for ever.
        let is_current = asked > tried || gateway.connections.count() > 0;
        let known = revision.map(|it: u64| format!("&known={it}")).unwrap_or_default();
        let table = gateway.nodes.read_soon(&format!("fix/table?stale={}{known}", !is_current));
        let is_answered = table.is_ok();
        reference_data.is_reachable.store(is_answered, SeqCst);
        match table {
            Ok(FixVenue {
                table: FixTable { revision: new, requires_keys, has_tls, fingerprint, sessions },
                rollback,
            }) => {
                reference_data.venue_tls.note(has_tls, fingerprint.and_then(|it| it.parse().ok()));
                if rollback.is_some() {
                    *lock(&reference_data.rollback) = rollback;
                } else if is_current && let Some(old) = lock(&reference_data.rollback).as_mut() {
                    // These periods and confirmations belong to a history that is lost.
                    old.void = Vec::new();
                    old.closed = None;
                }
                if let Some(sessions) = sessions.filter(|_| is_current || Some(new) > revision) {
                    reference_data.requires_keys.store(requires_keys, SeqCst);
                    reference_data.replace(sessions);
                    revision = Some(new);
                }
                trouble.end("The FIX sessions are read from the reference data.");
            }
            Err(problem) => trouble.begin(format!("The FIX sessions cannot be read. {problem}")),
        }
        let mut refreshes = lock(&reference_data.refreshes);
        refreshes.tried = asked;
        if is_answered && is_current {
            refreshes.confirmed = asked;
        }
        drop(refreshes);
        reference_data.tried.notify_all();
        std::thread::sleep(if is_answered { PAUSE } else { 10 * PAUSE });
        let is_idle = |it: &mut Refreshes| it.asked == it.tried;
        let refreshes = lock(&reference_data.refreshes);
        let every = if revision.is_some() { EVERY } else { EVERY / 5 };
        let waited = reference_data.asked.wait_timeout_while(refreshes, every, is_idle);
        drop(waited.unwrap_or_else(PoisonError::into_inner));
    }
}
