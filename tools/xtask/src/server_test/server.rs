//! The emulated server of `server-test`, and the ways to read it and to trade on it.

use crate::hosts::{address, output, wait_until};
use crate::ops_test::lab::Lab;
use anyhow::{Context, Result, ensure};
use serde_json::Value;
use std::fs;

/// The folder of the node's log, on the NVMe disk.
pub(super) const DATA: &str = "/var/lib/log-disk/gavel";
/// Shell that sums the interrupts of the card's queues.
pub(super) const CARD_INTERRUPTS: &str =
    "awk '/eth0-/ { for (i = 2; i <= 9; i++) sum += $i } END { print sum }' /proc/interrupts";

pub(super) struct Server<'a> {
    pub(super) lab: &'a Lab,
    /// The Debian suite whose kernel it runs.
    pub(super) suite: &'a str,
}

impl Server<'_> {
    /// The trimmed output of a script, in which `$node` is the node's process id.
    pub(super) fn run(&self, script: &str) -> Result<String> {
        let script = format!("set -e; node=$(systemctl show -P MainPID gavel); {script}");
        Ok(self.lab.hosts.ssh(1, &script)?.trim().to_owned())
    }

    /// The numbers that a script prints.
    pub(super) fn numbers<const N: usize>(&self, script: &str) -> Result<[u64; N]> {
        let printed = self.run(script)?;
        let numbers: Vec<u64> = printed.split_whitespace().flat_map(str::parse).collect();
        numbers.try_into().ok().with_context(|| format!("`{script}` printed {printed:?}"))
    }

    /// True if the kernel's version is this one or a later one.
    pub(super) fn has_linux(&self, version: [u64; 2]) -> Result<bool> {
        Ok(self.numbers("uname -r | cut -d . -f 1,2 | tr . ' '")? >= version)
    }

    /// What the running node has printed.
    pub(super) fn said(&self) -> Result<String> {
        self.run("journalctl --boot --output cat _PID=$node")
    }

    fn status(&self) -> Result<Value> {
        let token = fs::read_to_string(self.lab.inventory.join("secrets/metrics.token"))?;
        let mut curl = self.lab.hosts.controller("curl");
        curl.args(["--silent", "--insecure", "--max-time", "60", "--oauth2-bearer", token.trim()]);
        let status = output(curl.arg(format!("https://{}:8080/admin/status", address(1))))?;
        Ok(serde_json::from_str(&status)?)
    }

    /// The entry for the card in the node's status.
    pub(super) fn bypass(&self) -> Result<Value> {
        Ok(self.status()?["bypass"][0].take())
    }

    /// Makes the server the primary.
    pub(super) fn lead(&self) -> Result<()> {
        wait_until("the server to lead", || {
            let replication = self.status().unwrap_or_default()["replication"].take();
            if let Some(other @ 2..) = replication["leader"].as_u64() {
                // It is refused while the server catches up, and then tried again.
                let _ =
                    self.lab.hosts.ssh(other as u8, "gavel cluster transfer /var/lib/gavel --to 1");
            }
            Ok(replication["primary"] == true)
        })
    }

    /// Waits until the node serves through AF_XDP, and returns the mode.
    pub(super) fn wait_for_bypass(&self) -> Result<String> {
        let mut card = Value::Null;
        wait_until("AF_XDP", || {
            card = self.bypass().unwrap_or_default();
            Ok(card["mode"].is_string() && card["obstacle"].is_null())
        })?;
        Ok(card["mode"].as_str().unwrap_or_default().to_owned())
    }

    /// Sends at least so many orders, one at a time, and checks every report. Returns their number.
    pub(super) fn trade(&self, orders: u64) -> Result<u64> {
        let lab = self.lab;
        let mut sent = 0;
        while sent < orders {
            let mut load = lab.hosts.controller(lab.binaries.join("gavel-load"));
            load.args("run --json --closed 1 --sessions 1 --warmup 0 --floor-seconds 0".split(' '));
            load.args(["--rate", &orders.to_string(), "--seconds", "10"]);
            load.args(["--connect", &format!("{}:9010", address(1)), "--symbol", "1"]);
            load.arg("--key").arg(lab.inventory.join("client.key"));
            let output = load.arg("--out").arg(lab.inventory.join("load")).output()?;
            // The run is too slow to be valid.
            let run: Value = serde_json::from_slice(&output.stdout)?;
            ensure!(run["correct"] == true && run["lost"] == 0 && run["sent"] != 0, "{run}");
            sent += run["sent"].as_u64().context("the run has no count")?;
        }
        Ok(sent)
    }
}
