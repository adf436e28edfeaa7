//! The feed's time zone as the log holds it, from which every node derives the same sessions.

use crate::Nanos;
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout};

const SECOND_NS: i64 = 1_000_000_000;
const DAY_NS: u64 = 86_400 * SECOND_NS as u64;

/// A zone's offset from UTC, and the next change of its clocks. The default stands for no zone.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, FromBytes, IntoBytes, Immutable, KnownLayout,
)]
#[repr(C)]
pub struct FeedZone {
    /// When `next_offset_s` replaces `offset_s` (UTC); `u64::MAX` for never.
    pub changes_at: Nanos,
    pub offset_s: i32,
    pub next_offset_s: i32,
}

impl FeedZone {
    #[must_use]
    pub fn is_known(&self) -> bool {
        *self != Self::default()
    }

    /// The date at `time` as the decimal number YYMMDD, and the instant from which the wall clock
    /// then counts.
    #[must_use]
    pub fn day_at(&self, time: Nanos) -> (u32, Nanos) {
        let offset_s = if time < self.changes_at { self.offset_s } else { self.next_offset_s };
        let local = time.0.saturating_add_signed(i64::from(offset_s) * SECOND_NS);
        (date((local / DAY_NS) as u32), Nanos(time.0.saturating_sub(local % DAY_NS)))
    }

    /// The end of a session that counts from `midnight` and runs at `time`: the next midnight or
    /// change of the clocks. `u64::MAX` without a zone.
    #[must_use]
    pub fn session_end(&self, midnight: Nanos, time: Nanos) -> Nanos {
        let next_midnight = Nanos(midnight.0.saturating_add(DAY_NS));
        match self.is_known() {
            true if time < self.changes_at => next_midnight.min(self.changes_at),
            true => next_midnight,
            false => Nanos(u64::MAX),
        }
    }
}

/// The date so many days after 1970-01-01, as YYMMDD.
fn date(mut days: u32) -> u32 {
    let mut year = 1970_u32;
    let mut month = 1;
    loop {
        let is_leap = year.is_multiple_of(if year.is_multiple_of(100) { 400 } else { 4 });
        let length = match month {
            2 => 28 + u32::from(is_leap),
            4 | 6 | 9 | 11 => 30,
            _ => 31,
        };
        if days < length {
            return year % 100 * 10_000 + month * 100 + days + 1;
        }
        days -= length;
        year += month / 12;
        month = month % 12 + 1;
    }
}
