//! `gavel cluster` and replays through several nodes: real processes, one of which is killed.

use crate::replay::{BOOK, ROUND, replay, write};
use crate::{gavel_json, place};
use std::io::{BufRead, BufReader, Lines};
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Stdio};

/// SAFETY 6: the primary stays down, and what it acknowledged survives.
#[test]
fn a_day_goes_on_when_its_primary_dies() {
    let dir = place();
    write(dir.path(), &ROUND.repeat(150), BOOK);
    let (status, alone) = replay(dir.path(), &[]);
    assert_eq!(status, 0, "{alone}");
    for rule in ["quorum", "held"] {
        let more = ["--nodes", "3", "--ack", rule, "--kill-at", "50"];
        let (status, report) = replay(dir.path(), &more);
        assert_eq!(status, 0, "{rule}: {report}");
        for field in ["orders", "fills_ok", "fills_bad", "book_ok", "book_bad", "digest"] {
            assert_eq!(report[field], alone[field], "{rule}, {field}: {report}");
        }
        assert_eq!(report["kills"], 1, "{rule}: {report}");
    }
}

/// A running `gavel cluster up` with its further output and the commands that it has proposed.
/// Dropping it ends the process.
struct Up(Child, Lines<BufReader<ChildStdout>>, Vec<String>);

