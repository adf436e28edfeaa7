//! Adds market makers to a flow: mass quotes, protected orders, protection and kill switches.

use super::flow::{ACCOUNTS, Flow, SESSIONS};
use gavel_book::Book;
use gavel_contract::{Amendment, BookPlan, Quote, QuoteMachine, VenueMachine};
use gavel_types::{
    Account, AccountRange, Body, CancelReason, ClOrdId, Command, FirmId, KillSwitch, MassAction,
    MassActionScope, MassActionType, Price, ProtectionLimits, ProtectionRequest, Qty, QuoteEntry,
    QuoteSide, Random, SessionSlot, Side, SymbolId, exec_inst, quote_option,
};

/// The highest account whose protection is set.
pub(crate) const LAST_ACCOUNT: u32 = 5;

/// True for two seeds in five. Other tests count the outcomes of the seeds below 90.
pub(crate) fn has_makers(seed: u64) -> bool {
    seed >= 90 && matches!(seed % 5, 0 | 4)
}

/// What the session layer asks of a book within one record, after it has advanced the time.
#[derive(Clone, Debug)]
pub(crate) enum QuoteCall {
    MassQuote(SessionSlot, Vec<Quote>),
    Cancel(SessionSlot, CancelReason),
}

/// The generator of a seed with market makers.
pub(crate) struct Makers {
    random: Random,
    /// The share of mass quotes among the records, in percent.
    mass_quotes: u64,
    /// The share of protected orders, in percent.
    protected: u64,
    /// A multiplier of the limits. With a high one, an account counts many groups of fills.
    looseness: u64,
    /// The options that each session mostly quotes with.
    options: [u8; SESSIONS as usize],
    /// The sessions that have turned their firm's kill switch on.
    switched_on: Vec<SessionSlot>,
}

impl Makers {
    /// Draws the parameters, and may change the plan's limits.
    pub(crate) fn new(seed: u64, plan: &mut BookPlan) -> Self {
        let mut random = Random::new(seed ^ 0x9007E);
        plan.accounts_max = random.pick(&[plan.accounts_max, 5, 16]);
        Self {
            mass_quotes: random.pick(&[5, 20, 50]),
            protected: random.pick(&[0, 15, 60]),
            looseness: random.pick(&[1, 1, 4, 60]),
            options: [(); _].map(|()| random.pick(&[0, 0, 0, 1, 2, 2, 3, 4, 6])),
            switched_on: Vec::new(),
            random,
        }
    }

    /// Protects some orders, and puts a market maker's request in the place of some commands.
    pub(crate) fn adapt(
        &mut self,
        command: Command,
        flow: &mut Flow,
        book: &Book,
        has_quote_rules: bool,
    ) -> Command {
        if let Some(request) = has_quote_rules.then(|| self.request(flow, book)).flatten() {
            return request;
        }
        let Ok(Body::NewOrder(&(mut order))) = command.parse() else { return command };
        // Older rules reject a protected order.
        if self.random.below(100) < if has_quote_rules { self.protected } else { 1 } {
            order.exec_inst |= exec_inst::PROTECTED;
        }
        Command::new_order(command.session, command.client_seq, &order)
    }

    fn request(&mut self, flow: &mut Flow, book: &Book) -> Option<Command> {
        let session = SessionSlot(self.random.below(SESSIONS) as u32);
        let account = self.account();
        let state = book.protection(account);
        let seq = flow.seq();
        if let Some(session) = self.switched_on.pop_if(|_| self.random.one_in(8)) {
            return Some(Command::kill_switch(session, seq, &KillSwitch::new(seq.0, false)));
        }
        let request = match self.random.below(400) {
            0..100 if state.is_tripped() => ProtectionRequest::reset(seq.0, account, state.trip),
            0..30 if state.limits.window_ms == 0 && self.random.one_in(3) => {
                ProtectionRequest::set(seq.0, account, self.limits())
            }
            100 | 101 => ProtectionRequest::set(seq.0, account, self.limits()),
            102 => ProtectionRequest::status(seq.0, account),
            103 | 104 => {
                let trip = self.random.below(u64::from(state.trip) + 2) as u32;
                ProtectionRequest::reset(seq.0, account, trip)
            }
            105..108 => return Some(Command::quote_cancel(session, seq, &self.quote_cancel(flow))),
            108 => {
                // The last session has no firm.
                let session = SessionSlot(self.random.below(SESSIONS + 1) as u32);
                let is_on = !self.random.one_in(4);
                self.switched_on.push(session);
                return Some(Command::kill_switch(session, seq, &KillSwitch::new(seq.0, is_on)));
            }
            _ => return None,
        };
        Some(Command::protection(session, seq, &request))
    }

    fn quote_cancel(&mut self, flow: &mut Flow) -> MassAction {
        let account = self.account();
        MassAction {
            cl_ord_id: flow.name(),
            symbol: flow.symbol().0,
            account: self.random.pick(&[Account(0), account]),
            action: MassActionType::CancelOrders,
            scope: self.random.pick(MassActionScope::ALL),
            side: self.random.pick(&[0, 0, b'1', b'2']),
            reserved: [0; 5],
        }
    }

