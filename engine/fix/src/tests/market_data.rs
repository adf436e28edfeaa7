//! Market data: requests, levels, trades, and their sequence numbers.

use super::{Received, Rig};
use crate::codec::without_market_data;
use crate::market_data::{Change, Level, Proof, Trade, Update};
use crate::{LastTrade, Version};
use gavel_types::FeedChannel::Wide;
use gavel_types::{
    InstrumentNotice, Listing, Name, Price, Qty, Random, Side, SymbolId, TrdMatchId,
};
use gavel_wire::feed::CROSS_NUMBERS;
use std::collections::BTreeMap;

const SESSION: [u8; 10] = *b"2606210001";
const UNIT: i64 = 1_000_000_000;
const ALL: &str = "267=3|269=0|269=1|269=2";
const ORDER: &str = "D|11=a|55=AMZN|54=1|38=1|40=2|44=1|59=3";

fn level(side: Side, price: i64, qty: u64) -> Change {
    Change::Level(
        side,
        Price(price * UNIT),
        (qty > 0).then_some(Level { qty: Qty(qty), orders: 1 }),
    )
}

fn trade(id: u64, qty: u64) -> Change {
    Change::Trade(Trade { id: TrdMatchId(id), price: Price(9 * UNIT), qty: Qty(qty) })
}

fn number(message: &Received) -> u64 {
    message.get("34").unwrap().parse().unwrap()
}

#[track_caller]
fn assert_entries(message: &Received, entries: &str) {
    let fields = message.fields().skip_while(|it| it.0 != "268");
    let fields = fields.filter(|it| !["10", "55", "272", "273", "346"].contains(&it.0));
    let fields: Vec<_> = fields.map(|(tag, value)| format!("{tag}={value}")).collect();
    assert_eq!(fields.join("|"), entries);
}

impl Rig {
    fn with_market(version: Version) -> Self {
        let mut rig = Self::logged_on(version);
        rig.join_feed().prove_feed(SESSION, 1);
        rig
    }

    fn subscribed() -> Self {
        let mut rig = Self::with_market(Version::Fix44);
        rig.subscribe("m", "264=0|265=1").expect("35=W|268=0");
        rig
    }

    fn join_feed(&mut self) -> &mut Self {
        self.market.join(Wide, SESSION, true);
        self.market.set_current(Wide, true);
        for (id, name, scale) in [(1, "AMZN", 0), (2, "BTC", 3)] {
            self.publish(id, &[Change::Defined(Name::cut(name), scale), Change::Listed]);
        }
        self
    }

    fn prove_feed(&mut self, session: [u8; 10], next: u64) -> &mut Self {
        let asked_at = self.market.version();
        let time = self.now().mono;
        self.market.prove(Wide, Proof { asked_at, time, session, next });
        self
    }

    /// Applies one record to the market.
    fn publish(&mut self, instrument: u32, changes: &[Change]) -> &mut Self {
        self.node.time.0 += 1;
        let update = |&change| Update { time: self.node.time, instrument, change };
        self.market.apply(Wide, &changes.iter().map(update).collect::<Vec<_>>(), 1);
        self
    }

    fn subscribe(&mut self, id: &str, terms: &str) -> &mut Self {
        self.send(&format!("V|262={id}|263=1|{terms}|{ALL}|146=1|55=AMZN"))
    }

    /// Makes this many increments, and returns the MsgSeqNum of the last.
    fn stream(&mut self, count: u64) -> u64 {
        (1..=count).fold(0, |_, id| number(&self.publish(1, &[trade(id, 1)]).expect("35=X")))
    }

    fn redefine(&mut self, id: u32, change: impl FnOnce(&mut InstrumentNotice)) {
        let mut notice = self.node.instruments.by_id(SymbolId(id)).unwrap().notice;
        change(&mut notice);
        self.market.on_redefined(&self.node.instruments, &notice);
        self.node.instruments.insert(notice);
    }
}

