//! The feed's part of a snapshot, which follows the inner machine from version 4 of the rules on.
//!
//! ```text
//! | session | unless that is none: head | instruments | references | locates | imbalances   |
//! | from version 5 on: StepsHead | queue of refreshes | queue of withdrawn instruments | crosses |
//! | from version 5 on: published crosses | from version 6 on: the time of the next recheck  |
//! ```
//!
//! The digest of a node's state leaves this part out, because the reference book makes no events.
//! Members compare the feed's message numbers when they verify their state.

use super::FeedStatus;
use super::auction_crosses::Cross;
use super::busts::{PRINTED_MAX, Printed};
use super::publisher::{Instrument, Publisher, Stage};
use super::republish_books::Cursor;
use alloc::collections::VecDeque;
use gavel_contract::{BadState, StateSink, StateSource};
use gavel_types::{FeedSession, FeedZone, Nanos, Stamp};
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

#[derive(FromBytes, IntoBytes, Immutable)]
#[repr(C)]
struct StepsHead {
    reference_base: u64,
    cursor: Cursor,
    /// [`Publisher::announcing`] plus 1, or 0 for `None`.
    announcing: u32,
    crosses: u32,
    printed: u64,
    zone: FeedZone,
    ends_at: Nanos,
}

const BAD: BadState = BadState::new("the feed's state is invalid");

impl Publisher {
    pub(crate) fn save(&self, has_steps: bool, out: &mut impl StateSink) {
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
        if !has_steps {
            return;
        }
        let head = StepsHead {
            reference_base: self.reference_base,
            cursor: self.cursor,
            announcing: self.announcing.map_or(0, |nth| nth as u32 + 1),
            crosses: self.crosses.len() as u32,
            printed: self.printed.len() as u64,
            zone: self.status.zone,
            ends_at: self.status.ends_at,
        };
        out.put(head.as_bytes());
        self.refreshes.iter().chain(&self.withdrawn).for_each(|at| out.put(at.as_bytes()));
        out.put(self.crosses.as_bytes());
        self.printed.iter().for_each(|it| out.put(it.as_bytes()));
    }

    pub(crate) fn restore(
        &mut self,
        has_steps: bool,
        from: &mut impl StateSource,
    ) -> Result<(), BadState> {
        let mut session = FeedSession::NONE;
        let mut head = Head::new_zeroed();
        from.take(session.as_mut_bytes())?;
        if session == FeedSession::NONE {
            return Ok(());
        }
        from.take(head.as_mut_bytes())?;
        let fits = head.instruments as usize <= self.instruments.capacity()
            && head.references as usize <= self.references.capacity()
            && head.next.iter().all(|next| (1..u64::MAX / 2).contains(next));
        fits.ok_or(BAD)?;
        let zone = FeedZone::default();
        let ends_at = crate::NEVER;
        self.status =
            FeedStatus { session, midnight: head.midnight, zone, ends_at, next: head.next };
        self.is_on = true;
        self.stamp = head.stamp;
        self.imbalances_until = head.imbalances_until;
        for at in 0..head.instruments as usize {
            let mut bytes = [0; size_of::<Instrument>()];
            from.take(&mut bytes)?;
            let instrument = Instrument::try_read_from_bytes(&bytes).map_err(|_| BAD)?;
            (self.store(instrument) == at).ok_or(BAD)?;
        }
        self.references.resize(head.references as usize, 0);
        from.take(self.references.as_mut_bytes())?;
        from.take(self.locates.as_mut_bytes())?;
        restore_queue(&self.instruments, |it| it.is_stale, &mut self.stale, from)?;
        match has_steps {
            true => self.restore_steps(from),
            false => self.instruments.iter().all(|it| it.stage == Stage::Shown).ok_or(BAD),
        }
    }

    /// Saves what version 6 of the rules adds.
    pub(crate) fn save_recheck(&self, out: &mut impl StateSink) {
        if self.is_on {
            out.put([self.recheck_at.0, self.has_calls.into()].as_bytes());
        }
    }

    pub(crate) fn restore_recheck(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        if !self.is_on {
            return Ok(());
        }
        let mut words = [0_u64; 2];
        from.take(words.as_mut_bytes())?;
        self.recheck_at = Nanos(words[0]);
        self.has_calls = words[1] == 1;
        (self.has_calls || words == [crate::NEVER.0, 0]).ok_or(BAD)
    }

    fn restore_steps(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        let mut head = StepsHead::new_zeroed();
        from.take(head.as_mut_bytes())?;
        let fits = head.crosses as usize <= self.crosses.capacity()
            && head.printed <= PRINTED_MAX as u64
            && head.reference_base < u64::MAX / 2;
        fits.ok_or(BAD)?;
        self.reference_base = head.reference_base;
        self.cursor = head.cursor;
        self.status.zone = head.zone;
        self.status.ends_at = head.ends_at;
        self.announcing = (head.announcing as usize).checked_sub(1);
        let has_refresh = |it: &Instrument| matches!(it.stage, Stage::Waiting | Stage::Leaving);
        restore_queue(&self.instruments, has_refresh, &mut self.refreshes, from)?;
        let is_withdrawn = |it: &Instrument| it.stage == Stage::Withdrawn;
        restore_queue(&self.instruments, is_withdrawn, &mut self.withdrawn, from)?;
        for _ in 0..head.crosses {
            let mut bytes = [0; size_of::<Cross>()];
            from.take(&mut bytes)?;
            self.crosses.push(Cross::try_read_from_bytes(&bytes).map_err(|_| BAD)?);
        }
        for _ in 0..head.printed {
            let mut bytes = [0; size_of::<Printed>()];
            from.take(&mut bytes)?;
            self.printed.push_back(Printed::try_read_from_bytes(&bytes).map_err(|_| BAD)?);
        }
        self.crosses.is_sorted_by(|one, next| one.symbol < next.symbol).ok_or(BAD)
    }
}

/// Reads a queue of indexes into `instruments`, one for each instrument that satisfies `is_queued`.
fn restore_queue(
    instruments: &[Instrument],
    is_queued: impl Fn(&Instrument) -> bool,
    queue: &mut VecDeque<u32>,
    from: &mut impl StateSource,
) -> Result<(), BadState> {
    for _ in instruments.iter().filter(|it| is_queued(it)) {
        let mut at = 0_u32;
        from.take(at.as_mut_bytes())?;
        instruments.get(at as usize).filter(|it| is_queued(it)).ok_or(BAD)?;
        queue.push_back(at);
    }
    Ok(())
}
