//! Who may move money and see it: transfers, pages of balances, and news of their changes.
//!
//! Inputs -> outputs: TransferRequest -> TransferReport; BalanceRequest -> a Balance each, then
//! BalancesEnd; a record that changes balances -> a Balance each, for the sessions that listen.
//! Invariants: a session sees only the accounts that it could trade for; a custodian sees all.
//! Limits: [`RECEIPTS_MAX`].
//! Not here: the balances themselves (the inner machine); what a page holds (balance_pages.rs);
//! waiting for the commit (egress).

use crate::apply::Right;
use crate::reference_data::TAG_ACCOUNT;
use crate::sessions::timers::Pause;
use crate::{Session, Sessioned};
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use gavel_contract::{OrderMachine, Outbox, StepResult, TransferOutcome};
use gavel_types::limits::{BURST, TRANSFER_WINDOW_MAX};
use gavel_types::{
    Account, AssetId, Balance, BalanceQuery, BusinessRejectReason, Command, Feature, FirmId,
    KillScope, LogRecord, OperatorAction, OperatorCommand, RejectedMessage, Report, RiskLimits,
    SeqNo, SessionSlot, Stamp, Transfer, TransferField, TransferReport, TransferResult,
    TransferText,
};
use gavel_wire::client::refusal;

const RECEIPTS_MAX: usize = TRANSFER_WINDOW_MAX as usize;

/// The *sight* of a session that sees every account. Any other's is its firm.
const ALL: FirmId = FirmId(u32::MAX);

/// What the session layer keeps for the ledger. Only `stored` is saved.
#[derive(Debug)]
pub(crate) struct BalanceNotifier {
    /// The sight and the slot of each session that hears of changes, ascending.
    pub(crate) listeners: Vec<(FirmId, SessionSlot)>,
    /// The balance of which listeners are being told, and how many of them have been.
    telling: Option<(Balance, usize)>,
    last: Option<(Stamp, TransferOutcome)>,
    /// See [`Sessioned::transfers_stored`].
    pub(crate) stored: u64,
    receipts: VecDeque<(SeqNo, TransferOutcome)>,
}

impl BalanceNotifier {
    pub(crate) fn new(places: usize) -> Self {
        let receipts = VecDeque::with_capacity(RECEIPTS_MAX);
        Self {
            listeners: Vec::with_capacity(places),
            telling: None,
            last: None,
            stored: 0,
            receipts,
        }
    }

    fn with_sight(&self, sight: FirmId) -> core::ops::Range<usize> {
        let all = &self.listeners;
        all.partition_point(|it| it.0 < sight)..all.partition_point(|it| it.0 <= sight)
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.listeners.capacity() * size_of::<(FirmId, SessionSlot)>()
            + self.receipts.capacity() * size_of::<(SeqNo, TransferOutcome)>()
    }
}

/// The command that cancels the orders of an account whose money has left without a check.
fn mass_cancel_of(account: Account) -> OperatorCommand {
    OperatorCommand {
        request_id: 0,
        limits: RiskLimits::default(),
        target: account.0,
        scope: KillScope::Account,
        action: OperatorAction::MassCancel,
        reserved: [0; 2],
    }
}

impl<M: OrderMachine> Sessioned<M> {
    /// The record and the outcome of the last transfer that reached the ledger in this process.
    #[must_use]
    pub fn last_transfer(&self) -> Option<(Stamp, TransferOutcome)> {
        self.balance_notifier.last
    }

    /// How many transfers the venue has ever had to store: those that it has carried out, and from
    /// version 6 of the rules on also those that it has refused for what they ask.
    #[must_use]
    pub fn transfers_stored(&self) -> u64 {
        self.balance_notifier.stored
    }

    /// What the log has said last about the admin API's transfers; empty if nothing in this term.
    #[must_use]
    pub fn transfer_text(&self, field: TransferField) -> &[u8] {
        self.transfer_texts.get(field)
    }

    #[cold]
    #[inline(never)]
    pub(crate) fn take_transfer_text(&mut self, part: &TransferText) -> StepResult {
        if self.has(Feature::TransferTexts) {
            self.transfer_texts.add(part);
        }
        StepResult::Done
    }

