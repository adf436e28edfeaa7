//! Joins a FIX session to its binary session at the primary.
//!
//! Inputs -> outputs: the binary session's events -> calls of the FIX session; the FIX session's
//! requests -> the binary session.
//! Invariants: the session learns of every new connection before it submits anything on it.

use super::offline_session::Kept;
use crate::{Config, FillsItem, Instruments, Now, Report, Request, Session};
use gavel_types::{ReportNo, Stamp, planted};
use gavel_wire::client::LastReport;
use std::io;
use std::ops::Deref;

/// The port to the primary. It connects again by itself, sends a request on one connection only,
/// and delivers a report only when a quorum has the report's record.
pub trait BinarySession {
    /// Gives `sink` what has happened since the last call. The reports of one call may come in any
    /// order.
    fn poll(&mut self, sink: &mut impl FnMut(Event));
    fn is_established(&self) -> bool;
    /// The number of the report that is delivered next.
    fn next_report(&self) -> ReportNo;
    /// How many reports are known to exist and were not delivered yet.
    fn missing(&self) -> u64;
    /// The last report that was delivered.
    fn last_report(&self) -> LastReport;
    /// Delivers the reports from this number on again. Returns false, and does nothing, while
    /// reports are missing.
    fn replay_from(&mut self, from: ReportNo) -> bool;
    /// Sends as many requests as the connection has room for; the rest stay in the iterator.
    fn submit(&mut self, requests: impl Iterator<Item = Request>);
    /// Begins to fetch the firm's fills of the day. No earlier list is unfinished.
    fn ask_fills(&mut self);
    /// Gives `take` the instruments, and the source of the fills that have come, oldest first.
    fn read_fills(
        &mut self,
        take: impl FnOnce(&Instruments, &mut dyn FnMut() -> Option<FillsItem>),
    );
    /// Drops the connection, and begins a new one that goes on after the report `last`.
    ///
    /// # Errors
    /// If the system has no resources for a connection.
    fn reconnect(&mut self, last: LastReport) -> io::Result<()>;
    /// Ends the connection so that the node counts a logout. Dropping it counts as a loss.
    fn close(self);
    /// The instruments that the primary has listed.
    fn instruments(&self) -> impl Deref<Target = Instruments>;
}

/// What has happened on a binary session.
#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "reports are the rule, and must not allocate")]
pub enum Event {
    Established,
    Report(ReportNo, Stamp, Report),
    /// The node no longer has the reports in `from..until`.
    HistoryLost {
        from: ReportNo,
        until: ReportNo,
    },
    /// The connection has ended.
    Disconnected,
    /// An operator has ended the connection.
    Dismissed,
    /// The primary has refused the connection, because another gateway has the session.
    Occupied,
    /// The primary has refused the connection, because its log lacks the last delivered report.
    RolledBack,
    /// The binary session cannot go on, for this reason.
    Failed(String),
}

/// A FIX session with its binary session.
pub struct Link<B> {
    pub binary: B,
    pub session: Session,
    /// The first report that the session wants to have again. The request waits here until the
    /// binary session has delivered its missing reports.
    replay: Option<ReportNo>,
    heard: Vec<(ReportNo, Heard)>,
    /// An operator has ended the binary connection.
    pub(super) is_dismissed: bool,
    /// A binary connection has just begun, so the firm's credentials must be checked again.
    pub(super) is_new: bool,
    /// The primary has last answered that another gateway has the session.
    pub(super) is_elsewhere: bool,
    /// A rollback has made the link replace its binary connection.
    pub(super) is_replaced: bool,
    /// Why the binary session cannot go on.
    pub fault: Option<String>,
}

#[expect(clippy::large_enum_variant, reason = "reports are the rule, and must not allocate")]
enum Heard {
    Report(Stamp, Report),
    /// The node has lost the reports below this number.
    Lost(ReportNo),
}

impl<B: BinarySession> Link<B> {
    /// Continues the session in `kept`, or begins a new one. `connect` opens the binary session. It
    /// gets the last report that was read, whose number is 0 if there is none.
    ///
    /// # Errors
    /// Those of `connect`.
    pub fn new(
        config: Config,
        kept: Option<Box<Kept>>,
        connect: impl FnOnce(LastReport) -> io::Result<B>,
    ) -> io::Result<Self> {
        let (session, last) = match kept {
            Some(kept) => kept.resume(config),
            None => (Session::new(config), LastReport::default()),
        };
        Ok(Self {
            binary: connect(last)?,
            session,
            replay: None,
            heard: Vec::new(),
            is_dismissed: false,
            is_new: false,
            is_elsewhere: false,
            is_replaced: false,
            fault: None,
        })
    }

