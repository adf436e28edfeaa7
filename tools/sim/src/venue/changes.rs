//! A simulated operator of the market: lists and changes instruments, admits firms, revokes keys,
//! sets controls and busts trades, through whatever faults the profile has.
//!
//! It follows the committed log with a machine of its own, drafts each change against that, and
//! feeds the records to the primary as the admin API does. It also trades for the firms, in
//! sessions without a connection, because simulated clients have no keys.
//! Invariants: each applied change is in the audit trail once. No order is accepted for an unlisted
//! instrument or another firm's account, or from a revoked key or a stopped or killed firm.

use super::fault_schedule::Class;
use super::ledger::{self, Custodian};
use super::world::{MS, START_UTC_NS, World};
use super::{products, variety};
use crate::shared::check::{Verdict, Violation};
use crate::shared::flow::{Flow, SYMBOLS};
use gavel_book::Book;
use gavel_client::Application;
use gavel_contract::{Ledger, Machine, Outbox, Plan, VenueMachine};
use gavel_session::Sessioned;
use gavel_session::reference_data::{AuditCause, Draft};
use gavel_types::{
    Account, BalanceQuery, BandAction, Body, BustEntry, BustSide, CalendarId, Command, ConnId,
    DefineSymbol, ExecTrade, FeedCommand, FeedSession, FeedZone, FirmEntry, FirmId,
    InstrumentEntry, KeyEntry, KeyRole, KillScope, Listing, LogRecord, Name, Nanos,
    NegotiateSession, NewOrder, OperatorAction, Price, Qty, Random, Ranges, Report, ReportBody,
    Reprice, RiskLimits, SeqNo, SessionSlot, SessionUuid, SetBands, SettingsEntry, Side,
    StpInstruction, SymbolId, Table, TradingDay, TradingPhase, Transition, VenueStep, Width,
};
use std::collections::{BTreeSet, VecDeque};

/// The number of firms. Firm n has key n and account n; account 3 moves between the firms.
pub(super) const FIRMS: u32 = 2;
/// The length of a trading day (s).
const DAY_S: u32 = 20;
/// The longest time between two actions of the operator.
const ACT_NS: u64 = 500 * MS;
/// How many of the newest fills are remembered as candidates for a bust.
const FILLS_KEPT: usize = 40;

pub(super) struct Clerk {
    machine: Sessioned<Book>,
    fills: VecDeque<(ExecTrade, BustSide)>,
    /// Records that wait for room in the primary's ring.
    queue: VecDeque<Command>,
    acts_at: u64,
    requests: u64,
    /// The request ids of the changes that have taken effect in the committed log.
    applied: BTreeSet<u64>,
    flows: [Flow; FIRMS as usize],
    has_feed: bool,
    has_products: bool,
    custodian: Option<Custodian>,
    /// The time of the last record that was followed.
    now: Nanos,
    /// The kinds of steps of the log's last change.
    steps: Vec<VenueStep>,
    /// With a feed: the fills of an auction's trade, which is the next to be busted.
    crossed: Option<[(ExecTrade, BustSide); 2]>,
    random: Random,
}

/// Keeps the reports of one record, and the account of each fill.
#[derive(Default)]
struct Heard(Vec<(Report, Account)>);

impl Outbox for Heard {
    fn free(&self) -> usize {
        usize::MAX
    }

    fn push(&mut self, report: Report) {
        self.fill(report, Account(0));
    }

    fn fill(&mut self, report: Report, account: Account) {
        self.0.push((report, account));
    }
}

fn uuid(firm: u32) -> SessionUuid {
    SessionUuid([0xF0 + firm as u8; 16])
}

fn fail(what: String) -> Verdict {
    Err(Violation::new("register", what))
}

