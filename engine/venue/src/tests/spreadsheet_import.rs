//! Tables as spreadsheets save them.

use crate::venue_file;

fn saved(bytes: &[u8]) -> tempfile::NamedTempFile {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, bytes).unwrap();
    file
}

fn first_name(bytes: &[u8]) -> Result<String, String> {
    let read = venue_file::read(saved(bytes).path()).map_err(|why| why.to_string())?;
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
    for other in [&b"[[instrument]]\nname = 'Nestl\xE9'"[..], b"name;tick\n\xD1\xE1\xE5\xF0;1\n"] {
        assert!(first_name(other).unwrap_err().contains("not UTF-8"));
    }
}

#[test]
fn a_table_of_holidays_has_dates_in_its_first_column() {
    let read = |bytes: &[u8]| venue_file::dates(saved(bytes).path()).map_err(|why| why.to_string());
    let dates = read(b"Date;Name\r\n2026-12-25;No\xEBl, 1\r\n2027-01-01\r\n").unwrap();
    assert_eq!(dates, ["2026-12-25", "2027-01-01"]);
    assert!(read(b"01/02/2026\n2026-12-25\n").unwrap_err().contains(":1: "));
    assert!(read(b"Christmas,2026-12-25\n").unwrap_err().contains("first column"));
}

#[test]
fn ranges_are_read_as_percentages_or_distances() {
    let mut venue = super::Venue::founded("", "");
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
