//! Places and ranges in a log, by record or by time.

use gavel_types::{Index, Nanos, Stamp};

/// A place in the log: just after a record, or after the last record of an instant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Moment {
    Index(Index),
    Time(Nanos),
}

impl Moment {
    pub const BEGINNING: Self = Self::Index(Index(0));
    pub const END: Self = Self::Index(Index(u64::MAX));

    /// True if the record lies at or before this moment.
    #[must_use]
    pub fn covers(self, record: &Stamp) -> bool {
        match self {
            Self::Index(index) => record.index <= index,
            Self::Time(time) => record.time <= time || record.index == Index(0),
        }
    }
}

/// The records between two moments.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Span {
    pub after: Moment,
    pub until: Moment,
}

impl Span {
    pub const ALL: Self = Self { after: Moment::BEGINNING, until: Moment::END };

    #[must_use]
    pub fn has(&self, record: &Stamp) -> bool {
        !self.after.covers(record) && self.until.covers(record)
    }
}
