//! `gavel data orders` and `gavel data phases`: the record of orders for a regulator, as CSV.

use super::period::Period;
use super::source::Source;
use crate::outcome::Outcome;
use anyhow::{Result, ensure};
use gavel_history::export::{order_events, phase_events};
use gavel_history::{History, Played, Span};
use serde_json::json;
use std::fs::File;
use std::os::fd::AsFd;
use std::path::PathBuf;
use std::time::Instant;

/// Options of `gavel data phases`, which `gavel data orders` has too.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct EventsArgs {
    #[command(flatten)]
    source: Source,
    #[command(flatten)]
    period: Period,
    /// Write the rows to this new file, and print a summary.
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
}

/// Options of `gavel data orders`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct OrdersArgs {
    #[command(flatten)]
    events: EventsArgs,
    /// Search this far before the period for the priority times of older orders.
    #[arg(long, value_name = "DAYS", default_value_t = 7)]
    look_back: u16,
}

pub(crate) fn run_orders(OrdersArgs { events, look_back }: &OrdersArgs) -> Result<Outcome> {
    run(events, |history, span, file| order_events::export(history, span, *look_back, file))
}

pub(crate) fn run_phases(args: &EventsArgs) -> Result<Outcome> {
    run(args, phase_events::export)
}

/// Has `export` write its rows to the file or to standard output, and says what is missing.
fn run(
    EventsArgs { source, period, out }: &EventsArgs,
    export: impl FnOnce(&History, Span, File) -> Result<(Played, u64)>,
) -> Result<Outcome> {
    ensure!(!source.json || out.is_some(), "--json prints a summary: add --out FILE for the rows");
    let history = source.history()?;
    let span = period.span()?;
    let began = Instant::now();
    let file = match out {
        Some(path) => crate::private_file::create(path)?,
        // Bypass `Stdout`, whose line buffering would scan all the output for line ends.
        None => std::io::stdout().as_fd().try_clone_to_owned()?.into(),
    };
    let (played, events) = match export(&history, span, file) {
        Err(error) if is_closed_pipe(&error) => return Ok(Outcome::Success),
        exported => exported.inspect_err(|_| {
            // Remove the partial file, which could be mistaken for a complete export.
            let _ = out.as_ref().map(std::fs::remove_file);
        })?,
    };
    let missing = period.missing(&played);
    let last = played.end.last.index.0;
    if source.json {
        let elapsed = began.elapsed().as_secs_f64();
        println!(
            "{}",
            json!({ "events": events, "to": last, "missing": missing, "elapsed_s": elapsed })
        );
    } else if let Some(path) = out {
        println!("wrote {events} events, up to record {last}, to {}", path.display());
    }
    Ok(Outcome::success_if(missing.is_empty()))
}

fn is_closed_pipe(error: &anyhow::Error) -> bool {
    let cause = error.downcast_ref::<std::io::Error>();
    cause.is_some_and(|cause| cause.kind() == std::io::ErrorKind::BrokenPipe)
}
