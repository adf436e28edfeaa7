//! Asks order ports whether they serve, and which history.
//!
//! A *probe* is an Establish for a session that does not exist. A primary refuses it and names its
//! terms, a standby names its primary's term, and a rehearsal closes the connection.
//!
//! Invariants: a probe leaves no session behind.
//! Limits: `PATIENCE`, and [`GRACE`] after the first answer.

use crate::session::new_uuid;
use crate::tls::TlsArgs;
use gavel_api::failover_client::GRACE;
use gavel_client::initiator::{Initiator, Now};
use gavel_client::{
    Checkpoint, ClientConfig, DisconnectReason, HISTORY_PROBE_PREFIX, Key, LastReport, Stream,
};
use gavel_types::{Nanos, SeqNo, Term};
use std::net::{SocketAddr, TcpStream, ToSocketAddrs};
use std::sync::mpsc;
use std::time::{Duration, Instant, UNIX_EPOCH};

/// The longest wait for the first answer.
const PATIENCE: Duration = Duration::from_secs(1);
const READ_BYTES: usize = 4_096;

struct Answer {
    address: SocketAddr,
    is_primary: bool,
    /// 0 if the node has refused the probe's credentials.
    term: Term,
}

/// A term of the newest history at the client's addresses, if it has several and one answers. Warns
/// of the nodes that hold an older one.
#[must_use]
pub fn newest_history(config: &ClientConfig, tls: &TlsArgs) -> Option<Term> {
    if config.addrs.len() < 2 {
        return None;
    }
    let ports = config.addrs.iter().map(ToString::to_string).collect();
    let mut answers = probe_all(ports, config.key.as_ref(), tls);
    answers.retain(|it| it.term > Term(0));
    let newest = answers.iter().map(|it| it.term).max()?;
    for older in answers.iter().filter(|it| it.term.is_of_other_history(newest)) {
        eprintln!("gavel: WARNING: {} serves an older history, and is not used.", older.address);
    }
    Some(newest)
}

/// The address of a primary among these order ports, each given as HOST:PORT. It needs no key,
/// and no TLS: the probe holds no secret, and a node of any release answers it.
#[must_use]
pub fn serving_primary(ports: Vec<String>) -> Option<SocketAddr> {
    probe_all(ports, None, &TlsArgs::plaintext())
        .into_iter()
        .find(|it| it.is_primary)
        .map(|it| it.address)
}

fn probe_all(ports: Vec<String>, key: Option<&Key>, tls: &TlsArgs) -> Vec<Answer> {
    let (sender, received) = mpsc::channel();
    for port in ports {
        let sender = sender.clone();
        let key = key.cloned();
        let tls = tls.clone();
        std::thread::spawn(move || sender.send(probe(&port, key, &tls)?).ok());
    }
    drop(sender);
    let Ok(first) = received.recv_timeout(PATIENCE) else { return Vec::new() };
    let began = Instant::now();
    let mut answers = vec![first];
    while let Ok(answer) = received.recv_timeout(GRACE.saturating_sub(began.elapsed())) {
        answers.push(answer);
    }
    answers
}

fn probe(port: &str, key: Option<Key>, tls: &TlsArgs) -> Option<Answer> {
    let connect = |address| TcpStream::connect_timeout(&address, PATIENCE).ok();
    let socket = port.to_socket_addrs().ok()?.find_map(connect)?;
    socket.set_read_timeout(Some(PATIENCE + GRACE)).ok()?;
    socket.set_nodelay(true).ok()?;
    let address = socket.peer_addr().ok()?;
    let trust = tls.trust(key.as_ref()).ok()?;
    let mut stream = Stream::new(socket, address, &trust, key.is_some());
    stream.open(&trust).ok().filter(|is_open| *is_open)?;
    let mut uuid = new_uuid();
    uuid.0[..HISTORY_PROBE_PREFIX.len()].copy_from_slice(&HISTORY_PROBE_PREFIX);
    let mut session = Initiator::new(&ClientConfig {
        key,
        // A client that resumes begins with Establish, and not with Negotiate.
        resume: Some(Checkpoint { next_seq: SeqNo(1), last: LastReport::default() }),
        acknowledged_max: 1,
        in_flight_max: 1,
        ..ClientConfig::new(address, uuid)
    });
    let now = Now { mono: Nanos(0), utc: Nanos(UNIX_EPOCH.elapsed().ok()?.as_nanos() as u64) };
    session.on_connected(now);
    session.bind_to(stream.venue());
    let mut input = Vec::new();
    let is_primary = loop {
        while let count @ 1.. = stream.write(session.transmit()).ok()? {
            session.on_sent(count);
        }
        let mut piece = [0; READ_BYTES];
        let count = stream.read(&mut piece).ok().filter(|count| *count > 0)?;
        input.extend_from_slice(&piece[..count]);
        match session.on_bytes(now, &input, &mut |_| {}) {
            Ok(used) if session.newest_term() == Term(0) => drop(input.drain(..used)),
            Err(DisconnectReason::Redirected(_) | DisconnectReason::NewLeader(_)) => break false,
            Err(DisconnectReason::EstablishmentRejected(_)) => break true,
            _ if session.newest_term() > Term(0) => break true,
            _ => return None,
        }
    };
    Some(Answer { address, is_primary, term: session.newest_term() })
}
