//! Runs handshakes with rustls, off the hot threads.
//!
//! The reading half lends a connection's buffer, and gets it back without the records that rustls
//! has taken. So bytes that arrive with the handshake's end are never lost or cut.
//!
//! Invariants: the writing half is given its secret before the reading half is.
//! Limits: one unfinished handshake for each slot; rustls takes 64 KiB of a client's messages.

use crate::ingress::Input;
use crate::record::{self, Secret};
use crate::{Identity, slot_of};
use gavel_link::{Reader, Writer};
use gavel_types::{ConnId, VenueFingerprint};
use rustls::{Error, KeyLog, ServerConnection};
use std::collections::{HashMap, VecDeque};
use std::net::IpAddr;
use std::sync::{Arc, OnceLock};

/// Most bytes of a handshake in one message to the writing half.
const CHUNK_BYTES: usize = 1_024;

/// From the reading half.
pub(crate) enum Job {
    /// The input begins with a whole record.
    Handshake { conn: ConnId, address: IpAddr, input: Input },
    /// For the operator: an established connection has ended with an invalid record.
    BadRecord(IpAddr),
}

/// To the reading half.
pub(crate) struct Step {
    pub(crate) conn: ConnId,
    pub(crate) input: Input,
    pub(crate) progress: Progress,
}

pub(crate) enum Progress {
    NeedsInput,
    Failed,
    Done(Secret, VenueFingerprint),
}

/// To the writing half.
#[allow(clippy::large_enum_variant, reason = "the writing half must not free memory")]
pub(crate) enum Output {
    Bytes { conn: ConnId, count: usize, bytes: [u8; CHUNK_BYTES] },
    Secret { conn: ConnId, secret: Secret },
}

/// Why a client's TLS connection has failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    pub address: IpAddr,
    pub cause: String,
}

/// The two traffic secrets. rustls gives only keys in any other way, and those cannot be updated.
#[derive(Debug, Default)]
struct Secrets {
    client: OnceLock<Secret>,
    server: OnceLock<Secret>,
}

impl KeyLog for Secrets {
    fn log(&self, label: &str, _: &[u8], secret: &[u8]) {
        let own = match label {
            "CLIENT_TRAFFIC_SECRET_0" => &self.client,
            "SERVER_TRAFFIC_SECRET_0" => &self.server,
            _ => return,
        };
        own.get_or_init(|| Secret::new(secret.try_into().expect("the suite's hash is SHA-256")));
    }
}

struct Handshake {
    conn: ConnId,
    tls: ServerConnection,
    secrets: Arc<Secrets>,
}

/// Does the handshakes of some connection slots.
pub struct Handshaker {
    identity: Arc<OnceLock<Identity>>,
    jobs: Reader<Job>,
    steps: Writer<Step>,
    output: Writer<Output>,
    by_slot: HashMap<usize, Handshake>,
    /// What the last job has made, until the writing half's ring has taken all of it.
    unsent: VecDeque<Output>,
    step: Option<Step>,
}

impl Handshaker {
    pub(crate) fn new(
        identity: Arc<OnceLock<Identity>>,
        jobs: Reader<Job>,
        steps: Writer<Step>,
        output: Writer<Output>,
    ) -> Self {
        let by_slot = HashMap::new();
        Self { identity, jobs, steps, output, by_slot, unsent: VecDeque::new(), step: None }
    }

    /// Does one job. True if it has done anything; the halves' threads are then to be woken.
    pub fn work(&mut self, report: impl FnOnce(Failure)) -> bool {
        let job = if self.is_blocked() { None } else { self.jobs.pop() };
        let mut has_worked = job.is_some();
        match job {
            Some(Job::Handshake { conn, address, mut input }) => {
                let progress = self.advance(conn, &mut input).unwrap_or_else(|cause| {
                    report(Failure { address, cause });
                    Progress::Failed
                });
                self.step = Some(Step { conn, input, progress });
            }
            Some(Job::BadRecord(address)) => {
                let cause = "a record was changed on the way, or is invalid".into();
                report(Failure { address, cause });
            }
            None => {}
        }
        while self.output.has_room(1)
            && let Some(output) = self.unsent.pop_front()
        {
            self.output.push(output);
            has_worked = true;
        }
        if let Some(step) = self.step.take_if(|_| self.unsent.is_empty()) {
            self.steps.push(step);
        }
        has_worked
    }

    /// True while it waits for room in the writing half's ring, which wakes no thread.
    #[must_use]
    pub fn is_blocked(&self) -> bool {
        self.step.is_some()
    }

    fn advance(&mut self, conn: ConnId, input: &mut Input) -> Result<Progress, String> {
        let identity = self.identity.get().ok_or("the node has no identity yet")?;
        let begun = self.by_slot.remove(&slot_of(conn)).filter(|it| it.conn == conn);
        let mut handshake = begun.map_or_else(|| Handshake::new(conn, identity), Ok)?;
        let taken = handshake.take(input);
        let mut answer = Vec::new();
        while handshake.tls.wants_write() {
            handshake.tls.write_tls(&mut answer).expect("a vector takes any bytes");
        }
        for chunk in answer.chunks(CHUNK_BYTES) {
            let mut bytes = [0; CHUNK_BYTES];
            bytes[..chunk.len()].copy_from_slice(chunk);
            self.unsent.push_back(Output::Bytes { conn, count: chunk.len(), bytes });
        }
        taken.map_err(explain)?;
        if handshake.tls.is_handshaking() {
            self.by_slot.insert(slot_of(conn), handshake);
            return Ok(Progress::NeedsInput);
        }
        let [client, server] = [&handshake.secrets.client, &handshake.secrets.server]
            .map(|it| it.get().expect("a finished handshake has its secrets").clone());
        self.unsent.push_back(Output::Secret { conn, secret: server });
        Ok(Progress::Done(client, identity.fingerprint()))
    }
}

impl Handshake {
    fn new(conn: ConnId, identity: &Identity) -> Result<Self, String> {
        let secrets = Arc::<Secrets>::default();
        let mut config = identity.config.clone();
        config.key_log = Arc::clone(&secrets) as _;
        Ok(Self { conn, tls: ServerConnection::new(Arc::new(config)).map_err(explain)?, secrets })
    }

    /// Gives rustls one record at a time, up to the handshake's last.
    fn take(&mut self, input: &mut Input) -> Result<(), Error> {
        while self.tls.is_handshaking()
            && let Some(length) = record::length(input.unread())
            && let Some(mut record) = input.unread().get(..length)
        {
            while !record.is_empty() {
                match self.tls.read_tls(&mut record) {
                    Ok(1..) => _ = self.tls.process_new_packets()?,
                    Ok(0) => return Err(Error::HandshakeNotComplete),
                    Err(why) => return Err(Error::General(why.to_string())),
                }
            }
            input.skip(length);
        }
        Ok(())
    }
}

fn explain(error: Error) -> String {
    match error {
        Error::PeerIncompatible(what) => format!(
            "the client must offer TLS 1.3 with TLS_AES_128_GCM_SHA256, X25519 and Ed25519 ({what:?})"
        ),
        Error::AlertReceived(alert) => format!(
            "the client has ended the handshake ({alert:?}); it may expect another fingerprint"
        ),
        other => other.to_string(),
    }
}
