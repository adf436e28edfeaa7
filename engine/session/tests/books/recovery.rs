//! A venue that starts closed, voided records, and the audit of clients that are rolled back.

use crate::differential_harness::{Cluster, OTHER, SYMBOL, cancel_all, zeroed};
use crate::venue_fixture::{FIRMS, SECOND, days, entry, order, with_firms};
use gavel_contract::Machine;
use gavel_session::reference_data::AuditCause;
use gavel_session::{Poison, ROLLED_BACK_NOTE};
use gavel_types::Side::{Buy, Sell};
use gavel_types::TradingPhase::*;
use gavel_types::*;

const RESTORED: Term = Term(1_800_000_000_001_000);

impl Cluster {
    /// Begins a term at a node that has the marker of a closed start.
    fn start_closed(&mut self, term: Term) {
        self.term = term;
        let regime = self.fast.regime().stored();
        let start = AdminStart { incarnation: AdminStart::CLOSED, regime, ..zeroed() };
        self.apply(Command::admin_start(SessionSlot::NONE, SeqNo(0), &start));
        self.restart();
        FIRMS.into_iter().for_each(|it| assert!(self.reconnect(it, it.into(), false)));
    }

    fn set_call_seconds(&mut self, call_s: u16) {
        let bands = SetBands { symbol: SYMBOL, high: Price::NULL, ..zeroed() };
        self.must(|draft| draft.ranges(&bands, &Ranges { call_s, ..Ranges::default() }));
    }

    /// Logs timer records at this second until none is wanted, and returns the reports so far.
    fn settle_at(&mut self, second: u64) -> Vec<String> {
        self.run_timers_before(second);
        self.now = Nanos(second * SECOND);
        while self.fast.due() <= self.now {
            self.apply(Command::tick());
        }
        self.restart();
        self.heard()
    }

    /// Voids the first firm's next request, and returns the reports.
    fn void_order(&mut self, quarantine: Quarantine) -> Vec<String> {
        let slot = self.fast.slot(&SessionUuid([1; 16])).unwrap();
        let number = self.fast.sessions()[slot.0 as usize].expected_seq;
        let stamp = Stamp { index: self.fast.applied().next(), term: self.term, time: self.now };
        let command = Command::new_order(slot, number, &order(99, Buy, 5, 0));
        let poison = Poison { symbol: SYMBOL, quarantine, is_rollback: false };
        let void = poison.void(&LogRecord { stamp, command }, false);
        self.heard();
        self.term = void.stamp.term;
        self.apply(void.command);
        // The sender repeats the request, whose number is used up.
        self.apply(command);
        self.restart();
        self.heard()
    }
}

/// A venue in its opening auction, with a crossed book of Day orders.
fn in_auction() -> Cluster {
    let mut venue = with_firms();
    venue.must(|draft| {
        draft.schedule(CalendarId(1), &days(9)).instrument(SYMBOL, &entry("A", 1, Listing::Listed));
        draft.align(SYMBOL, false)
    });
    venue.settle_at(10);
    venue.enter(1, order(1, Buy, 5, 0));
    venue.enter(2, order(1, Sell, 5, 0));
    venue.heard();
    venue
}

#[test]
fn a_closed_venue_takes_cancels_and_no_orders_until_it_is_opened() {
    let mut venue = with_firms();
    venue.enter(1, order(1, Buy, 5, 0));
    venue.enter(2, order(1, Sell, 6, 0));
    venue.start_closed(RESTORED);
    assert_eq!(venue.try_order(2, order(2, Sell, 5, 0)), ["2: ExchangeClosed"]);
    let for_others = NewOrder { account: Account(77), ..order(7, Sell, 5, 0) };
    assert_eq!(venue.try_order(2, for_others), ["2: ExchangeClosed"], "no other check is first");
    venue.send(2, cancel_all(MassActionScope::AllOrders));
    assert_eq!(venue.heard()[0], "2: canceled MassAction");
    venue.must(|draft| draft.open(None, false));
    assert_eq!(venue.try_order(2, order(3, Sell, 5, 0)), ["2: new", "2: trade 10", "1: trade 10"]);
    venue.start_closed(Term(RESTORED.0 + 1));
    assert_eq!(venue.try_order(2, order(4, Sell, 5, 0)), ["2: new"], "a failover closes nothing");
}

#[test]
fn an_auction_that_is_due_at_a_closed_start_waits_and_gets_a_new_call() {
    let mut venue = in_auction();
    venue.set_call_seconds(20);
    venue.now = Nanos(25 * SECOND);
    venue.start_closed(RESTORED);
    assert!(venue.settle_at(26).is_empty());
    venue.must(|draft| draft.open(None, false));
    assert!(venue.settle_at(27).is_empty());
    assert_eq!([SYMBOL, OTHER].map(|it| venue.phase(it)), [OpeningAuction, Continuous]);
    assert_eq!(venue.settle_at(50), ["1: trade 10", "2: trade 10"]);
}

#[test]
fn an_auction_that_is_opened_just_before_its_end_is_extended() {
    let mut venue = in_auction();
    venue.set_call_seconds(3);
    venue.start_closed(RESTORED);
    venue.settle_at(19);
    venue.must(|draft| draft.open(None, false));
    assert!(venue.settle_at(20).is_empty());
    assert_eq!(venue.phase(SYMBOL), OpeningAuction);
    assert_eq!(venue.settle_at(27), ["1: trade 10", "2: trade 10"]);
}

