//! The stack and a plain receiver with selective acknowledgements, on a link that loses packets in
//! both directions. Time is virtual.

use super::*;
use gavel_types::Random;
use smoltcp::phy::ChecksumCapabilities;
use smoltcp::wire::{
    IpProtocol, Ipv4Packet, Ipv4Repr, TcpControl, TcpPacket, TcpRepr, TcpSeqNumber,
};
use std::net::Ipv4Addr;

const SERVER: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(198, 18, 0, 1), 9_010);
const CLIENT: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(198, 18, 0, 2), 5_000);
const CONN: ConnId = ConnId(1 << 32);
const ROUND_TRIP_NS: u64 = 100_000;
const RETRANSMISSION_TIMEOUT_NS: u64 = 200_000_000;

/// The segments on their way to the client: the sequence number and the bytes of each.
#[derive(Default)]
struct Segments(Vec<(TcpSeqNumber, Vec<u8>)>);

impl Link for Segments {
    fn note_client(&mut self, _: usize, _: ClientState) {}

    fn mtu(&self) -> usize {
        1_500
    }

    fn can_transmit(&mut self) -> bool {
        true
    }

    fn transmit<R>(&mut self, _: Route, bytes: usize, write: impl FnOnce(&mut [u8]) -> R) -> R {
        let mut packet = vec![0; bytes];
        let written = write(&mut packet);
        let segment = TcpPacket::new_checked(&packet[20..]).unwrap();
        self.0.push((segment.seq_number(), segment.payload().to_vec()));
        written
    }
}

struct Connection {
    server: Tcp,
    link: Segments,
    /// The sequence number of the server's first byte.
    first: TcpSeqNumber,
    /// The client's bytes, with `None` for each that it lacks.
    received: Vec<Option<u8>>,
    /// The client's next segment has a FIN if this is `Some(false)`; `Some(true)` once it is sent.
    has_closed: Option<bool>,
}

impl Connection {
    fn open() -> Self {
        let mut link = Segments::default();
        let server = Tcp::new(&mut link, SERVER, 1, 32 << 10);
        let mut connection =
            Self { server, link, first: TcpSeqNumber(0), received: Vec::new(), has_closed: None };
        connection.send(None, None);
        connection.first = connection.link.0.pop().unwrap().0 + 1;
        connection.send(Some(connection.first), None);
        connection
    }

    /// Sends an acknowledgement to the server, or without one a SYN.
    fn send(&mut self, ack_number: Option<TcpSeqNumber>, block: Option<(u32, u32)>) {
        let is_syn = ack_number.is_none();
        let tcp = TcpRepr {
            src_port: CLIENT.port(),
            dst_port: SERVER.port(),
            control: match self.has_closed {
                _ if is_syn => TcpControl::Syn,
                Some(false) => TcpControl::Fin,
                _ => TcpControl::None,
            },
            seq_number: TcpSeqNumber(i32::from(!is_syn) + i32::from(self.has_closed == Some(true))),
            ack_number,
            window_len: u16::MAX,
            window_scale: None,
            max_seg_size: is_syn.then_some(1_460),
            sack_permitted: is_syn,
            sack_ranges: [block, None, None],
            timestamp: None,
            payload: &[],
        };
        self.has_closed = self.has_closed.map(|_| true);
        let src_addr = *CLIENT.ip();
        let dst_addr = *SERVER.ip();
        let payload_len = tcp.buffer_len();
        let sums = ChecksumCapabilities::default();
        let mut frame = vec![0; 14 + 20 + payload_len];
        let mut ip = Ipv4Packet::new_unchecked(&mut frame[14..]);
        Ipv4Repr { src_addr, dst_addr, next_header: IpProtocol::Tcp, payload_len, hop_limit: 1 }
            .emit(&mut ip, &sums);
        let mut segment = TcpPacket::new_unchecked(ip.payload_mut());
        tcp.emit(&mut segment, &src_addr.into(), &dst_addr.into(), &sums);
        let at = self.server.process(&frame, self.server.now, &mut self.link).unwrap();
        self.server.announce(at, || Some(CONN));
        self.server.answer(at, &mut self.link);
    }

    fn in_sequence(&self) -> usize {
        self.received.iter().take_while(|byte| byte.is_some()).count()
    }

    /// Returns how many of the bytes the server's buffer has taken.
    fn write(&mut self, bytes: &[u8]) -> usize {
        let at = self.server.table.named(CONN).unwrap();
        let taken = self.server.table.entries[at].socket().send_slice(bytes).unwrap();
        self.server.dispatch(at, &mut self.link);
        taken
    }

