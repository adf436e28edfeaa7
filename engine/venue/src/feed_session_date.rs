//! The day of the feed's session: a date in a time zone, and the instant that its times count from.

use crate::time_zone::zone;
use gavel_config::InvalidField;
use gavel_types::{FeedZone, Nanos};
use jiff::Timestamp;

const HALF_DAY_NS: i128 = 12 * 3_600_000_000_000;

/// A zone's offset at `now`, and the next change of its clocks.
///
/// # Errors
/// If the host does not know the zone.
pub fn feed_zone(zone_name: &str, now: Nanos) -> Result<FeedZone, InvalidField> {
    let zone = zone(zone_name)?;
    let now = Timestamp::from_nanosecond(now.0.into()).expect("64 bits end in 2554");
    let offset_s = zone.to_offset(now).seconds();
    let next = zone.following(now).next();
    let changes_at = next.as_ref().and_then(|it| it.timestamp().as_nanosecond().try_into().ok());
    let next_offset_s = next.map_or(offset_s, |it| it.offset().seconds());
    Ok(FeedZone { changes_at: Nanos(changes_at.unwrap_or(u64::MAX)), offset_s, next_offset_s })
}

/// The date at `now` in a zone, as the decimal number YYMMDD, and its midnight. That is taken as
/// noon less 12 hours, so that daytime timestamps match local time on the day of a clock change.
/// Rules before version 5 date sessions by this; later ones by [`feed_zone`].
///
/// # Errors
/// If the host does not know the zone.
pub fn feed_day(zone_name: &str, now: Nanos) -> Result<(u32, Nanos), InvalidField> {
    let zone = zone(zone_name)?;
    let now = Timestamp::from_nanosecond(now.0.into()).expect("64 bits end in 2554");
    let date = zone.to_datetime(now).date();
    let noon = zone.to_timestamp(date.at(12, 0, 0, 0)).expect("the day has a noon");
    let day = date.year() as u32 % 100 * 10_000 + date.month() as u32 * 100 + date.day() as u32;
    Ok((day, Nanos((noon.as_nanosecond() - HALF_DAY_NS).max(0) as u64)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(text: &str) -> Nanos {
        Nanos(text.parse::<Timestamp>().unwrap().as_nanosecond() as u64)
    }

    #[test]
    fn a_logged_zone_gives_the_wall_clock_of_every_hour() {
        const HOUR_NS: u64 = 3_600_000_000_000;
        for name in ["America/New_York", "America/Santiago", "+09:00"] {
            let mut day = 0;
            let mut midnight = Nanos(0);
            let mut ends_at = Nanos(0);
            for hour in 0..400 * 24 {
                let now = Nanos(at("2027-06-01T00:00:00Z").0 + hour * HOUR_NS);
                if now >= ends_at {
                    let logged = feed_zone(name, Nanos(now.0 - 72 * HOUR_NS)).unwrap();
                    (day, midnight) = logged.day_at(now);
                    ends_at = logged.session_end(midnight, now);
                }
                let instant = Timestamp::from_nanosecond(now.0.into()).unwrap();
                let wall = zone(name).unwrap().to_datetime(instant).strftime("%y%m%d %H");
                assert_eq!(format!("{day} {:02}", now.since(midnight) / HOUR_NS), wall.to_string());
            }
        }
    }

    #[test]
    fn the_opening_is_at_half_past_nine_also_on_the_day_that_the_clocks_change() {
        for (opening, day) in [("2027-03-12T14:30:00Z", 270_312), ("2027-03-14T13:30:00Z", 270_314)]
        {
            let (found, midnight) = feed_day("America/New_York", at(opening)).unwrap();
            assert_eq!((found, at(opening).0 - midnight.0), (day, 34_200_000_000_000));
        }
        assert_eq!(feed_day("+09:00", at("2027-12-31T15:00:00Z")).unwrap().0, 280_101);
        assert!(feed_day("New York", Nanos(0)).is_err());
    }
}
