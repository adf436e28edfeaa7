//! A session between a scripted firm and the real machine, in virtual time.
//!
//! Messages are written with `|` for SOH. Where GAVEL_DATA has QuickFIX's dictionaries, every
//! message that a test receives is checked against them.

mod codec;
mod delivery_tracking;
mod dictionary_validator;
mod exports;
mod firm_queries;
mod ledger;
mod market_data;
mod non_order_messages;
mod order_identity;
mod order_names;
mod orders;
mod products;
mod quickfix_acceptance;
mod quotes;
mod recovery;
mod rollbacks;
mod stale_orders;
mod test_node;
mod warm_takeover;

use crate::codec::time_text;
use crate::drop_copy::Stored;
use crate::market_data::Market;
use crate::{
    Close, Config, Instruments, LastTrade, Logon, NodePrices, Now, PriceQuery, QuoteRequest,
    Recall, Report, Request, SECOND_NS, Session, Version,
};
use gavel_contract::BookPlan;
use gavel_types::{Nanos, ReportNo};
use std::collections::VecDeque;
use std::path::PathBuf;
use test_node::Node;

/// 2026-06-21 12:00:00 UTC.
const START_NS: u64 = 1_782_043_200 * SECOND_NS;

/// QuickFIX's test data, which is not part of this repository.
fn quickfix_folder() -> Option<PathBuf> {
    let folder = PathBuf::from(std::env::var_os("GAVEL_DATA")?).join("data/quickfix");
    folder.is_dir().then_some(folder)
}

/// Adds BodyLength and CheckSum to the fields from MsgType on.
fn frame(version: Version, fields: &str) -> Vec<u8> {
    let head = format!("8={}|9={}|{fields}", version.begin_string(), fields.len());
    let head = head.replace('|', "\x01");
    format!("{head}10={:03}\x01", head.bytes().map(u32::from).sum::<u32>() % 256).into_bytes()
}

/// A message that the firm has received.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Received(String);

impl Received {
    /// Splits bytes into messages, and checks their BodyLength and CheckSum.
    fn all(version: Version, bytes: &[u8]) -> Vec<Self> {
        let mut text = &String::from_utf8(bytes.to_vec()).unwrap().replace('\x01', "|")[..];
        let mut messages = Vec::new();
        while let Some(sum) = text.find("|10=") {
            let whole = &text[..sum + 8];
            let fields = &text[text.find("|35=").unwrap() + 1..=sum];
            assert_eq!(whole.replace('|', "\x01").as_bytes(), frame(version, fields), "{whole}");
            messages.push(Self(whole.to_owned()));
            text = &text[sum + 8..];
        }
        assert_eq!(text, "");
        messages
    }

    fn fields(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.split_terminator('|').map(|field| field.split_once('=').unwrap())
    }

    fn get(&self, tag: &str) -> Option<&str> {
        self.fields().find(|field| field.0 == tag).map(|field| field.1)
    }

    /// Asserts that the message has these fields. `tag=` says that it lacks the tag.
    #[track_caller]
    fn has(&self, fields: &str) -> &Self {
        for (tag, value) in fields.split('|').map(|field| field.split_once('=').unwrap()) {
            assert_eq!(self.get(tag).unwrap_or(""), value, "tag {tag} of {}", self.0);
        }
        self
    }
}

/// A firm, its gateway and the node.
struct Rig {
    node: Node,
    config: Config,
    session: Session,
    market: Market,
    /// What the node names as an instrument's last trade; `None` while it does not answer.
    last_trade: Option<LastTrade>,
    /// The number of the next report that the gateway gets, while it is connected to the node.
    link: Option<u64>,
    /// How many reports gateways were given.
    delivered: u64,
    /// The node takes only this many more requests.
    requests_left: usize,
    /// Whether the firm reads from its connection. If not, the gateway can send nothing.
    is_reading: bool,
    /// Whether the messages that the firm receives are checked against QuickFIX's dictionaries.
    is_checked: bool,
    unread: Vec<u8>,
    received: VecDeque<Received>,
    closed: Option<Close>,
    /// The firm's next MsgSeqNum.
    number: u64,
}

impl Rig {
    fn new(config: Config) -> Self {
        Self {
            node: Node::new(Nanos(START_NS), 1, BookPlan::for_orders(8_192)),
            session: Session::new(config.clone()),
            config,
            market: Market::default(),
            last_trade: Some(LastTrade::Absent),
            link: None,
            delivered: 0,
            requests_left: usize::MAX,
            is_reading: true,
            is_checked: true,
            unread: Vec::new(),
            received: VecDeque::new(),
            closed: None,
            number: 1,
        }
    }

    fn logged_on(version: Version) -> Self {
        Self::logged_on_with(Config::new(version, "FIRM", "GAVEL"))
    }

    /// A logged-on rig without the check against the dictionaries, for tests that send invalid
    /// values, which the answers repeat.
    fn unchecked(version: Version) -> Self {
        let mut rig =
            Self { is_checked: false, ..Self::new(Config::new(version, "FIRM", "GAVEL")) };
        rig.logon("");
        rig
    }

    fn logged_on_with(config: Config) -> Self {
        let mut rig = Self::new(config);
        rig.logon("").expect("35=A|34=1|49=GAVEL|108=30");
        rig
    }

    /// The number of orders that the session has entered.
    fn entered(&self) -> usize {
        self.node.reports[0].iter().filter(|(_, report)| matches!(report, Report::New(_))).count()
    }

    fn now(&self) -> Now {
        Now { mono: Nanos(self.node.time.0 - START_NS), utc: self.node.time }
    }

