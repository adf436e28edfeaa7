//! Three small servers with zero copy for orders and peers, whose primary loses its power.

use super::server::{DATA, Server};
use crate::hosts::{Hardware, Hosts, address, output, wait_until};
use crate::ops_test::lab::NODES;
use anyhow::{Context, Result, ensure};
use serde_json::Value;
use std::fs;
use std::process::{Command, Stdio};

/// The records that are committed before the power fails, and again after it.
const RECORDS: u64 = 200;

/// No acknowledged order is lost or doubled.
pub(super) fn power_loss(server: &Server<'_>) -> Result<()> {
    let lab = server.lab;
    let hosts = &lab.hosts;
    hosts.down()?;
    hosts.up_emulated(*NODES.end(), Hardware::Small, server.suite)?;
    let gaveld = lab.binaries.join("gaveld");
    let key = hosts.folder.join("cluster.key");
    output(Command::new("openssl").args(["rand", "-hex", "-out"]).arg(&key).arg("32"))?;
    let config = hosts.folder.join("gavel.toml");
    for host in NODES {
        fs::write(&config, configuration(host))?;
        output(
            hosts.controller("scp").args([&gaveld, &key, &config]).arg(format!("host{host}:/srv")),
        )?;
        let start = "systemd-run --property=Type=notify --property=LimitMEMLOCK=infinity \
                     --property=TimeoutStartSec=600 /srv/gaveld --config /srv/gavel.toml";
        hosts
            .ssh(host, &format!("chmod 600 /srv/cluster.key && {start} --xdp-loader && {start}"))?;
    }
    let (old, _) = wait_for_commit(hosts, 0, 0)?;
    for host in NODES {
        let card = status(hosts, host)?["bypass"][0].take();
        ensure!(card["mode"] == "native, zero copy, queues: 2", "host{host}: {card}");
    }

    // The drill trades until its command, `cat`, reads the end of its input.
    let nodes: Vec<_> = NODES.map(|host| format!("{}:9010", address(host))).collect();
    let mut watch = hosts.controller(lab.binaries.join("gavel"));
    watch.args(["lab", "drill", "watch", "--orders", "--json", "--rate", "20"]);
    watch.args(["--connect", &nodes.join(","), "--", "cat"]);
    let watch = watch.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
    let (old, committed) = wait_for_commit(hosts, 0, commit_of(&status(hosts, old)?) + RECORDS)?;
    hosts.cut_power(old)?;
    let (new, _) = wait_for_commit(hosts, old, committed + 2 * RECORDS)?;
    let watched = watch.wait_with_output()?;
    let report: Value = serde_json::from_slice(&watched.stdout)?;
    let [answered, lost, duplicated] = ["answered", "lost", "duplicated"].map(|key| &report[key]);
    eprintln!("  host{new} took over: {answered} answered, {lost} lost, {duplicated} duplicated");
    ensure!(watched.status.success() && *lost == 0 && *duplicated == 0, "{report}");
    let card = status(hosts, new)?["bypass"][0].take();
    ensure!(
        card["orders"]["received_bytes"].as_u64() > Some(0),
        "orders passed the kernel: {card}"
    );
    Ok(())
}

/// A member's configuration, with timeouts for an emulated machine.
fn configuration(host: u8) -> String {
    let peer =
        |id| format!("{{ id = {id}, address = '{0}:9020', orders = '{0}:9010' }}", address(id));
    let peers = NODES.map(peer).collect::<Vec<_>>().join(", ");
    let own = address(host);
    format!(
        "node.data_dir = '{DATA}'
        orders = {{ listen = '{own}:9010', connections_max = 64 }}
        xdp = {{ orders = 'eth0', peers = 'eth0', required = true }}
        book = {{ orders_max = 65536, pages_max = 4096, symbols_max = 16 }}
        journal.segment_mib = 16
        [cluster]
        name = 'servers'
        node = {host}
        key = '/srv/cluster.key'
        peers = [{peers}]
        heartbeat_ms = 200
        election_ms = 3000
        election_ms_max = 6000
        lease_ms = 1500
        clock_offset_ms_max = 0\n"
    )
}

fn status(hosts: &Hosts, host: u8) -> Result<Value> {
    let printed = hosts.ssh(host, "curl --silent --fail http://127.0.0.1:8080/admin/status")?;
    Ok(serde_json::from_str(&printed)?)
}

fn commit_of(status: &Value) -> u64 {
    status["replication"]["commit_index"].as_u64().unwrap_or(0)
}

/// Waits for a primary other than `dead` that has committed this index. Returns it and its index.
fn wait_for_commit(hosts: &Hosts, dead: u8, index: u64) -> Result<(u8, u64)> {
    let mut found = None;
    wait_until(&format!("a primary that has committed {index} records"), || {
        found = NODES.filter(|host| *host != dead).find_map(|host| {
            let status = status(hosts, host)
                .ok()
                .filter(|status| status["replication"]["primary"] == true)?;
            Some((host, commit_of(&status))).filter(|(_, commit)| *commit >= index)
        });
        Ok(found.is_some())
    })?;
    found.context("the wait ends with a primary")
}
