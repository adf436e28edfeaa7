//! Files of secret keys: one key of 64 hexadecimal digits a line, and comments that begin with `#`.
//!
//! Invariants: no message repeats a part of a key.

use crate::EncodingError;
use crate::encoding::plain_lines;
use zeroize::Zeroizing;

const DIGITS: usize = 64;

/// The keys in a text; at least one.
///
/// # Errors
/// If a line is neither a key nor a comment, or there is no key.
pub fn secrets(text: &str) -> Result<Vec<Zeroizing<[u8; 32]>>, EncodingError> {
    const FIX: &str = "Copy the key's file again, whole";
    let text = Zeroizing::new(plain_lines(text));
    let lines = text.lines().map(str::trim).zip(1..);
    let key = |(line, number): (&str, usize)| {
        let refuse = |what: String| EncodingError::new(number, what, FIX);
        let mut key = Zeroizing::new([0; 32]);
        for (at, letter) in line.chars().enumerate() {
            let digit = letter
                .to_digit(16)
                .ok_or_else(|| refuse(format!("character {} is no hexadecimal digit", at + 1)))?;
            key.get_mut(at / 2).into_iter().for_each(|byte| *byte = *byte << 4 | digit as u8);
        }
        match line.len() {
            DIGITS => Ok(key),
            count => Err(refuse(format!("a key has {DIGITS} hexadecimal digits, not {count}"))),
        }
    };
    let keys = lines.filter(|(line, _)| !line.is_empty() && !line.starts_with('#')).map(key);
    let keys = keys.collect::<Result<Vec<_>, _>>()?;
    if keys.is_empty() {
        return Err(EncodingError::new(
            1,
            format!("there is no key of {DIGITS} hexadecimal digits"),
            FIX,
        ));
    }
    Ok(keys)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_64_digits_and_a_flaw_has_its_line() {
        let digits = "0aF1".repeat(16);
        let keys = secrets(&format!("\u{feff}# desk\r\n\r\n {digits} \r\n")).unwrap();
        assert_eq!((keys.len(), &keys[0][..2]), (1, &[0x0a, 0xf1][..]));
        for (text, said) in [
            ("# desk".into(), "line 1: there is no key"),
            (format!("#\n{}", &digits[1..]), "line 2: a key has 64 hexadecimal digits, not 63"),
            (format!("{digits}00"), "not 66"),
            (digits.replacen('0', "+", 1), "character 1 is no"),
            ("é".repeat(32), "character 1 is no"),
        ] {
            let invalid = secrets(&text).unwrap_err().to_string();
            assert!(invalid.contains(said), "{invalid}");
        }
    }
}
