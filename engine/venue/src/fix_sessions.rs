//! What the definition of a FIX session means: its id, its password and its resets.
//!
//! Invariants: a session's id is a hash of its version, comp ids, firm and kind, so a firm never
//! finds another firm's reports in its session.
//! Limits: [`FIX_SESSIONS_MAX`], [`ACCOUNT_NAMES_MAX`].
//! Source: RFC 8018 (PBKDF2).

mod reset_schedule;

pub use reset_schedule::resets;
pub(crate) use reset_schedule::{ResetSchedule, ResetTimes};

pub use gavel_api::model::CANCEL_TYPES;
use gavel_api::model::{FixSession, PASSWORD_HASH_PREFIX};
use gavel_types::FirmId;
use ring::rand::{SecureRandom, SystemRandom};
use ring::{digest, pbkdf2};
use std::num::NonZeroU32;
use std::ops::RangeInclusive;

/// Most FIX sessions in the reference data.
pub const FIX_SESSIONS_MAX: usize = 8_192;
/// Most accounts to which one session gives names.
pub const ACCOUNT_NAMES_MAX: usize = 10_000;

/// The TargetCompID of a session that sets none, and of a gateway that takes unregistered sessions.
pub const DEFAULT_TARGET: &str = "GAVEL";
/// The supported values of BeginString. The first is the default.
pub const VERSIONS: [&str; 3] = ["FIX.4.4", "FIX.4.2", "FIXT.1.1"];
/// The `cancel_after_ms` of a session that names none. It outlasts a failover of the primary.
pub const DEFAULT_CANCEL_AFTER_MS: u32 = 2_000;
/// The value of `reset` for a session whose sequence numbers begin at 1 on every connection.
pub const RESET_AT_LOGON: &str = "logon";

/// The iterations of a new hash, as OWASP advises for PBKDF2 with SHA-256.
const ITERATIONS: NonZeroU32 = NonZeroU32::new(600_000).expect("it is not 0");
const ITERATIONS_ALLOWED: RangeInclusive<u32> = 1_000..=1_000_000;

/// BeginString, and SenderCompID and TargetCompID of the firm's messages.
pub type CompIds<'a> = [&'a str; 3];

/// The names under which a session of the reference data logs on.
#[must_use]
pub fn comp_ids(session: &FixSession) -> CompIds<'_> {
    [&session.version, &session.sender_comp_id, &session.target_comp_id]
        .map(|it| it.as_deref().unwrap_or_default())
}

/// True if `new` sets another password or certificate than `old`, so earlier logons may be invalid.
#[must_use]
pub fn withdraws(old: &FixSession, new: &FixSession) -> bool {
    let is_new = |old: &Option<String>, new: &Option<String>| new.is_some() && new != old;
    is_new(&old.password_hash, &new.password_hash) || is_new(&old.certificate, &new.certificate)
}

/// The id of a session's entry in the reference data, and the second half of its UUID.
#[must_use]
pub fn fix_id(names: CompIds<'_>, firm: FirmId, is_drop_copy: bool) -> u64 {
    let text = format!("{}\x01{}\x01{is_drop_copy}", names.join("\x01"), firm.0);
    let digest = digest::digest(&digest::SHA256, text.as_bytes());
    u64::from_be_bytes(*digest.as_ref().first_chunk().expect("a digest has 32 bytes"))
}

/// A salted hash of a password. Its text is `pbkdf2-sha256$ITERATIONS$SALT$HASH`, in hex digits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PasswordHash {
    iterations: NonZeroU32,
    salt: u128,
    hash: [u128; 2],
}

impl PasswordHash {
    /// Hashes a password with a new salt; `None` if the system gives no randomness.
    #[must_use]
    pub fn new(password: &[u8]) -> Option<Self> {
        let mut salt = [0; 16];
        let mut hash = [[0; 16]; 2];
        SystemRandom::new().fill(&mut salt).ok()?;
        let algorithm = pbkdf2::PBKDF2_HMAC_SHA256;
        pbkdf2::derive(algorithm, ITERATIONS, &salt, password, hash.as_flattened_mut());
        let salt = u128::from_be_bytes(salt);
        let hash = hash.map(u128::from_be_bytes);
        Some(Self { iterations: ITERATIONS, salt, hash })
    }

