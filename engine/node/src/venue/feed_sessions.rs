//! The feed's sessions, which the primary logs, and its snapshots.
//!
//! Invariants: the primary's `[feed]` decides whether there is a session. A command names the
//! session that it ends, so one that is logged twice does nothing the second time. A session
//! lasts its day even if a later primary puts midnight at another instant.
//! Not here: the change of the day once the log has the zone. The machine makes it at any record.

use super::commit_change::not_committed;
use super::writer::VenueWriter;
use crate::feed::Snapshot;
use crate::poll_with_deadline::{CHANGE_TIMEOUT, wait};
use gavel_api::model::{Applied, Consistency, HealthIssue, Severity};
use gavel_api::{Problem, lock};
use gavel_contract::Clock;
use gavel_session::FeedStatus;
use gavel_types::{Command, Feature, FeedChannel, FeedCommand, FeedSession, FeedZone, Nanos};

/// How far this node's clock may lag without ending a feed session that is dated the next day (ns).
const CLOCK_LAG_NS: u64 = 60_000_000_000;
const HALF_DAY_NS: u64 = 12 * 3_600_000_000_000;

impl VenueWriter {
    /// The feed's session and message numbers, as the executor last published them.
    fn feed_status(&self) -> FeedStatus {
        self.reader.monitor().readers.executor.last.counts.feed
    }

    /// The date at `at` in the feed's time zone, and its midnight; zeros if the feed is off.
    fn feed_day(&self, at: Nanos) -> Option<(u32, Nanos)> {
        let feed = self.reader.start.settings.feed.as_ref();
        feed.map_or(Some((0, Nanos(0))), |feed| gavel_venue::feed_day(&feed.zone, at).ok())
    }

    /// The zone to log at `at`; `None` if the feed is off, or the rules in force take no zone.
    fn feed_zone(&self, at: Nanos) -> Option<FeedZone> {
        let takes_zone = self.reader.rules().has(Feature::CompleteMarketData);
        let feed = self.reader.start.settings.feed.as_ref().filter(|_| takes_zone)?;
        gavel_venue::feed_zone(&feed.zone, at).ok()
    }

    /// At the primary: logs the start or end of a feed session, or its zone, if that is due.
    /// Returns true if nothing is due.
    pub(super) fn keep_feed(&self) -> bool {
        let FeedStatus { session, midnight, zone, ends_at, .. } = self.feed_status();
        let now = self.reader.clock.now().utc;
        let own_zone = self.feed_zone(now).filter(|_| session != FeedSession::NONE);
        let mut days = [now, Nanos(now.0 + CLOCK_LAG_NS)].into_iter().map(|at| self.feed_day(at));
        let is_current = match own_zone {
            // An idle venue needs a record after midnight, and logging the zone again gives it one.
            Some(own) => own == zone && now < ends_at,
            None => {
                days.any(|day| day == Some((session.day(), midnight)))
                    || self.has_foreign_session(now)
            }
        };
        if is_current {
            return true;
        }
        // Wait for the venue's founding, which names the instruments, unless that has failed.
        let may_begin = self.reader.cached_venue().settings.is_some()
            || self.reader.examiner.diagnosis.facts().venue_error.is_some();
        if may_begin && self.reader.is_primary() && self.reader.has_reference_data() {
            self.log_feed(session, own_zone.is_some());
        }
        false
    }

    /// True while a session runs that was begun with another midnight than this node gives its
    /// date. Without a logged zone, it runs until its day is over and this node's date is another.
    fn has_foreign_session(&self, now: Nanos) -> bool {
        let FeedStatus { session, midnight, zone, ends_at, .. } = self.feed_status();
        if self.reader.start.settings.feed.is_none() || session.day() == 0 {
            return false;
        }
        if zone.is_known() {
            let last = Nanos(ends_at.0 - 1);
            return self
                .feed_zone(last)
                .is_none_or(|it| it.day_at(last) != (session.day(), midnight));
        }
        let noon = Nanos(midnight.0 + HALF_DAY_NS);
        let is_today = now.0.abs_diff(noon.0) < HALF_DAY_NS
            || self.feed_day(now).is_none_or(|(day, _)| day == session.day());
        is_today && self.feed_day(noon) != Some((session.day(), midnight))
    }

    /// The health issue that this node disagrees with the running session about its midnight.
    pub(super) fn feed_zone_issue(&self) -> Option<HealthIssue> {
        let summary = "The feed's session counts from another midnight than this node's feed.zone \
                       and tz database give.";
        let action = "Give all members the same feed.zone and tzdata. The next session follows the \
                      primary's, and `gavel feed next-session` begins it now.";
        self.has_foreign_session(self.reader.clock.now().utc)
            .then(|| HealthIssue::new(Severity::Warning, "feed_zone_differs", summary, action))
    }

    /// Logs the zone, unless the log is busy. Without `keeps_session`, the session `ends` ends and
    /// today's begins.
    fn log_feed(&self, ends: FeedSession, keeps_session: bool) {
        let now = self.reader.clock.now().utc;
        let Some(day) = self.feed_day(now) else { return };
        let command = FeedCommand::new(ends, day, self.feed_zone(now).unwrap_or_default());
        let mut ring = lock(&self.commands);
        if ring.has_room() {
            ring.push(Command::feed(&FeedCommand { keeps_session, ..command }));
        }
    }

    /// Ends the feed's session, and waits until the next one is committed.
    pub(crate) fn next_feed_session(&self, dry_run: bool) -> Result<Applied, Problem> {
        let off = || Problem::conflict("not_configured", "The feed is off. Set feed.enabled.");
        let figures = self.reader.examiner.feed.as_ref().ok_or_else(off)?;
        self.require_reference_data()?;
        if dry_run {
            return Ok(Applied::new(true, "The feed's session ends, and the next one begins."));
        }
        let ends = self.feed_status().session;
        self.log_feed(ends, false);
        let is_next =
            |session: &FeedSession| *session != ends && *session == self.feed_status().session;
        let next =
            wait(CHANGE_TIMEOUT, || figures.session().filter(is_next)).ok_or_else(not_committed)?;
        let [itch, wide] = FeedChannel::BOTH.map(|it| crate::feed::name_of(next, it));
        Ok(Applied::new(
            true,
            format!("The feed's session is {itch}; on the wide channel, {wide}."),
        ))
    }

    /// A channel's snapshot of the committed state; `None` without a session, or if this node's
    /// state may be out of date. The subscriber then asks another node.
    pub(crate) fn feed_snapshot(&self, channel: FeedChannel) -> Option<Snapshot> {
        let view = self.reader.monitor().replication(&self.reader.start);
        let is_removed = view.member(view.node).is_some_and(|it| it.state == "removed");
        // The shadow reads the log from the disk, so it cannot follow while that is full.
        let is_full = self.reader.examiner.diagnosis.facts().intake_error.is_some();
        // Confirming would fail only after seconds, which the subscriber needs for the other nodes.
        let is_stuck = !view.primary && (view.leader.is_none() || is_removed || is_full);
        if is_stuck || self.reader.catch_up(Consistency::Linearizable).is_err() {
            return None;
        }
        self.reader.committed(move |machine| Snapshot::of(machine, channel)).ok().flatten()
    }
}
