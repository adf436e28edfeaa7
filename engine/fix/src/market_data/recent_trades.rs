//! The recent trades and busts of each instrument. Either is a *print*.
//!
//! Invariants: a tape outlasts the feed's sessions, and an instrument's change of channel.
//! Limits: [`PRINTS_MAX`], [`BEHIND_MAX`].

use super::FeedName;
use gavel_types::{Nanos, Price, Qty, TrdMatchId};
use gavel_wire::feed::{CORRECTED_NUMBERS, CROSS_NUMBERS};
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

/// The most prints that are kept, of all instruments together.
const PRINTS_MAX: usize = 65_536;
/// A reader that lacks more prints of an instrument gets only the newest.
const BEHIND_MAX: usize = 4_096;

/// A trade, or an auction's whole volume.
#[derive(Clone, Copy, Debug)]
pub struct Trade {
    pub id: TrdMatchId,
    pub price: Price,
    pub qty: Qty,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Trade,
    Bust,
    /// What is left of an auction's volume after a bust.
    Correction,
    /// The trade before a subscription, which its first snapshot shows.
    Last,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Print {
    pub(super) kind: Kind,
    pub(super) id: TrdMatchId,
    pub(super) time: Nanos,
    /// Price, quantity and its decimals; `None` in the bust of a trade that is not kept.
    pub(super) size: Option<(Price, Qty, u8)>,
    /// Prints before this one may be missing.
    pub(super) follows_gap: bool,
}

#[derive(Debug, Default)]
struct Tape {
    prints: VecDeque<Print>,
    /// The number of prints so far, including those that are dropped.
    count: usize,
    /// `count` when the feed began its present session.
    joined: usize,
    has_gap: bool,
    /// How often the feed has delisted the name, and `count` at the last time.
    ends: (u64, usize),
}

#[derive(Debug, Default)]
pub(super) struct Tapes {
    by_name: HashMap<FeedName, Tape>,
    /// The instrument of each kept print, oldest first.
    ages: VecDeque<FeedName>,
}

impl Tapes {
    fn tape(&mut self, name: &FeedName) -> &mut Tape {
        self.by_name.entry(Arc::clone(name)).or_default()
    }

    pub(super) fn names(&self) -> impl Iterator<Item = FeedName> {
        self.by_name.keys().cloned()
    }

    pub(super) fn note_session(&mut self, name: &FeedName) {
        let tape = self.tape(name);
        tape.joined = tape.count;
    }

    pub(super) fn note_gap(&mut self, name: &FeedName) {
        self.tape(name).has_gap = true;
    }

    /// Notes that the feed has delisted the name. Its instrument may trade under another one, and
    /// come back before a subscriber has heard of that.
    pub(super) fn note_end(&mut self, name: &FeedName) {
        let tape = self.tape(name);
        tape.ends = (tape.ends.0 + 1, tape.count);
        tape.has_gap = true;
    }

    /// How often the feed has delisted the name, and the number of prints since the last time.
    pub(super) fn ends(&self, name: &str) -> (u64, usize) {
        self.by_name.get(name).map_or((0, 0), |it| (it.ends.0, it.count - it.ends.1))
    }

    pub(super) fn trade(&mut self, name: &FeedName, time: Nanos, trade: Trade, scale: u8) {
        let Trade { id, price, qty } = trade;
        let last = self.tape(name).prints.back();
        let follows_bust = last.is_some_and(|it| (it.kind, it.time) == (Kind::Bust, time));
        let kind =
            if follows_bust && id.0 >= CROSS_NUMBERS { Kind::Correction } else { Kind::Trade };
        self.push(
            name,
            Print { kind, id, time, size: Some((price, qty, scale)), follows_gap: false },
        );
    }

    pub(super) fn bust(&mut self, name: &FeedName, time: Nanos, id: TrdMatchId) {
        let prints = &mut self.tape(name).prints;
        if let Some(last) = prints.back_mut().filter(|it| (it.id, it.time) == (id, time)) {
            // The feed prints an auction's trade only to bust it. That is no new trade.
            let size = last.size.take();
            last.kind = Kind::Bust;
            size.and_then(|size| self.correct_auction(name, (id, time), size));
            return;
        }
        let size = prints.iter().rfind(|it| it.id == id).and_then(|it| it.size);
        self.push(name, Print { kind: Kind::Bust, id, time, size, follows_gap: false });
    }

