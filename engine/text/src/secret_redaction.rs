//! Keeps secrets out of messages that quote their input.
//!
//! An operator may hand a key or a token file to any reader, or write a secret where the name of
//! its file belongs. The error then goes to a terminal, a journal or an audit trail.
//! Not here: a password that looks like a word. Code that may read one must not quote its input.

use std::path::Path;

/// The text that replaces a secret.
pub const MASK: &str = "(hidden)";

/// The shortest run of hexadecimal digits that is taken for a secret. No access token is shorter.
const HEX_CHARS_MIN: usize = 16;
/// The shortest run of letters and digits that is taken for a secret. It is longer than the symbol
/// of a listed option, which has 21 characters.
const MIXED_CHARS_MIN: usize = 22;

/// The text without the words that look like a key, a token, a hash or a line of a PEM block.
#[must_use]
pub fn without_secrets(text: &str) -> String {
    let is_inside = |it: char| it.is_ascii_alphanumeric() || "+/=_-$".contains(it);
    let mut masked = String::new();
    for piece in text.split_inclusive(|it| !is_inside(it)) {
        let word = piece.trim_end_matches(|it| !is_inside(it));
        masked.extend([if is_random(word) { MASK } else { word }, &piece[word.len()..]]);
    }
    masked
}

fn is_random(word: &str) -> bool {
    let has = |text: &str, kind: fn(&u8) -> bool| text.as_bytes().iter().any(kind);
    let is_random_run = |run: &str| {
        let is_hex = run.bytes().all(|it| it.is_ascii_hexdigit());
        let is_mixed = has(run, u8::is_ascii_digit) && has(run, u8::is_ascii_alphabetic);
        is_mixed && run.len() >= if is_hex { HEX_CHARS_MIN } else { MIXED_CHARS_MIN }
            || run.len() >= 2 * HEX_CHARS_MIN
    };
    // `+` and `/` cut Base64 into short runs, so it is recognised by changing case far more often
    // than a name does.
    let rises = word.as_bytes().windows(2);
    let rises = rises.filter(|it| !it[0].is_ascii_uppercase() && it[1].is_ascii_uppercase());
    let is_base64 = word.len() >= MIXED_CHARS_MIN
        && has(word, u8::is_ascii_lowercase)
        && rises.count() > word.len() / 8;
    is_base64 || word.split(|it: char| !it.is_ascii_alphanumeric()).any(is_random_run)
}

/// True if the text contains "password", "secret" or "token", in upper or lower case.
#[must_use]
pub fn names_secret(text: &str) -> bool {
    let has =
        |word: &[u8]| text.as_bytes().windows(word.len()).any(|it| it.eq_ignore_ascii_case(word));
    has(b"password") || has(b"secret") || has(b"token")
}

/// Masks secrets in `said`, an error message of serde about `input`.
#[must_use]
pub fn parser_message(said: &str, input: &str) -> String {
    match said.rsplit_once(", expected") {
        Some((what, expected)) if what.starts_with("invalid") && names_secret(input) => {
            let kind = what.split(['"', '`']).next().unwrap_or_default();
            format!("{kind}{MASK}, expected{expected}")
        }
        _ => without_secrets(said),
    }
}

/// A path for an error message. If neither the path nor a folder of it exists, it may be a secret
/// given in place of a file's name, and is masked if it looks like one.
#[must_use]
pub fn shown_path(path: &Path) -> String {
    let text = path.display().to_string();
    let is_folder = |it: &Path| it.parent().is_some() && it.is_dir();
    if path.exists() || path.ancestors().skip(1).any(is_folder) {
        text
    } else if text.contains("-----BEGIN") {
        MASK.into()
    } else {
        without_secrets(&text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_tokens_and_hashes_are_hidden_and_names_and_numbers_are_not() {
        for secret in [
            "0123456789abcdef",
            &"ab".repeat(32),
            "pbkdf2-sha256$10000$00112233445566778899aabbccddeeff$00",
            "q3Zr+8kLm/Tx0aPe9Wc+u1HyN/s4BdGi7Fo2VjXn5E0=",
        ] {
            assert_eq!(without_secrets(&format!("no \"{secret}\".")), "no \"(hidden)\".");
            assert_eq!(shown_path(secret.as_ref()), MASK);
        }
        let plain = "AAPL240119C00150000, ACME-TRADING-DESK-LONDON-01, 18446744073709551615, é, \
                     3f2a9c1e-77aa-4b0c-9d11-5e6f7a8b9c0d, cancel_on_disconnect, NewOrderSingle";
        assert_eq!(without_secrets(plain), plain);
        assert_eq!(shown_path("no/such.key".as_ref()), "no/such.key");
    }

    #[test]
    fn a_parsers_message_lacks_the_value_of_a_password() {
        let said = "invalid type: integer `1234`, expected a string";
        assert_eq!(parser_message(said, "name = 1234"), said);
        let masked = "invalid type: integer (hidden), expected a string";
        assert_eq!(parser_message(said, "Password_hash = 1234"), masked);
    }
}
