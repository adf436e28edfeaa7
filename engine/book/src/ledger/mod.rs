//! The ledger: assets, balances, and what orders and withdrawals hold of them.
//!
//! Inputs -> outputs: transfers, busts, and the orders of funded symbols -> balances.
//! Invariants: an asset's balances sum to its supply. What a balance holds is the sum over its live
//! orders and reservations. No sum overflows, because supplies and loans are bounded.
//! Limits: `balances_max`, `transfer_ids_max`, [`ASSETS_MAX`], `LENT_MAX`.
//! Not here: who may move money or see it (the session layer).
//! Source: RULES.md, *The ledger*.

mod asset_changes;
mod auction_funds_trial;
mod balance_order;
mod balances;
mod fast_path;
pub(crate) mod holds;
mod queries_and_invariants;
mod settlement;
mod snapshot;
mod transfer_deduplication;
mod transfer_dry_run;
mod transfers;

pub(crate) use holds::paying;
pub(crate) use settlement::Roles;
pub use transfer_dry_run::TransferDryRun;

use crate::book::Book;
use crate::tables::hash_table::{Table, zeroed};
use alloc::vec::Vec;
use auction_funds_trial::TrialReservation;
use balances::{Balances, Key, spare_rows, with_reserve};
use fast_path::Pledge;
use gavel_contract::AssetTotals;
use gavel_types::limits::{ASSETS_MAX, FIRMS_MAX};
use gavel_types::{
    Account, Asset, AssetId, Feature, Fees, FirmId, Funding, Name, Price, VenueLimits,
};
use transfer_deduplication::Ids;
use transfers::Reservation;

#[derive(Debug)]
pub(crate) struct Funds {
    /// True once there is an asset. Until then no order looks at the ledger.
    pub(crate) is_on: bool,
    pub(crate) is_unreconciled: bool,
    balances: Balances,
    /// By order slot, for the live orders of funded symbols.
    pledges: Vec<Pledge>,
    /// By order slot: the price at which such an order is held, if it has none of its own.
    bases: Vec<Price>,
    /// By firm, up to the highest that ever had rates of its own.
    firm_fees: Vec<Option<Fees>>,
    assets: Vec<AssetTotals>,
    /// The fee account's row in each asset.
    fee_rows: Vec<u32>,
    /// The assets' names, ascending.
    names: Vec<([u8; 12], AssetId)>,
    ids: Ids,
    reservations: Table<Reservation>,
    trial_reservations: Table<TrialReservation>,
    /// See `LENT_MAX`.
    lent: i128,
    #[cfg(feature = "mutate")]
    pub(crate) mutation: Option<crate::Mutation>,
}

impl Funds {
    pub(crate) fn new(limits: &VenueLimits) -> Self {
        Self {
            is_on: false,
            is_unreconciled: false,
            balances: Balances::new(limits.balances_max),
            pledges: zeroed(limits.orders_max as usize),
            bases: zeroed(limits.orders_max as usize),
            firm_fees: Vec::with_capacity(FIRMS_MAX as usize + 1),
            assets: Vec::with_capacity(ASSETS_MAX as usize),
            names: Vec::with_capacity(ASSETS_MAX as usize),
            fee_rows: Vec::with_capacity(ASSETS_MAX as usize),
            ids: Ids::new(limits),
            reservations: Table::new(limits.reservations_max()),
            trial_reservations: Table::new(limits.claims_max()),
            lent: 0,
            #[cfg(feature = "mutate")]
            mutation: None,
        }
    }

    fn totals(&self, id: AssetId) -> Option<&AssetTotals> {
        self.assets.get(usize::from(id.0).checked_sub(1)?)
    }

    fn totals_mut(&mut self, id: AssetId) -> &mut AssetTotals {
        &mut self.assets[usize::from(id.0) - 1]
    }

    fn named(&self, name: &Name<12>) -> Option<&AssetTotals> {
        let at = self.names.binary_search_by_key(&name.0, |(name, _)| *name).ok()?;
        self.totals(self.names[at].1)
    }

    /// True unless the funding names an asset that is neither there nor among the next `coming`.
    pub(crate) fn knows(&self, funding: &Funding, coming: u32) -> bool {
        let is_known = |asset: &Asset| match self.totals(asset.id) {
            Some(known) => known.asset == *asset,
            None => usize::from(asset.id.0) <= self.assets.len() + coming as usize,
        };
        !funding.is_funded() || is_known(&funding.base) && is_known(&funding.quote)
    }

    /// The rates that a firm pays in place of the instruments' own.
    pub(crate) fn fees_of_firm(&self, firm: FirmId) -> Option<Fees> {
        *self.firm_fees.get(firm.0 as usize)?
    }

    pub(crate) fn set_fees(&mut self, firm: FirmId, fees: Option<Fees>) {
        self.firm_fees.resize(self.firm_fees.len().max(firm.0 as usize + 1), None);
        self.firm_fees[firm.0 as usize] = fees;
    }

    fn add_asset(&mut self, asset: Asset) {
        self.assets.push(AssetTotals { asset, supply: 0, reserved: 0 });
        self.index_name(asset);
        let row = self.balances.post(Key::of(Account::FEES, asset.id), (0, 0), 1);
        self.fee_rows.push(row as u32);
        self.is_on = true;
    }

    fn index_name(&mut self, asset: Asset) {
        let at = self.names.partition_point(|(name, _)| *name < asset.name.0);
        self.names.insert(at, (asset.name.0, asset.id));
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.balances.memory_bytes()
            + size_of_val(&self.pledges[..])
            + size_of_val(&self.bases[..])
            + self.firm_fees.capacity() * size_of::<Option<Fees>>()
            + self.assets.capacity() * size_of::<(AssetTotals, Asset)>()
            + self.ids.memory_bytes()
            + self.reservations.memory_bytes()
            + self.trial_reservations.memory_bytes()
    }
}

impl Book {
    fn spare_rows(&self) -> u32 {
        let spare = spare_rows(self.regime.limits.balances_max);
        if self.has(Feature::SpareBalanceSlots) { spare } else { 0 }
    }

    /// Most rows of the table of balances, with those that only busts and reversals take.
    fn rows_with_reserve(&self) -> u32 {
        with_reserve(self.regime.limits.balances_max, self.spare_rows())
    }

    /// True if an order finds so many new rows in the table of balances.
    fn has_balance_room(&self, new: u32) -> bool {
        let most = self.regime.limits.balances_max + self.spare_rows();
        new == 0 || self.funds.balances.table.len() + new <= most
    }
}
