//! Breaks each validity rule of a saved state once, and checks that the restore fails.

use super::*;
use gavel_types::limits::ACCOUNT_SWITCHES_MAX;

#[test]
fn a_state_that_is_cut_is_refused_wherever_it_is_cut() {
    let bytes = saved(&sound());
    for end in 0..bytes.len() {
        let refused = Book::new(&plan()).restore(&mut &bytes[..end]).unwrap_err();
        assert_eq!(refused.what, "the state ends early", "{end}");
    }
}

#[test]
fn a_corrupt_section_header_is_refused() {
    let bytes = saved(&sound());
    let mut at = size_of::<Head>() + size_of::<Head2>();
    for section_bytes in Parts::of(&bytes).sizes() {
        for byte in 0..size_of::<SectionHead>() {
            let mut bytes = bytes.clone();
            bytes[at + byte] ^= 1;
            let refused = Book::new(&plan()).restore(&mut bytes.as_slice()).unwrap_err();
            assert_eq!(refused.what, "a section header has the wrong kind, row size or row count");
        }
        at += size_of::<SectionHead>() + section_bytes;
    }
    assert_eq!(at, bytes.len());
}

macro_rules! refuses {
    ($($what:literal { $($name:ident: $damage:expr;)+ })+) => {$($(
        #[test]
        fn $name() {
            let mut parts = Parts::of(&saved(&sound()));
            let damage: fn(&mut Parts) = $damage;
            damage(&mut parts);
            let refused = Book::new(&plan()).restore(&mut parts.bytes().as_slice());
            assert_eq!(refused.map_err(|bad| bad.what), Err($what));
        }
    )+)+};
}

#[test]
fn a_refusal_names_the_order_that_is_wrong() {
    let mut parts = Parts::of(&saved(&sound()));
    parts.orders[2].side = 9;
    let slot = parts.orders[2].slot;
    let refused = Book::new(&plan()).restore(&mut parts.bytes().as_slice()).unwrap_err();
    assert_eq!(refused.to_string(), format!("an order's side is unknown (order slot {slot})"));
}

// Rows of the fixture, named by session (A, B) and ClOrdID. Orders: A1, B3 (iceberg), A2, B1 (ask),
// A7 (stop), B5 (all or none), A6 (Gtd, SMPID). Extras: B3, A7, A6. Entry order: slots 0 1 4 6 of
// session A, 2 3 5 of session B.

// The headers.
refuses! {
    "the state does not begin with the book's magic number" {
        a_wrong_magic_number: |parts| parts.head.magic ^= 1;
    }
    "this build cannot read the format version of the book's state" {
        a_future_version: |parts| parts.head.version = VERSION_WITH_WORK + 1;
        no_version: |parts| parts.head.version = 0;
    }
    "orders_max or levels_max differs from that of the saved book" {
        another_orders_max: |parts| parts.head.orders_max += 1;
        another_levels_max: |parts| parts.head.levels_max += 1;
    }
    "the saved symbols do not match the configured ones" {
        fewer_instruments: |parts| parts.head.symbols = 1;
        more_instruments_than_may_be: |parts| parts.head.symbols = 5;
    }
    "more order slots were used than orders_max" {
        slots_beyond_the_slab: |parts| parts.head.used = 13;
    }
    "a counter is out of range" {
        an_absurd_exec: |parts| parts.head.exec = u64::MAX;
        an_absurd_match: |parts| parts.head.trd_match = 1 << 63;
        an_absurd_mass: |parts| parts.head.mass = u64::MAX;
        an_absurd_entry: |parts| parts.head2.entries = u64::MAX;
    }
    "the last ExecID is too low for the live orders and trades" {
        fewer_reports_than_orders: |parts| parts.head.exec = 8;
    }
    "a flag of risk limits or of the venue's kill switch is invalid" {
        an_armed_flag_of_2: |parts| parts.head2.is_armed = 2;
        a_venue_kill_flag_of_2: |parts| parts.head2.is_venue_killed = 2;
        limits_while_risk_is_not_armed: |parts| parts.head2.is_armed = 0;
        a_kill_while_risk_is_not_armed: |parts| {
            parts.head2.sessions = 0;
            parts.head2.accounts = 0;
            parts.head2.is_armed = 0;
            parts.head2.is_venue_killed = 1;
        };
    }
    "a reserved byte is not zero" {
        a_reserved_byte_of_the_head: |parts| parts.head2.has_firms = 2;
    }
}

