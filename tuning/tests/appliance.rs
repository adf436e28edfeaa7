//! The topology `appliance` on mock hosts: what a node runs there, and what gavel-tune isolates.

#![expect(clippy::unwrap_used, reason = "in a test, an unwrap that fails is a finding")]

use gavel_config::{Appliance, Host, Settings, TileCpu, Topology};
use gavel_tuning::cpu_set::CpuSet;
use gavel_tuning::files::Rooted;
use gavel_tuning::placement::{self, Placement};
use gavel_tuning::{hardware, locality};
use std::fs;

const SINGLE: &str = "[node]\ntopology = 'appliance'\n[xdp]\norders = 'eth0'\n";
const CLUSTER: &str = "[cluster]\nname = 'c'\nnode = 1\nkey = 'key'\npeers = [\n\
    { id = 1, address = '192.0.2.1:9020', orders = '192.0.2.1:9010' },\n\
    { id = 2, address = '192.0.2.2:9020', orders = '192.0.2.2:9010' },\n\
    { id = 3, address = '192.0.2.3:9020', orders = '192.0.2.3:9010' }]\n";

/// How the kernel numbers the hardware threads of core N among C cores.
#[derive(Clone, Copy, Debug)]
enum Smt {
    Off,
    /// N and N + C, as on most physical hosts.
    Apart,
    /// 2N and 2N + 1, as in most virtual machines.
    Adjacent,
}

/// A host's /sys in a folder. Its node is a cluster member with orders on eth0 and peers on eth1.
struct MockHost {
    _folder: tempfile::TempDir,
    files: Rooted,
}

impl MockHost {
    fn new(cores: usize, smt: Smt, numa_nodes: usize) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let host = Self { files: Rooted::new(folder.path()), _folder: folder };
        let mut online = Vec::new();
        for core in 0..cores {
            let cpus = match smt {
                Smt::Off => vec![core],
                Smt::Apart => vec![core, core + cores],
                Smt::Adjacent => vec![2 * core, 2 * core + 1],
            };
            let siblings: CpuSet = cpus.iter().copied().collect();
            for cpu in &cpus {
                host.cpu(&format!("cpu{cpu}/topology/thread_siblings_list"), &siblings.to_string());
                host.cpu(&format!("cpu{cpu}/node{}", core * numa_nodes / cores), "");
            }
            online.extend(cpus);
        }
        host.cpu("online", &online.into_iter().collect::<CpuSet>().to_string());
        host.cpu("isolated", "");
        host.put("/gavel.toml", &format!("{SINGLE}peers = 'eth1'\n{CLUSTER}"));
        host
    }

    fn put(&self, path: &str, text: &str) {
        let place = self.files.place(path);
        fs::create_dir_all(place.parent().unwrap()).unwrap();
        fs::write(place, format!("{text}\n")).unwrap();
    }

    fn cpu(&self, path: &str, text: &str) {
        self.put(&format!("/sys/devices/system/cpu/{path}"), text);
    }

    fn net(&self, path: &str, text: &str) {
        self.put(&format!("/sys/class/net/{path}"), text);
    }

    /// The topology that a node derives if it may use these CPUs, or its refusal.
    fn topology_within(&self, usable: &CpuSet) -> Result<Topology, String> {
        let text = fs::read_to_string(self.files.place("/gavel.toml")).unwrap();
        let settings = Settings::parse("gavel.toml", &text).unwrap();
        let appliance = Appliance::named(&settings.topology, &settings).unwrap();
        let hardware = hardware::read(&self.files, usable, &settings);
        appliance.on(&hardware).map_err(|unfit| format!("{}. {}", unfit.what, unfit.fix))
    }

    fn topology(&self) -> Result<Topology, String> {
        self.topology_within(&placement::online(&self.files).unwrap())
    }

    /// The CPUs of the tiles, the reserved CPUs and those for housekeeping.
    fn cpus(&self) -> String {
        let topology = self.topology().unwrap();
        let lists = [topology.pinned().collect(), topology.reserved, topology.housekeeping];
        lists.map(|cpus| cpus.into_iter().collect::<CpuSet>().to_string()).join(" | ")
    }

    fn agents(&self) -> String {
        let tiles = self.topology().unwrap().tiles;
        tiles.iter().map(|tile| tile.agents.join(" ")).collect::<Vec<_>>().join(" | ")
    }

    /// How gavel-tune divides the CPUs.
    fn placement(&self) -> anyhow::Result<Placement> {
        Placement::of(&self.files, Some(&self.files.place("/gavel.toml")), None)
    }

    /// Boots with the CPUs isolated that gavel-tune asks for.
    fn tune_and_reboot(&self) {
        self.cpu("isolated", &self.placement().unwrap().isolated.to_string());
    }
}

