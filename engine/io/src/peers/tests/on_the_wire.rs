//! Tests of the bytes between two nodes. Node 1 dials node 2 through a relay that records them.

use super::super::authentication::{Answer, Hello, KeyPair, Reply, Welcome};
use super::super::encryption::{DATAGRAM_HEAD_BYTES, FrameHead, PLAIN};
use super::*;
use std::collections::BTreeSet;
use std::io::{Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream, UdpSocket};
use std::sync::{Arc, Mutex};
use zerocopy::{FromBytes, FromZeros, IntoBytes};

/// The ciphertext of zeros is the key stream, so equal ones show a repeated key and nonce.
const ZEROS: [u8; 48] = [0; 48];

/// The bytes of one direction of a connection, and the length of the handshake among them.
type Recording = (Arc<Mutex<Vec<u8>>>, usize);
type Connection = (TcpStream, [Recording; 2]);

struct Relay {
    address: SocketAddr,
    to: SocketAddr,
    udp: UdpSocket,
    datagrams: Vec<Vec<u8>>,
    connections: Arc<Mutex<Vec<Connection>>>,
}

impl Relay {
    fn new(to: SocketAddr) -> Self {
        let address = free_address();
        let listener = TcpListener::bind(address).unwrap();
        let udp = UdpSocket::bind(address).unwrap();
        udp.set_read_timeout(Some(Duration::from_secs(20))).unwrap();
        let connections = Arc::<Mutex<Vec<_>>>::default();
        let all = Arc::clone(&connections);
        std::thread::spawn(move || {
            for near in listener.incoming().flatten() {
                let Ok(far) = TcpStream::connect(to) else { continue };
                let mut all = all.lock().unwrap();
                let there = (forward(&near, &far), size_of::<Hello>() + size_of::<Reply>());
                let back = (forward(&far, &near), size_of::<Welcome>());
                all.push((near, [there, back]));
            }
        });
        Self { address, to, udp, datagrams: Vec::new(), connections }
    }

    /// Records datagrams up to the first that is no probe, and returns that one.
    fn take_datagram(&mut self) -> Vec<u8> {
        loop {
            let mut packet = vec![0; 2_048];
            let bytes = self.udp.recv_from(&mut packet);
            let Ok((bytes, _)) = bytes else {
                assert_eq!(bytes.unwrap_err().kind(), io::ErrorKind::Interrupted);
                continue;
            };
            packet.truncate(bytes);
            self.datagrams.push(packet.clone());
            if packet[0] & PROBE == 0 {
                return packet;
            }
        }
    }

    fn pass(&self, packet: &[u8]) {
        self.udp.send_to(packet, self.to).unwrap();
    }

    fn cut(&self) {
        for (near, _) in &*self.connections.lock().unwrap() {
            let _ = near.shutdown(Shutdown::Both);
        }
    }

    /// The recorded frames of all lanes, without their headers.
    fn frames(&self) -> Vec<Vec<u8>> {
        let mut frames =
            Vec::from_iter(self.datagrams.iter().map(|it| it[DATAGRAM_HEAD_BYTES..].to_vec()));
        for (bytes, handshake) in self.connections.lock().unwrap().iter().flat_map(|it| &it.1) {
            let bytes = bytes.lock().unwrap();
            let mut rest = bytes.get(*handshake..).unwrap_or_default();
            while let Ok((head, after)) = FrameHead::read_from_prefix(rest)
                && let Some((frame, after)) = after.split_at_checked(head.bytes.get() as usize)
            {
                frames.push(frame.to_vec());
                rest = after;
            }
        }
        frames
    }
}

fn forward(from: &TcpStream, to: &TcpStream) -> Arc<Mutex<Vec<u8>>> {
    let [mut from, mut to] = [from, to].map(|it| it.try_clone().unwrap());
    let recording = Arc::<Mutex<Vec<u8>>>::default();
    let seen = Arc::clone(&recording);
    std::thread::spawn(move || {
        let mut room = [0; 4_096];
        while let Ok(bytes @ 1..) = from.read(&mut room) {
            seen.lock().unwrap().extend(&room[..bytes]);
            let _ = to.write_all(&room[..bytes]);
        }
        let _ = to.shutdown(Shutdown::Both);
    });
    recording
}

/// Node 2, which dials nobody, its relay, and the options of node 1.
fn behind_relay() -> (PeerNet, Relay, PeerOptions) {
    let at = [free_address(), free_address()];
    let two = PeerNet::new(&PeerOptions { others: vec![], ..options(2, at, 7) }).unwrap();
    let relay = Relay::new(at[1]);
    let first = options(1, [at[0], relay.address], 7);
    (two, relay, first)
}

/// Waits for a new connection, and sends [`ZEROS`] on its stream.
fn greet(one: &mut PeerNet, two: &mut PeerNet, into: &mut [u8]) {
    until(&mut [one, two], into, |event| *event == PeerEvent::Up(NodeId(2)));
    assert!(one.send(NodeId(2), Lane::Stream, &ZEROS, &[]));
    until(&mut [two, one], into, is_frame);
}