// Symbols and slots.
refuses! {
    "the saved symbols do not match the configured ones" {
        another_instrument: |parts| parts.symbols[1].symbol = SymbolId(4);
        an_instrument_twice: |parts| parts.symbols[2].symbol = SymbolId(1);
        instruments_in_another_order: |parts| parts.symbols.swap(0, 1);
    }
    "a symbol's definition, phase, prices or bands are invalid" {
        no_lot: |parts| parts.symbols[1].lot = 0;
        no_tick: |parts| parts.symbols[1].tick = 0;
        no_price_at_all: |parts| parts.symbols[1].price_max = 0;
        an_overflowing_qty_max: |parts| parts.symbols[1].qty_max = u64::MAX;
        an_unknown_default: |parts| parts.symbols[0].stp = 99;
        a_default_of_default: |parts| parts.symbols[0].stp = StpInstruction::Default.code();
        an_unknown_phase: |parts| parts.symbols[0].phase = 99;
        an_unknown_action: |parts| parts.symbols[0].action = 99;
        a_reference_price_of_0: |parts| parts.symbols[0].reference = Price(0);
        a_negative_last_price: |parts| parts.symbols[0].last = Price(-1);
        a_band_upside_down: |parts| parts.symbols[0].low = Price(901);
        a_negative_static_band: |parts| parts.symbols[0].low = Price(-1);
        a_negative_dynamic_band: |parts| parts.symbols[0].dynamic = Price(-1);
        a_symbol_kill_flag_of_2: |parts| parts.symbols[2].is_killed = 2;
        a_reserved_byte_of_a_symbol: |parts| parts.symbols[2].reserved[2] = 1;
        an_unknown_custody: |parts| parts.symbols[2].move_state = 4;
    }
    "a configured symbol is marked to give up its place" {
        a_configured_symbol_that_gives_up_its_place: |parts| parts.symbols[0].is_delisted = 1;
    }
    "live, free and retired order slots do not add up to the used ones" {
        a_lost_slot: |parts| parts.head.live -= 1;
        a_slot_too_many: |parts| parts.head.freed = u32::MAX;
        a_slot_that_is_used_up_twice: |parts| parts.generations[0] = u32::MAX;
    }
    "an order slot's generation is 0" {
        no_generation: |parts| parts.generations[2] = 0;
    }
    "the free list names an order slot that is not free" {
        a_slot_freed_twice: |parts| parts.freed[1] = 8;
        a_freed_slot_that_is_used_up: |parts| parts.freed[1] = 9;
        a_freed_slot_never_used: |parts| parts.freed[1] = 10;
        a_freed_slot_never_freed: |parts| parts.generations[7] = 1;
    }
}

