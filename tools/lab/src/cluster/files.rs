//! The files of a private cluster's folder: its key, its addresses, and each node's configuration.

use crate::node::Setup;
use anyhow::{Context, Result, bail};
use gavel_io::free_ports::free_address;
use std::fmt::Write;
use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

pub(super) fn config_of(dir: &Path, id: u8) -> PathBuf {
    dir.join(format!("node-{id}.toml"))
}

/// Makes the folder and the cluster's key unless they exist, and returns the key's path.
pub(crate) fn prepare(dir: &Path) -> Result<PathBuf> {
    fs::create_dir_all(dir).with_context(|| format!("{} cannot be made", dir.display()))?;
    let key = dir.join("cluster.key");
    if !key.exists() {
        gavel_io::ed25519_auth::make_cluster_key(&key).context("making the cluster's key")?;
    }
    Ok(key)
}

/// Writes a node's configuration, and returns how to start the node on its files in `dir`.
pub(crate) fn write_node(dir: &Path, id: u8, text: &str) -> Result<Setup> {
    let config = config_of(dir, id);
    let data = dir.join(format!("node-{id}"));
    fs::write(&config, text).with_context(|| format!("writing {}", config.display()))?;
    Ok(Setup { data: Some(data), config: Some(config), reuses_log: true, ..Setup::default() })
}

/// The peer and order addresses of the nodes in `dir`: those of the last run, or else free ports.
pub(crate) fn addresses(dir: &Path, nodes: u8) -> Result<Vec<(SocketAddr, SocketAddr)>> {
    let path = dir.join("addresses");
    if let Ok(text) = fs::read_to_string(&path) {
        let parse = |line: &str| {
            let (peers, orders) = line.split_once(' ')?;
            Some((peers.parse().ok()?, orders.parse().ok()?))
        };
        let known: Option<Vec<_>> = text.lines().map(parse).collect();
        let known = known.with_context(|| format!("{} holds no addresses", path.display()))?;
        if known.len() != usize::from(nodes) {
            bail!(
                "{1} holds a cluster of {0} nodes: start it with --nodes {0}, or name another \
                 directory",
                known.len(),
                dir.display()
            );
        }
        return Ok(known);
    }
    let pair = |_| Ok((free_address()?, free_address()?));
    let chosen: Vec<_> = (0..nodes).map(pair).collect::<Result<_>>()?;
    let text: String = chosen.iter().map(|(peers, orders)| format!("{peers} {orders}\n")).collect();
    fs::write(&path, text).with_context(|| format!("writing {}", path.display()))?;
    Ok(chosen)
}

/// The `[cluster]` section of one node.
pub(crate) fn section(
    id: u8,
    ack: &str,
    key: &Path,
    addresses: &[(SocketAddr, SocketAddr)],
) -> String {
    let mut text = format!(
        "[cluster]\nname = \"private\"\nnode = {id}\nkey = {:?}\nack = {ack:?}\npeers = [\n",
        key.display().to_string()
    );
    for (place, (peers, orders)) in addresses.iter().enumerate() {
        let _ = writeln!(
            text,
            "    {{ id = {}, address = \"{peers}\", orders = \"{orders}\" }},",
            place + 1
        );
    }
    text + "]\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cluster_in_one_folder_keeps_its_addresses_and_its_size() {
        let dir = tempfile::tempdir().unwrap();
        let first = addresses(dir.path(), 3).unwrap();
        let mut ports: Vec<_> = first.iter().flat_map(|(a, b)| [a.port(), b.port()]).collect();
        ports.sort_unstable();
        ports.dedup();
        assert_eq!(ports.len(), 6);
        assert_eq!(addresses(dir.path(), 3).unwrap(), first);
        assert!(addresses(dir.path(), 5).unwrap_err().to_string().contains("cluster of 3 nodes"));
        let settings = section(2, "held", &dir.path().join("a.key"), &first);
        let settings = gavel_config::Settings::parse("node-2.toml", &settings).unwrap();
        let cluster = settings.cluster.unwrap();
        assert_eq!(cluster.own().address.ip().zip(cluster.own().orders.ip()), Some(first[1]));
    }
}