#[test]
fn tiles_take_whole_cores_on_the_numa_node_of_the_card() {
    // (cores, SMT, NUMA nodes, the card's node, tiles | reserved | housekeeping)
    let hosts = [
        (4, Smt::Off, 1, "0", "2-3 |  | 0-1"),
        (4, Smt::Apart, 1, "0", "2-3 | 6-7 | 0-1,4-5"),
        (4, Smt::Adjacent, 1, "-1", "4,6 | 5,7 | 0-3"),
        (4, Smt::Off, 2, "1", "2-3 |  | 0-1"),
        (8, Smt::Off, 1, "-1", "5-7 |  | 0-4"),
        (8, Smt::Apart, 1, "0", "5-7 | 13-15 | 0-4,8-12"),
        (8, Smt::Off, 2, "0", "2-3 |  | 0-1"),
        (8, Smt::Adjacent, 2, "1", "12,14 | 13,15 | 8-11"),
        (16, Smt::Off, 1, "0", "13-15 |  | 0-12"),
        (16, Smt::Apart, 1, "0", "13-15 | 29-31 | 0-12,16-28"),
        (16, Smt::Off, 2, "0", "5-7 |  | 0-4"),
        (16, Smt::Apart, 2, "1", "13-15 | 29-31 | 8-12,24-28"),
        (16, Smt::Off, 2, "-1", "5-7 |  | 0-4"),
        // The card's NUMA node has no CPUs.
        (16, Smt::Off, 2, "2", "5-7 |  | 0-4"),
    ];
    for (cores, smt, numa_nodes, card_node, expected) in hosts {
        let host = MockHost::new(cores, smt, numa_nodes);
        host.net("eth0/device/numa_node", card_node);
        let case = format!("{cores} cores, {smt:?}, {numa_nodes} nodes, card on {card_node}");
        assert_eq!(host.cpus(), expected, "{case}");
        let topology = host.topology().unwrap();
        let placement = host.placement().unwrap();
        assert_eq!(placement.isolated, topology.isolated().collect(), "{case}");
        let remarks = locality::remarks(&host.files, &placement);
        assert_eq!(remarks.len(), usize::from(card_node == "2"), "{case}: {remarks:?}");

        let allowed_cpus = (0..32).collect();
        let any = Host { allowed_cpus, numa_nodes: vec![0; 32], fifo: false };
        assert_eq!(Topology::parse("printed", &topology.to_string(), &any).unwrap(), topology);

        host.tune_and_reboot();
        assert_eq!(host.topology().unwrap(), topology, "a reboot moves no tile: {case}");
        assert_eq!(host.placement().unwrap(), placement, "nor asks for another: {case}");
    }
}

#[test]
fn the_way_from_packet_to_packet_stays_on_one_tile_however_many_cores_there_are() {
    let whole = "gateway sequencer replicator egress | journal | executor";
    let member = ["gateway sequencer replicator egress | journal executor", whole, whole];
    let whole = "gateway sequencer egress | journal | executor";
    let single = ["gateway sequencer egress | journal executor", whole, whole];
    let configurations = [
        (format!("{SINGLE}peers = 'eth1'\n{CLUSTER}"), member),
        (format!("{SINGLE}peers = 'eth0'\n{CLUSTER}"), member),
        (SINGLE.to_owned(), single),
    ];
    let two_cores = MockHost::new(2, Smt::Off, 1);
    for (text, expected) in configurations {
        for (cores, expected) in [4, 8, 16].into_iter().zip(expected) {
            let host = MockHost::new(cores, Smt::Off, 1);
            host.put("/gavel.toml", &text);
            assert_eq!(host.agents(), expected, "{cores} cores: {text}");
            let trial = text.replace("appliance", &format!("appliance-trial-{cores}"));
            two_cores.put("/gavel.toml", &trial);
            assert_eq!(two_cores.agents(), expected, "a trial has the same tiles");
            assert_eq!(two_cores.cpus(), "1 |  | 0");
        }
    }
}

#[test]
fn the_feed_gets_a_tile_once_the_executor_has_one() {
    let whole = "gateway sequencer egress | journal | executor";
    for (cores, feed) in [(6, ""), (8, " | feed")] {
        let host = MockHost::new(cores, Smt::Off, 1);
        host.put("/gavel.toml", &format!("{SINGLE}[feed]\nenabled = true"));
        assert_eq!(host.agents(), format!("{whole}{feed}"));
        let topology = host.topology().unwrap();
        host.tune_and_reboot();
        assert_eq!(host.topology().unwrap(), topology, "a reboot moves no tile");
    }
}

#[test]
fn cpus_that_an_operator_isolated_are_used_and_stay_isolated() {
    let host = MockHost::new(16, Smt::Off, 2);
    host.net("eth0/device/numa_node", "0");
    host.cpu("isolated", "1-3,9-15");
    assert_eq!(host.cpus(), "1-3 | 9-15 | 0,4-7");
    assert_eq!(host.agents(), "gateway sequencer replicator egress | journal | executor");
    assert_eq!(host.placement().unwrap().isolated.to_string(), "1-3,9-15");
    host.net("eth0/device/numa_node", "-1");
    host.cpu("isolated", "1-2,9-15");
    assert_eq!(host.cpus(), "13-15 | 1-2,9-12 | 8", "without a card's node, the most cores win");
}

