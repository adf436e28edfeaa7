//! What each party must be told, according to the committed log and the reference book.
//!
//! Inputs -> outputs: the archive's records -> each party's statements, the feed's messages, and
//! the positions.
//! Invariants: the nodes' stores of reports and trades, and the code of exports and gateways, are
//! not used here. The session layer is that of production. So is all that makes the feed.

use super::custody::Custody;
use super::ids::Ids;
use super::intents::{Intent, Intents};
use super::made::{Made, receive_time};
use super::money::{Accounts, fee_fields, fee_words};
use super::moved::Moved;
use super::restarted;
use super::site::{CUSTODIAN, FIRMS, process_party, session_of};
use super::statement::{Statement, product_words, received_words, settlement_words};
use anyhow::{Result, ensure};
use gavel_book::Book;
use gavel_book::reference_book::ReferenceBook;
use gavel_client::feed::SessionName;
use gavel_contract::{Machine, OrderMachine, Plan, VenueMachine};
use gavel_history::archive::StoredArchive;
use gavel_history::{Moment, Span};
use gavel_session::{FeedCheck, Sessioned};
use gavel_types::{
    Account, Body, CancelReason, ClOrdId, ExecTrade, FeedChannel, FirmId, Index, LogRecord,
    MassQuoteAck, Nanos, OpenOrder, OrderId, OrderState, Product, Qty, Report, ReportBody,
    SessionSlot, Settlement, Side, SymbolId, TrdMatchId,
};
use gavel_venue::Amount;
use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, HashMap};
use std::path::Path;

/// The party whose statements are the rows of the export of trades.
pub(super) const CLEARING: &str = "clearing";
/// The decimals in which positions are summed: more than any instrument of the drill has.
const SUM_SCALE: u8 = 9;

/// The size and the number of orders of each price level, by side and price, all as FIX fields.
pub(super) type Levels = BTreeMap<String, String>;

/// An account, an instrument, a currency, and the number of the instrument's earlier splits.
type Position = (Account, SymbolId, String, usize);

pub(super) struct Truth {
    machine: Sessioned<ReferenceBook>,
    /// The source of the feed's messages, because the reference book makes no market data.
    publisher: Sessioned<Book>,
    /// The statements for each party, by its name.
    statements: BTreeMap<String, Vec<Statement>>,
    /// The messages of each feed session. A message's number is its index plus 1.
    pub(super) feed: HashMap<SessionName, Vec<Vec<u8>>>,
    feed_check: FeedCheck,
    /// The first state, cross, volume or time that the log's feed tells wrongly.
    pub(super) feed_untruth: Option<String>,
    /// The sessions of the ITCH channel, oldest first.
    pub(super) itch_sessions: Vec<SessionName>,
    /// The currency that each trade was made in.
    currencies: HashMap<TrdMatchId, String>,
    /// The quantity scale that each order was accepted under, or has arrived with.
    scales: HashMap<OrderId, u8>,
    /// The quantities bought and sold, with [`SUM_SCALE`] decimals.
    positions: BTreeMap<Position, [i128; 2]>,
    /// The ids of this history, and of the lost ones.
    pub(super) ids: Ids,
    pub(super) moved: Moved,
    pub(super) money: Accounts,
    /// Each instrument's trades outside auctions, as the fields of FIX market data.
    pub(super) prints: HashMap<SymbolId, Vec<String>>,
    /// The record of the last order that was accepted.
    pub(super) last_order: Index,
    /// The mass quotes that were applied, and the trips of protections.
    pub(super) mass_quotes: usize,
    pub(super) trips: usize,
    intents: Intents,
    /// Describes the first order that was accepted with another quantity than its firm meant.
    pub(super) unmeant: Option<String>,
}

/// One side of a trade.
type Fill<'a> = (&'a ExecTrade, Account, SessionSlot, Option<Settlement>);

