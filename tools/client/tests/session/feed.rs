//! Random orders of every type in every phase: after each record, the books that a subscriber
//! builds from the feed equal what the reference book displays.

use crate::flow::{Flow, SESSIONS, plan};
use gavel_book::Book;
use gavel_book::reference_book::ReferenceBook;
use gavel_client::feed::{Body, Books, Instrument};
use gavel_contract::*;
use gavel_session::reference_data::Draft;
use gavel_session::{FeedCheck, Sessioned};
use gavel_types::*;
use gavel_wire::feed::decode;
use std::collections::BTreeSet;
use zerocopy::{FromZeros, TryFromBytes};

/// The default number of seeds to run. The environment variable GAVEL_FEED_SEEDS overrides it.
const SEEDS: u64 = 24;
const RECORDS: u64 = 1_500;

const SESSION_PLAN: SessionPlan = SessionPlan {
    sessions_max: SESSIONS as u32,
    connections_max: 4,
    keepalive_min_ms: 1,
    keepalive_max_ms: 1,
    establish_timeout_ms: 1,
    cod_window_max_ms: 1,
    idle_expiry_ms: 0,
    throttle_per_s: 0,
    throttle_burst: 0,
    needs_credentials: false,
};

fn zeroed<T: TryFromBytes>() -> T {
    T::try_read_from_prefix(&Command::new_zeroed().body).ok().unwrap().0
}

/// Collects reports and feed messages. It has little room, so the machine pauses within records.
#[derive(Default)]
struct Heard(Slots, Vec<FeedMessage>);

impl Outbox for Heard {
    const KEEPS_MESSAGES: bool = true;

    fn free(&self) -> usize {
        self.0.free
    }

    fn push(&mut self, report: Report) {
        self.0.push(report);
    }

    fn message(&mut self, message: &FeedMessage) {
        self.1.push(*message);
    }
}

struct Venue {
    plan: BookPlan,
    /// A node that pauses often and restarts from snapshots, and one that does neither.
    nodes: [Sessioned<Book>; 2],
    naive: Sessioned<ReferenceBook>,
    books: [Books; 2],
    check: FeedCheck,
    /// True if an iceberg may have been refilled without losing its priority, which the feed cannot
    /// express.
    has_refills_in_place: bool,
    /// Each pair of channel and message type that the feed has published so far.
    met: BTreeSet<(u8, String)>,
}

impl Venue {
    fn new(random: &mut Random) -> Self {
        let mut plan = BookPlan { sessions_max: SESSION_PLAN.places(), ..plan(random) };
        for spec in &mut plan.symbols[..2] {
            for price in
                [&mut spec.tick, &mut spec.price_min, &mut spec.price_max, &mut spec.protection]
            {
                price.0 *= ITCH_PRICE_UNIT.0;
            }
            spec.qty_scale = 0;
        }
        let nodes = [(); 2].map(|()| Sessioned::new(&SESSION_PLAN, Book::new(&plan)));
        let naive = Sessioned::new(&SESSION_PLAN, ReferenceBook::new(&plan));
        let (books, check, met) = Default::default();
        Self {
            has_refills_in_place: plan.conventions.iceberg_keeps_place,
            plan,
            nodes,
            naive,
            books,
            check,
            met,
        }
    }

    fn apply(&mut self, mut command: Command, time: Nanos) -> Vec<Report> {
        if let Some(session) = self.naive.sessions().get(command.session.0 as usize) {
            command.client_seq = session.expected_seq;
        }
        let stamp = Stamp { index: self.naive.applied().next(), term: Term(1), time };
        let record = LogRecord { stamp, command };
        let mut heard = Heard::default();
        heard.0.free = limits::BURST + 1;
        let mut progress = self.nodes[0].apply(&record, &mut heard);
        while progress == StepResult::Paused {
            heard.0.free = limits::BURST + 1;
            progress = self.nodes[0].resume(&mut heard);
        }
        let mut reports = Vec::new();
        let mut messages = Vec::new();
        self.naive.apply_whole(&record, &mut reports);
        self.nodes[1]
            .apply_whole(&record, &mut ForEachMessage(|it: &FeedMessage| messages.push(*it)));
        assert_eq!((&heard.0.reports, &heard.1), (&reports, &messages), "{record:?}");
        self.check.follow(&self.nodes[0], &reports, &messages).unwrap();
        let volume = messages.iter().map(|message| self.subscribe(message)).sum::<u64>();
        let fills = reports.iter().filter_map(|report| match report.parse() {
            Ok(ReportBody::Trade(fill)) => Some(fill.last_qty.0),
            _ => None,
        });
        if self.nodes[0].feed().session != FeedSession::NONE {
            assert!(2 * volume == fills.sum::<u64>() || command.kind == CommandKind::Feed.code());
            match self.nodes[0].tick_at() {
                // The feed publishes or withdraws a whole book in steps. A Tick runs the next step.
                Nanos(0) => reports.extend(self.apply(Command::tick(), time)),
                _ => self.compare(&record),
            }
        }
        reports
    }

