//! Characters that only look like TOML syntax.

/// Characters that word processors, chats and web pages substitute for ASCII ones, each group with
/// its name and a fix.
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
    // In an unterminated string, the look-alike character was probably meant as the closing quote.
    quote.and(within)
}

#[cfg(test)]
mod tests {
    use super::*;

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
