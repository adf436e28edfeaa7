//! The hash by which clients know a venue's TLS certificate.

use core::fmt;
use core::str::FromStr;

/// The SHA-256 of a venue's certificate (DER). As text it is 64 hex digits.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct VenueFingerprint(pub [u8; 32]);

/// A text that is no [`VenueFingerprint`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BadFingerprint;

impl fmt::Display for BadFingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a venue's fingerprint has 64 hex digits, as `gavel status` shows them")
    }
}

impl core::error::Error for BadFingerprint {}

impl fmt::Display for VenueFingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

impl fmt::Debug for VenueFingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// Colons are skipped, because OpenSSL prints them.
impl FromStr for VenueFingerprint {
    type Err = BadFingerprint;

    fn from_str(text: &str) -> Result<Self, BadFingerprint> {
        let mut digits = text.trim().chars().filter(|it| *it != ':').map(|it| it.to_digit(16));
        let mut bytes = [0; 32];
        for byte in &mut bytes {
            let mut next = || digits.next().flatten().ok_or(BadFingerprint);
            *byte = (next()? << 4 | next()?) as u8;
        }
        if digits.next().is_some() { Err(BadFingerprint) } else { Ok(Self(bytes)) }
    }
}

#[cfg(test)]
mod tests {
    extern crate std;
    use super::*;
    use std::string::ToString;

    #[test]
    fn a_fingerprint_is_read_as_gavel_or_openssl_prints_it_and_only_whole() {
        let fingerprint = VenueFingerprint([0xAB; 32]);
        let text = fingerprint.to_string();
        assert_eq!(text.parse(), Ok(fingerprint));
        assert_eq!(["AB"; 32].join(":").parse(), Ok(fingerprint));
        for wrong in ["", &text[1..], &(text.clone() + "a"), &text.replace('a', "g")] {
            assert_eq!(wrong.parse::<VenueFingerprint>(), Err(BadFingerprint), "{wrong}");
        }
    }
}
