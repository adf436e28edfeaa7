//! The messages and fields that the gateway takes.
//!
//! A message may have the fields that the gateway acts on, and standard fields that only describe
//! an order. A field that would change how an order trades and that Gavel lacks, such as a peg, is
//! left out, so it is rejected and not ignored. Fields of which only some values can be honoured
//! are checked later (session/unsupported_fields.rs).

use super::{Tag, Version, is_session_message, msg_type};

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

pub(super) fn format(version: Version, tag: Tag) -> Format {
    let by_version = |codes: [&'static str; 3]| Format::Code(codes[version as usize]);
    match tag {
        7 | 16 | 34 | 36 | 45 | 90 | 93 | 95 | 98 | 108 | 212 | 354 | 369 | 383 | 789 => {
            Format::Integer
        }
        _ if group(b"", tag).is_some() => Format::Integer,
        304 => Format::Integer,
        38 | 44 | 99 | 110 | 111 | 132..=135 | 152 | 293 | 294 | 1138 => Format::Decimal,
        52 | 60 | 122 | 126 | 586 => Format::Time,
        43 | 97 | 114 | 123 | 141 | 266 | 377 | 464 | 547 => Format::Flag,
        21 => Format::Code("123"),
        40 => by_version(["123456789ABCDEFGHIP", "12346789DEGIJKLMP", "123456789ABCDEFGHIJKLMPQ"]),
        54 => by_version(["123456789", "123456789ABCDEFG", "123456789ABCDEFG"]),
        59 => by_version(["0123456", "01234567", "0123456789"]),
        167 => Format::Word(SECURITY_TYPES),
        263 => Format::Code("012"),
        298 => by_version(["1234", "1234", "12345678"]),
        301 => by_version(["012", "012", "0123"]),
        321 => by_version(["0123", "0123", "0123456789"]),
        528 => Format::Code("AGIPRW"),
        530 => by_version(["", "1234567", "123456789ABC"]),
        559 => Format::Code("012345"),
        569 => Format::Code("01234"),
        585 => Format::Word("1 2 3 4 5 6 7 8 9 10"),
        725 => Format::Code("01"),
        896 => Format::Code("01234567"),
        1128 => Format::Code("9"),
        1373 => Format::Code("123"),
        1374 => Format::Word("1 2 3 4 5 6 7 8 9 10 11 12"),
        1760 => Format::Code("123"),
        2964 => Format::Word("1 2 3 100 101"),
        _ => Format::Text,
    }
}

/// The fields of the repeating group that this tag counts. The first one begins each entry.
pub(crate) fn group(kind: &[u8], tag: Tag) -> Option<&'static [Tag]> {
    Some(match tag {
        146 if kind == msg_type::MARKET_DATA_REQUEST => &[
            55, 65, 48, 22, 454, 460, 461, 167, 762, 200, 541, 205, 201, 202, 206, 231, 223, 207,
            106, 348, 349, 107, 350, 351, 15, 336, 63, 64, 225, 470, 471, 472, 537, 543, 969, 996,
            1151, 1227,
        ],
        146 => &[311, 312, 309, 305],
        267 => &[269],
        295 if kind == msg_type::MASS_QUOTE => &[
            299, 55, 65, 48, 22, 454, 460, 461, 167, 762, 200, 541, 205, 201, 202, 206, 231, 223,
            207, 106, 107, 132, 133, 134, 135, 62, 60, 336, 625, 64, 15,
        ],
        295 => &[
            55, 65, 48, 22, 454, 460, 461, 167, 762, 200, 541, 205, 201, 202, 206, 231, 223, 207,
            106, 107, 311,
        ],
        296 => &[302, 311, 312, 309, 305, 307, 308, 310, 367, 304, 893, 295],
        384 => &[372, 385, 1130, 1406, 1131, 1410],
        386 => &[336, 625],
        453 => &[448, 447, 452, 2376, 802],
        454 => &[455, 456],
        627 => &[628, 629, 630],
        802 => &[523, 803],
        938 => &[896],
        1461 => &[1462, 1463, 1464],
        1534 => &[1535, 1536],
        2593 => &[2594, 2595],
        _ => return None,
    })
}

/// If `tag` is a data field, whose value may contain SOH: the tag of the field with its length.
pub(super) fn length_tag(tag: Tag) -> Option<i32> {
    match tag {
        89 => Some(93),
        91 | 96 | 213 | 349 | 351 | 355 | 1402 | 1404 => Some(tag - 1),
        _ => None,
    }
}

pub(crate) fn is_header(tag: Tag) -> bool {
    matches!(tag, 8 | 9 | 34 | 35 | 43 | 49 | 50 | 52 | 56 | 57 | 90 | 91 | 97 | 115 | 116 | 122)
        || matches!(tag, 128 | 129 | 142..=145 | 212 | 213 | 347 | 369 | 370 | 627)
        || matches!(tag, 1128 | 1129 | 1156)
}

pub(crate) fn is_trailer(tag: Tag) -> bool {
    matches!(tag, 10 | 89 | 93)
}

