//! The handlers of the routes for instruments, calendars, firms and keys.

use crate::access_control::Role;
use crate::authenticated_request::{Call, Reply, ok};
use crate::firms_data;
use crate::handler_state::Api;
use crate::read_handlers::consistency;
use gavel_api::Problem;
use gavel_api::model::{AccountLimits, Calendar, Change, Empty, Firm, VenueChange, VenueFile};

type Parsed = Result<Change, Problem>;

pub(crate) fn show(api: &Api, call: &Call) -> Result<Reply, Problem> {
    let mut file = api.matching()?.venue_file(consistency(call)?)?;
    if call.user().require(Role::Gateway).is_err() {
        file.fix_session.iter_mut().for_each(|session| session.password_hash = None);
    }
    if call.user().is_viewer() {
        file.firm.iter_mut().for_each(firms_data::hide_in_firm);
        firms_data::hide_in_accounts(&mut file.account);
    }
    ok(&file)
}

pub(crate) fn calendars(api: &Api, call: &Call) -> Result<Reply, Problem> {
    ok(&api.matching()?.calendars(consistency(call)?)?)
}

pub(crate) fn firms(api: &Api, call: &Call) -> Result<Reply, Problem> {
    let mut answer = api.matching()?.firms(consistency(call)?)?;
    if call.user().is_viewer() {
        answer.firms.iter_mut().for_each(|it| firms_data::hide_in_firm(&mut it.firm));
    }
    ok(&answer)
}

pub(crate) fn keys(api: &Api, call: &Call) -> Result<Reply, Problem> {
    ok(&api.matching()?.keys(consistency(call)?)?)
}

pub(crate) fn audit(api: &Api, call: &Call) -> Result<Reply, Problem> {
    let mut audit = api.matching()?.venue_audit(call.query("after")?, consistency(call)?)?;
    if call.user().is_viewer() {
        firms_data::hide_in_venue_audit(&mut audit);
    }
    ok(&audit)
}

pub(crate) fn apply(call: &Call) -> Parsed {
    change(VenueChange::Apply(call.large_json()?))
}

pub(crate) fn add_instrument(call: &Call) -> Parsed {
    change(VenueChange::Add(VenueFile { instrument: vec![call.json()?], ..VenueFile::default() }))
}

pub(crate) fn change_instrument(call: &Call) -> Parsed {
    change(VenueChange::Instrument(call.parameter.clone(), call.json()?))
}

pub(crate) fn split(call: &Call) -> Parsed {
    let key = call.header("idempotency-key").map(|key| gavel_api::sha256_hex(key.as_bytes()));
    change(VenueChange::Split(call.parameter.clone(), call.json()?, key))
}

pub(crate) fn set_calendar_phase(call: &Call) -> Parsed {
    change(VenueChange::CalendarPhase(call.parameter.clone(), call.json()?))
}

pub(crate) fn set_position(call: &Call) -> Parsed {
    change(VenueChange::Position(call.parameter.clone(), call.json()?))
}

pub(crate) fn set_calendar(call: &Call) -> Parsed {
    let mut calendar: Calendar = call.large_json()?;
    calendar.name = name_in_path(call, calendar.name)?;
    change(VenueChange::Apply(VenueFile { calendar: vec![calendar], ..VenueFile::default() }))
}

pub(crate) fn adopt_tzdata(call: &Call) -> Parsed {
    let Empty {} = call.json()?;
    change(VenueChange::AdoptTzdata)
}

pub(crate) fn remove_calendar(call: &Call) -> Parsed {
    let Empty {} = call.json()?;
    let name = Some(call.parameter.clone());
    let removed = Some(true);
    let calendar = vec![Calendar { name, removed, ..Calendar::default() }];
    change(VenueChange::Amend(VenueFile { calendar, ..VenueFile::default() }))
}

pub(crate) fn admit_firm(call: &Call) -> Parsed {
    change(VenueChange::Add(VenueFile { firm: vec![call.large_json()?], ..VenueFile::default() }))
}

pub(crate) fn change_firm(call: &Call) -> Parsed {
    amend_firm(call, call.large_json()?)
}

pub(crate) fn limit_firm(call: &Call) -> Parsed {
    amend_firm(call, Firm { limits: Some(call.json()?), ..Firm::default() })
}

pub(crate) fn limit_firm_in_scope(call: &Call) -> Parsed {
    amend_firm(call, Firm { scoped_limits: Some(vec![call.json()?]), ..Firm::default() })
}

pub(crate) fn limit_account_in_scope(call: &Call) -> Parsed {
    let detail = "A limit by instrument, by currency or in percent needs an account or a firm.";
    let id = Some(call.parameter.parse().map_err(|_| Problem::invalid(detail))?);
    let scoped_limits = Some(vec![call.json()?]);
    let account = vec![AccountLimits { id, scoped_limits, ..AccountLimits::default() }];
    change(VenueChange::Amend(VenueFile { account, ..VenueFile::default() }))
}

pub(crate) fn protect_account(call: &Call) -> Parsed {
    let detail = "Market-maker protection needs an account's number.";
    let id = Some(call.parameter.parse().map_err(|_| Problem::invalid(detail))?);
    let protection = Some(call.json()?);
    let account = vec![AccountLimits { id, protection, ..AccountLimits::default() }];
    change(VenueChange::Amend(VenueFile { account, ..VenueFile::default() }))
}

pub(crate) fn open(call: &Call) -> Parsed {
    change(VenueChange::Open(call.json()?))
}

pub(crate) fn add_key(call: &Call) -> Parsed {
    change(VenueChange::Add(VenueFile { key: vec![call.json()?], ..VenueFile::default() }))
}

pub(crate) fn change_key(call: &Call) -> Parsed {
    change(VenueChange::Key(call.parameter.clone(), call.json()?))
}

pub(crate) fn revoke_key(call: &Call) -> Parsed {
    let Empty {} = call.json()?;
    change(VenueChange::Revoke(call.parameter.clone()))
}

fn amend_firm(call: &Call, mut firm: Firm) -> Parsed {
    firm.name = name_in_path(call, firm.name)?;
    change(VenueChange::Amend(VenueFile { firm: vec![firm], ..VenueFile::default() }))
}

pub(crate) fn name_in_path(
    call: &Call,
    in_body: Option<String>,
) -> Result<Option<String>, Problem> {
    match in_body {
        Some(name) if name != call.parameter => {
            Err(Problem::invalid("The name in the body is not the one in the path."))
        }
        _ => Ok(Some(call.parameter.clone())),
    }
}

pub(crate) fn change(change: VenueChange) -> Parsed {
    Ok(Change::Venue(Box::new(change)))
}
