//! An operator's stop gets through: in a busy venue, in a full one, and before a session's logon.

use crate::differential_harness::{ADMIN, Cluster, OTHER, SYMBOL, limits, phase, zeroed};
use crate::venue_fixture::{bust, entry, key, order, with_firms};
use gavel_session::reference_data::{ChangeRefusal, Draft};
use gavel_types::OperatorAction::{Kill, Release, SetLimits};
use gavel_types::limits::REFERENCE_DATA_ROWS_MAX;
use gavel_types::*;
use gavel_wire::client::Application;
use std::assert_matches;

const FIX: u64 = 5;

fn bands(symbol: SymbolId) -> SetBands {
    SetBands { high: Price(900), symbol, ..zeroed() }
}

fn with_fix_session() -> Cluster {
    let mut venue = with_firms();
    venue.must(|draft| draft.fix_session(FIX, &FixEntry { firm: FirmId(1), ..zeroed() }, "text"));
    venue
}

/// A revocation, a suspension, a bust, a disabled FIX session and a firm's kill switch.
fn stops() -> [Draft; 5] {
    let mut all = [(); 5].map(|()| Draft::default());
    all[0].key(1, &KeyEntry { is_revoked: true, ..key(1) }, "a key");
    all[1].instrument(SYMBOL, &entry("A", 0, Listing::Suspended)).phase(
        SYMBOL,
        TradingPhase::Halt,
        None,
    );
    bust(&mut all[2], 1);
    all[3].fix_rights(FIX, &FixEntry { firm: FirmId(1), is_disabled: true, ..zeroed() });
    all[4].firm_control(FirmId(2), Kill, zeroed());
    all
}

#[test]
fn no_request_of_the_order_port_and_no_change_of_bands_or_limits_outdates_a_stop() {
    let mut venue = with_fix_session();
    for stop in stops() {
        let revision = venue.fast.reference_data().revision();
        for request in [
            Application::SetBands(bands(SYMBOL)),
            Application::DefineSymbol(venue.definition(SYMBOL)),
            Application::SetPhase(phase(TradingPhase::Closed)),
            limits(RiskScope::Account, 10),
        ] {
            venue.send(ADMIN, request);
        }
        venue
            .must(|draft| draft.bands(&bands(SYMBOL)).firm_control(FirmId(2), SetLimits, zeroed()));
        venue.restart();
        assert_eq!(venue.commit(&stop.commands(1, Some(revision), b"")), Ok(()), "{stop:?}");
    }
}

#[test]
fn a_change_is_outdated_by_what_it_would_overwrite_and_under_rules_4_by_everything() {
    let mut venue = with_firms();
    let after_bands = |venue: &mut Cluster, symbol| {
        let revision = Some(venue.fast.reference_data().revision());
        venue.send(ADMIN, Application::SetBands(bands(SYMBOL)));
        venue.restart();
        venue.commit(&Draft::default().bands(&bands(symbol)).commands(1, revision, b""))
    };
    assert_eq!(after_bands(&mut venue, OTHER), Ok(()));
    assert_eq!(after_bands(&mut venue, SYMBOL), Err(ChangeRefusal::Outdated));
    venue.start(RulesVersion(4));
    assert_eq!(after_bands(&mut venue, OTHER), Err(ChangeRefusal::Outdated));
    let revision = Some(venue.fast.reference_data().revision());
    venue.must(|draft| draft.key(3, &key(1), ""));
    venue.start(RulesVersion(5));
    let late = stops()[0].commands(1, revision, b"");
    assert_eq!(venue.commit(&late), Err(ChangeRefusal::Outdated), "the upgrade forgets no change");
}

#[test]
fn a_full_register_takes_every_stop_and_nothing_else() {
    let mut venue = with_fix_session();
    venue.naive = None;
    let half = "x".repeat(ROW_BYTES * REFERENCE_DATA_ROWS_MAX / 2);
    venue.must(|draft| draft.calendar(CalendarId(1), &half));
    let rest = ROW_BYTES * (REFERENCE_DATA_ROWS_MAX - venue.fast.reference_data().rows());
    venue.must(|draft| draft.calendar(CalendarId(2), &half[..rest]));
    let one_more = |venue: &mut Cluster| venue.change(|draft| draft.key(3, &key(1), ""));
    assert_eq!(one_more(&mut venue), Err(ChangeRefusal::ReferenceDataFull));
    for stop in stops() {
        assert_eq!(venue.commit(&stop.commands(1, None, b"")), Ok(()), "{stop:?}");
    }
    venue.restart();
    assert_eq!(venue.fast.reference_data().rows(), REFERENCE_DATA_ROWS_MAX + 4);
    assert!(
        venue.fast.reference_data().fix_session(&SessionUuid::of_fix(FIX)).unwrap().is_disabled
    );
    assert_eq!(venue.fast.reference_data().fix_text(FIX), "text");
    assert_eq!(one_more(&mut venue), Err(ChangeRefusal::ReferenceDataFull));
}

#[test]
fn limits_and_switches_from_before_the_first_logon_check_the_first_order() {
    let mut venue = with_firms();
    let [limited, killed, third] = [3, 4, 5].map(|client| SessionUuid([client; 16]));
    let small = RiskLimits { qty_max: Qty(5), ..zeroed() };
    venue.must(|draft| draft.session_control(limited, SetLimits, small));
    venue.must(|draft| draft.session_control(killed, Kill, zeroed()));
    let refused = venue.change(|draft| draft.session_control(third, Kill, zeroed()));
    assert_matches!(refused, Err(ChangeRefusal::Refused { why: SteeringResult::NoRoom, .. }));
    venue.must(|draft| draft.session_control(killed, Release, zeroed()));
    assert_eq!(venue.fast.slot(&killed), None, "its slot is given back");
    venue.must(|draft| draft.session_control(third, Kill, zeroed()));
    venue.restart();
    [3, 5].into_iter().for_each(|client| venue.connect(client, 1, 0));
    assert_eq!(venue.try_order(3, order(1, Side::Buy, 5, 0)), ["3: RiskQty"]);
    assert_eq!(venue.try_order(5, order(1, Side::Buy, 5, 0)), ["5: Killed"]);
}

#[test]
fn rules_4_refuse_the_steps_that_they_do_not_have() {
    let mut venue = with_fix_session();
    venue.start(RulesVersion(4));
    let refusals = [
        venue.change(|draft| draft.fix_rights(FIX, &zeroed())),
        venue.change(|draft| draft.count_firm(FirmId(1))),
        venue.change(|draft| draft.session_control(SessionUuid([1; 16]), Kill, zeroed())),
        venue.change(|draft| draft.quotas(FirmId(1), &QuotaEntry { orders: 1, ..zeroed() })),
    ];
    assert!(refusals.iter().all(|it| matches!(it, Err(ChangeRefusal::Invalid { .. }))));
}

#[test]
fn a_session_is_not_established_again_before_its_mass_cancel_is_answered() {
    let plan = gavel_contract::BookPlan {
        step_reports: 4,
        ..crate::differential_harness::plan(&[SYMBOL])
    };
    let mut venue =
        crate::venue_fixture::admit_firms(crate::differential_harness::Cluster::new(plan));
    (1..=5).for_each(|name| _ = venue.enter(1, order(name, Side::Buy, 5, 0)));
    venue.send(1, crate::differential_harness::cancel_all(MassActionScope::AllOrders));
    assert!(!venue.reconnect(1, 1, false));
    (0..5).for_each(|_| venue.apply(Command::tick()));
    assert!(venue.reconnect(1, 1, false));
}
