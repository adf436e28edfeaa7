//! The check, at a node's start, that the host is tuned.
//!
//! Limits: high-risk knobs are not required: they are the operator's decision.

use crate::files::Rooted;
use crate::knob::{Knob, Risk, checklist};
use crate::placement::Placement;
use crate::record::Record;
use crate::survey::{Finding, State, survey};
use crate::table;
use anyhow::Result;
use gavel_config::Topology;
use std::path::Path;

/// What is not tuned for `topology` on the host below `root`, one sentence each; those first that
/// matter most. Knobs named in `skip` are left out.
///
/// # Errors
/// If the host cannot be read.
pub fn not_tuned(root: &Path, topology: &Topology, skip: &[String]) -> Result<Vec<String>> {
    let host = Rooted::new(root);
    let cpus = Placement::of_topology(&host, topology)?;
    let required = checklist().iter().filter(|knob| knob.risk < Risk::High && !knob.advisory);
    // Earlier releases let an interrupt go to any NUMA node, and a host that they tuned must pass.
    let lenient = |knob: &Knob| Knob { on_own_node: false, ..knob.clone() };
    let knobs: Vec<Knob> =
        required.filter(|knob| !skip.contains(&knob.name)).map(lenient).collect();
    let found = survey(&host, &Vec::from_iter(&knobs), &cpus, &Record::read(&host)?)?;
    Ok(found.iter().filter(|finding| finding.state > State::InOrder).map(sentence).collect())
}

fn sentence(finding: &Finding<'_>) -> String {
    let name = &finding.knob.name;
    match (finding.state, finding.want.as_str()) {
        (State::AfterReboot, _) => format!("{name} waits for a restart of the host"),
        (_, "") => format!("{name} is not set"),
        (_, want) => match table::now(finding).as_str() {
            "-" => format!("{name} is not set, and should be {want}"),
            now => format!("{name} is {now}, and should be {want}"),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_config::Host;
    use std::fs;

    #[test]
    fn what_is_not_tuned_is_said_in_one_sentence_each() {
        let folder = tempfile::tempdir().unwrap();
        let host = Host { allowed_cpus: vec![0, 1], numa_nodes: vec![0, 0], fifo: false };
        let shared = Topology::built_in("shared").unwrap();
        let topology = Topology::parse("shared", shared, &host).unwrap();
        let put = |path: &str, text: &str| {
            let place = folder.path().join(path);
            fs::create_dir_all(place.parent().unwrap()).unwrap();
            fs::write(place, text).unwrap();
        };
        assert!(not_tuned(folder.path(), &topology, &[]).is_err(), "that is no host");
        put("sys/devices/system/cpu/online", "0-1\n");
        put("proc/sys/vm/swappiness", "60\n");
        put("proc/sys/vm/stat_interval", "10\n");
        put("sys/kernel/mm/transparent_hugepage/khugepaged/defrag", "1\n");
        put("proc/cmdline", "skew_tick=1\n");
        let said = not_tuned(folder.path(), &topology, &[]).unwrap();
        let expected = [
            "vm.swappiness is 60, and should be 10",
            "boot.rcu_normal is not set, and should be 1",
        ];
        assert_eq!(said, expected);
        let skip = ["vm.swappiness".to_owned()];
        assert_eq!(not_tuned(folder.path(), &topology, &skip).unwrap(), expected[1..]);
    }
}
