//! Changes instruments, calendars, firms and keys. To *plan* a change is to work out its steps from
//! a copy of the venue's state, normally the shadow's. A *quick* control is an emergency
//! stop such as revoking a key; see [`VenueChange::is_quick_emergency`].
//!
//! Invariants: changes are planned one at a time, for the committed state; only an emergency
//! control goes ahead while the shadow is behind. A change is planned again if something that it
//! depends on has changed meanwhile. When it is answered, this node's copy of the names and keys
//! includes it.
//! Limits: [`ATTEMPTS_MAX`].
//! Not here: what a request means (gavel-venue).

use super::outdated_venue_file::changes_to_log;
use crate::admin::emergency_control_wins::firms_of;
use crate::admin::service::Service;
use crate::observe::executor_queries::Query;
use crate::venue::commit_change::{UNFINISHED, refusal};
use crate::venue::configured_reference_data::context;
use crate::venue::shadow_queries::STOP_WAIT;
use gavel_admin::Caller;
use gavel_admin::access_control::Role;
use gavel_api::model::{Applied, Consistency, Note, VenueChange};
use gavel_api::{Problem, lock};
use gavel_contract::Clock;
use gavel_session::reference_data::{ChangeRefusal, ReferenceData};
use gavel_types::Feature;
use gavel_venue::{Plan, VenueState};
use std::sync::{Arc, MutexGuard};

/// Most times that one change is planned.
const ATTEMPTS_MAX: usize = 5;

/// A change, the copy of the state that it was planned for, and the state after it.
struct Planned<'a> {
    venue: Arc<VenueState>,
    plan: Plan,
    after: VenueState,
    /// For an emergency control planned without the shadow: the lock that makes such stops commit
    /// one at a time.
    emergency_lock: Option<MutexGuard<'a, ()>>,
}

impl Service {
    pub(in crate::admin) fn change_venue(
        &self,
        change: &VenueChange,
        caller: &Caller,
        dry_run: bool,
    ) -> Result<Applied, Problem> {
        self.writer.require_reference_data()?;
        // A leaked key cannot wait for an upgrade.
        if !matches!(change, VenueChange::Revoke(_)) {
            self.writer.require_supported_rules()?;
        }
        if self.reader.cached_venue().settings.is_none() && !self.goes_ahead(change) {
            self.writer.keep(None)?;
        }
        let mut attempts = 0;
        let mut planning_lock = None;
        // The orders that were cancelled ahead of the change; `None` once their number is unknown.
        let mut cancelled_ahead = Some(0);
        loop {
            attempts += 1;
            let Planned { venue, plan, mut after, emergency_lock } = if self.goes_ahead(change) {
                self.plan_without_shadow(change)?
            } else {
                planning_lock.get_or_insert_with(|| lock(&self.writer.planning));
                self.plan_change(change).map_err(|problem| with_remedy(problem, change))?
            };
            let used_shadow = emergency_lock.is_none();

            require_roles(&plan, caller)?;
            self.refuse_loosening(change, &plan)?;
            if !change.is_quick_emergency() {
                lock(&self.stops).check(&plan.draft, &after, caller.received())?;
            }

            let mut summary = summary(&plan, change, &venue);
            if let Some(count @ 1..) = cancelled_ahead {
                summary += &format!(" Orders that were cancelled ahead of it: {count}.");
            }
            let mut applied = Applied::new(!plan.changes.is_empty(), &summary);
            if let VenueChange::Definition(word, _) = change {
                let settings = after.symbol_settings(venue.symbol(word)?);
                applied.symbol = settings.map(|it| self.document(it));
            }
            if !applied.changed || dry_run {
                drop(emergency_lock);
                if used_shadow {
                    self.check_plan(&plan, &venue)?;
                } else if let VenueChange::Instrument(word, _) = change {
                    applied.summary += &self.resting_in(venue.symbol(word)?)?;
                }
                return Ok(Applied { changes: Some(plan.changes), ..applied });
            }

            if !plan.cancel_first.steps().is_empty() || !plan.pre_cancels.is_empty() {
                // Release the planning lock during the mass cancels, so that no emergency control
                // waits for them. If an emergency control comes meanwhile, this change is planned
                // again.
                planning_lock = None;
                let more = self.cancel_ahead(&plan, &venue, caller)?;
                cancelled_ahead = cancelled_ahead.zip(more).map(|(earlier, more)| earlier + more);
            }
            let note = Note { changes: changes_to_log(&plan), ..caller.note(summary) };
            self.writer.count_first(&plan.draft, venue.orders(), &note)?;
            let receipt = self.writer.commit(&plan.draft, Some(venue.revision), &note)?;
            match receipt.outcome {
                Err(ChangeRefusal::Outdated) if attempts < ATTEMPTS_MAX => continue,
                Err(why) => return Err(refusal(why, &venue)),
                Ok(()) => {}
            }

            after.revision = receipt.revision;
            after.revised_at = receipt.stamp.time;
            self.reader.cache_venue(Arc::new(after));
            // No lock is held while the book finishes the change, or an emergency control could be
            // kept waiting.
            drop(emergency_lock);
            drop(planning_lock);
            let cancelled = self.writer.finish(receipt);

            applied.index = Some(receipt.stamp.index.0);
            applied.cancelled = cancelled.zip(cancelled_ahead).map(|(own, ahead)| own + ahead);
            if applied.cancelled.is_none() {
                applied.summary += UNFINISHED;
            }
            self.follow(change, used_shadow);
            self.disconnect_fix(&plan.withdrawn_fix)?;
            return Ok(Applied { changes: Some(plan.changes), ..applied });
        }
    }

