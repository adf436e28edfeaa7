//! A node as a Unix process: signals, terminals, the ready file, paths, file encodings.

use crate::support::node::run;
use crate::support::{Client, Config, NodeDir, WITHIN, client_frames, rest};
use gavel_types::TerminationCode;
use std::io::{ErrorKind, Write};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::process::{Command, Stdio};
use std::time::Instant;

#[test]
fn a_closed_terminal_ends_no_node() {
    let place = NodeDir::new(&Config::default());
    let mut node = place.start();
    let mut client = Client::begin(node.address, 1);
    for (name, signal) in (1..).zip(["HUP", "USR2", "TTOU", "TTIN", "XFSZ", "PIPE", "TSTP"]) {
        node.signal(signal);
        client.send(&client_frames::bid(name));
        client.hear_report(name);
    }
    node.wait_until_said("Ctrl-Z does not halt a node that serves");
    node.signal("QUIT");
    client.hear_the_end(TerminationCode::ShuttingDown);
    node.wait().assert(0, &[]);
}

/// The node's output is blocked, as by a terminal stopped with Ctrl-S or a waiting pager.
#[test]
fn a_node_serves_and_stops_while_its_output_is_blocked() {
    let place = NodeDir::new(&Config::default());
    let (mut full, unread) = UnixStream::pair().unwrap();
    full.set_nonblocking(true).unwrap();
    loop {
        match full.write(&[b'.'; 4_096]) {
            Ok(_) => {}
            Err(error) if error.kind() == ErrorKind::WouldBlock => break,
            Err(error) => panic!("{error}"),
        }
    }
    full.set_nonblocking(false).unwrap();
    let says = || Stdio::from(OwnedFd::from(full.try_clone().unwrap()));
    let ready = place.path().join("ready");
    let mut command = Command::new(env!("CARGO_BIN_EXE_gaveld"));
    command.args(["--admin=127.0.0.2:0", "--listen", "127.0.0.1:0", "--ready-file"]).arg(&ready);
    command.arg("--config").arg(place.config()).arg("--data").arg(place.data());
    let mut child = command.stdout(says()).stderr(says()).spawn().unwrap();
    let began = Instant::now();
    while !ready.exists() {
        assert!(began.elapsed() < WITHIN && child.try_wait().unwrap().is_none(), "it serves");
        rest();
    }
    for signal in ["HUP", "TERM"] {
        let sent = Command::new("kill").args(["-s", signal, &child.id().to_string()]).status();
        assert!(sent.unwrap().success());
    }
    while child.try_wait().unwrap().is_none() {
        assert!(began.elapsed() < 2 * WITHIN, "it stops");
        rest();
    }
    assert_eq!(child.wait().unwrap().code(), Some(0));
    drop(unread);
}

#[test]
fn a_ready_file_is_there_while_a_node_serves_and_at_no_other_time() {
    let place = NodeDir::new(&Config::default());
    let ready = place.path().join("ready");
    let node = place.start();
    let address = node.address.to_string();
    // A second start on the same directory leaves the first node's ready file alone.
    place.run(&[]).assert(3, &["in use by process"]);
    assert_eq!(std::fs::read_to_string(&ready).unwrap().trim(), address);
    // So does a start on another data directory.
    let mut other = Command::new(env!("CARGO_BIN_EXE_gaveld"));
    place.arguments(&mut other, &place.path().join("other"));
    run(other).assert(2, &["ready", "another node"]);
    assert_eq!(std::fs::read_to_string(&ready).unwrap().trim(), address);
    node.stop();
    assert!(!ready.exists(), "the end of the node removes it");

    place.start().kill();
    assert!(ready.exists(), "a crash leaves it");
    place.run(&["--topology", "none"]).assert(2, &["\"none\""]);
    assert!(!ready.exists(), "a start that fails has removed it");
    let left = std::fs::read_dir(place.path()).unwrap().map(|entry| entry.unwrap().file_name());
    assert!(left.into_iter().all(|name| !name.to_string_lossy().contains("half")));
}

#[test]
fn another_file_at_the_ready_path_is_not_overwritten() {
    let place = NodeDir::new(&Config::default());
    let document = place.path().join("ready");
    for text in ["4711\n", "Dear Sir", "127.0.0.1:9010 and more"] {
        std::fs::write(&document, text).unwrap();
        place.run(&[]).assert(2, &["ready", "does not hold an address"]);
        assert_eq!(std::fs::read_to_string(&document).unwrap(), text);
    }
    std::fs::remove_file(&document).unwrap();
    std::fs::create_dir(&document).unwrap();
    place.run(&[]).assert(2, &["ready", "not a regular file"]);
    assert!(!place.data().exists());
}