    /// Delivers the segments and their acknowledgements, but for those that `is_lost`.
    fn round_trip(&mut self, mut is_lost: impl FnMut() -> bool) {
        self.server.now.0 += ROUND_TRIP_NS;
        for (seq, bytes) in std::mem::take(&mut self.link.0) {
            if is_lost() {
                continue;
            }
            let expected = self.first + self.in_sequence();
            let end = seq + bytes.len();
            if end > expected {
                self.received.resize(self.received.len().max(end - self.first), None);
                let place = self.received[seq - self.first..].iter_mut();
                place.zip(bytes).for_each(|(place, byte)| *place = Some(byte));
            }
            let is_out_of_order = seq > expected || end <= expected;
            let block = is_out_of_order.then_some((seq.0.cast_unsigned(), end.0.cast_unsigned()));
            if !is_lost() {
                self.send(Some(self.first + self.in_sequence()), block);
            }
        }
        if let Some(at) = self.server.timers.next_due(0, self.server.now) {
            self.server.dispatch(at, &mut self.link);
        }
    }
}

#[test]
fn a_burst_arrives_whole_and_almost_never_waits_for_the_retransmission_timeout() {
    const SEEDS: u64 = 100;
    let bytes: Vec<u8> = (0..60_000).map(|at| (at % 251) as u8).collect();
    let mut timeouts = 0;
    for seed in 0..SEEDS {
        let mut random = Random::new(seed);
        let mut connection = Connection::open();
        let mut written = 0;
        while connection.in_sequence() < bytes.len() {
            written += connection.write(&bytes[written..]);
            connection.round_trip(|| random.below(100) < 5);
            assert!(connection.server.now.0 < 10 * RETRANSMISSION_TIMEOUT_NS, "seed {seed}");
        }
        assert!(connection.received.iter().flatten().eq(&bytes), "seed {seed}");
        timeouts += u64::from(connection.server.now.0 >= RETRANSMISSION_TIMEOUT_NS);
    }
    assert!(timeouts <= SEEDS / 50, "{timeouts} of {SEEDS} bursts");
}

#[test]
fn the_last_of_two_segments_is_resent_after_a_probe() {
    let mut connection = Connection::open();
    connection.write(b"first");
    connection.write(b"second");
    connection.link.0.pop();
    (0..20).for_each(|_| connection.round_trip(|| false));
    assert_eq!(connection.in_sequence(), 11);
}

#[test]
fn a_lone_segment_whose_acknowledgement_is_delayed_gets_no_probe() {
    let mut connection = Connection::open();
    connection.write(b"report");
    connection.link.0.clear();
    for _ in 0..400 {
        connection.round_trip(|| unreachable!("nothing is sent"));
    }
}

#[test]
fn a_probe_that_finds_nothing_lost_has_nothing_resent() {
    let mut connection = Connection::open();
    connection.write(b"first");
    connection.write(b"second");
    let mut packets = 0;
    for _ in 0..100 {
        // The two segments arrive, and their acknowledgements are lost.
        connection.round_trip(|| {
            packets += 1;
            matches!(packets, 2 | 4)
        });
    }
    assert_eq!(packets, 6, "a probe and its answer follow");
}

#[test]
fn the_answers_to_several_needless_probes_have_nothing_resent() {
    let mut connection = Connection::open();
    connection.write(b"first");
    connection.write(b"second");
    // The link holds everything for 20 ms.
    let mut held = Vec::new();
    for _ in 0..200 {
        held.append(&mut connection.link.0);
        connection.round_trip(|| false);
    }
    assert!(held.len() >= 2 + 3, "{held:?}");
    connection.write(b"third");
    let third = std::mem::replace(&mut connection.link.0, held);
    connection.round_trip(|| false);
    assert_eq!(third.len(), 1);
    assert!(connection.link.0.iter().all(|(_, bytes)| bytes.len() <= 1), "{:?}", connection.link.0);
}

#[test]
fn a_client_that_has_closed_its_side_gets_a_lost_segment_as_promptly() {
    let mut connection = Connection::open();
    connection.has_closed = Some(false);
    connection.send(Some(connection.first), None);
    connection.write(b"first");
    connection.write(b"second");
    connection.link.0.remove(0);
    let at = connection.server.table.named(CONN).unwrap();
    connection.server.close(at);
    connection.server.dispatch(at, &mut connection.link);
    (0..2).for_each(|_| connection.round_trip(|| false));
    assert_eq!(connection.in_sequence(), 11);
}

#[test]
fn reports_flow_again_within_a_tenth_of_a_second_after_an_outage() {
    let mut connection = Connection::open();
    connection.write(b"first");
    connection.write(b"second");
    (0..7_000).for_each(|_| connection.round_trip(|| true));
    (0..1_010).for_each(|_| connection.round_trip(|| false));
    assert_eq!(connection.in_sequence(), 11);
}
