//! Bytes <-> FIX messages: framing, fields, values, and the check against the dictionary.
//!
//! Invariants: every step of the reader consumes a byte or asks for more, and none looks further
//! than [`MESSAGE_BYTES_MAX`].
//! Not here: sequence numbers, and what a message means.

mod dictionary;
mod frame;
mod log_format;
mod message;
pub(crate) mod msg_type;
pub(crate) mod parties;
pub(crate) mod tag;
mod validate;
mod value;
mod write;

pub(crate) use dictionary::{group, is_header, is_trailer, is_unsupported_criterion};
pub(crate) use frame::{SKIPPED_BYTES_MAX, Split, split, stand_in};
pub use log_format::for_log;
pub(crate) use log_format::without_market_data;
pub(crate) use message::{Field, Message};
pub(crate) use validate::{Fault, Reason, validate};
pub(crate) use value::{BadDecimal, decimal, integer, timestamp};
pub(crate) use write::{Put, put_frame, time_text};

/// The longest message that a firm may send.
pub const MESSAGE_BYTES_MAX: usize = 16_384;

/// The number of a field. It is signed, because a Reject names a negative tag as the firm sent it.
pub(crate) type Tag = i32;

/// The byte that ends a field.
pub(crate) const SOH: u8 = 1;

/// Passwords, and the data fields in which some versions carry them.
const SECRET_TAGS: [Tag; 6] = [
    tag::SECURE_DATA,
    tag::RAW_DATA,
    tag::PASSWORD,
    tag::NEW_PASSWORD,
    tag::ENCRYPTED_PASSWORD,
    tag::ENCRYPTED_NEW_PASSWORD,
];

/// The decimals of a price.
pub(crate) const PRICE_SCALE: u8 = 9;

/// A version of FIX.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Version {
    Fix42,
    Fix44,
    /// FIXT.1.1 with the application messages of FIX 5.0 SP2.
    Fixt11,
}

impl Version {
    pub const ALL: [Self; 3] = [Self::Fix42, Self::Fix44, Self::Fixt11];

    /// BeginString (8).
    #[must_use]
    pub const fn begin_string(self) -> &'static str {
        match self {
            Self::Fix42 => "FIX.4.2",
            Self::Fix44 => "FIX.4.4",
            Self::Fixt11 => "FIXT.1.1",
        }
    }

    /// The version with this BeginString.
    #[must_use]
    pub fn of(begin_string: &[u8]) -> Option<Self> {
        Self::ALL.into_iter().find(|it| it.begin_string().as_bytes() == begin_string)
    }
}

/// True for the MsgType of a session message.
pub(crate) fn is_session_message(kind: &[u8]) -> bool {
    matches!(kind, [b'0'..=b'5' | b'A'])
}
