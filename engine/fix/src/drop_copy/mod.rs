//! Drop copy: a firm's fills and busts, or all its execution reports, from all its sessions.
//!
//! ```text
//! any node: trade store ---+                      +--> a Copier for each source session
//!           report store --+--> the reader -------+--> memos of the drop copy's own session
//! ```
//!
//! The *reader* is a background task that fetches from the nodes. The trade store decides which
//! fills are copied. The reports of the sessions that traded add what it lacks, such as a FIX
//! order's ClOrdID, and give the reports that are no fills.
//!
//! Invariants: a copy and its position enter the log together, so any gateway goes on after the
//! last one. A News message names the reports that no node has any more.
//! Limits: `ITEMS_PER_TURN`.
//! Not here: numbers and resends, which are those of any session; threads and HTTP, which are
//! behind the ports [`Reading`] and [`Port`].

mod copied_session_reader;
mod days_to_copy;
mod reader;
mod reader_io;
mod reader_traits;
mod session_report_source;
#[cfg(test)]
mod tests;

pub(crate) use copied_session_reader::Copier;
pub(crate) use days_to_copy::Scope;
pub use days_to_copy::{Days, DaysOf};
pub use reader_traits::{Fill, Fills, Over, Port, Reading, Refusal, ReportsFrom, Stored, Units};

use crate::session_state::Order;
use crate::{Instruments, Now, Report, Session};
use gavel_types::{Nanos, SessionUuid, Stamp, planted};
use std::collections::HashMap;

/// The most items that are handled before the connection reads and writes again.
const ITEMS_PER_TURN: usize = 2_048;
/// The interval at which an idle drop copy logs how far it has read.
const MARK_NS: u64 = 60_000_000_000;

/// A report's place among those of the whole venue. It is the same on every node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Position {
    /// The index of the log record that made the report.
    index: u64,
    /// The sort key within one record: the ExecID, or for a bust a number above every ExecID.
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
    Context(SessionUuid, Stamp, Report, Option<Units>),
    /// A report to be copied, with its position and its account (0 if that is not known).
    Copy(SessionUuid, Stamp, Report, Position, u32, Option<Units>),
    /// The order of the bust that follows.
    Order(SessionUuid, Box<Order>),
    /// Drop this session's `Copier`: the reader rereads the session, or no longer follows it.
    Forget(SessionUuid),
    /// Everything up to this position has been copied.
    Reached(Position),
    /// The text of a News message about lost reports.
    Gap(String),
    /// The drop copy begins or repeats a day. This is logged with the next position.
    Scope(Scope),
}

/// Some of what the reader has found, on its way to the connection.
pub struct Batch(Vec<Item>);

#[cfg(test)]
impl Batch {
    /// What a reader sends that has found nothing up to the record `index`.
    pub(crate) fn idle(index: u64) -> Self {
        Self(vec![Item::Reached(Position::end_of(index))])
    }
}

/// What a drop copy's reader is to read. [`Task::run`] reads it.
#[derive(Clone, Copy, Debug)]
pub struct Task {
    /// The position up to which earlier connections have copied; the default if none has.
    position: Position,
    scope: Scope,
    /// Whether the firm may have got any copy before.
    has_copies: bool,
    /// After a rollback: the earliest time at which a lost connection may have begun to copy.
    lost_since: Option<Nanos>,
    /// Whether the current trading day is copied again from its start.
    wants_day: bool,
    /// Whether all execution reports are copied, and not only fills and busts.
    wants_all: bool,
    #[cfg(feature = "mutate")]
    mutation: Option<crate::Mutation>,
}

/// The connection's side of a drop copy: it passes what the reader finds to the FIX session.
pub struct DropCopy<R> {
    reader: R,
    wants_all: bool,
    account_names: HashMap<u32, String>,
    /// The reader was started, which happens once the firm is logged on.
    has_begun: bool,
    batch: std::vec::IntoIter<Item>,
    copiers: HashMap<[u8; 16], Copier>,
    /// The position that earlier connections may have reached. Copies up to it have PossResend.
    sent_before: Position,
    last: Position,
    /// A scope that is not logged yet.
    scope: Option<Scope>,
    /// When an idle drop copy next logs its position (monotone).
    mark_at_ns: u64,
}

