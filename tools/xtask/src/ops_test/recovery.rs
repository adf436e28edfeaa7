//! Scenarios of failure: a killed primary, lost disks, a lost site, an upgrade that does not start.

use super::lab::{CONFIRM, Lab, changes};
use super::lifecycle::whole_archives;
use crate::hosts::wait_until;
use anyhow::{Context, Result, ensure};
use std::fs;

const ERASE: &str = "systemctl stop gavel && rm -r /var/lib/gavel";

pub(super) fn failover_drill(lab: &Lab) -> Result<()> {
    let (_, before) = lab.primary()?;
    let limit = if lab.is_short { "-e gavel_cluster_outage_ms_max=60000" } else { "" };
    lab.play_under_load(&format!("failover-drill.yml {CONFIRM} {limit}"))?;
    ensure!(lab.primary()?.1["term"].as_u64() > before["term"].as_u64(), "there was no election");
    Ok(())
}

pub(super) fn backup_and_restore(lab: &Lab) -> Result<()> {
    let state = |printed: &str| {
        let found = printed.lines().find_map(|line| line.trim().strip_prefix("state: "));
        found.map(str::to_owned).context("the playbook shows no digest")
    };
    let saved = state(&lab.play_under_load("backup.yml -e gavel_backup_name=good")?.printed)?;
    let archive = |name: &str| lab.inventory.join(format!("artifacts/{name}.tar"));
    let restore =
        |name| format!("restore.yml {CONFIRM} -e gavel_backup_archive={}", archive(name).display());
    if !lab.is_short {
        let mut bytes = fs::read(archive("good"))?;
        let middle = bytes.len() / 2;
        bytes[middle..middle + 1024].fill(1);
        fs::write(archive("damaged"), bytes)?;
        super::refusals::expect(lab, &restore("damaged"), &["No node was stopped"])?;
    }
    let identities = || lab.on_nodes("cat /var/lib/gavel/identity.pem");
    let identity = identities()?;
    lab.on_nodes("systemctl start gavel-backup && ls /var/backups/gavel/daily-*/manifest.json")?;
    let (primary, _) = lab.primary()?;
    lab.on_nodes(ERASE)?;
    // An archive that ends early gets a gap, and must not be left failing.
    lab.hosts.ssh(primary, "ls /var/lib/gavel-archive/0*/*.gva | tail -n +3 | xargs rm")?;
    let restored = state(&lab.play(&restore("good"))?)?;
    ensure!(identities()? == identity, "the restored venue has another TLS identity");
    eprintln!("    saved {saved}, restored {restored}");
    ensure!(saved == restored, "the restored state differs");
    // The backup was made while the client had resting orders, which must be back.
    let (primary, _) = lab.primary()?;
    let listed = lab.admin(primary, "venue instrument show")?;
    ensure!(listed["symbols"][0]["orders"].as_u64() > Some(0), "the book is empty: {listed}");
    lab.admin(primary, "venue mass-cancel --symbol 1")?;
    open(lab, primary)?;
    // A gap is recorded only after twice `archive.delay_s`.
    wait_until("the archives to go on", || Ok(whole_archives(lab).is_ok()))?;
    // Only the archive of the standby that made the backup is sure to reach its snapshot.
    ensure!(whole_archives(lab)? > 0, "every archive has a gap");
    let undone = "find /var/lib/gavel-archive -maxdepth 1 -name 'undone-*'";
    let verified = lab.on_nodes(&format!("{undone} | xargs -rn1 gavel data archive verify"))?;
    ensure!(verified.iter().any(|it| !it.is_empty()), "no archive has kept the undone records");
    Ok(())
}

/// Opens a recovered venue, which must have started closed.
fn open(lab: &Lab, primary: u8) -> Result<()> {
    ensure!(lab.admin(primary, "status")?["venue"]["closed"] == true, "it has opened by itself");
    lab.admin(primary, "venue open").map(drop)
}

pub(super) fn replace_node(lab: &Lab) -> Result<()> {
    let (target, before) = lab.primary()?;
    lab.hosts.ssh(target, ERASE)?;
    lab.play_under_load(&format!("replace-node.yml {CONFIRM} -e gavel_target=host{target}"))?;
    let status = lab.status(target)?;
    ensure!(status["commit"].as_u64() > before["commit"].as_u64(), "it is behind: {status}");
    ensure!(lab.primary()?.1["voters"] == 3, "it has no vote");
    Ok(())
}

/// Needs the hosts of the scenario `two-sites`, where host4 is a learner.
pub(super) fn switch_site(lab: &Lab) -> Result<()> {
    let switch = "switch-site.yml -e gavel_target=host4";
    let before = lab.status(4)?;
    let printed = lab.play(&format!("{switch} --check"))?;
    ensure!(printed.contains("last record is"), "{printed}\ncheck mode names no record");
    super::refusals::expect(lab, switch, &["gavel_confirm=two-sites"])?;
    ensure!(lab.status(4)?["voters"] == 3, "host4 has left its cluster without a confirmation");

    lab.on_nodes("systemctl stop gavel")?;
    let confirmed = format!("{switch} -e gavel_confirm=two-sites");
    lab.play(&confirmed)?;
    let status = lab.status(4)?;
    ensure!(status["serves"] == true && status["voters"] == 1, "it is not the venue: {status}");
    ensure!(status["commit"].as_u64() > before["commit"].as_u64(), "it lacks records: {status}");
    ensure!(changes(&lab.play(&confirmed)?)? == 0, "the second run reports changes");
    open(lab, 4)
}

pub(super) fn failed_upgrade(lab: &Lab) -> Result<()> {
    let broken = lab.inventory.join("gavel_99_all.deb");
    let mut repack = std::process::Command::new("sh");
    repack.current_dir(&lab.inventory).arg("-ec").arg(
        r#"dpkg-deb --raw-extract "$0" broken
        printf '#!/bin/sh\necho this build is broken >&2\nexit 2\n' >broken/usr/bin/gaveld
        sed -i 's/^Version:.*/Version: 99/' broken/DEBIAN/control
        dpkg-deb -Znone --build broken "$1"
        rm -r broken"#,
    );
    crate::hosts::output(repack.arg(&lab.new.path).arg(&broken))?;
    let before = lab.process_ids()?;
    let upgrade = format!("rolling-upgrade.yml -e gavel_package={}", broken.display());
    let (succeeded, printed) = lab.try_play(&upgrade)?;
    ensure!(!succeeded && printed.contains("this build is broken"), "{printed}");
    let touched = lab.process_ids()?.iter().zip(&before).filter(|(now, was)| now != was).count();
    ensure!(touched == 1, "the upgrade went on after the first node had failed");
    lab.play_under_load(&format!("rollback.yml -e gavel_rollback_to={}", lab.new.version))?;
    lab.expect_running(&lab.new)
}
