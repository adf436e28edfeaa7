//! Authenticates peers with the cluster's key, and agrees on the secrets of a connection.
//!
//! ```text
//! dialler  -> Hello: versions, cluster, from, to, configuration, nonce
//! acceptor -> Welcome: configuration, nonce, version, a proof for each of its keys, public key
//! dialler  -> Reply: a proof under a key that both have, public key
//! ```
//!
//! A proof is a keyed digest of the role and of all that was said before. The public keys are
//! X25519's, and serve one handshake. Version 4 has none, and does not encrypt.
//!
//! Inputs -> outputs: the three messages -> a [`Session`].
//! Invariants: a session's secrets depend on both nonces, so nothing of one connection can be
//! played into another. They depend on the key exchange too, so a stolen cluster key opens no
//! recording. The proofs cover the versions, and are compared in constant time.
//! Not here: frames (encryption.rs).
//! Source: the BLAKE3 paper, keyed hashing and key derivation; RFC 7748.

use super::cluster_key::{ClusterKey, KEYS_MAX, Key};
use super::encryption::{Opener, Sealer, Secret};
use super::refused_connections::Stranger;
use gavel_types::NodeId;
use ring::agreement::{EphemeralPrivateKey, UnparsedPublicKey, X25519, agree_ephemeral};
use ring::rand::SystemRandom;
use std::io;
use std::ops::RangeInclusive;
use subtle::ConstantTimeEq;
use zerocopy::little_endian::U64;
use zerocopy::{FromBytes, FromZeros, Immutable, IntoBytes, KnownLayout, Unaligned};
use zeroize::Zeroizing;

/// Versions of the frames that this build speaks. A connection uses the newest that both sides do.
pub(super) const VERSIONS: RangeInclusive<u8> = 4..=5;

/// The first version that encrypts.
const ENCRYPTED: u8 = 5;

/// Sent in place of a version when the acceptor refuses. `configuration` then holds the reason.
const REFUSED: u8 = 0;

const MAGIC: [u8; 4] = *b"GVLP";

/// Ends the nonce of a dialler that wants a connection for calls, and of an acceptor that agrees.
const CALLS: [u8; 8] = *b"GVLCALLS";

/// The dialler's first message.
#[derive(Clone, Copy, Debug, FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned)]
#[repr(C)]
pub(super) struct Hello {
    magic: [u8; 4],
    version_min: u8,
    version_max: u8,
    pub(super) from: u8,
    pub(super) to: u8,
    /// Digest of the cluster's name.
    cluster: [u8; 16],
    /// Digest of the matching configuration.
    pub(super) configuration: U64,
    nonce: [u8; 32],
}

/// The first part of a [`Welcome`].
#[derive(Clone, Copy, Debug, FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned)]
#[repr(C)]
pub(super) struct Answer {
    /// Digest of the matching configuration.
    pub(super) configuration: U64,
    /// A random nonce. The first four bytes of an acceptor's nonce hold the generation of its
    /// history (a restore or a new cluster begins a new one).
    pub(super) nonce: [u8; 32],
    /// The newest version that this side speaks; in a Welcome, that both do.
    pub(super) version: u8,
}

/// The acceptor's reply to a [`Hello`].
#[derive(Clone, Copy, Debug, FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned)]
#[repr(C)]
pub(super) struct Welcome {
    pub(super) answer: Answer,
    /// One proof per cluster key.
    proofs: [Proof; KEYS_MAX],
    public_key: PublicKey,
}

/// The dialler's reply to a [`Welcome`].
#[derive(Clone, Copy, Debug, FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned)]
#[repr(C)]
pub(super) struct Reply {
    proof: Proof,
    public_key: PublicKey,
}

/// Shows that a side knows a key.
type Proof = [u8; 32];

type PublicKey = [u8; 32];

/// One side's X25519 keys for one handshake.
pub(super) struct KeyPair {
    private: EphemeralPrivateKey,
    public: PublicKey,
}

impl KeyPair {
    pub(super) fn generate() -> io::Result<Self> {
        let failed = |_| io::Error::other("the system gives no random bytes");
        let private =
            EphemeralPrivateKey::generate(&X25519, &SystemRandom::new()).map_err(failed)?;
        let public = private.compute_public_key().map_err(failed)?;
        Ok(Self { private, public: public.as_ref().try_into().expect("it has 32 bytes") })
    }
}

impl Answer {
    pub(super) fn with_history(mut self, generation: u32) -> Self {
        self.nonce[..4].copy_from_slice(&generation.to_le_bytes());
        self
    }

