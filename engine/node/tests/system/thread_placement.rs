//! Where a node's threads run. The derivation of `appliance` is tested in gavel-tuning.

use crate::support::node::run;
use crate::support::{Client, Config, NodeDir, client_frames};
use std::collections::BTreeMap;
use std::fs;
use std::process::Command;

const GAVELD: &str = env!("CARGO_BIN_EXE_gaveld");

/// Two CPUs that this process may use.
fn two_cpus() -> Option<[String; 2]> {
    let cpus = gavel_io::cpu::allowed_cpus();
    let two = cpus.first_chunk().map(|two: &[usize; 2]| two.map(|cpu| cpu.to_string()));
    two.or_else(|| {
        eprintln!("SKIPPED: it needs two CPUs");
        None
    })
}

/// The CPUs that each of a process's own threads may use, by the thread's name.
fn threads(process: u32) -> BTreeMap<String, String> {
    let tasks = fs::read_dir(format!("/proc/{process}/task")).unwrap().flatten();
    let statuses = tasks.filter_map(|task| fs::read_to_string(task.path().join("status")).ok());
    let entry = |status: String| {
        let field = |name| status.lines().find_map(|line| line.strip_prefix(name)).unwrap().trim();
        (field("Name:").to_owned(), field("Cpus_allowed_list:").to_owned())
    };
    statuses.map(entry).filter(|(name, _)| name.starts_with("gavel")).collect()
}

#[test]
fn a_trial_of_the_appliance_trades_and_keeps_all_other_threads_on_housekeeping_cpus() {
    let Some([first, second]) = two_cpus() else { return };
    let place = NodeDir::new(&Config::default());
    let mut command = Command::new("taskset");
    command.args(["--cpu-list", &format!("{first},{second}"), GAVELD]);
    place.arguments(&mut command, &place.data());
    command.args(["--topology", "appliance-trial-16"]);
    let node = place.start_by(command);
    let mut client = Client::begin(node.address, 1);
    client.send(&(1..=100).flat_map(client_frames::bid).collect::<Vec<u8>>());
    (1..=100).for_each(|number| _ = client.hear_report(number));
    client.end();
    let mut threads = threads(node.id());
    node.stop();
    assert_eq!(threads.remove("gavel-gateway"), Some(second.clone()));
    for tile in ["gavel-journal", "gavel-executor"] {
        let cpus = threads.remove(tile).unwrap();
        assert_eq!(cpus.replace('-', ","), format!("{first},{second}"), "{tile}");
    }
    assert!(threads.contains_key("gavel-signals"), "{threads:?}");
    assert!(threads.values().all(|cpus| *cpus == first), "{threads:?}");
}

#[test]
fn the_appliance_on_two_cpus_is_refused_with_a_way_out() {
    let Some(cpus) = two_cpus() else { return };
    if !fs::read_to_string("/sys/devices/system/cpu/isolated").is_ok_and(|it| it.trim().is_empty())
    {
        return eprintln!("SKIPPED: this host may have isolated CPUs");
    }
    let mut command = Command::new("taskset");
    command.args(["--cpu-list", &cpus.join(","), GAVELD, "--check", "--topology", "appliance"]);
    run(command).assert(2, &["is \"appliance\"", "needs 2 cores", "\"appliance-trial-4\""]);
}

/// Under `isolcpus=`, a process starts with the other CPUs only, as it does here under `taskset`.
#[test]
fn a_tile_reaches_an_isolated_cpu_that_the_process_did_not_start_with() {
    let Some([first, second]) = two_cpus() else { return };
    let place = NodeDir::new(&Config::default());
    let list = place.path().join("isolated");
    let with_isolated = |cpus: &str, line: &[&str]| {
        fs::write(&list, cpus).unwrap();
        let script = "mount --bind \"$0\" /sys/devices/system/cpu/isolated && exec \"$@\"";
        let mut command = Command::new("unshare");
        command.args(["--map-root-user", "--mount", "sh", "-c", script]).arg(&list);
        command.args(["taskset", "--cpu-list", &first]).args(line).output()
    };
    if !with_isolated("", &["true"]).is_ok_and(|output| output.status.success()) {
        return eprintln!("SKIPPED: it needs user and mount namespaces");
    }
    let printed = |isolated| {
        let line = [GAVELD, "--check", "--print-topology", "--topology", "appliance-trial-4"];
        String::from_utf8(with_isolated(isolated, &line).unwrap().stdout).unwrap()
    };
    let gateway = "agents = [\"gateway\", \"sequencer\", \"egress\"]\ncpu = ";
    assert!(printed("").contains(&format!("{gateway}\"any\"\n")), "{}", printed(""));
    assert!(printed(&second).contains(&format!("{gateway}{second}\n")), "{}", printed(&second));
}
