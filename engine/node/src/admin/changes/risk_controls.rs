//! Logs stops of order entry, kill switches, mass cancels and limits; also disconnects sessions.
//!
//! Invariants: success is reported only once the record is committed in the term that wrote it,
//! whatever the acknowledgement rule; one command is under way at a time. None waits for the
//! shadow, or is refused because the reference data has changed meanwhile. Each reads only its
//! target's row from the executor.

use super::dry_run_counts::UNCOUNTED;
use crate::admin::service::Service;
use crate::observe::executor_queries::Owner;
use crate::observe::table_documents;
use crate::observe::table_rows::Selection;
use crate::poll_with_deadline::{CHANGE_TIMEOUT, wait};
use crate::venue::commit_change::{UNFINISHED, refusal};
use gavel_admin::Caller;
use gavel_api::Problem;
use gavel_api::model::{Applied, Limits, Note, Scope, Session, SharedTable, Target, Venue};
use gavel_session::reference_data::Draft;
use gavel_types::{
    Account, ConnId, Feature, FirmId, KillScope, OperatorAction, Price, Qty, RiskLimits,
    SessionSlot, SessionUuid, SymbolId,
};
use gavel_venue::{COUNTING, VenueState};
use std::num::NonZeroU32;

/// The venue, firm, account, session or symbol that a scope refers to, with its current state.
struct Resolved {
    scope: KillScope,
    target: u32,
    /// True if `target` is a firm's id. The field `scope` is then ignored.
    is_firm: bool,
    /// The session's UUID, if the target is a session and the matching rules in force can name a
    /// session by UUID.
    session: Option<SessionUuid>,
    /// The target's description, for messages.
    label: String,
    is_killed: bool,
    /// True for a firm that has turned its own kill switch on.
    has_own_kill_switch: bool,
    /// Whether order entry is stopped; `None` for a target whose order entry cannot be stopped.
    is_stopped: Option<bool>,
    /// The number of the target's live orders; `None` for an account, whose orders are not counted.
    orders: Option<u64>,
    /// The live orders of the whole venue.
    venue_orders: u64,
}

/// The outcome of a committed command.
struct Done {
    index: u64,
    /// The number of orders that the command has cancelled; `None` if it has not finished.
    cancelled: Option<u64>,
}

impl Service {
    pub(in crate::admin) fn control(
        &self,
        action: OperatorAction,
        scope: &Scope,
        caller: &Caller,
        dry_run: bool,
    ) -> Result<Applied, Problem> {
        self.writer.require_reference_data()?;
        if action == OperatorAction::Release {
            // Releasing a kill switch that is not active is skipped, so first make sure that this
            // node's view of the switches is current.
            self.reader.catch_up(gavel_api::model::Consistency::Linearizable)?;
        }
        let venue = self.look_up_scope(scope)?;
        let found = self.resolve(&venue, scope)?;
        let archive = self.examiner.diagnosis.facts().archive;
        if (action, scope) == (OperatorAction::Start, &Scope::Venue {})
            && archive.is_some_and(|it| it.stops_orders)
        {
            let detail = "No member can archive the log, so order entry stays stopped. See `gavel \
                          status`.";
            return Err(Problem::conflict("storage", detail));
        }
        let (changed, mut summary) = describe(action, &found)?;
        let cancels = matches!(action, OperatorAction::Kill | OperatorAction::MassCancel);
        let mut index = None;
        let mut cancelled = found.orders;
        if dry_run {
            cancelled = cancelled.or_else(|| self.orders_of(scope));
            summary.extend(cancelled.is_none().then_some(UNCOUNTED));
            let staying = cancelled.filter(|_| !cancels);
            summary.extend(staying.map(|count| format!(" Its resting orders ({count}) stay.")));
        }
        // Releasing an account that has no kill switch would use up a slot in the account table.
        let is_void = action == OperatorAction::Release && !changed;
        if !dry_run && !is_void {
            let done =
                self.submit(action, &found, RiskLimits::default(), &caller.note(&summary))?;
            index = Some(done.index);
            cancelled = done.cancelled;
            summary.extend(cancelled.is_none().then_some(UNFINISHED));
        }
        let changed = changed || (cancels && cancelled != Some(0));
        let cancelled = cancelled.filter(|_| cancels);
        summary.extend(cancelled.map(|count| format!(" Orders cancelled: {count}.")));
        summary.extend(self.remark_on(scope));
        Ok(Applied { index, cancelled, ..Applied::new(changed, summary) })
    }

