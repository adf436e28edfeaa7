//! The venue's certificate and key. Clients know it by its fingerprint, so it needs no authority,
//! and its names and dates mean nothing.

use gavel_types::VenueFingerprint;
use ring::digest::{SHA256, digest};
use rustls::ServerConfig;
use rustls::crypto::CryptoProvider;
use rustls::crypto::ring::cipher_suite::TLS13_AES_128_GCM_SHA256;
use rustls::crypto::ring::kx_group::X25519;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::NoServerSessionStorage;
use std::sync::Arc;
use zeroize::Zeroizing;

pub struct Identity {
    pem: Zeroizing<String>,
    fingerprint: VenueFingerprint,
    pub(crate) config: ServerConfig,
}

impl std::fmt::Debug for Identity {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Identity({})", self.fingerprint)
    }
}

impl Identity {
    /// A new Ed25519 key, in a self-signed certificate that does not expire.
    ///
    /// # Errors
    /// If the system gives no randomness.
    pub fn generate() -> Result<Self, String> {
        let generate = || -> Result<_, rcgen::Error> {
            let key = rcgen::KeyPair::generate_for(&rcgen::PKCS_ED25519)?;
            let mut fields = rcgen::CertificateParams::default();
            // All certificates then have one length, on which the simulator's seeds depend.
            fields.serial_number = Some(1.into());
            fields.distinguished_name.push(rcgen::DnType::CommonName, "Gavel venue");
            Ok(Zeroizing::new(fields.self_signed(&key)?.pem() + &key.serialize_pem()))
        };
        Self::from_pem(&generate().map_err(|why| why.to_string())?)
    }

    /// Reads a certificate and its private key from one text.
    ///
    /// # Errors
    /// If one of them is missing or unusable, or they do not belong together.
    pub fn from_pem(pem: &str) -> Result<Self, String> {
        let certificate = CertificateDer::from_pem_slice(pem.as_bytes())
            .map_err(|_| "it holds no whole certificate in PEM format")?;
        let key = PrivateKeyDer::from_pem_slice(pem.as_bytes())
            .map_err(|_| "it holds no whole, unencrypted private key in PEM format")?;
        let hash = digest(&SHA256, &certificate).as_ref().try_into();
        let fingerprint = VenueFingerprint(hash.expect("SHA-256 has 32 bytes"));
        let mut config = ServerConfig::builder_with_provider(provider())
            .with_protocol_versions(&[&rustls::version::TLS13])
            .and_then(|it| it.with_no_client_auth().with_single_cert(vec![certificate], key))
            .map_err(|why| format!("its certificate and key cannot be used: {why}"))?;
        // Without tickets, the first record of each half has the number 0.
        config.send_tls13_tickets = 0;
        config.session_storage = Arc::new(NoServerSessionStorage {});
        Ok(Self { pem: Zeroizing::new(pem.into()), fingerprint, config })
    }

    /// The certificate and the private key.
    #[must_use]
    pub fn pem(&self) -> &str {
        &self.pem
    }

    #[must_use]
    pub fn fingerprint(&self) -> VenueFingerprint {
        self.fingerprint
    }
}

#[allow(
    deprecated,
    reason = "ring has no post-quantum key exchange; aws-lc takes minutes to build"
)]
pub(crate) fn provider() -> Arc<CryptoProvider> {
    let cipher_suites = vec![TLS13_AES_128_GCM_SHA256];
    // Whatever the order here, rustls would ask for P-384 from each client that knows it. That
    // costs a further round trip and milliseconds of CPU time.
    let kx_groups = vec![X25519];
    Arc::new(CryptoProvider {
        cipher_suites,
        kx_groups,
        ..rustls::crypto::ring::default_provider()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_identity_is_read_back_and_a_damaged_one_is_refused_with_the_cause() {
        let [own, other] = [(); 2].map(|()| Identity::generate().unwrap());
        assert_ne!(own.fingerprint(), other.fingerprint());
        let saved = own.pem().replace('\n', "\r\n");
        assert_eq!(Identity::from_pem(&saved).unwrap().fingerprint(), own.fingerprint());
        let halves = |it: &Identity| {
            let (certificate, key) = it.pem().split_at(it.pem().rfind("-----BEGIN").unwrap());
            (certificate.to_owned(), key.to_owned())
        };
        let (certificate, key) = halves(&own);
        let mismatched = certificate.clone() + &halves(&other).1;
        for (pem, cause) in [(key, "certificate"), (certificate, "key"), (mismatched, "be used")] {
            assert!(Identity::from_pem(&pem).unwrap_err().contains(cause), "{cause}");
        }
    }
}
