//! Who may move money and see it, pages and news of balances, busts, ranges and rollbacks.

use crate::differential_harness::{ADMIN, Cluster, OTHER, SYMBOL, cancel_all, plan, zeroed};
use crate::venue_fixture::{FIRMS, SECOND, admit_firms, key, order};
use gavel_contract::{Ledger, Machine, MoveRefusal};
use gavel_session::reference_data::ChangeRefusal;
use gavel_types::Side::{Buy, Sell};
use gavel_types::TransferKind::{Deposit, Withdraw};
use gavel_types::*;
use gavel_wire::feed;

/// The client and the key of the custodian.
const BANK: u8 = 3;
const FIRST: FirmId = FirmId(1);

fn assets() -> [Asset; 2] {
    [Asset::new(AssetId(1), "COIN", 0), Asset::new(AssetId(2), "CASH", 9)]
}

fn cash(kind: TransferKind, id: &str, account: u32, units: i128) -> Transfer {
    Transfer::new(kind, id, Account(account), units, &assets()[1])
}

fn custodian() -> KeyEntry {
    KeyEntry { is_custodian: true, role: KeyRole::Read, ..key(0) }
}

fn range(first: u32, last: u32) -> AccountRange {
    AccountRange { first: Account(first), last: Account(last) }
}

/// Account 10 has 1,000 units of CASH, and account 20 has 10 COINs. A taker pays 1 %.
fn funded() -> Cluster {
    let mut venue = admit_firms(Cluster::with_slots(plan(&[SYMBOL, OTHER]), 8));
    let [base, quote] = assets();
    let definition = venue.definition(SYMBOL);
    let mut product = Product::default();
    let fees = Fees { taker: 10_000_000, ..Fees::default() };
    product.contract.funding = Funding { base, quote, fees, reserved: 0 };
    venue.must(|draft| draft.asset(&base).asset(&quote).specify(&definition, &product, false));
    venue.must(|draft| draft.key(BANK.into(), &custodian(), ""));
    venue.connect(BANK, BANK.into(), 0);
    venue.connect(ADMIN, 0, 0);
    [1, 2, BANK].into_iter().for_each(|it| assert!(venue.reconnect(it, it.into(), true)));
    venue.transfer(BANK, cash(Deposit, "cash", 10, 1_000));
    venue.transfer(BANK, Transfer::new(Deposit, "coins", Account(20), 10, &base));
    venue
}

impl Cluster {
    fn request<T>(&mut self, client: u8, make: fn(SessionSlot, SeqNo, &T) -> Command, body: &T) {
        let slot = self.fast.slot(&SessionUuid([client; 16])).unwrap();
        self.reports.clear();
        self.apply(make(slot, self.fast.sessions()[slot.0 as usize].expected_seq, body));
    }

    fn transfer(&mut self, client: u8, asked: Transfer) -> Vec<String> {
        self.request(client, Command::transfer, &asked);
        self.heard()
    }

    fn balances(&mut self, client: u8, account: u32, subscribes: u8) -> Vec<String> {
        let asked = BalanceQuery { account: Account(account), subscribes, ..zeroed() };
        self.request(client, Command::balances, &asked);
        self.heard()
    }

    /// The accounts of the balances that a client has got.
    fn accounts_told(&self, client: u8) -> Vec<u32> {
        let account = |(to, report): &(u8, Report)| match report.parse() {
            Ok(ReportBody::Balance(it)) if *to == client => Some(it.account.0),
            _ => None,
        };
        self.reports.iter().filter_map(account).collect()
    }

    /// Gives the first firm the accounts from 100 to 3,000, and these of them some CASH.
    fn fill_range(&mut self, accounts: &[u32]) {
        self.must(|draft| draft.range(FIRST, Some(&range(100, 3_000))));
        accounts
            .iter()
            .for_each(|it| _ = self.transfer(BANK, cash(Deposit, &it.to_string(), *it, 99)));
    }
}

