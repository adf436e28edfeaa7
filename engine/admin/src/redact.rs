//! Removes secrets from a request's body before the body goes into the audit trail, which even
//! users with the role `viewer` can read.

use gavel_api::model::PASSWORD_HASH_PREFIX;
use gavel_text::{MASK, names_secret};

/// Masks the secrets in `json`, which must be valid. If the request was refused, also masks every
/// value that looks like a cryptographic key: it may be a secret key in the wrong field.
pub(crate) fn without_secrets(mut json: &str, is_refused: bool) -> String {
    let mut kept = String::new();
    let mut follows_secret_key = false;
    while let Some(begin) = json.find('"') {
        let (before, rest) = json.split_at(begin);
        let mut strings = serde_json::Deserializer::from_str(rest).into_iter::<String>();
        let Some(Ok(text)) = strings.next() else { return kept + before };
        let (written, after) = rest.split_at(strings.byte_offset());
        let is_secret = follows_secret_key && before.trim() == ":"
            || text.contains(PASSWORD_HASH_PREFIX)
            || is_refused && gavel_text::without_secrets(&text) != text;
        kept += before;
        kept.extend(if is_secret && !text.is_empty() {
            ["\"", MASK, "\""]
        } else {
            ["", written, ""]
        });
        follows_secret_key = names_secret(&text);
        json = after;
    }
    kept + json
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &str = r#"{"public_key":"0123456789abcdef"}"#;

    #[test]
    fn a_password_is_hidden_however_its_key_is_spelt_and_whatever_it_holds() {
        for (body, kept) in [
            (
                r#"{"password_hash" : "a\"b","name":"A"}"#,
                r#"{"password_hash" : "(hidden)","name":"A"}"#,
            ),
            (r#"{"pa\u0073sword_hash":"x"}"#, r#"{"pa\u0073sword_hash":"(hidden)"}"#),
            (r#"[" \u0070bkdf2-sha256$1$ab$cd"]"#, r#"["(hidden)"]"#),
            (r#"{"name":"token","firm":"a","password_hash":""}"#, ""),
            (KEY, ""),
        ] {
            assert_eq!(without_secrets(body, false), if kept.is_empty() { body } else { kept });
        }
        assert_eq!(without_secrets(KEY, true), r#"{"public_key":"(hidden)"}"#);
    }
}
