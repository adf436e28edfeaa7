//! The peer network between a node with AF_XDP and one without.

use crate::server_fixture::TIMEOUT;
use crate::veth_fixture::{CLIENT, Network, ORDERS, bypass, can_bypass, kernel_count, run};
use gavel_contract::{
    Clock, DATAGRAM_BYTES_MAX, DatagramPath, Ingress, Lane, PEER_FRAME_BYTES_MAX, PeerEvent, Peers,
};
use gavel_io::clock::SystemClock;
use gavel_io::peers::{ClusterKey, PeerNet, PeerOptions};
use gavel_io::tcp::{self, TcpIngress};
use gavel_types::NodeId;
use std::net::SocketAddrV4;
use std::time::Instant;

const AT: [SocketAddrV4; 2] =
    [SocketAddrV4::new(*ORDERS.ip(), 9_020), SocketAddrV4::new(CLIENT, 9_020)];

fn node(place: usize) -> PeerNet {
    let options = PeerOptions {
        id: NodeId(1 + place as u8),
        listen: AT[place].into(),
        others: vec![(NodeId(2 - place as u8), std::net::SocketAddr::from(AT[1 - place]).into())],
        cluster: "venue".into(),
        key: ClusterKey::new([7; 32]),
        configuration: 5,
        refused: |_| {},
    };
    PeerNet::new(&options).unwrap()
}

struct Pair {
    nodes: [PeerNet; 2],
    /// An order port that shares the first node's device.
    orders: TcpIngress,
    clock: SystemClock,
    room: Vec<u8>,
    began: Instant,
}

impl Pair {
    /// The frames that each node gets in a round.
    fn round(&mut self) -> [Vec<Vec<u8>>; 2] {
        assert!(self.began.elapsed() < TIMEOUT, "frames are missing");
        assert_eq!(self.orders.poll(self.clock.now()), None);
        self.nodes.each_mut().map(|node| {
            let mut frames = Vec::new();
            while let Some(event) = node.poll(&mut self.room) {
                if let PeerEvent::Frame { bytes, .. } = event {
                    frames.push(self.room[..bytes].to_vec());
                }
            }
            frames
        })
    }

    /// Sends frames from the first node, and checks that they arrive in order.
    fn send(&mut self, lane: Lane) {
        for batch in 0..20 {
            let frames = [1, DATAGRAM_BYTES_MAX, 70, 9].map(|bytes| vec![batch; bytes]);
            assert!(frames.iter().all(|it| self.nodes[0].send(NodeId(2), lane, it, &[])));
            let mut got = Vec::new();
            while got.len() < frames.len() {
                got.append(&mut self.round()[1]);
            }
            assert_eq!(got, frames);
        }
    }
}

#[test]
fn datagrams_bypass_the_kernel_and_are_preferred_until_the_link_drops_them() {
    let Some(network) = can_bypass().then(Network::new) else { return };
    let clock = SystemClock::new();
    let (_loader, first, orders) = network.on_server(|| {
        let loader = bypass("wire", Some(ORDERS), Some(AT[0]));
        let mut first = node(0);
        let (mut orders, mut egress) = tcp::listen(ORDERS.into(), 1, &clock).unwrap();
        tcp::bypass(&mut orders, &mut egress, loader.device.clone(), 4_096);
        first.bypass(loader.device.clone());
        (loader, first, orders)
    });
    let room = vec![0; PEER_FRAME_BYTES_MAX];
    let began = Instant::now();
    let mut pair = Pair { nodes: [first, node(1)], orders, clock, room, began };
    // A new connection clears the route, so the datagram that shows the route must come after it.
    while pair.nodes[0].room_bytes(NodeId(2)) == 0 {
        pair.round();
    }
    while pair.round()[0].is_empty() {
        pair.nodes[1].send(NodeId(1), Lane::Datagram, b"heartbeat", &[]);
    }
    let by_kernel = || ["InDatagrams", "OutDatagrams"].map(|name| kernel_count("Udp:", name));
    // Until the first datagram has shown the route, the node's probes go through the kernel.
    let [_, early_probes] = network.on_server(by_kernel);
    assert_eq!(pair.nodes[0].datagram_path(NodeId(2)), DatagramPath::Bypass);
    assert_ne!(
        pair.nodes[1].datagram_path(NodeId(1)),
        DatagramPath::Bypass,
        "that node has no AF_XDP"
    );
    pair.send(Lane::Datagram);
    assert_eq!(network.on_server(by_kernel), [0, early_probes]);
    run("ip rule add priority 2 table local");
    run("ip rule add priority 1 ipproto udp blackhole");
    run("ip rule delete priority 0");
    while pair.nodes[0].datagram_path(NodeId(2)) == DatagramPath::Bypass {
        pair.round();
    }
    pair.send(Lane::Stream);
}
