//! Snapshots for GLIMPSE, and when a new one is made. Clients that wait together share one.
//!
//! Invariants: a client's snapshot holds all that was committed at its login, unless the
//! snapshots still being sent fill [`BYTES_MAX`]. It is always of the current feed session.
//! Limits: making snapshots takes a fifth of the shadow's time at most.

use gavel_book::Book;
use gavel_pipeline::FeedHead;
use gavel_session::Sessioned;
use gavel_types::{FeedChannel, FeedSession};
use gavel_wire::feed::soup::Packet;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

/// While the snapshots in use take more memory than this, no new one is made, and clients get the
/// newest that exists. A snapshot of a million orders takes 39 MB.
const BYTES_MAX: usize = 256 << 20;
/// The bytes that one client is sent before the next has its turn.
const TURN_BYTES: usize = 16 << 10;
/// The pause after making a snapshot is this multiple of the time that the making took, but at
/// least [`PAUSE_MIN`].
const PAUSE_FACTOR: u32 = 4;
const PAUSE_MIN: Duration = Duration::from_millis(20);
/// Caps the pause, because a very slow snapshot has mostly waited and cost the shadow little work.
const PAUSE_MAX: Duration = Duration::from_secs(2);

/// The state of a channel between two messages, as the bytes that answer a login.
pub(crate) struct Snapshot {
    pub(super) session: FeedSession,
    next: u64,
    bytes: Vec<u8>,
    /// The offsets at which the bytes are split for sending. Each is the end of a packet, because
    /// Wireshark cannot follow a packet into the next TCP segment.
    ends: Vec<usize>,
}

impl Snapshot {
    /// Encodes the channel's current state from `machine`; `None` if the feed has no session.
    pub(crate) fn of(machine: &Sessioned<Book>, channel: FeedChannel) -> Option<Self> {
        let status = machine.feed();
        let mut bytes = Vec::new();
        let mut ends = Vec::new();
        let session = Some(status.session).filter(|it| *it != FeedSession::NONE)?;
        let mut put = |packet: Packet<'_>| {
            if bytes.len() >= ends.last().unwrap_or(&0) + TURN_BYTES {
                ends.push(bytes.len());
            }
            packet.write(|part| bytes.extend_from_slice(part));
        };
        put(Packet::Accepted { session: session.name(channel), next: 1 });
        machine.feed_snapshot(channel, &mut |message| put(Packet::Sequenced(message)));
        Some(Self { session, next: status.next[channel as usize], bytes, ends })
    }

    /// The next part for a client that has been sent the given number of bytes; empty at the end.
    pub(super) fn turn(&self, sent: usize) -> &[u8] {
        let end = self.ends.get(self.ends.partition_point(|end| *end <= sent));
        &self.bytes[sent..*end.unwrap_or(&self.bytes.len())]
    }
}

/// The server's end of the thread that makes snapshots.
pub(super) struct Snapshots {
    ask: Sender<()>,
    made: Receiver<Option<Snapshot>>,
    /// When the snapshot that is being made was asked for.
    asked: Option<Instant>,
    /// The time of the last finished request for a snapshot, and the snapshot if one could be made.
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
        let (ask, asks) = channel();
        let (done, made) = channel();
        super::spawn("gavel-snapshots", move || {
            while asks.recv().is_ok() && done.send(make()).is_ok() {
                wake();
            }
        })?;
        let not_before = Instant::now();
        Ok(Self { ask, made, asked: None, newest: None, alive: Vec::new(), not_before })
    }

    /// The snapshot for a client that logged in at `login`. `None` means that the client must wait,
    /// and `Some(None)` that no snapshot could be made.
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
            let took = if made.is_some() { now - asked } else { Duration::ZERO };
            let pause = (PAUSE_FACTOR * took).clamp(PAUSE_MIN, PAUSE_MAX);
            self.asked = None;
            self.newest = Some((asked, made));
            self.not_before = now + pause;
        }
        self.alive.retain(|snapshot| snapshot.strong_count() > 0);
        if let Some((asked, made)) = &self.newest {
            let held = self.alive.iter().filter_map(Weak::upgrade).map(|it| it.bytes.len());
            let is_full = held.sum::<usize>() >= BYTES_MAX;
            let serves =
                |it: &Snapshot| it.session == head.session && (it.next == head.next || is_full);
            if *asked >= login || made.as_deref().is_some_and(serves) {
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

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Mutex;

    #[test]
    fn clients_that_do_not_read_keep_nobody_from_a_current_snapshot() {
        let head = Arc::new(Mutex::new(FeedHead::default()));
        let (wake, woken) = channel();
        let shown = Arc::clone(&head);
        let make = move || {
            let FeedHead { session, next, .. } = *shown.lock().unwrap();
            Some(Snapshot { session, next, bytes: vec![0; BYTES_MAX / 8], ends: Vec::new() })
        };
        let mut snapshots = Snapshots::start(make, move || wake.send(()).unwrap()).unwrap();
        let mut log_in = |session, next| {
            let (now, login) = (
                FeedHead { session: FeedSession(session), next, ..FeedHead::default() },
                Instant::now(),
            );
            (*head.lock().unwrap(), snapshots.not_before) = (now, login);
            let made = snapshots.for_login(login, &now);
            made.or_else(|| woken.recv().ok().and_then(|()| snapshots.for_login(login, &now)))
                .unwrap()
                .unwrap()
        };
        let unread: Vec<_> = (1..=9).map(|next| log_in(1, next)).collect();
        assert!(unread.iter().map(|it| it.next).eq([1, 2, 3, 4, 5, 6, 7, 8, 8]));
        assert_eq!(log_in(2, 1).session, FeedSession(2));
    }
}
