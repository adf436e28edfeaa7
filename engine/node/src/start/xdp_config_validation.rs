//! Checks the `[xdp]` section against the node's addresses and topology.

use super::path_expansion::Origin;
use gavel_config::{BusyPollSetting, ConfigError, Settings, Topology};
use gavel_io::xdp::{BusyPoll, Redirect};
use std::net::SocketAddr;

/// The interfaces and addresses whose traffic `[xdp]` sends through AF_XDP, checked against the
/// listen addresses and the topology. The XDP loader runs no agents, and so has no topology.
pub(crate) fn redirects(
    settings: &Settings,
    topology: Option<&Topology>,
    (file, text): (&str, &str),
) -> Result<Vec<Redirect>, ConfigError> {
    let refuse = |key: &str, what: &str, fix: &str| {
        Origin::key(&format!("xdp.{key}"), (file, text)).refuse(what, fix)
    };
    let specific = |key, address, source| match address {
        SocketAddr::V4(v4)
            if !v4.ip().is_unspecified() && !v4.ip().is_loopback() && v4.port() != 0 =>
        {
            Ok(Some(v4))
        }
        _ => {
            let fix = format!("Give {source} the interface's IPv4 address and a fixed port");
            Err(refuse(key, &format!("cannot serve {address}"), &fix))
        }
    };
    let beside_gateway = |key, agent| {
        let Some(topology) = topology else { return Ok(()) };
        let mut tiles = topology.tiles.iter().map(|tile| topology.agents_of(tile));
        if tiles.any(|agents| agents.contains(&"gateway") && agents.contains(&agent)) {
            return Ok(());
        }
        let what = format!("needs the agents gateway and {agent} on one tile");
        Err(refuse(key, &what, "Change node.topology, for example to \"appliance\""))
    };
    let busy_poll = |agent| match settings.transport.busy_poll {
        _ if !topology.is_some_and(|topology| topology.spins(agent)) => BusyPoll::Off,
        BusyPollSetting::Auto => BusyPoll::IfOneQueue,
        BusyPollSetting::Steered => BusyPoll::Steered,
        BusyPollSetting::Off => BusyPoll::Off,
    };
    let mut redirects = Vec::new();
    if let Some(interface) = settings.transport.orders_interface.clone() {
        beside_gateway("orders", "egress")?;
        let tcp = specific("orders", settings.listen, "orders.listen")?;
        redirects.push(Redirect { interface, tcp, udp: None, busy_poll: busy_poll("gateway") });
    }
    if let Some(interface) = settings.transport.peers_interface.clone() {
        let Some(cluster) = &settings.cluster else {
            return Err(refuse("peers", "is set on a node without a cluster", "Remove it"));
        };
        let listen = cluster.listen.or(cluster.own().address.ip()).ok_or_else(|| {
            let fix = "Give cluster.listen the interface's IPv4 address and a fixed port";
            refuse("peers", "cannot serve a host name", fix)
        })?;
        let udp = specific("peers", listen, "cluster.listen or this node in cluster.peers")?;
        match redirects.first_mut().filter(|orders| orders.interface == interface) {
            Some(both) => {
                // The replicator uses the gateway's device. Topology files that keep only the
                // sequencer beside the gateway are accepted too: the two threads then share a lock.
                beside_gateway("peers", "sequencer")
                    .or_else(|_| beside_gateway("peers", "replicator"))?;
                both.udp = udp;
            }
            None => {
                let busy_poll = busy_poll("replicator");
                redirects.push(Redirect { interface, tcp: None, udp, busy_poll });
            }
        }
    }
    Ok(redirects)
}