// Orders.
refuses! {
    "an order's slot is out of range, not free or used twice" {
        an_order_in_a_freed_slot: |parts| parts.orders[0].slot = 8;
        an_order_in_a_slot_that_is_used_up: |parts| parts.orders[0].slot = 9;
        two_orders_in_a_slot: |parts| parts.orders[0].slot = 1;
        an_order_in_an_unused_slot: |parts| parts.orders[0].slot = 10;
        an_order_slot_out_of_range: |parts| parts.orders[0].slot = u32::MAX;
    }
    "an order's symbol is unknown" {
        an_unknown_symbol: |parts| parts.orders[0].symbol = SymbolId(2);
    }
    "an order's side is unknown" {
        an_unknown_side: |parts| parts.orders[0].side = 0;
    }
    "an order's time in force is unknown" {
        an_unknown_time_in_force: |parts| parts.orders[0].time_in_force = 99;
    }
    "an order's self-trade prevention is unknown" {
        an_unknown_prevention: |parts| parts.orders[0].stp = 99;
    }
    "an order's price or time in force does not let it rest" {
        an_order_that_is_immediate: |parts| parts.orders[0].time_in_force = TimeInForce::Ioc.code();
        a_market_order: |parts| parts.orders[0].price = Price::NULL;
        a_price_beyond_the_limits: |parts| parts.orders[0].price = Price(0);
        a_stop_with_an_illegal_limit_price: |parts| parts.orders[4].price = Price(0);
    }
    "an order's OrderQty or LeavesQty is invalid" {
        nothing_left: |parts| parts.orders[0].leaves = Qty(0);
        more_left_than_asked_for: |parts| parts.orders[0].leaves = Qty(12);
        half_a_lot: |parts| parts.orders[0].leaves = Qty(9);
        an_order_too_large: |parts| parts.orders[0].qty = Qty(1_002);
    }
    "an order's session is unknown" {
        an_unknown_session: |parts| parts.orders[0].session = SessionSlot(3);
    }
    "an order's time of entry is later than the state" {
        an_entry_time_in_the_future: |parts| parts.orders[3].entered = 1;
    }
    "a reserved byte is not zero" {
        a_saved_risk_tracked_flag: |parts| parts.orders[2].flags |= flag::RISK_TRACKED;
    }
    "an order's extra fields (StopPx, DisplayQty, ExpireTime, SMPID) are missing" {
        a_stop_without_extras: |parts| parts.orders[0].flags = flag::WAITS;
        an_iceberg_without_extras: |parts| parts.orders[1].flags = flag::ICEBERG;
        an_expiry_without_extras: |parts| parts.orders[0].time_in_force = TimeInForce::Gtd.code();
    }
    "an order's ExecInst flags contradict each other" {
        post_only_and_all_or_none: |parts| parts.orders[5].flags |= flag::POST_ONLY;
    }
    "an order's kind cannot have its filled or hidden quantity" {
        a_partly_filled_all_or_none_order: |parts| parts.orders[5].leaves.0 -= 2;
        an_all_or_none_iceberg: |parts| parts.orders[5].flags |= flag::ICEBERG | flag::EXTRA;
        a_stop_that_filled: |parts| parts.orders[4].leaves.0 -= 2;
    }
    "an order's ExecInst flags contradict each other" {
        an_all_or_none_stop: |parts| parts.orders[4].flags |= flag::ALL_OR_NONE;
    }
    "two live orders of a session have the same ClOrdID" {
        one_cl_ord_id_twice: |parts| parts.orders[2].cl_ord_id = ClOrdId(1);
    }
    "a side has more price levels than levels_max or pages_max allows" {
        a_level_too_many: |parts| {
            // Turn the orders at 100, 100, 99 and 101 into bids at four different prices.
            for (row, price) in parts.orders[..4].iter_mut().zip([90, 91, 92, 93]) {
                row.side = Side::Buy.code();
                row.price = Price(price);
            }
        };
    }
    "a symbol's book is crossed outside an auction phase" {
        a_crossed_book: |parts| parts.orders[3].price = Price(100);
    }
    "the sequence of entry names a slot without a live order" {
        an_entry_of_a_freed_slot: |parts| parts.entered[0] = 7;
        an_entry_of_an_unused_slot: |parts| parts.entered[0] = 10;
    }
    "the sequence of entry is not sorted by session" {
        an_entry_of_another_session: |parts| parts.entered.swap(3, 4);
    }
    "the sequence of entry names an order twice" {
        an_entry_twice: |parts| parts.entered[1] = 0;
    }
}

