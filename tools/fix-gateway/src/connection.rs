//! The thread of one firm's connection. It gives gavel-fix the socket, the reference data and the
//! metrics, and runs its driver in a loop. Each pass of that loop is a *turn*.
//!
//! Invariants: the thread blocks only to wait for the firm's and the node's sockets, and to confirm
//! that its copy of the reference data is current when it has connected to a node.
//! Not here: what a turn does ([`gavel_fix::driver`]).

use crate::admission::{Admitted, Refusal, check_certificate, refuse};
use crate::copy::ReaderThread;
use crate::gateway::{Gateway, event};
use crate::link::{self, Binary};
use crate::market::Watch;
use crate::prices::PriceLookup;
use crate::reference_data::{CONFIRM_WAIT, Entry};
use crate::reports::run_recall;
use crate::sessions::{Held, Shown};
use crate::stream::Stream;
use gavel_fix::driver::{Connection, Direction, Dismissal, End, Host, Next};
use gavel_fix::drop_copy::DropCopy;
use gavel_fix::{Now, Recall, Rollback, Session, Status};
use gavel_types::{Nanos, SessionUuid};
use gavel_venue::fix_sessions::{comp_ids, resets, withdraws};
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::net::SocketAddr;
use std::os::fd::AsFd;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::thread::JoinHandle;
use std::time::Duration;

/// The longest wait between two turns.
const WAIT: Duration = Duration::from_millis(100);
/// From this many connections on, [`WAIT_IN_A_CROWD`] replaces [`WAIT`], to wake fewer threads.
const CROWD: usize = 256;
const WAIT_IN_A_CROWD: Duration = Duration::from_millis(250);
/// The longest wait between two turns of a session that waits for a thread or its rate limit.
const WAIT_BRIEFLY: Duration = Duration::from_millis(10);
/// The wait of a session that has found the market locked.
const WAIT_FOR_MARKET: Duration = Duration::from_millis(1);
/// After a failover, the longest wait for a node to confirm that the reference data's copy is
/// current.
const FAILOVER_WAIT: Duration = Duration::from_millis(500);
/// The longest interval between two computations of when a session's sequence numbers are reset.
const SCHEDULE_NS: u64 = 3_600_000_000_000;

/// The socket, the reference data's entry and the counters of one firm's connection.
struct Firm<'a> {
    gateway: &'a Arc<Gateway>,
    held: Held<'a>,
    entry: Arc<Entry>,
    name: Arc<str>,
    peer: SocketAddr,
    stream: Stream,
    copy: Option<DropCopy<ReaderThread>>,
    watch: Watch<'a>,
    /// The thread that searches for the order of a bust.
    recall: Option<JoinHandle<Recall>>,
    lookup: PriceLookup,
    /// How often the gateway had reloaded its TLS files at the last check of the certificate.
    reloads: u64,
    reference_data_version: u64,
    instrument_changes: usize,
    /// When to compute the times of the session's sequence number resets again (UTC).
    schedule_due: Nanos,
    /// The session's counters at the time when they were last added to the gateway's metrics.
    counted: Status,
}

