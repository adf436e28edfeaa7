//! Publishes busts, so that a handler can take exactly the busted trade out of its volume.
//!
//! A Broken Trade message (B) takes back the *print* with its match number: a message that counts
//! in the volume. An auction has one print (Q) for all its trades, so that print is split first:
//!
//! ```text
//! B of the cross;  P of the busted trade;  B of that trade;  Q of the auction's other trades
//! ```
//!
//! Invariants: a cross of an earlier day is not printed again, since it is not today's volume.
//! Limits: [`PRINTED_MAX`]. A bust gets only its B if the instrument's present channel and scale
//! cannot express the auction.

use super::auction_crosses::Cross;
use super::publisher::{Publisher, Sink};
use crate::Sessioned;
use gavel_contract::{OrderMachine, Outbox};
use gavel_types::{
    BustEntry, Event, EventKind, FeedChannel, ITCH_PRICE_MAX, ITCH_PRICE_UNIT, Qty, TrdMatchId,
    planted,
};
use gavel_wire::feed::{Body, CORRECTED_NUMBERS};
use zerocopy::{Immutable, IntoBytes, TryFromBytes};

/// How many of the latest crosses with volume can be corrected after a bust.
pub(super) const PRINTED_MAX: usize = 32_768;

/// A cross that was published.
#[derive(Clone, Copy, Debug, TryFromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub(super) struct Printed {
    cross: Cross,
    /// The match number of the cross's latest print.
    number: TrdMatchId,
    /// The day of the session that published the cross (YYMMDD).
    day: u64,
}

impl<M: OrderMachine> Sessioned<M> {
    pub(crate) fn tell_feed_of_bust(
        &self,
        trade: TrdMatchId,
        entry: &BustEntry,
        out: &mut impl Outbox,
    ) {
        let BustEntry { symbol, qty, qty_scale, .. } = *entry;
        let state = self.machine.symbol_state(symbol);
        let flags = state.map_or(0, |it| it.definition.qty_scale.wrapping_sub(qty_scale));
        super::give(
            out,
            EventKind::Bust,
            &Event { symbol, qty, other: trade.0, flags, ..Event::default() },
        );
    }
}

impl Publisher {
    pub(super) fn keep_printed(&mut self, cross: Cross, number: TrdMatchId) {
        if !self.works_in_steps || planted!(self, FeedForgetsCrosses) {
            return;
        }
        if self.printed.len() == PRINTED_MAX {
            self.printed.pop_front();
        }
        self.printed.push_back(Printed { cross, number, day: self.status.session.day().into() });
    }

    /// Publishes a Bust event of `self.instruments[at]`.
    #[cold]
    pub(super) fn bust(&mut self, at: usize, bust: &Event, sink: &mut Sink<'_>) {
        let to = self.instruments[at].address;
        let broken = Body::Broken { trade: TrdMatchId(bust.other) };
        let [withdrawn, print, corrected] = self.split_cross(bust, to.channel).unwrap_or_default();
        for body in [withdrawn, print, Some(broken), corrected].into_iter().flatten() {
            self.send(to, body, sink);
        }
    }

    /// Takes a busted trade out of its cross, if it has one. Returns the B of the cross, the P of
    /// the trade and the corrected Q. Only a cross that was published today needs all three.
    fn split_cross(&mut self, bust: &Event, channel: FeedChannel) -> Option<[Option<Body>; 3]> {
        let today = u64::from(self.status.session.day());
        let running = self.rank_of_cross(bust.symbol).ok().map(|rank| &mut self.crosses[rank]);
        let (cross, number) = match running.filter(|it| it.holds(bust)) {
            Some(cross) => (cross, None),
            None => {
                let printed = self.printed.iter_mut().rfind(|it| it.cross.holds(bust))?;
                (&mut printed.cross, (printed.day == today).then_some(&mut printed.number))
            }
        };
        cross.qty.0 = cross.qty.0.saturating_sub(bust.qty.0);
        let qty = rescaled(bust.qty, bust)?;
        let price = cross.price;
        let fits_itch = qty.0 <= u32::MAX.into()
            && (ITCH_PRICE_UNIT..=ITCH_PRICE_MAX).contains(&price)
            && price.0 % ITCH_PRICE_UNIT.0 == 0;
        if channel == FeedChannel::Itch && !fits_itch {
            return None;
        }
        let print = Body::Hidden { qty, price, trade: TrdMatchId(bust.other) };
        let Some((number, rest)) = number.zip(rescaled(cross.qty, bust)) else {
            return Some([None, Some(print), None]);
        };
        let trade = core::mem::replace(number, TrdMatchId(CORRECTED_NUMBERS + bust.other));
        Some([Body::Broken { trade }, print, cross.message(rest, *number)].map(Some))
    }
}

/// A quantity from the time of a busted trade in its instrument's present scale, if that is exact.
fn rescaled(qty: Qty, bust: &Event) -> Option<Qty> {
    let gained = bust.flags as i8;
    let factor = 10_u64.checked_pow(gained.unsigned_abs().into())?;
    match gained >= 0 {
        true => qty.0.checked_mul(factor).map(Qty),
        false => qty.0.is_multiple_of(factor).then_some(Qty(qty.0 / factor)),
    }
}