    pub(in crate::admin) fn set_limits(
        &self,
        member: &str,
        limits: &Limits,
        caller: &Caller,
        dry_run: bool,
    ) -> Result<Applied, Problem> {
        let limits = parse_limits(limits)?;
        self.writer.require_primary()?;
        self.writer.require_supported_rules()?;
        if limits == RiskLimits::default() {
            // Removing limits that do not exist is skipped, so first make sure that this node's
            // view of the limits is current.
            self.reader.catch_up(gavel_api::model::Consistency::Linearizable)?;
        }
        let venue = self.look_up_member(member, Selection::Account)?;
        let (scope, before) = venue.limits(member)?;
        let found = self.resolve(&venue, &scope)?;
        if found.scope == KillScope::Session && limits.position_max != Qty(0) {
            return Err(Problem::invalid("Only an account can have position_max, not a session."));
        }
        let changed = before.limits != table_documents::limits(&limits);
        let mut applied = Applied::new(changed, format!("The limits of {scope} are set."));
        if limits.position_max != Qty(0) {
            applied.summary += &format!(" {COUNTING}");
        }
        applied.summary.extend(self.remark_on(&scope));
        if !dry_run && (changed || limits != RiskLimits::default()) {
            let changes = vec![serde_json::json!(table_documents::limits(&limits)).to_string()];
            let note = Note { changes, ..caller.note(&applied.summary) };
            applied.index =
                Some(self.submit(OperatorAction::SetLimits, &found, limits, &note)?.index);
        }
        Ok(applied)
    }

    pub(in crate::admin) fn disconnect(
        &self,
        target: &Target,
        dry_run: bool,
    ) -> Result<Applied, Problem> {
        self.writer.require_primary()?;
        let look_up = || self.examiner.look_up(session_named(&target.to_string()));
        let session = look_up()?.session(target)?.clone();
        if let Some(connection) = session.connection.filter(|_| !dry_run) {
            {
                let ring = &mut self.examiner.monitor().readers.disconnects;
                if !ring.has_room(1) {
                    return Err(Problem::conflict("busy", "The gateway does not answer."));
                }
                ring.push(ConnId(connection));
            }
            let is_closed = |venue: &Venue| {
                venue.sessions.iter().all(|each| each.connection != Some(connection))
            };
            wait(CHANGE_TIMEOUT, || look_up().ok().filter(|venue| is_closed(venue)))
                .ok_or_else(|| Problem::unconfirmed("The connection is not closed yet."))?;
        }
        let summary = format!("Session {} is disconnected; it may connect again.", session.id);
        Ok(Applied::new(session.connection.is_some(), summary))
    }

    /// The venue with the row of the scope's target, if it has one.
    fn look_up_scope(&self, scope: &Scope) -> Result<Venue, Problem> {
        self.examiner.look_up(match scope {
            Scope::Venue {} => Selection::Venue,
            Scope::Firm { target } => Selection::Firm(self.reader.firm_id(target)?),
            Scope::Member { target } => Selection::Account(Account(target.get())),
            Scope::Session { target } => return self.look_up_session(&target.to_string()),
            Scope::Symbol { target } => Selection::Symbol(self.symbol_named(target)?),
        })
    }

    fn symbol_named(&self, target: &Target) -> Result<SymbolId, Problem> {
        match target {
            Target::Number(id) => Ok(SymbolId(*id)),
            Target::Name(word) => self.reader.symbol_id(word),
        }
    }

    /// The venue with the rows of `member`, which is an account's number or a session's UUID.
    pub(in crate::admin) fn look_up_member(
        &self,
        member: &str,
        of_account: fn(Account) -> Selection,
    ) -> Result<Venue, Problem> {
        match member.parse::<NonZeroU32>() {
            Ok(account) => self.examiner.look_up(of_account(Account(account.get()))),
            Err(_) => self.look_up_session(member),
        }
    }

    /// The venue with the session that has this slot or UUID. That may be a session which the
    /// reference data names, and which has not logged on.
    fn look_up_session(&self, word: &str) -> Result<Venue, Problem> {
        let mut venue = self.examiner.look_up(session_named(word))?;
        if !venue.sessions.is_empty() {
            return Ok(venue);
        }
        let expected = self
            .reader
            .cached_venue()
            .expected_session(word)
            .filter(|_| self.reader.rules().has(Feature::EmergencyControls));
        let absent = |id| Session { id, slot: SessionSlot::NONE.0, ..Session::default() };
        venue.sessions.extend(expected.map(|uuid| absent(uuid.to_string())));
        Ok(venue)
    }

    /// Logs a command and waits until it is applied and committed.
    fn submit(
        &self,
        action: OperatorAction,
        found: &Resolved,
        limits: RiskLimits,
        note: &Note,
    ) -> Result<Done, Problem> {
        let mut draft = Draft::default();
        match found.session {
            Some(session) => draft.session_control(session, action, limits),
            None if found.is_firm => draft.firm_control(FirmId(found.target), action, limits),
            None => draft.control((found.scope, found.target), action, limits),
        };
        self.writer.count_first(&draft, found.venue_orders, note)?;
        let receipt = self.writer.commit(&draft, None, note)?;
        receipt.outcome.map_err(|why| refusal(why, &self.reader.cached_venue()))?;
        Ok(Done { index: receipt.stamp.index.0, cancelled: self.writer.finish(receipt) })
    }

    fn remark_on(&self, scope: &Scope) -> Option<String> {
        let Scope::Member { target } = scope else { return None };
        self.reader.cached_venue().remark_on(gavel_types::Account(target.get()))
    }

