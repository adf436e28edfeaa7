//! gavel-tune as an operator or a script meets it: what it prints, and its exit statuses.

#![expect(clippy::unwrap_used, reason = "in a test, an unwrap that fails is a finding")]

use std::fs;
use std::path::Path;
use std::process::Command;

const PINNED: &str = "\
name = \"one\"
[[tile]]
name = \"all\"
agents = [\"gateway\", \"sequencer\", \"journal\", \"executor\", \"egress\"]
cpu = 3
idle = \"spin\"
";

/// Runs gavel-tune. Returns its exit status, and its standard output and error.
fn tune(root: &Path, words: &str) -> (i32, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_gavel-tune"));
    let topology = root.join("one.toml");
    command.arg("--root").arg(root).arg("--topology").arg(topology).args(words.split(' '));
    let output = command.output().unwrap();
    let text = [output.stdout, output.stderr].concat();
    (output.status.code().unwrap(), String::from_utf8(text).unwrap())
}

fn put(root: &Path, files: &[(&str, &str)]) {
    for (path, text) in files {
        let place = root.join(path);
        fs::create_dir_all(place.parent().unwrap()).unwrap();
        fs::write(place, text).unwrap();
    }
}

const SYSCTL: &str = "proc/sys/vm/stat_interval";
const DROP_IN: &str = "etc/default/grub.d/gavel-tune.cfg";

fn host() -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    let files = [
        ("one.toml", PINNED),
        (SYSCTL, "1\n"),
        ("sys/devices/system/cpu/online", "0-3\n"),
        ("proc/sys/kernel/random/boot_id", "first\n"),
        ("proc/cmdline", "quiet\n"),
        ("etc/default/grub", ""),
        ("proc/77/comm", "irqbalance\n"),
    ];
    put(folder.path(), &files);
    folder
}

#[test]
fn check_plan_apply_and_revert_work_across_a_reboot() {
    let folder = host();
    let root = folder.path();
    let read = |path: &str| fs::read_to_string(root.join(path)).unwrap();
    let (status, text) = tune(root, "check");
    assert!(status == 1 && text.contains("vm.stat_interval"), "{status}: {text}");
    assert!(text.contains("irqbalance runs: it moves interrupts back"), "{text}");
    let (status, text) = tune(root, "plan");
    assert!(status == 1 && text.contains("/proc/sys/vm/stat_interval"), "{status}: {text}");
    assert!(text.contains("\n  irqaffinity=0-2 isolcpus=managed_irq,domain,3 "), "{text}");
    assert_eq!(read(SYSCTL), "1\n", "a plan changes nothing");

    let (status, text) = tune(root, "apply");
    assert!(status == 3 && text.contains("run update-grub, and restart the host"), "{text}");
    let line = read(DROP_IN);
    assert!(line.contains("isolcpus=managed_irq,domain,3") && line.contains("irqaffinity=0-2"));

    // Simulate a reboot: kernel files are reset, and the new command line is in force.
    let words = line.lines().last().unwrap().split(" ").skip(1).collect::<Vec<_>>().join(" ");
    let booted = words.trim_end_matches('"').to_owned() + "\n";
    let anew = [
        (SYSCTL, "1\n"),
        ("proc/sys/kernel/random/boot_id", "second\n"),
        ("proc/cmdline", booted.as_str()),
    ];
    put(root, &anew);
    assert_eq!(tune(root, "check").0, 1);
    let (status, text) = tune(root, "apply");
    assert_eq!((status, read(SYSCTL).as_str()), (0, "10\n"), "{text}");
    assert_eq!(read(DROP_IN), line, "what is in force stays in force");

    let (status, text) = tune(root, "revert");
    assert_eq!((status, read(SYSCTL).as_str()), (3, "1\n"), "{text}");
    assert!(!root.join(DROP_IN).exists());
    assert!(tune(root, "revert").1.contains("Nothing to take back"));
}

