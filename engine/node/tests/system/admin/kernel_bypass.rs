//! A node with AF_XDP whose loader comes and goes, and what its status and metrics say meanwhile.

use super::orders_during_pause::while_paused;
use super::{Api, configure, eventually};
use crate::support::{Client, Config, Node, NodeDir, client_frames};
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
use std::io::{ErrorKind, Read, Write};
use std::os::fd::AsFd;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

const ORDERS: &str = "198.18.0.1:9010";

/// A child process that is killed when dropped.
pub(super) struct Process(Child);

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// A process that holds a new network namespace; `None` without root.
pub(super) fn namespace() -> Option<Process> {
    let mut command = Command::new("unshare");
    command.args(["--net", "sh", "-c", "echo; exec cat"]);
    let mut holder = Process(command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().ok()?);
    holder.0.stdout.as_mut()?.read_exact(&mut [0]).ok().map(|()| holder)
}

/// Moves the calling thread into the holder's namespace, and runs a script there.
pub(super) fn enter(holder: &Process, script: &str) {
    let namespace = std::fs::File::open(format!("/proc/{}/ns/net", holder.0.id())).unwrap();
    move_into_link_name_space(namespace.as_fd(), Some(LinkNameSpaceType::Network)).unwrap();
    assert!(Command::new("sh").args(["-ec", script]).status().unwrap().success(), "{script}");
}

fn loader(place: &NodeDir) -> Process {
    loader_at(place, &place.path().join("socket"))
}

/// Starts the XDP loader as systemd would: with few capabilities, and without the node's CPUs,
/// environment variables and credentials.
fn loader_at(place: &NodeDir, socket: &Path) -> Process {
    let path = place.path().join("loader.toml");
    let text = format!(
        "[node]\ntopology = \"pinned\"\ndata_dir = \"$GAVEL_UNSET\"\n\
         [sessions]\nkeys = \"$CREDENTIALS_DIRECTORY/keys.toml\"\n\
         [xdp]\norders = \"eth0\"\nloader = {socket:?}\n"
    );
    std::fs::write(&path, text).unwrap();
    let mut command = Command::new("setpriv");
    command.args(["--inh-caps=-all", "--bounding-set=-all,+bpf,+net_admin,+net_raw,+dac_override"]);
    command.args([env!("CARGO_BIN_EXE_gaveld"), "--xdp-loader", "--config"]).arg(path);
    Process(command.args(["--listen", ORDERS]).spawn().unwrap())
}

fn order(client: &mut Client, number: u64) {
    client.send(&client_frames::bid(number));
    client.hear_report(number);
}

/// Makes the namespaces of the clients and of the server, and enters the server's.
fn network() -> Option<(Process, Process)> {
    let Some((clients, server)) = namespace().zip(namespace()) else {
        eprintln!("SKIPPED: a network namespace needs root");
        return None;
    };
    let wire = format!("ip link add wire up type veth peer eth0 netns {}", server.0.id());
    enter(&clients, &format!("{wire}; ip address add 198.18.0.2/24 dev wire"));
    enter(&server, "ip link set lo up; ip link set eth0 up; ip address add 198.18.0.1/24 dev eth0");
    Some((clients, server))
}

/// Starts a node with AF_XDP by a command that ends with the node's program.
fn start(command: Command) -> (NodeDir, Node) {
    start_with(command, Path::new("DIR/socket"))
}

fn start_with(mut command: Command, socket: &Path) -> (NodeDir, Node) {
    let place = NodeDir::new(&Config::default());
    configure(&place, &format!("[xdp]\norders = \"eth0\"\nloader = {socket:?}"));
    let text = std::fs::read_to_string(place.config()).unwrap();
    place.configure(&text.replace("[orders]\n", "[orders]\nopen = true\n"));
    let usual = place.command();
    command.args(usual.get_args().map(|it| if it == "127.0.0.1:0" { ORDERS.as_ref() } else { it }));
    let node = place.start_by(command);
    (place, node)
}

