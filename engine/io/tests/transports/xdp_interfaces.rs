//! AF_XDP on stacked interfaces, and on interfaces that change while a node runs.

use crate::server_fixture::{Server, send_all};
use crate::veth_fixture::{Network, ORDERS, Running, can_bypass, kernel_count, run, unshare};
use crate::xdp::echo;
use gavel_io::xdp::{Loader, Redirect, SocketSetup};
use gavel_types::ConnId;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Command;

/// Commands that move the server's IP address from the interface "wire" to "upper", stacked on it.
const TO_UPPER: &str =
    "ip address flush dev wire; ip address add 198.18.0.1/24 dev upper; ip link set upper up";
const BRIDGE: &str = "ip link add upper type bridge; ip link set wire master upper";
const MACVLAN: &str = "ip link add upper link wire type macvlan";

fn network_of(server: &Server) -> &Network {
    server.network.as_ref().unwrap()
}

fn running(server: &Server) -> &Running {
    network_of(server).loader.as_ref().unwrap()
}

fn is_linux_at_least(wanted: [u32; 2]) -> bool {
    let release = std::fs::read_to_string("/proc/sys/kernel/osrelease").unwrap();
    let mut numbers = release.split(['.', '-']).map(|number| number.parse().unwrap());
    let is_new = [(); 2].map(|()| numbers.next().unwrap()) >= wanted;
    if !is_new {
        eprintln!("SKIPPED: this needs Linux {}.{}", wanted[0], wanted[1]);
    }
    is_new
}

/// A test network; `None` if AF_XDP is unavailable or the kernel lacks this kind of interface.
fn network_with(kind: &str) -> Option<Network> {
    let network = can_bypass().then(Network::new)?;
    let tried = Command::new("ip").args(["link", "add", "probe", "type", kind]).output().unwrap();
    let is_unknown = String::from_utf8_lossy(&tried.stderr).contains("Unknown device type");
    if is_unknown {
        eprintln!("SKIPPED: this kernel has no interfaces of type {kind}");
    }
    (!is_unknown).then_some(network)
}

/// Sends ten full TCP segments in each direction, and checks that they arrive.
fn burst(server: &mut Server, client: &mut TcpStream, conn: ConnId) {
    let bytes: Vec<u8> = (0..14_600).map(|at| (at % 251) as u8).collect();
    client.write_all(&bytes).unwrap();
    assert!(server.read(conn, bytes.len()).0 == bytes);
    send_all(&mut server.egress, conn, &bytes);
    let mut back = vec![0; bytes.len()];
    client.read_exact(&mut back).unwrap();
    assert!(back == bytes);
}

/// Connects a client, exchanges a burst, and checks that all of it went through AF_XDP.
fn bypassed(server: &mut Server) -> (TcpStream, ConnId) {
    let before = running(server).device.counts();
    let mut client = server.connect();
    let conn = server.opened();
    burst(server, &mut client, conn);
    let after = running(server).device.counts();
    let moved =
        [after.received_bytes - before.received_bytes, after.sent_bytes - before.sent_bytes];
    assert_eq!((moved, after.connections), ([14_600; 2], before.connections + 1));
    (client, conn)
}

fn mode(server: &Server) -> String {
    running(server).device.state().mode.unwrap()
}

#[test]
fn merged_segments_arrive_whole_on_a_macvlan_and_a_bridge() {
    for (kind, stack) in [("macvlan", MACVLAN), ("bridge", BRIDGE)] {
        let Some(network) = network_with(kind).filter(|_| is_linux_at_least([6, 6])) else {
            return;
        };
        // The client's TSO makes the long packets that GRO would make behind a real link.
        network.run_on_server(&format!("{stack}; ip link set wire arp off; {TO_UPPER}"));
        let mut server = Server::on(network, "upper");
        assert!(mode(&server).starts_with("generic, copy mode, queues: 1; it lies on"));
        bypassed(&mut server);
        assert!(!running(&server).until(|_| true).has_recent_drops);
    }
}

