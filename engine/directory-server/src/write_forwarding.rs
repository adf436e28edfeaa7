//! A standby's connection to the leader, which carries its clients' writes.
//!
//! Invariants: a connection serves one term; after a failure all unanswered writes are sent again,
//! and the leader skips those that it has. With TLS the leader shows its certificate; the standby
//! always shows that it has the cluster's key.

use crate::caller_authentication::binding_of;
use crate::listen::{Reader, Writer};
use crate::shared_state::{Hub, race};
use gavel_contract::ReplicatedLog;
use gavel_directory::limits::{PENDING_BYTES_MAX, REQUEST_TIMEOUT_MS};
use gavel_directory::protobuf::Message;
use gavel_directory::protocol::{Call, Forward, PREFACE, Request, Response};
use gavel_directory::{Bytes, Error};
use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::task::{Poll, Waker};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep_until, timeout};
use tokio_rustls::rustls::pki_types::ServerName;

const RETRY: Duration = Duration::from_millis(5);
const CONNECT: Duration = Duration::from_millis(REQUEST_TIMEOUT_MS / 4);
/// Forwarding is reported as failing once it has failed for this long. A leader change takes less.
const FAILING: Duration = Duration::from_secs(1);
/// A forwarding failure is cleared after this long without a write.
const FORGET: Duration = Duration::from_secs(60);
/// Longest response that is read from the leader.
const REFUSAL_BYTES_MAX: u32 = 256;