#[test]
fn a_value_that_a_restart_has_set_anew_is_not_written_over() {
    let folder = host();
    let root = folder.path();
    assert_eq!(tune(root, "apply --only vm.stat_interval").0, 0);
    put(root, &[(SYSCTL, "2\n"), ("proc/sys/kernel/random/boot_id", "second\n")]);
    let (status, text) = tune(root, "revert");
    assert!(status == 0 && text.contains("was set anew by the last boot"), "{status}: {text}");
    assert_eq!(fs::read_to_string(root.join(SYSCTL)).unwrap(), "2\n");
}

#[test]
fn each_exit_status_has_its_cause() {
    let folder = host();
    let root = folder.path();
    let cases = [
        ("check --only cpu.governor", 4, "1 not on this host"),
        ("check --only no.such", 2, "there is no knob \"no.such\""),
        ("check --topology absent.toml", 2, "absent.toml cannot be read"),
        ("check --topology pinned", 2, "wants CPU 4"),
        ("measure", 2, "leave --root out"),
        ("explain vm.stat_interval", 0, "tuned, cpu-partitioning"),
        ("explain", 0, "boot.isolcpus"),
        ("", 2, "Usage"),
    ];
    for (words, expected, part) in cases {
        let mut command = Command::new(env!("CARGO_BIN_EXE_gavel-tune"));
        command.arg("--root").arg(root).args(words.split(' ').filter(|word| !word.is_empty()));
        let output = command.output().unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(expected), "{words}: {text}");
        assert!(text.contains(part), "{words}: {text}");
    }
    let (status, text) = tune(root, "check --json");
    let json: serde_json::Value = serde_json::from_str(&text).unwrap();
    assert_eq!((status, json["isolated"].as_str()), (1, Some("3")));
    assert_eq!(json["rivals"][0], "irqbalance");
    fs::write(root.join("sys/devices/system/cpu/online"), "3\n").unwrap();
    let (status, text) = tune(root, "check");
    assert!(status == 2 && text.contains("the kernel needs one"), "{status}: {text}");
}

#[test]
fn concurrent_runs_and_a_damaged_record_are_refused_and_nothing_is_changed() {
    let folder = host();
    let root = folder.path();
    let record = root.join("var/lib/gavel-tune/record.json");
    put(root, &[("var/lib/gavel-tune/record.lock", "")]);
    let other = fs::File::open(record.with_extension("lock")).unwrap();
    other.lock().unwrap();
    for verb in ["apply", "revert"] {
        let (status, text) = tune(root, verb);
        assert!(status == 2 && text.contains("another gavel-tune"), "{verb}: {status}: {text}");
    }
    drop(other);
    fs::write(&record, "{").unwrap();
    for verb in ["apply", "revert", "check"] {
        let (status, text) = tune(root, verb);
        assert!(status == 2 && text.contains("record.json is damaged"), "{verb}: {status}: {text}");
    }
    assert_eq!(fs::read_to_string(root.join(SYSCTL)).unwrap(), "1\n");
}

#[test]
fn the_partition_holds_all_cpus_of_the_node_and_leaves_one_to_the_system() {
    const CPUS: &str = "sys/fs/cgroup/gavel.slice/cpuset.cpus";
    const PARTITION: &str = "sys/fs/cgroup/gavel.slice/cpuset.cpus.partition";
    const APPLY: &str = "apply --with cgroup.cpus,cgroup.partition";
    let folder = host();
    let root = folder.path();
    let after = |housekeeping: &str, words: &str| {
        put(root, &[("one.toml", &format!("{PINNED}[housekeeping]\ncpus = [{housekeeping}]\n"))]);
        assert_eq!(tune(root, words).0, 3);
        [CPUS, PARTITION].map(|path| fs::read_to_string(root.join(path)).unwrap()).concat()
    };
    put(root, &[(CPUS, "\n"), (PARTITION, "member\n")]);
    assert_eq!(after("", APPLY), "\nmember\n", "housekeeping would run on the tile's CPU");
    assert_eq!(after("0, 1, 2", APPLY), "\nmember\n", "the system would have no CPU");
    assert_eq!(after("2", "apply"), "\nmember\n", "it is applied only on request");
    assert_eq!(after("2", APPLY), "2-3\nroot\n", "in `isolated` no thread would be balanced");
    assert_eq!(after("2", "revert"), "\nmember\n");
}