#[test]
fn the_oldest_session_gains_no_place_in_a_time_namespace() {
    let Some((clients, _server)) = network() else { return };
    let mut command = Command::new("unshare");
    command.args(["--time", "--monotonic=3600", env!("CARGO_BIN_EXE_gaveld")]);
    let (place, node) = start(command);
    let _loader = loader(&place);
    let api = Api::of(&place);
    let is_active = || api.metric("/metrics", "gavel_bypass_active{interface=\"eth0\"}") == 1.0;
    eventually("AF_XDP is in use", is_active);
    enter(&clients, "");
    let mut firms: Vec<_> = (1..=4).map(|session| Client::begin(node.address, session)).collect();
    firms.reverse();
    while_paused(&node, || firms.iter_mut().for_each(|firm| firm.send(&client_frames::bid(1))));
    let indexes: Vec<_> =
        firms.iter_mut().map(|firm| firm.hear_report(1).report().stamp.index).collect();
    assert!(indexes.is_sorted(), "{indexes:?}");
}

#[test]
fn bypass_follows_its_loader_and_status_and_metrics_say_what_runs() {
    let Some((clients, server)) = network() else { return };
    let (place, node) = start(Command::new(env!("CARGO_BIN_EXE_gaveld")));
    let api = Api::of(&place);
    let remote = |session| {
        enter(&clients, "");
        let client = Client::begin(node.address, session);
        enter(&server, "");
        client
    };
    let metric =
        |name| api.metric("/metrics", &format!("gavel_bypass_{name}{{interface=\"eth0\"}}"));
    let has = |code| {
        let issues = api.ok("GET /admin/status", "")["findings"].take();
        issues.as_array().unwrap().iter().any(|issue| issue["code"] == code)
    };
    assert!(metric("active") == 0.0 && has("bypass_off"));
    let mut early = remote(1);
    let _local = Client::begin(node.address, 2);

    let first = loader(&place);
    eventually("AF_XDP is in use", || metric("active") == 1.0);
    order(&mut early, 1);
    assert_eq!(["kernel_connections", "receive_bytes_total"].map(metric), [1.0, 0.0]);
    assert!(has("bypass_partial") && !has("bypass_off"));
    let mut late = remote(3);
    let before = metric("receive_bytes_total");
    order(&mut late, 1);
    assert_eq!(metric("receive_bytes_total") - before, client_frames::bid(1).len() as f64);
    assert_eq!(["connections", "native"].map(metric), [1.0, 1.0]);
    assert!(!has("bypass_no_timestamps"));

    drop(first);
    assert!(late.try_hear().is_none(), "a silent client is told that its connection has ended");
    node.wait_until_said("the loader has ended");
    eventually("AF_XDP is off", || metric("connections") == 0.0 && has("bypass_off"));
    order(&mut early, 2);
    let _second = loader(&place);
    eventually("AF_XDP is in use again", || metric("active") == 1.0);
    order(&mut remote(4), 1);
    order(&mut early, 3);
    assert_eq!(metric("kernel_connections"), 1.0);
}

#[test]
fn the_next_loader_resets_the_clients_of_a_node_that_died_with_its_loader() {
    let Some((clients, server)) = network() else { return };
    let run = tempfile::tempdir_in("/dev/shm").unwrap();
    let socket = run.path().join("socket");
    let (place, node) = start_with(Command::new(env!("CARGO_BIN_EXE_gaveld")), &socket);
    let first = loader_at(&place, &socket);
    let api = Api::of(&place);
    let metric =
        |name| api.metric("/metrics", &format!("gavel_bypass_{name}{{interface=\"eth0\"}}"));
    eventually("AF_XDP is in use", || metric("active") == 1.0);
    enter(&clients, "");
    let mut quiet = std::net::TcpStream::connect(node.address).unwrap();
    quiet.write_all(&client_frames::negotiate(1)).unwrap();
    quiet.set_read_timeout(Some(Duration::from_secs(20))).unwrap();
    assert!(quiet.read(&mut [0; 1_024]).unwrap() > 0);
    enter(&server, "");
    assert_eq!(metric("connections"), 1.0);

    // A stopped loader cannot react to the node's death before its own.
    let stop = Command::new("kill").args(["-STOP", &first.0.id().to_string()]).status();
    assert!(stop.unwrap().success());
    node.kill();
    drop(first);
    let _second = loader_at(&place, &socket);
    assert_eq!(quiet.read(&mut [0]).unwrap_err().kind(), ErrorKind::ConnectionReset);
}