    /// Waits until this node's copy of the names and keys includes a committed change. After a
    /// timeout it is updated in the background.
    fn follow(&self, change: &VenueChange, used_shadow: bool) {
        if used_shadow {
            let _ = self.reader.committed_venue(Consistency::Stale);
        }
        if used_shadow || matches!(change, VenueChange::Revoke(_)) {
            let _ = self.writer.keep(None);
        }
    }

    /// True if the change is a quick emergency control, and the shadow is too far behind to copy
    /// the committed state. Such an emergency control is planned without the shadow.
    fn goes_ahead(&self, change: &VenueChange) -> bool {
        change.is_quick_emergency() && self.reader.committed_within(STOP_WAIT, |_, _| ()).is_err()
    }

    fn context(&self) -> gavel_venue::Context {
        let has_feed = self.start.settings.feed.is_some();
        gavel_venue::Context { has_feed, ..context(self.clock.now().utc) }
    }

    /// Plans a change from a fresh copy of the committed state, for which it waits for the shadow.
    fn plan_change(&self, change: &VenueChange) -> Result<Planned<'_>, Problem> {
        let venue = self.reader.committed_reference_data(Consistency::Linearizable)?;
        require_founded(&venue)?;
        let (mut plan, after) = gavel_venue::plan_ahead(&venue, change, self.context())?;
        if plan.has_side_effects() {
            plan = self.reader.committed(|machine| plan.weigh(machine.machine()))??;
        }
        Ok(Planned { venue, plan, after, emergency_lock: None })
    }

    /// Plans a quick emergency control without the shadow. The reference data, the matching rules
    /// and what the stop overwrites are read from the executor, because another primary may have
    /// changed them.
    fn plan_without_shadow(&self, change: &VenueChange) -> Result<Planned<'_>, Problem> {
        self.reader.catch_up(Consistency::Linearizable)?;
        let emergency_lock = Some(lock(&self.stopping));
        let mut venue = VenueState::clone(&self.reader.cached_venue());
        venue.take_entries(&self.executors_reference_data()?);
        venue.has_reference_data = self.reader.has_reference_data();
        venue.rules = self.reader.rules();
        require_founded(&venue)?;
        let ask = |query| self.reader.executed(query, Consistency::Linearizable);
        if let VenueChange::Instrument(word, _) = change {
            let symbol = venue.symbol(word)?;
            if let Some((settings, _)) = ask(Query::Symbol(symbol))?.symbol {
                venue.take_symbol(symbol, settings);
            }
        }
        for name in firms_of(change) {
            let firm = venue.firm(name)?;
            venue.take_controls(firm, ask(Query::Firm(firm))?.firm.unwrap_or_default());
        }
        let (plan, after) = gavel_venue::plan_emergency(&venue, change, self.context())?;
        Ok(Planned { venue: Arc::new(venue), plan, after, emergency_lock })
    }

    /// Copies the reference data's entries from the executor. The caller must hold `self.stopping`.
    fn executors_reference_data(&self) -> Result<ReferenceData, Problem> {
        let copy = Arc::clone(&lock(&self.reader.queries).copy);
        *lock(&copy) = Some(ReferenceData::for_copy());
        let answer = self.reader.executed(Query::ReferenceData, Consistency::Linearizable);
        let reference_data = lock(&copy).take().expect("only the holder of `stopping` takes it");
        answer.map(|_| reference_data)
    }

    /// Fails if the shadow's machine would refuse the plan. Nothing is logged.
    fn check_plan(&self, plan: &Plan, venue: &VenueState) -> Result<(), Problem> {
        if plan.changes.is_empty() {
            return Ok(());
        }
        let steps = plan.draft.steps().to_vec();
        self.reader
            .committed(move |machine| machine.check_change(&steps))?
            .map_err(|why| refusal(why, venue))
    }

    /// Before a change is logged, cancels the orders that its new instrument definitions would not
    /// allow. Returns how many were cancelled; `None` if the cancels may be unfinished.
    fn cancel_ahead(
        &self,
        plan: &Plan,
        venue: &VenueState,
        caller: &Caller,
    ) -> Result<Option<u64>, Problem> {
        self.check_plan(plan, venue)?;
        let note = caller.note("The orders that new definitions do not fit are cancelled.");
        // Omit the request's Idempotency-Key, or a retry would take the whole change as done.
        let note = Note { idempotency: None, ..note };
        let mut cancelled = 0;
        for draft in &plan.pre_cancels {
            let receipt = self.writer.pre_cancel(draft, &note)?;
            receipt.outcome.map_err(|why| refusal(why, venue))?;
            cancelled += u64::from(receipt.cancelled);
        }
        if plan.cancel_first.steps().is_empty() {
            return Ok(Some(cancelled));
        }
        let receipt = self.writer.commit(&plan.cancel_first, None, &note)?;
        receipt.outcome.map_err(|why| refusal(why, venue))?;
        Ok(self.writer.finish(receipt).map(|more| cancelled + more))
    }
}

