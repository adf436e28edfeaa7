//! An operator's corrections of prices and positions: for a split, after a bust, or by hand.
//!
//! Invariants: none of them makes a trade or elects a stop order.
//! Source: RULES.md, *Adjustments*.

use crate::book::{Book, Step};
use crate::scheduler::mass_cancel::MassCancel;
use crate::tables::book_and_ladder_ids::BookIndex;
use crate::tables::orders::Slot;
use gavel_contract::Additions;
use gavel_types::{Centre, Feature, Price, Reprice, SetPosition, Split, SteeringResult as No};

/// A rescaled position is cut to this, which a snapshot and a move still hold.
const NET_MAX: i128 = 1 << 119;

impl Book {
    pub(crate) fn vet_position(&self, asked: &SetPosition, more: &mut Additions) -> Result<(), No> {
        let book = self.book_of(asked.symbol).ok_or(No::UnknownSymbol)?;
        self.vet_holder(asked.holder, more)?;
        let key = self.tracked(asked.holder).map(|of| self.risk.key(of, book));
        more.positions += u32::from(key.and_then(|key| self.risk.positions.find(key)).is_none());
        if more.positions <= self.risk.positions.room() { Ok(()) } else { Err(No::NoRoom) }
    }

    pub(crate) fn set_position(&mut self, asked: &SetPosition) {
        let Some((of, book)) = self.track(asked.holder).zip(self.book_of(asked.symbol)) else {
            return;
        };
        self.recount();
        let key = self.risk.key(of, book);
        if self.risk.positions.find(key).is_none() {
            self.begin_position(of, book, Slot::NIL);
        }
        let position = self.risk.positions.find_mut(key).expect("it is counted");
        position.net = asked.net.into();
        position.since = self.counters.trd_match;
    }

    pub(crate) fn vet_split(&self, asked: &Split) -> Result<(), No> {
        let book = self.book_of(asked.symbol).ok_or(No::UnknownSymbol)?;
        if asked.new == 0
            || asked.old == 0
            || !self.has(Feature::Adjustments)
            || self.is_funded(book)
        {
            return Err(No::ValueIncorrect);
        }
        self.backlog(book).changes().next().map_or(Ok(()), |_| Err(No::OrdersLive))
    }

    pub(crate) fn split(&mut self, &Split { symbol, new, old }: &Split) -> Step {
        let Some(place) = self.book_of(symbol) else { return Step::Done };
        let book = &mut self.books[place.index()];
        if let Some(Price(market)) = book.market() {
            let rules = &book.rules;
            let exact = (i128::from(market) * i128::from(old)).div_euclid(new.into());
            let within = exact.clamp(rules.price_min.into(), rules.price_max.into()) as i64;
            let ticks = rules.ticks(Price(within)).max(rules.grid.ticks_up(rules.price_min));
            book.reference = rules.price(ticks);
            book.last = Price::NULL;
        }
        book.guards.anchor_at(None);
        self.note_given_reference(place);
        self.rescale(place, [new.into(), old.into()]);
        self.recount();
        self.begin_mass_cancel(MassCancel::of_split(place, self.has(Feature::SplitCancels)))
    }

    /// Multiplies a symbol's net positions and limits on quantity by a fraction.
    pub(crate) fn rescale(&mut self, place: BookIndex, [above, below]: [u64; 2]) {
        let scaled = |it: i128| it.saturating_mul(above.into()) / i128::from(below);
        let rescaled = &mut self.books[place.index()].guards.rescaled;
        let [former, ..] = core::mem::replace(rescaled, [self.counters.trd_match, above, below]);
        for position in self.risk.positions.list_mut().iter_mut().filter(|it| it.book == place) {
            position.net = scaled(position.net).clamp(-NET_MAX, NET_MAX);
            position.since = position.since.max(former);
        }
        let symbol = self.books[place.index()].rules.symbol;
        let own = self.risk.scoped.iter_mut().filter(|it| it.symbol == symbol);
        for limit in own.flat_map(|it| [&mut it.qty_max.0, &mut it.position_max.0]) {
            *limit = scaled((*limit).into()).clamp((*limit).min(1).into(), u64::MAX.into()) as u64;
        }
    }

    pub(crate) fn reprice(&mut self, asked: &Reprice) {
        let Some(place) = self.book_of(asked.symbol) else { return };
        self.correct_price(place, asked);
        self.schedule_out_of_range(place);
    }

    fn correct_price(&mut self, place: BookIndex, asked: &Reprice) {
        let Reprice { busted, instead, of, .. } = *asked;
        let book = &mut self.books[place.index()];
        let instead =
            Some(instead).filter(|it| *it != Price::NULL && book.rules.takes_reference(*it));
        let is_of_close = book.reference == busted
            && book.closes.of_running_day == busted
            && (of == Centre::Reference || book.last == Price::NULL);
        match of {
            Centre::Market if book.market() == Some(busted) && instead != Some(busted) => {
                if core::mem::replace(&mut book.last, Price::NULL) == Price::NULL {
                    book.reference = Price::NULL;
                }
                book.guards.anchor_at(book.static_middle());
                book.reference = instead.unwrap_or(book.reference);
            }
            Centre::Middle if book.static_middle() == Some(busted) => {
                book.guards.anchor_at(instead)
            }
            Centre::Reference if book.reference == busted && book.last != Price::NULL => {
                book.reference = instead.unwrap_or(Price::NULL)
            }
            Centre::Given => {
                let Some(given) = instead else { return };
                book.reference = given;
                book.last = Price::NULL;
                book.guards.anchor_at(None);
                self.note_given_reference(place);
            }
            _ => {}
        }
        if is_of_close {
            self.books[place.index()].keep_reference_as_close();
        }
    }
}
