//! `gavel lab replay`: the fields that outsiders read, and every kind of disagreement.

use crate::{gavel, gavel_json, place};
use serde_json::Value;
use sha2::{Digest, Sha256};
use std::fmt::Write;
use std::io::BufRead;
use std::path::Path;

/// One round of a small day; ids are used again in every round, as recorded days do.
pub(crate) const ROUND: &str = "\
N,1,S,1000100,50,a
N,2,S,1000100,30,b
N,3,S,1000200,20,c
N,4,B,999900,10,d
B,0
R,1,20,e
B,1
X,5,B,1000200,65,f,1:30:1000100|2:30:1000100|3:5:1000200
B,2
M,6,S,999900,25,g,4:10:999900
B,3
C,6,h
C,3,i
B,4
";

/// Two levels a side: ask, size, bid, size.
pub(crate) const BOOK: &str = "\
1000100,80,999900,10,1000200,20,-9999999999,0
1000100,60,999900,10,1000200,20,-9999999999,0
1000200,15,999900,10,9999999999,0,-9999999999,0
999900,15,-9999999999,0,1000200,15,-9999999999,0
9999999999,0,-9999999999,0,9999999999,0,-9999999999,0
";

pub(crate) fn write(dir: &Path, script: &str, book: &str) {
    std::fs::write(dir.join("script.csv"), script).unwrap();
    std::fs::write(dir.join("book.csv"), book).unwrap();
}

pub(crate) fn replay(dir: &Path, more: &[&str]) -> (i32, Value) {
    let base = ["lab", "replay", "script.csv", "--book", "book.csv", "--levels", "2"];
    let small = ["--config", "small.toml"];
    gavel_json(dir, &[&base[..], &small[..], more].concat())
}

/// Computes the expected digest of a script's fills, independently of `gavel`.
fn digest(script: &str) -> String {
    let mut hash = Sha256::new();
    for line in script.lines() {
        let fields: Vec<_> = line.split(',').collect();
        if matches!(fields[0], "X" | "M") {
            hash.update(format!("{} {}\n", fields[1], fields[6]));
        }
    }
    hash.finalize().iter().fold(String::new(), |mut hex, byte| {
        let _ = write!(hex, "{byte:02x}");
        hex
    })
}

fn field(report: &Value, name: &str) -> u64 {
    report[name].as_u64().unwrap_or_else(|| panic!("{name} in {report}"))
}

#[test]
fn a_day_is_rebuilt_whatever_is_in_flight_and_whenever_the_node_dies() {
    let dir = place();
    let script = ROUND.repeat(150);
    write(dir.path(), &script, BOOK);
    for more in [
        &["--pipeline", "1"][..],
        &["--pipeline", "4096"],
        &["--pipeline", "64", "--kill-at", "1,50", "--kill-at", "100", "--trades-out", "out.csv"],
    ] {
        let (status, report) = replay(dir.path(), more);
        assert_eq!(status, 0, "{more:?}: {report}");
        let counts = ["orders", "fills_ok", "fills_bad", "book_ok", "book_bad", "unknown_ids"];
        let counts = counts.map(|name| field(&report, name));
        assert_eq!(counts, [9 * 150, 2 * 150, 0, 5 * 150, 0, 0], "{more:?}");
        assert_eq!(report["digest"], digest(&script), "{more:?}");
        assert!(report["elapsed_s"].as_f64().unwrap() > 0.0);
        assert!(report["orders_per_s"].as_f64().unwrap() > 0.0);
        assert_eq!(field(&report, "kills"), if more.len() > 2 { 3 } else { 0 });
    }
    let written = std::fs::read_to_string(dir.path().join("out.csv")).unwrap();
    let fills =
        written.lines().skip(1).map(|row| row.split(',').collect::<Vec<_>>()[3..6].join(" "));
    let round = ["100.01 30 buy", "100.01 30 buy", "100.02 5 buy", "99.99 10 sell"];
    assert_eq!(fills.collect::<Vec<_>>(), round.repeat(150));
}

