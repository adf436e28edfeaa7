//! Scenarios of planned work: set-up, upgrades, configuration and members.

use super::lab::{CONFIRM, Lab, NODES, changes};
use crate::hosts::{address, wait_until};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::fs;

const UPGRADES: usize = 10;
const MEDIAN_OUTAGE_MS_MAX: f64 = 250.0;

pub(super) fn check_mode(lab: &Lab) -> Result<()> {
    let before = lab.fingerprint()?;
    lab.play("preflight.yml")?;
    let printed = lab.play("site.yml --check --diff")?;
    ensure!(printed.contains("+name = \"three-nodes\""), "the diff lacks the configuration");
    super::services::expect_no_secret(lab, &printed)?;
    ensure!(lab.fingerprint()? == before, "check mode changed a host");
    Ok(())
}

pub(super) fn site(lab: &Lab) -> Result<()> {
    lab.play("site.yml")?;
    let (_, status) = lab.primary()?;
    ensure!(status["ack"] == "quorum" && status["voters"] == 3, "{status}");
    Ok(())
}

pub(super) fn second_run(lab: &Lab) -> Result<()> {
    let before = lab.fingerprint()?;
    let printed = lab.play_under_load("site.yml")?.printed;
    ensure!(changes(&printed)? == 0, "{printed}\nthe second run reports changes");
    ensure!(lab.fingerprint()? == before, "the second run changed a host");
    Ok(())
}

pub(super) fn upgrade(lab: &Lab) -> Result<()> {
    lab.select(&lab.new)?;
    let mut outages = Vec::new();
    for round in 0..if lab.is_short { 1 } else { UPGRADES } {
        if round > 0 {
            lab.play_under_load(&format!("rollback.yml -e gavel_rollback_to={}", lab.old.version))?;
        }
        lab.expect_running(&lab.old)?;
        outages.push(lab.play_under_load("rolling-upgrade.yml")?.outage_ms);
        lab.expect_running(&lab.new)?;
    }
    outages.sort_by(f64::total_cmp);
    let median = outages[outages.len() / 2];
    eprintln!("  outages of the upgrades: {outages:.0?} ms, median {median:.0} ms");
    ensure!(lab.is_short || median < MEDIAN_OUTAGE_MS_MAX, "the median outage is too long");
    Ok(())
}

/// The last step of an upgrade. A client of the older package goes on trading, also without TLS.
pub(super) fn new_rules(lab: &Lab) -> Result<()> {
    lab.ssh_under_load(lab.primary()?.0, "gavel cluster upgrade /var/lib/gavel")?;
    let port = lab.admin(lab.primary()?.0, "status")?["order_port"].take();
    eprintln!("    {port}");
    let keys = port["plaintext_keys"].as_array().context("the status has no order port")?;
    ensure!(keys.contains(&json!("client-2")) != lab.old.has_tls()?, "wrong keys: {port}");
    ensure!(port["fingerprint"].is_string(), "the venue has no identity");
    Ok(())
}

/// Once every node has reused the log of the first orders, its archive still exports them.
pub(super) fn export(lab: &Lab) -> Result<()> {
    let first_order = "gavel data orders /var/lib/gavel-archive | grep -m1 NEWO | cut -d, -f2";
    // Each round trades for ten seconds, and frees the log by a snapshot.
    wait_until("the log to be reused", || {
        lab.ssh_under_load(1, "sleep 10")?;
        for host in NODES {
            lab.admin(host, "node take-snapshot")?;
        }
        let Ok(first) = lab.hosts.ssh(1, first_order)?.trim().parse::<u64>() else {
            return Ok(false);
        };
        let mut is_reused = true;
        for printed in lab.on_nodes("gavel data journal ls /var/lib/gavel --json")? {
            let log: Value = serde_json::from_str(&printed)?;
            let segments = log["segments"].as_array().context("the log has no segments")?;
            let oldest = segments.iter().filter_map(|it| it["first_index"].as_u64()).min();
            is_reused &= oldest > Some(first);
        }
        Ok(is_reused)
    })?;
    ensure!(whole_archives(lab)? == NODES.len(), "an archive has a gap");
    Ok(())
}

/// Checks that each node's archive works, and counts those that export all of the venue's orders.
pub(super) fn whole_archives(lab: &Lab) -> Result<usize> {
    let mut count = 0;
    for host in NODES {
        let archive = lab.admin(host, "status")?["archive"].take();
        let works = archive["error"].is_null() && archive["index"].as_u64() > Some(0);
        ensure!(works, "the archive of host{host} fails: {archive}");
        if archive["gaps"] == 0 {
            // These fail if a record is missing.
            lab.hosts.ssh(host, "gavel data archive verify /var/lib/gavel-archive")?;
            let csv = lab.hosts.ssh(host, "gavel data orders /var/lib/gavel-archive")?;
            let orders = csv.matches(",NEWO,").count();
            eprintln!("    host{host} exports {orders} orders");
            count += usize::from(orders > 0);
        }
    }
    Ok(count)
}

