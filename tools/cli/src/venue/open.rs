//! `gavel venue open`: opens a recovered venue, and lists what still keeps firms from trading.

use crate::admin_api::args::ChangeArgs;
use crate::admin_api::call;
use crate::admin_api::print::{self, Lines};
use crate::outcome::Outcome;
use anyhow::Result;
use gavel_api::model::HealthIssue;
use gavel_text::printable;
use serde::Deserialize;
use serde_json::{Value, json};

/// The health issues that a recovery can leave and that matter to the firms, in the order in
/// which to end them.
const BLOCKS: [&str; 11] = [
    "rehearsal",
    "rule_unmet",
    "identity_missing",
    "identity_differs",
    "identity_lost",
    "controls_lost",
    "fix_sessions_closed",
    "ledger_unreconciled",
    "orders_stopped",
    "sessions_blocked",
    "symbols_quarantined",
];

#[derive(Debug, clap::Args)]
pub(crate) struct OpenArgs {
    /// The name or id of an instrument that a void has frozen.
    #[arg(long, value_name = "SYMBOL")]
    symbol: Option<String>,
    /// Begin continuous trading with an auction, which ends by itself.
    #[arg(long)]
    auction: bool,
    /// Open nothing else, but end the blocks that voided records have put on sessions.
    #[arg(long, conflicts_with_all = ["symbol", "auction"])]
    sessions: bool,
    /// Also state that the ledger agrees with the custodian, as `gavel ledger reconcile` does.
    #[arg(long, conflicts_with_all = ["symbol", "sessions"])]
    reconcile: bool,
    #[command(flatten)]
    change: ChangeArgs,
}

pub(super) fn run(args: &OpenArgs) -> Result<Outcome> {
    let OpenArgs { symbol, auction, sessions, reconcile, change } = args;
    let body = json!({ "symbol": symbol, "auction": auction, "sessions": sessions });
    call(&change.connection, |node| {
        // Read first: the opening ends `identity_lost`, but not its cause.
        let is_whole_venue = symbol.is_none() && !sessions;
        let status = if is_whole_venue { node.read("status")? } else { Value::Null };
        let issues = status["findings"].as_array().map_or(&[][..], Vec::as_slice);
        let codes = BLOCKS.iter().filter(|code| !reconcile || **code != "ledger_unreconciled");
        let blocks = codes.flat_map(|code| issues.iter().filter(|it| it["code"] == *code));
        let mut answer = node.change("POST /admin/venue/open", &body, change, None)?;
        // Afterwards, so that no withdrawal passes if the opening fails.
        if *reconcile {
            answer["ledger"] =
                node.change("POST /admin/ledger/reconcile", &json!({}), change, None)?;
        }
        answer["blocks"] = blocks.cloned().collect();
        Ok((answer, opened))
    })
}

fn opened(answer: &Value) -> Lines {
    let mut lines = print::applied(answer)?;
    if let Some(reconciled) = answer.get("ledger") {
        lines.extend(print::applied(reconciled)?);
    }
    let blocks = Vec::<HealthIssue>::deserialize(&answer["blocks"])?;
    if !blocks.is_empty() {
        lines.push("Still to do:".into());
    }
    for HealthIssue { summary, action, .. } in &blocks {
        lines.extend([format!("  {}", printable(summary)), format!("    {}", printable(action))]);
    }
    Ok(lines)
}
