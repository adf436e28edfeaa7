//! Adds a ledger to a flow: assets, fee rates, ranges, transfers, busts and orders by amount.

use super::flow::Flow;
use gavel_book::Book;
use gavel_contract::{Amendment, BookPlan, Ledger, VenueMachine};
use gavel_types::TransferKind::{Complete, Deposit, Move, Release, Reserve, Withdraw};
use gavel_types::limits::AMOUNT_MAX;
use gavel_types::{
    Account, AccountRange, Asset, AssetId, Body, Command, Fees, FirmId, Funding, KillScope, Money,
    Name, NewOrder, OperatorAction, OperatorCommand, OrdType, Price, Qty, Random, Report,
    ReportBody, SymbolId, TimeInForce, TradeFunds, Transfer,
};

/// The generator of a funded seed.
pub(crate) struct Funds {
    random: Random,
    /// Two quote assets, and two base assets.
    assets: [Asset; 4],
    accounts: u64,
    /// The most lots that a deposit pays for.
    wealth: u64,
    /// The share of orders that lose their price, in percent.
    unpriced: u64,
    /// The account of an order without a price, which loses its available funds next.
    drained: Option<Account>,
    sent: Vec<Transfer>,
    trades: Vec<(TradeFunds, [Account; 2])>,
}

/// The quantity that would take all of an account's quote asset at the best price, if it is legal.
fn all_in(order: &NewOrder, book: &Book) -> Option<Qty> {
    let funding = Some(book.product(order.symbol)?.contract.funding).filter(Funding::is_funded)?;
    let terms = book.symbol_state(order.symbol)?.definition;
    let mut best = None;
    book.for_each_live(|it| {
        best = best.or((it.symbol == order.symbol && it.side != order.side).then_some(it.price));
    });
    let Fees { maker, taker, auction } = funding.fees;
    let with_fee = 1.0 + f64::from(maker.max(taker).max(auction)) / f64::from(Fees::WHOLE);
    let each =
        (best?.0 as f64).abs() * with_fee * 10_f64.powi(funding.exponents(terms.qty_scale)[1]);
    let qty = (book.balance(order.account, funding.quote.id).available.get() as f64 / each) as u64;
    Some(Qty(qty - qty % terms.lot.0)).filter(|it| (terms.lot..=terms.qty_max).contains(it))
}

impl Funds {
    /// Draws the parameters. Timer records grow, so that assets with few decimals can pay for them.
    pub(crate) fn new(seed: u64, plan: &mut BookPlan) -> Self {
        let mut random = Random::new(seed ^ 0xF0D5);
        let least = random.pick(&[0, 2, 10, 10]);
        for it in &mut plan.symbols {
            let old = it.tick.0;
            let new = it.tick.0.min(5) * 10_i64.pow(10 - u32::from(least));
            for price in [&mut it.tick, &mut it.price_min, &mut it.price_max, &mut it.protection] {
                price.0 = price.0 / old * new;
            }
        }
        let decimals = [[least, least, 18], [11, 13, 18], [1, 8, 18], [0, 0, 5]];
        let assets = [1, 2, 3, 4].map(|id| {
            Asset::new(AssetId(id), &format!("A{id}"), random.pick(&decimals[usize::from(id) - 1]))
        });
        let accounts = random.pick(&[3, 3, 5]);
        let wealth = random.pick(&[60, 300, 3_000]);
        let unpriced = random.pick(&[3, 10, 30]);
        Self {
            random,
            assets,
            accounts,
            wealth,
            unpriced,
            drained: None,
            sent: Vec::new(),
            trades: Vec::new(),
        }
    }

    fn account(&mut self) -> Account {
        match self.random.one_in(25) {
            true => Account(self.random.pick(&[0, 6, 7, 8, u32::MAX])),
            false => Account(self.random.between(1, self.accounts) as u32),
        }
    }

    fn rates(&mut self) -> Fees {
        let all = [0, 1, 1_000_000, 2_500_001, 77_777_777, 333_333_333, Fees::WHOLE];
        let [a, b, auction] = [(); 3].map(|()| self.random.pick(&all));
        let rebate = -a.min(b);
        let fee = a.max(b);
        let (maker, taker) = self.random.pick(&[(a, b), (rebate, fee), (fee, rebate)]);
        Fees { maker, taker, auction }
    }

