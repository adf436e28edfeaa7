//! The service's thread and its port. A connection's first bytes tell its protocol.
//!
//! Limits: [`CONNECTIONS_MAX`], [`GREETING`], [`DRAIN`].

use crate::caller_authentication::{Access, Peer};
use crate::shared_state::{Bell, Counted, Hub, race};
use crate::{binary_protocol_connection, health_issues, http, http2, write_forwarding};
use gavel_directory::protocol::PREFACE;
use gavel_directory::service::Identity;
use gavel_node::directory_node::Hosted;
use std::io;
use std::net::SocketAddr;
use std::panic::{set_hook, take_hook};
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::{Arc, mpsc};
use std::task::Waker;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::{LocalSet, spawn_local};
use tokio::time::{Instant, interval, sleep_until, timeout};

/// Most client connections. Further ones are closed at once.
const CONNECTIONS_MAX: usize = 65_536;
/// Descriptors that clients must leave for the journal, snapshots and peers.
const OTHER_FILES: usize = 256;
/// Time for a client to send its first bytes, or the rest of a request that was refused.
pub(crate) const GREETING: Duration = Duration::from_secs(30);
/// Pause after a failed accept, as when there is no file descriptor left.
const ACCEPT_RETRY: Duration = Duration::from_millis(20);
const BACKLOG: u32 = 4_096;
/// How long a stopping node waits for the calls in progress.
const DRAIN: Duration = Duration::from_secs(1);
/// The first byte of a TLS handshake.
const TLS_HANDSHAKE: u8 = 0x16;

pub(crate) type Reader = Box<dyn AsyncRead + Send + Unpin>;
pub(crate) type Writer = Box<dyn AsyncWrite + Send + Unpin>;

/// A client's connection, inside TLS if it has that.
pub(crate) struct Connection {
    pub(crate) reader: Reader,
    pub(crate) writer: Writer,
    pub(crate) peer: Rc<Peer>,
}

/// A command from the node's main thread to the service's thread.
pub(crate) enum Order {
    /// Apply reloaded certificates, users and settings.
    Reload(Box<Access>),
    /// Send clients elsewhere, and complete their calls.
    Drain,
}

/// The main thread's handle of the service's thread.
pub(crate) struct Running {
    pub(crate) address: SocketAddr,
    pub(crate) waker: Waker,
    /// Each order comes with a sender that is dropped when the order has been carried out.
    orders: UnboundedSender<(Order, mpsc::Sender<()>)>,
}

impl Running {
    /// Returns true when the order has been carried out, and false if the service is too busy to
    /// wait for.
    pub(crate) fn order(&self, order: Order) -> bool {
        let (done, is_done) = mpsc::channel();
        self.orders.send((order, done)).is_ok()
            && is_done.recv_timeout(2 * DRAIN) == Err(mpsc::RecvTimeoutError::Disconnected)
    }
}

/// Binds the port and starts the service's thread. `joining_file` exists until a node with a new
/// disk has caught up.
pub(crate) fn start(
    (address, access): (SocketAddr, Access),
    hosted: Hosted,
    identity: Identity,
    joining_file: Option<PathBuf>,
) -> io::Result<Running> {
    let files = gavel_io::open_file_limit::raise_limit() as usize;
    let connections_max = CONNECTIONS_MAX.min(files - OTHER_FILES.min(files / 2));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    socket.set_reuseaddr(true)?;
    socket.set_keepalive(true)?;
    socket.bind(address)?;
    let listener = runtime.block_on(async { socket.listen(BACKLOG) })?;
    let address = listener.local_addr()?;
    let bell = Arc::new(Bell::default());
    let waker = Waker::from(Arc::clone(&bell));
    let (orders, ordered) = unbounded_channel();
    // Abort on any panic. Otherwise tokio would catch a task's panic, and the node would go on with
    // a broken invariant.
    let report = take_hook();
    set_hook(Box::new(move |panic| {
        report(panic);
        std::process::abort();
    }));
    std::thread::Builder::new().name("gavel-directory".into()).spawn(move || {
        // Use short time slices, so that a long request does not keep the consensus thread from a
        // CPU that they share.
        gavel_io::cpu::shorten_slice();
        let hub = Rc::new(Hub::new(hosted, identity, (address, access), bell));
        if joining_file.is_none() {
            hub.service.borrow_mut().trust_own_copy();
        }
        let tasks = LocalSet::new();
        tasks.spawn_local(accept(Rc::clone(&hub), listener, connections_max));
        tasks.spawn_local(write_forwarding::run(Rc::clone(&hub)));
        tasks.spawn_local(health_issues::monitor(Rc::clone(&hub), joining_file));
        tasks.spawn_local(obey(Rc::clone(&hub), ordered));
        tasks.spawn_local(hub.run());
        runtime.block_on(tasks);
    })?;
    Ok(Running { address, waker, orders })
}

