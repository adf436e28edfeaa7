//! Reads a connection's Logon, and decides whose session it is.
//!
//! Invariants: nothing enters the log for a connection before its password and its certificate are
//! checked. A firm is not told which of comp ids, password and certificate is wrong; the operator
//! is. Credentials are checked against a copy of the reference data that a node has just confirmed.
//! Limits: [`READY_WAIT`].

use crate::acceptor::Place;
use crate::connection;
use crate::gateway::{Gateway, event};
use crate::reference_data::{CONFIRM_WAIT, Entry};
use crate::settings::Keys;
use crate::stream::Stream;
use gavel_api::lock;
use gavel_api::model::{FixSession, FixTerms};
use gavel_fix::Logon;
use gavel_fix::driver::Direction;
use gavel_types::FirmId;
use gavel_venue::fix_sessions::{CompIds, fix_id};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::sync::atomic::Ordering::{Relaxed, SeqCst};
use std::time::{Duration, Instant};

/// The longest time for which a Logon waits for a newly started gateway to become ready.
const READY_WAIT: Duration = Duration::from_secs(3);

/// Why a connection got no session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Refusal {
    NoRoom,
    NoLogon,
    NotReady,
    Unknown,
    Credentials,
    Disabled,
    LoggedOn,
    Node,
}

impl Refusal {
    /// Each variant's label in the metric of refused Logons, in the order of the variants.
    pub(crate) const NAMES: [&str; 8] = [
        "no_room",
        "no_logon",
        "not_ready",
        "unknown",
        "credentials",
        "disabled",
        "logged_on",
        "node",
    ];

    /// The text of the Logout that tells the firm of this refusal.
    fn text(self) -> &'static str {
        match self {
            Self::Unknown | Self::Credentials => "Unknown session, or wrong credentials",
            Self::Disabled => "The session is disabled",
            _ => "The gateway cannot take the session now",
        }
    }
}

/// A connection whose Logon has passed authentication.
pub(crate) struct Admitted {
    pub(crate) stream: Stream,
    pub(crate) peer: SocketAddr,
    pub(crate) logon: Logon,
    /// The bytes that followed the Logon.
    pub(crate) input: Vec<u8>,
    pub(crate) entry: Arc<Entry>,
    /// How often the gateway had reloaded its TLS files before it checked the client certificate.
    pub(crate) reloads: u64,
}

/// Reads and authenticates a new connection's Logon, then serves the connection until it ends.
pub(crate) fn admit(
    gateway: &Arc<Gateway>,
    socket: Arc<TcpStream>,
    peer: SocketAddr,
    place: &Place,
) {
    let tls = lock(&gateway.tls).clone();
    let Ok(mut stream) = Stream::new(socket, tls.as_deref()) else { return };
    let mut input = Vec::new();
    let logon = match read_logon(gateway, &mut stream, &mut input) {
        Ok(Some(logon)) => logon,
        Ok(None) => return,
        Err(why) => return refuse(gateway, peer, Refusal::NoLogon, &why),
    };
    let reloads = gateway.reloads.load(SeqCst);
    let found = identify(gateway, &logon, (&stream, peer), place);
    let name: Arc<str> = found.as_ref().map_or(peer.to_string(), |it| it.name().into()).into();
    gateway.log.add(&name, Direction::In, input.drain(..logon.bytes).as_slice());
    let (refusal, why) = match found {
        Err(refused) => refused,
        Ok(entry) => {
            place.keep();
            match gateway.sessions.take(entry.id) {
                None => (Refusal::LoggedOn, "it is logged on already".into()),
                Some(held) => {
                    let admitted = Admitted { stream, peer, logon, input, entry, reloads };
                    return connection::serve(gateway, admitted, held);
                }
            }
        }
    };
    let [version, sender, target] = names(&logon);
    refuse(gateway, peer, refusal, &format!("{version} from {sender} to {target}: {why}"));
    if refusal != Refusal::LoggedOn {
        let answer = logon.refusal(refusal.text(), gateway.now());
        gateway.log.add(&name, Direction::Out, &answer);
        stream.finish(&answer);
    }
}

/// Counts a refused connection, and tells the operator.
pub(crate) fn refuse(gateway: &Gateway, peer: SocketAddr, refusal: Refusal, why: &str) {
    gateway.counts.refused[refusal as usize].fetch_add(1, Relaxed);
    let rest = lock(&gateway.refusals).count(Instant::now());
    rest.inspect(|rest| event(format_args!("Refused {peer}: {why}{rest}.")));
}

