//! Checks a venue's public feed. A checker computes the feed's messages again from the committed
//! log, and a simulated subscriber listens on lossy lines.
//!
//! Invariants:
//! - Every packet that a member sends holds only messages of committed records.
//! - Unless the feed is catching up, the books that its messages build equal the reference book's.
//! - States, crosses, volumes and times are true: see [`FeedCheck`].
//! - The subscriber gets each message once and in order, and in the end is up to date.

use super::bugs::Planted;
use super::world::World;
use crate::shared::check::{Sights, Verdict, Violation};
use gavel_book::Book;
use gavel_book::reference_book::ReferenceBook;
use gavel_client::feed::{Arbiter, Books, SessionName, Source, decode, decode_product};
use gavel_contract::{FeedPlan, ForEachMessage, Lines, Machine, Plan, VenueMachine};
use gavel_pipeline::{FeedHistory, Rerequest};
use gavel_session::{FeedCheck, Sessioned};
use gavel_types::limits::FEED_BURST;
use gavel_types::{
    FeedChannel, FeedMessage, FeedSession, Listing, LogRecord, Nanos, OrderId, Random, Side,
    SymbolId,
};
use gavel_wire::feed::mold::{self, END_OF_SESSION, PacketWriter};
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;

/// The feed keeps so few messages that a subscriber who falls behind needs a snapshot.
pub(super) const PLAN: FeedPlan = FeedPlan { history_messages: 256, ring_slots: 2 * FEED_BURST };
/// One in this many packets is lost, both on the lines and among the answers to re-requests.
const LOST_ONE_IN: u64 = 4;

type Sent = Vec<(FeedChannel, Vec<u8>)>;

/// A member's multicast lines. Sent packets wait here until the checker takes them.
#[derive(Clone, Default)]
pub(super) struct SimLines(Rc<RefCell<Sent>>);

impl Lines for SimLines {
    fn outlets(&self, _: FeedChannel) -> usize {
        2
    }

    fn send(&mut self, channel: FeedChannel, _: usize, packet: &[u8]) -> bool {
        self.0.borrow_mut().push((channel, packet.to_vec()));
        true
    }
}

/// The messages of one feed session, as computed from the committed log.
struct Session {
    name: SessionName,
    messages: Vec<Vec<u8>>,
    is_ended: bool,
}

#[derive(Default)]
struct Channel {
    sessions: Vec<Session>,
    books: Books,
    /// The index in `sessions` of the session that the subscriber follows, and the subscriber.
    subscriber: Option<(usize, Arbiter)>,
}

pub(super) struct Audience {
    machine: Sessioned<Book>,
    reference: Sessioned<ReferenceBook>,
    channels: [Channel; 2],
    check: FeedCheck,
    /// The orders that the mass cancel of a delisting has yet to end.
    ending: BTreeSet<OrderId>,
    random: Random,
}

fn fail<T>(what: String) -> Result<T, Violation> {
    Err(Violation::new("feed", what))
}

impl World {
    /// Follows the committed log, then judges and delivers what the members have sent.
    pub(super) fn audience_turn(&mut self) -> Verdict {
        if self.setting.plan.feed.is_none() {
            return Ok(());
        }
        let now = Nanos(self.time());
        let setting = &self.setting;
        let new = || Audience::new(&setting.plan, setting.planted, self.random.split());
        let audience = self.audience.get_or_insert_with(new);
        let sights = &mut setting.checkers.borrow_mut().sights;
        for record in &self.history.committed[audience.machine.applied().0 as usize..] {
            audience.follow(record, sights)?;
        }
        for (channel, packet) in self.members.iter().flat_map(|member| member.lines.0.take()) {
            audience.receive(channel, (&packet, Source::Line), now, self.members.len())?;
        }
        let servers =
            self.members.iter().map(|member| Some(&member.process.as_ref()?.feed.as_ref()?.1));
        let servers: Vec<_> = servers.collect();
        FeedChannel::BOTH
            .into_iter()
            .try_for_each(|channel| audience.mend(channel, &servers, now, sights))
    }
}

impl Audience {
    fn new(plan: &Plan, planted: Option<Planted>, random: Random) -> Self {
        let mut machine = Sessioned::new(&plan.session, Book::new(&plan.book));
        if let Some(Planted::Session(mutation)) = planted {
            machine.plant(mutation);
        }
        let reference = Sessioned::new(&plan.session, ReferenceBook::new(&plan.book));
        Self {
            machine,
            reference,
            channels: Default::default(),
            check: FeedCheck::default(),
            ending: BTreeSet::new(),
            random,
        }
    }