/// True if the version defines this tag. Username, Password, NextExpectedMsgSeqNum, TargetParties
/// and the fields of self-trade prevention are accepted in every version.
pub(super) fn has_tag(version: Version, kind: &[u8], tag: Tag) -> bool {
    let last = match version {
        Version::Fix42 => 446,
        Version::Fix44 => 956,
        Version::Fixt11 if is_session_message(kind) && !is_header(tag) && !allows(kind, tag) => 956,
        Version::Fixt11 => 4_999,
    };
    let is_extension = last > 956 && (40_000..=50_002).contains(&tag);
    (1..=last).contains(&tag)
        || is_extension
        || matches!(tag, 553 | 554 | 789 | 1461..=1464 | 2362 | 2964)
}

/// True if the version defines this MsgType, or reserves it for user-defined messages.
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
pub(super) fn required(version: Version, kind: &[u8]) -> Option<&'static [Tag]> {
    use Version::{Fix42, Fix44, Fixt11};
    Some(match (kind, version) {
        (msg_type::HEARTBEAT | msg_type::LOGOUT, _) | (msg_type::SECURITY_DEFINITION, Fixt11) => {
            &[]
        }
        (msg_type::TEST_REQUEST, _) => &[112],
        (msg_type::RESEND_REQUEST, _) => &[7, 16],
        (msg_type::REJECT, _) => &[45],
        (msg_type::SEQUENCE_RESET, _) => &[36],
        (msg_type::LOGON, Fixt11) => &[98, 108, 1137],
        (msg_type::LOGON, _) => &[98, 108],
        (msg_type::NEW_ORDER_SINGLE, Fix42) => &[11, 21, 55, 54, 60, 40],
        (msg_type::NEW_ORDER_SINGLE, _) => &[11, 54, 60, 40],
        (msg_type::ORDER_CANCEL_REQUEST, Fix42) => &[41, 11, 55, 54, 60],
        (msg_type::ORDER_CANCEL_REQUEST, Fix44) => &[41, 11, 54, 60],
        (msg_type::ORDER_CANCEL_REQUEST, Fixt11) => &[11, 54, 60],
        (msg_type::ORDER_CANCEL_REPLACE_REQUEST, Fix42) => &[41, 11, 21, 55, 54, 60, 40],
        (msg_type::ORDER_CANCEL_REPLACE_REQUEST, Fix44) => &[41, 11, 54, 60, 40],
        (msg_type::ORDER_CANCEL_REPLACE_REQUEST, Fixt11) => &[11, 54, 60, 40],
        (msg_type::ORDER_STATUS_REQUEST, Fix42) => &[11, 55, 54],
        (msg_type::ORDER_STATUS_REQUEST, Fix44) => &[11, 54],
        (msg_type::ORDER_STATUS_REQUEST, Fixt11) => &[54],
        (msg_type::MASS_QUOTE, _) => &[117, 296],
        (msg_type::QUOTE_CANCEL, Fixt11) => &[298],
        (msg_type::QUOTE_CANCEL, _) => &[117, 298],
        (msg_type::MARKET_DATA_REQUEST, _) => &[262, 263],
        (msg_type::SECURITY_DEFINITION_REQUEST, _) => &[320, 321],
        (msg_type::SECURITY_DEFINITION, _) => &[320, 322],
        (msg_type::SECURITY_STATUS_REQUEST, _) => &[324, 263],
        (msg_type::ORDER_MASS_CANCEL_REQUEST, _) => &[11, 530, 60],
        (msg_type::SECURITY_LIST_REQUEST, _) => &[320, 559],
        (msg_type::ORDER_MASS_STATUS_REQUEST, _) => &[584, 585],
        (msg_type::COLLATERAL_INQUIRY, _) => &[909],
        (msg_type::ORDER_MASS_ACTION_REQUEST, _) => &[11, 1373, 1374, 60],
        (msg_type::TRADE_CAPTURE_REPORT_REQUEST, _) => &[568, 569],
        (msg_type::PARTY_RISK_LIMITS_REQUEST, _) => &[1666],
        _ => return None,
    })
}

