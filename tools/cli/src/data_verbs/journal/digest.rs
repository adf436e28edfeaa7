//! `gavel data journal digest`: prints the digests of the state at the end of a stopped node's log.

use super::DigestArgs;
use crate::outcome::Outcome;
use anyhow::Result;
use gavel_history::data_directory::stored_config;
use gavel_history::state_digest::digest;

pub(super) fn run(args: &DigestArgs) -> Result<Outcome> {
    let (_, settings) = stored_config::configuration(&args.dir, args.config.as_deref())?;
    let digest = crate::progress::during("replaying", || digest(&args.dir, &settings))?;
    if args.json {
        println!("{}", serde_json::to_string(&digest)?);
        return Ok(Outcome::Success);
    }
    println!("book digest  {}", digest.book_digest);
    println!("node digest  {}", digest.node_digest);
    println!(
        "last record  index {}, term {}",
        digest.last_index,
        gavel_types::Term(digest.last_term)
    );
    println!("log          {} blocks, {} sessions", digest.blocks, digest.sessions);
    if let Some(cut) = &digest.cut {
        println!("cut          {cut}");
    }
    if digest.undecided > 0 {
        println!("undecided    the last {} records may still be cut off", digest.undecided);
    }
    Ok(Outcome::Success)
}
