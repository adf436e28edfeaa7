//! A socket of the proxy, in plain text or in TLS. One thread may read it while another writes.
//!
//! The proxy shows the venue's own certificate, so a logon that is bound to it is valid at a node.
//! Invariants: no thread waits for input while it holds a connection's lock.

use anyhow::Result;
use gavel_api::lock;
use gavel_client::{Encryption, Stream, Trust, VenueFingerprint};
use rustix::net::{RecvFlags, recv};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use sha2::{Digest, Sha256};
use std::io::{self, ErrorKind, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::path::Path;
use std::sync::{Arc, Mutex};

/// The venue's identity.
#[derive(Clone)]
pub(super) struct Identity {
    config: Arc<ServerConfig>,
    pub(super) fingerprint: VenueFingerprint,
}

impl Identity {
    pub(super) fn read(file: &Path) -> Result<Self> {
        let certificate = CertificateDer::from_pem_file(file)?;
        let fingerprint = VenueFingerprint(Sha256::digest(&certificate).into());
        #[allow(
            deprecated,
            reason = "ring has no post-quantum key exchange, and nor has the venue"
        )]
        let mut provider = rustls::crypto::ring::default_provider();
        provider.cipher_suites = vec![rustls::crypto::ring::cipher_suite::TLS13_AES_128_GCM_SHA256];
        provider.kx_groups = vec![rustls::crypto::ring::kx_group::X25519];
        let mut config = ServerConfig::builder_with_provider(provider.into())
            .with_protocol_versions(&[&rustls::version::TLS13])?
            .with_no_client_auth()
            .with_single_cert(vec![certificate], PrivateKeyDer::from_pem_file(file)?)?;
        config.send_tls13_tickets = 0;
        Ok(Self { config: config.into(), fingerprint })
    }
}

pub(super) struct Socket {
    tcp: TcpStream,
    tls: Option<Mutex<Tls>>,
}

enum Tls {
    Server(Box<StreamOwned<ServerConnection, NoWait>>),
    Client(Stream<NoWait>, Trust),
}

/// A blocking socket whose reads do not wait.
struct NoWait(TcpStream);

impl Read for NoWait {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        Ok(recv(&self.0, into, RecvFlags::DONTWAIT)?.0)
    }
}

impl Write for NoWait {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Socket {
    /// The program's connection. With an identity, it takes only TLS.
    pub(super) fn of_program(tcp: TcpStream, identity: Option<&Identity>) -> io::Result<Self> {
        let Some(identity) = identity else { return Self::new(tcp, None) };
        let server = ServerConnection::new(Arc::clone(&identity.config));
        let stream = StreamOwned::new(server.map_err(io::Error::other)?, NoWait(tcp.try_clone()?));
        Self::new(tcp, Some(Tls::Server(stream.into())))
    }

    /// The connection to a node. With an identity, it uses TLS.
    pub(super) fn of_node(tcp: TcpStream, identity: Option<&Identity>) -> io::Result<Self> {
        let Some(identity) = identity else { return Self::new(tcp, None) };
        let mut trust = Trust::default();
        trust.encryption = Encryption::Always;
        trust.only(&[identity.fingerprint]);
        let stream = Stream::new(NoWait(tcp.try_clone()?), tcp.peer_addr()?, &trust, true);
        Self::new(tcp, Some(Tls::Client(stream, trust)))
    }

    fn new(tcp: TcpStream, tls: Option<Tls>) -> io::Result<Self> {
        tcp.set_nodelay(true)?;
        Ok(Self { tcp, tls: tls.map(Mutex::new) })
    }

    /// Waits for bytes of the session. An invalid record of the program is `InvalidData`.
    pub(super) fn read(&self, into: &mut [u8]) -> io::Result<usize> {
        let Some(tls) = &self.tls else { return (&self.tcp).read(into) };
        loop {
            let outcome = match &mut *lock(tls) {
                Tls::Server(stream) => stream.read(into),
                Tls::Client(stream, trust) => {
                    match stream.open(trust).and_then(|_| stream.read(into)) {
                        Ok(0) => Err(ErrorKind::WouldBlock.into()),
                        outcome => outcome.map_err(io::Error::other),
                    }
                }
            };
            match outcome {
                Err(error) if error.kind() == ErrorKind::WouldBlock => self.tcp.peek(&mut [0])?,
                outcome => return outcome,
            };
        }
    }

    pub(super) fn write_all(&self, mut bytes: &[u8]) -> io::Result<()> {
        let Some(tls) = &self.tls else { return (&self.tcp).write_all(bytes) };
        match &mut *lock(tls) {
            // Before the end of the handshake, rustls keeps the bytes, and a read sends them.
            Tls::Server(stream) => {
                let StreamOwned { conn, sock } = &mut **stream;
                conn.writer().write_all(bytes)?;
                while conn.wants_write() {
                    conn.write_tls(sock)?;
                }
            }
            Tls::Client(stream, _) => {
                while !bytes.is_empty() {
                    match stream.write(bytes).map_err(io::Error::other)? {
                        0 => return Err(ErrorKind::WriteZero.into()),
                        count => bytes = &bytes[count..],
                    }
                }
            }
        }
        Ok(())
    }

    pub(super) fn shut_down(&self, how: Shutdown) {
        // The other side may have closed it already.
        let _ = self.tcp.shutdown(how);
    }
}
