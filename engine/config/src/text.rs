//! Decodes text files in the encodings that editors and shells produce.
//!
//! Inputs -> outputs: a file's bytes -> its text, or an error with a line number.
//! Invariants: an encoding is taken from a byte-order mark, or from zero bytes that only UTF-16
//! has; a code page is never guessed.
//! Limits: [`FILE_BYTES_MAX`], enforced by the caller.
//! Not here: reading files, what the text means.

use crate::ConfigError;

/// Most bytes of a file of configuration, topology or keys: 65,536 instruments take 12 MiB.
pub const FILE_BYTES_MAX: usize = 64 << 20;

const SAVE_AS_UTF_8: &str = "Save the file as UTF-8: editors offer it as \"encoding\"";

/// The text of a file, from UTF-8 or UTF-16, with or without a byte-order mark.
///
/// # Errors
/// If it is in another encoding, or damaged: with the line where that shows.
pub fn decode(file: &str, bytes: &[u8]) -> Result<String, ConfigError> {
    let refuse = |line: usize, what: &str, fix: &str| ConfigError {
        file: file.into(),
        line: Some(line),
        what: what.into(),
        fix: fix.into(),
    };
    let text = match bytes {
        [0xFF, 0xFE, 0, 0, ..] | [0, 0, 0xFE, 0xFF, ..] => {
            return Err(refuse(1, "this is UTF-32", SAVE_AS_UTF_8));
        }
        [0xFF, 0xFE, rest @ ..] => from_utf_16(rest, u16::from_le_bytes),
        [0xFE, 0xFF, rest @ ..] => from_utf_16(rest, u16::from_be_bytes),
        [1..=u8::MAX, 0, 1..=u8::MAX, 0, ..] => from_utf_16(bytes, u16::from_le_bytes),
        [0, 1..=u8::MAX, 0, 1..=u8::MAX, ..] => from_utf_16(bytes, u16::from_be_bytes),
        [0xEF, 0xBB, 0xBF, rest @ ..] | rest => match std::str::from_utf8(rest) {
            Ok(text) => Ok(text.to_owned()),
            Err(error) => {
                let at = error.valid_up_to();
                let what = format!(
                    "this is not UTF-8: byte 0x{:02X} looks like a letter of a code page (\"ANSI\")",
                    rest[at]
                );
                return Err(refuse(line_of_byte(&rest[..at]), &what, SAVE_AS_UTF_8));
            }
        },
    };
    let text = text.map_err(|before| {
        let what = "the file is UTF-16 up to here, and invalid from here on";
        refuse(line_of_byte(before.as_bytes()), what, SAVE_AS_UTF_8)
    })?;
    if let Some(at) = text.find('\0') {
        let fix = "Write the file again, in one encoding: a crash leaves zeros in a file that was \
                   being saved, and PowerShell's >> adds UTF-16 to any file";
        return Err(refuse(line_of_byte(&text.as_bytes()[..at]), "there are zero bytes", fix));
    }
    // Tools of DOS end a text with this letter.
    let text = text.trim_end_matches('\u{1A}').to_owned();
    // An editor that ends lines by a carriage return alone does so in the whole file.
    Ok(if text.contains('\n') { text } else { text.replace('\r', "\n") })
}

/// The text, or as much of it as comes before what is none.
fn from_utf_16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, String> {
    let (pairs, rest) = bytes.as_chunks::<2>();
    let mut text = String::with_capacity(pairs.len());
    for letter in char::decode_utf16(pairs.iter().map(|pair| unit(*pair))) {
        match letter {
            Ok(letter) => text.push(letter),
            Err(_) => return Err(text),
        }
    }
    // A last byte without its other half, such as a line end that another program added.
    if rest.iter().all(u8::is_ascii_whitespace) { Ok(text) } else { Err(text) }
}

/// Line (from 1) of what follows these bytes, whatever ends its lines.
fn line_of_byte(before: &[u8]) -> usize {
    let count = |end: u8| before.iter().filter(|byte| **byte == end).count();
    count(b'\n').max(count(b'\r')) + 1
}

