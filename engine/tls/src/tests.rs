//! The wrapper over a transport in memory, against rustls as the client and as the reference.

use super::*;
use crate::record::{DATA, HANDSHAKE, KEY_UPDATE, Keys, Secret};
use gavel_contract::{
    BatchedSend, Deadline, Egress, Ingress, IngressEvent, Now, Protocol, Received, Sent,
};
use gavel_types::{Nanos, Random};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::ring::kx_group::{SECP256R1, SECP384R1, X25519};
use rustls::crypto::{CryptoProvider, SupportedKxGroup};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, ClientConnection, DigitallySignedStruct, Error, SignatureScheme};
use std::cell::RefCell;
use std::collections::VecDeque;
use std::io::{Read, Write};
use std::rc::Rc;

const SLOTS: usize = 2;
const FIRST: ConnId = ConnId(1 << 32);
const OTHER: ConnId = ConnId(1 << 32 | 1);
/// The next connection in the slot of [`FIRST`].
const SECOND: ConnId = ConnId(2 << 32);

/// One slot of the transport.
#[derive(Default)]
struct Socket {
    /// Each piece is one read, with its time.
    incoming: VecDeque<(Vec<u8>, Nanos)>,
    outgoing: Vec<u8>,
    /// Most bytes that the next send takes.
    room: Option<usize>,
}

#[derive(Clone, Default)]
struct Wire(Rc<RefCell<[Socket; SLOTS]>>);

/// The transport's present time.
const NOW: Nanos = Nanos(1 << 40);

impl Ingress for Wire {
    fn poll(&mut self, _: Now) -> Option<IngressEvent> {
        None
    }

    fn cutoff(&self) -> Nanos {
        NOW
    }

    fn time(&self) -> Nanos {
        NOW
    }

    fn utc_of(&self, time: Nanos) -> Nanos {
        time
    }

    fn recv(&mut self, conn: ConnId, into: &mut [u8]) -> Received {
        assert!(!into.is_empty(), "who reads has room");
        let incoming = &mut self.0.borrow_mut()[slot_of(conn)].incoming;
        let Some((piece, time)) = incoming.front_mut() else { return Received::Empty };
        let count = piece.len().min(into.len());
        into[..count].copy_from_slice(&piece[..count]);
        piece.drain(..count);
        let received = Received::Bytes(count, *time);
        incoming.pop_front_if(|(piece, _)| piece.is_empty());
        received
    }

    fn release(&mut self, conn: ConnId) {
        self.0.borrow_mut()[slot_of(conn)] = Socket::default();
    }
}

impl Egress for Wire {
    fn send(&mut self, conn: ConnId, bytes: &[u8], not_after: Deadline) -> Sent {
        assert!(!bytes.is_empty(), "who sends has something to send");
        let socket = &mut self.0.borrow_mut()[slot_of(conn)];
        let count = bytes.len().min(socket.room.unwrap_or(usize::MAX));
        if matches!(not_after, Deadline::At(moment) if moment < NOW) {
            return Sent::TooLate;
        }
        socket.outgoing.extend(&bytes[..count]);
        if count == 0 { Sent::Full } else { Sent::Bytes(count) }
    }

    fn finish(&mut self, _: ConnId) {}
}

#[derive(Debug, Default)]
struct Trusting(OnceLock<Secret>);

impl ServerCertVerifier for Trusting {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        unreachable!("only TLS 1.3 is offered")
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        vec![SignatureScheme::ED25519]
    }
}

impl rustls::KeyLog for Trusting {
    fn log(&self, label: &str, _: &[u8], secret: &[u8]) {
        if label == "CLIENT_TRAFFIC_SECRET_0" {
            self.0.set(Secret::new(secret.try_into().unwrap())).unwrap();
        }
    }
}

struct Client {
    conn: ConnId,
    tls: ClientConnection,
    trusting: Arc<Trusting>,
    /// The plain bytes that the client and the gateway have got.
    got: Vec<u8>,
    gateway_got: Vec<u8>,
    is_closed: bool,
}

