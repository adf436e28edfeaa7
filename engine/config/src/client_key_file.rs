//! The file of keys that may open sessions.

use crate::error::{from_toml, line_of};
use crate::{ConfigError, InvalidField};
use gavel_contract::SessionKey;
use gavel_types::{Identity, KeyRole, SessionUuid};
use serde::Deserialize;

/// Among the sessions of a key from the file, this stands for the role `gateway`. The key opens no
/// other session until the reference data has it.
pub const ALL_FIX_SESSIONS: SessionUuid = SessionUuid::of_fix(0);

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    #[serde(default)]
    key: Vec<RawKey>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawKey {
    id: u64,
    name: String,
    #[serde(default = "trade")]
    role: String,
    public_key: String,
    #[serde(default)]
    sessions: Vec<String>,
}

fn trade() -> String {
    "trade".into()
}

/// Reads a file of keys. `is_key` says whether 32 bytes are a public key that may be trusted.
///
/// # Errors
/// The first thing that is wrong, with its line.
pub fn parse_keys(
    file: &str,
    text: &str,
    is_key: impl Fn(&[u8; 32]) -> bool,
) -> Result<Vec<SessionKey>, ConfigError> {
    let manual = "Keys are explained under [sessions] keys (gaveld --print-config)";
    let raw: File = toml::from_str(text).map_err(|error| from_toml(file, text, &error, manual))?;
    let mut keys: Vec<SessionKey> = Vec::with_capacity(raw.key.len());
    for (nth, entry) in raw.key.iter().enumerate() {
        let refuse = |key: &str, what: String, fix: &str| ConfigError {
            file: file.into(),
            line: line_of(text, "key", nth, key),
            what: format!("key.{key} {what}"),
            fix: fix.into(),
        };
        let key = one(entry, &is_key)
            .map_err(|InvalidField { key, what, fix }| refuse(key, what, &fix))?;
        let is = |same: fn(&SessionKey, &SessionKey) -> bool| {
            keys.iter().find(|other| same(other, &key)).map(|other| other.name.clone())
        };
        if let Some(other) = is(|a, b| a.identity.key_id == b.identity.key_id) {
            let what = format!("{} is {other:?}'s already", entry.id);
            return Err(refuse("id", what, "Give every key its own id"));
        }
        if is(|a, b| a.name == b.name).is_some() {
            let what = format!("{:?} is given twice", entry.name);
            return Err(refuse("name", what, "Give every key its own name"));
        }
        if let Some(other) = is(|a, b| a.public_key == b.public_key) {
            let what = format!("is {other:?}'s already");
            return Err(refuse("public_key", what, "Give every client its own key"));
        }
        keys.push(key);
    }
    Ok(keys)
}

/// The TOML entry of a new key, to be pasted into the key file. Any name is quoted correctly.
#[must_use]
pub fn key_entry(name: &str, public_key: &[u8; 32]) -> String {
    let name = if name.trim().is_empty() { "client" } else { name };
    let digits = gavel_text::hex(public_key);
    format!(
        "[[key]]\nid = 1\nname = {}\nrole = \"trade\"\npublic_key = \"{digits}\"\n",
        toml::Value::from(name)
    )
}

fn one(entry: &RawKey, is_key: impl Fn(&[u8; 32]) -> bool) -> Result<SessionKey, InvalidField> {
    if entry.id == 0 {
        let fix = "Ids begin at 1: 0 is reserved for clients without a key";
        return Err(InvalidField::new("id", "is 0", fix));
    }
    if entry.name.trim().is_empty() {
        return Err(InvalidField::new("name", "is empty", "Name it after its client"));
    }
    let (role, is_gateway) = parse_role(&entry.role)?;
    let identity = Identity { key_id: entry.id, role };
    let public_key = parse_public_key(&entry.public_key, is_key)?;
    let mut sessions = parse_sessions(&entry.sessions)?;
    sessions.extend(is_gateway.then_some(ALL_FIX_SESSIONS));
    Ok(SessionKey {
        name: entry.name.clone(),
        identity,
        public_key,
        firm: gavel_types::FirmId::NONE,
        sessions,
    })
}

/// The role of a key with this name, and whether the key is a FIX gateway's.
///
/// # Errors
/// If there is none.
pub fn parse_role(name: &str) -> Result<(KeyRole, bool), InvalidField> {
    match name {
        "trade" => Ok((KeyRole::Trade, false)),
        "read" | "gateway" => Ok((KeyRole::Read, name == "gateway")),
        "admin" => Ok((KeyRole::Admin, false)),
        other => {
            let fix = "Choose trade, read, admin or gateway; outside a key file, also custodian";
            Err(InvalidField::new("role", format!("is {other:?}"), fix))
        }
    }
}