    pub(super) fn for_calls(mut self, is_for_calls: bool) -> Self {
        if is_for_calls {
            self.nonce[32 - CALLS.len()..].copy_from_slice(&CALLS);
        }
        self
    }

    /// The part of a public key that this version sends.
    fn sent<'a>(&self, public_key: &'a PublicKey) -> &'a [u8] {
        if self.version >= ENCRYPTED { public_key } else { &[] }
    }
}

impl Welcome {
    /// The length on the wire, which the answer determines.
    pub(super) fn bytes(&self) -> usize {
        if !VERSIONS.contains(&self.answer.version) {
            return size_of::<Answer>();
        }
        size_of::<Self>() - size_of::<PublicKey>() + self.answer.sent(&self.public_key).len()
    }

    /// The length of the [`Reply`] on the wire.
    pub(super) fn reply_bytes(&self) -> usize {
        size_of::<Proof>() + self.answer.sent(&self.public_key).len()
    }
}

impl Hello {
    pub(super) fn new(cluster: &str, from: NodeId, to: NodeId, answer: Answer) -> Self {
        let Answer { configuration, nonce, version } = answer;
        Self {
            magic: MAGIC,
            version_min: *VERSIONS.start(),
            version_max: version,
            from: from.0,
            to: to.0,
            cluster: name_digest(cluster),
            configuration,
            nonce,
        }
    }

    pub(super) fn wants_calls(&self) -> bool {
        self.nonce.ends_with(&CALLS)
    }

    /// A keyed digest of `purpose`, both greetings and `rest`. Only members can compute it.
    fn derive(&self, key: &Key, purpose: &[u8], answer: &Answer, rest: &[&[u8]]) -> [u8; 32] {
        let mut hasher = key.hasher();
        hasher.update(purpose).update(self.as_bytes()).update(answer.as_bytes());
        rest.iter().fold(&mut hasher, |hasher, part| hasher.update(part)).finalize().into()
    }

    fn acceptor_proof(&self, key: &Key, answer: &Answer, public_key: &PublicKey) -> Proof {
        self.derive(key, b"acceptor", answer, &[answer.sent(public_key)])
    }

    fn dialler_proof(&self, key: &Key, welcome: &Welcome, public_key: &PublicKey) -> Proof {
        let answer = &welcome.answer;
        let public_keys = [answer.sent(&welcome.public_key), answer.sent(public_key)];
        self.derive(key, b"dialler", answer, &public_keys)
    }

    /// The acceptor's answer.
    pub(super) fn welcome(
        &self,
        keys: &ClusterKey,
        cluster: &str,
        own: NodeId,
        answer: Answer,
        key_pair: &KeyPair,
    ) -> Result<Welcome, Stranger> {
        if self.magic != MAGIC {
            return Err(Stranger::Protocol);
        }
        let answer = Answer { version: answer.version.min(self.version_max), ..answer };
        if answer.version < self.version_min.max(*VERSIONS.start()) {
            return Err(Stranger::Version);
        }
        if self.cluster != name_digest(cluster) {
            return Err(Stranger::Cluster);
        }
        if self.to != own.0 {
            return Err(Stranger::Address(NodeId(self.to)));
        }
        let proofs =
            keys.0.each_ref().map(|key| self.acceptor_proof(key, &answer, &key_pair.public));
        Ok(Welcome { answer, proofs, public_key: key_pair.public })
    }

    /// The refusal to send in place of a Welcome, if the cause has one. It is unauthenticated,
    /// so it only informs the dialler's operator.
    pub(super) fn refusal(&self, why: Stranger, own: NodeId) -> Option<Answer> {
        let code = match why {
            Stranger::Version => 1,
            Stranger::Cluster => 2,
            Stranger::Address(_) | Stranger::Id(_) => 3,
            _ => return None,
        };
        let configuration = U64::from_bytes([code, own.0, 0, 0, 0, 0, 0, 0]);
        Some(Answer { configuration, ..Answer::new_zeroed() })
    }

    /// The dialler's side: its reply and the session, if the acceptor knows one of the keys. The
    /// newer key is preferred.
    pub(super) fn accept(
        &self,
        keys: &ClusterKey,
        welcome: &Welcome,
        key_pair: KeyPair,
    ) -> Result<(Reply, Session), Stranger> {
        let answer = &welcome.answer;
        if !VERSIONS.contains(&answer.version) {
            return Err(match (answer.version, answer.configuration.to_bytes()) {
                (REFUSED, [1, ..]) => Stranger::Version,
                (REFUSED, [2, ..]) => Stranger::Cluster,
                (REFUSED, [3, id, ..]) => Stranger::Other(NodeId(id)),
                _ => Stranger::Protocol,
            });
        }
        let is_shared = |key: &&Key| {
            let expected = self.acceptor_proof(key, answer, &welcome.public_key);
            welcome.proofs.iter().any(|proof| is_same(proof, &expected))
        };
        let key = keys.0.iter().rfind(is_shared).ok_or(Stranger::Key)?;
        let public_key = key_pair.public;
        let reply = Reply { proof: self.dialler_proof(key, welcome, &public_key), public_key };
        let [sending, receiving] = self.secrets(key, answer, key_pair, &welcome.public_key)?;
        Ok((reply, Session { terms: Terms::new(key, answer), sending, receiving }))
    }

