//! The gateway's copy of the register's FIX sessions, and the thread that keeps it current.
//!
//! Invariants: one request is under way at a time, however many firms log on. While no node
//! answers, the last copy stays in force.
//! Limits: [`EVERY`], [`PAUSE`], [`REFRESH_WAIT`].

use crate::gateway::{Gateway, Trouble};
use gavel_admin::lock;
use gavel_admin::model::{FixTable, FixTerms};
use gavel_venue::fix::{CompIds, comp_ids};
use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::Duration;

/// The interval at which a node is asked for changes.
const EVERY: Duration = Duration::from_millis(250);
/// The least time between two requests.
const PAUSE: Duration = Duration::from_millis(5);
/// The longest time for which a Logon waits for a current copy.
const REFRESH_WAIT: Duration = Duration::from_secs(1);

/// A FIX session that may log on.
#[derive(Debug, PartialEq)]
pub(crate) struct Entry {
    pub(crate) id: u64,
    pub(crate) terms: FixTerms,
    /// The register lacks it, and an open gateway has admitted it.
    pub(crate) is_open: bool,
}

impl Entry {
    pub(crate) fn name(&self) -> &str {
        self.terms.definition.name.as_deref().unwrap_or_default()
    }
}

#[derive(Default)]
pub(crate) struct Register {
    entries: Mutex<HashMap<[String; 3], Arc<Entry>>>,
    /// How often `entries` was replaced.
    version: AtomicU64,
    pub(crate) is_reachable: AtomicBool,
    pub(crate) requires_keys: AtomicBool,
    /// The number of refreshes that were asked for, and of those that were tried.
    refreshes: Mutex<(u64, u64)>,
    asked: Condvar,
    tried: Condvar,
}

impl Register {
    pub(crate) fn version(&self) -> u64 {
        self.version.load(SeqCst)
    }

    pub(crate) fn find(&self, names: CompIds<'_>) -> Option<Arc<Entry>> {
        lock(&self.entries).get(&names.map(String::from)).cloned()
    }

    /// Waits until the copy has every change that was made before the call, if a node answers.
    pub(crate) fn refresh(&self) {
        let mut refreshes = lock(&self.refreshes);
        refreshes.0 += 1;
        let ticket = refreshes.0;
        self.asked.notify_one();
        drop(self.tried.wait_timeout_while(refreshes, REFRESH_WAIT, |(_, tried)| *tried < ticket));
    }

    fn replace(&self, sessions: Vec<(u64, FixTerms)>) {
        let entries = sessions.into_iter().map(|(id, terms)| {
            let names = comp_ids(&terms.definition).map(String::from);
            (names, Arc::new(Entry { id, terms, is_open: false }))
        });
        let entries = entries.collect();
        *lock(&self.entries) = entries;
        self.version.fetch_add(1, SeqCst);
    }
}

/// Follows the register for as long as the process runs.
pub(crate) fn follow(gateway: &Arc<Gateway>) {
    let (register, mut revision, mut trouble) = (&gateway.register, None, Trouble::default());
    loop {
        let (asked, tried) = *lock(&register.refreshes);
        // Only a current read shows that a node is cut off, which would stall its drop copies.
        let is_current = asked > tried || gateway.counts.drop_copies.load(SeqCst) > 0;
        let known = revision.map(|it: u64| format!("&known={it}")).unwrap_or_default();
        let table = gateway.nodes.read(&format!("fix/table?stale={}{known}", !is_current));
        register.is_reachable.store(table.is_ok(), SeqCst);
        match table {
            Ok(FixTable { revision: new, requires_keys, sessions }) => {
                if let Some(sessions) = sessions.filter(|_| is_current || Some(new) > revision) {
                    register.requires_keys.store(requires_keys, SeqCst);
                    register.replace(sessions);
                    revision = Some(new);
                }
                trouble.end("The FIX sessions are read from the register.");
            }
            Err(problem) => trouble.begin(format!("The FIX sessions cannot be read. {problem}")),
        }
        lock(&register.refreshes).1 = asked;
        register.tried.notify_all();
        std::thread::sleep(PAUSE);
        let (refreshes, is_idle) = (lock(&register.refreshes), |it: &mut (u64, u64)| it.0 == it.1);
        let every = if revision.is_some() { EVERY } else { EVERY / 5 };
        let waited = register.asked.wait_timeout_while(refreshes, every, is_idle);
        drop(waited.unwrap_or_else(PoisonError::into_inner));
    }
}
