//! The authenticator: verifies clients' signatures.
//!
//! Terms: a *claim* is a client's identity with its signature.
//! Inputs -> outputs: `gateway_to_authenticator` -> `authenticator_to_gateway`.
//! Invariants: every request is answered. A claim is accepted only if a configured key signed this
//! connection's challenge, for this session and message, and may open this session. From another
//! host it must come inside TLS, unless its key may use plain text. If a key loses one of those
//! rights, the gateway is told before any other answer is sent.
//! Limits: [`CLAIMS_PER_CYCLE`]; the rings.
//! Not here: cryptography (the `Verifier` port); what a key may do in a session (the machine).
//!
//! Verifying a signature takes longer than matching a hundred orders, so this runs on a
//! housekeeping thread. A challenge is derived from the connection and a
//! per-process secret.

use crate::connection_events::{FromAuthenticator, Plaintext, ToAuthenticator};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::net::IpAddr;
use gavel_contract::{Agent, Now, Origin, Protocol, SessionKey, Verifier};
use gavel_link::{Reader, Writer};
use gavel_types::{ConnId, FirmId, Identity, SessionUuid, Term};
use gavel_wire::acceptor::Claim;
use gavel_wire::credentials::{Signed, bound_to, signed_bytes};

/// Most requests answered in one duty cycle.
pub const CLAIMS_PER_CYCLE: usize = 16;

/// The authenticator's rings.
#[derive(Debug)]
pub struct AuthenticatorLinks {
    /// From the gateway.
    pub questions: Reader<ToAuthenticator>,
    /// To the gateway.
    pub answers: Writer<FromAuthenticator>,
}

/// Checks signed claims against the configured keys.
#[derive(Debug)]
pub struct Authenticator<V> {
    links: AuthenticatorLinks,
    /// Ascending by public key.
    keys: Vec<SessionKey>,
    /// The session ids to which keys are tied, each with the firm of such a key.
    reserved: BTreeSet<(SessionUuid, FirmId)>,
    /// The ids of the keys that may not log on from another host in plain text.
    tls_only: BTreeSet<u64>,
    verifier: V,
    /// The latest grant for each connection slot.
    grants: BTreeMap<u32, Grant>,
    /// Connections whose grant was revoked and that are not yet reported to the gateway.
    withdrawn: Vec<ConnId>,
    /// Whether keys are required, until the gateway is told.
    required: Option<bool>,
    /// Who may use plain text, until the gateway is told.
    plaintext: Option<Plaintext>,
    /// The term for which the keys are current, until the gateway is told.
    current: Option<Term>,
    /// The refusals of the last duty cycle.
    refused: Vec<RefusedLogon>,
}

/// A client that did not get a session, with its address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RefusedLogon {
    Claim {
        address: IpAddr,
        public_key: [u8; 32],
        session: SessionUuid,
        cause: LogonFault,
    },
    /// Its logon had no key, and needed one.
    NoKey(IpAddr),
    /// Its logon had a key, and the venue takes none.
    UnwantedKey(IpAddr),
    /// Its logon had this schema version, which is too old.
    OldSchema(IpAddr, u16),
    /// It had not logged on when the port was full, and gave way to another.
    GaveWay(IpAddr),
}

/// Why a claim was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogonFault {
    /// The key is not among those in force.
    UnknownKey,
    /// The key may not open this session.
    OtherSession,
    /// The signature is not the key's, or not for this connection's challenge and certificate.
    BadSignature,
    /// It came from another host in plain text, which the key may not use.
    NeedsTls,
}

#[derive(Clone, Copy, Debug)]
struct Grant {
    conn: ConnId,
    public_key: [u8; 32],
    session: SessionUuid,
    identity: Identity,
    /// The connection crosses a network in plain text.
    is_exposed: bool,
}

impl Grant {
    /// True if `keys` still allow everything that this grant allowed.
    fn holds_under(&self, keys: &[SessionKey]) -> bool {
        let Identity { key_id, role } = self.identity;
        entitled(keys, &self.public_key, self.session).is_some_and(|now| {
            now.key_id == key_id
                && (now.role.may_trade() || !role.may_trade())
                && (now.role.may_steer() || !role.may_steer())
        })
    }
}

