//! Tables as venues publish them and spreadsheets save them.

use super::Venue;
use crate::venue_file;
use gavel_text::TableOptions;
use gavel_types::{Price, TradingPhase};

fn saved(bytes: &[u8]) -> tempfile::NamedTempFile {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, bytes).unwrap();
    file
}

fn first_name(bytes: &[u8]) -> Result<String, String> {
    let read = venue_file::read(saved(bytes).path(), &TableOptions::default());
    let read = read.map_err(|why| why.to_string())?;
    Ok(read.document.instrument[0].name.clone().unwrap().0)
}

#[test]
fn the_titles_decide_the_separator() {
    assert_eq!(first_name(b"note;name;tick\nApple, Inc.;AAPL;0,01\n").unwrap(), "AAPL");
    assert_eq!(first_name(b"note,name,tick\na; b,AAPL,0.01\n").unwrap(), "AAPL");
    assert!(
        first_name(b"name;tick\nAAPL,1\n").unwrap_err().contains(":2: the row is not separated")
    );
}

#[test]
fn only_a_table_may_be_in_windows_1252() {
    assert_eq!(first_name(b"name;tick\r\nNestl\xE9;1\r\n").unwrap(), "Nestl\u{E9}");
    for other in [
        &b"[[instrument]]\nname = 'Nestl\xE9'"[..],
        b"name;tick\n\xD1\xE1\xE5\xF0;1\n",
        b"name;tick\nNestl\xC3\xA9;1\nNestl\xC3;1\n",
    ] {
        assert!(first_name(other).unwrap_err().contains("not UTF-8"));
    }
}

/// What a table of holidays adds, as JSON without quotes.
fn holidays(bytes: &[u8], columns: &[(&str, &str)]) -> Result<String, String> {
    let columns = columns.iter().map(|(key, title)| ((*key).into(), (*title).into())).collect();
    let options = TableOptions { columns, ..TableOptions::default() };
    let read =
        venue_file::holidays(saved(bytes).path(), &options).map_err(|why| why.to_string())?;
    Ok(serde_json::to_string(&read.additions).unwrap().replace('"', ""))
}

#[test]
fn a_table_of_holidays_has_its_dates_in_any_column_and_spelling() {
    for table in [
        &b"Date;Name\r\n2026-12-25;No\xEBl, 1\r\n2026-12-26\r\n"[..],
        b"Christmas,25-Dec-2026\nBoxing Day,26-Dec-2026\nChristmas,25-Dec-2026\n",
        b"\x8c\x8e\x93\xfa,\x96\xbc\r\n2026/12/25,\x8c\xb3\r\n2026/12/26,\x93\xfa\r\n",
        b"Name,Start date,End date\nChristmas,2026-12-25,2026-12-26\n",
        b"from\tto\n25/12/2026\t26/12/2026\n",
    ] {
        assert_eq!(holidays(table, &[]).unwrap(), "{add_holidays:[2026-12-25,2026-12-26]}");
    }
}

#[test]
fn a_holidays_row_with_hours_is_a_shorter_day() {
    let table = b"Date,Name,Open,Close\n2026-12-23,,11:00,\n2026-12-24,Early close,,1:00 p.m.\n\
        2026-12-25,,Closed,-\n";
    let added = "{add_holidays:[2026-12-25],add_half_days:[{date:2026-12-24,ends:13:00}],\
        add_special_days:[{date:2026-12-23,begins:11:00}]}";
    assert_eq!(holidays(table, &[]).unwrap(), added);
    let table = b"2026-12-24,9:30 AM - 12 PM\n";
    assert!(holidays(table, &[("hours", "2")]).unwrap().contains("begins:09:30,ends:12:00"));
    assert_eq!(holidays(table, &[("hours", "")]).unwrap(), "{add_holidays:[2026-12-24]}");
}

#[test]
fn a_holidays_row_that_could_be_misread_is_refused_with_its_line() {
    for (table, said) in [
        ("01/02/2026\n2026-12-25\n", ":1: the date \"01/02/2026\" is ambiguous"),
        ("2027-02-09,2027-02-10\n", ":1: the column 2 has a second date"),
        ("2026-12-24,09:00-13:00\n", ":1: the column 2 tells of hours"),
        ("Date,Name\n2026-12-24,Closes at 1pm\n", ":2: the column \"Name\" tells of hours"),
        ("Date,Kind\n2026-12-24,Half-Day\n", ":2: the column \"Kind\" tells of hours"),
        ("Date,Note\n2026-12-24,until 13h00\n", ":2: the column \"Note\" tells of hours"),
        ("Date,Note\n2026-12-24,Half trading day\n", ":2: the column \"Note\" tells of hours"),
        ("Date,Note\n2026-12-24,Close 14.00\n", ":2: the column \"Note\" tells of hours"),
        ("date,close\n2026-12-24,13:00\n2026-12-24,\n", ":3: an earlier row"),
        ("date,start,end\n2026-12-24,00:00,23:59\n", ":2: the hours cover the whole day"),
        ("date,open,close\n2026-12-24,9:30,1:00\n", ":2: the day ends before it begins"),
        ("date,end date\n2026-12-24,2026-12-23\n", ":2: the last date"),
        ("date,end date\n2026-12-24,9999-12-31\n", ":2: the table has more than 4000 dates"),
    ] {
        let error = holidays(table.as_bytes(), &[]).unwrap_err();
        assert!(error.contains(said), "{error}");
    }
}

