//! The feed's part of a snapshot, which follows the inner machine from version 4 of the rules on.
//!
//! ```text
//! | session | unless that is none: head | instruments | references | locates | stale places |
//! ```
//!
//! It is outside the node digest, because the naive book makes no events. Members compare the
//! feed's numbers when they verify their state.

use super::FeedStatus;
use super::publisher::{Instrument, Publisher};
use gavel_contract::{BadState, StateSink, StateSource};
use gavel_types::{FeedSession, Nanos, Stamp};
use zerocopy::{FromBytes, FromZeros, Immutable, IntoBytes, TryFromBytes};

#[derive(FromBytes, IntoBytes, Immutable)]
#[repr(C)]
struct Head {
    stamp: Stamp,
    midnight: Nanos,
    next: [u64; 2],
    imbalances_until: Nanos,
    instruments: u32,
    references: u32,
}

const BAD: BadState = BadState::new("the feed's state is invalid");

impl Publisher {
    pub(crate) fn save(&self, out: &mut impl StateSink) {
        out.put(self.status.session.as_bytes());
        if !self.is_on {
            return;
        }
        let head = Head {
            stamp: self.stamp,
            midnight: self.status.midnight,
            next: self.status.next,
            imbalances_until: self.imbalances_until,
            instruments: self.instruments.len() as u32,
            references: self.references.len() as u32,
        };
        out.put(head.as_bytes());
        out.put(self.instruments.as_bytes());
        out.put(self.references.as_bytes());
        out.put(self.locates.as_bytes());
        self.stale.iter().for_each(|at| out.put(at.as_bytes()));
    }

    pub(crate) fn restore(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        let (mut session, mut head) = (FeedSession::NONE, Head::new_zeroed());
        from.take(session.as_mut_bytes())?;
        if session == FeedSession::NONE {
            return Ok(());
        }
        from.take(head.as_mut_bytes())?;
        let fits = head.instruments as usize <= self.instruments.capacity()
            && head.references as usize <= self.references.capacity()
            && head.next.iter().all(|next| (1..u64::MAX / 2).contains(next));
        fits.then_some(()).ok_or(BAD)?;
        self.status = FeedStatus { session, midnight: head.midnight, next: head.next };
        (self.is_on, self.stamp, self.imbalances_until) = (true, head.stamp, head.imbalances_until);
        for at in 0..head.instruments as usize {
            let mut bytes = [0; size_of::<Instrument>()];
            from.take(&mut bytes)?;
            let instrument = Instrument::try_read_from_bytes(&bytes).map_err(|_| BAD)?;
            (self.store(instrument) == at).then_some(()).ok_or(BAD)?;
        }
        self.references.resize(head.references as usize, 0);
        from.take(self.references.as_mut_bytes())?;
        from.take(self.locates.as_mut_bytes())?;
        for _ in self.instruments.iter().filter(|it| it.is_stale) {
            let mut at = 0_u32;
            from.take(at.as_mut_bytes())?;
            self.instruments.get(at as usize).filter(|it| it.is_stale).ok_or(BAD)?;
            self.stale.push_back(at);
        }
        Ok(())
    }
}
