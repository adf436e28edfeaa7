//! `gavel directory`, and etcd's public clients against what it starts.

use crate::{GAVEL, Running, SMALL, TIMEOUT, client, folder, is_installed, start, until};
use gavel_client::Client;
use gavel_directory_client::etcd::LeaseId;
use gavel_directory_client::{Call, Reply};
use gavel_lab::node::{PrivateNode, Setup};
use gavel_types::{SessionUuid, SymbolId};
use std::path::Path;
use std::process::{Command, Stdio};

pub(crate) fn gavel(line: &str) -> Command {
    let mut command = Command::new(GAVEL);
    command.args(line.split(' '));
    command
}

pub(crate) fn succeed(command: &mut Command) -> String {
    let output = command.stderr(Stdio::inherit()).output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    assert!(output.status.success(), "{command:?}: {text}");
    text
}

/// Returns the endpoints of the directory, without its groups.
fn up(dir: &Path, flags: &str) -> (Running, String) {
    std::fs::write(dir.join("small.toml"), format!("\u{feff}{SMALL}")).unwrap();
    let line =
        format!("directory up --listen 127.0.0.1:0 --config small.toml --ready-file ready {flags}");
    let process = Running(gavel(&line).current_dir(dir).env("TMPDIR", dir).spawn().unwrap());
    let ready = until("the ready file", || std::fs::read_to_string(dir.join("ready")).ok());
    let endpoints = ready.lines().filter_map(|line| line.rsplit(' ').next()?.strip_prefix("etcd="));
    (process, endpoints.collect::<Vec<_>>().join(","))
}

#[test]
fn etcdctl_and_python_clients_work_on_one_node_and_on_three() {
    let Some(python) = std::env::var_os("GAVEL_PYTHON").filter(|_| is_installed("etcdctl")) else {
        return println!("SKIPPED: needs etcdctl, and GAVEL_PYTHON, which `cargo xtask test` sets");
    };
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/directory/etcd_clients.py");
    for flags in ["--nodes 1", "--nodes 3"] {
        let dir = folder();
        let (_process, endpoints) = up(dir.path(), flags);
        succeed(Command::new(&python).arg(script).env("ETCDCTL_ENDPOINTS", endpoints));
    }
}

#[test]
fn clients_get_descriptors_up_to_the_hard_limit_but_not_those_of_the_journal() {
    let (dir, mut cluster) = start(1);
    let at = cluster.nodes[0].addr();
    cluster.nodes[0].kill().unwrap();
    let serve = format!("directory serve --config node-1.toml --data node-1 --listen {at}");
    let line = format!("ulimit -Sn 100; ulimit -Hn 400; exec \"$0\" {serve}");
    let _node =
        Running(Command::new("sh").args(["-c", &line, GAVEL]).current_dir(&dir).spawn().unwrap());
    let mut served = [0; 120].map(|_| client(&[at]));
    served.iter_mut().for_each(|client| drop(client.get("k").unwrap()));
    let mut surplus = [0; 300].map(|_| std::net::TcpStream::connect(at).unwrap());
    surplus[299].set_read_timeout(Some(TIMEOUT / 3)).unwrap();
    assert_eq!(std::io::Read::read(&mut surplus[299], &mut [0]).unwrap(), 0);
    // These values fill a segment of the journal.
    (0..4).for_each(|_| _ = served[0].put("k", vec![1; 1_000_000]).unwrap());
}

#[test]
fn shards_and_measurements_run_from_the_command_line() {
    let dir = folder();
    let (_process, endpoints) = up(dir.path(), "--groups 2");
    let run = |line| succeed(&mut gavel(&format!("directory {line} --endpoints {endpoints}")));
    run("shards join 1");
    run("shards put k v");
    assert_eq!(run("shards join 2 --json"), "{\"moved\":32}\n");
    run("shards move 1 2");
    assert!(run("shards map").starts_with("1 2\n2 1\n"));
    run("shards leave 1");
    assert_eq!(run("shards get k"), "v\n");
    let lab = |line| succeed(&mut gavel(&format!("lab {line} --json --endpoints {endpoints}")));
    assert!(lab("directory-scale watchers 100").contains("\"events\":10000"));
    assert!(lab("directory-scale keys 3000").contains("\"keys\":3000"));
    assert!(lab("directory-bench batch --seconds 1").contains("\"failed\":0"));
}

#[test]
fn a_client_finds_the_registered_cluster_of_its_symbol() {
    let (dir, cluster) = start(1);
    let at = cluster.nodes[0].addr();
    let config = dir.path().join("engine.toml");
    std::fs::write(&config, format!("{SMALL}[book]\norders_max = 65536\n")).unwrap();
    let setup =
        Setup { config: Some(config), data: Some(dir.path().join("engine")), ..Setup::default() };
    let mut engine = PrivateNode::start_as(GAVEL.into(), &setup).unwrap();
    let line = format!("directory register east {} --ttl-ms 1000 --endpoints {at}", engine.addr());
    let _register = Running(gavel(&line).spawn().unwrap());
    succeed(&mut gavel(&format!("directory symbols assign 1 east --endpoints {at}")));
    let mut directory = client(&[at]);
    let found =
        until("a registration", || directory.locate(SymbolId(1), SessionUuid([1; 16])).ok());
    let mut orders = Client::connect(found).unwrap();
    assert!(orders.poll_until(TIMEOUT, &mut |_| {}, Client::is_established).unwrap());
    engine.kill().unwrap();
    let mut map = gavel(&format!("directory symbols map --endpoints {at}"));
    until("the lease's end", || (succeed(&mut map) == "1 east \n").then_some(()));

    // Neither kind of node starts on the other's data.
    for (line, words) in [
        ("node --data node-1", "the log of a directory node"),
        ("directory serve --config node-1.toml --data engine", "a matching engine's log"),
    ] {
        let output =
            gavel(&format!("{line} --listen 127.0.0.1:0")).current_dir(&dir).output().unwrap();
        assert_eq!(output.status.code(), Some(3));
        assert!(String::from_utf8_lossy(&output.stderr).contains(words), "{output:?}");
    }
}

#[test]
fn a_node_renews_its_lease_instead_of_registering_again() {
    let (dir, cluster) = start(1);
    let at = cluster.nodes[0].addr();
    let config = dir.path().join("engine.toml");
    let section = format!("[directory]\nendpoints = ['http://{at}/']\ncluster = 'east'\n");
    std::fs::write(&config, format!("{SMALL}[book]\norders_max = 65536\n{section}")).unwrap();
    let setup = Setup { config: Some(config), ..Setup::default() };
    let engine = PrivateNode::start_as(GAVEL.into(), &setup).unwrap();
    let mut directory = client(&[at]);
    let key = format!("/gavel/clusters/east/{}", engine.addr());
    let id = until("a registration", || directory.get(&key).unwrap()).lease;
    let mut left_s = i64::MAX;
    until("a renewal", || {
        let reply = directory.call(Call::TimeToLive(LeaseId { id, keys: false })).unwrap();
        let Reply::TimeToLive(lease) = reply else { panic!("{reply:?}") };
        (lease.ttl > std::mem::replace(&mut left_s, lease.ttl)).then_some(())
    });
}