/// The key's identity, if the key is listed and may open this session.
fn entitled(keys: &[SessionKey], public_key: &[u8; 32], session: SessionUuid) -> Option<Identity> {
    let key = &keys[keys.binary_search_by_key(public_key, |key| key.public_key).ok()?];
    (key.sessions.is_empty() || key.sessions.contains(&session)).then_some(key.identity)
}

impl<V: Verifier> Authenticator<V> {
    /// An authenticator that accepts these keys.
    #[must_use]
    pub fn new(keys: Vec<SessionKey>, links: AuthenticatorLinks, verifier: V) -> Self {
        let grants = BTreeMap::new();
        let withdrawn = Vec::new();
        let refused = Vec::new();
        let mut authenticator = Self {
            links,
            keys: Vec::new(),
            reserved: BTreeSet::new(),
            tls_only: BTreeSet::new(),
            verifier,
            grants,
            withdrawn,
            required: None,
            plaintext: None,
            current: None,
            refused,
        };
        authenticator.know(keys);
        authenticator
    }

    /// Replaces the key list. A connection ends if its key is gone, has another id or a lower role,
    /// or may no longer open its session.
    pub fn know(&mut self, mut keys: Vec<SessionKey>) {
        assert!(keys.iter().all(|key| key.identity.key_id != 0), "a key has a name");
        keys.sort_by_key(|key| key.public_key);
        let is_twice = keys.windows(2).any(|pair| pair[0].public_key == pair[1].public_key);
        assert!(!is_twice, "a key is listed once");
        let lapsed = self.grants.extract_if(.., |_, grant| !grant.holds_under(&keys));
        self.withdrawn.extend(lapsed.map(|(_, grant)| grant.conn));
        let tied = keys.iter().flat_map(|key| key.sessions.iter().map(|id| (*id, key.firm)));
        self.reserved = tied.collect();
        self.keys = keys;
    }

    /// Replaces the ids of the keys that need TLS. Their connections in plain text from other hosts
    /// end. `plaintext` sums the other keys up for the gateway.
    pub fn require_tls(&mut self, key_ids: BTreeSet<u64>, plaintext: Plaintext) {
        let has_lapsed =
            |grant: &Grant| grant.is_exposed && key_ids.contains(&grant.identity.key_id);
        let lapsed = self.grants.extract_if(.., |_, grant| has_lapsed(grant));
        self.withdrawn.extend(lapsed.map(|(_, grant)| grant.conn));
        self.tls_only = key_ids;
        self.plaintext = Some(plaintext);
    }

    /// Has the gateway turn authentication on or off.
    pub fn require(&mut self, is_on: bool) {
        self.required = Some(is_on);
    }

    /// Tells the gateway that the keys have every change from before `term`.
    pub fn confirm(&mut self, term: Term) {
        self.current = Some(term);
    }

    /// The refusals of the last duty cycle.
    #[must_use]
    pub fn refused(&self) -> &[RefusedLogon] {
        &self.refused
    }

    /// True until the gateway has been told of every connection that is to end.
    #[must_use]
    pub fn is_withdrawing(&self) -> bool {
        !self.withdrawn.is_empty() || self.required.is_some()
    }

    /// True while there is something to tell the gateway. After a duty cycle without work, that
    /// waits for room in the ring.
    #[must_use]
    pub fn has_backlog(&self) -> bool {
        self.is_withdrawing()
            || self.plaintext.is_some()
            || self.current.is_some()
            || self.links.questions.peek().is_some()
    }

    /// True if the claim would begin a session to whose id only other firms' keys are tied. Who may
    /// establish a session that exists is for the machine to say.
    fn takes_reserved_id(&self, claim: &Claim) -> bool {
        let public_key = &claim.credentials.public_key;
        let found = self.keys.binary_search_by_key(public_key, |key| key.public_key);
        let Ok(key) = found.map(|at| &self.keys[at]) else { return false };
        let id = claim.uuid;
        let is_reserved =
            self.reserved.range((id, FirmId::NONE)..=(id, FirmId(u32::MAX))).count() > 0;
        let is_own = key.sessions.contains(&id)
            || key.firm != FirmId::NONE && self.reserved.contains(&(id, key.firm));
        claim.message == Signed::Negotiate && is_reserved && !is_own
    }

