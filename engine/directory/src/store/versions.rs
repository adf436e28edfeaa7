//! Keys with their versions, and the list of changes that watches read.
//!
//! Invariants: a key has at most one version a revision; every version above `trimmed` is in
//! `changes`; `trimmed` is below the compacted revision.
//! Not here: what requests mean (mod.rs).

use crate::Bytes;
use crate::etcd::{Event, EventType, KeyValue};
use crate::keys::Span;
use crate::limits::VERSION_OVERHEAD_BYTES;
use alloc::boxed::Box;
use alloc::collections::btree_map::Entry;
use alloc::collections::{BTreeMap, VecDeque};

/// A key's state from one revision on. Version 0 marks a deletion.
#[derive(Clone, Debug, Default)]
pub(crate) struct Version {
    pub(super) create_revision: i64,
    pub(super) mod_revision: i64,
    pub(super) version: i64,
    pub(super) lease: i64,
    pub(super) value: Bytes,
}

impl Version {
    fn is_live(&self) -> bool {
        self.version > 0
    }

    pub(super) fn size_bytes(&self, key: &[u8]) -> usize {
        key.len() + self.value.len() + VERSION_OVERHEAD_BYTES
    }

    pub(super) fn with_key(&self, key: &Bytes) -> KeyValue {
        let Self { create_revision, mod_revision, version, lease, value } = self.clone();
        KeyValue { key: key.clone(), create_revision, mod_revision, version, value, lease }
    }
}

#[derive(Debug)]
struct History {
    newest: Version,
    /// Older versions, in ascending order.
    #[expect(clippy::box_collection, reason = "most keys have none: 8 bytes instead of 32")]
    older: Option<Box<VecDeque<Version>>>,
}

impl History {
    /// The version in force at a revision, which may be a deletion.
    fn at(&self, revision: i64) -> Option<&Version> {
        if self.newest.mod_revision <= revision {
            return Some(&self.newest);
        }
        let older = self.older.as_ref()?;
        older.get(older.partition_point(|it| it.mod_revision <= revision).checked_sub(1)?)
    }

    fn live_at(&self, revision: i64) -> Option<&Version> {
        self.at(revision).filter(|version| version.is_live())
    }
}

#[derive(Debug, Default)]
pub(crate) struct Versions {
    keys: BTreeMap<Bytes, History>,
    changes: VecDeque<(i64, Bytes)>,
    /// The newest revision of which a change was dropped.
    pub(crate) trimmed: i64,
    pub(super) live_keys: usize,
    pub(super) live_bytes: usize,
    /// Bytes of replaced versions and deletions.
    pub(super) history_bytes: usize,
}

impl Versions {
    pub(super) fn live(&self, key: &[u8]) -> Option<&Version> {
        self.at(key, i64::MAX)
    }

    pub(super) fn at(&self, key: &[u8], revision: i64) -> Option<&Version> {
        self.keys.get(key)?.live_at(revision)
    }

