//! The verbs of `gavel venue` for instruments and calendars. The node parses and checks the values.

use crate::admin_api::args::{ChangeArgs, ConsentArgs, ReadArgs};
use crate::admin_api::flags::Flags;
use crate::admin_api::table_args::{TableArgs, report, with_left_out};
use crate::admin_api::{call, post, print, print_register, send};
use crate::outcome::Outcome;
use anyhow::{Result, ensure};
use gavel_api::client::encode;
use gavel_api::model::{Calendar, HalfDay, Instrument, Listing, Scalar, SpecialDay, Split};
use gavel_text::TableOptions;
use gavel_venue::venue_file::{Holidays, holidays};
use serde_json::json;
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
        /// Begin with an auction, until `gavel venue phase` or its calendar's next transition ends
        /// that.
        #[arg(long, conflicts_with = "suspended")]
        auction: bool,
        #[command(flatten, next_help_heading = "Definition")]
        values: Flags<Instrument>,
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
        #[command(flatten, next_help_heading = "Definition")]
        values: Flags<Instrument>,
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
    /// Halt an instrument until it is resumed. Its quotes end; other orders stay, and can be
    /// cancelled.
    Suspend(Named),
    /// Let a suspended or delisted instrument trade by its calendar again.
    Resume {
        #[command(flatten)]
        target: Named,
        /// Begin with an auction, until `gavel venue phase` or its calendar's next transition ends
        /// that.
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

#[derive(Debug, clap::Subcommand)]
pub(crate) enum CalendarVerb {
    /// Show the calendars with their next transitions, from any node.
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
    /// Compute the coming transitions and FIX resets again, from the primary's tz database.
    AdoptTzdata(ChangeArgs),
}

#[derive(Debug, clap::Args)]
pub(crate) struct CalendarArgs {
    #[command(flatten)]
    settings: Flags<Calendar>,
    /// A table of holidays to add. A row may have a last date, or the hours of a shorter day.
    #[arg(long, value_name = "FILE")]
    holidays_file: Option<PathBuf>,
    #[command(flatten)]
    table: TableArgs,
    /// All days with hours of their own. They keep the usual auctions and breaks that fit.
    #[arg(long, value_name = "YYYY-MM-DD=HH:MM-HH:MM,...", value_delimiter = ',')]
    special_days: Option<Vec<String>>,
    /// All days that end early, each with its end.
    #[arg(long, value_name = "YYYY-MM-DD=HH:MM,...", value_delimiter = ',')]
    half_days: Option<Vec<String>>,
}

pub(super) fn run_calendar(verb: &CalendarVerb) -> Result<Outcome> {
    match verb {
        CalendarVerb::Show(args) => args.read("calendars", print_register::calendars),
        CalendarVerb::Set { name, values, consent, reopen, change } => {
            let (calendar, left_out) = calendar(values)?;
            report(&left_out);
            let calendar = Calendar {
                reopen: reopen.then_some(true),
                cancel_orders: consent.cancel_orders.then_some(true),
                uncross: consent.uncross.then_some(true),
                ..calendar
            };
            let request = format!("PATCH /admin/calendars/{}", encode(name));
            call(&change.connection, |node| {
                let answer = node.change(&request, &json!(calendar), change, None)?;
                Ok((with_left_out(answer, &left_out), print::applied))
            })
        }
        CalendarVerb::Remove { name, change } => {
            send(change, &format!("DELETE /admin/calendars/{}", encode(name)), json!({}))
        }
        CalendarVerb::AdoptTzdata(change) => post(change, "tzdata/adopt", json!({})),
    }
}

pub(super) fn run(verb: &InstrumentVerb) -> Result<Outcome> {
    match verb {
        InstrumentVerb::Show { symbol: None, read } => read.read("symbols", print::symbols),
        InstrumentVerb::Show { symbol: Some(symbol), read } => {
            read.read(&format!("symbols/{}", encode(symbol)), print::symbol)
        }
        InstrumentVerb::Add { name, id, suspended, auction, values, change } => {
            let instrument = Instrument {
                id: *id,
                name: scalar(name),
                state: suspended.then_some(Listing::Suspended),
                auction: auction.then_some(true),
                ..values.document()
            };
            post(change, "instruments", json!(instrument))
        }
        InstrumentVerb::Change { target, name, values, consent } => {
            let instrument = Instrument { name: name.clone().map(Scalar), ..values.document() };
            amend(target, &with_consent(instrument, consent))
        }
        InstrumentVerb::Split { target, ratio: (new, old), cancel_orders } => {
            let split = Split { new: *new, old: *old, cancel_orders: *cancel_orders };
            let path = format!("instruments/{}/split", encode(&target.symbol));
            post(&target.change, &path, json!(split))
        }
        InstrumentVerb::Suspend(target) => amend(target, &in_state(Listing::Suspended)),
        InstrumentVerb::Resume { target, auction, consent } => {
            let instrument =
                Instrument { auction: auction.then_some(true), ..in_state(Listing::Listed) };
            amend(target, &with_consent(instrument, consent))
        }
        InstrumentVerb::Delist { target, cancel_orders } => {
            let cancel_orders = Some(*cancel_orders);
            amend(target, &Instrument { cancel_orders, ..in_state(Listing::Delisted) })
        }
    }
}

fn amend(target: &Named, instrument: &Instrument) -> Result<Outcome> {
    let request = format!("PATCH /admin/instruments/{}", encode(&target.symbol));
    send(&target.change, &request, json!(instrument))
}

fn in_state(state: Listing) -> Instrument {
    Instrument { state: Some(state), ..Instrument::default() }
}

fn ratio(text: &str) -> Result<(u32, u32), &'static str> {
    let both = text.split_once(':').and_then(|(new, old)| new.parse().ok().zip(old.parse().ok()));
    both.ok_or("write two whole numbers, such as 4:1 or 3:2")
}

