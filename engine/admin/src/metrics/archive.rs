//! The metrics of the order archive. A node without one declares them without samples.

use gavel_api::Text;
use gavel_api::model::Status;

pub(super) fn write(page: &mut Text, Status { archive, .. }: &Status) {
    let archive = archive.as_ref();
    page.gauge("gavel_archive_index", "The last record that is archived.")
        .optional(archive.map(|it| it.index));
    page.gauge("gavel_archive_lag_entries", "Committed records that are not archived yet.")
        .optional(archive.map(|it| it.lag_entries));
    page.gauge("gavel_archive_failing", "1 while the archive cannot be written, or is stalled.")
        .optional(archive.map(|it| u8::from(it.error.is_some() || it.stalled)));
    page.gauge("gavel_archive_gaps", "Gaps that the archive has recorded since it began.")
        .optional(archive.map(|it| it.gaps));
}
