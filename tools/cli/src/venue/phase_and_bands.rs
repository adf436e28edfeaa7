//! `gavel venue phase` and `gavel venue bands`. The node parses and checks the values.

use crate::admin_api::args::ChangeArgs;
use crate::admin_api::flags::Flags;
use crate::admin_api::send;
use crate::outcome::Outcome;
use anyhow::Result;
use gavel_api::client::encode;
use gavel_api::model::Bands;
use serde_json::json;

const PHASES: [&str; 7] =
    ["pre-open", "opening-auction", "continuous", "closing-auction", "halt", "closed", "scheduled"];

#[derive(Debug, clap::Subcommand)]
pub(crate) enum SymbolVerb {
    /// Move an instrument, or all instruments of a calendar, to a trading phase.
    Phase {
        /// The instrument's name or id; with --calendar, the calendar's name.
        symbol: String,
        /// The new phase; `scheduled` is the one that the calendar has now.
        #[arg(value_parser = PHASES)]
        phase: String,
        /// The reference price; it stays if left out.
        #[arg(long, value_name = "PRICE", allow_negative_numbers = true)]
        reference: Option<String>,
        /// Move all listed instruments of a calendar: `--calendar xetra halt`.
        #[arg(long, conflicts_with = "reference")]
        calendar: bool,
        /// With `scheduled`: begin with an auction in place of continuous trading, until the next
        /// change of phase.
        #[arg(long)]
        auction: bool,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Change an instrument's price bands. Bands that are not named stay; `none` removes one,
    /// and so does 0 where it is no price.
    Bands {
        /// The instrument's name or id.
        symbol: String,
        #[command(flatten)]
        bands: Flags<Bands>,
        /// Cancel the bids above the band and the asks below it, instead of refusing the change.
        #[arg(long)]
        cancel_orders: bool,
        #[command(flatten)]
        change: ChangeArgs,
    },
}

pub(super) fn run(verb: &SymbolVerb) -> Result<Outcome> {
    match verb {
        SymbolVerb::Phase { symbol, phase, reference, calendar, auction, change } => {
            let phase = phase.replace('-', "_");
            let body = json!({ "phase": phase, "reference": reference, "auction": auction });
            let kind = if *calendar { "calendars" } else { "symbols" };
            send(change, &format!("POST /admin/{kind}/{}/phase", encode(symbol)), body)
        }
        SymbolVerb::Bands { symbol, bands, cancel_orders, change } => {
            let bands = Bands { cancel_orders: cancel_orders.then_some(true), ..bands.document() };
            send(change, &format!("PATCH /admin/symbols/{}/bands", encode(symbol)), json!(bands))
        }
    }
}
