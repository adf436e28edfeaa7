//! Tests of tick tables, signed prices, contracts, scoped limits and splits.

use super::*;
use gavel_api::model::{Instrument, Split};
use gavel_types::{
    ClOrdId, ConnId, DefineSymbol, KeyRole, NegotiateSession, NewOrder, Price, Qty, SessionUuid,
    SetBands, Side, SymbolId, VenueStep,
};

const A: &str = "[[instrument]]\nname = 'A'\n";
const HK: &str = "[[tick_table]]\nname = 'hk'\n";

fn limit(fields: &str) -> String {
    format!("[[account]]\nid = 7\nscoped_limits = [{{ {fields} }}]\n")
}

impl Venue {
    fn shows(&self, lines: &[&str]) {
        let shown = self.shown().replace('"', "");
        for line in lines {
            assert!(shown.lines().any(|it| it == *line), "{line}: {shown}");
        }
    }

    fn planned(&self, text: &str) -> Plan {
        let change = VenueChange::Apply(toml::from_str(text).unwrap());
        plan(&self.in_force(), &change, self.context()).unwrap()
    }
}

#[test]
fn an_edit_of_a_table_reaches_its_users_and_a_used_table_stays() {
    let mut venue = Venue::founded("", "");
    let rows = |tick| {
        format!("{HK}rows = [{{ from = 0, tick = 0.02 }}, {{ from = 50, tick = {tick} }}]\n")
    };
    venue.apply(&format!("{}{A}ticks = 'hk'\nprice_max = 60.05", rows("0.05"))).unwrap();
    venue.shows(&["ticks = hk", "price_min = 0.02"]);
    assert!(venue.apply(&rows("0.1")).unwrap()[1].contains("price_max 60.05 -> 60."));
    assert!(venue.apply(&rows("0.2")).unwrap()[1].contains("the rows of its tick table"));
    let remove = format!("{HK}removed = true\n");
    assert!(venue.apply(&remove).unwrap_err().contains("instrument A uses it"));
    venue.apply(&format!("{remove}{A}tick = 0.02")).unwrap();
    assert!(!venue.shown().contains("hk"));
}

#[test]
fn zero_is_a_price_only_where_prices_are_signed() {
    let mut venue = Venue::founded("", "");
    venue.apply("name;tick;price min;price max;band low;band high\nA;0,1;-10,5;-1,5;-5;0").unwrap();
    venue.apply(&format!("{A}tick = 1")).unwrap();
    venue.shows(&["price_min = -10", "price_max = -2", "band_low = -5", "band_high = 0"]);
    venue.apply("name,band_low,band_high\nA,none,-3").unwrap();
    assert!(!venue.shown().contains("band_low"));
    venue.apply("name,band_low,band_high\nA,0,0").unwrap();
    venue.shows(&["band_low = 0"]);
    venue.apply(&format!("{A}price_min = 1\nprice_max = 9")).unwrap();
    assert!(!venue.shown().contains("band_"));
    assert_eq!(venue.apply("name,band_low,band_high,band_static\nA,0,0,none"), Ok(vec![]));
}

#[test]
fn a_file_with_an_expired_contract_changes_nothing_even_after_its_place_is_gone() {
    let mut venue = Venue::founded("symbols_max = 5\n", "");
    let own = limit("instrument = 'A', qty_max = 5");
    let file = format!("{A}tick = 1\nstate = 'listed'\nexpires = 2026-01-05T14:00:00+01:00\n{own}");
    venue.apply(&file).unwrap();
    let saved = venue.shown();
    venue.pass(1);
    venue.shows(&["state = delisted", "expires = 2026-01-05T13:00:00Z"]);
    let resume: Instrument = toml::from_str("state = 'listed'").unwrap();
    let resume = VenueChange::Instrument("A".into(), resume.into());
    assert!(
        plan(&venue.in_force(), &resume, venue.context())
            .unwrap_err()
            .detail
            .contains("has passed")
    );
    for between in ["[venue]", "name,tick\nB,1"] {
        venue.apply(between).unwrap();
        assert_eq!([venue.apply(&file), venue.apply(&saved)], [Ok(vec![]), Ok(vec![])]);
        assert_eq!(venue.planned(&file).expired, ["A"]);
    }
    assert!(venue.in_force().is_former(SymbolId(5)));
}

