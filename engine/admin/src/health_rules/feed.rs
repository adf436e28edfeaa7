//! Health issues about the market data feed. They are warnings, because trading goes on.

use super::issue_collector::HealthIssues;
use gavel_api::model::Feed;
use gavel_api::model::Severity::Warning;

pub(super) fn check(found: &mut HealthIssues, feed: &Feed, is_primary: bool) {
    if is_primary && let Some(obstacle) = &feed.obstacle {
        found.add(Warning, "feed_no_session", "The feed has no session.".to_owned(), obstacle);
    }
    let outlets = feed.channels.iter().flat_map(|channel| &channel.outlets);
    let failing = outlets
        .filter_map(|it| Some(format!("{} from {} ({})", it.to, it.interface, it.error.as_ref()?)));
    if let failing @ [_, ..] = &failing.collect::<Vec<_>>()[..] {
        let summary = format!("The feed cannot send to {}.", failing.join(", "));
        let action =
            "Check that interface's address, link and routes, and the host's packet filter.";
        found.add(Warning, "feed_line_failing", summary, action);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_api::model::{FeedChannel, FeedOutlet};

    #[test]
    fn a_failing_line_and_a_missing_session_are_found() {
        let to = "239.0.0.1:9".to_owned();
        let error = Some("Network is down".to_owned());
        let outlets =
            vec![FeedOutlet::default(), FeedOutlet { to, error, ..FeedOutlet::default() }];
        let channels = vec![FeedChannel { outlets, ..FeedChannel::default() }];
        let feed = Feed { obstacle: Some("Upgrade.".into()), channels, ..Feed::default() };
        let [found, at_standby] = [true, false].map(|is_primary| {
            let mut found = HealthIssues::new(Vec::new());
            check(&mut found, &feed, is_primary);
            found.finish()
        });
        assert!(at_standby.iter().map(|it| &it.code).eq(["feed_line_failing"]));
        assert!(found.iter().map(|it| &it.code).eq(["feed_no_session", "feed_line_failing"]));
        assert!(found[1].summary.contains("239.0.0.1:9 from  (Network is down)."));
    }
}
