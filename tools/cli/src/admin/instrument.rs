//! The verbs of `gavel venue` for instruments and calendars. The node parses and checks the values.

use super::args::{ChangeArgs, ConsentArgs, FeeArgs, ReadArgs};
use super::{post, print, print_register, send};
use crate::outcome::Outcome;
use anyhow::Result;
use clap::builder::PossibleValuesParser;
use gavel_api::client::encode;
use serde_json::{Value, json};
use std::path::PathBuf;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum InstrumentVerb {
    /// Show all instruments, or one with its definition, phase and price bands, from any node.
    Show {
        /// The instrument's name or id.
        symbol: Option<String>,
        #[command(flatten)]
        read: ReadArgs,
    },
    /// List a new instrument. It takes its calendar's phase; without a calendar it trades at once.
    #[command(alias = "list")]
    Add {
        /// The instrument's name, at most 32 bytes.
        name: String,
        /// The instrument's SecurityID; by default the next.
        #[arg(long)]
        id: Option<u32>,
        /// List it halted, until it is resumed.
        #[arg(long)]
        suspended: bool,
        /// Begin with an auction, until `gavel venue phase` or its calendar's next turn ends that.
        #[arg(long, conflicts_with = "suspended")]
        auction: bool,
        #[command(flatten)]
        values: InstrumentArgs,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Change an instrument. Values that are not named stay, and so do resting orders that fit.
    Change {
        #[command(flatten)]
        target: Named,
        /// The instrument's new name.
        #[arg(long)]
        name: Option<String>,
        #[command(flatten)]
        values: InstrumentArgs,
        #[command(flatten)]
        consent: ConsentArgs,
    },
    /// Split an instrument: cancel its orders, and convert its prices, positions and limits.
    Split {
        #[command(flatten)]
        target: Named,
        /// With 4:1, one unit becomes four.
        #[arg(value_name = "NEW:OLD", value_parser = ratio)]
        ratio: (u32, u32),
        /// Cancel its resting orders, instead of refusing while it has any.
        #[arg(long)]
        cancel_orders: bool,
    },
    /// Halt an instrument until it is resumed. Its resting orders stay, and can be cancelled.
    Suspend(Named),
    /// Let a suspended or delisted instrument trade by its calendar again.
    Resume {
        #[command(flatten)]
        target: Named,
        /// Begin with an auction, until `gavel venue phase` or its calendar's next turn ends that.
        #[arg(long)]
        auction: bool,
        #[command(flatten)]
        consent: ConsentArgs,
    },
    /// Close an instrument, whatever its calendar says. `resume` lists it again; `add` does if a
    /// new instrument has taken its place in the book.
    Delist {
        #[command(flatten)]
        target: Named,
        /// Cancel its resting orders, instead of refusing while it has any.
        #[arg(long)]
        cancel_orders: bool,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct Named {
    /// The instrument's name or id.
    symbol: String,
    #[command(flatten)]
    change: ChangeArgs,
}

#[derive(Debug, clap::Args, serde::Serialize)]
#[command(next_help_heading = "Definition")]
pub(crate) struct InstrumentArgs {
    /// Smallest price step; a new instrument needs it, or --ticks.
    #[arg(long, value_name = "PRICE")]
    tick: Option<String>,
    /// A tick table: rts11-1 to rts11-6, or one of the venue file.
    #[arg(long, value_name = "NAME", conflicts_with = "tick")]
    #[serde(skip_serializing_if = "Option::is_none")]
    ticks: Option<String>,
    /// Smallest quantity step, such as 0.001; default: 1.
    #[arg(long, value_name = "QTY")]
    lot: Option<String>,
    /// Decimals of a quantity; default: those of the lot.
    #[arg(long, value_name = "N")]
    qty_scale: Option<u8>,
    /// Lowest price accepted, which may be 0 or less; default: one tick.
    #[arg(long, value_name = "PRICE", allow_negative_numbers = true)]
    price_min: Option<String>,
    /// Highest price accepted; default: 1000000000.
    #[arg(long, value_name = "PRICE", allow_negative_numbers = true)]
    price_max: Option<String>,
    /// Largest quantity of one order; default: 1000000000, or the most that the book holds.
    #[arg(long, value_name = "QTY")]
    qty_max: Option<String>,
    /// Least quantity of one order; 0 for any.
    #[arg(long, value_name = "QTY")]
    #[serde(skip_serializing_if = "Option::is_none")]
    qty_min: Option<String>,
    /// Least value of one order; 0 for any.
    #[arg(long, value_name = "AMOUNT")]
    #[serde(skip_serializing_if = "Option::is_none")]
    value_min: Option<String>,
    /// An order's value is its price times its quantity times this; default: 1.
    #[arg(long, value_name = "N")]
    #[serde(skip_serializing_if = "Option::is_none")]
    multiplier: Option<String>,
    /// The currency of its prices, or none.
    #[arg(long, value_name = "CODE")]
    #[serde(skip_serializing_if = "Option::is_none")]
    currency: Option<String>,
    /// The asset that quantities count, or none. With --quote, orders need funds.
    #[arg(long, value_name = "ASSET")]
    #[serde(skip_serializing_if = "Option::is_none")]
    base: Option<String>,
    /// The asset of prices and fees, or none.
    #[arg(long, value_name = "ASSET")]
    #[serde(skip_serializing_if = "Option::is_none")]
    quote: Option<String>,
    #[command(flatten)]
    #[serde(flatten)]
    fees: FeeArgs,
    /// When it closes and is delisted, as RFC 3339 with an offset; or none.
    #[arg(long, value_name = "TIME")]
    #[serde(skip_serializing_if = "Option::is_none")]
    expires: Option<String>,
    /// Self-trade prevention for orders that name none; default: allow.
    #[arg(long, value_name = "NAME")]
    #[arg(value_parser = PossibleValuesParser::new(gavel_config::STP_NAMES.map(|(name, _)| name)))]
    stp: Option<String>,
    /// How far from the other side's best price a market order trades; 0 for any distance.
    #[arg(long, value_name = "PRICE")]
    protection: Option<String>,
    /// The instrument's calendar; "" for none. At first the venue's.
    #[arg(long, value_name = "NAME")]
    calendar: Option<String>,
}

#[derive(Debug, clap::Subcommand)]
pub(crate) enum CalendarVerb {
    /// Show the calendars with their next turns, from any node.
    Show(ReadArgs),
    /// Add a calendar, or change the values that are named. "" removes a time or a list.
    Set {
        /// The calendar's name, at most 32 bytes.
        name: String,
        #[command(flatten)]
        values: Box<CalendarArgs>,
        #[command(flatten)]
        consent: ConsentArgs,
        /// Let the hours hold for a trading day that has closed, too.
        #[arg(long)]
        reopen: bool,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Remove a calendar that no instrument follows.
    Remove {
        /// The calendar's name.
        name: String,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Compute the coming turns and FIX resets again, from the primary's tz database.
    AdoptTzdata(ChangeArgs),
}

#[derive(Debug, clap::Args, serde::Serialize)]
pub(crate) struct CalendarArgs {
    /// A zone such as Europe/Berlin, or an offset such as +01:00; default: UTC.
    #[arg(long, allow_hyphen_values = true)]
    zone: Option<String>,
    /// Give a day that passes midnight the date on which it ends.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, default_missing_value = "true")]
    dated_by_end: Option<bool>,
    /// The weekdays of the trading days' dates; default: mon,tue,wed,thu,fri.
    #[arg(long, value_name = "DAY,...", value_delimiter = ',')]
    weekdays: Option<Vec<String>>,
    /// When orders are first collected.
    #[arg(long, value_name = "HH:MM")]
    pre_open: Option<String>,
    /// When the opening auction begins.
    #[arg(long, value_name = "HH:MM")]
    opening_auction: Option<String>,
    /// When continuous trading begins; without it, when the day before ends.
    #[arg(long, value_name = "HH:MM")]
    begins: Option<String>,
    /// All pauses of continuous trading.
    #[arg(long, value_name = "HH:MM-HH:MM,...", value_delimiter = ',')]
    breaks: Option<Vec<String>>,
    /// When the closing auction begins.
    #[arg(long, value_name = "HH:MM")]
    closing_auction: Option<String>,
    /// When the day ends; a new calendar needs it.
    #[arg(long, value_name = "HH:MM")]
    ends: Option<String>,
    /// A session after the day's end that counts for the next trading day.
    #[arg(long, value_name = "HH:MM-HH:MM")]
    #[serde(skip_serializing_if = "Option::is_none")]
    night: Option<String>,
    /// When the night session's opening auction begins.
    #[arg(long, value_name = "HH:MM")]
    #[serde(skip_serializing_if = "Option::is_none")]
    night_auction: Option<String>,
    /// All dates on which no trading day begins.
    #[arg(long, value_name = "YYYY-MM-DD,...", value_delimiter = ',')]
    holidays: Option<Vec<String>>,
    /// Dates that are added to the holidays.
    #[arg(long, value_name = "YYYY-MM-DD,...", value_delimiter = ',')]
    #[serde(skip)]
    add_holidays: Vec<String>,
    /// A table whose first column has dates that are added to the holidays.
    #[arg(long, value_name = "FILE")]
    #[serde(skip)]
    holidays_file: Option<PathBuf>,
    /// All days with hours of their own. Only a venue file gives them auctions or breaks.
    #[arg(long, value_name = "YYYY-MM-DD=HH:MM-HH:MM,...", value_delimiter = ',')]
    #[serde(skip_serializing_if = "Option::is_none")]
    special_days: Option<Vec<String>>,
    /// All days that end early, each with its end.
    #[arg(long, value_name = "YYYY-MM-DD=HH:MM,...", value_delimiter = ',')]
    half_days: Option<Vec<String>>,
}

pub(super) fn run_calendar(verb: &CalendarVerb) -> Result<Outcome> {
    match verb {
        CalendarVerb::Show(args) => args.read("calendars", print_register::calendars),
        CalendarVerb::Set { name, values, consent, reopen, change } => {
            let body = with_consent(flagged(calendar(values)?, "reopen", *reopen), consent);
            send(change, &format!("PATCH /admin/calendars/{}", encode(name)), body)
        }
        CalendarVerb::Remove { name, change } => {
            send(change, &format!("DELETE /admin/calendars/{}", encode(name)), json!({}))
        }
        CalendarVerb::AdoptTzdata(change) => post(change, "tzdata/adopt", json!({})),
    }
}

pub(super) fn run(verb: &InstrumentVerb) -> Result<Outcome> {
    let (Named { symbol, change }, body) = match verb {
        InstrumentVerb::Show { symbol: None, read: args } => {
            return args.read("symbols", print::symbols);
        }
        InstrumentVerb::Show { symbol: Some(symbol), read: args } => {
            return args.read(&format!("symbols/{}", encode(symbol)), print::symbol);
        }
        InstrumentVerb::Add { name, id, suspended, auction, values, change } => {
            let mut body = json!(values);
            (body["name"], body["id"]) = (json!(name), json!(id));
            body["state"] = json!(suspended.then_some("suspended"));
            return post(change, "instruments", flagged(body, "auction", *auction));
        }
        InstrumentVerb::Change { target, name, values, consent } => {
            let mut body = json!(values);
            body["name"] = json!(name);
            (target, with_consent(body, consent))
        }
        InstrumentVerb::Split { target, ratio: (new, old), cancel_orders } => {
            let body = json!({ "new": new, "old": old, "cancel_orders": cancel_orders });
            let path = format!("instruments/{}/split", encode(&target.symbol));
            return post(&target.change, &path, body);
        }
        InstrumentVerb::Suspend(target) => (target, json!({ "state": "suspended" })),
        InstrumentVerb::Resume { target, auction, consent } => {
            let body = flagged(json!({ "state": "listed" }), "auction", *auction);
            (target, with_consent(body, consent))
        }
        InstrumentVerb::Delist { target, cancel_orders } => {
            (target, json!({ "state": "delisted", "cancel_orders": cancel_orders }))
        }
    };
    send(change, &format!("PATCH /admin/instruments/{}", encode(symbol)), body)
}

fn ratio(text: &str) -> Result<(u32, u32), &'static str> {
    let both = text.split_once(':').and_then(|(new, old)| new.parse().ok().zip(old.parse().ok()));
    both.ok_or("write two whole numbers, such as 4:1 or 3:2")
}

/// Adds a flag to a request only if it is set, because an older node refuses a key that it lacks.
fn flagged(mut body: Value, key: &str, is_set: bool) -> Value {
    if is_set {
        body[key] = true.into();
    }
    body
}

fn with_consent(body: Value, consent: &ConsentArgs) -> Value {
    flagged(flagged(body, "cancel_orders", consent.cancel_orders), "uncross", consent.uncross)
}

fn calendar(values: &CalendarArgs) -> Result<Value> {
    let mut body = json!(values);
    let of_file =
        values.holidays_file.as_deref().map(gavel_venue::venue_file::dates).transpose()?;
    let added = [values.add_holidays.clone(), of_file.unwrap_or_default()].concat();
    if !added.is_empty() {
        body["add_holidays"] = added.into();
    }
    let lists = body
        .as_object_mut()
        .into_iter()
        .flat_map(|it| it.values_mut())
        .filter_map(Value::as_array_mut);
    lists.for_each(|list| list.retain(|it| it != ""));
    for half in body["half_days"].as_array_mut().into_iter().flatten() {
        let text = half.as_str().unwrap_or_default();
        let (date, ends) = text.split_once('=').unwrap_or((text, ""));
        *half = json!({ "date": date, "ends": ends });
    }
    for day in body.get_mut("special_days").and_then(Value::as_array_mut).into_iter().flatten() {
        let text = day.as_str().unwrap_or_default();
        let (date, hours) = text.split_once('=').unwrap_or((text, ""));
        let (begins, ends) = hours.split_once('-').unwrap_or((hours, ""));
        *day = json!({ "date": date, "begins": begins, "ends": ends });
    }
    Ok(body)
}