impl Truth {
    pub(super) fn new(plan: &Plan, intents: Intents) -> Self {
        let machine = Sessioned::new(&plan.session, ReferenceBook::new(&plan.book));
        let publisher = Sessioned::new(&plan.session, Book::new(&plan.book));
        let (statements, feed, itch_sessions, scales, positions, ids, moved) = Default::default();
        let last_order = Index(0);
        Self {
            machine,
            publisher,
            statements,
            feed,
            feed_check: FeedCheck::default(),
            feed_untruth: None,
            itch_sessions,
            scales,
            positions,
            ids,
            moved,
            last_order,
            mass_quotes: 0,
            trips: 0,
            intents,
            unmeant: None,
            money: Accounts::default(),
            prints: HashMap::new(),
            currencies: HashMap::new(),
        }
    }

    /// Forgets all but the ids, so that the archive of another history can be read.
    pub(super) fn start_over(&mut self, plan: &Plan) {
        *self =
            Self { ids: std::mem::take(&mut self.ids), ..Self::new(plan, self.intents.clone()) };
    }

    /// The first record after the last rollback that the log notes; 0 if it notes none.
    pub(super) fn history_began(&self) -> Index {
        self.machine.rollbacks().last().map_or(Index(0), |it| it.first_index)
    }

    /// Applies the records that the archive has gained, and returns the index of the last.
    pub(super) fn read(&mut self, archive: &Path) -> Result<Index> {
        self.compare_balances();
        if StoredArchive::is_in(archive) {
            let span = Span { after: Moment::Index(self.machine.applied()), until: Moment::END };
            let mut is_whole = true;
            StoredArchive::open(archive)?.read(span, |record| match record {
                Ok(record) if is_whole => self.apply(record),
                _ => is_whole = false,
            })?;
            ensure!(is_whole, "the archive has a gap after record {}", self.machine.applied());
        }
        Ok(self.machine.applied())
    }

    fn compare_balances(&mut self) {
        self.money.compare(self.machine.applied(), self.machine.machine().ledger());
    }

    /// Describes where the listed balances and the custodian's books differ from the log.
    pub(super) fn wrong_money(&self, custody: &Custody) -> Vec<String> {
        let supply = self.machine.machine().ledger().and_then(|it| custody.wrong_supply(it));
        let answer = custody.wrong_answer(&self.money);
        self.money.wrong.iter().cloned().chain(answer).chain(supply).collect()
    }

    /// The number of orders that were accepted.
    pub(super) fn orders(&self) -> usize {
        self.scales.len() - self.moved.returned
    }

    pub(super) fn trades(&self) -> usize {
        self.of(CLEARING).iter().filter(|it| it.subject.ends_with("traded")).count()
    }

    pub(super) fn of(&self, party: &str) -> &[Statement] {
        self.statements.get(party).map_or(&[], Vec::as_slice)
    }

    /// The name of a channel's current session.
    pub(super) fn feed_session(&self, channel: FeedChannel) -> SessionName {
        self.publisher.feed().session.name(channel)
    }

    /// The positions, sorted by their subjects.
    pub(super) fn positions(&self) -> Vec<Statement> {
        let mut by_subject = BTreeMap::<String, [i128; 2]>::new();
        for ((account, symbol, currency, splits), [bought, sold]) in &self.positions {
            let since = self.split_since(*symbol, *splits);
            let subject = format!("position {account} {symbol} {currency} {since}");
            let sums = by_subject.entry(subject).or_default();
            sums[0] += bought;
            sums[1] += sold;
        }
        let held = by_subject.into_iter().filter(|(_, sums)| *sums != [0; 2]);
        let statements = held.map(|(subject, sums)| Statement {
            subject,
            content: sums.map(|sum| Amount::new(sum, SUM_SCALE).to_string()).join(" "),
        });
        statements.collect()
    }

    /// The number of an instrument's splits before a trade.
    fn splits_before(&self, symbol: SymbolId, trade: TrdMatchId) -> usize {
        self.machine.reference_data().splits(symbol).filter(|it| it.after_trade < trade).count()
    }

