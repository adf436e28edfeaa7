//! Limits that more than one crate depends on. Each is enforced in code.

/// Most reports that one agent step may produce before it must check its output for space again. A
/// longer sweep of the book pauses between fills and resumes.
pub const BURST: usize = 64;

/// The free slots that the gateway needs in each outgoing ring before it reads from a client. Those
/// rings must be deeper than this, or no client is ever read.
pub const GATEWAY_ROOM_MIN: usize = 80;

/// Most levels a side that one market data query may ask for.
pub const MD_DEPTH_MAX: usize = 64;

/// Levels carried by one [`crate::MarketDataPart`].
pub const MD_LEVELS_PER_PART: usize = 4;

/// Most report slots that one market data answer takes.
pub const MD_PARTS_MAX: usize = (2 * MD_DEPTH_MAX).div_ceil(MD_LEVELS_PER_PART);

/// Most sequence numbers that a client may skip at once; a larger gap is refused as a mistake.
pub const GAP_MAX: u64 = 1 << 32;

/// Session slots beyond `sessions_max`, reserved for operators.
pub const OPERATORS_MAX: u32 = 8;

/// Connections beyond `connections_max`, reserved for operators; other clients get NoRoom.
pub const SPARE_CONNECTIONS: u32 = 64;

/// Account entries beyond `accounts_max`, reserved for accounts that a kill switch targets.
pub const ACCOUNT_SWITCHES_MAX: usize = 1_024;

/// Bytes of a command's body.
pub const COMMAND_BODY_BYTES: usize = 88;

/// Bytes of a report's body.
pub const REPORT_BODY_BYTES: usize = 88;

// A whole market data answer is written in one step.
const _: () = assert!(MD_PARTS_MAX < BURST);