#[test]
fn ethtool_changes_only_the_named_card_and_reverts_it() {
    // A veth pair, a /sys and a record in namespaces of the test's own.
    const SET_UP: &str = "PATH=$PATH:/usr/sbin
        mount -t sysfs sysfs /sys
        mount -t tmpfs tmpfs /var/lib
        ip link add orders type veth peer name other
        ethtool -K orders gro on
        ethtool -K other gro on";
    const STEPS: &str = r#"
        for words in apply 'apply --card typo' 'apply --card orders' revert; do
            "$0" $words --only card.gro,card.lro,card.rx_usecs >&2 && status=0 || status=$?
            echo $status $( (ethtool -k orders; ethtool -k other) | sed -n 's/^generic-rec.*://p')
        done"#;
    let run = |script: &str| {
        let mut command = Command::new("unshare");
        command.args(["--map-root-user", "--net", "--mount", "sh", "-ec", script]);
        command.arg(env!("CARGO_BIN_EXE_gavel-tune")).output()
    };
    if !run(SET_UP).is_ok_and(|output| output.status.success()) {
        eprintln!("SKIPPED: needs user namespaces, ip and ethtool");
        return;
    }
    let output = run(&format!("{SET_UP}{STEPS}")).unwrap();
    let expected = "4 on on\n2 on on\n0 off on\n0 on on\n";
    assert_eq!(String::from_utf8_lossy(&output.stdout), expected, "{output:?}");
}

const ISOLATED: &str = "sys/devices/system/cpu/isolated";

#[test]
fn a_boot_parameter_is_judged_as_the_kernel_reads_it() {
    // The knob, the command line, the CPUs that the kernel shows, the exit status. CPU 3 is wanted.
    let cases = [
        ("isolcpus", "isolcpus=domain,managed_irq,3", Some("3"), 0),
        ("isolcpus", "isolcpus=nohz,domain,managed_irq,N", None, 0),
        ("isolcpus", "\"isolcpus=managed_irq,domain,1-3:1/2\"", None, 0),
        ("isolcpus", "isolcpus=3 isolcpus=managed_irq,3-3", Some("3"), 0),
        ("isolcpus", "isolcpus=managed_irq,domain,2,3", Some("2-3"), 0),
        ("isolcpus", "isolcpus=managed_irq,domain,3 isolcpus=2", None, 0),
        ("isolcpus", "isolcpus=3", Some("3"), 1),
        ("isolcpus", "isolcpus=managed_irq,domain,0-3:1/2", None, 1),
        ("isolcpus", "isolcpus=2 isolcpus=managed_irq,domain,3", None, 1),
        ("isolcpus", "isolcpus=managed_irq,domain,3", Some(""), 1),
        ("isolcpus", "a=\"b isolcpus=managed_irq,domain,3 c\"", None, 1),
        ("nohz_full", "nohz-full=3", Some("3"), 0),
        ("nohz_full", "isolcpus=nohz,domain,3", Some("3"), 0),
        ("nohz_full", "isolcpus=2 nohz_full=3", Some("  (null)"), 1),
        ("rcu_nocbs", "rcu_nocbs=1 rcu_nocbs=all", None, 0),
        ("rcu_nocbs", "rcu_nocbs=3 rcu_nocbs=1", None, 1),
        ("irqaffinity", "irqaffinity=2,0,1", None, 0),
        ("irqaffinity", "irqaffinity=0-N", None, 1),
        ("skew_tick", "skew_tick=0 skew-tick=0x1", None, 0),
        ("skew_tick", "skew_tick=1 skew_tick=0", None, 1),
        ("tsc", "tsc=reliable tsc=nowatchdog", None, 0),
    ];
    for (knob, line, shown, expected) in cases {
        let folder = host();
        put(folder.path(), &[("proc/cmdline", line)]);
        let file = if knob == "isolcpus" { ISOLATED } else { "sys/devices/system/cpu/nohz_full" };
        shown.inspect(|shown| put(folder.path(), &[(file, shown)]));
        let (status, text) = tune(folder.path(), &format!("check --only boot.{knob}"));
        assert_eq!(status, expected, "{line}: {text}");
    }
}

