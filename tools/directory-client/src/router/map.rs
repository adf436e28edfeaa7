//! The thread that keeps a router's copy of the symbol-to-cluster map current.

use crate::symbols::{CLUSTERS_PREFIX, SYMBOLS_PREFIX, entry, parse};
use crate::{ClientError, Config, Directory, Result};
use gavel_directory::etcd::{RangeRequest, WatchCreate};
use gavel_types::SymbolId;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::mpsc::{Receiver, sync_channel};
use std::time::Duration;

/// The map is also read at this interval without an event, which lets the thread notice a dropped
/// router.
const REFRESH: Duration = Duration::from_secs(5);
const RETRY: Duration = Duration::from_millis(100);
/// Most versions of the map that may be queued for the router.
const VERSIONS_MAX: usize = 64;

pub(super) struct Map {
    pub(super) symbols: BTreeMap<SymbolId, String>,
    pub(super) clusters: BTreeMap<String, Vec<SocketAddr>>,
}

/// Returns the current map of these symbols, and a channel of its later versions.
pub(super) fn follow(config: Config, wanted: Vec<SymbolId>) -> Result<(Map, Receiver<Map>)> {
    let first = read(&mut Directory::new(config.clone()), &wanted)?;
    let (sender, receiver) = sync_channel(VERSIONS_MAX);
    let watch = move || loop {
        let mut directory = Directory::new(config.clone());
        let mut is_watching = [SYMBOLS_PREFIX, CLUSTERS_PREFIX]
            .iter()
            .all(|it| directory.watch(WatchCreate::prefix(it)).is_ok());
        while is_watching && let Ok(map) = read(&mut directory, &wanted) {
            if sender.send(map).is_err() {
                return;
            }
            is_watching = directory.next_events(REFRESH).is_none_or(|it| !it.canceled);
        }
        // Send an empty map, which changes no route, to find out whether the router was dropped.
        if sender.send(Map { symbols: BTreeMap::new(), clusters: BTreeMap::new() }).is_err() {
            return;
        }
        std::thread::park_timeout(RETRY);
    };
    let thread = std::thread::Builder::new().name("gavel-router".into()).spawn(watch);
    thread.map_err(|error| ClientError::Invalid(format!("no thread for the watch: {error}")))?;
    Ok((first, receiver))
}

fn read(directory: &mut Directory, wanted: &[SymbolId]) -> Result<Map> {
    // A stray key must not stop the routing of other symbols, or to other clusters.
    let found = directory.range(RangeRequest::prefix(SYMBOLS_PREFIX))?;
    let mut all: BTreeMap<_, _> = found.kvs.iter().filter_map(|kv| entry(kv).ok()).collect();
    let symbols: BTreeMap<_, _> = wanted.iter().filter_map(|it| all.remove_entry(it)).collect();
    let mut clusters = BTreeMap::<String, Vec<SocketAddr>>::new();
    for kv in directory.range(RangeRequest::prefix(CLUSTERS_PREFIX))?.kvs {
        let key = String::from_utf8_lossy(&kv.key[CLUSTERS_PREFIX.len()..]);
        if let (Some((name, _)), Ok(addr)) =
            (key.split_once('/'), parse(&kv, &kv.value, "an address"))
        {
            clusters.entry(name.into()).or_default().push(addr);
        }
    }
    Ok(Map { symbols, clusters })
}
