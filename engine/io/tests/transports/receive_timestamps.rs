//! Conformance: every transport says truly when bytes arrived, and up to when it has named them.
//!
//! On loopback and on a veth pair, a packet arrives while its sender is in the system call.

use crate::conformance::for_each_transport;
use crate::server_fixture::{Kind, Server, TIMEOUT};
use crate::veth_fixture::can_bypass;
use gavel_contract::{Clock, Ingress, IngressEvent, Received};
use gavel_io::clock::SystemClock;
use gavel_io::tcp::TcpIngress;
use gavel_types::{ConnId, Nanos, Random};
use smoltcp::wire::{TcpPacket, TcpSeqNumber};
use socket2::{Domain, Protocol, SockRef, Socket, Type};
use std::io::Write;
use std::net::{SocketAddr, TcpStream};
use std::os::fd::AsRawFd;
use std::time::Instant;

for_each_transport! {
    bytes_that_waited_have_the_order_and_the_time_of_their_arrival,
    a_second_packet_does_not_get_the_time_of_the_first,
    no_round_names_bytes_from_before_an_earlier_cutoff,
    bytes_beyond_a_gap_arrive_when_the_gap_is_filled,
    a_spoiled_segment_reserves_no_place,
    urgent_data_gains_no_place_and_hides_no_byte,
}

/// The server sends nothing here, and so may acknowledge nothing. A client would hold back what
/// exceeds its initial congestion window of ten segments.
const ROUNDS: usize = 8;

/// A byte that was read: its arrival, its connection and its value.
type Byte = (Nanos, ConnId, u8);

/// A server with connected clients. The calling thread stays on one CPU, as a receive queue does.
fn serving(kind: Kind, clients: usize) -> (Server, Vec<(TcpStream, ConnId)>) {
    let mut server = Server::new(kind, clients as u32);
    let clients: Vec<_> = (0..clients).map(|_| (server.connect(), server.opened())).collect();
    gavel_io::cpu::pin_current(gavel_io::cpu::allowed_cpus()[0]).unwrap();
    // The kernel switches its timestamps on in the background.
    let since = Instant::now();
    loop {
        let ingress = &mut *server.ingress.pause();
        send(&clients[0].0, b"x");
        if ingress.time() > read_sorted(ingress, 1)[0].0 {
            break;
        }
        assert!(since.elapsed() < TIMEOUT, "bytes have only the time of their read");
    }
    (server, clients)
}

fn send(mut client: &TcpStream, bytes: &[u8]) {
    client.write_all(bytes).unwrap();
}

/// Polls once, and reads all that is named.
fn round(ingress: &mut TcpIngress) -> Vec<Byte> {
    let now = SystemClock::new().now();
    let events: Vec<_> = std::iter::from_fn(|| ingress.poll(now)).collect();
    let mut read = Vec::new();
    let mut buffer = [0; 64];
    for event in events {
        let IngressEvent::Readable(conn) = event else { panic!("nobody connects") };
        while let Received::Bytes(bytes, arrived) = ingress.recv(conn, &mut buffer) {
            read.extend(buffer[..bytes].iter().map(|byte| (arrived, conn, *byte)));
        }
    }
    read
}

/// Reads at least `count` bytes, and sorts them by their arrival.
fn read_sorted(ingress: &mut TcpIngress, count: usize) -> Vec<Byte> {
    let since = Instant::now();
    let mut read = Vec::new();
    while read.len() < count {
        read.extend(round(ingress));
        assert!(since.elapsed() < TIMEOUT, "only {read:?} came");
    }
    read.sort_by_key(|byte| byte.0);
    read
}

fn text(read: &[Byte]) -> String {
    read.iter().map(|byte| char::from(byte.2)).collect()
}

fn bytes_that_waited_have_the_order_and_the_time_of_their_arrival(kind: Kind) {
    let (server, mut clients) = serving(kind, 16);
    let ingress = &mut *server.ingress.pause();
    let mut random = Random::new(1);
    for _ in 0..ROUNDS {
        clients.sort_by_cached_key(|_| random.word());
        let began = server.clock.now().utc;
        clients.iter().for_each(|(client, _)| send(client, b"x"));
        let read = read_sorted(ingress, clients.len());
        assert!(read.iter().map(|byte| byte.1).eq(clients.iter().map(|client| client.1)));
        let window = began..server.clock.now().utc;
        assert!(read.iter().all(|byte| window.contains(&ingress.utc_of(byte.0))));
    }
}

fn a_second_packet_does_not_get_the_time_of_the_first(kind: Kind) {
    let (server, clients) = serving(kind, 2);
    let ingress = &mut *server.ingress.pause();
    send(&clients[0].0, b"a");
    send(&clients[1].0, b"b");
    send(&clients[0].0, b"c");
    let order = text(&read_sorted(ingress, 3));
    // The kernel may merge a connection's unread segments, under the later timestamp.
    assert!(order == "abc" || order == "bac" && kind != Kind::Xdp, "{order}");
}

