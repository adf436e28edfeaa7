//! Finds the topology that a node is configured with, and fits it to this host.
//!
//! Not here: what topologies mean (gavel-config), reading the host's /sys (gavel-tuning).

use super::path_expansion::{Origin, absolute};
use gavel_config::{Appliance, ConfigError, Host, Settings, Topology};
use gavel_io::cpu;
use gavel_tuning::files::Rooted;
use gavel_tuning::hardware;
use std::path::Path;

/// The topology that `settings` name, checked against the CPUs that this process can use.
pub(super) fn load(
    origin: &Origin<'_>,
    settings: &Settings,
    notes: &mut Vec<String>,
) -> Result<Topology, ConfigError> {
    let name = &settings.topology;
    let files = Rooted::new(Path::new("/"));
    let allowed_cpus = cpu::reachable_cpus(hardware::isolated(&files).iter());
    if let Some(appliance) = Appliance::named(name, settings) {
        let hardware = hardware::read(&files, &allowed_cpus.into_iter().collect(), settings);
        return appliance
            .on(&hardware)
            .map_err(|unfit| origin.refuse(&format!("is {name:?}: {}", unfit.what), &unfit.fix));
    }
    let numa_nodes = allowed_cpus.iter().map(|cpu| cpu::numa_node(*cpu).unwrap_or(0)).collect();
    let host = Host { allowed_cpus, numa_nodes, fifo: false };
    if let Some(text) = Topology::built_in(name) {
        return Topology::parse(&format!("topologies/{name}.toml"), text, &host);
    }
    let path = origin.path(Path::new(name), notes)?;
    if !path.exists() {
        let what = format!("is {name:?}, and there is no file {}", absolute(&path).display());
        let fix = "Write \"appliance\", \"two-cores\", \"shared\" or \"pinned\", or the path of a \
                   topology of your own. For tests there are \"appliance-trial-4\", -8 and -16";
        return Err(origin.refuse(&gavel_text::without_secrets(&what), fix));
    }
    Topology::parse(&path.display().to_string(), &origin.text(&path)?, &host)
}
