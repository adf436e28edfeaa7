//! Checks every file of an archive, the chain of their hashes, and that no newest files are lost.
//!
//! Limits: the result lists at most [`LISTED_MAX`] problems and as many gaps, but counts them all.

use super::{Files, StoredArchive, head_text};
use crate::data_directory::ARCHIVE_HEAD;
use anyhow::{Context, Result};
use gavel_pipeline::archive::{FileKind, HASH_BYTES, Head, Header, Memo};
use gavel_text::hex;
use gavel_types::Index;
use std::path::Path;

const LISTED_MAX: usize = 1_000;

/// A file that the archive must have: its number, and its hash in hex digits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Expected(u64, String);

impl std::str::FromStr for Expected {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let is_hash =
            |it: &str| it.len() == 2 * HASH_BYTES && it.bytes().all(|b| b.is_ascii_hexdigit());
        let parts = text.trim().split_once(':').filter(|(_, hash)| is_hash(hash));
        let head = parts.and_then(|(number, hash)| Some(Self(number.parse().ok()?, hash.into())));
        head.ok_or("write NUMBER:HASH, as `gavel status --json` shows it in archive.head")
    }
}

impl Expected {
    /// The newest file that the node of this data directory has seen.
    ///
    /// # Errors
    /// If the node's note of the archive's newest file is missing or damaged.
    pub fn of_node(data: &Path) -> Result<Self> {
        let path = data.join(ARCHIVE_HEAD);
        let name = path.display();
        let bytes = std::fs::read(&path).with_context(|| {
            format!("cannot read {name}; name the data directory of a node with an archive")
        })?;
        let memo = Memo::parse(&bytes).with_context(|| format!("{name} is damaged"))?;
        Ok(Self(memo.number, hex(&memo.hash)))
    }
}

/// What a check has found.
#[derive(Clone, Debug, Default)]
pub struct Verified {
    /// The intact files, their bytes and their records.
    pub files: u64,
    pub bytes: u64,
    pub records: u64,
    /// The number of the first file that was not pruned.
    pub first_file: u64,
    /// The last record before the first file.
    pub after: Index,
    /// The newest file whose header is intact.
    pub head: Option<Head>,
    /// The headers of the files that record a gap, `LISTED_MAX` at most.
    pub gaps: Vec<Header>,
    pub gap_count: u64,
    pub problems: Vec<String>,
    pub problem_count: u64,
}

impl Verified {
    fn add(&mut self, problem: String) {
        self.problem_count += 1;
        if self.problems.len() < LISTED_MAX {
            self.problems.push(problem);
        }
    }

    fn count(&mut self, header: &Header) {
        self.files += 1;
        self.bytes += header.file_bytes();
        if header.kind == FileKind::Records {
            self.records += header.last.index.0 - header.after.0;
        }
        if header.kind.is_gap() {
            self.gap_count += 1;
            self.gaps.extend((self.gap_count <= LISTED_MAX as u64).then_some(*header));
        }
    }

    fn add_missing(&mut self, first: u64, next: u64) {
        match next.saturating_sub(first) {
            0 => {}
            1 => self.add(format!("file {first} of the archive is missing")),
            _ => self.add(format!("files {first} to {} of the archive are missing", next - 1)),
        }
    }
}

impl StoredArchive {
    /// Reads and checks every file.
    ///
    /// # Errors
    /// If the folder cannot be listed. Damage is no error, but a problem in the result.
    pub fn verify(&self, expected: &[Expected]) -> Result<Verified> {
        let files = &mut self.reader()?;
        let mut next = *self.files.start();
        let mut found = Verified { first_file: next, ..Verified::default() };
        for subfolder in self.folder.subfolders()? {
            for number in self.folder.files(subfolder)? {
                if self.files.contains(&number) {
                    found.add_missing(next, number);
                    check(files, number, &mut found);
                    next = number + 1;
                }
            }
        }
        let newest = *self.files.end();
        for Expected(number, hash) in expected {
            let stated = files.head(*number).ok().map(|head| head_text(&head));
            if let Some(aside) = Self::undone_folder_with(&self.folder.0, *number, hash) {
                let aside = aside.display();
                found.add(format!(
                    "a rollback has moved the given head to {aside}: verify that folder with it"
                ));
            } else if *number > newest {
                found.add(format!("the end is cut: files {} to {number} are missing", newest + 1));
            } else if *number < found.first_file {
                found.add(format!("the given head, file {number}, was pruned: give a newer one"));
            } else if stated.is_some_and(|it| !it.eq_ignore_ascii_case(&format!("{number}:{hash}")))
            {
                found.add(format!("file {number} is not the given head: the chain was rewritten"));
            }
        }
        Ok(found)
    }
}

fn check(files: &mut Files, number: u64, found: &mut Verified) {
    let head = match files.head(number) {
        Ok(head) => head,
        Err(bad) => return found.add(bad.to_string()),
    };
    if number == found.first_file {
        found.after = head.header.after;
    }
    let before = found.head.replace(head).filter(|before| before.header.number + 1 == number);
    let linked = before.map_or(Ok(()), |before| head.check_follows(&before));
    match files.check(&head).and(linked) {
        Ok(()) => found.count(&head.header),
        Err(bad) => found.add(bad.to_string()),
    }
}
