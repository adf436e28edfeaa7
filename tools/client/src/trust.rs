//! When a client uses TLS, and which venue it then trusts.
//!
//! A venue is known by the fingerprint of its certificate. A client that was given none trusts the
//! first venue that establishes its session, and remembers it in a file beside its key.
//!
//! Invariants: a client never falls back to plain text, and never replaces that file.
//! Not here: the handshake (stream.rs).

use crate::event::DisconnectReason;
use crate::key::Key;
use gavel_types::VenueFingerprint;
use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, ErrorKind, Write};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

/// When a client uses TLS.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Encryption {
    /// With every address but one of loopback.
    #[default]
    BeyondLoopback,
    /// With loopback too, as at the end of a tunnel.
    Always,
    /// Never. From another host, the operator must have allowed the key plain text.
    Plaintext,
}

/// A client's settings for TLS.
#[derive(Clone, Debug, Default)]
pub struct Trust {
    pub encryption: Encryption,
    /// `None` while any venue is trusted.
    venues: Option<Vec<VenueFingerprint>>,
    /// Where `venues` are from, or where the first venue is to be remembered.
    file: Option<PathBuf>,
}

impl Trust {
    /// Trusts the venues that the file `KEY.venue` names, if the key was read from the file `KEY`.
    ///
    /// # Errors
    /// If that file exists, and cannot be read or has a line that is no fingerprint.
    pub fn beside(key: Option<&Key>) -> io::Result<Self> {
        let file = key.and_then(Key::path).map(|path| path.with_added_extension("venue"));
        let venues = file.as_deref().map(read).transpose()?.flatten();
        Ok(Self { encryption: Encryption::default(), venues, file })
    }

    /// Trusts these venues and no other.
    pub fn only(&mut self, venues: &[VenueFingerprint]) {
        self.venues = Some(venues.into());
        self.file = None;
    }

    pub(crate) fn uses_tls(&self, address: SocketAddr) -> bool {
        match self.encryption {
            Encryption::BeyondLoopback => !address.ip().to_canonical().is_loopback(),
            Encryption::Always => true,
            Encryption::Plaintext => false,
        }
    }

    pub(crate) fn check(&self, venue: VenueFingerprint) -> Result<(), DisconnectReason> {
        // A firm adds a venue's next identity while its clients run.
        let is_added = || {
            let now = self.file.as_deref().and_then(|file| read(file).ok()?);
            now.is_some_and(|venues| venues.contains(&venue))
        };
        match &self.venues {
            Some(venues) if !venues.contains(&venue) && !is_added() => {
                let place = self.file.as_deref().unwrap_or("the client's setting".as_ref());
                let names = Vec::from_iter(venues.iter().map(ToString::to_string));
                let names = if names.is_empty() { "none".into() } else { names.join(" and ") };
                let trusted = intern(format!("{} has {names}", place.display()));
                Err(DisconnectReason::OtherVenue { shown: venue, trusted })
            }
            _ => Ok(()),
        }
    }

    /// Notes a venue that has established the session. If it is the first, no other is trusted.
    pub(crate) fn remember(&mut self, venue: VenueFingerprint) -> Result<(), DisconnectReason> {
        if self.venues.is_none() {
            let stored = self.file.as_deref().map(|file| {
                store(file, venue).map_err(|why| {
                    let cause = intern(format!("{} cannot be made: {why}", file.display()));
                    DisconnectReason::VenueNotStored { shown: venue, cause }
                })
            });
            self.venues = Some(stored.transpose()?.flatten().unwrap_or_else(|| vec![venue]));
            self.check(venue)?;
        }
        Ok(())
    }
}

/// Keeps a text for a [`DisconnectReason`], which is `Copy`. Equal texts are kept once, and a text
/// tells only of the client's own settings, so no node can make them grow.
#[cold]
fn intern(text: String) -> &'static str {
    static TEXTS: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());
    let mut texts = TEXTS.lock().unwrap_or_else(PoisonError::into_inner);
    let kept = texts.get(&*text).copied().unwrap_or_else(|| text.leak());
    texts.insert(kept);
    kept
}

/// The fingerprints in a file, one on each line; `None` if there is no such file.
fn read(file: &Path) -> io::Result<Option<Vec<VenueFingerprint>>> {
    if !file.try_exists().unwrap_or(true) {
        return Ok(None);
    }
    let text = gavel_text::read(file).map_err(io::Error::other)?;
    let lines = (1..).zip(text.lines().map(str::trim));
    let parse = |(number, line): (usize, &str)| {
        let invalid = |why| format!("{}:{number}: {why}", file.display());
        line.parse().map_err(|why| io::Error::new(ErrorKind::InvalidData, invalid(why)))
    };
    let lines = lines.filter(|(_, line)| !line.is_empty() && !line.starts_with('#'));
    lines.map(parse).collect::<io::Result<_>>().map(Some)
}

