//! Why a client's handshake has failed, and what to do, in an operator's words.

use std::io;
use tokio_rustls::rustls::{AlertDescription as Alert, Error, InvalidMessage, PeerIncompatible};

/// The cause of a failed handshake, and its remedy. `tls12_key` is the key of the server's
/// configuration that allows TLS 1.2, if it has one.
#[must_use]
pub fn explain(error: &Error, tls12_key: Option<&str>) -> String {
    use PeerIncompatible::{
        NoCipherSuitesInCommon, NoKxGroupsInCommon, NoSignatureSchemesInCommon,
        SignatureAlgorithmsExtensionRequired, SupportedVersionsExtensionRequired, Tls12NotOffered,
        Tls12NotOfferedOrEnabled,
    };
    let version = |offered: &str| {
        let other = tls12_key.map(|key| format!(", or to TLS 1.2 with {key} = true here"));
        let other = other.unwrap_or_default();
        format!("the client offers TLS {offered} or older: set it to TLS 1.3{other}")
    };
    let text = match error {
        Error::PeerIncompatible(SupportedVersionsExtensionRequired | Tls12NotOfferedOrEnabled) => {
            return version("1.2");
        }
        // The extension with the signature algorithms came with TLS 1.2.
        Error::PeerIncompatible(Tls12NotOffered | SignatureAlgorithmsExtensionRequired) => {
            return version("1.1");
        }
        Error::PeerIncompatible(NoCipherSuitesInCommon | NoKxGroupsInCommon) => {
            "the client offers no usable cipher suite: enable ECDHE (X25519, P-256 or P-384) with \
             AES-GCM or ChaCha20 in it, for the kind of key that tls_cert has"
        }
        Error::PeerIncompatible(NoSignatureSchemesInCommon) => {
            "the client cannot verify the key of tls_cert: issue tls_cert for an RSA or P-256 key"
        }
        Error::InvalidMessage(InvalidMessage::InvalidContentType) => {
            "the client does not speak TLS: switch TLS on in it"
        }
        Error::AlertReceived(Alert::CertificateExpired) => {
            "the client says that tls_cert has expired: renew it, or correct the client's clock"
        }
        Error::AlertReceived(Alert::UnknownCA | Alert::DecryptError) => {
            "the client does not trust the issuer of tls_cert: give it the authority's \
             certificate, and append any intermediate authority to tls_cert"
        }
        Error::AlertReceived(
            Alert::BadCertificate | Alert::CertificateUnknown | Alert::UnsupportedCertificate,
        ) => {
            "the client does not accept tls_cert: check that it trusts the issuer, and that the \
             certificate is valid today for a server at the address that the client connects to"
        }
        other => return other.to_string(),
    };
    text.into()
}

/// As [`explain`], for a server without TLS 1.2. `None` if the connection has merely ended.
#[must_use]
pub fn explain_io(error: &io::Error) -> Option<String> {
    Some(explain(error.get_ref()?.downcast_ref()?, None))
}