    /// A logged transfer as the ledger gets it. `is_own` says that it comes from the admin API.
    ///
    /// # Errors
    /// The outcome of a transfer that an operator has voided.
    pub fn admit_transfer(
        &self,
        asked: &Transfer,
        is_own: bool,
    ) -> Result<Transfer, TransferOutcome> {
        if self.rollbacks.voided_transfers.has(asked) {
            return Err(TransferOutcome::new(TransferResult::IdReused));
        }
        Ok(Transfer { is_reentry: asked.is_reentry && is_own, ..*asked }
            .with_reversal(asked.is_reversal() && is_own)
            .with_frozen(self.reference_data.is_frozen(asked.account)))
    }

    /// The outcomes of the newest transfers without a session, each under its `client_seq`.
    #[must_use]
    pub fn transfer_receipts(&self) -> &VecDeque<(SeqNo, TransferOutcome)> {
        &self.balance_notifier.receipts
    }

    /// True if the session may move money. Without keys, that is any that may administer.
    pub(crate) fn is_custodian(&self, session: &Session) -> bool {
        let has_right = match self.reference_data.key(session.key_id) {
            Some(key) => key.is_custodian && !key.is_revoked,
            None => session.key_id == 0 && session.may(Right::Steer),
        };
        has_right && !self.is_fix(&session.uuid)
    }

    fn sight(&self, session: &Session) -> FirmId {
        if self.acts_for_all_firms(session) || self.is_custodian(session) {
            ALL
        } else {
            session.firm
        }
    }

    /// The least sight that sees an account.
    fn sight_for(&self, account: Account) -> FirmId {
        if account == Account::FEES { ALL } else { self.machine.firm_of(account) }
    }

    #[inline(never)]
    pub(crate) fn transfer(
        &mut self,
        record: &LogRecord,
        asked: &Transfer,
        out: &mut impl Outbox,
    ) -> StepResult {
        let slot = record.command.session;
        let is_own = record.command.session == SessionSlot::NONE;
        if !is_own && !self.take_seq(record, out) {
            return StepResult::Done;
        }
        let may = self.has(Feature::Ledger)
            && (is_own || self.is_custodian(&self.sessions[slot.0 as usize]));
        let admitted = self.admit_transfer(asked, is_own);
        let outcome = self.machine.ledger_mut().filter(|_| may).map(|ledger| match admitted {
            Ok(admitted) => ledger.transfer(&admitted),
            Err(voided) => voided,
        });
        self.balance_notifier.last =
            outcome.map(|it| (record.stamp, it)).or(self.balance_notifier.last);
        let decision = outcome.filter(TransferOutcome::is_decision);
        let is_booked = decision.is_some_and(|it| it.result == TransferResult::Done);
        let is_stored = is_booked || decision.is_some() && self.has(Feature::TransferTexts);
        self.balance_notifier.stored += u64::from(is_stored);
        match outcome {
            Some(outcome) if is_own => {
                let receipts = &mut self.balance_notifier.receipts;
                receipts.drain(..usize::from(receipts.len() == RECEIPTS_MAX));
                receipts.push_back((record.command.client_seq, outcome));
                let is_unchecked = is_booked && (asked.is_reentry || asked.is_reversal());
                if is_unchecked && self.has(Feature::RecoveryHalts) && self.owes_after(asked) {
                    let command = Command::operator(&mass_cancel_of(asked.account));
                    return self.pass_on(&LogRecord { stamp: record.stamp, command }, out);
                }
            }
            Some(TransferOutcome { result, is_repeat, .. }) => {
                let report = TransferReport::of(asked, result, is_repeat);
                self.push(Report::transfer(record.stamp, slot, &report), out);
            }
            None if is_own => {}
            None => {
                let why = refusal(&record.command, BusinessRejectReason::NotAuthorized);
                self.refuse(record, &why, out);
            }
        }
        StepResult::Done
    }