impl Drop for Up {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn up(dir: &Path, flags: &[&str]) -> Up {
    let mut command = Command::new(env!("CARGO_BIN_EXE_gavel"));
    command.current_dir(dir).stdout(Stdio::piped());
    command.args(["cluster", "up", "--nodes", "3", "--dir", "nodes"]);
    command.args(["--config", "small.toml", "--ready-file", "ready"]).args(flags);
    let mut process = command.spawn().unwrap();
    let said = BufReader::new(process.stdout.take().unwrap()).lines();
    let mut up = Up(process, said, Vec::new());
    // The last line that the command prints before it waits for Ctrl-C.
    let lines = up.1.by_ref().map_while(Result::ok).take_while(|line| !line.contains("Kill one"));
    up.2 = lines.filter(|line| line.starts_with("  ")).collect();
    assert!(!up.2.is_empty(), "it runs");
    up
}

/// Another node leads once `gavel cluster transfer` says so.
pub(crate) fn hands_over(dir: &Path) {
    let leader = || {
        let (status, report) = gavel_json(dir, &["cluster", "status", "nodes"]);
        let nodes = report["nodes"].as_array().unwrap();
        assert_eq!(nodes.len(), 3, "{report}");
        let leads = nodes.iter().find(|node| node["serves"] == true);
        leads.filter(|_| status == 0).map(|node| node["node"].as_u64().unwrap())
    };
    let before = std::iter::repeat_with(leader).find_map(|node| node).unwrap();
    let (status, report) = gavel_json(dir, &["cluster", "transfer", "nodes"]);
    assert_eq!(status, 0, "{report}");
    assert_ne!(report["leader"], before, "{report}");
    let after = std::iter::repeat_with(leader).find_map(|node| node).unwrap();
    assert_eq!(report["leader"], after, "{report}");
}

#[test]
fn the_demo_names_its_primary_and_trades_on_after_that_is_killed() {
    let dir = place();
    let mut command = Command::new(env!("CARGO_BIN_EXE_gavel"));
    command.args(["cluster", "up", "--demo", "--dir", "nodes"]);
    let mut process = command.current_dir(dir.path()).stdout(Stdio::piped()).spawn().unwrap();
    let said = BufReader::new(process.stdout.take().unwrap()).lines();
    let mut up = Up(process, said, Vec::new());
    let mut text_after = |start: &str| {
        let mut lines = up.1.by_ref().map_while(Result::ok);
        lines.find_map(|line| Some(line.split_once(start)?.1.to_owned())).unwrap()
    };
    let admin = text_after("GAVEL_ADMIN=");
    let primary = text_after("kill -9 ");
    assert!(Command::new("kill").args(["-9", &primary]).status().unwrap().success());
    assert_ne!(text_after("kill -9 "), primary);
    let rows = || {
        let mut trades = Command::new(env!("CARGO_BIN_EXE_gavel"));
        let output = trades.args(["venue", "trades", "--admin", &admin]).output().unwrap();
        output.status.success().then(|| output.stdout.lines().count())
    };
    let mut counts = std::iter::repeat_with(rows).take(2_000).flatten();
    let before = counts.next().unwrap();
    assert!(counts.any(|count| count > before));
}

#[test]
fn the_printed_commands_lead_from_a_venue_without_instruments_to_a_trade() {
    let place = place();
    let dir = place.path().join("Ann's venue");
    let small = std::fs::read_to_string(place.path().join("small.toml")).unwrap();
    std::fs::create_dir(&dir).unwrap();
    std::fs::write(dir.join("small.toml"), small + "sample_instruments = false\n").unwrap();
    for proposed in ["instrument add ACME", "--symbol ACME"] {
        let mut up = up(&dir, &[]);
        let commands = up.2.join("\n");
        assert!(commands.contains(proposed), "{commands}");
        hands_over(&dir);
        let gavel = r#"gavel() { printf 'buy 2 @ 5\nsell 2 @ 5\n' | "$0" "$@"; }"#;
        let script = format!("{gavel}\n{commands}");
        let ran = Command::new("sh").args(["-ec", &script, crate::venue::GAVEL]).output().unwrap();
        let said = String::from_utf8([ran.stdout, ran.stderr].concat()).unwrap();
        assert!(ran.status.success() && said.contains("sold 2 @ 5"), "{commands}\n{said}");
        assert!(!said.contains("GVL"), "{said}");
        Command::new("kill").args(["-INT", &up.0.id().to_string()]).status().unwrap();
        assert!(up.0.wait().unwrap().success());
    }
}

#[test]
fn the_cluster_keeps_serving_when_a_node_is_killed() {
    let dir = place();
    write(dir.path(), ROUND, BOOK);
    let mut up = up(dir.path(), &["--fix"]);
    let ready = || std::fs::read_to_string(dir.path().join("ready")).ok();
    let nodes = std::iter::repeat_with(ready).find_map(|nodes| nodes).unwrap();
    assert!(nodes.lines().all(|line| line.contains(" admin=127.")), "{nodes}");
    let first = |key| nodes.split_whitespace().find_map(|it| it.strip_prefix(key)).unwrap();
    let mut firm = crate::fix_firm::Firm::new("ANY");
    firm.log_on(first("fix=").parse().unwrap(), "");
    firm.disconnect();
    let kill = |how, process: &str| Command::new("kill").args([how, process]).status().unwrap();
    assert!(kill("-9", first("pid=")).success());
    let is_back = |line: String| line.contains("Node 1 was killed") && line.contains("go on");
    assert!(up.1.by_ref().map_while(Result::ok).any(is_back));
    assert!(kill("-9", first("fix_process=")).success());
    assert!(up.1.by_ref().map_while(Result::ok).any(|line| line.contains("Gateway 1 has ended")));
    assert!(kill("-INT", &up.0.id().to_string()).success());
    assert!(up.0.wait().unwrap().success());
}

#[test]
fn a_cluster_that_was_stopped_goes_on_with_its_log() {
    let dir = place();
    write(dir.path(), &ROUND.repeat(10), BOOK);
    for round in 0..2 {
        let mut cluster = up(dir.path(), &[]);
        let until_there = || std::fs::read_to_string(dir.path().join("ready")).ok();
        let ready = std::iter::repeat_with(until_there).find_map(|ready| ready).unwrap();
        let orders: Vec<&str> = ready
            .lines()
            .map(|line| line.split(' ').find_map(|field| field.strip_prefix("order=")).unwrap())
            .collect();
        assert_eq!(orders.len(), 3, "{ready}");
        if round == 0 {
            let nodes = orders.join(",");
            let script = ["lab", "replay", "script.csv", "--book", "book.csv", "--levels", "2"];
            let (status, report) =
                gavel_json(dir.path(), &[&script[..], &["--connect", &nodes]].concat());
            assert_eq!(status, 0, "{report}");
        }
        hands_over(dir.path());
        let id = cluster.0.id().to_string();
        assert!(Command::new("kill").args(["-INT", &id]).status().unwrap().success());
        assert_eq!(cluster.0.wait().unwrap().code(), Some(0));
        assert!(!dir.path().join("ready").exists());
    }
    let first = dir.path().join("nodes/node-1");
    let digest = |node: &str| {
        let data = dir.path().join("nodes").join(node);
        let config = dir.path().join("nodes").join(format!("{node}.toml"));
        let data = data.to_str().unwrap();
        let config = config.to_str().unwrap();
        let (status, report) =
            gavel_json(dir.path(), &["data", "journal", "digest", data, "--config", config]);
        assert_eq!(status, 0, "{report}");
        report
    };
    assert!(first.exists());
    let books = ["node-1", "node-2", "node-3"].map(|node| digest(node)["book_digest"].clone());
    assert!(books[0].is_string() && books.iter().all(|book| *book == books[0]), "{books:?}");
}
