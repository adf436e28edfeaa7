//! The choice of a transport. AF_XDP itself is tested in gavel-io and gavel-load.

use crate::support::node::{run, run_until_said};
use crate::support::{Client, Config, NodeDir, client_frames};
use std::process::Command;

#[test]
fn a_transport_that_cannot_work_is_refused_with_its_line() {
    let place = NodeDir::new(&Config::default());
    let cases = [
        ("[orders]\nreceive = \"dpdk\"", "epoll or io_uring"),
        ("[xdp]\norders = \"a-name-that-is-too-long\"", "`ip link`"),
        ("[xdp]\norders = \"eth0\"", "IPv4 address and a fixed port"),
        ("[xdp]\npeers = \"eth0\"", "without a cluster"),
        ("[orders]\ncard_timestamps = true\n[xdp]\norders = \"eth0\"", "the kernel's clock"),
        ("[xdp]\nrequired = true", "without an interface"),
        ("[xdp]\nbuffer_kib = 0", "between 4 and 1024"),
    ];
    for (text, fix) in cases {
        place.configure(text);
        place.run(&[]).assert(2, &["gavel.toml:2: ", fix]);
    }
}

#[test]
fn a_node_that_receives_through_io_uring_answers_every_order() {
    let place = NodeDir::new(&Config::default());
    let text = Config::default().text();
    place.configure(&text.replace("[orders]\n", "[orders]\nreceive = \"io_uring\"\n"));
    let node = place.start();
    let mut client = Client::begin(node.address, 1);
    client.send(&(1..=2_000).flat_map(client_frames::bid).collect::<Vec<u8>>());
    (1..=2_000).for_each(|number| _ = client.hear_report(number));
    client.end();
    node.stop();
}

#[test]
fn without_a_loader_a_node_falls_back_unless_af_xdp_is_required() {
    if !Command::new("unshare").args(["--net", "true"]).status().is_ok_and(|it| it.success()) {
        return eprintln!("SKIPPED: a network namespace needs root");
    }
    let place = NodeDir::new(&Config::default());
    let node = |required: bool| {
        let text = Config::default().text();
        let socket = place.path().join("socket");
        let keys = format!("orders = \"lo\"\nloader = {socket:?}\nrequired = {required}");
        place.configure(&format!("{text}\n[xdp]\n{keys}\n"));
        let script =
            "ip link set lo up && ip address add 198.18.0.1 dev lo && exec \"$0\" \"$@\" >&2";
        let mut command = Command::new("unshare");
        command.args(["--net", "sh", "-c", script, env!("CARGO_BIN_EXE_gaveld")]);
        command.args(["--listen", "198.18.0.1:9010", "--config"]).arg(place.config());
        command.arg("--data").arg(place.data());
        command
    };
    run(node(true)).assert(5, &["AF_XDP is required: connecting to the loader"]);
    assert!(run_until_said(node(false), &place, "198.18.0.1:9010").is_none());
}
