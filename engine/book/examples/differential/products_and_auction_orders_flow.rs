//! Adds the market rules to a flow: products, signed prices, auction orders and amendments.

use super::flow::{ACCOUNTS, Flow};
use gavel_book::Book;
use gavel_contract::{Amendment, BookPlan, BustedFill, HaltCause, OrderMachine, VenueMachine};
use gavel_types::{
    Account, AccountRange, AuctionRules, BandAction, Body, Centre, Command, DefineSymbol, FirmId,
    HolderId, Name, Nanos, NewOrder, OrdType, Price, PriceRule, Product, Qty, Quarantine, Random,
    Ranges, Reprice, ScopedLimits, SetBands, SetPosition, Side, Split, StpInstruction, SymbolId,
    TickRow, TickTable, TimeInForce, TradingPhase, TrdMatchId, Width, exec_inst,
};

const CURRENCIES: [&str; 3] = ["", "EUR", "USD"];

/// The parameters drawn for a seed.
pub(crate) struct Market {
    random: Random,
    /// The share of changes of the venue, per thousand.
    changes: u64,
    /// The share of auction orders, in percent.
    auction_orders: u64,
    /// The middle of all prices while the first symbol is signed, if the seed has signed prices.
    signed_mid: Option<i64>,
    has_begun: bool,
    /// The recovery halts in force, and the random numbers that begin and end them. One seed in
    /// four has any.
    halts: Vec<HaltCause>,
    of_recovery: Option<Random>,
}

impl Market {
    /// Draws the parameters, and may change the plan's limits.
    pub(crate) fn new(seed: u64, plan: &mut BookPlan) -> Self {
        let mut random = Random::new(seed ^ 0x3A2E);
        let changes = random.pick(&[0, 10, 40, 120]);
        let auction_orders = if changes == 0 { 0 } else { random.pick(&[0, 8, 30]) };
        let signed_mid = random.pick(&[None, None, Some(0), Some(3), Some(-60), Some(-2_000)]);
        plan.positions_max = random.pick(&[plan.positions_max, 12]);
        if changes > 0 && random.one_in(4) {
            plan.pages_max = random.between(6, 16) as u32;
        }
        Self {
            random,
            changes,
            auction_orders,
            signed_mid,
            has_begun: changes == 0,
            halts: Vec::new(),
            of_recovery: (seed % 4 == 3).then(|| Random::new(seed ^ 0x7A17)),
        }
    }

    /// Moves most prices of a command onto their tick table, and makes some auction orders.
    pub(crate) fn adapt(&mut self, command: Command, flow: &mut Flow, book: &Book) -> Command {
        let is_signed =
            book.symbol_state(flow.ticks[0].0).is_some_and(|it| it.definition.price_min.0 < 1);
        flow.mid = self.signed_mid.filter(|_| is_signed).unwrap_or(flow.mid.max(30));
        let snaps = !self.random.one_in(30);
        let snap = |symbol, price: Price| {
            let tick = book.product(symbol).and_then(|it| it.ticks.tick_at(price));
            let tick = tick.filter(|_| snaps && price != Price::NULL);
            tick.map_or(price, |tick| Price(price.0 - price.0 % tick.0))
        };
        let Command { session, client_seq, .. } = command;
        let is_for_auction = self.random.below(100) < self.auction_orders;
        match command.parse() {
            Ok(Body::NewOrder(&(mut it))) => {
                [it.price, it.stop_px] = [it.price, it.stop_px].map(|price| snap(it.symbol, price));
                if is_for_auction {
                    let is_call =
                        book.symbol_state(it.symbol).is_some_and(|it| it.phase.is_collecting());
                    self.make_auction_order(&mut it, is_call);
                }
                Command::new_order(session, client_seq, &it)
            }
            Ok(Body::Replace(&(mut it))) => {
                [it.price, it.stop_px] = [it.price, it.stop_px].map(|price| snap(it.symbol, price));
                if is_for_auction {
                    it.time_in_force = TimeInForce::Day;
                } else if self.random.one_in(30) {
                    it.stop_px = it.stop_px.explicit();
                }
                Command::replace(session, client_seq, &it)
            }
            _ => command,
        }
    }