#[test]
fn no_restart_is_promised_while_an_earlier_word_would_win() {
    let in_grub = "GRUB_CMDLINE_LINUX=\"quiet isolcpus=1-2\" # for another program\n";
    let cases = [
        ("isolcpus=1-2", "", 1),
        ("quiet", in_grub, 1),
        ("quiet", &format!("#{in_grub}"), 3),
        ("quiet", &format!("{in_grub}GRUB_CMDLINE_LINUX=''"), 3),
        // The parameter that gavel-tune wrote for an earlier topology is replaced.
        ("isolcpus=managed_irq,domain,1-2", "", 3),
    ];
    for (line, grub, expected) in cases {
        let folder = host();
        put(folder.path(), &[("proc/cmdline", line), ("etc/default/grub.d/own.cfg", grub)]);
        let (status, text) = tune(folder.path(), "apply --only boot.isolcpus");
        assert_eq!(status, expected, "{line}, {grub}: {text}");
        assert_eq!(text.contains("obeys an earlier `isolcpus=1-2`"), expected == 1, "{text}");
    }
}

#[test]
fn a_default_apply_leaves_alone_what_the_kernel_lacks_and_what_hides_failing_memory() {
    const CLOCK: &str = "sys/devices/system/clocksource/clocksource0";
    let current = format!("{CLOCK}/current_clocksource");
    let available = format!("{CLOCK}/available_clocksource");
    let errors = "sys/devices/system/machinecheck/machinecheck0/ignore_ce";
    for (offered, after) in [("hpet acpi_pm \n", "hpet\n"), ("tsc hpet \n", "tsc\n")] {
        let folder = host();
        put(folder.path(), &[(&current, "hpet\n"), (&available, offered), (errors, "0\n")]);
        let (status, text) = tune(folder.path(), "apply");
        let read = |path: &str| fs::read_to_string(folder.path().join(path)).unwrap();
        assert_eq!(status, 3, "{text}");
        assert_eq!([read(&current), read(errors), read(SYSCTL)], [after, "0\n", "10\n"]);
    }
}

#[test]
fn a_host_without_a_screen_is_tuned_and_what_it_lacks_is_named() {
    let folder = host();
    put(folder.path(), &[("sys/class/graphics/fbcon/cursor_blink", "-1\n")]);
    assert_eq!(tune(folder.path(), "check --only console.cursor").0, 4);
    let (status, text) = tune(folder.path(), "apply");
    let skipped = text.lines().find(|line| line.starts_with("Skipped: ")).unwrap();
    assert!(status == 3 && skipped.contains("console.cursor"), "{status}: {text}");
}

#[test]
fn a_kernel_that_was_built_without_a_feature_is_not_called_tuned_for_it() {
    let folder = host();
    let booted = [("proc/cmdline", "rcu_nocbs=3"), ("proc/sys/kernel/osrelease", "6.1.0\n")];
    put(folder.path(), &booted);
    for (config, expected) in [("#\nCONFIG_RCU_NOCB_CPU=y\n", 0), ("#\nCONFIG_SMP=y\n", 4)] {
        put(folder.path(), &[("boot/config-6.1.0", config)]);
        assert_eq!(tune(folder.path(), "check --only boot.rcu_nocbs").0, expected);
    }
}

#[test]
fn a_reboot_that_did_not_bring_the_parameters_is_not_asked_for_again() {
    const WORDS: &str = "apply --only boot.skew_tick";
    let folder = host();
    assert_eq!(tune(folder.path(), WORDS).0, 3);
    put(folder.path(), &[("proc/sys/kernel/random/boot_id", "second\n")]);
    let (status, text) = tune(folder.path(), WORDS);
    assert!(status == 1 && text.contains("has booted without it"), "{status}: {text}");
}