/// Letters that word processors, chats and web pages put in the place of plain ones.
const DRESSED: [(&[char], &str, &str); 5] = [
    (&['“', '”', '„', '‟', '«', '»', '″'], "a typographic quotation mark", "Type a plain \""),
    (&['‘', '’', '‚', '‛', '′'], "a typographic quotation mark", "Type a plain '"),
    (
        &['\u{A0}', '\u{202F}', '\u{2007}', '\u{2009}', '\u{3000}'],
        "a non-breaking space",
        "Type a plain space",
    ),
    (
        &['\u{200B}', '\u{200C}', '\u{200D}', '\u{2060}', '\u{FEFF}', '\u{AD}', '\u{2028}'],
        "an invisible character",
        "Delete the line and type it again",
    ),
    (&['−', '–', '—', '‐', '‑'], "a typographic dash", "Type a plain -"),
];

/// Finds a character in `line` that only looks like TOML syntax, and returns its name and its
/// replacement. Comments and quoted strings are skipped.
pub(crate) fn dressed(line: &str) -> Option<(String, &'static str)> {
    let mut quote = None;
    let mut within = None;
    for letter in line.chars() {
        let known = DRESSED.iter().find(|(letters, ..)| letters.contains(&letter));
        let found = known
            .map(|(_, what, fix)| (format!("there is {what} (U+{:04X})", u32::from(letter)), *fix));
        match (quote, letter) {
            (None, '#') => return None,
            (None, '"' | '\'') => (quote, within) = (Some(letter), None),
            (Some(open), _) if open == letter => quote = None,
            (Some(_), _) => within = within.or(found),
            (None, _) if found.is_some() => return found,
            (None, _) => {}
        }
    }
    // A string that never ends was to end at a mark that only looks like its quote.
    quote.and(within)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "# Börse\n[node]\ndata_dir = \"./ü\"\n";

    fn utf_16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn a_file_is_read_as_editors_and_shells_save_it() {
        let marked = format!("\u{FEFF}{TEXT}");
        let saved = [
            TEXT.into(),
            marked.clone().into_bytes(),
            utf_16(&marked, u16::to_le_bytes),
            utf_16(&marked, u16::to_be_bytes),
            utf_16(TEXT, u16::to_le_bytes),
            utf_16(TEXT, u16::to_be_bytes),
            TEXT.replace('\n', "\r").into(),
        ];
        for bytes in saved {
            assert_eq!(decode("my.toml", &bytes).as_deref(), Ok(TEXT), "{bytes:02x?}");
        }
        assert_eq!(decode("my.toml", b"").as_deref(), Ok(""));
    }

    #[test]
    fn what_is_no_text_is_named_with_its_line() {
        let mut cut = utf_16("\u{FEFF}a\nb", u16::to_le_bytes);
        cut.extend([0, 0xD8, b'x', 0]);
        let cases: [(&[u8], usize, &str); 5] = [
            (b"[node]\r\n# B\xF6rse\r\n", 2, "not UTF-8: byte 0xF6"),
            (b"[node]\r# B\xF6rse\r", 2, "code page"),
            (b"\xFF\xFE\0\0[\0\0\0", 1, "UTF-32"),
            (b"[node]\n\n\0\0\0", 3, "zero bytes"),
            (&cut, 2, "UTF-16 up to here"),
        ];
        for (bytes, line, part) in cases {
            let error = decode("my.toml", bytes).unwrap_err();
            assert_eq!(error.line, Some(line), "{error}");
            assert!(error.to_string().contains(part), "{error}");
        }
    }

    #[test]
    fn letters_that_only_look_like_toml_are_named() {
        for (line, part) in [
            ("data_dir = “./x”", "U+201C"),
            ("data_dir = \"./x”", "U+201D"),
            ("data_dir\u{A0}= \"./x\"", "U+00A0"),
            ("keep = –5 # “", "U+2013"),
        ] {
            assert!(dressed(line).unwrap().0.contains(part), "{line}");
        }
        for line in ["name = \"“A”\"", "keep = 5 # “so”", "name = '’'", "keep = 5"] {
            assert_eq!(dressed(line), None, "{line}");
        }
    }
}
