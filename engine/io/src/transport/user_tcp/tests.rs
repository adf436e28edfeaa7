//! A client that breaks TCP's rules on an established connection. A panic in the stack would end
//! the node.

use super::*;
use smoltcp::phy::ChecksumCapabilities;
use smoltcp::wire::{IpProtocol, Ipv4Packet, Ipv4Repr, TcpPacket, TcpSeqNumber};
use std::net::Ipv4Addr;

const SERVER: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(198, 18, 0, 1), 9_010);
const CLIENT: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(198, 18, 0, 2), 5_000);
const CONN: ConnId = ConnId(1 << 32);
const BUFFER_BYTES: usize = 200;
const FIN: u8 = 1;
const SYN: u8 = 2;
const ACK: u8 = 16;

/// A fake client. It tracks the sequence numbers and window of the server's last segment.
#[derive(Default)]
struct Client {
    seq: i32,
    ack: i32,
    window: i32,
    is_link_full: bool,
    segments: u32,
    random: u64,
}

impl Link for Client {
    fn note_client(&mut self, _: usize, _: ClientState) {}

    fn mtu(&self) -> usize {
        120
    }

    fn can_transmit(&mut self) -> bool {
        !self.is_link_full
    }

    fn transmit<R>(&mut self, _: Route, bytes: usize, write: impl FnOnce(&mut [u8]) -> R) -> R {
        let mut packet = vec![0; bytes];
        let written = write(&mut packet);
        let tcp = TcpPacket::new_checked(&packet[20..]).unwrap();
        self.seq = tcp.ack_number().0;
        self.window = tcp.window_len().into();
        self.ack = (tcp.seq_number() + tcp.segment_len()).0;
        self.segments += 1;
        assert!(self.segments < 10_000, "the server does not send without end");
        written
    }
}

impl Client {
    fn pick<T: Copy>(&mut self, of: &[T]) -> T {
        self.random = self.random.wrapping_mul(0x5851_F42D_4C95_7F2D).wrapping_add(1);
        of[(self.random >> 33) as usize % of.len()]
    }

    fn distance(&mut self) -> i32 {
        let far = self.pick(&[0, 0, 0, 0, 0, 0, 0, 0, i32::MIN, i32::MIN, 1 << 30]);
        let near = self.pick(&[0, 0, 0, 0, 0, self.window, self.window, -50, -80, 50]);
        far.wrapping_add(near + self.pick(&[0, 0, 0, 0, 0, 1, -1]))
    }

    fn send(&mut self, server: &mut Tcp, flags: u8, (seq, ack): (i32, i32), bytes: usize) {
        let src_addr = *CLIENT.ip();
        let dst_addr = *SERVER.ip();
        let next_header = IpProtocol::Tcp;
        let mut frame = vec![0; 14 + 20 + 32 + bytes];
        let mut ip = Ipv4Packet::new_unchecked(&mut frame[14..]);
        Ipv4Repr { src_addr, dst_addr, next_header, payload_len: 32 + bytes, hop_limit: 1 }
            .emit(&mut ip, &ChecksumCapabilities::default());
        ip.payload_mut()[12..14].copy_from_slice(&[0x80, flags]);
        let mut tcp = TcpPacket::new_unchecked(ip.payload_mut());
        let mss = self.pick(&[0, 1, 255]);
        let scale = self.pick(&[0, 0, 14, 255]);
        tcp.options_mut()[..9].copy_from_slice(&[2, 4, 0, mss, 3, 3, scale, 4, 2]);
        tcp.set_src_port(CLIENT.port());
        tcp.set_dst_port(SERVER.port());
        tcp.set_seq_number(TcpSeqNumber(self.seq.wrapping_add(seq)));
        tcp.set_ack_number(TcpSeqNumber(self.ack.wrapping_add(ack)));
        tcp.set_window_len(self.pick(&[0, 1, 100, 100, 100, u16::MAX]));
        tcp.fill_checksum(&src_addr.into(), &dst_addr.into());
        if let Some(at) = server.process(&frame, server.now, self) {
            server.announce(at, || (flags == ACK && self.segments == 1).then_some(CONN));
            server.answer(at, self);
        }
    }

    fn connect(&mut self, server: &mut Tcp) -> usize {
        self.send(server, SYN, (0, 0), 0);
        self.send(server, ACK, (0, 0), 0);
        server.table.named(CONN).unwrap()
    }

    fn step(&mut self, server: &mut Tcp, at: usize) {
        let bytes = self.pick(&[0, 0, 1, 50, self.window as usize, BUFFER_BYTES + 1]);
        let socket = server.table.entries[at].socket();
        self.is_link_full = self.pick(b".........x") == b'x';
        match self.pick(b"rrrwwwwtttc....................") {
            b'r' => _ = socket.recv_slice(&mut vec![0; bytes]),
            b'w' => _ = socket.send_slice(&vec![0; bytes]),
            b'c' => socket.close(),
            b't' => server.now.0 += self.pick(&[3, 300, 3_000]) * 1_000_000,
            _ => {
                let flags = self.pick(&[ACK, ACK, ACK, ACK, ACK, ACK, ACK | FIN, ACK | SYN]);
                let distances = (self.distance(), self.distance());
                for _ in 0..self.pick(&[1, 1, 1, 5]) {
                    self.send(server, flags, distances, bytes);
                }
            }
        }
        server.dispatch(at, self);
    }
}

#[test]
fn no_sequence_of_segments_panics_or_keeps_an_entry() {
    let mut server = Tcp::new(&mut Client::default(), SERVER, 1, BUFFER_BYTES);
    for random in 0..3_000 {
        let mut client = Client { random, ..Client::default() };
        client.seq = client.pick(&[0, -100, i32::MAX - 100]);
        let at = client.connect(&mut server);
        (0..40).for_each(|_| client.step(&mut server, at));
        server.close(at);
        server.now.0 += LINGER_NS;
        server.dispatch(at, &mut client);
        assert_eq!(server.table.entries[at].phase, Phase::Free);
        assert_eq!(server.table.of_client(CLIENT), None);
        server.events.clear();
    }
}

#[test]
fn an_order_is_received_while_nothing_can_be_sent() {
    let mut client = Client::default();
    let mut server = Tcp::new(&mut client, SERVER, 1, BUFFER_BYTES);
    let at = client.connect(&mut server);
    client.is_link_full = true;
    client.send(&mut server, ACK, (0, 0), 50);
    assert_eq!(server.table.entries[at].socket().recv_queue(), 50);
}

#[test]
fn a_client_that_lost_its_state_connects_again_from_the_same_port() {
    let mut client = Client::default();
    let mut server = Tcp::new(&mut client, SERVER, 1, BUFFER_BYTES);
    let at = client.connect(&mut server);
    server.close(at);
    server.dispatch(at, &mut client);
    let at = Client { seq: 70_000, ..Client::default() }.connect(&mut server);
    assert!(server.table.entries[at].socket().may_send());
}

#[test]
fn an_order_that_gets_no_report_is_acknowledged_by_the_timer() {
    let mut client = Client::default();
    let mut server = Tcp::new(&mut client, SERVER, 1, BUFFER_BYTES);
    let at = client.connect(&mut server);
    let before = client.seq;
    client.send(&mut server, ACK, (0, 0), 20);
    assert!(server.table.entries[at].delays_ack && client.seq == before);
    server.now.0 += ACK_DELAY_NS;
    assert_eq!(server.timers.next_due(0, server.now), Some(at));
    server.dispatch(at, &mut client);
    assert_eq!(client.seq, before + 20);
}
