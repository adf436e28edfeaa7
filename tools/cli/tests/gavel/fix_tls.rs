//! Tests the versions of TLS at a FIX gateway, and its words for what it refuses.

use crate::fix::{PASSWORD, certify, guarded};
use crate::fix_firm::Firm;
use crate::gavel;
use crate::venue::{Venue, wait};
use std::fs;
use std::process::Command;
use std::sync::Arc;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::sign::{CertifiedKey, SingleCertAndKey};
use tokio_rustls::rustls::{ClientConfig, RootCertStore, version};

/// A firm that has only TLS 1.2, presents b.pem, and signs with the file `key`.
fn older_firm(venue: &Venue, name: &'static str, key: &str) -> Firm {
    let certificate = |file| CertificateDer::from_pem_file(venue.path(file)).unwrap();
    let mut roots = RootCertStore::empty();
    roots.add(certificate("ca.pem")).unwrap();
    let usual = gavel_api::tls::client(&fs::read_to_string(venue.path("ca.pem")).unwrap(), None);
    let builder = ClientConfig::builder_with_provider(Arc::clone(usual.unwrap().crypto_provider()));
    let builder = builder.with_protocol_versions(&[&version::TLS12]).unwrap();
    let key = PrivateKeyDer::from_pem_file(venue.path(key)).unwrap();
    let key = builder.crypto_provider().key_provider.load_private_key(key).unwrap();
    let own = Arc::new(SingleCertAndKey::from(CertifiedKey::new(vec![certificate("b.pem")], key)));
    let mut firm = Firm::new(name);
    firm.tls = Some(builder.with_root_certificates(roots).with_client_cert_resolver(own).into());
    firm
}

fn openssl(venue: &Venue, line: &str) -> bool {
    let ended = Command::new("openssl").current_dir(venue.path("")).args(line.split(' ')).output();
    ended.unwrap().status.success()
}

#[test]
fn firms_with_tls_1_2_trade_once_it_is_allowed_and_each_refusal_names_its_cure() {
    let venue = Venue::new();
    let _ = ["ca", "gateway", "b"].map(|name| certify(&venue, name));
    let (_cluster, gateways) = guarded(&venue);
    let at = gateways.0[0].fix;
    let process = gateways.0[0].process().to_string();
    let read = |file| fs::read_to_string(venue.path(file)).unwrap();
    let is_said = |text| wait(text, || read("nodes/gateway-1.log").contains(text));
    let [mut a, mut b] = ["A", "B"].map(|name| older_firm(&venue, name, "b.key"));
    assert!(a.try_log_on(at, PASSWORD).is_none());
    is_said("TLS 1.2 with allow_tls12 = true");

    fs::write(venue.path("fix.toml"), read("fix.toml") + "\nallow_tls12 = true").unwrap();
    let reloaded = gavel(&venue.path(""), &["fix", "reload", &process]);
    assert!(reloaded.status.success() && !format!("{reloaded:?}").contains("restart"));
    older_firm(&venue, "B", "gateway.key").try_log_on(at, "141=Y|").unwrap().has("35=5");
    is_said("has not proved its key");
    a.log_on(at, PASSWORD);
    b.log_on(at, "");
    a.order("11=1|1=HOUSE|54=1|38=1|44=10");
    b.order("11=1|54=2|38=1|44=10");
    for firm in [&mut a, &mut b] {
        firm.next().has("150=0");
        firm.next().has("150=F");
    }

    for (flags, said) in [
        ("-tls1_1 -cipher DEFAULT@SECLEVEL=0", "offers TLS 1.1 or older"),
        ("-tls1_2 -cipher AES128-SHA", "enable ECDHE"),
        ("-verify_return_error", "give it the authority's certificate"),
    ] {
        assert!(!openssl(&venue, &format!("s_client -connect {at} {flags}")));
        is_said(said);
    }
    assert!(Firm::new("A").try_log_on(at, PASSWORD).is_none());
    is_said("switch TLS on");
}

#[test]
fn an_unusable_tls_key_is_refused_with_its_cure_at_a_check_and_a_reload() {
    let venue = Venue::new();
    let _ = ["ca", "gateway"].map(|name| certify(&venue, name));
    let (_cluster, gateways) = guarded(&venue);
    let process = gateways.0[0].process().to_string();
    for (line, said) in [
        ("pkey -in ca.key -aes128 -passout pass:secret", "decrypt it"),
        ("pkey -in ca.key -aes128 -passout pass:secret -traditional", "decrypt it"),
        ("pkey -in ca.key", "name the key that this one was issued for"),
        ("genpkey -algorithm RSA -pkeyopt rsa_keygen_bits:1024", "tls_key is unusable"),
    ] {
        assert!(openssl(&venue, &format!("{line} -out gateway.key")));
        let check = ["fix", "serve", "--config", "fix.toml", "--check"];
        for words in [&check[..], &["fix", "reload", &process]] {
            let ended = gavel(&venue.path(""), words);
            let text = String::from_utf8_lossy(&ended.stderr);
            assert!(!ended.status.success() && text.contains(said), "{line}: {text}");
        }
    }
}
