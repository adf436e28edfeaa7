//! `gavel venue steer` against real nodes: accepted requests, refused requests, and no node.

use crate::{gavel, gavel_json, place};
use gavel_lab::node::{PrivateNode, Setup};
use serde_json::Value;
use std::path::Path;
use tempfile::TempDir;

/// A private node with its log in `log`, and its order address as text.
pub(crate) struct Node {
    pub(crate) process: PrivateNode,
    pub(crate) addr: String,
}

impl Node {
    pub(crate) fn start(dir: &Path, config: &str) -> Self {
        let data = Some(dir.join("log"));
        let config = Some(dir.join(config));
        // The configuration may name files relative to `dir`.
        let prefix = vec!["env".into(), "-C".into(), dir.into()];
        let setup = Setup { data, config, prefix, reuses_log: true, ..Setup::default() };
        let process = PrivateNode::start_as(env!("CARGO_BIN_EXE_gavel").into(), &setup).unwrap();
        Self { addr: process.addr().to_string(), process }
    }

    fn steer(&self, dir: &TempDir, request: &[&str]) -> (i32, Value) {
        gavel_json(dir.path(), &[&["steer", "--connect", &self.addr], request].concat())
    }
}

#[test]
fn a_request_is_applied_or_refused_and_is_logged() {
    let dir = place();
    let node = Node::start(dir.path(), "small.toml");
    let (status, said) = node.steer(&dir, &["kill", "--symbol", "1", "halt-trading"]);
    assert_eq!((status, &said["done"], &said["result"]), (0, &true.into(), &"Done".into()));
    assert_eq!((&said["request"], &said["request_id"]), (&"kill".into(), &1.into()));
    let index = said["index"].as_u64().unwrap();
    assert!(index > 0 && said["time_ns"].as_u64().unwrap() > 0, "{said}");

    for words in [["risk", "--account", "7"], ["bands", "--symbol", "1"]] {
        let (_, said) = node.steer(&dir, &words);
        assert!(said["note"].as_str().unwrap().contains("left out is removed"), "{said}");
        let help = String::from_utf8(gavel(dir.path(), &["steer", words[0], "-h"]).stdout).unwrap();
        assert!(help.contains("left out is removed"), "{help}");
    }

    let unknown = ["phase", "--symbol", "99", "halt", "--request-id", "7"];
    let (status, said) = node.steer(&dir, &unknown);
    assert_eq!((status, &said["result"]), (1, &"UnknownSymbol".into()), "{said}");
    assert_eq!((&said["request_id"], &said["done"]), (&7.into(), &false.into()));
    let args = [&["steer", "--connect", &node.addr][..], &unknown[..]].concat();
    let output = gavel(dir.path(), &args);
    let text = String::from_utf8(output.stdout).unwrap();
    assert!(text.contains("phase 99: refused (UnknownSymbol)"), "{text}");
    assert!(text.contains("gavel venue instrument"), "it says what to do: {text}");

    drop(node);
    let range = ["--from", &index.to_string(), "--to", &index.to_string()];
    let output = gavel(dir.path(), &[&["journal", "cat", "log"][..], &range[..]].concat());
    let line = String::from_utf8(output.stdout).unwrap();
    assert!(line.contains("kill") && line.contains("action=HaltTrading"), "{line}");
}

#[test]
fn a_standby_leads_to_the_primary_and_a_new_tick_keeps_the_scale() {
    let dir = place();
    let cluster = crate::rule::cluster(dir.path(), "quorum");
    let primary = crate::rule::leader(&cluster);
    let standby = cluster.addrs().into_iter().find(|addr| *addr != primary).unwrap().to_string();
    let steer = |line: &str| {
        let line = format!("steer --connect {standby} define-symbol --symbol 7 {line}");
        let (status, said) = gavel_json(dir.path(), &line.split(' ').collect::<Vec<_>>());
        assert_eq!((status, &said["subject"]), (0, &"7".into()), "{said}");
    };
    steer("--tick 0.5 --price-max 100000 --qty-scale 8 --lot 1000");
    steer("--tick 0.1");
    let line = format!("trade --connect {standby} --symbol 7");
    let mut trade = std::process::Command::new(crate::rule::binary());
    trade.args(line.split(' ')).stdin(
        std::fs::File::open({
            let script = dir.path().join("script");
            std::fs::write(&script, "buy 0.5 units @ 9.1\n").unwrap();
            script
        })
        .unwrap(),
    );
    let said = String::from_utf8(trade.output().unwrap().stdout).unwrap();
    assert!(said.contains("buy 0.5 @ 9.1") && said.contains("ExchangeClosed"), "{said}");
}

#[test]
fn only_a_key_with_the_role_admin_steers() {
    let dir = place();
    let mut keys = String::new();
    for (id, role) in [(1, "trade"), (2, "admin")] {
        let output = gavel(dir.path(), &["node", "--make-key", role]);
        let entry = String::from_utf8(output.stdout).unwrap();
        let public = entry.lines().find(|line| line.contains("public_key")).unwrap().trim();
        let public = public.trim_start_matches('#').trim();
        keys += &format!("[[key]]\nid = {id}\nname = \"{role}\"\nrole = \"{role}\"\n{public}\n");
    }
    std::fs::write(dir.path().join("keys.toml"), keys).unwrap();
    let small = std::fs::read_to_string(dir.path().join("small.toml")).unwrap();
    let keyed = format!("{small}[sessions]\nkeys = \"keys.toml\"\n");
    std::fs::write(dir.path().join("keyed.toml"), keyed).unwrap();
    let node = Node::start(dir.path(), "keyed.toml");

    let kill = ["kill", "--venue", "reinstate"];
    let (status, said) = node.steer(&dir, &[&kill[..], &["--key", "trade"]].concat());
    assert_eq!((status, &said["result"]), (1, &"NotAuthorized".into()), "{said}");
    let (status, said) = node.steer(&dir, &[&kill[..], &["--key", "admin"]].concat());
    assert_eq!((status, &said["result"]), (0, &"Done".into()), "{said}");
    let (status, said) = node.steer(&dir, &kill);
    assert_eq!(status, 2, "without a key there is no session: {said}");
    assert!(said["error"].as_str().unwrap().contains("--key"), "{said}");
    let (status, said) = node.steer(&dir, &[&kill[..], &["--key", "keys.toml"]].concat());
    assert_eq!(status, 2);
    assert!(said["error"].as_str().unwrap().contains("is not a key"), "{said}");
}

#[test]
fn an_unreachable_node_is_reported_with_a_hint() {
    let dir = place();
    // A closed port: its listener is dropped at once.
    let addr = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let args = ["steer", "--connect", &addr.to_string(), "--timeout-ms", "200"];
    let kill = ["kill", "--venue", "suspend"];
    let (status, said) = gavel_json(dir.path(), &[&args[..], &kill[..]].concat());
    assert_eq!(status, 2);
    let error = said["error"].as_str().unwrap();
    assert!(error.contains(&addr.to_string()) && error.contains("is gaveld running"), "{error}");

    let output = gavel(dir.path(), &["steer", "kill", "suspend"]);
    assert_eq!(output.status.code(), Some(2), "nobody is named");
    let output = gavel(dir.path(), &["steer", "--help"]);
    let help = String::from_utf8(output.stdout).unwrap();
    for word in ["define-symbol", "phase", "bands", "risk", "kill", "Exit status"] {
        assert!(help.contains(word), "{word} in {help}");
    }
}
