//! A small venue for the tests of operators' tools. Its symbol and sizes are not the defaults, so a
//! tool that ignores the directory's configuration fails.

use crate::{gavel_json, place};
use gavel_api::Problem;
use gavel_api::client::{Client, Credentials};
use gavel_command::pause::Wait;
use gavel_lab::cluster::{ClusterSetup, PrivateCluster};
use gavel_lab::node::{PrivateNode, Setup};
use serde_json::Value;
use std::io::{Seek, Write};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

pub(crate) const GAVEL: &str = env!("CARGO_BIN_EXE_gavel");
/// Longest wait for anything.
pub(crate) const WITHIN: Duration = Duration::from_secs(90);

/// Small tables keep the tests quick: a node touches all its memory when it starts.
pub(crate) const CONFIG: &str = "[journal]\nsegment_mib = 1\n[snapshots]\nevery_records = 0\nkeep = 1\n\
    [book]\norders_max = 4096\nlevels_max = 256\npages_max = 1024\n\
    symbols_max = 256\nbalances_max = 4096\ntransfer_ids_max = 4096\n\
    [orders]\nconnections_max = 128\n\
    [retransmit]\npool_mib = 8\nlag_max_mib = 4\n[sessions]\nsessions_max = 32\n\
    [[symbol]]\nid = 1\nname = 'ACME'\ntick = '0.25'\nlot = 1\nprice_min = '1'\nprice_max = '500'\n\
    qty_max = 1000\n";

pub(crate) struct Venue(tempfile::TempDir);

impl Venue {
    pub(crate) fn new() -> Self {
        let venue = Self(place());
        std::fs::write(venue.path("venue.toml"), CONFIG).unwrap();
        venue
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub(crate) fn node(&self, data: &str) -> PrivateNode {
        let data = Some(self.path(data));
        let config = Some(self.path("venue.toml"));
        PrivateNode::start_as(GAVEL.into(), &Setup { data, config, ..Setup::default() }).unwrap()
    }

    /// Three members, in `nodes/node-N`.
    pub(crate) fn cluster(&self, binary: &Path) -> PrivateCluster {
        let dir = Some(self.path("nodes"));
        let config = Some(self.path("venue.toml"));
        let setup = ClusterSetup { nodes: 3, ack: "quorum".into(), dir, config };
        PrivateCluster::start_as(binary, &setup).unwrap()
    }

    /// Runs a command line that must end with this status.
    pub(crate) fn json(&self, status: i32, line: &str) -> Value {
        let (ended, json) = self.attempt(line);
        assert_eq!(ended, status, "{line}: {json}");
        json
    }

    pub(crate) fn attempt(&self, line: &str) -> (i32, Value) {
        gavel_json(self.0.path(), &line.split(' ').collect::<Vec<_>>())
    }

    /// Changes an instrument of the node in `data` by the route that takes its smallest units.
    pub(crate) fn redefine(&self, symbol: &str, definition: Value) -> Result<Value, Problem> {
        let url = std::fs::read_to_string(self.path("data/admin.url")).unwrap();
        let node = Client::new(&url, &Credentials::default()).unwrap();
        let request = format!("PATCH /admin/symbols/{symbol}");
        node.send(&request, &[], &definition.to_string()).unwrap().json()
    }

    pub(crate) fn refuses(&self, status: i32, line: &str, part: &str) {
        let json = self.json(status, line);
        assert!(json["error"].as_str().unwrap().contains(part), "{line}: {json}");
    }

    /// Has a node take a snapshot of all that it has now.
    pub(crate) fn snapshot(&self, data: &str, mut signal: impl FnMut()) {
        let last = self.json(0, &format!("data state {data}"))["index"].as_u64();
        wait("a snapshot is taken", || {
            signal();
            self.attempt(&format!("data snapshot inspect {data}")).1["snapshots"][0]["index"]
                .as_u64()
                >= last
        });
    }
}

/// Runs a script through `gavel trade`: its status, and its output followed by its errors.
pub(crate) fn trade_with(addr: SocketAddr, flags: &[&str], script: &[u8]) -> (i32, String) {
    let mut input = tempfile::tempfile().unwrap();
    input.write_all(script).and_then(|()| input.rewind()).unwrap();
    let mut command = Command::new(GAVEL);
    command.args(["trade", "--connect", &addr.to_string()]).args(flags).stdin(input);
    let ended = command.output().unwrap();
    (
        ended.status.code().unwrap(),
        String::from_utf8([ended.stdout, ended.stderr].concat()).unwrap(),
    )
}

/// Runs a script that must be accepted, once a node serves.
pub(crate) fn trade(addr: SocketAddr, script: &str) -> String {
    let mut ended = (0, String::new());
    wait("a node serves", || {
        ended = trade_with(addr, &[], script.as_bytes());
        !ended.1.contains("no session with")
    });
    assert_eq!(ended.0, 0, "{}", ended.1);
    ended.1
}

/// Writes more than a segment of log, a block for each line, and leaves the book as it is.
pub(crate) fn fill_a_segment(addr: SocketAddr) {
    trade(addr, &"orders\n".repeat(260));
}

pub(crate) fn wait(what: &str, mut is_so: impl FnMut() -> bool) {
    Wait { within: WITHIN, every: Duration::from_millis(20) }.until(what, || Ok(is_so())).unwrap();
}
