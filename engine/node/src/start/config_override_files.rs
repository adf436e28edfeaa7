//! Files in a data directory by which an operator's verb overrides the configuration.

use gavel_api::model::{HealthIssue, Severity};
use gavel_config::Settings;
use gavel_contract::CopyRule;
use gavel_history::data_directory::{REHEARSAL, SWITCH_SITE};

/// Switches off all by which a rehearsal would act as the venue. Returns its health issue.
pub(super) fn confine_rehearsal(settings: &mut Settings) -> Option<HealthIssue> {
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
    let ignored = parts.into_iter().flatten().map(|part| format!(" It ignores {part}."));
    let summary = format!(
        "This node is a restored copy and not the venue, so it stops no old member.{}",
        ignored.collect::<String>()
    );
    let action = format!(
        "If it is the venue now, remove {} and restart it. Do so at every member.",
        marker.display()
    );
    Some(HealthIssue::new(Severity::Warning, "rehearsal", summary, &action))
}

/// Leaves only this node in `cluster.peers`, if it has taken the venue over.
pub(super) fn follow_site_switch(settings: &mut Settings) {
    let is_marked = settings.data_dir.join(SWITCH_SITE).exists();
    let Some(cluster) = settings.cluster.as_mut().filter(|_| is_marked) else { return };
    let own = cluster.plan.node;
    cluster.peers.retain(|peer| peer.id == own);
    cluster.plan.members.retain(|member| member.node == own);
    if cluster.plan.ack.check(1).is_err() {
        cluster.plan.ack = CopyRule::QUORUM;
    }
    settings.plan.members = cluster.member_addresses();
}
