//! Tests of the peer network, with nodes on loopback.
//!
//! Terms: a *probe* is a connection attempt that checks whether a node's process is alive.

mod on_the_wire;

use super::*;
use std::time::{Duration, Instant};

const LOCAL: &str = "127.0.0.1:0";

fn free_address() -> SocketAddr {
    crate::free_ports::free_address().unwrap()
}

fn options(id: u8, at: [SocketAddr; 2], key: u8) -> PeerOptions {
    let own = usize::from(id) - 1;
    let other = 2 - usize::from(id);
    PeerOptions {
        id: NodeId(id),
        listen: at[own],
        others: vec![(NodeId(3 - id), at[other].into())],
        cluster: "venue".into(),
        key: ClusterKey::new([key; 32]),
        configuration: 5,
        refused: |_| {},
    }
}

/// Polls all nodes until the first one yields a `wanted` event. Frames are written to `into`.
fn until(
    nets: &mut [&mut PeerNet],
    into: &mut [u8],
    wanted: impl Fn(&PeerEvent) -> bool,
) -> PeerEvent {
    let began = Instant::now();
    loop {
        for (place, net) in nets.iter_mut().enumerate() {
            while let Some(event) = net.has_input().then(|| net.poll(into)).flatten() {
                if place == 0 && wanted(&event) {
                    return event;
                }
            }
        }
        assert!(began.elapsed() < Duration::from_secs(20), "the event comes");
        std::thread::yield_now();
    }
}

fn is_frame(event: &PeerEvent) -> bool {
    matches!(event, PeerEvent::Frame { .. })
}

#[test]
fn frames_arrive_whole_and_in_order_and_datagrams_beside_them() {
    let at = [free_address(), free_address()];
    let mut into = vec![0; PEER_FRAME_BYTES_MAX];
    let mut one = PeerNet::new(&options(1, at, 7)).unwrap();
    let mut two = PeerNet::new(&options(2, at, 7)).unwrap();
    assert!(!one.send(NodeId(2), Lane::Stream, b"x", b""), "no connection yet");
    until(&mut [&mut one, &mut two], &mut into, |event| *event == PeerEvent::Up(NodeId(2)));
    let body = vec![0xC3; PEER_FRAME_BYTES_MAX - 4];
    let mut sent = 0_u32;
    while one.send(NodeId(2), Lane::Stream, &sent.to_le_bytes(), &body) {
        sent += 1;
    }
    assert!(sent >= 8, "a buffer's worth of frames waits");
    for number in 0..sent {
        let event = until(&mut [&mut two, &mut one], &mut into, is_frame);
        assert_eq!(
            event,
            PeerEvent::Frame { from: NodeId(1), lane: Lane::Stream, bytes: PEER_FRAME_BYTES_MAX }
        );
        assert_eq!(into[..4], number.to_le_bytes());
        assert!(into[4..].iter().all(|byte| *byte == 0xC3));
    }
    assert!(one.send(NodeId(2), Lane::Datagram, b"ab", b"c"));
    let event = until(&mut [&mut two, &mut one], &mut into, is_frame);
    assert_eq!(
        (event, &into[..3]),
        (PeerEvent::Frame { from: NodeId(1), lane: Lane::Datagram, bytes: 3 }, &b"abc"[..])
    );
    assert!(!one.send(NodeId(3), Lane::Stream, b"x", b""), "no such node");
}

// SAFETY 12, 13: a refused connection proves that the process is gone, but only in answer to a
// probe.
#[test]
fn a_node_that_ends_is_down_and_a_probe_of_it_is_refused() {
    let at = [free_address(), free_address()];
    let mut into = vec![0; PEER_FRAME_BYTES_MAX];
    let mut one = PeerNet::new(&options(1, at, 7)).unwrap();
    let mut two = PeerNet::new(&options(2, at, 7)).unwrap();
    until(&mut [&mut one, &mut two], &mut into, |event| *event == PeerEvent::Up(NodeId(2)));
    drop(two);
    until(&mut [&mut one], &mut into, |event| *event == PeerEvent::Down(NodeId(2)));
    one.probe(NodeId(2));
    until(&mut [&mut one], &mut into, |event| *event == PeerEvent::Refused(NodeId(2)));
    let mut two = PeerNet::new(&options(2, at, 7)).unwrap();
    let event = until(&mut [&mut one, &mut two], &mut into, |event| {
        matches!(event, PeerEvent::Up(_) | PeerEvent::Refused(_))
    });
    assert_eq!(event, PeerEvent::Up(NodeId(2)), "it is dialled again without a second probe");
}