#[test]
fn only_a_custodian_moves_money_once_keys_are_required() {
    let mut venue = funded();
    let asked = cash(Withdraw, "out", 10, 1);
    assert_eq!(venue.transfer(1, asked), ["1: NotAuthorized 0"]);
    assert_eq!(venue.transfer(ADMIN, asked), ["9: Done"]);
    venue.must(|draft| draft.settings(&SettingsEntry { requires_keys: true, ..zeroed() }));
    venue.restart();
    assert_eq!(venue.transfer(ADMIN, asked), ["9: NotAuthorized 0"]);
    assert_eq!(venue.transfer(BANK, asked), ["3: Done again"]);
    assert_eq!(venue.try_order(BANK, order(1, Buy, 5, 99)), ["3: NotAuthorized 0"]);
    venue.must(|draft| draft.key(BANK.into(), &KeyEntry { is_revoked: true, ..custodian() }, ""));
    assert_eq!(venue.transfer(BANK, asked), ["3: NotAuthorized 0"]);
}

#[test]
fn a_firm_sees_its_own_accounts_and_a_custodian_all() {
    let mut venue = funded();
    assert_eq!(venue.balances(1, 0, 0), ["1: 10 has 1000+0 CASH", "1: 1 balances"]);
    for account in [20, 99, Account::FEES.0] {
        assert_eq!(venue.balances(1, account, 0), ["1: NotAuthorized 1"]);
    }
    assert_eq!(venue.balances(BANK, 20, 0), ["3: 20 has 10+0 COIN", "3: 1 balances"]);
    assert_eq!(venue.balances(BANK, 0, 0), ["3: ConditionallyRequiredFieldMissing 1"]);
}

#[test]
fn pages_list_each_balance_of_a_firm_once() {
    let mut venue = funded();
    let mut accounts = (100..300).chain([3_000]).collect::<Vec<_>>();
    venue.fill_range(&accounts);
    venue.must(|draft| draft.accounts(FirmId(2), &[Account(20), Account(100)]));
    venue.must(|draft| draft.accounts(FIRST, &[Account(10), Account(101)]));
    accounts[0] = 10;
    let mut told = Vec::new();
    let mut asked = BalanceQuery::default();
    while told.is_empty() || asked.cursor != 0 {
        venue.request(1, Command::balances, &asked);
        let Ok(ReportBody::BalancesEnd(end)) = venue.reports.last().unwrap().1.parse() else {
            panic!("{:?}", venue.reports)
        };
        assert!(end.count <= limits::PAGE_BALANCES_MAX && end.cursor != asked.cursor);
        asked.cursor = end.cursor;
        told.extend(venue.accounts_told(1));
    }
    assert_eq!(told, accounts);
    venue.request(1, Command::balances, &BalanceQuery { cursor: u64::MAX, ..asked });
    assert_eq!(venue.heard(), ["1: 0 balances"]);
}

#[test]
fn a_listener_hears_what_it_may_see_across_a_snapshot_until_it_stops() {
    let mut venue = funded();
    [1, BANK].into_iter().for_each(|it| _ = venue.balances(it, 0, 1));
    assert_eq!(venue.try_order(1, order(1, Buy, 50, 0))[1], "1: 10 has 495+505 CASH");
    venue.restart();
    venue.enter(2, order(1, Sell, 50, 0));
    let told = [1, 2, BANK].map(|it| venue.accounts_told(it));
    assert_eq!(told, [vec![10, 10], vec![], vec![10, 10, 20, 20, Account::FEES.0]]);
    let unfilled = NewOrder { time_in_force: TimeInForce::Ioc, ..order(2, Buy, 5, 0) };
    assert_eq!(venue.try_order(1, unfilled), ["1: new", "1: canceled ImmediateOrCancel"]);
    venue.balances(1, 0, 2);
    assert_eq!(
        venue.transfer(BANK, cash(Withdraw, "all", 10, 500)),
        ["3: Done", "3: 10 has 0+0 CASH"]
    );
}

