//! Messages as lines of a log.

use super::{Message, SECRET_TAGS, SOH, Split, Tag, integer, split, tag};

/// Fields that are masked in a message with a password: they reveal its length or its byte sum.
const TELLING_TAGS: [Tag; 6] = [
    tag::BODY_LENGTH,
    tag::CHECK_SUM,
    tag::SECURE_DATA_LEN,
    tag::RAW_DATA_LENGTH,
    tag::ENCRYPTED_PASSWORD_LEN,
    tag::ENCRYPTED_NEW_PASSWORD_LEN,
];

/// Calls `line` for each message in `bytes`, with `|` for SOH, passwords masked, and other bytes
/// than printable ASCII escaped.
///
/// A garbled message may hold a password under any tag, so only its length is given.
pub fn for_log(mut bytes: &[u8], mut line: impl FnMut(&str)) {
    let mut fields = Vec::with_capacity(64);
    let mut text = String::with_capacity(512);
    while !bytes.is_empty() {
        let (length, is_whole) = match split(bytes) {
            Split::Whole(length) => (length, true),
            Split::Garbled(length) => (length, false),
            Split::More | Split::TooLong => (bytes.len(), false),
        };
        let (head, rest) = bytes.split_at(length);
        bytes = rest;
        let Some(message) = is_whole.then(|| Message::read(head, &mut fields)).flatten() else {
            line(&format!("({length} garbled bytes)"));
            continue;
        };
        text.clear();
        let has_secret = message.fields.iter().any(|field| SECRET_TAGS.contains(&field.tag));
        for field in message.fields {
            if has_secret && SECRET_TAGS.iter().chain(&TELLING_TAGS).any(|tag| *tag == field.tag) {
                text.push_str(&format!("{}=***|", field.tag));
                continue;
            }
            for byte in message.raw(field) {
                match *byte {
                    SOH => text.push('|'),
                    b' '..=b'~' if !matches!(byte, b'|' | b'\\') => text.push(char::from(*byte)),
                    _ => text.push_str(&format!("\\x{byte:02x}")),
                }
            }
        }
        line(&text);
    }
}

/// The gateway's own messages in `bytes`, except for snapshots and increments of market data.
pub(crate) fn without_market_data(mut bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    let all = std::iter::from_fn(move || {
        let mut fields = bytes.split(|byte| *byte == SOH);
        let begin = fields.next()?;
        let length = fields.next()?;
        let kind = fields.next()?;
        let body_bytes = integer(length.strip_prefix(b"9=")?)? as usize;
        let end = begin.len() + length.len() + body_bytes + "||10=000|".len();
        Some((kind, bytes.split_off(..end)?))
    });
    all.filter(|(kind, _)| !matches!(*kind, b"35=W" | b"35=X")).map(|(_, message)| message)
}
