//! Scenarios of one server: set-up by the playbooks, placement, and what an order costs.

use super::server::{CARD_INTERRUPTS, DATA, Server};
use crate::hosts::{Hardware, address, output};
use crate::ops_test::lab::MADE_UP_KERNEL;
use anyhow::{Result, ensure};
use serde_json::{Value, json};

/// The CPUs of the tiles and of housekeeping, on the NUMA node of the card and the disk.
const TILES: &str = "6-7";
const HOUSEKEEPING: &str = "4-5";
const ORDERS: u64 = 1_000;
/// Shell that prints the tiles' involuntary context switches, and their page faults.
const DISTURBANCES: &str = r"tiles=$(grep -l 'Cpus_allowed_list:.[67]$' /proc/$node/task/*/status)
    awk '/^nonvoluntary/ { sum += $2 } END { print sum }' $tiles
    awk '{ sum += $10 + $12 } END { print sum }' $(echo $tiles | sed s/status/stat/g)";
/// Shell that prints the disk's flushes, and its interrupts.
const DISK: &str = "awk '{ print $16 }' /sys/block/nvme0n1/stat
    awk '/nvme0q/ { for (i = 2; i <= 9; i++) sum += $i } END { print sum }' /proc/interrupts";

/// The server is the first of three members. The others are containers, which are far quicker.
pub(super) fn boot(server: &Server<'_>) -> Result<()> {
    let hosts = &server.lab.hosts;
    hosts.down()?;
    let emulated = hosts.server(1, Hardware::TwoSockets, server.suite)?;
    hosts.boot(&[emulated, hosts.container(2)?, hosts.container(3)?])?;
    eprintln!("  Linux {}", server.run("uname -r")?);
    Ok(())
}

/// The playbooks install the package, tune the server, reboot it and start the appliance.
pub(super) fn site(server: &Server<'_>) -> Result<()> {
    let lab = server.lab;
    let test = json!({
        "id": 1, "name": "TEST", "tick": "0.01", "lot": 1,
        "price_min": "0.01", "price_max": "100000", "qty_max": 1_000_000,
    });
    let mut config = json!({
        "book": { "orders_max": 65_536, "pages_max": 4_096, "symbols_max": 16 },
        "cluster": {
            "heartbeat_ms": 200, "election_ms": 3_000, "election_ms_max": 6_000, "lease_ms": 1_500,
            "clock_offset_ms_max": 0,
        },
        "symbol": [test],
    });
    let for_all = json!({
        "ansible_user": "deploy",
        "gavel_cluster_name": "server",
        "gavel_free_mib_min": 1_024,
        "gavel_clock_offset_ms_max": 600_000,
        "gavel_time_sync_set_clock": false,
        "gavel_monitoring_enabled": false,
        "gavel_node_config": config,
    });
    let member = |id| json!({ "ansible_host": address(id), "gavel_node_id": id });
    let hosts = json!({ "host1": member(1), "host2": member(2), "host3": member(3) });
    lab.write("hosts.yml", &json!({ "gavel": { "hosts": hosts }, "all": { "vars": for_all } }))?;
    config["xdp"] = json!({ "orders": "eth0", "peers": "eth0", "required": true });
    let for_server = json!({
        "gavel_data_dir": DATA,
        "gavel_node_config": config,
        "gavel_node_topology": "appliance",
        "gavel_node_flags": ["--require-tuning"],
        "gavel_tuning_cards": ["eth0"],
        "gavel_tuning_with": ["boot.nvme_poll_queues"],
        "gavel_tuning_reboot": true,
    });
    lab.write("host_vars/host1.json", &for_server)?;
    for host in [2, 3] {
        lab.hosts.ssh(host, MADE_UP_KERNEL)?;
        lab.write(
            &format!("host_vars/host{host}.json"),
            &json!({ "gavel_tuning_root": "/srv/kernel" }),
        )?;
    }
    lab.select(&lab.new)?;
    lab.play("secrets.yml")?;
    lab.add_client_key(2, &lab.new)?;
    lab.play("site.yml")?;
    eprintln!("  AF_XDP: {}", server.wait_for_bypass()?);
    server.lead()?;
    server.trade(100)?;
    let loses_datagrams = server.said()?.contains("UDP datagrams from");
    ensure!(!loses_datagrams, "the card loses the peers' longest datagrams");
    Ok(())
}

