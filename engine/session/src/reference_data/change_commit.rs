//! Collects (*stages*) the steps of a change of the venue, and applies them at its Commit record.
//!
//! Inputs -> outputs: Venue records -> rows, amendments, the reports that those cause, a receipt.
//! Invariants: a Commit applies all of its change's steps before any other record is applied.
//! Limits: a Commit pauses after [`STEPS_PER_CALL`] steps, so that other agents get their turn.

use super::change_builder::ANY_REVISION;
use super::change_validation::{ChangeRefusal, allows, amendment_of, amendment_of_row, symbol_of};
use super::{ReferenceData, accounts_in};
use crate::sessions::report_numbering::Numbering;
use crate::sessions::timers::Pause;
use crate::{Sessioned, feed};
use alloc::vec::Vec;
use gavel_contract::{Amendment, Discard, OrderMachine, Outbox, StepResult};
use gavel_types::limits::BURST;
use gavel_types::{
    Account, AccountRange, CalendarId, CancelReason, Feature, FirmEntry, FirmId, KillScope,
    LogRecord, OperatorAction, OperatorCommand, SessionSlot, Stamp, StpInstruction, SymbolId,
    Table, TrdMatchId, VenueCommand, VenueStep, planted,
};

const STEPS_PER_CALL: usize = 16;

/// The outcome of a change. Snapshots do not hold it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChangeReceipt {
    pub request_id: u64,
    /// The stamp of the Commit.
    pub stamp: Stamp,
    pub outcome: Result<(), ChangeRefusal>,
    /// The live orders that the change ended: cancelled, expired, or filled by an uncross.
    pub cancelled: u32,
    /// False while later records must still finish the change's work, and add to `cancelled`.
    pub is_finished: bool,
    /// The reference data's revision after the Commit.
    pub revision: u64,
}

/// The change whose steps are being logged.
#[derive(Debug)]
pub(super) struct Staged {
    /// The request id of the change's Begin record; 0 if no change is being logged.
    pub(super) request_id: u64,
    /// How many steps were logged since Begin, including Note steps and those beyond the limit.
    pub(super) logged: u64,
    pub(super) steps: Vec<VenueCommand>,
    pub(super) note: Vec<u8>,
    /// Most steps, and most bytes of the note.
    pub(super) room: (usize, usize),
    applying: Option<Applying>,
}

/// The progress of a Commit.
#[derive(Clone, Copy, Debug)]
struct Applying {
    next: usize,
    /// If the step `next` cancels a firm's orders: the session slot at which to continue. If it is
    /// a bust: how many of its accounts are dealt with.
    parts: u32,
    live_before: u32,
    /// The symbol that the latest steps changed. One notice goes out after the last such step.
    changed: Option<SymbolId>,
    has_ended: bool,
}

impl Staged {
    pub(super) fn new(steps_max: usize, note_bytes_max: usize) -> Self {
        // One step beyond the limit is kept, which marks the change as too large.
        let steps = Vec::with_capacity(steps_max + 1);
        let note = Vec::with_capacity(note_bytes_max);
        let room = (steps_max, note_bytes_max);
        Self { request_id: 0, logged: 0, steps, note, room, applying: None }
    }

    fn begin(&mut self, request_id: u64) {
        self.request_id = request_id;
        self.logged = 0;
        self.applying = None;
        self.steps.clear();
        self.note.clear();
    }

    fn add(&mut self, step: &VenueCommand) {
        self.logged += 1;
        if step.step == VenueStep::Note {
            let bytes = usize::from(step.part).min(self.room.1 - self.note.len());
            self.note.extend(step.payload.iter().take(bytes));
        } else if self.steps.len() <= self.room.0 {
            self.steps.push(*step);
        }
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.steps.capacity() * size_of::<VenueCommand>() + self.note.capacity()
    }
}

impl<M: OrderMachine> Sessioned<M> {
    /// The outcome of the last Commit. Once later records have finished the change's work,
    /// `cancelled` includes the orders that they ended.
    #[must_use]
    pub fn change_receipt(&self) -> Option<ChangeReceipt> {
        let receipt = self.reference_data.receipt?;
        let later = if receipt.outcome.is_ok() { self.machine.ended_later() } else { Some(0) };
        let cancelled = receipt.cancelled + later.unwrap_or(0);
        Some(ChangeReceipt { cancelled, is_finished: later.is_some(), ..receipt })
    }

