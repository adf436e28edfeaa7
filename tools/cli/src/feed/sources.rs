//! Where `gavel feed read` gets messages: from the live feed, a replay of the log, or a file.

use super::ReadArgs;
use super::output::Output;
use super::servers::Servers;
use super::status;
use crate::admin_api::Connection;
use anyhow::{Context, Result, bail, ensure};
use gavel_book::Book;
use gavel_client::feed::{FeedError, FeedEvent, Subscriber};
use gavel_contract::{Machine, Outbox, Plan};
use gavel_history::{History, Played, Player, Replayed, Span};
use gavel_session::Sessioned;
use gavel_types::{
    Account, FEED_MESSAGE_BYTES_MAX, FeedChannel, FeedMessage, FeedSession, LogRecord, Report,
    Stamp,
};
use signal_hook::consts::{SIGINT, SIGTERM};
use std::fs::File;
use std::io::{BufRead, BufReader, Read};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant, UNIX_EPOCH};

/// The longest wait to join the live feed. Once it is joined, no silence causes a timeout.
const JOIN_WITHIN: Duration = Duration::from_secs(10);
/// How long the next session may take to begin before its obstacle is told.
const NEXT_WITHIN: Duration = Duration::from_secs(2);
/// How long a reader that stops while it hears nothing waits for GLIMPSE to name the position.
const CHECK_WITHIN: Duration = Duration::from_secs(4);
const POLL: Duration = Duration::from_millis(100);
const DAY: Duration = Duration::from_secs(86_400);

/// Reads the live feed until a signal comes, `--count` is reached or, with `--from-start`, the
/// session ends.
pub(super) fn live(args: &ReadArgs, output: &mut Output<'_>) -> Result<()> {
    let mut config = args.addresses.config(args.channel, || status::of_nodes(&args.connection))?;
    config.is_whole = args.from_start;
    if !config.sources.is_empty() {
        let sources: Vec<_> = config.sources.iter().map(ToString::to_string).collect();
        let remedy = "if a member is missing, list them all with --source";
        eprintln!("gavel: listening to {}; {remedy}", sources.join(", "));
    }
    let stop = Arc::new(AtomicBool::new(false));
    for signal in [SIGINT, SIGTERM] {
        signal_hook::flag::register(signal, Arc::clone(&stop))?;
    }
    let mut subscriber = Subscriber::join(config)?;
    let began = Instant::now();
    let mut is_joined = false;
    let mut is_ended = false;
    let mut said = None;
    let mut taken = Ok(());
    let Connection { admin, user, .. } = &args.connection;
    let mut servers = Servers::follow(&args.addresses, args.channel, admin.clone(), user)?;
    let mut ended_at = began;
    let mut foreign_packets = 0;
    while !(stop.load(Ordering::Relaxed) || output.is_full() || is_ended && args.from_start) {
        if let Some(error) = servers.update(&mut subscriber) {
            eprintln!("gavel: {error}");
        }
        let polled = subscriber.poll(POLL, &mut |event, _| match event {
            _ if taken.is_err() || is_ended && args.from_start => {}
            FeedEvent::Joined { session, by_snapshot } => {
                if is_joined && (by_snapshot || !is_ended) {
                    output.errors.push("messages were lost, and the books were built again".into());
                }
                is_joined = true;
                is_ended = false;
                taken = output.begin(session, by_snapshot);
            }
            FeedEvent::Message { number, bytes, .. } | FeedEvent::Product { number, bytes, .. } => {
                taken = output.message(number, bytes)
            }
            FeedEvent::Ended => (is_ended, ended_at) = (true, Instant::now()),
            _ => super::news_of_line(event).iter().for_each(|news| eprintln!("gavel: {news}")),
        });
        std::mem::replace(&mut taken, Ok(())).and_then(|()| output.flush())?;
        match polled {
            Err(error @ (FeedError::Lost(_) | FeedError::Contradiction(_))) => {
                output.errors.push(format!("{error}. An archive has every message"));
                break;
            }
            other => other?,
        }
        let obstacle = subscriber.obstacle().map(String::from);
        let why = obstacle.as_deref().unwrap_or("GLIMPSE does not answer");
        ensure!(is_joined || began.elapsed() < JOIN_WITHIN, "no session of the feed: {why}");
        let is_between_sessions = is_ended && ended_at.elapsed() < NEXT_WITHIN;
        if is_joined && !is_between_sessions && obstacle.is_some() != said.is_some() {
            eprintln!("gavel: {}", obstacle.as_deref().unwrap_or("the feed is heard again"));
            said = obstacle;
            foreign_packets = subscriber.counts().foreign;
        }
    }
    let hears_another = subscriber.counts().foreign > foreign_packets;
    if let Some(why) = said.filter(|_| output.errors.is_empty())
        && (hears_another || is_behind(subscriber))
    {
        output.errors.push(format!("the last messages were not read: {why}"));
    }
    Ok(())
}