#[test]
fn more_news_than_the_outbox_takes_reaches_each_listener_once() {
    let mut venue = funded();
    let accounts = (100..160).collect::<Vec<_>>();
    venue.fill_range(&accounts);
    accounts.iter().for_each(|it| _ = venue.enter(1, order((*it).into(), Buy, 5, *it)));
    [1, BANK, ADMIN].into_iter().for_each(|it| _ = venue.balances(it, 0, 1));
    venue.send(1, cancel_all(MassActionScope::AllOrders));
    [1, BANK, ADMIN].into_iter().for_each(|it| assert_eq!(venue.accounts_told(it), accounts));
}

#[test]
fn a_revoked_key_hears_no_more_balances() {
    let mut venue = funded();
    for (client, entry) in [(1, key(1)), (BANK, custodian())] {
        venue.balances(client, 0, 1);
        venue.must(|draft| draft.key(client.into(), &KeyEntry { is_revoked: true, ..entry }, ""));
    }
    for (id, account) in [("a", 10), ("b", 99), ("c", 10)] {
        assert_eq!(venue.transfer(ADMIN, cash(Deposit, id, account, 1)), ["9: Done"]);
        venue.restart();
    }
}

#[test]
fn a_bust_takes_back_spent_proceeds_and_the_debt_blocks_withdrawals() {
    let mut venue = funded();
    venue.enter(1, order(1, Buy, 50, 0));
    assert_eq!(venue.try_order(2, order(1, Sell, 50, 0))[2], "2: gets -10 and 500 less 5");
    venue.transfer(BANK, cash(Withdraw, "proceeds", 20, 495));
    let [size, value, fees @ ..] = [10, 500, 0, 5].map(Money::new);
    let funds = TradeFunds { size, value, fees, base: AssetId(1), quote: AssetId(2), reserved: 0 };
    let sides = FIRMS.map(|id| {
        let session = SessionUuid([id; 16]);
        let account = Account(10 * u32::from(id));
        BustSide { session, account, key_id: id.into(), firm: FirmId(id.into()), ..zeroed() }
    });
    let entry = BustEntry { qty: Qty(10), symbol: SYMBOL, ..zeroed() };
    let twice = venue.change(|draft| {
        (0..2).fold(draft, |it, _| it.bust(TrdMatchId(1), &entry, &sides, Some(&funds)))
    });
    assert!(twice.is_err(), "one change busts a trade twice");
    let outcomes = [(); 2]
        .map(|()| venue.change(|it| it.bust(TrdMatchId(1), &entry, &sides, Some(&funds))).is_ok());
    assert_eq!(outcomes, [true, false]);
    assert_eq!(
        venue.heard()[1..],
        ["1: gets -10 and 500 less 0", "2: bust of 1 Sell", "2: gets 10 and -500 less -5"]
    );
    venue.restart();
    assert_eq!(venue.balances(2, 0, 0)[..2], ["2: 20 has 10+0 COIN", "2: 20 has -495+0 CASH"]);
    let coin = |id| Transfer::new(Withdraw, id, Account(20), 1, &assets()[0]);
    assert_eq!(venue.transfer(BANK, coin("early")), ["3: Owes"]);
    venue.transfer(BANK, cash(Deposit, "debt", 20, 495));
    assert_eq!(venue.transfer(BANK, coin("late")), ["3: Done"]);
}