#[test]
fn red_hat_gets_the_parameters_in_its_boot_entries_and_suse_is_told_to_add_them() {
    const ENTRY: &str = "boot/loader/entries/0-5.14.0.conf";
    const BEFORE: &str = "linux /vmlinuz\noptions root=/dev/sda1 ro\n";
    let folder = host();
    let root = folder.path();
    put(root, &[("usr/sbin/grub2-mkconfig", "")]);
    let (status, text) = tune(root, "apply");
    assert!(status == 1 && text.contains("give the kernel `skew_tick=1`"), "{status}: {text}");

    put(root, &[(ENTRY, BEFORE), ("usr/sbin/grubby", "")]);
    let (status, text) = tune(root, "apply");
    assert!(status == 3 && !text.contains("update-grub"), "{status}: {text}");
    assert!(!root.join(DROP_IN).exists());
    let entry = fs::read_to_string(root.join(ENTRY)).unwrap();
    let (_, options) = entry.split_once("options ").unwrap();
    put(root, &[("proc/cmdline", options), ("proc/sys/kernel/random/boot_id", "second\n")]);
    assert_eq!(tune(root, "check").0, 0, "{entry}");
    put(root, &[("boot/loader/entries/0-5.14.1.conf", BEFORE)]);
    assert_eq!(tune(root, "check").0, 1, "the new kernel's entry lacks them");
    assert_eq!(tune(root, "revert").0, 3);
    assert_eq!(fs::read_to_string(root.join(ENTRY)).unwrap(), BEFORE);
}

#[test]
fn grubby_replaces_no_parameter_of_the_operator_or_of_tuned() {
    const ENTRY: &str = "boot/loader/entries/0-4.18.0.conf";
    const BEFORE: &str = "options $kernelopts $tuned_params\n";
    let folder = host();
    let environment = "kernelopts=ro rcu_nocbs=1\ntuned_params=isolcpus=1\n";
    put(
        folder.path(),
        &[(ENTRY, BEFORE), ("usr/sbin/grubby", ""), ("boot/grub2/grubenv", environment)],
    );
    let (status, text) = tune(folder.path(), "apply --only boot.isolcpus,boot.rcu_nocbs");
    assert!(status == 1 && text.contains("the boot entry has `rcu_nocbs=1`"), "{status}: {text}");
    assert_eq!(fs::read_to_string(folder.path().join(ENTRY)).unwrap(), BEFORE);
}

#[test]
fn the_nodes_user_can_read_the_record_whatever_the_umask_was() {
    use std::os::unix::fs::MetadataExt;
    let folder = host();
    let mut shell = Command::new("sh");
    shell.args(["-c", "umask 077; $0 --root $1 apply", env!("CARGO_BIN_EXE_gavel-tune")]);
    assert_eq!(shell.arg(folder.path()).output().unwrap().status.code(), Some(3));
    let mode = |path| fs::metadata(folder.path().join(path)).unwrap().mode() & 0o777;
    assert_eq!(
        ["var/lib/gavel-tune", "var/lib/gavel-tune/record.json", DROP_IN].map(mode),
        [0o755, 0o644, 0o644]
    );
}

#[test]
fn interrupts_stay_on_their_numa_node_whose_cpus_stay_awake_and_take_the_kernels_packets() {
    const IRQ: &str = "proc/irq/40/smp_affinity_list";
    const RPS: &str = "sys/class/net/eth0/queues/rx-0/rps_cpus";
    const RSS: &str = "ethtool/eth0/rss/queues";
    let folder = host();
    let root = folder.path();
    let latency = |cpu| format!("sys/devices/system/cpu/cpu{cpu}/power/pm_qos_resume_latency_us");
    for (cpu, node, list) in [(0, 0, "0-1"), (1, 0, "0-1"), (2, 1, "2-3"), (3, 1, "2-3")] {
        let beside_cpu = format!("sys/devices/system/cpu/cpu{cpu}/node{node}/cpulist");
        let of_node = format!("sys/devices/system/node/node{node}/cpulist");
        put(root, &[(&beside_cpu, list), (&of_node, list), (&latency(cpu), "0\n")]);
    }
    put(root, &[(IRQ, "0-2\n"), ("proc/irq/40/node", "1\n"), (RPS, "0\n"), (RSS, "8\n")]);
    put(root, &[("gavel.toml", "[xdp]\norders = 'eth0'\n")]);
    let (status, text) =
        tune(root, &format!("apply --card eth0 --config {}/gavel.toml", root.display()));
    assert_eq!(status, 3, "{text}");
    let read = |path: &str| fs::read_to_string(root.join(path)).unwrap().trim().to_owned();
    assert_eq!([IRQ, RPS, RSS].map(read), ["2", "00000004", "1"]);
    assert_eq!([0, 1, 2, 3].map(|cpu| read(&latency(cpu))), ["0", "0", "2", "2"]);
}

