//! Balances and reservations as rows of text.
//!
//! Inputs -> outputs: a machine -> a *sheet*, which is a copy as of one record -> pages of text.
//! Limits: a sheet takes 48 bytes a balance. Only the copying needs the machine.

use crate::export::Cell::{Empty, Name, Plain};
use crate::export::Rows;
use gavel_api::Problem;
use gavel_api::model::{BalanceFilter, RowFormat};
use gavel_book::Book;
use gavel_contract::{Ledger, VenueMachine};
use gavel_session::Sessioned;
use gavel_types::{Account, Asset, AssetId, Balance, FirmEntry, FirmId, Index, Money, Transfer};
use std::collections::BTreeMap;
use std::ops::Range;

const BALANCE_COLUMNS: &[&str] =
    &["account", "asset", "available", "held", "reserved", "total", "firm"];
const RESERVATION_COLUMNS: &[&str] =
    &["account", "asset", "amount", "id", "sender", "number", "firm"];

#[derive(Debug)]
struct Row {
    account: Account,
    asset: AssetId,
    firm: FirmId,
    available: Money,
    held: Money,
}

/// The selected balances that are not zero, and their reservations.
#[derive(Debug)]
pub struct Sheet {
    /// The last record that counts.
    pub index: Index,
    assets: Vec<Asset>,
    firms: Vec<FirmEntry>,
    /// `None` in a list of reservations.
    balances: Option<Vec<Row>>,
    reservations: Vec<(Row, Transfer)>,
}

/// All selected rows of a machine, by account and then in the order of the assets.
///
/// # Errors
/// If the filter names an asset or a firm that does not exist.
pub fn render(
    machine: &Sessioned<Book>,
    filter: &BalanceFilter,
    format: RowFormat,
) -> Result<String, Problem> {
    let sheet = Sheet::of(machine, filter)?.sorted();
    Ok(sheet.text(0..sheet.rows(), format))
}

/// The id, counted from 1, of the wanted name.
fn find<'a>(
    wanted: &Option<String>,
    names: impl Iterator<Item = &'a str>,
    verb: &str,
) -> Result<Option<u32>, Problem> {
    let Some(wanted) = wanted else { return Ok(None) };
    let unknown = || Problem::not_found(format!("{wanted:?} is unknown. See `gavel {verb}`."));
    names.zip(1..).find(|(name, _)| name == wanted).map(|(_, id)| Some(id)).ok_or_else(unknown)
}

impl Row {
    fn key(&self) -> (Account, AssetId) {
        (self.account, self.asset)
    }
}

impl Sheet {
    /// Copies the rows in no order, so that the machine's thread need not sort them.
    pub fn of(machine: &Sessioned<Book>, filter: &BalanceFilter) -> Result<Self, Problem> {
        let reference_data = machine.reference_data();
        let book = machine.machine();
        let assets = Vec::from_iter((1..).map_while(|id| reference_data.asset(AssetId(id))));
        let firms = Vec::from_iter((1..).map_while(|id| reference_data.firm(FirmId(id))));
        let of_asset =
            find(&filter.asset, assets.iter().map(|it| it.name.as_str()), "ledger asset list")?;
        let of_firm =
            find(&filter.firm, firms.iter().map(|it| it.name.as_str()), "venue firm show")?;
        let select = |balance: &Balance| {
            let Balance { account, asset, available, held, .. } = *balance;
            let firm = book.firm_of(account);
            let is_selected = !balance.is_zero()
                && filter.account.is_none_or(|it| it == account.0)
                && of_asset.is_none_or(|it| it == u32::from(asset.id.0))
                && of_firm.is_none_or(|it| it == firm.0)
                && (!filter.is_frozen || reference_data.is_frozen(account))
                && (!filter.is_owing || available.get() < 0);
            is_selected.then_some(Row { account, asset: asset.id, firm, available, held })
        };
        let mut balances = Vec::new();
        let mut reservations = Vec::new();
        match filter.account.map(Account) {
            _ if filter.lists_reservations => {}
            Some(own) => {
                balances.extend(assets.iter().filter_map(|it| select(&book.balance(own, it.id))))
            }
            None if filter.is_owing => balances.extend(book.debts().filter_map(|it| select(&it))),
            None => book.for_each_balance(&mut |it| balances.extend(select(it))),
        }
        let ids: BTreeMap<_, _> = assets.iter().map(|it| (it.name.0, it.id)).collect();
        book.for_each_reservation(&mut |it| {
            reservations.extend(select(&book.balance(it.account, ids[&it.asset.0])).zip(Some(*it)));
        });
        let balances = (!filter.lists_reservations).then_some(balances);
        Ok(Self { index: machine.applied(), assets, firms, balances, reservations })
    }

    pub fn sorted(mut self) -> Self {
        self.balances.iter_mut().for_each(|all| all.sort_unstable_by_key(Row::key));
        self.reservations.sort_unstable_by_key(|(row, it)| (row.key(), it.id.0, it.number));
        self
    }

    pub fn rows(&self) -> usize {
        self.balances.as_ref().map_or(self.reservations.len(), Vec::len)
    }

    /// These rows of a sorted sheet.
    pub fn text(&self, rows: Range<usize>, format: RowFormat) -> String {
        let Some(balances) = &self.balances else { return self.reservations_text(rows, format) };
        let mut out = Rows::new(format, BALANCE_COLUMNS);
        for row in &balances[rows] {
            let asset = self.asset(row);
            let available = row.available.get();
            let held = row.held.get();
            let [available, held, reserved, total] =
                [available, held, self.reserved(row), available + held]
                    .map(|it| Money::new(it).decimal(asset.decimals));
            out.row(&[
                Plain(&row.account),
                Name(asset.name.as_str()),
                Plain(&available),
                Plain(&held),
                Plain(&reserved),
                Plain(&total),
                Name(self.firm(row)),
            ]);
        }
        out.text
    }

    fn reservations_text(&self, rows: Range<usize>, format: RowFormat) -> String {
        let mut out = Rows::new(format, RESERVATION_COLUMNS);
        for (row, it) in &self.reservations[rows] {
            let [id, sender, number] = match it.number {
                0 => [Name(it.id.as_str()), Empty, Empty],
                _ => [Empty, Name(it.id.as_str()), Plain(&it.number)],
            };
            let asset = Name(it.asset.as_str());
            let amount = it.amount.decimal(it.decimals);
            out.row(&[
                Plain(&row.account),
                asset,
                Plain(&amount),
                id,
                sender,
                number,
                Name(self.firm(row)),
            ]);
        }
        out.text
    }

    fn reserved(&self, row: &Row) -> i128 {
        let first = self.reservations.partition_point(|(it, _)| it.key() < row.key());
        let own = self.reservations[first..].iter().take_while(|(it, _)| it.key() == row.key());
        own.map(|(_, it)| it.amount.get()).sum()
    }

    fn asset(&self, row: &Row) -> &Asset {
        &self.assets[usize::from(row.asset.0) - 1]
    }

    fn firm(&self, row: &Row) -> &str {
        let entry = (row.firm.0 as usize).checked_sub(1).and_then(|at| self.firms.get(at));
        entry.map_or("", |it| it.name.as_str())
    }
}