#[test]
fn a_bust_cancels_the_orders_whose_funds_it_takes_away() {
    let mut venue = funded();
    venue.enter(1, order(1, Buy, 50, 0));
    venue.enter(2, order(1, Sell, 50, 0));
    venue.enter(1, order(2, Sell, 90, 0));
    venue.enter(2, order(2, Buy, 40, 0));
    assert_eq!(venue.book().len(), 2);
    let [size, value, fees @ ..] = [10, 500, 0, 5].map(Money::new);
    let funds = TradeFunds { size, value, fees, base: AssetId(1), quote: AssetId(2), reserved: 0 };
    let sides = [10, 20].map(|id| BustSide { account: Account(id), ..zeroed() });
    let entry = BustEntry { qty: Qty(10), symbol: SYMBOL, ..zeroed() };
    venue.heard();
    venue.must(|it| it.bust(TrdMatchId(1), &entry, &sides, Some(&funds)));
    let heard = venue.heard();
    assert!(heard.iter().all(|it| !it.contains("canceled")), "a bust ends its record: {heard:?}");
    venue.restart();
    let sweep = NewOrder { time_in_force: TimeInForce::Ioc, ..order(3, Buy, 90, 0) };
    let heard = venue.try_order(ADMIN, NewOrder { account: Account(10), ..sweep });
    assert_eq!(heard[..2], ["1: canceled Killed", "2: canceled Killed"]);
    assert_eq!(venue.book().len(), 0);
    assert_eq!(venue.balances(2, 0, 0)[0], "2: 20 has 10+0 COIN");
}

#[test]
fn a_bust_that_was_drafted_for_other_decimals_is_refused() {
    let mut venue = funded();
    let [size, value, fees @ ..] = [1, 50, 0, 0].map(Money::new);
    let funds = TradeFunds { size, value, fees, base: AssetId(1), quote: AssetId(2), reserved: 0 };
    let sides = [10, 20].map(|id| BustSide { account: Account(id), ..zeroed() });
    let entry = BustEntry { qty: Qty(1), symbol: SYMBOL, ..zeroed() };
    let finer = [assets()[0], Asset { decimals: 10, ..assets()[1] }];
    venue.must(|draft| draft.asset(&finer[1]));
    let outcomes = [assets(), finer].map(|of| {
        venue.change(|it| it.bust(TrdMatchId(1), &entry, &sides, Some(&funds)).expect_decimals(of))
    });
    assert_eq!(outcomes, [Err(ChangeRefusal::Outdated), Ok(())]);
}

#[test]
fn a_freeze_stops_withdrawals_across_a_snapshot_until_it_ends() {
    let mut venue = funded();
    venue.must(|draft| draft.freeze(Account(10), true));
    venue.restart();
    assert_eq!(venue.transfer(BANK, cash(Withdraw, "a", 10, 1)), ["3: Owes"]);
    assert_eq!(venue.try_order(1, order(1, Buy, 5, 0)), ["1: new"]);
    venue.must(|draft| draft.freeze(Account(10), false));
    assert_eq!(venue.transfer(BANK, cash(Withdraw, "b", 10, 1)), ["3: Done"]);
}

#[test]
fn only_the_admin_api_reverses_and_that_cancels_the_orders_that_held_the_money() {
    let mut venue = funded();
    venue.enter(1, order(1, Buy, 50, 0));
    let returned = |id| cash(Withdraw, id, 10, 1_000).with_reversal(true);
    assert_eq!(venue.transfer(BANK, returned("a")), ["3: InsufficientFunds"]);
    venue.apply(Command::transfer(SessionSlot::NONE, SeqNo(7), &returned("b")));
    assert_eq!(venue.heard(), ["1: canceled Killed"]);
    assert_eq!(venue.balances(1, 0, 0), ["1: 0 balances"]);
}

#[test]
fn a_transfers_texts_outlive_a_snapshot_but_not_a_term() {
    let mut venue = funded();
    let reason = "Rückbuchung ".repeat(20);
    for part in TransferText::parts(TransferField::Reason, &reason) {
        venue.apply(Command::transfer_text(&part));
        venue.restart();
    }
    assert_eq!(venue.fast.transfer_text(TransferField::Reason), reason.as_bytes());
    venue.start(RulesVersion::CURRENT);
    assert_eq!(venue.fast.transfer_text(TransferField::Reason), b"");
}