#[test]
fn a_generated_day_goes_through_a_failover_the_feed_and_the_export() {
    let dir = place();
    let generator = concat!(env!("CARGO_MANIFEST_DIR"), "/../drills/generate_day.py");
    let mut python = std::process::Command::new("python3");
    assert!(
        python.args([generator, "--commands=4000"]).arg(dir.path()).status().unwrap().success()
    );
    let line = "lab replay script.csv --book book.csv --levels 5 --config small.toml --nodes 3 \
        --kill-at 50 --trades-out trades.csv --itch-out day.itch";
    let (status, report) = gavel_json(dir.path(), &Vec::from_iter(line.split_whitespace()));
    assert_eq!(status, 0, "{report}");
    assert_eq!((field(&report, "kills"), field(&report, "book_ok")), (1, 4_000));

    let read = |name| std::fs::read(dir.path().join(name)).unwrap();
    let [script, trades] =
        ["script.csv", "trades.csv"].map(|it| String::from_utf8(read(it)).unwrap());
    assert_eq!(report["digest"], digest(&script));
    let fills =
        script.lines().filter_map(|line| line.split(',').nth(6)).flat_map(|it| it.split('|'));
    let wanted = Vec::from_iter(fills.map(|fill| fill.split(':').nth(1).unwrap().to_owned()));
    assert!(wanted.len() > 400, "{} fills", wanted.len());
    let exported = trades.lines().skip(1).map(|row| row.split(',').nth(4).unwrap());
    assert_eq!(Vec::from_iter(exported), wanted);
    assert_eq!(executed_quantities(&read("day.itch")), wanted);
    replay_with_funds(dir.path(), "book.csv", &script);
}

/// Replays script.csv for money through a failover, and gives the journal to hledger.
fn replay_with_funds(dir: &Path, book: &str, script: &str) {
    let line = "lab replay script.csv --levels 5 --config small.toml --nodes 3 --kill-at 50 \
        --funded --journal-out day.journal --book";
    let (status, report) = gavel_json(dir, &Vec::from_iter(line.split_whitespace().chain([book])));
    assert_eq!(status, 0, "{report}");
    assert_eq!(report["digest"], digest(script));
    assert_eq!((field(&report, "kills"), field(&report, "journal_nodes")), (1, 2));
    let journal = std::fs::read_to_string(dir.join("day.journal")).unwrap();
    let fills = script.lines().filter_map(|it| it.split(',').nth(6)).flat_map(|it| it.split('|'));
    assert_eq!(journal.matches(" trade ").count(), fills.count());
    assert!(journal.matches(" = ").count() > 32, "each account's balances are asserted");
    let words = ["-f", "day.journal", "check", "balancednoautoconversion"];
    match std::process::Command::new("hledger").current_dir(dir).args(words).status() {
        Ok(status) => assert!(status.success()),
        Err(_) => println!("SKIPPED: hledger is not installed"),
    }
}

/// The quantity of each Order Executed message in an ITCH file.
fn executed_quantities(mut file: &[u8]) -> Vec<String> {
    let mut quantities = Vec::new();
    while let Some((length, rest)) = file.split_first_chunk() {
        let message;
        (message, file) = rest.split_at(u16::from_be_bytes(*length).into());
        if message.first() == Some(&b'E') {
            quantities.push(u32::from_be_bytes(message[19..23].try_into().unwrap()).to_string());
        }
    }
    quantities
}

/// A node that gets no AF_XDP sockets does not start, and the replay then fails.
#[test]
fn a_day_goes_on_through_af_xdp_when_the_primary_of_three_appliances_dies() {
    let probe = std::process::Command::new("unshare").args(["--net", "true"]).output();
    if !probe.is_ok_and(|probe| probe.status.success()) {
        return eprintln!("SKIPPED: AF_XDP needs root, and the right to make network namespaces");
    }
    let dir = place();
    let script = ROUND.repeat(20);
    write(dir.path(), &script, BOOK);
    let more = "--nodes 3 --kill-at 50 --network xdp --topology appliance-trial-4";
    let (status, report) = replay(dir.path(), &more.split(' ').collect::<Vec<_>>());
    assert_eq!(report["book_ok"], 20 * 5, "{report}");
    assert_eq!((status, field(&report, "kills")), (0, 1), "{report}");
    assert_eq!(report["digest"], digest(&script));
}