// Extra fields.
refuses! {
    "extra fields name a slot without an order that has any" {
        extras_of_a_plain_order: |parts| parts.extras[0].slot = 0;
        extras_of_a_freed_slot: |parts| parts.extras[0].slot = 8;
        extras_of_an_unused_slot: |parts| parts.extras[0].slot = 11;
    }
    "an order's extra fields are there twice" {
        extras_twice: |parts| parts.extras[1] = parts.extras[0];
    }
    "an order's extra fields (StopPx, DisplayQty, ExpireTime, SMPID) are missing" {
        extras_for_one_too_few: |parts| parts.orders[0].flags |= flag::EXTRA;
    }
    "an order's DisplayQty or hidden quantity is invalid" {
        an_iceberg_that_displays_nothing: |parts| parts.extras[0].display = Qty(0);
        half_a_lot_displayed: |parts| parts.extras[0].display = Qty(3);
        half_a_lot_hidden: |parts| parts.extras[0].hidden = Qty(5);
        a_stop_that_hides: |parts| parts.extras[1].hidden = Qty(2);
        a_stop_that_displays: |parts| parts.extras[1].display = Qty(2);
        more_hidden_than_asked_for: |parts| parts.extras[0].hidden = Qty(8);
        an_absurd_hidden_quantity: |parts| parts.extras[0].hidden = Qty(u64::MAX - 1);
    }
    "an order's StopPx is invalid" {
        a_stop_without_a_price: |parts| parts.extras[1].stop_px = Price::NULL;
        a_stop_price_above_price_max: |parts| parts.extras[1].stop_px = Price(1_001);
    }
    "an order's ExpireTime is invalid" {
        a_time_that_is_over: |parts| parts.extras[2].expire_time = Nanos(parts.head2.now);
        no_time: |parts| parts.extras[2].expire_time = Nanos(0);
        an_expire_time_without_gtd: |parts| parts.extras[0].expire_time = Nanos(u64::MAX);
        an_entry_number_beyond_the_counter: |parts| parts.extras[2].entry = 2;
    }
    "an order's SMPID does not match its flags" {
        no_smp_id: |parts| parts.extras[2].smp_id = 0;
        a_stray_smp_id: |parts| parts.extras[0].smp_id = 9;
    }
    "an order is charged to an unknown firm" {
        a_charge_to_an_unknown_firm: |parts| parts.extras[2].charged = u16::MAX;
    }
}

// Limits and positions.
refuses! {
    "a session with risk limits is unknown or out of sequence" {
        a_session_beyond_sessions_max: |parts| parts.sessions[0].party = 3;
        sessions_in_descending_order: |parts| {
            parts.sessions.push(PartyRow { party: 0, ..parts.sessions[0] });
            parts.head2.sessions = 2;
        };
    }
    "a session has a position limit, which only accounts may have" {
        a_position_of_a_session: |parts| parts.sessions[0].position_max = 1;
    }
    "the risk limits of a session or account are invalid" {
        a_negative_collar: |parts| parts.sessions[0].collar = -1;
        a_rate_without_a_burst: |parts| {
            (parts.sessions[0].rate_burst, parts.sessions[0].units) = (0, 0);
        };
        a_bucket_that_runs_over: |parts| parts.accounts[0].units = 3_000_000_001;
        a_party_kill_flag_of_2: |parts| parts.accounts[1].is_killed = 2;
        a_last_order_of_no_side: |parts| parts.accounts[0].last_side = 0;
        a_last_order_of_no_symbol: |parts| parts.accounts[0].last_symbol = 3;
        a_last_order_without_its_flag: |parts| parts.accounts[0].has_last = 0;
        a_last_order_flag_of_2: |parts| parts.accounts[0].has_last = 2;
        a_reserved_byte_of_a_party: |parts| parts.accounts[0].reserved[3] = 1;
    }
    "an account with risk limits is 0, repeated or beyond accounts_max" {
        account_0: |parts| parts.accounts[1].party = 0;
        an_account_twice: |parts| parts.accounts[1].party = 70;
        an_account_too_many: |parts| {
            // The limit is two accounts, plus `ACCOUNT_SWITCHES_MAX` for kill switches.
            let more = 72..=72 + ACCOUNT_SWITCHES_MAX as u32;
            let like = parts.accounts[1];
            parts.accounts.extend(more.map(|party| PartyRow { party, ..like }));
            parts.head2.accounts = parts.accounts.len() as u32;
        };
    }
    "a position is repeated, beyond positions_max, or of an unknown account or symbol" {
        a_position_of_an_unknown_account: |parts| parts.positions[0].account = 2;
        a_position_in_an_unknown_symbol: |parts| parts.positions[0].place = 3;
        a_position_twice: |parts| {
            parts.positions.push(parts.positions[0]);
            parts.head2.positions = 2;
        };
        a_position_too_many: |parts| {
            for place in 1..3 {
                parts.positions.push(PositionRow { place, ..parts.positions[0] });
            }
            parts.head2.positions = 3;
        };
    }
}

