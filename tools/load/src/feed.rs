//! `--feed`: times an order's message on the feed, and compares that with the sender's answer.
//!
//! Inputs -> outputs: the channels' addresses, answers with their times -> [`FeedTimes`].
//! Invariants: an answer is paired with the feed message that has the same log timestamp. If
//! several messages have that timestamp, the arrival of the last one is used.

use crate::recovery::Storm;
use crate::results::{Percentiles, histogram};
use anyhow::{Context, Result};
use gavel_client::feed::{FeedConfig, FeedEvent, Subscriber};
use gavel_lab::load::Answer;
use gavel_types::Nanos;
use schemars::JsonSchema;
use serde::Serialize;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant, SystemTime};

/// After the last answer, the feed is read until it has been quiet for this long.
const QUIET: Duration = Duration::from_millis(200);
/// The longest wait for the feed to fall quiet, since others may go on trading.
const LINGER: Duration = Duration::from_secs(2);
const MINUTE_NS: u64 = 60_000_000_000;

/// What a subscriber on the client's host has heard.
#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
pub(crate) struct FeedTimes {
    /// The answered messages that changed the public book.
    pub(crate) published: usize,
    /// From the intended send to the public message.
    #[serde(flatten)]
    pub(crate) times: Percentiles,
    /// The share of them whose sender had its answer before the subscriber had the message.
    pub(crate) owner_first_percent: f64,
    /// How much earlier the sender heard, at p1, p50 and p99; negative if the subscriber did.
    pub(crate) owner_lead_us: [f64; 3],
    /// Gaps that the subscriber had to ask for.
    pub(crate) rerequests: u64,
    /// Subscribers of --recovering that got their snapshot and their messages.
    pub(crate) recoveries: u64,
}

/// For each log timestamp seen on the feed: when the last message with that timestamp arrived.
type Heard = Vec<(Nanos, Instant)>;

/// The subscribers of a run, one for each channel.
pub(crate) struct Listeners {
    subscribers: Vec<Subscriber>,
    storm: Storm,
    heard: Heard,
    recoveries: u64,
}

impl Listeners {
    /// Joins the channels, and waits for their snapshots.
    pub(crate) fn join(channels: Vec<FeedConfig>, recovering: u64) -> Result<Self> {
        let storm = Storm { config: channels[0].clone(), subscribers: recovering as usize };
        let joined = channels.into_iter().map(gavel_lab::feed::join);
        let subscribers = joined.collect::<Result<Vec<_>>>().context("--feed")?;
        Ok(Self { subscribers, storm, heard: Vec::new(), recoveries: 0 })
    }

    /// Listens to the feed while `work` runs. `messages` is the number of messages that it will
    /// send.
    pub(crate) fn during<T>(
        &mut self,
        messages: usize,
        work: impl FnOnce() -> Result<T>,
    ) -> Result<T> {
        let is_over = &AtomicBool::new(false);
        let storm = &self.storm;
        thread::scope(|scope| {
            let listen = |subscriber| scope.spawn(move || listen(subscriber, messages, is_over));
            let listeners: Vec<_> = self.subscribers.iter_mut().map(listen).collect();
            let storm = scope.spawn(|| storm.run(is_over));
            let done = work();
            is_over.store(true, Ordering::Relaxed);
            storm.thread().unpark();
            self.heard.clear();
            for listener in listeners {
                self.heard.extend(listener.join().ok().context("a subscriber ended early")??);
            }
            self.recoveries = storm.join().ok().context("--recovering ended early")??;
            done
        })
    }

    /// Compares what the last [`Listeners::during`] heard with the answers that the sessions got
    /// meanwhile.
    pub(crate) fn times(mut self, answers: &[(Nanos, Answer)], beyond_min: u64) -> FeedTimes {
        self.heard.sort_unstable();
        let rerequests = self.subscribers.iter().map(|it| it.counts().rerequests).sum();
        FeedTimes {
            rerequests,
            recoveries: self.recoveries,
            ..join(&self.heard, answers, beyond_min)
        }
    }
}

