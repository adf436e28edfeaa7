//! The directory's fixed limits. Changing one that the state machine applies changes how a log
//! replays.

/// Largest encoded request, as in etcd.
pub const REQUEST_BYTES_MAX: usize = 3 << 19;
/// Largest key plus value that an append may produce or a shard may hold, so that it fits a
/// request.
pub const MOVABLE_BYTES_MAX: usize = 1 << 20;
/// Largest frame or gRPC message that a node reads.
pub const FRAME_BYTES_MAX: usize = 2 << 20;
/// Most bytes of keys and values in one reply.
pub const REPLY_BYTES_MAX: usize = 256 << 20;
/// Memory of one version beside its key and value, as the quota counts it.
pub const VERSION_OVERHEAD_BYTES: usize = 192;
/// Most entries in one list of a transaction, as in etcd.
pub const TXN_OPS_MAX: usize = 128;
/// Most keys of one batched get.
pub const BATCH_KEYS_MAX: usize = 4_096;
/// Deepest nesting of transactions: every release can decode a log entry that holds so many.
pub const TXN_DEPTH_MAX: usize = 30;

/// Shortest lease that is asked for in seconds, as in etcd (ms).
pub const ETCD_TTL_MS_MIN: u64 = 2_000;
/// Shortest lease that is asked for in milliseconds.
pub const TTL_MS_MIN: u64 = 10;
/// Longest lease, as in etcd (ms).
pub const TTL_MS_MAX: u64 = 9_000_000_000_000;
/// Most leases, sessions or cache holds that one log entry ends. A cache hold is a short read lease
/// on a key that a client caches.
pub const EXPIRIES_PER_ENTRY: usize = 1_000;

/// A session's replies are kept at least so long after its last write (ms).
pub const SESSION_IDLE_MS: u64 = 600_000;
/// Largest reply that is kept for a repeated write.
pub const KEPT_REPLY_BYTES_MAX: usize = 64 << 10;
/// Memory of all sessions.
pub const SESSIONS_BYTES_MAX: usize = 256 << 20;

/// Longest cache hold, and so the longest that a silent client delays a write (ms).
pub const HOLD_MS_MAX: u64 = 1_000;
/// Most cache holds.
pub const HOLDS_MAX: usize = 65_536;
/// Longest key that can have a cache hold, or be reported as frequently read.
pub const HOT_KEY_BYTES_MAX: usize = 1_024;
/// Most writes that wait for cache holds, and their bytes.
pub const PARKED_MAX: usize = 4_096;
pub const PARKED_BYTES_MAX: usize = 32 << 20;

/// Most bytes of a node's unanswered writes, and again of its unanswered reads.
pub const PENDING_BYTES_MAX: usize = 64 << 20;
/// A request without an answer fails after this (ms).
pub const REQUEST_TIMEOUT_MS: u64 = 7_000;
/// Most watchers of one node, and the bytes of their keys.
pub const WATCHERS_MAX: usize = 1 << 20;
pub const WATCHED_BYTES_MAX: usize = 256 << 20;

/// Shards of a sharded key space.
pub const SHARDS: u64 = 64;