/// Why a connection ended, and advice for the operator in case the failure persists.
type Failure = (String, &'static str);

/// Writes that wait for the connection.
#[derive(Default)]
pub(crate) struct Uplink {
    /// The leader and its term.
    target: Option<(SocketAddr, u64)>,
    /// The connection's first frame, which will carry the proof of the cluster key. `bytes` holds
    /// the frames after it.
    first: Option<Forward>,
    bytes: Vec<u8>,
    /// The connection was made under certificates or a key that a reload has replaced.
    is_outdated: bool,
    waker: Option<Waker>,
}

impl Uplink {
    pub(crate) fn reconnect(&mut self) {
        self.is_outdated = self.target.is_some();
        self.waker.take().into_iter().for_each(Waker::wake);
    }

    pub(crate) fn push(&mut self, leader: SocketAddr, forward: Forward) {
        let target = Some((leader, forward.term));
        if std::mem::replace(&mut self.target, target) != target {
            self.bytes.clear();
            self.first = Some(forward);
        } else {
            Request::from(Call::Forward(forward)).frame(&mut self.bytes);
        }
        self.waker.take().into_iter().for_each(Waker::wake);
    }
}

/// Waits until `look` finds something.
async fn until<T>(hub: &Hub, look: impl Fn(&mut Uplink) -> Option<T>) -> T {
    poll_fn(|cx| {
        let uplink = &mut hub.mailboxes.borrow_mut().uplink;
        uplink.waker = Some(cx.waker().clone());
        look(uplink).map_or(Poll::Pending, Poll::Ready)
    })
    .await
}

pub(crate) async fn run(hub: Rc<Hub>) {
    let mut failing_since = None;
    loop {
        // A failure is reported only while new writes keep failing.
        let Ok(target) = timeout(FORGET, until(&hub, |uplink| uplink.target)).await else {
            (failing_since, *hub.forward_failure.borrow_mut()) = (None, None);
            continue;
        };
        let is_over = |it: &mut Uplink| {
            let is_stuck = it.bytes.len() > 2 * PENDING_BYTES_MAX;
            (it.target != Some(target) || it.is_outdated || is_stuck).then_some(None)
        };
        let connection = async {
            let failure = send(&hub, target).await;
            sleep_until(Instant::now() + RETRY).await;
            Some(failure)
        };
        let began = Instant::now();
        let failure = race(until(&hub, is_over), connection).await;
        if failure.is_none() || began.elapsed() > 2 * CONNECT {
            failing_since = None;
        }
        let has_lasted = |_: &Failure| failing_since.get_or_insert(began).elapsed() > FAILING;
        hub.forward_failure.replace(failure.filter(has_lasted));
        hub.mailboxes.borrow_mut().uplink = Uplink::default();
        hub.service.borrow_mut().resend();
        hub.wake();
    }
}

/// Sends writes until the connection fails. Whatever the failure, the remedy is a new connection.
async fn send(hub: &Hub, (leader, term): (SocketAddr, u64)) -> Failure {
    let broken = |error: io::Error| {
        let action = match error.get_ref() {
            Some(cause) if cause.is::<tokio_rustls::rustls::Error>() => {
                "Give all nodes TLS, with certificates from directory_server.peer_ca that name \
                 their client addresses or directory_server.peer_name."
            }
            _ => "Check that this node reaches the leader's client address.",
        };
        (format!("the connection to the leader at {leader} fails: {error}"), action)
    };
    let connected = timeout(CONNECT, connect(hub, leader)).await;
    let (mut reader, mut writer, proof) = match connected.unwrap_or_else(|late| Err(late.into())) {
        Ok(connected) => connected,
        Err(error) => return broken(error),
    };
    let write = async {
        let is_own = |it: &Uplink| it.target == Some((leader, term));
        let first = until(hub, |it| if is_own(it) { it.first.take() } else { None }).await;
        let mut bytes = PREFACE.to_vec();
        Request::from(Call::Forward(Forward { proof, ..first })).frame(&mut bytes);
        loop {
            writer.write_all(&bytes).await?;
            writer.flush().await?;
            let take =
                |it: &mut Uplink| Some(std::mem::take(&mut it.bytes)).filter(|it| !it.is_empty());
            bytes = until(hub, take).await;
        }
    };
    // The leader sends nothing but a refusal.
    let read = async {
        let mut len = timeout(FAILING, reader.read_u32_le()).await;
        if len.is_err() {
            hub.forward_failure.take();
            len = Ok(reader.read_u32_le().await);
        }
        let mut frame = vec![0; len??.min(REFUSAL_BYTES_MAX) as usize];
        reader.read_exact(&mut frame).await?;
        Ok(Response::decode(&frame).ok().and_then(|it| it.refusal()).unwrap_or(Error::Malformed))
    };
    race(read, write).await.map_or_else(broken, |refusal| {
        let action = match refusal {
            Error::AuthFailed => "Give all nodes the same cluster key, and reload them.",
            Error::TlsRequired => "Give this node TLS too, in [directory_server].",
            _ => "See the health issues of the leader.",
        };
        (format!("the leader at {leader} refuses them: {refusal}"), action)
    })
}

/// The host name in the leader's client address; `None` if that is an IP address.
fn host_name_of_leader(hub: &Hub) -> Option<String> {
    let (leader, _) = hub.service.borrow_mut().log().leadership().leader?;
    let status = hub.member.borrow();
    let address = status.as_ref()?.member(leader.0)?.orders.as_ref()?;
    let (host, _) = address.rsplit_once(':')?;
    address.parse::<SocketAddr>().is_err().then(|| host.into())
}

/// Connects to the leader. Also returns the proof of the cluster key for this connection.
async fn connect(hub: &Hub, leader: SocketAddr) -> io::Result<(Reader, Writer, Bytes)> {
    let dial = || async {
        let stream = TcpStream::connect(leader).await?;
        stream.set_nodelay(true).map(|()| stream)
    };
    let (connector, name, takes_plaintext) = {
        let access = hub.access.borrow();
        let name = access.files.settings.peer_name.clone().or_else(|| host_name_of_leader(hub));
        (access.files.peer_tls.clone(), name, access.takes_plaintext())
    };
    if let Some(connector) = connector {
        let name = name.map_or(Ok(leader.ip().into()), ServerName::try_from);
        match connector.connect(name.map_err(io::Error::other)?, dial().await?).await {
            Ok(stream) => {
                let proof = hub.access.borrow().proof(Some(binding_of(stream.get_ref().1)));
                let (reader, writer) = tokio::io::split(stream);
                return Ok((Box::new(reader), Box::new(writer), proof));
            }
            // While TLS is introduced node by node, the leader may not have it yet.
            Err(_) if takes_plaintext => {}
            Err(error) => return Err(error),
        }
    }
    let (reader, writer) = dial().await?.into_split();
    Ok((Box::new(reader), Box::new(writer), hub.access.borrow().proof(None)))
}
