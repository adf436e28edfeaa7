//! Limits of an account or a firm in one instrument or currency, and collars in percent.
//!
//! Invariants: their holders are tracked. They hold beside a party's other limits.
//! Limits: `positions_max` entries, sorted by holder and scope.
//! Source: RULES.md, *Scoped limits*.

use crate::book::Book;
use crate::risk::firms::is_firm;
use crate::risk::{AccountIndex, Limits, Wish};
use crate::tables::book_and_ladder_ids::BookIndex;
use crate::tables::orders::Order;
use gavel_contract::Additions;
use gavel_types::{
    Account, Feature, FirmId, HolderId, OrderRejectReason, Price, ScopedLimits,
    SteeringResult as No, SymbolId, Width,
};

impl Book {
    /// All scoped limits, ascending by their keys.
    #[must_use]
    pub fn scoped_limits(&self) -> &[ScopedLimits] {
        &self.risk.scoped
    }

    fn seek_scoped(&self, key: (HolderId, SymbolId, [u8; 8])) -> Result<usize, usize> {
        self.risk.scoped.binary_search_by_key(&key, ScopedLimits::key)
    }

    /// A holder's index, if it is tracked.
    pub(crate) fn tracked(&self, HolderId { firm, account }: HolderId) -> Option<AccountIndex> {
        match firm {
            FirmId::NONE => self.risk.account(account),
            _ => self.risk.firms.firm(firm).is_tracked.then(|| AccountIndex::of_firm(firm)),
        }
    }

    /// Starts to track a holder if necessary; [`Book::recount`] must follow.
    pub(crate) fn track(&mut self, holder: HolderId) -> Option<AccountIndex> {
        if holder.firm == FirmId::NONE {
            let at = self.track_account(holder.account, 0).ok()?;
            self.note_controls(at);
            self.risk.is_armed = true;
        } else {
            self.track_firm(holder.firm);
        }
        self.tracked(holder)
    }

    /// Checks that a holder is one account or one firm, and can be tracked.
    pub(crate) fn vet_holder(&self, holder: HolderId, more: &mut Additions) -> Result<(), No> {
        match holder {
            _ if !self.has(Feature::ScopedLimits) => Err(No::ValueIncorrect),
            HolderId { firm, account: Account(0) } if is_firm(firm) => Ok(()),
            HolderId { firm: FirmId::NONE, account: account @ Account(1..) } => {
                let is_counted = more.holder.replace(holder) == Some(holder);
                if is_counted { Ok(()) } else { self.claim_account(account, 0, more) }
            }
            _ => Err(No::ValueIncorrect),
        }
    }

    pub(crate) fn vet_scoped(&self, asked: &ScopedLimits, more: &mut Additions) -> Result<(), No> {
        let has_scope = match asked.symbol {
            ScopedLimits::ALL => asked.qty_max.0 | asked.position_max.0 == 0,
            _ => asked.currency == <_>::default(),
        };
        has_scope.ok_or(No::ValueIncorrect)?;
        if asked.is_unlimited() {
            // A removal tracks nobody, so it needs no place.
            let mut counted = Additions { holder: Some(asked.holder), ..*more };
            return self.vet_holder(asked.holder, &mut counted);
        }
        self.vet_holder(asked.holder, more)?;
        more.scoped += u32::from(self.seek_scoped(asked.key()).is_err());
        let count = self.risk.scoped.len() as u32 + more.scoped;
        if count <= self.regime.limits.positions_max { Ok(()) } else { Err(No::NoRoom) }
    }

    pub(crate) fn set_scoped(&mut self, asked: &ScopedLimits) {
        match (self.seek_scoped(asked.key()), asked.is_unlimited()) {
            (Ok(at), true) => _ = self.risk.scoped.remove(at),
            (Ok(at), false) => self.risk.scoped[at] = *asked,
            (Err(at), false) if self.track(asked.holder).is_some() => {
                self.risk.scoped.insert(at, *asked);
                self.count_scoped(asked.holder, 1);
                self.risk.is_involved = true;
                return;
            }
            (Err(_), _) => return,
        }
        self.count_scoped(asked.holder, -i32::from(asked.is_unlimited()));
    }

