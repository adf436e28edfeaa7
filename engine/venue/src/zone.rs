//! Time zones, as this host's tz database has them.
//!
//! Invariants: a database that is installed or updated while the process runs is seen within
//! [`KEEP`]. jiff's global database is not used, because it is sought only once in a process.
//! Not here: the instants that the log holds, which count even if this host would compute others.

use crate::calendar::time_of_day;
use gavel_api::lock;
use gavel_config::Flaw;
use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::{AmbiguousOffset, Offset, TimeZone, TimeZoneDatabase};
use std::sync::Mutex;
use std::time::{Duration, Instant};

const OFFSET_MAX_S: u32 = 14 * 3_600;
/// How long an opened database is used. Opening it lists all of its files.
const KEEP: Duration = Duration::from_secs(10);
/// How long an opened database is used for a zone that it lacks.
const KEEP_LACKING: Duration = Duration::from_secs(1);
/// The files of a tz database that stand for a setting of the host, and not for a place.
const HOST_SETTINGS: [&str; 3] = ["localtime", "posixrules", "Factory"];

/// The host's database, and when it was opened.
static DATABASE: Mutex<Option<(TimeZoneDatabase, Instant)>> = Mutex::new(None);

pub(crate) fn zone(name: &str) -> Result<TimeZone, Flaw> {
    let look_up = |age_max| database(age_max).get(name).ok().filter(|zone| !zone.is_unknown());
    fixed(name).or_else(|| look_up(KEEP)).or_else(|| look_up(KEEP_LACKING)).ok_or_else(|| {
        let what = format!("is {name:?}, which the node's tz database does not have");
        let fix = "Write a name such as Europe/Berlin, or an offset such as +01:00; the node's \
                   host needs the package tzdata, or tzdata-legacy for a name such as US/Eastern";
        Flaw::new("zone", what, fix)
    })
}

/// Checks a zone that an operator chooses.
///
/// # Errors
/// If the name may mean another zone on each host, or this host does not know it.
pub fn check_zone(name: &str) -> Result<(), Flaw> {
    if HOST_SETTINGS.iter().any(|it| it.eq_ignore_ascii_case(name)) {
        let what = format!("is {name:?}, which may mean another zone on each host");
        return Err(Flaw::new("zone", what, "Write a name such as Europe/Berlin"));
    }
    zone(name).map(drop)
}

/// The zone for UTC or for an offset, which needs no database.
pub(crate) fn fixed(name: &str) -> Option<TimeZone> {
    if name == "UTC" {
        return Some(TimeZone::UTC);
    }
    let (sign, rest) = name.split_at_checked(1)?;
    let seconds = time_of_day(rest).filter(|seconds| *seconds <= OFFSET_MAX_S)? as i32;
    let sign = [("+", 1), ("-", -1)].iter().find(|(known, _)| *known == sign)?.1;
    Offset::from_seconds(sign * seconds).ok().map(TimeZone::fixed)
}

fn database(age_max: Duration) -> TimeZoneDatabase {
    let mut kept = lock(&DATABASE);
    kept.take_if(|(_, opened)| opened.elapsed() >= age_max);
    kept.get_or_insert_with(|| (TimeZoneDatabase::from_env(), Instant::now())).0.clone()
}

/// The instant of a local time. A time that daylight saving skips means the moment of the clock
/// change; one that occurs twice means its first occurrence.
pub(crate) fn resolve(zone: &TimeZone, local: DateTime) -> Option<Timestamp> {
    let found = zone.to_ambiguous_timestamp(local);
    let (is_skipped, earlier) =
        (matches!(found.offset(), AmbiguousOffset::Gap { .. }), found.earlier().ok()?);
    if is_skipped { zone.following(earlier).next().map(|it| it.timestamp()) } else { Some(earlier) }
}
