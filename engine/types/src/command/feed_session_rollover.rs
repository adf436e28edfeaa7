//! The command that ends the feed's session, and begins the next.

use crate::limits::COMMAND_BODY_BYTES;
use crate::{FeedSession, FeedZone, Nanos};
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

body! {
    /// A change of the feed's session. The primary logs it, so that every node makes the same feed.
    FeedCommand {
        /// The session that ends. If another one is current, the command does nothing.
        ends: FeedSession,
        /// The instant (UTC) from which the new session counts ITCH's times.
        midnight: Nanos,
        /// The new session's day, as the decimal number YYMMDD; 0 if no session follows.
        day: u32,
        /// If true, the session `ends` goes on, and only the zone of later sessions is set.
        keeps_session: bool,
        /// Must be zero.
        reserved: [u8; 3],
        /// From version 5 of the rules on, a known zone dates each session by its first record, in
        /// place of `midnight` and `day`, and ends it before the first record of the next day.
        zone: FeedZone,
    }
}

impl FeedCommand {
    /// The command that ends the session `ends`, and begins one of this day and midnight.
    #[must_use]
    pub const fn new(ends: FeedSession, (day, midnight): (u32, Nanos), zone: FeedZone) -> Self {
        Self { ends, midnight, day, keeps_session: false, reserved: [0; 3], zone }
    }
}
