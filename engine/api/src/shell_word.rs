//! Quotes a user's text for a command that an operator is told to run.

/// A text as one word of a shell's command, in quotes if it needs them.
#[must_use]
pub fn shell_word(text: &str) -> String {
    let is_plain = |letter: char| letter.is_alphanumeric() || "/._-+:".contains(letter);
    if !text.is_empty() && text.chars().all(is_plain) {
        return text.into();
    }
    // Messages put commands between backticks, so a backtick would end what the operator copies.
    let quoted = gavel_text::printable(text).replace('\'', r"'\''").replace('`', r"'$'\x60''");
    format!("'{quoted}'")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shell_reads_a_quoted_name_as_one_word_and_runs_none_of_it() {
        assert_eq!(shell_word("BTC-USD.1"), "BTC-USD.1");
        for name in ["x;echo Z", "a b", "it's", "$(echo Z)", "`echo Z`", "*", "~", ""] {
            let word = shell_word(name);
            let script = format!("printf '[%s]' {word}");
            let said = std::process::Command::new("bash").args(["-c", &script]).output().unwrap();
            assert_eq!(String::from_utf8(said.stdout).unwrap(), format!("[{name}]"));
            assert!(!word.contains('`'), "{word}");
        }
    }
}
