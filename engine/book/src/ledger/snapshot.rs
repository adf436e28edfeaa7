//! The ledger's part of a snapshot. Holds and debts are not saved: they follow from the rest.
//!
//! ```text
//! Head
//! SectionHead ranges        a firm and its range of accounts, ascending by account
//! SectionHead fees          a firm and its rates, ascending
//! SectionHead assets        an AssetRow each, by id
//! SectionHead balances      a BalanceRow for each total that is not zero, ascending
//! SectionHead stakes        a StakeRow for each live order of a funded symbol, by slot
//! SectionHead reservations  ascending by key
//! SectionHead claims        ascending by symbol and account
//! SectionHead ids           the text ids, ascending by hash
//! for each sender: a SenderRow, and SectionHead numbers
//! ```

use crate::book::Book;
use crate::instrument::asset_amounts::LENT_MAX;
use crate::instrument::asset_amounts::Stake;
use crate::ledger::auction_funds_trial::TrialReservation;
use crate::ledger::balances::Key;
use crate::ledger::transfer_deduplication::{Numbered, Text};
use crate::ledger::transfers::{Effect, Reservation};
use crate::risk::firms::is_firm;
use crate::snapshot_section_codec::{Section, put_rows, take_rows};
use crate::tables::hash_table::Row;
use crate::tables::orders::Slot;
use alloc::vec::Vec;
use gavel_contract::{Additions, BadState, Ledger, StateSink, StateSource};
use gavel_types::{Account, AccountRange, Asset, Fees, FirmId, Money, Name, Price, Transfer};
use zerocopy::{FromBytes, FromZeros, Immutable, IntoBytes};

const BAD: BadState = BadState::new("the ledger is invalid");

/// No balance, hold or supply is further from zero.
const SUM_MAX: u128 = 4 * LENT_MAX.unsigned_abs();

