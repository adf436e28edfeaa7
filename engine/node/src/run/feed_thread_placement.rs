//! Moves the feed to a thread of its own where it would share an unpinned one with matching.
//!
//! A packet takes the kernel as long as a dozen orders take matching. So only a *waker* stays on
//! the matching thread, and the feed's thread sleeps until that has news for it.
//!
//! Limits: without news, and on a standby, the feed runs once in [`NAP`].
//! Not here: topologies that place the feed, or pin its tile.

use super::idle_strategy::Idler;
use gavel_config::{Idle, Tile, TileCpu, Topology};
use gavel_contract::{AT_ONCE, Agent, NEVER, Now};
use gavel_link::{Lease, Watermark};
use gavel_pipeline::Handles;
use gavel_types::{Index, Nanos};
use std::thread::Thread;
use std::time::Duration;

pub(super) const FEED: &str = "feed";
/// The longest sleep. The executor's ring holds the messages of several at the highest rate.
const NAP: Duration = Duration::from_millis(2);

/// The feed's own tile and how it waits, if the feed gets one under this topology.
pub(super) fn tile(topology: &Topology) -> Option<(Tile, Idler)> {
    let is_shared = |tile: &Tile| {
        tile.cpu == TileCpu::Any
            && tile.agents.contains(&"executor")
            && !tile.agents.contains(&FEED)
            && topology.agents_of(tile).contains(&FEED)
    };
    let tile = Tile { name: FEED.into(), agents: vec![FEED], cpu: TileCpu::Any, idle: Idle::Park };
    topology.tiles.iter().any(is_shared).then(|| (tile, Idler::until_unparked(NAP)))
}

/// Finds out when the feed may have messages to send.
pub(super) struct News {
    commit: Watermark,
    applied: Watermark,
    /// `None` on a single node, which always sends.
    lease: Option<Lease>,
    /// The last record for which the feed was woken.
    told: Index,
}

impl News {
    /// `None` for a node without a feed.
    pub(super) fn of(handles: &Handles) -> Option<Self> {
        let commit = handles.commit.clone();
        let applied = handles.applied.clone();
        Some(Self { commit, applied, lease: handles.feed.as_ref()?.lease.clone(), told: Index(0) })
    }

    /// The last record whose messages may be sent, if the feed has not been woken for it.
    fn untold(&self, now: Nanos) -> Option<Index> {
        let ready = self.commit.index().min(self.applied.index());
        let may_send = || self.lease.as_ref().is_none_or(|lease| lease.until() > now);
        (ready != self.told && may_send()).then_some(ready)
    }
}

/// The agent that has the feed's place on the matching thread.
pub(super) struct Waker(pub(super) News, pub(super) Thread);

impl Agent for Waker {
    fn name(&self) -> &'static str {
        FEED
    }

    fn due_at(&mut self, now: Nanos) -> Nanos {
        if self.0.untold(now).is_some() { AT_ONCE } else { NEVER }
    }

    fn duty_cycle(&mut self, now: Now) -> usize {
        if let Some(ready) = self.0.untold(now.mono) {
            self.0.told = ready;
            self.1.unpark();
        }
        0
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_config::Host;
    use gavel_link::{LogPosition, lease, watermark};
    use gavel_types::Nanos;

    #[test]
    fn only_an_unpinned_matching_thread_gives_the_feed_away() {
        let host = Host { allowed_cpus: (0..8).collect(), numa_nodes: vec![0; 8], fifo: false };
        let has_tile = |text: &str| tile(&Topology::parse("", text, &host).unwrap()).is_some();
        let texts = ["shared", "two-cores", "pinned"].map(|it| Topology::built_in(it).unwrap());
        assert_eq!(texts.map(has_tile), [true, false, false]);
        assert!(!has_tile(&texts[0].replace(r#""egress""#, r#""egress", "feed""#)));
    }

    #[test]
    fn a_record_is_news_once_when_it_is_applied_and_committed_at_the_primary() {
        let [mut commit, mut applied] = [(); 2].map(|()| watermark(LogPosition::default()));
        let (mut holder, lease) = lease();
        let mut news =
            News { commit: commit.1, applied: applied.1, lease: Some(lease), told: Index(0) };
        let mut take = || news.untold(Nanos(1)).map(|ready| news.told = ready).is_some();
        let at = |index| LogPosition { generation: 0, index: Index(index) };
        commit.0.raise(at(1));
        applied.0.raise(at(1));
        assert!(!take(), "a standby sends nothing");
        holder.hold_until(Nanos(2));
        assert_eq!([take(), take()], [true, false]);
        applied.0.raise(at(2));
        assert!(!take());
        commit.0.raise(at(2));
        assert!(take());
    }
}
