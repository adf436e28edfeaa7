//! Health issues about the order archive. They are warnings: a critical issue would make the node
//! unready, and firms must still reach it to cancel.

use super::issue_collector::HealthIssues;
use gavel_api::model::Archive;
use gavel_api::model::Severity::Warning;

/// How long a gap in the archive is reported as a health issue (seconds). The status and the
/// metrics go on counting the gap after that.
const GAP_SECONDS: f64 = 86_400.0;
/// A disk with less room than this (bytes), or than a tenth of its size, is reported.
const DISK_FREE_BYTES_MIN: u64 = 1 << 30;

pub(super) fn check(found: &mut HealthIssues, archive: &Archive, now: f64) {
    let Archive { dir, index, .. } = archive;
    let risk = "Once archive.hold_mib of log waits, the venue refuses new orders, unless another \
                member's archive works.";
    if archive.stops_orders {
        let summary = "NEW ORDERS ARE REFUSED: no member can archive the log. Cancels still work.";
        let action = "Mend an archive; order entry then starts by itself. To trade without one, \
                      restart with archive.dir = \"off\", and run `gavel venue start-orders`.";
        found.add(Warning, "archive_stops_orders", summary, action);
    }
    if archive.disk_size_bytes > 0
        && archive.disk_free_bytes < DISK_FREE_BYTES_MIN.max(archive.disk_size_bytes / 10)
    {
        let left = archive.disk_free_bytes >> 20;
        let summary = format!("The disk of the archive in {dir} has {left} MiB left.");
        let action = "Enlarge it, or copy old days elsewhere and run `gavel data archive prune`.";
        found.add(Warning, "archive_disk_low", summary, action);
    }
    if let Some(error) = &archive.error {
        let summary = format!("The archive in {dir} cannot be written. {error}");
        found.add(Warning, "archive_failing", summary, risk);
    } else if archive.stalled {
        let summary = format!("The archive in {dir} has taken no record after {index}.");
        let action = format!("Check whether its folder hangs, or the node lacks CPU time. {risk}");
        found.add(Warning, "archive_stalled", summary, &action);
    }
    if let Some(gap) = archive.last_gap.as_ref().filter(|gap| now - gap.recorded < GAP_SECONDS) {
        let summary = format!("The archive in {dir} lacks records {} to {}.", gap.first, gap.last);
        let action = "Keep another member's archive, or a backup, that has them.";
        found.add(Warning, "archive_gap", summary, action);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_api::model::ArchiveGap;

    fn codes(archive: &Archive, now: f64) -> Vec<String> {
        let mut found = HealthIssues::new(Vec::new());
        check(&mut found, archive, now);
        found.finish().into_iter().map(|issue| issue.code).collect()
    }

    #[test]
    fn a_disk_is_reported_below_a_tenth_of_its_size_and_below_a_gib() {
        let of = |free_mib: u64, size_mib: u64| {
            let [disk_free_bytes, disk_size_bytes] = [free_mib << 20, size_mib << 20];
            codes(&Archive { disk_free_bytes, disk_size_bytes, ..Archive::default() }, 0.0)
        };
        assert_eq!([of(9_999, 100_000), of(1_023, 2_000)], [["archive_disk_low"]; 2]);
        assert!([of(10_000, 100_000), of(1_024, 2_000), of(0, 0)].iter().all(Vec::is_empty));
    }

    #[test]
    fn a_failure_explains_a_stall_and_a_gap_is_a_finding_for_a_day() {
        let last_gap = Some(ArchiveGap { first: 5, last: 9, recorded: 100.0 });
        let mut archive = Archive { stalled: true, last_gap, ..Archive::default() };
        assert_eq!(codes(&archive, 101.0), ["archive_stalled", "archive_gap"]);
        archive.error = Some("It is full.".into());
        assert_eq!(codes(&archive, 101.0 + GAP_SECONDS), ["archive_failing"]);
    }
}
