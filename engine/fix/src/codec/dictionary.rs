//! The messages and fields that the gateway takes.
//!
//! A message may have the fields that the gateway acts on, and standard fields that only describe
//! an order. A field that would change how an order trades and that Gavel lacks, such as a peg, is
//! left out, so it is rejected and not ignored.

use super::{Version, is_session_message};

/// The format of a field's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Format {
    Text,
    Integer,
    Decimal,
    Time,
    Flag,
    /// One of these characters.
    Code(&'static str),
    /// One of these words, which are separated by spaces.
    Word(&'static str),
}

/// The values of SecurityType (167) that an instrument of an exchange may have.
const SECURITY_TYPES: &str = "CS PS DR ETF ETN ETC MF WAR FUT OPT OOF OOP FWD FORWARD CFD INDEX \
    FOR FXSPOT FXFWD CASH DIGITAL CORP CB CP CD FRN EUCORP EUSOV SOV GOVT MUNI TBOND TNOTE TBILL \
    TIPS UST USTB REPO MLEG NONE";

pub(super) fn format(version: Version, tag: i32) -> Format {
    let by_version = |codes: [&'static str; 3]| Format::Code(codes[version as usize]);
    match tag {
        7 | 16 | 34 | 36 | 45 | 90 | 93 | 95 | 98 | 108 | 212 | 354 | 369 | 383 | 789 => {
            Format::Integer
        }
        _ if group(tag).is_some() => Format::Integer,
        38 | 44 | 99 | 110 | 111 | 152 | 1138 => Format::Decimal,
        52 | 60 | 122 | 126 | 586 => Format::Time,
        43 | 97 | 114 | 123 | 141 | 377 | 464 => Format::Flag,
        21 => Format::Code("123"),
        40 => by_version(["123456789ABCDEFGHIP", "12346789DEGIJKLMP", "123456789ABCDEFGHIJKLMPQ"]),
        54 => by_version(["123456789", "123456789ABCDEFG", "123456789ABCDEFG"]),
        59 => by_version(["0123456", "01234567", "0123456789"]),
        167 => Format::Word(SECURITY_TYPES),
        263 => Format::Code("012"),
        321 => by_version(["0123", "0123", "0123456789"]),
        528 => Format::Code("AGIPRW"),
        530 => by_version(["", "1234567", "123456789ABC"]),
        559 => Format::Code("012345"),
        585 => Format::Word("1 2 3 4 5 6 7 8 9 10"),
        1128 => Format::Code("9"),
        1373 => Format::Code("123"),
        1374 => Format::Word("1 2 3 4 5 6 7 8 9 10 11 12"),
        2964 => Format::Word("1 2 3 100 101"),
        _ => Format::Text,
    }
}

/// The fields of the repeating group that this tag counts. The first one begins each entry.
pub(super) fn group(tag: i32) -> Option<&'static [i32]> {
    Some(match tag {
        146 => &[311, 312, 309, 305],
        384 => &[372, 385, 1130, 1406, 1131, 1410],
        386 => &[336, 625],
        453 => &[448, 447, 452, 2376, 802],
        454 => &[455, 456],
        627 => &[628, 629, 630],
        802 => &[523, 803],
        _ => return None,
    })
}

/// The field that gives the length of this data field, which may contain SOH.
pub(super) fn length_tag(tag: i32) -> Option<i32> {
    match tag {
        89 => Some(93),
        91 | 96 | 213 | 349 | 351 | 355 | 1402 | 1404 => Some(tag - 1),
        _ => None,
    }
}

pub(crate) fn is_header(tag: i32) -> bool {
    matches!(tag, 8 | 9 | 34 | 35 | 43 | 49 | 50 | 52 | 56 | 57 | 90 | 91 | 97 | 115 | 116 | 122)
        || matches!(tag, 128 | 129 | 142..=145 | 212 | 213 | 347 | 369 | 370 | 627)
        || matches!(tag, 1128 | 1129 | 1156)
}

pub(crate) fn is_trailer(tag: i32) -> bool {
    matches!(tag, 10 | 89 | 93)
}

/// True if the version has this tag. The fields of a logon and of self-trade prevention are taken
/// in the versions that lack them, too.
pub(super) fn has_tag(version: Version, kind: &[u8], tag: i32) -> bool {
    let last = match version {
        Version::Fix42 => 446,
        Version::Fix44 => 956,
        Version::Fixt11 if is_session_message(kind) && !is_header(tag) && !allows(kind, tag) => 956,
        Version::Fixt11 => 4_999,
    };
    (1..=last).contains(&tag) || matches!(tag, 553 | 554 | 789 | 2362 | 2964)
}

/// True if the version has this MsgType, or leaves it to users.
pub(super) fn has_message(version: Version, kind: &[u8]) -> bool {
    match (version, kind) {
        (_, [b'U', _, ..]) => true,
        (_, [b'I' | b'O' | b'U']) | (Version::Fix42, [b'n'..=b'z']) => false,
        (_, [one]) => one.is_ascii_alphanumeric(),
        (Version::Fix44, [b'A', b'A'..=b'Z'] | [b'B', b'A'..=b'H']) => true,
        (Version::Fixt11, [b'A'..=b'E', b'A'..=b'Z']) => true,
        _ => false,
    }
}

/// The body fields that a message must have; `None` if the gateway does not read such messages.
pub(super) fn required(version: Version, kind: &[u8]) -> Option<&'static [i32]> {
    use Version::{Fix42, Fix44, Fixt11};
    Some(match (kind, version) {
        (b"0" | b"5", _) | (b"d", Fixt11) => &[],
        (b"1", _) => &[112],
        (b"2", _) => &[7, 16],
        (b"3", _) => &[45],
        (b"4", _) => &[36],
        (b"A", Fixt11) => &[98, 108, 1137],
        (b"A", _) => &[98, 108],
        (b"D", Fix42) => &[11, 21, 55, 54, 60, 40],
        (b"D", _) => &[11, 54, 60, 40],
        (b"F", Fix42) => &[41, 11, 55, 54, 60],
        (b"F", Fix44) => &[41, 11, 54, 60],
        (b"F", Fixt11) => &[11, 54, 60],
        (b"G", Fix42) => &[41, 11, 21, 55, 54, 60, 40],
        (b"G", Fix44) => &[41, 11, 54, 60, 40],
        (b"G", Fixt11) => &[11, 54, 60, 40],
        (b"H", Fix42) => &[11, 55, 54],
        (b"H", Fix44) => &[11, 54],
        (b"H", Fixt11) => &[54],
        (b"c", _) => &[320, 321],
        (b"d", _) => &[320, 322],
        (b"e", _) => &[324, 263],
        (b"q", _) => &[11, 530, 60],
        (b"x", _) => &[320, 559],
        (b"AF", _) => &[584, 585],
        (b"CA", _) => &[11, 1373, 1374, 60],
        _ => return None,
    })
}