    fn make_auction_order(&mut self, order: &mut NewOrder, is_call: bool) {
        let is_valid = !self.random.one_in(12);
        if is_valid {
            let plain =
                NewOrder::limit(order.cl_ord_id, order.symbol, order.side, order.qty, order.price);
            let NewOrder { account, stp, stp_id, .. } = *order;
            *order = NewOrder { account, stp, stp_id, time_in_force: TimeInForce::Day, ..plain };
        }
        let at_open = if is_call || !is_valid { exec_inst::AT_OPEN } else { exec_inst::AT_CLOSE };
        order.exec_inst |= self.random.pick(&[0, at_open, exec_inst::AT_CLOSE]);
        if order.exec_inst == 0 || order.price == Price::NULL || self.random.one_in(3) {
            order.ord_type = OrdType::Market;
            order.price = Price::NULL;
        }
    }

    /// The change of the venue that takes the place of a command; mostly none.
    pub(crate) fn change(
        &mut self,
        command: &Command,
        flow: &mut Flow,
        book: &Book,
        has_market_rules: bool,
    ) -> Vec<Amendment> {
        if let (Ok(Body::SetBands(bands)), true) = (command.parse(), self.random.one_in(2)) {
            vec![Amendment::Bands(*bands, self.ranges())]
        } else if has_market_rules && !core::mem::replace(&mut self.has_begun, true) {
            flow.ticks.iter().map(|it| self.specify(*it, flow.mid, book)).collect()
        } else if let Some(step) =
            has_market_rules.then(|| self.recovery_step(flow, book)).flatten()
        {
            vec![step]
        } else if has_market_rules && self.random.below(1_000) < self.changes {
            (0..self.random.pick(&[1, 1, 1, 2, 3])).map(|_| self.amendment(flow, book)).collect()
        } else {
            Vec::new()
        }
    }

    /// Begins a recovery halt now and then, mostly amid unfinished work, and soon ends it.
    fn recovery_step(&mut self, flow: &Flow, book: &Book) -> Option<Amendment> {
        let random = self.of_recovery.as_mut()?;
        let by_auction = random.one_in(4);
        if let Some(cause) = self.halts.pop_if(|_| random.one_in(12)) {
            return Some(match cause {
                HaltCause::Closed => Amendment::Open { symbol: None, by_auction },
                HaltCause::Unreconciled => Amendment::Reconcile,
                HaltCause::Poison(symbol, _) => {
                    Amendment::Open { symbol: Some(symbol), by_auction }
                }
            });
        }
        let open = Amendment::Open { symbol: None, by_auction };
        book.check_amendment(&open, &mut <_>::default()).ok()?;
        random.one_in(if book.changing_since().is_some() { 300 } else { 2_000 }).then_some(())?;
        let poison = HaltCause::Poison(random.pick(&flow.ticks).0, Quarantine::CancelOnly);
        let cause = random.pick(&[HaltCause::Closed, HaltCause::Unreconciled, poison]);
        // A second halt would freeze the symbol, which only the session layer can guard.
        self.halts.iter().all(|it| *it != cause).then(|| {
            self.halts.push(cause);
            Amendment::RecoveryHalt(cause)
        })
    }

