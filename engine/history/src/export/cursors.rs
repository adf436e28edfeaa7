//! The text of an export's cursors, which names their history.
//!
//! A cursor is `INDEX_NTH` up to the venue's first rollback, and `INDEX_NTH_HISTORY` after it. So a
//! cursor stays valid exactly if no rollback has undone its record.

use gavel_api::Problem;
use gavel_pipeline::trades::Cursor;
use gavel_session::Rollback;
use gavel_types::Index;
use std::fmt;

/// The advice for a reader that selects by id, since the new history may give a lost id to another.
const CHECK_IDS: &str =
    "If you select a firm or an instrument by id, look the id up again: it may now be another's.";

/// A position among the trades of one history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NamedCursor {
    pub at: Cursor,
    pub history: Option<u64>,
}

impl NamedCursor {
    pub fn new(at: Cursor, rollbacks: &[Rollback]) -> Self {
        let last = rollbacks.iter().rfind(|it| it.first_index <= at.index);
        Self { at, history: last.map(|it| it.name) }
    }

    pub fn parse(text: &str) -> Option<Self> {
        Some(match text.rsplit_once('_').filter(|(at, _)| at.contains('_')) {
            Some((at, name)) => Self { at: at.parse().ok()?, history: Some(name.parse().ok()?) },
            None => Self { at: text.parse().ok()?, history: None },
        })
    }

    /// True if this cursor's history began after all of these rollbacks.
    pub(crate) fn is_newer_than(self, rollbacks: &[Rollback]) -> bool {
        self.history > rollbacks.iter().map(|it| it.name).max()
    }

    /// Refuses a cursor whose record these rollbacks have undone.
    pub fn check(self, rollbacks: &[Rollback]) -> Result<(), Problem> {
        if self == Self::new(self.at, rollbacks) {
            return Ok(());
        }
        let remedy = self.remedy(rollbacks).or_else(|| self.remedy_if_unknown(rollbacks));
        let remedy = remedy
            .unwrap_or_else(|| format!("Discard your rows, and export them again. {CHECK_IDS}"));
        let detail = format!("The cursor {self} is of a history that was rolled back. {remedy}");
        Err(Problem::conflict("cursor_rolled_back", detail))
    }

    /// The advice that names the last cursor that stands, if one of these rollbacks has ended this
    /// cursor's history before its record.
    pub fn remedy(self, rollbacks: &[Rollback]) -> Option<String> {
        let next = self.history.map_or(Some(0), |name| {
            rollbacks.iter().position(|it| it.name == name).map(|nth| nth + 1)
        });
        let undoing = rollbacks.get(next?).filter(|it| it.first_index <= self.at.index)?;
        let stands = Self::new(Cursor::end_of(Index(undoing.first_index.0 - 1)), rollbacks);
        Some(format!(
            "Discard the rows after the cursor {stands}, and go on from there. {CHECK_IDS}"
        ))
    }

    /// The advice if none of these rollbacks began this cursor's history. The log then does not
    /// say where that history branched off, but the cursors of the reader's rows do.
    pub(crate) fn remedy_if_unknown(self, rollbacks: &[Rollback]) -> Option<String> {
        let name = self.history.filter(|name| rollbacks.iter().all(|it| it.name != *name))?;
        Some(format!(
            "Discard the rows whose cursors end in _{name}, and go on from the last row that \
             remains. {CHECK_IDS}"
        ))
    }
}

impl fmt::Display for NamedCursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.at)?;
        self.history.iter().try_for_each(|name| write!(f, "_{name}"))
    }
}

/// What a page of sums hands to the next, so that both add up the same trades: `HISTORY`, or
/// `HISTORY_INDEX_NTH` if the sums begin after the cursor `start`. `HISTORY` may be empty.
pub fn basis(history: Option<u64>, start: Cursor) -> Option<String> {
    let name = history.map(|name| name.to_string());
    if start == Cursor::START {
        name
    } else {
        Some(format!("{}_{start}", name.unwrap_or_default()))
    }
}

/// The history and the start in a text of [`basis`].
pub fn parse_basis(text: &str) -> Option<(Option<u64>, Cursor)> {
    let (name, start) = text.split_once('_').unwrap_or((text, "0"));
    let history = if name.is_empty() { None } else { Some(name.parse().ok()?) };
    Some((history, start.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cursor_is_refused_exactly_if_its_record_was_undone() {
        let rollbacks =
            [(10, 7), (20, 9)].map(|(at, name)| Rollback { first_index: Index(at), name });
        for text in ["9_end", "10_0_7", "19_end_7", "25_3_9"] {
            let cursor = NamedCursor::parse(text).unwrap();
            assert!(cursor.check(&rollbacks).is_ok() && cursor.to_string() == text, "{text}");
        }
        for (text, remedy) in [("10_0", " 9_end,"), ("20_0_7", " 19_end_7,"), ("15_0_8", " _8,")] {
            let refusal = NamedCursor::parse(text).unwrap().check(&rollbacks).unwrap_err();
            assert!(
                refusal.detail.contains(remedy) && refusal.detail.ends_with(CHECK_IDS),
                "{refusal}"
            );
        }
        assert_eq!(["2", "1_2_", "1_2_3_4"].map(NamedCursor::parse), [None; 3]);
    }
}
