//! The floor: the least latency that the venue's host allows, measured just before a run.
//!
//! For this host, the run's schedule is sent to a *bare server*, which only writes what it receives
//! durably and echoes it. For another host, only the network's round trip can be measured.
//! Not here: replication. The floor of a cluster is that of one node.

use crate::args::{Faults, Scenario};
use crate::drive::{Sample, drive};
use crate::results::{Percentiles, histogram};
use crate::schedule::Schedule;
use anyhow::{Context, Result, ensure};
use gavel_lab::disk::{Disk, WRITE_BYTES_MAX};
use gavel_lab::load::{Answer, Sessions};
use hdrhistogram::Histogram;
use schemars::JsonSchema;
use serde::Serialize;
use std::collections::VecDeque;
use std::io::{self, ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::os::fd::{AsRawFd, RawFd};
use std::time::{Duration, Instant};

/// Bytes of a message and of its answer: about those of an order and of its report.
const MESSAGE_BYTES: usize = 128;
/// How many TCP handshakes with a remote venue are timed, and the timeout of each.
const HANDSHAKES: usize = 200;
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub(crate) struct Floor {
    /// What was measured, in words.
    pub(crate) what: String,
    #[serde(flatten)]
    pub(crate) times: Percentiles,
    #[serde(skip)]
    pub(crate) histogram: Option<Histogram<u64>>,
}

/// Measures the floor of the host of `primary`, which is None for private nodes. Where that fails,
/// it says why, and the run goes on without a floor.
pub(crate) fn measure(
    scenario: &Scenario,
    schedule: &Schedule,
    primary: Option<SocketAddr>,
) -> Option<Floor> {
    if scenario.floor_seconds == 0.0 {
        return None;
    }
    // The primary is on another host if its IP address cannot be bound here.
    let (what, times) = match primary.filter(|addr| UdpSocket::bind((addr.ip(), 0)).is_err()) {
        Some(addr) => (
            format!("a TCP handshake with {addr}, without that host's disk"),
            handshakes(addr, Duration::from_secs_f64(scenario.floor_seconds)),
        ),
        None => (
            format!("one bare durable server with its file in {}", scenario.logs().display()),
            bare_server(scenario, &schedule.head("floor", scenario.floor_seconds)),
        ),
    };
    let times = times.inspect_err(|error| eprintln!("gavel-load: no floor: {error:#}")).ok()?;
    let percentiles = Percentiles::of(&times, scenario.host.thresholds().beyond_min);
    Some(Floor { what, times: percentiles, histogram: Some(times) })
}

fn handshakes(addr: SocketAddr, at_most: Duration) -> Result<Histogram<u64>> {
    let start = Instant::now();
    let mut times = Vec::new();
    while times.len() < HANDSHAKES && start.elapsed() < at_most {
        let began = Instant::now();
        let _open = TcpStream::connect_timeout(&addr, HANDSHAKE_TIMEOUT)?;
        times.push(began.elapsed().as_nanos() as u64);
    }
    Ok(histogram(times.into_iter()))
}

fn bare_server(scenario: &Scenario, schedule: &Schedule) -> Result<Histogram<u64>> {
    let disk = Disk::new(scenario.logs())?;
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let near = TcpStream::connect(listener.local_addr()?)?;
    let (far, _) = listener.accept()?;
    near.set_nonblocking(true)?;
    [&near, &far].iter().try_for_each(|end| end.set_nodelay(true))?;
    let server = std::thread::spawn(move || serve(far, disk));
    let input = vec![0; WRITE_BYTES_MAX];
    let mut client =
        BareClient { stream: near, waiting: VecDeque::new(), unsent: 0, received: 0, input };
    let recording = drive(&mut client, schedule, scenario.host, (&Faults::default(), None));
    drop(client);
    server.join().ok().context("the bare server ended early")??;
    let recording = recording?;
    ensure!(
        recording.samples.len() == schedule.due_ns.len() || schedule.closed.is_some(),
        "the bare server did not keep up"
    );
    Ok(histogram(recording.samples.iter().map(Sample::response_ns)))
}

/// Serves until the connection ends. Fails only if the disk does.
fn serve(mut stream: TcpStream, mut disk: Disk) -> Result<()> {
    let mut bytes = vec![0; WRITE_BYTES_MAX];
    while let Ok(count @ 1..) = stream.read(&mut bytes) {
        disk.write_bytes(count)?;
        if stream.write_all(&bytes[..count]).is_err() {
            break;
        }
    }
    Ok(())
}

/// The bare server's client. Only the number of bytes matters, not their content.
struct BareClient {
    stream: TcpStream,
    /// When each unanswered message was due, and when it was submitted.
    waiting: VecDeque<(Instant, Instant)>,
    /// Bytes that the socket has not taken yet.
    unsent: usize,
    /// How many bytes of the next answer have arrived.
    received: usize,
    input: Vec<u8>,
}

impl Sessions for BareClient {
    fn submit(&mut self, due: Instant) -> Result<bool> {
        self.waiting.push_back((due, Instant::now()));
        self.unsent += MESSAGE_BYTES;
        Ok(true)
    }

    fn flush(&mut self) {
        if self.unsent > 0 {
            // A broken connection shows at the next poll.
            let bytes = &self.input[..self.unsent.min(WRITE_BYTES_MAX)];
            self.unsent -= self.stream.write(bytes).unwrap_or(0);
        }
    }

    fn poll(&mut self, answered: &mut impl FnMut(Answer)) -> Result<usize> {
        self.received += match self.stream.read(&mut self.input) {
            Ok(0) => return Err(io::Error::from(ErrorKind::UnexpectedEof).into()),
            Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(0),
            read => read?,
        };
        let answers = self.received / MESSAGE_BYTES;
        let now = Instant::now();
        self.received %= MESSAGE_BYTES;
        for (due, submitted) in self.waiting.drain(..answers) {
            answered(Answer { due, submitted, answered: now });
        }
        Ok(answers)
    }

    fn waiting(&self) -> usize {
        self.waiting.len()
    }

    fn sockets(&self) -> impl Iterator<Item = RawFd> {
        std::iter::once(self.stream.as_raw_fd())
    }
}
