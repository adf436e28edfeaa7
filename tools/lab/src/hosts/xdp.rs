//! AF_XDP on a private host: its loader, and a node without the loader's capabilities.

use super::{Hosts, Net};
use crate::xdp_loader::PrivateLoader;
use anyhow::Result;
use gavel_config::Settings;
use std::ffi::OsString;
use std::fs;
use std::path::Path;

const UNPRIVILEGED: [&str; 3] =
    ["setpriv", "--inh-caps=-all", "--bounding-set=-net_admin,-net_raw,-bpf,-sys_admin"];

impl Hosts {
    /// Returns the command prefix of a host's node. With AF_XDP it also adds `[xdp]` to the node's
    /// configuration file and starts the loader.
    ///
    /// # Errors
    /// If the loader does not start; its message is on standard error.
    pub fn prepare_node(
        &mut self,
        host: u8,
        binary: &Path,
        config: &Path,
    ) -> Result<Vec<OsString>> {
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
