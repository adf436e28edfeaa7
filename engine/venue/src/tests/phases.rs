//! Tests of the phase `scheduled`, of whole calendars, and of what a change of phase says.

use super::products::with_session;
use super::*;
use crate::{PhaseEffects, plan_phase};
use gavel_api::model::{Phase, PhaseChange};
use gavel_contract::OrderMachine;
use gavel_types::TradingPhase::{Closed, ClosingAuction, Continuous, Halt, OpeningAuction};
use gavel_types::{ClOrdId, NewOrder, OrdType, Price, Qty, Side, SymbolId, exec_inst};

const A: SymbolId = SymbolId(9);
const TEN: Price = Price(10_000_000_000);

/// A venue at noon. A and B follow a calendar whose closing auction lasts from 13:00 to 14:00.
fn with_calendar() -> Venue {
    let mut venue = with_session();
    let calendar = "[[calendar]]\nname = 'c'\nbegins = '09:00'\nclosing_auction = '13:00'\n\
                    ends = '14:00'\n";
    let follows = |name| format!("[[instrument]]\nname = '{name}'\ntick = 1\ncalendar = 'c'\n");
    venue.apply(&format!("{calendar}{}{}", follows("A"), follows("B"))).unwrap();
    venue
}

fn request(phase: Phase, auction: bool) -> PhaseChange {
    PhaseChange { phase, reference: None, auction }
}

impl Venue {
    /// Enters an order in the first session.
    pub(super) fn enter(&mut self, order: &NewOrder) {
        let seq = self.machine.sessions()[0].expected_seq;
        let order = NewOrder { cl_ord_id: ClOrdId(seq.0), ..*order };
        self.log(Command::new_order(SessionSlot(0), seq, &order));
    }

    /// Enters a buy and a sale of A for the close, at one price.
    fn cross_at_close(&mut self) {
        for side in [Side::Buy, Side::Sell] {
            let order = NewOrder::limit(ClOrdId(0), A, side, Qty(1), TEN);
            let time_in_force = gavel_types::TimeInForce::Day;
            self.enter(&NewOrder { exec_inst: exec_inst::AT_CLOSE, time_in_force, ..order });
        }
    }

    fn effects(&self, to: TradingPhase, sets_reference: bool) -> String {
        let book = self.machine.machine();
        let reference = sets_reference.then_some(gavel_types::Price(1));
        PhaseEffects::of(book, A, to, reference).to_string()
    }

    /// Sets A's phase, and returns the remark.
    fn set_phase(&mut self, request: &PhaseChange) -> String {
        let venue = self.in_force();
        let before = *venue.symbol_settings(A).unwrap();
        let planned = plan_phase(&venue, before, request, self.now).unwrap();
        let mut change = Plan::default();
        change.draft = planned.symbol.draft;
        self.commit(&change);
        planned.remark
    }

    /// Sets the phase of the calendar's instruments, and returns the answer.
    fn set_calendar_phase(&mut self, request: PhaseChange) -> Vec<String> {
        let change = VenueChange::CalendarPhase("c".into(), request);
        let planned = plan(&self.in_force(), &change, self.context()).unwrap();
        let planned = planned.weigh(self.machine.machine()).unwrap();
        self.commit(&planned);
        planned.changes
    }
}

#[test]
fn the_scheduled_phase_ends_a_halt_and_keeps_the_orders_for_the_close() {
    for (hours_before, hours_halted, auction) in [(0, 1, false), (1, 0, false), (1, 0, true)] {
        let mut venue = with_calendar();
        venue.cross_at_close();
        venue.pass(hours_before);
        venue.set_phase(&request(Phase::Halt, false));
        venue.pass(hours_halted);
        assert_eq!(venue.set_phase(&request(Phase::Scheduled, auction)), "");
        assert_eq!(venue.phase("A"), ClosingAuction);
        venue.pass(1);
        assert_eq!((venue.phase("A"), venue.machine.machine().last_trade().0), (Closed, 1));
    }
}