impl World {
    /// Lets the operator follow the log, and send the primary its next records.
    pub(super) fn clerk_turn(&mut self) -> Result<bool, Violation> {
        if !self.profile.has(Class::Operators) {
            return Ok(false);
        }
        let time = self.time();
        let primary = self.primary().map(|(at, _)| at);
        let has_products = self.profile.has(Class::Products);
        let custodian = self.profile.has(Class::Ledger).then(Custodian::default);
        let act_ns = if has_products || custodian.is_some() { ACT_NS / 5 } else { ACT_NS };
        let new = || Clerk::new(&self.setting.plan, has_products, custodian, self.random.split());
        let clerk = self.clerk.get_or_insert_with(new);
        for record in &self.history.committed[clerk.machine.applied().0 as usize..] {
            clerk.follow(record, &mut self.setting.checkers.borrow_mut().sights)?;
        }
        let Some(process) = primary.and_then(|at| self.members[at].process.as_mut()) else {
            return Ok(false);
        };
        let is_founded = clerk.machine.regime().has_limits() && clerk.machine.has_reference_data();
        if self.is_storm && is_founded && clerk.queue.is_empty() && time >= clerk.acts_at {
            clerk.acts_at = time + clerk.random.below(act_ns);
            clerk.act();
        }
        // Send one record per call, so that faults can fall into the middle of a change.
        let ring = &mut process.node.handles.control;
        let command = clerk.queue.pop_front_if(|_| ring.has_room(1));
        Ok(command.map(|command| ring.push(command)).is_some())
    }
}

impl Clerk {
    fn new(plan: &Plan, has_products: bool, custodian: Option<Custodian>, random: Random) -> Self {
        Self {
            machine: Sessioned::new(&plan.session, Book::new(&plan.book)),
            fills: VecDeque::new(),
            queue: VecDeque::new(),
            acts_at: 0,
            requests: 0,
            applied: BTreeSet::new(),
            flows: Default::default(),
            has_feed: plan.feed.is_some(),
            has_products,
            custodian,
            now: Nanos(0),
            steps: Vec::new(),
            crossed: None,
            random,
        }
    }

    pub(super) fn is_idle(&self) -> bool {
        self.queue.is_empty()
    }

    fn follow(&mut self, record: &LogRecord, sights: &mut crate::shared::check::Sights) -> Verdict {
        let mut heard = Heard::default();
        self.machine.apply_whole(record, &mut heard);
        self.now = record.stamp.time;
        match record.command.parse() {
            Ok(Body::Venue(it)) if it.step == VenueStep::Begin => self.steps.clear(),
            Ok(Body::Venue(it)) if self.has_products => self.steps.push(it.step),
            _ => {}
        }
        if let Some(receipt) =
            self.machine.reference_data().receipt().filter(|it| it.stamp == record.stamp)
        {
            let outcome =
                receipt.outcome.map_or_else(|why| format!("{why:?}"), |()| "applied".into());
            sights.see(&format!("change {}", outcome.split(['(', ' ']).next().unwrap_or_default()));
            for step in self.steps.iter().filter(|_| receipt.outcome.is_ok()) {
                sights.see(&format!("step {step:?}"));
            }
            if receipt.outcome.is_ok() && !self.applied.insert(receipt.request_id) {
                return fail(format!("change {} is applied twice", receipt.request_id));
            }
        }
        if let Some(custodian) = &mut self.custodian {
            custodian.follow(&self.machine, (record, &heard.0), sights)?;
        }
        for (report, account) in heard.0 {
            match report.parse() {
                Ok(ReportBody::Trade(fill)) => {
                    if fill.last_px < Price(0) {
                        sights.see("a trade below zero");
                    }
                    self.remember(fill, report.session, account);
                }
                Ok(ReportBody::New(_)) => self.judge_order(record)?,
                Ok(ReportBody::Bust(_)) => sights.see("a bust is told"),
                Ok(ReportBody::Instrument(_)) => sights.see("an instrument is told"),
                _ => {}
            }
        }
        Ok(())
    }

    fn remember(&mut self, fill: &ExecTrade, slot: SessionSlot, account: Account) {
        let session = &self.machine.sessions()[slot.0 as usize];
        let order_id = fill.order.order_id;
        let cl_ord_id = fill.order.cl_ord_id;
        let exec_id = fill.exec_id;
        let key_id = session.key_id;
        let firm = self.machine.machine().firm_of(account);
        self.fills.push_back((
            *fill,
            BustSide { session: session.uuid, key_id, order_id, cl_ord_id, exec_id, account, firm },
        ));
        if self.has_feed && self.fills.len().is_multiple_of(2) {
            let is_auction =
                |pair: &[(ExecTrade, _); 2]| pair.iter().all(|it| it.0.order.detail == b'N');
            self.crossed = self.pair(self.fills.len() - 2).filter(is_auction).or(self.crossed);
        }
        if self.fills.len() > FILLS_KEPT + 1 {
            self.fills.drain(..2);
        }
    }

