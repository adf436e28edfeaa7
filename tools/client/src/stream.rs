//! A connection to a node, in TLS 1.3 or in plain text.
//!
//! Inputs -> outputs: a socket, blocking or not -> the bytes of the session protocol.
//! Invariants: in TLS, no byte of the session passes before the venue's fingerprint is checked.
//! Limits: [`RECORD_BYTES`], [`WRITE_BYTES_MAX`].
//! Not here: which venues are trusted (trust.rs).

use crate::event::DisconnectReason;
use crate::trust::Trust;
use gavel_types::VenueFingerprint;
use gavel_wire::frame::split_server;
use ring::digest::{SHA256, digest};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, ClientConnection, DigitallySignedStruct, Error, SignatureScheme};
use std::io::{self, ErrorKind, Read, Write};
use std::net::SocketAddr;
use std::ops::Range;
use std::sync::{Arc, LazyLock};

/// Most bytes of a record before it is sealed. It fits one segment: an order has arrived only when
/// all of its record has.
const RECORD_BYTES: usize = 1_400;
/// Most bytes that count as sent while they wait here for room in the socket.
const WRITE_BYTES_MAX: usize = 16 << 10;
const READ_BYTES: usize = 64 << 10;

/// Any certificate passes the handshake if the node has its key. Its fingerprint is checked then.
#[derive(Debug)]
struct ProofOfKey(WebPkiSupportedAlgorithms);

impl ServerCertVerifier for ProofOfKey {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(Error::General("only TLS 1.3 is offered".into()))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signature, &self.0)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_schemes()
    }
}

static CONFIG: LazyLock<Arc<ClientConfig>> = LazyLock::new(|| {
    #[allow(deprecated, reason = "ring has no post-quantum key exchange, and nor has the venue")]
    let mut provider = rustls::crypto::ring::default_provider();
    // The default's first group is P-384, which takes milliseconds on each side.
    provider.kx_groups.retain(|group| group.name() == rustls::NamedGroup::X25519);
    let verifier = ProofOfKey(provider.signature_verification_algorithms);
    let mut config = ClientConfig::builder_with_provider(provider.into())
        .with_protocol_versions(&[&rustls::version::TLS13])
        .expect("ring supports TLS 1.3")
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_no_client_auth();
    config.resumption = rustls::client::Resumption::disabled();
    config.max_fragment_size = Some(RECORD_BYTES);
    config.into()
});

/// A connected socket, with TLS if its client's [`Trust`] asks for that.
pub struct Stream<S> {
    socket: S,
    tls: Option<Box<Tls>>,
    first_byte: FirstByte,
}

/// A node sends its Challenge at once if a first byte shows that no handshake will come. So a
/// client with a key sends the first byte of its first frame ahead, which is always 0.
#[derive(Clone, Copy, PartialEq, Eq)]
enum FirstByte {
    Due,
    SentAhead,
    Done,
}

struct Tls {
    connection: ClientConnection,
    /// Set once the handshake is over, and the venue is trusted.
    venue: Option<VenueFingerprint>,
    input: Box<[u8]>,
    unread: Range<usize>,
    has_taken_records: bool,
    has_skipped_frames: bool,
}

/// The outcome of an operation on a socket; `None` if it would block.
fn attempt<T>(mut act: impl FnMut() -> io::Result<T>) -> Result<Option<T>, DisconnectReason> {
    loop {
        return match act() {
            Ok(done) => Ok(Some(done)),
            Err(error) if error.kind() == ErrorKind::Interrupted => continue,
            Err(error) if error.kind() == ErrorKind::WouldBlock => Ok(None),
            Err(error) => Err(DisconnectReason::Io(error.kind())),
        };
    }
}

fn receive(socket: &mut impl Read, into: &mut [u8]) -> Result<usize, DisconnectReason> {
    match attempt(|| socket.read(into))? {
        Some(0) => Err(DisconnectReason::PeerClosed),
        count => Ok(count.unwrap_or(0)),
    }
}

impl<S: Read + Write> Stream<S> {
    /// Wraps a socket that is connected to `address`. Nothing is sent yet.
    ///
    /// # Panics
    /// If the system gives no randomness.
    pub fn new(socket: S, address: SocketAddr, trust: &Trust, has_key: bool) -> Self {
        let tls = trust.uses_tls(address).then(|| {
            let connection = ClientConnection::new(Arc::clone(&CONFIG), address.ip().into());
            Box::new(Tls {
                connection: connection.expect("the system gives randomness"),
                venue: None,
                input: vec![0; READ_BYTES].into(),
                unread: 0..0,
                has_taken_records: false,
                has_skipped_frames: false,
            })
        });
        let first_byte = if has_key && tls.is_none() { FirstByte::Due } else { FirstByte::Done };
        Self { socket, tls, first_byte }
    }

    pub(crate) fn socket(&self) -> &S {
        &self.socket
    }

    /// The fingerprint that a logon on this connection is bound to; `None` in plain text.
    pub fn venue(&self) -> Option<VenueFingerprint> {
        self.tls.as_ref()?.venue
    }

    /// Goes on with what precedes the session's bytes. True once that is done.
    ///
    /// # Errors
    /// Why the connection is to be closed.
    #[inline]
    pub fn open(&mut self, trust: &Trust) -> Result<bool, DisconnectReason> {
        if self.first_byte == FirstByte::Due && attempt(|| self.socket.write(&[0]))? == Some(1) {
            self.first_byte = FirstByte::SentAhead;
        }
        match &mut self.tls {
            Some(tls) if tls.venue.is_none() => tls.shake_hands(&mut self.socket, trust),
            _ => Ok(self.first_byte != FirstByte::Due),
        }
    }

