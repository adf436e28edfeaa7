//! Reads a host's cores, its isolated CPUs and the NUMA node of a network card.
//!
//! Inputs -> outputs: the host's /sys -> the facts from which the topology `appliance` is derived.
//! Invariants: a missing file in /sys is no error. By default a CPU counts as a core of its own, on
//! NUMA node 0.
//! Limits: a card is searched for through at most `LAYERS_MAX` layers of VLANs and bonds.
//! Not here: the derivation (gavel-config).
//! Source: Linux, Documentation/ABI: sysfs-devices-system-cpu, sysfs-bus-pci.

use crate::cpu_set::CpuSet;
use crate::files::Files;
use crate::placement::numa_node;
use gavel_config::{Core, Hardware, Settings};

const CPUS: &str = "/sys/devices/system/cpu";
/// Linux's limit on interfaces that lie on top of each other, such as a VLAN on a bond.
const LAYERS_MAX: usize = 8;

/// Reads the cores among the CPUs `usable`, and the NUMA node of the network card that the settings
/// name for AF_XDP: the card for orders, or else the card for peers.
#[must_use]
pub fn read(host: &impl Files, usable: &CpuSet, settings: &Settings) -> Hardware {
    let mut cores: Vec<Core> = Vec::new();
    let mut left = usable.clone();
    for cpu in usable.iter() {
        if !left.contains(cpu) {
            continue;
        }
        let threads = siblings(host, cpu);
        let cpus: CpuSet = threads.iter().filter(|it| left.contains(*it)).chain([cpu]).collect();
        left = left.without(&cpus);
        cores.push(Core {
            cpus: cpus.iter().collect(),
            numa_node: numa_node(host, cpu),
            cache: cache_sharers(host, cpu).iter().next().unwrap_or(0),
            capacity: number(host, &format!("{CPUS}/cpu{cpu}/cpu_capacity")).unwrap_or(0),
        });
    }
    let interfaces = [&settings.transport.orders_interface, &settings.transport.peers_interface];
    let card_node = interfaces.into_iter().flatten().find_map(|name| card_node(host, name));
    Hardware { cores, isolated: isolated(host).iter().collect(), card_node }
}

/// The CPUs that the kernel keeps out of its scheduling domains.
#[must_use]
pub fn isolated(host: &impl Files) -> CpuSet {
    list(host, &format!("{CPUS}/isolated"))
}

/// The hardware threads of a CPU's core, itself included.
pub(crate) fn siblings(host: &impl Files, cpu: usize) -> CpuSet {
    list(host, &format!("{CPUS}/cpu{cpu}/topology/thread_siblings_list"))
}

/// The CPUs that share a CPU's L3 cache, itself included.
pub(crate) fn cache_sharers(host: &impl Files, cpu: usize) -> CpuSet {
    list(host, &format!("{CPUS}/cpu{cpu}/cache/index3/shared_cpu_list"))
}

/// The NUMA node of the disk or card with this folder in /sys. An NVMe disk's node is stated by its
/// controller, and a virtio device's by the PCI function above it.
pub(crate) fn device_node(host: &impl Files, folder: &str) -> Option<usize> {
    let places = ["device/numa_node", "device/device/numa_node", "device/../numa_node"];
    places.iter().find_map(|place| number(host, &format!("{folder}/{place}")))
}

/// The NUMA node of an interface. For a VLAN or a bond it is that of the underlying card whose name
/// sorts first, not of the active one, so that a bond's failover moves no tile.
pub(crate) fn card_node(host: &impl Files, interface: &str) -> Option<usize> {
    let mut layer = vec![format!("/sys/class/net/{interface}")];
    for _ in 0..LAYERS_MAX {
        if let Some(node) = layer.iter().find_map(|folder| device_node(host, folder)) {
            return Some(node);
        }
        let lower = |link: String| Some(format!("/sys/class/net/{}", link.strip_prefix("lower_")?));
        layer = layer.iter().flat_map(|folder| host.names(folder)).filter_map(lower).collect();
    }
    None
}

/// The list of CPUs in a file; empty if there is none.
fn list(host: &impl Files, path: &str) -> CpuSet {
    let text = host.read(path).ok().flatten().unwrap_or_default();
    CpuSet::from_list(&text).unwrap_or_default()
}

/// The number in a file; None also for -1, which the kernel writes for an unknown NUMA node.
fn number(host: &impl Files, path: &str) -> Option<usize> {
    host.read(path).ok()??.trim().parse().ok()
}
