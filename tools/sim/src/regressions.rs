//! The seeds that once found a bug, which every test run replays.
//!
//! Inputs -> outputs: `testdata/regressions.txt` -> profiles and seeds.
//! Invariants: a malformed line is an error.
//! Limits: a seed reproduces its run only while the simulator draws the same numbers, so each fix
//! also has a test of its own.

use crate::Kind;

/// The file's path in the repository.
pub const FILE: &str = "tools/sim/testdata/regressions.txt";

const TEXT: &str = include_str!("../testdata/regressions.txt");

/// The profile and seed of every line.
///
/// # Errors
/// The first malformed line.
pub fn all() -> Result<Vec<(Kind, u64)>, String> {
    read(TEXT)
}

fn read(text: &str) -> Result<Vec<(Kind, u64)>, String> {
    let is_entry = |line: &&str| !line.trim().is_empty() && !line.starts_with('#');
    let entry = |line: &str| {
        let mut words = line.split_whitespace();
        let kind = words.next().and_then(Kind::named)?;
        let seed = words.next()?.parse().ok()?;
        // The commit and the reason must be present.
        words.nth(1).map(|_| (kind, seed))
    };
    let wrong = |line| format!("{FILE}: not `profile seed since why`: {line}");
    text.lines().filter(is_entry).map(|line| entry(line).ok_or_else(|| wrong(line))).collect()
}

/// Formats a line of the file, with the reason cut to 100 characters.
#[must_use]
pub fn line(kind: &str, seed: u64, since: &str, why: &str) -> String {
    let why: String = why.split_whitespace().collect::<Vec<_>>().join(" ");
    let why: String = why.chars().take(100).collect();
    format!("{kind:<19} {seed:>10} {since:<10} {why}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::assert_matches;

    #[test]
    fn a_line_that_is_printed_can_be_read() {
        let printed = line("venue-calm", 17, "0123456789", "progress: what\nit said");
        let read_back = read(&format!("# a remark\n\n{printed}\n")).expect("it is read");
        assert_matches!(&read_back[..], [(kind, 17)] if kind.name() == "venue-calm");
        assert!(read("storm 17 2026-11-26").is_err(), "why is it there?");
        assert!(read("no-such-world 17 2026-11-26 why").is_err());
        assert!(read("storm x 2026-11-26 why").is_err());
    }

    #[test]
    fn every_line_of_the_file_parses() {
        assert!(all().expect("every line is understood").len() >= 6);
    }
}