/// Serves an admitted connection to its end.
pub(crate) fn serve<'a>(gateway: &'a Arc<Gateway>, admitted: Admitted, mut held: Held<'a>) {
    let Admitted { stream, peer, logon, input, entry, reloads } = admitted;
    let link = link::open(gateway, &entry, held.kept.take(), false).and_then(|link| {
        stream.socket.set_nonblocking(true)?;
        link.binary.client.watch(stream.socket.as_fd()).map(|()| link)
    });
    let link = match link {
        Ok(link) => link,
        Err(why) => return refuse(gateway, peer, Refusal::NoRoom, &why.to_string()),
    };
    let now = gateway.now();
    let copy = entry.terms.definition.drop_copy.as_ref().map(|scope| {
        DropCopy::new(ReaderThread::new(gateway, &entry), &link.session, scope == "all", now)
    });
    let firm = Firm {
        gateway,
        held,
        name: entry.name().into(),
        entry,
        peer,
        stream,
        copy,
        watch: Watch::new(gateway),
        recall: None,
        lookup: PriceLookup::default(),
        reloads,
        reference_data_version: 0,
        instrument_changes: usize::MAX,
        schedule_due: Nanos(0),
        counted: link.session.status(),
    };
    let mut connection = Connection::new(link, firm, gateway.settings.keys.messages_per_s);
    connection.begin(now, logon.clone(), &input, RandomState::new().hash_one(peer));
    let end = run(&mut connection).unwrap_or_else(End::from);
    let Connection { link, host: firm, output, .. } = &mut connection;
    if let Some(why) = link.fault.as_ref().filter(|_| !firm.counted.is_logged_on) {
        refuse(gateway, peer, Refusal::Node, &format!("{}: {why}", firm.name));
        *output = logon.refusal("The venue cannot take the session now", gateway.now());
    }
    if end.reason == End::ELSEWHERE && !firm.counted.is_logged_on {
        refuse(gateway, peer, Refusal::LoggedOn, &format!("{}: {}", firm.name, end.text));
    }
    firm.stream.finish(output);
    let (link, mut firm) = connection.finish(gateway.now());
    gateway.counts.count_end(end.reason);
    event(format_args!("{} is disconnected: {}.", firm.name, end.text));
    firm.held.kept = link::finish(link, end.is_logout);
}

fn run(connection: &mut Connection<Binary<'_>, Firm<'_>>) -> io::Result<End> {
    let gateway = connection.host.gateway;
    loop {
        let now = gateway.now();
        match connection.turn(now) {
            Next::Turn => {}
            Next::Reconnected => {
                connection.link.binary.client.watch(connection.host.stream.socket.as_fd())?;
                connection.host.watch.is_registered = false;
            }
            Next::Wait => {
                connection.host.watch.register(&connection.link.binary.client)?;
                let Firm { copy, recall, lookup, watch, .. } = &connection.host;
                let has_thread = copy.is_some() || recall.is_some() || lookup.is_running();
                let longest = if watch.was_locked_out {
                    WAIT_FOR_MARKET
                } else if has_thread || connection.is_over_rate(now) {
                    WAIT_BRIEFLY
                } else if gateway.connections.count() < CROWD {
                    WAIT
                } else {
                    WAIT_IN_A_CROWD
                };
                connection.link.binary.client.wait(longest)?;
            }
            Next::End(end) => return Ok(end),
        }
    }
}