    /// The ratio of all but the first `earlier` splits of an instrument, as the exports write it.
    fn split_since(&self, symbol: SymbolId, earlier: usize) -> String {
        let mut ratio = [1_u64; 2];
        for split in self.machine.reference_data().splits(symbol).skip(earlier) {
            let [new, old] = [ratio[0] * u64::from(split.new), ratio[1] * u64::from(split.old)];
            let divisor = (1..=new.min(old)).rfind(|it| new % it == 0 && old % it == 0);
            ratio = [new, old].map(|it| it / divisor.unwrap_or(1));
        }
        if ratio == [1; 2] { String::new() } else { format!("{}-for-{}", ratio[0], ratio[1]) }
    }

    /// The reference book's best `depth` levels of each side; all of them if that is 0.
    pub(super) fn levels(&self, symbol: SymbolId, depth: usize) -> Levels {
        let book = self.machine.machine();
        let mut levels = Levels::new();
        let scale = book.symbol_state(symbol).map_or(0, |it| it.definition.qty_scale);
        for (entry_type, side) in [Side::Buy, Side::Sell].into_iter().enumerate() {
            // A flag marks an all-or-none order, which is not published.
            let shown = book.displayed(symbol).filter(|it| it.side == side.code() && it.flags == 0);
            let orders: Vec<_> = shown.collect();
            let all = orders.chunk_by(|one, other| one.price == other.price);
            for level in all.take(if depth == 0 { usize::MAX } else { depth }) {
                let size = Amount::new(level.iter().map(|it| it.qty.0).sum::<u64>(), scale);
                let key = format!("269={entry_type}|270={}", level[0].price.decimal());
                levels.insert(key, format!("271={size}|346={}", level.len()));
            }
        }
        levels
    }

    fn apply(&mut self, record: &LogRecord) {
        let mut made = Made::default();
        let mut published = Made::default();
        let mut first_fill = None;
        self.publisher.apply_whole(record, &mut published);
        self.machine.apply_whole(record, &mut made);
        let reports = made.reports.iter().map(|(report, _)| report);
        if let Err(why) = self.feed_check.follow(&self.publisher, reports, &published.messages) {
            self.feed_untruth
                .get_or_insert(format!("the feed at record {}: {why}", record.stamp.index));
        }
        for message in published.messages.iter().filter(|it| it.len > 0) {
            let name = message.session.name(message.channel);
            let session = self.feed.entry(name).or_default();
            if session.is_empty() && message.channel == FeedChannel::Itch {
                self.itch_sessions.push(name);
            }
            session.push(message.bytes().to_vec());
        }
        let mut parts = Vec::new();
        for (report, account) in made.reports.iter().filter(|(it, _)| it.is_sequenced()) {
            let body = report.parse().expect("the machine makes only reports that can be read");
            self.ids.note(record.stamp, body);
            self.follow_order(record, report, body);
            self.money.note_report(body);
            match body {
                ReportBody::New(it) => {
                    self.last_order = record.stamp.index;
                    self.check_meant(report.session, it.order);
                }
                ReportBody::Trade(fill) => {
                    let fill = (fill, *account, report.session, made.settlement(report));
                    match first_fill.take() {
                        None => first_fill = Some(fill),
                        Some(first) => self.trade([first, fill], record.stamp.time),
                    }
                }
                ReportBody::MassQuoteAck(_) if report.part == 0 => self.mass_quotes += 1,
                ReportBody::Protection(it) if it.request_id == 0 => self.trips += 1,
                ReportBody::OpenOrder(_) => {
                    parts.push(*report);
                    if let Some(order) = OpenOrder::from_parts(&parts) {
                        self.owe(self.party(report.session), restarted::listed(&order));
                        parts.clear();
                    }
                }
                ReportBody::Bust(bust) => {
                    let order = bust.order_id;
                    let qty = bust.last_qty;
                    let currency = self.currencies[&bust.trd_match_id].clone();
                    let splits = self.splits_before(bust.symbol, bust.trd_match_id);
                    let position = (bust.account, bust.symbol, currency, splits);
                    self.count(position, bust.side, order, -i128::from(qty.0));
                    if bust.side == Side::Buy {
                        let price = bust.last_px.decimal();
                        let qty = self.units(order, qty);
                        let subject = format!("trade {} busted", bust.trd_match_id);
                        let content = format!("{price} {qty} {order}");
                        self.owe(CLEARING.into(), Statement { subject, content });
                    }
                }
                _ => {}
            }
            self.deliver(record, report, body, &made);
        }
        self.follow_command(record);
        self.compare_balances();
    }

