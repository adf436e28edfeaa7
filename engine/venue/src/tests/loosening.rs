//! Tests of what a change is said to loosen.

use super::*;

#[test]
fn only_a_wider_right_another_credential_or_a_looser_limit_counts_as_loosened() {
    let mut venue = Venue::founded("", "");
    let firm = "[[firm]]\nname = 'a'\n";
    let account = "[[account]]\nid = 1\n";
    let fix = "[[fix_session]]\nname = 'A'\n";
    let own_key = "[[key]]\nid = 1\n";
    let scope = |most| format!("scoped_limits = [{{ instrument = 'GVL1', qty_max = '{most}' }}]");
    let session = format!("sessions = ['{}']", "07".repeat(16));
    for text in [
        format!("{firm}limits = {{ qty_max = 5, duplicate_ms = 9 }}\n{}", scope(5)),
        format!("{account}frozen = true\nlimits = {{ orders_max = 5 }}"),
        format!("{account}protection = {{ quote_fills_max = 5, quote_window_ms = 9 }}"),
        format!("{fix}certificate = 'new'\ndisabled = true"),
        format!("{}{session}", key(1, "k")),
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
}
