//! Mistakes that must stop a playbook before it changes anything, with advice.

use super::lab::Lab;
use anyhow::{Result, ensure};
use std::fs;

/// The playbook must fail, print every one of `phrases`, and leave the nodes as they are.
pub(super) fn expect(lab: &Lab, words: &str, phrases: &[&str]) -> Result<()> {
    let before = lab.fingerprint()?;
    let (succeeded, printed) = lab.try_play(words)?;
    ensure!(!succeeded, "{printed}\n{words} was not refused");
    let unwrapped = printed.split_whitespace().collect::<Vec<_>>().join(" ");
    for phrase in phrases {
        ensure!(unwrapped.contains(phrase), "{printed}\n{words} did not say {phrase:?}");
    }
    ensure!(lab.fingerprint()? == before, "{words} changed a host before it stopped");
    Ok(())
}

pub(super) fn wrong_input(lab: &Lab) -> Result<()> {
    for (words, phrase) in [
        (r#"configure.yml -e {"gavel_node_config":{"book":{"order_max":1}}}"#, "order_max"),
        ("rollback.yml", "Set gavel_rollback_to to one of"),
    ] {
        expect(lab, words, &[phrase])?;
    }
    // With the newer package, a playbook that went on would change the hosts.
    lab.select(&lab.new)?;
    for (words, phrase) in [
        ("site.yml -e gavel_node_id=1", "host1 and host2 have the same gavel_node_id"),
        ("site.yml -e gavel_cluster_name=other", "log has three-nodes. Correct the inventory"),
        ("rolling-upgrade.yml --limit host1", "Run it without --limit"),
        ("replace-node.yml -e gavel_target=host9", "one of: host1, host2, host3"),
        ("replace-node.yml -e gavel_target=host1", "-e gavel_confirm=three-nodes"),
        ("restore.yml -e gavel_confirm=yes", "-e gavel_confirm=three-nodes"),
    ] {
        expect(lab, words, &[phrase])?;
    }
    let path = lab.inventory.join("secrets/cluster.key");
    let key = fs::read(&path)?;
    fs::remove_file(&path)?;
    expect(lab, "site.yml", &["lacks cluster.key. Restore it"])?;
    lab.play("secrets.yml")?;
    expect(lab, "site.yml", &["cluster.key differs from the running node"])?;
    Ok(fs::write(path, key)?)
}

pub(super) fn unfit_hosts(lab: &Lab) -> Result<()> {
    lab.select(&lab.new)?;
    lab.hosts.ssh(2, "systemctl stop gavel && mount -t tmpfs -o size=4k full /var/lib/gavel")?;
    expect(lab, "site.yml", &["/var/lib/gavel has 0 MiB free", "Free space"])?;
    lab.hosts.ssh(2, "umount /var/lib/gavel && systemctl start gavel")?;
    // The kernel's clock is shared, so libfaketime shifts it for Ansible's modules on one host.
    let python = r#"#!/bin/sh
        FAKETIME=+10m LD_PRELOAD=$(ls /usr/lib/*/faketime/libfaketime.so.1) exec python3 "$@""#;
    lab.hosts.ssh(3, &format!("echo '{python}' >/srv/python && chmod +x /srv/python"))?;
    let variables = serde_json::json!({"ansible_python_interpreter": "/srv/python"});
    lab.write("host_vars/host3.json", &variables)?;
    expect(lab, "rolling-upgrade.yml", &["s ahead of the controller", "Run time-sync.yml"])?;
    Ok(fs::remove_file(lab.inventory.join("host_vars/host3.json"))?)
}

pub(super) fn no_majority(lab: &Lab) -> Result<()> {
    lab.select(&lab.new)?;
    for host in [2, 3] {
        lab.hosts.ssh(host, "systemctl stop gavel")?;
    }
    let phrases = ["host2 does not answer", "host3 does not answer", "run start.yml"];
    expect(lab, "rolling-upgrade.yml -e gavel_preflight_timeout_s=1", &phrases)?;
    lab.play("start.yml").map(drop)
}
