//! Examples for RULES.md, "Protection".

use super::quotes::{LEFT_OUT, MAKER, at, in_symbol, named, quote_of};
use super::*;

/// A whole unit, as limits count it.
const UNIT: u64 = 1_000_000;

/// A limit on the volume within one second, in whole units.
fn volume(units: u64) -> ProtectionLimits {
    ProtectionLimits { volume_max: units * UNIT, window_ms: 1_000, ..Default::default() }
}

fn protected(order: NewOrder) -> NewOrder {
    inst(of_account(order, MAKER), order.exec_inst | exec_inst::PROTECTED)
}

impl<M: Subject> Harness<M> {
    /// A book in which the maker has these limits, and an ask of 500 at 100.
    fn quoting(limits: ProtectionLimits) -> Self {
        let mut harness = Self::new();
        harness.protect(limits);
        harness.quote(A, quote_of(LEFT_OUT, at(500, 100)));
        harness
    }

    fn ask_protection(&mut self, request: ProtectionRequest) -> Vec<String> {
        self.run(Command::protection(SessionSlot(A), SeqNo(1), &request))
    }

    fn protect(&mut self, limits: ProtectionLimits) -> Vec<String> {
        self.ask_protection(ProtectionRequest::set(1, Account(MAKER), limits))
    }

    fn reset(&mut self, trip: u32) -> Vec<String> {
        self.ask_protection(ProtectionRequest::reset(1, Account(MAKER), trip))
    }

    fn cause(&self) -> TripCause {
        self.machine.protection(Account(MAKER)).cause
    }

    /// Buys from the maker at this time, and tells whether its protection is tripped then.
    fn trips(&mut self, time_ns: u64, qty: u64) -> bool {
        self.now = 1_000 * MS + time_ns;
        let lines = self.enter(B, ioc(buy(1, qty, 100)));
        assert_eq!(lines[1], format!("B trade 1 {qty}@100 left 0 Y"));
        self.cause() != TripCause::None
    }
}

fn the_window_slides<M: Subject>() {
    let mut harness = Harness::<M>::quoting(volume(20));
    assert!(!harness.trips(0, 5));
    assert!(!harness.trips(900 * MS, 12));
    assert!(harness.trips(1_100 * MS, 12));
    let mut harness = Harness::<M>::quoting(volume(20));
    assert!(!harness.trips(0, 1));
    assert!(!harness.trips(999 * MS, 18));
    assert!(harness.trips(1_001 * MS, 19));
}

fn a_limit_trips_when_it_is_reached_exactly<M: Subject>() {
    let none = volume(0);
    let limits = [
        (volume(20), TripCause::Volume),
        (ProtectionLimits { net_max: 20 * UNIT, ..none }, TripCause::Net),
        (ProtectionLimits { fills_max: 2, ..none }, TripCause::Fills),
    ];
    for (limits, cause) in limits {
        let mut harness = Harness::<M>::quoting(limits);
        assert!(!harness.trips(0, 19));
        assert!(harness.trips(0, 1));
        assert_eq!(harness.cause(), cause);
    }
}

fn a_fill_counts_until_the_last_nanosecond_of_the_window<M: Subject>() {
    for (later_ns, trips) in [(1_000 * MS - 1, true), (1_000 * MS, false)] {
        let mut harness = Harness::<M>::quoting(volume(20));
        assert!(!harness.trips(0, 10));
        assert_eq!(harness.trips(later_ns, 10), trips);
    }
}

fn beyond_64_groups_a_fill_ages_with_a_later_one<M: Subject>() {
    let mut harness = Harness::<M>::quoting(volume(100));
    (0..65).for_each(|time_ns| assert!(!harness.trips(time_ns, 1)));
    // The fill of the time 63 has joined that of the time 64, so both still count.
    assert!(!harness.trips(1_000 * MS + 63, 97));
    assert!(harness.trips(1_000 * MS + 63, 1));
}

fn small_fills_are_not_rounded_away<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.define(DefineSymbol { qty_scale: 8, ..definition() });
    harness.protect(ProtectionLimits { volume_max: 1, ..volume(0) });
    harness.quote(A, quote_of(LEFT_OUT, at(500, 100)));
    // The limit is a millionth of a unit, and each fill a tenth of that.
    (0..9).for_each(|time_ns| assert!(!harness.trips(time_ns, 10)));
    assert!(harness.trips(9, 10));
}