// The order history. In the fixture, session 2 has three cancelled orders and one filled order.
refuses! {
    "an ended order's session is unknown or out of sequence" {
        an_ended_order_of_an_unknown_session: |parts| parts.ended[3].session = SessionSlot(3);
        ends_out_of_order: |parts| parts.ended[3].session = SessionSlot(0);
    }
    "a reserved byte is not zero" {
        an_end_with_a_reserved_word: |parts| parts.ended[0].reserved = 1;
    }
    "an ended order's OrdStatus, side, OrderID or quantities are invalid" {
        an_ended_order_with_status_new: |parts| {
            parts.ended[0].order.status = gavel_types::OrdStatus::New.code();
        };
        an_end_on_no_side: |parts| parts.ended[0].order.side = 0;
        an_end_without_an_id: |parts| parts.ended[0].order.order_id = OrderId(0);
        more_filled_than_asked_for: |parts| parts.ended[0].order.cum_qty = Qty(11);
        filled_in_part: |parts| parts.ended[3].order.cum_qty = Qty(2);
    }
    "a session has more ended orders than are kept" {
        a_history_longer_than_ended_max: |parts| {
            let row = parts.ended[3];
            parts.ended = vec![row; crate::ENDED_MAX + 1];
            parts.head2.ended = parts.ended.len() as u32;
        };
    }
    "the list of sessions with forgotten orders is invalid" {
        an_incomplete_history_listed_twice: |parts| {
            parts.forgetful = vec![1, 1];
            parts.head2.forgetful = 2;
        };
        an_incomplete_history_of_an_unknown_session: |parts| {
            parts.forgetful = vec![3];
            parts.head2.forgetful = 1;
        };
    }
    "a reserved byte is not zero" {
        version_2_with_an_order_history: |parts| parts.head.version = 2;
    }
}

/// An impossibly large net position must not overflow when later orders and trades add to it.
#[test]
fn an_absurd_position_is_refused_or_does_not_overflow() {
    for (net_low, net_high) in [(u64::MAX, i64::MAX), (0, i64::MIN)] {
        let mut parts = Parts::of(&saved(&sound()));
        parts.positions[0] = PositionRow { net_low, net_high, ..parts.positions[0] };
        let mut book = Book::new(&plan());
        if book.restore(&mut parts.bytes().as_slice()).is_ok() {
            let mut harness = Harness { book, index: 1_000_000 };
            for side in [Side::Buy, Side::Sell] {
                let order = NewOrder { account: Account(70), ..limit(50, side, 100) };
                harness.run(Command::new_order(SessionSlot(2), SeqNo(1), &order));
            }
        }
    }
}

#[test]
fn absurd_numbers_of_a_head_are_refused() {
    let damages: [fn(&mut Head2); 2] = [
        |head| head.is_venue_killed = u8::MAX,
        |head| (head.sessions, head.accounts) = (u32::MAX, 1),
    ];
    for damage in damages {
        let mut parts = Parts::of(&saved(&sound()));
        damage(&mut parts.head2);
        assert!(Book::new(&plan()).restore(&mut parts.bytes().as_slice()).is_err());
    }
}
