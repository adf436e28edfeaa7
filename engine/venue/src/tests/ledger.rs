//! Assets, funded instruments, fee rates, ranges of accounts and custodians in the venue file.

use super::*;
use gavel_api::model::VenueFile;
use gavel_types::{Account, Asset, AssetId, Transfer, TransferKind};

fn funded() -> Venue {
    let mut venue = Venue::founded("", "");
    let file = "asset = [{ name = 'BTC', decimals = 3 }, { name = 'USD', decimals = 4 }]\n\
                [[instrument]]\nname = 'X'\ntick = 0.01\nlot = 0.01\nbase = 'BTC'\nquote = 'USD'";
    venue.apply(file).unwrap();
    venue
}

/// Applies one entry, whose description or refusal must have `part`. Returns true if it is applied.
fn says(venue: &mut Venue, section: &str, fields: &str, part: &str) -> bool {
    let result = venue.apply(&format!("{section} = [{{ {fields} }}]"));
    assert!(format!("{result:?}").contains(part), "{fields}: {result:?}");
    result.is_ok()
}

#[test]
fn an_asset_has_a_plain_name_of_its_own() {
    let mut venue = funded();
    for name in ["", "A,B", "-A", "12", "None", "ABCDEFGHIJKLM", "btc"] {
        assert!(!says(&mut venue, "asset", &format!("name = '{name}', decimals = 3"), "name is"));
    }
    assert!(!says(&mut venue, "asset", "name = 'ETH', decimals = 19", "0 to 18"));
    assert!(says(&mut venue, "asset", "name = '1INCH.e', decimals = 18", "is added"));
}

/// Applies a file as a node does, which also looks at the book.
fn weighed(venue: &mut Venue, text: &str) -> Result<String, String> {
    let file = venue_file::parse("v.toml", text.into()).map_err(|why| why.to_string())?.document;
    weighed_document(venue, file)
}

fn weighed_document(venue: &mut Venue, file: VenueFile) -> Result<String, String> {
    let planned = plan(&venue.in_force(), &VenueChange::Apply(file), venue.context());
    let change =
        planned.and_then(|it| it.weigh(venue.machine.machine())).map_err(|it| it.detail)?;
    venue.commit(&change);
    Ok(change.changes.concat())
}

#[test]
fn one_file_raises_an_assets_decimals_and_uses_them() {
    let mut venue = funded();
    let file = "asset = [{ name = 'USD', decimals = 6 }]\n\
                instrument = [{ name = 'X', tick = 0.001 }, \
                { name = 'Y', tick = 0.0001, lot = 0.01, base = 'BTC', quote = 'USD' }]";
    let said = venue.apply(file).unwrap().concat();
    assert!(said.contains("decimals 4 -> 6") && said.contains("Y is added"), "{said}");
    assert!(!said.contains("keep the rates"), "{said}");
}

#[test]
fn only_an_unused_asset_is_corrected() {
    let mut venue = funded();
    for (fields, key) in [("decimals = 3", "decimals"), ("rename = 'USDT'", "rename")] {
        let why =
            weighed(&mut venue, &format!("asset = [{{ name = 'USD', {fields} }}]")).unwrap_err();
        assert!(why.contains(key) && why.contains("only get more decimals"), "{why}");
    }
    venue.apply("asset = [{ name = 'EUT', decimals = 8 }]").unwrap();
    let file = "asset = [{ name = 'EUT', rename = 'EUR', decimals = 2 }]";
    assert!(weighed(&mut venue, file).unwrap().contains("name EUT -> EUR, decimals 8 -> 2"));
    assert_eq!(weighed(&mut venue, file).unwrap(), "");
}

#[test]
fn money_changes_hands_only_with_consent() {
    let mut venue = funded();
    let dollars = Asset::new(AssetId(2), "USD", 4);
    let deposit = Transfer::new(TransferKind::Deposit, "a", Account(500_000), 98_765, &dollars);
    venue.log(Command::transfer(SessionSlot::NONE, SeqNo(1), &deposit));
    weighed(&mut venue, "firm = [{ name = 'a', accounts = [7] }]").unwrap();
    for (fields, verb) in [("account_range = '10-999999'", "gains"), ("removed = true", "loses")] {
        let text = format!("firm = [{{ name = 'a', {fields} }}]");
        let mut file = venue_file::parse("v.toml", text).unwrap().document;
        file.firm[0].cancel_orders = Some(true);
        let part = format!("a {verb} accounts 500000 with their balances (1)");
        let why = weighed_document(&mut venue, file.clone()).unwrap_err();
        assert!(why.contains(&part) && why.contains("--with-balances"), "{why}");
        file.firm[0].with_balances = Some(true);
        assert!(weighed_document(&mut venue, file).unwrap().contains(&part));
    }
}