    /// Checks that the reference data allows an order that was accepted. This does not repeat the
    /// machine's own check, which does not read the reference data's entries.
    fn judge_order(&self, record: &LogRecord) -> Verdict {
        let Ok(Body::NewOrder(order)) = record.command.parse() else { return Ok(()) };
        let reference_data = self.machine.reference_data();
        let index = record.stamp.index;
        if reference_data.listing(order.symbol) != Listing::Listed {
            return fail(format!(
                "record {index} is accepted for an instrument that is not listed"
            ));
        }
        let Some(key) =
            reference_data.key(self.machine.sessions()[record.command.session.0 as usize].key_id)
        else {
            return Ok(());
        };
        let is_own = order.account == Account(0)
            || reference_data.accounts(key.firm).any(|it| it == order.account);
        let (controls, _) = self.machine.machine().firm_controls(key.firm);
        match is_own && !key.is_revoked && !controls.is_killed && !controls.is_stopped {
            true => Ok(()),
            false => fail(format!("record {index} is accepted from {key:?} under {controls:?}")),
        }
    }

    /// The final check: the audit trail has each applied change once, and no other.
    pub(super) fn judge(&self) -> Verdict {
        let noted = self.machine.reference_data().audit(0).filter_map(|entry| match entry.cause {
            AuditCause::Change(note) => String::from_utf8(note).ok()?.trim().parse::<u64>().ok(),
            AuditCause::Request { .. } | AuditCause::Refused { .. } => None,
        });
        let mut noted: Vec<u64> = noted.collect();
        noted.sort_unstable();
        match noted.iter().eq(&self.applied) {
            true => Ok(()),
            false => fail(format!("the audit trail has {noted:?}, the log {:?}", self.applied)),
        }
    }

    fn act(&mut self) {
        let mut draft = Draft::default();
        let ends = self.machine.feed().session;
        if self.machine.reference_data().settings().is_none() {
            found(&mut draft);
            if self.has_feed {
                let first =
                    self.machine.machine().symbol_state(SymbolId(1)).expect("it is planned");
                draft.define(&variety::itch_symbol(first.definition), false);
                let symbol = variety::ITCH_SYMBOL;
                draft.instrument(symbol, &instrument(symbol, Listing::Listed)).align(symbol, false);
            }
        } else if self.has_feed && (ends == FeedSession::NONE || self.random.one_in(80)) {
            // The zone's midnight comes within the first seconds of the run.
            let offset_s =
                -((START_UTC_NS / 1_000_000_000 % 86_400 + self.random.between(1, 4)) as i32);
            let zone = FeedZone { changes_at: Nanos(u64::MAX), offset_s, next_offset_s: offset_s };
            let next = FeedCommand::new(ends, (231_114, Nanos(START_UTC_NS)), zone);
            return self.queue.push_back(Command::feed(&next));
        } else if let Some(custodian) = self.custodian.as_mut().filter(|_| self.random.one_in(3)) {
            let book = self.machine.machine();
            let random = &mut self.random;
            if book.status().assets > 0 && !random.one_in(8) {
                return self.queue.extend((0..8).map(|_| custodian.transfer(book, random)));
            }
            ledger::steer(book, &mut draft, random);
        } else if self.has_products && self.random.one_in(4) {
            products::steer(&self.machine, self.now, &mut draft, &mut self.random);
        } else if self.has_feed && variety::steer(&self.machine, &mut draft, &mut self.random) {
            if self.random.one_in(2) {
                self.bust(&mut draft);
            }
        } else if self.random.one_in(2) || self.has_feed && self.random.one_in(2) {
            return self.trade();
        } else {
            (0..self.random.between(1, 3)).for_each(|_| self.step(&mut draft));
        }
        // Sometimes name an old revision, as if another operator had made a change first.
        let revision =
            self.machine.reference_data().revision().saturating_sub(self.random.one_in(10).into());
        self.requests += 1;
        let note = format!("{:100}", self.requests);
        self.queue.extend(draft.commands(
            self.requests,
            (!self.random.one_in(4)).then_some(revision),
            note.as_bytes(),
        ));
    }

