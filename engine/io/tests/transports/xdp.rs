//! Tests specific to AF_XDP: raw frames, packet loss, and the loader.

use crate::server_fixture::{Kind, Server, TIMEOUT, connect, send_all};
use crate::veth_fixture::{CLIENT, ETHERNET, Network, ORDERS, can_bypass, kernel_count, run};
use gavel_contract::{Ingress, Received};
use gavel_io::xdp::{Loader, Redirect, SocketSetup, detach_programs};
use gavel_types::ConnId;
use smoltcp::wire::{IpProtocol, Ipv4Packet, TcpPacket, TcpSeqNumber};
use std::fs::File;
use std::io::{ErrorKind, Read, Write};
use std::net::{SocketAddrV4, TcpStream};
use std::os::fd::FromRawFd;
use std::os::unix::fs::PermissionsExt;

const SYN: u8 = 2;
const RST: u8 = 4;

fn connected() -> Option<(Server, TcpStream, ConnId)> {
    let mut server = can_bypass().then(|| Server::new(Kind::Xdp, 4))?;
    let client = server.connect();
    let conn = server.opened();
    Some((server, client, conn))
}

pub(crate) fn echo(server: &mut Server, client: &mut TcpStream, conn: ConnId) {
    client.write_all(b"order").unwrap();
    assert_eq!(server.read(conn, 5), (b"order".into(), true));
    send_all(&mut server.egress, conn, b"report");
    let mut back = [0; 6];
    client.read_exact(&mut back).unwrap();
    assert_eq!(&back, b"report");
}

fn on_server<T: Send>(server: &Server, act: impl FnOnce() -> T + Send) -> T {
    server.network.as_ref().unwrap().on_server(act)
}

/// Writes whole frames to the client's end of the test's own link.
fn raw_socket() -> File {
    // SAFETY: the name ends with a zero.
    let sll_ifindex = unsafe { libc::if_nametoindex(c"wire".as_ptr()) } as i32;
    // SAFETY: all zeros is a valid address.
    let zero = unsafe { std::mem::zeroed() };
    let address = libc::sockaddr_ll { sll_family: libc::AF_PACKET as u16, sll_ifindex, ..zero };
    // SAFETY: takes no memory.
    let fd = unsafe { libc::socket(libc::AF_PACKET, libc::SOCK_RAW | libc::SOCK_CLOEXEC, 0) };
    // SAFETY: the kernel reads the address, which is ours.
    let failed =
        unsafe { libc::bind(fd, (&raw const address).cast(), size_of_val(&address) as u32) };
    assert_eq!(failed, 0);
    // SAFETY: the descriptor is open and has no other owner.
    unsafe { File::from_raw_fd(fd) }
}

/// A segment with 20 bytes of options; `spoil` changes its TCP bytes before the checksum is made.
fn segment(from: SocketAddrV4, flags: u8, spoil: impl FnOnce(&mut [u8])) -> Vec<u8> {
    let mut ip = Ipv4Packet::new_unchecked([0; 60]);
    ip.set_version(4);
    ip.set_header_len(20);
    ip.set_total_len(60);
    ip.set_next_header(IpProtocol::Tcp);
    ip.set_src_addr(*from.ip());
    ip.set_dst_addr(*ORDERS.ip());
    ip.fill_checksum();
    ip.payload_mut()[12..14].copy_from_slice(&[0xA0, flags]);
    spoil(ip.payload_mut());
    let mut tcp = TcpPacket::new_unchecked(ip.payload_mut());
    tcp.set_src_port(from.port());
    tcp.set_dst_port(ORDERS.port());
    tcp.fill_checksum(&(*from.ip()).into(), &(*ORDERS.ip()).into());
    [&ETHERNET[..], &ip.into_inner()].concat()
}

/// An address on the test's link that no host has.
fn absent(port: u16) -> SocketAddrV4 {
    SocketAddrV4::new([198, 18, 0, 99].into(), port)
}