    /// Reads the session's bytes; 0 if there are none now. Call [`Stream::open`] first.
    ///
    /// # Errors
    /// Why the connection is to be closed.
    #[inline]
    pub fn read(&mut self, into: &mut [u8]) -> Result<usize, DisconnectReason> {
        match &mut self.tls {
            None => receive(&mut self.socket, into),
            Some(tls) if tls.venue.is_none() => Ok(0),
            Some(tls) => tls.read(&mut self.socket, into),
        }
    }

    /// Returns how many of the bytes are taken. Without bytes, it only sends those that wait.
    ///
    /// # Errors
    /// Why the connection is to be closed.
    #[inline]
    pub fn write(&mut self, bytes: &[u8]) -> Result<usize, DisconnectReason> {
        match &mut self.tls {
            Some(tls) => tls.write(&mut self.socket, bytes),
            None if bytes.is_empty() => Ok(0),
            None if self.first_byte == FirstByte::SentAhead => {
                self.first_byte = FirstByte::Done;
                Ok(1 + self.write(&bytes[1..])?)
            }
            None => {
                self.first_byte = FirstByte::Done;
                Ok(attempt(|| self.socket.write(bytes))?.unwrap_or(0))
            }
        }
    }
}

impl Tls {
    #[cold]
    fn shake_hands(
        &mut self,
        socket: &mut (impl Read + Write),
        trust: &Trust,
    ) -> Result<bool, DisconnectReason> {
        while self.connection.is_handshaking() {
            self.flush(socket)?;
            match self.take_records(socket) {
                Ok(true) => {}
                Ok(false) => return Ok(false),
                Err(_) if self.has_skipped_frames && !self.has_taken_records => {
                    return Err(DisconnectReason::NoTls);
                }
                Err(reason) => return Err(reason),
            }
        }
        let certificate = self.connection.peer_certificates().and_then(<[_]>::first);
        let hash = digest(&SHA256, certificate.ok_or(DisconnectReason::TlsFailed)?);
        let venue = VenueFingerprint(hash.as_ref().try_into().expect("SHA-256 has 32 bytes"));
        trust.check(venue)?;
        self.venue = Some(venue);
        self.flush(socket).map(|_| true)
    }

    /// Gives rustls some bytes of the socket. False if there are none now.
    fn take_records(&mut self, socket: &mut impl Read) -> Result<bool, DisconnectReason> {
        while self.unread.is_empty()
            || !self.has_taken_records && self.input[self.unread.start] == 0
        {
            // A node that has waited in vain for the handshake has sent frames in plain text.
            let unread = &self.input[self.unread.clone()];
            if let Some(frame) = split_server(unread).map_err(|_| DisconnectReason::TlsFailed)? {
                self.unread.start += frame.whole_bytes;
                self.has_skipped_frames = true;
                continue;
            }
            self.input.copy_within(self.unread.clone(), 0);
            self.unread = 0..self.unread.len();
            match receive(socket, &mut self.input[self.unread.end..])? {
                0 => return Ok(false),
                count => self.unread.end += count,
            }
        }
        self.has_taken_records = true;
        let taken = self.connection.read_tls(&mut &self.input[self.unread.clone()]);
        self.unread.start += taken.map_err(|_| DisconnectReason::TlsFailed)?;
        self.connection.process_new_packets().map_err(|_| DisconnectReason::TlsFailed)?;
        Ok(true)
    }

    fn read(&mut self, socket: &mut impl Read, into: &mut [u8]) -> Result<usize, DisconnectReason> {
        let mut count = 0;
        while count < into.len() {
            let taken = match receive(&mut self.connection.reader(), &mut into[count..]) {
                Ok(0) if count > 0 && self.unread.is_empty() => break,
                Ok(0) => self.take_records(socket),
                plain => plain.inspect(|bytes| count += bytes).map(|_| true),
            };
            match taken {
                Ok(true) => {}
                Err(reason) if count == 0 => return Err(reason),
                // The next call meets the error again.
                Ok(false) | Err(_) => break,
            }
        }
        Ok(count)
    }

    fn write(&mut self, socket: &mut impl Write, bytes: &[u8]) -> Result<usize, DisconnectReason> {
        if self.venue.is_none() || !self.flush(socket)? || bytes.is_empty() {
            return Ok(0);
        }
        let bytes = &bytes[..bytes.len().min(WRITE_BYTES_MAX)];
        let taken = attempt(|| self.connection.writer().write(bytes))?.unwrap_or(0);
        // The bytes may have left in part, so they count as taken. The next call meets the error.
        let _ = self.flush(socket);
        Ok(taken)
    }

    /// True if no record waits any more.
    fn flush(&mut self, socket: &mut impl Write) -> Result<bool, DisconnectReason> {
        while self.connection.wants_write() {
            if attempt(|| self.connection.write_tls(socket))?.is_none() {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_the_quickest_key_exchange_is_offered() {
        let groups = super::CONFIG.crypto_provider().kx_groups.iter().map(|group| group.name());
        assert_eq!(Vec::from_iter(groups), [rustls::NamedGroup::X25519]);
    }
}