#[test]
fn too_few_isolated_cores_are_refused_with_a_cure_that_works() {
    // (cores, SMT, NUMA nodes, isolated CPUs, part of the refusal, the CPUs it says to isolate)
    let hosts = [
        (4, Smt::Off, 1, "3", "(3) make 1", "2,3"),
        (4, Smt::Apart, 1, "2-3", "(2,3) make 0", "2,3,6,7"),
        (8, Smt::Adjacent, 1, "14-15", "(14,15) make 1", "10,11,12,13,14,15"),
        (16, Smt::Off, 2, "12-15", "(12,13,14,15) make 0", "5,6,7"),
    ];
    for (cores, smt, numa_nodes, isolated, found, remedy) in hosts {
        let host = MockHost::new(cores, smt, numa_nodes);
        host.net("eth0/device/numa_node", "0");
        host.cpu("isolated", isolated);
        let refusal = host.topology().unwrap_err();
        let remedy_word = format!("isolcpus=managed_irq,domain,{remedy} ");
        for part in ["2 isolated cores on the network card's NUMA node 0", found, &remedy_word] {
            assert!(refusal.contains(part), "{part:?} is not in: {refusal}");
        }
        assert_eq!(Some(host.placement().unwrap().isolated), CpuSet::from_list(remedy));
        host.tune_and_reboot();
        assert!(host.topology().is_ok());
    }
}

#[test]
fn a_host_with_too_few_cores_is_refused_by_the_node_and_by_gavel_tune() {
    for (cores, smt, numa_nodes) in [(1, Smt::Off, 1), (2, Smt::Adjacent, 1), (4, Smt::Off, 2)] {
        let host = MockHost::new(cores, smt, numa_nodes);
        host.net("eth0/device/numa_node", "0");
        for refusal in [host.topology().unwrap_err(), host.placement().unwrap_err().to_string()] {
            assert!(refusal.contains("needs 2 cores") && refusal.contains("\"two-cores\""));
        }
    }
}

#[test]
fn the_card_is_found_below_a_vlan_on_a_bond_and_above_a_virtio_device() {
    let host = MockHost::new(8, Smt::Off, 2);
    host.net("eth0/lower_bond0", "");
    host.net("bond0/lower_enp1", "");
    host.net("bond0/lower_enp2", "");
    host.net("enp1/device/numa_node", "1");
    host.net("enp2/device/numa_node", "0");
    host.net("eth1/device/numa_node", "0");
    assert_eq!(host.cpus(), "6-7 |  | 4-5");

    let host = MockHost::new(8, Smt::Off, 2);
    host.put("/sys/devices/pci0/numa_node", "1");
    host.put("/sys/devices/pci0/virtio0/status", "");
    host.net("eth1/mtu", "1500");
    let device = host.files.place("/sys/devices/pci0/virtio0");
    std::os::unix::fs::symlink(device, host.files.place("/sys/class/net/eth1/device")).unwrap();
    assert_eq!(host.cpus(), "6-7 |  | 4-5", "the peers' card counts if the orders' has no node");
}

#[test]
fn offline_cpus_get_no_tile_and_switching_smt_off_asks_for_no_reboot() {
    let host = MockHost::new(8, Smt::Off, 1);
    host.cpu("online", "0-4,6");
    assert_eq!(host.cpus(), "3-4,6 |  | 0-2");

    let host = MockHost::new(4, Smt::Apart, 1);
    host.tune_and_reboot();
    host.cpu("online", "0-3");
    assert_eq!(host.cpus(), "2-3 | 6-7 | 0-1");
    assert_eq!(host.placement().unwrap().isolated.to_string(), "2-3,6-7");
}

#[test]
fn tiles_avoid_efficiency_cores_and_prefer_one_cache() {
    let host = MockHost::new(8, Smt::Off, 1);
    for cpu in 0..8 {
        host.cpu(&format!("cpu{cpu}/cpu_capacity"), if cpu < 6 { "1024" } else { "600" });
    }
    assert_eq!(host.cpus(), "3-5 |  | 0-2,6-7");

    let host = MockHost::new(8, Smt::Off, 1);
    for cpu in 0..8 {
        let sharers = if cpu < 6 { "0-5" } else { "6-7" };
        host.cpu(&format!("cpu{cpu}/cache/index3/shared_cpu_list"), sharers);
    }
    assert_eq!(host.cpus(), "3-5 |  | 0-2,6-7");
}

#[test]
fn a_node_in_a_cpuset_stays_within_it() {
    let host = MockHost::new(16, Smt::Off, 1);
    host.cpu("isolated", "12-15");
    let within = |cpus| host.topology_within(&CpuSet::from_list(cpus).unwrap());
    let topology = within("4-7").unwrap();
    let cpus: Vec<_> = topology.tiles.iter().map(|tile| tile.cpu).collect();
    assert_eq!((cpus, topology.housekeeping), (vec![TileCpu::Cpu(6), TileCpu::Cpu(7)], vec![4, 5]));
    assert!(within("12-15").unwrap_err().contains("a CPU that is not isolated"));
}