fn listen(subscriber: &mut Subscriber, messages: usize, is_over: &AtomicBool) -> Result<Heard> {
    gavel_io::cpu::shorten_slice();
    let mut heard = Heard::with_capacity(messages);
    let mut over = None;
    let began = Instant::now();
    let wall_ns = SystemTime::UNIX_EPOCH.elapsed()?.as_nanos() as u64;
    loop {
        subscriber.poll(QUIET / 4, &mut |event, _| {
            let FeedEvent::Message { number: Some(_), message, .. } = event else { return };
            let now = Instant::now();
            let time = in_utc(message.time_ns, wall_ns + (now - began).as_nanos() as u64);
            heard.pop_if(|last| last.0 == time);
            heard.push((time, now));
        })?;
        if is_over.load(Ordering::Relaxed) {
            let over = *over.get_or_insert_with(Instant::now);
            let last = heard.last().map_or(over, |last| last.1.max(over));
            if last.elapsed() > QUIET || over.elapsed() > LINGER {
                return Ok(heard);
            }
        }
    }
}

/// Converts a feed timestamp, which may count from midnight, to UTC: adds the whole minutes that
/// bring it closest to `now_ns`.
fn in_utc(time_ns: u64, now_ns: u64) -> Nanos {
    Nanos(time_ns + (now_ns + MINUTE_NS / 2).saturating_sub(time_ns) / MINUTE_NS * MINUTE_NS)
}

fn join(heard: &Heard, answers: &[(Nanos, Answer)], beyond_min: u64) -> FeedTimes {
    let public = |time: Nanos| {
        heard[..heard.partition_point(|it| it.0 <= time)].last().filter(|it| it.0 == time)
    };
    let pairs = || answers.iter().filter_map(|(time, answer)| Some((answer, public(*time)?.1)));
    let micros = |later: Instant, than: Instant| later.duration_since(than).as_secs_f64() * 1e6;
    let mut leads: Vec<f64> =
        pairs().map(|(it, at)| micros(at, it.answered) - micros(it.answered, at)).collect();
    leads.sort_unstable_by(f64::total_cmp);
    let times = histogram(pairs().map(|(it, at)| at.duration_since(it.due).as_nanos() as u64));
    let owner_first = leads.len() - leads.partition_point(|lead| *lead <= 0.0);
    FeedTimes {
        published: leads.len(),
        times: Percentiles::of(&times, beyond_min),
        owner_first_percent: 100.0 * owner_first as f64 / leads.len().max(1) as f64,
        owner_lead_us: [1, 50, 99]
            .map(|percent| leads.get(leads.len() * percent / 100).copied().unwrap_or(0.0)),
        ..FeedTimes::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_of_either_channel_becomes_the_logs_although_the_clocks_differ() {
        let midnight = 29_000_010 * MINUTE_NS;
        let of_day = 37_000_000_000_123;
        let logged = midnight + of_day;
        for now in [logged - 20_000_000_000, logged, logged + 20_000_000_000] {
            assert_eq!([of_day, logged].map(|time| in_utc(time, now)), [Nanos(logged); 2]);
        }
    }

    #[test]
    fn an_answer_without_a_public_message_is_left_out() {
        let start = Instant::now();
        let at = |us| start + Duration::from_micros(us);
        let answer =
            |time, us| (Nanos(time), Answer { due: start, submitted: start, answered: at(us) });
        let heard = vec![(Nanos(1), at(90)), (Nanos(3), at(130))];
        let times = join(&heard, &[answer(1, 100), answer(2, 100), answer(3, 100)], 1);
        assert_eq!((times.published, times.owner_first_percent), (2, 50.0));
        assert_eq!(times.owner_lead_us.map(f64::round), [-10.0, 30.0, 30.0]);
        assert_eq!(times.times.max_us.round(), 130.0);
    }
}
