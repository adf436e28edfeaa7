//! Frees *places* (table entries) of delisted symbols and of accounts without *controls* (limits or
//! a kill switch). It also removes their positions, and those of firms that have left. A *party* is
//! an account or a firm; it is *tracked* while its orders and positions are counted.
//!
//! Invariants: a symbol or an account loses its place only when a new one needs it, the lowest id
//! first. Nothing is given back before version 5 of the rules.
//! Limits: removing a symbol's positions costs a lookup per tracked party, and removing a party's
//! costs one per symbol. If the table of positions is shorter than that, it is scanned instead.
//! Source: RULES.md, "What has ended".

use crate::book::Book;
use crate::instrument::move_state::MoveState;
use crate::reports::Emit;
use crate::risk::AccountIndex;
use crate::tables::book_and_ladder_ids::BookIndex;
use alloc::collections::VecDeque;
use gavel_contract::{Additions, Outbox};
use gavel_types::limits::ACCOUNT_SWITCHES_MAX;
use gavel_types::{Account, Event, EventKind, Feature, FirmId, SessionSlot, SymbolId};

#[derive(Debug)]
pub(crate) struct Reusable {
    /// The delisted symbols, ascending.
    delisted: VecDeque<SymbolId>,
    /// The tracked accounts that have neither limits nor a kill switch, ascending.
    released: VecDeque<Account>,
    /// How many symbols the book was created with. They keep the first places, as snapshots expect.
    planned: usize,
    /// The symbol that has lost its place in the current record, until that is published.
    replaced: Option<SymbolId>,
}

impl Reusable {
    pub(crate) fn new(symbols_max: u32, accounts_max: u32, planned: usize) -> Self {
        let delisted = VecDeque::with_capacity(symbols_max as usize);
        let released = VecDeque::with_capacity(accounts_max as usize + ACCOUNT_SWITCHES_MAX);
        Self { delisted, released, planned, replaced: None }
    }

    pub(crate) fn is_delisted(&self, symbol: SymbolId) -> bool {
        self.delisted.binary_search(&symbol).is_ok()
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        (self.delisted.capacity() + self.released.capacity()) * size_of::<u32>()
    }
}

/// Puts a value into a sorted set, or takes it out.
fn set<T: Ord>(sorted: &mut VecDeque<T>, value: T, is_in: bool) {
    match (sorted.binary_search(&value), is_in) {
        (Ok(at), false) => _ = sorted.remove(at),
        (Err(at), true) => sorted.insert(at, value),
        _ => {}
    }
}

impl Book {
    pub(crate) fn set_delisted(&mut self, symbol: SymbolId, is_delisted: bool) {
        if self.book_of(symbol).is_some_and(|place| place.index() >= self.reusable.planned) {
            set(&mut self.reusable.delisted, symbol, is_delisted);
        }
    }

    /// The number of symbols whose place in the table a new symbol could not take.
    pub(crate) fn symbols_held(&self) -> usize {
        self.books.len() - self.reusable.delisted.len()
    }

    /// True if a new symbol could take the place of this one now.
    pub(crate) fn is_spare(&self, symbol: SymbolId) -> bool {
        self.reusable.is_delisted(symbol) && self.is_vacant(symbol)
    }

    /// True if the symbol has no live order, move or unanswered request. No part of an operator's
    /// change can undo that, so the result holds from the change's check until it is applied.
    fn is_vacant(&self, symbol: SymbolId) -> bool {
        self.book_of(symbol).is_some_and(|place| {
            let book = &self.books[place.index()];
            let mut backlog = *self.backlog(place);
            book.live == 0
                && book.move_state == MoveState::Own
                && !self.is_named_by_mass_action(place)
                && backlog.askers().all(|it| *it == SessionSlot::NONE)
        })
    }

    /// True if there is a place for a new symbol.
    pub(crate) fn has_symbol_room(&self) -> bool {
        self.claim_place(&mut Additions::default())
    }

    /// Reserves in `additions` a place for one more symbol of an operator's change; false if full.
    pub(crate) fn claim_place(&self, additions: &mut Additions) -> bool {
        additions.symbols += 1;
        if self.books.len() + additions.symbols as usize <= self.regime.limits.symbols_max as usize
        {
            return true;
        }
        let mut rest = self.reusable.delisted.range(additions.delisted_passed as usize..);
        let found = rest.position(|symbol| self.is_vacant(*symbol));
        found.inspect(|nth| additions.delisted_passed += *nth as u32 + 1).is_some()
    }

