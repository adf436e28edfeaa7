//! What the kernel counts of a card and of a node's tiles.
//!
//! Source: proc_interrupts(5), proc_pid_status(5), proc_pid_stat(5).

use std::fs;
use std::path::Path;

/// The interrupts of a card on all CPUs; `None` if it has no interrupts of its own.
pub(super) fn interrupts(card: &str) -> Option<u64> {
    // A virtio card has those of the PCI function above it.
    let folders = ["device/msi_irqs", "device/../msi_irqs"];
    let irqs =
        folders.iter().find_map(|it| fs::read_dir(format!("/sys/class/net/{card}/{it}")).ok())?;
    let irqs: Vec<_> =
        irqs.flatten().map(|irq| format!("{}:", irq.file_name().display())).collect();
    Some(sum_of(&fs::read_to_string("/proc/interrupts").ok()?, &irqs))
}

fn sum_of(table: &str, irqs: &[String]) -> u64 {
    let count = |line: &str| {
        let mut cells = line.split_whitespace();
        let irq = cells.next()?;
        let counts = cells.map_while(|cell| cell.parse::<u64>().ok());
        irqs.iter().any(|it| it == irq).then(|| counts.sum::<u64>())
    };
    table.lines().filter_map(count).sum()
}

/// How often some threads were disturbed.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Disturbances {
    pub(super) involuntary_switches: u64,
    pub(super) page_faults: u64,
}

impl Disturbances {
    /// Of the threads of a process that are pinned to one of these CPUs; `None` if none is.
    pub(super) fn of(process: u32, cpus: &[usize]) -> Option<Self> {
        let threads = fs::read_dir(format!("/proc/{process}/task")).ok()?.flatten();
        threads.filter_map(|thread| Self::of_thread(&thread.path(), cpus)).reduce(|all, one| Self {
            involuntary_switches: all.involuntary_switches + one.involuntary_switches,
            page_faults: all.page_faults + one.page_faults,
        })
    }

    fn of_thread(folder: &Path, cpus: &[usize]) -> Option<Self> {
        let status = fs::read_to_string(folder.join("status")).ok()?;
        let number =
            |name| status.lines().find_map(|line| line.strip_prefix(name)?.trim().parse().ok());
        number("Cpus_allowed_list:").filter(|cpu: &u64| cpus.contains(&(*cpu as usize)))?;
        let stat = fs::read_to_string(folder.join("stat")).ok()?;
        // The minor and the major faults are the eighth and the tenth field after the name.
        let fields: Vec<_> = stat.rsplit_once(") ")?.1.split(' ').collect();
        let page_faults = [7, 9].iter().filter_map(|at| fields.get(*at)?.parse::<u64>().ok()).sum();
        Some(Self { involuntary_switches: number("nonvoluntary_ctxt_switches:")?, page_faults })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_interrupts_of_a_card_are_summed_over_its_lines_and_all_cpus() {
        let table = "  CPU0 CPU1\n 4: 100 0 IO-APIC 4-edge ttyS0\n 45: 3 4 PCI-MSI 1 eth0-0\n46: 0 5 PCI-MSI\n";
        assert_eq!(sum_of(table, &["45:".into(), "46:".into()]), 12);
    }
}