/// The command line of a node with its own working directory and `$HOME`.
fn at_home(place: &NodeDir, config: &str) -> Command {
    place.configure(&format!("{config}{}", Config::default().text().replacen("[node]\n", "", 1)));
    for name in ["home", "cwd"] {
        std::fs::create_dir_all(place.path().join(name)).unwrap();
    }
    let mut command = Command::new(env!("CARGO_BIN_EXE_gaveld"));
    command.current_dir(place.path().join("cwd")).env("HOME", place.path().join("home"));
    command.args([
        "--quiet",
        "--admin=127.0.0.2:0",
        "--listen",
        "127.0.0.1:0",
        "--ready-file=../ready",
        "--config=../gavel.toml",
    ]);
    command
}

#[test]
fn paths_expand_tilde_and_variables_as_in_a_shell() {
    let place = NodeDir::new(&Config::default());
    for (name, written) in [("a", "~/a"), ("b", "$HOME/b"), ("c", "${HOME}/c")] {
        let node = place.start_by(at_home(&place, &format!("[node]\ndata_dir = \"{written}\"\n")));
        assert!(place.path().join("home").join(name).join("meta").exists(), "{written}");
        node.stop();
    }
    let mut flag = at_home(&place, "[node]\n");
    flag.arg("--data=~/d");
    place.start_by(flag).stop();
    assert!(place.path().join("home/d/meta").exists());
    assert_eq!(std::fs::read_dir(place.path().join("cwd")).unwrap().count(), 0);

    let refused = [("~bob/log", "another user"), ("$NOWHERE/log", "$NOWHERE is not set")];
    for (written, part) in refused {
        let command = at_home(&place, &format!("[node]\ndata_dir = \"{written}\"\n"));
        run(command).assert(2, &["gavel.toml:2: node.data_dir", written, part]);
    }
    let mut flag = at_home(&place, "[node]\n");
    flag.arg("--trace=~bob/trace");
    run(flag).assert(2, &["command line: --trace", "another user"]);
}

/// A directory literally named `~`, as left by a build that did not expand paths.
#[test]
fn an_existing_directory_with_a_literal_tilde_is_used_unexpanded() {
    let place = NodeDir::new(&Config::default());
    let log = place.path().join("cwd/~/log");
    std::fs::create_dir_all(&log).unwrap();
    let node = place.start_by(at_home(&place, "[node]\ndata_dir = \"~/log\"\n"));
    assert!(log.join("meta").exists() && !place.path().join("home/log").exists());
    node.wait_until_said("has that very name and is used");
    drop(node);
}

#[test]
fn a_configuration_in_utf_16_is_read_and_an_unreadable_one_is_explained() {
    let place = NodeDir::new(&Config::default());
    let text = "# Börse\r\n[node]\r\ntopology = \"shared\"\r\n";
    let utf_16: Vec<u8> =
        format!("\u{FEFF}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    std::fs::write(place.config(), utf_16).unwrap();
    place.run(&["--check"]).assert(0, &[]);
    std::fs::write(place.config(), b"[node]\r\n# B\xF6rse\r\n").unwrap();
    let ended = place.run(&["--check"]);
    ended.assert(2, &["gavel.toml:2: this is not UTF-8", "Save the file as UTF-8"]);
    std::fs::remove_file(place.config()).unwrap();
    std::fs::create_dir(place.config()).unwrap();
    place.run(&["--check"]).assert(2, &["--config names", "it is a directory"]);
}

#[test]
fn what_make_key_prints_is_a_file_of_keys() {
    let place = NodeDir::new(&Config::default());
    let make = |name: &str, out: Stdio| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_gaveld"));
        command.current_dir(place.path()).arg("--make-key").arg(name).stdout(out);
        command.spawn().unwrap().wait().unwrap().code()
    };
    place.configure("[sessions]\nkeys = \"keys.toml\"\n");
    for name in ["Zu\u{308}rich.key", "two 'quoted' \"names\".key", "👩\u{200D}💻.key"] {
        let keys = std::fs::File::create(place.path().join("keys.toml")).unwrap();
        assert_eq!(make(name, keys.into()), Some(0), "{name}");
        let mut check = place.command();
        check.current_dir(place.path()).arg("--check");
        run(check).assert(0, &[]);
    }
    // If the entry cannot be printed, no key file is left.
    let full = std::fs::File::options().write(true).open("/dev/full").unwrap();
    assert_eq!(make("lost.key", full.into()), Some(2));
    assert!(!place.path().join("lost.key").exists());
}
