//! The command that ends the feed's session, and begins the next.

use crate::limits::COMMAND_BODY_BYTES;
use crate::{FeedSession, Nanos};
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
        /// Must be zero.
        reserved: [u8; 4],
    }
}
