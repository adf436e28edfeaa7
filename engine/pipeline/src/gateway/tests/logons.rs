//! Clients on other hosts, and when they get their Challenge.

use super::super::challenge::{LONG_WAIT_NS, SHORT_WAIT_NS};
use super::*;
use crate::FromAuthenticator;
use gavel_contract::{Origin, Protocol};
use gavel_types::VenueFingerprint;

const TLS: Protocol = Protocol::Tls(VenueFingerprint([1; 32]));

fn remote(protocol: Protocol) -> Origin {
    Origin { address: [192, 0, 2, 7].into(), is_local: false, protocol }
}

/// A gateway of a venue without keys, and the authenticator's ends of its rings.
struct Guarded {
    bench: Bench,
    questions: Reader<ToAuthenticator>,
    answers: Writer<FromAuthenticator>,
}

impl Guarded {
    fn new(plaintext: Plaintext) -> Self {
        let mut bench = Bench::new();
        let (to_authenticator, questions) = ring(16);
        let (answers, from_authenticator) = announced(ring(16));
        bench.gateway.handler.links.authenticator =
            Some(AuthenticatorRings { questions: to_authenticator, answers: from_authenticator });
        bench.gateway.expect_plaintext(plaintext);
        Self { bench, questions, answers }
    }

    fn connect(&mut self, protocol: Protocol) -> ConnId {
        let conn = self.bench.net.connect(0);
        self.learn(conn, protocol);
        conn
    }

    fn learn(&mut self, conn: ConnId, protocol: Protocol) {
        self.bench.net.set_origin(conn, remote(protocol));
        self.bench.turn();
    }

    /// Lets time pass and the authenticator answer. Returns how many Challenges egress is given.
    fn challenges_after(&mut self, ns: u64) -> usize {
        self.bench.now.0 += ns;
        self.bench.turn();
        while let Some(question) = self.questions.pop() {
            let ToAuthenticator::Challenge { conn } = question else { panic!("{question:?}") };
            self.answers.push(FromAuthenticator::Challenge { conn, nonce: [7; 32] });
        }
        self.bench.turn();
        let requests = core::iter::from_fn(|| self.bench.requests.pop());
        requests.filter(|it| matches!(it, ToEgress::Challenge { .. })).count()
    }
}

#[test]
fn another_host_needs_a_key_even_in_a_venue_without_keys_unless_the_port_is_open() {
    for is_open in [false, true] {
        let mut guarded = Guarded::new(Plaintext::NoKey);
        if is_open {
            guarded.bench.gateway.open_to_all();
        }
        let conn = guarded.connect(Protocol::Plain);
        guarded.bench.net.negotiate(conn, 0);
        assert_eq!(guarded.bench.round(1).len(), usize::from(is_open));
        let note = ToAuthenticator::NoKey(remote(TLS).address);
        assert_eq!(core::iter::from_fn(|| guarded.questions.pop()).any(|it| it == note), !is_open);
    }
}

#[test]
fn the_challenge_waits_for_the_protocol_but_not_for_ever() {
    for (plaintext, wait_ns) in
        [(Plaintext::SomeKeys, SHORT_WAIT_NS), (Plaintext::NoKey, LONG_WAIT_NS)]
    {
        let mut guarded = Guarded::new(plaintext);
        guarded.connect(Protocol::Unknown);
        assert_eq!(guarded.challenges_after(wait_ns - 1), 0);
        assert_eq!(guarded.challenges_after(1), 1);
    }
    let mut guarded = Guarded::new(Plaintext::NoKey);
    let conn = guarded.connect(Protocol::Unknown);
    guarded.learn(conn, Protocol::Plain);
    assert_eq!(guarded.challenges_after(0), 1);
    let mut guarded = Guarded::new(Plaintext::All);
    guarded.connect(Protocol::Unknown);
    assert_eq!(guarded.challenges_after(0), 1);
}

#[test]
fn a_late_handshake_gets_exactly_one_challenge_inside_tls() {
    // The handshake begins, or even ends, before the authenticator has answered; or after that.
    for answered_at in 0..3 {
        let mut guarded = Guarded::new(Plaintext::All);
        let conn = guarded.connect(Protocol::Unknown);
        if answered_at == 0 {
            assert_eq!(guarded.challenges_after(0), 1);
        }
        guarded.learn(conn, Protocol::Handshake);
        if answered_at < 2 {
            assert_eq!(guarded.challenges_after(LONG_WAIT_NS), 0);
        }
        guarded.learn(conn, TLS);
        assert_eq!(guarded.challenges_after(0), 1);
        guarded.learn(conn, TLS);
        assert_eq!(guarded.challenges_after(LONG_WAIT_NS), 0);
    }
}