    fn account(&mut self) -> Account {
        match self.random.one_in(12) {
            true => Account(self.random.between(0, LAST_ACCOUNT.into()) as u32),
            false => Account(self.random.between(1, ACCOUNTS - 1) as u32),
        }
    }

    fn limits(&mut self) -> ProtectionLimits {
        let random = &mut self.random;
        if random.one_in(8) {
            return ProtectionLimits::default();
        }
        let window_ms = random.pick(&[0, 1, 1, 3, 20, 20, 1_500, 1_500, 600_000, u32::MAX]);
        // The first symbol's lot is a tenth of a unit, so these limits are often reached exactly.
        let tenth = random.pick(&[100_000, 100_000, 99_999]);
        let mut some =
            |most| if random.one_in(2) { 0 } else { random.between(1, most * self.looseness) };
        ProtectionLimits {
            volume_max: some(150) * tenth,
            net_max: some(80) * tenth,
            fills_max: some(10) as u32,
            window_ms,
        }
    }

    /// A change of the venue; mostly none.
    pub(crate) fn change(&mut self) -> Vec<Amendment> {
        let account = self.account();
        let firm = FirmId(self.random.between(1, 2) as u32);
        match self.random.below(1_000) {
            0..6 => (0..self.random.between(1, 3))
                .map(|_| Amendment::Protect(self.account(), self.limits()))
                .collect(),
            6..10 => vec![Amendment::Own(account, firm)],
            10 => vec![Amendment::Close(AccountRange::only(account)), Amendment::Leave(firm)],
            _ => Vec::new(),
        }
    }

    /// The call that takes the place of a record's command, if any.
    pub(crate) fn call(&mut self, flow: &mut Flow, book: &Book) -> Option<QuoteCall> {
        let session = SessionSlot(self.random.below(SESSIONS) as u32);
        if self.random.one_in(150) {
            let session = self.random.pick(&[session, session, SessionSlot::NONE]);
            let why = self.random.pick(&[CancelReason::CancelOnDisconnect, CancelReason::Killed]);
            return Some(QuoteCall::Cancel(session, why));
        }
        if self.random.below(100) >= self.mass_quotes {
            return None;
        }
        let account =
            if self.random.one_in(12) { self.account() } else { Account(1 + session.0 % 3) };
        let options = match self.random.one_in(12) {
            true => self.random.between(0, quote_option::ALL.into()) as u8,
            false => self.options[session.0 as usize],
        };
        let quotes = (0..self.random.pick(&[1, 1, 2, 3, 6])).map(|_| Quote {
            entry: self.entry(session, flow, book),
            account,
            options,
            may_add: !self.random.one_in(40),
        });
        Some(QuoteCall::MassQuote(session, quotes.collect()))
    }

    fn entry(&mut self, session: SessionSlot, flow: &mut Flow, book: &Book) -> QuoteEntry {
        let (symbol, tick) = flow.symbol();
        let lot = if symbol == SymbolId(3) { 10 } else { 1 };
        let middle = flow.mid + self.random.below(7) as i64 - 3;
        let [bid, ask] = [(Side::Buy, -1), (Side::Sell, 1)].map(|(side, away)| {
            let near = Price((middle + away * self.random.pick(&[0, 1, 1, 2, 3, 9])) * tick);
            let step = book.product(symbol).and_then(|it| it.ticks.tick_at(near));
            let near = step.map_or(near, |step| Price(near.0 - near.0 % step.0));
            let mut live = None;
            book.for_each_live(|it| {
                if it.session == session && it.cl_ord_id == ClOrdId::of_quote(symbol, side) {
                    live = Some(QuoteSide::new(it.leaves_qty, it.price));
                }
            });
            let size = Qty(lot * self.random.pick(&[1, 2, 5, 10, 10, 20, 40]));
            self.side(QuoteSide::new(size, near), live, flow.price(side, tick))
        });
        QuoteEntry::new(symbol, bid, ask)
    }

    /// Mostly the `plain` side, or one that differs little from the `live` quote.
    fn side(&mut self, plain: QuoteSide, live: Option<QuoteSide>, any: Price) -> QuoteSide {
        let live = live.unwrap_or(plain);
        match self.random.below(60) {
            0..6 => QuoteSide::LEFT_OUT,
            6..9 => QuoteSide::CANCEL,
            9 => QuoteSide { size: Qty(0), ..plain },
            10..14 => live,
            14..24 => QuoteSide { size: plain.size, ..live },
            24 => QuoteSide { size: Qty(live.size.0 - 1), ..live },
            25 => QuoteSide { size: Qty(self.random.pick(&[7, 20_000, u64::MAX - 1])), ..plain },
            26 => {
                let price = self.random.pick(&[0, -1, plain.price.0 + 1, i64::MIN, Price::NULL.0]);
                QuoteSide { price: Price(price), ..plain }
            }
            27..31 => QuoteSide { price: any, ..plain },
            _ => plain,
        }
    }
}
