//! The queues of a host's link to the clients: which CPU serves them, and what each has received.
//!
//! Source: Documentation/networking/scaling.rst of Linux.

use super::{Hosts, Net};
use anyhow::{Context, Result, ensure};
use std::process::Command;

/// The CPUs in each comma-separated word of a mask in sysfs.
const CPUS_PER_WORD: usize = 32;

impl Hosts {
    /// Has `cpu` process all that a host sends to the clients (receive packet steering). Otherwise
    /// the clients' TCP also runs on the node's CPU, and its acknowledgements make that CPU poll a
    /// queue of the veth pair. An order in that queue can then arrive after `send` has returned.
    ///
    /// # Errors
    /// If the system refuses.
    pub fn steer_replies(&self, host: u8, cpu: usize) -> Result<()> {
        // sysfs shows the interfaces of the network namespace in which it was mounted.
        let script = format!(
            "mount -t sysfs sysfs /sys; for queue in /sys/class/net/{}-{host}/queues/rx-*; \
             do echo {} > $queue/rps_cpus; done",
            Net::Orders.name(),
            mask(cpu)
        );
        let status = Command::new("unshare").args(["--mount", "sh", "-ec", &script]).status()?;
        ensure!(status.success(), "packets cannot be steered to CPU {cpu}; it needs root and RPS");
        Ok(())
    }

    /// How many frames of clients each receive queue of a host has passed to AF_XDP.
    ///
    /// # Errors
    /// If `ethtool` fails.
    pub fn redirected_frames(&self, host: u8) -> Result<Vec<u64>> {
        let output = self.command(host).args(["ethtool", "-S", Net::Orders.name()]).output()?;
        ensure!(output.status.success(), "the queues' counters cannot be read: install ethtool");
        let text = String::from_utf8_lossy(&output.stdout);
        let counts = text.lines().filter_map(|line| line.split_once("_xdp_redirect: "));
        counts.map(|(_, count)| count.parse().context("a counter of `ethtool -S`")).collect()
    }
}

fn mask(cpu: usize) -> String {
    format!("{:x}{}", 1_u32 << (cpu % CPUS_PER_WORD), ",00000000".repeat(cpu / CPUS_PER_WORD))
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_mask_has_a_word_for_every_32_cpus() {
        assert_eq!([0, 31, 33].map(super::mask), ["1", "80000000", "2,00000000"]);
    }
}