#[test]
fn a_listing_takes_as_many_records_for_a_million_accounts_as_for_a_thousand() {
    let pages = |rules, accounts: u32| {
        let mut venue = funded();
        let last = 99 + accounts;
        venue.must(|draft| draft.range(FIRST, Some(&range(100, last))));
        for account in [100, last, last + 1] {
            venue.transfer(BANK, cash(Deposit, &account.to_string(), account, 1));
        }
        venue.start(rules);
        let mut told = Vec::new();
        let mut cursors = vec![0];
        while cursors.len() == 1 || cursors.last() != Some(&0) {
            let asked = BalanceQuery { cursor: *cursors.last().unwrap(), ..zeroed() };
            venue.request(1, Command::balances, &asked);
            told.extend(venue.accounts_told(1));
            let Ok(ReportBody::BalancesEnd(end)) = venue.reports.last().unwrap().1.parse() else {
                panic!("{:?}", venue.reports)
            };
            cursors.push(end.cursor);
        }
        assert_eq!(told, [10, 100, last]);
        cursors.len() - 1
    };
    assert_eq!([1_000, 1_000_000].map(|it| pages(RulesVersion::CURRENT, it)), [1, 1]);
    assert_eq!(pages(RulesVersion(5), 1_000), 2, "old records keep their old pages");
}

#[test]
fn a_range_gives_its_accounts_to_one_firm_and_its_rates() {
    let mut venue = funded();
    venue.fill_range(&[3_000]);
    assert!(venue.change(|draft| draft.range(FirmId(2), Some(&range(3_000, 3_001)))).is_err());
    venue.must(|draft| draft.fees(FIRST, Some(&Fees { taker: Fees::WHOLE, ..zeroed() })));
    venue.restart();
    assert_eq!(venue.try_order(2, order(1, Buy, 4, 3_000)), ["2: NotAuthorized 1"]);
    assert_eq!(venue.try_order(1, order(1, Buy, 4, 3_001)), ["1: NotAuthorized 1"]);
    venue.enter(1, order(1, Buy, 4, 3_000));
    assert_eq!(venue.balances(1, 3_000, 0)[0], "1: 3000 has 19+80 CASH");
    venue.must(|draft| draft.range(FIRST, None));
    assert_eq!(venue.balances(1, 3_000, 0), ["1: NotAuthorized 1"]);
}

#[test]
fn one_change_cannot_overlap_two_ranges_or_name_two_assets_alike() {
    let mut venue = funded();
    let both = range(100, 200);
    let both = Some(&both);
    assert!(venue.change(|draft| draft.range(FIRST, both).range(FirmId(2), both)).is_err());
    let [third, fourth] = [3, 4].map(|id| Asset::new(AssetId(id), "GOLD", 0));
    assert!(venue.change(|draft| draft.asset(&third).asset(&fourth)).is_err());
}

#[test]
fn after_a_restore_only_an_operator_withdraws_until_it_reconciles() {
    let mut venue = funded();
    let now_us = 1_800_000_000_000_000;
    venue.term = Term(2);
    venue.start(RulesVersion::CURRENT);
    assert!(!venue.fast.machine().status().is_unreconciled, "a failover loses nothing");
    venue.term = Term(now_us);
    venue.now = Nanos(now_us * 1_000);
    venue.start(RulesVersion::CURRENT);
    venue.restart();
    assert!(venue.reconnect(BANK, BANK.into(), true));
    let lost = Transfer { is_reentry: true, ..cash(Withdraw, "lost", 10, 999) };
    assert_eq!(venue.transfer(BANK, lost), ["3: Unreconciled"]);
    venue.apply(Command::transfer(SessionSlot::NONE, SeqNo(7), &lost));
    let (request, outcome) = venue.fast.transfer_receipts()[0];
    assert_eq!((request, outcome.result), (SeqNo(7), TransferResult::Done));
    venue.must(|draft| draft.reconcile());
    assert_eq!(venue.transfer(BANK, lost), ["3: Done again"]);
    assert_eq!(venue.transfer(BANK, cash(Withdraw, "rest", 10, 1)), ["3: Done"]);
}

