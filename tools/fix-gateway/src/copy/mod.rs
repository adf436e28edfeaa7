//! Drop copy: a firm's fills and busts, or all its execution reports, from all its sessions.
//!
//! ```text
//! any node: trade store ---+                      +--> a Copier for each source session
//!           report store --+--> reader's thread --+--> memos of the drop copy's own session
//! ```
//!
//! The trade store decides which fills are copied. The reports of the sessions that traded add what
//! it lacks, such as a FIX order's ClOrdID, and give the reports that are no fills.
//!
//! Invariants: a copy and its [`Position`] enter the log together, so any gateway goes on after the
//! last one. What no node has any more is said in a News message.
//! Limits: [`BATCHES_MAX`], [`ITEMS_PER_TURN`].
//! Not here: numbers and resends, which are those of any session (gavel-fix).

mod port;
#[path = "../../../../engine/fix/src/copy/reader.rs"]
mod reader;
#[path = "../../../../engine/fix/src/copy/source.rs"]
mod source;

use crate::gateway::{Gateway, event, spawn};
use crate::register::Entry;
use gavel_fix::{Copier, Instruments, Now, Report, Session};
use gavel_types::{SessionUuid, Stamp};
use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::sync::mpsc::{Receiver, sync_channel};

/// The most batches by which the reader may be ahead of the connection.
const BATCHES_MAX: usize = 4;
/// The most items that are handled before the connection reads and writes again.
const ITEMS_PER_TURN: usize = 2_048;
/// The interval at which an idle drop copy logs how far it has read.
const MARK_NS: u64 = 60_000_000_000;

/// A report's place among those of the whole venue. It is the same on every node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Position {
    /// The record that made the report.
    index: u64,
    /// Its ExecID. Busts come after every ExecID of their record.
    key: u64,
}

impl Position {
    const fn end_of(index: u64) -> Self {
        Self { index, key: u64::MAX }
    }

    fn of(cursor: [u8; 16]) -> Self {
        let both = u128::from_be_bytes(cursor);
        Self { index: (both >> 64) as u64, key: both as u64 }
    }

    fn cursor(self) -> [u8; 16] {
        (u128::from(self.index) << 64 | u128::from(self.key)).to_be_bytes()
    }
}

/// What the reader has found, in the order in which it is to be handled.
enum Item {
    /// A report that is not copied. It keeps the session's `Copier` up to date.
    Context(SessionUuid, Stamp, Report),
    /// A report to be copied, with its place and, if that is known, its account.
    Copy(SessionUuid, Stamp, Report, Position, u32),
    /// The session's `Copier` is dropped, because its reports restart at an earlier one or end.
    Forget(SessionUuid),
    /// Everything up to this position has been copied.
    Reached(Position),
    /// The text of a News message about lost reports.
    Gap(String),
}

/// The part of a drop copy that runs on its connection's thread.
pub(crate) struct DropCopy {
    gateway: Arc<Gateway>,
    entry: Arc<Entry>,
    account_names: HashMap<u32, String>,
    /// `None` until the session is logged on.
    batches: Option<Receiver<Vec<Item>>>,
    batch: std::vec::IntoIter<Item>,
    is_over: Arc<AtomicBool>,
    copiers: HashMap<[u8; 16], Copier>,
    /// The place of the last copy before this connection. Earlier ones are flagged as PossResend.
    sent_before: Position,
    last: Position,
    /// When the position was last logged (monotone).
    marked_ns: u64,
}

impl DropCopy {
    pub(crate) fn new(gateway: &Arc<Gateway>, entry: &Arc<Entry>) -> Self {
        let accounts = entry.terms.definition.accounts.iter().flatten();
        Self {
            gateway: Arc::clone(gateway),
            entry: Arc::clone(entry),
            account_names: accounts.map(|(name, id)| (*id, name.clone())).collect(),
            batches: None,
            batch: Vec::new().into_iter(),
            is_over: Arc::default(),
            copiers: HashMap::new(),
            sent_before: Position::default(),
            last: Position::default(),
            marked_ns: gateway.now().mono.0,
        }
    }

    /// Gives the session as many copies as it has room for. Returns true if more are waiting.
    pub(crate) fn pump(&mut self, session: &mut Session, now: Now) -> bool {
        let gateway = Arc::clone(&self.gateway);
        let instruments = gateway.listing.instruments();
        for _ in 0..ITEMS_PER_TURN {
            let Some(cursor) = session.copy_cursor() else { return false };
            let Some(batches) = &self.batches else {
                self.begin(session, now, Position::of(cursor));
                return false;
            };
            match self.batch.next() {
                Some(item) => self.handle(item, session, now, &instruments),
                None => match batches.try_recv() {
                    Ok(batch) => self.batch = batch.into_iter(),
                    Err(_) => return false,
                },
            }
        }
        true
    }

    /// Starts the reader. A firm that resets its numbers can ask for no resend, so it gets the
    /// whole day again.
    fn begin(&mut self, session: &mut Session, now: Now, position: Position) {
        let (sender, batches) = sync_channel(BATCHES_MAX);
        (self.batches, self.sent_before) = (Some(batches), position);
        let (entry, is_over) = (Arc::clone(&self.entry), Arc::clone(&self.is_over));
        let wants_day = session.status().was_reset_by_logon;
        let read = move |gateway: &Arc<Gateway>| {
            let port = port::Port::new(gateway, &entry, sender, is_over);
            // It ends only when its connection has.
            let _ = reader::run(port, &entry, position, wants_day);
        };
        if spawn(&self.gateway, "fix-drop-copy", read).is_err() {
            session.logout(now, "The gateway has no thread for the drop copy");
        }
    }

    fn handle(&mut self, item: Item, session: &mut Session, now: Now, known: &Instruments) {
        match item {
            Item::Context(source, stamp, report) => {
                self.copiers.entry(source.0).or_default().read(stamp, &report, known);
            }
            Item::Copy(source, stamp, report, position, account) => {
                let digits = (account != 0).then(|| account.to_string());
                let copier = self.copiers.entry(source.0).or_default();
                let Some(mut execution) = copier.read(stamp, &report, known) else { return };
                execution.account =
                    self.account_names.get(&account).or(digits.as_ref()).map(|it| &**it);
                execution.poss_resend = position <= self.sent_before;
                (self.last, self.marked_ns) = (self.last.max(position), now.mono.0);
                session.copy(now, self.last.cursor(), Some(&execution));
            }
            Item::Forget(source) => _ = self.copiers.remove(&source.0),
            Item::Reached(position) if now.mono.0 - self.marked_ns >= MARK_NS => {
                (self.last, self.marked_ns) = (self.last.max(position), now.mono.0);
                session.copy(now, self.last.cursor(), None);
            }
            Item::Reached(_) => {}
            Item::Gap(what) => {
                self.gateway.counts.copy_gaps.fetch_add(1, SeqCst);
                event(format_args!("The drop copy {} lacks {what}.", self.entry.name()));
                session.tell(now, &format!("This drop copy lacks {what}. Ask the venue for them"));
            }
        }
    }
}

impl Drop for DropCopy {
    fn drop(&mut self) {
        self.is_over.store(true, SeqCst);
    }
}
