//! Instruments, session messages and the drop copy.

use super::Rig;
use crate::drop_copy::{Batch, Copier, DropCopy, Reading, Scope, Task};
use crate::{Close, Config, Instruments, Report, Service, Version};
use gavel_types::{InstrumentNotice, Listing, Name, Side, SymbolId, TradingPhase};

pub(super) fn instruments_are_described(rig: &mut Rig) {
    let amzn = rig.node.notice(SymbolId(1), "AMZN");
    rig.send("c|320=A|321=3").expect("35=d|320=A|55=AMZN|48=1|58=tick 0.01 lot 1");
    rig.expect("35=d|55=BTC|58=tick 0.01 lot 0.001");
    rig.send("c|320=B|321=0|55=MSFT").expect("35=d|323=6");
    rig.send("e|324=C|55=MSFT|263=0").expect("35=f|324=C|326=20");
    rig.send("e|324=D|55=AMZN|263=1").expect("35=f|324=D|55=AMZN|325=N|326=17");
    rig.session.on_instrument(rig.now(), &amzn, None, &rig.node.instruments);
    rig.expect_nothing();
    for (&phase, &listing) in TradingPhase::ALL.iter().zip(Listing::ALL.iter().cycle()) {
        for listing in [listing, Listing::Listed] {
            rig.session.on_instrument(
                rig.now(),
                &InstrumentNotice { phase, listing, ..amzn },
                None,
                &rig.node.instruments,
            );
        }
        rig.expect("35=f|324=D|325=Y");
        rig.received.clear();
    }
    rig.send("e|324=D|55=AMZN|263=2");
    rig.session.on_instrument(rig.now(), &amzn, None, &rig.node.instruments);
    rig.expect_nothing();
    if rig.config.version == Version::Fix42 {
        return;
    }
    for id in 3..=60 {
        let notice = InstrumentNotice { symbol: SymbolId(id), name: Name::cut(""), ..amzn };
        rig.node.instruments.insert(notice);
    }
    rig.send("x|320=E|559=4|263=1").expect("35=y|320=E|560=0|393=60|893=N|146=50|55=AMZN|561=1");
    rig.expect("35=y|893=Y|146=10|55=51");
    rig.session.on_instrument(
        rig.now(),
        &InstrumentNotice { listing: Listing::Delisted, ..amzn },
        None,
        &rig.node.instruments,
    );
    rig.expect("35=y|320=E|146=1|55=AMZN");
    rig.send("x|320=F|559=0|55=51").expect("35=y|146=1|48=51");
    rig.send("x|320=G|559=0|55=1").expect("35=y|560=2|146=");
    rig.send("x|320=H|559=1").expect("35=y|560=1");
}

pub(super) fn session_messages_are_valid(rig: &mut Rig) {
    rig.send("R|131=1").expect("35=j|372=R|380=3");
    rig.send("j|372=B|380=3").expect_nothing();
    rig.send("1|112=A|112=B").expect("35=3|371=112");
    rig.session.tell(rig.now(), "one\ntwo");
    rig.expect("35=B|148=one two");
    rig.prove().pass(36_000);
    rig.expect("35=0");
    rig.expect("35=1|112=TEST");
    rig.send("2|7=5|16=0").expect("35=4|34=5|36=8");
    rig.session.logout(rig.now(), "Maintenance");
    rig.expect("35=5|58=Maintenance");
    assert_eq!(rig.send("5").closed, Some(Close::LoggedOut));
    rig.number = 1;
    rig.logon("|141=Y|789=1").expect("35=A|34=1|141=Y");
    rig.expect_nothing();
}

#[test]
fn a_drop_copy_has_each_fill_once_with_its_exec_id_across_a_takeover() {
    let mut trader = Rig::logged_on(Version::Fix44);
    trader.order("D|11=ord-1|1=7|453=1|448=ME|55=AMZN|54=1|38=5|40=2|44=10").expect("150=0");
    trader.node.other(Side::Sell, 2, 1_000);
    let id = trader.expect("150=F").get("17").unwrap().to_owned();
    let config =
        Config { service: Service::DropCopy, ..Config::new(Version::Fix42, "RISK", "GAVEL") };
    let mut rig = Rig::logged_on_with(config);
    assert_eq!(rig.session.copy_cursor(), Some([0; 16]));
    for (nth, reports) in [(1, &trader.node.reports[0]), (2, &trader.node.reports[1])] {
        let mut copier = Copier::default();
        for (stamp, report) in reports {
            let execution = copier.read(None, *stamp, report, &trader.node.instruments);
            if let Some(mut fill) = execution.filter(|_| matches!(report, Report::Trade(..))) {
                fill.account = Some("9");
                fill.poss_resend = nth == 2;
                rig.session.copy(rig.now(), [nth; 16], Some(&fill), None);
            }
        }
    }
    rig.run();
    rig.kill_gateway();
    rig.logon("").expect("35=A|34=4");
    assert_eq!(rig.session.copy_cursor(), Some([2; 16]));
    rig.send("2|7=2|16=3").expect(&format!("34=2|43=Y|97=|17={id}|11=ord-1|1=7|150=1|6=10|453="));
    rig.expect("34=3|97=Y|11=1|1=9|55=AMZN|54=2|150=2|32=2");
    rig.order("D|11=A|55=AMZN|54=1|38=5|40=2|44=10").expect("35=j|372=D|379=A|380=3");
    assert_eq!(rig.entered(), 0);
}

