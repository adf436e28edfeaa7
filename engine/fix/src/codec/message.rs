//! The fields of one message.

use super::{MESSAGE_BYTES_MAX, SECRET_TAGS, SOH, Tag, dictionary, integer, tag};

/// A field's tag, and where it lies in its message.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Field {
    /// Negative and zero tags are kept, so that a Reject can name them.
    pub(crate) tag: Tag,
    start: u16,
    value: u16,
    end: u16,
}

const _: () = assert!(MESSAGE_BYTES_MAX <= u16::MAX as usize);

/// A message whose first three fields are BeginString, BodyLength and MsgType.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Message<'a> {
    pub(crate) bytes: &'a [u8],
    pub(crate) fields: &'a [Field],
    /// Where in `fields` the search for a tag begins, by the tag's lowest byte.
    starts: [u8; 256],
}

impl<'a> Message<'a> {
    /// Parses the bytes of a [`Split::Whole`](super::Split::Whole), and overwrites `fields` with
    /// the place of each field. `None` if the message is garbled.
    pub(crate) fn read(bytes: &'a [u8], fields: &'a mut Vec<Field>) -> Option<Self> {
        fields.clear();
        let mut start = 0;
        while start < bytes.len() {
            let value = start + bytes[start..].iter().position(|byte| *byte == b'=')? + 1;
            let tag = match &bytes[start..value - 1] {
                [b'-', digits @ ..] => -i32::try_from(integer(digits)?).ok()?,
                digits => integer(digits)?.try_into().ok()?,
            };
            let stated = fields.last().filter(|it| dictionary::length_tag(tag) == Some(it.tag));
            let end = match stated {
                Some(field) => {
                    let length = integer(&bytes[field.value.into()..field.end.into()])?;
                    value.checked_add(length.try_into().ok()?)?
                }
                None => value + bytes[value..].iter().position(|byte| *byte == SOH)?,
            };
            if bytes.get(end) != Some(&SOH) {
                return None;
            }
            fields.push(Field { tag, start: start as u16, value: value as u16, end: end as u16 });
            start = end + 1;
        }
        let is_framed = matches!(fields[..], [_, _, kind, .., sum]
            if kind.tag == tag::MSG_TYPE && kind.value < kind.end && sum.tag == tag::CHECK_SUM);
        is_framed.then_some(Self::of(bytes, fields)).filter(|it| !it.has_stray_secret())
    }

    /// These fields of the message in `bytes`, such as those of one entry of a group.
    pub(crate) fn of(bytes: &'a [u8], fields: &'a [Field]) -> Self {
        let mut starts = [u8::MAX; 256];
        for (nth, field) in (0..u8::MAX).zip(fields.iter()).rev() {
            starts[usize::from(field.tag as u8)] = nth;
        }
        Self { bytes, fields, starts }
    }

    /// True for a Logon or a UserRequest that lacks the SOH before a password. The password is
    /// then part of another field's value, which a log or an answer would repeat.
    fn has_stray_secret(&self) -> bool {
        let has_secret = |value: &[u8]| {
            // An `=` at the end of a value is the padding of Base64.
            let value = &value[..value.iter().rposition(|byte| *byte != b'=').unwrap_or(0)];
            let is_tag = |text: &[u8], tag: &i32| text.ends_with(format!("{tag}=").as_bytes());
            let mut pieces = value.split_inclusive(|byte| *byte == b'=');
            pieces.any(|piece| SECRET_TAGS.iter().any(|tag| is_tag(piece, tag)))
        };
        let mut plain = self.fields.iter().filter(|field| !SECRET_TAGS.contains(&field.tag));
        matches!(self.kind(), [b'A'] | [b'A', b'0'..=b'9', ..] | [b'B', b'E', ..])
            && plain.any(|field| has_secret(self.value(field)))
    }

    pub(crate) fn value(&self, field: &Field) -> &'a [u8] {
        &self.bytes[field.value.into()..field.end.into()]
    }

    /// The whole field, with its tag and its SOH.
    pub(crate) fn raw(&self, field: &Field) -> &'a [u8] {
        &self.bytes[field.start.into()..=field.end.into()]
    }

    pub(crate) fn begin_string(&self) -> &'a [u8] {
        self.value(&self.fields[0])
    }

    /// MsgType (35).
    pub(crate) fn kind(&self) -> &'a [u8] {
        self.value(&self.fields[2])
    }

    /// The value of the first field with this tag, unless it is empty.
    pub(crate) fn get(&self, tag: Tag) -> Option<&'a [u8]> {
        let rest = self.fields.get(self.starts[usize::from(tag as u8)].into()..)?;
        let field = rest.iter().find(|field| field.tag == tag)?;
        Some(self.value(field)).filter(|value| !value.is_empty())
    }

    pub(crate) fn integer(&self, tag: Tag) -> Option<u64> {
        integer(self.get(tag)?)
    }

    /// The first character of a field.
    pub(crate) fn code(&self, tag: Tag) -> Option<u8> {
        self.get(tag).map(|value| value[0])
    }

    pub(crate) fn is_yes(&self, tag: Tag) -> bool {
        self.get(tag) == Some(b"Y")
    }

    /// The PartyID (448) of the first party with this PartyRole (452).
    pub(crate) fn party(&self, role: u64) -> Option<&'a [u8]> {
        let entries = self.fields.chunk_by(|_, next| next.tag != tag::PARTY_ID);
        let mut parties = entries.map(|fields| Self::of(self.bytes, fields));
        parties.find(|it| it.integer(tag::PARTY_ROLE) == Some(role))?.get(tag::PARTY_ID)
    }

    /// Appends the header fields that route an answer back to the message's originator.
    pub(crate) fn put_return_route(&self, out: &mut Vec<u8>) {
        use super::Put;
        const PAIRS: [(Tag, Tag); 5] = [
            (tag::SENDER_SUB_ID, tag::TARGET_SUB_ID),
            (tag::SENDER_LOCATION_ID, tag::TARGET_LOCATION_ID),
            (tag::ON_BEHALF_OF_COMP_ID, tag::DELIVER_TO_COMP_ID),
            (tag::ON_BEHALF_OF_SUB_ID, tag::DELIVER_TO_SUB_ID),
            (tag::ON_BEHALF_OF_LOCATION_ID, tag::DELIVER_TO_LOCATION_ID),
        ];
        let mut written = [false; 2 * PAIRS.len()];
        for field in self.fields.iter().filter(|field| field.value < field.end) {
            let Some(pair) = PAIRS.iter().position(|it| field.tag == it.0 || field.tag == it.1)
            else {
                continue;
            };
            let (one, other) = PAIRS[pair];
            if !std::mem::replace(&mut written[2 * pair + usize::from(field.tag == one)], true) {
                out.text(one + other - field.tag, self.value(field));
            }
        }
    }
}
