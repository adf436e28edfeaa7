//! What the session knows of its orders, its fills and the book.
//!
//! Inputs -> outputs: commands -> messages; the client's events -> state, and lines to show.
//! Invariants: orders and positions follow from reports alone, so a resumed session has them too.
//! An order keeps its number, which is its first ClOrdID, through every replace.

use super::command::{Command, Instruction, Terms};
use super::ledger;
use crate::execution::{Execution, terms};
use crate::instruments::{Listed, contract_terms};
use anyhow::{Context, Result, bail, ensure};
use gavel_client::{
    Application, Event, MassCancel, NO_FUNDS, NoticeBody, Order, Sequenced, SequencedBody,
    Settlements,
};
use gavel_types::{
    Account, BusinessReject, BusinessRejectReason, CancelOrder, ClOrdId, Contract, ExecId,
    InstrumentNotice, MassActionRejectReason, MassActionResponse, MdLevel, Name, Nanos, OrderId,
    OrderState, Price, Product, Qty, ReplaceOrder, ReportNo, SecurityMark, Settlement, Side,
    SymbolId, TimeInForce, TrdMatchId,
};
use gavel_venue::Amount;
use std::collections::{BTreeMap, BTreeSet};

/// ClOrdIDs of cancels and replaces lie above this, so that orders count 1, 2, 3.
const REQUESTS_FROM: u64 = 1_000_000_000;
/// FIX tag of Account.
const TAG_ACCOUNT: u32 = 1;
/// The MDReqID of every book query, which distinguishes their rejects from those of orders.
pub(super) const BOOK_REQUEST: u64 = u64::MAX - 1;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Tone {
    Plain,
    Fill,
    Refusal,
}

/// A line for the trader.
pub(super) struct Notice {
    /// The time of the report behind this notice.
    pub(super) time: Option<Nanos>,
    pub(super) tone: Tone,
    pub(super) text: String,
}

type Reported = (ReportNo, Nanos, Execution, Option<Settlement>);

pub(super) struct Blotter {
    pub(super) symbol: SymbolId,
    /// The name by which the trader chose `symbol`, if it was not chosen by its id.
    pub(super) chosen_name: Option<Name<32>>,
    /// The scale that `symbol` had when the trader chose it.
    pub(super) chosen_scale: Option<u8>,
    /// The instruments as the node has last described them.
    pub(super) listed: Listed,
    /// The products of the instruments that the session has used or asked for.
    products: BTreeMap<SymbolId, Product>,
    /// The executions that a resumed session receives before the list of instruments, without
    /// which their quantities cannot be shown. `None` once the list has come.
    early: Option<Vec<Reported>>,
    /// When an earlier run last asked for the book. It has shown every fill up to then.
    shown_until: Option<Nanos>,
    pub(super) settlements: Settlements,
    account: Account,
    /// Bids and asks, or why there are none.
    pub(super) book: Result<[Vec<MdLevel>; 2], String>,
    /// Live orders, by number.
    pub(super) orders: BTreeMap<u64, OrderState>,
    numbers: BTreeMap<OrderId, u64>,
    /// The time in force of each order that this process sent, since reports do not carry it.
    times_in_force: BTreeMap<ClOrdId, TimeInForce>,
    /// The net position in each symbol.
    pub(super) positions: BTreeMap<SymbolId, Amount>,
    /// The quantity of each fill. Its bust repeats it without naming the scale of that time.
    fills: BTreeMap<ExecId, Amount>,
    /// The session's newest trade.
    pub(super) last_trade: Option<TrdMatchId>,
    last_order: u64,
    last_request: u64,
    pub(super) notices: Vec<Notice>,
    pub(super) is_rolled_back: bool,
    pub(super) is_history_lost: bool,
}