    /// Sends orders in a firm's session, for its own accounts and for others.
    fn trade(&mut self) {
        let firm = self.random.between(1, FIRMS.into()) as u32;
        let Some(slot) = self.machine.slot(&uuid(firm)) else {
            let uuid = uuid(firm);
            let conn = ConnId::NONE;
            let role = KeyRole::Trade;
            let asked = NegotiateSession {
                uuid,
                conn,
                timestamp: Nanos(0),
                key_id: firm.into(),
                role,
                reserved: [0; 7],
            };
            return self.queue.push_back(Command::negotiate(SessionSlot::NONE, SeqNo(0), &asked));
        };
        let next = self.machine.sessions()[slot.0 as usize].expected_seq.0;
        if self.custodian.is_some() && self.random.one_in(6) {
            let asked = BalanceQuery { subscribes: self.random.pick(&[1, 1, 2]), ..<_>::default() };
            return self.queue.push_back(Command::balances(slot, SeqNo(next), &asked));
        }
        for seq in next..next + self.random.between(1, 8) {
            let message = match self.flows[firm as usize - 1].message(&mut self.random) {
                Application::NewOrder(order) => Application::NewOrder(NewOrder {
                    account: Account(self.random.below(4) as u32),
                    ..order
                }),
                other => other,
            };
            let message =
                if self.has_products { products::vary(message, &mut self.random) } else { message };
            let message =
                if self.has_feed { variety::vary(message, &mut self.random) } else { message };
            self.queue.push_back(message.command(slot, SeqNo(seq)));
        }
    }

    fn step(&mut self, draft: &mut Draft) {
        use OperatorAction::{MassCancel, Release, SetLimits, Start};
        let symbol = SymbolId(self.random.between(1, SYMBOLS.into()) as u32);
        let firm = FirmId(self.random.between(1, FIRMS.into()) as u32);
        let any = self.random.pick(OperatorAction::ALL);
        let action = self.random.pick(&[any, Release, Start, SetLimits]);
        let old = self.machine.machine().symbol_state(symbol).expect("it is planned").definition;
        let limits = RiskLimits {
            position_max: Qty(self.random.below(400)),
            orders_max: self.random.below(60) as u32,
            ..RiskLimits::default()
        };
        match self.random.below(14) {
            0 | 1 => _ = draft.firm_control(firm, action, limits),
            2 => _ = draft.control((KillScope::Account, firm.0), action, limits),
            3 => {
                let other = FIRMS + 1 - firm.0;
                draft
                    .accounts(firm, &[Account(firm.0), Account(3)])
                    .accounts(FirmId(other), &[Account(other)]);
                draft.firm(firm, &firm_entry(firm, self.random.pick(StpInstruction::ALL)));
            }
            4 => _ = draft.key(firm.0.into(), &key_entry(firm, self.random.one_in(3)), ""),
            5 => {
                let tick = Price(self.random.pick(&[5, 10]));
                let symbol = self.random.pick(&[symbol, SymbolId(SYMBOLS + 1)]);
                draft
                    .define(&DefineSymbol { tick, symbol, ..old }, self.random.one_in(2))
                    .align(symbol, false);
            }
            6 => self.bands(draft, symbol),
            7 => {
                let (listing, phase) = if self.random.one_in(2) {
                    (Listing::Suspended, TradingPhase::Halt)
                } else {
                    draft.control((KillScope::Symbol, symbol.0), MassCancel, limits);
                    (Listing::Delisted, TradingPhase::Closed)
                };
                draft.instrument(symbol, &instrument(symbol, listing)).phase(symbol, phase, None);
            }
            8..=10 => self.bust(draft),
            _ => {
                _ = draft
                    .instrument(symbol, &instrument(symbol, Listing::Listed))
                    .align(symbol, true)
            }
        }
    }

    fn bands(&mut self, draft: &mut Draft, symbol: SymbolId) {
        let high = Price(self.random.pick(&[10_140, 20_000, 20_000]));
        let low = Price(0);
        let dynamic = Price(0);
        let action = BandAction::Halt;
        let reserved = [0; 3];
        let bands = SetBands { request_id: 0, low, high, dynamic, symbol, action, reserved };
        let dynamic_millionths = if symbol.0.is_multiple_of(2) { 0 } else { 2_000 };
        let ranges =
            Ranges { dynamic_millionths, call_s: 1, interrupts: true, ..Ranges::default() };
        draft.ranges(&bands, &Ranges { extension: Width(60), ..ranges });
    }

