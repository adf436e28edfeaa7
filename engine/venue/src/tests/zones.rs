//! Time zones, where the log was written by a host with another tz database.

use super::*;

const CALENDAR: &str = "[[calendar]]\nname = 'day'\n";
const SESSION: &str = "[[fix_session]]\nname = 'A1'\n";

#[test]
fn a_zone_that_is_a_setting_of_the_host_is_refused() {
    let mut venue = Venue::founded("", "");
    for name in ["localtime", "LocalTime", "posixrules", "Factory"] {
        for text in [
            format!("{CALENDAR}ends = '17:00'\nzone = '{name}'"),
            format!("{SESSION}certificate = 'c'\nreset = '17:00'\nreset_zone = '{name}'"),
        ] {
            let error = venue.apply(&text).unwrap_err();
            assert!(error.contains("another zone on each host"), "{error}");
        }
    }
}
