//! Fees, lack of funds, orders by amount, and balances.

use super::order_identity::bust_all;
use super::products::VERSIONS;
use super::{Received, Rig};
use crate::Version;
use gavel_contract::VenueMachine;
use gavel_session::reference_data::Draft;
use gavel_types::*;

fn assets() -> [Asset; 2] {
    [Asset::new(AssetId(1), "COIN", 0), Asset::new(AssetId(2), "USDT", 18)]
}

impl Rig {
    /// Account 1 has 10 COINs, and account 2 has 100 USDT. A taker pays 1 %; a maker gets 0.1 %.
    pub(super) fn funded(version: Version) -> Self {
        let mut rig = Self::logged_on(version);
        let mut product = Product::default();
        let definition = rig.node.machine.machine().symbol_state(SymbolId(1)).unwrap().definition;
        let [base, quote] = assets();
        let fees = Fees { maker: -1_000_000, taker: 10_000_000, auction: 0 };
        product.contract.funding = Funding { base, quote, fees, reserved: 0 };
        rig.commit(Draft::default().asset(&base).asset(&quote).specify(
            &definition,
            &product,
            false,
        ));
        rig.node.instruments.insert_with(rig.node.notice(SymbolId(1), "AMZN"), &product);
        rig.deposit(1, 10, 0).deposit(2, 10_i128.pow(20), 1);
        rig
    }

    fn deposit(&mut self, account: u32, units: i128, nth: usize) -> &mut Self {
        let kind = TransferKind::Deposit;
        let asset = assets()[nth];
        let asked = Transfer::new(kind, "bank", Account(account), units, &asset);
        let asked = Transfer { number: self.node.index, ..asked };
        self.node.apply(Command::transfer(SessionSlot::NONE, SeqNo(0), &asked));
        self
    }

    fn hears_balances(&self) -> bool {
        self.node.machine.sessions()[0].hears_balances
    }
}

#[test]
fn fills_and_busts_of_an_order_by_amount_tell_their_fees_at_any_gateway() {
    for version in VERSIONS {
        let mut rig = Rig::funded(version);
        let asset = if version == Version::Fix42 { "13=3|15=USDT" } else { "13=3|479=USDT" };
        let expect_fees = |rig: &mut Rig, more: &str| {
            rig.expect(&format!("11=bid|32=3|12=0.3|{asset}|{more}"));
            rig.expect(&format!("11=ask|32=3|12=-0.03|{asset}|{more}"));
        };
        rig.order("D|11=ask|1=1|55=AMZN|54=2|38=5|40=2|44=10").expect("150=0|12=");
        rig.order("D|11=bid|1=2|55=AMZN|54=1|152=40|40=1").expect("150=0|38=3|152=40");
        expect_fees(&mut rig, "43=");
        rig.change_gateway();
        expect_fees(rig.send("2|7=4|16=5"), "43=Y");
        bust_all(&mut rig);
        expect_fees(&mut rig, if version == Version::Fix42 { "20=1" } else { "150=H" });
        rig.order("D|97=Y|11=bid|1=2|55=AMZN|54=1|152=40.0|40=1").expect("17=0|39=2");
        rig.order("D|97=Y|11=bid|1=2|55=AMZN|54=1|152=11|40=1").expect("150=0|38=1");
    }
}

#[test]
fn texts_name_a_lack_of_funds_and_an_instruments_assets() {
    let says = |it: Received, text| assert!(it.get("58").unwrap().contains(text), "{it:?}");
    for version in VERSIONS {
        let mut rig = Rig::funded(version);
        says(rig.buy("D|11=a|1=2|38=10|40=2|44=10").expect("150=8|103=3"), "Insufficient funds");
        rig.buy("D|11=b|1=2|38=9|40=2|44=10").expect("150=0");
        says(rig.buy("G|11=c|41=b|38=11|40=2|44=10").expect("35=9"), "Insufficient funds");
        says(rig.order("D|11=d|55=BTC|54=1|152=4|40=1").expect("150=8"), "OrderQty (38)");
        says(rig.buy("D|11=e|1=2|152=4|40=2|44=1").expect("150=8"), "Tag 152");
        says(rig.send("c|320=q|321=0|55=AMZN").expect("35=d"), "base COIN quote USDT");
        if version != Version::Fix42 {
            says(rig.send("x|320=q|559=0|55=AMZN").expect("35=y"), "base COIN quote USDT");
        }
    }
}