    fn pair(&self, at: usize) -> Option<[(ExecTrade, BustSide); 2]> {
        Some([*self.fills.get(at)?, *self.fills.get(at + 1)?])
    }

    fn bust(&mut self, draft: &mut Draft) {
        let at = 2 * self.random.index((self.fills.len() / 2).max(1));
        let Some([(fill, first), (_, second)]) = self.crossed.take().or(self.pair(at)) else {
            return;
        };
        let sides = if fill.order.side == Side::Buy { [first, second] } else { [second, first] };
        let price = fill.last_px;
        let qty = fill.last_qty;
        let symbol = fill.order.symbol;
        let entry = BustEntry {
            multiplier: 0,
            currency: Name::default(),
            time: Nanos(0),
            price,
            qty,
            symbol,
            day: TradingDay(0),
            qty_scale: self
                .machine
                .machine()
                .symbol_state(symbol)
                .map_or(0, |it| it.definition.qty_scale),
            reserved: 0,
        };
        // Remove the busts of trades that are too old to be chosen again, as production removes the
        // busts of earlier days.
        let oldest = self.fills[0].0.trd_match_id.0;
        for stale in self
            .machine
            .reference_data()
            .ids(Table::Bust)
            .filter(|id| *id + (FILLS_KEPT as u64) < oldest)
        {
            draft.remove(Table::Bust, stale);
        }
        let funds = self.custodian.as_ref().and_then(|it| it.funds(fill.trd_match_id));
        draft.bust(fill.trd_match_id, &entry, &sides, funds.as_ref());
        if self.has_products {
            draft.reprice(&Reprice::new(symbol, price, Price::NULL));
        }
    }
}

/// Drafts the reference data's first contents: instruments' names, two firms and two calendars. The
/// first calendar has auctions and a break; the second's days follow each other without a pause.
fn found(draft: &mut Draft) {
    use TradingPhase::{Closed, ClosingAuction, Continuous, OpeningAuction, PreOpen};
    let with_auctions = [
        (0, OpeningAuction),
        (1, Continuous),
        (9, PreOpen),
        (10, Continuous),
        (18, ClosingAuction),
        (19, Closed),
    ];
    for (id, day) in [(1, &with_auctions[..]), (2, &[(0, Continuous), (DAY_S, Closed)][..])] {
        let first_s = (START_UTC_NS / (1_000 * MS)) as u32;
        let transition = |nth: u16, (at, phase): (u32, TradingPhase)| Transition {
            at_s: first_s + DAY_S * u32::from(nth) + at,
            day: TradingDay(nth),
            phase,
            begins_day: at == 0,
        };
        let transitions: Vec<Transition> =
            (0..8).flat_map(|nth| day.iter().map(move |it| transition(nth, *it))).collect();
        draft.schedule(CalendarId(id), &transitions);
    }
    for symbol in (1..=SYMBOLS).map(SymbolId) {
        draft.instrument(symbol, &instrument(symbol, Listing::Listed)).align(symbol, false);
    }
    for firm in (1..=FIRMS).map(FirmId) {
        draft
            .firm(firm, &firm_entry(firm, StpInstruction::Default))
            .accounts(firm, &[Account(firm.0)]);
        draft.key(firm.0.into(), &key_entry(firm, false), "");
    }
    draft.settings(&SettingsEntry::default());
}

pub(super) fn instrument(symbol: SymbolId, listing: Listing) -> InstrumentEntry {
    let calendar = CalendarId(symbol.0 % 3);
    let name = Name::cut(&format!("SYM{symbol}"));
    InstrumentEntry { calendar, listing, reserved: [0; 3], name }
}

fn firm_entry(firm: FirmId, stp: StpInstruction) -> FirmEntry {
    let default_account = Account(firm.0);
    let name = Name::cut(&format!("firm {firm}"));
    FirmEntry { default_account, stp, has_left: false, reserved: [0; 2], name }
}

fn key_entry(firm: FirmId, is_revoked: bool) -> KeyEntry {
    KeyEntry {
        public_key: [firm.0 as u8; 32],
        firm,
        role: KeyRole::Trade,
        is_revoked,
        is_gateway: false,
        is_final: false,
        is_custodian: false,
        needs_tls: false,
        reserved: [0; 2],
    }
}
