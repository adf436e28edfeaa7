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
use std::fs::File;
use std::io::{self, ErrorKind, Write};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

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
    /// Where the first venue is remembered.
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
    }

    pub(crate) fn uses_tls(&self, address: SocketAddr) -> bool {
        match self.encryption {
            Encryption::BeyondLoopback => !address.ip().to_canonical().is_loopback(),
            Encryption::Always => true,
            Encryption::Plaintext => false,
        }
    }

    pub(crate) fn check(&self, venue: VenueFingerprint) -> Result<(), DisconnectReason> {
        let is_trusted = self.venues.as_ref().is_none_or(|venues| venues.contains(&venue));
        if is_trusted { Ok(()) } else { Err(DisconnectReason::OtherVenue(venue)) }
    }

    /// Notes a venue that has established the session. If it is the first, no other is trusted.
    pub(crate) fn remember(&mut self, venue: VenueFingerprint) -> Result<(), DisconnectReason> {
        if self.venues.is_none() {
            let stored = self.file.as_deref().map(|file| store(file, venue)).transpose();
            let stored = stored.map_err(|_| DisconnectReason::VenueNotStored(venue))?;
            self.venues = Some(stored.flatten().unwrap_or_else(|| vec![venue]));
            self.check(venue)?;
        }
        Ok(())
    }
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
        assert_eq!(rival.remember(OTHER), Err(DisconnectReason::OtherVenue(OTHER)));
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
        std::fs::write(&file, format!("{OWN}\nabc")).unwrap();
        assert!(Trust::beside(Some(&key)).unwrap_err().to_string().contains("a.key.venue:2"));
    }

    #[test]
    fn a_venue_that_cannot_be_remembered_is_not_traded_with() {
        let dir = tempfile::tempdir().unwrap();
        let mut trust = Trust::beside(Some(&key_in(dir.path()))).unwrap();
        drop(dir);
        assert_eq!(trust.remember(OWN), Err(DisconnectReason::VenueNotStored(OWN)));
    }
}