/// Makes the server a single node. Members probe each other through the kernel many times a second,
/// and the card's interrupts for that would hide those for orders.
pub(super) fn alone(server: &Server<'_>) -> Result<()> {
    for host in [2, 3] {
        server.lab.hosts.ssh(host, "systemctl stop gavel")?;
    }
    server.run(&format!(
        r"systemctl stop gavel gavel-xdp
        rm -r {DATA}/*
        sed -i -e '/^\[\[*cluster/,/^$/d' -e '/^peers = /d' /etc/gavel/gavel.toml
        systemctl start gavel"
    ))?;
    server.wait_for_bypass().map(drop)
}

/// Tiles, interrupts and housekeeping threads are on the card's NUMA node, and its CPUs stay awake.
pub(super) fn placement(server: &Server<'_>) -> Result<()> {
    server.run("gavel-tune check --config /etc/gavel/gavel.toml --card eth0 >&2")?;
    let expect = |script: &str, expected: &str| {
        let found = server.run(&format!("({script}) | sort -u | xargs"))?;
        ensure!(found == expected, "`{script}` printed {found:?} instead of {expected:?}");
        Ok(())
    };
    expect("cat /sys/devices/system/cpu/isolated", TILES)?;
    let irqs = "for irq in $(ls /sys/class/net/eth0/device/msi_irqs); do cat /proc/irq/$irq";
    expect(&format!("{irqs}/smp_affinity_list; done | tr - '\\n'"), "4 5")?;
    expect("cat /sys/devices/system/cpu/cpu[4-7]/power/pm_qos_resume_latency_us", "2")?;
    let allowed = "awk '/^Cpus_allowed_list/ { print $2 }' /proc/$node/task/*/status";
    expect(allowed, &format!("{HOUSEKEEPING} 6 7"))?;
    // The 39th field is the CPU on which a thread ran last.
    expect("awk '$39 == 4 || $39 == 5 { print $39 }' /proc/$node/task/*/stat", "4 5")
}

/// An order disturbs no tile, and its commit is one operation of the disk.
pub(super) fn orders(server: &Server<'_>) -> Result<()> {
    if !server.has_linux([6, 4])? {
        // Such a kernel folds the memory counters of isolated CPUs too, with or without orders.
        server.run("sysctl vm.stat_interval=3600; sleep 10")?;
    }
    // Trading once more first lets the tiles touch all their code.
    server.trade(100)?;
    let has_zero_copy = server.has_linux([6, 16])?;
    let polls_disk = server.has_linux([6, 19])?;
    let mode = server.wait_for_bypass()?;
    ensure!((mode == "native, zero copy, queues: 8; busy polling") == has_zero_copy, "{mode}");
    let way = if polls_disk { "uring-dsync, polled" } else { "uring-dsync" };
    ensure!(server.said()?.contains(way), "the log is not written by {way}");

    if has_zero_copy {
        server.run(&format!("python3 - <<'PROGRAM'\n{}PROGRAM", include_str!("mask_queue.py")))?;
    }
    let script = format!("{DISTURBANCES}\n{CARD_INTERRUPTS}\n{DISK}");
    let before: [u64; 5] = server.numbers(&script)?;
    let orders = server.trade(ORDERS)?;
    let after: [u64; 5] = server.numbers(&script)?;
    let [switches, faults, of_card, flushes, of_disk] =
        std::array::from_fn(|at| after[at] - before[at]);
    eprintln!(
        "  {orders} orders: {switches} involuntary context switches and {faults} page faults of \
         tiles, {of_card} interrupts of the card, {of_disk} of the disk, {flushes} flushes"
    );
    // No kernel worker has run on a tile's CPU, so no completion has waited there for a tick.
    ensure!(switches == 0 && faults == 0, "a tile was disturbed");
    ensure!(flushes < orders / 10, "commits flush the disk's cache");
    ensure!(!has_zero_copy || of_card < orders / 10, "orders raise interrupts of the card");
    // The stored reports and trades share the disk, and are written several times a second.
    ensure!(!polls_disk || of_disk < orders / 2, "orders raise interrupts of the disk");
    Ok(())
}

/// The node takes the memory that it has announced, within a tenth.
pub(super) fn memory(server: &Server<'_>) -> Result<()> {
    let [announced, resident_kib] = server.numbers(
        r"journalctl --boot --output cat _PID=$node | sed -n 's/.*memory *\([0-9]*\)\.. MiB;.*/\1/p'
        awk '/^VmRSS/ { print $2 }' /proc/$node/status",
    )?;
    let resident = resident_kib >> 10;
    eprintln!("  {announced} MiB announced, {resident} MiB resident");
    ensure!(announced.abs_diff(resident) <= resident / 10, "they differ by more than a tenth");
    Ok(())
}

/// `gavel-load qualify` makes every check, and passes those that do not depend on time.
pub(super) fn qualify(server: &Server<'_>) -> Result<()> {
    server.run("systemctl stop gavel gavel-xdp")?;
    let hosts = &server.lab.hosts;
    output(hosts.controller("scp").arg(hosts.folder.join("user_key")).arg("host1:/srv/key"))?;
    let client = format!("ssh -i /srv/key -o StrictHostKeyChecking=no {}", address(2));
    let flags =
        format!("--client '{client}' --out /tmp/qualify --rate 200 --seconds 2 --races 20 --json");
    let printed = server.run(&format!("gavel-load qualify {flags} || true"))?;
    server.run("systemctl start gavel")?;
    let report: Value = serde_json::from_str(&printed)?;
    let checks = report["checks"].as_array().cloned().unwrap_or_default();
    for check in &checks {
        eprintln!("  {} {}: {}", check["name"], check["verdict"], check["found"]);
    }
    let verdict =
        |name| checks.iter().find(|it| it["name"] == name).and_then(|it| it["verdict"].as_str());
    let bypass = if server.has_linux([6, 16])? { "passed" } else { "failed" };
    ensure!(["tuning", "bypass"].map(verdict) == [Some("passed"), Some(bypass)], "{report}");
    let is_measured = |check: &Value| check["verdict"] != "not-measured";
    ensure!(checks.len() == 8 && checks.iter().all(is_measured), "{report}");
    server.wait_for_bypass().map(drop)
}