impl Blotter {
    pub(super) fn new(account: Account) -> Self {
        Self {
            symbol: SymbolId(0),
            chosen_name: None,
            chosen_scale: None,
            listed: Listed::default(),
            products: BTreeMap::new(),
            early: Some(Vec::new()),
            shown_until: None,
            settlements: Settlements::default(),
            account,
            book: Err("waiting for the book".into()),
            orders: BTreeMap::new(),
            numbers: BTreeMap::new(),
            times_in_force: BTreeMap::new(),
            positions: BTreeMap::new(),
            fills: BTreeMap::new(),
            last_trade: None,
            last_order: 0,
            last_request: REQUESTS_FROM,
            notices: Vec::new(),
            is_rolled_back: false,
            is_history_lost: false,
        }
    }

    /// Takes the list of instruments, and then the session's past in its order. Each execution thus
    /// gets the scale that the session had last been told of.
    pub(super) fn on_listed(&mut self, listed: Listed, past: Vec<gavel_client::Notice>) {
        self.listed = listed;
        let early = self.early.take().unwrap_or_default();
        let used: BTreeSet<_> = early.iter().filter_map(|it| Some(it.2.order?.symbol)).collect();
        let is_unused = |it| matches!(it, NoticeBody::Instrument(it) if !used.contains(&it.symbol));
        let mut past = past.into_iter().filter(|it| !is_unused(it.body)).peekable();
        for (number, time, execution, settlement) in early {
            while let Some(notice) = past.next_if(|it| it.number < number) {
                self.on_notice(&notice);
            }
            let (tone, text) = self.on_execution(&execution, settlement);
            self.notices.push(Notice { time: Some(time), tone, text });
        }
        past.for_each(|notice| self.on_notice(&notice));
        self.notices.sort_by_key(|notice| notice.time);
    }

    /// Drops the session's past from the notices, but for the fills and busts that no earlier run
    /// is known to have shown.
    pub(super) fn keep_missed_fills(&mut self) {
        let shown_until = self.shown_until;
        self.notices.retain(|it| it.tone == Tone::Fill && it.time > shown_until);
    }

    /// The words that end a report about another instrument than the chosen one, as ` in ACME`.
    fn elsewhere(&self, symbol: SymbolId) -> String {
        let name = self.listed.name(symbol).unwrap_or_else(|| format!("symbol {symbol}"));
        if symbol == self.symbol { String::new() } else { format!(" in {name}") }
    }

    pub(super) fn note(&mut self, tone: Tone, text: impl Into<String>) {
        self.notices.push(Notice { time: None, tone, text: text.into() });
    }

    /// A line for each live order.
    pub(super) fn order_lines(&self) -> impl DoubleEndedIterator<Item = String> {
        let line = |(number, order): (_, &OrderState)| {
            let name = self.listed.name(order.symbol).map(|name| format!(" {name}"));
            format!(
                "#{number} {} (symbol {}){}",
                terms(order, self.listed.scale(order.symbol)),
                order.symbol,
                name.unwrap_or_default()
            )
        };
        self.orders.iter().map(line)
    }

    /// Adds the chosen instrument's terms to the notices.
    pub(super) fn describe_instrument(&mut self) {
        let label = self.listed.label(self.symbol);
        let Some(&it) = self.listed.find(self.symbol) else {
            return self.note(Tone::Refusal, format!("the node lists no instrument {label}"));
        };
        let Product { contract, ticks } = self.product(it.symbol);
        let [lot, most] = [it.lot, it.qty_max].map(|qty| Amount::new(qty.0, it.qty_scale));
        let mut lines = vec![
            format!("instrument {label}: {:?}, {:?}", it.listing, it.phase),
            format!("prices from {} to {}", it.price_min.decimal(), it.price_max.decimal()),
        ];
        lines.extend(ticks.rows().is_empty().then(|| format!("tick {}", it.tick.decimal())));
        for row in ticks.rows() {
            lines.push(format!("tick {} from {}", row.tick.decimal(), row.from.decimal()));
        }
        lines.push(format!("lot {lot}, largest order {most}"));
        lines.extend(contract_terms(&contract, it.qty_scale));
        lines.into_iter().for_each(|line| self.note(Tone::Plain, line));
    }

    fn product(&self, symbol: SymbolId) -> Product {
        self.products.get(&symbol).copied().unwrap_or_default()
    }

