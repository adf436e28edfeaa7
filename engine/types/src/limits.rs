//! Limits that more than one crate depends on. Each is enforced in code.

/// An auction whose end is applied later than this makes no trade (ns). A failover is far shorter.
pub const AUCTION_DELAY_NS_MAX: u64 = 60_000_000_000;
/// After a primary has stood still for longer than this, auctions wait for unread cancels (ns).
pub const STALL_NS_MIN: u64 = 1_000_000_000;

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

/// Most orders in one page of a firm's open orders.
pub const PAGE_ORDERS_MAX: u64 = 256;

/// Most order slots that are searched for one such page.
pub const PAGE_SLOTS_MAX: u32 = 8_192;

/// Most entries of one mass quote.
pub const QUOTE_ENTRIES_MAX: usize = 100;

/// Most accounts with market-maker protection, however high `accounts_max` is.
pub const PROTECTIONS_MAX: u32 = 1_024;

/// Most sequence numbers that a client may skip at once; a larger gap is refused as a mistake.
pub const GAP_MAX: u64 = 1 << 32;

/// Session slots beyond `sessions_max`, reserved for operators.
pub const OPERATORS_MAX: u32 = 8;

/// Connections beyond `connections_max`, reserved for operators; other clients get NoRoom.
pub const SPARE_CONNECTIONS: u32 = 64;

/// Account entries beyond `accounts_max`, reserved for accounts that a kill switch targets.
pub const ACCOUNT_SWITCHES_MAX: usize = 1_024;

/// Most firms that a venue ever admits.
pub const FIRMS_MAX: u32 = 4_096;

/// Most accounts that belong to firms, all firms together.
pub const FIRM_ACCOUNTS_MAX: u32 = 262_144;

/// The accounts that firms may own for each of `accounts_max`, up to [`FIRM_ACCOUNTS_MAX`].
const FIRM_ACCOUNTS_PER_ACCOUNT: u32 = 256;

/// Most accounts that belong to firms under this `accounts_max`; with the default, the maximum.
#[must_use]
pub fn firm_accounts_max(accounts_max: u32) -> u32 {
    accounts_max.saturating_mul(FIRM_ACCOUNTS_PER_ACCOUNT).min(FIRM_ACCOUNTS_MAX)
}

/// The most orders that one [`crate::VenueStep::Sift`] cancels.
pub const PRE_CANCELS_MAX: u32 = 256;

/// Most assets.
pub const ASSETS_MAX: u32 = 4_096;

/// The most of an asset, in its smallest unit, that a venue may hold: 10^15 at 18 decimals.
pub const AMOUNT_MAX: i128 = 10_i128.pow(33);

/// The most numbers of one sender whose transfers' outcomes are kept.
pub const TRANSFER_WINDOW_MAX: u32 = 16_384;

/// Most balances in one page. A page is written in one step.
pub const PAGE_BALANCES_MAX: u64 = BURST as u64 - 4;

/// Most calendars.
pub const CALENDARS_MAX: u32 = 128;

/// Most rows of the venue's reference data. An instrument takes one, a key two, 18 accounts one.
pub const REFERENCE_DATA_ROWS_MAX: usize = 98_304;

/// Rows beyond [`REFERENCE_DATA_ROWS_MAX`], reserved for stops: 16,384 busts of three rows each.
pub const EMERGENCY_ROWS_MAX: usize = 49_152;

/// Most steps of one change of the venue. Listing an instrument takes up to five.
pub const CHANGE_STEPS_MAX: usize = 98_304;

/// Most bytes of the note that says who made a change, and why.
pub const NOTE_BYTES_MAX: usize = 16_384;

/// The bytes of audit entries that the state keeps.
pub const AUDIT_BYTES_MAX: usize = 2 << 20;

/// The newest audit entries, which the state keeps whoever made them.
pub const AUDIT_ENTRIES_KEPT: u64 = (AUDIT_BYTES_MAX / NOTE_BYTES_MAX / 2) as u64;

/// Bytes of a command's body.
pub const COMMAND_BODY_BYTES: usize = 88;

/// Bytes of a report's body.
pub const REPORT_BODY_BYTES: usize = 88;

/// Bytes of a memo.
pub const MEMO_BYTES: usize = 88;

const _: () = assert!(MEMO_BYTES <= REPORT_BODY_BYTES);
// A whole market data answer is written in one step.
const _: () = assert!(MD_PARTS_MAX < BURST);

/// Most messages of the feed that one call of a machine makes.
pub const FEED_BURST: usize = 2_048;