    /// Drops a change that has no Commit yet.
    pub(crate) fn drop_staged(&mut self) {
        self.reference_data.staged.begin(0);
    }

    /// Applies a Venue record. Called again after each pause.
    #[cold]
    pub(crate) fn venue_step(
        &mut self,
        record: &LogRecord,
        step: &VenueCommand,
        out: &mut impl Outbox,
    ) -> StepResult {
        if !self.has_reference_data() {
            return StepResult::Done;
        }
        match step.step {
            VenueStep::Begin => self.reference_data.staged.begin(step.id),
            VenueStep::Commit => return self.commit(record, step, out),
            _ => self.reference_data.staged.add(step),
        }
        StepResult::Done
    }

    fn commit(
        &mut self,
        record: &LogRecord,
        commit: &VenueCommand,
        out: &mut impl Outbox,
    ) -> StepResult {
        let stamp = record.stamp;
        let mut applying = match self
            .reference_data
            .staged
            .applying
            .map_or_else(|| self.admit_change(stamp, commit), Ok)
        {
            Ok(applying) => applying,
            Err(refusal) => {
                return self.conclude(record.stamp, commit, Err(refusal));
            }
        };
        let mut pause = Pause::Waiting(*record);
        for _ in 0..STEPS_PER_CALL {
            if self.tell(stamp, out) == StepResult::Paused || out.free() < BURST {
                break;
            }
            if applying.has_ended {
                self.note_change(stamp, commit);
                self.after_change(stamp);
                let cancelled = applying.live_before.saturating_sub(self.machine.all_live_orders());
                return self.conclude(stamp, commit, Ok(cancelled));
            }
            if self.apply_next(stamp, &mut applying, out) == StepResult::Paused {
                pause = Pause::Ending(*record);
                break;
            }
        }
        self.reference_data.staged.applying = Some(applying);
        self.pause = Some(pause);
        StepResult::Paused
    }

    fn admit_change(
        &mut self,
        stamp: Stamp,
        commit: &VenueCommand,
    ) -> Result<Applying, ChangeRefusal> {
        let staged = &self.reference_data.staged;
        let [revision, steps] = commit.read::<[u64; 2]>().unwrap_or_default();
        if (staged.request_id, staged.logged) != (commit.id, steps) {
            return Err(ChangeRefusal::Incomplete);
        }
        if self.is_outdated(revision) && !planted!(self, RevisionIgnored) {
            return Err(ChangeRefusal::Outdated);
        }
        if !planted!(self, ChangeUnchecked) {
            self.check_change(&staged.steps)?;
        }
        self.keep_places(stamp);
        let live_before = self.machine.all_live_orders();
        Ok(Applying { next: 0, parts: 0, live_before, changed: None, has_ended: false })
    }

    /// True if the staged change, which was made for `revision`, must be drafted again.
    fn is_outdated(&self, revision: u64) -> bool {
        let reference_data = &self.reference_data;
        let last = self.reference_data.revision();
        let is_spared = || {
            self.has(Feature::Revisions)
                && revision < last
                && !reference_data.revisions.outdate(revision, &reference_data.staged.steps)
        };
        revision != ANY_REVISION && revision != last && !is_spared()
    }

    /// Adds the staged change to the audit trail.
    fn note_change(&mut self, stamp: Stamp, commit: &VenueCommand) {
        let author = commit
            .read::<[u64; 3]>()
            .map(|[.., author]| author)
            .filter(|_| self.has(Feature::Revisions));
        let ReferenceData { trail, staged, revisions, .. } = &mut self.reference_data;
        if staged.steps.last().is_some_and(|it| (it.step, it.part) == (VenueStep::Sift, 0)) {
            return;
        }
        trail.add_change(stamp, author, &staged.note);
        if author.is_some() {
            revisions.note_change(trail.last, &staged.steps);
        }
    }

    /// Ends a Commit. `outcome` has the number of orders that the change ended.
    fn conclude(
        &mut self,
        stamp: Stamp,
        commit: &VenueCommand,
        outcome: Result<u32, ChangeRefusal>,
    ) -> StepResult {
        self.reference_data.receipt = Some(ChangeReceipt {
            request_id: commit.id,
            stamp,
            outcome: outcome.map(drop),
            cancelled: outcome.unwrap_or(0),
            is_finished: false,
            revision: self.reference_data.revision(),
        });
        self.drop_staged();
        StepResult::Done
    }

