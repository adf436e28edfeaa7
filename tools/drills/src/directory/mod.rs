//! Verbs that start a directory cluster on this machine, or benchmark a running one.

pub mod bench;
pub mod scale;
pub mod up;

// The memory limits of `gavel directory up` and `gavel directory serve`. A doc comment here would
// become their help text.
#[derive(Clone, Copy, Debug, clap::Args)]
pub struct QuotaArgs {
    /// Memory for live keys and leases; past it puts are refused (directory_server.quota_mib).
    #[arg(long, value_name = "MIB", value_parser = clap::value_parser!(u32).range(1..))]
    pub quota_mib: Option<u32>,
    /// Memory for older versions; past it the oldest are compacted (directory_server.history_mib).
    #[arg(long, value_name = "MIB", value_parser = clap::value_parser!(u32).range(1..))]
    pub history_mib: Option<u32>,
}