/// Reads the Logon; `None` if the connection ends before its first byte, as a health check's does.
fn read_logon(
    gateway: &Gateway,
    stream: &mut Stream,
    input: &mut Vec<u8>,
) -> Result<Option<Logon>, String> {
    let mut piece = [0; 1_024];
    loop {
        match stream.read(&mut piece) {
            Ok(0) if input.is_empty() => return Ok(None),
            Ok(0) => return Err("its Logon was not complete in time".into()),
            Ok(bytes) => input.extend_from_slice(&piece[..bytes]),
            Err(why) if why.kind() == std::io::ErrorKind::Interrupted => continue,
            Err(why) => return Err(why.to_string()),
        }
        if input.starts_with(&[0x16, 3]) && !stream.has_tls() {
            return Err(
                "it speaks TLS, and this gateway has no tls_cert: set it, with tls_key".into()
            );
        }
        if let Some(logon) = Logon::read(input, gateway.now()).map_err(|why| why.to_string())? {
            return Ok(Some(logon));
        }
    }
}

fn names(logon: &Logon) -> CompIds<'_> {
    [logon.version.begin_string(), &logon.sender, &logon.target]
}

fn identify(
    gateway: &Gateway,
    logon: &Logon,
    (stream, peer): (&Stream, SocketAddr),
    place: &Place,
) -> Result<Arc<Entry>, (Refusal, String)> {
    let began = Instant::now();
    while !gateway.is_ready() {
        if began.elapsed() > READY_WAIT || gateway.is_stopping() {
            return Err((Refusal::NotReady, "the gateway is not ready".into()));
        }
        std::thread::sleep(Duration::from_millis(10));
    }
    if !gateway.reference_data.confirm(CONFIRM_WAIT) {
        return Err((
            Refusal::NotReady,
            "no node confirms that its credentials are current".into(),
        ));
    }
    let Some(entry) = gateway.reference_data.find(names(logon)) else {
        let unknown = || (Refusal::Unknown, "the reference data has no such session".into());
        return open_entry(&gateway.settings.keys, names(logon)).map(Arc::new).ok_or_else(unknown);
    };
    let definition @ FixSession { password_hash, disabled, .. } = &entry.terms.definition;
    check_certificate(gateway, stream, definition).map_err(|why| (Refusal::Credentials, why))?;
    if let Some(hash) = password_hash {
        let wrong = || (Refusal::Credentials, "its password is missing or wrong".into());
        let both = (hash.as_str(), logon.password.as_deref().ok_or_else(wrong)?);
        place.prolong();
        let is_right = gateway.passwords.check((peer.ip(), entry.id), both, || place.is_lost());
        let late = || (Refusal::NotReady, "too many passwords wait for their check".into());
        is_right.ok_or_else(late)?.ok_or_else(wrong)?;
    }
    match disabled {
        Some(true) => Err((Refusal::Disabled, "it is disabled".into())),
        _ => Ok(entry),
    }
}

/// Checks the client certificate that `session` requires, if any, against the current TLS files.
pub(crate) fn check_certificate(
    gateway: &Gateway,
    stream: &Stream,
    session: &FixSession,
) -> Result<(), String> {
    let Some(needed) = &session.certificate else { return Ok(()) };
    let tls = lock(&gateway.tls).clone().ok_or("it needs its certificate, and TLS is off")?;
    match tls.client_name(&stream.chain()) {
        Ok(name) if name == *needed => Ok(()),
        Ok(name) => Err(format!("it needs its certificate, and has that of {name:?}")),
        Err(why) => Err(format!("it needs its certificate, and has no valid certificate: {why}")),
    }
}

/// Defines a session for comp ids that the reference data lacks, if the setting `open` admits them.
fn open_entry(keys: &Keys, names: CompIds<'_>) -> Option<Entry> {
    let [version, sender, target] = names.map(String::from);
    let is_named = keys.open_senders.is_empty() || keys.open_senders.contains(&sender);
    (keys.open && target == keys.open_target && is_named).then_some(())?;
    let definition = FixSession {
        name: Some(sender.clone()),
        version: Some(version),
        sender_comp_id: Some(sender),
        target_comp_id: Some(target),
        ..FixSession::default()
    };
    let terms = FixTerms { definition, reset_since_ns: 0, reset_times: Vec::new(), numbers: None };
    Some(Entry { id: fix_id(names, FirmId::NONE, false), terms, is_open: true })
}