    /// Applies a message to the subscriber's books, and returns the traded volume that it reports.
    fn subscribe(&mut self, sent: &FeedMessage) -> u64 {
        let books = &mut self.books[sent.channel as usize];
        if sent.len == 0 {
            *books = Books::default();
            self.has_refills_in_place = self.plan.conventions.iceberg_keeps_place;
            return 0;
        }
        let message = decode(sent.channel, sent.bytes()).unwrap();
        let kind = format!("{:?}", message.body).split([' ', '(']).next().unwrap().to_owned();
        self.met.insert((sent.channel.code(), kind));
        self.has_refills_in_place |= matches!(message.body, Body::Crossed { .. });
        books.apply(&message).unwrap().map_or(0, |trade| trade.qty.0)
    }

    fn compare(&self, record: &LogRecord) {
        for symbol in (0..).map_while(|nth| self.naive.machine().nth_symbol(nth)) {
            let (books, told) = self.find(symbol);
            let phase = self.naive.instrument_notice(symbol).unwrap().phase;
            assert_eq!(told.state == TradingState::Trading, phase == TradingPhase::Continuous);
            assert_eq!(told.state == TradingState::Call, phase.is_collecting());
            let shown = self.naive.machine().displayed(symbol).filter(|order| order.flags == 0);
            let mut shown: Vec<_> = shown.map(|it| (it.side, it.price, it.qty)).collect();
            let levels = Side::ALL.iter().flat_map(|side| told.levels(*side));
            let orders =
                levels.flat_map(|(_, level)| &level.orders).map(|it| books.order(*it).unwrap());
            let mut orders: Vec<_> = orders.map(|it| (it.side.code(), it.price, it.qty)).collect();
            if self.has_refills_in_place {
                [&mut shown, &mut orders].into_iter().for_each(|it| it.sort_unstable());
            }
            assert_eq!(orders, shown, "symbol {symbol} after {record:?}");
        }
    }

    /// The subscriber's books that hold `symbol`, and its entry there, which must be the only one.
    fn find(&self, symbol: SymbolId) -> (&Books, &Instrument) {
        let notice = self.naive.instrument_notice(symbol);
        let state = self.naive.machine().symbol_state(symbol);
        let name = notice.unwrap().name;
        let unnamed = format!("#{symbol}");
        let channel = FeedChannel::of(&state.unwrap().definition, name.as_str());
        let books = &self.books[channel as usize];
        let mut listed = books.listed().filter(|(key, it)| match channel {
            FeedChannel::Itch => [name.as_str(), &unnamed].contains(&it.name()),
            FeedChannel::Wide => *key == symbol.0,
        });
        let found = listed.next().unwrap().1;
        assert!(listed.next().is_none());
        (books, found)
    }

    /// Saves and restores the first node. Its feed snapshot must equal the subscriber's books.
    fn restart(&mut self) {
        let mut saved = Vec::new();
        self.nodes[0].save(&mut saved);
        self.nodes[0] = Sessioned::new(&SESSION_PLAN, Book::new(&self.plan));
        self.nodes[0].restore(&mut saved.as_slice()).unwrap();
        for channel in FeedChannel::BOTH {
            let mut late = Books::default();
            self.nodes[0].feed_snapshot(channel, &mut |bytes| {
                late.apply(&decode(channel, bytes).unwrap()).unwrap();
            });
            assert!(late.listed().eq(self.books[channel as usize].listed()));
        }
    }
}

fn run(seed: u64) -> BTreeSet<(u8, String)> {
    let mut random = Random::new(seed);
    let mut venue = Venue::new(&mut random);
    let mut flow = Flow::new(seed, &venue.plan);
    for client in 1..=SESSIONS {
        let uuid = SessionUuid([client as u8; 16]);
        let conn = ConnId(client);
        let negotiate = NegotiateSession { uuid, conn, ..zeroed() };
        venue.apply(Command::negotiate(SessionSlot::NONE, SeqNo(0), &negotiate), Nanos(1));
    }
    for nth in 0..RECORDS {
        let (command, time) = flow.next();
        venue.apply(command, time).iter().for_each(|report| flow.saw(report));
        if nth == 50 || random.one_in(700) {
            let ends = venue.nodes[0].feed().session;
            venue.apply(Command::feed(&FeedCommand { ends, day: 270_104, ..zeroed() }), time);
        }
        if random.one_in(300) {
            let symbol = random.pick(&[1, 3]);
            let name = Name::cut(&format!("{}{symbol}", random.pick(&["A", "B", "TOO-LONG-"])));
            let mut draft = Draft::default();
            draft.instrument(SymbolId(symbol), &InstrumentEntry { name, ..zeroed() });
            draft
                .commands(nth + 1, None, b"")
                .into_iter()
                .for_each(|it| drop(venue.apply(it, time)));
        }
        if random.one_in(200) {
            venue.restart();
        }
    }
    venue.met
}

#[test]
fn the_books_of_the_feed_equal_the_naive_books_after_every_record() {
    let seeds = std::env::var("GAVEL_FEED_SEEDS").map_or(SEEDS, |seeds| seeds.parse().unwrap());
    let met: BTreeSet<_> = (0..seeds).flat_map(run).collect();
    assert_eq!(met.len(), 2 * 12, "all kinds but a bust are met on both channels: {met:?}");
}
