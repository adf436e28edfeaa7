//! The reading half: tells TLS from plain text, and opens records.
//!
//! Invariants: the transport is read only while no whole record waits, so every waiting record was
//! completed by the last read. A slot's buffer is with one handshaker or here.
//! Limits: [`WASTE_MAX`].

use crate::handshake::{Job, Progress, Step};
use crate::record::{self, DATA, HEAD_BYTES, KEY_UPDATE, Keys, OVERHEAD_BYTES, RECORD_BYTES_MAX};
use crate::{UpdateRequests, slot_of};
use gavel_contract::{Ingress, IngressEvent, Now, Origin, Protocol, Received};
use gavel_link::{Reader, Writer, announced, ring};
use gavel_types::{ConnId, Nanos, VenueFingerprint};
use std::ops::Range;
use std::sync::atomic::Ordering::Relaxed;

/// The gateway's quota counts only frames. So records that cost time and bring none are counted
/// here as *waste*, in units of about one short record. At this much, the connection goes behind
/// all others. Each useful record makes up for one unit.
pub(crate) const WASTE_MAX: usize = 64;
const KEY_UPDATE_WASTE: usize = 16;
const PADDING_BYTES_PER_WASTE: usize = 512;
/// A record with fewer plain bytes holds no whole frame.
const USEFUL_BYTES_MIN: usize = 12;

pub(crate) const SLOT_BYTES: usize = RECORD_BYTES_MAX + size_of::<Reading>();

/// The most jobs that wait for a handshaker with this many slots: one handshake each, and as many
/// reports of bad records.
pub(crate) const fn jobs_max(slots: usize) -> usize {
    2 * slots
}

/// A connection's bytes from the transport.
pub(crate) struct Input {
    bytes: Box<[u8]>,
    unread: Range<usize>,
}

impl Input {
    #[inline]
    pub(crate) fn unread(&self) -> &[u8] {
        &self.bytes[self.unread.clone()]
    }

    #[inline]
    pub(crate) fn skip(&mut self, count: usize) {
        self.unread.start += count;
    }

    /// The room behind the unread bytes, which are less than a record.
    #[inline]
    fn room(&mut self) -> &mut [u8] {
        if self.unread.start > 0 {
            if !self.unread.is_empty() {
                self.bytes.copy_within(self.unread.clone(), 0);
            }
            self.unread = 0..self.unread.len();
        }
        &mut self.bytes[self.unread.end..]
    }
}

#[allow(clippy::large_enum_variant, reason = "keys are kept without an allocation")]
enum Stage {
    Unknown,
    Handshake,
    Open(Keys, VenueFingerprint),
    /// It is closed once its plain bytes are taken. It has the protocol that it had before.
    Ended(Protocol),
}

/// A connection that is not known to be plain text.
struct Reading {
    conn: ConnId,
    stage: Stage,
    /// `None` while a handshaker has it, perhaps for the slot's former connection.
    input: Option<Input>,
    /// The bytes of the last opened record that the gateway has not taken.
    plain: Range<usize>,
    /// When the bytes of the last read arrived.
    arrived: Nanos,
    /// How many bytes of a KeyUpdate have come.
    update_bytes: usize,
    waste: usize,
    /// The slot is in [`TlsIngress::deferred`].
    is_deferred: bool,
}

/// Why opening records has stopped.
enum Stop {
    NeedsBytes,
    NoRoom,
    Wasteful,
    Closed,
    Invalid,
}

pub(crate) struct Links {
    pub(crate) jobs: Writer<Job>,
    pub(crate) steps: Reader<Step>,
}

/// An [`Ingress`] that gives the plain bytes of TLS connections, and passes others through.
pub struct TlsIngress<I> {
    port: I,
    /// For each slot: its newest connection that is plain text.
    plain: Box<[ConnId]>,
    readings: Box<[Reading]>,
    handshakers: Box<[Links]>,
    /// The slots that have wasted their turn, and are read again in a later duty cycle.
    deferred: (Writer<usize>, Reader<usize>),
    update_requests: UpdateRequests,
    #[cfg(feature = "mutate")]
    pub mutation: Option<crate::Mutation>,
}

