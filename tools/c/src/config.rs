//! A client's configuration: checks it, resolves its names, and reads its key.

use crate::client::gavel_checkpoint;
use crate::pointers::{Versioned, text};
use crate::status::{GAVEL_API_VERSION, GAVEL_ERROR_ARGUMENT, GAVEL_ERROR_LIBRARY_TOO_OLD};
use crate::status::{Outcome, fail, invalid, system};
use gavel_client::{Checkpoint, Client, ClientConfig, Encryption, Follow, Key};
use gavel_types::{AckRule, SessionUuid, VenueFingerprint};
use std::ffi::c_char;
use std::io::{ErrorKind, Read};
use std::net::{SocketAddr, ToSocketAddrs};
use std::time::Duration;

/// The most that in_flight_max and acknowledged_max may be. Their memory is allocated at once.
pub const GAVEL_QUEUE_MAX: u32 = 1048576;

/// Follows a redirect to any address that a node names, and not only to a configured one.
pub const GAVEL_CONFIG_FOLLOW_ANY: u32 = 1;
/// Where the cluster's rule is `memory`, accepts reports before their orders are on any disk.
pub const GAVEL_CONFIG_ACCEPT_MEMORY: u32 = 2;
/// After an outage, also sends a queued order that a later request cancels.
pub const GAVEL_CONFIG_SEND_CANCELLED_ORDERS: u32 = 4;
/// The venue cancels the session's orders when the connection is lost.
pub const GAVEL_CONFIG_CANCEL_ON_DISCONNECT: u32 = 8;
/// The venue cancels the session's orders when the client is closed.
pub const GAVEL_CONFIG_CANCEL_ON_CLOSE: u32 = 16;
/// Uses TLS with loopback too, as at the end of a tunnel. By default only other addresses get TLS.
pub const GAVEL_CONFIG_ALWAYS_TLS: u32 = 32;
/// Never uses TLS. From another host, the venue's operator must have allowed the key plain text.
pub const GAVEL_CONFIG_PLAINTEXT: u32 = 64;

const FLAGS_KNOWN: u32 = 2 * GAVEL_CONFIG_PLAINTEXT - 1;

/// How to connect. Begin with GAVEL_CONFIG_INIT; a field that is 0 has its default. The library
/// keeps none of the pointers.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_config {
    pub size: u32,
    /// GAVEL_API_VERSION.
    pub api_version: u32,
    /// The nodes, as "HOST:PORT,HOST:PORT". Every address of each name is tried.
    pub addresses: *const c_char,
    /// The path of a key file, if the venue has keys.
    pub key_file: *const c_char,
    /// In place of key_file: the 32 bytes of the secret key.
    pub key_seed: *const u8,
    /// The session's id, which no other client may use. By default it is random.
    pub session: [u8; 16],
    /// Where an earlier process of this session has stopped.
    pub resume: *const gavel_checkpoint,
    /// A set of GAVEL_CONFIG_ bits.
    pub flags: u32,
    /// A GAVEL_ACK_RULE_ code for which reports wait where the cluster's rule is weaker.
    pub ack_rule: u32,
    /// Default: 5,000.
    pub keepalive_ms: u32,
    /// How long a node may take to answer a logon. Default: 10,000.
    pub answer_timeout_ms: u32,
    /// How long the client tries to get a session. Default: 60,000.
    pub give_up_after_ms: u32,
    /// The delay before a cancel on disconnect or on close.
    pub cod_window_ms: u32,
    /// The most requests that wait for their answers. Default: 1,024.
    pub in_flight_max: u32,
    /// The most answers that are remembered for a rollback. Default: 65,536.
    pub acknowledged_max: u32,
    /// After an outage, older queued orders are withdrawn, and older replaces become cancels.
    pub order_age_max_ms: u64,
    /// The venues that are trusted in TLS, as "HEX,HEX". By default they are those in the file
    /// KEY.venue beside key_file, or else the first venue, which is then written there.
    pub fingerprints: *const c_char,
}

// SAFETY: it begins with its size, and has only integers and raw pointers, without padding.
unsafe impl Versioned for gavel_config {}

impl gavel_config {
    /// Makes the client that the configuration describes, and returns it with its session's id.
    ///
    /// # Safety
    /// Each pointer is null or valid.
    pub(crate) unsafe fn connect(&self) -> Outcome<(Client, SessionUuid)> {
        check_api_version(self.api_version)?;
        if self.flags & !FLAGS_KNOWN != 0 {
            return Err(invalid("flags", self.flags));
        }
        let has = |flag| self.flags & flag != 0;
        // SAFETY: the caller's guarantee.
        let addrs = resolve(unsafe { text(self.addresses, "addresses") }?)?;
        // SAFETY: as above.
        let resume = unsafe { self.checkpoint() }?;
        // SAFETY: as above.
        let key = unsafe { self.key() }?;
        let session = self.session()?;
        let default = ClientConfig::new(addrs[0], session);
        let or = |value, default| if value == 0 { default } else { value };
        let queue = |name, value, default| match value {
            0 => Ok(default),
            1..=GAVEL_QUEUE_MAX => Ok(value as usize),
            _ => Err(invalid(name, format_args!("above {GAVEL_QUEUE_MAX}"))),
        };
        let config = ClientConfig {
            addrs,
            resume,
            key,
            cod_type: u8::from(has(GAVEL_CONFIG_CANCEL_ON_DISCONNECT))
                | u8::from(has(GAVEL_CONFIG_CANCEL_ON_CLOSE)) << 1,
            cod_window_ms: self.cod_window_ms.into(),
            keepalive_ms: or(self.keepalive_ms, default.keepalive_ms),
            answer_timeout_ms: or(self.answer_timeout_ms, default.answer_timeout_ms),
            give_up_after_ms: or(self.give_up_after_ms, default.give_up_after_ms),
            in_flight_max: queue("in_flight_max", self.in_flight_max, default.in_flight_max)?,
            acknowledged_max: queue(
                "acknowledged_max",
                self.acknowledged_max,
                default.acknowledged_max,
            )?,
            ..default
        };
        let follow = if has(GAVEL_CONFIG_FOLLOW_ANY) { Follow::Any } else { Follow::Configured };
        let mut client = Client::connect_following(config, follow).map_err(system)?;
        // SAFETY: as above.
        unsafe { self.set_up(&mut client) }?;
        Ok((client, session))
    }

