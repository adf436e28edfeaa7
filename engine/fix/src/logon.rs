//! The first message of a connection, which says whose session it is.

use crate::codec::{
    Message, Put, Split, Tag, Version, msg_type, put_frame, split, tag, timestamp, validate,
};
use crate::{Now, SECOND_NS};
use gavel_types::Nanos;

/// How far a message's SendingTime may be from the gateway's clock.
pub(crate) const CLOCK_ERROR_MAX_NS: u64 = 120 * SECOND_NS;

/// The highest sequence number that a firm may use or an operator may set.
pub(crate) const NUMBER_MAX: u64 = 1 << 62;

const COMP_ID_BYTES_MAX: usize = 64;

/// A valid Logon. Its password has not been checked.
#[derive(Clone, PartialEq, Eq)]
pub struct Logon {
    pub version: Version,
    /// The firm's SenderCompID.
    pub sender: String,
    /// The firm's TargetCompID.
    pub target: String,
    /// Password (554), or else RawData (96).
    pub password: Option<Vec<u8>>,
    /// The length of the message.
    pub bytes: usize,
    pub(crate) number: u64,
    /// SendingTime (52).
    pub(crate) sent: Nanos,
    /// How far the firm's clock is ahead of the gateway's, less the Logon's time on the way.
    pub(crate) ahead_ns: i64,
    pub(crate) heartbeat_s: u64,
    pub(crate) resets: bool,
    /// NextExpectedMsgSeqNum (789).
    pub(crate) expects: Option<u64>,
    /// TargetSubID (57), if it is a number. It may be the code that confirms a rollback.
    pub(crate) target_sub_id: Option<u64>,
    /// Why this Logon will be refused. The firm is told only once its credentials are accepted.
    pub(crate) objection: Option<&'static str>,
    pub(crate) route: Vec<u8>,
}

/// Leaves the password out.
impl std::fmt::Debug for Logon {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Logon {} of {} to {}", self.number, self.sender, self.target)
    }
}

/// Why a connection's first message opens no session.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BadLogon {
    #[error("the first bytes are not a FIX message with the right BodyLength and CheckSum")]
    Garbled,
    #[error("the first message's fields are not all tag=value with an SOH after each")]
    Fields,
    #[error("the first message is longer than {} bytes", crate::MESSAGE_BYTES_MAX)]
    TooLong,
    #[error("BeginString is not FIX.4.2, FIX.4.4 or FIXT.1.1")]
    Version,
    #[error("the first message is not a Logon")]
    NotLogon,
    #[error("tag {tag} of the Logon: {what}")]
    Field { tag: Tag, what: &'static str },
}

impl Logon {
    /// Reads the start of a connection; `None` until the message is complete.
    ///
    /// # Errors
    /// [`BadLogon`]: close the connection without an answer.
    pub fn read(bytes: &[u8], now: Now) -> Result<Option<Self>, BadLogon> {
        let length = match split(bytes) {
            Split::More => return Ok(None),
            Split::Whole(length) => length,
            Split::Garbled(_) => return Err(BadLogon::Garbled),
            Split::TooLong => return Err(BadLogon::TooLong),
        };
        let mut fields = Vec::new();
        let message = Message::read(&bytes[..length], &mut fields).ok_or(BadLogon::Fields)?;
        Self::of(&message, now).map(Some)
    }