#[test]
fn quantities_keep_their_size_at_a_new_scale_and_adapt_to_a_multiplier() {
    let mut venue = Venue::founded("", "");
    let own = limit("instrument = 'A', qty_max = 2.5, position_max = 9");
    venue.apply(&format!("{A}tick = 1\nlot = 0.1\nqty_min = 0.5\n{own}")).unwrap();
    let own = limit("instrument = 'A', qty_max = 2.125");
    venue.apply(&format!("{A}qty_scale = 3\nmultiplier = '1.000000001'\n{own}")).unwrap();
    venue.shows(&["qty_min = 0.5", "qty_max = 2.125", "position_max = 9", "qty_max = 18446744"]);
}

#[test]
fn a_split_converts_distances_and_limits_but_no_percentage() {
    let mut venue = Venue::founded("", "");
    let bands = "band_low = 100\nband_high = 200\nband_dynamic = 6\nband_static = '5%'";
    let own = limit("instrument = 'A', position_max = 10");
    venue.apply(&format!("{A}tick = 0.01\nprotection = 3\n{bands}\n{own}")).unwrap();
    let ratio = Split { new: 3, old: 1, cancel_orders: false };
    let split = VenueChange::Split("A".into(), ratio, None);
    venue.commit(&plan(&venue.in_force(), &split, venue.context()).unwrap());
    venue.shows(&["band_low = 33.33", "band_high = 66.67", "band_dynamic = 2", "band_static = 5%"]);
    venue.shows(&["protection = 1", "position_max = 30"]);
    assert_eq!(venue.apply(&venue.shown()), Ok(vec![]));
}

#[test]
fn a_split_with_a_key_is_made_once_however_late_it_is_repeated() {
    let mut venue = Venue::founded("", "");
    venue.apply(&format!("{A}tick = 0.01")).unwrap();
    let planned = |venue: &Venue, new, key: Option<&str>| {
        let ratio = Split { new, old: 1, cancel_orders: false };
        let split = VenueChange::Split("A".into(), ratio, key.map(String::from));
        plan(&venue.in_force(), &split, venue.context())
    };
    venue.commit(&planned(&venue, 4, Some("first")).unwrap());
    venue.pass(1_000);
    let mut snapshot = Vec::new();
    venue.machine.save(&mut snapshot);
    let limits = &venue.settings.plan;
    venue.machine = Sessioned::new(&limits.session, Book::new(&limits.book));
    venue.machine.restore(&mut snapshot.as_slice()).unwrap();

    let repeat = planned(&venue, 4, Some("first")).unwrap();
    assert!(repeat.changes.is_empty() && repeat.draft.steps().is_empty());
    assert!(repeat.why_unchanged.unwrap().contains("was split 4:1 under this key at 2026-01-05"));
    assert_eq!(planned(&venue, 2, Some("first")).unwrap_err().code, "idempotency_key_reused");
    for key in [Some("second"), None, None] {
        let next = planned(&venue, 4, key).unwrap();
        assert!(next.changes.last().unwrap().starts_with("Its last split was 4:1"));
        venue.commit(&next);
    }
}

#[test]
fn scoped_limits_need_the_role_risk_and_are_counted_ahead() {
    let mut venue = Venue::founded("", "");
    let first = venue.planned(&limit("instrument = 1, position_max = 1"));
    assert!(first.touches_risk);
    assert_eq!(
        venue.in_force().counting(&first.draft, 9_000).steps()[0].step,
        VenueStep::CountAccount
    );
    let firm = "[[firm]]\nname = 'f'\n";
    let own = "accounts = [1, 2]\nscoped_limits = [{ currency = 'EUR', notional_max = 9 }]";
    venue.apply(&format!("{A}tick = 1\ncurrency = 'EUR'\n{firm}{own}")).unwrap();
    assert!(venue.planned(&format!("{firm}accounts = [1]")).touches_risk);
    assert!(venue.planned(&format!("{A}currency = 'USD'")).touches_risk);
    assert!(venue.planned(&format!("{A}multiplier = 0.5")).touches_risk);
}

