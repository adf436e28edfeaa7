//! Tests that no key file, restore or other change undoes a key's withdrawal or an emergency stop.

use super::*;
use crate::plan_emergency;
use gavel_api::model::{Instrument, Listing, Scalar, VenueFile};
use gavel_types::*;

fn negotiate(venue: &mut Venue, key_id: u64, role: KeyRole) {
    let uuid = SessionUuid([7 + venue.machine.sessions().len() as u8; 16]);
    let conn = ConnId(1);
    let reserved = [0; 7];
    let ask = NegotiateSession { uuid, conn, timestamp: NOON, key_id, role, reserved };
    venue.log(Command::negotiate(SessionSlot::NONE, SeqNo(0), &ask));
}

fn document(text: &str) -> VenueFile {
    toml::from_str(text).unwrap()
}

#[test]
fn a_standbys_file_does_not_undo_a_later_change_of_a_key() {
    let with_role = |role| format!("{}role = '{role}'\n", key(1, "ops"));
    let mut venue = Venue::founded(WITH_KEYS, &with_role("trade"));
    venue.apply("[[key]]\nid = 1\nrole = 'read'").unwrap();
    let taken_over = venue.reload(&with_role("admin"), false);
    assert_eq!(taken_over.ignored, ["Key ops of the file is ignored: it has changed since."]);
    assert_eq!(venue.in_force().keys[&1].key.identity.role, KeyRole::Read);
    venue.reload(&with_role("trade"), true);
    assert_eq!(venue.in_force().keys[&1].key.identity.role, KeyRole::Trade);
}

#[test]
fn a_standbys_file_that_was_never_edited_changes_no_key() {
    let mut venue = Venue::founded(WITH_KEYS, &key(1, "old"));
    let standbys = venue.last.clone();
    venue.reload(&key(2, "new"), true);
    venue.last = standbys;
    venue.reload(&key(1, "old"), false);
    assert_eq!(venue.valid_keys(), ["new"]);
}