#[test]
fn an_interface_below_the_one_with_the_address_is_refused() {
    let cases = [
        ("macvlan", MACVLAN, "198.18.0.1 is on upper. Name upper in its place"),
        ("bridge", BRIDGE, "it is a member of upper. Name upper in its place"),
    ];
    for (kind, stack, why) in cases {
        let Some(network) = network_with(kind) else { return };
        network.run_on_server(&format!("{stack}; {TO_UPPER}"));
        let wire = [Redirect::new("wire", Some(ORDERS), None)];
        let folder = tempfile::tempdir().unwrap();
        let refusal = network.on_server(|| Loader::start(&folder.path().join("s"), &wire).err());
        assert_eq!(refusal.unwrap().to_string(), format!("interface wire: {why}"));
    }
}

#[test]
fn orders_can_use_an_interface_that_lies_on_the_one_of_the_peers() {
    let Some(network) = network_with("macvlan") else { return };
    let on_wire = "ip address add 198.18.1.1/24 dev wire";
    network.run_on_server(&format!("{MACVLAN}; {TO_UPPER}; {on_wire}"));
    let redirects = [
        Redirect::new("upper", Some(ORDERS), None),
        Redirect::new("wire", None, "198.18.1.1:9020".parse().ok()),
    ];
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("socket");
    let modes = network.on_server(|| {
        let mut loader = Loader::start(&path, &redirects).unwrap();
        std::thread::spawn(move || loader.serve_one(|_| ()));
        let devices = SocketSetup::start(&path, &redirects).unwrap().devices();
        [0, 1].map(|nth| devices[nth].state().mode.unwrap())
    });
    assert!(modes[0].starts_with("generic") && modes[1].starts_with("native"), "{modes:?}");
}

#[test]
fn a_vlan_and_qinq_work_on_the_card_and_on_their_own_interface() {
    let single = "ip link add upper link wire type vlan id 100";
    let double = "ip link add outer link wire up type vlan proto 802.1ad id 7; \
                  ip link add upper link outer mtu 1496 type vlan id 100";
    let in_frames = "ethtool -K wire rxvlan off txvlan off tx-vlan-stag-hw-insert off tso off";
    for stack in [single, double] {
        for (name, hook) in [("wire", "native"), ("upper", "generic")] {
            let Some(network) = network_with("vlan") else { return };
            let lines = format!("{in_frames}; {stack}; {TO_UPPER}");
            network.run_on_server(&lines);
            lines.replace("0.1/", "0.2/").split("; ").for_each(run);
            let mut server = Server::on(network, name);
            assert!(mode(&server).starts_with(hook), "{}", mode(&server));
            bypassed(&mut server);
        }
    }
}

#[test]
fn connections_on_a_bond_outlive_its_active_member() {
    let Some(network) = network_with("bond") else { return };
    let bond = "ip link add upper type bond mode active-backup miimon 10; \
                ip link set wire down; ip link set wire master upper; \
                ip link set spare master upper; ethtool -K wire tso off; ethtool -K spare tso off";
    network
        .run_on_server(&format!("ip link add spare type veth peer far netns {}", network.client()));
    network.run_on_server(&format!("{bond}; {TO_UPPER}"));
    run("ip link set far name spare");
    format!("{bond}; {TO_UPPER}").replace("0.1/", "0.2/").split("; ").for_each(run);
    let mut server = Server::on(network, "upper");
    assert!(mode(&server).starts_with("generic, copy mode, queues: 16"), "{}", mode(&server));
    let mut clients: Vec<_> = (0..8).map(|_| bypassed(&mut server)).collect();
    run("ip link set wire down");
    clients.iter_mut().for_each(|(client, conn)| burst(&mut server, client, *conn));
}

#[test]
fn jumbo_frames_keep_the_drivers_mode_and_a_lowered_mtu_is_followed() {
    let Some(network) = (can_bypass() && is_linux_at_least([5, 18])).then(Network::new) else {
        return;
    };
    network.run_on_server("ip link set wire mtu 9000");
    run("ip link set wire mtu 9000");
    let mut server = Server::on(network, "wire");
    assert_eq!(mode(&server), "native, copy mode, queues: 2");
    let (mut client, conn) = bypassed(&mut server);
    network_of(&server).run_on_server("ip link set wire mtu 1000");
    run("ip link set wire mtu 1000");
    running(&server).until(|_| true);
    burst(&mut server, &mut client, conn);
}