    /// Updates what is derived from the reference data: quotas, sessions' rights, the next
    /// transition.
    fn after_change(&mut self, stamp: Stamp) {
        let changes = |table: Table| {
            self.reference_data.staged.steps.iter().any(|it| it.table == table.code())
        };
        let of_keys =
            [Table::Key, Table::Fix, Table::Firm, Table::Range, Table::Accounts, Table::Settings]
                .into_iter()
                .any(changes);
        let of_transitions = changes(Table::Schedule);
        let of_quotas = [Table::Firm, Table::Settings, Table::Shares].into_iter().any(changes);
        if changes(Table::Firm) {
            self.reference_data.count_firms();
        }
        if of_quotas {
            self.set_firm_quotas();
        }
        self.give_back(stamp);
        if self.may_be_halted {
            self.review_halts();
            self.await_expiries();
        }
        if of_keys {
            self.review_sessions();
            self.release_removed_sessions(stamp);
        }
        if of_transitions {
            self.transitions.go_on(&self.reference_data, stamp.time);
        }
    }

    /// Applies the next step, or the next part of it.
    fn apply_next(
        &mut self,
        stamp: Stamp,
        applying: &mut Applying,
        out: &mut impl Outbox,
    ) -> StepResult {
        let step = self.reference_data.staged.steps.get(applying.next).copied();
        let symbol = step.as_ref().and_then(|step| {
            symbol_of(step)
                .or((step.table == Table::Instrument.code()).then_some(SymbolId(step.id as u32)))
        });
        if applying.changed.is_some() && applying.changed != symbol {
            applying.changed.into_iter().for_each(|it| feed::tell(out, it));
            applying.changed.into_iter().for_each(|it| self.await_expiry(it));
            self.notices.changed = applying.changed.take();
            return StepResult::Done;
        }
        let Some(step) = step else {
            applying.has_ended = true;
            return self.amend(stamp, &Amendment::End, out);
        };
        if !matches!(step.step, VenueStep::Bands | VenueStep::Sift) {
            applying.changed = symbol;
        }
        self.machine.probe().inspect(|probe| probe.turn_to(symbol));
        let parts = core::mem::take(&mut applying.parts);
        if let Some((done, progress)) = self.cancel_for(stamp, &step, parts, out) {
            applying.parts = done;
            return progress;
        }
        if step.step == VenueStep::Bust {
            return self.apply_bust(stamp, TrdMatchId(step.id), (parts, applying), out);
        }
        let amendment = amendment_of(&step, &self.reference_data.staged.steps[..applying.next]);
        applying.next += 1;
        match (step.step, amendment) {
            (_, Some(Amendment::Phase(asked)))
                if !allows(self.reference_data.listing(asked.symbol), asked.phase) => {}
            (_, Some(amendment @ Amendment::Control(command))) => {
                self.note_control(&command, out);
                return self.amend(stamp, &amendment, out);
            }
            (_, Some(amendment @ (Amendment::Open { .. } | Amendment::Reconcile)))
                if self.has(Feature::RecoveryHalts) =>
            {
                self.note_switch((KillScope::Venue, 0), out);
                return self.amend(stamp, &amendment, out);
            }
            (_, Some(amendment @ Amendment::Split(_))) => {
                self.note_split(stamp, &step);
                return self.amend(stamp, &amendment, out);
            }
            (_, Some(amendment)) => return self.amend(stamp, &amendment, out),
            (VenueStep::Align | VenueStep::Resume, None) => return self.align(stamp, &step, out),
            (VenueStep::Unblock, None) => self.rollbacks.blocked_requests.clear(),
            (VenueStep::Revise, None) => self.reference_data.rows.revise(Table::Fix, &step),
            (VenueStep::SessionControl, None) => {
                let control = step.read();
                return control
                    .map_or(StepResult::Done, |it| self.control_session(stamp, &it, out));
            }
            (_, None)
                if step.table == Table::Settings.code()
                    && self.has(Feature::CompleteMarketData) =>
            {
                // The settings say how much the feed tells of running auctions.
                feed::tell_of_all(out);
                self.store(stamp, &step);
            }
            (_, None) => self.store(stamp, &step),
        }
        StepResult::Done
    }

