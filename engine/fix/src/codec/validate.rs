//! Checks a message against the dictionary, for a session-level Reject.

use super::dictionary::{self, Format, is_header, is_trailer};
use super::{
    BadDecimal, Field, MESSAGE_BYTES_MAX, Message, Tag, Version, decimal, integer,
    is_session_message, tag, timestamp,
};

/// SessionRejectReason (373).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reason {
    InvalidTag = 0,
    Missing = 1,
    NotForMessage = 2,
    Empty = 4,
    Value = 5,
    Format = 6,
    CompId = 9,
    SendingTime = 10,
    MsgType = 11,
    Repeated = 13,
    Order = 14,
    GroupOrder = 15,
    GroupCount = 16,
    /// FIX calls this code Other.
    TooLong = 99,
    /// The gateway does not take this field in this application message. Its code is Other too.
    Unsupported,
}

impl Reason {
    pub(crate) fn code(self) -> u64 {
        (self as u64).min(Self::TooLong as u64)
    }

    pub(crate) const fn at(self, tag: Tag) -> Fault {
        Fault { reason: self, tag: Some(tag) }
    }

    pub(crate) const fn text(self) -> &'static str {
        match self {
            Self::InvalidTag => "Invalid tag number",
            Self::Missing => "Required tag missing",
            Self::NotForMessage => "Tag not defined for this message type",
            Self::Empty => "Tag specified without a value",
            Self::Value => "Value is incorrect (out of range) for this tag",
            Self::Format => "Incorrect data format for value",
            Self::CompId => "CompID problem",
            Self::SendingTime => "SendingTime accuracy problem",
            Self::MsgType => "Invalid MsgType",
            Self::Repeated => "Tag appears more than once",
            Self::Order => "Tag specified out of required order",
            Self::GroupOrder => "Repeating group fields out of order",
            Self::TooLong => "A message is longer than 16384 bytes",
            Self::Unsupported => "The venue does not support this tag in this message",
            Self::GroupCount => "Incorrect NumInGroup count for repeating group",
        }
    }
}

/// What is wrong with a message, and in which field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Fault {
    pub(crate) reason: Reason,
    pub(crate) tag: Option<i32>,
}

impl From<Reason> for Fault {
    fn from(reason: Reason) -> Self {
        Self { reason, tag: None }
    }
}

/// A bit set of tags, with room for every tag that a message may have.
struct Tags([u64; 48]);

impl Tags {
    fn has(&self, tag: Tag) -> bool {
        self.0[tag as usize / 64] & (1 << (tag % 64)) != 0
    }

    fn insert(&mut self, tag: Tag) {
        self.0[tag as usize / 64] |= 1 << (tag % 64);
    }
}

/// Finds the first fault. Of a message that the gateway does not read, only the header is checked.
pub(crate) fn validate(version: Version, message: &Message<'_>) -> Result<(), Fault> {
    let kind = message.kind();
    if !dictionary::has_message(version, kind) {
        return Err(Reason::MsgType.into());
    }
    if message.integer(tag::BODY_LENGTH) > Some(MESSAGE_BYTES_MAX as u64) {
        return Err(Reason::TooLong.at(tag::BODY_LENGTH));
    }
    let required = dictionary::required(version, kind);
    let mut seen = Tags([0; 48]);
    let mut section = 0;
    let mut rest = message.fields;
    while let [field, after @ ..] = rest {
        let tag = field.tag;
        let place = if is_header(tag) { 0 } else { 1 + u8::from(is_trailer(tag)) };
        if place < section {
            return Err(Reason::Order.at(tag));
        }
        section = place;
        rest = after;
        if place == 1 && required.is_none() {
            continue;
        }
        if !dictionary::has_tag(version, kind, tag) {
            return Err(Reason::InvalidTag.at(tag));
        }
        if place == 1 && !dictionary::allows(kind, tag) {
            // The dictionary has all fields of session messages, but not of the others.
            let is_known = is_session_message(kind);
            return Err(if is_known { Reason::NotForMessage } else { Reason::Unsupported }.at(tag));
        }
        if seen.has(tag) {
            return Err(Reason::Repeated.at(tag));
        }
        seen.insert(tag);
        rest = check_field(version, message, field, after)?;
    }
    let mut wanted =
        [tag::SENDER_COMP_ID, tag::TARGET_COMP_ID, tag::MSG_SEQ_NUM, tag::SENDING_TIME]
            .iter()
            .chain(required.unwrap_or_default());
    wanted.find(|tag| !seen.has(**tag)).map_or(Ok(()), |tag| Err(Reason::Missing.at(*tag)))
}

/// Checks a field and any repeating group that it begins. Returns what is left of `rest`.
fn check_field<'a>(
    version: Version,
    message: &Message<'_>,
    field: &Field,
    mut rest: &'a [Field],
) -> Result<&'a [Field], Fault> {
    let value = message.value(field);
    check_value(dictionary::format(version, field.tag), value).map_err(|it| it.at(field.tag))?;
    let Some(members) = dictionary::group(message.kind(), field.tag) else { return Ok(rest) };
    let mut entries = 0;
    let mut in_entry = 0_u64;
    while let [member, after @ ..] = rest
        && let Some(nth) = members.iter().position(|tag| *tag == member.tag)
    {
        if nth == 0 {
            entries += 1;
            in_entry = 0;
        }
        if entries == 0 || in_entry & (1 << nth) != 0 {
            return Err(Reason::GroupOrder.at(member.tag));
        }
        if !dictionary::has_tag(version, message.kind(), member.tag) {
            return Err(Reason::InvalidTag.at(member.tag));
        }
        in_entry |= 1 << nth;
        rest = check_field(version, message, member, after)?;
    }
    if integer(value) == Some(entries) { Ok(rest) } else { Err(Reason::GroupCount.at(field.tag)) }
}

fn check_value(format: Format, value: &[u8]) -> Result<(), Reason> {
    let (is_right, otherwise) = match format {
        _ if value.is_empty() => (false, Reason::Empty),
        Format::Text => return Ok(()),
        Format::Integer => (integer(value).is_some(), Reason::Format),
        Format::Decimal => (decimal(value, 0) != Err(BadDecimal::Format), Reason::Format),
        Format::Time => (timestamp(value).is_some(), Reason::Format),
        Format::Flag => (matches!(value, b"Y" | b"N"), Reason::Format),
        Format::Code(_) if value.len() > 1 => (false, Reason::Format),
        Format::Code(codes) => (codes.as_bytes().contains(&value[0]), Reason::Value),
        Format::Word(words) => (words.split(' ').any(|it| it.as_bytes() == value), Reason::Value),
    };
    if is_right { Ok(()) } else { Err(otherwise) }
}