impl Host for Firm<'_> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        self.stream.read(into)
    }

    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.stream.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.stream.flush()
    }

    fn buffers_input(&self) -> bool {
        self.stream.has_tls()
    }

    fn is_stopping(&self) -> bool {
        self.gateway.is_stopping()
    }

    fn has_withdrawn_certificate(&mut self) -> bool {
        let reloads = self.gateway.reloads.load(SeqCst);
        std::mem::replace(&mut self.reloads, reloads) != reloads
            && check_certificate(self.gateway, &self.stream, &self.entry.terms.definition).is_err()
    }

    fn confirm_reference_data(&mut self, is_brief: bool) -> Option<(bool, Now)> {
        let wait = if is_brief { FAILOVER_WAIT } else { CONFIRM_WAIT };
        (!self.entry.is_open)
            .then(|| (self.gateway.reference_data.confirm(wait), self.gateway.now()))
    }

    fn follow_reference_data(&mut self, session: &mut Session) -> Option<Dismissal> {
        let reference_data = &self.gateway.reference_data;
        let old = Arc::clone(&self.entry);
        let version = reference_data.version();
        if std::mem::replace(&mut self.reference_data_version, version) == version {
            return None;
        }
        let new = match reference_data.find(comp_ids(&old.terms.definition)) {
            None if old.is_open => return None,
            Some(new) if new == old => return None,
            Some(new) if new.id == old.id && !old.is_open => new,
            _ => return Some(Dismissal::SendAway("The session is removed or replaced")),
        };
        link::configure(session, self.gateway, &new);
        self.entry = new;
        self.schedule_due = Nanos(0);
        let old = &old.terms;
        let new = &self.entry.terms;
        if withdraws(&old.definition, &new.definition) {
            Some(Dismissal::Expel("The session's credentials have changed"))
        } else if new.definition.disabled.is_some() {
            Some(Dismissal::SendAway("The session is disabled"))
        } else if new.numbers != old.numbers {
            Some(Dismissal::SendAway("An operator has set the sequence numbers"))
        } else if new.definition.drop_copy != old.definition.drop_copy {
            Some(Dismissal::SendAway("The drop copy has changed. Log on again"))
        } else {
            None
        }
    }

    fn rollback(&self) -> Rollback {
        self.gateway.reference_data.rollback(self.entry.id)
    }

    fn follow_schedule(&mut self, session: &mut Session, now: Now) {
        if now.utc < self.schedule_due {
            return;
        }
        self.schedule_due = Nanos(now.utc.0 + SCHEDULE_NS);
        let all = resets(&self.entry.terms, now.utc).unwrap_or_else(|why| {
            event(format_args!("{} is not reset by its schedule: {why}.", self.name));
            Vec::new()
        });
        let (past, coming) = all.split_at(all.partition_point(|at| *at <= now.utc));
        past.last().into_iter().for_each(|at| session.set_reset_time(*at));
        session.set_next_reset_time(coming.first().copied().unwrap_or_default());
        self.schedule_due = coming.iter().fold(self.schedule_due, |due, at| due.min(*at));
    }

    fn follow_instruments(&mut self, session: &mut Session, now: Now) {
        for (notice, status) in self.gateway.listing.changes(&mut self.instrument_changes) {
            session.on_instrument(
                now,
                &notice,
                status.as_ref(),
                &self.gateway.listing.instruments(),
            );
        }
    }

    fn pump_copies(&mut self, session: &mut Session, now: Now) -> bool {
        let listing = &self.gateway.listing;
        self.copy.as_mut().is_some_and(|copy| copy.pump(session, now, &listing.instruments()))
    }

    fn pump_market(&mut self, session: &mut Session, now: Now) -> bool {
        self.watch.pump(session, now, &self.stream.socket)
    }

    fn recall(&mut self, session: &mut Session) {
        if let Some(thread) = self.recall.take_if(|it| it.is_finished()) {
            thread.join().iter().for_each(|recall| session.on_recalled(recall));
        } else if self.recall.is_none()
            && let Some(recall) = session.wanted_recall()
        {
            let gateway = Arc::clone(self.gateway);
            let id = SessionUuid::of_fix(self.entry.id);
            let thread = std::thread::Builder::new().name("fix-recall".into());
            self.recall = thread.spawn(move || run_recall(&gateway, id, recall)).ok();
        }
    }

    fn look_up_prices(&mut self, session: &mut Session, now: Now) -> bool {
        self.lookup.pump(self.gateway, session, now)
    }

    fn log(&mut self, direction: Direction, messages: &[u8]) {
        self.gateway.log.add(&self.name, direction, messages);
    }

    fn count(&mut self, mut status: Status, has_primary: bool) {
        self.held.show(Shown {
            name: self.name.to_string(),
            session: SessionUuid::of_fix(self.entry.id).to_string(),
            address: self.peer.to_string(),
            logged_on: status.is_logged_on,
            has_primary,
            next_in: status.next_in,
            next_out: status.next_out,
            live_orders: status.live_orders,
            unsent: status.unsent,
        });
        status.is_logged_on |= self.counted.is_logged_on;
        if status.is_logged_on && !self.counted.is_logged_on {
            event(format_args!("{} has logged on from {}.", self.name, self.peer));
        }
        if status.history_lost > self.counted.history_lost {
            event(format_args!("The node has lost reports that {} needs.", self.name));
        }
        self.gateway.counts.add(&self.counted, &status);
        self.counted = status;
    }

    fn on_dismissal(&mut self, text: &str) {
        event(format_args!("{} is logged out: {text}.", self.name));
    }
}
