//! Hosts that QEMU emulates as servers: with a kernel of their own, an NVMe disk and an igb card of
//! eight queues. They need no KVM, and are far slower than real ones.

use super::{Boot, CACHE, Hosts, address, image, network, output};
use anyhow::{Result, ensure};
use std::ffi::OsString;
use std::fs;
use std::path::Path;
use std::process::Command;

const BOOT: &str = concat!(include_str!("prepare.sh"), include_str!("emulate.sh"));

/// The hardware of an emulated server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Hardware {
    /// Two NUMA nodes of four CPUs each. The card and the disk are on the second.
    TwoSockets,
    /// Two CPUs, so that several servers can run at once.
    Small,
}

impl Hardware {
    /// QEMU's arguments, for the host with this number.
    fn arguments(self, host: u8) -> String {
        let (processors, bus) = match self {
            Self::TwoSockets => (
                "-m 3G -smp 8,sockets=2,cores=4 \
                 -object memory-backend-ram,id=m0,size=1G -numa node,nodeid=0,cpus=0-3,memdev=m0 \
                 -object memory-backend-ram,id=m1,size=2G -numa node,nodeid=1,cpus=4-7,memdev=m1 \
                 -device pxb-pcie,id=near,bus_nr=128,numa_node=1,bus=pcie.0",
                "near",
            ),
            Self::Small => ("-m 1536M -smp 2", "pcie.0"),
        };
        format!(
            "{processors} \
             -device pcie-root-port,id=slot1,bus={bus},chassis=1 \
             -device pcie-root-port,id=slot2,bus={bus},chassis=2 \
             -device igb,netdev=card,bus=slot1,romfile=,mac=02:00:00:00:00:0{host} \
             -device nvme,serial=1,bus=slot2 \
             -device nvme-ns,drive=log,logical_block_size=4096,physical_block_size=4096"
        )
    }
}

impl Hosts {
    /// As [`Hosts::up`], for emulated servers with the kernel of a Debian suite.
    pub(crate) fn up_emulated(&self, count: u8, hardware: Hardware, suite: &str) -> Result<()> {
        let servers = (1..=count).map(|host| self.server(host, hardware, suite));
        self.boot(&servers.collect::<Result<Vec<_>>>()?)
    }

    /// How to boot the host with this number as an emulated server.
    pub(crate) fn server(&self, host: u8, hardware: Hardware, suite: &str) -> Result<Boot> {
        let is_plain = suite.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'-');
        ensure!(is_plain, "{suite:?} is no name of a Debian suite, such as bookworm-backports");
        let layers = image::server(Path::new(CACHE), suite)?;
        let words = format!("{} {} {}", address(host), self.name, hardware.arguments(host));
        let arguments = words.split(' ').map(OsString::from).collect();
        Ok(Boot { script: BOOT, layers, arguments, connect: network::add_tap })
    }

    /// Ends an emulated server at once, as the loss of its power does.
    pub(crate) fn cut_power(&self, host: u8) -> Result<()> {
        let process = fs::read_to_string(self.folder.join(format!("host{host}/qemu.pid")))?;
        output(Command::new("kill").args(["-KILL", process.trim()])).map(drop)
    }
}