/// Adds the command to use, if a refusal advises an option that the request does not have.
fn with_remedy(mut problem: Problem, change: &VenueChange) -> Problem {
    if matches!(change, VenueChange::Definition(..)) && problem.code == "orders_live" {
        problem.detail += " This route cancels no order: use `gavel venue instrument change`.";
    }
    problem
}

fn require_roles(plan: &Plan, caller: &Caller) -> Result<(), Problem> {
    if plan.touches_risk {
        caller.require(Role::Risk)?;
    }
    if plan.grants_admin {
        caller.require(Role::Admin)?;
    }
    Ok(())
}

fn require_founded(venue: &VenueState) -> Result<(), Problem> {
    let detail = "The venue is not founded yet. See `gavel status`.";
    venue.settings.map(drop).ok_or_else(|| Problem::conflict("busy", detail))
}

fn summary(plan: &Plan, change: &VenueChange, venue: &VenueState) -> String {
    let mut summary = match &plan.changes[..] {
        [] => plan.why_unchanged.clone().unwrap_or_else(|| "The venue is as requested.".into()),
        [only] => only.clone(),
        [first, ..]
            if matches!(change, VenueChange::Split(..) | VenueChange::CalendarPhase(..)) =>
        {
            first.clone()
        }
        all => format!("{} changes.", all.len()),
    };
    let is_whole = match change {
        VenueChange::Apply(file) => file.instrument.len() + file.firm.len() > 0,
        _ => false,
    };
    if is_whole && plan.left_out > 0 {
        summary += &format!(" Entries that are left out stay as they are: {}.", plan.left_out);
    }
    if let Some(last) = plan.expired.last() {
        let count = plan.expired.len();
        summary += &format!(" Expired contracts are passed over: {count}, the last being {last}.");
    }
    if matches!(change, VenueChange::Revoke(_))
        && plan.changes.is_empty()
        && !venue.rules.has(Feature::Revocation)
    {
        summary += " If a key file has withdrawn the key, that file can bring it back: revoke it \
                    again after `gavel cluster upgrade`.";
    }
    summary
}
