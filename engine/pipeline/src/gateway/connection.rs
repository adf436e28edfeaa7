//! A client's connection, and the table of all of them.
//!
//! The life cycle ([`Life`]):
//!
//! | from                 | when                                       | to        |
//! |----------------------|--------------------------------------------|-----------|
//! | Free                 | the transport opens it                     | Open      |
//! | Open                 | sending fails, or the client hangs up      | Draining  |
//! | Open, Draining       | the client, a timeout or the node ends it  | Closing   |
//! | any but Free         | the node does not lead (leadership.rs)     | Dismissed |
//! | Closing, Dismissed   | its end is reported to the log or egress   | Closed    |
//! | once it was Closed   | egress releases it                         | Free      |
//!
//! What it waits for ([`Wait`], arrival_order.rs):
//!
//! | from                    | when                                          | to          |
//! |-------------------------|-----------------------------------------------|-------------|
//! | Event                   | it is woken, and a whole frame is read        | Turn        |
//! | Turn                    | its frame is a logon                          | SecondTurn  |
//! | Turn                    | it has exceeded its quota                     | BacklogTurn |
//! | SecondTurn              | its turn comes                                | BacklogTurn |
//! | Turn, BacklogTurn       | its frames are handled, and another is read   | Turn        |
//! | Turn, BacklogTurn       | its frames are handled, and no other is there | Event       |
//! | Turn, BacklogTurn       | it is held, and no order or cancel follows    | Completion  |
//! | Completion              | it is woken, and an order or cancel is read   | Turn        |
//! | Completion              | its hold ends                                 | Event       |
//! | any                     | it ends                                       | Event       |
//!
//! Not here: the session protocol (the acceptor).

use super::HELD_BYTES;
use super::challenge::Challenge;
use super::decode::{AskedRule, MessageSet};
use super::frame_reader::{Input, LastRead};
use super::leadership::NOT_LEADING;
use super::ready_connections::{Arrival, Backlog};
use crate::connection_events::ToAuthenticator;
use alloc::boxed::Box;
use alloc::vec::Vec;
use gavel_contract::NEVER;
use gavel_types::{ConnId, Nanos, TerminationCode};
use gavel_wire::acceptor::{Acceptor, Close, Limits};
use gavel_wire::frame::EXACT_CODES_VERSION;
use gavel_wire::server::Reads;

/// Where a connection is in its life cycle.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Life {
    Open,
    /// It is broken. The connection ends once its input is handled, which may hold cancels.
    Draining,
    /// It has ended, and that is still to be reported to the log or egress.
    Closing(Close),
    /// Egress has yet to be told to close it. A report to the log may be lost with the leadership.
    Dismissed {
        close: Close,
        was_closed: bool,
    },
    /// Only the release by egress is awaited.
    Closed(Close),
    /// The slot has no connection.
    Free,
}

/// What a connection waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Wait {
    /// Being woken: by input, an answer to its logon, or its end.
    Event,
    /// Its turn in the order of arrival.
    Turn,
    /// The same for a logon, which goes through the queue twice.
    SecondTurn,
    /// Its turn among the backlogged connections.
    BacklogTurn,
    /// The end of its hold, or an order or cancel with which to queue.
    Completion,
}

#[derive(Debug)]
// An order touches two cache lines: the fields before `acceptor`, and the beginning of that.
#[repr(C, align(64))]
pub(super) struct Conn {
    pub(super) input: Input,
    /// When the bytes of the last read arrived.
    pub(super) arrival: Arrival,
    pub(super) backlog: Backlog,
    pub(super) life: Life,
    pub(super) wait: Wait,
    pub(super) last_read: LastRead,
    /// The connection is in [`Handler::woken`](super::Handler::woken).
    pub(super) is_woken: bool,
    /// Its frames wait for the answer to its last request (pause_during_mass_cancel.rs).
    pub(super) is_held: bool,
    /// That request has outlasted its own record.
    pub(super) is_held_long: bool,
    pub(super) acceptor: Acceptor,
    /// The connection's own buffer, while `input` has a long one.
    pub(super) own_buffer: Option<Box<[u8]>>,
    /// What the client may send.
    pub(super) messages: MessageSet,
    /// The schema version in the client's Negotiate or Establish.
    pub(super) version: u16,
    pub(super) asked_rule: AskedRule,
    /// The fields of the last [`ToEgress::Reads`](crate::ToEgress::Reads).
    pub(super) reads: (Reads, bool),
    /// A request for which the authenticator's ring has had no room yet.
    pub(super) question: Option<ToAuthenticator>,
    pub(super) challenge: Challenge,
    /// Until it has a session: since when its next frame has waited for a turn (monotone).
    pub(super) queued_at: Nanos,
    /// The connection's position in opening order.
    pub(super) number: u64,
}