    /// Removes the scoped limits that `is_meant` picks.
    pub(crate) fn drop_scoped(&mut self, is_meant: impl Fn(&ScopedLimits) -> bool) {
        let mut scoped = core::mem::take(&mut self.risk.scoped);
        scoped.extract_if(.., |it| is_meant(it)).for_each(|it| self.count_scoped(it.holder, -1));
        self.risk.scoped = scoped;
    }

    fn count_scoped(&mut self, holder: HolderId, by: i32) {
        let of = self.tracked(holder).expect("a holder of limits is tracked");
        let party = self.risk.party_mut(of);
        party.scoped = party.scoped.wrapping_add_signed(by);
        if of.firm().is_none() {
            self.note_controls(of);
        }
    }

    /// The tightest of a party's limits in a symbol, with its collar as a distance.
    #[inline]
    pub(crate) fn limits_in(&self, of: AccountIndex, book: BookIndex) -> Limits {
        let party = self.risk.party(of);
        if party.scoped == 0 {
            party.limits
        } else {
            party.limits.tightened(&self.scoped(of, book, None))
        }
    }

    /// As [`Self::limits_in`], for an order. Without a last trade or a reference, its collar is
    /// measured at the other side's best price.
    #[inline]
    pub(crate) fn limits_for(&self, of: AccountIndex, order: &Order) -> Limits {
        let party = self.risk.party(of);
        if party.scoped == 0 {
            return party.limits;
        }
        let best = self.best_against(&self.books[order.book.index()], order.side);
        party.limits.tightened(&self.scoped(of, order.book, best))
    }

    #[inline(never)]
    fn scoped(&self, of: AccountIndex, place: BookIndex, best: Option<Price>) -> Limits {
        let book = &self.books[place.index()];
        let firm = of.firm().unwrap_or_default();
        let account = self.risk.accounts.get(of.index()).map_or(Account(0), |it| it.0);
        let all = ScopedLimits::ALL;
        let currency = book.rules.contract.currency.0;
        let keys = [(book.rules.symbol, [0; 8]), (all, currency), (all, [0; 8])]
            .map(|(symbol, currency)| (HolderId { firm, account }, symbol, currency));
        let found = keys.into_iter().flat_map(|key| self.seek_scoped(key));
        found.map(|at| &self.risk.scoped[at]).fold(Limits::default(), |tightest, it| {
            let collar = |market| book.distance(Width::of_millionths(it.collar_millionths), market);
            tightest.tightened(&Limits {
                qty_max: it.qty_max.0,
                notional_max: it.value_max,
                position_max: it.position_max.0,
                collar: book.market().or(best).and_then(collar).unwrap_or(0),
                ..Limits::default()
            })
        })
    }

    /// Checks a request against a party's scoped limits. `held` is as for [`Wish::check_position`].
    pub(crate) fn check_scoped(
        &self,
        wish: &Wish,
        of: Option<AccountIndex>,
        held: Option<i128>,
    ) -> Result<(), OrderRejectReason> {
        let Some(of) = of.filter(|of| self.risk.party(*of).scoped > 0) else { return Ok(()) };
        let limits = self.scoped(of, wish.order.book, None);
        let refuse = |holds: bool, why| if holds { Err(why) } else { Ok(()) };
        refuse((1..wish.order.qty.0).contains(&limits.qty_max), OrderRejectReason::RiskQty)?;
        refuse(limits.is_exceeded(wish.value, wish.units), OrderRejectReason::RiskNotional)?;
        wish.check_position(&limits, held)?;
        refuse(limits.is_far(wish.order.price, wish.market), OrderRejectReason::RiskCollar)
    }
}
