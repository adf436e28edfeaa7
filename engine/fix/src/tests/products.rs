//! Contracts, tick tables, signed prices and auction orders, in every version.

use super::{Rig, START_NS};
use crate::{SECOND_NS, Version};
use gavel_contract::VenueMachine;
use gavel_session::reference_data::Draft;
use gavel_types::*;
use std::assert_matches;

const AMZN: SymbolId = SymbolId(1);
const CENT: i64 = 10_000_000;
pub(super) const VERSIONS: [Version; 3] = [Version::Fix42, Version::Fix44, Version::Fixt11];

impl Rig {
    pub(super) fn commit(&mut self, draft: &Draft) -> &mut Self {
        draft.commands(self.node.index, None, b"").into_iter().for_each(|it| self.node.apply(it));
        self
    }

    fn turn_to(&mut self, phase: TradingPhase) -> &mut Self {
        self.commit(Draft::default().phase(AMZN, phase, None))
    }

    /// A rig whose AMZN has this product, and trades from -500 on.
    fn signed(version: Version, product: &Product) -> Self {
        let mut rig = Self::logged_on(version);
        let old = rig.node.machine.machine().symbol_state(AMZN).unwrap().definition;
        let new = DefineSymbol { price_min: Price(-50_000 * CENT), ..old };
        rig.commit(Draft::default().specify(&new, product, false));
        rig.node.instruments.insert_with(rig.node.notice(AMZN, "AMZN"), product);
        rig
    }

    pub(super) fn buy(&mut self, fields: &str) -> &mut Self {
        self.order(&format!("{fields}|55=AMZN|54=1"))
    }

    pub(super) fn change_gateway(&mut self) {
        self.kill_gateway();
        self.logon("").expect("35=A");
        self.received.clear();
    }
}

fn future() -> Product {
    let row = |(from, tick)| TickRow { from: Price(from * CENT), tick: Price(tick * CENT) };
    let contract = Contract {
        expires: Nanos(START_NS + 3_600 * SECOND_NS),
        multiplier: 250_000_000,
        qty_min: Qty(2),
        value_min: 1_500_000_000,
        funding: <_>::default(),
        currency: Name::cut("EUR"),
    };
    Product { contract, ticks: TickTable::new("", &[(0, 1), (1_000, 5)].map(row)).unwrap() }
}

#[test]
fn prices_of_zero_and_below_are_prices_also_at_the_next_gateway() {
    for version in VERSIONS {
        let mut rig = Rig::signed(version, &Product::default());
        rig.node.other(Side::Sell, 2, -100);
        rig.buy("D|11=A|38=3|40=2|44=0|99=0").expect("39=0|44=0|99=");
        rig.expect("39=1|31=-1|6=-1|44=0");
        rig.buy("D|11=B|38=1|40=4|44=-7.5|99=0").expect("39=0|44=-7.5|99=0");
        rig.buy("G|11=C|41=B|38=1|40=4|44=-7.5|99=2").expect("150=5|99=2");
        rig.buy("G|11=D|41=C|38=1|40=4|44=-7.5|99=0").expect("150=5|99=0");
        rig.change_gateway();
        rig.node.other(Side::Sell, 1, 0);
        rig.expect("39=2|31=0|6=-0.666666667");
        rig.expect("11=D|99=0|58=Stop price reached");
        rig.order("D|11=E|55=AMZN|54=2|38=1|40=1|44=0").expect("39=0|44=");
        rig.expect("31=-7.5");
    }
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.buy("D|11=A|38=1|40=3|99=2").expect("39=0");
    rig.buy("G|11=B|41=A|38=2|40=3|99=0").expect("150=5|99=2");
}

#[test]
fn an_order_keeps_its_auction_through_replaces_and_a_takeover() {
    for version in VERSIONS {
        let close = if version == Version::Fix42 { "40=5|59=0" } else { "40=1|59=7" };
        let mut rig = Rig::logged_on(version);
        rig.buy("D|11=A|38=1|40=1|59=2").expect("39=8|59=2|103=2");
        rig.turn_to(TradingPhase::OpeningAuction);
        rig.buy("D|11=B|38=1|40=3|99=1|59=2")
            .expect("58=A stop order cannot have TimeInForce (59) 2 or 7");
        rig.buy("D|11=C|38=1|40=2|44=1|59=2").expect("39=0|59=2");
        rig.buy("G|11=D|41=C|38=2|40=2|44=1|59=0").expect("35=9|58=Tag 59 cannot be replaced");
        rig.buy("G|11=E|41=C|38=2|40=2|44=1").expect("150=5|59=2");
        rig.buy(&format!("D|11=F|38=1|{close}")).expect("39=0|44=").has(close);
        rig.change_gateway();
        rig.turn_to(TradingPhase::Continuous).expect("11=E|39=C|59=2");
        rig.buy(&format!("G|11=G|41=F|38=5|{close}")).expect("150=5|151=5").has(close);
        rig.node.other(Side::Sell, 3, 200);
        rig.turn_to(TradingPhase::ClosingAuction).expect("11=G|58=Closing auction begun");
        rig.turn_to(TradingPhase::Closed).expect("32=3|31=2").has(close);
        rig.expect("11=G|39=C");
    }
}

