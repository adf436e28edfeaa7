//! `gavel directory shards`.

use super::{Connection, resolve};
use crate::outcome::Outcome;
use anyhow::Result;
use gavel_directory_client::shards::{Change, GroupId, Sharded};
use serde_json::json;

#[derive(Debug, clap::Args)]
pub(crate) struct ShardsArgs {
    #[command(subcommand)]
    verb: ShardsVerb,
    #[command(flatten)]
    pub(super) connection: Connection,
}

#[derive(Debug, clap::Subcommand)]
enum ShardsVerb {
    /// Print a line `shard group` for each shard.
    Map,
    /// Give a group its share of the shards. Each change first finishes an interrupted one.
    Join {
        group: GroupId,
        /// The group's nodes, unless it is known already.
        #[arg(long, value_name = "HOST:PORT,...")]
        at: Option<String>,
    },
    /// Move a group's shards to the others.
    Leave { group: GroupId },
    /// Move one shard to a group.
    Move { shard: u64, group: GroupId },
    /// Print a sharded key's value. Exit status 1 if there is none.
    Get { key: String },
    /// Set a sharded key.
    Put { key: String, value: String },
    /// Append to a sharded key.
    Append { key: String, value: String },
}

pub(super) fn run(args: &ShardsArgs) -> Result<Outcome> {
    let connection = &args.connection;
    let mut root = args.connection.client()?;
    let moved =
        |count| connection.print(&json!({"moved": count}), [format!("{count} shards moved")]);
    let done = |()| connection.print(&json!({"done": true}), ["OK".into()]);
    match &args.verb {
        ShardsVerb::Map => {
            let map = root.shard_map()?;
            if !map.moving.is_empty() {
                eprintln!("gavel: a change is unfinished. If it was interrupted, run it again");
            }
            connection.print(&json!(map), map.owners.iter().map(|it| format!("{} {}", it.0, it.1)));
        }
        ShardsVerb::Join { group, at } => {
            if let Some(at) = at {
                root.add_group(*group, &resolve(at)?)?;
            }
            moved(root.change_shards(Change::Join(*group))?);
        }
        &ShardsVerb::Leave { group } => moved(root.change_shards(Change::Leave(group))?),
        &ShardsVerb::Move { shard, group: to } => {
            moved(root.change_shards(Change::Move { shard, to })?)
        }
        ShardsVerb::Put { key, value } => Sharded::new(root).put(key, value).map(done)?,
        ShardsVerb::Append { key, value } => Sharded::new(root).append(key, value).map(done)?,
        ShardsVerb::Get { key } => {
            let kv = Sharded::new(root).get(key)?;
            let value = kv.as_ref().map(|kv| String::from_utf8_lossy(&kv.value).into_owned());
            let version = kv.map_or(0, |kv| kv.version);
            connection.print(&json!({"value": value, "version": version}), value);
            return Ok(Outcome::success_if(version > 0));
        }
    }
    Ok(Outcome::Success)
}
