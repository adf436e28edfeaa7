//! Market data from real gateways, which find the feed of real nodes.

use crate::feed::{cluster, venue_with_a_feed};
use crate::fix::{PASSWORD, one_node, run};
use crate::fix_firm::Firm;
use crate::fix_message::Message;
use crate::venue::{GAVEL, Venue, trade};
use gavel_lab::gateways::PrivateGateways;
use gavel_types::FeedChannel;

fn subscribe(firm: &mut Firm, symbol: &str) -> Message {
    let terms = "263=1|264=0|265=1|267=3|269=0|269=1|269=2|146=1";
    firm.send("V", &format!("262={symbol}|{terms}|55={symbol}|"));
    firm.next()
}

/// The next message that shows prices. A slow host may withdraw the book before it.
fn prices(firm: &mut Firm) -> Message {
    std::iter::repeat_with(|| firm.next()).find(|it| !matches!(it.get(268), "" | "0")).unwrap()
}

/// Reads until a message has the level at this price. No level may be deleted on the way.
fn await_level(firm: &mut Firm, price: u32) {
    loop {
        let text = format!("{:?}", prices(firm));
        assert!(!text.contains("|279=2|"), "{text}");
        if text.contains(&format!("|270={price}|")) {
            return;
        }
    }
}

#[test]
fn prices_stay_whole_through_a_new_session_a_failover_and_a_takeover() {
    let venue = venue_with_a_feed("");
    let mut cluster = cluster(&venue);
    let mut gateways = PrivateGateways::start(GAVEL.as_ref(), &cluster, None).unwrap();
    let status = |at: usize| venue.attempt(&format!("status --admin nodes/node-{}", at + 1)).1;
    let primary = (0..3).find(|at| status(*at)["replication"]["role"] == "leader").unwrap();
    let other = (primary + 1) % 3;
    let [mut maker, mut firm] = ["MAKER", "FIRM"].map(Firm::new);
    maker.log_on(gateways.0[other].fix, "");
    (1..=200).for_each(|price| maker.order(&format!("11={price}|54=1|38=5|44={price}")));
    maker
        .send("D", "11=c|55=BTC-PERPETUAL|54=2|38=0.25|40=2|44=7.00001|59=1|60=20260101-00:00:00|");
    (0..=200).for_each(|_| _ = maker.next().has("150=0"));
    firm.log_on(gateways.0[primary].fix, "");
    subscribe(&mut firm, "BTC-PERPETUAL").has("35=W|268=1|269=1|270=7.00001|271=0.25");
    firm.send("V", "262=BTC-PERPETUAL|263=2|");
    subscribe(&mut firm, "ACME").has("35=W|268=200");
    maker.order("11=hit|54=2|38=2|44=200");
    prices(&mut firm).has("35=X|268=2|269=2|278=1|271=2|279=1|270=200|271=3");
    run(&venue, "venue bust 1 --reason wrong");
    prices(&mut firm).has("35=X|279=2|269=2|278=1|271=2");

    run(&venue, "feed next-session");
    maker.order("11=next|54=2|38=1|44=401");
    await_level(&mut firm, 401);
    cluster.kill(cluster.addrs()[primary]).unwrap();
    trade(cluster.addrs()[other], "sell 1 @ 402\n");
    await_level(&mut firm, 402);

    gateways.0[primary].kill();
    firm.log_on(gateways.0[other].fix, "");
    subscribe(&mut firm, "ACME").has("35=W|268=202");
    run(&venue, "venue instrument change ACME --name APEX");
    let end = std::iter::repeat_with(|| firm.next()).find(|it| it.get(35) == "Y");
    end.unwrap().has("58=ACME is renamed to APEX");
    subscribe(&mut firm, "APEX").has("35=W|268=202");
}

#[test]
fn a_venue_without_a_feed_says_so() {
    let venue = Venue::new();
    let cluster = one_node(&venue);
    let gateways = PrivateGateways::start(GAVEL.as_ref(), &cluster, None).unwrap();
    let mut firm = Firm::new("FIRM");
    firm.log_on(gateways.0[0].fix, "");
    assert!(subscribe(&mut firm, "ACME").has("35=Y").get(58).ends_with("its feed is off"));
}

#[test]
fn a_contract_below_zero_reaches_firms_drop_copies_and_subscribers() {
    let venue = venue_with_a_feed("");
    let cluster = cluster(&venue);
    std::fs::write(venue.path("password"), "open sesame").unwrap();
    run(&venue, "fix add COPY --drop-copy all --password-file password");
    run(&venue, "venue instrument add POWER --ticks rts11-1 --price-min=-500 --currency EUR");
    let gateways = PrivateGateways::start(GAVEL.as_ref(), &cluster, None).unwrap();
    let [mut firm, mut copy] = ["FIRM", "COPY"].map(Firm::new);
    firm.log_on(gateways.0[0].fix, "");
    copy.log_on(gateways.0[1].fix, PASSWORD);
    for terms in ["11=a|44=0|59=7", "11=b|44=-5|59=0"] {
        firm.send("D", &format!("{terms}|55=POWER|54=1|38=1|40=2|15=EUR|60=20260101-00:00:00|"));
        [&mut firm, &mut copy].into_iter().for_each(|it| _ = it.next().has("150=0").has(terms));
    }
    firm.send("x", "320=1|559=0|55=POWER|263=1|");
    firm.next().has("35=y|15=EUR|562=1");
    let subscriber = gavel_lab::feed::join(cluster.feed(FeedChannel::Wide).unwrap()).unwrap();
    let product = subscriber.books().listed().find_map(|(_, it)| it.product()).unwrap();
    assert_eq!((product.contract.currency.as_str(), product.ticks.rows().len()), ("EUR", 19));
    run(&venue, "venue instrument change POWER --qty-min 3");
    firm.next().has("35=y|562=3");
    subscribe(&mut firm, "POWER").has("35=W|268=1|270=-5");
}
