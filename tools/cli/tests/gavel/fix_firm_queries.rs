//! A firm's orders and fills, and instruments' prices, through real gateways.

use crate::feed::{cluster, venue_with_a_feed};
use crate::fix::{PASSWORD, one_node, run};
use crate::fix_firm::Firm;
use crate::venue::{GAVEL, Venue};
use gavel_lab::gateways::PrivateGateways;

const TIME: &str = "60=20260101-00:00:00|";
const FIRM: &str = "1461=1|1462=a|1463=D|1464=1|";

/// More fills than a page of the node has, and than a gateway keeps for a session.
const FILLS: usize = 1_500;

#[test]
fn a_backup_session_has_its_firms_orders_and_fills_and_no_other_session_has() {
    let venue = Venue::new();
    let cluster = one_node(&venue);
    std::fs::write(venue.path("password"), "open sesame").unwrap();
    run(&venue, "venue instrument change ACME --qty-max 2000");
    run(&venue, "venue firm admit a --accounts 1");
    run(&venue, "venue firm admit b --accounts 2");
    for session in ["MAIN --firm a", "BACKUP --firm a", "B --firm b", "NONE"] {
        run(&venue, &format!("fix add {session} --password-file password"));
    }
    let gateways = PrivateGateways::start(GAVEL.as_ref(), &cluster, None).unwrap();
    let mut firms = ["MAIN", "BACKUP", "B", "NONE"].map(Firm::new);
    firms.iter_mut().for_each(|it| it.log_on(gateways.0[0].fix, PASSWORD));
    let [main, backup, other, none] = &mut firms;
    main.order("11=quote|54=1|38=2000|44=10");
    let id = main.next().has("150=0").get(37).to_owned();
    main.order("11=7|54=1|38=1|44=9");
    main.next().has("150=0");
    (0..FILLS).for_each(|nth| other.order(&format!("11=s{nth}|54=2|38=1|44=10")));
    let sold = Vec::from_iter((0..2 * FILLS).map(|_| other.next()));
    let bought = Vec::from_iter((0..FILLS).map(|_| main.next().has("150=F")));

    backup.send("AD", "568=day|569=0|");
    for fill in &bought {
        backup.next().has(&format!("35=AE|150=F|17={}|37={id}|1=1|54=1|32=1", fill.get(17)));
    }
    backup.next().has(&format!("35=AQ|568=day|748={FILLS}|750=1"));
    other.send("AD", &format!("568=one|569=1|37={}|", sold[0].get(37)));
    other.next().has("35=AE|11=s0|1=2|54=2");
    other.next().has("35=AQ|748=1");
    none.send("AD", "568=day|569=0|");
    none.next().has("35=AQ|748=0|750=1");
    none.order("11=theft|1=1|54=1|38=1|44=9");
    none.next().has("150=8|103=15");

    let cancel = |name| format!("11={name}|41=NONE|37={id}|55=ACME|54=1|{TIME}");
    for stranger in [other, none] {
        stranger.send("F", &cancel("no"));
        stranger.next().has("35=9|39=8");
        stranger.send("q", &format!("11=all|530=7|{FIRM}{TIME}"));
        stranger.next().has("35=r|531=0");
    }
    backup.send("AF", &format!("584=all|585=7|{FIRM}"));
    backup.next().has(&format!("37={id}|39=1|1=1|14={FILLS}|911=2|912=N"));
    backup.next().has("11=7|44=9|912=Y");
    backup.send("H", &format!("11=quote|37={id}|55=ACME|54=1|"));
    backup.next().has("150=I|39=1");
    backup.send("F", &cancel("pull"));
    backup.next().has(&format!("150=4|11=pull|37={id}|38=2000|14={FILLS}"));
    main.next().has("150=4|11=quote");
    backup.send("F", &cancel("again"));
    backup.next().has("35=9|11=again");
    backup.send("q", &format!("11=own|530=7|{TIME}"));
    backup.next().has("35=r|533=0");
    backup.send("q", &format!("11=all|530=7|{FIRM}{TIME}"));
    backup.next().has("35=r|533=1");
    main.next().has("150=4|11=7");
}

#[test]
fn each_gateway_tells_the_last_trade_that_stands_the_bands_and_the_cause_of_an_auction() {
    let venue = venue_with_a_feed("");
    let cluster = cluster(&venue);
    let gateways = PrivateGateways::start(GAVEL.as_ref(), &cluster, None).unwrap();
    let [mut maker, mut firm] = ["MAKER", "FIRM"].map(Firm::new);
    maker.log_on(gateways.0[0].fix, "");
    firm.log_on(gateways.0[1].fix, "");
    let mut count = 0;
    let mut order = |terms: &str, reports: usize| {
        count += 1;
        maker.order(&format!("11={count}|{terms}"));
        (0..reports).for_each(|_| drop(maker.next().has("35=8")));
    };
    let last_trade = |firm: &mut Firm| {
        firm.send("V", "262=s|263=0|264=1|267=1|269=2|146=1|55=ACME|");
        firm.next().has("35=W")
    };
    for price in [10, 11] {
        order(&format!("54=1|38=5|44={price}"), 1);
        order(&format!("54=2|38=5|44={price}"), 3);
    }
    last_trade(&mut firm).has("268=1|270=11|271=5");
    run(&venue, "venue bust 2 --reason wrong");
    last_trade(&mut firm).has("268=1|270=10|271=5");

    run(
        &venue,
        "venue bands ACME --low 5 --high 50 --dynamic 2 --action auction --call-seconds 600",
    );
    firm.send("e", "324=phase|55=ACME|263=1|");
    firm.next().has("35=f|326=17|333=5|332=50");
    firm.send("c", "320=prices|321=0|55=ACME|");
    assert!(firm.next().get(58).ends_with("range_low 8 range_high 12 reference 10"));
    order("54=1|38=3|44=20", 3);
    order("54=2|38=1|44=20", 1);
    firm.next().has("35=f|325=Y|326=6|58=VolatilityAuction");
    order("54=2|38=2|44=20", 1);
    firm.send("e", "324=now|55=ACME|263=0|");
    firm.next().has("324=now|326=6");
    run(&venue, "venue phase ACME continuous");
    let mut late = Firm::new("LATE");
    late.log_on(gateways.0[2].fix, "");
    last_trade(&mut late).has("268=1|270=20|271=3");
}

#[test]
fn an_order_that_a_split_cancels_is_reported_as_a_corporate_action() {
    let venue = Venue::new();
    let cluster = one_node(&venue);
    std::fs::write(venue.path("password"), "open sesame").unwrap();
    run(&venue, "fix add MAIN --password-file password");
    let gateways = PrivateGateways::start(GAVEL.as_ref(), &cluster, None).unwrap();
    let mut firm = Firm::new("MAIN");
    firm.log_on(gateways.0[0].fix, PASSWORD);
    firm.order("11=quote|54=1|38=2|44=10");
    firm.next().has("150=0");
    run(&venue, "venue instrument split ACME 2:1 --cancel-orders");
    assert!(firm.next().has("150=4|378=0").get(58).contains("split"));
}
