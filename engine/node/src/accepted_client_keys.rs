//! The clients' keys that this node accepts, and why it refuses a logon.

use crate::events::event;
use gavel_api::Refusals;
use gavel_config::Port;
use gavel_contract::SessionKey;
use gavel_io::thread_wakeup::Unparker;
use gavel_pipeline::{LogonFault, Plaintext, RefusedLogon};
use gavel_types::{Feature, Term};
use gavel_venue::VenueState;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::mpsc::{Sender, channel};
use std::time::{Duration, Instant};

/// Longest wait for the gateway to learn of withdrawn keys. A gateway that is blocked longer, for
/// example by a full disk, reads no orders meanwhile.
const WITHDRAW_WITHIN: Duration = Duration::from_secs(1);

/// Who may open a session at this node.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Admitted {
    /// Clients must sign with a key.
    pub(crate) is_required: bool,
    /// The keys have every change from before this term.
    pub(crate) term: Term,
    /// The valid keys, by public key.
    pub(crate) keys: BTreeMap<[u8; 32], SessionKey>,
    /// The ids of the valid keys that need TLS from another host. `plaintext` sums the others up.
    pub(crate) tls_only: BTreeSet<u64>,
    pub(crate) plaintext: Plaintext,
    /// The name of every key, even a revoked one, by id. `by_public_key` gives each key's id.
    pub(crate) names: BTreeMap<u64, String>,
    by_public_key: BTreeMap<[u8; 32], u64>,
}

impl Admitted {
    pub(crate) fn of(venue: &VenueState) -> Self {
        let mut admitted = Self { is_required: venue.requires_keys(), ..Self::default() };
        venue.keys.values().for_each(|key| admitted.add(&key.key, !key.is_revoked));
        let tls_only = venue.keys.values().filter(|key| key.needs_tls && !key.is_revoked);
        admitted.tls_only = tls_only.map(|it| it.key.identity.key_id).collect();
        if venue.rules.has(Feature::Tls) {
            let is_all = admitted.tls_only.len() == admitted.keys.len();
            admitted.plaintext = if is_all { Plaintext::NoKey } else { Plaintext::SomeKeys };
        }
        admitted
    }

    /// The names of the valid keys that may log on from another host without TLS.
    pub(crate) fn plaintext_keys(&self) -> Vec<String> {
        let ids = self.keys.values().map(|key| key.identity.key_id);
        let ids: BTreeSet<_> = ids.filter(|id| !self.tls_only.contains(id)).collect();
        ids.iter().map(|id| self.names[id].clone()).collect()
    }

    pub(crate) fn of_file(keys: &[SessionKey], is_required: bool) -> Self {
        let mut admitted = Self { is_required, ..Self::default() };
        keys.iter().for_each(|key| admitted.add(key, true));
        admitted
    }

    pub(crate) fn in_term(self, term: Term) -> Self {
        Self { term, ..self }
    }

    fn add(&mut self, key: &SessionKey, is_valid: bool) {
        self.names.insert(key.identity.key_id, key.name.clone());
        self.by_public_key.insert(key.public_key, key.identity.key_id);
        self.keys.extend(is_valid.then(|| (key.public_key, key.clone())));
    }

    /// A sentence that says why a logon was refused, and names the client's address and key.
    pub(crate) fn explain(&self, refused: &RefusedLogon) -> String {
        let (address, public_key, session, cause) = match refused {
            RefusedLogon::Claim { address, public_key, session, cause } => {
                (address, public_key, session, cause)
            }
            RefusedLogon::NoKey(address) if self.is_required => {
                return format!("a logon from {address} is refused: it has no key");
            }
            // The kernel names no owner of a socket that was closed while the node was starting.
            RefusedLogon::NoKey(address) if address.is_loopback() => {
                return format!(
                    "a logon from {address} is refused: either its program had stopped waiting, or \
                     it needs a key, as users other than root and the node's do. See `gavel venue \
                     key add` and gaveld --trusted-user"
                );
            }
            RefusedLogon::NoKey(address) => {
                let fix = Port::Orders.how_to_get_credentials();
                return format!("a logon from {address} is refused: other hosts need a key. {fix}");
            }
            RefusedLogon::UnwantedKey(address) => {
                return format!("a logon from {address} is refused: the venue takes no keys");
            }
            RefusedLogon::OldSchema(address, version) => {
                return format!(
                    "a logon from {address} is refused: its schema version {version} is too old. \
                     Generate the client's codec again from this release's gavel.xml"
                );
            }
            RefusedLogon::GaveWay(address) => {
                return format!(
                    "the order port is full, and {address} has the most connections without a \
                     session: its oldest is closed"
                );
            }
        };
        let valid = self.keys.get(public_key).map(|key| &key.identity.key_id);
        let known = valid.or_else(|| self.by_public_key.get(public_key));
        let digits = || gavel_text::hex(&public_key[..]);
        let key: String = known.map_or_else(digits, |id| format!("{id} ({:?})", self.names[id]));
        let why = match cause {
            LogonFault::UnknownKey if known.is_some() => "is revoked",
            LogonFault::UnknownKey => "is unknown",
            LogonFault::OtherSession => "may not open that session",
            LogonFault::BadSignature => "has not signed this connection's challenge",
            LogonFault::NeedsTls => {
                "needs TLS. Update the client, or run `gavel venue key change KEY --plaintext`"
            }
        };
        format!("session {session} from {address} is refused: key {key} {why}")
    }
}

/// Sends the accepted keys to the authenticator's thread. That thread confirms that they are in
/// force by dropping the `Sender<()>` that comes with them.
pub(crate) struct KeySender {
    pub(crate) keys: Sender<(Arc<Admitted>, Sender<()>)>,
    pub(crate) thread: Arc<Unparker>,
}

impl KeySender {
    /// Replaces the accepted keys. Waits until the gateway has been told to close the connections
    /// of withdrawn keys, for [`WITHDRAW_WITHIN`] at most.
    pub(crate) fn replace(&self, admitted: Arc<Admitted>) {
        // Errors are ignored: if the thread has exited, no session can be opened anyway.
        let (pending, done) = channel();
        let _ = self.keys.send((admitted, pending));
        self.thread.unpark();
        let _ = done.recv_timeout(WITHDRAW_WITHIN);
    }
}

/// Logs the event of a refused logon, unless there have been too many.
pub fn log_refusal(refusals: &mut Refusals, why: impl FnOnce() -> String) {
    if let Some(rest) = refusals.count(Instant::now()) {
        event!(LogonRefused, "{}{rest}", why());
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_manual_gives_each_role_of_a_key_the_rights_that_it_has() {
        let page = include_str!("../../../docs/reference/access.md");
        for name in ["read", "trade", "admin", "gateway"] {
            let (role, is_gateway) = gavel_config::parse_role(name).unwrap();
            let rights = [
                (true, "ask for books and its firm's orders"),
                (role.may_trade(), "enter, change and cancel orders for its firm's accounts"),
                (role.may_steer(), "change symbols, phases, bands, limits and kill switches"),
                (is_gateway, "open the FIX sessions, each with its own firm's rights"),
            ];
            let may: Vec<_> = rights.iter().filter(|it| it.0).map(|it| it.1).collect();
            let row = format!("| `{name}` | {} |", may.join("; "));
            assert!(page.contains(&row), "docs/reference/access.md lacks the row {row}");
        }
    }
}
