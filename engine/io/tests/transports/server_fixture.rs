//! A transport of each kind, and what a gateway does with it.

use crate::veth_fixture::{Network, ORDERS, bypass};
use gavel_contract::{Clock, Deadline, Egress, Ingress, IngressEvent, Now, Received, Sent};
use gavel_io::allocation_guard::{self, HotMode};
use gavel_io::clock::SystemClock;
use gavel_io::tcp::{self, IngressCounters, TcpEgress, TcpIngress};
use gavel_io::thread_wakeup::Sleeper;
use gavel_types::{ConnId, Nanos};
use std::net::{SocketAddr, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard, mpsc};
use std::time::{Duration, Instant};

pub(crate) const TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Kind {
    Epoll,
    IoUring,
    Xdp,
}

pub(crate) fn has_multishot() -> bool {
    let release = std::fs::read_to_string("/proc/sys/kernel/osrelease").unwrap();
    let major: u32 = release.split('.').next().unwrap().parse().unwrap();
    let has = major >= 6 && io_uring::IoUring::new(2).is_ok();
    if !has {
        eprintln!("SKIPPED: this needs io_uring of Linux 6.0");
    }
    has
}

/// The reading half. An allocation in it ends the process.
pub(crate) struct Reader {
    ingress: Arc<Mutex<TcpIngress>>,
    /// The stack works only while it is polled, so a thread polls it while a test's client blocks.
    polled: Option<mpsc::Receiver<IngressEvent>>,
}

fn hot<T>(ingress: &Mutex<TcpIngress>, act: impl FnOnce(&mut TcpIngress) -> T) -> T {
    allocation_guard::set_mode(HotMode::Abort);
    allocation_guard::mark_hot();
    let done = act(&mut ingress.lock().unwrap());
    allocation_guard::mark_cold();
    done
}

impl Reader {
    pub(crate) fn local_address(&self) -> SocketAddr {
        self.ingress.lock().unwrap().local_address()
    }

    pub(crate) fn counters(&self) -> IngressCounters {
        self.ingress.lock().unwrap().counters()
    }

    /// The transport itself, which no other thread polls while the guard lives.
    pub(crate) fn pause(&self) -> MutexGuard<'_, TcpIngress> {
        self.ingress.lock().unwrap()
    }

    fn poll_in_background(&mut self, mut sleeper: Sleeper, clock: SystemClock) {
        let ingress = Arc::downgrade(&self.ingress);
        let (events, polled) = mpsc::channel();
        self.polled = Some(polled);
        std::thread::spawn(move || {
            while let Some(ingress) = ingress.upgrade() {
                while let Some(event) = hot(&ingress, |ingress| ingress.poll(clock.now())) {
                    let _ = events.send(event);
                }
                sleeper.sleep(Duration::from_millis(1));
            }
        });
    }
}

impl Ingress for Reader {
    fn poll(&mut self, now: Now) -> Option<IngressEvent> {
        match &self.polled {
            Some(polled) => polled.recv_timeout(Duration::from_millis(1)).ok(),
            None => hot(&self.ingress, |ingress| ingress.poll(now)),
        }
    }

    fn cutoff(&self) -> Nanos {
        self.ingress.lock().unwrap().cutoff()
    }

    fn time(&self) -> Nanos {
        self.ingress.lock().unwrap().time()
    }

    fn utc_of(&self, time: Nanos) -> Nanos {
        self.ingress.lock().unwrap().utc_of(time)
    }

    fn recv(&mut self, conn: ConnId, into: &mut [u8]) -> Received {
        hot(&self.ingress, |ingress| ingress.recv(conn, into))
    }

    fn release(&mut self, conn: ConnId) {
        self.ingress.lock().unwrap().release(conn);
    }
}

pub(crate) struct Server {
    pub(crate) ingress: Reader,
    pub(crate) egress: TcpEgress,
    pub(crate) clock: SystemClock,
    pub(crate) network: Option<Network>,
}