    /// The keys of a range that exist at a revision, ascending.
    pub(super) fn range<'a>(
        &'a self,
        span: Span<'_>,
        revision: i64,
    ) -> impl Iterator<Item = (&'a Bytes, &'a Version)> + use<'a> {
        let (one, many) = match span.end {
            [] => (self.keys.get_key_value(span.key), Default::default()),
            _ => (None, self.keys.range::<[u8], _>(span.bounds())),
        };
        one.into_iter().chain(many).filter_map(move |(key, it)| Some((key, it.live_at(revision)?)))
    }

    /// The key at index `count` in a range. Deleted keys count too.
    pub(super) fn nth_key(&self, span: Span<'_>, count: usize) -> Option<&Bytes> {
        if span.end.is_empty() || self.keys.len() <= count {
            return None;
        }
        self.keys.range::<[u8], _>(span.bounds()).nth(count).map(|(key, _)| key)
    }

    /// Takes back the version that this revision gave the key, if any, and returns it.
    pub(super) fn undo(&mut self, key: &Bytes, revision: i64) -> Option<Version> {
        // A revision's first write needs no search.
        self.changes.back().filter(|change| change.0 == revision)?;
        let history = self.keys.get_mut(key).filter(|it| it.newest.mod_revision == revision)?;
        let undone = match history.older.as_mut().and_then(|older| older.pop_back()) {
            Some(before) => {
                if before.is_live() {
                    self.live_keys += 1;
                    self.live_bytes += before.size_bytes(key);
                    self.history_bytes -= before.size_bytes(key);
                }
                core::mem::replace(&mut history.newest, before)
            }
            None => self.keys.remove(key)?.newest,
        };
        if undone.is_live() {
            self.live_keys -= 1;
            self.live_bytes -= undone.size_bytes(key);
        } else {
            self.history_bytes -= undone.size_bytes(key);
        }
        let at = self.changes.iter().rposition(|change| change.1 == *key);
        self.changes.remove(at.expect("a version of the newest revision has its change"));
        Some(undone)
    }

    /// Adds the version that `make` derives from the live one, and returns that live one.
    pub(super) fn write(
        &mut self,
        key: &Bytes,
        make: impl FnOnce(Option<&Version>) -> Version,
    ) -> Option<&Version> {
        let entry = self.keys.entry(key.clone());
        let key = entry.key().clone();
        let history = match entry {
            Entry::Vacant(entry) => entry.insert(History { newest: make(None), older: None }),
            Entry::Occupied(entry) => {
                let history = entry.into_mut();
                let new = make(history.live_at(i64::MAX));
                let old = core::mem::replace(&mut history.newest, new);
                let older = history.older.get_or_insert_with(|| VecDeque::with_capacity(1).into());
                older.push_back(old);
                history
            }
        };
        let before = history.older.as_ref().and_then(|it| it.back()).filter(|it| it.is_live());
        if let Some(before) = before {
            self.live_keys -= 1;
            self.live_bytes -= before.size_bytes(&key);
            self.history_bytes += before.size_bytes(&key);
        }
        if history.newest.is_live() {
            self.live_keys += 1;
            self.live_bytes += history.newest.size_bytes(&key);
        } else {
            self.history_bytes += history.newest.size_bytes(&key);
        }
        if history.newest.mod_revision > self.trimmed {
            self.changes.push_back((history.newest.mod_revision, key));
        }
        before
    }

    pub(super) fn oldest_change(&self) -> Option<i64> {
        self.changes.front().map(|(revision, _)| *revision)
    }

    /// Drops the changes of the oldest revision and the versions that they replaced. Returns how
    /// many changes those were.
    pub(super) fn trim_revision(&mut self) -> usize {
        let Some(revision) = self.oldest_change() else { return 0 };
        let before = self.changes.len();
        while let Some((_, key)) = self.changes.pop_front_if(|change| change.0 == revision) {
            let history = self.keys.get_mut(&key).expect("a change names a stored key");
            let is_dead = |it: &mut Version| {
                it.mod_revision < revision || (it.mod_revision == revision && !it.is_live())
            };
            while let Some(old) = history.older.as_mut().and_then(|it| it.pop_front_if(is_dead)) {
                self.history_bytes -= old.size_bytes(&key);
            }
            history.older.take_if(|older| older.is_empty());
            if let Some(older) = history.older.as_mut().filter(|it| it.capacity() > 4 * it.len()) {
                older.shrink_to(2 * older.len());
            }
            if is_dead(&mut history.newest) {
                self.history_bytes -= history.newest.size_bytes(&key);
                self.keys.remove(&key);
            }
        }
        self.trimmed = revision;
        before - self.changes.len()
    }

    /// The changes from a revision on, in order.
    pub(crate) fn changes(&self, from: i64) -> impl Iterator<Item = &(i64, Bytes)> {
        self.changes.range(self.changes.partition_point(|change| change.0 < from)..)
    }

    pub(crate) fn event(&self, (revision, key): &(i64, Bytes), with_previous: bool) -> Event {
        let history = &self.keys[key];
        let version = history.at(*revision).expect("a change has its version");
        let kind = if version.is_live() { EventType::PUT } else { EventType::DELETE };
        let previous = with_previous.then(|| history.live_at(revision - 1)).flatten();
        Event { kind, kv: version.with_key(key), prev_kv: previous.map(|it| it.with_key(key)) }
    }

    /// Every version, in an order in which [`Versions::write`] rebuilds this state.
    pub(super) fn all(&self) -> impl Iterator<Item = KeyValue> {
        let base = self.range(Span { key: &[], end: &[0] }, self.trimmed);
        let changes = self.changes.iter().map(|change| self.event(change, false).kv);
        base.map(|(key, version)| version.with_key(key)).chain(changes)
    }
}