impl<I> TlsIngress<I> {
    pub(crate) fn new(port: I, handshakers: Vec<Links>, update_requests: UpdateRequests) -> Self {
        let slots = update_requests.len();
        let reading = |_| Reading {
            conn: ConnId::NONE,
            stage: Stage::Unknown,
            // A non-zero fill touches every page now, so the hot path takes no page faults.
            input: Some(Input { bytes: vec![0xA5; RECORD_BYTES_MAX].into(), unread: 0..0 }),
            plain: 0..0,
            arrived: Nanos(0),
            update_bytes: 0,
            waste: 0,
            is_deferred: false,
        };
        Self {
            port,
            plain: vec![ConnId::NONE; slots].into(),
            readings: (0..slots).map(reading).collect(),
            handshakers: handshakers.into(),
            deferred: announced(ring(slots.next_power_of_two())),
            update_requests,
            #[cfg(feature = "mutate")]
            mutation: None,
        }
    }

    /// The transport that is wrapped.
    pub fn transport(&self) -> &I {
        &self.port
    }
}

impl<I: Ingress> TlsIngress<I> {
    #[inline(never)]
    fn recv_records(&mut self, conn: ConnId, into: &mut [u8]) -> Received {
        let slot = slot_of(conn);
        if self.readings[slot].conn != conn {
            self.readings[slot].begin(conn);
        }
        loop {
            let reading = &mut self.readings[slot];
            if reading.is_deferred || reading.input.is_none() {
                return Received::Empty;
            }
            let (count, stop) = match reading.stage {
                Stage::Unknown => return self.recv_first(conn, into),
                Stage::Ended(_) => return Received::Closed,
                Stage::Handshake => (0, self.lend_records(conn)),
                Stage::Open(..) => reading.open_records(into, &self.update_requests),
            };
            let is_stopped = !matches!(stop, Stop::NeedsBytes);
            if is_stopped {
                self.on_stop(conn, &stop);
            }
            let reading = &mut self.readings[slot];
            if count > 0 {
                return Received::Bytes(count, reading.arrived);
            }
            if let Some(input) = reading.input.as_mut().filter(|_| !is_stopped) {
                match self.port.recv(conn, input.room()) {
                    #[cfg(feature = "mutate")]
                    Received::Bytes(count, _)
                        if self.mutation == Some(crate::Mutation::HalfRecordHoldsPlace)
                            && !input.unread.is_empty() =>
                    {
                        input.unread.end += count;
                    }
                    Received::Bytes(count, arrived) => {
                        input.unread.end += count;
                        reading.arrived = arrived.max(reading.arrived);
                    }
                    nothing => return nothing,
                }
            }
        }
    }

    /// Reads a connection's first bytes, which tell its protocol.
    #[cold]
    fn recv_first(&mut self, conn: ConnId, into: &mut [u8]) -> Received {
        let most = into.len().min(RECORD_BYTES_MAX);
        let received = self.port.recv(conn, &mut into[..most]);
        let Received::Bytes(count, arrived) = received else { return received };
        if into[0] != record::HANDSHAKE {
            self.plain[slot_of(conn)] = conn;
            return received;
        }
        let reading = &mut self.readings[slot_of(conn)];
        let input = reading.input.as_mut().expect("no connection is read without its buffer");
        input.bytes[..count].copy_from_slice(&into[..count]);
        input.unread = 0..count;
        reading.arrived = arrived;
        reading.stage = Stage::Handshake;
        self.recv_records(conn, into)
    }