    /// The message for a command, if it needs one.
    pub(super) fn message(&mut self, command: Command) -> Result<Option<Application>> {
        self.last_request += 1;
        let cl_ord_id = ClOrdId(self.last_request);
        Ok(Some(match command {
            Command::New(side, terms) => self.new_order(side, terms).into(),
            Command::Replace(number, terms) => self.replace(number, terms, cl_ord_id)?,
            Command::Cancel(number) => {
                let OrderState { order_id, cl_ord_id: orig_cl_ord_id, symbol, side, .. } =
                    self.live(number)?;
                let reserved = [0; 3];
                Application::Cancel(CancelOrder {
                    cl_ord_id,
                    orig_cl_ord_id,
                    order_id,
                    symbol,
                    side,
                    reserved,
                })
            }
            Command::CancelAll => MassCancel::all(cl_ord_id).into(),
            Command::Symbol(symbol, name) => {
                self.chosen_name = name;
                self.chosen_scale = self.listed.find(symbol).map(|it| it.qty_scale);
                self.symbol = symbol;
                self.book = Err("waiting for the book".into());
                return Ok(None);
            }
            Command::FirmOrders(_)
            | Command::FirmCancel(_)
            | Command::Balances(_)
            | Command::Book
            | Command::Orders
            | Command::Instrument
            | Command::Help
            | Command::Quit => return Ok(None),
        }))
    }

    fn live(&self, number: u64) -> Result<OrderState> {
        self.orders.get(&number).copied().with_context(|| format!("#{number} is no live order"))
    }

    fn new_order(&mut self, side: Side, terms: Terms) -> Order {
        self.last_order += 1;
        let id = ClOrdId(self.last_order);
        let order = match terms.price {
            Some(price) => Order::limit(id, self.symbol, side, terms.qty, price),
            None => Order::market(id, self.symbol, side, terms.qty).cash_order_qty(terms.amount),
        };
        let time_in_force = terms.time_in_force.unwrap_or(TimeInForce::Day);
        self.times_in_force.insert(id, time_in_force);
        let order = order.time_in_force(time_in_force).account(self.account);
        let order = self.listed.find(self.symbol).map_or(order, |it| {
            order.marked(&InstrumentNotice { name: self.chosen_name.unwrap_or(it.name), ..*it })
        });
        match terms.instruction {
            None => order,
            Some(Instruction::PostOnly) => order.post_only(),
            Some(Instruction::AtOpen) => order.at_open(),
            Some(Instruction::AtClose) => order.at_close(),
        }
    }

    fn replace(&mut self, number: u64, terms: Terms, cl_ord_id: ClOrdId) -> Result<Application> {
        let order = self.live(number)?;
        ensure!(terms.amount == 0, "a replace needs a quantity, not an amount");
        ensure!(
            terms.instruction.is_none(),
            "a replace cannot change post, open or close: leave it out"
        );
        let price = match (order.price, terms.price) {
            (Price::NULL, None) => Price::NULL,
            (Price::NULL, Some(_)) => bail!("#{number} has no limit: write market as its price"),
            (_, price) => price.context("a replace needs a limit price")?,
        };
        let known = self.times_in_force.get(&order.cl_ord_id).copied();
        let time_in_force = terms.time_in_force.or(known).with_context(|| {
            format!("#{number} is from an earlier run: add its time in force, day or gtc")
        })?;
        self.times_in_force.insert(cl_ord_id, time_in_force);
        let replace = Application::Replace(ReplaceOrder {
            cl_ord_id,
            orig_cl_ord_id: order.cl_ord_id,
            order_id: order.order_id,
            price,
            qty: terms.qty,
            symbol: order.symbol,
            side: order.side,
            time_in_force,
            exec_inst: 0,
            reserved: 0,
            stop_px: Price(0),
        });
        Ok(self.listed.find(order.symbol).map_or(replace, |it| replace.marked(it)))
    }

    pub(super) fn on_event(&mut self, event: &Event<'_>) {
        match event {
            Event::Report(report) => self.on_report(report),
            Event::RolledBack { .. } => self.is_rolled_back = true,
            Event::HistoryLost { .. } => self.is_history_lost = true,
            Event::IntakeStopped(why) => {
                self.note(Tone::Plain, format!("the node takes no orders for now: {why:?}"));
            }
            Event::IntakeResumed => self.note(Tone::Plain, "the node takes orders again"),
            _ => {}
        }
    }

