//! The audit trail: hash-chained JSON lines in the data directory.
//!
//! Invariants: a record is synced before `append` returns; the chain continues across
//! restarts and files; a line torn by a crash is skipped. The last record's number and hash are
//! kept in a file of their own, so that a cut end stays a break in the chain after a restart.
//! Limits: at [`FILE_BYTES_MAX`] the file replaces the previous one, so two are kept.

use gavel_api::model::{Audit, AuditRecord};
use gavel_api::{lock, sha256_hex, to_json, unix_seconds};
use gavel_text::{MASK, names_secret, parser_message};
use std::collections::VecDeque;
use std::fs::{self, File, OpenOptions};
use std::io::{self, BufRead, BufReader, Write};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::SystemTime;

/// The size at which the file is rotated: about 60,000 records.
const FILE_BYTES_MAX: u64 = 32 << 20;
/// Most records in one answer.
const PAGE_RECORDS_MAX: usize = 1_000;

pub(crate) struct AuditTrail {
    directory: PathBuf,
    /// What the names of the trail's files begin with.
    stem: &'static str,
    file_bytes_max: u64,
    /// Number and hash of the last record; read from the disk on first use.
    last: Mutex<Option<(u64, String)>>,
}

impl AuditTrail {
    pub(crate) fn new(directory: &Path) -> Self {
        Self {
            directory: directory.into(),
            stem: "audit",
            file_bytes_max: FILE_BYTES_MAX,
            last: Mutex::default(),
        }
    }

    /// The trail of transfers. They are so many that they would displace all other records.
    pub(crate) fn of_transfers(directory: &Path) -> Self {
        Self { stem: "audit-transfers", ..Self::new(directory) }
    }

    fn path(&self, extension: &str) -> PathBuf {
        self.directory.join(self.stem).with_extension(extension)
    }

    /// Numbers, chains and stores a record.
    pub(crate) fn append(&self, record: &mut AuditRecord) -> io::Result<()> {
        let mut last = lock(&self.last);
        let (seq, previous) = last.take().unwrap_or_else(|| self.stored_last());
        record.seq = seq.saturating_add(1);
        record.previous = previous;
        record.time_ms = (unix_seconds(SystemTime::now()) * 1e3) as u64;
        record.hash = hash(record);
        *last = Some((record.seq, record.hash.clone()));
        self.write(&to_json(record))?;
        self.write_head(record)
    }

    /// The newer of the last record and the head. A crash may leave the head one record behind.
    fn stored_last(&self) -> (u64, String) {
        let head = fs::read(self.path("head")).ok();
        let head: Option<(u64, String)> = head.and_then(|it| serde_json::from_slice(&it).ok());
        let record = self.records().last().map(|record| (record.seq, record.hash));
        record.into_iter().chain(head).max_by_key(|(seq, _)| *seq).unwrap_or_default()
    }

    /// Overwrites the head in place: it is less than a sector, and never gets shorter.
    fn write_head(&self, record: &AuditRecord) -> io::Result<()> {
        let mut options = OpenOptions::new();
        let file = options.write(true).create(true).mode(0o600).open(self.path("head"))?;
        file.write_all_at(&to_json(&(record.seq, &record.hash)), 0)?;
        file.sync_data()
    }

    /// The records after `after`, or the newest. Checks the whole chain.
    pub(crate) fn read(&self, after: Option<u64>) -> Audit {
        let (expected, records) = {
            let mut last = lock(&self.last);
            (last.get_or_insert_with(|| self.stored_last()).clone(), self.records())
        };
        let mut page = VecDeque::new();
        let mut broken_at = None;
        let mut last_seq = 0_u64;
        // Only a trail that was rotated may begin in the middle of the chain.
        let mut previous = (!self.paths()[0].exists()).then(String::new);
        for record in records {
            if previous.is_some_and(|previous| previous != record.previous) {
                broken_at.get_or_insert(last_seq.saturating_add(1));
            } else if record.hash != hash(&record) {
                broken_at.get_or_insert(record.seq);
            }
            last_seq = record.seq;
            previous = Some(record.hash.clone());
            if after.is_none() && page.len() == PAGE_RECORDS_MAX {
                page.pop_front();
            }
            if Some(record.seq) > after && page.len() < PAGE_RECORDS_MAX {
                page.push_back(without_old_secrets(record));
            }
        }
        let is_rewritten = last_seq == expected.0 && previous.is_some_and(|it| it != expected.1);
        let cut_at = (last_seq < expected.0).then(|| last_seq + 1);
        let broken_at = broken_at.or(cut_at).or(is_rewritten.then_some(last_seq));
        Audit { records: page.into(), last_seq, broken_at }
    }

    /// The previous file and the current one.
    fn paths(&self) -> [PathBuf; 2] {
        ["1.jsonl", "jsonl"].map(|extension| self.path(extension))
    }

