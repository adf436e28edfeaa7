//! Tests of what a change is said to loosen.

use super::*;

#[test]
fn only_a_wider_right_another_credential_or_a_looser_limit_counts_as_loosened() {
    let mut venue = Venue::founded("", "");
    let firm = "[[firm]]\nname = 'a'\n";
    let account = "[[account]]\nid = 1\n";
    let fix = "[[fix_session]]\nname = 'A'\n";
    let instrument = "[[instrument]]\nname = 'GVL1'\n";
    let own_key = "[[key]]\nid = 1\n";
    let scope = |most| format!("scoped_limits = [{{ instrument = 'GVL1', qty_max = '{most}' }}]");
    let session = format!("sessions = ['{}']", "07".repeat(16));
    for text in [
        format!("{firm}limits = {{ qty_max = 5, duplicate_ms = 9 }}\n{}", scope(5)),
        format!("{account}frozen = true\nlimits = {{ orders_max = 5 }}"),
        format!("{account}protection = {{ quote_fills_max = 5, quote_window_ms = 9 }}"),
        format!("{fix}certificate = 'new'\ndisabled = true"),
        format!("{}{session}", key(1, "k")),
        format!("{instrument}band_low = '5'\nband_high = '50'\nband_dynamic = '2%'"),
        format!("{instrument}qty_max = '10'\nprice_max = '200'\nband_extension = '1%'"),
        format!("{instrument}protection = '1'"),
        format!("{firm}shares = {{ orders = 5 }}"),
    ] {
        venue.apply(&text).unwrap();
    }
    for (entry, change, loosened) in [
        (firm, "limits = { qty_max = 4, orders_max = 9, duplicate_ms = 10 }", ""),
        (firm, "limits = { qty_max = 6 }", "the limits of firm a"),
        (firm, "limits = { qty_max = 0 }", "the limits of firm a"),
        (firm, "limits = { duplicate_ms = 8 }", "the limits of firm a"),
        (firm, &scope(4), ""),
        (firm, &scope(6), "the limits of firm a in GVL1"),
        (account, "limits = { orders_max = 6 }", "the limits of account 1"),
        (account, "frozen = false", "the freeze of account 1"),
        (account, "protection = { quote_fills_max = 4 }", ""),
        (
            account,
            "protection = { quote_fills_max = 6 }",
            "the market-maker protection of account 1",
        ),
        (fix, "certificate = 'new'\nreset = 'logon'", ""),
        (fix, "certificate = 'old'", "the access of FIX session A"),
        (fix, "disabled = false", "the access of FIX session A"),
        (
            instrument,
            "band_low = '4'\nband_high = '49'\nband_dynamic = '1%'\nband_static = '9%'",
            "",
        ),
        (instrument, "band_low = '4'", "the bands of GVL1"),
        (instrument, "band_high = '51'", "the bands of GVL1"),
        (instrument, "protection = '2'", "the bounds of GVL1"),
        (instrument, "band_low = '6'\nband_high = '60'", ""),
        (instrument, "band_extension = '5%'", "the bands of GVL1"),
        (instrument, "qty_max = '9'\nprice_max = '199'", ""),
        (instrument, "qty_max = '11'", "the bounds of GVL1"),
        (instrument, "price_max = '201'", "the bounds of GVL1"),
        (firm, "shares = { orders = 4, sessions = 3 }", ""),
        (firm, "shares = { orders = 6 }", "the limits of firm a"),
        (instrument, "band_dynamic = '3%'", "the bands of GVL1"),
        (instrument, "band_dynamic = '0'", "the bands of GVL1"),
        (instrument, "band_high = 'none'", "the bands of GVL1"),
        (own_key, "role = 'read'", ""),
        (own_key, "revoked = true", ""),
        (own_key, "role = 'admin'", "the rights of key k"),
        (own_key, "plaintext = true", "the rights of key k"),
        (own_key, "sessions = []", "the rights of key k"),
        (own_key, "firm = 'a'", "the rights of key k"),
        ("[venue]\n", "requires_keys = false", "the need for keys"),
    ] {
        let file = VenueChange::Apply(toml::from_str(&format!("{entry}{change}")).unwrap());
        let planned = plan(&venue.in_force(), &file, venue.context()).unwrap();
        assert!(!planned.changes.is_empty(), "{change}");
        assert_eq!(planned.loosened.join("; "), loosened, "{change}");
    }
    assert!(venue.apply("[venue]\nloosen = true").unwrap_err().contains("Use --loosen"));
}

#[test]
fn an_account_that_goes_to_another_firm_counts_as_loosened() {
    let mut venue = Venue::founded("", "");
    let firms = |a, b| {
        format!("[[firm]]\nname = 'a'\naccounts = {a}\n[[firm]]\nname = 'b'\naccounts = {b}\n")
    };
    venue.apply(&firms("[1, 2]", "[3]")).unwrap();
    let text = firms("[1, 4]", "[3, 2]").replace("'a'", "'a'\ncancel_orders = true");
    let file = VenueChange::Apply(toml::from_str(&text).unwrap());
    let planned = plan(&venue.in_force(), &file, venue.context()).unwrap();
    assert_eq!(planned.loosened, ["the owner of account 2"]);
    assert_eq!(planned.firms_with_new_accounts, ["a", "b"]);
}

#[test]
fn a_file_that_lists_a_revoked_key_is_told_that_it_stays_so() {
    let mut venue = Venue::founded("", "");
    venue.apply(&format!("{}\n{}", key(1, "k"), key(2, "other"))).unwrap();
    venue.apply("[[key]]\nid = 1\nrevoked = true").unwrap();
    let file = VenueChange::Apply(toml::from_str(&key(1, "k")).unwrap());
    let planned = plan(&venue.in_force(), &file, venue.context()).unwrap();
    assert_eq!(planned.why_unchanged.unwrap(), "Key k stays revoked.");
}
