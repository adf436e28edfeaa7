//! The directory as its users meet it: real nodes, the SDK, etcd's clients, and etcd itself.
#![allow(clippy::unwrap_used, reason = "a test says what it expects by failing")]

mod access;
mod beside_etcd;
mod commands;
mod grpc;
mod moves;
mod operation;
mod recovery;
mod sdk;
mod shards;
mod silence;

use gavel_command::pause::Wait;
use gavel_directory_client::{Api, Config, Directory};
use gavel_lab::directory::{DirectorySetup, PrivateDirectory};
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::process::{Child, Command};
use std::time::Duration;
use tempfile::TempDir;

const GAVEL: &str = env!("CARGO_BIN_EXE_gavel");
const TIMEOUT: Duration = Duration::from_secs(60);
const SMALL: &str = "[journal]\nsegment_mib = 4\n[snapshots]\nevery_records = 20000\n";

fn folder() -> TempDir {
    tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap()
}

/// The nodes are dropped before their folder.
fn start(nodes: u8) -> (TempDir, PrivateDirectory) {
    let dir = folder();
    let setup = DirectorySetup {
        nodes,
        dir: dir.path().into(),
        config: SMALL.into(),
        ..Default::default()
    };
    (dir, PrivateDirectory::start(GAVEL.as_ref(), &setup).unwrap())
}

fn config(endpoints: &[SocketAddr], api: Api) -> Config {
    let mut config = Config::new(endpoints);
    config.api = api;
    config.timeout = TIMEOUT;
    config.silence = TIMEOUT / 4;
    config
}

fn client(endpoints: &[SocketAddr]) -> Directory {
    Directory::new(config(endpoints, Api::Binary))
}

fn until<T>(what: &str, mut look: impl FnMut() -> Option<T>) -> T {
    Wait { within: TIMEOUT, every: Duration::from_millis(5) }.find(what, || Ok(look())).unwrap()
}

/// The leader's index among the nodes.
fn leader(cluster: &PrivateDirectory) -> usize {
    leader_of(&mut client(&cluster.endpoints()))
}

fn leader_of(client: &mut Directory) -> usize {
    until("a leader", || (client.status().unwrap().leader as usize).checked_sub(1))
}

/// Sends a request such as `GET /health`, and leaves the response unread.
fn send(node: SocketAddr, request: &str, body: &str) -> TcpStream {
    let mut stream = TcpStream::connect(node).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    let text = format!("{request} HTTP/1.0\r\nContent-Length: {}\r\n\r\n{body}", body.len());
    stream.write_all(text.as_bytes()).unwrap();
    stream
}

/// The response's status and body.
fn http(node: SocketAddr, request: &str, body: &str) -> (u16, String) {
    let mut text = String::new();
    send(node, request, body).read_to_string(&mut text).unwrap();
    (text[9..12].parse().unwrap(), text.split_once("\r\n\r\n").unwrap().1.into())
}

fn metric(node: SocketAddr, name: &str) -> Option<u64> {
    let text = http(node, "GET /metrics", "").1;
    text.lines()
        .find_map(|line| line.strip_prefix(&format!("gavel_directory_{name} "))?.parse().ok())
}

fn is_installed(program: &str) -> bool {
    let found = Command::new(program).arg("--help").output().is_ok();
    if !found {
        println!("SKIPPED: {program} is not installed");
    }
    found
}

/// A process that ends with its test.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
