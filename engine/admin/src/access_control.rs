//! Authentication, roles, and the checks that keep other web sites out.
//!
//! Inputs -> outputs: request headers and a client certificate's name -> a [`User`] or a refusal.
//! Invariants: only root and the node's user are admins without credentials: on the Unix socket,
//! and without configured users at the port, if they address a loopback host (against DNS
//! rebinding). A request from another origin is never served (against CSRF).
//! Not here: reading token files (the node), verifying certificates (tls.rs).

use axum::http::HeaderMap;
use base64::Engine;
pub use gavel_api::is_loopback;
use gavel_api::tls::{ClientChain, ServerTls};
use gavel_api::{Problem, is_forwarded, sha256_hex};
use std::net::SocketAddr;

/// The code of the refusal of a *guest*: a caller on this host who has no rights of their own, and
/// no token. A guest gets the probes and the public routes.
pub(crate) const GUEST: &str = "not_the_nodes_user";

/// What a user may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Reads status, metrics, sessions and the audit trail, but no firm's fees or limits.
    Viewer,
    /// As Viewer, and runs the venue, the node and the cluster.
    Operator,
    /// As Viewer, and reads the trades, positions and limits of firms.
    Clearing,
    /// As Clearing, and uses kill switches, mass cancels, limits, disconnects and busts.
    Risk,
    /// As Clearing, and reads the password hashes of FIX sessions.
    Gateway,
    /// As Clearing, and moves money.
    Custodian,
    /// Everything.
    Admin,
}

impl Role {
    /// Every role.
    pub const ALL: [Self; 7] = [
        Self::Viewer,
        Self::Clearing,
        Self::Gateway,
        Self::Custodian,
        Self::Risk,
        Self::Operator,
        Self::Admin,
    ];

    /// The role with this name in the configuration.
    #[must_use]
    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|role| role.name() == name)
    }

    /// The role's name in the configuration.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Viewer => "viewer",
            Self::Operator => "operator",
            Self::Clearing => "clearing",
            Self::Risk => "risk",
            Self::Gateway => "gateway",
            Self::Custodian => "custodian",
            Self::Admin => "admin",
        }
    }
}

/// A user of the API.
#[derive(Clone, Debug)]
pub struct User {
    pub(crate) name: String,
    role: Role,
    /// The token's SHA-256. Comparing digests keeps the comparison's timing from leaking the token.
    token_digest: Option<String>,
}

impl User {
    /// A user with a token, or else with a client certificate whose common name is `name`.
    #[must_use]
    pub fn new(name: &str, role: Role, token: Option<&str>) -> Self {
        let token_digest = token.map(|token| sha256_hex(token.as_bytes()));
        Self { name: name.into(), role, token_digest }
    }

    pub(crate) fn is_viewer(&self) -> bool {
        self.role == Role::Viewer
    }

    pub(crate) fn require(&self, needed: Role) -> Result<(), Problem> {
        let is_included = matches!(
            (self.role, needed),
            (Role::Admin, _)
                | (_, Role::Viewer)
                | (Role::Risk | Role::Gateway | Role::Custodian, Role::Clearing)
        );
        if self.role == needed || is_included {
            return Ok(());
        }
        let name = &self.name;
        let role = self.role.name();
        let needed = needed.name();
        let other = if needed == Role::Admin.name() { "" } else { " or admin" };
        let detail = format!("User {name:?} has the role {role}; this needs {needed}{other}.");
        Err(Problem::new(403, "forbidden", detail))
    }
}

/// The other end of a connection.
#[derive(Clone, Debug, Default)]
pub(crate) struct Remote {
    /// `None` on the Unix socket.
    pub(crate) address: Option<SocketAddr>,
    pub(crate) chain: ClientChain,
    /// The id of the user of this host who has made the connection, if that is known.
    pub(crate) local_user: Option<u32>,
}

impl std::fmt::Display for Remote {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.address {
            Some(address) => address.fmt(f),
            None => f.write_str(gavel_api::SOCKET_FILE),
        }
    }
}

/// The access rules of a node.
#[derive(Debug, Default)]
pub struct Access {
    /// Those of `admin.users`. If there is one, every caller at the port needs credentials.
    pub users: Vec<User>,
    /// Those of `--token-dir`. They take no right from `local_admins`.
    pub token_dir_users: Vec<User>,
    /// The ids of the users of this host who are admins without credentials.
    pub local_admins: Vec<u32>,
    /// Health probes give their bare status without credentials.
    pub open_probes: bool,
    /// `None` for plain HTTP.
    pub tls: Option<ServerTls>,
}

impl Access {
    pub(crate) fn authenticate(
        &self,
        headers: &HeaderMap,
        remote: &Remote,
    ) -> Result<User, Problem> {
        let digest = token(headers).map(|token| sha256_hex(token.as_bytes()));
        let has_users = !self.users.is_empty() || !self.token_dir_users.is_empty();
        let goes_by_host = self.users.is_empty() || remote.address.is_none();
        if goes_by_host && !(has_users && digest.is_some()) {
            return self.authenticate_by_host(headers, remote);
        }
        let tls = self.tls.as_ref().filter(|_| digest.is_none());
        let certified = tls.filter(|_| !remote.chain.is_empty());
        let certified = certified.map(|tls| tls.client_name(&remote.chain));
        let name = certified.as_ref().and_then(|it| it.as_ref().ok());
        self.user(digest.as_ref(), name).cloned().ok_or_else(|| {
            let cause = match certified {
                Some(Ok(name)) => format!("No user logs on with the certificate of {name:?}. "),
                Some(Err(why)) => format!("The client certificate is refused: {why}. "),
                None if digest.is_some() => "No user has this token. ".into(),
                None => String::new(),
            };
            let detail = format!(
                "{cause}Send a user's token (Authorization: Bearer, or gavel --token-file) or \
                 client certificate. In a browser the token is the password. On the node's host, \
                 root can give --admin the data directory instead."
            );
            Problem::new(401, "unauthenticated", detail)
        })
    }