#[test]
fn letter_case_counts_only_where_it_has_a_meaning() {
    let mut venue = Venue::founded("", "");
    let table = |code| format!("Shares\nSYMBOL,TICK,Currency,STP\nA,1,{code},Cancel Both\n");
    venue.apply(&table("eur")).unwrap();
    assert!(venue.shown().contains("currency = \"EUR\"") && venue.shown().contains("cancel-both"));
    assert!(venue.apply(&table("GBp")).unwrap_err().starts_with("v.toml:3: "));
}

#[test]
fn pence_are_not_the_asset_of_pounds() {
    let mut venue = Venue::founded("", "");
    venue.apply("[[asset]]\nname = 'GBP'\ndecimals = 2\n").unwrap();
    let state = venue.in_force();
    let spellings = ["gbp", "Gbp", "GBp"].map(|it| state.asset_spelling(it));
    assert_eq!(spellings, [Some("GBP"), Some("GBP"), None]);
}

#[test]
fn a_total_and_a_comma_with_two_meanings_are_refused_with_their_line() {
    for (rows, said) in [
        ("A,1\nB,2\nTotal,3\n", "v:4: the last row looks like a total"),
        ("A,1\nTOTAL:,3\n", "v:3: the last row looks like a total"),
        ("A,\"2,500\"\nB,\"1,25\"\n", "v:3: the table has a decimal comma"),
    ] {
        let error = venue_file::parse("v", format!("name,tick\n{rows}")).unwrap_err().to_string();
        assert!(error.starts_with(said), "{error}");
    }
}

#[test]
fn an_expiry_at_midnight_stays_an_instant() {
    let read = venue_file::parse("v", "name,expires\nA,2030-03-15T00:00:00Z\n".into()).unwrap();
    assert_eq!(read.document.instrument[0].expires.as_ref().unwrap().0, "2030-03-15T00:00:00Z");
}

#[test]
fn a_table_gives_reference_prices_and_leaves_phases_alone() {
    let mut venue = Venue::founded("", "");
    let reference = |venue: &Venue| {
        let state = venue.in_force();
        state.symbol_settings(state.symbol("A").unwrap()).unwrap().phase.reference
    };
    venue.apply("name,tick,state,Reference price\nA,1,suspended,20\n").unwrap();
    assert_eq!(reference(&venue), Price(20_000_000_000));
    let said = venue.apply("name,reference\nA,21.5\n").unwrap();
    assert_eq!(said, ["Instrument A has the reference price 21.5."]);
    assert_eq!((reference(&venue), venue.phase("A")), (Price(21_500_000_000), TradingPhase::Halt));
    for (file, later) in [("name,reference\nA,21.5\n", 7), ("name,reference\nA,7\n", 8)] {
        venue.apply(file).unwrap();
        let later = Price(later * 1_000_000_000);
        let mut close = crate::Plan::default();
        close.draft.phase(venue.in_force().symbol("A").unwrap(), TradingPhase::Halt, Some(later));
        venue.commit(&close);
        assert!(venue.apply(file).unwrap().is_empty());
        assert_eq!(reference(&venue), later);
    }
    assert!(venue.apply("name,reference\nA,0\n").unwrap_err().contains("above 0"));
}

#[test]
fn a_file_with_more_instruments_than_a_change_holds_is_refused_before_they_are_built() {
    // Building the first entry would fail with another message.
    for (head, entry) in [("name,tick\n", "A,x\n"), ("", "[[instrument]]\nx\n")] {
        let text = head.to_owned() + &entry.repeat(venue_file::INSTRUMENTS_MAX + 1);
        let error = venue_file::parse("v", text).unwrap_err().to_string();
        assert!(error.contains("more than one change can hold"), "{error}");
    }
}

#[test]
fn ranges_are_read_as_percentages_or_distances() {
    let mut venue = Venue::founded("", "");
    let titles = "name;band_dynamic;band_static;band_action;call_seconds";
    venue.apply(&format!("{titles}\nGVL1;2,5 %;7;Auction;30")).unwrap();
    let shown = venue.shown().replace('"', "");
    assert!(shown.contains(
        "band_dynamic = 2.5%\nband_static = 7\ncall_seconds = 30\nband_action = auction"
    ));
    for wrong in ["0,00001%", "-1%", "1;1;halt;0"] {
        assert!(venue.apply(&format!("{titles}\nGVL1;{wrong}")).is_err(), "{wrong}");
    }
}