/// True if the body of a message may have this field.
pub(super) fn allows(kind: &[u8], tag: Tag) -> bool {
    let is_text = matches!(tag, 58 | 354 | 355);
    let is_instrument = tag == 15 || is_of_instrument(tag);
    let is_party = matches!(tag, 1 | 76 | 109 | 453 | 581 | 660);
    let names_order = is_text || is_instrument || is_party || matches!(tag, 11 | 54 | 60 | 526);
    let is_term = matches!(tag, 18 | 21 | 38 | 40 | 44 | 59 | 99 | 110 | 111 | 126 | 152 | 432)
        || matches!(tag, 1138 | 2362 | 2964);
    let describes = matches!(tag, 47 | 75 | 77 | 100 | 114 | 203 | 204 | 229 | 376 | 377 | 386)
        || matches!(tag, 439 | 440 | 528 | 529 | 582 | 583 | 1028 | 1031 | 1724 | 1815)
        || matches!(tag, 70 | 140 | 427 | 480 | 481 | 494 | 513 | 589..=591 | 635 | 797 | 1133)
        || matches!(tag, 1300 | 1688 | 1816 | 2102 | 2404 | 2422 | 2593 | 2704);
    let is_conditional = matches!(tag, 63 | 64 | 81 | 120 | 121 | 168 | 210 | 423 | 544 | 775)
        || matches!(tag, 854 | 1090 | 1091 | 1390);
    let is_scope = matches!(tag, 336 | 625 | 1461);
    let names_security = is_text || is_instrument || matches!(tag, 263 | 336 | 625 | 1300 | 1301);
    match kind {
        msg_type::HEARTBEAT | msg_type::TEST_REQUEST => tag == 112,
        msg_type::RESEND_REQUEST => matches!(tag, 7 | 16),
        msg_type::REJECT => is_text || matches!(tag, 45 | 371..=373 | 1130 | 1131 | 1406),
        msg_type::SEQUENCE_RESET => matches!(tag, 36 | 123),
        msg_type::LOGOUT => is_text || matches!(tag, 789 | 1409),
        msg_type::LOGON => {
            is_text
                || matches!(tag, 95 | 96 | 98 | 108 | 141 | 383 | 384 | 464 | 553 | 554 | 789)
                || matches!(tag, 1137 | 1407..=1409 | 1603..=1605)
        }
        msg_type::NEW_ORDER_SINGLE => names_order || is_term || describes || is_conditional,
        msg_type::ORDER_CANCEL_REPLACE_REQUEST => {
            names_order || is_term || describes || is_conditional || matches!(tag, 37 | 41 | 586)
        }
        msg_type::ORDER_CANCEL_REQUEST => {
            names_order || describes || matches!(tag, 37 | 38 | 41 | 152 | 586)
        }
        msg_type::ORDER_STATUS_REQUEST => names_order || matches!(tag, 37 | 583 | 790),
        msg_type::ORDER_MASS_CANCEL_REQUEST => names_order || is_scope || tag == 530,
        msg_type::ORDER_MASS_ACTION_REQUEST => {
            names_order || is_scope || matches!(tag, 376 | 1373 | 1374 | 2404 | 2675)
        }
        msg_type::ORDER_MASS_STATUS_REQUEST => {
            is_instrument || is_party || is_scope || matches!(tag, 54 | 584 | 585)
        }
        msg_type::MASS_QUOTE => is_party || matches!(tag, 117 | 131 | 293 | 294 | 296 | 301 | 537),
        msg_type::QUOTE_CANCEL => is_party || matches!(tag, 117 | 131 | 295 | 298 | 301 | 1166),
        msg_type::MARKET_DATA_REQUEST => {
            matches!(tag, 146 | 262..=267 | 286 | 386 | 453 | 546 | 547 | 812 | 815 | 1070)
        }
        msg_type::SECURITY_DEFINITION_REQUEST => names_security || matches!(tag, 320 | 321),
        msg_type::SECURITY_DEFINITION => {
            names_security || matches!(tag, 146 | 320 | 322 | 323 | 393)
        }
        msg_type::SECURITY_STATUS_REQUEST => names_security || tag == 324,
        msg_type::SECURITY_LIST_REQUEST => names_security || matches!(tag, 320 | 559),
        msg_type::COLLATERAL_INQUIRY => {
            is_text
                || is_party
                || is_unsupported_criterion(tag)
                || matches!(tag, 15 | 263 | 725 | 726 | 909 | 938)
        }
        msg_type::TRADE_CAPTURE_REPORT_REQUEST => {
            is_text
                || is_instrument
                || matches!(tag, 17 | 37 | 54 | 263 | 453 | 568 | 569 | 725 | 726 | 880)
        }
        msg_type::PARTY_RISK_LIMITS_REQUEST => {
            is_text || matches!(tag, 263 | 453 | 1534 | 1666 | 1760)
        }
        _ => false,
    }
}

/// True for a field by which a CollateralInquiry asks about an instrument, an order, an amount, a
/// day or a session. Balances are not kept by these, so a CollateralInquiryAck refuses it.
pub(crate) fn is_unsupported_criterion(tag: Tag) -> bool {
    is_of_instrument(tag)
        || matches!(tag, 11 | 37 | 44 | 53 | 54 | 64 | 159 | 198 | 336 | 423 | 526 | 625)
        || matches!(tag, 715..=717 | 854 | 899..=901 | 920..=922)
}

/// True for the fields of the component Instrument that the gateway takes.
fn is_of_instrument(tag: Tag) -> bool {
    matches!(tag, 22 | 48 | 55 | 65 | 106 | 107 | 167 | 200..=202 | 205..=207 | 223 | 231)
        || matches!(tag, 348..=351 | 454 | 460 | 461 | 541 | 762)
        || matches!(tag, 225 | 470..=472 | 543 | 969 | 996 | 1151 | 1227)
}