    /// Decides by the user of this host who has made the connection.
    fn authenticate_by_host(&self, headers: &HeaderMap, remote: &Remote) -> Result<User, Problem> {
        // A browser always sends Host; HTTP/1.0 health checks do not.
        let names_loopback = header(headers, "host").is_none_or(is_loopback);
        if remote.address.is_some_and(|it| !names_loopback || !it.ip().to_canonical().is_loopback())
        {
            let detail = "Without admin.users the node must be addressed as localhost or by a \
                          loopback address.";
            return Err(Problem::new(403, "foreign_host", detail));
        }
        let cause = match remote.local_user {
            _ if is_forwarded(headers) => "a proxy has forwarded the request".into(),
            Some(id) if self.local_admins.contains(&id) => {
                return Ok(User::new("local", Role::Admin, None));
            }
            Some(id) => format!("the caller has the user id {id}"),
            None => "the caller's user is unknown, or the caller has stopped waiting".into(),
        };
        let detail = format!(
            "Only root and the node's user may do this without a token, and {cause}. Run it with \
             sudo, or send a token (gavel --token-file) of admin.users or gaveld --token-dir."
        );
        Err(Problem::new(403, GUEST, detail))
    }

    /// Finds the user with this token digest or, without a token, the user named by the client
    /// certificate.
    fn user(&self, digest: Option<&String>, certified: Option<&String>) -> Option<&User> {
        self.users.iter().chain(&self.token_dir_users).find(|user| {
            user.token_digest.as_ref() == digest
                && (digest.is_some() || certified == Some(&user.name))
        })
    }
}

/// Refuses cross-origin browser requests. Following a link to the node is still allowed.
pub(crate) fn check_origin(headers: &HeaderMap, is_get: bool) -> Result<(), Problem> {
    let is_own_origin = header(headers, "origin").is_none_or(|origin| {
        origin.split_once("://").is_some_and(|(_, host)| Some(host) == header(headers, "host"))
    });
    let is_own_site =
        matches!(header(headers, "sec-fetch-site"), None | Some("same-origin" | "none"));
    let is_link = is_get && header(headers, "sec-fetch-dest") == Some("document");
    if is_own_origin && (is_own_site || is_link) {
        return Ok(());
    }
    Err(Problem::new(403, "foreign_origin", "Pages of another origin may not use this API."))
}

/// A header's value; one that is not ASCII reads as empty, not as absent.
fn header<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name).map(|value| value.to_str().unwrap_or_default())
}

fn token(headers: &HeaderMap) -> Option<String> {
    let (scheme, value) = header(headers, "authorization")?.split_once(' ')?;
    match scheme.to_ascii_lowercase().as_str() {
        "bearer" => Some(value.trim().into()),
        "basic" => {
            let pair = base64::engine::general_purpose::STANDARD.decode(value.trim()).ok()?;
            Some(str::from_utf8(&pair).ok()?.split_once(':')?.1.into())
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn local(local_user: Option<u32>) -> Remote {
        Remote { address: "127.0.0.1:1".parse().ok(), local_user, ..Remote::default() }
    }

    #[test]
    fn a_token_folder_adds_users_and_only_configured_users_end_the_rights_of_root() {
        let token_dir_users = vec![User::new("viewer", Role::Viewer, Some("secret"))];
        let mut access = Access { token_dir_users, local_admins: vec![0], ..Access::default() };
        let who = |access: &Access, id, token: Option<&str>| {
            let header = token.map(|it| format!("Bearer {it}").parse().unwrap());
            let headers = header.map(|it| (axum::http::header::AUTHORIZATION, it));
            let user = access.authenticate(&headers.into_iter().collect(), &local(id));
            user.map_or_else(|problem| problem.code.to_string(), |user| user.name)
        };
        assert_eq!(who(&access, Some(0), None), "local");
        assert_eq!(who(&access, Some(0), Some("secret")), "viewer");
        assert_eq!(who(&access, Some(0), Some("wrong")), "unauthenticated");
        assert_eq!(who(&access, Some(7), None), GUEST);
        assert_eq!(who(&access, None, None), GUEST);
        assert_eq!(who(&access, Some(7), Some("secret")), "viewer");
        assert_eq!(who(&access, Some(7), Some("wrong")), "unauthenticated");
        access.users.push(User::new("ops", Role::Admin, Some("other")));
        assert_eq!(who(&access, Some(0), None), "unauthenticated");
        assert_eq!(who(&access, Some(7), Some("secret")), "viewer");
    }

    #[test]
    fn without_users_a_remote_caller_is_refused_whatever_host_it_names() {
        let mut headers = HeaderMap::new();
        headers.insert("host", "localhost:8080".parse().unwrap());
        let from = |address: &str| {
            let remote = Remote { address: address.parse().ok(), ..local(Some(0)) };
            let access = Access { local_admins: vec![0], ..Access::default() };
            access.authenticate(&headers, &remote).is_ok()
        };
        assert!(from("127.0.0.1:1") && from("[::1]:1"));
        assert!(!from("192.0.2.1:1"));
    }

    #[test]
    fn a_certificate_does_not_stand_in_for_a_users_token() {
        let users = vec![User::new("ops", Role::Admin, Some("secret"))];
        let access = Access { users, ..Access::default() };
        assert!(access.user(None, Some(&"ops".into())).is_none());
    }
}
