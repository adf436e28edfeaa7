//! `gavel data void`: gets a venue past a record at which every node fails.
//!
//! Not here: the replay that confirms the failure, and the change of the log (gavel-node).

use crate::outcome::Outcome;
use crate::progress;
use anyhow::Result;
use gavel_node::void_poison_record::{Diagnosis, VoidRequest, decide, diagnose};
use gavel_text::printable;
use gavel_types::{CommandKind, Index};
use std::path::PathBuf;

/// Options of `gavel data void`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct VoidArgs {
    /// The data directory of a node that has failed at the record. The node may be waiting.
    data_dir: PathBuf,
    /// The record's index, as the node's event `poison_record` names it.
    record: u64,
    /// Start closed, as every void does.
    #[arg(long)]
    closed: bool,
    /// State that the members which cannot be reached serve no clients.
    #[arg(long)]
    others_are_down: bool,
    /// Only say what fails, and what voiding would do.
    #[arg(long)]
    dry_run: bool,
    /// Print one line of JSON.
    #[arg(long)]
    pub(crate) json: bool,
}

pub(crate) fn run(args: &VoidArgs) -> Result<Outcome> {
    let data = &args.data_dir;
    let (_, settings) = gavel_history::data_directory::stored_config::configuration(data, None)?;
    let found = progress::during("replaying", || diagnose(data, &settings, Index(args.record)))?;
    let request = VoidRequest { others_are_down: args.others_are_down, is_dry_run: args.dry_run };
    decide(data, &settings, &found, request)?;
    if args.json {
        let answer = serde_json::json!({
            "index": args.record,
            "failure": found.how,
            "session": found.session,
            "instrument": found.instrument.as_ref().map(|(_, name)| name),
            "frozen": found.instrument.is_some(),
            "rollback": true,
            "closed": true,
            "later_records": found.later_records,
            "changed": !args.dry_run,
        });
        println!("{answer}");
    } else {
        print(&found, args);
    }
    Ok(Outcome::Success)
}

fn print(found: &Diagnosis, args: &VoidArgs) {
    println!("{}", printable(&found.to_string()));
    if found.session.is_some() {
        println!("Its sender gets a rejection.");
    }
    println!("Later records, none of which was answered, are dropped: {}.", found.later_records);
    println!("The venue is closed until `gavel venue open`.");
    if let Some((id, name)) = &found.instrument {
        println!(
            "{} is frozen until `gavel venue open --symbol {id}`, which cancels all its orders.",
            printable(name)
        );
    }
    if found.blocks_repeats {
        println!(
            "The session's requests of that kind are refused until `gavel venue open --sessions`."
        );
    } else if found.instrument.is_none() {
        match found.record.command.kind == CommandKind::Transfer.code() {
            true => println!("Each repeat of the transfer is refused."),
            false => println!("No instrument is at fault, so tell the sender not to repeat it."),
        }
    }
    println!("A member may have answered the record, so this is a rollback.");
    if args.dry_run {
        println!("This was a dry run: nothing is changed.");
    } else {
        println!("Decided. Nodes that wait at the record go on by themselves. Start the others.");
    }
}