    fn move_position(&mut self, symbol: SymbolId, qty: Amount, rises: bool) {
        let net = self.positions.entry(symbol).or_default();
        *net = if rises { net.plus(qty) } else { net.minus(qty) }.unwrap_or(*net);
    }

    /// Follows a changed instrument or balance, and takes a busted fill out of the position.
    pub(super) fn on_notice(&mut self, notice: &gavel_client::Notice) {
        let bust = match notice.body {
            NoticeBody::Bust(bust) => bust,
            NoticeBody::Balance(it) if it.request_id == 0 => {
                let time = Some(notice.stamp.time);
                let text = ledger::line(&it);
                return self.notices.push(Notice { time, tone: Tone::Plain, text });
            }
            NoticeBody::Instrument(new) => {
                self.products.insert(new.symbol, notice.product);
                return self.listed.update(new);
            }
            _ => return,
        };
        let side = if bust.side == Side::Buy { "purchase" } else { "sale" };
        let trade = bust.trd_match_id;
        let price = bust.last_px.decimal();
        let qty = match self.fills.remove(&bust.exec_ref_id) {
            Some(qty) => {
                self.move_position(bust.symbol, qty, bust.side != Side::Buy);
                qty.to_string()
            }
            // The fill was another session's, so its scale is not known.
            None if self.listed.scale(bust.symbol) == 0 => bust.last_qty.to_string(),
            None => format!("{} smallest units", bust.last_qty),
        };
        let place = self.elsewhere(bust.symbol);
        let text = format!("trade {trade} is busted: the {side} of {qty} @ {price}{place} is void");
        let text = text + &ledger::fee(notice.settlement);
        self.notices.push(Notice { time: Some(notice.stamp.time), tone: Tone::Fill, text });
    }

    fn on_report(&mut self, report: &Sequenced<'_>) {
        let settlement = self.settlements.of(report);
        if self.early.is_some() && matches!(report.body, SequencedBody::MarketData(_)) {
            self.shown_until = Some(report.stamp.time);
        }
        let (tone, text) = match &report.body {
            SequencedBody::MarketData(book) if book.symbol == self.symbol => {
                self.book = Ok([book.bids, book.asks].map(|side| side.iter().collect()));
                return;
            }
            SequencedBody::BusinessReject(reject) if reject.ref_id == BOOK_REQUEST => {
                let reason = reject.reason;
                let symbol = self.listed.label(self.symbol);
                self.book = Err(format!("no book: {reason:?} (instrument {symbol})"));
                return;
            }
            SequencedBody::BusinessReject(reject) => (Tone::Refusal, refused(reject)),
            SequencedBody::MassAction(done) if done.response == MassActionResponse::Rejected => {
                let text = match done.reject_reason {
                    MassActionRejectReason::None => {
                        "nothing was canceled: no such live order".into()
                    }
                    reason => format!("cancel all refused: {reason:?}"),
                };
                (Tone::Refusal, text)
            }
            SequencedBody::MassAction(done) => {
                (Tone::Plain, format!("orders canceled: {}", done.total_affected))
            }
            body => match (Execution::of(body), &mut self.early) {
                (Some(execution), Some(early)) => {
                    return early.push((report.number, report.stamp.time, execution, settlement));
                }
                (Some(execution), None) => self.on_execution(&execution, settlement),
                (None, _) => return,
            },
        };
        self.notices.push(Notice { time: Some(report.stamp.time), tone, text });
    }

