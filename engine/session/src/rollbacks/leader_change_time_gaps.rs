//! The *breaks* of a log: the times between a leader's start and the record before it. A lost
//! history lies within one break, which an old image reveals only later.
//!
//! Invariants: no record of the log is from within a break. So it is safe to call several breaks
//! void, if it is not known which of them hides the lost history.
//! Limits: [`BREAKS_MAX`].

use crate::Sessioned;
use alloc::vec::Vec;
use gavel_contract::{BadState, OrderMachine, StateSink, StateSource};
use gavel_types::{ExecId, Index, Nanos, Stamp};
use zerocopy::{FromBytes, FromZeros, Immutable, IntoBytes};

/// Most breaks that are remembered. Beyond that an old one is forgotten, if possible no void one.
const BREAKS_MAX: usize = 256;

/// A time in which the log has no record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, FromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub struct Break {
    /// The time of the record before the break.
    pub from: Nanos,
    /// The time of the record after the break.
    pub until: Nanos,
    /// The last ExecID before the break.
    pub last_exec_id: ExecId,
    /// The record after the break, and 1 if that is an AdminStart.
    next_index: Index,
    is_before_start: u32,
    /// 1 if a lost history may lie in the break.
    is_void: u32,
}

impl<M: OrderMachine> Sessioned<M> {
    /// True if the log has this record. An old image may have reused the record's term and index,
    /// but only after a start that is later than the record's time.
    #[must_use]
    pub fn holds_record(&self, record: Stamp) -> bool {
        self.holds(record.term, record.index)
            && self.rollbacks.breaks.last_end(record.index) <= record.time
    }
}

#[derive(Debug)]
pub(super) struct Breaks(Vec<Break>);

impl Breaks {
    pub(super) const MEMORY_BYTES: usize = BREAKS_MAX * size_of::<Break>();

    pub(super) fn new() -> Self {
        Self(Vec::with_capacity(BREAKS_MAX))
    }

    pub(super) fn clear(&mut self) {
        self.0.clear();
    }

    /// Adds the break before the record `next`, unless it is known.
    pub(super) fn add(
        &mut self,
        (from, last_exec_id): (Nanos, ExecId),
        next: Stamp,
        is_start: bool,
    ) {
        if self.0.last().is_some_and(|it| it.next_index == next.index) {
            return;
        }
        if self.0.len() == BREAKS_MAX {
            let plain = self.0[..BREAKS_MAX / 2].iter().position(|it| it.is_void == 0);
            self.0.remove(plain.unwrap_or(0));
        }
        let until = next.time;
        let next_index = next.index;
        let is_before_start = is_start.into();
        self.0.push(Break { from, until, last_exec_id, next_index, is_before_start, is_void: 0 });
    }

    /// The first AdminStart from the time `since` on.
    pub(super) fn first_start(&self, since: Nanos) -> Option<Index> {
        self.0
            .iter()
            .find(|it| it.until >= since && it.is_before_start == 1)
            .map(|it| it.next_index)
    }

    /// When the last break before the record `index` ended; 0 if there is none.
    pub(super) fn last_end(&self, index: Index) -> Nanos {
        self.0.iter().rfind(|it| it.next_index <= index).map_or(Nanos(0), |it| it.until)
    }

    /// Marks the breaks before the starts from the time `since` up to the record `last` as void.
    pub(super) fn make_void(&mut self, since: Nanos, last: Index) {
        let is_earlier = |it: &Break| it.until < since && it.is_before_start == 1;
        let later = self.0.iter_mut().rev().take_while(|it| !is_earlier(it));
        later.filter(|it| it.next_index <= last).for_each(|it| it.is_void = 1);
    }

    pub(super) fn void(&self) -> impl Iterator<Item = &Break> {
        self.0.iter().rev().filter(|it| it.is_void == 1)
    }

    pub(super) fn save(&self, out: &mut impl StateSink) {
        out.put((self.0.len() as u64).as_bytes());
        self.0.iter().for_each(|it| out.put(it.as_bytes()));
    }

    pub(super) fn restore(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        let mut count = 0_u64;
        from.take(count.as_mut_bytes())?;
        if count > BREAKS_MAX as u64 {
            return Err(BadState::new("the list of breaks is too long"));
        }
        self.0.resize(count as usize, Break::new_zeroed());
        self.0.iter_mut().try_for_each(|it| from.take(it.as_mut_bytes()))
    }
}
