//! The private node of a race, with its network and its FIX gateway.
//!
//! Invariants: if there are several CPUs, node and gateway stay off the sender's. There they would
//! preempt it, and handle the first order of a race before the second is sent.

use super::{RaceArgs, Transport};
use crate::cluster::{ClusterSetup, PrivateCluster};
use crate::hosts::{self, Hosts};
use anyhow::{Result, anyhow, bail, ensure};
use gavel_api::model::Bypass;
use gavel_io::cpu;
use gavel_lab::gateways::PrivateGateways;
use gavel_lab::node::own_binary;
use gavel_node::events::{Kind, flight_recorder};
use std::net::SocketAddr;

/// The number of the node's host, under AF_XDP.
const HOST: u8 = 1;

pub(super) struct PrivateVenue {
    gateways: PrivateGateways,
    node: PrivateCluster,
    uses_xdp: bool,
    queues: usize,
    _config: tempfile::NamedTempFile,
}

impl PrivateVenue {
    /// Under AF_XDP this first runs the command line again in a network namespace.
    pub(super) fn start(args: &RaceArgs, sender_cpu: usize) -> Result<Self> {
        let uses_xdp = args.transport == Some(Transport::Xdp);
        let hosts = uses_xdp.then(|| xdp_host(args.queues, sender_cpu)).transpose()?;
        let mut other_cpus = cpu::allowed_cpus();
        other_cpus.retain(|it| *it != sender_cpu);
        if !other_cpus.is_empty() {
            // Child processes inherit the CPUs of this thread.
            cpu::confine_current(&other_cpus)?;
        }
        let receive = if args.transport == Some(Transport::IoUring) { "io_uring" } else { "epoll" };
        let file = gavel_lab::config::temporary(&format!("[orders]\nreceive = {receive:?}\n"))?;
        let config = Some(file.path().into());
        let setup = ClusterSetup { nodes: 1, ack: "quorum".into(), dir: None, config };
        let binary = own_binary()?;
        let node = PrivateCluster::start_venue(&binary, &setup, hosts, "")?;
        let gateways = match args.fix {
            true => PrivateGateways::start(&binary, &node, None)?,
            false => PrivateGateways::default(),
        };
        let venue = Self { gateways, node, uses_xdp, queues: args.queues.into(), _config: file };
        venue.check_transport()?;
        Ok(venue)
    }

    /// The node's order address.
    pub(super) fn addr(&self) -> SocketAddr {
        self.node.addrs()[0]
    }

    /// Where FIX sessions log on; `None` without `--fix`.
    pub(super) fn gateway(&self) -> Option<SocketAddr> {
        self.gateways.0.first().map(|it| it.fix)
    }

    /// The frames that each receive queue has passed to the node; empty if there is only one.
    pub(super) fn queue_frames(&self) -> Result<Vec<u64>> {
        if self.queues == 1 {
            return Ok(Vec::new());
        }
        let frames = self.node.host(self.addr())?.0.redirected_frames(HOST)?;
        ensure!(frames.len() == self.queues, "the veth pair has {} receive queues", frames.len());
        Ok(frames)
    }

    /// Fails if the node serves a session by another transport than the one asked for, or has lost
    /// frames.
    pub(super) fn check_transport(&self) -> Result<()> {
        let events = flight_recorder::read(self.node.dir())?.events;
        if let Some(event) = events.iter().find(|it| it.id == Kind::TransportFallback.id()) {
            bail!("the node fell back to another transport: {}", event.message);
        }
        if !self.uses_xdp {
            return Ok(());
        }
        let bypass: Bypass = self.node.with_admin(self.addr(), |admin| {
            let status = admin.send("GET /admin/status", &[], "").map_err(|why| anyhow!(why))?;
            Ok(serde_json::from_value(status.json()?["bypass"][0].clone())?)
        })?;
        let serves_all = bypass.orders.is_some_and(|it| it.kernel_connections == 0);
        ensure!(serves_all, "the node fell back to the kernel's TCP for some sessions");
        let dropped = bypass.dropped_frames;
        ensure!(
            dropped == 0,
            "AF_XDP dropped {dropped} frames, whose orders came late: lower --busy"
        );
        Ok(())
    }
}

fn xdp_host(queues: u8, sender_cpu: usize) -> Result<Hosts> {
    hosts::move_in()?;
    let mut hosts = Hosts::with_queues(1, queues)?;
    hosts.uses_xdp = true;
    hosts.steer_replies(HOST, sender_cpu)?;
    Ok(hosts)
}
