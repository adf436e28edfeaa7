//! TLS 1.3 for the server and the client, from PEM text.
//!
//! Not here: reading files, and which certificate belongs to which user (access.rs).

use std::sync::Arc;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::rustls::crypto::{CryptoProvider, ring};
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{
    CertificateDer, CertificateRevocationListDer, PrivateKeyDer, UnixTime,
};
use tokio_rustls::rustls::server::WebPkiClientVerifier;
use tokio_rustls::rustls::server::danger::ClientCertVerifier;
use tokio_rustls::rustls::{ClientConfig, RootCertStore, ServerConfig};
use x509_cert::Certificate;
use x509_cert::der::Decode;

pub use tokio_rustls::TlsConnector as Connector;

/// A certificate chain and its private key.
pub struct Identity {
    /// The certificate chain in PEM, leaf certificate first.
    pub chain_pem: String,
    /// The unencrypted private key in PEM.
    pub key_pem: String,
}

/// The server's TLS configuration.
#[derive(Debug)]
pub struct ServerTls {
    pub(crate) config: Arc<ServerConfig>,
    verifier: Arc<dyn ClientCertVerifier>,
    /// When the certificate expires (Unix seconds).
    pub expiry_time: Option<f64>,
}

impl ServerTls {
    /// With `client_ca_pem`, clients may present a certificate issued by that authority,
    /// unless a revocation list in the same text names it.
    ///
    /// # Errors
    /// If a text does not hold what it should, or key and certificate do not match.
    pub fn new(identity: &Identity, client_ca_pem: Option<&str>) -> Result<Self, String> {
        let verifier = match client_ca_pem {
            None => WebPkiClientVerifier::no_client_auth(),
            // A client certificate is optional, because users with tokens have none.
            Some(pem) => {
                WebPkiClientVerifier::builder_with_provider(roots(pem)?.into(), provider())
                    .with_crls(revocation_lists(pem)?)
                    .allow_unknown_revocation_status()
                    .allow_unauthenticated()
                    .build()
                    .map_err(|error| format!("the CA file cannot be used: {error}"))?
            }
        };
        let chain = certificates(&identity.chain_pem, "certificate")?;
        let expiry_time = Certificate::from_der(&chain[0]).ok().map(|certificate| {
            certificate.tbs_certificate().validity().not_after.to_unix_duration().as_secs_f64()
        });
        let config = ServerConfig::builder_with_provider(provider())
            .with_safe_default_protocol_versions()
            .expect("ring supports TLS 1.3")
            .with_client_cert_verifier(Arc::clone(&verifier))
            .with_single_cert(chain, private_key(&identity.key_pem)?)
            .map_err(unusable)?;
        Ok(Self { config: Arc::new(config), verifier, expiry_time })
    }

    /// Accepts connections, and offers these application protocols (ALPN).
    #[must_use]
    pub fn acceptor(&self, protocols: &[&str]) -> tokio_rustls::TlsAcceptor {
        let mut config = ServerConfig::clone(&self.config);
        config.alpn_protocols = protocols.iter().map(|name| name.as_bytes().into()).collect();
        Arc::new(config).into()
    }

    /// The common name of a client's certificate, if it is valid now under this authority.
    #[must_use]
    pub fn client_name(&self, chain: &[CertificateDer<'_>]) -> Option<String> {
        let (own, issuers) = chain.split_first().filter(|_| self.verifier.offer_client_auth())?;
        self.verifier.verify_client_cert(own, issuers, UnixTime::now()).ok()?;
        subject_name(own)
    }
}

/// A TLS client configuration that trusts the authorities in `ca_pem`.
///
/// # Errors
/// As [`ServerTls::new`].
pub fn client(ca_pem: &str, identity: Option<&Identity>) -> Result<ClientConfig, String> {
    let builder = ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .expect("ring supports TLS 1.3")
        .with_root_certificates(roots(ca_pem)?);
    let Some(identity) = identity else { return Ok(builder.with_no_client_auth()) };
    let chain = certificates(&identity.chain_pem, "certificate")?;
    builder.with_client_auth_cert(chain, private_key(&identity.key_pem)?).map_err(unusable)
}

/// The common name (CN) of the subject.
fn subject_name(certificate: &CertificateDer<'_>) -> Option<String> {
    let certificate = Certificate::from_der(certificate).ok()?;
    Some(certificate.tbs_certificate().subject().common_name().ok()??.value().into_owned())
}

#[allow(
    deprecated,
    reason = "ring has no post-quantum key exchange; aws-lc takes minutes to build"
)]
fn provider() -> Arc<CryptoProvider> {
    ring::default_provider().into()
}

fn unusable(error: tokio_rustls::rustls::Error) -> String {
    format!("the certificate (X.509 version 3) and its key cannot be used together: {error}")
}

fn certificates(pem: &str, file: &str) -> Result<Vec<CertificateDer<'static>>, String> {
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem.as_bytes()).collect();
    let found = found.ok().filter(|found| !found.is_empty());
    found.ok_or_else(|| format!("the {file} file holds no certificate in PEM format"))
}

fn revocation_lists(pem: &str) -> Result<Vec<CertificateRevocationListDer<'static>>, String> {
    let found: Result<_, _> =
        CertificateRevocationListDer::pem_slice_iter(pem.as_bytes()).collect();
    found.map_err(|error| format!("the CA file holds a damaged revocation list: {error}"))
}

fn private_key(pem: &str) -> Result<PrivateKeyDer<'static>, String> {
    PrivateKeyDer::from_pem_slice(pem.as_bytes())
        .map_err(|_| "the key file holds no unencrypted private key in PEM format".into())
}

fn roots(pem: &str) -> Result<RootCertStore, String> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(certificates(pem, "CA")?);
    Ok(roots)
}

/// A connection, with or without TLS.
pub(crate) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}
