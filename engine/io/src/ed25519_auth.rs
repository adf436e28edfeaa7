//! Ed25519 keys, challenges and signature verification.
//!
//! Inputs -> outputs: the system's randomness -> challenges and keys; signatures -> yes or no.
//! Invariants: a challenge is a keyed digest of its connection under a per-process secret, so it is
//! unpredictable and never repeats. Verification is strict: weak keys and signatures on which RFC
//! 8032 lets verifiers disagree are refused. Secrets are wiped on drop.
//! Limits: none.
//! Not here: whose key it is, what was to be signed (pipeline, wire).

use ed25519_dalek::{Signature, SigningKey, VerifyingKey};
use gavel_contract::Verifier;
use gavel_types::ConnId;
use sha2::{Digest, Sha256};
use std::fs::{File, OpenOptions};
use std::io::{self, Read, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use zeroize::Zeroizing;

/// The system's source of randomness. It never blocks once the system is up.
const RANDOM: &str = "/dev/urandom";

pub(crate) fn random() -> io::Result<Zeroizing<[u8; 32]>> {
    let mut bytes = Zeroizing::new([0; 32]);
    File::open(RANDOM)?.read_exact(&mut bytes[..])?;
    Ok(bytes)
}

/// Checks signatures.
pub struct Ed25519 {
    secret: Zeroizing<[u8; 32]>,
}

impl std::fmt::Debug for Ed25519 {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Ed25519")
    }
}

impl Ed25519 {
    /// A verifier with a new secret.
    ///
    /// # Errors
    /// If the system gives no randomness.
    pub fn new() -> io::Result<Self> {
        Ok(Self { secret: random()? })
    }
}

impl Verifier for Ed25519 {
    fn challenge(&self, conn: ConnId) -> [u8; 32] {
        let mut digest = Sha256::new();
        digest.update(b"gavel challenge");
        digest.update(&self.secret[..]);
        digest.update(conn.0.to_le_bytes());
        digest.finalize().into()
    }

    fn is_signed(&self, public_key: &[u8; 32], bytes: &[u8], signature: &[u8; 64]) -> bool {
        let Ok(key) = VerifyingKey::from_bytes(public_key) else { return false };
        key.verify_strict(bytes, &Signature::from_bytes(signature)).is_ok()
    }
}

/// True if these bytes are a public key under which only its holder can sign.
#[must_use]
pub fn is_public_key(bytes: &[u8; 32]) -> bool {
    VerifyingKey::from_bytes(bytes).is_ok_and(|key| !key.is_weak())
}

/// Makes a key, writes its secret to a new file that only its owner may read, and returns the
/// public key.
///
/// # Errors
/// If the file is there already or cannot be written, or the system gives no randomness.
pub fn make_key(path: &Path) -> io::Result<[u8; 32]> {
    let seed = random()?;
    write_secret(path, "Secret key of a Gavel client (Ed25519). Keep it.", &seed)?;
    Ok(SigningKey::from_bytes(&seed).verifying_key().to_bytes())
}

/// Makes the key that a cluster's nodes share, and writes it as [`make_key`] does.
///
/// # Errors
/// As [`make_key`].
pub fn make_cluster_key(path: &Path) -> io::Result<()> {
    let comment = "Key of a Gavel cluster: the same file on every node, and nowhere else.";
    write_secret(path, comment, &*random()?)
}

fn write_secret(path: &Path, comment: &str, secret: &[u8; 32]) -> io::Result<()> {
    let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)?;
    let mut text = Zeroizing::new(format!("# {comment}\n"));
    // With its room reserved, the text leaves no copy of the secret behind as it grows.
    text.reserve(2 * secret.len() + 1);
    for byte in secret {
        let digits = b"0123456789abcdef";
        text.push(char::from(digits[usize::from(byte >> 4)]));
        text.push(char::from(digits[usize::from(byte & 15)]));
    }
    text.push('\n');
    file.write_all(text.as_bytes())?;
    file.sync_all()
}

/// True if a secret's file of this mode is open to other users. systemd hands a credential over
/// with an access list, whose mask shows as the group's read bit.
#[must_use]
pub fn is_exposed(file: &Path, mode: u32) -> bool {
    let credentials = std::env::var_os("CREDENTIALS_DIRECTORY");
    let is_credential = credentials.is_some_and(|folder| file.parent() == Some(Path::new(&folder)));
    mode & if is_credential { 0o037 } else { 0o077 } != 0
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    fn signed(seed: u8, bytes: &[u8]) -> ([u8; 32], [u8; 64]) {
        use ed25519_dalek::Signer as _;
        let key = SigningKey::from_bytes(&[seed; 32]);
        (key.verifying_key().to_bytes(), key.sign(bytes).to_bytes())
    }

    #[test]
    fn a_signature_is_valid_only_for_its_key_and_its_bytes() {
        let verifier = Ed25519::new().unwrap();
        let (key, signature) = signed(1, b"these bytes");
        assert!(verifier.is_signed(&key, b"these bytes", &signature));
        assert!(!verifier.is_signed(&key, b"those bytes", &signature));
        assert!(!verifier.is_signed(&signed(2, b"").0, b"these bytes", &signature));
        for at in [0, 31, 32, 63] {
            let mut spoilt = signature;
            spoilt[at] ^= 1;
            assert!(!verifier.is_signed(&key, b"these bytes", &spoilt), "byte {at}");
        }
    }

    /// Any message can be signed for a key of small order without knowing a secret.
    #[test]
    fn weak_public_keys_are_refused() {
        let mut identity = [0; 32];
        identity[0] = 1;
        assert!(!is_public_key(&identity));
        assert!(!is_public_key(&[0; 32]));
        assert!(is_public_key(&signed(1, b"").0));
        let mut signature = [0; 64];
        signature[0] = 1;
        assert!(!Ed25519::new().unwrap().is_signed(&identity, b"anything", &signature));
    }

    #[test]
    fn a_challenge_differs_by_connection_and_by_process() {
        let one = Ed25519::new().unwrap();
        let other = Ed25519::new().unwrap();
        assert_eq!(one.challenge(ConnId(1)), one.challenge(ConnId(1)));
        assert_ne!(one.challenge(ConnId(1)), one.challenge(ConnId(2)));
        assert_ne!(one.challenge(ConnId(1)), other.challenge(ConnId(1)));
    }

    #[test]
    fn a_key_file_is_owner_only_and_never_overwritten() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("desk.key");
        let public_key = make_key(&path).unwrap();
        assert!(is_public_key(&public_key));
        let mode = std::fs::metadata(&path).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600);
        let before = std::fs::read_to_string(&path).unwrap();
        assert_eq!(make_key(&path).unwrap_err().kind(), io::ErrorKind::AlreadyExists);
        assert_eq!(std::fs::read_to_string(&path).unwrap(), before);
        assert!(before.lines().any(|line| line.len() == 64));
    }
}
