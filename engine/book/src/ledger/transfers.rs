//! Deposits, withdrawals, reservations, and moves between accounts.
//!
//! Inputs -> outputs: a [`Transfer`] -> its outcome.
//! Invariants: a refused transfer changes no balance.
//! The order of the checks is that of RULES.md, *Transfers*.

use super::Funds;
use super::balances::Key;
use crate::book::Book;
use crate::instrument::asset_amounts::LENT_MAX;
use crate::tables::hash_table::{GOLDEN, Row};
use gavel_contract::{AssetTotals, TransferOutcome};
use gavel_types::limits::AMOUNT_MAX;
use gavel_types::{
    Account, Money, Name, Transfer, TransferKind as Kind, TransferResult as No, planted,
};
use zerocopy::{FromBytes, Immutable, IntoBytes};

/// A transfer takes about as long as reading so many orders.
const EFFORT: u64 = 48;

/// Funds that are held for a withdrawal.
#[derive(Clone, Copy, Debug, FromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub(super) struct Reservation {
    /// The [`Transfer::key`] of `id` and `number`.
    pub(super) key: u64,
    pub(super) number: u64,
    pub(super) amount: Money,
    pub(super) balance: Key,
    pub(super) id: Name<36>,
    reserved: u32,
}

impl Row for Reservation {
    type Key = u64;

    fn key(&self) -> u64 {
        self.key
    }

    fn hash(key: u64) -> (u64, usize) {
        (key.wrapping_mul(GOLDEN), 0)
    }
}

fn need(holds: bool, why: No) -> Result<(), No> {
    if holds { Ok(()) } else { Err(why) }
}

impl Book {
    pub(super) fn apply_transfer(&mut self, asked: &Transfer) -> TransferOutcome {
        self.note_effort(EFFORT);
        self.funds.ids.answer(asked, &self.regime.limits).unwrap_or_else(|| {
            let result = self.try_transfer(asked).err().unwrap_or(No::Done);
            let forgets = self.funds.is_unreconciled || planted!(self.funds, RefusalIsNotKept);
            if result == No::Done || result.is_kept() && !forgets {
                self.funds.ids.keep(asked, result, &self.regime.limits);
            }
            TransferOutcome { result, is_repeat: false }
        })
    }

    fn try_transfer(&mut self, asked: &Transfer) -> Result<(), No> {
        // New numbers would push those of lost withdrawals out of their sender's window.
        let waits = (asked.kind != Kind::Deposit || asked.number != 0)
            && !(asked.kind == Kind::Complete && planted!(self.funds, RollbackStopsNoCompletion));
        need(!waits || !self.funds.is_unreconciled || asked.is_reentry, No::Unreconciled)?;
        let AssetTotals { asset, supply, .. } =
            *self.funds.named(&asked.asset).ok_or(No::UnknownAsset)?;
        let units = asked.units(&asset).ok_or(No::BadAmount)?;
        need(asked.account != Account(0), No::BadAccount)?;
        let from = Key::of(asked.account, asset.id);
        match asked.kind {
            Kind::Deposit => {
                need(supply + units <= AMOUNT_MAX, No::BadAmount)?;
                self.need_rows(&[from])?;
                self.funds.supply(from, units);
            }
            Kind::Withdraw => {
                self.funds.lent += self.check_debit(asked, units, &[from])?;
                self.funds.supply(from, -units);
            }
            Kind::Move => {
                let to = Account(asked.other.try_into().unwrap_or(0));
                need(to != Account(0) && to != asked.account, No::BadAccount)?;
                let to = Key::of(to, asset.id);
                self.funds.lent += self.check_debit(asked, units, &[from, to])?;
                self.funds.balances.post(from, (-units, 0), 0);
                self.funds.balances.post(to, (units, 0), 0);
            }
            Kind::Reserve => self.try_reserve(asked, from, units)?,
            Kind::Complete | Kind::Release => self.funds.end_reservation(asked, from, units)?,
        }
        Ok(())
    }

    fn need_rows(&self, keys: &[Key]) -> Result<(), No> {
        need(self.has_balance_room(self.funds.balances.missing(keys)), No::BalancesFull)
    }

    /// Checks that the first of these balances can give so much. Returns what is taken unchecked.
    fn check_debit(&self, asked: &Transfer, units: i128, keys: &[Key]) -> Result<i128, No> {
        let Funds { balances, is_unreconciled, lent, .. } = &self.funds;
        let is_forced = asked.is_reentry
            && (*is_unreconciled || planted!(self.funds, ReentryIsAlwaysForced))
            && lent + units <= LENT_MAX;
        need(is_forced || !balances.owes(asked.account), No::Owes)?;
        need(is_forced || balances.get(keys[0]).available() >= units, No::InsufficientFunds)?;
        self.need_rows(keys).map(|()| if is_forced { units } else { 0 })
    }

    fn try_reserve(&mut self, asked: &Transfer, balance: Key, units: i128) -> Result<(), No> {
        let lent = self.check_debit(asked, units, &[balance])?;
        let Transfer { id, number, .. } = *asked;
        let key = Transfer::key(&id, number);
        let open = &self.funds.reservations;
        need(open.len() < self.regime.limits.reservations_max(), No::ReservationsFull)?;
        need(open.get(key).is_none(), No::IdReused)?;
        let amount = Money::new(units);
        self.funds.reserve(&Reservation { key, number, amount, balance, id, reserved: 0 });
        self.funds.lent += lent;
        Ok(())
    }
}

impl Funds {
    /// Posts money that enters the venue, or leaves it.
    fn supply(&mut self, key: Key, units: i128) {
        self.balances.post(key, (units, 0), 0);
        self.totals_mut(key.asset()).supply += units;
    }

    pub(super) fn reserve(&mut self, new: &Reservation) {
        self.reservations.insert(*new);
        self.balances.post(new.balance, (0, new.amount.get()), 0);
        self.totals_mut(new.balance.asset()).reserved += new.amount.get();
    }

    fn end_reservation(&mut self, asked: &Transfer, key: Key, units: i128) -> Result<(), No> {
        let open = self.reservations.get(asked.other).filter(|it| it.balance == key);
        let held = open.ok_or(No::UnknownReservation)?.amount.get();
        let completes = asked.kind == Kind::Complete;
        let may_be_less = completes || planted!(self, ReleaseMayBePartial);
        need(units == held || may_be_less && units < held, No::NotAsReserved)?;
        self.reservations.remove(asked.other);
        self.supply(key, if completes { -units } else { 0 });
        self.balances.post(key, (0, -held), 0);
        self.totals_mut(key.asset()).reserved -= held;
        Ok(())
    }
}