#[test]
fn grubby_replaces_no_parameter_of_an_entry_that_is_not_the_default() {
    const OLDER: &str = "boot/loader/entries/0-4.18.0.conf";
    const BEFORE: &str = "options ro isolcpus=4-5\n";
    let folder = host();
    let newer = ("boot/loader/entries/0-5.14.0.conf", "options ro\n");
    put(folder.path(), &[(OLDER, BEFORE), newer, ("usr/sbin/grubby", "")]);
    let (status, text) = tune(folder.path(), "apply --only boot.isolcpus");
    assert!(status == 1 && text.contains("another boot entry has `isolcpus=4-5`"), "{text}");
    tune(folder.path(), "revert");
    assert_eq!(fs::read_to_string(folder.path().join(OLDER)).unwrap(), BEFORE);
}

const NEWER_ENTRY: &str = "boot/loader/entries/0-5.14.0.conf";

/// A host of each family, and the file that has its parameters for the next boot.
fn hosts_of_both_families() -> [(tempfile::TempDir, &'static str); 2] {
    let red_hat = host();
    put(red_hat.path(), &[(NEWER_ENTRY, "options ro\n"), ("usr/sbin/grubby", "")]);
    [(host(), DROP_IN), (red_hat, NEWER_ENTRY)]
}

/// Sets rcu_nocbs for a tile on each of these CPUs, and returns the exit status.
fn apply_for(root: &Path, cpus: &[u32]) -> i32 {
    let mut topology = PINNED.replace("cpu = 3", &format!("cpu = {}", cpus[0]));
    if let Some(cpu) = cpus.get(1) {
        topology = topology.replace("\"journal\", ", "");
        topology += "[[tile]]\nname = 'log'\nagents = ['journal']\nidle = 'spin'\n";
        topology += &format!("cpu = {cpu}\n");
    }
    put(root, &[("one.toml", &topology)]);
    tune(root, "apply --only boot.rcu_nocbs").0
}

fn reboot(root: &Path, line: &str) {
    put(root, &[("proc/cmdline", line), ("proc/sys/kernel/random/boot_id", "second\n")]);
}

#[test]
fn an_apply_after_a_revert_sets_the_parameters_that_only_the_running_kernel_still_has() {
    for (cpus, word) in [(&[2, 3][..], "rcu_nocbs=2-3"), (&[3], "rcu_nocbs=3")] {
        for (folder, written) in hosts_of_both_families() {
            apply_for(folder.path(), &[2, 3]);
            reboot(folder.path(), "ro rcu_nocbs=2-3\n");
            tune(folder.path(), "revert");
            let needs_nothing_more = written == NEWER_ENTRY && cpus.len() == 2;
            assert_eq!(apply_for(folder.path(), cpus), if needs_nothing_more { 0 } else { 3 });
            assert!(fs::read_to_string(folder.path().join(written)).unwrap().contains(word));
        }
    }
}

#[test]
fn a_revert_knows_the_running_kernels_parameters_after_a_later_apply() {
    for (folder, written) in hosts_of_both_families() {
        apply_for(folder.path(), &[2, 3]);
        reboot(folder.path(), "ro rcu_nocbs=2-3\n");
        apply_for(folder.path(), &[3]);
        tune(folder.path(), "revert");
        assert_eq!(apply_for(folder.path(), &[3]), 3);
        assert!(fs::read_to_string(folder.path().join(written)).unwrap().contains("rcu_nocbs=3"));
    }
}

#[test]
fn a_revert_knows_the_running_kernels_parameters_after_a_new_kernel_came_without_them() {
    let [_, (folder, entry)] = hosts_of_both_families();
    apply_for(folder.path(), &[2, 3]);
    reboot(folder.path(), "ro rcu_nocbs=2-3\n");
    put(folder.path(), &[(entry, "options ro\n")]);
    tune(folder.path(), "revert");
    assert_eq!(apply_for(folder.path(), &[3]), 3);
}

#[test]
fn an_apply_after_a_revert_sets_a_parameter_for_which_grub_has_another_value() {
    let folder = host();
    put(folder.path(), &[("etc/default/grub", "GRUB_CMDLINE_LINUX=\"rcu_nocbs=1\"\n")]);
    apply_for(folder.path(), &[3]);
    reboot(folder.path(), "rcu_nocbs=1 rcu_nocbs=3\n");
    tune(folder.path(), "revert");
    assert_eq!(apply_for(folder.path(), &[3]), 3);
}

#[test]
fn a_revert_keeps_the_operators_value_that_stands_before_ours() {
    const BOTH: &str = "options ro rcu_nocbs=1 rcu_nocbs=3\n";
    let [_, (folder, entry)] = hosts_of_both_families();
    apply_for(folder.path(), &[3]);
    put(folder.path(), &[(entry, BOTH)]);
    assert!(tune(folder.path(), "revert").1.contains("has `rcu_nocbs=1`"));
    assert_eq!(tune(folder.path(), "revert --leave-changed").0, 0);
    assert_eq!(fs::read_to_string(folder.path().join(entry)).unwrap(), BOTH);
}

#[test]
fn a_change_of_cpus_that_is_undone_before_the_reboot_does_not_reach_the_next_boot() {
    for (folder, written) in hosts_of_both_families() {
        apply_for(folder.path(), &[3]);
        reboot(folder.path(), "ro rcu_nocbs=3\n");
        assert_eq!(apply_for(folder.path(), &[2]), 3);
        apply_for(folder.path(), &[3]);
        assert!(fs::read_to_string(folder.path().join(written)).unwrap().contains("rcu_nocbs=3"));
    }
}

#[test]
fn a_value_that_the_operator_gives_another_entry_later_survives_apply_and_revert() {
    const OLDER: &str = "boot/loader/entries/0-4.18.0.conf";
    const OWN: &str = "options ro skew_tick=0\n";
    let apply = "apply --only boot.skew_tick";
    let tuned = "options ro skew_tick=1\n";
    let plain = "options ro\n";
    for (default, verb) in [(tuned, "revert"), (plain, "revert"), (plain, apply)] {
        let folder = host();
        put(folder.path(), &[(OLDER, plain), (NEWER_ENTRY, plain), ("usr/sbin/grubby", "")]);
        tune(folder.path(), apply);
        put(folder.path(), &[(OLDER, OWN), (NEWER_ENTRY, default)]);
        let (status, text) = tune(folder.path(), verb);
        assert!(status != 0 && text.contains("skew_tick=0"), "{verb}: {text}");
        assert_eq!(text.contains("--remove-args=skew_tick"), default == tuned, "{text}");
        assert_eq!(fs::read_to_string(folder.path().join(OLDER)).unwrap(), OWN, "{verb}");
    }
}

#[test]
fn a_revert_ends_although_tuned_has_set_the_same_parameter_meanwhile() {
    const BEFORE: &str = "options ro $tuned_params\n";
    let folder = host();
    put(folder.path(), &[(NEWER_ENTRY, BEFORE), ("usr/sbin/grubby", "")]);
    tune(folder.path(), "apply --only boot.skew_tick");
    put(folder.path(), &[("boot/grub2/grubenv", "tuned_params=skew_tick=0\n")]);
    assert_eq!(tune(folder.path(), "revert").0, 3);
    assert_eq!(fs::read_to_string(folder.path().join(NEWER_ENTRY)).unwrap(), BEFORE);
}
