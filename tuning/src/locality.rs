//! Checks the tiles' CPUs for shared cores, separate caches and remote NUMA devices.
//!
//! Inputs -> outputs: the tiles' CPUs, the host's caches, cores and nodes -> remarks for an
//! operator.
//! Not here: changing it. The topology says where tiles run.

use crate::cpu_set::CpuSet;
use crate::files::Files;
use crate::hardware::{cache_sharers, device_node, siblings};
use crate::placement::{Placement, numa_node};

/// Warnings about shared cores, separate L3 caches and remote devices. Empty if no tile is pinned.
#[must_use]
pub fn remarks(host: &impl Files, cpus: &Placement) -> Vec<String> {
    let mut remarks = Vec::new();
    let Some((first, _)) = cpus.tiles.first() else { return remarks };
    let pinned: CpuSet = cpus.tiles.iter().map(|(cpu, _)| *cpu).collect();
    let reserved = cpus.isolated.without(&pinned);
    for (cpu, tile) in &cpus.tiles {
        let others = siblings(host, *cpu).without(&reserved).without(&[*cpu].into_iter().collect());
        if !others.is_empty() {
            remarks.push(format!(
                "{tile} on CPU {cpu} shares its core with CPU {others}: leave that one without work, or \
                 switch it off (explain cpu.smt)"
            ));
        }
    }
    let cache = cache_sharers(host, *first);
    let far = pinned.without(&cache);
    if !cache.is_empty() && !far.is_empty() {
        remarks.push(format!(
            "CPU {far} has another L3 cache than CPU {first}: each message between such tiles takes \
             longer. CPUs with one cache: {cache}"
        ));
    }
    let home = numa_node(host, *first);
    for (folder, kind) in [("/sys/class/net", "network card"), ("/sys/block", "disk")] {
        for name in host.names(folder) {
            let node = device_node(host, &format!("{folder}/{name}"));
            if let Some(node) = node.filter(|node| *node != home) {
                remarks.push(format!(
                    "the {kind} {name} is attached to NUMA node {node}, and the tiles run on node \
                     {home}: if Gavel uses it, choose CPUs of node {node}"
                ));
            }
        }
    }
    remarks
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::Rooted;
    use std::fs;

    #[test]
    fn neighbours_that_disturb_and_devices_that_are_far_are_named() {
        let folder = tempfile::tempdir().unwrap();
        let host = Rooted::new(folder.path());
        let put = |path: &str, text: &str| {
            fs::create_dir_all(host.place(path).parent().unwrap()).unwrap();
            fs::write(host.place(path), text).unwrap();
        };
        let mut cpus = Placement {
            topology: "t".to_owned(),
            isolated: [2, 3].into_iter().collect(),
            housekeeping: [0, 1].into_iter().collect(),
            partition: CpuSet::default(),
            nearby: [0, 1].into_iter().collect(),
            polled_cards: Vec::new(),
            tiles: vec![(2, "gateway".to_owned()), (3, "journal".to_owned())],
        };
        assert!(remarks(&host, &cpus).is_empty(), "what the host does not say is no remark");
        put("/sys/devices/system/cpu/cpu2/topology/thread_siblings_list", "0,2\n");
        put("/sys/devices/system/cpu/cpu3/topology/thread_siblings_list", "3\n");
        put("/sys/devices/system/cpu/cpu2/cache/index3/shared_cpu_list", "0-2\n");
        put("/sys/class/net/eth0/device/numa_node", "1\n");
        put("/sys/class/net/eth1/device/numa_node", "-1\n");
        put("/sys/block/nvme0n1/device/device/numa_node", "0\n");
        let said = remarks(&host, &cpus);
        let begins =
            ["gateway on CPU 2 shares its core with CPU 0", "CPU 3 has another L3", "the net"];
        assert_eq!(said.len(), begins.len(), "{said:#?}");
        assert!(said.iter().zip(begins).all(|(said, begin)| said.starts_with(begin)), "{said:#?}");
        cpus.tiles.clear();
        assert!(remarks(&host, &cpus).is_empty());
    }
}
