//! Changes of the venue as a whole, their audit trail, and the notices of instruments.

use crate::differential_harness::{ADMIN, Cluster, OTHER, SYMBOL, phase, plan, zeroed};
use crate::venue_fixture::{entry, order, with_firms};
use gavel_contract::{BookPlan, VenueMachine};
use gavel_session::reference_data::{AuditCause, ChangeRefusal, Draft};
use gavel_types::Side::Buy;
use gavel_types::limits::{CHANGE_STEPS_MAX, NOTE_BYTES_MAX};
use gavel_types::*;
use gavel_wire::client::Application;
use std::assert_matches;

fn named(name: &str) -> Draft {
    Draft::default().instrument(SYMBOL, &entry(name, 0, Listing::Listed)).clone()
}

#[test]
fn a_change_with_one_refused_step_changes_nothing() {
    let mut venue = with_firms();
    venue.enter(1, order(1, Buy, 5, 0));
    let old = venue.definition(SYMBOL);
    let revision = venue.fast.reference_data().revision();
    let new = DefineSymbol { symbol: SymbolId(3), ..old };
    let tick = DefineSymbol { tick: Price(2), ..old };
    let refused = venue.change(|draft| draft.define(&new, false).define(&tick, false));
    let why = SteeringResult::OrdersLive;
    assert_eq!(refused, Err(ChangeRefusal::Refused { step: VenueStep::Define, id: 1, why }));
    assert_eq!(
        (venue.fast.machine().nth_symbol(2), venue.fast.reference_data().revision()),
        (None, revision)
    );
    venue.heard();
    venue.must(|draft| draft.define(&DefineSymbol { price_max: Price(2_000), ..old }, true));
    assert!(venue.heard().is_empty(), "wider bounds keep the order");
    venue.must(|draft| draft.define(&tick, true));
    assert_eq!(
        (venue.heard(), venue.definition(SYMBOL)),
        (vec!["1: canceled Killed".into()], tick)
    );
}

#[test]
fn a_change_survives_a_restart_in_its_middle_but_no_new_leader_and_no_rival() {
    let mut venue = with_firms();
    let commands = named("A").commands(1, Some(1), b"");
    let (commit, steps) = commands.split_last().unwrap();
    let start = AdminStart { regime: venue.fast.regime().stored(), ..zeroed() };
    let start = Command::admin_start(SessionSlot::NONE, SeqNo(0), &start);
    assert_eq!(venue.commit(&[steps, &[start, *commit]].concat()), Err(ChangeRefusal::Incomplete));
    assert_eq!(venue.commit(&[steps[0], *commit]), Err(ChangeRefusal::Incomplete));
    steps.iter().for_each(|step| venue.apply(*step));
    venue.restart();
    assert_eq!(venue.commit(&[*commit]), Ok(()));
    assert_eq!(venue.commit(&named("B").commands(2, Some(1), b"")), Err(ChangeRefusal::Outdated));
    assert_eq!(venue.fast.reference_data().instrument(SYMBOL).unwrap().name.as_str(), "A");
}

#[test]
fn a_change_beyond_a_limit_is_refused() {
    let mut venue = with_firms();
    let old = venue.definition(SYMBOL);
    let refusal = venue.change(|draft| {
        (3..=17).fold(draft, |draft, id| {
            draft.define(&DefineSymbol { symbol: SymbolId(id), ..old }, false)
        })
    });
    assert_matches!(
        refusal,
        Err(ChangeRefusal::Refused { id: 17, why: SteeringResult::NoRoom, .. })
    );
    let accounts: Vec<Account> = (100..100 + 64 * 256).map(Account).collect();
    assert!(venue.change(|draft| draft.accounts(FirmId(1), &accounts)).is_err());
    venue.must(|draft| draft.accounts(FirmId(1), &accounts[2..]));
    let invalid = venue.change(|draft| draft.accounts(FirmId(4_097), &accounts[..1]));
    assert_matches!(invalid, Err(ChangeRefusal::Invalid { .. }));
    venue.naive = None;
    let many = |draft| {
        (0..=CHANGE_STEPS_MAX).fold(draft, |draft: Draft, _| {
            let mut draft = draft;
            draft.remove(Table::Bust, 1);
            draft
        })
    };
    assert_eq!(
        venue.commit(&many(Draft::default()).commands(1, None, b"")),
        Err(ChangeRefusal::TooLarge)
    );
}