fn purchases_offset_sales_in_the_net_quantity<M: Subject>() {
    let mut harness = Harness::<M>::quoting(ProtectionLimits { net_max: 20 * UNIT, ..volume(0) });
    harness.quote(A, quote_of(at(50, 99), LEFT_OUT));
    assert!(!harness.trips(0, 19));
    harness.enter(B, sell(1, 15, 99));
    assert!(!harness.trips(0, 15));
    assert!(harness.trips(0, 1));
}

fn the_limit_is_no_cap_but_the_next_order_finds_nothing<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.protect(volume(20));
    harness.quote(A, quote_of(at(50, 90), at(50, 100)));
    harness.quote(A, in_symbol(quote_of(LEFT_OUT, at(50, 100)), 2));
    harness.rest(&[(A, of_account(sell(1, 5, 200), MAKER)), (C, protected(sell(1, 5, 201)))]);
    assert_eq!(
        named(harness.enter(B, buy(1, 50, 100)))[1..],
        [
            "B trade 1 50@100 left 0 Y",
            "A trade ask 50@100 left 0 N",
            "A canceled bid Killed",
            "C canceled 1 Killed",
        ]
    );
    assert_eq!(
        named(harness.enter(B, NewOrder { symbol: SymbolId(2), ..ioc(buy(2, 50, 100)) })),
        ["A canceled ask2 Killed", "B new 2 50@100", "B canceled 2 ImmediateOrCancel"]
    );
    assert_eq!(harness.finish_work(), ["A protection Done trip 1 Volume canceled 3"]);
    assert_eq!(harness.live(), ["A1 sell 5+0@200"]);
}

fn quotes_and_resets_that_were_under_way_at_a_trip_put_nothing_back<M: Subject>() {
    let mut harness = Harness::<M>::quoting(volume(20));
    let again = quote_of(LEFT_OUT, at(500, 100));
    assert_eq!(harness.reset(1), ["A protection ValueIncorrect trip 0 None canceled 0"]);
    assert!(harness.trips(0, 20));
    assert_eq!(harness.quote(A, again), ["A rejected ask Killed"]);
    assert_eq!(harness.enter(A, protected(sell(1, 0, 100))), ["A rejected 1 Killed"]);
    assert_eq!(harness.protect(volume(30)), ["A protection Done trip 1 Volume canceled 0"]);
    harness.finish_work();
    assert_eq!(harness.reset(1), ["A protection Done trip 1 None canceled 0"]);
    assert_eq!(harness.quote(A, again), ["A new ask 500@100"]);
    assert!(!harness.trips(0, 29));
    assert!(harness.trips(0, 1));
    assert_eq!(harness.reset(1), ["A protection Done trip 2 Volume canceled 0"]);
    assert_eq!(harness.quote(A, again), ["A rejected ask Killed"]);
}

fn a_protected_aggressor_that_trips_does_not_stay<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.protect(volume(5));
    harness.rest(&[(B, sell(1, 5, 100)), (B, sell(2, 5, 101))]);
    let lines = harness.enter(A, protected(buy(1, 30, 101)));
    assert_eq!(
        lines[3..],
        ["A trade 1 5@101 left 20 Y", "B trade 2 5@101 left 0 N", "A canceled 1 Killed"]
    );
}

fn a_second_chance_does_not_trade_with_a_tripped_account<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.protect(volume(5));
    harness.quote(A, quote_of(at(6, 100), at(5, 101)));
    harness.rest(&[(C, whole(sell(1, 15, 100)))]);
    // The buy's rest and the maker's bid together would fill the all-or-none order.
    assert_eq!(
        named(harness.enter(B, buy(1, 14, 101)))[1..],
        ["B trade 1 5@101 left 9 Y", "A trade ask 5@101 left 0 N", "A canceled bid Killed"]
    );
}

fn a_firm_can_only_tighten_the_venues_limits<M: Subject>() {
    let mut harness = Harness::<M>::quoting(volume(50));
    harness.set(Amendment::Protect(Account(MAKER), volume(20)));
    let without_window = ProtectionLimits { window_ms: 0, ..volume(10) };
    for looser in [volume(21), ProtectionLimits { window_ms: 999, ..volume(10) }, without_window] {
        assert_eq!(harness.protect(looser), ["A protection ValueIncorrect trip 0 None canceled 0"]);
    }
    harness.protect(ProtectionLimits::default());
    assert!(!harness.trips(0, 19));
    assert!(harness.trips(0, 1));
}

