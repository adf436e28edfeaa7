//! The verbs of `gavel venue` that show the venue as a file, apply such a file, and list the log's
//! audit trail.

use crate::admin_api::args::{ChangeArgs, ConsentArgs, ReadArgs};
use crate::admin_api::table_args::{TableArgs, report, with_left_out};
use crate::admin_api::{call, print, print_register, read};
use crate::outcome::Outcome;
use anyhow::Result;
use gavel_api::Problem;
use gavel_venue::venue_file;
use std::path::PathBuf;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum FileVerb {
    /// Print instruments, calendars, firms, keys and limits as a venue file, from any node.
    Show(ReadArgs),
    /// Bring the venue to what a file says, all or nothing. What it leaves out stays.
    Apply {
        /// A venue file (TOML), or a table of instruments (CSV); - for standard input.
        file: PathBuf,
        #[command(flatten)]
        consent: ConsentArgs,
        /// Let new hours hold for a trading day that has closed, too.
        #[arg(long)]
        reopen: bool,
        /// Let firms gain or lose accounts that have balances, instead of refusing the file.
        #[arg(long)]
        with_balances: bool,
        /// Let it change credentials, widen rights and loosen limits, instead of refusing the file.
        #[arg(long)]
        loosen: bool,
        #[command(flatten)]
        table: Box<TableArgs>,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// List who changed the venue, when and why. It is the same on every node.
    Audit {
        /// The entries after this number; by default the newest 1,000.
        #[arg(long, value_name = "NUMBER")]
        after: Option<u64>,
        #[command(flatten)]
        read: ReadArgs,
    },
}

pub(super) fn run(verb: &FileVerb) -> Result<Outcome> {
    match verb {
        FileVerb::Show(args) => args.read("venue", print_register::venue),
        FileVerb::Audit { after, read: ReadArgs { stale, connection } } => {
            let after = after.map(|after| format!("&after={after}")).unwrap_or_default();
            read(connection, &format!("venue/audit?stale={stale}{after}"), print_register::audit)
        }
        FileVerb::Apply { file, consent, reopen, with_balances, loosen, table, change } => {
            let mut read = venue_file::read(file, &table.options())?;
            report(&read.left_out);
            let [cancels, trades, reopens] =
                [consent.cancel_orders, consent.uncross, *reopen].map(|it| it.then_some(true));
            for it in &mut read.document.instrument {
                it.cancel_orders = cancels;
                it.uncross = trades;
            }
            for it in &mut read.document.calendar {
                it.uncross = trades;
                it.reopen = reopens;
            }
            read.document.tick_table.iter_mut().for_each(|it| it.cancel_orders = cancels);
            for it in &mut read.document.firm {
                it.cancel_orders = cancels;
                it.with_balances = with_balances.then_some(true);
            }
            if *loosen {
                read.document.venue.get_or_insert_default().loosen = Some(true);
            }
            read.document.calendar.iter_mut().for_each(|it| it.cancel_orders = cancels);
            let body = serde_json::to_value(&read.document)?;
            call(&change.connection, |node| {
                let answer = node.change("PATCH /admin/venue", &body, change, None);
                let answer = answer.map_err(|error| with_line(error, &read))?;
                Ok((with_left_out(answer, &read.left_out), print::applied))
            })
        }
    }
}

/// If the node has refused an entry of the venue file, prefixes the error with its file and line.
fn with_line(mut error: anyhow::Error, read: &venue_file::Read) -> anyhow::Error {
    if let Some(Problem { pointer: Some(pointer), detail, .. }) = error.downcast_mut() {
        *detail = format!("{}: {detail}", read.place(pointer));
    }
    error
}