// SAFETY 15: traffic from outside the cluster is dropped and counted.
#[test]
fn a_peer_without_the_key_is_refused_and_counted() {
    let at = [free_address(), free_address()];
    let mut into = vec![0; PEER_FRAME_BYTES_MAX];
    let mut one = PeerNet::new(&options(1, at, 7)).unwrap();
    let two = PeerNet::new(&options(2, at, 8)).unwrap();
    let mut stranger = std::net::TcpStream::connect(at[0]).unwrap();
    std::io::Write::write_all(&mut stranger, &[b'G'; 200]).unwrap();
    std::net::UdpSocket::bind(LOCAL).unwrap().send_to(&[1; 64], at[0]).unwrap();
    let began = Instant::now();
    loop {
        assert_eq!(one.poll(&mut into), None, "nobody is up");
        let counts = one.counts();
        if counts.protocol == 1 && counts.key > 0 && counts.frames == 1 {
            break;
        }
        assert!(began.elapsed() < Duration::from_secs(20), "{counts:?}");
        std::thread::yield_now();
    }
    drop(two);
}

#[test]
fn a_node_that_is_refused_is_named_once_with_the_cause() {
    static NAMED: std::sync::Mutex<Vec<Stranger>> = std::sync::Mutex::new(Vec::new());
    let named = |spoil: fn(&mut PeerOptions)| {
        let at = [free_address(), free_address()];
        let refused = |refusal: Refusal| NAMED.lock().unwrap().push(refusal.why);
        let mut other = options(2, at, 7);
        spoil(&mut other);
        let mut one = PeerNet::new(&PeerOptions { refused, ..options(1, at, 7) }).unwrap();
        let _two = PeerNet::new(&other).unwrap();
        let began = Instant::now();
        let mut into = vec![0; PEER_FRAME_BYTES_MAX];
        let count = |counts: PeerCounts| counts.elsewhere + counts.key + counts.configuration;
        while count(one.counts()) < 20 {
            assert_eq!(one.poll(&mut into), None, "no node is up");
            assert!(began.elapsed() < Duration::from_secs(20), "{:?}", one.counts());
            std::thread::yield_now();
        }
        std::mem::take(&mut *NAMED.lock().unwrap())
    };
    assert_eq!(named(|other| other.cluster = "another".into()), [Stranger::Cluster]);
    assert_eq!(named(|other| other.key = ClusterKey::new([8; 32])), [Stranger::Key]);
    assert!(named(|other| other.id = NodeId(40)).contains(&Stranger::Id(NodeId(40))));
    let misaddressed = named(|other| (other.id, other.others[0].0) = (NodeId(4), NodeId(3)));
    assert!(misaddressed.contains(&Stranger::Address(NodeId(3))), "{misaddressed:?}");
    assert!(misaddressed.contains(&Stranger::Other(NodeId(4))), "{misaddressed:?}");
    let differs = Stranger::Configuration { node: NodeId(2), ours: 5, theirs: 6 };
    assert_eq!(named(|other| other.configuration = 6), [differs]);
}

/// Two connected nodes. The second has received a frame from the first.
fn connected(into: &mut [u8]) -> (PeerNet, PeerNet) {
    let at = [free_address(), free_address()];
    let [mut one, mut two] = [1, 2].map(|id| PeerNet::new(&options(id, at, 7)).unwrap());
    until(&mut [&mut one, &mut two], into, |event| *event == PeerEvent::Up(NodeId(2)));
    assert!(one.send(NodeId(2), Lane::Stream, b"x", b""));
    until(&mut [&mut two, &mut one], into, is_frame);
    (one, two)
}

#[test]
fn more_datagrams_than_a_round_takes_are_all_read() {
    let mut into = vec![0; PEER_FRAME_BYTES_MAX];
    let (mut one, mut two) = connected(&mut into);
    let numbers = 0..DATAGRAMS_PER_ROUND as u8 + 10;
    assert!(numbers.clone().all(|number| one.send(NodeId(2), Lane::Datagram, &[number], b"")));
    for number in numbers {
        until(&mut [&mut two], &mut into, is_frame);
        assert_eq!(into[0], number);
    }
}