#[test]
fn the_kernel_sees_no_segment_and_still_serves_local_clients() {
    let Some((mut server, mut client, conn)) = connected() else { return };
    echo(&mut server, &mut client, conn);
    run("ethtool -K wire tx off");
    echo(&mut server, &mut client, conn);
    assert_eq!(on_server(&server, || kernel_count("Tcp:", "InSegs")), 0);
    let mut local = on_server(&server, || connect(ORDERS.into()));
    let conn = server.opened();
    echo(&mut server, &mut local, conn);
    let other_port = TcpStream::connect((*ORDERS.ip(), ORDERS.port() + 1));
    assert_eq!(other_port.unwrap_err().kind(), ErrorKind::ConnectionRefused);
}

#[test]
fn malformed_frames_and_a_flood_of_handshakes_take_no_slot_and_end_no_connection() {
    let Some((mut server, mut client, conn)) = connected() else { return };
    let mut raw = raw_socket();
    let mut noise = blake3::Hasher::new().finalize_xof();
    for port in 0..3_000 {
        let syn = segment(absent(port), SYN, |_| {});
        let at = 14 + usize::from(port) % 60;
        let mut flipped = syn.clone();
        flipped[at] ^= 1 << (port / 60 % 8);
        let options = segment(absent(!port), SYN, |tcp| {
            noise.fill(&mut tcp[20..]);
            tcp[20..].iter_mut().for_each(|byte| *byte %= 11);
        });
        let random = segment(absent(port), 0, |tcp| noise.fill(tcp));
        // Sequence numbers that wrap.
        let far = segment(absent(port), port as u8, |tcp| tcp[4..12].fill(0x7F + (port % 2) as u8));
        for frame in [&flipped, &syn[..at], &syn, &options, &random, &far] {
            // The write fails if the queue is full, which is fine.
            let _ = raw.write(frame);
        }
        if port % 20 == 0 {
            echo(&mut server, &mut client, conn);
        }
    }
    let mut next = server.connect();
    let conn = server.opened();
    echo(&mut server, &mut next, conn);
    assert_eq!(server.ingress.counters().accepted, 2);
}

#[test]
fn a_reset_outside_the_window_or_with_a_bad_checksum_is_ignored() {
    let Some((mut server, mut client, conn)) = connected() else { return };
    let from = SocketAddrV4::new(CLIENT, client.local_addr().unwrap().port());
    let reset = |number| {
        segment(from, RST, |tcp| TcpPacket::new_unchecked(tcp).set_seq_number(TcpSeqNumber(number)))
    };
    let mut raw = raw_socket();
    let next = next_sequence_number(&client);
    // A SYN on an open connection is only acknowledged.
    raw.write_all(&segment(from, SYN, |_| {})).unwrap();
    let mut damaged = reset(next);
    damaged[14 + 20 + 14] ^= 1;
    raw.write_all(&damaged).unwrap();
    for distance in [1 << 20, -1 << 20, i32::MAX, i32::MIN] {
        raw.write_all(&reset(next.wrapping_add(distance))).unwrap();
    }
    echo(&mut server, &mut client, conn);
    raw.write_all(&reset(next_sequence_number(&client))).unwrap();
    assert_eq!(server.read(conn, 1), (vec![], false), "a true reset ends it");
}

fn set_option(client: &TcpStream, name: i32, value: i32) {
    let fd = std::os::fd::AsRawFd::as_raw_fd(client);
    // SAFETY: the kernel reads one int, which is ours.
    let failed = unsafe { libc::setsockopt(fd, libc::SOL_TCP, name, (&raw const value).cast(), 4) };
    assert_eq!(failed, 0);
}

/// Reads the client's next sequence number through TCP_REPAIR; see tcp(7).
fn next_sequence_number(client: &TcpStream) -> i32 {
    const SEND_QUEUE: i32 = 2;
    let fd = std::os::fd::AsRawFd::as_raw_fd(client);
    let set = |name, value| set_option(client, name, value);
    set(libc::TCP_REPAIR, 1);
    set(libc::TCP_REPAIR_QUEUE, SEND_QUEUE);
    let mut number = 0_i32;
    let mut length = 4;
    let into = (&raw mut number).cast();
    // SAFETY: the kernel writes one int, which is ours.
    unsafe { libc::getsockopt(fd, libc::SOL_TCP, libc::TCP_QUEUE_SEQ, into, &raw mut length) };
    set(libc::TCP_REPAIR, 0);
    number
}