impl Server {
    pub(crate) fn new(kind: Kind, connections_max: u32) -> Self {
        Self::with(kind, connections_max, (kind == Kind::Xdp).then(Network::new), "wire")
    }

    /// A server with AF_XDP on this interface of the network.
    pub(crate) fn on(network: Network, interface: &str) -> Self {
        Self::with(Kind::Xdp, 32, Some(network), interface)
    }

    fn with(
        kind: Kind,
        connections_max: u32,
        mut network: Option<Network>,
        interface: &str,
    ) -> Self {
        let clock = SystemClock::new();
        let listen = |address| tcp::listen(address, connections_max, &clock).unwrap();
        let mut sleeper = None;
        let (mut ingress, mut egress) = match &network {
            Some(network) => network.on_server(|| listen(ORDERS.into())),
            None => listen(([127, 0, 0, 1], 0).into()),
        };
        if let Some(network) = &mut network {
            let loader = network.on_server(|| bypass(interface, Some(ORDERS), None));
            let device = loader.device.clone();
            network.loader = Some(loader);
            sleeper = Sleeper::new(&[device.readiness()]).ok();
            tcp::bypass(&mut ingress, &mut egress, device, 16 << 10);
        }
        if kind == Kind::IoUring {
            ingress.use_io_uring().unwrap();
        }
        let mut ingress = Reader { ingress: Arc::new(Mutex::new(ingress)), polled: None };
        sleeper.into_iter().for_each(|sleeper| ingress.poll_in_background(sleeper, clock.clone()));
        Self { ingress, egress, clock, network }
    }

    pub(crate) fn connect(&self) -> TcpStream {
        connect(self.ingress.local_address())
    }

    pub(crate) fn next(&mut self) -> IngressEvent {
        next(&mut self.ingress, &self.clock)
    }

    pub(crate) fn opened(&mut self) -> ConnId {
        loop {
            if let IngressEvent::Opened(conn) = self.next() {
                return conn;
            }
        }
    }

    /// Reads on, as a gateway does, until `enough` bytes of this connection came or it closed.
    pub(crate) fn read(&mut self, conn: ConnId, enough: usize) -> (Vec<u8>, bool) {
        let mut got = Vec::new();
        while got.len() < enough {
            if self.next() == IngressEvent::Readable(conn)
                && !drain(&mut self.ingress, conn, &mut got)
            {
                return (got, false);
            }
        }
        (got, true)
    }
}

pub(crate) fn connect(address: SocketAddr) -> TcpStream {
    let stream = TcpStream::connect_timeout(&address, TIMEOUT).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    stream.set_nodelay(true).unwrap();
    // BBR may hold a segment back after the write has returned.
    rustix::net::sockopt::set_tcp_congestion(&stream, "reno").unwrap();
    stream
}

pub(crate) fn next(ingress: &mut Reader, clock: &SystemClock) -> IngressEvent {
    let since = Instant::now();
    loop {
        if let Some(event) = ingress.poll(clock.now()) {
            return event;
        }
        assert!(since.elapsed() < TIMEOUT, "nothing happens");
    }
}

/// False once the connection is over.
pub(crate) fn drain(ingress: &mut Reader, conn: ConnId, into: &mut Vec<u8>) -> bool {
    let mut piece = [0; 1500];
    loop {
        match ingress.recv(conn, &mut piece) {
            Received::Bytes(bytes, _) => into.extend_from_slice(&piece[..bytes]),
            Received::Empty => return true,
            Received::Closed => return false,
        }
    }
}

pub(crate) fn send_all(egress: &mut TcpEgress, conn: ConnId, mut bytes: &[u8]) {
    let since = Instant::now();
    while !bytes.is_empty() {
        match egress.send(conn, bytes, Deadline::Never) {
            Sent::Bytes(sent) => bytes = &bytes[sent..],
            Sent::Full => std::thread::yield_now(),
            other => panic!("{other:?}"),
        }
        assert!(since.elapsed() < TIMEOUT, "nothing is sent");
    }
}