/// Makes the file, whole or not at all. Returns what it names, since another client may be first.
fn store(file: &Path, venue: VenueFingerprint) -> io::Result<Option<Vec<VenueFingerprint>>> {
    // The name of a pipe does not lead to the same key at the next start.
    if file.with_extension("").metadata().is_ok_and(|key| !key.is_file()) {
        return Err(io::Error::other("the key is read from a pipe"));
    }
    let writer = format!("{}-{:?}.tmp", std::process::id(), std::thread::current().id());
    let half = file.with_added_extension(writer);
    let linked = File::create(&half).and_then(|mut out| {
        writeln!(out, "# The fingerprints of the venues that this key logs on to.\n{venue}")?;
        out.sync_all()?;
        std::fs::hard_link(&half, file)
    });
    // It is absent if it could not be made.
    let _ = std::fs::remove_file(&half);
    match linked {
        Err(why) if !file.exists() => Err(why),
        _ => read(file),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OWN: VenueFingerprint = VenueFingerprint([1; 32]);
    const OTHER: VenueFingerprint = VenueFingerprint([2; 32]);

    fn key_in(dir: &Path) -> Key {
        std::fs::write(dir.join("a.key"), "5a".repeat(32)).unwrap();
        Key::read(&dir.join("a.key")).unwrap()
    }

    #[test]
    fn the_first_venue_is_remembered_beside_the_key_and_no_other_is_trusted() {
        let dir = tempfile::tempdir().unwrap();
        let key = key_in(dir.path());
        let [mut first, mut rival] = [(); 2].map(|()| Trust::beside(Some(&key)).unwrap());
        assert_eq!(first.check(OTHER), Ok(()));
        assert_eq!(first.remember(OWN), Ok(()));
        let refusal = rival.remember(OTHER).unwrap_err().to_string();
        let file = dir.path().join("a.key.venue");
        let facts = format!("{OTHER}, which is not the venue's: {} has {OWN}.", file.display());
        assert!(refusal.contains(&facts), "{refusal}");
        rival.only(&[OTHER]);
        let refusal = rival.check(OWN).unwrap_err().to_string();
        assert!(refusal.contains(&format!("the client's setting has {OTHER}.")), "{refusal}");
        for trust in [first, Trust::beside(Some(&key)).unwrap()] {
            assert_eq!([OWN, OTHER].map(|it| trust.check(it).is_ok()), [true, false]);
        }
        assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 2);
    }

    #[test]
    fn the_file_may_name_two_venues_and_a_wrong_line_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let key = key_in(dir.path());
        let file = dir.path().join("a.key.venue");
        std::fs::write(&file, format!("\u{feff}# old and new\r\n{OWN}\r\n\r\n {OTHER}")).unwrap();
        let trust = Trust::beside(Some(&key)).unwrap();
        assert_eq!([OWN, OTHER].map(|it| trust.check(it)), [Ok(()); 2]);
        let next = VenueFingerprint([3; 32]);
        assert!(trust.check(next).is_err());
        std::fs::write(&file, format!("{OWN}\n{next}")).unwrap();
        assert_eq!(trust.check(next), Ok(()));
        std::fs::write(&file, format!("{OWN}\nabc")).unwrap();
        assert!(Trust::beside(Some(&key)).unwrap_err().to_string().contains("a.key.venue:2"));
    }

    #[test]
    fn a_venue_that_cannot_be_remembered_is_not_traded_with() {
        let dir = tempfile::tempdir().unwrap();
        let mut trust = Trust::beside(Some(&key_in(dir.path()))).unwrap();
        drop(dir);
        let refusal = trust.remember(OWN).unwrap_err();
        assert!(refusal.is_fatal() && refusal.to_string().contains("/a.key.venue cannot be made"));
    }

    #[test]
    fn a_key_from_a_pipe_needs_the_venues_fingerprint() {
        let (reader, mut writer) = io::pipe().unwrap();
        writer.write_all("5a".repeat(32).as_bytes()).unwrap();
        drop(writer);
        let path = format!("/dev/fd/{}", std::os::fd::AsRawFd::as_raw_fd(&reader));
        let mut trust = Trust::beside(Some(&Key::read(path.as_ref()).unwrap())).unwrap();
        let refusal = trust.remember(OWN).unwrap_err();
        assert!(refusal.is_fatal() && refusal.to_string().contains("from a pipe"), "{refusal}");
        trust.only(&[OWN]);
        assert_eq!(trust.remember(OWN), Ok(()));
    }
}
