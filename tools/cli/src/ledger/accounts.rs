//! The verbs of `gavel ledger` that move no money.

use super::archived;
use super::transfers::account;
use crate::admin_api::answer::parse;
use crate::admin_api::args::{ChangeArgs, Connection, ReadArgs};
use crate::admin_api::client::{Node, TIMEOUT};
use crate::admin_api::print::{self, Lines, table_of};
use crate::admin_api::{post, read, refused, send};
use crate::outcome::Outcome;
use anyhow::Result;
use gavel_api::Problem;
use gavel_api::client::encode;
use gavel_api::model::{Asset, BalanceFilter, LedgerSummary, RowFormat};
use serde_json::{Value, json};
use std::path::PathBuf;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum AssetVerb {
    /// Add an asset.
    Add {
        /// The asset's name, of at most 12 letters and digits.
        name: String,
        /// The decimals of its smallest unit, up to 18.
        #[arg(long, value_name = "N")]
        decimals: u8,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Give an asset more decimals. One that nothing uses can also get fewer, or another name.
    #[command(group = clap::ArgGroup::new("values").required(true).multiple(true))]
    Change {
        /// The asset's name.
        name: String,
        /// The decimals of its smallest unit, up to 18.
        #[arg(long, value_name = "N", group = "values")]
        decimals: Option<u8>,
        /// Its new name.
        #[arg(long, value_name = "NAME", group = "values")]
        rename: Option<String>,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// List the assets with their totals, from any node.
    #[command(alias = "show")]
    List(ReadArgs),
}

#[derive(Debug, clap::Args)]
pub(crate) struct BalanceArgs {
    /// Only this account: a number, or fees.
    #[arg(long, value_name = "ID", value_parser = account)]
    account: Option<u32>,
    /// Only this asset.
    #[arg(long, value_name = "NAME")]
    asset: Option<String>,
    /// Only the accounts of this firm.
    #[arg(long, value_name = "NAME")]
    firm: Option<String>,
    /// Only balances of which less than nothing is available.
    #[arg(long)]
    owing: bool,
    /// Only the balances of frozen accounts.
    #[arg(long)]
    frozen: bool,
    /// Read an order archive's folder, and no node. Repeat it to read several together.
    #[arg(long, value_name = "DIR", conflicts_with = "stale")]
    archive: Vec<PathBuf>,
    /// With --archive: at the end of this date in UTC, as YYYY-MM-DD.
    #[arg(long, value_name = "DAY", requires = "archive")]
    day: Option<String>,
    #[command(flatten)]
    read: ReadArgs,
}

#[derive(Debug, clap::Args)]
pub(crate) struct FreezeArgs {
    /// The account: a number, or fees.
    #[arg(value_parser = account)]
    account: u32,
    #[command(flatten)]
    change: ChangeArgs,
}

#[derive(Debug, clap::Args)]
pub(crate) struct AuditArgs {
    /// The records after this number; by default the newest 1,000.
    #[arg(long, value_name = "NUMBER")]
    after: Option<u64>,
    #[command(flatten)]
    connection: Connection,
}

pub(crate) fn asset(verb: &AssetVerb) -> Result<Outcome> {
    match verb {
        AssetVerb::Add { name, decimals, change } => {
            post(change, "ledger/assets", json!({ "name": name, "decimals": decimals }))
        }
        AssetVerb::Change { name, decimals, rename, change } => {
            let changed = Asset { name: None, decimals: *decimals, rename: rename.clone() };
            send(change, &format!("PATCH /admin/ledger/assets/{}", encode(name)), json!(changed))
        }
        AssetVerb::List(args) => args.read("ledger", assets),
    }
}

fn assets(answer: &Value) -> Lines {
    let ledger: LedgerSummary = parse(answer)?;
    Ok(table_of("name decimals supply fees reserved owed", ledger.assets))
}

/// Freezes an account with the method PUT, and ends that with DELETE.
pub(crate) fn freeze(method: &str, FreezeArgs { account, change }: &FreezeArgs) -> Result<Outcome> {
    send(change, &format!("{method} /admin/ledger/freezes/{account}"), json!({}))
}

pub(crate) fn reconcile(change: &ChangeArgs) -> Result<Outcome> {
    post(change, "ledger/reconcile", json!({}))
}

pub(crate) fn audit(args: &AuditArgs) -> Result<Outcome> {
    let after = args.after.map(|it| format!("?after={it}")).unwrap_or_default();
    read(&args.connection, &format!("ledger/audit{after}"), print::audit)
}

/// Prints all pages of `what`: balances or reservations.
pub(crate) fn list(what: &str, args: &BalanceArgs) -> Result<Outcome> {
    let BalanceArgs {
        account,
        asset,
        firm,
        owing,
        frozen,
        read: ReadArgs { stale, connection },
        ..
    } = args;
    if !args.archive.is_empty() {
        return list_archived(what, args);
    }
    let format = if connection.json { "jsonl" } else { "csv" };
    let mut path =
        format!("/admin/ledger/{what}?format={format}&stale={stale}&owing={owing}&frozen={frozen}");
    for (name, value) in
        [("account", &account.map(|it| it.to_string())), ("asset", asset), ("firm", firm)]
    {
        path.extend(value.as_ref().map(|it| format!("&{name}={}", encode(it))));
    }
    // Nothing is printed before the last page, so that a part never passes for the whole.
    let mut node = Node::find(connection, TIMEOUT)?;
    let mut rows = String::new();
    let last = loop {
        // Only the node that has begun a listing has its pages.
        let response = node.insist(&format!("GET {path}"), "", false)?;
        let mut page = match response.into_page().map_err(|it| it.downcast::<Problem>()) {
            Ok(page) => page,
            Err(Ok(problem)) => return Ok(refused(&problem, connection.json)),
            Err(Err(error)) => return Err(node.silent(&error)),
        };
        match connection.json {
            true => rows.extend(page.rows.lines().flat_map(|row| [row, ","])),
            false => rows += &page.rows,
        }
        let Some(next) = page.next.take() else { break page };
        path = next;
    };
    match connection.json {
        true => {
            println!(r#"{{"index":{},"{what}":[{}]}}"#, last.cursor, rows.trim_end_matches(','))
        }
        false => print!("{}{rows}", last.header),
    }
    Ok(Outcome::Success)
}

fn list_archived(what: &str, args: &BalanceArgs) -> Result<Outcome> {
    let filter = BalanceFilter {
        account: args.account,
        asset: args.asset.clone(),
        firm: args.firm.clone(),
        is_owing: args.owing,
        is_frozen: args.frozen,
        lists_reservations: what == "reservations",
    };
    let format = if args.read.connection.json { RowFormat::Jsonl } else { RowFormat::Csv };
    let (rows, index) = archived::balances(&args.archive, args.day.as_deref(), &filter, format)?;
    match format {
        RowFormat::Jsonl => {
            println!(r#"{{"index":{index},"{what}":[{}]}}"#, rows.trim_end().replace('\n', ","))
        }
        RowFormat::Csv => print!("{rows}"),
    }
    Ok(Outcome::Success)
}
