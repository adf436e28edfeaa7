//! The feed of a real single node: what it needs at the start, its links, and its clients.

use super::kernel_bypass::{enter, namespace};
use super::{configure, eventually, start};
use crate::support::node::run;
use crate::support::{Client, Config, NodeDir, client_frames};
use gavel_wire::feed::soup::{ANY_SESSION, Packet};
use std::io::Write;
use std::net::{TcpListener, TcpStream, UdpSocket};
use std::process::Command;

/// A `[feed]` section whose servers take free ports. Each test adds line `a`; the others are off.
pub(super) const FEED: &str = "[feed]\nenabled = true\nhistory_messages = 4096\n\
    b = []\nwide_a = []\nwide_b = []\nrerequest = '127.0.0.1:0'\nglimpse = '127.0.0.1:0'\n\
    wide_rerequest = '127.0.0.1:0'\nwide_glimpse = '127.0.0.1:0'\n";

#[test]
fn the_limit_on_open_files_must_hold_the_feeds_clients_too() {
    let place = NodeDir::new(&Config::default());
    configure(&place, &format!("{FEED}a = []"));
    let mut command = Command::new("sh");
    command.args(["-c", "ulimit -n 1024 && exec \"$0\" \"$@\"", env!("CARGO_BIN_EXE_gaveld")]);
    place.arguments(&mut command, &place.data());
    run(command).assert(5, &["with the feed's", "the limit is 1024", "LimitNOFILE"]);
}

#[test]
fn a_check_warns_of_a_feed_that_reaches_nobody() {
    let place = NodeDir::new(&Config::default());
    configure(&place, &format!("{FEED}a = []\nnetworks = []"));
    place.run(&["--check"]).assert(0, &["feed.a and feed.b are empty", "feed.networks names no"]);
}

#[test]
fn a_glimpse_client_that_leaves_early_has_not_failed() {
    let line = UdpSocket::bind("127.0.0.1:0").unwrap();
    let (_place, node, api) = start(&format!("{FEED}a = ['{}']", line.local_addr().unwrap()));
    let itch = || api.ok("GET /admin/feed", "")["channels"][0].take();
    eventually("the feed has a session", || itch()["session"].is_string());
    // Enter enough orders that the server must send the snapshot in several parts.
    let mut client = Client::begin(node.address, 1);
    for first in (1..=4_000_u64).step_by(500) {
        client.send(&(first..first + 500).flat_map(client_frames::bid).collect::<Vec<u8>>());
        (first..first + 500).for_each(|number| _ = client.hear_report(number));
    }
    let server = itch()["glimpse"].as_str().unwrap().to_owned();
    let mut login = Vec::new();
    Packet::Login { session: ANY_SESSION, next: 1 }.write(|part| login.extend_from_slice(part));
    // Pause the node, so that each client has closed its connection before the node accepts it.
    node.signal("STOP");
    for said in [&[][..], &login[..], &b"GET / HTTP/1.1\r\n"[..]] {
        TcpStream::connect(&server).unwrap().write_all(said).unwrap();
    }
    node.signal("CONT");
    let count = |outcome: &str| itch()["snapshots"][outcome].as_u64().unwrap();
    let counts = || ["sent", "left", "failed"].map(count);
    eventually("all have ended", || counts().iter().sum::<u64>() == 3);
    assert_eq!(counts(), [0, 2, 1]);
    node.kill();
}

#[test]
fn a_port_that_is_still_in_use_ends_the_node_with_a_status_that_is_restarted() {
    let place = NodeDir::new(&Config::default());
    let holder = TcpListener::bind("127.0.0.1:0").unwrap();
    let taken = format!("wide_glimpse = '{}'", holder.local_addr().unwrap());
    configure(&place, &format!("{}a = []", FEED.replace("wide_glimpse = '127.0.0.1:0'", &taken)));
    place.run(&[]).assert(5, &["feed.wide_glimpse", "stop the program that has it"]);
}

#[test]
fn a_line_that_is_late_or_dead_is_told_and_is_used_when_its_interface_is_made_anew() {
    let Some(host) = namespace() else {
        return eprintln!("SKIPPED: a network namespace needs root");
    };
    let plug_in = "ip link add eth0 up type veth peer wire; ip link set wire up; \
        ip address add 198.18.0.1/24 dev eth0";
    enter(&host, "ip link set lo up");
    let feed = FEED.replace("127.0.0.1", "198.18.0.1");
    let (_place, node, api) =
        start(&format!("{feed}interface = '198.18.0.1'\na = ['239.195.0.1:9030']"));
    let itch = || api.ok("GET /admin/feed", "")["channels"][0].take();
    // Waits until the line's error has these words, and then until the named count rises.
    let shows = |error: &str, count: &str| {
        eventually(error, || itch()["outlets"][0]["error"].to_string().contains(error));
        let before = itch()["outlets"][0][count].as_u64();
        eventually(count, || itch()["outlets"][0][count].as_u64() > before);
    };
    shows("no interface has this address", "errors");
    enter(&host, plug_in);
    shows("null", "packets");
    TcpStream::connect(itch()["glimpse"].as_str().unwrap()).unwrap();
    enter(&host, "ip link set wire down");
    shows("no carrier", "errors");
    eventually("its only line is a failed duty", || api.status("GET /healthz", "") == 503);
    enter(&host, &format!("ip link delete eth0; {plug_in}"));
    shows("null", "packets");
    enter(&host, "tc qdisc add dev eth0 root pfifo limit 0");
    shows("No buffer space", "errors");
    node.kill();
}