    fn on_execution(
        &mut self,
        execution: &Execution,
        settlement: Option<Settlement>,
    ) -> (Tone, String) {
        let Execution { order_id, cl_ord_id, kind, .. } = *execution;
        let number = self.numbers.get(&order_id).copied().unwrap_or(cl_ord_id.0);
        match cl_ord_id.0 {
            id @ ..REQUESTS_FROM => self.last_order = self.last_order.max(id),
            id => self.last_request = self.last_request.max(id),
        }
        match execution.order.filter(|_| kind != "rejected") {
            Some(order) if order.leaves_qty > Qty(0) => {
                self.numbers.insert(order_id, number);
                self.orders.insert(number, order);
            }
            Some(_) => {
                self.numbers.remove(&order_id);
                self.orders.remove(&number);
                self.times_in_force.remove(&cl_ord_id);
            }
            None => {}
        }
        if let Some(trade) = &execution.trade {
            self.last_trade = Some(trade.trd_match_id);
            let qty = self.listed.amount(trade.order.symbol, trade.last_qty.0);
            self.fills.insert(trade.exec_id, qty);
            self.move_position(trade.order.symbol, qty, trade.order.side == Side::Buy);
        }
        let symbol = execution.order.map_or(self.symbol, |order| order.symbol);
        let words = execution.words(self.listed.scale(symbol));
        let text = format!("#{number} {words}{}", self.elsewhere(symbol));
        match kind {
            "new" => (Tone::Plain, format!("{text} (OrderID {order_id})")),
            "trade" => (Tone::Fill, text + &ledger::fee(settlement)),
            "canceled" => (Tone::Plain, text + &self.remedy(execution, symbol)),
            _ if kind.ends_with("rejected") => {
                (Tone::Refusal, text + &self.remedy(execution, symbol))
            }
            _ => (Tone::Plain, text),
        }
    }

    /// The rule that a rejected or cancelled order has broken, as ` (the tick is 0.5)`.
    fn remedy(&self, rejected: &Execution, symbol: SymbolId) -> String {
        let is_funded = self.product(symbol).contract.funding.is_funded();
        match (rejected.reason.as_deref(), self.listed.find(symbol)) {
            (Some("OrderExceedsLimit"), _) if self.account == Account(0) => {
                " (insufficient funds: name the account with --account)".into()
            }
            (Some("OrderExceedsLimit"), _) => format!(" ({NO_FUNDS})"),
            (Some("RiskNotional"), _) if is_funded && rejected.order.is_none() => {
                " (insufficient funds, or a risk limit)".into()
            }
            (Some("IncorrectQuantity" | "UnsupportedOrderCharacteristic"), _)
                if rejected.order.is_some_and(|it| it.qty == Qty(0)) =>
            {
                " (an amount must pay for a lot, in a funded instrument)".into()
            }
            (Some("UnknownSymbol"), None) => " (see `gavel venue instrument`)".into(),
            (Some("InvalidPriceIncrement"), Some(it)) if rejected.order.is_some() => {
                let price = rejected.order.map_or(it.price_min, |order| order.price);
                let [low, high] = [it.price_min, it.price_max].map(Price::decimal);
                let tick = it.tick_at(&self.product(symbol), price).decimal();
                match (it.price_min..=it.price_max).contains(&price) {
                    true => format!(" (the tick is {tick})"),
                    false => format!(" (prices go from {low} to {high})"),
                }
            }
            (Some("IncorrectQuantity"), Some(it)) if rejected.order.is_some() => {
                let [lot, most] = [it.lot, it.qty_max].map(|qty| self.listed.amount(symbol, qty.0));
                let Contract { qty_min, value_min, .. } = self.product(symbol).contract;
                let least = Contract { qty_min, value_min, ..Contract::default() };
                let mut terms = contract_terms(&least, it.qty_scale);
                terms.insert(0, format!("the lot is {lot}, and the largest order {most}"));
                format!(" ({})", terms.join("; "))
            }
            _ => String::new(),
        }
    }
}

/// A BusinessMessageReject in words.
pub(super) fn refused(reject: &BusinessReject) -> String {
    let why = match reject.ref_tag {
        TAG_ACCOUNT => ": this key may not trade for the account",
        SecurityMark::TAG_NAME => ": the instrument was renamed: choose a symbol again",
        SecurityMark::TAG_SCALE => ": the instrument's scale has just changed",
        _ if reject.reason == BusinessRejectReason::UnsupportedMessageType => {
            ": the venue needs an upgrade for this"
        }
        _ => "",
    };
    format!("refused: {:?}{why}", reject.reason)
}