    /// Takes a busted trade out of its auction, if that is of an earlier session of the feed. The
    /// feed corrects only its own day's volume, but a subscription outlasts midnight.
    fn correct_auction(
        &mut self,
        name: &FeedName,
        (id, time): (TrdMatchId, Nanos),
        (price, qty, scale): (Price, Qty, u8),
    ) -> Option<()> {
        let Tape { prints, count, joined, .. } = self.tape(name);
        let numbers = CROSS_NUMBERS..=CROSS_NUMBERS + id.0;
        let mut at =
            prints.iter().rposition(|it| it.kind == Kind::Trade && numbers.contains(&it.id.0))?;
        (*count - prints.len() + at < *joined).then_some(())?;
        while let Some(gone) = (at + 1..prints.len()).find(|it| prints[*it].id == prints[at].id) {
            let mut of_bust =
                (gone..prints.len()).take_while(|it| prints[*it].time == prints[gone].time);
            at = of_bust.find(|it| prints[*it].kind == Kind::Correction)?;
        }
        let auction = Print { kind: Kind::Bust, time, ..prints[at] };
        let (_, volume, _) = auction.size.filter(|it| (it.0, it.2) == (price, scale))?;
        let rest = Qty(volume.0.checked_sub(qty.0)?);
        self.push(name, auction);
        let id = TrdMatchId(CORRECTED_NUMBERS + id.0);
        (rest > Qty(0)).then(|| self.trade(name, time, Trade { id, price, qty: rest }, scale))
    }

    fn push(&mut self, name: &FeedName, print: Print) {
        if self.ages.len() == PRINTS_MAX
            && let Some(oldest) = self.ages.pop_front()
        {
            let prints = &mut self.tape(&oldest).prints;
            prints.pop_front();
            if prints.len() < prints.capacity() / 4 {
                prints.shrink_to_fit();
            }
        }
        self.ages.push_back(Arc::clone(name));
        let tape = self.tape(name);
        tape.prints.push_back(Print { follows_gap: std::mem::take(&mut tape.has_gap), ..print });
        tape.count += 1;
    }

    /// The number of the instrument's prints so far.
    pub(super) fn count(&self, name: &str) -> usize {
        self.by_name.get(name).map_or(0, |it| it.count)
    }

    /// The instrument's last trade, if it is known and stands.
    pub(super) fn last(&self, name: &str) -> Option<Print> {
        let prints = &self.by_name.get(name).filter(|it| !it.has_gap)?.prints;
        let at = prints.iter().rposition(|it| it.kind == Kind::Trade)?;
        let stands = prints.range(at + 1..).all(|it| it.id != prints[at].id && !it.follows_gap);
        stands.then_some(Print { follows_gap: false, ..prints[at] })
    }

    /// The prints after the first `seen`, which it advances. `None` begins after the newest.
    pub(super) fn read(&self, name: &str, seen: &mut Option<usize>) -> Vec<Print> {
        let tape = self.by_name.get(name);
        let seen = seen.get_or_insert(tape.map_or(0, |it| it.count));
        let Some(Tape { prints, count, .. }) = tape else { return Vec::new() };
        let lacking = count - *seen;
        let given = lacking.min(BEHIND_MAX).min(prints.len());
        let mut new: Vec<_> = prints.range(prints.len() - given..).copied().collect();
        if let Some(first) = new.first_mut() {
            first.follows_gap |= given < lacking;
            *seen = *count;
        }
        new
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn busts_after_midnight_correct_the_auction_before_it() {
        let mut tapes = Tapes::default();
        let name = FeedName::from("A");
        let mut seen = Some(1);
        let trade = |id, qty| Trade { id: TrdMatchId(id), price: Price(5), qty: Qty(qty) };
        tapes.trade(&name, Nanos(0), trade(CROSS_NUMBERS + 1, 7), 0);
        tapes.note_session(&name);
        for (id, qty, told) in [(2, 2, "Bust 7, Correction 5"), (1, 5, "Bust 5")] {
            tapes.trade(&name, Nanos(qty), trade(id, qty), 0);
            tapes.bust(&name, Nanos(qty), TrdMatchId(id));
            let prints = tapes.read(&name, &mut seen).into_iter();
            let sized = prints.filter_map(|it| Some(format!("{:?} {}", it.kind, it.size?.1)));
            assert_eq!(Vec::from_iter(sized).join(", "), told);
        }
    }
}
