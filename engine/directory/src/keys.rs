//! Keys and values, ranges of keys, and the keys of shards.

use crate::limits::SHARDS;
use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use core::borrow::Borrow;
use core::ops::{Bound, Deref};

/// An immutable byte string that is cheap to clone. Empty is always None, so the derived order is
/// that of the bytes.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Bytes(Option<Arc<[u8]>>);

impl Bytes {
    /// Copies the bytes.
    pub fn new(bytes: impl AsRef<[u8]>) -> Self {
        let bytes = bytes.as_ref();
        Self((!bytes.is_empty()).then(|| bytes.into()))
    }
}

impl Deref for Bytes {
    type Target = [u8];

    #[inline]
    fn deref(&self) -> &[u8] {
        self.0.as_deref().unwrap_or_default()
    }
}

impl AsRef<[u8]> for Bytes {
    fn as_ref(&self) -> &[u8] {
        self
    }
}

impl Borrow<[u8]> for Bytes {
    #[inline]
    fn borrow(&self) -> &[u8] {
        self
    }
}

impl core::fmt::Debug for Bytes {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "\"{}\"", self.escape_ascii())
    }
}

/// A range in etcd's notation: `[key, end)`. An empty end means the key alone, and one zero byte
/// means every key from it on.
#[derive(Clone, Copy, Debug)]
pub struct Span<'a> {
    pub key: &'a [u8],
    pub end: &'a [u8],
}

impl<'a> Span<'a> {
    #[must_use]
    pub fn contains(self, key: &[u8]) -> bool {
        match self.end {
            [] => key == self.key,
            [0] => key >= self.key,
            end => key >= self.key && key < end,
        }
    }

    /// Bounds for an ordered map; never inverted.
    pub(crate) fn bounds(self) -> (Bound<&'a [u8]>, Bound<&'a [u8]>) {
        let end = match self.end {
            [] => Bound::Included(self.key),
            [0] => Bound::Unbounded,
            end => Bound::Excluded(end.max(self.key)),
        };
        (Bound::Included(self.key), end)
    }

    /// A prefix that all keys in the range have.
    pub(crate) fn prefix(self) -> &'a [u8] {
        match self.end {
            [] => self.key,
            [0] => &[],
            end if *prefix_end(self.key) == *end => self.key,
            end => &self.key[..self.key.iter().zip(end).take_while(|(a, b)| a == b).count()],
        }
    }
}

/// The end of the range of all keys with this prefix.
#[must_use]
pub fn prefix_end(prefix: &[u8]) -> Bytes {
    match prefix.iter().rposition(|byte| *byte != 0xff) {
        Some(at) => Bytes::new([&prefix[..at], &[prefix[at] + 1]].concat()),
        None => Bytes::new([0]),
    }
}

/// The shard of a key, from 1 to [`SHARDS`].
#[must_use]
pub fn shard_of(key: &[u8]) -> u64 {
    xxhash_rust::xxh3::xxh3_64(key) % SHARDS + 1
}

/// The prefix under which a group (one directory cluster of a sharded store) stores a shard's keys.
#[must_use]
pub fn shard_prefix(shard: u64) -> String {
    format!("/gavel/shard/{shard:02}/keys/")
}

/// The key of a shard's state in a group. The group serves the shard while the value ends in
/// [`SERVING`].
#[must_use]
pub fn shard_state_key(shard: u64) -> String {
    format!("/gavel/shard/{shard:02}/state")
}

/// See [`shard_state_key`].
pub const SERVING: &str = "serving";
