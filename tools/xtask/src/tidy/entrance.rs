//! Checks which files and folders may be at the top of the repository.
//!
//! Inputs -> outputs: the files that git knows -> findings.
//! Limits: files and folders that begin with a dot are settings, and not looked at.

use super::{Finding, Tree};

const RULE: &str = "entrance";
/// The allowed top-level folders.
pub(super) const FOLDERS: [&str; 8] =
    ["engine", "replication", "raft", "tools", "tuning", "benches", "ansible", "docs"];
const FILES: [&str; 11] = [
    "ARCHITECTURE.md",
    "CHANGELOG.md",
    "CONTRIBUTING.md",
    "Cargo.lock",
    "Cargo.toml",
    "LICENSE",
    "README.md",
    "SECURITY.md",
    "clippy.toml",
    "deny.toml",
    "rustfmt.toml",
];

/// Reports every other top-level file or folder, such as notes or the output of a run.
pub(super) fn check(tree: &Tree) -> Vec<Finding> {
    let strays = tree.files().iter().filter(|file| {
        let known = match file.path.split_once('/') {
            Some((folder, _)) => FOLDERS.contains(&folder),
            None => FILES.contains(&file.path.as_str()),
        };
        !known && !file.path.starts_with('.')
    });
    let mend = "move it to where it belongs, take it out of git, or name it in tidy/entrance.rs";
    let what = "nothing of this name belongs at the top of the repository";
    strays.map(|file| Finding::new(RULE, &file.path, 0, what, mend)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::assert_one;

    #[test]
    fn a_note_at_the_top_is_found() {
        let tree = Tree::of(&[("README.md", ""), (".ci/run", ""), ("NOTES.md", "")]);
        assert_one(&check(&tree), RULE, "NOTES.md", 0);
    }

    #[test]
    fn an_unlisted_top_level_folder_is_found() {
        let tree = Tree::of(&[("engine/book/RULES.md", ""), ("scratch/a.rs", "")]);
        assert_one(&check(&tree), RULE, "scratch/a.rs", 0);
    }
}