#[test]
fn an_auctions_fill_has_neither_added_nor_removed_liquidity() {
    for (version, liquidity) in VERSIONS.into_iter().zip(["851=", "851=", "851=4|1057=N"]) {
        let mut rig = Rig::logged_on(version);
        rig.turn_to(TradingPhase::OpeningAuction).buy("D|11=A|38=2|40=2|44=2").expect("39=0");
        rig.node.other(Side::Sell, 1, 200);
        rig.turn_to(TradingPhase::Continuous).expect("32=1|39=1").has(liquidity);
        let (_, binary) = rig.node.reports.last().unwrap().last().unwrap();
        assert_matches!(binary, crate::Report::Trade(fill, _) if !fill.is_auction());
        rig.node.other(Side::Sell, 1, 200);
        rig.expect("32=1|39=2").has(if version == Version::Fix42 { "851=" } else { "851=1" });
    }
}

#[test]
fn a_market_order_in_a_call_is_replaced_and_cancelled() {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.turn_to(TradingPhase::OpeningAuction).buy("D|11=A|38=1|40=1").expect("39=0|44=");
    rig.buy("G|11=B|41=A|38=2|40=1|44=0").expect("150=5|151=2|44=");
    rig.send("H|11=B|55=AMZN|54=1").expect("150=I|39=0|44=");
    rig.buy("F|11=C|41=B").expect("39=4|44=");
    rig.send("H|11=none|55=AMZN|54=1").expect("150=I|39=8|44=");
}

#[test]
fn a_product_is_told_in_the_fields_of_each_version_and_an_order_may_repeat_them() {
    let text = "58=tick 0.01 lot 1 qty_min 2 value_min 1.5 expires 20260621-13:00:00.000 \
                ticks 0.01 from 0, 0.05 from 10";
    for version in VERSIONS {
        let mut rig = Rig::signed(version, &future());
        let maturity = if version == Version::Fix42 { "200=202606|205=21" } else { "541=20260621" };
        let own = format!("{maturity}|231=0.25|15=EUR");
        rig.send("c|320=A|321=0|55=AMZN").expect(&own).has(text);
        rig.buy(&format!("D|11=A|38=2|40=2|44=9|{own}")).expect("39=0");
        rig.buy("D|11=B|38=2|40=2|44=9|15=USD")
            .expect("39=8|58=Currency (15) must be EUR for this instrument");
        rig.buy("G|11=C|41=A|38=2|40=2|44=8|15=USD").expect("35=9");
        rig.buy("D|11=D|38=2|40=2|44=9|231=1").expect("39=8|103=1");
        rig.buy("D|11=E|38=2|40=2|44=9|200=202609").expect("39=8|103=1");
        rig.order("D|11=F|55=BTC|54=1|38=2|40=2|44=9|15=USD|231=1").expect("39=0");
        let rules = match version {
            Version::Fix42 => continue,
            Version::Fix44 => text,
            Version::Fixt11 => "1079=13:00:00Z|1205=2|1206=0|1207=10|1208=0.01|58=value_min 1.5",
        };
        rig.send("x|320=B|559=4|263=1").expect("146=2|562=2").has(&own).has(rules);
        rig.session.on_instrument(
            rig.now(),
            &rig.node.notice(AMZN, "AMZN"),
            None,
            &rig.node.instruments,
        );
        rig.expect("146=1").has(rules);
    }
}

#[test]
fn a_standard_field_is_honoured_or_refused_with_its_true_reason() {
    for version in VERSIONS {
        let mut rig = Rig::signed(version, &future());
        let order = |rig: &mut Rig, more: &str, answer: &str| {
            rig.buy(&format!("D|11={}|38=2|40=2|44=9|{more}", rig.number)).expect(answer);
        };
        order(&mut rig, "63=0|167=FUT|200=202606|81=0|121=N|120=EUR|140=9", "150=0");
        order(&mut rig, "63=2", "150=8|58=SettlType (63) must be 0");
        order(&mut rig, "167=OPT", "150=8|103=1");
        order(&mut rig, "211=1", "35=3|58=The venue does not support this tag in this message");
        if version != Version::Fix42 {
            order(&mut rig, "461=FXXXXX|423=2|854=1|544=1|775=0|470=DE", "150=0");
            order(&mut rig, "211=1", "35=3|373=99");
            order(&mut rig, "423=9", "150=8|103=11|58=PriceType (423) must be 2");
        }
        rig.order("D|11=x|55=BTC|167=FUT|54=1|38=2|40=2|44=9").expect("150=8|103=1");
    }
}