    fn amendment(&mut self, flow: &mut Flow, book: &Book) -> Amendment {
        let (symbol, tick) = flow.symbol();
        let holder = self.holder();
        let random = &mut self.random;
        let account = Account(random.between(1, ACCOUNTS) as u32);
        let firm = FirmId(random.between(1, 2) as u32);
        let near = Price((flow.mid + random.below(9) as i64 - 4) * tick);
        match random.below(46) {
            40..44 => {
                let random_end_s = random.pick(&[0, 0, 1]);
                let price_rule = random.pick(&[PriceRule::Reference, PriceRule::Surplus]);
                Amendment::AuctionRules(
                    symbol,
                    AuctionRules { random_end_s, price_rule, reserved: 0 },
                )
            }
            44 if random.one_in(2) => Amendment::Resume(symbol),
            44 => Amendment::MissedTransition(symbol),
            45 if random.one_in(4) => {
                Amendment::ShortenAuctionDelay(Nanos(flow.now + random.below(100_000_000)))
            }
            45 => Amendment::DelayAuctions(Nanos(flow.now + random.below(1_000_000_000))),
            0..10 => self.specify((symbol, tick), flow.mid, book),
            10..20 => {
                let any = random.pick(TradingPhase::ALL);
                let phase = random.pick(&[any, any, TradingPhase::Continuous]);
                Amendment::Transition { symbol, phase, ends_halt: random.one_in(2) }
            }
            20..24 => Amendment::Bands(self.bands((symbol, tick), near), self.ranges()),
            24..30 => Amendment::Limit(self.limits(holder, symbol, near)),
            30 | 31 => {
                let net = random.below(400) as i64 - 200;
                Amendment::Position(SetPosition { holder, net, symbol, reserved: 0 })
            }
            32 => {
                let (new, old) =
                    random.pick(&[(2, 1), (1, 3), (7, 5), (1_000, 999), (5_000, 1), (0, 1)]);
                Amendment::Split(Split { symbol, new, old })
            }
            33 | 34 => {
                let busted = book.last_price(symbol).filter(|_| !random.one_in(5)).unwrap_or(near);
                let instead = random.pick(&[near, near, Price(0), Price::NULL]);
                let of = random.pick(&[
                    Centre::Market,
                    Centre::Middle,
                    Centre::Reference,
                    Centre::Given,
                ]);
                Amendment::Reprice(Reprice { of, ..Reprice::new(symbol, busted, instead) })
            }
            35 => {
                let trade = TrdMatchId(book.last_trade().0.saturating_sub(random.below(20)));
                let side = random.pick(Side::ALL);
                let qty = Qty(3);
                Amendment::Unwind(BustedFill { trade, symbol, side, qty, account, firm })
            }
            36 | 37 => Amendment::Own(account, firm),
            _ => random.pick(&[
                Amendment::Expire(symbol),
                Amendment::Expire(symbol),
                Amendment::Delist(symbol),
                Amendment::Leave(firm),
                Amendment::CancelAfterBust(account),
                Amendment::Close(AccountRange { first: account, last: Account(account.0 | 1) }),
            ]),
        }
    }

    fn holder(&mut self) -> HolderId {
        let account = self.random.below(ACCOUNTS + 1) as u32;
        let is_firm = (account == 0) != self.random.one_in(40);
        let firm = if is_firm { self.random.between(1, 2) as u32 } else { 0 };
        HolderId { firm: FirmId(firm), account: Account(account) }
    }

    fn limits(&mut self, holder: HolderId, symbol: SymbolId, near: Price) -> ScopedLimits {
        let random = &mut self.random;
        let symbol = random.pick(&[symbol, symbol, ScopedLimits::ALL]);
        let is_wide = (symbol == ScopedLimits::ALL) != random.one_in(30);
        let currency = Name::cut(if is_wide { random.pick(&CURRENCIES) } else { "" });
        let lifts = random.one_in(3);
        let mut some = |most| if lifts || random.one_in(2) { 0 } else { random.between(1, most) };
        let size = near.0.unsigned_abs() + 3;
        ScopedLimits {
            holder,
            symbol,
            currency,
            collar_millionths: some(1_000 + 20_000_000 / size) as u32,
            qty_max: Qty(if is_wide { 0 } else { some(80) }),
            position_max: Qty(if is_wide { 0 } else { some(400) }),
            value_max: some(6) * size,
        }
    }