#[test]
fn a_crossed_book_that_is_opened_just_before_the_close_gets_a_whole_call() {
    let mut venue = in_auction();
    venue.set_call_seconds(3);
    let mut transitions = days(9);
    transitions.retain(|it| it.phase != ClosingAuction);
    venue.must(|draft| draft.schedule(CalendarId(1), &transitions));
    venue.start_closed(RESTORED);
    venue.settle_at(79);
    venue.must(|draft| draft.open(None, false));
    assert!(venue.settle_at(80).is_empty());
    assert_eq!(venue.settle_at(87)[..2], ["1: trade 10", "2: trade 10"]);
}

#[test]
fn asking_for_its_phase_under_a_halt_does_not_make_a_timed_call_endless() {
    let mut venue = with_firms();
    venue.start_closed(RESTORED);
    venue.void_order(Quarantine::CancelOnly);
    venue.must(|draft| draft.open(None, true));
    venue.must(|draft| draft.phase(SYMBOL, OpeningAuction, None));
    venue.must(|draft| draft.open(Some(SYMBOL), false));
    venue.settle_at(1);
    assert_eq!(venue.phase(SYMBOL), OpeningAuction);
    (2..500).step_by(9).for_each(|second| drop(venue.settle_at(second)));
    assert_eq!(venue.phase(SYMBOL), Continuous);
}

#[test]
fn a_day_that_ends_while_the_venue_is_closed_ends_before_anything_trades() {
    let mut venue = in_auction();
    venue.start_closed(RESTORED);
    assert!([20, 80, 110, 180, 225].iter().all(|second| venue.settle_at(*second).is_empty()));
    venue.must(|draft| draft.open(None, true));
    assert_eq!(venue.settle_at(226), ["1: canceled Expired", "2: canceled Expired"]);
    assert_eq!(venue.phase(OTHER), OpeningAuction);
    (227..500).step_by(9).for_each(|second| drop(venue.settle_at(second)));
    assert_eq!(venue.phase(OTHER), Continuous, "the auction has ended by itself");
}

#[test]
fn the_feed_owes_no_cross_for_a_call_that_a_closed_start_has_cut_off() {
    let mut venue = with_firms();
    venue.feed_check = Some(gavel_session::FeedCheck::default());
    venue.change_session(700_101);
    venue.must(|draft| {
        draft.schedule(CalendarId(1), &days(9)).instrument(SYMBOL, &entry("A", 1, Listing::Listed));
        draft.align(SYMBOL, false)
    });
    venue.settle_at(75);
    assert_eq!(venue.phase(SYMBOL), ClosingAuction);
    venue.start_closed(RESTORED);
    venue.settle_at(85);
    venue.must(|draft| draft.open(None, false));
    venue.settle_at(86);
    assert_eq!(venue.phase(SYMBOL), Closed);
}

#[test]
fn a_voided_order_is_rejected_once_and_only_its_instrument_and_its_sender_stand_still() {
    let mut venue = in_auction();
    venue.now = Nanos(20 * SECOND);
    assert_eq!(venue.void_order(Quarantine::CancelOnly), ["1: Other 0"]);
    assert!(venue.fast.rollbacks().is_empty());
    assert_eq!(venue.try_order(2, order(8, Buy, 5, 0)), ["2: ExchangeClosed"]);
    let elsewhere = NewOrder { symbol: OTHER, ..order(9, Buy, 5, 0) };
    assert_eq!(venue.try_order(1, elsewhere), ["1: Other 0"]);
    assert_eq!(venue.try_order(2, elsewhere), ["2: new"]);
    venue.send(2, cancel_all(MassActionScope::Security));
    assert_eq!(venue.heard()[0], "2: canceled MassAction");
    venue.must(|draft| draft.open(Some(SYMBOL), false));
    assert_eq!(venue.try_order(2, order(2, Sell, 5, 0)), ["2: new", "2: trade 10", "1: trade 10"]);
}

#[test]
fn no_order_that_a_mass_cancel_has_passed_over_ever_trades() {
    let mut venue = in_auction();
    venue.void_order(Quarantine::CancelOnly);
    venue.void_order(Quarantine::CancelOnly);
    assert_eq!(venue.fast.quarantine(SYMBOL), Quarantine::Frozen);
    venue.send(2, cancel_all(MassActionScope::AllOrders));
    assert!(venue.settle_at(25).iter().all(|it| !it.contains("canceled")));
    venue.must(|draft| draft.open(Some(SYMBOL), false));
    assert_eq!(venue.settle_at(55), ["1: canceled Killed", "2: canceled Killed"]);
}

#[test]
fn a_client_that_is_told_of_a_rollback_is_counted_and_audited_and_closes_nothing() {
    let mut venue = with_firms();
    venue.start(RulesVersion::CURRENT);
    let before = venue.fast.reference_data().revision();
    let asked = EstablishSession {
        uuid: SessionUuid([1; 16]),
        conn: ConnId(1),
        key_id: 1,
        last_term: Term(1),
        last_index: Index(9_000),
        last_number: ReportNo(7),
        ..zeroed()
    };
    venue.apply(Command::establish(SessionSlot::NONE, SeqNo(0), &asked));
    assert_eq!(venue.fast.clients_rolled_back(), 1);
    let cause = venue.fast.reference_data().audit(before).last().unwrap().cause;
    let AuditCause::Change(note) = cause else { panic!("{cause:?}") };
    let note = String::from_utf8(note).unwrap();
    assert!(note.starts_with(ROLLED_BACK_NOTE) && note.contains("report 7, from record 9000"));
    assert_eq!(venue.try_order(2, order(1, Sell, 5, 0)), ["2: new"]);
}