    /// The acceptor's session, if the dialler knows one of the keys.
    pub(super) fn admit(
        &self,
        keys: &ClusterKey,
        welcome: &Welcome,
        reply: &Reply,
        key_pair: KeyPair,
    ) -> Result<Session, Stranger> {
        let is_proved = |key: &&Key| {
            is_same(&reply.proof, &self.dialler_proof(key, welcome, &reply.public_key))
        };
        let key = keys.0.iter().find(is_proved).ok_or(Stranger::Key)?;
        let [receiving, sending] =
            self.secrets(key, &welcome.answer, key_pair, &reply.public_key)?;
        Ok(Session { terms: Terms::new(key, &welcome.answer), sending, receiving })
    }

    /// The secrets of the frames from the dialler, and of those from the acceptor.
    fn secrets(
        &self,
        key: &Key,
        answer: &Answer,
        own: KeyPair,
        theirs: &PublicKey,
    ) -> Result<[Secret; 2], Stranger> {
        let is_encrypted = answer.version >= ENCRYPTED;
        let secret = |purpose: &[u8], exchanged: &[u8]| Secret {
            bytes: Zeroizing::new(self.derive(key, purpose, answer, &[exchanged])),
            is_encrypted,
        };
        if !is_encrypted {
            return Ok([b"session"; 2].map(|purpose| secret(purpose, &[])));
        }
        let both = |exchanged: &[u8]| {
            [secret(b"from the dialler", exchanged), secret(b"from the acceptor", exchanged)]
        };
        agree_ephemeral(own.private, &UnparsedPublicKey::new(&X25519, theirs), both)
            .map_err(|_| Stranger::Protocol)
    }
}

fn is_same(one: &Proof, other: &Proof) -> bool {
    one.ct_eq(other).into()
}

fn name_digest(cluster: &str) -> [u8; 16] {
    let mut digest = [0; 16];
    digest.copy_from_slice(&blake3::hash(cluster.as_bytes()).as_bytes()[..16]);
    digest
}

/// What the two sides of a connection have agreed on, without the secrets.
#[derive(Clone, Copy, Debug)]
pub(super) struct Terms {
    /// Fingerprint of the cluster key that the secrets were derived from.
    pub(super) fingerprint: u64,
    /// The generation of the acceptor's history.
    pub(super) history: u32,
    pub(super) is_for_calls: bool,
    pub(super) is_encrypted: bool,
}

impl Terms {
    fn new(key: &Key, answer: &Answer) -> Self {
        let [a, b, c, d, ..] = answer.nonce;
        Self {
            fingerprint: key.fingerprint(),
            history: u32::from_le_bytes([a, b, c, d]),
            is_for_calls: answer.nonce.ends_with(&CALLS),
            is_encrypted: answer.version >= ENCRYPTED,
        }
    }
}

/// The result of a handshake at one side. It cannot be copied: two sealers would repeat nonces.
pub(super) struct Session {
    pub(super) terms: Terms,
    sending: Secret,
    receiving: Secret,
}

impl Session {
    pub(super) fn into_sealer(self) -> Sealer {
        Sealer::new(self.sending)
    }

    pub(super) fn into_opener(self) -> Opener {
        Opener::new(self.receiving)
    }

