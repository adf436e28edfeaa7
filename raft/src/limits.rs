//! Bounds of the core. Each is enforced where its name is used.

/// Node ids lie below this; 0 names no node. A set of nodes is one word.
pub const NODES_MAX: usize = 32;

/// Most members of a configuration, old and new halves, learners and witnesses together.
pub const MEMBERS_MAX: usize = 16;

/// Term runs (ranges of entries of one term) preallocated in a log: one for each term since the
/// last compaction. More are allocated during an election if needed. A run is kept as long as its
/// entries, for followers, and is never refused, because this log may be the only electable one.
pub const RUNS_MAX: usize = 256;

/// Unreachable for a term or an index, even at 10^9 a second for a hundred years. Higher values are
/// invalid, and arithmetic on them could overflow.
pub const NUMBER_MAX: u64 = 1 << 62;

/// Terms reserved for one cluster generation: enough for 49 days at a thousand elections a second,
/// or 136 years at one a second.
pub const TERMS_PER_GENERATION: u64 = 1 << 32;

/// Most runs that one message carries.
pub const RUNS_PER_MESSAGE: usize = 4;

/// Most appends in flight to one peer.
pub const WINDOW_MAX: usize = 64;

/// Most appends that one step sends to one peer; its answers bring the next ones.
pub const APPENDS_PER_STEP: usize = 4;

/// Most reads that wait for a round of heartbeats, or for the leader's answer.
pub const READS_MAX: usize = 64;

/// Rounds of heartbeats whose time of sending is remembered. An answer to an older one counts for
/// nothing.
pub const ROUNDS_MAX: usize = 64;

/// Configurations of a log that are remembered, newest last. Of two in a log the older one is
/// committed, so two are needed at most.
pub const CONFIGS_MAX: usize = 4;

/// Most messages that one step makes: a round of heartbeats, a round of appends, an answer to each
/// waiting read, and one more.
pub const STEP_SENDS_MAX: usize = MEMBERS_MAX * (APPENDS_PER_STEP + 2) + READS_MAX + 1;

/// Messages that an output has room for.
pub const SENDS_MAX: usize = 2 * STEP_SENDS_MAX;

/// Highest priority of a node in elections.
pub const PRIORITY_MAX: u8 = 10;

/// Election timeouts after which a leader whose `commit` does not move gives up (SAFETY 14).
pub const STALL_TIMEOUTS: u64 = 4;

// A set is a u32.
const _: () = assert!(NODES_MAX == u32::BITS as usize);
const _: () = assert!(MEMBERS_MAX < NODES_MAX);
const _: () = assert!(WINDOW_MAX.is_power_of_two() && ROUNDS_MAX.is_power_of_two());
const _: () = assert!(CONFIGS_MAX >= 2);