#[test]
fn datagrams_are_offered_once_they_are_known_to_arrive_and_only_while_the_peer_is_up() {
    let at = [free_address(), free_address()];
    let mut into = vec![0; PEER_FRAME_BYTES_MAX];
    let [mut one, mut two] = [1, 2].map(|id| PeerNet::new(&options(id, at, 7)).unwrap());
    until(&mut [&mut one, &mut two], &mut into, |event| *event == PeerEvent::Up(NodeId(2)));
    assert_eq!(one.datagram_path(NodeId(2)), DatagramPath::Lost);
    poll_until(&mut [&mut one, &mut two], |it| it.datagram_path(NodeId(2)) == DatagramPath::Kernel);
    drop(two);
    until(&mut [&mut one], &mut into, |event| *event == PeerEvent::Down(NodeId(2)));
    assert_eq!(one.datagram_path(NodeId(2)), DatagramPath::Lost);
}

#[test]
fn a_frame_on_either_lane_ends_a_sleep() {
    let mut into = vec![0; PEER_FRAME_BYTES_MAX];
    let (mut one, mut two) = connected(&mut into);
    for lane in [Lane::Datagram, Lane::Stream].repeat(10) {
        while two.poll(&mut into).is_some() {}
        let watched = |fd| libc::pollfd { fd, events: libc::POLLIN, revents: 0 };
        let mut watched = Vec::from_iter(two.readiness().into_iter().map(watched));
        std::thread::scope(|scope| {
            scope.spawn(|| {
                assert!(one.send(NodeId(2), lane, b"x", b""));
                one.flush();
            });
            // SAFETY: the list is ours for the call.
            let ready = unsafe { libc::poll(watched.as_mut_ptr(), watched.len() as _, 20_000) };
            assert!(ready > 0, "{lane:?}");
        });
        until(&mut [&mut two], &mut into, is_frame);
    }
}

#[test]
fn a_congested_stream_carries_more_than_its_buffers_hold_of_plain_frames() {
    let mut into = vec![0; PEER_FRAME_BYTES_MAX];
    let (mut one, mut two) = connected(&mut into);
    let body = vec![0xC3; 64 << 10];
    let frames = (2 * OUT_BYTES / body.len()) as u32;
    for number in 0..frames {
        assert!(one.send(NodeId(2), Lane::Stream, &number.to_le_bytes(), &body), "{number}");
        one.flush();
    }
    for number in 0..frames {
        let event = until(&mut [&mut two, &mut one], &mut into, is_frame);
        assert_eq!(
            event,
            PeerEvent::Frame { from: NodeId(1), lane: Lane::Stream, bytes: 4 + body.len() }
        );
        assert!(into[..4] == number.to_le_bytes() && into[4..4 + body.len()] == body);
    }
}

#[test]
fn a_port_that_closes_just_after_it_took_a_probe_is_reported_as_refused() {
    let dying = std::net::TcpListener::bind(free_address()).unwrap();
    let at = [free_address(), dying.local_addr().unwrap()];
    let mut one = PeerNet::new(&options(1, at, 7)).unwrap();
    one.probe(NodeId(2));
    // The second attempt began after the probe was asked for.
    dying.incoming().take(2).for_each(drop);
    drop(dying);
    let mut into = vec![0; PEER_FRAME_BYTES_MAX];
    until(&mut [&mut one], &mut into, |event| *event == PeerEvent::Refused(NodeId(2)));
}

// SAFETY 12: the answer to an older probe may concern an older incarnation.
#[test]
fn a_refusal_counts_only_for_the_newest_probe() {
    let at = [free_address(), free_address()];
    let mut one = PeerNet::new(&options(1, at, 7)).unwrap();
    one.connector.probe(NodeId(2));
    let began = Instant::now();
    let probe = loop {
        if let Some(News::Refused { probe, .. }) = one.connector.news() {
            break probe;
        }
        assert!(began.elapsed() < Duration::from_secs(20), "it is refused");
        std::thread::yield_now();
    };
    assert!(one.connector.is_newest_probe(NodeId(2), probe));
    one.connector.probe(NodeId(2));
    assert!(!one.connector.is_newest_probe(NodeId(2), probe));
}

