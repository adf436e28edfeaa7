//! `--itch-out`: a subscriber that writes the ITCH channel to a file, as an outsider gets it.
//!
//! Invariants: each message of the session is written once, in order, or the replay fails.

use anyhow::{Context, Result, anyhow, ensure};
use gavel_api::client::Client;
use gavel_client::feed::{FeedConfig, FeedCounts, FeedEvent, Subscriber};
use gavel_command::feed;
use std::fs::File;
use std::io::{BufWriter, Write};
use std::sync::mpsc::{Receiver, Sender, TryRecvError, channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant, SystemTime};

/// After the replay, the longest wait for each feed message that is still outstanding.
const TIMEOUT: Duration = Duration::from_secs(60);
const POLL: Duration = Duration::from_millis(20);

/// What the subscriber has written.
#[derive(Clone, Copy, Debug, PartialEq, serde::Serialize)]
pub struct Recorded {
    /// Messages written.
    pub itch_messages: u64,
    /// Requests for messages that both lines had lost.
    pub itch_rerequests: u64,
}

/// The subscriber's thread.
pub(super) struct Recorder {
    /// Tells the thread the number of the first message that it need not write.
    end: Sender<u64>,
    thread: JoinHandle<Result<Recorded>>,
}

/// Sets `[feed]` for a replay, with a time zone in which it is now between 10:00 and 11:00. Readers
/// of ITCH expect times within trading hours, and a midnight would end the feed's session.
pub(super) fn configure(configuration: &mut toml::Table) -> Result<()> {
    let hour = SystemTime::UNIX_EPOCH.elapsed()?.as_secs() / 3_600 % 24;
    let offset = (10 + 11 + 24 - hour as i64) % 24 - 11;
    let section = gavel_lab::feed::enable(configuration)?;
    section.insert("zone".into(), format!("{offset:+03}:00").into());
    section.insert("requests_per_s".into(), 1_000_000.into());
    Ok(())
}

impl Recorder {
    /// Subscribes, and returns once the session is known.
    pub(super) fn start(mut config: FeedConfig, file: File) -> Result<Self> {
        config.is_whole = true;
        let mut subscriber = gavel_lab::feed::join(config).context("--itch-out")?;
        let (end, ends) = channel();
        let thread =
            std::thread::spawn(move || record(&mut subscriber, &ends, BufWriter::new(file)));
        Ok(Self { end, thread })
    }

    /// Waits until the file has every message that the primary has made so far. If `is_private`
    /// (the replay started the nodes), first ends the feed session, so the file holds a whole day.
    pub(super) fn finish(self, primary: &Client, is_private: bool) -> Result<Recorded> {
        let mut end = u64::MAX;
        if is_private {
            let answer = primary.send("POST /admin/feed/session", &[], "{}");
            answer.map_err(|error| anyhow!(error))?.json().context("--itch-out")?;
        } else {
            end = feed::ask(primary)?.channels.first().context("the feed is off")?.next_made;
        }
        // A thread that has failed says why when it is joined.
        let _ = self.end.send(end);
        self.thread.join().ok().context("the subscriber ended early")?.context("--itch-out")
    }
}

fn record(
    subscriber: &mut Subscriber,
    ends: &Receiver<u64>,
    mut file: BufWriter<File>,
) -> Result<Recorded> {
    let mut itch_messages = 0;
    let mut written = Ok(());
    let mut is_ended = false;
    let mut end = None;
    let mut heard = Instant::now();
    while !is_ended && end.is_none_or(|end| itch_messages + 1 < end) {
        subscriber.poll(POLL, &mut |event, _| match event {
            FeedEvent::Message { bytes, .. } if written.is_ok() && !is_ended => {
                itch_messages += 1;
                heard = Instant::now();
                written = feed::write_message(&mut file, bytes);
            }
            FeedEvent::Ended => is_ended = true,
            _ => {}
        })?;
        std::mem::replace(&mut written, Ok(()))?;
        match ends.try_recv() {
            Ok(number) => (end, heard) = (Some(number), Instant::now()),
            Err(TryRecvError::Disconnected) => ensure!(end.is_some(), "the replay has failed"),
            Err(TryRecvError::Empty) => {}
        }
        ensure!(
            end.is_none() || heard.elapsed() < TIMEOUT,
            "message {} does not come",
            itch_messages + 1
        );
    }
    file.flush()?;
    // The session may end just before `finish` notifies this thread. An end during the replay is an
    // error.
    let is_asked = end.is_some() || ends.recv_timeout(Duration::from_secs(10)).is_ok();
    ensure!(is_asked, "the feed's session has ended during the replay");
    let FeedCounts { rerequests: itch_rerequests, .. } = subscriber.counts();
    Ok(Recorded { itch_messages, itch_rerequests })
}
