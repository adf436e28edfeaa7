//! Follows the cluster's members, and the IP addresses of their order ports.
//!
//! Invariants: no session waits for the name service. A name keeps its last addresses while its
//! look-ups fail.
//! Limits: names are looked up every [`LOOKUP_EVERY`], or every [`RETRY`] without a primary.
//! Not here: which of the addresses that a node names are trusted ([`gavel_api::failover_client`]).

use crate::gateway::{Gateway, Trouble, event, spawn};
use crate::passwords;
use gavel_api::failover_client::SURVEY_EVERY;
use gavel_api::lock;
use gavel_client::Client;
use std::fs::{self, File};
use std::io::{self, Write};
use std::net::{SocketAddr, ToSocketAddrs};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

const LOOKUP_EVERY: Duration = Duration::from_secs(10);
const RETRY: Duration = Duration::from_millis(500);

/// Order ports as HOST:PORT, each with its IP addresses.
pub(crate) type Resolved = Vec<(String, Vec<SocketAddr>)>;

/// The order ports of the setting `nodes`, and those that the cluster names.
pub(crate) struct OrderPorts {
    given: Vec<String>,
    resolved: Mutex<Resolved>,
    /// How often `resolved` has changed.
    version: AtomicU64,
    primary: Mutex<Option<SocketAddr>>,
}

impl OrderPorts {
    pub(crate) fn new(resolved: Resolved) -> Self {
        Self {
            given: resolved.iter().map(|(name, _)| name.clone()).collect(),
            resolved: Mutex::new(resolved),
            version: AtomicU64::default(),
            primary: Mutex::default(),
        }
    }

    /// Each address once, that of the last known primary first.
    pub(crate) fn addresses(&self) -> Vec<SocketAddr> {
        let mut all = Vec::from_iter(*lock(&self.primary));
        for address in lock(&self.resolved).iter().flat_map(|(_, found)| found) {
            if !all.contains(address) {
                all.push(*address);
            }
        }
        all
    }

    /// Makes new binary sessions try this node first.
    pub(crate) fn note_primary(&self, primary: Option<SocketAddr>) {
        *lock(&self.primary) = primary;
    }

    /// Gives a client the addresses, if they have changed since the version `seen`.
    pub(crate) fn update(&self, client: &mut Client, seen: &mut u64) {
        let version = self.version.load(SeqCst);
        if std::mem::replace(seen, version) != version {
            client.set_addresses(&self.addresses());
        }
    }

    /// Looks up the given names and those of the `members`.
    fn refresh(&self, members: &[String], resolve: impl Fn(&str) -> Option<Vec<SocketAddr>>) {
        let before = lock(&self.resolved).clone();
        let mut after = Resolved::new();
        let others = members.iter().filter(|name| !self.given.contains(name));
        for name in self.given.iter().chain(others) {
            let last = before.iter().find(|it| it.0 == *name).map(|it| &it.1);
            let found = resolve(name).or_else(|| last.cloned()).unwrap_or_default();
            let is_listed = after.iter().flat_map(|it| &it.1).any(|it| found.contains(it));
            if last.is_none() && !is_listed {
                event(format_args!(
                    "The gateway also uses the member at {name}. Add it to `nodes` and `admin` \
                     for the next start."
                ));
            }
            after.push((name.clone(), found));
        }
        if after != before {
            *lock(&self.resolved) = after;
            self.version.fetch_add(1, SeqCst);
        }
    }
}

/// Follows the members for as long as the process runs, and starts an exchange of password tickets
/// with each.
pub(crate) fn follow(gateway: &Arc<Gateway>) {
    let mut place = 0;
    let mut trouble = Trouble::default();
    let file = gateway.members_file.as_deref();
    let mut stored = file.and_then(|file| gavel_text::read(file).ok()).unwrap_or_default();
    loop {
        // If the system refuses a thread, the next round tries again.
        while place < gateway.nodes.count()
            && spawn(gateway, "fix-tickets", move |it| passwords::share(it, place)).is_ok()
        {
            place += 1;
        }
        gateway.nodes.survey();
        gateway.nodes.recall(&stored);
        if let Some((file, learned)) = file.zip(gateway.nodes.learned().filter(|it| *it != stored))
        {
            match store(file, &learned) {
                Ok(()) => stored = learned,
                Err(why) => trouble.begin(format!("{} cannot be written: {why}.", file.display())),
            }
        }
        std::thread::sleep(SURVEY_EVERY);
    }
}

/// Replaces a file as a whole. Several gateways may share its folder.
fn store(path: &Path, text: &str) -> io::Result<()> {
    let half = path.with_extension(format!("{}.tmp", std::process::id()));
    let mut file = File::create(&half)?;
    file.write_all(text.as_bytes())?;
    file.sync_all()?;
    fs::rename(half, path)
}

/// Keeps the order ports' addresses current for as long as the process runs.
pub(crate) fn look_up(gateway: &Arc<Gateway>) {
    let mut known = Vec::<String>::new();
    let mut since = Instant::now();
    loop {
        std::thread::sleep(RETRY);
        let members = gateway.nodes.order_addresses();
        let has_primary = gateway.listing.has_primary.load(SeqCst);
        if !has_primary || members != known || since.elapsed() >= LOOKUP_EVERY {
            gateway
                .order_ports
                .refresh(&members, |name| Some(name.to_socket_addrs().ok()?.collect()));
            known = members;
            since = Instant::now();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_may_resolve_late_move_or_fail_and_members_come_and_go() {
        let at = |host: u8| SocketAddr::from(([10, 0, 0, host], 9010));
        let ports = OrderPorts::new(vec![("pod:9010".into(), Vec::new())]);
        for host in [1, 2] {
            ports.refresh(&[], |_| Some(vec![at(host)]));
            assert_eq!(ports.addresses(), [at(host)]);
        }
        ports.refresh(&["new:9010".into()], |name| (name == "new:9010").then(|| vec![at(3)]));
        assert_eq!(ports.addresses(), [at(2), at(3)]);
        ports.refresh(&[], |_| None);
        assert_eq!(ports.addresses(), [at(2)]);
    }
}