#[test]
fn a_node_is_dialled_while_the_address_book_has_it() {
    let at = [free_address(), free_address()];
    let mut into = vec![0; PEER_FRAME_BYTES_MAX];
    let alone =
        |id| PeerNet::new(&PeerOptions { others: Vec::new(), ..options(id, at, 7) }).unwrap();
    let mut one = alone(1);
    let mut two = alone(2);
    for _ in 0..2 {
        one.address_book().update(|node| (node == NodeId(2)).then_some(at[1].into())).unwrap();
        until(&mut [&mut one, &mut two], &mut into, |event| *event == PeerEvent::Up(NodeId(2)));
        assert!(one.send(NodeId(2), Lane::Stream, b"x", b""));
        until(&mut [&mut two, &mut one], &mut into, is_frame);
        one.address_book().update(|_| None).unwrap();
        until(&mut [&mut one, &mut two], &mut into, |event| *event == PeerEvent::Down(NodeId(2)));
        assert!(!one.send(NodeId(2), Lane::Stream, b"x", b""));
    }
}

/// Polls all nodes until the first one is as `wanted`.
fn poll_until(nets: &mut [&mut PeerNet], wanted: impl Fn(&PeerNet) -> bool) {
    let began = Instant::now();
    let mut into = vec![0; PEER_FRAME_BYTES_MAX];
    while !wanted(nets[0]) {
        nets.iter_mut().for_each(|net| while net.has_input() && net.poll(&mut into).is_some() {});
        assert!(began.elapsed() < Duration::from_secs(20), "the state is reached");
        std::thread::yield_now();
    }
}

/// Polls all nodes until the first one reports a `wanted` problem.
fn until_trouble(nets: &mut [&mut PeerNet], wanted: impl Fn(&PeerTrouble) -> bool) {
    poll_until(nets, |net| net.peer_watch().troubles().iter().any(&wanted));
}

#[test]
fn a_node_that_nobody_dials_learns_why_it_is_refused() {
    let at = [free_address(), free_address()];
    let elsewhere = PeerOptions { cluster: "another".into(), others: vec![], ..options(2, at, 7) };
    let mut one = PeerNet::new(&options(1, at, 7)).unwrap();
    let _two = PeerNet::new(&elsewhere);
    let refusal = Refusal { address: at[1], node: NodeId(2), why: Stranger::Cluster };
    until_trouble(&mut [&mut one], |trouble| *trouble == PeerTrouble::Refused(refusal));
}

#[test]
fn datagrams_that_are_dropped_in_one_direction_are_named_and_take_the_stream() {
    let mut into = vec![0; PEER_FRAME_BYTES_MAX];
    let (mut one, mut two) = connected(&mut into);
    let sink = std::net::UdpSocket::bind(LOCAL).unwrap();
    one.peers[0].address = Some(sink.local_addr().unwrap());
    let dropped = |node, inbound| PeerTrouble::UdpDropped { node, inbound, outbound: !inbound };
    until_trouble(&mut [&mut one, &mut two], |trouble| *trouble == dropped(NodeId(2), false));
    until_trouble(&mut [&mut two, &mut one], |trouble| *trouble == dropped(NodeId(1), true));
    assert_eq!(one.datagram_path(NodeId(2)), DatagramPath::Lost);
    assert_eq!(two.datagram_path(NodeId(1)), DatagramPath::Kernel);
    assert!(one.send(NodeId(2), Lane::Datagram, b"ack", b""));
    until(&mut [&mut two, &mut one], &mut into, is_frame);
    assert_eq!(&into[..3], b"ack");
}

#[test]
fn a_withdrawn_key_ends_its_connections_and_the_new_one_makes_others() {
    let mut into = vec![0; PEER_FRAME_BYTES_MAX];
    let (mut one, mut two) = connected(&mut into);
    assert!(one.peer_watch().set_keys(ClusterKey::new([8; 32])));
    until(&mut [&mut one, &mut two], &mut into, |event| *event == PeerEvent::Down(NodeId(2)));
    let is_key =
        |it: &PeerTrouble| matches!(it, PeerTrouble::Refused(it) if it.why == Stranger::Key);
    until_trouble(&mut [&mut one, &mut two], is_key);
    assert!(one.peers[0].into.terms().is_none() && one.peers[0].out.terms().is_none());
    assert!(two.peer_watch().set_keys(ClusterKey::pair([7; 32], [8; 32])));
    until(&mut [&mut one, &mut two], &mut into, |event| *event == PeerEvent::Up(NodeId(2)));
}