impl Client {
    /// As OpenSSL does, it knows three groups, and sends a key share for the first.
    fn new(conn: ConnId) -> Self {
        Self::offering(conn, vec![X25519, SECP256R1, SECP384R1])
    }

    fn offering(conn: ConnId, kx_groups: Vec<&'static dyn SupportedKxGroup>) -> Self {
        let trusting = Arc::<Trusting>::default();
        let provider = CryptoProvider { kx_groups, ..Arc::unwrap_or_clone(identity::provider()) };
        let mut config = ClientConfig::builder_with_provider(provider.into())
            .with_protocol_versions(&[&rustls::version::TLS13])
            .unwrap()
            .dangerous()
            .with_custom_certificate_verifier(trusting.clone())
            .with_no_client_auth();
        config.key_log = trusting.clone();
        let mut tls = ClientConnection::new(config.into(), "venue".try_into().unwrap()).unwrap();
        tls.set_buffer_limit(None);
        Self { conn, tls, trusting, got: Vec::new(), gateway_got: Vec::new(), is_closed: false }
    }

    fn records(&mut self) -> Vec<u8> {
        let mut bytes = Vec::new();
        while self.tls.wants_write() {
            self.tls.write_tls(&mut bytes).unwrap();
        }
        bytes
    }

    /// The client's keys, for records that rustls would not send.
    fn keys(&self) -> Keys {
        Keys::new(self.trusting.0.get().unwrap().clone())
    }
}

struct Port {
    wire: Wire,
    ingress: TlsIngress<Wire>,
    egress: TlsEgress<Wire>,
    handshakers: Vec<Handshaker>,
    failures: Vec<Failure>,
    identity: Arc<OnceLock<Identity>>,
    random: Random,
}

impl Port {
    fn new(seed: u64) -> Self {
        let wire = Wire::default();
        let identity = Arc::new(OnceLock::from(Identity::generate().unwrap()));
        let wakers = vec![Waker::noop().clone(); 2];
        let (ingress, egress, handshakers) =
            wrap((wire.clone(), wire.clone()), SLOTS, &identity, wakers);
        let random = Random::new(seed);
        Self { wire, ingress, egress, handshakers, failures: Vec::new(), identity, random }
    }

    fn arrive(&mut self, conn: ConnId, bytes: &[u8], time: Nanos) {
        self.wire.0.borrow_mut()[slot_of(conn)].incoming.push_back((bytes.into(), time));
    }

    fn set_room(&mut self, conn: ConnId, room: Option<usize>) {
        self.wire.0.borrow_mut()[slot_of(conn)].room = room;
    }

    fn work(&mut self) {
        for handshaker in &mut self.handshakers {
            while handshaker.work(|failure| self.failures.push(failure)) {}
        }
    }

    /// Reads as the gateway does: until nothing comes, and again after news.
    fn read(&mut self, client: &mut Client) {
        let mut room = vec![0; 1 + self.random.index(5_000)];
        loop {
            match self.ingress.recv(client.conn, &mut room) {
                Received::Bytes(count, _) => client.gateway_got.extend(&room[..count]),
                Received::Closed => return client.is_closed = true,
                Received::Empty => {
                    self.work();
                    if self.ingress.take_news().is_none() {
                        return;
                    }
                }
            }
        }
    }

    /// Gives the client what the node has sent.
    fn deliver(&mut self, client: &mut Client) {
        let sent = std::mem::take(&mut self.wire.0.borrow_mut()[slot_of(client.conn)].outgoing);
        let mut sent = &sent[..];
        while !sent.is_empty() {
            client.tls.read_tls(&mut sent).unwrap();
            client.tls.process_new_packets().unwrap();
            let _ = client.tls.reader().read_to_end(&mut client.got);
        }
    }

    /// Passes the client's records in pieces of at most `piece_max`, and then the node's.
    fn exchange(&mut self, client: &mut Client, piece_max: usize) {
        let records = client.records();
        let mut rest = &records[..];
        while !rest.is_empty() {
            let count = rest.len().min(1 + self.random.index(piece_max));
            self.arrive(client.conn, rest.split_off(..count).unwrap(), Nanos(1));
            self.read(client);
        }
        while self.egress.take_news() > 0 {}
        self.deliver(client);
    }

