//! From text to a validated [`Plan`](gavel_contract::Plan) and a validated topology.
//!
//! Inputs -> outputs: TOML text and facts about the host -> `Settings`, `Topology`; or an error
//! that says what, where (file, line, key), why, and what to do.
//! Invariants: `default.toml` shows every key at its default (a test checks it); other crates get
//! validated values only.
//! Limits: each key's bounds are stated where the key is checked.
//! Not here: reading the host (gavel-io does), opening anything.
#![forbid(unsafe_code)]

mod admin_api;
mod appliance;
mod archive;
mod client_key_file;
mod cluster;
mod decimal;
mod directory_registration;
mod directory_server;
mod error;
mod exposure;
mod feed;
mod incompatible_changes;
mod lookalike_characters;
mod path_expansion;
mod raw_config;
#[cfg(test)]
mod reference_doc;
mod symbol;
mod thread_topology;
mod trading_hours;
mod transport;
mod validated_config;

pub use admin_api::{AdminListen, AdminSettings, effective_keys};
pub use appliance::{Appliance, Core, Hardware, UnfitHost};
pub use archive::ArchiveSettings;
pub use client_key_file::{
    ALL_FIX_SESSIONS, key_entry, parse_keys, parse_public_key, parse_role, parse_sessions,
};
pub use cluster::{ClusterSettings, FOUNDING_DISK, PEERS_MAX, PeerSettings};
pub use decimal::{parse_decimal, parse_signed_decimal};
pub use directory_registration::{DirectoryLogin, DirectorySettings};
pub use directory_server::DirectoryServerSettings;
pub use error::{ConfigError, from_toml, line_of};
pub use exposure::{Exposure, Guards, Port};
pub use feed::{ChannelSettings, FeedSettings};
pub use incompatible_changes::{changes, conventions_set};
pub use path_expansion::{NoPath, expand};
pub use raw_config::{AdminUser, DirectoryRole};
pub use symbol::{
    InvalidField, QTY_SCALE_MAX, STP_NAMES, check_symbol, parse_stp, qty_most, stp_name,
};
pub use thread_topology::{AGENTS, Host, Idle, Tile, TileCpu, Topology};
pub use trading_hours::WEEKDAYS;
pub use transport::{BusyPollSetting, TransportSettings};
pub use validated_config::{DurableMode, HotAlloc, Settings};

/// The manual: every key at its default.
pub const DEFAULT_TOML: &str = include_str!("../default.toml");

/// The built-in topologies that are the same on every host: (name, text). See also [`Appliance`].
pub const TOPOLOGIES: [(&str, &str); 3] = [
    ("shared", include_str!("../topologies/shared.toml")),
    ("pinned", include_str!("../topologies/pinned.toml")),
    ("two-cores", include_str!("../topologies/two-cores.toml")),
];