fn no_round_names_bytes_from_before_an_earlier_cutoff(kind: Kind) {
    let (server, clients) = serving(kind, 400);
    let ingress = &mut *server.ingress.pause();
    clients.iter().for_each(|(client, _)| send(client, b"x"));
    let since = Instant::now();
    let mut cutoff = Nanos(0);
    let mut read = Vec::new();
    while read.len() < clients.len() {
        let named = round(ingress);
        assert!(named.iter().all(|byte| byte.0 > cutoff));
        read.extend(named);
        cutoff = ingress.cutoff();
        assert!(cutoff <= ingress.time() && since.elapsed() < TIMEOUT);
    }
    round(ingress);
    assert!(read.iter().all(|byte| byte.0 <= ingress.cutoff()), "the cut-off passes all bytes");
}

/// The sequence numbers of a client's next byte, and of the next that it expects.
fn sequence_numbers(client: &TcpStream) -> [TcpSeqNumber; 2] {
    const SEND_QUEUE: i32 = 2;
    const RECEIVE_QUEUE: i32 = 1;
    const OFF_WITHOUT_PROBE: i32 = -1;
    let fd = client.as_raw_fd();
    let set = |option, value: i32| {
        let value = (&raw const value).cast();
        // SAFETY: the kernel reads one int, which is ours.
        assert_eq!(unsafe { libc::setsockopt(fd, libc::SOL_TCP, option, value, 4) }, 0);
    };
    set(libc::TCP_REPAIR, 1);
    let numbers = [SEND_QUEUE, RECEIVE_QUEUE].map(|queue| {
        set(libc::TCP_REPAIR_QUEUE, queue);
        let mut number = 0_i32;
        let into = (&raw mut number).cast();
        // SAFETY: the kernel writes one int and its length, which are ours.
        unsafe { libc::getsockopt(fd, libc::SOL_TCP, libc::TCP_QUEUE_SEQ, into, &mut 4) };
        TcpSeqNumber(number)
    });
    set(libc::TCP_REPAIR, OFF_WITHOUT_PROBE);
    numbers
}

/// Sends one byte of the client's stream past its kernel, `ahead` bytes after the next one.
fn send_raw(client: &TcpStream, ahead: usize, byte: u8, is_spoiled: bool) {
    let ends = (client.local_addr().unwrap(), client.peer_addr().unwrap());
    let (SocketAddr::V4(from), SocketAddr::V4(to)) = ends else { panic!("tests use IPv4") };
    let [next, expected] = sequence_numbers(client);
    let mut tcp = TcpPacket::new_unchecked([0; 21]);
    tcp.set_src_port(from.port());
    tcp.set_dst_port(to.port());
    tcp.set_seq_number(next + ahead);
    tcp.set_ack_number(expected);
    tcp.set_header_len(20);
    tcp.set_ack(true);
    tcp.set_window_len(1_000);
    tcp.payload_mut()[0] = byte;
    tcp.fill_checksum(&(*from.ip()).into(), &(*to.ip()).into());
    tcp.payload_mut()[0] ^= u8::from(is_spoiled);
    let raw = Socket::new(Domain::IPV4, Type::RAW, Some(Protocol::TCP)).unwrap();
    raw.send_to(&tcp.into_inner(), &to.into()).unwrap();
}

fn bytes_beyond_a_gap_arrive_when_the_gap_is_filled(kind: Kind) {
    if !can_bypass() {
        return;
    }
    let (server, clients) = serving(kind, 3);
    let ingress = &mut *server.ingress.pause();
    let honest = &clients[0].0;
    for (is_read_between, (sly, _)) in [false, true].into_iter().zip(&clients[1..]) {
        send_raw(sly, 2, b'd', false);
        send(sly, b"a");
        let mut read = read_sorted(ingress, is_read_between.into());
        send(honest, b"b");
        send(sly, b"c");
        read.extend(read_sorted(ingress, 4 - read.len()));
        assert_eq!(text(&read).replace('a', ""), "bcd");
    }
}

fn a_spoiled_segment_reserves_no_place(kind: Kind) {
    if !can_bypass() {
        return;
    }
    let (server, clients) = serving(kind, 2);
    let ingress = &mut *server.ingress.pause();
    send_raw(&clients[0].0, 0, b'b', true);
    send(&clients[1].0, b"a");
    send(&clients[0].0, b"b");
    assert_eq!(text(&read_sorted(ingress, 2)), "ab");
}

fn urgent_data_gains_no_place_and_hides_no_byte(kind: Kind) {
    let (server, clients) = serving(kind, 2);
    let ingress = &mut *server.ingress.pause();
    send(&clients[1].0, b"a");
    SockRef::from(&clients[0].0).send_out_of_band(b"b!").unwrap();
    send(&clients[0].0, b"c");
    assert_eq!(text(&read_sorted(ingress, 3)).replace('!', ""), "abc");
}

#[test]
fn a_local_client_beside_bypassed_ones_is_named_in_every_round() {
    if !can_bypass() {
        return;
    }
    let mut server = Server::new(Kind::Xdp, 2);
    let (remote, _) = (server.connect(), server.opened());
    let address = server.ingress.local_address();
    let local =
        server.network.as_ref().unwrap().on_server(|| crate::server_fixture::connect(address));
    server.opened();
    let ingress = &mut *server.ingress.pause();
    for _ in 0..ROUNDS {
        send(&local, b"a");
        send(&remote, b"b");
        let first = read_sorted(ingress, 1);
        assert!(text(&first).contains('a'));
        read_sorted(ingress, 2 - first.len());
    }
}
