//! Saves and restores the naive ledger, and the firms' ranges of accounts.

use super::super::ReferenceBook;
use super::super::holds::{BILLION, Stake, UNPAYABLE};
use super::restore::{check, code, flag, row, small, word};
use gavel_contract::{BadState, Ledger, StateSink, StateSource};
use gavel_types::{Account, Asset, AssetId, Fees, FirmId, Transfer, TransferResult};
use zerocopy::IntoBytes;

const INVALID: &str = "the ledger is invalid";

impl ReferenceBook {
    pub(super) fn save_ledger(&self, out: &mut impl StateSink) {
        macro_rules! put {
            ($($it:expr),+) => {{ $(out.put($it.as_bytes());)+ }};
        }
        let funds = &self.funds;
        put!(funds.unchecked, u64::from(funds.is_unreconciled), self.ranges.len() as u64);
        self.ranges.iter().for_each(|(firm, range)| put!(u64::from(firm.0), range));
        put!(funds.rates.len() as u64);
        funds.rates.iter().for_each(|(firm, rates)| put!(firm, rates));
        put!(funds.trial_reservations.len() as u64);
        funds
            .trial_reservations
            .iter()
            .for_each(|(key, claim)| put!(key.0, key.1, claim.0, claim.1));
        put!(funds.assets.len() as u64);
        funds.assets.iter().for_each(|(asset, supply)| put!(asset, supply));
        put!(funds.totals.len() as u64);
        funds.totals.iter().for_each(|((account, asset), total)| put!(account, asset, total));
        put!(funds.reservations.len() as u64);
        funds.reservations.values().for_each(|(asset, open)| put!(asset, open));
        put!(funds.senders.len() as u64);
        funds.senders.iter().for_each(|(name, window)| put!(name, window.left));
        let kept =
            funds.senders.values().flat_map(|it| it.kept.values()).chain(funds.texts.values());
        put!(kept.clone().count() as u64);
        kept.for_each(|(content, result)| put!(content, u64::from(result.code())));
        let stakes = self.live.iter().filter_map(|it| it.stake);
        stakes.for_each(|it| put!(it.rates, it.basis, it.fraction));
    }

    pub(super) fn take_ledger(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        (self.funds.unchecked, self.funds.is_unreconciled) = (units(from)?, flag(from)?);
        for _ in 0..word(from)? {
            self.ranges.insert(FirmId(small(from)?), row(from)?);
        }
        for _ in 0..word(from)? {
            self.funds.rates.insert(row(from)?, rates(from)?);
        }
        for _ in 0..word(from)? {
            self.funds
                .trial_reservations
                .insert((row(from)?, row(from)?), (row(from)?, row(from)?));
        }
        for id in 1..=word(from)? {
            let asset: Asset = row(from)?;
            check(asset.is_valid() && u64::from(asset.id.0) == id, INVALID)?;
            self.funds.assets.push((asset, units(from)?));
        }
        for _ in 0..word(from)? {
            let place: (Account, _) = (row(from)?, self.take_asset(from)?);
            self.funds.totals.insert(place, units(from)?);
        }
        for _ in 0..word(from)? {
            let (asset, open): (_, Transfer) = (self.take_asset(from)?, row(from)?);
            check((1..UNPAYABLE).contains(&open.amount.get()), INVALID)?;
            self.funds.reservations.insert(Transfer::key(&open.id, open.number), (asset, open));
        }
        for _ in 0..word(from)? {
            let window = self.funds.senders.entry(row(from)?).or_default();
            window.left = word(from)?;
        }
        for _ in 0..word(from)? {
            self.keep((row(from)?, code(word(from)?, TransferResult::from_code)?));
        }
        check(self.symbols.values().all(|it| self.has_assets(&it.terms, 0)), INVALID)?;
        for at in 0..self.live.len() {
            if self.is_funded(self.live[at].symbol) {
                let stake = Stake { rates: rates(from)?, basis: row(from)?, fraction: row(from)? };
                check(i128::from(stake.fraction) < BILLION, INVALID)?;
                self.live[at].stake = Some(stake);
            }
        }
        let is_watched = self.funds.watched.take().is_some();
        self.watch(is_watched);
        self.check()
    }

    fn take_asset(&self, from: &mut impl StateSource) -> Result<AssetId, BadState> {
        self.funds.asset(row(from)?).map(|it| it.id).ok_or(BadState::new(INVALID))
    }
}

fn units(from: &mut impl StateSource) -> Result<i128, BadState> {
    let units = row(from)?;
    check((-UNPAYABLE..UNPAYABLE).contains(&units), INVALID).map(|()| units)
}

fn rates(from: &mut impl StateSource) -> Result<Fees, BadState> {
    let rates @ Fees { maker, taker, auction } = row(from)?;
    check([maker, taker, auction].iter().all(|it| i128::from(*it).abs() <= BILLION), INVALID)?;
    Ok(rates)
}