impl<R: Reading> DropCopy<R> {
    /// Without `wants_all`, only fills and busts are copied.
    pub fn new(reader: R, session: &Session, wants_all: bool, now: Now) -> Self {
        let accounts = session.config.accounts.iter();
        Self {
            reader,
            wants_all,
            account_names: accounts.map(|(name, id)| (id.0, name.clone())).collect(),
            has_begun: false,
            batch: Vec::new().into_iter(),
            copiers: HashMap::new(),
            sent_before: Position::default(),
            last: Position::default(),
            scope: None,
            mark_at_ns: now.mono.0 + MARK_NS,
        }
    }

    /// Gives the session as many copies as it has room for. Returns true if more are waiting.
    pub fn pump(&mut self, session: &mut Session, now: Now, instruments: &Instruments) -> bool {
        for _ in 0..ITEMS_PER_TURN {
            let Some(cursor) = session.copy_cursor() else { return false };
            if !self.has_begun {
                self.begin(session, now, Position::of(cursor));
                return false;
            }
            match self.batch.next() {
                Some(item) => self.handle(item, session, now, instruments),
                None => match self.reader.next_batch() {
                    Some(Batch(items)) => self.batch = items.into_iter(),
                    None => return false,
                },
            }
        }
        true
    }

    /// Starts the reader. A firm that resets its numbers can ask for no resend, so it gets the
    /// whole day again. So does a firm whose copies the nodes have lost.
    fn begin(&mut self, session: &mut Session, now: Now, position: Position) {
        self.has_begun = true;
        self.sent_before = Position::of(session.copied());
        if position == Position::default() {
            // Until a position is logged, the next Logon begins anew, perhaps with a later day.
            self.mark_at_ns = 0;
        }
        let task = Task {
            position,
            scope: session.history.fold.scope,
            has_copies: self.sent_before != Position::default(),
            lost_since: session.lost_since(),
            wants_day: session.status().was_reset_by_logon || session.history.fold.owes_day,
            wants_all: self.wants_all,
            #[cfg(feature = "mutate")]
            mutation: session.config.mutation,
        };
        if !self.reader.start(task) {
            session.logout(now, "The gateway has no thread for the drop copy");
        }
    }

    fn handle(&mut self, item: Item, session: &mut Session, now: Now, known: &Instruments) {
        match item {
            Item::Context(source, stamp, report, units) => {
                self.copiers.entry(source.0).or_default().read(units, stamp, &report, known);
            }
            Item::Copy(source, stamp, report, position, account, units) => {
                let copier = self.copiers.entry(source.0).or_default();
                let account = copier.account_of(&report, account);
                let digits = (account != 0).then(|| account.to_string());
                let Some(mut execution) = copier.read(units, stamp, &report, known) else { return };
                execution.account =
                    self.account_names.get(&account).or(digits.as_ref()).map(|it| &**it);
                execution.poss_resend =
                    position <= self.sent_before && !planted!(session.config, CopyUnflagged);
                self.last = self.last.max(position);
                self.mark_at_ns = now.mono.0 + MARK_NS;
                session.copy(now, self.last.cursor(), Some(&execution), self.scope.take());
            }
            Item::Order(source, order) => {
                self.copiers.entry(source.0).or_default().orders.supply(*order, known);
            }
            Item::Forget(source) => _ = self.copiers.remove(&source.0),
            Item::Reached(position) if now.mono.0 >= self.mark_at_ns => {
                self.last = self.last.max(position);
                self.mark_at_ns = now.mono.0 + MARK_NS;
                session.copy(now, self.last.cursor(), None, self.scope.take());
            }
            Item::Reached(_) => {}
            Item::Scope(scope) => self.scope = Some(scope),
            Item::Gap(what) => {
                self.reader.on_gap(&what);
                session.tell(now, &format!("This drop copy lacks {what}. Ask the venue for them"));
            }
        }
    }
}
