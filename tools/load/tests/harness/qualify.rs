//! `gavel-load qualify` on this machine, which is no appliance.

use super::folder;
use serde_json::Value;
use std::fs;
use std::net::TcpListener;
use std::path::Path;
use std::process::Command;

/// Returns the exit status and the line of JSON.
fn qualify(dir: &Path, port: u16, more: &[&str]) -> (i32, Value) {
    let config = format!(
        "node.data_dir = 'data'\norders.listen = '127.0.0.1:{port}'\njournal.segment_mib = 4\n\
         book = {{ orders_max = 65536, pages_max = 4096, symbols_max = 16 }}\n"
    );
    fs::write(dir.join("gavel.toml"), config).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_gavel-load"));
    let words = "qualify --config gavel.toml --out out --rate 2000 --seconds 0.2 --races 20 --json";
    let output = command.current_dir(dir).args(words.split(' ')).args(more).output().unwrap();
    (output.status.code().unwrap(), serde_json::from_slice(&output.stdout).unwrap())
}

#[test]
fn every_check_has_a_verdict_and_each_that_has_not_passed_a_remedy() {
    let dir = folder();
    let port = gavel_io::free_ports::free_address().unwrap().port();
    let (status, report) = qualify(dir.path(), port, &[]);
    assert_eq!((status, &report["qualified"]), (1, &false.into()), "{report}");
    let checks = report["checks"].as_array().unwrap();
    let names: Vec<_> = checks.iter().map(|check| check["name"].as_str().unwrap()).collect();
    assert_eq!(
        names.join(" "),
        "tuning jitter disk bypass interrupts context-switches races latency"
    );
    for check in checks {
        assert_eq!(check["verdict"] == "passed", check["remedy"] == "", "{check}");
    }
    assert_eq!([&checks[3]["remedy"], &checks[4]["verdict"]], ["Set xdp.orders", "not-measured"]);
    assert!(checks[7]["found"].as_str().unwrap().contains("at 2000 a second"), "{report}");
    let mut left: Vec<_> =
        fs::read_dir(dir.path()).unwrap().map(|it| it.unwrap().file_name()).collect();
    left.sort();
    assert_eq!(left, ["gavel.toml", "out"]);
}

#[test]
fn a_running_node_and_an_address_that_no_client_reaches_are_refused_before_anything_is_measured() {
    let dir = folder();
    let node = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = node.local_addr().unwrap().port();
    let (status, line) = qualify(dir.path(), port, &[]);
    assert!(status == 2 && line["error"].as_str().unwrap().contains("a node serves at"), "{line}");
    drop(node);
    let (status, line) = qualify(dir.path(), port, &["--client", "false"]);
    assert!(
        status == 2 && line["error"].as_str().unwrap().contains("cannot connect to 127.0.0.1"),
        "{line}"
    );
    assert!(!dir.path().join("out").exists());
}