/// True if a subscriber has lost its position, or GLIMPSE names another. Silent lines alone prove
/// no loss, because the venue may have stopped.
fn is_behind(subscriber: Subscriber) -> bool {
    let (Some(own), mut config) = (subscriber.position(), subscriber.config().clone()) else {
        return true;
    };
    // A unicast line can be bound only once.
    drop(subscriber);
    config.is_whole = false;
    let (Ok(mut fresh), began) = (Subscriber::join(config), Instant::now()) else { return true };
    while began.elapsed() < CHECK_WITHIN && fresh.poll(POLL, &mut |_, _| {}).is_ok() {
        if let Some(position) = fresh.position() {
            return position != own;
        }
    }
    false
}

/// Regenerates the feed's messages by replaying an archive or a data directory.
pub(super) fn history(folder: &Path, args: &ReadArgs, output: &mut Output<'_>) -> Result<()> {
    let (span, day) = args.period.of_sessions()?;
    let mut player = Replay {
        output,
        channel: args.channel,
        day,
        first: None,
        session: None,
        is_past: false,
        untold: None,
    };
    let played = History::open(&[folder.into()], None)?.replay(span, &mut player)?;
    ensure!(player.session.is_some(), "{}", player.why_no_session(span, &played));
    let last = played.end.machine.feed();
    if day.is_some() && player.wants(last.session) && !played.is_over {
        let index = played.end.last.index;
        let time = gavel_venue::instant(played.end.last.time);
        let ends = format!("the folder ends with record {index} ({time}), within the session");
        // While the session's day lasts, no folder has its end.
        match UNIX_EPOCH.elapsed()? >= Duration::from_nanos(last.midnight.0) + DAY {
            true => output.errors.push(ends),
            false => eprintln!("gavel: {ends}"),
        }
    }
    output.flush()?;
    // With `--day`, the span includes parts of the days before and after, which the folder need not
    // hold. So beside the ends of a session, only gaps count as missing.
    let gaps = played.gaps.iter().map(|gap| format!("records {} to {}", gap.first, gap.last));
    let missing = if day.is_some() { gaps.collect() } else { args.period.lacks(&played) };
    output.errors.extend(missing.iter().map(|what| format!("the folder lacks the {what}")));
    Ok(())
}

struct Replay<'a, 'b> {
    output: &'a mut Output<'b>,
    channel: FeedChannel,
    /// If set, only the feed sessions of this day (YYMMDD) are output.
    day: Option<u32>,
    /// The feed session in the snapshot from which the replay began.
    first: Option<FeedSession>,
    /// The feed session whose messages are being output.
    session: Option<FeedSession>,
    /// True once a session of a day after `day` has begun, so that the replay can stop.
    is_past: bool,
    /// The last record that traded while the feed was off, until the next session begins.
    untold: Option<Stamp>,
}

/// An outbox that passes the feed's messages to `take`, and notes whether anything traded.
struct Tap<F> {
    take: F,
    has_traded: bool,
}

impl<F: FnMut(&FeedMessage)> Outbox for Tap<F> {
    const KEEPS_MESSAGES: bool = true;

    fn free(&self) -> usize {
        usize::MAX
    }

    fn push(&mut self, _: Report) {}

    fn fill(&mut self, _: Report, _: Account) {
        self.has_traded = true;
    }

    fn message(&mut self, message: &FeedMessage) {
        (self.take)(message);
    }
}

impl Replay<'_, '_> {
    fn wants(&self, session: FeedSession) -> bool {
        session != FeedSession::NONE && self.day.is_none_or(|day| day == session.day())
    }