    /// True if the transfer's account has holds in its asset that its balance does not cover.
    fn owes_after(&self, transfer: &Transfer) -> bool {
        let Some(ledger) = self.machine.ledger() else { return false };
        let mut assets = (1..).map_while(|id| ledger.totals(AssetId(id)));
        let named = assets.find(|it| it.asset.name == transfer.asset);
        named.is_some_and(|it| self.has_unfunded_holds(transfer.account, it.asset.id))
    }

    /// True if an account has holds in an asset that its balance does not cover.
    pub(crate) fn has_unfunded_holds(&self, account: Account, asset: AssetId) -> bool {
        let balance = self.machine.ledger().map(|it| it.balance(account, asset));
        balance.is_some_and(|it| it.available.get() < 0 && it.held.get() > 0)
    }

    /// Answers BalanceRequest. Called again after each pause.
    #[cold]
    #[inline(never)]
    pub(crate) fn list_balances(
        &mut self,
        record: &LogRecord,
        asked: &BalanceQuery,
        out: &mut impl Outbox,
    ) -> StepResult {
        use BusinessRejectReason::ConditionallyRequiredFieldMissing;
        // What has expired in this record is no news for a session that subscribes with it.
        if self.tell_balances(record.stamp, out) == StepResult::Paused || out.free() < BURST {
            self.pause = Some(Pause::Waiting(*record));
            return StepResult::Paused;
        }
        if !self.take_seq(record, out) {
            return StepResult::Done;
        }
        let at = record.command.session.0 as usize;
        let session @ Session { uuid, key_id, role, firm, .. } = self.sessions[at];
        let sight = self.sight(&session);
        let is_named = asked.account != Account(0);
        let is_foreign = is_named && ![ALL, self.sight_for(asked.account)].contains(&sight);
        if is_foreign || !self.has(Feature::Ledger) || self.role_of(&uuid, key_id, role).is_none() {
            return self.refuse_account(record, out);
        }
        if !is_named && firm == FirmId::NONE && asked.subscribes == 0 {
            let why = refusal(&record.command, ConditionallyRequiredFieldMissing);
            self.refuse(record, &RejectedMessage { ref_tag: TAG_ACCOUNT, ..why }, out);
            return StepResult::Done;
        }
        self.send_balances(record, asked, firm, out);
        if asked.subscribes != 0 {
            self.sessions[at].hears_balances = asked.subscribes == 1;
            self.review_listener(at);
        }
        StepResult::Done
    }

    /// Updates the listeners after a session's subscription, firm or rights have changed.
    pub(crate) fn review_listener(&mut self, at: usize) {
        let session = &self.sessions[at];
        let slot = SessionSlot(at as u32);
        let may = || self.role_of(&session.uuid, session.key_id, session.role).is_some();
        let entry = (session.hears_balances && may()).then(|| (self.sight(session), slot));
        let listeners = &mut self.balance_notifier.listeners;
        listeners.retain(|(_, other)| *other != slot);
        if let Some(entry) = entry {
            self.notices.may_have_audience = true;
            listeners.insert(listeners.partition_point(|it| *it < entry), entry);
        }
        self.machine.ledger_mut().into_iter().for_each(|it| it.watch(!listeners.is_empty()));
    }

    /// Tells listeners of each balance that has changed. On Paused, the caller sets `self.pause`.
    #[inline(never)]
    pub(crate) fn tell_balances(&mut self, stamp: Stamp, out: &mut impl Outbox) -> StepResult {
        while let Some((balance, told)) = (self.balance_notifier.telling.take())
            .or_else(|| Some((self.machine.ledger_mut()?.next_changed()?, 0)))
        {
            let sight = self.sight_for(balance.account);
            let own = if sight == ALL { 0..0 } else { self.balance_notifier.with_sight(sight) };
            for (nth, at) in own.chain(self.balance_notifier.with_sight(ALL)).enumerate().skip(told)
            {
                if out.free() == 0 {
                    self.balance_notifier.telling = Some((balance, nth));
                    return StepResult::Paused;
                }
                let slot = self.balance_notifier.listeners[at].1;
                let session = &self.sessions[slot.0 as usize];
                if session.hears_balances && !session.is_finished {
                    self.push(Report::balance(stamp, slot, &balance), out);
                }
            }
        }
        StepResult::Done
    }
}
