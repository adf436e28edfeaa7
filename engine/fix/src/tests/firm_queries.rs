//! What a firm may ask: prices and auctions' causes, its limits, its fills, and all its orders.

use super::Rig;
use super::products::VERSIONS;
use crate::{Config, FillsItem, LastTrade, Version};
use gavel_contract::VenueMachine;
use gavel_session::reference_data::Draft;
use gavel_types::*;
use std::assert_matches;

const AMZN: SymbolId = SymbolId(1);
const UNIT: i64 = 1_000_000_000;
const FIRM: &str = "1461=1|1462=acme|1463=D|1464=1";

/// The test node has no keys, so it takes the binary client's orders for the firm's too.
fn of_a_firm(version: Version) -> Rig {
    let firm = Some("acme".to_owned());
    Rig::logged_on_with(Config { firm, ..Config::new(version, "FIRM", "GAVEL") })
}

#[test]
fn a_status_and_a_definition_have_the_prices_of_the_moment_and_delay_no_order() {
    for version in VERSIONS {
        let mut rig = Rig::logged_on(version);
        rig.send("e|324=a|55=AMZN|263=0").expect("35=f|326=17|31=|332=|333=");
        rig.commit(Draft::default().bands(&SetBands {
            request_id: 1,
            low: Price(5 * UNIT),
            high: Price(20 * UNIT),
            dynamic: Price(0),
            symbol: AMZN,
            action: BandAction::Reject,
            reserved: [0; 3],
        }));
        rig.node.other(Side::Buy, 1, 1_000);
        rig.node.other(Side::Sell, 1, 1_000);
        rig.last_trade = None;
        rig.send("e|324=b|55=AMZN|263=0").send("c|320=c|321=0|55=AMZN");
        rig.buy("D|11=o|38=1|40=2|44=9").expect("150=0");
        rig.last_trade = Some(LastTrade::Absent);
        rig.expect("35=f|324=b|31=10|332=20|333=5");
        let definition = rig.expect("35=d|320=c");
        let text = definition.get("58").unwrap();
        assert!(text.contains(" band_low 5 band_high 20 ") && text.ends_with(" last 10"), "{text}");
        if version == Version::Fixt11 {
            rig.send("x|320=d|559=0|55=AMZN").expect("35=y|1148=5|1149=20");
        }
    }
}

#[test]
fn a_volatility_auction_is_not_reported_as_the_opening() {
    for (version, more) in
        VERSIONS.into_iter().zip(["58=", "58=VolatilityAuction", "58=VolatilityAuction|1174=3"])
    {
        let mut rig = Rig::logged_on(version);
        rig.send("e|324=a|55=AMZN|263=1").expect("326=17");
        let phase = TradingPhase::OpeningAuction;
        let notice = InstrumentNotice { phase, ..rig.node.notice(AMZN, "AMZN") };
        let status = rig.node.machine.machine().instrument_status(AMZN).unwrap();
        let opening = if version == Version::Fix42 { "326=5" } else { "326=22|1174=" };
        for (cause, told) in [
            (AuctionCause::Scheduled, opening),
            (AuctionCause::Volatility, &format!("326=6|{more}")),
        ] {
            let status = InstrumentStatus { phase, cause, ..status };
            rig.session.on_instrument(rig.now(), &notice, Some(&status), &rig.node.instruments);
            rig.expect(told);
        }
    }
}

#[test]
fn a_firm_reads_its_limits_and_fee_rates() {
    let mut rig = Rig::funded(Version::Fixt11);
    rig.commit(Draft::default().limit(&ScopedLimits {
        holder: HolderId { firm: FirmId::NONE, account: Account(2) },
        symbol: AMZN,
        collar_millionths: 0,
        currency: Name::default(),
        qty_max: Qty(7),
        position_max: Qty(70),
        value_max: 0,
    }));
    let account = "453=1|448=2|447=D|452=24";
    let report = rig.send(&format!("CL|1666=a|{account}|1534=1|1535=1|1536=AMZN")).expect("35=CM");
    report.has("1666=a|1511=0|1677=2|58=maker_fee -0.001 taker_fee 0.01 auction_fee 0");
    let entry = "|1691=2|1692=D|1693=24|1672=0|1669=1|1529=2|1530=10|1531=7|1530=2|1531=70|";
    assert!(report.0.contains(entry), "{report:?}");
    rig.send("CL|1666=b").expect("35=CM|1511=1");
    rig.send("CL|1666=c|1534=1|1535=1|1536=MSFT").expect("35=CM|1511=2");
    rig.send("CL|1666=d|1760=2|1534=1|1535=1|1536=AMZN").expect("35=CM|1511=5");
}

fn fill(exec_id: u64, side: Side, is_busted: bool) -> FillsItem {
    FillsItem::Fill(PastFill {
        request_id: 1,
        session: SessionUuid([1; 16]),
        order_id: OrderId(9),
        cl_ord_id: ClOrdId(8),
        exec_id: ExecId(exec_id),
        trd_match_id: TrdMatchId(3),
        time: Nanos(super::START_NS),
        price: Price(10 * UNIT),
        qty: Qty(1_500),
        qty_scale: 3,
        symbol: SymbolId(2),
        account: Account(7),
        side,
        is_aggressor: true,
        is_busted,
        fee: Money::new(25),
        fee_asset: Asset::new(AssetId(1), "USD", 2),
    })
}

