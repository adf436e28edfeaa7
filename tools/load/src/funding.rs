//! Funds a private venue: two assets, fees on every instrument, and deposits that no run uses up.

use anyhow::{Result, anyhow, ensure};
use gavel_api::failover_client::is_unavailable;
use gavel_api::model::{TRANSFERS_MAX, TRANSFERS_ROUTE};
use gavel_command::pause::Wait;
use gavel_contract::SymbolSpec;
use gavel_lab::cluster::PrivateCluster;
use serde_json::{Value, json};
use std::time::Duration;

/// Most accounts that a run's orders are spread over.
pub(crate) const ACCOUNTS_MAX: u64 = 10_000_000;
pub(crate) const ASSETS: [&str; 2] = ["BASE", "QUOTE"];
/// A deposit is 10 to this power of the asset's smallest unit.
const DEPOSIT_DIGITS: u32 = 24;
const PRICE_DECIMALS: u32 = 9;
const QUOTE_DECIMALS_MIN: u32 = 6;
const WAIT: Wait = Wait { within: Duration::from_secs(30), every: Duration::from_millis(20) };

/// Funds `symbols`, and the accounts from 1 to `accounts`.
pub(crate) fn fund(nodes: &PrivateCluster, symbols: &[SymbolSpec], accounts: u64) -> Result<()> {
    eprintln!("funding {accounts} accounts");
    let decimals = [
        symbols.iter().map(|it| it.qty_scale.into()).fold(0, u32::max),
        symbols.iter().map(value_decimals).fold(QUOTE_DECIMALS_MIN, u32::max),
    ];
    let assets = [0, 1].map(|nth| json!({ "name": ASSETS[nth], "decimals": decimals[nth] }));
    let instruments = Vec::from_iter(symbols.iter().map(|it| {
        json!({
            "id": it.symbol.0, "base": ASSETS[0], "quote": ASSETS[1],
            "maker_fee": "0.1%", "taker_fee": "0.2%",
        })
    }));
    change(nodes, "PATCH /admin/venue", &json!({ "asset": assets, "instrument": instruments }))?;
    for (asset, decimals) in ASSETS.into_iter().zip(decimals) {
        let amount = 10_u128.pow(DEPOSIT_DIGITS - decimals).to_string();
        for first in (1..=accounts).step_by(TRANSFERS_MAX) {
            let deposits = Vec::from_iter((first..=accounts).take(TRANSFERS_MAX).map(|account| {
                json!({
                    "kind": "deposit", "account": account, "amount": amount, "asset": asset,
                    "sender": asset, "number": account,
                })
            }));
            let answer = change(nodes, TRANSFERS_ROUTE, &json!({ "transfers": deposits }))?;
            for outcome in (0..deposits.len()).map(|nth| &answer["transfers"][nth]) {
                ensure!(outcome["result"] == "done", "a deposit is refused: {}", outcome["error"]);
            }
        }
    }
    Ok(())
}

/// The decimals of a tick times a lot.
fn value_decimals(spec: &SymbolSpec) -> u32 {
    let value = i128::from(spec.tick.0) * i128::from(spec.lot.0);
    let most = PRICE_DECIMALS + u32::from(spec.qty_scale);
    (0..most).find(|decimals| value % 10_i128.pow(most - decimals) == 0).unwrap_or(most)
}

/// Sends a request that is safe to repeat to each node in turn, until the primary answers.
fn change(nodes: &PrivateCluster, request: &str, body: &Value) -> Result<Value> {
    let body = body.to_string();
    let ask = |node| {
        let response = nodes
            .with_admin(node, |admin| admin.send(request, &[], &body).map_err(|it| anyhow!(it)));
        Some(response.ok()?.json()).filter(|answer| !answer.as_ref().is_err_and(is_unavailable))
    };
    WAIT.find("the primary's admin API, which must not need credentials", || {
        crate::interrupt::check()?;
        Ok(nodes.addrs().into_iter().find_map(ask).transpose()?)
    })
}