    fn resolve(&self, venue: &Venue, scope: &Scope) -> Result<Resolved, Problem> {
        let mut label = scope.to_string();
        let is_firm = matches!(scope, Scope::Firm { .. });
        let has_own_kill_switch =
            matches!(scope, Scope::Firm { target } if venue.own_kill_switches.contains(target));
        let mut session = None;
        let orders = venue.tables.iter().find(|it| it.table == SharedTable::Orders);
        let all = orders.map_or(0, |it| it.used as u32);
        let (scope, target, is_killed, is_stopped, orders) = match scope {
            Scope::Venue {} => (KillScope::Venue, 0, venue.killed, Some(venue.stopped), Some(all)),
            Scope::Firm { target } => {
                let own = venue.blocked_firms.iter().find(|firm| firm.name == *target);
                let (is_killed, is_stopped) =
                    own.map_or((false, false), |it| (it.killed, it.stopped));
                (
                    KillScope::Account,
                    self.reader.firm_id(target)?.0,
                    is_killed,
                    Some(is_stopped),
                    None,
                )
            }
            Scope::Member { target } => {
                let is_killed =
                    venue.members.iter().any(|each| each.account == target.get() && each.killed);
                (KillScope::Account, target.get(), is_killed, None, None)
            }
            Scope::Session { target } => {
                let found = venue.session(target)?;
                let uuid = gavel_config::parse_sessions(std::slice::from_ref(&found.id)).ok();
                session = uuid
                    .and_then(|mut it| it.pop())
                    .filter(|_| self.reader.rules().has(Feature::EmergencyControls));
                (
                    KillScope::Session,
                    found.slot,
                    found.killed,
                    Some(found.stopped),
                    Some(found.orders),
                )
            }
            Scope::Symbol { target } => {
                let id = self.symbol_named(target)?;
                let found = venue.symbols.iter().find(|symbol| symbol.id == id.0);
                let found = found.ok_or_else(|| VenueState::unknown_symbol(&target.to_string()))?;
                label = format!("instrument {}", self.reader.cached_venue().label(id));
                (KillScope::Symbol, found.id, found.killed, None, Some(found.orders))
            }
        };
        Ok(Resolved {
            has_own_kill_switch,
            scope,
            target,
            is_firm,
            session,
            label,
            is_killed,
            is_stopped,
            orders: orders.map(u64::from),
            venue_orders: u64::from(all),
        })
    }
}

/// Selects the session with this slot or UUID, and none for any other word.
fn session_named(word: &str) -> Selection {
    let slot = word.parse().ok().map(|slot| Owner::Slot(SessionSlot(slot)));
    let uuid = || gavel_config::parse_sessions(&[word.to_ascii_lowercase()]).ok()?.pop();
    slot.or_else(|| uuid().map(Owner::Uuid)).map_or(Selection::Venue, Selection::Session)
}

/// Returns whether the action changes a stop of order entry or kill switch, and a description of
/// the new state.
fn describe(action: OperatorAction, found: &Resolved) -> Result<(bool, String), Problem> {
    let scope = &found.label;
    let is_stopped = found.is_stopped.ok_or_else(|| {
        Problem::invalid(
            "Order entry is stopped for the venue, a firm or a session. For an account, use \
             `gavel venue kill-switch`; for an instrument, `gavel venue instrument suspend`.",
        )
    });
    Ok(match action {
        OperatorAction::Stop => {
            (!is_stopped?, format!("Order entry is stopped for {scope}; cancels still work."))
        }
        OperatorAction::Start => {
            let rest = if found.is_killed { ", but its kill switch is still active" } else { "" };
            (is_stopped?, format!("Order entry is started for {scope}{rest}."))
        }
        OperatorAction::Kill => {
            (!found.is_killed, format!("The kill switch is active for {scope}."))
        }
        OperatorAction::Release => {
            let rest = match (found.has_own_kill_switch, is_stopped) {
                (true, _) => ", but the firm's own kill switch is still on",
                (false, Ok(true)) => ", but order entry is still stopped",
                (false, _) => "",
            };
            (found.is_killed, format!("The kill switch is released for {scope}{rest}."))
        }
        OperatorAction::MassCancel => (false, format!("Mass cancel for {scope}.")),
        OperatorAction::SetLimits => unreachable!("limits have a function of their own"),
    })
}

fn parse_limits(limits: &Limits) -> Result<RiskLimits, Problem> {
    let decimal = |name: &str, text: &Option<String>| {
        let Some(text) = text else { return Ok(Price(0)) };
        gavel_config::parse_decimal(text).map_err(|why| Problem::invalid(format!("{name}: {why}.")))
    };
    if limits.rate_per_s > 0 && limits.rate_burst == 0 {
        return Err(Problem::invalid("rate_per_s needs a rate_burst of at least 1."));
    }
    Ok(RiskLimits {
        qty_max: Qty(limits.qty_max),
        notional_max: decimal("notional_max", &limits.notional_max)?.0.unsigned_abs(),
        position_max: Qty(limits.position_max),
        collar: decimal("collar", &limits.collar)?,
        orders_max: limits.orders_max,
        rate_per_s: limits.rate_per_s,
        rate_burst: limits.rate_burst,
        duplicate_ms: limits.duplicate_ms,
    })
}