#[test]
fn each_version_gets_snapshots_increments_trades_and_busts() {
    for version in [Version::Fix42, Version::Fix44, Version::Fixt11] {
        let mut rig = Rig::with_market(version);
        rig.publish(2, &[level(Side::Buy, 8, 250), level(Side::Buy, 9, 1_500)]);
        rig.send(&format!("V|50=desk|262=m|263=1|264=1|265=1|{ALL}|146=2|55=AMZN|55=[N/A]|48=2"));
        rig.expect("35=W|34=2|57=desk|262=m|55=AMZN|268=0");
        assert_entries(&rig.expect("35=W|34=3|55=BTC|346=1"), "268=1|269=0|270=9|271=1.5");
        rig.publish(2, &[trade(7, 1_500), level(Side::Buy, 9, 0)]);
        assert_entries(
            &rig.expect("35=X|34=4|55=BTC|272=20260621|273=12:00:00.000"),
            "268=3|279=0|269=2|278=7|270=9|271=1.5|279=2|269=0|270=9|279=0|269=0|270=8|271=0.25",
        );
        rig.send("V|262=s|263=0|264=0|267=1|269=2|146=1|55=BTC");
        assert_entries(&rig.expect("35=W|262=s"), "268=1|269=2|270=9|271=1.5");
        rig.publish(2, &[level(Side::Buy, 7, 1)]).expect_nothing();
        rig.publish(2, &[Change::Bust(TrdMatchId(7))]).expect("35=X|279=2|278=7|271=1.5");
        rig.send("V|262=m|263=2").publish(2, &[trade(8, 1)]).expect_nothing();
        rig.subscribe("m", "264=5|265=0").expect("35=W|268=0");
        rig.publish(1, &[trade(9, 2), level(Side::Sell, 9, 3)]);
        assert_entries(&rig.expect("35=W"), "268=2|269=1|270=9|271=3|269=2|270=9|271=2");
        rig.subscribe("m", "264=5").expect("35=Y|262=m|281=1");
    }
}

#[test]
fn a_request_that_cannot_be_served_is_rejected_with_its_reason() {
    let mut rig = Rig::with_market(Version::Fix42);
    for (fields, answer) in [
        ("264=1|267=1|269=0|146=2|55=AMZN|55=NONE", "281=0|58=NONE is not listed"),
        ("264=1|267=1|269=0|146=1|55=AMZN|200=202612", "281=0"),
        ("264=1|267=1|269=0|146=0", "281=0"),
        ("264=-1", "281=5"),
        ("264=1|265=2", "281=6"),
        ("264=1|266=N", "281=7"),
        ("264=1|267=1|269=7", "281=8"),
    ] {
        rig.send(&format!("V|262=m|263=1|{fields}")).expect("35=Y|262=m").has(answer);
    }
    rig.send("V|262=m|263=2").expect("35=Y|281=");
    rig.market.refuse(Some("Off"));
    let records = rig.session.history.fold.blocks;
    rig.subscribe("m", "264=1").expect("35=Y|58=Off");
    assert_eq!(rig.session.history.fold.blocks, records, "an older gateway can take over");
    rig.market.refuse(None);
    (0..8).for_each(|nth| _ = rig.subscribe(&nth.to_string(), "264=1").expect("35=W"));
    rig.subscribe("m", "264=1").expect("35=Y|281=2");
}