    /// The place for a new symbol: an unused one, or else that of a delisted symbol, which it
    /// evicts.
    pub(crate) fn take_place(&mut self) -> BookIndex {
        if self.books.len() < self.regime.limits.symbols_max as usize {
            return BookIndex(self.books.len() as u32);
        }
        let first = self.reusable.delisted.iter().position(|symbol| self.is_vacant(*symbol));
        let former = first.and_then(|at| self.reusable.delisted.remove(at));
        let former = former.expect("room is looked for before");
        let place = self.book_of(former).expect("a delisted symbol has a book");
        self.end_symbols_positions(place);
        self.risk.forget_last_orders(former);
        self.drop_scoped(|it| it.symbol == former);
        let backlog = *self.backlog(place);
        backlog.changes().for_each(|(change, ended)| self.scheduler.finished(change.serial, ended));
        self.scheduler.backlog_mut(place).drop_changes();
        self.forget_recovery_halt(place);
        self.symbol_index.remove(former);
        self.reusable.replaced = Some(former);
        place
    }

    /// Tells the feed of the symbol that has lost its place, if there is one.
    pub(crate) fn publish_replaced<O: Outbox>(&mut self, emit: &mut Emit<'_, O>) {
        if let Some(symbol) = self.reusable.replaced.take().filter(|_| O::KEEPS_EVENTS) {
            emit.event(Event { symbol, kind: EventKind::Change.code(), ..Event::default() });
        }
    }

    /// Marks a tracked account's place as reusable if it has no controls, and unmarks it otherwise.
    pub(crate) fn note_controls(&mut self, at: AccountIndex) {
        let (account, party) = &self.risk.accounts[at.index()];
        set(&mut self.reusable.released, *account, !party.has_controls());
    }

    /// The number of accounts whose place in the table a new account could not take.
    pub(crate) fn accounts_held(&self) -> usize {
        let gives_back = self.has(Feature::SlotReuse);
        self.risk.accounts.len() - if gives_back { self.reusable.released.len() } else { 0 }
    }

    /// True if the account is tracked, and no new account could take its place.
    pub(crate) fn holds_place(&self, account: Account) -> bool {
        let gives_back = self.has(Feature::SlotReuse);
        self.risk
            .account(account)
            .is_some_and(|at| !gives_back || self.risk.party(at).has_controls())
    }

    /// Starts to track an account. In a full table it takes the place of one without controls.
    /// False if `accounts_max + spare` accounts hold a place already.
    pub(crate) fn name_account(&mut self, account: Account, spare: usize) -> bool {
        let most = self.regime.limits.accounts_max as usize;
        let held = self.accounts_held();
        if self.risk.accounts.len() < most
            || held == self.risk.accounts.len()
            || held >= most + spare
        {
            return self.risk.name(account, spare);
        }
        let former = self.reusable.released.pop_front();
        let former = former.expect("an account that holds no place is released");
        let at = self.risk.account(former).expect("a released account is tracked");
        self.end_partys_positions(at);
        self.risk.rename(at, account);
        self.recount_for(former, at);
        true
    }

    pub(crate) fn end_symbols_positions(&mut self, book: BookIndex) {
        let accounts = self.risk.accounts.len() as u32;
        let firms = self.risk.firms.list.len() as u32;
        let firms = (1..firms).map(|id| AccountIndex::of_firm(FirmId(id)));
        let keys = (0..accounts).map(AccountIndex).chain(firms).map(|of| (of, book));
        self.end_positions(keys, |(_, own)| own == book);
    }

    pub(crate) fn end_partys_positions(&mut self, of: AccountIndex) {
        let keys = (0..self.books.len() as u32).map(|place| (of, BookIndex(place)));
        self.end_positions(keys, |(own, _)| own == of);
    }

    /// Ends the positions that `is_meant` picks. `keys` must include the key of each such position.
    fn end_positions(
        &mut self,
        keys: impl Iterator<Item = (AccountIndex, BookIndex)>,
        is_meant: impl Fn((AccountIndex, BookIndex)) -> bool,
    ) {
        let count = self.risk.positions.list().len();
        if keys.size_hint().0 < count {
            return keys.for_each(|key| self.end_position(key));
        }
        // Iterate backwards: a removal moves the last position, already visited, into the hole.
        for at in (0..count).rev() {
            let position = &self.risk.positions.list()[at];
            if is_meant((position.account, position.book)) {
                self.end_position((position.account, position.book));
            }
        }
    }

    fn end_position(&mut self, (of, book): (AccountIndex, BookIndex)) {
        if self.risk.positions.remove(self.risk.key(of, book)) {
            self.count_holding(of, -1);
        }
    }
}
