//! Time zones, as this host's tz database has them.
//!
//! Invariants: a database that is installed or updated while the process runs is seen within
//! [`KEEP`]. jiff's global database is not used, because it is sought only once in a process.
//! Not here: the instants that the log holds, which count even if this host would compute others.

use crate::calendar::time_of_day;
use crate::value_formats::instant;
use gavel_api::lock;
use gavel_config::InvalidField;
use gavel_types::Nanos;
use jiff::civil::DateTime;
use jiff::tz::{AmbiguousOffset, Offset, TimeZone, TimeZoneDatabase};
use std::sync::Mutex;
use std::time::{Duration, Instant};

/// A schedule is renewed once it lacks an instant that is due within this number of days.
pub(crate) const RENEW_DAYS: u32 = 90;
/// A host whose database disagrees with a schedule extends it only when so few days are left.
pub(crate) const LAST_DAYS: u32 = 14;
/// The longest time that is assumed to pass between planning a change and committing it (ns).
pub(crate) const COMMIT_NS_MAX: u64 = 60_000_000_000;
const OFFSET_MAX_S: u32 = 14 * 3_600;
/// How long an opened database is used. Opening it lists all of its files.
const KEEP: Duration = Duration::from_secs(10);
/// How long an opened database is used for a zone that it lacks.
const KEEP_LACKING: Duration = Duration::from_secs(1);
/// The files of a tz database that stand for a setting of the host, and not for a place.
const HOST_SETTINGS: [&str; 3] = ["localtime", "posixrules", "Factory"];

/// The host's database, and when it was opened.
static DATABASE: Mutex<Option<(TimeZoneDatabase, Instant)>> = Mutex::new(None);

pub(crate) fn zone(name: &str) -> Result<TimeZone, InvalidField> {
    let look_up = |age_max| database(age_max).get(name).ok().filter(|zone| !zone.is_unknown());
    fixed(name).or_else(|| look_up(KEEP)).or_else(|| look_up(KEEP_LACKING)).ok_or_else(|| {
        let what = format!("is {name:?}, which the node's tz database does not have");
        let fix = "Write a name such as Europe/Berlin, or an offset such as +01:00; the node's \
                   host needs the package tzdata, or tzdata-legacy for a name such as US/Eastern";
        InvalidField::new("zone", what, fix)
    })
}

/// Checks a zone that an operator chooses.
///
/// # Errors
/// If the name may mean another zone on each host, or this host does not know it.
pub fn check_zone(name: &str) -> Result<(), InvalidField> {
    if HOST_SETTINGS.iter().any(|it| it.eq_ignore_ascii_case(name)) {
        let what = format!("is {name:?}, which may mean another zone on each host");
        return Err(InvalidField::new("zone", what, "Write a name such as Europe/Berlin"));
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

/// Makes the next look-up open the host's database again.
pub(crate) fn forget_database() {
    *lock(&DATABASE) = None;
}

fn database(age_max: Duration) -> TimeZoneDatabase {
    let mut kept = lock(&DATABASE);
    kept.take_if(|(_, opened)| opened.elapsed() >= age_max);
    kept.get_or_insert_with(|| (TimeZoneDatabase::from_env(), Instant::now())).0.clone()
}

/// The instant of a local time (Unix s). A time that daylight saving skips means the moment of the
/// clock change; one that occurs twice means its first occurrence.
pub(crate) fn resolve(zone: &TimeZone, local: DateTime) -> Option<u32> {
    let found = zone.to_ambiguous_timestamp(local);
    let is_skipped = matches!(found.offset(), AmbiguousOffset::Gap { .. });
    let earlier = found.earlier().ok()?;
    let at = if is_skipped { zone.following(earlier).next()?.timestamp() } else { earlier };
    at.as_second().try_into().ok()
}

/// One local time as two instants (Unix s): the log's, and the one by this host's database.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Instants {
    pub(crate) logged_s: u32,
    pub(crate) host_s: u32,
}

impl Instants {
    pub(crate) fn differ(self) -> bool {
        self.logged_s != self.host_s
    }

    /// True if either instant may have passed when a change that is planned now is committed.
    pub(crate) fn is_due(self, now: Nanos) -> bool {
        nanos(self.logged_s.min(self.host_s)).0 <= now.0 + COMMIT_NS_MAX
    }
}

impl std::fmt::Display for Instants {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "from {} to {}", instant(nanos(self.logged_s)), instant(nanos(self.host_s)))
    }
}

pub(crate) fn nanos(seconds: u32) -> Nanos {
    Nanos(u64::from(seconds) * 1_000_000_000)
}