#[test]
fn a_firms_levels_equal_a_sorted_list_at_any_depth_and_pace() {
    for seed in 0..12 {
        let mut random = Random::new(seed);
        let mut rig = Rig::with_market(Version::Fix44);
        let depth = [0, 1, 5][seed as usize % 3];
        let most = if depth == 0 { usize::MAX } else { depth };
        rig.subscribe("m", &format!("264={depth}|265=1")).expect("35=W|268=0");
        let mut sizes = [[0; 20]; 2];
        let mut own = BTreeMap::new();
        for _ in 0..100 {
            for _ in 0..if random.one_in(10) { random.between(250, 260) } else { 3 } {
                let side = random.index(2);
                let at = random.index(20);
                sizes[side][at] = random.below(3);
                rig.publish(
                    1,
                    &[level([Side::Buy, Side::Sell][side], at as i64 - 9, sizes[side][at])],
                );
            }
            rig.run();
            for entry in
                std::mem::take(&mut rig.received).iter().flat_map(|it| it.0.split("|279=").skip(1))
            {
                let entry = Received(format!("279={entry}"));
                let get = |tag| entry.get(tag).map(|it| it.parse::<i64>().unwrap());
                let key = (get("269").unwrap() as usize, (get("270").unwrap() + 9) as usize);
                assert_eq!(own.remove(&key).is_none(), get("279") == Some(0));
                own.extend(get("271").map(|size| (key, size as u64)));
                assert!(own.keys().filter(|it| it.0 == key.0).count() <= most);
            }
            let best = |side: usize| {
                let places = (0..20).map(move |nth| if side == 0 { 19 - nth } else { nth });
                places.map(move |at| ((side, at), sizes[side][at])).filter(|it| it.1 > 0).take(most)
            };
            assert_eq!(own, best(0).chain(best(1)).collect(), "seed {seed}");
        }
    }
}

#[test]
fn a_slow_reader_gets_its_report_first_and_then_the_latest_state() {
    let mut rig = Rig::subscribed();
    rig.is_reading = false;
    (1..=5_000).for_each(|nth| rig.publish(1, &[trade(nth, 1), level(Side::Buy, 9, nth)]).run());
    rig.order(ORDER).is_reading = true;
    rig.expect("35=8|150=0");
    rig.expect("35=8");
    rig.expect("35=X|278=1");
    rig.expect("35=X|278=905|58=Earlier trades may be missing");
    assert_eq!(rig.received.len(), 63);
    assert!(rig.received[62].0.contains("|279=1|269=0|55=AMZN|270=9|271=5000|"));
}

#[test]
fn a_firm_that_trades_wastes_no_number_and_a_stream_takes_few_records() {
    let mut rig = Rig::subscribed();
    for round in 1..=20 {
        rig.order(ORDER).expect("35=8");
        rig.expect("35=8");
        assert_eq!(rig.stream(3), 2 + 5 * round);
    }
    let before = rig.node.index;
    let last = rig.stream(1_000);
    assert!(rig.node.index - before < 20);
    assert_eq!(rig.session.status().unsent, 0);
    let fill = rig.order(ORDER).expect(&format!("35=4|123=Y|34={}", last + 1));
    rig.expect(&format!("35=8|34={}", fill.get("36").unwrap()));
    assert_eq!(rig.prove().session.history.fold.store.owed().count(), 0);
}

#[test]
fn a_resend_skips_market_data_and_a_snapshot_follows() {
    let mut rig = Rig::subscribed();
    rig.publish(1, &[level(Side::Buy, 9, 1)]).expect("35=X|34=3");
    rig.send("2|7=3|16=0").expect("35=4|34=3|36=4");
    rig.expect("35=W|34=4|268=1");
}

#[test]
fn no_number_falls_at_a_takeover_even_without_history() {
    for is_lost in [false, true] {
        let mut rig = Rig::subscribed();
        let last = rig.stream(600);
        rig.kill_gateway();
        if is_lost {
            rig.node.oldest[0] = rig.node.reports[0].len() as u64 + 1;
        }
        assert!(number(&rig.logon("").expect("35=A")) > last);
        rig.received.clear();
        rig.send(&format!("2|7={}|16=0", last + 1)).expect("35=4|123=Y");
    }
}