    /// Gives a new order an account with funds, and may take away its price and its quantity.
    pub(crate) fn adapt(&mut self, command: Command, flow: &Flow, book: &Book) -> Command {
        let Ok(Body::NewOrder(&(mut order))) = command.parse() else { return command };
        order.account = self.account();
        if self.random.below(100) < self.unpriced && order.exec_inst == 0 {
            if self.random.one_in(3) {
                // A StopPx near 0 holds too little for the order's trades.
                order.stop_px = Price(flow.mid / self.random.pick(&[1, 2, 50]) * flow.ticks[0].1);
                order.time_in_force = self.random.pick(&[TimeInForce::Gtc, TimeInForce::Fok]);
            }
            self.drained = self.random.one_in(4).then_some(order.account);
            let ord_type =
                if order.stop_px == Price::NULL { OrdType::Market } else { OrdType::Stop };
            order.ord_type = ord_type;
            order.price = Price::NULL;
        }
        if self.random.one_in(if order.ord_type == OrdType::Market { 4 } else { 300 }) {
            let lot = (flow.mid.unsigned_abs() + 5) * flow.ticks[0].1.unsigned_abs();
            order.budget = self.random.below(1 + order.qty.0 * lot / 5);
            order.qty = Qty(0);
        } else if order.price == Price::NULL && self.random.one_in(2) {
            order.qty = all_in(&order, book).unwrap_or(order.qty);
        }
        Command::new_order(command.session, command.client_seq, &order)
    }

    /// Remembers the trades among the reports, for busts.
    pub(crate) fn saw(&mut self, reports: &[Report]) {
        let mut sides = reports.iter().filter_map(|it| match it.parse() {
            Ok(ReportBody::Settlement(it)) => Some(it),
            _ => None,
        });
        while let Some((a, b)) = sides.next().zip(sides.next()) {
            let (buyer, seller) = if a.size.get() > 0 { (a, b) } else { (b, a) };
            self.trades.push((TradeFunds::of(buyer, seller), [buyer.account, seller.account]));
        }
    }

    /// A change of the venue; mostly none.
    pub(crate) fn change(&mut self, flow: &mut Flow, book: &Book) -> Vec<Amendment> {
        let assets = book.status().assets as u16;
        for known in &mut self.assets {
            *known = book.totals(known.id).map_or(*known, |it| it.asset);
        }
        if assets == 0 && self.random.one_in(4) {
            let funded = self.fund(SymbolId(1), book).filter(|_| self.random.one_in(2));
            return self.assets.map(Amendment::Asset).into_iter().chain(funded).collect();
        }
        let lacks =
            |id: &SymbolId| book.product(*id).is_some_and(|it| !it.contract.funding.is_funded());
        let firm = FirmId(self.random.pick(&[0, 1, 1, 1, 2, 2, 2]));
        let range = AccountRange { first: self.account(), last: self.account() };
        let rates = self.rates();
        let rates = (!self.random.one_in(3)).then_some(rates);
        let amendment = match self.random.below(400) {
            0..3 => self.fund(flow.symbol().0, book),
            3..6 => Some(Amendment::Fees(firm, rates)),
            6..10 => Some(Amendment::Range(firm, rates.and(Some(range)))),
            10 => Some(Amendment::Disown(range.first, firm)),
            11 if assets > 0 => {
                let name = format!("A{}", self.random.below(7));
                Some(Amendment::Asset(Asset::new(AssetId(assets + 1), &name, 3)))
            }
            12 | 13 => Some(Amendment::Reconcile),
            14 => Some(Amendment::CountFirm(firm)),
            15 => Some(Amendment::FirmControl(OperatorCommand {
                request_id: 0,
                target: firm.0,
                scope: KillScope::Account,
                action: OperatorAction::MassCancel,
                limits: <_>::default(),
                reserved: <_>::default(),
            })),
            16..19 => return (0..self.random.between(1, 3)).filter_map(|_| self.bust()).collect(),
            19..50 => Some(flow.symbol().0).filter(lacks).and_then(|it| self.fund(it, book)),
            50 if assets > 0 => return self.change_asset(flow, book),
            _ => None,
        };
        amendment.into_iter().collect()
    }

    /// Gives an asset other decimals or another name, and at times defines a symbol with it.
    fn change_asset(&mut self, flow: &mut Flow, book: &Book) -> Vec<Amendment> {
        let id = AssetId(self.random.between(1, book.status().assets.into()) as u16);
        let old = book.totals(id).expect("the id is among the assets'").asset;
        let decimals = old.decimals.saturating_add_signed(self.random.pick(&[1, 1, 2, 5, -1]));
        let name = if self.random.one_in(6) { Name::cut("B") } else { old.name };
        let new = Asset { name, decimals, ..old };
        let known = book.symbol_settings(flow.symbol().0).filter(|_| self.random.one_in(3));
        let specify = known.map(|mut it| {
            it.product.contract.funding = it.product.contract.funding.with_asset(new);
            Amendment::Specify { definition: it.definition, product: it.product, cancels: false }
        });
        [Amendment::Asset(new)].into_iter().chain(specify).collect()
    }

    fn bust(&mut self) -> Option<Amendment> {
        let (trade, accounts) = self.trades.pop()?;
        let huge = TradeFunds { size: Money::new(499 * AMOUNT_MAX), ..trade };
        Some(match self.random.one_in(8) {
            true => Amendment::Reverse(huge, [Account(7), Account(8)]),
            false => Amendment::Reverse(trade, accounts),
        })
    }

