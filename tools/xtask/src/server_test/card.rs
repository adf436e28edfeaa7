//! Scenarios of the network card: the size of its rings, and its link.

use super::server::{CARD_INTERRUPTS, Server};
use crate::hosts::wait_until;
use anyhow::{Result, ensure};

/// The seconds over which an idle card's interrupts are counted.
const IDLE_S: u64 = 6;

/// At every size of the receive ring, an idle node adds no interrupts to the card's own.
pub(super) fn rings(server: &Server<'_>) -> Result<()> {
    let while_idle = || -> Result<u64> {
        let script = format!("{CARD_INTERRUPTS}; sleep {IDLE_S}; {CARD_INTERRUPTS}");
        let [before, after] = server.numbers(&script)?;
        Ok(after - before)
    };
    server.run("systemctl stop gavel")?;
    let own = while_idle()?;
    server.run("systemctl start gavel")?;
    // The ring grows under the running node, which has to size its sockets anew.
    for ring in [1_024, 2_048, 4_096, 256] {
        server.run(&format!("ethtool --set-ring eth0 rx {ring}"))?;
        server.wait_for_bypass()?;
        wait_until("an order's report", || Ok(server.trade(10).is_ok()))?;
        let interrupts = while_idle()?;
        eprintln!(
            "  a ring of {ring}: {interrupts} interrupts in {IDLE_S} s; {own} without a node"
        );
        // The driver's watchdog, ARP and ssh make the count vary. A starved ring raises thousands.
        ensure!(interrupts <= 2 * own + 2, "the idle node raises interrupts");
    }
    Ok(())
}

/// Neither a restart nor a crash of the loader drops the link, and AF_XDP returns.
pub(super) fn loader_restart(server: &Server<'_>) -> Result<()> {
    const LINK_CHANGES: &str = "cat /sys/class/net/eth0/carrier_changes";
    const LOADER: &str = "systemctl show -P MainPID gavel-xdp";
    let [before] = server.numbers(LINK_CHANGES)?;
    for command in ["systemctl restart gavel-xdp", "systemctl kill --signal KILL gavel-xdp"] {
        let [old] = server.numbers(LOADER)?;
        server.run(command)?;
        wait_until("a new loader", || Ok(![[0], [old]].contains(&server.numbers(LOADER)?)))?;
        server.wait_for_bypass()?;
        server.lead()?;
        let bytes =
            || Ok::<_, anyhow::Error>(server.bypass()?["orders"]["received_bytes"].as_u64());
        let received = bytes()?;
        server.trade(10)?;
        ensure!(bytes()? > received, "orders pass the kernel after `{command}`");
    }
    let [after] = server.numbers(LINK_CHANGES)?;
    ensure!(after == before, "the link has changed {} times", after - before);
    Ok(())
}
