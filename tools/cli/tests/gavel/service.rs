//! A node under a service manager: notifications, events, postmortem, upgrades, the manual.

use crate::gavel;
use crate::venue::{GAVEL, Venue, WITHIN, fill_a_segment, trade, wait};
use gavel_lab::Signal;
use serde_json::Value;
use std::fs::{self, File};
use std::os::unix::net::UnixDatagram;
use std::process::{Child, Command, Stdio};

/// A name that would forge a line, clear the terminal and reverse the rest.
const HOSTILE: &str = "a\"\n{}\u{1b}[2J\u{9b}\u{202e}";

/// A node that writes all its output to the file `said`.
struct Service(Child);

impl Service {
    fn start(venue: &Venue, flags: &[&str], environment: &[(&str, &str)]) -> Self {
        let said = File::create(venue.path("said")).unwrap();
        let mut command = Command::new(GAVEL);
        command.current_dir(venue.path("")).envs(environment.iter().copied()).stdin(Stdio::piped());
        command.args(["node", "--listen", "127.0.0.1:0", "--config", "venue.toml"]).args(flags);
        Self(command.stdout(said.try_clone().unwrap()).stderr(said).spawn().unwrap())
    }

    fn terminate(&self) {
        assert!(Command::new("kill").arg(self.0.id().to_string()).status().unwrap().success());
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

fn said(venue: &Venue, part: &str) -> String {
    let read = || fs::read_to_string(venue.path("said")).unwrap();
    wait(part, || read().contains(part));
    read()
}

fn recorded(venue: &Venue, data: &str, id: &str) -> usize {
    let (_, recording) = venue.attempt(&format!("node postmortem {data}"));
    recording["events"].as_array().into_iter().flatten().filter(|event| event["id"] == id).count()
}

#[test]
fn the_service_manager_hears_ready_and_stopping() {
    let venue = Venue::new();
    let short = tempfile::tempdir().unwrap();
    let path = short.path().join("notify");
    let manager = UnixDatagram::bind(&path).unwrap();
    manager.set_read_timeout(Some(WITHIN)).unwrap();
    let hear = |part: &str| loop {
        let mut bytes = [0; 1_024];
        let length = manager.recv(&mut bytes).unwrap();
        let text = String::from_utf8_lossy(&bytes[..length]).into_owned();
        if text.contains(part) {
            return text;
        }
    };
    let environment = [("NOTIFY_SOCKET", path.to_str().unwrap())];
    let node = Service::start(&venue, &[], &environment);
    let address = hear("READY=1").split_whitespace().last().unwrap().parse().unwrap();
    trade(address, "buy 1 @ 5");
    let _second = Service::start(&venue, &[], &environment);
    hear("is in use by process");
    node.terminate();
    hear("STOPPING=1");
}

#[test]
fn a_name_stays_text_in_both_formats_and_in_the_postmortem_of_a_kill() {
    let venue = Venue::new();
    let is_text = |text: &str| {
        text.contains(r"\n{}\u001b[2J\u009b\u202e")
            && !text.contains(['\u{1b}', '\u{9b}', '\u{202e}'])
    };
    // The node would not make a directory of this name itself.
    fs::create_dir(venue.path(HOSTILE)).unwrap();
    let node = Service::start(&venue, &["--data", HOSTILE], &[]);
    assert!(is_text(&said(&venue, "to trade")));
    wait("it is recorded", || recorded(&venue, HOSTILE, "serving") == 1);
    assert_eq!(venue.json(0, &format!("node postmortem {HOSTILE}"))["running"], true);
    let killed = format!("process {} recorded no exit", node.0.id());
    drop(node);

    let mut node = Service::start(&venue, &["--data", HOSTILE, "--log-format", "json"], &[]);
    said(&venue, "\"serving\"");
    node.terminate();
    assert!(node.0.wait().unwrap().success());
    let log = said(&venue, "\"stopped\"");
    let events: Vec<Value> = log.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let starting = events.iter().find(|event| event["id"] == "starting").unwrap();
    assert!(is_text(&log) && starting["message"].as_str().unwrap().ends_with(HOSTILE), "{log}");
    let shown =
        String::from_utf8(gavel(&venue.path(""), &["node", "postmortem", HOSTILE]).stdout).unwrap();
    assert!(is_text(&shown) && shown.contains(&killed), "{shown}");
    assert_eq!(shown.matches("recorded no exit").count(), 1, "{shown}");
}

/// The member waits, with its binary gone, until the others wake up and send it a snapshot.
#[test]
fn a_member_restarts_itself_with_its_cpus_after_an_upgrade_removed_its_binary() {
    let venue = Venue::new();
    let cpus = gavel_io::cpu::allowed_cpus();
    let tile = "[[tile]]\nname = 'hot'\nidle = 'park'\ncpu = 'any'\n\
        agents = ['gateway', 'sequencer', 'journal', 'executor', 'egress']\n";
    let topology = venue.path("topology.toml");
    fs::write(&topology, format!("name = 'own'\n[housekeeping]\ncpus = [{}]\n{tile}", cpus[0]))
        .unwrap();
    let config = format!("[node]\ntopology = {topology:?}\n{}", crate::venue::CONFIG);
    fs::write(venue.path("venue.toml"), config).unwrap();
    fs::hard_link(GAVEL, venue.path("gavel")).unwrap();
    let mut cluster = venue.cluster(&venue.path("gavel"));
    let addrs = cluster.addrs();
    fill_a_segment(addrs[0]);
    cluster.kill(addrs[2]).unwrap();
    fs::remove_dir_all(venue.path("nodes/node-3")).unwrap();
    fill_a_segment(addrs[0]);
    for (addr, data) in addrs.iter().zip(["nodes/node-1", "nodes/node-2"]) {
        venue.snapshot(data, || cluster.signal(*addr, Signal::USR1).unwrap());
    }
    addrs[..2].iter().for_each(|addr| cluster.suspend(*addr).unwrap());
    cluster.restart(addrs[2]).unwrap();
    wait("it runs", || cluster.is_ready(addrs[2]).unwrap());
    fs::remove_file(venue.path("gavel")).unwrap();
    addrs[..2].iter().for_each(|addr| cluster.signal(*addr, Signal::CONT).unwrap());
    wait("it serves again", || {
        recorded(&venue, "nodes/node-3", "serving") >= 2 && cluster.is_ready(addrs[2]).unwrap()
    });
    let allowed = |status: &str| {
        status.lines().find(|line| line.starts_with("Cpus_allowed:")).map(str::to_owned)
    };
    let pid = fs::read_to_string(venue.path("nodes/node-3/LOCK")).unwrap();
    let tasks = fs::read_dir(format!("/proc/{}/task", pid.trim())).unwrap().flatten();
    let mut tasks = tasks.filter_map(|task| fs::read_to_string(task.path().join("status")).ok());
    let hot = tasks.find(|status| status.contains("gavel-hot")).unwrap();
    assert_eq!(allowed(&hot), allowed(&fs::read_to_string("/proc/self/status").unwrap()));
}

#[test]
fn mistakes_in_a_members_setup_are_named() {
    let venue = Venue::new();
    let mut cluster = venue.cluster(GAVEL.as_ref());
    wait("it has joined", || recorded(&venue, "nodes/node-2", "leader") > 0);
    trade(cluster.addrs()[0], "book");
    cluster.stop().unwrap();
    let config = fs::read_to_string(venue.path("nodes/node-2.toml")).unwrap();
    let key = venue.path("nodes/cluster.key");
    let text = fs::read_to_string(&key).unwrap();
    fs::write(&key, format!("\u{feff}{}", text.replace('\n', "\r\n"))).unwrap();
    let refused = "belongs to node 2 of cluster \"private\"";
    for (config, flag, part) in [
        (config.replace("node = 2", "node = 3"), "--data=nodes/node-2", refused),
        (config.replace("\"private\"", "\"other\""), "--data=nodes/node-2", refused),
        (config.replace("cluster.key", "none.key"), "--check", "Copy it from another node"),
        (config.clone(), "--check", "correct orders.listen"),
        (config, "--data=empty", "no leader is known"),
    ] {
        fs::write(venue.path("venue.toml"), config).unwrap();
        let _node = Service::start(&venue, &[flag], &[]);
        said(&venue, part);
    }
}

#[test]
fn bash_completes_verbs_and_is_left_to_quote_file_names_itself() {
    let venue = Venue::new();
    fs::write(venue.path("script"), gavel(&venue.path(""), &["completions", "bash"]).stdout)
        .unwrap();
    fs::write(venue.path("x$(touch ran) y"), "").unwrap();
    let complete = |words: &[&str]| {
        let script = r#". ./script; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1))
            _gavel gavel "${@: -1}" "${@: -2:1}"; printf '%s\n' "${COMPREPLY[@]}""#;
        let mut bash = Command::new("bash");
        bash.current_dir(venue.path("")).args(["-c", script, "bash", "gavel"]).args(words);
        String::from_utf8(bash.output().unwrap().stdout).unwrap()
    };
    assert_eq!(complete(&["data", "journal", "dif"]), "diff\n");
    assert_eq!(complete(&["st"]), "status\n", "former spellings are not offered");
    assert_eq!(complete(&["venue", "st"]), "stop-orders\nstart-orders\n");
    assert_eq!(complete(&["trade", "--key", "x"]), "\n");
    assert!(!venue.path("ran").exists());
}

#[test]
fn every_program_and_verb_has_a_manual_page() {
    let venue = Venue::new();
    assert!(gavel(&venue.path(""), &["man", "man1"]).status.success());
    for (page, part) in [
        ("gaveld", r"log\-format"),
        ("gavel-data-journal-diff", "differ"),
        ("gavel-tune", "revert"),
        ("gavel-load-run", "connect"),
    ] {
        let text = fs::read_to_string(venue.path(&format!("man1/{page}.1"))).unwrap();
        assert!(text.contains(part), "{text}");
    }
}

#[test]
fn a_reload_that_the_node_refuses_fails_the_units_reload_command() {
    let venue = Venue::new();
    let runtime = venue.path("");
    let environment = [("RUNTIME_DIRECTORY", runtime.to_str().unwrap())];
    let node = Service::start(&venue, &["--admin", "127.0.0.1:0"], &environment);
    said(&venue, "Serving orders");
    let reload = || {
        let words = ["node", "--reload", &node.0.id().to_string()];
        Command::new(GAVEL).args(words).envs(environment).output().unwrap()
    };
    assert!(reload().status.success());
    fs::write(venue.path("venue.toml"), "[admin]\nno_such_key = 1\n").unwrap();
    let refused = reload();
    assert_eq!(refused.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&refused.stderr).contains("no_such_key"), "{refused:?}");
    fs::write(venue.path("venue.toml"), crate::venue::CONFIG).unwrap();
    assert!(reload().status.success());
}