    fn follow_command(&mut self, record: &LogRecord) {
        match record.command.parse() {
            Ok(Body::Transfer(asked)) => {
                let last = self.machine.last_transfer().filter(|it| it.0 == record.stamp);
                last.into_iter().for_each(|it| self.money.note_transfer(asked, it.1));
            }
            Ok(Body::Move(step)) => {
                let (state, _) = self.machine.move_state(step.symbol);
                self.moved.note_step(step.symbol, state, record.stamp.time);
            }
            Ok(request) => self.moved.note_request(record.command.session, &request),
            Err(_) => {}
        }
    }

    /// Notes the state of a report's order, and its scale if the OrderID is new.
    fn follow_order(&mut self, record: &LogRecord, report: &Report, body: ReportBody<'_>) {
        let order = match body {
            ReportBody::New(it) => it.order,
            ReportBody::Trade(it) => it.order,
            ReportBody::Canceled(it) => it.order,
            ReportBody::Replaced(it) => it.order,
            ReportBody::Triggered(it) => it.order,
            ReportBody::Restated(it) => it.order,
            _ => return,
        };
        if let Entry::Vacant(scale) = self.scales.entry(order.order_id) {
            let state = self.machine.machine().symbol_state(order.symbol);
            scale.insert(state.map_or(0, |it| it.definition.qty_scale));
            // A quote enters without a report, so its first one may be a restatement too.
            let is_move = matches!(record.command.parse(), Ok(Body::Move(_)));
            if is_move && matches!(body, ReportBody::Restated(_)) {
                self.moved.note_arrival(report.session, order);
            }
        }
        self.moved.note_order(report.session, order);
    }

    fn check_meant(&mut self, session: SessionSlot, order: OrderState) {
        let id = order.order_id;
        let meant = self.intent(session, order.cl_ord_id).qty;
        let qty = self.units(id, order.qty).to_string();
        if meant == "0" {
            self.money.by_amount += 1;
        } else if qty != meant {
            let party = self.party(session);
            self.unmeant.get_or_insert(format!("{party} meant {meant}, and order {id} has {qty}"));
        }
    }

    /// The name of the party that has this session.
    fn party(&self, slot: SessionSlot) -> String {
        let session = &self.machine.sessions()[slot.0 as usize];
        match self.firm_name(session.firm) {
            _ if session.uuid == session_of(CUSTODIAN) => format!("{CUSTODIAN}-binary"),
            firm if session.uuid.fix_id().is_some() => format!("{firm}-fix"),
            firm if session.uuid == session_of(&firm) => format!("{firm}-binary"),
            firm => process_party(&firm).unwrap_or_else(|| restarted::name(session.uuid)),
        }
    }

    fn intent(&self, session: SessionSlot, id: ClOrdId) -> Intent {
        self.intents.of(&self.party(session), id)
    }

    fn symbol_name(&self, symbol: SymbolId) -> String {
        let instrument = self.machine.reference_data().instrument(symbol);
        instrument.map(|it| it.name.as_str().into()).unwrap_or_default()
    }

    fn owe(&mut self, party: String, statement: Statement) {
        self.statements.entry(party).or_default().push(statement);
    }