    fn connect(&mut self, conn: ConnId) -> Client {
        let mut client = Client::new(conn);
        (0..2).for_each(|_| self.exchange(&mut client, 4_096));
        let fingerprint = self.identity.get().unwrap().fingerprint();
        assert_eq!(self.ingress.origin(conn).protocol, Protocol::Tls(fingerprint));
        client
    }

    fn any_bytes(&mut self) -> Vec<u8> {
        let most = [3, 200, 3_000, 80_000][self.random.index(4)];
        (0..=self.random.index(most)).map(|_| self.random.word() as u8).collect()
    }
}

fn sealed(keys: &mut Keys, content_type: u8, plain: &[u8]) -> Vec<u8> {
    let mut record = vec![0; plain.len() + record::OVERHEAD_BYTES];
    keys.seal(content_type, plain, &mut record);
    record
}

#[test]
fn bytes_pass_both_ways_through_cuts_short_sends_batches_and_key_updates() {
    for seed in 0..40 {
        let mut port = Port::new(seed);
        port.egress.records_per_key = 2 + seed;
        let piece_max = [1, 7, 1_500, 40_000][seed as usize % 4];
        let mut client = Client::new(FIRST);
        // These follow the client's Finished at once.
        let mut up = b"the first frame".to_vec();
        client.tls.writer().write_all(&up).unwrap();
        (0..2).for_each(|_| port.exchange(&mut client, piece_max));
        let mut down = Vec::new();
        let mut sent = 0;
        for _ in 0..60 {
            if port.random.index(4) == 0 {
                client.tls.refresh_traffic_keys().unwrap();
            }
            let mut bytes = port.any_bytes();
            bytes.truncate(100 * piece_max);
            client.tls.writer().write_all(&bytes).unwrap();
            up.extend(bytes);
            down.extend(port.any_bytes());
            let room = [0, 1, 30, 1_422, 5_000, 100_000][port.random.index(6)];
            port.set_room(FIRST, Some(room));
            let mut batch = [BatchedSend { conn: FIRST, bytes: &down[sent..], sent_bytes: 0 }];
            if port.random.index(2) == 0 {
                port.egress.send_batch(&mut batch, Deadline::Never);
                sent += batch[0].sent_bytes;
            } else if let Sent::Bytes(count) =
                port.egress.send(FIRST, &down[sent..], Deadline::Never)
            {
                sent += count;
            }
            port.exchange(&mut client, piece_max);
            assert!(client.got.len() <= sent, "seed {seed}");
        }
        port.set_room(FIRST, None);
        while sent < down.len() {
            let Sent::Bytes(count) = port.egress.send(FIRST, &down[sent..], Deadline::Never) else {
                panic!("seed {seed}: a socket with room takes nothing");
            };
            sent += count;
        }
        port.egress.finish(FIRST);
        port.deliver(&mut client);
        assert!(client.got == down && client.gateway_got == up, "seed {seed}");
        assert_eq!(client.tls.reader().read(&mut [0]).unwrap(), 0, "the end is authentic");
        assert_eq!(port.failures, []);
    }
}

#[test]
fn plain_text_passes_untouched_also_in_a_batch_with_records() {
    let mut port = Port::new(1);
    let mut client = port.connect(OTHER);
    assert_eq!(port.ingress.origin(FIRST).protocol, Protocol::Unknown);
    port.arrive(FIRST, &[0, HANDSHAKE], Nanos(7));
    assert_eq!(port.ingress.recv(FIRST, &mut [1; 8]), Received::Bytes(2, Nanos(7)));
    assert_eq!(port.ingress.origin(FIRST).protocol, Protocol::Plain);
    let mut batch = [FIRST, OTHER].map(|conn| BatchedSend { conn, bytes: b"fill", sent_bytes: 0 });
    port.egress.send_batch(&mut batch, Deadline::Never);
    assert_eq!(batch.map(|it| it.sent_bytes), [4, 4]);
    assert_eq!(port.wire.0.borrow()[0].outgoing, b"fill");
    port.deliver(&mut client);
    assert_eq!(client.got, b"fill");
}

