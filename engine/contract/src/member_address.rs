//! The address of a member: an IP address or a host name, with a port.
//!
//! Invariants: a name is in lower case and has a fixed size, so an address fits into a ring.
//! Limits: [`HOST_BYTES_MAX`].
//! Not here: looking names up (gavel-io).

use core::fmt;
use core::net::SocketAddr;
use core::str::FromStr;

/// Longest host name.
pub const HOST_BYTES_MAX: usize = 120;

/// A member's network address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Address {
    Ip(SocketAddr),
    Named(HostName, u16),
}

/// A valid host name.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct HostName {
    bytes: [u8; HOST_BYTES_MAX],
    len: u8,
}

/// Why a text is not an [`Address`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BadAddress {
    Port,
    Host,
    TooLong,
}

impl HostName {
    /// # Errors
    /// If the text is not a host name. A numeric last label is rejected as a mistyped IP address.
    pub fn new(text: &str) -> Result<Self, BadAddress> {
        let is_letter = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_');
        let is_label = |label: &str| !label.is_empty() && label.bytes().all(is_letter);
        let labels = text.strip_suffix('.').unwrap_or(text).split('.');
        let is_number = |label: &str| label.bytes().all(|byte| byte.is_ascii_digit());
        if !labels.clone().all(is_label) || labels.clone().next_back().is_some_and(is_number) {
            return Err(BadAddress::Host);
        }
        let mut bytes = [0; HOST_BYTES_MAX];
        bytes.get_mut(..text.len()).ok_or(BadAddress::TooLong)?.copy_from_slice(text.as_bytes());
        bytes.make_ascii_lowercase();
        Ok(Self { bytes, len: text.len() as u8 })
    }

    #[must_use]
    pub fn as_str(&self) -> &str {
        core::str::from_utf8(&self.bytes[..usize::from(self.len)]).expect("a host name is ASCII")
    }
}

impl Address {
    /// The socket address, or None for a host name.
    #[must_use]
    #[inline]
    pub fn ip(&self) -> Option<SocketAddr> {
        match self {
            Self::Ip(address) => Some(*address),
            Self::Named(..) => None,
        }
    }

    #[must_use]
    pub fn port(&self) -> u16 {
        match self {
            Self::Ip(address) => address.port(),
            Self::Named(_, port) => *port,
        }
    }

    /// False for port 0 and for the wildcard IP address.
    #[must_use]
    pub fn can_be_dialled(&self) -> bool {
        self.port() != 0 && self.ip().is_none_or(|address| !address.ip().is_unspecified())
    }
}

impl From<SocketAddr> for Address {
    fn from(address: SocketAddr) -> Self {
        Self::Ip(address)
    }
}

impl FromStr for Address {
    type Err = BadAddress;

    fn from_str(text: &str) -> Result<Self, BadAddress> {
        if let Ok(address) = text.parse() {
            return Ok(Self::Ip(address));
        }
        let (host, port) = text.rsplit_once(':').ok_or(BadAddress::Port)?;
        let port = port.parse().map_err(|_| BadAddress::Port)?;
        Ok(Self::Named(HostName::new(host)?, port))
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Ip(address) => address.fmt(f),
            Self::Named(host, port) => write!(f, "{}:{port}", host.as_str()),
        }
    }
}

impl fmt::Debug for HostName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl fmt::Display for BadAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Port => f.write_str("it does not end in a colon and a port up to 65535"),
            Self::Host => f.write_str("its host is neither an IP address nor a host name"),
            Self::TooLong => write!(f, "its host name has more than {HOST_BYTES_MAX} characters"),
        }
    }
}

impl core::error::Error for BadAddress {}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::format;
    use alloc::string::ToString;

    #[test]
    fn an_address_is_an_ip_address_or_a_name_with_a_port() {
        let read = |text: &str| text.parse::<Address>().map(|address| address.to_string());
        for text in ["10.0.0.1:9020", "[fd00::7]:1", "gavel-0.venue.svc.:9020", "db_3:7"] {
            assert_eq!(read(text).as_deref(), Ok(text));
        }
        assert_eq!(read("Node1:7").as_deref(), Ok("node1:7"));
        for text in ["10.0.0.256:1", "10.0.1:1", ":1", "a..b:1", "http://a:1", "fd00::7:1"] {
            assert_eq!(read(text), Err(BadAddress::Host), "{text}");
        }
        for text in ["node1", "node1:", "node1:65536"] {
            assert_eq!(read(text), Err(BadAddress::Port), "{text}");
        }
        let long = format!("{}:1", "a".repeat(HOST_BYTES_MAX + 1));
        assert_eq!(read(&long), Err(BadAddress::TooLong));
    }
}