    /// Explains why a replay found no session. A folder proves nothing about records that it lacks.
    fn why_no_session(&self, span: Span, played: &Played) -> String {
        let place = |at: Stamp| format!("record {} ({})", at.index, gavel_venue::instant(at.time));
        let start = played.start;
        let end = played.end.last;
        let first = self.first.filter(|first| *first != FeedSession::NONE);
        let is_later = |day: u32| first.is_some_and(|first| day < first.day());
        if self.day.is_some_and(|day| is_later(day) || !span.until.covers(&start)) {
            return format!("no session: the folder begins after that day, at {}", place(start));
        }
        let extent = if let Some(gap) = played.gaps.first() {
            format!("lacks the records {} to {}", gap.first, gap.last)
        } else if !span.after.covers(&start) {
            format!("begins after {}", place(start))
        } else if !played.is_over && span.after.covers(&end) {
            format!("ends with {}", place(end))
        } else {
            return "the feed had no session then: it is on with feed.enabled".into();
        };
        let is_off = played.end.machine.feed().session == FeedSession::NONE;
        let hint = if is_off { ". The feed is on with feed.enabled" } else { "" };
        format!("the folder {extent}, and holds no session of that period{hint}")
    }

    fn take(&mut self, message: &FeedMessage) -> Result<()> {
        let FeedMessage { session, number, channel, .. } = *message;
        self.is_past |= self.day.is_some_and(|day| day < session.day());
        if channel != self.channel || !self.wants(session) || message.bytes().is_empty() {
            return Ok(());
        }
        if self.session.replace(session) != Some(session) {
            self.output.begin(session.name(channel), false)?;
        }
        self.output.message(Some(number), message.bytes())
    }
}

impl Player for Replay<'_, '_> {
    fn restored(&mut self, state: &Replayed) {
        self.first.get_or_insert(state.machine.feed().session);
    }

    fn begin(&mut self, machine: &Sessioned<Book>, _: &Plan) -> Result<()> {
        let session = machine.feed().session;
        if !self.wants(session) {
            return Ok(());
        }
        if self.session.replace(session).is_none() && self.day.is_some() {
            let index = machine.applied();
            self.output.errors.push(format!("the folder lacks the session up to record {index}"));
        }
        let mut taken = self.output.begin(session.name(self.channel), true);
        machine.feed_snapshot(self.channel, &mut |bytes| {
            if taken.is_ok() {
                taken = self.output.message(None, bytes);
            }
        });
        taken
    }

    fn play(&mut self, record: &LogRecord, machine: &mut Sessioned<Book>) -> Result<()> {
        let mut taken = Ok(());
        let take = |message: &FeedMessage| {
            if taken.is_ok() {
                taken = self.take(message);
            }
        };
        let before = machine.feed().session;
        let mut tap = Tap { take, has_traded: false };
        machine.apply_whole(record, &mut tap);
        let has_traded = tap.has_traded;
        let feed = machine.feed();
        if feed.session == FeedSession::NONE {
            self.untold = has_traded.then_some(record.stamp).or(self.untold);
        } else if let Some(last) = self.untold.take()
            && self.day == Some(feed.session.day())
            && last.time >= feed.midnight
        {
            let index = last.index;
            let time = gavel_venue::instant(last.time);
            self.output.errors.push(format!(
                "the feed was switched on after trades of this day. No message tells of them; \
                 the last is at record {index} ({time})"
            ));
        }
        if self.wants(before) && feed.session == FeedSession::NONE {
            let index = record.stamp.index;
            let time = gavel_venue::instant(record.stamp.time);
            self.output.errors.push(format!(
                "the feed was switched off at record {index} ({time}). No message tells of \
                 the trades from then until its next session"
            ));
        }
        taken
    }

    fn is_done(&self) -> bool {
        self.is_past || self.output.is_full()
    }
}

/// Reads a file of length-prefixed messages (Nasdaq's format), and numbers them from 1.
pub(super) fn file(path: &Path, channel: FeedChannel, output: &mut Output<'_>) -> Result<()> {
    let name = path.display();
    let mut file = BufReader::new(File::open(path).with_context(|| format!("cannot read {name}"))?);
    let mut length = [0; 2];
    let mut buffer = [0; FEED_MESSAGE_BYTES_MAX];
    ensure!(!file.fill_buf()?.is_empty(), "{name} is empty");
    for number in 1.. {
        if output.is_full() || file.fill_buf()?.is_empty() {
            break;
        }
        let is_cut = file.read_exact(&mut length).is_err();
        let bytes = match buffer.get_mut(..u16::from_be_bytes(length).into()) {
            Some(bytes) => bytes,
            None if length == [0x1f, 0x8b] => bail!("{name} is compressed: unpack it with gunzip"),
            None => {
                bail!("{name}, message {number}: this is no file of the {} channel", channel.name())
            }
        };
        if is_cut || file.read_exact(bytes).is_err() {
            output.errors.push(format!("{name} ends within message {number}"));
            break;
        }
        output.message(Some(number), bytes).with_context(|| format!("{name}, message {number}"))?;
    }
    Ok(())
}
