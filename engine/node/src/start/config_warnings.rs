//! Warnings about a configuration that is valid, but probably not what was meant.

use super::validated_inputs::Start;
use crate::events::event;
use gavel_io::peers::ClusterKey;

/// Logs warnings about the order address, the feed and ambiguous paths.
pub(crate) fn log(start: &Start) {
    warn_of_address(start);
    for warning in start.settings.feed.iter().flat_map(|feed| feed.warnings()) {
        event!(ConfigSuspect, "{warning}");
    }
    // A zone such as `localtime` is not refused, because earlier releases start with it.
    let checked = start.settings.feed.as_ref().map(|feed| gavel_venue::check_zone(&feed.zone));
    if let Some(Err(invalid)) = checked {
        event!(ConfigSuspect, "feed.zone {}. {}", invalid.what, invalid.fix);
    }
    for note in &start.notes {
        event!(PathAmbiguous, "{note}");
    }
}

/// Warns if clients would be redirected to an address on which this node does not listen. That is
/// valid behind a proxy or NAT, so it is not an error.
fn warn_of_address(start: &Start) {
    let Some(cluster) = &start.settings.cluster else { return };
    let listen = start.settings.listen;
    let announced = cluster.own().orders;
    let is_host = listen.ip().is_unspecified() || announced.ip().is_none_or(|it| it == listen);
    if !is_host || listen.port() != announced.port() {
        event!(
            ConfigSuspect,
            "cluster.peers sends clients to {announced}, and this node listens on {listen}. Unless a \
             proxy connects the two, correct orders.listen"
        );
    }
}

/// Warns if the cluster key is unreadable. Not an error, because `--check` may run on another host
/// or as another user.
pub(crate) fn warn_of_key(start: &Start) {
    if let Some(Err(why)) = start.settings.cluster.as_ref().map(|it| ClusterKey::read(&it.key)) {
        event!(ConfigSuspect, "a start would be refused: {why}");
    }
}