#[test]
fn a_drop_copy_has_the_parties_that_its_version_allows() {
    let mut trader = Rig::logged_on(Version::Fixt11);
    let parties = "453=2|448=ME|447=D|452=11|448=ALGO|447=P|452=122|2376=22";
    trader.order(&format!("D|11=A|526=B|{parties}|55=AMZN|54=1|38=5|40=2|44=10|528=A"));
    let config = Config::new(Version::Fix44, "RISK", "GAVEL");
    let mut rig = Rig::logged_on_with(Config { service: Service::DropCopy, ..config });
    let mut copier = Copier::default();
    for (stamp, report) in &trader.node.reports[0] {
        let execution = copier.read(None, *stamp, report, &trader.node.instruments);
        rig.session.copy(rig.now(), [1; 16], execution.as_ref(), None);
    }
    let copy = rig.expect("11=A|526=B|528=A");
    assert!(copy.0.contains("|453=2|448=ME|447=D|452=11|448=ALGO|528="), "{copy:?}");
}

#[test]
fn a_drop_copy_that_has_lost_its_position_takes_every_older_report_for_a_possible_repeat() {
    let config = Config::new(Version::Fix44, "RISK", "GAVEL");
    let mut rig = Rig::logged_on_with(Config { service: Service::DropCopy, ..config });
    let position = |index: u64| (u128::from(index) << 64).to_be_bytes();
    let reached = position(rig.node.index);
    rig.session.copy(rig.now(), reached, None, None);
    rig.run();
    rig.node.oldest[0] = rig.node.reports[0].len() as u64 + 1;
    // The second gateway takes over while the first one repeats the day.
    for cursor in [position(0), position(1)] {
        rig.kill_gateway();
        rig.logon("").send("0").expect("35=A");
        assert_eq!(rig.session.copy_cursor(), Some(cursor));
        assert!((reached..position(rig.node.index + 1)).contains(&rig.session.copied()));
        rig.session.copy(rig.now(), position(1), None, None);
        rig.run();
    }
}

#[test]
fn a_drop_copy_that_has_its_position_but_has_lost_copies_owes_the_day_until_it_copies() {
    let config = Config::new(Version::Fix44, "RISK", "GAVEL");
    let mut rig = Rig::logged_on_with(Config { service: Service::DropCopy, ..config });
    rig.node.oldest[0] = rig.node.reports[0].len() as u64 + 1;
    rig.session.copy(rig.now(), [2; 16], None, None);
    rig.run();
    for _ in 0..2 {
        rig.kill_gateway();
        rig.logon("").send("0").expect("35=A");
        assert_eq!(rig.session.copy_cursor(), Some([2; 16]));
        assert!(rig.session.history.fold.owes_day);
    }
    rig.session.copy(rig.now(), [1; 16], None, None);
    rig.run();
    assert!(!rig.session.history.fold.owes_day);
}

#[test]
fn a_drop_copy_with_lost_history_is_told_that_earlier_days_are_not_copied() {
    let config = Config::new(Version::Fix44, "RISK", "GAVEL");
    let mut rig = Rig::logged_on_with(Config { service: Service::DropCopy, ..config });
    rig.node.oldest[0] = rig.node.reports[0].len() as u64 + 1;
    rig.kill_gateway();
    rig.logon("").send("0").expect("35=A");
    let news = rig.expect("35=B");
    assert!(news.0.contains("earlier days") && news.0.contains("export"), "{news:?}");
}

#[test]
fn the_next_gateway_knows_the_days_that_a_drop_copy_began_with() {
    let config = Config::new(Version::Fix44, "RISK", "GAVEL");
    let mut rig = Rig::logged_on_with(Config { service: Service::DropCopy, ..config });
    let scope = Scope { first_at: Some(rig.now().utc), ..Scope::default() };
    rig.session.copy(rig.now(), [1; 16], None, Some(scope));
    rig.session.copy(rig.now(), [2; 16], None, None);
    rig.run();
    rig.kill_gateway();
    rig.logon("").send("0").expect("35=A");
    assert_eq!(rig.session.history.fold.scope, scope);
}

impl Reading for Option<Batch> {
    fn start(&mut self, _: Task) -> bool {
        true
    }

    fn next_batch(&mut self) -> Self {
        self.take()
    }
}

#[test]
fn a_new_drop_copy_logs_its_position_at_once_even_if_it_has_nothing_to_copy() {
    let config = Config::new(Version::Fix44, "RISK", "GAVEL");
    let mut rig = Rig::logged_on_with(Config { service: Service::DropCopy, ..config });
    let now = rig.now();
    let mut copy = DropCopy::new(Some(Batch::idle(9)), &rig.session, false, now);
    for _ in 0..2 {
        copy.pump(&mut rig.session, now, &Instruments::default());
    }
    rig.run();
    assert_ne!(rig.session.history.fold.cursor, [0; 16]);
}
