//! `--recovering`: subscribers that all ask for a snapshot and for lost messages at once.
//!
//! These subscribers neither join the multicast lines nor build books. On the venue's own host,
//! that work would take CPU time from the nodes and distort the measurement.

use anyhow::{Context, Result, bail, ensure};
use gavel_client::feed::{Body, FeedConfig, decode};
use gavel_wire::feed::mold::{self, Header, SessionName};
use gavel_wire::feed::soup::{self, Packet};
use std::io::{Read, Write};
use std::net::{Ipv4Addr, TcpStream, UdpSocket};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// The highest value of `--recovering`. It is the default of `feed.connections_per_client`.
pub(crate) const RECOVERING_MAX: u64 = 128;
/// The interval at which all subscribers recover together.
const EVERY: Duration = Duration::from_secs(1);
/// How many messages each subscriber re-requests: the last ones before its snapshot.
const LOST_MESSAGES: u64 = 1_000;
const ANSWER_WITHIN: Duration = Duration::from_secs(10);

pub(crate) struct Storm {
    pub(crate) config: FeedConfig,
    pub(crate) subscribers: usize,
}

impl Storm {
    /// Lets all subscribers recover once a second until `is_over`, and returns the number of
    /// recoveries.
    pub(crate) fn run(&self, is_over: &AtomicBool) -> Result<u64> {
        let mut recovered = 0;
        let mut due = Instant::now();
        gavel_io::cpu::shorten_slice();
        while self.subscribers > 0 && !is_over.load(Ordering::Relaxed) {
            if let Some(left) = due.checked_duration_since(Instant::now()) {
                std::thread::park_timeout(left);
                continue;
            }
            due += EVERY;
            let streams: Vec<_> = (0..self.subscribers).map(|nth| self.log_in(nth)).collect();
            for (nth, stream) in streams.into_iter().enumerate() {
                let snapshot = stream.and_then(|stream| self.read_snapshot(stream));
                snapshot.and_then(|end| self.ask_again(nth, end)).context("--recovering")?;
                recovered += 1;
            }
        }
        Ok(recovered)
    }

    fn log_in(&self, nth: usize) -> Result<TcpStream> {
        let server = self.config.glimpse[nth % self.config.glimpse.len()];
        let mut stream = TcpStream::connect_timeout(&server, ANSWER_WITHIN)?;
        let mut login = Vec::new();
        Packet::Login { session: soup::ANY_SESSION, next: 1 }.write(|part| login.extend(part));
        stream.set_read_timeout(Some(ANSWER_WITHIN))?;
        stream.write_all(&login)?;
        Ok(stream)
    }

    /// Reads a snapshot. Returns the feed session's name, and the number of the next message.
    fn read_snapshot(&self, mut stream: TcpStream) -> Result<(SessionName, u64)> {
        let mut buffer = vec![0; 64 << 10];
        let mut len = 0;
        let mut name = soup::ANY_SESSION;
        loop {
            let read = stream.read(&mut buffer[len..])?;
            let mut taken = 0;
            let mut last = None;
            ensure!(read > 0, "GLIMPSE has closed the connection");
            len += read;
            while let Some((packet, bytes)) =
                soup::split(&buffer[taken..len]).ok().context("GLIMPSE is garbled")?
            {
                match packet {
                    Packet::Accepted { session, .. } => name = session,
                    Packet::Rejected(_) => {
                        bail!("GLIMPSE refuses: see feed.connections_per_client")
                    }
                    Packet::Sequenced(message) => last = Some(message),
                    _ => {}
                }
                taken += bytes;
            }
            if let Some(Body::SnapshotEnd { next }) =
                last.and_then(|it| Some(decode(self.config.channel, it)?.body))
            {
                return Ok((name, next));
            }
            buffer.copy_within(taken..len, 0);
            len -= taken;
        }
    }

    fn ask_again(&self, nth: usize, (session, end): (SessionName, u64)) -> Result<()> {
        let server = self.config.rerequest[nth % self.config.rerequest.len()];
        let own =
            if server.ip().is_loopback() { Ipv4Addr::LOCALHOST } else { Ipv4Addr::UNSPECIFIED };
        let socket = UdpSocket::bind((own, 0))?;
        let began = Instant::now();
        socket.connect(server)?;
        socket.set_read_timeout(Some(Duration::from_millis(20)))?;
        let mut first = end.saturating_sub(LOST_MESSAGES).max(1);
        let mut packet = [0; mold::PACKET_BYTES_MAX];
        while first < end {
            ensure!(
                began.elapsed() < ANSWER_WITHIN,
                "{server} does not send message {first} again"
            );
            socket.send(&Header { session, first, count: (end - first) as u16 }.bytes())?;
            let answer =
                socket.recv(&mut packet).ok().and_then(|len| Some(mold::split(&packet[..len])?.0));
            first = answer.map_or(first, |answer| answer.end().max(first));
        }
        Ok(())
    }
}