#[test]
fn a_client_whose_connection_vanished_connects_again_from_the_same_port() {
    use rustix::net::{AddressFamily, SocketType, bind, connect, socket, sockopt};
    let Some((mut server, mut client, old)) = connected() else { return };
    echo(&mut server, &mut client, old);
    let from = client.local_addr().unwrap();
    // In repair mode a socket closes without a FIN or a reset, as when its host fails.
    set_option(&client, libc::TCP_REPAIR, 1);
    drop(client);
    let again = socket(AddressFamily::INET, SocketType::STREAM, None).unwrap();
    sockopt::set_socket_timeout(&again, sockopt::Timeout::Send, Some(TIMEOUT / 3)).unwrap();
    bind(&again, &from).unwrap();
    connect(&again, &ORDERS).unwrap();
    let conn = server.opened();
    assert_eq!(server.ingress.recv(old, &mut [0]), Received::Closed);
    echo(&mut server, &mut again.into(), conn);
}

#[test]
fn a_lost_segment_is_sent_again() {
    let Some((mut server, mut client, conn)) = connected() else { return };
    run("ip link set wire address 02:00:00:00:00:09");
    send_all(&mut server.egress, conn, b"lost");
    run("ip link set wire address 02:00:00:00:00:02");
    let mut back = [0; 4];
    client.read_exact(&mut back).unwrap();
    assert_eq!(&back, b"lost");
}

#[test]
fn when_the_node_hangs_up_its_idle_clients_are_reset_and_come_back_through_the_kernel() {
    let Some((mut server, mut client, _)) = connected() else { return };
    // The resets must pass a firewall that lets nothing out.
    let network = server.network.as_ref().unwrap();
    network.run_on_server("nft add table ip wall");
    network.run_on_server("nft add chain ip wall out { type filter hook output priority 0 ;}");
    network.run_on_server("nft add rule ip wall out drop");
    let loader = server.network.as_mut().unwrap().loader.take().unwrap().hang_up();
    // The stack is not told, as if its process had died, and the client sends nothing.
    assert_eq!(client.read(&mut [0]).unwrap_err().kind(), ErrorKind::ConnectionReset);
    drop(loader);
    server.network.as_ref().unwrap().run_on_server("nft flush ruleset");
    let mut client = server.connect();
    let conn = server.opened();
    echo(&mut server, &mut client, conn);
}

#[test]
fn a_loader_serves_one_node_after_another_and_names_what_is_wrong() {
    let Some(_network) = can_bypass().then(Network::new) else { return };
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("socket");
    let on = |name: &str| [Redirect::new(name, Some(ORDERS), None)];
    let refusal = |name| Loader::start(&path, &on(name)).err().unwrap().to_string();
    assert!(refusal("absent").starts_with("interface absent: finding it"));
    assert!(refusal("lo").contains("not an Ethernet interface"));
    // Leave a stale socket behind, as a killed loader does.
    let earlier = std::os::unix::net::UnixListener::bind(&path).unwrap();
    rustix::net::shutdown(&earlier, rustix::net::Shutdown::Both).unwrap();
    let mut loader = Loader::start(&path, &on("wire")).unwrap();
    assert!(refusal("wire").contains("an interface takes only one"));
    assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o660);
    let serving = std::thread::spawn(move || {
        let mut refusals = 0;
        (0..4).for_each(|_| loader.serve_one(|_| refusals += 1).unwrap());
        refusals
    });
    let state = |name| SocketSetup::start(&path, &on(name)).unwrap().devices()[0].state();
    let [refused, _] = ["lo"; 2].map(|name| state(name).obstacle.unwrap());
    assert!(refused.contains("it redirects TCP 198.18.0.1:9010 on wire"), "{refused}");
    for _ in 0..2 {
        assert_eq!(state("wire").mode.unwrap(), "native, copy mode, queues: 2");
    }
    assert_eq!(serving.join().unwrap(), 1, "a lasting cause is reported once");
}