macro_rules! rows {
    ($($item:item)+) => {
        $(#[derive(Clone, Copy, FromBytes, IntoBytes, Immutable)] #[repr(C)] $item)+
    };
}

rows! {
    struct Head {
        lent: Money,
        ranges: u32,
        fees: u32,
        assets: u32,
        balances: u32,
        reservations: u32,
        ids: u32,
        senders: u32,
        is_unreconciled: u32,
        trial_reservations: u64,
    }
    struct RangeRow(FirmId, AccountRange);
    struct FeesRow(FirmId, Fees);
    /// An asset and its supply.
    struct AssetRow(Asset, Money);
    struct BalanceRow(Key, Money);
    /// A stake, and the price at which its order is held.
    struct StakeRow(Stake, Price);
    struct SenderRow { floor: u64, name: Name<36>, numbers: u32 }
}

/// Reads a section, and refuses it at the first row for which `take` returns `None`.
fn take_each<T: FromBytes + IntoBytes + Copy>(
    from: &mut impl StateSource,
    (section, count): (Section, u32),
    mut take: impl FnMut(T) -> Option<()>,
) -> Result<(), BadState> {
    take_rows(from, section, count, |rows: &[T]| {
        rows.iter().try_for_each(|it| take(*it)).ok_or(BAD)
    })
}

impl Book {
    /// False if the ledger's part of a snapshot would say nothing.
    pub(crate) fn has_ledger(&self) -> bool {
        self.status() != <_>::default()
            || !self.risk.firms.ranges.is_empty()
            || self.fees_rows().next().is_some()
    }

    fn fees_rows(&self) -> impl Iterator<Item = FeesRow> {
        (0..).zip(&self.funds.firm_fees).filter_map(|(id, it)| Some(FeesRow(FirmId(id), (*it)?)))
    }

    pub(crate) fn save_ledger(&self, out: &mut impl StateSink) {
        let funds = &self.funds;
        let status = self.status();
        let ranges = &self.risk.firms.ranges;
        let head = Head {
            lent: Money::new(funds.lent),
            ranges: ranges.len() as u32,
            fees: self.fees_rows().count() as u32,
            assets: status.assets,
            balances: funds.balances.table.iter().filter(|it| it.total != 0).count() as u32,
            reservations: status.reservations,
            ids: status.ids,
            senders: status.senders,
            is_unreconciled: status.is_unreconciled.into(),
            trial_reservations: funds.trial_reservations.len().into(),
        };
        out.put(head.as_bytes());
        put_rows(out, Section::Ranges, head.ranges, ranges.iter().map(|it| RangeRow(it.1, it.0)));
        put_rows(out, Section::Fees, head.fees, self.fees_rows());
        let assets = funds.assets.iter().map(|it| AssetRow(it.asset, Money::new(it.supply)));
        put_rows(out, Section::Assets, head.assets, assets);
        let balances = funds.balances.table.sorted().filter(|it| it.total != 0);
        let balances = balances.map(|it| BalanceRow(it.key, Money::new(it.total)));
        put_rows(out, Section::Balances, head.balances, balances);
        let stakes = self.funded_slots().map(|slot| {
            let own = Some(self.orders.order(slot).price).filter(|it| *it != Price::NULL);
            StakeRow(
                funds.pledges[slot.index()].stake,
                own.unwrap_or_else(|| funds.bases[slot.index()]),
            )
        });
        put_rows(out, Section::Stakes, self.funded_slots().count() as u32, stakes);
        let reservations = funds.reservations.sorted().copied();
        put_rows(out, Section::Reservations, head.reservations, reservations);
        put_rows(
            out,
            Section::Claims,
            funds.trial_reservations.len(),
            funds.trial_reservations.sorted().copied(),
        );
        put_rows(out, Section::Ids, head.ids, funds.ids.texts.sorted().copied());
        for sender in funds.ids.known_senders() {
            let numbers = sender.window.len() as u32;
            out.put(SenderRow { floor: sender.floor, name: sender.name, numbers }.as_bytes());
            put_rows(out, Section::Numbers, numbers, sender.window.iter().copied());
        }
    }

    /// Restores the ledger of a book that has its symbols and orders.
    pub(crate) fn take_ledger(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        let mut head = Head::new_zeroed();
        let limits = self.regime.limits;
        from.take(head.as_mut_bytes())?;
        let fits = (0..=LENT_MAX).contains(&head.lent.get())
            && head.reservations <= limits.reservations_max()
            && head.ids <= limits.transfer_ids_max
            && head.trial_reservations <= limits.claims_max().into()
            && head.is_unreconciled <= 1;
        fits.ok_or(BAD)?;
        self.funds.lent = head.lent.get();
        self.funds.is_unreconciled = head.is_unreconciled == 1;
        take_each(from, (Section::Ranges, head.ranges), |RangeRow(firm, range)| {
            let firms = &mut self.risk.firms;
            firms.takes_range(firm, Some(range)).then(|| firms.set_range(firm, Some(range)))
        })?;
        take_each(from, (Section::Fees, head.fees), |FeesRow(firm, fees)| {
            (is_firm(firm) && fees.check().is_ok()).then(|| self.funds.set_fees(firm, Some(fees)))
        })?;
        take_each(from, (Section::Assets, head.assets), |AssetRow(asset, supply)| {
            self.vet_new_asset(&asset, &mut Additions::default()).ok()?;
            self.funds.add_asset(asset);
            self.funds.totals_mut(asset.id).supply = supply.get();
            (supply.get().unsigned_abs() <= SUM_MAX).then_some(())
        })?;
        let is_watched = self.funds.balances.watch(false);
        self.take_balances(&head, from)?;
        self.funds.balances.watch(is_watched);
        take_each(
            from,
            (Section::Claims, head.trial_reservations as u32),
            |it: TrialReservation| {
                let trial_reservations = &mut self.funds.trial_reservations;
                (!it.is_empty() && trial_reservations.seek(it.key()).is_none())
                    .then(|| _ = trial_reservations.insert(it))
            },
        )?;
        self.take_ids(&head, from)?;
        self.check()
    }

    /// `Some` if a restored balance can have a row, and gain this much.
    fn fits_balance(&self, key: Key, units: i128) -> Option<()> {
        let balances = &self.funds.balances;
        let asset = self.funds.totals(key.asset())?;
        let entry = balances.get(key);
        let rows = balances.table.len() + balances.missing(&[key]);
        let sums = [units, entry.total, entry.held, asset.reserved];
        let fits = key.account() != Account(0)
            && key == Key::of(key.account(), key.asset())
            && rows <= self.rows_with_reserve()
            && sums.iter().all(|it| it.unsigned_abs() <= SUM_MAX);
        fits.then_some(())
    }

    fn take_balances(&mut self, head: &Head, from: &mut impl StateSource) -> Result<(), BadState> {
        take_rows(from, Section::Balances, head.balances, |rows: &[BalanceRow]| {
            rows.iter().for_each(|row| self.funds.balances.table.prefetch(row.0));
            rows.iter().try_for_each(|&BalanceRow(key, total)| {
                self.fits_balance(key, total.get()).ok_or(BAD)?;
                self.funds.balances.post(key, (total.get(), 0), 0);
                Ok(())
            })
        })?;
        let mut slots = self.funded_slots().collect::<Vec<Slot>>().into_iter();
        take_each(from, (Section::Stakes, slots.len() as u32), |StakeRow(stake, basis)| {
            let slot = slots.next()?;
            let Fees { maker, taker, auction } = stake.fees;
            let most = [maker, taker, auction].map(i32::unsigned_abs).into_iter().max()?;
            let is_sound = most.max(stake.credit.checked_add(1)?) <= Fees::WHOLE.unsigned_abs();
            (is_sound && auction >= 0).then_some(())?;
            (self.funds.pledges[slot.index()].stake, self.funds.bases[slot.index()]) =
                (stake, basis);
            let order = *self.orders.order(slot);
            let hold = self.held_by(slot);
            for (key, held) in self.pair(order.book).keys(order.account).into_iter().zip(hold) {
                self.fits_balance(key, held)?;
                self.funds.balances.post(key, (0, held), 1);
            }
            self.renew_pledge(slot, &order, hold);
            Some(())
        })?;
        take_each(from, (Section::Reservations, head.reservations), |it: Reservation| {
            self.fits_balance(it.balance, it.amount.get())?;

            let is_sound = it.key == Transfer::key(&it.id, it.number)
                && it.amount.get() > 0
                && self.funds.reservations.seek(it.key).is_none();
            let opening = Effect { balance: it.balance, opens: Some(it), ..Effect::default() };
            is_sound.then(|| self.funds.apply(&opening))
        })
    }

    fn take_ids(&mut self, head: &Head, from: &mut impl StateSource) -> Result<(), BadState> {
        let ids = &mut self.funds.ids;
        let limits = &self.regime.limits;
        take_each(from, (Section::Ids, head.ids), |text: Text| {
            text.kept
                .result()
                .filter(|_| !text.is_empty() && ids.texts.seek(text.key()).is_none())?;
            ids.texts.insert(text);
            Some(())
        })?;
        for place in 0..head.senders as usize {
            let mut row = SenderRow::new_zeroed();
            from.take(row.as_mut_bytes())?;
            let is_next = row.name.0[0] != 0 && ids.place_of(&row.name, limits) == Some(place);
            (is_next && row.numbers <= limits.transfer_window()).ok_or(BAD)?;
            let sender = &mut ids.senders[place];
            sender.name = row.name;
            sender.floor = row.floor;
            take_each(from, (Section::Numbers, row.numbers), |next: Numbered| {
                let last = sender.window.back().map_or(row.floor, |it| it.number);
                next.kept.result()?;
                (last < next.number).then(|| sender.window.push_back(next))
            })?;
        }
        Ok(())
    }
}