    /// Replaces the binary connection, so that the requests that the session has given up cannot
    /// reach the log after later ones.
    pub(super) fn renew(&mut self, now: Now) -> io::Result<()> {
        self.binary.reconnect(self.binary.last_report())?;
        self.replay = None;
        self.is_replaced = false;
        self.session.on_link_lost(now);
        Ok(())
    }

    /// Gives the session what the node has sent. Returns true if there was anything. `unread` is
    /// what the firm has sent and the session has not taken yet.
    pub(super) fn poll(&mut self, now: Now, unread: &[u8]) -> bool {
        let Self { binary, session, heard, .. } = self;
        let mut is_lost = false;
        let mut is_new = false;
        let mut is_rolled_back = false;
        binary.poll(&mut |event| match event {
            Event::Established => (is_new, self.is_elsewhere) = (true, false),
            Event::Report(number, stamp, it) => heard.push((number, Heard::Report(stamp, it))),
            Event::HistoryLost { from, until } => heard.push((from, Heard::Lost(until))),
            Event::Disconnected => is_lost = true,
            Event::Dismissed => (is_lost, self.is_dismissed) = (true, true),
            Event::Occupied => (is_lost, self.is_elsewhere) = (true, true),
            Event::RolledBack => (is_lost, is_rolled_back) = (true, true),
            Event::Failed(why) => _ = self.fault.get_or_insert(why),
        });
        if !planted!(session.config, ReportsUnsorted) {
            heard.sort_by_key(|(number, _)| *number);
        }
        if is_lost {
            self.replay = None;
            session.on_link_lost(now);
        }
        self.is_new |= is_new;
        if is_new && binary.is_established() {
            let missing =
                if planted!(session.config, MissingIgnored) { 0 } else { binary.missing() };
            session.on_established(now, ReportNo(binary.next_report().0 + missing));
        }
        let has_news = !heard.is_empty();
        let instruments = binary.instruments();
        for (number, heard) in heard.drain(..) {
            match heard {
                Heard::Report(stamp, it) => {
                    session.on_report(now, number, stamp, &it, &instruments)
                }
                Heard::Lost(until) => session.on_history_lost(now, until),
            }
        }
        session.withdraw_stale_orders(now, unread, &instruments);
        drop(instruments);
        if is_rolled_back {
            session.on_rolled_back(now);
            match binary.reconnect(LastReport::default()) {
                Ok(()) => self.is_replaced = true,
                Err(why) => self.fault = Some(why.to_string()),
            }
        }
        // No replay is needed once the reports have come among the missing ones.
        self.replay =
            session.take_replay().or(self.replay).filter(|it| session.history.expects(*it));
        self.replay.take_if(|from| binary.replay_from(*from));
        has_news || is_new || is_lost
    }

    /// Asks for the firm's fills if the session wants them, and gives it those that have come.
    pub(super) fn pump_fills(&mut self, now: Now) {
        if self.session.take_fills_query(now) {
            self.binary.ask_fills();
        }
        if self.session.awaits_fills() {
            self.binary.read_fills(|known, next| self.session.on_fills(now, known, next));
        }
    }

    /// Sends the session's requests, as far as the binary session has room.
    pub(super) fn submit(&mut self) {
        self.binary.submit(std::iter::from_fn(|| self.session.next_request()));
    }

    /// Polls the node and submits requests while no firm is connected. Returns true while the
    /// session still needs the node, for its last requests or for a [visit](Session::visit).
    pub fn drain(&mut self, now: Now) -> bool {
        self.poll(now, &[]);
        self.session.on_timer(now);
        self.submit();
        self.fault.is_none() && self.session.wants_link()
    }

    /// Ends the binary connection. Without `is_logout` the node counts a lost connection. Returns
    /// the state that can be kept.
    pub fn close(self, now: Now, is_logout: bool) -> Option<Box<Kept>> {
        let Self { binary, mut session, fault, .. } = self;
        let last = binary.last_report();
        if is_logout {
            binary.close();
        }
        session.on_link_lost(now);
        fault.is_none().then(|| Box::new(Kept::of(session, last)))
    }
}
