//! How the kernel writes a setting, and when two texts mean the same.

use crate::cpu_set::CpuSet;
use serde::{Deserialize, Serialize};

/// How a file shows its value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Format {
    /// The whole text.
    #[default]
    Text,
    /// The first of several words; the others are left alone.
    First,
    /// All choices, with the one in force in brackets: `always [madvise] never`.
    Choice,
    /// A list of CPUs.
    List,
    /// A mask of CPUs.
    Mask,
}

impl Format {
    /// What is in force, in a form that can be compared.
    #[must_use]
    pub fn value(self, raw: &str) -> String {
        let set = match self {
            Self::Text => return raw.trim().to_owned(),
            Self::First => return raw.split_whitespace().next().unwrap_or_default().to_owned(),
            Self::Choice => return chosen(raw).unwrap_or(raw).trim().to_owned(),
            Self::List => CpuSet::from_list(raw),
            Self::Mask => CpuSet::from_mask(raw),
        };
        set.map_or_else(|| raw.trim().to_owned(), |set| set.to_string())
    }

    /// What to write for a value of [`Format::value`].
    #[must_use]
    pub fn to_write(self, value: &str) -> String {
        match self {
            Self::Mask => CpuSet::from_list(value).map_or_else(|| value.to_owned(), |s| s.mask()),
            _ => value.to_owned(),
        }
    }

    /// What to write so that a file reads again as it did.
    #[must_use]
    pub fn to_restore(self, raw: &str) -> String {
        match self {
            Self::Choice => self.value(raw),
            _ => raw.trim_end_matches('\n').to_owned(),
        }
    }
}

/// The word in brackets.
fn chosen(raw: &str) -> Option<&str> {
    let (_, rest) = raw.split_once('[')?;
    rest.split_once(']').map(|(word, _)| word)
}

/// Moves the brackets in a list of choices to `wanted`; `None` if it is not in the list.
#[must_use]
pub fn choose(raw: &str, wanted: &str) -> Option<String> {
    let old = chosen(raw)?;
    let bare = raw.replacen(&format!("[{old}]"), old, 1);
    let words: Vec<_> = bare.split_whitespace().collect();
    let at = words.iter().position(|word| *word == wanted)?;
    let marked = words.iter().enumerate().map(|(i, word)| match i == at {
        true => format!("[{word}]"),
        false => (*word).to_owned(),
    });
    Some(marked.collect::<Vec<_>>().join(" "))
}

/// How a value is compared with the wanted one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Rule {
    /// The value equals the wanted one.
    #[default]
    Is,
    /// The value is a number, at least the wanted one.
    AtLeast,
    /// The value is a number, at most the wanted one.
    AtMost,
    /// The value is a subset of the wanted CPUs.
    Within,
}

impl Rule {
    /// True if `now` satisfies this rule for `want`.
    #[must_use]
    pub fn holds(self, now: &str, want: &str) -> bool {
        let numbers = || Some((now.parse::<i64>().ok()?, want.parse::<i64>().ok()?));
        let sets = || Some((CpuSet::from_list(now)?, CpuSet::from_list(want)?));
        match self {
            Self::Is => now == want,
            Self::AtLeast => numbers().is_some_and(|(now, want)| now >= want),
            Self::AtMost => numbers().is_some_and(|(now, want)| now <= want),
            Self::Within => sets().is_some_and(|(now, want)| now.is_within(&want)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_read_as_the_kernel_shows_them() {
        assert_eq!(Format::Choice.value("always [madvise] never\n"), "madvise");
        assert_eq!(Format::Choice.value("tsc\n"), "tsc");
        assert_eq!(Format::First.value("4\t4\t1\t7\n"), "4");
        assert_eq!(Format::Mask.value("00000003\n"), "0-1");
        assert_eq!(Format::Mask.to_write("0-1"), "00000003");
        assert_eq!(Format::First.to_restore("4\t4\t1\t7\n"), "4\t4\t1\t7");
        assert_eq!(choose("none [mq-deadline] kyber", "none").unwrap(), "[none] mq-deadline kyber");
        assert_eq!(choose("none [mq-deadline]", "bfq"), None);
    }

    #[test]
    fn rules_compare_numbers_as_numbers_and_sets_as_sets() {
        assert!(Rule::AtLeast.holds("100", "20") && !Rule::AtLeast.holds("9", "20"));
        assert!(Rule::AtMost.holds("9", "20") && !Rule::AtMost.holds("all", "20"));
        assert!(Rule::Within.holds("1", "0-1") && !Rule::Within.holds("0-2", "0-1"));
    }
}
