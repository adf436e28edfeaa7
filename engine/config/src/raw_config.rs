//! The configuration file as it is written: names, defaults, nothing checked.

use gavel_contract::BookPlan;
use gavel_types::VenueLimits;
use serde::Deserialize;

macro_rules! section {
    ($(#[$doc:meta])* $name:ident { $($field:ident: $ty:ty = $default:expr),+ $(,)? }) => {
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
        #[serde(deny_unknown_fields, default)]
        pub(crate) struct $name { $(pub(crate) $field: $ty),+ }

        impl Default for $name {
            fn default() -> Self {
                Self { $($field: $default),+ }
            }
        }
    };
}

section!(Node {
    data_dir: String = "./gavel-data".into(),
    topology: String = "shared".into(),
    hot_alloc: String = "count".into(),
});
section!(Orders {
    listen: String = "127.0.0.1:9010".into(),
    open: bool = false,
    connections_max: u32 = 2048,
    establish_timeout_ms: u32 = 10_000,
    receive: String = "epoll".into(),
    card_timestamps: bool = false,
});
section!(Xdp {
    orders: String = String::new(),
    peers: String = String::new(),
    loader: String = "/run/gavel-xdp/socket".into(),
    required: bool = false,
    buffer_kib: usize = 32,
    busy_poll: String = "auto".into(),
});
section!(Admin {
    listen: String = String::new(),
    tls_cert: String = String::new(),
    tls_key: String = String::new(),
    client_ca: String = String::new(),
    users: Vec<AdminUser> = Vec::new(),
    open_probes: bool = false,
    backup_dir: String = String::new(),
    lag_ms_max: u32 = 1_000,
    capacity_per_s: u32 = 0,
});
section!(Directory {
    endpoints: Vec<String> = Vec::new(),
    cluster: String = String::new(),
    orders: String = String::new(),
    admin_url: String = String::new(),
    ttl_s: u32 = 6,
    ca: String = String::new(),
    tls_cert: String = String::new(),
    tls_key: String = String::new(),
    user: String = String::new(),
    token_file: String = String::new(),
});
section!(DirectoryServer {
    quota_mib: u32 = 2_048,
    history_mib: u32 = 256,
    progress_ms: u32 = 600_000,
    tls_cert: String = String::new(),
    tls_key: String = String::new(),
    client_ca: String = String::new(),
    peer_ca: String = String::new(),
    peer_name: String = String::new(),
    allow_plaintext: bool = false,
    users: Vec<AdminUser> = Vec::new(),
    roles: Vec<DirectoryRole> = Vec::new(),
});
section!(Sessions {
    sessions_max: u32 = 256,
    keepalive_min_ms: u32 = 100,
    keepalive_max_ms: u32 = 60_000,
    cod_window_max_ms: u32 = 60_000,
    idle_expiry_s: u64 = 604_800,
    throttle_per_s: u32 = 0,
    throttle_burst: u32 = 100,
    keys: String = String::new(),
});
section!(Retransmit { pool_mib: u32 = 64, lag_max_mib: u32 = 16 });
section!(Journal {
    mode: String = "auto".into(),
    segment_mib: u32 = 64,
    block_kib_max: u32 = 256,
    blocks_in_flight_max: u32 = 2,
    seal_after_ms: u32 = 50,
    full_retry_ms: u32 = 200,
    allow_tmpfs: bool = false,
});
section!(Snapshots {
    every_records: u64 = 1_000_000,
    keep: u32 = 2,
    retry_ms: u32 = 1_000,
    scrub_mib_per_s: u32 = 1,
    write_mib_per_s_max: u32 = 0,
});
section!(Reports { store_mib: u32 = 2_048, gather_mib: u32 = 16, pages: usize = 16 });
section!(Trades { store_mib: u32 = 3_072 });
section!(Archive {
    dir: String = String::new(),
    delay_s: u32 = 30,
    hold_mib: u32 = 4_096,
    snapshot_records: u64 = 10_000_000,
    snapshot_hours: u32 = 24,
});
section!(Feed {
    enabled: bool = false,
    zone: String = "UTC".into(),
    interface: String = "127.0.0.1".into(),
    interface_b: String = String::new(),
    ttl: u32 = 1,
    a: Vec<String> = vec!["239.195.0.1:9030".into()],
    b: Vec<String> = vec!["239.195.0.2:9031".into()],
    rerequest: String = "127.0.0.1:9032".into(),
    glimpse: String = "127.0.0.1:9033".into(),
    wide_a: Vec<String> = vec!["239.195.0.3:9034".into()],
    wide_b: Vec<String> = vec!["239.195.0.4:9035".into()],
    wide_rerequest: String = "127.0.0.1:9036".into(),
    wide_glimpse: String = "127.0.0.1:9037".into(),
    networks: Vec<String> = vec!["127.0.0.0/8".into()],
    history_messages: usize = 1_048_576,
    requests_per_s: u32 = 10_000,
    connections_per_client: usize = 128,
});
section!(Rings {
    gateway_to_sequencer: usize = 8192,
    control_to_sequencer: usize = 512,
    sequencer_to_journal: usize = 16384,
    sequencer_to_executor: usize = 16384,
    executor_to_egress: usize = 32768,
    gateway_to_egress: usize = 8192,
});
section!(Book {
    orders_max: u32 = 1_048_576,
    levels_max: u32 = 16_384,
    symbols_max: u32 = 16_384,
    pages_max: u32 = BookPlan::PAGES_MAX,
    accounts_max: u32 = BookPlan::ACCOUNTS_MAX,
    positions_max: u32 = BookPlan::POSITIONS_MAX,
    balances_max: u32 = VenueLimits::BALANCES_MAX,
    transfer_ids_max: u32 = VenueLimits::TRANSFER_IDS_MAX,
    sample_instruments: bool = true,
});
section!(Conventions {
    refuse_replace_to_filled: bool = false,
    refuse_replace_that_trades: bool = false,
    requeue_on_decrease: bool = false,
    iceberg_keeps_place: bool = false,
    refuse_stop_beyond_last: bool = false,
    market_rest_rests: bool = false,
    post_only_on_entry_only: bool = false,
    surplus_before_reference: bool = false,
    band_on_entry_only: bool = false,
});
section!(Cluster {
    name: String = String::new(),
    node: u8 = 0,
    key: String = "cluster.key".into(),
    listen: String = String::new(),
    peers: Vec<Peer> = Vec::new(),
    ack: String = "quorum".into(),
    local_records_max: u64 = 4_096,
    local_ms_max: u64 = 5,
    local_failover: String = "fast".into(),
    heartbeat_ms: u64 = 10,
    election_ms: u64 = 85,
    election_ms_max: u64 = 600,
    lease_ms: u64 = 35,
    clock_offset_ms_max: u64 = 500,
    retain_mib: u64 = 1_024,
    matching_rules_max: u32 = 0,
    verify_s: u64 = 30,
    verify_records: u64 = 0,
    trust_refused_port: bool = true,
});
section!(
    /// The whole file. `symbol` is filled from default.toml if the file names none.
    File {
        node: Node = Node::default(),
        orders: Orders = Orders::default(),
        xdp: Xdp = Xdp::default(),
        admin: Admin = Admin::default(),
        sessions: Sessions = Sessions::default(),
        retransmit: Retransmit = Retransmit::default(),
        journal: Journal = Journal::default(),
        snapshots: Snapshots = Snapshots::default(),
        reports: Reports = Reports::default(),
        trades: Trades = Trades::default(),
        archive: Archive = Archive::default(),
        feed: Feed = Feed::default(),
        rings: Rings = Rings::default(),
        book: Book = Book::default(),
        conventions: Conventions = Conventions::default(),
        hours: Vec<Hours> = Vec::new(),
        cluster: Cluster = Cluster::default(),
        directory: Directory = Directory::default(),
        directory_server: DirectoryServer = DirectoryServer::default(),
        symbol: Vec<Symbol> = Vec::new(),
    }
);

/// A role of the directory: the prefixes of the keys that its users may read and write.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DirectoryRole {
    pub name: String,
    #[serde(default)]
    pub read: Vec<String>,
    /// Key prefixes that may be written, and also read.
    #[serde(default)]
    pub write: Vec<String>,
}