#[test]
fn a_list_of_fills_is_filtered_marks_busts_and_fails_if_it_may_lack_some() {
    for version in [Version::Fix44, Version::Fixt11] {
        for (has_gap, end) in [(false, "749=0|750=1"), (true, "749=99|750=2")] {
            let mut rig = Rig::logged_on(version);
            rig.send("AD|568=s|569=0|263=1").expect("35=AQ|568=s|749=8|750=2");
            rig.send("AD|568=u|569=1|55=MSFT").expect("35=AQ|749=1");
            rig.send("AD|568=a|569=1|55=BTC|54=1").send("AD|568=b|569=0").expect("568=b|750=2");
            assert!(rig.session.take_fills_query(rig.now()));
            let next = FillsCursor::default();
            let last = FillsItem::End(FillsEnd { request_id: 1, next, is_last: true, has_gap });
            let fills =
                [fill(1, Side::Buy, false), fill(2, Side::Sell, false), fill(3, Side::Buy, true)];
            let mut list = fills.into_iter().chain([last]);
            rig.session.on_fills(rig.now(), &rig.node.instruments, || list.next());
            rig.expect("35=AE|568=a|150=F|17=1|880=3|55=BTC|32=1.5|31=10|75=20260621")
                .has("54=1|37=9|11=8|1=7|12=0.25|479=USD");
            rig.expect("35=AE|150=H|487=1|17=3");
            rig.expect(&format!("35=AQ|568=a|748=2|{end}"));
        }
    }
}

#[test]
fn a_request_for_many_orders_reaches_other_sessions_only_if_it_names_the_firm() {
    for version in [Version::Fix44, Version::Fixt11] {
        let mut rig = of_a_firm(version);
        (1..=600).for_each(|cents| rig.node.other(Side::Buy, 2, cents));
        rig.order("D|11=own|55=AMZN|54=2|38=1|40=2|44=99").expect("150=0");
        rig.send("AF|584=a|585=7").expect("11=own|911=1|912=Y");
        rig.send(&format!("AF|584=b|585=7|{FIRM}|54=2")).expect("584=b|11=own|911=1|912=Y");
        rig.send("AF|584=c|585=8|453=1|448=acme|447=D|452=1");
        rig.expect("150=I|584=c|39=0|55=AMZN|54=1|38=2|44=0.01|59=1|911=601|912=N");
        assert_eq!(rig.received.len(), 600);
        rig.received.pop_back().unwrap().has("912=Y");
        rig.received.clear();
        rig.send("q|11=d|530=7|60=NOW|1461=1|1462=other|1464=1").expect("35=r|531=0");
        rig.send("q|11=e|530=7|54=1|60=NOW|453=1|448=acme|447=D|452=1").expect("35=r|533=0");
        rig.send(&format!("q|11=f|530=1|55=AMZN|60=NOW|{FIRM}")).send("1|112=next");
        rig.expect("150=4|11=own");
        rig.expect("35=r|11=f|533=601");
        rig.expect("35=0|112=next");
        rig.change_gateway();
        rig.send(&format!("AF|584=g|585=7|{FIRM}")).expect("584=g|39=8|911=0|912=Y");
    }
}

#[test]
fn a_session_without_a_firm_reaches_no_other_sessions_order() {
    let mut rig = Rig::logged_on(Version::Fixt11);
    let id = rest_anothers_order(&mut rig);
    rig.send(&format!("AF|584=a|585=7|{FIRM}")).expect("39=8|58=The session has no firm");
    rig.send(&format!("CA|11=b|1373=3|1374=7|60=NOW|{FIRM}")).expect("35=BZ|1375=0");
    rig.buy(&format!("F|11=c|37={id}")).expect("35=9|102=1");
}

fn rest_anothers_order(rig: &mut Rig) -> OrderId {
    rig.node.other(Side::Buy, 2, 100);
    rig.node.reports[1].last().unwrap().1.execution().unwrap().0.order_id
}

#[test]
fn a_cancel_of_another_sessions_order_succeeds_only_if_it_cancels() {
    for version in VERSIONS {
        let mut rig = of_a_firm(version);
        let id = rest_anothers_order(&mut rig);
        rig.order(&format!("F|11=a|41=NONE|37={id}|55=AMZN|54=2")).expect("35=9|11=a|102=1");
        rig.buy(&format!("F|11=b|41=theirs|37={id}")).expect(&format!("150=4|39=4|11=b|37={id}"));
        assert_matches!(rig.node.reports[1].last().unwrap().1, crate::Report::Canceled(_));
        rig.change_gateway();
        rig.send("2|7=3|16=3").expect("43=Y|150=4|11=b|55=AMZN|151=0");
        rig.buy(&format!("F|11=c|41=NONE|37={id}")).expect("35=9|11=c");
    }
}

#[test]
fn another_sessions_order_id_decides_although_an_own_order_has_the_same_cl_ord_id() {
    let mut rig = of_a_firm(Version::Fix44);
    rig.buy("D|11=1|38=5|40=2|44=0.5").expect("150=0");
    let id = rest_anothers_order(&mut rig);
    rig.buy(&format!("G|11=a|41=1|37={id}|38=9|40=2|44=0.5")).expect("35=9|11=a");
    rig.buy(&format!("F|11=b|41=1|37={id}")).expect(&format!("150=4|11=b|37={id}"));
    assert_matches!(rig.node.reports[1].last().unwrap().1, crate::Report::Canceled(_));
    rig.buy(&format!("F|11=c|41=1|37={id}")).expect("35=9|11=c");
    rig.send("H|11=1|55=AMZN|54=1").expect("150=I|39=0|151=5");
    rig.buy("F|11=d|41=1|37=7").expect("150=4|11=d|41=1");
    let id = rest_anothers_order(&mut rig);
    rig.buy(&format!("F|97=Y|11=d|41=1|37={id}")).expect(&format!("150=4|11=d|37={id}"));
    rig.buy("D|11=20270104000001|38=5|40=2|44=0.5").expect("150=0");
    rig.buy("F|11=e|41=20270104000001|37=20270104000001").expect("150=4|11=e");
}
