//! The metrics of the market data feed. A node without one declares them without samples.

use gavel_api::Text;
use gavel_api::model::{FeedChannel, FeedOutlet, Status};
use std::collections::BTreeMap;

pub(super) fn write(page: &mut Text, Status { feed, .. }: &Status) {
    let channels = || feed.iter().flat_map(|feed| &feed.channels);
    let by_line = |page: &mut Text, count: fn(&FeedOutlet) -> u64| {
        for (it, line) in channels().flat_map(|it| [(it, "a"), (it, "b")]) {
            let sum: u64 = it.outlets.iter().filter(|it| it.line == line).map(count).sum();
            page.labelled(&[("channel", &it.channel), ("line", line)], sum);
        }
    };
    let by_outcome = |page: &mut Text, counts: fn(&FeedChannel) -> &BTreeMap<String, u64>| {
        for it in channels() {
            for (outcome, count) in counts(it) {
                page.labelled(&[("channel", &it.channel), ("outcome", outcome)], count);
            }
        }
    };
    page.gauge("gavel_feed_session", "1 while the channel has a session.");
    for it in channels() {
        page.labelled(&[("channel", &it.channel)], u8::from(it.session.is_some()));
    }
    page.counter("gavel_feed_messages_total", "Committed messages of the present session.");
    for it in channels() {
        page.labelled(&[("channel", &it.channel)], it.next.saturating_sub(1));
    }
    page.counter("gavel_feed_packets_total", "Packets sent as the primary, heartbeats included.");
    by_line(page, |it| it.packets);
    page.counter("gavel_feed_send_errors_total", "Packets that the kernel has refused.");
    by_line(page, |it| it.errors);
    page.counter("gavel_feed_requests_total", "Re-requests.");
    by_outcome(page, |it| &it.requests);
    page.counter("gavel_feed_snapshots_total", "GLIMPSE connections that have ended.");
    by_outcome(page, |it| &it.snapshots);
}