    /// Gives a new client the settings that its `ClientConfig` lacks.
    unsafe fn set_up(&self, client: &mut Client) -> Outcome {
        let has = |flag| self.flags & flag != 0;
        client.prepare_updates();
        match u8::try_from(self.ack_rule).ok().and_then(AckRule::from_code) {
            Some(rule) => client.require_ack(rule),
            None if self.ack_rule != 0 => return Err(invalid("ack_rule", self.ack_rule)),
            None => {}
        }
        if has(GAVEL_CONFIG_ACCEPT_MEMORY) {
            client.accept_memory();
        }
        if has(GAVEL_CONFIG_SEND_CANCELLED_ORDERS) {
            client.send_cancelled_orders();
        }
        if self.order_age_max_ms != 0 {
            client.limit_order_age(Duration::from_millis(self.order_age_max_ms));
        }
        if has(GAVEL_CONFIG_PLAINTEXT) {
            if has(GAVEL_CONFIG_ALWAYS_TLS) || !self.fingerprints.is_null() {
                let why =
                    "GAVEL_CONFIG_PLAINTEXT excludes GAVEL_CONFIG_ALWAYS_TLS and fingerprints";
                return Err(fail(GAVEL_ERROR_ARGUMENT, why));
            }
            client.set_encryption(Encryption::Plaintext);
        }
        if has(GAVEL_CONFIG_ALWAYS_TLS) || !self.fingerprints.is_null() {
            client.set_encryption(Encryption::Always);
        }
        if !self.fingerprints.is_null() {
            // SAFETY: the caller of `connect` guarantees the pointer.
            let list = unsafe { text(self.fingerprints, "fingerprints") }?;
            let venues: Result<Vec<VenueFingerprint>, _> =
                list.split(',').map(str::parse).collect();
            client.trust(&venues.map_err(|why| fail(GAVEL_ERROR_ARGUMENT, why))?);
        }
        Ok(())
    }

    fn session(&self) -> Outcome<SessionUuid> {
        let mut id = self.session;
        if id == [0; 16] {
            let read =
                std::fs::File::open("/dev/urandom").and_then(|mut it| it.read_exact(&mut id));
            read.map_err(|error| system(format_args!("no random session id: {error}")))?;
        }
        Ok(SessionUuid(id))
    }

    unsafe fn checkpoint(&self) -> Outcome<Option<Checkpoint>> {
        // SAFETY: the caller of `connect` guarantees the pointer.
        let Some(resume) = (unsafe { self.resume.as_ref() }) else { return Ok(None) };
        if self.session == [0; 16] {
            return Err(fail(GAVEL_ERROR_ARGUMENT, "resume needs the id of its session"));
        }
        let checkpoint = Checkpoint::from_bytes(&resume.bytes);
        checkpoint.map(Some).ok_or_else(|| fail(GAVEL_ERROR_ARGUMENT, "resume is no checkpoint"))
    }

    unsafe fn key(&self) -> Outcome<Option<Key>> {
        // SAFETY: the caller of `connect` guarantees the pointer.
        let seed = unsafe { self.key_seed.cast::<[u8; 32]>().as_ref() };
        if self.key_file.is_null() {
            return Ok(seed.map(Key::from_seed));
        }
        if seed.is_some() {
            return Err(fail(GAVEL_ERROR_ARGUMENT, "give key_file or key_seed, not both"));
        }
        // SAFETY: as above.
        let path = unsafe { text(self.key_file, "key_file") }?;
        Key::read(path.as_ref()).map(Some).map_err(system)
    }
}

/// Refuses a program that may read fields which this library does not write.
pub(crate) fn check_api_version(version: u32) -> Outcome {
    if version == 0 {
        return Err(invalid("api_version", "0: set it to GAVEL_API_VERSION"));
    }
    if version > GAVEL_API_VERSION {
        let why = format_args!(
            "the program needs version {version} of the interface, and this library has \
             {GAVEL_API_VERSION}"
        );
        return Err(fail(GAVEL_ERROR_LIBRARY_TOO_OLD, why));
    }
    Ok(())
}

/// Every address of each name in a list, without repeats. There is at least one.
pub(crate) fn resolve(list: &str) -> Outcome<Vec<SocketAddr>> {
    let mut all = Vec::new();
    for name in list.split(',').map(str::trim) {
        let found = name.to_socket_addrs().map_err(|error| match error.kind() {
            ErrorKind::InvalidInput => {
                invalid("an address", format_args!("{name:?}: use HOST:PORT"))
            }
            _ => system(format_args!("{name}: {error}")),
        })?;
        for address in found {
            if !all.contains(&address) {
                all.push(address);
            }
        }
    }
    if all.is_empty() { Err(system(format_args!("{list} has no address"))) } else { Ok(all) }
}