    pub(crate) fn of(message: &Message<'_>, now: Now) -> Result<Self, BadLogon> {
        let version = Version::of(message.begin_string()).ok_or(BadLogon::Version)?;
        if message.kind() != msg_type::LOGON {
            return Err(BadLogon::NotLogon);
        }
        let bad = |tag, what| BadLogon::Field { tag, what };
        validate(version, message)
            .map_err(|it| bad(it.tag.unwrap_or(tag::MSG_TYPE), it.reason.text()))?;
        if !is_on_time(message, now) {
            return Err(bad(
                tag::SENDING_TIME,
                "more than two minutes from the gateway's clock (UTC)",
            ));
        }
        let comp_id = |tag| {
            let text = message.get(tag).filter(|text| text.len() <= COMP_ID_BYTES_MAX);
            let text = text.filter(|text| text.iter().all(|byte| matches!(byte, b' '..=b'~')));
            let text = text.ok_or(bad(tag, "not 1 to 64 characters of printable ASCII"))?;
            Ok(String::from_utf8_lossy(text).into_owned())
        };
        let number =
            message.integer(tag::MSG_SEQ_NUM).filter(|number| (1..=NUMBER_MAX).contains(number));
        let sent = message.get(tag::SENDING_TIME).and_then(timestamp).unwrap_or_default();
        let mut route = Vec::new();
        message.put_return_route(&mut route);
        Ok(Self {
            version,
            sender: comp_id(tag::SENDER_COMP_ID)?,
            target: comp_id(tag::TARGET_COMP_ID)?,
            password: message.get(tag::PASSWORD).or(message.get(tag::RAW_DATA)).map(Vec::from),
            bytes: message.bytes.len(),
            number: number.ok_or(bad(tag::MSG_SEQ_NUM, "out of range"))?,
            sent,
            ahead_ns: sent.0.wrapping_sub(now.utc.0).cast_signed(),
            heartbeat_s: message.integer(tag::HEART_BT_INT).unwrap_or(0),
            resets: message.is_yes(tag::RESET_SEQ_NUM_FLAG),
            expects: message.integer(tag::NEXT_EXPECTED_MSG_SEQ_NUM),
            target_sub_id: message.integer(tag::TARGET_SUB_ID),
            objection: objection(version, message),
            route,
        })
    }

    /// The Logout for a firm that is not admitted. It uses no MsgSeqNum of the firm's session.
    ///
    /// It is empty unless the Logon asks for a reset. Otherwise the firm's FIX engine would count
    /// the Logout, and find the MsgSeqNum of the venue's next message too low.
    #[must_use]
    pub fn refusal(&self, text: &str, now: Now) -> Vec<u8> {
        let mut fields = Vec::new();
        let mut out = Vec::new();
        if self.resets {
            fields
                .code(tag::MSG_TYPE, b'5')
                .number(tag::MSG_SEQ_NUM, 1)
                .words(tag::SENDER_COMP_ID, &self.target)
                .time(tag::SENDING_TIME, now.utc);
            fields.words(tag::TARGET_COMP_ID, &self.sender).extend_from_slice(&self.route);
            put_frame(self.version, &[fields.words(tag::TEXT, text)], &mut out);
        }
        out
    }
}

fn objection(version: Version, message: &Message<'_>) -> Option<&'static str> {
    if message.integer(tag::ENCRYPT_METHOD) != Some(0) {
        Some("EncryptMethod (98) must be 0")
    } else if !matches!(message.integer(tag::HEART_BT_INT), Some(1..=3_600)) {
        Some("HeartBtInt (108) must be 1 to 3600")
    } else if version == Version::Fixt11 && message.get(tag::DEFAULT_APPL_VER_ID) != Some(b"9") {
        Some("DefaultApplVerID (1137) must be 9")
    } else if message.is_yes(tag::RESET_SEQ_NUM_FLAG)
        && message.integer(tag::MSG_SEQ_NUM) != Some(1)
    {
        Some("MsgSeqNum (34) must be 1 with ResetSeqNumFlag (141)")
    } else {
        None
    }
}

/// False if the message has a valid SendingTime that is too far from now.
pub(crate) fn is_on_time(message: &Message<'_>, now: Now) -> bool {
    let sent = message.get(tag::SENDING_TIME).and_then(timestamp);
    sent.is_none_or(|sent| sent.0.abs_diff(now.utc.0) <= CLOCK_ERROR_MAX_NS)
}