#[test]
fn the_audit_trail_has_notes_and_requests_and_under_rules_4_drops_the_oldest() {
    let mut venue = with_firms();
    venue.start(RulesVersion(4));
    venue.send(ADMIN, Application::SetPhase(phase(TradingPhase::Halt)));
    venue.restart();
    let causes: Vec<_> = venue.fast.reference_data().audit(0).map(|it| it.cause).collect();
    assert_eq!(causes[0], AuditCause::Change(b"ann: because".into()));
    assert_matches!(causes[1..], [AuditCause::Request { key_id: 0, .. }]);
    for nth in 0..130 {
        venue.commit(&named("A").commands(1, None, &[nth; 2 * NOTE_BYTES_MAX])).unwrap();
    }
    venue.restart();
    let kept: Vec<_> = venue.fast.reference_data().audit(0).collect();
    assert_eq!(kept.iter().map(|it| it.number).collect::<Vec<_>>(), Vec::from_iter(6..=132));
    assert_eq!(kept[126].cause, AuditCause::Change(vec![129; NOTE_BYTES_MAX]));
}

#[test]
fn subscribers_hear_of_each_change_once_and_older_clients_of_none() {
    let mut venue = with_firms();
    venue.subscribe(1);
    assert_eq!(venue.heard(), ["1: UnknownSymbol 48"], "its schema has no instruments");
    venue.reconnect(1, 1, true);
    venue.subscribe(1);
    assert_eq!(
        venue.heard(),
        [r#"1: 1 "" Listed Continuous"#, r#"1: 2 "" Listed Continuous"#, "1: 2 instruments"]
    );
    venue.restart();
    let symbol = SymbolId(3);
    let old = venue.definition(OTHER);
    let bands = SetBands { high: Price(6), action: BandAction::Halt, symbol, ..zeroed() };
    venue.must(|draft| {
        draft.instrument(symbol, &entry("C", 0, Listing::Listed));
        draft.define(&DefineSymbol { symbol, ..old }, false).bands(&bands).align(symbol, false)
    });
    assert_eq!(venue.heard(), [r#"1: 3 "C" Listed Continuous"#]);
    let wild = NewOrder { symbol, ..order(1, Buy, 9, 0) };
    assert_eq!(venue.try_order(2, wild), ["2: PriceExceedsBand", r#"1: 3 "C" Listed Halt"#]);
    venue.send(ADMIN, Application::SetPhase(phase(TradingPhase::Closed)));
    assert_eq!(venue.heard(), ["9: Done", r#"1: 1 "" Listed Closed"#]);
    venue.reconnect(1, 1, false);
    venue.must(|draft| draft.align(symbol, true));
    assert!(venue.heard().is_empty());
}

#[test]
fn a_list_longer_than_the_outbox_is_whole() {
    let symbols: Vec<SymbolId> = (1..=200).map(SymbolId).collect();
    let mut venue = Cluster::new(BookPlan { symbols_max: 200, ..plan(&symbols) });
    venue.connect(1, 0, 0);
    venue.reconnect(1, 0, true);
    venue.subscribe(1);
    let heard = venue.heard();
    assert_eq!((heard.len(), heard[200].as_str()), (201, "1: 200 instruments"));
    venue.must(|draft| {
        symbols.iter().fold(draft, |draft, it| draft.phase(*it, TradingPhase::Halt, None))
    });
    assert_eq!(venue.heard().len(), 200);
}