#[test]
fn a_program_outlives_its_loader_until_the_next_replaces_it_or_it_is_detached() {
    let Some(_network) = can_bypass().then(Network::new) else { return };
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("socket");
    let wire = [Redirect::new("wire", Some(ORDERS), None)];
    let program = || {
        let shown = std::process::Command::new("ip").args(["link", "show", "wire"]).output();
        let shown = String::from_utf8(shown.unwrap().stdout).unwrap();
        shown.lines().find(|line| line.contains("prog/xdp")).map(str::to_owned)
    };
    drop(Loader::start(&path, &wire).unwrap());
    let first = program().unwrap();
    let stranger = Loader::start(&folder.path().join("other"), &wire).err().unwrap();
    assert!(stranger.to_string().contains("an interface takes only one"), "{stranger}");
    assert_eq!(program().unwrap(), first);
    let second = Loader::start(&path, &wire).unwrap();
    assert_ne!(program().unwrap(), first);
    assert!(detach_programs(&path).is_err(), "a loader runs");
    drop(second);
    detach_programs(&path).unwrap();
    assert_eq!(program(), None);
}

#[test]
fn a_burst_behind_a_slow_link_with_a_short_queue_arrives_whole_and_with_few_losses() {
    const BYTES: usize = 200_000;
    let Some((mut server, mut client, conn)) = connected() else { return };
    // The queue is at the client's end, because AF_XDP sends past the server's own.
    run("ip link add slow up type veth peer name behind");
    run("ip link add switch up type bridge");
    for line in [
        "ip address flush dev wire",
        "ip link set wire address 02:00:00:00:00:03 master switch",
        "ip link set slow master switch",
        "ip link set behind address 02:00:00:00:00:02 up",
        "ip address add 198.18.0.2/24 dev behind",
        "tc qdisc add dev slow root tbf rate 10mbit burst 4k limit 6k",
    ] {
        run(line);
    }
    let bytes: Vec<u8> = (0..BYTES).map(|at| (at % 251) as u8).collect();
    let reader = std::thread::spawn(move || {
        let mut back = vec![0; BYTES];
        client.read_exact(&mut back).map(|()| back)
    });
    send_all(&mut server.egress, conn, &bytes);
    assert!(reader.join().unwrap().unwrap() == bytes);
    let shown =
        std::process::Command::new("tc").args(["-s", "qdisc", "show", "dev", "slow"]).output();
    let shown = String::from_utf8(shown.unwrap().stdout).unwrap();
    let dropped = shown.split_once("dropped ").unwrap().1.split(',').next().unwrap();
    assert!((1..BYTES / 1_460 / 2).contains(&dropped.parse().unwrap()), "{shown}");
}

#[test]
fn every_client_is_reset_through_a_short_queue() {
    let Some(network) = can_bypass().then(Network::new) else { return };
    network.run_on_server("tc qdisc add dev wire root tbf rate 100kbit burst 200 limit 200");
    let mut server = Server::on(network, "wire");
    let connect = |_| {
        let client = server.connect();
        server.opened();
        client
    };
    let clients: Vec<_> = (0..20).map(connect).collect();
    let _loader = server.network.as_mut().unwrap().loader.take().unwrap().hang_up();
    for mut client in clients {
        assert_eq!(client.read(&mut [0]).unwrap_err().kind(), ErrorKind::ConnectionReset);
    }
}

#[test]
fn a_loader_leaves_its_files_to_the_owner_of_their_folder_and_follows_no_link() {
    use std::os::unix::fs::{MetadataExt, chown, symlink};
    let Some(_network) = can_bypass().then(Network::new) else { return };
    let folder = tempfile::tempdir_in("/dev/shm").unwrap();
    chown(folder.path(), Some(4_711), None).unwrap();
    let wire = [Redirect::new("wire", Some(ORDERS), None)];
    drop(Loader::start(&folder.path().join("socket"), &wire).unwrap());
    for name in ["socket.programs", "socket.clients"] {
        assert_eq!(folder.path().join(name).metadata().unwrap().uid(), 4_711, "{name}");
    }
    let table = folder.path().join("socket.clients").metadata().unwrap();
    assert!(table.blocks() * 512 >= table.len(), "no page is left to be allocated by a fault");
    symlink(folder.path().join("victim"), folder.path().join("other.programs")).unwrap();
    assert!(Loader::start(&folder.path().join("other"), &wire).is_err());
    assert!(!folder.path().join("victim").exists());
}