pub(super) fn configure(lab: &Lab) -> Result<()> {
    let processes = lab.process_ids()?;
    lab.add_client_key(3, &lab.new)?;
    lab.play("configure.yml")?;
    ensure!(lab.process_ids()? == processes, "a new client key restarted a node");

    let path = lab.inventory.join("hosts.yml");
    let text = fs::read_to_string(&path)?;
    fs::write(&path, text.replace("snapshots: {", "snapshots: { keep: 3,"))?;
    for rotated in ["metrics.token", "hosts/host1.crt"] {
        fs::remove_file(lab.inventory.join("secrets").join(rotated))?;
    }
    lab.play("secrets.yml")?;
    let before = lab.fingerprint()?;
    ensure!(lab.play("configure.yml --check --diff")?.contains("+keep = 3"), "no diff is shown");
    ensure!(lab.fingerprint()? == before, "check mode changed a host");
    lab.play_under_load("configure.yml")?;
    lab.on_nodes("grep 'keep = 3' /var/lib/gavel/configuration.toml").map(drop)
}

pub(super) fn cluster_key(lab: &Lab) -> Result<()> {
    let keys = || lab.on_nodes("sha256sum /etc/gavel/cluster.key");
    let processes = lab.process_ids()?;
    let old = keys()?;
    fs::remove_file(lab.inventory.join("secrets/cluster.key"))?;
    lab.play("secrets.yml")?;
    lab.play_under_load("rotate-cluster-key.yml")?;
    let new = keys()?;
    ensure!(new.iter().all(|key| *key == new[0] && *key != old[0]), "a node lacks the new key");
    ensure!(lab.process_ids()? == processes, "a new cluster key restarted a node");
    ensure!(changes(&lab.play("configure.yml")?)? == 0, "a node kept the old key too");
    Ok(())
}

pub(super) fn restart_and_switchover(lab: &Lab) -> Result<()> {
    let target = lab.primary()?.0 % 3 + 1;
    lab.play_under_load(&format!("switchover.yml -e gavel_target=host{target}"))?;
    ensure!(lab.primary()?.0 == target, "host{target} is not primary");
    let started = || -> Result<Vec<u64>> {
        let times = lab.on_nodes("systemctl show -P ExecMainStartTimestampMonotonic gavel")?;
        times.iter().map(|time| Ok(time.parse()?)).collect()
    };
    let before = started()?;
    lab.play_under_load("restart.yml")?;
    let after = started()?;
    ensure!(after.iter().min() > before.iter().max(), "a node was not restarted");
    ensure!(after.iter().max() == after.get(usize::from(target) - 1), "the primary was not last");
    lab.play(&format!("stop.yml {CONFIRM}"))?;
    ensure!(lab.process_ids()? == ["0"; 3], "a node still runs");
    lab.play("start.yml")?;
    lab.play_under_load("verify.yml").map(drop)
}

pub(super) fn members(lab: &Lab) -> Result<()> {
    let host = json!({"ansible_host": address(4), "gavel_node_id": 4});
    lab.write("more.json", &json!({"gavel": {"hosts": {"host4": host}}}))?;
    let more = format!("-i {}", lab.inventory.join("more.json").display());
    lab.play(&format!("secrets.yml {more}"))?;
    super::refusals::expect(lab, &format!("deploy.yml {more}"), &["Run add-node.yml"])?;
    let processes = lab.process_ids()?;
    let target = format!("{more} -e gavel_target=host4");
    lab.play_under_load(&format!("add-node.yml {target}"))?;
    ensure!(lab.primary()?.1["voters"] == 4, "host4 does not vote");
    ensure!(changes(&lab.play(&format!("add-node.yml {target}"))?)? == 0, "it was added twice");
    let timer = "systemctl is-active gavel-backup.timer";
    let secrets = "/var/lib/gavel/identity.pem /etc/gavel/cluster.key /etc/gavel/admin.token";
    lab.hosts.ssh(4, &format!("{timer} && ls {secrets}"))?;
    lab.play_under_load(&format!("remove-node.yml {target} {CONFIRM}"))?;
    ensure!(lab.primary()?.1["voters"] == 3, "host4 still votes");
    lab.hosts.ssh(4, &format!("! systemctl is-active gavel && ! {timer}"))?;
    lab.hosts.ssh(4, &format!("! ls {secrets} | grep . && ! grep -rl 'PRIVATE KEY' /etc/gavel"))?;
    ensure!(changes(&lab.play("deploy.yml")?)? == 0, "the removal left work for deploy.yml");
    ensure!(lab.process_ids()? == processes, "a change of members restarted a node");
    Ok(())
}

/// Deploys an example inventory of five nodes on fresh hosts.
pub(super) fn example(lab: &Lab, name: &str, voters: u8) -> Result<()> {
    lab.set_up_for(name, &lab.new)?;
    lab.play("deploy.yml")?;
    let (_, status) = lab.primary()?;
    let peers = status["peers"].as_array().map(Vec::len);
    ensure!(status["voters"] == voters && peers == Some(4), "{status}");
    ensure!(changes(&lab.play_under_load("deploy.yml")?.printed)? == 0, "the second run changed");
    Ok(())
}
