//! The handshake by which two nodes prove that they know the cluster's key: the side that dials,
//! the side that accepts, and the thread that accepts connections.
//!
//! Invariants: unauthenticated connections cannot keep a member out. A handshake (greeting) ends
//! after [`GREETING`] however slowly its bytes come. At [`GREETINGS_MAX`], the host with the most
//! pending handshakes loses its oldest.
//! Not here: the messages and their proofs (peers/authentication.rs).

use super::super::authentication::{Answer, Hello, KeyPair, Reply, Session, VERSIONS, Welcome};
use super::super::dns::resolve;
use super::super::refused_connections::{REHEARSAL_BITS, Stranger};
use super::super::{NODES_MAX, PeerOptions};
use super::address_book::lock;
use super::rpc::{CONNECT, CallLink};
use super::{News, PAUSE, Shared};
use gavel_contract::Address;
use gavel_types::NodeId;
use std::cmp::Reverse;
use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};
use zerocopy::{FromZeros, IntoBytes};

/// Most concurrent handshakes.
pub(in crate::peers) const GREETINGS_MAX: usize = 32;
/// The time limit of a whole handshake.
const GREETING: Duration = Duration::from_secs(2);

/// A socket whose reads fail after the handshake's deadline.
struct Timed<'a> {
    stream: &'a TcpStream,
    until: Instant,
}

impl<'a> Timed<'a> {
    fn new(stream: &'a TcpStream) -> io::Result<Self> {
        stream.set_write_timeout(Some(GREETING))?;
        Ok(Self { stream, until: Instant::now() + GREETING })
    }
}

impl Read for Timed<'_> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        // At the deadline the timeout is zero. Setting it then fails, which ends the handshake.
        self.stream.set_read_timeout(Some(self.until.saturating_duration_since(Instant::now())))?;
        self.stream.read(into)
    }
}

/// Accepted connections that have not authenticated yet, oldest first.
type Unproven = Mutex<Vec<(SocketAddr, TcpStream)>>;

/// The thread that accepts connections from peers.
pub(super) fn accept(shared: &Arc<Shared>, listener: &TcpListener) {
    let unproven = Arc::new(Unproven::default());
    while !shared.is_over() {
        let Ok((stream, address)) = listener.accept() else {
            // Too many open files, or the listener was shut down.
            thread::park_timeout(PAUSE);
            continue;
        };
        let Ok(handle) = stream.try_clone() else { continue };
        make_room(&mut lock(&unproven));
        // Each handshake thread holds one reference. Wait until evicted ones have exited.
        while Arc::strong_count(&unproven) > 2 * GREETINGS_MAX {
            thread::park_timeout(PAUSE / 20);
        }
        lock(&unproven).push((address, handle));
        let forget = move |all: &Unproven| lock(all).retain(|(other, _)| *other != address);
        let shared = Arc::clone(shared);
        let all = Arc::clone(&unproven);
        let run = move || {
            let news = greet(&shared, &stream, address);
            forget(&all);
            drop(all);
            let Some((node, session)) = news else { return };
            if session.terms.is_for_calls {
                // After any failure the peer connects again.
                let _ = CallLink::new(stream, session).and_then(|link| link.serve(&shared));
            } else {
                shared.slot(node).accepts.fetch_add(1, Ordering::AcqRel);
                shared.slot(node).wake();
                // If the connection cannot be handed over, the peer dials again.
                let _ = shared.hand_over(node, stream, |stream| News::Accepted {
                    node,
                    stream,
                    session,
                });
            }
        };
        if thread::Builder::new().name("gavel-greet".into()).spawn(run).is_err() {
            forget(&unproven);
        }
    }
}

fn make_room(unproven: &mut Vec<(SocketAddr, TcpStream)>) {
    if unproven.len() < GREETINGS_MAX {
        return;
    }
    let host = |at: usize| unproven[at].0.ip();
    let from_host = |at| unproven.iter().filter(|(other, _)| other.ip() == host(at)).count();
    let oldest = (0..unproven.len()).min_by_key(|at| Reverse(from_host(*at))).unwrap_or(0);
    // Ignore the error: the connection may have closed already.
    let _ = unproven.remove(oldest).1.shutdown(Shutdown::Both);
}

fn answer(configuration: u64) -> io::Result<Answer> {
    let configuration = configuration.into();
    let nonce = *crate::ed25519_auth::random()?;
    Ok(Answer { configuration, nonce, version: *VERSIONS.end() })
}

/// Compares a member's configuration digest with this node's.
fn compare(shared: &Shared, node: NodeId, theirs: u64) -> Result<(), Stranger> {
    let ours = shared.configuration;
    match theirs ^ ours {
        0 => Ok(()),
        REHEARSAL_BITS => Err(Stranger::Rehearsal),
        _ => Err(Stranger::Configuration { node, ours, theirs }),
    }
}

