//! The knobs: the host settings that gavel-tune checks, as `knobs.toml` lists them.

use crate::measure::Probe;
use crate::value::{Format, Rule};
use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};
use std::sync::LazyLock;

/// One setting of a host.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Knob {
    pub name: String,
    pub place: Place,
    /// The value to have; `{isolated}` and `{housekeeping}` stand for sets of CPUs.
    #[serde(default)]
    pub want: String,
    /// How the current value is compared with `want`.
    #[serde(default)]
    pub rule: Rule,
    /// Other acceptable values.
    #[serde(default)]
    pub also: Vec<String>,
    /// How the file shows its value.
    #[serde(default)]
    pub format: Format,
    /// Another file for the same setting: writing to either sets the other to 0.
    pub twin: Option<String>,
    /// True if each file wants only the CPUs of the NUMA node that the file `node` beside it names.
    #[serde(default)]
    pub on_own_node: bool,
    /// What the file shows on a host that lacks the thing.
    pub absent: Option<String>,
    /// The option of the kernel's build without which it lacks the knob.
    pub kernel_option: Option<String>,
    /// A file or folder that must exist for the knob to apply to a host.
    pub needs: Option<String>,
    /// For a boot parameter: the file that shows what the kernel made of it.
    pub shown_in: Option<String>,
    /// A file that lists the values which the kernel can take.
    pub offered_in: Option<String>,
    /// True if the kernel manages some of the knob's files itself, and refuses writes to them.
    #[serde(default)]
    pub may_be_refused: bool,
    /// If true, a node does not check this knob at its start.
    #[serde(default)]
    pub advisory: bool,
    /// The workload with which `gavel-tune effect` measures the knob.
    pub probe: Option<Probe>,
    /// How the knob affects latency.
    pub why: String,
    /// The document that recommends the setting.
    pub source: String,
    /// How much can go wrong.
    pub risk: Risk,
    /// The setting's cost, or what can go wrong.
    pub cost: String,
}

/// Where a knob is set, and so when it takes effect.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Place {
    /// One or more kernel files. Takes effect at once, and lasts until the next boot.
    File(String),
    /// A kernel command-line parameter. Takes effect at the next boot.
    Boot(String),
}

/// How much can go wrong.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, clap::ValueEnum,
)]
#[serde(rename_all = "lowercase")]
pub enum Risk {
    /// Nothing that one would notice elsewhere.
    Low,
    /// Other work on this host may suffer.
    Medium,
    /// A wrong choice makes the host unfit for use.
    High,
}

/// A program that changes the same settings as gavel-tune.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rival {
    /// The name of its process.
    pub process: String,
    /// What the program does, and what to do about it.
    pub does: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Checklist {
    knob: Vec<Knob>,
    rival: Vec<Rival>,
}

static CHECKLIST: LazyLock<Checklist> = LazyLock::new(|| {
    toml::from_str(include_str!("../knobs.toml"))
        .unwrap_or_else(|error| panic!("knobs.toml is part of this program: {error}"))
});

/// Every knob, the most important first.
#[must_use]
pub fn checklist() -> &'static [Knob] {
    &CHECKLIST.knob
}

/// The knob with this name.
///
/// # Errors
/// If there is none.
pub fn known(name: &str) -> Result<&'static Knob> {
    let knob = checklist().iter().find(|knob| knob.name == name);
    knob.with_context(|| format!("there is no knob {name:?}; `gavel-tune explain` lists them"))
}

/// Every known program that changes the same settings.
#[must_use]
pub fn rivals() -> &'static [Rival] {
    &CHECKLIST.rival
}

impl Knob {
    /// The value to have, for people.
    #[must_use]
    pub fn wanted(&self) -> String {
        let want = self.want.replace("{isolated}", "the CPUs of the tiles");
        let want = want.replace("{housekeeping}", "all CPUs but those of the tiles");
        let want = want.replace("{partition}", "the CPUs of all the node's threads");
        let want = want.replace("{housekeeping_count}", "the number of CPUs without a tile");
        let want = want.replace("{nearby}", "the other CPUs of the tiles' NUMA node");
        let want = if self.on_own_node { want + " on the device's NUMA node" } else { want };
        match self.rule {
            _ if want.is_empty() => "set".to_owned(),
            Rule::Is => want,
            Rule::AtLeast => format!("{want} or more"),
            Rule::AtMost => format!("{want} or less"),
            Rule::Within => format!("{want}, or some of them"),
        }
    }

    /// When a change takes effect, for people.
    #[must_use]
    pub fn takes_effect(&self) -> &'static str {
        match self.place {
            Place::File(_) => "at once, until the next boot",
            Place::Boot(_) => "from the next boot on",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_names_the_twenty_that_matter_most_in_their_order() {
        let manual = include_str!("../../docs/reference/tuning.md");
        let manual = manual.split("\n## ").find(|part| part.starts_with("The twenty")).unwrap();
        let named: Vec<_> = manual.split('`').skip(1).step_by(2).collect();
        let first: Vec<_> = checklist().iter().take(20).map(|knob| knob.name.as_str()).collect();
        assert_eq!(named, first);
    }

    #[test]
    fn every_knob_has_one_name_and_says_why() {
        let knobs = checklist();
        for (i, knob) in knobs.iter().enumerate() {
            let twin = knobs[..i].iter().find(|other| other.name == knob.name);
            assert!(twin.is_none(), "{} stands twice", knob.name);
            for text in [&knob.why, &knob.source, &knob.cost] {
                assert!(!text.is_empty(), "{} says everything", knob.name);
            }
            if let Place::File(path) = &knob.place {
                let is_kernels = !crate::files::is_on_disk(path);
                assert!(is_kernels && !knob.want.is_empty(), "{}", knob.name);
            }
        }
    }
}
