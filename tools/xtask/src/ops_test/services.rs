//! Scenarios of what surrounds the nodes: monitoring, clocks, tuning, bypass, load and support.

use super::lab::{CONFIRM, Lab, NODES, changes};
use crate::hosts::{address, output, wait_until};
use anyhow::{Result, ensure};
use serde_json::json;
use std::fs;
use std::process::Command;

const MONITORING_HOST: u8 = 3;
/// Lines appended to the inventory, whose last variable is `gavel_node_config`.
const APPLIANCE: &str = "      xdp: { orders: eth0, peers: eth0, required: true }
      orders: { receive: io_uring }
    gavel_node_topology: appliance-trial-4\n";
/// Lines appended to the inventory, as for [`APPLIANCE`].
const FEED_AND_FIX: &str = "      feed: { enabled: true, networks: [192.0.2.0/24] }
    gavel_fix_enabled: true\n";
/// A test host inherits this machine's hard limit on locked memory, which the unit cannot raise.
/// A drop-in lets the node lock its AF_XDP frames all the same.
const MAY_LOCK: &str =
    "[Service]\nCapabilityBoundingSet=CAP_IPC_LOCK\nAmbientCapabilities=CAP_IPC_LOCK";
const MAY_LOCK_PATH: &str = "/etc/systemd/system/gavel.service.d/lock.conf";

/// Python that makes a TLS connection to a host's gateway, and logs in at its GLIMPSE server.
const LOG_ON: &str = r#"
import socket, ssl
tls = ssl.create_default_context(cafile="/etc/gavel/ca.crt")
tls.wrap_socket(socket.create_connection(("HOST", 9880), 10), server_hostname="HOST")
glimpse = socket.create_connection(("HOST", 9033), 10)
glimpse.sendall(b"\0\x2fL" + b"1".rjust(46))
assert glimpse.makefile("rb").read(3)[2:] in (b"A", b"H")
"#;

pub(super) fn monitoring(lab: &Lab) -> Result<()> {
    ensure!(changes(&lab.play("time-sync.yml")?)? == 0, "site.yml did not set up chrony");
    lab.hosts.ssh(2, &format!("chronyc -n tracking | grep -F {}", address(1)))?;
    lab.play("monitoring.yml")?;
    let shows = |url: &str, part: &str| {
        let page = lab.hosts.ssh(MONITORING_HOST, &format!("curl -sf 'http://127.0.0.1:{url}'"));
        Ok(page.is_ok_and(|page| page.contains(part)))
    };
    wait_until("three nodes and exporters", || shows("9090/api/v1/query?query=sum(up)", "\"6\""))?;
    lab.hosts.ssh(2, "systemctl stop gavel")?;
    wait_until("an alert in Alertmanager", || shows("9093/api/v2/alerts", "GavelNodeUnhealthy"))?;
    lab.play("start.yml").map(drop)
}

pub(super) fn tuning(lab: &Lab) -> Result<()> {
    let swappiness = || lab.on_nodes("cat /srv/kernel/proc/sys/vm/swappiness");
    let check = "tuning.yml -e gavel_tuning_action=check";
    ensure!(swappiness()? == ["10"; 3], "site.yml did not tune the hosts");
    lab.play(check)?;
    lab.play("tuning.yml -e gavel_tuning_action=revert")?;
    ensure!(lab.play("tuning.yml --check")?.contains("swappiness: 60 -> 10"), "no plan is shown");
    ensure!(swappiness()? == ["60"; 3], "the tuning was not reverted");
    super::refusals::expect(lab, check, &["vm.swappiness"])?;
    lab.play("tuning.yml")?;
    ensure!(swappiness()? == ["10"; 3], "the tuning was not applied");
    Ok(())
}

/// Moves a cluster that trades to the appliance's tiles with AF_XDP, and back.
pub(super) fn appliance(lab: &Lab) -> Result<()> {
    let path = lab.inventory.join("hosts.yml");
    let before = fs::read_to_string(&path)?;
    lab.on_nodes(&format!("echo '{MAY_LOCK}' >{MAY_LOCK_PATH}"))?;
    fs::write(&path, format!("{before}{APPLIANCE}"))?;
    lab.play_under_load("site.yml")?;
    let units = "systemctl show --property=ActiveState,UnitFileState --value gavel-xdp | xargs";
    ensure!(lab.on_nodes(units)? == ["active enabled"; 3], "the loader does not run");
    for said in lab.on_nodes("journalctl --unit gavel --output cat")? {
        let parts = ["appliance-trial-4: gateway", "AF_XDP for TCP", "kernel TCP, io_uring"];
        ensure!(parts.iter().all(|part| said.contains(part)), "{said}\nit is no appliance");
    }
    ensure!(changes(&lab.play("site.yml")?)? == 0, "the second run reports changes");
    lab.on_nodes(&format!("rm {MAY_LOCK_PATH}"))?;
    fs::write(&path, before)?;
    lab.play_under_load("site.yml")?;
    ensure!(lab.on_nodes(units)? == ["inactive disabled"; 3], "the loader was left running");
    Ok(())
}

