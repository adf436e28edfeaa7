//! An echo server behind the order port's transports, and its client on kernel sockets.

use anyhow::{Context, Result, bail, ensure};
use gavel_contract::{Clock, Deadline, Egress, Ingress, IngressEvent, Received, Sent};
use gavel_io::clock::SystemClock;
use gavel_io::tcp;
use gavel_io::thread_wakeup::Sleeper;
use gavel_io::xdp::{Loader, Redirect, SocketSetup};
use std::ffi::OsString;
use std::io::{ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

/// First argument that makes a program the server; transport, address and loader socket follow.
pub const VERB: &str = "echo";
pub const CONNECTIONS: usize = 1_000;
const MESSAGE_BYTES: usize = 64;
/// How long the server polls after its last message.
const POLL_NS: u64 = 2_000_000;
const TIMEOUT: Duration = Duration::from_secs(20);

/// Serves until standard input ends. Each answer begins with the server's total time (ns) in
/// polling rounds that found a message.
///
/// # Errors
/// If the transport cannot be set up.
pub fn serve(transport: &str, address: SocketAddr, socket: &Path) -> Result<()> {
    let clock = SystemClock::new();
    let (mut ingress, mut egress) = tcp::listen(address, CONNECTIONS as u32, &clock)?;
    let mut readiness = vec![ingress.readiness()];
    // Frames arrive through AF_XDP only while `keeper` holds its connection to the XDP loader.
    let mut keeper = None;
    match (transport, address) {
        ("epoll", _) => {}
        ("io_uring", _) => readiness.push(ingress.use_io_uring()?),
        ("xdp", SocketAddr::V4(address)) => {
            let wanted = [Redirect::new("orders", Some(address), None)];
            let mut loader = Loader::start(socket, &wanted)?;
            std::thread::spawn(move || loader.serve_one(|_| ()));
            let device = keeper.insert(SocketSetup::start(socket, &wanted)?).devices().remove(0);
            ensure!(device.state().mode.is_some(), "no AF_XDP: {:?}", device.state().obstacle);
            readiness.push(device.readiness());
            tcp::bypass(&mut ingress, &mut egress, device, 32 << 10);
        }
        _ => bail!("no transport {transport}"),
    }
    let parent = std::thread::spawn(|| std::io::stdin().read_exact(&mut [0]));
    println!();
    let mut sleeper = Sleeper::new(&readiness)?;
    let mut bytes = [0; 2 * MESSAGE_BYTES];
    let mut busy_ns = 0_u64;
    let mut worked_at = clock.now().mono;
    while !parent.is_finished() {
        let now = clock.now();
        while let Some(event) = ingress.poll(now) {
            let IngressEvent::Readable(conn) = event else { continue };
            while let Received::Bytes(count, _) = ingress.recv(conn, &mut bytes) {
                bytes[..8].copy_from_slice(&busy_ns.to_le_bytes());
                ensure!(egress.send(conn, &bytes[..count], Deadline::Never) == Sent::Bytes(count));
                worked_at = now.mono;
            }
        }
        if worked_at == now.mono {
            busy_ns += clock.now().mono.since(now.mono);
        } else if now.mono.since(worked_at) > POLL_NS {
            sleeper.sleep(Duration::from_millis(50));
        }
    }
    Ok(())
}

/// A server process and [`CONNECTIONS`] connections to it.
pub struct Echo {
    server: Child,
    connections: Vec<TcpStream>,
    next: usize,
    /// The server's total busy time, from its last answer.
    pub server_busy_ns: u64,
}

impl Echo {
    /// Runs this program as the server, with the command prefix `entrance`.
    ///
    /// # Errors
    /// If it does not serve.
    pub fn start(entrance: &[OsString], transport: &str, address: SocketAddr) -> Result<Self> {
        let mut command = Command::new(&entrance[0]);
        let folder = tempfile::tempdir()?;
        command.args(&entrance[1..]).arg(std::env::current_exe()?);
        command.args([VERB, transport, &address.to_string()]).arg(folder.path().join("socket"));
        let mut server = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let output = server.stdout.as_mut().context("its output was asked for")?;
        output.read_exact(&mut [0]).context("the echo server did not start")?;
        let mut echo = Self { server, connections: Vec::new(), next: 0, server_busy_ns: 0 };
        for _ in 0..CONNECTIONS {
            let stream = TcpStream::connect_timeout(&address, TIMEOUT)?;
            stream.set_nodelay(true)?;
            stream.set_nonblocking(true)?;
            echo.connections.push(stream);
        }
        Ok(echo)
    }

    /// One round trip (ns), on the next of the first `connections`.
    ///
    /// # Errors
    /// If no whole answer comes.
    pub fn round_trip(&mut self, connections: usize) -> Result<u64> {
        self.next = (self.next + 1) % connections;
        let stream = &mut self.connections[self.next];
        let mut message = [0; MESSAGE_BYTES];
        let began = Instant::now();
        stream.write_all(&message)?;
        while let Err(error) = stream.read_exact(&mut message) {
            ensure!(error.kind() == ErrorKind::WouldBlock && began.elapsed() < TIMEOUT, error);
        }
        self.server_busy_ns = u64::from_le_bytes(message[..8].try_into()?);
        Ok(began.elapsed().as_nanos() as u64)
    }
}

impl Drop for Echo {
    fn drop(&mut self) {
        // Waiting closes its standard input.
        let _ = self.server.wait();
    }
}
