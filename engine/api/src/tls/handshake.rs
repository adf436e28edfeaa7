//! One connection's handshake, which takes any client certificate and notes whether the client has
//! proved that it has the certificate's key.
//!
//! Invariants: TLS sessions are never resumed, so a client proves its key on every connection.

use super::provider;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use tokio_rustls::rustls::client::danger::HandshakeSignatureValid;
use tokio_rustls::rustls::crypto::{
    WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature,
};
use tokio_rustls::rustls::pki_types::{CertificateDer, UnixTime};
use tokio_rustls::rustls::server::NoServerSessionStorage;
use tokio_rustls::rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use tokio_rustls::rustls::sign::SingleCertAndKey;
use tokio_rustls::rustls::{
    CommonState, DigitallySignedStruct, DistinguishedName, Error, ServerConfig, SignatureScheme,
    SupportedProtocolVersion,
};

/// The certificates that a client has presented, its own first. They mean nothing until
/// [`super::ServerTls::client_name`] has judged them.
#[derive(Clone, Debug, Default)]
pub struct ClientChain {
    pub(super) certificates: Vec<CertificateDer<'static>>,
    pub(super) is_proven: bool,
}

impl ClientChain {
    /// True if the client has presented no certificate.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.certificates.is_empty()
    }
}

/// The server's side of one connection.
#[derive(Debug)]
pub struct Handshake {
    /// The TLS configuration, which serves this connection only.
    pub config: Arc<ServerConfig>,
    witness: Arc<Witness>,
}

impl Handshake {
    /// Without `authorities`, the client is not asked for a certificate.
    pub(super) fn new(
        identity: Arc<SingleCertAndKey>,
        authorities: Option<Vec<DistinguishedName>>,
        versions: &[&'static SupportedProtocolVersion],
        protocols: &[&str],
    ) -> Self {
        let provider = provider();
        let algorithms = provider.signature_verification_algorithms;
        let witness = Arc::new(Witness { authorities, algorithms, is_proven: false.into() });
        let mut config = ServerConfig::builder_with_provider(provider)
            .with_protocol_versions(versions)
            .expect("ring supports TLS 1.2 and 1.3")
            .with_client_cert_verifier(Arc::clone(&witness) as _)
            .with_cert_resolver(identity);
        config.alpn_protocols = protocols.iter().map(|name| name.as_bytes().into()).collect();
        config.session_storage = Arc::new(NoServerSessionStorage {});
        config.send_tls13_tickets = 0;
        Self { config: config.into(), witness }
    }

    /// An acceptor that performs this handshake on a tokio stream.
    #[must_use]
    pub fn acceptor(&self) -> tokio_rustls::TlsAcceptor {
        Arc::clone(&self.config).into()
    }

    /// What the client of this handshake's connection has presented.
    #[must_use]
    pub fn chain(&self, connection: &CommonState) -> ClientChain {
        let certificates = connection.peer_certificates().unwrap_or_default().to_vec();
        ClientChain { certificates, is_proven: self.witness.is_proven.load(SeqCst) }
    }
}

#[derive(Debug)]
struct Witness {
    authorities: Option<Vec<DistinguishedName>>,
    algorithms: WebPkiSupportedAlgorithms,
    is_proven: AtomicBool,
}

impl ClientCertVerifier for Witness {
    fn offer_client_auth(&self) -> bool {
        self.authorities.is_some()
    }

    fn client_auth_mandatory(&self) -> bool {
        false
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.authorities.as_deref().unwrap_or_default()
    }

    fn verify_client_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let verified = verify_tls12_signature(message, certificate, signature, &self.algorithms);
        self.is_proven.store(verified.is_ok(), SeqCst);
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let verified = verify_tls13_signature(message, certificate, signature, &self.algorithms);
        self.is_proven.store(verified.is_ok(), SeqCst);
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
