//! AF_XDP on a private host: its loader, and a node without the loader's capabilities.

use super::{Hosts, Net};
use crate::xdp_loader::PrivateLoader;
use anyhow::Result;
use gavel_config::Settings;
use std::ffi::OsString;
use std::fs;
use std::path::Path;
use std::process::Command;

const UNPRIVILEGED: [&str; 3] =
    ["setpriv", "--inh-caps=-all", "--bounding-set=-net_admin,-net_raw,-bpf,-sys_admin"];

impl Hosts {
    /// Returns the command prefix of a host's node, and has its configuration file let in clients
    /// without a key. With AF_XDP it also adds `[xdp]` to that file, and starts the loader.
    ///
    /// # Errors
    /// If the loader does not start; its message is on standard error.
    pub fn prepare_node(
        &mut self,
        host: u8,
        binary: &Path,
        config: &Path,
    ) -> Result<Vec<OsString>> {
        waive_guards(binary, config)?;
        let mut entrance = self.entrance(host);
        if !self.uses_xdp {
            return Ok(entrance);
        }
        let text = fs::read_to_string(config)?;
        let is_member = Settings::parse(&config.display().to_string(), &text)?.cluster.is_some();
        let orders = Net::Orders.name();
        let peers = if is_member { Net::Peers.name() } else { "" };
        // The path of a socket has 107 bytes at most, so it is not beside the configuration.
        let folder = tempfile::tempdir()?;
        let socket = folder.path().join("socket");
        let keys = format!("orders = {orders:?}\npeers = {peers:?}\nloader = {socket:?}");
        fs::write(config, format!("{text}\n[xdp]\nrequired = true\n{keys}\n"))?;
        let listen = self.addresses()[usize::from(host) - 1].1;
        self.loaders.push((PrivateLoader::start(&entrance, binary, config, listen)?, folder));
        entrance.extend(UNPRIVILEGED.map(OsString::from));
        Ok(entrance)
    }
}

/// Lets a node beyond loopback run as it does on loopback: without keys, on tmpfs, and without an
/// archive unless one is named. A release that is measured beside this build may do so unasked.
fn waive_guards(binary: &Path, config: &Path) -> Result<()> {
    let line = crate::program::node_line(binary, &["--print-config".into()])?;
    let defaults = Command::new(&line[0]).args(&line[1..]).output()?.stdout;
    let defaults: toml::Table = str::from_utf8(&defaults)?.parse()?;
    if defaults.get("orders").is_some_and(|orders| orders.get("open").is_some()) {
        let mut table = gavel_text::read(config)?.parse()?;
        crate::config::waive_guards(&mut table)?;
        fs::write(config, table.to_string())?;
    }
    Ok(())
}
