//! The flags of `gavel lab replay`.

use gavel_lab::hosts::Network;
use gavel_types::limits::MD_DEPTH_MAX;
use std::path::PathBuf;

/// Arguments of `gavel lab replay`.
#[derive(Clone, Debug, clap::Args)]
pub struct ReplayArgs {
    /// The order script: a file or a pipe, plain or compressed with gzip or zstd; - for standard
    /// input.
    pub script: PathBuf,
    /// The exchange's book after each event (file or pipe); needed for scripts with B lines.
    #[arg(long, value_name = "BOOK", requires = "levels")]
    pub book: Option<PathBuf>,
    /// Price levels per side to compare (1 to 64).
    #[arg(long, requires = "book",
          value_parser = clap::value_parser!(u8).range(1..=MD_DEPTH_MAX as i64))]
    pub levels: Option<u8>,
    /// Address of a running node with an empty book; by default a private node is started.
    #[arg(long, value_name = "HOST:PORT")]
    pub connect: Option<String>,
    /// Key file with the role trade (from gaveld --make-key); needed if the node has sessions.keys.
    #[arg(long, value_name = "FILE", requires = "connect")]
    pub key: Option<PathBuf>,
    #[command(flatten)]
    pub tls: gavel_command::tls::TlsArgs,
    /// Maximum number of messages in flight.
    #[arg(long, default_value_t = 256, value_parser = clap::value_parser!(u32).range(1..=1 << 20))]
    pub pipeline: u32,
    /// Nodes of the private cluster.
    #[arg(long, default_value_t = 1)]
    pub nodes: u8,
    /// Acknowledgement rule: local, held or quorum. By default local for one node, quorum for a
    /// cluster.
    #[arg(long, value_name = "RULE", value_parser = ["local", "held", "quorum"])]
    pub ack: Option<String>,
    /// Kill (SIGKILL) and restart the private node at this percentage of the script; may be
    /// repeated. In a cluster the primary is killed and stays down.
    #[arg(long, value_name = "PERCENT", conflicts_with = "connect", value_delimiter = ',',
          value_parser = clap::value_parser!(u8).range(0..=100))]
    pub kill_at: Vec<u8>,
    /// Write the day's trades to this file, as `gavel venue trades` prints them, and check that
    /// every running node gives the same.
    #[arg(long, value_name = "FILE")]
    pub trades_out: Option<PathBuf>,
    /// Have the private nodes write an order archive into this folder.
    #[arg(long, value_name = "DIR", conflicts_with = "connect")]
    pub archive_out: Option<PathBuf>,
    /// Trade for money: the instrument gets assets and fees, and the orders funded accounts.
    #[arg(long, conflicts_with = "connect")]
    pub funded: bool,
    /// Write the postings to this file as a journal for hledger, and check that every running node
    /// gives the same.
    #[arg(long, value_name = "FILE", requires = "funded")]
    pub journal_out: Option<PathBuf>,
    /// Subscribe to the feed over UDP, and write its ITCH 5.0 messages to this file.
    #[arg(long, value_name = "FILE")]
    pub itch_out: Option<PathBuf>,
    /// With --connect: the admin URL of the primary, to ask for the trades and the feed.
    #[arg(long, value_name = "URL", requires = "connect")]
    pub admin: Option<String>,
    /// Print one line of JSON.
    #[arg(long)]
    pub json: bool,
    /// The instrument (SecurityID) to send the script's orders to.
    #[arg(long, default_value_t = 1)]
    pub symbol: u32,
    /// A new data directory for the private node; by default a temporary one.
    #[arg(long, value_name = "DIR", conflicts_with = "connect")]
    pub data: Option<PathBuf>,
    /// Configuration file for the private node. Symbols, conventions and limits apply; keys,
    /// throttles and trading hours are ignored.
    #[arg(long, value_name = "FILE", conflicts_with = "connect")]
    pub config: Option<PathBuf>,
    /// The network between the private nodes and the client.
    #[arg(long, value_enum, default_value = "loopback", conflicts_with = "connect")]
    pub network: Network,
    /// The private nodes' topology, such as appliance-trial-8 (node.topology).
    #[arg(long, value_name = "NAME|FILE", conflicts_with = "connect")]
    pub topology: Option<String>,
}
