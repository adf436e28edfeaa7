//! The configuration's section `[archive]`: where and when the log is copied to the order archive.

use crate::raw_config::File;
use crate::validated_config::Check;
use crate::{ConfigError, Exposure, Guards, Port, Settings};
use std::path::PathBuf;

/// The validated values of `[archive]`. default.toml explains the keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ArchiveSettings {
    pub dir: PathBuf,
    pub delay_s: u32,
    pub hold_mib: u32,
    pub snapshot_records: u64,
    pub snapshot_hours: u32,
}

impl Settings {
    /// Gives a node an archive in `dir`, unless `archive.dir` names a folder or is "off".
    pub fn archive_by_default(&mut self, dir: PathBuf) {
        if let Some(settings) = self.unplaced_archive.take() {
            self.archive = Some(ArchiveSettings { dir, ..settings });
        }
    }

    /// True if hosts other than its own can reach the order port.
    #[must_use]
    pub fn serves_beyond_loopback(&self) -> bool {
        Port::Orders.exposure(self.listen, Guards::default()) != Exposure::Loopback
    }
}

impl Check<'_> {
    /// The archive's settings, whose folder may be empty; `None` if the archive is off.
    pub(crate) fn archive(
        &self,
        File { archive: raw, .. }: &File,
    ) -> Result<Option<ArchiveSettings>, ConfigError> {
        let key = |key| ("archive", key);
        let records = raw.snapshot_records;
        let hours = raw.snapshot_hours;
        let settings = ArchiveSettings {
            dir: raw.dir.clone().into(),
            delay_s: self.range(key("delay_s"), raw.delay_s, (1, 3_600))?,
            hold_mib: self.range(key("hold_mib"), raw.hold_mib, (0, 1 << 24))?,
            snapshot_records: self.range(key("snapshot_records"), records, (1_000, 1 << 40))?,
            snapshot_hours: self.range(key("snapshot_hours"), hours, (1, 8_784))?,
        };
        Ok((raw.dir != "off").then_some(settings))
    }
}
