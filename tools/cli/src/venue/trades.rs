//! `gavel venue trades`, `positions`, `summary` and `bust`.

use super::archived_trades;
use crate::admin_api::args::ChangeArgs;
use crate::admin_api::export::{ExportArgs, Reader, parameter};
use crate::admin_api::post;
use crate::outcome::Outcome;
use anyhow::{Result, ensure};
use gavel_api::model::{Export, TradeQuery};
use serde_json::json;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum TradeVerb {
    /// Print the trades of the current trading day as CSV, from any node.
    Trades {
        /// Only the trades of this firm (name or id:ID).
        #[arg(long, value_name = "NAME")]
        firm: Option<String>,
        /// Only what came after this value of the column `cursor`, on any day; 0 is the beginning.
        /// A bust is then a row of its own.
        #[arg(long, value_name = "CURSOR")]
        after: Option<String>,
        /// Go on printing trades and busts as they happen, until interrupted.
        #[arg(long, conflicts_with_all = ["json", "archive"])]
        follow: bool,
        #[command(flatten)]
        export: ExportArgs,
    },
    /// Print what each account or firm has bought and sold, without busted trades.
    Positions {
        /// Only the positions of this firm (name or id:ID).
        #[arg(long, value_name = "NAME")]
        firm: Option<String>,
        /// Whose positions.
        #[arg(long, default_value = "account", value_parser = ["account", "firm"])]
        by: String,
        #[command(flatten)]
        export: ExportArgs,
    },
    /// Print each instrument's open, high, low, close, volume and value, without busted trades.
    Summary(ExportArgs),
    /// Bust a trade in its day, or within bust_hours. It needs --reason, and cannot be undone.
    Bust {
        /// The trade's trade_id.
        trade: u64,
        #[command(flatten)]
        change: ChangeArgs,
    },
}

pub(crate) fn run(verb: &TradeVerb) -> Result<Outcome> {
    let (export, name, args, query) = match verb {
        TradeVerb::Trades { firm, after, export: args, .. } => {
            let query = TradeQuery { firm: firm.clone(), after: after.clone(), ..args.query() };
            (Export::Trades, "trades", args, query)
        }
        TradeVerb::Positions { firm, by, export: args } => {
            let query = TradeQuery { firm: firm.clone(), is_by_firm: by == "firm", ..args.query() };
            (Export::Positions, "positions", args, query)
        }
        TradeVerb::Summary(args) => (Export::Summary, "summary", args, args.query()),
        TradeVerb::Bust { trade, change } => {
            ensure!(change.reason.is_some(), "a bust needs a reason: add --reason TEXT");
            return post(change, &format!("trades/{trade}/bust"), json!({}));
        }
    };
    if let folders @ [_, ..] = &args.source.archive[..] {
        return archived_trades::run(folders, (export, query), args.source.json.then_some(name));
    }
    let always = args.path(name);
    let first = always.clone() + &parameter("day", &query.day) + &parameter("after", &query.after);
    let first = first + &parameter("symbol", &query.symbol) + &parameter("firm", &query.firm);
    let (first, follows) = match verb {
        TradeVerb::Trades { follow: true, .. } => {
            // Later requests leave out `day=current`: they would miss the day's last trades
            // once the next day begins.
            let day = query.day.filter(|day| day != "current");
            (first + "&bust_rows=true", Some(always + &parameter("day", &day)))
        }
        TradeVerb::Positions { by, .. } => (format!("{first}&by={by}"), None),
        _ => (first, None),
    };
    Reader::new(args, name, follows)?.print(first, query.firm)
}