/// Reads a public key. `is_key` says whether 32 bytes are one that may be trusted.
///
/// # Errors
/// If the text is no such key.
pub fn parse_public_key(
    text: &str,
    is_key: impl Fn(&[u8; 32]) -> bool,
) -> Result<[u8; 32], InvalidField> {
    hex::<32>(text).filter(is_key).ok_or_else(|| {
        let fix = "Write the 64 hex digits that gaveld --make-key showed";
        InvalidField::new("public_key", "is not an Ed25519 public key", fix)
    })
}

/// Reads the ids of the sessions that a key may open.
///
/// # Errors
/// If one of them is no session id.
pub fn parse_sessions(names: &[String]) -> Result<Vec<SessionUuid>, InvalidField> {
    let parse = |name: &String| {
        let uuid = name.parse::<SessionUuid>().ok();
        uuid.filter(|uuid| *uuid != SessionUuid::default()).ok_or_else(|| {
            let fix = "Write 32 hex digits, with or without dashes, not all of them 0";
            InvalidField::new("sessions", format!("has {name:?}, which is not a session id"), fix)
        })
    };
    names.iter().map(parse).collect()
}

/// Decodes exactly `N` bytes from hex digits.
fn hex<const N: usize>(text: &str) -> Option<[u8; N]> {
    if text.len() != 2 * N || !text.bytes().all(|digit| digit.is_ascii_hexdigit()) {
        return None;
    }
    let mut bytes = [0; N];
    for (at, byte) in bytes.iter_mut().enumerate() {
        *byte = u8::from_str_radix(&text[2 * at..2 * at + 2], 16).ok()?;
    }
    Some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(id: u64, name: &str, digit: char, more: &str) -> String {
        let public_key = digit.to_string().repeat(64);
        format!("[[key]]\nid = {id}\nname = {name:?}\npublic_key = {public_key:?}\n{more}\n")
    }

    /// A stand-in for key validation, which rejects keys whose first hex digit is 0.
    fn is_key(bytes: &[u8; 32]) -> bool {
        bytes[0] >= 0x10
    }

    #[test]
    fn a_key_has_a_name_a_role_and_its_sessions() {
        let uuid = "00010203-0405-0607-0809-0a0b0c0d0e0f";
        let text = entry(7, "desk", 'a', &format!("sessions = [{uuid:?}]"))
            + &entry(8, "screen", 'b', "role = 'read'");
        let keys = parse_keys("k.toml", &text, is_key).unwrap();
        assert_eq!(keys[0].identity, Identity { key_id: 7, role: KeyRole::Trade });
        assert_eq!(keys[0].public_key, [0xAA; 32]);
        assert_eq!(keys[0].sessions.len(), 1);
        assert_eq!(keys[0].sessions[0].to_string(), uuid);
        assert_eq!(keys[1].identity, Identity { key_id: 8, role: KeyRole::Read });
        assert!(keys[1].sessions.is_empty());
    }

    #[test]
    fn the_entry_of_a_new_key_is_read_back_whatever_its_name_is() {
        let names = [
            "desk-1",
            "Zu\u{308}rich",
            "हिन्दी",
            "👩\u{200D}💻",
            "a\"b'c\\d",
            "'''",
            "two\nlines\r\u{7f}\u{1b}[0m\t",
            "# no comment",
        ];
        for name in names {
            let text = key_entry(name, &[0xAB; 32]);
            let keys = parse_keys("k.toml", &text, is_key).unwrap();
            assert_eq!((keys[0].name.as_str(), keys[0].public_key), (name, [0xAB; 32]), "{text}");
        }
        assert_eq!(parse_keys("k.toml", &key_entry(" ", &[0xAB; 32]), is_key).unwrap().len(), 1);
    }

    #[test]
    fn an_invalid_key_file_entry_is_refused_with_its_line_and_advice() {
        let good = entry(1, "a", 'a', "");
        let cases = [
            (format!("{good}{}", entry(1, "b", 'b', "")), Some(7), "1 is \"a\"'s already"),
            (format!("{good}{}", entry(2, "a", 'b', "")), Some(8), "given twice"),
            (format!("{good}{}", entry(2, "b", 'a', "")), Some(9), "is \"a\"'s already"),
            (entry(0, "a", 'a', ""), Some(2), "begin at 1"),
            (entry(1, " ", 'a', ""), Some(3), "is empty"),
            (entry(1, "a", '0', ""), Some(4), "not an Ed25519 public key"),
            (entry(1, "a", 'g', ""), Some(4), "not an Ed25519 public key"),
            (entry(1, "a", 'a', "role = 'root'"), Some(5), "trade, read, admin or gateway"),
            (entry(1, "a", 'a', "sessions = ['xyz']"), Some(5), "not a session id"),
            (entry(1, "a", 'a', "secret = 'x'"), Some(5), "unknown field `secret`"),
        ];
        for (text, line, part) in cases {
            let error = parse_keys("k.toml", &text, is_key).unwrap_err();
            assert!(error.to_string().contains(part), "{error}");
            assert_eq!(error.line, line, "{error}");
        }
    }
}
