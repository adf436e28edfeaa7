//! The FIX sessions that are closed after a rollback. Operators see this list, and a gateway
//! relies on it for a session whose own records were evicted.
//!
//! Limits: [`CLOSED_MAX`].
//! Not here: the decision about a Logon. A gateway makes it, and flags the memo that records it.

use alloc::vec::Vec;
use gavel_contract::{BadState, StateSink, StateSource};
use gavel_types::Nanos;
use zerocopy::IntoBytes;

/// Most sessions that are listed as closed: as many as the reference data holds.
const CLOSED_MAX: usize = 8_192;

/// Each closed session's id and the time at which it was closed, ordered by id.
#[derive(Debug)]
pub(super) struct Closed(Vec<[u64; 2]>);

impl Closed {
    pub(super) const MEMORY_BYTES: usize = CLOSED_MAX * size_of::<[u64; 2]>();

    pub(super) fn new() -> Self {
        Self(Vec::with_capacity(CLOSED_MAX))
    }

    /// Makes these sessions the only closed ones.
    pub(super) fn replace(&mut self, ids: impl IntoIterator<Item = u64>, now: Nanos) {
        self.0.clear();
        self.0.extend(ids.into_iter().take(CLOSED_MAX).map(|id| [id, now.0]));
        self.0.sort_unstable();
    }

    pub(super) fn set(&mut self, id: u64, is_closed: bool, now: Nanos) {
        match self.find(id) {
            Ok(at) if !is_closed => _ = self.0.remove(at),
            Err(at) if is_closed && self.0.len() < CLOSED_MAX => self.0.insert(at, [id, now.0]),
            _ => {}
        }
    }

    pub(super) fn find(&self, id: u64) -> Result<usize, usize> {
        self.0.binary_search_by_key(&id, |it| it[0])
    }

    pub(super) fn all(&self) -> impl Iterator<Item = (u64, Nanos)> {
        self.0.iter().map(|[id, since]| (*id, Nanos(*since)))
    }

    pub(super) fn save(&self, out: &mut impl StateSink) {
        out.put((self.0.len() as u64).as_bytes());
        self.0.iter().for_each(|it| out.put(it.as_bytes()));
    }

    pub(super) fn restore(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        let bad = BadState::new("the list of closed sessions is invalid");
        let mut count = 0_u64;
        from.take(count.as_mut_bytes())?;
        (count <= CLOSED_MAX as u64).ok_or(bad)?;
        self.0.resize(count as usize, [0; 2]);
        self.0.iter_mut().try_for_each(|it| from.take(it.as_mut_bytes()))?;
        self.0.is_sorted().ok_or(bad)
    }
}