    /// Gives a symbol new rates, and at times other assets or none.
    fn fund(&mut self, symbol: SymbolId, book: &Book) -> Option<Amendment> {
        let mut product = book.product(symbol)?;
        let mut definition = book.symbol_state(symbol)?.definition;
        let [base, quote] = match symbol.0 {
            _ if self.random.one_in(10) => [(); 2].map(|()| self.random.index(4)),
            1 => [2, 0],
            3 => [3, 0],
            _ => [0, 1],
        }
        .map(|at| self.assets[at]);
        let funding = Funding { base, quote, fees: self.rates(), reserved: 0 };
        product.contract.funding =
            if self.random.one_in(30) { Funding::default() } else { funding };
        product.contract.multiplier = 0;
        definition.qty_scale = (symbol.0 % 3) as u8;
        Some(Amendment::Specify { definition, product, cancels: !self.random.one_in(4) })
    }

    /// One of a symbol's assets, and about what some lots take of it.
    fn amount(&mut self, flow: &mut Flow, book: &Book) -> (Asset, i128) {
        let (symbol, tick) = flow.symbol();
        let lots = i128::from(self.random.below(self.wealth));
        let known =
            book.symbol_settings(symbol).filter(|it| it.product.contract.funding.is_funded());
        let Some(known) = known else { return (self.assets[0], lots) };
        let funding = known.product.contract.funding;
        let nth = self.random.index(2);
        let each =
            i128::from([1, (flow.mid.abs() + 5) * tick][nth]) * i128::from(known.definition.lot.0);
        let exponent = funding.exponents(known.definition.qty_scale)[nth];
        let [up, down] = [exponent, -exponent].map(|it| 10_i128.pow(it.max(0) as u32));
        ([funding.base, funding.quote][nth], lots * each * up / down)
    }

    /// The transfer that follows a record, if any. Many take an account's last unit, or one more.
    pub(crate) fn transfer(&mut self, flow: &mut Flow, book: &Book) -> Option<Transfer> {
        if let Some(account) = self.drained.take().filter(|_| book.status().assets > 0) {
            let all = book.balance(account, AssetId(1)).available.get();
            return Some(self.identified(Transfer::new(
                Withdraw,
                "",
                account,
                all,
                &self.assets[0],
            )));
        }
        if !self.random.one_in(3) {
            return None;
        }
        let (asset, some) = self.amount(flow, book);
        let account = self.account();
        let other = self.account().0.into();
        let random = &mut self.random;
        let all =
            book.totals(asset.id).map_or(0, |_| book.balance(account, asset.id).available.get());
        let kind = [Deposit, Withdraw, Move, Reserve, Complete, Release]
            [random.weighted(&[12, 3, 1, 2, 1, 1])];
        let units = match kind {
            Deposit => some - all.min(0),
            _ => random.pick(&[all, all + 1, all - some / 20, some]),
        };
        let mut asked = Transfer { other, ..Transfer::new(kind, "", account, units, &asset) };
        let mut open = Vec::new();
        book.for_each_reservation(&mut |it| open.push(*it));
        if matches!(kind, Complete | Release) && !open.is_empty() && !random.one_in(8) {
            let it = random.pick(&open);
            let amount = Money::new(it.amount.get() + random.pick(&[0, 0, -1, 1]));
            asked = Transfer { kind, amount, other: Transfer::key(&it.id, it.number), ..it };
        }
        Some(self.identified(asked))
    }

    /// Gives a transfer an id. At times it spoils it, or repeats an earlier one instead.
    fn identified(&mut self, mut asked: Transfer) -> Transfer {
        let random = &mut self.random;
        let count = self.sent.len();
        (asked.id, asked.number) = match random.below(20) {
            0 | 1 => (Name::cut(&format!("text {count}")), 0),
            2 if count > 20 => (Name::cut(random.pick(&["b", "b", "c"])), random.below(60)),
            _ => (Name::cut("a"), 9 * count as u64 + random.between(1, 30)),
        };
        if count > 0 && random.one_in(8) {
            asked = random.pick(&self.sent[count.saturating_sub(60)..]);
        }
        asked.is_reentry = random.one_in(3);
        match random.below(100) {
            0 => asked.id = Name::default(),
            1 => asked.asset = Name::cut("unknown"),
            2 => asked.decimals += 1,
            3 => asked.amount = Money::new(random.pick(&[i128::MIN, i128::MAX, AMOUNT_MAX + 1])),
            4 if count > 60 => {
                (asked.account, asked.amount) = (Account(8), Money::new(AMOUNT_MAX / 3 * 2))
            }
            5 => asked.other = asked.other.wrapping_add(1 << 32),
            6 => asked.account = Account(2),
            7..20 => asked = asked.content(),
            20..28 => asked = asked.with_reversal(true),
            28..33 => asked = asked.with_frozen(true),
            33..45 if asked.kind == Move => asked.other = Account::FEES.0.into(),
            _ => {}
        }
        self.sent.push(asked);
        asked
    }
}