#[test]
fn no_key_and_nonce_seal_two_frames_and_no_plain_text_is_sent() {
    let mut into = vec![0; PEER_FRAME_BYTES_MAX];
    let (mut two, mut relay, first) = behind_relay();
    two.peer_watch().answer_calls(|request| request);
    let mut one = PeerNet::new(&first).unwrap();
    let mut sent = 0;
    let mut talk = |one: &mut PeerNet, two: &mut PeerNet, relay: &mut Relay| {
        greet(one, two, &mut into);
        let mut link = one.peer_watch().connect_for_calls(NodeId(2)).unwrap();
        for lane in [Lane::Stream, Lane::Datagram].repeat(3) {
            assert!(one.send(NodeId(2), lane, &ZEROS, &[]));
            if lane == Lane::Datagram {
                let packet = relay.take_datagram();
                relay.pass(&packet);
            }
            until(&mut [two, one], &mut into, is_frame);
            assert!(into.starts_with(&ZEROS) && link.call(&ZEROS).unwrap() == ZEROS);
            sent += 3;
        }
    };
    talk(&mut one, &mut two, &mut relay);
    relay.cut();
    talk(&mut one, &mut two, &mut relay);
    two.peer_watch().set_keys(ClusterKey::pair([7; 32], [8; 32]));
    one.peer_watch().set_keys(ClusterKey::new([8; 32]));
    talk(&mut one, &mut two, &mut relay);
    drop(one);
    talk(&mut PeerNet::new(&first).unwrap(), &mut two, &mut relay);
    let frames = relay.frames();
    let key_streams = Vec::from_iter(frames.iter().filter_map(|frame| frame.first_chunk::<16>()));
    assert!(key_streams.len() > sent, "all frames were recorded");
    assert_eq!(BTreeSet::from_iter(&key_streams).len(), key_streams.len());
    assert!(frames.iter().all(|frame| frame.windows(8).all(|bytes| bytes != [0; 8])));
}

// SAFETY 15
#[test]
fn a_datagram_that_is_changed_or_repeated_is_dropped_and_counted() {
    let mut into = vec![0; PEER_FRAME_BYTES_MAX];
    let (mut two, mut relay, first) = behind_relay();
    let mut one = PeerNet::new(&first).unwrap();
    greet(&mut one, &mut two, &mut into);
    assert!([b"a", b"b"].iter().all(|text| one.send(NodeId(2), Lane::Datagram, *text, &[])));
    let [a, b] = [relay.take_datagram(), relay.take_datagram()];
    for at in 0..a.len() {
        let mut changed = a.clone();
        changed[at] ^= 4;
        relay.pass(&changed);
    }
    [&a, &a, &b].into_iter().for_each(|packet| relay.pass(packet));
    for text in b"ab" {
        until(&mut [&mut two], &mut into, is_frame);
        assert_eq!(into[0], *text);
    }
    assert_eq!(two.counts().frames, a.len() as u64 + 1);
}

#[test]
fn a_node_of_version_4_is_heard_and_shown_as_unencrypted() {
    let mut into = vec![0; PEER_FRAME_BYTES_MAX];
    let old = TcpListener::bind(free_address()).unwrap();
    let at = [free_address(), old.local_addr().unwrap()];
    let mut one = PeerNet::new(&options(1, at, 7)).unwrap();
    let key = ClusterKey::new([7; 32]);
    let answer = Answer { configuration: 5.into(), nonce: [3; 32], version: 4 };
    let key_pair = || KeyPair::generate().unwrap();

    let (mut accepted, _) = old.accept().unwrap();
    let mut hello = Hello::new_zeroed();
    accepted.read_exact(hello.as_mut_bytes()).unwrap();
    let welcome = hello.welcome(&key, "venue", NodeId(2), answer, &key_pair()).unwrap();
    accepted.write_all(&welcome.as_bytes()[..105]).unwrap();
    let mut reply = Reply::new_zeroed();
    accepted.read_exact(&mut reply.as_mut_bytes()[..32]).unwrap();
    assert!(hello.admit(&key, &welcome, &reply, key_pair()).is_ok());
    until(&mut [&mut one], &mut into, |event| *event == PeerEvent::Up(NodeId(2)));
    assert!(one.peer_watch().is_unencrypted(NodeId(2)));

    let mut dialled = TcpStream::connect(at[0]).unwrap();
    let hello = Hello::new("venue", NodeId(2), NodeId(1), answer);
    dialled.write_all(hello.as_bytes()).unwrap();
    let mut welcome = Welcome::new_zeroed();
    dialled.read_exact(&mut welcome.as_mut_bytes()[..105]).unwrap();
    let (reply, session) = hello.accept(&key, &welcome, key_pair()).unwrap();
    let head = session.into_sealer().seal_frame(&mut [9], PLAIN);
    dialled.write_all(&[&reply.as_bytes()[..32], head.as_bytes(), &[9]].concat()).unwrap();
    until(&mut [&mut one], &mut into, is_frame);
    assert_eq!(into[0], 9);
}