    fn identify(&mut self, conn: ConnId, claim: &Claim, origin: Origin) -> Option<Identity> {
        match self.grant(conn, claim, origin) {
            Ok(grant) => {
                self.grants.insert(conn.0 as u32, grant);
                Some(grant.identity)
            }
            Err(cause) => {
                let address = origin.address;
                let public_key = claim.credentials.public_key;
                let session = claim.uuid;
                self.refused.push(RefusedLogon::Claim { address, public_key, session, cause });
                None
            }
        }
    }

    fn grant(&self, conn: ConnId, claim: &Claim, origin: Origin) -> Result<Grant, LogonFault> {
        let public_key = claim.credentials.public_key;
        if self.keys.binary_search_by_key(&public_key, |key| key.public_key).is_err() {
            return Err(LogonFault::UnknownKey);
        }
        let identity = entitled(&self.keys, &public_key, claim.uuid)
            .filter(|_| !self.takes_reserved_id(claim))
            .ok_or(LogonFault::OtherSession)?;
        let venue = if let Protocol::Tls(venue) = origin.protocol { Some(venue) } else { None };
        let nonce = self.verifier.challenge(conn);
        let signed = signed_bytes(&nonce, claim.uuid, claim.timestamp, claim.message);
        let signature = &claim.credentials.signature;
        if !bound_to(venue, &signed, |it| self.verifier.is_signed(&public_key, it, signature)) {
            return Err(LogonFault::BadSignature);
        }
        let is_exposed = !origin.is_local && venue.is_none();
        if is_exposed && self.tls_only.contains(&identity.key_id) {
            return Err(LogonFault::NeedsTls);
        }
        Ok(Grant { conn, public_key, session: claim.uuid, identity, is_exposed })
    }
}