#[test]
fn wrong_terms_are_refused_with_their_cure() {
    let mut venue = Venue::founded("", "");
    venue.apply(&format!("{A}tick = 1")).unwrap();
    for (text, part) in [
        (format!("{A}ticks = 'rts11-7'"), "does not exist"),
        (format!("{A}ticks = 'rts11-1'\ntick = 1"), "only one"),
        (format!("{A}ticks = 'rts11-1'\nprice_min = 50.1\nprice_max = 50.2"), "steps of 0.5"),
        (format!("{A}price_min = -0.5"), "multiples of the tick"),
        (format!("{A}band_low = -1"), "price_min of 0 or less"),
        (format!("{A}expires = 2030-01-01T10:00:00"), "with its offset"),
        (format!("{A}expires = 2020-01-01T10:00:00Z"), "has passed"),
        (format!("{A}multiplier = 0"), "Write 1"),
        (format!("{A}multiplier = 1e9\nqty_max = 1e12"), "With this multiplier"),
        (format!("{A}currency = 'eur'"), "letters or digits"),
        (format!("{A}qty_min = 9\nqty_max = 5"), "above qty_max"),
        (format!("{HK}rows = [{{ from = 1, tick = 1 }}]"), "begin at 0"),
        (limit("currency = 'EUR', qty_max = 1"), "Name an instrument"),
        (limit("instrument = 'B', qty_max = 1"), "no instrument"),
        (limit("collar = 5"), "percentage"),
    ] {
        let error = venue.apply(&text).unwrap_err();
        assert!(error.contains(part), "{error}");
    }
}

#[test]
fn a_dynamic_band_without_a_seed_gets_one() {
    let mut venue = Venue::founded("[[hours]]\nends = '17:30'\n", "");
    let settings = |venue: &Venue| *venue.in_force().symbol_settings(SymbolId(1)).unwrap();
    let bands = SetBands { dynamic: Price(5), ..settings(&venue).bands };
    let mut steered = Plan::default();
    steered.draft.bands(&bands);
    venue.commit(&steered);
    venue.commit(&crate::seeding(&venue.in_force()));
    assert!(settings(&venue).ranges.seed != 0 && settings(&venue).bands == bands);
    assert!(crate::seeding(&venue.in_force()).changes.is_empty());
}

#[test]
fn a_later_expiry_brings_an_expired_contract_back_suspended() {
    let mut venue = Venue::founded("", "");
    venue.apply(&format!("{A}tick = 1\nexpires = 2026-01-05T13:00:00Z")).unwrap();
    venue.pass(1);
    venue.shows(&["state = delisted"]);
    venue.apply(&format!("{A}expires = 2026-02-05T13:00:00Z")).unwrap();
    venue.shows(&["state = suspended"]);
}

#[test]
fn some_order_must_reach_the_least_value() {
    let mut venue = Venue::founded("", "");
    venue.apply(&format!("{A}tick = 1\nprice_max = 9\nqty_max = 10\nvalue_min = 90")).unwrap();
    for change in ["value_min = 91", "qty_max = 9", "multiplier = 0.5"] {
        assert!(venue.apply(&format!("{A}{change}")).unwrap_err().contains("largest order"));
    }
}

/// A venue with the instrument A, whose id is 9, and one session.
pub(super) fn with_session() -> Venue {
    let mut venue = Venue::founded("[book]\norders_max = 1024\n", "");
    venue.apply(&format!("{A}id = 9\ntick = 1")).unwrap();
    let uuid = SessionUuid([1; 16]);
    let conn = ConnId(1);
    let role = KeyRole::Trade;
    let session =
        NegotiateSession { uuid, conn, timestamp: NOON, key_id: 0, role, reserved: [0; 7] };
    venue.log(Command::negotiate(SessionSlot::NONE, SeqNo(0), &session));
    venue
}

fn transition(venue: &mut Venue, phase: TradingPhase) {
    let mut plan = Plan::default();
    plan.draft.phase(SymbolId(9), phase, None);
    venue.commit(&plan);
}