#[test]
fn another_phase_says_that_the_orders_for_the_close_end_without_a_trade() {
    let mut venue = with_calendar();
    venue.pass(1);
    venue.cross_at_close();
    venue.set_phase(&request(Phase::Halt, false));
    for to in [OpeningAuction, Continuous, Closed] {
        let said = venue.effects(to, false);
        assert!(said.starts_with("In an uncross: 0."), "{said}");
        assert!(said.ends_with("Orders that end without their auction: 2."), "{said}");
    }
    assert!(venue.set_phase(&request(Phase::OpeningAuction, false)).contains("`scheduled`"));
}

#[test]
fn a_dry_run_counts_the_market_orders_that_a_new_reference_price_lets_trade() {
    let mut venue = with_calendar();
    venue.set_phase(&request(Phase::OpeningAuction, false));
    for side in [Side::Buy, Side::Sell] {
        let order = NewOrder::limit(ClOrdId(0), A, side, Qty(1), Price::NULL);
        venue.enter(&NewOrder { ord_type: OrdType::Market, ..order });
    }
    assert!(venue.effects(Continuous, true).starts_with("In an uncross: 2."));
    let reference = Some("10".into());
    venue.set_phase(&PhaseChange { reference, ..request(Phase::Continuous, false) });
    assert_eq!(venue.machine.machine().last_trade().0, 1);
}

#[test]
fn one_change_halts_or_reopens_thousands_of_instruments_and_no_suspended_one() {
    let mut venue = Venue::founded("[book]\norders_max = 1024\nsymbols_max = 4096\n", "");
    let calendar = "[[calendar]]\nname = 'c'\nbegins = '09:00'\nends = '17:00'\n";
    let share = |nth| format!("[[instrument]]\nname = 'S{nth}'\ntick = 1\ncalendar = 'c'\n");
    let shares: String = (0..2_665).map(share).collect();
    let other = "[[instrument]]\nname = 'OTHER'\ntick = 1\ncalendar = ''\n";
    let file = format!("{calendar}{shares}state = 'suspended'\n{other}");
    let listing = VenueChange::Apply(toml::from_str(&file).unwrap());
    venue.commit(&plan(&venue.in_force(), &listing, venue.context()).unwrap());

    for (asked, phase) in [
        (request(Phase::Halt, false), Halt),
        (request(Phase::Scheduled, true), OpeningAuction),
        (request(Phase::Scheduled, false), Continuous),
    ] {
        let said = venue.set_calendar_phase(asked);
        assert!(said[0].contains(": 2664 (S0, S1, ") && said[0].ends_with(" and 2656 more)."));
        let phases = ["S0", "S2663", "S2664", "OTHER"].map(|name| venue.phase(name));
        assert_eq!(phases, [phase, phase, Halt, Continuous]);
    }
    assert!(venue.set_calendar_phase(request(Phase::Scheduled, true)).is_empty());
}

#[test]
fn a_calendars_answer_counts_the_orders_of_all_its_instruments() {
    let mut venue = with_calendar();
    venue.pass(1);
    venue.cross_at_close();
    let said = venue.set_calendar_phase(request(Phase::Closed, false));
    assert_eq!(said[0], "Instruments of calendar c that take the phase closed: 2 (A, B).");
    assert!(said[1].starts_with("In an uncross: 2."), "{said:?}");
}

#[test]
fn a_crossed_book_resumes_with_a_call_that_ends_by_itself() {
    for is_of_calendar in [false, true] {
        let mut venue = with_calendar();
        venue.set_phase(&request(Phase::OpeningAuction, false));
        for side in [Side::Buy, Side::Sell] {
            venue.enter(&NewOrder::limit(ClOrdId(0), A, side, Qty(1), TEN));
        }
        venue.set_calendar_phase(request(Phase::Halt, false));
        let said = if is_of_calendar {
            venue.set_calendar_phase(request(Phase::Scheduled, false)).join(" ")
        } else {
            venue.set_phase(&request(Phase::Scheduled, false))
        };
        assert!(said.contains("ends by itself"), "{said}");
        assert_eq!((venue.phase("A"), venue.machine.machine().last_trade().0), (OpeningAuction, 0));
        assert_eq!(venue.phase("B"), if is_of_calendar { Continuous } else { Halt });
        let call = venue.in_force().symbol_settings(A).unwrap().after_call;
        assert_eq!(call, Some(Continuous));
    }
}