#[test]
fn very_high_numbers_are_reserved_one_by_one() {
    let mut rig = Rig::with_market(Version::Fix44);
    rig.cut();
    rig.pass(100);
    let at = rig.node.time;
    let next_out = Some(1_500_000_000);
    rig.session.set_numbers(crate::Numbers { at, next_in: None, next_out });
    rig.logon("").subscribe("m", "264=0|265=1").received.clear();
    assert_eq!(rig.stream(50) + 1, rig.session.status().next_out);
    assert_eq!(rig.session.history.fold.blocks, 51);
}

#[test]
fn a_book_that_is_shown_in_steps_waits_for_its_proof() {
    let mut rig = Rig::subscribed();
    rig.publish(1, &[level(Side::Buy, 9, 1), level(Side::Sell, 10, 1)]).expect("35=X");
    rig.join_feed().publish(1, &[level(Side::Buy, 9, 1)]).expect_nothing();
    rig.prove_feed(SESSION, 2).publish(1, &[level(Side::Sell, 10, 2)]).expect_nothing();
    rig.market.apply(Wide, &[], 2);
    assert_entries(&rig.expect("35=X"), "268=1|279=1|269=1|270=10|271=2");
    rig.redefine(1, |it| it.qty_scale = 1);
    rig.publish(1, &[Change::Defined(Name::cut("AMZN"), 1)]).expect_nothing();
    rig.prove_feed(SESSION, 1).expect("35=W|271=0.1");
}

#[test]
fn a_book_that_is_silent_behind_or_rolled_back_is_withdrawn_until_it_is_current() {
    let troubles: [fn(&mut Rig); 3] = [
        |rig| rig.market.set_current(Wide, false),
        |rig| _ = rig.prove_feed(*b"2606210003", 1),
        |rig| (0..2).for_each(|_| rig.prove_feed(SESSION, 2).pass(1_000)),
    ];
    for trouble in troubles {
        let mut rig = Rig::subscribed();
        rig.publish(1, &[level(Side::Buy, 9, 1)]).expect("35=X");
        trouble(&mut rig);
        rig.subscribe("late", "264=1").pass(10_100);
        ["35=B", "35=W|262=m|268=0", "35=Y|262=late"].iter().for_each(|it| _ = rig.expect(it));
        rig.market.set_current(Wide, true);
        rig.prove_feed(SESSION, 1).expect("35=W|262=m|268=1");
    }
}

#[test]
fn a_rename_or_a_delisting_ends_an_instrument_and_the_last_one_its_request() {
    let mut rig = Rig::with_market(Version::Fix44);
    rig.send(&format!("V|262=m|263=1|264=0|{ALL}|146=2|55=AMZN|55=BTC")).received.clear();
    rig.redefine(1, |it| it.name = Name::cut("NILE"));
    rig.publish(1, &[trade(7, 3), Change::Delisted, Change::Listed, trade(8, 1)])
        .expect("35=W|268=1|271=3");
    rig.expect("35=B|58=AMZN is renamed to NILE. Its market data ends.");
    rig.expect("35=W|55=AMZN|268=0");
    rig.expect_nothing();
    rig.redefine(2, |it| it.listing = Listing::Delisted);
    rig.pass(1_200);
    assert!(rig.expect("35=B").0.contains("last trades may be missing"));
    ["35=W|55=BTC", "35=Y|281=0|58=BTC is delisted"].iter().for_each(|it| _ = rig.expect(it));
}

#[test]
fn trades_under_a_name_that_the_session_never_saw_are_said_to_be_missing() {
    let mut rig = Rig::subscribed();
    for (name, id) in [("NILE", 7), ("AMZN", 8)] {
        let renamed = Change::Defined(Name::cut(name), 0);
        rig.publish(1, &[Change::Delisted, renamed, Change::Listed, trade(id, 1)]);
    }
    rig.prove_feed(SESSION, 1).expect("35=X|278=8|58=Earlier trades may be missing");
}

