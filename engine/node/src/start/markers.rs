//! Files in a data directory by which an operator's verb overrides the configuration.

use gavel_api::model::{Finding, Severity};
use gavel_config::Settings;

/// Marks a restored copy that nobody has declared to be the venue.
pub(crate) const REHEARSAL: &str = "rehearsal";

/// Switches off all by which a rehearsal would act as the venue. Returns a finding if any was on.
pub(super) fn confine_rehearsal(settings: &mut Settings) -> Option<Finding> {
    let marker = settings.data_dir.join(REHEARSAL);
    if !marker.exists() {
        return None;
    }
    settings.plan.feed = None;
    let parts = [
        settings.archive.take().map(|_| "[archive]"),
        settings.feed.take().map(|_| "[feed]"),
        settings.directory.take().map(|_| "[directory]"),
    ];
    let off = parts.into_iter().flatten().collect::<Vec<_>>().join(", ");
    let summary = format!("This node is a restored copy and not the venue, so it ignores {off}.");
    let action = format!("If it is the venue now, remove {} and restart it.", marker.display());
    (!off.is_empty()).then(|| Finding::new(Severity::Warning, "rehearsal", summary, &action))
}