#[test]
fn after_a_restore_the_file_is_compared_with_the_register_and_its_entries_can_be_withdrawn() {
    let mut venue = Venue::founded(WITH_KEYS, &(key(1, "a") + &key(2, "b") + &key(3, "c")));
    let text = key(1, "a") + &key(9, "c").replace("id = 9", "id = 3");
    let file = parse_keys("keys.toml", &text, |_| true).unwrap();
    venue.last = Seed::new(&venue.settings, &file).presumed(&venue.in_force());
    let differences = Seed::key_differences(&venue.in_force(), &file);
    assert!(differences[0].ends_with(r#": "b", "c"."#) && differences[1].ends_with(r#": "c"."#));
    venue.reload(&key(1, "a"), true);
    assert_eq!(venue.valid_keys(), ["a", "b"]);
}

#[test]
fn an_admin_key_takes_no_sessions_into_a_firm_and_only_an_admin_unties_it() {
    let mut venue = Venue::founded("", "");
    let tied = format!("role = 'admin'\nsessions = ['{}']", "07".repeat(16));
    venue.apply(&format!("[[firm]]\nname = 'a'\n{}{tied}", key(1, "ops"))).unwrap();
    negotiate(&mut venue, 1, KeyRole::Admin);
    let error = venue.apply("[[key]]\nid = 1\nfirm = 'a'\nrole = 'trade'").unwrap_err();
    assert!(error.contains("reports of any firm"), "{error}");
    let untie = VenueChange::Apply(document("[[key]]\nid = 1\nsessions = []"));
    assert!(plan(&venue.in_force(), &untie, venue.context()).unwrap().grants_admin);
}

#[test]
fn revoked_keys_do_not_count_against_a_share_of_rows() {
    let mut venue = Venue::founded("", "");
    venue.apply("[[firm]]\nname = 'a'\nshares = { rows = 2 }").unwrap();
    for id in 1..=3 {
        venue.apply(&format!("{}firm = 'a'", key(id, &format!("k{id}")))).unwrap();
        venue.apply(&format!("[[key]]\nid = {id}\nrevoked = true")).unwrap();
    }
    assert!(venue.valid_keys().is_empty());
}

#[test]
fn an_account_that_joins_a_killed_firm_loses_its_orders() {
    use gavel_contract::SessionOrders;
    let mut venue = Venue::founded("", "");
    venue.apply("[[firm]]\nname = 'a'\naccounts = [1]").unwrap();
    negotiate(&mut venue, 0, KeyRole::Trade);
    let order = NewOrder {
        account: Account(2),
        time_in_force: TimeInForce::Gtc,
        ..NewOrder::limit(ClOrdId(1), SymbolId(1), Side::Buy, Qty(1), Price(1_000_000_000))
    };
    venue.log(Command::new_order(SessionSlot(0), SeqNo(1), &order));
    let mut kill = Plan::default();
    kill.draft.firm_control(FirmId(1), OperatorAction::Kill, RiskLimits::default());
    venue.commit(&kill);
    assert_eq!(venue.machine.machine().all_live_orders(), 1);
    let changes = venue.apply("[[firm]]\nname = 'a'\nadd_accounts = [2]").unwrap();
    assert!(changes[0].ends_with("Its resting orders are cancelled."), "{changes:?}");
    assert_eq!(venue.machine.machine().all_live_orders(), 0);
}

#[test]
fn an_account_that_joins_a_firm_under_its_own_kill_switch_loses_its_orders() {
    use gavel_contract::SessionOrders;
    let keys = format!("{}role = 'trade'\n", key(1, "alone"));
    let mut venue = Venue::founded(WITH_KEYS, &keys);
    venue.apply("[[firm]]\nname = 'a'\naccounts = [1]").unwrap();
    venue.apply(&format!("{}role = 'trade'\nfirm = 'a'", key(2, "of-a"))).unwrap();
    negotiate(&mut venue, 1, KeyRole::Trade);
    negotiate(&mut venue, 2, KeyRole::Trade);
    let order = NewOrder::limit(ClOrdId(1), SymbolId(1), Side::Buy, Qty(1), Price(1_000_000_000));
    let order = NewOrder { account: Account(2), ..order };
    venue.log(Command::new_order(SessionSlot(0), SeqNo(1), &order));
    venue.log(Command::kill_switch(SessionSlot(1), SeqNo(1), &KillSwitch::new(1, true)));
    assert_eq!(venue.machine.machine().all_live_orders(), 1);
    let changes = venue.apply("[[firm]]\nname = 'a'\nadd_accounts = [2]").unwrap();
    assert!(changes[0].ends_with("Its resting orders are cancelled."), "{changes:?}");
    assert_eq!(venue.machine.machine().all_live_orders(), 0);
}

#[test]
fn only_revoking_suspending_disabling_and_a_firms_limits_are_planned_as_stops() {
    let mut venue = Venue::founded("", "");
    venue.apply(&(key(1, "k") + "[[fix_session]]\nname = 'A'\ncertificate = 'c'")).unwrap();
    venue.apply("[[firm]]\nname = 'a'").unwrap();
    let firm = |more| VenueChange::Amend(document(&format!("[[firm]]\nname = 'a'\n{more}")));
    let state = |state| {
        let given = Instrument { state: Some(state), ..Instrument::default() };
        VenueChange::Instrument("GVL1".into(), Box::new(given))
    };
    let fix = |more| VenueChange::Amend(document(&format!("[[fix_session]]\nname = 'A'\n{more}")));
    for (change, is_stop) in [
        (VenueChange::Revoke("k".into()), true),
        (state(Listing::Suspended), true),
        (state(Listing::Delisted), false),
        (firm("limits = { qty_max = 5 }"), true),
        (firm("limits = { qty_max = 5 }\naccounts = [1]"), false),
        (fix("disabled = true"), true),
        (fix("disabled = true\ncertificate = 'd'"), false),
    ] {
        assert_eq!(change.is_quick_emergency(), is_stop, "{change:?}");
        assert!(!is_stop || plan_emergency(&venue.in_force(), &change, venue.context()).is_ok());
    }
}

#[test]
fn an_instrument_that_has_lost_its_place_can_be_added_again() {
    let mut venue = Venue::founded("symbols_max = 5\n", "");
    for name in ["X", "Y"] {
        venue.apply(&format!("[[instrument]]\nname = '{name}'\ntick = '1'")).unwrap();
        venue.apply(&format!("[[instrument]]\nname = '{name}'\nstate = 'delisted'")).unwrap();
    }
    let name = Some(Scalar("X".into()));
    let tick = Some(Scalar("1".into()));
    let instrument = vec![Instrument { name, tick, ..Instrument::default() }];
    let add = VenueChange::Add(VenueFile { instrument, ..VenueFile::default() });
    venue.commit(&plan(&venue.in_force(), &add, venue.context()).unwrap());
    assert_eq!(venue.phase("X"), TradingPhase::Continuous);
}

#[test]
fn a_key_that_a_file_has_withdrawn_can_be_revoked_for_good() {
    let both = key(1, "a") + &key(2, "b");
    let mut venue = Venue::founded(WITH_KEYS, &both);
    venue.reload(&key(1, "a"), true);
    venue.commit(
        &plan(&venue.in_force(), &VenueChange::Revoke("b".into()), venue.context()).unwrap(),
    );
    assert_eq!(
        venue.reload(&both, true).ignored,
        ["Key b of the file is ignored: key 2 is revoked."]
    );
    assert_eq!(venue.valid_keys(), ["a"]);
}

#[test]
fn in_a_large_venue_a_party_is_counted_before_its_first_limit_that_needs_counts() {
    let mut venue = Venue::founded("", "");
    venue.apply("[[firm]]\nname = 'a'\n[[account]]\nid = 1\nlimits = { qty_max = 5 }").unwrap();
    let account = |id, limit| format!("[[account]]\nid = {id}\nlimits = {{ {limit} = 9 }}\n");
    let text = "[[firm]]\nname = 'a'\nlimits = { orders_max = 9 }\n".to_owned()
        + &account(1, "position_max")
        + &account(2, "position_max")
        + &account(3, "qty_max");
    let before = venue.in_force();
    let change = VenueChange::Apply(document(&text));
    let draft = plan(&before, &change, venue.context()).unwrap().draft;
    let counted = |orders| -> Vec<_> {
        before.counting(&draft, orders).steps().iter().map(|it| (it.step, it.id)).collect()
    };
    assert_eq!(counted(1_000_000), [(VenueStep::CountFirm, 1), (VenueStep::CountAccount, 2)]);
    assert_eq!(counted(100), []);
}

#[test]
fn a_standby_takes_each_entry_that_the_primary_has_logged_and_later_withdraws_it() {
    let first = key(1, "a") + &key(2, "b");
    let second = key(5, "a").replace("id = 5", "id = 1") + &key(3, "c") + &key(4, "d");
    let parsed = |text: &str| parse_keys("keys.toml", text, |_| true).unwrap();
    let mut venue = Venue::founded(WITH_KEYS, &first);
    let mut standbys = venue.last.clone();
    let mut read = parsed(&first);
    venue.reload(&second, true);
    venue.apply("[[key]]\nid = 4\nrevoked = true").unwrap();
    standbys.follow_keys(&mut read, &parsed(&(second.clone() + &key(7, "e"))), &venue.in_force());
    assert_eq!(read, parsed(&second), "what is not logged is not taken");
    venue.last = standbys;
    let taken_over = venue.reload(&key(6, "a").replace("id = 6", "id = 1"), false);
    assert_eq!((taken_over.ignored.len(), venue.valid_keys()), (0, vec!["a".to_owned()]));
    assert_eq!(venue.in_force().keys[&1].key.public_key, parsed(&key(6, "a"))[0].public_key);
}

#[test]
fn removing_a_fix_session_under_a_kill_switch_needs_the_role_risk() {
    let mut venue = Venue::founded("", "");
    venue.apply("[[fix_session]]\nname = 'A'\ncertificate = 'c'").unwrap();
    let remove = VenueChange::Amend(document("[[fix_session]]\nname = 'A'\nremoved = true"));
    let touches_risk =
        |venue: &Venue| plan(&venue.in_force(), &remove, venue.context()).unwrap().touches_risk;
    assert!(!touches_risk(&venue));
    let id = *venue.in_force().fix.keys().next().unwrap();
    let mut kill = Plan::default();
    kill.draft.session_control(
        SessionUuid::of_fix(id),
        OperatorAction::Kill,
        RiskLimits::default(),
    );
    venue.commit(&kill);
    assert!(touches_risk(&venue));
}

#[test]
fn what_a_change_adds_can_be_stopped_in_the_state_that_was_planned_ahead() {
    let venue = Venue::founded("", "");
    let text =
        format!("[[instrument]]\nname = 'X'\ntick = '1'\n[[firm]]\nname = 'a'\n{}", key(1, "k"));
    let change = VenueChange::Apply(document(&text));
    let (_, after) = crate::plan_ahead(&venue.in_force(), &change, venue.context()).unwrap();
    let suspended = Instrument { state: Some(Listing::Suspended), ..Instrument::default() };
    for stop in
        [VenueChange::Instrument("X".into(), suspended.into()), VenueChange::Revoke("k".into())]
    {
        let (plan, _) = plan_emergency(&after, &stop, venue.context()).unwrap();
        assert!(plan.draft.steps().iter().all(|it| it.step != VenueStep::Specify));
    }
    assert_eq!(after.firm("a").unwrap(), FirmId(1));
}

#[test]
fn a_takeover_ignores_a_file_that_is_older_than_a_change_which_was_taken_back() {
    let with_role = |role| format!("{}role = '{role}'\n", key(1, "ops"));
    let mut venue = Venue::founded(WITH_KEYS, &with_role("trade"));
    let missed_both = venue.last.clone();
    venue.reload(&with_role("admin"), true);
    venue.reload(&with_role("trade"), true);
    let saw_both = std::mem::replace(&mut venue.last, missed_both);
    let file = parse_keys("keys.toml", &with_role("admin"), |_| true).unwrap();
    let caught_up = venue.in_force();
    venue.last.follow_keys(&mut file.clone(), &file, &caught_up);
    assert_eq!(venue.reload(&with_role("admin"), false).ignored.len(), 1);
    venue.last = saw_both;
    assert!(venue.reload(&with_role("admin"), false).ignored.is_empty());
}

#[test]
fn the_keys_of_an_earlier_release_become_the_files_if_they_are_as_it_says() {
    let mut venue = Venue::founded(WITH_KEYS, &key(1, "a"));
    let mut earlier = Plan::default();
    let entry = venue.machine.reference_data().key(1).unwrap();
    earlier.draft.key(1, &entry, r#"{"name":"a"}"#);
    venue.commit(&earlier);
    assert!(Seed::outlasting(&venue.in_force(), &[]).is_empty());
    assert_eq!(venue.reload(&key(1, "a"), false).plan.changes.len(), 1);
    assert_eq!(Seed::outlasting(&venue.in_force(), &[]), ["a"]);
    assert!(venue.reload(&key(1, "a"), false).plan.changes.is_empty());
}

#[test]
fn a_withdrawn_key_that_a_backup_of_an_earlier_release_brings_back_is_named() {
    let mut venue = Venue::founded(WITH_KEYS, &(key(1, "a") + &key(2, "b")));
    let mut earlier = Plan::default();
    for (id, text) in [(1, r#"{"name":"a"}"#), (2, r#"{"name":"b"}"#)] {
        earlier.draft.key(id, &venue.machine.reference_data().key(id).unwrap(), text);
    }
    venue.commit(&earlier);
    let file = parse_keys("keys.toml", &key(1, "a"), |_| true).unwrap();
    venue.last = Seed::new(&venue.settings, &file).presumed(&venue.in_force());
    venue.reload(&key(1, "a"), false);
    assert_eq!(Seed::outlasting(&venue.in_force(), &file), ["b"]);
    assert!(venue.reload(&key(1, "a"), true).plan.changes.is_empty());
}

#[test]
fn a_key_of_another_nodes_file_is_replaced_by_a_reload_or_named_as_still_valid() {
    let rotated = |public| key(public, "a").replace(&format!("id = {public}"), "id = 1");
    let mut venue = Venue::founded(WITH_KEYS, &key(1, "a"));
    let standbys = venue.last.clone();
    venue.reload(&(rotated(5) + &key(3, "c")), true);
    venue.apply(&key(4, "by-hand")).unwrap();
    venue.last = standbys;
    assert!(venue.reload(&rotated(6), true).ignored.is_empty());
    let file = parse_keys("keys.toml", &rotated(6), |_| true).unwrap();
    assert_eq!(Seed::outlasting(&venue.in_force(), &file), ["c"]);
}

#[test]
fn an_edit_of_an_old_key_file_brings_back_no_lost_right() {
    let old = key(1, "a") + "role = 'admin'\n";
    let mut venue = Venue::founded(WITH_KEYS, &old);
    let standbys = venue.last.clone();
    venue.reload(&key(1, "a"), true);
    venue.last = standbys;
    venue.reload(&old.replace("'a'", "'b'"), true);
    assert_eq!(venue.valid_keys(), ["b"]);
    assert_eq!(venue.in_force().keys[&1].key.identity.role, KeyRole::Trade);
}

#[test]
fn a_standby_that_has_lost_its_key_file_does_not_turn_authentication_off() {
    for is_fresh in [false, true] {
        let mut venue = Venue::founded(WITH_KEYS, &key(1, "a"));
        venue.settings.keys = None;
        let ignored = venue.reload("", is_fresh).ignored;
        assert_eq!((venue.in_force().requires_keys(), ignored.is_empty()), (!is_fresh, is_fresh));
    }
}
