//! The cache of hot keys.
//!
//! Invariants: an entry is used only while the directory delays writes to its key (a hold); it is
//! removed before its hold is released. Each connection holds keys under a name of its own, so a
//! late release cannot end a later hold.

use crate::{Bytes, Call, Directory, Result};
use gavel_directory::etcd::{KeyValue, RangeRequest};
use gavel_directory::protocol::{HoldRequest, HoldResponse};
use std::collections::BTreeMap;
use std::time::{Duration, Instant, SystemTime};

const KEYS_MAX: usize = 1_024;
/// While every read is a cache hit, the client polls for invalidations at this interval.
const LISTEN_EVERY: Duration = Duration::from_micros(200);

/// Both clocks are checked: the monotonic one stops in a suspended host, and the wall clock can be
/// set back.
type Clocks = (Instant, SystemTime);

struct Cached {
    kv: Option<KeyValue>,
    until: Clocks,
}

impl Cached {
    fn is_current(&self) -> bool {
        Instant::now() < self.until.0 && SystemTime::now() < self.until.1
    }
}

pub(crate) struct Cache {
    holder: u64,
    entries: BTreeMap<Bytes, Cached>,
    /// The time just before the pending hold request was sent.
    asked_at: Clocks,
    listened_at: Instant,
    pub(crate) saw_hot_key: bool,
}

impl Default for Cache {
    fn default() -> Self {
        let now = Instant::now();
        let holder = crate::random_name();
        let entries = BTreeMap::new();
        Self {
            holder,
            entries,
            asked_at: (now, SystemTime::now()),
            listened_at: now,
            saw_hot_key: false,
        }
    }
}

impl Cache {
    pub(crate) fn add(&mut self, hold: &HoldRequest, held: &HoldResponse) {
        self.entries.retain(|_, entry| entry.is_current());
        if hold.holder == self.holder && self.entries.len() < KEYS_MAX {
            // Use 99% of the hold's time to live, to allow for clock drift.
            let ttl = Duration::from_micros(held.ttl_ms * 990);
            let until = (self.asked_at.0 + ttl, self.asked_at.1 + ttl);
            self.entries.insert(hold.key.clone(), Cached { kv: held.kv.clone(), until });
        }
    }
}

impl Directory {
    /// A key's current value. See also [`Config::cache_hold`](crate::Config::cache_hold).
    pub fn get(&mut self, key: impl AsRef<[u8]>) -> Result<Option<KeyValue>> {
        let key = key.as_ref();
        if !self.cache.entries.is_empty() && self.cache.listened_at.elapsed() > LISTEN_EVERY {
            self.pump(Duration::ZERO);
            self.cache.listened_at = Instant::now();
        }
        if let Some(entry) = self.cache.entries.get(key).filter(|entry| entry.is_current()) {
            return Ok(entry.kv.clone());
        }
        self.cache.saw_hot_key = false;
        let kv = self.range(RangeRequest::key(key))?.kvs.pop();
        let ttl_ms = self.config.cache_hold.as_millis() as u64;
        if !self.cache.saw_hot_key || ttl_ms == 0 || kv.as_ref().is_some_and(|kv| kv.lease != 0) {
            return Ok(kv);
        }
        self.cache.asked_at = (Instant::now(), SystemTime::now());
        let hold = HoldRequest { key: Bytes::new(key), holder: self.cache.holder, ttl_ms };
        Ok(call!(self, Hold(hold)).map_or(kv, |held| held.kv))
    }

    pub(crate) fn release(&mut self, key: Bytes) {
        self.cache.entries.remove(&key);
        // The directory could log a pending hold request before this release. Backdate that
        // request, so that the entry from its reply is already expired.
        self.cache.asked_at.1 = SystemTime::UNIX_EPOCH;
        self.begin(Call::Release(HoldRequest { key, holder: self.cache.holder, ttl_ms: 0 }), false);
    }
}
