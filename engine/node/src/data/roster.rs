//! The file `members`, and the thread that keeps it and the dialled addresses up to date.
//!
//! Inputs -> outputs: the replicator's roster -> the file (magic, roster, CRC-32C), addresses to
//! dial; at a start, the file or else `cluster.peers` -> the roster.
//! Invariants: the file is replaced atomically; a version is reported only when it is durable.
//! Limits: [`POLL`], [`RETRY`].
//! Not here: what a roster means (gavel-replication).

use super::network::OrderAddresses;
use crate::members::Member;
use crate::say;
use gavel_config::ClusterSettings;
use gavel_io::peers::{AddressBook, PeerNet};
use gavel_replication::{ROSTER_BYTES_MAX, Roster, RosterEnds, RosterEntry, RosterUpdate};
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::Path;
use std::thread;
use std::time::Duration;

const NAME: &str = "members";
const MAGIC: &[u8] = b"GAVELMB1";

/// The interval at which roster updates are polled.
const POLL: Duration = Duration::from_millis(10);
/// The pause before a failed update is retried.
const RETRY: Duration = Duration::from_secs(5);

/// The roster that a node starts with. A directory without a vote belongs to no cluster: a file
/// that an earlier cluster left there is removed.
pub(super) fn open(data: &Path, cluster: &ClusterSettings, voted: bool) -> Result<Roster, String> {
    let path = data.join(NAME);
    if !voted && path.exists() {
        fs::remove_file(&path).map_err(|error| format!("removing {}: {error}", path.display()))?;
    }
    let (roster, own) = (read(data, cluster)?, cluster.own());
    if let Some(entry) = roster.entry(own.id).filter(|it| it.stays() && it.address != own.address) {
        return Err(format!(
            "cluster.peers gives this node the address {}, and the cluster knows it at {} ({}). \
             Restore the address, or see \"Change addresses\" in docs/members.md",
            own.address,
            entry.address,
            path.display()
        ));
    }
    Ok(roster)
}

/// The stored roster, or that of the configuration if there is none.
pub(crate) fn read(data: &Path, cluster: &ClusterSettings) -> Result<Roster, String> {
    let path = data.join(NAME);
    match fs::read(&path) {
        Ok(bytes) => decode(&bytes).ok_or_else(|| {
            format!("{} is damaged: copy it from another member's data directory", path.display())
        }),
        Err(error) if error.kind() == ErrorKind::NotFound => {
            let peers = cluster.peers.iter();
            Ok(peers.map(|peer| RosterEntry::voter(peer.id, peer.address, peer.orders)).collect())
        }
        Err(error) => Err(format!("reading {}: {error}", path.display())),
    }
}

fn decode(bytes: &[u8]) -> Option<Roster> {
    let (body, checksum) = bytes.strip_prefix(MAGIC)?.split_last_chunk()?;
    Roster::decode(body).filter(|_| crc32c::crc32c(body) == u32::from_le_bytes(*checksum))
}

fn write(data: &Path, roster: &Roster) -> io::Result<()> {
    let mut buffer = [0; ROSTER_BYTES_MAX];
    let (body, partial) = (roster.encode(&mut buffer), data.join("members.tmp"));
    let mut file = File::create(&partial)?;
    file.write_all(&[MAGIC, body, &crc32c::crc32c(body).to_le_bytes()].concat())?;
    file.sync_all()?;
    fs::rename(&partial, data.join(NAME))?;
    File::open(data)?.sync_all()
}

/// Starts the thread. `stored` is the roster that the node started with.
pub(super) fn start(
    data: &Path,
    mut stored: Roster,
    mut ends: RosterEnds,
    peers: &PeerNet,
) -> io::Result<()> {
    let (data, book) = (data.to_owned(), peers.address_book());
    let mut orders = OrderAddresses::new(peers);
    let mut pending = None;
    let run = move || {
        loop {
            orders.refresh(&stored, &mut ends.resolved);
            thread::park_timeout(POLL);
            pending = std::iter::from_fn(|| ends.updates.pop()).last().or(pending);
            let Some(update) = pending.as_ref().filter(|_| ends.stored.has_room(1)) else {
                continue;
            };
            if let Err(error) = apply(&data, &stored, update, &book) {
                let path = data.join(NAME);
                say::event!(MembersUnsaved, "updating {}: {error}; trying again", path.display());
                thread::park_timeout(RETRY);
                continue;
            }
            (stored, pending) = (update.roster, None);
            ends.stored.push(stored.version);
        }
    };
    thread::Builder::new().name("gavel-members".into()).spawn(run).map(drop)
}

fn apply(data: &Path, old: &Roster, update: &RosterUpdate, book: &AddressBook) -> io::Result<()> {
    let RosterUpdate { roster, dialled } = update;
    book.update(|node| roster.entry(node).filter(|_| dialled.has(node)).map(|it| it.address))?;
    if roster.version != old.version {
        write(data, roster)?;
    }
    for entry in roster.entries().filter(|entry| old.entry(entry.node) != Some(entry)) {
        say::event!(MembersChanged, "members changed: {}", Member::from(entry));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_config::Settings;
    use gavel_types::NodeId;

    #[test]
    fn the_file_replaces_the_configured_peers_while_the_node_is_a_member() {
        let text = "[cluster]\nname = 'venue'\nnode = 1\n\
            peers = [{ id = 1, address = '10.0.0.1:9020', orders = '10.0.0.1:9010' }]\n";
        let parse = |text: &str| Settings::parse("my.toml", text).unwrap().cluster.unwrap();
        let (cluster, directory) = (parse(text), tempfile::tempdir().unwrap());
        let data = directory.path();
        let configured = open(data, &cluster, true).unwrap();
        let first = *configured.entry(NodeId(1)).unwrap();
        let grown: Roster = [first, RosterEntry { node: NodeId(2), ..first }].into_iter().collect();
        write(data, &grown).unwrap();
        assert_eq!(open(data, &cluster, true), Ok(grown));
        let moved = parse(&text.replace("9020", "9021"));
        assert!(open(data, &moved, true).unwrap_err().contains("knows it at 10.0.0.1:9020"));
        let mut bytes = fs::read(data.join(NAME)).unwrap();
        bytes[MAGIC.len()] ^= 1;
        fs::write(data.join(NAME), bytes).unwrap();
        assert!(open(data, &cluster, true).unwrap_err().contains("is damaged"));
        assert_eq!(open(data, &cluster, false), Ok(configured));
    }
}
