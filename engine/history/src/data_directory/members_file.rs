//! The file `members`: a magic number, the roster (the cluster's members, with their roles and
//! addresses), and a CRC-32C.
//!
//! Inputs -> outputs: the file, or else `cluster.peers` -> the roster that a member starts with.
//! Invariants: the file is replaced atomically.
//! Not here: what a roster means (gavel-replication).

use super::{SWITCH_SITE, remove_marker};
use gavel_config::ClusterSettings;
use gavel_io::atomic_file::{Care, replace};
use gavel_replication::{ROSTER_BYTES_MAX, Roster, RosterEntry};
use std::fs::{self};
use std::io::{self, ErrorKind};
use std::path::Path;

pub const NAME: &str = "members";
const MAGIC: &[u8] = b"GAVELMB1";

/// The roster that a node starts with. Unless the node has joined a cluster, a `members` file is
/// removed: an earlier cluster left it, or a stray member of one sent it.
pub fn open(data: &Path, cluster: &ClusterSettings, has_joined: bool) -> Result<Roster, String> {
    let path = data.join(NAME);
    if !has_joined && path.exists() {
        fs::remove_file(&path).map_err(|error| format!("removing {}: {error}", path.display()))?;
    }
    let roster = read(data, cluster)?;
    let own = cluster.own();
    if let Some(entry) = roster.entry(own.id).filter(|it| it.stays() && it.address != own.address) {
        return Err(format!(
            "cluster.peers gives this node the address {}, and the cluster knows it at {} ({}). \
             Restore the address, or see \"Change addresses\" in docs/operating/cluster.md",
            own.address,
            entry.address,
            path.display()
        ));
    }
    Ok(roster)
}

/// The stored roster, or that of the configuration if there is none.
pub fn read(data: &Path, cluster: &ClusterSettings) -> Result<Roster, String> {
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

pub fn write(data: &Path, roster: &Roster) -> io::Result<()> {
    let mut buffer = [0; ROSTER_BYTES_MAX];
    let body = roster.encode(&mut buffer);
    let bytes = [MAGIC, body, &crc32c::crc32c(body).to_le_bytes()].concat();
    replace(&data.join(NAME), &bytes, Care::Durable)?;
    let has_others = roster.entries().filter(|entry| entry.stays()).count() > 1;
    if has_others { remove_marker(data, SWITCH_SITE) } else { Ok(()) }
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
        let cluster = parse(text);
        let directory = tempfile::tempdir().unwrap();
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