/// Gives a cluster that trades the feed and FIX gateways, restarts it, and takes them away.
pub(super) fn feed_and_fix(lab: &Lab) -> Result<()> {
    let path = lab.inventory.join("hosts.yml");
    let before = fs::read_to_string(&path)?;
    fs::write(&path, format!("{before}{FEED_AND_FIX}"))?;
    super::refusals::expect(lab, "configure.yml", &["fix/gateway.key", "secrets.yml"])?;
    lab.play("secrets.yml")?;
    lab.play_under_load("configure.yml")?;
    let units = "systemctl show --property=ActiveState,UnitFileState --value gavel-fix | xargs";
    ensure!(lab.on_nodes(units)? == ["active enabled"; 3], "a gateway does not run");
    let process_ids = || lab.on_nodes("systemctl show --property=MainPID --value gavel-fix");
    let first = process_ids()?;
    ensure!(changes(&lab.play("configure.yml")?)? == 0, "the second run reports changes");
    lab.play("restart.yml")?;
    let is_restarted = process_ids()?.iter().zip(&first).all(|(now, then)| now != then);
    ensure!(is_restarted, "restart.yml has left a gateway out");
    for host in NODES {
        let script = LOG_ON.replace("HOST", &address(host).to_string());
        lab.hosts.ssh(MONITORING_HOST, &format!("python3 -c '{script}'"))?;
    }
    fs::write(&path, before)?;
    lab.play_under_load("configure.yml")?;
    ensure!(lab.on_nodes(units)? == ["inactive disabled"; 3], "a gateway was left running");
    Ok(())
}

/// Lists an instrument: a dry run and the first run find the change, and the second run none.
pub(super) fn venue(lab: &Lab) -> Result<()> {
    let file = lab.inventory.join("instruments.csv");
    fs::write(&file, "name,tick,lot\nBTC-USD,0.5,0.001\n")?;
    for (flag, is_new) in [(" --check", true), ("", true), ("", false)] {
        let printed =
            lab.play(&format!("venue.yml -e gavel_cluster_venue_file={}{flag}", file.display()))?;
        ensure!(
            printed.contains("BTC-USD is added") == is_new,
            "venue.yml{flag} printed {printed}"
        );
    }
    Ok(())
}

pub(super) fn support_bundle(lab: &Lab) -> Result<()> {
    lab.play("support-bundle.yml")?;
    let mut tar = Command::new("sh");
    tar.current_dir(&lab.inventory).args(["-c", "cat artifacts/support-* | tar -xziO"]);
    let contents = output(&mut tar)?;
    for part in ["Started gavel.service", "\"role\":\"leader\"", "\"replication\"", "node = 3"] {
        ensure!(contents.contains(part), "the bundles lack {part}");
    }
    expect_no_secret(lab, &contents)
}

/// Measures the cluster from a fourth host, which has no package before or after.
pub(super) fn load(lab: &Lab) -> Result<()> {
    let host = NODES.end() + 1;
    let client = json!({format!("host{host}"): {"ansible_host": address(host).to_string()}});
    lab.write("client.json", &json!({"gavel_load": {"hosts": client}}))?;
    let inventory = lab.inventory.display();
    let words = format!(
        "load.yml -i {inventory}/client.json -e gavel_load_key={inventory}/client.key \
         -e gavel_load_rate=500 -e gavel_load_seconds=4"
    );
    super::refusals::expect(lab, &words, &["gavel_confirm"])?;
    // A busy machine may make the run invalid, which fails the playbook after it has the report.
    let (_, printed) = lab.try_play(&format!("{words} {CONFIRM}"))?;
    let mut tar = Command::new("sh");
    tar.current_dir(&lab.inventory).args(["-c", "cat artifacts/load-* | tar -xziO ./results.json"]);
    let results = output(&mut tar).unwrap_or_default();
    for part in ["\"correct\": true", "\"name\": \"journal\""] {
        ensure!(results.contains(part), "{printed}\nthe results lack {part}");
    }
    lab.hosts.ssh(host, "! systemctl is-active gavel && dpkg --purge gavel")?;
    expect_no_secret(lab, &printed)
}

pub(super) fn expect_no_secret(lab: &Lab, text: &str) -> Result<()> {
    for name in ["cluster.key", "admin.token", "metrics.token", "probe.key"] {
        let secret = fs::read_to_string(lab.inventory.join("secrets").join(name))?;
        ensure!(!text.contains(secret.trim()), "{name} is shown");
    }
    ensure!(!text.contains("PRIVATE KEY"), "a TLS key is shown");
    Ok(())
}