#[test]
fn a_changed_byte_passes_nothing_on() {
    const ORDER: &[u8] = b"buy 771203 at 10";
    for at in 0..ORDER.len() + record::OVERHEAD_BYTES {
        let mut port = Port::new(1);
        let mut client = port.connect(FIRST);
        client.tls.writer().write_all(ORDER).unwrap();
        let mut records = client.records();
        records[at] ^= 1;
        // A longer record fails only when later bytes have filled it.
        client.tls.writer().write_all(&[1; 300]).unwrap();
        records.extend(client.records());
        port.arrive(FIRST, &records, Nanos(1));
        port.read(&mut client);
        port.work();
        assert!(client.is_closed && client.gateway_got.is_empty(), "byte {at}");
        assert!(port.failures[0].cause.contains("changed on the way"));
    }
}

#[test]
fn half_a_record_holds_no_place() {
    let mut port = Port::new(1);
    let mut client = port.connect(FIRST);
    for order in [[1; 20], [2; 20]] {
        client.tls.writer().write_all(&order).unwrap();
    }
    let records = client.records();
    let (early, late) = records.split_at(records.len() - 1);
    port.arrive(FIRST, early, Nanos(10));
    port.arrive(FIRST, late, Nanos(20));
    let reads = [(); 3].map(|()| port.ingress.recv(FIRST, &mut [0; 100]));
    let expected =
        [Received::Bytes(20, Nanos(10)), Received::Bytes(20, Nanos(20)), Received::Empty];
    assert_eq!(reads, expected);
}

#[test]
fn the_rest_of_a_record_is_not_sent_after_the_deadline() {
    let mut port = Port::new(1);
    let mut client = port.connect(FIRST);
    port.set_room(FIRST, Some(9));
    assert_eq!(port.egress.send(FIRST, b"fill", Deadline::At(NOW)), Sent::Bytes(3));
    port.set_room(FIRST, None);
    assert_eq!(port.egress.send(FIRST, b"l", Deadline::At(Nanos(1))), Sent::TooLate);
    assert_eq!(port.egress.send(FIRST, b"l", Deadline::Never), Sent::Closed);
    port.deliver(&mut client);
    assert_eq!(client.got, b"");
    assert_eq!(port.egress.send(FIRST, b"l", Deadline::At(NOW)), Sent::Bytes(1));
    port.deliver(&mut client);
    assert_eq!(client.got, b"fill");
}

#[test]
fn a_requested_key_update_precedes_the_next_bytes_even_if_it_came_in_parts() {
    let mut port = Port::new(1);
    let mut client = port.connect(FIRST);
    let mut keys = client.keys();
    let mut records = [24, 0, 0, 1, 1].map(|byte| sealed(&mut keys, HANDSHAKE, &[byte])).concat();
    keys.update();
    records.extend(sealed(&mut keys, DATA, b"order"));
    port.arrive(FIRST, &records, Nanos(1));
    port.read(&mut client);
    assert_eq!(client.gateway_got, b"order");
    assert_eq!(port.egress.send(FIRST, b"fill", Deadline::Never), Sent::Bytes(4));
    let sent_bytes = port.wire.0.borrow()[0].outgoing.len();
    assert_eq!(sent_bytes, KEY_UPDATE.len() + 4 + 2 * record::OVERHEAD_BYTES);
    port.deliver(&mut client);
    assert_eq!(client.got, b"fill");
}