/// A user of the admin API or of the directory.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AdminUser {
    pub name: String,
    pub role: String,
    /// `None` if the user authenticates with a client certificate.
    pub token_file: Option<std::path::PathBuf>,
}

/// One node of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Peer {
    pub(crate) id: u8,
    pub(crate) address: String,
    pub(crate) orders: String,
}

/// When trading days begin and end.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Hours {
    /// Symbol ids. If empty, the hours apply to every [[symbol]] that no other [[hours]] section
    /// names.
    #[serde(default)]
    pub(crate) symbols: Vec<u32>,
    /// The opening time; by default the same as `ends`.
    pub(crate) begins: Option<String>,
    pub(crate) ends: String,
    #[serde(default = "utc")]
    pub(crate) utc_offset: String,
    #[serde(default = "workdays")]
    pub(crate) weekdays: Vec<String>,
}

fn utc() -> String {
    "+00:00".into()
}

fn workdays() -> Vec<String> {
    ["mon", "tue", "wed", "thu", "fri"].map(String::from).into()
}

/// One instrument.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Symbol {
    pub(crate) id: u32,
    pub(crate) name: String,
    pub(crate) tick: String,
    pub(crate) lot: u64,
    pub(crate) price_min: String,
    pub(crate) price_max: String,
    pub(crate) qty_max: u64,
    #[serde(default)]
    pub(crate) qty_scale: u8,
    #[serde(default = "allow")]
    pub(crate) stp: String,
    #[serde(default = "zero")]
    pub(crate) protection: String,
}

fn allow() -> String {
    "allow".into()
}

fn zero() -> String {
    "0".into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::DEFAULT_TOML;

    #[test]
    fn the_manual_shows_every_key_at_its_default() {
        let manual: File = toml::from_str(DEFAULT_TOML).unwrap();
        let defaults = File { symbol: manual.symbol.clone(), ..File::default() };
        assert_eq!(manual, defaults);
        // Equal values do not show that default.toml writes out every key, because a missing key
        // gets its default. So also compare the numbers of keys.
        let table: toml::Table = toml::from_str(DEFAULT_TOML).unwrap();
        let keys: usize =
            table.values().filter_map(toml::Value::as_table).map(toml::Table::len).sum();
        let fields = format!("{:#?}", File { symbol: Vec::new(), ..File::default() });
        let is_key = |line: &&str| line.starts_with("        ") && line.contains(": ");
        let written = fields.lines().filter(is_key).count();
        assert_eq!(keys, written, "default.toml and raw_config.rs name the same keys");
    }
}