    /// Before a firm's kill switch or mass cancel, cancels the orders of its next session from slot
    /// `parts` on. Returns the slot after that session; `None` if no session is left.
    fn cancel_for(
        &mut self,
        stamp: Stamp,
        step: &VenueCommand,
        parts: u32,
        out: &mut impl Outbox,
    ) -> Option<(u32, StepResult)> {
        match amendment_of(step, &[])? {
            // Cancel by session too: orders from before a key joined the firm have other accounts.
            Amendment::FirmControl(OperatorCommand {
                action: OperatorAction::Kill | OperatorAction::MassCancel,
                target,
                ..
            }) => {
                let slots =
                    (parts..).map(SessionSlot).zip(self.sessions.iter().skip(parts as usize));
                let (slot, _) =
                    slots.into_iter().find(|(_, session)| session.firm == FirmId(target))?;
                let mut numbering = Numbering::new(out, &mut self.sessions);
                Some((
                    slot.0 + 1,
                    self.machine.cancel_session(stamp, slot, CancelReason::Killed, &mut numbering),
                ))
            }
            _ => None,
        }
    }

    /// Applies the next part of a bust: the bust itself, and then for each of its two accounts the
    /// cancel of orders whose funds it has taken away.
    fn apply_bust(
        &mut self,
        stamp: Stamp,
        trade: TrdMatchId,
        (parts, applying): (u32, &mut Applying),
        out: &mut impl Outbox,
    ) -> StepResult {
        if parts == 0 {
            self.bust(stamp, trade, out);
        }
        let unfunded = (parts..2).find_map(|nth| Some((nth, self.unfunded_by(trade, nth)?)));
        let Some((nth, account)) = unfunded else {
            applying.next += 1;
            return StepResult::Done;
        };
        applying.parts = nth + 1;
        self.amend(stamp, &Amendment::CancelAfterBust(account), out)
    }

    /// The account of a busted trade's n-th side, if its balance does not cover its holds.
    fn unfunded_by(&self, trade: TrdMatchId, nth: u32) -> Option<Account> {
        let account = self.reference_data.bust(trade)?.1[nth as usize].account;
        let (_, assets) = self.reference_data.bust_funds(trade)?;
        let is_unfunded = assets.iter().any(|it| self.has_unfunded_holds(account, it.id));
        (is_unfunded && self.has(Feature::LedgerCorrections)).then_some(account)
    }

    /// Applies a Put or a Remove.
    fn store(&mut self, stamp: Stamp, row: &VenueCommand) {
        let Some(table) = Table::from_code(row.table) else { return };
        let rows_max = self.rows_max();
        let reuses_slots = self.has(Feature::SlotReuse);
        let firm = FirmId(row.id as u32);
        let Self { machine, reference_data, .. } = self;
        let begins_halt =
            table == Table::CalendarHalt && reference_data.rows.first(table, row.id).is_none();
        let mut amend = |amendment| {
            let progress = machine.amend(stamp, &amendment, &mut Discard);
            assert!(progress == StepResult::Done, "a firm's entries change no order");
        };
        if row.part == 0 {
            let former =
                reference_data.rows.entry(table, row.id).filter(|_| table == Table::Accounts);
            let has_left = reuses_slots && reference_data.firm(firm).is_some_and(|it| it.has_left);
            for account in former.flat_map(accounts_in) {
                amend(Amendment::Disown(account, firm));
                has_left.then(|| amend(Amendment::Close(AccountRange::only(account))));
            }
            if table == Table::Range && has_left {
                reference_data.range(firm).map(Amendment::Close).into_iter().for_each(&mut amend);
            }
            reference_data.rows.remove(table, row.id);
        }
        let is_stored =
            row.step == VenueStep::Put && reference_data.rows.append(table, row, rows_max);
        match table {
            Table::Accounts if is_stored => {
                accounts_in(row).for_each(|it| amend(Amendment::Own(it, firm)))
            }
            Table::Firm => {
                let stp = reference_data
                    .firm(firm)
                    .map_or(StpInstruction::Default, |it: FirmEntry| it.stp);
                amend(Amendment::Firm(firm, stp));
            }
            Table::CalendarHalt if is_stored && begins_halt => {
                self.note_own_halts(CalendarId(row.id as u32), stamp.time)
            }
            _ => amendment_of_row(row).into_iter().for_each(amend),
        }
    }

    pub(super) fn amend(
        &mut self,
        stamp: Stamp,
        amendment: &Amendment,
        out: &mut impl Outbox,
    ) -> StepResult {
        self.machine.amend(stamp, amendment, &mut Numbering::new(out, &mut self.sessions))
    }
}