#[test]
fn a_calendars_halt_covers_the_instruments_that_join_it() {
    let mut venue = with_calendar();
    venue.apply("[[instrument]]\nname = 'B'\nstate = 'suspended'\n").unwrap();
    venue.apply("[[instrument]]\nname = 'MOVED'\ntick = 1\ncalendar = ''\n").unwrap();
    venue.set_calendar_phase(request(Phase::Halt, false));
    for entry in [
        "name = 'B'\nstate = 'listed'",
        "name = 'NEW'\ntick = 1\ncalendar = 'c'",
        "name = 'MOVED'\ncalendar = 'c'",
    ] {
        venue.apply(&format!("[[instrument]]\n{entry}\n")).unwrap();
    }
    assert_eq!(["B", "NEW", "MOVED"].map(|name| venue.phase(name)), [Halt; 3]);

    venue.set_calendar_phase(request(Phase::Scheduled, false));
    venue.apply("[[instrument]]\nname = 'LATER'\ntick = 1\ncalendar = 'c'\n").unwrap();
    assert_eq!(["B", "NEW", "MOVED", "LATER"].map(|name| venue.phase(name)), [Continuous; 4]);
}

#[test]
fn an_instruments_own_halt_outlasts_that_of_its_calendar() {
    for is_halted_first in [true, false] {
        let mut venue = with_calendar();
        if is_halted_first {
            venue.set_phase(&request(Phase::Halt, false));
        }
        venue.set_calendar_phase(request(Phase::Halt, false));
        if !is_halted_first {
            venue.set_phase(&request(Phase::Halt, false));
        }
        venue.set_calendar_phase(request(Phase::Halt, false));
        for (auction, phase) in [(true, OpeningAuction), (false, Continuous)] {
            let said = venue.set_calendar_phase(request(Phase::Scheduled, auction)).join(" ");
            assert!(said.contains("stay halted for reasons of their own: 1 (A)."), "{said}");
            assert_eq!(["A", "B"].map(|name| venue.phase(name)), [Halt, phase]);
        }
        venue.set_phase(&request(Phase::Scheduled, false));
        venue.set_calendar_phase(request(Phase::Halt, false));
        venue.set_calendar_phase(request(Phase::Scheduled, false));
        assert_eq!(venue.phase("A"), Continuous);
    }
}

#[test]
fn the_scheduled_end_of_a_call_obeys_the_price_ranges() {
    let mut venue = with_calendar();
    venue.apply("[[instrument]]\nname = 'A'\nreference = 100\nband_dynamic = 2\n").unwrap();
    venue.set_phase(&request(Phase::OpeningAuction, false));
    for side in [Side::Buy, Side::Sell] {
        venue.enter(&NewOrder::limit(ClOrdId(0), A, side, Qty(1), TEN));
    }
    assert!(venue.set_phase(&request(Phase::Scheduled, false)).contains("extends an auction"));
    assert_eq!((venue.phase("A"), venue.machine.machine().last_trade().0), (OpeningAuction, 0));
}

#[test]
fn a_close_ends_neither_an_instruments_own_halt_nor_its_calendars() {
    let mut venue = with_calendar();
    venue.set_phase(&request(Phase::Halt, false));
    venue.set_calendar_phase(request(Phase::Halt, false));
    venue.set_calendar_phase(request(Phase::Closed, false));
    assert_eq!(["A", "B"].map(|name| venue.phase(name)), [Halt, Closed]);
    venue.pass(24);
    assert_eq!(venue.phase("B"), Halt);
    venue.set_calendar_phase(request(Phase::Scheduled, false));
    assert_eq!(["A", "B"].map(|name| venue.phase(name)), [Halt, Continuous]);

    let mut venue = with_calendar();
    venue.set_calendar_phase(request(Phase::Halt, false));
    venue.set_phase(&request(Phase::Closed, false));
    venue.set_calendar_phase(request(Phase::Scheduled, false));
    assert_eq!(["A", "B"].map(|name| venue.phase(name)), [Closed, Continuous]);

    let mut venue = with_calendar();
    venue.set_phase(&request(Phase::Closed, false));
    venue.set_calendar_phase(request(Phase::Halt, false));
    venue.set_calendar_phase(request(Phase::Scheduled, false));
    assert_eq!(["A", "B"].map(|name| venue.phase(name)), [Halt, Continuous]);
}
