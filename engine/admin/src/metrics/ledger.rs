//! The totals of each asset, in its own units.

use gavel_api::Text;
use gavel_api::model::{AssetTotals, LedgerSummary};

pub(super) fn write(page: &mut Text, ledger: &LedgerSummary) {
    let mut family = |name, help: &str, total: fn(&AssetTotals) -> &String| {
        page.gauge(name, help);
        ledger.assets.iter().for_each(|it| page.labelled(&[("asset", &it.name)], total(it)));
    };
    family("gavel_asset_supply", "Deposits less withdrawals.", |it| &it.supply);
    family("gavel_asset_fees", "The balance of the fee account.", |it| &it.fees);
    family("gavel_asset_reserved", "What is reserved for withdrawals.", |it| &it.reserved);
    family("gavel_asset_owed", "What accounts owe.", |it| &it.owed);
}