#[test]
fn resuming_trades_stop_and_all_or_none_orders_only_with_consent() {
    let mut venue = with_session();
    let price = Price(2_000_000_000);
    for (id, side) in (1..).zip([Side::Buy, Side::Sell, Side::Buy, Side::Sell, Side::Sell]) {
        let mut order = NewOrder::limit(ClOrdId(id), SymbolId(9), side, Qty(1), price);
        match id {
            3 => order.exec_inst = gavel_types::exec_inst::ALL_OR_NONE,
            4 => transition(&mut venue, TradingPhase::OpeningAuction),
            5 => (order.ord_type, order.stop_px) = (gavel_types::OrdType::StopLimit, price),
            _ => {}
        }
        venue.log(Command::new_order(SessionSlot(0), SeqNo(id), &order));
    }
    venue.apply(&format!("{A}state = 'suspended'")).unwrap();
    let refusal = venue.planned(&format!("{A}state = 'listed'")).weigh(venue.machine.machine());
    assert!(refusal.unwrap_err().detail.contains("all-or-none orders of A (2)"));
}

#[test]
fn new_ticks_wait_for_the_end_of_a_large_uncross() {
    let mut venue = with_session();
    transition(&mut venue, TradingPhase::OpeningAuction);
    for (id, side) in (1..=601).zip(Side::ALL.iter().cycle()) {
        let order = NewOrder::limit(ClOrdId(id), SymbolId(9), *side, Qty(1), Price(2_000_000_000));
        venue.log(Command::new_order(SessionSlot(0), SeqNo(id), &order));
    }
    transition(&mut venue, TradingPhase::Continuous);
    let weigh = |it: &Venue| it.planned(&format!("{A}tick = 2")).weigh(it.machine.machine());
    assert_eq!(weigh(&venue).unwrap_err().code, "busy");
    (0..20).for_each(|_| venue.pass(0));
    assert!(weigh(&venue).is_ok());
}

#[test]
fn a_definition_in_smallest_units_keeps_the_values_that_it_omits() {
    let mut venue = Venue::founded("", "");
    let mut define = |request| {
        let change = VenueChange::Definition("7".into(), toml::from_str(request).unwrap());
        let plan = plan(&venue.in_force(), &change, venue.context()).unwrap();
        venue.commit(&plan);
        (*venue.in_force().symbol_settings(SymbolId(7)).unwrap(), plan.changes.len())
    };
    let (before, _) = define("tick = '1'\nprice_max = '500'\nlot = 5");
    assert_eq!(before.phase.phase, TradingPhase::Closed);
    assert_eq!(define("lot = 5").1, 0);
    let after = define("tick = '0.5'\nqty_scale = 2").0.definition;
    assert_eq!((after.lot, after.qty_max), (Qty(5), before.definition.qty_max));
    assert_eq!(after.price_min, before.definition.price_min);
    assert_eq!(define("tick = '0.3'").0.definition.price_min, Price(1_200_000_000));
}

#[test]
fn a_definition_that_is_sent_back_keeps_the_tick_table_and_may_have_bounds_off_its_tick() {
    let mut venue = Venue::founded("", "");
    venue.apply(&format!("{A}id = 7\nticks = 'rts11-3'")).unwrap();
    let planned = |venue: &Venue, word: &str, request| {
        let change = VenueChange::Definition(word.into(), toml::from_str(request).unwrap());
        plan(&venue.in_force(), &change, venue.context()).unwrap().changes
    };
    assert_eq!(planned(&venue, "A", "tick = '0.0001'"), [""; 0]);

    // Release 0.5.0 left the bounds as they were at a new tick.
    let old = venue.in_force().symbol_settings(SymbolId(1)).unwrap().definition;
    let mut off_tick = Plan::default();
    off_tick.draft.define(&DefineSymbol { tick: Price(old.tick.0 * 7), ..old }, false);
    venue.commit(&off_tick);
    assert!(planned(&venue, "1", "lot = 5")[0].contains("lot 1 -> 5"));
}

#[test]
fn a_refusal_of_bands_names_the_keys_of_the_request() {
    let before = *Venue::founded("", "").in_force().symbol_settings(SymbolId(1)).unwrap();
    let request = toml::from_str("low = '2'\nhigh = '1'").unwrap();
    let detail = crate::plan_bands(before, &request).unwrap_err().detail;
    assert!(detail.starts_with("high (1) would be below low (2)."), "{detail}");
}
