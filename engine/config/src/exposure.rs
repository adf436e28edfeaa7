//! The one rule for all ports: beyond loopback a port needs credentials and TLS, unless the
//! operator has explicitly chosen otherwise. Only the public feed, its servers and the probes are
//! exempt, and the peers' port always has the cluster key.
//!
//! Not here: refusing. A port whose credentials are files refuses to start. The order port, whose
//! keys are in the log, refuses the clients of other hosts.

use std::net::SocketAddr;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Port {
    Orders,
    Admin,
    Directory,
    Fix,
}

/// What protects a port, and what the operator has waived.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Guards {
    pub has_credentials: bool,
    pub has_tls: bool,
    /// The operator lets every host in, with or without TLS.
    pub is_open: bool,
    pub allows_plaintext: bool,
}

/// Who can use a port.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exposure {
    Loopback,
    Guarded,
    /// Every host. The status must keep showing this.
    Open,
    /// The port must serve no other host. It `lacks` something, and `fix` says how to get it.
    Refused {
        lacks: &'static str,
        fix: &'static str,
    },
}

impl Port {
    #[must_use]
    pub fn exposure(self, address: SocketAddr, guards: Guards) -> Exposure {
        if address.ip().to_canonical().is_loopback() {
            Exposure::Loopback
        } else if !guards.has_credentials && guards.is_open {
            Exposure::Open
        } else if !guards.has_credentials {
            Exposure::Refused { lacks: "credentials", fix: self.how_to_get_credentials() }
        } else if !guards.has_tls && !guards.allows_plaintext {
            Exposure::Refused { lacks: "TLS", fix: self.how_to_get_tls() }
        } else {
            Exposure::Guarded
        }
    }

    #[must_use]
    pub fn how_to_get_credentials(self) -> &'static str {
        match self {
            Self::Orders => {
                "Make a key with `gaveld --make-key FILE`, and add it with `gavel venue key add`. \
                 To let every host in, set orders.open = true"
            }
            Self::Admin => {
                "Set admin.users, with a token from `openssl rand -hex 32` for each, and \
                 admin.tls_cert and admin.tls_key; or listen on 127.0.0.1"
            }
            Self::Directory => {
                "Set directory_server.users, with a password from `openssl rand -hex 32` for each, \
                 and its tls_cert and tls_key. To let every host in, set orders.open = true"
            }
            Self::Fix => "Listen on 127.0.0.1, or add the sessions with `gavel fix add`",
        }
    }

    fn how_to_get_tls(self) -> &'static str {
        match self {
            Self::Orders => {
                "The node makes or fetches the venue's identity once all members answer"
            }
            Self::Admin => "Set admin.tls_cert and admin.tls_key, or listen on 127.0.0.1",
            Self::Directory => {
                "Set directory_server.tls_cert and tls_key, or allow_plaintext = true on a private \
                 network"
            }
            Self::Fix => "Set tls_cert and tls_key, or allow_plaintext = true on a private line",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn beyond_loopback_every_port_needs_credentials_and_tls_unless_they_are_waived() {
        let keyed = Guards { has_credentials: true, ..Guards::default() };
        for port in [Port::Orders, Port::Admin, Port::Directory, Port::Fix] {
            let at = |address: &str, guards| port.exposure(address.parse().unwrap(), guards);
            for local in ["127.0.0.2:1", "[::1]:1", "[::ffff:127.0.0.1]:1"] {
                assert_eq!(at(local, Guards::default()), Exposure::Loopback);
            }
            for address in ["0.0.0.0:1", "[::]:1", "192.0.2.1:1"] {
                let lacks = |guards| match at(address, guards) {
                    Exposure::Refused { lacks, .. } => lacks,
                    other => panic!("{other:?}"),
                };
                assert_eq!(lacks(Guards { has_tls: true, ..Guards::default() }), "credentials");
                assert_eq!(lacks(Guards { is_open: true, ..keyed }), "TLS");
                assert_eq!(at(address, Guards { has_tls: true, ..keyed }), Exposure::Guarded);
                assert_eq!(
                    at(address, Guards { is_open: true, ..Guards::default() }),
                    Exposure::Open
                );
            }
        }
    }
}