    fn firm_name(&self, firm: FirmId) -> String {
        self.machine
            .reference_data()
            .firm(firm)
            .map(|it| it.name.as_str().into())
            .unwrap_or_default()
    }

    /// A quantity of this order, in its instrument's own units.
    fn units(&self, order: OrderId, qty: Qty) -> Amount {
        Amount::new(qty.0, self.scales[&order])
    }

    /// Adds a quantity of this order to what an account has bought or sold.
    fn count(&mut self, position: Position, side: Side, order: OrderId, qty: i128) {
        let sum = &mut self.positions.entry(position).or_default()[usize::from(side == Side::Sell)];
        *sum += qty * 10_i128.pow((SUM_SCALE - self.scales[&order]).into());
    }

    /// Adds a trade to the export and the positions. The aggressor's fill, if any, is the first.
    fn trade(&mut self, mut fills: [Fill<'_>; 2], time: Nanos) {
        let ExecTrade { order, last_px, last_qty, trd_match_id, .. } = *fills[0].0;
        let aggressor = match (order.detail, order.side) {
            (b'Y', Side::Buy) => "buy",
            (b'Y', Side::Sell) => "sell",
            _ => "",
        };
        let name = self.symbol_name(order.symbol);
        let price = last_px.decimal();
        let qty = self.units(order.order_id, last_qty);
        if !aggressor.is_empty() {
            let print = format!("278={trd_match_id}|270={price}|271={qty}|");
            self.prints.entry(order.symbol).or_default().push(print);
        }
        let mut content =
            format!("{:.9} {name} {price} {qty} {aggressor}", gavel_text::utc(time.0));
        let contract = self.machine.machine().product(order.symbol).unwrap_or_default().contract;
        let currency = contract.currency.as_str();
        content += &format!(" {} {currency}", Amount::multiplier(contract.multiplier));
        self.currencies.insert(trd_match_id, currency.into());
        self.money.trades += usize::from(fills[0].3.is_some());
        fills.sort_by_key(|(fill, ..)| fill.order.side == Side::Sell);
        for (ExecTrade { order, .. }, account, session, settled) in fills {
            let firm = self.firm_name(self.machine.machine().firm_of(account));
            content += &format!(" {firm} {account} {}", order.order_id);
            let intent = self.intent(session, order.cl_ord_id);
            content += &format!(" {} {} {}", intent.cl_ord_id, intent.account, fee_words(settled));
            if order.side == Side::Sell {
                content += if intent.is_short_sale { " SESH" } else { " " };
            }
            let splits = self.splits_before(order.symbol, trd_match_id);
            let position = (account, order.symbol, currency.into(), splits);
            self.count(position, order.side, order.order_id, last_qty.0.into());
        }
        let subject = format!("trade {trd_match_id} traded");
        self.owe(CLEARING.into(), Statement { subject, content });
    }

    /// Adds a report to the statements of its session, and of its firm's drop copy.
    fn deliver(&mut self, record: &LogRecord, report: &Report, body: ReportBody<'_>, made: &Made) {
        let session = &self.machine.sessions()[report.session.0 as usize];
        let firm = self.firm_name(session.firm);
        let is_fix = session.uuid.fix_id().is_some();
        let settled = made.settlement(report);
        if let (Some(party), ReportBody::Trade(fill)) = (process_party(&firm), body) {
            let content = format!("{} {} {}", fill.order.order_id, fill.last_qty, fill.last_px.0);
            let content = format!("{content} {}", fee_words(settled));
            let subject = format!("execution {}", fill.exec_id);
            return self.owe(party, Statement { subject, content });
        }
        let copied = FIRMS.into_iter().find(|(name, _)| *name == firm).map(|it| it.1);
        if copied.is_none() && session.uuid != session_of(CUSTODIAN) {
            return;
        }
        let is_list = matches!(body, ReportBody::OpenOrder(_) | ReportBody::OpenOrdersEnd(_));
        if !is_fix && !is_list && report.part == 0 {
            let subject = format!("report {}", report.number);
            let stamp = report.stamp;
            let mut content = match body {
                ReportBody::MassQuoteAck(_) => {
                    let ack = MassQuoteAck::from_parts(&made.parts(report));
                    format!(
                        "{stamp:?} MassQuoteAck({:?})",
                        ack.expect("an answer has all its parts")
                    )
                }
                _ => format!("{stamp:?} {body:?}{}", settlement_words(settled)),
            };
            content += &received_words(receive_time(record, body));
            if matches!(body, ReportBody::Instrument(_)) {
                content += &product_words(&Product::from_parts(&made.parts(report)));
            }
            self.owe(self.party(report.session), Statement { subject, content });
        }
        let Some(mut execution) = self.execution(report.session, body) else { return };
        let sign = if matches!(body, ReportBody::Bust(_)) { -1 } else { 1 };
        execution.content += &fee_fields(settled, sign);
        if copied == Some("all") || matches!(body, ReportBody::Trade(_) | ReportBody::Bust(_)) {
            self.owe(format!("{firm}-copy"), execution.clone());
        }
        if is_fix {
            self.owe(format!("{firm}-fix"), execution);
        }
    }

    /// A report's fields in FIX 4.4, if it tells of a bust or of a change to an accepted order.
    fn execution(&self, session: SessionSlot, body: ReportBody<'_>) -> Option<Statement> {
        let mut fill = String::new();
        let (order, exec_id, exec_type) = match body {
            ReportBody::New(it) => (it.order, it.exec_id, b'0'),
            ReportBody::Replaced(it) => (it.order, it.exec_id, b'5'),
            ReportBody::Triggered(it) => (it.order, it.exec_id, b'D'),
            ReportBody::Restated(it) => (it.order, it.exec_id, b'D'),
            ReportBody::Canceled(it) => {
                let cl_ord_id = match CancelReason::from_code(it.order.detail)? {
                    CancelReason::Requested | CancelReason::ReplacedToFilled => {
                        it.request_cl_ord_id
                    }
                    _ => it.order.cl_ord_id,
                };
                (OrderState { cl_ord_id, ..it.order }, it.exec_id, it.order.ord_status.code())
            }
            ReportBody::Trade(it) => {
                let qty = self.units(it.order.order_id, it.last_qty);
                fill = format!("32={qty}|31={}|527={}|", it.last_px.decimal(), it.trd_match_id);
                (it.order, it.exec_id, b'F')
            }
            ReportBody::Bust(it) => {
                let order = it.order_id;
                let price = it.last_px.decimal();
                let Intent { cl_ord_id, account, .. } = self.intent(session, it.cl_ord_id);
                let firm = self.firm_name(self.machine.sessions()[session.0 as usize].firm);
                let stem = self.intents.stem(&firm, &cl_ord_id);
                let qty = self.units(order, it.last_qty);
                let account = if account.is_empty() { it.account.to_string() } else { account };
                let content = format!("11={stem}|1={account}|37={order}|32={qty}|31={price}|");
                return Some(Statement { subject: format!("bust {}", it.exec_ref_id), content });
            }
            _ => return None,
        };
        let OrderState { order_id, cl_ord_id, side, ord_status, .. } = order;
        let Intent { cl_ord_id, account, is_short_sale, .. } = self.intent(session, cl_ord_id);
        let side = if is_short_sale { b'5' } else { side.code() };
        let name = if account.is_empty() {
            format!("55={}", self.symbol_name(order.symbol))
        } else {
            format!("1={account}")
        };
        let [kind, status, side] = [exec_type, ord_status.code(), side].map(char::from);
        let [leaves, cum] = [order.leaves_qty, order.cum_qty].map(|it| self.units(order_id, it));
        let content = format!(
            "11={cl_ord_id}|37={order_id}|150={kind}|39={status}|54={side}|151={leaves}|14={cum}|\
             {fill}{name}|"
        );
        Some(Statement { subject: format!("execution {exec_id}"), content })
    }
}
