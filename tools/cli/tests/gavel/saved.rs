//! Replays and cases from files in other encodings and formats, and under other configurations.

use crate::replay::{BOOK, ROUND, replay, write};
use crate::small_node::Node;
use crate::{gavel, gavel_json, place};
use serde_json::Value;
use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

/// Asserts that a replay passed and covered the whole day.
fn agrees(status: i32, report: &Value, what: &str) {
    assert_eq!(status, 0, "{what}: {report}");
    let counts = ["orders", "fills_ok", "book_ok"].map(|name| report[name].as_u64().unwrap());
    assert_eq!(counts, [9, 2, 5], "{what}: {report}");
}

fn gzip(text: &str) -> Vec<u8> {
    let mut packer = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    packer.write_all(text.as_bytes()).unwrap();
    packer.finish().unwrap()
}

/// Runs `gavel` with a pipe for its standard input.
fn piped(dir: &Path, args: &[&str], text: &[u8]) -> (i32, Value) {
    let mut gavel = Command::new(env!("CARGO_BIN_EXE_gavel"))
        .current_dir(dir)
        .args(args)
        .arg("--json")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    gavel.stdin.take().unwrap().write_all(text).unwrap();
    let output = gavel.wait_with_output().unwrap();
    (output.status.code().unwrap(), serde_json::from_slice(&output.stdout).unwrap())
}

#[test]
fn input_from_a_pipe_is_checked() {
    let dir = place();
    write(dir.path(), ROUND, BOOK);
    let end = ["--levels", "2", "--config", "small.toml"];
    for (script, book, text) in [
        ("/dev/stdin", "book.csv", gzip(ROUND)),
        ("-", "book.csv", ROUND.into()),
        ("script.csv", "-", zstd::encode_all(BOOK.as_bytes(), 1).unwrap()),
    ] {
        let args = [&["lab", "replay", script, "--book", book][..], &end].concat();
        let (status, report) = piped(dir.path(), &args, &text);
        agrees(status, &report, script);
    }
    let (status, tally) =
        piped(dir.path(), &["lab", "cases", "-"], b"case a\n> NEW 1 B 5@9\n= 9:5/1 | -\n");
    assert_eq!((status, &tally["passed"]), (0, &1.into()), "{tally}");
}

#[test]
fn a_replay_that_checked_nothing_does_not_pass() {
    let dir = place();
    for (script, said) in [
        ("", "holds no orders"),
        ("# a day\n\n", "holds no orders"),
        ("kind,id,side,px,qty,tag\n", "holds no orders"),
        ("B,0\n", "holds no orders"),
    ] {
        write(dir.path(), script, BOOK);
        let (status, report) = replay(dir.path(), &[]);
        assert_eq!(status, 2, "{script:?}: {report}");
        assert!(report["error"].as_str().unwrap().contains(said), "{script:?}: {report}");
    }
    // The fills are checked even if the script has no B line for the book file.
    write(dir.path(), "N,1,S,1000100,50,a\nC,1,b\n", BOOK);
    let (status, report) = replay(dir.path(), &[]);
    assert_eq!((status, &report["orders"]), (0, &2.into()), "{report}");
    let fills_alone = ["lab", "replay", "script.csv", "--config", "small.toml"];
    let (status, report) = gavel_json(dir.path(), &fills_alone);
    assert_eq!((status, &report["orders"]), (0, &2.into()), "{report}");
    write(dir.path(), ROUND, BOOK);
    let (status, report) = gavel_json(dir.path(), &fills_alone);
    assert_eq!(status, 2, "{report}");
    assert!(report["error"].as_str().unwrap().contains("--book"), "{report}");
}

#[test]
fn a_spreadsheet_changes_nothing_of_a_day() {
    let semicolons = |text: &str| text.replace(',', ";").replace('\n', ";;\r\n");
    let titles = "kind,id,side,px,qty,tag,fills\n";
    let grouped = ROUND.replace("1000100,50", "\"1,000,100\",50.0").replace("X,5", "X,5E+00");
    for (what, script, book) in [
        ("a mark", format!("\u{feff}{ROUND}\n"), format!("\u{feff}{BOOK}\n\n")),
        ("titles", format!("{titles}{ROUND}"), format!("ask,size,bid,size\n{BOOK}")),
        ("semicolons", semicolons(ROUND), semicolons(BOOK)),
        ("tabs and CR", ROUND.replace(',', "\t").replace('\n', "\r"), BOOK.replace('\n', "\r")),
        ("other numbers", grouped, BOOK.replace("999900", "9.999E+05")),
    ] {
        let dir = place();
        write(dir.path(), &script, &book);
        let (status, report) = replay(dir.path(), &[]);
        agrees(status, &report, what);
    }
}