    fn records(&self) -> impl Iterator<Item = AuditRecord> + use<> {
        let files = self.paths().map(File::open).into_iter().flatten();
        let lines = files.flat_map(|file| BufReader::new(file).split(b'\n').map_while(Result::ok));
        lines.filter_map(|line| serde_json::from_slice(&line).ok())
    }

    fn write(&self, line: &[u8]) -> io::Result<()> {
        let [previous, current] = self.paths();
        if fs::metadata(&current).is_ok_and(|file| file.len() >= self.file_bytes_max) {
            fs::rename(&current, previous)?;
        }
        let mut file =
            OpenOptions::new().read(true).append(true).create(true).mode(0o600).open(current)?;
        let mut end = *b"\n";
        match file.metadata()?.len() {
            0 => File::open(&self.directory)?.sync_all()?,
            length => file.read_exact_at(&mut end, length - 1)?,
        }
        let separator: &[u8] = if end == *b"\n" { b"" } else { b"\n" };
        file.write_all(&[separator, line, b"\n"].concat())?;
        file.sync_data()
    }
}

/// Earlier builds stored the body of a refused request as it came, even with a password in it.
fn without_old_secrets(mut record: AuditRecord) -> AuditRecord {
    if record.status >= 400 && names_secret(&record.body) && !record.body.contains(MASK) {
        (record.body, record.result) = (MASK.into(), parser_message(&record.result, &record.body));
    }
    record
}

fn hash(record: &AuditRecord) -> String {
    sha256_hex(&to_json(&AuditRecord { hash: String::new(), ..record.clone() }))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn append(trail: &AuditTrail, actor: &str) {
        trail.append(&mut AuditRecord { actor: actor.into(), ..AuditRecord::default() }).unwrap();
    }

    #[test]
    fn a_password_that_an_earlier_build_stored_is_not_shown() {
        let dir = tempfile::tempdir().unwrap();
        let trail = AuditTrail::new(dir.path());
        let body = r#"{"password":"word"}"#.into();
        trail.append(&mut AuditRecord { body, status: 400, ..AuditRecord::default() }).unwrap();
        let audit = trail.read(None);
        assert_eq!((audit.records[0].body.as_str(), audit.broken_at), (MASK, None));
    }

    #[test]
    fn an_edited_or_removed_record_breaks_the_chain() {
        let dir = tempfile::tempdir().unwrap();
        let trail = AuditTrail::new(dir.path());
        ["ann", "bob", "cy"].into_iter().for_each(|actor| append(&trail, actor));
        assert_eq!(trail.read(None).broken_at, None);
        let [_, path] = trail.paths();
        let text = fs::read_to_string(&path).unwrap();
        fs::write(&path, text.replace("bob", "eve")).unwrap();
        assert_eq!(trail.read(None).broken_at, Some(2));
        for (line, seq) in text.lines().zip(1..) {
            fs::write(&path, text.replace(line, "")).unwrap();
            assert_eq!(trail.read(None).broken_at, Some(seq));
        }
    }

    #[test]
    fn a_cut_end_is_noticed_after_a_restart_and_stays_noticed() {
        let dir = tempfile::tempdir().unwrap();
        let trail = AuditTrail::new(dir.path());
        append(&trail, "ann");
        let [_, path] = trail.paths();
        let early = fs::read(&path).unwrap();
        append(&trail, "bob");
        fs::write(&path, early).unwrap();
        assert_eq!(AuditTrail::new(dir.path()).read(None).broken_at, Some(2));
        append(&AuditTrail::new(dir.path()), "cy");
        assert_eq!(AuditTrail::new(dir.path()).read(None).broken_at, Some(2));
        fs::remove_file(&path).unwrap();
        assert_eq!(AuditTrail::new(dir.path()).read(None).broken_at, Some(1));
    }

    #[test]
    fn the_chain_continues_after_a_torn_line_a_restart_and_a_rotation() {
        let dir = tempfile::tempdir().unwrap();
        append(&AuditTrail::new(dir.path()), "ann");
        let mut trail = AuditTrail::new(dir.path());
        let mut file = OpenOptions::new().append(true).open(&trail.paths()[1]).unwrap();
        file.write_all(b"{\"seq\":2,").unwrap();
        append(&trail, "bob");
        let seqs = |audit: Audit| {
            assert_eq!(audit.broken_at, None);
            audit.records.iter().map(|record| record.seq).collect::<Vec<_>>()
        };
        assert_eq!(seqs(trail.read(Some(1))), [2]);
        trail.file_bytes_max = 1;
        append(&trail, "cy");
        append(&trail, "di");
        assert_eq!(seqs(trail.read(None)), [3, 4]);
    }
}
