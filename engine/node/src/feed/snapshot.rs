//! Snapshots for GLIMPSE, and when a new one is made. Clients that wait together share one.
//!
//! Invariants: a client's snapshot holds all that was committed at its login, unless
//! [`SNAPSHOTS_MAX`] different ones are still being sent.
//! Limits: making snapshots takes a fifth of the shadow's time at most.

use gavel_book::Book;
use gavel_pipeline::FeedHead;
use gavel_session::Sessioned;
use gavel_types::{FeedChannel, FeedSession};
use gavel_wire::feed::soup::Packet;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

/// Most snapshots in memory. One of a million orders takes 39 MB.
const SNAPSHOTS_MAX: usize = 4;
/// The pause after a snapshot, as a multiple of the time that it took, and its least length.
const PAUSE_FACTOR: u32 = 4;
const PAUSE_MIN: Duration = Duration::from_millis(20);
/// The longest pause. A snapshot that took long has mostly waited for the shadow.
const PAUSE_MAX: Duration = Duration::from_secs(2);

/// The state of a channel between two messages, as the bytes that answer a login.
pub(crate) struct Snapshot {
    pub(super) session: FeedSession,
    next: u64,
    pub(super) bytes: Vec<u8>,
}

impl Snapshot {
    /// `None` if the feed has no session.
    pub(crate) fn of(machine: &Sessioned<Book>, channel: FeedChannel) -> Option<Self> {
        let (status, mut bytes) = (machine.feed(), Vec::new());
        let session = Some(status.session).filter(|it| *it != FeedSession::NONE)?;
        let mut put = |packet: Packet<'_>| packet.write(|part| bytes.extend_from_slice(part));
        put(Packet::Accepted { session: session.name(channel), next: 1 });
        machine.feed_snapshot(channel, &mut |message| put(Packet::Sequenced(message)));
        Some(Self { session, next: status.next[channel as usize], bytes })
    }
}

/// The server's end of the thread that makes snapshots.
pub(super) struct Snapshots {
    ask: Sender<()>,
    made: Receiver<Option<Snapshot>>,
    /// When the snapshot that is being made was asked for.
    asked: Option<Instant>,
    /// The newest outcome, and when it was asked for.
    newest: Option<(Instant, Option<Arc<Snapshot>>)>,
    alive: Vec<Weak<Snapshot>>,
    not_before: Instant,
}

impl Snapshots {
    /// Starts the thread. It calls `wake` after each snapshot.
    pub(super) fn start(
        make: impl Fn() -> Option<Snapshot> + Send + 'static,
        wake: impl Fn() + Send + 'static,
    ) -> std::io::Result<Self> {
        let ((ask, asks), (done, made)) = (channel(), channel());
        super::spawn("gavel-snapshots", move || {
            while asks.recv().is_ok() && done.send(make()).is_ok() {
                wake();
            }
        })?;
        let not_before = Instant::now();
        Ok(Self { ask, made, asked: None, newest: None, alive: Vec::new(), not_before })
    }

    /// The outcome for a client that logged in at `login`; `None` while it must wait.
    pub(super) fn for_login(
        &mut self,
        login: Instant,
        head: &FeedHead,
    ) -> Option<Option<Arc<Snapshot>>> {
        let now = Instant::now();
        if let Some((asked, made)) =
            self.asked.and_then(|asked| Some((asked, self.made.try_recv().ok()?)))
        {
            let made = made.map(Arc::new);
            self.alive.extend(made.as_ref().map(Arc::downgrade));
            let pause = (PAUSE_FACTOR * (now - asked)).clamp(PAUSE_MIN, PAUSE_MAX);
            (self.asked, self.newest, self.not_before) = (None, Some((asked, made)), now + pause);
        }
        self.alive.retain(|snapshot| snapshot.strong_count() > 0);
        if let Some((asked, made)) = &self.newest {
            let is_current =
                made.as_ref().is_some_and(|it| (it.session, it.next) == (head.session, head.next));
            if *asked >= login || is_current || self.alive.len() >= SNAPSHOTS_MAX {
                return Some(made.clone());
            }
        }
        if self.asked.is_none() && now >= self.not_before {
            self.asked = self.ask.send(()).is_ok().then_some(now);
        }
        None
    }

    /// Frees the newest snapshot, when no client is connected.
    pub(super) fn forget(&mut self) {
        self.newest = None;
    }
}