async fn obey(hub: Rc<Hub>, mut orders: UnboundedReceiver<(Order, mpsc::Sender<()>)>) {
    while let Some((order, _done)) = orders.recv().await {
        match order {
            Order::Reload(access) => hub.reload(*access),
            Order::Drain => {
                hub.begin_to_stop();
                let began = Instant::now();
                let mut ticks = interval(Duration::from_millis(1));
                while hub.draining.get() > 0 && began.elapsed() < DRAIN {
                    ticks.tick().await;
                }
            }
        }
    }
}

async fn accept(hub: Rc<Hub>, listener: TcpListener, connections_max: usize) {
    let stopping = || async {
        hub.stopping().await;
        None
    };
    while let Some(accepted) = race(stopping(), async { Some(listener.accept().await) }).await {
        match accepted {
            Ok(_) if hub.connections.get() >= connections_max => {}
            // A failed connection concerns only its client.
            Ok((stream, _)) => drop(spawn_local(serve(hub.count_connection(false), stream))),
            Err(_) => sleep_until(Instant::now() + ACCEPT_RETRY).await,
        }
    }
}

async fn serve(counted: Counted, stream: TcpStream) -> io::Result<()> {
    let hub = &Rc::clone(&counted.0);
    let (first, connection) = timeout(GREETING, greet(hub, stream)).await??;
    // A shutdown need not wait for binary connections: the SDK retries its writes at another node,
    // where each is applied only once.
    if first == *PREFACE {
        return binary_protocol_connection::serve(hub, connection).await;
    }
    drop(counted);
    let _counted = hub.count_connection(true);
    match &first {
        b"PRI " => Box::pin(http2::serve(hub, connection)).await.map_err(io::Error::other),
        _ => Box::pin(http::serve(hub, connection)).await.map_err(io::Error::other),
    }
}

/// Makes the TLS handshake if the client begins one, and looks at the first bytes after it.
async fn greet(hub: &Hub, stream: TcpStream) -> io::Result<([u8; 4], Connection)> {
    stream.set_nodelay(true)?;
    let mut first = [0; 4];
    stream.peek(&mut first[..1]).await?;
    let handshake = (first[0] == TLS_HANDSHAKE).then(|| hub.access.borrow().handshake()).flatten();
    let (peer, mut reader, writer): (_, Reader, Writer) = if let Some(handshake) = handshake {
        let address = stream.peer_addr()?;
        let stream = Box::pin(handshake.acceptor().accept(stream)).await.inspect_err(|error| {
            if let Some(why) = gavel_api::tls::explain_io(error) {
                hub.access.borrow().log_refusal(address, &why);
            }
        })?;
        let peer = Peer::over(stream.get_ref().1, &handshake, address);
        let (reader, writer) = tokio::io::split(stream);
        (peer, Box::new(reader), Box::new(writer))
    } else {
        let (reader, writer) = stream.into_split();
        (Peer::default(), Box::new(reader), Box::new(writer))
    };
    reader.read_exact(&mut first).await?;
    let reader = Box::new(io::Cursor::new(first).chain(reader));
    Ok((first, Connection { reader, writer, peer: peer.into() }))
}