#[test]
fn a_freeze_is_shown_until_it_ends() {
    let mut venue = funded();
    assert!(says(&mut venue, "account", "id = 7, frozen = true", "Account 7 is frozen"));
    assert!(venue.shown().contains("frozen = true"));
    assert!(says(&mut venue, "account", "id = 7, frozen = false", "no longer frozen"));
    assert!(!venue.shown().contains("frozen"));
}

#[test]
fn a_number_that_a_float_would_round_is_refused_with_its_line() {
    let file = "[[instrument]]\nname = 'X'\nvalue_min = 100000000.00000001";
    let why = funded().apply(file).unwrap_err();
    assert!(why.starts_with("v.toml:3") && why.contains("put it in quotes"), "{why}");
}

#[test]
fn a_listing_that_cannot_settle_is_refused_with_its_cure() {
    let mut venue = funded();
    for (fields, remedy) in [
        (
            "tick = 0.001",
            "a tick of 0.01, or a lot of 0.1, or run `gavel ledger asset change USD --decimals 5`",
        ),
        ("ticks = 'rts11-1'", "Choose a tick"),
        ("lot = 0.0001, qty_scale = 4", "a multiple of 0.001"),
        ("price_min = 0", "0.01 or more"),
        ("currency = 'EUR'", "Write USD, or none"),
        ("multiplier = 10", "Write 1"),
        ("base = 'ETH'", "asset add"),
        ("base = 'USD'", "two different"),
        ("base = 'none'", "none for both"),
        ("taker_fee = 0.1", "such as 0.1%"),
        ("maker_fee = '-2%', taker_fee = '1%'", "at least -1%"),
        ("auction_fee = '-1%'", "at least 0%"),
    ] {
        assert!(!says(&mut venue, "instrument", &format!("name = 'X', {fields}"), remedy));
    }
}

#[test]
fn the_auction_fee_and_the_currency_follow_until_they_are_chosen() {
    let mut venue = funded();
    let said = venue.apply("Name;Maker fee;Taker fee\nX;-0,1 %;0,25%\n").unwrap().concat();
    assert!(said.contains("auction_fee 0% -> 0.25%") && said.contains("keep the rates"), "{said}");
    for (fields, part) in [
        ("auction_fee = 0, currency = 'none'", "currency USD -> none"),
        ("taker_fee = '1%'", "changes: taker_fee"),
    ] {
        assert!(says(&mut venue, "instrument", &format!("name = 'X', {fields}"), part));
    }
    let mut copy = Venue::founded("", "");
    copy.apply(&venue.shown()).unwrap();
    assert_eq!(copy.shown(), venue.shown());
    assert!(says(&mut venue, "instrument", "name = 'X', base = '', quote = ''", "1% -> none"));
}

#[test]
fn a_firm_has_rates_and_one_range_that_overlaps_nothing() {
    let mut venue = funded();
    for (is_applied, fields, part) in [
        (true, "'a', account_range = '10-2000000'", "default_account 10"),
        (true, "'b', accounts = [5]", "gains accounts 5"),
        (false, "'b', add_accounts = [2000000]", "of firm a"),
        (false, "'b', account_range = '6-10'", "of firm a"),
        (false, "'a', account_range = '5-20'", "of firm b"),
        (false, "'a', account_range = '10-4294967295'", "FIRST-LAST"),
        (false, "'a', remove_accounts = [11]", "smaller range"),
        (false, "'a', account_range = '11-20'", "default_account"),
        (true, "'a', accounts = [30], account_range = '8-20'", "8-9, loses accounts 21-29 31-"),
        (false, "'a', accounts = [] }, { name = 'b', account_range = '8-9'", "earlier change"),
        (false, "'a', maker_fee = '1%'", "taker_fee is missing"),
        (true, "'a', maker_fee = '-1%', taker_fee = '1%'", "keep the rates"),
        (true, "'a', auction_fee = '2%'", "auction_fee 1% -> 2%"),
        (true, "'a', auction_fee = 'none'", "auction_fee 2% -> 1%"),
        (true, "'a', maker_fee = 'none'", "taker_fee 1% -> none"),
    ] {
        assert_eq!(says(&mut venue, "firm", &format!("name = {fields}"), part), is_applied);
    }
    let session = |id| format!("name = 'F', firm = 'a', certificate = 'c', accounts.A = {id}");
    assert!(!says(&mut venue, "fix_session", &session(21), "no account of a"));
    assert!(says(&mut venue, "fix_session", &session(20), "is added"));
}

#[test]
fn a_custodians_key_has_no_firm() {
    let mut venue = funded();
    let entry = key(1, "bank") + "role = 'custodian'\n";
    let refusal = venue.apply(&format!("{entry}firm = 'a'\n[[firm]]\nname = 'a'")).unwrap_err();
    assert!(refusal.contains("custodian's key"), "{refusal}");
    venue.apply(&entry).unwrap();
    let stored = venue.machine.reference_data().key(1).unwrap();
    assert!(stored.is_custodian && !stored.role.may_trade());
}