    /// Lends the buffer to a handshaker, if it has a whole record.
    #[cold]
    fn lend_records(&mut self, conn: ConnId) -> Stop {
        let input = &mut self.readings[slot_of(conn)].input;
        let unread = input.as_ref().map_or(&[][..], Input::unread);
        match record::length(unread) {
            Some(length) if length > RECORD_BYTES_MAX => return Stop::Invalid,
            Some(length) if length <= unread.len() => {}
            _ => return Stop::NeedsBytes,
        }
        let input = input.take().expect("it has a record");
        let address = self.port.origin(conn).address;
        self.jobs_of(conn).push_and_wake(Job::Handshake { conn, address, input });
        Stop::NoRoom
    }

    #[inline(never)]
    fn on_stop(&mut self, conn: ConnId, stop: &Stop) {
        let slot = slot_of(conn);
        match stop {
            Stop::NeedsBytes | Stop::NoRoom => {}
            Stop::Wasteful => {
                self.readings[slot].is_deferred = true;
                self.deferred.0.push(slot);
            }
            Stop::Closed | Stop::Invalid => {
                let Origin { address, protocol, .. } = self.origin(conn);
                self.readings[slot].stage = Stage::Ended(protocol);
                let jobs = self.jobs_of(conn);
                if matches!(stop, Stop::Invalid) && jobs.free() > jobs.depth() / 2 {
                    jobs.push_and_wake(Job::BadRecord(address));
                }
            }
        }
    }

    fn jobs_of(&mut self, conn: ConnId) -> &mut Writer<Job> {
        &mut self.handshakers[slot_of(conn) % self.handshakers.len()].jobs
    }

    /// Takes a buffer back. Returns the slot's present connection, which may have waited for it.
    fn take_step(&mut self, Step { conn, input, progress }: Step) -> ConnId {
        let reading = &mut self.readings[slot_of(conn)];
        reading.input = Some(input);
        if reading.conn == conn {
            reading.stage = match progress {
                Progress::NeedsInput => Stage::Handshake,
                Progress::Failed => Stage::Ended(Protocol::Handshake),
                Progress::Done(secret, venue) => Stage::Open(Keys::new(secret), venue),
            };
        }
        reading.conn
    }
}

impl Reading {
    #[cold]
    fn begin(&mut self, conn: ConnId) {
        self.conn = conn;
        self.stage = Stage::Unknown;
        self.plain = 0..0;
        self.update_bytes = 0;
        self.waste = 0;
    }

    /// Copies the plain bytes of the whole records to `into`. Returns how many.
    #[inline]
    fn open_records(&mut self, into: &mut [u8], requests: &UpdateRequests) -> (usize, Stop) {
        let mut count = 0;
        loop {
            let input = self.input.as_ref().expect("an open connection has its buffer");
            if !self.plain.is_empty() {
                let taken = self.plain.len().min(into.len() - count);
                into[count..][..taken].copy_from_slice(&input.bytes[self.plain.start..][..taken]);
                self.plain.start += taken;
                count += taken;
                if count == into.len() {
                    return (count, Stop::NoRoom);
                }
            }
            match record::length(input.unread()) {
                Some(length) if length > RECORD_BYTES_MAX => return (count, Stop::Invalid),
                Some(length) if length <= input.unread.len() => {
                    if let Err(stop) = self.open_record(length, requests) {
                        return (count, stop);
                    }
                }
                _ => return (count, Stop::NeedsBytes),
            }
        }
    }