#[test]
fn the_bust_of_an_auctions_trade_corrects_its_volume() {
    let mut rig = Rig::subscribed();
    let cross = CROSS_NUMBERS + 1;
    let bust = |id| Change::Bust(TrdMatchId(id));
    let rest = cross + 1;
    rig.publish(1, &[trade(cross, 10)]).expect("35=X|58=");
    rig.publish(1, &[bust(cross), trade(1, 6), bust(1), trade(rest, 4)]);
    let entries = format!(
        "268=3|279=2|269=2|278={cross}|270=9|271=10|279=2|269=2|278=1|\
         279=0|269=2|278={rest}|270=9|271=4|58=Corrected auction volume"
    );
    assert_entries(&rig.expect("35=X"), &entries);
}

#[test]
fn the_message_log_gets_no_market_data() {
    let all = ["35=W|55=A|", "35=8|", "35=X|", "35=Y|"].map(|it| super::frame(Version::Fix44, it));
    assert!(without_market_data(&all.concat()).eq([&all[1], &all[3]]));
}

#[test]
fn a_name_that_comes_back_after_a_gap_has_no_last_trade() {
    let mut rig = Rig::with_market(Version::Fix44);
    rig.publish(1, &[trade(7, 1), Change::Delisted]).join_feed().prove_feed(SESSION, 1);
    rig.send("V|262=s|263=0|264=0|267=1|269=2|146=1|55=AMZN").expect("35=W|268=0");
}

const SNAPSHOT: &str = "V|262=s|263=0|264=0|267=1|269=2|146=1|55=AMZN";

fn stored_trade(rig: &Rig, qty: u64) -> LastTrade {
    LastTrade::Stands { time: rig.node.time, price: Price(8 * UNIT), qty: Qty(qty), scale: 0 }
}

#[test]
fn a_first_snapshot_has_the_last_trade_from_before_the_gateway_joined_and_after_a_bust() {
    for version in Version::ALL {
        let mut rig = Rig::with_market(version);
        rig.last_trade = Some(stored_trade(&rig, 4));
        assert_entries(&rig.send(SNAPSHOT).expect("35=W"), "268=1|269=2|270=8|271=4");
        rig.publish(1, &[trade(7, 1)]);
        assert_entries(&rig.send(SNAPSHOT).expect("35=W"), "268=1|269=2|270=9|271=1");
        rig.publish(1, &[Change::Bust(TrdMatchId(7))]);
        let first = rig.subscribe("m", "264=0|265=1").expect("35=W");
        assert_entries(&first, "268=1|269=2|270=8|271=4|58=Last trade");
        rig.expect_nothing();
        rig.last_trade = Some(LastTrade::Unknown);
        rig.send(SNAPSHOT).expect("35=B|58=The last trade of AMZN is not available");
        rig.expect("35=W|268=0");
    }
}

#[test]
fn a_nodes_last_trade_waits_for_the_feed_and_is_dropped_if_a_bust_overtakes_it() {
    let mut rig = Rig::with_market(Version::Fix44);
    rig.last_trade = None;
    rig.send(SNAPSHOT);
    let query = rig.session.take_price_query(rig.now()).unwrap();
    let mut answer = rig.node.prices(&query, stored_trade(&rig, 4));
    answer.positions = vec![(SESSION, 2); 2];
    rig.session.on_prices(rig.now(), &answer, &rig.node.instruments);
    rig.expect_nothing();
    rig.publish(1, &[Change::Bust(TrdMatchId(7))]).market.apply(Wide, &[], 2);
    rig.expect_nothing();
    rig.last_trade = Some(stored_trade(&rig, 3));
    rig.expect("35=W|271=3");
}

#[test]
fn a_request_for_tradeable_prices_is_honoured_and_one_for_others_names_its_field() {
    let mut rig = Rig::with_market(Version::Fixt11);
    rig.send(&format!("{SNAPSHOT}|1070=1")).expect("35=W");
    rig.send(&format!("{SNAPSHOT}|1070=0"))
        .expect("35=Y|281=|58=MDQuoteType (1070) must be 1 or 4");
}
