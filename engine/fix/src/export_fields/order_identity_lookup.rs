//! Finds the identities of filled orders among one FIX session's stored reports.
//!
//! The reading begins at a fill, and ever further before it until it meets the order's entry or a
//! checkpoint. It goes on from there to later fills, so an export reads each report about once.
//!
//! Limits: [`BEFORE_MAX`].

use super::{Identities, Identity};
use crate::drop_copy::{ReportsFrom, Stored};
use gavel_types::{ExecId, Index};
use std::collections::VecDeque;
use std::sync::Arc;

/// The fewest and the most reports by which the reading goes back from a fill.
const BEFORE_MIN: u64 = 512;
const BEFORE_MAX: u64 = 1 << 24;
/// The reading begins anew rather than pass more reports than this, and 16 for each live order.
const PASSED_MAX: u64 = 16_384;

/// A position in one session's reports, with the identities of the orders that are live there.
#[derive(Debug, Default)]
pub struct Lookup {
    identities: Identities,
    page: VecDeque<Stored>,
    /// The numbers of the first report that was read, and of the next one; 0 at first.
    first: u64,
    next: u64,
    /// The store has no report before `first`.
    is_at_oldest: bool,
    last_fill: ExecId,
}

impl Lookup {
    /// The identity of the order at a fill, which the log record `index` made. `read` gives a page
    /// of reports, which may begin earlier than it is asked to.
    ///
    /// # Errors
    /// Those of `read`.
    pub fn find<E>(
        &mut self,
        (index, fill): (Index, ExecId),
        mut read: impl FnMut(ReportsFrom) -> Result<Vec<Stored>, E>,
    ) -> Result<Option<Arc<Identity>>, E> {
        if fill <= self.last_fill {
            *self = Self::default();
        }
        if self.page.back().is_none_or(|it| it.stamp.index < index) {
            let page = read(ReportsFrom::After(index.0.saturating_sub(1)))?;
            let Some(first) = page.first().map(|it| it.number) else { return Ok(None) };
            let reach = self.next + PASSED_MAX + 16 * self.identities.live.len() as u64;
            if self.next == 0 || first > reach || first + (page.len() as u64) <= self.next {
                *self = Self { first, next: first, ..Self::default() };
            }
            let end = self.next + self.page.len() as u64;
            self.page.extend(page.into_iter().filter(|it| first <= end && it.number >= end));
        }
        loop {
            self.last_fill = fill;
            let Some(found) = self.read_to((index, fill), &mut read)? else { return Ok(None) };
            let before = self.next - self.first;
            let is_final = self.is_at_oldest || self.first <= 1 || before >= BEFORE_MAX;
            if is_final || found.as_ref().is_some_and(|it| it.is_whole) {
                return Ok(found);
            }
            let first = self.first.saturating_sub(BEFORE_MIN.max(2 * before)).max(1);
            *self = Self { first, next: first, ..Self::default() };
        }
    }

    /// Frees the page. The store may have got older reports by the next search.
    pub fn pause(&mut self) {
        self.page = VecDeque::new();
        self.is_at_oldest = false;
    }

    /// Reads up to a fill, and returns what is known of its order. `None` if the fill is lost.
    fn read_to<E>(
        &mut self,
        (index, fill): (Index, ExecId),
        read: &mut impl FnMut(ReportsFrom) -> Result<Vec<Stored>, E>,
    ) -> Result<Option<Option<Arc<Identity>>>, E> {
        loop {
            if self.page.is_empty() {
                self.page = read(ReportsFrom::Number(self.next))?.into();
                self.page.retain(|it| it.number >= self.next);
            }
            let Some(stored) = self.page.front().copied() else { return Ok(None) };
            let id = stored.report.execution().map(|it| it.1);
            if stored.stamp.index > index || id > Some(fill) {
                return Ok(None);
            }
            if stored.number != self.next {
                self.identities.skip();
                self.first = stored.number;
                self.is_at_oldest = true;
            }
            self.page.pop_front();
            self.next = stored.number + 1;
            let found = self.identities.read(&stored.report).order;
            if id == Some(fill) {
                return Ok(Some(found));
            }
        }
    }
}