#[test]
fn balances_are_exact_and_another_gateway_resends_the_same() {
    for version in [Version::Fix44, Version::Fixt11] {
        let mut rig = Rig::funded(version);
        rig.send("BB|50=DESK|909=q|1=2|263=1");
        let sent = [
            rig.expect("35=BA|57=DESK|909=q|1=2|15=USDT|899=100|900=100|901=0|58="),
            rig.expect("35=BG|57=DESK|909=q|945=2|946=0|911=1"),
            rig.deposit(1, 1, 1).deposit(2, 1, 1).expect("899=100.000000000000000001|58=Changed"),
            rig.send("BB|909=all").expect("35=BG|945=4|946=99"),
            rig.send("BB|909=r|1=nobody").expect("35=BG|945=4|946=9"),
        ];
        rig.change_gateway();
        assert!(!rig.hears_balances());
        rig.send("2|7=2|16=6");
        for first in sent {
            let fields = first.fields().filter(|it| !["9", "10", "52"].contains(&it.0));
            rig.expect(&Vec::from_iter(fields.map(|it| format!("{}={}", it.0, it.1))).join("|"));
        }
    }
}

#[test]
fn an_inquiry_with_a_currency_gets_only_that_asset() {
    for version in [Version::Fix44, Version::Fixt11] {
        let mut rig = Rig::funded(version);
        rig.deposit(2, 5, 0);
        rig.send("BB|909=a|725=0|938=0|1=2|15=usdt").expect("35=BA|909=a|15=USDT|899=100");
        rig.expect("35=BG|909=a|945=2|911=1");
        rig.send("BB|909=b|1=2|15=EUR").expect("35=BG|909=b|945=2|911=0");
        rig.send("BB|909=c|1=2|15=THIRTEENBYTES").expect("35=3|371=15|373=5");

        rig.send("BB|909=coin|1=3|15=COIN|263=1").expect("35=BG|911=0");
        rig.deposit(3, 1, 1).expect_nothing();
        rig.send("BB|909=usdt|1=3|15=USDT|263=1").expect("35=BA|15=USDT");
        rig.expect("35=BG|911=1");
        rig.deposit(3, 1, 0).expect("909=coin|15=COIN|58=Changed");
        rig.deposit(3, 1, 1).expect("909=usdt|15=USDT|58=Changed");
    }
}

#[test]
fn an_inquiry_with_an_unsupported_standard_field_is_refused_with_the_true_reason() {
    for version in [Version::Fix44, Version::Fixt11] {
        let mut rig = Rig::funded(version);
        for (fields, result, named) in [
            ("725=1|726=elsewhere", 4, "725"),
            ("726=elsewhere", 5, "726"),
            ("938=2|896=4|896=6", 8, "896"),
            ("55=AMZN", 8, "55"),
            ("715=20270104", 8, "715"),
        ] {
            rig.send(&format!("BB|909=q|1=2|{fields}"));
            let refusal = rig.expect(&format!("35=BG|909=q|945=4|946={result}"));
            assert!(refusal.get("58").unwrap().contains(named), "{refusal:?}");
        }
        rig.send("BB|909=q|1=2|725=2").expect("35=3|371=725|373=5");
    }
}

#[test]
fn a_subscription_ends_on_request_and_with_its_connection() {
    let mut rig = Rig::funded(Version::Fix44);
    rig.send("BB|909=q|1=3|263=1").expect("35=BG|911=0");
    rig.send("BB|909=q|263=2").expect("35=BG|945=2");
    assert!(!rig.hears_balances());
    rig.deposit(3, 1, 0).expect_nothing();
    assert!(rig.send("BB|909=q|1=3|263=1").hears_balances());
    rig.cut();
    assert!(!rig.hears_balances());
}

#[test]
fn a_slow_reader_skips_changes_and_gets_the_newest_balance() {
    let mut rig = Rig::funded(Version::Fix44);
    rig.send("BB|909=q|1=3|263=1").expect("35=BG");
    rig.is_reading = false;
    (0..1_000).for_each(|_| rig.deposit(3, 1, 0).run());
    rig.is_reading = true;
    rig.pass(200);
    assert!(rig.received.len() < 600);
    rig.received.iter().rfind(|it| it.get("35") == Some("BA")).unwrap().has("899=1000");
}