    /// True if the subscriber has every message of each channel's newest session.
    pub(super) fn is_at_rest(&self) -> bool {
        self.channels.iter().all(|Channel { sessions, subscriber, .. }| {
            let heard = subscriber.as_ref().map(|(_, it)| (it.session(), it.next()));
            heard == sessions.last().map(|it| (it.name, it.messages.len() as u64 + 1))
        })
    }

    fn follow(&mut self, record: &LogRecord, sights: &mut Sights) -> Verdict {
        let mut made = Vec::new();
        let mut reports = Vec::new();
        self.machine.apply_whole(record, &mut ForEachMessage(|it: &FeedMessage| made.push(*it)));
        self.reference.apply_whole(record, &mut reports);
        let judged = self.check.follow(&self.machine, &reports, &made);
        judged.or_else(|why| fail(format!("record {}: {why}", record.stamp.index)))?;
        for message in &made {
            self.channels[message.channel as usize].keep(message, sights)?;
        }
        let is_off = self.machine.feed().session == FeedSession::NONE;
        let may_differ = self.note_ending() || is_off || self.machine.feed_is_catching_up();
        // A contract that has expired stays on the feed until its last auction has traded.
        let may_cross =
            !self.ending.is_empty() && self.machine.machine().changing_since().is_some();
        if may_differ || may_cross { Ok(()) } else { self.compare(record) }
    }

    /// Updates `ending`. True if one of those orders is in an instrument that is listed again. It
    /// ends before any new order can meet it, so the feed need not show it a second time.
    fn note_ending(&mut self) -> bool {
        let book = self.reference.machine();
        let before = std::mem::take(&mut self.ending);
        let has_work = book.due() == Nanos(0);
        let mut is_relisted = false;
        for symbol in (0..).map_while(|nth| book.nth_symbol(nth).filter(|_| has_work)) {
            let is_delisted = self.reference.reference_data().listing(symbol) == Listing::Delisted;
            let orders = book.displayed(symbol).map(|it| it.order_id);
            for order in orders.filter(|it| is_delisted || before.contains(it)) {
                self.ending.insert(order);
                is_relisted |= !is_delisted;
            }
        }
        is_relisted
    }

    /// Checks that the books built from the feed have the reference book's displayed orders.
    fn compare(&self, record: &LogRecord) -> Verdict {
        let book = self.reference.machine();
        // The feed deletes a delisted instrument's orders before their mass cancel has ended.
        let is_listed =
            |it: &SymbolId| self.reference.reference_data().listing(*it) != Listing::Delisted;
        let displayed =
            (0..).map_while(|nth| book.nth_symbol(nth)).filter(is_listed).map(|symbol| {
                let shown = book.displayed(symbol).filter(|order| order.flags == 0);
                shown.map(|it| (it.side, it.price, it.qty)).collect()
            });
        let told = self.channels.iter().flat_map(|Channel { books, .. }| {
            books.listed().map(move |(_, instrument)| {
                let levels = Side::ALL.iter().flat_map(|side| instrument.levels(*side));
                let orders =
                    levels.flat_map(|(_, level)| &level.orders).filter_map(|it| books.order(*it));
                orders.map(|it| (it.side.code(), it.price, it.qty)).collect()
            })
        });
        // Compare without the order within a level: an auction refills an iceberg without moving it
        // in its queue, and no feed message can express that.
        let sorted = |all: &mut dyn Iterator<Item = Vec<_>>| {
            let mut all: Vec<_> = all.filter(|orders| !orders.is_empty()).collect();
            all.iter_mut().for_each(|orders| orders.sort_unstable());
            all.sort_unstable();
            all
        };
        let displayed = sorted(&mut { displayed });
        let told = sorted(&mut { told });
        let differs = |one: &[Vec<_>], other: &[Vec<_>]| -> Vec<_> {
            one.iter().filter(|it| !other.contains(it)).cloned().collect()
        };
        match displayed == told {
            true => Ok(()),
            false => fail(format!(
                "after record {} the feed shows {:?} in place of {:?}",
                record.stamp.index,
                differs(&told, &displayed),
                differs(&displayed, &told)
            )),
        }
    }