#[test]
fn a_driver_that_refuses_the_program_is_named_with_a_cure() {
    let Some(network) = (can_bypass() && is_linux_at_least([6, 6])).then(Network::new) else {
        return;
    };
    // veth wants a receive queue for each transmit queue of its other end.
    network.run_on_server("ethtool -L wire rx 1");
    let mut server = Server::on(network, "wire");
    assert_eq!(mode(&server), "generic, copy mode, queues: 1; its driver refused the program");
    let drawback = running(&server).device.state().drawback.unwrap();
    assert!(drawback.contains("veth: ") && drawback.contains("`ethtool -L wire`"), "{drawback}");
    bypassed(&mut server);
}

#[test]
fn a_new_queue_gets_a_socket_and_ends_no_connection() {
    let Some(network) = (can_bypass() && is_linux_at_least([5, 15])).then(Network::new) else {
        return;
    };
    run("ethtool -L wire tx 1");
    network.run_on_server("ethtool -L wire rx 1");
    let mut server = Server::on(network, "wire");
    assert_eq!(mode(&server), "native, copy mode, queues: 1");
    let mut clients: Vec<_> = (0..20).map(|_| bypassed(&mut server)).collect();
    // Add the queue right after the node's periodic check, so that frames reach it before it has a
    // socket.
    running(&server).until(|_| true);
    network_of(&server).run_on_server("ethtool -L wire rx 2");
    // The client's kernel now spreads its connections over both queues.
    run("ethtool -L wire tx 2");
    clients.iter_mut().for_each(|(client, conn)| echo(&mut server, client, *conn));
    running(&server).until(|state| state.mode.as_deref() == Some("native, copy mode, queues: 2"));
    assert_eq!(network_of(&server).on_server(|| kernel_count("Tcp:", "InSegs")), 0);
}

#[test]
fn an_interface_that_vanishes_ends_its_connections_and_is_served_when_it_returns() {
    let Some(network) = can_bypass().then(Network::new) else { return };
    let mut server = Server::on(network, "wire");
    // In the second pass, the interface is back before the node's periodic check misses it.
    for waits in [true, false] {
        let (_client, conn) = bypassed(&mut server);
        run("ip link delete wire");
        if waits {
            let obstacle = running(&server).until(|state| state.mode.is_none()).obstacle.unwrap();
            assert!(obstacle.contains("wire"), "{obstacle}");
        }
        network_of(&server).plug_in();
        assert_eq!(server.read(conn, 1), (vec![], false));
        running(&server).until(|state| state.obstacle.is_none());
    }
    bypassed(&mut server);
}

#[test]
fn a_link_that_is_down_or_lacks_its_address_is_reported_and_ends_no_connection() {
    let Some(network) = can_bypass().then(Network::new) else { return };
    network.run_on_server("ip link set wire down");
    let mut server = Server::on(network, "wire");
    assert!(running(&server).device.state().obstacle.unwrap().starts_with("wire is down"));
    let after = |server: &Server, line| {
        network_of(server).run_on_server(line);
        running(server).until(|_| true).obstacle.unwrap_or_default()
    };
    assert_eq!(after(&server, "ip link set wire up"), "");
    let (mut client, conn) = bypassed(&mut server);
    assert!(after(&server, "ip address flush dev wire").starts_with("no interface has 198.18.0.1"));
    assert_eq!(after(&server, "ip address add 198.18.0.1/24 dev wire"), "");
    echo(&mut server, &mut client, conn);
}

#[test]
fn a_client_behind_a_router_with_a_smaller_mtu_gets_long_answers() {
    let Some(network) = can_bypass().then(Network::new) else { return };
    let mut server = Server::on(network, "wire");
    // This thread's namespace becomes the router, and the thread moves on into a new one.
    std::fs::write("/proc/sys/net/ipv4/ip_forward", "1").unwrap();
    let place = network_of(&server).client();
    assert!(unshare());
    run(&format!("ip link add far up type veth peer near netns {place}"));
    run("ip address add 198.18.1.2/24 dev far");
    let on_router = [
        "ip link set near up",
        "ip address add 198.18.1.1/32 dev near",
        "ip route add 198.18.1.2 dev near mtu lock 1000",
    ];
    on_router.iter().for_each(|line| run(&format!("nsenter --net={place} {line}")));
    run("ip route add default via 198.18.1.1");
    bypassed(&mut server);
}
