//! Firms' quotas in the venue file, and the limits of the reference data's tables.

use super::*;

const FIRMS: &str = "[[firm]]\nname = 'a'\naccounts = [1]\n[[firm]]\nname = 'b'\naccounts = [2]\n";

#[test]
fn shares_are_set_shown_and_removed() {
    let mut venue = Venue::founded("", "");
    venue.apply(FIRMS).unwrap();
    assert!(venue.machine.reference_data().has_default_quotas());
    let changes = venue.apply("[[firm]]\nname = 'a'\nshares = { sessions = 5, orders = 7 }");
    assert_eq!(
        changes.unwrap(),
        ["The quotas of firm a change: orders none -> 7, sessions none -> 5."]
    );
    venue
        .apply("[venue]\ndefault_shares = false\n[[firm]]\nname = 'a'\nshares = { orders = 0 }")
        .unwrap();
    let shown = venue.shown();
    assert!(shown.contains("default_shares = false") && shown.contains("sessions = 5"), "{shown}");
    assert!(!shown.contains("orders") && !venue.machine.reference_data().has_default_quotas());
}

#[test]
fn a_firm_gains_no_account_or_row_beyond_its_share_and_can_still_be_shut_out() {
    let mut venue = Venue::founded("", "");
    let session =
        |name| format!("[[fix_session]]\nname = '{name}'\nfirm = 'a'\ncertificate = 'c'\n");
    venue.apply(&format!("{FIRMS}{}", session("A"))).unwrap();
    venue.apply("[[firm]]\nname = 'a'\nshares = { accounts = 1, rows = 1 }").unwrap();
    let planned = |venue: &Venue, text: &str| {
        let change = VenueChange::Apply(venue_file::parse("v.toml", text.into()).unwrap().document);
        plan(&venue.in_force(), &change, venue.context())
    };
    for (text, why) in
        [("[[firm]]\nname = 'a'\nadd_accounts = [3]".into(), "2 accounts"), (session("B"), "rows")]
    {
        let refusal = planned(&venue, &text).unwrap_err();
        assert!(refusal.detail.contains(&format!("{why}, and its quota is 1")), "{refusal}");
    }
    let disabling = "[[fix_session]]\nname = 'A'\ndisabled = true";
    assert_eq!(planned(&venue, disabling).unwrap().draft.steps().len(), 1);
    venue.apply(disabling).unwrap();
    assert!(venue.shown().contains("disabled = true"));
    venue.apply("[[fix_session]]\nname = 'A'\ndisabled = false").unwrap();
    assert!(!venue.shown().contains("disabled"));
}

#[test]
fn a_venue_that_lists_and_delists_for_ever_fills_no_table_and_gives_no_id_twice() {
    use gavel_api::model::{Instrument, Listing, Scalar, VenueFile};
    const BATCH: usize = 2_000;
    let mut venue = Venue::founded(&format!("symbols_max = {}\n", 2 * BATCH), "");
    let first = venue.in_force().symbols.len();
    let change = |venue: &mut Venue, ids: std::ops::Range<usize>, state| {
        let tick = Some(Scalar("1".into()));
        let state = Some(state);
        let named = |nth| Instrument {
            name: Some(Scalar(format!("H{nth}"))),
            tick: tick.clone(),
            state,
            ..Instrument::default()
        };
        let file = VenueFile { instrument: ids.map(named).collect(), ..VenueFile::default() };
        let planned = plan(&venue.in_force(), &VenueChange::Apply(file), venue.context()).unwrap();
        venue.commit(&planned);
        planned.changes.len()
    };
    let mut rows = Vec::new();
    for ids in (0..12).map(|day| day * BATCH..(day + 1) * BATCH) {
        change(&mut venue, ids.clone(), Listing::Listed);
        change(&mut venue, ids, Listing::Delisted);
        rows.push(venue.machine.reference_data().rows());
    }
    assert_eq!(rows[10], rows[11], "the reference data has stopped growing");
    let now = venue.in_force();
    let last = 12 * BATCH - 1;
    assert_eq!(now.symbol(&format!("H{last}")).unwrap().0 as usize, first + last + 1);
    assert!(now.symbol("H0").is_err() && now.is_former(now.symbol("H10000").unwrap()));
    assert_eq!(
        change(&mut venue, 10_000..10_001, Listing::Delisted),
        0,
        "an old file changes nothing"
    );
    for (name, may_return) in [("H10000", true), ("OTHER", false)] {
        let one = Instrument {
            id: Some(now.symbol("H10000").unwrap().0),
            name: Some(Scalar(name.into())),
            tick: Some(Scalar("1".into())),
            ..Instrument::default()
        };
        let add = VenueChange::Add(VenueFile { instrument: vec![one], ..VenueFile::default() });
        assert_eq!(plan(&now, &add, venue.context()).is_ok(), may_return, "{name}");
    }
    change(&mut venue, 10_000..10_001, Listing::Listed);
    assert_eq!(venue.phase("H10000"), TradingPhase::Continuous);
}