    /// Checks a packet against the committed messages, then delivers it or drops it at random.
    fn receive(
        &mut self,
        channel: FeedChannel,
        (packet, source): (&[u8], Source),
        now: Nanos,
        servers: usize,
    ) -> Verdict {
        let Channel { sessions, subscriber, .. } = &mut self.channels[channel as usize];
        let Some((header, messages)) = mold::split(packet) else {
            return fail("a packet is malformed".into());
        };
        let Some(at) = sessions.iter().position(|it| it.name == header.session) else {
            return fail(format!("the session of {header:?} is not committed"));
        };
        let Session { messages: made, is_ended, .. } = &sessions[at];
        let rest = made.get(header.first as usize - 1..);
        let is_true = rest.is_some_and(|rest| match header.count {
            END_OF_SESSION => rest.is_empty() && *is_ended,
            count => messages.eq(rest.iter().take(count.into()).map(Vec::as_slice)),
        });
        if !is_true {
            let sent = mold::split(packet).into_iter().flat_map(|(_, messages)| messages);
            let wrong = sent.zip(rest.unwrap_or_default()).find(|(sent, made)| sent != made);
            let both =
                wrong.map(|(sent, made)| [sent, made].map(|it| decode(channel, it).ok_or(it)));
            return fail(format!(
                "{header:?} is not of the {} committed messages: {both:?}",
                made.len()
            ));
        }
        if self.random.one_in(LOST_ONE_IN) {
            return Ok(());
        }
        if subscriber.as_ref().is_none_or(|(own, _)| *own < at) {
            *subscriber = Some((at, Arbiter::new(header.session, 1, servers)));
        }
        let (own, arbiter) = subscriber.as_mut().expect("it was just set");
        let mut next = arbiter.next();
        let mut is_right = true;
        arbiter.on_packet((packet, source), now, &mut |number, bytes| {
            is_right &= number == next && sessions[*own].messages[number as usize - 1] == bytes;
            next += 1;
        });
        if is_right { Ok(()) } else { fail(format!("the subscriber misreads {header:?}")) }
    }

    /// Lets the subscriber ask the running members for its gaps, or take a snapshot.
    fn mend(
        &mut self,
        channel: FeedChannel,
        servers: &[Option<&[FeedHistory; 2]>],
        now: Nanos,
        sights: &mut Sights,
    ) -> Verdict {
        let Channel { sessions, subscriber, .. } = &mut self.channels[channel as usize];
        let Some((own, arbiter)) = subscriber else { return Ok(()) };
        if arbiter.is_lost() {
            sights.see("a subscriber takes a snapshot");
            *arbiter = Arbiter::new(
                arbiter.session(),
                sessions[*own].messages.len() as u64 + 1,
                servers.len(),
            );
        }
        let mut requests = Vec::new();
        arbiter.request(now, |server, request| requests.push((server, request)));
        for (server, request) in requests {
            let history = servers[server].map(|it| &it[channel as usize]);
            let mut packet = PacketWriter::default();
            let outcome = history.map(|history| history.answer(&request.bytes(), &mut packet));
            if let Some(outcome @ (Rerequest::Answered | Rerequest::TooOld)) = outcome {
                sights.see(&format!("re-request {outcome:?}"));
                self.receive(
                    channel,
                    (packet.finish(), Source::Server(server)),
                    now,
                    servers.len(),
                )?;
            }
        }
        Ok(())
    }
}

impl Channel {
    /// Keeps a message of the committed log, and applies it to the books.
    fn keep(&mut self, made: &FeedMessage, sights: &mut Sights) -> Verdict {
        let name = made.session.name(made.channel);
        if self.sessions.last().is_none_or(|it| it.name != name) {
            self.sessions.push(Session { name, messages: Vec::new(), is_ended: false });
            self.books = Books::default();
        }
        let session = self.sessions.last_mut().expect("it was just pushed");
        if made.number != session.messages.len() as u64 + 1 || session.is_ended {
            return fail(format!(
                "record {} makes message {} out of turn",
                made.index, made.number
            ));
        }
        session.is_ended = made.len == 0;
        if session.is_ended {
            sights.see("a session of the feed ends");
            return Ok(());
        }
        session.messages.push(made.bytes().to_vec());
        if let Some(message) = decode_product(made.channel, made.bytes()) {
            self.books.apply_product(&message);
            return Ok(());
        }
        let Some(message) = decode(made.channel, made.bytes()) else {
            return fail(format!("{made:?} is malformed"));
        };
        let kind = format!("{} {:?}", made.channel.name(), message.body);
        sights.see(kind.split(['(', '{']).next().unwrap_or_default().trim_end());
        self.books
            .apply(&message)
            .map(drop)
            .or_else(|why| fail(format!("record {}: {why}", made.index)))
    }
}