    /// A message of the firm with this number. `fields` begin with the value of MsgType.
    fn message(&self, number: u64, fields: &str) -> Vec<u8> {
        let (kind, rest) = fields.split_once('|').unwrap_or((fields, ""));
        let time = time_text(self.node.time);
        let rest = rest.replace("NOW", &time) + if rest.is_empty() { "" } else { "|" };
        let Config { version, sender, target, .. } = &self.config;
        frame(*version, &format!("35={kind}|34={number}|49={sender}|52={time}|56={target}|{rest}"))
    }

    /// Connects and sends a Logon, with these further fields, each after a `|`.
    fn logon(&mut self, more: &str) -> &mut Self {
        let application = if self.config.version == Version::Fixt11 { "|1137=9" } else { "" };
        let bytes = self.message(self.number, &format!("A|98=0|108=30{application}{more}"));
        self.number += 1;
        self.connect(Logon::read(&bytes, self.now()).unwrap().unwrap());
        self
    }

    fn connect(&mut self, logon: Logon) {
        self.closed = None;
        self.session.connect(self.now(), logon, self.node.index);
        self.run();
    }

    fn send(&mut self, fields: &str) -> &mut Self {
        self.number += 1;
        self.send_as(self.number - 1, fields)
    }

    fn send_as(&mut self, number: u64, fields: &str) -> &mut Self {
        self.write(&self.message(number, fields))
    }

    /// Sends an order, a cancel or a replace, and adds the required fields that do not matter to
    /// the tests.
    fn order(&mut self, fields: &str) -> &mut Self {
        let handling = if fields.starts_with('F') { "" } else { "|21=1" };
        self.send(&format!("{fields}{handling}|60=NOW"))
    }

    fn write(&mut self, bytes: &[u8]) -> &mut Self {
        self.unread.extend_from_slice(bytes);
        self.run();
        self
    }

    #[track_caller]
    fn expect(&mut self, fields: &str) -> Received {
        self.run();
        let message = self.received.pop_front().unwrap_or_else(|| panic!("no {fields}"));
        message.has(fields);
        message
    }

    #[track_caller]
    fn expect_nothing(&mut self) {
        self.run();
        assert_eq!(self.received, []);
    }

    /// Breaks the firm's connection, and discards the unread messages of both directions.
    fn cut(&mut self) {
        self.session.disconnect(self.now());
        self.unread.clear();
        self.run();
        self.received.clear();
    }

    /// Replaces the gateway with one that has no state, as after a crash.
    fn kill_gateway(&mut self) {
        self.session = Session::new(self.config.clone());
        self.link = None;
        self.requests_left = usize::MAX;
        self.unread.clear();
        self.received.clear();
    }

    /// Waits for the gateway's TestRequest, and answers it. The firm drops what it has received.
    fn prove(&mut self) -> &mut Self {
        self.pass(15_200);
        let id =
            self.received.iter().rev().find(|it| it.get("35") == Some("1")).unwrap().get("112");
        self.send(&format!("0|112={}", id.unwrap())).received.clear();
        self
    }

    fn pass(&mut self, ms: u64) {
        for _ in 0..ms / 100 {
            self.node.time.0 += 100_000_000;
            self.session.on_timer(self.now());
            self.run();
        }
    }

    /// Does what a gateway's process does, until nothing more happens.
    fn run(&mut self) {
        while self.turn() {}
    }

    fn turn(&mut self) -> bool {
        let now = self.now();
        let session = &mut self.session;
        let node = &mut self.node;
        let before = (self.link, node.index, self.unread.len(), self.received.len(), self.closed);
        if session.wants_link() != self.link.is_some() {
            self.link = session.wants_link().then(|| node.reports[0].len() as u64 + 1);
            match self.link {
                Some(next) => session.on_established(now, ReportNo(next)),
                None => session.on_link_lost(now),
            }
        }
        let replay = session.take_replay();
        if let Some(next) = &mut self.link {
            *next = replay.map_or(*next, |from| from.0);
            if *next < node.oldest[0] {
                session.on_history_lost(now, ReportNo(node.oldest[0]));
                *next = node.oldest[0];
            }
            while let Some((stamp, report)) = node.reports[0].get(*next as usize - 1) {
                session.on_report(now, ReportNo(*next), *stamp, report, &node.instruments);
                *next += 1;
                self.delivered += 1;
            }
        }
        session.withdraw_stale_orders(now, &self.unread, &node.instruments);
        self.unread.drain(..session.on_bytes(now, &self.unread, &node.instruments));
        let mut out = Vec::new();
        session.transmit(now, &mut out, if self.is_reading { usize::MAX } else { 0 });
        let has_prices = session.on_market(now, &self.market, &node.instruments);
        let asked = self.last_trade.and_then(|last| Some((session.take_price_query(now)?, last)));
        if let Some((query, last)) = &asked {
            session.on_prices(now, &node.prices(query, *last), &node.instruments);
        }
        let recall = session.wanted_recall().map(|recall| node.recall(0, recall));
        recall.iter().for_each(|recall| session.on_recalled(recall));
        while self.requests_left > 0
            && let Some(request) = session.next_request()
        {
            self.requests_left -= 1;
            node.submit(0, &request);
        }
        for message in Received::all(self.config.version, &out) {
            if self.is_checked {
                dictionary_validator::check(self.config.version, &message);
            }
            self.received.push_back(message);
        }
        if let Some(close) = session.closed() {
            self.closed = Some(close);
            self.unread.clear();
            session.disconnect(now);
        }
        replay.is_some()
            || recall.is_some()
            || has_prices
            || asked.is_some()
            || before
                != (self.link, node.index, self.unread.len(), self.received.len(), self.closed)
    }
}
