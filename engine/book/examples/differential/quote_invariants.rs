//! What a market maker relies on, checked on the fast book alone.
//!
//! Invariants: no later order trades with a tripped account's protected orders, and such an account
//! enters no more of them. A refused side has no quote afterwards, except in an uncross. A halted
//! symbol that has no work left has no quotes.

use super::coverage::Coverage;
use super::driver::Input;
use super::quote_flow::LAST_ACCOUNT;
use gavel_book::{Book, LiveOrder};
use gavel_contract::{Machine, QuoteMachine, VenueMachine};
use gavel_types::{
    Account, Body, CancelReason, ClOrdId, ExecId, ExecTrade, Nanos, OrderId, OrderRejectReason,
    Qty, Report, ReportBody, SessionSlot, TradingPhase, exec_inst,
};
use std::collections::{BTreeMap, BTreeSet};

/// What the inputs and reports so far tell of the live orders.
#[derive(Default)]
pub(crate) struct QuoteInvariants {
    orders: BTreeMap<OrderId, Seen>,
    /// The accounts that were tripped after the last input.
    tripped: BTreeSet<Account>,
    /// The ExecID of the last New report.
    last_entry: u64,
}

#[derive(Clone, Copy, Debug)]
struct Seen {
    entered: ExecId,
    /// The session and the ClOrdID, if it is a quote.
    quote: Option<(SessionSlot, ClOrdId)>,
    /// The account, if it is protected.
    account: Option<Account>,
    /// If its account has tripped: the ExecID of the last order that had entered by then.
    condemned_after: Option<u64>,
}

impl QuoteInvariants {
    /// Checks an input that `book` has applied.
    pub(crate) fn check(
        &mut self,
        input: Input<'_>,
        reports: &[Report],
        book: &Book,
        coverage: &mut Coverage,
    ) {
        let accounts = (1..=LAST_ACCOUNT).map(Account);
        let tripped: BTreeSet<_> =
            accounts.filter(|it| book.protection(*it).is_tripped()).collect();
        let mut first_fill = None;
        for report in reports {
            match report.parse().expect("a report is well formed") {
                ReportBody::New(new) => {
                    let account = protected_account(input);
                    assert!(account.is_none_or(|it| !self.tripped.contains(&it)), "{input:?}");
                    let is_quote = matches!(input, Input::Quote(..));
                    let quote = is_quote.then_some((report.session, new.order.cl_ord_id));
                    let seen = Seen { entered: new.exec_id, quote, account, condemned_after: None };
                    self.orders.insert(new.order.order_id, seen);
                    self.last_entry = new.exec_id.0;
                }
                ReportBody::Trade(fill) => match first_fill.take() {
                    None => first_fill = Some(*fill),
                    Some(first) => self.check_trade([&first, fill], coverage),
                },
                ReportBody::Canceled(canceled) => {
                    let seen = self.orders.remove(&canceled.order.order_id);
                    if canceled.is_for_protection() {
                        let seen = seen.expect("the order was accepted");
                        let account = seen.account.expect("a trip ends only protected orders");
                        if seen.condemned_after.is_none() {
                            self.condemn(account);
                        }
                    }
                    if seen.is_some_and(|it| it.quote.is_some()) {
                        let why = CancelReason::from_code(canceled.order.detail);
                        coverage.note(&format!("Quote {:?}", why.expect("the code is known")));
                    }
                }
                ReportBody::Protection(it) if it.request_id == 0 => {
                    coverage.note(&format!("Trip {:?}", it.cause));
                }
                ReportBody::Protection(it) => coverage.note(&format!("Protection {:?}", it.result)),
                _ => {}
            }
        }
        for account in &tripped - &self.tripped {
            self.condemn(account);
        }
        self.tripped = tripped;
        self.check_refusals(input, reports, book, coverage);
        self.check_halts(book);
    }

    fn condemn(&mut self, account: Account) {
        for seen in self.orders.values_mut().filter(|it| it.account == Some(account)) {
            seen.condemned_after.get_or_insert(self.last_entry);
        }
    }

    /// Only an uncross goes on with a condemned order, and only against earlier orders.
    fn check_trade(&mut self, fills: [&ExecTrade; 2], coverage: &mut Coverage) {
        let [first, second] = fills.map(|it| self.orders.get(&it.order.order_id).copied());
        for (own, other) in [(first, second), (second, first)] {
            if let Some(last_entry) = own.and_then(|it| it.condemned_after) {
                assert_ne!(fills[0].order.detail, b'Y', "a tripped account trades: {fills:?}");
                assert!(other.is_some_and(|it| it.entered.0 <= last_entry), "{fills:?}");
                coverage.note("Trade of a tripped account in an uncross");
            }
        }
        for fill in fills.iter().filter(|it| it.order.leaves_qty == Qty(0)) {
            self.orders.remove(&fill.order.order_id);
        }
    }

    fn check_refusals(
        &self,
        input: Input<'_>,
        reports: &[Report],
        book: &Book,
        coverage: &mut Coverage,
    ) {
        let Input::Quote(_, session, _) = input else { return };
        for report in reports {
            let (name, is_closed) = match report.parse() {
                Ok(ReportBody::CancelReject(it)) => (it.cl_ord_id, false),
                Ok(ReportBody::Rejected(it)) => {
                    let is_closed = it.order.detail == OrderRejectReason::ExchangeClosed.code();
                    (it.order.cl_ord_id, is_closed)
                }
                _ => continue,
            };
            let stays =
                self.quotes(book).iter().any(|it| (it.session, it.cl_ord_id) == (session, name));
            let may_be_in_uncross = is_closed && book.changing_since().is_some();
            assert!(!stays || may_be_in_uncross, "a refused side keeps its quote: {input:?}");
            coverage.note(if stays { "Quote refused in an uncross" } else { "Quote refused" });
        }
    }

    fn check_halts(&self, book: &Book) {
        let symbols = (0..).map_while(|nth| book.symbol_state(book.nth_symbol(nth)?));
        let halted = symbols.filter(|it| it.phase == TradingPhase::Halt && !it.has_recovery_halt);
        for symbol in halted.filter(|_| book.due() != Nanos(0)).map(|it| it.definition.symbol) {
            let quote = self.quotes(book).into_iter().find(|it| it.symbol == symbol);
            assert!(quote.is_none(), "a quote outlives a halt: {quote:?}");
        }
    }

    /// The book's live quotes. An ordinary order can have the ClOrdID of a quote too.
    fn quotes(&self, book: &Book) -> Vec<LiveOrder> {
        let names: BTreeSet<_> = self.orders.values().filter_map(|it| it.quote).collect();
        let mut quotes = Vec::new();
        book.for_each_live(|it| {
            quotes.extend(names.contains(&(it.session, it.cl_ord_id)).then_some(*it));
        });
        quotes
    }
}

/// The account of the orders that an input enters, if they are protected.
fn protected_account(input: Input<'_>) -> Option<Account> {
    match input {
        Input::Quote(_, _, quote) => Some(quote.account),
        Input::Record(record) => match record.command.parse() {
            Ok(Body::NewOrder(it)) if it.exec_inst & exec_inst::PROTECTED != 0 => Some(it.account),
            _ => None,
        },
        _ => None,
    }
}
