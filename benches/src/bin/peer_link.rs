//! `peer_link`: log records a second through a peer stream, beside bare TCP, in turns on loopback.
//!
//! A stream compresses only when its link is the limit: benches/README.md says how to
//! slow it.
#![forbid(unsafe_code)]

use anyhow::{Result, ensure};
use clap::Parser;
use gavel_benches::figures::median;
use gavel_benches::matching::{Prepared, log_of};
use gavel_benches::workload::{Shape, generate};
use gavel_contract::{Lane, PEER_FRAME_BYTES_MAX, PeerEvent, Peers};
use gavel_io::free_ports::free_address;
use gavel_io::peers::{ClusterKey, PeerNet, PeerOptions};
use gavel_types::{NodeId, SeqNo};
use std::io::{self, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::time::{Duration, Instant};
use zerocopy::IntoBytes;

/// The size of a full append.
const FRAME_BYTES: usize = 64 << 10;
const TURN_MAX: Duration = Duration::from_secs(300);

/// Measures what LZ4 gains on a link between two members.
#[derive(Debug, Parser)]
#[command(name = "peer_link")]
struct Args {
    /// How often bare TCP and the peer stream take turns.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..))]
    rounds: u32,
    /// Records in a turn.
    #[arg(long, default_value_t = 1_000_000)]
    records: usize,
}

fn main() -> Result<()> {
    let args = Args::parse();
    let mut log = log_of(&Prepared::new(&generate(Shape::Moves, 1, args.records))?);
    log.iter_mut().for_each(|record| record.command.client_seq = SeqNo(record.stamp.index.0));
    let first = free_address()?;
    let second = free_address()?;
    let mut sender = member(1, first, second)?;
    let mut receiver = member(2, second, first)?;
    let mut bare = Vec::new();
    let mut stream = Vec::new();
    let rate = |took: Duration| log.len() as f64 / took.as_secs_f64();
    for _ in 0..args.rounds {
        bare.push(rate(through_tcp(log.as_bytes())?));
        stream.push(rate(through_stream(&mut sender, &mut receiver, log.as_bytes())?));
    }
    let bare = median(&mut bare);
    let stream = median(&mut stream);
    println!("records/s: bare TCP {bare:.0}, peer stream {stream:.0}, {:.2} times", stream / bare);
    Ok(())
}

fn member(id: u8, listen: SocketAddr, other: SocketAddr) -> Result<PeerNet> {
    Ok(PeerNet::new(&PeerOptions {
        id: NodeId(id),
        listen,
        others: vec![(NodeId(3 - id), other.into())],
        cluster: "bench".into(),
        key: ClusterKey::new([1; 32]),
        configuration: 0,
        refused: |_| {},
    })?)
}

fn through_tcp(bytes: &[u8]) -> Result<Duration> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let mut near = TcpStream::connect(listener.local_addr()?)?;
    let mut far = listener.accept()?.0;
    let began = Instant::now();
    let received = std::thread::scope(|scope| {
        scope.spawn(move || near.write_all(bytes));
        io::copy(&mut far, &mut io::sink())
    })?;
    ensure!(received == bytes.len() as u64, "the connection broke");
    Ok(began.elapsed())
}

fn through_stream(sender: &mut PeerNet, receiver: &mut PeerNet, log: &[u8]) -> Result<Duration> {
    let mut frames = log.chunks(FRAME_BYTES).peekable();
    let mut due = log;
    let mut frame = vec![0; PEER_FRAME_BYTES_MAX];
    let began = Instant::now();
    while !due.is_empty() {
        ensure!(began.elapsed() < TURN_MAX, "the stream does not move");
        frames.next_if(|next| sender.send(NodeId(2), Lane::Stream, &[], next));
        while sender.poll(&mut frame).is_some() {}
        while let Some(event) = receiver.poll(&mut frame) {
            if let PeerEvent::Frame { bytes, .. } = event {
                ensure!(due.starts_with(&frame[..bytes]), "a frame has changed on its way");
                due = &due[bytes..];
            }
        }
    }
    Ok(began.elapsed())
}