#[test]
fn a_replay_refuses_a_book_that_has_orders() {
    let dir = place();
    let open = "N,1,S,1000100,50,a\nB,0\n";
    write(dir.path(), open, "1000100,50,-9999999999,0\n");
    let node = Node::start(dir.path(), "small.toml");
    let day = ["lab", "replay", "script.csv", "--book", "book.csv", "--levels", "1", "--connect"];
    let day = [&day[..], &[&node.addr]].concat();
    let (status, report) = gavel_json(dir.path(), &day);
    assert_eq!(status, 0, "{report}");
    let (status, report) = gavel_json(dir.path(), &day);
    assert_eq!(status, 2, "{report}");
    assert!(report["error"].as_str().unwrap().contains("has orders already"), "{report}");
    let (status, report) = gavel_json(dir.path(), &[&day[..], &["--symbol", "2"]].concat());
    assert_eq!(status, 0, "{report}");
}

#[test]
fn a_private_node_refuses_a_directory_that_has_a_log() {
    let dir = place();
    write(dir.path(), ROUND, BOOK);
    let (status, report) = replay(dir.path(), &["--data", "kept"]);
    agrees(status, &report, "a new directory");
    let (status, report) = replay(dir.path(), &["--data", "kept"]);
    assert_eq!(status, 2, "{report}");
    assert!(report["error"].as_str().unwrap().contains("holds a log already"), "{report}");
}

/// Writes a venue's configuration with further sections, and further keys of its symbol.
fn venue(dir: &Path, sections: &str, symbol: &str) {
    let small = std::fs::read_to_string(dir.join("small.toml")).unwrap();
    let symbol =
        format!("[[symbol]]\nid = 1\nname = \"ACME\"\nlot = 1\nprice_min = \"1\"\n{symbol}");
    std::fs::write(dir.join("venue.toml"), format!("{small}{sections}{symbol}")).unwrap();
}

#[test]
fn a_replay_ignores_the_venues_keys_throttles_and_self_trade_rule() {
    let wide = "tick = \"0.01\"\nprice_max = \"10000\"\nqty_max = 1000000\n";
    let dir = place();
    write(dir.path(), ROUND, BOOK);
    let more = "[sessions]\nthrottle_per_s = 1\nthrottle_burst = 1\nkeepalive_max_ms = 1000\n\
        keys = \"keys.toml\"\n[conventions]\nrefuse_replace_to_filled = true\n\
        requeue_on_decrease = true\n";
    for (sections, stp) in [
        ("", "cancel-resting"),
        ("", "cancel-aggressor"),
        ("", "cancel-both"),
        ("", "decrement"),
        (more, "allow"),
    ] {
        venue(dir.path(), sections, &format!("{wide}stp = \"{stp}\"\nprotection = \"0.01\"\n"));
        let day = ["lab", "replay", "script.csv", "--book", "book.csv", "--levels", "2"];
        let (status, report) =
            gavel_json(dir.path(), &[&day[..], &["--config", "venue.toml"]].concat());
        agrees(status, &report, stp);
    }
}

#[test]
fn a_reject_in_a_replay_names_the_configuration_key() {
    let dir = place();
    write(dir.path(), ROUND, BOOK);
    let day = ["lab", "replay", "script.csv", "--book", "book.csv", "--levels", "2", "--config"];
    for (symbol, more, said) in [
        ("tick = \"1\"\nprice_max = \"1000\"\nqty_max = 1000\n", "", "symbol.tick"),
        ("tick = \"0.01\"\nprice_max = \"50\"\nqty_max = 1000\n", "", "symbol.price_max"),
        ("tick = \"0.01\"\nprice_max = \"1000\"\nqty_max = 20\n", "", "symbol.qty_max"),
        ("tick = \"0.01\"\nprice_max = \"1000\"\nqty_max = 1000\n", "--symbol=9", "--symbol"),
    ] {
        venue(dir.path(), "", symbol);
        let args: Vec<&str> = day.iter().copied().chain(["venue.toml"]).collect();
        let more: Vec<&str> = more.split_whitespace().collect();
        let output = gavel(dir.path(), &[args, more].concat());
        let text = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(1), "{text}");
        assert!(text.contains(said), "{said}: {text}");
    }
}