fn with_consent(instrument: Instrument, consent: &ConsentArgs) -> Instrument {
    Instrument {
        cancel_orders: consent.cancel_orders.then_some(true),
        uncross: consent.uncross.then_some(true),
        ..instrument
    }
}

/// The request, and what was left out of the table of holidays.
fn calendar(args: &CalendarArgs) -> Result<(Calendar, Vec<String>)> {
    let mut calendar = args.settings.document();
    calendar.half_days = args.half_days.as_ref().map(|days| parse_list(days, half_day));
    calendar.special_days = args.special_days.as_ref().map(|days| parse_list(days, special_day));
    let options = args.table.options();
    let Some(file) = &args.holidays_file else {
        ensure!(options == TableOptions::default(), "the flags of a table need --holidays-file");
        return Ok((calendar, Vec::new()));
    };
    let Holidays { additions, left_out } = holidays(file, &options)?;
    let Calendar { add_holidays, add_half_days, add_special_days, .. } = additions;
    calendar.add_holidays.get_or_insert_default().extend(add_holidays.into_iter().flatten());
    Ok((Calendar { add_half_days, add_special_days, ..calendar }, left_out))
}

/// Parses each item of a flag's list. `""` is the empty list.
fn parse_list<T>(items: &[String], parse: fn(&str) -> T) -> Vec<T> {
    items.iter().filter(|item| !item.is_empty()).map(|item| parse(item)).collect()
}

/// Splits `YYYY-MM-DD=HH:MM`. The node checks the parts.
fn half_day(text: &str) -> HalfDay {
    let (date, ends) = text.split_once('=').unwrap_or((text, ""));
    HalfDay { date: scalar(date), ends: scalar(ends), ..HalfDay::default() }
}

/// Splits `YYYY-MM-DD=HH:MM-HH:MM`. The node checks the parts.
fn special_day(text: &str) -> SpecialDay {
    let (date, hours) = text.split_once('=').unwrap_or((text, ""));
    let (begins, ends) = hours.split_once('-').unwrap_or((hours, ""));
    SpecialDay {
        date: scalar(date),
        begins: scalar(begins),
        ends: scalar(ends),
        ..SpecialDay::default()
    }
}

fn scalar(text: &str) -> Option<Scalar> {
    Some(Scalar(text.into()))
}