    fn bands(&mut self, (symbol, tick): (SymbolId, i64), near: Price) -> SetBands {
        let width = self.random.pick(&[3, 8, 30]) * tick;
        SetBands {
            request_id: 0,
            low: self.random.pick(&[Price(0), Price(near.0 - width).explicit()]),
            high: self.random.pick(&[Price::NULL, Price(near.0 + width)]),
            dynamic: Price(self.random.pick(&[0, 2, 5]) * tick),
            symbol,
            action: self.random.pick(&[BandAction::Reject, BandAction::Reject, BandAction::Halt]),
            reserved: [0; 3],
        }
    }

    fn ranges(&mut self) -> Ranges {
        let random = &mut self.random;
        let [fixed, extension] =
            [(); 2].map(|()| Width(random.pick(&[0, 0, 3, 40, -900, -20_000])));
        let dynamic_millionths = random.pick(&[0, 500, 9_000]);
        let interrupts = !random.one_in(4);
        Ranges { fixed, extension, seed: 7, dynamic_millionths, call_s: 1, interrupts, reserved: 0 }
    }

    /// Changes a few of a symbol's terms.
    fn specify(&mut self, (symbol, tick): (SymbolId, i64), mid: i64, book: &Book) -> Amendment {
        let known = book.symbol_settings(symbol).or(book.symbol_settings(SymbolId(1)));
        let known = known.expect("a symbol of the plan stays");
        let mut definition = DefineSymbol { symbol, ..known.definition };
        let Product { mut contract, mut ticks } = known.product;
        if self.random.one_in(2) {
            ticks = self.table(tick, mid);
        }
        let random = &mut self.random;
        let lot = if symbol == SymbolId(3) { 10 } else { 1 };
        let lowest = if self.signed_mid.is_some() { -4_000 } else { 1 };
        definition.tick = ticks.unit().unwrap_or(Price(tick));
        definition.price_min = Price(lowest * tick);
        definition.price_max = Price(4_000 * tick);
        definition.lot = Qty(lot);
        definition.qty_max = Qty(1_000 * lot);
        if random.one_in(2) {
            contract.qty_min = Qty(0);
            contract.value_min = 0;
        }
        match random.below(24) {
            0 | 1 => definition.price_min = Price(random.pick(&[0, 1, mid - 5]) * tick),
            2 => definition.price_max = Price(random.pick(&[(mid + 5) * tick, i64::MAX - 1])),
            3 => definition.qty_scale = random.pick(&[0, 1, 2, 19]),
            4 => definition.lot.0 *= 2,
            5 => definition.qty_max.0 /= 2,
            6 => definition.protection = Price(random.pick(&[0, 3]) * tick),
            7 => definition.stp = random.pick(StpInstruction::ALL),
            8 | 9 => {
                contract.multiplier =
                    random.pick(&[0, 1_000_000_000, 2_500_000_000, 333_333_333, u64::MAX])
            }
            10 | 11 => contract.currency = Name::cut(random.pick(&CURRENCIES)),
            12 | 13 => contract.qty_min = Qty(random.pick(&[0, 2, 3, 2_000]) * lot),
            14 | 15 => {
                contract.value_min = random.below(3) * (1 + (mid * tick).unsigned_abs() / 10)
            }
            16 => contract.expires = Nanos(random.word()),
            _ => {}
        }
        let product = Product { contract, ticks };
        let cancels = !random.one_in(4);
        match random.below(10) {
            0 => Amendment::PreCancel(definition, product),
            1 => Amendment::Define { definition, cancels },
            _ => Amendment::Specify { definition, product, cancels },
        }
    }

    /// No table, or one whose rows begin near the middle of the prices.
    fn table(&mut self, tick: i64, mid: i64) -> TickTable {
        let mut rows = Vec::new();
        let mut from = 0;
        let mut step = self.random.pick(&[1, 1, 2, 5, 20]);
        for _ in 0..self.random.below(5) {
            rows.push(TickRow { from: Price(from * tick), tick: Price(step * tick) });
            let next = self.random.pick(&[1, 2, 3, 5]);
            from = (from.max(mid.abs() - 8) / (step * next) + 1) * step * next;
            step = next;
        }
        TickTable::new("table", &rows).unwrap_or_default()
    }
}