#[test]
fn after_a_restore_money_that_was_paid_out_buys_nothing() {
    let mut venue = funded();
    venue.enter(1, order(1, Buy, 50, 0));
    venue.term = Term(1_800_000_000_000_000);
    venue.start(RulesVersion::CURRENT);
    venue.restart();
    assert_eq!(venue.try_order(2, order(1, Sell, 50, 0)), ["2: ExchangeClosed"]);
    assert_eq!(venue.try_order(2, NewOrder { symbol: OTHER, ..order(2, Sell, 50, 0) }), ["2: new"]);
    let lost = Transfer { is_reentry: true, ..cash(Withdraw, "lost", 10, 999) };
    venue.apply(Command::transfer(SessionSlot::NONE, SeqNo(7), &lost));
    assert_eq!(venue.heard(), ["1: canceled Killed"]);
    venue.must(|draft| draft.reconcile());
    assert_eq!(venue.try_order(2, order(3, Sell, 50, 0)), ["2: new"]);
}

#[test]
fn a_funded_instrument_is_neither_moved_nor_split() {
    let mut venue = funded();
    assert_eq!(venue.step(MoveStep::Freeze, 1), Err(MoveRefusal::Funded));
    assert!(venue.change(|draft| draft.split(&Split { symbol: SYMBOL, new: 2, old: 1 })).is_err());
    assert_eq!(venue.try_order(1, order(1, Buy, 5, 0)), ["1: new"]);
}

#[test]
fn a_custodian_whose_whole_session_is_lost_reveals_an_old_image() {
    let mut venue = funded();
    venue.now.0 += 1_000_000_000;
    venue.must(|draft| draft.reconcile());
    venue.now.0 += 1_000_000_000;
    venue.start(RulesVersion::CURRENT);
    for (key_id, is_believed) in [(1, false), (BANK.into(), true)] {
        let uuid = SessionUuid([77; 16]);
        let last_index = Index(9_999);
        let last_number = ReportNo(1);
        let ask = EstablishSession {
            uuid,
            key_id,
            last_term: venue.term,
            last_index,
            last_number,
            ..zeroed()
        };
        venue.apply(Command::establish(SessionSlot::NONE, SeqNo(0), &ask));
        assert_eq!(venue.fast.machine().status().is_unreconciled, is_believed);
    }
}

#[test]
fn the_feed_corrects_an_indicative_price_within_a_second_of_a_transfer() {
    let mut venue = funded();
    venue.change_session(270_104);
    venue.must(|it| it.phase(SYMBOL, TradingPhase::OpeningAuction, Some(Price(50))));
    venue.enter(2, NewOrder { qty: Qty(10), ..order(1, Sell, 200, 0) });
    let market = NewOrder { ord_type: OrdType::Market, price: Price::NULL, ..order(1, Buy, 0, 0) };
    venue.enter(1, NewOrder { qty: Qty(10), time_in_force: TimeInForce::Day, ..market });
    let last_paired = |venue: &Cluster| {
        let bodies = venue.feed.iter().filter_map(|it| feed::decode(it.channel, it.bytes()));
        bodies.fold(None, |last, message| match message.body {
            feed::Body::Imbalance { paired, .. } => Some(paired),
            _ => last,
        })
    };
    assert_eq!(last_paired(&venue), Some(Qty(0)));
    venue.transfer(BANK, cash(Deposit, "more", 10, 2_000));
    venue.restart();
    let deadline = venue.now.0 + SECOND;
    while venue.fast.due().0 <= deadline {
        venue.now = venue.now.max(venue.fast.due());
        venue.apply(Command::tick());
    }
    assert_eq!(last_paired(&venue), Some(Qty(10)));
}
