//! The service's thread and its port. A connection's first bytes tell its protocol.
//!
//! Limits: [`CONNECTIONS_MAX`], [`GREETING`].

use crate::authority::WithoutAuthority;
use crate::hub::{Bell, Hub};
use crate::{binary, forward, grpc, http1};
use gavel_directory::Directory;
use gavel_directory::protocol::PREFACE;
use gavel_directory::service::Identity;
use gavel_node::hosted::Hosted;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::io;
use std::net::SocketAddr;
use std::panic::{set_hook, take_hook};
use std::rc::Rc;
use std::sync::Arc;
use std::task::Waker;
use std::time::Duration;
use tokio::io::{AsyncReadExt, join};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::task::{LocalSet, spawn_local};
use tokio::time::{Instant, sleep_until, timeout};

/// Further connections are closed at once.
const CONNECTIONS_MAX: usize = 65_536;
/// Descriptors that clients must leave for the journal, snapshots and peers.
const OTHER_FILES: usize = 256;
/// Time for a client to send its first bytes, or the rest of a request that was refused.
pub(crate) const GREETING: Duration = Duration::from_secs(30);
/// Pause after a failed accept, as when there is no file descriptor left.
const ACCEPT_RETRY: Duration = Duration::from_millis(20);
const BACKLOG: u32 = 4_096;

pub(crate) fn start(
    address: SocketAddr,
    hosted: Hosted<Directory>,
    identity: Identity,
) -> io::Result<(SocketAddr, Waker)> {
    // The usual soft limit of 1,024 descriptors would leave further clients waiting.
    let files = getrlimit(Resource::Nofile);
    let _ = setrlimit(Resource::Nofile, Rlimit { current: files.maximum, ..files });
    let files = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX) as usize;
    let connections_max = CONNECTIONS_MAX.min(files - OTHER_FILES.min(files / 2));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    socket.set_reuseaddr(true)?;
    socket.set_keepalive(true)?;
    socket.bind(address)?;
    let listener = runtime.block_on(async { socket.listen(BACKLOG) })?;
    let (address, bell) = (listener.local_addr()?, Arc::new(Bell::default()));
    let waker = Waker::from(Arc::clone(&bell));
    // tokio would catch a task's panic, and the node would go on with a broken invariant.
    let report = take_hook();
    set_hook(Box::new(move |panic| {
        report(panic);
        std::process::abort();
    }));
    std::thread::Builder::new().name("gavel-directory".into()).spawn(move || {
        // A long request must not keep the replicator from a CPU that they share.
        gavel_io::cpu::shorten_slice();
        let hub = Rc::new(Hub::new(hosted, identity, bell));
        let tasks = LocalSet::new();
        tasks.spawn_local(accept(Rc::clone(&hub), listener, connections_max));
        tasks.spawn_local(forward::run(Rc::clone(&hub)));
        tasks.spawn_local(hub.run());
        runtime.block_on(tasks);
    })?;
    Ok((address, waker))
}

async fn accept(hub: Rc<Hub>, listener: TcpListener, connections_max: usize) {
    loop {
        match listener.accept().await {
            Ok(_) if hub.connections.get() >= connections_max => {}
            Ok((stream, _)) => {
                let hub = Rc::clone(&hub);
                hub.connections.update(|count| count + 1);
                spawn_local(async move {
                    // A failed connection concerns only its client.
                    let _ = serve(&hub, stream).await;
                    hub.connections.update(|count| count - 1);
                });
            }
            Err(_) => sleep_until(Instant::now() + ACCEPT_RETRY).await,
        }
    }
}

async fn serve(hub: &Rc<Hub>, mut stream: TcpStream) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let mut first = [0; 4];
    timeout(GREETING, stream.read_exact(&mut first)).await??;
    if first == *PREFACE {
        return binary::serve(hub, &mut stream).await;
    }
    let (reader, writer) = stream.into_split();
    let reader = io::Cursor::new(first).chain(reader);
    match &first {
        b"PRI " => grpc::serve(hub, join(WithoutAuthority::new(reader), writer))
            .await
            .map_err(io::Error::other),
        _ => http1::serve(hub, join(reader, writer)).await.map_err(io::Error::other),
    }
}
