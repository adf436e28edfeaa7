//! Flags that the verbs of the admin API share.

use gavel_api::model::{Scope, Target};
use std::num::NonZeroU32;
use std::path::PathBuf;

#[derive(Debug, Default, clap::Args)]
#[command(next_help_heading = "Connection and output")]
pub(crate) struct Connection {
    /// The node's admin URL or data directory; of several, with commas, the primary is asked.
    /// Default: $GAVEL_ADMIN, the node in ./gavel-data or /var/lib/gavel, 127.0.0.1:8080.
    #[arg(long, value_name = "URL|DIR")]
    pub(crate) admin: Option<String>,
    #[command(flatten)]
    pub(crate) user: UserArgs,
    /// Print the API's answer as one line of JSON.
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Clone, Debug, Default, clap::Args)]
pub(crate) struct UserArgs {
    /// A file with a user's token.
    #[arg(long, value_name = "FILE")]
    pub(crate) token_file: Option<PathBuf>,
    /// The authority that issued the node's certificate (PEM).
    #[arg(long, value_name = "FILE")]
    pub(crate) ca: Option<PathBuf>,
    /// A client certificate (PEM).
    #[arg(long, value_name = "FILE", requires = "private_key")]
    pub(crate) cert: Option<PathBuf>,
    /// The certificate's private key (PEM).
    #[arg(long = "key", id = "private_key", value_name = "FILE", requires = "cert")]
    pub(crate) key: Option<PathBuf>,
}

#[derive(Debug, clap::Args)]
pub(crate) struct ReadArgs {
    /// Accept this node's state without confirming that it is current.
    #[arg(long)]
    pub(crate) stale: bool,
    #[command(flatten)]
    pub(crate) connection: Connection,
}

#[derive(Debug, clap::Args)]
pub(crate) struct ChangeArgs {
    /// Check the change without making it.
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// A note for the audit trail.
    #[arg(long, value_name = "TEXT")]
    pub(crate) reason: Option<String>,
    /// Repeating the command with this key does not repeat the change. A key of a `cluster` or
    /// `node` verb is known only to the node that took it.
    #[arg(long, value_name = "KEY")]
    pub(crate) idempotency_key: Option<String>,
    #[command(flatten)]
    pub(crate) connection: Connection,
}

#[derive(Debug, clap::Args)]
pub(crate) struct OrderEntryArgs {
    /// Only this session (slot or UUID); by default the whole venue.
    #[arg(long, value_name = "ID")]
    session: Option<String>,
    /// Only this firm.
    #[arg(long, value_name = "NAME", conflicts_with = "session")]
    firm: Option<String>,
    #[command(flatten)]
    pub(crate) change: ChangeArgs,
}

#[derive(Debug, clap::Args)]
#[command(group(clap::ArgGroup::new("scope").required(true)))]
pub(crate) struct ScopedArgs {
    /// Every order.
    #[arg(long, group = "scope")]
    venue: bool,
    /// The orders of this firm.
    #[arg(long, group = "scope", value_name = "NAME")]
    firm: Option<String>,
    /// The orders of this account.
    #[arg(long, group = "scope", alias = "member", value_name = "ID")]
    account: Option<NonZeroU32>,
    /// The orders of this session (slot or UUID).
    #[arg(long, group = "scope", value_name = "ID")]
    session: Option<String>,
    /// The orders in this symbol (name or id).
    #[arg(long, group = "scope", value_name = "ID")]
    symbol: Option<String>,
    #[command(flatten)]
    pub(crate) change: ChangeArgs,
}

impl OrderEntryArgs {
    pub(crate) fn scope(&self) -> Scope {
        if let Some(target) = self.firm.clone() {
            return Scope::Firm { target };
        }
        let target = self.session.clone().map(Target::Name);
        target.map_or(Scope::Venue {}, |target| Scope::Session { target })
    }
}

impl ScopedArgs {
    pub(crate) fn scope(&self) -> Scope {
        if let Some(target) = self.firm.clone() {
            return Scope::Firm { target };
        }
        match (self.account, self.session.clone(), self.symbol.clone()) {
            (Some(target), ..) => Scope::Member { target },
            (_, Some(name), _) => Scope::Session { target: Target::Name(name) },
            (.., Some(name)) => Scope::Symbol { target: Target::Name(name) },
            _ => {
                assert!(self.venue, "clap requires a scope");
                Scope::Venue {}
            }
        }
    }
}

// What a change may do to resting orders on the side.
#[derive(Debug, clap::Args)]
pub(crate) struct ConsentArgs {
    /// Let the change cancel resting orders, or end their day, instead of refusing it.
    #[arg(long)]
    pub(crate) cancel_orders: bool,
    /// Let the change make the trades of an auction, instead of refusing it.
    #[arg(long)]
    pub(crate) uncross: bool,
}