fn a_reset_from_before_the_limits_were_removed_ends_no_later_trip<M: Subject>() {
    let mut harness = Harness::<M>::quoting(volume(1));
    assert!(harness.trips(0, 1));
    harness.finish_work();
    harness.reset(1);
    harness.protect(ProtectionLimits::default());
    harness.protect(volume(1));
    harness.quote(A, quote_of(LEFT_OUT, at(500, 100)));
    assert!(harness.trips(1, 1));
    harness.reset(1);
    assert_eq!(harness.cause(), TripCause::Volume);
}

fn a_firm_that_changes_its_window_does_not_restart_the_venues_count<M: Subject>() {
    let mut harness = Harness::<M>::quoting(volume(0));
    harness.set(Amendment::Protect(Account(MAKER), volume(20)));
    assert!(!harness.trips(0, 19));
    harness.protect(ProtectionLimits { window_ms: 1_001, ..volume(20) });
    assert!(harness.trips(1, 1));
}

fn a_longer_window_of_the_firm_does_not_loosen_the_venues_net_limit<M: Subject>() {
    let mut harness = Harness::<M>::quoting(ProtectionLimits { window_ms: 60_000, ..volume(999) });
    let net = ProtectionLimits { net_max: 20 * UNIT, ..volume(0) };
    harness.set(Amendment::Protect(Account(MAKER), net));
    harness.quote(A, quote_of(at(50, 99), LEFT_OUT));
    harness.enter(B, sell(2, 19, 99));
    assert!(harness.trips(5_000 * MS, 20));
    assert_eq!(harness.cause(), TripCause::Net);
}

fn a_firms_own_kill_switch_is_independent_of_the_venues<M: Subject>() {
    // A snapshot does not say whose the sessions are.
    let mut harness = Harness { is_restored: false, ..Harness::<M>::new() };
    let switch = |session, is_on| {
        Command::kill_switch(SessionSlot(session), SeqNo(1), &KillSwitch::new(5, is_on))
    };
    let release = Amendment::FirmControl(OperatorCommand {
        request_id: 0,
        target: 1,
        scope: KillScope::Account,
        action: OperatorAction::Release,
        limits: <_>::default(),
        reserved: <_>::default(),
    });
    harness.machine.set_participant(SessionSlot(A), Participant::of(FirmId(1), 0), false);
    harness.set(Amendment::Own(Account(MAKER), FirmId(1)));
    let order = of_account(buy(1, 5, 100), MAKER);
    harness.rest(&[(A, order)]);
    assert_eq!(harness.run(switch(B, true)), ["B mass Rejected 0"]);
    assert_eq!(harness.run(switch(A, true)), ["A canceled 1 MassAction", "A mass Completed 1"]);
    harness.set(release);
    assert_eq!(harness.enter(A, order), ["A rejected 1 Killed"]);
    let limits = harness.machine.limits_in_force(SessionSlot(A), Account(MAKER), SymbolId(1));
    assert!(limits.unwrap().of_firm.is_blocked);
    assert_eq!(harness.run(switch(A, false)), ["A mass Completed 0"]);
    harness.rest(&[(A, order)]);
}

fn older_rules_know_no_protected_order<M: Subject>() {
    let mut harness = Harness::<M>::new();
    under(&mut harness, RulesVersion(5));
    let lines = harness.enter(A, protected(buy(1, 5, 100)));
    assert_eq!(lines, ["A rejected 1 UnsupportedOrderCharacteristic"]);
}

examples!(
    the_window_slides,
    a_limit_trips_when_it_is_reached_exactly,
    a_fill_counts_until_the_last_nanosecond_of_the_window,
    beyond_64_groups_a_fill_ages_with_a_later_one,
    small_fills_are_not_rounded_away,
    purchases_offset_sales_in_the_net_quantity,
    the_limit_is_no_cap_but_the_next_order_finds_nothing,
    quotes_and_resets_that_were_under_way_at_a_trip_put_nothing_back,
    a_protected_aggressor_that_trips_does_not_stay,
    a_second_chance_does_not_trade_with_a_tripped_account,
    a_firm_can_only_tighten_the_venues_limits,
    a_reset_from_before_the_limits_were_removed_ends_no_later_trip,
    a_firm_that_changes_its_window_does_not_restart_the_venues_count,
    a_longer_window_of_the_firm_does_not_loosen_the_venues_net_limit,
    a_firms_own_kill_switch_is_independent_of_the_venues,
    older_rules_know_no_protected_order,
);
