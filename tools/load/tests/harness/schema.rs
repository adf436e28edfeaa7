//! The schema that the load's sessions speak, as seen on the wire.

use super::{CONFIG, SMALL, folder};
use gavel_config::Settings;
use gavel_lab::load::{Access, Fleet, Sessions};
use gavel_lab::node::{PrivateNode, Setup};
use gavel_wire::frame::{SCHEMA_VERSION, split_server};
use gavel_wire::server::{SequencedBody, ServerMessage, decode};
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::thread;
use std::time::Instant;

/// Relays one connection to `node`, and returns all that the node has sent on it.
fn relay(listener: &TcpListener, node: SocketAddr) -> Vec<u8> {
    let (client, _) = listener.accept().unwrap();
    let node = TcpStream::connect(node).unwrap();
    let mut heard = Vec::new();
    thread::scope(|scope| {
        scope.spawn(|| std::io::copy(&mut &client, &mut &node));
        let mut bytes = [0; 4_096];
        while let Ok(count @ 1..) = (&node).read(&mut bytes) {
            heard.extend(&bytes[..count]);
            // The client may have left already.
            let _ = (&client).write_all(&bytes[..count]);
        }
    });
    heard
}

#[test]
fn the_node_converts_no_report_for_the_load() {
    let dir = folder();
    let config = dir.path().join(CONFIG);
    std::fs::write(&config, SMALL).unwrap();
    let setup = Setup { config: Some(config), ..Setup::default() };
    let mut node = PrivateNode::start_as(env!("CARGO_BIN_EXE_gavel-load").into(), &setup).unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let access = Access { addrs: vec![listener.local_addr().unwrap()], ..Access::default() };
    let addr = node.addr();
    let relay = thread::spawn(move || relay(&listener, addr));

    let plan = Settings::parse("defaults", "").unwrap().plan;
    let mut fleet = Fleet::new(&plan, &access, 1, 1).unwrap();
    fleet.establish().unwrap();
    assert!((0..20).all(|_| fleet.submit(Instant::now()).unwrap()));
    fleet.settle(&mut |_| {}).unwrap();
    assert_eq!(fleet.close().faults(), [""; 0]);
    node.kill().unwrap();

    let heard = relay.join().unwrap();
    let mut rest = &heard[..];
    let mut versions = Vec::new();
    while let Some(frame) = split_server(rest).unwrap() {
        if let Ok(ServerMessage::Sequenced(report)) = decode(&frame)
            && matches!(report.body, SequencedBody::New(_))
        {
            versions.push(frame.version);
        }
        rest = &rest[frame.whole_bytes..];
    }
    versions.dedup();
    assert_eq!(versions, [SCHEMA_VERSION]);
}
