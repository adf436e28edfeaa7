//! Buffers the reports of one record until the record is fully applied, because their rows show the
//! state after the record.
//!
//! Limits: [`IN_MEMORY_MAX`] reports in memory. The earlier ones go to a temporary file.

use anyhow::{Context, Result};
use gavel_contract::Outbox;
use gavel_types::Report;
use std::fs::File;
use std::io::{self, BufReader, Read, Seek, Write};
use zerocopy::{FromZeros, IntoBytes};

const IN_MEMORY_MAX: usize = 1 << 16;
const NO_FILE: &str = "cannot use a temporary file: name a folder with room in TMPDIR";

#[derive(Default)]
pub(super) struct Spool {
    newest: Vec<Report>,
    /// The file with the earlier reports, and their number.
    earlier: Option<io::Result<(File, usize)>>,
}

impl Outbox for Spool {
    fn free(&self) -> usize {
        usize::MAX
    }

    fn push(&mut self, report: Report) {
        if self.newest.len() == IN_MEMORY_MAX {
            let file = self.earlier.take().unwrap_or_else(|| Ok((tempfile::tempfile()?, 0)));
            self.earlier = Some(file.and_then(|(mut file, count)| {
                file.write_all(self.newest.as_bytes()).map(|()| (file, count + IN_MEMORY_MAX))
            }));
            self.newest.clear();
        }
        self.newest.push(report);
    }

    fn unsent(&mut self, report: &Report) {
        self.push(*report);
    }
}

/// An outbox that keeps nothing, and shows every report to a function, also an unsent one.
pub(super) struct EveryReport<F>(pub(super) F);

impl<F: FnMut(&Report)> Outbox for EveryReport<F> {
    fn free(&self) -> usize {
        usize::MAX
    }

    fn push(&mut self, report: Report) {
        self.0(&report);
    }

    fn unsent(&mut self, report: &Report) {
        self.0(report);
    }
}

impl Spool {
    /// Passes on all reports in order, and forgets them.
    pub(super) fn drain(&mut self, mut each: impl FnMut(&Report) -> Result<()>) -> Result<()> {
        if let Some((mut file, count)) = self.earlier.take().transpose().context(NO_FILE)? {
            file.rewind().context(NO_FILE)?;
            let mut file = BufReader::new(file);
            let mut report = Report::new_zeroed();
            for _ in 0..count {
                file.read_exact(report.as_mut_bytes()).context(NO_FILE)?;
                each(&report)?;
            }
        }
        self.newest.drain(..).try_for_each(|report| each(&report))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_types::ReportNo;

    #[test]
    fn a_record_with_very_many_reports_keeps_few_in_memory_and_all_in_order() {
        let mut spool = Spool::default();
        let mut next = 0;
        let count = 5 * IN_MEMORY_MAX as u64 / 2;
        (0..count).for_each(|n| spool.push(Report { number: ReportNo(n), ..Report::new_zeroed() }));
        assert!(spool.newest.capacity() <= IN_MEMORY_MAX);
        let mut each = |report: &Report| {
            assert_eq!(report.number, ReportNo(next));
            next += 1;
            Ok(())
        };
        spool.drain(&mut each).unwrap();
        spool.drain(&mut each).unwrap();
        assert_eq!(next, count);
    }
}