#[test]
fn every_disagreement_is_found() {
    for (what, lie, counts) in [
        ("a fill list in another order", ("1:30:1000100|2:30", "2:30:1000100|1:30"), [1, 0, 0]),
        ("an N that trades", ("N,4,B,999900", "N,4,B,1000100"), [3, 4, 0]),
        ("an X with too much", ("X,5,B,1000200,65", "X,5,B,1000200,81"), [1, 2, 1]),
        (
            "an X with its fills, and a remainder",
            (
                "X,5,B,1000200,65,f,1:30:1000100|2:30:1000100|3:5:1000200",
                "X,5,B,1000100,65,f,1:30:1000100|2:30:1000100",
            ),
            [1, 2, 0],
        ),
        ("a book that was never there", ("B,1\n", "B,2\n"), [0, 1, 0]),
        ("a cancel of an unknown order", ("C,6,h", "C,77,h"), [0, 1, 1]),
    ] {
        let dir = place();
        let script = ROUND.replace(lie.0, lie.1);
        assert_ne!(script, ROUND, "{what}");
        write(dir.path(), &script, BOOK);
        for pipeline in ["1", "256"] {
            let (status, report) = replay(dir.path(), &["--pipeline", pipeline]);
            assert_eq!(status, 1, "{what}: {report}");
            let names = ["fills_bad", "book_bad", "unknown_ids"];
            let found = names.map(|name| field(&report, name));
            assert_eq!(found, counts, "{what}, pipeline {pipeline}: {report}");
        }
    }
}

#[test]
fn a_replay_that_cannot_run_gives_status_2_and_the_reason() {
    let dir = place();
    write(dir.path(), ROUND, BOOK);
    let base = ["lab", "replay", "script.csv", "--book", "book.csv", "--levels", "2"];
    for (args, says) in [
        (&["--nodes", "8"][..], "1 to 7 nodes"),
        (&["--ack", "quorum"], "only the rule local"),
        (&["--connect", "127.0.0.1:1", "--kill-at", "5"], "cannot be used with"),
        (&["--connect", "nowhere"], "HOST:PORT"),
        (&["--connect", "127.0.0.1:1", "--network", "xdp"], "cannot be used with"),
        (&["--topology", "round"], "node.topology is \"round\""),
    ] {
        let output = gavel(dir.path(), &[&base[..], args].concat());
        assert_eq!(output.status.code(), Some(2), "{args:?}");
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(said.contains(says), "{args:?}: {said}");
        assert!(output.stdout.is_empty());
    }
    let missing = ["lab", "replay", "none.csv", "--book", "book.csv", "--levels", "2"];
    assert_eq!(gavel(dir.path(), &missing).status.code(), Some(2));
    write(dir.path(), "N,1,S,5,x,t\n", BOOK);
    let output = gavel(dir.path(), &[&base[..], &["--config", "small.toml"]].concat());
    let said = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(2));
    assert!(said.contains("script.csv:1"), "{said}");
}

#[test]
fn the_start_of_the_recorded_day_matches_the_exchange() {
    let folder = std::env::var_os("GAVEL_DATA").map(|it| Path::new(&it).join("data/lobster"));
    let Some(folder) = folder.filter(|it| it.is_dir()) else {
        println!("SKIPPED: GAVEL_DATA has no data/lobster");
        return;
    };
    let find = |end: &str| {
        let mut files = std::fs::read_dir(&folder).unwrap().map(|entry| entry.unwrap().path());
        files.find(|path| path.to_string_lossy().ends_with(end)).unwrap()
    };
    let packed = std::fs::File::open(find("_5.script.csv.zst")).unwrap();
    let lines = std::io::BufReader::new(zstd::Decoder::new(packed).unwrap()).lines();
    let script: String = lines.take(12_000).map(|line| line.unwrap() + "\n").collect();
    let dir = place();
    write(dir.path(), &script, "");
    let book = find("orderbook_5.csv.zst");
    let base = ["lab", "replay", "script.csv", "--book", book.to_str().unwrap(), "--levels", "5"];
    let args = [&base[..], &["--config", "small.toml", "--kill-at", "37"]].concat();
    let (status, report) = gavel_json(dir.path(), &args);
    assert_eq!(status, 0, "{report}");
    assert_eq!(report["digest"], digest(&script));
    replay_with_funds(dir.path(), book.to_str().unwrap(), &script);
}
