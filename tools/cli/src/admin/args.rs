//! The command lines of the verbs that use the admin API.

use gavel_admin::model::{Scope, Target};
use gavel_contract::Address;
use std::num::NonZeroU32;
use std::path::PathBuf;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum AdminVerb {
    /// Show which node leads, what is wrong and what to do. Exit status 1 if the node is unhealthy.
    Status(Connection),
    /// Watch a node live: lag, rates, latency by stage, rings, disk, sessions.
    Top(Connection),
    /// Make the primary hand over to another node.
    Transfer {
        /// The next primary; by default the voter with the longest log.
        #[arg(long, value_name = "NODE")]
        to: Option<u8>,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Make a standby take over from the primary.
    Promote(ChangeArgs),
    /// Put a node into maintenance: it hands over, avoids leading and reports not ready.
    Drain {
        /// Return it to service.
        #[arg(long)]
        undo: bool,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Reject new orders and replaces; cancels still work.
    StopOrders(OrderEntryArgs),
    /// Accept new orders again.
    StartOrders(OrderEntryArgs),
    /// Activate, release or list kill switches.
    #[command(subcommand)]
    KillSwitch(KillVerb),
    /// Cancel live orders without blocking new ones.
    MassCancel(ScopedArgs),
    /// List the sessions.
    Sessions(ReadArgs),
    /// Show the best price levels of a symbol, from any node.
    Book {
        /// Its name or id.
        symbol: String,
        /// Price levels of each side.
        #[arg(long, default_value_t = 10)]
        depth: u8,
        #[command(flatten)]
        read: ReadArgs,
    },
    /// Show how an order stands or how it ended, from any node.
    Order {
        /// The slot or UUID of its session.
        session: String,
        /// Its ClOrdID.
        cl_ord_id: u64,
        #[command(flatten)]
        read: ReadArgs,
    },
    /// Close a session's connection.
    Disconnect {
        /// Its slot or UUID.
        session: String,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// List the symbols with their phases and live orders.
    Symbols(Connection),
    /// Show or change risk limits. Limits that are not named stay; 0 removes one.
    Limits {
        /// An account's number or a session's UUID; without it, all limits are listed.
        member: Option<String>,
        #[command(flatten)]
        limits: LimitArgs,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Show a node's audit trail. Exit status 1 if its hash chain is broken.
    Audit {
        /// Begin after this record; by default the newest are shown.
        #[arg(long, value_name = "SEQ")]
        after: Option<u64>,
        #[command(flatten)]
        connection: Connection,
    },
    /// Show, check or reload a running node's configuration.
    #[command(subcommand)]
    Config(ConfigVerb),
    /// Add a member through the primary's admin API, and wait until it has caught up.
    Join {
        /// Its id.
        node: u8,
        /// Where the other nodes reach it.
        #[arg(long, value_name = "HOST:PORT")]
        address: Address,
        /// Where clients reach it.
        #[arg(long, value_name = "HOST:PORT")]
        orders: Address,
        /// It does not vote.
        #[arg(long)]
        learner: bool,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Remove a member through the primary's admin API.
    Leave {
        /// Its id.
        node: u8,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Make a running node write a snapshot.
    TakeSnapshot(ChangeArgs),
    /// Make a running node write a backup to its admin.backup_dir.
    TakeBackup(ChangeArgs),
    /// Print a node's status, configuration and recent changes for a support request.
    SupportBundle(Connection),
}

#[derive(Debug, clap::Subcommand)]
pub(crate) enum KillVerb {
    /// Cancel the live orders in scope, and reject new ones until the switch is released.
    On(ScopedArgs),
    /// Release a kill switch.
    Off(ScopedArgs),
    /// List the active kill switches.
    List(Connection),
}

#[derive(Debug, clap::Subcommand)]
pub(crate) enum ConfigVerb {
    /// List every key in force with its origin.
    Show(Connection),
    /// Check a configuration and show how it differs. Exit status 1 if it is invalid.
    Validate {
        /// A local file; by default the node's own file as it is now.
        file: Option<PathBuf>,
        #[command(flatten)]
        connection: Connection,
    },
    /// Read client keys, admin users and certificates again.
    Reload(ChangeArgs),
}

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Connection and output")]
pub(crate) struct Connection {
    /// The node's admin URL or data directory. Default: $GAVEL_ADMIN, the node in ./gavel-data or
    /// /var/lib/gavel, 127.0.0.1:8080.
    #[arg(long, value_name = "URL|DIR")]
    pub(super) admin: Option<String>,
    #[command(flatten)]
    pub(super) user: UserArgs,
    /// Print the API's answer as one line of JSON.
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Debug, Default, clap::Args)]
pub(crate) struct UserArgs {
    /// A file with a user's token.
    #[arg(long, value_name = "FILE")]
    pub(super) token_file: Option<PathBuf>,
    /// The authority that issued the node's certificate (PEM).
    #[arg(long, value_name = "FILE")]
    pub(super) ca: Option<PathBuf>,
    /// A client certificate (PEM).
    #[arg(long, value_name = "FILE", requires = "private_key")]
    pub(super) cert: Option<PathBuf>,
    /// Its private key (PEM).
    #[arg(long = "key", id = "private_key", value_name = "FILE", requires = "cert")]
    pub(super) key: Option<PathBuf>,
}

#[derive(Debug, clap::Args)]
pub(crate) struct ReadArgs {
    /// Accept this node's state without confirming that it is current.
    #[arg(long)]
    pub(super) stale: bool,
    #[command(flatten)]
    connection: Connection,
}

#[derive(Debug, clap::Args)]
pub(crate) struct ChangeArgs {
    /// Check the change without making it.
    #[arg(long)]
    pub(super) dry_run: bool,
    /// A note for the audit trail.
    #[arg(long, value_name = "TEXT")]
    pub(super) reason: Option<String>,
    /// Repeating the command with this key does not repeat the change.
    #[arg(long, value_name = "KEY")]
    pub(super) idempotency_key: Option<String>,
    #[command(flatten)]
    pub(super) connection: Connection,
}

#[derive(Debug, clap::Args)]
pub(crate) struct OrderEntryArgs {
    /// Only this session (slot or UUID); by default the whole venue.
    #[arg(long, value_name = "ID")]
    session: Option<String>,
    #[command(flatten)]
    pub(super) change: ChangeArgs,
}

#[derive(Debug, clap::Args)]
#[command(group(clap::ArgGroup::new("scope").required(true)))]
pub(crate) struct ScopedArgs {
    /// Every order.
    #[arg(long, group = "scope")]
    venue: bool,
    /// The orders of this account.
    #[arg(long, group = "scope", alias = "account", value_name = "ID")]
    member: Option<NonZeroU32>,
    /// The orders of this session (slot or UUID).
    #[arg(long, group = "scope", value_name = "ID")]
    session: Option<String>,
    /// The orders in this symbol (name or id).
    #[arg(long, group = "scope", value_name = "ID")]
    symbol: Option<String>,
    #[command(flatten)]
    pub(super) change: ChangeArgs,
}

#[derive(Debug, clap::Args, serde::Serialize)]
#[group(requires = "member")]
pub(crate) struct LimitArgs {
    /// Largest quantity of one order.
    #[arg(long, value_name = "QTY")]
    qty_max: Option<u64>,
    /// Largest price times quantity of one order.
    #[arg(long, value_name = "AMOUNT")]
    notional_max: Option<String>,
    /// Largest position in one symbol (accounts only).
    #[arg(long, value_name = "QTY")]
    position_max: Option<u64>,
    /// Furthest price from the last trade.
    #[arg(long, value_name = "PRICE")]
    collar: Option<String>,
    /// Most live orders.
    #[arg(long, value_name = "N")]
    orders_max: Option<u32>,
    /// Orders and replaces a second.
    #[arg(long, value_name = "N")]
    rate_per_s: Option<u32>,
    /// Orders and replaces at once.
    #[arg(long, value_name = "N")]
    rate_burst: Option<u32>,
    /// Reject the same order again within this time.
    #[arg(long, value_name = "MS")]
    duplicate_ms: Option<u32>,
}

impl OrderEntryArgs {
    pub(super) fn scope(&self) -> Scope {
        let target = self.session.clone().map(Target::Name);
        target.map_or(Scope::Venue {}, |target| Scope::Session { target })
    }
}

impl ScopedArgs {
    pub(super) fn scope(&self) -> Scope {
        match (self.member, self.session.clone(), self.symbol.clone()) {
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

impl AdminVerb {
    pub(crate) fn connection(&self) -> &Connection {
        match self {
            Self::Status(connection)
            | Self::Top(connection)
            | Self::Symbols(connection)
            | Self::SupportBundle(connection)
            | Self::Audit { connection, .. }
            | Self::KillSwitch(KillVerb::List(connection))
            | Self::Config(
                ConfigVerb::Show(connection) | ConfigVerb::Validate { connection, .. },
            ) => connection,
            Self::Transfer { change, .. }
            | Self::Promote(change)
            | Self::Drain { change, .. }
            | Self::Disconnect { change, .. }
            | Self::Limits { change, .. }
            | Self::Join { change, .. }
            | Self::Leave { change, .. }
            | Self::TakeSnapshot(change)
            | Self::TakeBackup(change)
            | Self::Config(ConfigVerb::Reload(change)) => &change.connection,
            Self::Sessions(read) | Self::Book { read, .. } | Self::Order { read, .. } => {
                &read.connection
            }
            Self::StopOrders(args) | Self::StartOrders(args) => &args.change.connection,
            Self::MassCancel(args) | Self::KillSwitch(KillVerb::On(args) | KillVerb::Off(args)) => {
                &args.change.connection
            }
        }
    }
}