/// True if the body of a message may have this field.
pub(super) fn allows(kind: &[u8], tag: i32) -> bool {
    let is_text = matches!(tag, 58 | 354 | 355);
    let is_instrument = matches!(tag, 15 | 22 | 48 | 55 | 65 | 106 | 107 | 167 | 200..=202)
        || matches!(tag, 205..=207 | 223 | 231 | 348..=351 | 454 | 460 | 461 | 541 | 762);
    let is_party = matches!(tag, 1 | 76 | 109 | 453 | 581 | 660);
    let names_order = is_text || is_instrument || is_party || matches!(tag, 11 | 54 | 60 | 526);
    let is_term = matches!(tag, 18 | 21 | 38 | 40 | 44 | 59 | 99 | 110 | 111 | 126 | 152 | 432)
        || matches!(tag, 1138 | 2362 | 2964);
    let describes = matches!(tag, 47 | 75 | 77 | 100 | 114 | 203 | 204 | 229 | 376 | 377 | 386)
        || matches!(tag, 439 | 440 | 528 | 529 | 582 | 583 | 1028 | 1031 | 1724 | 1815);
    let names_security = is_text || is_instrument || matches!(tag, 263 | 336 | 625);
    match kind {
        b"0" | b"1" => tag == 112,
        b"2" => matches!(tag, 7 | 16),
        b"3" => is_text || matches!(tag, 45 | 371..=373 | 1130 | 1131 | 1406),
        b"4" => matches!(tag, 36 | 123),
        b"5" => is_text || matches!(tag, 789 | 1409),
        b"A" => {
            is_text
                || matches!(tag, 95 | 96 | 98 | 108 | 141 | 383 | 384 | 464 | 553 | 554 | 789)
                || matches!(tag, 1137 | 1407..=1409 | 1603..=1605)
        }
        b"D" => names_order || is_term || describes,
        b"G" => names_order || is_term || describes || matches!(tag, 37 | 41 | 586),
        b"F" => names_order || describes || matches!(tag, 37 | 38 | 41 | 152 | 586),
        b"H" => names_order || matches!(tag, 37 | 583 | 790),
        b"q" => names_order || tag == 530,
        b"CA" => names_order || matches!(tag, 1373 | 1374),
        b"AF" => is_instrument || is_party || matches!(tag, 54 | 584 | 585),
        b"c" => names_security || matches!(tag, 320 | 321),
        b"d" => names_security || matches!(tag, 146 | 320 | 322 | 323 | 393),
        b"e" => names_security || tag == 324,
        b"x" => names_security || matches!(tag, 320 | 559),
        _ => false,
    }
}