#[test]
fn records_without_frames_cost_their_connection_its_place() {
    for (content_type, plain) in [(DATA, &[][..]), (HANDSHAKE, &KEY_UPDATE)] {
        let mut port = Port::new(1);
        let mut keys = port.connect(FIRST).keys();
        let mut records = Vec::new();
        for _ in 0..2 * ingress::WASTE_MAX {
            records.extend(sealed(&mut keys, content_type, plain));
            if content_type == HANDSHAKE {
                keys.update();
            }
        }
        records.extend(sealed(&mut keys, DATA, &[1; 20]));
        port.arrive(FIRST, &records, Nanos(1));
        let mut turns = 1;
        while port.ingress.recv(FIRST, &mut [0; 100]) != Received::Bytes(20, NOW) {
            assert!(port.ingress.has_news());
            assert_eq!(port.ingress.take_news(), Some(FIRST));
            turns += 1;
        }
        assert!(turns >= 3, "{turns}");
    }
}

#[test]
fn nothing_is_sent_in_plain_text_once_a_handshake_has_begun() {
    let mut port = Port::new(1);
    let mut client = Client::new(FIRST);
    port.exchange(&mut client, 4_096);
    assert_eq!(port.ingress.origin(FIRST).protocol, Protocol::Handshake);
    assert_eq!(port.egress.send(FIRST, b"early", Deadline::Never), Sent::Bytes(5));
    // The reading half learns of the handshake's end, and the writing half not yet.
    port.arrive(FIRST, &client.records(), Nanos(1));
    port.read(&mut client);
    assert_eq!(port.egress.send(FIRST, b"fill", Deadline::Never), Sent::Bytes(4));
    port.deliver(&mut client);
    assert_eq!(client.got, b"fill");
}

#[test]
fn no_handshake_is_sent_into_the_middle_of_a_plain_frame() {
    let mut port = Port::new(1);
    let mut client = Client::new(FIRST);
    port.arrive(FIRST, &client.records(), Nanos(1));
    port.read(&mut client);
    port.set_room(FIRST, Some(3));
    assert_eq!(port.egress.send(FIRST, b"\0frame", Deadline::Never), Sent::Bytes(3));
    port.set_room(FIRST, None);
    while port.egress.take_news() > 0 {}
    assert_eq!(port.wire.0.borrow()[slot_of(FIRST)].outgoing, b"\0fr");
}

#[test]
fn a_connection_gets_its_slots_buffer_back_from_an_abandoned_handshake() {
    let mut port = Port::new(1);
    port.arrive(FIRST, &Client::new(FIRST).records(), Nanos(1));
    assert_eq!(port.ingress.recv(FIRST, &mut [0; 4_096]), Received::Empty);
    port.ingress.release(FIRST);
    port.arrive(SECOND, &[0], Nanos(2));
    assert_eq!(port.ingress.recv(SECOND, &mut [0; 8]), Received::Empty);
    port.work();
    assert_eq!(port.ingress.take_news(), Some(SECOND));
    assert_eq!(port.ingress.recv(SECOND, &mut [0; 8]), Received::Bytes(1, Nanos(2)));
}

#[test]
fn a_failed_handshake_ends_the_connection_and_is_reported() {
    for hello in [&[HANDSHAKE, 3, 1, 0, 4, 9, 0, 0, 0][..], &[HANDSHAKE, 3, 1, 255, 255]] {
        let mut port = Port::new(1);
        let mut client = Client::new(FIRST);
        port.arrive(FIRST, hello, Nanos(1));
        port.read(&mut client);
        port.work();
        assert!(client.is_closed);
        assert_eq!(port.failures.len(), 1);
    }
}

#[test]
fn a_client_that_knows_p384_gets_x25519_without_a_retry_and_cannot_insist_on_p384() {
    let mut port = Port::new(1);
    let mut usual = Client::new(FIRST);
    port.exchange(&mut usual, 4_096);
    assert_eq!(usual.tls.handshake_kind(), Some(rustls::HandshakeKind::Full));
    let group = usual.tls.negotiated_key_exchange_group().unwrap();
    assert_eq!(group.name(), X25519.name());
    let mut slow = Client::offering(OTHER, vec![SECP384R1]);
    port.arrive(OTHER, &slow.records(), Nanos(1));
    port.read(&mut slow);
    assert!(slow.is_closed && port.failures[0].cause.contains("X25519"));
}
