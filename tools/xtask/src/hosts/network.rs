//! The hosts' network: a namespace for the bridge and the controller, and one for each container.

use super::{HOSTS_MAX, output};
use anyhow::Result;
use std::net::Ipv4Addr;
use std::path::Path;
use std::process::Command;

/// A host's address, from the range reserved for documentation (RFC 5737). 0 is the controller.
pub(crate) fn address(host: u8) -> Ipv4Addr {
    Ipv4Addr::new(192, 0, 2, 10 + host)
}

pub(super) fn namespace(group: &str, host: u8) -> String {
    format!("{group}.{host}")
}

/// Makes the controller's namespace, with the bridge.
pub(super) fn create(group: &str) -> Result<()> {
    ip(&format!("netns add {group}"))?;
    ip(&format!("-n {group} link set lo up"))?;
    // Without an address of its own, a bridge takes that of a port, and changes it with them.
    ip(&format!("-n {group} link add br0 up address 02:00:00:00:01:00 type bridge"))?;
    ip(&format!("-n {group} address add {}/24 dev br0", address(0)))
}

/// Makes a container's namespace, and links it to the bridge.
pub(super) fn add_namespace(group: &str, host: u8) -> Result<()> {
    let inside = namespace(group, host);
    ip(&format!("netns add {inside}"))?;
    ip(&format!("-n {group} link add host{host} type veth peer name eth0 netns {inside}"))?;
    ip(&format!("-n {group} link set host{host} master br0 up"))?;
    ip(&format!("-n {inside} address add {}/24 dev eth0", address(host)))?;
    ip(&format!("-n {inside} link set lo up"))?;
    ip(&format!("-n {inside} link set eth0 up"))
}

/// Makes the port of the bridge for an emulated server's card.
pub(super) fn add_tap(group: &str, host: u8) -> Result<()> {
    ip(&format!("-n {group} tuntap add host{host} mode tap"))?;
    ip(&format!("-n {group} link set host{host} master br0 up"))
}

pub(super) fn remove(group: &str) -> Result<()> {
    let names = (1..=HOSTS_MAX).map(|host| namespace(group, host)).chain([group.to_owned()]);
    let mut existing = names.filter(|name| Path::new("/run/netns").join(name).exists());
    existing.try_for_each(|name| ip(&format!("netns delete {name}")))
}

fn ip(words: &str) -> Result<()> {
    output(Command::new("ip").args(words.split(' '))).map(drop)
}
