//! Reads an order's parties and capacity from its encoded fields, and writes them for any version.

use super::{Put, SOH, Tag, Version, integer, tag};

/// Values of PartyRole (452).
pub(crate) const EXECUTING_FIRM: u64 = 1;
pub(crate) const CUSTOMER_ACCOUNT: u64 = 24;
pub(crate) const SESSION_ID: u64 = 55;

fn fields(encoded: &[u8]) -> impl Iterator<Item = (Tag, &[u8])> {
    encoded.split(|byte| *byte == SOH).filter_map(|field| {
        let at = field.iter().position(|byte| *byte == b'=')?;
        Some((integer(&field[..at])?.try_into().ok()?, &field[at + 1..]))
    })
}

pub(crate) fn value(encoded: &[u8], tag: Tag) -> &[u8] {
    fields(encoded).find(|field| field.0 == tag).map_or(b"", |field| field.1)
}

/// Each party's role, source and id. ExecBroker and ClientID of FIX 4.2 get the roles that have
/// replaced them.
pub(crate) fn parties_in(encoded: &[u8]) -> Vec<[&[u8]; 3]> {
    let mut all: Vec<[&[u8]; 3]> = Vec::new();
    for (tag, value) in fields(encoded) {
        match (tag, all.last_mut()) {
            (tag::PARTY_ID, _) => all.push([b"", b"", value]),
            (tag::EXEC_BROKER, _) => all.push([b"1", b"", value]),
            (tag::CLIENT_ID, _) => all.push([b"3", b"", value]),
            (tag::PARTY_ROLE, Some(party)) => party[0] = value,
            (tag::PARTY_ID_SOURCE, Some(party)) => party[1] = value,
            _ => {}
        }
    }
    all
}

/// Appends the fields as far as `version` can express them. A firm would reject any others.
pub(crate) fn put_in(version: Version, encoded: &[u8], out: &mut Vec<u8>) {
    let has_group = !value(encoded, tag::NO_PARTY_IDS).is_empty();
    let is_42 = version == Version::Fix42;
    let parties = parties_in(encoded);
    if is_42 && has_group {
        for (tag, role) in [(tag::EXEC_BROKER, b"1"), (tag::CLIENT_ID, b"3")] {
            out.text(tag, parties.iter().find(|it| it[0] == role).map_or(b"", |it| it[2]));
        }
    } else if !is_42 && !has_group && !parties.is_empty() {
        out.number(tag::NO_PARTY_IDS, parties.len() as u64);
        for [role, _, id] in parties {
            out.text(tag::PARTY_ID, id)
                .code(tag::PARTY_ID_SOURCE, b'D')
                .text(tag::PARTY_ROLE, role);
        }
    }
    for (tag, value) in fields(encoded) {
        // Only agency, principal and individual have the same code in both fields.
        if matches!(tag, tag::RULE80_A | tag::ORDER_CAPACITY) && matches!(value, b"A" | b"P" | b"I")
        {
            out.text(if is_42 { tag::RULE80_A } else { tag::ORDER_CAPACITY }, value);
        } else if is_valid(version, tag, value) {
            out.text(tag, value);
        }
    }
}

fn is_valid(version: Version, tag: Tag, value: &[u8]) -> bool {
    let (last_role, last_sub_type) = if version == Version::Fix44 { (38, 26) } else { (85, 33) };
    let is_one_of = |codes: &[u8]| matches!(value, [code] if codes.contains(code));
    let is_up_to = |last| integer(value).is_some_and(|it| (1..=last).contains(&it));
    match (version, tag) {
        (Version::Fix42, tag::RULE80_A) => is_one_of(b"ABCDEFHIJKLMNOPRSTUWXYZ"),
        (Version::Fix42, tag) => matches!(tag, tag::EXEC_BROKER | tag::CLIENT_ID),
        (_, tag::PARTY_ID_SOURCE) => is_one_of(b"123456789ABCDEFGHI"),
        (_, tag::PARTY_ROLE) => is_up_to(last_role) && integer(value) != Some(23),
        (_, tag::PARTY_SUB_ID_TYPE) => is_up_to(last_sub_type),
        (_, tag) => matches!(
            tag,
            tag::PARTY_ID
                | tag::NO_PARTY_IDS
                | tag::PARTY_SUB_ID
                | tag::SECONDARY_CL_ORD_ID
                | tag::ORDER_CAPACITY
                | tag::NO_PARTY_SUB_IDS
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn broker_client_and_capacity_are_translated_between_versions() {
        let [old, new] = ["76=B|109=C|47=P|", "453=2|448=B|447=D|452=1|448=C|447=D|452=3|528=P|"]
            .map(|it| it.replace('|', "\x01").into_bytes());
        for version in Version::ALL {
            for sent in [&old, &new] {
                let mut out = Vec::new();
                put_in(version, sent, &mut out);
                assert_eq!(&out, if version == Version::Fix42 { &old } else { &new });
            }
        }
    }
}