    pub(super) fn into_both(self) -> (Sealer, Opener) {
        (Sealer::new(self.sending), Opener::new(self.receiving))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn keys(old: u8, new: u8) -> ClusterKey {
        ClusterKey::pair([old; 32], [new; 32])
    }

    fn answer(nonce: u8) -> Answer {
        Answer { configuration: 9.into(), nonce: [nonce; 32], version: *VERSIONS.end() }
    }

    fn hello() -> Hello {
        Hello::new("venue", NodeId(1), NodeId(2), answer(3))
    }

    fn key_pair() -> KeyPair {
        KeyPair::generate().unwrap()
    }

    fn welcome(hello: &Hello, keys: &ClusterKey, key_pair: &KeyPair) -> Welcome {
        hello.welcome(keys, "venue", NodeId(2), answer(4), key_pair).unwrap()
    }

    /// The sessions of dialler and acceptor.
    fn shake(hello: Hello, dialler: &ClusterKey, acceptor: &ClusterKey) -> Option<[Session; 2]> {
        let own = key_pair();
        let welcome = welcome(&hello, acceptor, &own);
        let (reply, session) = hello.accept(dialler, &welcome, key_pair()).ok()?;
        Some([session, hello.admit(acceptor, &welcome, &reply, own).ok()?])
    }

    #[test]
    fn two_nodes_connect_if_they_share_a_key() {
        let all = [(7, 7), (7, 8), (8, 7), (8, 8), (8, 9)];
        for (one, other) in all.into_iter().flat_map(|one| all.map(|other| (one, other))) {
            let is_shared = [one.0, one.1].iter().any(|key| [other.0, other.1].contains(key));
            let sessions = shake(hello(), &keys(one.0, one.1), &keys(other.0, other.1));
            let agree = |[a, b]: [Session; 2]| {
                a.sending.bytes == b.receiving.bytes && a.receiving.bytes == b.sending.bytes
            };
            assert_eq!(sessions.map(agree), is_shared.then_some(true));
        }
    }

    #[test]
    fn the_cluster_key_and_the_greetings_do_not_determine_a_secret() {
        let [first, second] = [(); 2].map(|()| shake(hello(), &keys(7, 7), &keys(7, 7)).unwrap());
        assert!(first[0].sending.bytes != second[0].sending.bytes);
        assert!(first[0].sending.bytes != first[0].receiving.bytes);
    }

    #[test]
    fn a_handshake_that_is_changed_reflected_or_replayed_proves_nothing() {
        let (hello, key, own) = (hello(), keys(7, 7), key_pair());
        let good = welcome(&hello, &key, &own);
        let changed = Welcome { answer: Answer { configuration: 8.into(), ..good.answer }, ..good };
        let exchanged = Welcome { public_key: key_pair().public, ..good };
        let offered_less = welcome(&Hello { version_max: 4, ..hello }, &key, &own);
        let chose_less = Welcome { answer: Answer { version: 4, ..good.answer }, ..good };
        let earlier = welcome(&Hello { nonce: [1; 32], ..hello }, &key, &own);
        for welcome in [changed, exchanged, offered_less, chose_less, earlier] {
            assert_eq!(hello.accept(&key, &welcome, key_pair()).err(), Some(Stranger::Key));
        }
        let (reply, _) = hello.accept(&key, &good, key_pair()).unwrap();
        let reflected = Reply { proof: good.proofs[0], public_key: good.public_key };
        let exchanged = Reply { public_key: key_pair().public, ..reply };
        let later = hello.welcome(&key, "venue", NodeId(2), answer(5), &own).unwrap();
        for (welcome, reply) in [(good, reflected), (good, exchanged), (later, reply)] {
            assert_eq!(hello.admit(&key, &welcome, &reply, key_pair()).err(), Some(Stranger::Key));
        }
    }

    #[test]
    fn the_newest_version_that_both_sides_speak_is_chosen() {
        let chosen = |version_min, version_max| {
            let hello = Hello { version_min, version_max, ..hello() };
            let answered = hello.welcome(&keys(7, 7), "venue", NodeId(2), answer(4), &key_pair());
            answered.map(|it| (it.answer.version, it.bytes(), it.reply_bytes()))
        };
        assert_eq!(chosen(4, 6), Ok((5, 137, 64)));
        assert_eq!(chosen(3, 4), Ok((4, 105, 32)));
        assert_eq!(chosen(6, 7), Err(Stranger::Version));
        assert_eq!(chosen(1, 3), Err(Stranger::Version));
    }

    #[test]
    fn version_4_has_the_proofs_and_the_secret_of_release_0_5_0() {
        let (hello, key) = (Hello { version_min: 3, version_max: 4, ..hello() }, keys(7, 7));
        let welcome = welcome(&hello, &key, &key_pair());
        let (reply, session) = hello.accept(&key, &welcome, key_pair()).unwrap();
        let digest = |purpose: &[u8]| -> [u8; 32] {
            let said = [purpose, hello.as_bytes(), welcome.answer.as_bytes()].concat();
            key.0[0].hasher().update(&said).finalize().into()
        };
        assert_eq!([welcome.proofs[0], reply.proof], [digest(b"acceptor"), digest(b"dialler")]);
        assert_eq!([*session.sending.bytes, *session.receiving.bytes], [digest(b"session"); 2]);
        assert!(!session.terms.is_encrypted);
    }
}