impl Conn {
    fn new(acceptor: Acceptor, input: Input, life: Life, number: u64) -> Self {
        Self {
            input,
            arrival: Arrival::default(),
            backlog: Backlog::default(),
            life,
            wait: Wait::Event,
            last_read: LastRead::Nothing,
            is_woken: false,
            is_held: false,
            is_held_long: false,
            acceptor,
            own_buffer: None,
            messages: MessageSet::Orders,
            version: 0,
            asked_rule: AskedRule::Nothing,
            reads: Default::default(),
            question: None,
            challenge: Challenge::NotNeeded,
            queued_at: Nanos(0),
            number,
        }
    }

    #[inline]
    pub(super) fn id(&self) -> ConnId {
        self.acceptor.conn()
    }

    #[inline]
    pub(super) fn slot(&self) -> u32 {
        self.id().0 as u32
    }

    #[inline]
    pub(super) fn has_session(&self) -> bool {
        self.acceptor.slot().is_some()
    }

    /// True while its input is handled.
    #[inline]
    pub(super) fn is_open(&self) -> bool {
        matches!(self.life, Life::Open | Life::Draining)
    }

    /// True once egress may release it.
    pub(super) fn was_closed(&self) -> bool {
        matches!(self.life, Life::Closed(_) | Life::Dismissed { was_closed: true, .. })
    }

    pub(super) fn is_queued(&self) -> bool {
        matches!(self.wait, Wait::Turn | Wait::SecondTurn | Wait::BacklogTurn)
    }

    /// True if its next frame need not wait for an answer, and will not be dropped.
    #[inline]
    pub(super) fn is_ready(&self) -> bool {
        self.is_open() && !self.is_held && !self.acceptor.is_waiting()
    }

    /// When silence ends it, or makes its Challenge due (monotone).
    pub(super) fn timer_at(&self) -> Nanos {
        let expires_at = self.acceptor.expires_at().filter(|_| self.is_open());
        expires_at.map_or(NEVER, |it| it.min(self.challenge.due_at()))
    }

    /// Marks it as ended. The first reason given is kept.
    pub(super) fn end(&mut self, close: Close) {
        if self.is_open() {
            self.life = Life::Closing(close);
        }
    }

    /// Marks it for dismissal. That holds even if this node leads a moment later, because the
    /// client's last request was not logged.
    pub(super) fn dismiss(&mut self) {
        self.life = match self.life {
            Life::Open | Life::Draining => {
                Life::Dismissed { close: NOT_LEADING, was_closed: false }
            }
            Life::Closing(close) => Life::Dismissed { close, was_closed: false },
            Life::Closed(close) => Life::Dismissed { close, was_closed: true },
            life @ (Life::Dismissed { .. } | Life::Free) => life,
        };
    }

    /// The most specific termination code that the client's schema version has.
    pub(super) fn code_of(&self, close: Close) -> TerminationCode {
        if self.version >= EXACT_CODES_VERSION { close.code } else { close.older_code() }
    }
}

/// The connections, by the transport's slots.
#[derive(Debug)]
pub(super) struct Connections {
    slots: Vec<Conn>,
    /// Slots from here on have never had a connection.
    slots_used: usize,
    open_count: usize,
    /// The number of connections ever opened.
    opened: u64,
}

impl Connections {
    pub(super) fn new(slots: usize, limits: Limits) -> Self {
        let acceptor = Acceptor::new(ConnId::NONE, limits, Nanos(0));
        let free = |_| Conn::new(acceptor.clone(), Input::new(), Life::Free, 0);
        Self { slots: (0..slots).map(free).collect(), slots_used: 0, open_count: 0, opened: 0 }
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.slots.capacity() * (size_of::<Conn>() + HELD_BYTES)
    }

    pub(super) fn slots_used(&self) -> usize {
        self.slots_used
    }

    pub(super) fn open_count(&self) -> usize {
        self.open_count
    }

    pub(super) fn free_count(&self) -> usize {
        self.slots.len() - self.open_count
    }

    #[inline]
    pub(super) fn at(&mut self, slot: u32) -> &mut Conn {
        &mut self.slots[slot as usize]
    }

    /// The connection, unless it has been released.
    #[inline]
    pub(super) fn find(&mut self, id: ConnId) -> Option<&mut Conn> {
        let conn = self.slots.get_mut(id.0 as u32 as usize)?;
        (conn.id() == id && conn.life != Life::Free).then_some(conn)
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = &mut Conn> {
        self.slots[..self.slots_used].iter_mut().filter(|conn| conn.life != Life::Free)
    }

    pub(super) fn open(&mut self, acceptor: Acceptor) -> &mut Conn {
        let slot = acceptor.conn().0 as u32 as usize;
        self.slots_used = self.slots_used.max(slot + 1);
        self.open_count += 1;
        self.opened += 1;
        let conn = &mut self.slots[slot];
        assert!(conn.life == Life::Free, "a connection's slot is not reused before its release");
        *conn = Conn::new(acceptor, core::mem::take(&mut conn.input), Life::Open, self.opened);
        conn
    }

    /// Frees a connection's slot, and returns what the connection was.
    pub(super) fn release(&mut self, id: ConnId) -> &Conn {
        self.open_count -= 1;
        let conn = self.find(id).expect("egress releases a connection once");
        assert!(conn.was_closed(), "egress lets go of what the gateway has closed");
        conn.life = Life::Free;
        conn
    }
}