impl<V: Verifier> Agent for Authenticator<V> {
    fn name(&self) -> &'static str {
        "authenticator"
    }

    fn duty_cycle(&mut self, _now: Now) -> usize {
        let mut answered = 0;
        self.refused.clear();
        if let Some(is_on) = self.required.take_if(|_| self.links.answers.has_room(1)) {
            self.links.answers.push(FromAuthenticator::Required(is_on));
            answered += 1;
        }
        if let Some(plaintext) = self.plaintext.take_if(|_| self.links.answers.has_room(1)) {
            self.links.answers.push(FromAuthenticator::Plaintext(plaintext));
            answered += 1;
        }
        if let Some(term) = self.current.take_if(|_| self.links.answers.has_room(1)) {
            self.links.answers.push(FromAuthenticator::Current(term));
            answered += 1;
        }
        while self.links.answers.has_room(1)
            && let Some(conn) = self.withdrawn.pop()
        {
            self.links.answers.push(FromAuthenticator::Withdrawn { conn });
            answered += 1;
        }
        while answered < CLAIMS_PER_CYCLE
            && self.withdrawn.is_empty()
            && self.links.answers.has_room(1)
        {
            let Some(question) = self.links.questions.pop() else { break };
            match question {
                ToAuthenticator::Challenge { conn } => {
                    let nonce = self.verifier.challenge(conn);
                    self.links.answers.push(FromAuthenticator::Challenge { conn, nonce });
                }
                ToAuthenticator::Verify { conn, claim, origin } => {
                    let identity = self.identify(conn, &claim, origin);
                    self.links.answers.push(FromAuthenticator::Verified { conn, identity });
                }
                ToAuthenticator::NoKey(address) => self.refused.push(RefusedLogon::NoKey(address)),
                ToAuthenticator::OldSchema(from, version) => {
                    self.refused.push(RefusedLogon::OldSchema(from, version));
                }
                ToAuthenticator::UnwantedKey(from) => {
                    self.refused.push(RefusedLogon::UnwantedKey(from));
                }
                ToAuthenticator::GaveWay(from) => self.refused.push(RefusedLogon::GaveWay(from)),
            }
            answered += 1;
        }
        answered
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_link::ring;
    use gavel_types::{KeyRole, Nanos, SessionUuid, VenueFingerprint};
    use gavel_wire::client::Credentials;

    /// A fake verifier whose signature is a weighted sum of the key and the message.
    #[derive(Debug)]
    struct Sum;

    fn sign(public_key: &[u8; 32], bytes: &[u8]) -> [u8; 64] {
        let sum = public_key.iter().chain(bytes).zip(1..).fold(0_u64, |sum, (byte, weight)| {
            sum.wrapping_mul(31).wrapping_add(u64::from(*byte) * weight)
        });
        let mut signature = [1; 64];
        signature[..8].copy_from_slice(&sum.to_le_bytes());
        signature
    }

    impl Verifier for Sum {
        fn challenge(&self, conn: ConnId) -> [u8; 32] {
            let mut nonce = [0x5A; 32];
            nonce[..8].copy_from_slice(&conn.0.to_le_bytes());
            nonce
        }

        fn is_signed(&self, public_key: &[u8; 32], bytes: &[u8], signature: &[u8; 64]) -> bool {
            sign(public_key, bytes) == *signature
        }
    }

    const CONN: ConnId = ConnId(5);
    const UUID: SessionUuid = SessionUuid([7; 16]);

    fn key(byte: u8, role: KeyRole, sessions: &[SessionUuid]) -> SessionKey {
        let identity = Identity { key_id: u64::from(byte), role };
        SessionKey {
            firm: FirmId::NONE,
            name: "k".into(),
            identity,
            public_key: [byte; 32],
            sessions: sessions.to_vec(),
        }
    }

    fn claim(byte: u8, uuid: SessionUuid, message: Signed) -> Claim {
        let public_key = [byte; 32];
        let timestamp = Nanos(3);
        let bytes = signed_bytes(&Sum.challenge(CONN), uuid, timestamp, message);
        let credentials = Credentials { public_key, signature: sign(&public_key, &bytes) };
        Claim { uuid, timestamp, message, credentials }
    }

    fn cause(agent: &Authenticator<Sum>) -> Option<LogonFault> {
        match agent.refused().last()? {
            RefusedLogon::Claim { cause, .. } => Some(*cause),
            other => panic!("{other:?}"),
        }
    }

    fn with_one_key() -> Authenticator<Sum> {
        let links = AuthenticatorLinks { questions: ring(2).1, answers: ring(2).0 };
        Authenticator::new(vec![key(9, KeyRole::Trade, &[])], links, Sum)
    }

    fn remote(protocol: Protocol) -> Origin {
        Origin { address: [192, 0, 2, 1].into(), is_local: false, protocol }
    }

    #[test]
    fn a_signature_holds_only_for_the_certificate_that_the_client_saw() {
        let [own, relay] = [1, 2].map(|byte| VenueFingerprint([byte; 32]));
        let mut agent = with_one_key();
        for (seen, protocol, is_valid) in [
            (Some(own), Protocol::Tls(own), true),
            (Some(relay), Protocol::Tls(own), false),
            (Some(relay), Protocol::Plain, false),
            (None, Protocol::Tls(own), false),
        ] {
            let mut claim = claim(9, UUID, Signed::Negotiate);
            let signed = signed_bytes(&Sum.challenge(CONN), UUID, claim.timestamp, claim.message);
            claim.credentials.signature = bound_to(seen, &signed, |it| sign(&[9; 32], it));
            assert_eq!(agent.identify(CONN, &claim, remote(protocol)).is_some(), is_valid);
        }
    }

    #[test]
    fn plain_text_from_another_host_ends_with_the_keys_right_to_it() {
        let claim = claim(9, UUID, Signed::Negotiate);
        let mut agent = with_one_key();
        assert!(agent.identify(CONN, &claim, remote(Protocol::Plain)).is_some());
        agent.require_tls([9].into(), Plaintext::NoKey);
        assert_eq!(core::mem::take(&mut agent.withdrawn), [CONN]);
        assert!(agent.identify(CONN, &claim, remote(Protocol::Plain)).is_none());
        assert_eq!(cause(&agent), Some(LogonFault::NeedsTls));
        assert!(agent.identify(CONN, &claim, Origin::LOOPBACK).is_some());
        agent.require_tls([9].into(), Plaintext::NoKey);
        assert_eq!(agent.withdrawn, []);
    }

    #[test]
    fn a_grant_is_revoked_when_its_key_loses_rights() {
        let trader = key(9, KeyRole::Trade, &[]);
        let identity = trader.identity;
        let grant =
            Grant { conn: CONN, public_key: [9; 32], session: UUID, identity, is_exposed: false };
        for (now, holds) in [
            (key(9, KeyRole::Trade, &[UUID]), true),
            (key(9, KeyRole::Admin, &[]), true),
            (key(9, KeyRole::Read, &[]), false),
            (key(9, KeyRole::Trade, &[SessionUuid([8; 16])]), false),
            (SessionKey { public_key: [9; 32], ..key(3, KeyRole::Trade, &[]) }, false),
            (SessionKey { public_key: [3; 32], ..trader }, false),
        ] {
            assert_eq!(grant.holds_under(core::slice::from_ref(&now)), holds, "{now:?}");
        }
    }

    #[test]
    fn an_id_to_which_a_firms_key_is_tied_is_negotiated_only_by_that_firm() {
        let of_firm = |byte, firm, sessions| SessionKey {
            firm: FirmId(firm),
            ..key(byte, KeyRole::Trade, sessions)
        };
        let keys = vec![
            of_firm(1, 1, &[UUID]),
            of_firm(2, 1, &[]),
            of_firm(3, 2, &[]),
            of_firm(4, 0, &[]),
        ];
        let links = AuthenticatorLinks { questions: ring(2).1, answers: ring(2).0 };
        let mut agent = Authenticator::new(keys, links, Sum);
        let mut may = |byte, uuid| {
            agent.identify(CONN, &claim(byte, uuid, Signed::Negotiate), Origin::LOOPBACK)
        };
        assert_eq!([1, 2, 3, 4].map(|it| may(it, UUID).is_some()), [true, true, false, false]);
        assert!(may(3, SessionUuid([8; 16])).is_some());
    }

    #[test]
    fn only_a_listed_key_with_a_matching_signature_is_authenticated() {
        let (mut ask, questions) = ring(64);
        let (answers, mut told) = ring(2);
        let keys =
            vec![key(9, KeyRole::Read, &[]), key(4, KeyRole::Admin, &[SessionUuid([8; 16])])];
        let mut agent = Authenticator::new(keys, AuthenticatorLinks { questions, answers }, Sum);
        let good = claim(9, UUID, Signed::Negotiate);
        let reader = Some(Identity { key_id: 9, role: KeyRole::Read });
        let admin = Some(Identity { key_id: 4, role: KeyRole::Admin });
        let cases = [
            (CONN, good, reader),
            (ConnId(6), good, None), // signed for another connection
            (CONN, Claim { timestamp: Nanos(4), ..good }, None),
            (CONN, Claim { uuid: SessionUuid([6; 16]), ..good }, None),
            (CONN, Claim { message: Signed::Establish, ..good }, None),
            (CONN, claim(3, UUID, Signed::Negotiate), None), // not on the list
            (CONN, claim(4, UUID, Signed::Negotiate), None), // key not allowed here
            (CONN, claim(4, SessionUuid([8; 16]), Signed::Establish), admin),
        ];
        for (conn, claim, _) in cases {
            ask.push(ToAuthenticator::Verify { conn, claim, origin: Origin::LOOPBACK });
        }
        ask.push(ToAuthenticator::Challenge { conn: CONN });
        let now = Now { mono: Nanos(0), utc: Nanos(0) };
        let mut heard = Vec::new();
        while heard.len() <= cases.len() {
            assert!(agent.duty_cycle(now) > 0, "a full ring only delays");
            heard.extend(std::iter::from_fn(|| told.pop()));
        }
        for (said, (conn, _, identity)) in heard.iter().zip(cases) {
            assert_eq!(*said, FromAuthenticator::Verified { conn, identity });
        }
        let nonce = Sum.challenge(CONN);
        assert_eq!(heard.last(), Some(&FromAuthenticator::Challenge { conn: CONN, nonce }));

        // Replace the key list.
        agent.know(vec![key(3, KeyRole::Trade, &[])]);
        assert_eq!(agent.duty_cycle(now), 1);
        assert_eq!(told.pop(), Some(FromAuthenticator::Withdrawn { conn: CONN }));
        let trader = Some(Identity { key_id: 3, role: KeyRole::Trade });
        for (claim, identity) in [(good, None), (claim(3, UUID, Signed::Negotiate), trader)] {
            ask.push(ToAuthenticator::Verify { conn: CONN, claim, origin: Origin::LOOPBACK });
            assert_eq!(agent.duty_cycle(now), 1);
            assert_eq!(told.pop(), Some(FromAuthenticator::Verified { conn: CONN, identity }));
            assert_eq!(cause(&agent), identity.is_none().then_some(LogonFault::UnknownKey));
        }
    }
}