    /// Reads the text of a hash.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let (iterations, rest) = text.strip_prefix(PASSWORD_HASH_PREFIX)?.split_once('$')?;
        let (salt, hash) = rest.split_once('$')?;
        let (head, tail) = hash.split_at_checked(32)?;
        let hex = |text: &str| u128::from_str_radix(text, 16).ok().filter(|_| text.len() == 32);
        let iterations = iterations.parse().ok().filter(|it| ITERATIONS_ALLOWED.contains(it))?;
        let hash = [hex(head)?, hex(tail)?];
        Some(Self { iterations: NonZeroU32::new(iterations)?, salt: hex(salt)?, hash })
    }

    /// True if `password` is the one that was hashed. The comparison takes constant time.
    #[must_use]
    pub fn admits(&self, password: &[u8]) -> bool {
        let salt = self.salt.to_be_bytes();
        let hash = self.hash.map(u128::to_be_bytes);
        let algorithm = pbkdf2::PBKDF2_HMAC_SHA256;
        pbkdf2::verify(algorithm, self.iterations, &salt, password, hash.as_flattened()).is_ok()
    }
}

impl std::fmt::Display for PasswordHash {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { iterations, salt, hash: [head, tail] } = self;
        write!(f, "{PASSWORD_HASH_PREFIX}{iterations}${salt:032x}${head:032x}{tail:032x}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::instant;
    use gavel_api::model::FixTerms;
    use gavel_types::Nanos;

    #[test]
    fn a_hash_admits_its_password_only() {
        let text = PasswordHash::new(b"secret").unwrap().to_string();
        assert_ne!(text, PasswordHash::new(b"secret").unwrap().to_string(), "it is salted");
        let hash = PasswordHash::parse(&text).unwrap();
        assert_eq!(
            [&b"secret"[..], b"Secret", b""].map(|it| hash.admits(it)),
            [true, false, false]
        );
        for wrong in ["secret", &text[..text.len() - 1], &text.replace("$600000$", "$9999999$")] {
            assert_eq!(PasswordHash::parse(wrong), None, "{wrong}");
        }
    }

    /// The digits are those of Python's hashlib.pbkdf2_hmac.
    #[test]
    fn a_hash_of_an_earlier_release_still_admits_its_password() {
        let text = "pbkdf2-sha256$10000$000102030405060708090a0b0c0d0e0f$\
                    38898ec86290bc0f1630837c5b0b9c9546450f2929098fd1c5638b05339ef1f8";
        assert!(PasswordHash::parse(text).unwrap().admits(b"secret"));
    }

    /// Sessions would lose their sequence numbers if a later build derived another id.
    #[test]
    fn the_id_of_a_session_never_changes() {
        assert_eq!(fix_id(["FIX.4.4", "ACME", "GAVEL"], FirmId(1), false), 0x71bf_2085_f149_864e);
    }

    #[test]
    fn a_weekly_reset_follows_the_local_clock_and_begins_when_it_is_set() {
        let definition = FixSession {
            reset: Some(String::from("17:00").into()),
            reset_zone: Some("America/New_York".into()),
            reset_days: Some(vec!["sun".into()]),
            ..FixSession::default()
        };
        // Wednesday, 4 March 2026. The clocks change on the Sunday after it.
        let now = Nanos(1_772_625_600_000_000_000);
        let times = |reset_since_ns| {
            let definition = definition.clone();
            let reset_times = Vec::new();
            let terms = FixTerms { definition, reset_since_ns, reset_times, numbers: None };
            resets(&terms, now).unwrap().into_iter().map(instant).collect::<Vec<_>>()
        };
        assert_eq!(times(0), ["2026-03-01T22:00:00Z", "2026-03-08T21:00:00Z"]);
        assert_eq!(times(now.0), ["2026-03-08T21:00:00Z"]);
    }
}
