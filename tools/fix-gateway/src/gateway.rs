//! The state that all threads of a FIX gateway share, and its logging to standard error.

use crate::acceptor::Connections;
use crate::instruments::Listing;
use crate::market::SharedMarket;
use crate::members::OrderPorts;
use crate::message_log::MessageLog;
use crate::passwords::Passwords;
use crate::reference_data::ReferenceData;
use crate::sessions::Sessions;
use crate::settings::{Loaded, Settings};
use crate::status::Counts;
use gavel_api::Refusals;
use gavel_api::client::SeenTerm;
use gavel_api::failover_client::Nodes;
use gavel_api::tls::ServerTls;
use gavel_client::{Client, ClientConfig, Key};
use gavel_fix::{Config, Now, Scratch};
use gavel_types::{Nanos, SessionUuid, Term};
use std::io::Write;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// Longest time for one request to a node's admin API.
const ADMIN_TIMEOUT: Duration = Duration::from_secs(3);

/// The keep-alive interval of the gateway's binary sessions at the primary. After two silent
/// intervals, the primary frees those sessions for other gateways.
const KEEPALIVE_MS: u32 = 1_000;

/// The file in `log_dir` that keeps the cluster's members for the next start.
const MEMBERS_FILE: &str = "members.json";

pub(crate) struct Gateway {
    pub(crate) settings: Settings,
    pub(crate) tls: Mutex<Option<Arc<ServerTls>>>,
    /// How often `tls` was replaced.
    pub(crate) reloads: AtomicU64,
    pub(crate) has_reload_failed: AtomicBool,
    pub(crate) passwords: Passwords,
    pub(crate) refusals: Mutex<Refusals>,
    pub(crate) nodes: Nodes,
    seen: SeenTerm,
    pub(crate) reference_data: ReferenceData,
    pub(crate) listing: Listing,
    pub(crate) market: SharedMarket,
    pub(crate) sessions: Sessions,
    pub(crate) connections: Connections,
    pub(crate) log: MessageLog,
    pub(crate) counts: Counts,
    pub(crate) is_stopping: Arc<AtomicBool>,
    pub(crate) order_ports: OrderPorts,
    pub(crate) members_file: Option<PathBuf>,
    scratch: Option<Arc<dyn Scratch>>,
    key: Option<Key>,
    origin: Instant,
}

impl Gateway {
    pub(crate) fn new(settings: Settings, loaded: Loaded) -> Self {
        let seen = SeenTerm::only_of_rehearsal(settings.keys.rehearsal);
        Self {
            tls: Mutex::new(loaded.tls.map(Arc::new)),
            reloads: AtomicU64::default(),
            has_reload_failed: AtomicBool::default(),
            passwords: loaded.passwords,
            refusals: Mutex::default(),
            nodes: Nodes::new(settings.keys.admin.clone(), loaded.credentials, ADMIN_TIMEOUT)
                .sharing(&seen),
            seen,
            reference_data: ReferenceData::default(),
            listing: Listing::default(),
            market: SharedMarket::default(),
            sessions: Sessions::default(),
            connections: Connections::default(),
            members_file: loaded.log_dir.as_ref().map(|dir| dir.join(MEMBERS_FILE)),
            log: MessageLog::new(loaded.log_dir, settings.keys.log_keep_days),
            counts: Counts::default(),
            is_stopping: Arc::default(),
            order_ports: OrderPorts::new(loaded.nodes),
            scratch: loaded.scratch,
            key: loaded.key,
            origin: Instant::now(),
            settings,
        }
    }

    pub(crate) fn now(&self) -> Now {
        Now { mono: Nanos(self.origin.elapsed().as_nanos() as u64), utc: utc() }
    }

    pub(crate) fn is_stopping(&self) -> bool {
        self.is_stopping.load(Relaxed)
    }

    /// True once the gateway has the sessions' definitions and the instruments.
    pub(crate) fn is_ready(&self) -> bool {
        self.reference_data.version() > 0 && self.listing.is_complete() && !self.is_stopping()
    }

    /// True if the gateway has a key but the venue's authentication is off, so no node accepts it.
    pub(crate) fn has_unwanted_key(&self) -> bool {
        self.key.is_some() && !self.reference_data.requires_keys.load(Relaxed)
    }

    /// Adds what all sessions of this gateway have in common to a session's own settings.
    pub(crate) fn session_config(&self, own: Config) -> Config {
        Config {
            ignored_tags: self.settings.keys.ignored_tags.clone(),
            sends_cancelled_orders: self.settings.keys.send_cancelled_orders,
            scratch: self.scratch.clone().unwrap_or(own.scratch),
            ..own
        }
    }

    /// Gives a client the current order ports and fingerprints, and keeps it to the newest history
    /// that the admin APIs have shown.
    /// So it uses neither a former site's order port nor a rehearsal's.
    pub(crate) fn update_client(&self, client: &mut Client, seen: &mut SeenChanges) {
        self.order_ports.update(client, &mut seen.of_ports);
        let wants_plaintext = self.settings.keys.plaintext_to_nodes;
        self.reference_data.venue_tls.update(client, wants_plaintext, &mut seen.of_tls);
        client.require_history(self.seen.term().map(Term));
    }

    /// The client configuration for a binary session at the primary. It retries connecting forever.
    pub(crate) fn client_config(&self, session: SessionUuid) -> ClientConfig {
        let usual = ClientConfig::new(SocketAddr::from(([0, 0, 0, 0], 0)), session);
        ClientConfig {
            addrs: self.order_ports.addresses(),
            key: self.key.clone(),
            keepalive_ms: KEEPALIVE_MS,
            acknowledged_max: 1,
            give_up_after_ms: u32::MAX,
            ..usual
        }
    }
}

/// The changes that [`Gateway::update_client`] has given a client.
#[derive(Default)]
pub(crate) struct SeenChanges {
    of_ports: u64,
    of_tls: Option<u64>,
}

pub(crate) fn utc() -> Nanos {
    Nanos(SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_nanos() as u64)
}

/// Writes a line for the operator to standard error, without control characters.
pub(crate) fn event(text: std::fmt::Arguments<'_>) {
    let text = text.to_string().replace(char::is_control, "?");
    let line = format!("{:.3} {text}\n", gavel_text::utc_now());
    // A closed standard error must not end the sessions.
    let _ = std::io::stderr().write_all(line.as_bytes());
}

/// A lasting failure, which is reported when it begins or changes, and when it ends.
#[derive(Debug, Default)]
pub(crate) struct Trouble(Option<String>);

impl Trouble {
    pub(crate) fn begin(&mut self, what: String) {
        if self.0.as_ref() != Some(&what) {
            event(format_args!("{}", self.0.insert(what)));
        }
    }

    pub(crate) fn is_on(&self) -> bool {
        self.0.is_some()
    }

    pub(crate) fn end(&mut self, what: &str) {
        if self.0.take().is_some() {
            event(format_args!("{what}"));
        }
    }
}

/// Starts a thread that shares the gateway.
pub(crate) fn spawn(
    gateway: &Arc<Gateway>,
    name: &str,
    run: impl FnOnce(&Arc<Gateway>) + Send + 'static,
) -> std::io::Result<()> {
    let gateway = Arc::clone(gateway);
    std::thread::Builder::new().name(name.into()).spawn(move || run(&gateway)).map(drop)
}
