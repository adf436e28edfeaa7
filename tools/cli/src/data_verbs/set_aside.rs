//! `gavel data set-aside`: empties a data directory, and keeps its data in a subfolder.

use crate::outcome::Outcome;
use anyhow::Result;
use gavel_history::data_directory::set_aside::set_aside;
use gavel_text::printable;
use std::path::PathBuf;

/// Options of `gavel data set-aside`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct SetAsideArgs {
    /// The data directory of a stopped node. The venue's identity, an archive and your own files
    /// stay in it.
    data_dir: PathBuf,
    /// Print one line of JSON.
    #[arg(long)]
    pub(crate) json: bool,
}

pub(crate) fn run(args: &SetAsideArgs) -> Result<Outcome> {
    let old = set_aside(&args.data_dir)?.map(|it| it.display().to_string());
    match old {
        _ if args.json => println!("{}", serde_json::json!({ "moved_to": old })),
        Some(old) => println!(
            "The node's data is now in {}. Delete that once you no longer need it.",
            printable(&old)
        ),
        None => println!("The directory has no data of a node: nothing is changed."),
    }
    Ok(Outcome::Success)
}