/// The accepting node's side of the handshake. None if the peer is refused, or disconnects early as
/// a liveness check does.
fn greet(
    shared: &Shared,
    mut stream: &TcpStream,
    address: SocketAddr,
) -> Option<(NodeId, Session)> {
    let mut timed = Timed::new(stream).ok()?;
    let mut hello = Hello::new_zeroed();
    timed.read_exact(hello.as_mut_bytes()).ok()?;
    let (node, keys) = (NodeId(hello.from), lock(&shared.keys).clone());
    let refuse = |why| shared.refusals.add(address, node, why);
    // Accept any node id with the key, even an unknown one: it may have joined the cluster lately.
    let is_other = (1..NODES_MAX).contains(&usize::from(node.0)) && node != shared.id;
    let answer =
        answer(shared.configuration).ok()?.with_history(shared.history.load(Ordering::Relaxed));
    let answer = answer.for_calls(hello.wants_calls());
    let key_pair = KeyPair::generate().ok()?;
    let welcome = hello.welcome(&keys, &shared.cluster, shared.id, answer, &key_pair);
    let welcome = match welcome.and_then(|it| is_other.then_some(it).ok_or(Stranger::Id(node))) {
        Ok(welcome) => welcome,
        Err(why) => {
            refuse(why);
            stream.write_all(hello.refusal(why, shared.id)?.as_bytes()).ok()?;
            return None;
        }
    };
    stream.write_all(&welcome.as_bytes()[..welcome.bytes()]).ok()?;
    let mut reply = Reply::new_zeroed();
    timed.read_exact(&mut reply.as_mut_bytes()[..welcome.reply_bytes()]).ok()?;
    let session = hello.admit(&keys, &welcome, &reply, key_pair).map_err(refuse).ok()?;
    compare(shared, node, hello.configuration.get()).map_err(refuse).ok()?;
    Some((node, session))
}

fn say_hello(hello: &Hello, mut stream: &TcpStream) -> io::Result<Welcome> {
    let mut timed = Timed::new(stream)?;
    stream.write_all(hello.as_bytes())?;
    let mut welcome = Welcome::new_zeroed();
    timed.read_exact(welcome.answer.as_mut_bytes())?;
    let rest = size_of::<Answer>()..welcome.bytes();
    timed.read_exact(&mut welcome.as_mut_bytes()[rest])?;
    Ok(welcome)
}

/// The bytes of a reply that the version of `welcome` sends.
fn encode(reply: &Reply, welcome: &Welcome) -> Vec<u8> {
    reply.as_bytes()[..welcome.reply_bytes()].to_vec()
}

/// The generation of the history that a node tells in its handshake, if it is reached and would be
/// accepted as a peer. That node sees a liveness check. Blocks while the name is looked up.
#[must_use]
pub fn ask_history(own: &PeerOptions, node: NodeId, address: &Address) -> Option<u32> {
    let (_, _, session) = dial_once(own, node, address, false)?;
    Some(session.terms.history)
}

/// Opens a connection for calls without a peer network, if the node is reached and would be
/// accepted as a peer. Blocks while the name is looked up.
#[must_use]
pub fn connect_for_calls(own: &PeerOptions, node: NodeId, address: &Address) -> Option<CallLink> {
    let (mut stream, proof, session) = dial_once(own, node, address, true)?;
    // An older build would take the proof for the start of a replication stream.
    session.terms.is_for_calls.then_some(())?;
    stream.write_all(&proof).ok()?;
    CallLink::new(stream, session).ok()
}

/// Connects, and does the handshake up to the proof, which is not sent yet.
fn dial_once(
    own: &PeerOptions,
    node: NodeId,
    address: &Address,
    is_for_calls: bool,
) -> Option<(TcpStream, Vec<u8>, Session)> {
    let connect = |at| TcpStream::connect_timeout(&at, CONNECT).ok();
    let stream = resolve(address).ok()?.into_iter().find_map(connect)?;
    let answer = answer(own.configuration).ok()?.for_calls(is_for_calls);
    let hello = Hello::new(&own.cluster, own.id, node, answer);
    let welcome = say_hello(&hello, &stream).ok()?;
    let (reply, session) = hello.accept(&own.key, &welcome, KeyPair::generate().ok()?).ok()?;
    let proof = encode(&reply, &welcome);
    (welcome.answer.configuration.get() == own.configuration).then_some((stream, proof, session))
}

/// The dialling node's side of the handshake. Returns its proof, which the caller has yet to send,
/// and the session with the connection's secrets.
pub(super) fn challenge(
    shared: &Shared,
    node: NodeId,
    mut stream: &TcpStream,
    is_for_calls: bool,
) -> io::Result<(Vec<u8>, Session)> {
    let address = stream.peer_addr()?;
    let hello = Hello::new(
        &shared.cluster,
        shared.id,
        node,
        answer(shared.configuration)?.for_calls(is_for_calls),
    );
    let welcome = say_hello(&hello, stream)?;
    let key_pair = KeyPair::generate()?;
    let keys = lock(&shared.keys).clone();
    let accepted = hello.accept(&keys, &welcome, key_pair);
    // Send a proof even to a refused acceptor, so that it reports the mismatch too.
    let reply = accepted.as_ref().map_or(Reply::new_zeroed(), |(reply, _)| *reply);
    let proof = encode(&reply, &welcome);
    let theirs = welcome.answer.configuration.get();
    let agreed = accepted.and_then(|(_, session)| compare(shared, node, theirs).map(|()| session));
    agreed.map(|session| (proof.clone(), session)).map_err(|why| {
        let _ = stream.write_all(&proof);
        shared.refusals.add(address, node, why);
        if why == Stranger::Rehearsal {
            shared.refusals.has_dialled_rehearsal.store(true, Ordering::Relaxed);
        }
        io::ErrorKind::PermissionDenied.into()
    })
}