    #[inline]
    fn open_record(&mut self, length: usize, requests: &UpdateRequests) -> Result<(), Stop> {
        let (Stage::Open(keys, _), Some(input)) = (&mut self.stage, &mut self.input) else {
            unreachable!("only an open connection has records to open");
        };
        if self.waste >= WASTE_MAX {
            self.waste = 0;
            return Err(Stop::Wasteful);
        }
        let at = input.unread.start;
        let (content_type, count) =
            keys.open(&mut input.bytes[at..][..length]).ok_or(Stop::Invalid)?;
        input.skip(length);
        let plain = at + HEAD_BYTES..at + HEAD_BYTES + count;
        self.waste += (length - OVERHEAD_BYTES - count) / PADDING_BYTES_PER_WASTE + 1;
        match content_type {
            DATA if self.update_bytes == 0 => {
                self.plain = plain;
                if count >= USEFUL_BYTES_MIN {
                    self.waste = self.waste.saturating_sub(2);
                }
                Ok(())
            }
            record::HANDSHAKE => self.take_key_update(plain, requests),
            record::ALERT => Err(Stop::Closed),
            _ => Err(Stop::Invalid),
        }
    }

    /// Takes a KeyUpdate or a part of one, the only message that may follow a client's handshake.
    #[cold]
    fn take_key_update(&mut self, at: Range<usize>, requests: &UpdateRequests) -> Result<(), Stop> {
        let (Stage::Open(keys, _), Some(input)) = (&mut self.stage, &self.input) else {
            unreachable!("only an open connection has records to open");
        };
        let (_, head) = KEY_UPDATE.split_last().expect("it has five bytes");
        let missing = &head[self.update_bytes..];
        let part = &input.bytes[at];
        match part.strip_prefix(missing) {
            Some([asks @ (0 | 1)]) => {
                keys.update();
                requests[slot_of(self.conn)].fetch_or(*asks == 1, Relaxed);
                self.update_bytes = 0;
                self.waste += KEY_UPDATE_WASTE;
            }
            _ if !part.is_empty() && missing.starts_with(part) => self.update_bytes += part.len(),
            _ => return Err(Stop::Invalid),
        }
        Ok(())
    }
}

impl<I: Ingress> Ingress for TlsIngress<I> {
    #[inline(always)]
    fn due_at(&mut self) -> Nanos {
        self.port.due_at()
    }

    #[inline(always)]
    fn poll(&mut self, now: Now) -> Option<IngressEvent> {
        self.port.poll(now)
    }

    #[inline(always)]
    fn cutoff(&self) -> Nanos {
        self.port.cutoff()
    }

    #[inline(always)]
    fn time(&self) -> Nanos {
        self.port.time()
    }

    #[inline(always)]
    fn utc_of(&self, time: Nanos) -> Nanos {
        self.port.utc_of(time)
    }

    #[inline(always)]
    fn recv(&mut self, conn: ConnId, into: &mut [u8]) -> Received {
        if self.plain[slot_of(conn)] == conn {
            self.port.recv(conn, into)
        } else {
            self.recv_records(conn, into)
        }
    }

    fn release(&mut self, conn: ConnId) {
        self.readings[slot_of(conn)].begin(ConnId::NONE);
        self.port.release(conn);
    }

    fn origin(&self, conn: ConnId) -> Origin {
        let reading = &self.readings[slot_of(conn)];
        let protocol = match reading.stage {
            _ if self.plain[slot_of(conn)] == conn => Protocol::Plain,
            _ if reading.conn != conn => Protocol::Unknown,
            Stage::Unknown => Protocol::Unknown,
            Stage::Handshake => Protocol::Handshake,
            Stage::Open(_, venue) => Protocol::Tls(venue),
            Stage::Ended(protocol) => protocol,
        };
        Origin { protocol, ..self.port.origin(conn) }
    }

    fn is_trusted(&mut self, conn: ConnId) -> bool {
        self.port.is_trusted(conn)
    }

    fn has_news(&self) -> bool {
        self.deferred.1.has_news() || self.handshakers.iter().any(|it| it.steps.has_news())
    }

    fn take_news(&mut self) -> Option<ConnId> {
        if let Some(step) = self.handshakers.iter_mut().find_map(|it| it.steps.pop()) {
            return Some(self.take_step(step));
        }
        let reading = &mut self.readings[self.deferred.1.pop()?];
        reading.is_deferred = false;
        reading.arrived = self.port.time();
        Some(reading.conn)
    }
}
