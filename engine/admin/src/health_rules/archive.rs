//! Health issues about the order archive. They are warnings, because trading goes on.

use super::issue_collector::HealthIssues;
use gavel_api::model::Archive;
use gavel_api::model::Severity::Warning;

/// How long a gap in the archive is reported as a health issue (seconds). The status and the
/// metrics go on counting the gap after that.
const GAP_SECONDS: f64 = 86_400.0;

pub(super) fn check(found: &mut HealthIssues, archive: &Archive, now: f64) {
    let Archive { dir, index, .. } = archive;
    let risk =
        "The log is kept for it up to archive.hold_mib; beyond that, records are lost to it.";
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

    #[test]
    fn a_failure_explains_a_stall_and_a_gap_is_a_finding_for_a_day() {
        let codes = |archive: &Archive, now| {
            let mut found = HealthIssues::new(Vec::new());
            check(&mut found, archive, now);
            found.finish().into_iter().map(|issue| issue.code).collect::<Vec<_>>()
        };
        let last_gap = Some(ArchiveGap { first: 5, last: 9, recorded: 100.0 });
        let mut archive = Archive { stalled: true, last_gap, ..Archive::default() };
        assert_eq!(codes(&archive, 101.0), ["archive_stalled", "archive_gap"]);
        archive.error = Some("It is full.".into());
        assert_eq!(codes(&archive, 101.0 + GAP_SECONDS), ["archive_failing"]);
    }
}