fn by_name(at: [SocketAddr; 2]) -> PeerNet {
    let others = vec![(NodeId(2), format!("localhost:{}", at[1].port()).parse().unwrap())];
    PeerNet::new(&PeerOptions { others, ..options(1, at, 7) }).unwrap()
}

// SAFETY 12: a name may lead to a host where the node never ran.
#[test]
fn a_refusal_at_a_name_proves_death_only_where_the_node_was_met() {
    let at = [free_address(), free_address()];
    let mut into = vec![0; PEER_FRAME_BYTES_MAX];
    let mut one = by_name(at);
    one.probe(NodeId(2));
    let two = PeerNet::new(&PeerOptions { others: vec![], ..options(2, at, 7) }).unwrap();
    assert_eq!(until(&mut [&mut one], &mut into, |_| true), PeerEvent::Up(NodeId(2)));
    drop(two);
    until(&mut [&mut one], &mut into, |event| *event == PeerEvent::Down(NodeId(2)));
    one.probe(NodeId(2));
    until(&mut [&mut one], &mut into, |event| *event == PeerEvent::Refused(NodeId(2)));
    // The node returns at another address, which its name does not have yet.
    let mut two = PeerNet::new(&options(2, [at[0], free_address()], 7)).unwrap();
    until(&mut [&mut two, &mut one], &mut into, |event| *event == PeerEvent::Up(NodeId(1)));
    assert!(two.send(NodeId(1), Lane::Stream, b"x", b""));
    until(&mut [&mut one, &mut two], &mut into, is_frame);
    one.probe(NodeId(2));
    for _ in 0..2 {
        let news = std::iter::repeat_with(|| one.connector.news()).flatten().next();
        assert!(matches!(news, Some(News::Tick)), "the old address says nothing of it");
        one.connector.end_tick();
    }
}

#[test]
fn connections_that_say_nothing_do_not_keep_a_member_out() {
    let at = [free_address(), free_address()];
    let mut into = vec![0; PEER_FRAME_BYTES_MAX];
    let mut one = PeerNet::new(&options(1, at, 7)).unwrap();
    let connect = |_| std::net::TcpStream::connect(at[0]).unwrap();
    let silent: Vec<_> = (0..connector::handshake::GREETINGS_MAX).map(connect).collect();
    let mut two = PeerNet::new(&options(2, at, 7)).unwrap();
    until(&mut [&mut two, &mut one], &mut into, |event| *event == PeerEvent::Up(NodeId(1)));
    let newest = silent.last().unwrap();
    newest.set_nonblocking(true).unwrap();
    let waits = newest.peek(&mut [0]).map_err(|error| error.kind());
    assert_eq!(waits, Err(io::ErrorKind::WouldBlock), "the member did not wait for its end");
}

#[test]
fn a_call_is_answered_beside_the_stream_and_only_within_one_history_and_key() {
    let at = [free_address(), free_address()];
    let mut into = vec![0; PEER_FRAME_BYTES_MAX];
    let [mut one, mut two] = [1, 2].map(|id| PeerNet::new(&options(id, at, 7)).unwrap());
    until(&mut [&mut one, &mut two], &mut into, |event| *event == PeerEvent::Up(NodeId(2)));
    two.peer_watch().answer_calls(|request| request.repeat(100_000));
    let mut link = one.peer_watch().connect_for_calls(NodeId(2)).unwrap();
    assert!(link.call(b"ab").unwrap() == b"ab".repeat(100_000));
    assert!(link.call(b"").unwrap().is_empty());
    assert!(one.send(NodeId(2), Lane::Stream, b"x", b""));
    until(&mut [&mut two, &mut one], &mut into, is_frame);
    two.set_history(9);
    assert!(one.peer_watch().connect_for_calls(NodeId(2)).is_err());
    two.peer_watch().set_keys(ClusterKey::new([8; 32]));
    assert!(link.call(b"ab").is_err());
}
